#include "console/features/backups/backup_list.h"

#include "console/client/admin/private_apis.h"
#include "console/core/app/output/list_options.h"
#include "console/core/term/column.h"
#include "console/features/backups/catalog.h"
#include "console/features/backups/facts.h"

struct backup_listing {
    struct catalog catalog; /* Its arena also holds the rows. */
    struct table table;
};

/* Returns false, with c->error, on failure. */
static bool read_catalog(const struct options *o, struct catalog *c)
{
    LOCAL_ADMIN(connection, &o->target, o->timeout_ms);
    struct admin admin = connection;
    for (bool continues = catalog_advance(c, NULL); continues;) {
        LOCAL_ARENA(page);
        admin.arena = &page;
        continues = catalog_advance(c, admin_describe_backup(admin, c->request));
        admin.timeout_ms = o->has_timeout ? o->timeout_ms : ADMIN_STORE_TIMEOUT_MS;
    }
    return c->error.text[0] == '\0';
}

static void add_topic_row(struct backup_listing *l, const struct catalog_topic *t)
{
    struct describe_backup_response_partition *sum = arena_alloc(l->catalog.arena, sizeof *sum);
    FOR_EACH_ITEM(p, t->partitions) {
        sum->point_count = MAX(sum->point_count, p->is.point_count);
        sum->oldest_point_ms = MAX(sum->oldest_point_ms, p->is.oldest_point_ms);
        sum->stored_bytes = model_sum(sum->stored_bytes, p->is.stored_bytes);
    }
    if (sum->point_count == 0) {
        sum->point_count = t->is.is_backed_up ? MODEL_UNKNOWN : MODEL_NONE;
    }
    table_add(&l->table, (struct row){{t->name, 0}, &t->is, sum});
}

static void add_partition_rows(struct backup_listing *l, const char *topic,
                               const struct describe_backup_response_partition *p)
{
    struct backup_point_owner *owner = arena_alloc(l->catalog.arena, sizeof *owner);
    *owner = (struct backup_point_owner){topic, p->partition};
    if (!l->catalog.options.lists_points) {
        table_add(&l->table, (struct row){{topic, p->partition}, p, topic});
        return;
    }
    FOR_EACH_ITEM(point, p->points) {
        table_add(&l->table, (struct row){{topic, p->partition}, point, owner});
    }
}

/* Prints the topic's problems, and returns true if it has any. */
static bool list_topic(struct backup_listing *l, const struct catalog_topic *t)
{
    bool has_problem = false;
    if (l->catalog.pattern_count == 0) {
        add_topic_row(l, t);
    } else if (t->is_selected && !t->is.is_backed_up) {
        PRINT_ERROR("the records of %s are not backed up", TEXT_SAFE(t->name));
    }
    FOR_EACH_ITEM(p, t->partitions) {
        if (l->catalog.pattern_count > 0) {
            add_partition_rows(l, t->name, &p->is);
        }
        FOR_EACH_ITEM(problem, p->problems) {
            PRINT_ERROR("%s-%d: %s", TEXT_SAFE(t->name), (int)p->is.partition,
                        TEXT_SAFE(problem->message.data));
            has_problem = true;
        }
    }
    return has_problem;
}

int backup_list_run(const struct options *o)
{
    LOCAL_ARENA(arena);
    struct backup_listing l = {0};
    struct catalog *c = &l.catalog;
    *c = (struct catalog){&arena, *(const struct restore_options *)o->own, .patterns = o->words,
                          o->word_count};
    if ((c->options.verifies || c->options.lists_points) && c->pattern_count == 0) {
        static const char *const everything = "*";
        c->patterns = &everything;
        c->pattern_count = 1;
    }
    if (!read_catalog(o, c)) {
        PRINT_ERROR("%s", TEXT_SAFE(c->error.text));
        return 3;
    }
    list_options_begin_table(&l.table,
                             c->options.lists_points ? &catalog_point_fields
                             : c->pattern_count > 0  ? &catalog_partition_fields
                                                     : &catalog_topic_fields,
                             &arena);
    bool has_problem = c->problems.count > 0;
    FOR_EACH_ITEM(one, c->clusters) {
        fprintf(o->format == FORMAT_TABLE ? stdout : stderr,
                "%s: %s (groups: %d, ACLs: %d, quotas: %d)\n",
                one == c->source ? "source" : "also under this prefix",
                catalog_format_cluster(one, TEXT_BUFFER), (int)one->group_count,
                (int)one->acl_count, (int)one->quota_count);
    }
    FOR_EACH_ITEM(problem, c->problems) {
        PRINT_ERROR("%s", TEXT_SAFE(*problem));
    }
    FOR_EACH_ITEM(t, c->topics) {
        has_problem |= list_topic(&l, t);
    }
    if (c->pattern_count == 0 && c->topics.count > 0 && !c->topics.items->is_selected) {
        PRINT_ERROR("the backup has over %d partitions; name topics to see their restore points",
                    CATALOG_SUMMED_PARTITIONS_MAX);
    }
    int status = list_options_print(o, &l.table) ? has_problem : 2;
    return fflush(stdout) == 0 ? status : 3;
}
