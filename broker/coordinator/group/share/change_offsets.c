/* AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932). Both need an empty group, and
 * respond once the share coordinator has committed the change (state_change.c).
 *
 * A restore copies start offsets from a backup, and a mirror from its source
 * (common/wire/mirror.h). The group may have members then, so a copy replaces only what no member
 * can have moved. */
#include "broker/coordinator/group/share/share_group.h"
#include "broker/coordinator/runtime/coordinator_audit.h"
#include "broker/metadata/restores.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/delete_share_group_offsets.h"
#include "common/wire/messages/restore_offsets.h"
#include "common/wire/mirror.h"

#define UNKNOWN_PARTITION_MESSAGE                                                                  \
    "This server does not host this topic-partition. The topic or partition does not exist"
#define FAILURE_MESSAGE "the share coordinator did not confirm the change; retry"

/* The state of any of these requests. */
struct offsets_change {
    struct group_wait wait;
    struct groups *service;
    struct wire_str group_id;
    bool creates_group;
    bool allows_members;
    /* Fills the response's entries, and adds the valid ones to the change. `group` may be NULL. */
    void (*plan)(struct offsets_change *c, const struct modern_group *group,
                 struct share_change_request *change);
    void (*add_results)(struct coordinator_call *call, const struct share_change *change);
    /* These point to the fields of the response, or to unused memory if it has none. */
    enum kafka_error *error;
    struct wire_str *message;
    int32_t *topic_count;
};

static void respond(struct offsets_change *c, enum kafka_error error)
{
    if (error != KAFKA_NONE) {
        *c->error = error;
        *c->topic_count = 0;
    }
    coordinator_call_done(c->wait.call);
}

static enum kafka_error check_group(struct offsets_change *c, struct group_shard *shard,
                                    const struct modern_group *group)
{
    if (group == NULL && (!c->creates_group || group_find(shard, c->group_id) != NULL)) {
        *c->message = group_not_found_message(c->wait.call, shard, c->group_id, "share");
        return KAFKA_GROUP_ID_NOT_FOUND;
    }
    if (group != NULL && group->members != NULL && !c->allows_members) {
        *c->message = wire_str("The group is not empty. Stop its members first");
        return KAFKA_NON_EMPTY_GROUP;
    }
    return KAFKA_NONE;
}

static void run(struct coordinator_call *call)
{
    struct offsets_change *c = call->state;
    if (c->wait.result != NULL) {
        c->add_results(call, c->wait.result);
        respond(c, KAFKA_NONE);
        return;
    }
    enum kafka_error error = c->wait.error;
    struct group_shard *shard =
        error == KAFKA_NONE ? share_find_shard(c->service, c->group_id, &error, c->message) : NULL;
    const struct modern_group *group = modern_group_find(&share_protocol, shard, c->group_id);
    error = shard != NULL ? check_group(c, shard, group) : error;
    if (error != KAFKA_NONE) {
        respond(c, error);
        return;
    }
    if (group != NULL && share_change_defers(group, &c->wait)) {
        return;
    }
    struct share_change_request change = {.wait = &c->wait};
    c->plan(c, group, &change);
    if (change.partitions.count == 0) {
        /* "No offsets" may be due to a deletion that is not committed yet. */
        coordinator_call_await(call, &shard->base, c->error);
        respond(c, KAFKA_NONE);
        return;
    }
    struct modern_batch batch =
        modern_batch_for(&share_protocol, shard, c->group_id, call->account);
    error = share_change_start(&batch, &change);
    if (error != KAFKA_NONE) {
        *c->message =
            wire_str(error == GROUP_NO_MEMORY_FOR_MEMBER ? GROUP_NO_MEMORY_MESSAGE : NULL);
        respond(c, error);
    }
}

static void cancel(struct coordinator_call *call)
{
    group_wait_cancel(&((struct offsets_change *)call->state)->wait);
}

static void start(struct coordinator_call *call, struct offsets_change c)
{
    c.wait = (struct group_wait){.call = call, .resume = run};
    call->state = arena_dup(call->arena, &c, sizeof c);
    call->cancel = cancel;
    run(call);
}

