#include "common/wire/mirror.h"
#include "console/features/manifest/manifest.h"

#include <fnmatch.h>

#include "console/core/engine/action_ops.h"
#include "console/features/manifest/yaml_reader.h"
#include "console/features/security/security.h"

enum { MAX_MEMORY_BYTES = 256 << 20 };

const char *const manifest_sections[MANIFEST_SECTIONS] = {[SECURITY_ACL] = "acls",
                                                          [SECURITY_QUOTA] = "quotas",
                                                          [SECURITY_POLICY] = "policies",
                                                          [MANIFEST_TOPICS] = "topics",
                                                          [MANIFEST_DEFAULTS] = "defaults"};

/* Kafka refuses two topics whose names differ only in '.' and '_', so they compare as equal. */
static int compare_topics(const void *left, const void *right)
{
    const char *a = ((const struct manifest_topic *)left)->name;
    const char *b = ((const struct manifest_topic *)right)->name;
    for (;; a++, b++) {
        int order = (*a == '_' ? '.' : *a) - (*b == '_' ? '.' : *b);
        if (order != 0 || *a == '\0') {
            return order;
        }
    }
}

DEFINE_ORDER(compare_entries, struct manifest_entry, strcmp(a->entry.name, b->entry.name));

static struct manifest_count read_count(struct yaml_reader *r, struct yaml_member m, int32_t max)
{
    struct err_text why;
    struct manifest_count count = {-1, m.line};
    const char *word = yaml_reader_text(r, m, NULL);
    if (word != NULL &&
        action_parse_number(word, "a number", 1, max, &count.value, &why) != ERR_NONE) {
        yaml_reader_fail(r, m.line, "%s: %s", m.key, why.text);
    }
    return count;
}

static struct manifest_config read_config(struct yaml_reader *r, struct yaml_member m)
{
    struct err_text why;
    struct manifest_config c = {{arena_strdup(r->arena, m.key), NULL}, m.line};
    if (str_equal(m.key, MIRROR_SOURCE_SETTING)) {
        yaml_reader_fail(r, m.line,
                         "a file can neither set nor remove " MIRROR_SOURCE_SETTING
                         "; use `barnabas mirror run`, `promote` or `failover`");
    }
    if (yaml_reader_is_null(m)) {
        return c;
    }
    /* Brokers ignore white space around a value, and report the value without it. */
    const char *value = yaml_reader_join(r, m);
    value += strspn(value, " \t\r\n");
    int size = (int)strlen(value);
    while (size > 0 && isspace((unsigned char)value[size - 1])) {
        size--;
    }
    c.change.value = arena_printf(r->arena, "%.*s", size, value);
    if (!config_list_convert_unit(&c.change, r->arena, &why)) {
        yaml_reader_fail(r, m.line, "%s", why.text);
    }
    return c;
}

static void read_configs(struct yaml_reader *r, const yaml_node_t *node, struct manifest_topic *t)
{
    struct yaml_mapping configs;
    yaml_reader_mapping(r, node, NULL, &configs);
    t->configs = arena_array(r->arena, (size_t)configs.count + 1, sizeof *t->configs);
    for (int i = 0; i < configs.count; i++) {
        t->configs[t->config_count++] = read_config(r, configs.members[i]);
    }
}

static void read_topic(struct yaml_reader *r, const yaml_node_t *node, struct manifest_topic *t)
{
    struct yaml_mapping m;
    yaml_reader_mapping(r, node, "name partitions replication_factor configs state", &m);
    t->line = m.line;
    t->name = yaml_reader_text(r, yaml_reader_require(r, &m, "name"), "");
    t->partitions = read_count(r, yaml_reader_find(&m, "partitions"), ACTION_MAX_PARTITIONS);
    t->replicas = read_count(r, yaml_reader_find(&m, "replication_factor"), INT16_MAX);
    struct yaml_member configs = yaml_reader_find(&m, "configs");
    read_configs(r, yaml_reader_is_empty(configs) ? NULL : configs.value, t);
    struct yaml_member state = yaml_reader_find(&m, "state");
    t->is_absent = str_equal(yaml_reader_text(r, state, NULL), "absent");
    if (t->is_absent && m.count > 2) {
        yaml_reader_fail(r, state.line, "an absent topic has only a name; remove its other keys");
    } else if (t->is_absent && strpbrk(t->name, "*?[, ") != NULL) {
        yaml_reader_fail(r, state.line, "an absent topic needs its exact name; list each topic");
    } else if (!t->is_absent && !str_equal(yaml_reader_text(r, state, "present"), "present")) {
        yaml_reader_fail(r, state.line, "state: expected present or absent");
    }
}

