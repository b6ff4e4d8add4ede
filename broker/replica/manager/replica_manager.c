/* Creates, opens, closes and deletes this broker's replicas to match the metadata image.
 *
 * Happy path: for each changed partition assigned to this broker, the manager finds or creates the
 * replica, opens its log in the background and applies its role. It deletes the replicas that were
 * reassigned or whose topic was deleted.
 *
 * Failure modes: a log that fails to open takes the replica offline (see dir_assignment.c). A
 * partition deleted while its log is opening is removed once the open finishes. A recreated
 * partition waits until the old directory is deleted. A directory left by an older topic with the
 * same name is renamed to "-stray". */
#include "broker/metadata/min_isr.h"
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/follower/fetcher.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/leader/compaction_progress.h"
#include "broker/replica/leader/disk_full_handoff.h"
#include "broker/replica/leader/full_follower_detection.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/manager/held_replicas.h"
#include "broker/replica/partition/leader_recovery.h"
#include "broker/replica/partition/peer_contact.h"
#include "broker/replica/partition/repair.h"
#include "broker/replica/state/scan.h"
#include "common/wire/kafka_error.h"

/* The default and maximum interval of the maintenance timer. The timer applies retention, rolls old
 * segments, and retries logs that could not be opened for lack of disk space or file
 * descriptors. */
enum { MAINTENANCE_INTERVAL_MS = 30000 };

static void on_advance_post(struct env_post *post)
{
    struct replica *replica = CONTAINER_OF(post, struct replica, advance_post);
    const struct replicas_config *config = &replica->manager->config;
    bool announce = replica->announce_leader && replica->role == REPLICA_LEADER &&
                    replica->manager->closed == NULL;
    if (announce) {
        replica->announce_leader = false;
    }
    replica_advance(replica);
    if (replica->leader_id < 0) {
        (void)compaction_abandon_copy(replica, "the partition has no leader");
    }
    if (announce && config->became_leader != NULL) {
        config->became_leader(config->ctx, replica);
    }
}

static void on_log_progress(void *ctx, struct log *log)
{
    struct replica *replica = ctx;
    ASSERT(replica->log == log);
    replica_advance(replica);
}

static void on_log_failed(void *ctx, struct log *log UNUSED, enum err error,
                          const struct err_text *text)
{
    struct replica *replica = ctx;
    replica_log_line(replica, LOGGER_ERROR, "partition %s-%d is offline: %s (%s)", replica->topic,
                     replica->key.partition, text->text, err_name(error));
    if (replica->state == REPLICA_ONLINE) {
        replica->state = REPLICA_FAILED;
        replica->failure = replica_classify_failure(replica, error);
        replica->log_confirmed = false;
        dir_assignment_update(replica);
        env_post(replica->manager->env, &replica->manager->misplaced_post);
    }
    repair_stop(replica);
    replica_change_role(replica, ROLE_LOG_FAILED);
}

static void on_log_full(void *ctx, struct log *log UNUSED)
{
    struct replica *replica = ctx;
    replica_reject_unwritten(replica);
    follower_advance(replica);
    if (replica->role == REPLICA_LEADER) {
        handoff_request(replica);
    }
}

static void on_log_compacted(void *ctx, struct log *log)
{
    on_log_progress(ctx, log);
    compaction_warn_if_waiting(ctx);
}

static void on_log_changed(void *ctx)
{
    replica_mark_changed(ctx);
}

static void on_log_damaged(void *ctx, struct log *log UNUSED)
{
    replica_mark_changed(ctx);
    repair_start(ctx);
}

/* Only the leader applies retention, and its followers adopt its log start offset. If a follower
 * with a wrong clock deleted offsets 0 to 49 by itself and was then elected, all replicas would
 * adopt its log start offset of 50. A leader that is still recovering needs free space to finish,
 * so it applies retention early if its disk is full. */
