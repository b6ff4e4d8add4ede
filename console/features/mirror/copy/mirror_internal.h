/* Private declarations of the mirror module. All times are monotonic milliseconds. */
#pragma once

#include <uv.h>

#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/base/token_bucket.h"
#include "console/base/text_format.h"
#include "console/client/admin_client.h"
#include "console/features/mirror/copy/comparison.h"
#include "console/features/mirror/copy/continuity.h"
#include "console/features/mirror/copy/mirror.h"
#include "console/features/mirror/copy/settings_comparison.h"
#include "console/features/mirror/copy/topic_selection.h"

#define MIRROR_CLIENT_ID "barnabas-mirror"

enum side { SOURCE, DESTINATION, SIDE_COUNT };

enum { MIRROR_TIMEOUT_MS = 30000, MIRROR_FETCH_BYTES = 4 << 20 };

/* An election on either cluster takes less than this, and is not worth a report. */
enum { MIRROR_LASTING_FAILURE_MS = 30000 };

/* Follows the text of a stopped partition's report, and precedes the name of a group. */
#define MIRROR_RELEASES_GROUPS ". `barnabas mirror failover` also releases the offsets of group"

/* The outcome of something that the mirror repeats. A zeroed struct has not failed. */
struct lasting_failure {
    char text[TEXT_MAX]; /* "" if the last attempt has succeeded. */
    int64_t first_ms;    /* Every attempt from this one to the last one has failed. */
    int64_t last_ms;
};

struct failing_request {
    int16_t api_key;
    int32_t broker;
    struct lasting_failure failure;
};

/* A partition's part in a pass of the start job. */
struct start_check {
    bool is_running;
    struct mirror_start_facts facts;
    int64_t retention_ms; /* The source's limits when the last check ended. */
    int64_t retention_bytes;
};

/* Any failure returns a partition to the first phase, so it has no other path of recovery. */
enum phase {
    PHASE_LOCATING,      /* It asks the destination for the end of the copy. */
    PHASE_READING_COPY,  /* It reads the copy's last record. */
    PHASE_COMPARING,     /* It fetches that record from the source. */
    PHASE_PROBING,       /* The source's high watermark is too low, so it fetches at the end. */
    PHASE_COPYING,       /* It fetches from `position`, and appends. */
    PHASE_FINDING_START, /* The source lacks the offset, and is asked where its log starts. */
    PHASE_SKIPPING       /* It appends placeholders up to the source's log start offset. */
};

struct leader {
    int32_t id; /* -1 if there is none. */
    int32_t epoch;
};

struct partition {
    struct topic *topic;
    int32_t index;
    size_t slot; /* Its index in mirror.partitions. */
    struct leader leaders[SIDE_COUNT];

    enum phase phase;
    uint32_t generation;  /* Rises at each return to PHASE_LOCATING; older responses are ignored. */
    bool is_reading;      /* A ListOffsets or Fetch request of its phase is outstanding. */
    int32_t append_count; /* The outstanding appends, of any generation. */
    int64_t retry_ms;     /* It sends nothing before this time. */
    int32_t failure_count; /* Since it last made progress. */
    int64_t failing_since_ms;
    char *failure; /* The last one, or NULL. */
    char *stop;    /* Why it is stopped, or NULL. It is checked again periodically. */
    char *notice;  /* May be NULL. */

    int64_t copied_end;   /* What the destination has committed, or -1 if that is unknown. */
    int64_t position;     /* The end of the appends that were sent. */
    int32_t copied_epoch; /* The source's leader epochs just below these two offsets, or -1. */
    int32_t position_epoch;
    struct fingerprint fingerprint;
    int64_t missing_offset; /* For PHASE_FINDING_START, the offset that was out of range. */
    bool has_only_placeholders;
    int32_t fetch_bytes;     /* The limit of its Fetch, which falls if an append is too large. */
    int64_t announced_start; /* The source_start_offset of its appends. */

    int64_t source_start; /* These are as last seen, or -1. */
    int64_t source_stable_end;
    int64_t source_end;
    int64_t seen_ms;
    int64_t first_copy_end; /* -1 until it is known. */
    /* The destination has what the source had at caught_up_ms. That becomes target_ms once it has
     * reached target_end. */
    int64_t caught_up_ms;
    int64_t target_end;
    int64_t target_ms;

    struct mirror_start_facts starts;
    bool has_compared_starts; /* Otherwise `starts` come from an earlier mirror's report. */
    struct start_check start_check;

