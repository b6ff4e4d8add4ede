/* The fields of Kafka Connect. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/totals.h"
#include "console/features/connect/facts.h"

static struct field_value list_connector_topics(const struct field_source *at)
{
    const struct model_connector *c = at->item;
    struct field_value list = {0};
    FOR_EACH(t, c->topics, c->topic_count) {
        value_append(at->arena, &list)->text = t->name;
    }
    return c->has_topics ? list : value_number(MODEL_UNKNOWN);
}

static struct field_value list_connector_config(const struct field_source *at)
{
    const struct model_connector *c = at->item;
    struct field_value map = {0};
    FOR_EACH(s, c->config, c->config_count) {
        *value_append(at->arena, &map) = (struct field_entry){s->name, s->value, MODEL_NONE};
    }
    return c->config_count > 0 ? map : value_number(MODEL_UNKNOWN);
}

static struct field_value get_connector_lag(const struct field_source *at)
{
    const struct model_connector *c = at->item;
    const struct model_group *g = c->group == NULL ? NULL : model_find_group(at->model, c->group);
    return g != NULL ? value_read_at(totals_group_lag(g), at->model, g->offsets_read_ms)
                     : value_number(c->group == NULL ? MODEL_NONE : MODEL_UNKNOWN);
}

/* clang-format off */
#define OWNER struct connect_status
GETTER(get_connect_state, connect_state_names[it->state])
static struct field_table connect_status_fields = STORED_TABLE(
    {AT(task), JSON("task", ID, "The task's id, or -1 for the connector")},
    {AT(state), .get = get_connect_state,
        JSON("state", TEXT,
        "`RUNNING`, `PAUSED`, `STOPPED`, `RESTARTING`, `UNKNOWN`, `UNASSIGNED` or `FAILED`")},
    {AT(worker), OUTPUT("worker", TEXT, "worker", "Its worker")},
    {AT(cause), JSON("cause", TEXT, "The innermost exception of the trace")},
    {AT(trace), JSON("trace", TEXT, "The stack trace, masked and shortened")},
);
#undef OWNER

#define OWNER struct model_connector
GETTER(get_connector_state, value_read_at(
    value_text(connect_state_names[connector_worst_status(it)->state]), m, it->last_seen_ms))
GETTER(get_connector_cause, connector_worst_status(it)->cause)
GETTER(get_connector_running, connector_count_tasks(it, CONNECT_RUNNING))
struct field_table connector_fields = STORED_TABLE(
    {AT(id), OUTPUT("connector", TEXT, "connector", "`[CLUSTER/]NAME`, as commands take it")},
    {AT(cluster), JSON("cluster", TEXT, "The Connect cluster")},
    {AT(name), JSON("name", TEXT, "The name in that cluster")},
    {AT(type), OUTPUT("type", TEXT, "type", "`source`, `sink`, `unknown`")},
    {AT(class_name), JSON("class", TEXT, "`connector.class`")},
    {DERIVED(get_connector_state),
        OUTPUT("state", TEXT, "state", "The worst state of the connector and its tasks")},
    {DERIVED(get_connector_cause), OUTPUT("cause", TEXT_OR_NONE, "cause", "Why that one failed")},
    {AT(status), JSON("status", OBJECT, "The status of the connector's own instance")},
    {AT(tasks), JSON("tasks", LIST, "Its tasks")},
    {DERIVED(get_connector_running), OUTPUT("running_tasks", COUNT, "tasks", "Those that run")},
    {DERIVED(list_connector_topics), OUTPUT("topics", VALUES, "topics",
        "A sink's `topics`, or else the topics that it has used (KIP-558); `null` if unknown")},
    {AT(group), JSON("group", TEXT, "A sink's consumer group")},
    {DERIVED(get_connector_lag), OUTPUT("lag", COUNT, "lag", "That group's lag")},
    {DERIVED(list_connector_config), JSON("config", MAP, "Masked; only in `connector describe`")},
);
#undef OWNER

struct field_table connect_offset_fields = STORED_STRUCT(connect_offset);
struct field_table connect_plugin_fields = STORED_STRUCT(connect_plugin);
struct field_table connect_fields = STORED_STRUCT(model_connect);
struct field_table connect_cluster_fact_fields = STORED_STRUCT(connect_cluster_facts);
struct field_table connect_topic_fact_fields = STORED_STRUCT(connect_topic_facts);
/* clang-format on */
