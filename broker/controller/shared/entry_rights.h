/* The rights that writing or deleting a shared entry needs. They depend on the stored entry, so
 * api_table.c cannot declare them. A refusal names no object, which the caller may not see. */
#pragma once

#include "broker/metadata/shared_rows.h"
#include "common/wire/request_response.h"

/* Both return 0, or an authorization error with a message in `why`. */
enum kafka_error entry_rights_check(const struct api_call *call, int kind,
                                    const struct stored_shared_part *content, struct err_text *why);
/* `entry` is NULL if its row is unreadable. An entry with such a row needs Alter on the cluster. */
enum kafka_error entry_rights_check_stored(const struct api_call *call, const struct image *image,
                                           const char *id, const struct stored_shared_entry *entry,
                                           struct err_text *why);
