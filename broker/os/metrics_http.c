/* The HTTP server of the metrics endpoint. One thread runs libmicrohttpd, and each connection
 * carries one request.
 *
 * Happy path: a request for /metrics is suspended until the event loop completes a scrape. All
 * waiting clients share that snapshot, which is formatted piece by piece as each client reads.
 *
 * Failure modes: the limits below bound the descriptors, memory and CPU time that clients can use.
 * A request that is not admitted takes no scraper's place and starts no scrape.
 * Neither silent nor slowly reading clients can keep a health check from being accepted. */
#include "broker/os/metrics_http.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include "broker/os/metrics_tls.h"
#include "broker/os/os_internal.h"
#include "common/base/thread.h"
#include "common/libraries/libmicrohttpd.h"

enum {
    CLIENTS_MAX = 24,  /* A further connection closes the oldest one that is not a scraper. */
    SCRAPERS_MAX = 8,  /* Further requests for /metrics get status 503. */
    SNAPSHOTS_MAX = 3, /* While this many are being sent, new clients share the latest. */
    REQUEST_TIMEOUT_MS = 5000,
    RESPONSE_TIMEOUT_MS = 30000,
    /* Scrapes are spaced by this multiple of the CPU time that the thread has used in between. */
    PAUSE_FACTOR = 5,
    PAUSE_MAX_MS = 4000,
    POLL_MS = 50,
    CHUNK_BYTES = 32 << 10,
};

struct snapshot {
    struct samples samples;
    struct list node;
    int refs;
};

struct client {
    struct list node;
    struct MHD_Connection *connection;
    int64_t deadline_ms;
    bool is_scraper;
    bool is_suspended;
    struct snapshot *snapshot;
    struct samples_cursor cursor;
    struct bytes unsent;
};

/* The event loop owns `collecting` in the state SCRAPE_RUNNING, and the HTTP thread otherwise. */
enum scrape_state { SCRAPE_IDLE, SCRAPE_WANTED, SCRAPE_RUNNING, SCRAPE_DONE };

struct metrics_http {
    const struct env *env;
    struct metrics_endpoint_config config;
    struct os_tls_context *_Atomic tls_context;
    pthread_t thread;
    int wake_fd;
    _Atomic bool stopping;
    _Atomic int64_t last_tick_ms;
    pthread_mutex_t
        lock; /* Guards `unready_reason`, and is held for the callbacks that share data. */
    struct err_text unready_reason;
    _Atomic enum scrape_state scrape_state;
    struct snapshot *collecting;
    /* Only the HTTP thread uses the remaining fields. The lists are ordered oldest first. */
    struct MHD_Daemon *daemon;
    struct metrics_tls tls; /* Used only if config.tls_listener is set. */
    struct list clients;
    struct list snapshots;
    int scraper_count;
    int snapshot_count;
    int64_t last_scrape_ms;
    int64_t last_scrape_cpu_us;
};

static int64_t now_ms(const struct metrics_http *http)
{
    return env_stopwatch_us(http->env) / 1000;
}

static bool loop_is_stuck(const struct metrics_http *http)
{
    return now_ms(http) - http->last_tick_ms > http->config.stall_limit_ms;
}

static void release_snapshot(struct metrics_http *http, struct snapshot *snapshot)
{
    if (snapshot != NULL && --snapshot->refs == 0) {
        http->snapshot_count--;
        list_remove(&snapshot->node);
        arena_free(&snapshot->samples.arena);
        mem_free(snapshot);
    }
}

static enum MHD_Result respond(struct MHD_Connection *connection, unsigned status, const char *type,
                               struct MHD_Response *response)
{
    if (response == NULL) {
        return MHD_NO;
    }
    libmicrohttpd()->MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    libmicrohttpd()->MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
    libmicrohttpd()->MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    if (status == MHD_HTTP_UNAUTHORIZED) {
        libmicrohttpd()->MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                                 "Basic realm=\"metrics\", charset=\"UTF-8\"");
    }
    enum MHD_Result result = libmicrohttpd()->MHD_queue_response(connection, status, response);
    libmicrohttpd()->MHD_destroy_response(response);
    return result;
}

static enum MHD_Result respond_text(struct MHD_Connection *connection, unsigned status,
                                    const char *text)
{
    char line[256];
    snprintf(line, sizeof line, "%.250s\n", text);
    return respond(connection, status, "text/plain",
                   libmicrohttpd()->MHD_create_response_from_buffer(strlen(line), line,
                                                                    MHD_RESPMEM_MUST_COPY));
}

