#include "console/features/records/commands/record_input.h"

#include "console/base/clock.h"
#include "console/base/json_document.h"
#include "console/base/text_format.h"
#include "console/features/records/formats/json_tree.h"

/* What follows "key" or "value" in a member's name. A header has only the first two. */
enum suffix {
    TEXT,
    HEX,
    DECODED,
    APPROXIMATE,
    ORIGINAL_HEX,
    TYPE,
    PREFIX_HEX,
    SCHEMA,
    SCHEMA_ID,
    SCHEMA_GUID,
    BYTES,
    SUFFIX_COUNT
};
static const char *const suffixes[SUFFIX_COUNT] = {
    "",      "_hex",        "_decoded", "_approximate", "_original_hex",
    "_type", "_prefix_hex", "_schema",  "_schema_id",   "_schema_guid",
    "_bytes"};

enum metadata {
    PARTITION,
    OFFSET,
    TIMESTAMP_MS,
    COMPRESSION,
    TRANSACTION,
    MARKER,
    HEADERS,
    TOPIC,
    METADATA_COUNT
};
static const char *const metadata_names[METADATA_COUNT] = {
    "partition",   "offset", "timestamp_ms", "compression",
    "transaction", "marker", "headers",      "topic"};

/* The members of a record or of a header. An absent one is NULL. */
struct members {
    const struct json_node *parts[MESSAGE_PART_COUNT][SUFFIX_COUNT];
    const struct json_node *metadata[METADATA_COUNT];
};

static const struct json_node **find_named(const struct json_node **slots, const char *const *names,
                                           int count, const char *name)
{
    int at = FIND_INDEX(i, count, names[i][0] == name[0] && strcmp(names[i], name) == 0);
    return at >= 0 ? &slots[at] : NULL;
}

/* Returns NULL if `name` is unknown. */
static const struct json_node **find_slot(struct members *all, const char *name, bool is_header)
{
    if (starts_with(name, "key")) {
        return find_named(all->parts[MESSAGE_KEY], suffixes, is_header ? HEX + 1 : BYTES,
                          name + strlen("key"));
    }
    if (starts_with(name, "value")) {
        return find_named(all->parts[MESSAGE_VALUE], suffixes, is_header ? HEX + 1 : SUFFIX_COUNT,
                          name + strlen("value"));
    }
    return find_named(all->metadata, metadata_names, is_header ? 0 : METADATA_COUNT, name);
}

static bool is_given(const struct json_node *node)
{
    return node != NULL && node->type != JSON_NULL;
}

/* Returns NULL unless `node` is a string. */
static const char *text_of(const struct json_node *node)
{
    return node != NULL && node->type == JSON_STRING ? (const char *)node->text.data : NULL;
}

static bool sort_members(const struct json_node *object, bool is_header, struct members *all,
                         struct err_text *error)
{
    JSON_TREE_FOR_EACH(member, object) {
        if (object->type != JSON_OBJECT) {
            break;
        }
        const struct json_node **slot = find_slot(all, member->name, is_header);
        if (slot == NULL) {
            return ERR_FAIL(error, false, "unknown field \"%.80s\"", member->name);
        }
        if (*slot != NULL) {
            return ERR_FAIL(error, false, "the field \"%s\" occurs twice", member->name);
        }
        *slot = member;
    }
    return true;
}

static bool check_value(const struct members *all, struct err_text *error)
{
    return all->parts[MESSAGE_VALUE][TEXT] != NULL || is_given(all->parts[MESSAGE_VALUE][HEX]) ||
           ERR_FAIL(error, false, "expected an object with the field \"value\", which may be null");
}

static bool parse_hex(const struct json_node *hex, struct arena *arena, struct wire_bytes *out,
                      struct err_text *error)
{
    const char *digits = text_of(hex);
    *out = digits != NULL ? bytes_parse_hex(arena, digits) : message_text_bytes(NULL);
    return !is_given(hex) || (digits != NULL && out->size * 2 == hex->text.size) ||
           ERR_FAIL(error, false, "\"%s\" must consist of pairs of hexadecimal digits", hex->name);
}

static bool parse_content(const struct members *all, enum message_part part, struct arena *arena,
                          struct wire_bytes *out, struct err_text *error)
{
    const struct json_node *text = all->parts[part][TEXT];
    const struct json_node *hex = all->parts[part][HEX];
    if (is_given(text) ? text_of(text) == NULL || is_given(hex)
                       : is_given(hex) && text_of(hex) == NULL) {
        return ERR_FAIL(error, false, "expected a string in either \"%s\" or \"%s_hex\"",
                        message_part_name(part), message_part_name(part));
    }
    if (!is_given(text)) {
        return parse_hex(hex, arena, out, error);
    }
    *out = text->text;
    return true;
}

/* Returns false unless `node` is absent, null, or an integer from 0 to `max`. */
static bool parse_count(const struct json_node *node, int64_t max, int64_t *out)
{
    char digits[sizeof "9223372036854775807"] = "";
    if (!is_given(node)) {
        return true;
    }
    if (node->type != JSON_INTEGER || (size_t)node->text.size >= sizeof digits) {
        return false;
    }
    memcpy(digits, node->text.data, (size_t)node->text.size);
    return str_parse_unsigned(digits, max, out);
}

