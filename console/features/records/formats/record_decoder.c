#include "console/features/records/formats/record_decoder.h"

#include "console/features/records/formats/format.h"
#include "console/features/records/formats/protobuf_format.h"
#include "console/features/records/formats/schema_registry.h"

enum {
    MAGIC_ID = 0,
    MAGIC_GUID = 1,
    /* Other binary data can resemble an id, and must not cause a request for every record. Keys and
     * values each have this many, so that binary keys do not keep values from being decoded. */
    MAX_SCHEMAS = 1000,
    MAX_TYPE_BYTES = 1024, /* Each record on the screen holds a copy of the name. */
    MAX_CACHED_BYTES = 64 << 20
};

struct schema_name {
    int32_t id;
    struct uuid guid;
    const char *subject;    /* SUBJECT[:VERSION] instead of an id or a GUID, or "". */
    enum message_part part; /* The subject, and so the meaning of an id, depends on this. */
};

enum stage { FETCH, COMPILE, FETCH_FALLBACK, COMPILE_FALLBACK, READY, FAILED };

struct schema {
    struct schema_name name;
    enum stage stage;
    struct schema_source source;
    struct schema_source fallback; /* See fallback_query in schema_format.h. */
    const struct schema_format *format;
    void *compiled;
    size_t cached_bytes;
    enum err error;
    struct err_text error_text;
    int64_t retry_at_ms;
};

struct record_decoder {
    struct arena arena;
    const struct settings *settings;
    struct schema_registry *registry;
    const char *subjects[MESSAGE_PART_COUNT];
    const char *local_messages[MESSAGE_PART_COUNT];
    struct schema local; /* The files of protobuf.files. */
    struct schema *schemas[MESSAGE_PART_COUNT][MAX_SCHEMAS];
    int schema_counts[MESSAGE_PART_COUNT];
    size_t cached_bytes;
    bool encodes;
    bool skips_validation;
    struct schema *loading;
    /* Failures expire only between records. Otherwise a record whose two schemas each take long to
     * fail would never be finished. */
    int32_t record_partition;
    int64_t record_offset;
    int64_t record_started_ms;
    struct bytes decoded[MESSAGE_PART_COUNT];
    struct bytes definition;
    struct schema_file definition_file;
};

/* Reads entries of the form [TOPIC=]MESSAGE. One for the topic takes precedence. */
static const char *find_local_message(struct setting_list entries, const char *topic)
{
    const char *message = NULL;
    for (size_t i = 0; i < entries.count; i++) {
        const char *entry = entries.items[i];
        size_t size = strcspn(entry, "=");
        if (entry[size] == '\0') {
            message = entry;
        } else if (size == strlen(topic) && strncmp(entry, topic, size) == 0) {
            return entry + size + 1;
        }
    }
    return message;
}

struct record_decoder *record_decoder_new(const struct settings *settings, const char *topic,
                                          int64_t timeout_ms)
{
    struct record_decoder *d = mem_zalloc(sizeof *d);
    d->settings = settings;
    d->registry = schema_registry_new(settings, timeout_ms);
    d->local = (struct schema){.stage = COMPILE, .format = &protobuf_format};
    for (enum message_part part = 0; part < MESSAGE_PART_COUNT && settings != NULL; part++) {
        const char *name = message_part_name(part);
        d->subjects[part] = arena_printf(&d->arena, "%s-%s", topic, name);
        d->local_messages[part] = find_local_message(
            settings_list(settings, arena_printf(&d->arena, "protobuf.%s.message", name)), topic);
    }
    /* Files without any message would be ignored. An empty name makes each value report that. */
    if (settings != NULL && settings_list(settings, "protobuf.files").count > 0 &&
        settings_list(settings, "protobuf.key.message").count == 0 &&
        settings_list(settings, "protobuf.value.message").count == 0) {
        d->local_messages[MESSAGE_VALUE] = "";
    }
    return d;
}

void record_decoder_skip_validation(struct record_decoder *d)
{
    d->skips_validation = true;
}

static void free_compiled(struct schema *s)
{
    if (s->compiled != NULL) {
        s->format->free(s->compiled);
        s->compiled = NULL;
    }
}

