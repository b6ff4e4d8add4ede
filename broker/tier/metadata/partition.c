/* Follows one partition of __remote_log_metadata.
 *
 * Happy path: restore the snapshot, or look up the log start offset -> look up the end offset ->
 * fetch and replay up to there, which makes the partition loaded -> fetch once a second, and at
 * once for a waiting request. No Fetch waits at the leader, so the partitions of a leader can share
 * requests without delaying each other. End offsets come from ListOffsets, because it fails while a
 * new leader's high watermark may be too low (KIP-207).
 *
 * Failure modes: a failed request is repeated with a backoff. Each Fetch carries the topic id and
 * the leader epoch of the last replayed batch, so it reveals a topic that no longer continues what
 * was replayed. The partition then starts again at its log start offset. */
#include "broker/memory/budget.h"
#include "broker/metadata/held_topics.h"
#include "broker/rpc/batch.h"
#include "broker/tier/metadata/internal.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/record_iterator.h"

enum { POLL_INTERVAL_MS = 1000, BACKOFF_MS = 10, BACKOFF_DOUBLINGS_MAX = 7 };
enum { PARTITION_FETCH_BYTES = 256 << 10, FETCH_BYTES = 4 << 20, BATCH_MAX_BYTES = 8 << 20 };
enum { SKIP_BUDGET_DIVISOR = 8, PAUSE_BUDGET_DIVISOR = 4 };

/* A partition's part of a Fetch or ListOffsets request. */
struct read_entry {
    struct rpc_entry entry;
    struct uuid topic_id;
    int32_t leader_epoch;
    int32_t last_epoch;
    int64_t offset; /* The fetch offset, or the timestamp to look up. */
};

static const struct read_entry *read_of(const struct rpc_entry *entry)
{
    return (const struct read_entry *)(const void *)entry;
}

static void back_off(struct metadata_partition *p)
{
    p->next_request_ms = env_now_ms(p->metadata->env) + (BACKOFF_MS << p->backoff_count);
    p->backoff_count += p->backoff_count < BACKOFF_DOUBLINGS_MAX;
}

/* The caller has put the cause into p->failure. */
static void note_failure(struct metadata_partition *p, enum kafka_error error)
{
    struct remote_metadata *metadata = p->metadata;
    err_wrap(&p->failure, "cannot read " REMOTE_LOG_METADATA_TOPIC "-%" PRId32, p->index);
    if (p->failing_since_ms < 0) {
        p->failing_since_ms = env_now_ms(metadata->env);
    }
    back_off(p);
    /* A short failure is normal for a new topic or a new leader. */
    bool persists = p->backoff_count == BACKOFF_DOUBLINGS_MAX &&
                    env_now_ms(metadata->env) - p->failing_since_ms >= FAILURE_GRACE_MS;
    bool is_denied = error == KAFKA_TOPIC_AUTHORIZATION_FAILED;
    if (persists || is_denied) {
        env_log(p->metadata->env, warning_limit_level(metadata->env, &metadata->read_warning, 0),
                "%s", p->failure.text);
    }
}

static void note_request_failure(struct rpc_entry *entry, const struct client_result *result,
                                 enum kafka_error error)
{
    struct metadata_partition *p = entry->ctx;
    remote_metadata_describe_error(&p->failure, entry->broker_id, result, error);
    note_failure(p, error);
}

static void lose_records(struct metadata_partition *p, int64_t offset, const char *cause)
{
    int64_t count = remote_segments_lose_records(p, offset);
    if (!p->has_lost_records) {
        p->has_lost_records = true;
        p->differs_from_snapshot = true;
    }
    if (count > 0) {
        env_error(p->metadata->env,
                  REMOTE_LOG_METADATA_TOPIC
                  "-%" PRId32 " %s, and may have lost the records of %" PRId64
                  " remote segments. This broker can still read them, and their leaders write "
                  "the records again. Do not delete or truncate this topic, and keep its "
                  "retention above that of every tiered topic",
                  p->index, cause, count);
    }
}

static void start_again(struct metadata_partition *p, const char *cause)
{
    if (!uuid_is_zero(&p->topic_id)) {
        lose_records(p, INT64_MAX, cause);
    }
    p->metadata->loaded_partitions -= p->is_loaded;
    p->is_loaded = false;
    p->topic_id = p->metadata->topic_id;
    p->position = -1;
    p->last_epoch = -1;
    p->log_start_offset = 0;
    p->high_watermark = -1;
    p->load_end_offset = -1;
    p->next_snapshot_ms = 0;
    remote_requests_restart(&p->waits);
}

