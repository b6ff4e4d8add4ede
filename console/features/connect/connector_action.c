/* Happy path: the worker accepts the request, later queries show the planned values, and the
 * connector and its tasks stay in their target state for SETTLE_MS.
 *
 * Failure modes: workers accept configs that cannot start, and apply changes asynchronously. The
 * action is only partly done if something fails afterwards or the change does not appear. */
#include "console/features/connect/connector_action.h"

#include "common/base/properties.h"
#include "common/base/written_value.h"
#include "common/secrets/read_file.h"
#include "common/wire/kafka_error.h"
#include "console/base/json_document.h"
#include "console/base/json_strings.h"
#include "console/client/config/cluster_context.h"
#include "console/core/engine/action_rest.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/undo.h"
#include "console/features/connect/connect_config.h"
#include "console/features/connect/connect_poller.h"
#include "console/features/connect/responses.h"

enum {
    SETTLE_MS = 3000,
    /* For a status that may be from before the change. A task has 5 s to stop by default. */
    STALE_STATUS_MS = 10000,
    MAX_REPEATED_QUERIES = 8,
    MAX_PLUGIN_LOOKUPS = 64
};

struct connector_request {
    const char *method;
    const char *path;
    const char *body;
    bool had_failure;
};

bool connector_is_masked(const char *key, const char *value)
{
    LOCAL_ARENA(arena);
    return value != NULL &&
           (strstr(value, SECRET_TEXT_MASK) != NULL ||
            (value[strspn(value, "*")] == '\0' && secret_text_mask(&arena, key, value) != value));
}

json_t *connector_new_object(struct action_query *q)
{
    json_t *object = json_object();
    json_array_append_new(q->bodies, object);
    return object;
}

struct properties_file {
    const char *path;
    json_t *settings;
};

static enum err add_property(void *ctx, const struct property *property, struct err_text *text)
{
    const struct properties_file *file = ctx;
    enum err e = ERR_NONE;
    if (property->separator == '\0') {
        e = ERR_FAIL(text, ERR_INVALID,
                     "expected KEY=VALUE or a comment that starts with #; a JSON file must start "
                     "with {");
    } else if (json_object_set_new(file->settings, property->key, json_string(property->value)) !=
               0) {
        e = ERR_FAIL(text, ERR_INVALID, "the line is in another encoding: save it as UTF-8");
    } else {
        LOCAL_ARENA(arena);
        bool is_secret =
            secret_text_mask(&arena, property->key, property->value) != property->value;
        e = written_value_check(property->key, property->written, WRITTEN_UTF8_PROPERTY, is_secret,
                                text);
    }
    if (e != ERR_NONE) {
        err_wrap(text, "%.200s:%d", file->path, property->line);
    }
    return e;
}

static json_t *parse_file(const char *path, const char *data, struct err_text *text)
{
    if (data[strspn(data, " \t\r\n")] == '{' || ends_with(path, ".json")) {
        json_auto_t *document = json_document_parse(path, data, JSON_REJECT_DUPLICATES, NULL, text);
        if (json_is_array(document)) {
            return ERR_FAIL(text, NULL, "%.200s:1: expected one JSON object, not a list", path);
        }
        return json_incref(document);
    }
    json_auto_t *settings = json_object();
    struct properties_file file = {path, settings};
    const struct properties_visitor visitor = {
        .property = add_property, .ctx = &file, .is_utf8 = true};
    return properties_visit(path, data, strlen(data), &visitor, text) == ERR_NONE
               ? json_incref(settings)
               : NULL;
}

json_t *connector_read_file(const char *path, struct err_text *text)
{
    char *data = NULL;
    if (file_read_text(path, TEXT_FILE_CONNECTOR, &data, text) != ERR_NONE) {
        return NULL;
    }
    json_t *object = parse_file(path, data, text);
    password_free(data);
    return object;
}

const struct parameter connector_parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct connector_args, words)},
    {.name = nullptr},
};

