/* Deletes a topic, and undeletes or purges one whose data the cluster holds. */
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/journal_entry.h"
#include "console/actions/engine/kafka_command.h"
#include "console/actions/kinds/kinds.h"
#include "console/actions/kinds/resource_requests.h"
#include "console/model/time_format.h"

/* A cluster that reports self-healing to this user also answers ListDeletedTopics. */
static enum err resolve_deletion(struct action_spec *spec, const struct model *m,
                                 UNUSED struct err_text *text)
{
    if (m->healing != NULL) {
        action_spec_set_kind(spec, &action_topic_hold);
    }
    return ERR_NONE;
}

static bool is_held(const struct list_deleted_topics_response *held, const struct action_row *row)
{
    return ARRAY_ANY(t, held->topics.items, held->topics.count,
                     uuid_equal(&t->topic_id, &row->topic_id));
}

static void read_held_topics(struct action_query *q, const void *response, UNUSED void *item)
{
    struct action *a = q->action;
    q->data = recovery_copy_response(WIRE_LIST_DELETED_TOPICS, response, &q->arena, &q->error);
    if (q->data != NULL && a->spec.ops == &action_topic_hold && a->touched &&
        q->started_ms >= a->response_ms && !is_held(q->data, a->plan.rows)) {
        a->plan.irreversible = text_or(a->plan.irreversible, "deleted records cannot be restored");
    }
}

