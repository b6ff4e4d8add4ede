/* OffsetCommit and TxnOffsetCommit, and their records.
 *
 * Happy path: the group's type validates the sender, and the offsets are appended as one batch.
 * On a busy partition, requests that only replace offsets share a batch.
 *
 * Failure modes: errors are reported per partition. An unknown topic or partition keeps its own
 * error code, even if the request also fails as a whole.
 *
 * Source: Kafka's OffsetMetadataManager; KIP-447. */
#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/held_offsets.h"
#include "broker/coordinator/group/recreated_topics.h"
#include "broker/coordinator/group/subscriptions.h"
#include "broker/coordinator/runtime/coordinator_audit.h"
#include "broker/env/history_event.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/restores.h"
#include "common/base/quantity.h"
#include "common/base/utf8.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_commit_value.h"
#include "common/wire/messages/reset_offsets.h"
#include "common/wire/messages/restore_offsets.h"
#include "common/wire/messages/txn_offset_commit.h"
#include "common/wire/mirror.h"

enum {
    /* Bounds on the size of an offset's record without its three strings. */
    RECORD_OVERHEAD_MIN_BYTES = 40,
    RECORD_OVERHEAD_MAX_BYTES = 128,
    INITIAL_RECORDS = 16,
};

bool offset_record_replay(struct group_shard *shard, struct coordinator_record *record)
{
    struct offset_commit_key key;
    struct offset_commit_value value;
    if (!coordinator_record_key(record, &wire_offset_commit_key, &key)) {
        return false;
    }
    if (record->tombstone) {
        struct group *group = group_find(shard, key.group);
        if (group != NULL) {
            offsets_remove(&group->offsets, key.topic, key.partition);
        }
        return true;
    }
    if (!coordinator_record_value(record, &wire_offset_commit_value, &value)) {
        return false;
    }
    struct group *group = group_get_or_create(shard, key.group);
    if (shard->base.state == SHARD_LOADING && record->producer_id < 0) {
        offsets_set(&group->offsets, &key, &value);
    } else {
        offsets_add_pending(&shard->pending_offsets, &group->offsets, &key, &value,
                            record->producer_id, record->log_offset);
    }
    return true;
}

struct offset_record {
    struct offset_commit_key key;
    struct offset_commit_value value;
};

/* An OffsetCommit or TxnOffsetCommit request that is being validated. */
struct commit {
    struct groups *service;
    struct wire_str group_id;
    struct committer committer;
    bool uses_topic_ids;
    bool needs_no_membership; /* The sender is a restoring broker, a mirror or a reset. */
    const struct offset_commit_request_mirror *mirror; /* NULL unless the sender is one. */
    bool has_group_errors; /* The version has GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH. */
    int64_t retention_ms;
    struct group *group;
    struct coordinator_batch batch;
    struct {
        struct offset_record *items;
        size_t count;
        size_t capacity;
    } records;              /* The accepted offsets, which are not encoded yet. */
    size_t string_bytes;    /* The size of their strings. */
    bool has_new_offset;    /* A partition has no committed offset for its topic ID yet. */
    enum kafka_error error; /* The error of the request as a whole. */
    struct memory_account *account;
    int64_t admitted_bytes;
    const struct image_topic *admitted_topic; /* The topic of the last new offset. */
    bool may_reset; /* The request is an OffsetCommit from outside the group. */
    bool is_from_tool;
    int32_t reset_count;
    struct bytes resets; /* Describes the first few. */
    struct audit_batch *audit; /* The lines of a ResetOffsets request, or NULL. */
};

static void begin_commit(struct commit *commit)
{
    struct group_shard *shard =
        groups_find_shard(commit->service, commit->group_id, &commit->error);
    if (shard == NULL) {
        return;
    }
    struct group *existing =
        commit->service->rename_version > 0 ? group_find(shard, commit->group_id) : NULL;
    if (existing != NULL && !held_offsets_are_renamed(existing)) {
        (void)held_offsets_restore(existing); /* check_partition() refuses what must wait. */
    }
    commit->batch = coordinator_batch_of(&shard->base);
    commit->batch.account = commit->account;
    commit->group = group_find(shard, commit->group_id);
    if (commit->group != NULL) {
        __builtin_prefetch(commit->group->offsets.topics);
        commit->error = commit->group->type->check_commit(commit->group, &commit->committer);
    } else if (commit->committer.generation >= 0) {
        commit->error = KAFKA_GROUP_ID_NOT_FOUND;
    }
}

