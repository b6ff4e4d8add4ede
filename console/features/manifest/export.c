#include "console/features/manifest/export.h"

#include <yaml.h>

#include "common/wire/stored_rows.h"
#include "console/base/json_strings.h"
#include "console/features/manifest/manifest.h"
#include "console/features/security/security.h"

static void set_text(json_t *object, const char *key, const char *text)
{
    json_object_set_new(object, key, json_text_encode(text));
}

/* Returns the member `key`, which becomes the result of `create` if it is absent. */
static json_t *ensure_member(json_t *object, const char *key, json_t *(*create)(void))
{
    if (json_object_get(object, key) == NULL) {
        json_object_set_new(object, key, create());
    }
    return json_object_get(object, key);
}

static void add_gap(json_t *gaps, const struct model_topic *t, const char *what, const char *why)
{
    char *text = TEXT_FORMAT("topic %s: %s %s", t->name, what, why);
    json_array_append_new(gaps, json_text_encode(text));
}

static json_t *encode_topic(const struct model_topic *t, json_t *gaps)
{
    json_t *o = json_object();
    set_text(o, "name", t->name);
    if (t->partition_count == 0) {
        add_gap(gaps, t, "its partitions", "could not be read");
        return o;
    }
    int factor = model_replication_factor(t->partitions);
    for (int i = 1; i < t->partition_count; i++) {
        factor = model_replication_factor(&t->partitions[i]) == factor ? factor : 0;
    }
    json_object_set_new(o, "partitions", json_integer(t->partition_count));
    if (factor > 0) {
        json_object_set_new(o, "replication_factor", json_integer(factor));
    } else {
        add_gap(gaps, t, "its partitions",
                t->partitions[0].replica_count == 0 ? "list no replicas"
                                                    : "have different replication factors");
    }
    if (t->overrides == NULL) {
        add_gap(gaps, t, "its configs",
                t->min_insync == MODEL_DENIED ? "require DescribeConfigs" : "could not be read");
    }
    for (int i = 0; t->overrides != NULL && i < t->overrides->count; i++) {
        const struct model_setting *s = &t->overrides->settings[i];
        if (s->value == NULL) {
            add_gap(gaps, t, s->name, "is sensitive");
        } else if (!manifest_ignores_config(s)) {
            set_text(ensure_member(o, "configs", json_object), s->name, s->value);
        }
    }
    return o;
}

/* Encodes an ACL without its operation, a quota's entity or a policy's prefix. */
static json_t *encode_subject(const struct security_entry *e)
{
    LOCAL_ARENA(arena);
    json_t *o = json_object();
    if (e->kind == SECURITY_ACL) {
        set_text(o, "principal", e->acl.principal);
        set_text(o, "resource", security_resource_word(&arena, &e->acl));
        set_text(o, "permission", security_permission_word(e->acl.permission_type));
        set_text(o, "host", e->acl.host);
    } else if (e->kind == SECURITY_POLICY) {
        set_text(o, "prefix", e->prefix);
    }
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (e->entity[i] != NULL) {
            set_text(o, quota_entities[i].word, e->entity[i]);
        }
    }
    return o;
}

/* Returns why `cluster apply` would refuse an entry, and with it the whole file, or NULL. */
static const char *find_objection(const struct security_entry *e)
{
    if (e->kind != SECURITY_QUOTA) {
        return e->kind == SECURITY_ACL ? acl_validate(&e->acl) : NULL;
    }
    bool per_ip = e->entity[QUOTA_IP] != NULL;
    if (per_ip == (e->entity[QUOTA_USER] != NULL || e->entity[QUOTA_CLIENT] != NULL)) {
        return "Kafka has no such entity";
    }
    LOCAL_ARENA(arena);
    struct security_command parsed;
    const char *line =
        arena_printf(&arena, "quota alter %s=* %s=%s", per_ip ? "ip" : "user", e->quota, e->value);
    return security_parse_command(&arena, line, &parsed, NULL) ? NULL : "Kafka has no such limit";
}

static void add_omission(json_t *gaps, const struct security_entry *e, const char *why)
{
    bool is_quota = e->kind == SECURITY_QUOTA;
    char *text = TEXT_FORMAT("%s%s%s is left out: %s", e->name, is_quota ? "=" : "",
                             is_quota ? e->value : "", why);
    json_array_append_new(gaps, json_text_encode(text));
}

