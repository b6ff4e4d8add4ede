/* Happy path: each round asks the coordinator to pause the group, or only for its state, and learns
 * its offsets. The first round that finds the group ready commits, on the condition that those
 * offsets have not changed (ResetOffsets). A coordinator without that API is asked for the members,
 * the topics and the offsets in turn, and gets an OffsetCommit once there is no member.
 *
 * Failure modes: if a member joins just before the commit, the coordinator rejects it, and the
 * rounds go on. They also outlast a change of coordinator. They end if an offset changes or a topic
 * is recreated, at the deadline, or if the outcome of a commit is unknown. The group then resumes.
 *
 * OffsetCommit has no condition on the old offset, so one race remains there. The round reads
 * offset 798. A consumer joins, commits 900 and leaves, all before the commit of 799 arrives. The
 * group then reads 799 to 899 again. */
#include "console/features/groups/commit_when_ready.h"

#include "common/wire/kafka_error.h"
#include "common/wire/reset_step.h"
#include "console/base/clock.h"
#include "console/client/admin/groups.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/topics.h"
#include "console/client/admin_client.h"
#include "console/client/config/cluster_context.h"
#include "console/core/engine/admin_request.h"
#include "console/features/groups/committed_offsets.h"

enum {
    ROUND_GAP_MS = 100, /* Three requests each, which keeps within POLL_MAX_REQUESTS_PER_S. */
    /* A consumer that is killed when the wait begins leaves after session.timeout.ms, 45 s. */
    STOP_WAIT_MS = 120'000,
    /* A consumer that hangs is removed after max.poll.interval.ms, five minutes. */
    PAUSE_WAIT_MS = 360'000
};

struct waiter {
    struct commit_when_ready options;
    struct admin_request *step;
    const struct action *action;
    int64_t started_ms;
    struct arena round; /* Holds the questions of this round. */
    /* The plan as it is sent. Each row's `before` is the offset that the latest round has read. */
    struct action_plan sent;
    bool is_ready;           /* No consumer could change an offset in this round. */
    bool is_pausing;         /* The coordinator is pausing the group. */
    bool has_consumers;      /* They must stop, as of this round. */
    char obstacle[TEXT_MAX]; /* Why the group is not ready. */
    struct admin_request commit;
    /* The offsets from before a commit whose outcome is unknown, or NULL. */
    const struct action_row *doubted_rows;
    char failure[TEXT_MAX]; /* These two are set if the step has given up. */
    const char *remedy;
};

static void start_round(void *ctx);

/* The next step of a round is `done`. */
static struct admin ask(struct waiter *w,
                        void (*done)(void *ctx, const struct admin_result *result))
{
    return (struct admin){w->step->client, &w->round, ADMIN_TIMEOUT_MS, .done = done, .ctx = w};
}

static void send_step(struct waiter *w, enum reset_step step,
                      void (*done)(void *ctx, const struct admin_result *result))
{
    struct admin admin = ask(w, done);
    struct reset_offsets_request request = {.group_id = wire_str(w->action->spec.group),
                                            .step = (int8_t)step};
    FOR_EACH(row, w->sent.rows, w->sent.row_count) {
        if (row == w->sent.rows || !str_equal(row[-1].topic, row->topic)) {
            *PUSH_ITEM(&w->round, request.topics) = (struct reset_offsets_request_topic){
                .name = wire_str(row->topic), .topic_id = row->topic_id};
        }
        *PUSH_ITEM(&w->round, request.topics.items[request.topics.count - 1].partitions) =
            (struct reset_offsets_request_partition){row->partition, row->after,
                                                     row->before == MODEL_NONE ? -1 : row->before};
    }
    admin.validate_only = step == RESET_STEP_PAUSE && !w->options.may_pause;
    admin_reset_offsets(admin, request);
}

static void finish(void *ctx, UNUSED const struct admin_result *result)
{
    struct waiter *w = ctx;
    if (w->remedy == NULL) {
        admin_request_complete(w->step);
    } else if (w->doubted_rows != NULL) {
        admin_request_set_error(w->step, KAFKA_REQUEST_TIMED_OUT,
                                "the coordinator moved during the commit");
        admin_request_complete(w->step);
    } else {
        admin_request_give_up(w->step, false, w->failure, w->remedy);
    }
}

/* If the request fails, the pause still ends by itself. */
static void resume_and_finish(struct waiter *w)
{
    if (w->is_pausing) {
        send_step(w, RESET_STEP_RESUME, finish);
    } else {
        finish(w, NULL);
    }
}

