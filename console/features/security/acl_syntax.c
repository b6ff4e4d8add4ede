#include "console/features/security/acl_syntax.h"

#include "common/wire/acl_operations.h"
#include "console/core/text/command.h"
#include "console/features/security/syntax.h"

/* The operations of each resource type, and those that the --producer and --consumer options of
 * kafka-acls.sh grant on it. */
static const struct resource_info {
    unsigned operations;
    unsigned producer;
    unsigned consumer;
} resources[ACL_RESOURCE_TYPES] = {
    [ACL_TOPIC] = {KAFKA_TOPIC_OPERATIONS, KAFKA_WRITE | KAFKA_DESCRIBE | KAFKA_CREATE,
                   KAFKA_READ | KAFKA_DESCRIBE},
    [ACL_GROUP] = {KAFKA_GROUP_OPERATIONS, 0, KAFKA_READ},
    [ACL_CLUSTER] = {KAFKA_CLUSTER_OPERATIONS, KAFKA_IDEMPOTENT_WRITE, 0},
    [ACL_TRANSACTIONAL_ID] = {KAFKA_WRITE | KAFKA_DESCRIBE | 1u << ACL_TWO_PHASE_COMMIT,
                              KAFKA_WRITE | KAFKA_DESCRIBE, 0},
    [ACL_DELEGATION_TOKEN] = {KAFKA_DESCRIBE, 0, 0},
    [ACL_USER] = {1u << ACL_CREATE_TOKENS | 1u << ACL_DESCRIBE_TOKENS, 0, 0},
};

enum {
    VIEW = KAFKA_DESCRIBE | 1u << ACL_DESCRIBE_CONFIGS,
    MANAGE = VIEW | KAFKA_READ | 1u << ACL_DELETE | 1u << ACL_ALTER_CONFIGS
};

/* A role is a name for operations on all resources of some types. The brokers see only its ACLs.
 * Describe on delegation tokens is in no role, because it reveals their passwords. An operator has
 * Read because Kafka requires it to reset a group's offsets, and Write on transactional ids to
 * fence a producer. */
static const struct role {
    const char *name;
    unsigned operations[ACL_RESOURCE_TYPES];
} roles[] = {
    /* Without Read, a viewer sees neither keys nor the age of a group's unread records, and on
     * Apache Kafka's brokers no hanging transactions. `backup list` and the metrics of `cluster
     * bundle` need an operator too. */
    {"viewer",
     {[ACL_CLUSTER] = VIEW,
      [ACL_TOPIC] = VIEW,
      [ACL_GROUP] = VIEW,
      [ACL_TRANSACTIONAL_ID] = KAFKA_DESCRIBE}},
    /* Kafka has one right, Alter on the cluster, both for moving replicas and for changing ACLs and
     * passwords, so an operator can make itself a super user. */
    {"operator",
     {[ACL_CLUSTER] = VIEW | KAFKA_CREATE | 1u << ACL_ALTER | 1u << ACL_ALTER_CONFIGS,
      [ACL_TOPIC] = MANAGE | KAFKA_CREATE | 1u << ACL_ALTER,
      [ACL_GROUP] = MANAGE,
      [ACL_TRANSACTIONAL_ID] = KAFKA_DESCRIBE | KAFKA_WRITE}},
};

/* The arguments of an acl command, which stand for every combination of their values. */
struct acl_arguments {
    struct acl shared; /* The principal and the permission. */
    unsigned operations;
    bool producer;
    bool consumer;
    struct acl patterns[COMMANDS_MAX_WORDS];
    int pattern_count;
    unsigned resource_types;
    const char *hosts[COMMANDS_MAX_WORDS];
    int host_count;
    const struct role *role;
    struct wire_str groups[COMMANDS_MAX_WORDS];
    size_t group_count;
};

