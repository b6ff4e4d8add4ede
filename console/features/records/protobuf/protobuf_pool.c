#include "console/features/records/protobuf/protobuf_pool.h"

#include "common/base/hash.h"

enum {
    MAX_NAME_BYTES = 1024,
    MAX_NESTING = 32,
    MAX_POOL_BYTES = 32 << 20,
    MAX_PARSING_BYTES = 128 << 20
};

/* Field numbers in descriptor.proto. */
enum { NAME = 1, SET_FILE = 1, ENUM_VALUE = 2, VALUE_NUMBER = 2, OPTIONS_MAP_ENTRY = 7 };
enum {
    FILE_PACKAGE = 2,
    FILE_IMPORT,
    FILE_MESSAGE,
    FILE_ENUM,
    FILE_EXTENSION = 7,
    FILE_OPTIONS,
    FILE_SYNTAX = 12
};
enum {
    MESSAGE_FIELD = 2,
    MESSAGE_NESTED,
    MESSAGE_ENUM,
    MESSAGE_EXTENSION = 6,
    MESSAGE_OPTIONS,
    MESSAGE_ONEOF
};
enum {
    FIELD_EXTENDEE = 2,
    FIELD_NUMBER,
    FIELD_LABEL,
    FIELD_KIND,
    FIELD_TYPE_NAME,
    FIELD_OPTIONS = 8,
    FIELD_ONEOF,
    FIELD_JSON_NAME,
    FIELD_OPTIONAL = 17
};
enum { OPTIONS_PACKED = 2, FIELD_OPTIONS_FEATURES = 21, FILE_OPTIONS_FEATURES = 50 };
enum { FEATURE_PRESENCE = 1, FEATURE_REPEATED_ENCODING = 3, FEATURE_MESSAGE_ENCODING = 5 };

/* Values of enums in descriptor.proto. */
enum { PRESENCE_EXPLICIT = 1, PRESENCE_IMPLICIT, PRESENCE_REQUIRED };
enum { REPEATED_PACKED = 1, REPEATED_EXPANDED, MESSAGE_DELIMITED = 2 };
enum { LABEL_REQUIRED = 2, LABEL_REPEATED };

enum descriptor {
    SET,
    SOURCE,
    MESSAGE,
    OPTIONS,
    SOURCE_OPTIONS,
    MEMBER_OPTIONS,
    FEATURES,
    ONEOF,
    FIELD,
    ENUM,
    VALUE,
    DESCRIPTOR_COUNT
};

/* The fields of each descriptor that are read: strings and messages, then integers. */
static const int32_t descriptor_fields[DESCRIPTOR_COUNT][2][9] = {
    [SET] = {{SET_FILE}},
    [SOURCE] = {{NAME, FILE_PACKAGE, FILE_IMPORT, FILE_MESSAGE, FILE_ENUM, FILE_EXTENSION,
                 FILE_OPTIONS, FILE_SYNTAX}},
    [MESSAGE] = {{NAME, MESSAGE_FIELD, MESSAGE_NESTED, MESSAGE_ENUM, MESSAGE_EXTENSION,
                  MESSAGE_OPTIONS, MESSAGE_ONEOF}},
    [OPTIONS] = {{0}, {OPTIONS_MAP_ENTRY}},
    [SOURCE_OPTIONS] = {{FILE_OPTIONS_FEATURES}},
    [MEMBER_OPTIONS] = {{FIELD_OPTIONS_FEATURES}, {OPTIONS_PACKED}},
    [FEATURES] = {{0}, {FEATURE_PRESENCE, FEATURE_REPEATED_ENCODING, FEATURE_MESSAGE_ENCODING}},
    [ONEOF] = {{NAME}},
    [FIELD] = {{NAME, FIELD_EXTENDEE, FIELD_TYPE_NAME, FIELD_OPTIONS, FIELD_JSON_NAME},
               {FIELD_NUMBER, FIELD_LABEL, FIELD_KIND, FIELD_ONEOF, FIELD_OPTIONAL}},
    [ENUM] = {{NAME, ENUM_VALUE}},
    [VALUE] = {{NAME}, {VALUE_NUMBER}},
};

/* The features of editions that affect the encoding. proto2 and proto3 are fixed sets of them. Only
 * a file or a field can set these. */
struct features {
    int32_t presence;
    int32_t repeated_encoding;
    int32_t message_encoding;
};

struct named_type {
    struct protobuf_type type;
    struct named_type *previous;
    UT_hash_handle hh;
};

