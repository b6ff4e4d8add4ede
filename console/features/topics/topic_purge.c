/* `topic purge`. It ends when every broker has confirmed the erasure. */
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/features/topics/held_topics.h"
#include "console/features/topics/kinds.h"

enum { PURGE_TIMEOUT_MS = 60000 };

struct purge {
    bool purges_unheld;
};

static const struct parameter parameters[] = {
    {"unheld", 0, nullptr, "erase the remains of a deleted topic that the cluster no longer lists",
     STORED_IN(struct purge, purges_unheld), .position = 720},
    {.name = nullptr},
};

static void query(struct action_query *q, const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    struct list_deleted_topics_request body = {.name = WIRE_STR_NULL,
                                               .includes_backups = true,
                                               .includes_purges = true,
                                               .finished_purge_of = wire_str(spec->topic),
                                               .leaving_broker_id = MODEL_NO_BROKER};
    admin_list_deleted_topics(action_query_admin(q, action_query_store, &q->data), body);
}

static bool is_selected(const struct list_deleted_topics_response_topic *t, const char *word)
{
    return !t->is_purged &&
           (wire_str_is(t->name, word) || str_equal(UUID_TEXT(&t->topic_id), word));
}

/* A row's `data` describes the topic whose segments it borrows, or is NULL. */
static void add_deleted(struct action_plan *plan,
                        const struct list_deleted_topics_response_topic *t)
{
    char *source = wire_str_dup(&plan->arena, t->source);
    const char *state = t->purge_status.size == 0
                            ? held_topics_describe(t, TEXT_BUFFER)
                            : TEXT_FORMAT("id %s, %s purged", UUID_TEXT(&t->topic_id),
                                          t->is_purged ? "already" : "being");
    struct action_row *row = action_resource_row(plan, t->name.data, state, NULL);
    row->topic_id = t->topic_id;
    PLAN_EFFECT(plan, EFFECT_ERASES_HELD_TOPIC, .topic_id = t->topic_id);
    row->data = t->borrows ? source : NULL;
    if (t->expires_ms == 0 && t->backup_expires_ms == 0 && t->lost_partition_count > 0) {
        PLAN_NOTE(plan,
                  "The cluster has lost this topic, so the backup has its only records. Unless you "
                  "have done so, first run `barnabas backup restore %s`.",
                  UUID_TEXT(&t->topic_id));
    }
    if (t->borrowers.size > 0) {
        PLAN_NOTE(plan, "The segments that these topics borrow are spared: %s.",
                  TEXT_SAFE(t->borrowers.data));
    }
    if (t->source.size > 0) {
        PLAN_NOTE(plan, "It %s %s, whose objects are not erased; purge that topic too.",
                  t->borrows ? "borrows segments from" : "was restored from", TEXT_SAFE(source));
    }
}

/* A purge may finish, or a hold may end, after the preview. Only a further topic outdates it. */
static bool repeat_preview(struct action_plan *plan, const struct action_spec *spec)
{
    const struct list_deleted_topics_response *deleted = spec->queried;
    const struct action_plan *shown = plan->previewed;
    FOR_EACH_ITEM(t, deleted->topics) {
        if (is_selected(t, spec->topic) && !ARRAY_ANY(row, shown->rows, shown->row_count,
                                                      uuid_equal(&row->topic_id, &t->topic_id))) {
            return false;
        }
    }
    action_resource_begin(plan, shown->row_count);
    FOR_EACH(row, shown->rows, shown->row_count) {
        struct action_row *copy = action_resource_row(plan, row->topic, row->from_text, NULL);
        copy->topic_id = row->topic_id;
        PLAN_EFFECT(plan, EFFECT_ERASES_HELD_TOPIC, .topic_id = row->topic_id);
        copy->data = row->data != NULL ? arena_strdup(&plan->arena, row->data) : NULL;
    }
    text_add(plan->notice, "%s", shown->notice);
    return true;
}

