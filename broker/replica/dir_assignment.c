/* Assigns replicas to log directories and keeps the metadata up to date with them (KIP-858).
 *
 * Happy path: the log opens in the directory that already holds it, otherwise in the preferred or
 * assigned one, otherwise in the one with the fewest partitions. If that differs from the metadata,
 * the assignment is queued for the server to report to the controller.
 *
 * Failure modes:
 * - An unreadable replica in a healthy directory returns KAFKA_STORAGE_ERROR and is reported as
 *   DIRECTORY_LOST, so the controller removes it from the ISR. Once another broker leads, the
 *   damaged files are renamed to "-stray" and the replica restarts as an empty follower.
 * - The last ISR member is left untouched, because no other replica has all its data. It returns if
 *   a later open verifies every batch, or restarts empty after an unclean election.
 * - A replica that may be in an offline directory is not recreated elsewhere, because the
 *   controller would mistake the empty log for the original. */
#include <string.h>

#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

static bool is_reserved_id(const struct uuid *directory, uint64_t number)
{
    struct uuid id = uuid_from_number(number);
    return uuid_equal(directory, &id);
}

/* Returns the online log directory with the fewest partitions, or NULL if all have failed. */
static struct log_dir *least_loaded_dir(const struct replicas *all)
{
    struct log_dir *best = NULL;
    for (int i = 0; i < all->dir_count; i++) {
        if (!log_dir_failed(all->dirs[i]) &&
            (best == NULL || log_dir_partitions(all->dirs[i]) < log_dir_partitions(best))) {
            best = all->dirs[i];
        }
    }
    return best;
}

static bool any_offline(const struct replicas *all)
{
    for (int i = 0; i < all->dir_count; i++) {
        if (log_dir_failed(all->dirs[i])) {
            return true;
        }
    }
    return false;
}

static struct wish *find_preference(const struct replicas *all, const struct replica_key *key)
{
    struct wish *wish = NULL;
    HASH_FIND(hh, all->wishes, key, sizeof *key, wish);
    return wish;
}

void replicas_wish(struct replicas *all, const struct uuid *topic_id, int32_t partition,
                   struct log_dir *dir)
{
    struct replica_key key = {*topic_id, partition};
    struct wish *wish = find_preference(all, &key);
    if (wish == NULL) {
        wish = mem_zalloc(sizeof *wish);
        wish->key = key;
        HASH_ADD(hh, all->wishes, key, sizeof wish->key, wish);
    }
    wish->dir = dir;
}

static void remove_preference(struct replicas *all, struct wish *wish)
{
    HASH_DEL(all->wishes, wish);
    mem_free(wish);
}

void place_forget(struct replicas *all, const struct uuid *topic_id, int32_t partition)
{
    struct replica_key key = {*topic_id, partition};
    struct wish *wish = find_preference(all, &key);
    if (wish != NULL) {
        remove_preference(all, wish);
    }
}

void places_forget(struct replicas *all)
{
    struct wish *wish = NULL;
    struct wish *next = NULL;
    HASH_ITER(hh, all->wishes, wish, next)
    {
        remove_preference(all, wish);
    }
}

/* Returns the operator's preferred log directory if it is online, and `fallback` otherwise. */
static struct log_dir *preferred_dir_or(const struct replica *replica, struct log_dir *fallback)
{
    const struct wish *wish = find_preference(replica->all, &replica->key);
    return wish != NULL && !log_dir_failed(wish->dir) ? wish->dir : fallback;
}

static struct log_dir *online_by_id(const struct replicas *all, const struct uuid *id)
{
    for (int i = 0; i < all->dir_count; i++) {
        if (!log_dir_failed(all->dirs[i]) && uuid_equal(log_dir_id(all->dirs[i]), id)) {
            return all->dirs[i];
        }
    }
    return NULL;
}

/* Returns a log directory that already holds the partition, preferring `assigned`, or NULL. */
static struct log_dir *find_existing_dir(const struct replica *replica, struct log_dir *assigned)
{
    const struct replicas *all = replica->all;
    struct log_dir *found = NULL;
    for (int i = 0; i < all->dir_count; i++) {
        struct log_dir *dir = all->dirs[i];
        if (!log_dir_failed(dir) && (found == NULL || dir == assigned) &&
            log_dir_holds(dir, replica->topic, replica->key.partition, &replica->key.topic_id)) {
            found = dir;
        }
    }
    return found;
}