/* A field or an enum value, until protobuf_pool_link() gives it to its type. */
struct declaration {
    struct protobuf_field field;
    struct protobuf_type *owner; /* NULL for an extension. */
    const char *scope;
    const char *type_name;
    const char *extendee;
    size_t position;
    bool is_delimited; /* If it turns out to be a message outside a map, it is a group. */
};

struct file_name {
    bool is_added; /* Otherwise the file is only imported. */
    UT_hash_handle hh;
};

struct protobuf_pool {
    struct arena arena;
    struct named_type *types; /* By name. */
    struct named_type *newest_type;
    struct protobuf_type last_file;

    /* These are used only until the pool is linked. */
    struct protobuf_memory memory;
    struct protobuf_type descriptors[DESCRIPTOR_COUNT];
    struct file_name *files;
    struct declaration *declarations;
    size_t declaration_count;
    size_t declaration_capacity;
    struct features features; /* Of the file that is being added. */
    struct err_text *error;
};

DEFINE_ORDER(compare_fields, struct protobuf_field, a->number - b->number)

struct protobuf_pool *protobuf_pool_new(void)
{
    struct protobuf_pool *pool = mem_zalloc(sizeof *pool);
    pool->memory.max_bytes = MAX_PARSING_BYTES;
    for (int i = 0; i < DESCRIPTOR_COUNT; i++) {
        struct protobuf_type *type = &pool->descriptors[i];
        type->fields = arena_array(&pool->memory.arena, 16, sizeof *type->fields);
        for (int is_integer = 0; is_integer < 2; is_integer++) {
            for (const int32_t *number = descriptor_fields[i][is_integer]; *number != 0; number++) {
                type->fields[type->field_count++] =
                    (struct protobuf_field){.number = *number,
                                            .kind = is_integer ? PROTOBUF_INT32 : PROTOBUF_BYTES,
                                            .is_repeated = !is_integer};
            }
        }
        ARRAY_SORT(type->fields, type->field_count, compare_fields);
        protobuf_type_prepare(type, &pool->memory.arena);
    }
    return pool;
}

static void free_parsing_state(struct protobuf_pool *pool)
{
    HASH_CLEAR(hh, pool->files);
    arena_free(&pool->memory.arena);
    MEM_FREE_AND_NULL(pool->declarations);
    pool->declaration_count = pool->declaration_capacity = 0;
}

void protobuf_pool_free(struct protobuf_pool *pool)
{
    if (pool != NULL) {
        free_parsing_state(pool);
        HASH_CLEAR(hh, pool->types);
        arena_free(&pool->arena);
        mem_free(pool);
    }
}

size_t protobuf_pool_bytes(const struct protobuf_pool *pool)
{
    return pool->arena.used_bytes + pool->declaration_count * sizeof *pool->declarations;
}

static size_t count(const struct protobuf_message *m, int32_t number)
{
    return protobuf_message_count(m, protobuf_type_find(m->type, number));
}

static struct wire_bytes item(const struct protobuf_message *m, int32_t number, size_t index)
{
    return protobuf_message_get(m, protobuf_type_find(m->type, number), index).bytes;
}

/* Of several occurrences of a single field, the last one counts. */
static struct wire_bytes last(const struct protobuf_message *m, int32_t number)
{
    return item(m, number, count(m, number) - 1);
}

static int32_t integer(const struct protobuf_message *m, int32_t number)
{
    return (int32_t)protobuf_message_get(m, protobuf_type_find(m->type, number), 0).integer;
}

static bool parse(struct protobuf_pool *pool, enum descriptor descriptor, struct wire_bytes data,
                  struct protobuf_message *out)
{
    bool fits = protobuf_pool_bytes(pool) <= MAX_POOL_BYTES;
    if (fits && protobuf_message_parse(&pool->descriptors[descriptor], data, &pool->memory, out)) {
        return true;
    }
    return ERR_FAIL(pool->error, false, "the Protobuf descriptor is %s",
                    fits && !pool->memory.is_exhausted ? "malformed" : "too large");
}

/* Stores SCOPE.NAME, or NAME if the scope is empty. Names are printed without escaping. */
static bool read_name(struct protobuf_pool *pool, const char *scope, struct wire_bytes name,
                      const char **out)
{
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.";
    if (strlen(scope) + (size_t)name.size < MAX_NAME_BYTES) {
        *out = arena_printf(&pool->arena, "%s%s%.*s", scope, scope[0] != '\0' ? "." : "",
                            (int)name.size, name.data);
        if ((*out)[strspn(*out, allowed)] == '\0') {
            return true;
        }
    }
    return ERR_FAIL(pool->error, false, "the Protobuf descriptor has an invalid or overlong name");
}

