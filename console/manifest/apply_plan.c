/* Plans `cluster apply`: one row for each difference between a manifest and the cluster. A
 * difference that cannot be applied is a skipped row, and makes the whole plan impossible. */

#include "console/actions/engine/journal_entry.h"
#include "console/actions/engine/undo.h"
#include "console/actions/kinds/alter_configs.h"
#include "console/actions/kinds/alter_security.h"
#include "console/actions/kinds/policy_preview.h"
#include "console/manifest/apply.h"
#include "console/model/config_value.h"

enum { BATCH_ROWS = 500 };

struct planner {
    struct action_plan *plan;
    const struct action_spec *spec;
    const struct manifest *wanted;
    const char *prune_prefix;
    const struct model *model;
    const struct apply_queried *queried;
    enum apply_step step;
    const char *error; /* The first one, or NULL. */
};

/* Attaches `data` to the newest row, and keeps the rows of one topic and step in one request. */
static void complete_row(struct planner *pl, struct apply_row data, const char *description)
{
    struct action_plan *plan = pl->plan;
    struct action_row *row = &plan->rows[plan->row_count - 1];
    const struct apply_row *previous = row > plan->rows ? row[-1].data : NULL;
    data.step = pl->step;
    data.topic = data.wanted != NULL ? data.wanted->name : data.topic;
    data.description = arena_strdup(&plan->arena, description);
    row->data = arena_dup(&plan->arena, &data, sizeof data);
    row->joins_previous = previous != NULL && previous->step == data.step &&
                          (data.step >= APPLY_CREATE_CLUSTER_ACLS ||
                           (data.wanted != NULL && data.wanted == previous->wanted));
}

static void refuse(struct planner *pl, const char *name, int line, const char *reason)
{
    struct arena *arena = &pl->plan->arena;
    if (pl->spec->undo) {
        action_leave_out(pl->plan, name, -1, "%s", reason);
        return;
    }
    action_resource_row(pl->plan, name, NULL, NULL)->skip_reason = arena_strdup(arena, reason);
    complete_row(pl, (struct apply_row){.line = line},
                 arena_printf(arena, "error in line %d: %s", line, reason));
    if (pl->error == NULL) {
        pl->error = arena_printf(arena, "%s:%d: %s: %s", pl->wanted->path, line, name, reason);
    }
}

static const char *name_topic(struct planner *pl, const char *topic)
{
    return arena_printf(&pl->plan->arena, APPLY_TOPIC_ROW "%s", topic);
}

static const char *name_config(struct planner *pl, const char *topic, const char *key)
{
    return arena_printf(&pl->plan->arena, APPLY_CONFIG_ROW "%s %s", topic, key);
}

static const char *format_count(struct planner *pl, int count, const char *noun)
{
    return count < 0 ? arena_printf(&pl->plan->arena, "default %ss", noun)
                     : arena_printf(&pl->plan->arena, "%d %s%s", count, noun, text_plural(count));
}

/* By convention a leading underscore marks the state of a service, as in _schemas. */
static bool prunes_topic(const struct planner *pl, const struct model_topic *t)
{
    return pl->prune_prefix != NULL && pl->wanted->topics_line != 0 && !t->internal &&
           t->name[0] != '_' && starts_with(t->name, pl->prune_prefix);
}

/* Makes the checks of `topic create` and `topic alter-config` that brokers do not make. Appends any
 * warning to `description`, and completes the config's row. */
static void complete_config(struct planner *pl, struct apply_row data, int replicas,
                            char description[TEXT_MAX])
{
    struct config_list one = {&data.change, 1};
    struct action_plan check = {0};
    config_list_warn_min_isr(&one, replicas, check.notice);
    text_add(description, "%s%s", check.notice[0] == '\0' ? "" : "; ", check.notice);
    complete_row(pl, data, description);
    if (!pl->spec->undo && !config_list_check_tiering(&one, pl->model, &check)) {
        pl->plan->pending |= check.pending;
        refuse(pl, name_topic(pl, data.wanted->name), data.line, check.notice);
    }
    arena_free(&check.arena);
}

static void plan_creation(struct planner *pl, const struct manifest_topic *w)
{
    char *size = TEXT_FORMAT("%s, %s", format_count(pl, w->partitions.value, "partition"),
                             format_count(pl, w->replicas.value, "replica"));
    action_resource_row(pl->plan, name_topic(pl, w->name), NULL, size);
    text_add(size, " (new)");
    complete_row(pl, (struct apply_row){.line = w->line, .wanted = w}, size);
    FOR_EACH(c, w->configs, w->config_count) {
        struct apply_row data = {.line = c->line, .wanted = w, .change = c->change};
        if (c->change.value != NULL) {
            action_resource_row(pl->plan, name_config(pl, w->name, c->change.key), NULL,
                                c->change.value);
            complete_config(pl, data, w->replicas.value, TEXT_FORMAT("%s", c->change.value));
        }
    }
}

