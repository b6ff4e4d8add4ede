/* Translates librdkafka's names for the brokers, the login and the certificates into those of the
 * Java client, so that the files of kcat and of Confluent Cloud work with --command-config.
 * Source: librdkafka's CONFIGURATION.md. */
#pragma once

#include "common/base/prelude.h"

struct client_property {
    const char *name;
    const char *value;
    const char *origin;   /* "FILE:LINE" */
    bool is_path;         /* The setting's value is the text of the file that `value` names. */
    bool has_equals_sign; /* False for a line such as a bare HOST:PORT. */
};

struct client_property_list {
    struct client_property *items;
    size_t count;
};

/* Returns true for the names whose value has no escapes, because only librdkafka reads it. */
bool librdkafka_properties_is_verbatim(const char *name);
/* Returns true for the names that become part of a secret setting. */
bool librdkafka_properties_is_secret(const char *name);
/* Returns true if `name` has a translation. */
bool librdkafka_properties_is_known(const char *name);

/* Translates the properties of one file in place; no name may occur twice. New strings are in
 * `arena`. If the file also has the Java client's setting, that one applies, and librdkafka's keeps
 * its name. Returns ERR_INVALID, with `text` set to "FILE:LINE: ...", for properties that
 * contradict each other or that the console cannot follow. */
enum err librdkafka_properties_translate(struct client_property_list *list, struct arena *arena,
                                         struct err_text *text);
