/* Alters configs with IncrementalAlterConfigs (KIP-339): those of a topic, of all topics that match
 * a pattern, of a group, of a broker or of the cluster. Log levels, subscriptions and cordons are
 * configs too, and their kinds use these operations.
 *
 * A row is named after its config, or "NAME CONFIG" if the spec has a pattern or marks. A sensitive
 * value is only in the row's data, so that it reaches neither the screen nor the change journal. */
#include "console/features/settings/alter_configs.h"

#include "common/wire/mirror.h"
#include "console/base/config_value.h"
#include "console/client/admin/configs.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/early_response.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/marked.h"
#include "console/core/engine/record_loss.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/healing.h"
#include "console/features/settings/config_lookup.h"
#include "console/features/settings/confirmed_time.h"
#include "console/features/settings/dead_letter_setting.h"
#include "console/features/settings/kinds.h"

#define HIDDEN         "(hidden)"
#define MIN_ISR        "min.insync.replicas"

struct config_row {
    const char *resource; /* A topic or a marked group. NULL for the spec's own resource. */
    struct config_change change;
    bool is_sensitive;
    /* The values that apply without an override, such as "604800000 (default)", or NULL. */
    const char *inherited_before;
    const char *inherited_after;
};

static const struct config_subject topics = {
    .type = CONFIG_RESOURCE_TOPIC, .title = "Alter configs of topic", .entity_type = "topics"};
static const struct config_subject groups = {
    .type = CONFIG_RESOURCE_GROUP, .title = "Alter configs of group", .entity_type = "groups"};
static const struct config_subject brokers = {
    .type = CONFIG_RESOURCE_BROKER, .title = "Alter configs of broker", .entity_type = "brokers"};

static const struct config_subject *subject_of(const struct action_spec *spec)
{
    const struct config_spec *c = spec->data;
    return c->subject != NULL       ? c->subject
           : spec->topic[0] != '\0' ? &topics
           : spec->group[0] != '\0' ? &groups
                                    : &brokers;
}

static enum config_resource resource_of(const struct action_spec *spec)
{
    return subject_of(spec)->type;
}

const struct parameter alter_configs_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct config_spec, words)},
    {.name = nullptr},
};

enum err alter_configs_parse(struct action_spec *spec, struct err_text *text)
{
    struct config_spec *c = spec->data;
    RETURN_IF_ERROR(
        config_list_parse(&c->changes, &spec->arena, c->words.items, c->words.count, true, text));
    if (ARRAY_ANY(change, c->changes.items, c->changes.count,
                  str_equal(change->key, MIRROR_SOURCE_SETTING))) {
        return ERR_FAIL(text, ERR_REFUSED,
                        "only a mirror sets " MIRROR_SOURCE_SETTING
                        ", and removing it ends the copy for good; use `barnabas mirror promote`, "
                        "or `barnabas mirror failover` if the source is lost");
    }
    return ERR_NONE;
}

static bool has_marked_groups(const struct action_spec *spec)
{
    return resource_of(spec) == CONFIG_RESOURCE_GROUP && str_equal(spec->group, MARKED_ARGUMENT);
}

/* Topic names cannot contain these characters. */
static bool has_pattern(const struct action_spec *spec)
{
    return strpbrk(spec->topic, "*?[") != NULL || has_marked_groups(spec);
}

/* Marked objects are treated as a pattern. An undo has their names in the change journal's rows. */
static int count_marked(const struct action_spec *spec)
{
    return spec->undo ? spec->entry->row_count : spec->mark_count;
}

/* A space and a config may follow the name. */
static const char *marked_name(const struct action_spec *spec, int index)
{
    return spec->undo ? spec->entry->rows[index].topic : spec->marks[index].topic;
}