static ssize_t read_exposition(void *ctx, UNUSED uint64_t position, char *to, size_t capacity)
{
    struct client *client = ctx;
    struct bytes *unsent = &client->unsent;
    samples_render(&client->snapshot->samples, &client->cursor, unsent, capacity);
    if (unsent->size == 0) {
        return (ssize_t)MHD_CONTENT_READER_END_OF_STREAM;
    }
    size_t size = unsent->size < capacity ? unsent->size : capacity;
    memcpy(to, unsent->data, size);
    unsent->size -= size;
    memmove(unsent->data, unsent->data + size, unsent->size);
    return (ssize_t)size;
}

static int socket_of(struct MHD_Connection *connection)
{
    return libmicrohttpd()
        ->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)
        ->connect_fd;
}

static const char *host_of(const struct sockaddr *address, struct net_peer *peer)
{
    net_addr_peer(address, peer);
    return peer->host;
}

static enum metrics_access admit(struct metrics_http *http, struct MHD_Connection *connection)
{
    struct net_peer remote;
    struct metrics_client client = {
        .host =
            host_of(libmicrohttpd()
                        ->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)
                        ->client_addr,
                    &remote),
        .authorization = libmicrohttpd()->MHD_lookup_connection_value(
            connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION),
        .has_certificate = metrics_tls_has_certificate(&http->tls, socket_of(connection))};
    pthread_mutex_lock(&http->lock);
    enum metrics_access access = http->config.admit(http->config.ctx, &client);
    pthread_mutex_unlock(&http->lock);
    return access;
}

/* Runs when the request arrives, and again when it is resumed. */
static enum MHD_Result handle_metrics(struct metrics_http *http, struct MHD_Connection *connection)
{
    struct client *client =
        libmicrohttpd()
            ->MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
            ->socket_context;
    if (client->snapshot != NULL) {
        return respond(connection, MHD_HTTP_OK, "text/plain; version=0.0.4; charset=utf-8",
                       libmicrohttpd()->MHD_create_response_from_callback(
                           MHD_SIZE_UNKNOWN, CHUNK_BYTES, read_exposition, client, NULL));
    }
    enum metrics_access access = client->is_scraper ? METRICS_ALLOWED : admit(http, connection);
    if (access == METRICS_NEEDS_CERTIFICATE) {
        return respond_text(connection, MHD_HTTP_FORBIDDEN, "a client certificate is required");
    }
    if (access == METRICS_NEEDS_PASSWORD) {
        return respond_text(connection, MHD_HTTP_UNAUTHORIZED,
                            "a valid user name and password are required");
    }
    if (client->is_scraper || http->scraper_count == SCRAPERS_MAX) {
        return respond_text(connection, MHD_HTTP_SERVICE_UNAVAILABLE,
                            client->is_scraper ? "the scrape timed out; try again"
                                               : "too many concurrent scrapes; try again");
    }
    http->scraper_count++;
    client->is_scraper = true;
    client->is_suspended = true;
    client->deadline_ms = now_ms(http) + RESPONSE_TIMEOUT_MS;
    libmicrohttpd()->MHD_suspend_connection(connection);
    return MHD_YES;
}

static enum MHD_Result on_request(void *ctx, struct MHD_Connection *connection, const char *path,
                                  const char *method, UNUSED const char *version,
                                  const char *body UNUSED, size_t *body_size, void **state)
{
    struct metrics_http *http = ctx;
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0) {
        return respond_text(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "use GET");
    }
    if (*state == NULL || *body_size > 0) {
        *state = http; /* Discard any body, and respond when the request is complete. */
        *body_size = 0;
        return MHD_YES;
    }
    struct err_text reason;
    const char *problem = loop_is_stuck(http) ? "the event loop is not responding" : NULL;
    if (strcmp(path, "/metrics") == 0) {
        if (problem == NULL) {
            return handle_metrics(http, connection);
        }
    } else if (strcmp(path, "/readyz") == 0) {
        pthread_mutex_lock(&http->lock);
        reason = http->unready_reason;
        pthread_mutex_unlock(&http->lock);
        if (problem == NULL && reason.text[0] != '\0') {
            problem = reason.text;
        }
    } else if (strcmp(path, "/healthz") != 0) {
        return respond_text(connection, MHD_HTTP_NOT_FOUND,
                            "the paths are /metrics, /healthz and /readyz");
    }
    return problem != NULL ? respond_text(connection, MHD_HTTP_SERVICE_UNAVAILABLE, problem)
                           : respond_text(connection, MHD_HTTP_OK, "ok");
}

