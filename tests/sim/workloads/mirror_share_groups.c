/* A mirror's start offsets for share groups, which get a member one after another. The rules:
 *
 * - Once a member has been assigned the partition, the coordinator refuses the mirror's offsets.
 *   It refuses none for that reason before a member has tried to join.
 * - A coordinator that knows of the promotion refuses them too.
 * - A refused offset never becomes the start offset.
 * - A start offset that arrived before the first member is not lost when that member joins.
 *
 * Each request has an offset of its own, so a start offset identifies its request. The members
 * fetch nothing, and so move none. */
#include <stdio.h>

#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/share_group_heartbeat.h"
#include "common/wire/mirror.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/mirrors.h"
#include "tests/sim/workloads/share_group.h"

enum { THINK_MS = 100, FINAL_THINK_MS = 1000, GROUPS = 3, OFFSETS_MAX = 1024 };
enum { JOIN_PERCENT = 8, COMMIT_PERCENT = 60, JOIN_EPOCH = 0, LEAVE_EPOCH = -1 };

struct standby_group {
    const char *id;
    bool has_early_offset; /* One was acknowledged before the first heartbeat. */
    bool has_sent_heartbeat;
    bool has_moved;       /* Its member has been assigned the partition. */
    int32_t member_epoch; /* JOIN_EPOCH unless the member is in the group. */
};

struct mirror_share_groups {
    struct actor actor;
    struct standby_group groups[GROUPS];
    int64_t last_offset;
    bool is_refused[OFFSETS_MAX];
    /* The remaining fields describe the request in flight. */
    struct standby_group *group; /* NULL if there is none. */
    const struct server *coordinator;
    int incarnation;
    bool knew_promotion; /* The coordinator did when the request was sent. */
    bool is_final;       /* It was sent after the producers had finished. */
};

static const struct mirror_topic *topic_of(const struct mirror_share_groups *self)
{
    return &self->actor.simulation->mirrors->topics[MIRRORED_EVENTS];
}

static struct standby_group *finish_request(struct mirror_share_groups *self)
{
    struct standby_group *group = self->group;
    self->group = NULL;
    return group;
}

static bool has_lost_state(const struct simulation *run, const struct standby_group *group)
{
    return exempt(EXEMPT_LOST_SHARE_STATE, excused_losses_affect_group(run, group->id) ||
                                               excused_losses_affect_topic(run, SHARE_STATE_TOPIC));
}

static void check_acceptance(struct mirror_share_groups *self, struct standby_group *group)
{
    struct simulation *run = self->actor.simulation;
    run->stats->mirrored_start_offsets++;
    group->has_early_offset |= !group->has_sent_heartbeat;
    if (group->has_moved && !has_lost_state(run, group)) {
        report_violation(&run->status, "a mirror has replaced the own start offset of group %s",
                         group->id);
    }
    if (self->knew_promotion && self->coordinator->incarnation == self->incarnation) {
        report_violation(&run->status, "a mirror has set a start offset of %s after the promotion",
                         group->id);
    }
}

static void check_refusal(struct mirror_share_groups *self, const struct standby_group *group,
                          enum kafka_error error)
{
    struct simulation *run = self->actor.simulation;
    bool is_justified = error == MIRROR_ERROR_OWN_OFFSET
                            ? group->has_sent_heartbeat
                            : mirror_history_is_promoted(run, topic_of(self));
    run->stats->protected_start_offsets += error == MIRROR_ERROR_OWN_OFFSET;
    self->is_refused[self->last_offset] = true;
    if (!is_justified) {
        report_violation(&run->status, "a mirror's start offset of %s was wrongly refused with %s",
                         group->id, kafka_error_name(error));
    }
}

static void on_committed(struct call *call, const struct client_result *result)
{
    struct mirror_share_groups *self = call->ctx;
    struct standby_group *group = finish_request(self);
    const struct alter_share_group_offsets_response *response = result->response;
    if (result->error != ERR_NONE || response->error_code != KAFKA_NONE) {
        return;
    }
    enum kafka_error error = response->responses.items->partitions.items->error_code;
    if (error == KAFKA_NONE) {
        check_acceptance(self, group);
    } else if (error == MIRROR_ERROR_OWN_OFFSET || error == MIRROR_ERROR_WRONG_KIND) {
        check_refusal(self, group, error);
    }
}

static struct call *build_commit(struct mirror_share_groups *self)
{
    const struct image *image = self->coordinator->broker->image;
    const char *name = topic_of(self)->name;
    self->incarnation = self->coordinator->incarnation;
    self->knew_promotion =
        image != NULL && image_topic_by_name(image, name) != NULL &&
        image_config_value(image, IMAGE_RESOURCE_TOPIC, name, MIRROR_SOURCE_SETTING) == NULL;
    struct call *call =
        call_new(self->actor.client, WIRE_ALTER_SHARE_GROUP_OFFSETS, 0, on_committed, self);
    struct alter_share_group_offsets_request *body = call->body;
    body->group_id = wire_str(self->group->id);
    ITEMS_NEW(&call->arena, body->topics, 1)->topic_name = wire_str(name);
    ITEMS_NEW(&call->arena, body->topics.items->mirrored_partitions, 1)->start_offset =
        ++self->last_offset;
    return call;
}

