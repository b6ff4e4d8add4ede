/* An acks=all producer (librdkafka) that prints a client history for client_history.py and the
 * failover benchmark.
 *
 *   client_history_producer BROKERS TOPIC PARTITIONS PER_SECOND NAME [KEY=VALUE...]
 *
 * It sends NAME:0, NAME:1, ... round-robin until SIGTERM, then flushes. KEY=VALUE sets a librdkafka
 * config. Output lines, with times in microseconds of CLOCK_MONOTONIC:
 *
 *   send NUMBER PARTITION TIME
 *   ok NUMBER PARTITION OFFSET TIME     acknowledged
 *   fail NUMBER PARTITION TIME ERROR    the only attempt was rejected
 *   info NUMBER PARTITION TIME ERROR    outcome unknown */
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

/* The default retry.backoff.ms, less the jitter of 20% (KIP-580). */
enum { RETRY_BACKOFF_MIN_US = 80000 };

static volatile sig_atomic_t stopping;

static void on_term(int signum)
{
    (void)signum;
    stopping = 1;
}

static long now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *message, void *ctx)
{
    (void)rk;
    (void)ctx;
    long number = (long)message->_private;
    if (!message->err) {
        printf("ok %ld %d %lld %ld\n", number, message->partition, (long long)message->offset,
               now_us());
        return;
    }
    /* Only these errors prove that nothing was appended. NOT_LEADER_OR_FOLLOWER and timeouts can
     * occur after the append. After the former, librdkafka 2.0.2 and 2.15.0 send the record again
     * even with retries=0. */
    int is_first_attempt = rd_kafka_message_latency(message) < RETRY_BACKOFF_MIN_US;
    int rejected = (message->err == RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS && is_first_attempt) ||
                   message->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE;
    printf("%s %ld %d %ld %s\n", rejected ? "fail" : "info", number, message->partition, now_us(),
           rd_kafka_err2str(message->err));
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
    char reason[256];
    if (rd_kafka_conf_set(conf, name, value, reason, sizeof reason) != RD_KAFKA_CONF_OK) {
        fprintf(stderr, "%s: %s\n", name, reason);
        exit(2);
    }
}

static rd_kafka_t *producer_new(char **argv)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "bootstrap.servers", argv[1]);
    for (char **setting = argv + 6; *setting; setting++) {
        char *value = strchr(*setting, '=');
        if (value == NULL) {
            fprintf(stderr, "invalid argument '%s': expected KEY=VALUE\n", *setting);
            exit(2);
        }
        *value++ = '\0';
        set(conf, *setting, value);
    }
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    char reason[256];
    rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, reason, sizeof reason);
    if (rk == NULL) {
        fprintf(stderr, "%s\n", reason);
        exit(2);
    }
    return rk;
}

static int produce(rd_kafka_t *rk, char **argv, long number, int32_t partition)
{
    char text[128];
    int size = snprintf(text, sizeof text, "%s:%ld", argv[5], number);
    printf("send %ld %d %ld\n", number, partition, now_us());
    for (;;) {
        rd_kafka_resp_err_t error = rd_kafka_producev(
            rk, RD_KAFKA_V_TOPIC(argv[2]), RD_KAFKA_V_PARTITION(partition),
            RD_KAFKA_V_VALUE(text, (size_t)size), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
            RD_KAFKA_V_OPAQUE((void *)number), RD_KAFKA_V_END);
        if (!error) {
            return 0;
        }
        if (error != RD_KAFKA_RESP_ERR__QUEUE_FULL || stopping) {
            printf("fail %ld %d %ld %s\n", number, partition, now_us(), rd_kafka_err2str(error));
            return error == RD_KAFKA_RESP_ERR__QUEUE_FULL ? 0 : 1;
        }
        rd_kafka_poll(rk, 50);
    }
}

int main(int argc, char **argv)
{
    if (argc < 6 || atoi(argv[3]) < 1 || atol(argv[4]) < 1) {
        fprintf(stderr, "usage: client_history_producer BROKERS TOPIC PARTITIONS PER_SECOND NAME "
                        "[KEY=VALUE...]\n");
        return 2;
    }
    signal(SIGTERM, on_term);
    signal(SIGINT, on_term);
    setvbuf(stdout, NULL, _IOLBF, 0);
    int32_t partitions = atoi(argv[3]);
    long per_second = atol(argv[4]);
    rd_kafka_t *rk = producer_new(argv);
    long started_us = now_us();
    int status = 0;
    /* Sends follow a fixed schedule, so one late record does not delay the following ones. */
    for (long number = 0; !stopping && !status; number++) {
        long due_us = started_us + number * 1000000 / per_second;
        for (long left_us = due_us - now_us(); !stopping; left_us = due_us - now_us()) {
            rd_kafka_poll(rk, left_us > 0 ? (int)((left_us + 999) / 1000) : 0);
            if (left_us <= 0) {
                break;
            }
        }
        if (!stopping) {
            status = produce(rk, argv, number, (int32_t)(number % partitions));
        }
    }
    rd_kafka_flush(rk, 60000);
    rd_kafka_purge(rk, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    rd_kafka_flush(rk, 1000);
    rd_kafka_destroy(rk);
    return status;
}
