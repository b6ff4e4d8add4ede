#include "console/features/records/formats/protobuf_format.h"

#include <unistd.h>

#include "common/base/base64.h"
#include "common/secrets/read_file.h"
#include "console/features/records/formats/message.h"
#include "console/features/records/formats/protobuf_encoder.h"
#include "console/features/records/formats/protobuf_json.h"
#include "console/features/records/protobuf/protobuf_pool.h"
#include "console/features/records/protobuf/protobuf_text.h"
#include "console/features/records/protobuf/protoc.h"

enum { SMALLEST_TAG = 0x08, LENGTH_DELIMITED_FIELD_1 = 0x0a };

/* A registry does not say what the schema's own file is called. */
static const char root_name[] = "(schema)";

/* protoc names a file by its path below the first matching directory, without following links, and
 * its imports must use that name. Local files are compiled in the first of these ways that works.
 */
enum path_mode {
    PATHS_AS_GIVEN, /* The operator's directories are searched, and then each file's own. */
    PATHS_IN_CWD,   /* The working directory, which is protoc's default, comes between those. */
    PATHS_RESOLVED  /* Links are followed, which finds the imports beside a link's target. */
};

struct compiled {
    bool is_local; /* The files are not those that the records' indexes refer to. */
    enum path_mode path_mode;
    struct err_text first_error; /* That of PATHS_AS_GIVEN. */
    struct protobuf_pool *pool;
    struct protoc *protoc;
    struct bytes descriptors; /* A FileDescriptorSet of the files that need no compiling. */
};

/* Field 1 is the name in a FileDescriptorProto, and a file in a FileDescriptorSet. */
static void put_field_1(struct bytes *out, struct wire_bytes data)
{
    static const struct protobuf_field field = {.number = 1, .kind = PROTOBUF_BYTES};
    protobuf_field_append(&field, &(struct protobuf_value){.bytes = data}, 1, out);
}

/* Text that declares anything has characters that base64 lacks. */
static bool is_descriptor(const char *text)
{
    size_t size = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=");
    return size > 0 && size % 4 == 0 && text[size] == '\0';
}

/* Adds a file to a set. A second name field overrides the one that the file was registered with. */
static bool add_descriptor(struct bytes *set, const char *name, const char *base64)
{
    LOCAL_BYTES(file);
    if (!base64_append_decoded(&file, base64)) {
        return false;
    }
    put_field_1(&file, message_text_bytes(name));
    put_field_1(set, bytes_view(&file));
    return true;
}

/* Waits for protoc, if it was started, and builds the pool. */
static enum err finish(struct compiled *c, bool keeps_descriptors, int64_t now_ms,
                       struct err_text *error)
{
    if (c->protoc != NULL) {
        LOCAL_BYTES(output);
        enum err e = protoc_poll(c->protoc, now_ms, &output, error);
        c->descriptors.size = e == ERR_NONE && !keeps_descriptors ? 0 : c->descriptors.size;
        bytes_append(&c->descriptors, output.data, output.size);
        RETURN_IF_ERROR(e);
        RELEASE_AND_NULL(protoc_free, c->protoc);
    }
    c->pool = protobuf_pool_new();
    bool valid = protobuf_pool_add_set(c->pool, bytes_view(&c->descriptors), error) &&
                 protobuf_pool_link(c->pool, error);
    bytes_free(&c->descriptors);
    return valid ? ERR_NONE : ERR_INVALID;
}

static bool start_source(struct compiled *c, const struct schema_source *source, int64_t now_ms,
                         struct err_text *error)
{
    struct protoc_text texts[SCHEMA_MAX_FILES];
    struct protoc_input input = {
        .texts = texts, .files = (const char *[]){root_name}, .file_count = 1};
    for (int i = 0; i < source->file_count; i++) {
        const char *name = i == source->file_count - 1 ? root_name : source->files[i].name;
        if (!is_descriptor(source->files[i].text)) {
            texts[input.text_count++] = (struct protoc_text){name, source->files[i].text};
        } else if (!add_descriptor(&c->descriptors, name, source->files[i].text)) {
            return ERR_FAIL(error, false,
                            "%.100s is neither .proto text nor a descriptor in base64", name);
        }
    }
    input.descriptors = bytes_view(&c->descriptors);
    return input.text_count == 0 || (c->protoc = protoc_start(&input, now_ms, error)) != NULL;
}

