/* OffsetFetch, for one group up to version 7 and for several from version 8 (KIP-709). As in Kafka,
 * the member ID and epoch (KIP-848) are not checked for classic groups, and an unknown group gives
 * offset -1 without an error. The response does not wait for pending writes. A large request runs
 * in slices, and reads each partition at a moment of its own.
 *
 * A partition that is newborn for the group (subscriptions.h) and has no offset gives its log start
 * offset, or 0 while it has no leader. That is not stored, so it does not fall behind retention,
 * and reading it changes nothing.
 *
 * The response waits until the leadership is confirmed (offset_confirmation.h). */
#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/held_offsets.h"
#include "broker/coordinator/group/log_starts.h"
#include "broker/coordinator/group/offset_confirmation.h"
#include "broker/coordinator/group/subscriptions.h"
#include "broker/metadata/restores.h"
#include "common/wire/messages/offset_fetch.h"

/* A group with fewer topics and partitions than this is always read within one turn. */
enum { ITEMS_PER_CHECK = 1024 };

/* A topic of the response, in a form that is independent of the API version. */
struct requested_topic {
    struct wire_str name; /* Null if the topic ID is unknown. */
    struct uuid topic_id;
    const int32_t *partitions;
    int32_t count;
    enum kafka_error error;
};

typedef struct offset_fetch_response_group_partition fetched_offset;

/* The position within one group of the request. */
struct group_position {
    bool started;
    int32_t epoch;           /* The coordinator epoch of the first slice. */
    uint64_t id_hash;        /* 0 until it is needed. */
    int32_t requested_count; /* The number of requested topics, or -1 for a listing of all. */
    int32_t next_topic;
    struct requested_topic topic;
    int32_t next_partition;
    /* For a listing: the subscriptions with newborn partitions, sorted by name. */
    struct wire_str *newborn_names;
    int32_t newborn_count;
    int32_t next_newborn;
};

struct fetch {
    struct group_loop loop;
    struct group_position at;
    struct coordinator_call *call;
    struct log_starts starts;
    struct string_set sent_metadata; /* See is_first_metadata. */
    /* These are valid during one slice. Before version 2, each partition repeats `error`. */
    struct group_shard *shard;
    struct group *group;
    enum kafka_error error;
};

/* If the request repeats a partition, only the first result includes the metadata string, to keep
 * the response small. The names can be long, so the set holds their keyed hashes. */
static bool is_first_metadata(struct fetch *fetch, int32_t partition)
{
    struct wire_str topic = fetch->at.topic.name;
    if (fetch->at.id_hash == 0) {
        fetch->at.id_hash = hash_bytes(fetch->group->id, strlen(fetch->group->id));
    }
    uint64_t key[] = {fetch->at.id_hash, hash_bytes(topic.data, (size_t)topic.size),
                      (uint32_t)partition};
    struct wire_str text = {(const char *)key, sizeof key};
    if (string_set_contains(&fetch->sent_metadata, text)) {
        return false;
    }
    text.data = arena_dup(&fetch->sent_metadata.arena, key, sizeof key);
    return string_set_add(&fetch->sent_metadata, text);
}

/* An offset is hidden if it belongs to an earlier topic with the same name. Both may be NULL. */
static bool is_visible(const struct committed_offset *offset, const struct image_topic *topic)
{
    return offset != NULL && offset->has_value && !held_offsets_is_hidden(offset, topic);
}

