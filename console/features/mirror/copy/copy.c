/* Copies the records of all partitions. mirror_internal.h lists the phases.
 *
 * Happy path: one Fetch is outstanding on each source broker. Its records go to the destination's
 * leaders at once, and the next Fetch does not wait for their acknowledgement.
 *
 * Failure modes: any error, and any new leader of the source, returns the partition to
 * PHASE_LOCATING. The brokers refuse the appends that then no longer fit.
 *
 * The log end is the mirror's only position. If a retry or a second mirror sends the offsets 12
 * and 13 again, the log already ends at 14, and the leader refuses them.
 *
 * Known limits:
 * - A source that never returns the offsets just below its last stable offset keeps the
 *   partition behind, and holds back the groups' offsets. An empty response is no evidence of a
 *   gap, because Kafka also gives one while it reads tiered storage.
 * - A topic that is deleted on both clusters keeps about 500 bytes for each partition until the
 *   mirror restarts. */
#include "common/wire/message_keys.h"
#include "common/wire/messages/produce.h"
#include "console/features/mirror/copy/topic_changes.h"
#include "console/features/mirror/copy/translate.h"

enum {
    /* The source is not read for a destination broker that has this much to acknowledge. */
    PENDING_BYTES_MAX = 6 << 20,
    /* A partition that becomes ready waits for the outstanding Fetch, so that is shorter while any
     * partition is left out of it. */
    FETCH_WAIT_MS = 500,
    SHORT_FETCH_WAIT_MS = 20,
    TRICKLE_BYTES = MIRROR_FETCH_BYTES / 4,
    PARTITIONS_PER_PAUSE_MS = 50,
    LARGE_APPEND_BYTES = 1 << 20,
    LAST_FETCH_WITH_NAMES = 12,
    FIRST_FETCH_WITH_EPOCH = 12,
    FIRST_PRODUCE_WITH_IDS = 13
};

static struct link *find_link(struct mirror *m, enum side side, int32_t broker)
{
    struct mirror_cluster *c = &m->clusters[side];
    struct link *link = ARRAY_FIND(item, c->links, c->link_count, item->broker == broker);
    if (link == NULL) {
        link = MEM_PUSH(c->links, c->link_count, c->link_capacity);
        *link = (struct link){.broker = broker};
    }
    return link;
}

/* Ends the entry's read. Returns its partition, or NULL if that has been restarted since. */
static struct partition *finish_read(const struct entry *entry)
{
    struct partition *p = entry->partition;
    ASSERT(p->is_reading);
    p->is_reading = false;
    return entry->generation == p->generation ? p : NULL;
}

static void fail_on(struct mirror *m, enum side side, struct partition *p, const char *what,
                    const char *error)
{
    m->clusters[side].needs_listing = true;
    mirror_partition_fail(m, p,
                          TEXT_FORMAT("cannot %s the %s: %s", what, mirror_side_name(side), error));
}

