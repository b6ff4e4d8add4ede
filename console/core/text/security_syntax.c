#include "console/core/text/security_syntax.h"

#include "common/sasl/scram.h"
#include "common/wire/acl_operations.h"
#include "console/base/config_value.h"
#include "console/base/units.h"
#include "console/core/text/command.h"

static const struct quota_info quotas[] = {
    {"producer_byte_rate", "produce", NULL, "bytes produced to each broker", false},
    {"consumer_byte_rate", "fetch", NULL, "bytes fetched from each broker", false},
    {"request_percentage", "request", "%", "request time, as a share of one thread", false},
    {"controller_mutation_rate", "mutations", "/s", "partitions created or deleted", false},
    {"connection_creation_rate", "connections", "/s", "new connections to each broker", true},
};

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
    {"viewer",
     {[ACL_CLUSTER] = VIEW,
      [ACL_TOPIC] = VIEW,
      [ACL_GROUP] = VIEW,
      [ACL_TRANSACTIONAL_ID] = KAFKA_DESCRIBE}},
    {"operator",
     {[ACL_CLUSTER] = VIEW | KAFKA_CREATE | 1u << ACL_ALTER | 1u << ACL_ALTER_CONFIGS,
      [ACL_TOPIC] = MANAGE | KAFKA_CREATE | 1u << ACL_ALTER,
      [ACL_GROUP] = MANAGE,
      [ACL_TRANSACTIONAL_ID] = KAFKA_DESCRIBE | KAFKA_WRITE}},
};

const struct quota_info *quota_info_of(const char *name)
{
    return ARRAY_FIND(quota, quotas, ARRAY_LENGTH(quotas),
                      strcmp(name, quota->key) == 0 || strcmp(name, quota->alias) == 0);
}

const char *quota_value(struct arena *arena, double limit)
{
    const char *brief = arena_printf(arena, "%.15g", limit);
    return strtod(brief, NULL) == limit ? brief : arena_printf(arena, "%.17g", limit);
}

void quota_format(const char *key, const char *value, char out[TEXT_MAX])
{
    char *end = NULL;
    const struct quota_info *info = quota_info_of(key);
    long long bytes = strtoll(value, &end, 10);
    if (info == NULL || info->unit != NULL || *end != '\0') {
        text_add(out, "%s%s", value, info == NULL ? "" : info->unit == NULL ? " B/s" : info->unit);
    } else if (bytes % 100000 == 0) {
        text_add(out, "%g MB/s", (double)bytes / 1e6);
    } else {
        text_add(out, "%s/s", TEXT_SIZE(bytes));
    }
}

/* Adds or removes the unit of each number in a rule's value. The controller judges the rest. */
static const char *convert_units(struct arena *arena, const char *rule, const char *value,
                                 bool adds)
{
    enum config_unit unit = config_value_unit(rule);
    char out[TEXT_MAX] = "";
    if (unit == CONFIG_UNIT_NONE || strlen(value) >= TEXT_MAX) {
        return value;
    }
    while (*value != '\0') {
        const char *dots = strstr(value, "..");
        int size = (int)MIN(strcspn(value, ",:"), dots != NULL ? (size_t)(dots - value) : SIZE_MAX);
        int separator = (int)strspn(value + size, ".,:");
        const char *word = arena_printf(arena, "%.*s", size, value);
        char readable[TEXT_MAX] = "";
        int64_t n = config_value_number(word);
        if (adds && n > 0 && config_value_format(rule, n, readable)) {
            word = readable;
        } else if (!adds &&
                   (unit == CONFIG_UNIT_MS ? text_parse_duration : text_parse_size)(word, &n)) {
            word = arena_printf(arena, "%lld", (long long)n);
        }
        text_add(out, "%s%.*s", word, separator, value + size);
        value += size + separator;
    }
    return arena_strdup(arena, out);
}

const char *policy_format(struct arena *arena, const char *rule, const char *value)
{
    return convert_units(arena, rule, value, true);
}

static const char *delete_command_of(struct arena *arena, const char *name)
{
    int noun = (int)strcspn(name, " ");
    const char *rest = name + noun;
    if (strncmp(name, "acl ", 4) != 0) {
        return arena_printf(arena, "%.*s delete%s", noun, name, rest);
    }
    int permission = 1 + (int)strcspn(rest + 1, " ");
    return arena_printf(arena, "acl delete%s%s%.*s", rest + permission,
                        strstr(name, " host=") == NULL ? " host=*" : "", permission, rest);
}

