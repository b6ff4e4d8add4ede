/* Reads the committed offsets of groups, and the start offsets of share groups (KIP-932).
 *
 * Happy path: each coordinator gets one request for many groups (KIP-709). A running mirror does
 * not ask for stable offsets, because an exactly-once application nearly always has a transaction
 * open. It gets the last committed ones, which are older, and therefore safe.
 *
 * Failure modes: a source before Kafka 3.0, and a group without a known coordinator, need a request
 * for each group, which an idle group gets only now and then. A group that cannot be read keeps its
 * earlier offsets.
 *
 * Known limit: while its share coordinator is down, Apache Kafka reports that a share group has
 * no start offset. The destination then keeps the earlier one, and the mirror takes that for
 * current. */
#include "common/wire/message_keys.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/offset_fetch.h"
#include "console/features/mirror/copy/groups/groups_internal.h"

enum {
    GROUPS_PER_CALL = 250,
    FEW_GROUPS =
        10, /* Up to this many, a request for each costs no more than the rest of a sample. */
    OFFSET_FETCH_ALL_TOPICS = 2,
    OFFSET_FETCH_STABLE =
        7, /* The first version with require_stable, and the last for one group. */
    OFFSET_FETCH_BATCH = 8,
    OFFSET_FETCH_TOPIC_NAMES = 9
};

/* The groups of one call. */
struct batch_of_groups {
    struct sampled_group **items;
    int32_t count;
    bool is_single; /* If the source does not take the request, there is no other to try. */
    /* For share groups on the source: by slot, the copies' ends before the request was sent. */
    const int64_t *copied_ends;
    size_t slot_count;
};

/* The part of a response that concerns one group. */
struct reading {
    struct call *call;
    struct sampled_group *group;
    struct offset_set offsets;
    bool has_any_topic;
    bool lacks_an_epoch; /* A mirror commits no leader epoch. */
    enum kafka_error error;
    const char *error_topic; /* NULL unless the error is that of a partition. */
};

/* Returns NULL unless samples take the offsets of the partition. */
static const struct partition *find_partition(const struct mirror *m, const struct topic *t,
                                              int32_t index)
{
    return t != NULL && groups_samples_topic(m, t) && index >= 0 &&
                   index < t->sides[SOURCE].partition_count
               ? t->partitions[index]
               : NULL;
}

static void add_offset(struct reading *r, const struct partition *p, int64_t offset,
                       struct wire_str metadata, enum kafka_error error)
{
    struct arena *arena = r->call->side == SOURCE ? &r->call->arena : &r->call->job->arena;
    if (error != KAFKA_NONE && r->error == KAFKA_NONE) {
        r->error = error;
        r->error_topic = p->topic->name;
    } else if (offset >= 0 || r->group->is_share) {
        *PUSH_ITEM(arena, r->offsets) = (struct group_offset){
            p->slot, MAX(offset, -1), text_or(wire_str_dup(arena, metadata), "")};
    }
}

/* The versions for one group and for many have the same fields in structs of different types. */
#define ADD_COMMITTED_OFFSETS(r, topics)                                                           \
    FOR_EACH_ITEM(topic, topics) {                                                                 \
        const struct topic *t = mirror_find_topic((r)->call->mirror, topic->name);                 \
        (r)->has_any_topic = true;                                                                 \
        FOR_EACH_ITEM(in, topic->partitions) {                                                     \
            const struct partition *p = find_partition((r)->call->mirror, t, in->partition_index); \
            if (p != NULL) {                                                                       \
                add_offset(r, p, in->committed_offset, in->metadata, in->error_code);              \
                (r)->lacks_an_epoch |= in->committed_leader_epoch < 0;                             \
            }                                                                                      \
        }                                                                                          \
    }

/* An operator or an unclean election may have taken what the mirror has committed. */
static void take_destination_offsets(struct mirror *m, const struct reading *r)
{
    struct sampled_group *group = r->group;
    group->stored = r->offsets;
    group->has_stored_copy = r->offsets.count > 0 && (r->lacks_an_epoch || group->is_share);
    bool lacks_a_copy =
        !group->keeps_own_offsets &&
        ARRAY_ANY(o, group->copied.items, group->copied.count,
                  o->offset >= 0 && groups_samples_topic(m, m->partitions[o->slot]->topic) &&
                      !offset_set_contains(&r->offsets, o));
    if (lacks_a_copy) {
        groups_forget_copy(m, group);
    }
}

