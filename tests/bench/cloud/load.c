/* Runs hundreds of clients on one thread, at little cost to the brokers that share its cores.
 *
 *   bench_load produce|transact|fetch|share|commit|metadata TOPIC [OPTION=NUMBER...]
 *
 * The options are the fields that set_option lists. Stdin first has a line for each client:
 *
 *   HOST PORT GROUP PRODUCER_ID PARTITION_COUNT [PARTITION POSITION]...
 *
 * For `transact`, GROUP is the transactional id. For `share`, TOPIC is the topic's id in base64,
 * and PRODUCER_ID is the member's number. Both need one request in flight, as does a fetch session.
 *
 * The program prints "ready" once all are connected. Each further line gives the seconds of a
 * round, which ends when every request has its response. The round's result is a line of JSON.
 *
 * Failure modes: a request that fails is counted and not retried. A closed connection or a missing
 * response ends the program with exit status 1. */
#include <signal.h>
#include <sys/epoll.h>

#include "common/wire/frame.h"
#include "tests/bench/cloud/load_connection.h"
#include "tests/bench/cloud/load_requests.h"
#include "tests/bench/cloud/system_calls.h"
#include "tests/support/rng.h"

enum { IN_FLIGHT_MAX = 64, EVENTS_MAX = 256, RESPONSE_TIMEOUT_S = 60 };

struct client {
    struct load_session session;
    struct load_connection connection;
    struct framer input;
    struct wire_out output;
    size_t output_sent;
    int32_t sent, answered;          /* These counts of requests are also the correlation ids. */
    double started_s[IN_FLIGHT_MAX]; /* by correlation id */
    double due_s;                    /* the time of the next request */
    bool is_behind;                  /* That request was due while too many were in flight. */
};

struct round {
    double end_s;
    int in_flight;
    int64_t bytes;
    long errors;
    enum kafka_error last_error;
    double *latencies_s; /* of the successful requests */
    size_t latency_count, latency_capacity;
};

struct load {
    const struct load_api *api;
    struct load_workload workload;
    int client_count;
    int max_in_flight;  /* per client */
    int batches_per_s;  /* of all clients together; 0 is as fast as possible */
    int pause_ms;       /* between a response and the client's next request */
    int max_bytes;      /* ends a round early; 0 is no limit */
    int fills_requests; /* If not 0, a client with a rate also sends `max_batches` at once. */
    int is_secured;     /* If not 0, the clients use TLS and SCRAM. */
    struct client *clients;
    int epoll_fd;
    struct rng rng;
    struct round round;
};

static void flush_output(struct client *client)
{
    struct bytes *output = &client->output.bytes;
    while (client->output_sent < output->size) {
        size_t size = load_connection_send(&client->connection, output->data + client->output_sent,
                                           output->size - client->output_sent);
        if (size == 0) {
            return;
        }
        client->output_sent += size;
    }
    client->output_sent = output->size = 0;
}

static void send_request(struct load *load, struct client *client, int batches, double started_s)
{
    const struct load_api *api = client->session.api;
    const struct wire_message *schema = wire_api_of(api->key)->request;
    LOCAL_ARENA(arena);
    void *request = arena_alloc(&arena, wire_message_size(schema));
    wire_defaults(schema, request);
    api->build(&client->session, batches, request, &arena);

    load_connection_encode(api->key, api->version, client->sent, request, &client->output);

    client->started_s[client->sent++ % IN_FLIGHT_MAX] = started_s;
    load->round.in_flight++;
    flush_output(client);
}

static double random_fraction(struct load *load)
{
    return (double)rng_below(&load->rng, 1000000) / 1e6;
}

/* Returns the mean time between two batches of a client, or 0 without a rate. */
static double batch_interval_s(const struct load *load)
{
    return load->batches_per_s > 0 ? (double)load->client_count / load->batches_per_s : 0;
}

static bool round_is_open(const struct load *load)
{
    return now_s() < load->round.end_s &&
           (load->max_bytes == 0 || load->round.bytes < load->max_bytes);
}

/* A client that falls behind its rate sends the overdue batches together, as a real producer does.
 * Their wait counts as latency, because a slow broker would otherwise look faster than it is. */