    int64_t sampled_end; /* The source's end in the current sample of offsets, or -1. */
    int64_t previous_sampled_end;
    int64_t sampled_start;
    bool has_reached_sample;
    int64_t offsets_time_ms; /* The Unix time at which the last applied sample began, or 0. */
    int64_t trimmed_start;   /* The destination's log start offset after the last trim. */
};

/* A topic that matches the patterns on either cluster. It lives as long as the mirror. */
struct topic {
    char *name;
    enum mirror_topic_state state;
    struct {
        bool exists;
        struct uuid id;
        int32_t partition_count;
        /* 0 if the source does not show them. For a new topic, what the copy would get. */
        int32_t replica_count;
        uint64_t listing; /* The last Metadata response that had it. */
        /* Valid only during a pass of the topic job. */
        const struct mirror_settings *settings;
    } sides[SIDE_COUNT];
    bool knows_mark; /* The destination's settings and reports have been read. */
    bool has_mark;
    struct mirror_source mark;
    bool was_mirrored;   /* The destination's topic has had the mark, or has reports. */
    bool was_own;        /* This process has seen it marked for its source. */
    bool was_promoted;   /* Even if the destination's topic is deleted, it is not created again. */
    bool matches_source; /* The last pass found no partition and no setting to change. */
    int64_t settings_due_ms;
    bool awaits_settings; /* Until a change arrives, the copy would remove records too early. */
    /* The running mirror's mirror_settings_to_mask(), or -1. A promotion has it from the reports.
     */
    int64_t chosen_settings;
    /* NULL until it is known. It takes a change that has yet to be tried for made. */
    const struct mirror_settings_comparison *comparison;
    struct arena comparison_arena;
    bool is_settled;          /* A pass has found out what the topic needs. */
    int64_t old_records_ms;   /* When expired records last made it read the settings, or 0. */
    int64_t pass_ms;          /* When its last pass began. */
    int64_t failing_since_ms; /* Since when its passes have failed, or 0. */
    bool is_in_pass; /* The current pass of the topic job reads its settings. */
    bool needs_reports;
    struct uuid described_id; /* The destination's topic id when that pass began. */
    bool is_compacted;        /* On either cluster. */
    int64_t delete_retention_ms;
    char *problem; /* An incident. These four may be NULL. */
    char *held;    /* A notice about its settings or replicas, such as a held change. */
    char *left_out;
    char *own_offsets; /* Names a group whose offsets the mirror no longer updates. */
    int64_t late_write_warning_ms;
    bool was_incomplete; /* In its last reports. */
    struct partition **partitions;
    size_t partition_count;
    size_t partition_capacity;
    UT_hash_handle hh;
};

/* A job is a list of steps that runs again and again. A step sends any number of calls, and the
 * next one runs when they have all ended. */
enum step_result {
    STEP_NEXT,
    STEP_AGAIN, /* The same step runs again, after its calls and a moment's pause. */
    STEP_END    /* The pass ends early. */
};

typedef enum step_result job_step_fn(struct mirror *m);

struct job {
    job_step_fn *const *steps; /* Ends with NULL. */
    int64_t interval_ms;       /* The pause between two passes. */
    bool is_urgent;            /* The next pause is short. */
    int64_t ended_ms;
    size_t step;
    int32_t call_count;
    bool is_running;
    int64_t resume_ms;  /* When a step that waits runs again. */
    struct arena arena; /* Freed after each pass. */
};

/* One partition of a call. */
struct entry {
    struct partition *partition;
    uint32_t generation;
    int32_t order;        /* Its position in the request. */
    struct uuid topic_id; /* As in the request. */
    int64_t offset;       /* What it fetches, or the end of what it appends. */
    int32_t epoch;
    struct bytes records;
    const void *response; /* Set by mirror_call_match(). */
};

/* A request with the memory of its body. It is freed when `done` has returned. */
struct call {
    struct mirror *mirror;
    struct arena arena;
    void (*done)(struct call *call, const struct client_result *result);
    const void *(*build_body)(struct call *call, int16_t version); /* May be NULL. */
    struct job *job;                                               /* May be NULL. */
    enum side side;
    int32_t broker;
    int16_t api_key;
    void *body;
    void *ctx;
    struct {
        struct entry *items;
        int32_t count;
    } entries;
    bool is_sorted;
    struct list node;
};

/* The calls that are being built, one for each broker. A zeroed struct is empty. */
struct call_set {
    struct call **items;
    size_t count;
    size_t capacity;
};

struct link {
    int32_t broker;
    bool is_fetching; /* A source broker has one outstanding Fetch at most. */
    size_t first;     /* The index in mirror.partitions at which its next Fetch begins. */
    int64_t next_fetch_ms;
    size_t pending_bytes; /* What a destination broker has yet to acknowledge. */
};

