/* Plans `cluster apply`: one row for each difference between a manifest and the cluster. A
 * difference that cannot be applied is a skipped row, and makes the whole plan impossible. */

#include "console/base/config_value.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/early_response.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/state_topics.h"
#include "console/features/manifest/apply.h"
#include "console/features/partitions/partitions.h"
#include "console/features/security/security.h"
#include "console/features/settings/settings.h"

enum { BATCH_ROWS = 500 };

struct planner {
    struct action_plan *plan;
    const struct action_spec *spec;
    const struct manifest *wanted;
    const struct apply_spec *apply;
    const struct model *model;
    const struct apply_queried *queried;
    const struct action_plan *moves; /* The changes of replicas, as a plan of their own. */
    enum apply_step step;
    const char *error; /* The first one, or NULL. */
};

bool apply_prunes(const struct apply_spec *s, int section, const char *name)
{
    int line = section == MANIFEST_TOPICS     ? s->wanted.topics_line
               : section == MANIFEST_DEFAULTS ? s->wanted.defaults.line
                                              : s->wanted.security_lines[section];
    return s->prune_prefix != NULL && line != 0 &&
           starts_with(section == MANIFEST_DEFAULTS ? "" : name, s->prune_prefix) &&
           manifest_find_exclusion(&s->wanted, section, name) == NULL;
}

DEFINE_ORDER(compare_topics, struct apply_topic, strcmp(a->name, b->name))

void apply_sort_topics(struct apply_queried *queried)
{
    ARRAY_SORT(queried->topics, queried->topic_count, compare_topics);
}

struct apply_topic *apply_find_topic(const struct apply_queried *queried, const char *name)
{
    struct apply_topic key = {.name = name};
    return ARRAY_SEARCH(&key, queried->topics, queried->topic_count, compare_topics);
}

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
    return topic[0] == '\0' ? arena_printf(&pl->plan->arena, APPLY_DEFAULT_ROW "%s", key)
                            : arena_printf(&pl->plan->arena, APPLY_CONFIG_ROW "%s %s", topic, key);
}

static const char *format_count(struct planner *pl, int count, const char *noun)
{
    return count < 0 ? arena_printf(&pl->plan->arena, "default %ss", noun)
                     : arena_printf(&pl->plan->arena, "%d %s%s", count, noun, text_plural(count));
}

/* Like format_count(), but shows the brokers' setting `key` if the file omits the count. */
static const char *resolve_count(struct planner *pl, int count, const char *noun, const char *key)
{
    const struct model_setting *s = model_find_setting(&pl->queried->broker, key);
    int64_t fallback = s == NULL || s->value == NULL ? -1 : config_value_number(s->value);
    return count >= 0 || fallback <= 0 || fallback > INT_MAX
               ? format_count(pl, count, noun)
               : arena_printf(&pl->plan->arena, "%s by default",
                              format_count(pl, (int)fallback, noun));
}

/* Makes the plan wait, and returns empty facts, if the query has not read the topic yet. */
static const struct apply_topic *require_topic(struct planner *pl, const char *name)
{
    static const struct apply_topic unread;
    const struct apply_topic *t = apply_find_topic(pl->queried, name);
    pl->plan->pending |= t == NULL || (t->settings.read_ms == 0 && t->settings.error == NULL);
    return t != NULL ? t : &unread;
}

static const char *explain_sparing(struct planner *pl, const char *topic)
{
    const struct model_setting *policy =
        model_find_setting(&require_topic(pl, topic)->settings, "cleanup.policy");
    if (manifest_nearly_excludes(pl->wanted, topic)) {
        return "`exclude` matches it if .* means any text; write * for that, or [.]* for a dot";
    }
    return service_topics_explain(topic, policy == NULL || str_equal(policy->value, "compact"),
                                  pl->queried->evidence);
}

static const struct manifest_config *find_config(const struct manifest_topic *w, const char *key)
{
    return ARRAY_FIND(c, w->configs, w->config_count, str_equal(c->change.key, key));
}

