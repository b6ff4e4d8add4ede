#include "tests/sim/checkers/statistics.h"

#include <string.h>

#include "broker/coordinator/group/group_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/replica/statistics.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/messages/describe_statistics.h"
#include "tests/sim/checkers/exemptions.h"

static uint64_t mix(uint64_t hash, int64_t value)
{
    hash = (hash ^ (uint64_t)value) * UINT64_C(0x9E3779B97F4A7C15);
    return hash ^ hash >> 29;
}

static uint64_t hash_replica(const void *object)
{
    const struct replica *replica = object;
    const struct log *log = replica_log(replica);
    const struct replica_traffic *traffic = replica_traffic(replica);
    uint64_t hash = mix(mix(1, replica_check(replica, -1, false)), replica_leader_epoch(replica));
    hash = mix(mix(hash, traffic->bytes_in), traffic->bytes_out);
    if (log == NULL) {
        return hash;
    }
    struct replica_statistics statistics = replica_statistics(replica);
    int64_t high_watermark = replica_high_watermark(replica);
    const int64_t values[] = {
        statistics.is_leader,
        log_damage_count(log) > 0 || statistics.conflict_offset >= 0,
        (int64_t)(intptr_t)replica_dir(replica),
        log_start(log),
        log_end(log),
        log_bytes(log),
        high_watermark,
        log_last_stable_known(log) ? log_last_stable_offset(log, high_watermark) : -1};
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        hash = mix(hash, values[i]);
    }
    for (int32_t i = 0; i < replica_follower_count(replica); i++) {
        struct follower_statistics follower = replica_follower_statistics(replica, i);
        hash = mix(mix(mix(hash, follower.broker_id), follower.is_in_sync), follower.end_offset);
        hash = mix(mix(hash, follower.lag), follower.lag > 0 ? follower.behind_since_ms : -1);
    }
    return hash;
}

/* The ages are taken at a fixed time, so that they change only with the events. */
static uint64_t mix_activity(uint64_t hash, const struct group *group)
{
    LOCAL_ARENA(arena);
    struct describe_statistics_response_activity a;
    group_events_report(group, &(struct activity_report){&a, &arena, .now_ms = INT64_MAX});
    hash = mix(mix(hash, a.rebalance_count), a.refusal_age_ms);
    hash = mix(mix(mix(hash, a.wait_age_ms), a.awaited_members.count), a.restore_age_ms);
    FOR_EACH_ITEM(trigger, a.triggers) {
        hash = mix(mix(hash, trigger->age_ms), trigger->return_age_ms);
    }
    return hash;
}

static uint64_t hash_group(const void *object)
{
    const struct group *group = object;
    struct group_summary summary = group->type->summarize(group);
    uint64_t hash = mix(mix(1, (int64_t)(intptr_t)group->type), summary.member_count);
    hash = mix(mix(hash, (int64_t)(intptr_t)summary.state), (int64_t)strlen(summary.protocol_type));
    hash = mix_activity(hash, group);
    for (int32_t i = 0; i < group->offsets.count; i++) {
        const struct topic_offsets *topic = group->offsets.topics[i];
        for (int32_t k = 0; k < topic->count; k++) {
            const struct committed_offset *offset = topic->partitions[k];
            if (offset->has_value) {
                hash = mix(mix(hash, offset->value.offset), offset->value.commit_timestamp_ms);
            }
        }
    }
    return hash;
}

/* Reads the changes, and returns an object that differs from the mirror nevertheless, or NULL. */
static const void *find_missed_change(struct change_mirror *mirror, struct change_table *table,
                                      uint64_t (*hash)(const void *object))
{
    if (mirror->count < table->count) {
        mirror->hashes = mem_realloc(mirror->hashes, (size_t)table->count * sizeof(uint64_t));
        memset(mirror->hashes + mirror->count, 0,
               (size_t)(table->count - mirror->count) * sizeof(uint64_t));
        mirror->count = table->count;
    }
    (void)change_table_begin(table, &mirror->cursor);
    for (const void *object; (object = change_table_next(table, &mirror->cursor)) != NULL;) {
        mirror->hashes[mirror->cursor.next_slot - 1] = hash(object);
    }
    for (int32_t slot = 0; slot < table->count; slot++) {
        const void *object = change_table_at(table, slot);
        if (object != NULL && mirror->hashes[slot] != hash(object)) {
            return object;
        }
    }
    return NULL;
}

void statistics_check(struct statistics_checker *checker, const struct server *server)
{
    const struct broker *broker = server->broker;
    /* A deferred callback may still have to mark an object. */
    if (broker == NULL || broker->phase != BROKER_RUNNING || !server->is_broker ||
        exempt(EXEMPT_DEFERRED_STATISTICS, !list_empty(&broker->env->posts))) {
        return;
    }
    if (checker->incarnation != server->incarnation) {
        statistics_checker_free(checker);
        *checker = (struct statistics_checker){.incarnation = server->incarnation};
    }
    struct run_status *status = &server->simulation->status;
    const struct replica *replica =
        find_missed_change(&checker->replicas, replicas_changes(broker->replicas), hash_replica);
    if (replica != NULL) {
        report_violation(status, "server %d would not report a change of %s-%d", server->id,
                         replica_topic(replica), replica_partition(replica));
    }
    const struct group *group =
        find_missed_change(&checker->groups, &broker->groups->changes.table, hash_group);
    if (group != NULL) {
        report_violation(status, "server %d would not report a change of group %s", server->id,
                         group->id);
    }
}

void statistics_checker_free(struct statistics_checker *checker)
{
    mem_free(checker->replicas.hashes);
    mem_free(checker->groups.hashes);
}