struct mirror_cluster {
    /* A broker answers a connection's requests in order, and those that carry records can wait. */
    struct admin_client *records;
    struct admin_client *control;
    int32_t *brokers;
    size_t broker_count;
    uint64_t listing_count;
    int32_t listings_in_flight;
    bool needs_listing;
    int64_t listed_ms;
    char *failure; /* Why the last Metadata request failed, or NULL. */
    struct link *links;
    size_t link_count;
    size_t link_capacity;
    struct failing_request *failing_requests; /* The jobs' requests that have ever failed. */
    size_t failing_request_count;
    size_t failing_request_capacity;
};

struct mirror {
    struct mirror_options options;
    struct mirror_patterns exclusions;
    struct mirror_patterns unused_exclusions; /* They matched no topic at the start. */
    struct arena exclusion_arena;
    uv_timer_t tick;
    uv_timer_t wake; /* Runs the jobs and the copy once after any number of responses. */
    uv_timer_cb run; /* The callback of both timers. */
    int open_handles;
    bool may_write;
    bool knows_topics;
    bool is_own_source;
    bool has_read_reports; /* In the current pass of the topic job. */
    struct mirror_cluster clusters[SIDE_COUNT];
    struct topic *topics;
    struct topic *next_topic; /* The next pass of the topic job begins here; NULL for the first. */
    struct partition **partitions; /* Those of all topics. */
    size_t partition_count;
    size_t partition_capacity;
    struct list calls;
    struct token_bucket first_copy_bytes;
    int64_t copied_bytes;

    struct job topic_job;
    struct job offset_job;
    struct job report_job;
    struct job start_job;
    const char *start_error; /* Of the current pass of the start job, or NULL. */
    struct lasting_failure start_failure;
    struct lasting_failure report_failure;
    struct sampler *sampler;
    bool is_sample_outdated; /* A destination topic has been replaced since the sample began. */
    struct mirror_sample sample;
    char *offset_failure; /* Why the samples have been failing for a while, or NULL. */
    char *report_problem;
    struct {
        int64_t time_ms;
        int64_t copied_bytes;
        bool was_following;
        bool is_complete; /* The last reports had nothing pending or missing. */
    } progress;
};

static inline int64_t mirror_now_ms(const struct mirror *m)
{
    return (int64_t)uv_now(m->tick.loop);
}

/* Sums of offsets from a cluster must not overflow. */
static inline bool mirror_is_valid_offset(int64_t offset)
{
    return offset >= 0 && offset < INT64_C(1) << 61;
}