/* Returns false if the word is not a resource. */
static bool parse_resource(const struct security_parser *p, char *word, struct acl_arguments *a)
{
    word =
        strcasecmp(word, "cluster") == 0 ? arena_strdup(p->arena, "cluster:kafka-cluster") : word;
    for (int type = ACL_TOPIC; type < ACL_RESOURCE_TYPES; type++) {
        char *name = syntax_value_of(word, security_resource_type_word(type), ':');
        char *star = name == NULL ? NULL : strchr(name, '*');
        if (name == NULL || name[0] == '\0' || (star != NULL && star[1] != '\0')) {
            continue;
        }
        bool prefixed = star != NULL && star != name;
        if (prefixed) {
            *star = '\0';
        }
        a->resource_types |= 1u << type;
        a->patterns[a->pattern_count++] =
            (struct acl){.resource_type = (int8_t)type,
                         .pattern_type = prefixed ? ACL_PREFIXED : ACL_LITERAL,
                         .resource_name = security_unescape(p->arena, name)};
        return true;
    }
    return false;
}

/* Accepts DescribeConfigs, describe-configs and DESCRIBE_CONFIGS alike. */
static bool names_operation(const char *word, int operation)
{
    for (const char *name = acl_operation_name(operation); *name != '\0'; name++, word++) {
        word += *word == '-' || *word == '_';
        if ((*word | ' ') != (*name | ' ')) {
            return false;
        }
    }
    return *word == '\0';
}

static bool parse_operations(const struct security_parser *p, char *list, struct acl_arguments *a)
{
    for (const char *word = NULL; (word = strsep(&list, ",")) != NULL;) {
        int operation = ACL_ALL;
        while (operation < ACL_OPERATIONS && !names_operation(word, operation)) {
            operation++;
        }
        if (operation < ACL_OPERATIONS) {
            a->operations |= 1u << operation;
        } else if (strcmp(word, "producer") == 0) {
            a->producer = true;
        } else if (strcmp(word, "consumer") == 0) {
            a->consumer = true;
        } else {
            return syntax_reject(
                p, word,
                "expected a resource (topic:NAME, topic:PREFIX*, group:NAME, "
                "transactional-id:NAME, cluster) or an operation (producer, consumer, "
                "read, write, create, delete, alter, describe, describe-configs, "
                "alter-configs, cluster-action, all)");
        }
    }
    return true;
}

/* Kafka compares a single address with the text of Java's InetAddress.getHostAddress(), so an ACL
 * with an abbreviated IPv6 address would never apply. */
static const char *canonical_host(struct arena *arena, const char *host)
{
    char text[TEXT_MAX] = "";
    struct acl_network n = acl_network_parse(host);
    if (n.size != 16 || strpbrk(host, "/%") != NULL) {
        return host;
    }
    for (int i = 0; i < n.size; i += 2) {
        text_add(text, "%s%x", i == 0 ? "" : ":", (unsigned)(n.bytes[i] << 8 | n.bytes[i + 1]));
    }
    return arena_strdup(arena, text);
}

static bool is_question(const struct security_parser *p)
{
    return p->command->verb == SECURITY_LIST || p->command->verb == SECURITY_EXPLAIN;
}