static bool parse_field(const struct members *all, enum message_part part, struct arena *arena,
                        struct message_field *field, const char **schema, struct err_text *error)
{
    const struct json_node *const *own = all->parts[part];
    const char *name = message_part_name(part);
    struct wire_bytes prefix;
    struct wire_bytes original;
    int64_t id = 0;
    if (is_given(own[SCHEMA]) && text_or(text_of(own[SCHEMA]), "")[0] == '\0') {
        return ERR_FAIL(error, false, "\"%s_schema\" must be a string, such as \"latest\", or null",
                        name);
    }
    *schema = text_or(text_of(own[SCHEMA]), *schema);
    if (!parse_content(all, part, arena, &field->raw, error) ||
        !parse_hex(own[PREFIX_HEX], arena, &prefix, error) ||
        !parse_hex(own[ORIGINAL_HEX], arena, &original, error)) {
        return false;
    }
    field->is_approximate = own[APPROXIMATE] != NULL && own[APPROXIMATE]->type == JSON_TRUE;
    bool is_decoded = prefix.size >= 0 || is_given(own[SCHEMA_ID]) || is_given(own[DECODED]) ||
                      is_given(own[SCHEMA_GUID]);
    if (!is_decoded || *schema != NULL || field->raw.size < 0) {
        return true;
    }
    if (prefix.size < 0 || field->raw.size == 0) {
        return ERR_FAIL(error, false,
                        "a decoded %s needs JSON text, and \"%s_prefix_hex\" or --%s-schema", name,
                        name, name);
    }
    if (!parse_count(own[SCHEMA_ID], INT32_MAX, &id)) {
        return ERR_FAIL(error, false, "\"%s_schema_id\" must be a non-negative integer or null",
                        name);
    }
    field->decoded = field->raw;
    bool has_original = field->is_approximate && original.size > prefix.size &&
                        memcmp(original.data, prefix.data, (size_t)prefix.size) == 0;
    field->raw = has_original ? original : prefix;
    field->prefix_size = prefix.size;
    field->schema_id = (int32_t)id;
    field->type = message_text_bytes(text_or(text_of(own[TYPE]), ""));
    return true;
}

static bool parse_headers(const struct json_node *headers, struct arena *arena, struct message *m,
                          struct err_text *error)
{
    if (headers == NULL || headers->type != JSON_ARRAY) {
        return !is_given(headers) || ERR_FAIL(error, false, "\"headers\" must be an array");
    }
    m->headers = arena_array(arena, (size_t)headers->count + 1, sizeof *m->headers);
    JSON_TREE_FOR_EACH(object, headers) {
        struct record_header *header = &m->headers[m->header_count++];
        struct members all = {};
        struct wire_bytes name;
        if (!sort_members(object, true, &all, error) || !check_value(&all, error) ||
            !parse_content(&all, MESSAGE_KEY, arena, &name, error) ||
            !parse_content(&all, MESSAGE_VALUE, arena, &header->value, error)) {
            err_wrap(error, "header %d", (int)m->header_count);
            return false;
        }
        if (name.size < 0) {
            return ERR_FAIL(error, false, "header %d has no key", (int)m->header_count);
        }
        header->key = (struct wire_str){(const char *)name.data, name.size};
    }
    return true;
}

static bool parse_metadata(const struct members *all, struct message *m, struct err_text *error)
{
    const struct json_node *const *given = all->metadata;
    int64_t partition = ANY_PARTITION;
    m->timestamp_ms = given[TIMESTAMP_MS] != NULL ? -1 : clock_ms();
    if (!parse_count(given[PARTITION], INT32_MAX, &partition) ||
        !parse_count(given[TIMESTAMP_MS], INT64_MAX, &m->timestamp_ms)) {
        return ERR_FAIL(error, false,
                        "\"partition\" and \"timestamp_ms\" must be non-negative integers or null");
    }
    m->partition = (int32_t)partition;
    m->codec = is_given(given[COMPRESSION]) ? BATCH_ZSTD : BATCH_NONE;
    while (m->codec != BATCH_NONE &&
           !str_equal(text_of(given[COMPRESSION]), message_codec_name(m))) {
        m->codec--;
    }
    if (is_given(given[COMPRESSION]) && m->codec == BATCH_NONE) {
        return ERR_FAIL(error, false, "\"compression\" must be gzip, snappy, lz4, zstd or null");
    }
    return !is_given(given[TRANSACTION]) || str_equal(text_of(given[TRANSACTION]), "committed") ||
           ERR_FAIL(error, false,
                    "the record's transaction was not committed; use topic consume --committed");
}

enum err record_input_parse(struct wire_bytes text, struct arena *arena, struct message *out,
                            const char *schemas[MESSAGE_PART_COUNT], struct err_text *error)
{
    if (!json_document_check_size(text.data, (size_t)text.size, error)) {
        return ERR_INVALID;
    }
    const struct json_node *object = json_tree_parse(text, arena, error);
    struct members all = {};
    if (object == NULL) {
        err_wrap(error, "expected one JSON object for each record");
        return ERR_INVALID;
    }
    if (!sort_members(object, false, &all, error)) {
        return ERR_INVALID;
    }
    if (text_of(all.metadata[MARKER]) != NULL) {
        return ERR_NOT_FOUND;
    }
    *out = (struct message){};
    bool is_valid =
        parse_metadata(&all, out, error) && check_value(&all, error) &&
        parse_field(&all, MESSAGE_KEY, arena, &out->key, &schemas[MESSAGE_KEY], error) &&
        parse_field(&all, MESSAGE_VALUE, arena, &out->value, &schemas[MESSAGE_VALUE], error) &&
        parse_headers(all.metadata[HEADERS], arena, out, error);
    return is_valid ? ERR_NONE : ERR_INVALID;
}

const char *record_input_temporary_directory(void)
{
    const char *directory = getenv("TMPDIR");
    return directory != NULL && directory[0] != '\0' ? directory : "/tmp";
}
