/* Chooses a consumer group's assignor, and runs it on a plan. */
#include "broker/coordinator/group/consumer/assignor.h"
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "broker/coordinator/group/modern/assignment_plan.h"

const char *consumer_group_assignor(const struct modern_group *group, struct wire_str from,
                                    struct wire_str to)
{
    const char *const *names = group->service->config.consumer.assignors;
    const char *best = names[0];
    int32_t best_votes = 0;
    for (; *names != NULL; names++) {
        int32_t votes =
            multiset_count(consumer_group_of(group)->assignors, *names, strlen(*names)) -
            wire_str_is(from, *names) + wire_str_is(to, *names);
        if (votes > best_votes) {
            best = *names;
            best_votes = votes;
        }
    }
    return best;
}

void consumer_prepare_plan(struct assignment_plan *plan, struct modern_group *group)
{
    plan->assignor = consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL);
    for (struct resolved_regex *r = consumer_group_of(group)->regexes; r != NULL; r = r->hh.next) {
        r->arena_in_plan = true;
    }
}

static struct assignor_topic *list_topics(struct subscriptions *s)
{
    struct assignor_topic *topics = arena_array(&s->arena, HASH_COUNT(s->topics), sizeof *topics);
    for (const struct subscribed_topic *t = s->topics; t != NULL; t = t->hh.next) {
        struct assignor_topic *topic = &topics[t->index];
        topic->subscribers = t->subscribers;
        topic->subscriber_count = (int32_t)t->subscriber_count;
        topic->partition_count = t->topic->partition_count;
        topic->owners = arena_array(&s->arena, (size_t)topic->partition_count, sizeof(int32_t));
        for (int32_t i = 0; i < topic->partition_count; i++) {
            topic->owners[i] = NO_OWNER;
        }
    }
    return topics;
}

static void add_previous_owner(const struct subscriptions *s, struct assignor_topic *topics,
                               int32_t index)
{
    const struct planned_member *member = s->members[index];
    const struct subscribed_topic *t = NULL;
    for (size_t i = 0; i < member->old_count; i++) {
        struct partition_id id = member->old_target[i].id;
        if (i == 0 || !uuid_equal(&id.topic_id, &member->old_target[i - 1].id.topic_id)) {
            t = subscriptions_find(s, index, &id.topic_id);
        }
        if (t != NULL && id.partition >= 0 && id.partition < t->topic->partition_count) {
            topics[t->index].owners[id.partition] = index;
        }
    }
}

static void assign(struct subscriptions *s)
{
    const struct assignment_plan *plan = s->plan;
    struct assignor_topic *topics = list_topics(s);
    for (int32_t m = 0; m < plan->member_count; m++) {
        add_previous_owner(s, topics, m);
    }
    if (strcmp(plan->assignor, "range") == 0) {
        assign_range(topics, (size_t)plan->topic_count);
    } else {
        assign_uniform(topics, (size_t)plan->topic_count, plan->member_count, s->are_equal);
    }
    for (const struct subscribed_topic *t = s->topics; t != NULL; t = t->hh.next) {
        for (int32_t i = 0; i < t->topic->partition_count; i++) {
            int32_t owner = topics[t->index].owners[i];
            ASSERT(owner >= 0 && owner < plan->member_count);
            partition_set_add(&s->members[owner]->target, (struct partition_id){t->topic->id, i},
                              0);
        }
    }
}

void consumer_compute_plan(struct assignment_plan *plan)
{
    assignment_plan_compute_partitions(plan, assign);
}
