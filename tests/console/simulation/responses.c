/* Serves the simulated cluster. The mock's handlers do so, except for Fetch and DescribeStatistics.
 */
#include <sys/param.h>

#include "common/base/assert.h"
#include "common/wire/batch.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/rebalance_trigger.h"
#include "common/wire/statistics.h"
#include "tests/console/mock/handlers.h"
#include "tests/console/simulation/world.h"

/* Appends a batch with the record or marker at `offset`, if there is one. */
static void add_batch(const struct world *w, const struct world_partition *p, int64_t offset,
                      struct bytes *out)
{
    int step = w->steps;
    while (step > 0 && p->ends[step - 1] > offset) {
        step--;
    }
    if (step == w->steps) {
        return;
    }
    static const uint8_t marker[] = {0, 0, 0, CONTROL_COMMIT};
    const struct wire_bytes content = {marker, sizeof marker};
    struct batch_builder b;
    batch_builder_init(&b);
    b.base_offset = offset;
    b.flags =
        w->has_markers && offset == p->ends[step] - 1 ? BATCH_CONTROL | BATCH_TRANSACTIONAL : 0;
    batch_builder_add(&b, WORLD_EPOCH_MS + (int64_t)step * WORLD_STEP_MS, content, content, NULL,
                      0);
    enum err e = batch_build(&b, out, NULL);
    ASSERT(e == ERR_NONE);
    batch_builder_free(&b);
}

static const void *fetch(const struct world *w, struct mock_call *call)
{
    const struct fetch_request_topic *from =
        ((const struct fetch_request *)call->request)->topics.items;
    NEW(call, fetch_response);
    ITEMS(call, r->responses, 1);
    r->responses.items->topic = from->topic;
    ITEMS(call, r->responses.items->partitions, from->partitions.count);
    for (int32_t i = 0; i < from->partitions.count; i++) {
        struct fetch_response_partition *to = &r->responses.items->partitions.items[i];
        struct bytes out = {0};
        wire_struct_defaults(&wire_struct_fetch_response_partition, to);
        to->partition_index = from->partitions.items[i].partition;
        for (int k = 0; k < 2; k++) {
            add_batch(w, &w->partitions[to->partition_index],
                      from->partitions.items[i].fetch_offset + k, &out);
        }
        to->records.data = arena_dup(call->arena, out.data, out.size);
        to->records.size = (int32_t)out.size;
        bytes_free(&out);
    }
    return r;
}

/* Like a broker, this sees a pause from the first tick of a 100 ms timer that falls into it. */
static void add_pauses(const struct world *w, struct mock_call *call,
                       struct describe_statistics_response_broker *to)
{
    enum { HISTORY_MS = 30000, TICK_MS = 100 };
    int64_t started_ms = w->brokers[call->broker - 1].started_ms;
    int32_t count = 0;
    ITEMS(call, to->pauses, HISTORY_MS / TICK_MS);
    for (int64_t at_ms = MAX(w->now_ms - HISTORY_MS, started_ms); at_ms < w->now_ms;
         at_ms += TICK_MS) {
        int64_t ended_ms = world_wake_ms(w, call->broker, at_ms);
        if (ended_ms - at_ms >= TICK_MS && ended_ms <= w->now_ms) {
            to->pauses.items[count++] = (struct describe_statistics_response_pause){
                .ended_ms = ended_ms - started_ms, .length_ms = ended_ms - at_ms};
        }
        at_ms = ended_ms;
    }
    to->pauses.count = count;
    to->reports_pauses = true;
}

static struct wire_bytes encode_samples(const struct world *w, const struct mock_call *call,
                                        const struct sample_trail *trail, int64_t value)
{
    const struct describe_statistics_request *q = call->request;
    const struct sample_query query = {w->now_ms, w->apis == APIS_CURRENT ? q->recent_ms : 0,
                                       w->brokers[call->broker - 1].started_ms, call->arena};
    return sample_log_encode(&w->samples, trail, value, &query);
}

