/* Creates a broker's backup state, and connects it to the tier and to the replicas. */
#include "broker/backup/backup.h"

#include "broker/backup/backup_internal.h"
#include "broker/backup/restore/restore.h"
#include "broker/metadata/release_level.h"
#include "broker/replica/replica.h"
#include "broker/rpc/batch.h"

enum { BACKUP_REVIEW_MS = 1000 };

static void review_backup(struct env_timer *timer)
{
    struct tier *tier = CONTAINER_OF(timer, struct backup, timer)->tier;
    divergence_review(tier);
    ownership_review(tier);
    cluster_description_review(tier);
    env_timer_after(tier->env, timer, MIN(backup_interval_ms(tier), BACKUP_REVIEW_MS));
}

static void set_backup_id(struct tier *tier)
{
    LOCAL_ARENA(arena);
    const struct stored_row *row =
        stored_table_find(tier->config.image, STORED_CLUSTER, STORED_KEY_NEW_CLUSTER);
    /* An unreadable row gives the zero id, which owns no stored object. */
    struct stored_fact creation = {0};
    (void)stored_row_read(row, &arena, &creation);
    snprintf(backup_of(tier)->cluster_id, sizeof backup_of(tier)->cluster_id, "%s%s%.*s",
             tier->config.cluster_id, row != NULL ? "_" : "", row != NULL ? 8 : 0,
             UUID_TEXT(&creation.id));
}

static void note_releases(struct tier *tier)
{
    backup_of(tier)->has_older_broker = false;
    FOR_EACH_BROKER(broker, tier->config.image) {
        backup_of(tier)->has_older_broker |=
            release_level_of(broker->features, broker->feature_count) < BARNABAS_LEVEL_0_12;
    }
}

void backup_start(struct tier *tier, const struct backup_config *config)
{
    struct backup *backup =
        MEM_NEW(struct backup, .tier = tier, .config = *config, .timer.fire = review_backup);
    backup->default_target_ms = remote_data_default_target_ms(tier->config.image);
    list_init(&backup->descriptions.waiting);
    list_init(&backup->checks.waiting);
    list_init(&backup->group_requests);
    tier->hook_state = backup;
}

static void before_apply(struct tier *tier, const struct image_delta *delta)
{
    if (backup_of(tier)->cluster_id[0] == '\0') {
        set_backup_id(tier);
    }
    note_releases(tier);
    if (delta->topic_count > 0 || delta->released_topics) {
        restores_index_sources(&backup_of(tier)->restore_sources, tier->config.image);
    }
    if (delta->configs_count > 0) {
        backup_of(tier)->default_target_ms = remote_data_default_target_ms(tier->config.image);
    }
}

static void after_apply(struct tier *tier, bool has_swept)
{
    divergence_review(tier);
    if (has_swept) {
        review_backup(&backup_of(tier)->timer);
    }
}

static void dispatch(struct tier *tier)
{
    description_dispatch(tier);
    backup_scrubber_dispatch(tier);
}

static void stop(struct tier *tier)
{
    env_timer_cancel(tier->env, &backup_of(tier)->timer);
    rpc_cancel_entries(&backup_of(tier)->group_requests);
}

static void free_state(struct tier *tier)
{
    cluster_description_free(tier);
    tier_reset_backoff(&backup_of(tier)->ownership.backoff);
    mem_free(backup_of(tier)->ownership.foreign_owner);
    mem_free(backup_of(tier)->restore_sources.items);
    mem_free(backup_of(tier)->recent_batches.items);
    MEM_FREE_AND_NULL(tier->hook_state);
}

static void on_detached(struct tiered_partition *partition)
{
    struct description_state *description = backup_state(partition)->description;
    if (description != NULL) {
        description->is_retired = true;
        description->is_to_be_deleted = partition->mode == TIER_MODE_ORPHAN;
    }
}

static void free_partition(struct tiered_partition *partition)
{
    description_free(partition);
    mem_free(backup_state(partition)->uploading.items);
}

static void review_leader(struct tiered_partition *partition)
{
    backup_scrubber_review(partition);
    description_review(partition);
}

static bool review_detached(struct tiered_partition *partition, bool has_hold_ended)
{
    struct description_state *description = backup_state(partition)->description;
    if (description != NULL && has_hold_ended) {
        description->is_to_be_deleted = true; /* Its put may outlast other deletions. */
    }
    return description != NULL;
}

static bool needs_segment(const void *needed, const struct uuid *segment_id)
{
    return backup_history_find(*(const struct needed_segments *)needed, segment_id) != NULL;
}

