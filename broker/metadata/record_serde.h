/* Serialisation of metadata records. As in Kafka's MetadataRecordSerde, the body is preceded by a
 * frame of three unsigned varints: frame version (1), record type and record version. */
#pragma once

#include "common/wire/wire.h"

enum { RECORD_FRAME_VERSION = 1 };

/* The API keys of the supported record types. */
enum record_key {
    RECORD_REGISTER_BROKER = 0,
    RECORD_UNREGISTER_BROKER = 1,
    RECORD_TOPIC = 2,
    RECORD_PARTITION = 3,
    RECORD_CONFIG = 4,
    RECORD_PARTITION_CHANGE = 5,
    RECORD_FENCE_BROKER = 7,
    RECORD_UNFENCE_BROKER = 8,
    RECORD_REMOVE_TOPIC = 9,
    RECORD_DELEGATION_TOKEN = 10,
    RECORD_USER_SCRAM_CREDENTIAL = 11,
    RECORD_FEATURE_LEVEL = 12,
    RECORD_CLIENT_QUOTA = 14,
    RECORD_PRODUCER_IDS = 15,
    RECORD_BROKER_REGISTRATION_CHANGE = 17,
    RECORD_ACCESS_CONTROL_ENTRY = 18,
    RECORD_REMOVE_ACCESS_CONTROL_ENTRY = 19,
    RECORD_NO_OP = 20,
    RECORD_ZK_MIGRATION_STATE = 21, /* present in clusters created by Apache Kafka 3.4 to 3.9 */
    RECORD_REMOVE_USER_SCRAM_CREDENTIAL = 22,
    RECORD_BEGIN_TRANSACTION = 23,
    RECORD_END_TRANSACTION = 24,
    RECORD_ABORT_TRANSACTION = 25,
    RECORD_REMOVE_DELEGATION_TOKEN = 26,
    RECORD_REGISTER_CONTROLLER = 27,
    RECORD_CLEAR_ELR = 28,
    RECORD_UNREGISTER_CONTROLLER = 29,
    RECORD_KEYS
};

struct record_type {
    enum record_key key;
    const char *name; /* Kafka's name, such as "TopicRecord" */
    const struct wire_message *message;
};

/* Returns NULL if the record type is not supported. */
const struct record_type *record_type_of(uint64_t key);

/* A sequence of framed records. Zero-initialise it, and release it with record_list_free. */
struct record_list {
    struct wire_out out;
    size_t *ends; /* the end position of each record in out.bytes */
    size_t count;
    size_t capacity;
    /* The names of the last record type and field that could not be encoded, or NULL. */
    const char *invalid_type;
    const char *invalid_field;
};

/* Appends `msg`, the generated struct for record type `key`. Asserts that `version` is
 * supported. If that version cannot represent `msg`, the record is empty, so no image accepts it.
 */
void record_list_add(struct record_list *list, enum record_key key, int16_t version,
                     const void *msg);
void record_list_add_framed(struct record_list *list, struct wire_bytes record);
/* Returns the framed bytes of record `index`. They are valid until the next record_list_add. */
struct wire_bytes record_list_at(const struct record_list *list, size_t index);
/* Keeps the first `count` records and discards the rest. */
void record_list_truncate(struct record_list *list, size_t count);
void record_list_free(struct record_list *list);

/* Reads a record's frame and leaves `in` at the start of the body. Returns ERR_UNSUPPORTED, with a
 * message in `text`, for an unknown frame version, record type or record version. */
enum err record_get_frame(struct wire_in *in, const struct record_type **type, int16_t *version,
                          struct err_text *text);
