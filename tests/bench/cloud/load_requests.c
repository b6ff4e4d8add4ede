/* Builds the requests of bench_load, and reads their responses. Producers are idempotent and use
 * acks=all. Offsets are committed, and records acquired, without a group membership. */
#include "tests/bench/cloud/load_requests.h"

#include <err.h>
#include <time.h>

#include "common/wire/messages/end_txn.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/share_fetch.h"

void load_prepare_batches(struct load_workload *workload)
{
    AUTO_FREE uint8_t *text = mem_alloc((size_t)workload->record_bytes);
    memset(text, 'x', (size_t)workload->record_bytes);
    struct wire_bytes no_key = {NULL, -1};
    struct wire_bytes value = {text, workload->record_bytes};
    struct batch_builder builder;
    batch_builder_init(&builder);
    for (int copy = 0; copy < workload->max_batches; copy++) {
        for (int i = 0; i < workload->records; i++) {
            batch_builder_add(&builder, 0, no_key, value, NULL, 0);
        }
        enum err error = batch_build(&builder, &workload->batches, NULL);
        ASSERT(error == ERR_NONE);
    }
    batch_builder_free(&builder);
    enum err error =
        batch_parse(workload->batches.data, workload->batches.size, &workload->header, NULL);
    ASSERT(error == ERR_NONE);
}

static void add_batches(struct load_session *session, int batches, struct produce_request *request,
                        struct arena *arena)
{
    request->acks = -1;
    request->timeout_ms = 30000;
    ITEMS_NEW(arena, request->topic_data, 1);
    struct produce_request_topic *topic = request->topic_data.items;
    topic->name = wire_str(session->workload->topic);
    ITEMS_NEW(arena, topic->partition_data, batches);
    struct batch header = session->workload->header;
    header.base_timestamp = header.max_timestamp = (int64_t)time(NULL) * 1000;
    header.producer_id = session->producer_id;
    header.producer_epoch = (int16_t)session->epoch;
    if (request->transactional_id.size >= 0) {
        header.attributes |= BATCH_TRANSACTIONAL;
    }
    for (int i = 0; i < batches; i++) {
        struct load_partition *partition = &session->partitions[session->next_partition];
        session->next_partition = (session->next_partition + 1) % session->partition_count;
        header.base_sequence = (int32_t)partition->position;
        partition->position += header.records_count;
        uint8_t *batch = session->workload->batches.data + (size_t)i * header.size;
        batch_write_header(batch, &header);
        topic->partition_data.items[i] = (struct produce_request_partition){
            .index = partition->index, .records = {.data = batch, .size = (int32_t)header.size}};
    }
}

static void build_produce(struct load_session *session, int batches, void *body,
                          struct arena *arena)
{
    struct produce_request *request = body;
    request->transactional_id = WIRE_STR_NULL;
    add_batches(session, batches, request, arena);
}

static enum kafka_error read_produce(struct load_session *session, const void *body, int64_t *bytes)
{
    const struct produce_response *response = body;
    ASSERT(response->responses.count == 1);
    const struct produce_response_response *topic = response->responses.items;
    for (int i = 0; i < topic->partition_responses.count; i++) {
        if (topic->partition_responses.items[i].error_code != KAFKA_NONE) {
            return topic->partition_responses.items[i].error_code;
        }
        *bytes += (int64_t)session->workload->records * session->workload->record_bytes;
    }
    return KAFKA_NONE;
}

/* A transaction is one Produce request, which adds its partitions, and an EndTxn request, which
 * starts a new producer epoch (KIP-890). The sequence numbers therefore always begin at 0. */
static void build_transaction(struct load_session *session, int batches, void *body,
                              struct arena *arena)
{
    struct produce_request *request = body;
    request->transactional_id = wire_str(session->group);
    FOR_EACH_MUTABLE(partition, session->partitions, session->partition_count) {
        partition->position = 0;
    }
    add_batches(session, batches, request, arena);
}

static enum kafka_error read_transaction(struct load_session *session, const void *body,
                                         UNUSED int64_t *bytes)
{
    int64_t uncommitted_bytes = 0;
    enum kafka_error error = read_produce(session, body, &uncommitted_bytes);
    session->api = error == KAFKA_NONE ? load_find_api("end-transaction") : session->api;
    return error;
}

static void build_end_transaction(struct load_session *session, UNUSED int batches, void *body,
                                  UNUSED struct arena *arena)
{
    *(struct end_txn_request *)body =
        (struct end_txn_request){.transactional_id = wire_str(session->group),
                                 .producer_id = session->producer_id,
                                 .producer_epoch = (int16_t)session->epoch,
                                 .committed = true};
}

