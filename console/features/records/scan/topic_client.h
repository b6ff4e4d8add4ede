/* Connections to a cluster and the partition leaders of one topic, for reading or writing records.
 * The connections are not shared, so large responses delay no other request. */
#pragma once

#include "console/client/admin/admin.h"
#include "console/client/config/cluster_context.h"

struct uv_loop_s;

struct topic_client {
    struct admin_client *admin;
    const char *topic;
    const struct target *creator; /* The target if it has `auto_creates`, otherwise NULL. */
    int64_t timeout_ms;           /* The limit on one request. */
    /* How long to retry a partition. By default this outlasts the 9 s that Apache Kafka takes to
     * replace a crashed leader. */
    int64_t retry_ms;
    char cluster_id[64];
    struct uuid topic_id;
    int32_t *leaders;        /* The leader of each partition, or -1. */
    int32_t partition_count; /* 0 until metadata has arrived. It never decreases. */
    bool may_create;         /* The next refresh may create the topic. */
    struct arena arena;      /* Holds the latest refresh. */
};

/* `topic` and target->connection must outlive `c`, and so must a target that has `auto_creates`.
 * Errors are those of admin_client_new(). */
enum err topic_client_init(struct topic_client *c, struct uv_loop_s *loop,
                           const struct target *target, const char *topic, int64_t timeout_ms,
                           struct err_text *error);
/* Cancels all requests, as admin_client_free() does. */
void topic_client_free(struct topic_client *c);
/* Sends a Metadata request, once the previous one has been answered. It creates the topic only if
 * the target has `auto_creates`, and an earlier response has shown that the topic is missing and
 * the cluster is neither read-only nor protected. */
void topic_client_refresh(struct topic_client *c,
                          void (*done)(void *ctx, const struct admin_result *result), void *ctx);
/* Applies the response to topic_client_refresh(). On failure, sets `error` and returns ERR_BUSY if
 * a retry may help, ERR_NOT_FOUND if the topic does not exist, and otherwise ERR_INVALID. */
enum err topic_client_update(struct topic_client *c, const struct admin_result *result,
                             struct err_text *error);
/* Checks that a topic exists, blocking for up to `timeout_ms`. The errors are those above. */
enum err topic_client_look_up(const struct target *target, const char *topic, int64_t timeout_ms);
