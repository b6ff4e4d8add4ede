/* The librdkafka client of the benchmark suite.
 *
 *   bench_client MODE TOPIC PARTITIONS COUNT RECORD_BYTES [LIBRDKAFKA_KEY=VALUE...]
 *
 *   produce  Produces COUNT records as fast as possible.
 *   keys=N   The same, and gives each record one of N keys at random.
 *   consume  Consumes COUNT records from the start of partition 0.
 *   rounds   COUNT times, produces one record to each partition and waits for all of them.
 *   rate=N   Produces COUNT records at N per second, whether or not the broker keeps up.
 *
 * The last two modes print one latency per line, in microseconds. A record that is not delivered
 * ends the program with exit status 1. */
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>

#include "common/base/buf.h"
#include "common/base/mem.h"
#include "tests/support/rng.h"

enum { TEXT_BYTES = 2 << 20, TIMEOUT_MS = 60000 };

struct client {
    rd_kafka_t *kafka;
    rd_kafka_topic_t *topic;
    long partitions, count, record_bytes, rate;
    long sent, delivered;
    long key_count; /* 0 for records without a key */
    struct rng key_rng;
    struct bytes text;
    int64_t *latencies_ns; /* Each element holds the start time until the delivery. */
};

static void require(bool ok, const char *problem)
{
    if (!ok) {
        fprintf(stderr, "bench_client: %s\n", problem);
        exit(1);
    }
}

static int64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000 + now.tv_nsec;
}

/* Record values are cut from JSON events, which lz4 compresses to about a third. */
static void generate_text(struct bytes *text, size_t size)
{
    static const char *const states[] = {"created", "paid", "shipped", "cancelled"};
    struct rng rng;
    rng_seed(&rng, 1);
    while (text->size < size) {
        uint64_t bits = rng_next(&rng);
        bytes_printf(text,
                     "{\"order\":\"%016llx\",\"customer\":%d,\"state\":\"%s\",\"currency\":\"EUR\","
                     "\"amount\":%d,\"channel\":\"web\"},",
                     (unsigned long long)bits, (int)(bits % 99991), states[bits % 4],
                     (int)(bits % 9973));
    }
}

static void on_delivery(rd_kafka_t *kafka, const rd_kafka_message_t *message, void *ctx)
{
    (void)kafka;
    struct client *client = ctx;
    int64_t *latency_ns = message->_private;
    require(message->err == 0, rd_kafka_err2str(message->err));
    if (latency_ns != NULL) {
        *latency_ns = now_ns() - *latency_ns;
    }
    client->delivered++;
}

/* Returns false if librdkafka's queue is full. */
static bool try_send(struct client *client, int64_t *latency_ns)
{
    char key[32];
    int key_bytes = 0;
    if (client->key_count > 0) {
        uint64_t number = rng_below(&client->key_rng, (uint64_t)client->key_count);
        key_bytes = snprintf(key, sizeof key, "customer-%07llu", (unsigned long long)number);
    }
    if (rd_kafka_produce(client->topic, (int32_t)(client->sent % client->partitions), 0,
                         client->text.data + client->sent * client->record_bytes % TEXT_BYTES,
                         (size_t)client->record_bytes, key_bytes > 0 ? key : NULL,
                         (size_t)key_bytes, latency_ns) != 0) {
        rd_kafka_resp_err_t error = rd_kafka_last_error();
        require(error == RD_KAFKA_RESP_ERR__QUEUE_FULL, rd_kafka_err2str(error));
        return false;
    }
    client->sent++;
    return true;
}

static void produce(struct client *client, long count)
{
    long end = client->sent + count;
    while (client->delivered < end) {
        if (client->sent == end || !try_send(client, NULL)) {
            rd_kafka_poll(client->kafka, TIMEOUT_MS);
        }
    }
}

static void produce_rounds(struct client *client)
{
    for (long i = 0; i < client->count; i++) {
        int64_t start_ns = now_ns();
        produce(client, client->partitions);
        client->latencies_ns[i] = now_ns() - start_ns;
    }
}

/* Latency counts from the scheduled time, so that a stall also counts against the records that it
 * delays. */
