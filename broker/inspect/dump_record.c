/* Formats one record, and decodes control records and those of the internal topics.
 *
 * Failure modes: a record that cannot be decoded is replaced by a message. The metadata decoder
 * hides the secrets that Kafka's RecordRedactor hides, although Kafka's own tool prints them. */
#include "broker/config/broker_config.h"
#include "broker/inspect/dump_internal.h"
#include "broker/metadata/stored_tables.h"
#include "common/base/base64.h"
#include "common/base/utf8.h"
#include "common/wire/json.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/messages/config_record.h"
#include "common/wire/messages/consumer_group_current_member_assignment_key.h"
#include "common/wire/messages/consumer_group_current_member_assignment_value.h"
#include "common/wire/messages/consumer_group_member_metadata_key.h"
#include "common/wire/messages/consumer_group_member_metadata_value.h"
#include "common/wire/messages/consumer_group_metadata_key.h"
#include "common/wire/messages/consumer_group_metadata_value.h"
#include "common/wire/messages/consumer_group_partition_metadata_key.h"
#include "common/wire/messages/consumer_group_partition_metadata_value.h"
#include "common/wire/messages/consumer_group_regular_expression_key.h"
#include "common/wire/messages/consumer_group_regular_expression_value.h"
#include "common/wire/messages/consumer_group_target_assignment_member_key.h"
#include "common/wire/messages/consumer_group_target_assignment_member_value.h"
#include "common/wire/messages/consumer_group_target_assignment_metadata_key.h"
#include "common/wire/messages/consumer_group_target_assignment_metadata_value.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/messages/group_metadata_key.h"
#include "common/wire/messages/group_metadata_value.h"
#include "common/wire/messages/group_subscription.h"
#include "common/wire/messages/k_raft_version_record.h"
#include "common/wire/messages/leader_change_message.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_commit_value.h"
#include "common/wire/messages/remote_log_segment_metadata_record.h"
#include "common/wire/messages/remote_log_segment_metadata_update_record.h"
#include "common/wire/messages/remote_partition_delete_metadata_record.h"
#include "common/wire/messages/share_group_current_member_assignment_key.h"
#include "common/wire/messages/share_group_current_member_assignment_value.h"
#include "common/wire/messages/share_group_member_metadata_key.h"
#include "common/wire/messages/share_group_member_metadata_value.h"
#include "common/wire/messages/share_group_metadata_key.h"
#include "common/wire/messages/share_group_metadata_value.h"
#include "common/wire/messages/share_group_state_partition_metadata_key.h"
#include "common/wire/messages/share_group_state_partition_metadata_value.h"
#include "common/wire/messages/share_group_target_assignment_member_key.h"
#include "common/wire/messages/share_group_target_assignment_member_value.h"
#include "common/wire/messages/share_group_target_assignment_metadata_key.h"
#include "common/wire/messages/share_group_target_assignment_metadata_value.h"
#include "common/wire/messages/share_snapshot_key.h"
#include "common/wire/messages/share_snapshot_value.h"
#include "common/wire/messages/share_update_key.h"
#include "common/wire/messages/share_update_value.h"
#include "common/wire/messages/snapshot_footer_record.h"
#include "common/wire/messages/snapshot_header_record.h"
#include "common/wire/messages/streams_group_current_member_assignment_key.h"
#include "common/wire/messages/streams_group_current_member_assignment_value.h"
#include "common/wire/messages/streams_group_member_metadata_key.h"
#include "common/wire/messages/streams_group_member_metadata_value.h"
#include "common/wire/messages/streams_group_metadata_key.h"
#include "common/wire/messages/streams_group_metadata_value.h"
#include "common/wire/messages/streams_group_target_assignment_member_key.h"
#include "common/wire/messages/streams_group_target_assignment_member_value.h"
#include "common/wire/messages/streams_group_target_assignment_metadata_key.h"
#include "common/wire/messages/streams_group_target_assignment_metadata_value.h"
#include "common/wire/messages/streams_group_topology_key.h"
#include "common/wire/messages/streams_group_topology_value.h"
#include "common/wire/messages/transaction_log_key.h"
#include "common/wire/messages/transaction_log_value.h"
#include "common/wire/messages/user_scram_credential_record.h"
#include "common/wire/messages/voters_record.h"
#include "common/wire/record_iterator.h"

#define REDACTED "(redacted)"

/* A decoded message. */
struct message {
    const struct wire_message *schema;
    int16_t version;
    void *body;
};

static struct wire_in input_of(struct wire_bytes bytes)
{
    return wire_in_of(bytes.data, bytes.size > 0 ? (size_t)bytes.size : 0);
}

