/* Resolves a subscription's regular expression to the topics that the subscriber may describe.
 *
 * Happy path: a heartbeat with a new or outdated pattern waits, lists the topics that have its
 * literal prefix and that its client may describe, and has a worker match them. It then runs again,
 * and stores the matches.
 * The heartbeats of a group do this one at a time. The others wait only if their pattern is new,
 * and usually find it resolved when their turn comes.
 *
 * Failure modes: an invalid or slow pattern fails the heartbeat before it has changed anything. If
 * the client disconnects, the result is dropped and the next heartbeat takes over. */
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "common/regex/regex.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/consumer_group_regular_expression_value.h"

enum { REFRESH_MIN_MS = 10000 };

struct resolution_queue {
    struct list resolutions; /* Only the first one is active. */
    UT_hash_handle hh;
    char group_id[];
};

/* The state of a waiting heartbeat, in its arena. */
struct resolution {
    struct groups *service;
    struct coordinator_call *call;
    struct resolution_queue *queue;
    struct list node;
    struct pattern_match *input; /* Not NULL while the topics are being listed. */
    struct bytes next_topic;     /* The name at which the listing continues, with its NUL. */
    int64_t version;             /* The metadata offset when the listing began. */
    /* Not NULL while the heartbeat runs with a result that it has not stored. */
    const struct pattern_match *result;
};

static struct resolution_queue *find_queue(const struct groups *service, struct wire_str group_id)
{
    return HASH_GET(service->resolutions, group_id.data, group_id.size);
}

static void run_heartbeat(struct coordinator_call *call)
{
    const struct resolution *r = call->state;
    consumer_group_heartbeat(r->service, call);
}

void consumer_regex_finish(struct coordinator_call *call)
{
    struct resolution *r = call->state;
    if (r == NULL) {
        return;
    }
    struct resolution_queue *queue = r->queue;
    bool was_active = queue->resolutions.next == &r->node;
    call->state = NULL;
    call->cancel = NULL;
    pattern_match_free(r->input);
    bytes_free(&r->next_topic);
    list_remove(&r->node);
    if (list_empty(&queue->resolutions)) {
        HASH_DEL(r->service->resolutions, queue);
        mem_free(queue);
    } else if (was_active) {
        struct resolution *next = CONTAINER_OF(queue->resolutions.next, struct resolution, node);
        coordinator_call_yield(next->call, r->service->env, run_heartbeat);
    }
}

static struct resolution *enqueue(struct groups *service, struct coordinator_call *call,
                                  struct wire_str group_id)
{
    struct resolution_queue *queue = find_queue(service, group_id);
    if (queue == NULL) {
        queue = mem_zalloc(sizeof *queue + (size_t)group_id.size);
        list_init(&queue->resolutions);
        memcpy(queue->group_id, group_id.data, (size_t)group_id.size);
        HASH_ADD_KEYPTR(hh, service->resolutions, queue->group_id, (unsigned)group_id.size, queue);
    }
    struct resolution *r = arena_alloc(call->arena, sizeof *r);
    *r = (struct resolution){.service = service, .call = call, .queue = queue};
    list_push(&queue->resolutions, &r->node);
    call->state = r;
    call->cancel = consumer_regex_finish;
    return r;
}

static void on_matched(struct coordinator_call *call, const struct pattern_match *match)
{
    struct resolution *r = call->state;
    r->result = match;
    run_heartbeat(call);
}

static void list_topics(struct coordinator_call *call)
{
    struct resolution *r = call->state;
    struct bytes from = r->next_topic;
    r->next_topic = (struct bytes){0};
    char prefix[REGEX_PREFIX_BYTES];
    regex_find_prefix(r->input->pattern.data, (size_t)r->input->pattern.size, prefix);
    const char *first = from.size > 0 ? (const char *)from.data : prefix;
    FOR_EACH_TOPIC_FROM(topic, r->service->image, first) {
        if (!starts_with(topic->name, prefix)) {
            break;
        }
        if (scheduler_turn_is_over(r->service->env)) {
            bytes_append(&r->next_topic, topic->name, strlen(topic->name) + 1);
            break;
        }
        if (r->call->may_describe_topic(r->call, wire_str(topic->name))) {
            pattern_match_add(r->input, wire_str(topic->name));
        }
    }
    bytes_free(&from);
    if (r->next_topic.size > 0) {
        coordinator_call_yield(call, r->service->env, list_topics);
    } else {
        pattern_match_start(&r->service->patterns, call, r->input, on_matched);
        r->input = NULL;
    }
}

