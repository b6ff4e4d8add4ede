/* The coordinator runtime: runs a state machine on each partition of an internal topic that this
 * broker leads. The state of one partition is called a shard. Event-loop thread only.
 *
 * A request handler reads the shard's state, puts its changes into a batch of records, and calls
 * coordinator_append. The runtime replays the records through the same function that loads the
 * partition, so the state always matches the end of the log. The response waits until the high
 * watermark has passed the records (coordinator_respond).
 *
 * A state machine needs no undo logic. A batch that the log rejects is never replayed. An accepted
 * batch can be lost only together with the leadership, and the runtime then rolls back by
 * discarding the shard. A write that times out therefore stays in effect.
 *
 * Two kinds of change reach memory before the log has accepted them, and handle a rejection
 * themselves. The records of a coordinator_shared_batch are undone (shared_batch_ended). A classic
 * group rebalances in memory and writes only the result; if its assignment is rejected, it
 * rebalances again (group/classic_sync.c).
 *
 * A read involves no other broker, so a coordinator may answer it after a successor has taken over.
 * One that knows itself isolated therefore refuses all requests (coordinator_shard_for). A read
 * that must never be outdated also confirms the leadership (coordinator_await_leadership).
 *
 * broker/coordinator/README.md shows the failure that each of these rules prevents.
 *
 * Source: Kafka's CoordinatorRuntime, which answers reads without either check. */
#pragma once

#include "broker/env/scheduler.h"
#include "broker/replica/replica.h"
#include "common/base/hash.h"
#include "common/wire/batch.h"

struct client_job;
struct coordinator_shard;
struct rpc_batcher;

/* A record that is being replayed. It and everything decoded from it are valid during the call. */
struct coordinator_record {
    int16_t type;
    bool tombstone;
    int64_t log_offset;
    int64_t timestamp_ms; /* Unix time. Valid only while the shard is loading. */
    int64_t producer_id;  /* -1 unless the record belongs to a transaction. */
    struct wire_in key;
    struct wire_in value;
    struct arena *arena;
};

/* These decode the record's key or value into `out`. They return false if it is malformed. */
bool coordinator_record_key(struct coordinator_record *record, const struct wire_message *schema,
                            void *out);
bool coordinator_record_value(struct coordinator_record *record, const struct wire_message *schema,
                              void *out);

struct coordinator_machine {
    const char *topic;
    /* A shard's items, such as groups, are in one hash table. These give its head, and the offset
     * of the UT_hash_handle in an item. */
    void *(*first_item)(struct coordinator_shard *shard);
    size_t handle_offset;
    /* Allocates empty state with an embedded, zeroed shard. */
    struct coordinator_shard *(*create)(void *ctx);
    /* Applies a record, during loading or after an append. It must not append. Returns false if the
     * record is malformed. */
    bool (*replay)(struct coordinator_shard *shard, struct coordinator_record *record);
    /* Applies a transaction marker. May be NULL. */
    void (*replay_marker)(struct coordinator_shard *shard, int64_t producer_id, bool committed,
                          int64_t log_offset);
    /* Reports the offset of a shared batch's last record, or -1 if its records must be undone. It
     * may run within coordinator_append. NULL if the machine uses no shared batches. */
    void (*shared_batch_ended)(struct coordinator_shard *shard, int64_t last_offset);
    /* Called once the whole log is replayed and committed. It may append and set timers. */
    void (*loaded)(struct coordinator_shard *shard);
    /* Called when the shard stops loading or serving, before its items are freed. May be NULL. */
    void (*unloading)(struct coordinator_shard *shard);
    /* Frees an item of an unloading shard, or a part of a large one, and fails the requests that it
     * has delayed with `error`. The runtime calls this in slices until no item is left. All waits
     * have failed by then, and no timer or turn of the shard runs any more. */
    void (*free_item)(void *item, enum kafka_error error);
    /* Frees the shard, after its items. */
    void (*destroy)(struct coordinator_shard *shard);
};

