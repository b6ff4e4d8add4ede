/* The scanner's Metadata, ListOffsets and Fetch requests, and its recovery from their errors. */
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/list_offsets.h"
#include "console/base/clock.h"
#include "console/base/time_format.h"
#include "console/client/admin_client.h"
#include "console/features/records/scan/scanner_internal.h"
#include "console/features/records/scan/tail_search.h"

enum {
    MAX_FETCH_VERSION = 12, /* Later versions identify topics only by id. */
    MAX_FETCH_BYTES = 4 << 20,
    BUFFER_BYTES = 16 << 20, /* The target for the responses of all brokers together. */
    MAX_MARKERS = 1 << 22,   /* The markers that all partitions together may read ahead. */
    SLOW_FETCH_MS = 1000,
    METADATA_INTERVAL_MS = 5000,
    /* Most transactions end within this time, so new records are shown with their outcome. */
    TRANSACTION_WAIT_MS = 2000
};

static int64_t now_ms(const struct scanner *s)
{
    return (int64_t)uv_now(s->idle.loop);
}

struct scan_partition *scanner_partition(struct scanner *s, int32_t id)
{
    int64_t index = (int64_t)id - MAX(s->query->partition, 0);
    return index >= 0 && index < s->partition_count ? &s->partitions[index] : NULL;
}

void scan_partition_fail(struct scanner *s, struct scan_partition *p, bool retriable,
                         const char *why)
{
    if (p->error == NULL) {
        p->failing_since_ms = now_ms(s);
    }
    mem_free(p->error);
    p->error = mem_strdup(why);
    p->ready_at_ms = now_ms(s) + SCAN_POLL_MS;
    s->metadata_due_ms = MIN(s->metadata_due_ms, now_ms(s));
    if (!retriable ||
        (!s->query->follow && now_ms(s) - p->failing_since_ms >= s->client.retry_ms)) {
        p->phase = SCAN_ENDED;
    }
}

void scan_partition_add_gap(struct scan_partition *p, const char *description)
{
    if (p->gap_count++ == 0) {
        p->gap = mem_strdup(description);
    }
}

void scan_request_free(struct scan_request *request)
{
    struct scanner *s = request->scanner;
    FOR_EACH_MUTABLE(p, s->partitions, s->partition_count) {
        if (p->request == request) {
            p->request = NULL;
            if (p->has_range && p->next >= p->high_watermark) {
                p->ready_at_ms = now_ms(s) + SCAN_POLL_MS;
            }
        }
    }
    for (int i = 0; i < request->reader_count; i++) {
        batch_reader_free(&request->readers[i]);
    }
    list_remove(&request->link);
    buf_unref(request->frame);
    arena_free(&request->arena);
    mem_free(request);
}

static void preset_range(struct scan_partition *p, struct offset_range range)
{
    p->first = p->next = range.next;
    p->end = range.end;
    p->has_range = true;
    p->phase = p->next < p->end ? SCAN_LIST_START : SCAN_ENDED;
}

static void on_metadata(void *ctx, const struct admin_result *result)
{
    struct scanner *s = ctx;
    if (s->failed) {
        return;
    }
    bool started = s->partition_count > 0;
    enum err e = topic_client_update(&s->client, result, &s->error);
    s->metadata_in_flight = false;
    s->metadata_due_ms = now_ms(s) + (e == ERR_NONE ? METADATA_INTERVAL_MS : SCAN_POLL_MS);
    scanner_wake(s);
    if (e != ERR_NONE) {
        s->failed =
            e != ERR_BUSY || (!started && now_ms(s) - s->started_ms >= s->client.timeout_ms);
    } else if (s->query->partition >= s->client.partition_count) {
        err_set(&s->error, "%s-%d does not exist: the topic's last partition is %d",
                s->query->topic, (int)s->query->partition, (int)s->client.partition_count - 1);
        s->failed = true;
    } else if (!started || s->query->follow) {
        int count = s->query->partition == ANY_PARTITION ? s->client.partition_count : 1;
        if (s->query->ranges != NULL && count < s->query->range_count) {
            err_set(&s->error, "topic %s has fewer partitions than before", s->query->topic);
            s->failed = true;
            return;
        }
        count = s->query->ranges != NULL ? s->query->range_count : count;
        s->partitions = mem_realloc(s->partitions, (size_t)count * sizeof *s->partitions);
        for (int i = s->partition_count; i < count; i++) {
            s->partitions[i] = (struct scan_partition){.id = i + MAX(s->query->partition, 0),
                                                       .added_later = started};
            if (s->query->ranges != NULL) {
                preset_range(&s->partitions[i], s->query->ranges[i]);
            }
        }
        s->partition_count = count;
    }
}