static void clear_schema(struct record_decoder *d, struct schema *s)
{
    free_compiled(s);
    arena_free(&s->source.arena);
    arena_free(&s->fallback.arena);
    d->cached_bytes -= s->cached_bytes;
    *s = s == &d->local ? (struct schema){.stage = COMPILE, .format = s->format}
                        : (struct schema){.name = s->name};
}

void record_decoder_free(struct record_decoder *d)
{
    if (d == NULL) {
        return;
    }
    schema_registry_free(d->registry);
    clear_schema(d, &d->local);
    for (enum message_part part = 0; part < MESSAGE_PART_COUNT; part++) {
        for (int i = 0; i < d->schema_counts[part]; i++) {
            clear_schema(d, d->schemas[part][i]);
        }
        bytes_free(&d->decoded[part]);
    }
    bytes_free(&d->definition);
    arena_free(&d->arena);
    mem_free(d);
}

static enum err fetch(struct record_decoder *d, struct schema *s, int64_t now_ms,
                      struct err_text *error)
{
    char guid[MESSAGE_GUID_BYTES];
    struct schema_request request = {s->name.id, message_format_guid(&s->name.guid, guid),
                                     d->subjects[s->name.part], .is_for_encoding = d->encodes};
    AUTO_FREE char *subject = mem_strdup(s->name.subject);
    char *colon = strrchr(subject, ':');
    if (subject[0] != '\0') {
        request.subject = subject;
        request.version = "latest";
    }
    if (colon != NULL && str_parse_unsigned(colon + 1, INT32_MAX, &(int64_t){0})) {
        *colon = '\0';
        request.version = colon + 1;
    }
    if (s->stage == FETCH_FALLBACK) {
        request.query = s->format->fallback_query;
        return schema_registry_fetch(d->registry, &request, now_ms, &s->fallback, error);
    }
    enum err e = schema_registry_fetch(d->registry, &request, now_ms, &s->source, error);
    if (e == ERR_NONE && (s->format = schema_format_find(s->source.type)) == NULL) {
        return ERR_FAIL(error, ERR_UNSUPPORTED, "its type %.20s is not supported", s->source.type);
    }
    return e;
}

static enum err compile(struct record_decoder *d, struct schema *s, int64_t now_ms,
                        struct err_text *error)
{
    if (s == &d->local) {
        return protobuf_format_compile_files(
            &s->compiled, settings_list(d->settings, "protobuf.files"),
            settings_list(d->settings, "protobuf.import.paths"), now_ms, error);
    }
    enum err e = s->format->compile(&s->compiled, s->stage == COMPILE ? &s->source : &s->fallback,
                                    now_ms, error);
    if (e != ERR_NONE && e != ERR_BUSY && !s->format->decodes_with_schema && !d->encodes) {
        free_compiled(s); /* The data can still be shown, without its type. */
        return ERR_NONE;
    }
    return e;
}

/* Does one step of the work on d->loading. */
static void advance(struct record_decoder *d, int64_t now_ms)
{
    struct schema *s = d->loading;
    struct err_text error;
    bool is_fetch = s->stage == FETCH || s->stage == FETCH_FALLBACK;
    enum err e = is_fetch ? fetch(d, s, now_ms, &error) : compile(d, s, now_ms, &error);
    if (e == ERR_BUSY) {
        return;
    }
    if (e == ERR_NONE) {
        s->stage = is_fetch ? s->stage + 1 : READY;
    } else {
        if (s->error == ERR_NONE) {
            s->error = e;
            s->error_text = error;
        }
        free_compiled(s);
        s->stage = s->stage == COMPILE && s != &d->local && s->format->fallback_query != NULL
                       ? FETCH_FALLBACK
                       : FAILED;
        s->retry_at_ms = now_ms + SCHEMA_RETRY_MS;
    }
    if (s->stage >= READY) {
        arena_free(&s->fallback.arena);
        s->cached_bytes = s->source.arena.used_bytes +
                          (s->compiled != NULL ? s->format->memory_bytes(s->compiled) : 0);
        d->cached_bytes += s->cached_bytes;
        d->loading = NULL;
    }
}

