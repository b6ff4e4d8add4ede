/* Happy path: the range is read into memory, the end of the dead-letter partition is searched for
 * copies from an earlier attempt, and the others are produced with acks=all.
 *
 * Failure modes: if an offset of the range cannot be read, nothing is produced. If the dead-letter
 * partition cannot be read, every copy is produced, which at worst duplicates it. */
#include "console/features/groups/dead_letters.h"

#include "common/wire/kafka_error.h"
#include "console/base/clock.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/topics.h"
#include "console/core/engine/action_ops.h"
#include "console/features/records/records.h"

enum {
    SOURCE_HEADERS = 4,
    OFFSET_HEADER_FROM_END = 2,
    /* The most that a batch of one record, and each of its headers, add to the payload. */
    BATCH_OVERHEAD_BYTES = 128,
    HEADER_OVERHEAD_BYTES = 10,
    /* How many later records may follow an earlier attempt's copies before they are missed. */
    SEARCH_MARGIN_OFFSETS = 1000
};

/* Kafka 4.4.0's defaults, except for the retention. create_topic() sets each of them. */
static const struct topic_limits new_topic_limits = {.retention_ms = INT64_MAX,
                                                     .retention_bytes = INT64_MAX,
                                                     .before_max_ms = INT64_MAX,
                                                     .after_max_ms = 3600000,
                                                     .max_message_bytes = 1048588};

bool dead_letters_keeps_timestamp(const struct topic_limits *limits, int64_t timestamp_ms,
                                  int64_t now_ms)
{
    /* Half of each limit leaves room for the time until the append, and for the broker's clock. */
    return !limits->uses_append_time && timestamp_ms >= 0 &&
           now_ms - timestamp_ms <= MIN(limits->retention_ms, limits->before_max_ms) / 2 &&
           timestamp_ms - now_ms <= limits->after_max_ms / 2;
}

static bool is_copied(const struct message *m)
{
    return !m->is_marker && !message_is_dirty(m);
}

static struct record_header text_header(const char *name, const char *value)
{
    return (struct record_header){wire_str(name), message_text_bytes(value)};
}

/* Returns the copy of `m`, which still has its source offset. Release it with mem_free(). */
static struct message *make_letter(const struct dead_letters *d, const struct message *m)
{
    const struct record_header added[SOURCE_HEADERS] = {
        text_header("__dlq.errors.topic", d->source),
        text_header("__dlq.errors.partition", TEXT_FORMAT("%d", (int)d->source_partition)),
        text_header("__dlq.errors.offset", TEXT_FORMAT("%" PRId64, m->offset)),
        text_header("__dlq.errors.group", d->group)};
    AUTO_FREE struct record_header *headers =
        mem_alloc((size_t)m->header_count * sizeof *headers + sizeof added);
    struct message letter = *m;
    int64_t now_ms = clock_ms();
    for (int32_t i = 0; i < m->header_count; i++) {
        headers[i] = m->headers[i];
    }
    memcpy(headers + m->header_count, added, sizeof added);
    letter.headers = headers;
    letter.header_count += SOURCE_HEADERS;
    letter.partition = d->partition;
    if (!dead_letters_keeps_timestamp(&d->limits, m->timestamp_ms, now_ms)) {
        letter.timestamp_ms = now_ms;
    }
    return message_copy(&letter);
}

static struct range_scan_options source_scan(const struct action_host *host,
                                             const struct dead_letters *d)
{
    return (struct range_scan_options){.loop = host->loop,
                                       .target = host->target,
                                       .timeout_ms = MAX(host->wait_ms, POLL_REQUEST_MS),
                                       .topic = d->source,
                                       .partition = d->source_partition,
                                       .range = d->range};
}

/* The survey. */

struct surveyor {
    struct dead_letter_survey survey; /* First, because it is also the query's data. */
    struct action_query *query;
    struct range_scan *scan;
    size_t held_bytes;
};

/* Returns the size of a batch with only this record, or an upper bound that is within `limit`. A
 * record that was compressed is compressed again, as the producer does. */
static int64_t measure_batch(const struct message *m, int64_t limit)
{
    int64_t bound = message_payload_bytes(m) + BATCH_OVERHEAD_BYTES +
                    (int64_t)m->header_count * HEADER_OVERHEAD_BYTES;
    if (bound <= limit) {
        return bound;
    }
    LOCAL_BYTES(batch);
    struct batch_builder builder;
    batch_builder_init(&builder);
    builder.codec = m->codec;
    batch_builder_add(&builder, m->timestamp_ms, m->key.raw, m->value.raw, m->headers,
                      m->header_count);
    enum err e = batch_build(&builder, &batch, NULL);
    ASSERT(e == ERR_NONE); /* The record is within DEAD_LETTERS_MAX_BYTES. */
    batch_builder_free(&builder);
    return (int64_t)batch.size;
}

