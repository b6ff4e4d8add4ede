#include "common/wire/kafka_error.h"
#include "console/base/config_value.h"
#include "console/base/json_strings.h"
#include "console/client/admin/configs.h"
#include "console/core/app/output/list_options.h"
#include "console/core/views/view.h"
#include "console/features/settings/commands.h"

enum { REFUSED = 1, USAGE = 2, UNREACHABLE = 3 };

/* Returns the exit status, after printing the error if there is one. */
static int check_result(const struct admin_result *result)
{
    enum kafka_error code =
        result->entries.count > 0 ? admin_first_failure(result).code : result->code;
    if (result->error == ERR_NONE && code == KAFKA_NONE) {
        return 0;
    }
    PRINT_ERROR("cannot list the subscriptions: %s",
                result->error != ERR_NONE ? TEXT_SAFE(result->message) : kafka_error_name(code));
    return result->error != ERR_NONE ? UNREACHABLE : REFUSED;
}

/* Returns the exit status. */
static int read_subscriptions(struct admin admin, json_t *subscriptions)
{
    const struct admin_result *listing = admin_list_subscriptions(admin);
    const char **names = NULL;
    int count = 0;
    FOR_EACH_ITEM(entry, listing->entries) {
        *ARENA_PUSH(admin.arena, names, count) = entry->name;
    }
    if (admin_failed(listing) || count == 0) {
        return check_result(listing);
    }
    auto described = admin_describe_configs(admin, CONFIG_RESOURCE_SUBSCRIPTION, names, count,
                                            (struct admin_config_query){});
    FOR_EACH_ITEM(from, *described) {
        json_t *settings = json_object();
        FOR_EACH_ITEM(config, from->configs) {
            json_object_set_new(settings, config->name, json_text_encode(config->value));
        }
        json_array_append_new(
            subscriptions,
            json_pack("{so so}", "name", json_text_encode(from->name), "settings", settings));
    }
    return check_result(&described->result);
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
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    if (admin.invalid_address != NULL) {
        PRINT_ERROR("%s", TEXT_SAFE(admin.invalid_address));
        return USAGE;
    }
    json_auto_t *subscriptions = json_array();
    int status = read_subscriptions(admin, subscriptions);
    if (status == 0 && o->format == FORMAT_JSON && !list_options_are_given(o)) {
        json_text_print(subscriptions, stdout);
    } else if (status == 0) {
        status = print_rows(o, subscriptions);
    }
    return fflush(stdout) == 0 ? status : REFUSED;
}