/* `remedy` must be static. */
static void give_up(struct waiter *w, const char *why, const char *remedy)
{
    text_format(w->failure, "%s: %s.%s%s", w->options.refusal, TEXT_SAFE(why),
                w->options.earlier_work[0] != '\0' ? " " : "", w->options.earlier_work);
    w->remedy = remedy;
    resume_and_finish(w);
}

static const char *describe_no_effect(const struct waiter *w)
{
    return w->sent.row_count == 1 ? "the offset has not moved" : "the offsets have not moved";
}

static void end_round(struct waiter *w, const char *obstacle)
{
    int64_t wait_ms = w->action->host->wait_ms > 0 ? w->action->host->wait_ms
                      : w->is_pausing              ? PAUSE_WAIT_MS
                                                   : STOP_WAIT_MS;
    int64_t left_ms = w->started_ms + wait_ms - clock_ms();
    if (w->action->stop) {
        give_up(w, TEXT_FORMAT("the operator stopped the wait, and %s", describe_no_effect(w)),
                "To go on, repeat the command.");
    } else if (left_ms <= 0) {
        give_up(
            w,
            TEXT_FORMAT("after %s, %s, so %s", TEXT_AGE(wait_ms), obstacle, describe_no_effect(w)),
            w->is_pausing ? "The group goes on. Repeat the command with a longer --timeout, or "
                            "stop a consumer that hangs."
            : w->has_consumers
                ? "Stop the consumers and repeat the command. One that is killed stays a "
                  "member until its session times out."
                : "Check the group's coordinator, stop the consumers, and repeat the command.");
    } else {
        text_format(w->step->progress, "%s%s%s (%s left). %s",
                    w->is_pausing ? "pausing the group: " : "", TEXT_SAFE(obstacle),
                    w->is_pausing ? "" : "; stop its consumers unless they exit by themselves",
                    TEXT_AGE(left_ms), w->options.earlier_work);
        admin_client_defer(w->step->client, ROUND_GAP_MS, start_round, w);
    }
}

/* `topic` is NULL if it is not known which of several. */
static void give_up_on_topic(struct waiter *w, const char *topic)
{
    give_up(w,
            TEXT_FORMAT("%s%s has been deleted or recreated, so %s",
                        topic != NULL ? "topic " : "a topic", text_or(topic, ""),
                        describe_no_effect(w)),
            "The command was planned for the old topic. Check the group, and repeat it if needed.");
}

/* The commit */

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
        w->has_consumers = true;
        end_round(w, "a member joined the group just before the commit");
    } else if (code == KAFKA_NOT_COORDINATOR || code == KAFKA_COORDINATOR_LOAD_IN_PROGRESS) {
        /* A coordinator that resigns returns NOT_COORDINATOR for writes that may yet commit. */
        if (code == KAFKA_NOT_COORDINATOR && w->doubted_rows == NULL) {
            w->doubted_rows = arena_dup(&w->step->arena, w->sent.rows,
                                        (size_t)w->sent.row_count * sizeof *w->sent.rows);
        }
        end_round(w, "the group's coordinator is moving");
    } else if (code != KAFKA_NONE && !action_error_is_ambiguous(code) && response->done == 0) {
        give_up(w,
                TEXT_FORMAT("the commit failed with %s, so %s", kafka_error_name(code),
                            describe_no_effect(w)),
                committed_offsets_advice(code));
    } else {
        /* The flags of `response` are for the rows that were sent. */
        for (int i = 0; response->failed != NULL && i < w->sent.row_count; i++) {
            const struct action_row *planned = w->sent.rows[i].data;
            w->step->failed[planned - w->step->plan->rows] = response->failed[i];
        }
        w->step->result = *response;
        w->step->result.failed = response->failed != NULL ? w->step->failed : NULL;
        admin_request_complete(w->step);
    }
}

static void on_stored(void *ctx, const struct admin_result *result)
{
    const struct reset_offsets_response *response = result->response;
    if (!admin_failed(result) && response->state != RESET_STATE_READY) {
        end_round(ctx, result->message);
        return;
    }
    on_committed(ctx, &(struct action_response){.error = result->error,
                                                .why = result->message,
                                                .not_sent = result->not_sent,
                                                .code = action_map_coordinator_error(result->code),
                                                .message = result->message});
}

static bool accepts_offset(const struct waiter *w, int index)
{
    const struct action_row *planned = w->sent.rows[index].data;
    int64_t offset = w->sent.rows[index].before;
    if (w->doubted_rows != NULL) {
        return offset == w->doubted_rows[index].before;
    }
    /* The preview has shown where the group starts in a new partition, which is not a commit. */
    return planned->rewrites || offset == planned->before || offset == MODEL_NONE ||
           (w->options.accepts_progress && w->is_pausing && offset > planned->before &&
            offset < planned->after);
}