static enum err compile(void **state, const struct schema_source *source, int64_t now_ms,
                        struct err_text *error)
{
    if (*state == NULL) {
        *state = mem_zalloc(sizeof(struct compiled));
        if (!start_source(*state, source, now_ms, error)) {
            return ERR_INVALID;
        }
    }
    return finish(*state, false, now_ms, error);
}

static const char *spell_path(enum path_mode mode, const char *path, struct arena *arena,
                              struct err_text *error)
{
    AUTO_FREE char *resolved = realpath(path, NULL);
    if (resolved == NULL) {
        return ERR_FAIL(error, NULL, "cannot read %s: %s", path, strerror(errno));
    }
    if (mode != PATHS_RESOLVED) { /* protoc would take "-a.proto" for an option. */
        return path[0] == '/' ? path : arena_printf(arena, "./%s", path);
    }
    path = arena_strdup(arena, resolved);
    /* The links of a Kubernetes volume lead into a directory such as "..2026_01_31_12_00_00.1".
     * With that in its name, protoc would take a file and its import for two files. */
    char *version = strstr(resolved, "/..");
    if (version != NULL) {
        const char *rest = version + 1 + strcspn(version + 1, "/");
        memmove(version, rest, strlen(rest) + 1);
        path = access(resolved, F_OK) == 0 ? arena_strdup(arena, resolved) : path;
    }
    return path;
}

/* Like protoc, this takes a file that does not exist for an import name. */
static const char *find_file(const char *name, struct setting_list search, struct arena *arena)
{
    for (size_t i = 0; i < search.count && access(name, F_OK) != 0; i++) {
        const char *path = arena_printf(arena, "%s/%s", search.items[i], name);
        if (access(path, F_OK) == 0) {
            return path;
        }
    }
    return name;
}

static bool read_descriptor_set(struct compiled *c, const char *path, struct err_text *error)
{
    AUTO_FREE char *data = NULL;
    size_t size;
    if (file_read(path, &data, &size, error) != ERR_NONE) {
        return false;
    }
    if (size == 0 || data[0] != LENGTH_DELIMITED_FIELD_1) {
        return ERR_FAIL(error, false,
                        "%s is not a descriptor set, and its name does not end in .proto", path);
    }
    bytes_append(&c->descriptors, data, size);
    return true;
}

/* protoc reads the file itself, but its messages would not name a wrong encoding. */
static bool is_text(const char *path, struct err_text *error)
{
    AUTO_FREE char *data = NULL;
    enum err e = file_read_text(path, TEXT_FILE_SCHEMA, &data, error);
    return e != ERR_INVALID && e != ERR_TOO_LARGE;
}

static bool start_files(struct compiled *c, struct setting_list files, struct setting_list search,
                        struct arena *arena, int64_t now_ms, struct err_text *error)
{
    const char **sources = arena_array(arena, files.count, sizeof *sources);
    const char **directories =
        arena_array(arena, search.count + 1 + files.count, sizeof *directories);
    struct protoc_input input = {.directories = directories, .files = sources};
    for (size_t i = 0; i < search.count; i++) {
        const char *directory = spell_path(c->path_mode, search.items[i], arena, error);
        if (directory == NULL) {
            return false;
        }
        directories[input.directory_count++] = directory;
    }
    if (c->path_mode == PATHS_IN_CWD) {
        directories[input.directory_count++] = ".";
    }
    for (size_t i = 0; i < files.count; i++) {
        const char *extension = strrchr(files.items[i], '.');
        const char *path =
            spell_path(c->path_mode, find_file(files.items[i], search, arena), arena, error);
        if (path != NULL && extension != NULL && strcmp(extension, ".proto") == 0) {
            if (!is_text(path, error)) {
                return false;
            }
            sources[input.file_count++] = path;
            directories[input.directory_count++] =
                arena_printf(arena, "%.*s/", (int)(strrchr(path, '/') - path), path);
        } else if (path == NULL || !read_descriptor_set(c, path, error)) {
            return false;
        }
    }
    input.descriptors = bytes_view(&c->descriptors);
    return input.file_count == 0 || (c->protoc = protoc_start(&input, now_ms, error)) != NULL;
}

