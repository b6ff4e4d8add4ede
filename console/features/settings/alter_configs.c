/* Alters configs with IncrementalAlterConfigs (KIP-339): those of a topic, of all topics that match
 * a pattern, of a group, of a client metrics subscription, of a broker or of the cluster, and a
 * broker's log levels (KIP-412).
 *
 * A row is named after its config, or "NAME CONFIG" if the spec has a pattern or marks. A sensitive
 * value is only in the row's data, so that it reaches neither the screen nor the change journal. */
#include "console/features/settings/alter_configs.h"

#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/mirror.h"
#include "common/wire/node_conditions.h"
#include "console/base/clock.h"
#include "console/base/config_value.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/early_response.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/marked.h"
#include "console/core/engine/record_loss.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/healing.h"
#include "console/core/text/command.h"
#include "console/features/settings/dead_letter_setting.h"
#include "console/features/settings/kinds.h"
#include "console/features/settings/resource_requests.h"

#define HIDDEN         "(hidden)"
#define CONFIRMED_TIME "clock.confirmed.time.ms"
#define MIN_ISR        "min.insync.replicas"

struct config_spec {
    struct config_list changes;
    /* Instead of `changes`: the log directory to add to cordoned.log.dirs or to remove, or NULL. */
    const char *directory;
    bool cordons;
};

struct config_row {
    const char *resource; /* A topic or a marked group. NULL for the spec's own resource. */
    struct config_change change;
    bool is_sensitive;
    /* The values that apply without an override, such as "604800000 (default)", or NULL. */
    const char *inherited_before;
    const char *inherited_after;
};

static enum err parse_changes(struct action_spec *spec, struct err_text *text)
{
    struct config_spec *c =
        spec->data != NULL ? spec->data : action_spec_set_kind(spec, &action_alter_configs);
    RETURN_IF_ERROR(
        config_list_parse(&c->changes, &spec->arena, spec->args, spec->arg_count, true, text));
    if (ARRAY_ANY(change, c->changes.items, c->changes.count,
                  str_equal(change->key, MIRROR_SOURCE_SETTING))) {
        return ERR_FAIL(text, ERR_REFUSED,
                        "only a mirror sets " MIRROR_SOURCE_SETTING
                        ", and removing it ends the copy for good; use `barnabas mirror promote`, "
                        "or `barnabas mirror failover` if the source is lost");
    }
    return ERR_NONE;
}

static enum err parse_levels(struct action_spec *spec, struct err_text *text)
{
    struct config_list *list = &((struct config_spec *)spec->data)->changes;
    list->items = arena_array(&spec->arena, (size_t)spec->arg_count, sizeof *list->items);
    for (int i = 1; i < spec->arg_count; i++) {
        char *level = arena_strdup(&spec->arena, spec->args[i]);
        const char *logger = strchr(level, '=') == NULL ? "root" : strsep(&level, "=");
        for (char *c = level; *c != '\0'; c++) {
            *c = (char)toupper((unsigned char)*c);
        }
        if (!command_list_contains("FATAL ERROR WARN INFO DEBUG TRACE", level)) {
            return ERR_FAIL(
                text, ERR_INVALID,
                "%.300s: expected [LOGGER=]LEVEL, with FATAL, ERROR, WARN, INFO, DEBUG or TRACE",
                spec->args[i]);
        }
        list->items[list->count++] = (struct config_change){logger, level};
    }
    return action_spec_set_broker(spec, spec->args[0], text);
}

static enum err parse_cordon(struct action_spec *spec, struct err_text *text)
{
    bool cordons = spec->ops == &action_cordon;
    struct config_spec *c = action_spec_set_kind(spec, &action_alter_configs);
    char *path = arena_strdup(&spec->arena, spec->args[1]);
    for (size_t length = strlen(path); length > 1 && path[length - 1] == '/';) {
        path[--length] = '\0';
    }
    *c = (struct config_spec){.directory = path, .cordons = cordons};
    return action_spec_set_broker(spec, spec->args[0], text);
}