static void apply_retention(struct replica *replica)
{
    int64_t start = log_start(replica->log);
    bool is_full = log_dir_full(replica->dir);
    bool is_elected = replica->leader_id == replica->manager->config.broker_id;
    bool may_delete = replica->role == REPLICA_LEADER || (is_full && is_elected);
    if (is_full) {
        follower_request_log_start(replica);
    }
    if (start == log_assigned_end(replica->log)) {
        log_roll(replica->log); /* The active segment has only deleted records. */
    }
    int64_t limit = tiered_partition_retention_limit(replica->remote, replica->high_watermark);
    log_apply_retention(replica->log, may_delete ? limit : start);
    if (log_start(replica->log) == start) {
        return;
    }
    if (replica->following != NULL) {
        fetcher_mark_changed(replica);
    }
    env_post(replica->manager->env, &replica->advance_post);
}

static int64_t shorten_to(int64_t delay_ms, int64_t interval_ms)
{
    return interval_ms > 0 && interval_ms < delay_ms ? interval_ms : delay_ms;
}

static void schedule_maintenance(struct replica_manager *manager)
{
    int64_t delay_ms = shorten_to(MAINTENANCE_INTERVAL_MS, manager->config.retention_check_ms);
    env_timer_after(manager->env, &manager->maintenance,
                    shorten_to(delay_ms, manager->config.producer_check_ms));
}

/* Returns true, and starts the next interval, if a periodic check is due. */
static bool begin_check(int64_t *checked_ms, int64_t interval_ms, int64_t now_ms)
{
    bool due = *checked_ms == 0 || now_ms - *checked_ms >= interval_ms;
    *checked_ms = due ? now_ms : *checked_ms;
    return due;
}

/* Tries again to open a log that failed for lack of disk space or file descriptors. If the failed
 * step was moving an unusable partition directory aside (to "-stray"), that step is repeated first,
 * so that the old files are not reused. */
static void retry_open(struct replica *replica)
{
    replica->state = REPLICA_OPENING;
    replica_mark_changed(replica);
    replica->manager->opening++;
    if (replica->stray_reason != NULL && !log_dir_failed(replica->dir)) {
        replica_rename_to_stray(replica, replica->stray_reason);
    } else {
        replica_open_log(replica);
    }
}

static void maintain_replica(struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    if (manager->is_retention_due && replica->state == REPLICA_ONLINE) {
        apply_retention(replica);
    } else if (manager->is_producer_check_due && replica->state == REPLICA_ONLINE) {
        log_expire_producers(replica->log);
    } else if (replica->state == REPLICA_FAILED && replica->failure == FAILURE_NO_RESOURCES &&
               replica->log == NULL && manager->closed == NULL) {
        retry_open(replica);
    }
}

static void on_maintenance(struct env_timer *timer)
{
    struct replica_manager *manager = CONTAINER_OF(timer, struct replica_manager, maintenance);
    int64_t now_ms = env_now_ms(manager->env);
    manager->is_retention_due =
        begin_check(&manager->retention_checked_ms, manager->config.retention_check_ms, now_ms);
    manager->is_producer_check_due =
        begin_check(&manager->producers_checked_ms, manager->config.producer_check_ms, now_ms);
    for (int i = 0; i < manager->dir_count; i++) {
        set_aside_refresh(manager->dirs[i]);
    }
    replicas_retry_stray_renames(manager);
    replica_scan_start(&manager->scan, manager, maintain_replica, schedule_maintenance);
}

static const struct log_events log_callbacks = {.written = on_log_progress,
                                                .durable = on_log_progress,
                                                .failed = on_log_failed,
                                                .full = on_log_full,
                                                .compacted = on_log_compacted,
                                                .damaged = on_log_damaged,
                                                .changed = on_log_changed};

