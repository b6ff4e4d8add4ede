/* Runs the handlers of requests, one request at a time, and appends the resulting records.
 *
 * A request is handled against the controller's latest image, but its response is delayed until its
 * records are committed. A request that writes no records also waits, because it may have read
 * uncommitted state. An ordinary heartbeat does not, so that a slow commit cannot end a session.
 *
 * A client's large request is handled, and its records are applied, in slices that use the client's
 * share of the event loop. It is still appended as one batch, and other requests wait until then.
 * While a node's request waits, every iteration of the loop runs a slice, so that busy clients
 * cannot delay heartbeats for long. A request that may span batches instead returns to its queue
 * after each slice. */
#include "broker/controller/security/policies.h"
#include "broker/controller/topics/capacity.h"
#include "broker/env/scheduler.h"
#include "broker/metadata/stored_tables.h"
#include "broker/metrics/counters.h"
#include "common/wire/kafka_error.h"

enum { ATOMIC_RECORDS_MAX = 2 * CONTROLLER_RECORDS_PER_CALL_MAX };

/* A request, from its submission until its records are appended. */
struct controller_task {
    struct controller *controller;
    struct api_call *call;
    const struct controller_api *api;
    struct list node; /* Entry in one of the controller's queues. */
    struct turn turn;
    int64_t items_left; /* What remains of the current slice. */
    int64_t since_us;   /* When the task was submitted, and later when it started. */
    bool is_paused;
    struct list *wait_list; /* If set, the paused task waits in that list until it is resumed. */
    bool is_handled;
    void *state;
    void (*release)(void *state);
    struct record_list records;
    /* The result of the first `applied_count` records. NULL if there are none or one is invalid. */
    struct image *image;
    size_t applied_count;
};

static void complete_call(struct controller *controller, struct api_call *call)
{
    ASSERT(call->submitted && call->node.next == &call->node);
    list_push(&controller->completed, &call->node);
    env_post(controller->env, &controller->completion);
}

void call_set_error(const struct controller_api *api, struct api_call *call, enum kafka_error error,
                    const char *message)
{
    const struct wire_api *wire = wire_api_of(call->api_key);
    ASSERT(wire != NULL && api != NULL && error != 0 && message != NULL);
    wire_defaults(wire->response, call->response);
    api->reject(call, error, message);
    call->error_code = error;
}

void task_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    call_set_error(call->task->api, call, error, message);
}

static void reject_call(struct controller *controller, const struct controller_api *api,
                        struct api_call *call, enum kafka_error error, const char *message)
{
    call_set_error(api, call, error, message);
    env_debug(controller->env, "controller: rejected %s with error code %d: %s",
              wire_api_of(call->api_key)->name, error, message);
    complete_call(controller, call);
}

void call_reject_inactive(struct controller *controller, const struct controller_api *api,
                          struct api_call *call)
{
    reject_call(controller, api, call, KAFKA_NOT_CONTROLLER,
                "this node is not the active controller");
}

/* Responds with an error to a request whose records could not be appended to the metadata log. */
static void reject_failed_append(struct controller *controller, const struct controller_api *api,
                                 struct api_call *call, enum err error)
{
    if (error == ERR_INVALID) {
        reject_call(controller, api, call, KAFKA_UNKNOWN_SERVER_ERROR,
                    "internal controller error; see the controller's log for details");
    } else if (error == ERR_TOO_LARGE) {
        reject_call(controller, api, call, KAFKA_POLICY_VIOLATION,
                    "the changes do not fit in one metadata batch; split the request");
    } else {
        call_reject_inactive(controller, api, call);
    }
}

void controller_audit(struct controller *controller, const struct api_call *call, const char *fmt,
                      ...)
{
    va_list args;
    va_start(args, fmt);
    audit_vadd(&controller->audit, call->principal != NULL ? call->principal : "this node", fmt,
               args);
    va_end(args);
}

/* Attaches the request's audit lines to its last batch. */
static void finish_audit(struct controller *controller, bool is_accepted, bool has_records)
{
    if (!is_accepted) {
        audit_discard(&controller->audit);
    } else if (has_records) {
        ASSERT(!list_empty(&controller->uncommitted));
        CONTAINER_OF(controller->uncommitted.prev, struct uncommitted_batch, node)->audit =
            controller->audit;
        controller->audit = (struct audit_batch){0};
    } else {
        /* The quorum writes an upgrade of kraft.version itself, and does not report the commit. */
        audit_write(controller->env, &controller->audit, false);
    }
}

