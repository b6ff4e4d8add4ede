#include "console/features/records/scan/topic_client.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin_client.h"
#include "console/core/poller/session.h"

enum err topic_client_init(struct topic_client *c, struct uv_loop_s *loop,
                           const struct target *target, const char *topic, int64_t timeout_ms,
                           struct err_text *error)
{
    *c = (struct topic_client){.topic = topic,
                               .creator = target->auto_creates ? target : NULL,
                               .timeout_ms = timeout_ms,
                               .retry_ms = 3 * timeout_ms,
                               .request_topic.name = wire_str(topic)};
    c->request.topics.items = &c->request_topic;
    c->request.topics.count = 1;
    enum err e = admin_client_new(loop, target->bootstrap, target->connection, &c->admin, error);
    if (e == ERR_NONE && target->read_only) {
        admin_client_set_read_only(c->admin);
    }
    return e;
}

void topic_client_free(struct topic_client *c)
{
    admin_client_free(c->admin);
    mem_free(c->leaders);
}

void topic_client_refresh(struct topic_client *c,
                          void (*done)(void *ctx, const struct client_result *result), void *ctx)
{
    struct client_request request =
        client_request_of(WIRE_METADATA, &c->request, c->timeout_ms, done, ctx);
    admin_client_send(c->admin, cluster_any(), &request);
}

/* Returns the error of topic_client_update() for a response that lacks the topic. */
static enum err report_missing_topic(struct topic_client *c, struct err_text *error)
{
    err_set(error, "topic %s: not found", c->topic);
    /* A topic that was seen before may be missing only from this broker's metadata. */
    if (c->partition_count > 0 || c->creator == NULL) {
        return c->partition_count > 0 ? ERR_BUSY : ERR_NOT_FOUND;
    }
    struct target target = target_for_cluster(c->creator, admin_client_cluster_id(c->admin));
    if (target.read_only || target.is_protected) {
        return ERR_FAIL(error, ERR_NOT_FOUND,
                        "topic %s: not found, and --auto-create does not change a read-only or "
                        "protected cluster; use barnabas topic create",
                        c->topic);
    }
    c->request.allow_auto_topic_creation = true;
    return ERR_BUSY;
}

enum err topic_client_update(struct topic_client *c, const struct client_result *result,
                             struct err_text *error)
{
    const struct metadata_response *response = result->response;
    if (result->error != ERR_NONE) {
        err_set(error, "%s", result->error_message);
        return result->error == ERR_UNSUPPORTED || admin_client_auth_failed(c->admin) ? ERR_INVALID
                                                                                      : ERR_BUSY;
    }
    const struct metadata_response_topic *topic = NULL;
    for (int32_t i = 0; i < response->topics.count; i++) {
        topic = wire_str_is(response->topics.items[i].name, c->topic) ? &response->topics.items[i]
                                                                      : topic;
    }
    if (topic == NULL || topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        return report_missing_topic(c, error);
    }
    if (topic->error_code != KAFKA_NONE || topic->partitions.count <= 0) {
        err_set(error, "topic %s: %s", c->topic,
                topic->error_code == KAFKA_NONE ? "it has no partitions"
                                                : kafka_error_name(topic->error_code));
        return kafka_error_retriable(topic->error_code) ? ERR_BUSY : ERR_INVALID;
    }
    if (!uuid_is_zero(&c->topic_id) && !uuid_equal(&c->topic_id, &topic->topic_id)) {
        return ERR_FAIL(error, ERR_INVALID, "topic %s was deleted and created again", c->topic);
    }
    c->topic_id = topic->topic_id;
    c->request.allow_auto_topic_creation = false; /* A later deletion must not be undone. */
    if (response->cluster_id.size > 0) {
        snprintf(c->cluster_id, sizeof c->cluster_id, "%.*s", (int)response->cluster_id.size,
                 response->cluster_id.data);
    }
    if (topic->partitions.count > c->partition_count) {
        c->leaders = mem_realloc(c->leaders, (size_t)topic->partitions.count * sizeof *c->leaders);
    }
    while (c->partition_count < topic->partitions.count) {
        c->leaders[c->partition_count++] = -1;
    }
    FOR_EACH_ITEM(p, topic->partitions) {
        if (p->partition_index >= 0 && p->partition_index < c->partition_count) {
            c->leaders[p->partition_index] = p->leader_id;
        }
    }
    return ERR_NONE;
}

struct lookup {
    struct session session;
    struct topic_client client;
    enum err result;
};

static void on_lookup(void *ctx, const struct client_result *result)
{
    struct lookup *l = ctx;
    struct err_text error;
    l->result = topic_client_update(&l->client, result, &error);
    session_stop(&l->session);
}

enum err topic_client_look_up(const struct target *target, const char *topic, int64_t timeout_ms)
{
    struct lookup l = {.result = ERR_INVALID};
    struct err_text error;
    session_open(&l.session, NULL, NULL);
    if (topic_client_init(&l.client, &l.session.loop, target, topic, timeout_ms, &error) ==
        ERR_NONE) {
        topic_client_refresh(&l.client, on_lookup, &l);
        session_run(&l.session);
        topic_client_free(&l.client);
    }
    session_close(&l.session);
    return l.result;
}
