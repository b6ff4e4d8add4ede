/* Where this broker's copy of a partition lies, and what metadata should say of that (KIP-858).
 *
 * Happy path: metadata names one of our directories, or none yet -> the copy is opened there, or
 * where it already is, or in the least filled one -> what metadata does not say is listed as
 * misplaced, for the owner to tell the controller.
 *
 * A COPY THAT CANNOT BE READ, while its directory is fine, is answered for with KAFKA_STORAGE_ERROR
 * and should be named "lost": the controller then takes this broker out of the ISR and lets another
 * lead. When another does, the damaged directory is set aside, and the copy begins anew, empty, as
 * a follower. The last one of an ISR stays as it is, for nobody else has what it has: opened again
 * (with every batch checked) and found whole, it is named again; or an operator lets the partition
 * begin anew by an unclean election.
 *
 * A COPY THAT MAY LIE IN A DIRECTORY THAT IS OFFLINE is never begun elsewhere: it would be an empty
 * one that is taken for the one that metadata means. */
#include <string.h>

#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

static bool is_number(const struct uuid *directory, uint64_t number)
{
    struct uuid id = uuid_from_number(number);
    return uuid_equal(directory, &id);
}

/* ---- choosing ----------------------------------------------------------------------------------
 */

/* The directory with the fewest partitions takes the next one. NULL: all have failed. */
static struct log_dir *least_filled(const struct replicas *all)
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

static struct wish *wish_for(const struct replicas *all, const struct replica_key *key)
{
    struct wish *wish = NULL;
    HASH_FIND(hh, all->wishes, key, sizeof *key, wish);
    return wish;
}

static struct replica_key key_of(const struct uuid *topic_id, int32_t partition)
{
    struct replica_key key;
    memset(&key, 0, sizeof key);
    key.topic_id = *topic_id;
    key.partition = partition;
    return key;
}

void replicas_wish(struct replicas *all, const struct uuid *topic_id, int32_t partition,
                   struct log_dir *dir)
{
    struct replica_key key = key_of(topic_id, partition);
    struct wish *wish = wish_for(all, &key);
    if (wish == NULL) {
        wish = mem_zalloc(sizeof *wish);
        wish->key = key;
        HASH_ADD(hh, all->wishes, key, sizeof wish->key, wish);
    }
    wish->dir = dir;
}

static void forget(struct replicas *all, struct wish *wish)
{
    HASH_DEL(all->wishes, wish);
    mem_free(wish);
}

void place_forget(struct replicas *all, const struct uuid *topic_id, int32_t partition)
{
    struct replica_key key = key_of(topic_id, partition);
    struct wish *wish = wish_for(all, &key);
    if (wish != NULL) {
        forget(all, wish);
    }
}

void places_forget(struct replicas *all)
{
    struct wish *wish = NULL;
    struct wish *next = NULL;
    HASH_ITER(hh, all->wishes, wish, next)
    {
        forget(all, wish);
    }
}

