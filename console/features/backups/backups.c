/* The backups view: each topic's exposure, and the progress and result of its restore. */
#include "console/core/app/output/listing.h"
#include "console/core/term/column.h"
#include "console/core/text/causes.h"
#include "console/core/text/summary_fields.h"
#include "console/core/views/view.h"
#include "console/features/backups/facts.h"
#include "console/features/backups/screens.h"

/* For a topic without a backup, "none" would say that no record is at risk. */
static void hide_none(UNUSED const struct row *row, struct cell *c)
{
    if (c->number == MODEL_NONE) {
        cell_styled(c, STYLE_DIM, glyph(GLYPH_MISSING));
    }
}

static const struct column columns[] = {
    {FIELD(backup, "topic"), 16, 0, TEXT_NAME, 0},
    {FIELD(backup, "state"), 13, 13, TEXT_LEFT, 0},
    {FIELD(backup, "exposure_ms"), 8, 0, TEXT_RIGHT, 0, hide_none},
    {FIELD(backup, "target_ms"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(backup, "check_age_ms"), 7, 0, TEXT_RIGHT, 0},
    {FIELD(backup, "restore.restored_bytes"), 9, 0, TEXT_RIGHT, 2},
    {FIELD(backup, "restore.total_bytes"), 9, 0, TEXT_RIGHT, 3},
    {FIELD_AS("partitions done", backup, "restore.partitions_done"), 15, 0, TEXT_RIGHT, 2},
    {FIELD(backup, "restore.borrowed_segments"), 8, 0, TEXT_RIGHT, 1},
};

static void load(struct view *v)
{
    FOR_EACH(t, v->model->topics, v->model->topic_count) {
        if (!t->internal) {
            table_add(&v->table, (struct row){{t->name, 0}, t, v->model});
        }
    }
}

static void head(const struct view *v, struct view_head *out)
{
    struct model_cause causes[BACKUP_MAX_CAUSES];
    int count = backup_describe_problems(v->model, &(struct model_reason){0}, causes);
    FOR_EACH(cause, causes, count) {
        model_cause_text(cause, view_head_line(out, STYLE_WARNING));
    }
}

static void details(const struct view *v, const struct row *row, struct view_head *out)
{
    const struct model_restore *r =
        row == NULL ? NULL : backup_find_restore(v->model, row->id.name);
    const char *error = row == NULL ? NULL : backup_error_of(v->model, row->item);
    struct model_cause findings[BACKUP_MAX_FINDINGS];
    int count = row == NULL ? 0 : backup_health_describe(row->item, findings);
    view_head_text(out, STYLE_NORMAL,
                   r != NULL || error != NULL || count > 0 ? TEXT_FORMAT("topic %s", row->id.name)
                                                           : NULL);
    view_head_text(out, STYLE_WARNING, error);
    FOR_EACH(finding, findings, count) {
        view_head_text(out, finding->severity == MODEL_HEALTH_OK ? STYLE_NOTICE : STYLE_WARNING,
                       finding->what);
        view_head_text(out, STYLE_NORMAL, finding->symptoms);
        view_head_text(out, STYLE_NORMAL, finding->remedy);
    }
    if (r != NULL) {
        HEAD_LINE(out, STYLE_NORMAL, "source: cluster %s under the key prefix '%s'", r->cluster_id,
                  r->key_prefix);
        view_head_text(out, STYLE_WARNING, r->error);
        int listed = MIN(r->note_count, VIEW_MAX_HEAD_LINES - 1 - out->count);
        FOR_EACH(note, r->notes, listed) {
            view_head_text(out, STYLE_NOTICE, note->text);
        }
        view_head_text(out, STYLE_DIM, listed < r->note_count ? "--format json lists more" : NULL);
    }
}

/* A topic has no offsets while it is being restored, which leaves no gap in its state. */
static void narrow_gaps(const struct model *m, struct gap_scope *scope)
{
    FOR_EACH(t, m->topics, m->topic_count) {
        const struct model_restore *r = backup_find_restore(m, t->name);
        struct field_value exposure = backup_totals_of(t).exposure_ms;
        if ((r == NULL || r->is_done) && exposure.number != MODEL_NONE &&
            !value_is_complete(exposure)) {
            return;
        }
    }
    scope->parts &= ~(1u << MODEL_OFFSETS);
    scope->needs = 0;
}

static int exit_status(const struct view *v)
{
    return v->model->parts[MODEL_RESTORES].is_unsupported ? 3 : 0;
}

const struct object_kind object_backup = {NAME_TOPIC, .base = &object_with_settings};

const struct view_ops view_backups = {
    .name = "backups",
    .position = 440,
    .rows = &object_backup,
    .fields = &backup_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS | 1u << MODEL_RESTORES,
    .load = load,
    .head = head,
    .details = details,
    .opens = "partition",
    .exit_status = exit_status,
    LISTING(.needs = NEEDS_PARTITIONS, .narrow_gaps = narrow_gaps),
};

static void add_exposure(struct view *v)
{
    static const struct column exposure_column = {FIELD(backup, "exposure_ms"), 8, 0, TEXT_RIGHT,
                                                  5};
    if (ARRAY_ANY(t, v->model->topics, v->model->topic_count,
                  t->partition_count > 0 && backup_of(t->partitions) != NULL)) {
        view_insert_columns(v, "size", &exposure_column, 1);
    }
}

static bool find_overdue(const struct row *row, char *out)
{
    if (out != NULL) {
        text_add(out, "backup overdue");
    }
    return backup_misses_target(backup_totals_of(row->item));
}

const struct view_extension backups_in_topics = {"topics", 30, .add_columns = add_exposure,
                                                 .find_problem = find_overdue};