static struct replica *replica_new(struct replica_manager *manager, const char *topic,
                                   const struct replica_key *key, struct config_cache *cache)
{
    struct replica *replica = mem_zalloc(sizeof *replica);
    replica->key = *key;
    replica->topic = intern_string(&manager->shared, topic);
    replica->manager = manager;
    replica->change_slot = change_table_add(&manager->changes, replica);
    replica->leader_id = -1;
    replica->leader_epoch = -1;
    list_init(&replica->replicating_appends);
    list_init(&replica->local_appends);
    list_init(&replica->watches);
    list_init(&replica->removed_node);
    list_init(&replica->misplaced);
    list_init(&replica->lag_node);
    list_init(&replica->isr.queue);
    env_post_init(&replica->advance_post, on_advance_post);
    replica_load_config(replica, topic, cache);
    replica_table_add(manager, replica);
    return replica;
}

static void replica_free(struct replica *replica)
{
    env_post_cancel(replica->manager->env, &replica->advance_post);
    list_remove(&replica->removed_node);
    list_remove(&replica->misplaced);
    replica->state = REPLICA_CLOSING;
    replica_change_role(replica, ROLE_FREED);
    dir_move_free(replica);
    compaction_forget_outdated_log(replica);
    repair_free(replica);
    intern_release(&replica->manager->shared, replica->isr.ids);
    replica_cancel_name_wait(replica);
    intern_release(&replica->manager->shared, replica->replica_ids);
    intern_release(&replica->manager->shared, replica->topic);
    intern_release(&replica->manager->shared, replica->settings);
    change_table_remove(&replica->manager->changes, replica->change_slot);
    mem_free(replica);
}

static void check_closed(struct replica_manager *manager)
{
    if (manager->closed != NULL && manager->opening == 0 && manager->closing == 0) {
        env_post(manager->env, &manager->closed_post);
    }
}

static void on_closed_post(struct env_post *post)
{
    struct replica_manager *manager = CONTAINER_OF(post, struct replica_manager, closed_post);
    if (manager->closed != NULL && manager->opening == 0 && manager->closing == 0) {
        void (*closed)(void *) = manager->closed;
        manager->closed = NULL;
        closed(manager->closed_ctx);
    }
}

static void on_opened_post(struct env_post *post)
{
    struct replica_manager *manager = CONTAINER_OF(post, struct replica_manager, opened_post);
    if (replicas_logs_opened(manager) && manager->config.logs_opened != NULL) {
        manager->config.logs_opened(manager->config.ctx);
    }
}

void replicas_opening_ended(struct replica_manager *manager)
{
    ASSERT(manager->opening > 0);
    manager->opening--;
    if (replicas_logs_opened(manager)) {
        env_post(manager->env, &manager->opened_post);
    }
    check_closed(manager);
}

void replica_discard(struct replica *replica)
{
    struct replica_manager *manager = replica->manager;
    ASSERT(replica->log == NULL && replica->deleting);
    replica_set_aside_unopened(replica);
    replica_name_freed(replica);
    replica_free(replica);
    replicas_opening_ended(manager);
}

static void on_deleted(void *ctx, enum err error)
{
    struct replica *replica = ctx;
    struct replica_manager *manager = replica->manager;
    if (error != ERR_NONE) {
        replica_log_line(replica, LOGGER_ERROR, "cannot delete partition %s-%d: %s", replica->topic,
                         replica->key.partition, err_name(error));
    }
    manager->closing--;
    replica->log = NULL;
    replica_name_freed(replica);
    replica_free(replica);
    check_closed(manager);
}

static void on_held_closed(void *ctx, enum err error, const struct err_text *text UNUSED)
{
    struct replica *replica = ctx;
    (void)error;                          /* The log is recovered if it is opened again. */
    dir_move_on_replica_dropped(replica); /* A move may have finished since. */
    held_replicas_add_closed(replica);
    on_deleted(replica, ERR_NONE);
}