enum err connector_set_id(struct action_spec *spec, const char *word, struct err_text *text)
{
    ((struct connector_args *)spec->data)->id = arena_strdup_or_null(&spec->arena, word);
    return word != NULL ? ERR_NONE : ERR_FAIL(text, ERR_INVALID, "the connector's name is missing");
}

enum err connector_undo(struct action_spec *spec, struct err_text *text)
{
    return connector_set_id(spec, spec->entry->row_count > 0 ? spec->entry->rows[0].detail : NULL,
                            text);
}

static enum err select_cluster(const struct action_spec *spec, struct rest_options *o,
                               struct err_text *text)
{
    static struct connect_endpoint endpoint; /* The engine copies the prefix at once. */
    const struct connector_args *args = spec->data;
    o->service = "Kafka Connect";
    o->prefix = endpoint.prefix;
    return connect_config_resolve(o->settings, args->id, &endpoint, text) != NULL ? ERR_NONE
                                                                                  : ERR_INVALID;
}

static void read_types(struct action_query *q, const struct rest_response *r, void *plugin)
{
    const struct connector *c = q->data;
    connect_parse_types(c->types, plugin, r->error == ERR_NONE ? r->body : NULL);
}

/* Reads the types of the plug-ins that the configs name (KIP-769). */
static void query_types(struct action_query *q, const struct connector *c)
{
    bool lacks_types = connector_secret_lacks_types(CONNECTOR_SECRETS(c));
    JSON_FOR_EACH_KEY(plugin, c->types) {
        if (lacks_types && json_is_null(json_object_get(c->types, plugin)) &&
            q->pending < MAX_PLUGIN_LOOKUPS) {
            action_rest_query(
                q, "GET",
                TEXT_FORMAT("/connector-plugins/%s/config", rest_escape(&q->arena, plugin)), NULL,
                read_types, arena_strdup(&q->arena, plugin));
        }
    }
}

bool connector_repeats_query(struct action_query *q, const struct rest_response *r)
{
    struct connector_args *args = q->action->spec.data;
    if ((r->status == 409 || r->status == 500) && args->repeated_queries++ < MAX_REPEATED_QUERIES) {
        action_rest_repeat_query(q); /* The workers may be rebalancing. */
        return true;
    }
    return false;
}

/* Fails the query unless the worker has sent `member` or knows no such object. */
static bool check_response(struct action_query *q, const struct rest_response *r,
                           const char *member)
{
    const struct connector *c = q->data;
    if (connector_repeats_query(q, r)) {
        return false;
    }
    if (r->error == ERR_NONE && !json_is_object(json_object_get(r->body, member))) {
        return ERR_FAIL(&q->error, false,
                        "the response of %s has no \"%s\"; check that it is a Kafka Connect worker",
                        q->server, member);
    }
    const char *error = CONNECTOR_SCRUB(&q->arena, c, connect_parse_error(&q->arena, r));
    return r->error == ERR_NONE || r->error_code == 404 ||
           ERR_FAIL(&q->error, false, "%s%s", error,
                    r->status == 409 ? "; try again in a few seconds" : "");
}

static void read_status(struct action_query *q, const struct rest_response *r, UNUSED void *item)
{
    struct connector *c = q->data;
    connect_parse_status(&q->arena, check_response(q, r, "connector") ? r->body : NULL,
                         CONNECTOR_SECRETS(c), false, &c->live);
    c->state = connect_state_names[c->live.status.state];
}

/* Without this optional response, the version and the Kafka cluster are unknown. */
static void read_worker(struct action_query *q, const struct rest_response *r, UNUSED void *item)
{
    ((struct connector *)q->data)->worker = r->body;
}