static struct named_type *find_type(const struct protobuf_pool *pool, const void *name, size_t size)
{
    return HASH_GET(pool->types, name, size);
}

/* A second type of the same name is valid but cannot be found. */
static struct protobuf_type *add_type(struct protobuf_pool *pool, const char *scope,
                                      const struct protobuf_message *descriptor)
{
    struct named_type *named = arena_alloc(&pool->arena, sizeof *named);
    if (!read_name(pool, scope, last(descriptor, NAME), &named->type.name)) {
        return NULL;
    }
    size_t size = strlen(named->type.name);
    named->previous = pool->newest_type;
    pool->newest_type = named;
    if (find_type(pool, named->type.name, size) == NULL) {
        HASH_ADD_KEYPTR(hh, pool->types, named->type.name, size, named);
    }
    return &named->type;
}

static void declare(struct protobuf_pool *pool, struct declaration declaration)
{
    declaration.position = pool->declaration_count;
    *MEM_PUSH(pool->declarations, pool->declaration_count, pool->declaration_capacity) =
        declaration;
}

/* Overrides the features that a FeatureSet has. */
static bool read_features(struct protobuf_pool *pool, struct wire_bytes set, struct features *f)
{
    struct protobuf_message m;
    if (!parse(pool, FEATURES, set, &m)) {
        return false;
    }
    struct features own = {integer(&m, FEATURE_PRESENCE), integer(&m, FEATURE_REPEATED_ENCODING),
                           integer(&m, FEATURE_MESSAGE_ENCODING)};
    f->presence = own.presence != 0 ? own.presence : f->presence;
    f->repeated_encoding =
        own.repeated_encoding != 0 ? own.repeated_encoding : f->repeated_encoding;
    f->message_encoding = own.message_encoding != 0 ? own.message_encoding : f->message_encoding;
    return true;
}

/* Applies the file's features and the field's options to a declaration. */
static bool read_options(struct protobuf_pool *pool, struct wire_bytes options,
                         struct declaration *d)
{
    struct protobuf_message m;
    struct features f = pool->features;
    if (options.size > 0) {
        if (!parse(pool, MEMBER_OPTIONS, options, &m) ||
            !read_features(pool, last(&m, FIELD_OPTIONS_FEATURES), &f)) {
            return false;
        }
        if (count(&m, OPTIONS_PACKED) > 0) {
            f.repeated_encoding =
                integer(&m, OPTIONS_PACKED) != 0 ? REPEATED_PACKED : REPEATED_EXPANDED;
        }
    }
    d->field.is_packed = f.repeated_encoding == REPEATED_PACKED;
    d->field.is_required = f.presence == PRESENCE_REQUIRED;
    d->field.has_presence = f.presence != PRESENCE_IMPLICIT;
    d->is_delimited = f.message_encoding == MESSAGE_DELIMITED;
    return true;
}

/* Some writers of descriptors leave out a JSON name that the schema does not give. */
static const char *read_json_name(struct protobuf_pool *pool, struct wire_bytes given,
                                  const char *name)
{
    if (given.size > 0) {
        return arena_printf(&pool->arena, "%.*s", (int)given.size, given.data);
    }
    char *camel = arena_strdup(&pool->arena, name);
    char *end = camel;
    for (const char *at = name; *at != '\0'; at++) {
        *end = at > name && at[-1] == '_' ? (char)toupper((uint8_t)*at) : *at;
        end += *at != '_';
    }
    *end = '\0';
    return camel;
}