/* Returns the name alone. That of a group may contain spaces, but a config cannot. */
static const char *marked_resource(struct arena *arena, const struct action_spec *spec, int index)
{
    const char *name = marked_name(spec, index);
    const char *end = spec->undo ? strrchr(name, ' ') : NULL;
    return end == NULL ? name : arena_printf(arena, "%.*s", (int)(end - name), name);
}

static bool selects_topic(const struct action_spec *spec, const struct model_topic *t)
{
    if (!str_equal(spec->topic, MARKED_ARGUMENT)) {
        return model_topic_matches(t, spec->topic);
    }
    for (int i = 0; !t->internal && i < count_marked(spec); i++) {
        const char *name = marked_name(spec, i);
        if (starts_with(name, t->name) && strcspn(name, " ") == strlen(t->name)) {
            return true;
        }
    }
    return false;
}

void alter_configs_poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct config_spec *c = spec->data;
    LOCAL_ARENA(arena);
    scope->parts |= 1u << MODEL_SETTINGS;
    if (has_marked_groups(spec)) {
        for (int i = 0; i < count_marked(spec); i++) {
            poll_scope_add_named_settings(scope, CONFIG_RESOURCE_GROUP,
                                          marked_resource(&arena, spec, i));
        }
    } else if (spec->group[0] != '\0') {
        poll_scope_add_named_settings(scope, resource_of(spec), spec->group);
    } else if (str_equal(spec->topic, MARKED_ARGUMENT)) {
        for (int i = 0; i < count_marked(spec); i++) {
            poll_scope_add_settings(scope, marked_resource(&arena, spec, i), MODEL_NO_BROKER);
        }
    } else {
        poll_scope_add_settings(scope, spec->topic, spec->broker);
    }
    config_list_poll_scope(&c->changes, scope);
    dead_letter_setting_poll_scope(&c->changes, scope);
    /* Only its overrides show whether a topic will inherit a cluster-wide minimum. */
    scope->topic_settings |=
        spec->topic[0] == '\0' && spec->group[0] == '\0' &&
        ARRAY_ANY(change, c->changes.items, c->changes.count, str_equal(change->key, MIN_ISR));
    confirmed_time_poll_scope(&c->changes, scope);
}

static bool is_cluster_wide(const struct action_spec *spec)
{
    return resource_of(spec) == CONFIG_RESOURCE_BROKER && spec->broker == MODEL_NO_BROKER;
}

const struct model_settings *alter_configs_find_settings(const struct action_spec *spec,
                                                         const char *name, const struct model *m)
{
    bool is_named = spec->group[0] != '\0';
    struct model_settings key = {is_named ? NULL : name,
                                 is_named ? text_or(name, spec->group) : NULL, spec->broker,
                                 .loggers = resource_of(spec) == CONFIG_RESOURCE_LOGGERS,
                                 .subscription = resource_of(spec) == CONFIG_RESOURCE_SUBSCRIPTION};
    for (int i = 0; is_cluster_wide(spec) && key.broker == MODEL_NO_BROKER && i < m->broker_count;
         i++) {
        key.broker = m->brokers[i].alive ? m->brokers[i].id : MODEL_NO_BROKER;
    }
    return model_find_settings_of(m, &key);
}

bool alter_configs_changes_retention(const struct model_setting *now, const char *value)
{
    const char *key = now->name;
    value = value == NULL ? now->fallback : value;
    if (strcmp(key, "cleanup.policy") == 0) {
        return !config_value_is_equivalent(now->value, value);
    }
    key = ends_with(key, "delete.retention.ms") ? "retention.ms" : key;
    return record_loss_classify(key, now->value, value) != RETENTION_SETTINGS;
}

/* Formats an inherited value with its source, as in "604800000 (default)". */
static const char *inherited(struct action_plan *plan, const char *value, const char *source)
{
    return value == NULL ? NULL : arena_printf(&plan->arena, "%s (%s)", value, source);
}

