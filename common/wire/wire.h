/* Encoding and decoding of the Kafka protocol.
 *
 * Each message has a C struct and a field table, both generated from schema/NAME.msg into
 * "common/wire/messages/NAME.h". schema.py describes the notation. One encoder and one
 * decoder interpret the tables for all versions, including flexible ones (KIP-482).
 *
 * The message fetch_request is `struct fetch_request`, and its nested type topic is `struct
 * fetch_request_topic`. Fields have Kafka's names in snake_case. An array is a struct with `items`
 * and `count`, where a count of -1 means null. */
#pragma once

#include <endian.h>

#include "common/base/uuid.h"
#include "common/wire/kafka_error.h"

/* A protocol string: UTF-8 with U+0000 stored as C0 80 (see common/base/utf8.h). The struct does
 * not own `data`, which has no NUL terminator. A size of -1 means a null string. */
struct wire_str {
    const char *data;
    int32_t size;
};

struct wire_bytes {
    const uint8_t *data;
    int32_t size; /* length in bytes, or -1 if the field is null */
};

/* A protocol field that holds record batches. After decoding, `data` points into the input buffer.
 *
 * Set `splice` for a zero-copy send. The encoder then writes only the length and notes the
 * position, where the network layer later inserts the data from the log file. */
struct wire_records {
    const uint8_t *data;
    int32_t size; /* length in bytes, or -1 if the field is null */
    void *splice;
};

#define WIRE_STR_NULL ((struct wire_str){NULL, -1})
struct wire_str wire_str(const char *s); /* borrows `s`; NULL gives a null string */
bool wire_str_is(struct wire_str s, const char *text);
bool wire_str_equal(struct wire_str a, struct wire_str b);
/* Returns a NUL-terminated copy in the arena, or NULL for a null string. */
char *wire_str_dup(struct arena *a, struct wire_str s);

/* A read cursor. After the first error every read returns zero, so callers can check `error` once
 * at the end. */
struct wire_in {
    const uint8_t *at;
    const uint8_t *end;
    enum err error;
};

struct wire_in wire_in_of(const void *data, size_t size);
size_t wire_in_left(const struct wire_in *in);
int8_t wire_get_i8(struct wire_in *in);
int16_t wire_get_i16(struct wire_in *in);
uint16_t wire_get_u16(struct wire_in *in);
int32_t wire_get_i32(struct wire_in *in);
uint32_t wire_get_u32(struct wire_in *in);
int64_t wire_get_i64(struct wire_in *in);
uint64_t wire_get_uvarint(struct wire_in *in); /* reads an unsigned varint of up to 64 bits */
int64_t wire_get_varint(struct wire_in *in);   /* reads a signed, zigzag-encoded varint */
/* Consumes `size` bytes and returns a pointer to them in the input, or NULL on an error. */
const uint8_t *wire_get_raw(struct wire_in *in, size_t size);
struct uuid wire_get_uuid(struct wire_in *in);

struct wire_splice {
    size_t at; /* position in the output at which zero-copy file data belongs */
    void *splice;
    int32_t size;
};

/* An output buffer. Start with a zeroed struct and release it with wire_out_free. */
struct wire_out {
    struct bytes bytes;
    struct wire_splice *splices;
    size_t splice_count;
    size_t splice_capacity;
    /* The total size of the record data that will be sent directly from files. It is not included
     * in `bytes`. */
    int64_t spliced_bytes;
};

void wire_out_free(struct wire_out *out);
/* Declares an empty output buffer that is freed at the end of the enclosing block. */
#define LOCAL_WIRE_OUT(name) __attribute__((cleanup(wire_out_free))) struct wire_out name = {0}
void wire_put_i8(struct wire_out *out, int8_t v);
void wire_put_i16(struct wire_out *out, int16_t v);
void wire_put_i32(struct wire_out *out, int32_t v);
void wire_put_i64(struct wire_out *out, int64_t v);
void wire_put_uvarint(struct wire_out *out, uint64_t v);
void wire_put_varint(struct wire_out *out, int64_t v);
void wire_put_raw(struct wire_out *out, const void *data, size_t size);
void wire_put_uuid(struct wire_out *out, struct uuid u);
/* Overwrites the int32 at byte position `at` of the output, for example to fill in a length. */
void wire_patch_i32(struct wire_out *out, size_t at, int32_t v);

/* Stores the low 1 to 8 bytes of `v` at `at`, in big-endian order. */
static inline void wire_store_be(uint8_t *at, uint64_t v, size_t size)
{
    uint64_t big_endian = htobe64(v << 8 * (sizeof v - size));
    memcpy(at, &big_endian, size);
}