/* The owner fills in the fields up to `partition_count` and zeroes the rest. */
struct coordinator {
    struct env *env;
    const struct coordinator_machine *machine;
    void *ctx;
    /* May be NULL unless coordinator_await_leadership is used on a partition with followers. */
    struct rpc_batcher *batcher;
    int32_t commit_timeout_ms;
    int32_t load_buffer_bytes;
    enum batch_codec codec;
    int32_t linger_ms;                /* The delay of shared batches: -1 is adaptive, 0 is off. */
    int32_t partition_count;          /* 0 while the topic does not exist. */
    struct coordinator_shard *shards; /* Keyed by partition. Iterate with hh.next. */
    /* Private to the runtime. */
    struct coordinator_shard *unloading; /* A list, linked by next_unloading. */
    struct turn unload_turn;
    struct env_timer linger; /* Appends the shared batches of all shards. */
    int64_t wait_count;      /* The pending waits for a commit, in all shards. */
    int64_t lingering_count; /* The requests that have shared a batch since `linger` last fired. */
};

enum shard_state { SHARD_LOADING, SHARD_ACTIVE, SHARD_UNLOADING };

/* State machines read these fields and do not change them. */
struct coordinator_shard {
    struct coordinator *coordinator;
    int32_t partition;
    int32_t epoch; /* The coordinator epoch, which is the partition's leader epoch. */
    enum shard_state state;
    struct replica *replica;
    struct list waits;
    struct list timers;
    struct list turns;
    struct list expired_timers;
    struct turn timer_turn;
    struct list scans;
    struct shard_load *load;
    struct pending_batches *pending; /* NULL unless a handover defers records. */
    struct shared_batch *shared;     /* NULL unless records linger. */
    struct shard_reads *reads;       /* NULL until the first wait for the leadership. */
    struct list rejected_waits; /* Their shared batch was rejected, and they are about to fail. */
    void (*reload)(struct coordinator *coordinator, struct replica *replica);
    /* The memory account that pays for the batch being replayed, or NULL. */
    struct memory_account *replay_account;
    /* The leader epoch of the batch being replayed while loading, and afterwards INT32_MAX. */
    int32_t replay_epoch;
    struct coordinator_shard *next_unloading;
    enum kafka_error unload_error;
    /* After a failed coordinator_append: the replica's own error, and the size of the batch. */
    enum kafka_error append_error;
    int64_t append_bytes;
    UT_hash_handle hh;
};

/* Starts loading a partition that this broker now leads. `replica` must stay valid until
 * coordinator_resign. */
void coordinator_lead(struct coordinator *coordinator, struct replica *replica);
/* Unloads a partition. Its pending requests fail with NOT_COORDINATOR. */
void coordinator_resign(struct coordinator *coordinator, int32_t partition);
/* Unloads all partitions. Pending requests fail with COORDINATOR_NOT_AVAILABLE. */
void coordinator_close(struct coordinator *coordinator);

/* Returns a partition's active shard, and sets *error to NONE. Otherwise it returns NULL with
 * NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS. */
struct coordinator_shard *coordinator_shard_at(struct coordinator *coordinator, int32_t partition,
                                               enum kafka_error *error);
/* The same for the key of a request. It also fails with NOT_COORDINATOR while the partition's
 * leader is isolated (replica_is_isolated), although the shard then stays loaded. */
struct coordinator_shard *coordinator_shard_for(struct coordinator *coordinator,
                                                struct wire_str key, enum kafka_error *error);

/* An iteration over a shard's items that spans event-loop callbacks. It omits items that are added
 * after it begins, so that a recreated item is not visited twice. A zeroed struct is at its end. */
struct shard_scan {
    void *current;       /* NULL at the end. */
    bool partly_visited; /* The owner may set this. It is cleared when `current` changes. */
    bool interrupted;    /* The scan has ended because its shard was unloaded. */
    /* Private to the runtime. */
    void *last;
    struct coordinator_shard *shard;
    struct list node;
};

/* Starts or restarts a scan. It must stay at the same address until it has ended. */
void shard_scan_begin(struct coordinator_shard *shard, struct shard_scan *scan);
/* Returns the current item, or NULL at the end, and moves past it. */
void *shard_scan_next(struct shard_scan *scan);
void shard_scan_end(struct shard_scan *scan);
/* Excludes an item from all scans. Call this before deleting it from the table. */
void shard_scans_skip(struct coordinator_shard *shard, const void *item);

