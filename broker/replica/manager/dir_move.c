/* Schedules the moves of replicas between this broker's log directories (KIP-113, KIP-858). The log
 * module copies the files (log/move/log_move.h).
 *
 * Happy path: once the metadata names the replica's current directory, the copy starts. The oldest
 * moves copy first, within the broker's throttle. After the switch, the new directory is reported
 * to the controller, and the old files are deleted when the metadata shows it.
 *
 * Kafka reports the new directory before the switch, and at startup it promotes any future
 * directory that the metadata names. Reporting afterwards ensures that it never promotes an
 * incomplete copy of ours.
 *
 * Failure modes: a failed move is logged and not retried. A future directory that is found at
 * startup, whether from Kafka or from Barnabas, is deleted and its move starts again. */
#include "broker/log/move/log_move.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"

enum {
    POLL_MS = 100,
    THROTTLED_STEPS_PER_SECOND = 4,
    /* The oldest move goes to the back of the queue this often, because a partition that grows
     * faster than the throttle allows would otherwise block all later moves. */
    ROTATE_MS = 60000
};

struct dir_move {
    struct list node; /* Entry in dir_moves.queue. */
    struct replica *replica;
    struct log_dir *requested; /* The wanted directory; NULL if only remnants are left to remove. */
    struct log_move *future_log; /* NULL unless a move runs, which may be cancelled. */
    struct log_dir *future_dir;
};

static void remove_remnants(const struct replica *replica, bool keep_data)
{
    ASSERT(keep_data || replica->deleting || dir_assignment_is_committed(replica));
    const struct replica_manager *manager = replica->manager;
    for (int i = 0; i < manager->dir_count; i++) {
        log_dir_remove_remnants(manager->dirs[i], &replica->key.topic_id, replica->key.partition,
                                keep_data);
    }
}

void dir_move_free(struct replica *replica)
{
    struct dir_move *move = replica->move;
    if (move == NULL) {
        return;
    }
    if (move->future_log != NULL) {
        log_move_free(move->future_log);
    }
    list_remove(&move->node);
    mem_free(move);
    replica->move = NULL;
}

static void on_copied(void *ctx, int64_t bytes)
{
    struct replica_manager *manager = ((struct dir_move *)ctx)->replica->manager;
    throttle_record(&manager->moves.throttle, env_now_ms(manager->env), bytes);
    env_post(manager->env, &manager->moves.copy_post);
}

static void on_ended(void *ctx, enum err error, const struct err_text *text)
{
    struct dir_move *move = ctx;
    struct replica *replica = move->replica;
    struct replica_manager *manager = replica->manager;
    move->future_log = NULL;
    if (error == ERR_NONE) {
        replica_log_line(replica, LOGGER_INFO, "%s-%d: moved from %s to %s (%lld bytes)",
                         replica->topic, replica->key.partition, log_dir_path(replica->dir),
                         log_dir_path(move->future_dir), (long long)log_bytes(replica->log));
        replica->dir = move->future_dir;
        follower_on_dir_changed(replica);
        dir_assignment_update(replica);
    } else if (error != ERR_CANCELLED) {
        replica_log_line(
            replica, LOGGER_ERROR,
            "%s-%d: cannot move from %s to %s: %s. Remove the cause and request the move "
            "again",
            replica->topic, replica->key.partition, log_dir_path(replica->dir),
            log_dir_path(move->future_dir), text->text);
    }
    if (error != ERR_CANCELLED && move->requested == move->future_dir) {
        move->requested = NULL;
    }
    if (replica->deleting) {
        remove_remnants(replica, false);
    }
    env_post(manager->env, &manager->moves.copy_post);
}

/* Starts the requested copy, or frees the move if nothing is left to do. */
static void start_or_finish(struct dir_move *move)
{
    static const struct log_move_events events = {on_copied, on_ended};
    struct replica *replica = move->replica;
    struct replica_manager *manager = replica->manager;
    if (replica->state == REPLICA_FAILED) {
        dir_move_free(replica);
        return;
    }
    if (replica->state != REPLICA_ONLINE || !dir_assignment_is_committed(replica)) {
        return;
    }
    remove_remnants(replica, false);
    if (move->requested == NULL || move->requested == replica->dir) {
        dir_move_free(replica);
    } else if (replicas_any_dir_offline(manager)) {
        replica_log_line(replica, LOGGER_ERROR,
                         "%s-%d: cannot move to %s while a log directory is offline. Repair it or "
                         "remove it from log.dirs, and request the move again",
                         replica->topic, replica->key.partition, log_dir_path(move->requested));
        dir_move_free(replica);
    } else {
        replica_log_line(replica, LOGGER_INFO, "%s-%d: moving from %s to %s (%lld bytes)",
                         replica->topic, replica->key.partition, log_dir_path(replica->dir),
                         log_dir_path(move->requested), (long long)log_bytes(replica->log));
        move->future_dir = move->requested;
        move->future_log = log_move_start(replica->log, move->future_dir, &events, move);
    }
}

/* Like Kafka by default, the broker copies as many replicas at once as it has log directories. */
static void continue_copies(struct env_post *post)
{
    struct replica_manager *manager = CONTAINER_OF(post, struct replica_manager, moves.copy_post);
    struct dir_moves *moves = &manager->moves;
    int64_t step_bytes = (int64_t)(moves->throttle.rate / THROTTLED_STEPS_PER_SECOND);
    step_bytes = step_bytes < LOG_MOVE_STEP_MAX_BYTES ? step_bytes : LOG_MOVE_STEP_MAX_BYTES;
    int slots =
        throttle_exceeded(&moves->throttle, env_now_ms(manager->env)) ? 0 : manager->dir_count;
    for (struct list *node = moves->queue.next; node != &moves->queue && slots > 0;
         node = node->next) {
        struct dir_move *move = CONTAINER_OF(node, struct dir_move, node);
        slots -= move->future_log != NULL && log_move_continue(move->future_log, step_bytes);
    }
}

