/* The log-dirs view: size, free space, scrub progress, damage and state of each broker's log
 * directories. */

#include "console/core/app/output/listing.h"
#include "console/core/health/health.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/term/column.h"
#include "console/core/text/meter.h"
#include "console/core/views/view.h"
#include "console/features/brokers/screens.h"

enum { BAR_CELLS = 10 };

/* Draws the data that stays, and then the set-aside, promised, reclaimable and free space. */
static void draw_bar(const struct disk_account *a, char out[TEXT_MAX])
{
    double total = (double)a->total_bytes;
    double used = total - disk_account_available_bytes(a);
    const struct {
        double end;
        const char *symbol;
    } parts[] = {{used - (double)a->set_aside_bytes, text_is_utf8() ? METER_FILLED : "#"},
                 {used, "s"},
                 {used + (double)a->promised_bytes, "+"},
                 {used + (double)a->promised_bytes + (double)a->reclaimable_bytes, "r"},
                 {total, text_is_utf8() ? METER_EMPTY : "."}};
    out[0] = '\0';
    for (int i = 0, part = 0; i < BAR_CELLS; i++) {
        while (parts[part].end < total * (i + 0.5) / BAR_CELLS) {
            part++;
        }
        text_add(out, "%s", parts[part].symbol);
    }
}

static void used_value(const struct row *row, struct cell *c)
{
    const struct model_dir *d = row->item;
    int64_t percent = model_dir_used_percent(d);
    cell_number(c, percent);
    if (model_known(percent)) {
        struct disk_account account = model_dir_account(d);
        draw_bar(&account, c->text);
        text_add(c->text, " %3d%%", (int)percent);
    }
    c->style = model_reason_of_dir(MODEL_REASON_DIR_FULL, d) ? STYLE_CRITICAL : STYLE_NORMAL;
}

static void scrubbed_value(const struct row *row, struct cell *c)
{
    const struct model_dir *d = row->item;
    const struct dir_integrity *v = damage_integrity_of(d);
    int64_t percent = damage_scrub_percent(v);
    cell_number(c, percent);
    if (model_known(percent)) {
        text_add(c->text, "%%");
    } else if (d->integrity != NULL && !v->scrub_enabled) {
        snprintf(c->text, sizeof c->text, "off");
    }
}

static void last_scrub_value(const struct row *row, struct cell *c)
{
    const struct model_dir *d = row->item;
    const struct model_broker *b = row->owner;
    int64_t completed_ms = damage_integrity_of(d)->scrub_completed_ms;
    if (completed_ms <= 0) {
        cell_number(c, d->integrity == NULL ? MODEL_UNKNOWN : MODEL_NONE);
        c->unit = UNIT_DURATION;
        return;
    }
    cell_number(c, b->dirs_read_ms > completed_ms ? b->dirs_read_ms - completed_ms : 0);
    c->unit = UNIT_DURATION;
    text_add(text_age(c->number, c->text), " ago");
}

static int64_t count_damaged(const struct model_dir *d)
{
    const struct dir_integrity *v = d->integrity;
    return v == NULL ? MODEL_UNKNOWN : model_sum(v->range_count, v->unlisted_count);
}

static void damaged_value(const struct row *row, struct cell *c)
{
    cell_number(c, count_damaged(row->item));
    c->style = c->number > 0 ? STYLE_CRITICAL : STYLE_NORMAL;
}

static void repaired_value(const struct row *row, struct cell *c)
{
    const struct dir_integrity *v = damage_integrity_of(row->item);
    cell_number(c, model_sum(v->repaired_count, v->rebuilt_files));
    c->style = c->number > 0 ? STYLE_WARNING : STYLE_NORMAL;
}

static bool is_at_limit(const struct model_dir *d)
{
    return d->load != NULL && d->load->verdict == DISK_AT_LIMIT;
}

static bool has_unusable_space(const struct model_dir *d)
{
    return d->account != NULL && d->account->unusable_bytes > 0;
}

static const char *problem_of(const struct model_dir *d)
{
    return has_unusable_space(d)  ? "no inodes or quota"
           : d->usable_bytes == 0 ? "full"
           : count_damaged(d) > 0 ? "damaged"
           : is_at_limit(d)       ? "at its limit"
                                  : NULL;
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_dir *d = row->item;
    const struct model_broker *b = row->owner;
    bool full = d->usable_bytes == 0;
    if (!b->alive || b->unresponsive_since_ms != 0) {
        cell_styled(c, STYLE_WARNING, "stale");
        return;
    }
    bool damaged = count_damaged(d) > 0;
    if (!full && !damaged && model_reason_of_dir(MODEL_REASON_SPACE_WAIT, d)) {
        cell_styled(c, STYLE_WARNING, "no space for a copy");
        return;
    }
    const char *problem = problem_of(d);
    cell_text(c, d->error != NULL  ? d->error
                 : problem != NULL ? TEXT_FORMAT("%s%s", problem, d->cordoned ? ", cordoned" : "")
                 : d->cordoned     ? "cordoned"
                                   : "ok");
    c->style = d->error != NULL || full || damaged ? STYLE_CRITICAL
               : d->cordoned || problem != NULL    ? STYLE_WARNING
                                                   : STYLE_GOOD;
}