static bool survey_record(void *ctx, const struct message *m)
{
    struct surveyor *surveyor = ctx;
    struct dead_letter_survey *s = &surveyor->survey;
    if (m->offset == s->letters.range.end - 1) {
        s->last = m->is_marker ? SKIPPED_MARKER : is_copied(m) ? SKIPPED_RECORD : SKIPPED_ABORTED;
    }
    if (!is_copied(m)) {
        s->markers += m->is_marker;
        s->aborted += !m->is_marker;
        return true;
    }
    AUTO_FREE struct message *letter = make_letter(&s->letters, m);
    surveyor->held_bytes += message_bytes(letter);
    s->exceeds_bounds =
        ++s->records > DEAD_LETTERS_MAX_RECORDS || surveyor->held_bytes > DEAD_LETTERS_MAX_BYTES;
    if (s->exceeds_bounds) {
        return false;
    }
    s->payload_bytes += message_payload_bytes(m);
    s->restamped += letter->timestamp_ms != m->timestamp_ms;
    int64_t bytes = measure_batch(letter, s->letters.limits.max_message_bytes);
    s->stored_bytes += bytes;
    if (bytes > s->largest_bytes) {
        s->largest_bytes = bytes;
        s->largest_offset = m->offset;
    }
    return true;
}

static void end_survey(void *ctx, const char *problem)
{
    struct surveyor *surveyor = ctx;
    struct dead_letter_survey *s = &surveyor->survey;
    text_format(s->problem, "%s", problem);
    if (s->is_topic_missing && s->largest_bytes > s->letters.limits.max_message_bytes) {
        s->letters.limits.max_message_bytes = ((s->largest_bytes >> 20) + 2) << 20;
    }
    RELEASE_AND_NULL(range_scan_free, surveyor->scan);
    action_query_release(surveyor->query);
}

static void read_limits(struct action_query *q, const struct admin_result *result,
                        UNUSED void *item)
{
    static const struct range_scan_events events = {survey_record, end_survey};
    struct surveyor *surveyor = q->data;
    struct dead_letters *d = &surveyor->survey.letters;
    enum kafka_error code = topic_limits_read((const struct admin_configs *)result, &d->limits);
    if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        surveyor->survey.is_topic_missing = true;
        d->limits = new_topic_limits;
    } else if (code != KAFKA_NONE) {
        err_set(&q->error, "cannot check that topic %s is not compacted: %s; %s",
                TEXT_SAFE(d->topic), kafka_error_name(code),
                code == KAFKA_TOPIC_AUTHORIZATION_FAILED
                    ? "a skip requires DESCRIBE_CONFIGS and WRITE on it"
                    : "name another with --dead-letter");
        return;
    }
    struct range_scan_options options = source_scan(q->action->host, d);
    q->pending++;
    surveyor->scan = range_scan_new(&options, &events, surveyor);
}

static void release_surveyor(void *data)
{
    struct surveyor *surveyor = data;
    range_scan_free(surveyor->scan);
}

void dead_letters_survey(struct action_query *q, const struct dead_letters *letters)
{
    struct surveyor *surveyor = arena_alloc(&q->arena, sizeof *surveyor);
    struct dead_letters *d = &surveyor->survey.letters;
    surveyor->query = q;
    /* The query goes on if its action is closed. */
    *d = *letters;
    d->group = arena_strdup(&q->arena, d->group);
    d->source = arena_strdup(&q->arena, d->source);
    d->topic = arena_strdup(&q->arena, d->topic);
    q->data = surveyor;
    q->release = release_surveyor;
    text_add(q->progress, "reading offsets %" PRId64 " to %" PRId64 " of %s-%d", d->range.next,
             d->range.end - 1, TEXT_SAFE(d->source), (int)d->source_partition);
    admin_describe_resource(action_query_admin(q, read_limits, NULL), CONFIG_RESOURCE_TOPIC,
                            d->topic, NULL);
}

/* The step. */

struct writer {
    struct admin_request *step;
    const struct action_host *host;
    const struct dead_letters *letters;
    struct dead_letter_counts *counts;
    bool uses_old_settings; /* The second attempt, for Kafka before 3.6. */
    bool has_created_topic;
    struct range_scan *scan;
    struct record_producer *producer;
    struct letter {
        struct message *message;
        bool is_found; /* The topic already has it. */
    } * items;         /* In the order of their source offsets. */
    size_t count;
    size_t capacity;
    size_t held_bytes;
    int64_t searched_bytes;
};