static bool parse_acl_word(const struct security_parser *p, char *word, struct acl_arguments *a)
{
    const char *host = syntax_value_of(word, "host", '=');
    if (host != NULL) {
        host = security_unescape(p->arena, host);
        a->hosts[a->host_count++] = syntax_is_filter(p) ? host : canonical_host(p->arena, host);
        return syntax_is_filter(p) || strcmp(host, "*") == 0 || acl_network_parse(host).size != 0 ||
               syntax_reject(p, word,
                             "expected an IP address or a CIDR range; host names never match");
    }
    const char *role = syntax_value_of(word, "role", '=');
    if (role != NULL) {
        bool is_first = a->role == NULL;
        a->role = ARRAY_FIND(it, roles, ARRAY_LENGTH(roles), strcmp(it->name, role) == 0);
        return (a->role != NULL && is_first) ||
               syntax_reject(p, word, "expected one of role=viewer and role=operator");
    }
    const char *group = syntax_value_of(word, "member-of", '=');
    if (group != NULL) {
        a->groups[a->group_count++] = wire_str(security_unescape(p->arena, group));
        return is_question(p) ||
               syntax_reject(p, word,
                             "an ACL is for one user or group; name the group as Group:NAME");
    }
    if (syntax_is_filter(p) && (strcmp(word, "allow") == 0 || strcmp(word, "deny") == 0)) {
        a->shared.permission_type = strcmp(word, "allow") == 0 ? ACL_ALLOW : ACL_DENY;
        return true;
    }
    return parse_resource(p, word, a) || parse_operations(p, word, a);
}

/* Adds the entries of one resource pattern. A filter may name any operation, so that it can select
 * an ineffective ACL that another tool has created. */
static bool expand_pattern(const struct security_parser *p, const struct acl_arguments *a,
                           struct acl acl)
{
    const struct resource_info *info = &resources[acl.resource_type];
    unsigned operations =
        a->operations | (a->producer ? info->producer : 0) | (a->consumer ? info->consumer : 0);
    if (operations == 0 ||
        (!syntax_is_filter(p) && (operations & ~(info->operations | 1u << ACL_ALL)) != 0)) {
        char valid[TEXT_MAX] = "the operations on this resource are All";
        for (int i = ACL_READ; i < ACL_OPERATIONS; i++) {
            if ((info->operations >> i & 1) != 0) {
                text_add(valid, ", %s", acl_operation_name(i));
            }
        }
        return syntax_reject(p, security_resource_type_word(acl.resource_type), valid);
    }
    acl.principal = a->shared.principal;
    acl.permission_type = a->shared.permission_type;
    for (int i = 0; i < MAX(a->host_count, 1); i++) {
        acl.host = a->hosts[i] == NULL && !syntax_is_filter(p) ? "*" : a->hosts[i];
        /* NOLINTNEXTLINE(bugprone-too-small-loop-variable): every ACL operation fits. */
        for (acl.operation = ACL_ANY; acl.operation < ACL_OPERATIONS; acl.operation++) {
            if ((operations >> acl.operation & 1) == 0) {
                continue;
            }
            if (!syntax_is_filter(p) && acl_validate(&acl) != NULL) {
                return syntax_reject(p, acl.resource_name, acl_validate(&acl));
            }
            syntax_add_entry(
                p, (struct security_entry){.principal = acl.principal,
                                           .value = syntax_is_filter(p) ? NULL : SECURITY_ACL_VALUE,
                                           .acl = acl});
        }
    }
    return true;
}

static bool expand_role(const struct security_parser *p, struct acl_arguments *a)
{
    if (a->pattern_count > 0 || a->operations != 0 || a->producer || a->consumer ||
        a->shared.permission_type == ACL_DENY || p->command->verb == SECURITY_EXPLAIN) {
        return syntax_reject(
            p, a->role->name,
            "a role can be allowed, listed or deleted, without operations or resources");
    }
    a->shared.permission_type = ACL_ALLOW; /* Deleting a role must not delete a denial. */
    for (int type = ACL_TOPIC; type < ACL_RESOURCE_TYPES; type++) {
        struct acl pattern = {.resource_type = (int8_t)type,
                              .pattern_type = ACL_LITERAL,
                              .resource_name = type == ACL_CLUSTER ? ACL_CLUSTER_NAME.data : "*"};
        a->operations = a->role->operations[type];
        if (a->operations != 0 && !expand_pattern(p, a, pattern)) {
            return false;
        }
    }
    return true;
}

