/* Reads the JVM options that Apache Kafka and its tools would get from KAFKA_OPTS and similar
 * environment variables. Thread-safe. Returned strings belong to the arena. */
#pragma once

#include "common/base/prelude.h"

/* Returns the options, separated by spaces. `get` returns a variable's value, or NULL. */
char *jvm_options_from(struct arena *arena, const char *(*get)(void *ctx, const char *name),
                       void *ctx);
/* Returns the options in the environment of this process. */
char *jvm_options(struct arena *arena);
/* Returns the value of the last -DNAME=VALUE in `options`, which may be "", or NULL. */
char *jvm_find_definition(struct arena *arena, const char *options, const char *name);
/* Like jvm_find_definition(), but returns NULL for an empty value too. */
const char *jvm_find_property(struct arena *arena, const char *options, const char *name);
/* Returns true if this process has -Djava.net.preferIPv4Stack=true. */
bool jvm_is_ipv4_only(void);

struct jvm_ignored_option {
    const char *name; /* Such as "-Dname". The value is omitted, because it may be secret. */
    const char *remedy;
    bool affects_clients;
};

/* Finds the next option that may change what Kafka does, but has no effect here. Consumes and
 * modifies *options, into which out->name points. Returns false at the end. */
bool jvm_next_ignored_option(char **options, struct jvm_ignored_option *out);