static void release_writer(void *data)
{
    struct writer *w = data;
    range_scan_free(w->scan);
    record_producer_free(w->producer);
    FOR_EACH(item, w->items, w->count) {
        mem_free(item->message);
    }
    mem_free(w->items);
}

static void give_up(struct writer *w, bool has_effects, const char *why, const char *remedy)
{
    admin_request_give_up(
        w->step, has_effects || w->has_created_topic,
        TEXT_FORMAT("Not skipped, and the offset has not moved: %s.", TEXT_SAFE(why)), remedy);
}

static void succeed(struct writer *w)
{
    ASSERT(w->counts->written + w->counts->found == (int64_t)w->count);
    admin_request_complete(w->step);
}

static void on_produced(void *ctx)
{
    struct writer *w = ctx;
    const struct produce_result *r = record_producer_result(w->producer);
    w->counts->written = r->produced;
    if (r->error.text[0] == '\0') {
        succeed(w);
        return;
    }
    give_up(w, r->produced + r->unknown > 0,
            TEXT_FORMAT("%s acknowledged %s of %s copies: %s", w->letters->topic,
                        TEXT_COUNT(r->produced + w->counts->found), TEXT_COUNT((int64_t)w->count),
                        r->error.text),
            "Fix the error and repeat the command, or name another topic with --dead-letter.");
}

static void produce_missing(void *ctx, UNUSED const char *search_problem)
{
    struct writer *w = ctx;
    struct message *missing = arena_array(&w->step->arena, w->count + 1, sizeof *missing);
    size_t count = 0;
    FOR_EACH(item, w->items, w->count) {
        if (!item->is_found) {
            missing[count++] = *item->message;
        }
    }
    w->counts->found = (int64_t)(w->count - count);
    if (count == 0) {
        succeed(w);
        return;
    }
    text_format(w->step->progress, "copying %s record%s to %s", TEXT_COUNT((int64_t)count),
                text_plural((int64_t)count), TEXT_SAFE(w->letters->topic));
    w->producer = record_producer_new(w->host->loop, w->host->target, w->letters->topic,
                                      source_scan(w->host, w->letters).timeout_ms, NULL);
    ASSERT(w->producer != NULL); /* The poller accepted the same addresses. */
    record_producer_settings(w->producer)->is_in_action = true;
    record_producer_settings(w->producer)->keeps_timestamps = true;
    record_producer_send(w->producer, missing, count, on_produced, w);
}

static bool bytes_match(struct wire_bytes a, struct wire_bytes b)
{
    return a.size == b.size && (a.size <= 0 || memcmp(a.data, b.data, (size_t)a.size) == 0);
}

static bool contents_match(const struct message *a, const struct message *b)
{
    bool match = bytes_match(a->key.raw, b->key.raw) && bytes_match(a->value.raw, b->value.raw) &&
                 a->header_count == b->header_count;
    for (int32_t i = 0; match && i < a->header_count; i++) {
        match = wire_str_equal(a->headers[i].key, b->headers[i].key) &&
                bytes_match(a->headers[i].value, b->headers[i].value);
    }
    return match;
}

/* A record that a consumer can read is below the high watermark, as if acks=all had returned. */
static bool find_earlier_copy(void *ctx, const struct message *m)
{
    struct writer *w = ctx;
    bool is_expiring = clock_ms() - MAX(m->timestamp_ms, 0) > w->letters->limits.retention_ms / 2;
    if (is_copied(m) && m->header_count >= SOURCE_HEADERS && !is_expiring) {
        struct wire_bytes text = m->headers[m->header_count - OFFSET_HEADER_FROM_END].value;
        int64_t offset =
            text.size <= 0
                ? -1
                : strtoll(TEXT_FORMAT("%.*s", (int)text.size, (const char *)text.data), NULL, 10);
        size_t at = BISECT(i, w->count, w->items[i].message->offset < offset);
        if (at < w->count && contents_match(w->items[at].message, m)) {
            w->items[at].is_found = true;
        }
    }
    w->searched_bytes += message_payload_bytes(m);
    return w->searched_bytes <= 2 * (int64_t)DEAD_LETTERS_MAX_BYTES;
}

