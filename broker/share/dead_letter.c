/* Dead letters (KIP-1191): one record in the group's dead-letter topic for each record that was
 * rejected or has reached the delivery limit.
 *
 * Happy path: such a record is stored as SHARE_ARCHIVING, its dead letter is written with acks=all,
 * and only then is it stored as SHARE_ARCHIVED. The next leader resumes after a crash, so a dead
 * letter may be written twice but is never lost. A partition writes one batch at a time, and
 * only while it has one of the broker's few slots, which bound the memory of those batches.
 *
 * Failure modes: a retriable error is retried for as long as it lasts, and the records hold back
 * the start offset meanwhile. If the topic is misconfigured or refuses the batch, the records are
 * archived without dead letters, as in Kafka, which is logged and counted.
 *
 * Source: Kafka 4.4.0's ShareGroupDLQStateManager.
 *
 * Known limit: a failover between writing a dead letter and storing that fact duplicates the
 * dead letter. */
#include "broker/env/client_job.h"
#include "broker/memory/budget.h"
#include "broker/rpc/batch.h"
#include "broker/rpc/topic_creator.h"
#include "broker/share/share_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/produce.h"
#include "common/wire/record_iterator.h"

enum {
    RANGES_MAX = 512,
    BATCH_MAX_BYTES = 1 << 20,
    DECOMPRESSED_MAX_BYTES = 64 << 20,
    /* An upper bound for the framing of a record, and for its headers without the two names. */
    LETTER_OVERHEAD_BYTES = 320,
    RETRY_MS = 250,
    PRODUCE_TIMEOUT_MS = 15000,
    CREATION_ERROR_TTL_MS = 10000,
    CREATION_TIMEOUT_MS = 60000,
    WARNING_INTERVAL_MS = 10000
};

/* One attempt, for the first records that are being archived. */
struct dead_letters {
    struct share_partition *partition;
    struct list node; /* Entry in shares->waiting_letters. */
    bool has_slot;
    struct in_flight_ranges ranges;
    int64_t end_offset; /* The attempt covers the ranges up to this offset. */
    char topic[DEAD_LETTER_TOPIC_BYTES];
    struct uuid topic_id;
    int32_t topic_partition;
    int32_t max_bytes;
    struct replica_read read;
    struct list jobs;
    struct list entries;
    struct env_timer timer; /* Begins the attempt, or ends a failed one. */
};

struct build_job {
    struct client_job job;
    struct dead_letters *letters; /* Only for `done`. */
    struct in_flight_ranges ranges;
    struct buf *source; /* The original batches, or NULL. */
    char *group_id;
    char *topic;
    int32_t partition;
    int64_t now_ms;
    size_t max_bytes;
    int64_t end_offset; /* In: the limit. Out: the end of the offsets that have a letter. */
    struct bytes batch;
    bool lacks_copy; /* A key and value were too large, or their batch could not be opened. */
};

struct produce_entry {
    struct rpc_entry entry;
    struct produce_request request;
    struct produce_request_topic topic;
    struct produce_request_partition partition;
};

static bool grant_slot(struct shares *shares, struct dead_letters *letters)
{
    struct memory_account *account = letters->partition->charge.account;
    letters->has_slot =
        memory_has_slot(account, shared_limit_of(LIMIT_DEAD_LETTERS, 0), shares->used_letter_slots);
    if (letters->has_slot) {
        list_remove(&letters->node);
        shares->used_letter_slots++;
        memory_count_slots(account, LIMIT_DEAD_LETTERS, 1);
        env_timer_after(shares->env, &letters->timer, 0);
    }
    return letters->has_slot;
}

static void release_slot(struct dead_letters *letters)
{
    struct shares *shares = letters->partition->group->shares;
    list_remove(&letters->node);
    if (!letters->has_slot) {
        return;
    }
    letters->has_slot = false;
    shares->used_letter_slots--;
    memory_count_slots(letters->partition->charge.account, LIMIT_DEAD_LETTERS, -1);
    const struct memory_account *refused = NULL;
    LIST_FOREACH_ENTRY(waiting, &shares->waiting_letters, struct dead_letters, node) {
        if (waiting->partition->charge.account != refused && !grant_slot(shares, waiting)) {
            refused = waiting->partition->charge.account;
        }
    }
}

