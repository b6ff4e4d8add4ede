/* One record as the console shows or produces it. Record contents are kept apart from the polled
 * cluster state, so they never reach a recording. */
#pragma once

#include "common/wire/batch.h"
#include "console/base/sentinels.h"
#include "console/features/records/formats/bytes.h"

enum { MESSAGE_GUID_BYTES = 37 };

enum message_part { MESSAGE_KEY, MESSAGE_VALUE, MESSAGE_PART_COUNT };

enum message_status {
    MESSAGE_PLAIN, /* The record is not part of a transaction. */
    MESSAGE_COMMITTED,
    MESSAGE_ABORTED,
    /* The record is beyond the last stable offset, and no marker for it has been read (KIP-98). */
    MESSAGE_UNCOMMITTED
};

struct message_field {
    struct wire_bytes raw;     /* The size is -1 for null. */
    struct wire_bytes decoded; /* JSON. The size is 0 unless the field was decoded. */
    /* `decoded` would encode to another value than `raw`. For example, it has quotes around a
     * NaN, or it omits the precision of a Protobuf Decimal. */
    bool is_approximate;
    /* The full name of a decoded field's type, as schema_format.h defines it. The size is 0 if it
     * has none. */
    struct wire_bytes type;
    /* How a decoded field names its schema. Each is zero if it is not used. */
    int32_t schema_id;
    struct uuid schema_guid;
    int32_t prefix_size; /* The bytes of a decoded field that name its schema and message. */
};

struct message {
    int32_t partition;
    int64_t offset;
    int64_t timestamp_ms; /* Unix time; negative if the record has none. */
    int64_t producer_id;
    enum batch_codec codec;
    enum message_status status;
    bool is_marker; /* A control record, whose `status` is the outcome of its transaction. */
    struct message_field key;
    struct message_field value;
    struct record_header *headers;
    int32_t header_count;
    /* What a jq expression made of the record: JSON texts separated by newlines, or size 0. */
    struct wire_bytes projection;
};

/* Returns a deep copy in one allocation of message_bytes(m). Release it with mem_free(). */
struct message *message_copy(const struct message *m);
size_t message_bytes(const struct message *m);
/* Returns the size of the key, the value and the headers, as they were produced. */
int64_t message_payload_bytes(const struct message *m);
/* Returns the decoded form of a field if it has one, and otherwise its bytes. */
struct wire_bytes message_field_content(const struct message_field *field);
const char *message_part_name(enum message_part part);
/* Formats a schema's GUID as a registry does, or as "" if it is zero. Returns `out`. */
const char *message_format_guid(const struct uuid *guid, char out[MESSAGE_GUID_BYTES]);
/* These return static names, or NULL for a plain, ordinary or uncompressed record respectively. */
const char *message_status_name(const struct message *m);
const char *message_marker_name(const struct message *m);
const char *message_codec_name(const struct message *m);
/* Returns true for an aborted or uncommitted record, which read_committed consumers do not see. */
bool message_is_dirty(const struct message *m);
/* Returns the projection if there is one, and otherwise the content of the value. */
struct wire_bytes message_shown_value(const struct message *m);

/* The results of these functions borrow from their arguments. NULL text gives null bytes. */
struct wire_bytes message_text_bytes(const char *text);
struct wire_bytes message_header_name(const struct record_header *header);
/* Parses NAME=VALUE, or NAME alone for a null value. */
struct record_header message_parse_header(const char *text);
