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
#include <stdlib.h>
#include <string.h>

#include "broker/replica/replica_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"

/* The longest interval between retries of logs that failed to open for lack of resources. It is
 * also the default interval for retention and time-based segment rolls. */
enum { MAINTENANCE_INTERVAL_MS = 30000 };

static void on_advance_post(struct env_post *post)
{
    struct replica *replica = CONTAINER_OF(post, struct replica, news);
    const struct replicas_config *config = &replica->all->config;
    bool announce = replica->announce_leader && replica->leading;
    if (announce) {
        replica->announce_leader = false;
    }
    replica_advance(replica);
    if (announce && config->became_leader != NULL) {
        config->became_leader(config->ctx, replica);
    }
}

void replica_tell_lost(const struct replica *replica)
{
    const struct replicas_config *config = &replica->all->config;
    if (config->lost_leadership != NULL) {
        config->lost_leadership(config->ctx, replica->topic, replica->key.partition);
    }
}

static void on_log_progress(void *ctx, struct log *log)
{
    struct replica *replica = ctx;
    ASSERT(replica->log == log);
    replica_advance(replica);
}

static void on_log_failed(void *ctx, struct log *log, enum err error, const struct err_text *text)
{
    (void)log;
    struct replica *replica = ctx;
    trace_error(env_trace(replica->all->env), "partition %s-%d is offline: %s (%s)", replica->topic,
                replica->key.partition, text->text, err_name(error));
    if (replica->state == REPLICA_ONLINE) {
        replica->state = REPLICA_FAILED;
        replica->trouble = trouble_of(replica, error);
        place_changed(replica);
        env_post(replica->all->env, &replica->all->misplaced_post);
    }
    bool was_leader = replica->leading;
    replica_end_role(replica);
    replica_fail_waits(replica, KAFKA_KAFKA_STORAGE_ERROR);
    replica_fire_watches(replica);
    if (was_leader) {
        replica_tell_lost(replica);
    }
}

static void on_log_full(void *ctx, struct log *log)
{
    struct replica *replica = ctx;
    (void)log;
    replica_refuse_unwritten(replica);
    follower_advance(replica);
    if (replica->leading) {
        heirs_want(replica);
    }
}

/* Each replica applies retention independently. A new log start offset reaches the other replicas
 * through the next Fetch request or response. */
static void apply_retention(struct replica *replica)
{
    int64_t start = log_start(replica->log);
    log_tend(replica->log, replica->high_watermark);
    if (log_start(replica->log) == start) {
        return;
    }
    if (replica->following.fetcher != NULL) {
        fetcher_changed(replica);
    }
    env_post(replica->all->env, &replica->news);
}

static void schedule_maintenance(struct replicas *all)
{
    int64_t check_ms = all->config.retention_check_ms;
    env_timer_after(all->env, &all->tend,
                    check_ms > 0 && check_ms < MAINTENANCE_INTERVAL_MS ? check_ms
                                                                       : MAINTENANCE_INTERVAL_MS);
}

/* A pending rename to "-stray" is retried first, so that records are never appended to a corrupt
 * log. */
static void retry_open(struct replica *replica)
{
    replica->state = REPLICA_OPENING;
    replica->all->opening++;
    if (replica->aside != NULL && !log_dir_failed(replica->dir)) {
        replica_set_aside(replica, replica->aside);
    } else {
        replica_open_log(replica);
    }
}

static void on_maintenance(struct env_timer *timer)
{
    struct replicas *all = CONTAINER_OF(timer, struct replicas, tend);
    int64_t now_ms = env_now_ms(all->env);
    bool check = all->checked_ms == 0 || now_ms - all->checked_ms >= all->config.retention_check_ms;
    all->checked_ms = check ? now_ms : all->checked_ms;
    struct replica *replica;
    struct replica *next;
    HASH_ITER(hh, all->by_key, replica, next)
    {
        if (check && replica->state == REPLICA_ONLINE) {
            apply_retention(replica);
        } else if (replica->state == REPLICA_FAILED && replica->trouble == TROUBLE_ROOM &&
                   replica->log == NULL && all->closed == NULL) {
            retry_open(replica);
        }
    }
    schedule_maintenance(all);
}

static const struct log_events log_callbacks = {.written = on_log_progress,
                                                .durable = on_log_progress,
                                                .failed = on_log_failed,
                                                .full = on_log_full};

