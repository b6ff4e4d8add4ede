#include "console/core/app/output/listing_gaps.h"

#include "console/features/backups/facts.h"
#include "console/features/connect/facts.h"

static const struct listing listings[VIEW_COUNT] = {
    [VIEW_OVERVIEW] = {.needs = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS | NEEDS_GROUPS,
                       .shows_group_status = true,
                       .mentions_connectors = true},
    [VIEW_BROKERS] = {.needs = NEEDS_LIVE_BROKERS, .polls_restart_safety = true},
    /* Without a controller, the states of topics and partitions are out of date. */
    [VIEW_TOPICS] = {.needs = NEEDS_REPLICAS | NEEDS_PARTITIONS | NEEDS_GROUPS,
                     .shell_parts = 1u << MODEL_QUORUM,
                     .polls_topic_settings = true},
    [VIEW_PARTITIONS] = {.needs = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS,
                         .shell_parts = 1u << MODEL_QUORUM},
    [VIEW_LEADERS] = {.needs = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS,
                      .shell_parts = 1u << MODEL_QUORUM},
    [VIEW_PARTITION] = {.needs = NEEDS_PARTITIONS | NEEDS_GROUPS, .shows_group_status = true},
    [VIEW_LINKS] = {.shell_parts = 1u << MODEL_OFFSETS}, /* Follower lag reveals a slow link. */
    [VIEW_BACKUPS] = {.needs = NEEDS_PARTITIONS},
    [VIEW_GROUPS] = {.needs = NEEDS_GROUPS, .shows_group_status = true},
    [VIEW_EVENTS] = {.needs = NEEDS_HISTORY},
    [VIEW_CONNECTORS] = {.needs = NEEDS_GROUPS},
    [VIEW_GROUP] = {.needs = NEEDS_GROUPS, .shows_group_status = true, .mentions_connectors = true},
    [VIEW_GROUP_MEMBERS] = {.needs = NEEDS_GROUPS},
    [VIEW_GROUP_TASKS] = {.needs = NEEDS_GROUPS},
    [VIEW_GROUP_TOPOLOGY] = {.needs = NEEDS_GROUPS},
    [VIEW_REASSIGNMENTS] = {.needs = NEEDS_LIVE_BROKERS, .polls_broker_settings = true},
    [VIEW_CLIENT_FAILURES] = {.needs = NEEDS_LIVE_BROKERS},
    [VIEW_TRANSACTIONS] = {.needs = NEEDS_LIVE_BROKERS},
    [VIEW_CONFIGS] = {.needs = NEEDS_ALL_BROKERS},
    [VIEW_LOG_DIRS] = {.needs = NEEDS_ALL_BROKERS},
    [VIEW_DIR_REPLICAS] = {.needs = NEEDS_ALL_BROKERS},
    [VIEW_EXPIRY] = {.needs = NEEDS_ALL_BROKERS},
    [VIEW_DAMAGE] = {.needs = NEEDS_ALL_BROKERS | NEEDS_DAMAGE},
    [VIEW_CLIENTS] = {.needs = NEEDS_LIVE_BROKERS | NEEDS_GROUPS | NEEDS_CLIENTS},
    [VIEW_WHAT_IF] = {.polls_restart_safety = true},
    [VIEW_CONNECTOR] = {.service_detail = CONNECT_CONFIG},
    [VIEW_CONNECTOR_OFFSETS] = {.service_detail = CONNECT_OFFSETS},
    [VIEW_CONNECTOR_PLUGINS] = {.service_detail = CONNECT_PLUGINS},
};

const struct listing *listing_of(enum view_id id)
{
    ASSERT(id < VIEW_COUNT);
    return &listings[id];
}

struct gaps listing_gaps_find(const struct model *m, const struct view_target *target,
                              unsigned more_parts)
{
    bool is_from_one_broker = target->section == &section_features ||
                              target->section == &section_tokens ||
                              target->section == &section_mirrors;
    struct gap_scope scope = {view_target_section(target).parts | more_parts,
                              is_from_one_broker ? 0 : listings[target->id].needs,
                              target->topic,
                              target->group,
                              target->broker,
                              target->events.from_ms,
                              target->events.user != NULL};
    /* A topic has no offsets while it is being restored, which leaves no gap in its state. */
    bool has_states = m != NULL && view_ops_of(target->id)->rows == OBJECT_BACKUP;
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
