/* Assigns replicas to log directories and keeps the metadata up to date with them (KIP-858).
 *
 * Happy path: the log opens in the directory that already holds it, otherwise in the preferred or
 * assigned one, otherwise in the one with the fewest partitions. If that differs from the metadata,
 * the assignment is queued for the server to report to the controller.
 *
 * Failure modes:
 * - A replica whose log does not open in a healthy directory returns KAFKA_STORAGE_ERROR and is
 *   reported as DIRECTORY_LOST, so the controller removes it from the ISR. Once another broker
 *   leads, its files are renamed to "-stray" and it restarts as an empty follower. Damaged batches
 *   do not keep a log from opening (repair.c).
 * - The last ISR member is left untouched, because no other replica has all its data. It returns if
 *   a later open verifies every batch, or restarts empty after an unclean election.
 * - A replica that may be in an offline directory is not recreated elsewhere, because the
 *   controller would mistake the empty log for the original.
 * - A directory that the metadata does not assign is renamed to "-stray". It is still this broker's
 *   latest copy, so it returns with the assignment, as if the broker had been down. */
#include "broker/log/dir/dir_account.h"
#include "broker/metadata/held_topics.h"
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/manager/held_replicas.h"
#include "broker/replica/state/new_partition.h"
#include "broker/replica/replica_internal.h"

enum { FULLER_MIN_PERCENT = 50, FULLER_BY_PERCENT = 25 };
enum { PREFERENCES_MAX = 100000, PARTITION_SUFFIX_BYTES = sizeof "-2147483647" };

static bool is_reserved_id(const struct uuid *directory, uint64_t number)
{
    struct uuid id = uuid_from_number(number);
    return uuid_equal(directory, &id);
}

static bool is_cordoned(const struct replica_manager *manager, const struct log_dir *dir)
{
    return manager->config.is_cordoned != NULL &&
           manager->config.is_cordoned(manager->config.ctx, dir);
}

static double used_percent(struct log_dir *dir)
{
    struct disk_account account = dir_account_of(dir);
    return account.total_bytes > 0 ? disk_account_used_percent(&account) : 0;
}

static bool is_much_fuller(const struct replica_manager *manager, struct log_dir *dir)
{
    double percent = used_percent(dir);
    return percent >= FULLER_MIN_PERCENT &&
           ARRAY_ANY(other, manager->dirs, manager->dir_count,
                     !log_dir_failed(*other) && !is_cordoned(manager, *other) &&
                         used_percent(*other) <= percent - FULLER_BY_PERCENT);
}

/* Returns the online, uncordoned log directory with the fewest partitions, preferring those that
 * have space for the replica, and then those that are not much fuller than another. If all are
 * cordoned, it returns the first online one, as Kafka does. Returns NULL if all have failed. */
static struct log_dir *least_loaded_dir(const struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    int64_t bytes = replica_restore_bytes(replica);
    enum disk_work work = bytes > 0 ? DISK_WORK_RESTORE : DISK_WORK_MOVE;
    struct log_dir *best = NULL;
    int best_load = 0;
    for (int i = 0; i < manager->dir_count; i++) {
        struct log_dir *dir = manager->dirs[i];
        struct disk_account account = dir_account_of(dir);
        bool fits = disk_account_spare_bytes(&account, work, DISK_START_PERCENT) > (double)bytes;
        int load = is_cordoned(manager, dir)
                       ? INT32_MAX
                       : log_dir_partition_count(dir) + (fits ? 0 : INT32_MAX / 2) +
                             (is_much_fuller(manager, dir) ? INT32_MAX / 4 : 0);
        if (!log_dir_failed(dir) && (best == NULL || load < best_load)) {
            best = dir;
            best_load = load;
        }
    }
    return best;
}

static struct dir_preference *find_preference(const struct replica_manager *manager,
                                              const char *topic, int32_t partition)
{
    if (manager->dir_preferences == NULL) {
        return NULL;
    }
    char name[NAME_MAX + PARTITION_SUFFIX_BYTES];
    snprintf(name, sizeof name, "%s-%d", topic, (int)partition);
    return HASH_GET(manager->dir_preferences, name, strlen(name));
}

static void remove_preference(struct replica_manager *manager, struct dir_preference *preference)
{
    HASH_DEL(manager->dir_preferences, preference);
    mem_free(preference);
}