static bool exceeds_bounds(const struct writer *w)
{
    return w->count > DEAD_LETTERS_MAX_RECORDS || w->held_bytes > DEAD_LETTERS_MAX_BYTES;
}

static bool keep_record(void *ctx, const struct message *m)
{
    struct writer *w = ctx;
    if (is_copied(m)) {
        struct message *letter = make_letter(w->letters, m);
        *MEM_PUSH(w->items, w->count, w->capacity) = (struct letter){letter, false};
        w->held_bytes += message_bytes(letter);
    }
    return !exceeds_bounds(w);
}

static void on_source_read(void *ctx, const char *problem)
{
    static const struct range_scan_events events = {find_earlier_copy, produce_missing};
    struct writer *w = ctx;
    if (problem[0] != '\0' || exceeds_bounds(w)) {
        give_up(w, false,
                problem[0] != '\0' ? problem : "the records have changed since the preview",
                "No record was copied. Repeat the command.");
    } else if (w->has_created_topic) {
        produce_missing(w, "");
    } else {
        struct range_scan_options options = source_scan(w->host, w->letters);
        options.topic = w->letters->topic;
        options.partition = w->letters->partition;
        options.tail_offsets = (int64_t)w->count + SEARCH_MARGIN_OFFSETS;
        text_format(w->step->progress, "searching %s for earlier copies", TEXT_SAFE(options.topic));
        range_scan_free(w->scan);
        w->scan = range_scan_new(&options, &events, w);
    }
}

static void read_source(struct writer *w)
{
    static const struct range_scan_events events = {keep_record, on_source_read};
    struct range_scan_options options = source_scan(w->host, w->letters);
    text_format(w->step->progress, "reading the records of %s-%d", TEXT_SAFE(options.topic),
                (int)options.partition);
    w->scan = range_scan_new(&options, &events, w);
}

static void create_topic(struct writer *w);

static void on_created(void *ctx, const struct admin_result *result)
{
    struct writer *w = ctx;
    struct admin_entry topic = admin_entry_at(result, 0);
    w->has_created_topic = topic.code == KAFKA_NONE;
    if (w->has_created_topic) {
        read_source(w);
        return;
    }
    if (topic.code == KAFKA_INVALID_CONFIG && !w->uses_old_settings &&
        strstr(topic.message, "Unknown topic config name: message.timestamp.") != NULL) {
        w->uses_old_settings = true;
        create_topic(w);
        return;
    }
    /* A topic that another client has just created may be compacted, so that is a failure too. */
    bool is_unknown =
        result->error != ERR_NONE ? !result->not_sent : action_error_is_ambiguous(topic.code);
    give_up(w, is_unknown,
            TEXT_FORMAT("cannot create %s: %s", w->letters->topic,
                        result->error != ERR_NONE
                            ? result->message
                            : TEXT_FORMAT("%s %s", kafka_error_name(topic.code), topic.message)),
            "No record was copied. Create the topic, or name another with --dead-letter, and "
            "repeat the command.");
}

/* The cluster's defaults could compact the copies, delete them at once, or reject old or large
 * ones. */
static void create_topic(struct writer *w)
{
    struct admin_request *r = w->step;
    const struct dead_letters *d = w->letters;
    struct config_change configs[] = {
        {"cleanup.policy", "delete"},
        {"retention.ms", "-1"},
        {"retention.bytes", "-1"},
        {"message.timestamp.type", "CreateTime"},
        {"max.message.bytes", arena_printf(&r->arena, "%" PRId64, d->limits.max_message_bytes)},
        /* Before KIP-937, one setting limited timestamps in both directions. */
        {w->uses_old_settings ? "message.timestamp.difference.max.ms"
                              : "message.timestamp.before.max.ms",
         arena_printf(&r->arena, "%" PRId64, d->limits.before_max_ms)},
        {"message.timestamp.after.max.ms",
         arena_printf(&r->arena, "%" PRId64, d->limits.after_max_ms)}};
    int count = (int)ARRAY_LENGTH(configs) - w->uses_old_settings;
    admin_create_topics(admin_request_admin_with(r, on_created, w),
                        &(struct resource_change){d->topic, 1, d->new_replicas, {configs, count}},
                        1);
}

void dead_letters_write(struct admin_request *r, const struct action_host *host,
                        const struct dead_letters *letters, struct dead_letter_counts *counts)
{
    struct writer writer = {.step = r, .host = host, .letters = letters, .counts = counts};
    r->data = arena_dup(&r->arena, &writer, sizeof writer);
    r->release = release_writer;
    (letters->new_replicas > 0 ? create_topic : read_source)(r->data);
}
