/* Happy path: each round describes the group and then reads its offset. In the first round that
 * finds no member and the expected offset, the new offset is committed.
 *
 * Failure modes: if a member joins just before the commit, the coordinator rejects it, and the
 * rounds go on. They also outlast a change of coordinator. They end if the offset changes or the
 * topic is recreated, at the deadline, or if the outcome of a commit is unknown.
 *
 * OffsetCommit has no condition on the old offset, so one race remains. The round reads offset 798.
 * A consumer joins, commits 900 and leaves, all before the commit of 799 arrives. The group then
 * reads 799 to 899 again. */
#include "console/features/groups/commit_when_empty.h"

#include "common/wire/codec_table.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/reflection.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/engine/admin_request.h"
#include "console/features/groups/committed_offsets.h"
#include "console/features/groups/reset_offsets.h"

enum {
    ROUND_GAP_MS = 100, /* Two requests each, which keeps within POLL_MAX_REQUESTS_PER_S. */
    /* The OffsetFetch versions that take one group, and have an error code for it. */
    MIN_FETCH_VERSION = 2,
    MAX_FETCH_VERSION = 7,
    STABLE_FETCH_VERSION = 7, /* The first that reveals a pending commit (KIP-447). */
    MIN_METADATA_VERSION = 4  /* The first that can forbid the creation of the topic. */
};

struct waiter {
    struct commit_when_empty options;
    struct admin_request *step;
    const struct action_row *row;
    int64_t deadline_ms;
    const void *describe_body;
    struct metadata_request *metadata_body;
    struct offset_fetch_request *fetch_body;
    int members;             /* As of this round; -1 if the group could not be described. */
    char obstacle[TEXT_MAX]; /* Why the latest round did not commit. */
    struct admin_request commit;
    bool may_have_committed;
};

/* Each response has `groups`, with `error_code` and `members`. */
static const int16_t describe_apis[GROUP_TYPE_COUNT] = {
    [GROUP_CLASSIC] = WIRE_DESCRIBE_GROUPS,
    [GROUP_CONSUMER] = WIRE_CONSUMER_GROUP_DESCRIBE,
    [GROUP_STREAMS] = WIRE_STREAMS_GROUP_DESCRIBE};

static void start_round(void *ctx);

static void give_up(struct waiter *w, const char *why, const char *remedy)
{
    if (w->may_have_committed) {
        admin_request_set_error(w->step, KAFKA_REQUEST_TIMED_OUT,
                                wire_str("the coordinator moved during the commit"));
        admin_request_complete(w->step);
        return;
    }
    admin_request_give_up(
        w->step, false, TEXT_FORMAT("Not skipped: %s. %s", TEXT_SAFE(why), w->options.earlier_work),
        remedy);
}

static void end_round(struct waiter *w, const char *obstacle)
{
    int64_t left_ms = w->deadline_ms - clock_ms();
    if (*w->options.stops) {
        give_up(w, "the operator stopped the wait, and the offset has not moved",
                "To skip the records, repeat the command.");
    } else if (left_ms <= 0) {
        give_up(w,
                TEXT_FORMAT("after %s, %s, so the offset has not moved",
                            TEXT_AGE(w->options.wait_ms), obstacle),
                w->members > 0
                    ? "Stop the consumers and repeat the command. One that is killed stays a "
                      "member until its session times out."
                    : "Check the group's coordinator, stop the consumers, and repeat the command.");
    } else {
        text_format(w->step->progress,
                    "%s; stop its consumers unless they exit by themselves (%s left). %s",
                    TEXT_SAFE(obstacle), TEXT_AGE(left_ms), w->options.earlier_work);
        admin_client_defer(w->step->client, ROUND_GAP_MS, start_round, w);
    }
}

static bool has_member_joined(enum kafka_error code)
{
    return code == KAFKA_UNKNOWN_MEMBER_ID || code == KAFKA_REBALANCE_IN_PROGRESS ||
           code == KAFKA_ILLEGAL_GENERATION || code == KAFKA_STALE_MEMBER_EPOCH;
}

