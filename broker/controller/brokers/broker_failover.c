/* Updates leaders, ISRs and ELRs when a broker or log directory goes offline, a broker returns, or
 * min.insync.replicas changes.
 *
 * Happy path: a failover scans an index of the image and appends one batch for each slice. It first
 * replaces the broker as a leader, and then removes it from the other ISRs. Failovers run in the
 * order of their causes. A small one is a single batch.
 *
 * As in Kafka, the record that fences a broker, ends its registration or drops a log directory
 * comes last. No controller looks at the partitions again after such a record. Until then, nothing
 * may put the broker back into a partition that the scan has passed:
 * - The broker's registration, timers and the requests of clients wait.
 * - Heartbeats and other registrations change partitions only by queueing further failovers.
 * - AlterPartition and AssignReplicasToDirs cannot wait, because heartbeats share their connection.
 *   The former rejects the broker as an ISR member. Either makes the scan repeat if it may have
 *   added a partition.
 *
 * Failure modes: if the controller fails midway, each record is valid by itself, and the cause
 * remains. The next controller finds the expired session, or gets the request again.
 *
 * Known limit: the record that unfences a broker precedes the elections that it allows. If an
 * Apache Kafka controller takes over between them, the remaining partitions stay offline until
 * its next preferred leader election. */
#include "broker/controller/brokers/broker_failover.h"

#include "broker/controller/partitions/handover.h"
#include "broker/metadata/partitions_by_broker.h"
#include "common/base/quantity.h"

enum { ELECTION_BUSY_RETRY_MS = 10 };
enum { LOGGED_MAX = 1000 /* Further lines would be formatted only to be suppressed. */ };
enum { SKIPS_PER_ITEM = 16 /* Passing over a partition is much cheaper than changing it. */ };

/* The passes of a failover, in order. No partition may be changed by two passes of one slice: the
 * image lacks that slice's records, so the second change would start from an outdated state. */
enum pass { PASS_LEADERS, PASS_FOLLOWERS, PASS_ELR, PASS_COUNT };

struct failover {
    struct list node;
    struct controller *controller;
    struct failover_request request;
    struct arena arena;
    struct err_text reason;
    enum pass pass;
    struct image_cursor cursor;
    struct record_list *records; /* those of the current slice */
    int64_t skips_left;          /* what remains of the current slice */
    int64_t end_offset;          /* the last appended offset when the failover finished */
    size_t changed;
    /* the number of partitions that stay leaderless because their only electable replica has lost
     * its log directory */
    size_t blocked;
    size_t empty; /* partitions whose new leader has an empty log */
    bool follows_unfencing;
};

static bool is_removal(const struct failover *failover)
{
    return failover->request.kind >= FAILOVER_DIRECTORIES;
}

static bool is_affected(const struct failover *failover, const struct image_partition *partition)
{
    const struct failover_request *request = &failover->request;
    int32_t id = request->broker_id;
    if (request->kind == FAILOVER_ELECT) {
        return true;
    }
    if ((partition->leader == id) != (failover->pass == PASS_LEADERS)) {
        return false;
    }
    if (request->kind == FAILOVER_SHUTDOWN && partition->leader == id &&
        partition->handover == HANDOVER_SHUTDOWN) {
        return !handover_delays_shutdown(failover->controller, partition);
    }
    if (request->kind == FAILOVER_UNHEALTHY) {
        return (session_replica_faults(failover->controller, partition, id, NO_BROKER) &
                (FAULT_UNRESPONSIVE | FAULT_HUNG_METADATA | FAULT_HUNG_DIRECTORY)) != 0;
    }
    int32_t index = ids_index_of(partition->replicas, id);
    return request->kind != FAILOVER_DIRECTORIES ||
           (index >= 0 && uuids_contain(request->directories, request->directory_count,
                                        &partition->directories[index]));
}

int failover_compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct uuid));
}

