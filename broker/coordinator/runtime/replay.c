/* Passes the records and transaction markers of a batch to the state machine. A malformed record is
 * logged and skipped, so that it does not make the whole partition unavailable. */
#include "broker/coordinator/runtime/runtime_internal.h"
#include "broker/memory/account.h"
#include "common/wire/record_iterator.h"

bool coordinator_record_key(struct coordinator_record *record, const struct wire_message *schema,
                            void *out)
{
    return wire_decode(schema, 0, &record->key, out, record->arena) == ERR_NONE;
}

bool coordinator_record_value(struct coordinator_record *record, const struct wire_message *schema,
                              void *out)
{
    int16_t version = wire_get_i16(&record->value);
    return record->value.error == ERR_NONE && version >= wire_message_min(schema) &&
           version <= wire_message_max(schema) &&
           wire_decode(schema, version, &record->value, out, record->arena) == ERR_NONE;
}

static bool replay_record(struct coordinator_shard *shard, const struct batch *batch,
                          struct record *from, struct arena *arena)
{
    const struct coordinator_machine *machine = shard->coordinator->machine;
    if (batch->attributes & BATCH_CONTROL) {
        int16_t type = record_control_type(from->key);
        if ((type == CONTROL_COMMIT || type == CONTROL_ABORT) && machine->replay_marker != NULL) {
            machine->replay_marker(shard, batch->producer_id, type == CONTROL_COMMIT, from->offset);
        }
        return type >= 0;
    }
    if (from->key.size < 2) {
        return false;
    }
    struct coordinator_record record = {
        .tombstone = from->value.size < 0,
        .log_offset = from->offset,
        .timestamp_ms = batch->max_timestamp,
        .producer_id = (batch->attributes & BATCH_TRANSACTIONAL) ? batch->producer_id : -1,
        .key = wire_in_of(from->key.data, (size_t)from->key.size),
        .value = wire_in_of(from->value.data, from->value.size > 0 ? (size_t)from->value.size : 0),
        .arena = arena};
    record.type = wire_get_i16(&record.key);
    struct record_header header;
    if (shard->state != SHARD_LOADING || from->header_count == 0 ||
        !record_next_header(from, &header) || !wire_str_is(header.key, OWNER_HEADER) ||
        header.value.size != sizeof(int64_t)) {
        return machine->replay(shard, &record);
    }
    int64_t owner_id = (int64_t)wire_load_be(header.value.data, sizeof owner_id);
    shard->replay_account = memory_account_of_owner(shard->coordinator->env, owner_id);
    bool is_valid = machine->replay(shard, &record);
    RELEASE_AND_NULL(memory_account_unref, shard->replay_account);
    return is_valid;
}

int64_t shard_replay_batch(struct coordinator_shard *shard, const uint8_t *data, size_t size,
                           int64_t first_offset)
{
    const struct logger *logger = env_logger(shard->coordinator->env);
    const char *topic = shard->coordinator->machine->topic;
    struct err_text text = {""};
    struct record_iterator iterator;
    if (record_iterator_init(&iterator, data, size, DECOMPRESSED_BATCH_MAX_BYTES, &text) !=
        ERR_NONE) {
        logger_error(logger, "%s-%d: skipping an unreadable batch: %s", topic, shard->partition,
                     text.text);
        return 0;
    }
    shard->replay_epoch =
        shard->state == SHARD_LOADING ? iterator.batch.partition_leader_epoch : INT32_MAX;
    int64_t count = 0;
    LOCAL_ARENA(arena);
    struct record record;
    while (record_iterator_next(&iterator, &record)) {
        if (record.offset < first_offset) {
            continue;
        }
        count++;
        if (!replay_record(shard, &iterator.batch, &record, &arena)) {
            logger_error(logger, "%s-%d: skipping a malformed record at offset %lld", topic,
                         shard->partition, (long long)record.offset);
        }
    }
    if (iterator.in.error != ERR_NONE) {
        logger_error(logger, "%s-%d: skipping the rest of a malformed batch at offset %lld", topic,
                     shard->partition, (long long)iterator.batch.base_offset);
    }
    record_iterator_free(&iterator);
    return count;
}

void coordinator_replay_appended(struct coordinator_shard *shard, const struct buf *batch)
{
    ASSERT(shard->state == SHARD_ACTIVE);
    shard_replay_batch(shard, batch->data, batch->size, 0);
}
