#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/list_config_resources.h"
#include "console/base/config_value.h"
#include "console/base/json_strings.h"
#include "console/core/app/output/list_options.h"
#include "console/core/poller/session.h"
#include "console/core/views/view.h"
#include "console/features/settings/commands.h"

enum { REFUSED = 1, USAGE = 2, UNREACHABLE = 3 };

struct listing {
    struct arena arena;
    struct describe_configs_request describe; /* It names the listed subscriptions. */
    json_t *subscriptions;
    int status;
    struct err_text error;
};

static void fail(struct listing *l, int status, const char *cause)
{
    l->status = status;
    err_set(&l->error, "cannot list the subscriptions: %s", cause);
}

static void on_configs(void *ctx, const struct client_result *result)
{
    struct listing *l = ctx;
    const struct describe_configs_response *response = result->response;
    if (response == NULL) {
        fail(l, UNREACHABLE, result->error_message);
        return;
    }
    FOR_EACH_ITEM(from, response->results) {
        json_t *settings = json_object();
        FOR_EACH_ITEM(config, from->configs) {
            json_object_set_new(settings, wire_str_dup(&l->arena, config->name),
                                json_text_encode(wire_str_dup(&l->arena, config->value)));
        }
        json_array_append_new(
            l->subscriptions,
            json_pack("{so so}", "name",
                      json_text_encode(wire_str_dup(&l->arena, from->resource_name)), "settings",
                      settings));
        if (from->error_code != KAFKA_NONE) {
            fail(l, REFUSED, kafka_error_name(from->error_code));
        }
    }
}

static void on_names(void *ctx, const struct client_result *result)
{
    struct listing *l = ctx;
    const struct list_config_resources_response *response = result->response;
    if (response == NULL) {
        fail(l, UNREACHABLE, result->error_message);
    } else if (response->error_code != KAFKA_NONE) {
        fail(l, REFUSED, kafka_error_name(response->error_code));
    }
    if (response == NULL || l->status != 0 || response->config_resources.count <= 0) {
        return;
    }
    struct describe_configs_request *body = &l->describe;
    body->resources.count = response->config_resources.count;
    ITEMS_RESERVE(&l->arena, body->resources, body->resources.count);
    for (int32_t i = 0; i < body->resources.count; i++) {
        body->resources.items[i] = (struct describe_configs_request_resource){
            CONFIG_RESOURCE_SUBSCRIPTION,
            wire_str(wire_str_dup(&l->arena, response->config_resources.items[i].resource_name)),
            .configuration_keys.count = -1};
    }
}

static const char *setting_of(const struct row *row, const char *key)
{
    return text_or(JSON_TEXT(json_object_get(row->item, "settings"), key), "");
}

DEFINE_CELL(metrics_value, void, cell_text(c, setting_of(row, "metrics")))
DEFINE_CELL(match_value, void, cell_text(c, setting_of(row, "match")))
DEFINE_CELL(interval_value, void,
            cell_number(c, model_or_unknown(config_value_number(setting_of(row, "interval.ms")))))

static const struct column columns[] = {
    {"name", 4, 0, TEXT_NAME, 0, .value = view_show_name},
    {"interval.ms", 0, 0, TEXT_RIGHT, 1, .value = interval_value},
    {"metrics", 0, 0, TEXT_LEFT, 0, .value = metrics_value},
    {"match", 0, 0, TEXT_LEFT, 0, .value = match_value},
};

DEFINE_ORDER(by_name, struct row, strcmp(a->id.name, b->id.name));

static int print_rows(const struct options *o, const json_t *subscriptions)
{
    struct table t;
    table_init(&t, columns, ARRAY_LENGTH(columns));
    JSON_FOR_EACH(one, subscriptions) {
        table_add(&t, (struct row){{text_or(JSON_TEXT(one, "name"), ""), 0}, one, NULL});
    }
    ARRAY_SORT(t.rows, t.row_count, by_name);
    if (t.row_count == 0 && o->format == FORMAT_TABLE) {
        PRINT_ERROR("there are no subscriptions; create one with `barnabas subscription alter`");
    }
    return list_options_print(o, &t) ? 0 : USAGE;
}

int subscription_list_run(const struct options *o)
{
    struct listing l = {.subscriptions = json_array(), .status = USAGE};
    struct session session;
    session_open(&session, NULL, NULL);
    if (session_connect(&session, &o->target, &l.error) == ERR_NONE) {
        struct list_config_resources_request body = {0};
        struct client_request request =
            client_request_of(WIRE_LIST_CONFIG_RESOURCES, &body, o->timeout_ms, on_names, &l);
        request.max_version = 0; /* This version lists only subscriptions. */
        l.status = 0;
        session_call(&session, cluster_any(), request);
    }
    if (l.describe.resources.count > 0) {
        session_call(
            &session, cluster_any(),
            client_request_of(WIRE_DESCRIBE_CONFIGS, &l.describe, o->timeout_ms, on_configs, &l));
    }
    session_close(&session);
    if (l.status != 0) {
        PRINT_ERROR("%s", TEXT_SAFE(l.error.text));
    } else if (o->format == FORMAT_JSON && !list_options_are_given(o)) {
        json_text_print(l.subscriptions, stdout);
    } else {
        l.status = print_rows(o, l.subscriptions);
    }
    json_decref(l.subscriptions);
    arena_free(&l.arena);
    return fflush(stdout) == 0 ? l.status : REFUSED;
}
