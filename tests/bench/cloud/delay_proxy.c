/* A TCP proxy on loopback that delays the bytes of both directions. It accepts them at any rate, so
 * the TCP windows of the two peers do not limit their throughput.
 *
 *   bench_delay_proxy PORT TARGET_PORT
 *
 * A line on stdin sets the one-way delay in milliseconds, and is answered with "ok". The proxy
 * exits when stdin closes. */
#include <math.h>

#include "common/base/list.h"
#include "tests/bench/cloud/system_calls.h"

enum { ENDPOINTS_MAX = 256, CHUNK_BYTES = 256 << 10 };
enum { WATCH_COMMANDS, WATCH_LISTENER, WATCH_ENDPOINTS };

struct chunk {
    struct list node;
    double due_s;
    size_t size; /* 0 marks the end of the stream. */
    size_t sent;
    uint8_t data[];
};

/* One of the two sockets of a proxied connection. */
struct endpoint {
    struct list node;
    struct endpoint *peer;
    int fd;
    bool input_has_ended;
    bool output_has_ended;
    struct list output; /* of struct chunk */
};

struct proxy {
    int listener;
    struct sockaddr_in target;
    double delay_s;
    struct list endpoints;
};

static struct endpoint *add_endpoint(struct proxy *proxy, int fd)
{
    struct endpoint *endpoint = MEM_NEW(struct endpoint, .fd = fd);
    list_init(&endpoint->output);
    list_push(&proxy->endpoints, &endpoint->node);
    return endpoint;
}

static void remove_endpoint(struct endpoint *endpoint)
{
    LIST_FOREACH_ENTRY(chunk, &endpoint->output, struct chunk, node) {
        mem_free(chunk);
    }
    close(endpoint->fd);
    list_remove(&endpoint->node);
    mem_free(endpoint);
}

static void accept_connection(struct proxy *proxy)
{
    int client_fd = accept(proxy->listener, NULL, NULL);
    if (client_fd < 0) {
        err(1, "accept");
    }
    int server_fd = connect_to(proxy->target);
    if (server_fd < 0) {
        close(client_fd);
        return;
    }
    disable_nagle(client_fd);
    struct endpoint *client = add_endpoint(proxy, client_fd);
    client->peer = add_endpoint(proxy, server_fd);
    client->peer->peer = client;
}

static void receive_chunk(struct endpoint *endpoint, double delay_s)
{
    struct chunk *chunk = mem_alloc(sizeof *chunk + CHUNK_BYTES);
    ssize_t size = read(endpoint->fd, chunk->data, CHUNK_BYTES);
    *chunk = (struct chunk){.due_s = now_s() + delay_s, .size = size > 0 ? (size_t)size : 0};
    endpoint->input_has_ended = size <= 0;
    list_push(&endpoint->peer->output, &chunk->node);
}

/* Returns true if the socket is full. Otherwise lowers *wake_s to the time of the next step. */
static bool send_due_chunks(struct endpoint *endpoint, double *wake_s)
{
    LIST_FOREACH_ENTRY(chunk, &endpoint->output, struct chunk, node) {
        if (chunk->due_s > now_s()) {
            *wake_s = MIN(*wake_s, chunk->due_s);
            break;
        }
        ssize_t sent = send(endpoint->fd, chunk->data + chunk->sent, chunk->size - chunk->sent,
                            MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0 && errno == EAGAIN) {
            return true;
        }
        if (sent <= 0) {
            endpoint->output_has_ended = true;
            *wake_s = 0;
            break;
        }
        chunk->sent += (size_t)sent;
        if (chunk->sent < chunk->size) {
            return true;
        }
        list_remove(&chunk->node);
        mem_free(chunk);
    }
    return false;
}

static void close_ended_connection(struct proxy *proxy)
{
    struct endpoint *ended =
        LIST_FIND(endpoint, &proxy->endpoints, struct endpoint, node, endpoint->output_has_ended);
    if (ended != NULL) {
        remove_endpoint(ended->peer);
        remove_endpoint(ended);
    }
}

/* Returns false at the end of stdin. */
static bool read_command(struct proxy *proxy)
{
    char line[64];
    if (fgets(line, sizeof line, stdin) == NULL) {
        return false;
    }
    proxy->delay_s = atof(line) / 1e3;
    puts("ok");
    return true;
}

/* Returns false at the end of stdin. */
static bool run_turn(struct proxy *proxy)
{
    struct pollfd watched[WATCH_ENDPOINTS + ENDPOINTS_MAX] = {
        [WATCH_COMMANDS] = {.fd = STDIN_FILENO, .events = POLLIN},
        [WATCH_LISTENER] = {.fd = proxy->listener, .events = POLLIN}};
    size_t count = WATCH_ENDPOINTS;
    double wake_s = HUGE_VAL;
    LIST_FOREACH_ENTRY(endpoint, &proxy->endpoints, struct endpoint, node) {
        if (count == WATCH_ENDPOINTS + ENDPOINTS_MAX) {
            errx(1, "more than %d connections are open", ENDPOINTS_MAX / 2);
        }
        bool is_full = send_due_chunks(endpoint, &wake_s);
        short events = (short)((is_full ? POLLOUT : 0) | (endpoint->input_has_ended ? 0 : POLLIN));
        watched[count++] = (struct pollfd){.fd = events != 0 ? endpoint->fd : -1, .events = events};
    }
    wait_for_events(watched, count, wake_s);
    size_t index = WATCH_ENDPOINTS;
    LIST_FOREACH_ENTRY(endpoint, &proxy->endpoints, struct endpoint, node) {
        if (watched[index++].revents & POLLIN) {
            receive_chunk(endpoint, proxy->delay_s);
        }
    }
    if (watched[WATCH_LISTENER].revents != 0) {
        accept_connection(proxy);
    }
    return watched[WATCH_COMMANDS].revents == 0 || read_command(proxy);
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        errx(2, "usage: bench_delay_proxy PORT TARGET_PORT");
    }
    struct proxy proxy = {.listener = socket(AF_INET, SOCK_STREAM, 0),
                          .target = ipv4_address("127.0.0.1", atoi(argv[2]))};
    struct sockaddr_in address = ipv4_address("127.0.0.1", atoi(argv[1]));
    if (bind(proxy.listener, (struct sockaddr *)&address, sizeof address) != 0 ||
        listen(proxy.listener, SOMAXCONN) != 0) {
        err(1, "cannot listen on port %s", argv[1]);
    }
    list_init(&proxy.endpoints);
    setlinebuf(stdout);
    while (run_turn(&proxy)) {
        close_ended_connection(&proxy);
    }
    return 0;
}
