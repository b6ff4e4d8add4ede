#include "console/core/app/output/print_view_once.h"

#include <unistd.h>

#include "common/wire/topic_name.h"
#include "console/base/clock.h"
#include "console/core/app/interactive/recording_playback.h"
#include "console/core/app/output/csv_output.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/list_options.h"
#include "console/core/app/output/listing.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/app/output/sampling.h"
#include "console/core/recording/recording.h"
#include "console/core/views/command_target.h"

void print_view_table(struct view *v, FILE *out)
{
    struct view_head head = view_head_of(v);
    for (int i = 0; i < head.count; i++) {
        fprintf(out, "%s\n", TEXT_SAFE(head.lines[i].text));
    }
    table_print(&v->table, out);
    for (size_t i = 0;
         v->ops->details != NULL && v->ops->detail_rows == 0 && i <= v->table.shown_count; i++) {
        head =
            view_details_of(v, i < v->table.shown_count ? &v->table.rows[v->table.shown[i]] : NULL);
        for (int k = 0; k < head.count; k++) {
            fprintf(out, "%s%s\n", k == 0 ? "\n" : "  ", TEXT_SAFE(head.lines[k].text));
        }
    }
}

static void report_gaps(const struct gaps *gaps)
{
    static const char *const labels[GAP_KINDS] = {"the output is incomplete", "not checked"};
    for (int kind = 0; kind < GAP_KINDS; kind++) {
        if (gaps->counts[kind] > 0) {
            PRINT_ERROR("%s: %s", labels[kind], gaps->texts[kind]);
        }
    }
}

static void print_text(struct view *v, const struct gaps *gaps, FILE *to)
{
    const struct listing *listing = listing_of(v->ops);
    (listing->print != NULL ? listing->print : print_view_table)(v, to);
    /* A terminal shows the same line from standard error. */
    if (!isatty(fileno(to)) || !isatty(STDERR_FILENO)) {
        listing_print_footer(gaps, to);
    }
}

/* Prints one view of `m` as a table, JSON or CSV. Returns false after printing a usage error. */
static bool print_model(const struct model *m, const struct view_target *target,
                        const struct options *o, const struct gaps *gaps, FILE *to)
{
    /* The JSON of a flow covers its whole topic, so a partition has the table's columns instead. */
    bool is_partition =
        target->ops->object == &object_partition && view_target_has_partition(target);
    bool is_whole = !list_options_are_given(o) && target->reason == MODEL_REASON_NONE;
    if (o->format == FORMAT_JSON && is_whole && !is_partition) {
        json_print(m, target, gaps, to);
        return true;
    }
    struct view *v = view_new(target);
    if (listing_of(v->ops)->read != NULL && !m->is_recorded) {
        listing_of(v->ops)->read(v, o);
    }
    view_show(v, m);
    if (!list_options_apply(o, &v->table)) {
        view_free(v);
        return false;
    }
    v->table.exports_columns |= is_partition;
    if (o->format == FORMAT_JSON) {
        json_print_listing(json_of_view(v), v->table.fields, gaps, to);
    } else if (o->format == FORMAT_CSV) {
        csv_print(v, gaps, to);
    } else {
        print_text(v, gaps, to);
    }
    view_free(v);
    return true;
}

/* Loads the last cluster state in the --replay recording into *m. Returns the exit status: 0, or 2
 * after printing an error. */
static int load_last_snapshot(const struct options *options, const struct model **m)
{
    struct err_text text;
    struct recording *recording = NULL;
    AUTO_FREE char *folder = playback_folder();
    AUTO_FREE char *path = playback_path(folder, options->replay);
    err_set(&text, "no recording found");
    if (path != NULL && recording_open(path, &recording, &text) == ERR_NONE) {
        recording_load(recording, recording_count(recording) - 1, m, &text);
    }
    if (*m == NULL) {
        PRINT_ERROR("%s", text.text);
    }
    recording_close(recording);
    return *m == NULL ? 2 : 0;
}

/* Returns the highest status that the view or one of its extensions gives. */
static int find_exit_status(const struct model *m, const struct view_target *target)
{
    const struct view_ops *ops = target->ops;
    bool has_status = ops->exit_status != NULL;
    FOR_EACH_EXTENSION(x, ops, exit_status) {
        has_status = true;
    }
    if (!has_status) {
        return 0;
    }
    struct view *v = view_new(target);
    view_show(v, m);
    int status = ops->exit_status != NULL ? ops->exit_status(v) : 0;
    FOR_EACH_EXTENSION(x, ops, exit_status) {
        status = MAX(status, (*x)->exit_status(v));
    }
    view_free(v);
    return status;
}

