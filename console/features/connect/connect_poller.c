#include "console/features/connect/connect_poller.h"

#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/core/poller/poller.h"
#include "console/core/snapshot/fields.h"
#include "console/features/connect/connect_config.h"
#include "console/features/connect/responses.h"

enum {
    CONNECT_CALLS = 4,            /* Concurrent requests to one cluster. */
    CONNECT_BACKGROUND_MS = 3000, /* The least time between polls while no view shows connectors. */
    CONNECT_BYTES_PER_MS = 1000,  /* A larger listing is read less often. */
    CONNECT_TOPIC_TURNS = 16,     /* The connectors whose topics one poll reads again. */
    CONNECT_TOPIC_BYTES = 8 << 20 /* A cluster's connectors have equal shares of this. */
};

struct connect_call {
    struct connect_source *source;
    /* NULL while the call is unused. */
    void (*handle)(struct connect_source *s, const char *name, const struct rest_response *r);
    char name[TEXT_MAX];
};

struct connect_source {
    struct connect_poller *poller;
    struct connect_endpoint endpoint;
    struct rest_client *client;
    struct connect_call calls[CONNECT_CALLS];
    struct connect_listing listing;
    uint64_t hash;
    size_t listing_bytes;
    /* Maps a connector to connect_parse_topics(), to true if the worker refuses to tell, or to
     * false if the request has failed. */
    json_t *topics;
    struct model_connect parsed;
    struct arena arena;        /* Holds parsed.connectors. */
    struct arena detail_arena; /* Holds the offsets or the plug-ins. */
    char error[TEXT_MAX];
    const char *detail_error; /* Unmasked, in detail_arena; or NULL. */
    int64_t read_ms;
    uint64_t listed_ms; /* When the latest listing ended, by the loop's clock. */
    int turn;           /* The first connector whose topics this poll considers. */
    int considered;
    bool is_loaded;
    bool needs_detail;
    bool has_changed;
    bool has_retried;
    bool has_new_types;
};

struct connect_poller {
    struct service_options options;
    int detail;
    char *connector;
    bool is_shown;
    struct connect_source sources[CONNECT_MAX_CLUSTERS];
    int count;
};

const char *connect_parse_error(struct arena *arena, const struct rest_response *r)
{
    const char *reason =
        json_is_object(r->body) ? JSON_TEXT(r->body, "message") : json_string_value(r->body);
    return reason == NULL
               ? arena_strdup(arena, r->message)
               : arena_printf(arena, "Kafka Connect returned HTTP %d: %s%s", r->status, reason,
                              r->error == ERR_ACCESS ? "; check the credentials" : "");
}

static void parse_source(struct connect_source *s)
{
    struct arena arena = {0};
    const char *error = connect_parse_listing(&arena, &s->listing, &s->parsed);
    arena_free(error == NULL ? &s->arena : &arena);
    s->arena = error == NULL ? arena : s->arena;
    text_format(s->error, "%s", error != NULL ? error : "");
    s->has_changed = error == NULL;
    s->has_new_types = false;
}

static void on_connect_listing(struct connect_source *s, UNUSED const char *name,
                               const struct rest_response *r)
{
    s->listed_ms = uv_now(s->poller->options.loop);
    s->listing_bytes = r->error == ERR_TOO_LARGE ? 2 * CONNECT_MAX_BYTES : r->body_bytes;
    if (r->error != ERR_NONE) {
        LOCAL_ARENA(arena);
        text_format(s->error, "%s", secret_text_mask(&arena, "", r->message));
        return;
    }
    if (r->body != NULL) {
        connect_update_listing(&s->listing, r->body);
        s->hash = r->hash;
    }
    if (r->body != NULL || !s->is_loaded || s->error[0] != '\0') {
        parse_source(s);
    }
    json_auto_t *old_topics = s->topics;
    s->topics = json_object();
    JSON_FOR_EACH_KEY(listed, s->listing.body) { /* This drops the deleted connectors. */
        json_object_set(s->topics, listed, json_object_get(old_topics, listed));
    }
    JSON_FOR_EACH_KEY(plugin, s->listing.types) { /* Each poll repeats the failed requests. */
        json_t *value = json_object_get(s->listing.types, plugin);
        json_object_set(s->listing.types, plugin, json_is_object(value) ? value : json_null());
    }
    s->read_ms = s->error[0] == '\0' ? clock_ms() : s->read_ms;
    s->turn =
        (s->turn + MIN(s->considered, CONNECT_TOPIC_TURNS)) % MAX(s->parsed.connector_count, 1);
    s->considered = 0;
    s->needs_detail = s->poller->detail == CONNECT_PLUGINS ||
                      (s->poller->detail == CONNECT_OFFSETS && s->listing.described != NULL);
}

