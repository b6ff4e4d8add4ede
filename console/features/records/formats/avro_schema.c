#include "console/features/records/formats/avro_schema.h"

#include <jansson.h>

#include "console/base/json_strings.h"
#include "console/features/records/formats/json_text.h"

struct parser {
    struct arena *arena;
    json_t *indexes; /* Maps each full name to an index of `named`. */
    const struct avro_type **named;
    size_t named_count;
    size_t named_capacity;
    int depth;
    struct err_text *error;
};

static const char *const kind_names[] = {
    [AVRO_NULL] = "null",   [AVRO_BOOLEAN] = "boolean", [AVRO_INT] = "int",
    [AVRO_LONG] = "long",   [AVRO_FLOAT] = "float",     [AVRO_DOUBLE] = "double",
    [AVRO_BYTES] = "bytes", [AVRO_STRING] = "string",   [AVRO_ARRAY] = "array",
    [AVRO_MAP] = "map",     [AVRO_RECORD] = "record",   [AVRO_ENUM] = "enum",
    [AVRO_FIXED] = "fixed"};

static const struct {
    const char *name;
    enum avro_kind kind;
    enum avro_logical logical;
    int32_t scale;
    int32_t fixed_bytes; /* The required size, or 0 for any. */
} logical_types[] = {
    {"decimal", AVRO_BYTES, AVRO_DECIMAL, 0, 0},
    {"decimal", AVRO_FIXED, AVRO_DECIMAL, 0, 0},
    {"big-decimal", AVRO_BYTES, AVRO_BIG_DECIMAL, 0, 0},
    {"uuid", AVRO_STRING, AVRO_UUID, 0, 0},
    {"uuid", AVRO_FIXED, AVRO_UUID, 0, 16},
    {"date", AVRO_INT, AVRO_DATE, 0, 0},
    {"time-millis", AVRO_INT, AVRO_TIME, 3, 0},
    {"time-micros", AVRO_LONG, AVRO_TIME, 6, 0},
    {"timestamp-millis", AVRO_LONG, AVRO_TIMESTAMP, 3, 0},
    {"timestamp-micros", AVRO_LONG, AVRO_TIMESTAMP, 6, 0},
    {"timestamp-nanos", AVRO_LONG, AVRO_TIMESTAMP, 9, 0},
    {"local-timestamp-millis", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 3, 0},
    {"local-timestamp-micros", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 6, 0},
    {"local-timestamp-nanos", AVRO_LONG, AVRO_LOCAL_TIMESTAMP, 9, 0},
    {"duration", AVRO_FIXED, AVRO_DURATION, 0, 12},
};

/* Returns `fallback` if the member is absent, and -1 unless it is a non-negative 32-bit integer. */
static int32_t count_member(const json_t *object, const char *name, int32_t fallback)
{
    const json_t *member = json_object_get(object, name);
    double value = json_is_number(member) ? json_number_value(member) : -1;
    bool is_count = value >= 0 && value <= INT32_MAX && value == (int32_t)value;
    return member == NULL ? fallback : is_count ? (int32_t)value : -1;
}

static void set_logical_type(struct avro_type *type, const json_t *json)
{
    const char *name = JSON_TEXT(json, "logicalType");
    for (size_t i = 0; name != NULL && i < sizeof logical_types / sizeof *logical_types; i++) {
        if (logical_types[i].kind == type->kind && strcmp(logical_types[i].name, name) == 0 &&
            (logical_types[i].fixed_bytes == 0 || logical_types[i].fixed_bytes == type->count)) {
            type->logical = logical_types[i].logical;
            type->scale = logical_types[i].scale;
        }
    }
    if (type->logical == AVRO_DECIMAL) {
        int32_t precision = count_member(json, "precision", -1);
        type->precision = precision;
        type->scale = count_member(json, "scale", 0);
        if (precision < 1 || type->scale < 0 || type->scale > precision ||
            (type->kind == AVRO_FIXED &&
             precision > (8.0 * type->count - 1) * AVRO_DIGITS_PER_BIT)) {
            type->logical = AVRO_PLAIN;
        }
    }
}

