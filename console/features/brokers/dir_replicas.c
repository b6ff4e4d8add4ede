/* The replicas in one log directory, the largest first, with the progress of those that are moving
 * in or out. */
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/term/column.h"
#include "console/core/text/meter.h"
#include "console/core/views/view.h"
#include "console/features/brokers/screens.h"

enum { METER_CELLS = 10 };

static struct replica_location locate(const struct row *row)
{
    return dir_contents_locate(row->owner, row->id.name, (int32_t)row->id.number);
}

static void copied_value(const struct row *row, struct cell *c)
{
    struct replica_location at = locate(row);
    cell_number(c, at.future != NULL ? at.future->size_bytes : MODEL_NONE);
    if (at.future != NULL && at.current != NULL) {
        meter_with_percent(at.future->size_bytes, at.current->size_bytes, METER_CELLS, c->text);
    }
}

static void lag_value(const struct row *row, struct cell *c)
{
    struct replica_location at = locate(row);
    cell_number(c, at.future != NULL ? at.future->offset_lag : MODEL_NONE);
}

static void moving_value(const struct row *row, struct cell *c)
{
    struct replica_location at = locate(row);
    if (at.future != NULL && at.future == row->item) {
        text_add(c->text, "from %s", at.dir != NULL ? at.dir->path : "an offline directory");
    } else if (at.future != NULL) {
        text_add(c->text, "to %s", at.future_dir->path);
    }
    c->style = at.future != NULL ? STYLE_WARNING : STYLE_NORMAL;
}

static const struct column columns[] = {
    {FIELD(dir_replica, "topic"), 12, 60, TEXT_NAME, 0},
    {FIELD(dir_replica, "partition"), 9, 0, TEXT_RIGHT, 0},
    {FIELD(dir_replica, "size_bytes"), 9, 0, TEXT_RIGHT, 0},
    {"copied", 6, 0, TEXT_RIGHT, 1, .value = copied_value},
    {"copy lag", 8, 0, TEXT_RIGHT, 2, .value = lag_value},
    {"moving", 12, 60, TEXT_NAME, 0, .value = moving_value},
};

/* The directory's own order, by name, decides among equal sizes. */
DEFINE_ORDER(largest_first, struct row,
             COMPARE(((const struct model_dir_replica *)b->item)->size_bytes,
                     ((const struct model_dir_replica *)a->item)->size_bytes),
             COMPARE(a->item, b->item));

static void load(struct view *v)
{
    const struct model_broker *b = model_find_broker(v->model, v->scope.broker);
    const struct model_dir *d = model_find_dir(b, v->scope.directory);
    if (d == NULL) {
        return;
    }
    AUTO_FREE struct row *rows = mem_array((size_t)d->content_count + 1, sizeof *rows);
    int count = 0;
    FOR_EACH(r, d->contents, d->content_count) {
        if (!v->hide_internal || !model_topic_is_internal(v->model, r->topic)) {
            rows[count++] = (struct row){{r->topic, r->partition}, r, b};
        }
    }
    ARRAY_SORT(rows, count, largest_first);
    FOR_EACH(row, rows, count) {
        table_add(&v->table, *row);
    }
}

static void head(const struct view *v, struct view_head *h)
{
    if (!dir_contents_known(model_find_broker(v->model, v->scope.broker))) {
        view_head_text(h, STYLE_NORMAL,
                       "The replicas have not been read. Recordings do not include them.");
    }
}

DEFINE_ROW_TEST(is_moving, void, locate(row).future != NULL)

static void poll_contents(struct view_poll *p)
{
    p->scope->dir_contents[p->scope->dir_contents_count++] = p->target->broker;
}

const struct view_ops view_dir_replicas = {
    .name = "replicas",
    .position = 280,
    .rows = &object_replica,
    .object = &object_directory,
    .fields = &dir_replica_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
    .rows_from = MODEL_LOG_DIRS,
    .load = load,
    .head = head,
    .has_problem = is_moving,
    LISTING(.needs = NEEDS_ALL_BROKERS, .poll = poll_contents),
};