void dead_letter_cancel(struct share_partition *p)
{
    struct dead_letters *letters = p->dead_letters;
    if (letters != NULL) {
        release_slot(letters);
        log_read_cancel(&letters->read.log);
        client_jobs_cancel(&letters->jobs);
        rpc_cancel_entries(&letters->entries);
        env_timer_cancel(p->group->shares->env, &letters->timer);
        mem_free(letters->ranges.items);
        mem_free(letters);
        p->dead_letters = NULL;
    }
}

static const char *source_topic(const struct share_partition *p)
{
    const struct image_topic *topic =
        image_topic_by_id(p->group->shares->config.image, &p->key.topic_id);
    return topic != NULL ? topic->name : "";
}

static void warn(const struct dead_letters *letters, const char *outcome, const char *reason)
{
    struct share_partition *p = letters->partition;
    struct env *env = p->group->shares->env;
    if (logger_limit_is_first(&p->group->dead_letter_warnings, env_now_ms(env),
                              WARNING_INTERVAL_MS)) {
        logger_partition(env_logger(env), LOGGER_WARN, source_topic(p), p->key.partition,
                         "share group %.100s: records of %s-%d from offset %lld %s %s: %s",
                         p->group->id, source_topic(p), p->key.partition,
                         (long long)letters->ranges.items[0].first_offset, outcome, letters->topic,
                         reason);
    }
}

static void end_attempt(struct share_partition *p)
{
    dead_letter_cancel(p);
    share_partition_schedule(p);
}

/* `drop_reason` is NULL if the dead letters were written. */
static void archive(struct dead_letters *letters, const char *drop_reason)
{
    struct share_partition *p = letters->partition;
    struct share_statistics *statistics = &p->group->shares->statistics;
    int64_t count = in_flight_archive(&p->records, &letters->ranges, letters->end_offset);
    if (drop_reason != NULL) {
        statistics->dead_letters_dropped += count;
        warn(letters, "are archived without being written to the dead-letter topic", drop_reason);
    } else {
        statistics->dead_letters_written += count;
    }
    end_attempt(p);
}

static void on_retry(struct env_timer *timer)
{
    end_attempt(CONTAINER_OF(timer, struct dead_letters, timer)->partition);
}

/* `reason` is NULL if the delay is not worth a warning. */
static void retry(struct dead_letters *letters, const char *reason)
{
    if (reason != NULL) {
        warn(letters, "are waiting for the dead-letter topic", reason);
    }
    release_slot(letters);
    letters->timer.fire = on_retry;
    env_timer_after(letters->partition->group->shares->env, &letters->timer, RETRY_MS);
}

static const void *build_request(struct rpc_entry *const *entries, int32_t count,
                                 struct arena *arena UNUSED)
{
    ASSERT(count == 1);
    return &CONTAINER_OF(entries[0], struct produce_entry, entry)->request;
}

static void on_produced(struct rpc_entry *entry, const struct client_result *result)
{
    struct dead_letters *letters = entry->ctx;
    const struct produce_response *response = result->response;
    if (response == NULL || response->responses.count != 1 ||
        response->responses.items[0].partition_responses.count != 1) {
        retry(letters, response == NULL ? result->error_message : "the response is incomplete");
        return;
    }
    enum kafka_error error = response->responses.items[0].partition_responses.items[0].error_code;
    if (kafka_error_retriable(error) && error != KAFKA_CORRUPT_MESSAGE) {
        /* A new topic, or a new leader, is not ready at once. */
        bool is_expected = error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_UNKNOWN_TOPIC_ID;
        retry(letters, is_expected ? NULL : kafka_error_name(error));
    } else {
        archive(letters, error != KAFKA_NONE ? kafka_error_name(error) : NULL);
    }
}

static void produce(struct dead_letters *letters, const struct bytes *batch)
{
    static const struct rpc_entry_type type = {.api_key = WIRE_PRODUCE,
                                               .min_version = 9,
                                               .max_version = 13,
                                               .channel = RPC_CHANNEL_DEAD_LETTERS,
                                               .entry_bytes = sizeof(struct produce_entry),
                                               .build_request = build_request,
                                               .done = on_produced};
    struct produce_entry *e =
        rpc_enqueue(letters->partition->group->shares->config.batcher, &type, &letters->entries);
    e->entry.topic = arena_strdup(&e->entry.arena, letters->topic);
    e->entry.partition = letters->topic_partition;
    e->entry.ctx = letters;
    e->partition.index = letters->topic_partition;
    e->partition.records.data = arena_dup(&e->entry.arena, batch->data, batch->size);
    e->partition.records.size = (int32_t)batch->size;
    e->topic = (struct produce_request_topic){.name = wire_str(e->entry.topic),
                                              .topic_id = letters->topic_id,
                                              .partition_data = {&e->partition, 1}};
    e->request = (struct produce_request){.transactional_id = WIRE_STR_NULL,
                                          .acks = -1,
                                          .timeout_ms = PRODUCE_TIMEOUT_MS,
                                          .topic_data = {&e->topic, 1}};
}