static struct replica *replica_new(struct replicas *all, const char *topic,
                                   const struct replica_key *key, struct shared_settings *shared)
{
    struct replica *replica = mem_zalloc(sizeof *replica);
    replica->key = *key;
    replica->topic = mem_strdup(topic);
    replica->all = all;
    replica->leader_id = -1;
    replica->leader_epoch = -1;
    list_init(&replica->appends);
    list_init(&replica->watches);
    list_init(&replica->gone);
    list_init(&replica->misplaced);
    list_init(&replica->isr.queue);
    list_init(&replica->following.node);
    list_init(&replica->following.pending);
    env_post_init(&replica->news, on_advance_post);
    settings_take(replica, topic, shared);
    HASH_ADD(hh, all->by_key, key, sizeof replica->key, replica);
    return replica;
}

static void replica_free(struct replica *replica)
{
    env_post_cancel(replica->all->env, &replica->news);
    list_remove(&replica->gone);
    list_remove(&replica->misplaced);
    replica_end_role(replica);
    isr_free(replica);
    replica_await_no_name(replica);
    mem_free(replica->replica_ids);
    mem_free(replica->topic);
    mem_free(replica);
}

static void check_closed(struct replicas *all)
{
    if (all->closed != NULL && all->opening == 0 && all->closing == 0) {
        env_post(all->env, &all->closed_post);
    }
}

static void on_closed_post(struct env_post *post)
{
    struct replicas *all = CONTAINER_OF(post, struct replicas, closed_post);
    if (all->closed != NULL && all->opening == 0 && all->closing == 0) {
        void (*closed)(void *) = all->closed;
        all->closed = NULL;
        closed(all->closed_ctx);
    }
}

static void on_opened_post(struct env_post *post)
{
    struct replicas *all = CONTAINER_OF(post, struct replicas, settled_post);
    if (all->opening == 0 && all->config.settled != NULL) {
        all->config.settled(all->config.ctx);
    }
}

void replicas_opening_ended(struct replicas *all)
{
    ASSERT(all->opening > 0);
    all->opening--;
    if (all->opening == 0) {
        env_post(all->env, &all->settled_post);
    }
    check_closed(all);
}

void replica_gone(struct replica *replica)
{
    struct replicas *all = replica->all;
    ASSERT(replica->log == NULL && replica->deleting);
    replica_name_freed(replica);
    replica_free(replica);
    replicas_opening_ended(all);
}

static void on_deleted(void *ctx, enum err error)
{
    struct replica *replica = ctx;
    struct replicas *all = replica->all;
    if (error != ERR_NONE) {
        trace_error(env_trace(all->env), "cannot delete partition %s-%d: %s", replica->topic,
                    replica->key.partition, err_name(error));
    }
    all->closing--;
    replica->log = NULL;
    replica_name_freed(replica);
    replica_free(replica);
    check_closed(all);
}

static void start_delete(struct replica *replica)
{
    ASSERT(replica->log != NULL);
    replica->all->closing++;
    log_delete(replica->log, on_deleted, replica);
}

/* Removes the replica and fails its waiting appends with `error`. The struct is freed once the log
 * has been deleted. */
static void replica_drop(struct replica *replica, int16_t error)
{
    struct replicas *all = replica->all;
    HASH_DEL(all->by_key, replica);
    list_push(&all->gone, &replica->gone);
    list_remove(&replica->misplaced);
    bool was_leader = replica->leading;
    enum replica_state old_state = replica->state;
    replica->state = REPLICA_GOING;
    replica_end_role(replica);
    replica->deleting = true;
    replica_fail_waits(replica, error);
    replica_fire_watches(replica);
    if (was_leader) {
        replica_tell_lost(replica);
    }
    if (replica->name_awaited.size > 0) {
        replica_free(replica);
        replicas_opening_ended(all);
        return;
    }
    if (old_state == REPLICA_OPENING) {
        return; /* on_opened will delete the log. */
    }
    if (replica->log != NULL) {
        start_delete(replica);
    } else {
        replica_free(replica);
    }
}

static void on_log_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct replica *replica = ctx;
    struct replicas *all = replica->all;
    if (error != ERR_NONE) {
        trace_error(env_trace(all->env), "cannot close partition %s-%d: %s", replica->topic,
                    replica->key.partition, text->text);
    }
    log_free(replica->log);
    replica->log = NULL;
    all->closing--;
    check_closed(all);
}

static void replica_close(struct replica *replica)
{
    replica->state = REPLICA_GOING;
    replica_end_role(replica);
    replica->all->closing++;
    log_close(replica->log, on_log_closed, replica);
}

