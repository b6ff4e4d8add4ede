/* The partitions of a Fetch request, and their state between requests.
 *
 * A fetch_set belongs either to one sessionless request or to a fetch session (KIP-227). A request
 * checks only the partitions on the set's `due` list: those that it lists, that changed since their
 * last check, that have unsent records, or that must be checked on every request. Idle partitions
 * in a session therefore cost nothing.
 *
 * A partition that has been checked, but still has something to send or to retry, is also on the
 * `held` list. While the request waits, a change of another partition does not make it due. */
#pragma once

#include "broker/api/fetch/fetch_progress.h"
#include "broker/api/fetch/fetch_request.h"
#include "broker/memory/account.h"
#include "broker/replica/replica.h"
#include "common/base/hash.h"

struct fetch;
struct fetch_session;
struct fetch_set;

/* A partition's state for the current response. Idle partitions have none. */
struct fetch_result {
    struct fetch_response_partition out;
    /* The records to send, owned here until the response is built. Size 0 means no records. */
    struct api_range range;
    int64_t record_count; /* The offsets that `range` spans, from progress.next_offset on. */
    int64_t limit_offset; /* The exclusive upper bound of the offsets that may be read. */
    /* For a pipelined set, the leader epoch of the offset before `range`. */
    int32_t previous_epoch;
    struct replica_fetch follower;
    /* The buffer for out.append_ages in the request's arena, or NULL. Each check reuses it. */
    struct fetch_response_append_age *append_ages;
    /* The records below counted_offset have added counted_bytes toward the request's min_bytes. */
    int64_t counted_offset;
    int64_t counted_bytes;
    bool has_entry; /* The partition counts toward the limit on the response's entries. */
    /* How the latest check affects the request's wait for min_bytes. */
    bool is_urgent;       /* The wait must end. */
    bool is_unknown;      /* A consumer's partition does not exist, which does not end the wait. */
    int32_t max_delay_ms; /* If positive, the wait must end within this time. */
};

struct fetch_part {
    struct fetch_set *set;
    UT_hash_handle hh;              /* Entry in set->parts, which keeps the order of insertion. */
    struct list touched;            /* Entry in set->touched. */
    struct list held;               /* Entry in set->held. */
    struct list outside_isr;        /* Entry in set->outside_isr. */
    int64_t recheck_ms;             /* When that entry is due. */
    struct fetch_progress progress; /* Stays at the fetch offset unless the set is pipelined. */
    struct replica_watch watch;
    /* The value of set->lookup_generation when `replica` was looked up, or 0. */
    uint64_t lookup_generation;
    bool changed;       /* The replica has changed since the last check. */
    bool needs_recheck; /* Check the partition on the next request even if it has not changed. */
    bool topic_was_known;
    bool is_probe_recorded; /* The replica has noted the offset of the follower's latest probe. */
    bool awaits_window;     /* Only a full window keeps the partition in set->held. */
    /* The lowest clean offsets that were last sent to a follower
     * (broker/replica/follower/compaction_copy.c). */
    int64_t sent_lowest_clean;
    int64_t sent_lowest_in_sync_clean;
    /* The high watermark that the fetching replica already knows, because it reported the value or
     * received it in an earlier response. INT64_MAX if neither has happened. */
    int64_t known_high_watermark;

    /* A sessionless request reads only the remaining fields of an idle partition, and its response
     * only those from `result` on. They are adjacent because cache misses are most of that cost. */

    /* Links the partition into one of the lists of partitions to read or to send: set->due,
     * pass->todo or pass->served. */
    struct list due;
    struct fetch_request_partition requested;
    struct replica *replica;     /* Valid while `watch` waits, and for the short path. */
    struct fetch_result *result; /* NULL unless the partition is in set->touched. */
    struct uuid topic_id;        /* Zero if the topic is unknown. */
    /* The high watermark and log start offset that were last sent in this fetch session. Both are
     * -1 initially and after an error. */
    int64_t sent_high_watermark;
    int64_t sent_log_start;
    int32_t position; /* The index in set->listed. */
    /* The fetch offset was the high watermark and the last stable offset of the last response. */
    bool is_at_end;
    /* The hash key: the partition index, followed by the topic id or the topic name. */
    uint32_t key_size;
    uint8_t key[];
};