static bool plan_purge(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    const struct list_deleted_topics_response *deleted = spec->queried;
    text_add(plan->title, "Purge deleted topic %s", TEXT_SAFE(spec->topic));
    text_format(plan->confirm_name, "%s", spec->topic);
    plan->possible = plan->needs_verification = true;
    plan->irreversible = spec->ops->replay.irreversible; /* A purge is repeated, and not resumed. */
    if (plan->previewed != NULL && plan->previewed->possible && repeat_preview(plan, spec)) {
        return true;
    }
    action_resource_begin(plan, deleted->topics.count + 1);
    FOR_EACH_ITEM(t, deleted->topics) {
        if (is_selected(t, spec->topic) || (t->is_purged && plan->row_count == 0)) {
            add_deleted(plan, t);
        }
    }
    bool is_unheld = plan->row_count == 0 && ((const struct purge *)spec->data)->purges_unheld;
    if (is_unheld) {
        struct uuid id;
        action_resource_row(plan, spec->topic, "whatever the brokers have left of it", NULL)
            ->topic_id = uuid_parse(spec->topic, &id) ? id : uuid_zero();
        PLAN_NOTE(plan, "The cluster holds no such topic, so check the spelling. Any segments that "
                        "it borrowed are not erased.");
    }
    bool is_live = model_find_topic(m, spec->topic) != NULL;
    if (plan->row_count == 0) {
        return ERR_FAIL(text, false,
                        "the cluster holds no deleted topic %s; %s. To erase the remains of a "
                        "deleted topic that is not listed, add --unheld",
                        spec->topic,
                        is_live ? "the topic of this name exists, so delete it first"
                                : "see `barnabas topic list --deleted`");
    }
    if (is_live) {
        PLAN_NOTE(plan, "The existing topic of this name keeps its records%s.",
                  is_unheld ? ", but loses its notes, mutes and shared changes, because the "
                              "cluster cannot tell them from the deleted topic's"
                            : "");
    }
    PLAN_NOTE(plan, "The deleted topic's own files, remote segments and restore points will be "
                    "erased permanently.");
    return true;
}

static void send_request(struct admin_request *r, const struct action *a)
{
    struct alter_deleted_topic_request body = {.purge = true};
    if (str_equal(a->plan.rows->topic, a->spec.topic)) {
        body.purged_name = wire_str(a->plan.rows->topic);
    }
    held_topics_send(r, body);
}

static const struct list_deleted_topics_response_topic *find_unfinished(const struct action *a)
{
    const struct list_deleted_topics_response *deleted = a->spec.queried;
    return ARRAY_FIND(t, deleted->topics.items, deleted->topics.count,
                      is_selected(t, a->spec.topic));
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct list_deleted_topics_response_topic *t = find_unfinished(a);
    const struct action_row *borrower =
        ARRAY_FIND(row, a->plan.rows, a->plan.row_count, row->data != NULL);
    if (t == NULL && borrower != NULL) {
        text_add(now,
                 "the topic's own data is gone, but its borrowed segments were not erased; they "
                 "stay until you purge %s, or delete its objects",
                 TEXT_SAFE(borrower->data));
    } else if (t == NULL) {
        text_add(now,
                 "no registered broker has anything left of it; %scopies in other topics, on "
                 "removed disks and in a bucket's old versions are not covered",
                 model_find_topic(m, a->spec.topic) != NULL
                     ? "the existing topic of this name keeps its records; "
                     : "");
    } else if (t->purge_status.size == 0) {
        text_add(now, "topic id %s is still held", UUID_TEXT(&t->topic_id));
    } else {
        if (t->borrowers.size > 0) {
            text_add(now,
                     "its segments stay until `barnabas backup claim --borrowed` has run for %s; ",
                     TEXT_SAFE(t->borrowers.data));
        }
        text_add(now, "%s", TEXT_SAFE(t->purge_status.data));
    }
    return t == NULL && borrower == NULL;
}

static enum batch_step await_brokers(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    int64_t timeout_ms = a->host->wait_ms > 0 ? a->host->wait_ms : PURGE_TIMEOUT_MS;
    if (verify(a, m, why)) {
        return BATCH_STEP_END;
    }
    if (find_unfinished(a) != NULL) {
        text_format(a->moves.wait_reason, "%s", why);
        if (!a->stop && m->taken_ms - a->response_ms < timeout_ms) {
            return BATCH_STEP_WAIT;
        }
        text_format(why, "the purge is not confirmed: %s. Repeat the command to wait again",
                    a->moves.wait_reason);
    }
    FOR_EACH_MUTABLE(row, a->plan.rows, a->plan.row_count) {
        row->state = ACTION_ROW_FAILED; /* The accepted request has marked it as done. */
    }
    return BATCH_STEP_STOP;
}

const struct action_ops action_topic_purge = {
    .name = "topic-purge",
    .sharing = SHARES_TITLE,
    .arguments = {action_spec_set_topic},
    .parameters = parameters,
    .reads.query = query,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_purge,
    .preview.row = held_topics_format_row,
    .send = send_request,
    .can_validate = true,
    .advance = await_brokers,
    .verify = verify,
    .outcome.state_label = "topic",
    .replay.checks_topic_ids = true,
    .replay.irreversible = "erased records cannot be restored",
};
