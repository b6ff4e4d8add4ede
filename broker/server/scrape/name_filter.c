/* Happy path: a label's name tells which right its value needs, so a new metric with such a label
 * is covered too. A hidden topic is shown by its id, and any other name by a keyed hash.
 *
 * Failure modes: until the node has loaded the ACLs, every name is hidden, because
 * allow.everyone.if.no.acl.found would otherwise reveal them all. */
#include "broker/server/scrape/name_filter.h"

#include "broker/security/authorizer.h"
#include "broker/server/server_internal.h"
#include "common/sasl/scram.h"

struct name_filter {
    struct label_filter base;
    const struct broker *broker;
    struct name_filter_config config;
};

/* ACL_CLUSTER stands for the names of clients. */
static const struct protected_label {
    const char *name;
    enum acl_resource_type type;
} PROTECTED_LABELS[] = {
    {"topic", ACL_TOPIC},  {"consumergroup", ACL_GROUP}, {"group", ACL_GROUP},
    {"user", ACL_CLUSTER}, {"principal", ACL_CLUSTER},   {"client_id", ACL_CLUSTER},
    {"host", ACL_CLUSTER}, {"attributes", ACL_CLUSTER},
};

static struct acl_action describe_action(const struct name_filter *filter,
                                         enum acl_resource_type type, const char *name)
{
    return (struct acl_action){.principal = filter->config.principal,
                               .host = filter->config.host,
                               .operation = ACL_DESCRIBE,
                               .resource_type = type,
                               .resource_name = wire_str(name)};
}

/* DescribeClientQuotas needs DescribeConfigs on the cluster. A client id or a client's own metric
 * often contains the name of a group or a topic, as in consumer-payroll-1. */
static bool may_describe_clients(const struct name_filter *filter)
{
    struct authorizer *authorizer = filter->broker->api.authorizer;
    struct acl_action topics = describe_action(filter, ACL_TOPIC, "");
    struct acl_action groups = describe_action(filter, ACL_GROUP, "");
    struct acl_action cluster = describe_action(filter, ACL_CLUSTER, ACL_CLUSTER_NAME.data);
    cluster.operation = ACL_DESCRIBE_CONFIGS;
    return authorizer_allows(authorizer, &cluster) && authorizer_allows_all(authorizer, &topics) &&
           authorizer_allows_all(authorizer, &groups);
}

/* A topic or a group needs Describe on it, except for Kafka's internal topics. The labels of
 * clients need Describe on all topics and groups, and DescribeConfigs on the cluster. */
static bool may_describe(const struct name_filter *filter, enum acl_resource_type type,
                         const char *name)
{
    const struct api_context *api = &filter->broker->api;
    if (api->authorizer == nullptr || !api->acls_loaded) {
        return false;
    }
    struct acl_action action = describe_action(filter, type, name);
    return type == ACL_CLUSTER ? may_describe_clients(filter)
                               : authorizer_allows(api->authorizer, &action);
}

/* Every cluster has these names, and dashboards select by them. */
static bool is_fixed_topic_label(const char *value)
{
    return strcmp(value, SAMPLES_OTHER_TOPICS) == 0 ||
           FIND_INDEX(i, BROKER_TOPIC_COUNT, strcmp(broker_topic_at((int)i)->name, value) == 0) >=
               0;
}

/* The hash of a hidden name differs between nodes, and after a restart. */
static const char *apply(const struct label_filter *base, const char *name, const char *value,
                         char buffer[SAMPLES_LABEL_BYTES])
{
    const struct name_filter *filter = (const struct name_filter *)base;
    const struct protected_label *label = ARRAY_FIND(
        row, PROTECTED_LABELS, ARRAY_LENGTH(PROTECTED_LABELS), strcmp(row->name, name) == 0);
    if (label == nullptr || value[0] == '\0' ||
        (label->type == ACL_TOPIC && is_fixed_topic_label(value)) ||
        may_describe(filter, label->type, value)) {
        return value;
    }
    const struct image_topic *topic =
        label->type == ACL_TOPIC ? image_topic_by_name(filter->broker->image, value) : nullptr;
    if (topic != nullptr) {
        snprintf(buffer, SAMPLES_LABEL_BYTES, "id:%s", UUID_TEXT(&topic->id));
        return buffer;
    }
    uint8_t digest[SCRAM_KEY_BYTES];
    uint64_t prefix = 0;
    scram_hmac(SASL_SCRAM_SHA_256, filter->config.key, value, strlen(value), digest);
    memcpy(&prefix, digest, sizeof prefix);
    snprintf(buffer, SAMPLES_LABEL_BYTES, "hidden:%016" PRIx64, prefix);
    return buffer;
}

void name_filter_install(struct samples *samples, const struct broker *broker,
                         const struct name_filter_config *config)
{
    struct name_filter *filter = arena_alloc(&samples->arena, sizeof *filter);
    *filter = (struct name_filter){.base.apply = apply, .broker = broker, .config = *config};
    filter->config.principal = arena_strdup(&samples->arena, config->principal);
    filter->config.host = arena_strdup(&samples->arena, config->host);
    samples->filter = &filter->base;
}
