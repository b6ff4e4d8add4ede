#include "console/records/schema_registry.h"

#include <curl/curl.h>
#include <jansson.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/config.h"
#include "common/base/mem.h"
#include "console/records/avro_json.h"
#include "console/cluster/config/http_request.h"

enum {
    FRAMING_BYTES = 5,
    MAX_RESPONSE_BYTES = 2 << 20,
    /* Other binary data can resemble the framing, and must not cause a request for every record. */
    MAX_SCHEMAS = 1000,
    MAX_CACHED_BYTES = 32 << 20, /* Of schema text; a parsed schema is several times as large. */
    RETRY_MS = 30000,
    SCHEMA_NOT_FOUND = 40403 /* The registry's error_code. */
};

struct schema {
    int32_t id;
    struct avro_schema *avro; /* NULL for JSON Schema, whose data is JSON, and after an error. */
    enum err error;
    const char *error_text;
};

struct schema_registry {
    struct arena arena;
    struct setting_list urls;
    size_t url_index;
    size_t failed_urls;
    CURLM *multi;
    CURL *request;
    bool in_flight;
    struct bytes response;
    int64_t retry_at_ms; /* Until this time, uncached schemas fail with `failure`. */
    struct err_text failure;
    struct schema schemas[MAX_SCHEMAS];
    int schema_count;
    size_t cached_bytes;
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

static bool apply_setting(CURL *request, CURLoption option, const struct settings *settings,
                          const char *name)
{
    const char *value = settings_string(settings, name);
    return value != NULL && curl_easy_setopt(request, option, value) == CURLE_OK;
}

struct schema_registry *schema_registry_new(const struct settings *settings, int64_t timeout_ms)
{
    if (settings == NULL || settings_list(settings, "schema.registry.url").count == 0) {
        return NULL;
    }
    struct schema_registry *r = mem_zalloc(sizeof *r);
    r->urls = settings_list(settings, "schema.registry.url");
    CURL *request = r->request = http_request_new(
        settings, settings_string(settings, "schema.registry.ssl.truststore.location"),
        (long)timeout_ms);
    r->multi = curl_multi_init();
    ASSERT(r->multi != NULL);
    curl_easy_setopt(request, CURLOPT_WRITEFUNCTION, on_data);
    curl_easy_setopt(request, CURLOPT_WRITEDATA, &r->response);
    apply_setting(request, CURLOPT_USERPWD, settings, "basic.auth.user.info");
    if (apply_setting(request, CURLOPT_XOAUTH2_BEARER, settings, "bearer.auth.token")) {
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
    for (int i = 0; i < r->schema_count; i++) {
        avro_schema_free(r->schemas[i].avro);
    }
    bytes_free(&r->response);
    arena_free(&r->arena);
    mem_free(r);
}

static void start_request(struct schema_registry *r, int32_t id)
{
    struct bytes url = {0};
    bytes_printf(&url, "%s", r->urls.items[r->url_index]);
    url.size -= url.size > 0 && url.data[url.size - 1] == '/';
    /* The "resolved" format includes the schemas that this one refers to. */
    bytes_printf(&url, "/schemas/ids/%d?format=resolved", (int)id);
    curl_easy_setopt(r->request, CURLOPT_URL, (char *)url.data);
    bytes_free(&url);
    r->response.size = 0;
    r->in_flight = true;
    curl_multi_add_handle(r->multi, r->request);
}

/* Caches the schema, or the fact that there is none. Returns false for any other response. */
static bool cache_response(struct schema_registry *r, int32_t id, long status)
{
    json_t *body = json_loadb((const char *)r->response.data, r->response.size, 0, NULL);
    const char *text = json_string_value(json_object_get(body, "schema"));
    const char *type = json_string_value(json_object_get(body, "schemaType"));
    struct schema schema = {.id = id};
    if (json_integer_value(json_object_get(body, "error_code")) == SCHEMA_NOT_FOUND) {
        schema = (struct schema){id, NULL, ERR_NOT_FOUND, "is not in the registry"};
    } else if (status != 200 || text == NULL) {
        json_decref(body);
        return false;
    } else if (type == NULL || strcmp(type, "AVRO") == 0) {
        struct err_text error;
        schema.avro = avro_schema_parse(&text, 1, &error);
        if (schema.avro == NULL) {
            schema =
                (struct schema){id, NULL, ERR_UNSUPPORTED,
                                arena_printf(&r->arena, "cannot be parsed: %.200s", error.text)};
        }
    } else if (strcmp(type, "JSON") != 0) {
        schema.error = ERR_UNSUPPORTED;
        schema.error_text = arena_printf(&r->arena, "has the unsupported type %.20s", type);
    }
    r->schemas[r->schema_count++] = schema;
    r->cached_bytes += schema.avro != NULL ? r->response.size : 0;
    json_decref(body);
    return true;
}

/* Advances the request. Error messages omit the URL, which may contain a password. */
static void fetch_schema(struct schema_registry *r, int32_t id, int64_t now_ms)
{
    int unused;
    long status = 0;
    if (!r->in_flight) {
        start_request(r, id);
    }
    curl_multi_perform(r->multi, &unused);
    const CURLMsg *done = curl_multi_info_read(r->multi, &unused);
    if (done == NULL) {
        return;
    }
    CURLcode result = done->data.result;
    curl_easy_getinfo(r->request, CURLINFO_RESPONSE_CODE, &status);
    curl_multi_remove_handle(r->multi, r->request);
    r->in_flight = false;
    if (result == CURLE_OK && cache_response(r, id, status)) {
        r->failed_urls = 0;
        return;
    }
    if (result == CURLE_OK) {
        err_set(&r->failure, "the schema registry returned HTTP %ld and no schema; check %s",
                status,
                status == 401 || status == 403 ? "basic.auth.user.info or bearer.auth.token"
                                               : "schema.registry.url");
    } else {
        bool untrusted =
            result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE;
        err_set(&r->failure, "schema registry: %s; check schema.registry.%s",
                curl_easy_strerror(result), untrusted ? "ssl.truststore.location" : "url");
    }
    r->url_index = (r->url_index + 1) % r->urls.count;
    if (++r->failed_urls == r->urls.count) {
        r->failed_urls = 0;
        r->retry_at_ms = now_ms + RETRY_MS;
    }
}

static enum err decode_with(const struct schema *schema, struct message_field *field,
                            struct bytes *storage, struct err_text *error)
{
    struct wire_bytes data = {field->raw.data + FRAMING_BYTES, field->raw.size - FRAMING_BYTES};
    if (schema->error != ERR_NONE) {
        err_set(error, "schema %d %s", (int)schema->id, schema->error_text);
        return schema->error;
    }
    if (schema->avro != NULL) {
        enum err e = avro_json_decode(schema->avro, data, storage, error);
        if (e != ERR_NONE) {
            err_wrap(error, "the data cannot be read with schema %d", (int)schema->id);
            return e;
        }
        data = (struct wire_bytes){storage->data, (int32_t)storage->size};
    }
    field->schema_id = schema->id;
    field->decoded = data;
    return ERR_NONE;
}

enum err schema_registry_decode(struct schema_registry *r, struct message_field *field,
                                struct bytes *storage, int64_t now_ms, struct err_text *error)
{
    if (field->raw.size < FRAMING_BYTES || field->raw.data[0] != 0) {
        return ERR_NONE;
    }
    struct wire_in in = wire_in_of(field->raw.data + 1, FRAMING_BYTES - 1);
    int32_t id = wire_get_i32(&in);
    if (id <= 0) {
        return ERR_NONE;
    }
    for (int i = 0; i < r->schema_count; i++) {
        if (r->schemas[i].id == id) {
            return decode_with(&r->schemas[i], field, storage, error);
        }
    }
    if (r->schema_count == MAX_SCHEMAS) {
        err_set(error, "the records name more than %d schemas; read a smaller range", MAX_SCHEMAS);
        return ERR_TOO_LARGE;
    }
    if (r->cached_bytes >= MAX_CACHED_BYTES) {
        err_set(error, "the records' schemas exceed %d MiB; read a smaller range",
                MAX_CACHED_BYTES >> 20);
        return ERR_TOO_LARGE;
    }
    if (now_ms < r->retry_at_ms) {
        *error = r->failure;
        return ERR_UNREACHABLE;
    }
    fetch_schema(r, id, now_ms);
    return ERR_BUSY;
}
