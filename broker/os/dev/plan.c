#include "broker/os/dev/plan.h"

#include "broker/config/authorizer_config.h"
#include "broker/metadata/internal_topics.h"
#include "common/base/node_files.h"
#include "common/base/utf8.h"
#include "common/credentials/initial_user.h"
#include "common/sasl/password_hash.h"

enum { DEFAULT_PORT = 9092, USER_NAME_MAX_BYTES = 200 };

#define MECHANISMS "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN"

/* No setting here may be the default of a topic setting that Kafka has: DescribeConfigs would list
 * it as changed, unlike on Kafka. os_disable_syncs() makes flush.messages=1 cost little. */
static const char *const default_settings[] = {
    "logger.level=warn",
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

static bool is_printable_text(const char *text)
{
    size_t size = strlen(text);
    return utf8_is_plain(text, size) && !ARRAY_ANY(c, text, size, iscntrl((unsigned char)*c));
}

/* Messages give the argument's number, because any part of it may be a password. */
static enum err add_user(struct dev_plan *plan, const char *argument, struct err_text *text)
{
    char *password = arena_strdup(&plan->arena, argument);
    const char *name = strsep(&password, ":");
    const char *problem = NULL;
    if (name[0] == '\0' || password == NULL || password[0] == '\0') {
        problem = "expected NAME:PASSWORD, such as alice:secret";
    } else if (!is_printable_text(argument)) {
        problem = "the name and the password must be UTF-8 text without control characters";
    } else if (strlen(name) > USER_NAME_MAX_BYTES || strpbrk(name, "/\\\"$") != NULL) {
        /* The name becomes that of a file, and a part of the nodes' settings. */
        problem = "choose a name of at most 200 bytes, without the characters / \\ \" $";
    } else if (strcmp(name, "ANONYMOUS") == 0) {
        problem = "ANONYMOUS stands for the clients of the plain port: choose another name";
    } else if (ARRAY_ANY(other, plan->users, plan->user_count, strcmp(other->name, name) == 0)) {
        problem = "the name is repeated: name each user once";
    }
    if (problem != NULL) {
        return ERR_FAIL(text, ERR_INVALID, "--user number %d: %s", plan->user_count + 1, problem);
    }
    plan->users[plan->user_count++] = (struct dev_user){name, password};
    return ERR_NONE;
}

/* Returns the value of the last --set for the setting, or NULL. */
static const char *find_override(const struct dev_plan *plan, const char *name)
{
    const char *value = NULL;
    FOR_EACH(assignment, plan->overrides, plan->override_count) {
        if (starts_with(*assignment, name) && (*assignment)[strlen(name)] == '=') {
            value = *assignment + strlen(name) + 1;
        }
    }
    return value;
}

/* Selects the first enabled mechanism that has passwords. */
static enum err choose_client_mechanism(struct dev_plan *plan, struct err_text *text)
{
    const char *list = find_override(plan, "listener.name.secure.sasl.enabled.mechanisms");
    list = list != NULL ? list : find_override(plan, "sasl.enabled.mechanisms");
    for (char *rest = arena_strdup(&plan->arena, list != NULL ? list : MECHANISMS); rest != NULL;) {
        enum sasl_mechanism mechanism = sasl_mechanism_of(strsep(&rest, ", "));
        if (mechanism != SASL_UNSUPPORTED &&
            jaas_module_has_password(sasl_mechanisms[mechanism].module)) {
            plan->client_mechanism = mechanism;
            return ERR_NONE;
        }
    }
    return ERR_FAIL(text, ERR_INVALID,
                    "--user: no user could log in; add one of " MECHANISMS
                    " to sasl.enabled.mechanisms");
}

static enum err parse_security(struct dev_plan *plan, const struct dev_options *options,
                               struct err_text *text)
{
    plan->has_tls = options->has_tls;
    if (options->user_count == 0) {
        plan->secure_protocol = plan->has_tls ? "SSL" : NULL;
        return ERR_NONE;
    }
    plan->secure_protocol = plan->has_tls ? "SASL_SSL" : "SASL_PLAINTEXT";
    FOR_EACH(argument, options->users, options->user_count) {
        RETURN_IF_ERROR(add_user(plan, *argument, text));
    }
    return choose_client_mechanism(plan, text);
}

static bool has_authorizer(const struct dev_plan *plan)
{
    const char *authorizer = find_override(plan, "authorizer.class.name");
    return authorizer != NULL && authorizer[0] != '\0' && !str_equal(authorizer, NO_AUTHORIZER);
}

static bool overrides_allow_anonymous(const struct dev_plan *plan)
{
    const char *super_users = find_override(plan, "super.users");
    const char *allows_everyone = find_override(plan, "allow.everyone.if.no.acl.found");
    return (super_users != NULL && strstr(super_users, "User:ANONYMOUS") != NULL) ||
           (allows_everyone != NULL && strcasecmp(allows_everyone, "true") == 0);
}

static enum err check_security_overrides(const struct dev_plan *plan, struct err_text *text)
{
    bool is_secured = plan->secure_protocol != NULL;
    /* The output and the clients' files would name another protocol than the port has. */
    if (is_secured && find_override(plan, "listener.security.protocol.map") != NULL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--set listener.security.protocol.map: --user and --tls choose the "
                        "protocol of the secured port; remove this setting");
    }
    if (!is_secured && plan->node_count > 1 && has_authorizer(plan) &&
        !overrides_allow_anonymous(plan)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--set authorizer.class.name: the nodes would deny each other's requests; "
                        "add --user NAME:PASSWORD, or --set super.users=User:ANONYMOUS");
    }
    return ERR_NONE;
}