static void add_partitions(const struct world *w, struct mock_call *call,
                           struct describe_statistics_response_topic *topic)
{
    topic->name = wire_str(call->c->topics->name);
    topic->topic_id = call->c->topics->id;
    ITEMS(call, topic->partitions, WORLD_PARTITIONS);
    for (int i = 0; i < WORLD_PARTITIONS; i++) {
        const struct mock_partition *p = &call->c->topics->partitions[i];
        struct describe_statistics_response_partition *to = &topic->partitions.items[i];
        to->partition = i;
        to->is_leader = p->leader == call->broker;
        to->leader_epoch = p->leader_epoch;
        to->high_watermark = to->last_stable_offset = to->log_end_offset = p->appended;
        if (to->is_leader) {
            to->watermark_samples =
                encode_samples(w, call, &w->partitions[i].watermark_trail, p->appended);
        }
        ITEMS(call, to->followers, to->is_leader ? WORLD_BROKERS - 1 : 0);
        for (int k = 0; k < to->followers.count; k++) {
            int32_t id = (p->leader + k) % WORLD_BROKERS + 1;
            to->followers.items[k] = (struct describe_statistics_response_follower){
                .broker_id = id,
                .is_in_sync = mock_in_sync(call->c, p, id),
                .log_end_offset = p->appended,
                .behind_since_ms = -1};
        }
    }
}

static struct describe_statistics_response_activity *describe_activity(const struct world *w,
                                                                       struct mock_call *call)
{
    struct describe_statistics_response_activity *to = arena_alloc(call->arena, sizeof *to);
    *to = (struct describe_statistics_response_activity){.empty_age_ms = -1,
                                                         .wait_age_ms = -1,
                                                         .refusal_age_ms = -1,
                                                         .restore_age_ms = -1,
                                                         .load_age_ms = w->now_ms - w->loaded_ms};
    for (int i = MAX(w->run_count - WORLD_RUNS, 0); i < w->run_count; i++) {
        const struct world_run *run = &w->runs[i % WORLD_RUNS];
        struct describe_statistics_response_trigger trigger = {.kind = TRIGGER_JOINED,
                                                               .age_ms = w->now_ms - run->joined_ms,
                                                               .join_age_ms = -1,
                                                               .return_age_ms = -1};
        *PUSH_ITEM(call->arena, to->triggers) = trigger;
        to->empty_age_ms = run->left_ms != 0 ? w->now_ms - run->left_ms : -1;
        if (run->left_ms != 0) {
            trigger.kind = TRIGGER_LEFT;
            trigger.join_age_ms = trigger.age_ms;
            trigger.age_ms = to->empty_age_ms;
            *PUSH_ITEM(call->arena, to->triggers) = trigger;
        }
    }
    return to;
}

static void add_group(const struct world *w, struct mock_call *call,
                      struct describe_statistics_response_group *to)
{
    const struct mock_group *g = call->c->groups;
    *to = (struct describe_statistics_response_group){.group_id = wire_str(g->name),
                                                      .group_type = wire_str(g->type),
                                                      .state = wire_str(g->state),
                                                      .member_count = g->members,
                                                      .membership_version = g->members,
                                                      .has_all_offsets = true};
    to->activity = w->apis == APIS_CURRENT ? describe_activity(w, call) : NULL;
    ITEMS(call, to->topics, 1);
    struct describe_statistics_response_group_topic *t = to->topics.items;
    t->name = wire_str(g->topic->name);
    ITEMS(call, t->offsets, WORLD_PARTITIONS);
    t->offsets.count = 0;
    for (int i = 0; i < WORLD_PARTITIONS; i++) {
        const struct world_partition *p = &w->partitions[i];
        if (g->committed[i] >= 0) {
            t->offsets.items[t->offsets.count++] = (struct describe_statistics_response_offset){
                .partition = i,
                .committed_offset = g->committed[i],
                .commit_time_ms = WORLD_EPOCH_MS + p->commit_ms,
                .commit_interval_ms = p->commit_gap_ms,
                .unchanged_ms =
                    w->apis == APIS_CURRENT ? (int32_t)(p->commit_ms - p->advanced_ms) : 0,
                .samples = encode_samples(w, call, &p->commit_trail, g->committed[i])};
        }
    }
}