/* A question about Group:NAME is about its members, to which the ACLs for any group also apply. */
static bool collect_groups(const struct security_parser *p, struct acl_arguments *a)
{
    if (is_question(p) && starts_with(text_or(a->shared.principal, ""), ACL_GROUP_PREFIX)) {
        a->groups[a->group_count++] = wire_str(a->shared.principal + strlen(ACL_GROUP_PREFIX));
    }
    if (a->group_count > 0) {
        p->command->groups = acl_groups_new(p->arena, a->groups, a->group_count, p->text);
    }
    return a->group_count == 0 || p->command->groups != NULL;
}

static bool expand_acls(const struct security_parser *p, struct acl_arguments *a)
{
    const unsigned consumed = 1u << ACL_TOPIC | 1u << ACL_GROUP;
    bool has_role = a->producer || a->consumer;
    if (a->pattern_count == 0 && (has_role || !syntax_is_filter(p))) {
        return syntax_reject(p, p->verb, "name a resource, such as topic:orders or cluster");
    }
    if (a->consumer && strcmp(p->verb, "create") == 0 &&
        (a->resource_types & consumed) != consumed) {
        return syntax_reject(p, "consumer",
                             "name a topic and a group, as in topic:orders group:billing");
    }
    if (a->pattern_count == 0) {
        a->patterns[a->pattern_count++] =
            (struct acl){.resource_type = ACL_ANY, .pattern_type = ACL_ANY};
    }
    if (a->operations == 0 && !has_role && syntax_is_filter(p)) {
        a->operations = 1u << ACL_ANY;
    }
    for (int i = 0; i < a->pattern_count; i++) {
        if (!expand_pattern(p, a, a->patterns[i])) {
            return false;
        }
    }
    const struct acl *first = &p->command->entries.items[0].acl;
    return p->command->verb != SECURITY_EXPLAIN ||
           (p->command->entries.count == 1 && first->operation != ACL_ALL &&
            first->pattern_type == ACL_LITERAL && strchr(first->host, '/') == NULL) ||
           syntax_reject(p, p->verb, "name one operation, one resource and at most one address");
}

static bool parse_acl(const struct security_parser *p)
{
    struct acl_arguments a = {0};
    a.shared.permission_type = syntax_is_filter(p)            ? ACL_ANY
                               : strcmp(p->verb, "deny") == 0 ? ACL_DENY
                                                              : ACL_ALLOW;
    if (p->count > 0 && (p->command->verb != SECURITY_LIST || isupper((uint8_t)p->words[0][0]) ||
                         !parse_resource(p, p->words[0], &a))) {
        const char *name = security_unescape(p->arena, p->words[0]);
        a.shared.principal =
            arena_printf(p->arena, "%s%s", strchr(name, ':') ? "" : SECURITY_USER_PREFIX, name);
        if (!syntax_is_filter(p) && !isupper((uint8_t)a.shared.principal[0])) {
            return syntax_reject(
                p, name,
                "expected a user or Group:NAME; write User:NAME if the name contains a colon");
        }
    }
    for (int i = 1; i < p->count; i++) {
        if (!parse_acl_word(p, p->words[i], &a)) {
            return false;
        }
    }
    return collect_groups(p, &a) && (a.role != NULL ? expand_role(p, &a) : expand_acls(p, &a));
}

static bool selects_acl(const struct security_command *c, const struct security_entry *given,
                        const struct security_entry *e)
{
    struct acl filter = given->acl;
    if (c->verb == SECURITY_LIST) {
        filter.pattern_type = ACL_MATCH;
        if (strcmp(e->acl.principal, SECURITY_EVERYONE) == 0 ||
            acl_groups_match(c->groups, e->acl.principal)) {
            filter.principal = NULL;
        }
        if (acl_covers_operation(&e->acl, (enum acl_operation)filter.operation)) {
            filter.operation = ACL_ANY;
        }
    }
    return acl_filter_matches(&filter, &e->acl);
}

const struct security_syntax acl_syntax = {parse_acl, selects_acl};