static bool has_doubted_commit_landed(const struct waiter *w)
{
    return w->doubted_rows != NULL &&
           ARRAY_ALL(row, w->sent.rows, w->sent.row_count, row->before == row->after) &&
           (w->is_ready ||
            ARRAY_ANY(row, w->doubted_rows, w->sent.row_count, row->before != row->after));
}

/* Ends a round that has read the offsets. */
static void judge_offsets(struct waiter *w, bool is_conditional)
{
    int changed = FIND_INDEX(i, w->sent.row_count, !accepts_offset(w, i));
    if (has_doubted_commit_landed(w)) {
        resume_and_finish(w);
        return;
    }
    if (changed >= 0) {
        const struct action_row *row = &w->sent.rows[changed];
        const struct action_row *planned = row->data;
        give_up(w,
                TEXT_FORMAT("in %s-%d, the group's offset has changed from %s to %s", row->topic,
                            (int)row->partition, TEXT_NUMBER(planned->before),
                            TEXT_NUMBER(row->before)),
                "The group has moved on since the preview. Check it, and repeat the command if "
                "that is still needed.");
        return;
    }
    if (!w->is_ready || w->action->stop) {
        end_round(w, w->obstacle);
        return;
    }
    FOR_EACH_MUTABLE(row, w->sent.rows, w->options.only_advances ? w->sent.row_count : 0) {
        const struct action_row *planned = row->data;
        row->after =
            planned->before <= planned->after ? MAX(row->before, planned->after) : planned->after;
    }
    if (is_conditional) {
        send_step(w, RESET_STEP_STORE, on_stored);
        return;
    }
    admin_request_init(&w->commit, w->step->client, &w->sent,
                       (struct action_batch){ACTION_PHASE_OFFSETS, 0, w->sent.row_count},
                       on_committed, w);
    committed_offsets_send(&w->commit, w->action->spec.group);
}

/* A round with Kafka's APIs */

DEFINE_ORDER(by_partition, struct action_row, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition))

static void on_offsets(void *ctx, const struct admin_result *result)
{
    struct waiter *w = ctx;
    enum kafka_error code = admin_first_failure(result).code;
    if (result->error != ERR_NONE) {
        end_round(w, result->message);
        return;
    }
    if (code != KAFKA_NONE || result->entries.count != w->sent.row_count) {
        end_round(w, code == KAFKA_UNSTABLE_OFFSET_COMMIT
                         ? "an open transaction has a commit for the partition"
                         : TEXT_FORMAT("OffsetFetch fails with %s", kafka_error_name(code)));
        return;
    }
    FOR_EACH_ITEM(entry, result->entries) {
        struct action_row key = {.topic = entry->name, .partition = entry->partition};
        struct action_row *row = ARRAY_SEARCH(&key, w->sent.rows, w->sent.row_count, by_partition);
        if (row != NULL) {
            row->before = entry->offset < 0 ? MODEL_NONE : entry->offset;
        }
    }
    judge_offsets(w, false);
}

/* The group's offset does not reveal a recreated topic: it may be none or 0 in both. The commit
 * names the topic, so it would pass over new records that the preview has not counted. A cluster
 * without topic ids (KIP-516) cannot reveal that. */
static void on_topics(void *ctx, const struct admin_result *result)
{
    struct waiter *w = ctx;
    struct admin_partitions partitions = {};
    const struct admin_topic *t = NULL;
    if (result->error != ERR_NONE) {
        end_round(w, result->message);
        return;
    }
    FOR_EACH(row, w->sent.rows, w->sent.row_count) {
        if (t == NULL || !str_equal(row[-1].topic, row->topic)) {
            t = admin_find_topic((const struct admin_metadata *)result, row->topic);
        }
        if (t == NULL || t->code != KAFKA_NONE) {
            end_round(w, TEXT_FORMAT("the cluster does not describe topic %s", row->topic));
            return;
        }
        if (!uuid_equal(&t->id, &row->topic_id)) {
            give_up_on_topic(w, row->topic);
            return;
        }
        ADMIN_ADD_PARTITION(&w->round, partitions, row->topic, row->partition);
    }
    admin_fetch_stable_offsets(ask(w, on_offsets), w->action->spec.group, partitions);
}