static int print_snapshot(const struct options *o, const struct model *m,
                          struct view_target *target, const struct gaps *gaps)
{
    struct err_text text;
    const struct view_ops *ops = target->ops;
    /* Events outlive their object. */
    enum err e = ops->source == SOURCE_HISTORY ? ERR_NONE : command_target_check(target, m, &text);
    if (e != ERR_NONE) {
        if (o->format == FORMAT_JSON) {
            json_print_missing(e == ERR_NOT_FOUND, text.text, stdout);
        }
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
        return 3;
    }
    if (!print_model(m, target, o, gaps, stdout)) {
        return 2;
    }
    if (fflush(stdout) != 0) {
        return 1;
    }
    if (ops->rows == &object_group) {
        sampling_explain_undecided_groups(o, m);
    }
    return gaps->counts[GAP_INCOMPLETE] > 0 ? 3 : find_exit_status(m, target);
}

static bool parse_target(const struct options *o, struct command_target *out, struct err_text *text)
{
    if (!command_target_parse(out, o->command, o->words, o->word_count, text)) {
        return false;
    }
    out->view.events.rows = o->format == FORMAT_TABLE ? EVENT_ROWS_BOTH : EVENT_ROWS_EVENTS;
    out->view.shows_details = o->list.has_details;
    return o->command->limit_view == NULL ||
           o->command->limit_view(o, clock_ms(), &out->view, text);
}

struct printer {
    const struct options *options;
    struct view_target *target;
    unsigned parts; /* Those without which the output is incomplete. */
    int status;     /* The exit status for the last snapshot that was printed. */
};

/* Prints a snapshot and its gaps. */
static void print_listing(struct printer *p, const struct model *m)
{
    const struct view_ops *ops = p->target->ops;
    struct gaps gaps = listing_find_gaps(m, p->target, p->parts);
    /* A controller endpoint reports only the quorum, not cluster metadata. */
    bool has_data = m->parts[MODEL_CLUSTER].read_ms != 0 || m->timeline != NULL ||
                    (ops->parts >> MODEL_CLUSTER & 1) == 0 ||
                    listing_of(ops)->works_without_brokers;
    p->status = has_data ? print_snapshot(p->options, m, p->target, &gaps) : 3;
    report_gaps(&gaps);
}

static bool print_watched(void *ctx, const struct model *m)
{
    struct printer *p = ctx;
    list_options_begin_output(p->options);
    print_listing(p, m);
    return p->status != 2 && !ferror(stdout);
}

/* Returns the exit status of a failure to get the snapshot, or 0. */
static int print_one_snapshot(struct printer *p, struct poll_scope *scope)
{
    const struct options *o = p->options;
    const struct model *m = NULL;
    int status = o->replay != NULL ? load_last_snapshot(o, &m)
                                   : poll_once_or_report(o, scope, sampling_listing_ms, &m);
    if (m != NULL) {
        print_listing(p, m);
    }
    model_unref(m);
    return status;
}

int print_view_run(const struct options *options)
{
    struct command_target parsed;
    struct err_text text;
    if (!parse_target(options, &parsed, &text)) {
        PRINT_ERROR("%s", text.text);
        return 2;
    }
    struct view_target *target = &parsed.view;
    const struct view_ops *ops = target->ops;
    struct poll_scope scope = {.everything = ops->object != &object_group,
                               .parts = view_target_section(target).parts};
    struct view_poll poll = {target, .shell = options, .scope = &scope,
                             .connection = options->replay == NULL ? &options->target : NULL};
    listing_add_to_scope(&poll);
    struct printer printer = {options, target, .parts = scope.parts};
    scope.parts |= listing_of(ops)->shell_parts;
    if (ops->object == &object_group) {
        poll_scope_add_group(&scope, target->group);
    }
    if (listing_of(ops)->polls_only_topic && target->topic != NULL && !options->list.watches &&
        topic_name_valid(wire_str(target->topic), NULL)) {
        scope.only_topic = arena_strdup(&scope.arena, target->topic);
    }
    if (ops->rows == &object_broker && options->sample_ms > 0) {
        scope.parts |= 1u << MODEL_OFFSETS; /* For Apache Kafka's estimated traffic. */
    }
    int status = 2;
    if (poll.error.text[0] != '\0') {
        PRINT_ERROR("%s", TEXT_SAFE(poll.error.text));
    } else if (options->list.watches) {
        status = poll_once_watch(options, &scope, print_watched, &printer);
    } else {
        status = print_one_snapshot(&printer, &scope);
    }
    poll_scope_free(&scope);
    return status != 0 ? status : printer.status;
}
