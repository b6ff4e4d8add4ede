/* The commands that need only a Metadata response. Unlike the views, they take no snapshot, so they
 * suit scripts: they need no rights on the cluster, and cost little however often they run. */
#include "common/base/version.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/metadata.h"
#include "console/base/json_strings.h"
#include "console/client/admin_client.h"
#include "console/core/app/output/list_options.h"
#include "console/core/poller/session.h"
#include "console/core/views/view.h"
#include "console/features/overview/commands.h"

enum { FAILED = 1, USAGE = 2, UNREACHABLE = 3, RETRY_MS = 100, ENDPOINT_CONTROLLERS = 2 };

enum listed_objects { LIST_CLUSTER, LIST_BROKERS, LIST_TOPICS };

struct listed_broker {
    int32_t id;
    const char *address;
    const char *rack; /* May be NULL. */
};

struct listed_api {
    const struct listed_broker *broker;
    int64_t key; /* This and the versions are MODEL_UNKNOWN if the broker did not respond. */
    int64_t min_version;
    int64_t max_version;
};

struct metadata_listing {
    struct session session;
    struct arena arena;
    int status;
    struct err_text error; /* Why the latest request failed, or "". */
    const char *cluster_id;
    const char **topics;
    int topic_count;
    struct listed_broker *brokers;
    int broker_count;
    const struct listed_broker *asked; /* The broker of the ApiVersions request in flight. */
    struct table apis;
};

DEFINE_ORDER(by_id, struct listed_broker, (a->id > b->id) - (a->id < b->id));

static void on_metadata(void *ctx, const struct client_result *result)
{
    struct metadata_listing *l = ctx;
    const struct metadata_response *response = result->response;
    if (response == NULL || response->brokers.count <= 0) {
        err_set(&l->error, "%s", response == NULL ? result->error_message : "no broker is ready");
        bool is_final =
            result->error == ERR_UNSUPPORTED || admin_client_auth_failed(l->session.client);
        l->status = is_final ? FAILED : UNREACHABLE;
        return;
    }
    l->status = 0;
    l->cluster_id = text_or(wire_str_dup(&l->arena, response->cluster_id), "");
    l->topics = arena_array(&l->arena, (size_t)response->topics.count + 1, sizeof *l->topics);
    FOR_EACH_ITEM(t, response->topics) {
        l->topics[l->topic_count++] = text_or(wire_str_dup(&l->arena, t->name), "");
    }
    l->brokers = arena_array(&l->arena, (size_t)response->brokers.count, sizeof *l->brokers);
    FOR_EACH_ITEM(b, response->brokers) {
        l->brokers[l->broker_count++] = (struct listed_broker){
            b->node_id,
            arena_printf(&l->arena, "%.*s:%d", (int)b->host.size, b->host.data, (int)b->port),
            wire_str_dup(&l->arena, b->rack)};
    }
    ARRAY_SORT(l->topics, l->topic_count, str_compare_elements);
    ARRAY_SORT(l->brokers, l->broker_count, by_id);
}

static void on_controllers(void *ctx, const struct client_result *result)
{
    struct metadata_listing *l = ctx;
    const struct describe_cluster_response *response = result->response;
    if (response != NULL && response->error_code == KAFKA_NONE) {
        l->cluster_id = wire_str_dup(&l->arena, response->cluster_id);
        l->status = 0;
    }
}