static void dir_preference_remove(struct replica_manager *manager, const char *topic,
                                  int32_t partition)
{
    struct dir_preference *preference = find_preference(manager, topic, partition);
    if (preference != NULL) {
        remove_preference(manager, preference);
    }
}

void replicas_set_preferred_dir(struct replica_manager *manager, const char *topic,
                                int32_t partition, struct log_dir *dir)
{
    dir_preference_remove(manager, topic, partition);
    size_t size = strlen(topic) + PARTITION_SUFFIX_BYTES;
    struct dir_preference *preference = mem_zalloc(sizeof *preference + size);
    snprintf(preference->name, size, "%s-%d", topic, (int)partition);
    preference->dir = dir;
    HASH_ADD_KEYPTR(hh, manager->dir_preferences, preference->name, strlen(preference->name),
                    preference);
    if (HASH_COUNT(manager->dir_preferences) > PREFERENCES_MAX) {
        remove_preference(manager, manager->dir_preferences);
    }
}

void dir_preferences_free(struct replica_manager *manager)
{
    HASH_FOREACH(preference, manager->dir_preferences) {
        remove_preference(manager, preference);
    }
}

/* Returns the operator's preferred log directory if it is online, and `fallback` otherwise. */
static struct log_dir *preferred_dir_or(const struct replica *replica, struct log_dir *fallback)
{
    const struct dir_preference *preference =
        find_preference(replica->manager, replica->topic, replica->key.partition);
    return preference != NULL && !log_dir_failed(preference->dir) ? preference->dir : fallback;
}

static struct log_dir *dir_by_id(const struct replica_manager *manager, const struct uuid *id)
{
    for (int i = 0; i < manager->dir_count && !uuid_is_zero(id); i++) {
        if (uuid_equal(log_dir_id(manager->dirs[i]), id)) {
            return manager->dirs[i];
        }
    }
    return NULL;
}

static struct log_dir *online_by_id(const struct replica_manager *manager, const struct uuid *id)
{
    struct log_dir *dir = dir_by_id(manager, id);
    return dir != NULL && !log_dir_failed(dir) ? dir : NULL;
}

bool dir_assignment_is_committed(const struct replica *replica)
{
    const struct image *image = replica->manager->image;
    bool metadata_has_dirs = image != NULL && image_partition_record_version(image) > 0;
    return !metadata_has_dirs || uuid_equal(&replica->assigned_dir, log_dir_id(replica->dir));
}

/* Returns a log directory that already holds the partition, preferring `assigned`, or NULL. */
static struct log_dir *find_existing_dir(const struct replica *replica, struct log_dir *assigned,
                                         const struct uuid *topic_id)
{
    const struct replica_manager *manager = replica->manager;
    struct log_dir *found = NULL;
    for (int i = 0; i < manager->dir_count; i++) {
        struct log_dir *dir = manager->dirs[i];
        if (!log_dir_failed(dir) && (found == NULL || dir == assigned) &&
            log_dir_has_partition(dir, replica->topic, replica->key.partition, topic_id)) {
            found = dir;
        }
    }
    return found != NULL ? found : held_replicas_find_closing_dir(replica);
}

static bool is_unassigned(const struct uuid *assigned)
{
    return is_reserved_id(assigned, DIRECTORY_UNASSIGNED) ||
           is_reserved_id(assigned, DIRECTORY_MIGRATING) || held_directory_is_unconfirmed(assigned);
}

bool replica_is_candidate(const struct replica *replica, const struct image_partition *partition)
{
    int32_t local_id = replica->manager->config.broker_id;
    return ids_contain(partition->isr, local_id) || ids_contain(partition->elr, local_id) ||
           (partition->leader < 0 && ids_contain(partition->last_known_elr, local_id));
}

/* Returns true if the controller relies on this replica's data. */
static bool is_relied_upon(const struct replica *replica, const struct image_partition *partition)
{
    return !new_partition_is_unchanged(replica, partition) &&
           replica_is_candidate(replica, partition);
}

static const char missing_reason[] =
    "the partition's directory is missing and no other replica is known to have all its records; "
    "restore the files and restart, or accept data loss with an unclean leader election";

/* Returns true if the log may be held or a stray, outside the directory that the metadata names. */
static bool may_be_renamed(const struct replica *replica, const struct log_dir *assigned_dir)
{
    bool undeleted = held_topic_was_undeleted(replica->manager->image, &replica->key.topic_id);
    return (undeleted && assigned_dir == NULL) || held_replicas_has_stray(replica);
}

