#include "broker/os/dev/plan.h"

#include "broker/metadata/internal_topics.h"

enum { DEFAULT_PORT = 9092, REPLICAS_MAX = 3 };

static const char *const default_settings[] = {
    "logger.level=warn",
    "log.flush.interval.messages=9223372036854775807",
    "log.journal.bytes=0",
    "deleted.topic.retention.ms=0",
    "self.healing.disk.mode=off", /* The nodes share one disk, so no move can relieve it. */
    "self.healing.disk.threshold.percent=99",
    "group.initial.rebalance.delay.ms=0",
    "group.streams.initial.rebalance.delay.ms=0",
    "transaction.state.log.min.isr=1", /* A test may kill all nodes but the first. */
    "share.coordinator.state.topic.min.isr=1",
    "rlmm.config.remote.log.metadata.topic.min.isr=1",
};

/* An override of these would break the cluster, open it to other hosts, or leave data behind. */
static const char *const fixed_settings[] = {
    "node.id",
    "broker.id",
    "process.roles",
    "listeners",
    "controller.listener.names",
    "controller.quorum.voters",
    "controller.quorum.bootstrap.servers",
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
};

static enum err add_topic(struct dev_plan *plan, const char *argument, struct err_text *text)
{
    char *count = arena_strdup(&plan->arena, argument);
    const char *name = strsep(&count, ":");
    int64_t partitions = 0;
    if (name[0] == '\0' || (count != NULL && (!str_parse_unsigned(count, INT32_MAX, &partitions) ||
                                              partitions == 0))) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--topic %.80s: expected NAME or NAME:PARTITIONS, such as orders:3",
                        argument);
    }
    const struct internal_topic *internal = strcmp(name, REMOTE_LOG_METADATA_TOPIC) == 0
                                                ? &remote_log_metadata_topic
                                                : internal_topic_by_name(name);
    if (internal != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "--topic %s: the topic is internal; use --set %s=N",
                        name, internal->partitions_setting);
    }
    if (ARRAY_ANY(other, plan->topics, plan->topic_count, strcmp(other->name, name) == 0)) {
        return ERR_FAIL(text, ERR_INVALID, "--topic %.80s is repeated: name each topic once", name);
    }
    plan->topics[plan->topic_count++] = (struct initial_topic){name, (int32_t)partitions};
    return ERR_NONE;
}

static enum err check_override(const char *assignment, struct err_text *text)
{
    FOR_EACH(name, fixed_settings, ARRAY_LENGTH(fixed_settings)) {
        if (starts_with(assignment, *name) && assignment[strlen(*name)] == '=') {
            return ERR_FAIL(text, ERR_INVALID,
                            "--set %s: the dev command chooses this setting; use --port, --nodes "
                            "or $TMPDIR, or run barnabasd without dev",
                            *name);
        }
    }
    return ERR_NONE;
}

enum err dev_plan_parse(struct dev_plan *plan, const struct dev_options *options,
                        struct err_text *text)
{
    int64_t nodes = 1;
    if (options->nodes != NULL &&
        (!str_parse_unsigned(options->nodes, DEV_NODES_MAX, &nodes) || nodes == 0)) {
        return ERR_FAIL(text, ERR_INVALID, "--nodes %.80s: expected a number from 1 to %d",
                        options->nodes, DEV_NODES_MAX);
    }
    plan->node_count = (int)nodes;
    int64_t port = DEFAULT_PORT;
    int port_max = UINT16_MAX + 1 - plan->node_count;
    if (options->port != NULL && !str_parse_unsigned(options->port, port_max, &port)) {
        return ERR_FAIL(text, ERR_INVALID, "--port %.80s: expected a number from 0 to %d",
                        options->port, port_max);
    }
    for (int i = 0; port != 0 && i < plan->node_count; i++) {
        plan->ports[i] = (uint16_t)(port + i);
    }
    for (int i = 0; i < options->topic_count; i++) {
        RETURN_IF_ERROR(add_topic(plan, options->topics[i], text));
    }
    for (int i = 0; i < options->set_count; i++) {
        RETURN_IF_ERROR(check_override(options->sets[i], text));
    }
    return ERR_NONE;
}

static void add(struct dev_node *node, const char *setting)
{
    ASSERT(node->setting_count < DEV_SETTINGS_MAX);
    node->settings[node->setting_count++] = setting;
}

static void add_defaults(struct dev_node *node, int replicas, struct arena *arena)
{
    static const char *const group_types[] = {"consumer", "share", "streams"};
    FOR_EACH(setting, default_settings, ARRAY_LENGTH(default_settings)) {
        add(node, *setting);
    }
    /* A member learns of a new assignment only from its next heartbeat. */
    FOR_EACH(type, group_types, ARRAY_LENGTH(group_types)) {
        add(node, arena_printf(arena, "group.%s.assignment.interval.ms=0", *type));
        add(node, arena_printf(arena, "group.%s.heartbeat.interval.ms=100", *type));
        add(node, arena_printf(arena, "group.%s.min.heartbeat.interval.ms=1", *type));
    }
    add(node, arena_printf(arena, "default.replication.factor=%d", replicas));
    for (int i = 0; i <= INTERNAL_TOPIC_COUNT; i++) {
        const struct internal_topic *topic =
            i < INTERNAL_TOPIC_COUNT ? &internal_topics[i] : &remote_log_metadata_topic;
        add(node, arena_printf(arena, "%s=1", topic->partitions_setting));
        add(node, arena_printf(arena, "%s=%d", topic->replication_factor_setting, replicas));
    }
}

struct dev_node dev_plan_describe_node(struct dev_plan *plan, int id, const char *directory)
{
    struct arena *arena = &plan->arena;
    struct dev_node node = {.topics = {.items = plan->topics,
                                       .count = plan->topic_count,
                                       .broker_count = plan->node_count}};
    const char *controller = arena_printf(arena, DEV_HOST ":%d", plan->controller_port);
    const char *listeners =
        arena_printf(arena, "listeners=PLAINTEXT://" DEV_HOST ":%d", plan->ports[id - 1]);
    add(&node,
        id == 1 ? arena_printf(arena, "%s,CONTROLLER://%s", listeners, controller) : listeners);
    add(&node, id == 1 ? "process.roles=broker,controller" : "process.roles=broker");
    add(&node, "controller.listener.names=CONTROLLER");
    add(&node, arena_printf(arena, "controller.quorum.voters=1@%s", controller));
    add(&node, arena_printf(arena, "cluster.id=%s", UUID_TEXT(&plan->cluster_id)));
    add(&node, arena_printf(arena, "node.id=%d", id));
    add(&node, arena_printf(arena, "log.dirs=%s/node-%d", directory, id));
    add_defaults(&node, MIN(plan->node_count, REPLICAS_MAX), arena);
    return node;
}