/* Where an operator wants it, else `other`. */
static struct log_dir *wished_or(const struct replica *replica, struct log_dir *other)
{
    const struct wish *wish = wish_for(replica->all, &replica->key);
    return wish != NULL && !log_dir_failed(wish->dir) ? wish->dir : other;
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

/* The directory that holds it already, whatever metadata says: `named` if it does. */
static struct log_dir *holder(const struct replica *replica, struct log_dir *named)
{
    const struct replicas *all = replica->all;
    struct log_dir *found = NULL;
    for (int i = 0; i < all->dir_count; i++) {
        struct log_dir *dir = all->dirs[i];
        if (!log_dir_failed(dir) && (found == NULL || dir == named) &&
            log_dir_holds(dir, replica->topic, replica->key.partition, &replica->key.topic_id)) {
            found = dir;
        }
    }
    return found;
}

static bool is_unplaced(const struct uuid *named)
{
    return is_number(named, DIRECTORY_UNASSIGNED) || is_number(named, DIRECTORY_MIGRATING);
}

/* Metadata takes this broker to have what was acknowledged (in the ISR, eligible: KIP-966), or to
 * lack the least. */
static bool relied_upon(const struct replica *replica, const struct image_partition *partition)
{
    int32_t us = replica->all->config.broker_id;
    bool new = partition->leader_epoch == 0 && partition->partition_epoch == 0;
    return !new && (ids_hold(partition->isr, us) || ids_hold(partition->elr, us) ||
                    (partition->leader < 0 && ids_hold(partition->last_known_elr, us)));
}

/* NULL, with words: nowhere for now. `anew`: it may begin with nothing. */
static struct log_dir *find_place(const struct replica *replica,
                                  const struct image_partition *partition, bool anew,
                                  const char **why)
{
    const struct replicas *all = replica->all;
    const struct uuid *named = &replica->named;
    struct log_dir *by_name = online_by_id(all, named);
    struct log_dir *held = holder(replica, by_name);
    if (held != NULL || by_name != NULL) {
        return held != NULL ? held : wished_or(replica, by_name);
    }
    bool lost = is_number(named, DIRECTORY_LOST);
    bool relied = !anew && relied_upon(replica, partition);
    if (any_offline(all) && (lost || is_unplaced(named) ? relied : !anew)) {
        *why = "it may lie in a log directory that is offline: repair that and restart, or move "
               "the partition to other brokers";
        return NULL;
    }
    if (lost && relied && partition->replicas.count > 1) {
        *why = "its directory is gone, and no other replica is known to have all that it had: put "
               "its files back and restart, or let another begin without them by an unclean "
               "election";
        return NULL;
    }
    *why = "every log directory is offline";
    return wished_or(replica, least_filled(all));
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

/* Once nobody else's log has its name there. */
static void open_there(struct replica *replica)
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
    struct log_dir *dir = find_place(replica, partition, anew, &why);
    if (dir == NULL) {
        stay_offline(replica, why);
        place_changed(replica);
        return;
    }
    place_forget(replica->all, &replica->key.topic_id, replica->key.partition);
    replica->dir = dir;
    replica->state = REPLICA_OPENING;
    place_changed(replica);
    replica->settings.log.verify = is_number(&replica->named, DIRECTORY_LOST);
    replica->all->opening++;
    open_there(replica);
}

/* ---- what metadata should say -------------------------------------------------------------------
 */

/* The only one that is offline: what may be there can be read once it is repaired, and what was
 * never written is found to be empty then. Of several nobody knows which it was. */
static struct uuid out_of_reach(const struct replicas *all)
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

/* False while there is nothing to say. */
static bool own_directory(const struct replica *replica, struct uuid *directory)
{
    if (replica->state == REPLICA_ONLINE) {
        *directory = *log_dir_id(replica->dir);
        return true;
    }
    /* Where metadata names no directory, nobody but us knows that it is out of reach. */
    bool hidden = replica->trouble == TROUBLE_NOWHERE && is_unplaced(&replica->named);
    *directory = hidden ? out_of_reach(replica->all) : uuid_from_number(DIRECTORY_LOST);
    return replica->state == REPLICA_FAILED && (hidden || replica->trouble == TROUBLE_UNREAD);
}

void place_changed(struct replica *replica)
{
    struct replicas *all = replica->all;
    struct uuid own;
    bool misplaced = own_directory(replica, &own) && !uuid_equal(&own, &replica->named) &&
                     !uuid_equal(&own, &replica->told);
    if (!misplaced) {
        list_remove(&replica->misplaced);
    } else if (list_empty(&replica->misplaced)) {
        list_push(&all->misplaced, &replica->misplaced);
        env_post(all->env, &all->misplaced_post);
    }
}

bool place_take(struct replica *replica, const struct image_partition *partition, int32_t place)
{
    ASSERT(place >= 0 && place < partition->replicas.count);
    const struct uuid *named = &partition->directories[place];
    bool other = !uuid_equal(named, &replica->named);
    bool lacked = replica->state == REPLICA_FAILED && !is_unplaced(&replica->named) &&
                  online_by_id(replica->all, &replica->named) == NULL;
    if (other || partition->leader_epoch != replica->leader_epoch) {
        replica->named = *named;
        replica->told = uuid_from_number(DIRECTORY_MIGRATING); /* nobody's */
    }
    place_changed(replica);
    return other && lacked && partition->leader == replica->all->config.broker_id;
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
        bool known = own_directory(replica, &place.directory);
        ASSERT(known);
        if (count++ == max) {
            return max;
        }
        each(ctx, &place);
    }
    return count;
}

void replicas_told(struct replicas *all, const struct replica_place *place, bool taken)
{
    struct replica *replica = replicas_find(all, &place->topic_id, place->partition);
    if (replica == NULL) {
        return;
    }
    if (taken) {
        replica->told = place->directory;
    } else if (!list_empty(&replica->misplaced)) {
        list_remove(&replica->misplaced); /* others first */
        list_push(&all->misplaced, &replica->misplaced);
    }
    place_changed(replica);
}