struct start_offsets {
    struct start_offset {
        struct partition_id id;
        int64_t offset;
    } *items;
    int32_t count;
};

/* If a partition is repeated, its last offset applies. */
static void plan_start_offsets(struct share_change_request *change, const struct start_offsets *all,
                               struct arena *arena)
{
    FOR_EACH_ITEM(in, *all) {
        partition_set_add(&change->partitions, in->id, 0);
    }
    partition_set_sort(&change->partitions);
    int64_t *offsets = arena_array(arena, change->partitions.count + 1, sizeof *offsets);
    FOR_EACH_ITEM(in, *all) {
        offsets[partition_set_find(&change->partitions, in->id) - change->partitions.items] =
            in->offset;
    }
    change->api_key = WIRE_INITIALIZE_SHARE_GROUP_STATE;
    change->start_offsets = offsets;
}

static void plan_reset(struct offsets_change *c, const struct modern_group *group UNUSED,
                       struct share_change_request *change)
{
    struct coordinator_call *call = c->wait.call;
    const struct alter_share_group_offsets_request *request = call->request;
    struct alter_share_group_offsets_response *response = call->response;
    const char *subject =
        arena_printf(call->arena, "%s requested for share group %.*s a reset of",
                     coordinator_requester(call), c->group_id.size, c->group_id.data);
    struct start_offsets offsets = {0};
    ALLOC_ITEMS(call->arena, response->responses, request->topics.count);
    for (int32_t t = 0; t < request->topics.count; t++) {
        const struct alter_share_group_offsets_request_topic *in = &request->topics.items[t];
        struct alter_share_group_offsets_response_topic *out = &response->responses.items[t];
        const struct image_topic *topic = groups_find_topic(c->service, in->topic_name);
        out->topic_name = in->topic_name;
        out->topic_id = topic != NULL ? topic->id : (struct uuid){0};
        ALLOC_ITEMS(call->arena, out->partitions, in->partitions.count);
        for (int32_t p = 0; p < in->partitions.count; p++) {
            int32_t index = in->partitions.items[p].partition_index;
            bool exists = topic != NULL && index >= 0 && index < topic->partition_count;
            out->partitions.items[p] = (struct alter_share_group_offsets_response_partition){
                index, exists ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                wire_str(exists ? NULL : UNKNOWN_PARTITION_MESSAGE)};
            if (exists) {
                *PUSH_ITEM(call->arena, offsets) =
                    (struct start_offset){{topic->id, index}, in->partitions.items[p].start_offset};
                if (change->audit.line_count == 0) {
                    audit_about_group(&change->audit, wire_str_dup(call->arena, c->group_id));
                }
                audit_add(&change->audit, subject, "%s-%d to %lld", topic->name, index,
                          (long long)in->partitions.items[p].start_offset);
            }
        }
    }
    plan_start_offsets(change, &offsets, call->arena);
}

static void add_reset_results(struct coordinator_call *call, const struct share_change *change)
{
    struct alter_share_group_offsets_response *response = call->response;
    FOR_EACH_MUTABLE(topic, response->responses.items, response->responses.count) {
        FOR_EACH_MUTABLE(out, topic->partitions.items, topic->partitions.count) {
            if (out->error_code == KAFKA_NONE) {
                out->error_code = share_change_error(
                    change, (struct partition_id){topic->topic_id, out->partition_index});
                out->error_message =
                    wire_str(out->error_code != KAFKA_NONE ? FAILURE_MESSAGE : NULL);
            }
        }
    }
}

static bool is_initialized(const struct modern_group *group, struct partition_id id)
{
    const struct partition_entry *entry =
        group != NULL ? partition_set_find(&share_group_of(group)->partitions, id) : NULL;
    return entry != NULL && entry->epoch == SHARE_INITIALIZED;
}

/* Returns true if a member may have moved the partition's start offset. The first member raises the
 * group epoch, and no member gets a partition before it is initialized. */