static enum kafka_error read_end_transaction(struct load_session *session, const void *body,
                                             int64_t *bytes)
{
    const struct end_txn_response *response = body;
    const struct load_workload *workload = session->workload;
    if (response->error_code == KAFKA_NONE) {
        session->producer_id = response->producer_id;
        session->epoch = response->producer_epoch;
        session->api = load_find_api("transact");
        *bytes += (int64_t)MIN(workload->max_batches, session->partition_count) *
                  workload->records * workload->record_bytes;
    }
    return response->error_code;
}

static void build_fetch(struct load_session *session, int batches, void *body, struct arena *arena)
{
    (void)batches;
    struct fetch_request *request = body;
    request->max_wait_ms = session->workload->max_wait_ms;
    request->min_bytes = session->workload->min_bytes;
    request->max_bytes = 50 << 20;
    if (session->workload->uses_session) {
        request->session_id = session->fetch_session_id;
        request->session_epoch = session->epoch;
    }
    ITEMS_NEW(arena, request->topics, 1);
    struct fetch_request_topic *topic = request->topics.items;
    topic->topic = wire_str(session->workload->topic);
    ITEMS_RESERVE(arena, topic->partitions, session->partition_count);
    FOR_EACH_MUTABLE(wanted, session->partitions, session->partition_count) {
        if (session->fetch_session_id == 0 || wanted->has_moved) {
            struct fetch_request_partition *partition =
                &topic->partitions.items[topic->partitions.count++];
            wire_struct_defaults(&wire_struct_fetch_request_partition, partition);
            partition->partition = wanted->index;
            partition->fetch_offset = wanted->position;
            partition->partition_max_bytes = 1 << 20;
        }
        wanted->has_moved = false;
    }
    request->topics.count = topic->partitions.count > 0;
}

/* Moves the fetch offset past the complete batches, and returns their size. */
static int32_t consume_batches(struct load_partition *partition, struct wire_records records)
{
    int32_t at = 0;
    struct batch batch;
    while (at < records.size &&
           batch_parse(records.data + at, (size_t)(records.size - at), &batch, NULL) == ERR_NONE) {
        partition->position = batch_next_offset(&batch);
        partition->has_moved = true;
        at += (int32_t)batch.size;
    }
    return at;
}

static enum kafka_error read_fetch(struct load_session *session, const void *body, int64_t *bytes)
{
    const struct fetch_response *response = body;
    if (response->error_code != KAFKA_NONE) {
        return response->error_code;
    }
    session->fetch_session_id = response->session_id; /* 0 if the broker has refused a session */
    session->epoch = response->session_id != 0 ? session->epoch + 1 : 0;
    bool is_at_end = true;
    FOR_EACH_ITEM(topic, response->responses) {
        FOR_EACH_ITEM(fetched, topic->partitions) {
            if (fetched->error_code != KAFKA_NONE) {
                return fetched->error_code;
            }
            int slot = FIND_INDEX(i, session->partition_count,
                                  session->partitions[i].index == fetched->partition_index);
            ASSERT(slot >= 0);
            struct load_partition *partition = &session->partitions[slot];
            *bytes += consume_batches(partition, fetched->records);
            if (partition->position < fetched->high_watermark) {
                is_at_end = false;
            } else if (session->workload->rewinds_at_end) {
                partition->position = 0;
            }
        }
    }
    session->is_finished = is_at_end && session->workload->stops_at_end;
    return KAFKA_NONE;
}

/* Asks for one record, and accepts those of the previous response (KIP-932). */
static void build_share_fetch(struct load_session *session, UNUSED int batches, void *body,
                              struct arena *arena)
{
    static int8_t accept = 1;
    enum { MEMBER_ID_BYTES = 24 };
    struct share_fetch_request *request = body;
    char *member_id = arena_alloc(arena, MEMBER_ID_BYTES);
    snprintf(member_id, MEMBER_ID_BYTES, "m%" PRId64, session->producer_id);
    request->group_id = wire_str(session->group);
    request->member_id = wire_str(member_id);
    request->share_session_epoch = session->epoch++;
    request->max_wait_ms = session->workload->max_wait_ms;
    request->min_bytes = session->workload->min_bytes;
    /* With the default of 50 MiB, Kafka 4.4.0 takes 0.25 s for each request to a long backlog of
     * one-record batches. */
    request->max_bytes = 4096;
    request->max_records = request->batch_size = 1;
    ITEMS_NEW(arena, request->topics, 1);
    struct share_fetch_request_topic *topic = request->topics.items;
    if (!uuid_parse(session->workload->topic, &topic->topic_id)) {
        errx(2, "expected a topic id, got: %s", session->workload->topic);
    }
    ITEMS_NEW(arena, topic->partitions, 1);
    struct share_fetch_request_partition *partition = topic->partitions.items;
    partition->partition_index = session->partitions[0].index;
    if (session->acquired_count > 0) {
        ITEMS_NEW(arena, partition->acknowledgement_batches, 1);
        *partition->acknowledgement_batches.items =
            (struct share_fetch_request_acknowledgement_batch){
                .first_offset = session->first_acquired,
                .last_offset = session->first_acquired + session->acquired_count - 1,
                .acknowledge_types = {&accept, 1}};
    }
}

