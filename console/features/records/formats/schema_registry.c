#include "console/features/records/formats/schema_registry.h"

#include "console/client/rest_client.h"
#include "console/features/records/formats/schema_context.h"
#include "console/features/records/formats/schema_rules.h"

enum {
    MAX_RESPONSE_BYTES = 2 << 20,
    MAX_SOURCE_BYTES = 8 << 20,
    /* The registry's error codes from "subject not found" to "schema not found". */
    FIRST_NOT_FOUND = 40401,
    LAST_NOT_FOUND = 40403
};

/* The schema that was asked for, or one that it refers to. */
struct document {
    struct schema_file file; /* The text is NULL until it has been read. */
    const char *subject;     /* With its context, or NULL if that is unknown. */
    const char *path;
    const char *optional_query; /* NULL if there is none, or if it has failed. */
    int *references;            /* Positions in the registry's `documents`. */
    size_t reference_count;
    bool is_listed;
};

struct schema_registry {
    struct rest_client *client;
    bool in_flight;
    struct rest_response response; /* The latest. Its message is in `failure`. */
    int64_t retry_at_ms;           /* Until this time, fetches fail with `failure`. */
    struct err_text failure;

    /* The fetch in progress. Its memory belongs to the caller's arena. */
    struct document documents[SCHEMA_MAX_FILES];
    int document_count;
    int read_count;
    bool is_for_encoding;
};

struct schema_registry *schema_registry_new(const struct settings *settings, int64_t timeout_ms)
{
    struct rest_client *client =
        rest_client_new(NULL, REST_REGISTRY_OPTIONS(.settings = settings, .timeout_ms = timeout_ms,
                                                    .max_response_bytes = MAX_RESPONSE_BYTES));
    return client == NULL ? NULL : MEM_NEW(struct schema_registry, .client = client);
}

void schema_registry_free(struct schema_registry *r)
{
    rest_client_free(r != NULL ? r->client : NULL);
    mem_free(r);
}

static void keep_response(void *ctx, const struct rest_response *response)
{
    struct schema_registry *r = ctx;
    r->in_flight = false;
    r->response = *response;
    json_incref(response->body);
    err_set(&r->failure, "%s%s", response->message,
            response->error == ERR_NONE ? "the response has no schema; check schema.registry.url"
            : response->status == 404   ? REGISTRY_URL_HINT
                                        : "");
}

static void send_request(struct schema_registry *r, const struct document *document,
                         const char *query)
{
    LOCAL_BYTES(path);
    const char *own = document->optional_query;
    bytes_printf(&path, "%s%s%s", document->path, own != NULL ? "?" : "", own != NULL ? own : "");
    if (query != NULL) {
        bytes_printf(&path, "%c%s", own != NULL ? '&' : '?', query);
    }
    r->in_flight = true;
    rest_client_send(r->client, &(struct rest_request){
                                    .path = (char *)path.data, .done = keep_response, .ctx = r});
}

/* Stores the position of the document that `reference` names, adding the document if it is new. */
static enum err add_reference(struct schema_registry *r, const char *parent,
                              const json_t *reference, struct arena *arena, int *position,
                              struct err_text *error)
{
    const char *name = json_string_value(json_object_get(reference, "name"));
    const char *subject = json_string_value(json_object_get(reference, "subject"));
    json_int_t version = json_integer_value(json_object_get(reference, "version"));
    if (name == NULL || subject == NULL || version == 0) {
        return ERR_FAIL(error, ERR_INVALID,
                        "the registry returned a reference without a name, a subject or a version");
    }
    subject = schema_context_qualify(parent, subject, arena);
    const char *path =
        arena_printf(arena, "/subjects/%s/versions/%s", rest_escape(arena, subject),
                     version < 0 ? "latest" : arena_printf(arena, "%lld", (long long)version));
    for (*position = 0; *position < r->document_count; ++*position) {
        const struct document *known = &r->documents[*position];
        if (strcmp(known->path, path) == 0 && strcmp(known->file.name, name) == 0) {
            return ERR_NONE;
        }
    }
    if (r->document_count == SCHEMA_MAX_FILES) {
        return ERR_FAIL(error, ERR_TOO_LARGE, "it refers to more than %d schemas",
                        SCHEMA_MAX_FILES - 1);
    }
    /* Records outlive the versions that their schemas refer to. */
    r->documents[r->document_count++] = (struct document){.file.name = arena_strdup(arena, name),
                                                          .subject = subject,
                                                          .path = path,
                                                          .optional_query = "deleted=true"};
    return ERR_NONE;
}

