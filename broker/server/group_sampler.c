/* Happy path: every ACTIVITY_SAMPLE_MS, a round takes the groups in batches. For each batch it
 * copies the committed offsets, asks the share coordinator for those of share groups, reads the
 * high watermarks, and passes each group to the store. Each stage runs in slices.
 *
 * Failure modes: a high watermark that cannot be read makes the group's lag unknown, and a share
 * group whose state cannot be read misses the sample. A coordinator with very many offsets in use
 * samples less often, so that it spends at most about 1 % of its time. */
#include "broker/server/group_sampler.h"

#include "broker/coordinator/group/group_positions.h"
#include "broker/coordinator/share/persister.h"
#include "broker/history/node_activity.h"
#include "broker/server/server_internal.h"
#include "broker/server/watermarks.h"

enum {
    BATCH_POSITIONS = 16384,
    SLICE_WORK = 512, /* A unit is a position or a group. */
    POSITIONS_PER_MS = 5,
    SHARE_TIMEOUT_MS = 5000,
    ROUND_OFFSET_MS = 1000 /* A round begins this far into an interval, so as not to miss it. */
};

enum stage { STAGE_IDLE, STAGE_LISTING, STAGE_WATERMARKS, STAGE_RECORDING };

struct sampled_group {
    struct sampled_group *next;
    struct activity_group_sample sample;
    struct activity_position *positions;
    const struct watermark **ends; /* One for each position, or NULL. */
    struct persister_call share_call;
};

struct group_sampler {
    struct broker *broker;
    enum stage stage;
    struct env_timer timer;
    struct env_post resume;
    struct group_positions_scan scan;
    bool is_scan_over;
    int64_t round_began_ms;
    int64_t round_positions;
    /* The current batch. */
    struct arena arena;
    struct sampled_group *groups;
    int64_t position_count;
    int32_t pending_share_calls;
    struct watermarks watermarks;
};

static bool is_followed(void *ctx, const char *group_id)
{
    const struct node_activity *activity = ((const struct broker *)ctx)->api.activity;
    const struct activity_store *store = node_activity_store(activity);
    return store != nullptr &&
           activity_store_follows_group(store, group_id, node_activity_now_ms(activity));
}

static void on_share_states(struct persister_call *call)
{
    struct group_sampler *self = call->ctx;
    struct sampled_group *group = CONTAINER_OF(call, struct sampled_group, share_call);
    int32_t count = 0;
    for (int32_t i = 0; i < call->partition_count; i++) {
        const struct share_state *state = &call->partitions[i];
        if (state->error != KAFKA_NONE) {
            count = 0;
            break;
        }
        if (state->start_offset >= 0) {
            group->ends[count] = group->ends[i];
            group->positions[count] = group->positions[i];
            group->positions[count++].offset =
                activity_clamp(state->start_offset) + MAX(state->delivery_complete_count, 0);
        }
    }
    group->sample.position_count = count;
    if (--self->pending_share_calls == 0 && self->stage == STAGE_WATERMARKS) {
        env_post(self->broker->env, &self->resume);
    }
}

static void request_share_states(struct group_sampler *self, struct sampled_group *group)
{
    int32_t count = group->sample.position_count;
    group->share_call = (struct persister_call){
        .api_key = WIRE_READ_SHARE_GROUP_STATE_SUMMARY,
        .group_id = group->sample.group_id,
        .partitions = arena_array(&self->arena, (size_t)count, sizeof(struct share_state)),
        .partition_count = count,
        .timeout_ms = SHARE_TIMEOUT_MS,
        .done = on_share_states,
        .ctx = self};
    for (int32_t i = 0; i < count; i++) {
        group->share_call.partitions[i].topic_id = group->positions[i].topic_id;
        group->share_call.partitions[i].partition = group->positions[i].partition;
    }
    self->pending_share_calls++;
    persister_submit(self->broker->persister, &group->share_call);
}

static void add_group(struct group_sampler *self, const struct group_positions *from)
{
    size_t count = (size_t)from->partitions.count;
    struct sampled_group *group = arena_alloc(&self->arena, sizeof *group);
    group->positions = arena_array(&self->arena, count, sizeof *group->positions);
    group->ends = (const struct watermark **)arena_array(&self->arena, count, sizeof *group->ends);
    group->sample =
        (struct activity_group_sample){.group_id = arena_strdup(&self->arena, from->group_id),
                                       .owner = from->owner,
                                       .generation = from->generation,
                                       .member_count = from->member_count,
                                       .loaded_run_ms = from->loaded_run_ms,
                                       .rebalance_count = from->rebalance_count,
                                       .positions = group->positions,
                                       .position_count = from->partitions.count};
    struct wire_str topic = {};
    for (size_t i = 0; i < count; i++) {
        const struct read_position *position = &from->partitions.items[i];
        if (i == 0 || position->topic != position[-1].topic) {
            topic = wire_str(arena_strdup(&self->arena, position->topic->name));
        }
        group->positions[i] =
            (struct activity_position){.topic_id = position->topic->id,
                                       .partition = position->partition,
                                       .commit_interval_ms = position->commit_interval_ms,
                                       .offset = position->offset,
                                       .unmoved_ms = position->unmoved_ms,
                                       .topic = topic};
        group->ends[i] =
            watermarks_request(&self->watermarks, position->topic, position->partition);
    }
    group->next = self->groups;
    self->groups = group;
    self->position_count += from->partitions.count;
    self->round_positions += from->partitions.count;
    if (from->is_share_group) {
        request_share_states(self, group);
    }
}