/* Chooses the log directory. Returns NULL and sets *reason if the replica must stay offline. */
static struct log_dir *choose_dir(const struct replica *replica,
                                  const struct image_partition *partition, bool allow_empty,
                                  const char **reason)
{
    const struct replica_manager *manager = replica->manager;
    const struct uuid *assigned = &replica->assigned_dir;
    struct log_dir *assigned_dir = online_by_id(manager, assigned);
    struct log_dir *existing = find_existing_dir(replica, assigned_dir, &replica->key.topic_id);
    bool was_moving = assigned_dir != NULL && log_dir_remnants(assigned_dir, &replica->key.topic_id,
                                                               replica->key.partition) != 0;
    bool unconfirmed = held_directory_is_unconfirmed(assigned);
    if (existing == NULL && may_be_renamed(replica, assigned_dir)) {
        existing = held_replicas_find_dir(manager, replica->topic, &replica->key.topic_id,
                                          replica->key.partition);
    }
    /* Its partition.metadata may be damaged, and so may that of the move's source. */
    if (existing == NULL && !unconfirmed && (was_moving || is_relied_upon(replica, partition)) &&
        !replicas_any_dir_offline(manager)) {
        existing = find_existing_dir(replica, assigned_dir, &(struct uuid){0});
    }
    bool lost = unconfirmed || is_reserved_id(assigned, DIRECTORY_LOST);
    bool relied = !allow_empty && is_relied_upon(replica, partition);
    if (existing == NULL && was_moving && !allow_empty) {
        *reason = "the replica was being moved, and its log is in a log directory that is now "
                  "offline or missing; restore that directory and restart";
        return NULL;
    }
    /* A failed move can leave an outdated log, which must not replace one in an offline directory.
     */
    bool may_be_outdated = assigned_dir == NULL && !lost && !is_unassigned(assigned) && relied &&
                           replicas_any_dir_offline(manager);
    if ((existing != NULL && !may_be_outdated) || assigned_dir != NULL) {
        return existing != NULL ? existing : preferred_dir_or(replica, assigned_dir);
    }
    if (replicas_any_dir_offline(manager) &&
        (lost || is_unassigned(assigned) ? relied : !allow_empty)) {
        *reason = "the replica's data may be in an offline log directory; repair the directory and "
                  "restart, or reassign the partition to other brokers";
        return NULL;
    }
    if (lost && relied) {
        *reason = missing_reason;
        return NULL;
    }
    *reason = "every log directory is offline";
    return preferred_dir_or(replica, least_loaded_dir(replica));
}

/* With other replicas, an empty leader first compares its log with theirs (leader_recovery.c). */
static bool is_only_replica_missing(const struct replica *replica,
                                    const struct image_partition *partition,
                                    const struct log_dir *dir)
{
    const struct log_dir *assigned = online_by_id(replica->manager, &replica->assigned_dir);
    return partition->replicas.count == 1 && is_relied_upon(replica, partition) &&
           assigned != NULL &&
           log_dir_is_missing_partition(assigned, replica->topic, replica->key.partition) &&
           !log_dir_has_partition(dir, replica->topic, replica->key.partition,
                                  &replica->key.topic_id);
}

static void stay_offline(struct replica *replica, const char *reason)
{
    if (replica->state != REPLICA_FAILED) {
        replica_log_line(replica, LOGGER_ERROR, "partition %s-%d is offline: %s", replica->topic,
                         replica->key.partition, reason);
    }
    replica->state = REPLICA_FAILED;
    replica->failure = online_by_id(replica->manager, &replica->assigned_dir) != NULL
                           ? FAILURE_MOVED_AWAY
                           : FAILURE_NO_DIRECTORY;
    replica->dir = NULL;
}

/* Opens the log as soon as no deleted partition uses its directory name. */
static void open_when_name_free(struct replica *replica)
{
    if (replica_name_taken(replica)) {
        replica_await_name(replica);
    } else {
        replica_open_log(replica);
    }
}

