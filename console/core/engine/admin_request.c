#include "console/core/engine/admin_request.h"

#include "common/wire/kafka_error.h"
#include "common/wire/reflection.h"
#include "console/client/admin_client.h"
#include "console/client/rest_client.h"

void admin_request_init(struct admin_request *r, struct admin_client *client,
                        const struct action_plan *plan, struct action_batch batch,
                        admin_request_done_fn *done, void *ctx)
{
    *r = (struct admin_request){
        .client = client, .plan = plan, .batch = batch, .done = done, .ctx = ctx};
    r->result = (struct action_response){.why = "", .message = r->message.text};
    r->failed = arena_array(&r->arena, (size_t)plan->row_count + 1, sizeof *r->failed);
    for (int i = batch.from; i < batch.to; i++) {
        r->failed[i] = action_row_needs(plan, &plan->rows[i], batch.phase);
        r->partition_count += r->failed[i];
    }
}

void admin_request_set_error(struct admin_request *r, enum kafka_error code,
                             struct wire_str message)
{
    r->result.code = code;
    err_set(&r->message, "%.*s", message.size > 0 ? (int)message.size : 0,
            message.size > 0 ? message.data : "");
}

void admin_request_set_result(struct admin_request *r, enum kafka_error code,
                              struct wire_str message)
{
    r->result_count = r->partition_count;
    if (action_error_takes_priority(code, r->result.code)) {
        admin_request_set_error(r, code, message);
    }
}

void admin_request_add_row_result(struct admin_request *r, int row, enum kafka_error code,
                                  struct wire_str message)
{
    const struct action_row *target = &r->plan->rows[row];
    r->result_count++;
    r->result.done += code == KAFKA_NONE;
    r->result.failed = r->failed;
    r->failed[row] = code != KAFKA_NONE;
    if (!action_error_takes_priority(code, r->result.code)) {
        return;
    }
    admin_request_set_error(r, code, message);
    struct err_text detail = r->message;
    const char *colon = detail.text[0] == '\0' ? "" : ": ";
    if (r->partition_count > 1 && target->partition >= 0) {
        err_set(&r->message, "%s-%d%s%s", target->topic, (int)target->partition, colon,
                detail.text);
    } else if (r->partition_count > 1) {
        err_set(&r->message, "%s%s%s", target->topic, colon, detail.text);
    }
}

void admin_request_add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                              enum kafka_error code, struct wire_str message)
{
    int row = action_batch_find(r->plan, r->batch, topic, partition);
    if (row >= 0) {
        admin_request_add_row_result(r, row, code, message);
    }
}

void admin_request_complete(struct admin_request *r)
{
    /* Copy `r` first, because the callback may reuse it to send the next admin request. */
    struct admin_request completed = *r;
    r->arena = (struct arena){0};
    r->rest = NULL;
    r->release = NULL;
    r->progress[0] = '\0';
    completed.done(completed.ctx, &completed.result);
    admin_request_free(&completed);
}

void admin_request_give_up(struct admin_request *r, bool has_effects, const char *headline,
                           const char *advice)
{
    r->result = (struct action_response){.error = ERR_REFUSED,
                                         .why = headline,
                                         .not_sent = true,
                                         .done = has_effects,
                                         .advice = advice};
    admin_request_complete(r);
}

static void read_single_result(struct admin_request *r, const void *body)
{
    const struct wire_message *type = wire_api_of(r->api_key)->response;
    struct wire_value result = wire_value_view(type, wire_message_max(type), body);
    struct wire_value list = wire_value_field(result, "results");
    list = list.at != NULL ? list : wire_value_field(result, "topics");
    list = list.at != NULL ? list : wire_value_field(result, "responses");
    result = wire_value_count(list) == 1 ? wire_value_item(list, 0) : result;
    const enum kafka_error *code = wire_value_field(result, "error_code").at;
    const struct wire_str *message = wire_value_field(result, "error_message").at;
    if (code != NULL) {
        admin_request_set_result(r, *code, message != NULL ? *message : WIRE_STR_NULL);
    }
}

static void on_response(void *ctx, const struct client_result *from)
{
    struct admin_request *r = ctx;
    r->any_sent = r->any_sent || from->error == ERR_NONE || !from->not_sent;
    r->result.why = "";
    r->result.message = r->message.text;
    if (from->error == ERR_NONE) {
        (r->read_response != NULL ? r->read_response : read_single_result)(r, from->response);
    } else if (from->kafka_error == KAFKA_NONE && r->pending == 1 &&
               (r->request_count == 1 || !r->any_sent)) {
        r->result = (struct action_response){
            .error = from->error, .why = from->error_message, .not_sent = from->not_sent};
    } else {
        /* A failed lookup has a Kafka error code. A transport error gets one, so that it does not
         * hide the results from the other brokers. */
        enum kafka_error code =
            from->not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_NETWORK_EXCEPTION;
        code = from->kafka_error != KAFKA_NONE ? from->kafka_error : code;
        if (action_error_takes_priority(code, r->result.code)) {
            admin_request_set_error(
                r, code, wire_str(from->kafka_error != KAFKA_NONE ? "" : from->error_message));
        }
    }
    if (--r->pending > 0) {
        return;
    }
    if (r->result.error == ERR_NONE && r->result.code == KAFKA_NONE &&
        r->result_count != r->partition_count) {
        r->result.code = KAFKA_UNKNOWN_SERVER_ERROR;
        err_set(&r->message, "the broker returned results for %d of %d requested change%s",
                r->result_count, r->partition_count, text_plural(r->partition_count));
    }
    admin_request_complete(r);
}

struct client_request admin_request_prepare(struct admin_request *r, int16_t api_key,
                                            const void *body)
{
    r->pending++;
    r->request_count++;
    r->api_key = api_key;
    return client_request_of(api_key, body, ADMIN_CLIENT_TIMEOUT_MS, on_response, r);
}

void admin_request_send(struct admin_request *r, struct cluster_target to, int16_t api_key,
                        int16_t max_version, const void *body)
{
    struct client_request request = admin_request_prepare(r, api_key, body);
    request.max_version = max_version;
    admin_client_send(r->client, to, &request);
}

void admin_request_free(struct admin_request *r)
{
    if (r->release != NULL) {
        r->release(r->data);
        r->release = NULL;
    }
    RELEASE_AND_NULL(rest_client_free, r->rest);
    arena_free(&r->arena);
}