static bool is_unassigned(const struct uuid *assigned)
{
    return is_reserved_id(assigned, DIRECTORY_UNASSIGNED) ||
           is_reserved_id(assigned, DIRECTORY_MIGRATING);
}

/* Returns true if the controller relies on this replica's data: it is in the ISR or the ELR
 * (KIP-966), or in the last known ELR of a leaderless partition. */
static bool is_relied_upon(const struct replica *replica, const struct image_partition *partition)
{
    int32_t local_id = replica->all->config.broker_id;
    bool new = partition->leader_epoch == 0 && partition->partition_epoch == 0;
    return !new && (ids_hold(partition->isr, local_id) || ids_hold(partition->elr, local_id) ||
                    (partition->leader < 0 && ids_hold(partition->last_known_elr, local_id)));
}

/* Chooses the log directory. Returns NULL and sets *reason if the replica must stay offline. */
static struct log_dir *choose_dir(const struct replica *replica,
                                  const struct image_partition *partition, bool anew,
                                  const char **why)
{
    const struct replicas *all = replica->all;
    const struct uuid *assigned = &replica->named;
    struct log_dir *assigned_dir = online_by_id(all, assigned);
    struct log_dir *existing = find_existing_dir(replica, assigned_dir);
    if (existing != NULL || assigned_dir != NULL) {
        return existing != NULL ? existing : preferred_dir_or(replica, assigned_dir);
    }
    bool lost = is_reserved_id(assigned, DIRECTORY_LOST);
    bool relied = !anew && is_relied_upon(replica, partition);
    if (any_offline(all) && (lost || is_unassigned(assigned) ? relied : !anew)) {
        *why = "its data may be in an offline log directory; repair the directory and restart, or "
               "reassign the partition to other brokers";
        return NULL;
    }
    if (lost && relied && partition->replicas.count > 1) {
        *why = "its directory is missing and no other replica is known to have all its records; "
               "restore the files and restart, or accept data loss with an unclean leader election";
        return NULL;
    }
    *why = "every log directory is offline";
    return preferred_dir_or(replica, least_loaded_dir(all));
}

