/* Parses Protobuf messages whose type is known only at run time. libprotobuf-c reads the bytes.
 *
 * One call parses one level: a nested message is returned as bytes, so the caller limits the depth.
 * A group, which editions call DELIMITED, is such a message too. An undeclared group is an error.
 */
#pragma once

#include "common/wire/wire.h"

enum { PROTOBUF_MAX_FIELD_NUMBER = (1 << 29) - 1 };

/* The values are those of FieldDescriptorProto.Type in google/protobuf/descriptor.proto. */
enum protobuf_kind {
    PROTOBUF_DOUBLE = 1,
    PROTOBUF_FLOAT,
    PROTOBUF_INT64,
    PROTOBUF_UINT64,
    PROTOBUF_INT32,
    PROTOBUF_FIXED64,
    PROTOBUF_FIXED32,
    PROTOBUF_BOOL,
    PROTOBUF_STRING,
    PROTOBUF_GROUP,
    PROTOBUF_MESSAGE,
    PROTOBUF_BYTES,
    PROTOBUF_UINT32,
    PROTOBUF_ENUM,
    PROTOBUF_SFIXED32,
    PROTOBUF_SFIXED64,
    PROTOBUF_SINT32,
    PROTOBUF_SINT64,
    PROTOBUF_KIND_END
};

/* A field of a message, or a value of an enum, which has only a name and a number. */
struct protobuf_field {
    const char *name;
    const char
        *json_name; /* In lowerCamelCase, unless the schema gives another. It may be any text. */
    bool is_name_taken; /* JSON parsers take `name` for the `json_name` of another field. */
    int32_t number;
    enum protobuf_kind kind;
    bool is_repeated;
    bool is_required;
    bool is_packed;                   /* For writing. Parsers must accept both forms. */
    bool has_presence;                /* An absent field differs from one that holds zero. */
    int oneof;                        /* The position in the type's `oneofs` plus 1, or 0. */
    const struct protobuf_type *type; /* Set for a message, a group and an enum. */
};

struct protobuf_type {
    const char *name; /* With its package, such as "shop.Order.Line". */
    bool is_enum;
    bool is_map_entry;             /* The fields are the key and the value. */
    struct protobuf_field *fields; /* Sorted by number. Only the values of an enum can share one. */
    size_t field_count;
    const char **oneofs;
    size_t oneof_count;
    const struct protobuf_type **nested; /* Nested messages, in the order of their declaration. */
    size_t nested_count;
    const struct ProtobufCMessageDescriptor *layout;
    bool needs_rewriting; /* It has a group, or a message in a oneof. */
};

/* The member is `bytes` for a string, bytes or a message, `real` for a float or a
 * double, `natural` for the unsigned kinds, and otherwise `integer`. */
struct protobuf_value {
    int64_t integer;
    uint64_t natural;
    double real;
    struct wire_bytes bytes;
};

/* Holds parsed messages. Parsing fails, and sets `is_exhausted`, rather than exceed `max_bytes`. */
struct protobuf_memory {
    struct arena arena;
    size_t max_bytes;
    bool is_exhausted;
};

struct protobuf_message {
    const struct protobuf_type *type;
    struct ProtobufCMessage *parsed;
};

/* Returns the name of a scalar kind in a .proto file. */
const char *protobuf_kind_name(enum protobuf_kind kind);
/* Sets type->layout and type->needs_rewriting, from `arena`. Field numbers must be positive and
 * distinct. */
void protobuf_type_prepare(struct protobuf_type *type, struct arena *arena);
/* Returns the first field with the number, or NULL. */
const struct protobuf_field *protobuf_type_find(const struct protobuf_type *type, int32_t number);

/* Returns false if `data` is not a message of the prepared `type`, or memory is exhausted. */
bool protobuf_message_parse(const struct protobuf_type *type, struct wire_bytes data,
                            struct protobuf_memory *memory, struct protobuf_message *out);
/* Returns the number of values of a field of the message's type: 0 or 1 unless it is repeated. */
size_t protobuf_message_count(const struct protobuf_message *m, const struct protobuf_field *field);
/* Returns zero or empty bytes if the field has no value at `index`. */
struct protobuf_value protobuf_message_get(const struct protobuf_message *m,
                                           const struct protobuf_field *field, size_t index);
/* Reads the `index`th field that the type does not declare, or returns false. The field's kind is
 * PROTOBUF_UINT64 or PROTOBUF_BYTES. */
bool protobuf_message_get_unknown(const struct protobuf_message *m, size_t index,
                                  struct protobuf_field *field, struct protobuf_value *value);

/* Appends `count` occurrences of a field to the bytes of a message. */
void protobuf_field_append(const struct protobuf_field *field, const struct protobuf_value *values,
                           size_t count, struct bytes *out);
