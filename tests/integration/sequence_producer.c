/* An idempotent acks=all producer (librdkafka) that sends the numbers 0 to COUNT-1, one per record.
 * Number N goes to partition N modulo PARTITIONS (default 1).
 *
 *   sequence_producer BROKERS TOPIC COUNT PER_SECOND [PARTITIONS [KEY=VALUE...]]
 *
 * It prints each number once it is acknowledged, retries across broker restarts, and exits with 1
 * if a delivery fails. On SIGTERM it flushes outstanding records and exits. */
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static int failed;
static volatile sig_atomic_t stopping;

static void on_term(int signum)
{
    (void)signum;
    stopping = 1;
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *message, void *ctx)
{
    (void)rk;
    (void)ctx;
    if (message->err) {
        fprintf(stderr, "%.*s: %s\n", (int)message->len, (const char *)message->payload,
                rd_kafka_err2str(message->err));
        failed = 1;
        return;
    }
    printf("%.*s\n", (int)message->len, (const char *)message->payload);
    fflush(stdout);
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
    char reason[256];
    if (rd_kafka_conf_set(conf, name, value, reason, sizeof reason) != RD_KAFKA_CONF_OK) {
        fprintf(stderr, "%s: %s\n", name, reason);
        exit(2);
    }
}

static long now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Polls for the full duration, since rd_kafka_poll() returns after the first event. */
static void poll_for(rd_kafka_t *rk, long ms)
{
    long end_ms = now_ms() + ms;
    do {
        long left_ms = end_ms - now_ms();
        rd_kafka_poll(rk, left_ms > 0 ? (int)left_ms : 0);
    } while (now_ms() < end_ms && !stopping);
}

int main(int argc, char **argv)
{
    if (argc < 5) {
        fprintf(stderr, "usage: sequence_producer BROKERS TOPIC COUNT PER_SECOND [PARTITIONS "
                        "[KEY=VALUE...]]\n");
        return 2;
    }
    signal(SIGTERM, on_term);
    int partitions = argc > 5 ? atoi(argv[5]) : 1;
    long count = atol(argv[3]);
    long per_second = atol(argv[4]);
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "bootstrap.servers", argv[1]);
    set(conf, "enable.idempotence", "true");
    set(conf, "linger.ms", "1");
    set(conf, "reconnect.backoff.max.ms", "200");
    set(conf, "message.timeout.ms", "120000");
    for (int i = 6; i < argc; i++) {
        char *value = argv[i];
        const char *name = strsep(&value, "=");
        set(conf, name, value);
    }
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    char reason[256];
    rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, reason, sizeof reason);
    if (rk == NULL) {
        fprintf(stderr, "%s\n", reason);
        return 2;
    }
    for (long i = 0; i < count && !failed && !stopping; i++) {
        char text[24];
        int size = snprintf(text, sizeof text, "%ld", i);
        rd_kafka_resp_err_t error;
        while ((error = rd_kafka_producev(
                    rk, RD_KAFKA_V_TOPIC(argv[2]), RD_KAFKA_V_PARTITION((int32_t)(i % partitions)),
                    RD_KAFKA_V_VALUE(text, (size_t)size), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                    RD_KAFKA_V_END)) == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
            rd_kafka_poll(rk, 50);
        }
        if (error) {
            fprintf(stderr, "produce: %s\n", rd_kafka_err2str(error));
            return 1;
        }
        poll_for(rk, per_second > 0 && i % 100 == 99 ? 100000 / per_second : 0);
    }
    rd_kafka_resp_err_t left = rd_kafka_flush(rk, 120000);
    rd_kafka_destroy(rk);
    return failed || left ? 1 : 0;
}
