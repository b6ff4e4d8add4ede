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
static struct field_table connect_status_fields = TABLE(
    {1, AT(task), FIELD_NUMBER, JSON("task", ID, "The task's id, or -1 for the connector")},
    {2, AT(state), FIELD_BOUNDED, .max = CONNECT_FAILED, .get = get_connect_state,
        JSON("state", TEXT,
        "`RUNNING`, `PAUSED`, `STOPPED`, `RESTARTING`, `UNKNOWN`, `UNASSIGNED` or `FAILED`")},
    {3, AT(worker), FIELD_TEXT, HASHED("worker"), OUTPUT("worker", TEXT, "worker", "Its worker")},
    {4, AT(cause), FIELD_TEXT, JSON("cause", TEXT, "The innermost exception of the trace")},
    {5, AT(trace), FIELD_TEXT, JSON("trace", TEXT, "The stack trace, masked and shortened")},
);
#undef OWNER

#define OWNER struct connect_topic
static struct field_table connect_topic_fields = TABLE(
    {1, AT(name), FIELD_NAME, TOPIC},
);
#undef OWNER

#define OWNER struct connect_setting
static struct field_table connect_setting_fields = TABLE(
    {0, AT(name), FIELD_NAME},
    {0, AT(value), FIELD_TEXT},
);
#undef OWNER

#define OWNER struct model_connector
GETTER(get_connector_state, value_read_at(
    value_text(connect_state_names[connector_worst_status(it)->state]), m, it->last_seen_ms))
GETTER(get_connector_cause, connector_worst_status(it)->cause)
GETTER(get_connector_running, connector_count_tasks(it, CONNECT_RUNNING))
struct field_table connector_fields = TABLE(
    {1, AT(id), FIELD_NAME, HASHED("connector"),
        OUTPUT("connector", TEXT, "connector", "`[CLUSTER/]NAME`, as commands take it")},
    {2, AT(cluster), FIELD_NAME, HASHED("connect"), JSON("cluster", TEXT, "The Connect cluster")},
    {3, AT(name), FIELD_NAME, HASHED("connector"), JSON("name", TEXT, "The name in that cluster")},
    {4, AT(type), FIELD_NAME, PUBLIC, OUTPUT("type", TEXT, "type", "`source`, `sink`, `unknown`")},
    {5, AT(class_name), FIELD_TEXT, HASHED("class"), JSON("class", TEXT, "`connector.class`")},
    {DERIVED(get_connector_state),
        OUTPUT("state", TEXT, "state", "The worst state of the connector and its tasks")},
    {DERIVED(get_connector_cause), OUTPUT("cause", TEXT_OR_NONE, "cause", "Why that one failed")},
    {6, AT(status), FIELD_STRUCT, .of = &connect_status_fields,
        JSON("status", OBJECT, "The status of the connector's own instance")},
    {7, LIST(tasks, task_count), .of = &connect_status_fields, JSON("tasks", LIST, "Its tasks")},
    {DERIVED(get_connector_running), OUTPUT("running_tasks", COUNT, "tasks", "Those that run")},
    {8, LIST(topics, topic_count), .of = &connect_topic_fields},
    {9, AT(has_topics), FIELD_FLAG},
    {DERIVED(list_connector_topics), OUTPUT("topics", VALUES, "topics",
        "A sink's `topics`, or else the topics that it has used (KIP-558); `null` if unknown")},
    {10, AT(group), FIELD_TEXT, HASHED("group"), JSON("group", TEXT, "A sink's consumer group")},
    {DERIVED(get_connector_lag), OUTPUT("lag", COUNT, "lag", "That group's lag")},
    {11, AT(last_seen_ms), FIELD_TIME},
    {0, LIST(config, config_count), .of = &connect_setting_fields},
    {DERIVED(list_connector_config), JSON("config", MAP, "Masked; only in `connector describe`")},
);
#undef OWNER

#define OWNER struct connect_cluster
static struct field_table connect_cluster_fields = TABLE(
    {1, AT(name), FIELD_NAME, HASHED("connect")},
    {2, AT(error), FIELD_TEXT},
    {3, AT(read_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct connect_offset
struct field_table connect_offset_fields = TABLE(
    {0, AT(partition), FIELD_NAME, OUTPUT("partition", TEXT, "partition",
        "A sink's `TOPIC-PARTITION`, or a source's partition as JSON in the worker's key order")},
    {0, AT(offset), FIELD_TEXT, OUTPUT("offset", TEXT, "offset", "A number or an object, as JSON")},
);
#undef OWNER

#define OWNER struct connect_plugin
struct field_table connect_plugin_fields = TABLE(
    {0, AT(cluster), FIELD_NAME, OUTPUT("cluster", TEXT, "cluster", "The Connect cluster")},
    {0, AT(class_name), FIELD_NAME, OUTPUT("class", TEXT, "class", "The Java class")},
    {0, AT(type), FIELD_TEXT, OUTPUT("type", TEXT, "type", "Such as `sink` or `converter`")},
    {0, AT(version), FIELD_TEXT, OUTPUT("version", TEXT, "version", "The plug-in's version")},
);
#undef OWNER

#define OWNER struct model_connect
struct field_table connect_fields = TABLE(
    {1, LIST(clusters, cluster_count), .of = &connect_cluster_fields},
    {2, LIST(connectors, connector_count), .of = &connector_fields},
    {0, AT(offsets_of), FIELD_TEXT},
    {0, LIST(offsets, offset_count), .of = &connect_offset_fields},
    {0, LIST(plugins, plugin_count), .of = &connect_plugin_fields},
);
#undef OWNER

#define OWNER struct connect_cluster_facts
struct field_table connect_cluster_fact_fields = TABLE(
    {20, AT(polled), FIELD_OPTIONAL, .of = &connect_fields},
);
#undef OWNER

#define OWNER struct connect_topic_facts
struct field_table connect_topic_fact_fields = TABLE(
    {0, AT(has_connectors), FIELD_FLAG},
);
#undef OWNER
/* clang-format on */
