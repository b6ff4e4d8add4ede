/* Creates, reconfigures and deletes a connector. Each setting is one row. The plans that create and
 * delete a connector begin with a row for its state, and undo each other. */
#include "common/regex/java_regex.h"
#include "console/base/json_strings.h"
#include "console/base/natural_order.h"
#include "console/core/engine/action_rest.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/core/text/command.h"
#include "console/features/connect/connect_poller.h"
#include "console/features/connect/connector_action.h"
#include "console/features/connect/connector_effects.h"
#include "console/features/connect/kinds.h"
#include "console/features/connect/responses.h"

/* Errors give an argument's position, because its text may be a misplaced password. */
static enum err parse_settings(struct action_spec *spec, int first, json_t *config,
                               struct err_text *text)
{
    const struct connector_args *args = spec->data;
    for (int i = first; i < args->words.count; i++) {
        char *value = arena_strdup(&spec->arena, args->words.items[i]);
        const char *key = strsep(&value, "=");
        /* In "password:c2VjcmV0==", the key would have the secret. */
        if (key[0] == '\0' || key[0] == '@' || (value != NULL && strpbrk(key, ": ") != NULL) ||
            (value == NULL && spec->ops == &action_connector_create) ||
            json_object_set_new(config, key, value == NULL ? json_null() : json_string(value)) !=
                0) {
            return ERR_FAIL(text, ERR_INVALID,
                            "argument %d: expected KEY=VALUE in UTF-8, after at most one @FILE",
                            i + 2);
        }
    }
    return ERR_NONE;
}

static enum err store_settings(struct action_spec *spec, json_t *config, struct err_text *text)
{
    struct connector_args *args = spec->data;
    args->values = arena_array(&spec->arena, json_object_size(config) + 1, sizeof *args->values);
    JSON_FOR_EACH_KEY(key, config) {
        const json_t *value = json_object_get(config, key);
        if (json_is_array(value) || json_is_object(value)) {
            return ERR_FAIL(text, ERR_INVALID, "%s: expected a string; write a list as \"a,b\"",
                            key);
        }
        AUTO_FREE char *literal = json_dumps(value, JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
        const char *plain =
            json_is_string(value) || json_is_null(value) ? json_string_value(value) : literal;
        args->values[args->value_count++] = (struct connector_value){
            arena_strdup(&spec->arena, key), arena_strdup_or_null(&spec->arena, plain)};
    }
    return ERR_NONE;
}

/* A file holds a config, or {"name": ..., "config": ..., "initial_state": ...} (KIP-980). */
static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct connector_args *args = spec->data;
    bool is_named = args->id[0] != '@';
    const char *path = is_named && args->words.count > 0 ? args->words.items[0] : args->id;
    args->has_file = path[0] == '@';
    json_auto_t *file = args->has_file ? connector_read_file(path + 1, text) : json_object();
    if (file == NULL) {
        return ERR_INVALID;
    }
    json_t *config =
        json_is_object(json_object_get(file, "config")) ? json_object_get(file, "config") : file;
    if (config != file) {
        json_object_set(config, "name", json_object_get(file, "name"));
        json_object_set(config, "initial_state", json_object_get(file, "initial_state"));
    }
    RETURN_IF_ERROR(parse_settings(spec, is_named && args->has_file, config, text));
    RETURN_IF_ERROR(connector_set_id(spec, is_named ? args->id : JSON_TEXT(config, "name"), text));
    if (spec->ops == &action_connector_create) {
        const char *state = JSON_TEXT(config, "initial_state");
        args->state = state == NULL ? "RUNNING" : arena_strdup(&spec->arena, state);
        if (!connector_is_target_state(args->state)) {
            return ERR_FAIL(text, ERR_INVALID,
                            "initial_state: expected RUNNING, PAUSED or STOPPED");
        }
        /* The worker trims spaces, and reports an error for braces after creating the connector. */
        if (strpbrk(args->id, "={}\t\r\n") != NULL || args->id[0] == ' ' ||
            strstr(args->id, "/ ") != NULL || ends_with(args->id, " ")) {
            return ERR_FAIL(text, ERR_INVALID,
                            "expected a connector name without =, braces, or spaces at its ends");
        }
        json_object_del(config, "name");
    }
    json_object_del(config, "initial_state");
    return store_settings(spec, config, text);
}