static void finish_append(struct mirror *m, const struct entry *entry,
                          const struct client_result *result)
{
    struct partition *p = entry->partition;
    const struct produce_response_partition_response *in = entry->response;
    enum kafka_error error = in != NULL ? in->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (error == KAFKA_NONE) {
        /* Responses come in order, unless the destination's leader has changed. */
        if (entry->offset > p->copied_end) {
            p->copied_end = entry->offset;
            p->copied_epoch = entry->epoch;
        }
        m->copied_bytes += (int64_t)entry->records.size;
        p->fetch_bytes = MIN(p->fetch_bytes + p->fetch_bytes / 32 + 1, MIRROR_FETCH_BYTES);
        mirror_partition_succeed(m, p);
        mirror_partition_advance(m, p);
        return;
    }
    const char *text = mirror_error_text(
        result, error, in != NULL ? in->error_message : WIRE_STR_NULL, TEXT_BUFFER);
    if (error == MIRROR_ERROR_WRONG_END) {
        mirror_partition_fail(m, p, "another mirror is appending to the partition");
    } else if (error == MIRROR_ERROR_TOO_MANY_BATCHES) {
        /* Four megabytes of zstd can hold gigabytes. The limit rises again slowly. */
        p->fetch_bytes = (int32_t)MIN(entry->records.size, (size_t)p->fetch_bytes) / 2 + 1;
        fail_on(m, DESTINATION, p, "append to", text);
    } else if (error == KAFKA_INVALID_RECORD) {
        mirror_partition_stop(m, p,
                              TEXT_FORMAT("the destination refuses the records from offset %" PRId64
                                          ": %s",
                                          p->copied_end, text));
    } else if (result->response == NULL && !result->not_sent && result->error != ERR_TIMEOUT &&
               entry->records.size > LARGE_APPEND_BYTES && p->failure_count > 0) {
        /* A broker closes the connection of a request that is too large, without an error code. */
        p->fetch_bytes = p->fetch_bytes / 2 + 1;
        fail_on(m, DESTINATION, p, "append to",
                TEXT_FORMAT("%s. The records have %s; if that exceeds socket.request.max.bytes "
                            "there, raise it",
                            text, TEXT_SIZE((int64_t)entry->records.size)));
    } else {
        if (error == MIRROR_ERROR_WRONG_KIND) {
            mirror_refresh_topic(m, p->topic);
        }
        fail_on(m, DESTINATION, p, "append to", text);
    }
}

static void on_appended(struct call *call, const struct client_result *result)
{
    const struct produce_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->responses.count; i++) {
        const struct produce_response_response *topic = &response->responses.items[i];
        FOR_EACH_ITEM(in, topic->partition_responses) {
            mirror_call_match(call, topic->name, &topic->topic_id, in->index, in);
        }
    }
    FOR_EACH_ITEM(entry, call->entries) {
        find_link(call->mirror, DESTINATION, call->broker)->pending_bytes -= entry->records.size;
        ASSERT(entry->partition->append_count > 0);
        entry->partition->append_count--;
        if (entry->generation == entry->partition->generation) {
            finish_append(call->mirror, entry, result);
        }
    }
}

/* Takes `records`, which cover the offsets from the partition's position to t.next_offset. */
static void add_append(struct call_set *appends, struct mirror *m, struct partition *p,
                       struct bytes *records, struct translation t)
{
    ASSERT(m->may_write && t.next_offset > p->position);
    struct entry *entry = mirror_calls_add(appends, m, DESTINATION, p);
    entry->records = *records;
    *records = (struct bytes){0};
    entry->offset = p->position = t.next_offset;
    entry->epoch = p->position_epoch = t.leader_epoch;
    p->append_count++;
    find_link(m, DESTINATION, p->leaders[DESTINATION].id)->pending_bytes += entry->records.size;
}

static void send_appends(struct call_set *appends)
{
    for (size_t i = 0; i < appends->count; i++) {
        struct call *call = appends->items[i];
        struct produce_request *body = MIRROR_CALL_BODY(call, produce_request);
        body->acks = -1;
        body->timeout_ms = MIRROR_TIMEOUT_MS / 2;
        struct produce_request_topic *topic = NULL;
        FOR_EACH_ITEM(entry, call->entries) {
            if (topic == NULL || mirror_entry_starts_topic(call, entry)) {
                topic = PUSH_ITEM(&call->arena, body->topic_data);
                topic->topic_id = entry->topic_id;
            }
            struct produce_request_mirror mirror = {entry->partition->announced_start};
            *PUSH_ITEM(&call->arena, topic->partition_data) = (struct produce_request_partition){
                entry->partition->index,
                {entry->records.data, (int32_t)entry->records.size, NULL},
                arena_dup(&call->arena, &mirror, sizeof mirror)};
        }
        call->done = on_appended;
        /* With the topic's id, an append cannot reach a later topic of the same name. */
        mirror_call_send(call, call->mirror->clusters[DESTINATION].records,
                         cluster_broker(call->broker), WIRE_PRODUCE,
                         (struct call_versions){FIRST_PRODUCE_WITH_IDS, INT16_MAX});
    }
    mem_free(appends->items);
}