static bool follows_current_topic(const struct metadata_partition *p)
{
    return uuid_equal(&p->topic_id, &p->metadata->topic_id);
}

static void skip_record(struct metadata_partition *p, int64_t offset, const char *fault)
{
    struct remote_metadata *metadata = p->metadata;
    metadata->status.invalid_records++;
    env_log(p->metadata->env, warning_limit_level(metadata->env, &metadata->record_warning, 0),
            "skipping the record at offset %" PRId64 " of " REMOTE_LOG_METADATA_TOPIC "-%" PRId32
            ": %s. Only brokers should be allowed to write to this topic",
            offset, p->index, fault);
}

/* Only this module's memory counts, so that clients' other state cannot stop the replay. */
static bool exceeds_budget(const struct remote_metadata *metadata, int64_t divisor)
{
    return metadata->charge.bytes > memory_budget_limits(metadata->env).budget_bytes / divisor;
}

static void replay_record(struct metadata_partition *p, const struct record *record)
{
    LOCAL_ARENA(arena);
    struct remote_record decoded;
    struct wire_in in =
        wire_in_of(record->value.data, record->value.size > 0 ? (size_t)record->value.size : 0);
    const char *fault = remote_record_decode(&in, &arena, &decoded);
    /* A partition's deletion is ignored, because forgetting its segments would leak their objects.
     */
    if (fault == NULL && decoded.type != REMOTE_RECORD_PARTITION_DELETE) {
        bool adds = decoded.type == REMOTE_RECORD_SEGMENT;
        if (wire_in_left(&in) > 0) {
            fault = "it has trailing bytes";
        } else if (adds != (decoded.segment.state == REMOTE_COPY_STARTED)) {
            fault = "its state does not fit its type";
        } else if (adds && exceeds_budget(p->metadata, SKIP_BUDGET_DIVISOR) &&
                   !held_topic_exists(p->metadata->config.image, &decoded.topic_id) &&
                   image_partition_of(p->metadata->config.image, &decoded.topic_id,
                                      decoded.partition) == NULL) {
            fault = "its partition does not exist, and remote segments are short of memory";
        } else if (adds) {
            remote_segments_add(p, &decoded, record->offset);
        } else {
            remote_segments_update(p, &decoded);
        }
    }
    if (fault != NULL) {
        skip_record(p, record->offset, fault);
    }
    p->metadata->status.replayed_records++;
}

static void pass_batch(struct metadata_partition *p, const struct batch *batch)
{
    p->input_at += batch->size;
    if (batch_next_offset(batch) > p->position) {
        p->position = batch_next_offset(batch);
        p->last_epoch = batch->partition_leader_epoch;
        p->differs_from_snapshot = true;
    }
}

/* Starts on the next batch. Returns ERR_TRUNCATED at the end of the input, and ERR_TOO_LARGE if
 * replay must wait for memory. */
static enum err open_batch(struct metadata_partition *p)
{
    const uint8_t *data = p->input.data + p->input_at;
    struct batch batch;
    RETURN_IF_ERROR(batch_parse(data, p->input.size - p->input_at, &batch, NULL));
    /* A damaged batch is fetched again, because another replica may have an intact copy. The CRC
     * does not cover the offset. Kafka may also report a high watermark that is a moment old. */
    if (!batch_crc_ok(data, &batch) || batch_next_offset(&batch) > p->high_watermark) {
        return ERR_CORRUPT;
    }
    if (exceeds_budget(p->metadata, PAUSE_BUDGET_DIVISOR)) {
        return ERR_TOO_LARGE;
    }
    bool has_data = !(batch.attributes & BATCH_CONTROL);
    p->is_in_batch = has_data && record_iterator_init(&p->batch, data, batch.size, BATCH_MAX_BYTES,
                                                      NULL) == ERR_NONE;
    if (!p->is_in_batch) {
        if (has_data) {
            skip_record(p, batch.base_offset, "its batch cannot be decompressed within 8 MiB");
        }
        pass_batch(p, &batch);
    }
    return ERR_NONE;
}