/* A null is never sent as a value, because it passes validation and then fails the connector. */
static void set_value(json_t *config, const char *key, const char *value)
{
    json_object_del(config, key);
    json_object_set_new(config, key, json_string(value));
}

/* Computes c->wanted. Returns false if it has set q->error. */
static bool merge_settings(struct action_query *q, struct connector *c,
                           const struct action_spec *spec)
{
    const struct connector_args *args = spec->data;
    c->wanted = connector_new_object(q);
    json_object_update(c->wanted, args->has_file ? NULL : c->config);
    set_value(c->wanted, "name", c->name);
    FOR_EACH(v, args->values, args->value_count) {
        const char *now = JSON_TEXT(c->config, v->key);
        bool is_masked = connector_is_masked(v->key, v->value);
        /* A value that was copied from this console's output stands for the current one. */
        const char *shown = secret_text_mask(&q->arena, v->key, now);
        if (is_masked && !str_equal(v->value, shown) &&
            (now == NULL || !str_equal(v->value, SECRET_TEXT_MASK))) {
            return ERR_FAIL(&q->error, false,
                            "the value of %s is masked; give the secret itself, or a placeholder "
                            "such as ${file:PATH:KEY}",
                            v->key);
        }
        if (v->value == NULL && !args->has_file && json_object_get(c->config, v->key) == NULL) {
            return ERR_FAIL(&q->error, false,
                            "an argument without = removes a setting, but the connector has no "
                            "such setting; use KEY=VALUE or @FILE");
        }
        set_value(c->wanted, v->key, is_masked ? now : v->value);
    }
    for (int i = c->config == NULL; spec->undo && i < spec->entry->row_count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        if (connector_restores(NULL, row, JSON_TEXT(c->config, row->topic))) {
            set_value(c->wanted, row->topic, row->from_text);
        }
    }
    return str_equal(JSON_TEXT(c->wanted, "name"), c->name) ||
           ERR_FAIL(&q->error, false, "the setting name must be %s; a connector cannot be renamed",
                    c->name);
}

static void read_validation(struct action_query *q, const struct rest_response *r,
                            UNUSED void *item)
{
    struct connector *c = q->data;
    c->validation = json_object_get(r->body, "configs");
    if (r->error != ERR_NONE || !json_is_array(c->validation)) {
        c->error = r->error == ERR_NONE ? "its response lists no settings"
                                        : connect_parse_error(&q->arena, r);
    }
    connect_parse_types(c->types, "", c->validation);
}

static void validate(struct action_query *q)
{
    struct connector *c = q->data;
    const struct action_spec *spec = &q->action->spec;
    if (q->action->sent_count > 0 ||
        (c->config == NULL) != (spec->ops == &action_connector_create) ||
        !merge_settings(q, c, spec)) {
        return;
    }
    const char *plugin = JSON_TEXT(c->wanted, "connector.class");
    if (plugin == NULL || plugin[0] == '\0') {
        err_set(
            &q->error,
            "connector.class is not set; `barnabas connector list --plugins` lists the classes");
        return;
    }
    action_rest_query(
        q, "PUT",
        TEXT_FORMAT("/connector-plugins/%s/config/validate", rest_escape(&q->arena, plugin)),
        c->wanted, read_validation, NULL);
}

static void query(struct action_query *q, UNUSED const struct action_spec *spec,
                  UNUSED const struct model *m)
{
    connector_query_with(q, validate);
}

