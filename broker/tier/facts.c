/* Gathers the facts from which the functions in plan/ decide. Nothing here changes a partition. */
#include "broker/log/cleaner/removal.h"
#include "broker/metadata/min_isr.h"
#include "broker/metadata/remote_data.h"
#include "broker/metadata/restores.h"
#include "broker/tier/tier_internal.h"

static int64_t inherited_mapped_offset(const struct tiered_partition *partition)
{
    const struct image *image = partition->tier->config.image;
    const struct log *log = partition->log;
    if (!log_configuration(log)->compacted || restores_state(image, &partition->key.topic_id) < 0) {
        return log_mapped_offset(log);
    }
    LOCAL_ARENA(arena);
    restored_partition row =
        restores_get_partition(image, &partition->key.topic_id, partition->key.partition, &arena);
    return row.is_done ? MAX(log_mapped_offset(log), MIN(row.end_offset, log_end(log))) : INT64_MAX;
}

/* Every broker keeps every remote segment in memory. Once that takes half of the memory for state,
 * partitions with many small segments stop, so that they cannot crowd out groups and producers. */
static bool has_too_many_segments(const struct tiered_partition *partition)
{
    enum { FEW_SEGMENTS = 100, SMALL_SEGMENT_BYTES = 16 << 20 };
    const struct memory_account *account = memory_unowned(partition->tier->env);
    int64_t count = (int64_t)partition->remote->segment_count;
    return count >= FEW_SEGMENTS && partition->remote->stored_bytes / count < SMALL_SEGMENT_BYTES &&
           !memory_has_room(account, MEMORY_REMOTE_SEGMENTS,
                            memory_account_bytes(account, MEMORY_REMOTE_SEGMENTS));
}

static bool is_under_min_isr(const struct tiered_partition *partition)
{
    const struct image_partition *state = image_partition_of(
        partition->tier->config.image, &partition->key.topic_id, partition->key.partition);
    int32_t min_isr = log_configuration(partition->log)->min_insync_replicas;
    return state != NULL && state->isr.count < min_isr_required(min_isr, min_isr_leader_cap(state));
}

static bool find_local_segment(const void *log, int64_t offset, struct log_segment_info *info)
{
    return log_find_segment(log, offset, info);
}

static bool describe_local_segment(const void *log, int64_t offset, struct log_segment_info *info)
{
    return log_describe_segment(log, offset, info);
}

static struct local_facts gather_log(const struct tiered_partition *partition,
                                     int64_t high_watermark)
{
    const struct log *log = partition->log;
    return (struct local_facts){.config = log_configuration(log),
                                .lineage = tier_lineage(partition),
                                .start = log_start(log),
                                .local_start = log_local_start(log),
                                .high_watermark = high_watermark,
                                .stable_offset = log_last_stable_offset(log, high_watermark),
                                .knows_transactions = log_knows_transactions(log),
                                .clean_offset = log_highest_clean_offset(log),
                                .mapped_offset = log_mapped_offset(log),
                                .removed_offset = log_removed_offset(log),
                                .inherited_mapped_offset = inherited_mapped_offset(partition),
                                .is_disk_full = log_disk_is_full(log),
                                .is_disk_nearly_full = log_disk_is_nearly_full(log),
                                .is_under_min_isr = is_under_min_isr(partition),
                                .may_lack_segments = start_recovery_is_pending(partition),
                                .is_discarding = tiered_partition_is_discarding(partition),
                                .segments = log,
                                .find = find_local_segment,
                                .describe = describe_local_segment};
}

static void gather_replica(const struct tiered_partition *partition, struct tier_view *view)
{
    struct tiered_replica_state state = partition->ops->state(partition->replica);
    if (state.is_leader) {
        view->role = tiered_partition_leads(partition) ? TIER_ROLE_LEADER : TIER_ROLE_NEW_LEADER;
    }
    view->leader_epoch = state.leader_epoch;
    view->reviewed_mode = partition->reviewed_mode;
    view->attached_ms = partition->start.attached_ms;
    view->settings = *state.settings;
    view->log = gather_log(partition, state.high_watermark);
    view->log.awaits_final_upload = remote_data_final_upload_offset(partition->tier->config.image,
                                                                    &partition->key.topic_id) >= 0;
    view->summary = partition->summary;
    view->damage = partition->damage;
    view->damage.rebuild_after_ms =
        MAX(partition->damage.rebuild_after_ms, partition->tier->rebuild_after_ms);
    view->description = partition->tier->hooks->facts(partition);
    view->is_uploading = partition->upload != NULL;
    view->is_taking_over = partition->is_taking_over;
    view->has_too_many_segments = has_too_many_segments(partition);
    view->may_write = partition->tier->hooks->may_write(partition->tier);
}

struct tier_view tiered_partition_view(const struct tiered_partition *partition)
{
    const struct env *env = partition->tier->env;
    struct tier_view view = {.mode = partition->mode,
                             .remote = partition->remote,
                             .broker_id = partition->tier->config.settings->node_id,
                             .now_ms = env_now_ms(env),
                             .expiry_ms = env_expiry_ms(env),
                             .timestamp_ms = env_timestamp_ms(env),
                             .unfinished = partition->unfinished,
                             .unfinished_count = partition->unfinished_count,
                             .committed_write_ms = partition->committed_write_ms};
    if (tier_mode_has_replica(view.mode)) {
        gather_replica(partition, &view);
    }
    return view;
}

static void widen_lent_range(void *ctx, const struct borrower *borrower)
{
    struct lent_range *range = ctx;
    range->start_offset = MIN(range->start_offset, borrower->start_offset);
    range->end_offset = MAX(range->end_offset, borrower->end_offset);
}

struct lent_range tiered_partition_lent_range(const struct tiered_partition *partition)
{
    struct lent_range range = {.start_offset = INT64_MAX};
    restores_each_borrower(&partition->tier->restore_sources, partition->tier->config.image,
                           &partition->key.topic_id, partition->key.partition, widen_lent_range,
                           &range);
    return range;
}

struct tier_plan tiered_partition_plan(const struct tiered_partition *partition, bool may_delete)
{
    struct tier_view view = tiered_partition_view(partition);
    view.may_delete = may_delete;
    if (may_delete) {
        view.lent = tiered_partition_lent_range(partition);
    }
    return tier_plan(&view);
}
