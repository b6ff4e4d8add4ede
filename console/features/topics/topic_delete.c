/* Deletes a topic, and says whether the cluster holds its data. */
#include "console/base/time_format.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/topics.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/topics/bulk_delete.h"
#include "console/features/topics/kinds.h"

static bool is_held(const struct list_deleted_topics_response *held, const struct action_row *row)
{
    return ARRAY_ANY(t, held->topics.items, held->topics.count,
                     uuid_equal(&t->topic_id, &row->topic_id) && t->expires_ms != 0);
}

static void read_held_topics(struct action_query *q, const struct admin_result *result,
                             UNUSED void *item)
{
    struct action *a = q->action;
    action_query_store(q, result, &q->data);
    if (q->data != NULL && a->touched && q->started_ms >= a->response_ms &&
        !is_held(q->data, a->plan.rows)) {
        a->plan.irreversible = text_or(a->plan.irreversible, "deleted records cannot be restored");
    }
}

static void query(struct action_query *q, const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    struct list_deleted_topics_request body = {wire_str(spec->topic), .includes_backups = true,
                                               .leaving_broker_id = MODEL_NO_BROKER};
    q->is_optional = true; /* The preview then promises nothing. */
    admin_list_deleted_topics(action_query_admin(q, read_held_topics, NULL), body);
}

static bool plan_deletion(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    const struct model_topic *t = action_find_topic(plan, spec, m, text);
    if (t == NULL) {
        return false;
    }
    action_resource_begin(plan, 1);
    char *before =
        TEXT_FORMAT("%d partition%s", t->partition_count, text_plural(t->partition_count));
    action_resource_row(plan, t->name, before, NULL)->topic_id = t->id;
    text_add(plan->title, "Delete topic %s", TEXT_SAFE(spec->topic));
    PLAN_DETAIL(plan, "with", "%s", before);
    PLAN_EFFECT(plan, EFFECT_REMOVES_TOPIC, .topic = t->name);
    plan->possible = !t->internal;
    const struct list_deleted_topics_response *held = spec->queried;
    bool keeps_points = held != NULL && held->backup_history_ms > 0;
    plan->needs_verification = keeps_points;
    if (keeps_points) {
        PLAN_DETAIL(plan, "backup",
                    "its newest records are uploaded; its restore points are kept for %s",
                    TEXT_AGE(held->backup_history_ms));
    }
    if (t->internal) {
        text_add(plan->notice, "Cannot delete an internal topic.");
    } else if (held != NULL && held->retention_ms > 0) {
        text_add(
            plan->notice,
            "The records are held for %s, or until their disk space or memory is needed. `barnabas "
            "topic purge %s` erases them sooner.",
            TEXT_AGE(held->retention_ms), TEXT_SAFE(t->name));
        plan->undo_limit = arena_printf(
            &plan->arena, "until %s at the latest",
            time_format_local(model_sum(m->taken_ms, held->retention_ms), TEXT_BUFFER));
    } else if (keeps_points) {
        text_add(plan->notice,
                 "Only the backed-up records remain. `barnabas topic purge %s` erases them.",
                 TEXT_SAFE(t->name));
        plan->irreversible = "the topic is not held; use `backup restore` instead";
    } else {
        bool is_known = held != NULL || m->parts[MODEL_HEALING].is_unsupported;
        text_add(plan->notice, "The topic's records will be deleted permanently%s.",
                 is_known ? "" : ", unless the cluster holds deleted topics");
        plan->irreversible = is_known ? "deleted records cannot be restored"
                                      : "the console cannot tell whether the records are held";
    }
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-topics.sh");
    kafka_command_option(out, "--delete --topic", a->spec.topic);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    admin_delete_topics(admin_request_admin(r, NULL), (const char *[]){a->spec.topic}, 1);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool exists = model_find_topic(m, a->spec.topic) != NULL;
    text_add(now, "%s", exists ? "the topic still exists" : "the topic does not exist");
    if (!exists && a->spec.queried != NULL) {
        text_add(now, ", and its data is %s",
                 is_held(a->spec.queried, a->plan.rows) ? "held" : "not held");
    }
    return !exists;
}

static enum batch_step check_final_upload(struct action *a, const struct model *m,
                                          char why[TEXT_MAX])
{
    const struct list_deleted_topics_response *deleted = a->spec.queried;
    enum batch_step step = batch_advance(a, m, why);
    if (step == BATCH_STEP_END && deleted != NULL) {
        bulk_delete_report_upload(&a->plan, a->plan.rows, deleted);
    }
    return step;
}

static enum err undo(struct action_spec *spec, struct err_text *text)
{
    if (spec->entry->row_count != 1) {
        return ERR_FAIL(text, ERR_CORRUPT, "the change entry does not name one topic");
    }
    action_spec_set_kind(spec, &action_topic_undelete);
    return ERR_NONE;
}

/* A cluster that reports self-healing to this user also answers ListDeletedTopics. */
static enum err resolve_deletion(struct action_spec *spec, const struct model *m,
                                 UNUSED struct err_text *text)
{
    if (spec->marks != NULL) {
        spec->topic[0] = '\0';
        action_spec_set_kind(spec, &bulk_delete_topics);
    }
    if (m->healing != NULL) {
        spec->query = spec->marks != NULL ? bulk_delete_query_holds : query;
    }
    return ERR_NONE;
}

const struct action_ops action_topic_delete = {
    .name = "topic-delete",
    .sharing = SHARES_PLAN,
    .reads.topics = READS_NAMED_TOPIC,
    .rights.on_topics = ACL_DELETE,
    .plan = plan_deletion,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: delete",
    .send = send_request,
    .advance = check_final_upload,
    .verify = verify,
    .outcome.state_label = "topic",
    .outcome.failed = "Deletion failed",
    .replay.lasting_effect = "the failure of any writes while the topic was deleted",
    .replay.undo = undo,
    .replay.author_rights = &(const struct action_rights){.on_topics = ACL_DELETE},
    .arguments = {action_spec_set_topic},
    .resolve = resolve_deletion,
};
