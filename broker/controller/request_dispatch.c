/* Dispatches requests to their handlers and appends the resulting records.
 *
 * A request is handled immediately against the controller's latest image, but its response is
 * delayed until its records are committed. A request that writes no records also waits, because it
 * may have read uncommitted state. */
#include <inttypes.h>

#include "broker/controller/controller_internal.h"
#include "broker/metrics/counters.h"
#include "common/wire/messages.h"

#define NOT_ACTIVE "this node is not the active controller"

static const struct controller_api apis[] = {
    {WIRE_CREATE_TOPICS, false, create_topics_handle, create_topics_reject},
    {WIRE_DELETE_TOPICS, false, delete_topics_handle, delete_topics_reject},
    {WIRE_CREATE_ACLS, false, create_acls_handle, create_acls_reject},
    {WIRE_DELETE_ACLS, false, delete_acls_handle, delete_acls_reject},
    {WIRE_ALTER_CONFIGS, false, alter_configs_handle, alter_configs_reject},
    {WIRE_CREATE_PARTITIONS, false, create_partitions_handle, create_partitions_reject},
    {WIRE_ALTER_CLIENT_QUOTAS, false, alter_client_quotas_handle, alter_client_quotas_reject},
    {WIRE_ELECT_LEADERS, false, elect_leaders_handle, elect_leaders_reject},
    {WIRE_INCREMENTAL_ALTER_CONFIGS, false, incremental_alter_configs_handle,
     incremental_alter_configs_reject},
    {WIRE_ALTER_PARTITION_REASSIGNMENTS, false, alter_partition_reassignments_handle,
     alter_partition_reassignments_reject},
    {WIRE_LIST_PARTITION_REASSIGNMENTS, false, list_partition_reassignments_handle,
     list_partition_reassignments_reject},
    {WIRE_ALTER_USER_SCRAM_CREDENTIALS, false, alter_user_scram_credentials_handle,
     alter_user_scram_credentials_reject},
    {WIRE_ALTER_PARTITION, true, alter_partition_handle, alter_partition_reject},
    {WIRE_UPDATE_FEATURES, false, update_features_handle, update_features_reject},
    {WIRE_BROKER_REGISTRATION, true, broker_registration_handle, broker_registration_reject},
    {WIRE_BROKER_HEARTBEAT, true, broker_heartbeat_handle, broker_heartbeat_reject},
    {WIRE_UNREGISTER_BROKER, true, unregister_broker_handle, unregister_broker_reject},
    {WIRE_ALLOCATE_PRODUCER_IDS, true, allocate_producer_ids_handle, allocate_producer_ids_reject},
    {WIRE_CONTROLLER_REGISTRATION, true, controller_registration_handle,
     controller_registration_reject},
    {WIRE_ASSIGN_REPLICAS_TO_DIRS, true, assign_replicas_to_dirs_handle,
     assign_replicas_to_dirs_reject},
    {WIRE_UNREGISTER_CONTROLLER, false, unregister_controller_handle, unregister_controller_reject},
};

static const struct controller_api *api_of(int16_t api_key)
{
    for (size_t i = 0; i < sizeof apis / sizeof apis[0]; i++) {
        if (apis[i].api_key == api_key) {
            return &apis[i];
        }
    }
    return NULL;
}

bool controller_handles(int16_t api_key)
{
    return api_of(api_key) != NULL;
}

static void complete_call(struct controller *controller, struct api_call *call)
{
    ASSERT(call->submitted && call->node.next == &call->node);
    list_push(&controller->completed, &call->node);
    env_post(controller->env, &controller->completion);
}

void controller_reject(struct api_call *call, int16_t error, const char *message)
{
    const struct wire_api *wire = wire_api_of(call->api_key);
    const struct controller_api *api = api_of(call->api_key);
    ASSERT(wire != NULL && api != NULL && error != 0);
    wire_defaults(wire->response, call->response);
    api->reject(call, error, message);
    call->error_code = error;
}

static void reject_call(struct controller *controller, struct api_call *call, int16_t error,
                        const char *message)
{
    controller_reject(call, error, message);
    logger_debug(controller_logger(controller), "controller: rejected %s with error code %d: %s",
                 wire_api_of(call->api_key)->name, error, message);
    complete_call(controller, call);
}