void replica_assign_dir(struct replica *replica, const struct image_partition *partition,
                        bool allow_empty)
{
    const char *reason = NULL;
    ASSERT(replica->log == NULL);
    struct log_dir *dir = choose_dir(replica, partition, allow_empty, &reason);
    if (dir != NULL && !allow_empty && is_only_replica_missing(replica, partition, dir)) {
        dir = NULL;
        reason = missing_reason;
    }
    if (dir == NULL) {
        stay_offline(replica, reason);
        dir_assignment_update(replica);
        return;
    }
    dir_preference_remove(replica->manager, replica->topic, replica->key.partition);
    replica->dir = dir;
    replica->state = REPLICA_OPENING;
    dir_assignment_update(replica);
    replica->verify_log = is_reserved_id(&replica->assigned_dir, DIRECTORY_LOST);
    replica->manager->opening++;
    open_when_name_free(replica);
}

/* Guesses which log directory holds a replica that was not found on disk. If exactly one directory
 * is offline, returns its ID, so that the replica is found again after a repair. Otherwise returns
 * DIRECTORY_LOST. */
static struct uuid offline_dir_id(const struct replica_manager *manager)
{
    const struct uuid *only = NULL;
    int offline = 0;
    for (int i = 0; i < manager->dir_count; i++) {
        if (log_dir_failed(manager->dirs[i])) {
            only = log_dir_id(manager->dirs[i]);
            offline++;
        }
    }
    return offline == 1 && !uuid_is_zero(only) ? *only : uuid_from_number(DIRECTORY_LOST);
}

/* Sets *directory to the log directory ID that the controller should record for this replica.
 * Returns false if the replica's state gives nothing to report, for example while it is opening. */
static bool actual_dir_id(const struct replica *replica, struct uuid *directory)
{
    /* If a directory fails just after it received the replica, the metadata still names the healthy
     * source of the move, or no directory. The controller would take the replica for online. */
    bool failed_unreported = replica->state == REPLICA_FAILED &&
                             replica->failure == FAILURE_DIRECTORY &&
                             (dir_by_id(replica->manager, &replica->assigned_dir) != NULL ||
                              is_unassigned(&replica->assigned_dir));
    if (replica->state == REPLICA_ONLINE || failed_unreported) {
        *directory = *log_dir_id(replica->dir);
        return true;
    }
    /* The replica may be in a failed log directory while the metadata assigns it to no directory.
     * Report one, because the controller cannot otherwise tell that the replica is offline. */
    bool hidden =
        replica->failure == FAILURE_MOVED_AWAY ||
        (replica->failure == FAILURE_NO_DIRECTORY && is_unassigned(&replica->assigned_dir));
    *directory = hidden && !held_directory_is_unconfirmed(&replica->assigned_dir)
                     ? offline_dir_id(replica->manager)
                     : uuid_from_number(DIRECTORY_LOST);
    /* An unmounted disk has no known ID. DIRECTORY_LOST would outlast its return, and no other
     * broker can take over a sole replica. A log without records has no files to end that state. */
    if (replica->failure == FAILURE_NO_DIRECTORY && replica->replica_count == 1 &&
        is_reserved_id(directory, DIRECTORY_LOST) &&
        !held_directory_is_unconfirmed(&replica->assigned_dir)) {
        return false;
    }
    bool unreadable =
        replica->failure == FAILURE_UNREADABLE || replica->failure == FAILURE_UNSUPPORTED;
    return replica->state == REPLICA_FAILED && (hidden || unreadable);
}

void dir_assignment_update(struct replica *replica)
{
    replica_mark_changed(replica);
    struct replica_manager *manager = replica->manager;
    struct uuid actual;
    bool misplaced = actual_dir_id(replica, &actual) &&
                     !uuid_equal(&actual, &replica->assigned_dir) &&
                     !uuid_equal(&actual, &replica->reported_dir);
    if (!misplaced) {
        list_remove(&replica->misplaced);
    } else if (list_empty(&replica->misplaced)) {
        list_push(&manager->misplaced, &replica->misplaced);
        env_post(manager->env, &manager->misplaced_post);
    }
}

