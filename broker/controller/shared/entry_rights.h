/* The rights that writing or deleting a shared entry needs. They depend on the stored entry, so
 * api_table.c cannot declare them. A refusal names no stored object, which the caller may not
 * be allowed to see. */
#pragma once

#include "broker/controller/controller_internal.h"
#include "broker/metadata/shared_rows.h"

/* An entry can have 100,000 objects, so a check takes several slices of the request's task. */
struct rights_check {
    struct controller *controller;
    const struct api_call *call;
    struct err_text *why;
    int32_t next_object; /* Both positions start at 0. */
    int32_t next_part;
};

/* Both return 0, or an authorization error with a message in `why`. They also return 0 if the task
 * has paused, and must then be called again in its next slice. */
enum kafka_error entry_rights_check_sent(struct rights_check *check, int kind,
                                         const struct stored_shared_part *content);
/* `entry` is NULL if its row is unreadable. An entry with such a row needs Alter on the cluster. */
enum kafka_error entry_rights_check_stored(struct rights_check *check, const char *id,
                                           const struct stored_shared_entry *entry);