static void stay_offline(struct replica *replica, const char *why)
{
    if (replica->state != REPLICA_FAILED) {
        trace_error(env_trace(replica->all->env), "partition %s-%d is offline: %s", replica->topic,
                    replica->key.partition, why);
    }
    replica->state = REPLICA_FAILED;
    replica->trouble = TROUBLE_NOWHERE;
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

void replica_place(struct replica *replica, const struct image_partition *partition, bool anew)
{
    const char *why = NULL;
    ASSERT(replica->log == NULL);
    struct log_dir *dir = choose_dir(replica, partition, anew, &why);
    if (dir == NULL) {
        stay_offline(replica, why);
        place_changed(replica);
        return;
    }
    place_forget(replica->all, &replica->key.topic_id, replica->key.partition);
    replica->dir = dir;
    replica->state = REPLICA_OPENING;
    place_changed(replica);
    replica->settings.log.verify = is_reserved_id(&replica->named, DIRECTORY_LOST);
    replica->all->opening++;
    open_when_name_free(replica);
}

/* Returns the ID of the only offline log directory, so that the replica is looked for there after a
 * repair. Returns DIRECTORY_LOST if that directory cannot be identified. */
static struct uuid offline_dir_id(const struct replicas *all)
{
    const struct uuid *only = NULL;
    int offline = 0;
    for (int i = 0; i < all->dir_count; i++) {
        if (log_dir_failed(all->dirs[i])) {
            only = log_dir_id(all->dirs[i]);
            offline++;
        }
    }
    return offline == 1 && !uuid_is_zero(only) ? *only : uuid_from_number(DIRECTORY_LOST);
}

/* Computes the directory ID that the metadata should hold. Returns false if there is nothing to
 * report. */
static bool actual_dir_id(const struct replica *replica, struct uuid *directory)
{
    if (replica->state == REPLICA_ONLINE) {
        *directory = *log_dir_id(replica->dir);
        return true;
    }
    /* Without an assigned directory, the controller cannot tell that the replica is offline. */
    bool hidden = replica->trouble == TROUBLE_NOWHERE && is_unassigned(&replica->named);
    *directory = hidden ? offline_dir_id(replica->all) : uuid_from_number(DIRECTORY_LOST);
    return replica->state == REPLICA_FAILED && (hidden || replica->trouble == TROUBLE_UNREAD);
}

void place_changed(struct replica *replica)
{
    struct replicas *all = replica->all;
    struct uuid actual;
    bool misplaced = actual_dir_id(replica, &actual) && !uuid_equal(&actual, &replica->named) &&
                     !uuid_equal(&actual, &replica->told);
    if (!misplaced) {
        list_remove(&replica->misplaced);
    } else if (list_empty(&replica->misplaced)) {
        list_push(&all->misplaced, &replica->misplaced);
        env_post(all->env, &all->misplaced_post);
    }
}

bool place_take(struct replica *replica, const struct image_partition *partition, int32_t index)
{
    ASSERT(index >= 0 && index < partition->replicas.count);
    const struct uuid *assigned = &partition->directories[index];
    bool changed = !uuid_equal(assigned, &replica->named);
    bool data_lost = replica->state == REPLICA_FAILED && !is_unassigned(&replica->named) &&
                     online_by_id(replica->all, &replica->named) == NULL;
    if (changed || partition->leader_epoch != replica->leader_epoch) {
        replica->named = *assigned;
        replica->told = uuid_from_number(DIRECTORY_MIGRATING); /* Nothing reported yet. */
    }
    place_changed(replica);
    return changed && data_lost && partition->leader == replica->all->config.broker_id;
}

static void on_misplaced(struct env_post *post)
{
    struct replicas *all = CONTAINER_OF(post, struct replicas, misplaced_post);
    if (all->config.misplaced != NULL && all->closed == NULL) {
        all->config.misplaced(all->config.ctx);
    }
}

void places_init(struct replicas *all)
{
    list_init(&all->misplaced);
    env_post_init(&all->misplaced_post, on_misplaced);
}

size_t replicas_misplaced(struct replicas *all, size_t max,
                          void (*each)(void *ctx, const struct replica_place *place), void *ctx)
{
    size_t count = 0;
    LIST_FOREACH(node, &all->misplaced) {
        struct replica *replica = CONTAINER_OF(node, struct replica, misplaced);
        struct replica_place place = {replica->key.topic_id, replica->key.partition, {{0}}};
        bool known = actual_dir_id(replica, &place.directory);
        ASSERT(known);
        if (count++ == max) {
            return max;
        }
        each(ctx, &place);
    }
    return count;
}

void replicas_told(struct replicas *all, const struct replica_place *place, bool accepted)
{
    struct replica *replica = replicas_find(all, &place->topic_id, place->partition);
    if (replica == NULL) {
        return;
    }
    if (accepted) {
        replica->told = place->directory;
    } else if (!list_empty(&replica->misplaced)) {
        list_remove(&replica->misplaced); /* Retry after the other pending assignments. */
        list_push(&all->misplaced, &replica->misplaced);
    }
    place_changed(replica);
}

enum replica_trouble trouble_of(const struct replica *replica, enum err error)
{
    ASSERT(error != ERR_NONE && replica->dir != NULL);
    if (log_dir_failed(replica->dir)) {
        return TROUBLE_DIRECTORY;
    }
    return error == ERR_NO_SPACE || error == ERR_BUSY ? TROUBLE_ROOM : TROUBLE_UNREAD;
}

/* Returns true if the damaged replica can be discarded: another broker leads, and this one is in
 * neither the ISR nor the ELR. */
static bool is_replaceable(const struct replica *replica, const struct image_partition *partition)
{
    int32_t local_id = replica->all->config.broker_id;
    return is_reserved_id(&replica->named, DIRECTORY_LOST) && partition->leader >= 0 &&
           partition->leader != local_id && !ids_hold(partition->isr, local_id) &&
           !ids_hold(partition->elr, local_id);
}

static void on_stray_renamed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replicas *all = replica->all;
    ASSERT(replica->log == NULL);
    if (replica->deleting) {
        replica_gone(replica);
    } else if (error != ERR_NONE || all->closed != NULL) {
        trace_error(env_trace(all->env), "partition %s-%d stays offline: %s", replica->topic,
                    replica->key.partition,
                    error != ERR_NONE ? text->text : "the broker is shutting down");
        replica->state = REPLICA_FAILED;
        replica->trouble = error == ERR_NO_SPACE ? TROUBLE_ROOM : TROUBLE_DIRECTORY;
        replicas_opening_ended(all);
    } else {
        replica->settings.log.verify = false;
        replica_open_log(replica);
    }
}