static bool is_outdated(const struct groups *service, const struct coordinator_call *call,
                        const struct resolved_regex *regex)
{
    /* A timestamp in the future comes from a coordinator whose clock was ahead. */
    int64_t now_ms = env_timestamp_ms(service->env);
    int64_t interval_ms = regex->version < service->visible_topics_offset ||
                                  regex->timestamp_ms < call->groups_since_ms
                              ? REFRESH_MIN_MS
                              : service->config.consumer.regex_refresh_interval_ms;
    return regex->timestamp_ms < now_ms - interval_ms || regex->timestamp_ms > now_ms;
}

/* A refresh does not delay a member that must report a revocation in time, or queue up. */
static bool should_refresh(const struct groups *service, const struct coordinator_call *call,
                           const struct modern_member *member, const struct resolved_regex *regex)
{
    const struct consumer_group_heartbeat_request *request = call->request;
    return is_outdated(service, call, regex) &&
           (member == NULL || member->current.state != MEMBER_REVOKING) &&
           (call->state != NULL || find_queue(service, request->group_id) == NULL);
}

static bool has_result(const struct resolution *r, struct wire_str pattern)
{
    return r != NULL && r->result != NULL && wire_str_equal(r->result->pattern, pattern);
}

static enum kafka_error reject(struct coordinator_call *call, const char *failure,
                               const char **message)
{
    *message = arena_printf(call->arena, "the subscription %s", failure);
    return KAFKA_INVALID_REGULAR_EXPRESSION;
}

enum kafka_error consumer_regex_prepare(struct group_shard *shard, struct coordinator_call *call,
                                        const struct modern_member *member, struct wire_str pattern,
                                        bool *waits, const char **message)
{
    const struct consumer_group_heartbeat_request *request = call->request;
    struct groups *service = shard->service;
    struct resolution *r = call->state;
    if (pattern.size <= 0) {
        return KAFKA_NONE;
    }
    if (has_result(r, pattern)) {
        return r->result->failure[0] != '\0' ? reject(call, r->result->failure, message)
                                             : KAFKA_NONE;
    }
    const struct resolved_regex *old =
        consumer_regex_find(consumer_group_find(shard, request->group_id), pattern);
    if (old != NULL && !should_refresh(service, call, member, old)) {
        return KAFKA_NONE;
    }
    const char *failure = pattern_matcher_check(&service->patterns, call, pattern);
    if (failure != NULL) {
        return reject(call, failure, message);
    }
    *waits = true;
    r = r != NULL ? r : enqueue(service, call, request->group_id);
    if (r->queue->resolutions.next == &r->node) {
        ASSERT(r->input == NULL);
        r->result = NULL;
        r->input = pattern_match_new(pattern);
        r->version = image_offset(service->image);
        list_topics(call);
    }
    return KAFKA_NONE;
}

static bool admit_matches(struct modern_group *group, const struct resolved_regex *old,
                          struct wire_str pattern, struct name_list topics)
{
    int64_t old_bytes = old != NULL ? consumer_regex_bytes(pattern, old->topics) : 0;
    return modern_admit_growth(group, consumer_regex_bytes(pattern, topics) - old_bytes +
                                          modern_index_bytes(group->topics, topics));
}

enum kafka_error consumer_regex_store(struct modern_member *member, struct coordinator_call *call)
{
    struct modern_group *group = member->group;
    struct resolution *r = call->state;
    struct wire_str pattern = consumer_metadata(member)->subscribed_topic_regex;
    if (!has_result(r, pattern)) {
        return KAFKA_NONE;
    }
    const struct pattern_match *match = r->result;
    r->result = NULL;
    struct wire_str *names = mem_array(match->count, sizeof *names);
    int32_t count = 0;
    for (size_t i = 0; i < match->count; i++) {
        if (match->names[i].matches) {
            names[count++] = match->names[i].text;
        }
    }
    const struct resolved_regex *old = consumer_regex_find(group, pattern);
    if (!admit_matches(group, old, pattern, (struct name_list){names, count})) {
        mem_free(names);
        if (old == NULL) {
            return KAFKA_COORDINATOR_NOT_AVAILABLE;
        }
        count = old->topics.count; /* The members keep their topics until the next refresh. */
        names = mem_dup(old->topics.items, (size_t)count * sizeof *names);
    }
    bool changed =
        old == NULL ? count > 0 : !topic_names_equal(old->topics, (struct name_list){names, count});
    bool is_trigger = changed && old != NULL;
    struct consumer_group_regular_expression_value value = {
        {names, count}, r->version, env_timestamp_ms(group->service->env)};
    struct modern_batch batch = modern_batch_of(group);
    modern_write_record(&batch, consumer_protocol.own_record, pattern, &value);
    mem_free(names);
    if (changed) {
        modern_write_epoch(&batch, group->epoch + 1, group->metadata_hash);
    }
    RETURN_IF_ERROR(modern_append(&batch));
    if (is_trigger) {
        group_events_add(group->base, (struct group_trigger){.kind = TRIGGER_TOPICS_CHANGED});
    }
    return modern_group_check_topics(group, changed);
}