/* ---- beginning anew -----------------------------------------------------------------------------
 */

enum replica_trouble trouble_of(const struct replica *replica, enum err error)
{
    ASSERT(error != ERR_NONE && replica->dir != NULL);
    if (log_dir_failed(replica->dir)) {
        return TROUBLE_DIRECTORY;
    }
    return error == ERR_NO_SPACE || error == ERR_BUSY ? TROUBLE_ROOM : TROUBLE_UNREAD;
}

/* Nobody needs what the damaged copy may still hold. */
static bool replaceable(const struct replica *replica, const struct image_partition *partition)
{
    int32_t us = replica->all->config.broker_id;
    return is_number(&replica->named, DIRECTORY_LOST) && partition->leader >= 0 &&
           partition->leader != us && !ids_hold(partition->isr, us) &&
           !ids_hold(partition->elr, us);
}

static void on_aside(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replicas *all = replica->all;
    ASSERT(replica->log == NULL);
    if (replica->deleting) {
        replica_gone(replica);
    } else if (error != ERR_NONE || all->closed != NULL) {
        trace_error(env_trace(all->env), "partition %s-%d stays offline: %s", replica->topic,
                    replica->key.partition, error != ERR_NONE ? text->text : "the broker stops");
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
    log_dir_set_aside(replica->dir, replica->topic, replica->key.partition, why, on_aside, replica);
}

static const char damaged[] = "it is damaged, and the partition goes on without it";

static void on_unread_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    (void)error; /* why it failed is known */
    log_free(replica->log);
    replica->log = NULL;
    if (replica->all->closed != NULL) {
        on_aside(replica, error, text);
    } else {
        replica_set_aside(replica, damaged);
    }
}

static void begin_anew(struct replica *replica)
{
    ASSERT(replica->state == REPLICA_FAILED && replica->trouble == TROUBLE_UNREAD);
    replica->state = REPLICA_OPENING;
    replica->all->opening++;
    replica->high_watermark = 0;
    replica->begun_anew++;
    place_changed(replica);
    if (replica->log != NULL) {
        log_close(replica->log, on_unread_closed, replica);
    } else {
        replica_set_aside(replica, damaged);
    }
}

static void on_lost_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replicas *all = replica->all;
    struct log_dir *dir = least_filled(all);
    (void)error; /* why it failed is known */
    log_free(replica->log);
    replica->log = NULL;
    if (replica->deleting || all->closed != NULL || dir == NULL) {
        on_aside(replica, ERR_IO, text);
        return;
    }
    replica->dir = dir;
    replica->settings.log.verify = false;
    open_there(replica);
}

/* What it had is in a directory that has failed, and it is to lead all the same. */
static void begin_elsewhere(struct replica *replica)
{
    trace_warn(env_trace(replica->all->env),
               "partition %s-%d begins anew in another log directory, by an unclean election",
               replica->topic, replica->key.partition);
    replica->state = REPLICA_OPENING;
    replica->all->opening++;
    replica->high_watermark = 0;
    replica->begun_anew++;
    place_changed(replica);
    log_close(replica->log, on_lost_closed, replica);
}

void replica_reconsider(struct replica *replica, const struct image_partition *partition, bool anew)
{
    if (replica->state != REPLICA_FAILED) {
        return;
    }
    /* Whatever was wrong with it before, its directory may have failed since. */
    bool elsewhere = anew && replica->dir != NULL && log_dir_failed(replica->dir);
    if (replica->trouble == TROUBLE_NOWHERE || (elsewhere && replica->log == NULL)) {
        replica_place(replica, partition, anew);
    } else if (elsewhere) {
        begin_elsewhere(replica);
    } else if (replica->trouble == TROUBLE_UNREAD && (anew || replaceable(replica, partition))) {
        begin_anew(replica);
    }
}

void place_give_up(struct replica *replica, const struct image_partition *partition)
{
    bool once = replica->begun_anew == 0; /* what is new and cannot be read is no damage */
    if (once && replica->trouble == TROUBLE_UNREAD && partition != NULL) {
        replica_reconsider(replica, partition, false);
    }
}

/* ---- strays -------------------------------------------------------------------------------------
 */

static void on_stray(void *ctx, const char *topic, int32_t partition, const struct uuid *topic_id)
{
    struct log_dir *dir = ctx;
    const char *why = uuid_is_zero(topic_id) ? "nothing tells which topic it is of"
                                             : "metadata does not list it for this broker";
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