static bool is_intact(const struct failover_request *request, const struct image_topic *topic,
                      const struct image_partition *partition)
{
    const struct intact_replicas *intact = &request->intact;
    int32_t index = ids_index_of(partition->replicas, request->broker_id);
    if (index < 0 || intact->directory_count == 0 ||
        ARRAY_SEARCH(&topic->id, intact->unsynced_topics, (size_t)intact->unsynced_count,
                     failover_compare_ids) != NULL) {
        return false;
    }
    const struct uuid *directory = &partition->directories[index];
    return uuids_contain(intact->directories, intact->directory_count, directory) ||
           (intact->has_all_directories && directory_is_reserved(directory));
}

/* Adds a PartitionChangeRecord if the partition's leader, ISR or ELR must change. */
static void update_partition(struct failover *failover, const struct image_topic *topic,
                             const struct image_partition *partition)
{
    enum failover_kind kind = failover->request.kind;
    int32_t id = failover->request.broker_id;
    LOCAL_ARENA(arena);
    const struct logger *logger = env_logger(failover->controller->env);
    bool is_logged = failover->changed < LOGGED_MAX || (logger && logger->level == LOGGER_DEBUG);
    struct partition_change change = partition_change_of(
        failover->controller, topic, partition, &arena, is_logged ? failover->reason.text : NULL);
    change.returning = kind == FAILOVER_ELECT ? id : NO_BROKER;
    bool has_kept_records = is_intact(&failover->request, topic, partition);
    change.unclean = kind == FAILOVER_RETIRE_UNCLEAN && !has_kept_records ? id : NO_BROKER;
    if (kind == FAILOVER_SHUTDOWN && partition->leader == id &&
        handover_delays_shutdown(failover->controller, partition)) {
        change.handover = HANDOVER_SHUTDOWN;
    } else if (kind != FAILOVER_UNHEALTHY) {
        partition_change_exclude(&change, kind == FAILOVER_ELECT ? NO_BROKER : id);
    }
    struct image_partition after;
    if (kind != FAILOVER_UNHEALTHY || partition_change_drop_unhealthy(&change)) {
        failover->changed += partition_change_add(&change, failover->records, &after);
    }
    if (failover->request.is_clean_restart) {
        failover->controller->failures.offline_count = 0;
    }
    if (kind == FAILOVER_ELECT && failover->follows_unfencing) {
        failover->blocked += partition_change_blocked_by_directory(&change, &after);
        failover->empty += partition_change_leader_is_empty(&change, &after);
    }
}

static bool visit_partition(void *ctx, const struct image_topic *topic,
                            const struct image_partition *partition)
{
    struct failover *failover = ctx;
    if (failover->skips_left-- <= 0) {
        return false;
    }
    if (is_affected(failover, partition)) {
        failover->skips_left -= SKIPS_PER_ITEM - 1;
        update_partition(failover, topic, partition);
    }
    return true;
}

static void log_result(const struct failover *failover)
{
    const struct logger *logger = env_logger(failover->controller->env);
    if (failover->changed > 0) {
        logger_line(logger,
                    failover->request.kind == FAILOVER_UNHEALTHY ? LOGGER_WARN : LOGGER_INFO,
                    "controller: updated %zu partition%s because %s", QUANTITY(failover->changed),
                    failover->reason.text);
    }
    if (failover->empty > 0) {
        logger_warn(logger,
                    "controller: %zu partition%s will restart with an empty log: %s, and "
                    "restarted without the log directory that held their data",
                    QUANTITY(failover->empty), failover->reason.text);
    }
    if (failover->blocked > 0) {
        logger_warn(
            logger,
            "controller: %zu partition%s will remain offline because the last in-sync replica "
            "lost its log directory; restore the directory, or run an unclean leader "
            "election, which takes the most complete remaining log",
            QUANTITY(failover->blocked));
    }
}