static bool has_own_start_offset(const struct modern_group *group, struct partition_id id)
{
    return is_initialized(group, id) && group->epoch > EPOCH_INITIAL;
}

static enum kafka_error check_mirrored_start(const struct offsets_change *c,
                                             const struct modern_group *group,
                                             const struct image_topic *topic, int32_t partition)
{
    if (topic == NULL || partition < 0 || partition >= topic->partition_count) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (image_config_value(c->service->image, IMAGE_RESOURCE_TOPIC, topic->name,
                           MIRROR_SOURCE_SETTING) == NULL) {
        return MIRROR_ERROR_WRONG_KIND;
    }
    return has_own_start_offset(group, (struct partition_id){topic->id, partition})
               ? MIRROR_ERROR_OWN_OFFSET
               : KAFKA_NONE;
}

/* Kafka also reports the start offset -1 while its share coordinator is down. If that replaced 100,
 * the group would start at `latest` after a failover, and skip its unfinished records. */
static void plan_mirrored_reset(struct offsets_change *c, const struct modern_group *group,
                                struct share_change_request *change)
{
    struct coordinator_call *call = c->wait.call;
    const struct alter_share_group_offsets_request *request = call->request;
    struct alter_share_group_offsets_response *response = call->response;
    struct start_offsets offsets = {0};
    ALLOC_ITEMS(call->arena, response->responses, request->topics.count);
    for (int32_t t = 0; t < request->topics.count; t++) {
        const struct alter_share_group_offsets_request_topic *in = &request->topics.items[t];
        struct alter_share_group_offsets_response_topic *out = &response->responses.items[t];
        const struct image_topic *topic = groups_find_topic(c->service, in->topic_name);
        out->topic_name = in->topic_name;
        out->topic_id = topic != NULL ? topic->id : uuid_zero();
        FOR_EACH_ITEM(partition, in->mirrored_partitions) {
            struct partition_id id = {out->topic_id, partition->partition_index};
            enum kafka_error error = check_mirrored_start(c, group, topic, id.partition);
            *PUSH_ITEM(call->arena, out->partitions) =
                (struct alter_share_group_offsets_response_partition){id.partition, error,
                                                                      WIRE_STR_NULL};
            if (error == KAFKA_NONE &&
                (partition->start_offset >= 0 || !is_initialized(group, id))) {
                *PUSH_ITEM(call->arena, offsets) =
                    (struct start_offset){id, MAX(partition->start_offset, -1)};
            }
        }
    }
    plan_start_offsets(change, &offsets, call->arena);
}

void share_group_alter_offsets(struct groups *service, struct coordinator_call *call)
{
    const struct alter_share_group_offsets_request *request = call->request;
    struct alter_share_group_offsets_response *response = call->response;
    bool is_from_mirror = ARRAY_ANY(topic, request->topics.items, request->topics.count,
                                    topic->mirrored_partitions.count > 0);
    start(call, (struct offsets_change){.service = service,
                                        .group_id = request->group_id,
                                        .creates_group = true,
                                        .allows_members = is_from_mirror,
                                        .plan = is_from_mirror ? plan_mirrored_reset : plan_reset,
                                        .add_results = add_reset_results,
                                        .error = &response->error_code,
                                        .message = &response->error_message,
                                        .topic_count = &response->responses.count});
}

static void plan_restore(struct offsets_change *c, const struct modern_group *group,
                         struct share_change_request *change)
{
    struct coordinator_call *call = c->wait.call;
    const struct restore_offsets_request *request = call->request;
    struct restore_offsets_response *response = call->response;
    const struct image_topic *topic = image_topic_by_id(c->service->image, &request->topic_id);
    if (topic == NULL || !restores_is_pending(c->service->image, &topic->id)) {
        response->error_code = KAFKA_UNKNOWN_TOPIC_ID;
        return;
    }
    struct start_offsets offsets = {0};
    FOR_EACH_ITEM(in, request->offsets) {
        struct partition_id id = {topic->id, in->partition};
        if (has_own_start_offset(group, id)) {
            response->kept_count++;
        } else if (in->partition >= 0 && in->partition < topic->partition_count) {
            *PUSH_ITEM(call->arena, offsets) = (struct start_offset){id, in->offset};
        }
    }
    plan_start_offsets(change, &offsets, call->arena);
}

