/* A mirror. It takes its position from the destination's log end, pipelines its appends, and
 * repeats some of them. Unlike the real one, it keeps trying after a promotion, at the log's true
 * end, so that only the broker's refusal protects the topic. */
#include <stdio.h>

#include "broker/metadata/internal_topics.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/produce.h"
#include "common/wire/mirror.h"
#include "tests/sim/workloads/mirrors.h"
#include "tests/sim/workloads/transactions.h"

enum { THINK_MS = 80, IN_FLIGHT_MAX = 3, APPEND_MAX_BATCHES = 5 };
enum { REPEAT_PERCENT = 8, COMMIT_PERCENT = 30, LATEST_TIMESTAMP = -1 };

struct partition_copy {
    struct mirror_topic *topic;
    int64_t next_offset; /* Of the next append; -1 if the destination must be asked. */
    int64_t copied_end;
    int in_flight;
    enum kafka_error last_error;
};

struct mirror {
    struct actor actor;
    struct partition_copy copies[MIRROR_TOPICS];
    bool is_committing;
};

struct sent_append {
    struct partition_copy *copy;
    int64_t base_offset;
    int64_t next_offset;
};

struct call *mirror_produce_call(struct actor *actor, const struct mirror_topic *topic,
                                 const struct bytes *records,
                                 void (*done)(struct call *call,
                                              const struct client_result *result))
{
    struct call *call = call_new(actor->client, WIRE_PRODUCE, 13, done, actor);
    struct produce_request *body = call->body;
    body->acks = -1;
    body->timeout_ms = MIRROR_REQUEST_TIMEOUT_MS / 2;
    ITEMS_NEW(&call->arena, body->topic_data, 1)->topic_id =
        *mirror_history_topic_id(actor->simulation, topic);
    ITEMS_NEW(&call->arena, body->topic_data.items->partition_data, 1)->records =
        (struct wire_records){.data = arena_dup(&call->arena, records->data, records->size),
                              .size = (int32_t)records->size};
    return call;
}

struct call *mirror_commit_call(struct actor *actor, struct mirrored_group *group,
                                const char *metadata,
                                void (*done)(struct call *call, const struct client_result *result))
{
    struct simulation *run = actor->simulation;
    const struct mirror_topic *topic = &run->mirrors->topics[MIRRORED_EVENTS];
    struct call *call = call_new(actor->client, WIRE_OFFSET_COMMIT, 10, done, actor);
    struct offset_commit_request *body = call->body;
    body->group_id = wire_str(group->id);
    ITEMS_NEW(&call->arena, body->topics, 1)->topic_id = *mirror_history_topic_id(run, topic);
    *ITEMS_NEW(&call->arena, body->topics.items->partitions, 1) =
        (struct offset_commit_request_partition){.committed_offset = topic->mirrored_end,
                                                 .committed_leader_epoch = -1,
                                                 .committed_metadata = wire_str(metadata)};
    call->extra = group;
    return call;
}

const struct server *mirror_find_coordinator(const struct simulation *run, const char *group_id)
{
    int32_t partition = coordinator_partition_for(wire_str(group_id), OFFSETS_PARTITIONS);
    return checker_leader(run->checker,
                          checker_find_log(run->checker, TXN_OFFSETS_TOPIC, partition));
}

bool mirror_send_to_coordinator(struct actor *actor, struct call *call,
                                const struct mirrored_group *group)
{
    struct simulation *run = actor->simulation;
    const struct server *coordinator = mirror_find_coordinator(run, group->id);
    if (coordinator == NULL) {
        call_drop(call);
        return false;
    }
    call_send(call, cluster_broker(coordinator->id), MIRROR_REQUEST_TIMEOUT_MS,
              sim_now_us(run->sim));
    return true;
}

static void lose_position(struct actor *actor, struct partition_copy *copy, enum kafka_error error)
{
    copy->next_offset = -1;
    copy->last_error = error;
    if (error != MIRROR_ERROR_WRONG_END && error != MIRROR_ERROR_WRONG_KIND) {
        sim_client_refresh_metadata(actor->client);
    }
}

