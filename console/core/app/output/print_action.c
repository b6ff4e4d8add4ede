#include "console/core/app/output/print_action.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include "console/base/advice.h"
#include "console/core/engine/action_query.h"
#include "console/core/engine/broker_load.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/feature.h"
#include "console/core/text/parameter.h"
#include "console/core/text/secret_text.h"

enum { DEFAULT_COLUMNS = 80, MAX_COLUMNS = 120, STATUS_CELLS = 66, LINE_EVERY_MS = 10000 };

static int columns_of(FILE *file)
{
    struct winsize size;
    if (ioctl(fileno(file), TIOCGWINSZ, &size) != 0 || size.ws_col == 0) {
        return DEFAULT_COLUMNS;
    }
    return MIN(size.ws_col, MAX_COLUMNS);
}

/* Prints a labelled line, wrapped between words on a terminal. */
static void print_detail(const char *label, const char *text, FILE *to)
{
    enum { LABEL_CELLS = 11 };
    int indent = MAX(LABEL_CELLS, text_cells(label) + 1);
    int cells = isatty(fileno(to)) ? columns_of(to) - indent - 1 : TEXT_MAX;
    for (size_t size = 0; (size = text_line(text, cells > 0 ? cells : 1)) > 0; text += size) {
        fprintf(to, "%-*s%.*s\n", indent, label, (int)size, text);
        label = "";
    }
}

void print_plan(const struct action *a, const struct options *o, FILE *to)
{
    const struct target *t = &o->target;
    char text[TEXT_MAX];
    fprintf(to, "%s\n", a->plan.title);
    FOR_EACH(line, a->plan.consequences, a->plan.consequence_count) {
        if (!line->is_routine) {
            print_detail(line->label, line->text, to);
        }
    }
    FOR_EACH(detail, a->plan.details, a->plan.detail_count) {
        bool names_cluster = str_equal(detail->label, ACTION_CLUSTER_LABEL);
        print_detail(detail->label,
                     names_cluster ? TEXT_SAFE(text_or(t->context, a->bootstrap)) : detail->text,
                     to);
    }
    for (int i = 0; i < action_listed_count(a); i++) {
        fprintf(to, "  %s\n", action_row_text(a, i, text));
    }
    for (int i = BROKER_LOAD_HEADING; a->plan.loads != NULL && i < a->plan.load_count; i++) {
        fprintf(to, "%s\n", broker_load_line(&a->plan, i, columns_of(to), text));
    }
    if (a->plan.possible && copy_progress_applies(a)) {
        print_detail("duration", copy_progress_estimate(a, text), to);
    }
    if (a->plan.notice[0] != '\0') {
        print_advice(a->plan.notice, t, to);
    }
    if (a->plan.possible && o->prints_kafka_command) {
        AUTO_FREE char *command = action_kafka_command(a);
        fprintf(to, "%-11s%s\n", "Kafka CLI", command);
    }
}

static void print_wait_reason(struct progress_printer *p, const char *reason, int64_t now_ms)
{
    bool is_due = p->wait_reason[0] == '\0' || now_ms - p->wait_printed_ms >= LINE_EVERY_MS;
    if (reason[0] == '\0') {
        p->wait_reason[0] = '\0';
    } else if (is_due && !str_equal(reason, p->wait_reason)) {
        print_progress_end(p);
        fputs("barnabas: waiting: ", stderr);
        print_advice(reason, p->target, stderr);
        text_format(p->wait_reason, "%s", reason);
        p->wait_printed_ms = now_ms;
    }
}