void replica_set_aside(struct replica *replica, const char *why)
{
    ASSERT(replica->log == NULL);
    replica->aside = why;
    log_dir_set_aside(replica->dir, replica->topic, replica->key.partition, why, on_stray_renamed,
                      replica);
}

static const char corrupt_reason[] = "the log is corrupt and will be replaced by an empty one";

static void on_unreadable_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    (void)error; /* The log's failure has already been reported. */
    log_free(replica->log);
    replica->log = NULL;
    if (replica->all->closed != NULL) {
        on_stray_renamed(replica, error, text);
    } else {
        replica_set_aside(replica, corrupt_reason);
    }
}

static void reset_for_reopen(struct replica *replica)
{
    replica->state = REPLICA_OPENING;
    replica->all->opening++;
    replica->high_watermark = 0;
    replica->begun_anew++;
    place_changed(replica);
}

static void recreate_empty(struct replica *replica)
{
    ASSERT(replica->state == REPLICA_FAILED && replica->trouble == TROUBLE_UNREAD);
    reset_for_reopen(replica);
    if (replica->log != NULL) {
        log_close(replica->log, on_unreadable_closed, replica);
    } else {
        replica_set_aside(replica, corrupt_reason);
    }
}

static void on_lost_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replicas *all = replica->all;
    struct log_dir *dir = least_loaded_dir(all);
    (void)error; /* The log's failure has already been reported. */
    log_free(replica->log);
    replica->log = NULL;
    if (replica->deleting || all->closed != NULL || dir == NULL) {
        on_stray_renamed(replica, ERR_IO, text);
        return;
    }
    replica->dir = dir;
    replica->settings.log.verify = false;
    open_when_name_free(replica);
}

/* Recreates a replica empty in another log directory, after its own directory failed and an unclean
 * election made it the leader. */
static void recreate_in_other_dir(struct replica *replica)
{
    trace_warn(env_trace(replica->all->env),
               "partition %s-%d is recreated empty in another log directory after an unclean "
               "leader election",
               replica->topic, replica->key.partition);
    reset_for_reopen(replica);
    log_close(replica->log, on_lost_closed, replica);
}

void replica_reconsider(struct replica *replica, const struct image_partition *partition, bool anew)
{
    if (replica->state != REPLICA_FAILED) {
        return;
    }
    /* The log directory may have failed after the replica went offline for another reason. */
    bool elsewhere = anew && replica->dir != NULL && log_dir_failed(replica->dir);
    if (replica->trouble == TROUBLE_NOWHERE || (elsewhere && replica->log == NULL)) {
        replica_place(replica, partition, anew);
    } else if (elsewhere) {
        recreate_in_other_dir(replica);
    } else if (replica->trouble == TROUBLE_UNREAD && (anew || is_replaceable(replica, partition))) {
        recreate_empty(replica);
    }
}

void place_give_up(struct replica *replica, const struct image_partition *partition)
{
    /* Recreate only once; a second attempt would fail the same way. */
    bool first_failure = replica->begun_anew == 0;
    if (first_failure && replica->trouble == TROUBLE_UNREAD && partition != NULL) {
        replica_reconsider(replica, partition, false);
    }
}

static void on_stray(void *ctx, const char *topic, int32_t partition, const struct uuid *topic_id)
{
    struct log_dir *dir = ctx;
    const char *why = uuid_is_zero(topic_id) ? "it has no topic ID"
                                             : "the metadata does not assign it to this broker";
    if (strcmp(topic, "__cluster_metadata") != 0) {
        log_dir_set_aside(dir, topic, partition, why, NULL, NULL);
    }
}

void replicas_set_strays_aside(struct replicas *all)
{
    for (int i = 0; i < all->dir_count; i++) {
        if (!log_dir_failed(all->dirs[i])) {
            log_dir_unopened(all->dirs[i], on_stray, all->dirs[i]);
        }
    }
}
