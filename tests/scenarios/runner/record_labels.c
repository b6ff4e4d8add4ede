#include "tests/scenarios/runner/record_labels.h"

#include "common/base/arrays.h"
#include "common/wire/messages/client_quota_record.h"
#include "common/wire/messages/offset_commit_value.h"
#include "common/wire/messages/transaction_log_value.h"
#include "common/wire/messages/voters_record.h"
#include "common/wire/record_iterator.h"
#include "tests/scenarios/runner/scenario.h"

/* Decodes a value that begins with `skipped_bytes` of header. */
static void *decode(const struct wire_message *message, int16_t version, struct wire_bytes value,
                    size_t skipped_bytes, struct arena *arena)
{
    struct wire_in in = wire_in_of(value.data + skipped_bytes, (size_t)value.size - skipped_bytes);
    void *decoded = arena_alloc(arena, wire_message_size(message));
    assert_int_equal(wire_decode(message, version, &in, decoded, arena), ERR_NONE);
    return decoded;
}

static const char *label_control(const struct record *record, struct arena *arena)
{
    switch (record_control_type(record->key)) {
    case CONTROL_ABORT:
        return "ABORT";
    case CONTROL_COMMIT:
        return "COMMIT";
    case CONTROL_LEADER_CHANGE:
        return "ELECTED";
    case CONTROL_KRAFT_VOTERS: {
        const struct voters_record *set = decode(&wire_voters_record, 0, record->value, 0, arena);
        const char *label = "voters";
        for (int32_t i = 0; i < set->voters.count; i++) {
            label = arena_printf(arena, "%s%c%d", label, i == 0 ? '=' : ',',
                                 set->voters.items[i].voter_id);
        }
        return label;
    }
    default:
        return NULL;
    }
}

/* A metadata record begins with three varints of one byte: the frame's version, the record's type
 * and its version. The step "change" writes a ClientQuotaRecord. */
static const char *label_metadata(struct wire_bytes value, struct arena *arena)
{
    enum { CLIENT_QUOTA_RECORD = 14 };
    if (value.data[1] != CLIENT_QUOTA_RECORD) {
        return NULL;
    }
    const struct client_quota_record *quota =
        decode(&wire_client_quota_record, value.data[2], value, 3, arena);
    return wire_str_dup(arena, quota->entity.items[0].entity_name);
}

/* A coordinator's key begins with the record's type, and its value with a version, both as
 * big-endian int16. */
static const char *label_offset(const struct record *record, struct arena *arena)
{
    enum { OFFSET_COMMIT_KEY = 1, SUBSCRIPTION_KEY = 20000 };
    uint64_t type = wire_load_be(record->key.data, sizeof(int16_t));
    if (type != OFFSET_COMMIT_KEY) {
        return type == SUBSCRIPTION_KEY ? "subscription" : "group";
    }
    const struct offset_commit_value *commit =
        decode(&wire_offset_commit_value, record->value.data[1], record->value, 2, arena);
    return arena_printf(arena, "offset=%lld", (long long)commit->offset);
}

static const char *label_transaction(struct wire_bytes value, struct arena *arena)
{
    /* The states of Kafka's TransactionState, by id. */
    static const char *const states[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                         "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                         "Dead",         "PrepareEpochFence"};
    const struct transaction_log_value *transaction =
        decode(&wire_transaction_log_value, value.data[1], value, 2, arena);
    assert_in_range(transaction->transaction_status, 0, ARRAY_LENGTH(states) - 1);
    return states[transaction->transaction_status];
}

/* Returns NULL for a record that is not shown. */
static const char *label_record(const char *log_name, const struct batch *batch,
                                const struct record *record, struct arena *arena)
{
    if (batch->attributes & BATCH_CONTROL) {
        return label_control(record, arena);
    }
    if (record->value.size < 0) {
        return "tombstone";
    }
    if (strcmp(log_name, METADATA_LOG) == 0) {
        return label_metadata(record->value, arena);
    }
    if (strcmp(log_name, "__consumer_offsets") == 0) {
        return label_offset(record, arena);
    }
    if (strcmp(log_name, "__transaction_state") == 0) {
        return label_transaction(record->value, arena);
    }
    return arena_printf(arena, "%.*s", record->value.size, (const char *)record->value.data);
}

void record_labels_read(const char *log_name, const uint8_t *data, size_t size,
                        struct labelled_records *out, struct arena *arena)
{
    struct batch batch;
    for (size_t at = 0; at < size; at += batch.size) {
        if (batch_parse_header(data + at, size - at, &batch, NULL) != ERR_NONE ||
            batch.size > size - at) {
            return;
        }
        struct labelled_record entry = {.offset = batch.base_offset,
                                        .epoch = batch.partition_leader_epoch,
                                        .label = "DAMAGED",
                                        .last_byte = at + batch.size - 1};
        if (!batch_crc_ok(data + at, &batch)) {
            *ARENA_PUSH(arena, out->items, out->count) = entry;
            continue;
        }
        struct record_iterator records;
        assert_int_equal(record_iterator_init(&records, data + at, batch.size, 1 << 20, NULL),
                         ERR_NONE);
        for (struct record record; record_iterator_next(&records, &record);) {
            entry.offset = record.offset;
            entry.label = label_record(log_name, &batch, &record, arena);
            if (entry.label != NULL) {
                *ARENA_PUSH(arena, out->items, out->count) = entry;
            }
        }
        record_iterator_free(&records);
    }
}
