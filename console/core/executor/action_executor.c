/* Sends the admin requests of a confirmed action.
 *
 * Happy path: the request is recorded in the change journal, a Metadata request confirms the
 * cluster id, the cluster stores the change, the admin request is sent, and its response is
 * recorded and passed to the callback.
 *
 * Failure modes: nothing is sent if the change journal cannot be written, no broker responds, the
 * bootstrap address now resolves to a different cluster, or another operator has claimed the
 * change. If the cluster cannot store a new change, that goes on. */
#include "console/core/executor/action_executor.h"

#include "console/base/clock.h"
#include "console/client/admin/topics.h"
#include "console/client/admin_client.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/partition_requests.h"
#include "console/core/engine/replication_throttle.h"

enum { METADATA_TIMEOUT_MS = 10000, ADMISSION_POLL_MS = 2 };

void executor_init(struct executor *executor, struct change_journal *journal,
                   struct admin_client *client, struct action *action,
                   void (*callback)(void *ctx, const struct action_response *response), void *ctx)
{
    *executor = (struct executor){journal, client, action, callback, .ctx = ctx};
}

static void on_response(void *ctx, const struct action_response *response)
{
    struct executor *executor = ctx;
    if (executor->action->is_in_long_step) {
        executor->action->moves.wait_reason[0] = '\0';
        executor->action->is_in_long_step = false;
    }
    change_journal_write_response(executor->journal, executor->action, response);
    executor->callback(executor->ctx, response);
}

static void send_step(struct executor *executor)
{
    struct action *a = executor->action;
    if (a->throttle.updating) {
        const struct action_plan *update = &a->throttle.update;
        admin_request_init(&executor->request, executor->client, update,
                           (struct action_batch){ACTION_PHASE_RESOURCE, 0, update->row_count},
                           on_response, executor);
        throttle_send(&executor->request, a);
        return;
    }
    admin_request_start(&executor->request, executor->client, a, false, on_response, executor);
}

static void refuse_step(struct executor *executor, const char *why)
{
    on_response(executor,
                &(struct action_response){.error = ERR_REFUSED, .why = why, .not_sent = true});
}

static void send_when_admitted(void *ctx)
{
    struct executor *executor = ctx;
    char why[TEXT_MAX];
    if (executor->ended) {
        return;
    }
    switch (change_journal_admit(executor->journal, why)) {
    case CHANGE_MAY_SEND:
        send_step(executor);
        break;
    case CHANGE_MUST_WAIT:
        admin_client_defer(executor->client, ADMISSION_POLL_MS, send_when_admitted, executor);
        break;
    case CHANGE_MUST_STOP:
        refuse_step(executor, TEXT_SAFE(why));
        break;
    }
}

static void on_cluster_id(void *ctx, const struct admin_result *from)
{
    struct executor *executor = ctx;
    char why[TEXT_MAX] = "";
    const char *id = ((const struct admin_metadata *)from)->cluster_id;
    const char *wanted = executor->action->cluster_id;
    bool has_id = from->error == ERR_NONE && id[0] != '\0';
    if (executor->ended) {
        return;
    }
    /* Send the request if the cluster id matches, or if the broker is too old to report one. */
    if ((from->not_sent && from->error == ERR_UNSUPPORTED) ||
        (from->error == ERR_NONE && !has_id) ||
        (has_id && (wanted[0] == '\0' || strcmp(id, wanted) == 0))) {
        send_when_admitted(executor);
        return;
    }
    if (has_id) {
        text_add(why, "bootstrap address %s now points to a different cluster",
                 TEXT_SAFE(executor->action->bootstrap));
    } else {
        text_add(why, "%s", from->message);
    }
    refuse_step(executor, why);
}

static void check_cluster_id(struct executor *executor)
{
    arena_free(&executor->arena);
    admin_list_brokers((struct admin){executor->client, &executor->arena,
                                      MAX(METADATA_TIMEOUT_MS, executor->timeout_ms),
                                      .done = on_cluster_id, .ctx = executor});
    action_sent(executor->action);
}

static void on_rights(void *ctx, const char *refusal)
{
    struct executor *executor = ctx;
    if (executor->ended) {
        return;
    }
    if (executor->action->survey_id == executor->rights_survey_id) {
        rights_on_report(executor->action, refusal);
    }
    executor->on_rights(executor->ctx);
}

void executor_query(struct executor *executor)
{
    executor->action->host = &executor->host;
    if (rights_are_awaited(executor->action) && executor->rights.pending_count == 0) {
        executor->rights_survey_id = executor->action->survey_id;
        rights_check_start(&executor->rights, executor->client, &executor->action->plan, on_rights,
                           executor);
    }
    action_query_advance(&executor->query, executor->action, executor->client, clock_ms());
}

void executor_advance(struct executor *executor)
{
    struct err_text text;
    if (executor->action->state == ACTION_READY) {
        if (change_journal_write_request(executor->journal, executor->action, &text) == ERR_NONE) {
            check_cluster_id(executor);
        } else {
            action_abort(executor->action, text.text);
        }
    }
    if (executor->request.progress[0] != '\0') {
        text_format(executor->action->moves.wait_reason, "%s", executor->request.progress);
        executor->action->is_in_long_step = true;
    }
    executor_query(executor);
    change_journal_write_outcome(executor->journal, executor->action);
}

bool executor_validate(struct executor *executor, admin_request_done_fn *done)
{
    const struct action_plan *plan = &executor->action->plan;
    if (executor->action->spec.ops->can_validate ||
        (plan->is_intent && plan->healing->next == NULL)) {
        admin_request_start(&executor->request, executor->client, executor->action, true, done,
                            executor->ctx);
        return true;
    }
    return false;
}

void executor_stop(struct executor *executor)
{
    executor->ended = executor->request.is_stopped = true;
}

void executor_free(struct executor *executor)
{
    admin_request_free(&executor->request);
    action_query_free(executor->query);
    rights_check_free(&executor->rights);
    arena_free(&executor->arena);
}
