/* Keeps a group's metadata hash and target assignment up to date.
 *
 * Happy path: a small group computes both within the heartbeat that finds them outdated. A large
 * group starts a job on a worker, at most one at a time, and its members receive the result with
 * their next heartbeats. Each new target is stored in one batch, for the epoch of its snapshot. If
 * the group has changed in the meantime, its epoch is higher, and another job follows.
 *
 * Failure modes: a result that cannot be stored is dropped, and a later heartbeat starts a new job.
 * If the result was too large, the heartbeats until then fail.
 *
 * Source: KIP-848, KIP-1101. */
#include "broker/coordinator/group/modern/assignment_plan.h"
#include "broker/coordinator/group/modern/metadata_hash.h"
#include "broker/coordinator/group/recreated_topics.h"
#include "broker/env/client_job.h"

/* The cost of a member and of a topic, where a partition or one member's subscription costs 1. */
enum { MEMBER_COST = 10, TOPIC_COST = 10 };
enum { TOO_LARGE_RETRY_MS = 5000 };

/* Returns true if hashing and assigning would take too long for the event loop. The test stops at
 * the limit, so that it is quick itself. */
static bool is_large(const struct modern_group *group)
{
    int64_t left = group->service->config.inline_cost_max -
                   MEMBER_COST * (int64_t)HASH_COUNT(group->members) -
                   TOPIC_COST * (int64_t)HASH_COUNT(group->topics);
    for (const struct modern_member *m = group->members; m != NULL && left >= 0; m = m->hh.next) {
        left -= m->profile.topics.count + (int64_t)m->target.count + modern_member_matches(m).count;
    }
    if (left >= 0 && group->protocol->assignment_cost != NULL) {
        left -= group->protocol->assignment_cost(group);
    }
    for (const struct multiset *name = group->topics; name != NULL && left >= 0;
         name = name->hh.next) {
        const struct image_topic *topic = groups_find_topic(group->service, wire_str(name->key));
        left -= topic != NULL ? topic->partition_count : 0;
    }
    return left < 0;
}

static int64_t hash_topics(const struct modern_group *group)
{
    size_t count = 0;
    AUTO_FREE const struct image_topic **topics =
        mem_array(HASH_COUNT(group->topics), sizeof(const struct image_topic *));
    for (const struct multiset *name = group->topics; name != NULL; name = name->hh.next) {
        const struct image_topic *topic = groups_find_topic(group->service, wire_str(name->key));
        if (topic != NULL) {
            topics[count++] = topic;
        }
    }
    return metadata_hash_of(group->service->image, topics, count);
}

static bool is_hashed(const struct modern_group *group)
{
    return group->protocol->has_own_metadata_hash ||
           group->hashed_version == group->service->topics_version;
}

enum kafka_error modern_group_check_topics(struct modern_group *group, bool epoch_raised)
{
    if (is_hashed(group) || group->job != NULL || is_large(group)) {
        return KAFKA_NONE;
    }
    struct modern_batch batch = modern_batch_of(group);
    int64_t hash = hash_topics(group);
    bool is_trigger = hash != group->metadata_hash && !epoch_raised;
    if (hash != group->metadata_hash) {
        modern_write_epoch(&batch, epoch_raised ? group->epoch : group->epoch + 1, hash);
    }
    RETURN_IF_ERROR(modern_append(&batch));
    group->hashed_version = group->service->topics_version;
    if (is_trigger) {
        group_events_add(group->base, (struct group_trigger){.kind = TRIGGER_TOPICS_CHANGED});
    }
    return KAFKA_NONE;
}

/* Returns NULL if the member has joined since the snapshot, or keeps its target. */
static struct planned_member *change_for(const struct assignment_plan *plan,
                                         const struct modern_member *member)
{
    ASSERT(member->plan_slot <= plan->member_count);
    struct planned_member *planned =
        member->plan_slot > 0 ? &plan->members[member->plan_slot - 1] : NULL;
    return planned != NULL && planned->changed ? planned : NULL;
}

static bool admit_plan(struct modern_group *group, const struct assignment_plan *plan)
{
    size_t count = 0;
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        const struct planned_member *planned = change_for(plan, m);
        count += planned != NULL ? planned->target.count : m->target.count;
    }
    return modern_admit_partitions(group, (int64_t)count);
}

/* Stores a plan whose snapshot was taken at `snapshot_epoch`. Replaying the targets would cost
 * several times as much as writing them, so the members take them from the plan. */
static enum kafka_error install(struct modern_group *group, struct assignment_plan *plan,
                                int32_t snapshot_epoch)
{
    /* A new hash needs a new epoch, unless the snapshot's epoch has no assignment yet. */
    int32_t raise = snapshot_epoch <= group->assignment_epoch;
    int64_t now_ms = env_timestamp_ms(group->service->env);
    ASSERT(plan->assigned && snapshot_epoch <= group->epoch);
    if (group->protocol->has_own_metadata_hash) {
        plan->metadata_hash = group->metadata_hash; /* It may have changed during the job. */
    }
    if (!admit_plan(group, plan)) {
        return KAFKA_THROTTLING_QUOTA_EXCEEDED;
    }
    struct modern_batch batch = modern_batch_of(group);
    batch.records.already_applied = true;
    group_mark_membership_changed(group->base);
    if (raise || plan->metadata_hash != group->metadata_hash) {
        modern_write_epoch(&batch, group->epoch + raise, plan->metadata_hash);
    }
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        const struct planned_member *planned = change_for(plan, m);
        if (planned != NULL) {
            modern_write_record(
                &batch, group->protocol->target_record, wire_str(m->id),
                planned->record != NULL
                    ? planned->record
                    : group->protocol->target_value(group, &planned->target, &plan->arena));
        }
    }
    modern_write_assignment_epoch(&batch, snapshot_epoch + raise, now_ms);
    RETURN_IF_ERROR(modern_append(&batch));
    for (struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        struct planned_member *planned = change_for(plan, m);
        if (planned != NULL) {
            modern_member_take_target(m, &planned->target);
        }
    }
    if (raise) {
        group_events_add(group->base, (struct group_trigger){.kind = TRIGGER_TOPICS_CHANGED});
    }
    group->base->events.rebalance_count++;
    group->epoch += raise;
    group->metadata_hash = plan->metadata_hash;
    group->assignment_epoch = snapshot_epoch + raise;
    group->assignment_timestamp_ms = now_ms;
    env_info(group->service->env,
             "group %s: computed the assignment for epoch %d (members: %d, topics: %d, "
             "assignor: %s)",
             group->base->id, group->assignment_epoch, plan->member_count, plan->topic_count,
             plan->assignor);
    return KAFKA_NONE;
}

