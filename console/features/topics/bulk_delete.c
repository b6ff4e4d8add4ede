/* Deletes the marked topics or groups, except for those that may be in use. Row i is mark i.
 *
 * A row has its topic's id and the sum of its offsets, so a write or a commit after the preview
 * changes the plan, and nothing is sent. */
#include "console/features/topics/bulk_delete.h"

#include "common/base/crc32c.h"
#include "console/client/admin/groups.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin/topics.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/features/topics/kinds.h"

typedef const struct list_deleted_topics_response *hold_report;

static bool groups_are_fresh(const struct action_spec *spec, const struct model *m,
                             int64_t since_ms, char why[TEXT_MAX])
{
    const struct model_part *listing = &m->parts[MODEL_GROUPS];
    return action_cluster_fresh(spec, m, since_ms, why) &&
           (listing->error != NULL || listing->read_ms >= since_ms) &&
           ARRAY_ALL(g, m->groups, m->group_count,
                     g->error != NULL || MIN(g->members_read_ms, g->offsets_read_ms) >= since_ms);
}

static bool is_group_read(const struct model_group *g)
{
    return g->error == NULL && g->members_state == MODEL_READ && g->offsets_state == MODEL_READ &&
           !g->offsets_unconfirmed;
}

static struct action_row *add_row(struct action_plan *plan, const char *name, const char *reason)
{
    struct action_row *row = action_resource_row(plan, name, "exists", NULL);
    row->skip_reason = reason;
    plan->change_count -= reason != NULL;
    return row;
}

static uint32_t checksum_deletions(const struct action_plan *plan)
{
    uint32_t sum = 0; /* A sum, because the order of the rows depends on the table. */
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (row->skip_reason == NULL) {
            uint32_t crc = crc32c(row->topic, strlen(row->topic) + 1);
            crc = crc32c_extend(crc, &row->topic_id, sizeof row->topic_id);
            sum += crc32c_extend(crc, row->detail, strlen(row->detail));
        }
    }
    return sum;
}

/* A shell command evaluates its filter again, so only the confirmation ties it to its dry run. */
static void conclude(struct action_plan *plan, const char *noun, const char *advice)
{
    int count = plan->change_count;
    text_add(plan->title, "Delete %d of %d selected %ss", count, plan->row_count, noun);
    text_add(plan->confirm_name, "%d-%s%s-%06x", count, noun, text_plural(count),
             (unsigned)(checksum_deletions(plan) >> 8));
    plan->possible = count > 0;
    if (plan->possible) {
        PLAN_DETAIL(plan, "confirm", "%s", plan->confirm_name);
    }
    if (count < plan->row_count) {
        PLAN_NOTE(plan, "Skipped %ss stay. %s", noun, advice);
    }
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s%s", row->skip_reason != NULL ? "skipped: " : "",
             text_or(row->skip_reason, row->from_text));
}

static void poll_topics(const struct action_spec *spec, struct poll_scope *scope)
{
    scope->standard_apis = false; /* Only the statistics reveal consumers without a group. */
    scope->parts |= 1u << MODEL_SETTINGS;
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        poll_scope_add_settings(scope, mark->topic, MODEL_NO_BROKER);
    }
}

static bool topics_are_fresh(const struct action_spec *spec, const struct model *m,
                             int64_t since_ms, char why[TEXT_MAX])
{
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        const struct model_topic *t = model_find_topic(m, mark->topic);
        const struct model_settings *s = model_find_settings(m, mark->topic, MODEL_NO_BROKER);
        if (t != NULL && (s == NULL || (s->error == NULL && s->read_ms < since_ms) ||
                          ARRAY_ANY(p, t->partitions, t->partition_count,
                                    p->leader != MODEL_NO_BROKER &&
                                        model_sampled_ms(m, p, p->sampled_ms) < since_ms))) {
            return false;
        }
    }
    return groups_are_fresh(spec, m, since_ms, why);
}

/* The controller decides the hold time of each topic separately. */
void bulk_delete_query_holds(struct action_query *q, const struct action_spec *spec,
                             UNUSED const struct model *m)
{
    hold_report *reports = arena_array(&q->arena, (size_t)spec->mark_count, sizeof(hold_report));
    q->data = reports;
    q->is_optional = true; /* The preview then promises nothing. */
    for (int i = 0; i < spec->mark_count; i++) {
        struct list_deleted_topics_request body = {wire_str(spec->marks[i].topic),
                                                   .includes_backups = true,
                                                   .leaving_broker_id = MODEL_NO_BROKER};
        admin_list_deleted_topics(action_query_admin(q, action_query_store, &reports[i]), body);
    }
}