static void on_described(void *ctx, const struct admin_result *result)
{
    struct waiter *w = ctx;
    if (result->error != ERR_NONE) {
        end_round(w, result->message);
        return;
    }
    if (result->entries.count != 1) {
        end_round(w, "the coordinator does not describe the group");
        return;
    }
    enum kafka_error code = result->entries.items->code;
    /* A group that has changed its type is not found. The coordinator then still rejects a commit
     * while there are members. */
    if (code != KAFKA_NONE && code != KAFKA_GROUP_ID_NOT_FOUND) {
        end_round(w, TEXT_FORMAT("describing the group fails with %s", kafka_error_name(code)));
        return;
    }
    int members = ((const struct admin_group *)result)->member_count;
    w->is_ready = members == 0;
    w->has_consumers = members > 0;
    text_format(w->obstacle, "group %.100s still has %d member%s", w->action->spec.group, members,
                text_plural(members));
    const char **topics = arena_array(&w->round, (size_t)w->sent.row_count, sizeof *topics);
    int count = 0;
    for (int i = 0; i < w->sent.row_count; i += action_rows_of_topic(&w->sent, i)) {
        topics[count++] = w->sent.rows[i].topic;
    }
    admin_describe_topics(ask(w, on_topics), topics, count, (struct admin_topic_query){});
}

static void describe_group(struct waiter *w)
{
    w->is_pausing = false;
    admin_describe_group(ask(w, on_described), w->action->spec.group,
                         w->options.type == GROUP_CLASSIC    ? ADMIN_CLASSIC_GROUP
                         : w->options.type == GROUP_CONSUMER ? ADMIN_CONSUMER_GROUP
                                                             : ADMIN_STREAMS_GROUP);
}

/* A round with ResetOffsets */

static void on_state(void *ctx, const struct admin_result *result)
{
    struct waiter *w = ctx;
    const struct reset_offsets_response *response = result->response;
    if (result->error == ERR_UNSUPPORTED) {
        describe_group(w);
    } else if (result->code == KAFKA_UNKNOWN_TOPIC_ID) {
        bool has_one_topic = action_rows_of_topic(&w->sent, 0) == w->sent.row_count;
        give_up_on_topic(w, has_one_topic ? w->sent.rows->topic : NULL);
    } else if (result->error == ERR_NONE && result->code != KAFKA_NONE &&
               !kafka_error_retriable(result->code)) {
        give_up(w,
                TEXT_FORMAT("the coordinator refuses with %s, so %s",
                            kafka_error_name(result->code), describe_no_effect(w)),
                committed_offsets_advice(result->code));
    } else if (admin_failed(result)) {
        end_round(w, admin_why(result));
    } else if (response->offsets.count != w->sent.row_count) {
        end_round(w, "the coordinator does not list the group's offsets");
    } else {
        w->is_ready = response->state == RESET_STATE_READY;
        w->is_pausing = w->options.may_pause && response->state != RESET_STATE_MUST_STOP;
        w->has_consumers = !w->is_ready;
        bool is_plain_wait = !w->options.may_pause && response->state == RESET_STATE_RUNNING;
        text_format(w->obstacle, "%s",
                    is_plain_wait ? "the group still has members, or an open transaction"
                                  : result->message);
        for (int i = 0; i < w->sent.row_count; i++) {
            int64_t offset = response->offsets.items[i];
            w->sent.rows[i].before = offset < 0 ? MODEL_NONE : offset;
        }
        judge_offsets(w, true);
    }
}

static void start_round(void *ctx)
{
    struct waiter *w = ctx;
    arena_free(&w->round);
    w->is_ready = w->has_consumers = false;
    if (w->action->host->target->standard_apis ||
        committed_offsets_any(w->step->plan, committed_offsets_deletes)) {
        describe_group(w);
    } else {
        send_step(w, RESET_STEP_PAUSE, on_state);
    }
}

static void release_waiter(void *data)
{
    struct waiter *w = data;
    admin_request_free(&w->commit);
    arena_free(&w->round);
}

void commit_when_ready_start(struct admin_request *r, const struct action *a,
                             const struct commit_when_ready *options)
{
    ASSERT(options->type != GROUP_SHARE);
    struct waiter *w = arena_alloc(&r->arena, sizeof *w);
    *w = (struct waiter){.options = *options, .step = r, .action = a, .started_ms = clock_ms()};
    w->sent.phases = r->plan->phases;
    w->sent.rows = arena_array(&r->arena, (size_t)r->plan->row_count, sizeof *w->sent.rows);
    FOR_EACH(row, r->plan->rows, r->plan->row_count) {
        if (committed_offsets_sets(row) || committed_offsets_deletes(row)) {
            struct action_row *copy = &w->sent.rows[w->sent.row_count++];
            *copy = *row;
            copy->rewrites = row->after != MODEL_NONE;
            copy->data = row;
        }
    }
    ASSERT(w->sent.row_count > 0);
    r->data = w;
    r->release = release_waiter;
    start_round(w);
}