static void poll_moves(struct env_timer *timer)
{
    struct replica_manager *manager = CONTAINER_OF(timer, struct replica_manager, moves.timer);
    struct dir_moves *moves = &manager->moves;
    LIST_FOREACH_ENTRY(move, &moves->queue, struct dir_move, node) {
        if (move->future_log == NULL) {
            start_or_finish(move);
        }
    }
    if (list_empty(&moves->queue)) {
        return;
    }
    if (++moves->polls % (ROTATE_MS / POLL_MS) == 0) {
        list_push(&moves->queue, list_pop(&moves->queue));
    }
    env_post(manager->env, &moves->copy_post);
    env_timer_after(manager->env, timer, POLL_MS);
}

static struct dir_move *find_or_add_move(struct replica *replica)
{
    struct dir_moves *moves = &replica->manager->moves;
    if (replica->move == NULL) {
        replica->move = mem_zalloc(sizeof *replica->move);
        replica->move->replica = replica;
        list_init(&replica->move->node);
        list_push(&moves->queue, &replica->move->node);
        env_timer_after(replica->manager->env, &moves->timer, 0);
    }
    return replica->move;
}

enum kafka_error replica_move_to_dir(struct replica *replica, struct log_dir *dir)
{
    if (replica->state == REPLICA_FAILED) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (replica->manager->closed != NULL || replica->state == REPLICA_CLOSING) {
        return KAFKA_REPLICA_NOT_AVAILABLE;
    }
    if (dir != replica->dir && !log_move_name_fits(replica->topic, replica->key.partition)) {
        return KAFKA_INVALID_TOPIC_EXCEPTION;
    }
    /* An offline directory may hold an outdated log from an earlier move. After another move, the
     * next start might be unable to tell which log is current. */
    if (dir != replica->dir && (replicas_any_dir_offline(replica->manager) || log_dir_full(dir))) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    struct dir_move *move = find_or_add_move(replica);
    if (move->future_log != NULL && move->requested == move->future_dir &&
        dir != move->future_dir) {
        replica_log_line(replica, LOGGER_INFO, "%s-%d: cancelling the move to %s", replica->topic,
                         replica->key.partition, log_dir_path(move->future_dir));
        log_move_cancel(move->future_log);
    }
    move->requested = dir;
    return KAFKA_NONE;
}

bool replica_move_is_durable(const struct replica *replica)
{
    const struct dir_move *move = replica->move;
    if (ARRAY_ANY(other, replica->manager->dirs, replica->manager->dir_count,
                  log_dir_is_removing_remnants(*other))) {
        return false;
    }
    if (move != NULL && move->future_log != NULL) {
        return log_move_is_durable(move->future_log);
    }
    return move == NULL || move->requested == NULL || move->requested == replica->dir;
}

void dir_move_abandon(struct replica *replica, const char *cause)
{
    struct dir_move *move = replica->move;
    if (move == NULL || move->future_log == NULL || move->requested != move->future_dir) {
        return;
    }
    replica_log_line(replica, LOGGER_ERROR,
                     "%s-%d: cannot move from %s to %s: %s. Request the move again afterwards",
                     replica->topic, replica->key.partition, log_dir_path(replica->dir),
                     log_dir_path(move->future_dir), cause);
    move->requested = NULL;
    log_move_cancel(move->future_log);
}

struct future_replica replica_future(const struct replica *replica)
{
    const struct dir_move *move = replica->move;
    if (move == NULL || move->requested == NULL || move->requested == replica->dir ||
        replica->state != REPLICA_ONLINE) {
        return (struct future_replica){0};
    }
    bool copying = move->future_log != NULL && move->future_dir == move->requested;
    int64_t end = copying ? log_move_end_offset(move->future_log) : 0;
    int64_t start = log_local_start(replica->log);
    int64_t lag = log_end(replica->log) - (end > start ? end : start);
    return (struct future_replica){.dir = move->requested,
                                   .bytes = copying ? log_move_copied_bytes(move->future_log) : 0,
                                   .offset_lag = lag > 0 ? lag : 0};
}

void dir_move_on_log_opened(struct replica *replica, bool created)
{
    const struct replica_manager *manager = replica->manager;
    if (created) {
        remove_remnants(replica, true);
    }
    for (int i = 0; i < manager->dir_count; i++) {
        int kinds =
            log_dir_remnants(manager->dirs[i], &replica->key.topic_id, replica->key.partition);
        struct dir_move *move = kinds != 0 ? find_or_add_move(replica) : NULL;
        if (move != NULL && move->requested == NULL && (kinds & LOG_REMNANT_FUTURE)) {
            move->requested = manager->dirs[i];
        }
    }
}

void dir_move_on_replica_dropped(struct replica *replica)
{
    if (replica->is_held && replica->move != NULL && replica->move->future_log != NULL) {
        log_move_cancel(
            replica->move->future_log); /* A log that only closes would keep the copy. */
    }
    remove_remnants(replica, false);
}

void dir_moves_init(struct replica_manager *manager)
{
    list_init(&manager->moves.queue);
    manager->moves.timer.fire = poll_moves;
    env_post_init(&manager->moves.copy_post, continue_copies);
}

void dir_moves_stop(struct replica_manager *manager)
{
    env_timer_cancel(manager->env, &manager->moves.timer);
    env_post_cancel(manager->env, &manager->moves.copy_post);
}
