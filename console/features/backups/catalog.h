/* Collects the catalog of a backup from the pages of DescribeBackup. It does no I/O. */
#pragma once

#include "common/wire/restore.h"
#include "console/base/text_format.h"
#include "console/client/admin/private_apis.h"
#include "console/core/snapshot/model.h"
#include "console/core/text/topic_access.h"

/* Without a pattern, the catalog has the partitions of all topics if there are at most this many.
 */
enum { CATALOG_SUMMED_PARTITIONS_MAX = 1000 };

/* The options of `backup list` and `backup restore`. Strings are NULL unless given. */
struct restore_options {
    const char *key_prefix;
    const char *cluster_id;
    const char *new_name;
    int64_t at_ms; /* Unix time, or 0. */
    bool lists_points;
    enum restore_gap_policy on_gap;
    bool verifies;
    bool with_acls;
    bool with_quotas;
    bool with_defaults;
    bool with_policies;
    bool allows_expiry;
    bool borrows;
    bool skips_groups;
};

struct catalog_partition {
    struct describe_backup_response_partition is;
    struct {
        struct describe_backup_response_problem *items;
        int count;
    } problems;
};

struct catalog_topic {
    const char *name;
    struct describe_backup_response_topic is;
    bool is_selected;
    enum backup_transfer transfer;
    struct {
        struct describe_backup_response_override *items;
        int count;
    } overrides; /* The inherited settings that differ in this cluster. */
    struct {
        struct catalog_partition *items;
        int count;
    } partitions; /* Only if it is selected and backed up. */
};

/* What one cluster has stored under a key prefix, collected from the pages of DescribeBackup. */
struct catalog {
    /* The caller sets these, and zeroes the rest. */
    struct arena *arena; /* Holds the results. */
    struct restore_options options;
    const char *const *patterns; /* Names, shell patterns or ids. Each must select a topic. */
    int pattern_count;
    bool previews_restore; /* The caller may then also set request.configs. */
    bool selects_own_cluster;

    struct describe_backup_request request; /* The next one to send. */
    struct err_text error;
    const char *key_prefix;
    struct {
        struct describe_backup_response_cluster *items;
        int count;
    } clusters;
    const struct describe_backup_response_cluster *source;
    struct {
        struct catalog_topic *items;
        int count;
    } topics; /* By name. */
    struct {
        const char **items;
        int count;
    } problems; /* Those that are not about a partition. */
    /* The next three have what the preview of a restore needs. */
    struct security_list entries; /* ACLs, quotas and policy rules. An unreadable value is NULL. */
    struct principal_list blocked;
    struct {
        struct describe_backup_response_dynamic_default *items;
        int count;
    } defaults;
    enum backup_access default_access; /* In this cluster. */
    /* The group offsets that fit the selected topics. limiting_cut counts their
     * partitions. */
    struct describe_backup_response_checkpoint checkpoint;
    int current_topic;
};

/* Takes the result of c->request, or NULL at first. Returns true if c->request must be sent next.
 * Otherwise the catalog is complete, unless c->error is set. */
bool catalog_advance(struct catalog *c, const struct admin_result *result);
/* Returns true if the backup has its cluster's defaults, policies and blocked users. */
bool catalog_has_settings(const struct catalog *c);
/* Appends a sanitized text such as "cluster ID, described at TIME", and returns `out`. */
char *catalog_format_cluster(const struct describe_backup_response_cluster *cluster,
                             char out[TEXT_MAX]);