static enum err check_overrides(const struct dev_plan *plan, struct err_text *text)
{
    FOR_EACH(name, fixed_settings, ARRAY_LENGTH(fixed_settings)) {
        if (find_override(plan, *name) != NULL) {
            return ERR_FAIL(text, ERR_INVALID,
                            "--set %s: the dev command chooses this setting; use --port, --nodes "
                            "or $TMPDIR, or run barnabasd without dev",
                            *name);
        }
    }
    return check_security_overrides(plan, text);
}

enum err dev_plan_parse(struct dev_plan *plan, const struct dev_options *options,
                        struct err_text *text)
{
    plan->overrides = options->sets;
    plan->override_count = options->set_count;
    RETURN_IF_ERROR(parse_security(plan, options, text));
    int64_t nodes = 1;
    if (options->nodes != NULL &&
        (!str_parse_unsigned(options->nodes, DEV_NODES_MAX, &nodes) || nodes == 0)) {
        return ERR_FAIL(text, ERR_INVALID, "--nodes %.80s: expected a number from 1 to %d",
                        options->nodes, DEV_NODES_MAX);
    }
    plan->node_count = (int)nodes;
    int64_t port = DEFAULT_PORT;
    int port_max = UINT16_MAX + 1 - plan->node_count * (plan->secure_protocol != NULL ? 2 : 1);
    if (options->port != NULL && !str_parse_unsigned(options->port, port_max, &port)) {
        return ERR_FAIL(text, ERR_INVALID, "--port %.80s: expected a number from 0 to %d",
                        options->port, port_max);
    }
    for (int i = 0; port != 0 && i < plan->node_count; i++) {
        plan->ports[i] = (uint16_t)(port + i);
        plan->secure_ports[i] = (uint16_t)(port + plan->node_count + i);
    }
    for (int i = 0; i < options->topic_count; i++) {
        RETURN_IF_ERROR(add_topic(plan, options->topics[i], text));
    }
    return check_overrides(plan, text);
}

const char *dev_plan_addresses(struct dev_plan *plan, const uint16_t *ports)
{
    LOCAL_BYTES(list);
    for (int i = 0; i < plan->node_count; i++) {
        bytes_printf(&list, "%s" DEV_HOST ":%d", i == 0 ? "" : ",", ports[i]);
    }
    return arena_strdup(&plan->arena, (const char *)list.data);
}

const char *dev_plan_path(struct dev_plan *plan, const char *name)
{
    return arena_printf(&plan->arena, "%s/%s", plan->directory, name);
}

static void add(struct dev_node *node, const char *setting)
{
    ASSERT(node->setting_count < DEV_SETTINGS_MAX);
    node->settings[node->setting_count++] = setting;
}

/* No setting removes the waits of librdkafka 2.12: 100 ms before it resets an offset, and often 500
 * ms in init_transactions(). */
static void add_defaults(struct dev_node *node, struct arena *arena)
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
    for (int i = 0; i < BROKER_TOPIC_COUNT; i++) {
        add(node, arena_printf(arena, "%s=1", broker_topic_at(i)->partitions_setting));
    }
}