void *task_state(struct controller *controller, size_t size, void (*release)(void *state))
{
    struct controller_task *task = controller->task;
    if (task->state == NULL) {
        task->state = mem_zalloc(size);
        task->release = release;
    }
    return task->state;
}

bool task_may_continue(struct controller *controller, size_t bytes)
{
    struct controller_task *task = controller->task;
    task->is_paused = task->items_left <= 0;
    task->items_left -= image_slice_items(bytes);
    return !task->is_paused;
}

void task_count_items(struct controller *controller, int64_t count)
{
    controller->task->items_left -= count;
}

bool task_is_paused(const struct controller *controller)
{
    return controller->task->is_paused;
}

const struct image *task_apply_records(struct controller *controller)
{
    struct controller_task *task = controller->task;
    if (task->image == NULL && task->applied_count == 0) {
        task->image = image_clone(controller->image);
    }
    while (task->image != NULL && task->applied_count < task->records.count) {
        size_t index = task->applied_count;
        if (!task_may_continue(controller, (size_t)record_list_at(&task->records, index).size)) {
            return NULL;
        }
        size_t before = image_partition_count(task->image);
        task->applied_count++;
        if (!controller_apply_record(controller, task->image, &task->records, index)) {
            RELEASE_AND_NULL(image_free, task->image);
        } else if (image_partition_count(task->image) < before) {
            task_count_items(controller, (int64_t)(before - image_partition_count(task->image)));
        }
    }
    return task->image;
}

bool controller_is_busy(const struct controller *controller)
{
    return controller->task != NULL || !list_empty(&controller->node_tasks) ||
           controller->failovers.removal_count > 0;
}

/* Lets the waiting tasks start, and discards what the current one has not appended. */
static void release_controller(struct controller *controller)
{
    controller->task = NULL;
    capacity_reset(controller);
    controller->failures = (struct partition_failures){0};
    audit_discard(&controller->audit);
    if (!list_empty(&controller->node_tasks) || !list_empty(&controller->client_tasks)) {
        env_post(controller->env, &controller->resume);
    }
}

void task_defer(struct controller *controller)
{
    ASSERT(controller->task->api->may_span_batches);
    controller->task->is_paused = true;
    controller->task->wait_list = &controller->deferred_tasks;
}

struct controller_task *task_suspend(struct controller *controller)
{
    controller->task->is_paused = true;
    controller->task->wait_list = &controller->suspended_tasks;
    return controller->task;
}

static void queue_task(struct controller_task *task)
{
    struct controller *controller = task->controller;
    list_remove(&task->node);
    list_push(task->api->is_from_node ? &controller->node_tasks : &controller->client_tasks,
              &task->node);
    env_post(controller->env, &controller->resume);
}

void task_resume(struct controller_task *task)
{
    ASSERT(task->wait_list == &task->controller->suspended_tasks);
    queue_task(task);
}

void tasks_resume_deferred(struct controller *controller)
{
    list_splice(&controller->deferred_tasks, &controller->node_tasks); /* These arrived later. */
    LIST_FOREACH(node, &controller->deferred_tasks) {
        queue_task(CONTAINER_OF(node, struct controller_task, node));
    }
    env_post(controller->env, &controller->resume);
}

static void task_free(struct controller_task *task)
{
    if (task->controller->task == task) {
        release_controller(task->controller);
    }
    if (task->release != NULL) {
        task->release(task->state);
    }
    task->call->task = NULL;
    list_remove(&task->node);
    scheduler_cancel_turn(&task->turn);
    record_list_free(&task->records);
    controller_discard_image(task->controller, task->image);
    mem_free(task->state);
    mem_free(task);
}

