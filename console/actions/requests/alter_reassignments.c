#include "console/actions/requests/alter_reassignments.h"

#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "console/cluster/admin_client.h"

enum { NO_MAX = 32767, CALLED_OFF = -1 };
enum { GRACE_MS = 2000 }; /* for the answer to a request that ran out of time at the broker */

static int size_of(struct wire_str s)
{
    return s.size > 0 ? (int)s.size : 0;
}

/* One partition's result. */
static void take_result(const struct move *v, struct action_answer *answer, int row,
                        const struct alter_partition_reassignments_response_partition *from,
                        struct err_text *message)
{
    bool fine = from->error_code == KAFKA_NONE;
    answer->done += fine;
    v->failed[row] = !fine;
    if (fine || !action_code_is_told(from->error_code, answer->code)) {
        return;
    }
    const char *words = from->error_message.size > 0 ? from->error_message.data : "";
    answer->code = from->error_code;
    if (v->count == 1) {
        err_set(message, "%.*s", size_of(from->error_message), words);
    } else {
        err_set(message, "%s-%d %.*s", v->plan->rows[row].topic, (int)from->partition_index,
                size_of(from->error_message), words);
    }
}

/* What the cluster's answer says of all of them. Words go to `message`. */
static struct action_answer read_answer(const struct move *v,
                                        const struct alter_partition_reassignments_response *r,
                                        struct err_text *message)
{
    struct action_answer answer = {.why = "", .code = r->error_code};
    int named = 0;
    err_set(message, "%.*s", size_of(r->error_message),
            r->error_message.size > 0 ? r->error_message.data : "");
    answer.message = message->text;
    if (r->error_code != KAFKA_NONE) {
        return answer;
    }
    for (int32_t i = 0; i < r->responses.count; i++) {
        const struct alter_partition_reassignments_response_response *t = &r->responses.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            int row = action_batch_find(v->plan, v->batch, t->name,
                                        t->partitions.items[j].partition_index);
            if (row >= 0) {
                named++;
                take_result(v, &answer, row, &t->partitions.items[j], message);
            }
        }
    }
    answer.failed = v->failed;
    if (named < v->count && answer.code == KAFKA_NONE) {
        answer.code = KAFKA_UNKNOWN_SERVER_ERROR;
        err_set(message, "the answer names %d of %d partitions", named, v->count);
    }
    return answer;
}

static void on_answer(void *ctx, const struct client_answer *from)
{
    struct move *v = ctx;
    struct err_text message;
    struct action_answer answer = {
        .error = from->error, .why = from->why, .not_sent = from->not_sent};
    if (from->error == ERR_NONE) {
        answer = read_answer(v, from->response, &message);
    }
    struct arena arena = v->arena;
    memset(&v->arena, 0, sizeof v->arena);
    v->done(v->ctx, &answer);
    arena_free(&arena);
}

static void add_row(struct move *v, int row)
{
    const struct action_row *r = &v->plan->rows[row];
    struct alter_partition_reassignments_request_topic *topics = v->request.topics.items;
    struct alter_partition_reassignments_request_topic *last =
        v->request.topics.count == 0 ? NULL : &topics[v->request.topics.count - 1];
    if (last == NULL || !wire_str_is(last->name, r->topic)) {
        last = &topics[v->request.topics.count++];
        last->name = wire_str(r->topic);
        last->partitions.items =
            arena_array(&v->arena, (size_t)(v->batch.to - row), sizeof *last->partitions.items);
    }
    struct alter_partition_reassignments_request_partition *p =
        &last->partitions.items[last->partitions.count++];
    p->partition_index = r->partition;
    p->replicas.items = arena_dup(&v->arena, r->to_replicas.ids,
                                  (size_t)r->to_replicas.count * sizeof *p->replicas.items);
    /* Apache Kafka ends no move by another before what the first one added is whole. */
    p->replicas.count = r->to_replicas.count > 0 && !r->moving ? r->to_replicas.count : CALLED_OFF;
    v->count++;
}

void move_send(struct move *v, struct asker *a, const struct action_plan *plan,
               struct action_batch batch,
               void (*done)(void *ctx, const struct action_answer *answer), void *ctx)
{
    ASSERT(batch.from < batch.to && batch.to <= plan->row_count);
    memset(v, 0, sizeof *v);
    v->plan = plan;
    v->batch = batch;
    v->done = done;
    v->ctx = ctx;
    wire_defaults(&wire_alter_partition_reassignments_request, &v->request);
    v->request.timeout_ms = MOVE_TIMEOUT_MS;
    v->request.topics.items =
        arena_array(&v->arena, (size_t)(batch.to - batch.from), sizeof *v->request.topics.items);
    v->failed = arena_array(&v->arena, (size_t)plan->row_count, sizeof *v->failed);
    for (int i = batch.from; i < batch.to; i++) {
        if (action_row_needs(plan, &plan->rows[i], ACTION_PHASE_REPLICAS)) {
            add_row(v, i);
        }
    }
    ASSERT(v->count > 0);
    struct client_request r = client_request_of(WIRE_ALTER_PARTITION_REASSIGNMENTS, &v->request,
                                                MOVE_TIMEOUT_MS + GRACE_MS, on_answer, v);
    r.min_version = 0;
    r.max_version = NO_MAX;
    asker_send(a, cluster_any(), &r);
}

void move_free(struct move *v)
{
    arena_free(&v->arena);
}
