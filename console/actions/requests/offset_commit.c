#include "console/actions/requests/offset_commit.h"

#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "console/cluster/admin_client.h"

enum {
    BY_NAME_MAX = 9, /* later versions name topics by id */
    NO_GENERATION = -1
};

/* What an answer says of its partitions, one after the other. */
struct tally {
    struct action_answer answer;
    struct err_text *message;
    int answered;
};

static struct tally tally_of(int16_t code, struct err_text *message)
{
    err_set(message, "%s", "");
    return (struct tally){.answer = {.why = "", .code = code, .message = message->text},
                          .message = message};
}

static void count(struct tally *t, struct wire_str topic, int32_t partition, int16_t code)
{
    code = action_code_of_coordinator(code);
    t->answered++;
    t->answer.done += code == KAFKA_NONE;
    if (action_code_is_told(code, t->answer.code)) {
        t->answer.code = code;
        err_set(t->message, "%.*s-%d", topic.size > 0 ? (int)topic.size : 0,
                topic.size > 0 ? topic.data : "", (int)partition);
    }
}

static struct action_answer conclude(struct tally *t, const struct reset *r)
{
    if (t->answered != r->count && t->answer.code == KAFKA_NONE) {
        t->answer.code = KAFKA_UNKNOWN_SERVER_ERROR;
        err_set(t->message, "the answer names %d of %d partitions", t->answered, r->count);
    }
    return t->answer;
}

/* What the coordinator's answer says of all of them. Words go to `message`. */
static struct action_answer read_committed(const struct reset *r,
                                           const struct offset_commit_response *from,
                                           struct err_text *message)
{
    struct tally tally = tally_of(KAFKA_NONE, message);
    for (int32_t i = 0; i < from->topics.count; i++) {
        const struct offset_commit_response_topic *t = &from->topics.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            count(&tally, t->name, t->partitions.items[j].partition_index,
                  t->partitions.items[j].error_code);
        }
    }
    return conclude(&tally, r);
}

static struct action_answer read_deleted(const struct reset *r,
                                         const struct offset_delete_response *from,
                                         struct err_text *message)
{
    struct tally tally = tally_of(action_code_of_coordinator(from->error_code), message);
    for (int32_t i = 0; i < from->topics.count; i++) {
        const struct offset_delete_response_topic *t = &from->topics.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            count(&tally, t->name, t->partitions.items[j].partition_index,
                  t->partitions.items[j].error_code);
        }
    }
    return conclude(&tally, r);
}

static void on_answer(void *ctx, const struct client_answer *from)
{
    struct reset *r = ctx;
    struct err_text message;
    struct action_answer answer = {
        .error = from->error, .why = from->why, .not_sent = from->not_sent};
    if (from->error == ERR_NONE && r->deletes) {
        answer = read_deleted(r, from->response, &message);
    } else if (from->error == ERR_NONE) {
        answer = read_committed(r, from->response, &message);
    } else if (from->kafka_error != KAFKA_NONE) { /* of the search for the coordinator */
        answer = (struct action_answer){.why = "", .code = from->kafka_error};
    }
    reset_free(r);
    r->done(r->ctx, &answer);
}

static void add_row(struct reset *r, const struct action_plan *plan, int i)
{
    const struct action_row *row = &plan->rows[i];
    struct offset_commit_request_topic *t = r->request.topics.items;
    struct offset_commit_request_topic *last =
        r->request.topics.count == 0 ? NULL : &t[r->request.topics.count - 1];
    if (last == NULL || !wire_str_is(last->name, row->topic)) {
        last = &t[r->request.topics.count++];
        last->name = wire_str(arena_strdup(&r->arena, row->topic));
        last->partitions.items = arena_array(&r->arena, (size_t)action_rows_of_topic(plan, i),
                                             sizeof *last->partitions.items);
    }
    struct offset_commit_request_partition *p = &last->partitions.items[last->partitions.count++];
    p->partition_index = row->partition;
    p->committed_offset = row->after;
    p->committed_leader_epoch = -1;
    p->committed_metadata = wire_str("");
    r->count++;
}

static void send_commit(struct reset *r, struct asker *a, const char *group,
                        const struct action_plan *plan)
{
    wire_defaults(&wire_offset_commit_request, &r->request);
    r->request.group_id = wire_str(arena_strdup(&r->arena, group));
    r->request.generation_id_or_member_epoch = NO_GENERATION;
    r->request.member_id = wire_str("");
    r->request.topics.items =
        arena_array(&r->arena, (size_t)plan->row_count, sizeof *r->request.topics.items);
    for (int i = 0; i < plan->row_count; i++) {
        if (plan->rows[i].before != plan->rows[i].after) {
            add_row(r, plan, i);
        }
    }
    struct client_request request =
        client_request_of(WIRE_OFFSET_COMMIT, &r->request, RESET_TIMEOUT_MS, on_answer, r);
    request.min_version = 2;
    request.max_version = BY_NAME_MAX;
    asker_send(a, cluster_coordinator(group), &request);
}

static void send_delete(struct reset *r, struct asker *a, const char *group,
                        const struct action_plan *plan)
{
    struct offset_delete_request *q = arena_alloc(&r->arena, sizeof *q);
    wire_defaults(&wire_offset_delete_request, q);
    q->group_id = wire_str(arena_strdup(&r->arena, group));
    q->topics.items = arena_array(&r->arena, (size_t)plan->row_count, sizeof *q->topics.items);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        struct offset_delete_request_topic *t =
            q->topics.count == 0 ? NULL : &q->topics.items[q->topics.count - 1];
        if (row->before == row->after) {
            continue;
        }
        if (t == NULL || !wire_str_is(t->name, row->topic)) {
            t = &q->topics.items[q->topics.count++];
            t->name = wire_str(arena_strdup(&r->arena, row->topic));
            t->partitions.items = arena_array(&r->arena, (size_t)action_rows_of_topic(plan, i),
                                              sizeof *t->partitions.items);
        }
        t->partitions.items[t->partitions.count++].partition_index = row->partition;
        r->count++;
    }
    struct client_request request =
        client_request_of(WIRE_OFFSET_DELETE, q, RESET_TIMEOUT_MS, on_answer, r);
    asker_send(a, cluster_coordinator(group), &request);
}

void reset_send(struct reset *r, struct asker *a, const char *group, const struct action_plan *plan,
                void (*done)(void *ctx, const struct action_answer *answer), void *ctx)
{
    ASSERT(plan->possible && plan->change_count > 0);
    memset(r, 0, sizeof *r);
    r->done = done;
    r->ctx = ctx;
    r->deletes = plan->rows[0].after == MODEL_NONE; /* then all of them are */
    if (r->deletes) {
        send_delete(r, a, group, plan);
    } else {
        send_commit(r, a, group, plan);
    }
}

void reset_free(struct reset *r)
{
    arena_free(&r->arena);
}