static enum err load(struct record_decoder *d, struct schema *s, int64_t now_ms,
                     struct err_text *error)
{
    if (s->stage == FAILED && s->retry_at_ms <= d->record_started_ms) {
        clear_schema(d, s);
    }
    if (s->stage < READY && d->loading == NULL) {
        if (d->cached_bytes >= MAX_CACHED_BYTES) {
            return ERR_FAIL(error, ERR_TOO_LARGE,
                            "the records' schemas exceed %d MiB; read a smaller range",
                            MAX_CACHED_BYTES >> 20);
        }
        d->loading = s;
    }
    if (s->stage < READY) {
        advance(d, now_ms);
    }
    if (s->stage == FAILED) {
        *error = s->error_text;
    }
    return s->stage == READY ? ERR_NONE : s->stage == FAILED ? s->error : ERR_BUSY;
}

/* Reads an id or a GUID from the start of `bytes`, and removes it. */
static bool take_name(struct wire_bytes *bytes, struct schema_name *name)
{
    if (bytes->size <= 0) {
        return false;
    }
    struct wire_in in = wire_in_of(bytes->data, (size_t)bytes->size);
    int8_t magic = wire_get_i8(&in);
    int32_t id = magic == MAGIC_ID ? wire_get_i32(&in) : 0;
    struct uuid guid = magic == MAGIC_GUID ? wire_get_uuid(&in) : uuid_zero();
    if (in.error != ERR_NONE || (id <= 0 && uuid_is_zero(&guid))) {
        return false;
    }
    name->id = id;
    name->guid = guid;
    *bytes = (struct wire_bytes){in.at, (int32_t)wire_in_left(&in)};
    return true;
}

/* Returns the value of the last such header, as Confluent's Java deserializers do, or null. */
static struct wire_bytes find_id_header(const struct message *m, enum message_part part)
{
    const char *name = part == MESSAGE_KEY ? "__key_schema_id" : "__value_schema_id";
    for (int32_t i = m->header_count - 1; i >= 0; i--) {
        if (wire_str_equal(m->headers[i].key, wire_str(name))) {
            return m->headers[i].value;
        }
    }
    return message_text_bytes(NULL);
}

enum schema_framing record_decoder_find_id(const struct message *m, enum message_part part,
                                           struct schema_id *out)
{
    struct schema_name name = {0};
    struct wire_bytes header = find_id_header(m, part);
    struct wire_bytes data = part == MESSAGE_KEY ? m->key.raw : m->value.raw;
    enum schema_framing framing = take_name(&header, &name)  ? SCHEMA_FRAMING_HEADER
                                  : !take_name(&data, &name) ? SCHEMA_FRAMING_NONE
                                  : name.id > 0              ? SCHEMA_FRAMING_ID
                                                             : SCHEMA_FRAMING_GUID;
    *out = (struct schema_id){name.id, name.guid};
    return framing;
}

static struct schema *find_or_add_schema(struct record_decoder *d, const struct schema_name *name)
{
    struct schema **schemas = d->schemas[name->part];
    int *count = &d->schema_counts[name->part];
    for (int i = 0; i < *count; i++) {
        if (schemas[i]->name.id == name->id && uuid_equal(&schemas[i]->name.guid, &name->guid) &&
            str_equal(schemas[i]->name.subject, name->subject)) {
            return schemas[i];
        }
    }
    if (*count == MAX_SCHEMAS) {
        return NULL;
    }
    struct schema *s = schemas[(*count)++] = arena_alloc(&d->arena, sizeof *s);
    s->name = *name;
    s->name.subject = arena_strdup(&d->arena, name->subject);
    return s;
}

struct lookup {
    struct schema_name name;
    struct schema_data data;
    struct schema *schema; /* NULL if there is none. */
};

static void wrap_error(const struct record_decoder *d, const struct lookup *l, const char *context,
                       struct err_text *error)
{
    char guid[MESSAGE_GUID_BYTES];
    if (l->schema == &d->local) {
        err_wrap(error, "%sprotobuf.files", context);
    } else if (l->name.subject[0] != '\0') {
        err_wrap(error, "%ssubject %.200s", context, l->name.subject);
    } else if (l->name.id > 0) {
        err_wrap(error, "%sschema %d", context, (int)l->name.id);
    } else {
        err_wrap(error, "%sschema %s", context, message_format_guid(&l->name.guid, guid));
    }
}

