#include "console/features/records/formats/json_schema.h"

#include "console/features/records/formats/message.h"

enum { MAX_RESOURCES = 4096, MAX_URI_BYTES = 2048 };

/* Returns the size of the scheme, with its colon, or 0 for a relative reference. */
static size_t measure_scheme(const char *uri)
{
    size_t size = strcspn(uri, ":/?#");
    return uri[size] == ':' ? size + 1 : 0;
}

/* Returns the size of the scheme and the authority. */
static size_t measure_origin(const char *uri)
{
    size_t size = measure_scheme(uri);
    return starts_with(uri + size, "//") ? size + 2 + strcspn(uri + size + 2, "/?#") : size;
}

static void remove_dot_segments(char *path)
{
    char *start = path + (path[0] == '/');
    char *end = start;
    for (const char *at = start; *at != '\0';) {
        size_t size = strcspn(at, "/");
        bool is_dots = size > 0 && size <= 2 && strspn(at, ".") == size;
        if (is_dots && size == 2 && end > start) {
            do {
                end--;
            } while (end > start && end[-1] != '/');
        }
        size += at[size] == '/';
        if (!is_dots) {
            memmove(end, at, size);
            end += size;
        }
        at += size;
    }
    *end = '\0';
}

/* Resolves a reference, and leaves out its fragment. Returns false if the result is too long. */
static bool resolve_uri(const char *base, const char *reference, char out[MAX_URI_BYTES])
{
    size_t size = strcspn(reference, "#");
    size_t origin = measure_origin(base);
    const char *slash = strrchr(base + origin, '/');
    size_t kept = size == 0                       ? strlen(base)
                  : measure_scheme(reference) > 0 ? 0
                  : starts_with(reference, "//")  ? measure_scheme(base)
                  : reference[0] == '/'           ? origin
                  : slash != NULL                 ? (size_t)(slash + 1 - base)
                                                  : origin;
    bool needs_slash =
        size > 0 && reference[0] != '/' && kept == origin && origin > measure_scheme(base);
    if (snprintf(out, MAX_URI_BYTES, "%.*s%s%.*s", (int)kept, base, needs_slash ? "/" : "",
                 (int)size, reference) >= MAX_URI_BYTES) {
        return false;
    }
    remove_dot_segments(out + measure_origin(out));
    return true;
}

static enum json_draft read_draft(const json_t *schema, enum json_draft inherited)
{
    static const char *const names[] = {"/draft-04/", "/draft-06/", "/draft-07/",
                                        "/draft/2019-09/"};
    const char *uri = JSON_TEXT(schema, "$schema");
    int at = FIND_INDEX(i, ARRAY_LENGTH(names), uri != NULL && strstr(uri, names[i]) != NULL);
    return at >= 0 ? (enum json_draft)at : uri != NULL ? JSON_DRAFT_2020 : inherited;
}

/* Returns the identifier, or "". Up to draft 7, a $ref hides it, like every other keyword. */
static const char *read_id(const json_t *schema, enum json_draft draft)
{
    const char *id = JSON_TEXT(schema, draft == JSON_DRAFT_4 ? "id" : "$id");
    return id != NULL && (draft > JSON_DRAFT_7 || JSON_TEXT(schema, "$ref") == NULL) ? id : "";
}

static struct json_resource *add_resource(struct json_schema *s, json_t *root, const char *base,
                                          const char *id, enum json_draft draft)
{
    char uri[MAX_URI_BYTES];
    if (s->resource_count == MAX_RESOURCES || !resolve_uri(base, id, uri)) {
        s->exceeds_limits = true;
        return NULL;
    }
    struct json_resource *r = arena_alloc(&s->arena, sizeof *r);
    *r = (struct json_resource){root, .uri = arena_strdup(&s->arena, uri), draft, json_object()};
    r->name = r->uri;
    *ARENA_PUSH(&s->arena, s->resources, s->resource_count) = r;
    return r;
}

static void add_anchor(struct json_resource *r, const char *name, json_t *schema)
{
    if (name != NULL) {
        json_object_set(r->anchors, name, schema);
    }
}

/* Finds the resources and anchors in a schema or an array of schemas. An $id elsewhere, as in a
 * `const`, is only data. */
static void index_subschemas(struct json_schema *s, struct json_resource *r, json_t *schema)
{
    static const char *const applicators[] = {"additionalItems",
                                              "additionalProperties",
                                              "allOf",
                                              "anyOf",
                                              "contains",
                                              "else",
                                              "if",
                                              "items",
                                              "not",
                                              "oneOf",
                                              "prefixItems",
                                              "propertyNames",
                                              "then",
                                              "unevaluatedItems",
                                              "unevaluatedProperties"};
    static const char *const maps[] = {
        "$defs",     "definitions", "dependencies", "dependentSchemas", "patternProperties",
        "properties"};
    JSON_FOR_EACH(item, schema) {
        index_subschemas(s, r, item);
    }
    if (!json_is_object(schema)) {
        return;
    }
    enum json_draft draft = read_draft(schema, r->draft);
    const char *id = read_id(schema, draft);
    if (schema != r->root && strcspn(id, "#") > 0 &&
        (r = add_resource(s, schema, r->uri, id, draft)) == NULL) {
        return;
    }
    const char *fragment = strchr(id, '#');
    add_anchor(r, fragment != NULL ? fragment + 1 : NULL, schema);
    add_anchor(r, JSON_TEXT(schema, "$anchor"), schema);
    add_anchor(r, JSON_TEXT(schema, "$dynamicAnchor"), schema);
    FOR_EACH(keyword, applicators, ARRAY_LENGTH(applicators)) {
        index_subschemas(s, r, json_object_get(schema, *keyword));
    }
    FOR_EACH(keyword, maps, ARRAY_LENGTH(maps)) {
        json_t *map = json_object_get(schema, *keyword);
        JSON_FOR_EACH_KEY(name, map) {
            index_subschemas(s, r, json_object_get(map, name));
        }
    }
}

