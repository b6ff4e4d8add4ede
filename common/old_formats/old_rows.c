#include "common/old_formats/old_rows.h"

#include "common/wire/codec_table.h"
#include "common/wire/messages/restores_v010.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/reflection.h"
#include "common/wire/stored_text.h"

#define GOAL_PATTERN                                                                               \
    "status={status} cause={cause} since={since_ms} updated={updated_ms} "                         \
    "rate={bytes_per_second} absent={absent_ms} moves={moves_done} bytes={bytes_done}"

enum encoding {
    AS_PATTERN, /* text, in which "{name}" stands for a field of the schema */
    AS_HEX,     /* version 0 of the schema, in hexadecimal */
    /* The digit of a state, and then a restores_v010 with one entry, in the letters a to p. */
    AS_RESPONSE
};

/* A row may have the format of any matching entry. */
static const struct old_format {
    enum stored_table table;
    enum encoding encoding;
    const char *pattern;
    const char *key; /* nullptr for all keys */
} formats[] = {
    {STORED_CLUSTER, AS_PATTERN, .pattern = "{id}", .key = STORED_KEY_NEW_CLUSTER},
    {STORED_CLUSTER, AS_PATTERN, .pattern = "{number}"},
    {STORED_CLUSTER, AS_PATTERN, .pattern = "", .key = STORED_KEY_PAUSED},
    {STORED_MOVES, AS_PATTERN,
     .pattern = "trigger={trigger} broker={broker_id} rate={bytes_per_second} started={started_ms} "
                "target={target}"},
    {STORED_DRAINS, AS_PATTERN, .pattern = GOAL_PATTERN},
    {STORED_INTENTS, AS_PATTERN, .pattern = GOAL_PATTERN},
    {STORED_MAINTENANCE, AS_PATTERN, .pattern = "{number}"},
    {STORED_CANCELLED_MOVES, AS_PATTERN, .pattern = "{trigger}:{broker_id}"},
    {STORED_POLICIES, AS_PATTERN, .pattern = "{text}"},
    {STORED_BLOCKED_PRINCIPALS, AS_PATTERN, .pattern = "{blocked_ms} {blocked_by}"},
    {STORED_NODE_PRINCIPALS, AS_PATTERN, .pattern = "{text}"},
    {STORED_HELD_TOPICS, .encoding = AS_HEX},
    {STORED_HELD_PARTS, AS_PATTERN, .pattern = "{data}"},
    {STORED_UNDELETED, AS_PATTERN, .pattern = "{number}"},
    {STORED_UNCLEAN_RESTARTS, AS_PATTERN, .pattern = "{number}"},
    {STORED_RESTORES, .encoding = AS_RESPONSE},
    {STORED_RESTORED_PARTITIONS, .encoding = AS_RESPONSE},
    {STORED_GROUP_CONFIG_RESERVE, AS_PATTERN, .pattern = "{number}"},
};

enum stored_table old_rows_host_of(enum stored_table table)
{
    if (table == STORED_UNCLEAN_RESTARTS) {
        return STORED_UNDELETED;
    }
    return ARRAY_ANY(format, formats, ARRAY_LENGTH(formats), format->table == table)
               ? table
               : STORED_TABLE_COUNT;
}

/* The keys of undeleted topics are topic ids, and those of unclean restarts are broker ids. */
static enum stored_table find_table(enum stored_table host, const char *key)
{
    int64_t id = 0;
    bool is_broker = stored_get_number(&key, 0, INT32_MAX, &id) && *key == '\0';
    return host == STORED_UNDELETED && is_broker ? STORED_UNCLEAN_RESTARTS : host;
}

/* Returns the field that *pattern begins with, and advances past it. */
static const struct wire_field *next_field(const struct wire_message *schema, const char **pattern)
{
    struct wire_str name = {*pattern + 1, (int32_t)strcspn(*pattern + 1, "}")};
    *pattern += name.size + 2;
    const struct wire_field *field =
        ARRAY_FIND(item, schema->body.fields, schema->body.count, wire_str_is(name, item->name));
    ASSERT(field != nullptr);
    return field;
}

static bool read_ids(const char **at, struct arena *arena, struct wire_array *array)
{
    int32_t *ids = array->items = arena_array(arena, STORED_MOVE_REPLICAS_MAX, sizeof *ids);
    for (int64_t id = 0; array->count < STORED_MOVE_REPLICAS_MAX; ++*at) {
        if (!stored_get_number(at, 0, INT32_MAX, &id)) {
            return false;
        }
        ids[array->count++] = (int32_t)id;
        if (**at != ',') {
            return true;
        }
    }
    return false;
}