/* Returns false after rejecting the request. */
static bool append_records(struct controller_task *task)
{
    struct controller *controller = task->controller;
    enum err error = ERR_NONE;
    if (!task->api->may_span_batches && task->records.count > ATOMIC_RECORDS_MAX) {
        reject_call(
            controller, task->api, task->call, KAFKA_POLICY_VIOLATION,
            "the request would generate too many metadata records; split it into smaller requests");
        return false;
    }
    if (task->records.count > 0 && task->api->may_span_batches) {
        error = controller_append(controller, &task->records, false);
    } else if (task->records.count > 0) {
        error = controller_append_applied(controller, &task->records, task->image);
        task->image = NULL;
    }
    if (error != ERR_NONE) {
        reject_failed_append(controller, task->api, task->call, error);
    } else if (task->records.count > 0 && task->api->uses_policies) {
        policies_end_request(controller);
    }
    return error == ERR_NONE;
}

static void time_task(struct controller_task *task, enum timed_event event)
{
    const struct env *env = task->controller->env;
    int64_t now_us = env_stopwatch_us(env);
    counters_add_time(env->counters, event, now_us - task->since_us);
    task->since_us = now_us;
}

/* Appends the records so far. A paused task then waits for its next slice, and any other ends. */
static void finish_task(struct controller_task *task)
{
    struct controller *controller = task->controller;
    const struct controller_api *api = task->api;
    struct api_call *call = task->call;
    controller->task = NULL;
    bool ok = append_records(task);
    bool is_committed = api->is_committed != NULL && task->records.count == 0 &&
                        api->is_committed(controller, call);
    finish_audit(controller, ok, task->records.count > 0);
    time_task(task, TIMED_CONTROLLER_PROCESSING);
    release_controller(controller);
    if (ok && task->is_paused) {
        record_list_truncate(&task->records, 0);
        if (task->wait_list != NULL) {
            scheduler_cancel_turn(&task->turn);
            list_push(task->wait_list, &task->node);
        } else {
            queue_task(task);
        }
        return;
    }
    task_free(task);
    if (!ok) {
        return;
    }
    if (api->appended != NULL) {
        api->appended(controller, call);
    }
    call->wait_offset = controller->appended_offset;
    if (is_committed || list_empty(&controller->uncommitted)) {
        complete_call(controller, call);
    } else {
        list_push(&controller->waiting, &call->node);
    }
}

static void run_slice(struct controller_task *task)
{
    struct controller *controller = task->controller;
    bool is_atomic = !task->api->may_span_batches;
    task->items_left = controller_slice_items(controller);
    task->wait_list = NULL;
    /* A handler relies on having room for its first item. */
    task->is_paused = task->api->uses_policies &&
                      (!policies_load(controller, &task->items_left) || task->items_left <= 0);
    if (!task->is_handled && !task->is_paused) {
        task->api->handle(controller, task->call, &task->records);
        task->is_handled = !task->is_paused;
    }
    if (task->is_handled && is_atomic && task->records.count > 0 &&
        task->records.count <= ATOMIC_RECORDS_MAX) {
        (void)task_apply_records(controller);
    }
    ASSERT(!is_atomic || task->wait_list == NULL || task->records.count == 0);
    if (task->is_paused && is_atomic && task->wait_list == NULL) {
        scheduler_request_turn(controller->env, task->call->scheduler_client, &task->turn);
    } else {
        finish_task(task);
    }
}

static void reject_inactive(struct controller_task *task)
{
    struct controller *controller = task->controller;
    const struct controller_api *api = task->api;
    struct api_call *call = task->call;
    task_free(task);
    call_reject_inactive(controller, api, call);
}

static void start_task(struct controller_task *task)
{
    struct controller *controller = task->controller;
    ASSERT(controller->task == NULL);
    if (controller->epoch == -1 || controller->resigned) {
        reject_inactive(task);
        return;
    }
    /* Check the principal again, because a request that blocks it may have been ahead in the queue.
     * Two clients that block each other would otherwise both succeed. */
    const char *principal = task->call->client_principal;
    if (principal != NULL &&
        stored_table_has(controller->image, STORED_BLOCKED_PRINCIPALS, principal)) {
        reject_call(controller, task->api, task->call, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                    "an administrator has blocked the user");
        task_free(task);
        return;
    }
    list_remove(&task->node);
    time_task(task, TIMED_CONTROLLER_QUEUE);
    controller->task = task;
    if (task->state == NULL) {
        wire_defaults(wire_api_of(task->call->api_key)->response, task->call->response);
    }
    if (task->api->uses_policies) {
        policies_begin_request(controller);
    }
    run_slice(task);
}