static void on_connection(void *ctx, struct MHD_Connection *connection, void **state,
                          enum MHD_ConnectionNotificationCode event)
{
    struct metrics_http *http = ctx;
    struct client *client = *state;
    if (event == MHD_CONNECTION_NOTIFY_STARTED) {
        *state = client = mem_zalloc(sizeof *client);
        client->connection = connection;
        client->deadline_ms = now_ms(http) + REQUEST_TIMEOUT_MS;
        list_push(&http->clients, &client->node);
        return;
    }
    http->scraper_count -= client->is_scraper;
    release_snapshot(http, client->snapshot);
    list_remove(&client->node);
    bytes_free(&client->unsent);
    mem_free(client);
}

/* Resumes the waiting clients with `snapshot`, or with an error if it is NULL. */
static void resume_clients(struct metrics_http *http, struct snapshot *snapshot)
{
    LIST_FOREACH_ENTRY(client, &http->clients, struct client, node) {
        if (client->is_suspended) {
            client->is_suspended = false;
            client->snapshot = snapshot;
            if (snapshot != NULL) {
                snapshot->refs++;
            }
            libmicrohttpd()->MHD_resume_connection(client->connection);
        }
    }
}

static bool has_waiting_client(const struct metrics_http *http)
{
    return LIST_FIND(client, &http->clients, struct client, node, client->is_suspended) != NULL;
}

static void request_scrape(struct metrics_http *http)
{
    int64_t cpu_us = env_thread_cpu_us(http->env);
    int64_t pause_ms = PAUSE_FACTOR * (cpu_us - http->last_scrape_cpu_us) / 1000;
    if (now_ms(http) - http->last_scrape_ms < (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS)) {
        return;
    }
    http->last_scrape_ms = now_ms(http);
    http->last_scrape_cpu_us = cpu_us;
    if (http->snapshot_count == SNAPSHOTS_MAX) {
        resume_clients(http, CONTAINER_OF(http->snapshots.prev, struct snapshot, node));
        return;
    }
    http->collecting = mem_zalloc(sizeof *http->collecting);
    http->collecting->refs = 1;
    list_push(&http->snapshots, &http->collecting->node);
    http->snapshot_count++;
    os_process_add_samples(&http->collecting->samples);
    http->scrape_state = SCRAPE_WANTED;
}

static void advance_scrape(struct metrics_http *http)
{
    if (http->scrape_state == SCRAPE_DONE) {
        resume_clients(http, http->collecting);
        release_snapshot(http, http->collecting);
        http->collecting = NULL;
        http->scrape_state = SCRAPE_IDLE;
    } else if (loop_is_stuck(http)) {
        resume_clients(http, NULL);
    } else if (http->scrape_state == SCRAPE_IDLE && has_waiting_client(http)) {
        request_scrape(http);
    }
}

/* The deadlines are absolute, whereas the library's own timeout restarts with every byte. */
static void disconnect_overdue_clients(struct metrics_http *http)
{
    int others = 0;
    int64_t at_ms = now_ms(http);
    for (struct list *node = http->clients.prev; node != &http->clients; node = node->prev) {
        const struct client *client = CONTAINER_OF(node, struct client, node);
        bool is_surplus = !client->is_scraper && ++others > CLIENTS_MAX - http->scraper_count;
        if (is_surplus || at_ms > client->deadline_ms) {
            shutdown(socket_of(client->connection), SHUT_RDWR);
        }
    }
}

static void on_tls_accepted(void *ctx, int fd, const struct sockaddr *peer, socklen_t peer_size)
{
    const struct metrics_http *http = ctx;
    (void)libmicrohttpd()->MHD_add_connection(http->daemon, fd, peer,
                                              peer_size); /* On failure, it closes `fd`. */
}

static void on_handshake_failed(void *ctx, const struct sockaddr *peer, const char *why)
{
    struct metrics_http *http = ctx;
    struct net_peer remote;
    pthread_mutex_lock(&http->lock);
    http->config.handshake_failed(http->config.ctx, host_of(peer, &remote), why);
    pthread_mutex_unlock(&http->lock);
}

