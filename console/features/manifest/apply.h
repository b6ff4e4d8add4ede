/* What the three files of `cluster apply` share: apply.c has the action and reads the configs,
 * apply_plan.c computes the difference, and apply_requests.c validates and sends it. */
#pragma once

#include "console/core/engine/action_ops.h"
#include "console/features/manifest/manifest.h"
#include "console/features/manifest/service_topics.h"
#include "console/features/security/security.h"

/* A row is named "topic NAME", "config TOPIC KEY", "default KEY", or like its ACL, quota or
 * partition. */
#define APPLY_TOPIC_ROW   "topic "
#define APPLY_CONFIG_ROW  "config "
#define APPLY_DEFAULT_ROW "default "

struct apply_topic {
    const char *name;
    struct model_settings settings;
    int64_t hold_ms; /* How long its deletion would be held, or MODEL_UNKNOWN. */
};

/* spec->queried */
struct apply_queried {
    struct apply_topic *topics; /* Those that the file lists or may prune, sorted by name. */
    int topic_count;
    struct model_settings broker; /* Any broker's configs; empty if they are hidden. */
    enum service_evidence evidence;
    struct policy_preview policies;
};

struct apply_spec {
    const char *path;
    bool prunes;
    const char *prefix; /* --prefix, or NULL. */
    /* An undo wants the recorded old values. A `line` is then an index of spec->entry->rows. */
    struct manifest wanted;
    const char *prune_prefix; /* NULL unless pruning. */
};

/* The order of a plan's rows and requests. Quotas and ACLs come last because they may restrict the
 * operator, and the ACLs on the cluster last of all because they decide who may change ACLs. No
 * other access is granted in between that neither the old nor the new deny rules would permit. */
enum apply_step {
    APPLY_ALTER_CONFIGS,
    /* Overrides are set before the defaults change, and removed afterwards, so that no topic has a
       retention in between that is neither its old nor its new one. */
    APPLY_ALTER_DEFAULTS,
    APPLY_INHERIT_DEFAULTS,
    APPLY_CREATE_TOPICS,
    /* A min.insync.replicas falls before the replicas change, and rises afterwards. */
    APPLY_MOVE_REPLICAS,
    APPLY_RAISE_DEFAULT_MIN_ISR,
    APPLY_RAISE_MIN_ISR,
    APPLY_ADD_PARTITIONS, /* New partitions get the replication factor of the existing ones. */
    APPLY_DELETE_TOPICS,
    APPLY_POLICIES, /* After the topics, because an export may have topics that predate a rule. */
    APPLY_SET_QUOTAS,
    APPLY_DELETE_QUOTAS,
    APPLY_CREATE_DENY_ACLS,
    APPLY_CREATE_ALLOW_ACLS,
    APPLY_DELETE_ALLOW_ACLS,
    APPLY_DELETE_DENY_ACLS,
    APPLY_CREATE_CLUSTER_ACLS,
    APPLY_DELETE_CLUSTER_ACLS,
    APPLY_SPARE /* These rows are skipped, so plan->change_count rows precede them. */
};

/* The `data` of a row. */
struct apply_row {
    struct security_entry entry; /* Comes first, so that the row suits alter_security.h. */
    enum apply_step step;
    int line;
    const char *topic;                   /* NULL for an ACL or a quota; empty for a default. */
    const struct manifest_topic *wanted; /* Also NULL for a topic that is deleted. */
    struct config_change change;         /* The key is NULL unless the row is a config. */
    const char *description;
    bool is_destructive;
    bool may_be_denied; /* The operator's right to delete the topic must be checked. */
};

/* Returns true if --prune covers the object `name` of a section that the file has. */
bool apply_prunes(const struct apply_spec *s, int section, const char *name);
/* Sorts the topics by name, for apply_find_topic(). A snapshot has its internal topics last. */
void apply_sort_topics(struct apply_queried *queried);
/* Returns NULL if the query has not read the topic. */
struct apply_topic *apply_find_topic(const struct apply_queried *queried, const char *name);

/* The action's `plan` and `send` operations. */
bool apply_plan(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                struct err_text *text);
void apply_send(struct admin_request *r, const struct action *a);

extern const struct action_ops action_apply;