struct fetch_set {
    struct fetch_part *parts; /* A hash table of all partitions in the set. */
    struct list due;
    struct list held;        /* In the order of their first checks. Empty between requests. */
    struct list touched;     /* The partitions that have a result for the request in progress. */
    struct list outside_isr; /* The partitions whose ISR the follower has yet to join. */
    int64_t bytes;           /* The memory of the partitions. */
    bool by_id;
    /* Counts from 1, and grows whenever one of the next two values has changed (fetch_check.h). */
    uint64_t lookup_generation;
    int64_t image_offset;
    uint64_t replicas_version;
    struct fetch *fetch;    /* The request in progress, or NULL. */
    struct long_poll *poll; /* That request's wait, which a changed partition wakes. */
    /* Completes the requests in progress, if any, with a top-level error and no partitions. The
     * session's next request reports the changes that they had found. NULL before the first one. */
    void (*abort)(struct fetch_set *set, enum kafka_error error);
    struct fetch_session *session; /* NULL for a sessionless request. */
    /* The time of the last fetch in a follower's fetch session; NULL for consumers. */
    struct session_clock *pulse;
    /* These four fields are for a sessionless set. */
    struct fetch_part **listed; /* All partitions, in the order of the latest request. */
    int32_t listed_count;
    int16_t api_version;
    struct memory_charge charge; /* Empty during a request, whose state_bytes count the set. */
    /* The remaining fields are for a follower's pipelined session
     * (broker/replica/follower/fetcher.c). */
    bool is_pipelined;
    struct fetch_window window;
    struct list queued;       /* The requests that wait behind `fetch`, oldest first. */
    struct list unapplied;    /* The requests whose partitions are not in the set yet. */
    int64_t last_sequence;    /* Counts the incremental requests that have arrived. */
    int64_t applied_sequence; /* Counts those that have been applied. */
};

void fetch_set_init(struct fetch_set *set, bool by_id);
/* Frees the partitions of a set. No request may be in progress on the set. */
void fetch_set_free(struct fetch_set *set);
/* The same, until the turn is over. Returns true if no partition is left. */
bool fetch_set_free_slice(struct fetch_set *set, struct env *env);
int32_t fetch_set_count(const struct fetch_set *set);
/* Returns `bytes` and the hash buckets that removed partitions have left behind. */
int64_t fetch_set_bytes(const struct fetch_set *set);
/* Returns the most that the request's partitions add to a set's `bytes`. */
int64_t fetch_set_bytes_for(const struct fetch_request *body, bool by_id);
/* Adds or updates each partition that the request lists, and queues it to be checked. */
void fetch_set_update(struct fetch_set *set, const struct fetch_request *body);
/* Makes a sessionless set hold exactly the request's partitions. Queues each one unless it is at
 * its end and is requested as before. */
void fetch_set_replace(struct fetch_set *set, const struct fetch_request *body);
/* Begins to load the first partitions of set->listed into the CPU's cache, from a field on. */
void fetch_set_prefetch(const struct fetch_set *set, size_t field_offset);
/* Returns the number of partitions that the request lists, with duplicates. */
int32_t fetch_count_partitions(const struct fetch_request *body);
/* Queues the partition to be checked, unless it is queued already. */
void fetch_part_queue(struct fetch_part *part);
/* Adds the partition to set->held, unless it is there already. */
void fetch_part_hold(struct fetch_part *part);
/* Removes the partition from set->held, and forgets how many of its bytes were counted. */
void fetch_part_release(struct fetch_part *part);
/* Releases all held partitions, and queues them ahead of the others. */
void fetch_set_queue_held(struct fetch_set *set);
/* Puts the queued partitions of a sessionless set into the order of the request, which decides
 * which of them may exceed its size limit (KIP-74). Call this only between two passes. */
void fetch_set_sort_due(struct fetch_set *set);
/* Queues all partitions to be checked, including idle ones. */
void fetch_set_recheck_all(struct fetch_set *set);
/* Removes the partitions in the request's forgotten topics list. */
void fetch_set_forget(struct fetch_set *set, const struct fetch_request *body,
                      struct replica_manager *replicas);
bool fetch_part_same_topic(const struct fetch_part *a, const struct fetch_part *b);
/* Returns the topic name, which points into `part`. The name is empty if the set uses topic ids. */
struct wire_str fetch_part_topic_name(const struct fetch_part *part);
struct uuid fetch_part_topic_id(const struct fetch_part *part);
int32_t fetch_part_index(const struct fetch_part *part);
/* Gives the partition a result with default values, for a new check. */
void fetch_part_reset_result(struct fetch_part *part, bool reads_committed);
/* Sets the result's error, and makes it urgent. The next request checks the partition again. */
void fetch_part_fail(struct fetch_part *part, enum kafka_error error);
/* Releases the records of the partition's result. */
void fetch_part_drop_records(struct fetch_part *part);
/* Frees all results. Unless they were sent, the partitions that had changed are queued again. */
void fetch_set_drop_results(struct fetch_set *set, bool were_sent);
/* Sets a partition's response entry to its default values. */
void fetch_entry_init(struct fetch_response_partition *out, int32_t partition,
                      bool reads_committed);
/* Returns true if an incremental response must include the partition, because it has records, an
 * error or changed offsets (Kafka's CachedPartition.maybeUpdateResponseData). */
bool fetch_part_changed(const struct fetch_part *part);
/* Records the offsets sent for the partition, for comparison in the session's next response. */
void fetch_part_mark_sent(struct fetch_part *part);