static void on_appended(struct call *call, const struct client_result *result)
{
    struct actor *actor = call->ctx;
    struct simulation *run = actor->simulation;
    const struct sent_append *sent = call->extra;
    struct partition_copy *copy = sent->copy;
    const struct produce_response *response = result->response;
    const struct produce_response_partition_response *in =
        result->error == ERR_NONE ? response->responses.items->partition_responses.items : NULL;
    enum kafka_error error = in != NULL ? in->error_code : KAFKA_REQUEST_TIMED_OUT;
    copy->in_flight--;
    if (in != NULL && error == KAFKA_NONE && in->base_offset == sent->base_offset) {
        copy->copied_end = sent->next_offset;
        mirror_history_appended(run, copy->topic, sent->base_offset, sent->next_offset,
                                in->log_start_offset);
    } else if (kafka_error_retriable(error) || error == MIRROR_ERROR_WRONG_END ||
               (error == MIRROR_ERROR_WRONG_KIND && mirror_history_is_promoted(run, copy->topic))) {
        lose_position(actor, copy, error);
    } else {
        report_violation(&run->status,
                         "a mirror's append at offset %" PRId64
                         " of %s returned %s and offset %" PRId64,
                         sent->base_offset, copy->topic->name, kafka_error_name(error),
                         in != NULL ? in->base_offset : -1);
    }
}

static void append(struct actor *actor, struct partition_copy *copy, int32_t leader)
{
    struct simulation *run = actor->simulation;
    const struct source_partition *source = &copy->topic->source;
    int first = mirror_source_find(source, copy->next_offset);
    if (first >= copy->topic->available_batches) {
        return;
    }
    /* The placeholder below the log's start is sent alone. */
    bool is_alone = first == 0 && source->start_offset > 0;
    int count = is_alone ? 1 : 1 + (int)random_below(run, APPEND_MAX_BATCHES);
    int end = MIN(first + count, copy->topic->available_batches);
    struct sent_append sent = {copy, copy->next_offset, source->batches[end - 1].next_offset};
    LOCAL_BYTES(records);
    for (int i = first; i < end; i++) {
        if (source->batches[i].base_offset < sent.base_offset) { /* Another writer was here. */
            mirror_append_placeholder(&records, sent.base_offset, source->batches[i].next_offset);
        } else {
            mirror_source_append(source, i, &records);
        }
    }
    struct call *call = mirror_produce_call(actor, copy->topic, &records, on_appended);
    struct produce_request *body = call->body;
    struct produce_request_mirror mirror = {source->start_offset};
    body->topic_data.items->partition_data.items->mirror =
        arena_dup(&call->arena, &mirror, sizeof mirror);
    call->extra = arena_dup(&call->arena, &sent, sizeof sent);
    copy->in_flight++;
    copy->next_offset = random_chance(run, REPEAT_PERCENT) ? sent.base_offset : sent.next_offset;
    if (sent.base_offset == 0) {
        faults_on_coordinator_write(run, leader);
    }
    call_send(call, cluster_broker(leader), MIRROR_REQUEST_TIMEOUT_MS, 0);
}

static void on_end_offset(struct call *call, const struct client_result *result)
{
    struct partition_copy *copy = call->extra;
    const struct list_offsets_response *response = result->response;
    const struct list_offsets_response_partition *in =
        result->error == ERR_NONE ? response->topics.items->partitions.items : NULL;
    copy->in_flight--;
    if (in == NULL || in->error_code != KAFKA_NONE) {
        lose_position(call->ctx, copy, in != NULL ? in->error_code : KAFKA_REQUEST_TIMED_OUT);
    } else {
        copy->copied_end = copy->next_offset = in->offset;
    }
}

static void ask_for_end(struct actor *actor, struct partition_copy *copy, int32_t leader)
{
    struct call *call = call_new(actor->client, WIRE_LIST_OFFSETS, 7, on_end_offset, actor);
    struct list_offsets_request *body = call->body;
    body->replica_id = -1;
    ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(copy->topic->name);
    *ITEMS_NEW(&call->arena, body->topics.items->partitions, 1) =
        (struct list_offsets_request_partition){.current_leader_epoch = -1,
                                                .timestamp = LATEST_TIMESTAMP};
    call->extra = copy;
    copy->in_flight++;
    call_send(call, cluster_broker(leader), MIRROR_REQUEST_TIMEOUT_MS, 0);
}

