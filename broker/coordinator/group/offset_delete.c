/* Deletes committed offsets: for OffsetDelete, with their group or topic, and on expiry (KIP-211).
 */
#include <string.h>

#include "broker/coordinator/group/group_internal.h"

/* Adds an offset's tombstone, and appends the batch if it is full. */
static int16_t add_tombstone(struct coordinator_batch *batch, const struct group *group,
                             struct wire_str topic, int32_t partition)
{
    struct offset_commit_key key = {wire_str(group->id), topic, partition};
    offset_record_add(batch, &key, NULL);
    return coordinator_batch_is_full(batch) ? coordinator_append(batch) : KAFKA_NONE;
}

/* Selects offsets to delete. A function that is NULL selects everything. */
struct offset_filter {
    bool (*topic)(void *ctx, struct wire_str name);
    bool (*offset)(void *ctx, const struct committed_offset *offset);
    void *ctx;
    /* The offsets leave memory even if their tombstones are rejected. The next coordinator then
     * deletes them again. */
    bool force;
};

/* The loops run backwards, because each append removes entries from the arrays. */
static int16_t delete_offsets(struct group *group, struct offset_filter filter)
{
    struct coordinator_batch batch = coordinator_batch_of(&group->shard->base);
    int16_t error = KAFKA_NONE;
    for (int32_t i = group->offsets.count - 1; i >= 0; i--) {
        const struct topic_offsets *topic = group->offsets.topics[i];
        struct wire_str name = {topic->name, topic->name_size};
        if (filter.topic != NULL && !filter.topic(filter.ctx, name)) {
            continue;
        }
        for (int32_t j = topic->count - 1; j >= 0; j--) {
            if (filter.offset != NULL && !filter.offset(filter.ctx, topic->partitions[j])) {
                continue;
            }
            struct offset_commit_key key = {wire_str(group->id), name,
                                            topic->partitions[j]->partition};
            if (error == KAFKA_NONE) {
                offset_record_add(&batch, &key, NULL);
            }
            if (filter.force) {
                offsets_remove(&group->offsets, name, key.partition);
            }
            if (coordinator_batch_is_full(&batch)) {
                error = coordinator_append(&batch);
            }
        }
    }
    return error != KAFKA_NONE ? error : coordinator_append(&batch);
}

static int16_t warn_if_failed(const struct group *group, int16_t error)
{
    if (error != KAFKA_NONE) {
        logger_warn(env_logger(group->shard->service->env),
                    "group %s: cannot write tombstones to __consumer_offsets: %s", group->id,
                    kafka_error_name(error));
    }
    return error;
}

int16_t group_remove(struct group *group)
{
    int16_t error = delete_offsets(group, (struct offset_filter){0});
    if (error == KAFKA_NONE) {
        struct coordinator_batch batch = coordinator_batch_of(&group->shard->base);
        group->type->add_tombstones(group, &batch);
        error = coordinator_append(&batch);
    }
    return warn_if_failed(group, error);
}

static bool list_subscriptions(const struct group *group, struct string_set *topics)
{
    return group->type->list_subscriptions == NULL ||
           group->type->list_subscriptions(group, topics);
}

static int16_t delete_requested(struct group *group, struct coordinator_call *call)
{
    const struct offset_delete_request *request = call->request;
    struct offset_delete_response *response = call->response;
    struct groups *service = group->shard->service;
    struct group_summary summary = group->type->summarize(group);
    if (!summary.empty && strcmp(summary.protocol_type, "consumer") != 0) {
        return KAFKA_NON_EMPTY_GROUP;
    }
    struct coordinator_batch batch = coordinator_batch_of(&group->shard->base);
    struct string_set subscribed = {0};
    bool subscriptions_known = list_subscriptions(group, &subscribed);
    uint64_t serial = ++service->last_serial;
    int16_t error = KAFKA_NONE;
    ALLOC_ITEMS(call->arena, response->topics, request->topics.count);
    for (int32_t i = 0; i < request->topics.count; i++) {
        const struct offset_delete_request_topic *in = &request->topics.items[i];
        struct offset_delete_response_topic *out = &response->topics.items[i];
        bool in_use = !subscriptions_known || string_set_contains(&subscribed, in->name);
        const struct image_topic *topic = groups_find_topic(service, in->name);
        out->name = in->name;
        ALLOC_ITEMS(call->arena, out->partitions, in->partitions.count);
        for (int32_t j = 0; j < in->partitions.count; j++) {
            int32_t partition = in->partitions.items[j].partition_index;
            struct committed_offset *offset =
                in_use ? NULL : offsets_find(&group->offsets, in->name, partition);
            bool exists = offset != NULL ||
                          (topic != NULL && partition >= 0 && partition < topic->partition_count);
            out->partitions.items[j].partition_index = partition;
            out->partitions.items[j].error_code = !exists  ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
                                                  : in_use ? KAFKA_GROUP_SUBSCRIBED_TO_TOPIC
                                                           : KAFKA_NONE;
            if (error == KAFKA_NONE && offset != NULL &&
                !mark_visited(&offset->visited_by, serial)) {
                error = add_tombstone(&batch, group, in->name, partition);
            }
        }
    }
    string_set_free(&subscribed);
    return warn_if_failed(group, error != KAFKA_NONE ? error : coordinator_append(&batch));
}