/* A scan of all shards, for a listing. Zero it to begin, and end `scan` to abandon it. */
struct coordinator_listing {
    struct shard_scan scan;
    int32_t next_partition;
    bool incomplete; /* A shard was loading or isolated, or was unloaded during its scan. */
};

/* Returns the next item of an active shard, or NULL at the end. */
void *coordinator_listing_next(struct coordinator *coordinator,
                               struct coordinator_listing *listing);

/* Records that are appended atomically. */
struct coordinator_batch {
    struct coordinator_shard *shard;
    struct batch_builder builder;
    /* Set this if the state already reflects the records, so that they are not replayed. */
    bool already_applied;
    /* Pays for the state that the records create (charge.h). NULL leaves it without an owner. Set
     * it before adding records, because each one names its owner. */
    struct memory_account *account;
    bool encoding_failed;
    int32_t omitted_count; /* The records that were not encoded, because the batch is too large. */
    struct wire_out scratch;
};

/* Returns an empty batch. It holds no memory until a record is added. */
struct coordinator_batch coordinator_batch_of(struct coordinator_shard *shard);
/* Makes the batch part of a producer's transaction. */
void coordinator_batch_set_producer(struct coordinator_batch *batch, int64_t producer_id,
                                    int16_t producer_epoch);
/* Encodes a record in Kafka's format: the key follows its int16 record type, and the value its
 * int16 version. A NULL `value` gives a tombstone. */
void coordinator_batch_add(struct coordinator_batch *batch, int16_t type,
                           const struct wire_message *key_schema, const void *key,
                           const struct wire_message *value_schema, int16_t value_version,
                           const void *value);
/* Returns the topic's max.message.bytes. */
size_t coordinator_max_batch_bytes(const struct coordinator_shard *shard);
/* Returns the limit on a batch before compression. With a codec, it exceeds max.message.bytes. */
size_t coordinator_max_uncompressed_bytes(const struct coordinator_shard *shard);
/* Returns true if a change that need not be atomic should continue in another batch. */
bool coordinator_batch_is_full(const struct coordinator_batch *batch);
/* Drops the records, and leaves the batch empty. */
void coordinator_batch_discard(struct coordinator_batch *batch);
/* Appends and replays the records, and leaves the batch empty. An empty batch succeeds. On an error
 * nothing has changed: COORDINATOR_NOT_AVAILABLE (too few replicas), NOT_COORDINATOR,
 * MESSAGE_TOO_LARGE, or INVALID_PRODUCER_EPOCH for a transactional batch. */
enum kafka_error coordinator_append(struct coordinator_batch *batch);
/* Returns a batch that several requests share, with room for `bytes`, or NULL if the caller must
 * append its own. An adaptive linger applies only while many requests wait for earlier records.
 *
 * The caller sets the batch's account, adds at least one record and applies the records itself. The
 * runtime appends the batch after the linger, and before any other batch of the shard. If the log
 * rejects it, that other batch fails too, and so do the waits that began meanwhile. A transaction
 * marker may overtake it.
 *
 * Source: Kafka's group.coordinator.append.linger.ms. */
struct coordinator_batch *coordinator_shared_batch(struct coordinator_shard *shard, size_t bytes);
/* Returns the offset of the shard's next record, without counting a shared batch. */
int64_t coordinator_end_offset(const struct coordinator_shard *shard);
/* Replays a batch, such as a transaction marker, that was just appended to an active shard's log.
 */
void coordinator_replay_appended(struct coordinator_shard *shard, const struct buf *batch);

/* A wait for the commit of a shard's records, or for the confirmation of its leadership. The caller
 * owns it, zeroes it and sets `done`. */
struct coordinator_wait {
    void (*done)(struct coordinator_wait *wait, enum kafka_error error);
    struct coordinator_shard *shard; /* NULL unless the wait is pending. */
    struct list node;
    struct replica_append append;
    int64_t read_number; /* From leadership_check_begin(), or 0 in a wait for a commit. */
    struct env_timer timeout;
};