/* Returns the big-endian number of 1 to 8 bytes at `at`. */
static inline uint64_t wire_load_be(const uint8_t *at, size_t size)
{
    uint64_t big_endian = 0;
    memcpy(&big_endian, at, size);
    return be64toh(big_endian) >> 8 * (sizeof big_endian - size);
}

struct wire_message; /* the schema of a message, such as wire_fetch_request */
struct wire_struct;  /* the schema of a nested struct */

const char *wire_message_name(const struct wire_message *m); /* e.g. "fetch_request" */
/* For a request or a response, these return the range in api_versions.txt, not the schema's. */
int16_t wire_message_min(const struct wire_message *m);
int16_t wire_message_max(const struct wire_message *m);
bool wire_message_flexible(const struct wire_message *m, int16_t version);
size_t wire_message_size(const struct wire_message *m); /* size of the C struct */

/* Sets every field to its schema default (0, empty string or empty array where none is given). */
void wire_defaults(const struct wire_message *m, void *msg);
/* Declares `name` as a `struct message` that holds the schema defaults. */
#define WIRE_MESSAGE(message, name)                                                                \
    struct message name;                                                                           \
    wire_defaults(&wire_##message, &name)
/* Initialises a nested struct with its schema defaults. Zeroing is not enough: a leader epoch, for
 * example, defaults to -1. The encoder would treat a zero there as an explicit value, and could
 * reject it in versions that lack the field. */
void wire_struct_defaults(const struct wire_struct *type, void *at);

/* Encodes `msg` at a supported `version` and appends it to `out`. Returns ERR_UNSUPPORTED if a
 * non-ignorable field is set but does not exist in that version, or if a string exceeds INT16_MAX
 * bytes. `out` is unchanged on error. */
enum err wire_encode(const struct wire_message *m, int16_t version, const void *msg,
                     struct wire_out *out);
/* Like wire_encode, but returns NULL or the name of the first field that cannot be encoded. `out`
 * then holds a malformed message, and lists its splices so that the caller can release them. */
const char *wire_encode_fields(const struct wire_message *m, int16_t version, const void *msg,
                               struct wire_out *out);

/* Decoding allocates at most BYTES_PER_BYTE * input size + BYTES_EXTRA bytes. */
enum { WIRE_DECODE_BYTES_PER_BYTE = 32, WIRE_DECODE_BYTES_EXTRA = 4096 };

/* Decodes a message from `in` into `msg` and returns in->error. Fields that this version lacks get
 * their defaults, and unknown tagged fields are skipped. The caller must check for trailing bytes
 * (wire_in_left).
 *
 * The decoded message points into both the input buffer and `arena`, so both must outlive it. */
enum err wire_decode(const struct wire_message *m, int16_t version, struct wire_in *in, void *msg,
                     struct arena *arena);
/* Like wire_decode, but returns ERR_TOO_LARGE instead of allocating more than `max_bytes`. */
enum err wire_decode_within(const struct wire_message *m, int16_t version, struct wire_in *in,
                            void *msg, struct arena *arena, size_t max_bytes);

struct wire_api {
    int16_t key;
    const char *name; /* Kafka's name for the API, such as "Metadata" */
    const struct wire_message *request;
    const struct wire_message *response;
};

/* These return the version range for ApiVersions responses. For Produce, the advertised minimum is
 * below the supported one (KAFKA-18659). */
int16_t wire_api_advertised_min(const struct wire_api *api);
int16_t wire_api_advertised_max(const struct wire_api *api);

/* Returns the API with this key, or NULL if it has no schema. */
const struct wire_api *wire_api_of(int16_t key);
/* Returns all known APIs in key order, and their number in *count. */
const struct wire_api *wire_api_all(size_t *count);

/* A Kafka request header. Flexible API versions use header v2, which adds tagged fields (KIP-482);
 * other versions use v1. */
struct wire_request_header {
    int16_t api_key;
    int16_t api_version;
    int32_t correlation_id;
    struct wire_str client_id; /* not validated as UTF-8; convert it with wire_str_import */
};

/* Reads a request header. For an unknown API key or an unsupported version, returns ERR_UNSUPPORTED
 * with the key, version and correlation ID set. */
enum err wire_get_request_header(struct wire_in *in, struct wire_request_header *header);
void wire_put_request_header(struct wire_out *out, const struct wire_request_header *header);
void wire_put_response_header(struct wire_out *out, int16_t api_key, int16_t api_version,
                              int32_t correlation_id);
enum err wire_get_response_header(struct wire_in *in, int16_t api_key, int16_t api_version,
                                  int32_t *correlation_id);