/* The steps return the work that they have done. */
static int64_t list_group(struct group_sampler *self)
{
    LOCAL_ARENA(scratch);
    struct group_positions group = {};
    self->is_scan_over = !group_positions_next(self->broker->groups, &self->scan, &scratch, &group);
    if (group.partitions.count > 0) {
        add_group(self, &group);
    }
    if (self->is_scan_over || self->position_count >= BATCH_POSITIONS) {
        self->stage = STAGE_WATERMARKS;
    }
    return 1 + group.member_count + MAX(group.partitions.count, group.offset_count);
}

static void begin_batch(struct group_sampler *self)
{
    watermarks_free(&self->watermarks);
    arena_free(&self->arena);
    self->watermarks =
        (struct watermarks){.broker = self->broker, .arena = &self->arena, .resume = &self->resume};
    self->position_count = 0;
    self->stage = self->is_scan_over ? STAGE_IDLE : STAGE_LISTING;
}

static int64_t record_group(struct group_sampler *self)
{
    struct sampled_group *group = self->groups;
    if (group == nullptr) {
        begin_batch(self);
        return 1;
    }
    self->groups = group->next;
    for (int32_t i = 0; i < group->sample.position_count; i++) {
        group->positions[i].end_offset =
            group->ends[i] != nullptr ? MIN(group->ends[i]->offset, ACTIVITY_VALUE_MAX) : -1;
    }
    const struct node_activity *activity = self->broker->api.activity;
    if (node_activity_store(activity) != nullptr && group->sample.position_count > 0) {
        activity_store_add_sample(node_activity_store(activity), &group->sample,
                                  node_activity_now_ms(activity));
    }
    return 1 + group->sample.position_count;
}

static void schedule_round(struct group_sampler *self)
{
    struct env *env = self->broker->env;
    const struct node_activity *activity = self->broker->api.activity;
    int64_t now_ms =
        node_activity_store(activity) != nullptr ? node_activity_now_ms(activity) : ROUND_OFFSET_MS;
    int64_t aligned_ms = ACTIVITY_SAMPLE_MS - ((now_ms - ROUND_OFFSET_MS) % ACTIVITY_SAMPLE_MS);
    env_timer_set(env, &self->timer,
                  MAX(env_now_ms(env) + aligned_ms,
                      self->round_began_ms + (self->round_positions / POSITIONS_PER_MS)));
}

static bool is_waiting(const struct group_sampler *self)
{
    return self->watermarks.pending_queries > 0 ||
           (self->stage == STAGE_WATERMARKS && self->pending_share_calls > 0);
}

static void run_slice(struct env_post *post)
{
    struct group_sampler *self = CONTAINER_OF(post, struct group_sampler, resume);
    for (int64_t work = 0; work < SLICE_WORK && self->stage != STAGE_IDLE && !is_waiting(self);) {
        if (self->stage == STAGE_WATERMARKS) {
            self->stage = watermarks_step(&self->watermarks) ? STAGE_WATERMARKS : STAGE_RECORDING;
            work++;
        } else {
            work += self->stage == STAGE_LISTING ? list_group(self) : record_group(self);
        }
    }
    if (self->stage == STAGE_IDLE) {
        schedule_round(self);
    } else if (!is_waiting(self)) {
        env_post(self->broker->env, &self->resume);
    }
}

static void begin_round(struct env_timer *timer)
{
    struct group_sampler *self = CONTAINER_OF(timer, struct group_sampler, timer);
    self->scan = (struct group_positions_scan){.is_followed = is_followed, .ctx = self->broker};
    self->is_scan_over = !self->broker->publishing;
    self->round_began_ms = env_now_ms(self->broker->env);
    self->round_positions = 0;
    begin_batch(self);
    env_post(self->broker->env, &self->resume);
}

void group_sampler_start(struct broker *broker)
{
    broker->group_sampler =
        MEM_NEW(struct group_sampler, .broker = broker, .timer.fire = begin_round);
    env_post_init(&broker->group_sampler->resume, run_slice);
    schedule_round(broker->group_sampler);
}

void group_sampler_stop(struct broker *broker)
{
    struct group_sampler *self = broker->group_sampler;
    if (self == nullptr) {
        return;
    }
    for (struct sampled_group *group = self->groups; group != nullptr; group = group->next) {
        persister_cancel(&group->share_call);
    }
    shard_scan_end(&self->scan.listing.scan);
    watermarks_free(&self->watermarks);
    env_timer_cancel(broker->env, &self->timer);
    env_post_cancel(broker->env, &self->resume);
    arena_free(&self->arena);
    MEM_FREE_AND_NULL(broker->group_sampler);
}