static void plan_config(struct planner *pl, const struct manifest_topic *w,
                        const struct model_topic *t, const struct model_settings *s,
                        struct manifest_config c)
{
    char description[TEXT_MAX] = "";
    const char *key = c.change.key;
    const struct model_setting *now = alter_configs_find_topic_setting(s, key);
    if (now == NULL || now->sensitive) {
        refuse(pl, name_config(pl, w->name, key), c.line,
               now == NULL ? "unknown config name"
                           : "brokers hide its value; use `topic alter-config`");
        return;
    }
    const char *current = now->set ? now->value : NULL;
    if (pl->spec->undo ? !undo_restores_text(pl->plan, &pl->spec->entry->rows[c.line], current)
                       : config_value_is_equivalent(current, c.change.value)) {
        return;
    }
    struct apply_row data = {.line = c.line, .wanted = w, .change = c.change};
    data.is_destructive = alter_configs_changes_retention(now, c.change.value);
    alter_configs_add_topic_row(pl->plan, t, now, c.change, description)->topic =
        name_config(pl, w->name, key);
    complete_config(pl, data, model_replication_factor(t->partitions), description);
}

static void plan_configs(struct planner *pl, const struct manifest_topic *w,
                         const struct model_topic *t)
{
    const struct model_settings *all = pl->queried->settings;
    const struct model_settings *s = &all[w - pl->wanted->topics];
    if (w->config_count == 0 && !prunes_topic(pl, t)) {
        return;
    }
    if (s->error != NULL) {
        refuse(pl, name_topic(pl, w->name), w->line, s->error);
        return;
    }
    pl->plan->pending |= s->read_ms == 0;
    for (int i = 0; s->read_ms != 0 && i < w->config_count; i++) {
        plan_config(pl, w, t, s, w->configs[i]);
    }
    for (int i = 0; prunes_topic(pl, t) && i < s->count; i++) {
        const struct model_setting *now = &s->settings[i];
        bool stays = !now->set || now->sensitive || manifest_ignores_config(now) ||
                     ARRAY_ANY(config, w->configs, w->config_count,
                               strcmp(config->change.key, now->name) == 0);
        if (!stays) {
            const char *key = arena_strdup(&pl->plan->arena, now->name);
            plan_config(pl, w, t, s, (struct manifest_config){{key, NULL}, w->line});
        }
    }
}

static void plan_partitions(struct planner *pl, const struct manifest_topic *w,
                            const struct model_topic *t)
{
    char text[TEXT_MAX] = "";
    int count = w->partitions.value;
    const char *name = name_topic(pl, w->name);
    const char *before = format_count(pl, t->partition_count, "partition");
    for (int i = 0; w->replicas.value > 0 && i < t->partition_count; i++) {
        int factor = model_replication_factor(&t->partitions[i]);
        if (factor != w->replicas.value) {
            text_add(text,
                     "its replication factor is %d; first run: barnabas topic set-replicas %s %d",
                     factor, w->name, (int)w->replicas.value);
            refuse(pl, name, w->replicas.line, text);
            return;
        }
    }
    if (count > t->partition_count && !t->internal) {
        const char *after = format_count(pl, count, "partition");
        struct apply_row data = {.line = w->partitions.line, .wanted = w, .is_destructive = true};
        action_resource_row(pl->plan, name, before, after)->topic_id = t->id;
        text_add(text, "%s -> %s; keys will map to different partitions", before, after);
        complete_row(pl, data, text);
    } else if (count > 0 && count != t->partition_count) {
        text_add(text, "it has %s, and %s", before,
                 t->internal ? "is internal" : "the partition count cannot be reduced");
        refuse(pl, name, w->partitions.line, text);
    }
}

static void plan_topic(struct planner *pl, const struct manifest_topic *w)
{
    const struct model_topic *t = model_find_topic(pl->model, w->name);
    if (pl->spec->undo &&
        (t == NULL || !uuid_equal(&t->id, &pl->spec->entry->rows[w->line].topic_id))) {
        if (pl->step == APPLY_ALTER_CONFIGS) {
            refuse(pl, name_topic(pl, w->name), w->line, "the topic was deleted");
        }
    } else if (t == NULL) {
        if (pl->step == APPLY_CREATE_TOPICS) {
            plan_creation(pl, w);
        }
    } else if (t->partition_count == 0) {
        pl->plan->pending = true;
    } else if (pl->step == APPLY_ALTER_CONFIGS) {
        plan_configs(pl, w, t);
    } else if (pl->step == APPLY_ADD_PARTITIONS) {
        plan_partitions(pl, w, t);
    }
}

