/* Alters the configs of a topic or a broker. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "console/actions/action_type_interface.h"
#include "console/actions/journal_entry.h"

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
static const char *own_value(const struct model_settings *s, const struct model_setting *now)
{
    bool elsewhere = s->topic == NULL && now != NULL && now->source != NULL &&
                     strcmp(now->source, "broker") != 0;
    return now != NULL && now->set && !elsewhere ? now->value : NULL;
}

/* Adds one config change to the plan. `word` is KEY=VALUE to set a config, or KEY to delete it.
 * Returns NULL on success, or the reason why the config cannot be altered. */
static const char *add_setting(struct action_plan *plan, const struct model_settings *s,
                               const char *word, bool *loses_data)
{
    char key[TEXT_MAX];
    size_t size = strcspn(word, "=");
    snprintf(key, sizeof key, "%.*s", (int)size, word);
    const struct model_setting *now = model_find_setting(s, key);
    const char *from = own_value(s, now);
    const char *to = word[size] == '=' ? word + size + 1 : NULL;
    struct action_row *row = action_resource_row(plan, key, from, to);
    if (now == NULL) {
        return "unknown config name";
    }
    if (now->sensitive) {
        return "the console does not change sensitive configs; use kafka-configs.sh";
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
    const struct model_settings *s =
        model_find_settings(m, topic ? spec->topic : NULL, topic ? MODEL_NO_BROKER : spec->broker);
    (void)previewed;
    const struct model_topic *t = topic ? model_find_topic(m, spec->topic) : NULL;
    const char *name = topic ? spec->topic : arena_printf(&plan->arena, "%d", (int)spec->broker);
    const struct uuid topic_id = t == NULL ? (struct uuid){0} : t->id;
    if (topic ? t == NULL : model_find_broker(m, spec->broker) == NULL) {
        err_set(text, "%s %s does not exist", topic ? "topic" : "broker", name);
        return false;
    }
    action_resource_begin(plan, (int)sizeof words);
    text_add(plan->title, "Alter configs of %s %s", topic ? "topic" : "broker",
             text_sanitize(name, safe));
    if (s == NULL || s->read_ms == 0) {
        action_await_settings(plan, s, topic ? "the topic" : "the broker");
        return true;
    }
    snprintf(words, sizeof words, "%s", spec->configs);
    for (char *word = strtok_r(words, "\n", &rest); word != NULL;
         word = strtok_r(NULL, "\n", &rest)) {
        const char *blocker = add_setting(plan, s, word, &loses_data);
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
    return true;
}

static bool config_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                         char why[TEXT_MAX])
{
    bool topic = spec->topic[0] != '\0';
    const struct model_settings *s =
        model_find_settings(m, topic ? spec->topic : NULL, topic ? MODEL_NO_BROKER : spec->broker);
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
    static const struct {
        const char *end; /* The suffix of the config name. */
        int64_t size;
        const char *name;
    } units[] = {{".ms", 86400000, "d"},      {".ms", 3600000, "h"},
                 {".ms", 60000, "m"},         {".ms", 1000, "s"},
                 {".bytes", 1 << 30, " GiB"}, {".bytes", 1 << 20, " MiB"},
                 {".bytes", 1 << 10, " KiB"}};
    char *rest = NULL;
    int64_t n = strtoll(value, &rest, 10);
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        size_t size = strlen(units[i].end);
        bool fits = strlen(key) > size && strcmp(key + strlen(key) - size, units[i].end) == 0;
        if (fits && n > 0 && n % units[i].size == 0 && (*rest == '\0' || *rest == ' ')) {
            text_add(out, " = %lld%s", (long long)(n / units[i].size), units[i].name);
            return;
        }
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
    bool topic = a->spec.topic[0] != '\0';
    const struct model_settings *s = model_find_settings(m, topic ? a->spec.topic : NULL,
                                                         topic ? MODEL_NO_BROKER : a->spec.broker);
    int matching = 0;
    for (int i = 0; s != NULL && i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_setting *current = model_find_setting(s, row->topic);
        const char *value = own_value(s, current);
        text_add(now, "%s%s = %s", i == 0 ? "" : ", ", row->topic,
                 value == NULL ? "not set" : text_sanitize(value, safe));
        matching += (value == NULL) == (row->to_text == NULL) &&
                    (value == NULL || strcmp(value, row->to_text) == 0);
    }
    return matching == a->plan.row_count;
}

const struct action_ops action_config = {
    .name = "config",
    .reversible = true,
    .plan = plan_config,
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