static void add_listeners(struct dev_node *node, struct dev_plan *plan, int id)
{
    LOCAL_BYTES(setting);
    bytes_printf(&setting, "listeners=PLAINTEXT://" DEV_HOST ":%d", plan->ports[id - 1]);
    if (plan->secure_protocol != NULL) {
        bytes_printf(&setting, ",SECURE://" DEV_HOST ":%d", plan->secure_ports[id - 1]);
        add(node, arena_printf(&plan->arena,
                               "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,"
                               "CONTROLLER:PLAINTEXT,SECURE:%s",
                               plan->secure_protocol));
    }
    if (id == 1) {
        bytes_printf(&setting, ",CONTROLLER://" DEV_HOST ":%d", plan->controller_port);
    }
    add(node, arena_strdup(&plan->arena, (const char *)setting.data));
}

/* A hash needs no quoting, whereas ${...} in a password would be taken for a variable. PLAIN has a
 * fixed list. A user that a test creates later can log in only with SCRAM, and a change of SCRAM
 * credentials does not affect PLAIN. */
static void add_plain_users(struct dev_node *node, struct dev_plan *plan)
{
    LOCAL_BYTES(options);
    FOR_EACH(user, plan->users, plan->user_count) {
        bytes_printf(&options, " \"" PASSWORD_HASH_OPTION "%s\"=\"%s\"", user->name,
                     password_hash_of(user->password).hex);
    }
    add(node,
        arena_printf(&plan->arena, "listener.name.secure.plain.sasl.jaas.config=%s required%s;",
                     sasl_mechanisms[SASL_PLAIN].module_class, (const char *)options.data));
}

static void add_scram_users(struct dev_node *node, struct dev_plan *plan)
{
    static const enum sasl_mechanism mechanisms[] = {SASL_SCRAM_SHA_256, SASL_SCRAM_SHA_512};
    FOR_EACH(user, plan->users, plan->user_count) {
        FOR_EACH(mechanism, mechanisms, ARRAY_LENGTH(mechanisms)) {
            const char *argument = initial_user_format(*mechanism, user->name, user->password,
                                                       UUID_TEXT(&plan->cluster_id), &plan->arena);
            *ARENA_PUSH(&plan->arena, node->scram, node->scram_count) = argument;
        }
    }
}

/* The protocol is SASL_PLAINTEXT with --user, SSL with --tls, and SASL_SSL with both. --set may
 * change any other setting of this listener, such as sasl.enabled.mechanisms. */
static void add_security(struct dev_node *node, struct dev_plan *plan)
{
    if (plan->has_tls) {
        add(node, arena_printf(&plan->arena, "ssl.keystore.location=%s",
                               dev_plan_path(plan, NODE_FILE_KEYSTORE)));
        add(node, arena_printf(&plan->arena, "ssl.truststore.location=%s",
                               dev_plan_path(plan, NODE_FILE_TRUSTSTORE)));
    }
    if (plan->user_count > 0) {
        add(node, "sasl.enabled.mechanisms=" MECHANISMS);
        add_plain_users(node, plan);
    }
}

/* The nodes, and the test's setup, are anonymous clients of the plain listener. */
static void exempt_plain_listener(struct dev_node *node, struct dev_plan *plan)
{
    const char *others = find_override(plan, "super.users");
    if (plan->secure_protocol != NULL && has_authorizer(plan)) {
        add(node, arena_printf(&plan->arena, "super.users=User:ANONYMOUS;%s",
                               others != NULL ? others : ""));
    }
}

struct dev_node dev_plan_describe_node(struct dev_plan *plan, int id)
{
    struct arena *arena = &plan->arena;
    struct dev_node node = {.topics = {.items = plan->topics,
                                       .count = plan->topic_count,
                                       .broker_count = plan->node_count}};
    add_listeners(&node, plan, id);
    add(&node, id == 1 ? "process.roles=broker,controller" : "process.roles=broker");
    add(&node, "controller.listener.names=CONTROLLER");
    add(&node,
        arena_printf(arena, "controller.quorum.voters=1@" DEV_HOST ":%d", plan->controller_port));
    add(&node, arena_printf(arena, "cluster.id=%s", UUID_TEXT(&plan->cluster_id)));
    add(&node, arena_printf(arena, "node.id=%d", id));
    add(&node, arena_printf(arena, "log.dirs=%s/node-%d", plan->directory, id));
    add_defaults(&node, arena);
    add_security(&node, plan);
    FOR_EACH(assignment, plan->overrides, plan->override_count) {
        add(&node, *assignment);
    }
    exempt_plain_listener(&node, plan);
    if (id == 1) {
        add_scram_users(&node, plan);
    }
    return node;
}
