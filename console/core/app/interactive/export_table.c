#include "console/core/app/interactive/export_table.h"

#include <fcntl.h>
#include <unistd.h>

#include "console/base/json_strings.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing_gaps.h"
#include "console/features/changes/commands.h"
#include "console/features/records/commands/record_output.h"
#include "console/features/schemas/registry_session.h"

static void print_record(struct record_output *output, const struct message *m)
{
    if (!message_is_dirty(m) || record_output_marks_transactions(output, m->projection.size > 0)) {
        record_output_print(output, m);
    }
}

static void print_records(const struct view *v, enum output_format format, FILE *to)
{
    struct record_output output = {.to = to, .json_array = true, .format = format};
    /* JSON keeps every field, so that topic produce can read it. */
    if (v->records != NULL && v->records->columns.count > 0 && format != FORMAT_JSON) {
        output.columns = &v->records->columns;
    }
    if (v->message != NULL) {
        print_record(&output, v->message);
    }
    for (size_t i = 0; v->records != NULL && i < v->table.shown_count; i++) {
        const struct row *row = &v->table.rows[v->table.shown[i]];
        output.topic = v->records->topic_count > 0 ? row->id.name : NULL;
        output.source_topic = row->id.name;
        print_record(&output, row->item);
    }
    record_output_finish(&output);
}

static void print_rows(struct ui *ui, enum output_format format, FILE *to)
{
    struct view *v = ui_view(ui);
    struct gaps gaps = listing_gaps_find(ui_displayed_model(ui), &v->scope, 0);
    if (v->ops->source == SOURCE_RECORDS && !(v->scope.shows_schemas && format == FORMAT_TABLE)) {
        print_records(v, format, to);
    } else if (v->registry != NULL) {
        registry_session_print(v, format, to);
    } else if (v->ops->source == SOURCE_CONTEXTS && format == FORMAT_JSON) {
        json_text_print_new(json_of_contexts(v->contexts), to);
    } else if (v->changes != NULL && format == FORMAT_JSON) {
        change_commands_print_json(v, to);
    } else if (format == FORMAT_CSV) {
        csv_print(v, &gaps, to);
    } else if (format == FORMAT_JSON) {
        json_print(ui_displayed_model(ui), &v->scope, &gaps, to);
    } else {
        table_print(&v->table, to);
        listing_gaps_print_footer(&gaps, to);
    }
}

/* Exports the displayed table to a new file at `path`. An existing file is never overwritten. */
static void write_rows(struct ui *ui, const char *path)
{
    bool json = ends_with(path, ".json");
    const struct view *v = ui_view(ui);
    bool unread = v->ops->source == SOURCE_CONTEXTS   ? v->contexts == NULL
                  : v->ops->source == SOURCE_REGISTRY ? v->registry == NULL
                                                      : ui_displayed_model(ui) == NULL;
    bool csv = ends_with(path, ".csv");
    if ((json || csv) && (v->ops->source == SOURCE_GRAMMAR || unread ||
                          (v->ops->source == SOURCE_CHANGES && v->changes == NULL))) {
        UI_INFORM(ui, "this screen has no data to export as %s", json ? "JSON" : "CSV");
        return;
    }
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    FILE *to = fd < 0 ? NULL : fdopen(fd, "w");
    bool written = to != NULL;
    if (written) {
        print_rows(ui, json ? FORMAT_JSON : csv ? FORMAT_CSV : FORMAT_TABLE, to);
        written = ferror(to) == 0;
        written = fclose(to) == 0 && written;
    }
    if (written) {
        ui_set_message(ui, STYLE_GOOD, "exported to %s%s", path,
                       v->records != NULL ? " (only the records on this page)"
                       : (json && v->registry == NULL) ||
                               (csv && v->table.fields == NULL && v->ops->source != SOURCE_RECORDS)
                           ? " (all fields, unfiltered)"
                           : "");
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
