#include "console/client/rest_client.h"

#include "common/aws/profile.h"
#include "common/base/http_failure.h"
#include "common/base/http_text.h"
#include "common/base/config.h"
#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/base/printable.h"
#include "common/client/client_tls.h"
#include "common/client/http_request.h"
#include "common/libraries/libcurl.h"

enum { REST_DEFAULT_MAX_BYTES = 32 << 20, REST_MAX_POLL_MS = 50 };
enum { REST_RETRY_ROUNDS = 3, REST_FIRST_BACKOFF_MS = 200 };

struct rest_call {
    struct list link;
    struct rest_client *client;
    struct arena arena;
    struct rest_request request;
    char *body;
    CURL *transfer; /* NULL while the call is queued, or waits for its next attempt. */
    size_t url_index;
    size_t attempts;
    uint64_t start_ns; /* The next attempt waits until this time of uv_hrtime(). */
    bool has_timed_out;
    struct bytes received;
};

struct rest_client {
    struct arena arena;
    struct rest_options options;
    const char *socks5;
    const char **urls;
    size_t url_count;
    size_t url_index;
    CURL *prototype; /* Has the options that all transfers share. */
    struct curl_slist *headers;
    struct err_text settings_error;
    CURLM *multi;
    struct list calls; /* The first REST_MAX_ACTIVE are active. */
    uv_timer_t timer;
    uint64_t idle_polls;
};

const char *rest_escape(struct arena *arena, const char *text)
{
    /* These two segments would select another resource. */
    return str_equal(text, ".")    ? "%2E"
           : str_equal(text, "..") ? "%2E%2E"
                                   : http_text_encode(text, "", arena);
}

/* An empty credential counts as unset, because templates of client.properties leave them empty. */
static const char *find_rest_setting(const void *options, const char *name)
{
    const struct rest_options *o = options;
    LOCAL_ARENA(arena);
    bool is_tls = starts_with(name, "ssl.");
    const char *own = arena_printf(&arena, "%s%s", o->prefix, name);
    const char *value = tls_config_find_setting(o->settings, own);
    bool is_set = value != NULL && (is_tls ? settings_is_set(o->settings, own) : value[0] != '\0');
    if (!is_set && o->fallback_prefix != NULL && (!is_tls || o->fallback_prefix[0] != '\0')) {
        value = tls_config_find_setting(o->settings,
                                        arena_printf(&arena, "%s%s", o->fallback_prefix, name));
    }
    if (value == NULL && str_equal(name, "ssl.endpoint.identification.algorithm")) {
        return "https"; /* A setting that is defined by a pattern has no default. */
    }
    return is_tls || !str_equal(value, "") ? value : NULL;
}

static size_t on_rest_data(char *data, size_t size, size_t count, void *ctx)
{
    struct rest_call *call = ctx;
    call->client->idle_polls = 0;
    if (call->received.size + size * count > call->client->options.max_response_bytes) {
        return 0;
    }
    bytes_append(&call->received, data, size * count);
    return size * count;
}

/* A token that was read from a file often ends with a newline. */
static void set_headers(struct rest_client *c, const struct rest_options *o)
{
    LOCAL_ARENA(arena);
    const char *token = find_rest_setting(o, "bearer.auth.token");
    const char *lines[] = {"Content-Type: application/json", nullptr, nullptr};
    if (token != nullptr) {
        lines[1] = arena_printf(&arena, "Authorization: Bearer %s",
                                profile_trim(arena_strdup(&arena, token)));
    }
    if (http_request_set_headers(c->prototype, lines, &c->headers, &c->settings_error) !=
        ERR_NONE) {
        err_wrap(&c->settings_error, "%s: %sbearer.auth.token", o->service, o->prefix);
    }
}

