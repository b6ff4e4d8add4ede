/* A manifest is the YAML file that `cluster export` writes and `cluster apply` reads: the wanted
 * topics, topic configs, ACLs, quotas and policies. The guide describes its format. */
#pragma once

#include "console/actions/kinds/config_list.h"
#include "console/model/security.h"

struct manifest_config {
    struct config_change change;
    int line;
};

struct manifest_count {
    int32_t value; /* -1 if the file omits it. */
    int line;
};

struct manifest_topic {
    const char *name;
    int line;
    struct manifest_count partitions;
    struct manifest_count replicas;
    struct manifest_config *configs;
    int config_count;
};

/* One ACL with one operation, one quota of one entity, or one rule of a policy. */
struct manifest_entry {
    struct security_entry entry;
    int line;
};

struct manifest {
    const char *path;
    const char *prefix; /* Pruning is limited to names with this prefix, which may be empty. */
    /* The lines of the top-level keys, counted from 1; 0 if the file lacks the key. */
    int incomplete_line;
    int topics_line;
    int security_lines[SECURITY_KINDS];
    struct manifest_topic *topics; /* Both arrays are sorted by name. */
    int topic_count;
    struct manifest_entry *entries;
    int entry_count;
};

/* Reads the file at `path` into `arena`. Returns false, with "PATH:LINE: REASON" in `text`, if it
 * is unreadable, invalid or too large. Only a broker can check the names and values of configs. */
bool manifest_read(struct manifest *out, struct arena *arena, const char *path,
                   struct err_text *text);
bool manifest_has_topic(const struct manifest *m, const char *name);
bool manifest_has_entry(const struct manifest *m, const struct security_entry *e);

/* Returns true if an ACL's resource, or a quota's user or else its client, starts with `prefix`.
 * Only the empty prefix covers the ACLs on the cluster and the quotas of addresses. */
bool manifest_prefix_covers_entry(const char *prefix, const struct security_entry *e);
/* Returns true for a list of throttled replicas. It belongs to a reassignment and names this
 * cluster's brokers, so it is neither exported nor pruned. */
bool manifest_ignores_config(const struct model_setting *s);