static const struct image_topic *find_topic(const struct commit *commit, struct wire_str name,
                                            const struct uuid *id)
{
    const struct image *image = commit->service->image;
    return commit->uses_topic_ids && image != NULL ? image_topic_by_id(image, id)
                                                   : groups_find_topic(commit->service, name);
}

static const struct committed_offset *find_offset(const struct commit *commit,
                                                  struct wire_str topic, int32_t partition)
{
    return commit->group != NULL ? offsets_find(&commit->group->offsets, topic, partition) : NULL;
}

/* Returns true if the client has memory for the offset. A member's first commit of a partition
 * counts as growth, not as new state, because the member must be able to commit what it is assigned
 * even if its client's share is full. */
static bool admit_offset(struct commit *commit, const struct offset_commit_key *key,
                         const struct committed_offset *offset, const struct image_topic *topic,
                         struct wire_str metadata)
{
    const struct group_offsets *offsets = commit->group != NULL ? &commit->group->offsets : NULL;
    int64_t bytes = offsets_commit_bytes(offset, metadata, commit->committer.transactional);
    if (bytes <= 0) {
        return true;
    }
    if (offset == NULL && topic != commit->admitted_topic) {
        bytes += offsets_new_topic_bytes(offsets, key->topic);
    }
    bool is_new = offset == NULL && commit->committer.generation < 0;
    if (!group_admit(group_shard_of(commit->batch.shard), commit->group_id, commit->account,
                     MEMORY_OFFSETS, commit->admitted_bytes + bytes,
                     is_new ? ADMIT_NEW : ADMIT_GROWTH)) {
        return false;
    }
    commit->admitted_bytes += bytes;
    commit->admitted_topic = topic;
    return true;
}

/* Copies the offset of a deleted topic that may be undeleted, before a commit to a new topic of the
 * same name overwrites it (held_offsets.c). If the client has no memory left for the copy, the
 * commit proceeds, and the deleted topic's offset is lost. */
static void save_held_offset(struct commit *commit, const struct image_topic *topic,
                             int32_t partition)
{
    const struct committed_offset *held =
        commit->group != NULL ? held_offsets_find(commit->group, topic, partition) : NULL;
    struct offset_commit_key new_key = {commit->group_id, wire_str(topic->name), -1};
    if (held != NULL && admit_offset(commit, &new_key, NULL, topic,
                                     wire_str(offset_latest_value(held)->metadata))) {
        held_offsets_save(&commit->batch, commit->group, held);
    }
}

static enum kafka_error check_partition(struct commit *commit, const struct image_topic *topic,
                                        int32_t partition)
{
    struct group *group = commit->group;
    if (group == NULL) {
        return KAFKA_NONE;
    }
    /* A topic "a" was undeleted as "b", and the group's offset 100 is still stored under "a". If a
     * commit stored 200 under "b" now, nothing would tell which of the two is newer. The client
     * retries until held_offsets_restore() has moved the offset. */
    if (!held_offsets_are_renamed(group) &&
        held_topic_was_renamed(commit->service->image, &topic->id)) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    return !commit->needs_no_membership && group->type->check_commit_partition != NULL
               ? group->type->check_commit_partition(group, &commit->committer, &topic->id,
                                                     partition)
               : KAFKA_NONE;
}

/* A consumer that assigns its own partitions sends the same request as an operator who resets
 * offsets. Only the client id or a step backwards distinguishes them. */
static void note_reset(struct commit *commit, const struct offset_commit_key *key,
                       const struct committed_offset *old, int64_t offset)
{
    enum { LISTED_MAX = 12 };
    int64_t old_offset = old != NULL ? offset_latest_value(old)->offset : -1;
    bool is_reset = commit->is_from_tool ? offset != old_offset : offset < old_offset;
    if (is_reset && commit->reset_count++ < LISTED_MAX) {
        bytes_printf(&commit->resets, "%s%s-%d to %" PRId64 " (was %" PRId64 ")",
                     commit->resets.size > 0 ? ", " : "", key->topic.data, key->partition, offset,
                     old_offset);
    }
}

