/* What the active controller does with the shared entries besides writing them: it times their
 * leases, limits the rate of writes, and deletes the entries that have expired or name a purged
 * topic. Event-loop thread only. */
#pragma once

#include "broker/controller/controller_internal.h"
#include "broker/metadata/shared_rows.h"

void entry_upkeep_start(struct controller *controller);
void entry_upkeep_stop(struct controller *controller);

/* Starts the entry's lease period again. */
void entry_upkeep_renew(struct controller *controller, const char *id);
bool entry_upkeep_is_leased(const struct controller *controller, const char *id,
                            const struct stored_shared_entry *entry);
/* Counts bytes of metadata that a principal writes. Returns false if it has written too many. */
bool entry_upkeep_admit(struct controller *controller, const char *principal, int64_t size_bytes);

/* Adds the record that tells polling consoles of a change, which every batch with one needs.
 * Returns the store's new version. */
int64_t entry_upkeep_put_version(struct controller *controller, struct record_list *records);

/* The caller sets the first two fields, and zeroes the others. */
struct entry_purge {
    const char *topic;
    int64_t until_ms;
    struct stored_key next;
    bool has_deleted;
};

/* Adds the records that delete the entries which name the topic and were created until
 * `until_ms`. A change with a live lease stays, because the purge itself is one. If this pauses the
 * request's task, call it again in the next slice. */
void entry_upkeep_purge(struct controller *controller, struct entry_purge *purge,
                        struct record_list *records);
