#include "console/app/listing_gaps.h"

#include "console/model/backup.h"

/* What each view needs besides the success of the requests for its view_ops.parts. */
static const unsigned needs[VIEW_COUNT] = {
    [VIEW_OVERVIEW] = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS | NEEDS_GROUPS,
    [VIEW_BROKERS] = NEEDS_LIVE_BROKERS,
    [VIEW_TOPICS] = NEEDS_REPLICAS | NEEDS_PARTITIONS | NEEDS_GROUPS,
    [VIEW_PARTITIONS] = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS,
    [VIEW_BACKUPS] = NEEDS_PARTITIONS,
    [VIEW_GROUPS] = NEEDS_GROUPS,
    [VIEW_EVENTS] = NEEDS_HISTORY,
    [VIEW_CONNECTORS] = NEEDS_GROUPS,
    [VIEW_GROUP] = NEEDS_GROUPS,
    [VIEW_GROUP_MEMBERS] = NEEDS_GROUPS,
    [VIEW_GROUP_TASKS] = NEEDS_GROUPS,
    [VIEW_GROUP_TOPOLOGY] = NEEDS_GROUPS,
    [VIEW_REASSIGNMENTS] = NEEDS_LIVE_BROKERS,
    [VIEW_CLIENT_FAILURES] = NEEDS_LIVE_BROKERS,
    [VIEW_TRANSACTIONS] = NEEDS_LIVE_BROKERS,
    [VIEW_CONFIGS] = NEEDS_ALL_BROKERS,
    [VIEW_LOGGERS] = NEEDS_ALL_BROKERS,
    [VIEW_LOG_DIRS] = NEEDS_ALL_BROKERS,
    [VIEW_DIR_REPLICAS] = NEEDS_ALL_BROKERS,
    [VIEW_CERTIFICATES] = NEEDS_ALL_BROKERS,
    [VIEW_DAMAGE] = NEEDS_ALL_BROKERS | NEEDS_DAMAGE,
    [VIEW_CLIENTS] = NEEDS_LIVE_BROKERS | NEEDS_GROUPS | NEEDS_CLIENTS,
};

struct gaps listing_gaps_find(const struct model *m, const struct view_target *target,
                              unsigned more_parts)
{
    struct gap_scope scope = {view_ops_of(target->id)->parts | more_parts,
                              needs[target->id],
                              target->topic,
                              target->group,
                              target->broker,
                              target->events.from_ms};
    /* A topic has no offsets while it is being restored, which leaves no gap in its state. */
    bool has_states = m != NULL && target->id == VIEW_BACKUPS;
    for (int i = 0; has_states && i < m->topic_count; i++) {
        const struct model_restore *r = backup_find_restore(m, m->topics[i].name);
        struct field_value exposure = backup_totals_of(&m->topics[i]).exposure_ms;
        has_states = (r != NULL && !r->is_done) || exposure.number == MODEL_NONE ||
                     value_is_complete(exposure);
    }
    if (has_states) {
        scope.parts &= ~(1u << MODEL_OFFSETS);
        scope.needs = 0;
    }
    return m != NULL && scope.parts != 0 ? gaps_find(m, &scope) : (struct gaps){0};
}

void listing_gaps_print_footer(const struct gaps *gaps, FILE *to)
{
    if (gaps->counts[GAP_INCOMPLETE] > 0) {
        fprintf(to, "incomplete: %s\n", gaps->texts[GAP_INCOMPLETE]);
    }
}
