/* A group's recent rebalances and refused writes. A Barnabas coordinator reports them. On Apache
 * Kafka the console has only what it has seen change between its own snapshots.
 *
 * Times are on the console's clock, and 0 if they are unknown. */
#pragma once

#include "common/wire/rebalance_trigger.h"
#include "console/core/snapshot/model.h"

struct rebalance_trigger {
    enum rebalance_trigger_kind kind ROW(1, FIELD_BOUNDED, .max = TRIGGER_KIND_COUNT - 1);
    int64_t at_ms ROW(2, FIELD_TIME);
    /* Each is "" if no member caused the rebalance, or the client gave no reason (KIP-800). */
    const char *member_id ROW(3, FIELD_NAME, HASHED("member"));
    const char *client_id ROW(4, FIELD_NAME, HASHED("client"));
    const char *host ROW(5, FIELD_NAME, HASHED("host"));
    const char *reason ROW(6, FIELD_NAME);
    /* The rest is for departures only. */
    int64_t joined_ms ROW(7, FIELD_TIME);
    /* When the same consumer joined again without a restart: with the same member id, or on the
     * same connection. */
    int64_t returned_ms ROW(8, FIELD_TIME);
    /* A consumer's max.poll.interval.ms, or 0. */
    int32_t rebalance_timeout_ms ROW(9, FIELD_BOUNDED, .max = INT32_MAX);
};

struct awaited_member {
    const char *member_id ROW(0, FIELD_NAME);
};

struct group_activity {
    bool is_reported ROW(1); /* It comes from the coordinator. */
    /* Since the coordinator loaded the group, or the console first saw it. */
    int64_t rebalance_count ROW(2, FIELD_QUANTITY);
    /* Since when the group has waited for the member that it has awaited longest, or 0. */
    int64_t waiting_since_ms ROW(3, FIELD_TIME);
    /* When the last member left; 0 while there are members. */
    int64_t empty_since_ms ROW(4, FIELD_TIME);
    struct rebalance_trigger *triggers ROW(5, .max = 2 * TRIGGERS_KEPT); /* Oldest first. */
    int trigger_count;
    struct awaited_member
        *awaited; /* Sorted. The source of model_member.is_awaited; not recorded. */
    int awaited_count;
    /* The last write that the coordinator could not store. refused_ms is 0 if there is none, or a
     * write of the same kind has succeeded since. */
    int64_t refused_ms ROW(6, FIELD_TIME);
    bool refused_commit ROW(7); /* It was an offset commit, and not the group's membership. */
    /* The Kafka error of the log, not that which the client was told. */
    int16_t refused_error ROW(8);
    int64_t refused_bytes ROW(9, FIELD_QUANTITY); /* The size that max.message.bytes must allow. */
    /* When a member of a streams group last reported progress in restoring state. Not recorded. */
    int64_t restore_advanced_ms;
};

/* Returns an empty activity if the group has none. */
static inline const struct group_activity *group_activity_of(const struct model_group *g)
{
    static const struct group_activity none;
    return g->activity != NULL ? g->activity : &none;
}

/* Returns the time of the group's last trigger, or 0. */
static inline int64_t group_activity_rebalanced_ms(const struct model_group *g)
{
    const struct group_activity *a = group_activity_of(g);
    return a->trigger_count == 0 ? 0 : a->triggers[a->trigger_count - 1].at_ms;
}