/* Parses the values of an ACL or a quota as the arguments of a command, whose syntax they share. */
static struct security_list parse_words(struct yaml_reader *r, int line, enum security_kind kind,
                                        const char *const words[], int count)
{
    struct security_command c;
    struct err_text why;
    /* Unlike `acl create`, a filter accepts the ineffective ACLs that an export may contain. */
    enum security_verb verb = kind == SECURITY_ACL ? SECURITY_DELETE : SECURITY_SET;
    if (security_parse_arguments(r->arena, kind, verb, words, count, &c, &why)) {
        return c.entries;
    }
    yaml_reader_fail(r, line, "%s", why.text);
    return (struct security_list){0};
}

static void add_entry(struct yaml_reader *r, struct bytes *entries, struct manifest_entry e)
{
    if (r->arena->used_bytes + entries->size > MAX_MEMORY_BYTES) {
        yaml_reader_fail(r, e.line, "the file has too many ACLs and quotas; split it");
    }
    if (!r->failed) {
        security_name_entry(r->arena, &e.entry);
        bytes_append(entries, &e, sizeof e);
    }
}

static void read_acl(struct yaml_reader *r, const yaml_node_t *node, struct bytes *entries)
{
    struct yaml_mapping m;
    yaml_reader_mapping(r, node, "principal resource operations permission host", &m);
    struct yaml_member list = yaml_reader_require(r, &m, "operations");
    struct yaml_member resource = yaml_reader_require(r, &m, "resource");
    struct yaml_member permission = yaml_reader_find(&m, "permission");
    const char *principal = yaml_reader_text(r, yaml_reader_require(r, &m, "principal"), "");
    const char *host = yaml_reader_text(r, yaml_reader_find(&m, "host"), "*");
    bool allows = strcasecmp(yaml_reader_text(r, permission, "allow"), "allow") == 0;
    if (!allows && strcasecmp(yaml_reader_text(r, permission, ""), "deny") != 0) {
        yaml_reader_fail(r, permission.line, "permission: expected allow or deny");
    }
    const char *operations = yaml_reader_join(r, list);
    /* The resource is first parsed alone, so that an error has the right line. */
    const char *words[] = {"*", yaml_reader_text(r, resource, ""), operations};
    struct security_list acls = parse_words(r, resource.line, SECURITY_ACL, words, 2);
    if (acls.count > 0 && acls.items[0].acl.resource_name == NULL) {
        yaml_reader_fail(r, resource.line, "expected a resource, such as topic:orders or cluster");
    }
    acls = parse_words(r, list.line, SECURITY_ACL, words, operations[0] == '\0' ? 2 : 3);
    for (int i = 0; !r->failed && i < acls.count; i++) {
        struct security_entry e = acls.items[i];
        e.value = SECURITY_ACL_VALUE;
        e.acl.principal = principal;
        e.acl.host = host;
        e.acl.permission_type = allows ? ACL_ALLOW : ACL_DENY;
        if (e.acl.operation == ACL_ANY) {
            yaml_reader_fail(r, list.line, "expected operations, such as [Read, Describe]");
        } else if (acl_validate(&e.acl) != NULL) {
            yaml_reader_fail(r, m.line, "%s", acl_validate(&e.acl));
        }
        add_entry(r, entries, (struct manifest_entry){e, m.line});
    }
}

static void read_quotas(struct yaml_reader *r, const yaml_node_t *node, struct bytes *entries)
{
    struct yaml_mapping m;
    struct yaml_mapping limits;
    struct security_entry e = {.kind = SECURITY_QUOTA};
    yaml_reader_mapping(r, node, "user client ip limits", &m);
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = yaml_reader_text(r, yaml_reader_find(&m, quota_entities[i].word), NULL);
        name = name != NULL && i == QUOTA_USER ? security_user_name(name) : name;
        e.entity[i] = name == NULL || strcmp(name, "*") == 0
                          ? name
                          : security_escape(r->arena, security_unescape(r->arena, name));
    }
    bool per_ip = e.entity[QUOTA_IP] != NULL;
    if (per_ip == (e.entity[QUOTA_USER] != NULL || e.entity[QUOTA_CLIENT] != NULL)) {
        yaml_reader_fail(r, m.line, "expected a user, a client, both, or an ip");
    }
    yaml_reader_mapping(r, yaml_reader_require(r, &m, "limits").value, NULL, &limits);
    FOR_EACH(l, limits.members, limits.count) {
        const char *limit = arena_printf(r->arena, "%s=%s", l->key, yaml_reader_text(r, *l, ""));
        const char *words[] = {per_ip ? "ip=*" : "user=*", limit};
        struct security_list parsed = parse_words(r, l->line, SECURITY_QUOTA, words, 2);
        if (parsed.count > 0) {
            e.quota = parsed.items[0].quota;
            e.value = parsed.items[0].value;
            add_entry(r, entries, (struct manifest_entry){e, l->line});
        }
    }
}