/* Counts the bytes of the records that the request has acknowledged. */
static enum kafka_error read_share_fetch(struct load_session *session, const void *body,
                                         int64_t *bytes)
{
    const struct share_fetch_response *response = body;
    int64_t acknowledged_count = session->acquired_count;
    session->acquired_count = 0;
    if (response->error_code != KAFKA_NONE || response->responses.count == 0) {
        return response->error_code;
    }
    ASSERT(response->responses.items->partitions.count == 1);
    const struct share_fetch_response_partition *partition =
        response->responses.items->partitions.items;
    if (partition->acknowledge_error_code != KAFKA_NONE) {
        return partition->acknowledge_error_code;
    }
    *bytes += acknowledged_count * session->workload->record_bytes;
    ASSERT(partition->acquired_records.count <= 1);
    FOR_EACH_ITEM(acquired, partition->acquired_records) {
        session->first_acquired = acquired->first_offset;
        session->acquired_count = acquired->last_offset + 1 - acquired->first_offset;
    }
    return partition->error_code;
}

static void build_commit(struct load_session *session, int batches, void *body, struct arena *arena)
{
    (void)batches;
    struct offset_commit_request *request = body;
    request->group_id = wire_str(session->group);
    ITEMS_NEW(arena, request->topics, 1);
    struct offset_commit_request_topic *topic = request->topics.items;
    topic->name = wire_str(session->workload->topic);
    ITEMS_NEW(arena, topic->partitions, session->partition_count);
    for (int i = 0; i < session->partition_count; i++) {
        topic->partitions.items[i] = (struct offset_commit_request_partition){
            .partition_index = session->partitions[i].index,
            .committed_offset = ++session->partitions[i].position,
            .committed_leader_epoch = -1,
            .committed_metadata = wire_str("")};
    }
}

static enum kafka_error read_commit(struct load_session *session, const void *body, int64_t *bytes)
{
    (void)bytes;
    const struct offset_commit_response *response = body;
    const struct offset_commit_response_topic *topic = response->topics.items;
    ASSERT(response->topics.count == 1 && topic->partitions.count == session->partition_count);
    for (int i = 0; i < topic->partitions.count; i++) {
        if (topic->partitions.items[i].error_code != KAFKA_NONE) {
            return topic->partitions.items[i].error_code;
        }
    }
    return KAFKA_NONE;
}

static void build_metadata(UNUSED struct load_session *session, UNUSED int batches, void *body,
                           UNUSED struct arena *arena)
{
    struct metadata_request *request = body;
    request->topics.count = -1; /* all topics */
    request->allow_auto_topic_creation = false;
}

static enum kafka_error read_metadata(UNUSED struct load_session *session, const void *body,
                                      UNUSED int64_t *bytes)
{
    const struct metadata_response *response = body;
    ASSERT(response->topics.count > 0);
    for (int i = 0; i < response->topics.count; i++) {
        if (response->topics.items[i].error_code != KAFKA_NONE) {
            return response->topics.items[i].error_code;
        }
    }
    return KAFKA_NONE;
}

const struct load_api *load_find_api(const char *name)
{
    static const struct load_api apis[] = {
        {"produce", WIRE_PRODUCE, 12, build_produce, read_produce},
        {"transact", WIRE_PRODUCE, 12, build_transaction, read_transaction},
        {"end-transaction", WIRE_END_TXN, 5, build_end_transaction, read_end_transaction},
        {"fetch", WIRE_FETCH, 11, build_fetch, read_fetch},
        {"share", WIRE_SHARE_FETCH, 1, build_share_fetch, read_share_fetch},
        {"commit", WIRE_OFFSET_COMMIT, 7, build_commit, read_commit},
        {"metadata", WIRE_METADATA, 12, build_metadata, read_metadata},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(apis); i++) {
        if (strcmp(apis[i].name, name) == 0) {
            return &apis[i];
        }
    }
    return NULL;
}
