#include "console/actions/engine/admin_request.h"

void admin_request_set_error(struct admin_request *r, int16_t code, struct wire_str message)
{
    r->result.code = code;
    err_set(&r->message, "%.*s", message.size > 0 ? (int)message.size : 0,
            message.size > 0 ? message.data : "");
}

void admin_request_add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                              int16_t code, struct wire_str message)
{
    int row = action_batch_find(r->plan, r->batch, topic, partition);
    if (row < 0) {
        return;
    }
    r->result_count++;
    r->result.done += code == KAFKA_NONE;
    r->failed[row] = code != KAFKA_NONE;
    if (action_error_takes_priority(code, r->result.code)) {
        admin_request_set_error(r, code, message);
        if (r->partition_count > 1) {
            struct err_text detail = r->message;
            err_set(&r->message, "%s-%d %s", r->plan->rows[row].topic, (int)partition, detail.text);
        }
    }
}

void admin_request_complete(struct admin_request *r)
{
    /* Copy `r` first, because the callback may reuse it to send the next admin request. */
    struct admin_request completed = *r;
    r->arena = (struct arena){0};
    completed.done(completed.ctx, &completed.result);
    arena_free(&completed.arena);
}

static void on_response(void *ctx, const struct client_result *from)
{
    struct admin_request *r = ctx;
    r->result.why = "";
    if (from->error == ERR_NONE) {
        r->result.message = r->message.text;
        r->read_response(r, from->response);
        if (r->result_count != r->partition_count && r->result.code == KAFKA_NONE) {
            r->result.code = KAFKA_UNKNOWN_SERVER_ERROR;
            err_set(&r->message, "the broker returned results for %d of %d requested partition%s",
                    r->result_count, r->partition_count, action_plural(r->partition_count));
        }
    } else if (from->kafka_error != KAFKA_NONE) {
        /* The request was not sent because FindCoordinator failed; report that error code. */
        r->result.code = from->kafka_error;
    } else {
        r->result = (struct action_response){
            .error = from->error, .why = from->error_message, .not_sent = from->not_sent};
    }
    admin_request_complete(r);
}

struct client_request admin_request_prepare(struct admin_request *r, int16_t api_key,
                                            const void *body)
{
    return client_request_of(api_key, body, ADMIN_CLIENT_TIMEOUT_MS, on_response, r);
}

void admin_request_free(struct admin_request *r)
{
    arena_free(&r->arena);
}