static void add_inherited_values(struct action_plan *plan, struct action_row *row,
                                 struct config_row *data, const struct model_setting *now)
{
    if (row->from_text == NULL) {
        data->inherited_before = inherited(plan, now->value, text_or(now->source, "inherited"));
    }
    if (row->to_text == NULL) {
        data->inherited_after =
            inherited(plan, row->from_text != NULL ? now->fallback : now->value, "inherited");
    }
    row->detail = row->from_text == NULL ? data->inherited_before : data->inherited_after;
}

const char *alter_configs_own_value(const struct action_spec *spec, const struct model_setting *now)
{
    if (now == NULL || is_cluster_wide(spec)) {
        return now == NULL                                           ? NULL
               : now->sensitive && str_equal(now->source, "cluster") ? HIDDEN
                                                                     : now->cluster_value;
    }
    bool elsewhere = resource_of(spec) == CONFIG_RESOURCE_BROKER && now->source != NULL &&
                     strcmp(now->source, "broker") != 0;
    return !now->set || elsewhere ? NULL : now->sensitive ? HIDDEN : now->value;
}

struct planner {
    struct action_plan *plan;
    const struct action_spec *spec;
    const struct model *model;
    const struct config_list *changes;
    const char *group;   /* The marked group whose rows are being added, or NULL. */
    const char *blocker; /* Why one of the configs cannot be altered, or NULL. */
    bool removes_unlisted;
    const char *barnabasd_config; /* One that is being set and that Apache Kafka lacks, or NULL. */
};

/* Setting a store's path again makes the broker reload it (KIP-226). */
static bool has_effect_if_repeated(const struct action_spec *spec, struct config_change change)
{
    return change.value != NULL && !spec->undo && strstr(change.key, "store.location") != NULL;
}

/* The default of many a topic config is the broker config with the prefix "log.". */
static const char *explain_unknown_config(const struct planner *pl, const struct model_settings *s,
                                          const char *key)
{
    const char *prefixed = TEXT_FORMAT("log.%s", key);
    return resource_of(pl->spec) == CONFIG_RESOURCE_BROKER &&
                   config_lookup_find(resource_of(pl->spec), s, prefixed) != NULL
               ? arena_printf(&pl->plan->arena, "unknown config name; for brokers it is %s",
                              prefixed)
               : text_or(subject_of(pl->spec)->unknown_name, "unknown config name");
}

static struct action_row *add_config_row(const struct planner *pl, const struct model_topic *t,
                                         const struct config_row *data, const char *from)
{
    struct config_change change = data->change;
    const char *name = has_pattern(pl->spec)
                           ? arena_printf(&pl->plan->arena, "%s %s", data->resource, change.key)
                           : change.key;
    struct action_row *row = action_resource_row(
        pl->plan, name, from, data->is_sensitive && change.value != NULL ? HIDDEN : change.value);
    row->data = data;
    row->topic_id = t == NULL ? row->topic_id : t->id;
    return row;
}