/* Returns a new JSON string. `space` is "" for the null namespace. */
static json_t *full_name_of(const char *name, const char *space)
{
    return space[0] == '\0' || strchr(name, '.') != NULL ? json_string(name + (name[0] == '.'))
                                                         : json_sprintf("%s.%s", space, name);
}

/* Like Avro for Java, this also looks for a simple name in the null namespace. */
static const struct avro_type *find_named(struct parser *p, const char *name, const char *space)
{
    json_auto_t *full_name = full_name_of(name, space);
    const json_t *index = json_object_get(p->indexes, json_string_value(full_name));
    index = index != NULL ? index : json_object_get(p->indexes, name);
    if (index == NULL) {
        return ERR_FAIL(p->error, NULL, "type %.200s is not defined", name);
    }
    return p->named[json_integer_value(index)];
}

static const struct avro_type *parse_type(struct parser *p, const json_t *json, const char *space);

/* Parses the fields of a record, the symbols of an enum or the branches of a union. */
static bool parse_members(struct parser *p, struct avro_type *type, const json_t *list,
                          const char *space)
{
    if (!json_is_array(list)) {
        return ERR_FAIL(p->error, false, "the list of %s is missing",
                        type->kind == AVRO_ENUM ? "symbols" : "fields");
    }
    type->count = (int32_t)json_array_size(list);
    type->names = arena_array(p->arena, json_array_size(list), sizeof *type->names);
    type->defaults = arena_array(p->arena, json_array_size(list), sizeof *type->defaults);
    type->children = arena_array(p->arena, json_array_size(list), sizeof(struct avro_type *));
    for (int32_t i = 0; i < type->count; i++) {
        const json_t *member = json_array_get(list, (size_t)i);
        if (type->kind != AVRO_UNION) {
            const char *name =
                type->kind == AVRO_ENUM ? json_string_value(member) : JSON_TEXT(member, "name");
            if (name == NULL) {
                return ERR_FAIL(p->error, false, "member %d has no name", (int)i + 1);
            }
            type->names[i] = arena_strdup(p->arena, name);
            AUTO_FREE char *text = json_dumps(json_object_get(member, "default"), JSON_ENCODE_ANY);
            type->defaults[i] = arena_strdup_or_null(p->arena, text);
            member = json_object_get(member, "type");
        }
        if (type->kind != AVRO_ENUM && (type->children[i] = parse_type(p, member, space)) == NULL) {
            return false;
        }
        type->null_count += type->kind == AVRO_UNION && type->children[i]->kind == AVRO_NULL;
    }
    return true;
}

/* A name may be defined again, because a registry can both inline and list a referenced schema. */
static bool parse_named(struct parser *p, struct avro_type *type, const json_t *json,
                        const char *space)
{
    enum { MAX_NAME_BYTES = 1024 }; /* Each name in a namespace holds a copy of that namespace. */
    const char *name = JSON_TEXT(json, "name");
    const char *own_space = JSON_TEXT(json, "namespace");
    json_auto_t *full =
        name == NULL ? NULL : full_name_of(name, own_space != NULL ? own_space : space);
    if (full == NULL || json_string_length(full) > MAX_NAME_BYTES) {
        return ERR_FAIL(p->error, false, "each %s needs a name of at most %d bytes",
                        kind_names[type->kind], MAX_NAME_BYTES);
    }
    const char *full_name = json_string_value(full);
    const char *dot = strrchr(full_name, '.');
    json_auto_t *inner = json_stringn(full_name, dot == NULL ? 0 : (size_t)(dot - full_name));
    json_object_set_new(p->indexes, full_name, json_integer((json_int_t)p->named_count));
    *MEM_PUSH(p->named, p->named_count, p->named_capacity) = type;
    type->name = arena_strdup(p->arena, full_name);
    bool valid;
    if (type->kind == AVRO_FIXED) {
        type->count = count_member(json, "size", -1);
        valid = type->count >= 0;
        err_set(p->error, "fixed %.200s has no valid size", full_name);
    } else {
        valid = parse_members(p, type,
                              json_object_get(json, type->kind == AVRO_ENUM ? "symbols" : "fields"),
                              json_string_value(inner));
    }
    return valid;
}