/* Returns the partition that an entry of a response belongs to, or NULL if the entry is an error or
 * was not requested. */
static struct scan_partition *accept_entry(struct scan_request *request, int32_t id,
                                           enum kafka_error code)
{
    struct scan_partition *p = scanner_partition(request->scanner, id);
    if (p == NULL || p->request != request || !p->awaits_response) {
        return NULL;
    }
    p->awaits_response = false;
    if (code == KAFKA_NONE) {
        return p;
    }
    bool out_of_range = code == KAFKA_OFFSET_OUT_OF_RANGE;
    p->phase = out_of_range ? SCAN_LIST_START : p->phase;
    scan_partition_fail(request->scanner, p, out_of_range || kafka_error_retriable(code),
                        kafka_error_name(code));
    return NULL;
}

/* Fails the partitions for which no entry arrived. */
static void end_response(struct scan_request *request, const struct client_result *result,
                         enum kafka_error code)
{
    struct scanner *s = request->scanner;
    const char *why = result->error != ERR_NONE ? result->error_message
                      : code != KAFKA_NONE      ? kafka_error_name(code)
                                                : "the broker omitted the partition";
    for (int i = 0; i < s->partition_count; i++) {
        if (s->partitions[i].request == request && s->partitions[i].awaits_response) {
            scan_partition_fail(s, &s->partitions[i], result->error != ERR_UNSUPPORTED, why);
        }
    }
    if (request->reader_count > 0) {
        request->frame = buf_ref(result->frame);
    } else {
        scan_request_free(request);
    }
    scanner_wake(s);
}

/* p->tail must hold the result of a search for `position`. */
static int64_t resolve(const struct scan_partition *p, struct position position)
{
    switch (position.kind) {
    case POSITION_EARLIEST:
        return p->log_start;
    case POSITION_BEFORE_END:
        return p->tail.from;
    case POSITION_OFFSETS_BEFORE_END:
        return MAX(p->log_start, p->listed_end - position.value);
    case POSITION_OFFSET:
        return position.value;
    case POSITION_TIME:
        break;
    }
    /* Timestamps need not increase, so a range that ends at a time is read to the end. */
    return p->listed_end;
}

static void fetch_from_next(struct scan_partition *p)
{
    marker_index_free(&p->markers);
    p->markers_end = p->high_watermark;
    p->phase = SCAN_FETCH_STABLE;
}

/* Moves the next offset into the log, at the start and after OFFSET_OUT_OF_RANGE. */
static void start_fetching(const struct query *q, struct scan_partition *p)
{
    char gap[TEXT_MAX] = "";
    int64_t resume = q->follow ? p->log_start : MIN(p->log_start, p->end);
    if (p->next < resume) {
        text_add(gap, "offsets %" PRId64 " to %" PRId64 " were deleted before they could be read",
                 p->next, resume - 1);
        p->first = p->first == p->next ? resume : p->first;
        p->next = resume;
    } else if (p->next > p->high_watermark) {
        text_add(gap, "offset %" PRId64 " is beyond the end of the log, which is at %" PRId64,
                 p->next, p->high_watermark);
        p->next = p->end = p->high_watermark;
        p->first = MIN(p->first, p->next);
    }
    if (gap[0] != '\0') {
        scan_partition_add_gap(p, gap);
        RELEASE_AND_NULL(mem_free, p->error);
    }
    fetch_from_next(p);
    p->phase = (p->next >= p->end && !q->follow) || q->only_resolves_ranges ? SCAN_ENDED : p->phase;
}