/* Finds the original records in ascending order. */
struct source_cursor {
    size_t at;
    bool is_open;
    struct record_iterator iterator;
    struct record record;
    size_t decompressed_bytes;
};

static void close_batch(struct source_cursor *cursor)
{
    if (cursor->is_open) {
        record_iterator_free(&cursor->iterator);
        cursor->is_open = false;
    }
}

/* Returns the record, or NULL if it has been deleted or cannot be decoded. */
static const struct record *find_record(struct build_job *job, struct source_cursor *cursor,
                                        int64_t offset)
{
    while (!cursor->is_open || cursor->record.offset < offset) {
        if (cursor->is_open && record_iterator_next(&cursor->iterator, &cursor->record)) {
            continue;
        }
        close_batch(cursor);
        struct batch batch;
        const uint8_t *data = job->source != NULL ? job->source->data + cursor->at : NULL;
        if (data == NULL ||
            batch_parse(data, job->source->size - cursor->at, &batch, NULL) != ERR_NONE ||
            batch.base_offset > offset) {
            return NULL;
        }
        cursor->at += batch.size;
        if (batch_next_offset(&batch) > offset && !(batch.attributes & BATCH_CONTROL)) {
            cursor->is_open = record_iterator_init(&cursor->iterator, data, batch.size,
                                                   DECOMPRESSED_MAX_BYTES, NULL) == ERR_NONE;
            cursor->record.offset = -1;
            cursor->decompressed_bytes +=
                cursor->is_open ? cursor->iterator.decompressed_bytes : DECOMPRESSED_MAX_BYTES;
            job->lacks_copy |= !cursor->is_open;
        }
    }
    return cursor->record.offset == offset ? &cursor->record : NULL;
}

static struct record_header text_header(const char *key, const char *value)
{
    return (struct record_header){wire_str(key), {(const uint8_t *)value, (int32_t)strlen(value)}};
}

/* Returns false if the batch is full. */
static bool add_letter(struct build_job *job, struct batch_builder *builder,
                       const struct in_flight_range *range, int64_t offset,
                       const struct record *original)
{
    struct wire_bytes key = original != NULL ? original->key : (struct wire_bytes){NULL, -1};
    struct wire_bytes value = original != NULL ? original->value : key;
    size_t size = batch_builder_size(builder) + LETTER_OVERHEAD_BYTES + strlen(job->topic) +
                  strlen(job->group_id) + (size_t)(key.size + 1) + (size_t)(value.size + 1);
    if (size > job->max_bytes) {
        if (builder->count > 0) {
            return false;
        }
        job->lacks_copy |= original != NULL;
        key = value = (struct wire_bytes){NULL, -1};
    }
    char numbers[3][24];
    snprintf(numbers[0], sizeof numbers[0], "%d", job->partition);
    snprintf(numbers[1], sizeof numbers[1], "%lld", (long long)offset);
    snprintf(numbers[2], sizeof numbers[2], "%d", range->delivery_count);
    const struct record_header headers[] = {
        text_header("__dlq.errors.topic", job->topic),
        text_header("__dlq.errors.partition", numbers[0]),
        text_header("__dlq.errors.offset", numbers[1]),
        text_header("__dlq.errors.group", job->group_id),
        text_header("__dlq.errors.delivery.count", numbers[2]),
        text_header("__dlq.errors.message", range->ended_by == SHARE_ACK_REJECT
                                                ? "Offset rejected by client."
                                                : "Offset delivery count exceeded the threshold.")};
    batch_builder_add(builder, job->now_ms, key, value, headers, ARRAY_LENGTH(headers));
    return true;
}

