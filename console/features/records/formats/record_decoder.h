/* Decodes the keys and values of one topic to JSON, encodes them again, and describes their
 * schemas.
 *
 * A schema is named as Confluent's serializers name it: by a zero byte and a 32-bit id, or by the
 * byte 1 and a 16-byte GUID, either in the header __key_schema_id or __value_schema_id or before
 * the data. Data that names none, or for which there is no registry, is decoded with the Protobuf
 * message that the settings give for the topic.
 *
 * Schemas are fetched and compiled without blocking, and are cached. A failure is cached for
 * SCHEMA_RETRY_MS.
 *
 * The bytes that name the schema are the prefix of a key or a value. `topic consume` prints the
 * prefix beside the JSON, and encoding finds the schema from it, so a record that is produced
 * again keeps its serializer's framing. */
#pragma once

#include "console/features/records/formats/message.h"
#include "console/features/records/formats/schema_format.h"

enum { RECORD_DECODER_POLL_MS = 5 };

struct record_decoder;
struct settings;

/* The pointers are valid until the next call of the decoder. */
struct record_schema {
    int32_t id;                         /* 0 unless the record has one. */
    char guid[MESSAGE_GUID_BYTES];      /* "" unless the record has one. */
    const struct schema_format *format; /* NULL if unknown. */
    const char *message;                /* The Protobuf message, or NULL. */
    const struct schema_file *files;    /* The schema is last, after its references. */
    int file_count;
    struct field_value rules; /* As in struct schema_source. */
};

/* `settings` (client_config.h) may be NULL. It must outlive the result. `timeout_ms`
 * applies to each request to the registry. */
struct record_decoder *record_decoder_new(const struct settings *settings, const char *topic,
                                          int64_t timeout_ms);
void record_decoder_free(struct record_decoder *d); /* Accepts NULL. */
/* Makes record_decoder_encode() set `skips_validation` (schema_format.h). */
void record_decoder_skip_validation(struct record_decoder *d);

/* At least one of the members is zero. */
struct schema_id {
    int32_t id;
    struct uuid guid;
};

enum schema_framing {
    SCHEMA_FRAMING_NONE,
    SCHEMA_FRAMING_ID,
    SCHEMA_FRAMING_GUID,
    SCHEMA_FRAMING_HEADER
};

/* Returns how the key or the value appears to name its schema. It needs no registry. */
enum schema_framing record_decoder_find_id(const struct message *m, enum message_part part,
                                           struct schema_id *out);

/* Decodes the key or the value of `m`, if it has a schema. The field's `decoded` is then valid
 * JSON. It and `type` last until the next call for the same part.
 *
 * ERR_BUSY means that the call must be repeated after RECORD_DECODER_POLL_MS. Other errors set
 * `error`. ERR_NOT_FOUND means that the data starts like an id that the registry does not have, so
 * it may be ordinary binary data. */
enum err record_decoder_decode(struct record_decoder *d, struct message *m, enum message_part part,
                               int64_t now_ms, struct err_text *error);

/* Finds the schema of the key or the value. Fails like record_decoder_decode(), and then leaves in
 * `out` what is known. Data without a schema gives ERR_NONE and no files. */
enum err record_decoder_describe(struct record_decoder *d, const struct message *m,
                                 enum message_part part, int64_t now_ms, struct record_schema *out,
                                 struct err_text *error);

/* Encodes the key or the value of `m` into `arena`, and keeps its JSON in `decoded`. A decoder that
 * encodes must not have been used to decode. Fails like record_decoder_decode().
 *
 * `schema` is an id, SUBJECT[:VERSION], or "latest" for the topic's subject, and applies to the
 * field's content. If it is NULL, only a field with `decoded` is encoded, and `raw` must be its
 * prefix; its `type`, if it has one, must not change. An approximate field instead has all its
 * original bytes in `raw`, and keeps them; it is refused unless they decode to `decoded`.
 * A null field stays null. Returns ERR_UNSUPPORTED if the schema or a reference has a rule for
 * writing (schema_rules.h). */
enum err record_decoder_encode(struct record_decoder *d, struct message *m, enum message_part part,
                               const char *schema, int64_t now_ms, struct arena *arena,
                               struct err_text *error);
