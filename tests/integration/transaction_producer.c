/* A transactional producer (librdkafka) that aborts every third transaction.
 *
 *   transaction_producer BROKERS TOPIC PARTITIONS [KEY=VALUE...]
 *
 * Until SIGTERM, transaction N writes the values N:0 to N:4 to each partition, and the program then
 * prints "committed N" or "aborted N". Any error that reaches the application ends it with status
 * 1. KEY=VALUE sets a librdkafka config. */
#include <librdkafka/rdkafka.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RECORDS = 5, ABORT_EVERY = 3, PAUSE_MS = 20, TIMEOUT_MS = 120000 };

static volatile sig_atomic_t stopping;

static void on_term(int signum)
{
    (void)signum;
    stopping = 1;
}

static void fail(const char *call, const char *reason)
{
    fprintf(stderr, "%s: %s\n", call, reason);
    exit(1);
}

static void check(const char *call, const rd_kafka_error_t *error)
{
    if (error != NULL) {
        fail(call, rd_kafka_error_string(error));
    }
}

static void check_code(const char *call, rd_kafka_resp_err_t error)
{
    if (error) {
        fail(call, rd_kafka_err2str(error));
    }
}

static void on_delivery(rd_kafka_t *rk, const rd_kafka_message_t *message, void *ctx)
{
    (void)rk;
    (void)ctx;
    check_code("delivery", message->err);
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
    char reason[256];
    if (rd_kafka_conf_set(conf, name, value, reason, sizeof reason) != RD_KAFKA_CONF_OK) {
        fail(name, reason);
    }
}

static rd_kafka_t *producer_new(const char *brokers, char **settings)
{
    char reason[256];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "bootstrap.servers", brokers);
    set(conf, "transactional.id", "transaction-producer");
    set(conf, "transaction.timeout.ms", "120000");
    for (; *settings != NULL; settings++) {
        char *value = strchr(*settings, '=');
        if (value == NULL) {
            fail(*settings, "expected KEY=VALUE");
        }
        *value = '\0';
        set(conf, *settings, value + 1);
    }
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, reason, sizeof reason);
    if (rk == NULL) {
        fail("rd_kafka_new", reason);
    }
    return rk;
}

static void run_transaction(rd_kafka_t *rk, const char *topic, int partitions, long number)
{
    char text[64];
    check("begin", rd_kafka_begin_transaction(rk));
    for (int i = 0; i < RECORDS * partitions; i++) {
        int size = snprintf(text, sizeof text, "%ld:%d", number, i / partitions);
        check_code("produce", rd_kafka_producev(
                                  rk, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(i % partitions),
                                  RD_KAFKA_V_VALUE(text, (size_t)size),
                                  RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END));
    }
    /* Without a flush, an abort would discard the records before they reach the log. */
    check_code("flush", rd_kafka_flush(rk, TIMEOUT_MS));
    if (number % ABORT_EVERY == 0) {
        check("abort", rd_kafka_abort_transaction(rk, TIMEOUT_MS));
        printf("aborted %ld\n", number);
    } else {
        check("commit", rd_kafka_commit_transaction(rk, TIMEOUT_MS));
        printf("committed %ld\n", number);
    }
}

int main(int argc, char **argv)
{
    if (argc < 4 || atoi(argv[3]) < 1) {
        fprintf(stderr, "usage: transaction_producer BROKERS TOPIC PARTITIONS [KEY=VALUE...]\n");
        return 2;
    }
    signal(SIGTERM, on_term);
    setvbuf(stdout, NULL, _IOLBF, 0);
    rd_kafka_t *rk = producer_new(argv[1], argv + 4);
    check("init", rd_kafka_init_transactions(rk, TIMEOUT_MS));
    for (long number = 0; !stopping; number++) {
        run_transaction(rk, argv[2], atoi(argv[3]), number);
        rd_kafka_poll(rk, PAUSE_MS);
    }
    rd_kafka_destroy(rk);
    return 0;
}
