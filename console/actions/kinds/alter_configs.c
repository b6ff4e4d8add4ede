/* Alters the configs of a topic or a broker, or the cluster-wide broker defaults. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/journal_entry.h"
#include "console/model/config_value.h"
#include "console/model/units.h"

/* Converts the value of a duration or size config, which its name identifies, to a plain number in
 * `number`. Leaves `number` empty if the value needs no conversion. */
static enum err convert_unit(const char *key, const char *value, char number[TEXT_MAX],
                             struct err_text *text)
{
    int64_t n = 0;
    bool duration = config_value_unit(key) == CONFIG_UNIT_MS;
    bool size = config_value_unit(key) == CONFIG_UNIT_BYTES;
    if (!(duration || size) || (value[0] != '\0' && value[strspn(value, "-0123456789")] == '\0')) {
        return ERR_NONE;
    }
    if (!(duration ? text_parse_duration(value, &n) : text_parse_size(value, &n))) {
        err_set(text, "%.100s=%.100s: expected %s", key, value,
                duration ? "milliseconds, or a duration such as 30s, 15m, 12h or 7d"
                         : "bytes, or a size such as 512MiB or 10GB");
        return ERR_INVALID;
    }
    text_add(number, "%lld", (long long)n);
    return ERR_NONE;
}