static void on_heartbeat(struct call *call, const struct client_result *result)
{
    struct standby_group *group = finish_request(call->ctx);
    const struct share_group_heartbeat_response *response = result->response;
    bool is_member =
        result->error == ERR_NONE && response->error_code == KAFKA_NONE && !group->has_moved;
    group->member_epoch = is_member ? response->member_epoch : JOIN_EPOCH;
    group->has_moved |= is_member && response->assignment != NULL &&
                        response->assignment->topic_partitions.count > 0;
}

/* The member leaves once it has the partition, so that its presence protects nothing. */
static struct call *build_heartbeat(struct mirror_share_groups *self)
{
    struct call *call =
        call_new(self->actor.client, WIRE_SHARE_GROUP_HEARTBEAT, 1, on_heartbeat, self);
    struct share_group_heartbeat_request *body = call->body;
    body->group_id = wire_str(self->group->id);
    body->member_id = wire_str("early-worker");
    body->member_epoch = self->group->has_moved ? LEAVE_EPOCH : self->group->member_epoch;
    *ITEMS_NEW(&call->arena, body->subscribed_topic_names, 1) = wire_str(topic_of(self)->name);
    self->group->has_sent_heartbeat = true;
    return call;
}

static void on_described(struct call *call, const struct client_result *result)
{
    struct mirror_share_groups *self = call->ctx;
    struct simulation *run = self->actor.simulation;
    const struct standby_group *group = finish_request(self);
    const struct describe_share_group_offsets_response *response = result->response;
    if (result->error != ERR_NONE || response->groups.items->error_code != KAFKA_NONE ||
        response->groups.items->topics.items->partitions.items->error_code != KAFKA_NONE) {
        return;
    }
    int64_t offset = response->groups.items->topics.items->partitions.items->start_offset;
    if (offset > self->last_offset || (offset >= 0 && self->is_refused[offset])) {
        report_violation(&run->status,
                         "group %s has the start offset %" PRId64 ", which it has not accepted",
                         group->id, offset);
    } else if (offset < 0 && self->is_final && group->has_early_offset &&
               !has_lost_state(run, group)) {
        report_violation(&run->status, "group %s has lost its mirrored start offset", group->id);
    }
}

static struct call *build_description_request(struct mirror_share_groups *self)
{
    struct call *call =
        call_new(self->actor.client, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, 0, on_described, self);
    struct describe_share_group_offsets_request *body = call->body;
    ITEMS_NEW(&call->arena, body->groups, 1)->group_id = wire_str(self->group->id);
    ITEMS_NEW(&call->arena, body->groups.items->topics, 1)->topic_name =
        wire_str(topic_of(self)->name);
    *ITEMS_NEW(&call->arena, body->groups.items->topics.items->partitions, 1) = 0;
    self->is_final = self->actor.simulation->producers_done;
    return call;
}

static struct call *build_request(struct mirror_share_groups *self)
{
    struct simulation *run = self->actor.simulation;
    const struct standby_group *group = self->group;
    if (group->member_epoch != JOIN_EPOCH ||
        (!group->has_moved && !run->recovering && random_chance(run, JOIN_PERCENT))) {
        return build_heartbeat(self);
    }
    return self->last_offset + 1 < OFFSETS_MAX && random_chance(run, COMMIT_PERCENT)
               ? build_commit(self)
               : build_description_request(self);
}

static void step(struct actor *actor)
{
    struct mirror_share_groups *self = CONTAINER_OF(actor, struct mirror_share_groups, actor);
    struct simulation *run = actor->simulation;
    actor_within(actor, run->producers_done ? FINAL_THINK_MS : THINK_MS);
    if (self->group != NULL || mirror_history_topic_id(run, topic_of(self)) == NULL) {
        return;
    }
    struct standby_group *group = &self->groups[random_below(run, GROUPS)];
    self->coordinator = mirror_find_coordinator(run, group->id);
    if (self->coordinator != NULL && self->coordinator->broker != NULL) {
        self->group = group;
        call_send(build_request(self), cluster_broker(self->coordinator->id),
                  MIRROR_REQUEST_TIMEOUT_MS, sim_now_us(run->sim));
    }
}

static bool finished(UNUSED struct actor *actor)
{
    return true;
}

static void mirror_share_groups_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct mirror_share_groups, actor));
}

struct actor *mirror_share_groups_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .free = mirror_share_groups_free};
    static const char *const ids[GROUPS] = {"workers0", "workers1", "workers2"};
    struct mirror_share_groups *self = mem_zalloc(sizeof *self);
    for (int i = 0; i < GROUPS; i++) {
        self->groups[i].id = ids[i];
    }
    actor_init(&self->actor, &ops, run, "mirror-shares");
    return &self->actor;
}