static void read_policy(struct yaml_reader *r, const yaml_node_t *node, struct bytes *entries)
{
    struct yaml_mapping m;
    struct yaml_mapping rules;
    yaml_reader_mapping(r, node, "prefix rules", &m);
    const char *prefix = yaml_reader_text(r, yaml_reader_require(r, &m, "prefix"), "");
    yaml_reader_mapping(r, yaml_reader_require(r, &m, "rules").value, NULL, &rules);
    FOR_EACH(rule, rules.members, rules.count) {
        const char *words[] = {
            prefix[0] == '\0' ? "*" : prefix,
            arena_printf(r->arena, "%s=%s", rule->key, yaml_reader_join(r, *rule))};
        struct security_list parsed = parse_words(r, rule->line, SECURITY_POLICY, words, 2);
        if (parsed.count > 0) {
            add_entry(r, entries, (struct manifest_entry){parsed.items[0], rule->line});
        }
    }
}

void manifest_sort_topics(struct manifest *m)
{
    qsort(m->topics, (size_t)m->topic_count, sizeof *m->topics, compare_topics);
}

static void sort_and_reject_duplicates(struct yaml_reader *r, struct manifest *m)
{
    manifest_sort_topics(m);
    qsort(m->entries, (size_t)m->entry_count, sizeof *m->entries, compare_entries);
    for (const struct manifest_topic *t = m->topics + 1; t < m->topics + m->topic_count; t++) {
        if (compare_topics(t - 1, t) == 0) {
            yaml_reader_fail(
                r, MAX(t[-1].line, t->line), "duplicate topic %.249s%s; see line %d", t->name,
                strcmp(t[-1].name, t->name) == 0 ? "" : " (Kafka treats '.' and '_' alike)",
                MIN(t[-1].line, t->line));
        }
    }
    for (const struct manifest_entry *e = m->entries + 1; e < m->entries + m->entry_count; e++) {
        if (compare_entries(e - 1, e) == 0) {
            yaml_reader_fail(r, MAX(e[-1].line, e->line), "duplicate %.300s; see line %d",
                             e->entry.name, MIN(e[-1].line, e->line));
        }
    }
}

static void reject_excluded(struct yaml_reader *r, const struct manifest *m, int section,
                            const char *name, int line)
{
    const struct manifest_exclusion *x =
        r->failed ? NULL : manifest_find_exclusion(m, section, name);
    if (x != NULL) {
        yaml_reader_fail(r, line,
                         "%.249s is listed, but line %d excludes it; remove one of the two", name,
                         x->line);
    }
}

/* Runs after the other sections, which must not contradict the patterns. */
static void read_exclusions(struct yaml_reader *r, const yaml_node_t *node, struct manifest *m)
{
    struct yaml_mapping lists;
    yaml_reader_mapping(r, node, "topics defaults acls quotas policies", &lists);
    FOR_EACH(list, lists.members, lists.count) {
        int section = FIND_INDEX(i, MANIFEST_SECTIONS, str_equal(manifest_sections[i], list->key));
        for (int i = 0; i < yaml_reader_length(r, *list); i++) {
            struct yaml_member item = yaml_reader_item(r, *list, i);
            const char *pattern = yaml_reader_text(r, item, "");
            if (m->exclusion_count == MANIFEST_MAX_EXCLUSIONS || strlen(pattern) >= TEXT_MAX) {
                yaml_reader_fail(r, item.line,
                                 "exclude: at most %d patterns of %d bytes are allowed",
                                 MANIFEST_MAX_EXCLUSIONS, TEXT_MAX - 1);
                return;
            }
            /* A regular expression would match nothing, and so protect nothing. */
            if (section == MANIFEST_TOPICS &&
                (pattern[0] == '^' || strpbrk(pattern, "$|(+{, ") != NULL)) {
                yaml_reader_fail(r, item.line,
                                 "exclude: expected a name with the wildcards *, ? or [...]");
            }
            m->exclusions[m->exclusion_count++] =
                (struct manifest_exclusion){section, pattern, item.line};
        }
    }
    FOR_EACH(t, m->topics, m->topic_count) {
        reject_excluded(r, m, MANIFEST_TOPICS, t->name, t->line);
    }
    FOR_EACH(c, m->defaults.configs, m->defaults.config_count) {
        reject_excluded(r, m, MANIFEST_DEFAULTS, c->change.key, c->line);
    }
    FOR_EACH(e, m->entries, m->entry_count) {
        reject_excluded(r, m, (int)e->entry.kind, manifest_entry_subject(&e->entry), e->line);
    }
}