static enum err look_up(struct record_decoder *d, const struct message *m, enum message_part part,
                        int64_t now_ms, struct lookup *l, struct err_text *error)
{
    *l = (struct lookup){.name = {.subject = "", .part = part},
                         .data = {.payload = part == MESSAGE_KEY ? m->key.raw : m->value.raw,
                                  .header_rest = find_id_header(m, part),
                                  .message = d->local_messages[part]}};
    if (l->data.payload.size < 0) {
        return ERR_NONE;
    }
    if (m->partition != d->record_partition || m->offset != d->record_offset) {
        d->record_partition = m->partition;
        d->record_offset = m->offset;
        d->record_started_ms = now_ms;
    }
    bool in_header = take_name(&l->data.header_rest, &l->name);
    l->data.header_rest = in_header ? l->data.header_rest : message_text_bytes(NULL);
    l->data.has_id = in_header || take_name(&l->data.payload, &l->name);
    enum err e = ERR_NONE;
    if (l->data.has_id && d->registry != NULL) {
        l->schema = find_or_add_schema(d, &l->name);
        if (l->schema == NULL) {
            return ERR_FAIL(error, ERR_TOO_LARGE,
                            "the %ss name more than %d schemas; read a smaller range",
                            message_part_name(part), MAX_SCHEMAS);
        }
    } else if (d->local_messages[part] != NULL) {
        l->schema = &d->local;
    } else if (l->data.has_id) {
        e = ERR_FAIL(error, ERR_NOT_FOUND, "no registry is configured; use --schema-registry URL");
    }
    e = l->schema != NULL ? load(d, l->schema, now_ms, error) : e;
    if (e != ERR_NONE && e != ERR_BUSY) {
        wrap_error(d, l, "", error);
    }
    /* A header leaves no doubt that the data has a schema. */
    return e == ERR_NOT_FOUND && in_header ? ERR_INVALID : e;
}

static int32_t measure_framing(const struct lookup *l)
{
    const struct schema *s = l->schema;
    return s->format->framing_size != NULL ? s->format->framing_size(s->compiled, &l->data) : 0;
}

static struct wire_bytes find_type(const struct schema *s, const struct schema_data *data)
{
    const char *name = s->compiled != NULL ? s->format->type_name(s->compiled, data) : NULL;
    return message_text_bytes(
        name != NULL && strnlen(name, MAX_TYPE_BYTES + 1) <= MAX_TYPE_BYTES ? name : "");
}

static struct message_field *field_of(struct message *m, enum message_part part)
{
    return part == MESSAGE_KEY ? &m->key : &m->value;
}

enum err record_decoder_decode(struct record_decoder *d, struct message *m, enum message_part part,
                               int64_t now_ms, struct err_text *error)
{
    struct lookup l;
    enum err e = look_up(d, m, part, now_ms, &l, error);
    if (e != ERR_NONE || l.schema == NULL) {
        return e;
    }
    struct bytes *json = &d->decoded[part];
    bool is_approximate = false;
    e = l.schema->format->decode(l.schema->compiled, &l.data, json, &is_approximate, error);
    if (e != ERR_NONE) {
        wrap_error(d, &l,
                   part == MESSAGE_KEY ? "cannot read the key with "
                                       : "cannot read the value with ",
                   error);
        return e;
    }
    struct message_field *field = field_of(m, part);
    field->prefix_size = field->raw.size - l.data.payload.size + measure_framing(&l);
    field->schema_id = l.name.id;
    field->schema_guid = l.name.guid;
    field->decoded = bytes_view(json);
    field->type = find_type(l.schema, &l.data);
    field->is_approximate = is_approximate;
    return ERR_NONE;
}

enum err record_decoder_describe(struct record_decoder *d, const struct message *m,
                                 enum message_part part, int64_t now_ms, struct record_schema *out,
                                 struct err_text *error)
{
    struct lookup l;
    enum err e = look_up(d, m, part, now_ms, &l, error);
    const struct schema *s = l.schema;
    *out = (struct record_schema){.id = l.name.id};
    message_format_guid(&l.name.guid, out->guid);
    if (s == NULL || e == ERR_BUSY) {
        return e;
    }
    out->format = s->format;
    out->rules = s->source.rules;
    out->files = s->source.files;
    out->file_count = s->source.file_count;
    if (e != ERR_NONE || s->format->describe == NULL) {
        return e;
    }
    d->definition.size = 0;
    out->message = s->format->describe(s->compiled, &s->source, &l.data, &d->definition, error);
    if (d->definition.size > 0) {
        d->definition_file = (struct schema_file){"", (const char *)d->definition.data};
        out->files = &d->definition_file;
        out->file_count = 1;
    }
    if (out->message == NULL) {
        wrap_error(d, &l, "", error);
        return ERR_CORRUPT;
    }
    return ERR_NONE;
}