static enum err accept_document(struct schema_registry *r, const json_t *body,
                                struct schema_source *out, struct err_text *error)
{
    struct document *document = &r->documents[r->read_count++];
    const json_t *references = json_object_get(body, "references");
    document->file.text =
        arena_strdup(&out->arena, json_string_value(json_object_get(body, "schema")));
    /* The registry also finds an id in other contexts than the topic's, and then names that one. */
    const char *subject = json_string_value(json_object_get(body, "subject"));
    const char *parent = subject != nullptr
                             ? schema_context_qualify(document->subject, subject, &out->arena)
                             : document->subject;
    if (out->type == NULL) {
        const char *type = json_string_value(json_object_get(body, "schemaType"));
        out->type = arena_strdup(&out->arena, type != NULL ? type : "AVRO");
        out->id = (int32_t)json_integer_value(json_object_get(body, "id"));
        out->rules = schema_rules_list(&out->arena, body);
    }
    const char *rule =
        out->write_rule == NULL ? schema_rules_find_for_writing(&out->arena, body) : NULL;
    if (rule != NULL) {
        out->write_rule = document == r->documents
                              ? arena_printf(&out->arena, "it has the rule %s", rule)
                              : arena_printf(&out->arena, "its reference %.60s has the rule %s",
                                             document->file.name, rule);
    }
    const struct schema_format *format = schema_format_find(out->type);
    size_t count = format != NULL && (format->decodes_with_schema || r->is_for_encoding)
                       ? json_array_size(references)
                       : 0;
    document->references = arena_array(&out->arena, count, sizeof(int));
    document->reference_count = count;
    enum err e = ERR_NONE;
    for (size_t i = 0; i < count && e == ERR_NONE; i++) {
        e = add_reference(r, parent, json_array_get(references, i), &out->arena,
                          &document->references[i], error);
    }
    if (e == ERR_NONE && out->arena.used_bytes > MAX_SOURCE_BYTES) {
        return ERR_FAIL(error, ERR_TOO_LARGE, "with its references, it is larger than %d MiB",
                        MAX_SOURCE_BYTES >> 20);
    }
    return e;
}

/* Returns ERR_NONE if the request should be repeated. */
static enum err handle_refusal(struct schema_registry *r, bool by_guid, int64_t now_ms,
                               struct err_text *error)
{
    struct document *document = &r->documents[r->read_count];
    int status = r->response.status;
    int code = r->response.error_code;
    /* Without its subject, an id could name another context's schema. A fault of the server does
     * not show that the subject is the obstacle. */
    bool is_fault = r->response.error == ERR_BUSY || (status == 500 && r->read_count == 0);
    if (document->optional_query != NULL && !is_fault && status != 401 && status != 0) {
        document->optional_query = NULL;
        return ERR_NONE;
    }
    bool is_absent = code >= FIRST_NOT_FOUND && code <= LAST_NOT_FOUND;
    if (r->read_count > 0 && (is_absent || status == 404)) {
        return ERR_FAIL(error, ERR_INVALID,
                        "the registry does not have its reference %.100s at %.200s",
                        document->file.name, document->path);
    }
    /* A registry without GUIDs does not know their path. */
    if (is_absent || (by_guid && status == 404)) {
        return ERR_FAIL(error, ERR_NOT_FOUND, "it is not in the registry");
    }
    *error = r->failure;
    if (r->response.error == ERR_TOO_LARGE) {
        return ERR_TOO_LARGE;
    }
    /* These statuses can concern one schema, and say nothing about the others. */
    bool is_specific = status == 400 || status == 403 || status == 422 || status == 500;
    r->retry_at_ms = is_specific ? 0 : now_ms + SCHEMA_RETRY_MS;
    return ERR_UNREACHABLE;
}

/* Lists a document after those that it refers to. */
static void list_document(struct schema_registry *r, int position, struct schema_source *out)
{
    struct document *document = &r->documents[position];
    if (!document->is_listed) {
        document->is_listed = true;
        for (size_t i = 0; i < document->reference_count; i++) {
            list_document(r, document->references[i], out);
        }
        out->files[out->file_count++] = document->file;
    }
}

static void start_fetch(struct schema_registry *r, const struct schema_request *request,
                        struct arena *arena)
{
    struct document *root = &r->documents[0];
    *root = (struct document){.file.name = ""};
    r->is_for_encoding = request->is_for_encoding;
    if (request->version != NULL) {
        root->subject = arena_strdup(arena, request->subject);
        root->path = arena_printf(arena, "/subjects/%s/versions/%s",
                                  rest_escape(arena, request->subject), request->version);
    } else if (request->guid[0] != '\0') {
        root->path = arena_printf(arena, "/schemas/guids/%s", request->guid);
    } else {
        root->path = arena_printf(arena, "/schemas/ids/%d", (int)request->id);
        root->optional_query =
            arena_printf(arena, "subject=%s", rest_escape(arena, request->subject));
    }
    r->document_count = 1;
    r->read_count = 0;
}

enum err schema_registry_fetch(struct schema_registry *r, const struct schema_request *request,
                               int64_t now_ms, struct schema_source *out, struct err_text *error)
{
    if (now_ms < r->retry_at_ms) {
        *error = r->failure;
        return ERR_UNREACHABLE;
    }
    if (r->document_count == 0) {
        start_fetch(r, request, &out->arena);
    }
    if (!r->in_flight) {
        send_request(r, &r->documents[r->read_count], request->query);
    }
    rest_client_poll(r->client);
    if (r->in_flight) {
        return ERR_BUSY;
    }
    json_auto_t *body = r->response.body;
    enum err e = r->response.status == 200 && json_is_string(json_object_get(body, "schema"))
                     ? accept_document(r, body, out, error)
                     : handle_refusal(r, request->guid[0] != '\0', now_ms, error);
    if (e == ERR_NONE && r->read_count < r->document_count) {
        return ERR_BUSY;
    }
    if (e == ERR_NONE) {
        out->files = arena_array(&out->arena, (size_t)r->document_count, sizeof *out->files);
        list_document(r, 0, out);
    }
    r->document_count = 0;
    return e;
}
