#include "console/records/schema_registry.h"

#include <curl/curl.h>
#include <jansson.h>

#include "common/base/config.h"
#include "common/client/client_tls.h"
#include "common/client/http_request.h"

enum {
    MAX_RESPONSE_BYTES = 2 << 20,
    MAX_SOURCE_BYTES = 8 << 20,
    MAX_RETRIES = 3, /* Of an overloaded registry, as in Confluent's clients. */
    FIRST_BACKOFF_MS = 100,
    /* The registry's error codes from "subject not found" to "schema not found". */
    FIRST_NOT_FOUND = 40401,
    LAST_NOT_FOUND = 40403
};

/* The schema that was asked for, or one that it refers to. */
struct document {
    struct schema_file file; /* The text is NULL until it has been read. */
    const char *path;
    const char *optional_query; /* NULL if there is none, or if it has failed. */
    int *references;            /* Positions in the registry's `documents`. */
    size_t reference_count;
    bool is_listed;
};

struct schema_registry {
    const char *socks5; /* May be NULL. */
    struct setting_list urls;
    size_t url_index;
    CURLM *multi;
    CURL *request;
    bool in_flight;
    struct bytes response;
    int64_t retry_at_ms; /* Until this time, fetches fail with `failure`. */
    struct err_text failure;

    /* The fetch in progress. Its memory belongs to the caller's arena. */
    struct document documents[SCHEMA_MAX_FILES];
    int document_count;
    int read_count;
    size_t failed_urls;
    int retries;
    int64_t send_at_ms;
};

static size_t on_data(char *data, size_t size, size_t count, void *ctx)
{
    struct bytes *response = ctx;
    if (response->size + size * count > MAX_RESPONSE_BYTES) {
        return 0;
    }
    bytes_append(response, data, size * count);
    return size * count;
}

static const char *find_prefixed_setting(const void *settings, const char *name)
{
    char prefixed[100];
    snprintf(prefixed, sizeof prefixed, "schema.registry.%s", name);
    return tls_config_find_setting(settings, prefixed);
}

/* Confluent's clients accept credentials with and without the prefix. Templates leave them empty.
 */
static bool apply_credentials(CURL *request, CURLoption option, const struct settings *settings,
                              const char *name)
{
    const char *value = find_prefixed_setting(settings, name);
    value = value != NULL && value[0] != '\0' ? value : settings_string(settings, name);
    return value != NULL && value[0] != '\0' &&
           curl_easy_setopt(request, option, value) == CURLE_OK;
}

