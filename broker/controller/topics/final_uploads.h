/* Lets the newest records of a topic reach a restore point before the topic is deleted. */
#pragma once

#include "broker/controller/controller_internal.h"

struct broker_heartbeat_request;

/* One request's wait. It starts zeroed, as a part of the handler's task_state(). */
struct final_upload_wait {
    enum { FINAL_WAIT_COLLECTING, FINAL_WAIT_DEFERRED, FINAL_WAIT_OVER } state;
    struct list node; /* In controller->final_uploads.waits, while it is deferred. */
    struct controller_task *task;
    int64_t deadline_ms; /* Monotonic. */
    struct final_upload **items;
    size_t count;
    size_t capacity;
};

/* Adds a topic that the current request will delete. Ignores one that keeps no restore points, and
 * any once the wait is over. */
void final_uploads_add(struct controller *controller, struct final_upload_wait *wait,
                       const struct image_topic *topic);
/* Returns true, at most once, if it has deferred the request. The handler must then return without
 * records. It runs again when the uploads are confirmed, or after half of `timeout_ms`, but within
 * FINAL_UPLOAD_WAIT_MAX_MS. A timeout of 0 or less selects half of that limit. */
bool final_uploads_defer(struct controller *controller, struct final_upload_wait *wait,
                         int32_t timeout_ms);
/* Ends a struct final_upload_wait. Topics that still exist then accept records again. */
void final_uploads_release(void *state);
/* Returns the number of partitions whose restore points may lack records after a deletion now. */
int32_t final_uploads_count_incomplete(const struct controller *controller,
                                       const struct image_topic *topic);
void final_uploads_on_heartbeat(struct controller *controller,
                                const struct broker_heartbeat_request *request);

/* These begin and end a term of the active controller. The end follows that of all requests. */
void final_uploads_start(struct controller *controller);
void final_uploads_stop(struct controller *controller);