/* Finds a schema by the operator's name for it, and writes Confluent's prefix, which `l` then
 * points into. */
static enum err build_prefix(struct record_decoder *d, const char *schema, int64_t now_ms,
                             struct lookup *l, struct wire_out *out, struct err_text *error)
{
    int64_t id = 0;
    bool is_id = str_parse_unsigned(schema, INT32_MAX, &id) && id > 0;
    l->name.id = is_id ? (int32_t)id : 0;
    l->name.subject = is_id ? "" : str_equal(schema, "latest") ? d->subjects[l->name.part] : schema;
    struct schema *s = l->schema = find_or_add_schema(d, &l->name);
    if (s == NULL) {
        return ERR_FAIL(error, ERR_TOO_LARGE, "the input names more than %d schemas; split it",
                        MAX_SCHEMAS);
    }
    RETURN_IF_ERROR(load(d, s, now_ms, error));
    l->name.id = is_id ? l->name.id : s->source.id;
    if (l->name.id <= 0) {
        return ERR_FAIL(error, ERR_INVALID,
                        "the registry did not return its id; give the id instead");
    }
    wire_put_i8(out, MAGIC_ID);
    wire_put_i32(out, l->name.id);
    size_t start = out->bytes.size;
    if (s->format->put_framing != NULL &&
        !s->format->put_framing(s->compiled, d->local_messages[l->name.part], out, error)) {
        return ERR_INVALID;
    }
    l->data = (struct schema_data){
        .payload = {out->bytes.data + start, (int32_t)(out->bytes.size - start)},
        .header_rest.size = -1,
        .has_id = true};
    return ERR_NONE;
}

static enum err check_prefix(const struct lookup *l, const struct message_field *field,
                             struct err_text *error)
{
    const char *name = message_part_name(l->name.part);
    if (l->schema == NULL) {
        return ERR_FAIL(error, ERR_INVALID,
                        "the %s was decoded with local files; give the same --proto-file and "
                        "--%s-message",
                        name, name);
    }
    if (measure_framing(l) != l->data.payload.size ||
        (field->schema_id != 0 && field->schema_id != l->name.id)) {
        return ERR_FAIL(
            error, ERR_INVALID,
            "\"%s_prefix_hex\" does not fit the schema id; to change the schema, add \"%s_schema\"",
            name, name);
    }
    return ERR_NONE;
}

/* Another registry, or another --value-message, can give the same prefix another meaning. `field`
 * is the input, for which `l` was looked up, and `encoded` is its result with the prefix. */
static enum err check_type(const struct lookup *l, const struct message_field *field,
                           struct wire_bytes encoded, struct err_text *error)
{
    struct schema_data data = l->data;
    int32_t id_size = field->raw.size - l->data.payload.size;
    data.payload = (struct wire_bytes){encoded.data + id_size, encoded.size - id_size};
    struct wire_bytes type = find_type(l->schema, &data);
    if (field->type.size == 0 || bytes_equal(type, field->type)) {
        return ERR_NONE;
    }
    return ERR_FAIL(error, ERR_INVALID,
                    "it would get the type \"%.*s\" instead of \"%.*s\"; use the registry or the "
                    "files that decoded it, or remove \"%s_type\"",
                    MIN(type.size, 100), (const char *)type.data, MIN(field->type.size, 100),
                    (const char *)field->type.data, message_part_name(l->name.part));
}

/* Returns ERR_NONE unless a serializer would do more with the value than to encode it. */
static enum err check_rules(const struct schema *s, struct err_text *error)
{
    return s->source.write_rule == NULL
               ? ERR_NONE
               : ERR_FAIL(error, ERR_UNSUPPORTED,
                          "%.250s, which the console cannot apply; produce new records with a "
                          "serializer that supports the rule",
                          s->source.write_rule);
}