static void end_fetch(struct metadata_partition *p, bool had_records)
{
    p->failing_since_ms = -1;
    if (!follows_current_topic(p)) {
        return;
    }
    if (!p->is_loaded && p->load_end_offset >= 0 && p->position >= p->load_end_offset) {
        p->is_loaded = true;
        p->metadata->loaded_partitions++;
        p->next_snapshot_ms = 0;
        remote_segments_announce(p);
    } else if (p->position >= p->high_watermark) {
        p->load_end_offset = -1; /* The leader that gave this offset has been replaced. */
    }
    remote_requests_on_replayed(p);
    if (!had_records &&
        (!p->is_loaded || p->position < p->high_watermark || remote_requests_needs(p).fetch)) {
        back_off(p);
    } else {
        p->backoff_count = 0;
    }
}

static bool continue_replay(struct metadata_partition *p)
{
    enum err error = ERR_NONE;
    do {
        struct record record;
        if (!p->is_in_batch) {
            error = open_batch(p);
        } else if (!record_iterator_next(&p->batch, &record)) {
            if (p->batch.in.error != ERR_NONE) {
                skip_record(p, p->batch.batch.base_offset, "its batch is malformed");
            }
            pass_batch(p, &p->batch.batch);
            record_iterator_free(&p->batch);
            p->is_in_batch = false;
        } else if (record.offset >= p->position) {
            replay_record(p, &record);
        }
    } while (error == ERR_NONE && !scheduler_turn_is_over(p->metadata->env));
    if (error == ERR_TRUNCATED) {
        end_fetch(p, p->input_at > 0);
    } else if (exceeds_budget(p->metadata, PAUSE_BUDGET_DIVISOR) && error == ERR_TOO_LARGE) {
        err_set(&p->failure,
                "its %" PRId64 " remote segments take a quarter of client.memory.max.bytes; raise "
                "that setting, and let only brokers write to this topic",
                p->metadata->status.segments);
        note_failure(p, KAFKA_NONE);
    } else if (error != ERR_NONE) {
        err_set(&p->failure,
                "the batch at offset %" PRId64 " is damaged; run barnabasd verify on the "
                "partition's leader",
                p->position);
        note_failure(p, KAFKA_CORRUPT_MESSAGE);
    }
    return error != ERR_NONE;
}

static bool has_same_topic(const struct rpc_entry *a, const struct rpc_entry *b)
{
    return uuid_equal(&read_of(a)->topic_id, &read_of(b)->topic_id);
}

static const void *build_fetch(struct rpc_entry *const *entries, int32_t count, struct arena *arena)
{
    struct fetch_request_partition *parts = arena_array(arena, (size_t)count, sizeof *parts);
    for (int32_t i = 0; i < count; i++) {
        const struct read_entry *read = read_of(entries[i]);
        wire_struct_defaults(&wire_struct_fetch_request_partition, &parts[i]);
        parts[i].partition = read->entry.partition;
        parts[i].current_leader_epoch = read->leader_epoch;
        parts[i].fetch_offset = read->offset;
        parts[i].last_fetched_epoch = read->last_epoch;
        parts[i].partition_max_bytes = PARTITION_FETCH_BYTES;
    }
    struct fetch_request_topic topic = {.topic_id = read_of(entries[0])->topic_id,
                                        .partitions = {parts, count}};
    struct fetch_request *request = arena_alloc(arena, sizeof *request);
    wire_defaults(&wire_fetch_request, request);
    request->max_bytes = FETCH_BYTES;
    request->topics.items = arena_dup(arena, &topic, sizeof topic);
    request->topics.count = 1;
    return request;
}

static void accept_records(struct metadata_partition *p,
                           const struct fetch_response_partition *part)
{
    if (part->log_start_offset > p->log_start_offset) {
        p->log_start_offset = part->log_start_offset;
        lose_records(p, p->log_start_offset, "has had records deleted");
    }
    p->high_watermark = part->high_watermark;
    /* All partitions poll at the same instants, so that they share requests. */
    p->next_poll_ms = (env_now_ms(p->metadata->env) / POLL_INTERVAL_MS + 1) * POLL_INTERVAL_MS;
    if (part->records.size > 0) {
        bytes_append(&p->input, part->records.data, (size_t)part->records.size);
        p->work = WORK_REPLAY;
    } else {
        end_fetch(p, false);
    }
}