static void plan_deletion(struct planner *pl, const struct model_topic *t)
{
    if (prunes_topic(pl, t) && !manifest_has_topic(pl->wanted, t->name)) {
        const char *size = format_count(pl, t->partition_count, "partition");
        struct apply_row data = {.line = pl->wanted->topics_line,
                                 .topic = arena_strdup(&pl->plan->arena, t->name),
                                 .is_destructive = true,
                                 .may_be_denied = pl->model->security.restricted};
        action_resource_row(pl->plan, name_topic(pl, t->name), size, NULL)->topic_id = t->id;
        complete_row(pl, data, arena_printf(&pl->plan->arena, "%s and all records (delete)", size));
    }
}

static enum apply_step step_of(const struct security_entry *e, bool deletes)
{
    if (e->kind == SECURITY_POLICY) {
        return APPLY_POLICIES;
    }
    if (e->kind == SECURITY_QUOTA) {
        return deletes ? APPLY_DELETE_QUOTAS : APPLY_SET_QUOTAS;
    }
    if (e->acl.resource_type == ACL_CLUSTER) {
        return deletes ? APPLY_DELETE_CLUSTER_ACLS : APPLY_CREATE_CLUSTER_ACLS;
    }
    if (e->acl.permission_type == ACL_DENY) {
        return deletes ? APPLY_DELETE_DENY_ACLS : APPLY_CREATE_DENY_ACLS;
    }
    return deletes ? APPLY_DELETE_ALLOW_ACLS : APPLY_CREATE_ALLOW_ACLS;
}

/* Plans giving an ACL or a quota `value`, if that belongs to the current step. NULL deletes it. */
static void plan_entry(struct planner *pl, const struct security_entry *e, const char *value,
                       int line)
{
    char text[TEXT_MAX] = "";
    if (step_of(e, value == NULL) != pl->step) {
        return;
    }
    const struct security_entry *now = security_find(pl->model->security.entries[e->kind], e);
    const char *current = now == NULL ? NULL : now->value;
    if (security_unavailable(pl->model, e->kind, text) != NULL) {
        refuse(pl, e->name, line, text);
    } else if (pl->spec->undo ? undo_restores_text(pl->plan, &pl->spec->entry->rows[line], current)
                              : !str_equal(current, value)) {
        const struct action_row *row = alter_security_add_row(pl->plan, pl->model, e, value);
        struct apply_row data = {.entry = *(const struct security_entry *)row->data,
                                 .line = line,
                                 .is_destructive = value == NULL && !pl->spec->undo};
        alter_security_format_row(row, text);
        complete_row(pl, data, text);
    }
}

static void plan_entries(struct planner *pl, enum security_kind kind, enum apply_step last_step)
{
    char why[TEXT_MAX];
    const struct model_part *part = &pl->model->parts[security_kinds[kind].part];
    struct security_list now = pl->model->security.entries[kind];
    int line = pl->wanted->security_lines[kind];
    bool prunes = pl->prune_prefix != NULL && line != 0;
    pl->plan->pending |= line != 0 && part->state != MODEL_READ && part->error == NULL;
    if (prunes && part->error != NULL) {
        refuse(pl, "--prune", line, security_unavailable(pl->model, kind, why));
    }
    for (; pl->step <= last_step; pl->step++) {
        FOR_EACH(w, pl->wanted->entries, pl->wanted->entry_count) {
            plan_entry(pl, &w->entry, w->entry.value, w->line);
        }
        for (int i = 0; prunes && i < now.count; i++) {
            if (manifest_prefix_covers_entry(pl->prune_prefix, &now.items[i]) &&
                !manifest_has_entry(pl->wanted, &now.items[i])) {
                plan_entry(pl, &now.items[i], NULL, line);
            }
        }
    }
}

/* Names a created, extended or deleted topic, which an undo cannot restore. */
static void leave_out_topic(struct planner *pl, const struct action_row *row)
{
    if (!starts_with(row->topic, APPLY_TOPIC_ROW) || row->state == ACTION_ROW_FAILED) {
        return;
    }
    const char *name = row->topic + strlen(APPLY_TOPIC_ROW);
    const struct model_topic *t = model_find_topic(pl->model, name);
    if (row->to_text == NULL && (t == NULL || !uuid_equal(&t->id, &row->topic_id))) {
        action_leave_out(pl->plan, row->topic, -1,
                         "deleted records cannot be restored, except by `topic undelete`");
    } else if (t != NULL && row->from_text == NULL) {
        action_leave_out(pl->plan, row->topic, -1,
                         "it may hold records; `barnabas topic delete %s` removes it", name);
    } else if (t != NULL &&
               str_equal(row->to_text, format_count(pl, t->partition_count, "partition"))) {
        action_leave_out(pl->plan, row->topic, -1, "partitions cannot be removed");
    }
}

