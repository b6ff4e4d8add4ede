/* Request handlers of the simulated cluster: Fetch (delayed as in broker/api) and ListOffsets on
 * the brokers, and AlterPartition on the controller. */
#include "common/base/arena.h"
#include "tests/unit/replica/cluster_fixture.h"

struct delayed_fetch;

struct delayed_partition {
    struct delayed_fetch *delayed;
    const struct fetch_request_partition *requested;
    struct uuid topic_id;
    struct fetch_response_partition *out;
    struct replica_fetch fetch;
    struct replica_watch watch;
    struct buf *bytes;
};

struct delayed_fetch {
    struct list node;
    struct inbound *inbound;
    struct env *env;
    int16_t version;
    int32_t correlation;
    struct buf *frame;
    struct arena arena;
    struct fetch_request request;
    struct fetch_response response;
    struct delayed_partition *parts;
    int32_t count;
    int32_t next;
    bool passing;
    bool reading;
    bool expired;
    /* True if the Fetch response can be sent now, because it has records, an error or new
     * offsets. */
    bool ready;
    struct log_read read;
    struct env_timer timer;
    struct env_post recheck;
};

static void delayed_fetch_free(struct delayed_fetch *p)
{
    for (int32_t i = 0; i < p->count; i++) {
        replica_watch_cancel(&p->parts[i].watch);
        buf_unref(p->parts[i].bytes);
    }
    env_timer_cancel(p->env, &p->timer);
    env_post_cancel(p->env, &p->recheck);
    list_remove(&p->node);
    buf_unref(p->frame);
    arena_free(&p->arena);
    mem_free(p);
}

void cluster_drop_delayed(struct list *delayed)
{
    while (!list_empty(delayed)) {
        struct delayed_fetch *p = CONTAINER_OF(delayed->next, struct delayed_fetch, node);
        if (p->reading) {
            log_read_cancel(&p->read);
        }
        delayed_fetch_free(p);
    }
}

static void respond(struct delayed_fetch *p)
{
    struct cluster *c = cluster_inbound_node(p->inbound)->cluster;
    for (int32_t i = 0; i < p->count; i++) {
        struct delayed_partition *part = &p->parts[i];
        c->counts.diverging += part->out->diverging_epoch.epoch >= 0;
        c->counts.out_of_range += part->out->error_code == KAFKA_OFFSET_OUT_OF_RANGE;
        part->out->records.data = part->bytes != NULL ? part->bytes->data : NULL;
        part->out->records.size = part->bytes != NULL ? (int32_t)part->bytes->size : 0;
    }
    cluster_respond(p->inbound, p->correlation, WIRE_FETCH, p->version, &p->response);
    delayed_fetch_free(p);
}

static void continue_pass(struct delayed_fetch *p);

static void apply_read(struct delayed_fetch *p)
{
    struct delayed_partition *part = &p->parts[p->next];
    if (p->read.error == ERR_NONE && p->read.bytes != NULL) {
        part->bytes = p->read.bytes;
        p->ready = true;
    } else if (p->read.error != ERR_NONE) {
        part->out->error_code = p->read.error == ERR_OUT_OF_RANGE ? KAFKA_OFFSET_OUT_OF_RANGE
                                                                  : KAFKA_KAFKA_STORAGE_ERROR;
        p->ready = true;
    }
    env_file_unref(p->read.file);
    p->read.file = NULL;
    p->read.bytes = NULL;
}

static void on_read(struct log_read *read)
{
    struct delayed_fetch *p = CONTAINER_OF(read, struct delayed_fetch, read);
    p->reading = false;
    apply_read(p);
    p->next++;
    continue_pass(p);
}

/* Fills in one partition of the Fetch response. Returns true if there are records to read for
 * it. */
