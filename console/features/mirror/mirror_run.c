/* `mirror run`: runs a mirror (console/features/mirror/copy) until a signal ends it. */
#include "common/base/quantity.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/action_steps.h"
#include "console/features/mirror/commands.h"
#include "console/features/mirror/mirror_command.h"

enum { CHECK_INTERVAL_MS = 1000 };

static const char *describe_plan(const struct mirror_topic_status *topic, char out[TEXT_MAX])
{
    if (topic->problem[0] != '\0') {
        return text_format(out, "cannot be mirrored: %s", topic->problem);
    }
    if (topic->state == MIRROR_TOPIC_PROMOTED) {
        return "has been promoted, and is not copied";
    }
    if (topic->state == MIRROR_TOPIC_NEW) {
        return text_format(out, "would be created with %d partition%s and %d replica%s",
                           QUANTITY(topic->partition_count), QUANTITY(topic->replica_count));
    }
    const struct mirror_finding *worst = topic->findings.count > 0 ? topic->findings.items : NULL;
    return worst != NULL && mirror_finding_is_incident(worst)
               ? text_format(out, "would be continued, but is incomplete: %s", worst->text)
               : "is a mirror topic, and would be continued";
}

static int print_preview(struct mirror_command *c)
{
    FILE *to = action_steps_output(c->options);
    struct err_text text;
    int count = 0;
    int refused = 0;
    if (!mirror_command_await_comparison(c, &text)) {
        return action_steps_finish(c->options, RUN_ACTION_UNKNOWN, text.text);
    }
    FOR_EACH_ITEM(topic, c->status.topics) {
        fprintf(to, "%s %s%s%s\n", TEXT_SAFE(topic->name),
                TEXT_SAFE(describe_plan(topic, TEXT_BUFFER)), topic->notice[0] != '\0' ? "; " : "",
                TEXT_SAFE(topic->notice));
        refused += topic->problem[0] != '\0';
        count += topic->problem[0] == '\0' && topic->state != MIRROR_TOPIC_PROMOTED;
    }
    mirror_command_print_differences(c);
    return refused > 0
               ? action_steps_finish(
                     c->options, RUN_ACTION_FAILED,
                     TEXT_FORMAT("%d topic%s cannot be mirrored", QUANTITY(refused)))
               : action_steps_finish(
                     c->options, RUN_ACTION_DONE,
                     TEXT_FORMAT("Dry run: would mirror %d topic%s. To start, omit --dry-run.",
                                 QUANTITY(count)));
}

static int run(struct mirror_command *c)
{
    const struct options *o = c->options;
    struct err_text text;
    if (!action_steps_are_permitted(o, c->status.destination_id, NULL, &text)) {
        return action_steps_finish(o, RUN_ACTION_FAILED, text.text);
    }
    const char *unmatched = mirror_command_find_unmatched(c);
    if (unmatched != NULL || c->status.topics.count == 0) {
        PRINT_ERROR("warning: the source shows no topic%s%s yet; a topic needs Describe to be seen",
                    unmatched != NULL ? " that matches " : "", TEXT_SAFE(text_or(unmatched, "")));
    }
    if (o->dry_run) {
        return print_preview(c);
    }
    PRINT_ERROR("mirroring from %s to %s; stop with Ctrl-C, and start again at any time",
                TEXT_SAFE(c->given->source),
                TEXT_SAFE(text_or(o->target.context, o->target.bootstrap)));
    mirror_allow_writes(c->mirror);
    while (!c->is_interrupted && !mirror_is_own_source(c->mirror)) {
        session_set_deadline(&c->session, CHECK_INTERVAL_MS);
        session_run(&c->session);
        session_clear_deadline(&c->session);
    }
    return c->is_interrupted ? RUN_ACTION_DONE
                             : action_steps_finish(o, RUN_ACTION_USAGE, MIRROR_COMMAND_OWN_SOURCE);
}

int mirror_run_run(const struct options *o)
{
    struct mirror_command c;
    struct err_text text;
    if (o->target.read_only && !action_steps_are_permitted(o, NULL, NULL, &text)) {
        return action_steps_finish(o, RUN_ACTION_FAILED, text.text);
    }
    int status = mirror_command_open(&c, o, false, !o->dry_run, &text);
    if (status == RUN_ACTION_DONE) {
        status = run(&c);
    } else if (c.is_interrupted && !o->dry_run) {
        status = RUN_ACTION_DONE;
    } else {
        status = action_steps_finish(o, status, text.text);
    }
    mirror_command_close(&c);
    return status;
}
