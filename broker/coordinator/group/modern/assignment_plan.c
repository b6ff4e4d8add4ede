#include "broker/coordinator/group/modern/assignment_plan.h"

#include "broker/coordinator/group/modern/metadata_hash.h"

static struct planned_member snapshot_member(const struct modern_member *member,
                                             struct arena *arena)
{
    return (struct planned_member){
        .id = arena_strdup(arena, member->id),
        .metadata = member->metadata,
        .instance_id = member->profile.instance_id,
        .names = member->profile.topics,
        .matches = modern_member_matches(member),
        .old_target = arena_dup(arena, member->target.items,
                                member->target.count * sizeof *member->target.items),
        .old_count = member->target.count};
}

void assignment_plan_init(struct assignment_plan *plan, struct modern_group *group)
{
    *plan = (struct assignment_plan){.protocol = group->protocol,
                                     .image = image_clone(group->service->image),
                                     .metadata_hash = group->metadata_hash};
    plan->members = arena_array(&plan->arena, HASH_COUNT(group->members), sizeof *plan->members);
    for (struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        plan->members[plan->member_count++] = snapshot_member(m, &plan->arena);
        m->plan_slot = plan->member_count;
        m->arena_in_plan = true;
    }
    group->protocol->prepare_plan(plan, group);
}

void assignment_plan_compute(struct assignment_plan *plan)
{
    plan->protocol->compute_plan(plan);
    for (int32_t m = 0; plan->assigned && m < plan->member_count; m++) {
        struct planned_member *member = &plan->members[m];
        partition_set_sort(&member->target);
        member->changed = member->target.count != member->old_count;
        for (size_t i = 0; !member->changed && i < member->old_count; i++) {
            member->changed = partition_set_find(&member->target, member->old_target[i].id) == NULL;
        }
        if (!member->changed) {
            partition_set_free(&member->target);
        } else if (plan->protocol->target_value == modern_partitions_value) {
            /* This value does not depend on the group, so the worker can build it. */
            member->record = modern_partitions_value(NULL, &member->target, &plan->arena);
        }
    }
}

void assignment_plan_free(struct assignment_plan *plan)
{
    for (int32_t m = 0; m < plan->member_count; m++) {
        partition_set_free(&plan->members[m].target);
    }
    image_free(plan->image);
    arena_free(&plan->arena);
}

DEFINE_ORDER(compare_members, struct planned_member *,
             ((*a)->instance_id.size < 0) - ((*b)->instance_id.size < 0),
             wire_str_order((*a)->instance_id, (*b)->instance_id), strcmp((*a)->id, (*b)->id))

static int compare_topics(const struct subscribed_topic *a, const struct subscribed_topic *b)
{
    return strcmp(a->topic->name, b->topic->name);
}

DEFINE_ORDER(compare_numbers, int32_t, COMPARE(*a, *b))

/* Returns NULL if the topic does not exist. */
static struct subscribed_topic *find_or_add_topic(struct subscriptions *s, struct wire_str name)
{
    if (name.size <= 0) {
        return NULL;
    }
    struct subscribed_topic *found = HASH_GET(s->topics, name.data, name.size);
    const struct image_topic *topic =
        found == NULL ? image_topic_by_text(s->plan->image, name.data, (size_t)name.size) : NULL;
    if (topic != NULL) {
        found = arena_alloc(&s->arena, sizeof *found);
        found->topic = topic;
        HASH_ADD_KEYPTR(hh, s->topics, topic->name, (unsigned)name.size, found);
    }
    return found;
}

static void subscribe(struct subscriptions *s, int32_t member, struct name_list names)
{
    for (int32_t i = 0; i < names.count; i++) {
        struct subscribed_topic *t = find_or_add_topic(s, names.items[i]);
        if (t != NULL &&
            (t->subscriber_count == 0 || t->subscribers[t->subscriber_count - 1] != member)) {
            *MEM_PUSH(t->subscribers, t->subscriber_count, t->capacity) = member;
            s->count++;
        }
    }
}

