/* The commands that need only a Metadata response. Unlike the views, they take no snapshot, so they
 * suit scripts: they need no rights on the cluster, and cost little however often they run. */
#include "common/wire/kafka_error.h"
#include "console/base/json_strings.h"
#include "console/client/admin/topics.h"
#include "console/core/app/output/list_options.h"
#include "console/core/views/view.h"
#include "console/features/overview/commands.h"

enum { FAILED = 1, USAGE = 2, UNREACHABLE = 3 };

struct listed_api {
    const struct admin_node *broker;
    const char *address;
    int64_t key; /* This and the versions are MODEL_UNKNOWN if the broker did not respond. */
    int64_t min_version;
    int64_t max_version;
};

/* Waits up to --timeout for a broker. */
static const struct admin_metadata *await_metadata(struct admin admin, bool lists_topics)
{
    admin.retries = true;
    return lists_topics ? admin_list_topics(admin) : admin_list_brokers(admin);
}

/* Returns the exit status. */
static int report_failure(struct admin admin, const struct admin_result *result)
{
    PRINT_ERROR("cannot read the cluster's metadata: %s", TEXT_SAFE(admin_why(result)));
    return admin.invalid_address != NULL      ? USAGE
           : admin_may_recover(admin, result) ? UNREACHABLE
                                              : FAILED;
}

int metadata_listings_cluster_id(const struct options *o)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    const struct admin_metadata *metadata = await_metadata(admin, false);
    const char *id = admin_failed(&metadata->result) ? NULL : metadata->cluster_id;
    /* A controller does not serve Metadata, but it knows the cluster's id (KIP-919). */
    if (metadata->result.error == ERR_UNSUPPORTED) {
        auto cluster =
            admin_describe_cluster(admin, (struct admin_cluster_query){.of_controllers = true});
        id = admin_failed(&cluster->result) ? NULL : cluster->id;
    }
    if (id == NULL) {
        return report_failure(admin, &metadata->result);
    }
    if (o->format == FORMAT_JSON) {
        json_text_print_new(json_pack("{so}", "cluster_id", json_text_encode(id)), stdout);
    } else {
        puts(TEXT_SAFE(id));
    }
    return fflush(stdout) == 0 ? 0 : FAILED;
}

int metadata_listings_topic_names(const struct options *o)
{
    static const struct column column = {"topic", 0, 0, TEXT_LEFT, 0, .value = view_show_name};
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    const struct admin_metadata *metadata = await_metadata(admin, true);
    if (admin_failed(&metadata->result)) {
        return report_failure(admin, &metadata->result);
    }
    struct table t;
    table_init(&t, &column, 1);
    FOR_EACH_ITEM(topic, metadata->topics) {
        table_add(&t, (struct row){{topic->name, 0}, topic, NULL});
    }
    int status = list_options_print(o, &t) ? 0 : USAGE;
    return fflush(stdout) == 0 ? status : FAILED;
}

DEFINE_CELL(broker_value, struct listed_api, cell_id(c, it->broker->id))
DEFINE_CELL(address_value, struct listed_api, cell_text(c, it->address))
DEFINE_CELL(rack_value, struct listed_api, cell_text(c, text_or(it->broker->rack, "")))
DEFINE_CELL(key_value, struct listed_api, cell_id(c, it->key))
DEFINE_CELL(min_value, struct listed_api, cell_id(c, it->min_version))
DEFINE_CELL(max_value, struct listed_api, cell_id(c, it->max_version))

static const struct column api_columns[] = {
    {"broker", 0, 0, TEXT_RIGHT, 0, .value = broker_value},
    {"api", 0, 0, TEXT_LEFT, 0, .value = view_show_name},
    {"key", 0, 0, TEXT_RIGHT, 0, .value = key_value},
    {"min", 0, 0, TEXT_RIGHT, 0, .value = min_value},
    {"max", 0, 0, TEXT_RIGHT, 0, .value = max_value},
    {"address", 0, 0, TEXT_LEFT, 1, .value = address_value},
    {"rack", 0, 0, TEXT_LEFT, 2, .value = rack_value},
};

/* Returns false if the broker does not list its APIs. */
static bool add_apis(struct table *t, struct admin admin, const struct admin_node *broker)
{
    auto versions = admin_describe_versions(admin_at(admin, cluster_broker(broker->id)));
    struct listed_api api = {broker,
                             arena_printf(admin.arena, "%s:%d", broker->host, (int)broker->port),
                             MODEL_UNKNOWN, MODEL_UNKNOWN, MODEL_UNKNOWN};
    if (admin_failed(&versions->result)) {
        PRINT_ERROR("cannot list the APIs of broker %d: %s", (int)broker->id,
                    TEXT_SAFE(admin_why(&versions->result)));
        table_add(t,
                  (struct row){{"", broker->id}, arena_dup(admin.arena, &api, sizeof api), NULL});
        return false;
    }
    FOR_EACH_ITEM(range, versions->apis) {
        const struct wire_api *known = wire_api_of(range->key);
        api = (struct listed_api){broker, api.address, range->key, range->min_version,
                                  range->max_version};
        table_add(t, (struct row){{known != NULL ? known->name : "UNKNOWN", broker->id},
                                  arena_dup(admin.arena, &api, sizeof api),
                                  NULL});
    }
    return true;
}

int metadata_listings_apis(const struct options *o)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    const struct admin_metadata *metadata = await_metadata(admin, false);
    if (admin_failed(&metadata->result)) {
        return report_failure(admin, &metadata->result);
    }
    struct table t;
    int status = 0;
    table_init(&t, api_columns, ARRAY_LENGTH(api_columns));
    admin.timeout_ms = options_stage_ms(o);
    FOR_EACH_ITEM(broker, metadata->brokers) {
        status = add_apis(&t, admin, broker) ? status : UNREACHABLE;
    }
    status = list_options_print(o, &t) ? status : USAGE;
    return fflush(stdout) == 0 ? status : FAILED;
}