/* The result has a NULL body if the version is unknown or the input is malformed. */
static struct message decode(const struct wire_message *schema, int64_t version, struct wire_in in,
                             struct arena *arena)
{
    struct message message = {schema, (int16_t)version, NULL};
    if (in.error == ERR_NONE && version >= wire_message_min(schema) &&
        version <= wire_message_max(schema)) {
        void *body = arena_alloc(arena, wire_message_size(schema));
        message.body =
            wire_decode(schema, message.version, &in, body, arena) == ERR_NONE ? body : NULL;
    }
    return message;
}

static void append_base64(UNUSED const char *name, struct wire_bytes value, struct bytes *out)
{
    bytes_printf(out, "\"");
    base64_append(out, value.data, (size_t)value.size);
    bytes_printf(out, "\"");
}

static void append_redacted(UNUSED const char *name, UNUSED struct wire_bytes value,
                            struct bytes *out)
{
    bytes_printf(out, "\"" REDACTED "\"");
}

static void append_json(struct message message, wire_json_bytes_fn *append_bytes, struct bytes *out)
{
    wire_json_append(message.schema, message.version, message.body, append_bytes, out);
}

/* Decodes the subscription or assignment of a classic group's member. */
static void append_consumer_protocol(const char *name, struct wire_bytes value, struct bytes *out)
{
    const struct wire_message *schema = strcmp(name, "subscription") == 0
                                            ? &wire_consumer_protocol_subscription
                                            : &wire_consumer_protocol_assignment;
    LOCAL_ARENA(arena);
    struct wire_in in = input_of(value);
    int16_t version = wire_get_i16(&in);
    /* Later versions only add fields at the end. */
    struct message message =
        decode(schema, version < wire_message_max(schema) ? version : wire_message_max(schema), in,
               &arena);
    if (message.body != NULL) {
        append_json(message, append_base64, out);
    } else {
        append_base64(name, value, out);
    }
}

static void append_text(struct bytes *out, const void *data, int32_t size)
{
    if (size > 0) {
        size_t converted = utf8_convert(UTF8_STANDARD, data, (size_t)size, UTF8_STANDARD, NULL);
        utf8_convert(UTF8_STANDARD, data, (size_t)size, UTF8_STANDARD,
                     (char *)bytes_extend(out, converted));
    }
}

static void append_text_record(const struct record *record, struct bytes *line)
{
    if (record->key.size >= 0) {
        bytes_printf(line, " key: ");
        append_text(line, record->key.data, record->key.size);
    }
    if (record->value.size >= 0) {
        bytes_printf(line, " payload: ");
        append_text(line, record->value.data, record->value.size);
    }
}

static const struct coordinator_type {
    enum dump_decoder decoder;
    int16_t type;
    const struct wire_message *key;
    const struct wire_message *value;
} coordinator_types[] = {
#define ROW(decoder, type, name)                                                                   \
    {                                                                                              \
        decoder, type, &wire_##name##_key, &wire_##name##_value                                    \
    }
    ROW(DUMP_TRANSACTION_LOG, 0, transaction_log),
    ROW(DUMP_SHARE_GROUP_STATE, 0, share_snapshot),
    ROW(DUMP_SHARE_GROUP_STATE, 1, share_update),
    ROW(DUMP_OFFSETS, 0, offset_commit),
    ROW(DUMP_OFFSETS, 1, offset_commit),
    ROW(DUMP_OFFSETS, 2, group_metadata),
    ROW(DUMP_OFFSETS, 3, consumer_group_metadata),
    ROW(DUMP_OFFSETS, 4, consumer_group_partition_metadata),
    ROW(DUMP_OFFSETS, 5, consumer_group_member_metadata),
    ROW(DUMP_OFFSETS, 6, consumer_group_target_assignment_metadata),
    ROW(DUMP_OFFSETS, 7, consumer_group_target_assignment_member),
    ROW(DUMP_OFFSETS, 8, consumer_group_current_member_assignment),
    ROW(DUMP_OFFSETS, 10, share_group_member_metadata),
    ROW(DUMP_OFFSETS, 11, share_group_metadata),
    ROW(DUMP_OFFSETS, 12, share_group_target_assignment_metadata),
    ROW(DUMP_OFFSETS, 13, share_group_target_assignment_member),
    ROW(DUMP_OFFSETS, 14, share_group_current_member_assignment),
    ROW(DUMP_OFFSETS, 15, share_group_state_partition_metadata),
    ROW(DUMP_OFFSETS, 16, consumer_group_regular_expression),
    ROW(DUMP_OFFSETS, 17, streams_group_metadata),
    ROW(DUMP_OFFSETS, 19, streams_group_member_metadata),
    ROW(DUMP_OFFSETS, 20, streams_group_target_assignment_metadata),
    ROW(DUMP_OFFSETS, 21, streams_group_target_assignment_member),
    ROW(DUMP_OFFSETS, 22, streams_group_current_member_assignment),
    ROW(DUMP_OFFSETS, 23, streams_group_topology),
    ROW(DUMP_OFFSETS, 20000, group_subscription),
#undef ROW
};