bool manifest_read(struct manifest *out, struct arena *arena, const char *path,
                   struct err_text *text)
{
    struct yaml_reader r = {.path = path, .arena = arena, .text = text};
    struct yaml_mapping root;
    LOCAL_BYTES(entries);
    yaml_reader_mapping(&r, yaml_reader_open(&r),
                        "topics acls quotas policies defaults exclude prefix incomplete", &root);
    struct yaml_member topics = yaml_reader_find(&root, "topics");
    struct yaml_member acls = yaml_reader_find(&root, "acls");
    struct yaml_member quotas = yaml_reader_find(&root, "quotas");
    struct yaml_member policies = yaml_reader_find(&root, "policies");
    *out = (struct manifest){.path = arena_strdup(arena, path),
                             .prefix = yaml_reader_text(&r, yaml_reader_find(&root, "prefix"), ""),
                             .incomplete_line = yaml_reader_find(&root, "incomplete").line,
                             .topics_line = topics.line,
                             .security_lines = {[SECURITY_ACL] = acls.line,
                                                [SECURITY_QUOTA] = quotas.line,
                                                [SECURITY_POLICY] = policies.line}};
    out->topics =
        arena_array(arena, (size_t)yaml_reader_length(&r, topics) + 1, sizeof *out->topics);
    for (int i = 0; i < yaml_reader_length(&r, topics); i++) {
        read_topic(&r, yaml_reader_item(&r, topics, i).value, &out->topics[out->topic_count++]);
    }
    for (int i = 0; i < yaml_reader_length(&r, acls); i++) {
        read_acl(&r, yaml_reader_item(&r, acls, i).value, &entries);
    }
    for (int i = 0; i < yaml_reader_length(&r, quotas); i++) {
        read_quotas(&r, yaml_reader_item(&r, quotas, i).value, &entries);
    }
    for (int i = 0; i < yaml_reader_length(&r, policies); i++) {
        read_policy(&r, yaml_reader_item(&r, policies, i).value, &entries);
    }
    out->entry_count = (int)(entries.size / sizeof *out->entries);
    out->entries = entries.size == 0 ? arena_alloc(arena, sizeof *out->entries)
                                     : arena_dup(arena, entries.data, entries.size);
    struct yaml_member defaults = yaml_reader_find(&root, "defaults");
    out->defaults = (struct manifest_topic){.name = "", .line = defaults.line};
    read_configs(&r, defaults.value, &out->defaults);
    read_exclusions(&r, yaml_reader_find(&root, "exclude").value, out);
    sort_and_reject_duplicates(&r, out);
    yaml_reader_close(&r);
    return !r.failed;
}

const struct manifest_exclusion *manifest_find_exclusion(const struct manifest *m, int section,
                                                         const char *name)
{
    return ARRAY_FIND(x, m->exclusions, m->exclusion_count,
                      x->section == section && fnmatch(x->pattern, name, 0) == 0);
}

bool manifest_nearly_excludes(const struct manifest *m, const char *topic)
{
    FOR_EACH(x, m->exclusions, m->exclusion_count) {
        char *pattern = TEXT_FORMAT("%s", x->pattern);
        for (char *dot = pattern; (dot = strstr(dot, ".*")) != NULL;) {
            *dot = '*';
        }
        if (x->section == MANIFEST_TOPICS && fnmatch(pattern, topic, 0) == 0) {
            return true;
        }
    }
    return false;
}

const struct manifest_topic *manifest_find_topic(const struct manifest *m, const char *name)
{
    struct manifest_topic key = {.name = name};
    return bsearch(&key, m->topics, (size_t)m->topic_count, sizeof key, compare_topics);
}

bool manifest_has_entry(const struct manifest *m, const struct security_entry *e)
{
    struct manifest_entry key = {.entry = *e};
    return bsearch(&key, m->entries, (size_t)m->entry_count, sizeof key, compare_entries) != NULL;
}

const char *manifest_entry_subject(const struct security_entry *e)
{
    const char *name = e->entity[e->entity[QUOTA_USER] != NULL ? QUOTA_USER : QUOTA_CLIENT];
    if (e->kind == SECURITY_ACL && e->acl.resource_type != ACL_CLUSTER) {
        name = e->acl.resource_name;
    } else if (e->kind == SECURITY_POLICY) {
        name = e->prefix;
    }
    return text_or(name, "");
}

bool manifest_ignores_config(const struct model_setting *s)
{
    return str_equal(s->name, "clock.confirmed.time.ms") ||
           str_equal(s->name, MIRROR_SOURCE_SETTING) ||
           (strstr(s->name, ".replication.throttled.replicas") != NULL && s->value != NULL &&
            strchr(s->value, ':') != NULL);
}