static void send_due_requests(struct load *load, struct client *client)
{
    double interval_s = batch_interval_s(load);
    while (!client->session.is_finished) {
        double now = now_s();
        bool is_due = now >= client->due_s;
        if (!is_due || client->sent - client->answered == load->max_in_flight) {
            client->is_behind = is_due;
            return;
        }
        int batches = MIN(load->workload.max_batches, client->session.partition_count);
        double started_s = now;
        if (interval_s > 0) {
            if (!load->fills_requests) {
                batches = MIN(batches, 1 + (int)((now - client->due_s) / interval_s));
            }
            started_s = client->is_behind ? client->due_s : now;
            double jitter = random_fraction(load) - 0.5;
            client->due_s += (batches + jitter) * interval_s;
        }
        send_request(load, client, batches, started_s);
    }
}

static void handle_response(struct load *load, struct client *client, const struct buf *frame)
{
    const struct load_api *api = client->session.api;
    LOCAL_ARENA(arena);
    int32_t id = client->answered;
    void *response = load_connection_decode(api->key, api->version, id,
                                            wire_in_of(frame->data, frame->size), &arena);
    struct round *round = &load->round;
    enum kafka_error error = api->read(&client->session, response, &round->bytes);
    if (error == KAFKA_NONE) {
        *MEM_PUSH(round->latencies_s, round->latency_count, round->latency_capacity) =
            now_s() - client->started_s[id % IN_FLIGHT_MAX];
    } else {
        round->errors++;
        round->last_error = error;
    }
    round->in_flight--;
    client->answered++;
    if (load->pause_ms > 0) {
        client->due_s = now_s() + load->pause_ms / 1e3;
    }
}

static void receive_responses(struct load *load, struct client *client)
{
    static uint8_t data[256 << 10];
    size_t size;
    do {
        size = load_connection_receive(&client->connection, data, sizeof data);
        for (size_t at = 0, used = 0; at < size; at += used) {
            struct buf *frame;
            struct err_text text;
            if (framer_push(&client->input, data + at, size - at, &used, &frame, &text) !=
                ERR_NONE) {
                errx(1, "%s", text.text);
            }
            if (frame != NULL) {
                handle_response(load, client, frame);
                buf_unref(frame);
            }
        }
    } while (size == sizeof data);
}

/* Sends the due requests of all clients. Returns the milliseconds until the next one is due. */
static int run_timers(struct load *load)
{
    double wake_s = load->round.end_s;
    for (int i = 0; i < load->client_count; i++) {
        struct client *client = &load->clients[i];
        send_due_requests(load, client);
        if (!client->is_behind) {
            wake_s = MIN(wake_s, client->due_s);
        }
    }
    int wait_ms = (int)((wake_s - now_s()) * 1e3);
    return MAX(wait_ms, 1);
}

static void handle_events(struct load *load, int timeout_ms)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(load->epoll_fd, events, EVENTS_MAX, timeout_ms);
    for (int i = 0; i < count; i++) {
        struct client *client = events[i].data.ptr;
        flush_output(client);
        receive_responses(load, client);
        if (round_is_open(load)) {
            send_due_requests(load, client);
        }
    }
}

static int compare_doubles(const void *a, const void *b)
{
    return COMPARE(*(const double *)a, *(const double *)b);
}

static void print_result(struct round *round, double seconds)
{
    size_t count = round->latency_count;
    printf("{\"seconds\": %f, \"requests\": %zu, \"bytes\": %" PRId64
           ", \"errors\": %ld, \"last_error\": %d",
           seconds, count, round->bytes, round->errors, (int)round->last_error);
    if (count > 0) {
        qsort(round->latencies_s, count, sizeof *round->latencies_s, compare_doubles);
        printf(", \"p50_ms\": %f, \"p99_ms\": %f", round->latencies_s[count / 2] * 1e3,
               round->latencies_s[count * 99 / 100] * 1e3);
    }
    puts("}");
}

static void run_round(struct load *load, double seconds)
{
    double start_s = now_s();
    load->round = (struct round){.end_s = start_s + seconds};
    for (int i = 0; i < load->client_count; i++) {
        load->clients[i].due_s = start_s + random_fraction(load) * batch_interval_s(load);
        load->clients[i].is_behind = false;
        send_due_requests(load, &load->clients[i]);
    }
    bool is_paced = load->batches_per_s > 0 || load->pause_ms > 0;
    while (is_paced && round_is_open(load)) {
        handle_events(load, run_timers(load));
    }
    while (load->round.in_flight > 0) {
        if (now_s() > load->round.end_s + RESPONSE_TIMEOUT_S) {
            errx(1, "a %s request had no response for %d s", load->api->name, RESPONSE_TIMEOUT_S);
        }
        handle_events(load, 1000);
    }
    print_result(&load->round, now_s() - start_s);
    mem_free(load->round.latencies_s);
}