/* Continues without a comparison, because the source or the copy no longer has the last record. */
static void continue_unverified(struct mirror *m, struct partition *p)
{
    if (mirror_partition_has_diverged(p)) {
        mirror_partition_stop(m, p, p->stop);
    } else {
        p->phase = PHASE_COPYING;
    }
}

static void on_located(struct mirror *m, const struct entry *entry, int64_t end, const char *error)
{
    struct partition *p = finish_read(entry);
    if (p != NULL && end < 0) {
        mirror_partition_fail(m, p, error);
    } else if (p != NULL) {
        /* The last append may have been committed although its response was lost. */
        p->copied_epoch = end == p->copied_end ? p->copied_epoch
                          : end == p->position ? p->position_epoch
                                               : -1;
        p->position = p->copied_end = end;
        p->position_epoch = p->copied_epoch;
        p->has_only_placeholders = end == 0;
        p->phase = end == 0 ? PHASE_COPYING : PHASE_READING_COPY;
    }
}

static void skip_deleted_offsets(struct mirror *m, struct partition *p)
{
    /* Kafka Streams deletes the records of a repartition topic as soon as it has processed them. A
     * first copy begins with the oldest records, some of which expire while it runs. Neither is a
     * loss that the destination's operator has to acknowledge. */
    bool is_repartition = mirror_topic_is_repartition(p->topic);
    if (p->has_only_placeholders || !(is_repartition || mirror_partition_is_first_copy(p))) {
        p->announced_start = p->source_start;
    }
    if (!p->has_only_placeholders && !is_repartition) {
        (void)mirror_set_text(&p->notice, TEXT_FORMAT("the source deleted offsets %" PRId64
                                                      " to %" PRId64 " before they were copied",
                                                      p->position, p->source_start - 1));
        mirror_log(m, true, "%s-%d: %s", p->topic->name, p->index, p->notice);
    }
    p->phase = PHASE_SKIPPING;
}

static void on_start_found(struct mirror *m, const struct entry *entry, int64_t start,
                           const char *error)
{
    struct partition *p = finish_read(entry);
    if (p == NULL) {
        return;
    }
    if (start < 0) {
        mirror_partition_fail(m, p, error);
        return;
    }
    p->source_start = start;
    if (start <= p->missing_offset && p->position_epoch >= 0) {
        /* Kafka gives the same error for a leader epoch that it has forgotten. */
        p->position_epoch = p->copied_epoch = -1;
        mirror_partition_restart(p);
    } else if (start <= p->missing_offset) {
        mirror_partition_diverge(
            m, p, TEXT_FORMAT("its log ends before offset %" PRId64, p->missing_offset));
    } else if (start <= p->position || mirror_partition_has_diverged(p)) {
        continue_unverified(m, p);
    } else {
        skip_deleted_offsets(m, p);
    }
}

static void match_fetched(struct call *call, const struct fetch_response *response)
{
    for (int32_t i = 0; response != NULL && i < response->responses.count; i++) {
        const struct fetch_response_response *topic = &response->responses.items[i];
        FOR_EACH_ITEM(in, topic->partitions) {
            mirror_call_match(call, topic->topic, &topic->topic_id, in->partition_index, in);
        }
    }
}