static bool is_admin_tool(struct wire_str client_id)
{
    static const char *const prefixes[] = {"barnabas", "adminclient"};
    return ARRAY_ANY(prefix, prefixes, ARRAY_LENGTH(prefixes),
                     client_id.size >= (int32_t)strlen(*prefix) &&
                         memcmp(client_id.data, *prefix, strlen(*prefix)) == 0);
}

static void record_resets(const struct commit *commit, const struct coordinator_call *call)
{
    struct history_event event = {.kind = HISTORY_CHANGE,
                                  .object_type = HISTORY_OBJECT_GROUP,
                                  .name = wire_str_dup(call->arena, commit->group_id),
                                  .principal = coordinator_requester(call)};
    history_record(commit->service->env, &event,
                   "requested a reset of %d offset%s of group %.255s: %s",
                   QUANTITY(commit->reset_count), event.name, (const char *)commit->resets.data);
}

static void add_record(struct commit *commit, const struct offset_record *record,
                       const struct committed_offset *old)
{
    if (commit->records.items == NULL) {
        commit->records.capacity = INITIAL_RECORDS;
        commit->records.items = mem_alloc(INITIAL_RECORDS * sizeof *record);
    }
    *MEM_PUSH(commit->records.items, commit->records.count, commit->records.capacity) = *record;
    commit->has_new_offset |= old == NULL || !old->has_value ||
                              !uuid_equal(&old->value.topic_id, &record->value.topic_id);
    commit->string_bytes += (size_t)record->key.group.size + (size_t)record->key.topic.size +
                            (size_t)record->value.metadata.size;
    size_t min_bytes = commit->string_bytes + commit->records.count * RECORD_OVERHEAD_MIN_BYTES;
    if (commit->error == KAFKA_NONE &&
        min_bytes > coordinator_max_uncompressed_bytes(commit->batch.shard)) {
        commit->error = KAFKA_MESSAGE_TOO_LARGE; /* The other partitions need no more work. */
    }
}

/* Decides whether a mirror may replace `old`, which may be NULL. */
static enum kafka_error check_mirrored_offset(const struct commit *commit,
                                              const struct image_topic *topic,
                                              const struct committed_offset *old, int64_t now_ms)
{
    if (image_config_value(commit->service->image, IMAGE_RESOURCE_TOPIC, topic->name,
                           MIRROR_SOURCE_SETTING) == NULL) {
        return MIRROR_ERROR_WRONG_KIND;
    }
    /* Any mirror may replace a report, so that a stray commit cannot silence them. */
    if (old == NULL || wire_str_is(commit->group_id, MIRROR_REPORT_GROUP)) {
        return KAFKA_NONE;
    }
    const struct offset_value *latest = offset_latest_value(old);
    if (offset_awaits_transaction(old)) {
        return MIRROR_ERROR_OWN_OFFSET;
    }
    if (!uuid_is_zero(&latest->topic_id) && !uuid_equal(&latest->topic_id, &topic->id)) {
        return KAFKA_NONE; /* It belongs to a deleted topic. */
    }
    if (!latest->is_mirrored) {
        return MIRROR_ERROR_OWN_OFFSET;
    }
    /* One mirror reads offset 100 and waits for its records. Meanwhile `mirror promote` commits the
     * final offset 150. If 100 replaced that, the group would process 50 records again. */
    return latest->commit_timestamp_ms <= now_ms &&
                   now_ms - latest->commit_timestamp_ms < commit->mirror->sample_age_ms
               ? MIRROR_ERROR_OLD_SAMPLE
               : KAFKA_NONE;
}

/* Returns true if the offset is a mirror's report that need not be written. A request's first one
 * is always written, so that a replaced coordinator fails the request. */
static bool keep_repeated_report(const struct commit *commit, const struct image_topic *topic,
                                 const struct committed_offset *old, struct wire_str metadata)
{
    return commit->mirror != NULL && commit->error == KAFKA_NONE && commit->records.count > 0 &&
           wire_str_is(commit->group_id, MIRROR_REPORT_GROUP) &&
           mirror_reports_keep_repetition(commit->service, topic, old, metadata);
}