static void on_opened(void *ctx, struct log *log, const struct log_opened *opened)
{
    struct replica *replica = ctx;
    struct replicas *all = replica->all;
    ASSERT(replica->log == log);
    if (opened->error != ERR_NONE) {
        log_free(log);
        replica->log = NULL;
    }
    if (opened->error != ERR_NONE && replica->deleting) {
        replica_gone(replica);
        return;
    }
    if (opened->error == ERR_STALE && !replica->stray_removed && all->closed == NULL) {
        replica->stray_removed = true; /* Rename only once, to avoid an endless loop. */
        replica_set_aside(replica, "it belongs to a deleted topic with the same name");
        return;
    }
    if (opened->error != ERR_NONE) {
        if (opened->error != ERR_CANCELLED) { /* An open is cancelled only at shutdown. */
            trace_error(env_trace(all->env), "partition %s-%d is offline: %s", replica->topic,
                        replica->key.partition, opened->text.text);
        }
        replica->state = REPLICA_FAILED;
        replica->trouble = trouble_of(replica, opened->error);
    } else if (replica->deleting) {
        start_delete(replica);
    } else if (all->closed != NULL) {
        replica_close(replica);
    } else {
        replica->state = REPLICA_ONLINE;
        /* The config may have changed during the open. */
        log_configure(log, &replica->settings.log);
        replica->high_watermark = log_recovered_high_watermark(log);
        replica_begin_role(replica);
        env_post(all->env, &replica->news);
    }
    place_changed(replica);
    if (replica->state == REPLICA_FAILED && all->image != NULL && all->closed == NULL) {
        /* The loss may have been reported before a restart, so do not wait for a metadata
         * update. */
        place_give_up(replica, image_partition_of(all->image, &replica->key.topic_id,
                                                  replica->key.partition));
    }
    replicas_opening_ended(all);
}

void replica_open_log(struct replica *replica)
{
    ASSERT(replica->log == NULL && replica->state == REPLICA_OPENING);
    replica->aside = NULL;
    replica->log = log_open(replica->dir, replica->topic, replica->key.partition,
                            &replica->key.topic_id, &replica->settings.log, ENV_WORKER_APPEND,
                            ENV_WORKER_COMMIT, &log_callbacks, on_opened, replica);
}

/* Returns this broker's index in the partition's replica list, or -1. */
static int32_t local_replica_index(const struct replicas *all,
                                   const struct image_partition *partition)
{
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (partition->replicas.ids[i] == all->config.broker_id) {
            return i;
        }
    }
    return -1;
}

static void open_replica(struct replicas *all, const struct image_topic *topic,
                         const struct image_partition *partition, int32_t index,
                         struct shared_settings *shared)
{
    struct replica_key key = {topic->id, partition->partition};
    struct replica *replica = replica_new(all, topic->name, &key, shared);
    replica->state = REPLICA_OPENING;
    (void)place_take(replica, partition, index);
    replica_place(replica, partition, false);
    replica_take_role(replica, partition);
}

static void apply_partition(struct replicas *all, const struct image_topic *topic,
                            const struct image_partition *partition, struct shared_settings *shared)
{
    struct replica *replica = replicas_find(all, &topic->id, partition->partition);
    int32_t index = local_replica_index(all, partition);
    if (index < 0) {
        if (replica != NULL) {
            replica_drop(replica, KAFKA_NOT_LEADER_OR_FOLLOWER); /* Reassigned to other brokers. */
        }
    } else if (replica == NULL) {
        open_replica(all, topic, partition, index, shared);
    } else {
        bool anew = place_take(replica, partition, index);
        replica_take_role(replica, partition);
        replica_reconsider(replica, partition, anew);
    }
}