static void make_prototype(struct rest_client *c, const struct rest_options *o)
{
    CURL *curl = c->prototype = http_request_new((long)o->timeout_ms);
    if (client_tls_apply(find_rest_setting, o, curl, &c->settings_error) != ERR_NONE) {
        err_wrap(&c->settings_error, "%s: %sssl.*", o->service, o->prefix);
    }
    set_headers(c, o);
    if (!ARRAY_ALL(url, c->urls, c->url_count, http_text_is_base_url(*url))) {
        err_set(&c->settings_error,
                "%s: %surl has '?', '#' or white space, so no path can follow it; remove that "
                "part, or percent-encode it in a password",
                o->service, o->prefix);
    }
    LIBCURL_SETOPT(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    LIBCURL_SETOPT(curl, CURLOPT_PATH_AS_IS, 1L);
    LIBCURL_SETOPT(curl, CURLOPT_WRITEFUNCTION, on_rest_data);
    LIBCURL_SETOPT(curl, CURLOPT_USERPWD, find_rest_setting(o, "basic.auth.user.info"));
}

struct rest_client *rest_client_new(uv_loop_t *loop, const struct rest_options *o)
{
    LOCAL_ARENA(arena);
    const char *name = arena_printf(&arena, "%surl", o->prefix);
    if (o->settings == NULL || tls_config_find_setting(o->settings, name) == NULL ||
        settings_list(o->settings, name).count == 0) {
        return NULL;
    }
    struct setting_list urls = settings_list(o->settings, name);
    struct rest_client *c = MEM_NEW(struct rest_client, .multi = libcurl()->curl_multi_init());
    ASSERT(c->multi != NULL);
    c->options = (struct rest_options){arena_strdup(&c->arena, o->service),
                                       .prefix = arena_strdup(&c->arena, o->prefix),
                                       .timeout_ms = o->timeout_ms};
    c->options.max_response_bytes =
        o->max_response_bytes > 0 ? o->max_response_bytes : REST_DEFAULT_MAX_BYTES;
    c->socks5 = arena_strdup_or_null(&c->arena, settings_string(o->settings, "socks5"));
    c->urls = arena_array(&c->arena, urls.count, sizeof *c->urls);
    FOR_EACH_ITEM(url, urls) {
        /* The list was also split at a password's commas. On its own, the rest would use http. */
        const char *head = c->url_count > 0 ? c->urls[c->url_count - 1] : NULL;
        bool is_rest = head != NULL && strstr(*url, "://") == NULL &&
                       (strstr(head, "://") != NULL || strchr(*url, '@') != NULL);
        c->url_count += !is_rest;
        c->urls[c->url_count - 1] =
            arena_printf(&c->arena, "%s%s%.*s", is_rest ? head : "", is_rest ? "," : "",
                         (int)strlen(*url) - ends_with(*url, "/"), *url);
    }
    make_prototype(c, o);
    list_init(&c->calls);
    if (loop != NULL) {
        uv_timer_init(loop, &c->timer);
        c->timer.data = c;
    }
    return c;
}

static void end_transfer(struct rest_call *call)
{
    if (call->transfer != NULL) {
        libcurl()->curl_multi_remove_handle(call->client->multi, call->transfer);
        RELEASE_AND_NULL(libcurl()->curl_easy_cleanup, call->transfer);
    }
    call->received.size = 0;
}

static void free_rest_call(struct rest_call *call)
{
    end_transfer(call);
    list_remove(&call->link);
    bytes_free(&call->received);
    arena_free(&call->arena);
    mem_free(call);
}

void rest_client_cancel(struct rest_client *c, const void *ctx)
{
    LIST_FOREACH_ENTRY(call, &c->calls, struct rest_call, link) {
        if (call->request.ctx == ctx) {
            free_rest_call(call);
        }
    }
}

static void release_rest_client(uv_handle_t *timer)
{
    struct rest_client *c = CONTAINER_OF(timer, struct rest_client, timer);
    libcurl()->curl_multi_cleanup(c->multi);
    libcurl()->curl_easy_cleanup(c->prototype);
    libcurl()->curl_slist_free_all(c->headers);
    arena_free(&c->arena);
    mem_free(c);
}

void rest_client_free(struct rest_client *c)
{
    if (c == NULL) {
        return;
    }
    LIST_FOREACH_ENTRY(call, &c->calls, struct rest_call, link) {
        free_rest_call(call);
    }
    if (c->timer.data != NULL) {
        uv_close((uv_handle_t *)&c->timer, release_rest_client);
    } else {
        release_rest_client((uv_handle_t *)&c->timer);
    }
}

static void start_transfer(struct rest_client *c, struct rest_call *call)
{
    CURL *curl = call->transfer = libcurl()->curl_easy_duphandle(c->prototype);
    ASSERT(curl != NULL);
    call->url_index = call->attempts++ == 0 ? c->url_index : (call->url_index + 1) % c->url_count;
    /* With unusable settings, the transfer gets no URL, and so fails without connecting. */
    if (c->settings_error.text[0] == '\0') {
        const char *url =
            arena_printf(&call->arena, "%s%s", c->urls[call->url_index], call->request.path);
        http_request_set_url(curl, url, c->socks5, false);
    }
    if (!str_equal(call->request.method, "GET")) {
        LIBCURL_SETOPT(curl, CURLOPT_POSTFIELDS, call->body);
        LIBCURL_SETOPT(curl, CURLOPT_CUSTOMREQUEST, call->request.method);
    }
    /* libcurl repeats a request if a reused connection closes before the response. */
    LIBCURL_SETOPT(curl, CURLOPT_FRESH_CONNECT, (long)!call->request.is_read_only);
    LIBCURL_SETOPT(curl, CURLOPT_WRITEDATA, call);
    libcurl()->curl_multi_add_handle(c->multi, curl);
}

static enum err explain_transfer_error(const struct rest_options *o, CURLcode result,
                                       struct err_text *text)
{
    if (result == CURLE_WRITE_ERROR) {
        return ERR_FAIL(text, ERR_TOO_LARGE, "the response is larger than %zu MiB",
                        o->max_response_bytes >> 20);
    }
    if (result == CURLE_OPERATION_TIMEDOUT) {
        return ERR_FAIL(text, ERR_TIMEOUT,
                        "no response within %" PRId64 " ms; check the server and %surl",
                        o->timeout_ms, o->prefix);
    }
    bool is_untrusted =
        result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE;
    return ERR_FAIL(text, ERR_UNREACHABLE, "%s; check %s%s", libcurl()->curl_easy_strerror(result),
                    o->prefix, is_untrusted ? "ssl.truststore.location" : "url");
}

static enum err read_rest_response(const struct rest_call *call, struct rest_response *r,
                                   struct err_text *text)
{
    const char *prefix = call->client->options.prefix;
    const struct bytes *data = &call->received;
    r->status = http_request_status(call->transfer);
    long status = r->status;
    r->body_bytes = data->size;
    r->hash = data->size > 0 ? hash_bytes(data->data, data->size) : 0;
    if (status == 200 && r->hash != 0 && r->hash == call->request.known_hash) {
        return ERR_NONE;
    }
    r->body =
        json_loadb((const char *)data->data, data->size, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
    r->error_code = (int)json_integer_value(json_object_get(r->body, "error_code"));
    if (status / 100 == 2 &&
        (r->body != NULL || (data->size == 0 && !str_equal(call->request.method, "GET")))) {
        return ERR_NONE;
    }
    /* Karapace's error for an unknown path is a bare string. */
    const char *reason =
        json_string_value(json_is_object(r->body) ? json_object_get(r->body, "message") : r->body);
    if (status == 401 || status == 403) {
        return ERR_FAIL(text, ERR_ACCESS,
                        "HTTP %ld: %.200s; check %sbasic.auth.user.info or %sbearer.auth.token",
                        status, reason != NULL ? reason : "access denied", prefix, prefix);
    }
    if (reason != NULL) {
        /* A reason may quote an indented document, so each run of white space becomes a space. */
        err_set(text, "HTTP %ld: ", status);
        for (size_t at = strlen(text->text); *reason != '\0' && at + 1 < sizeof text->text; at++) {
            size_t spaces = strspn(reason, " \t\r\n");
            snprintf(text->text + at, 2, "%c", spaces > 0 ? ' ' : *reason);
            reason += MAX(spaces, 1);
        }
    } else {
        err_set(text, "HTTP %ld with %s; check the server and %surl", status,
                r->body != NULL || data->size == 0                     ? "no explanation"
                : memchr(data->data, '<', MIN(data->size, 16)) != NULL ? "HTML instead of JSON"
                                                                       : "a body that is not JSON",
                prefix);
    }
    /* Registries and Connect also use 500 for lasting errors, such as an invalid version. */
    bool is_overloaded = http_failure_is_temporary_status(r->status) && status != 500;
    return is_overloaded       ? ERR_BUSY
           : status == 404     ? ERR_NOT_FOUND
           : status / 100 == 2 ? ERR_CORRUPT
                               : ERR_REFUSED;
}

const char *rest_client_address(const struct rest_client *c, size_t index, struct arena *arena)
{
    const char *url = index < c->url_count ? c->urls[index] : NULL;
    if (url == NULL || strchr(url, '@') == NULL) {
        return arena_strdup_or_null(arena, url);
    }
    size_t colon = strcspn(url, ":@");
    return arena_printf(arena, "%.*s%s", starts_with(url + colon, "://") ? (int)colon + 3 : 0, url,
                        strrchr(url, '@') + 1);
}

/* Returns false if the call is out of attempts. Each round tries every address once. */
static bool schedule_attempt(struct rest_call *call, const struct rest_response *r, CURLcode result)
{
    size_t url_count = call->client->url_count;
    size_t rounds = call->attempts / url_count;
    call->has_timed_out |= r->error == ERR_TIMEOUT;
    if (call->attempts % url_count != 0) {
        return true;
    }
    bool is_temporary =
        r->error == ERR_BUSY || (r->error == ERR_UNREACHABLE &&
                                 http_failure_is_temporary_error(http_request_error(result)));
    if (!is_temporary || call->has_timed_out || rounds > REST_RETRY_ROUNDS) {
        return false;
    }
    call->start_ns = uv_hrtime() + (((uint64_t)REST_FIRST_BACKOFF_MS << (rounds - 1)) * 1000000);
    return true;
}

static void finish_transfer(struct rest_client *c, struct rest_call *call, CURLcode result)
{
    struct err_text text = c->settings_error;
    struct rest_response r = {.error = ERR_INVALID, .message = text.text};
    if (text.text[0] == '\0') {
        r.error = result == CURLE_OK ? read_rest_response(call, &r, &text)
                                     : explain_transfer_error(&c->options, result, &text);
    }
    if (r.error != ERR_NONE && r.error != ERR_INVALID) {
        err_wrap(&text, "%s at %.100s", c->options.service,
                 rest_client_address(c, call->url_index, &call->arena));
        printable_replace(text.text);
    }
    long sent_bytes = 0;
    LIBCURL_GETINFO(call->transfer, CURLINFO_REQUEST_SIZE, &sent_bytes);
    end_transfer(call);
    bool is_repeatable = call->request.is_read_only || sent_bytes == 0 || r.status == 429;
    bool is_bad_address = r.error != ERR_NONE && r.error != ERR_TOO_LARGE &&
                          (r.body == NULL || r.error == ERR_BUSY || r.status == 401);
    r.is_outcome_unknown =
        r.error != ERR_NONE && !is_repeatable && (r.status < 300 || r.status >= 500);
    if (is_bad_address && c->url_index == call->url_index) {
        c->url_index = (c->url_index + 1) % c->url_count;
    }
    if (!is_bad_address || !is_repeatable || !schedule_attempt(call, &r, result)) {
        struct rest_request request = call->request;
        free_rest_call(call);
        request.done(request.ctx, &r);
    }
    json_decref(r.body);
}

void rest_client_poll(struct rest_client *c)
{
    int count = 0;
    LIST_FOREACH_ENTRY(call, &c->calls, struct rest_call, link) {
        if (count++ < REST_MAX_ACTIVE && call->transfer == NULL && uv_hrtime() >= call->start_ns) {
            start_transfer(c, call);
        }
    }
    libcurl()->curl_multi_perform(c->multi, &count);
    for (const CURLMsg *done; (done = libcurl()->curl_multi_info_read(c->multi, &count)) != NULL;) {
        struct rest_call *finished =
            LIST_FIND(call, &c->calls, struct rest_call, link, call->transfer == done->easy_handle);
        ASSERT(finished != NULL);
        c->idle_polls = 0;
        finish_transfer(c, finished, done->data.result);
    }
}

/* A timer takes the place of socket events. It slows down while the server is silent. */
static void on_rest_timer(uv_timer_t *timer)
{
    struct rest_client *c = timer->data;
    rest_client_poll(c);
    if (!list_empty(&c->calls)) {
        c->idle_polls++;
        uv_timer_start(timer, on_rest_timer, MIN(1 + c->idle_polls / 4, REST_MAX_POLL_MS), 0);
    }
}

void rest_client_send(struct rest_client *c, const struct rest_request *request)
{
    struct rest_call *call = MEM_NEW(struct rest_call, .client = c, .request = *request);
    call->request.method =
        arena_strdup(&call->arena, request->method != NULL ? request->method : "GET");
    call->request.path = arena_strdup(&call->arena, request->path);
    call->request.is_read_only |= str_equal(call->request.method, "GET");
    size_t size = json_dumpb(request->body, NULL, 0, JSON_COMPACT);
    call->body = arena_alloc(&call->arena, size + 1);
    json_dumpb(request->body, call->body, size, JSON_COMPACT);
    list_push(&c->calls, &call->link);
    c->idle_polls = 0;
    if (c->timer.data != NULL) {
        uv_timer_start(&c->timer, on_rest_timer, 0, 0);
    }
}