void scanner_read_ranges(struct scanner *s)
{
    ASSERT(!s->query->only_resolves_ranges);
    FOR_EACH_MUTABLE(p, s->partitions, s->partition_count) {
        ASSERT(p->has_range && p->phase == SCAN_ENDED);
        p->ready_at_ms = 0;
        start_fetching(s->query, p);
    }
    scanner_wake(s);
}

static void set_range(const struct query *q, struct scan_partition *p, int64_t first)
{
    /* An offset beyond the end is a mistake only if it was meant for this partition. */
    p->first = p->next = q->partition == ANY_PARTITION ? MIN(first, p->high_watermark) : first;
    p->end = p->range_end;
    p->has_range = true;
    RELEASE_AND_NULL(mem_free, p->error);
    start_fetching(q, p);
}

static void start_search(struct scan_partition *p, struct position position)
{
    tail_search_init(&p->tail, p->log_start, p->listed_end,
                     position.kind == POSITION_BEFORE_END ? position.value : 0);
}

void scan_partition_continue_search(const struct query *q, struct scan_partition *p)
{
    if (p->tail.is_done && !p->has_end) {
        p->range_end = MIN(resolve(p, q->to) + (q->to.kind == POSITION_OFFSET), p->listed_end);
        p->has_end = true;
        start_search(p, q->from);
    }
    int64_t start = p->id < q->start_offset_count ? q->start_offsets[p->id] : -1;
    if (p->added_later) {
        set_range(q, p, p->log_start);
    } else if (p->has_end && start >= p->log_start && start <= p->listed_end) {
        set_range(q, p, start);
    } else if (!p->tail.is_done) {
        p->next = p->tail.from;
        p->end = p->tail.to;
        fetch_from_next(p);
    } else if (q->from.kind == POSITION_TIME) {
        p->phase = SCAN_LIST_TIME;
    } else {
        set_range(q, p, resolve(p, q->from));
    }
}

/* "--from 1799176953002" would otherwise find nothing, and "--to" would select everything. A number
 * that some partition has reached is an offset, however large it is. */
static void refuse_unix_time(struct scanner *s, struct position position)
{
    char hint[TEXT_MAX] = "";
    if (position.kind == POSITION_OFFSET &&
        time_explain_unix_number(position.value, clock_ms(), hint) &&
        ARRAY_ALL(p, s->partitions, s->partition_count,
                  p->has_listed_end && p->listed_end < position.value)) {
        err_set(&s->error, "offset %" PRId64 " is beyond the end of %s%.200s", position.value,
                s->query->topic, hint);
        s->failed = true;
    }
}

static void apply_offset(struct scanner *s, struct scan_partition *p, int64_t offset)
{
    const struct query *q = s->query;
    if (p->phase == SCAN_LIST_TIME) {
        set_range(q, p,
                  offset < 0 ? p->high_watermark
                             : MAX(p->log_start, MIN(offset, p->high_watermark)));
    } else if (offset < 0) {
        scan_partition_fail(s, p, true, "the leader returned no offset");
    } else if (p->phase == SCAN_LIST_START) {
        p->log_start = offset;
        p->phase = SCAN_LIST_END;
    } else if (!p->has_range) {
        p->high_watermark = p->listed_end = offset;
        p->has_listed_end = true;
        p->has_end = false;
        start_search(p, q->to);
        scan_partition_continue_search(q, p);
    } else {
        p->high_watermark = offset;
        start_fetching(q, p);
    }
}