/* A field that is not a number or a list is the last one, and takes the rest of the text. */
static bool read_field(const struct wire_field *field, const char **at, struct arena *arena,
                       void *out)
{
    int64_t number = 0;
    if (field->flags & WIRE_ARRAY) {
        return read_ids(at, arena, out);
    }
    if (wire_field_is_integer(field)) {
        bool is_read = strcmp(field->name, "trigger") == 0
                           ? stored_get_trigger(at, &number)
                           : stored_get_number(at, INT64_MIN, INT64_MAX, &number);
        if (field->kind == WIRE_KIND_I8) {
            *(int8_t *)out = (int8_t)number;
        } else if (field->kind == WIRE_KIND_I32) {
            *(int32_t *)out = (int32_t)number;
        } else {
            *(int64_t *)out = number;
        }
        return is_read && wire_field_integer(field, out) == number;
    }
    const char *rest = *at;
    *at += strlen(rest);
    if (field->kind == WIRE_KIND_UUID) {
        return uuid_parse(rest, out);
    }
    if (field->kind == WIRE_KIND_BYTES) {
        struct wire_bytes *bytes = out;
        *bytes = stored_get_bytes(rest, arena);
        return bytes->size >= 0;
    }
    *(struct wire_str *)out = wire_str(arena_strdup(arena, rest));
    return true;
}

static bool read_pattern(const struct wire_message *schema, const char *pattern, const char *text,
                         struct arena *arena, void *value)
{
    wire_defaults(schema, value);
    bool matches = true;
    while (matches && *pattern != '\0') {
        if (*pattern == '{') {
            const struct wire_field *field = next_field(schema, &pattern);
            matches = read_field(field, &text, arena, (uint8_t *)value + field->offset);
        } else {
            matches = *text++ == *pattern++;
        }
    }
    return matches && *text == '\0';
}

/* Returns the part of `response` that holds a value of `schema`. */
static struct wire_value entry_of(const struct wire_message *schema, struct restores_v010 *response)
{
    struct wire_value topics =
        wire_value_field(wire_value_of(&wire_restores_v010, 0, response), "topics");
    struct wire_value topic = wire_value_item(topics, 0);
    return schema == &wire_stored_restore
               ? topic
               : wire_value_item(wire_value_field(topic, "partitions"), 0);
}

static const char *letters_to_hex(const char *letters, struct arena *arena)
{
    char *hex = arena_strdup(arena, letters);
    for (char *at = hex; *at != '\0'; at++) {
        *at = (char)(*at >= 'a' && *at <= 'p' ? "0123456789abcdef"[*at - 'a'] : '?');
    }
    return hex;
}

static bool read_response(const struct wire_message *schema, const char *text, struct arena *arena,
                          void *value)
{
    struct restores_v010 response;
    if (text[0] == '\0' ||
        !stored_get_message(letters_to_hex(text + 1, arena), &wire_restores_v010, 0, arena,
                            &response) ||
        response.topics.count != 1 || text[0] != '0' + response.topics.items->state ||
        response.topics.items->partitions.count != (schema == &wire_stored_restore ? 0 : 1)) {
        return false;
    }
    wire_defaults(schema, value);
    wire_value_copy(wire_value_of(schema, 0, value), entry_of(schema, &response), arena);
    return true;
}

static bool applies(const struct old_format *format, enum stored_table table, const char *key)
{
    return format->table == table && (format->key == nullptr || strcmp(format->key, key) == 0);
}

static bool read_as(const struct old_format *format, const struct wire_message *schema,
                    const char *text, struct arena *arena, void *value)
{
    if (format->encoding == AS_PATTERN) {
        return read_pattern(schema, format->pattern, text, arena, value);
    }
    return format->encoding == AS_HEX ? stored_get_message(text, schema, 0, arena, value)
                                      : read_response(schema, text, arena, value);
}

const char *old_rows_convert(enum stored_table *table, const char *key, const char *text,
                             struct arena *arena)
{
    if (text == nullptr || starts_with(text, STORED_VERSION_PREFIX)) {
        return text;
    }
    *table = find_table(*table, key);
    const struct wire_message *schema = stored_table_defs[*table].schema;
    void *value = arena_alloc(arena, wire_message_size(schema));
    FOR_EACH(format, formats, ARRAY_LENGTH(formats)) {
        if (applies(format, *table, key) && read_as(format, schema, text, arena, value)) {
            const char *converted = stored_row_encode(*table, value, arena);
            /* An unreadable row is kept as it was written, for the operator to inspect. */
            return stored_row_parse(*table, key, converted).status == STORED_READABLE ? converted
                                                                                      : text;
        }
    }
    return text;
}