/* Lists the first error of each setting, since one mistake can cause two. Returns true if any. */
static bool list_errors(struct action_plan *plan, const struct connector *c)
{
    if (c->error != NULL && strstr(c->error, ", available connectors") != NULL) {
        return CONNECTOR_REFUSE(plan, "The worker has no such connector.class; `barnabas connector "
                                      "list --plugins` lists the classes.");
    }
    if (c->error != NULL) {
        return CONNECTOR_REFUSE(plan, "The worker cannot validate the config: %s",
                                CONNECTOR_SCRUB(&plan->arena, c, c->error));
    }
    JSON_FOR_EACH(entry, c->validation) {
        LOCAL_ARENA(scratch);
        const json_t *result = json_object_get(entry, "value");
        const char *error = json_string_value(json_array_get(json_object_get(result, "errors"), 0));
        const char *name = JSON_TEXT(result, "name");
        if (error != NULL) {
            action_resource_row(plan, name == NULL ? "" : name, NULL, NULL)->skip_reason =
                arena_strdup(&plan->arena, CONNECTOR_SCRUB(&scratch, c, error));
        }
    }
    plan->change_count = 0;
    text_add(action_add_detail(plan, "validation"), plan->row_count > 0 ? "failed" : "passed");
    return plan->row_count > 0 &&
           CONNECTOR_REFUSE(plan, "The worker rejects the config; correct the settings above.");
}

static const char *masked_value(struct action_plan *plan, const struct connector *c,
                                const json_t *config, const char *key)
{
    return connector_secret_mask(&plan->arena, key, JSON_TEXT(config, key), CONNECTOR_SECRETS(c));
}

DEFINE_ORDER(compare_rows, struct action_row, strcmp(a->topic, b->topic))

/* Adds a row for each setting that differs, and returns the number of those with secrets. */
static int list_changes(struct action_plan *plan, const struct connector *c)
{
    int first = plan->row_count;
    json_auto_t *all = json_object();
    json_object_update(all, c->config);
    json_object_update(all, c->wanted);
    JSON_FOR_EACH_KEY(key, all) {
        if (!json_equal(json_object_get(c->config, key), json_object_get(c->wanted, key))) {
            connector_plan_row(plan, c, key, masked_value(plan, c, c->config, key),
                               masked_value(plan, c, c->wanted, key),
                               &(struct connector_value){key, JSON_TEXT(c->wanted, key)});
        }
    }
    ARRAY_SORT(plan->rows + first, plan->row_count - first, compare_rows);
    return ARRAY_SUM(int, row, plan->rows, plan->row_count, connector_row_is_masked(row));
}

/* Returns true if it has refused the plan. */
static bool refuse_masks(struct action_plan *plan, const struct connector *c, json_t *body)
{
    JSON_FOR_EACH_KEY(key, body) {
        const char *value = JSON_TEXT(body, key);
        bool is_password =
            connector_secret_classify(CONNECTOR_SECRETS(c), key) == CONNECTOR_PASSWORD;
        if (value == NULL ? body == c->wanted
                          : connector_is_masked(is_password ? "password" : key, value)) {
            return CONNECTOR_REFUSE(
                plan, "The request would set %s to a mask or to null. Give its value.", key);
        }
    }
    return false;
}

/* Names the topic that is nearest to `name`, if one is near. */
static void suggest_topic(struct action_plan *plan, const struct model *m, const char *name)
{
    const char *nearest = NULL;
    int fewest = INT_MAX;
    FOR_EACH(t, m->topics, m->topic_count) {
        int count = command_typo_count(name, t->name);
        if (count >= 0 && count < fewest) {
            nearest = t->name;
            fewest = count;
        }
    }
    if (nearest != NULL) {
        PLAN_NOTE(plan, "Did you mean %s?", TEXT_SAFE(nearest));
    }
}

