#include "console/features/records/scan/topic_client.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/topics.h"
#include "console/client/admin_client.h"

enum err topic_client_init(struct topic_client *c, struct uv_loop_s *loop,
                           const struct target *target, const char *topic, int64_t timeout_ms,
                           struct err_text *error)
{
    *c = (struct topic_client){.topic = topic,
                               .creator = target->auto_creates ? target : NULL,
                               .timeout_ms = timeout_ms,
                               .retry_ms = 3 * timeout_ms};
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
    arena_free(&c->arena);
}

void topic_client_refresh(struct topic_client *c,
                          void (*done)(void *ctx, const struct admin_result *result), void *ctx)
{
    arena_free(&c->arena);
    admin_describe_topics(
        (struct admin){c->admin, &c->arena, c->timeout_ms, .done = done, .ctx = ctx}, &c->topic, 1,
        (struct admin_topic_query){.may_create = c->may_create});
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
    c->may_create = true;
    return ERR_BUSY;
}

enum err topic_client_update(struct topic_client *c, const struct admin_result *result,
                             struct err_text *error)
{
    const struct admin_metadata *metadata = (const struct admin_metadata *)result;
    if (result->error != ERR_NONE) {
        err_set(error, "%s", result->message);
        return result->error == ERR_UNSUPPORTED || admin_client_auth_failed(c->admin) ? ERR_INVALID
                                                                                      : ERR_BUSY;
    }
    const struct admin_topic *topic = admin_find_topic(metadata, c->topic);
    if (topic == NULL || topic->code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        return report_missing_topic(c, error);
    }
    if (topic->code != KAFKA_NONE || topic->partitions.count <= 0) {
        err_set(error, "topic %s: %s", c->topic,
                topic->code == KAFKA_NONE ? "it has no partitions" : kafka_error_name(topic->code));
        return kafka_error_retriable(topic->code) ? ERR_BUSY : ERR_INVALID;
    }
    if (!uuid_is_zero(&c->topic_id) && !uuid_equal(&c->topic_id, &topic->id)) {
        return ERR_FAIL(error, ERR_INVALID, "topic %s was deleted and created again", c->topic);
    }
    c->topic_id = topic->id;
    c->may_create = false; /* A later deletion must not be undone. */
    if (metadata->cluster_id[0] != '\0') {
        snprintf(c->cluster_id, sizeof c->cluster_id, "%s", metadata->cluster_id);
    }
    if (topic->partitions.count > c->partition_count) {
        c->leaders = mem_realloc(c->leaders, (size_t)topic->partitions.count * sizeof *c->leaders);
    }
    while (c->partition_count < topic->partitions.count) {
        c->leaders[c->partition_count++] = -1;
    }
    FOR_EACH_ITEM(p, topic->partitions) {
        if (p->partition >= 0 && p->partition < c->partition_count) {
            c->leaders[p->partition] = p->broker;
        }
    }
    return ERR_NONE;
}

enum err topic_client_look_up(const struct target *target, const char *topic, int64_t timeout_ms)
{
    LOCAL_ADMIN(admin, target, timeout_ms);
    if (admin.invalid_address != NULL) {
        return ERR_INVALID;
    }
    struct topic_client c = {admin.client, topic, .creator = target->auto_creates ? target : NULL};
    struct err_text error;
    auto metadata = admin_describe_topics(admin, &topic, 1, (struct admin_topic_query){});
    enum err e = topic_client_update(&c, &metadata->result, &error);
    mem_free(c.leaders);
    return e;
}