static void take_source_offsets(struct mirror *m, const struct reading *r)
{
    struct sampled_group *group = r->group;
    bool has_new_offsets = !offset_set_contains_all(&group->latest, &r->offsets);
    bool is_copied = offset_set_contains_all(&group->copied, &r->offsets) ||
                     offset_set_contains_all(&group->stored, &r->offsets);
    group->has_any_offset = r->has_any_topic;
    group->has_changed = has_new_offsets && (group->latest.sample != 0 || group->was_listed);
    group->changed_ms = has_new_offsets ? m->sampler->began_ms : group->changed_ms;
    if (group->read != READ_DONE || is_copied) {
        MEM_FREE_AND_NULL(group->problem);
    }
    group->read = READ_DONE;
    offset_set_copy(&group->latest, &r->offsets);
    if (is_copied) {
        offset_set_copy(&group->copied, &r->offsets);
        offset_set_clear(&group->waiting);
    }
}

static void take_denial(struct mirror *m, struct sampled_group *group)
{
    group->read = READ_DENIED;
    if (mirror_set_text(&group->problem,
                        group->was_listed
                            ? "its offsets are not copied; grant Describe on it on the source"
                            : "its offsets are no longer copied; grant Describe on it on the "
                              "source, or delete it on the destination")) {
        mirror_log(m, true, "group %s: %s", group->name, group->problem);
    }
    groups_note_activity(m->sampler, TEXT_FORMAT("group %s may read these topics, but %s",
                                                 group->name, group->problem));
}

static void take_error(struct mirror *m, const struct reading *r, const char *cause)
{
    struct sampled_group *group = r->group;
    /* A source that has never had a group has no coordinator until it is first asked for one. */
    bool may_pass = group->read == READ_NOT_YET && r->error == KAFKA_COORDINATOR_NOT_AVAILABLE;
    group->read = READ_FAILED;
    (void)mirror_set_text(&group->problem,
                          TEXT_FORMAT("cannot read its offsets on the source: %s", cause));
    (may_pass ? groups_note_delay : groups_note_failure)(
        m->sampler, r->error == KAFKA_UNSTABLE_OFFSET_COMMIT && r->error_topic != NULL
                        ? TEXT_FORMAT("group %s has offsets of %s in an open transaction",
                                      group->name, r->error_topic)
                        : TEXT_FORMAT("group %s: %s", group->name, group->problem));
}

/* Returns true if the error means that the source has no such group. A group that the source does
 * not list may be one that only the destination has ever had. */
static bool is_unknown_to_source(const struct reading *r, const struct client_result *result)
{
    const struct sampled_group *group = r->group;
    bool was_copied =
        group->latest.count > 0 || (group->has_stored_copy && !group->has_had_members);
    bool is_unsupported = result->error == ERR_UNSUPPORTED || r->error == KAFKA_UNSUPPORTED_VERSION;
    return r->error == KAFKA_GROUP_ID_NOT_FOUND ||
           (!group->was_listed && r->error == KAFKA_GROUP_AUTHORIZATION_FAILED && !was_copied) ||
           (!group->was_listed && group->is_share && is_unsupported);
}

static void finish_reading(struct reading *r, const struct client_result *result)
{
    struct mirror *m = r->call->mirror;
    struct sampler *s = m->sampler;
    struct sampled_group *group = r->group;
    bool is_read = result->response != NULL && r->error == KAFKA_NONE;
    group->sides[r->call->side].read_sample = s->number;
    r->offsets.sample = s->number;
    r->offsets.read_ms = s->began_ms;
    offset_set_sort(&r->offsets);
    if (r->call->side == DESTINATION) {
        if (is_read) {
            take_destination_offsets(m, r);
        } else {
            group->has_stored_copy = true; /* It may have one, so the source is asked. */
        }
        return;
    }
    group->asked_ms = s->began_ms;
    group->was_listed = group->sides[SOURCE].listed_sample == s->number;
    if (is_read || is_unknown_to_source(r, result)) {
        take_source_offsets(m, r);
    } else if (r->error == KAFKA_GROUP_AUTHORIZATION_FAILED) {
        take_denial(m, group);
    } else {
        take_error(m, r, MIRROR_ERROR_TEXT(result, r->error));
    }
}

/* Returns a reading without a group unless the call still lacks the group of this name. */
static struct reading begin_reading(struct call *call, struct wire_str name, enum kafka_error error)
{
    const struct sampler *s = call->mirror->sampler;
    const struct batch_of_groups *batch = call->ctx;
    struct sampled_group *const *found = ARRAY_FIND(
        group, batch->items, batch->count,
        (*group)->sides[call->side].read_sample != s->number && wire_str_is(name, (*group)->name));
    return (struct reading){.call = call, .group = found != NULL ? *found : NULL, .error = error};
}

