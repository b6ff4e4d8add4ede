/* Builds the requests of bench_load, and reads their responses. Producers are idempotent and use
 * acks=all. Consumers have no fetch session, and offsets are committed without a membership. */
#include "tests/bench/cloud/load_requests.h"

#include <time.h>

#include "common/wire/messages/fetch.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/produce.h"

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

static void build_produce(struct load_session *session, int batches, void *body,
                          struct arena *arena)
{
    struct produce_request *request = body;
    request->transactional_id = WIRE_STR_NULL;
    request->acks = -1;
    request->timeout_ms = 30000;
    ITEMS_NEW(arena, request->topic_data, 1);
    struct produce_request_topic *topic = request->topic_data.items;
    topic->name = wire_str(session->workload->topic);
    ITEMS_NEW(arena, topic->partition_data, batches);
    struct batch header = session->workload->header;
    header.base_timestamp = header.max_timestamp = (int64_t)time(NULL) * 1000;
    header.producer_id = session->producer_id;
    header.producer_epoch = 0;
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

static void build_fetch(struct load_session *session, int batches, void *body, struct arena *arena)
{
    (void)batches;
    struct fetch_request *request = body;
    request->max_wait_ms = session->workload->max_wait_ms;
    request->min_bytes = 1;
    request->max_bytes = 50 << 20;
    ITEMS_NEW(arena, request->topics, 1);
    struct fetch_request_topic *topic = request->topics.items;
    topic->topic = wire_str(session->workload->topic);
    ITEMS_NEW(arena, topic->partitions, session->partition_count);
    for (int i = 0; i < session->partition_count; i++) {
        struct fetch_request_partition *partition = &topic->partitions.items[i];
        wire_struct_defaults(&wire_struct_fetch_request_partition, partition);
        partition->partition = session->partitions[i].index;
        partition->fetch_offset = session->partitions[i].position;
        partition->partition_max_bytes = 1 << 20;
    }
}

/* Moves the fetch offset past the complete batches, and returns their size. */
static int32_t consume_batches(struct load_partition *partition, struct wire_records records)
{
    int32_t at = 0;
    struct batch batch;
    while (at < records.size &&
           batch_parse(records.data + at, (size_t)(records.size - at), &batch, NULL) == ERR_NONE) {
        partition->position = batch_next_offset(&batch);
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
    const struct fetch_response_response *topic = response->responses.items;
    ASSERT(response->responses.count == 1 && topic->partitions.count == session->partition_count);
    bool is_at_end = true;
    for (int i = 0; i < session->partition_count; i++) {
        const struct fetch_response_partition *fetched = &topic->partitions.items[i];
        if (fetched->error_code != KAFKA_NONE) {
            return fetched->error_code;
        }
        ASSERT(fetched->partition_index == session->partitions[i].index);
        *bytes += consume_batches(&session->partitions[i], fetched->records);
        if (session->partitions[i].position < fetched->high_watermark) {
            is_at_end = false;
        } else if (session->workload->rewinds_at_end) {
            session->partitions[i].position = 0;
        }
    }
    session->is_finished = is_at_end && session->workload->stops_at_end;
    return KAFKA_NONE;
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
        {"fetch", WIRE_FETCH, 11, build_fetch, read_fetch},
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
