/* `topic purge`. It ends when every broker has confirmed the erasure. */
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/kinds/held_topics.h"
#include "console/actions/kinds/kinds.h"

enum { PURGE_TIMEOUT_MS = 60000 };

static bool is_selected(const struct list_deleted_topics_response_topic *t, const char *word)
{
    return wire_str_is(t->name, word) || str_equal(UUID_TEXT(&t->topic_id), word);
}

static void add_deleted(struct action_plan *plan,
                        const struct list_deleted_topics_response_topic *t)
{
    action_resource_row(plan, wire_str_dup(&plan->arena, t->name),
                        t->purge_status.size > 0
                            ? TEXT_FORMAT("id %s, being purged", UUID_TEXT(&t->topic_id))
                            : held_topics_describe(t, TEXT_BUFFER),
                        NULL)
        ->topic_id = t->topic_id;
    if (t->borrowers.size > 0) {
        PLAN_NOTE(plan, "The segments that these topics borrow are spared: %s.",
                  TEXT_SAFE(wire_str_dup(&plan->arena, t->borrowers)));
    }
    if (t->source.size > 0) {
        PLAN_NOTE(plan,
                  "It was restored from %s, whose objects are not erased, even if it borrowed "
                  "them; purge that topic too, or delete its objects.",
                  TEXT_SAFE(wire_str_dup(&plan->arena, t->source)));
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
        action_resource_row(plan, row->topic, row->from_text, NULL)->topic_id = row->topic_id;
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
    plan->irreversible = spec->ops->irreversible; /* A purge is repeated, and not resumed. */
    if (plan->previewed != NULL && plan->previewed->possible && repeat_preview(plan, spec)) {
        return true;
    }
    action_resource_begin(plan, deleted->topics.count + 1);
    FOR_EACH_ITEM(t, deleted->topics) {
        if (is_selected(t, spec->topic)) {
            add_deleted(plan, t);
        }
    }
    if (plan->row_count == 0 && deleted->confirms_purges) {
        struct uuid id;
        action_resource_row(plan, spec->topic, "whatever the brokers have left of it", NULL)
            ->topic_id = uuid_parse(spec->topic, &id) ? id : uuid_zero();
        PLAN_NOTE(plan, "The cluster holds no such topic, so check the spelling.");
    }
    if (model_find_topic(m, spec->topic) != NULL) {
        PLAN_NOTE(plan, "The existing topic of this name keeps its records.");
    }
    PLAN_NOTE(plan, "The deleted records will be erased permanently, also in remote storage and in "
                    "all recovery points.");
    err_set(text, "the cluster holds no deleted topic %s; see `barnabas topic list-deleted`",
            spec->topic);
    return plan->row_count > 0;
}

static void send_request(struct admin_request *r, const struct action *a)
{
    struct alter_deleted_topic_request body = {.purge = true, .validate_only = r->validate_only};
    if (str_equal(a->plan.rows->topic, a->spec.topic)) {
        body.purged_name = wire_str(a->plan.rows->topic);
    }
    r->data = arena_dup(&r->arena, &body, sizeof body);
    held_topics_send_next(r, NULL);
}

static bool verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct list_deleted_topics_response *deleted = a->spec.queried;
    const struct list_deleted_topics_response_topic *t = ARRAY_FIND(
        one, deleted->topics.items, deleted->topics.count, is_selected(one, a->spec.topic));
    LOCAL_ARENA(arena);
    if (!deleted->confirms_purges) {
        text_add(now, "the cluster runs Barnabas 0.10.0, which cannot confirm a purge; upgrade it");
    } else if (t == NULL) {
        text_add(now, "erased on every registered broker; copies in other topics, on removed disks "
                      "and in a bucket's old versions are not covered");
    } else if (t->purge_status.size == 0) {
        text_add(now, "topic id %s is still held", UUID_TEXT(&t->topic_id));
    } else {
        if (t->borrowers.size > 0) {
            text_add(now, "its segments stay until `barnabas backup take-over` has run for %s; ",
                     TEXT_SAFE(wire_str_dup(&arena, t->borrowers)));
        }
        text_add(now, "%s", TEXT_SAFE(wire_str_dup(&arena, t->purge_status)));
    }
    return deleted->confirms_purges && t == NULL;
}

static enum batch_step await_brokers(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    int64_t timeout_ms = a->host->wait_ms > 0 ? a->host->wait_ms : PURGE_TIMEOUT_MS;
    if (verify(a, m, why)) {
        return BATCH_STEP_END;
    }
    text_format(a->copy.wait_reason, "%s", why);
    if (!a->stop && m->taken_ms - a->response_ms < timeout_ms) {
        return BATCH_STEP_WAIT;
    }
    FOR_EACH_MUTABLE(row, a->plan.rows, a->plan.row_count) {
        row->state = ACTION_ROW_FAILED; /* The accepted request has marked it as done. */
    }
    text_format(why, "the purge is not confirmed: %s. Repeat the command to wait again",
                a->copy.wait_reason);
    return BATCH_STEP_STOP;
}

ACTION_KIND(action_topic_purge) = {.name = "topic-purge",
                                   .arguments = {action_spec_set_topic},
                                   .query = held_topics_query,
                                   .plan = plan_purge,
                                   .row = held_topics_format_row,
                                   .send = send_request,
                                   .read_response = held_topics_send_next,
                                   .can_validate = true,
                                   .advance = await_brokers,
                                   .verify = verify,
                                   .state_label = "topic",
                                   .failed = "Request failed",
                                   .api = "AlterDeletedTopic",
                                   .checks_topic_ids = true,
                                   .irreversible = "erased records cannot be restored"};