static const struct column columns[] = {
    {FIELD(dir, "broker"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(dir, "directory"), 16, 60, TEXT_NAME, 0},
    {FIELD(dir, "replicas"), 8, 0, TEXT_RIGHT, 3},
    {FIELD(dir, "moving_in"), 9, 0, TEXT_RIGHT, 5},
    {FIELD(dir, "size_bytes"), 9, 0, TEXT_RIGHT, 0},
    {FIELD(dir, "disk_usable_bytes"), 9, 0, TEXT_RIGHT, 1},
    {"used", 5, 0, TEXT_RIGHT, 1, .value = used_value},
    {FIELD(dir, "full_in_ms"), 7, 0, TEXT_RIGHT, 2},
    {FIELD_AS("set aside", dir, "account.set_aside_bytes"), 9, 0, TEXT_RIGHT, 8,
     .use = COLUMN_BARNABAS},
    {FIELD_AS("reclaimable", dir, "account.reclaimable_bytes"), 11, 0, TEXT_RIGHT, 5,
     .use = COLUMN_BARNABAS},
    {FIELD_AS("promised", dir, "account.promised_bytes"), 9, 0, TEXT_RIGHT, 9,
     .use = COLUMN_BARNABAS},
    {"scrubbed", 8, 0, TEXT_RIGHT, 3, .value = scrubbed_value, .use = COLUMN_BARNABAS},
    {"last scrub", 10, 0, TEXT_RIGHT, 7, .value = last_scrub_value, .use = COLUMN_BARNABAS},
    {"damaged", 7, 0, TEXT_RIGHT, 6, .value = damaged_value, .use = COLUMN_BARNABAS},
    {"repaired", 8, 0, TEXT_RIGHT, 4, .value = repaired_value, .use = COLUMN_BARNABAS},
    {"state", 7, 24, TEXT_LEFT, 0, .value = state_value},
};

static void load(struct view *v)
{
    FOR_EACH(b, v->model->brokers, v->model->broker_count) {
        bool other = v->scope.broker != MODEL_NO_BROKER && v->scope.broker != b->id;
        for (int j = 0; j < b->dir_count && !other; j++) {
            if (model_reason_of_dir(v->scope.reason, &b->dirs[j])) {
                table_add(&v->table, (struct row){{b->dirs[j].path, b->id}, &b->dirs[j], b});
            }
        }
    }
}

static void describe_load(const struct model_dir *d, struct view_head *out)
{
    static const char *const verdicts[] = {"limit unknown", "no lasting queue", "at its limit"};
    if (d->load == NULL) {
        HEAD_LINE(out, STYLE_NORMAL, "load unknown: the broker reports no block statistics");
        return;
    }
    HEAD_LINE(out, is_at_limit(d) ? STYLE_WARNING : STYLE_NORMAL,
              "load %s requests/s, %s/s, wait %.1f ms: %s",
              TEXT_NUMBER(d->load->requests_per_second), TEXT_SIZE(d->load->bytes_per_second),
              (double)d->load->wait_us / 1000, verdicts[(uint8_t)d->load->verdict]);
}

static void details(UNUSED const struct view *v, const struct row *row, struct view_head *out)
{
    const struct model_dir *d = row != NULL ? row->item : NULL;
    if (d == NULL || d->account == NULL) {
        return;
    }
    struct disk_account a = model_dir_account(d);
    HEAD_LINE(out, STYLE_NORMAL, "the disk of %s, %s", TEXT_SAFE(d->path),
              TEXT_SIZE(a.total_bytes));
    HEAD_LINE(out, STYLE_NORMAL, "%s live, %s overhead, %s other files, %s set aside (s)",
              TEXT_SIZE(a.live_bytes), TEXT_SIZE(a.overhead_bytes),
              TEXT_SIZE(disk_account_other_bytes(&a)), TEXT_SIZE(a.set_aside_bytes));
    HEAD_LINE(out, STYLE_NORMAL, "%s reclaimable (r) and %s free, of which %s promised (+)",
              TEXT_SIZE(a.reclaimable_bytes), TEXT_SIZE(a.free_bytes), TEXT_SIZE(a.promised_bytes));
    if (has_unusable_space(d)) {
        HEAD_LINE(out, STYLE_CRITICAL, "%s is empty but unusable; check `df -i` and the quota",
                  TEXT_SIZE(a.unusable_bytes));
    }
    describe_load(d, out);
    if (a.waiting_bytes > 0) {
        HEAD_LINE(out, STYLE_WARNING, "moves or restores of %s wait for space",
                  TEXT_SIZE(a.waiting_bytes));
    }
}

DEFINE_ROW_TEST(has_problem, struct model_dir,
                it->error != NULL || model_reason_of_dir(MODEL_REASON_DIR_FULL, it) ||
                    model_reason_of_dir(MODEL_REASON_SPACE_WAIT, it) || count_damaged(it) > 0 ||
                    is_at_limit(it))

DEFINE_RANK(rank_row, void, has_problem(row), MODEL_NONE)

const struct view_ops view_log_dirs = {
    .name = "log-dirs",
    .position = 170,
    .is_kept = true,
    .rows = &object_directory,
    .fields = &dir_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
    .rows_from = MODEL_LOG_DIRS,
    .load = load,
    .details = details,
    .opens = "replicas",
    .has_problem = has_problem,
    .rank = rank_row,
    LISTING(.needs = NEEDS_ALL_BROKERS),
};