/* Returns true if the slice completes the failover. */
static bool run_slice(struct failover *failover, struct record_list *records)
{
    struct controller *controller = failover->controller;
    const struct failover_request *request = &failover->request;
    enum pass end = request->kind == FAILOVER_ELECT            ? PASS_FOLLOWERS
                    : request->kind == FAILOVER_RETIRE_UNCLEAN ? PASS_COUNT
                                                               : PASS_ELR;
    failover->records = records;
    failover->skips_left = controller_slice_items(controller) * SKIPS_PER_ITEM;
    for (; failover->pass < end; failover->pass++) {
        enum image_partition_set set = request->kind == FAILOVER_ELECT ? IMAGE_LEADERLESS
                                       : failover->pass == PASS_ELR    ? IMAGE_IN_ELR
                                                                       : IMAGE_IN_ISR;
        if (!image_scan_partitions(controller->image, set, request->broker_id, &failover->cursor,
                                   visit_partition, failover)) {
            return false;
        }
    }
    bool must_repeat = controller->failovers.must_repeat && is_removal(failover);
    controller->failovers.must_repeat = false;
    if (must_repeat) {
        failover->pass = PASS_LEADERS;
        return false;
    }
    if (request->last.count > 0) {
        record_list_add_framed(records, record_list_at(&request->last, 0));
    }
    log_result(failover);
    return true;
}

static void failover_free(struct failover *failover)
{
    record_list_free(&failover->request.last);
    arena_free(&failover->arena);
    mem_free(failover);
}

static bool append_and_free(struct controller *controller, struct record_list *records)
{
    bool ok = records->count == 0 || controller_append(controller, records, false) == ERR_NONE;
    record_list_free(records);
    return ok;
}

/* Runs the requests that have waited for the failover, before anything else can append. */
static void finish_queued(struct controller *controller, struct failover *failover, bool ok)
{
    struct session *session = session_of(controller, failover->request.broker_id);
    if (failover->request.kind == FAILOVER_SHUTDOWN && session != NULL) {
        session->controlled_shutdown_offset = controller->appended_offset;
    } else if (failover->request.kind >= FAILOVER_RETIRE) {
        election_retry_later(controller); /* The broker stays if the request has been cancelled. */
    }
    list_remove(&failover->node);
    controller->failovers.removal_count -= is_removal(failover);
    failover->end_offset = controller->appended_offset;
    controller->failovers.finished = ok ? failover : NULL;
    tasks_resume_deferred(controller);
    tasks_finish(controller);
    controller->failovers.finished = NULL;
    failover_free(failover);
}

static void on_resume(struct env_post *post)
{
    struct controller *controller = CONTAINER_OF(post, struct controller, failovers.resume);
    struct list *queue = &controller->failovers.queue;
    if (list_empty(queue) || controller->resigned || controller_has_backlog(controller)) {
        return; /* The next commit posts this again. */
    }
    env_post(controller->env, post);
    if (task_continue(controller) || controller->resigned) {
        return;
    }
    struct failover *failover = CONTAINER_OF(queue->next, struct failover, node);
    struct record_list records = {0};
    bool is_complete = run_slice(failover, &records);
    bool ok = append_and_free(controller, &records);
    if (is_complete || !ok) {
        finish_queued(controller, failover, ok);
    }
}

/* Returns true if an equal failover is already queued, which bounds the queue. An election at the
 * head of the queue does not count: its scan may have passed a partition that has a new
 * candidate. */
static bool is_queued(const struct list *queue, const struct failover_request *request)
{
    LIST_FOREACH(node, queue) {
        const struct failover_request *other = &CONTAINER_OF(node, struct failover, node)->request;
        if (other->kind == request->kind &&
            (other->kind == FAILOVER_ELECT ? node != queue->next
                                           : other->broker_id == request->broker_id)) {
            return true;
        }
    }
    return false;
}

