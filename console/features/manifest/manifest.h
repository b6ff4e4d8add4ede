/* A manifest is the YAML file that `cluster export` writes and `cluster apply` reads: the wanted
 * cluster defaults, topics, topic configs, ACLs, quotas and policies. The guide describes its
 * format. */
#pragma once

#include "console/core/snapshot/security.h"
#include "console/features/settings/settings.h"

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
    bool is_absent; /* The file asks for its deletion. */
};

/* One ACL with one operation, one quota of one entity, or one rule of a policy. */
struct manifest_entry {
    struct security_entry entry;
    int line;
};

/* The sections of ACLs, quotas and policies are numbered by enum security_kind. */
enum { MANIFEST_TOPICS = SECURITY_KINDS, MANIFEST_DEFAULTS, MANIFEST_SECTIONS };
extern const char *const manifest_sections[MANIFEST_SECTIONS]; /* Their keys; NULL for users. */

struct manifest_exclusion {
    int section;
    const char *pattern;
    int line;
};

enum { MANIFEST_MAX_EXCLUSIONS = 256 };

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
    struct manifest_topic defaults; /* Has only configs, and the line of its key or 0. */
    struct manifest_exclusion exclusions[MANIFEST_MAX_EXCLUSIONS];
    int exclusion_count;
};

/* Reads the file at `path` into `arena`. Returns false, with "PATH:LINE: REASON" in `text`, if it
 * is unreadable, invalid or too large. Only a broker can check the names and values of configs. */
bool manifest_read(struct manifest *out, struct arena *arena, const char *path,
                   struct err_text *text);
void manifest_sort_topics(struct manifest *m);
const struct manifest_topic *manifest_find_topic(const struct manifest *m, const char *name);
/* Returns the first pattern that excludes `name` from the section, or NULL. */
const struct manifest_exclusion *manifest_find_exclusion(const struct manifest *m, int section,
                                                         const char *name);
bool manifest_has_entry(const struct manifest *m, const struct security_entry *e);

/* Returns the name that prefixes and patterns match: an ACL's resource, a quota's user or else its
 * client, or a policy's prefix. It is empty for ACLs on the cluster and quotas of addresses. */
const char *manifest_entry_subject(const struct security_entry *e);
/* Returns true for a list of throttled replicas, a confirmation of the clock and a mirror's source.
 * Each belongs to one event or one topic in one cluster, so it is neither exported nor pruned. */
bool manifest_ignores_config(const struct model_setting *s);
/* Returns true if a pattern would exclude `topic` with ".*" read as in a regular expression. */
bool manifest_nearly_excludes(const struct manifest *m, const char *topic);