enum err protobuf_format_compile_files(void **state, struct setting_list files,
                                       struct setting_list directories, int64_t now_ms,
                                       struct err_text *error)
{
    if (files.count == 0) {
        return ERR_FAIL(error, ERR_INVALID,
                        "a message is named but no file defines it; use --proto-file FILE");
    }
    LOCAL_ARENA(arena);
    struct compiled *c = *state;
    if (c == NULL) {
        c = *state = mem_zalloc(sizeof *c);
        c->is_local = true;
        if (!start_files(c, files, directories, &arena, now_ms, error)) {
            return ERR_INVALID;
        }
    }
    enum err e = finish(c, true, now_ms, error);
    if (e != ERR_INVALID || c->protoc == NULL) {
        return e;
    }
    if (c->path_mode == PATHS_AS_GIVEN) {
        c->first_error = *error;
    } else if (c->path_mode == PATHS_RESOLVED) {
        return ERR_FAIL(error, e, "%s", c->first_error.text);
    }
    RELEASE_AND_NULL(protoc_free, c->protoc);
    c->descriptors.size = 0;
    c->path_mode++;
    return start_files(c, files, directories, &arena, now_ms, error) ? ERR_BUSY : ERR_INVALID;
}

/* Returns the nested message at an index, or NULL. A map implies a nested type for its entries.
 * Serializers that work from a descriptor count those, and serializers that work from text do not.
 * A registry that reorders the text also moves them, which leaves a sole message unambiguous. */
static const struct protobuf_type *nested_message(const struct protobuf_type *outer, int64_t index)
{
    if (index < 0 || (uint64_t)index >= outer->nested_count) {
        return NULL;
    }
    if (!outer->nested[index]->is_map_entry) {
        return outer->nested[index];
    }
    const struct protobuf_type *declared = NULL;
    int64_t count = 0;
    for (size_t i = 0; i < outer->nested_count && count <= index; i++) {
        if (!outer->nested[i]->is_map_entry) {
            declared = outer->nested[i];
            count++;
        }
    }
    return count == 1 || count > index ? declared : NULL;
}

/* Reads Confluent's message indexes. Returns their message, or NULL. */
static const struct protobuf_type *take_indexes(const struct protobuf_type *file,
                                                struct wire_in *in)
{
    int64_t count = wire_get_varint(in);
    const struct protobuf_type *type = count == 0 ? nested_message(file, 0) : file;
    in->error = count < 0 ? ERR_CORRUPT : in->error;
    for (int64_t i = 0; i < count && in->error == ERR_NONE; i++) {
        int64_t index = wire_get_varint(in);
        type = type != NULL ? nested_message(type, index) : NULL;
    }
    return in->error == ERR_NONE ? type : NULL;
}

/* Returns the number of messages with a simple name, and stores one. A message hides those of the
 * same name that are nested more deeply. */
static int find_simple_name(const struct protobuf_type *outer, struct wire_str name,
                            const struct protobuf_type **found)
{
    int count = 0;
    for (size_t i = 0; i < outer->nested_count; i++) {
        const char *dot = strrchr(outer->nested[i]->name, '.');
        if (wire_str_is(name, dot != NULL ? dot + 1 : outer->nested[i]->name)) {
            *found = outer->nested[i];
            return 1;
        }
        count += find_simple_name(outer->nested[i], name, found);
    }
    return count;
}