enum err action_spec_add_config(struct action_spec *spec, const char *word, struct err_text *text)
{
    char key[ACTION_CONFIGS_BYTES];
    char number[TEXT_MAX] = "";
    size_t size = strcspn(word, "=");
    bool has_value = word[size] == '=';
    const char *value = word + size + has_value;
    snprintf(key, sizeof key, "%.*s", (int)size, word);
    if (size == 0 || strchr(word, '\n') != NULL || (!has_value && spec->id != ACTION_CONFIG)) {
        err_set(text, "%.100s: expected a config as KEY=VALUE", word);
        return ERR_INVALID;
    }
    if (has_value && convert_unit(key, value, number, text) != ERR_NONE) {
        return ERR_INVALID;
    }
    size_t used = strlen(spec->configs);
    size_t left = sizeof spec->configs - used;
    if (snprintf(spec->configs + used, left, "%s%s%s%s", used == 0 ? "" : "\n", key,
                 has_value ? "=" : "", number[0] != '\0' ? number : value) >= (int)left) {
        err_set(text, "the configs exceed %d bytes; change fewer at a time", ACTION_CONFIGS_BYTES);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

void action_warn_min_isr(char notice[TEXT_MAX], const struct action_spec *spec, int replicas)
{
    static const char key[] = "min.insync.replicas=";
    const char *found = strstr(spec->configs, key);
    long min_isr = found == NULL ? 0 : strtol(found + strlen(key), NULL, 10);
    if (replicas > 0 && min_isr > 1 && min_isr >= replicas) {
        text_add(notice,
                 "%smin.insync.replicas=%ld %s the replication factor of %d: acks=all writes will "
                 "fail whenever one replica is down.",
                 notice[0] == '\0' ? "" : " ", min_isr, min_isr > replicas ? "exceeds" : "equals",
                 replicas);
    }
}

static bool is_cluster_wide(const struct action_spec *spec)
{
    return spec->topic[0] == '\0' && spec->broker == MODEL_NO_BROKER;
}

/* Returns the current configs of the action's target, or NULL if they have not been read. Every
 * broker reports the cluster-wide defaults, so the first live broker supplies those. */
static const struct model_settings *find_settings(const struct action_spec *spec,
                                                  const struct model *m)
{
    if (spec->topic[0] != '\0') {
        return model_find_settings(m, spec->topic, MODEL_NO_BROKER);
    }
    int32_t broker = spec->broker;
    for (int i = 0; broker == MODEL_NO_BROKER && i < m->broker_count; i++) {
        broker = m->brokers[i].alive ? m->brokers[i].id : MODEL_NO_BROKER;
    }
    return model_find_settings(m, NULL, broker);
}

enum err action_spec_undo_config(struct action_spec *spec, const struct journal_entry *entry,
                                 struct err_text *text)
{
    *spec = (struct action_spec){.id = ACTION_CONFIG, .partition = -1, .broker = entry->broker};
    snprintf(spec->topic, sizeof spec->topic, "%s", entry->topic);
    for (int i = 0; i < entry->row_count; i++) {
        const struct action_row *row = &entry->rows[i];
        size_t used = strlen(spec->configs);
        if (row->skip_reason != NULL) {
            continue; /* This config was not changed, so there is nothing to undo. */
        }
        int size = snprintf(spec->configs + used, sizeof spec->configs - used, "%s%s%s%s",
                            used == 0 ? "" : "\n", row->topic, row->from_text == NULL ? "" : "=",
                            row->from_text == NULL ? "" : row->from_text);
        if (size >= (int)(sizeof spec->configs - used)) {
            err_set(text,
                    "cannot undo action %s: its previous config values are too long; restore them "
                    "manually",
                    entry->id);
            return ERR_TOO_LARGE;
        }
    }
    return ERR_NONE;
}

/* Parses a retention limit. A negative value means unlimited. */
static int64_t retention_limit(const char *value)
{
    int64_t n = strtoll(value, NULL, 10);
    return n < 0 ? INT64_MAX : n;
}

static bool adds_policy(const char *from, const char *to, const char *policy)
{
    return strstr(from, policy) == NULL && strstr(to, policy) != NULL;
}

/* Returns true if the change may delete records that are retained now. An unknown (NULL) value is
 * treated as the worst case. */
static bool may_delete_records(const char *key, const char *from, const char *to)
{
    static const char *const bounds[] = {"retention.ms", "retention.bytes", "retention.minutes",
                                         "retention.hours"};
    /* Strip the "log." prefix, so that broker configs match their topic-level names. */
    key += strncmp(key, "log.", 4) == 0 ? 4 : 0;
    if (strcmp(key, "cleanup.policy") == 0) {
        from = from == NULL ? "" : from;
        to = to == NULL ? "compact,delete" : to;
        return adds_policy(from, to, "compact") || adds_policy(from, to, "delete");
    }
    for (size_t i = 0; i < sizeof bounds / sizeof *bounds; i++) {
        if (strcmp(key, bounds[i]) == 0) {
            return retention_limit(to == NULL ? "0" : to) <
                   retention_limit(from == NULL ? "-1" : from);
        }
    }
    return false;
}

/* Formats an inherited value with its source, as in "604800000 (default)". */
static const char *inherited(struct action_plan *plan, const char *value, const char *source)
{
    return value == NULL ? NULL : arena_printf(&plan->arena, "%s (%s)", value, source);
}

/* Returns the config's value if it is a dynamic override on this topic or broker, otherwise NULL.
 * This is the value that an undo restores. Restoring an inherited value would wrongly create an
 * override. */
static const char *own_value(const struct action_spec *spec, const struct model_setting *now)
{
    if (now == NULL || is_cluster_wide(spec)) {
        return now == NULL ? NULL : now->cluster_value;
    }
    bool elsewhere =
        spec->topic[0] == '\0' && now->source != NULL && strcmp(now->source, "broker") != 0;
    return now->set && !elsewhere ? now->value : NULL;
}

/* Adds one config change to the plan. `word` is KEY=VALUE to set a config, or KEY to delete it.
 * Returns NULL on success, or the reason why the config cannot be altered. */
static const char *add_setting(struct action_plan *plan, const struct action_spec *spec,
                               const struct model_settings *s, const char *word, bool *loses_data)
{
    char key[TEXT_MAX];
    size_t size = strcspn(word, "=");
    snprintf(key, sizeof key, "%.*s", (int)size, word);
    const struct model_setting *now = model_find_setting(s, key);
    /* Brokers list the replication throttle rates only while they are set. */
    static const struct model_setting unset = {.source = "default"};
    if (now == NULL && s->topic == NULL &&
        (strcmp(key, "leader.replication.throttled.rate") == 0 ||
         strcmp(key, DIR_MOVE_THROTTLE_CONFIG) == 0 ||
         strcmp(key, "follower.replication.throttled.rate") == 0)) {
        now = &unset;
    }
    const char *from = own_value(spec, now);
    const char *to = word[size] == '=' ? word + size + 1 : NULL;
    struct action_row *row = action_resource_row(plan, key, from, to);
    if (now == NULL) {
        return "unknown config name";
    }
    if (now->sensitive) {
        return "the console does not change sensitive configs; use kafka-configs.sh";
    }
    /* A broker's own override hides the values that the other brokers use. */
    struct model_setting shared = {.value = now->fallback, .read_only = now->read_only};
    if (is_cluster_wide(spec) && now->source != NULL && strcmp(now->source, "broker") == 0) {
        now = &shared;
    }
    if (from == NULL) {
        row->from_inherited =
            inherited(plan, now->value, now->source == NULL ? "inherited" : now->source);
    }
    if (to == NULL) {
        row->to_inherited = inherited(plan, from != NULL ? now->fallback : now->value, "inherited");
    }
    if ((from == NULL) == (to == NULL) && (from == NULL || strcmp(from, to) == 0)) {
        row->skip_reason = "unchanged";
        plan->change_count--;
    } else {
        *loses_data =
            *loses_data || may_delete_records(key, now->value, to == NULL ? now->fallback : to);
    }
    return now->read_only ? "read-only config; edit the broker's config file and restart it" : NULL;
}

void action_await_settings(struct action_plan *plan, const struct model_settings *s,
                           const char *resource)
{
    char safe[TEXT_MAX];
    plan->pending = s == NULL || s->error == NULL;
    if (plan->pending) {
        text_add(plan->notice, "Waiting for the configs of %s.", resource);
    } else {
        text_add(plan->notice, "Cannot read the configs of %s: %s.", resource,
                 text_sanitize(s->error, safe));
    }
}

/* Writes the change of cordoned.log.dirs that cordons or uncordons spec->directory. */
static bool format_cordon(char word[ACTION_CONFIGS_BYTES], const struct action_spec *spec,
                          const struct model_broker *b, const struct model_settings *s,
                          struct err_text *text)
{
    static const char key[] = "cordoned.log.dirs";
    const struct model_setting *now = model_find_setting(s, key);
    bool all = strcmp(spec->directory, "*") == 0;
    if (now == NULL) {
        err_set(text, "broker %d does not support %s, which Kafka added in version 4.3", (int)b->id,
                key);
        return false;
    }
    if (!all && action_find_dir(b, spec->directory, text) == NULL) {
        return false;
    }
    /* The setting is consulted too, because an offline directory is never flagged as cordoned. */
    struct arena arena = {0};
    const char *current = arena_printf(&arena, ",%s,", now->value == NULL ? "" : now->value);
    const char *list = all && spec->cordon ? "*" : "";
    for (int i = 0; !all && i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        bool listed = d->cordoned || strcmp(current, ",*,") == 0 ||
                      strstr(current, arena_printf(&arena, ",%s,", d->path)) != NULL;
        if (strcmp(d->path, spec->directory) == 0 ? spec->cordon : listed) {
            list = arena_printf(&arena, "%s%s%s", list, list[0] == '\0' ? "" : ",", d->path);
        }
    }
    const char *in_file = own_value(spec, now) != NULL ? now->fallback : now->value;
    bool deletes = list[0] == '\0' && (in_file == NULL || in_file[0] == '\0');
    int size = snprintf(word, ACTION_CONFIGS_BYTES, "%s%s%s", key, deletes ? "" : "=", list);
    arena_free(&arena);
    if (size >= ACTION_CONFIGS_BYTES) {
        err_set(text, "%s would exceed %d bytes; use kafka-configs.sh", key, ACTION_CONFIGS_BYTES);
    }
    return size < ACTION_CONFIGS_BYTES;
}

static bool plan_config(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, const struct action_plan *previewed,
                        struct err_text *text)
{
    char safe[TEXT_MAX];
    char words[sizeof spec->configs];
    char *rest = NULL;
    const char *why = NULL;
    bool loses_data = false;
    bool topic = spec->topic[0] != '\0';
    bool cluster = is_cluster_wide(spec);
    const struct model_settings *s = find_settings(spec, m);
    (void)previewed;
    const struct model_topic *t = topic ? model_find_topic(m, spec->topic) : NULL;
    const char *name = topic     ? spec->topic
                       : cluster ? "cluster"
                                 : arena_printf(&plan->arena, "%d", (int)spec->broker);
    const struct uuid topic_id = t == NULL ? (struct uuid){0} : t->id;
    if (topic ? t == NULL : !cluster && model_find_broker(m, spec->broker) == NULL) {
        err_set(text, "%s %s does not exist", topic ? "topic" : "broker", name);
        return false;
    }
    action_resource_begin(plan, (int)sizeof words);
    text_add(plan->title, "Alter configs of %s %s",
             topic     ? "topic"
             : cluster ? "the"
                       : "broker",
             text_sanitize(name, safe));
    if (s == NULL || s->read_ms == 0) {
        action_await_settings(plan, s, topic ? "the topic" : "the broker");
        return true;
    }
    snprintf(words, sizeof words, "%s", spec->configs);
    for (char *word = strtok_r(words, "\n", &rest); word != NULL;
         word = strtok_r(NULL, "\n", &rest)) {
        const char *blocker = add_setting(plan, spec, s, word, &loses_data);
        plan->rows[plan->row_count - 1].topic_id = topic_id;
        if (blocker != NULL) {
            plan->rows[plan->row_count - 1].skip_reason = blocker;
            why = blocker;
        }
    }
    if (why != NULL) {
        text_add(plan->notice, "Cannot alter configs: %s.", why);
    } else if (plan->change_count == 0) {
        text_add(plan->notice, "Nothing to do: the configs already have these values.");
        plan->already_applied = true;
    } else {
        plan->possible = true;
    }
    if (plan->possible && loses_data) {
        text_add(plan->notice, "This change may permanently delete existing records.");
        snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s", name);
    }
    if (plan->possible && t != NULL && t->partition_count > 0) {
        action_warn_min_isr(plan->notice, spec, model_replication_factor(&t->partitions[0]));
    }
    return true;
}

static bool config_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                         char why[TEXT_MAX])
{
    const struct model_settings *s = find_settings(spec, m);
    if (!action_cluster_fresh(spec, m, since_ms, why)) {
        return false;
    }
    if (s != NULL && s->error != NULL) {
        text_add(why, "%s", s->error);
    }
    return s != NULL && s->read_ms >= since_ms;
}

/* Appends a readable form of a duration or size, such as " = 7d" for 604800000. */
static void add_readable_value(char out[TEXT_MAX], const char *key, const char *value)
{
    char readable[TEXT_MAX];
    char *rest = NULL;
    int64_t n = strtoll(value, &rest, 10);
    if (n >= 1000 && (*rest == '\0' || *rest == ' ') && config_value_format(key, n, readable)) {
        text_add(out, " = %s", readable);
    }
}

static void add_value(char out[TEXT_MAX], const char *key, const char *value, const char *otherwise)
{
    char safe[TEXT_MAX];
    value = value == NULL ? otherwise : value;
    text_add(out, "%s", value == NULL ? "not set" : text_sanitize(value, safe));
    add_readable_value(out, key, value == NULL ? "" : value);
}

static void config_row(const struct action_row *r, char out[TEXT_MAX])
{
    add_value(out, r->topic, r->from_text, r->from_inherited);
    text_add(out, " -> ");
    add_value(out, r->topic, r->to_text, r->to_inherited);
    text_add(out, "%s%s", r->skip_reason == NULL ? "" : ": ",
             r->skip_reason == NULL ? "" : r->skip_reason);
}

static bool verify_config(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    char safe[TEXT_MAX];
    const struct model_settings *s = find_settings(&a->spec, m);
    int matching = 0;
    for (int i = 0; s != NULL && i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_setting *current = model_find_setting(s, row->topic);
        const char *value = own_value(&a->spec, current);
        text_add(now, "%s%s = %s", i == 0 ? "" : ", ", row->topic,
                 value == NULL ? "not set" : text_sanitize(value, safe));
        matching += (value == NULL) == (row->to_text == NULL) &&
                    (value == NULL || strcmp(value, row->to_text) == 0);
    }
    return matching == a->plan.row_count;
}

/* `cordon` and `uncordon` are config changes whose value depends on the broker's directories. */
static bool plan_config_or_cordon(struct action_plan *plan, const struct action_spec *spec,
                                  const struct model *m, const struct action_plan *previewed,
                                  struct err_text *text)
{
    char safe[TEXT_MAX];
    const struct model_broker *b = model_find_broker(m, spec->broker);
    const struct model_settings *s = find_settings(spec, m);
    if (spec->directory[0] == '\0' || b == NULL) {
        return plan_config(plan, spec, m, previewed, text);
    }
    struct action_spec change = *spec;
    bool valid =
        action_awaits_dirs(plan, m, b) ||
        ((s == NULL || s->read_ms == 0 || format_cordon(change.configs, spec, b, s, text)) &&
         plan_config(plan, &change, m, previewed, text));
    plan->title[0] = '\0';
    text_add(plan->title, "%s %s on broker %d", spec->cordon ? "Cordon" : "Uncordon",
             text_sanitize(spec->directory, safe), (int)b->id);
    return valid;
}

const struct action_ops action_config = {
    .name = "config",
    .reversible = true,
    .plan = plan_config_or_cordon,
    .is_fresh = config_fresh,
    .confirm_hint = "y: apply",
    .failed = "Config change failed",
    .api = "IncrementalAlterConfigs",
    .state_label = "settings",
    .row = config_row,
    .verify = verify_config,
    .done = action_resource_done,
    .unknown = action_resource_unknown,
    .advice = action_resource_advice,
};
