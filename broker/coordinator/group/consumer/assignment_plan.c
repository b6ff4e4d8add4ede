#include "broker/coordinator/group/consumer/assignment_plan.h"

#include <stdlib.h>

#include "broker/coordinator/group/consumer/assignor.h"
#include "common/base/assert.h"

static struct planned_member snapshot_member(const struct consumer_member *member,
                                             struct arena *arena)
{
    const member_metadata *metadata = &member->metadata;
    const struct resolved_regex *regex =
        consumer_regex_find(member->group, metadata->subscribed_topic_regex);
    struct planned_member planned = {
        .id = arena_strdup(arena, member->id),
        .instance_id = metadata->instance_id,
        .names = {metadata->subscribed_topic_names.items, metadata->subscribed_topic_names.count},
        .old_target = arena_dup(arena, member->target.items,
                                member->target.count * sizeof *member->target.items),
        .old_count = member->target.count};
    if (regex != NULL) {
        planned.matches = (struct name_list){regex->value.topics.items, regex->value.topics.count};
    }
    return planned;
}

void assignment_plan_init(struct assignment_plan *plan, struct consumer_group *group)
{
    *plan = (struct assignment_plan){
        .image = image_clone(group->service->image),
        .assignor = consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL),
        .metadata_hash = group->metadata_hash};
    plan->members = arena_array(&plan->arena, HASH_COUNT(group->members), sizeof *plan->members);
    for (struct consumer_member *m = group->members; m != NULL; m = m->hh.next) {
        plan->members[plan->member_count++] = snapshot_member(m, &plan->arena);
        m->plan_slot = plan->member_count;
        m->arena_in_plan = true;
    }
    for (struct resolved_regex *r = group->regexes; r != NULL; r = r->hh.next) {
        r->arena_in_plan = true;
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

/* A subscribed topic that exists. */
struct subscribed_topic {
    const struct image_topic *topic;
    struct assignor_topic *assigned; /* Its entry in problem.topics. */
    int32_t *subscribers;
    size_t subscriber_count;
    size_t capacity;
    UT_hash_handle hh;
};

/* The assignor's input, with the members and topics that its numbers stand for. */
struct problem {
    struct assignment_plan *plan;
    struct arena arena;
    struct planned_member **members;
    struct subscribed_topic *by_name;
    size_t subscription_count;
    /* If all members have the same subscription, the topics share this list of subscribers. */
    int32_t *all_members;
    struct assignor_topic *topics; /* In the order of `by_name`. */
};

/* Static members come first, by instance ID, so that a restart does not change their ranges. */
static int compare_members(const void *left, const void *right)
{
    const struct planned_member *a = *(struct planned_member *const *)left;
    const struct planned_member *b = *(struct planned_member *const *)right;
    int order = (a->instance_id.size < 0) - (b->instance_id.size < 0);
    order = order != 0 ? order : topic_names_compare(&a->instance_id, &b->instance_id);
    return order != 0 ? order : strcmp(a->id, b->id);
}

static int compare_topics(const struct subscribed_topic *a, const struct subscribed_topic *b)
{
    return strcmp(a->topic->name, b->topic->name);
}

static int compare_numbers(const void *left, const void *right)
{
    return *(const int32_t *)left - *(const int32_t *)right;
}

static struct subscribed_topic *find_topic(const struct problem *p, struct wire_str name)
{
    struct subscribed_topic *found = NULL;
    HASH_FIND(hh, p->by_name, name.data, (unsigned)name.size, found);
    return found;
}

/* Returns NULL if the topic does not exist. */
static struct subscribed_topic *find_or_add_topic(struct problem *p, struct wire_str name)
{
    if (name.size <= 0) {
        return NULL;
    }
    struct subscribed_topic *found = find_topic(p, name);
    const struct image_topic *topic =
        found == NULL ? image_topic_by_text(p->plan->image, name.data, (size_t)name.size) : NULL;
    if (topic != NULL) {
        found = arena_alloc(&p->arena, sizeof *found);
        found->topic = topic;
        HASH_ADD_KEYPTR(hh, p->by_name, topic->name, (unsigned)name.size, found);
    }
    return found;
}

static void subscribe(struct problem *p, int32_t member, struct name_list names)
{
    for (int32_t i = 0; i < names.count; i++) {
        struct subscribed_topic *t = find_or_add_topic(p, names.items[i]);
        if (t != NULL &&
            (t->subscriber_count == 0 || t->subscribers[t->subscriber_count - 1] != member)) {
            *MEM_PUSH(t->subscribers, t->subscriber_count, t->capacity) = member;
            p->subscription_count++;
        }
    }
}

static bool lists_equal(struct name_list a, struct name_list b)
{
    return topic_names_equal(a.items, a.count, b.items, b.count);
}

static bool subscriptions_are_equal(const struct assignment_plan *plan)
{
    bool equal = true;
    for (int32_t m = 1; equal && m < plan->member_count; m++) {
        equal = lists_equal(plan->members[0].names, plan->members[m].names) &&
                lists_equal(plan->members[0].matches, plan->members[m].matches);
    }
    return equal;
}

/* Returns false if the subscriptions exceed their limit. */
static bool collect_subscriptions(struct problem *p)
{
    struct assignment_plan *plan = p->plan;
    size_t count = (size_t)plan->member_count;
    p->members = arena_array(&p->arena, count, sizeof(struct planned_member *));
    for (size_t m = 0; m < count; m++) {
        p->members[m] = &plan->members[m];
    }
    qsort(p->members, count, sizeof(struct planned_member *), compare_members);
    if (count > 1 && subscriptions_are_equal(plan)) {
        p->all_members = arena_array(&p->arena, count, sizeof *p->all_members);
        for (int32_t m = 0; m < plan->member_count; m++) {
            p->all_members[m] = m;
        }
        count = 1;
    }
    for (size_t m = 0; m < count && p->subscription_count <= PLAN_SUBSCRIPTIONS_MAX; m++) {
        subscribe(p, (int32_t)m, p->members[m]->names);
        subscribe(p, (int32_t)m, p->members[m]->matches);
    }
    HASH_SRT(hh, p->by_name, compare_topics);
    plan->topic_count = (int32_t)HASH_COUNT(p->by_name);
    return p->subscription_count <= PLAN_SUBSCRIPTIONS_MAX;
}

static int64_t hash_topics(struct problem *p)
{
    size_t count = 0;
    const struct image_topic **topics =
        arena_array(&p->arena, HASH_COUNT(p->by_name), sizeof(const struct image_topic *));
    for (const struct subscribed_topic *t = p->by_name; t != NULL; t = t->hh.next) {
        topics[count++] = t->topic;
    }
    return metadata_hash_of(p->plan->image, topics, count);
}

static void add_topics(struct problem *p)
{
    p->topics = arena_array(&p->arena, HASH_COUNT(p->by_name), sizeof *p->topics);
    struct assignor_topic *topic = p->topics;
    for (struct subscribed_topic *t = p->by_name; t != NULL; t = t->hh.next, topic++) {
        t->assigned = topic;
        topic->subscribers = p->all_members != NULL ? p->all_members : t->subscribers;
        topic->subscriber_count =
            p->all_members != NULL ? p->plan->member_count : (int32_t)t->subscriber_count;
        topic->partition_count = t->topic->partition_count;
        topic->owners = arena_array(&p->arena, (size_t)topic->partition_count, sizeof(int32_t));
        for (int32_t i = 0; i < topic->partition_count; i++) {
            topic->owners[i] = NO_OWNER;
        }
    }
}

/* Returns NULL unless the topic exists and the member subscribes to it. */
static struct assignor_topic *subscribed_by(const struct problem *p, int32_t member,
                                            const struct uuid *topic_id)
{
    const struct image_topic *known = image_topic_by_id(p->plan->image, topic_id);
    const struct subscribed_topic *t = known != NULL ? find_topic(p, wire_str(known->name)) : NULL;
    return t != NULL &&
                   bsearch(&member, t->assigned->subscribers, (size_t)t->assigned->subscriber_count,
                           sizeof member, compare_numbers) != NULL
               ? t->assigned
               : NULL;
}

static void add_previous_owner(struct problem *p, int32_t index)
{
    const struct planned_member *member = p->members[index];
    struct assignor_topic *topic = NULL;
    for (size_t i = 0; i < member->old_count; i++) {
        struct partition_id id = member->old_target[i].id;
        if (i == 0 || !uuid_equal(&id.topic_id, &member->old_target[i - 1].id.topic_id)) {
            topic = subscribed_by(p, index, &id.topic_id);
        }
        if (topic != NULL && id.partition >= 0 && id.partition < topic->partition_count) {
            topic->owners[id.partition] = index;
        }
    }
}

static void collect_targets(struct problem *p)
{
    struct assignment_plan *plan = p->plan;
    for (const struct subscribed_topic *t = p->by_name; t != NULL; t = t->hh.next) {
        for (int32_t i = 0; i < t->assigned->partition_count; i++) {
            int32_t owner = t->assigned->owners[i];
            ASSERT(owner >= 0 && owner < plan->member_count);
            partition_set_add(&p->members[owner]->target, (struct partition_id){t->topic->id, i},
                              0);
        }
    }
    for (int32_t m = 0; m < plan->member_count; m++) {
        struct planned_member *member = &plan->members[m];
        partition_set_sort(&member->target);
        member->changed = member->target.count != member->old_count;
        for (size_t i = 0; !member->changed && i < member->old_count; i++) {
            member->changed = partition_set_find(&member->target, member->old_target[i].id) == NULL;
        }
        if (member->changed) {
            PARTITION_SET_WRITE(&member->target, &plan->arena, member->record.topic_partitions);
        } else {
            partition_set_free(&member->target);
        }
    }
}

static void assign(struct problem *p)
{
    struct assignment_plan *plan = p->plan;
    add_topics(p);
    for (int32_t m = 0; m < plan->member_count; m++) {
        add_previous_owner(p, m);
    }
    if (strcmp(plan->assignor, "range") == 0) {
        assign_range(p->topics, (size_t)plan->topic_count);
    } else {
        assign_uniform(p->topics, (size_t)plan->topic_count, plan->member_count);
    }
    collect_targets(p);
}

void assignment_plan_compute(struct assignment_plan *plan)
{
    struct problem p = {.plan = plan};
    plan->too_large = !collect_subscriptions(&p);
    if (!plan->too_large) {
        int64_t hash = plan->must_hash ? hash_topics(&p) : plan->metadata_hash;
        plan->assigned = plan->must_assign || hash != plan->metadata_hash;
        plan->metadata_hash = hash;
    }
    if (plan->assigned) {
        assign(&p);
    }
    for (struct subscribed_topic *t = p.by_name; t != NULL; t = t->hh.next) {
        mem_free(t->subscribers);
    }
    HASH_CLEAR(hh, p.by_name);
    arena_free(&p.arena);
}