static bool evaluate_partition(struct delayed_fetch *p, struct delayed_partition *part,
                               struct replica *replica)
{
    struct fetch_response_partition *out = part->out;
    struct replica_fetch *fetch = &part->fetch;
    wire_struct_defaults(&wire_struct_fetch_response_partition, out);
    out->partition_index = part->requested->partition;
    buf_unref(part->bytes);
    part->bytes = NULL;
    if (replica == NULL) {
        out->error_code = KAFKA_UNKNOWN_TOPIC_ID;
        p->ready = true;
        return false;
    }
    fetch->replica_id = p->request.replica_state.replica_id;
    fetch->broker_epoch = p->request.replica_state.replica_epoch;
    fetch->current_leader_epoch = part->requested->current_leader_epoch;
    fetch->fetch_offset = part->requested->fetch_offset;
    fetch->last_fetched_epoch = part->requested->last_fetched_epoch;
    fetch->log_start_offset = part->requested->log_start_offset;
    fetch->known_high_watermark = part->requested->high_watermark;
    fetch->known_log_start = INT64_MAX;
    bool more = replica_follower_fetch(replica, fetch);
    out->error_code = fetch->error;
    out->high_watermark = fetch->high_watermark;
    out->last_stable_offset = fetch->high_watermark;
    out->log_start_offset = fetch->leader_log_start_offset;
    out->diverging_epoch.epoch = fetch->diverging_epoch;
    out->diverging_epoch.end_offset = fetch->diverging_end_offset;
    p->ready = p->ready || fetch->error != KAFKA_NONE || fetch->diverging_epoch >= 0 ||
               fetch->offsets_changed;
    return more;
}

static void end_pass(struct delayed_fetch *p)
{
    struct node *node = cluster_inbound_node(p->inbound);
    p->passing = false;
    if (p->ready || p->expired) {
        respond(p);
        return;
    }
    for (int32_t i = 0; i < p->count; i++) {
        struct delayed_partition *part = &p->parts[i];
        struct replica *replica =
            replicas_find(node->replicas, &part->topic_id, part->requested->partition);
        if (replica != NULL) {
            replica_watch(replica, &part->watch);
        }
    }
}

static void continue_pass(struct delayed_fetch *p)
{
    struct node *node = cluster_inbound_node(p->inbound);
    for (; p->next < p->count; p->next++) {
        struct delayed_partition *part = &p->parts[p->next];
        struct replica *replica =
            replicas_find(node->replicas, &part->topic_id, part->requested->partition);
        if (!evaluate_partition(p, part, replica)) {
            continue;
        }
        p->read = (struct log_read){.offset = part->fetch.fetch_offset,
                                    .limit_offset = part->fetch.limit_offset,
                                    .max_bytes = (uint32_t)part->requested->partition_max_bytes,
                                    .min_one_batch = true,
                                    .want_bytes = true,
                                    .done = on_read};
        if (!log_read(replica_log(replica), &p->read)) {
            p->reading = true;
            return;
        }
        apply_read(p);
    }
    end_pass(p);
}

static void run_pass(struct delayed_fetch *p)
{
    for (int32_t i = 0; i < p->count; i++) {
        replica_watch_cancel(&p->parts[i].watch);
    }
    p->passing = true;
    p->ready = false;
    p->next = 0;
    continue_pass(p);
}

static void on_watch(struct replica_watch *watch)
{
    struct delayed_fetch *p = CONTAINER_OF(watch, struct delayed_partition, watch)->delayed;
    env_post(p->env, &p->recheck);
}

static void on_recheck(struct env_post *post)
{
    struct delayed_fetch *p = CONTAINER_OF(post, struct delayed_fetch, recheck);
    if (!p->passing) {
        run_pass(p);
    }
}

static void on_timeout(struct env_timer *timer)
{
    struct delayed_fetch *p = CONTAINER_OF(timer, struct delayed_fetch, timer);
    p->expired = true;
    if (!p->passing) {
        run_pass(p);
    }
}

static void init_response(struct delayed_fetch *p)
{
    for (int32_t i = 0; i < p->request.topics.count; i++) {
        p->count += p->request.topics.items[i].partitions.count;
    }
    p->parts = arena_array(&p->arena, (size_t)p->count, sizeof *p->parts);
    p->response.responses.count = p->request.topics.count;
    p->response.responses.items = arena_array(&p->arena, (size_t)p->request.topics.count,
                                              sizeof *p->response.responses.items);
    struct delayed_partition *part = p->parts;
    for (int32_t i = 0; i < p->request.topics.count; i++) {
        const struct fetch_request_topic *topic = &p->request.topics.items[i];
        struct fetch_response_response *out = &p->response.responses.items[i];
        out->topic_id = topic->topic_id;
        out->partitions.count = topic->partitions.count;
        out->partitions.items =
            arena_array(&p->arena, (size_t)topic->partitions.count, sizeof *out->partitions.items);
        for (int32_t k = 0; k < topic->partitions.count; k++, part++) {
            part->delayed = p;
            part->requested = &topic->partitions.items[k];
            part->topic_id = topic->topic_id;
            part->out = &out->partitions.items[k];
            part->watch.fire = on_watch;
            list_init(&part->watch.node);
        }
    }
}