static void on_committed(struct call *call, const struct client_result *result)
{
    struct mirror *mirror = CONTAINER_OF((struct actor *)call->ctx, struct mirror, actor);
    const struct offset_commit_response *response = result->response;
    mirror->is_committing = false;
    if (result->error == ERR_NONE) {
        mirror_history_committed(mirror->actor.simulation, call->extra, call->sent_us,
                                 response->topics.items->partitions.items->error_code);
    }
}

static void commit(struct mirror *mirror)
{
    struct simulation *run = mirror->actor.simulation;
    struct mirrored_group *group = &run->mirrors->groups[random_below(run, MIRRORED_GROUPS)];
    struct call *call = mirror_commit_call(&mirror->actor, group, "", on_committed);
    struct offset_commit_request_mirror sample = {random_below(run, 200)};
    ((struct offset_commit_request *)call->body)->mirror =
        arena_dup(&call->arena, &sample, sizeof sample);
    mirror->is_committing = mirror_send_to_coordinator(&mirror->actor, call, group);
}

static bool is_complete(const struct simulation *run, const struct partition_copy *copy)
{
    const struct mirror_topic *topic = copy->topic;
    return run->recovering &&
           (mirror_history_is_promoted(run, topic) ||
            copy->copied_end >= topic->source.batches[topic->available_batches - 1].next_offset);
}

static void step(struct actor *actor)
{
    struct mirror *mirror = CONTAINER_OF(actor, struct mirror, actor);
    struct simulation *run = actor->simulation;
    if (run->producers_done) {
        return;
    }
    actor_within(actor, THINK_MS);
    FOR_EACH_MUTABLE(copy, mirror->copies, MIRROR_TOPICS) {
        int32_t leader =
            mirror_history_topic_id(run, copy->topic) != NULL && !is_complete(run, copy)
                ? txn_leader(actor, copy->topic->name, 0)
                : -1;
        for (int64_t count = 1 + random_below(run, IN_FLIGHT_MAX);
             leader >= 0 && count > 0 && copy->next_offset >= 0 && copy->in_flight < IN_FLIGHT_MAX;
             count--) {
            append(actor, copy, leader);
        }
        if (leader >= 0 && copy->next_offset < 0 && copy->in_flight == 0) {
            ask_for_end(actor, copy, leader);
        }
    }
    if (!run->recovering && !mirror->is_committing && random_chance(run, COMMIT_PERCENT) &&
        mirror_history_topic_id(run, mirror->copies[MIRRORED_EVENTS].topic) != NULL) {
        commit(mirror);
    }
}

static const struct partition_copy *find_unfinished(struct actor *actor)
{
    const struct mirror *mirror = CONTAINER_OF(actor, struct mirror, actor);
    return ARRAY_FIND(copy, mirror->copies, MIRROR_TOPICS,
                      copy->in_flight > 0 || !is_complete(actor->simulation, copy));
}

static bool finished(struct actor *actor)
{
    return find_unfinished(actor) == NULL;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct partition_copy *copy = find_unfinished(actor);
    ASSERT(copy != NULL);
    snprintf(out, size, "%s is copied up to offset %" PRId64 "; the last error was %s",
             copy->topic->name, copy->copied_end, kafka_error_name(copy->last_error));
}

static void mirror_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct mirror, actor));
}

struct actor *mirror_new(struct simulation *run, int index)
{
    static const struct actor_ops ops = {.step = step,
                                         .finished = finished,
                                         .writes = true,
                                         .describe = describe,
                                         .free = mirror_free};
    struct mirror *mirror = mem_zalloc(sizeof *mirror);
    for (int i = 0; i < MIRROR_TOPICS; i++) {
        mirror->copies[i] =
            (struct partition_copy){.topic = &run->mirrors->topics[i], .next_offset = -1};
    }
    actor_init(&mirror->actor, &ops, run, index == 0 ? "mirror0" : "mirror1");
    return &mirror->actor;
}
