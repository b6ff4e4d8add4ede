#include "console/core/engine/admin_request.h"

#include "common/wire/kafka_error.h"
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

void admin_request_set_error(struct admin_request *r, enum kafka_error code, const char *message)
{
    r->result.code = code;
    err_set(&r->message, "%s", text_or(message, ""));
}

void admin_request_set_result(struct admin_request *r, enum kafka_error code, const char *message)
{
    r->result_count = r->partition_count;
    if (action_error_takes_priority(code, r->result.code)) {
        admin_request_set_error(r, code, message);
    }
}

void admin_request_add_row_result(struct admin_request *r, int row, enum kafka_error code,
                                  const char *message)
{
    const struct action_row *target = &r->plan->rows[row];
    r->result_count++;
    r->result.done += code == KAFKA_NONE;
    r->result.failed = r->failed;
    r->failed[row] = code != KAFKA_NONE;
    if (code != KAFKA_NONE && r->row_errors == NULL) {
        r->result.row_errors = r->row_errors =
            arena_array(&r->arena, (size_t)r->plan->row_count, sizeof *r->row_errors);
    }
    if (code != KAFKA_NONE) {
        r->row_errors[row] =
            (struct action_row_error){code, arena_strdup_or_null(&r->arena, message)};
    }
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

void admin_request_add_result(struct admin_request *r, struct admin_entry entry)
{
    FOR_EACH_BATCH_ROW(row, r->plan, r->batch) {
        if (row->partition == entry.partition && str_equal(row->topic, entry.name) &&
            action_row_needs(r->plan, row, r->batch.phase)) {
            admin_request_add_row_result(r, (int)(row - r->plan->rows),
                                         action_map_coordinator_error(entry.code), entry.message);
            return;
        }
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

static void read_single_result(struct admin_request *r, const struct admin_result *result)
{
    if (!result->has_entries || result->entries.count == 1) {
        struct admin_entry only = admin_entry_at(result, 0);
        admin_request_set_result(r, action_map_coordinator_error(only.code), only.message);
    }
}

void admin_request_read_rows(struct admin_request *r, const struct admin_result *result)
{
    if (result->code != KAFKA_NONE || !result->has_entries) {
        admin_request_set_result(r, action_map_coordinator_error(result->code), result->message);
        return;
    }
    r->result.failed = r->failed;
    FOR_EACH_ITEM(entry, result->entries) {
        admin_request_add_result(r, *entry);
    }
}

struct step_call {
    struct admin_request *step;
    admin_request_read_fn *read;
};

static void on_response(void *ctx, const struct admin_result *from)
{
    const struct step_call *call = ctx;
    struct admin_request *r = call->step;
    r->any_sent = r->any_sent || from->error == ERR_NONE || !from->not_sent;
    r->result.why = "";
    r->result.message = r->message.text;
    if (from->error == ERR_NONE) {
        call->read(r, from);
    } else if (from->code == KAFKA_NONE && r->pending == 1 &&
               (r->request_count == 1 || !r->any_sent)) {
        r->result = (struct action_response){.error = from->error,
                                             .why = from->message,
                                             .not_sent = from->not_sent,
                                             .api = from->api->name};
    } else {
        /* A failed lookup has a Kafka error code. A transport error gets one, so that it does not
         * hide the results from the other brokers. */
        enum kafka_error code =
            from->not_sent ? KAFKA_BROKER_NOT_AVAILABLE : KAFKA_NETWORK_EXCEPTION;
        code = from->code != KAFKA_NONE ? from->code : code;
        if (action_error_takes_priority(code, r->result.code)) {
            admin_request_set_error(r, code, from->code != KAFKA_NONE ? "" : from->message);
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

struct admin admin_request_admin_with(struct admin_request *r,
                                      void (*done)(void *ctx, const struct admin_result *result),
                                      void *ctx)
{
    return (struct admin){r->client,
                          &r->arena,
                          ADMIN_CLIENT_TIMEOUT_MS,
                          r->validate_only,
                          .done = done,
                          .ctx = ctx,
                          .invalid_address = r->is_stopped ? "interrupted" : NULL};
}

struct admin admin_request_admin(struct admin_request *r, admin_request_read_fn *read)
{
    struct step_call call = {r, read != NULL ? read : read_single_result};
    r->pending++;
    r->request_count++;
    return admin_request_admin_with(r, on_response, arena_dup(&r->arena, &call, sizeof call));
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