static void on_offsets(void *ctx, const struct client_result *result)
{
    struct scan_request *request = ctx;
    const struct list_offsets_response *response = result->response;
    int32_t count = response != NULL && response->topics.count == 1
                        ? response->topics.items->partitions.count
                        : 0;
    for (int32_t i = 0; i < count; i++) {
        const struct list_offsets_response_partition *entry =
            &response->topics.items->partitions.items[i];
        struct scan_partition *p = accept_entry(request, entry->partition_index, entry->error_code);
        if (p != NULL) {
            apply_offset(request->scanner, p, entry->offset);
        }
    }
    refuse_unix_time(request->scanner, request->scanner->query->from);
    refuse_unix_time(request->scanner, request->scanner->query->to);
    end_response(request, result, KAFKA_NONE);
}

static void handle_open_transaction(struct scanner *s, struct scan_partition *p)
{
    p->blocked_since_ms = p->blocked_since_ms == 0 ? now_ms(s) : p->blocked_since_ms;
    bool waited = p->next < p->end || now_ms(s) - p->blocked_since_ms >= TRANSACTION_WAIT_MS;
    bool would_omit = s->query->committed_only && p->has_range;
    if (!waited || (would_omit && s->query->follow)) {
        p->ready_at_ms = now_ms(s) + SCAN_POLL_MS;
    } else if (would_omit && s->query->is_continued) {
        p->end = p->next;
        p->phase = SCAN_ENDED;
    } else {
        p->phase = SCAN_FETCH_UNSTABLE;
    }
}

/* Indexes the markers of a read_uncommitted response. Returns true if its records can be delivered;
 * otherwise they are fetched again once the outcomes of their transactions are known. */
static bool resolve_transactions(const struct scanner *s, struct scan_partition *p,
                                 struct wire_records records)
{
    bool is_ahead = p->phase == SCAN_FETCH_MARKERS;
    int64_t indexed = p->markers.next_offset;
    marker_index_add(&p->markers, records, p->next);
    if (is_ahead && p->markers.next_offset == indexed) {
        p->markers_end = indexed; /* The scan reports the corrupt batch when it gets there. */
    }
    bool unresolved =
        p->markers.next_offset < p->markers_end &&
        p->markers.count < MAX_MARKERS / (size_t)s->partition_count &&
        (is_ahead ? !marker_index_resolves(&p->markers, &p->unresolved)
                  : marker_index_find_unresolved(&p->markers, records, p->end, &p->unresolved));
    p->phase = unresolved ? SCAN_FETCH_MARKERS : SCAN_FETCH_UNSTABLE;
    return !is_ahead && !unresolved;
}

static void apply_records(struct scan_request *request, struct scan_partition *p,
                          const struct fetch_response_partition *entry)
{
    struct scanner *s = request->scanner;
    struct batch batch;
    bool is_stable = p->next < entry->last_stable_offset;
    bool has_batch = entry->records.size > 0 &&
                     batch_parse(entry->records.data, (size_t)entry->records.size, &batch, NULL) !=
                         ERR_TRUNCATED;
    p->high_watermark = entry->high_watermark;
    request->has_batches |= has_batch;
    if (p->phase != SCAN_FETCH_STABLE && is_stable) {
        /* The transaction has ended meanwhile. Fetch again to learn its outcome. */
        p->phase = SCAN_FETCH_STABLE;
    } else if (has_batch) {
        if (p->phase == SCAN_FETCH_STABLE || resolve_transactions(s, p, entry->records)) {
            struct batch_reader *reader = &request->readers[request->reader_count++];
            batch_reader_init(reader, entry, p->next,
                              s->query->follow && p->has_range ? INT64_MAX : p->end);
            batch_reader_add_markers(reader, &p->markers);
        }
        s->counts.bytes += p->has_range ? entry->records.size : 0;
        p->blocked_since_ms = 0;
    } else if (p->phase == SCAN_FETCH_STABLE && !is_stable && p->next < p->high_watermark) {
        if (s->query->ranges != NULL && !s->query->is_continued) {
            scan_partition_fail(s, p, true,
                                "a transaction is still open; see barnabas transaction list");
            return;
        }
        handle_open_transaction(s, p);
    } else if (p->next < MAX(p->end, p->high_watermark)) {
        /* Earlier partitions may have filled the response (KIP-74). */
        if (!request->has_batches) {
            scan_partition_fail(s, p, true, "the leader returned no records");
        }
        return;
    }
    RELEASE_AND_NULL(mem_free, p->error);
}