static void add_restore_result(struct coordinator_call *call, const struct share_change *change)
{
    const struct restore_offsets_request *request = call->request;
    ((struct restore_offsets_response *)call->response)->error_code =
        share_change_error(change, (struct partition_id){request->topic_id, -1});
}

void share_group_restore_offsets(struct groups *service, struct coordinator_call *call)
{
    const struct restore_offsets_request *request = call->request;
    struct restore_offsets_response *response = call->response;
    start(call,
          (struct offsets_change){.service = service,
                                  .group_id = request->group_id,
                                  .creates_group = true,
                                  .allows_members = true,
                                  .plan = plan_restore,
                                  .add_results = add_restore_result,
                                  .error = &response->error_code,
                                  .message = arena_alloc(call->arena, sizeof(struct wire_str)),
                                  .topic_count = arena_alloc(call->arena, sizeof(int32_t))});
}

static void plan_deletion(struct offsets_change *c, const struct modern_group *group,
                          struct share_change_request *change)
{
    struct coordinator_call *call = c->wait.call;
    const struct delete_share_group_offsets_request *request = call->request;
    struct delete_share_group_offsets_response *response = call->response;
    const char *subject =
        arena_printf(call->arena, "%s requested for share group %s the deletion of the offsets of",
                     coordinator_requester(call), group->base->id);
    struct string_set seen = {0};
    ALLOC_ITEMS(call->arena, response->responses, request->topics.count);
    response->responses.count = 0;
    for (int32_t t = 0; t < request->topics.count; t++) {
        struct wire_str name = request->topics.items[t].topic_name;
        if (!string_set_add(&seen, name)) {
            continue;
        }
        struct delete_share_group_offsets_response_topic *out =
            &response->responses.items[response->responses.count++];
        const struct image_topic *topic = groups_find_topic(c->service, name);
        out->topic_name = name;
        if (topic == NULL || !share_group_has_topic(group, &topic->id)) {
            out->error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            /* Kafka's tools show the second text. */
            out->error_message =
                wire_str(topic == NULL ? UNKNOWN_PARTITION_MESSAGE
                                       : "There is no offset information to delete.");
            continue;
        }
        out->topic_id = topic->id;
        if (change->audit.line_count == 0) {
            audit_about_group(&change->audit, group->base->id);
        }
        audit_add(&change->audit, subject, "%s", topic->name);
        for (int32_t p = 0; p < topic->partition_count; p++) {
            partition_set_add(&change->partitions, (struct partition_id){topic->id, p}, 0);
        }
    }
    string_set_free(&seen);
    partition_set_sort(&change->partitions);
    change->api_key = WIRE_DELETE_SHARE_GROUP_STATE;
}

static void add_deletion_results(struct coordinator_call *call, const struct share_change *change)
{
    struct delete_share_group_offsets_response *response = call->response;
    FOR_EACH_MUTABLE(out, response->responses.items, response->responses.count) {
        if (out->error_code == KAFKA_NONE) {
            out->error_code = share_change_error(change, (struct partition_id){out->topic_id, -1});
            out->error_message = wire_str(out->error_code != KAFKA_NONE ? FAILURE_MESSAGE : NULL);
        }
    }
}

void share_group_delete_offsets(struct groups *service, struct coordinator_call *call)
{
    const struct delete_share_group_offsets_request *request = call->request;
    struct delete_share_group_offsets_response *response = call->response;
    start(call, (struct offsets_change){.service = service,
                                        .group_id = request->group_id,
                                        .plan = plan_deletion,
                                        .add_results = add_deletion_results,
                                        .error = &response->error_code,
                                        .message = &response->error_message,
                                        .topic_count = &response->responses.count});
}
