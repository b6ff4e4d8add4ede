#include "broker/coordinator/group/consumer/assignor.h"

/* Bounds the time spent on long chains of overlapping subscriptions. Kafka has the same limit. */
enum { BALANCE_PASSES_MAX = 16 };

void assign_range(struct assignor_topic *topics, size_t topic_count)
{
    FOR_EACH_MUTABLE(topic, topics, topic_count) {
        int32_t next = 0;
        for (int32_t i = 0; i < topic->subscriber_count; i++) {
            int32_t end = next + topic->partition_count / topic->subscriber_count +
                          (i < topic->partition_count % topic->subscriber_count);
            while (next < end) {
                topic->owners[next++] = topic->subscribers[i];
            }
        }
        ASSERT(next == topic->partition_count || topic->subscriber_count == 0);
    }
}

struct member {
    int32_t load; /* The number of its partitions. */
    /* With equal subscriptions. */
    int32_t quota;         /* The number of partitions that it has yet to keep or receive. */
    int32_t surplus_index; /* The place of its next surplus partition in the queue. */
    /* With unequal ones: its highest partition of the topic that is being balanced, or -1. */
    int32_t highest;
};

struct uniform {
    struct assignor_topic **topics; /* Those with subscribers. */
    size_t topic_count;
    struct member *members;
    int32_t member_count;
    int32_t partition_count;
    int32_t unowned_count;
    struct member **ranking; /* One topic's subscribers, by ascending load. */
};

/* The remainder goes to the first members that need it to keep a partition, and then to the last
 * members. */
static void set_quotas(struct uniform *u)
{
    int32_t share = u->partition_count / u->member_count;
    int32_t remainder = u->partition_count % u->member_count;
    int32_t queue_size = u->unowned_count;
    for (int32_t m = 0; m < u->member_count; m++) {
        struct member *member = &u->members[m];
        bool gets_more =
            remainder > 0 && (member->load > share || remainder == u->member_count - m);
        remainder -= gets_more;
        member->quota = share + gets_more;
        member->surplus_index = queue_size;
        queue_size += member->load > member->quota ? member->load - member->quota : 0;
    }
    ASSERT(remainder == 0);
}

/* Each member keeps its first partitions, up to its quota. The others form a queue, the unowned
 * ones first and then each member's surplus, from which one member after another takes its rest. */
static void assign_by_quota(struct uniform *u)
{
    int32_t **queue = mem_array((size_t)u->partition_count, sizeof *queue);
    int32_t next = 0;
    set_quotas(u);
    for (size_t t = 0; t < u->topic_count; t++) {
        FOR_EACH_MUTABLE(owner, u->topics[t]->owners, u->topics[t]->partition_count) {
            if (*owner == NO_OWNER) {
                queue[next++] = owner;
            } else if (u->members[*owner].quota > 0) {
                u->members[*owner].quota--;
            } else {
                queue[u->members[*owner].surplus_index++] = owner;
            }
        }
    }
    next = 0;
    for (int32_t m = 0; m < u->member_count; m++) {
        for (int32_t i = 0; i < u->members[m].quota; i++) {
            *queue[next++] = m;
        }
    }
    mem_free((void *)queue);
}

DEFINE_ORDER(compare_loads, struct member *, COMPARE((*a)->load, (*b)->load), COMPARE(*a, *b))

static void rank_subscribers(struct uniform *u, const struct assignor_topic *topic)
{
    for (int32_t i = 0; i < topic->subscriber_count; i++) {
        u->ranking[i] = &u->members[topic->subscribers[i]];
    }
    qsort((void *)u->ranking, (size_t)topic->subscriber_count, sizeof(struct member *),
          compare_loads);
}

/* Gives a partition to the least loaded subscriber, which has the rank `rank` of `count`. Returns
 * the rank of the next one. The receivers take turns, so the ranking need not be sorted again. */
static int32_t give(struct uniform *u, int32_t *owner, int32_t rank, int32_t count)
{
    struct member *receiver = u->ranking[rank];
    *owner = (int32_t)(receiver - u->members);
    receiver->load++;
    return rank + 1 < count && u->ranking[rank + 1]->load < receiver->load ? rank + 1 : 0;
}