const char *security_delete_command(struct arena *arena, const struct security_entry *e)
{
    return delete_command_of(arena, e->name);
}

bool security_parse_name(struct arena *arena, const char *name, struct security_entry *out)
{
    struct security_command c;
    if (!security_parse_command(arena, delete_command_of(arena, name), &c, NULL)) {
        return false;
    }
    *out = c.entries.items[0];
    if ((c.kind == SECURITY_ACL && (out->acl.resource_name == NULL || out->acl.host == NULL)) ||
        (c.kind >= SECURITY_QUOTA && out->quota == NULL)) {
        return false;
    }
    security_name_entry(arena, out);
    return strcmp(out->name, name) == 0;
}

bool security_join(const char *const words[], int count, char line[SECURITY_LINE_BYTES],
                   struct err_text *text)
{
    LOCAL_ARENA(arena);
    const char *joined = "";
    bool empty = false;
    for (int i = 0; i < count; i++) {
        empty = empty || words[i][0] == '\0';
        joined = arena_printf(&arena, "%s%s%s", joined, i == 0 ? "" : " ",
                              security_escape_only(&arena, words[i], ""));
    }
    bool fits = snprintf(line, SECURITY_LINE_BYTES, "%s", joined) < SECURITY_LINE_BYTES;
    if (empty || !fits) {
        err_set(text, empty ? "an argument is empty" : "the command is too long; split it");
    }
    return fits && !empty;
}

struct parser {
    struct arena *arena;
    struct security_command *command;
    struct err_text *text;
    const char *verb;
    char **words; /* The arguments after the verb. */
    int count;
};

static bool reject(const struct parser *p, const char *word, const char *why)
{
    return ERR_FAIL(p->text, false, "%.100s: %s", word, why);
}

static void reserve_entries(const struct parser *p, int count)
{
    p->command->entries.items = arena_array(p->arena, (size_t)count, sizeof(struct security_entry));
}

static void add_entry(const struct parser *p, struct security_entry e)
{
    e.kind = p->command->kind;
    if (p->command->verb == SECURITY_SET) {
        security_name_entry(p->arena, &e);
    }
    p->command->entries.items[p->command->entries.count++] = e;
}

/* Returns the text after `key` and `separator`, or NULL if the word does not start with them. */
static char *value_of(char *word, const char *key, char separator)
{
    size_t size = strlen(key);
    return strncasecmp(word, key, size) == 0 && word[size] == separator ? word + size + 1 : NULL;
}

