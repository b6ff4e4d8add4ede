/* Deletes committed offsets: for OffsetDelete, with their group or topic, and on expiry (KIP-211).
 */
#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/held_offsets.h"
#include "broker/coordinator/group/subscriptions.h"
#include "broker/coordinator/runtime/coordinator_audit.h"
#include "broker/env/audit.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_delete.h"

/* A group with no more offsets than this is always handled within one turn. */
enum { OFFSETS_PER_CHECK = 512 };
/* Each slice of an OffsetDelete request lists the group's subscriptions, so it is longer. */
enum { OFFSETS_PER_SLICE = 2000 };

/* Adds an offset's tombstone, and appends the batch if it is full. */
static enum kafka_error add_tombstone(struct coordinator_batch *batch, const struct group *group,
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
     * deletes them again. This is for the offsets of deleted topics. */
    bool force;
};

/* One slice of a pass over a group's offsets. */
struct deletion {
    struct group *group;
    struct offset_filter filter;
    struct offset_position *position;
    struct coordinator_batch batch;
    enum kafka_error error;
    int32_t examined;
};

/* Returns true if the slice ends before this partition, which it then stores as the position. */
static bool pauses_at(struct deletion *d, struct wire_str topic, int32_t partition)
{
    if (++d->examined % OFFSETS_PER_CHECK != 0 ||
        !scheduler_turn_is_over(d->group->shard->service->env)) {
        return false;
    }
    d->position->is_set = true;
    d->position->topic.size = 0;
    bytes_append(&d->position->topic, topic.data, (size_t)topic.size);
    d->position->partition = partition;
    return true;
}

static void delete_in_topic(struct deletion *d, const struct topic_offsets *topic, int32_t last)
{
    struct wire_str name = {topic->name, topic->name_size};
    bool selected = d->filter.topic == NULL || d->filter.topic(d->filter.ctx, name);
    for (int32_t j = last < topic->count ? last : topic->count - 1; j >= 0; j--) {
        struct offset_commit_key key = {wire_str(d->group->id), name,
                                        topic->partitions[j]->partition};
        if (pauses_at(d, name, key.partition) || !selected) {
            return;
        }
        if (d->filter.offset != NULL && !d->filter.offset(d->filter.ctx, topic->partitions[j])) {
            continue;
        }
        if (d->filter.force) {
            subscriptions_note_deleted_topic(&d->batch, d->group, name, topic->partitions[j]);
        }
        if (d->error == KAFKA_NONE) {
            offset_record_add(&d->batch, &key, NULL);
        }
        if (d->filter.force) {
            offsets_remove(&d->group->offsets, name, key.partition);
        }
        if (coordinator_batch_is_full(&d->batch)) {
            enum kafka_error error = coordinator_append(&d->batch);
            d->error = d->error != KAFKA_NONE ? d->error : error;
        }
    }
}

/* Continues at `position` if it is set, and leaves it set if the turn ends first. The loops run
 * backwards, because each append removes entries from the arrays. */
static enum kafka_error delete_offsets(struct group *group, struct offset_filter filter,
                                       struct offset_position *position)
{
    struct deletion d = {.group = group,
                         .filter = filter,
                         .position = position,
                         .batch = coordinator_batch_of(&group->shard->base)};
    int32_t i = group->offsets.count - 1;
    int32_t last = INT32_MAX;
    if (position->is_set) {
        struct wire_str topic = {(const char *)position->topic.data, (int32_t)position->topic.size};
        offsets_seek(&group->offsets, topic, position->partition, &i, &last);
        position->is_set = false;
    }
    for (; i >= 0 && !position->is_set; i--, last = INT32_MAX) {
        delete_in_topic(&d, group->offsets.topics[i], last);
    }
    if (d.error != KAFKA_NONE) {
        coordinator_batch_discard(&d.batch);
        return d.error;
    }
    return coordinator_append(&d.batch);
}

static enum kafka_error warn_if_failed(const struct group *group, enum kafka_error error)
{
    if (error != KAFKA_NONE) {
        env_warn(group->shard->service->env,
                 "group %s: cannot write tombstones to __consumer_offsets: %s", group->id,
                 kafka_error_name(error));
    }
    return error;
}

