/* Runs an assignor on a consumer group, and stores the targets that have changed. */
#include <stdlib.h>

#include "broker/coordinator/group/consumer/assignor.h"
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "common/base/assert.h"

const char *consumer_group_assignor(const struct consumer_group *group, struct wire_str from,
                                    struct wire_str to)
{
    const char *const *names = group->service->config.consumer.assignors;
    const char *best = names[0];
    int32_t best_votes = 0;
    for (; *names != NULL; names++) {
        int32_t votes = multiset_count(group->assignors, *names, strlen(*names)) -
                        wire_str_is(from, *names) + wire_str_is(to, *names);
        if (votes > best_votes) {
            best = *names;
            best_votes = votes;
        }
    }
    return best;
}

/* The assignor's input, with the members and topics that its numbers stand for. */
struct problem {
    struct consumer_group *group;
    struct arena arena;
    struct consumer_member **members;
    int32_t member_count;
    struct wire_str *names;
    struct assignor_topic *topics;
    size_t *capacities; /* The capacity of each topic's subscriber array. */
    int32_t topic_count;
};

/* Static members come first, by instance ID, so that a restart does not change their ranges. */
static int compare_members(const void *left, const void *right)
{
    const struct consumer_member *a = *(struct consumer_member *const *)left;
    const struct consumer_member *b = *(struct consumer_member *const *)right;
    int order = (a->metadata.instance_id.size < 0) - (b->metadata.instance_id.size < 0);
    order = order != 0 ? order
                       : topic_names_compare(&a->metadata.instance_id, &b->metadata.instance_id);
    return order != 0 ? order : strcmp(a->id, b->id);
}

static struct assignor_topic *find_topic(const struct problem *p, struct wire_str name)
{
    const struct wire_str *found =
        bsearch(&name, p->names, (size_t)p->topic_count, sizeof name, topic_names_compare);
    return found != NULL ? &p->topics[found - p->names] : NULL;
}

static bool is_last_subscriber(const struct assignor_topic *topic, int32_t member)
{
    return topic->subscriber_count > 0 && topic->subscribers[topic->subscriber_count - 1] == member;
}

static void subscribe(struct problem *p, int32_t member, const struct wire_str *names,
                      int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct assignor_topic *topic = find_topic(p, names[i]);
        if (topic != NULL && !is_last_subscriber(topic, member)) {
            ASSERT(topic->subscriber_count == 0 ||
                   topic->subscribers[topic->subscriber_count - 1] < member);
            topic->subscribers = mem_grow(topic->subscribers, (size_t)topic->subscriber_count,
                                          &p->capacities[topic - p->topics], sizeof member);
            topic->subscribers[topic->subscriber_count++] = member;
        }
    }
}

static void add_member(struct problem *p, int32_t index)
{
    const struct consumer_member *member = p->members[index];
    const member_metadata *metadata = &member->metadata;
    const struct resolved_regex *regex =
        consumer_regex_find(p->group, metadata->subscribed_topic_regex);
    subscribe(p, index, metadata->subscribed_topic_names.items,
              metadata->subscribed_topic_names.count);
    if (regex != NULL) {
        subscribe(p, index, regex->value.topics.items, regex->value.topics.count);
    }
    for (size_t i = 0; i < member->target.count; i++) {
        struct partition_id id = member->target.items[i].id;
        const struct image_topic *known = image_topic_by_id(p->group->service->image, &id.topic_id);
        struct assignor_topic *topic = known != NULL ? find_topic(p, wire_str(known->name)) : NULL;
        if (topic != NULL && is_last_subscriber(topic, index) && id.partition >= 0 &&
            id.partition < topic->partition_count) {
            topic->owners[id.partition] = index;
        }
    }
}

static void build_problem(struct problem *p)
{
    p->topic_count = consumer_group_existing_topics(p->group, &p->arena, &p->names);
    p->topics = arena_array(&p->arena, (size_t)p->topic_count, sizeof *p->topics);
    p->capacities = arena_array(&p->arena, (size_t)p->topic_count, sizeof *p->capacities);
    for (int32_t t = 0; t < p->topic_count; t++) {
        struct assignor_topic *topic = &p->topics[t];
        topic->partition_count = groups_find_topic(p->group->service, p->names[t])->partition_count;
        topic->owners = arena_array(&p->arena, (size_t)topic->partition_count, sizeof(int32_t));
        for (int32_t i = 0; i < topic->partition_count; i++) {
            topic->owners[i] = NO_OWNER;
        }
    }
    size_t item_bytes = sizeof(struct consumer_member *);
    p->members = arena_array(&p->arena, HASH_COUNT(p->group->members), item_bytes);
    for (struct consumer_member *m = p->group->members; m != NULL; m = m->hh.next) {
        p->members[p->member_count++] = m;
    }
    qsort(p->members, (size_t)p->member_count, item_bytes, compare_members);
    for (int32_t m = 0; m < p->member_count; m++) {
        add_member(p, m);
    }
}

static void write_targets(struct problem *p, struct consumer_batch *batch)
{
    struct partition_set *targets =
        arena_array(&p->arena, (size_t)p->member_count, sizeof *targets);
    for (int32_t t = 0; t < p->topic_count; t++) {
        const struct assignor_topic *topic = &p->topics[t];
        struct uuid topic_id = groups_find_topic(p->group->service, p->names[t])->id;
        for (int32_t i = 0; topic->subscriber_count > 0 && i < topic->partition_count; i++) {
            ASSERT(topic->owners[i] >= 0 && topic->owners[i] < p->member_count);
            partition_set_add(&targets[topic->owners[i]], (struct partition_id){topic_id, i}, 0);
        }
    }
    for (int32_t m = 0; m < p->member_count; m++) {
        partition_set_sort(&targets[m]);
        if (!partition_set_equal(&targets[m], &p->members[m]->target)) {
            consumer_write_target(batch, p->members[m]->id, &targets[m]);
        }
        partition_set_free(&targets[m]);
    }
}

int16_t consumer_group_update_target(struct consumer_group *group)
{
    int64_t now_ms = env_wall_ms(group->service->env);
    int64_t last_ms = group->assignment_timestamp_ms;
    if (group->assignment_epoch >= group->epoch ||
        (last_ms <= now_ms &&
         last_ms > now_ms - consumer_group_timing(group).assignment_interval_ms)) {
        return KAFKA_NONE;
    }
    struct problem p = {.group = group};
    build_problem(&p);
    const char *assignor = consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL);
    if (strcmp(assignor, "range") == 0) {
        assign_range(p.topics, (size_t)p.topic_count);
    } else {
        assign_uniform(p.topics, (size_t)p.topic_count, p.member_count);
    }
    struct consumer_batch batch = consumer_batch_of(group);
    write_targets(&p, &batch);
    consumer_write_assignment_epoch(&batch, group->epoch, now_ms);
    for (int32_t t = 0; t < p.topic_count; t++) {
        mem_free(p.topics[t].subscribers);
    }
    arena_free(&p.arena);
    int16_t error = consumer_append(&batch);
    if (error == KAFKA_NONE) {
        logger_info(env_logger(group->service->env),
                    "group %s: computed the assignment for epoch %d (members: %d, topics: %d, "
                    "assignor: %s)",
                    group->base->id, group->epoch, p.member_count, p.topic_count, assignor);
    }
    return error;
}