/* Responds with an error to a request whose records could not be appended to the metadata log. */
static void reject_failed_append(struct controller *controller, struct api_call *call,
                                 enum err error)
{
    if (error == ERR_INVALID) {
        reject_call(controller, call, KAFKA_UNKNOWN_SERVER_ERROR,
                    "internal controller error; see the controller's log for details");
    } else if (error == ERR_TOO_LARGE) {
        reject_call(controller, call, KAFKA_POLICY_VIOLATION,
                    "the changes do not fit in one metadata batch; split the request");
    } else {
        reject_call(controller, call, KAFKA_NOT_CONTROLLER, NOT_ACTIVE);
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

void controller_submit(struct controller *controller, struct api_call *call)
{
    const struct controller_api *api = api_of(call->api_key);
    const struct wire_api *wire = wire_api_of(call->api_key);
    ASSERT(api != NULL && wire != NULL && !call->submitted && call->done != NULL);
    list_init(&call->node);
    call->submitted = true;
    call->wait_offset = -1;
    call->error_code = 0;
    if (controller->epoch == -1 || controller->resigned) {
        reject_call(controller, call, KAFKA_NOT_CONTROLLER, NOT_ACTIVE);
        return;
    }
    wire_defaults(wire->response, call->response);
    struct record_list records = {0};
    api->handle(controller, call, &records);
    bool ok = true;
    if (!api->may_span_batches && records.count > 2 * CONTROLLER_RECORDS_PER_CALL_MAX) {
        reject_call(
            controller, call, KAFKA_POLICY_VIOLATION,
            "the request would generate too many metadata records; split it into smaller requests");
        ok = false;
    } else if (records.count > 0) {
        enum err error = controller_append(controller, &records, !api->may_span_batches);
        ok = error == ERR_NONE;
        if (!ok) {
            reject_failed_append(controller, call, error);
        }
    }
    finish_audit(controller, ok, records.count > 0);
    record_list_free(&records);
    /* Reset the counts of offline partitions and unclean elections. If this request's records were
     * not appended, the counts would otherwise be logged for the next request. */
    controller->failures = (struct partition_failures){0};
    if (!ok) {
        return;
    }
    if (call->api_key == WIRE_ALTER_CONFIGS || call->api_key == WIRE_INCREMENTAL_ALTER_CONFIGS) {
        /* A config change may have enabled unclean leader election, so retry the election for
         * partitions without a leader. */
        failover_elect_leaderless(controller);
    }
    call->wait_offset = controller->appended_offset;
    if (list_empty(&controller->uncommitted)) {
        complete_call(controller, call);
    } else {
        list_push(&controller->waiting, &call->node);
    }
}

void controller_cancel(struct controller *controller, struct api_call *call)
{
    if (call->submitted) {
        ASSERT(controller != NULL);
        call->submitted = false;
        list_remove(&call->node);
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

void calls_reject_waiting(struct controller *controller)
{
    ASSERT(controller->epoch == -1);
    while (!list_empty(&controller->waiting)) {
        struct api_call *call = CONTAINER_OF(list_pop(&controller->waiting), struct api_call, node);
        reject_call(controller, call, KAFKA_NOT_CONTROLLER, NOT_ACTIVE);
    }
}

static void resign(struct controller *controller, enum err error, const char *reason)
{
    /* A controller that stalled and was replaced may try to append before it learns of the new
     * epoch. */
    if (error == ERR_STALE) {
        logger_warn(controller_logger(controller),
                    "controller: epoch %" PRId32 " has ended, so this controller cannot append: %s",
                    controller->epoch, reason);
    } else {
        logger_error(controller_logger(controller),
                     "controller: resigning after a failed append in epoch %" PRId32 ": %s",
                     controller->epoch, reason);
    }
    ASSERT(controller->epoch != -1);
    controller->resigned = true;
    controller->writer.resign(controller->writer.ctx, controller->epoch, reason);
}

/* Returns a clone of the controller's image with the records applied, or NULL with a message in
 * `text` if one is invalid. */
static struct image *image_with(const struct controller *controller,
                                const struct controller_record *records, size_t count,
                                int64_t first_offset, struct err_text *text)
{
    struct image *next_image = image_clone(controller->image);
    for (size_t i = 0; i < count; i++) {
        if (image_apply_record(next_image, NULL, records[i].data, records[i].size_bytes,
                               first_offset + (int64_t)i, controller->epoch,
                               env_wall_ms(controller->env), text) != ERR_NONE) {
            image_free(next_image);
            return NULL;
        }
    }
    return next_image;
}

struct image *controller_image_with(const struct controller *controller,
                                    const struct record_list *records, size_t from)
{
    struct image *next_image = image_clone(controller->image);
    for (size_t i = from; i < records->count; i++) {
        struct wire_bytes record = record_list_at(records, i);
        struct err_text text;
        enum err error =
            image_apply_record(next_image, NULL, record.data, (size_t)record.size,
                               image_offset(next_image) + 1, controller->epoch, 0, &text);
        ASSERT(error == ERR_NONE);
    }
    return next_image;
}

static void track_uncommitted(struct controller *controller, struct image *next_image,
                              int64_t last_offset)
{
    ASSERT(last_offset > controller->appended_offset);
    image_free(controller->image);
    controller->image = next_image;
    struct uncommitted_batch *appended = mem_zalloc(sizeof *appended);
    appended->last_offset = last_offset;
    appended->image = image_clone(next_image);
    list_push(&controller->uncommitted, &appended->node);
    controller->appended_offset = last_offset;
}

/* Appends records [from, from + count) as one batch. */
static enum err append_batch(struct controller *controller, const struct record_list *records,
                             size_t from, size_t count)
{
    struct controller_record *framed = mem_array(count, sizeof *framed);
    for (size_t i = 0; i < count; i++) {
        struct wire_bytes bytes = record_list_at(records, from + i);
        framed[i] = (struct controller_record){bytes.data, (size_t)bytes.size};
    }
    struct err_text text = {{0}};
    int64_t first = controller->writer.next_offset(controller->writer.ctx);
    struct image *next_image = image_with(controller, framed, count, first, &text);
    enum err error = ERR_INVALID;
    if (next_image == NULL) {
        logger_error(controller_logger(controller),
                     "controller: internal error: generated an invalid metadata record: %s",
                     text.text);
    } else {
        int64_t last = -1;
        error = controller->writer.append(controller->writer.ctx, controller->epoch, framed, count,
                                          &last, &text);
        if (error == ERR_NONE) {
            ASSERT(last == first + (int64_t)count - 1);
            track_uncommitted(controller, next_image, last);
        } else {
            image_free(next_image);
            if (error != ERR_TOO_LARGE) {
                resign(controller, error, text.text);
            }
        }
    }
    mem_free(framed);
    return error;
}

static void log_partition_failures(const struct controller *controller)
{
    const struct partition_failures *failures = &controller->failures;
    if (failures->offline_count > 0) {
        logger_warn(controller_logger(controller),
                    "controller: %zu partition(s) went offline because no in-sync replica is "
                    "available (first: %s)",
                    failures->offline_count, failures->first_offline.text);
    }
    if (failures->unclean_count > 0) {
        logger_warn(
            controller_logger(controller),
            "controller: unclean leader election for %zu partition(s); acknowledged records "
            "may be lost (first: %s)",
            failures->unclean_count, failures->first_unclean.text);
    }
}

enum err controller_append(struct controller *controller, const struct record_list *records,
                           bool atomic)
{
    ASSERT(controller->epoch != -1 && records->count > 0);
    size_t step = atomic ? records->count : CONTROLLER_RECORDS_PER_CALL_MAX;
    enum err error = ERR_NONE;
    for (size_t from = 0; from < records->count && error == ERR_NONE;) {
        size_t left = records->count - from;
        size_t count = left < step ? left : step;
        error = append_batch(controller, records, from, count);
        if (error == ERR_TOO_LARGE && !atomic && count > 1) {
            step = count / 2;
            error = ERR_NONE;
        } else {
            from += count;
        }
    }
    if (error == ERR_NONE) {
        log_partition_failures(controller);
        counters_add(controller->env->counters, COUNTER_UNCLEAN_ELECTIONS,
                     (int64_t)controller->failures.unclean_count);
    }
    controller->failures = (struct partition_failures){0};
    return error;
}