bool failover_start(struct controller *controller, struct failover_request request,
                    struct record_list *records)
{
    struct list *queue = &controller->failovers.queue;
    struct failover *failover =
        MEM_NEW(struct failover, .controller = controller, .request = request,
                .reason = {"a replica of an offline partition can now be elected"});
    if (request.broker_id != NO_BROKER) {
        err_set(&failover->reason, "broker %" PRId32 " %s", request.broker_id, request.event);
        failover->follows_unfencing = request.kind == FAILOVER_ELECT;
    }
    controller->failovers.must_repeat &= !list_empty(queue);
    bool is_complete = list_empty(queue) && run_slice(failover, records);
    if (is_complete || is_queued(queue, &request)) {
        failover_free(failover);
        return is_complete;
    }
    if (request.kind == FAILOVER_ELECT) {
        failover->request.broker_id =
            NO_BROKER; /* From now on, the image has the broker's state. */
    }
    failover->request.directories =
        arena_dup(&failover->arena, request.directories,
                  (size_t)request.directory_count * sizeof(struct uuid));
    failover->request.intact.directories =
        arena_dup(&failover->arena, request.intact.directories,
                  (size_t)request.intact.directory_count * sizeof(struct uuid));
    failover->request.intact.unsynced_topics =
        arena_dup(&failover->arena, request.intact.unsynced_topics,
                  (size_t)request.intact.unsynced_count * sizeof(struct uuid));
    list_push(queue, &failover->node);
    controller->failovers.removal_count += is_removal(failover);
    env_post(controller->env, &controller->failovers.resume);
    return false;
}

bool failover_start_now(struct controller *controller, struct failover_request request)
{
    struct record_list records = {0};
    (void)failover_start(controller, request, &records);
    return append_and_free(controller, &records);
}

bool failover_retire(struct controller *controller, struct failover_request request,
                     struct record_list *records)
{
    int32_t broker_id = request.broker_id;
    const struct failover *finished = controller->failovers.finished;
    bool is_done =
        finished != NULL && finished->request.kind == request.kind &&
        finished->request.broker_id == broker_id &&
        uuid_equal(&finished->request.intact.incarnation_id, &request.intact.incarnation_id) &&
        finished->end_offset == controller->appended_offset;
    if (failover_is_pending(controller, broker_id, FAILOVER_DIRECTORIES) ||
        !(is_done || failover_start(controller, request, records))) {
        task_defer(controller);
    }
    return !task_is_paused(controller);
}

bool failover_is_pending(const struct controller *controller, int32_t broker_id,
                         enum failover_kind from)
{
    return LIST_FIND(queued, &controller->failovers.queue, const struct failover, node,
                     queued->request.broker_id == broker_id && queued->request.kind >= from) !=
           NULL;
}

bool failover_elect_leaderless(struct controller *controller)
{
    return failover_start_now(
        controller, (struct failover_request){.kind = FAILOVER_ELECT, .broker_id = NO_BROKER});
}

static void on_election_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, election_timer);
    if (controller_is_busy(controller)) {
        env_timer_after(controller->env, timer, ELECTION_BUSY_RETRY_MS);
    } else if (!controller->resigned) {
        (void)failover_elect_leaderless(controller); /* A failed append is logged. */
        tasks_resume_deferred(controller);
    }
}

void failovers_init(struct controller *controller)
{
    list_init(&controller->failovers.queue);
    env_post_init(&controller->failovers.resume, on_resume);
    controller->election_timer.fire = on_election_timer;
}

void failovers_drop(struct controller *controller)
{
    while (!list_empty(&controller->failovers.queue)) {
        failover_free(CONTAINER_OF(list_pop(&controller->failovers.queue), struct failover, node));
    }
    controller->failovers.removal_count = 0;
    env_post_cancel(controller->env, &controller->failovers.resume);
    env_timer_cancel(controller->env, &controller->election_timer);
}

void failover_clear_unsafe_elrs(struct controller *controller, const struct image *next_image,
                                struct record_list *records)
{
    if (records->count == 0) {
        return;
    }
    int32_t cleared = 0;
    FOR_EACH_IN_SET(at, controller->image, IMAGE_WITH_ELR, NO_BROKER) {
        LOCAL_ARENA(arena);
        struct partition_change change = partition_change_of(controller, at.topic, at.partition,
                                                             &arena, "min.insync.replicas changed");
        change.min_isr = elr_min_isr(controller, next_image, at.topic->name);
        struct image_partition after;
        if (elr_high_watermark_can_advance(&change, at.partition)) {
            cleared += partition_change_add(&change, records, &after);
        }
    }
    if (cleared > 0) {
        env_info(controller->env,
                 "controller: cleared the eligible leader replicas of %" PRId32
                 " partition(s) whose ISR satisfies the new min.insync.replicas",
                 cleared);
    }
}