static bool add_fields(struct protobuf_pool *pool, const char *scope, struct protobuf_type *owner,
                       const struct protobuf_message *parent, int32_t number)
{
    for (size_t i = 0; i < count(parent, number); i++) {
        struct protobuf_message m;
        struct declaration d = {.owner = owner, .scope = scope};
        if (!parse(pool, FIELD, item(parent, number, i), &m) ||
            !read_name(pool, owner == NULL ? scope : "", last(&m, NAME), &d.field.name) ||
            !read_name(pool, "", last(&m, FIELD_TYPE_NAME), &d.type_name) ||
            !read_name(pool, "", last(&m, FIELD_EXTENDEE), &d.extendee) ||
            !read_options(pool, last(&m, FIELD_OPTIONS), &d)) {
            return false;
        }
        uint32_t kind = (uint32_t)integer(&m, FIELD_KIND);
        uint32_t oneof = (uint32_t)integer(&m, FIELD_ONEOF);
        bool in_oneof = count(&m, FIELD_ONEOF) > 0;
        d.field.number = integer(&m, FIELD_NUMBER);
        d.field.is_repeated = integer(&m, FIELD_LABEL) == LABEL_REPEATED;
        d.field.is_required |= integer(&m, FIELD_LABEL) == LABEL_REQUIRED;
        if (kind >= PROTOBUF_KIND_END || d.field.number <= 0 ||
            d.field.number > PROTOBUF_MAX_FIELD_NUMBER ||
            (in_oneof && (owner == NULL || oneof >= owner->oneof_count || d.field.is_repeated))) {
            return ERR_FAIL(pool->error, false, "the Protobuf field %s of %s is invalid",
                            d.field.name, scope);
        }
        /* The kind may be left out if the field names a type. */
        d.field.kind = kind == 0 ? PROTOBUF_MESSAGE : (enum protobuf_kind)kind;
        bool is_optional = integer(&m, FIELD_OPTIONAL) != 0;
        d.field.has_presence |= in_oneof || is_optional || owner == NULL;
        d.field.oneof = in_oneof && !is_optional ? (int)oneof + 1 : 0;
        if (owner == NULL) {
            d.field.json_name = d.field.name = arena_printf(&pool->arena, "[%s]", d.field.name);
        } else {
            d.field.json_name = read_json_name(pool, last(&m, FIELD_JSON_NAME), d.field.name);
        }
        declare(pool, d);
    }
    return true;
}

static bool add_enums(struct protobuf_pool *pool, const char *scope,
                      const struct protobuf_message *parent, int32_t number)
{
    for (size_t i = 0; i < count(parent, number); i++) {
        struct protobuf_message m;
        struct protobuf_type *type;
        if (!parse(pool, ENUM, item(parent, number, i), &m) ||
            (type = add_type(pool, scope, &m)) == NULL) {
            return false;
        }
        type->is_enum = true;
        for (size_t k = 0; k < count(&m, ENUM_VALUE); k++) {
            struct protobuf_message value;
            struct declaration d = {.owner = type};
            if (!parse(pool, VALUE, item(&m, ENUM_VALUE, k), &value) ||
                !read_name(pool, "", last(&value, NAME), &d.field.name)) {
                return false;
            }
            d.field.json_name = d.field.name;
            d.field.number = integer(&value, VALUE_NUMBER);
            declare(pool, d);
        }
    }
    return true;
}

static bool add_oneofs(struct protobuf_pool *pool, struct protobuf_type *type,
                       const struct protobuf_message *descriptor)
{
    type->oneof_count = count(descriptor, MESSAGE_ONEOF);
    type->oneofs = arena_array(&pool->arena, type->oneof_count, sizeof *type->oneofs);
    for (size_t i = 0; i < type->oneof_count; i++) {
        struct protobuf_message m;
        if (!parse(pool, ONEOF, item(descriptor, MESSAGE_ONEOF, i), &m) ||
            !read_name(pool, "", last(&m, NAME), &type->oneofs[i])) {
            return false;
        }
    }
    return true;
}

static bool add_messages(struct protobuf_pool *pool, struct protobuf_type *outer,
                         const struct protobuf_message *parent, int32_t number, int depth)
{
    outer->nested_count = count(parent, number);
    outer->nested = arena_array(&pool->arena, outer->nested_count, sizeof(void *));
    if (depth > MAX_NESTING && outer->nested_count > 0) {
        return ERR_FAIL(pool->error, false, "Protobuf types are nested more than %d deep",
                        MAX_NESTING);
    }
    for (size_t i = 0; i < outer->nested_count; i++) {
        struct protobuf_message m;
        struct protobuf_message options;
        struct protobuf_type *type;
        if (!parse(pool, MESSAGE, item(parent, number, i), &m) ||
            !parse(pool, OPTIONS, last(&m, MESSAGE_OPTIONS), &options) ||
            (type = add_type(pool, outer->name, &m)) == NULL || !add_oneofs(pool, type, &m) ||
            !add_fields(pool, type->name, type, &m, MESSAGE_FIELD) ||
            !add_fields(pool, type->name, NULL, &m, MESSAGE_EXTENSION) ||
            !add_enums(pool, type->name, &m, MESSAGE_ENUM) ||
            !add_messages(pool, type, &m, MESSAGE_NESTED, depth + 1)) {
            return false;
        }
        type->is_map_entry = integer(&options, OPTIONS_MAP_ENTRY) != 0;
        outer->nested[i] = type;
    }
    return true;
}