/* With eligible leader replicas, the controller sets a default min ISR and refuses to delete it
 * (KIP-966). barnabasd lists only an operator's value, and can take it back. Pruning does that for
 * a 1 alone, because it must lower no topic's minimum. */
static bool prunes_default(const struct planner *pl, const struct model_setting *s)
{
    const struct model_healing *h = pl->model->healing;
    bool has_default_min_isr = h != NULL && h->ignores_adding_replicas;
    return s->cluster_value != NULL && !s->read_only &&
           (!str_equal(s->name, "min.insync.replicas") ||
            (has_default_min_isr && str_equal(s->cluster_value, "1"))) &&
           apply_prunes(pl->apply, MANIFEST_DEFAULTS, s->name);
}

/* Returns true if the plan changes the default of the topic config `key`, and sets *value to the
 * new one, or to NULL if that is unknown. */
static bool changes_default(const struct planner *pl, const char *key, const char **value)
{
    const char *names[] = {key, TEXT_FORMAT("log.%s", key), TEXT_FORMAT("log.cleaner.%s", key)};
    FOR_EACH(name, names, ARRAY_LENGTH(names)) {
        const struct manifest_config *c = find_config(&pl->wanted->defaults, *name);
        struct model_setting now;
        if (config_lookup_default(&pl->plan->arena, &pl->queried->broker, *name, &now) &&
            (c != NULL ? !config_value_is_equivalent(now.cluster_value, c->change.value)
                       : prunes_default(pl, &now))) {
            *value = text_or(c != NULL ? c->change.value : NULL, now.fallback);
            return true;
        }
    }
    return false;
}

/* Makes the checks of `topic create` and `topic alter` that brokers do not make. Appends any
 * warning to `description`, and completes the config's row. */
static void complete_config(struct planner *pl, struct apply_row data, int replicas,
                            char description[TEXT_MAX])
{
    struct config_list one = {&data.change, 1};
    struct action_plan check = {0};
    config_list_warn_min_isr(&one, replicas, check.notice);
    text_add(description, "%s%s", check.notice[0] == '\0' ? "" : "; ", check.notice);
    if (early_response_is_enabled_by(data.change.key, data.change.value)) {
        text_add(description, "; " EARLY_RESPONSE_WARNING);
    }
    complete_row(pl, data, description);
    if (!pl->spec->undo && !config_list_check_tiering(&one, pl->model, &check)) {
        pl->plan->pending |= check.pending;
        refuse(pl, name_topic(pl, data.wanted->name), data.line, check.notice);
    }
    arena_free(&check.arena);
}