static void serve_fetch(struct inbound *inbound, int16_t version, int32_t correlation,
                        struct buf *frame, size_t at, struct list *delayed)
{
    struct delayed_fetch *p = mem_zalloc(sizeof *p);
    struct wire_in in = wire_in_of(frame->data + at, frame->size - at);
    p->inbound = inbound;
    p->env = cluster_inbound_node(inbound)->env;
    p->version = version;
    p->correlation = correlation;
    p->frame = frame;
    p->timer.fire = on_timeout;
    env_post_init(&p->recheck, on_recheck);
    list_push(delayed, &p->node);
    assert_int_equal(wire_decode(&wire_fetch_request, version, &in, &p->request, &p->arena),
                     ERR_NONE);
    wire_defaults(&wire_fetch_response, &p->response);
    init_response(p);
    if (p->request.max_wait_ms > 0) {
        env_timer_after(p->env, &p->timer, p->request.max_wait_ms);
    } else {
        p->expired = true;
    }
    run_pass(p);
}

static void serve_list_offsets(struct inbound *inbound, int16_t version, int32_t correlation,
                               const struct wire_in *body)
{
    struct node *node = cluster_inbound_node(inbound);
    struct wire_in in = *body;
    struct arena arena = {0};
    struct list_offsets_request request;
    struct list_offsets_response response;
    struct list_offsets_response_topic topic;
    struct list_offsets_response_partition part;
    assert_int_equal(wire_decode(&wire_list_offsets_request, version, &in, &request, &arena),
                     ERR_NONE);
    const struct list_offsets_request_partition *requested =
        &request.topics.items[0].partitions.items[0];
    wire_defaults(&wire_list_offsets_response, &response);
    wire_struct_defaults(&wire_struct_list_offsets_response_topic, &topic);
    wire_struct_defaults(&wire_struct_list_offsets_response_partition, &part);
    part.partition_index = requested->partition_index;
    part.error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    for (int i = 0; i < node->cluster->part_count; i++) {
        const struct part *known = &node->cluster->parts[i];
        struct replica *replica = replicas_find(node->replicas, &known->topic_id, known->partition);
        if (wire_str_is(request.topics.items[0].name, known->topic) &&
            known->partition == requested->partition_index && replica != NULL) {
            part.error_code = replica_check(replica, requested->current_leader_epoch, true);
            if (part.error_code == KAFKA_NONE) {
                const struct log *log = replica_log(replica);
                part.offset = requested->timestamp == -1 ? log_end(log) : log_start(log);
            }
        }
    }
    topic.name = request.topics.items[0].name;
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    response.topics.items = &topic;
    response.topics.count = 1;
    cluster_respond(inbound, correlation, WIRE_LIST_OFFSETS, version, &response);
    arena_free(&arena);
}

static void serve_alter(struct inbound *inbound, int16_t version, int32_t correlation,
                        const struct wire_in *body)
{
    struct cluster *c = cluster_inbound_node(inbound)->cluster;
    struct wire_in in = *body;
    struct arena arena = {0};
    struct alter_partition_request request;
    struct alter_partition_response response;
    assert_int_equal(wire_decode(&wire_alter_partition_request, version, &in, &request, &arena),
                     ERR_NONE);
    wire_defaults(&wire_alter_partition_response, &response);
    if (!c->drop_alters) {
        controller_alter_partition(c, &request, &response, &arena);
        cluster_respond(inbound, correlation, WIRE_ALTER_PARTITION, version, &response);
    }
    arena_free(&arena);
}

void cluster_request(struct inbound *inbound, int16_t api_key, int16_t version, int32_t correlation,
                     struct buf *frame, size_t at, struct list *delayed)
{
    struct wire_in body = wire_in_of(frame->data + at, frame->size - at);
    if (api_key == WIRE_FETCH) {
        serve_fetch(inbound, version, correlation, frame, at, delayed);
        return; /* The delayed fetch now owns the frame. */
    }
    if (api_key == WIRE_LIST_OFFSETS) {
        serve_list_offsets(inbound, version, correlation, &body);
    } else if (api_key == WIRE_DESCRIBE_LOG_DIRS) {
        struct describe_log_dirs_response no_dirs = {0};
        cluster_respond(inbound, correlation, api_key, version, &no_dirs);
    } else {
        assert_int_equal(api_key, WIRE_ALTER_PARTITION);
        serve_alter(inbound, version, correlation, &body);
    }
    buf_unref(frame);
}