void print_progress(struct progress_printer *p, const struct action *a, int64_t now_ms)
{
    char status[TEXT_MAX] = "";
    char text[TEXT_MAX];
    const char *term = getenv("TERM");
    struct action_progress t = action_progress(a);
    bool copies = copy_progress_applies(a) && a->moves.total_bytes > 0;
    print_wait_reason(
        p, action_is_running(a) ? a->moves.wait_reason : action_query_progress(a, now_ms), now_ms);
    if (!action_is_running(a) || (!copies && (t.done == 0 || t.left == 0))) {
        return;
    }
    if (a->moves.paused_ms != 0 && a->moves.paused_ms != p->paused_ms) {
        p->paused_ms = a->moves.paused_ms;
        print_progress_end(p);
        PRINT_ERROR("paused: %s", text_sanitize(a->moves.pause_reason, text));
    }
    if (p->prints_title && !copies) {
        text_add(status, "%s: ", a->plan.title);
    }
    text_add(status, "%d of %d done", t.done, t.done + t.failed + t.left);
    if (copies) {
        text_add(status, ", %s", copy_progress_bytes(a, text));
    }
    if (isatty(STDERR_FILENO) && term != NULL && strcmp(term, "dumb") != 0) {
        int columns = columns_of(stderr) - 1;
        copy_progress_meter(a, columns > STATUS_CELLS ? columns - STATUS_CELLS : 0, text);
        text_add(text, "  %s", status);
        fprintf(stderr, "\r%s", text_fit(text, columns, TEXT_LEFT, status));
        p->line_open = true;
    } else if (t.done != p->done || (copies && now_ms - p->printed_ms >= LINE_EVERY_MS)) {
        PRINT_ERROR("%s", status);
        p->done = t.done;
        p->printed_ms = now_ms;
    }
}

void print_progress_end(struct progress_printer *p)
{
    if (p->line_open) {
        fputs("\r\033[K", stderr);
        p->line_open = false;
    }
}

/* A feature may have a setting that only some commands accept, such as a file of schemas. */
static bool suits_every_command(const struct target_option *set)
{
    FEATURES_EACH(options, options) {
        const struct parameter *row = parameter_find(options, set->option);
        if (row != nullptr) {
            return row->is_general;
        }
    }
    return true;
}

const char *print_connection_options(const struct target *t, struct arena *arena)
{
    LOCAL_BYTES(out);
    if (t->context != NULL && !t->context_is_inferred) {
        kafka_command_option(&out, "-c", t->context);
    }
    if (!t->address_from_context) {
        kafka_command_option(&out, "-b", t->bootstrap);
    }
    FOR_EACH(set, t->set, t->set_count) {
        if (suits_every_command(set)) {
            /* A URL may contain a password. */
            kafka_command_option(&out, TEXT_FORMAT("--%s", set->option),
                                 ends_with(set->name, ".url")
                                     ? secret_text_mask(arena, "", set->value)
                                     : set->value);
        }
    }
    return out.size > 0 ? arena_strdup(arena, (const char *)out.data) : "";
}

void print_advice(const char *text, const struct target *t, FILE *to)
{
    LOCAL_ARENA(arena);
    advice_print(text, print_connection_options(t, &arena), to);
    fputc('\n', to);
}

void print_change_command(const char *advice, const char *id, const struct target *t, FILE *to)
{
    LOCAL_ARENA(arena);
    fprintf(to, "%s %s", advice, id);
    fprintf(to, "%s\n", print_connection_options(t, &arena));
}

void print_next_commands(const struct action *a, const struct options *o, FILE *to)
{
    if (a->intent.is_stored && action_is_running(a)) {
        print_advice(intent_advice(a, TEXT_BUFFER), &o->target, to);
        return;
    }
    if (action_is_running(a) && a->throttle.listed) {
        fprintf(to, "The moving replicas stay throttled until you resume or run `barnabas cluster "
                    "throttle off`.\n");
    }
    if (action_resumable(a)) {
        print_change_command("To continue: barnabas change continue", a->entry_id, &o->target, to);
    }
    if (a->entry_id[0] != '\0' && a->touched && action_reversible(a)) {
        print_change_command("To undo: barnabas change undo", a->entry_id, &o->target, to);
    }
}