static void drop_topic(struct replicas *all, const struct image_delta_topic *gone)
{
    for (int32_t i = 0; i < gone->deleted_count; i++) {
        struct replica *replica = replicas_find(all, &gone->id, i);
        place_forget(all, &gone->id, i);
        if (replica != NULL) {
            replica_drop(replica, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        }
    }
}

static void apply_config_changes(struct replicas *all, const struct image *image,
                                 const struct image_delta *delta)
{
    for (size_t i = 0; i < delta->configs_count; i++) {
        if (delta->configs[i]->type == IMAGE_RESOURCE_TOPIC) {
            const struct image_topic *topic = image_topic_by_name(image, delta->configs[i]->name);
            if (topic != NULL) {
                settings_renew(all, topic);
            }
        } else if (delta->configs[i]->type == IMAGE_RESOURCE_BROKER) {
            throttle_take_rates(all);
            replicas_reconfigure(all); /* Topics inherit the broker's defaults. */
        }
    }
}

void replicas_apply(struct replicas *all, const struct image *image,
                    const struct image_delta *delta)
{
    if (all->config.links != NULL) {
        image_free(all->image);
        all->image = image_clone(image);
    }
    /* Apply deletions first, because a recreated topic reuses the directory names. */
    for (size_t i = 0; i < delta->topic_count; i++) {
        if (delta->topics[i]->deleted) {
            drop_topic(all, delta->topics[i]);
        }
    }
    /* Apply configs before roles, so that a new leader does not advance its high watermark under an
     * outdated min.insync.replicas. */
    apply_config_changes(all, image, delta);
    for (size_t i = 0; i < delta->topic_count; i++) {
        const struct image_delta_topic *changed = delta->topics[i];
        const struct image_topic *topic =
            changed->deleted ? NULL : image_topic_by_id(image, &changed->id);
        struct shared_settings shared = {0};
        for (int32_t j = 0; topic != NULL && j < changed->partition_count; j++) {
            ASSERT(changed->partitions[j] < topic->partition_count);
            apply_partition(all, topic, topic->partitions[changed->partitions[j]], &shared);
        }
    }
}

struct replicas *replicas_new(struct env *env, struct log_dir **dirs, int dir_count,
                              const struct replicas_config *config)
{
    ASSERT(dir_count > 0 && config->topic_settings != NULL);
    struct replicas *all = mem_zalloc(sizeof *all);
    all->env = env;
    all->dirs = dirs;
    all->dir_count = dir_count;
    all->config = *config;
    settings_set_defaults(&all->config.replication);
    throttle_take_rates(all);
    list_init(&all->gone);
    list_init(&all->fetchers);
    isr_sender_init(all);
    heirs_init(all);
    standing_init(all);
    places_init(all);
    env_post_init(&all->settled_post, on_opened_post);
    env_post_init(&all->closed_post, on_closed_post);
    all->tend.fire = on_maintenance;
    schedule_maintenance(all);
    return all;
}

struct replica *replicas_find(struct replicas *all, const struct uuid *topic_id, int32_t partition)
{
    struct replica_key key = {*topic_id, partition};
    struct replica *replica = NULL;
    HASH_FIND(hh, all->by_key, &key, sizeof key, replica);
    return replica;
}

static int compare_by_name(const void *a, const void *b)
{
    const struct replica *const *x = a;
    const struct replica *const *y = b;
    int order = strcmp((*x)->topic, (*y)->topic);
    return order != 0 ? order
                      : ((*x)->key.partition > (*y)->key.partition) -
                            ((*x)->key.partition < (*y)->key.partition);
}

void replicas_each(struct replicas *all, void (*each)(void *ctx, struct replica *replica),
                   void *ctx)
{
    size_t count = HASH_COUNT(all->by_key);
    struct replica **sorted = mem_array(count, sizeof(struct replica *));
    size_t n = 0;
    struct replica *replica;
    struct replica *next;
    HASH_ITER(hh, all->by_key, replica, next)
    {
        sorted[n++] = replica;
    }
    qsort(sorted, n, sizeof(struct replica *), compare_by_name);
    for (size_t i = 0; i < n; i++) {
        each(ctx, sorted[i]);
    }
    mem_free(sorted);
}

bool replicas_settled(const struct replicas *all)
{
    return all->opening == 0;
}

void replicas_close(struct replicas *all, void (*done)(void *ctx), void *ctx)
{
    ASSERT(all->closed == NULL);
    all->closed = done;
    all->closed_ctx = ctx;
    env_timer_cancel(all->env, &all->tend);
    env_timer_cancel(all->env, &all->standing.timer);
    isr_sender_stop(all);
    heirs_stop(all);
    for (int i = 0; i < all->dir_count; i++) {
        log_dir_hurry(all->dirs[i]);
    }
    struct replica *replica;
    struct replica *next;
    HASH_ITER(hh, all->by_key, replica, next)
    {
        replica_fail_waits(replica, KAFKA_NOT_LEADER_OR_FOLLOWER);
        if (replica->leading) {
            replica_tell_lost(replica);
        }
        bool failed_open = replica->state == REPLICA_FAILED && replica->log != NULL;
        if (replica->state == REPLICA_ONLINE || failed_open) {
            replica_close(replica);
        } else {
            replica_end_role(replica);
        }
    }
    fetchers_stop(all); /* Cancels the in-flight fetches. */
    check_closed(all);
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

void replicas_free(struct replicas *all)
{
    struct replica *replica;
    struct replica *next;
    HASH_ITER(hh, all->by_key, replica, next)
    {
        HASH_DEL(all->by_key, replica);
        free_with_log(replica);
    }
    struct list *node;
    while ((node = list_pop(&all->gone)) != NULL) {
        free_with_log(CONTAINER_OF(node, struct replica, gone));
    }
    places_forget(all);
    fetchers_stop(all);
    isr_sender_stop(all);
    heirs_stop(all);
    image_free(all->image);
    env_timer_cancel(all->env, &all->tend);
    env_timer_cancel(all->env, &all->standing.timer);
    env_post_cancel(all->env, &all->settled_post);
    env_post_cancel(all->env, &all->misplaced_post);
    env_post_cancel(all->env, &all->closed_post);
    mem_free(all);
}