bool dir_assignment_apply(struct replica *replica, const struct image_partition *partition,
                          int32_t index)
{
    ASSERT(index >= 0 && index < partition->replicas.count);
    const struct uuid *assigned = &partition->directories[index];
    bool changed = !uuid_equal(assigned, &replica->assigned_dir);
    bool data_lost = replica->state == REPLICA_FAILED && !is_unassigned(&replica->assigned_dir) &&
                     online_by_id(replica->manager, &replica->assigned_dir) == NULL;
    if (changed || partition->leader_epoch != replica->leader_epoch) {
        replica->assigned_dir = *assigned;
        /* DIRECTORY_MIGRATING is a placeholder for "no directory reported to the controller
         * yet". */
        replica->reported_dir = uuid_from_number(DIRECTORY_MIGRATING);
    }
    dir_assignment_update(replica);
    return changed && data_lost && partition->leader == replica->manager->config.broker_id;
}

static void on_misplaced(struct env_post *post)
{
    struct replica_manager *manager = CONTAINER_OF(post, struct replica_manager, misplaced_post);
    if (manager->config.misplaced != NULL && manager->closed == NULL) {
        manager->config.misplaced(manager->config.ctx);
    }
}

void dir_assignment_init(struct replica_manager *manager)
{
    list_init(&manager->misplaced);
    env_post_init(&manager->misplaced_post, on_misplaced);
}

size_t replicas_misplaced(struct replica_manager *manager, size_t max,
                          void (*each)(void *ctx, const struct replica_dir_assignment *assignment),
                          void *ctx)
{
    size_t count = 0;
    LIST_FOREACH_ENTRY(replica, &manager->misplaced, struct replica, misplaced) {
        struct replica_dir_assignment assignment = {
            replica->key.topic_id, replica->key.partition, {{0}}};
        bool known = actual_dir_id(replica, &assignment.directory);
        ASSERT(known);
        if (count++ == max) {
            return max;
        }
        each(ctx, &assignment);
    }
    return count;
}

void replicas_assignment_reported(struct replica_manager *manager,
                                  const struct replica_dir_assignment *assignment, bool accepted)
{
    struct replica *replica = replicas_find(manager, &assignment->topic_id, assignment->partition);
    if (replica == NULL) {
        return;
    }
    if (accepted) {
        replica->reported_dir = assignment->directory;
    } else if (!list_empty(&replica->misplaced)) {
        /* Move the rejected directory assignment to the back of the queue for a retry. */
        list_remove(&replica->misplaced);
        list_push(&manager->misplaced, &replica->misplaced);
    }
    dir_assignment_update(replica);
}

enum replica_failure replica_classify_failure(const struct replica *replica, enum err error)
{
    ASSERT(error != ERR_NONE && replica->dir != NULL);
    if (log_dir_failed(replica->dir)) {
        return FAILURE_DIRECTORY;
    }
    if (error == ERR_UNSUPPORTED) {
        return FAILURE_UNSUPPORTED;
    }
    return error == ERR_NO_SPACE || error == ERR_BUSY ? FAILURE_NO_RESOURCES : FAILURE_UNREADABLE;
}

/* Returns true if the damaged replica can be discarded: another broker leads, and this one is in
 * neither the ISR nor the ELR. */
static bool is_replaceable(const struct replica *replica, const struct image_partition *partition)
{
    int32_t local_id = replica->manager->config.broker_id;
    return is_reserved_id(&replica->assigned_dir, DIRECTORY_LOST) && partition->leader >= 0 &&
           partition->leader != local_id && !ids_contain(partition->isr, local_id) &&
           !ids_contain(partition->elr, local_id);
}

static const char outdated_reason[] = "the log has missed a compaction";
static const char other_topic_reason[] =
    "the replica belongs to another topic with the same name, or has lost its topic id";

static void on_stray_renamed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replica_manager *manager = replica->manager;
    ASSERT(replica->log == NULL);
    if (replica->deleting) {
        if (error == ERR_NONE && replica->stray_reason == outdated_reason) {
            compaction_on_set_aside(replica);
        }
        replica_discard(replica);
    } else if (error != ERR_NONE || manager->closed != NULL) {
        replica_log_line(replica, LOGGER_ERROR, "partition %s-%d stays offline: %s", replica->topic,
                         replica->key.partition,
                         error != ERR_NONE ? text->text : "the broker is shutting down");
        replica->state = REPLICA_FAILED;
        replica->failure = error == ERR_NO_SPACE ? FAILURE_NO_RESOURCES : FAILURE_DIRECTORY;
        replica_mark_changed(replica);
        replicas_opening_ended(manager);
    } else {
        if (replica->stray_reason == outdated_reason) {
            compaction_on_set_aside(replica);
        }
        replica->verify_log = false;
        replica_open_log(replica);
    }
}