static void start_delete(struct replica *replica)
{
    ASSERT(replica->log != NULL);
    repair_stop(replica);
    replica->manager->closing++;
    if (replica->is_held) {
        log_close(replica->log, on_held_closed, replica);
    } else {
        log_delete(replica->log, on_deleted, replica);
    }
}

void replica_drop(struct replica *replica, enum role_event event)
{
    struct replica_manager *manager = replica->manager;
    replica_table_remove(manager, replica);
    list_push(&manager->removed, &replica->removed_node);
    list_remove(&replica->misplaced);
    enum replica_state old_state = replica->state;
    replica->state = REPLICA_CLOSING;
    replica->deleting = true;
    dir_move_on_replica_dropped(replica);
    compaction_on_replica_dropped(replica);
    replica_change_role(replica, event);
    if (replica->name_wait != NULL) {
        replica_free(replica);
        replicas_opening_ended(manager);
        return;
    }
    if (old_state == REPLICA_OPENING) {
        return; /* The log is still opening; on_opened will delete it. */
    }
    if (replica->log != NULL) {
        start_delete(replica);
    } else {
        replica_set_aside_unopened(replica);
        replica_free(replica);
    }
}

static void on_log_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replica_manager *manager = replica->manager;
    if (error != ERR_NONE) {
        replica_log_line(replica, LOGGER_ERROR, "cannot close partition %s-%d: %s", replica->topic,
                         replica->key.partition, text->text);
    }
    RELEASE_AND_NULL(log_free, replica->log);
    manager->closing--;
    check_closed(manager);
}

static void replica_close(struct replica *replica)
{
    replica->state = REPLICA_CLOSING;
    replica_change_role(replica, ROLE_SHUTDOWN);
    repair_stop(replica);
    replica->manager->closing++;
    log_close(replica->log, on_log_closed, replica);
}

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct replica *replica = ctx;
    struct replica_manager *manager = replica->manager;
    ASSERT(replica->log == log);
    if (opened->error != ERR_NONE) {
        log_free(log);
        replica->log = NULL;
    }
    if (opened->error != ERR_NONE && replica->deleting) {
        replica_discard(replica);
        return;
    }
    if (opened->error == ERR_STALE && !replica->stray_removed && manager->closed == NULL) {
        /* Rename the old directory to "-stray" only once, to avoid an endless loop. */
        replica->stray_removed = true;
        replica_rename_other_topic(replica);
        return;
    }
    if (opened->error != ERR_NONE) {
        /* Opening a log is cancelled only at shutdown, which is not worth an error message. */
        if (opened->error != ERR_CANCELLED) {
            const char *remedy = "; the partition is copied again if another replica leads; "
                                 "otherwise restore its files";
            replica_log_line(replica, LOGGER_ERROR, "partition %s-%d is offline: %s%s",
                             replica->topic, replica->key.partition, opened->text.text,
                             opened->error == ERR_CORRUPT ? remedy : "");
        }
        replica->state = REPLICA_FAILED;
        replica->failure = replica_classify_failure(replica, opened->error);
    } else if (replica->deleting) {
        start_delete(replica);
    } else if (manager->closed != NULL) {
        replica_close(replica);
    } else {
        replica->state = REPLICA_ONLINE;
        /* The topic config may have changed while the log was opening. */
        log_configure(log, &replica->settings->log);
        replica->high_watermark = log_recovered_high_watermark(log);
        dir_move_on_log_opened(replica, opened->created);
        compaction_on_log_opened(replica);
        tiering_update(replica);
        replica_begin_role(replica);
        env_post(manager->env, &replica->advance_post);
    }
    dir_assignment_update(replica);
    if (replica->state == REPLICA_FAILED && manager->image != NULL && manager->closed == NULL) {
        /* The log failed to open, so check now whether it can be replaced by an empty one. A
         * metadata update normally triggers that check, but none will come if the replica was
         * already reported as lost before this broker restarted. */
        replica_handle_open_failure(replica, replica_metadata(replica));
    }
    replicas_opening_ended(manager);
}

