/* The values and the definitions of topic settings, generated from topic_setting_table.h. The
 * functions keep no state, so any thread may call them. */
#pragma once

#include "broker/config/topic/topic_setting_table.h"
#include "common/base/config.h"

#define TOPIC_FIELD_BOOL              bool
#define TOPIC_FIELD_INT               int32_t
#define TOPIC_FIELD_LONG              int64_t
#define TOPIC_FIELD_DOUBLE            double
#define TOPIC_FIELD_STRING            int32_t
#define TOPIC_FIELD_LIST              int32_t
#define TOPIC_FIELD(type, field, ...) TOPIC_FIELD_##type field;
#define TOPIC_NO_FIELD(...)

/* A topic's effective settings. The field of a setting that has no value is 0. */
struct topic_settings {
    TOPIC_SETTING_TABLE(TOPIC_FIELD, TOPIC_NO_FIELD)
};

enum { TOPIC_SYNONYMS_MAX = 3 };

/* One row. topic_setting_table.h explains the members. */
struct topic_setting_row {
    struct setting_def def;
    const char *synonyms[TOPIC_SYNONYMS_MAX + 1]; /* Ends with NULL. */
    const char *broker_doc;
    const char *if_unreadable;
    bool has_broker_row;
    bool has_field;
    size_t field_offset; /* In struct topic_settings. */
};

extern const struct topic_setting_row topic_setting_rows[];
extern const size_t topic_setting_count;

/* Parses `text` into the field of `row`, which must have one. Returns false and changes nothing if
 * `text` is NULL or invalid. */
bool topic_settings_set(struct topic_settings *settings, const struct topic_setting_row *row,
                        const char *text);
/* Returns the built-in defaults. topic_settings_resolve() also applies the broker's settings. */
struct topic_settings topic_settings_default(void);
