/* A survey sends one request at a time and waits for the response. */
#pragma once

#include "common/wire/wire.h"
#include "console/core/poller/session.h"

struct describe_configs_request_resource;
struct metadata_response;

struct survey {
    struct session *session;
    struct connection_options *connection;
    int64_t timeout_ms;
    void (*progress)(const char *object);
    struct migration_report *report;
    struct arena *arena; /* Holds names and responses. */
    const char *remedy;  /* Replaces the usual remedy for a failed request, unless it is NULL. */
};

struct survey_request {
    const char *object;  /* Such as "node 1". */
    const char *subject; /* What is being read, such as "configs". */
    int32_t node;        /* The destination, or -1 for any node. */
    int16_t api_key;
    const void *body;
    int16_t max_version; /* 0 for no limit. */
};

/* Sends a request and decodes its response into s->arena. If there is none, reports the object as
 * unchecked and returns false. */
bool survey_call(const struct survey *s, const struct survey_request *request, void *response);
/* Returns true if a Kafka error code is NONE, and otherwise reports the object as unchecked. */
bool survey_succeeded(const struct survey *s, const struct survey_request *request,
                      enum kafka_error error);
/* Returns a name such as "topic orders" or "node 1", in s->arena. */
const char *survey_name(const struct survey *s, const char *kind, struct wire_str name);
const char *survey_node_name(const struct survey *s, int32_t id);

/* Checks the configs of topics or groups, as `kind` says. */
void survey_configs(const struct survey *s, const char *kind,
                    struct describe_configs_request_resource *resources, int32_t count);
/* Checks the topics' configs, visibility and message formats. Sorts metadata->topics. */
void survey_topics(const struct survey *s, struct metadata_response *metadata);