void replica_open_log(struct replica *replica)
{
    ASSERT(replica->log == NULL && replica->state == REPLICA_OPENING);
    replica->stray_reason = NULL;
    struct log_config config = replica->settings->log;
    config.verify = replica->verify_log;
    int32_t epoch = replica->leader_epoch >= 0 ? replica->leader_epoch : replica->initial_epoch;
    config.epoch_limit = epoch < INT32_MAX ? epoch + 1 : 0;
    /* The topic may have been created again while this broker was down, and leader epochs do not
     * tell the two logs apart. A candidate for leader has had the current topic. */
    const struct image_partition *partition =
        replica->manager->image != NULL ? replica_metadata(replica) : NULL;
    config.needs_topic_id = partition != NULL && !replica_is_candidate(replica, partition);
    replica->log =
        log_open(replica->dir, replica->topic, replica->key.partition, &replica->key.topic_id,
                 &config, ENV_WORKER_APPEND, ENV_WORKER_COMMIT, &log_callbacks, on_opened, replica);
    if (strncmp(replica->topic, "__", 2) == 0) {
        replica_prioritize(replica); /* The coordinators need the internal topics. */
    }
}

static void apply_assignment(struct replica *replica, const struct image_partition *partition)
{
    size_t bytes = (size_t)partition->replicas.count * sizeof *replica->replica_ids;
    if (replica->former_elr != 0 &&
        (replica->replica_count != partition->replicas.count ||
         memcmp(replica->replica_ids, partition->replicas.ids, bytes) != 0)) {
        replica->former_elr = 0;
    }
    replica->replica_ids = intern_replace(&replica->manager->shared, replica->replica_ids,
                                          partition->replicas.ids, bytes);
    replica->replica_count = partition->replicas.count;
    dir_assignment_update(replica); /* A sole replica reports less. */
    FOR_EACH_MUTABLE(follower, replica->followers.items, replica->followers.count) {
        if (isr_has(replica, follower->id) && !ids_contain(partition->isr, follower->id)) {
            follower_forget_progress(follower);
            peer_contact_note_removal(replica->manager, follower->id);
        }
    }
    isr_set(replica, partition->isr.ids, partition->isr.count);
    if (replica->role == REPLICA_LEADER) {
        followers_rebuild(replica, true);
    }
}