static void read_config(struct action_query *q, const struct rest_response *r, UNUSED void *item)
{
    struct connector *c = q->data;
    if (!check_response(q, r, "config")) {
        return;
    }
    c->config = c->values = json_object_get(r->body, "config");
    c->is_sink = str_equal(JSON_TEXT(r->body, "type"), "sink");
    connect_set_topics(&q->arena, &c->live, JSON_TEXT(c->config, "topics"));
    action_rest_query(q, "GET", arena_printf(&q->arena, "%s/status", c->path), NULL, read_status,
                      NULL);
    if (c->read_more != NULL) {
        c->read_more(q);
    }
    if (q->action->sent_count == 0) {
        c->former = c->config;
        action_rest_query(q, "GET", "/", NULL, read_worker, NULL);
        query_types(q, c);
    }
}

bool connector_is_addressable(const char *name)
{
    return strpbrk(name, "/%\\") == NULL && name[strspn(name, ".")] != '\0';
}

void connector_query_with(struct action_query *q, void (*read_more)(struct action_query *q))
{
    const struct connector_args *args = q->action->spec.data;
    const struct connector *previous = q->action->spec.queried;
    struct connector *c = q->data = arena_alloc(&q->arena, sizeof *c);
    struct connect_endpoint endpoint;
    const char *name =
        connect_config_resolve(q->action->host->target->settings, args->id, &endpoint, &q->error);
    if (name == NULL) {
        return;
    }
    if (!connector_is_addressable(name)) {
        err_set(&q->error, "Kafka Connect cannot address a connector whose name has /, %% or \\, "
                           "or only dots; for CLUSTER/NAME, set connect.CLUSTER.url");
        return;
    }
    *c = (struct connector){.id = name, .name = name, .state = "UNKNOWN", .read_more = read_more};
    if (strcmp(endpoint.name, CONNECT_DEFAULT_CLUSTER) != 0) {
        c->id = arena_printf(&q->arena, "%s/%s", endpoint.name, name);
    }
    c->path = arena_printf(&q->arena, "/connectors/%s", rest_escape(&q->arena, name));
    action_rest_query(q, "GET", c->path, NULL, read_config, NULL);
    c->types = connector_new_object(q);
    if (previous != NULL) { /* Stack traces can quote the old secrets after the change. */
        json_object_update(c->types, previous->types);
        json_array_append(q->bodies, c->former = previous->former);
        json_array_append(q->bodies, c->wanted = previous->wanted);
    }
}

void connector_query(struct action_query *q, UNUSED const struct action_spec *spec,
                     UNUSED const struct model *m)
{
    connector_query_with(q, NULL);
}

bool connector_is_target_state(const char *state)
{
    return str_equal(state, "RUNNING") || str_equal(state, "PAUSED") || str_equal(state, "STOPPED");
}

const char *connector_verb(const char *state)
{
    return state == NULL                 ? "restart"
           : str_equal(state, "PAUSED")  ? "pause"
           : str_equal(state, "STOPPED") ? "stop"
                                         : "resume";
}

bool connector_plan_begin(struct action_plan *plan, const struct connector *c, const char *verb,
                          size_t rows, struct err_text *text)
{
    text_add(plan->title, "%s connector %s", verb, TEXT_SAFE(c->id));
    action_resource_begin(plan, (int)rows + 1);
    /* If the name was left out, a setting has taken its place. */
    return c->config != NULL ||
           ERR_FAIL(text, false, "connector %.*s does not exist", (int)strcspn(c->id, "="), c->id);
}

void connector_plan_row(struct action_plan *plan, const struct connector *c, const char *name,
                        const char *from, const char *to, const struct connector_value *expected)
{
    struct action_row *row = action_resource_row(plan, name, from, to);
    struct connector_value *copy = arena_alloc(&plan->arena, sizeof *copy);
    if (expected != NULL) {
        copy->key = arena_strdup(&plan->arena, expected->key);
        copy->value = arena_strdup_or_null(&plan->arena, expected->value);
    }
    row->data = copy;
    row->detail = arena_strdup(&plan->arena, c->id);
}