static void build(void *ctx)
{
    struct build_job *job = ctx;
    struct source_cursor cursor = {0};
    struct batch_builder builder;
    batch_builder_init(&builder);
    FOR_EACH_ITEM(range, job->ranges) {
        for (int64_t at = range->first_offset; at < range->end_offset && at < job->end_offset;
             at++) {
            if (!add_letter(job, &builder, range, at, find_record(job, &cursor, at))) {
                job->end_offset = at;
            } else if (batch_builder_size(&builder) >= BATCH_MAX_BYTES ||
                       cursor.decompressed_bytes > 2 * (size_t)DECOMPRESSED_MAX_BYTES) {
                job->end_offset = at + 1;
            }
        }
    }
    enum err error = batch_build(&builder, &job->batch, NULL);
    ASSERT(error == ERR_NONE);
    close_batch(&cursor);
    batch_builder_free(&builder);
}

static void on_built(void *ctx)
{
    struct build_job *job = ctx;
    if (job->lacks_copy) {
        warn(job->letters, "are written without a key and value to the dead-letter topic",
             "a record exceeds its max.message.bytes, or a batch exceeds 64 MiB uncompressed");
    }
    job->letters->end_offset = job->end_offset;
    produce(job->letters, &job->batch);
}

static void release_job(void *ctx)
{
    struct build_job *job = ctx;
    mem_free(job->ranges.items);
    buf_unref(job->source);
    mem_free(job->group_id);
    mem_free(job->topic);
    bytes_free(&job->batch);
}

/* Takes the reference to `source`, which may be NULL. */
static void start_build(struct dead_letters *letters, struct buf *source, int64_t end_offset)
{
    static const struct client_job_ops ops = {"dead letters", build, on_built, release_job};
    const struct share_partition *p = letters->partition;
    const struct in_flight_ranges *ranges = &letters->ranges;
    struct env *env = p->group->shares->env;
    struct build_job *job = client_job_new(sizeof *job, &ops);
    ASSERT(end_offset > ranges->items[0].first_offset);
    job->letters = letters;
    job->ranges.items = mem_dup(ranges->items, ranges->count * sizeof *ranges->items);
    job->ranges.count = ranges->count;
    job->source = source;
    job->group_id = mem_strdup(p->group->id);
    job->topic = mem_strdup(source_topic(p));
    job->partition = p->key.partition;
    job->now_ms = env_retention_start_ms(env);
    job->max_bytes = (size_t)letters->max_bytes;
    job->end_offset = end_offset;
    client_job_submit(env, NULL, &job->job, &letters->jobs);
}

static void on_source_read(struct replica_read *result)
{
    struct dead_letters *letters = CONTAINER_OF(result, struct dead_letters, read);
    const struct log_read *read = &result->log;
    int64_t first_offset = letters->ranges.items[0].first_offset;
    if (read->error == ERR_NONE) {
        start_build(letters, read->bytes,
                    read->next_offset > first_offset ? read->next_offset : first_offset + 1);
    } else if (read->error == ERR_CORRUPT) {
        start_build(letters, NULL, first_offset + 1);
    } else {
        retry(letters,
              read->error == ERR_OUT_OF_RANGE || result->is_remote ? NULL : read->text.text);
    }
}

static void read_source(struct dead_letters *letters)
{
    struct share_partition *p = letters->partition;
    struct replica *replica = share_partition_replica(p);
    const struct log *log = replica_log(replica);
    const struct in_flight_ranges *ranges = &letters->ranges;
    int64_t offset = ranges->items[0].first_offset;
    if (offset < log_start(log) || offset >= log_end(log)) {
        start_build(letters, NULL, offset < log_start(log) ? log_start(log) : INT64_MAX);
        return;
    }
    /* The requester differs from that of acquisitions, so as not to disturb their read-ahead. */
    letters->read = (struct replica_read){.log = {.offset = offset,
                                                  .limit_offset = log_end(log),
                                                  .max_bytes = BATCH_MAX_BYTES,
                                                  .min_one_batch = true,
                                                  .want_bytes = true},
                                          .requester = {p->group->id, p->charge.account, NULL},
                                          .done = on_source_read};
    if (replica_read(replica, &letters->read)) {
        on_source_read(&letters->read);
    }
}