static void connect_client(struct load *load, struct client *client)
{
    struct load_session *session = &client->session;
    char host[64];
    int port;
    int fields = scanf("%63s %d %63s %" SCNd64 " %d", host, &port, session->group,
                       &session->producer_id, &session->partition_count);
    if (fields != 5 || session->partition_count < 1) {
        errx(2, "expected HOST PORT GROUP PRODUCER_ID PARTITION_COUNT on stdin");
    }
    session->workload = &load->workload;
    session->api = load->api;
    session->partitions = mem_array((size_t)session->partition_count, sizeof *session->partitions);
    for (int i = 0; i < session->partition_count; i++) {
        struct load_partition *partition = &session->partitions[i];
        if (scanf("%" SCNd32 " %" SCNd64, &partition->index, &partition->position) != 2) {
            errx(2, "expected PARTITION POSITION on stdin");
        }
    }
    framer_init(&client->input, INT32_MAX);
    client->connection = load_connection_open(host, port, load->is_secured);
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLET, .data.ptr = client};
    if (epoll_ctl(load->epoll_fd, EPOLL_CTL_ADD, client->connection.fd, &event) != 0) {
        err(1, "cannot watch the connection to %s:%d", host, port);
    }
}

static void set_option(struct load *load, const char *argument)
{
    const struct {
        const char *name;
        int *value;
        int min, max;
    } options[] = {
        {"client_count", &load->client_count, 1, INT32_MAX},
        {"max_in_flight", &load->max_in_flight, 1, IN_FLIGHT_MAX},
        {"batches_per_s", &load->batches_per_s, 0, INT32_MAX},
        {"pause_ms", &load->pause_ms, 0, INT32_MAX},
        {"max_bytes", &load->max_bytes, 0, INT32_MAX},
        {"fills_requests", &load->fills_requests, 0, 1},
        {"is_secured", &load->is_secured, 0, 1},
        {"records", &load->workload.records, 1, INT32_MAX},
        {"record_bytes", &load->workload.record_bytes, 1, INT32_MAX},
        {"max_batches", &load->workload.max_batches, 1, INT32_MAX},
        {"stops_at_end", &load->workload.stops_at_end, 0, 1},
        {"rewinds_at_end", &load->workload.rewinds_at_end, 0, 1},
        {"max_wait_ms", &load->workload.max_wait_ms, 0, INT32_MAX},
        {"min_bytes", &load->workload.min_bytes, 1, INT32_MAX},
        {"uses_session", &load->workload.uses_session, 0, 1},
    };
    char name[32];
    int value;
    if (sscanf(argument, "%31[^=]=%d", name, &value) != 2) {
        errx(2, "expected OPTION=NUMBER, got: %s", argument);
    }
    for (size_t i = 0; i < ARRAY_LENGTH(options); i++) {
        if (strcmp(options[i].name, name) == 0 && value >= options[i].min &&
            value <= options[i].max) {
            *options[i].value = value;
            return;
        }
    }
    errx(2, "the option %s is unknown or out of range", argument);
}

int main(int argc, char **argv)
{
    static struct load load = {.workload = {.records = 1,
                                            .record_bytes = 100,
                                            .max_batches = 1,
                                            .max_wait_ms = 200,
                                            .min_bytes = 1},
                               .client_count = 1,
                               .max_in_flight = 1};
    load.api = argc >= 3 ? load_find_api(argv[1]) : NULL;
    if (load.api == NULL) {
        errx(2, "usage: bench_load produce|transact|fetch|share|commit|metadata TOPIC "
                "[OPTION=NUMBER...]");
    }
    load.workload.topic = argv[2];
    for (int i = 3; i < argc; i++) {
        set_option(&load, argv[i]);
    }
    load_prepare_batches(&load.workload);
    signal(SIGPIPE, SIG_IGN);
    rng_seed(&load.rng, 1);
    load.epoll_fd = epoll_create1(0);
    load.clients = mem_array((size_t)load.client_count, sizeof *load.clients);
    for (int i = 0; i < load.client_count; i++) {
        connect_client(&load, &load.clients[i]);
    }
    setlinebuf(stdout);
    puts("ready");
    for (double seconds; scanf("%lf", &seconds) == 1;) {
        run_round(&load, seconds);
    }
    return 0;
}
