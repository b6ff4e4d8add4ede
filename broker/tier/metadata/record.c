/* A value is three varints (the frame version, the type and the version) and a message. */
#include "broker/tier/metadata/record.h"

#include "broker/metadata/record_serde.h"
#include "common/base/murmur2.h"
#include "common/wire/messages/remote_log_segment_metadata_record.h"
#include "common/wire/messages/remote_log_segment_metadata_update_record.h"
#include "common/wire/topic_name.h"

enum { CUSTOM_METADATA_MAX_BYTES = 64 << 10 };

static const char MALFORMED[] = "it is malformed";

static enum err encode_segment(const struct remote_record *record, struct wire_out *out)
{
    const struct remote_segment *segment = &record->segment;
    AUTO_FREE struct remote_log_segment_metadata_record_epoch *epochs =
        mem_array((size_t)segment->epoch_count, sizeof *epochs);
    for (int32_t i = 0; i < segment->epoch_count; i++) {
        epochs[i].leader_epoch = segment->epochs[i].epoch;
        epochs[i].offset = segment->epochs[i].start_offset;
    }
    struct remote_log_segment_metadata_record message = {
        .remote_log_segment_id = {{wire_str(record->topic), record->topic_id, record->partition},
                                  segment->id},
        .start_offset = segment->start_offset,
        .end_offset = segment->end_offset,
        .broker_id = segment->broker_id,
        .max_timestamp_ms = segment->max_timestamp_ms,
        .event_timestamp_ms = segment->event_timestamp_ms,
        .segment_leader_epochs = {epochs, segment->epoch_count},
        .segment_size_in_bytes = segment->size_bytes,
        .custom_metadata = segment->custom_metadata,
        .remote_log_segment_state = (int8_t)segment->state,
        .txn_index_empty = segment->txn_index_is_empty};
    return wire_encode(&wire_remote_log_segment_metadata_record, 0, &message, out);
}

static enum err encode_update(const struct remote_record *record, struct wire_out *out)
{
    const struct remote_segment *segment = &record->segment;
    struct remote_log_segment_metadata_update_record message = {
        .remote_log_segment_id = {{wire_str(record->topic), record->topic_id, record->partition},
                                  segment->id},
        .broker_id = segment->broker_id,
        .event_timestamp_ms = segment->event_timestamp_ms,
        .custom_metadata = segment->custom_metadata,
        .remote_log_segment_state = (int8_t)segment->state};
    return wire_encode(&wire_remote_log_segment_metadata_update_record, 0, &message, out);
}

void remote_record_encode(const struct remote_record *record, struct wire_out *out)
{
    wire_put_uvarint(out, RECORD_FRAME_VERSION);
    wire_put_uvarint(out, record->type);
    wire_put_uvarint(out, 0);
    enum err error = record->type == REMOTE_RECORD_SEGMENT ? encode_segment(record, out)
                                                           : encode_update(record, out);
    ASSERT(error == ERR_NONE); /* The only string is a topic name. */
}

/* The name becomes part of object keys and file paths, so it must not contain a slash. */
static const char *set_partition(struct remote_record *record, struct wire_str topic,
                                 struct uuid topic_id, int32_t partition, struct arena *arena)
{
    record->topic = wire_str_dup(arena, topic);
    record->topic_id = topic_id;
    record->partition = partition;
    bool is_valid = topic_name_has_legal_form(topic) && partition >= 0;
    return is_valid ? NULL : "its topic name or partition number is not valid";
}

