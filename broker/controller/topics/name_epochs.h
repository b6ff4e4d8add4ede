/* Continues the leader epochs of a topic name across deletions. Clients remember epochs by name,
 * and ignore metadata with a lower one (KIP-320). Kafka always starts at 0.
 *
 * The names are hashed to the rows of STORED_NAME_EPOCHS, so the table is bounded, never expires
 * and reveals no purged name. A collision only makes a topic start at a higher epoch. */
#pragma once

#include "broker/controller/controller_internal.h"

/* The topics that one request deletes. A zeroed struct is empty; the owner frees `items`. */
struct deleted_names {
    struct deleted_name *items;
    size_t count;
    size_t capacity;
};

/* Returns a leader epoch above those of every topic that has or had this name, or 0. */
int32_t name_epochs_first(const struct controller *controller, const char *name);
/* The same for the deleted topics alone. */
int32_t name_epochs_after_deleted(const struct controller *controller, const char *name);
void name_epochs_note_deletion(const struct controller *controller, struct deleted_names *names,
                               const char *name);
/* Adds the rows for `names`. If they would bring `records` above `max_count`, it adds one row that
 * applies to every name. */
void name_epochs_store(const struct controller *controller, struct deleted_names *names,
                       struct record_list *records, size_t max_count);