enum kafka_error group_remove(struct group *group, bool *finished)
{
    struct offset_position position = {0};
    enum kafka_error error = delete_offsets(group, (struct offset_filter){0}, &position);
    bytes_free(&position.topic);
    *finished = error != KAFKA_NONE || !position.is_set;
    if (error == KAFKA_NONE && *finished) {
        error = subscriptions_expire(group, NULL, INT64_MAX);
    }
    if (error == KAFKA_NONE && *finished) {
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

/* An OffsetDelete request. Each slice looks the group up again, and has its own records. */
struct offset_deletion {
    struct groups *service;
    struct coordinator_call *call;
    int32_t topic_index;
    int32_t partition_index;
    /* The remaining fields are for the current slice. */
    struct group *group; /* NULL if the group has been deleted since the first slice. */
    struct coordinator_batch batch;
    struct audit_batch audit;
    const char *subject;
    uint64_t serial;
    int32_t examined;
    enum kafka_error error;
};

/* Ends the topic's newborn state if the request names a newborn partition. That state is one for
 * the whole topic, so it stays while the group has yet to read another newborn partition, whose
 * records it would otherwise skip. `topic` may be NULL. */
static void forget_births(struct offset_deletion *d, const struct offset_delete_request_topic *in,
                          const struct image_topic *topic)
{
    if (d->error != KAFKA_NONE ||
        !ARRAY_ANY(item, in->partitions.items, in->partitions.count,
                   subscriptions_is_newborn(d->group, topic, item->partition_index))) {
        return;
    }
    AUTO_FREE bool *is_named = mem_zalloc((size_t)topic->partition_count * sizeof *is_named);
    FOR_EACH_ITEM(item, in->partitions) {
        if (item->partition_index >= 0 && item->partition_index < topic->partition_count) {
            is_named[item->partition_index] = true;
        }
    }
    for (int32_t i = 0; i < topic->partition_count; i++, d->examined++) {
        const struct committed_offset *offset = offsets_find(&d->group->offsets, in->name, i);
        bool is_unread =
            offset == NULL || !offset->has_value || held_offsets_is_hidden(offset, topic);
        if (!is_named[i] && is_unread && subscriptions_is_newborn(d->group, topic, i)) {
            return;
        }
    }
    subscriptions_forget_births(&d->batch, d->group, topic);
    d->error = coordinator_append(&d->batch);
}

/* Returns false if the slice ends within the topic. */
static bool delete_partitions(struct offset_deletion *d,
                              const struct offset_delete_request_topic *in,
                              struct offset_delete_response_topic *out, bool in_use)
{
    const struct image_topic *topic = groups_find_topic(d->service, in->name);
    if (d->partition_index == 0) {
        out->name = in->name;
        ALLOC_ITEMS(d->call->arena, out->partitions, in->partitions.count);
        forget_births(d, in, in_use ? NULL : topic);
    }
    for (; d->partition_index < in->partitions.count; d->partition_index++) {
        if (d->examined++ >= OFFSETS_PER_SLICE && d->partition_index > 0) {
            return false;
        }
        int32_t partition = in->partitions.items[d->partition_index].partition_index;
        struct committed_offset *offset =
            in_use || d->group == NULL ? NULL
                                       : offsets_find(&d->group->offsets, in->name, partition);
        if (offset != NULL && offset->pending == NULL && held_offsets_is_hidden(offset, topic)) {
            offset = NULL;
        }
        bool exists = offset != NULL ||
                      (topic != NULL && partition >= 0 && partition < topic->partition_count);
        out->partitions.items[d->partition_index].partition_index = partition;
        out->partitions.items[d->partition_index].error_code =
            !exists  ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION
            : in_use ? KAFKA_GROUP_SUBSCRIBED_TO_TOPIC
                     : KAFKA_NONE;
        if (d->error == KAFKA_NONE && offset != NULL &&
            !mark_visited(&offset->visited_by, d->serial)) {
            if (d->audit.line_count == 0) {
                audit_about_group(&d->audit, d->group->id);
            }
            audit_add(&d->audit, d->subject, "%.*s-%d", (int)in->name.size, in->name.data,
                      (int)partition);
            d->error = add_tombstone(&d->batch, d->group, in->name, partition);
        }
    }
    d->partition_index = 0;
    return true;
}

static enum kafka_error delete_slice(struct offset_deletion *d, struct group_shard *shard)
{
    const struct offset_delete_request *request = d->call->request;
    struct offset_delete_response *response = d->call->response;
    struct string_set subscribed = {0};
    bool subscriptions_known = true;
    if (d->group != NULL) {
        const struct group_type *type = d->group->type;
        enum kafka_error refusal =
            type->check_offset_delete != NULL ? type->check_offset_delete(d->group) : KAFKA_NONE;
        RETURN_IF_ERROR(refusal);
        subscriptions_known = list_subscriptions(d->group, &subscribed);
    }
    if (d->subject == NULL) {
        d->subject = arena_printf(d->call->arena, "%s deleted from group %s the offset of",
                                  coordinator_requester(d->call), d->group->id);
        ALLOC_ITEMS(d->call->arena, response->topics, request->topics.count);
    }
    int64_t start_offset = coordinator_end_offset(&shard->base);
    d->batch = coordinator_batch_of(&shard->base);
    d->serial = ++d->service->last_serial;
    d->examined = 0;
    for (; d->topic_index < request->topics.count && d->examined < OFFSETS_PER_SLICE;
         d->topic_index++, d->examined++) {
        const struct offset_delete_request_topic *in = &request->topics.items[d->topic_index];
        if (!delete_partitions(d, in, &response->topics.items[d->topic_index],
                               !subscriptions_known ||
                                   string_set_contains(&subscribed, in->name))) {
            break;
        }
    }
    string_set_free(&subscribed);
    enum kafka_error error = d->error != KAFKA_NONE ? d->error : coordinator_append(&d->batch);
    coordinator_audit(&shard->base, &d->audit, start_offset, error);
    return d->group != NULL ? warn_if_failed(d->group, error) : error;
}

static void continue_offset_deletion(struct coordinator_call *call)
{
    struct offset_deletion *d = call->state;
    const struct offset_delete_request *request = call->request;
    struct offset_delete_response *response = call->response;
    /* An earlier slice may have failed to commit. */
    struct group_shard *shard =
        response->error_code == KAFKA_NONE
            ? groups_find_shard_strict(d->service, request->group_id, &response->error_code)
            : NULL;
    if (shard != NULL) {
        d->group = group_find(shard, request->group_id);
        response->error_code = d->group != NULL || d->subject != NULL ? delete_slice(d, shard)
                                                                      : KAFKA_GROUP_ID_NOT_FOUND;
        /* "Not found" waits too, because it may be due to a deletion that is not committed yet. */
        coordinator_call_await(call, &shard->base, &response->error_code);
    }
    if (response->error_code == KAFKA_NONE && d->topic_index < request->topics.count) {
        coordinator_call_yield(call, d->service->env, continue_offset_deletion);
        return;
    }
    if (d->topic_index < response->topics.count) {
        response->topics.count = 0; /* Only the request's error applies. */
    }
    coordinator_call_done(call);
}

void group_offset_delete(struct groups *service, struct coordinator_call *call)
{
    struct offset_deletion *d = arena_alloc(call->arena, sizeof *d);
    d->service = service;
    d->call = call;
    call->state = d;
    continue_offset_deletion(call);
}

struct expiry {
    struct string_set subscribed;
    int64_t now_ms;
    int64_t cutoff_ms;
    int64_t retention_start_ms;
    int64_t expired_count;
    const struct groups *service;
    bool keeps_mirrored; /* For the current topic. */
};

static bool is_unsubscribed(void *ctx, struct wire_str name)
{
    struct expiry *expiry = ctx;
    /* A failover may follow a long outage of the mirror. Its offsets must last until then, and
     * until the applications have started. */
    int64_t promoted_ms = expiry->service->mirrors.promoted_ms;
    expiry->keeps_mirrored = mirror_reports_has_topic(&expiry->service->mirrors, name) ||
                             (promoted_ms != 0 && promoted_ms > expiry->cutoff_ms);
    return !string_set_contains(&expiry->subscribed, name);
}

static bool is_expired(void *ctx, const struct committed_offset *offset)
{
    struct expiry *expiry = ctx;
    bool old = offset->value.expires_ms > 0
                   ? offset->value.expires_ms <= expiry->now_ms
                   : expiry->retention_start_ms <= expiry->cutoff_ms &&
                         offset->value.commit_timestamp_ms <= expiry->cutoff_ms;
    bool expired =
        old && offset->pending == NULL && !(offset->value.is_mirrored && expiry->keeps_mirrored);
    expiry->expired_count += expired;
    return expired;
}

/* A group between two runs keeps its subscriptions, also those in which it has never committed. */
static void expire_subscriptions(struct group *group, const struct group_summary *summary,
                                 const struct expiry *expiry,
                                 const struct offset_position *position)
{
    if (!position->is_set && (!summary->empty || summary->emptied_ms <= expiry->cutoff_ms)) {
        warn_if_failed(group,
                       subscriptions_expire(group, &expiry->subscribed, MAX(expiry->cutoff_ms, 0)));
    }
}

/* Deletes the expired offsets of unsubscribed topics, and an empty group with its last offset. */
static void expire_group(struct group *group, struct offset_position *position)
{
    struct groups *service = group->shard->service;
    struct group_summary summary = group->type->summarize(group);
    if (summary.retention_start_ms == INT64_MAX || group->removal != NULL) {
        position->is_set = false;
        return;
    }
    struct expiry expiry = {.now_ms = env_expiry_ms(service->env),
                            .retention_start_ms = summary.retention_start_ms,
                            .service = service};
    expiry.cutoff_ms = expiry.now_ms - service->config.offsets_retention_ms;
    if (list_subscriptions(group, &expiry.subscribed)) {
        struct offset_filter filter = {is_unsubscribed, is_expired, &expiry, false};
        warn_if_failed(group, delete_offsets(group, filter, position));
        expire_subscriptions(group, &summary, &expiry, position);
    } else {
        position->is_set = false;
    }
    string_set_free(&expiry.subscribed);
    bool delete_group = summary.empty && group->offsets.count == 0 &&
                        !subscriptions_await_topic(group, expiry.cutoff_ms);
    if (expiry.expired_count > 0 || delete_group) {
        env_info(service->env, "group %s: deleting %lld expired offsets%s", group->id,
                 (long long)expiry.expired_count, delete_group ? " and the empty group" : "");
    }
    if (delete_group) {
        bool finished;
        /* A failure is logged, and retried at the next check. */
        (void)group_remove(group, &finished);
    }
}

/* Runs one slice, and returns true if it has completed the sweep. `visit` may free the group. */
static bool continue_sweep(struct group_shard *shard, struct group_sweep *sweep,
                           void (*visit)(struct group *group, struct offset_position *position))
{
    struct shard_scan *scan = &sweep->scan;
    pending_offsets_advance(&shard->pending_offsets, replica_high_watermark(shard->base.replica));
    bool paused = false;
    while (scan->current != NULL) {
        if (paused || scheduler_turn_is_over(shard->service->env)) {
            coordinator_turn_request(&shard->base, &sweep->turn, NULL);
            return false;
        }
        sweep->position.is_set = scan->partly_visited;
        scan->partly_visited = true;
        visit(scan->current, &sweep->position);
        paused = sweep->position.is_set;
        /* If the group has been freed, the scan has moved on by itself. */
        if (scan->partly_visited && !paused) {
            shard_scan_next(scan);
        }
    }
    return true;
}

static void continue_expiry(struct coordinator_turn *turn)
{
    struct group_shard *shard = CONTAINER_OF(turn, struct group_shard, expiry_sweep.turn);
    (void)continue_sweep(shard, &shard->expiry_sweep, expire_group);
}

void group_shard_start_expiry(struct group_shard *shard)
{
    struct group_sweep *sweep = &shard->expiry_sweep;
    if (sweep->scan.current == NULL) {
        shard_scan_begin(&shard->base, &sweep->scan);
        sweep->turn.run = continue_expiry;
        continue_expiry(&sweep->turn);
    }
}

struct stale_check {
    struct group_offsets *offsets;
    const struct group_shard *shard;
    const struct image_topic *topic;
    bool was_deleted;
    int64_t adopted_ms; /* STORED_KEY_OFFSETS_ADOPTED, or -1 */
};

static bool look_up_topic(void *ctx, struct wire_str name)
{
    struct stale_check *check = ctx;
    check->was_deleted = string_set_contains(&check->shard->deleted_topics, name);
    if (check->was_deleted) { /* Held offsets disappear and return without a record. */
        check->offsets->removed_at = check->offsets->changes->clock;
        change_table_mark(check->offsets->changes, check->offsets->change_slot);
    } else if (!check->shard->cleanup_follows_load && name.data[0] != HELD_ALIAS_PREFIX) {
        return false;
    }
    check->topic = groups_find_topic(check->shard->service, name);
    check->adopted_ms = stored_table_number(check->shard->service->image, STORED_CLUSTER,
                                            STORED_KEY_OFFSETS_ADOPTED);
    return true;
}

/* Returns true if the offset belongs to a topic that is gone for good.
 *
 * A topic cannot be missing merely because this broker's metadata lags: the metadata that made it
 * the coordinator is newer than all loaded offset commits. The sweep runs in slices, so topic "t"
 * may have been deleted, created again and committed to before the sweep reaches the group. That
 * offset has the new topic's ID, and is kept. Records from old versions of Kafka have no topic ID,
 * and are stale only if their topic is missing or was just deleted. */
static bool is_stale(void *ctx, const struct committed_offset *offset)
{
    const struct stale_check *check = ctx;
    const struct image *image = check->shard->service->image;
    ASSERT(image != NULL);
    if (held_offsets_may_return(image, &offset->value.topic_id, check->topic) ||
        held_offsets_may_return(image, offset_newest_topic_id(offset), check->topic)) {
        return false;
    }
    /* This offset came with an adopted __consumer_offsets from another cluster. Its topic is
     * missing now, but an operator may adopt it later. Until then, the offset's topic ID hides it
     * from clients. */
    if (offset_latest_value(offset)->commit_timestamp_ms <= check->adopted_ms &&
        check->adopted_ms >= 0 &&
        !(check->was_deleted && uuid_is_zero(offset_newest_topic_id(offset)))) {
        return false;
    }
    if (check->topic == NULL) {
        return true;
    }
    return !offset_has_topic_id(offset, &check->topic->id) &&
           (check->was_deleted ||
            (!uuid_is_zero(&offset->value.topic_id) && offset->pending == NULL));
}

static void clean_up_group(struct group *group, struct offset_position *position)
{
    group_finish_load(group);
    if (!position->is_set && group->type->drop_deleted_topics != NULL) {
        group->type->drop_deleted_topics(group);
    }
    (void)held_offsets_restore(group); /* OffsetFetch tries again. */
    struct stale_check check = {.offsets = &group->offsets, .shard = group->shard};
    struct offset_filter filter = {look_up_topic, is_stale, &check, true};
    warn_if_failed(group, delete_offsets(group, filter, position));
}

static void continue_cleanup(struct coordinator_turn *turn)
{
    struct group_shard *shard = CONTAINER_OF(turn, struct group_shard, cleanup_sweep.turn);
    while (continue_sweep(shard, &shard->cleanup_sweep, clean_up_group)) {
        shard->cleanup_follows_load = false;
        string_set_free(&shard->deleted_topics);
        shard->deleted_topics = shard->next_deleted_topics;
        shard->next_deleted_topics = (struct string_set){0};
        if (shard->deleted_topics.entries == NULL) {
            return;
        }
        shard_scan_begin(&shard->base, &shard->cleanup_sweep.scan);
    }
}

void group_shard_start_cleanup(struct group_shard *shard)
{
    shard->cleanup_follows_load = true;
    shard->cleanup_sweep.turn.run = continue_cleanup;
    shard_scan_begin(&shard->base, &shard->cleanup_sweep.scan);
    continue_cleanup(&shard->cleanup_sweep.turn);
}

void groups_topics_deleted(struct groups *groups, const char *const *topics, int count)
{
    for (struct coordinator_shard *s = groups->coordinator.shards; s != NULL; s = s->hh.next) {
        struct group_shard *shard = group_shard_of(s);
        struct string_set *deleted = &shard->next_deleted_topics;
        if (s->state != SHARD_ACTIVE || shard->groups == NULL) {
            continue;
        }
        for (int i = 0; i < count; i++) {
            string_set_add(deleted, wire_str(arena_strdup(&deleted->arena, topics[i])));
        }
        continue_cleanup(&shard->cleanup_sweep.turn);
    }
}

void group_shard_free_sweeps(struct group_shard *shard)
{
    bytes_free(&shard->expiry_sweep.position.topic);
    bytes_free(&shard->cleanup_sweep.position.topic);
    string_set_free(&shard->deleted_topics);
    string_set_free(&shard->next_deleted_topics);
}