/* Parses the files as one array, so that one text has the digits of all their numbers. */
static json_t *parse_documents(struct json_input *in, const struct schema_source *source)
{
    LOCAL_BYTES(all);
    FOR_EACH(file, source->files, source->file_count) {
        if (!json_input_check(message_text_bytes(file->text), in->error)) {
            return NULL;
        }
        bytes_printf(&all, "%c%s", all.size == 0 ? '[' : ',', file->text);
    }
    bytes_printf(&all, "]");
    return json_input_parse(in, bytes_view(&all));
}

struct json_schema *json_schema_parse(const struct schema_source *source, struct err_text *error)
{
    struct json_schema *s = mem_zalloc(sizeof *s);
    s->input = (struct json_input){.arena = &s->arena, .error = error};
    s->documents = parse_documents(&s->input, source);
    s->input.error = NULL;
    if (s->documents == NULL) {
        json_schema_free(s);
        return NULL;
    }
    for (int i = source->file_count - 1; i >= 0; i--) {
        json_t *root = json_array_get(s->documents, (size_t)i);
        enum json_draft draft =
            read_draft(root, s->resource_count > 0 ? s->resources[0]->draft : JSON_DRAFT_2020);
        /* Schemas of draft 7 often have both $id and $ref at the top, and mean both. */
        const char *id = JSON_TEXT(root, draft == JSON_DRAFT_4 ? "id" : "$id");
        struct json_resource *r =
            add_resource(s, root, source->files[i].name, id != NULL ? id : "", draft);
        if (r != NULL) {
            r->name = arena_strdup(&s->arena, source->files[i].name);
            index_subschemas(s, r, root);
        }
    }
    return s;
}

void json_schema_free(struct json_schema *s)
{
    if (s != NULL) {
        for (size_t i = 0; i < s->resource_count; i++) {
            json_decref(s->resources[i]->anchors);
        }
        json_decref(s->documents);
        arena_free(&s->arena);
        mem_free(s);
    }
}

const struct json_resource *json_schema_enter(const struct json_schema *s,
                                              const struct json_resource *outer,
                                              const json_t *subschema)
{
    bool has_id = JSON_TEXT(subschema, "$id") != NULL || JSON_TEXT(subschema, "id") != NULL;
    int at = FIND_INDEX(i, has_id ? s->resource_count : 0, s->resources[i]->root == subschema);
    return at >= 0 ? s->resources[at] : outer;
}

/* Follows a JSON Pointer in the fragment of a URI. Returns NULL if it leads nowhere. */
static json_t *follow_pointer(const struct json_schema *s, const char *at,
                              const struct json_resource **resource)
{
    AUTO_FREE char *name = mem_strdup(at);
    json_t *json = (*resource)->root;
    while (*at == '/' && json != NULL) {
        size_t size = 0;
        for (at++; *at != '\0' && *at != '/'; at++) {
            if (at[0] == '~' && at[1] != '\0') {
                name[size++] = *++at == '0' ? '~' : '/';
            } else if (at[0] == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2])) {
                name[size++] = (char)strtol((char[]){at[1], at[2], '\0'}, NULL, 16);
                at += 2;
            } else {
                name[size++] = *at;
            }
        }
        name[size] = '\0';
        int64_t index = 0;
        json = json_is_array(json) && str_parse_unsigned(name, INT32_MAX, &index)
                   ? json_array_get(json, (size_t)index)
                   : json_object_get(json, name);
        *resource = json_schema_enter(s, *resource, json);
    }
    return json;
}

static const struct json_resource *find_resource(const struct json_schema *s, const char *uri,
                                                 size_t size)
{
    struct wire_str wanted = {uri, (int32_t)size};
    int at = FIND_INDEX(i, s->resource_count,
                        wire_str_is(wanted, s->resources[i]->uri) ||
                            wire_str_is(wanted, s->resources[i]->name));
    return at >= 0 ? s->resources[at] : NULL;
}

json_t *json_schema_resolve(const struct json_schema *s, const char *reference,
                            const struct json_resource **resource)
{
    size_t size = strcspn(reference, "#");
    const char *fragment = reference + size + (reference[size] == '#');
    if (size > 0) {
        char uri[MAX_URI_BYTES];
        const struct json_resource *found = resolve_uri((*resource)->uri, reference, uri)
                                                ? find_resource(s, uri, strlen(uri))
                                                : NULL;
        /* A registry names a reference by the text of the $ref, whatever the base is. */
        found = found != NULL ? found : find_resource(s, reference, size);
        if (found == NULL) {
            return NULL;
        }
        *resource = found;
    }
    return fragment[0] == '\0' || fragment[0] == '/'
               ? follow_pointer(s, fragment, resource)
               : json_object_get((*resource)->anchors, fragment);
}