static const void *describe_statistics(struct world *w, struct mock_call *call)
{
    const struct describe_statistics_request *q = call->request;
    const struct mock_group *g = call->c->groups;
    NEW(call, describe_statistics_response);
    r->cursor = (struct wire_bytes){&w->metadata_version, 1};
    r->reset_sections =
        q->cursor.size == 1 && q->cursor.data[0] == w->metadata_version ? 0 : q->sections;
    r->incarnation = w->brokers[call->broker - 1].started_ms;
    r->now_ms = call->c->now_ms;
    r->has_recent = w->apis == APIS_CURRENT && q->recent_ms > 0;
    w->sample_requests += q->recent_ms > 0;
    r->uptime_ms = w->now_ms - r->incarnation;
    r->topics_version = r->brokers_version = w->metadata_version;
    if ((q->sections & STATISTICS_BROKER) != 0) {
        r->broker = arena_alloc(call->arena, sizeof *r->broker);
        if (w->apis == APIS_CURRENT) {
            add_pauses(w, call, r->broker);
        }
    }
    if ((q->sections & STATISTICS_PARTITIONS) != 0) {
        ITEMS(call, r->topics, 1);
        add_partitions(w, call, r->topics.items);
    }
    if ((q->sections & STATISTICS_GROUPS) != 0 && g->error == 0 &&
        mock_coordinator(call->c, g) == call->broker) {
        ITEMS(call, r->groups, 1);
        add_group(w, call, r->groups.items);
    }
    return r;
}

static const void *api_versions(const struct world *w, struct mock_call *call)
{
    struct api_versions_response *r =
        arena_dup(call->arena, mock_dispatch(call, WIRE_API_VERSIONS), sizeof *r);
    if (w->apis != APIS_KAFKA) { /* The array has room for every API. */
        r->api_keys.items[r->api_keys.count++] =
            (struct api_versions_response_api_key){WIRE_DESCRIBE_STATISTICS, 0, 0};
    }
    return r;
}

struct buf *world_respond(struct world *w, int32_t broker, const struct buf *frame)
{
    struct arena arena = {0};
    struct wire_request_header h;
    struct wire_in in = wire_in_of(frame->data + 4, frame->size - 4);
    struct wire_out out = {0};
    enum err e = wire_get_request_header(&in, &h);
    ASSERT(e == ERR_NONE);
    const struct wire_api *api = wire_api_of(h.api_key);
    void *request = arena_alloc(&arena, wire_message_size(api->request));
    e = wire_decode(api->request, h.api_version, &in, request, &arena);
    ASSERT(e == ERR_NONE);
    struct mock_call call = {
        .c = &w->cluster, .arena = &arena, .broker = broker, .request = request};
    w->metadata_requests += h.api_key == WIRE_METADATA;
    w->cluster.now_ms = WORLD_EPOCH_MS + w->now_ms;
    const void *response = h.api_key == WIRE_FETCH                 ? fetch(w, &call)
                           : h.api_key == WIRE_DESCRIBE_STATISTICS ? describe_statistics(w, &call)
                           : h.api_key == WIRE_API_VERSIONS        ? api_versions(w, &call)
                                                            : mock_dispatch(&call, h.api_key);
    wire_put_response_header(&out, h.api_key, h.api_version, h.correlation_id);
    e = wire_encode(api->response, h.api_version, response, &out);
    ASSERT(e == ERR_NONE);
    struct buf *encoded = buf_copy(out.bytes.data, out.bytes.size);
    wire_out_free(&out);
    arena_free(&arena);
    return encoded;
}