/* Parses "NAME" or {"type": "NAME", ...}. */
static const struct avro_type *parse_by_name(struct parser *p, const json_t *json, const char *name,
                                             const char *space)
{
    enum avro_kind last = json_is_object(json) ? AVRO_FIXED : AVRO_STRING;
    enum avro_kind kind = AVRO_NULL;
    const char *kind_name = strcmp(name, "error") == 0 ? "record" : name;
    while (kind <= last && (kind == AVRO_UNION || strcmp(kind_names[kind], kind_name) != 0)) {
        kind++;
    }
    if (kind > last) {
        return find_named(p, name, space);
    }
    struct avro_type *type = arena_alloc(p->arena, sizeof *type);
    bool valid = true;
    type->kind = kind;
    type->name = kind_names[kind];
    if (kind >= AVRO_RECORD) {
        valid = parse_named(p, type, json, space);
    } else if (kind >= AVRO_ARRAY) {
        type->children = arena_alloc(p->arena, sizeof(struct avro_type *));
        type->children[0] =
            parse_type(p, json_object_get(json, kind == AVRO_MAP ? "values" : "items"), space);
        valid = type->children[0] != NULL;
    }
    set_logical_type(type, json);
    return valid ? type : NULL;
}

static const struct avro_type *parse_type(struct parser *p, const json_t *json, const char *space)
{
    const json_t *inner = json_is_object(json) ? json_object_get(json, "type") : json;
    const struct avro_type *type = NULL;
    if (++p->depth > AVRO_MAX_DEPTH) {
        err_set(p->error, "types are nested more than %d deep", AVRO_MAX_DEPTH);
    } else if (json_is_string(inner)) {
        type = parse_by_name(p, json, json_string_value(inner), space);
    } else if (json_is_object(inner)) {
        type = parse_type(p, inner, space);
    } else if (json_is_array(inner)) {
        struct avro_type *choice = arena_alloc(p->arena, sizeof *choice);
        choice->kind = AVRO_UNION;
        choice->name = "union";
        type = parse_members(p, choice, inner, space) ? choice : NULL;
    } else {
        err_set(p->error, "a type is missing, or is not a name, an object or a list");
    }
    p->depth--;
    return type;
}

static const struct avro_type *parse_text(struct parser *p, const char *text)
{
    /* The default of a decimal often has a zero byte, and that of a double can exceed 64 bits. */
    enum { FLAGS = JSON_DECODE_ANY | JSON_ALLOW_NUL };
    json_error_t syntax;
    LOCAL_BYTES(strict);
    AUTO_FREE char *plain = mem_strdup(text);
    json_text_blank_comments(plain);
    json_text_quote_non_finite(&strict,
                               (struct wire_bytes){(const uint8_t *)plain, (int32_t)strlen(plain)});
    json_t *json = json_loadb((const char *)strict.data, strict.size, FLAGS, &syntax);
    if (json == NULL) {
        json = json_loadb((const char *)strict.data, strict.size, FLAGS | JSON_DECODE_INT_AS_REAL,
                          &syntax);
    }
    if (json == NULL) {
        return ERR_FAIL(p->error, NULL, "invalid JSON: %s", syntax.text);
    }
    const struct avro_type *type = parse_type(p, json, "");
    json_decref(json);
    return type;
}

struct avro_schema *avro_schema_parse(const char *const texts[], int count, struct err_text *error)
{
    struct avro_schema *schema = mem_zalloc(sizeof *schema);
    struct parser p = {.arena = &schema->arena, .indexes = json_object(), .error = error};
    for (int i = 0; i < count && (i == 0 || schema->root != NULL); i++) {
        schema->root = parse_text(&p, texts[i]);
    }
    json_decref(p.indexes);
    mem_free(p.named);
    if (schema->root == NULL) {
        avro_schema_free(schema);
        return NULL;
    }
    return schema;
}

void avro_schema_free(struct avro_schema *schema)
{
    if (schema != NULL) {
        arena_free(&schema->arena);
        mem_free(schema);
    }
}

bool avro_schema_is_choice(const struct avro_type *type)
{
    return type->kind == AVRO_UNION && type->count - type->null_count > 1;
}
