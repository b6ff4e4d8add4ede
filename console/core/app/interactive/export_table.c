#include "console/core/app/interactive/export_table.h"

#include <fcntl.h>
#include <unistd.h>

#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"

/* Returns a remark on what it has written, or "". */
static const char *print_rows(struct view *v, enum output_format format, FILE *to)
{
    if (listing_of(v->ops)->export != NULL) {
        return listing_of(v->ops)->export(v, format, to);
    }
    struct gaps gaps = listing_find_gaps(v->model, &v->scope, 0);
    if (format == FORMAT_JSON) {
        json_print_listing(json_of_whole_view(v), view_target_section(&v->scope).fields, &gaps, to);
        return LISTING_UNFILTERED;
    }
    if (format == FORMAT_CSV) {
        csv_print(v, &gaps, to);
        return v->table.fields == NULL ? LISTING_UNFILTERED : "";
    }
    table_print(&v->table, to);
    listing_print_footer(&gaps, to);
    return "";
}

static bool has_data(const struct ui *ui)
{
    const struct view *v = ui_view(ui);
    /* With --replay, there is no live snapshot, and no task reads what a recording lacks. */
    bool is_live = ui->model != NULL || ui->recorded == NULL;
    switch (v->ops->source) {
    case SOURCE_GRAMMAR:
        return false;
    case SOURCE_CONTEXTS:
        return v->contexts != NULL;
    case SOURCE_EXTERNAL:
        return is_live;
    default:
        return v->model != NULL && (v->ops->parts != 0 || is_live);
    }
}

/* Exports the displayed table to a new file at `path`. An existing file is never overwritten. */
static void write_rows(struct ui *ui, const char *path)
{
    bool json = ends_with(path, ".json");
    const char *remark = "";
    bool csv = ends_with(path, ".csv");
    if ((json || csv) && !has_data(ui)) {
        UI_INFORM(ui, "this screen has no data to export as %s", json ? "JSON" : "CSV");
        return;
    }
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    FILE *to = fd < 0 ? NULL : fdopen(fd, "w");
    bool written = to != NULL;
    if (written) {
        remark = print_rows(ui_view(ui), json ? FORMAT_JSON : csv ? FORMAT_CSV : FORMAT_TABLE, to);
        written = ferror(to) == 0;
        written = fclose(to) == 0 && written;
    }
    if (written) {
        ui_set_message(ui, STYLE_GOOD, "exported to %s%s", path, remark);
    } else {
        UI_WARN(ui, "cannot write %s: %s", path, strerror(errno));
    }
}

void export_run_pending(struct ui *ui, struct screen *screen)
{
    if (ui->copy != NULL) {
        if (!screen_copy(screen, ui->copy)) {
            UI_WARN(ui, "this terminal has no clipboard; press w to export to a file");
        }
        MEM_FREE_AND_NULL(ui->copy);
    }
    if (ui->write_to[0] != '\0') {
        write_rows(ui, ui->write_to);
        ui->write_to[0] = '\0';
    }
}
