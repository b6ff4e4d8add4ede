/* Macros that define the settings in settings_*.c. A numeric setting whose minimum and maximum are
 * both 0 accepts the full range of its type.
 *
 * Every setting has one of three support levels:
 *   IMPLEMENTED          The broker acts on the value.
 *   IGNORED              The value tunes Kafka's internals, or a feature that cannot be used here
 *                        (clients get an error, or the setting that enables it is unsupported).
 *                        Reclassify a feature's settings when implementing the feature.
 *   UNSUPPORTED(reason)  A value other than the default asks for security, a policy, a limit or a
 *                        data guarantee that the broker would not provide, and is rejected. */
#pragma once

#include "common/base/config.h"

enum {
    PER_BROKER = SETTING_DYNAMIC_BROKER,
    /* The setting may also be given per listener, as listener.name.LISTENER[.MECHANISM].NAME. */
    LISTENER = SETTING_SCOPED,
    CLUSTER = SETTING_DYNAMIC_BROKER | SETTING_DYNAMIC_CLUSTER,
    HIDDEN = SETTING_INTERNAL,
    ANY_CASE = SETTING_ANY_CASE,
    OURS = SETTING_BARNABAS_ONLY,
    UNLISTED = SETTING_UNLISTED,
    UNIQUE_ITEMS = SETTING_UNIQUE_ITEMS,
};

#define NO_PLUGINS "Java plug-ins cannot be loaded"
#define USE_POLICIES                                                                               \
    NO_PLUGINS ", but `barnabas policy alter` enforces rules for topics (tenants.md)"

#define ROW_IMPLEMENTED         .effect = EFFECT_IMPLEMENTED
#define ROW_IGNORED             .effect = EFFECT_IGNORED
#define ROW_UNSUPPORTED(reason) .effect = EFFECT_UNSUPPORTED, .unsupported_reason = (reason)

#define ROW(name_, type_, default_, effect_, flags_, doc_)                                         \
    .name = (name_), .type = SETTING_##type_, .default_text = (default_), ROW_##effect_,           \
    .flags = (flags_), .doc = (doc_)

#define TEXT(name, type, default_text, effect, flags, doc)                                         \
    {                                                                                              \
        ROW(name, type, default_text, effect, flags, doc), .unit = ""                              \
    }
#define CHOICE(name, type, default_text, choices_, effect, flags, doc)                             \
    {                                                                                              \
        ROW(name, type, default_text, effect, flags, doc), .unit = "", .choices = (choices_)       \
    }
#define NUMBER(name, type, default_text, min_, max_, unit_, effect, flags, doc)                    \
    {                                                                                              \
        ROW(name, type, default_text, effect, flags, doc), .unit = (unit_), .min = (min_),         \
                                                           .max = (max_)                           \
    }
#define REAL(name, default_text, min_, max_, unit_, effect, flags, doc)                            \
    {                                                                                              \
        ROW(name, DOUBLE, default_text, effect, flags, doc),                                       \
            .unit = (unit_), .double_min = (min_), .double_max = (max_)                            \
    }
#define END_OF_TABLE                                                                               \
    {                                                                                              \
        .name = NULL                                                                               \
    }