/* Adds one change of the resource that has the configs `s`. `t` is NULL unless that is a topic. */
static void add_setting(struct planner *pl, const struct model_topic *t,
                        const struct model_settings *s, struct config_change change)
{
    struct action_plan *plan = pl->plan;
    const struct model_setting *now = config_lookup_find(resource_of(pl->spec), s, change.key);
    const char *from = alter_configs_own_value(pl->spec, now);
    const char *to = change.value;
    struct config_row *data = arena_alloc(&plan->arena, sizeof *data);
    *data = (struct config_row){arena_strdup_or_null(&plan->arena, t == NULL ? pl->group : t->name),
                                change, .is_sensitive = now != NULL && now->sensitive};
    struct action_row *row = add_config_row(pl, t, data, from);
    /* barnabasd does not list the overrides from Apache Kafka whose names it does not know. */
    if (now == NULL && to == NULL && !has_pattern(pl->spec)) {
        row->from_text = "(not listed)";
        pl->removes_unlisted = true;
        return;
    }
    /* An override that a broker no longer knows is reported as read-only, but can be deleted. */
    if (now == NULL || (now->read_only && (to != NULL || from == NULL))) {
        pl->blocker = row->skip_reason =
            now != NULL ? "read-only config; edit the broker's config file and restart it"
                        : explain_unknown_config(pl, s, change.key);
        return;
    }
    if (to != NULL && t == NULL && config_lookup_is_barnabasd_only(change.key)) {
        pl->barnabasd_config = change.key;
    }
    /* A broker's own override hides the values that the other brokers use. */
    struct model_setting shared = {.value = now->fallback};
    if (is_cluster_wide(pl->spec) && now->source != NULL && strcmp(now->source, "broker") == 0) {
        now = &shared;
    }
    add_inherited_values(plan, row, data, now);
    if (str_equal(from, to) && !has_effect_if_repeated(pl->spec, change)) {
        row->skip_reason = "unchanged";
        plan->change_count--;
    } else if (data->is_sensitive) {
        plan->irreversible =
            "brokers do not reveal sensitive values, and the change journal does not keep them";
    } else if (pl->spec->group[0] == '\0') {
        PLAN_EFFECT(plan, EFFECT_CHANGES_SETTING, .topic = data->resource,
                    .broker = pl->spec->broker, .key = change.key,
                    .old_value = config_lookup_in_force(s, change.key, now->value, TEXT_BUFFER),
                    .new_value = config_lookup_in_force(s, change.key, text_or(to, now->fallback),
                                                        TEXT_BUFFER),
                    .removes_override = to == NULL);
    }
}

/* Returns the configs of `t` or of the spec's resource. If they are unavailable, returns NULL and
 * makes the plan wait, fail, or leave out that one of several resources. */
static const struct model_settings *require_settings(struct planner *pl,
                                                     const struct model_topic *t)
{
    const char *name = t == NULL ? pl->group : t->name;
    const struct model_settings *s = alter_configs_find_settings(pl->spec, name, pl->model);
    if (has_pattern(pl->spec) && s != NULL && s->error != NULL) {
        action_leave_out(pl->plan, name, -1, "%s", s->error);
        return NULL;
    }
    if ((s == NULL || s->read_ms == 0) && pl->plan->notice[0] == '\0') {
        action_await_settings(pl->plan, s,
                              t != NULL                    ? "the topic"
                              : pl->spec->group[0] != '\0' ? "the group"
                                                           : "the broker");
    }
    return s == NULL || s->read_ms == 0 ? NULL : s;
}

static void add_resource(struct planner *pl, const struct model_topic *t)
{
    const struct model_settings *s = require_settings(pl, t);
    for (int i = 0; s != NULL && i < pl->changes->count; i++) {
        add_setting(pl, t, s, pl->changes->items[i]);
    }
}

static void add_undo_row(struct planner *pl, const struct action_row *original)
{
    char *name = arena_strdup(&pl->plan->arena, original->topic);
    char *key = has_pattern(pl->spec) ? strrchr(name, ' ') : name;
    if (has_pattern(pl->spec) && key != NULL) {
        *key++ = '\0';
    }
    pl->group = has_marked_groups(pl->spec) ? name : NULL;
    const char *topic = has_pattern(pl->spec) && pl->group == NULL ? name : pl->spec->topic;
    const struct model_topic *t = model_find_topic(pl->model, topic);
    if (original->skip_reason != NULL || key == NULL) {
        return;
    }
    if (topic[0] != '\0' && (t == NULL || (!uuid_is_zero(&original->topic_id) &&
                                           !uuid_equal(&t->id, &original->topic_id)))) {
        action_leave_out(pl->plan, original->topic, -1, "the topic was deleted%s",
                         t == NULL ? "" : " and recreated");
        return;
    }
    const struct model_settings *s = require_settings(pl, t);
    if (s != NULL &&
        undo_restores_text(
            pl->plan, original,
            alter_configs_own_value(pl->spec, config_lookup_find(resource_of(pl->spec), s, key)))) {
        add_setting(pl, t, s, (struct config_change){key, original->from_text});
    }
}

