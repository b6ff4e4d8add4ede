/* context: the named clusters of ~/.config/barnabas/console.ini.
 *
 * [prod]
 * bootstrap.servers = a:9092,b:9092
 * protected = true
 * security.protocol = SASL_SSL */
#ifndef CONSOLE_CLUSTER_CONFIG_CONTEXT_H
#define CONSOLE_CLUSTER_CONFIG_CONTEXT_H

#include <stdbool.h>

#include "common/base/buf.h"
#include "common/base/err.h"

struct settings;
struct way;

enum { CONTEXT_NAME_BYTES = 64, TARGET_MAX_SET = 16 };

/* A row of way_rows (client_config.h), given as an option. */
struct target_set {
    const char *option; /* without its dashes */
    const char *name;   /* of the row */
    const char *value;
};

/* Which cluster is meant, how it is reached, and what may be done to it. */
struct target {
    const char *bootstrap; /* borrowed from argv, or from the context */
    struct target_set set[TARGET_MAX_SET];
    int set_count;
    struct way *way; /* NULL: as the brokers advertise themselves, in plain text. Borrowed */
    const char *command_config; /* file of Kafka's client settings; NULL: none. Borrowed */
    const char *notice;         /* to be said once; "" nothing. Borrowed */
    const char *context;        /* its name, or NULL */
    bool read_only;
    bool is_protected; /* every change wants the context's name typed */
};

/* What a context lends to the target. */
struct context {
    char name[64];
    struct settings *settings; /* client_config.h; arguments and --command-config are in it */
    struct bytes notice;
};

/* Fills in what the command line leaves open: addresses, and whether the cluster is protected or
 * only to be read. `c` must live as long as the target. Without a file and without -c it is
 * 127.0.0.1:9092. ERR_NOT_FOUND, ERR_INVALID, ERR_IO with text. */
enum err context_apply(struct target *t, struct context *c, struct err_text *text);
/* Also after a context_apply that failed. */
void context_free(struct context *c);
/* The names in console.ini, in its order; how many. None where it cannot be read. */
int context_names(char names[][CONTEXT_NAME_BYTES], int most);

#endif