static const char *decode_segment(struct wire_in *in, struct arena *arena,
                                  struct remote_record *record)
{
    struct remote_log_segment_metadata_record message;
    if (wire_decode(&wire_remote_log_segment_metadata_record, 0, in, &message, arena) != ERR_NONE) {
        return MALFORMED;
    }
    int32_t count = message.segment_leader_epochs.count;
    struct epoch_entry *epochs = arena_array(arena, (size_t)count, sizeof *epochs);
    for (int32_t i = 0; i < count; i++) {
        epochs[i].epoch = message.segment_leader_epochs.items[i].leader_epoch;
        epochs[i].start_offset = message.segment_leader_epochs.items[i].offset;
        if (i > 0 && epochs[i].epoch <= epochs[i - 1].epoch) {
            return "its leader epochs are not in ascending order";
        }
    }
    if (count == 0 || message.start_offset < 0 || message.end_offset < message.start_offset ||
        message.end_offset == INT64_MAX || message.segment_size_in_bytes < 0) {
        return "it has no leader epoch, or its offsets or size are not valid";
    }
    record->segment = (struct remote_segment){
        .id = message.remote_log_segment_id.id,
        .start_offset = message.start_offset,
        .end_offset = message.end_offset,
        .max_timestamp_ms = message.max_timestamp_ms,
        .event_timestamp_ms = message.event_timestamp_ms,
        .epochs = epochs,
        .custom_metadata = message.custom_metadata,
        .epoch_count = count,
        .size_bytes = message.segment_size_in_bytes,
        .broker_id = message.broker_id,
        .state = (enum remote_segment_state)message.remote_log_segment_state,
        .txn_index_is_empty = message.txn_index_empty};
    const struct remote_log_segment_metadata_record_partition *of =
        &message.remote_log_segment_id.topic_id_partition;
    return set_partition(record, of->name, of->id, of->partition, arena);
}

static const char *decode_update(struct wire_in *in, struct arena *arena,
                                 struct remote_record *record)
{
    struct remote_log_segment_metadata_update_record message;
    if (wire_decode(&wire_remote_log_segment_metadata_update_record, 0, in, &message, arena) !=
        ERR_NONE) {
        return MALFORMED;
    }
    record->segment = (struct remote_segment){
        .id = message.remote_log_segment_id.id,
        .event_timestamp_ms = message.event_timestamp_ms,
        .custom_metadata = message.custom_metadata,
        .broker_id = message.broker_id,
        .state = (enum remote_segment_state)message.remote_log_segment_state};
    const struct remote_log_segment_metadata_update_record_partition *of =
        &message.remote_log_segment_id.topic_id_partition;
    return set_partition(record, of->name, of->id, of->partition, arena);
}

const char *remote_record_decode(struct wire_in *in, struct arena *arena,
                                 struct remote_record *record)
{
    uint64_t frame_version = wire_get_uvarint(in);
    uint64_t type = wire_get_uvarint(in);
    uint64_t version = wire_get_uvarint(in);
    if (in->error != ERR_NONE || frame_version != RECORD_FRAME_VERSION) {
        return MALFORMED;
    }
    if (type > REMOTE_RECORD_PARTITION_DELETE || version != 0) {
        return "its type or version is unknown";
    }
    *record = (struct remote_record){.type = (enum remote_record_type)type};
    if (type == REMOTE_RECORD_PARTITION_DELETE) {
        return NULL;
    }
    const char *fault = type == REMOTE_RECORD_SEGMENT ? decode_segment(in, arena, record)
                                                      : decode_update(in, arena, record);
    if (fault == NULL && (unsigned)record->segment.state > REMOTE_DELETE_FINISHED) {
        return "its state is unknown";
    }
    if (fault == NULL && record->segment.custom_metadata.size > CUSTOM_METADATA_MAX_BYTES) {
        return "its custom metadata exceeds 64 KiB";
    }
    return fault;
}

/* Returns Java's Long.hashCode of a big-endian number. */
static uint32_t hash_long(const uint8_t *bytes)
{
    return (uint32_t)(wire_load_be(bytes, 4) ^ wire_load_be(bytes + 4, 4));
}

int32_t remote_record_partition(const struct uuid *topic_id, int32_t partition, int32_t count)
{
    uint32_t hash = 31 + hash_long(topic_id->bytes + 8);
    hash = 31 * hash + hash_long(topic_id->bytes);
    hash = 31 * hash + (uint32_t)partition;
    uint8_t key[4];
    wire_store_be(key, hash, sizeof key);
    return (int32_t)(murmur2(key, sizeof key) & INT32_MAX) % count;
}