static enum kafka_error fetch_error(const struct entry *entry,
                                    const struct fetch_response *response)
{
    const struct fetch_response_partition *in = entry->response;
    if (in == NULL) {
        return response != NULL && response->error_code != KAFKA_NONE
                   ? response->error_code
                   : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return in->error_code == KAFKA_NONE && !mirror_is_valid_offset(in->high_watermark)
               ? KAFKA_OFFSET_NOT_AVAILABLE
               : in->error_code;
}

/* A broker answers a Fetch that exceeds the client's quota without any partition (KIP-219). That is
 * no failure: each partition stays in its phase, and is read again after the broker's delay. */
static bool defer_if_throttled(struct call *call, const struct fetch_response *response)
{
    if (response == NULL || response->error_code != KAFKA_NONE || response->throttle_time_ms <= 0 ||
        response->responses.count > 0) {
        return false;
    }
    FOR_EACH_ITEM(entry, call->entries) {
        struct partition *p = finish_read(entry);
        if (p != NULL) {
            p->retry_ms =
                mirror_now_ms(call->mirror) + MIN(response->throttle_time_ms, MIRROR_TIMEOUT_MS);
        }
    }
    return true;
}

static void on_copy_read(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    if (defer_if_throttled(call, result->response)) {
        return;
    }
    match_fetched(call, result->response);
    FOR_EACH_ITEM(entry, call->entries) {
        const struct fetch_response_partition *in = entry->response;
        enum kafka_error error = fetch_error(entry, result->response);
        struct partition *p = finish_read(entry);
        if (p == NULL) {
            continue;
        }
        if (error == KAFKA_OFFSET_OUT_OF_RANGE) {
            continue_unverified(m, p);
        } else if (error != KAFKA_NONE) {
            fail_on(m, DESTINATION, p, "read", MIRROR_ERROR_TEXT(result, error));
        } else if (!continuity_take_fingerprint(in->records, p->position, &p->fingerprint)) {
            /* The response was full, unless the partition came first. */
            if (entry->order == 0) {
                fail_on(m, DESTINATION, p, "read", "it does not return the copy's last batch");
            }
        } else if (p->fingerprint.kind == FINGERPRINT_NONE) {
            p->has_only_placeholders = in->log_start_offset == 0 && !p->topic->is_compacted &&
                                       mirror_partition_is_first_copy(p);
            continue_unverified(m, p);
        } else {
            p->phase = PHASE_COMPARING;
        }
    }
}

static void compare_with_source(struct mirror *m, struct partition *p,
                                const struct fetch_response_partition *in)
{
    enum continuity continuity = continuity_compare(&p->fingerprint, in->records);
    if (continuity == CONTINUITY_SAME) {
        p->phase = PHASE_COPYING;
    } else if (continuity == CONTINUITY_ABSENT && p->topic->is_compacted) {
        continue_unverified(m, p);
    } else if (continuity != CONTINUITY_NO_BATCH) {
        mirror_partition_diverge(m, p,
                                 TEXT_FORMAT("it has %s record at offset %" PRId64,
                                             continuity == CONTINUITY_ABSENT ? "no" : "another",
                                             p->fingerprint.offset));
    }
}

static void copy_records(struct call_set *appends, struct mirror *m, struct partition *p,
                         const struct fetch_response_partition *in)
{
    LOCAL_BYTES(records);
    struct translation t;
    struct err_text text;
    if (p->has_only_placeholders) {
        p->announced_start = MIN(p->source_start, p->position);
    }
    if (in->records.size > 0) {
        /* Markers are rarely larger than what they replace, so this avoids all copying. */
        bytes_extend(&records, (size_t)in->records.size + 4 * BATCH_HEADER_BYTES);
        records.size = 0;
    }
    if (translate_batches(in, p->position, &records, &t, &text) != ERR_NONE) {
        mirror_partition_stop(m, p, text.text);
    } else if (records.size > 0) {
        if (!topic_changes_admit_records(m, p->topic, &records)) {
            return;
        }
        if (p->position < p->first_copy_end) {
            token_bucket_take(&m->first_copy_bytes, in->records.size);
        }
        p->has_only_placeholders = false;
        add_append(appends, m, p, &records, t);
    } else if (p->append_count == 0 && p->position >= p->source_stable_end) {
        mirror_partition_succeed(m, p);
    }
}

/* Returns false, and changes the partition's phase, unless the source has committed all of the
 * copy.
 *
 * A low high watermark is no evidence of a loss, however long it lasts. The copy ends at 1690 when
 * both of the source's replicas crash. One returns with all records, but with the high watermark
 * 1370 of its checkpoint, which stays until the other one is back. Only a log that ends before 1690
 * refuses a Fetch from there as out of range. */
static bool check_source_end(struct mirror *m, struct partition *p,
                             const struct fetch_response_partition *in)
{
    /* The leader says where the epoch of the last copied batch ends in its own log (KIP-320). */
    int64_t epoch_end = in->diverging_epoch.end_offset;
    if (epoch_end >= 0 && epoch_end < p->position) {
        mirror_partition_diverge(
            m, p,
            TEXT_FORMAT("a new leader has replaced its records from offset %" PRId64, epoch_end));
    } else if (epoch_end >= 0) {
        /* Compaction can hide a whole epoch from a new replica. */
        p->position_epoch = p->copied_epoch = -1;
        mirror_partition_restart(p);
    } else if (in->high_watermark >= p->position && p->phase == PHASE_PROBING) {
        mirror_partition_restart(p); /* The last record has not been compared yet. */
    } else if (in->high_watermark >= p->position) {
        return true;
    } else if (p->phase == PHASE_COMPARING) {
        p->phase = PHASE_PROBING;
    } else {
        fail_on(m, SOURCE, p, "read",
                TEXT_FORMAT("its high watermark is %" PRId64 ", below the copy's end at %" PRId64
                            ", as after a crash of several replicas; start the partition's other "
                            "replicas there",
                            in->high_watermark, p->position));
    }
    return false;
}

static void take_fetched(struct call_set *appends, struct mirror *m, struct partition *p,
                         const struct fetch_response_partition *in)
{
    if (!check_source_end(m, p, in)) {
        return;
    }
    p->source_start = MAX(in->log_start_offset, 0);
    p->source_end = in->high_watermark;
    p->source_stable_end = in->last_stable_offset >= 0 ? in->last_stable_offset : p->source_end;
    p->seen_ms = mirror_now_ms(m);
    if (p->first_copy_end < 0) {
        p->first_copy_end = p->source_stable_end;
    }
    if (p->phase == PHASE_COMPARING) {
        bool needs_epoch_check = p->position_epoch >= 0;
        compare_with_source(m, p, in);
        if (p->phase != PHASE_COPYING || needs_epoch_check) {
            return; /* Only a Fetch from `position` can carry that position's epoch. */
        }
    }
    mirror_partition_advance(m, p);
    if (p->leaders[DESTINATION].id >= 0) {
        copy_records(appends, m, p, in);
    }
}

/* Handles a partition that the source has answered. Returns true if its position has advanced. */
static bool take_entry(struct call_set *appends, struct mirror *m, const struct entry *entry)
{
    struct partition *p = entry->partition;
    const struct fetch_response_partition *in = entry->response;
    int64_t position = p->position;
    enum phase phase = p->phase;
    take_fetched(appends, m, p, in);
    /* The first partition with records gets a whole batch. Without a pause, a source that breaks
     * this rule would be asked in a tight loop. */
    if (entry->order == 0 && in->records.size > 0 && p->position == position && p->phase == phase &&
        p->generation == entry->generation && p->leaders[DESTINATION].id >= 0) {
        fail_on(m, SOURCE, p, "read",
                TEXT_FORMAT("it returns no usable batch at offset %" PRId64, entry->offset));
    }
    return p->position != position;
}

static void on_fetched(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    struct call_set appends = {0};
    const struct entry *starved = NULL;
    struct link *link = find_link(m, SOURCE, call->broker);
    link->is_fetching = false;
    if (defer_if_throttled(call, result->response)) {
        return;
    }
    match_fetched(call, result->response);
    FOR_EACH_ITEM(entry, call->entries) {
        enum kafka_error error = fetch_error(entry, result->response);
        struct partition *p = finish_read(entry);
        if (p != NULL && error == KAFKA_OFFSET_OUT_OF_RANGE) {
            p->missing_offset = entry->offset;
            p->phase = PHASE_FINDING_START;
        } else if (p != NULL && error != KAFKA_NONE) {
            fail_on(m, SOURCE, p, "read", MIRROR_ERROR_TEXT(result, error));
        } else if (p != NULL) {
            bool has_advanced = take_entry(&appends, m, entry);
            if (entry->order > 0 && !has_advanced && entry->offset < p->source_stable_end &&
                (starved == NULL || entry->order < starved->order)) {
                starved = entry;
            }
        }
    }
    /* A Fetch costs both sides time for each partition. On a short link, a trickle of records to
     * 1,000 partitions would otherwise keep a third of a core busy, and the source as well. */
    bool is_trickle =
        result->frame != NULL && result->frame->size < TRICKLE_BYTES && starved == NULL;
    link->next_fetch_ms =
        mirror_now_ms(m) + (is_trickle ? call->entries.count / PARTITIONS_PER_PAUSE_MS : 0);
    /* A broker fills its response in the order of the request, and exceeds the size limit only for
     * the first batch. The first partition that got nothing therefore comes first next time. */
    link->first = starved != NULL ? starved->partition->slot : link->first;
    send_appends(&appends);
}

static const void *build_fetch(struct call *call, int16_t version)
{
    struct fetch_request *body = call->body;
    for (int32_t i = 0; version < FIRST_FETCH_WITH_EPOCH && i < body->topics.count; i++) {
        FOR_EACH_MUTABLE(out, body->topics.items[i].partitions.items,
                         body->topics.items[i].partitions.count) {
            out->last_fetched_epoch = -1;
        }
    }
    return body;
}

static void send_fetch(struct call *call, struct admin_client *client, int32_t wait_ms)
{
    struct fetch_request *body = MIRROR_CALL_BODY(call, fetch_request);
    body->max_wait_ms = wait_ms;
    body->min_bytes = 1;
    body->max_bytes = MIRROR_FETCH_BYTES;
    body->isolation_level = 1;
    struct call_versions versions = ANY_VERSION;
    struct fetch_request_topic *topic = NULL;
    FOR_EACH_ITEM(entry, call->entries) {
        struct partition *p = entry->partition;
        if (topic == NULL || mirror_entry_starts_topic(call, entry)) {
            topic = PUSH_ITEM(&call->arena, body->topics);
            topic->topic = wire_str(p->topic->name);
            topic->topic_id = entry->topic_id;
        }
        bool is_limited = call->side == SOURCE && mirror_partition_is_first_copy(p);
        *PUSH_ITEM(&call->arena, topic->partitions) = (struct fetch_request_partition){
            .partition = p->index,
            .current_leader_epoch = p->leaders[call->side].epoch,
            .fetch_offset = entry->offset,
            .last_fetched_epoch = entry->epoch,
            .log_start_offset = -1,
            .partition_max_bytes =
                is_limited
                    ? (int32_t)MIN(call->mirror->options.first_copy_rate / 4 + 1, p->fetch_bytes)
                    : p->fetch_bytes,
            .high_watermark = INT64_MAX};
        versions.max = uuid_is_zero(&entry->topic_id) ? LAST_FETCH_WITH_NAMES : versions.max;
        p->is_reading = true;
    }
    call->build_body = build_fetch;
    mirror_call_send(call, client, cluster_broker(call->broker), WIRE_FETCH, versions);
}

static bool is_ready(const struct mirror *m, const struct partition *p)
{
    return mirror_partition_is_mirrored(p) && !p->topic->awaits_settings && !p->is_reading &&
           p->retry_ms <= mirror_now_ms(m) && p->leaders[SOURCE].id >= 0 &&
           p->leaders[DESTINATION].id >= 0;
}

static void fetch_from(struct mirror *m, struct link *link, bool may_copy_first)
{
    struct call_set fetches = {0};
    bool has_left_out = false;
    for (size_t i = 0; i < m->partition_count; i++) {
        struct partition *p = m->partitions[(link->first + i) % m->partition_count];
        if (p->leaders[SOURCE].id != link->broker || !mirror_partition_is_mirrored(p)) {
            continue;
        }
        bool is_fetched =
            p->phase == PHASE_COMPARING || p->phase == PHASE_PROBING || p->phase == PHASE_COPYING;
        if (!is_ready(m, p) || !is_fetched ||
            (p->position < p->first_copy_end && !may_copy_first) ||
            find_link(m, DESTINATION, p->leaders[DESTINATION].id)->pending_bytes >=
                PENDING_BYTES_MAX) {
            has_left_out |= p->retry_ms - mirror_now_ms(m) < FETCH_WAIT_MS;
            continue;
        }
        struct entry *entry = mirror_calls_add(&fetches, m, SOURCE, p);
        entry->offset = p->phase == PHASE_COMPARING ? p->fingerprint.offset : p->position;
        entry->epoch = p->phase == PHASE_COMPARING ? -1 : p->position_epoch;
    }
    if (fetches.count > 0) {
        link->is_fetching = true;
        fetches.items[0]->done = on_fetched;
        send_fetch(fetches.items[0], m->clusters[SOURCE].records,
                   has_left_out ? SHORT_FETCH_WAIT_MS : FETCH_WAIT_MS);
    }
    mem_free(fetches.items);
}

/* The leader moves the log's start only over committed placeholders, so records wait for them. */
static void skip_further(struct call_set *appends, struct mirror *m, struct partition *p)
{
    int64_t end = MIN(p->source_start, p->position + MIRROR_APPEND_OFFSETS_MAX);
    if (p->position < end) {
        LOCAL_BYTES(placeholder);
        mirror_append_placeholder(&placeholder, p->position, end);
        add_append(appends, m, p, &placeholder, (struct translation){end, -1});
    } else {
        p->phase = PHASE_COPYING;
    }
}

static void fail_without_leader(struct mirror *m, struct partition *p)
{
    enum side side = p->leaders[SOURCE].id < 0 ? SOURCE : DESTINATION;
    if (mirror_partition_is_mirrored(p) && p->leaders[side].id < 0 &&
        p->retry_ms <= mirror_now_ms(m)) {
        bool exists = p->index < p->topic->sides[side].partition_count;
        fail_on(m, side, p, "reach",
                exists ? "the partition has no leader"
                       : text_or(p->topic->problem, "it lacks the partition"));
    }
}

void mirror_copy(struct mirror *m)
{
    struct call_set ends = {0};
    struct call_set copies = {0};
    struct call_set starts = {0};
    struct call_set appends = {0};
    for (size_t i = 0; i < m->partition_count; i++) {
        struct partition *p = m->partitions[i];
        fail_without_leader(m, p);
        /* Outstanding appends may still move the destination's end. */
        if (!is_ready(m, p) || p->append_count > 0) {
            continue;
        }
        if (p->phase == PHASE_LOCATING) {
            (void)mirror_calls_add(&ends, m, DESTINATION, p);
            p->is_reading = true;
        } else if (p->phase == PHASE_READING_COPY && m->may_write) {
            mirror_calls_add(&copies, m, DESTINATION, p)->offset = p->position - 1;
        } else if (p->phase == PHASE_FINDING_START) {
            (void)mirror_calls_add(&starts, m, SOURCE, p);
            p->is_reading = true;
        } else if (p->phase == PHASE_SKIPPING) {
            skip_further(&appends, m, p);
        }
    }
    mirror_list_offsets(&ends, NULL, OFFSET_END, on_located);
    mirror_list_offsets(&starts, NULL, OFFSET_START, on_start_found);
    for (size_t i = 0; i < copies.count; i++) {
        copies.items[i]->done = on_copy_read;
        send_fetch(copies.items[i], m->clusters[DESTINATION].control, FETCH_WAIT_MS);
    }
    mem_free(copies.items);
    send_appends(&appends);

    bool may_copy_first = token_bucket_charge(&m->first_copy_bytes, 0, mirror_now_ms(m)) == 0;
    for (size_t i = 0; m->may_write && i < m->clusters[SOURCE].broker_count; i++) {
        struct link *link = find_link(m, SOURCE, m->clusters[SOURCE].brokers[i]);
        if (!link->is_fetching && link->next_fetch_ms <= mirror_now_ms(m)) {
            fetch_from(m, link, may_copy_first);
        }
    }
}