struct schema_registry *schema_registry_new(const struct settings *settings, int64_t timeout_ms)
{
    if (settings == NULL || settings_list(settings, "schema.registry.url").count == 0) {
        return NULL;
    }
    struct schema_registry *r = mem_zalloc(sizeof *r);
    r->urls = settings_list(settings, "schema.registry.url");
    r->socks5 = settings_string(settings, "socks5");
    CURL *request = r->request = http_request_new((long)timeout_ms);
    if (client_tls_apply(find_prefixed_setting, settings, request, &r->failure) != ERR_NONE) {
        err_wrap(&r->failure, "schema registry");
        r->retry_at_ms = INT64_MAX;
    }
    r->multi = curl_multi_init();
    ASSERT(r->multi != NULL);
    curl_easy_setopt(request, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(request, CURLOPT_WRITEDATA, &r->response);
    apply_credentials(request, CURLOPT_USERPWD, settings, "basic.auth.user.info");
    if (apply_credentials(request, CURLOPT_XOAUTH2_BEARER, settings, "bearer.auth.token")) {
        curl_easy_setopt(request, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    }
    return r;
}

void schema_registry_free(struct schema_registry *r)
{
    if (r == NULL) {
        return;
    }
    curl_multi_remove_handle(r->multi, r->request);
    curl_easy_cleanup(r->request);
    curl_multi_cleanup(r->multi);
    bytes_free(&r->response);
    mem_free(r);
}

static const char *escape(struct arena *arena, const char *text)
{
    char *escaped = curl_easy_escape(NULL, text, 0);
    text = arena_strdup(arena, escaped != NULL ? escaped : "");
    curl_free(escaped);
    return text;
}

static void send_request(struct schema_registry *r, const struct document *document,
                         const char *query)
{
    LOCAL_BYTES(url);
    bytes_printf(&url, "%s", r->urls.items[r->url_index]);
    url.size -= url.size > 0 && url.data[url.size - 1] == '/';
    bytes_printf(&url, "%s", document->path);
    if (document->optional_query != NULL) {
        bytes_printf(&url, "?%s", document->optional_query);
    }
    if (query != NULL) {
        bytes_printf(&url, "%c%s", document->optional_query != NULL ? '&' : '?', query);
    }
    http_request_set_url(r->request, (char *)url.data, r->socks5, false);
    r->response.size = 0;
    r->in_flight = true;
    curl_multi_add_handle(r->multi, r->request);
}

/* Stores the position of the document that `reference` names, adding the document if it is new. */
static enum err add_reference(struct schema_registry *r, const json_t *reference,
                              struct arena *arena, int *position, struct err_text *error)
{
    const char *name = json_string_value(json_object_get(reference, "name"));
    const char *subject = json_string_value(json_object_get(reference, "subject"));
    json_int_t version = json_integer_value(json_object_get(reference, "version"));
    if (name == NULL || subject == NULL || version == 0) {
        return ERR_FAIL(error, ERR_INVALID,
                        "the registry returned a reference without a name, a subject or a version");
    }
    const char *path =
        arena_printf(arena, "/subjects/%s/versions/%s", escape(arena, subject),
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
    r->documents[r->document_count++] = (struct document){
        .file.name = arena_strdup(arena, name), .path = path, .optional_query = "deleted=true"};
    return ERR_NONE;
}

static enum err accept_document(struct schema_registry *r, const json_t *body,
                                struct schema_source *out, struct err_text *error)
{
    struct document *document = &r->documents[r->read_count++];
    const json_t *references = json_object_get(body, "references");
    document->file.text =
        arena_strdup(&out->arena, json_string_value(json_object_get(body, "schema")));
    if (out->type == NULL) {
        const char *type = json_string_value(json_object_get(body, "schemaType"));
        out->type = arena_strdup(&out->arena, type != NULL ? type : "AVRO");
    }
    const struct schema_format *format = schema_format_find(out->type);
    size_t count = format != NULL && format->uses_references ? json_array_size(references) : 0;
    document->references = arena_array(&out->arena, count, sizeof(int));
    document->reference_count = count;
    enum err e = ERR_NONE;
    for (size_t i = 0; i < count && e == ERR_NONE; i++) {
        e = add_reference(r, json_array_get(references, i), &out->arena, &document->references[i],
                          error);
    }
    if (e == ERR_NONE && out->arena.used_bytes > MAX_SOURCE_BYTES) {
        return ERR_FAIL(error, ERR_TOO_LARGE, "with its references, it is larger than %d MiB",
                        MAX_SOURCE_BYTES >> 20);
    }
    return e;
}

/* Turns to the next address after `failure`. Returns ERR_NONE if the request should be repeated. */
static enum err change_address(struct schema_registry *r, bool is_overloaded, int64_t now_ms,
                               struct err_text *error)
{
    r->url_index = (r->url_index + 1) % r->urls.count;
    if (++r->failed_urls < r->urls.count) {
        return ERR_NONE;
    }
    r->failed_urls = 0;
    if (is_overloaded && r->retries < MAX_RETRIES) {
        r->send_at_ms = now_ms + (FIRST_BACKOFF_MS << r->retries++);
        return ERR_NONE;
    }
    r->retry_at_ms = now_ms + SCHEMA_RETRY_MS;
    *error = r->failure;
    return ERR_UNREACHABLE;
}

static enum err handle_refusal(struct schema_registry *r, bool by_guid, long status,
                               json_int_t code, int64_t now_ms, struct err_text *error)
{
    struct document *document = &r->documents[r->read_count];
    bool is_overloaded = status == 408 || status == 429 || (status >= 502 && status <= 504);
    if (document->optional_query != NULL && !is_overloaded && status != 401) {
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
    /* These statuses can concern one schema, and say nothing about the others. */
    bool is_specific = status == 400 || status == 403 || status == 422 || status == 500;
    err_set(is_specific ? error : &r->failure,
            "the schema registry returned HTTP %ld and no schema; check %s", status,
            status == 401 || status == 403 ? "basic.auth.user.info or bearer.auth.token"
            : status == 404 ? "schema.registry.url (Apicurio's ends in /apis/ccompat/v7)"
            : status >= 500 || is_overloaded ? "the registry's log"
                                             : "schema.registry.url");
    return is_specific ? ERR_UNREACHABLE : change_address(r, is_overloaded, now_ms, error);
}

/* Returns ERR_NONE if the fetch goes on or is complete. */
static enum err handle_response(struct schema_registry *r, const struct schema_request *request,
                                CURLcode result, int64_t now_ms, struct schema_source *out,
                                struct err_text *error)
{
    if (result == CURLE_WRITE_ERROR) {
        return ERR_FAIL(error, ERR_TOO_LARGE, "the registry's response is larger than %d MiB",
                        MAX_RESPONSE_BYTES >> 20);
    }
    if (result != CURLE_OK) {
        bool untrusted =
            result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE;
        err_set(&r->failure, "schema registry: %s; check schema.registry.%s",
                curl_easy_strerror(result), untrusted ? "ssl.truststore.location" : "url");
        return change_address(r, false, now_ms, error);
    }
    long status = 0;
    curl_easy_getinfo(r->request, CURLINFO_RESPONSE_CODE, &status);
    json_auto_t *body = json_loadb((const char *)r->response.data, r->response.size, 0, NULL);
    enum err e;
    if (status == 200 && json_is_string(json_object_get(body, "schema"))) {
        r->failed_urls = 0;
        e = accept_document(r, body, out, error);
    } else {
        e = handle_refusal(r, request->guid[0] != '\0', status,
                           json_integer_value(json_object_get(body, "error_code")), now_ms, error);
    }
    return e;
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
    if (request->guid[0] != '\0') {
        root->path = arena_printf(arena, "/schemas/guids/%s", request->guid);
    } else {
        root->path = arena_printf(arena, "/schemas/ids/%d", (int)request->id);
        root->optional_query = arena_printf(arena, "subject=%s", escape(arena, request->subject));
    }
    r->document_count = 1;
    r->read_count = r->retries = 0;
    r->failed_urls = 0;
}

enum err schema_registry_fetch(struct schema_registry *r, const struct schema_request *request,
                               int64_t now_ms, struct schema_source *out, struct err_text *error)
{
    int unused;
    if (now_ms < r->retry_at_ms) {
        *error = r->failure;
        return ERR_UNREACHABLE;
    }
    if (r->document_count == 0) {
        start_fetch(r, request, &out->arena);
    }
    if (!r->in_flight && now_ms >= r->send_at_ms) {
        send_request(r, &r->documents[r->read_count], request->query);
    }
    curl_multi_perform(r->multi, &unused);
    const CURLMsg *done = curl_multi_info_read(r->multi, &unused);
    if (done == NULL) {
        return ERR_BUSY;
    }
    CURLcode result = done->data.result;
    curl_multi_remove_handle(r->multi, r->request);
    r->in_flight = false;
    enum err e = handle_response(r, request, result, now_ms, out, error);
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