/* Calls wait->done once everything appended so far is committed, possibly before returning. Errors:
 * COORDINATOR_NOT_AVAILABLE after the commit timeout, and NOT_COORDINATOR. */
void coordinator_await(struct coordinator_shard *shard, struct coordinator_wait *wait);
/* Calls wait->done once it is certain that no other coordinator had acknowledged a write to the
 * partition before this call, possibly before returning. It writes nothing, and does not wait for
 * the shard's own records. Errors: COORDINATOR_NOT_AVAILABLE after `timeout_ms`, and
 * NOT_COORDINATOR. */
void coordinator_await_leadership(struct coordinator_shard *shard, struct coordinator_wait *wait,
                                  int32_t timeout_ms);
/* Does nothing unless the wait is pending. */
void coordinator_wait_cancel(struct coordinator_wait *wait);

/* A one-shot timer that ends with its shard. The caller owns it, zeroes it and sets `fire`. If
 * `fire` returns false, usually because an append was rejected, it runs again shortly. If it
 * returns true, it may have freed the timer. Timers that expire together fire in slices. */
struct coordinator_timer {
    bool (*fire)(struct coordinator_timer *timer);
    struct coordinator_shard *shard; /* NULL unless the timer is armed. */
    struct list node;
    struct env_timer timer;
};

/* Arms or re-arms the timer. Does nothing unless the shard is active. */
void coordinator_timer_after(struct coordinator_shard *shard, struct coordinator_timer *timer,
                             int64_t delay_ms);
void coordinator_timer_cancel(struct coordinator_timer *timer);

/* A slice of work that belongs to a shard, not to a request (see scheduler.h). It ends with its
 * shard. The caller owns it, zeroes it and sets `run`, which may free it or request it again. */
struct coordinator_turn {
    void (*run)(struct coordinator_turn *turn);
    struct coordinator_shard *shard; /* NULL unless the turn is pending. */
    struct list node;
    struct turn turn;
};

/* Runs the turn once, in the share of `client` (NULL for the node's). Does nothing if it is pending
 * or the shard is not active. */
void coordinator_turn_request(struct coordinator_shard *shard, struct coordinator_turn *turn,
                              struct scheduler_client *client);
void coordinator_turn_cancel(struct coordinator_turn *turn);

/* One request to a coordinator. The caller owns and zeroes the struct, and keeps it at the same
 * address until `done` runs or the call is cancelled. `request` and `response` point to the API's
 * structs. The response starts with its defaults, and refers to `arena` and the request. */
struct coordinator_call {
    int16_t api_key;
    int16_t api_version;
    const void *request;
    void *response;
    struct arena *arena;
    struct wire_str client_id;
    const char *client_host; /* An IP address, without Kafka's leading "/". */
    int32_t client_port;
    int64_t connected_ms;   /* When the connection was accepted, in monotonic time, or 0. */
    const char *principal;  /* For log messages. */
    bool is_recovery_login; /* Likewise. */
    /* Set by a handler that has recorded an administrative change for an API that applications use
     * too. The response then waits until the node's history has stored the event. */
    bool is_change;
    /* The client that is charged for slices and jobs, or NULL. Take a reference to keep it. */
    struct scheduler_client *client;
    struct memory_account *account; /* The client's memory, or NULL for the broker's own calls. */
    /* env_timestamp_ms() at the login that gave the client its user groups, or 0. What was decided
     * for it earlier may not hold any more. */
    int64_t groups_since_ms;
    /* These authorize the client for a topic or transactional ID that its request does not name. */
    bool (*may_describe_topic)(struct coordinator_call *call, struct wire_str topic);
    bool (*may_describe_transaction)(struct coordinator_call *call, struct wire_str id);
    /* For ListGroups. NULL allows all groups. */
    bool (*may_describe_group)(struct coordinator_call *call, struct wire_str id);
    void (*done)(struct coordinator_call *call);
    void *ctx;
    /* For TxnOffsetCommit and AddPartitionsToTxn, an error from the caller's own checks. The
     * handler reports it for each partition, and changes nothing. */
    enum kafka_error rejection;
    /* For AddPartitionsToTxn, OffsetFetch and ConsumerGroupDescribe, returns and logs the error for
     * a topic that the client may not add or describe. NULL allows all topics. */
    enum kafka_error (*authorize_topic)(struct coordinator_call *call, struct wire_str topic);
    /* A handler that waits for something outside the runtime sets these two fields. */
    void (*cancel)(struct coordinator_call *call);
    void *state;
    /* Private to the runtime. */
    struct coordinator_call **slot;
    struct call_wait *waits;
    int32_t pending_waits;
    bool response_ready;
    void (*resume)(struct coordinator_call *call);
    struct turn turn;
    struct list jobs; /* Zeroed until the first job. */
};