/* Returns the error with which a client asks for a partition again. */
static enum kafka_error retry_error(const struct coordinator_call *call)
{
    return call->api_version >= 7 ? KAFKA_UNSTABLE_OFFSET_COMMIT
                                  : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

/* Returns the group's committed offset for one partition of the current topic. Sets *is_missing if
 * there is neither an offset nor an error. */
static fetched_offset lookup_offset(struct coordinator_call *call, int32_t partition,
                                    bool *is_missing)
{
    const struct offset_fetch_request *request = call->request;
    struct fetch *fetch = call->state;
    struct wire_str topic = fetch->at.topic.name;
    bool require_stable = request->require_stable;
    fetched_offset found = {partition, -1, -1, wire_str(""), fetch->error};
    if (fetch->at.topic.error != KAFKA_NONE) {
        found.error_code = fetch->at.topic.error;
        return found;
    }
    const struct image_topic *current = groups_find_topic(fetch->loop.service, topic);
    /* The topic is being restored, and the group's offsets may not have arrived yet. A consumer
     * that got no offset now would apply auto.offset.reset, and never ask again. */
    if (current != NULL && restores_is_pending(fetch->loop.service->image, &current->id)) {
        found.error_code = retry_error(call);
        return found;
    }
    const struct committed_offset *offset =
        fetch->group != NULL ? offsets_find(&fetch->group->offsets, topic, partition) : NULL;
    /* The group has offset 100, and an open transaction has written 200. A consumer that resumed at
     * 100 would repeat that transaction's work if it commits
     * (tests/scenarios/coordinator/aborted-offsets.txt). */
    if (require_stable && offset != NULL && offset->pending != NULL) {
        found.error_code = KAFKA_UNSTABLE_OFFSET_COMMIT;
        return found;
    }
    if (!is_visible(offset, current)) {
        *is_missing = true;
        return found;
    }
    found.committed_offset = offset->value.offset;
    found.committed_leader_epoch = offset->value.leader_epoch;
    if (offset->value.metadata != NULL &&
        (fetch->at.requested_count < 0 || is_first_metadata(fetch, partition))) {
        bool is_report =
            offset->value.is_mirrored && strcmp(fetch->group->id, MIRROR_REPORT_GROUP) == 0;
        found.metadata = coordinator_call_str(
            call, is_report ? mirror_reports_find_latest(fetch->loop.service, topic, offset)
                            : offset->value.metadata);
    }
    return found;
}

/* If any partition is newborn, the last one is. `topic` may be NULL. */
static bool has_newborn_partitions(const struct group *group, const struct image_topic *topic)
{
    return topic != NULL && subscriptions_is_newborn(group, topic, topic->partition_count - 1);
}

DEFINE_ORDER(compare_names, struct wire_str, wire_str_order(*a, *b))

/* Copies the names, because the subscriptions have no order in which a later slice could resume. */
static void collect_newborn_names(struct coordinator_call *call)
{
    struct fetch *fetch = call->state;
    struct group_position *at = &fetch->at;
    struct subscription *entries = fetch->group->subscriptions.entries;
    HASH_FOREACH(entry, entries) {
        struct wire_str name = wire_str(entry->topic);
        if (!has_newborn_partitions(fetch->group, groups_find_topic(fetch->loop.service, name))) {
            continue;
        }
        if (at->newborn_names == NULL) {
            at->newborn_names = arena_array(call->arena, HASH_COUNT(entries), sizeof name);
        }
        at->newborn_names[at->newborn_count++] = coordinator_call_str(call, entry->topic);
    }
    ARRAY_SORT(at->newborn_names, (size_t)at->newborn_count, compare_names);
}

/* Returns the next name, in order, with offsets or newborn partitions, or null if there is none.
 * Sets *stored to its offsets, which may be NULL. */
static struct wire_str next_listed_name(struct coordinator_call *call,
                                        const struct topic_offsets **stored)
{
    struct fetch *fetch = call->state;
    struct group_position *at = &fetch->at;
    const struct group_offsets *offsets = &fetch->group->offsets;
    int32_t index = -1;
    int32_t unused;
    if (at->next_topic == 0) {
        collect_newborn_names(call);
    } else {
        offsets_seek(offsets, at->topic.name, 0, &index, &unused);
    }
    *stored = index + 1 < offsets->count ? offsets->topics[index + 1] : NULL;
    if (at->next_newborn < at->newborn_count) {
        struct wire_str name = at->newborn_names[at->next_newborn];
        int order = *stored != NULL ? wire_str_order(name, wire_str((*stored)->name)) : -1;
        if (order <= 0) {
            *stored = order == 0 ? *stored : NULL;
            at->next_newborn++;
            return name;
        }
    }
    return coordinator_call_str(call, *stored != NULL ? (*stored)->name : NULL);
}

/* Lists the partitions that have an offset or are newborn, so that tools see the lag of both, and
 * mirrors and backups copy where the group starts. `stored` and `known` may be NULL. */
static void list_partitions(struct coordinator_call *call, const struct topic_offsets *stored,
                            const struct image_topic *known)
{
    struct fetch *fetch = call->state;
    struct requested_topic *topic = &fetch->at.topic;
    int32_t *partitions = NULL;
    if (has_newborn_partitions(fetch->group, known)) {
        partitions = arena_array(call->arena, (size_t)known->partition_count, sizeof *partitions);
        for (int32_t i = 0; i < known->partition_count; i++) {
            if (is_visible(offsets_find(&fetch->group->offsets, topic->name, i), known) ||
                subscriptions_is_newborn(fetch->group, known, i)) {
                partitions[topic->count++] = i;
            }
        }
    } else if (stored != NULL) {
        partitions = arena_array(call->arena, (size_t)stored->count, sizeof *partitions);
        for (int32_t i = 0; i < stored->count; i++) {
            if (is_visible(stored->partitions[i], known)) {
                partitions[topic->count++] = stored->partitions[i]->partition;
            }
        }
    }
    topic->partitions = partitions;
}

/* Moves to the next topic of a listing. Returns false if there is none. A topic that the client may
 * not describe, or that the response cannot name, gets no partitions. */
static bool next_listed_topic(struct coordinator_call *call)
{
    struct fetch *fetch = call->state;
    const struct topic_offsets *stored = NULL;
    struct wire_str name = fetch->group != NULL ? next_listed_name(call, &stored) : WIRE_STR_NULL;
    if (name.size < 0) {
        return false;
    }
    const struct image_topic *known = groups_find_topic(fetch->loop.service, name);
    fetch->at.topic =
        (struct requested_topic){.name = name, .topic_id = known != NULL ? known->id : uuid_zero()};
    if ((known != NULL || call->api_version < 10) && call->may_describe_topic(call, name)) {
        list_partitions(call, stored, known);
    }
    return true;
}

static struct requested_topic requested_topic_at(struct coordinator_call *call, int32_t index)
{
    const struct offset_fetch_request *request = call->request;
    const struct fetch *fetch = call->state;
    if (call->api_version < 8) {
        __typeof__(request->topics.items) in = &request->topics.items[index];
        return (struct requested_topic){in->name, uuid_zero(), in->partition_indexes.items,
                                        in->partition_indexes.count, KAFKA_NONE};
    }
    const __typeof__(*request->groups.items->topics.items) *in =
        &request->groups.items[fetch->loop.index].topics.items[index];
    struct requested_topic topic = {in->name, in->topic_id, in->partition_indexes.items,
                                    in->partition_indexes.count, KAFKA_NONE};
    if (call->api_version >= 10) {
        const struct image *image = fetch->loop.service->image;
        const struct image_topic *known =
            image != NULL ? image_topic_by_id(image, &in->topic_id) : NULL;
        topic.name = coordinator_call_str(call, known != NULL ? known->name : NULL);
    }
    return topic;
}

/* Adds the group's next topic to the response. Returns false if there is none. */
static bool begin_next_topic(struct coordinator_call *call)
{
    struct offset_fetch_response *response = call->response;
    struct fetch *fetch = call->state;
    struct group_position *at = &fetch->at;
    if (at->requested_count >= 0 && at->next_topic < at->requested_count) {
        at->topic = requested_topic_at(call, at->next_topic);
        if (at->topic.name.size < 0) {
            at->topic.error = KAFKA_UNKNOWN_TOPIC_ID;
        } else if (call->authorize_topic != NULL) {
            at->topic.error = call->authorize_topic(call, at->topic.name);
        }
    } else if (at->requested_count >= 0 || !next_listed_topic(call)) {
        return false;
    }
    at->next_topic++;
    at->next_partition = 0;
    if (at->requested_count < 0 && at->topic.count == 0) {
        return true; /* The topic is hidden, or has only pending commits. */
    }
    if (call->api_version < 8) {
        __typeof__(response->topics.items) out = PUSH_ITEM(call->arena, response->topics);
        out->name = at->topic.name;
        ALLOC_ITEMS(call->arena, out->partitions, at->topic.count);
    } else {
        __typeof__(response->groups.items) group = &response->groups.items[fetch->loop.index];
        __typeof__(group->topics.items) out = PUSH_ITEM(call->arena, group->topics);
        out->name = at->topic.name;
        out->topic_id = at->topic.topic_id;
        ALLOC_ITEMS(call->arena, out->partitions, at->topic.count);
    }
    return true;
}

/* Fills in where the group starts in a partition for which it has no offset. */
static void find_start(struct coordinator_call *call, int32_t partition, int64_t *offset,
                       enum kafka_error *error)
{
    struct fetch *fetch = call->state;
    const struct image_topic *topic = groups_find_topic(fetch->loop.service, fetch->at.topic.name);
    if (subscriptions_is_newborn(fetch->group, topic, partition)) {
        /* The partition may stay offline for hours. A client repeats the whole request after an
         * error, so it would read none of its other partitions meanwhile. */
        if (topic->partitions[partition]->leader < 0) {
            *offset = 0;
            return;
        }
        /* If the leader does not answer, a consumer asks again. A listing gets offset 0, because
         * with -1 a backup would drop the group's start. */
        bool is_listing = fetch->at.requested_count < 0;
        *offset = is_listing ? 0 : -1;
        *error = is_listing ? KAFKA_NONE : retry_error(call);
        log_starts_request(&fetch->starts, topic, partition, !is_listing, offset, error);
    } else if (subscriptions_is_ahead_of_image(fetch->group, fetch->at.topic.name, partition)) {
        *offset = 0;
    }
}

static void fetch_next_partition(struct coordinator_call *call)
{
    struct offset_fetch_response *response = call->response;
    struct fetch *fetch = call->state;
    int32_t index = fetch->at.next_partition++;
    bool is_missing = false;
    fetched_offset found = lookup_offset(call, fetch->at.topic.partitions[index], &is_missing);
    int64_t *offset;
    enum kafka_error *error;
    if (call->api_version < 8) {
        auto out = &response->topics.items[response->topics.count - 1].partitions.items[index];
        *out = (struct offset_fetch_response_partition){
            found.partition_index, found.committed_offset, found.committed_leader_epoch,
            found.metadata, found.error_code};
        offset = &out->committed_offset;
        error = &out->error_code;
    } else {
        struct offset_fetch_response_group *group = &response->groups.items[fetch->loop.index];
        fetched_offset *out = &group->topics.items[group->topics.count - 1].partitions.items[index];
        *out = found;
        offset = &out->committed_offset;
        error = &out->error_code;
    }
    if (is_missing) {
        find_start(call, found.partition_index, offset, error);
    }
}

static void find_group(struct fetch *fetch, struct wire_str id, int32_t requested_count)
{
    fetch->shard = groups_find_shard(fetch->loop.service, id, &fetch->error);
    if (fetch->shard != NULL && !fetch->at.started) {
        fetch->at.epoch = fetch->shard->base.epoch;
    } else if (fetch->shard != NULL && fetch->shard->base.epoch != fetch->at.epoch) {
        /* Another broker may have led while the earlier slices were read. */
        fetch->shard = NULL;
        fetch->error = KAFKA_NOT_COORDINATOR;
    }
    fetch->group = group_find(fetch->shard, id);
    fetch->at.requested_count = requested_count;
    if (fetch->group != NULL && !held_offsets_restore(fetch->group)) {
        fetch->group = NULL;
        fetch->error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
}

/* These look the group up at the start of a slice. They return false if its result is final. */
static bool open_group_before_v8(struct coordinator_call *call)
{
    const struct offset_fetch_request *request = call->request;
    struct offset_fetch_response *response = call->response;
    struct fetch *fetch = call->state;
    find_group(fetch, request->group_id, request->topics.count);
    response->error_code = fetch->error;
    if (fetch->error != KAFKA_NONE && call->api_version >= 2) {
        /* From version 2, a group error is reported only at the top level. */
        response->topics.count = 0;
        return false;
    }
    return true;
}

static bool open_group(struct coordinator_call *call)
{
    const struct offset_fetch_request *request = call->request;
    struct offset_fetch_response *response = call->response;
    struct fetch *fetch = call->state;
    __typeof__(request->groups.items) in = &request->groups.items[fetch->loop.index];
    __typeof__(response->groups.items) out = &response->groups.items[fetch->loop.index];
    find_group(fetch, in->group_id, in->topics.count);
    struct group *group = fetch->at.started ? NULL : fetch->group;
    if (group != NULL && in->topics.count < 0 &&
        group_loop_is_repeated(&fetch->loop, in->group_id)) {
        fetch->error = KAFKA_INVALID_REQUEST;
    } else if (group != NULL && group->type->check_fetch != NULL) {
        fetch->error = group->type->check_fetch(group, in->member_id, in->member_epoch);
    }
    out->group_id = in->group_id;
    out->error_code = fetch->error;
    if (fetch->error != KAFKA_NONE) {
        out->topics.count = 0;
    }
    return fetch->error == KAFKA_NONE;
}

static bool fetch_group(struct coordinator_call *call)
{
    struct fetch *fetch = call->state;
    struct group_position *at = &fetch->at;
    bool has_more = call->api_version < 8 ? open_group_before_v8(call) : open_group(call);
    at->started = true;
    for (int32_t items = 1; has_more && fetch->starts.pending_count < LOG_STARTS_PENDING_MAX;
         items++) {
        if (items % ITEMS_PER_CHECK == 0 && scheduler_turn_is_over(fetch->loop.service->env)) {
            return false;
        }
        if (at->next_partition < at->topic.count) {
            fetch_next_partition(call);
        } else {
            has_more = begin_next_topic(call);
        }
    }
    if (fetch->starts.pending_count > 0) {
        fetch->loop.is_suspended = true;
        return false;
    }
    if (fetch->error == KAFKA_NONE) {
        offset_confirmation_await(call, &fetch->shard->base, fetch->loop.index);
    }
    *at = (struct group_position){0};
    return true;
}

static void on_starts_known(struct log_starts *starts)
{
    struct fetch *fetch = CONTAINER_OF(starts, struct fetch, starts);
    if (fetch->loop.is_suspended) {
        coordinator_call_yield(fetch->call, fetch->loop.service->env, group_loop_run);
    }
}

static void free_fetch(struct coordinator_call *call)
{
    struct fetch *fetch = call->state;
    log_starts_cancel(&fetch->starts);
    string_set_free(&fetch->sent_metadata);
    string_set_free(&fetch->loop.seen);
}

void group_offset_fetch(struct groups *service, struct coordinator_call *call)
{
    const struct offset_fetch_request *request = call->request;
    struct offset_fetch_response *response = call->response;
    if (call->api_version >= 8) {
        ALLOC_ITEMS(call->arena, response->groups, request->groups.count);
    }
    struct fetch *fetch =
        group_loop_new(service, call, sizeof *fetch,
                       call->api_version >= 8 ? request->groups.count : 1, fetch_group);
    fetch->call = call;
    log_starts_init(&fetch->starts, service, on_starts_known);
    call->cancel = free_fetch;
    group_loop_run(call);
}
