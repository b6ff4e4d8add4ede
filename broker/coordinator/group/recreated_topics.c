/* Known limits:
 * - A recreated topic's leader epochs begin at 0 if a node ran Kafka at the deletion or the
 *   creation. Commits without a member are then not checked.
 * - A connection's age is compared with a birth by the clocks of two nodes. One that was opened
 *   within their difference can be taken for older or newer than the topic. */
#include "broker/coordinator/group/recreated_topics.h"

#include "broker/coordinator/group/subscriptions.h"
#include "broker/coordinator/group/withdrawal.h"

enum { WARNING_INTERVAL_MS = 30'000 };

/* Withdraws the due topics that the members read, and accepts the others at once. A topic is also
 * due if an earlier coordinator has left its withdrawal unfinished. */
static enum kafka_error withdraw_recreated(struct group *group, const struct string_set *subscribed)
{
    const struct groups *service = group->shard->service;
    bool is_possible = withdrawal_is_possible(group);
    const char *uncovered = NULL;
    struct string_set withdrawn = {0};
    struct string_set accepted = {0};
    HASH_FOREACH(entry, group->subscriptions.entries) {
        struct wire_str name = wire_str(entry->topic);
        if (!withdrawal_is_due(entry, groups_find_topic(service, name))) {
            continue;
        }
        bool withdraws = is_possible &&
                         (string_set_contains(subscribed, name) || withdrawal_covers(group, name));
        string_set_add(withdraws ? &withdrawn : &accepted, name);
        if (withdraws && !withdrawal_covers(group, name)) {
            uncovered = entry->topic;
        }
    }
    enum kafka_error error = withdrawal_store_end(group, &accepted);
    if (error == KAFKA_NONE && uncovered != NULL) {
        error = withdrawal_begin(group, &withdrawn, service->last_creation_ms);
    }
    if (error == KAFKA_NONE && uncovered != NULL) {
        env_info(service->env,
                 "group %s: topic %s was recreated, or a reset was interrupted; its partitions are "
                 "assigned again once no member has an old position",
                 group->id, uncovered);
    }
    string_set_free(&withdrawn);
    string_set_free(&accepted);
    return error;
}

static void warn_if_failed(const struct group *group, enum kafka_error error)
{
    struct groups *service = group->shard->service;
    if (error != KAFKA_NONE &&
        logger_limit_is_first(&service->subscription_warnings, env_now_ms(service->env),
                              WARNING_INTERVAL_MS)) {
        env_warn(service->env, "group %s: cannot write its subscriptions to __consumer_offsets: %s",
                 group->id, kafka_error_name(error));
    }
}

void recreated_topics_update(struct group *group)
{
    const struct groups *service = group->shard->service;
    enum kafka_error error = KAFKA_NONE;
    if (group->subscriptions.updated_version != service->creation_version &&
        group->type->list_subscriptions != NULL) {
        struct string_set subscribed = {0};
        if (!group->type->list_subscriptions(group, &subscribed)) {
            string_set_free(&subscribed); /* The members are not consumers. */
        }
        error = withdraw_recreated(group, &subscribed);
        if (error == KAFKA_NONE) {
            error = subscriptions_update(group, &subscribed);
        }
        string_set_free(&subscribed);
    }
    warn_if_failed(group, error != KAFKA_NONE ? error : withdrawal_advance(group));
}

void recreated_topics_note_assigned(struct group *group, struct wire_str name)
{
    const struct subscription *entry = subscription_store_find(group, name);
    if (entry != NULL && uuid_is_zero(&entry->stored.assigned_topic_id) &&
        groups_find_topic(group->shard->service, name) == NULL) {
        struct string_set names = {};
        string_set_add(&names, name);
        warn_if_failed(group, withdrawal_store_due(group, &names));
        string_set_free(&names);
    }
}

/* A consumer without members to withdraw from has read offsets 0 to 99 in leader epoch 3, and the
 * next topic of that name begins in epoch 4. It closes, and commits offset 100 with epoch 3.
 *
 * Some clients send epoch 0 for "unknown", so the epoch alone proves nothing. The group must have
 * known the deleted topic, and the connection must be older than the new one. */
static bool has_deleted_epoch(const struct group *group, const struct committer *committer,
                              const struct image_topic *topic, int32_t partition,
                              int32_t leader_epoch)
{
    const struct image_partition *state = topic->partitions[partition];
    const struct image_partition *first = topic->partitions[0];
    if (state == NULL || first == NULL || leader_epoch < 0 ||
        leader_epoch >= MIN(state->creation_epoch, first->creation_epoch)) {
        return false;
    }
    const struct env *env = group->shard->service->env;
    int64_t connection_age_ms = env_now_ms(env) - committer->connected_ms;
    return env_timestamp_ms(env) - connection_age_ms < first->birth_ms &&
           subscriptions_precede(group, topic) && !withdrawal_is_possible(group);
}

enum kafka_error recreated_topics_check_commit(const struct group *group,
                                               const struct committer *committer,
                                               const struct image_topic *topic, int32_t partition,
                                               int64_t offset, int32_t leader_epoch)
{
    if (group == NULL) {
        return KAFKA_NONE;
    }
    /* Clients retry neither error with the same offset. The first aborts the transaction. */
    enum kafka_error refusal =
        committer->transactional ? KAFKA_ILLEGAL_GENERATION : KAFKA_REBALANCE_IN_PROGRESS;
    if (withdrawal_fences(group, topic)) {
        return refusal;
    }
    if (offset <= 0 || !has_deleted_epoch(group, committer, topic, partition, leader_epoch)) {
        return KAFKA_NONE;
    }
    struct groups *service = group->shard->service;
    if (logger_limit_is_first(&service->deleted_position_warnings, env_now_ms(service->env),
                              WARNING_INTERVAL_MS)) {
        env_warn(service->env,
                 "group %s: refused a commit to %s-%d with leader epoch %d, because the topic was "
                 "recreated in epoch %d after the client had connected; restart the client, which "
                 "then reads the new topic from its beginning",
                 group->id, topic->name, partition, leader_epoch,
                 topic->partitions[0]->creation_epoch);
    }
    return refusal;
}