/* Cancels a request so that `done` never runs. Its changes are not undone. Does nothing if `done`
 * has already run. */
void coordinator_call_cancel(struct coordinator_call *call);
/* Declares the response filled in. `done` runs now, or after the call's last wait. */
void coordinator_call_done(struct coordinator_call *call);
/* Like coordinator_call_done, for one of many calls that an event completes. If the running turn is
 * over, `done` runs in a turn of the call's own client. */
void coordinator_call_done_in_turn(struct coordinator_call *call, struct env *env);
/* Holds the response back until everything appended to the shard so far is committed, and stores a
 * failure in *error. A call can wait for several shards. */
void coordinator_call_await(struct coordinator_call *call, struct coordinator_shard *shard,
                            enum kafka_error *error);
/* Like coordinator_call_await, but passes a failure to `fail`, with a part of the response. */
void coordinator_call_await_part(struct coordinator_call *call, struct coordinator_shard *shard,
                                 void (*fail)(void *part, enum kafka_error error), void *part);
/* Like coordinator_call_await_part, but waits as coordinator_await_leadership does. */
void coordinator_call_await_leadership(struct coordinator_call *call,
                                       struct coordinator_shard *shard, int32_t timeout_ms,
                                       void (*fail)(void *part, enum kafka_error error),
                                       void *part);
/* Sends the filled-in response once everything appended to the shard so far is committed. If that
 * fails, `fail` first turns the response into an error response. */
void coordinator_respond(struct coordinator_call *call, struct coordinator_shard *shard,
                         void (*fail)(struct coordinator_call *call, enum kafka_error error));
/* Stores in *slot a request whose response is filled in later. *slot is reset to NULL by
 * coordinator_call_done and coordinator_call_cancel. */
void coordinator_call_delay(struct coordinator_call *call, struct coordinator_call **slot);
/* Calls `resume` in the client's next turn, unless the call is cancelled first. A handler does this
 * when scheduler_turn_is_over(). Shards may unload meanwhile, so `resume` looks its shard up again
 * and compares the epoch. */
void coordinator_call_yield(struct coordinator_call *call, struct env *env,
                            void (*resume)(struct coordinator_call *call));
/* Submits a job from client_job_new(), which is cancelled with the call. Its `done` may therefore
 * use the call, and looks shards up again. Its `run` must not use the call's request or arena. */
void coordinator_call_submit_job(struct coordinator_call *call, struct env *env,
                                 struct client_job *job);
/* Copies `text` into the call's arena, for use in its response. NULL gives a null string. */
struct wire_str coordinator_call_str(struct coordinator_call *call, const char *text);
/* Returns a NUL-terminated copy that the caller frees. A null string gives "". */
char *coordinator_strdup(struct wire_str text);

/* Compares two strings bytewise, as strcmp() does. The null string sorts first. */
static inline int wire_str_order(struct wire_str a, struct wire_str b)
{
    int32_t common = MIN(a.size, b.size);
    int order = common > 0 ? memcmp(a.data, b.data, (size_t)common) : 0;
    return order != 0 ? order : a.size - b.size;
}

/* Gives an array field of a wire message `n` zeroed items from the arena. */
#define ALLOC_ITEMS(arena, array, n)                                                               \
    ((array).count = (n) > 0 ? (int32_t)(n) : 0,                                                   \
     (array).items = arena_array(arena, (size_t)(array).count, sizeof *(array).items))
