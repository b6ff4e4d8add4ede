#include "tests/sim/checkers/shared_entries.h"

#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/stored_values.h"

/* A controller's clock may run a tenth too fast, and a replaced one renews leases until it notices.
 */
static const int64_t HELD_US = SHARED_LEASE_MS * INT64_C(1000) * 2 / 3;

static struct entry_ack *find_run(const struct entry_history *history, int64_t run_id)
{
    return ARRAY_FIND(it, history->acks, history->count, it->run_id == run_id);
}

static void check_succession(const struct entry_ack *earlier, const struct entry_ack *later,
                             struct run_status *status)
{
    if (earlier->expected_version == later->expected_version) {
        report_violation(status,
                         "shared entry %s: runs %" PRId64 " and %" PRId64
                         " have both replaced version %" PRId64,
                         later->id, earlier->run_id, later->run_id, later->expected_version);
    } else if (earlier->holds_lease && later->received_us - earlier->sent_us < HELD_US) {
        report_violation(status,
                         "shared entry %s: run %" PRId64 " wrote it %" PRId64
                         " ms after run %" PRId64 " had asked for the lease that it got",
                         later->id, later->run_id, (later->received_us - earlier->sent_us) / 1000,
                         earlier->run_id);
    }
}

void shared_entries_check_ack(struct entry_history *history, const struct entry_ack *ack,
                              struct run_status *status)
{
    struct entry_ack *own = find_run(history, ack->run_id);
    int64_t first_us = own != nullptr ? own->received_us : ack->received_us;
    own = own != nullptr ? own : MEM_PUSH(history->acks, history->count, history->capacity);
    *own = *ack;
    own->received_us = first_us;
    FOR_EACH(other, history->acks, history->count) {
        if (other != own && strcmp(other->id, own->id) == 0) {
            bool is_earlier = other->version < own->version;
            check_succession(is_earlier ? other : own, is_earlier ? own : other, status);
        }
    }
}

void shared_entries_note_release(struct entry_history *history, int64_t run_id)
{
    struct entry_ack *own = find_run(history, run_id);
    if (own != nullptr) {
        own->holds_lease = false;
    }
}

bool shared_entries_check_image(const struct entry_history *history, const struct image *image,
                                struct run_status *status)
{
    bool is_current = true;
    FOR_EACH(ack, history->acks, history->count) {
        LOCAL_ARENA(arena);
        struct stored_shared_entry entry = {};
        (void)stored_row_read(stored_table_find(image, STORED_SHARED_ENTRIES, ack->id), &arena,
                              &entry);
        /* A version is the offset of its write. */
        if (image_offset(image) < ack->version) {
            is_current = false;
        } else if (entry.version < ack->version) {
            report_violation(status,
                             "shared entry %s: version %" PRId64
                             " was acknowledged, but the metadata has %" PRId64,
                             ack->id, ack->version, entry.version);
        }
    }
    return is_current;
}
