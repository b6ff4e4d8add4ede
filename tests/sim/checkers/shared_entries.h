/* Checks what consoles were told about the shared entries.
 *
 * Invariants:
 * - One run holds a change at a time. No other run writes it until the holder has sent its release,
 *   or has been silent for nearly the lease's time, and the holder is not renewed afterwards.
 * - Of the runs that have read the same version of an entry, only one writes it.
 * - The committed metadata has every acknowledged write, or a later one. */
#pragma once

#include "broker/metadata/image.h"
#include "common/wire/shared_entries.h"
#include "tests/sim/simulation.h"

/* An acknowledged write or renewal. */
struct entry_ack {
    char id[SHARED_ID_MAX_BYTES + 1];
    int64_t run_id;
    int64_t expected_version; /* What the run had read before its first write. */
    int64_t version;
    int64_t sent_us;
    int64_t received_us;
    bool holds_lease; /* False from the moment at which the run sends its release. */
};

/* A zeroed history is empty. It has the last acknowledgement of each run, and the first one's time.
 */
struct entry_history {
    struct entry_ack *acks;
    size_t count;
    size_t capacity;
};

void shared_entries_check_ack(struct entry_history *history, const struct entry_ack *ack,
                              struct run_status *status);
void shared_entries_note_release(struct entry_history *history, int64_t run_id);
/* Returns false if the image is too old to have all acknowledged writes. */
bool shared_entries_check_image(const struct entry_history *history, const struct image *image,
                                struct run_status *status);
