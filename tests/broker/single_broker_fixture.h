/* Test fixture: a real broker on a simulated host, and raw Kafka protocol connections to it. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/api/api.h"
#include "broker/server/broker.h"
#include "common/wire/batch.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/env/sim.h"

/* Returns the lowest level that Apache Kafka 4.4.0 supports of a feature whose lowest level here is
 * `own`. They differ only for metadata.version. */
static inline int16_t kafka_min_level(int16_t own)
{
    return own == 17 ? 7 : own;
}

struct one_broker {
    struct sim *sim;
    struct sim_node *node;
    struct sim_node *client;
    struct broker_settings *settings;
    struct broker *broker;
    const char *host; /* The broker's address; NULL means 10.0.0.1. */
    bool ready;
    bool stopped;
    enum broker_exit code; /* Exit code; valid once `stopped` is set. */
    struct uuid topic_id;  /* Id of topic "t", which has one partition. */
};

struct raw_conn {
    struct one_broker *server;
    env_conn conn;
    bool connected;
    bool closed;
    struct buf *frames[2000];
    int received;
    int consumed;
    int32_t next_id;
    const char *client_id; /* NULL means "test". */
};

/* Starts a broker, waits until it is ready and creates topic "t". `overrides` is NULL or a
 * NULL-terminated list of "KEY=VALUE" settings. */
struct one_broker *one_broker_new(uint64_t seed, const char *const *overrides);
/* Starts the broker again after a crash, and waits until it is ready. */
void one_broker_start(struct one_broker *b);
/* Frees the fixture, first killing the broker if it is still running. */
void one_broker_free(struct one_broker *b);
void one_broker_run(struct one_broker *b, int64_t for_ms);

/* Opens a client connection to the broker's port 9092. */
struct raw_conn *raw_conn_new(struct one_broker *b);
struct raw_conn *raw_conn_new_at(struct one_broker *b, uint16_t port);
/* Connects as a user, by setting the principal as authentication would. */
struct raw_conn *raw_conn_new_as(struct one_broker *b, uint16_t port, const char *user);
/* Closes the connection without flushing. */
void raw_conn_free(struct raw_conn *c);
/* Sends a request without validating its contents. Returns the correlation id. */
int32_t raw_conn_send(struct raw_conn *c, int16_t key, int16_t version, const void *request);
/* Waits for the next response and decodes it into `arena`. Fails the test if its correlation id is
 * not `id` or if it has trailing bytes. */
void *raw_conn_receive(struct raw_conn *c, int16_t key, int16_t version, int32_t id,
                       struct arena *arena);
/* Sends a request and waits for its response. */
void *raw_conn_call(struct raw_conn *c, int16_t key, int16_t version, const void *request,
                    struct arena *arena);
/* Creates a topic with one partition. A NULL `cleanup_policy` uses the broker's default. */
void raw_conn_create_topic(struct raw_conn *c, const char *name, const char *cleanup_policy);
/* Allocates a request for API `key` in `arena`, with the schema's default values. */
void *request_new(int16_t key, struct arena *arena);

/* Builds a Produce v9 request for partition t-0 with one record whose value has `size` bytes. */
struct produce_request *new_produce_request(struct arena *arena, int16_t acks, size_t size);
/* Builds a consumer's Fetch v12 request for partition t-0. */
struct fetch_request *new_fetch_request(struct arena *arena, int64_t offset, int32_t max_wait_ms,
                                        int32_t min_bytes);

/* Fills `request` with sample content for the API and version, if sample_requests.c has any. */
void request_fill(struct one_broker *b, int16_t key, int16_t version, void *request,
                  struct arena *arena);

/* Test cases defined in client_apis_fetch_tests.c. */
void test_fetch_waits(void **state);
void test_fetch_limits(void **state);
void test_fetch_limit_overrides_min_bytes(void **state);
void test_fetch_with_unknown_topic(void **state);
void test_fetch_errors(void **state);
void test_fetch_slow_read(void **state);
void test_oversized_array(void **state);
void test_idle_connections(void **state);
void test_disconnect_with_delayed_requests(void **state);
void test_list_offsets(void **state);

/* Test cases defined in client_apis_topics_tests.c. */
void test_topic_pages(void **state);
void test_authorized_operations(void **state);

/* Test cases defined in client_apis_delete_records_tests.c. */
void test_delete_records(void **state);
void test_delete_records_of_offsets_topic(void **state);
void test_retention_check(void **state);

/* Test cases defined in client_apis_configs_tests.c. */
void test_configs_precedence(void **state);
void test_configs_of_several_topics(void **state);
void test_configs_validation(void **state);
void test_configs_of_groups_are_bounded(void **state);
void test_configs_canonical(void **state);
void test_configs_stored_unsupported(void **state);
void test_configs_of_tiered_topics(void **state);
void test_configs_take_effect(void **state);
void test_configs_of_lists(void **state);
void test_legacy_alter_configs(void **state);
void test_configs_of_loggers(void **state);
void test_configs_are_listed(void **state);
void test_configs_of_new_topics(void **state);
