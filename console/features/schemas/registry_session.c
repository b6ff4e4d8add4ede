#include "console/features/schemas/registry_session.h"

#include "common/base/hash.h"
#include "common/base/list.h"
#include "console/core/app/interactive/screen_tasks.h"
#include "console/core/app/output/list_options.h"
#include "console/core/poller/session.h"
#include "console/core/views/command_target.h"
#include "console/features/schemas/registry_api.h"
#include "console/features/schemas/screens.h"

enum { REGISTRY_RELOAD_MS = 50, REGISTRY_REFRESH_MS = 5000, REGISTRY_CACHE_BYTES = 256 << 20 };

struct cached_response {
    UT_hash_handle hh;
    struct list link; /* In the queue, unless it is in flight or not wanted. */
    struct registry_session *session;
    char *path;
    json_t *request_body;
    struct rest_response response;
    char *message;
    uint64_t read_ms; /* The loop's time at the response, or 0 before the first. */
    bool is_in_flight;
};

struct registry_session {
    struct registry_reader reader;
    struct rest_client *client;    /* NULL if no registry is configured. */
    struct task_host *screen;      /* NULL in a shell command. */
    uv_timer_t timer;
    struct cached_response *cache;
    size_t cached_bytes;
    struct list queue;
    int in_flight;
    uint64_t stale_ms; /* Responses up to this time of the loop are requested again. */
    bool needs_redraw;
    bool needs_load;         /* The view's last load() used a response that is missing or stale. */
    const struct view *view; /* The view of that load(). It may have been freed. */
    uint64_t list_hash;      /* Of the last response with all subjects. */
    struct registry_reader loaded; /* The reader as that load() left it. */
};

static const struct rest_response *get_cached(struct registry_reader *r, const char *path,
                                              json_t *body)
{
    static const struct rest_response unset = {
        ERR_INVALID,
        .message = "no schema registry is set; use --schema-registry or schema.registry.url"};
    static const struct rest_response full = {
        ERR_TOO_LARGE, .message = "the schema registry's responses exceed 256 MiB; name a topic"};
    struct registry_session *s = CONTAINER_OF(r, struct registry_session, reader);
    struct cached_response *c = HASH_GET(s->cache, path, strlen(path));
    if (s->client == NULL ||
        (s->cached_bytes > REGISTRY_CACHE_BYTES && (c == NULL || c->read_ms == 0))) {
        return s->client == NULL ? &unset : &full;
    }
    if (c == NULL && !r->is_passive) {
        c = MEM_NEW(struct cached_response, .session = s, .path = mem_strdup(path));
        list_init(&c->link);
        HASH_ADD_KEYPTR(hh, s->cache, c->path, (unsigned)strlen(path), c);
        s->cached_bytes += sizeof *c + strlen(path);
    }
    if (c != NULL && body != NULL && !json_equal(body, c->request_body)) { /* Another schema. */
        rest_client_cancel(s->client, c);
        s->in_flight -= c->is_in_flight;
        c->is_in_flight = false;
        c->read_ms = 0;
        json_decref(c->request_body);
        c->request_body = json_incref(body);
    }
    bool is_wanted = c != NULL && !r->is_passive && c->read_ms <= s->stale_ms;
    if (is_wanted && !c->is_in_flight && list_empty(&c->link)) {
        list_push(&s->queue, &c->link);
    }
    s->needs_load |= is_wanted;
    return c != NULL && c->read_ms != 0 ? &c->response : NULL;
}

static void clear_cache(struct registry_session *s)
{
    struct cached_response *first = s->cache;
    HASH_CLEAR(hh, s->cache);
    HASH_FOREACH(c, first) {
        rest_client_cancel(s->client, c);
        json_decref(c->response.body);
        json_decref(c->request_body);
        mem_free(c->message);
        mem_free(c->path);
        mem_free(c);
    }
    list_init(&s->queue);
    s->cached_bytes = 0;
    s->in_flight = 0;
}