/* Fails the groups that the response lacks, unless groups_read_singly() may have more luck. */
static void finish_call(struct call *call, const struct client_result *result)
{
    const struct batch_of_groups *batch = call->ctx;
    if (!batch->is_single && call->side == SOURCE &&
        (result->error == ERR_UNSUPPORTED || result->error == ERR_TOO_LARGE)) {
        return;
    }
    FOR_EACH_ITEM(group, *batch) {
        if ((*group)->sides[call->side].read_sample != call->mirror->sampler->number) {
            struct reading r = {.call = call,
                                .group = *group,
                                .error = result->response != NULL ? KAFKA_UNKNOWN_SERVER_ERROR
                                                                  : result->kafka_error};
            finish_reading(&r, result);
        }
    }
}

static void on_offsets_of_one_group(struct call *call, const struct client_result *result)
{
    const struct offset_fetch_response *response = result->response;
    const struct batch_of_groups *batch = call->ctx;
    if (response != NULL) {
        struct reading r = {.call = call, .group = batch->items[0], .error = response->error_code};
        ADD_COMMITTED_OFFSETS(&r, response->topics)
        finish_reading(&r, result);
    }
    finish_call(call, result);
}

static void on_offsets(struct call *call, const struct client_result *result)
{
    const struct offset_fetch_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->groups.count; i++) {
        const struct offset_fetch_response_group *group = &response->groups.items[i];
        struct reading r = begin_reading(call, group->group_id, group->error_code);
        if (r.group != NULL) {
            ADD_COMMITTED_OFFSETS(&r, group->topics)
            finish_reading(&r, result);
        }
    }
    finish_call(call, result);
}

/* After the records 0 to 4 are acknowledged, Apache Kafka still stores the start offset 0 until the
 * next acknowledgement. Only the lag of 0 shows that workers must not get those records again. */
static int64_t find_start_offset(const struct describe_share_group_offsets_response_partition *in,
                                 const struct batch_of_groups *batch, size_t slot)
{
    bool is_drained = in->error_code == KAFKA_NONE && in->start_offset >= 0 && in->lag == 0;
    return is_drained && slot < batch->slot_count ? MAX(in->start_offset, batch->copied_ends[slot])
                                                  : in->start_offset;
}

static const int64_t *list_copied_ends(const struct mirror *m, struct arena *arena)
{
    int64_t *ends = arena_array(arena, m->partition_count + 1, sizeof *ends);
    FOR_EACH(p, m->partitions, m->partition_count) {
        ends[(*p)->slot] = (*p)->copied_end;
    }
    return ends;
}

static void add_start_offsets(struct reading *r,
                              const struct describe_share_group_offsets_response_topic *topic)
{
    const struct topic *t = mirror_find_topic(r->call->mirror, topic->topic_name);
    r->has_any_topic = true;
    FOR_EACH_ITEM(in, topic->partitions) {
        const struct partition *p = find_partition(r->call->mirror, t, in->partition_index);
        if (p != NULL) {
            /* With a start offset, the error concerns only the lag. */
            add_offset(r, p, find_start_offset(in, r->call->ctx, p->slot), WIRE_STR_NULL,
                       in->start_offset > 0 ? KAFKA_NONE : in->error_code);
        }
    }
}

static void on_start_offsets(struct call *call, const struct client_result *result)
{
    const struct describe_share_group_offsets_response *response = result->response;
    for (int32_t i = 0; response != NULL && i < response->groups.count; i++) {
        const struct describe_share_group_offsets_response_group *in = &response->groups.items[i];
        struct reading r = begin_reading(call, in->group_id, in->error_code);
        if (r.group != NULL) {
            FOR_EACH_ITEM(topic, in->topics) {
                add_start_offsets(&r, topic);
            }
            finish_reading(&r, result);
        }
    }
    finish_call(call, result);
}

/* A promotion must not miss the offsets that an open transaction is about to commit. */
static const void *build_offset_fetch(struct call *call, int16_t version)
{
    ((struct offset_fetch_request *)call->body)->require_stable =
        version >= OFFSET_FETCH_STABLE && call->side == SOURCE &&
        call->mirror->options.is_for_promotion;
    return call->body;
}

