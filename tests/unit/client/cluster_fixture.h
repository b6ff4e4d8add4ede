/* A fixture with a cluster client, a fake transport and a manual clock. The test acts as the
 * brokers.
 *
 * Only fixture_run_until advances the clock, and it ticks only at the deadlines that the client
 * reports. A missing deadline therefore fails the test. */
#pragma once

#include "common/client/cluster.h"
#include "common/wire/messages/metadata.h"
#include "tests/unit/client/fake_broker.h"

enum { MAX_CONNS = 64, FRAMES_WAITING = 32 };

/* A connection opened through the fake transport. */
struct fake_conn {
    struct cluster_fixture *fixture;
    struct cluster_link *link;
    char name[128]; /* the broker address, as "host:port" */
    int64_t opened_ms;
    bool connected;
    bool open; /* false once the client or the fake broker has closed it */
    struct buf *sent[FRAMES_WAITING];
    int sent_count;
};

struct cluster_fixture {
    struct cluster *cluster;
    int64_t now_ms;
    struct fake_conn conns[MAX_CONNS]; /* every connection opened so far, oldest first */
    int conn_count;
    struct fake_versions versions; /* the ApiVersions response of every broker */
    /* The Metadata response of every broker. */
    struct metadata_response_broker brokers[4];
    struct metadata_response metadata;
};

struct cluster_fixture *fixture_new(const char *bootstrap);
/* Creates a fixture whose connections use SASL sessions from the given factory. */
struct cluster_fixture *fixture_new_sasl(const char *bootstrap, client_sasl_create *create_sasl,
                                         void *sasl_ctx);
void fixture_free(struct cluster_fixture *fx);
void fixture_run_until(struct cluster_fixture *fx, int64_t to_ms);
/* Lets the client process all work that is due now, without advancing the clock. */
void fixture_settle(struct cluster_fixture *fx);
/* Fills the Metadata response with brokers 1 to `count`, at b1:9092, b2:9092 and so on. */
void fixture_set_brokers(struct cluster_fixture *fx, int count);

/* Returns the open connection to an address. Fails the test if there is none. */
struct fake_conn *fixture_conn(struct cluster_fixture *fx, const char *name);
bool fixture_is_open(struct cluster_fixture *fx, const char *name);
/* Completes the connection attempt and responds to ApiVersions. */
void fixture_accept(struct cluster_fixture *fx, const char *name);
/* Reports to the client that the connection was lost or could not be opened. */
void fixture_disconnect(struct cluster_fixture *fx, const char *name, enum err reason,
                        const char *why);
/* Removes the oldest request sent to an address, and asserts that it has this API key. */
struct fake_request fixture_take_request(struct cluster_fixture *fx, const char *name,
                                         int16_t api_key);
/* Returns true if the broker at address `name` has no pending request. */
bool fixture_is_idle(struct cluster_fixture *fx, const char *name);
void fixture_deliver(struct cluster_fixture *fx, const char *name, struct buf *frame);
/* Responds to the oldest request sent to an address. */
void fixture_respond(struct cluster_fixture *fx, const char *name, int16_t api_key,
                     const void *response);
void fixture_respond_metadata(struct cluster_fixture *fx, const char *name);
void fixture_respond_describe(struct cluster_fixture *fx, const char *name, const char *cluster);

/* Sends a DescribeCluster request to `target`. Its result will be recorded in `t`. */
void fixture_send(struct cluster_fixture *fx, struct cluster_target target, struct completion *t,
                  int64_t timeout_ms);

int fixture_setup(void **state); /* uses the bootstrap servers "a:1,b:2" */
int fixture_teardown(void **state);