static void store_response(struct cached_response *c, const struct rest_response *response)
{
    c->session->cached_bytes += response->body_bytes - c->response.body_bytes;
    json_decref(c->response.body);
    mem_free(c->message);
    c->response = *response;
    c->response.message = c->message = mem_strdup(response->message);
    json_incref(response->body);
    c->read_ms = MAX(uv_now(c->session->timer.loop), c->session->stale_ms + 1);
}

static void send_queued(struct registry_session *s);
static void follow_ui(struct registry_session *s);

static void on_registry_response(void *ctx, const struct rest_response *response)
{
    struct cached_response *c = ctx;
    struct registry_session *s = c->session;
    c->is_in_flight = false;
    s->in_flight--;
    s->needs_redraw = true;
    store_response(c, response);
    /* Otherwise thousands of requests would each wait for a registry that has gone. */
    if (response->error == ERR_TIMEOUT || response->error == ERR_UNREACHABLE) {
        LIST_DRAIN(queued, &s->queue, struct cached_response, link) {
            store_response(queued, response);
        }
    }
    send_queued(s);
    if (s->screen != NULL) {
        follow_ui(s);
    }
}

static void send_queued(struct registry_session *s)
{
    while (s->in_flight < REST_MAX_ACTIVE && !list_empty(&s->queue) &&
           s->cached_bytes <= REGISTRY_CACHE_BYTES) {
        struct cached_response *c = CONTAINER_OF(list_pop(&s->queue), struct cached_response, link);
        c->is_in_flight = true;
        s->in_flight++;
        rest_client_send(s->client, &(struct rest_request){c->request_body != NULL ? "POST" : "GET",
                                                           c->path, c->request_body, true,
                                                           on_registry_response, .ctx = c});
    }
}

/* `s` must last until the loop has closed. */
static void open_registry(struct registry_session *s, uv_loop_t *loop, const struct target *t,
                          int64_t timeout_ms)
{
    *s = (struct registry_session){.reader.get = get_cached};
    s->client = rest_client_new(
        loop, REST_REGISTRY_OPTIONS(.settings = t->settings, .timeout_ms = timeout_ms));
    list_init(&s->queue);
    uv_timer_init(loop, &s->timer);
    s->timer.data = s;
}

static void close_registry(struct registry_session *s)
{
    clear_cache(s);
    rest_client_free(s->client);
    uv_close((uv_handle_t *)&s->timer, NULL);
}

/* Updates the view from the cache, and queues only what it still needs for the visible rows. A
 * sort or a filter can therefore miss the details of a subject whose row was never visible. */
static void reload_from_cache(struct registry_session *s, struct view *v)
{
    const struct table *t = &v->table;
    while (list_pop(&s->queue) != NULL) {
    }
    if (v->ops->rows == &object_subject && v->scope.name == NULL &&
        t->sort_column <= 0) { /* Only new names need a slow load. */
        const struct rest_response *list = get_cached(&s->reader, REGISTRY_SUBJECTS_PATH, NULL);
        uint64_t hash = list != NULL && list->error == ERR_NONE ? list->hash : 0;
        /* Whether the list is complete can depend on a second response. */
        s->needs_load = hash == 0 || hash != s->list_hash || s->loaded.is_pending;
        s->list_hash = hash;
    }
    if (s->needs_load || v->state == NULL || v != s->view) {
        s->view = v;
        s->needs_load = false;
        s->reader = (struct registry_reader){.get = get_cached};
        v->state = &s->reader;
        view_reload(v);
        s->loaded = s->reader;
    }
    s->reader = s->loaded;
    s->reader.arena = &v->arena;
    bool needs_load = s->needs_load; /* The details of rows are updated without a load. */
    size_t end =
        s->screen != NULL ? MIN(t->top + (size_t)t->page_rows, t->shown_count) : t->shown_count;
    for (size_t i = t->top; v->ops->rows != NULL && i < end; i++) {
        subjects_request_row(v, &t->rows[t->shown[i]]);
    }
    s->needs_load = needs_load;
}