static bool has_consumer(const struct model *m, const struct model_topic *t)
{
    FOR_EACH(c, clients_of(m)->items, clients_of(m)->count) {
        if (c->kind == CLIENT_APPLICATION &&
            ARRAY_ANY(p, c->partitions, c->partition_count,
                      p->has_read && str_equal(p->topic, t->name))) {
            return true;
        }
    }
    return ARRAY_ANY(
        g, m->groups, m->group_count,
        ARRAY_ANY(s, g->subscriptions, g->subscription_count, str_equal(s->topic, t->name)));
}

/* A topic that receives records with old timestamps appears to be idle. */
static bool has_producer(const struct model *m, const struct model_topic *t)
{
    return ARRAY_ANY(c, clients_of(m)->items, clients_of(m)->count,
                     c->kind == CLIENT_APPLICATION && c->connections > 0 &&
                         ARRAY_ANY(p, c->partitions, c->partition_count,
                                   p->has_written && str_equal(p->topic, t->name)));
}

/* Returns why the topic must stay, or NULL. */
static const char *find_topic_use(const struct model *m, const struct model_topic *t,
                                  const struct topic_readers *readers)
{
    const struct model_settings *s = model_find_settings(m, t->name, MODEL_NO_BROKER);
    const struct model_setting *policy =
        s != NULL && s->error == NULL ? model_find_setting(s, "cleanup.policy") : NULL;
    if (t->internal || t->name[0] == '_') {
        return "internal";
    }
    if (policy == NULL || policy->value == NULL || t->error != NULL ||
        ARRAY_ANY(p, t->partitions, t->partition_count,
                  p->leader == MODEL_NO_BROKER || p->high_watermark < 0)) {
        return "its settings or offsets cannot be read";
    }
    return strstr(policy->value, "compact") != NULL ? "compacted"
           : readers->count.number > 0              ? "a group has offsets in it"
           : has_consumer(m, t)                     ? "a consumer reads it"
           : has_producer(m, t)                     ? "its producer is connected"
                                                    : NULL;
}

static bool plan_topics(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, struct err_text *text)
{
    if (!topics_are_fresh(spec, m, 1, TEXT_BUFFER)) {
        PLAN_WAIT(plan, "Waiting for the settings, offsets and readers of the topics.");
        return true;
    }
    if (m->parts[MODEL_GROUPS].state != MODEL_READ || model_may_hide_names(&m->security) ||
        !ARRAY_ALL(g, m->groups, m->group_count, is_group_read(g))) {
        return ERR_FAIL(text, false,
                        "not all groups can be read, so the readers of the topics are unknown; "
                        "delete each topic by its name");
    }
    AUTO_FREE struct topic_readers *readers = topic_usage_find_readers(m);
    const hold_report *reports = spec->queried;
    int held_count = 0;
    action_resource_begin(plan, spec->mark_count);
    for (int i = 0; i < spec->mark_count; i++) {
        const struct model_topic *t = model_find_topic(m, spec->marks[i].topic);
        const char *use =
            t == NULL ? "it does not exist" : find_topic_use(m, t, &readers[t - m->topics]);
        struct action_row *row = add_row(plan, spec->marks[i].topic, use);
        if (use != NULL) {
            continue;
        }
        hold_report report = reports != NULL ? reports[i] : NULL;
        int64_t hold_ms = report != NULL ? report->retention_ms : 0;
        plan->needs_verification |= report != NULL && report->backup_history_ms > 0;
        held_count += hold_ms > 0;
        row->from_text = hold_ms > 0 ? arena_printf(&plan->arena, "held for %s", TEXT_AGE(hold_ms))
                                     : "cannot be undone";
        row->topic_id = t->id;
        row->detail = arena_strdup(&plan->arena, TEXT_NUMBER(topic_usage_sum_end_offsets(t)));
        PLAN_EFFECT(plan, EFFECT_REMOVES_TOPIC, .topic = t->name, .row = row);
    }
    plan->irreversible = held_count == 0 ? "none of these topics is known to be held" : NULL;
    plan->undo_limit = arena_printf(
        &plan->arena, "for %d of %d, until the hold ends, or disk space or memory is needed",
        held_count, plan->change_count);
    conclude(plan, "topic", "To delete one, name it in `topic delete`.");
    return true;
}

static void send_topics(struct admin_request *r, const struct action *a)
{
    const char **names = NULL;
    int count = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (row->skip_reason == NULL) {
            *ARENA_PUSH(&r->arena, names, count) = row->topic;
        }
    }
    admin_delete_topics(admin_request_admin(r, admin_request_read_rows), names, count);
}

static bool verify_topics(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int count = ARRAY_SUM(int, row, a->plan.rows, a->plan.row_count,
                          row->skip_reason == NULL && model_find_topic(m, row->topic) == NULL);
    text_add(now, "%d of %d deleted", count, a->plan.change_count);
    return count == a->plan.change_count;
}