static void on_committed(void *ctx, const struct action_response *response)
{
    struct waiter *w = ctx;
    enum kafka_error code = response->code;
    if (response->error != ERR_NONE && response->not_sent) {
        end_round(w, response->why);
    } else if (has_member_joined(code)) {
        w->members = 1;
        end_round(w, "a member joined the group just before the commit");
    } else if (code == KAFKA_NOT_COORDINATOR || code == KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
        /* A coordinator that resigns returns NOT_COORDINATOR for writes that may yet commit. */
        w->may_have_committed |= code == KAFKA_NOT_COORDINATOR;
        end_round(w, "the group's coordinator is moving");
    } else if (code != KAFKA_NONE && !action_error_is_ambiguous(code)) {
        give_up(w,
                TEXT_FORMAT("the commit failed with %s, so the offset has not moved",
                            kafka_error_name(code)),
                reset_offsets_advice(code));
    } else {
        w->step->result = *response;
        admin_request_complete(w->step);
    }
}

/* Returns the only partition of the response, or else one with only an error. */
static struct offset_fetch_response_partition find_offset(const struct offset_fetch_response *r)
{
    enum kafka_error code = r->error_code;
    if (code == KAFKA_NONE && r->topics.count == 1 && r->topics.items->partitions.count == 1) {
        return *r->topics.items->partitions.items;
    }
    return (struct offset_fetch_response_partition){
        .error_code = code != KAFKA_NONE ? code : KAFKA_UNKNOWN_SERVER_ERROR};
}

static void on_offset(void *ctx, const struct client_result *result)
{
    struct waiter *w = ctx;
    struct admin_request *r = w->step;
    if (result->error != ERR_NONE) {
        end_round(w, result->error_message);
        return;
    }
    struct offset_fetch_response_partition p = find_offset(result->response);
    int64_t committed = p.committed_offset < 0 ? MODEL_NONE : p.committed_offset;
    if (p.error_code != KAFKA_NONE) {
        end_round(w,
                  p.error_code == KAFKA_UNSTABLE_OFFSET_COMMIT
                      ? "an open transaction has a commit for the partition"
                      : TEXT_FORMAT("OffsetFetch fails with %s", kafka_error_name(p.error_code)));
    } else if (w->may_have_committed && committed == w->row->after) {
        admin_request_complete(r);
    } else if (committed != w->row->before) {
        give_up(w,
                TEXT_FORMAT("the group's offset has changed from %s to %s",
                            TEXT_NUMBER(w->row->before), TEXT_NUMBER(committed)),
                "The group may process the copied records too. If it is still stuck, repeat the "
                "command.");
    } else if (w->members != 0 || *w->options.stops) {
        end_round(w, w->obstacle);
    } else {
        admin_request_init(&w->commit, r->client, r->plan, r->batch, on_committed, w);
        committed_offsets_send(&w->commit, w->options.group);
    }
}

static const void *adapt_fetch(void *ctx, int16_t version)
{
    struct waiter *w = ctx;
    w->fetch_body->require_stable = version >= STABLE_FETCH_VERSION;
    return w->fetch_body;
}

static void read_offset(struct waiter *w)
{
    struct client_request request =
        client_request_of(WIRE_OFFSET_FETCH, w->fetch_body, ADMIN_TIMEOUT_MS, on_offset, w);
    request.build_body = adapt_fetch;
    request.min_version = MIN_FETCH_VERSION;
    request.max_version = MAX_FETCH_VERSION;
    admin_client_send(w->step->client, cluster_coordinator(w->options.group), &request);
}

/* The group's offset does not reveal a recreated topic: it may be none or 0 in both. The commit
 * names the topic, so it would pass over new records of which there is no copy. A cluster without
 * topic ids (KIP-516) cannot reveal that. */
static void on_topic(void *ctx, const struct client_result *result)
{
    struct waiter *w = ctx;
    const struct metadata_response *r = result->response;
    if (result->error != ERR_NONE) {
        end_round(w, result->error_message);
    } else if (r->topics.count != 1 || r->topics.items->error_code != KAFKA_NONE) {
        end_round(w, TEXT_FORMAT("the cluster does not describe topic %s", w->row->topic));
    } else if (!uuid_equal(&r->topics.items->topic_id, &w->row->topic_id)) {
        give_up(
            w,
            TEXT_FORMAT("topic %s has been recreated, so the offset has not moved", w->row->topic),
            "The copies are of the old topic. Check whether the group is still stuck.");
    } else {
        read_offset(w);
    }
}

