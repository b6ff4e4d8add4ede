/* Alters the configs of a topic or a broker, or the cluster-wide broker defaults. */
#include <stdlib.h>
#include <string.h>

#include "console/actions/engine/action_ops.h"
#include "console/actions/kinds/config_list.h"
#include "console/model/config_value.h"

enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, SET = 0, DELETE = 1 };

struct config_spec {
    struct config_list changes;
    /* Instead of `changes`: the log directory to add to cordoned.log.dirs or to remove, or NULL. */
    const char *directory;
    bool cordons;
};

/* The data of a row: the values that apply without an override, such as "604800000 (default)". */
struct inherited_values {
    const char *before;
    const char *after;
};

static const struct action_ops alter_configs;
extern const struct action_ops action_cordon;

static enum err parse_changes(struct action_spec *spec, const char *const args[], int count,
                              struct err_text *text)
{
    struct config_spec *c = action_spec_set_kind(spec, &alter_configs);
    return config_list_parse(&c->changes, &spec->arena, args, count, true, text);
}

static enum err parse_topic(struct action_spec *spec, const char *const args[], int count,
                            struct err_text *text)
{
    enum err e = action_spec_set_topic(spec, args[0], text);
    return e != ERR_NONE ? e : parse_changes(spec, args + 1, count - 1, text);
}

static enum err parse_broker(struct action_spec *spec, const char *const args[], int count,
                             struct err_text *text)
{
    enum err e = action_spec_set_broker(spec, args[0], text);
    return e != ERR_NONE ? e : parse_changes(spec, args + 1, count - 1, text);
}

