/* A context is a named cluster, defined by a section of ~/.config/barnabas/console.ini:
 *
 *   theme = light
 *
 *   [prod]
 *   bootstrap.servers = a:9092,b:9092
 *   protected = true
 *   colour = purple
 *   security.protocol = SASL_SSL
 *
 * The display settings, `theme` and `mouse`, come before the first section. */
#pragma once

#include "common/base/prelude.h"

struct ini_entry;
struct settings;
struct connection_options;

enum { CONTEXT_NAME_BYTES = 64, CONTEXT_COLOUR_BYTES = 16, TARGET_MAX_SET = 16 };

/* A connection setting (client_config.h) given on the command line. */
struct target_option {
    const char *option; /* The option name, without leading dashes. */
    const char *name;   /* The setting name. */
    const char *value;
};

/* A context with `protected` or `read.only`, and the id of its cluster. */
struct context_restriction {
    char context[CONTEXT_NAME_BYTES];
    char *cluster_id; /* NULL if it is unknown. */
    bool read_only;
    bool is_protected;
    char colour[CONTEXT_COLOUR_BYTES];
};

/* The cluster to connect to, with its connection and safety options. All pointers are borrowed. */
struct target {
    const char *bootstrap; /* Bootstrap addresses, from the command line or console.ini. */
    struct target_option set[TARGET_MAX_SET];
    int set_count;
    struct connection_options *connection; /* NULL for direct plaintext connections. */
    const struct settings *settings;       /* All connection settings (client_config.h). */
    const char *command_config;            /* Path of the Kafka client properties file, or NULL. */
    const char *notice;                    /* A warning to show once at startup, or "". */
    const char *context;                   /* The cluster's section name in console.ini, or NULL. */
    bool context_is_inferred;  /* The user did not select `context`; it only shares an address. */
    bool address_from_context; /* `bootstrap` comes from the context, not from -b. */
    /* `bootstrap` is the default address, although console.ini has contexts to choose from. */
    bool is_ambiguous;
    bool is_default; /* Nothing names a cluster, so `bootstrap` is the default address. */
    bool read_only;
    bool auto_creates;  /* --auto-create; see topic_client_refresh(). */
    bool standard_apis; /* The poller must not use DescribeStatistics. */
    bool is_protected;  /* True if the user must type the cluster's name to confirm each change. */
    char colour[CONTEXT_COLOUR_BYTES]; /* The setting `colour` of `context`, or "". */
    /* The other contexts that may turn out to be this cluster. See target_for_cluster(). */
    const struct context_restriction *restrictions;
    int restriction_count;
};

/* One cluster's settings, loaded from console.ini. This struct owns the strings that `struct
 * target` points to. */
struct context {
    char name[64];
    /* The console.ini values, merged with command-line options and the --command-config file. */
    struct settings *settings;
    struct bytes notice;
    struct context_restriction *restrictions;
    int restriction_count;
};

/* Completes `t` from console.ini: the bootstrap addresses (default 127.0.0.1:9092) and the
 * protected and read-only flags. `c` must outlive `t`. On failure, sets `text` and returns
 * ERR_NOT_FOUND, ERR_INVALID or an I/O error. */
enum err context_apply(struct target *t, struct context *c, struct err_text *text);
/* Returns `t` with the restrictions of every context whose cluster has the id `cluster_id`, which
 * may be NULL. Call it when the id is known, and before any change. */
struct target target_for_cluster(const struct target *t, const char *cluster_id);
/* Applies the restrictions of another context to `t`, which then borrows from `r`. */
void target_restrict(struct target *t, const struct context_restriction *r);
/* Appends a warning to t->notice. */
void context_add_notice(struct target *t, struct context *c, const char *notice);
/* Frees the loaded settings. Call this even if context_apply() failed. */
void context_free(struct context *c);
/* Passes each display setting to `apply`, and returns its first error. Other mistakes in the file
 * are left to context_apply(). */
enum err context_read_display_settings(enum err (*apply)(void *ctx, const struct ini_entry *e,
                                                         struct err_text *text),
                                       void *ctx, struct err_text *text);
/* A context whose only setting is command.config. */
struct file_context {
    char name[CONTEXT_NAME_BYTES];
    const char *command_config; /* an absolute path */
    bool exists;
    /* The context that a command without -c opens now but not afterwards, or "". */
    char former_default[CONTEXT_NAME_BYTES];
};
/* Looks for `c` in console.ini. Unless `is_name_chosen`, any context with that file counts, and
 * sets the name. Returns ERR_EXISTS if the name belongs to another cluster. */
enum err context_find_for_file(struct file_context *c, bool is_name_chosen, struct err_text *text);
/* Appends `c` to console.ini, which is created if necessary. */
enum err context_add_for_file(const struct file_context *c, struct err_text *text);
/* Lists the context names in file order and returns their number, or 0 if console.ini is
 * unreadable. */
int context_names(char names[][CONTEXT_NAME_BYTES], int capacity);