static void on_connect_types(struct connect_source *s, const char *name,
                             const struct rest_response *r)
{
    if (r->error == ERR_NONE) {
        connect_parse_types(s->listing.types, name, r->body);
        s->has_new_types = true;
    }
}

static void on_connect_topics(struct connect_source *s, const char *name,
                              const struct rest_response *r)
{
    bool is_refused = r->status == 400 || (r->status >= 403 && r->status <= 405);
    json_t *topics = is_refused ? json_true() : connect_parse_topics(r->body, name);
    bool fits = r->body_bytes * (size_t)s->parsed.connector_count <= CONNECT_TOPIC_BYTES;
    if (topics != NULL || json_object_get(s->topics, name) == NULL) {
        json_object_set(s->topics, name, fits && topics != NULL ? topics : json_false());
    }
    json_decref(topics);
}

static void clear_connect_detail(struct connect_source *s)
{
    s->parsed = (struct model_connect){.connectors = s->parsed.connectors,
                                       .connector_count = s->parsed.connector_count};
    s->detail_error = NULL;
    arena_free(&s->detail_arena);
}

static void on_connect_detail(struct connect_source *s, UNUSED const char *name,
                              const struct rest_response *r)
{
    clear_connect_detail(s);
    if (r->error != ERR_NONE) {
        s->detail_error = connect_parse_error(&s->detail_arena, r);
    } else if (s->poller->detail == CONNECT_PLUGINS
                   ? !connect_parse_plugins(&s->detail_arena, s->endpoint.name, r->body, &s->parsed)
                   : !connect_parse_offsets(&s->detail_arena, r->body, &s->parsed)) {
        s->detail_error = arena_printf(
            &s->detail_arena, "Connect cluster %s returned a malformed list, or more than %d rows",
            s->endpoint.name, CONNECT_MAX_ROWS);
    } else {
        s->parsed.offsets_of = s->poller->connector;
    }
}

static bool wants_topics_of(const struct connect_source *s, const struct model_connector *c)
{
    return !c->has_topics &&
           (s->poller->detail == SERVICE_TOPICS ||
            (s->poller->detail == CONNECT_CONFIG && str_equal(c->name, s->listing.described)));
}

/* Prepares `call` for the poll's next request, and returns its path, or NULL if there is none. */
static const char *next_connect_request(struct connect_source *s, struct connect_call *call,
                                        struct arena *arena)
{
    if (s->needs_detail) {
        s->needs_detail = false;
        call->handle = on_connect_detail;
        return s->poller->detail == CONNECT_PLUGINS
                   ? "/connector-plugins?connectorsOnly=false"
                   : arena_printf(arena, "/connectors/%s/offsets",
                                  rest_escape(arena, s->listing.described));
    }
    if (uv_now(s->poller->options.loop) - s->listed_ms >= (uint64_t)s->poller->options.request_ms) {
        return NULL; /* The rest waits, so that a slow worker's states stay current. */
    }
    JSON_FOR_EACH_KEY(key, s->listing.types) {
        if (json_is_null(json_object_get(s->listing.types, key))) {
            json_object_set(s->listing.types, text_format(call->name, "%s", key), json_false());
            call->handle = on_connect_types;
            return arena_printf(arena, "/connector-plugins/%s/config", rest_escape(arena, key));
        }
    }
    while (s->considered < s->parsed.connector_count) {
        const struct model_connector *c =
            &s->parsed.connectors[(s->turn + s->considered++) % s->parsed.connector_count];
        if (wants_topics_of(s, c) && strlen(c->name) < TEXT_MAX &&
            (json_object_get(s->topics, c->name) == NULL || s->considered <= CONNECT_TOPIC_TURNS ||
             s->listing.described != NULL)) {
            text_format(call->name, "%s", c->name);
            call->handle = on_connect_topics;
            return arena_printf(arena, "/connectors/%s/topics", rest_escape(arena, c->name));
        }
    }
    return NULL;
}

static bool source_is_idle(const struct connect_source *s)
{
    return ARRAY_ALL(call, s->calls, CONNECT_CALLS, call->handle == NULL);
}

static void on_connect_response(void *ctx, const struct rest_response *r);

static void send_connect_call(struct connect_source *s, struct connect_call *call, const char *path)
{
    struct rest_request r = {.path = path, .done = on_connect_response, .ctx = call};
    r.known_hash = call->handle == on_connect_listing ? s->hash : 0;
    call->source = s;
    rest_client_send(s->client, &r);
}

