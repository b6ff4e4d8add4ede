#include "console/client/response_limits.h"

#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/reflection.h"

/* No topic name and no host name is longer than NAME_BYTES. */
enum { NAME_BYTES = 256 };

#define TOO_MANY_NODES "the response lists more nodes or log directories than the console accepts"

const struct response_limits response_limits_default = {
    .entries = 8 << 20, .nodes = 5000, .replicas = 256};

static const char *check_brokers(const struct response_limits *limits, struct wire_value brokers)
{
    if (wire_value_count(brokers) > limits->nodes) {
        return TOO_MANY_NODES;
    }
    for (int32_t i = 0; i < wire_value_count(brokers); i++) {
        if (wire_value_name(wire_value_item(brokers, i)).size > NAME_BYTES) {
            return "the response has a host name that is too long";
        }
    }
    return NULL;
}

static const char *check_topics(const struct response_limits *limits,
                                const struct metadata_response *r)
{
    FOR_EACH_ITEM(t, r->topics) {
        /* The broker repeats a requested name that it rejects. */
        if (t->name.size > NAME_BYTES && t->partitions.count > 0) {
            return "the response has a topic name that is too long";
        }
        FOR_EACH_ITEM(p, t->partitions) {
            if (p->replica_nodes.count > limits->replicas ||
                p->isr_nodes.count > limits->replicas ||
                p->offline_replicas.count > limits->replicas) {
                return "the response lists more replicas of a partition than the console accepts";
            }
        }
    }
    return NULL;
}

static const char *check_quorum(const struct response_limits *limits,
                                const struct describe_quorum_response *r)
{
    for (int32_t i = 0; i < r->topics.count; i++) {
        FOR_EACH_ITEM(p, r->topics.items[i].partitions) {
            if (p->current_voters.count > limits->nodes || p->observers.count > limits->nodes) {
                return TOO_MANY_NODES;
            }
        }
    }
    return NULL;
}

const char *response_limits_check(const struct response_limits *limits, int16_t api_key,
                                  int16_t version, const void *response)
{
    struct wire_value body =
        wire_value_of(wire_api_of(api_key)->response, version, (void *)(uintptr_t)response);
    if (wire_value_count_nested(body, NAME_BYTES) > limits->entries) {
        return "the response has more entries than the console accepts";
    }
    const char *problem = check_brokers(limits, wire_value_field(body, "brokers"));
    if (problem != NULL) {
        return problem;
    }
    switch (api_key) {
    case WIRE_METADATA:
        return check_topics(limits, response);
    case WIRE_DESCRIBE_QUORUM:
        return check_quorum(limits, response);
    case WIRE_DESCRIBE_LOG_DIRS:
        return wire_value_count(wire_value_field(body, "results")) > limits->nodes ? TOO_MANY_NODES
                                                                                   : NULL;
    default:
        return NULL;
    }
}