static void on_turn(struct turn *turn)
{
    struct controller_task *task = CONTAINER_OF(turn, struct controller_task, turn);
    if (task->controller->task == task) {
        run_slice(task);
    } else if (!controller_is_busy(task->controller)) {
        start_task(task);
    } else {
        list_remove(&task->node);
        list_push(&task->controller->client_tasks, &task->node);
    }
}

bool task_continue(struct controller *controller)
{
    if (controller->task != NULL) {
        run_slice(controller->task);
    }
    return controller->task != NULL;
}

void tasks_finish(struct controller *controller)
{
    while (controller->task != NULL) {
        run_slice(controller->task);
    }
    struct list due;
    list_init(&due);
    list_splice(&due, &controller->node_tasks);
    LIST_FOREACH(node, &due) {
        start_task(CONTAINER_OF(node, struct controller_task, node));
    }
}

static void on_resume(struct env_post *post)
{
    struct controller *controller = CONTAINER_OF(post, struct controller, resume);
    if (controller->task == NULL) {
        tasks_finish(controller);
        /* The scheduler decides which client goes next. */
        LIST_DRAIN(task, &controller->client_tasks, struct controller_task, node) {
            list_push(&controller->scheduled_tasks, &task->node);
            scheduler_request_turn(controller->env, task->call->scheduler_client, &task->turn);
        }
    } else if (!list_empty(&controller->node_tasks)) {
        env_post(controller->env, post);
        run_slice(controller->task);
    }
}

void tasks_init(struct controller *controller)
{
    list_init(&controller->node_tasks);
    list_init(&controller->client_tasks);
    list_init(&controller->scheduled_tasks);
    list_init(&controller->deferred_tasks);
    list_init(&controller->suspended_tasks);
    list_init(&controller->handover_waits);
    env_post_init(&controller->resume, on_resume);
}

static void end_all_tasks(struct controller *controller, void (*end)(struct controller_task *task))
{
    if (controller->task != NULL) {
        end(controller->task);
    }
    list_splice(&controller->client_tasks, &controller->scheduled_tasks);
    list_splice(&controller->client_tasks, &controller->node_tasks);
    list_splice(&controller->client_tasks, &controller->deferred_tasks);
    list_splice(&controller->client_tasks, &controller->suspended_tasks);
    LIST_FOREACH(node, &controller->client_tasks) {
        end(CONTAINER_OF(node, struct controller_task, node));
    }
    env_post_cancel(controller->env, &controller->resume);
}

void tasks_drop(struct controller *controller)
{
    end_all_tasks(controller, task_free);
}

void tasks_reject(struct controller *controller)
{
    end_all_tasks(controller, reject_inactive);
}

void tasks_enqueue(struct controller *controller, const struct controller_api *api,
                   struct api_call *call)
{
    ASSERT(api != NULL && !call->submitted && call->done != NULL);
    struct controller_task *task =
        MEM_NEW(struct controller_task, .controller = controller, .call = call, .api = api);
    task->since_us = env_stopwatch_us(controller->env);
    task->turn.run = on_turn;
    task->turn.activity = wire_api_of(call->api_key)->name;
    list_init(&task->node);
    list_init(&call->node);
    call->task = task;
    call->submitted = true;
    call->wait_offset = -1;
    call->error_code = 0;
    if (controller_is_busy(controller)) {
        queue_task(task);
    } else {
        start_task(task);
    }
}

void controller_cancel(struct controller *controller, struct api_call *call)
{
    if (call->submitted) {
        ASSERT(controller != NULL);
        call->submitted = false;
        list_remove(&call->node);
        if (call->task != NULL) {
            task_free(call->task);
        }
    }
}

void calls_committed(struct controller *controller, int64_t last_offset)
{
    while (!list_empty(&controller->waiting)) {
        struct api_call *call = CONTAINER_OF(controller->waiting.next, struct api_call, node);
        if (call->wait_offset > last_offset) {
            return;
        }
        list_remove(&call->node);
        complete_call(controller, call);
    }
}