void replica_rename_to_stray(struct replica *replica, const char *reason)
{
    ASSERT(replica->log == NULL);
    replica->stray_reason = reason;
    if (reason == outdated_reason) {
        compaction_set_aside(replica, on_stray_renamed);
    } else if (reason == other_topic_reason) {
        log_dir_rename_unassigned(replica->dir, replica->topic, replica->key.partition,
                                  &replica->key.topic_id, reason, on_stray_renamed, replica);
    } else {
        log_dir_rename_stray(replica->dir, replica->topic, replica->key.partition, reason,
                             on_stray_renamed, replica);
    }
}

void replica_rename_other_topic(struct replica *replica)
{
    replica_rename_to_stray(replica, other_topic_reason);
}

static const char corrupt_reason[] = "the log is corrupt and will be replaced by an empty one";

static void on_replaced_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    (void)error; /* The log's failure has already been reported. */
    RELEASE_AND_NULL(log_free, replica->log);
    if (replica->manager->closed != NULL) {
        on_stray_renamed(replica, error, text);
    } else {
        replica_rename_to_stray(replica, replica->stray_reason);
    }
}

static void reset_for_reopen(struct replica *replica)
{
    replica->state = REPLICA_OPENING;
    replica->manager->opening++;
    replica->high_watermark = 0;
    replica->recreate_count++;
    tiering_update(replica);
    dir_assignment_update(replica);
}

static void recreate_empty(struct replica *replica)
{
    ASSERT(replica->state == REPLICA_FAILED && replica->failure == FAILURE_UNREADABLE);
    reset_for_reopen(replica);
    if (replica->log != NULL) {
        replica->stray_reason = corrupt_reason;
        log_close(replica->log, on_replaced_closed, replica);
    } else {
        replica_rename_to_stray(replica, corrupt_reason);
    }
}

void replica_replace_log(struct replica *replica)
{
    ASSERT(replica->state == REPLICA_ONLINE && replica->move == NULL);
    replica->log_confirmed = false;
    reset_for_reopen(replica);
    replica_change_role(replica, ROLE_LOG_REPLACED);
    replica->stray_reason = outdated_reason;
    log_close(replica->log, on_replaced_closed, replica);
}

static void on_lost_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replica_manager *manager = replica->manager;
    struct log_dir *dir = least_loaded_dir(replica);
    (void)error; /* The log's failure has already been reported. */
    RELEASE_AND_NULL(log_free, replica->log);
    if (replica->deleting || manager->closed != NULL || dir == NULL) {
        on_stray_renamed(replica, ERR_IO, text);
        return;
    }
    replica->dir = dir;
    replica->verify_log = false;
    open_when_name_free(replica);
}

/* Recreates a replica empty in another log directory, after its own directory failed and an unclean
 * election made it the leader. */
static void recreate_in_other_dir(struct replica *replica)
{
    replica_log_line(replica, LOGGER_WARN,
                     "partition %s-%d is recreated empty in another log directory after an unclean "
                     "leader election",
                     replica->topic, replica->key.partition);
    reset_for_reopen(replica);
    log_close(replica->log, on_lost_closed, replica);
}

void replica_try_recover(struct replica *replica, const struct image_partition *partition,
                         bool allow_empty)
{
    if (replica->state != REPLICA_FAILED) {
        return;
    }
    /* A replica that restarts with an empty log needs another log directory if its own has failed.
     * replica->failure is not enough to decide this, because the directory may have failed after
     * the replica went offline. */
    bool elsewhere = allow_empty && replica->dir != NULL && log_dir_failed(replica->dir);
    if (replica->failure == FAILURE_NO_DIRECTORY || replica->failure == FAILURE_MOVED_AWAY ||
        (elsewhere && replica->log == NULL)) {
        replica_assign_dir(replica, partition, allow_empty);
    } else if (elsewhere) {
        recreate_in_other_dir(replica);
    } else if (replica->failure == FAILURE_UNREADABLE &&
               (allow_empty || is_replaceable(replica, partition))) {
        recreate_empty(replica);
    }
}

void replica_handle_open_failure(struct replica *replica, const struct image_partition *partition)
{
    /* Recreate the replica only once. If an empty log also fails to open, another attempt would not
     * help. */
    bool first_failure = replica->recreate_count == 0;
    if (first_failure && replica->failure == FAILURE_UNREADABLE && partition != NULL) {
        replica_try_recover(replica, partition, false);
    }
}