/* Consecutive entries with the same subject share one item. */
static json_t *encode_entries(struct security_list entries, const char *prefix, json_t *gaps)
{
    json_t *list = json_array();
    json_t *previous = NULL;
    FOR_EACH_ITEM(e, entries) {
        if (!starts_with(manifest_entry_subject(e), prefix)) {
            continue;
        }
        const char *objection = find_objection(e);
        if (objection != NULL) {
            add_omission(gaps, e, objection);
            continue;
        }
        json_t *subject = encode_subject(e);
        if (!json_equal(subject, previous)) {
            json_array_append_new(list, json_copy(subject));
        }
        json_decref(previous);
        previous = subject;
        json_t *item = json_array_get(list, json_array_size(list) - 1);
        if (e->kind == SECURITY_ACL) {
            json_array_append_new(ensure_member(item, "operations", json_array),
                                  json_string(acl_operation_name(e->acl.operation)));
        } else {
            set_text(
                ensure_member(item, e->kind == SECURITY_QUOTA ? "limits" : "rules", json_object),
                e->quota, e->value);
        }
    }
    json_decref(previous);
    return list;
}

/* Every broker reports the cluster's defaults, and none reveals a sensitive one. */
static void add_defaults(json_t *root, const struct model *m, json_t *gaps)
{
    const struct model_settings *broker = ARRAY_FIND(
        s, m->settings, m->settings_count, s->broker != MODEL_NO_BROKER && s->read_ms != 0);
    if (broker == NULL) {
        json_array_append_new(
            gaps,
            json_string("the cluster's defaults could not be read; they require DescribeConfigs"));
        return;
    }
    json_t *defaults = ensure_member(root, "defaults", json_object);
    FOR_EACH(s, broker->settings, broker->count) {
        if (s->cluster_value != NULL && !s->sensitive && !s->read_only &&
            !manifest_ignores_config(s)) {
            set_text(defaults, s->name, s->cluster_value);
        }
    }
}

static void add_section(json_t *root, const struct model *m, enum security_kind kind,
                        const char *prefix, json_t *gaps)
{
    char why[TEXT_MAX];
    if (m->parts[security_kinds[kind].part].state != MODEL_READ) {
        if (security_unavailable(m, kind, why) == NULL) {
            text_add(why, "%ss could not be read in time", security_kinds[kind].noun);
        }
        json_array_append_new(gaps, json_text_encode(why));
    } else if (kind != SECURITY_ACL || !m->security.no_authorizer) {
        json_object_set_new(root, manifest_sections[kind],
                            encode_entries(m->security.entries[kind], prefix, gaps));
    }
}

bool export_parse_sections(const char *list, unsigned *sections, struct err_text *text)
{
    LOCAL_ARENA(arena);
    *sections = list == NULL ? ~0u : 0;
    for (char *rest = arena_strdup_or_null(&arena, list); rest != NULL;) {
        const char *name = strsep(&rest, ",");
        int section = FIND_INDEX(i, MANIFEST_SECTIONS, str_equal(manifest_sections[i], name));
        if (section < 0) {
            return ERR_FAIL(text, false,
                            "--only %.200s: expected defaults, topics, acls, quotas or policies, "
                            "separated by commas",
                            list);
        }
        *sections |= 1u << section;
    }
    return true;
}