/* Reads Apicurio's type reference, if there is one: a length-delimited message whose field 1 is a
 * simple name. Returns as find_simple_name() does. */
static int take_type_reference(const struct protobuf_type *file, struct wire_in *in,
                               const struct protobuf_type **found)
{
    struct wire_in rest = *in;
    uint64_t size = wire_get_uvarint(&rest);
    size_t left = wire_in_left(&rest);
    bool has_tag = wire_get_i8(&rest) == LENGTH_DELIMITED_FIELD_1;
    uint64_t name_size = wire_get_uvarint(&rest);
    if (rest.error != ERR_NONE || !has_tag || name_size > wire_in_left(&rest) ||
        size != left - wire_in_left(&rest) + name_size) {
        return 0;
    }
    struct wire_str name = {(const char *)wire_get_raw(&rest, (size_t)name_size),
                            (int32_t)name_size};
    int count = find_simple_name(file, name, found);
    *in = count > 0 ? rest : *in;
    return count;
}

/* Reads what follows a schema id. Returns false if that does not try to name one message. Otherwise
 * `type` is the message, or NULL if the file lacks it. */
static bool take_framing(const struct protobuf_type *file, struct wire_in *in,
                         const struct protobuf_type **type)
{
    int count = take_type_reference(file, in, type);
    if (count > 0) {
        *type = count == 1 ? *type : NULL;
        return count == 1;
    }
    struct wire_in rest = *in;
    *type = take_indexes(file, &rest);
    /* No message starts like a count of up to three indexes. */
    if (*type == NULL && (wire_in_left(in) == 0 || in->at[0] >= SMALLEST_TAG)) {
        *type = nested_message(file, 0);
        return false;
    }
    *in = rest;
    take_type_reference(file, in, &(const struct protobuf_type *){NULL});
    return true;
}

static const struct protobuf_type *find_message(const struct compiled *c, const char *name,
                                                struct err_text *error)
{
    const struct protobuf_type *file = protobuf_pool_last_file(c->pool);
    const struct protobuf_type *type = protobuf_pool_find(c->pool, message_text_bytes(name));
    err_set(type == NULL ? error : NULL,
            "there is no message \"%s\"; give --value-message or --key-message a full name%s%s",
            name, file->nested_count > 0 ? ", such as " : "",
            file->nested_count > 0 ? file->nested[0]->name : "");
    return type;
}

/* Returns the message type of `data`, and stores the message's bytes, which follow any framing. */
static const struct protobuf_type *select_message(const struct compiled *c,
                                                  const struct schema_data *data,
                                                  struct wire_bytes *bytes, struct err_text *error)
{
    bool in_header = data->header_rest.size >= 0;
    struct wire_bytes frame = in_header ? data->header_rest : data->payload;
    struct wire_in in = wire_in_of(frame.data, (size_t)frame.size);
    const struct protobuf_type *type = NULL;
    bool is_named = data->has_id && take_framing(protobuf_pool_last_file(c->pool), &in, &type);
    if (in.error != ERR_NONE) {
        return ERR_FAIL(error, NULL, "the message indexes after the schema id are malformed");
    }
    *bytes = in_header ? data->payload : (struct wire_bytes){in.at, (int32_t)wire_in_left(&in)};
    if (data->message != NULL && (c->is_local || (!is_named && data->message[0] != '\0'))) {
        return find_message(c, data->message, error);
    }
    err_set(type == NULL ? error : NULL, "%s",
            is_named
                ? "the schema has no message at the record's indexes"
                : "the record does not identify one message; use --value-message or --key-message");
    return type;
}

static enum err decode(const void *state, const struct schema_data *data, struct bytes *out,
                       bool *is_approximate, struct err_text *error)
{
    const struct compiled *c = state;
    struct wire_bytes bytes;
    const struct protobuf_type *type = select_message(c, data, &bytes, error);
    return type == NULL ? ERR_CORRUPT
                        : protobuf_json_decode(c->pool, type, bytes, out, is_approximate, error);
}

