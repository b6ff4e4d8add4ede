/* Why a group is behind: one cause with its evidence, and the sentences that explain it.
 * health/group_judge.h makes the diagnosis. Recordings hold only the facts that it comes from. */
#pragma once

#include "console/base/advice.h"
#include "console/core/snapshot/model.h"

/* In the order of urgency, the lowest first. */
enum group_cause {
    GROUP_CAUSE_NONE, /* The group keeps up, or too little is known. */
    GROUP_CAUSE_IDLE,
    GROUP_CAUSE_MIRRORED,  /* It runs on the source of a mirror, which copies all of its offsets. */
    GROUP_CAUSE_NO_MEMBER, /* It has had no consumer for no longer than a restart takes. */
    GROUP_CAUSE_RESTORING, /* Streams tasks restore their state, and make progress. */
    GROUP_CAUSE_CATCHING_UP,
    /* The remaining causes are problems. */
    GROUP_CAUSE_REWOUND,
    GROUP_CAUSE_MAY_BE_STUCK,
    GROUP_CAUSE_UNASSIGNED, /* It has members, but none of them consumes a partition with lag. */
    GROUP_CAUSE_MEMBERS_LEFT,
    GROUP_CAUSE_FALLS_BEHIND,   /* The rates that tell the next five apart are unknown. */
    GROUP_CAUSE_SLOW_CONSUMERS, /* A member is too slow for a single ordinary partition. */
    GROUP_CAUSE_TOO_FEW_CONSUMERS,
    GROUP_CAUSE_UNEVEN_ASSIGNMENT,
    GROUP_CAUSE_HOT_PARTITION,
    GROUP_CAUSE_SLOW_MEMBER,
    GROUP_CAUSE_JUMPED_BACK, /* A member reads old records again, without committing. */
    GROUP_CAUSE_STUCK,
    GROUP_CAUSE_LOCKS_EXPIRE, /* The workers of a share group are slower than the lock. */
    GROUP_CAUSE_OPEN_TRANSACTION,
    GROUP_CAUSE_UNAVAILABLE,
    GROUP_CAUSE_KEEPS_REBALANCING,
    GROUP_CAUSE_AWAITS_MEMBER,
    GROUP_CAUSE_NOT_READY,
    GROUP_CAUSE_WRITE_REFUSED,
    GROUP_CAUSE_RECORDS_DELETED,
    GROUP_CAUSE_REJECTS_RECORDS,
    GROUP_CAUSE_DISCARDS_RECORDS, /* They reach the delivery limit of a share group. */
    GROUP_CAUSE_BEYOND_END,
    GROUP_CAUSE_COUNT
};

/* What a group's problem means for its application, whatever the cause. The worst is last. */
enum group_symptom {
    GROUP_SYMPTOM_NONE,
    GROUP_SYMPTOM_FALLS_BEHIND,
    GROUP_SYMPTOM_REREADS,
    GROUP_SYMPTOM_STUCK, /* A partition does not advance while records wait. */
    GROUP_SYMPTOM_LOSES_RECORDS,
    GROUP_SYMPTOM_COUNT
};

/* What repeats in a group that keeps rebalancing. */
enum rebalance_loop { LOOP_POLL_TIMEOUT, LOOP_SHORT_MEMBERSHIP, LOOP_REJOIN };

/* Evidence that does not apply to the cause is -1 for an index, and otherwise 0. */
struct group_diagnosis {
    enum group_cause cause;
    /* Indexes into the group's offsets, members and triggers. */
    int offset;
    int member;
    int trigger;
    int count; /* The partitions, members or triggers like the one named. */
    /* If the cause concerns the whole group: the partitions with the same symptom as `offset`. */
    int symptom_count;
    int64_t duration_ms; /* For how long the cause has held. */
    enum rebalance_loop loop;
    /* Thousandths of a record per second: of the member, or else of the group. */
    int64_t read_milli;
    int64_t write_milli;
    int64_t peer_read_milli;
    int needed_members;
    bool needs_faster_members; /* Even needed_members would be too slow. */
    /* The time until retention can delete an unread record, or a sentinel. */
    int64_t deletion_in_ms;
};

/* Returns a diagnosis with GROUP_CAUSE_NONE if the group has none. */
const struct group_diagnosis *group_diagnosis_of(const struct model_group *g);
/* Returns a diagnosis without evidence. */
struct group_diagnosis group_diagnosis_new(enum group_cause cause);
bool group_diagnosis_is_problem(const struct model_group *g);
/* Returns true if the cause rests only on the consumers' speed, which a slow broker lowers too. */
bool group_diagnosis_blames_speed(const struct model_group *g);
/* Returns the cause's value in JSON, such as "hot partition", or NULL for GROUP_CAUSE_NONE. */
const char *group_diagnosis_name(enum group_cause cause);
enum group_symptom group_diagnosis_symptom(const struct model_group *g);
/* Returns a phrase such as "losing records", or NULL for GROUP_SYMPTOM_NONE. */
const char *group_diagnosis_symptom_name(enum group_symptom symptom);
/* These return the partition and the client id that the diagnosis names, or NULL. */
const struct model_offset *group_diagnosis_offset(const struct model_group *g);
const char *group_diagnosis_client_id(const struct model_group *g);
/* Returns true if the group's cause is failed deliveries, of which `o` has recently had some. */
bool group_diagnosis_has_failures(const struct model_group *g, const struct model_offset *o);
/* Orders groups: problems by urgency, then those that work, then idle and muted ones. Returns a
 * higher number for the more urgent group. */
int64_t group_diagnosis_urgency(const struct model_group *g);

/* The texts contain names from the cluster, and are not sanitized. */
struct group_explanation {
    char what[TEXT_MAX];     /* Such as "group billing is stalled". */
    char evidence[TEXT_MAX]; /* This and the remedy may be "". */
    char remedy[TEXT_MAX];   /* advice.h has the syntax of its commands. */
    struct advice_action action;
};

/* The cause must not be GROUP_CAUSE_NONE. */
void group_diagnosis_explain(const struct model_group *g, struct group_explanation *out);
/* Alters the names and reasons that clients have chosen, so that none passes for a command. */
void group_diagnosis_disable_commands(char text[TEXT_MAX]);
/* Writes the evidence in a few words, such as "20/s", if the group's lag does not describe its
 * cause. Otherwise returns false. */
bool group_diagnosis_abridge(const struct model_group *g, char out[TEXT_MAX]);
/* Appends " ID" of the transaction that blocks the partition, if it is known. */
void group_diagnosis_add_transaction(const struct model_offset *o, char out[TEXT_MAX]);