json_t *export_manifest(const struct model *m, unsigned sections, const char *prefix,
                        const char *known_gap)
{
    json_t *root = json_object();
    json_t *gaps = ensure_member(root, "incomplete", json_array);
    if (known_gap != NULL) {
        json_array_append_new(gaps, json_text_encode(known_gap));
    }
    if (prefix[0] != '\0') {
        set_text(root, "prefix", prefix);
    } else if (sections & 1u << MANIFEST_DEFAULTS) {
        add_defaults(root, m, gaps);
    }
    json_t *topics =
        sections & 1u << MANIFEST_TOPICS ? ensure_member(root, "topics", json_array) : NULL;
    for (int i = 0; topics != NULL && i < m->topic_count; i++) {
        if (!m->topics[i].internal && starts_with(m->topics[i].name, prefix)) {
            json_array_append_new(topics, encode_topic(&m->topics[i], gaps));
        }
    }
    if (sections & 1u << SECURITY_ACL) {
        add_section(root, m, SECURITY_ACL, prefix, gaps);
    }
    if (sections & 1u << SECURITY_QUOTA) {
        add_section(root, m, SECURITY_QUOTA, prefix, gaps);
    }
    FOR_EACH(table, stored_table_defs, STORED_TABLE_COUNT) {
        int kind = FIND_INDEX(i, SECURITY_KINDS, str_equal(manifest_sections[i], table->name));
        ASSERT(kind >= 0 || !table->is_exported);
        /* Apache Kafka has no stored tables, so their absence is not a gap. */
        if (table->is_exported && (sections & 1u << kind) &&
            !m->parts[security_kinds[kind].part].is_unsupported) {
            add_section(root, m, (enum security_kind)kind, prefix, gaps);
        }
    }
    /* Without this key, the file also suits a cluster of Apache Kafka. */
    if (json_array_size(json_object_get(root, "policies")) == 0) {
        json_object_del(root, "policies");
    }
    if (json_array_size(gaps) == 0) {
        json_object_del(root, "incomplete");
    }
    return root;
}

/* libyaml quotes what the syntax requires, but not text that other tools would take for a number,
 * a date, a Boolean or null. */
static int add_string(yaml_document_t *document, const char *text, size_t size)
{
    static const char *const typed[] = {"y",   "n",    "yes",   "no",  "on",
                                        "off", "true", "false", "null"};
    bool is_plain = isalpha((unsigned char)text[0]) &&
                    ARRAY_ALL(item, typed, ARRAY_LENGTH(typed), strcasecmp(text, *item) != 0);
    /* libyaml copies the text, but version 0.2.2 does not declare it const. */
    return yaml_document_add_scalar(document, NULL, (yaml_char_t *)(uintptr_t)text, (int)size,
                                    is_plain ? YAML_ANY_SCALAR_STYLE
                                             : YAML_DOUBLE_QUOTED_SCALAR_STYLE);
}

/* Adds the value of `key` to the document, and returns the id of its node. */
static int add_node(yaml_document_t *document, const char *key, json_t *value)
{
    if (json_is_string(value)) {
        return add_string(document, json_string_value(value), json_string_length(value));
    }
    if (json_is_integer(value)) {
        char *digits = TEXT_FORMAT("%lld", json_integer_value(value));
        return yaml_document_add_scalar(document, NULL, (yaml_char_t *)digits, -1,
                                        YAML_PLAIN_SCALAR_STYLE);
    }
    if (json_is_array(value)) {
        bool is_short = strcmp(key, "operations") == 0;
        int list = yaml_document_add_sequence(
            document, NULL, is_short ? YAML_FLOW_SEQUENCE_STYLE : YAML_BLOCK_SEQUENCE_STYLE);
        for (size_t i = 0; i < json_array_size(value); i++) {
            int item = add_node(document, key, json_array_get(value, i));
            yaml_document_append_sequence_item(document, list, item);
        }
        return list;
    }
    int mapping = yaml_document_add_mapping(document, NULL, YAML_BLOCK_MAPPING_STYLE);
    JSON_FOR_EACH_KEY(name, value) {
        int member = add_node(document, name, json_object_get(value, name));
        yaml_document_append_mapping_pair(document, mapping,
                                          add_string(document, name, strlen(name)), member);
    }
    return mapping;
}

bool export_print_yaml(json_t *manifest, FILE *to)
{
    yaml_document_t document;
    yaml_emitter_t emitter;
    bool initialized = yaml_document_initialize(&document, NULL, NULL, NULL, 1, 1) &&
                       yaml_emitter_initialize(&emitter);
    ASSERT(initialized);
    add_node(&document, "", manifest);
    yaml_emitter_set_output_file(&emitter, to);
    yaml_emitter_set_width(&emitter, -1);
    /* Dumping frees the document, even if it fails. */
    bool written = yaml_emitter_dump(&emitter, &document) && yaml_emitter_close(&emitter);
    yaml_emitter_delete(&emitter);
    return written;
}