static enum err encode_field(struct record_decoder *d, struct message *m, enum message_part part,
                             const char *schema, int64_t now_ms, struct arena *arena,
                             struct err_text *error)
{
    struct message_field *field = field_of(m, part);
    struct wire_bytes json = message_field_content(field);
    struct lookup l = {.name.part = part};
    LOCAL_WIRE_OUT(out);
    enum err e = ERR_NONE;
    if (schema == NULL) {
        RETURN_IF_ERROR(look_up(d, m, part, now_ms, &l, error));
        RETURN_IF_ERROR(check_prefix(&l, field, error));
        wire_put_raw(&out, field->raw.data, (size_t)field->raw.size);
    } else if (d->registry == NULL) {
        return ERR_FAIL(error, ERR_INVALID, "no registry is configured; use --schema-registry URL");
    } else if (find_id_header(m, part).size >= 0) {
        return ERR_FAIL(error, ERR_INVALID,
                        "the header __%s_schema_id already names a schema; remove it",
                        message_part_name(part));
    } else {
        e = build_prefix(d, schema, now_ms, &l, &out, error);
    }
    l.data.skips_validation = d->skips_validation;
    int32_t prefix_size = (int32_t)out.bytes.size;
    e = e == ERR_NONE ? check_rules(l.schema, error) : e;
    if (e == ERR_NONE &&
        !l.schema->format->encode(l.schema->compiled, &l.data, json, &out, error)) {
        e = ERR_INVALID;
    }
    struct wire_bytes raw = {0};
    if (e == ERR_NONE) {
        raw = (struct wire_bytes){arena_dup(arena, out.bytes.data, out.bytes.size),
                                  (int32_t)out.bytes.size};
        e = schema == NULL ? check_type(&l, field, raw, error) : ERR_NONE;
    }
    if (e == ERR_NONE) {
        *field = (struct message_field){.raw = raw,
                                        .decoded = json,
                                        .schema_id = l.name.id,
                                        .schema_guid = l.name.guid,
                                        .prefix_size = prefix_size};
    } else if (e != ERR_BUSY) {
        wrap_error(d, &l,
                   part == MESSAGE_KEY ? "cannot encode the key with "
                                       : "cannot encode the value with ",
                   error);
    }
    return e;
}

/* Returns true if the field's bytes decode to its JSON, apart from white space, which the record
 * editor changes. The schema must have been loaded. */
static bool is_unedited(struct record_decoder *d, struct message m, enum message_part part,
                        int64_t now_ms)
{
    LOCAL_BYTES(given);
    LOCAL_BYTES(decoded);
    struct err_text error;
    record_format_indent(field_of(&m, part)->decoded, &given);
    if (record_decoder_decode(d, &m, part, now_ms, &error) != ERR_NONE) {
        return false;
    }
    record_format_indent(field_of(&m, part)->decoded, &decoded);
    return bytes_equal(bytes_view(&given), bytes_view(&decoded));
}

/* Keeps the original bytes of a field whose JSON would encode to another value. For example, 19.90
 * does not show a Protobuf Decimal's precision. The JSON is still encoded, for the usual checks. */
static enum err restore_field(struct record_decoder *d, struct message *m, enum message_part part,
                              int64_t now_ms, struct arena *arena, struct err_text *error)
{
    struct message_field *field = field_of(m, part);
    const char *name = message_part_name(part);
    if (field->decoded.size > 0 && field->raw.size > field->prefix_size) {
        struct message encoded = *m;
        field_of(&encoded, part)->raw.size = field->prefix_size;
        RETURN_IF_ERROR(encode_field(d, &encoded, part, NULL, now_ms, arena, error));
        if (is_unedited(d, *m, part, now_ms)) {
            field_of(&encoded, part)->raw = field->raw;
            *field = *field_of(&encoded, part);
            return ERR_NONE;
        }
    }
    return ERR_FAIL(error, ERR_INVALID,
                    "JSON cannot show the original %s exactly, so it cannot be edited or given "
                    "another schema; remove \"%s_approximate\" to write it as shown",
                    name, name);
}

enum err record_decoder_encode(struct record_decoder *d, struct message *m, enum message_part part,
                               const char *schema, int64_t now_ms, struct arena *arena,
                               struct err_text *error)
{
    const struct message_field *field = field_of(m, part);
    d->encodes = true;
    if (field->raw.size < 0 || (schema == NULL && field->decoded.size == 0)) {
        return ERR_NONE;
    }
    return field->is_approximate ? restore_field(d, m, part, now_ms, arena, error)
                                 : encode_field(d, m, part, schema, now_ms, arena, error);
}
