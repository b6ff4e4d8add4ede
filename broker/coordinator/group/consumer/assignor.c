#include "broker/coordinator/group/consumer/assignor.h"

#include <stdbool.h>
#include <stdlib.h>

#include "common/base/assert.h"
#include "common/base/mem.h"

/* Bounds the time spent on long chains of overlapping subscriptions. */
enum { FINAL_PASSES_MAX = 64 };

void assign_range(struct assignor_topic *topics, size_t topic_count)
{
    for (size_t t = 0; t < topic_count; t++) {
        struct assignor_topic *topic = &topics[t];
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

struct uniform {
    struct assignor_topic **topics; /* Those with subscribers, the most constrained first. */
    size_t topic_count;
    int32_t *loads; /* The number of partitions of each member. */
    int32_t member_count;
    int32_t partition_count;
};

/* Finds a topic's least loaded subscribers in turn. While a cursor is in use, no load may drop to
 * its level. A zeroed cursor is ready for use. */
struct cursor {
    int32_t level;
    int32_t index;
};

static int32_t least_loaded(const struct assignor_topic *topic, const int32_t *loads,
                            struct cursor *cursor)
{
    ASSERT(topic->subscriber_count > 0 && cursor->index < topic->subscriber_count);
    while (cursor->index < topic->subscriber_count &&
           loads[topic->subscribers[cursor->index]] > cursor->level) {
        cursor->index++;
    }
    if (cursor->index == topic->subscriber_count) {
        cursor->level = INT32_MAX;
        for (int32_t i = 0; i < topic->subscriber_count; i++) {
            if (loads[topic->subscribers[i]] < cursor->level) {
                *cursor = (struct cursor){loads[topic->subscribers[i]], i};
            }
        }
    }
    return topic->subscribers[cursor->index];
}

/* With equal subscriptions every member's final count is known, so exactly its surplus is released.
 * The surplus is taken at even steps, which spreads it over the member's topics. */
static void release_surplus(struct uniform *u)
{
    struct {
        int32_t owned, surplus, credit;
    } *members = mem_array((size_t)u->member_count, sizeof *members);
    int32_t share = u->partition_count / u->member_count;
    int32_t larger_shares = u->partition_count % u->member_count;
    for (int32_t m = 0; m < u->member_count; m++) {
        members[m].owned = u->loads[m];
        if (u->loads[m] > share) {
            u->loads[m] = share + (larger_shares-- > 0);
            members[m].surplus = members[m].owned - u->loads[m];
        }
    }
    for (size_t t = 0; t < u->topic_count; t++) {
        for (int32_t p = 0; p < u->topics[t]->partition_count; p++) {
            int32_t m = u->topics[t]->owners[p];
            if (m == NO_OWNER) {
                continue;
            }
            members[m].credit += members[m].surplus;
            if (members[m].credit >= members[m].owned) {
                members[m].credit -= members[m].owned;
                u->topics[t]->owners[p] = NO_OWNER;
            }
        }
    }
    mem_free(members);
}

/* Offers each partition that has no owner, or whose owner has at least `donor_load` partitions, to
 * its least loaded subscriber. Returns true if any partition moved. */
static bool distribute(struct uniform *u, int32_t donor_load)
{
    bool moved = false;
    for (size_t t = 0; t < u->topic_count; t++) {
        struct assignor_topic *topic = u->topics[t];
        struct cursor cursor = {0};
        for (int32_t p = 0; p < topic->partition_count; p++) {
            int32_t owner = topic->owners[p];
            if (owner != NO_OWNER && u->loads[owner] < donor_load) {
                continue;
            }
            int32_t receiver = least_loaded(topic, u->loads, &cursor);
            if (owner != NO_OWNER) {
                if (u->loads[owner] < u->loads[receiver] + 2) {
                    continue;
                }
                u->loads[owner]--;
            }
            topic->owners[p] = receiver;
            u->loads[receiver]++;
            moved = true;
        }
    }
    return moved;
}

/* The most loaded members donate first, so that few members both lose and gain partitions. */
static void balance(struct uniform *u)
{
    int32_t lowest = INT32_MAX;
    int32_t total = 0;
    int32_t highest = 0;
    for (int32_t m = 0; m < u->member_count; m++) {
        lowest = u->loads[m] < lowest ? u->loads[m] : lowest;
        highest = u->loads[m] > highest ? u->loads[m] : highest;
        total += u->loads[m];
    }
    ASSERT(total == u->partition_count); /* Every partition has exactly one owner. */
    for (int32_t load = highest; load > lowest + 2; load -= 1 + load / 16) {
        distribute(u, load);
    }
    int passes = 0;
    while (passes < FINAL_PASSES_MAX && distribute(u, lowest + 2)) {
        passes++;
    }
}

static int compare_subscriber_counts(const void *left, const void *right)
{
    const struct assignor_topic *a = *(struct assignor_topic *const *)left;
    const struct assignor_topic *b = *(struct assignor_topic *const *)right;
    int order = a->subscriber_count - b->subscriber_count;
    return order != 0 ? order : (a > b) - (a < b);
}

void assign_uniform(struct assignor_topic *topics, size_t topic_count, int32_t member_count)
{
    struct uniform u = {.topics = mem_array(topic_count, sizeof(struct assignor_topic *)),
                        .loads = mem_array((size_t)member_count, sizeof *u.loads),
                        .member_count = member_count};
    for (size_t t = 0; t < topic_count; t++) {
        if (topics[t].subscriber_count == 0) {
            continue;
        }
        u.topics[u.topic_count++] = &topics[t];
        u.partition_count += topics[t].partition_count;
        for (int32_t p = 0; p < topics[t].partition_count; p++) {
            if (topics[t].owners[p] != NO_OWNER) {
                ASSERT(topics[t].owners[p] >= 0 && topics[t].owners[p] < member_count);
                u.loads[topics[t].owners[p]]++;
            }
        }
    }
    if (u.topic_count > 0 && member_count > 0) {
        qsort(u.topics, u.topic_count, sizeof(struct assignor_topic *), compare_subscriber_counts);
        if (u.topics[0]->subscriber_count == member_count) {
            release_surplus(&u);
        }
        distribute(&u, INT32_MAX);
        balance(&u);
    }
    mem_free(u.loads);
    mem_free(u.topics);
}