void connector_plan_request(struct action_plan *plan, const struct connector *c, const char *method,
                            const char *path, const json_t *body)
{
    AUTO_FREE char *text = json_dumps(body, JSON_COMPACT);
    struct connector_request request = {
        method, path == NULL ? "/connectors" : arena_printf(&plan->arena, "%s%s", c->path, path),
        arena_strdup_or_null(&plan->arena, text), CONNECTOR_HAS_FAILED(c)};
    const struct connector_request *shown = plan->previewed != NULL ? plan->previewed->data : NULL;
    plan->data = arena_dup(&plan->arena, &request, sizeof request);
    plan->possible = plan->needs_verification = true;
    /* Equal rows do not imply equal requests, because rows are masked. */
    text_add(plan->fingerprint, "%d", shown == NULL || str_equal(shown->body, text));
}

bool connector_row_is_masked(const struct action_row *row)
{
    return connector_is_masked("", row->topic) || connector_is_masked("", row->from_text) ||
           connector_is_masked("", row->to_text);
}

bool connector_restores(struct action_plan *plan, const struct action_row *row, const char *current)
{
    bool is_masked = connector_row_is_masked(row);
    bool is_restored = !is_masked && str_equal(current, row->from_text);
    bool is_unchanged = !is_masked && str_equal(current, row->to_text);
    if (plan != NULL && !is_restored && !is_unchanged) {
        action_leave_out(plan, row->topic, -1,
                         is_masked ? "the change journal does not keep secrets"
                                   : "it has changed since");
    }
    return is_unchanged && !is_restored;
}

void connector_format_row(const struct action_row *row, char out[TEXT_MAX])
{
    const char *change =
        TEXT_FORMAT("%.200s -> %s", row->from_text != NULL ? row->from_text : "not set",
                    row->to_text != NULL ? row->to_text : "not set");
    text_add(out, "%s", TEXT_SAFE(row->skip_reason != NULL ? row->skip_reason : change));
}

static void mask_response(struct admin_request *r, const struct rest_response *response)
{
    const struct connector *c = (*(const struct action *const *)r->data)->spec.queried;
    if (r->result.code != KAFKA_NONE) {
        err_set(&r->message, "%s",
                CONNECTOR_SCRUB(&r->arena, c, connect_parse_error(&r->arena, response)));
    }
}

void connector_send(struct admin_request *r, const struct action *a)
{
    const struct connector_request *request = a->plan.data;
    json_auto_t *body = json_loads(request->body, JSON_ALLOW_NUL, NULL);
    r->data = arena_dup(&r->arena, &a, sizeof(void *));
    r->read_response = mask_response;
    action_rest_send(r, a, request->method, request->path, body);
}

static const char *advise(int16_t status)
{
    return status == 409
               ? "Nothing was changed. If the workers are rebalancing, try again in a few seconds."
           : status == 404 || status == 405
               ? "Nothing was changed. Stopping needs Kafka Connect 3.5, and changing offsets 3.6."
               : "Nothing was changed.";
}

const struct action_service connector_service = {
    .select = select_cluster, .advice = advise, .has_sensitive_values = true};

enum connector_progress connector_check_status(const struct model_connector *c,
                                               const struct connector_args *args, bool is_new,
                                               char why[TEXT_MAX])
{
    const char *state = text_or(args->state, connect_state_names[c->status.state]);
    bool is_idle = str_equal(state, "RUNNING") && c->task_count == 0;
    enum connector_progress progress = is_idle ? CONNECTOR_IDLE : CONNECTOR_READY;
    for (int i = args->has_task; i <= c->task_count; i++) {
        const struct connect_status *s = i == 0 ? &c->status : &c->tasks[i - 1];
        const char *name = i == 0 ? "the connector" : TEXT_FORMAT("task %d", (int)s->task);
        const char *now = connect_state_names[s->state];
        bool has_failed = s->state == CONNECT_FAILED;
        /* Pausing leaves a failed task as it is. */
        if ((args->has_task && s->task != args->task) ||
            (has_failed && i > 0 && !is_new && str_equal(args->state, "PAUSED"))) {
            continue;
        }
        if (has_failed) {
            text_format(why, "%s has failed: %s", name, s->cause != NULL ? s->cause : "no trace");
            return CONNECTOR_FAILING;
        }
        if (!connector_is_target_state(now) || (!args->has_task && !str_equal(now, state))) {
            text_format(why, "%s is still %s", name, now);
            progress = CONNECTOR_PENDING;
        }
    }
    return progress;
}