/* Adds the totals, the warnings and the required confirmation of a possible plan. */
static void review_plan(struct planner *pl, int first_acl)
{
    struct action_plan *plan = pl->plan;
    int destructive = 0;
    int permanent = 0;
    for (int i = 0; i < plan->row_count; i++) {
        const struct apply_row *data = plan->rows[i].data;
        destructive += data->is_destructive;
        permanent += data->topic != NULL && data->step != APPLY_ALTER_CONFIGS;
    }
    PLAN_DETAIL(plan, "changes", "%d, of which %d destructive", plan->row_count, destructive);
    static const char limit[] = "new topics and partitions stay, and deleted topics are lost";
    if (permanent == plan->row_count) {
        plan->irreversible = limit;
    } else if (permanent > 0) {
        PLAN_DETAIL(plan, "undo", "only in part: %s", limit);
    }
    /* A pipeline that always confirms deletions must not thereby confirm a lockout. */
    bool locks_out = alter_security_review_acls(plan, first_acl, pl->model);
    text_format(plan->confirm_name, "%s", locks_out ? "lockout" : destructive > 0 ? "cluster" : "");
}

static int count_possible_rows(const struct planner *pl)
{
    enum { OTHER_ROWS_PER_TOPIC = 3 }; /* Its creation or new partitions, and errors. */
    const struct model_settings *settings = pl->queried->settings;
    int count = pl->model->topic_count + pl->wanted->entry_count;
    for (int kind = 0; kind < SECURITY_KINDS; kind++) {
        count += pl->model->security.entries[kind].count + 1;
    }
    for (int i = 0; i < pl->wanted->topic_count; i++) {
        count += OTHER_ROWS_PER_TOPIC + pl->wanted->topics[i].config_count;
        for (int k = 0; k < settings[i].count; k++) {
            count += settings[i].settings[k].set;
        }
    }
    return count;
}

bool apply_plan(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                UNUSED struct err_text *text)
{
    const struct apply_spec *s = spec->data;
    struct planner pl = {
        plan, spec, &s->wanted, s->prune_prefix, .model = m, .queried = spec->queried};
    text_add(plan->title, "Apply %s", spec->undo ? "" : TEXT_SAFE(s->wanted.path));
    action_resource_begin(plan, count_possible_rows(&pl));
    for (int i = 0; spec->undo && i < spec->entry->row_count; i++) {
        leave_out_topic(&pl, &spec->entry->rows[i]);
    }
    for (; pl.step < APPLY_DELETE_TOPICS; pl.step++) {
        for (int i = 0; i < s->wanted.topic_count; i++) {
            plan_topic(&pl, &s->wanted.topics[i]);
        }
    }
    for (int i = 0; i < m->topic_count; i++) {
        plan_deletion(&pl, &m->topics[i]);
    }
    plan_entries(&pl, SECURITY_POLICY, APPLY_POLICIES);
    plan->pending |= s->wanted.security_lines[SECURITY_POLICY] != 0 &&
                     m->parts[MODEL_POLICIES].state == MODEL_READ &&
                     !pl.queried->policies.is_requested;
    plan_entries(&pl, SECURITY_QUOTA, APPLY_DELETE_QUOTAS);
    int first_acl = plan->row_count;
    plan_entries(&pl, SECURITY_ACL, APPLY_STEPS - 1);
    if (plan->pending) {
        plan->row_count = plan->change_count = plan->omission_count = 0;
        text_add(plan->notice, "Waiting for the cluster's configs, ACLs and quotas.");
    } else if (pl.error != NULL) {
        text_add(plan->notice, "Cannot apply %s", TEXT_SAFE(pl.error));
        return true;
    } else if (plan->row_count == 0) {
        plan->already_applied = true;
        text_add(plan->notice, "%s",
                 spec->undo ? "" : "Nothing to do: the cluster matches the file.");
    } else {
        plan->possible = true;
        plan->is_drift = !spec->undo;
        plan->batch_rows = BATCH_ROWS;
        review_plan(&pl, first_acl);
        policy_preview_show(plan, &pl.queried->policies);
    }
    if (s->prune_prefix != NULL) {
        action_warn_hidden_topics(plan, m);
    }
    if (s->wanted.incomplete_line != 0) {
        PLAN_NOTE(plan, "The file is an incomplete export.");
    }
    return true;
}
