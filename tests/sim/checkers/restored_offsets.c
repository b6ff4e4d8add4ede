#include "tests/sim/checkers/restored_offsets.h"

#include "common/base/crc32c.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/txn_offset_commit.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/disaster.h"

struct sent_commit {
    uint32_t group_hash;
    int32_t partition;
    int64_t offset;
    int64_t sent_us;
};

static void note_commit(struct simulation *run, struct wire_str group_id, int32_t partition,
                        int64_t offset)
{
    struct sent_commits *all = &run->disaster->commits;
    *MEM_PUSH(all->items, all->count, all->capacity) = (struct sent_commit){
        crc32c(group_id.data, (size_t)group_id.size), partition, offset, sim_now_us(run->sim)};
}

void restored_offsets_on_commit(struct simulation *run, int16_t api_key, const void *body)
{
    if (run->disaster != NULL && api_key == WIRE_OFFSET_COMMIT) {
        const struct offset_commit_request *request = body;
        FOR_EACH_ITEM(topic, request->topics) {
            FOR_EACH_ITEM(in, topic->partitions) {
                note_commit(run, request->group_id, in->partition_index, in->committed_offset);
            }
        }
    } else if (run->disaster != NULL && api_key == WIRE_TXN_OFFSET_COMMIT) {
        const struct txn_offset_commit_request *request = body;
        FOR_EACH_ITEM(topic, request->topics) {
            FOR_EACH_ITEM(in, topic->partitions) {
                note_commit(run, request->group_id, in->partition_index, in->committed_offset);
            }
        }
    }
}

/* Returns when the newest of the backup checkpoint's offsets was first sent, or 0. */
static int64_t last_commit_us(const struct sent_commits *all,
                              const struct backup_cluster *checkpoint)
{
    int64_t last_us = 0;
    FOR_EACH_ITEM(group, checkpoint->groups) {
        uint32_t hash = crc32c(group->group_id.data, (size_t)group->group_id.size);
        FOR_EACH_ITEM(saved, group->offsets) {
            const struct sent_commit *first =
                ARRAY_FIND(sent, all->items, all->count,
                           sent->group_hash == hash && sent->partition == saved->partition &&
                               sent->offset == saved->offset);
            last_us = MAX(last_us, first != NULL ? first->sent_us : 0);
        }
    }
    return last_us;
}

static void check_outputs(struct simulation *run, const struct known_topic *topic, int32_t index,
                          const struct backup_partition *point, int64_t commit_us)
{
    FOR_EACH_ITEM(record, topic->partitions[index]) {
        bool is_lost =
            record->offset >= point->end_offset ||
            ARRAY_ANY(open, point->open_transactions.items, point->open_transactions.count,
                      open->outcome == BACKUP_OUTCOME_UNKNOWN &&
                          open->first_offset == record->offset);
        if (is_lost && record->seen_us < commit_us &&
            !exempt(EXEMPT_BACKUP_UNCLEAN_ELECTION, strcmp(topic->name, UNCLEAN_TOPIC) == 0)) {
            report_violation(
                &run->status,
                "a restore lacks offset %lld of %s-%d, but uses a later commit of a group",
                (long long)record->offset, topic->name, index);
            return;
        }
    }
}

/* Adds the offsets that the plan lacks. Those that are newer than the checkpoint do not count. */
static void add_offsets(struct restore_plan *plan, const struct backup_cluster *from,
                        const struct backup_cluster *checkpoint)
{
    FOR_EACH_ITEM(group, from->groups) {
        FOR_EACH_ITEM(saved, backup_offsets_of(group)) {
            if (!uuid_equal(&saved->topic_id, &plan->source_id) ||
                ARRAY_ANY(old, plan->offsets, plan->offset_count,
                          old->partition == saved->partition &&
                              wire_str_is(group->group_id, old->group_id))) {
                continue;
            }
            ASSERT(plan->offset_count < RESTORED_OFFSETS_MAX);
            struct restored_offset *out = &plan->offsets[plan->offset_count++];
            const struct backup_cluster_range *range =
                backup_find_range(checkpoint, saved->topic_id, saved->partition);
            snprintf(out->group_id, sizeof out->group_id, "%.*s", group->group_id.size,
                     group->group_id.data);
            out->is_share_group = backup_offsets_of(group).is_share_group;
            out->partition = saved->partition;
            out->offset = range != NULL ? range->start_offset : 0;
            if (from == checkpoint && (group->is_outdated || saved->offset > out->offset)) {
                out->offset = saved->offset;
            }
        }
    }
}

void restored_offsets_plan(struct simulation *run, const struct remote_call *call,
                           const struct known_topic *topic, const struct backup_partition *points,
                           struct restore_plan *plan, int64_t *from_offsets)
{
    LOCAL_ARENA(arena);
    const struct backup_history *history = &run->disaster->history;
    struct backup_location location = {.key_prefix = history->key_prefix,
                                       .cluster_id = history->cluster_id};
    backup_cut cuts[ROUTE_PARTITIONS_MAX];
    struct backup_checkpoint_search search = {INT64_MAX, 0, cuts,
                                              .cut_count = topic->partition_count};
    struct backup_cluster newest;
    struct err_text text;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        cuts[i] = backup_cut_of(&(struct backup_location){.topic_id = topic->id, .partition = i},
                                &points[i], &arena);
        from_offsets[i] = -1;
    }
    if (history->cluster.time_ms == 0) {
        return; /* The operator restores no groups. */
    }
    enum err error =
        backup_read(call, &location, &newest, &(struct backup_problems){0}, &arena, &text);
    ASSERT(error == ERR_NONE);
    error = backup_find_checkpoint(call, &location, &newest, &search, &arena, &text);
    ASSERT(error == ERR_NONE);
    int64_t commit_us = last_commit_us(&run->disaster->commits, &search.found);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        check_outputs(run, topic, i, &points[i], commit_us);
    }
    add_offsets(plan, &search.found, &search.found);
    add_offsets(plan, &newest, &search.found);
    FOR_EACH(resumed, plan->offsets, plan->offset_count) {
        int64_t *from = &from_offsets[resumed->partition];
        *from = *from < 0 ? resumed->offset : MIN(*from, resumed->offset);
    }
}
