/* The "simple" assignor of share groups (KIP-932).
 *
 * Every partition gets the same number of members: the smallest that gives each member a partition.
 * The members' counts differ by at most one, and within these limits members keep their partitions.
 * If the subscriptions differ, these rules apply to each topic and its subscribers. */
#include "broker/coordinator/group/modern/assignment_plan.h"
#include "broker/coordinator/group/share/share_group.h"

/* Returns the initialized partitions that exist and that a member subscribes to. */
static struct partition_set assignable_partitions(const struct modern_group *group)
{
    const struct partition_set *stored = &share_group_of(group)->partitions;
    struct partition_set result = {0};
    const struct image_topic *topic = NULL;
    bool is_subscribed = false;
    for (size_t i = 0; i < stored->count; i++) {
        struct partition_id id = stored->items[i].id;
        if (topic == NULL || !uuid_equal(&topic->id, &id.topic_id)) {
            topic = image_topic_by_id(group->service->image, &id.topic_id);
            is_subscribed = topic != NULL &&
                            multiset_count(group->topics, topic->name, strlen(topic->name)) > 0;
        }
        if (is_subscribed && stored->items[i].epoch == SHARE_INITIALIZED && id.partition >= 0 &&
            id.partition < topic->partition_count) {
            partition_set_add(&result, id, 0);
        }
    }
    return result;
}

enum kafka_error share_group_check_targets(struct modern_group *group)
{
    struct share_group *share = share_group_of(group);
    if (share->targets_checked || group->assignment_epoch < group->epoch || group->job != NULL) {
        return KAFKA_NONE;
    }
    struct partition_set assignable = assignable_partitions(group);
    struct partition_set assigned = {0};
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        for (size_t i = 0; i < m->target.count; i++) {
            partition_set_add(&assigned, m->target.items[i].id, 0);
        }
    }
    partition_set_sort(&assigned);
    struct modern_batch batch = modern_batch_of(group);
    if (!partition_set_equal(&assigned, &assignable)) {
        modern_write_epoch(&batch, group->epoch + 1, group->metadata_hash);
    }
    partition_set_free(&assignable);
    partition_set_free(&assigned);
    enum kafka_error error = modern_append(&batch);
    share->targets_checked = error == KAFKA_NONE;
    return error;
}

void share_prepare_plan(struct assignment_plan *plan, struct modern_group *group)
{
    struct partition_set assignable = assignable_partitions(group);
    struct partition_set *input = arena_alloc(&plan->arena, sizeof *input);
    input->items =
        arena_dup(&plan->arena, assignable.items, assignable.count * sizeof *assignable.items);
    input->count = assignable.count;
    partition_set_free(&assignable);
    plan->assignor = "simple";
    plan->input = input;
}

struct recipient {
    struct planned_member *member;
    size_t first_entry; /* The index in member->target at which this pool's partitions begin. */
    size_t next_old;    /* The entries of member->old_target that it may still keep. */
    size_t old_end;
};

/* Partitions that are divided among the same members. */
struct pool {
    struct partition_set partitions;
    size_t *holders; /* For each partition, its number of members. */
    size_t sharing;  /* The number that each must reach. */
    struct recipient *recipients;
    size_t recipient_count;
    size_t cursor; /* The recipient that is offered the next partition. */
};

static size_t load_of(const struct recipient *r)
{
    return r->member->target.count - r->first_entry;
}

static void give(struct pool *pool, struct recipient *r, size_t partition)
{
    pool->holders[partition]++;
    partition_set_add(&r->member->target, pool->partitions.items[partition].id, 0);
}

/* Lets members keep up to `limit` partitions each and `budget` in all. Returns the number kept. */
static size_t keep_previous(struct pool *pool, size_t limit, size_t budget)
{
    size_t kept = 0;
    FOR_EACH_MUTABLE(r, pool->recipients, pool->recipient_count) {
        for (; r->next_old < r->old_end && load_of(r) < limit && kept < budget; r->next_old++) {
            const struct partition_entry *entry =
                partition_set_find(&pool->partitions, r->member->old_target[r->next_old].id);
            if (entry != NULL && pool->holders[entry - pool->partitions.items] < pool->sharing) {
                give(pool, r, (size_t)(entry - pool->partitions.items));
                kept++;
            }
        }
    }
    return kept;
}

/* If partitions are shared, no member has more than two, so only its first can be a repetition. */
static bool may_take(const struct pool *pool, const struct recipient *r, size_t partition,
                     size_t limit)
{
    return load_of(r) < limit &&
           (load_of(r) == 0 ||
            partition_set_find(&pool->partitions, r->member->target.items[r->first_entry].id) !=
                &pool->partitions.items[partition]);
}

/* Hands out `count` free places in turn, to members that have fewer than `limit` partitions. */
static void fill(struct pool *pool, size_t limit, size_t count)
{
    for (size_t partition = 0; count > 0; partition++) {
        ASSERT(partition < pool->partitions.count);
        for (size_t refusals = 0; count > 0 && pool->holders[partition] < pool->sharing;
             pool->cursor++) {
            struct recipient *r = &pool->recipients[pool->cursor % pool->recipient_count];
            if (may_take(pool, r, partition, limit)) {
                give(pool, r, partition);
                count--;
                refusals = 0;
            } else {
                refusals++;
                ASSERT(refusals < pool->recipient_count);
            }
        }
    }
}

/* Divides `partitions` among the topic's subscribers. Unless all subscriptions are equal, they are
 * the partitions of this topic. */
static void divide(const struct subscriptions *s, const struct subscribed_topic *topic,
                   struct partition_set partitions)
{
    size_t count = topic->subscriber_count;
    struct pool pool = {.partitions = partitions,
                        .holders = mem_array(partitions.count, sizeof *pool.holders),
                        .sharing = (count + partitions.count - 1) / partitions.count,
                        .recipients = mem_array(count, sizeof *pool.recipients),
                        .recipient_count = count,
                        .cursor = (size_t)topic->index};
    for (size_t i = 0; i < count; i++) {
        struct planned_member *member = s->members[topic->subscribers[i]];
        struct recipient *r = &pool.recipients[i];
        *r = (struct recipient){member, member->target.count, 0, member->old_count};
        if (!s->are_equal) {
            r->old_end = partition_entries_of_topic(member->old_target, member->old_count,
                                                    &topic->topic->id, &r->next_old);
            r->old_end += r->next_old;
        }
    }
    size_t least = pool.sharing * partitions.count / count;
    size_t remainder = pool.sharing * partitions.count % count;
    size_t missing = least * count - keep_previous(&pool, least, SIZE_MAX);
    remainder -= keep_previous(&pool, least + 1, remainder);
    fill(&pool, least, missing);
    fill(&pool, least + 1, remainder);
    mem_free(pool.holders);
    mem_free(pool.recipients);
}

static void assign(struct subscriptions *s)
{
    const struct partition_set *all = s->plan->input;
    if (s->are_equal && all->count > 0) {
        divide(s, s->topics, *all);
        return;
    }
    for (const struct subscribed_topic *t = s->topics; t != NULL; t = t->hh.next) {
        size_t first;
        size_t count = partition_entries_of_topic(all->items, all->count, &t->topic->id, &first);
        if (count > 0) {
            divide(s, t, (struct partition_set){.items = &all->items[first], .count = count});
        }
    }
}

void share_compute_plan(struct assignment_plan *plan)
{
    assignment_plan_compute_partitions(plan, assign);
}