static struct file_name *find_file(struct protobuf_pool *pool, struct wire_bytes name, bool create)
{
    struct file_name *file = HASH_GET(pool->files, name.data, (size_t)name.size);
    if (file == NULL && create) {
        file = arena_alloc(&pool->memory.arena, sizeof *file);
        HASH_ADD_KEYPTR(hh, pool->files, name.data, (size_t)name.size, file);
    }
    return file;
}

static bool add_file(struct protobuf_pool *pool, const struct protobuf_message *m,
                     struct protobuf_type *file)
{
    struct wire_bytes syntax = last(m, FILE_SYNTAX);
    struct wire_str name = {(const char *)syntax.data, syntax.size};
    struct protobuf_message options;
    bool is_proto3 = wire_str_is(name, "proto3");
    pool->features = (struct features){
        .presence = is_proto3 ? PRESENCE_IMPLICIT : PRESENCE_EXPLICIT,
        .repeated_encoding =
            is_proto3 || wire_str_is(name, "editions") ? REPEATED_PACKED : REPEATED_EXPANDED};
    find_file(pool, last(m, NAME), true)->is_added = true;
    for (size_t i = 0; i < count(m, FILE_IMPORT); i++) {
        find_file(pool, item(m, FILE_IMPORT, i), true);
    }
    return parse(pool, SOURCE_OPTIONS, last(m, FILE_OPTIONS), &options) &&
           read_features(pool, last(&options, FILE_OPTIONS_FEATURES), &pool->features) &&
           read_name(pool, "", last(m, FILE_PACKAGE), &file->name) &&
           add_messages(pool, file, m, FILE_MESSAGE, 1) &&
           add_enums(pool, file->name, m, FILE_ENUM) &&
           add_fields(pool, file->name, NULL, m, FILE_EXTENSION);
}

bool protobuf_pool_add_set(struct protobuf_pool *pool, struct wire_bytes set,
                           struct err_text *error)
{
    struct protobuf_message files;
    struct protobuf_message file;
    pool->error = error;
    bool valid = parse(pool, SET, set, &files);
    for (size_t i = 0; valid && i < count(&files, SET_FILE); i++) {
        valid = parse(pool, SOURCE, item(&files, SET_FILE, i), &file) &&
                add_file(pool, &file, &pool->last_file);
    }
    return valid;
}

/* An Any can hold a well-known type that the schema does not import. */
static void import_contents_of_any(struct protobuf_pool *pool)
{
    static const char any[] = "google/protobuf/any.proto";
    static const char *const names[] = {
        "google/protobuf/duration.proto",   "google/protobuf/empty.proto",
        "google/protobuf/field_mask.proto", "google/protobuf/struct.proto",
        "google/protobuf/timestamp.proto",  "google/protobuf/wrappers.proto"};
    bool has_any = HASH_GET(pool->files, any, strlen(any)) != NULL;
    FOR_EACH(name, names, has_any ? ARRAY_LENGTH(names) : 0) {
        find_file(pool, (struct wire_bytes){(const uint8_t *)*name, (int32_t)strlen(*name)}, true);
    }
}

static bool add_builtin_imports(struct protobuf_pool *pool)
{
    import_contents_of_any(pool);
    struct protobuf_message files;
    struct protobuf_message file;
    bool valid = parse(pool, SET, protobuf_builtin_imports, &files);
    for (size_t i = valid ? count(&files, SET_FILE) : 0; valid && i > 0; i--) {
        valid = parse(pool, SOURCE, item(&files, SET_FILE, i - 1), &file);
        const struct file_name *name = valid ? find_file(pool, last(&file, NAME), false) : NULL;
        if (name != NULL && !name->is_added) {
            valid = add_file(pool, &file, &(struct protobuf_type){0});
        }
    }
    return valid;
}

/* protoc writes names in full, after a dot. Other writers keep them relative to their scope. */
static struct protobuf_type *resolve(const struct protobuf_pool *pool, const char *scope,
                                     const char *name)
{
    char full[2 * MAX_NAME_BYTES + 2];
    int size = name[0] == '.' ? 0 : (int)strlen(scope);
    name += name[0] == '.';
    for (int tried = 0;; tried++) {
        snprintf(full, sizeof full, "%.*s%s%s", size, scope, size > 0 ? "." : "", name);
        struct named_type *found = find_type(pool, full, strlen(full));
        if (found != NULL || size == 0 || tried == 2 * MAX_NESTING) {
            return found != NULL ? &found->type : NULL;
        }
        do {
            size--;
        } while (size > 0 && scope[size] != '.');
    }
}