static void *serve(void *ctx)
{
    struct metrics_http *http = ctx;
    struct pollfd fds[2 + METRICS_TLS_POLL_FDS] = {
        {.fd = http->wake_fd, .events = POLLIN},
        {.fd =
             libmicrohttpd()->MHD_get_daemon_info(http->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd,
         .events = POLLIN}};
    pthread_setname_np(pthread_self(), "metrics");
    while (!http->stopping) {
        bool had_clients = !list_empty(&http->clients);
        libmicrohttpd()->MHD_run(http->daemon);
        advance_scrape(http);
        disconnect_overdue_clients(http);
        int fd_count = 2;
        if (http->tls_context != NULL) {
            fd_count +=
                metrics_tls_run(&http->tls, http->tls_context, now_ms(http), fds + fd_count);
        }
        /* The library resumes accepting only in the run after the one that freed a connection. */
        int wait_ms = had_clients || !list_empty(&http->clients) ? POLL_MS : REQUEST_TIMEOUT_MS;
        MHD_UNSIGNED_LONG_LONG due_ms;
        bool has_work =
            libmicrohttpd()->MHD_get_timeout(http->daemon, &due_ms) == MHD_YES && due_ms == 0;
        eventfd_t count;
        if (poll(fds, (nfds_t)fd_count, has_work ? 0 : wait_ms) > 0 && fds[0].revents != 0) {
            eventfd_read(http->wake_fd, &count);
        }
    }
    resume_clients(http, NULL);
    return NULL;
}

static void free_http(struct metrics_http *http)
{
    if (http->daemon != NULL) {
        libmicrohttpd()->MHD_stop_daemon(http->daemon);
    }
    if (http->config.tls_listener != NULL) {
        metrics_tls_close(&http->tls);
    }
    if (http->wake_fd >= 0) {
        close(http->wake_fd);
    }
    release_snapshot(http, http->collecting);
    pthread_mutex_destroy(&http->lock);
    mem_free(http);
}

enum err metrics_http_start(struct env *env, const struct metrics_endpoint_config *config,
                            struct metrics_http **out, struct err_text *text)
{
    int fd = -1;
    RETURN_IF_ERROR(net_listen_socket(config->host, config->port, &fd, text));
    struct metrics_http *http = MEM_NEW(struct metrics_http, .env = env, .config = *config);
    pthread_mutex_init(&http->lock, NULL);
    list_init(&http->clients);
    list_init(&http->snapshots);
    metrics_http_set_status(http, "the node is starting");
    http->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    http->tls = (struct metrics_tls){.listen_fd = fd,
                                     .lifetime_ms = REQUEST_TIMEOUT_MS + RESPONSE_TIMEOUT_MS,
                                     .accepted = on_tls_accepted,
                                     .handshake_failed = on_handshake_failed,
                                     .ctx = http};
    metrics_tls_init(&http->tls);
    bool uses_tls = config->tls_listener != NULL;
    http->daemon = libmicrohttpd()->MHD_start_daemon(
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (uses_tls ? MHD_USE_NO_LISTEN_SOCKET : 0), 0,
        NULL, NULL, on_request, http, MHD_OPTION_CONNECTION_LIMIT, CLIENTS_MAX + 8U,
        MHD_OPTION_NOTIFY_CONNECTION, on_connection, http,
        uses_tls ? MHD_OPTION_END : MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_END);
    if (http->wake_fd < 0 || http->daemon == NULL ||
        thread_start(&http->thread, NULL, serve, http) != 0) {
        err_set(text, "the HTTP server has too few file descriptors, threads or memory");
        free_http(http);
        return ERR_BUSY;
    }
    *out = http;
    return ERR_NONE;
}

void metrics_http_stop(struct metrics_http *http)
{
    http->stopping = true;
    eventfd_write(http->wake_fd, 1);
    pthread_join(http->thread, NULL);
    free_http(http);
}

void metrics_http_set_tls(struct metrics_http *http, struct os_tls_context *context)
{
    if (http->tls_context != context) {
        http->tls_context = context;
        eventfd_write(http->wake_fd, 1);
    }
}

void metrics_http_set_status(struct metrics_http *http, const char *unready_reason)
{
    pthread_mutex_lock(&http->lock);
    err_set(&http->unready_reason, "%s", unready_reason);
    pthread_mutex_unlock(&http->lock);
    http->last_tick_ms = now_ms(http);
}

void metrics_http_refresh(struct metrics_http *http)
{
    pthread_mutex_lock(&http->lock);
    http->config.refresh(http->config.ctx);
    pthread_mutex_unlock(&http->lock);
}

struct samples *metrics_http_begin_scrape(struct metrics_http *http)
{
    if (http->scrape_state != SCRAPE_WANTED) {
        return NULL;
    }
    http->scrape_state = SCRAPE_RUNNING;
    return &http->collecting->samples;
}

void metrics_http_end_scrape(struct metrics_http *http)
{
    http->scrape_state = SCRAPE_DONE;
    eventfd_write(http->wake_fd, 1);
}