/* Waits up to --timeout for a broker, calls `print`, and returns the exit status. */
static int run_listing(const struct options *o, enum listed_objects objects,
                       void (*print)(const struct options *o, struct metadata_listing *l))
{
    struct metadata_listing l = {0};
    struct metadata_request body = {.topics.count = objects == LIST_TOPICS ? -1 : 0};
    session_open(&l.session, NULL, NULL);
    l.status = session_connect(&l.session, &o->target, &l.error) == ERR_NONE ? UNREACHABLE : USAGE;
    int64_t deadline_ms = (int64_t)uv_now(&l.session.loop) + o->timeout_ms;
    for (int64_t left_ms = o->timeout_ms; l.status == UNREACHABLE && left_ms > 0;
         left_ms = deadline_ms - (int64_t)uv_now(&l.session.loop) - RETRY_MS) {
        uv_sleep(left_ms < o->timeout_ms ? RETRY_MS : 0);
        session_call(&l.session, cluster_any(),
                     client_request_of(WIRE_METADATA, &body, left_ms, on_metadata, &l));
    }
    /* A controller does not serve Metadata, but it knows the cluster's id (KIP-919). */
    if (l.status == FAILED && objects == LIST_CLUSTER &&
        !admin_client_auth_failed(l.session.client)) {
        struct describe_cluster_request describe = {.endpoint_type = ENDPOINT_CONTROLLERS};
        session_call(
            &l.session, cluster_any(),
            client_request_of(WIRE_DESCRIBE_CLUSTER, &describe, o->timeout_ms, on_controllers, &l));
    }
    if (l.status == 0) {
        print(o, &l);
    } else {
        PRINT_ERROR("cannot read the cluster's metadata: %s", TEXT_SAFE(l.error.text));
    }
    session_close(&l.session);
    arena_free(&l.arena);
    return fflush(stdout) == 0 ? l.status : FAILED;
}

static void print_cluster_id(const struct options *o, struct metadata_listing *l)
{
    if (o->format == FORMAT_JSON) {
        json_text_print_new(json_pack("{so}", "cluster_id", json_text_encode(l->cluster_id)),
                            stdout);
    } else {
        puts(TEXT_SAFE(l->cluster_id));
    }
}

int metadata_listings_cluster_id(const struct options *o)
{
    return run_listing(o, LIST_CLUSTER, print_cluster_id);
}

static void print_topic_names(const struct options *o, struct metadata_listing *l)
{
    static const struct column column = {"topic", 0, 0, TEXT_LEFT, 0, .value = view_show_name};
    struct table t;
    table_init(&t, &column, 1);
    FOR_EACH(name, l->topics, l->topic_count) {
        table_add(&t, (struct row){{*name, 0}, name, NULL});
    }
    l->status = list_options_print(o, &t) ? 0 : USAGE;
}

int metadata_listings_topic_names(const struct options *o)
{
    return run_listing(o, LIST_TOPICS, print_topic_names);
}

static void add_api(struct metadata_listing *l, const char *name, struct listed_api api)
{
    table_add(&l->apis,
              (struct row){{name, api.broker->id}, arena_dup(&l->arena, &api, sizeof api), NULL});
}

static void on_versions(void *ctx, const struct client_result *result)
{
    struct metadata_listing *l = ctx;
    const struct api_versions_response *response = result->response;
    if (response == NULL || response->error_code != KAFKA_NONE) {
        PRINT_ERROR("cannot list the APIs of broker %d: %s", (int)l->asked->id,
                    response == NULL ? TEXT_SAFE(result->error_message)
                                     : kafka_error_name(response->error_code));
        add_api(l, "", (struct listed_api){l->asked, MODEL_UNKNOWN, MODEL_UNKNOWN, MODEL_UNKNOWN});
        l->status = UNREACHABLE;
        return;
    }
    FOR_EACH_ITEM(range, response->api_keys) {
        const struct wire_api *known = wire_api_of(range->api_key);
        add_api(
            l, known != NULL ? known->name : "UNKNOWN",
            (struct listed_api){l->asked, range->api_key, range->min_version, range->max_version});
    }
}

DEFINE_CELL(broker_value, struct listed_api, cell_id(c, it->broker->id))
DEFINE_CELL(address_value, struct listed_api, cell_text(c, it->broker->address))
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

static void print_apis(const struct options *o, struct metadata_listing *l)
{
    struct api_versions_request body;
    wire_defaults(&wire_api_versions_request, &body);
    body.client_software_name = wire_str("barnabas");
    body.client_software_version = wire_str(version_release());
    table_init(&l->apis, api_columns, ARRAY_LENGTH(api_columns));
    FOR_EACH(broker, l->brokers, l->broker_count) {
        l->asked = broker;
        session_call(
            &l->session, cluster_broker(broker->id),
            client_request_of(WIRE_API_VERSIONS, &body, options_stage_ms(o), on_versions, l));
    }
    l->status = list_options_print(o, &l->apis) ? l->status : USAGE;
}

int metadata_listings_apis(const struct options *o)
{
    return run_listing(o, LIST_BROKERS, print_apis);
}