/* Returns the name that confirms the change, and completes the title. Returns NULL, with an error
 * in `text`, if the resource does not exist. Sets *count to the number of resources. */
static const char *name_resource(struct planner *pl, int *count, struct err_text *text)
{
    const struct action_spec *spec = pl->spec;
    *count = spec->topic[0] == '\0';
    for (int i = 0; spec->topic[0] != '\0' && i < pl->model->topic_count; i++) {
        *count += selects_topic(spec, &pl->model->topics[i]);
    }
    if (*count == 0 && !spec->undo) {
        if (has_pattern(spec)) {
            return ERR_FAIL(text, NULL, "no topic matches %s", spec->topic);
        }
        action_set_missing_topic_error(pl->model, spec->topic, text);
        return NULL;
    }
    if (*count > POLL_MAX_TOPIC_SETTINGS) {
        return ERR_FAIL(text, NULL, "%d topics match %s; use a pattern that matches at most %d",
                        *count, spec->topic, POLL_MAX_TOPIC_SETTINGS);
    }
    if (spec->broker != MODEL_NO_BROKER && action_find_broker(spec, pl->model, text) == NULL) {
        return NULL;
    }
    const char *name = spec->topic[0] != '\0'   ? spec->topic
                       : spec->group[0] != '\0' ? spec->group
                       : is_cluster_wide(spec)
                           ? "cluster"
                           : arena_printf(&pl->plan->arena, "%d", (int)spec->broker);
    text_add(pl->plan->title, "%s %s",
             has_pattern(spec)       ? "Alter configs of the topics that match"
             : is_cluster_wide(spec) ? "Alter configs of the"
                                     : subject_of(spec)->title,
             TEXT_SAFE(name));
    return name;
}

/* barnabasd gives a topic with three replicas a minimum of 2, unless the cluster has a value. */
static void warn_default_min_isr(const struct planner *pl)
{
    const struct model_healing *h = pl->model->healing;
    const struct action_row *row =
        ARRAY_FIND(one, pl->plan->rows, pl->plan->row_count, str_equal(one->topic, MIN_ISR));
    if (!is_cluster_wide(pl->spec) || row == NULL || row->skip_reason != NULL || h == NULL ||
        !h->ignores_adding_replicas) {
        return;
    }
    if (row->to_text == NULL) {
        PLAN_NOTE(pl->plan, "Topics with three replicas in sync get the default minimum of 2, "
                            "except those that Apache Kafka or 0.13.0 created, or that were "
                            "created under a minimum from the nodes' files.");
    } else if (row->from_text == NULL) {
        PLAN_NOTE(pl->plan,
                  "Every topic without its own minimum gets %s, also those with three replicas, "
                  "whose default is 2.",
                  TEXT_SAFE(row->to_text));
    }
}

static void add_warnings(const struct planner *pl, const char *name)
{
    struct action_plan *plan = pl->plan;
    if (pl->removes_unlisted) {
        PLAN_NOTE(plan, "The broker does not list one of these configs; check its spelling.");
        plan->irreversible = "the broker did not report the old value";
        text_format(plan->confirm_name, "%s", name);
    }
    if (pl->barnabasd_config != NULL) {
        PLAN_NOTE(plan, "Only barnabasd has %s; Apache Kafka brokers ignore it.",
                  pl->barnabasd_config);
        confirmed_time_review(plan);
    }
    warn_default_min_isr(pl);
    for (const struct effect *e = plan->effects; e != NULL; e = e->next) {
        if (e->type == EFFECT_CHANGES_SETTING &&
            early_response_is_enabled_by(e->key, e->new_value)) {
            PLAN_NOTE(plan, EARLY_RESPONSE_WARNING);
            break;
        }
    }
    if (has_pattern(pl->spec) && pl->group == NULL && !pl->spec->undo) {
        action_warn_hidden_topics(plan, pl->model);
    }
}