static void query(struct action_query *q, const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    struct list_deleted_topics_request *body = arena_alloc(&q->arena, sizeof *body);
    q->is_optional = spec->ops == &action_topic_hold; /* The preview then promises nothing. */
    body->includes_backups = !q->is_optional;
    body->name = q->is_optional ? wire_str(arena_strdup(&q->arena, spec->topic)) : WIRE_STR_NULL;
    action_query_send(q, cluster_any(), WIRE_LIST_DELETED_TOPICS, 0, body, read_held_topics, NULL);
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
    PLAN_DETAIL(plan, "with", "%s and all records%s", before,
                t->is_tiered ? ", including those in remote storage" : "");
    plan->possible = !t->internal;
    const struct list_deleted_topics_response *held = spec->queried;
    bool keeps_points = held != NULL && held->backup_history_ms > 0;
    if (keeps_points) {
        PLAN_DETAIL(plan, "backup",
                    "its recovery points are kept for %s, but lack what is not uploaded yet",
                    TEXT_AGE(held->backup_history_ms));
    }
    if (t->internal) {
        text_add(plan->notice, "Cannot delete an internal topic.");
    } else if (held != NULL && held->retention_ms > 0) {
        text_add(plan->notice,
                 "The records are held for %s, or until their disk space is needed. `barnabas "
                 "topic purge %s` erases them sooner.",
                 TEXT_AGE(held->retention_ms), TEXT_SAFE(t->name));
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
    text_format(plan->confirm_name, "%s", plan->possible ? spec->topic : "");
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-topics.sh");
    kafka_command_option(out, "--delete --topic", a->spec.topic);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    resource_requests_delete_topics(r, &(struct resource_change){.name = a->spec.topic}, 1);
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

static enum err undo(struct action_spec *spec, struct err_text *text)
{
    if (spec->entry->row_count != 1) {
        return ERR_FAIL(text, ERR_CORRUPT, "the journal's entry does not name one topic");
    }
    action_spec_set_kind(spec, &action_topic_undelete);
    return ERR_NONE;
}

#define DELETION                                                                                   \
    .name = "topic-delete", .plan = plan_deletion, .kafka_command = kafka_command,                 \
    .confirm_hint = "y: delete", .send = send_request, .verify = verify, .state_label = "topic",   \
    .failed = "Deletion failed", .api = "DeleteTopics", .undo = undo

ACTION_KIND(action_topic_delete) = {DELETION, .arguments = {action_spec_set_topic},
                                    .resolve = resolve_deletion};
const struct action_ops action_topic_hold = {DELETION, .query = query};

/* Adds the obstacles to undeleting `t`, which the options can override. */
static void review_undelete(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m,
                            const struct list_deleted_topics_response_topic *t)
{
    const char *name = plan->rows->topic;
    /* Nothing records the ACLs at the deletion, so the preview names all who may read now. */
    struct topic_access now = {name, .acls = {m->security.entries[SECURITY_ACL]}};
    char *readers = TEXT_BUFFER;
    if (topic_access_format_gains(&(struct topic_access){.topic = name}, &now, ACL_READ, readers)) {
        PLAN_DETAIL(plan, "readers", "by the current ACLs: %s", TEXT_SAFE(readers));
    }
    if (model_find_topic(m, name) != NULL) {
        plan->possible = spec->recovery.replaces;
        text_format(plan->confirm_name, "%s", name);
        PLAN_NOTE(plan, "Another topic has taken the name. %s",
                  plan->possible ? "It will be deleted."
                                 : "To delete it, use `topic undelete` with --replace.");
    }
    if (t->lost_partition_count > 0) {
        plan->possible &= spec->recovery.allows_loss;
        PLAN_NOTE(
            plan, "%s",
            spec->recovery.allows_loss
                ? "The lost partitions stay offline until you run `partition elect-unclean`."
                : "To do without the lost partitions, use `topic undelete` with --allow-loss.");
    }
}

static char *describe_deleted(const struct list_deleted_topics_response_topic *t,
                              char out[TEXT_MAX])
{
    text_add(out, "id %s, deleted %s, %d partition%s, %s", UUID_TEXT(&t->topic_id),
             time_format_local(t->deleted_ms, TEXT_BUFFER), (int)t->partition_count,
             text_plural(t->partition_count),
             t->expires_ms == 0 ? "only recovery points"
                                : TEXT_FORMAT("%d lost", (int)t->lost_partition_count));
    return out;
}

/* A name selects all its held topics for a purge, and the newest for an undelete. */
static bool plan_held(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, struct err_text *text)
{
    const struct list_deleted_topics_response *held = spec->queried;
    bool purges = spec->ops == &action_topic_purge;
    const char *wanted =
        spec->undo ? uuid_format(&spec->entry->rows->topic_id, TEXT_BUFFER) : spec->topic;
    action_resource_begin(plan, held->topics.count);
    text_add(plan->title, "%s topic %s", purges ? "Purge deleted" : "Undelete",
             TEXT_SAFE(spec->topic));
    plan->possible = true;
    FOR_EACH_ITEM(t, held->topics) {
        const char *id = uuid_format(&t->topic_id, TEXT_BUFFER);
        if (!wire_str_is(t->name, wanted) && strcmp(id, wanted) != 0) {
            continue;
        }
        if (!purges && t->expires_ms == 0) {
            return ERR_FAIL(text, plan->row_count > 0,
                            "topic %s is no longer held; use `barnabas backup restore`",
                            spec->topic);
        }
        if (!purges && plan->row_count > 0) {
            PLAN_NOTE(plan, "An older topic of this name is held too; its id %s selects it.", id);
            break;
        }
        action_resource_row(plan, wire_str_dup(&plan->arena, t->name),
                            describe_deleted(t, TEXT_BUFFER), purges ? NULL : "undeleted")
            ->topic_id = t->topic_id;
        if (!purges) {
            review_undelete(plan, spec, m, t);
        } else if (t->borrowers.size > 0) {
            PLAN_NOTE(plan, "The segments that these topics borrow are spared: %s.",
                      TEXT_SAFE(wire_str_dup(&plan->arena, t->borrowers)));
        }
    }
    if (purges) {
        PLAN_NOTE(
            plan,
            "The records will be erased permanently, also in remote storage and in all recovery "
            "points. Copies in other topics, such as the source of a restore, remain.");
        text_format(plan->confirm_name, "%s", spec->topic);
    }
    err_set(text, "the cluster holds no deleted topic %s; see `barnabas topic list-deleted`",
            spec->topic);
    return plan->row_count > 0;
}

static void format_held(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s", row->from_text);
}

/* Sends the rows one at a time, because a response does not name its topic. */
static void send_next_held(struct admin_request *r, const void *previous)
{
    const struct alter_deleted_topic_response *response = previous;
    struct alter_deleted_topic_request *body = r->data;
    if (response != NULL) {
        admin_request_add_row_result(r, r->result_count, response->error_code,
                                     response->error_message);
    }
    if (r->result_count < r->plan->row_count) {
        body->topic_id = r->plan->rows[r->result_count].topic_id;
        admin_request_send(r, cluster_any(), WIRE_ALTER_DELETED_TOPIC, 0, body);
    }
}

static void send_held(struct admin_request *r, const struct action *a)
{
    struct alter_deleted_topic_request body = {.purge = a->spec.ops == &action_topic_purge,
                                               .replace = a->spec.recovery.replaces,
                                               .allow_lost = a->spec.recovery.allows_loss,
                                               .validate_only = r->validate_only};
    r->data = arena_dup(&r->arena, &body, sizeof body);
    send_next_held(r, NULL);
}

static bool verify_purge(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    bool remains = ARRAY_ANY(row, a->plan.rows, a->plan.row_count, is_held(a->spec.queried, row));
    text_add(now, "%s", remains ? "still held" : "no longer held; the brokers erase its data");
    return !remains;
}

#define HELD                                                                                       \
    .arguments = {action_spec_set_topic}, .query = query, .plan = plan_held, .row = format_held,   \
    .send = send_held, .read_response = send_next_held, .can_validate = true,                      \
    .state_label = "topic", .failed = "Request failed", .api = "AlterDeletedTopic",                \
    .checks_topic_ids = true

ACTION_KIND(action_topic_purge) = {HELD, .name = "topic-purge", .verify = verify_purge,
                                   .irreversible = "erased records cannot be restored"};