struct stray_search {
    struct replica_manager *manager;
    struct log_dir *dir;
    const struct replica *dropped; /* NULL at startup */
};

static void on_stray(void *ctx, const char *topic, int32_t partition, const struct uuid *topic_id)
{
    const struct stray_search *search = ctx;
    struct log_dir *dir = search->dir;
    const struct replica *replica = replicas_find(search->manager, topic_id, partition);
    if (replica != NULL && replica->dir == NULL) {
        return; /* This may be the current log. Only the offline directory can tell. */
    }
    const char *reason =
        uuid_is_zero(topic_id)
            ? "the replica has no topic ID"
            : "the cluster metadata does not assign the replica to this broker and log directory";
    if (replica != NULL) { /* This is an outdated copy of a log in another directory. */
        log_dir_rename_stray(dir, topic, partition, reason, NULL, NULL);
    } else if (strcmp(topic, "__cluster_metadata") != 0) {
        log_dir_rename_unassigned(dir, topic, partition, NULL, reason, NULL, NULL);
    }
}

static void on_possible_stray(void *ctx, const char *topic, int32_t partition,
                              const struct uuid *topic_id)
{
    const struct stray_search *search = ctx;
    const struct replica *owner = replicas_find(search->manager, topic_id, partition);
    if (owner == NULL || owner->dir != search->dir) {
        on_stray(ctx, topic, partition, topic_id);
    }
}

void replicas_retry_stray_renames(struct replica_manager *manager)
{
    for (int i = 0; manager->closed == NULL && i < manager->dir_count; i++) {
        if (!log_dir_failed(manager->dirs[i])) {
            log_dir_take_refused_renames(manager->dirs[i], on_possible_stray,
                                         &(struct stray_search){manager, manager->dirs[i], NULL});
        }
    }
}

static void on_unopened(void *ctx, const char *topic, int32_t partition,
                        const struct uuid *topic_id)
{
    const struct stray_search *search = ctx;
    const struct replica *dropped = search->dropped;
    if (partition != dropped->key.partition || strcmp(topic, dropped->topic) != 0) {
        return;
    }
    const struct image *image = search->manager->image;
    if (image != NULL && uuid_equal(topic_id, &dropped->key.topic_id) &&
        (dropped->is_held || image_topic_by_id(image, topic_id) == NULL)) {
        held_replicas_add_unopened(dropped, search->dir); /* Without a hold, a review erases it. */
    } else {
        on_possible_stray(ctx, topic, partition, topic_id);
    }
}

void replica_set_aside_unopened(const struct replica *replica)
{
    struct replica_manager *manager = replica->manager;
    ASSERT(replica->log == NULL && replica->deleting);
    for (int i = 0; manager->closed == NULL && i < manager->dir_count; i++) {
        struct log_dir *dir = manager->dirs[i];
        if (!log_dir_failed(dir) &&
            (dir == replica->dir ||
             log_dir_has_partition(dir, replica->topic, replica->key.partition,
                                   &replica->key.topic_id))) {
            log_dir_each_unopened(dir, on_unopened, &(struct stray_search){manager, dir, replica});
        }
    }
}

static bool is_hosted(void *ctx, const struct uuid *topic_id, int32_t partition)
{
    return replicas_find(ctx, topic_id, partition) != NULL;
}

static bool is_offline(void *ctx, const char *topic_name, int32_t partition)
{
    struct replica_manager *manager = ctx;
    const struct image_topic *topic =
        manager->image != NULL ? image_topic_by_name(manager->image, topic_name) : NULL;
    const struct replica *replica =
        topic != NULL ? replicas_find(manager, &topic->id, partition) : NULL;
    return replica != NULL && replica->dir == NULL;
}

void replicas_rename_strays(struct replica_manager *manager)
{
    for (int i = 0; i < manager->dir_count; i++) {
        if (!log_dir_failed(manager->dirs[i])) {
            log_dir_each_unopened(manager->dirs[i], on_stray,
                                  &(struct stray_search){manager, manager->dirs[i], NULL});
            log_dir_prune_remnants(manager->dirs[i], is_hosted, manager);
            log_dir_prune_missing(manager->dirs[i], is_offline, manager);
        }
    }
}