static bool subscriptions_are_equal(const struct assignment_plan *plan)
{
    bool equal = true;
    for (int32_t m = 1; equal && m < plan->member_count; m++) {
        equal = topic_names_equal(plan->members[0].names, plan->members[m].names) &&
                topic_names_equal(plan->members[0].matches, plan->members[m].matches);
    }
    return equal;
}

static void share_subscriber_list(struct subscriptions *s)
{
    int32_t *all = arena_array(&s->arena, (size_t)s->plan->member_count, sizeof *all);
    for (int32_t m = 0; m < s->plan->member_count; m++) {
        all[m] = m;
    }
    for (struct subscribed_topic *t = s->topics; t != NULL; t = t->hh.next) {
        mem_free(t->subscribers);
        t->subscribers = all;
        t->subscriber_count = (size_t)s->plan->member_count;
        t->capacity = 0;
    }
}

/* Returns false if the subscriptions exceed their limit. */
static bool collect_subscriptions(struct subscriptions *s)
{
    struct assignment_plan *plan = s->plan;
    size_t count = (size_t)plan->member_count;
    s->members = arena_array(&s->arena, count, sizeof(struct planned_member *));
    for (size_t m = 0; m < count; m++) {
        s->members[m] = &plan->members[m];
    }
    qsort(s->members, count, sizeof(struct planned_member *), compare_members);
    s->are_equal = count > 0 && subscriptions_are_equal(plan);
    count = s->are_equal ? 1 : count;
    for (size_t m = 0; m < count && s->count <= PLAN_SUBSCRIPTIONS_MAX; m++) {
        subscribe(s, (int32_t)m, s->members[m]->names);
        subscribe(s, (int32_t)m, s->members[m]->matches);
    }
    if (s->are_equal) {
        share_subscriber_list(s);
    }
    HASH_SRT(hh, s->topics, compare_topics);
    for (struct subscribed_topic *t = s->topics; t != NULL; t = t->hh.next) {
        t->index = plan->topic_count++;
    }
    return s->count <= PLAN_SUBSCRIPTIONS_MAX;
}

static int64_t hash_topics(struct subscriptions *s)
{
    size_t count = 0;
    const struct image_topic **topics =
        arena_array(&s->arena, HASH_COUNT(s->topics), sizeof(const struct image_topic *));
    for (const struct subscribed_topic *t = s->topics; t != NULL; t = t->hh.next) {
        topics[count++] = t->topic;
    }
    return metadata_hash_of(s->plan->image, topics, count);
}

const struct subscribed_topic *subscriptions_find(const struct subscriptions *subscriptions,
                                                  int32_t member, const struct uuid *topic_id)
{
    const struct image_topic *known = image_topic_by_id(subscriptions->plan->image, topic_id);
    const struct subscribed_topic *t =
        known != NULL ? HASH_GET(subscriptions->topics, known->name, strlen(known->name)) : NULL;
    return t != NULL && bsearch(&member, t->subscribers, t->subscriber_count, sizeof member,
                                compare_numbers) != NULL
               ? t
               : NULL;
}

void assignment_plan_compute_partitions(struct assignment_plan *plan,
                                        void (*assign)(struct subscriptions *subscriptions))
{
    struct subscriptions s = {.plan = plan};
    plan->too_large = !collect_subscriptions(&s);
    if (!plan->too_large) {
        int64_t hash = plan->must_hash ? hash_topics(&s) : plan->metadata_hash;
        plan->assigned = plan->must_assign || hash != plan->metadata_hash;
        plan->metadata_hash = hash;
    }
    if (plan->assigned) {
        assign(&s);
    }
    for (struct subscribed_topic *t = s.topics; t != NULL; t = t->hh.next) {
        mem_free(t->capacity > 0 ? t->subscribers : NULL);
    }
    HASH_CLEAR(hh, s.topics);
    arena_free(&s.arena);
}