void bulk_delete_report_upload(struct action_plan *plan, const struct action_row *row,
                               const struct list_deleted_topics_response *deleted)
{
    FOR_EACH_ITEM(t, deleted->topics) {
        if (uuid_equal(&t->topic_id, &row->topic_id) && t->incomplete_partition_count > 0) {
            action_leave_out(plan, row->topic, -1,
                             "the final upload of %d partition%s, so the restore points may lack "
                             "the newest records%s",
                             (int)t->incomplete_partition_count,
                             text_plural(t->incomplete_partition_count),
                             t->expires_ms != 0 ? "; `barnabas topic undelete` returns them" : "");
        }
    }
}

static enum batch_step check_final_uploads(struct action *a, const struct model *m,
                                           char why[TEXT_MAX])
{
    const hold_report *reports = a->spec.queried;
    enum batch_step step = batch_advance(a, m, why);
    for (int i = 0; step == BATCH_STEP_END && reports != NULL && i < a->plan.row_count; i++) {
        if (reports[i] != NULL) {
            bulk_delete_report_upload(&a->plan, &a->plan.rows[i], reports[i]);
        }
    }
    return step;
}

static enum err undo_topics(struct action_spec *spec, UNUSED struct err_text *text)
{
    action_spec_set_kind(spec, &action_topic_undelete);
    return ERR_NONE;
}

static bool plan_groups(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, UNUSED struct err_text *text)
{
    if (!groups_are_fresh(spec, m, 1, TEXT_BUFFER)) {
        PLAN_WAIT(plan, "Waiting for the members and offsets of the groups.");
        return true;
    }
    action_resource_begin(plan, spec->mark_count);
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        const struct model_group *g = model_find_group(m, mark->topic);
        const char *use = g == NULL             ? "it is not listed"
                          : !is_group_read(g)   ? "its members or offsets cannot be read"
                          : g->member_count > 0 ? "it has members"
                                                : NULL;
        struct action_row *row = add_row(plan, mark->topic, use);
        if (use != NULL) {
            continue;
        }
        int64_t offset_sum = 0;
        FOR_EACH(o, g->offsets, g->offset_count) {
            offset_sum = model_sum(offset_sum, MAX(o->committed, 0));
            PLAN_EFFECT(plan, EFFECT_MOVES_OFFSET, o->topic, o->partition, .from = o->committed,
                        .to = MODEL_NONE);
        }
        row->from_text = arena_printf(&plan->arena, "%d offset%s", g->offset_count,
                                      text_plural(g->offset_count));
        row->detail = arena_strdup(&plan->arena, TEXT_NUMBER(offset_sum));
    }
    conclude(plan, "group", "Stop their consumers first.");
    return true;
}

static void send_groups(struct admin_request *r, const struct action *a)
{
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (row->skip_reason == NULL) {
            admin_delete_group(admin_request_admin(r, admin_request_read_rows), row->topic);
        }
    }
}

static bool verify_groups(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int count = ARRAY_SUM(int, row, a->plan.rows, a->plan.row_count,
                          row->skip_reason == NULL && model_find_group(m, row->topic) == NULL);
    text_add(now, "%d of %d deleted", count, a->plan.change_count);
    return count == a->plan.change_count;
}

#define DELETION                                                                                   \
    .reads.needs.parts = 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS | 1u << MODEL_OFFSETS,           \
    .reads.needs.everything = true, .preview.row = format_row,                                     \
    .preview.confirm_hint = "y: delete", .outcome.failed = "Deletion failed"
const struct action_ops bulk_delete_topics = {
    DELETION,
    .name = "topics-delete",
    .sharing = SHARES_PLAN,
    .reads.poll_scope = poll_topics,
    .reads.is_fresh = topics_are_fresh,
    .rights.on_topics = ACL_DELETE,
    .plan = plan_topics,
    .send = send_topics,
    .advance = check_final_uploads,
    .verify = verify_topics,
    .outcome.state_label = "topics",
    .replay.undo = undo_topics,
    .replay.author_rights = &(const struct action_rights){.on_topics = ACL_DELETE},
    .replay.lasting_effect = "the failure of any writes while the topics were deleted",
};

const struct action_ops bulk_delete_groups = {
    DELETION,
    .name = "groups-delete",
    .sharing = SHARES_PLAN,
    .reads.is_fresh = groups_are_fresh,
    .rights.on_groups = ACL_DELETE,
    .plan = plan_groups,
    .send = send_groups,
    .verify = verify_groups,
    .outcome.state_label = "groups",
    .replay.irreversible = "the change journal does not keep the offsets",
};