static void plan_creation(struct planner *pl, const struct manifest_topic *w)
{
    if (state_topic_find(w->name) != NULL) {
        refuse(pl, name_topic(pl, w->name), w->line,
               "the brokers create this internal topic on first use");
        return;
    }
    char *size = TEXT_FORMAT("%s, %s", format_count(pl, w->partitions.value, "partition"),
                             format_count(pl, w->replicas.value, "replica"));
    action_resource_row(pl->plan, name_topic(pl, w->name), NULL, size);
    text_format(size, "%s, %s (new)",
                resolve_count(pl, w->partitions.value, "partition", "num.partitions"),
                resolve_count(pl, w->replicas.value, "replica", "default.replication.factor"));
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

static enum apply_step step_of_config(const struct planner *pl, const struct model_setting *now,
                                      const char *value, enum apply_step usual)
{
    bool raises = str_equal(now->name, "min.insync.replicas") &&
                  config_value_number(value) > config_value_number(now->value);
    return !raises || pl->moves->change_count == 0 ? usual
           : usual == APPLY_ALTER_DEFAULTS         ? APPLY_RAISE_DEFAULT_MIN_ISR
                                                   : APPLY_RAISE_MIN_ISR;
}

/* Plans a config of `t`, or a default if `t` is NULL, if that belongs to the current step. */
static void plan_config(struct planner *pl, const struct manifest_topic *w,
                        const struct model_topic *t, const struct model_settings *s,
                        struct manifest_config c)
{
    char description[TEXT_MAX] = "";
    const char *key = c.change.key;
    enum apply_step step = t != NULL ? APPLY_ALTER_CONFIGS : APPLY_ALTER_DEFAULTS;
    const struct model_setting *own = config_lookup_find(CONFIG_RESOURCE_TOPIC, s, key);
    struct model_setting now = own != NULL ? *own : (struct model_setting){0};
    bool exists = t != NULL ? own != NULL : config_lookup_default(&pl->plan->arena, s, key, &now);
    const char *obstacle = !exists ? "unknown config name"
                           : now.sensitive
                               ? "brokers hide its value; use `topic alter` or `cluster alter`"
                           : now.read_only && c.change.value != NULL
                               ? "read-only config; edit the brokers' config files"
                               : NULL;
    if (obstacle != NULL) {
        if (pl->step == step) {
            refuse(pl, name_config(pl, w->name, key), c.line, obstacle);
        }
        return;
    }
    if (t != NULL && c.change.value == NULL && changes_default(pl, key, &now.fallback)) {
        step = APPLY_INHERIT_DEFAULTS;
    }
    const char *current = now.set ? now.value : NULL;
    const char *next = text_or(c.change.value, now.fallback);
    if (step_of_config(pl, &now, next, step) != pl->step ||
        (pl->spec->undo ? !undo_restores_text(pl->plan, &pl->spec->entry->rows[c.line], current)
                        : config_value_is_equivalent(current, c.change.value))) {
        return;
    }
    struct apply_row data = {.line = c.line, .wanted = w, .change = c.change};
    data.is_destructive = alter_configs_changes_retention(&now, c.change.value);
    alter_configs_add_row(pl->plan, t, &now, c.change, description)->topic =
        name_config(pl, w->name, key);
    complete_config(pl, data,
                    t != NULL && w->replicas.value < 0 ? model_replication_factor(t->partitions)
                                                       : w->replicas.value,
                    description);
}

static void plan_configs(struct planner *pl, const struct manifest_topic *w,
                         const struct model_topic *t)
{
    bool prunes = t == NULL ? apply_prunes(pl->apply, MANIFEST_DEFAULTS, "")
                            : !t->internal && apply_prunes(pl->apply, MANIFEST_TOPICS, t->name) &&
                                  service_topics_explain(t->name, false, SERVICE_NO_GROUP) == NULL;
    if (w->config_count == 0 && !prunes) {
        return;
    }
    const struct model_settings *s =
        t == NULL ? &pl->queried->broker : &require_topic(pl, t->name)->settings;
    if (s->error != NULL && pl->step == APPLY_ALTER_CONFIGS) {
        refuse(pl, t == NULL ? "defaults" : name_topic(pl, w->name), w->line, s->error);
    }
    pl->plan->pending |= s->read_ms == 0 && s->error == NULL;
    for (int i = 0; s->read_ms != 0 && i < w->config_count; i++) {
        plan_config(pl, w, t, s, w->configs[i]);
    }
    for (int i = 0; prunes && i < s->count; i++) {
        const struct model_setting *now = &s->settings[i];
        if ((t == NULL ? prunes_default(pl, now) : now->set) && !now->sensitive &&
            !manifest_ignores_config(now) && find_config(w, now->name) == NULL) {
            const char *key = arena_strdup(&pl->plan->arena, now->name);
            plan_config(pl, w, t, s, (struct manifest_config){{key, NULL}, w->line});
        }
    }
}

/* Plans all replication factors together, so that the new replicas are spread evenly. The result
 * uses the main plan's arena, and becomes its `data`. */
static const struct action_plan *prepare_moves(struct planner *pl)
{
    struct action_plan *plan = pl->plan;
    const struct model *m = pl->model;
    struct action_plan *moves = arena_alloc(&plan->arena, sizeof *moves);
    int *factors = arena_array(&plan->arena, (size_t)m->topic_count + 1, sizeof *factors);
    bool differs = false;
    FOR_EACH(w, pl->wanted->topics, pl->wanted->topic_count) {
        const struct model_topic *t = model_find_topic(m, w->name);
        if (t != NULL && w->replicas.value > 0 &&
            ARRAY_ANY(p, t->partitions, t->partition_count,
                      model_replication_factor(p) != w->replicas.value)) {
            factors[t - m->topics] = w->replicas.value;
            differs = true;
        }
    }
    moves->arena = plan->arena;
    moves->detail_count = 1; /* The first detail of a plan belongs to the engine. */
    moves->previewed = plan->previewed != NULL ? plan->previewed->data : NULL;
    if (pl->spec->undo && (pl->spec->entry->phases & 1u << ACTION_PHASE_REPLICAS) != 0) {
        partition_replay_plan(moves, pl->spec, m, NULL);
    } else if (differs && !rebalance_reuse(moves, m)) {
        rebalance_plan(moves, m,
                       (struct rebalance_goal){PLACEMENT_REPLICATION_FACTOR, MODEL_NO_BROKER,
                                               .factors = factors},
                       false);
    }
    plan->arena = moves->arena;
    plan->pending = moves->pending;
    plan->omissions = moves->omissions;
    plan->omission_count = moves->omission_count;
    plan->data = moves;
    return moves;
}

static void plan_moves(struct planner *pl)
{
    struct action_plan *plan = pl->plan;
    FOR_EACH(row, pl->moves->rows, pl->moves->row_count) {
        char text[TEXT_MAX] = "";
        const struct manifest_topic *w = manifest_find_topic(pl->wanted, row->topic);
        int line = w != NULL ? w->replicas.line : 0;
        if (row->skip_reason == NULL && pl->moves->possible) {
            plan->rows[plan->row_count++] = *row;
            plan->change_count++;
            text_add(text, "replicas ");
            rebalance_format_row(row, text);
            complete_row(
                pl,
                (struct apply_row){.line = line,
                                   .is_destructive = row->to_replicas.count < row->replicas.count},
                text);
        } else if (!pl->spec->undo) {
            text_add(text, "partition %s-%d", row->topic, (int)row->partition);
            refuse(pl, text, line, text_or(row->skip_reason, pl->moves->notice));
        }
    }
}

static void review_moves(struct action_plan *plan, const struct action_plan *moves)
{
    plan->phases |= moves->phases;
    plan->needs_verification = true;
    plan->copies_data = moves->copies_data;
    plan->loads = moves->loads;
    plan->load_count = moves->load_count;
    FOR_EACH(detail, moves->details + 1, moves->detail_count - 1) {
        PLAN_DETAIL(plan, detail->label, "%s", detail->text);
    }
    text_add(plan->notice, "%s", moves->notice);
}

static void plan_partitions(struct planner *pl, const struct manifest_topic *w,
                            const struct model_topic *t)
{
    char text[TEXT_MAX] = "";
    int count = w->partitions.value;
    const char *name = name_topic(pl, w->name);
    const char *before = format_count(pl, t->partition_count, "partition");
    if (count > t->partition_count && !t->internal) {
        const char *after = format_count(pl, count, "partition");
        struct apply_row data = {.line = w->partitions.line, .wanted = w, .is_destructive = true};
        action_resource_row(pl->plan, name, before, after)->topic_id = t->id;
        text_add(text, "%s -> %s; keys will map to different partitions", before, after);
        PLAN_EFFECT(pl->plan, EFFECT_USES_TOPIC, .topic = t->name);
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
    if (w->is_absent) {
        return;
    }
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
    } else if (pl->step == APPLY_ADD_PARTITIONS) {
        plan_partitions(pl, w, t);
    } else {
        plan_configs(pl, w, t);
    }
}

static void plan_deletion(struct planner *pl, const struct model_topic *t, int line)
{
    const char *size = format_count(pl, t->partition_count, "partition");
    const char *new_hold = NULL;
    int64_t hold_ms = changes_default(pl, "deleted.topic.retention.ms", &new_hold)
                          ? MODEL_UNKNOWN
                          : require_topic(pl, t->name)->hold_ms;
    struct apply_row data = {.line = line,
                             .topic = arena_strdup(&pl->plan->arena, t->name),
                             .is_destructive = true,
                             .may_be_denied = pl->model->security.restricted};
    struct action_row *row = action_resource_row(pl->plan, name_topic(pl, t->name), size, NULL);
    row->topic_id = t->id;
    row->detail = hold_ms > 0    ? arena_printf(&pl->plan->arena, "held for %s", TEXT_AGE(hold_ms))
                  : hold_ms == 0 ? "not held"
                                 : "perhaps not held";
    complete_row(pl, data, TEXT_FORMAT("%s (delete; %s)", size, row->detail));
    PLAN_EFFECT(pl->plan, EFFECT_REMOVES_TOPIC, .topic = t->name, .row = row);
}

/* Plans the unwanted topics of `step`: those to delete, or those to spare. */
static void plan_unwanted(struct planner *pl, enum apply_step step)
{
    pl->step = step;
    FOR_EACH(t, pl->model->topics, pl->model->topic_count) {
        const struct manifest_topic *w = manifest_find_topic(pl->wanted, t->name);
        if (w != NULL ? !w->is_absent || !str_equal(w->name, t->name)
                      : t->internal || !apply_prunes(pl->apply, MANIFEST_TOPICS, t->name)) {
            continue;
        }
        int line = w != NULL ? w->line : pl->wanted->topics_line;
        const char *reason = w != NULL ? NULL : explain_sparing(pl, t->name);
        if ((reason != NULL) != (step == APPLY_SPARE)) {
            continue;
        }
        if (reason != NULL) {
            action_resource_row(pl->plan, name_topic(pl, t->name), NULL, NULL)->skip_reason =
                reason;
            pl->plan->change_count--;
            complete_row(pl, (struct apply_row){.line = line}, TEXT_FORMAT("spared: %s", reason));
        } else if (t->internal) {
            refuse(pl, name_topic(pl, t->name), line, "an internal topic cannot be deleted");
        } else {
            plan_deletion(pl, t, line);
        }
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
    bool prunes = pl->apply->prune_prefix != NULL && line != 0;
    pl->plan->pending |= line != 0 && part->state != MODEL_READ && part->error == NULL;
    if (prunes && part->error != NULL) {
        refuse(pl, "--prune", line, security_unavailable(pl->model, kind, why));
    }
    for (; pl->step <= last_step; pl->step++) {
        FOR_EACH(w, pl->wanted->entries, pl->wanted->entry_count) {
            plan_entry(pl, &w->entry, w->entry.value, w->line);
        }
        for (int i = 0; prunes && i < now.count; i++) {
            /* No file can list a quota of an entity type that Kafka lacks. */
            bool is_foreign = kind == SECURITY_QUOTA &&
                              ARRAY_ALL(name, now.items[i].entity, QUOTA_ENTITIES, *name == NULL);
            if (!is_foreign &&
                apply_prunes(pl->apply, (int)kind, manifest_entry_subject(&now.items[i])) &&
                !manifest_has_entry(pl->wanted, &now.items[i])) {
                plan_entry(pl, &now.items[i], NULL, line);
            }
        }
    }
}

/* Names a created, extended or deleted topic, which an undo cannot restore. */
static void leave_out_topic(struct planner *pl, const struct action_row *row)
{
    if (!starts_with(row->topic, APPLY_TOPIC_ROW) || row->state == ACTION_ROW_FAILED ||
        row->skip_reason != NULL) {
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
        permanent += data->step == APPLY_CREATE_TOPICS || data->step == APPLY_ADD_PARTITIONS ||
                     data->step == APPLY_DELETE_TOPICS;
    }
    PLAN_DETAIL(plan, "changes", "%d, of which %d destructive", plan->row_count, destructive);
    static const char limit[] =
        "new topics and partitions stay, and only `topic undelete` restores a held topic";
    if (permanent == plan->row_count) {
        plan->irreversible = limit;
    } else if (permanent > 0) {
        plan->undo_limit = arena_printf(&plan->arena, "only in part: %s", limit);
    }
    if (pl->moves->possible) {
        review_moves(plan, pl->moves);
    }
    /* A pipeline that always confirms deletions must not thereby confirm a lockout. */
    bool locks_out = alter_acls_review(plan, first_acl, pl->model);
    text_format(plan->confirm_name, "%s", locks_out ? "lockout" : destructive > 0 ? "cluster" : "");
}

static int count_possible_rows(const struct planner *pl)
{
    enum { OTHER_ROWS_PER_TOPIC = 3 }; /* Its creation or new partitions, and errors. */
    int count = pl->moves->row_count + pl->queried->broker.count +
                pl->wanted->defaults.config_count + 1 + pl->model->topic_count +
                pl->wanted->entry_count;
    for (int kind = 0; kind < SECURITY_KINDS; kind++) {
        count += pl->model->security.entries[kind].count + 1;
    }
    for (int i = 0; i < pl->wanted->topic_count; i++) {
        count += OTHER_ROWS_PER_TOPIC + pl->wanted->topics[i].config_count;
    }
    FOR_EACH(t, pl->queried->topics, pl->queried->topic_count) {
        count += ARRAY_SUM(int, s, t->settings.settings, t->settings.count, s->set);
    }
    return count;
}

bool apply_plan(struct action_plan *plan, const struct action_spec *spec, const struct model *m,
                UNUSED struct err_text *text)
{
    const struct apply_spec *s = spec->data;
    struct planner pl = {plan, spec, &s->wanted, s, .model = m, .queried = spec->queried};
    text_add(plan->title, "Apply ");
    action_add_path(plan, spec->undo ? "" : s->wanted.path);
    pl.moves = prepare_moves(&pl);
    action_resource_begin(plan, count_possible_rows(&pl));
    for (int i = 0; spec->undo && i < spec->entry->row_count; i++) {
        leave_out_topic(&pl, &spec->entry->rows[i]);
    }
    for (; pl.step < APPLY_DELETE_TOPICS; pl.step++) {
        if (pl.step == APPLY_MOVE_REPLICAS) {
            plan_moves(&pl);
        }
        plan_configs(&pl, &s->wanted.defaults, NULL);
        for (int i = 0; i < s->wanted.topic_count; i++) {
            plan_topic(&pl, &s->wanted.topics[i]);
        }
    }
    plan_unwanted(&pl, APPLY_DELETE_TOPICS);
    plan_entries(&pl, SECURITY_POLICY, APPLY_POLICIES);
    plan->pending |= s->wanted.security_lines[SECURITY_POLICY] != 0 &&
                     m->parts[MODEL_POLICIES].state == MODEL_READ &&
                     !pl.queried->policies.is_requested;
    plan_entries(&pl, SECURITY_QUOTA, APPLY_DELETE_QUOTAS);
    int first_acl = plan->row_count;
    plan_entries(&pl, SECURITY_ACL, APPLY_DELETE_CLUSTER_ACLS);
    if (plan->pending) {
        plan->row_count = plan->change_count = plan->omission_count = 0;
        text_add(plan->notice, "Waiting for the cluster's configs, ACLs and quotas.");
        return true;
    }
    if (pl.error != NULL) {
        text_add(plan->notice, "Cannot apply %s", TEXT_SAFE(pl.error));
        return true;
    }
    plan->is_declared = !spec->undo;
    if (plan->row_count == 0) {
        plan->already_applied = true;
        text_add(plan->notice, "%s",
                 spec->undo ? "" : "Nothing to do: the cluster matches the file.");
    } else {
        plan->possible = true;
        plan->batch_rows = BATCH_ROWS;
        review_plan(&pl, first_acl);
        policy_preview_show(plan, &pl.queried->policies);
    }
    plan_unwanted(&pl, APPLY_SPARE);
    if (plan->row_count > plan->change_count) {
        PLAN_NOTE(plan, "Pruning spares %s. To delete one, list it with `state: absent`.",
                  format_count(&pl, plan->row_count - plan->change_count, "topic"));
    }
    if (s->prune_prefix != NULL) {
        action_warn_hidden_topics(plan, m);
    }
    if (s->wanted.incomplete_line != 0) {
        PLAN_NOTE(plan, "The file is an incomplete export.");
    }
    return true;
}