/* Like name_resource(). A group need not exist to have configs. */
static const char *name_marked_groups(struct planner *pl, int *count, struct err_text *text)
{
    *count = count_marked(pl->spec);
    text_add(pl->plan->title, "Alter configs of the selected groups");
    return *count > 0 ? "cluster"
                      : ERR_FAIL(text, NULL, "no group is selected; mark some, or use --filter");
}

static void add_resources(struct planner *pl)
{
    const struct action_spec *spec = pl->spec;
    if (spec->undo) {
        FOR_EACH(row, spec->entry->rows, spec->entry->row_count) {
            add_undo_row(pl, row);
        }
    } else if (has_marked_groups(spec)) {
        FOR_EACH(mark, spec->marks, spec->mark_count) {
            pl->group = mark->topic;
            add_resource(pl, NULL);
        }
    } else if (spec->topic[0] == '\0') {
        add_resource(pl, NULL);
    } else {
        FOR_EACH(t, pl->model->topics, pl->model->topic_count) {
            if (selects_topic(spec, t)) {
                add_resource(pl, t);
            }
        }
    }
}

bool alter_configs_plan_changes(struct action_plan *plan, const struct action_spec *spec,
                                const struct config_list *list, const struct model *m,
                                struct err_text *text)
{
    struct planner pl = {plan, spec, m, .changes = list};
    int count = 0;
    const char *name =
        (has_marked_groups(spec) ? name_marked_groups : name_resource)(&pl, &count, text);
    if (name == NULL) {
        return false;
    }
    if (spec->marks != NULL) {
        text_format(plan->title, "Alter configs of %d of %d selected %s", count, spec->mark_count,
                    has_marked_groups(spec) ? "groups" : "topics");
    }
    action_resource_begin(plan, (spec->undo ? spec->entry->row_count : count * list->count) + 1);
    add_resources(&pl);
    if (plan->notice[0] != '\0') {
        plan->row_count = plan->change_count = 0;
    } else if (pl.blocker != NULL) {
        text_add(plan->notice, "Cannot alter configs: %s.", pl.blocker);
    } else if (plan->change_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "the configs already have these values.");
    } else if (config_list_check_tiering(list, m, plan) &&
               dead_letter_setting_check(list, m, plan)) {
        plan->possible = true;
        add_warnings(&pl, name);
    }
    return true;
}

bool alter_configs_plan(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, struct err_text *text)
{
    const struct config_spec *c = spec->data;
    return alter_configs_plan_changes(plan, spec, &c->changes, m, text);
}

bool alter_configs_is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                            char why[TEXT_MAX])
{
    bool is_topic = resource_of(spec) == CONFIG_RESOURCE_TOPIC;
    bool is_fresh = action_cluster_fresh(spec, m, since_ms, why);
    int count = is_topic ? m->topic_count : has_marked_groups(spec) ? count_marked(spec) : 1;
    LOCAL_ARENA(arena);
    for (int i = 0; is_fresh && i < count; i++) {
        if (is_topic && !selects_topic(spec, &m->topics[i])) {
            continue;
        }
        const char *group = has_marked_groups(spec) ? marked_resource(&arena, spec, i) : NULL;
        const struct model_settings *s =
            alter_configs_find_settings(spec, is_topic ? m->topics[i].name : group, m);
        bool has_failed = s != NULL && s->error != NULL;
        if (has_failed && !has_pattern(spec)) {
            text_add(why, "%s", s->error);
        }
        is_fresh = s != NULL && (s->read_ms >= since_ms || (has_failed && has_pattern(spec)));
    }
    return is_fresh;
}