/* Applies the leader, epochs, replica list and ISR from the metadata image. */
static void apply_role(struct replica *replica, const struct image_partition *partition)
{
    bool new_epoch = partition->leader_epoch != replica->leader_epoch;
    if (replica->manager->config.rpc != NULL) {
        replica->handover_cause = partition->handover;
    }
    /* An AlterPartition response does not say whether its change has completed a reassignment. */
    replica->min_isr_cap = min_isr_leader_cap(partition);
    if (!new_epoch && partition->partition_epoch <= replica->partition_epoch) {
        return; /* This partition epoch was already applied from an AlterPartition response. */
    }
    replica_log_role_change(replica, partition);
    if (!ids_contain(partition->isr, replica->leader_id)) {
        peer_contact_note_removal(replica->manager, replica->leader_id);
    }
    replica->leader_id = partition->leader;
    replica->leader_epoch = partition->leader_epoch;
    replica->partition_epoch = partition->partition_epoch;
    bool stays_leader =
        replica->role == REPLICA_LEADER && partition->leader == replica->manager->config.broker_id;
    struct list held;
    list_init(&held);
    if (new_epoch && stays_leader) {
        /* Release the deferred writes only at the end. The replica has no role for a moment, and
         * would refuse them. */
        handover_end(replica, &held);
    }
    if (new_epoch) {
        replica_change_role(replica, stays_leader ? ROLE_REELECTED : ROLE_NEW_EPOCH);
    }
    apply_assignment(replica, partition);
    leader_recovery_on_metadata(replica, partition);
    /* A leader that resigned must not resume the same epoch. */
    if (replica->state == REPLICA_ONLINE && replica->role != REPLICA_RESIGNED) {
        replica_begin_role(replica);
        env_post(replica->manager->env, &replica->advance_post);
    }
    /* The leader of the new epoch must first recover or load its log. That may put other records at
     * the offsets of the waiting appends, so they cannot be acknowledged any more. */
    if (stays_leader && replica->role != REPLICA_LEADER) {
        replica_fail_appends(replica, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    handover_release(&held);
}

/* Returns this broker's index in the partition's replica list, or -1. */
static int32_t local_replica_index(const struct replica_manager *manager,
                                   const struct image_partition *partition)
{
    return FIND_INDEX(i, partition->replicas.count,
                      partition->replicas.ids[i] == manager->config.broker_id);
}

static void open_replica(struct replica_manager *manager, const struct image_topic *topic,
                         const struct image_partition *partition, int32_t index,
                         struct config_cache *cache)
{
    struct replica_key key = {topic->id, partition->partition};
    struct replica *replica = replica_new(manager, topic->name, &key, cache);
    replica->state = REPLICA_OPENING;
    replica->initial_epoch = partition->leader_epoch;
    (void)dir_assignment_apply(replica, partition, index);
    replica_assign_dir(replica, partition, false);
    apply_role(replica, partition);
}

void replicas_apply_partition(struct replica_manager *manager, const struct image_topic *topic,
                              const struct image_partition *partition, struct config_cache *cache)
{
    struct replica *replica = replicas_find(manager, &topic->id, partition->partition);
    int32_t index = local_replica_index(manager, partition);
    if (replica != NULL) {
        handover_report(replica, partition);
    }
    if (index < 0) {
        if (replica != NULL) {
            replica_drop(replica, ROLE_REASSIGNED);
        }
    } else if (replica == NULL) {
        open_replica(manager, topic, partition, index, cache);
    } else {
        bool allow_empty = dir_assignment_apply(replica, partition, index);
        apply_role(replica, partition);
        replica_try_recover(replica, partition, allow_empty);
    }
}

static const struct replica_callbacks replica_callbacks = {.advance = replica_advance,
                                                           .change_role = replica_change_role,
                                                           .keep_contact = peer_contact_keep,
                                                           .replace_log = replica_replace_log,
                                                           .abandon_dir_move = dir_move_abandon};

struct replica_manager *replicas_new(struct env *env, struct log_dir **dirs, int dir_count,
                                     const struct replicas_config *config)
{
    ASSERT(dir_count > 0 && config->topic_settings != NULL);
    struct replica_manager *manager = MEM_NEW(struct replica_manager, .env = env, .dirs = dirs,
                                              .dir_count = dir_count, .config = *config);
    manager->callbacks = &replica_callbacks;
    replication_set_defaults(&manager->config.replication);
    throttle_load_rates(manager);
    change_table_init(&manager->changes);
    enum { WATERMARK_BYTES = 5 << 20, TRAFFIC_BYTES = 2 << 20, TRAFFIC_WINDOW_MS = 20000 };
    sample_log_init(&manager->watermark_samples, WATERMARK_BYTES, VALUE_SAMPLES_WINDOW_MS);
    sample_log_init(&manager->traffic_samples, TRAFFIC_BYTES, TRAFFIC_WINDOW_MS);
    list_init(&manager->removed);
    remote_reads_start(manager);
    list_init(&manager->fetchers);
    manager->receive_budgets = mem_array((size_t)dir_count, sizeof *manager->receive_budgets);
    FOR_EACH_MUTABLE(budget, manager->receive_budgets, dir_count) {
        receive_budget_init(budget, env, &manager->config.replication.fetch_response_max_bytes);
    }
    isr_sender_init(manager);
    leader_recoveries_init(manager);
    handoff_init(manager);
    list_init(&manager->handovers.queue);
    follower_watch_init(manager);
    list_init(&manager->repairs.waiting);
    dir_moves_init(manager);
    stale_leader_init(manager);
    dir_assignment_init(manager);
    env_post_init(&manager->opened_post, on_opened_post);
    env_post_init(&manager->closed_post, on_closed_post);
    manager->maintenance.fire = on_maintenance;
    schedule_maintenance(manager);
    return manager;
}

bool replicas_logs_opened(const struct replica_manager *manager)
{
    int idle =
        ARRAY_SUM(int, dir, manager->dirs, manager->dir_count, log_dir_count_idle_loads(*dir));
    return manager->opening == (idle > manager->config.awaited_idle_logs ? idle : 0);
}

void replica_prioritize(struct replica *replica)
{
    if (replica != NULL && replica->state == REPLICA_OPENING && replica->log != NULL) {
        log_prioritize_load(replica->log);
    }
}

static void stop_background_work(struct replica_manager *manager)
{
    env_timer_cancel(manager->env, &manager->maintenance);
    replica_scan_cancel(&manager->scan);
    env_timer_cancel(manager->env, &manager->isolation.timer);
    isr_sender_stop(manager);
    leader_recoveries_stop(manager);
    set_aside_review_stop(manager);
    handoff_stop(manager);
    follower_watch_stop(manager);
    peer_contacts_stop(manager);
    dir_moves_stop(manager);
}

static void shut_down_replica(struct replica *replica)
{
    bool failed_open = replica->state == REPLICA_FAILED && replica->log != NULL;
    if (replica->state == REPLICA_ONLINE || failed_open) {
        replica_close(replica);
    } else {
        replica_change_role(replica, ROLE_SHUTDOWN);
    }
}

static void end_shutdown_scan(struct replica_manager *manager)
{
    stop_background_work(manager); /* The replicas that were still open may have started more. */
    fetchers_stop(manager);        /* Cancels the in-flight fetches. */
    manager->closing--;
    check_closed(manager);
}

void replicas_close(struct replica_manager *manager, void (*done)(void *ctx), void *ctx)
{
    ASSERT(manager->closed == NULL);
    manager->closed = done;
    manager->closed_ctx = ctx;
    stop_background_work(manager);
    for (int i = 0; i < manager->dir_count; i++) {
        log_dir_begin_shutdown(manager->dirs[i]);
    }
    manager->closing++;
    replica_scan_start(&manager->scan, manager, shut_down_replica, end_shutdown_scan);
}

/* Frees the replica and its log without disk I/O. */
static void free_with_log(struct replica *replica)
{
    struct log *log = replica->log;
    replica->log = NULL;
    replica_free(replica);
    if (log != NULL) {
        log_free(log);
    }
}

void replicas_free(struct replica_manager *manager)
{
    remote_reads_stop(manager);
    while (manager->first != NULL) {
        struct replica *replica = manager->first;
        replica_table_remove(manager, replica);
        free_with_log(replica);
    }
    struct list *node;
    while ((node = list_pop(&manager->removed)) != NULL) {
        free_with_log(CONTAINER_OF(node, struct replica, removed_node));
    }
    dir_preferences_free(manager);
    fetchers_stop(manager);
    FOR_EACH_MUTABLE(budget, manager->receive_budgets, manager->dir_count) {
        receive_budget_free(budget);
    }
    mem_free(manager->receive_budgets);
    stop_background_work(manager);
    image_free(manager->image);
    metadata_update_free(&manager->update);
    env_post_cancel(manager->env, &manager->opened_post);
    env_post_cancel(manager->env, &manager->misplaced_post);
    env_post_cancel(manager->env, &manager->closed_post);
    change_table_free(&manager->changes);
    sample_log_free(&manager->watermark_samples);
    sample_log_free(&manager->traffic_samples);
    mem_free(manager);
}