static void create_topic(struct dead_letters *letters)
{
    struct share_partition *p = letters->partition;
    struct shares *shares = p->group->shares;
    const struct topic_creation_config configs[] = {
        {wire_str("errors.deadletterqueue.group.enable"), wire_str("true")},
        {wire_str("message.timestamp.type"), wire_str("CreateTime")}};
    struct err_text requester;
    err_set(&requester, "share group %.200s", p->group->id);
    topic_creator_create(shares->config.topic_creator,
                         &(struct topic_creation){.name = letters->topic,
                                                  .configs = configs,
                                                  .config_count = ARRAY_LENGTH(configs),
                                                  .requester = requester.text,
                                                  .error_ttl_ms = CREATION_ERROR_TTL_MS});
    const char *error = topic_creator_last_error(shares->config.topic_creator, letters->topic);
    if (error != NULL && p->creation_failed_ms == 0) {
        p->creation_failed_ms = env_now_ms(shares->env);
    }
    if (error != NULL && env_now_ms(shares->env) - p->creation_failed_ms >= CREATION_TIMEOUT_MS) {
        archive(letters, error);
    } else {
        retry(letters, error);
    }
}

static struct topic_settings settings_of_topic(const struct shares_config *config, const char *name)
{
    const struct image_configs *configs = image_configs(config->image, IMAGE_RESOURCE_TOPIC, name);
    return topic_settings_resolve(config->settings, share_override_of, (void *)&configs);
}

/* Returns why the group may not use the topic, or NULL. `topic` is NULL if it does not exist. */
static const char *check_topic(const struct shares_config *config, const char *name,
                               const struct image_topic *topic)
{
    const struct settings *values = config->settings->values;
    const char *prefix = settings_string(values, "errors.deadletterqueue.topic.name.prefix");
    if (name[0] == '\0' || strncmp(name, "__", 2) == 0) {
        return "set the group's errors.deadletterqueue.topic.name to an ordinary topic";
    }
    if (prefix != NULL && strncmp(name, prefix, strlen(prefix)) != 0) {
        return "its name must start with errors.deadletterqueue.topic.name.prefix";
    }
    if (topic == NULL) {
        return settings_bool(values, "errors.deadletterqueue.auto.create.topics.enable")
                   ? NULL
                   : "it does not exist; create it with errors.deadletterqueue.group.enable=true, "
                     "or set errors.deadletterqueue.auto.create.topics.enable";
    }
    return settings_of_topic(config, name).accepts_dead_letters
               ? NULL
               : "set errors.deadletterqueue.group.enable=true on that topic";
}

static void set_destination(struct dead_letters *letters, const struct image_topic *topic)
{
    const struct shares_config *config = &letters->partition->group->shares->config;
    letters->max_bytes = settings_of_topic(config, topic->name).max_message_bytes;
    letters->topic_id = topic->id;
    letters->topic_partition = letters->partition->key.partition % topic->partition_count;
}

static void begin_attempt(struct env_timer *timer)
{
    struct dead_letters *letters = CONTAINER_OF(timer, struct dead_letters, timer);
    struct share_partition *p = letters->partition;
    if (share_partition_replica(p) == NULL) {
        end_attempt(p);
        return;
    }
    const struct shares_config *config = &p->group->shares->config;
    const struct share_group_settings *settings = share_group_settings(p->group);
    memcpy(letters->topic, settings->dead_letter_topic, sizeof letters->topic);
    in_flight_list_archiving(&p->records, RANGES_MAX, &letters->ranges);
    ASSERT(letters->ranges.count > 0);
    const struct image_topic *topic = image_topic_by_name(config->image, letters->topic);
    const char *problem = check_topic(config, letters->topic, topic);
    if (problem != NULL) {
        archive(letters, problem);
    } else if (topic == NULL || topic->partition_count == 0) {
        create_topic(letters);
    } else {
        p->creation_failed_ms = 0;
        set_destination(letters, topic);
        if (settings->dead_letter_copies_record) {
            read_source(letters);
        } else {
            start_build(letters, NULL, INT64_MAX);
        }
    }
}

void dead_letter_start(struct share_partition *p)
{
    if (p->dead_letters != NULL) {
        return;
    }
    struct dead_letters *letters = p->dead_letters = mem_zalloc(sizeof *letters);
    letters->partition = p;
    letters->end_offset = INT64_MAX;
    letters->timer.fire = begin_attempt;
    list_init(&letters->jobs);
    list_init(&letters->entries);
    list_push(&p->group->shares->waiting_letters, &letters->node);
    (void)grant_slot(p->group->shares, letters);
}
