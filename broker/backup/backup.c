/* Creates a broker's backup state, and connects it to the tier and to the replicas. */
#include "broker/backup/backup.h"

#include "broker/backup/backup_internal.h"
#include "broker/backup/restore/restore.h"
#include "broker/metadata/release_level.h"
#include "broker/replica/replica.h"
#include "broker/rpc/batch.h"

enum { BACKUP_REVIEW_MS = 1000 };

/* A job that began under the former prefix must not go on with the permission for the new one. */
static bool are_jobs_finished(const struct tier *tier)
{
    const struct backup *backup = tier->backup;
    return fork_may_begin(tier) && backup->descriptions.running_count == 0 &&
           backup->checks.running_count == 0 && !backup->ownership.is_running &&
           !backup->lease.is_running && !cluster_description_is_running(tier);
}

/* Forgets everything that was read under the former prefix. Each leader starts as a new one does.
 */
static void apply_fork(struct tier *tier)
{
    LOCAL_ARENA(arena);
    struct ownership *ownership = &tier->backup->ownership;
    struct stored_lease row;
    if (!store_lease_read(tier->config.image, &arena, &row) &&
        stored_table_has(tier->config.image, STORED_STORE_LEASE, STORE_LEASE_KEY)) {
        return;
    }
    fork_begin(tier, row.fork_folder);
    env_info(tier->env,
             "tiered storage: the cluster was forked, and writes under the key prefix %s",
             tier->own_prefix);
    cluster_description_free(tier);
    divergence_end_doubt(&ownership->watch.doubt);
    tier_reset_backoff(&ownership->backoff);
    mem_free(ownership->foreign_owner);
    *ownership = (struct ownership){0};
    for (struct tiered_partition *each = tier->by_key; each != NULL; each = each->hh.next) {
        if (each->backup != NULL && each->backup->description != NULL) {
            each->backup->description->is_retired = true;
        }
        tiered_partition_wake(each);
    }
    lease_review(tier);
    ownership_review(tier);
}

static void review_lease(struct tier *tier)
{
    lease_review(tier);
    if (tier->backup->lease.is_fork_pending && are_jobs_finished(tier)) {
        apply_fork(tier);
    }
}

static void review_backup(struct env_timer *timer)
{
    struct tier *tier = CONTAINER_OF(timer, struct backup, timer)->tier;
    review_lease(tier);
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
    snprintf(tier->backup->cluster_id, sizeof tier->backup->cluster_id, "%s%s%.*s",
             tier->config.cluster_id, row != NULL ? "_" : "", row != NULL ? 8 : 0,
             UUID_TEXT(&creation.id));
}

static void apply(struct tier *tier, bool has_swept)
{
    if (tier->backup->cluster_id[0] == '\0') {
        set_backup_id(tier);
    }
    tier->backup->has_kafka_broker = release_level_find_kafka_broker(tier->config.image) >= 0;
    review_lease(tier);
    divergence_review(tier);
    if (has_swept) {
        review_backup(&tier->backup->timer);
    }
}

static void dispatch(struct tier *tier)
{
    description_dispatch(tier);
    backup_scrubber_dispatch(tier);
}

static void stop(struct tier *tier)
{
    env_timer_cancel(tier->env, &tier->backup->timer);
    rpc_cancel_entries(&tier->backup->group_requests);
}

static void free_state(struct tier *tier)
{
    cluster_description_free(tier);
    tier_reset_backoff(&tier->backup->ownership.backoff);
    tier_reset_backoff(&tier->backup->lease.backoff);
    mem_free(tier->backup->ownership.foreign_owner);
    mem_free(tier->backup->recent_batches.items);
    MEM_FREE_AND_NULL(tier->backup);
}

static void on_detached(struct tiered_partition *partition)
{
    struct description_state *description = partition->backup->description;
    if (description != NULL) {
        description->is_retired = true;
        description->is_to_be_deleted = partition->mode == TIER_MODE_ORPHAN;
    }
}

static void free_partition(struct tiered_partition *partition)
{
    if (partition->backup != NULL) {
        description_free(partition);
        mem_free(partition->backup->uploading.items);
        mem_free(partition->backup);
    }
}

static void review_replica(struct tiered_partition *partition)
{
    description_update_role(partition);
    backup_target_review(partition);
}

static void review_leader(struct tiered_partition *partition)
{
    backup_scrubber_review(partition);
    description_review(partition);
}

static bool review_detached(struct tiered_partition *partition, bool has_hold_ended)
{
    if (partition->backup == NULL) {
        return false;
    }
    description_update_role(partition);
    struct description_state *description = partition->backup->description;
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
    status->description = tier_failure_of(&tier->backup->cluster_backoff);
    status->foreign_owner = tier->backup->ownership.foreign_owner;
    if (status->store.message == NULL) {
        status->store = tier_failure_of(&tier->backup->ownership.backoff);
    }
    if (status->store.message == NULL) {
        status->store = lease_failure(tier);
    }
    if (status->store.message == NULL) {
        status->store = divergence_failure(tier);
    }
}

static bool poll_status(struct tiered_partition *partition)
{
    struct partition_backup *state = partition->backup;
    struct backup_status backup = backup_status(partition);
    struct backup_health health = backup_health(partition);
    int64_t reported[] = {backup.end_offset, backup.is_exposed,    health.state,
                          health.checked_ms, health.loss_point_ms, health.is_history_at_risk};
    _Static_assert(sizeof reported == sizeof state->reported, "one copy of each value");
    bool has_changed = memcmp(reported, state->reported, sizeof reported) != 0;
    memcpy(state->reported, reported, sizeof reported);
    return has_changed;
}

static const struct tier_hooks hooks = {.apply = apply,
                                        .dispatch = dispatch,
                                        .stop = stop,
                                        .free_state = free_state,
                                        .attached = backup_target_attach,
                                        .detached = on_detached,
                                        .free_partition = free_partition,
                                        .review_replica = review_replica,
                                        .review_leader = review_leader,
                                        .review_detached = review_detached,
                                        .may_write = permission_is_valid,
                                        .facts = gather_facts,
                                        .retention_limit = backup_target_retention_limit,
                                        .uploading = description_read_upload,
                                        .uploaded = description_note_upload,
                                        .delete_description = description_delete,
                                        .add_status = add_status,
                                        .poll_status = poll_status};

struct tier *backup_new_tier(struct env *env, const struct tier_config *tier_config,
                             const struct backup_config *config)
{
    struct tier *tier = tier_new(env, tier_config, &hooks);
    if (tier != NULL) {
        tier->backup =
            MEM_NEW(struct backup, .tier = tier, .config = *config, .timer.fire = review_backup);
        list_init(&tier->backup->descriptions.waiting);
        list_init(&tier->backup->checks.waiting);
        list_init(&tier->backup->group_requests);
        tier->backup->lease.waiting_since_ms = env_now_ms(env);
        permission_update(tier);
    }
    return tier;
}

const struct restore_hooks backup_restore_hooks = {.start_restore = partition_restore_start,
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
