#include "console/features/backups/catalog.h"

#include <fnmatch.h>

#include "common/wire/backup.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/reflection.h"
#include "common/wire/stored_rows.h"
#include "console/base/time_format.h"
#include "console/core/snapshot/security_names.h"

enum { MAX_CATALOG_BYTES = 512 << 20 };

#define CATALOG_ADD(c, array, ...) (*PUSH_ITEM((c)->arena, array) = (__VA_ARGS__))

static void collect_security(struct catalog *c, const struct describe_backup_response *page)
{
    FOR_EACH_ITEM(from, page->acls) {
        struct security_entry e = {SECURITY_ACL, .value = SECURITY_ACL_VALUE};
        e.acl = (struct acl){.resource_type = from->resource_type,
                             .pattern_type = from->pattern_type,
                             .resource_name = from->resource_name.data,
                             .principal = from->principal.data,
                             .host = from->host.data,
                             .operation = from->operation,
                             .permission_type = from->permission_type};
        security_name_entry(c->arena, &e);
        CATALOG_ADD(c, c->entries, e);
    }
    FOR_EACH_ITEM(from, page->quotas) {
        struct security_entry e = {SECURITY_QUOTA,
                                   .value = security_quota_value(c->arena, from->value),
                                   .quota = from->key.data};
        FOR_EACH_ITEM(part, from->entity) {
            security_set_entity(c->arena, &e, part->entity_type.data, part->entity_name.data);
        }
        security_name_entry(c->arena, &e);
        CATALOG_ADD(c, c->entries, e);
    }
}

static void collect_policy(struct catalog *c, char *key, const char *text)
{
    struct stored_row row = stored_row_parse(STORED_POLICIES, key, text);
    struct stored_text value;
    struct security_entry e = {SECURITY_POLICY, .used = MODEL_NONE};
    e.value = stored_row_read(&row, c->arena, &value) ? wire_str_dup(c->arena, value.text) : NULL;
    e.prefix = strsep(&key, " ");
    e.quota = text_or(key, "");
    security_name_entry(c->arena, &e);
    CATALOG_ADD(c, c->entries, e);
}

static void collect_overrides(struct catalog *c, struct catalog_topic *t,
                              const struct describe_backup_response *page)
{
    t->transfer = (enum backup_transfer)page->transfer;
    t->overrides.count = 0;
    FOR_EACH_ITEM(override, page->overrides) {
        if (t->is.is_backed_up || !ARRAY_ANY(own, t->is.configs.items, t->is.configs.count,
                                             wire_str_equal(own->name, override->name))) {
            CATALOG_ADD(c, t->overrides, *override);
        }
    }
}

static void collect_settings(struct catalog *c, const struct describe_backup_response *page)
{
    c->default_access = (enum backup_access)page->default_access;
    for (int i = 0; c->request.section == BACKUP_TOPICS && i < page->topics.count; i++) {
        collect_overrides(c, &c->topics.items[c->topics.count - 1 - i], page);
    }
    if (c->request.section == BACKUP_PARTITIONS) {
        collect_overrides(c, &c->topics.items[c->current_topic], page);
    }
    FOR_EACH_ITEM(row, page->rows) {
        char *key = wire_str_dup(c->arena, row->key);
        if (wire_str_is(row->table, stored_table_defs[STORED_BLOCKED_PRINCIPALS].name)) {
            CATALOG_ADD(c, c->blocked, key);
        } else if (wire_str_is(row->table, stored_table_defs[STORED_POLICIES].name)) {
            collect_policy(c, key, row->text.data);
        }
    }
    FOR_EACH_ITEM(config, page->dynamic_defaults) {
        CATALOG_ADD(c, c->defaults, *config);
    }
}