static void on_fetched(struct rpc_entry *entry, const struct client_result *result)
{
    struct metadata_partition *p = entry->ctx;
    const struct fetch_response *response = result->response;
    const struct fetch_response_partition *part = NULL;
    if (response != NULL && response->responses.count == 1) {
        const struct fetch_response_response *topic = response->responses.items;
        for (int32_t i = 0; i < topic->partitions.count; i++) {
            if (topic->partitions.items[i].partition_index == p->index) {
                part = &topic->partitions.items[i];
            }
        }
    }
    remote_metadata_wake(p->metadata, p);
    if (part == NULL) {
        /* Kafka omits all partitions if the broker's principal has exceeded a quota. */
        bool is_throttled = response != NULL && response->error_code == KAFKA_NONE;
        note_request_failure(entry, result,
                             response == NULL || is_throttled ? KAFKA_THROTTLING_QUOTA_EXCEEDED
                                                              : response->error_code);
    } else if (part->error_code == KAFKA_OFFSET_OUT_OF_RANGE ||
               (part->error_code == KAFKA_NONE && part->diverging_epoch.end_offset >= 0)) {
        start_again(p, "was truncated");
        back_off(p);
    } else if (part->error_code != KAFKA_NONE) {
        note_request_failure(entry, result, part->error_code);
    } else if (part->preferred_read_replica >= 0) {
        err_set(&p->failure,
                "the replica.selector.class of broker %" PRId32 " redirects clients that have no "
                "rack; use a selector that does not",
                entry->broker_id);
        note_failure(p, KAFKA_NONE);
    } else {
        accept_records(p, part);
    }
}

static const void *build_lookup(struct rpc_entry *const *entries, int32_t count,
                                struct arena *arena)
{
    struct list_offsets_request_partition *parts = arena_array(arena, (size_t)count, sizeof *parts);
    for (int32_t i = 0; i < count; i++) {
        const struct read_entry *read = read_of(entries[i]);
        parts[i] = (struct list_offsets_request_partition){read->entry.partition,
                                                           read->leader_epoch, read->offset};
    }
    struct list_offsets_request_topic topic = {wire_str(REMOTE_LOG_METADATA_TOPIC), {parts, count}};
    struct list_offsets_request request = {.replica_id = -1,
                                           .topics = {arena_dup(arena, &topic, sizeof topic), 1}};
    return arena_dup(arena, &request, sizeof request);
}

static void on_looked_up(struct rpc_entry *entry, const struct client_result *result)
{
    struct metadata_partition *p = entry->ctx;
    const struct list_offsets_response *response = result->response;
    enum kafka_error error = KAFKA_UNKNOWN_SERVER_ERROR;
    int64_t offset = -1;
    if (response != NULL && response->topics.count == 1) {
        const struct list_offsets_response_topic *topic = response->topics.items;
        for (int32_t i = 0; i < topic->partitions.count; i++) {
            if (topic->partitions.items[i].partition_index == p->index) {
                error = topic->partitions.items[i].error_code;
                offset = topic->partitions.items[i].offset;
            }
        }
    }
    remote_metadata_wake(p->metadata, p);
    if (error != KAFKA_NONE || offset < 0) {
        note_request_failure(entry, result, error);
    } else if (read_of(entry)->offset == TIMESTAMP_LATEST) {
        p->load_end_offset = p->load_end_offset < 0 ? offset : p->load_end_offset;
        remote_requests_on_end_offset(p, offset);
    } else {
        p->position = offset;
        if (offset > 0) {
            env_warn(p->metadata->env,
                     REMOTE_LOG_METADATA_TOPIC
                     "-%" PRId32 " starts at offset %" PRId64 ", so this broker cannot learn "
                     "of the remote segments that earlier records described",
                     p->index, offset);
        }
    }
}

static const struct rpc_entry_type FETCH = {.api_key = WIRE_FETCH,
                                            .min_version = 13, /* The first with topic ids. */
                                            .max_version = 17,
                                            .channel = RPC_CHANNEL_TIER_READS,
                                            .entry_bytes = sizeof(struct read_entry),
                                            .may_share = has_same_topic,
                                            .build_request = build_fetch,
                                            .done = on_fetched};
static const struct rpc_entry_type LOOKUP = {.api_key = WIRE_LIST_OFFSETS,
                                             .min_version = 5, /* The first with KIP-207. */
                                             .max_version = 9,
                                             .channel = RPC_CHANNEL_TIER_READS,
                                             .entry_bytes = sizeof(struct read_entry),
                                             .may_share = has_same_topic,
                                             .build_request = build_lookup,
                                             .done = on_looked_up};

