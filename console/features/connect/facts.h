/* Kafka Connect in a snapshot. fields.c describes the members. Texts come from the
 * workers: their secrets are masked, but they must be sanitized for display. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/health/health_conditions.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/poller/services.h"
#include "console/core/snapshot/facts.h"

#define MODEL_CONNECT ((enum model_part_id)17) /* What the open view needs from Kafka Connect. */

/* The values of poll_scope.service_detail besides the core's. */
enum {
    CONNECT_CONFIG = SERVICE_OWN_DETAIL, /* The config, traces and topics of one connector. */
    CONNECT_OFFSETS,
    CONNECT_PLUGINS
};

/* From best to worst. A state that a later release of Kafka adds is CONNECT_UNKNOWN. */
enum connect_state {
    CONNECT_RUNNING,
    CONNECT_PAUSED,
    CONNECT_STOPPED,
    CONNECT_RESTARTING,
    CONNECT_UNKNOWN,
    CONNECT_UNASSIGNED,
    CONNECT_FAILED
};
extern const char *const connect_state_names[CONNECT_FAILED + 1];

/* The status of a task, or of the connector's own instance. Each text may be NULL. */
struct connect_status {
    int32_t task ROW(1); /* -1 for the connector. */
    enum connect_state state ROW(2, FIELD_BOUNDED, .max = CONNECT_FAILED);
    const char *worker ROW(3, HASHED("worker"));
    const char *cause ROW(4);
    const char *trace ROW(5);
};

struct connect_topic {
    const char *name ROW(1, FIELD_NAME, TOPIC);
};

struct connect_setting {
    const char *name ROW(0, FIELD_NAME);
    const char *value;
};

struct model_connector {
    /* "CLUSTER/NAME", or only the name in the default cluster. */
    const char *id ROW(1, FIELD_NAME, HASHED("connector"));
    const char *cluster ROW(2, FIELD_NAME, HASHED("connect"));
    const char *name ROW(3, FIELD_NAME, HASHED("connector"));
    const char *type ROW(4, FIELD_NAME, PUBLIC);
    const char *class_name ROW(5, HASHED("class")); /* May be NULL. */
    const char *group ROW(10, HASHED("group"));     /* NULL unless it is a sink. */
    struct connect_status status ROW(6);
    struct connect_status *tasks ROW(7);
    int task_count;
    struct connect_topic *topics ROW(8);
    int topic_count;
    bool has_topics ROW(9);                   /* The topics are known. */
    int64_t last_seen_ms ROW(11, FIELD_TIME); /* 0 unless its cluster has stopped responding. */
    /* Sorted and masked. Only the connector that is being described has it; it is not recorded. */
    struct connect_setting *config;
    int config_count;
};

struct connect_cluster {
    const char *name ROW(1, FIELD_NAME, HASHED("connect"));
    const char *error ROW(2); /* Why the latest request for its connectors failed, or NULL. */
    int64_t read_ms ROW(3, FIELD_TIME); /* 0 until such a request succeeds. */
};

struct connect_offset {
    const char *partition ROW(0, FIELD_NAME,
                              OUTPUT("partition", TEXT, "partition",
                                     "A sink's `TOPIC-PARTITION`, or a source's partition as JSON "
                                     "in the worker's key order"));
    /* May be NULL. */
    const char *offset ROW(0, OUTPUT("offset", TEXT, "offset", "A number or an object, as JSON"));
};

struct connect_plugin {
    const char *cluster
        ROW(0, FIELD_NAME, OUTPUT("cluster", TEXT, "cluster", "The Connect cluster"));
    const char *class_name ROW(0, FIELD_NAME, OUTPUT("class", TEXT, "class", "The Java class"));
    const char *type ROW(0, OUTPUT("type", TEXT, "type", "Such as `sink` or `converter`"));
    /* May be NULL. */
    const char *version ROW(0, OUTPUT("version", TEXT, "version", "The plug-in's version"));
};

struct model_connect {
    struct connect_cluster *clusters ROW(1);
    int cluster_count;
    struct model_connector *connectors ROW(2); /* Sorted by id. */
    int connector_count;
    /* The rest is read on demand, and is not recorded. */
    const char *offsets_of; /* The connector as poll_scope names it, or NULL. */
    struct connect_offset *offsets;
    int offset_count;
    struct connect_plugin *plugins;
    int plugin_count;
};

struct connect_cluster_facts {
    struct model_connect *polled ROW(20); /* NULL unless Kafka Connect is polled. */
};

struct connect_topic_facts {
    bool has_connectors; /* Derived. */
};

extern const struct feature_facts connect_facts;
extern const struct feature_polling connect_polling;
extern const struct health_condition connect_conditions[];
extern struct field_table connect_cluster_fact_fields, connect_topic_fact_fields, connect_fields,
    connector_fields, connect_offset_fields, connect_plugin_fields;

struct connect_cluster_facts *connect_facts_of(const struct model *m);
bool connect_is_polled(const struct model *m);
bool connect_uses_topic(const struct model_topic *t);
/* Marks the groups and topics that the connectors use. */
void connect_derive(struct model *draft);
/* Returns an empty placeholder unless Kafka Connect is polled. */
const struct model_connect *connect_of(const struct model *m);
#define FOR_EACH_CONNECTOR(c, m)                                                                   \
    FOR_EACH(c, connect_of(m)->connectors, connect_of(m)->connector_count)

int connector_compare(const void *left, const void *right);
/* Finds a connector by "[CLUSTER/]NAME", as connect_config_resolve() reads it, or returns NULL. */
const struct model_connector *connector_find(const struct model *m, const char *argument);
/* A connector stays RUNNING when its task fails, so this returns the worst status of them all. */
const struct connect_status *connector_worst_status(const struct model_connector *c);
int connector_count_tasks(const struct model_connector *c, enum connect_state state);
bool connector_uses_topic(const struct model_connector *c, const char *topic);
/* Appends a text such as "numbers writes, archive reads (FAILED)" to `out`, and returns it. */
char *connect_describe_topic(const struct model *m, const char *topic, char out[TEXT_MAX]);