static void on_described(void *ctx, const struct client_result *result)
{
    struct waiter *w = ctx;
    w->members = -1;
    if (result->error != ERR_NONE) {
        end_round(w, result->error_message);
        return;
    }
    const struct wire_message *type = wire_api_of(describe_apis[w->options.type])->response;
    struct wire_value groups =
        wire_value_field(wire_value_view(type, wire_message_max(type), result->response), "groups");
    if (wire_value_count(groups) != 1) {
        end_round(w, "the coordinator does not describe the group");
        return;
    }
    struct wire_value group = wire_value_item(groups, 0);
    enum kafka_error code = *(const enum kafka_error *)wire_value_field(group, "error_code").at;
    /* A group that has changed its type is not found. The coordinator then still rejects a commit
     * while there are members. */
    if (code != KAFKA_NONE && code != KAFKA_GROUP_ID_NOT_FOUND) {
        end_round(w, TEXT_FORMAT("describing the group fails with %s", kafka_error_name(code)));
        return;
    }
    w->members = wire_value_count(wire_value_field(group, "members"));
    text_format(w->obstacle, "group %.100s still has %d member%s", w->options.group, w->members,
                text_plural(w->members));
    struct client_request request =
        client_request_of(WIRE_METADATA, w->metadata_body, ADMIN_TIMEOUT_MS, on_topic, w);
    request.min_version = MIN_METADATA_VERSION;
    admin_client_send(w->step->client, cluster_any(), &request);
}

static void start_round(void *ctx)
{
    struct waiter *w = ctx;
    struct client_request request = client_request_of(
        describe_apis[w->options.type], w->describe_body, ADMIN_TIMEOUT_MS, on_described, w);
    admin_client_send(w->step->client, cluster_coordinator(w->options.group), &request);
}

static const void *build_describe(struct admin_request *r, int16_t api_key, const char *group)
{
    const struct wire_message *type = wire_api_of(api_key)->request;
    void *body = arena_alloc(&r->arena, type->body.size_bytes);
    struct wire_str id = wire_str(group);
    struct wire_value request = wire_value_of(type, wire_message_max(type), body);
    wire_defaults(type, body);
    wire_value_set_items(
        wire_value_field(request, api_key == WIRE_DESCRIBE_GROUPS ? "groups" : "group_ids"),
        arena_dup(&r->arena, &id, sizeof id), 1);
    return body;
}

static struct metadata_request *build_metadata(struct admin_request *r, const char *topic)
{
    ADMIN_BODY(r, metadata_request, body);
    ADMIN_ARRAY(r, body->topics, 1)->name = wire_str(topic);
    body->allow_auto_topic_creation = false;
    return body;
}

static struct offset_fetch_request *build_fetch(struct admin_request *r, const char *group,
                                                const struct action_row *row)
{
    ADMIN_BODY(r, offset_fetch_request, body);
    struct offset_fetch_request_topic *t = ADMIN_ARRAY(r, body->topics, 1);
    body->group_id = wire_str(group);
    t->name = wire_str(row->topic);
    *ADMIN_ARRAY(r, t->partition_indexes, 1) = row->partition;
    return body;
}

static void release_waiter(void *data)
{
    struct waiter *w = data;
    admin_request_free(&w->commit);
}

void commit_when_empty_start(struct admin_request *r, const struct commit_when_empty *options)
{
    ASSERT(r->plan->row_count == 1 && describe_apis[options->type] != 0);
    struct waiter waiter = {.options = *options,
                            .step = r,
                            .row = r->plan->rows,
                            .deadline_ms = clock_ms() + options->wait_ms,
                            .describe_body =
                                build_describe(r, describe_apis[options->type], options->group),
                            .metadata_body = build_metadata(r, r->plan->rows->topic),
                            .fetch_body = build_fetch(r, options->group, r->plan->rows)};
    r->data = arena_dup(&r->arena, &waiter, sizeof waiter);
    r->release = release_waiter;
    start_round(r->data);
}