static void on_connect_response(void *ctx, const struct rest_response *r)
{
    LOCAL_ARENA(arena);
    struct connect_call *done = ctx;
    struct connect_source *s = done->source;
    /* A worker can fail a single request during a rebalance. */
    if (done->handle == on_connect_listing && (r->status == 409 || r->status == 500) &&
        !s->has_retried) {
        s->has_retried = true;
        send_connect_call(s, done, CONNECT_LISTING_PATH);
        return;
    }
    done->handle(s, done->name, r);
    done->handle = NULL;
    FOR_EACH_MUTABLE(call, s->calls, CONNECT_CALLS) {
        const char *path = call->handle == NULL && s->error[0] == '\0'
                               ? next_connect_request(s, call, &arena)
                               : NULL;
        if (path != NULL) {
            send_connect_call(s, call, path);
        }
    }
    if (s->has_new_types && s->error[0] == '\0' &&
        ARRAY_ALL(call, s->calls, CONNECT_CALLS, call->handle != on_connect_types)) {
        parse_source(s);
    }
    if (source_is_idle(s) && (!s->is_loaded || (s->has_changed && s->poller->is_shown))) {
        s->is_loaded = true;
        s->poller->options.changed(s->poller->options.ctx);
    }
}

static void change_connect_detail(struct connect_poller *p, const struct poll_scope *scope)
{
    struct connect_endpoint endpoint = {0};
    mem_free(p->connector);
    p->connector = scope->service_subject == NULL ? NULL : mem_strdup(scope->service_subject);
    p->detail = scope->service_detail;
    const char *name = p->connector == NULL ? NULL
                                            : connect_config_resolve(p->options.settings,
                                                                     p->connector, &endpoint, NULL);
    FOR_EACH_MUTABLE(s, p->sources, p->count) {
        s->listing.described = str_equal(endpoint.name, s->endpoint.name) ? name : NULL;
        s->is_loaded = false;
        clear_connect_detail(s);
        FOR_EACH_MUTABLE(call, s->calls, CONNECT_CALLS) {
            if (call->handle != on_connect_listing) {
                rest_client_cancel(s->client, call);
                call->handle = NULL;
            }
        }
    }
}

static void start_poll(void *poller, const struct poll_scope *scope)
{
    struct connect_poller *p = poller;
    if (scope->service_detail != p->detail || !str_equal(scope->service_subject, p->connector)) {
        change_connect_detail(p, scope);
    }
    p->is_shown = (scope->parts >> MODEL_CONNECT & 1) != 0;
    FOR_EACH_MUTABLE(s, p->sources, p->count) {
        uint64_t gap_ms =
            s->listing_bytes / CONNECT_BYTES_PER_MS + (p->is_shown ? 0 : CONNECT_BACKGROUND_MS);
        if (source_is_idle(s) &&
            (!s->is_loaded || uv_now(p->options.loop) >= s->listed_ms + gap_ms)) {
            s->has_changed = s->has_retried = false;
            s->calls[0].handle = on_connect_listing;
            send_connect_call(s, s->calls, CONNECT_LISTING_PATH);
        }
    }
}

/* The view of one connector does not depend on the other clusters. */
static bool source_is_needed(const struct connect_source *s)
{
    return s->poller->connector == NULL || s->listing.described != NULL;
}

static bool is_loading(const void *poller)
{
    const struct connect_poller *p = poller;
    return ARRAY_ANY(s, p->sources, p->count, !s->is_loaded && source_is_needed(s));
}

/* Keeps the first error, unless that is only a refusal. `error` may be empty. */
static void report_connect_gap(struct model *draft, const char *error, bool is_refusal)
{
    struct model_part *part = &draft->parts[MODEL_CONNECT];
    if (error[0] != '\0' && (part->error == NULL || (part->is_unsupported && !is_refusal))) {
        *part = (struct model_part){MODEL_FAILED, part->read_ms, arena_strdup(&draft->arena, error),
                                    is_refusal};
    }
}