static bool shows_registry(const struct view *v)
{
    return v->ops->rows == &object_subject || v->ops->object == &object_subject;
}

static void on_registry_timer(uv_timer_t *timer)
{
    struct registry_session *s = timer->data;
    struct view *v = ui_view(s->screen->ui);
    if (shows_registry(v)) {
        struct err_text before = s->reader.error;
        reload_from_cache(s, v);
        send_queued(s);
        if (s->needs_redraw || !str_equal(before.text, s->reader.error.text)) {
            s->needs_redraw = false;
            s->screen->changed(s->screen->ctx);
        }
    }
}

static void follow_ui(struct registry_session *s)
{
    const struct task_host *screen = s->screen;
    struct view *v = ui_view(screen->ui);
    if (!shows_registry(v)) {
        return;
    }
    uint64_t now_ms = uv_now(s->timer.loop);
    bool is_due =
        !screen->ui->paused &&
        now_ms - s->stale_ms >= (uint64_t)MAX(screen->ui->interval_ms, REGISTRY_REFRESH_MS);
    if (screen->ui->refresh || (is_due && s->in_flight == 0 && !s->needs_redraw)) {
        s->stale_ms = now_ms;
        s->needs_load = true;
        if (s->cached_bytes > REGISTRY_CACHE_BYTES / 2) {
            clear_cache(s);
        }
    }
    if (v->state == NULL || v != s->view) {
        reload_from_cache(s, v);
    }
    if (!uv_is_active((uv_handle_t *)&s->timer)) {
        uv_timer_start(&s->timer, on_registry_timer, REGISTRY_RELOAD_MS, 0);
    }
}

/* Opens the session when a view first needs it. */
static void update_task(void *state, struct task_host *host)
{
    struct registry_session *s = state;
    if (s->screen == NULL && shows_registry(ui_view(host->ui))) {
        open_registry(s, host->loop, host->target, host->timeout_ms);
        s->screen = host;
    }
    if (s->screen != NULL) {
        follow_ui(s);
    }
}

static bool is_idle(const void *state)
{
    const struct registry_session *s = state;
    return s->in_flight == 0 && !uv_is_active((const uv_handle_t *)&s->timer);
}

static void stop_task(void *state)
{
    struct registry_session *s = state;
    if (s->screen != NULL) {
        close_registry(s);
    }
}

const struct screen_task registry_session_task = {
    sizeof(struct registry_session), .update = update_task, .is_idle = is_idle, .stop = stop_task};

int registry_session_run(const struct options *o)
{
    struct command_target target;
    struct err_text text;
    if (!command_target_parse(&target, o->command, o->words, o->word_count, &text)) {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
        return 2;
    }
    struct session session;
    session_open(&session, NULL, NULL);
    struct registry_session registry;
    open_registry(&registry, &session.loop, &o->target, o->timeout_ms);
    struct view *v = view_new(&target.view);
    do {
        reload_from_cache(&registry, v);
        send_queued(&registry);
        session_run(&session); /* The loop ends when no request is left. */
    } while (registry.reader.is_pending);
    bool is_valid = list_options_apply(o, &v->table);
    if (is_valid) {
        subjects_print(v, o->format, stdout);
    }
    const struct registry_check *check =
        v->table.fields == &registry_check_fields ? v->extra : NULL;
    int status = fflush(stdout) != 0 ? 3 : check != NULL && !check->is_compatible;
    if (registry.reader.error.text[0] != '\0') {
        PRINT_ERROR("%s", TEXT_SAFE(registry.reader.error.text));
        status = registry.client == NULL ? 2 : 3;
    }
    view_free(v);
    close_registry(&registry);
    session_close(&session);
    return is_valid ? status : 2;
}