/* The groups are of one kind, and have one coordinator. */
static void send_read(struct mirror *m, enum side side, struct batch_of_groups batch)
{
    const struct sampled_group *first = batch.items[0];
    struct cluster_target to = first->sides[side].listed_sample == m->sampler->number
                                   ? cluster_broker(first->sides[side].coordinator)
                                   : cluster_coordinator(first->name);
    struct call *call = mirror_call_new(m, side, &m->offset_job, on_start_offsets);
    batch.items = arena_dup(&call->arena, batch.items, (size_t)batch.count * sizeof *batch.items);
    if (first->is_share && side == SOURCE) {
        batch.copied_ends = list_copied_ends(m, &call->arena);
        batch.slot_count = m->partition_count;
    }
    call->ctx = arena_dup(&call->arena, &batch, sizeof batch);
    if (first->is_share) {
        struct describe_share_group_offsets_request *body =
            MIRROR_CALL_BODY(call, describe_share_group_offsets_request);
        FOR_EACH_ITEM(group, batch) {
            *PUSH_ITEM(&call->arena, body->groups) =
                (struct describe_share_group_offsets_request_group){wire_str((*group)->name),
                                                                    {NULL, -1}};
        }
        /* Version 1 adds the lag, which a coordinator must get from the leaders. */
        mirror_call_send(call, m->clusters[side].control, to, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS,
                         (struct call_versions){0, side == SOURCE ? 1 : 0});
        return;
    }
    struct offset_fetch_request *body = MIRROR_CALL_BODY(call, offset_fetch_request);
    struct call_versions versions = {OFFSET_FETCH_BATCH, OFFSET_FETCH_TOPIC_NAMES};
    call->build_body = build_offset_fetch;
    call->done = batch.is_single ? on_offsets_of_one_group : on_offsets;
    if (batch.is_single) {
        body->group_id = wire_str(first->name);
        body->topics.count = -1;
        versions = (struct call_versions){OFFSET_FETCH_ALL_TOPICS, OFFSET_FETCH_STABLE};
    }
    FOR_EACH(group, batch.items, batch.is_single ? 0 : batch.count) {
        *PUSH_ITEM(&call->arena, body->groups) =
            (struct offset_fetch_request_group){.group_id = wire_str((*group)->name),
                                                .member_id = WIRE_STR_NULL,
                                                .member_epoch = -1,
                                                .topics = {NULL, -1}};
    }
    mirror_call_send(call, m->clusters[side].control, to, WIRE_OFFSET_FETCH, versions);
}

static bool is_due(const struct mirror *m, const struct sampled_group *group, bool is_cheap)
{
    const struct sampler *s = m->sampler;
    bool is_listed = group->sides[SOURCE].listed_sample == s->number;
    if (!is_listed && !group->was_listed && !group->has_stored_copy && !group->has_any_offset) {
        return group->read == READ_FAILED;
    }
    return m->options.is_for_promotion ||
           sample_rules_is_due((struct reading_facts){
               .is_listed = is_listed,
               .was_listed = group->was_listed,
               .is_active = group->activity != GROUP_EMPTY,
               .has_offsets = group->latest.count > 0 || group->read == READ_DENIED,
               .is_settled = group->read == READ_DENIED ||
                             (group->read == READ_DONE && groups_is_current(group) &&
                              group->latest.sample >= s->topics_sample),
               .is_cheap = is_cheap || HASH_COUNT(s->groups) <= FEW_GROUPS,
               .asked_ms = s->began_ms - group->asked_ms,
               .changed_ms = s->began_ms - group->changed_ms});
}

struct routed_group {
    int32_t coordinator;
    struct sampled_group *group;
};

DEFINE_ORDER(compare_routes, struct routed_group, COMPARE(a->coordinator, b->coordinator),
             COMPARE(a->group->is_share, b->group->is_share))

static void send_batches(struct mirror *m, enum side side)
{
    LOCAL_ARENA(arena);
    struct routed_group *routes =
        arena_array(&arena, HASH_COUNT(m->sampler->groups) + 1, sizeof *routes);
    size_t count = 0;
    HASH_FOREACH(group, m->sampler->groups) {
        /* For each share group, the coordinator sends requests of its own. */
        if (group->sides[side].listed_sample == m->sampler->number &&
            (side == DESTINATION || is_due(m, group, !group->is_share))) {
            routes[count++] = (struct routed_group){group->sides[side].coordinator, group};
        }
    }
    ARRAY_SORT(routes, count, compare_routes);
    struct sampled_group *groups[GROUPS_PER_CALL];
    int32_t size = 0;
    for (size_t i = 0; i < count; i++) {
        groups[size++] = routes[i].group;
        if (i + 1 == count || size == GROUPS_PER_CALL ||
            compare_routes(&routes[i], &routes[i + 1]) != 0) {
            send_read(m, side, (struct batch_of_groups){.items = groups, .count = size});
            size = 0;
        }
    }
}

enum step_result groups_check_destination(struct mirror *m)
{
    send_batches(m, DESTINATION);
    return STEP_NEXT;
}

enum step_result groups_read_in_batches(struct mirror *m)
{
    send_batches(m, SOURCE);
    return STEP_NEXT;
}

static void read_if_due(struct mirror *m, struct sampled_group *group)
{
    if (group->sides[SOURCE].read_sample != m->sampler->number && is_due(m, group, false)) {
        send_read(m, SOURCE,
                  (struct batch_of_groups){.items = &group, .count = 1, .is_single = true});
    }
}

enum step_result groups_read_singly(struct mirror *m)
{
    return groups_visit(m, read_if_due);
}