static const char *type_name(const void *state, const struct schema_data *data)
{
    struct wire_bytes unused;
    const struct protobuf_type *type = select_message(state, data, &unused, NULL);
    return type != NULL ? type->name : NULL;
}

static int32_t framing_size(const void *state, const struct schema_data *data)
{
    struct wire_bytes bytes = data->payload;
    select_message(state, data, &bytes, NULL);
    return data->payload.size - bytes.size;
}

/* Appends the indexes of `type`, and returns their number. Returns 0 if it is not in `outer`, or if
 * deserializers would disagree, as nested_message() explains. */
static int put_indexes(const struct protobuf_type *outer, const struct protobuf_type *type,
                       struct wire_out *out)
{
    size_t start = out->bytes.size;
    for (size_t i = 0; i < outer->nested_count && !outer->nested[i]->is_map_entry; i++) {
        wire_put_varint(out, (int64_t)i);
        int count = put_indexes(outer->nested[i], type, out);
        if (count > 0 || outer->nested[i] == type) {
            return count + 1;
        }
        out->bytes.size = start;
    }
    return 0;
}

static bool put_framing(const void *state, const char *message, struct wire_out *out,
                        struct err_text *error)
{
    const struct compiled *c = state;
    const struct protobuf_type *file = protobuf_pool_last_file(c->pool);
    bool is_named = message != NULL && message[0] != '\0';
    if (!is_named && file->nested_count != 1) {
        return ERR_FAIL(error, false,
                        "it has %zu messages; name one with --value-message or --key-message",
                        file->nested_count);
    }
    const struct protobuf_type *type = is_named ? find_message(c, message, error) : file->nested[0];
    if (type == NULL) {
        return false;
    }
    LOCAL_WIRE_OUT(indexes);
    int count = put_indexes(file, type, &indexes);
    if (count == 0) {
        return ERR_FAIL(error, false,
                        "%.100s is imported or follows a map, so deserializers do not agree on its "
                        "index; edit a copy of a record instead",
                        type->name);
    }
    if (type != file->nested[0]) { /* A single zero stands for the first message. */
        wire_put_varint(out, count);
    }
    wire_put_raw(out, indexes.bytes.data, indexes.bytes.size);
    return true;
}

static bool encode(const void *state, const struct schema_data *data, struct wire_bytes json,
                   struct wire_out *out, struct err_text *error)
{
    const struct compiled *c = state;
    struct wire_bytes unused;
    const struct protobuf_type *type = select_message(c, data, &unused, error);
    return type != NULL &&
           protobuf_encoder_append(c->pool, type, json, data->skips_validation, &out->bytes, error);
}

static const char *describe(const void *state, const struct schema_source *source,
                            const struct schema_data *data, struct bytes *text,
                            struct err_text *error)
{
    struct wire_bytes unused;
    const struct protobuf_type *type = select_message(state, data, &unused, error);
    bool is_readable = source->file_count > 0 && ARRAY_ALL(file, source->files, source->file_count,
                                                           !is_descriptor(file->text));
    if (type != NULL && !is_readable) {
        protobuf_text_append(type, text);
    }
    return type != NULL ? type->name : NULL;
}

static size_t memory_bytes(const void *state)
{
    return protobuf_pool_bytes(((const struct compiled *)state)->pool);
}

static void free_compiled(void *state)
{
    struct compiled *c = state;
    if (c != NULL) {
        protobuf_pool_free(c->pool);
        protoc_free(c->protoc);
        bytes_free(&c->descriptors);
        mem_free(c);
    }
}

const struct schema_format protobuf_format = {.type = "PROTOBUF",
                                              .title = "Protobuf",
                                              .decodes_with_schema = true,
                                              .fallback_query = "format=serialized",
                                              .compile = compile,
                                              .decode = decode,
                                              .type_name = type_name,
                                              .encode = encode,
                                              .framing_size = framing_size,
                                              .put_framing = put_framing,
                                              .describe = describe,
                                              .memory_bytes = memory_bytes,
                                              .free = free_compiled};