static bool matches_no_topic(const struct model *m, const char *pattern)
{
    struct java_regex *regex = java_regex_compile(pattern, strlen(pattern), NULL);
    bool is_unmatched =
        regex != NULL && !ARRAY_ANY(t, m->topics, m->topic_count,
                                    java_regex_match(regex, t->name, NULL) != ERR_NOT_FOUND);
    java_regex_free(regex);
    return is_unmatched;
}

/* The worker does not check that a sink's topics exist. They may be created later, so this is only
 * a warning. Only a sink's validation lists topics.regex; a source may have `topics` of its own. */
static void warn_of_missing_topics(struct action_plan *plan, const struct connector *c,
                                   const struct model *m)
{
    enum { MAX_NAMED = 3 };
    bool is_sink = c->is_sink;
    JSON_FOR_EACH(entry, c->validation) {
        is_sink |= str_equal(JSON_TEXT(json_object_get(entry, "value"), "name"), "topics.regex");
    }
    if (!is_sink || !str_equal(JSON_TEXT(c->worker, "kafka_cluster_id"), m->cluster_id) ||
        JSON_TEXT(c->wanted, "consumer.override.bootstrap.servers") != NULL) {
        return;
    }
    const char *unless =
        model_may_hide_names(&m->security) ? ", unless ACLs hide it from this user" : "";
    struct model_connector sink = {0};
    int missing = 0;
    connect_set_topics(&plan->arena, &sink, JSON_TEXT(c->wanted, "topics"));
    FOR_EACH(t, sink.topics, sink.topic_count) {
        if (model_find_topic(m, t->name) == NULL && ++missing <= MAX_NAMED) {
            PLAN_NOTE(plan, "Topic %s does not exist%s.", TEXT_SAFE(t->name), unless);
            suggest_topic(plan, m, t->name);
        }
    }
    if (missing > MAX_NAMED) {
        PLAN_NOTE(plan, "In all, %d topics are missing.", missing);
    }
    const char *pattern = text_or(JSON_TEXT(c->wanted, "topics.regex"), "");
    if (pattern[0] != '\0' && strstr(pattern, "${") == NULL && matches_no_topic(m, pattern)) {
        PLAN_NOTE(plan, "No topic's whole name matches topics.regex%s.", unless);
        suggest_topic(plan, m, TEXT_FORMAT("%.*s", (int)strcspn(pattern, ".*\\[("), pattern));
    }
}

static size_t max_rows(const struct connector *c)
{
    return json_object_size(c->config) + json_object_size(c->wanted) +
           json_array_size(c->validation) + 1;
}

static bool plan_create(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, UNUSED struct err_text *text)
{
    const char *state = ((const struct connector_args *)spec->data)->state;
    const struct connector *c = spec->queried;
    if (connector_plan_begin(plan, c, "Create", max_rows(c), NULL)) {
        return CONNECTOR_REFUSE(plan, "Connector %s already exists; connector alter changes it.",
                                c->id);
    }
    if (!list_errors(plan, c) && !refuse_masks(plan, c, c->wanted)) {
        /* Workers before 3.7 do not know initial_state. */
        json_auto_t *body = json_pack("{ss sO ss*}", "name", c->name, "config", c->wanted,
                                      "initial_state", str_equal(state, "RUNNING") ? NULL : state);
        connector_plan_row(plan, c, CONNECTOR_STATE_ROW, NULL, state, NULL);
        plan->created = arena_strdup(&plan->arena, c->id);
        list_changes(plan, c);
        warn_of_missing_topics(plan, c, m);
        connector_plan_request(plan, c, "POST", NULL, body);
    }
    return true;
}

/* PATCH (KIP-477) came with Kafka 3.8, which is Confluent Platform 7.8. */
static bool supports_patch(const struct connector *c)
{
    const char *version = JSON_TEXT(c->worker, "version");
    return version == NULL ||
           natural_order_compare(version, strstr(version, "-c") != NULL ? "7.8" : "3.8") >= 0;
}