/* state.c */
struct topic *mirror_find_topic(const struct mirror *m, struct wire_str name);
int64_t mirror_checksum_cluster_id(const char *cluster_id);
/* Makes the topic job read the topic's settings soon, because it may have been promoted. */
void mirror_refresh_topic(struct mirror *m, struct topic *topic);
bool mirror_topic_is_repartition(const struct topic *topic);
/* Runs the jobs and the copy in the next iteration of the loop. */
void mirror_wake(struct mirror *m);
void mirror_log(const struct mirror *m, bool is_warning, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Replaces *slot with a copy of `text`. NULL or "" clears it. Returns true if there is a new text.
 */
bool mirror_set_text(char **slot, const char *text);
/* Records an attempt, whose `error` is NULL if it has succeeded. Logs a failure once it lasts. */
void mirror_note_outcome(const struct mirror *m, struct lasting_failure *failure,
                         const char *error);
/* Returns NULL unless the requests of a job have been failing for MIRROR_LASTING_FAILURE_MS. */
const char *mirror_find_lasting_failure(const struct mirror *m);
/* Returns "source" or "destination". */
const char *mirror_side_name(enum side side);
/* Formats the error of a call that has no response, or else the Kafka error and its `message`. */
char *mirror_error_text(const struct client_result *result, enum kafka_error error,
                        struct wire_str message, char out[TEXT_MAX]);
#define MIRROR_ERROR_TEXT(result, error)                                                           \
    mirror_error_text(result, error, WIRE_STR_NULL, TEXT_BUFFER)

/* calls.c */
struct call *mirror_call_new(struct mirror *m, enum side side, struct job *job,
                             void (*done)(struct call *call, const struct client_result *result));
/* Allocates the call's body with the schema's defaults, and evaluates to it. */
#define MIRROR_CALL_BODY(call, message) ((struct message *)mirror_call_body(call, &wire_##message))
void *mirror_call_body(struct call *call, const struct wire_message *schema);
struct call_versions {
    int16_t min;
    int16_t max;
};
#define ANY_VERSION ((struct call_versions){0, INT16_MAX})
void mirror_call_send(struct call *call, struct admin_client *client, struct cluster_target to,
                      int16_t api_key, struct call_versions versions);
void mirror_call_free(struct call *call);
/* Adds the partition to the call for its leader, which must be known, and creates that call. */
struct entry *mirror_calls_add(struct call_set *set, struct mirror *m, enum side side,
                               struct partition *p);
/* Returns true if the entry is the first of its topic in a call that has not been sent. */
bool mirror_entry_starts_topic(const struct call *call, const struct entry *entry);
/* Attaches a partition of the response, whose topic has a name or else an id, to its entry. */
void mirror_call_match(struct call *call, struct wire_str name, const struct uuid *topic_id,
                       int32_t index, const void *response);
/* Sends ListOffsets for the entries of each call, and frees the set. `found` gets each offset, or
 * -1 and the error. */
typedef void mirror_offset_fn(struct mirror *m, const struct entry *entry, int64_t offset,
                              const char *error);
enum offset_kind {
    OFFSET_START,
    OFFSET_LOCAL_START,
    OFFSET_AT_TIME, /* The entry's offset is a Unix time. INT64_MAX means that no record is as new.
                     */
    OFFSET_STABLE_END,
    OFFSET_END
};
void mirror_list_offsets(struct call_set *set, struct job *job, enum offset_kind kind,
                         mirror_offset_fn *found);
/* These build and send a mirror's OffsetCommit. `group` and `metadata` must outlive the call. */
struct call *mirror_commit_new(struct mirror *m, struct job *job, const char *group,
                               void (*done)(struct call *call, const struct client_result *result));
void mirror_commit_add(struct call *call, struct partition *p, int64_t offset,
                       const char *metadata);
void mirror_commit_send(struct call *call);
/* Attaches the response to the entries, whose errors the second function then returns. */
void mirror_commit_match(struct call *call, const struct client_result *result);
enum kafka_error mirror_commit_error(const struct entry *entry);

/* topics.c */
extern job_step_fn *const mirror_topic_steps[];
/* Sends Metadata for all topics. `job` may be NULL. */
void mirror_list_topics(struct mirror *m, enum side side, struct job *job);
void mirror_topic_free(struct topic *topic);

/* partition.c */
/* Forgets everything but the partition's identity, its leaders and its outstanding requests. */
void mirror_partition_reset(struct mirror *m, struct partition *p);
void mirror_partition_restart(struct partition *p);
/* Restarts the partition after a delay that grows with each failure. */
void mirror_partition_fail(struct mirror *m, struct partition *p, const char *why);
void mirror_partition_stop(struct mirror *m, struct partition *p, const char *why);
/* Stops the partition because of `evidence`, until the source has the copy's last record again. */
void mirror_partition_diverge(struct mirror *m, struct partition *p, const char *evidence);
bool mirror_partition_has_diverged(const struct partition *p);
/* Ends the partition's failures and its stop. */
void mirror_partition_succeed(struct mirror *m, struct partition *p);
/* Updates what follows from copied_end and source_end. The source must continue the copy. */
void mirror_partition_advance(struct mirror *m, struct partition *p);
/* Returns true if the topic is mirrored, and its source has the partition. */
bool mirror_partition_is_mirrored(const struct partition *p);
bool mirror_partition_is_first_copy(const struct partition *p);
void mirror_partition_load_report(struct mirror *m, struct partition *p,
                                  const struct mirror_report *report);
struct mirror_report mirror_partition_report(const struct mirror *m, const struct partition *p);
/* Returns the offsets that the copy is known to lack. */
int64_t mirror_partition_remaining(const struct partition *p);

/* copy.c */
/* Sends the requests that the partitions are ready for. */
void mirror_copy(struct mirror *m);

/* group_offsets.c */
extern job_step_fn *const mirror_offset_steps[];
struct sampler *mirror_sampler_new(void);
void mirror_sampler_free(struct sampler *sampler);

/* starts.c */
extern job_step_fn *const mirror_start_steps[];

/* findings.c */
struct topic_groups {
    struct topic_group *items;
    int32_t count;
};
/* Returns the groups whose offsets are not simply copied, sorted by topic. */
struct topic_groups mirror_sort_groups(const struct mirror *m, struct arena *arena);
/* With NULL for `t`, this compares the groups whose topics are unknown. */
struct mirror_findings mirror_compare_topic(const struct topic *t,
                                            const struct topic_groups *groups, struct arena *arena);

/* reports.c */
extern job_step_fn *const mirror_report_steps[];