static void give_unowned(struct uniform *u, struct assignor_topic *topic)
{
    int32_t rank = -1;
    for (int32_t p = 0; p < topic->partition_count; p++) {
        if (topic->owners[p] != NO_OWNER) {
            continue;
        }
        if (rank < 0) {
            rank_subscribers(u, topic);
            rank = 0;
        }
        rank = give(u, &topic->owners[p], rank, topic->subscriber_count);
    }
}

static bool is_balanced(const struct uniform *u, const struct assignor_topic *topic)
{
    int32_t lowest = INT32_MAX;
    int32_t highest = 0;
    for (int32_t i = 0; i < topic->subscriber_count; i++) {
        int32_t load = u->members[topic->subscribers[i]].load;
        lowest = load < lowest ? load : lowest;
        highest = load > highest ? load : highest;
    }
    return highest - lowest <= 1;
}

/* The most loaded subscribers take turns to pass their highest partition of the topic to the least
 * loaded ones. Returns true if any partition moved. */
static bool balance(struct uniform *u, struct assignor_topic *topic)
{
    if (is_balanced(u, topic)) {
        return false;
    }
    rank_subscribers(u, topic);
    int32_t count = topic->subscriber_count;
    for (int32_t i = 0; i < count; i++) {
        u->ranking[i]->highest = -1;
    }
    /* For each partition, the next lower one of the same owner. */
    AUTO_FREE int32_t *lower = mem_array((size_t)topic->partition_count, sizeof *lower);
    for (int32_t p = 0; p < topic->partition_count; p++) {
        lower[p] = u->members[topic->owners[p]].highest;
        u->members[topic->owners[p]].highest = p;
    }
    bool moved = false;
    int32_t to = 0;
    int32_t from = count - 1;
    while (u->ranking[from]->load - u->ranking[to]->load >= 2) {
        struct member *donor = u->ranking[from];
        int32_t load = donor->load;
        if (donor->highest < 0) {
            u->ranking[from] = u->ranking[--count];
        } else {
            donor->load--;
            to = give(u, &topic->owners[donor->highest], to, count);
            donor->highest = lower[donor->highest];
            moved = true;
        }
        from = u->ranking[from - 1]->load == load ? from - 1 : count - 1;
    }
    return moved;
}

/* The topics with the most partitions per subscriber come first, then those with few subscribers.
 */
DEFINE_ORDER(compare_topics, struct assignor_topic *,
             COMPARE((int64_t)(*b)->partition_count *(*a)->subscriber_count,
                     (int64_t)(*a)->partition_count *(*b)->subscriber_count),
             COMPARE((*a)->subscriber_count, (*b)->subscriber_count), COMPARE(*a, *b))

static void assign_by_load(struct uniform *u)
{
    u->ranking = mem_array((size_t)u->member_count, sizeof(struct member *));
    qsort((void *)u->topics, u->topic_count, sizeof(struct assignor_topic *), compare_topics);
    for (size_t t = 0; t < u->topic_count; t++) {
        give_unowned(u, u->topics[t]);
    }
    bool moved = true;
    for (int pass = 0; moved && pass < BALANCE_PASSES_MAX; pass++) {
        moved = false;
        for (size_t t = 0; t < u->topic_count; t++) {
            moved |= balance(u, u->topics[t]);
        }
    }
    mem_free((void *)u->ranking);
}

void assign_uniform(struct assignor_topic *topics, size_t topic_count, int32_t member_count,
                    bool subscriptions_are_equal)
{
    struct uniform u = {.topics = mem_array(topic_count, sizeof(struct assignor_topic *)),
                        .members = mem_array((size_t)member_count, sizeof *u.members),
                        .member_count = member_count};
    for (size_t t = 0; t < topic_count; t++) {
        ASSERT(!subscriptions_are_equal || topics[t].subscriber_count == member_count);
        if (topics[t].subscriber_count == 0) {
            continue;
        }
        u.topics[u.topic_count++] = &topics[t];
        u.partition_count += topics[t].partition_count;
        for (int32_t p = 0; p < topics[t].partition_count; p++) {
            int32_t owner = topics[t].owners[p];
            ASSERT(owner >= NO_OWNER && owner < member_count);
            if (owner == NO_OWNER) {
                u.unowned_count++;
            } else {
                u.members[owner].load++;
            }
        }
    }
    if (u.topic_count > 0 && subscriptions_are_equal) {
        assign_by_quota(&u);
    } else if (u.topic_count > 0) {
        assign_by_load(&u);
    }
    mem_free(u.members);
    mem_free((void *)u.topics);
}
