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

#include "common/wire/kafka_error.h"
#include "console/base/clock.h"
#include "console/client/admin/groups.h"
#include "console/client/admin/topics.h"
#include "console/client/admin_client.h"
#include "console/core/engine/admin_request.h"
#include "console/features/groups/committed_offsets.h"
#include "console/features/groups/reset_offsets.h"

enum { ROUND_GAP_MS = 100 }; /* Two requests each, which keeps within POLL_MAX_REQUESTS_PER_S. */

struct waiter {
    struct commit_when_empty options;
    struct admin_request *step;
    const struct action_row *row;
    int64_t deadline_ms;
    struct arena round;      /* Holds the questions of this round. */
    int members;             /* As of this round; -1 if the group could not be described. */
    char obstacle[TEXT_MAX]; /* Why the latest round did not commit. */
    struct admin_request commit;
    bool may_have_committed;
};

static void start_round(void *ctx);

static void give_up(struct waiter *w, const char *why, const char *remedy)
{
    if (w->may_have_committed) {
        admin_request_set_error(w->step, KAFKA_REQUEST_TIMED_OUT,
                                "the coordinator moved during the commit");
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

/* The next step of a round is `done`. */
static struct admin ask(struct waiter *w,
                        void (*done)(void *ctx, const struct admin_result *result))
{
    return (struct admin){w->step->client, &w->round, ADMIN_TIMEOUT_MS, .done = done, .ctx = w};
}

static void on_offset(void *ctx, const struct admin_result *result)
{
    struct waiter *w = ctx;
    struct admin_request *r = w->step;
    if (result->error != ERR_NONE) {
        end_round(w, result->message);
        return;
    }
    struct admin_entry p = admin_entry_at(result, 0);
    int64_t committed = p.offset < 0 ? MODEL_NONE : p.offset;
    if (p.code != KAFKA_NONE) {
        end_round(w, p.code == KAFKA_UNSTABLE_OFFSET_COMMIT
                         ? "an open transaction has a commit for the partition"
                         : TEXT_FORMAT("OffsetFetch fails with %s", kafka_error_name(p.code)));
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

/* The group's offset does not reveal a recreated topic: it may be none or 0 in both. The commit
 * names the topic, so it would pass over new records of which there is no copy. A cluster without
 * topic ids (KIP-516) cannot reveal that. */
static void on_topic(void *ctx, const struct admin_result *result)
{
    struct waiter *w = ctx;
    const struct admin_topic *t =
        admin_find_topic((const struct admin_metadata *)result, w->row->topic);
    if (result->error != ERR_NONE) {
        end_round(w, result->message);
    } else if (t == NULL || t->code != KAFKA_NONE) {
        end_round(w, TEXT_FORMAT("the cluster does not describe topic %s", w->row->topic));
    } else if (!uuid_equal(&t->id, &w->row->topic_id)) {
        give_up(
            w,
            TEXT_FORMAT("topic %s has been recreated, so the offset has not moved", w->row->topic),
            "The copies are of the old topic. Check whether the group is still stuck.");
    } else {
        admin_fetch_stable_offset(ask(w, on_offset), w->options.group, w->row->topic,
                                  w->row->partition);
    }
}

static void on_described(void *ctx, const struct admin_result *result)
{
    struct waiter *w = ctx;
    w->members = -1;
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
    w->members = ((const struct admin_group *)result)->member_count;
    text_format(w->obstacle, "group %.100s still has %d member%s", w->options.group, w->members,
                text_plural(w->members));
    admin_describe_topics(ask(w, on_topic), &w->row->topic, 1, (struct admin_topic_query){});
}

static void start_round(void *ctx)
{
    struct waiter *w = ctx;
    arena_free(&w->round);
    admin_describe_group(ask(w, on_described), w->options.group,
                         w->options.type == GROUP_CLASSIC    ? ADMIN_CLASSIC_GROUP
                         : w->options.type == GROUP_CONSUMER ? ADMIN_CONSUMER_GROUP
                                                             : ADMIN_STREAMS_GROUP);
}

static void release_waiter(void *data)
{
    struct waiter *w = data;
    admin_request_free(&w->commit);
    arena_free(&w->round);
}

void commit_when_empty_start(struct admin_request *r, const struct commit_when_empty *options)
{
    ASSERT(r->plan->row_count == 1 && options->type != GROUP_SHARE);
    struct waiter waiter = {.options = *options,
                            .step = r,
                            .row = r->plan->rows,
                            .deadline_ms = clock_ms() + options->wait_ms};
    r->data = arena_dup(&r->arena, &waiter, sizeof waiter);
    r->release = release_waiter;
    start_round(r->data);
}