static void send_read(struct metadata_partition *p, const struct rpc_entry_type *type,
                      int64_t offset)
{
    const struct remote_metadata_config *config = &p->metadata->config;
    const struct image_partition *state = image_partition_of(config->image, &p->topic_id, p->index);
    struct read_entry *read = rpc_enqueue(config->batcher, type, &p->entries);
    read->entry.topic = REMOTE_LOG_METADATA_TOPIC;
    read->entry.partition = p->index;
    read->entry.ctx = p;
    read->topic_id = p->topic_id;
    read->leader_epoch = state != NULL ? state->leader_epoch : -1;
    read->last_epoch = p->last_epoch;
    read->offset = offset;
}

/* Every lookup of the end offset is followed by a Fetch. Only a Fetch shows that the topic still
 * continues what was replayed. */
static void send_next_request(struct metadata_partition *p)
{
    struct env *env = p->metadata->env;
    struct wait_needs needs = remote_requests_needs(p);
    bool is_loading = !p->is_loaded && p->load_end_offset >= 0;
    bool must_fetch = is_loading || needs.fetch || p->position < p->high_watermark;
    if (env_now_ms(env) < p->next_request_ms) {
        env_timer_set(env, &p->timer, p->next_request_ms);
    } else if (p->position < 0) {
        send_read(p, &LOOKUP, TIMESTAMP_EARLIEST);
    } else if ((needs.end_offset && !p->has_just_looked_up) || (!p->is_loaded && !is_loading)) {
        remote_requests_on_lookup(p);
        p->has_just_looked_up = true;
        send_read(p, &LOOKUP, TIMESTAMP_LATEST);
    } else if (must_fetch || needs.end_offset || env_now_ms(env) >= p->next_poll_ms) {
        p->has_just_looked_up = false;
        send_read(p, &FETCH, p->position);
    } else {
        env_timer_set(env, &p->timer, p->next_poll_ms);
    }
}

static bool continue_work(struct metadata_partition *p)
{
    bool is_done =
        p->work == WORK_NONE || (p->work == WORK_RESTORE  ? remote_snapshot_continue_restore(p)
                                 : p->work == WORK_REPLAY ? continue_replay(p)
                                                          : remote_snapshot_continue_save(p));
    if (is_done) {
        p->work = WORK_NONE;
        p->input_at = 0;
        bytes_free(&p->input);
    }
    return is_done;
}

bool metadata_partition_continue(struct metadata_partition *p)
{
    struct remote_metadata *metadata = p->metadata;
    if (!continue_work(p)) {
        return false;
    }
    if (p->is_reading_snapshot) {
        return true;
    }
    if (!follows_current_topic(p)) {
        rpc_cancel_entries(&p->entries);
        start_again(p, "was deleted");
    }
    remote_requests_send_writes(p);
    if (!list_empty(&p->entries)) {
        return true;
    }
    if (p->differs_from_snapshot && !p->is_writing_snapshot &&
        env_now_ms(metadata->env) >= p->next_snapshot_ms) {
        p->work = WORK_SAVE;
        return false;
    }
    if (p->index < metadata->topic_partitions) {
        send_next_request(p);
    }
    return true;
}

static void on_timer(struct env_timer *timer)
{
    struct metadata_partition *p = CONTAINER_OF(timer, struct metadata_partition, timer);
    remote_metadata_wake(p->metadata, p);
}

struct metadata_partition *metadata_partition_new(struct remote_metadata *metadata, int32_t index)
{
    struct metadata_partition *p = mem_alloc(sizeof *p);
    *p = (struct metadata_partition){.metadata = metadata,
                                     .index = index,
                                     .position = -1,
                                     .last_epoch = -1,
                                     .high_watermark = -1,
                                     .load_end_offset = -1,
                                     .timer.fire = on_timer,
                                     .failing_since_ms = -1};
    list_init(&p->segments);
    list_init(&p->waits);
    list_init(&p->entries);
    list_init(&p->ready_node);
    remote_snapshot_read(p);
    return p;
}

void metadata_partition_stop(struct metadata_partition *p)
{
    remote_requests_stop(&p->waits);
    rpc_cancel_entries(&p->entries);
    env_timer_cancel(p->metadata->env, &p->timer);
    list_remove(&p->ready_node);
}

void metadata_partition_free(struct metadata_partition *p)
{
    ASSERT(list_empty(&p->segments));
    if (p->is_in_batch) {
        record_iterator_free(&p->batch);
    }
    bytes_free(&p->input);
    wire_out_free(&p->output);
    mem_free(p);
}