/* A broker answers a Fetch that exceeds a quota without any partition. That is no failure, unless
 * it lasts: a batch that is too large for the quota's window is never returned. */
static void wait_out_throttle(struct scan_request *request, int32_t throttle_ms)
{
    struct scanner *s = request->scanner;
    FOR_EACH_MUTABLE(p, s->partitions, s->partition_count) {
        if (p->request != request || !p->awaits_response) {
            continue;
        }
        p->awaits_response = false;
        p->throttled_since_ms = p->throttled_since_ms != 0 ? p->throttled_since_ms : now_ms(s);
        if (now_ms(s) + throttle_ms - p->throttled_since_ms > CLIENT_MAX_THROTTLE_MS) {
            scan_partition_fail(s, p, s->query->follow,
                                "the broker throttles the console for minutes without returning "
                                "a record; raise its consumer_byte_rate (see barnabas quota list)");
        }
        p->ready_at_ms = now_ms(s) + MIN(throttle_ms, CLIENT_MAX_THROTTLE_MS);
    }
}

static void on_records(void *ctx, const struct client_result *result)
{
    struct scan_request *request = ctx;
    struct scanner *s = request->scanner;
    const struct fetch_response *response = result->response;
    int32_t count = response != NULL && response->responses.count == 1
                        ? response->responses.items->partitions.count
                        : 0;
    for (int32_t i = 0; i < count; i++) {
        const struct fetch_response_partition *entry =
            &response->responses.items->partitions.items[i];
        struct scan_partition *p = accept_entry(request, entry->partition_index, entry->error_code);
        if (p != NULL) {
            p->throttled_since_ms = 0;
            apply_records(request, p, entry);
        }
    }
    if (response != NULL && response->error_code == KAFKA_NONE && response->throttle_time_ms > 0) {
        wait_out_throttle(request, response->throttle_time_ms);
    }
    /* Large fetches are efficient, but would time out on a slow link. */
    int32_t brokers = 0;
    LIST_FOREACH(node, &s->requests) {
        brokers++;
    }
    bool slow = response == NULL || response->throttle_time_ms > 0 ||
                now_ms(s) - request->sent_ms > SLOW_FETCH_MS;
    int32_t limit = MIN(MAX_FETCH_BYTES, BUFFER_BYTES / MAX(brokers, 1));
    s->fetch_bytes =
        MAX(SCAN_MIN_FETCH_BYTES, MIN(limit, slow ? s->fetch_bytes / 2 : s->fetch_bytes * 2));
    end_response(request, result, response == NULL ? KAFKA_NONE : response->error_code);
}

static struct client_request build_list_offsets(struct scan_request *request,
                                                struct scan_partition **partitions, int count)
{
    const struct scanner *s = request->scanner;
    struct list_offsets_request *body = arena_alloc(&request->arena, sizeof *body);
    auto topic = ITEMS_NEW(&request->arena, body->topics, 1);
    auto entries = ITEMS_NEW(&request->arena, topic->partitions, count);
    body->replica_id = REPLICA_ID_CONSUMER;
    topic->name = wire_str(s->query->topic);
    for (int i = 0; i < count; i++) {
        enum scan_phase phase = partitions[i]->phase;
        wire_struct_defaults(&wire_struct_list_offsets_request_partition, &entries[i]);
        entries[i].partition_index = partitions[i]->id;
        entries[i].timestamp = phase == SCAN_LIST_START ? TIMESTAMP_EARLIEST
                               : phase == SCAN_LIST_END ? TIMESTAMP_LATEST
                                                        : s->query->from.value;
    }
    return client_request_of(WIRE_LIST_OFFSETS, body, s->client.timeout_ms, on_offsets, request);
}