static void *send_on_schedule(void *ctx)
{
    struct client *client = ctx;
    prctl(PR_SET_TIMERSLACK, 1);
    int64_t start_ns = now_ns();
    for (long i = 0; i < client->count; i++) {
        int64_t due_ns = start_ns + i * 1000000000 / client->rate;
        struct timespec due = {due_ns / 1000000000, due_ns % 1000000000};
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
        client->latencies_ns[i] = due_ns;
        require(try_send(client, &client->latencies_ns[i]), "the broker cannot sustain this rate");
    }
    return NULL;
}

static void produce_at_rate(struct client *client)
{
    long end = client->sent + client->count;
    pthread_t sender;
    require(pthread_create(&sender, NULL, send_on_schedule, client) == 0, "cannot start a thread");
    while (client->delivered < end) {
        rd_kafka_poll(client->kafka, TIMEOUT_MS);
    }
    pthread_join(sender, NULL);
}

static void consume(struct client *client)
{
    require(rd_kafka_consume_start(client->topic, 0, 0) == 0, "cannot start consuming");
    for (long i = 0; i < client->count; i++) {
        rd_kafka_message_t *message = rd_kafka_consume(client->topic, 0, TIMEOUT_MS);
        require(message != NULL, "timed out waiting for a record");
        require(message->err == 0, rd_kafka_err2str(message->err));
        require(message->offset == i, "received a record out of order");
        rd_kafka_message_destroy(message);
    }
}

static rd_kafka_t *connect_client(struct client *client, rd_kafka_type_t type, char **settings)
{
    char problem[512] = "a setting must have the form KEY=VALUE";
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    for (; *settings != NULL; settings++) {
        char *value = strchr(*settings, '=');
        require(value != NULL, problem);
        *value++ = '\0';
        require(rd_kafka_conf_set(conf, *settings, value, problem, sizeof problem) == 0, problem);
    }
    rd_kafka_conf_set_opaque(conf, client);
    if (type == RD_KAFKA_PRODUCER) {
        rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    }
    rd_kafka_t *kafka = rd_kafka_new(type, conf, problem, sizeof problem);
    require(kafka != NULL, problem);
    return kafka;
}

int main(int argc, char **argv)
{
    static struct client client;
    require(argc >= 6, "expected MODE TOPIC PARTITIONS COUNT RECORD_BYTES [KEY=VALUE...]");
    const char *mode = argv[1];
    bool consumes = strcmp(mode, "consume") == 0;
    client.rate = strncmp(mode, "rate=", 5) == 0 ? strtol(mode + 5, NULL, 10) : 0;
    client.key_count = strncmp(mode, "keys=", 5) == 0 ? strtol(mode + 5, NULL, 10) : 0;
    rng_seed(&client.key_rng, 2);
    client.partitions = strtol(argv[3], NULL, 10);
    client.count = strtol(argv[4], NULL, 10);
    client.record_bytes = strtol(argv[5], NULL, 10);
    require(client.partitions > 0 && client.count > 0 && client.record_bytes > 0,
            "the numbers must be positive");
    generate_text(&client.text, TEXT_BYTES + (size_t)client.record_bytes);
    client.kafka =
        connect_client(&client, consumes ? RD_KAFKA_CONSUMER : RD_KAFKA_PRODUCER, argv + 6);
    client.topic = rd_kafka_topic_new(client.kafka, argv[2], NULL);
    const struct rd_kafka_metadata *metadata;
    require(rd_kafka_metadata(client.kafka, 0, client.topic, &metadata, TIMEOUT_MS) == 0,
            "cannot get the topic's metadata");
    rd_kafka_metadata_destroy(metadata);
    if (consumes) {
        consume(&client);
    } else if (strcmp(mode, "produce") == 0 || client.key_count > 0) {
        produce(&client, client.count);
    } else {
        require(client.rate > 0 || strcmp(mode, "rounds") == 0, "unknown mode");
        client.latencies_ns = mem_zalloc((size_t)client.count * sizeof(int64_t));
        produce(&client, client.partitions); /* Connecting is not part of any latency. */
        (client.rate > 0 ? produce_at_rate : produce_rounds)(&client);
        for (long i = 0; i < client.count; i++) {
            printf("%.1f\n", (double)client.latencies_ns[i] / 1000);
        }
    }
    return 0;
}