static bool plan_alter(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    const struct connector *c = spec->queried;
    if (!connector_plan_begin(plan, c, "Alter the config of", max_rows(c), text) ||
        list_errors(plan, c)) {
        return c->config != NULL;
    }
    for (int i = 0; spec->undo && i < spec->entry->row_count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        connector_restores(plan, row, JSON_TEXT(c->config, row->topic));
    }
    int secret_count = list_changes(plan, c);
    if (plan->row_count == 0) {
        plan->already_applied = true;
        return CONNECTOR_REFUSE(plan, "Nothing to do: the connector already has this config.");
    }
    json_auto_t *patch = json_object();
    FOR_EACH(row, plan->rows, plan->row_count) {
        json_t *wanted = json_object_get(c->wanted, row->topic);
        json_object_set(patch, row->topic, wanted != NULL ? wanted : json_null());
    }
    json_t *body = supports_patch(c) ? patch : c->wanted;
    if (refuse_masks(plan, c, body)) {
        return true;
    }
    plan->irreversible =
        secret_count == plan->row_count ? "the change journal does not keep secrets" : NULL;
    text_add(plan->notice, "%s%s",
             str_equal(c->state, "STOPPED") ? "The connector stays stopped."
                                            : "The connector restarts with the new config.",
             secret_count > 0 && plan->irreversible == NULL
                 ? " An undo will leave out the settings with secrets."
                 : "");
    warn_of_missing_topics(plan, c, m);
    connector_plan_request(plan, c, body == patch ? "PATCH" : "PUT", "/config", body);
    return true;
}

static bool plan_delete(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, struct err_text *text)
{
    const struct connector *c = spec->queried;
    if (!connector_plan_begin(plan, c, "Delete", max_rows(c), text)) {
        return spec->undo;
    }
    for (int i = 1; spec->undo && i < spec->entry->row_count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        if (json_object_size(c->config) + 1 != (size_t)spec->entry->row_count ||
            !str_equal(row->to_text, masked_value(plan, c, c->config, row->topic))) {
            action_leave_out(plan, c->id, -1, "its config has changed since");
            return true;
        }
    }
    connector_plan_row(plan, c, CONNECTOR_STATE_ROW, c->state, NULL, NULL);
    text_add(plan->notice,
             "The offsets remain, and a new connector of this name continues from them.");
    if (list_changes(plan, c) > 0) {
        plan->irreversible = "the config has secrets, which the change journal does not keep";
        text_format(plan->confirm_name, "%s", c->name);
        text_add(plan->notice, "%s", spec->undo ? " The secrets may have changed since." : "");
    }
    connector_effects_describe(plan, m, c->id);
    connector_plan_request(plan, c, "DELETE", "", NULL);
    return true;
}

static enum err undo_create(struct action_spec *spec, struct err_text *text)
{
    action_spec_set_kind(spec, &action_connector_delete);
    return connector_undo(spec, text);
}

static enum err undo_delete(struct action_spec *spec, struct err_text *text)
{
    struct connector_args *args = action_spec_set_kind(spec, &action_connector_create);
    RETURN_IF_ERROR(connector_undo(spec, text));
    const char *state = spec->entry->rows[0].from_text;
    args->state = connector_is_target_state(state) ? state : "RUNNING";
    return ERR_NONE;
}

const struct action_ops action_connector_create = {
    CONNECTOR_OPS("create"), .sharing = SHARES_TITLE, .parse = parse,
    .reads.query = query,    .plan = plan_create,     .replay.undo = undo_create,
};

const struct action_ops action_connector_config = {
    CONNECTOR_OPS("config"), .sharing = SHARES_TITLE, .parse = parse,
    .reads.query = query,    .plan = plan_alter,      .replay.undo = connector_undo,
};

const struct action_ops action_connector_delete = {CONNECTOR_OPS("delete"), .sharing = SHARES_TITLE,
                                                   .reads.query = connector_query,
                                                   .plan = plan_delete, .replay.undo = undo_delete};