void group_offset_delete(struct groups *service, struct coordinator_call *call)
{
    const struct offset_delete_request *request = call->request;
    struct offset_delete_response *response = call->response;
    wire_defaults(&wire_offset_delete_response, response);
    struct group_shard *shard =
        groups_find_shard_strict(service, request->group_id, &response->error_code);
    if (shard != NULL) {
        struct group *group = group_find(shard, request->group_id);
        response->error_code =
            group != NULL ? delete_requested(group, call) : KAFKA_GROUP_ID_NOT_FOUND;
        /* "Not found" waits too, because it may be due to a deletion that is not committed yet. */
        coordinator_call_await(call, &shard->base, &response->error_code);
    }
    coordinator_call_done(call);
}

struct expiry {
    struct string_set subscribed;
    int64_t now_ms;
    int64_t cutoff_ms;
    int64_t retention_start_ms;
    int64_t expired_count;
};

static bool is_unsubscribed(void *ctx, struct wire_str name)
{
    const struct expiry *expiry = ctx;
    return !string_set_contains(&expiry->subscribed, name);
}

static bool is_expired(void *ctx, const struct committed_offset *offset)
{
    struct expiry *expiry = ctx;
    bool old = offset->value.expires_ms > 0
                   ? offset->value.expires_ms <= expiry->now_ms
                   : expiry->retention_start_ms <= expiry->cutoff_ms &&
                         offset->value.commit_timestamp_ms <= expiry->cutoff_ms;
    bool expired = old && offset->pending == NULL;
    expiry->expired_count += expired;
    return expired;
}

/* Deletes the expired offsets of unsubscribed topics, and an empty group with its last offset. */
static void expire_group(struct group *group)
{
    struct groups *service = group->shard->service;
    struct group_summary summary = group->type->summarize(group);
    if (summary.retention_start_ms == INT64_MAX) {
        return;
    }
    struct expiry expiry = {.now_ms = env_wall_ms(service->env),
                            .retention_start_ms = summary.retention_start_ms};
    expiry.cutoff_ms = expiry.now_ms - service->config.offsets_retention_ms;
    if (list_subscriptions(group, &expiry.subscribed)) {
        struct offset_filter filter = {is_unsubscribed, is_expired, &expiry, false};
        warn_if_failed(group, delete_offsets(group, filter));
    }
    string_set_free(&expiry.subscribed);
    bool delete_group = summary.empty && group->offsets.count == 0;
    if (expiry.expired_count > 0 || delete_group) {
        logger_info(env_logger(service->env), "group %s: deleting %lld expired offsets%s",
                    group->id, (long long)expiry.expired_count,
                    delete_group ? " and the empty group" : "");
    }
    if (delete_group) {
        (void)group_remove(group); /* A failure is logged, and retried at the next check. */
    }
}

void group_shard_expire(struct group_shard *shard)
{
    pending_offsets_advance(&shard->pending_offsets, replica_high_watermark(shard->base.replica));
    struct group *group;
    struct group *next;
    HASH_ITER(hh, shard->groups, group, next)
    {
        expire_group(group);
    }
}

static bool is_in_set(void *ctx, struct wire_str name)
{
    return string_set_contains(ctx, name);
}

void groups_topics_deleted(struct groups *groups, const char *const *topics, int count)
{
    struct string_set deleted = {0};
    for (int i = 0; i < count; i++) {
        string_set_add(&deleted, wire_str(topics[i]));
    }
    struct offset_filter filter = {.topic = is_in_set, .ctx = &deleted, .force = true};
    for (struct coordinator_shard *s = groups->coordinator.shards; s != NULL; s = s->hh.next) {
        struct group *group = s->state == SHARD_ACTIVE ? group_shard_of(s)->groups : NULL;
        for (; group != NULL; group = group->hh.next) {
            warn_if_failed(group, delete_offsets(group, filter));
        }
    }
    string_set_free(&deleted);
}

struct stale_check {
    const struct groups *service;
    const struct image_topic *topic;
};

static bool look_up_topic(void *ctx, struct wire_str name)
{
    struct stale_check *check = ctx;
    check->topic = groups_find_topic(check->service, name);
    return true;
}

/* A topic cannot be missing merely because this broker's metadata lags: the metadata that made it
 * the coordinator is newer than all loaded offset commits. A pending commit may be for the
 * recreated topic, so its partition is kept. */
static bool is_stale(void *ctx, const struct committed_offset *offset)
{
    const struct stale_check *check = ctx;
    return check->topic == NULL ||
           (!uuid_equal(&offset->value.topic_id, &check->topic->id) &&
            !uuid_is_zero(&offset->value.topic_id) && offset->pending == NULL);
}

void group_remove_stale_offsets(struct group *group)
{
    struct stale_check check = {.service = group->shard->service};
    struct offset_filter filter = {look_up_topic, is_stale, &check, true};
    warn_if_failed(group, delete_offsets(group, filter));
}