/* A stray argument may be a password, so the error does not repeat it. */
static bool parse_user(const struct parser *p)
{
    struct security_entry e = {0};
    bool named[SASL_MECHANISMS] = {false};
    bool any_named = false;
    long iterations = p->command->verb == SECURITY_SET ? SCRAM_MIN_ITERATIONS : 0;
    for (int i = 1; i < p->count; i++) {
        char *number = value_of(p->words[i], "iterations", '=');
        bool is_256 = strcasecmp(p->words[i], "SCRAM-SHA-256") == 0;
        if (number != NULL && p->command->verb != SECURITY_DELETE) {
            iterations = strtol(number, &number, 10);
            if (*number != '\0' || iterations < SCRAM_MIN_ITERATIONS ||
                iterations > SCRAM_MAX_ITERATIONS) {
                return reject(p, "iterations", "expected a number from 4096 to 16384");
            }
        } else if (is_256 || strcasecmp(p->words[i], "SCRAM-SHA-512") == 0) {
            any_named = named[is_256 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512] = true;
        } else {
            return reject(p, "a password is never an argument",
                          "expected scram-sha-256 or scram-sha-512");
        }
    }
    if (p->count > 0) {
        e.principal = arena_printf(p->arena, SECURITY_USER_PREFIX "%s",
                                   security_unescape(p->arena, security_user_name(p->words[0])));
    }
    e.value = iterations == 0 ? NULL : arena_printf(p->arena, "%ld", iterations);
    reserve_entries(p, SASL_MECHANISMS);
    for (e.mechanism = SASL_SCRAM_SHA_256; e.mechanism <= SASL_SCRAM_SHA_512; e.mechanism++) {
        if (named[e.mechanism] || !any_named) {
            add_entry(p, e);
        }
    }
    return true;
}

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
static bool parse_resource(const struct parser *p, char *word, struct acl_arguments *a)
{
    word =
        strcasecmp(word, "cluster") == 0 ? arena_strdup(p->arena, "cluster:kafka-cluster") : word;
    for (int type = ACL_TOPIC; type < ACL_RESOURCE_TYPES; type++) {
        char *name = value_of(word, security_resource_type_word(type), ':');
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

static bool parse_operations(const struct parser *p, char *list, struct acl_arguments *a)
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
            return reject(p, word,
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

static bool is_filter(const struct parser *p)
{
    return p->command->verb == SECURITY_LIST || p->command->verb == SECURITY_DELETE;
}

static bool is_question(const struct parser *p)
{
    return p->command->verb == SECURITY_LIST || p->command->verb == SECURITY_EXPLAIN;
}

static bool parse_acl_word(const struct parser *p, char *word, struct acl_arguments *a)
{
    const char *host = value_of(word, "host", '=');
    if (host != NULL) {
        host = security_unescape(p->arena, host);
        a->hosts[a->host_count++] = is_filter(p) ? host : canonical_host(p->arena, host);
        return is_filter(p) || strcmp(host, "*") == 0 || acl_network_parse(host).size != 0 ||
               reject(p, word, "expected an IP address or a CIDR range; host names never match");
    }
    const char *role = value_of(word, "role", '=');
    if (role != NULL) {
        bool is_first = a->role == NULL;
        a->role = ARRAY_FIND(it, roles, ARRAY_LENGTH(roles), strcmp(it->name, role) == 0);
        return (a->role != NULL && is_first) ||
               reject(p, word, "expected one of role=viewer and role=operator");
    }
    const char *group = value_of(word, "member-of", '=');
    if (group != NULL) {
        a->groups[a->group_count++] = wire_str(security_unescape(p->arena, group));
        return is_question(p) ||
               reject(p, word, "an ACL is for one user or group; name the group as Group:NAME");
    }
    if (is_filter(p) && (strcmp(word, "allow") == 0 || strcmp(word, "deny") == 0)) {
        a->shared.permission_type = strcmp(word, "allow") == 0 ? ACL_ALLOW : ACL_DENY;
        return true;
    }
    return parse_resource(p, word, a) || parse_operations(p, word, a);
}

/* Adds the entries of one resource pattern. A filter may name any operation, so that it can select
 * an ineffective ACL that another tool has created. */
static bool expand_pattern(const struct parser *p, const struct acl_arguments *a, struct acl acl)
{
    const struct resource_info *info = &resources[acl.resource_type];
    unsigned operations =
        a->operations | (a->producer ? info->producer : 0) | (a->consumer ? info->consumer : 0);
    if (operations == 0 ||
        (!is_filter(p) && (operations & ~(info->operations | 1u << ACL_ALL)) != 0)) {
        char valid[TEXT_MAX] = "the operations on this resource are All";
        for (int i = ACL_READ; i < ACL_OPERATIONS; i++) {
            if ((info->operations >> i & 1) != 0) {
                text_add(valid, ", %s", acl_operation_name(i));
            }
        }
        return reject(p, security_resource_type_word(acl.resource_type), valid);
    }
    acl.principal = a->shared.principal;
    acl.permission_type = a->shared.permission_type;
    for (int i = 0; i < MAX(a->host_count, 1); i++) {
        acl.host = a->hosts[i] == NULL && !is_filter(p) ? "*" : a->hosts[i];
        /* NOLINTNEXTLINE(bugprone-too-small-loop-variable): every ACL operation fits. */
        for (acl.operation = ACL_ANY; acl.operation < ACL_OPERATIONS; acl.operation++) {
            if ((operations >> acl.operation & 1) == 0) {
                continue;
            }
            if (!is_filter(p) && acl_validate(&acl) != NULL) {
                return reject(p, acl.resource_name, acl_validate(&acl));
            }
            add_entry(p, (struct security_entry){.principal = acl.principal,
                                                 .value = is_filter(p) ? NULL : SECURITY_ACL_VALUE,
                                                 .acl = acl});
        }
    }
    return true;
}

static bool expand_role(const struct parser *p, struct acl_arguments *a)
{
    if (a->pattern_count > 0 || a->operations != 0 || a->producer || a->consumer ||
        a->shared.permission_type == ACL_DENY || p->command->verb == SECURITY_EXPLAIN) {
        return reject(p, a->role->name,
                      "a role can be allowed, listed or deleted, without operations or resources");
    }
    a->shared.permission_type = ACL_ALLOW; /* Deleting a role must not delete a denial. */
    reserve_entries(p, ACL_RESOURCE_TYPES * MAX(a->host_count, 1) * ACL_OPERATIONS);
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
static bool collect_groups(const struct parser *p, struct acl_arguments *a)
{
    if (is_question(p) && starts_with(text_or(a->shared.principal, ""), ACL_GROUP_PREFIX)) {
        a->groups[a->group_count++] = wire_str(a->shared.principal + strlen(ACL_GROUP_PREFIX));
    }
    if (a->group_count > 0) {
        p->command->groups = acl_groups_new(p->arena, a->groups, a->group_count, p->text);
    }
    return a->group_count == 0 || p->command->groups != NULL;
}

static bool expand_acls(const struct parser *p, struct acl_arguments *a)
{
    const unsigned consumed = 1u << ACL_TOPIC | 1u << ACL_GROUP;
    bool has_role = a->producer || a->consumer;
    if (a->pattern_count == 0 && (has_role || !is_filter(p))) {
        return reject(p, p->verb, "name a resource, such as topic:orders or cluster");
    }
    if (a->consumer && strcmp(p->verb, "create") == 0 &&
        (a->resource_types & consumed) != consumed) {
        return reject(p, "consumer", "name a topic and a group, as in topic:orders group:billing");
    }
    if (a->pattern_count == 0) {
        a->patterns[a->pattern_count++] =
            (struct acl){.resource_type = ACL_ANY, .pattern_type = ACL_ANY};
    }
    if (a->operations == 0 && !has_role && is_filter(p)) {
        a->operations = 1u << ACL_ANY;
    }
    reserve_entries(p, a->pattern_count * MAX(a->host_count, 1) * ACL_OPERATIONS);
    for (int i = 0; i < a->pattern_count; i++) {
        if (!expand_pattern(p, a, a->patterns[i])) {
            return false;
        }
    }
    const struct acl *first = &p->command->entries.items[0].acl;
    return p->command->verb != SECURITY_EXPLAIN ||
           (p->command->entries.count == 1 && first->operation != ACL_ALL &&
            first->pattern_type == ACL_LITERAL && strchr(first->host, '/') == NULL) ||
           reject(p, p->verb, "name one operation, one resource and at most one address");
}

static bool parse_acl(const struct parser *p)
{
    struct acl_arguments a = {0};
    a.shared.permission_type = is_filter(p)                   ? ACL_ANY
                               : strcmp(p->verb, "deny") == 0 ? ACL_DENY
                                                              : ACL_ALLOW;
    if (p->count > 0 && (p->command->verb != SECURITY_LIST || isupper((uint8_t)p->words[0][0]) ||
                         !parse_resource(p, p->words[0], &a))) {
        const char *name = security_unescape(p->arena, p->words[0]);
        a.shared.principal =
            arena_printf(p->arena, "%s%s", strchr(name, ':') ? "" : SECURITY_USER_PREFIX, name);
        if (!is_filter(p) && !isupper((uint8_t)a.shared.principal[0])) {
            return reject(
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

/* Returns the value for a limit such as "10MB/s" or "50%", or NULL if it is invalid. */
static const char *parse_limit(const struct parser *p, const struct quota_info *info, char *word)
{
    const char *unit = text_or(info->unit, "/s");
    char *end = strstr(word, unit);
    int64_t bytes = 0;
    if (end != NULL && strcmp(end, unit) == 0) {
        *end = '\0';
    }
    bool is_size = info->unit == NULL && text_parse_size(word, &bytes);
    double limit = is_size ? (double)bytes : strtod(word, &end);
    bool is_decimal = !is_size && *end == '\0' && strpbrk(word, "xX") == NULL;
    return (is_size || is_decimal) && limit > 0 && limit <= (double)INT64_MAX
               ? quota_value(p->arena, limit)
               : NULL;
}

static bool parse_quota_word(const struct parser *p, char *word, struct security_entry e)
{
    const char *key = strsep(&word, "=");
    const struct quota_info *info = quota_info_of(key);
    if (info == NULL) {
        return reject(p, key,
                      "expected a quota: produce, fetch, request, mutations or connections");
    }
    if (info->per_ip != (e.entity[QUOTA_IP] != NULL) && !is_filter(p)) {
        return reject(p, key, info->per_ip ? "requires ip=" : "requires user= or client=");
    }
    if (ARRAY_ANY(item, p->command->entries.items, p->command->entries.count,
                  item->quota == info->key)) {
        return reject(p, key, "the quota is named twice");
    }
    if (word != NULL && text_names_bits(word)) {
        return reject(p, key, "expected " SIZE_IN_BYTES_USAGE);
    }
    e.quota = info->key;
    e.value = word == NULL ? NULL : parse_limit(p, info, word);
    if (is_filter(p) ? word != NULL : e.value == NULL) {
        return reject(p, key,
                      is_filter(p)
                          ? "expected only the name of the quota"
                          : "expected a positive limit, as in produce=10MB or request=50%");
    }
    add_entry(p, e);
    return true;
}

/* Returns false if the word is not a new part of the entity. */
static bool parse_entity(const struct parser *p, char *word, struct security_entry *e)
{
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = value_of(word, quota_entities[i].word, '=');
        name = name != NULL ? name : value_of(word, quota_entities[i].type, '=');
        if (name != NULL && e->entity[i] == NULL) {
            name = i == QUOTA_USER ? security_user_name(name) : name;
            e->entity[i] = strcmp(name, "*") == 0
                               ? name
                               : security_escape(p->arena, security_unescape(p->arena, name));
            return is_filter(p) || (name[0] != '\0' && (name[1] == '\0' || !strchr(name, '*')));
        }
    }
    return false;
}

static bool parse_quota(const struct parser *p)
{
    struct security_entry e = {0};
    int at = 0;
    while (at < p->count && parse_entity(p, p->words[at], &e)) {
        at++;
    }
    if (p->count > 0 && (at == 0 || (at > 1 && e.entity[QUOTA_IP] != NULL))) {
        return reject(p, p->words[0],
                      "expected user=NAME, client=ID, both, or ip=ADDRESS; * alone is the default");
    }
    reserve_entries(p, p->count + 1);
    if (at == p->count) {
        if (!is_filter(p)) {
            return reject(p, p->verb, "name a limit, such as produce=10MB");
        }
        add_entry(p, e);
    }
    while (at < p->count && parse_quota_word(p, p->words[at], e)) {
        at++;
    }
    return at == p->count;
}

static bool parse_policy(const struct parser *p)
{
    struct security_entry e = {0};
    if (p->count > 0) {
        int size = (int)strlen(p->words[0]) - ends_with(p->words[0], "*");
        e.prefix = arena_printf(p->arena, "%.*s", size, p->words[0]);
    }
    reserve_entries(p, p->count + 1);
    if (p->count <= 1) {
        add_entry(p, e);
    }
    for (int i = 1; i < p->count; i++) {
        char *value = p->words[i];
        e.quota = strsep(&value, "=");
        if (is_filter(p) != (value == NULL)) {
            return reject(p, e.quota,
                          is_filter(p) ? "expected only the name of the rule"
                                       : "expected RULE=VALUE, as in partitions=1..12");
        }
        if (ARRAY_ANY(other, p->command->entries.items, i - 1, str_equal(other->quota, e.quota))) {
            return reject(p, e.quota, "the rule is named twice");
        }
        e.value = value == NULL
                      ? NULL
                      : convert_units(p->arena, e.quota, security_unescape(p->arena, value), false);
        add_entry(p, e);
    }
    return true;
}

/* Lines also come from the change journal, so the parser repeats the command table's checks. The
 * word "deny" stands for `create --deny`, which a user of that name could otherwise imitate. */
static const struct {
    enum security_kind kind;
    const char *word;
    enum security_verb verb;
    int min_arguments;
} forms[] = {
    {SECURITY_USER, "create", SECURITY_SET, 1},     {SECURITY_USER, "alter", SECURITY_PASSWORD, 1},
    {SECURITY_USER, "delete", SECURITY_DELETE, 1},  {SECURITY_ACL, "list", SECURITY_LIST, 0},
    {SECURITY_ACL, "create", SECURITY_SET, 2},      {SECURITY_ACL, "deny", SECURITY_SET, 3},
    {SECURITY_ACL, "delete", SECURITY_DELETE, 1},   {SECURITY_ACL, "check", SECURITY_EXPLAIN, 3},
    {SECURITY_QUOTA, "list", SECURITY_LIST, 0},     {SECURITY_QUOTA, "alter", SECURITY_SET, 2},
    {SECURITY_QUOTA, "delete", SECURITY_DELETE, 1}, {SECURITY_POLICY, "list", SECURITY_LIST, 0},
    {SECURITY_POLICY, "alter", SECURITY_SET, 2},    {SECURITY_POLICY, "delete", SECURITY_DELETE, 1},
};

bool security_parse_command(struct arena *arena, const char *line, struct security_command *out,
                            struct err_text *text)
{
    static bool (*const parsers[SECURITY_KINDS])(const struct parser *) = {
        parse_user, parse_acl, parse_quota, parse_policy};
    char *words[COMMANDS_MAX_WORDS] = {NULL};
    char *rest = arena_strdup(arena, line);
    const char *noun = strsep(&rest, " ");
    struct parser p = {arena, out, text, rest == NULL ? "" : strsep(&rest, " "), words, 0};
    while (rest != NULL && p.count < COMMANDS_MAX_WORDS) {
        words[p.count++] = strsep(&rest, " ");
    }
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        if (strcmp(noun, security_kinds[forms[i].kind].command) == 0 &&
            strcmp(p.verb, forms[i].word) == 0 && p.count >= forms[i].min_arguments &&
            rest == NULL) {
            *out = (struct security_command){.kind = forms[i].kind, .verb = forms[i].verb};
            return parsers[out->kind](&p);
        }
    }
    *out = (struct security_command){0};
    return ERR_FAIL(text, false, "%.200s: expected a user, acl or quota command with its arguments",
                    line);
}

static bool selects_acl(struct acl filter, const struct acl_groups *groups, const struct acl *acl,
                        bool indirectly)
{
    if (indirectly) {
        filter.pattern_type = ACL_MATCH;
        if (strcmp(acl->principal, SECURITY_EVERYONE) == 0 ||
            acl_groups_match(groups, acl->principal)) {
            filter.principal = NULL;
        }
        if (acl_covers_operation(acl, (enum acl_operation)filter.operation)) {
            filter.operation = ACL_ANY;
        }
    }
    return acl_filter_matches(&filter, acl);
}

static bool selects_quota(const struct security_entry *filter, const struct security_entry *e,
                          bool indirectly)
{
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *wanted = filter->entity[i];
        const char *name = e->entity[i];
        bool same = wanted == NULL || name == NULL ? wanted == name : strcmp(wanted, name) == 0;
        bool covers = wanted == NULL || str_equal(name, "*");
        if (!same && !(indirectly && covers)) {
            return false;
        }
    }
    return filter->quota == NULL || strcmp(filter->quota, e->quota) == 0;
}

bool security_command_selects(const struct security_command *c, const struct security_entry *e)
{
    bool selected = false;
    for (int i = 0; i < c->entries.count && !selected; i++) {
        const struct security_entry *filter = &c->entries.items[i];
        if (c->kind == SECURITY_ACL) {
            selected = selects_acl(filter->acl, c->groups, &e->acl, c->verb == SECURITY_LIST);
        } else if (c->kind == SECURITY_QUOTA) {
            selected = selects_quota(filter, e, c->verb == SECURITY_LIST);
        } else if (c->kind == SECURITY_POLICY) {
            selected = c->verb == SECURITY_LIST
                           ? filter->prefix == NULL || starts_with(filter->prefix, e->prefix) ||
                                 starts_with(e->prefix, filter->prefix)
                           : str_equal(filter->prefix, e->prefix) &&
                                 (filter->quota == NULL || str_equal(filter->quota, e->quota));
        } else {
            selected = filter->mechanism == e->mechanism &&
                       (filter->principal == NULL || strcmp(filter->principal, e->principal) == 0);
        }
    }
    return selected;
}