static enum connector_progress check_change(const struct action *a, char why[TEXT_MAX])
{
    const struct connector *c = a->spec.queried;
    const struct connector_args *args = a->spec.data;
    const struct connector_request *request = a->plan.data;
    bool deletes = str_equal(request->method, "DELETE") && str_equal(request->path, c->path);
    if (deletes || c->config == NULL) {
        text_format(why, "the connector %s", deletes ? "still exists" : "does not exist");
        return deletes && c->config == NULL ? CONNECTOR_READY : CONNECTOR_PENDING;
    }
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct connector_value *expected = row->data;
        const char *now = JSON_TEXT(c->values, expected->key);
        if (!str_equal(now, expected->value) && !connector_is_masked(expected->key, now)) {
            text_format(why, "the worker does not report the new value of %s", row->topic);
            return CONNECTOR_PENDING;
        }
    }
    /* Changing offsets starts nothing. */
    return c->partitions != NULL ? CONNECTOR_READY
                                 : connector_check_status(&c->live, args, c->former == NULL, why);
}

bool connector_has_settled(struct action *a, enum connector_progress progress, bool had_failure,
                           bool is_running)
{
    struct connector_args *args = a->spec.data;
    int64_t now_ms = a->query->started_ms;
    args->progress_ms = progress == args->progress ? args->progress_ms : now_ms;
    args->progress = progress;
    int64_t settle_ms = progress == CONNECTOR_IDLE      ? STALE_STATUS_MS
                        : progress == CONNECTOR_FAILING ? (had_failure ? STALE_STATUS_MS : 0)
                        : is_running                    ? SETTLE_MS
                                                        : 0;
    return now_ms - a->response_ms >= ACTION_VERIFY_TIMEOUT_MS ||
           (progress != CONNECTOR_PENDING && now_ms - args->progress_ms >= settle_ms);
}

enum batch_step connector_advance(struct action *a, UNUSED const struct model *m,
                                  char why[TEXT_MAX])
{
    const struct connector *c = a->spec.queried;
    const struct connector_request *request = a->plan.data;
    enum connector_progress progress = check_change(a, why);
    if (!connector_has_settled(a, progress, request->had_failure,
                               c->config != NULL && str_equal(c->state, "RUNNING"))) {
        return BATCH_STEP_WAIT;
    }
    batch_mark_rows(a, progress == CONNECTOR_PENDING ? ACTION_ROW_FAILED : ACTION_ROW_DONE);
    return progress >= CONNECTOR_IDLE ? BATCH_STEP_END : BATCH_STEP_STOP;
}

/* A restart is certain only if the task's own worker has answered, or the states have changed. */
void connector_report_restart(const struct action *a, char headline[TEXT_MAX])
{
    const struct connector_args *args = a->spec.data;
    text_add(headline,
             args->has_task || args->only_failed
                 ? "Done: %s."
                 : "Requested: %s. Kafka Connect does not confirm a restart, and lists the tasks "
                   "of a dead worker as running for some minutes.",
             a->plan.title);
}

bool connector_verify(const struct action *a, UNUSED const struct model *m, char now[TEXT_MAX])
{
    const struct connector *c = a->spec.queried;
    text_add(now, "%s", c->config == NULL ? "does not exist" : TEXT_SAFE(c->state));
    if (c->config != NULL) {
        text_add(now, "; tasks: %d, of which %d running and %d failed", c->live.task_count,
                 connector_count_tasks(&c->live, CONNECT_RUNNING),
                 connector_count_tasks(&c->live, CONNECT_FAILED));
    }
    return a->sent_count > 0 && check_change(a, TEXT_BUFFER) != CONNECTOR_PENDING;
}
