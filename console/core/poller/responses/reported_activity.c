#include "console/core/poller/responses/reported_activity.h"

#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/groups/group_activity.h"

DEFINE_ORDER(by_id, struct awaited_member, strcmp(a->member_id, b->member_id))

static int64_t quantity_of(int64_t value)
{
    return value >= 0 && value <= FIELD_MAX_QUANTITY ? value : 0;
}

static struct rebalance_trigger
read_trigger(struct arena *arena, const struct describe_statistics_response_trigger *from,
             int64_t now_ms)
{
    bool is_known = from->kind >= 0 && from->kind < TRIGGER_KIND_COUNT;
    return (struct rebalance_trigger){
        .kind = is_known ? (enum rebalance_trigger_kind)from->kind : TRIGGER_OTHER,
        .at_ms = untrusted_time_ms(from->age_ms, now_ms),
        .member_id = untrusted_text(arena, from->member_id, TRIGGER_TEXT_MAX_BYTES),
        .client_id = untrusted_text(arena, from->client_id, TRIGGER_TEXT_MAX_BYTES),
        .host = untrusted_text(arena, from->host, TRIGGER_TEXT_MAX_BYTES),
        .reason = untrusted_text(arena, from->reason, TRIGGER_TEXT_MAX_BYTES),
        .joined_ms = untrusted_time_ms(from->join_age_ms, now_ms),
        .returned_ms = untrusted_time_ms(from->return_age_ms, now_ms),
        .rebalance_timeout_ms = MAX(from->rebalance_timeout_ms, 0)};
}

void reported_activity_apply(struct model *draft, struct model_group *g,
                             const struct describe_statistics_response_activity *from,
                             int64_t now_ms)
{
    struct arena *arena = &draft->arena;
    struct group_activity a = {.is_reported = true,
                               .rebalance_count = quantity_of(from->rebalance_count),
                               .waiting_since_ms = untrusted_time_ms(from->wait_age_ms, now_ms),
                               .empty_since_ms = untrusted_time_ms(from->empty_age_ms, now_ms),
                               .restore_advanced_ms =
                                   untrusted_time_ms(from->restore_age_ms, now_ms),
                               .refused_ms = untrusted_time_ms(from->refusal_age_ms, now_ms),
                               .refused_commit = from->refused_commit,
                               .refused_error = from->refused_error,
                               .refused_bytes = quantity_of(from->refused_bytes)};
    if (arena->used_bytes < draft->max_bytes / 2) {
        a.trigger_count = MIN(from->triggers.count, 2 * TRIGGERS_KEPT);
        a.awaited_count = MIN(from->awaited_members.count, AWAITED_MEMBERS_MAX);
    }
    a.triggers = arena_array(arena, (size_t)a.trigger_count, sizeof *a.triggers);
    for (int i = 0; i < a.trigger_count; i++) {
        a.triggers[i] = read_trigger(
            arena, &from->triggers.items[from->triggers.count - a.trigger_count + i], now_ms);
    }
    a.awaited = arena_array(arena, (size_t)a.awaited_count, sizeof *a.awaited);
    for (int i = 0; i < a.awaited_count; i++) {
        a.awaited[i].member_id = untrusted_text(arena, from->awaited_members.items[i], INT16_MAX);
    }
    ARRAY_SORT(a.awaited, a.awaited_count, by_id);
    g->activity = arena_dup(arena, &a, sizeof a);
    /* An automatic commit that is due while the coordinator moves may fail. A healthy group that
     * commits every 60 s then commits nothing for 120 s. */
    g->outage_ms = MAX(g->outage_ms, untrusted_time_ms(from->load_age_ms, now_ms));
    reported_activity_flag_members(g);
}

void reported_activity_forget(struct model_group *g)
{
    if (group_activity_of(g)->is_reported) {
        g->activity = NULL;
        reported_activity_flag_members(g);
    }
}

void reported_activity_flag_members(struct model_group *g)
{
    const struct group_activity *a = group_activity_of(g);
    bool waits = a->awaited_count > 0 && !str_equal(g->state, "Stable");
    FOR_EACH_MUTABLE(member, g->members, g->member_count) {
        member->is_awaited =
            waits && bsearch(&(struct awaited_member){member->member_id}, a->awaited,
                             (size_t)a->awaited_count, sizeof *a->awaited, by_id) != NULL;
    }
}