/* Adds a cluster to `all`, which then borrows from `s` and `arena`. */
static void merge_source(const struct connect_source *s, struct model *draft,
                         struct model_connect *all, struct arena *arena)
{
    struct connector_secrets secrets = connect_find_secrets(&s->listing, s->listing.described);
    if (source_is_needed(s)) {
        draft->parts[MODEL_CONNECT].read_ms = MAX(draft->parts[MODEL_CONNECT].read_ms, s->read_ms);
        report_connect_gap(draft, s->error, false);
        const char *error = s->is_loaded
                                ? connector_secret_scrub(arena, s->detail_error, &secrets)
                                : TEXT_FORMAT("waiting for Connect cluster %s", s->endpoint.name);
        report_connect_gap(draft, error != NULL ? TEXT_SAFE(error) : "", false);
    }
    if (s->poller->detail == CONNECT_CONFIG && connector_secret_lacks_types(&secrets)) {
        report_connect_gap(draft, "settings are hidden if the worker does not report their type",
                           true);
    }
    FOR_EACH(parsed, s->parsed.connectors, s->parsed.connector_count) {
        struct model_connector *c = &all->connectors[all->connector_count++];
        const json_t *topics = json_object_get(s->topics, parsed->name);
        *c = *parsed;
        c->last_seen_ms = s->error[0] != '\0' ? s->read_ms : 0;
        if (!c->has_topics) {
            connect_set_topics(arena, c, json_string_value(topics));
        }
        if (wants_topics_of(s, c)) {
            const char *refused =
                "Kafka Connect refuses to list some topics; check topic.tracking.enable";
            const char *unread = "the topics of some connectors have not been read";
            report_connect_gap(draft, json_is_true(topics) ? refused : unread,
                               json_is_true(topics));
        }
    }
    FOR_EACH(plugin, s->parsed.plugins, s->parsed.plugin_count) {
        all->plugins[all->plugin_count++] = *plugin;
    }
    if (s->parsed.offsets_of != NULL) {
        all->offsets_of = s->parsed.offsets_of;
        all->offsets = s->parsed.offsets;
        all->offset_count = s->parsed.offset_count;
    }
}

static void apply_results(const void *poller, struct model *draft, bool is_final)
{
    const struct connect_poller *p = poller;
    LOCAL_ARENA(arena);
    struct connect_cluster clusters[CONNECT_MAX_CLUSTERS];
    struct model_connect all = {.clusters = clusters};
    draft->parts[MODEL_CONNECT] = (struct model_part){.state = MODEL_READ};
    if (p->count == 0) {
        report_connect_gap(draft, CONNECT_UNCONFIGURED_TEXT, false);
        return;
    }
    all.connectors = fields_new(&arena, &connector_fields,
                                ARRAY_SUM(int, s, p->sources, p->count, s->parsed.connector_count));
    all.plugins = fields_new(&arena, &connect_plugin_fields,
                             ARRAY_SUM(int, s, p->sources, p->count, s->parsed.plugin_count));
    FOR_EACH(s, p->sources, p->count) {
        const char *silence = is_final && s->read_ms == 0 ? "no response yet" : NULL;
        clusters[all.cluster_count++] = (struct connect_cluster){
            s->endpoint.name, s->error[0] != '\0' ? s->error : silence, s->read_ms};
        merge_source(s, draft, &all, &arena);
    }
    ARRAY_SORT(all.connectors, all.connector_count, connector_compare);
    connect_facts_of(draft)->polled = arena_dup(&draft->arena, &all, sizeof all);
    fields_copy(&draft->arena, &connect_fields, connect_facts_of(draft)->polled);
    draft->awaits_services |=
        ARRAY_ANY(c, clusters, all.cluster_count, c->read_ms == 0 && c->error == NULL);
    connect_derive(draft); /* The last results arrive after model_derive(). */
}

static void *open_poller(const struct service_options *o)
{
    struct connect_endpoint endpoints[CONNECT_MAX_CLUSTERS];
    struct connect_poller *p =
        MEM_NEW(struct connect_poller, *o, .count = connect_config_list(o->settings, endpoints));
    FOR_EACH_MUTABLE(s, p->sources, p->count) {
        s->poller = p;
        s->endpoint = endpoints[s - p->sources];
        s->listing = (struct connect_listing){s->endpoint.name, .types = json_object()};
        s->topics = json_object();
        s->client = rest_client_new(o->loop, &(struct rest_options){"Kafka Connect", o->settings,
                                                                    s->endpoint.prefix,
                                                                    .timeout_ms = o->request_ms});
    }
    return p;
}

static void close_poller(void *poller)
{
    struct connect_poller *p = poller;
    FOR_EACH_MUTABLE(s, p->sources, p->count) {
        rest_client_free(s->client);
        json_decref(s->listing.body);
        json_decref(s->listing.types);
        json_decref(s->topics);
        arena_free(&s->arena);
        arena_free(&s->detail_arena);
    }
    mem_free(p->connector);
    mem_free(p);
}

static bool is_configured(const struct settings *s, const char *connector, struct err_text *text)
{
    struct connect_endpoint endpoints[CONNECT_MAX_CLUSTERS];
    if (connector != NULL) {
        return connect_config_resolve(s, connector, endpoints, text) != NULL;
    }
    return connect_config_list(s, endpoints) > 0 ||
           ERR_FAIL(text, false, CONNECT_UNCONFIGURED_TEXT);
}

static const struct service_ops service = {
    .part = MODEL_CONNECT,
    .is_configured = is_configured,
    .open = open_poller,
    .close = close_poller,
    .start = start_poll,
    .is_loading = is_loading,
    .apply = apply_results,
};

const struct feature_polling connect_polling = {.service = &service};