/* Appends a readable form of a duration or size, such as " = 7d" for 604800000. */
static void add_readable_value(char out[TEXT_MAX], const char *key, const char *value)
{
    char readable[TEXT_MAX];
    char *rest = NULL;
    int64_t n = strtoll(value, &rest, 10);
    if (config_value_scale(key, n) < 1000 || (*rest != '\0' && *rest != ' ')) {
        return;
    }
    if (config_value_format(key, n, readable) ||
        !str_equal(config_value_describe(key, TEXT_NUMBER(n), readable), TEXT_NUMBER(n))) {
        text_add(out, " = %s", readable);
    }
}

static void add_value(char out[TEXT_MAX], const char *key, const char *value, const char *otherwise)
{
    value = value == NULL ? otherwise : value;
    text_add(out, "%s", TEXT_SAFE(text_or(value, "not set")));
    add_readable_value(out, key, text_or(value, ""));
}

void alter_configs_format_row(const struct action_row *r, char out[TEXT_MAX])
{
    const struct config_row *data = r->data;
    add_value(out, data->change.key, r->from_text, data->inherited_before);
    text_add(out, " -> ");
    add_value(out, data->change.key, r->to_text, data->inherited_after);
    text_add(out, "%s%s", r->skip_reason == NULL ? "" : ": ", text_or(r->skip_reason, ""));
}

struct action_row *alter_configs_add_row(struct action_plan *plan, const struct model_topic *t,
                                         const struct model_setting *now,
                                         struct config_change change, char out[TEXT_MAX])
{
    struct action_row *row =
        action_resource_row(plan, change.key, now->set ? now->value : NULL, change.value);
    struct config_row *data = arena_alloc(&plan->arena, sizeof *data);
    data->change = change;
    row->data = data;
    row->topic_id = t == NULL ? row->topic_id : t->id;
    PLAN_EFFECT(plan, EFFECT_CHANGES_SETTING, .topic = t == NULL ? NULL : t->name,
                .broker = MODEL_NO_BROKER, .key = change.key, .old_value = now->value,
                .new_value = text_or(change.value, now->fallback),
                .removes_override = change.value == NULL);
    add_inherited_values(plan, row, data, now);
    alter_configs_format_row(row, out);
    return row;
}

bool alter_configs_verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct config_row *data = row->data;
        const struct model_settings *s = alter_configs_find_settings(&a->spec, data->resource, m);
        const char *value =
            s == NULL ? NULL
                      : alter_configs_own_value(&a->spec, model_find_setting(s, data->change.key));
        if (!has_pattern(&a->spec)) {
            text_add(now, "%s%s = %s", i == 0 ? "" : ", ", row->topic,
                     TEXT_SAFE(text_or(value, "not set")));
        }
        matching += s != NULL && str_equal(value, row->to_text);
    }
    if (has_pattern(&a->spec)) {
        text_add(now, "%d of %d config%s as planned", matching, a->plan.row_count,
                 text_plural(a->plan.row_count));
    }
    return matching == a->plan.row_count;
}

static const char *name_of(const struct action_row *row)
{
    return ((const struct config_row *)row->data)->resource;
}

/* The consecutive rows of one resource. */
struct resource_rows {
    int end;
    const char *name;           /* Empty for the cluster-wide defaults. */
    struct config_list changes; /* Those that are not skipped. */
    bool has_secret;
};

static struct resource_rows collect_resource(const struct action *a, int first, struct arena *arena)
{
    const struct action_spec *spec = &a->spec;
    const struct action_row *rows = a->plan.rows;
    struct resource_rows r = {first, .name = name_of(&rows[first]) != NULL ? name_of(&rows[first])
                                             : spec->broker != MODEL_NO_BROKER
                                                 ? arena_printf(arena, "%d", (int)spec->broker)
                                                 : spec->group};
    for (; r.end < a->plan.row_count && str_equal(name_of(&rows[r.end]), name_of(&rows[first]));
         r.end++) {
        const struct config_row *data = rows[r.end].data;
        if (rows[r.end].skip_reason == NULL) {
            *PUSH_ITEM(arena, r.changes) = data->change;
            r.has_secret |= data->is_sensitive && data->change.value != NULL;
        }
    }
    return r;
}