/* An admin tool may be importing offsets with the leader epochs of another cluster. */
static enum kafka_error check_position(const struct commit *commit, const struct image_topic *topic,
                                       int32_t partition, int64_t offset, int32_t leader_epoch)
{
    return commit->needs_no_membership || commit->is_from_tool || commit->error != KAFKA_NONE
               ? KAFKA_NONE
               : recreated_topics_check_commit(commit->group, &commit->committer, topic, partition,
                                               offset, leader_epoch);
}

/* Adds one partition's offset to the commit, and returns the partition's own error. */
static enum kafka_error add_offset(struct commit *commit, const struct image_topic *topic,
                                   int32_t partition, int64_t offset, int32_t leader_epoch,
                                   struct wire_str metadata)
{
    if (commit->batch.shard == NULL) {
        return commit->error;
    }
    if (topic == NULL || partition < 0 || partition >= topic->partition_count) {
        return topic == NULL && commit->uses_topic_ids ? KAFKA_UNKNOWN_TOPIC_ID
                                                       : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (commit->error != KAFKA_NONE) {
        commit->batch.omitted_count++;
        return KAFKA_NONE;
    }
    metadata = metadata.size > 0 ? metadata : wire_str("");
    /* Despite its name, Kafka applies offset.metadata.max.bytes to UTF-16 code units. */
    if ((int32_t)utf8_utf16_length(metadata.data, (size_t)metadata.size) >
        commit->service->config.offset_metadata_max_bytes) {
        return KAFKA_OFFSET_METADATA_TOO_LARGE;
    }
    commit->error = check_partition(commit, topic, partition);
    int64_t now_ms = env_retention_start_ms(commit->service->env);
    struct offset_commit_key key = {commit->group_id, wire_str(topic->name), partition};
    const struct committed_offset *old = find_offset(commit, key.topic, partition);
    if (commit->mirror != NULL) {
        RETURN_IF_ERROR(check_mirrored_offset(commit, topic, old, now_ms));
    }
    if (keep_repeated_report(commit, topic, old, metadata)) {
        return KAFKA_NONE;
    }
    RETURN_IF_ERROR(check_position(commit, topic, partition, offset, leader_epoch));
    if (commit->error == KAFKA_NONE && !admit_offset(commit, &key, old, topic, metadata)) {
        if (!commit->committer.transactional) {
            return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
        }
        /* Java's producer retries this error, whereas INVALID_COMMIT_OFFSET_SIZE is fatal to it. */
        commit->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    save_held_offset(commit, topic, partition);
    struct offset_commit_value value = {
        .offset = offset,
        .leader_epoch = leader_epoch,
        .metadata = metadata,
        .commit_timestamp = now_ms,
        .expire_timestamp =
            commit->retention_ms >= 0 ? env_deadline_ms(now_ms, commit->retention_ms) : -1,
        .topic_id = topic->id,
        .is_mirrored = commit->mirror != NULL};
    if (commit->may_reset) {
        note_reset(commit, &key, old, value.offset);
    }
    add_record(commit, &(struct offset_record){key, value}, old);
    return KAFKA_NONE;
}

static void encode_records(const struct commit *commit, struct coordinator_batch *batch)
{
    batch->account = commit->account;
    FOR_EACH_ITEM(record, commit->records) {
        offset_record_add(batch, &record->key, &record->value);
    }
}

/* Has the effect of offset_record_replay(), without decoding the records. */
static void apply_records(const struct commit *commit, int64_t producer_id, int64_t log_offset)
{
    struct group *group = commit->group;
    FOR_EACH_ITEM(record, commit->records) {
        offsets_add_pending(&group->shard->pending_offsets, &group->offsets, &record->key,
                            &record->value, producer_id, log_offset);
    }
}

/* These records have their own batches, because they must not be a part of a transaction. */
static enum kafka_error write_subscriptions(const struct commit *commit)
{
    struct coordinator_batch batch = coordinator_batch_of(commit->batch.shard);
    batch.account = commit->account;
    const char *last_name = NULL;
    FOR_EACH_ITEM(record, commit->records) {
        if (record->key.topic.data != last_name) {
            subscriptions_note_commit(&batch, commit->group, commit->group_id,
                                      groups_find_topic(commit->service, record->key.topic));
            last_name = record->key.topic.data;
        }
        if (coordinator_batch_is_full(&batch)) {
            RETURN_IF_ERROR(coordinator_append(&batch));
        }
    }
    return coordinator_append(&batch);
}

static enum kafka_error write_records(struct commit *commit)
{
    struct coordinator_batch *batch = &commit->batch;
    if (commit->has_new_offset) {
        RETURN_IF_ERROR(write_subscriptions(commit));
    }
    /* These commits are appended and replayed, because apply_records() cannot create a group, apply
     * the copies of held offsets, or drop the fields that a record with an expiry time lacks. */
    if (commit->group == NULL || batch->builder.count > 0 || commit->retention_ms >= 0) {
        encode_records(commit, batch);
        return group_events_append(batch, commit->group, commit->group_id, WRITE_COMMIT);
    }
    /* The log may reject a shared batch after its commits were applied, so only commits that are
     * easy to undo may join it. Such a commit replaces existing offsets, so undoing it removes no
     * partition from the group. It is also not a reset, and does not end a reported refusal; both
     * would already have been announced. */
    bool may_share = commit->records.count > 0 && !commit->committer.transactional &&
                     !commit->has_new_offset && commit->reset_count == 0 && commit->audit == NULL &&
                     (commit->group->events.refused.error == KAFKA_NONE ||
                      commit->group->events.refused.kind != WRITE_COMMIT);
    size_t max_bytes = commit->string_bytes + commit->records.count * RECORD_OVERHEAD_MAX_BYTES;
    struct coordinator_batch *shared =
        may_share ? coordinator_shared_batch(batch->shard, max_bytes) : NULL;
    if (shared != NULL) {
        encode_records(commit, shared);
        apply_records(commit, -1, -1);
        return KAFKA_NONE;
    }
    int64_t producer_id = batch->builder.producer_id;
    encode_records(commit, batch);
    batch->already_applied = true;
    RETURN_IF_ERROR(group_events_append(batch, commit->group, commit->group_id, WRITE_COMMIT));
    apply_records(commit, producer_id, coordinator_end_offset(batch->shard) - 1);
    return KAFKA_NONE;
}

/* Reports an oversized commit through an append that is certain to fail. That logs the refusal with
 * a size, which is estimated from the records that were encoded. */
static enum kafka_error refuse_too_large(struct commit *commit)
{
    encode_records(commit, &commit->batch);
    commit->batch.encoding_failed = true;
    return group_events_append(&commit->batch, commit->group, commit->group_id, WRITE_COMMIT);
}

static void note_outside_commit(const struct commit *commit, const struct coordinator_call *call)
{
    if (commit->committer.generation >= 0 || commit->needs_no_membership || commit->is_from_tool ||
        commit->records.count == 0) {
        return;
    }
    struct group *group = group_find(group_shard_of(commit->batch.shard), commit->group_id);
    if (group != NULL) {
        bool has_epoch = ARRAY_ANY(record, commit->records.items, commit->records.count,
                                   record->value.leader_epoch >= 0);
        outside_commit_note(&group->outside_commit,
                            (struct outside_commit){call->client, env_now_ms(commit->service->env),
                                                    commit->committer.transactional, has_epoch});
    }
}

static void finish_commit(struct commit *commit, struct coordinator_call *call,
                          void (*fail)(struct coordinator_call *call, enum kafka_error error))
{
    enum kafka_error error = commit->error;
    int64_t start_offset = commit->audit != NULL ? coordinator_end_offset(commit->batch.shard) : 0;
    if (error == KAFKA_NONE && commit->group != NULL) {
        coordinator_charge_adopt(&commit->group->charge, commit->batch.shard, commit->account);
        coordinator_charge_adopt(&commit->group->offsets.charge, commit->batch.shard,
                                 commit->account);
    }
    if (error == KAFKA_NONE) {
        error = write_records(commit);
    } else if (error == KAFKA_MESSAGE_TOO_LARGE && commit->records.count > 0) {
        error = refuse_too_large(commit);
    }
    if (error == KAFKA_NONE && commit->reset_count > 0) {
        record_resets(commit, call);
        call->is_change = commit->is_from_tool; /* A consumer that seeks back must not wait. */
    }
    if (commit->audit != NULL) {
        coordinator_audit(commit->batch.shard, commit->audit, start_offset, error);
    }
    if (error == KAFKA_NONE) {
        note_outside_commit(commit, call);
    }
    bytes_free(&commit->resets);
    mem_free(commit->records.items);
    if (error == KAFKA_NONE) {
        coordinator_respond(call, commit->batch.shard, fail);
        return;
    }
    coordinator_batch_discard(&commit->batch);
    if (error == KAFKA_MESSAGE_TOO_LARGE) {
        error = KAFKA_INVALID_COMMIT_OFFSET_SIZE;
    } else if (!commit->has_group_errors &&
               (error == KAFKA_GROUP_ID_NOT_FOUND || error == KAFKA_STALE_MEMBER_EPOCH)) {
        error = KAFKA_ILLEGAL_GENERATION;
    }
    fail(call, error);
    coordinator_call_done(call);
}

/* The two APIs have distinct struct types with the same topic and partition fields, so the loops
 * over them are macros. */
#define ADD_OFFSETS(commit, arena, request, response)                                              \
    ALLOC_ITEMS(arena, (response)->topics, (request)->topics.count);                               \
    for (int32_t i = 0; i < (request)->topics.count; i++) {                                        \
        const __typeof__(*(request)->topics.items) *in = &(request)->topics.items[i];              \
        __typeof__((response)->topics.items) out = &(response)->topics.items[i];                   \
        const struct image_topic *topic = find_topic(commit, in->name, &in->topic_id);             \
        out->name = in->name;                                                                      \
        out->topic_id = in->topic_id;                                                              \
        ALLOC_ITEMS(arena, out->partitions, in->partitions.count);                                 \
        for (int32_t j = 0; j < in->partitions.count; j++) {                                       \
            __typeof__(in->partitions.items) p = &in->partitions.items[j];                         \
            out->partitions.items[j].partition_index = p->partition_index;                         \
            out->partitions.items[j].error_code =                                                  \
                add_offset(commit, topic, p->partition_index, p->committed_offset,                 \
                           p->committed_leader_epoch, p->committed_metadata);                      \
        }                                                                                          \
    }

#define FAIL_OFFSETS(response, error)                                                              \
    for (int32_t i = 0; i < (response)->topics.count; i++) {                                       \
        for (int32_t j = 0; j < (response)->topics.items[i].partitions.count; j++) {               \
            enum kafka_error *code = &(response)->topics.items[i].partitions.items[j].error_code;  \
            *code = *code == KAFKA_NONE ? (error) : *code;                                         \
        }                                                                                          \
    }

static void fail_commit(struct coordinator_call *call, enum kafka_error error)
{
    struct offset_commit_response *response = call->response;
    FAIL_OFFSETS(response, error)
}

void group_offset_commit(struct groups *service, struct coordinator_call *call)
{
    const struct offset_commit_request *request = call->request;
    struct offset_commit_response *response = call->response;
    struct commit commit = {.service = service,
                            .group_id = request->group_id,
                            .committer = {request->member_id, request->group_instance_id,
                                          request->generation_id_or_member_epoch, call->api_version,
                                          false, call->connected_ms},
                            .uses_topic_ids = call->api_version >= 10,
                            .has_group_errors = call->api_version >= 9,
                            .retention_ms = request->retention_time_ms,
                            .account = call->account};
    commit.mirror = request->mirror;
    commit.needs_no_membership = commit.mirror != NULL;
    commit.may_reset = commit.committer.generation < 0 && commit.mirror == NULL;
    commit.is_from_tool = commit.may_reset && is_admin_tool(call->client_id);
    begin_commit(&commit);
    /* The group may already run here for other topics. Its own offsets are protected one by one.
     * A share group has none, and keeps its error. */
    if (commit.mirror != NULL && commit.group != NULL && commit.error != KAFKA_GROUP_ID_NOT_FOUND) {
        commit.error = KAFKA_NONE;
    }
    ADD_OFFSETS(&commit, call->arena, request, response)
    finish_commit(&commit, call, fail_commit);
}

static void fail_txn_commit(struct coordinator_call *call, enum kafka_error error)
{
    struct txn_offset_commit_response *response = call->response;
    FAIL_OFFSETS(response, error)
}

void group_txn_offset_commit(struct groups *service, struct coordinator_call *call)
{
    const struct txn_offset_commit_request *request = call->request;
    struct txn_offset_commit_response *response = call->response;
    struct commit commit = {.service = service,
                            .group_id = request->group_id,
                            .committer = {request->member_id, request->group_instance_id,
                                          request->generation_id_or_member_epoch, call->api_version,
                                          true, call->connected_ms},
                            .uses_topic_ids = call->api_version >= 6,
                            .has_group_errors = call->api_version >= 6,
                            .retention_ms = -1,
                            .account = call->account};
    begin_commit(&commit);
    if (call->rejection != KAFKA_NONE) {
        commit.error = call->rejection;
    }
    if (commit.error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS && call->api_version < 2) {
        commit.error = KAFKA_COORDINATOR_NOT_AVAILABLE; /* Old producers retry only this error. */
    }
    coordinator_batch_set_producer(&commit.batch, request->producer_id, request->producer_epoch);
    ADD_OFFSETS(&commit, call->arena, request, response)
    finish_commit(&commit, call, fail_txn_commit);
}

/* Returns a commit that no member sends, and that the group's members do not prevent. */
static struct commit commit_without_member(struct groups *service, struct coordinator_call *call,
                                           struct wire_str group_id)
{
    return (struct commit){
        .service = service,
        .group_id = group_id,
        .committer = {.member_id = wire_str(""), .instance_id = WIRE_STR_NULL, .generation = -1},
        .uses_topic_ids = true,
        .needs_no_membership = true,
        .retention_ms = -1,
        .account = call->account};
}

void group_commit_reset(struct groups *service, struct coordinator_call *call,
                        struct audit_batch *audit,
                        void (*fail)(struct coordinator_call *call, enum kafka_error error))
{
    const struct reset_offsets_request *request = call->request;
    struct commit commit = commit_without_member(service, call, request->group_id);
    begin_commit(&commit);
    ASSERT(commit.batch.shard != NULL);
    commit.error = KAFKA_NONE;
    commit.audit = audit;
    FOR_EACH_ITEM(in, request->topics) {
        const struct image_topic *topic = find_topic(&commit, in->name, &in->topic_id);
        FOR_EACH_ITEM(partition, in->partitions) {
            enum kafka_error error = add_offset(&commit, topic, partition->partition_index,
                                                partition->offset, -1, WIRE_STR_NULL);
            if (error != KAFKA_NONE) {
                commit.error = error;
            }
        }
    }
    finish_commit(&commit, call, fail);
}

static void fail_restore(struct coordinator_call *call, enum kafka_error error)
{
    ((struct restore_offsets_response *)call->response)->error_code = error;
}

void group_restore_offsets(struct groups *service, struct coordinator_call *call)
{
    const struct restore_offsets_request *request = call->request;
    struct restore_offsets_response *response = call->response;
    struct commit commit = commit_without_member(service, call, request->group_id);
    *response = (struct restore_offsets_response){0};
    begin_commit(&commit);
    bool is_share_group = commit.error == KAFKA_GROUP_ID_NOT_FOUND;
    const struct image_topic *topic = find_topic(&commit, WIRE_STR_NULL, &request->topic_id);
    if (commit.batch.shard != NULL) {
        bool is_expected = topic != NULL && restores_is_pending(service->image, &topic->id);
        commit.error = is_expected ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_ID;
    }
    for (int32_t i = 0; topic != NULL && commit.error == KAFKA_NONE && i < request->offsets.count;
         i++) {
        const struct restore_offsets_request_offset *in = &request->offsets.items[i];
        const struct committed_offset *old =
            find_offset(&commit, wire_str(topic->name), in->partition);
        if (is_share_group || (old != NULL && offset_has_topic_id(old, &topic->id))) {
            response->kept_count +=
                old == NULL || (old->has_value && old->value.offset != in->offset);
            continue;
        }
        enum kafka_error error =
            add_offset(&commit, topic, in->partition, in->offset, -1, in->metadata);
        if (error != KAFKA_NONE) {
            commit.error = error;
        }
    }
    finish_commit(&commit, call, fail_restore);
}
