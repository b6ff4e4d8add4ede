#include "console/actions/requests/elect_leaders.h"

#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "console/cluster/admin_client.h"

enum { PREFERRED = 0, UNCLEAN = 1, NO_MAX = 32767 };
enum { GRACE_MS = 2000 }; /* for the answer to a request that ran out of time at the broker */

/* One partition's result. */
static void take_result(const struct elect *e, struct action_answer *answer, int row,
                        const struct elect_leaders_response_partition_result *from,
                        struct err_text *message)
{
    /* Among many, or where it was put first just now, somebody was faster. */
    bool may_lead = e->count > 1 || e->plan->follows;
    bool fine = from->error_code == KAFKA_NONE ||
                (may_lead && from->error_code == KAFKA_ELECTION_NOT_NEEDED);
    answer->done += fine;
    e->failed[row] = !fine;
    if (fine || !action_code_is_told(from->error_code, answer->code)) {
        return;
    }
    int size = from->error_message.size > 0 ? (int)from->error_message.size : 0;
    const char *words = size > 0 ? from->error_message.data : "";
    answer->code = from->error_code;
    if (e->count == 1) {
        err_set(message, "%.*s", size, words);
    } else {
        err_set(message, "%s-%d %.*s", e->plan->rows[row].topic, (int)from->partition_id, size,
                words);
    }
}

/* What the cluster's answer says of all of them. Words go to `message`. */
static struct action_answer
read_answer(const struct elect *e, const struct elect_leaders_response *r, struct err_text *message)
{
    struct action_answer answer = {.why = "", .code = r->error_code};
    int named = 0;
    err_set(message, "%s", "");
    answer.message = message->text;
    if (r->error_code != KAFKA_NONE) {
        return answer;
    }
    for (int32_t i = 0; i < r->replica_election_results.count; i++) {
        const struct elect_leaders_response_replica_election_result *t =
            &r->replica_election_results.items[i];
        for (int32_t j = 0; j < t->partition_result.count; j++) {
            int row = action_batch_find(e->plan, e->batch, t->topic,
                                        t->partition_result.items[j].partition_id);
            if (row >= 0) {
                named++;
                take_result(e, &answer, row, &t->partition_result.items[j], message);
            }
        }
    }
    answer.failed = e->failed;
    if (named < e->count && answer.code == KAFKA_NONE) {
        answer.code = KAFKA_UNKNOWN_SERVER_ERROR;
        err_set(message, "the answer names %d of %d partitions", named, e->count);
    }
    return answer;
}

static void on_answer(void *ctx, const struct client_answer *from)
{
    struct elect *e = ctx;
    struct err_text message;
    struct action_answer answer = {
        .error = from->error, .why = from->why, .not_sent = from->not_sent};
    if (from->error == ERR_NONE) {
        answer = read_answer(e, from->response, &message);
    }
    struct arena arena = e->arena;
    memset(&e->arena, 0, sizeof e->arena);
    e->done(e->ctx, &answer);
    arena_free(&arena);
}

static void add_row(struct elect *e, int row)
{
    const struct action_row *r = &e->plan->rows[row];
    struct elect_leaders_request_topic_partition *last =
        e->request.topic_partitions.count == 0
            ? NULL
            : &e->request.topic_partitions.items[e->request.topic_partitions.count - 1];
    if (last == NULL || !wire_str_is(last->topic, r->topic)) {
        last = &e->request.topic_partitions.items[e->request.topic_partitions.count++];
        last->topic = wire_str(r->topic);
        last->partitions.items =
            arena_array(&e->arena, (size_t)(e->batch.to - row), sizeof *last->partitions.items);
    }
    last->partitions.items[last->partitions.count++] = r->partition;
    e->count++;
}

void elect_send(struct elect *e, struct asker *a, const struct action_plan *plan,
                struct action_batch batch,
                void (*done)(void *ctx, const struct action_answer *answer), void *ctx)
{
    ASSERT(batch.from < batch.to && batch.to <= plan->row_count);
    memset(e, 0, sizeof *e);
    e->plan = plan;
    e->batch = batch;
    e->done = done;
    e->ctx = ctx;
    wire_defaults(&wire_elect_leaders_request, &e->request);
    e->request.election_type = plan->unclean ? UNCLEAN : PREFERRED;
    e->request.timeout_ms = ELECT_TIMEOUT_MS;
    e->request.topic_partitions.items = arena_array(&e->arena, (size_t)(batch.to - batch.from),
                                                    sizeof *e->request.topic_partitions.items);
    e->failed = arena_array(&e->arena, (size_t)plan->row_count, sizeof *e->failed);
    for (int i = batch.from; i < batch.to; i++) {
        if (action_row_needs(plan, &plan->rows[i], ACTION_PHASE_LEADERS)) {
            add_row(e, i);
        }
    }
    ASSERT(e->count > 0);
    struct client_request r = client_request_of(WIRE_ELECT_LEADERS, &e->request,
                                                ELECT_TIMEOUT_MS + GRACE_MS, on_answer, e);
    r.min_version = plan->unclean ? 1 : 0; /* which knows only preferred elections */
    r.max_version = NO_MAX;
    asker_send(a, cluster_any(), &r);
}

void elect_free(struct elect *e)
{
    arena_free(&e->arena);
}