static enum config_resource resource_of(const struct action_spec *spec)
{
    return spec->ops == &action_log_levels            ? CONFIG_RESOURCE_LOGGERS
           : spec->ops == &action_subscription_config ? CONFIG_RESOURCE_SUBSCRIPTION
           : spec->topic[0] != '\0'                   ? CONFIG_RESOURCE_TOPIC
           : spec->group[0] != '\0'                   ? CONFIG_RESOURCE_GROUP
                                                      : CONFIG_RESOURCE_BROKER;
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

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct config_spec *c = spec->data;
    LOCAL_ARENA(arena);
    scope->parts |= 1u << MODEL_SETTINGS;
    if (resource_of(spec) == CONFIG_RESOURCE_LOGGERS) {
        poll_scope_add_loggers(scope, spec->broker);
    } else if (has_marked_groups(spec)) {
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
    if (ARRAY_ANY(change, c->changes.items, c->changes.count,
                  str_equal(change->key, CONFIRMED_TIME))) {
        /* The conditions of brokers and controllers arrive with the statistics of these parts. */
        scope->parts |= 1u << MODEL_LOG_DIRS | 1u << MODEL_QUORUM;
        scope->standard_apis = false;
    }
    if (c->directory != NULL) {
        scope->parts |= 1u << MODEL_LOG_DIRS;
        scope->dir_contents[scope->dir_contents_count++] = spec->broker;
    }
}

static bool is_cluster_wide(const struct action_spec *spec)
{
    return resource_of(spec) == CONFIG_RESOURCE_BROKER && spec->broker == MODEL_NO_BROKER;
}

/* Returns the current configs of a topic or marked group or, if `name` is NULL, of the spec's
 * resource. Returns NULL if they have not been read. The first live broker supplies the
 * cluster-wide defaults. */
static const struct model_settings *find_settings(const struct action_spec *spec, const char *name,
                                                  const struct model *m)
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

/* Returns the config's value if it is a dynamic override on this topic or broker, otherwise NULL.
 * This is the value that an undo restores. Restoring an inherited value would wrongly create an
 * override. */
static const char *own_value(const struct action_spec *spec, const struct model_setting *now)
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

/* Returns true for the dynamic broker configs that Apache Kafka does not have. */
static bool is_barnabasd_config(const char *key)
{
    return command_list_contains(
        "client.memory.max.bytes client.memory.max.bytes.per.principal "
        "log.scrubber.backoff.ms log.scrubber.io.max.bytes.per.second "
        "network.threads.min.load.percent remote.log.reader.cache.bytes "
        "deleted.topic.retention.ms remote.backup.interval.ms "
        "remote.backup.history.ms remote.backup.target.ms "
        "log.acks.one.early.response metrics.detail remote.log.scrubber.interval.ms "
        "remote.log.scrubber.read.max.bytes.per.day "
        "remote.backup.election.timeout.ms "
        "self.healing.disk.mode self.healing.disk.threshold.percent "
        "self.healing.fill.mode self.healing.grow.mode self.healing.max.bytes.per.second "
        "self.healing.max.failed.brokers self.healing.rack.mode "
        "self.healing.max.moves.per.broker self.healing.rebuild.mode "
        "self.healing.rebuild.delay.ms clock.confirmed.time.ms clock.trust.delay.ms",
        key);
}

/* barnabasd lists a backup target if the topic or the cluster has one. */
static const struct model_setting no_backup = {
    .name = "remote.backup.target.ms", .value = "-1", .source = "default"};

const struct model_setting *alter_configs_find_topic_setting(const struct model_settings *s,
                                                             const char *key)
{
    static const struct model_setting unlisted[] = {
        {.name = "acks.one.early.response", .source = "default"},
        {.name = "deleted.topic.retention.ms", .source = "default"},
        {.name = "remote.backup.history.ms", .source = "default"},
        {.name = "remote.backup.target.ms", .source = "default"}};
    const struct model_setting *now = model_find_setting(s, key);
    const struct model_setting *erases = model_find_setting(s, "remote.log.delete.on.disable");
    /* A Kafka broker omits an inherited target, so the controller must still protect the backup. */
    if (now == NULL && str_equal(key, no_backup.name) && erases != NULL &&
        config_value_equal(erases->value, "false")) {
        return &no_backup;
    }
    return now != NULL
               ? now
               : ARRAY_FIND(one, unlisted, ARRAY_LENGTH(unlisted), strcmp(one->name, key) == 0);
}

/* Returns a config's current state, or NULL if the resource has no such config. Brokers list the
 * throttle rates, barnabasd's own configs and those of one listener only while they are set. */
static const struct model_setting *find_setting(const struct action_spec *spec,
                                                const struct model_settings *s, const char *key)
{
    static const char prefix[] = "listener.name.";
    static const struct model_setting unset = {.source = "default"};
    static const struct model_setting unset_secret = {.source = "default", .sensitive = true};
    const struct model_setting *now = resource_of(spec) == CONFIG_RESOURCE_TOPIC
                                          ? alter_configs_find_topic_setting(s, key)
                                          : model_find_setting(s, key);
    if (now != NULL || resource_of(spec) != CONFIG_RESOURCE_BROKER) {
        return now;
    }
    if (str_equal(key, no_backup.name)) {
        return &no_backup;
    }
    if (starts_with(key, prefix) && strchr(key + strlen(prefix), '.') != NULL) {
        const struct model_setting *base =
            model_find_setting(s, strchr(key + strlen(prefix), '.') + 1);
        return base == NULL || base->sensitive ? &unset_secret : &unset;
    }
    bool is_throttle =
        command_list_contains("leader.replication.throttled.rate "
                              "follower.replication.throttled.rate " DIR_MOVE_THROTTLE_CONFIG,
                              key);
    return is_throttle || is_barnabasd_config(key) ? &unset : NULL;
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

/* barnabasd has only the root logger, and treats Kafka's two outermost levels as their neighbours.
 */
static const char *effective_value(const struct model_settings *s, const char *value)
{
    bool is_barnabasd = s->loggers && s->count == 1;
    return is_barnabasd && str_equal(value, "TRACE")   ? "DEBUG"
           : is_barnabasd && str_equal(value, "FATAL") ? "ERROR"
                                                       : value;
}

/* Without log.retention.ms, a broker uses log.retention.minutes, and then log.retention.hours. */
static const char *value_in_force(const struct model_settings *s, const char *key,
                                  const char *value, char out[TEXT_MAX])
{
    const struct model_setting *next = model_find_setting(s, "log.retention.minutes");
    next =
        next != NULL && next->value != NULL ? next : model_find_setting(s, "log.retention.hours");
    if (value != NULL || !str_equal(key, "log.retention.ms") || next == NULL ||
        next->value == NULL) {
        return value;
    }
    return text_number(config_value_scale(next->name, config_value_number(next->value)), out);
}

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
                   find_setting(pl->spec, s, prefixed) != NULL
               ? arena_printf(&pl->plan->arena, "unknown config name; for brokers it is %s",
                              prefixed)
               : "unknown config name";
}

/* Adds one change of the resource that has the configs `s`. `t` is NULL unless that is a topic. */
static void add_setting(struct planner *pl, const struct model_topic *t,
                        const struct model_settings *s, struct config_change change)
{
    struct action_plan *plan = pl->plan;
    const struct model_setting *now = find_setting(pl->spec, s, change.key);
    const char *from = own_value(pl->spec, now);
    const char *to = change.value = effective_value(s, change.value);
    struct config_row *data = arena_alloc(&plan->arena, sizeof *data);
    *data = (struct config_row){arena_strdup_or_null(&plan->arena, t == NULL ? pl->group : t->name),
                                change, .is_sensitive = now != NULL && now->sensitive};
    struct action_row *row = action_resource_row(
        plan,
        has_pattern(pl->spec) ? arena_printf(&plan->arena, "%s %s", data->resource, change.key)
                              : change.key,
        from, data->is_sensitive && to != NULL ? HIDDEN : to);
    row->data = data;
    row->topic_id = t == NULL ? row->topic_id : t->id;
    /* barnabasd does not list the overrides from Apache Kafka whose names it does not know. */
    if (now == NULL && to == NULL && !has_pattern(pl->spec)) {
        row->from_text = "(not listed)";
        pl->removes_unlisted = true;
        return;
    }
    /* An override that a broker no longer knows is reported as read-only, but can be deleted. */
    if (now == NULL || (now->read_only && (to != NULL || from == NULL))) {
        pl->blocker = row->skip_reason =
            now != NULL  ? "read-only config; edit the broker's config file and restart it"
            : s->loggers ? "unknown logger; see `broker describe --loggers`"
                         : explain_unknown_config(pl, s, change.key);
        return;
    }
    if (to != NULL && t == NULL && is_barnabasd_config(change.key)) {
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
        PLAN_EFFECT(
            plan, EFFECT_CHANGES_SETTING, .topic = data->resource, .broker = pl->spec->broker,
            .key = change.key, .old_value = value_in_force(s, change.key, now->value, TEXT_BUFFER),
            .new_value = value_in_force(s, change.key, text_or(to, now->fallback), TEXT_BUFFER),
            .removes_override = to == NULL);
    }
}

/* Returns the configs of `t` or of the spec's resource. If they are unavailable, returns NULL and
 * makes the plan wait, fail, or leave out that one of several resources. */
static const struct model_settings *require_settings(struct planner *pl,
                                                     const struct model_topic *t)
{
    const char *name = t == NULL ? pl->group : t->name;
    const struct model_settings *s = find_settings(pl->spec, name, pl->model);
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
    if (s != NULL && undo_restores_text(pl->plan, original,
                                        own_value(pl->spec, find_setting(pl->spec, s, key)))) {
        add_setting(pl, t, s, (struct config_change){key, original->from_text});
    }
}

/* Computes the change of cordoned.log.dirs that cordons or uncordons the spec's directory. */
static bool derive_cordon(struct config_change *change, struct arena *arena,
                          const struct action_spec *spec, const struct model_broker *b,
                          const struct model_settings *s, struct err_text *text)
{
    static const char key[] = "cordoned.log.dirs";
    const struct config_spec *c = spec->data;
    const struct model_setting *now = model_find_setting(s, key);
    bool all = strcmp(c->directory, "*") == 0;
    if (now == NULL) {
        return ERR_FAIL(text, false,
                        "broker %d does not support %s, which Kafka added in version 4.3",
                        (int)b->id, key);
    }
    if (!all && action_find_dir(b, c->directory, text) == NULL) {
        return false;
    }
    /* The setting is consulted too, because an offline directory is never flagged as cordoned. */
    const char *current = arena_printf(arena, ",%s,", text_or(now->value, ""));
    const char *list = all && c->cordons ? "*" : "";
    for (int i = 0; !all && i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        bool listed = d->cordoned || strcmp(current, ",*,") == 0 ||
                      strstr(current, arena_printf(arena, ",%s,", d->path)) != NULL;
        if (strcmp(d->path, c->directory) == 0 ? c->cordons : listed) {
            list = arena_printf(arena, "%s%s%s", list, list[0] == '\0' ? "" : ",", d->path);
        }
    }
    const char *in_file = own_value(spec, now) != NULL ? now->fallback : now->value;
    bool deletes = list[0] == '\0' && (in_file == NULL || in_file[0] == '\0');
    *change = (struct config_change){key, deletes ? NULL : list};
    return true;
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
        return ERR_FAIL(text, NULL,
                        has_pattern(spec) ? "no topic matches %s" : "topic %s does not exist",
                        spec->topic);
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
    text_add(pl->plan->title, "%s of %s %s",
             resource_of(spec) == CONFIG_RESOURCE_LOGGERS ? "Set log levels" : "Alter configs",
             has_pattern(spec)                                   ? "the topics that match"
             : spec->topic[0] != '\0'                            ? "topic"
             : resource_of(spec) == CONFIG_RESOURCE_SUBSCRIPTION ? "subscription"
             : spec->group[0] != '\0'                            ? "group"
             : is_cluster_wide(spec)                             ? "the"
                                                                 : "broker",
             TEXT_SAFE(name));
    return name;
}

/* The value is not refused, because the console's own clock may be the wrong one. */
static void plan_confirmed_time(struct action_plan *plan)
{
    enum { TOLERANCE_MS = 60000 };
    const struct action_row *row =
        ARRAY_FIND(one, plan->rows, plan->row_count, str_equal(one->topic, CONFIRMED_TIME));
    int64_t time_ms = row != NULL ? config_value_number(row->to_text) : -1;
    if (time_ms <= 0) {
        return;
    }
    plan->needs_verification = true;
    plan->irreversible = "a node keeps a time that it has accepted";
    int64_t ahead_ms = time_ms - clock_ms();
    if (llabs(ahead_ms) > TOLERANCE_MS) {
        PLAN_NOTE(plan,
                  "This time is %s %s the console's clock, so it probably confirms nothing; "
                  "use $(date +%%s000).",
                  text_age(llabs(ahead_ms), TEXT_BUFFER), ahead_ms < 0 ? "behind" : "ahead of");
    }
    PLAN_NOTE(plan,
              "Each node whose clock is within a minute of this time deletes what has expired. "
              "It has no effect on any other node.");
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
    }
    if (pl->barnabasd_config != NULL) {
        PLAN_NOTE(plan, "Only barnabasd has %s; Apache Kafka brokers ignore it.",
                  pl->barnabasd_config);
        plan_confirmed_time(plan);
    }
    if (pl->removes_unlisted) {
        text_format(plan->confirm_name, "%s", name);
    }
    if (resource_of(pl->spec) == CONFIG_RESOURCE_LOGGERS) {
        text_add(plan->notice, "The levels last until the broker restarts.");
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

static bool plan_changes(struct action_plan *plan, const struct action_spec *spec,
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

static bool config_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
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
            find_settings(spec, is_topic ? m->topics[i].name : group, m);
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

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    const struct config_row *data = r->data;
    add_value(out, data->change.key, r->from_text, data->inherited_before);
    text_add(out, " -> ");
    add_value(out, data->change.key, r->to_text, data->inherited_after);
    text_add(out, "%s%s", r->skip_reason == NULL ? "" : ": ", text_or(r->skip_reason, ""));
}

bool alter_configs_find_default(struct arena *arena, const struct model_settings *broker,
                                const char *key, struct model_setting *out)
{
    static const struct action_spec cluster = {.broker = MODEL_NO_BROKER};
    const struct model_setting *now = find_setting(&cluster, broker, key);
    if (now == NULL) {
        return false;
    }
    *out = *now;
    out->name = key;
    out->set = now->cluster_value != NULL;
    out->fallback =
        arena_strdup_or_null(arena, value_in_force(broker, key, now->fallback, TEXT_BUFFER));
    if (str_equal(now->source, "broker")) { /* Its own override hides the shared values. */
        out->value = text_or(now->cluster_value, out->fallback);
        out->fallback = out->source = NULL;
    }
    out->value = arena_strdup_or_null(arena, value_in_force(broker, key, out->value, TEXT_BUFFER));
    return true;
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
    format_row(row, out);
    return row;
}

static bool verify_config(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct config_row *data = row->data;
        const struct model_settings *s = find_settings(&a->spec, data->resource, m);
        const char *value =
            s == NULL ? NULL : own_value(&a->spec, model_find_setting(s, data->change.key));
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

/* Returns a node that doubts its time, or MODEL_NO_BROKER. Considers only `target`, unless that is
 * MODEL_NO_BROKER. */
static int32_t find_unconfirmed_node(const struct model *m, int32_t target)
{
    FOR_EACH(report, m->reports, m->report_count) {
        if ((target == MODEL_NO_BROKER || target == report->node) &&
            (str_equal(report->key, node_condition_rules[NODE_CLOCK_LEAP].key) ||
             str_equal(report->key, node_condition_rules[NODE_EXPIRY_DELAYED].key))) {
            return report->node;
        }
    }
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct broker_status *status = broker_status_of(b);
        FOR_EACH(id, status->doubted_clocks, b->alive ? status->doubted_clock_count : 0) {
            if (target == MODEL_NO_BROKER || target == *id) {
                return *id;
            }
        }
    }
    return MODEL_NO_BROKER;
}

/* Only a confirmed time needs verification, because the cluster also stores one that it ignores. */
static enum batch_step await_confirmed_time(struct action *a, const struct model *m,
                                            UNUSED char why[TEXT_MAX])
{
    enum { TIMEOUT_MS = 15000 }; /* A node updates its conditions every five seconds. */
    int32_t node = find_unconfirmed_node(m, a->spec.broker);
    batch_mark_rows(a, ACTION_ROW_DONE);
    if (node != MODEL_NO_BROKER) {
        if (m->taken_ms - a->response_ms < TIMEOUT_MS) {
            return BATCH_STEP_WAIT;
        }
        action_leave_out(&a->plan, TEXT_FORMAT("node %d", (int)node), -1,
                         "it has not accepted the time; compare its clock with this value, and run "
                         "`barnabas cluster check` for the other nodes");
    }
    return BATCH_STEP_END;
}

/* `cordon` and `uncordon` are config changes whose value depends on the broker's directories. */
static bool plan_config_or_cordon(struct action_plan *plan, const struct action_spec *spec,
                                  const struct model *m, struct err_text *text)
{
    const struct model_broker *b = model_find_broker(m, spec->broker);
    const struct model_settings *s = find_settings(spec, NULL, m);
    const struct config_spec *c = spec->data;
    struct config_change change;
    if (c->directory == NULL || b == NULL) {
        return plan_changes(plan, spec, &c->changes, m, text);
    }
    /* The drain's cordons would be copied into the config, and an uncordon would have no effect. */
    if (model_find_goal(m, HEALING_DRAIN, b->id) != NULL && model_stores_intents(m) &&
        !(c->cordons && strcmp(c->directory, "*") == 0)) {
        return ERR_FAIL(
            text, false,
            "a drain cordons all directories of broker %d; end it with `barnabas healing "
            "cancel drain %d`",
            (int)b->id, (int)b->id);
    }
    bool valid =
        action_awaits_dirs(plan, m, b) ||
        ((s == NULL || s->read_ms == 0 || derive_cordon(&change, &plan->arena, spec, b, s, text)) &&
         plan_changes(plan, spec, &(struct config_list){&change, 1}, m, text));
    text_format(plan->title, "%s %s on broker %d", c->cordons ? "Cordon" : "Uncordon",
                TEXT_SAFE(c->directory), (int)b->id);
    return valid;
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
    while (r.end < a->plan.row_count && str_equal(name_of(&rows[r.end]), name_of(&rows[first]))) {
        r.end++;
    }
    r.changes.items = arena_array(arena, (size_t)(r.end - first), sizeof *r.changes.items);
    for (int i = first; i < r.end; i++) {
        const struct config_row *data = rows[i].data;
        if (rows[i].skip_reason == NULL) {
            r.changes.items[r.changes.count++] = data->change;
            r.has_secret |= data->is_sensitive && data->change.value != NULL;
        }
    }
    return r;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    enum config_resource type = resource_of(&a->spec);
    LOCAL_ARENA(scratch);
    for (struct resource_rows r = {0}; r.end < a->plan.row_count;) {
        r = collect_resource(a, r.end, &scratch);
        if (r.changes.count == 0) {
            continue;
        }
        kafka_command_begin(out, a, "kafka-configs.sh");
        kafka_command_option(out, "--alter --entity-type",
                             type == CONFIG_RESOURCE_TOPIC          ? "topics"
                             : type == CONFIG_RESOURCE_GROUP        ? "groups"
                             : type == CONFIG_RESOURCE_SUBSCRIPTION ? "client-metrics"
                             : type == CONFIG_RESOURCE_LOGGERS      ? "broker-loggers"
                                                                    : "brokers");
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

static void send_request(struct admin_request *r, const struct action *a)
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
    r->data = arena_dup(&r->arena, &count, sizeof count);
    /* A broker's configs and log levels must be sent to that broker. */
    resource_requests_alter_configs(
        r, a->spec.broker != MODEL_NO_BROKER ? cluster_broker(a->spec.broker) : cluster_any(),
        resource_of(&a->spec), resources, count);
}

/* The changes of one resource succeed or fail together. */
static void read_response(struct admin_request *r, const void *body)
{
    const struct incremental_alter_configs_response *response = body;
    int32_t requested = *(const int32_t *)r->data;
    if (requested == 1 && response->responses.count == 1) {
        admin_request_set_result(r, response->responses.items->error_code,
                                 response->responses.items->error_message);
    }
    for (int32_t i = 0; requested > 1 && i < MIN(response->responses.count, requested); i++) {
        const struct incremental_alter_configs_response_response *result =
            &response->responses.items[i];
        for (int k = 0; k < r->plan->row_count; k++) {
            const struct action_row *row = &r->plan->rows[k];
            if (row->skip_reason == NULL && wire_str_is(result->resource_name, name_of(row))) {
                admin_request_add_row_result(r, k, result->error_code, result->error_message);
            }
        }
    }
}

#define SHARED_OPERATIONS                                                                          \
    .data_size = sizeof(struct config_spec), .reads.poll_scope = poll_scope,                       \
    .reads.is_fresh = config_fresh, .plan = plan_config_or_cordon, .preview.row = format_row,      \
    .preview.kafka_command = kafka_command, .send = send_request, .read_response = read_response,  \
    .can_validate = true, .verify = verify_config, .outcome.state_label = "settings",              \
    .outcome.failed = "Config change failed", .outcome.api = "IncrementalAlterConfigs",            \
    .replay.lasting_effect = "the effects of the settings while they applied",                     \
    .replay.undo = action_replan, .replay.checks_topic_ids = true

const struct action_ops action_alter_configs = {
    .name = "config", .advance = await_confirmed_time, SHARED_OPERATIONS};
const struct action_ops action_log_levels = {
    .name = "log-levels", .parse = parse_levels, SHARED_OPERATIONS};
/* The subscription's name is in spec->group, which the change journal keeps. */
const struct action_ops action_subscription_config = {.name = "subscription-config",
                                                      .arguments = {action_spec_set_group},
                                                      .parse = parse_changes,
                                                      SHARED_OPERATIONS};

const struct action_ops action_group_config = {.arguments = {action_spec_set_group},
                                               .parse = parse_changes};
const struct action_ops action_cluster_config = {.parse = parse_changes};
const struct action_ops action_broker_config = {.arguments = {action_spec_set_broker},
                                                .parse = parse_changes};
const struct action_ops action_topic_config = {.arguments = {action_spec_set_topic},
                                               .parse = parse_changes};
const struct action_ops action_cordon = {.parse = parse_cordon};
const struct action_ops action_uncordon = {.parse = parse_cordon};