static void collect_page(struct catalog *c, const struct describe_backup_response *page)
{
    int section = c->request.section;
    c->key_prefix = page->key_prefix.data;
    FOR_EACH(from, page->clusters.items, section == BACKUP_CLUSTERS ? page->clusters.count : 0) {
        CATALOG_ADD(c, c->clusters, *from);
    }
    FOR_EACH(from, page->topics.items, section == BACKUP_TOPICS ? page->topics.count : 0) {
        CATALOG_ADD(c, c->topics, (struct catalog_topic){from->name.data, .is = *from});
    }
    for (int i = 0; section == BACKUP_PARTITIONS && i < page->partitions.count; i++) {
        struct catalog_topic *t = &c->topics.items[c->current_topic];
        struct catalog_partition p = {.is = page->partitions.items[i]};
        FOR_EACH_ITEM(problem, page->problems) {
            if (problem->partition == p.is.partition && p.problems.count < BACKUP_MAX_PROBLEMS) {
                CATALOG_ADD(c, p.problems, *problem);
            }
        }
        CATALOG_ADD(c, t->partitions, p);
    }
    FOR_EACH_ITEM(problem, page->problems) {
        /* Each section repeats the problems of the cluster's description. */
        if (section == BACKUP_TOPICS || section == BACKUP_CHECKPOINT) {
            CATALOG_ADD(c, c->problems, problem->message.data);
        }
    }
    FOR_EACH_ITEM(from, page->checkpoints) {
        c->checkpoint = *from;
    }
    collect_security(c, page);
    collect_settings(c, page);
}

char *catalog_format_cluster(const struct describe_backup_response_cluster *cluster,
                             char out[TEXT_MAX])
{
    text_add(out, "cluster %s, %s%s", TEXT_SAFE(cluster->cluster_id.data),
             cluster->time_ms < 0 ? "without an intact description" : "described at ",
             cluster->time_ms < 0 ? "" : time_format_local(cluster->time_ms, TEXT_BUFFER));
    return out;
}

/* The default is the only cluster, not counting this one if it has inherited the prefix. */
static void choose_source(struct catalog *c)
{
    char choices[TEXT_MAX] = "";
    int count = 0;
    FOR_EACH_ITEM(one, c->clusters) {
        text_add(choices, "; %s", catalog_format_cluster(one, TEXT_BUFFER));
        if (c->options.cluster_id != NULL ? wire_str_is(one->cluster_id, c->options.cluster_id)
            : c->selects_own_cluster      ? one->is_own
                                          : c->clusters.count == 1 || !one->is_own) {
            c->source = one;
            c->request.cluster_id = one->cluster_id;
            count++;
        }
    }
    if (c->clusters.count == 0) {
        err_set(&c->error,
                "the key prefix '%s' has no backup in this cluster's bucket or directory; give "
                "--source the lost cluster's exact rsm.config.key.prefix, or '' if it had none",
                c->key_prefix);
    } else if (count != 1) {
        err_set(&c->error, "give --source-cluster one of these ids:%s", choices + 1);
    }
}

/* Of the topics with one name, the live one or else the last to be deleted comes first. */
static int compare_catalog_topics(const void *left, const void *right)
{
    const struct catalog_topic *a = left;
    const struct catalog_topic *b = right;
    int order = strcmp(a->name, b->name);
    order = order != 0 ? order : COMPARE(a->is.deleted_ms != 0, b->is.deleted_ms != 0);
    order = order != 0 ? order : COMPARE(b->is.deleted_ms, a->is.deleted_ms);
    return order != 0 ? order : COMPARE(b->is.time_ms, a->is.time_ms);
}

static bool is_deleted_at(const struct catalog_topic *t, int64_t at_ms)
{
    return t->is.deleted_ms != 0 && (at_ms == 0 || t->is.deleted_ms <= at_ms);
}

/* A name means the topic that had it at the selected time, or else the last one that had it. */
static const struct catalog_topic *find_name_holder(const struct catalog *c,
                                                    const struct catalog_topic *t)
{
    while (t + 1 < c->topics.items + c->topics.count && strcmp(t[1].name, t->name) == 0 &&
           t[1].is.deleted_ms != 0 && !is_deleted_at(t + 1, c->options.at_ms)) {
        t++;
    }
    return t;
}

static void select_for_totals(struct catalog *c)
{
    int64_t count = ARRAY_SUM(int64_t, t, c->topics.items, c->topics.count,
                              t->is.is_backed_up ? t->is.partition_count : 0);
    c->request.skips_objects = true;
    FOR_EACH_MUTABLE(t, c->topics.items, c->topics.count) {
        t->is_selected = count <= CATALOG_SUMMED_PARTITIONS_MAX;
    }
}