static struct description_facts gather_facts(const struct tiered_partition *partition)
{
    const struct description_state *description = description_of_leader(partition);
    bool has_target = partition->ops->state(partition->replica).settings->backup_target_ms > 0;
    if (description == NULL) {
        return (struct description_facts){.has_target = has_target};
    }
    return (struct description_facts){.has_target = has_target,
                                      .is_tracked = true,
                                      .is_written = description->is_written,
                                      .is_in_doubt = description->is_in_doubt,
                                      .stored = description->stored,
                                      .min_end_offset = description->min_end_offset,
                                      .current_ms = description->current_ms,
                                      .partial_upload_id = description->partial_upload_id,
                                      .partial_upload_bytes = description->partial_upload_bytes,
                                      .upload_offset = description->upload_offset,
                                      .knows_needed = description->needed.items != NULL,
                                      .is_unlisted = description->is_unlisted,
                                      .fits_log = description->is_loaded && !description->has_loss,
                                      .log_start_offset = description->content.log_start_offset,
                                      .needs = needs_segment,
                                      .points = &description->needed};
}

static void add_status(const struct tier *tier, struct tier_status *status)
{
    status->description = tier_failure_of(&backup_of(tier)->cluster_backoff);
    status->foreign_owner = backup_of(tier)->ownership.foreign_owner;
    if (status->store.message == NULL) {
        status->store = tier_failure_of(&backup_of(tier)->ownership.backoff);
    }
    if (status->store.message == NULL) {
        status->store = divergence_failure(tier);
    }
}

static struct tier_failure get_failure(const struct tiered_partition *partition)
{
    const struct description_state *description = backup_state(partition)->description;
    return tier_failure_of(description != NULL ? &description->backoff : &(struct backoff){0});
}

static bool poll_status(struct tiered_partition *partition)
{
    struct partition_backup *state = backup_state(partition);
    struct backup_status backup = backup_status(partition);
    struct backup_health health = backup_health(partition);
    int64_t reported[] = {backup.end_offset, backup.is_exposed,    health.state,
                          health.checked_ms, health.loss_point_ms, health.is_history_at_risk};
    _Static_assert(sizeof reported == sizeof state->reported, "one copy of each value");
    bool has_changed = memcmp(reported, state->reported, sizeof reported) != 0;
    memcpy(state->reported, reported, sizeof reported);
    return has_changed;
}

const struct tier_hooks backup_tier_hooks = {.before_apply = before_apply,
                                             .after_apply = after_apply,
                                             .dispatch = dispatch,
                                             .stop = stop,
                                             .free_state = free_state,
                                             .partition_state_bytes =
                                                 sizeof(struct partition_backup),
                                             .attached = backup_target_attach,
                                             .detached = on_detached,
                                             .free_partition = free_partition,
                                             .begin_review = description_update_role,
                                             .review_replica = backup_target_review,
                                             .review_leader = review_leader,
                                             .review_detached = review_detached,
                                             .may_write = ownership_permits,
                                             .target_ms = references_target_ms,
                                             .facts = gather_facts,
                                             .retention_limit = backup_target_retention_limit,
                                             .lent_range = references_lent_range,
                                             .explain_need = references_explain_need,
                                             .uploading = description_read_upload,
                                             .uploaded = description_note_upload,
                                             .delete_description = description_delete,
                                             .add_status = add_status,
                                             .failure = get_failure,
                                             .poll_status = poll_status};

const struct replica_store_hooks backup_replica_hooks = {
    .retention_limit = backup_target_retention_limit,
    .prepare_deletion = backup_target_prepare_deletion,
    .finish_upload = backup_target_finish_upload,
    .start_restore = partition_restore_start,
    .start_recovery = store_recovery_start,
    .finish_recovery = store_recovery_finish,
    .stop = partition_restore_stop};

struct backup_report backup_report(const struct replica *replica)
{
    const struct log_config *config = replica_log_config(replica);
    const struct tiered_partition *partition = replica_remote(replica);
    int64_t target_ms = config->backup_target_ms;
    if (partition == NULL) {
        return (struct backup_report){
            config->tiered || target_ms > 0,
            target_ms,
            {-1, true, 0},
            {0, "this broker lacks remote.log.storage.system.enable=true, so it makes no backup"},
            backup_health(NULL)};
    }
    return (struct backup_report){true, target_ms, backup_status(partition),
                                  tiered_partition_status(partition).failure,
                                  backup_health(partition)};
}