/* Since Kafka 4.4, a transaction's status appears by name. */
static void append_transaction(struct message value, struct bytes *line)
{
    static const char *const names[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                        "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                        "Dead",         "PrepareEpochFence"};
    static const char field[] = "\"transactionStatus\":";
    int8_t status = ((const struct transaction_log_value *)value.body)->transaction_status;
    LOCAL_BYTES(json);
    append_json(value, append_base64, &json);
    const char *text = (const char *)json.data;
    const char *found = strstr(text, field);
    if (found != NULL && status >= 0 && (size_t)status < ARRAY_LENGTH(names)) {
        bytes_printf(line, "%.*s%s\"%s\"", (int)(found - text), text, field, names[status]);
        text = found + strlen(field) + 1; /* The number has one digit. */
    }
    bytes_printf(line, "%s", text);
}

static void append_coordinator_record(enum dump_decoder decoder, const struct record *record,
                                      struct arena *arena, struct bytes *line)
{
    struct wire_in key_in = input_of(record->key);
    struct wire_in value_in = input_of(record->value);
    int16_t number = wire_get_i16(&key_in);
    int16_t version = wire_get_i16(&value_in);
    const struct coordinator_type *type =
        ARRAY_FIND(item, coordinator_types, ARRAY_LENGTH(coordinator_types),
                   item->decoder == decoder && item->type == number);
    if (type == NULL) {
        bytes_printf(line, " key: Unknown record type %d at offset %" PRId64 ", skipping.", number,
                     record->offset);
        return;
    }
    struct message key = decode(type->key, 0, key_in, arena);
    struct message value = decode(type->value, version, value_in, arena);
    if (key.body == NULL || (value.body == NULL && record->value.size >= 0)) {
        bytes_printf(line,
                     " key: Error at offset %" PRId64 ", skipping. The record is malformed, or "
                     "has an unknown version.",
                     record->offset);
        return;
    }
    bytes_printf(line, " key: {\"type\":\"%d\",\"data\":", number);
    append_json(key, append_base64, line);
    if (value.body == NULL) {
        bytes_printf(line, "} payload: <DELETE>");
        return;
    }
    bool has_consumers =
        type->value == &wire_group_metadata_value &&
        wire_str_is(((const struct group_metadata_value *)value.body)->protocol_type, "consumer");
    bytes_printf(line, "} payload: {\"version\":\"%d\",\"data\":", version);
    if (type->value == &wire_transaction_log_value) {
        append_transaction(value, line);
    } else {
        append_json(value, has_consumers ? append_consumer_protocol : append_base64, line);
    }
    bytes_printf(line, "}");
}

/* Only brokers have secret settings. As in Kafka, an unknown setting counts as one. */
static void redact_config(struct dump *dump, struct config_record *config, struct arena *arena)
{
    enum stored_table table;
    if (config->resource_type != CONFIG_RESOURCE_BROKER || config->value.size < 0 ||
        stored_table_of_resource(config->resource_type, config->resource_name, &table)) {
        return;
    }
    if (dump->settings == NULL) {
        dump->settings = broker_settings_new();
    }
    const struct setting_def *def = settings_table_resolve(
        settings_table_of(dump->settings->values), wire_str_dup(arena, config->name));
    if (def == NULL || def->type == SETTING_PASSWORD) {
        config->value = wire_str(REDACTED);
    }
}

static const struct wire_message *metadata_schema(enum dump_decoder decoder, uint64_t key)
{
    static const struct wire_message *const remote[] = {
        &wire_remote_log_segment_metadata_record, &wire_remote_log_segment_metadata_update_record,
        &wire_remote_partition_delete_metadata_record};
    if (decoder == DUMP_REMOTE_LOG_METADATA) {
        return key < ARRAY_LENGTH(remote) ? remote[key] : NULL;
    }
    const struct record_type *type = record_type_of(key);
    return type != NULL ? type->message : NULL;
}

static void append_metadata_record(struct dump *dump, const struct record *record,
                                   struct arena *arena, struct bytes *line)
{
    struct wire_in in = input_of(record->value);
    uint64_t frame_version = wire_get_uvarint(&in);
    const struct wire_message *schema =
        metadata_schema(dump->options->decoder, wire_get_uvarint(&in));
    int64_t version = (int64_t)wire_get_uvarint(&in);
    struct message message = {0};
    if (frame_version == RECORD_FRAME_VERSION && schema != NULL) {
        message = decode(schema, version, in, arena);
    }
    if (message.body == NULL) {
        bytes_printf(line,
                     " payload: Error at %" PRId64 ", skipping. The record is malformed, or has "
                     "an unknown type or version.",
                     record->offset);
        return;
    }
    if (schema == &wire_config_record) {
        redact_config(dump, message.body, arena);
    }
    bytes_printf(line, " payload: {\"type\":\"");
    for (const char *at = wire_message_name(schema); *at != '\0'; at++) {
        bytes_printf(line, "%c", toupper((unsigned char)*at));
    }
    bytes_printf(line, "\",\"version\":%d,\"data\":", message.version);
    append_json(message,
                schema == &wire_user_scram_credential_record ? append_redacted : append_base64,
                line);
    bytes_printf(line, "}");
}

static void append_control_record(const struct record *record, struct arena *arena,
                                  struct bytes *line)
{
    static const struct {
        const char *label;
        const struct wire_message *schema;
    } types[] = {
        [CONTROL_ABORT] = {"ABORT", NULL},
        [CONTROL_COMMIT] = {"COMMIT", NULL},
        [CONTROL_LEADER_CHANGE] = {"LeaderChange:", &wire_leader_change_message},
        [CONTROL_SNAPSHOT_HEADER] = {"SnapshotHeader", &wire_snapshot_header_record},
        [CONTROL_SNAPSHOT_FOOTER] = {"SnapshotFooter", &wire_snapshot_footer_record},
        [CONTROL_KRAFT_VERSION] = {"KRaftVersion", &wire_k_raft_version_record},
        [CONTROL_KRAFT_VOTERS] = {"KRaftVoters", &wire_voters_record},
    };
    int16_t type = record_control_type(record->key);
    bool is_known = type >= 0 && (size_t)type < ARRAY_LENGTH(types);
    struct wire_in in = input_of(record->value);
    int16_t version = wire_get_i16(&in);
    int32_t coordinator_epoch = wire_get_i32(&in);
    struct message message = {0};
    if (is_known && types[type].schema != NULL) {
        message = decode(types[type].schema, version, input_of(record->value), arena);
    }
    if (message.body != NULL) {
        bytes_printf(line, " %s ", types[type].label);
        append_json(message, append_base64, line);
    } else if (is_known && types[type].schema == NULL && in.error == ERR_NONE) {
        bytes_printf(line, " endTxnMarker: %s coordinatorEpoch: %" PRId32, types[type].label,
                     coordinator_epoch);
    } else {
        bytes_printf(line, " controlType: UNKNOWN(%d)", type);
    }
}

static void append_record_metadata(const struct batch *batch, struct record record,
                                   struct bytes *line)
{
    int64_t sequence =
        batch->base_sequence < 0
            ? -1
            : (batch->base_sequence + (record.offset - batch->base_offset)) & INT32_MAX;
    bytes_printf(line,
                 "| offset: %" PRId64 " %s: %" PRId64 " keySize: %" PRId32 " valueSize: %" PRId32
                 " sequence: %" PRId64 " headerKeys: [",
                 record.offset,
                 (batch->attributes & BATCH_LOG_APPEND_TIME) ? "LogAppendTime" : "CreateTime",
                 record.timestamp, record.key.size, record.value.size, sequence);
    struct record_header header;
    for (const char *separator = ""; record_next_header(&record, &header); separator = ",") {
        bytes_printf(line, "%s", separator);
        append_text(line, header.key.data, header.key.size);
    }
    bytes_printf(line, "]");
}

void dump_record(struct dump *dump, const struct batch *batch, const struct record *record,
                 struct bytes *line)
{
    const struct dump_log_options *options = dump->options;
    LOCAL_ARENA(arena);
    if (options->skip_record_metadata) {
        bytes_printf(line, "|");
    } else {
        append_record_metadata(batch, *record, line);
    }
    if (batch->attributes & BATCH_CONTROL) {
        if (!options->skip_record_metadata) {
            append_control_record(record, &arena, line);
        }
    } else if (options->decoder == DUMP_CLUSTER_METADATA ||
               options->decoder == DUMP_REMOTE_LOG_METADATA) {
        append_metadata_record(dump, record, &arena, line);
    } else if (options->decoder != DUMP_TEXT) {
        append_coordinator_record(options->decoder, record, &arena, line);
    } else if (options->print_data_log) {
        append_text_record(record, line);
    }
    if (line->size == strlen("|")) {
        line->size = 0; /* Kafka prints an empty line if nothing follows the bar. */
    }
}
