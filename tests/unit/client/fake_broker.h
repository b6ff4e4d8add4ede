/* Helpers that let a test act as the broker, by decoding requests and encoding responses. */
#pragma once

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/buf.h"
#include "common/client/conn.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_cluster.h"

/* A request as the broker sees it. */
struct fake_request {
    struct buf *frame; /* the raw request bytes; NULL once fake_drop has freed them */
    struct wire_request_header header;
    struct wire_in body;
};

/* Checks the length prefix and parses the request header. Takes ownership of the frame. */
struct fake_request fake_read(struct buf *frame);
void fake_drop(struct fake_request *r);
/* Decodes the request body and asserts that no bytes remain. */
void fake_decode(const struct fake_request *r, void *body, struct arena *arena);
/* Encodes the response to `r`, without a length prefix. */
struct buf *fake_response(const struct fake_request *r, const void *response);
struct buf *fake_response_at(int16_t api_key, int16_t version, int32_t correlation_id,
                             const void *response);

/* An ApiVersions response that initially advertises every known API. Tests can change the
 * ranges. */
struct fake_versions {
    struct api_versions_response response;
    struct api_versions_response_api_key keys[128];
    struct api_versions_response_finalized_feature feature;
};
void fake_versions_init(struct fake_versions *v);
void fake_versions_set(struct fake_versions *v, int16_t api_key, int16_t min, int16_t max);
void fake_versions_remove(struct fake_versions *v, int16_t api_key);

/* Records how often a request's `done` callback ran, and its latest result. */
struct completion {
    int count;
    int order; /* sequence number of the callback, for checking completion order */
    enum err error;
    int16_t kafka_error;
    int16_t version;
    bool responded;
    bool not_sent;
    char why[512];
    bool describes;   /* If true, the callback expects a DescribeCluster response. */
    char cluster[64]; /* cluster ID from the DescribeCluster response */
    void (*then)(struct completion *t);
    void *ctx;
};
extern int completion_count;
extern bool callbacks_forbidden; /* while true, any client callback fails the test */
void record_completion(void *ctx, const struct client_result *result);
void assert_completed(const struct completion *t, enum err error, const char *why_part);

struct describe_cluster_request *any_describe_cluster(void);
/* Returns a DescribeCluster response with this cluster ID and no brokers. */
struct describe_cluster_response describe_response(const char *cluster);
