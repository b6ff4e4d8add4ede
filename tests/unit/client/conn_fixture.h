/* A fixture with one client connection and a manual clock. The test acts as the broker. */
#pragma once

#include "tests/unit/client/fake_broker.h"

enum { TIMEOUT_MS = 1000 };

struct conn_fixture {
    struct client_conn *conn;
    struct buf *sent[16]; /* request frames that the test has not read yet */
    int sent_count;
    int ready;
    struct fake_versions versions;
    int64_t now_ms;
    struct err_text text;
};

/* Creates a connection to "b:9092" with client ID "me", without starting the handshake. */
int conn_setup(void **state);
int conn_teardown(void **state);
/* Replaces the connection with a new one that has no client ID. */
void conn_renew(struct conn_fixture *r);

/* Removes the oldest request and asserts that it has this API key. */
struct fake_request conn_take_request(struct conn_fixture *r, int16_t api_key);
enum err conn_deliver(struct conn_fixture *r, struct buf *frame);
enum err conn_tick(struct conn_fixture *r, int64_t to_ms);
void conn_start(struct conn_fixture *r);
/* Starts the connection and responds to its ApiVersions request. */
void conn_handshake(struct conn_fixture *r);
enum err conn_send(struct conn_fixture *r, const struct client_request *request);
/* Sends a DescribeCluster request on the connection. Its result will be recorded in `t`. */
void conn_send_describe(struct conn_fixture *r, struct completion *t, int64_t timeout_ms);
enum err conn_respond_describe(struct conn_fixture *r, const char *cluster);