static bool resolve_field(const struct protobuf_pool *pool, struct declaration *d)
{
    struct protobuf_field *field = &d->field;
    const char *missing = NULL;
    if (d->owner == NULL) {
        d->owner = resolve(pool, d->scope, d->extendee);
        missing = d->owner == NULL || d->owner->is_enum ? d->extendee : NULL;
    }
    if (field->kind == PROTOBUF_MESSAGE || field->kind == PROTOBUF_ENUM ||
        field->kind == PROTOBUF_GROUP) {
        field->type = resolve(pool, d->scope, d->type_name);
        if (field->type == NULL) {
            missing = d->type_name;
        } else if (field->type->is_enum) {
            field->kind = PROTOBUF_ENUM;
        } else {
            bool in_map = field->type->is_map_entry || (d->owner != NULL && d->owner->is_map_entry);
            bool is_group = field->kind == PROTOBUF_GROUP || (d->is_delimited && !in_map);
            field->kind = is_group ? PROTOBUF_GROUP : PROTOBUF_MESSAGE;
            field->has_presence = true;
        }
    }
    if (missing != NULL) {
        err_set(pool->error, "the field %s of %s needs the type %s, which is not defined",
                field->name, d->scope, missing + (missing[0] == '.'));
    }
    return missing == NULL;
}

DEFINE_ORDER(compare_declarations, struct declaration, COMPARE(a->field.number, b->field.number),
             a->position < b->position ? -1 : 1)

/* Of several extensions with one number, the first is kept. An enum keeps its aliases. */
static void distribute_fields(struct protobuf_pool *pool)
{
    ARRAY_SORT(pool->declarations, pool->declaration_count, compare_declarations);
    for (size_t i = 0; i < pool->declaration_count; i++) {
        struct protobuf_type *type = pool->declarations[i].owner;
        const struct protobuf_field *field = &pool->declarations[i].field;
        if (type->fields == NULL) {
            type->fields = arena_array(&pool->arena, type->field_count, sizeof *type->fields);
            type->field_count = 0;
        }
        if (type->field_count == 0 || type->is_enum ||
            type->fields[type->field_count - 1].number != field->number) {
            type->fields[type->field_count++] = *field;
        }
    }
}

static void find_taken_names(struct protobuf_type *type)
{
    AUTO_FREE const char **json_names = mem_array(type->field_count + 1, sizeof *json_names);
    for (size_t i = 0; i < type->field_count; i++) {
        json_names[i] = type->fields[i].json_name;
    }
    ARRAY_SORT(json_names, type->field_count, str_compare_elements);
    FOR_EACH_MUTABLE(field, type->fields, type->field_count) {
        field->is_name_taken =
            !str_equal(field->name, field->json_name) &&
            ARRAY_SEARCH(&field->name, json_names, type->field_count, str_compare_elements) != NULL;
    }
}

bool protobuf_pool_link(struct protobuf_pool *pool, struct err_text *error)
{
    pool->error = error;
    if (!add_builtin_imports(pool)) {
        return false;
    }
    for (size_t i = 0; i < pool->declaration_count; i++) {
        if (!resolve_field(pool, &pool->declarations[i])) {
            return false;
        }
        pool->declarations[i].owner->field_count++;
    }
    distribute_fields(pool);
    for (struct named_type *named = pool->newest_type; named != NULL; named = named->previous) {
        struct protobuf_type *type = &named->type;
        type->is_map_entry = type->is_map_entry && type->field_count == 2 &&
                             type->fields[0].type == NULL &&
                             type->fields[0].kind != PROTOBUF_BYTES &&
                             type->fields[0].kind > PROTOBUF_FLOAT && !type->fields[1].is_repeated;
        if (!type->is_enum) {
            find_taken_names(type);
            protobuf_type_prepare(type, &pool->arena);
        }
    }
    free_parsing_state(pool);
    return true;
}

const struct protobuf_type *protobuf_pool_find(const struct protobuf_pool *pool,
                                               struct wire_bytes name)
{
    const struct named_type *found = find_type(pool, name.data, (size_t)name.size);
    return found != NULL && !found->type.is_enum ? &found->type : NULL;
}

const struct protobuf_type *protobuf_pool_last_file(const struct protobuf_pool *pool)
{
    return &pool->last_file;
}
