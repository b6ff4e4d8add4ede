#include "console/core/engine/outcome.h"

#include "common/wire/kafka_error.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/undo.h"

static void set_outcome(struct action *a, enum action_result result)
{
    action_enter(a, ACTION_OUTCOME);
    explicit_bzero(a->password, sizeof a->password);
    a->result = result;
    a->headline[0] = '\0';
    a->advice[0] = '\0';
    a->observed[0] = '\0';
    a->verified = false;
}

void outcome_done(struct action *a)
{
    const struct action_ops *ops = a->spec.ops;
    set_outcome(a, ACTION_DONE);
    if (ops->outcome.done != NULL) {
        ops->outcome.done(a, a->headline);
    } else {
        text_add(a->headline, "Done: %s.", a->plan.title);
    }
    undo_review_outcome(a);
    if (a->plan.is_intent && !a->plan.needs_verification) {
        intent_advice(a, a->advice);
        a->verified = true;
    }
}

void outcome_not_sent(struct action *a, const char *why, const char *advice)
{
    set_outcome(a, ACTION_NOT_SENT);
    text_add(a->headline, "Nothing was sent: %s", TEXT_SAFE(why));
    text_add(a->advice, "%s", advice);
}

void outcome_stopped(struct action *a, const char *why)
{
    struct action_progress t = action_progress(a);
    set_outcome(a, a->touched ? ACTION_PARTIAL : ACTION_REJECTED);
    if (a->intent.is_stored) {
        text_add(a->headline, "Partly done, after %d move%s: %s.", t.done, text_plural(t.done),
                 TEXT_SAFE(why));
        text_add(a->advice, "%s", a->intent.is_cancelled ? "" : intent_advice(a, TEXT_BUFFER));
        return;
    }
    if (a->spec.ops->service != NULL) {
        text_add(a->headline, "The request was accepted, but %s%s", TEXT_SAFE(why),
                 ends_with(why, ".") ? "" : ".");
        return;
    }
    text_add(a->headline, "Stopped: %s. %d done, ", TEXT_SAFE(why), t.done);
    if (a->moves.moving > 0) {
        text_add(a->headline, "%d still copying, ", a->moves.moving);
    }
    text_add(a->headline, "%d failed, %d not attempted.", t.failed, t.left - a->moves.moving);
}

void outcome_unknown(struct action *a, const char *why, int done)
{
    struct action_progress t = action_progress(a);
    set_outcome(a, ACTION_UNKNOWN);
    text_add(a->headline, "Unknown outcome: %s", TEXT_SAFE(why));
    if (done > 0) {
        text_add(a->headline, "; %d other change%s succeeded", done, text_plural(done));
    }
    if (t.done > 0) {
        text_add(a->headline, "; %d earlier change%s succeeded", t.done, text_plural(t.done));
    }
    const char *advice =
        a->intent.is_stored ? intent_advice(a, TEXT_BUFFER) : a->spec.ops->outcome.unknown;
    text_add(a->advice, "%s", advice != NULL ? advice : action_resource_unknown);
}

void outcome_given_up(struct action *a, const struct action_response *response)
{
    a->touched = a->touched || response->done > 0;
    batch_mark_rows(a, ACTION_ROW_FAILED);
    set_outcome(a, a->touched ? ACTION_PARTIAL : ACTION_REJECTED);
    text_add(a->headline, "%s", response->why);
    text_add(a->advice, "%s", response->advice);
    if (action_progress(a).done == 0) {
        a->plan.irreversible = "none of its planned changes was made";
    }
}

static const char *advise_on_rejection(const struct action *a,
                                       const struct action_response *response)
{
    const struct action_ops *ops = a->spec.ops;
    bool is_own_request = a->batch.phase != ACTION_PHASE_HEALING;
    if (ops->service != NULL) {
        return ops->service->advice != NULL && is_own_request
                   ? ops->service->advice(response->http_status)
                   : "Nothing was changed.";
    }
    return ops->outcome.advice != NULL && is_own_request ? ops->outcome.advice(response->code)
                                                         : action_resource_advice(response->code);
}

void outcome_refused(struct action *a, const struct action_response *response, const char *why)
{
    set_outcome(a, response->done > 0 ? ACTION_PARTIAL : ACTION_REJECTED);
    if (response->done > 0) {
        text_add(a->headline, "Only %d of %d changes succeeded: %s", response->done,
                 a->plan.change_count, why);
        text_add(a->advice,
                 "The other changes were not applied. Fix the error and retry them. "
                 "`barnabas change describe %s` lists them.",
                 a->entry_id);
    } else {
        text_add(a->headline, "%s: %s", text_or(a->spec.ops->outcome.failed, "Request failed"),
                 why);
        text_add(a->advice, "%s", advise_on_rejection(a, response));
    }
}

void outcome_unreachable(struct action *a, const struct action_response *response)
{
    const char *advice =
        response->error == ERR_UNSUPPORTED
            ? TEXT_FORMAT("The broker does not support %s.",
                          text_or(a->spec.ops->outcome.api, text_or(response->api, "this change")))
        : response->error == ERR_ACCESS ? "Access was denied. Nothing was changed."
                                        : "The broker could not be reached. Nothing was changed.";
    outcome_not_sent(a, response->why, advice);
}

char *outcome_format_error(const struct action *a, const struct action_response *response,
                           char out[TEXT_MAX])
{
    bool is_rest = a->spec.ops->service != NULL;
    text_format(out, "%s", is_rest ? "" : kafka_error_name(response->code));
    if (response->message != NULL && response->message[0] != '\0') {
        text_add(out, "%s%s", is_rest ? "" : ": ", TEXT_SAFE(response->message));
    }
    return out;
}