void alter_configs_kafka_command(const struct action *a, struct bytes *out)
{
    LOCAL_ARENA(scratch);
    for (struct resource_rows r = {0}; r.end < a->plan.row_count;) {
        r = collect_resource(a, r.end, &scratch);
        if (r.changes.count == 0) {
            continue;
        }
        kafka_command_begin(out, a, "kafka-configs.sh");
        kafka_command_option(out, "--alter --entity-type", subject_of(&a->spec)->entity_type);
        if (is_cluster_wide(&a->spec)) {
            bytes_printf(out, " --entity-default");
        } else {
            kafka_command_option(out, "--entity-name", r.name);
        }
        if (r.has_secret) {
            bytes_printf(out, " --add-config-file FILE");
        } else {
            config_list_add_options(&r.changes, out);
        }
    }
}

/* The changes of one resource succeed or fail together. */
static void read_resources(struct admin_request *r, const struct admin_result *result)
{
    FOR_EACH_ITEM(entry, result->entries) {
        for (int k = 0; k < r->plan->row_count; k++) {
            const struct action_row *row = &r->plan->rows[k];
            if (row->skip_reason == NULL && str_equal(entry->name, name_of(row))) {
                admin_request_add_row_result(r, k, entry->code, entry->message);
            }
        }
    }
}

void alter_configs_send(struct admin_request *r, const struct action *a)
{
    struct resource_change *resources =
        arena_array(&r->arena, (size_t)a->plan.row_count, sizeof *resources);
    int32_t count = 0;
    for (struct resource_rows rows = {0}; rows.end < a->plan.row_count;) {
        rows = collect_resource(a, rows.end, &r->arena);
        if (rows.changes.count > 0) {
            resources[count++] = (struct resource_change){rows.name, .configs = rows.changes};
        }
    }
    admin_alter_configs(admin_request_admin(r, count > 1 ? read_resources : NULL),
                        resource_of(&a->spec), resources, count);
}

void alter_configs_list_rights(struct right_list *out, const struct action_plan *plan,
                               const struct action_spec *spec)
{
    enum acl_resource_type type = resource_of(spec) == CONFIG_RESOURCE_TOPIC   ? ACL_TOPIC
                                  : resource_of(spec) == CONFIG_RESOURCE_GROUP ? ACL_GROUP
                                                                               : ACL_CLUSTER;
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (row->skip_reason == NULL) {
            rights_add(out, type, text_or(name_of(row), spec->group), ACL_ALTER_CONFIGS);
        }
    }
}

#define CONFIG_OPS                                                                                 \
    .name = "config", .sharing = SHARES_PLAN, .data_size = sizeof(struct config_spec),             \
    .parameters = alter_configs_parameters, .parse = alter_configs_parse,                          \
    .reads.poll_scope = alter_configs_poll_scope, .plan = alter_configs_plan,                      \
    .advance = confirmed_time_await, .replay.undo = action_replan, ALTER_CONFIGS_OPS

/* Without a resource, the changes are those of the cluster's defaults. */
const struct action_ops action_alter_configs = {CONFIG_OPS};
const struct action_ops action_topic_config = {
    .arguments = {action_spec_set_topic}, .reads.topics = READS_NAMED_TOPIC, CONFIG_OPS};
const struct action_ops action_group_config = {.arguments = {action_spec_set_group}, CONFIG_OPS};
const struct action_ops action_broker_config = {
    .arguments = {action_spec_set_broker}, CONFIG_OPS, .rights.on_cluster = ACL_ALTER_CONFIGS};