static enum err parse_cordon(struct action_spec *spec, const char *const args[], int count,
                             struct err_text *text)
{
    bool cordons = spec->ops == &action_cordon;
    struct config_spec *c = action_spec_set_kind(spec, &alter_configs);
    char *path = arena_strdup(&spec->arena, args[1]);
    (void)count;
    for (size_t length = strlen(path); length > 1 && path[length - 1] == '/';) {
        path[--length] = '\0';
    }
    *c = (struct config_spec){.directory = path, .cordons = cordons};
    return action_spec_set_broker(spec, args[0], text);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct config_spec *c = spec->data;
    scope->parts |= 1u << MODEL_SETTINGS;
    poll_scope_add_settings(scope, spec->topic, spec->broker);
    if (c->directory != NULL) {
        scope->parts |= 1u << MODEL_LOG_DIRS;
        scope->dir_contents[scope->dir_contents_count++] = spec->broker;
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

static enum err undo(struct action_spec *spec, struct err_text *text)
{
    struct config_list *list = &((struct config_spec *)spec->data)->changes;
    (void)text;
    list->items =
        arena_array(&spec->arena, (size_t)spec->entry->row_count + 1, sizeof *list->items);
    for (int i = 0; i < spec->entry->row_count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        if (row->skip_reason == NULL) {
            list->items[list->count++] = (struct config_change){row->topic, row->from_text};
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

/* Adds one config change to the plan. Returns NULL, or the reason why it is impossible. */
static const char *add_setting(struct action_plan *plan, const struct action_spec *spec,
                               const struct model_settings *s, const struct config_change *change,
                               bool *loses_data)
{
    const char *key = change->key;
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
    const char *to = change->value;
    struct inherited_values *values = arena_alloc(&plan->arena, sizeof *values);
    struct action_row *row = action_resource_row(plan, key, from, to);
    row->data = values;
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
        values->before =
            inherited(plan, now->value, now->source == NULL ? "inherited" : now->source);
    }
    if (to == NULL) {
        values->after = inherited(plan, from != NULL ? now->fallback : now->value, "inherited");
    }
    row->detail = from == NULL ? values->before : values->after;
    if (action_same_text(from, to)) {
        row->skip_reason = "unchanged";
        plan->change_count--;
    } else {
        *loses_data =
            *loses_data || may_delete_records(key, now->value, to == NULL ? now->fallback : to);
    }
    return now->read_only ? "read-only config; edit the broker's config file and restart it" : NULL;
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
        err_set(text, "broker %d does not support %s, which Kafka added in version 4.3", (int)b->id,
                key);
        return false;
    }
    if (!all && action_find_dir(b, c->directory, text) == NULL) {
        return false;
    }
    /* The setting is consulted too, because an offline directory is never flagged as cordoned. */
    const char *current = arena_printf(arena, ",%s,", now->value == NULL ? "" : now->value);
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

static bool plan_changes(struct action_plan *plan, const struct action_spec *spec,
                         const struct config_list *list, const struct model *m,
                         struct err_text *text)
{
    char safe[TEXT_MAX];
    const char *why = NULL;
    bool loses_data = false;
    bool topic = spec->topic[0] != '\0';
    bool cluster = is_cluster_wide(spec);
    const struct model_settings *s = find_settings(spec, m);
    const struct model_topic *t = topic ? model_find_topic(m, spec->topic) : NULL;
    const char *name = topic     ? spec->topic
                       : cluster ? "cluster"
                                 : arena_printf(&plan->arena, "%d", (int)spec->broker);
    const struct uuid topic_id = t == NULL ? (struct uuid){0} : t->id;
    if (topic ? t == NULL : !cluster && model_find_broker(m, spec->broker) == NULL) {
        err_set(text, "%s %s does not exist", topic ? "topic" : "broker", name);
        return false;
    }
    action_resource_begin(plan, list->count + 1);
    text_add(plan->title, "Alter configs of %s %s",
             topic     ? "topic"
             : cluster ? "the"
                       : "broker",
             text_sanitize(name, safe));
    if (s == NULL || s->read_ms == 0) {
        action_await_settings(plan, s, topic ? "the topic" : "the broker");
        return true;
    }
    for (int i = 0; i < list->count; i++) {
        const char *blocker = add_setting(plan, spec, s, &list->items[i], &loses_data);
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
        config_list_warn_min_isr(list, model_replication_factor(&t->partitions[0]), plan->notice);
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
    const struct inherited_values *values = r->data;
    add_value(out, r->topic, r->from_text, values->before);
    text_add(out, " -> ");
    add_value(out, r->topic, r->to_text, values->after);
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
        matching += action_same_text(value, row->to_text);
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
    const struct config_spec *c = spec->data;
    struct config_change change;
    (void)previewed;
    if (c->directory == NULL || b == NULL) {
        return plan_changes(plan, spec, &c->changes, m, text);
    }
    bool valid =
        action_awaits_dirs(plan, m, b) ||
        ((s == NULL || s->read_ms == 0 || derive_cordon(&change, &plan->arena, spec, b, s, text)) &&
         plan_changes(plan, spec, &(struct config_list){&change, 1}, m, text));
    plan->title[0] = '\0';
    text_add(plan->title, "%s %s on broker %d", c->cordons ? "Cordon" : "Uncordon",
             text_sanitize(c->directory, safe), (int)b->id);
    return valid;
}

/* Returns the changes that are not skipped. */
static struct config_list list_changes(const struct action_plan *plan, struct arena *arena)
{
    struct config_list list = {arena_array(arena, (size_t)plan->row_count + 1, sizeof *list.items),
                               0};
    for (const struct action_row *row = plan->rows; row < plan->rows + plan->row_count; row++) {
        if (row->skip_reason == NULL) {
            list.items[list.count++] = (struct config_change){row->topic, row->to_text};
        }
    }
    return list;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    struct arena scratch = {0};
    struct config_list list = list_changes(&a->plan, &scratch);
    kafka_command_begin(out, a, "kafka-configs.sh");
    if (a->spec.topic[0] != '\0') {
        kafka_command_option(out, "--alter --entity-type topics --entity-name", a->spec.topic);
    } else if (is_cluster_wide(&a->spec)) {
        bytes_printf(out, " --alter --entity-type brokers --entity-default");
    } else {
        bytes_printf(out, " --alter --entity-type brokers --entity-name %d", (int)a->spec.broker);
    }
    config_list_add_options(&list, out);
    arena_free(&scratch);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct action_spec *spec = &a->spec;
    bool one_broker = spec->topic[0] == '\0' && spec->broker != MODEL_NO_BROKER;
    struct config_list list = list_changes(&a->plan, &r->arena);
    struct incremental_alter_configs_request *body = arena_alloc(&r->arena, sizeof *body);
    struct incremental_alter_configs_request_resource *to = ADMIN_ARRAY(r, body->resources, 1);
    to->resource_type = spec->topic[0] != '\0' ? RESOURCE_TOPIC : RESOURCE_BROKER;
    /* An empty broker name selects the cluster-wide defaults. */
    to->resource_name =
        wire_str(one_broker ? arena_printf(&r->arena, "%d", (int)spec->broker) : spec->topic);
    ADMIN_ARRAY(r, to->configs, list.count);
    for (int i = 0; i < list.count; i++) {
        const char *value = list.items[i].value;
        to->configs.items[i] = (struct incremental_alter_configs_request_config){
            .name = wire_str(list.items[i].key),
            .config_operation = value == NULL ? DELETE : SET,
            .value = value == NULL ? WIRE_STR_NULL : wire_str(value)};
    }
    body->validate_only = r->validate_only;
    /* A broker's configs must be sent to that broker. */
    admin_request_send(r, one_broker ? cluster_broker(spec->broker) : cluster_any(),
                       WIRE_INCREMENTAL_ALTER_CONFIGS, INT16_MAX, body);
}

static void read_response(struct admin_request *r, const void *body)
{
    const struct incremental_alter_configs_response *response = body;
    if (response->responses.count == 1) {
        admin_request_set_result(r, response->responses.items[0].error_code,
                                 response->responses.items[0].error_message);
    }
}

static const struct action_ops alter_configs = {
    .name = "config",
    .data_size = sizeof(struct config_spec),
    .poll_scope = poll_scope,
    .is_fresh = config_fresh,
    .plan = plan_config_or_cordon,
    .row = config_row,
    .kafka_command = kafka_command,
    .send = send_request,
    .read_response = read_response,
    .can_validate = true,
    .verify = verify_config,
    .state_label = "settings",
    .failed = "Config change failed",
    .api = "IncrementalAlterConfigs",
    .undo = undo,
};
ACTION_REGISTER(alter_configs);

const struct action_ops action_cluster_config = {.parse = parse_changes};
const struct action_ops action_broker_config = {.parse = parse_broker};
const struct action_ops action_topic_config = {.parse = parse_topic};
const struct action_ops action_cordon = {.parse = parse_cordon};
const struct action_ops action_uncordon = {.parse = parse_cordon};
