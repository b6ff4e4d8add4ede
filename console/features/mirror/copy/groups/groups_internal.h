/* Private declarations of the offset job, whose steps are listed in ../group_offsets.c. All times
 * are monotonic milliseconds. */
#pragma once

#include "console/features/mirror/copy/groups/offset_set.h"
#include "console/features/mirror/copy/groups/sample_rules.h"
#include "console/features/mirror/copy/mirror_internal.h"

enum group_activity { GROUP_ACTIVITY_UNKNOWN, GROUP_EMPTY, GROUP_ACTIVE };
enum read_outcome { READ_NOT_YET, READ_DONE, READ_DENIED, READ_FAILED };

/* A group that either cluster lists, or that has offsets on the source. */
struct sampled_group {
    char *name;
    bool is_share;
    struct {
        uint64_t listed_sample; /* The last sample in which this cluster listed it. */
        uint64_t read_sample;   /* The last one in which its read has ended there. */
        int32_t coordinator;    /* Valid in listed_sample. */
    } sides[SIDE_COUNT];
    enum group_activity activity;
    bool has_had_members; /* On the destination. */
    bool has_stored_copy; /* The destination has offsets of it that a mirror may have committed. */
    bool was_listed;      /* By the source, when it was last asked. */
    bool has_any_offset;  /* On the source, in any topic. */
    enum read_outcome read; /* On the source. */
    int64_t asked_ms;
    int64_t changed_ms;
    bool has_changed; /* In the current sample. */

    /* Under load, the copy never catches up with the latest sample. An earlier one therefore waits
     * until it is committed, and only then does a later one take its place. */
    struct offset_set latest;
    struct offset_set waiting;
    struct offset_set copied; /* The destination has these, or offsets of the group's own. */
    struct offset_set
        stored; /* What this sample has read on the destination, in the job's arena. */
    int64_t missing_since_ms;       /* Since when `copied` has been unknown. */
    int64_t overtaken_ms;           /* When another mirror was last found to have committed. */
    const struct partition *holder; /* What `latest` waits for, or NULL. */

    const struct offset_set *sending; /* One of the first two while it is committed, or NULL. */
    uint64_t sent_sample;             /* The last sample that has committed it. */
    bool has_failed_commit;
    bool keeps_own_offsets;
    int64_t committed_ms;
    char *problem; /* Why it cannot be read or committed, or NULL. */
    UT_hash_handle hh;
};

/* What the job knows of a partition. It outlasts mirror_partition_reset(). */
struct sampled_partition {
    struct sample_progress progress;
    uint64_t end_sample; /* The last sample that has read its end. */
    bool is_sampled;     /* The current sample takes its offsets, and has done so from its start. */
};

struct sampler {
    struct sampled_group *groups;
    struct sampled_partition *partitions; /* By slot. Use groups_get_partition(). */
    size_t partition_count;
    size_t partition_capacity;
    uint64_t number; /* Of the current sample. */
    int64_t began_ms;
    uint64_t topics_sample; /* The last one that took a partition which the one before did not. */
    bool may_write;         /* As when the sample began. */
    struct sampled_group *next; /* Where the current step continues, or NULL before it has begun. */

    bool has_listed[SIDE_COUNT]; /* No broker has failed in that cluster's last listing. */
    uint64_t checked_sample;     /* The last sample that has read the destination's groups. */
    int64_t checked_ms;
    uint64_t topic_listing; /* The source's listing_count before it was asked for new topics. */
    bool has_read_ends;
    int64_t ends_ms;

    struct write_scope *scope;
    uint64_t scope_sample; /* The ACLs were read after the offsets of this sample, or it is 0. */
    int64_t scope_asked_ms;
    bool has_scope_failed;

    bool has_warned_of_trim;
    struct mirror_sample result;
    char failure[TEXT_MAX];   /* The first error of this sample, or "". */
    int64_t failing_since_ms; /* Every sample has had one since then; 0 if the last had none. */
};

/* table.c */
struct sampled_group *groups_add(struct mirror *m, struct wire_str name, bool is_share);
void groups_remove(struct sampler *s, struct sampled_group *group);
/* Makes the group's offsets be committed again. */
void groups_forget_copy(struct mirror *m, struct sampled_group *group);
/* The result is valid until the mirror learns of another partition. */
struct sampled_partition *groups_get_partition(struct mirror *m, const struct partition *p);
/* Returns true if samples take the offsets in the topic. */
bool groups_samples_topic(const struct mirror *m, const struct topic *t);
/* Returns true if the destination has the offsets that were last read. */
bool groups_is_current(const struct sampled_group *group);
/* Returns true if the current sample may commit. */
bool groups_may_commit(const struct mirror *m);
/* Calls `send` for the next groups, until enough calls are outstanding. */
enum step_result groups_visit(struct mirror *m,
                              void (*send)(struct mirror *m, struct sampled_group *group));
/* Keeps the first thing that stands in the way of a promotion. */
void groups_note_activity(struct sampler *s, const char *text);
/* Records an error that leaves the offsets of some group behind, and which a promotion waits out.
 */
void groups_note_delay(struct sampler *s, const char *text);
/* Records such an error that also ends a promotion. */
void groups_note_failure(struct sampler *s, const char *text);

/* listing.c */
job_step_fn groups_list;
job_step_fn groups_forget_unknown;
job_step_fn groups_read_activity;

/* reading.c */
job_step_fn groups_check_destination;
job_step_fn groups_read_in_batches;
job_step_fn groups_read_singly;

/* waiting.c */
job_step_fn groups_list_new_topics;
job_step_fn groups_read_ends;
job_step_fn groups_await_records;
job_step_fn groups_read_acls;
job_step_fn groups_choose_offsets;
enum hold_cause groups_find_hold_cause(const struct partition *p);

/* commit.c */
job_step_fn groups_commit;
job_step_fn groups_count_commits;

/* activity.c */
job_step_fn groups_look_for_activity;

/* notices.c */
job_step_fn groups_date_offsets;
job_step_fn groups_update_notices;
/* Returns the time since the destination last had all offsets of the group. */
int64_t groups_find_age_ms(const struct mirror *m, const struct sampled_group *group);
/* Describes what holds the offsets of `subject` back, and what releases them. */
const char *groups_describe_hold(const char *subject, const struct partition *holder,
                                 char out[TEXT_MAX]);

/* trim.c */
job_step_fn groups_trim_repartition_topics;