static struct client_request build_fetch(struct scan_request *request,
                                         struct scan_partition **partitions, int count)
{
    const struct scanner *s = request->scanner;
    struct fetch_request *body = arena_alloc(&request->arena, sizeof *body);
    wire_defaults(&wire_fetch_request, body);
    auto topic = ITEMS_NEW(&request->arena, body->topics, 1);
    auto entries = ITEMS_NEW(&request->arena, topic->partitions, count);
    topic->topic = wire_str(s->query->topic);
    request->readers = arena_array(&request->arena, (size_t)count, sizeof *request->readers);
    for (int i = 0; i < count; i++) {
        wire_struct_defaults(&wire_struct_fetch_request_partition, &entries[i]);
        entries[i].partition = partitions[i]->id;
        entries[i].fetch_offset = partitions[i]->phase == SCAN_FETCH_MARKERS
                                      ? partitions[i]->markers.next_offset
                                      : partitions[i]->next;
        entries[i].partition_max_bytes = s->fetch_bytes;
    }
    body->max_bytes = s->fetch_bytes;
    body->isolation_level = partitions[0]->phase == SCAN_FETCH_STABLE;
    struct client_request fetch =
        client_request_of(WIRE_FETCH, body, s->client.timeout_ms, on_records, request);
    fetch.max_version = MAX_FETCH_VERSION;
    fetch.moves_records = true;
    return fetch;
}

static bool is_ready(const struct scanner *s, const struct scan_partition *p)
{
    return p->phase != SCAN_ENDED && p->request == NULL && p->ready_at_ms <= now_ms(s);
}

/* Sends one request to the leader of ready partition `first`. Partitions take turns at the front,
 * because only the first is sure to receive a batch that exceeds the size limit (KIP-74). */
static void send_request(struct scanner *s, int first)
{
    struct scan_request *request = mem_alloc(sizeof *request);
    *request = (struct scan_request){
        .scanner = s, .broker = s->client.leaders[s->partitions[first].id], .sent_ms = now_ms(s)};
    list_push(&s->requests, &request->link);
    for (int i = first + 1; i < s->partition_count; i++) {
        const struct scan_partition *p = &s->partitions[i];
        if (s->client.leaders[p->id] == request->broker && is_ready(s, p) &&
            p->last_turn < s->partitions[first].last_turn) {
            first = i;
        }
    }
    s->partitions[first].last_turn = ++s->request_count;
    enum scan_phase phase = s->partitions[first].phase;
    struct scan_partition **partitions =
        arena_array(&request->arena, (size_t)s->partition_count, sizeof *partitions);
    int count = 0;
    for (int i = 0; i < s->partition_count; i++) {
        struct scan_partition *p = &s->partitions[(first + i) % s->partition_count];
        if (s->client.leaders[p->id] == request->broker && p->phase == phase &&
            p->request == NULL && (p->error == NULL || is_ready(s, p))) {
            p->request = request;
            p->awaits_response = true;
            partitions[count++] = p;
        }
    }
    struct client_request built = phase < SCAN_FETCH_STABLE
                                      ? build_list_offsets(request, partitions, count)
                                      : build_fetch(request, partitions, count);
    admin_client_send(s->client.admin, cluster_broker(request->broker), &built);
}

static bool is_busy(struct scanner *s, int32_t broker)
{
    return LIST_FIND(request, &s->requests, struct scan_request, link, request->broker == broker) !=
           NULL;
}

void scanner_send_requests(struct scanner *s)
{
    for (int i = 0; i < s->partition_count; i++) {
        struct scan_partition *p = &s->partitions[i];
        if (!is_ready(s, p)) {
            continue;
        }
        if (s->client.leaders[p->id] < 0) {
            scan_partition_fail(s, p, true, "the partition has no leader");
        } else if (!is_busy(s, s->client.leaders[p->id])) {
            send_request(s, i);
        }
    }
    if (!s->metadata_in_flight && now_ms(s) >= s->metadata_due_ms) {
        s->metadata_in_flight = true;
        topic_client_refresh(&s->client, on_metadata, s);
    }
}