static void select_catalog_topics(struct catalog *c)
{
    ARRAY_SORT(c->topics.items, c->topics.count, compare_catalog_topics);
    if (c->pattern_count == 0) {
        select_for_totals(c);
    }
    for (int i = 0; i < c->pattern_count; i++) {
        const char *word = c->patterns[i];
        const struct catalog_topic *holder = NULL;
        bool found = false;
        FOR_EACH_MUTABLE(t, c->topics.items, c->topics.count) {
            bool is_first = t == c->topics.items || strcmp(t[-1].name, t->name) != 0;
            holder = is_first ? find_name_holder(c, t) : holder;
            if (strcmp(word, uuid_format(&t->is.topic_id, TEXT_BUFFER)) == 0 ||
                (t == holder &&
                 (is_deleted_at(t, c->options.at_ms) ? strcmp(word, t->name)
                                                     : fnmatch(word, t->name, 0)) == 0)) {
                t->is_selected = found = true;
            }
        }
        if (!found) {
            err_set(&c->error, "the backup of %s, has no topic %s; see `barnabas backup list`",
                    catalog_format_cluster(c->source, TEXT_BUFFER), word);
        }
    }
}

bool catalog_has_settings(const struct catalog *c)
{
    return c->source->default_access != BACKUP_ACCESS_UNKNOWN;
}

/* A preview needs the ACLs and blocks even if they are not restored, to tell who gains access. */
static enum backup_section next_cluster_section(const struct catalog *c)
{
    const bool is_needed[BACKUP_SECTIONS] = {
        [BACKUP_ACLS] = c->options.with_acls || c->source->acl_count > 0,
        [BACKUP_QUOTAS] = c->options.with_quotas,
        [BACKUP_ROWS] = catalog_has_settings(c),
        [BACKUP_DYNAMIC_DEFAULTS] = catalog_has_settings(c) && c->options.with_defaults,
        [BACKUP_CHECKPOINT] = !c->options.skips_groups};
    int next = FIND_INDEX(i, BACKUP_SECTIONS, i > c->request.section && is_needed[i]);
    return c->previews_restore && next >= 0 ? (enum backup_section)next : BACKUP_SECTIONS;
}

/* Asks for the group offsets that fit what the selected partitions will contain. */
static void add_cuts(struct catalog *c)
{
    FOR_EACH_ITEM(t, c->topics) {
        FOR_EACH_MUTABLE(p, t->partitions.items, t->partitions.count) {
            struct describe_backup_request_cut cut = {.topic_id = t->is.topic_id};
            struct wire_value to = {.at = &cut, .type = &wire_struct_describe_backup_request_cut};
            struct wire_value from = {.at = &p->is,
                                      .type = &wire_struct_describe_backup_response_partition};
            wire_value_copy(to, from, c->arena);
            FOR_EACH_ITEM(problem, p->problems) {
                if (c->options.on_gap == RESTORE_GAP_KEEP_BEFORE && problem->start_offset >= 0) {
                    cut.stable_offset = MIN(cut.stable_offset, problem->start_offset);
                }
            }
            CATALOG_ADD(c, c->request.cuts, cut);
        }
    }
}

static enum backup_section next_section(struct catalog *c)
{
    if (c->request.section == BACKUP_CLUSTERS) {
        choose_source(c);
        return BACKUP_TOPICS;
    }
    if (c->request.section == BACKUP_TOPICS) {
        select_catalog_topics(c);
        c->current_topic = -1;
    }
    while (++c->current_topic < c->topics.count) {
        const struct catalog_topic *t = &c->topics.items[c->current_topic];
        if (t->is_selected && t->is.is_backed_up) {
            c->request.topic_id = t->is.topic_id;
            return BACKUP_PARTITIONS;
        }
    }
    return next_cluster_section(c);
}

bool catalog_advance(struct catalog *c, const struct admin_result *result)
{
    if (result == NULL) {
        c->request.key_prefix = wire_str(c->options.key_prefix);
        c->request.at_ms = c->options.at_ms;
        c->request.lists_points = c->options.lists_points;
        c->request.verify = c->options.verifies;
        c->request.with_defaults = c->options.with_defaults;
        c->checkpoint.limiting_cut = -1;
        return true;
    }
    if (!admin_check(result, &c->error)) {
        return false;
    }
    const struct describe_backup_response *page = admin_copy_response(result, c->arena);
    collect_page(c, page);
    c->request.cursor = page->next_cursor < 0 ? 0 : page->next_cursor;
    if (c->arena->used_bytes > MAX_CATALOG_BYTES) {
        err_set(&c->error, "the backup's description exceeds 512 MiB; select fewer topics");
    } else if (page->next_cursor < 0) {
        c->request.section = (int8_t)next_section(c);
    }
    if (c->request.section == BACKUP_CHECKPOINT) {
        add_cuts(c);
    }
    return c->error.text[0] == '\0' && c->request.section != BACKUP_SECTIONS;
}