struct assignment_job {
    struct client_job base;
    struct modern_group *group;
    int32_t epoch; /* The group's epochs at the time of the snapshot. */
    int32_t assignment_epoch;
    struct assignment_plan plan;
    /* Arenas that the plan refers to, and that the group no longer uses. */
    struct arena *arenas;
    size_t arena_count;
    size_t arena_capacity;
};

static void run_job(void *self)
{
    assignment_plan_compute(&((struct assignment_job *)self)->plan);
}

static void finish_job(void *self)
{
    struct assignment_job *job = self;
    struct modern_group *group = job->group;
    struct env *env = group->service->env;
    ASSERT(group->job == job);
    group->job = NULL;
    /* The epoch rises without a job when the group becomes empty. */
    bool superseded = group->assignment_epoch != job->assignment_epoch;
    enum kafka_error error = KAFKA_NONE;
    if (job->plan.too_large) {
        env_warn(env,
                 "group %s: cannot compute an assignment, because its members have more than %d "
                 "subscriptions; give all members the same subscription, or split the group",
                 group->base->id, PLAN_SUBSCRIPTIONS_MAX);
        error = KAFKA_UNKNOWN_SERVER_ERROR;
    } else if (job->plan.assigned && !superseded) {
        error = install(group, &job->plan, job->epoch);
    }
    if (superseded || error != KAFKA_NONE) {
        group->hashed_version = 0;
    }
    group->job_was_too_large = !superseded && error == KAFKA_UNKNOWN_SERVER_ERROR;
    int32_t pause_ms = group->job_was_too_large ? TOO_LARGE_RETRY_MS
                                                : modern_group_timing(group).assignment_interval_ms;
    group->next_job_ms = superseded ? 0 : env_now_ms(env) + pause_ms;
}

static void release_job(void *self)
{
    struct assignment_job *job = self;
    for (size_t i = 0; i < job->arena_count; i++) {
        arena_free(&job->arenas[i]);
    }
    mem_free(job->arenas);
    assignment_plan_free(&job->plan);
}

static enum kafka_error start_job(struct modern_group *group, struct scheduler_client *client)
{
    static const struct client_job_ops ops = {"a group assignment", run_job, finish_job,
                                              release_job};
    struct groups *service = group->service;
    if (env_now_ms(service->env) < group->next_job_ms) {
        return group->job_was_too_large ? KAFKA_UNKNOWN_SERVER_ERROR : KAFKA_NONE;
    }
    struct assignment_job *job = client_job_new(sizeof *job, &ops);
    job->group = group;
    job->epoch = group->epoch;
    job->assignment_epoch = group->assignment_epoch;
    assignment_plan_init(&job->plan, group);
    job->plan.must_assign = group->assignment_epoch < group->epoch;
    job->plan.must_hash = !is_hashed(group);
    group->hashed_version = service->topics_version;
    group->job = job;
    client_job_submit(service->env, client, &job->base, NULL);
    return KAFKA_NONE;
}

void modern_group_release_arena(struct modern_group *group, struct arena *arena, bool *in_plan)
{
    struct assignment_job *job = group->job;
    if (job != NULL && *in_plan) {
        *MEM_PUSH(job->arenas, job->arena_count, job->arena_capacity) = *arena;
        *arena = (struct arena){0};
    }
    *in_plan = false;
    arena_free(arena);
}

void modern_group_cancel_job(struct modern_group *group)
{
    ASSERT(group->members == NULL);
    if (group->job != NULL) {
        client_job_cancel(&group->job->base);
        group->job = NULL;
    }
}

enum kafka_error modern_group_update_target(struct modern_group *group,
                                            struct scheduler_client *client)
{
    if (group->members != NULL) {
        recreated_topics_update(group->base);
    }
    int64_t now_ms = env_timestamp_ms(group->service->env);
    int64_t last_ms = group->assignment_timestamp_ms;
    bool is_outdated = group->assignment_epoch < group->epoch;
    if ((!is_outdated && is_hashed(group)) || group->job != NULL ||
        (last_ms <= now_ms &&
         last_ms > now_ms - modern_group_timing(group).assignment_interval_ms)) {
        return KAFKA_NONE;
    }
    if (is_large(group)) {
        return start_job(group, client);
    }
    if (!is_outdated) {
        return KAFKA_NONE;
    }
    struct assignment_plan plan;
    assignment_plan_init(&plan, group);
    plan.must_assign = true;
    assignment_plan_compute(&plan);
    enum kafka_error error =
        plan.assigned ? install(group, &plan, group->epoch) : KAFKA_UNKNOWN_SERVER_ERROR;
    assignment_plan_free(&plan);
    /* Without memory for the new target, the members continue with the old one. */
    return error == KAFKA_THROTTLING_QUOTA_EXCEEDED ? KAFKA_NONE : error;
}
