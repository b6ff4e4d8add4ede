#include "common/wire/topic_name.h"
#include "console/features/records/commands.h"

#include <errno.h>
#include <fnmatch.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif
#include <unistd.h>

#include "console/base/clock.h"
#include "console/client/admin/topics.h"
#include "console/core/poller/session.h"
#include "console/core/text/meter.h"
#include "console/features/records/commands/group_position.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/commands/record_output.h"
#include "console/features/records/scan/record_list.h"
#include "console/features/records/scan/scanner.h"
#include "console/features/records/scan/topic_client.h"

enum {
    PROGRESS_MS = 250,
    FLUSH_MS = 2000,
    WARNING_MS = 10000,
    COMMIT_MS = 5000, /* Kafka's auto.commit.interval.ms */
    MIN_STALL_MS = 3000,
    FOLLOW_RECORDS = 10,
    MAX_GAP_LINES = 20
};
enum { MAX_DIFFERENCE_LINES = 5, OUTPUT_BUFFER_BYTES = 64 << 10 };

struct compared_record {
    int64_t offset;
    struct record_shape shape;
};

struct consume {
    const struct options *options;
    const struct record_options *given;
    struct query query;
    struct session session;
    struct scanner *scanner;
    struct scan_report report;
    struct record_output *output;
    bool limit_reached;
    int write_errno;
    struct group_position group; /* All zeros without --as-group. */
    uint64_t next_commit_ms;
    uint64_t advanced_ms; /* When the scan last read an offset, or else began. */
    uint64_t next_notice_ms;
    uint64_t next_flush_ms;
    int progress_cells; /* The width of the progress line that is on the terminal. */
    char warned[TEXT_MAX];
    /* The first records, as many as a page of the messages view, if record_census_applies(). */
    struct record_census census;
    struct compared_record *compared;
    size_t compared_count;
    size_t compared_capacity;
};

void topic_print_notice(const char *text)
{
    if (text[0] != '\0') {
        PRINT_ERROR("%s", TEXT_SAFE(text));
    }
}

static bool is_tail(const struct options *o)
{
    return str_equal(o->command->name, "topic tail");
}

/* Decides whether `name`, such as orders-0, means a partition of `topic`. An existing topic with
 * the whole name takes precedence. */
static bool names_partition(const struct options *o, const char *name, const char *topic)
{
    if (name[strlen(topic)] != '-' || strlen(name) > TOPIC_NAME_MAX_BYTES) {
        return true;
    }
    return record_options_of(o)->partition == NULL && !o->target.auto_creates &&
           topic_client_look_up(&o->target, name, o->timeout_ms) == ERR_NOT_FOUND &&
           topic_client_look_up(&o->target, topic, o->timeout_ms) == ERR_NONE;
}

bool topic_parse_operand(const struct options *o, struct query *q, struct err_text *error)
{
    char topic[TEXT_MAX];
    int32_t partition = ANY_PARTITION;
    const char *name = o->words[0];
    bool split = text_parse_partition(name, topic, sizeof topic, &partition) &&
                 names_partition(o, name, topic);
    query_init(q, split ? topic : name, split ? partition : ANY_PARTITION);
    return topic_consume_set_partition(record_options_of(o), q, error);
}

bool topic_consume_set_partition(const struct record_options *r, struct query *q,
                                 struct err_text *error)
{
    err_set(error, "the partition is given twice");
    return r->partition == NULL ||
           (q->partition == ANY_PARTITION && query_set(q, "partition", r->partition, 0, error));
}

static bool build_query(const struct options *o, struct query *q, struct err_text *error)
{
    const struct record_options *r = record_options_of(o);
    if (!topic_parse_operand(o, q, error) ||
        (r->jq != NULL && !query_set(q, "jq", r->jq, 0, error))) {
        return false;
    }
    if (is_tail(o)) {
        err_set(error, "%.100s: expected " POSITION_USAGE, o->words[1]);
        return position_parse_browsing(o->words[1], clock_ms(), &q->from);
    }
    if (r->follow && r->to != NULL) {
        return ERR_FAIL(error, false, "--follow cannot be combined with --to");
    }
    q->follow = r->follow;
    q->skips_decoding = r->no_decode;
    q->from = r->follow ? (struct position){POSITION_BEFORE_END, FOLLOW_RECORDS} : q->from;
    return topic_consume_add_conditions(r, q, error);
}

bool topic_consume_add_conditions(const struct record_options *r, struct query *q,
                                  struct err_text *error)
{
    bool valid = true;
    const char *const values[][2] = {
        {"from", r->from}, {"to", r->to}, {"key", r->key}, {"value", r->value}};
    for (size_t i = 0; valid && i < sizeof values / sizeof *values; i++) {
        valid = values[i][1] == NULL || query_set(q, values[i][0], values[i][1], clock_ms(), error);
    }
    for (int i = 0; valid && i < r->headers.count; i++) {
        valid = query_set(q, "header", r->headers.items[i], 0, error);
    }
    for (int i = 0; valid && i < r->texts.count; i++) {
        valid = query_set(q, "text", r->texts.items[i], 0, error);
    }
    return valid;
}

static void erase_progress(struct consume *c)
{
    if (c->progress_cells > 0) {
        fprintf(stderr, "\r%*s\r", c->progress_cells, "");
        c->progress_cells = 0;
    }
}

static void stop(struct consume *c)
{
    scanner_set_paused(c->scanner, true);
    session_stop(&c->session);
}

/* "topic tail TOPIC -5" promises five rows. */
static bool shows_markers(const struct options *o)
{
    return is_tail(o) && record_options_of(o)->jq == NULL && o->words[1][0] != '-';
}

static void on_record(void *ctx, const struct message *m)
{
    struct consume *c = ctx;
    if (m->is_marker && !shows_markers(c->options)) {
        return;
    }
    erase_progress(c);
    record_output_print(c->output, m);
    if (record_census_applies(&c->query) && c->compared_count < RECORD_LIST_MAX_RECORDS) {
        struct compared_record record = {m->offset, record_census_classify(m)};
        *MEM_PUSH(c->compared, c->compared_count, c->compared_capacity) = record;
        record_census_add(&c->census, record.shape);
    }
    c->limit_reached = c->output->count == c->given->limit;
    c->write_errno = ferror(stdout) ? errno : 0;
    if (c->limit_reached || c->write_errno != 0) {
        stop(c);
    }
}

static const char *first_problem(const struct scan_report *report)
{
    const char *problem = report->problem;
    for (int kind = 0; problem[0] == '\0' && kind < SCAN_WARNING_COUNT; kind++) {
        problem = report->warnings[kind];
    }
    return problem;
}

/* A scan that has yet to catch up gets more time, so that a short --idle-timeout does not end it
 * while it connects. */
static bool is_idle(const struct consume *c)
{
    int64_t limit_ms = c->given->idle_timeout_ms;
    return limit_ms > 0 && (int64_t)(uv_now(&c->session.loop) - c->advanced_ms) >=
                               MAX(limit_ms, c->report.caught_up ? 0 : MIN_STALL_MS);
}

static bool has_commit_failed(const struct consume *c)
{
    return c->group.error.text[0] != '\0';
}

/* Standard output must have been flushed. If that failed, the group is to read the records again.
 *
 * If the output omits uncommitted records, a read with --as-group ends before an open transaction,
 * and the next read continues there. */
static void commit(struct consume *c)
{
    if (c->given->group != NULL && c->write_errno == 0 && !has_commit_failed(c)) {
        (void)group_position_commit(&c->group, c->scanner, c->report.partitions);
        uv_update_time(&c->session.loop);
    }
    c->next_commit_ms = uv_now(&c->session.loop) + COMMIT_MS;
}

/* Returns true if the scan is to end. */
static bool flush_output(struct consume *c)
{
    /* Rows that are printed together are aligned, so a short read prints them only at its end. */
    bool is_due = c->query.follow || uv_now(&c->session.loop) >= c->next_flush_ms;
    if (c->output->held_cells.size > 0 && is_due) {
        c->next_flush_ms = uv_now(&c->session.loop) + FLUSH_MS;
        erase_progress(c);
        record_output_flush(c->output);
    }
    c->write_errno = fflush(stdout) != 0 ? errno : c->write_errno;
    if (c->output->held_cells.size == 0 && uv_now(&c->session.loop) >= c->next_commit_ms) {
        commit(c);
    }
    return c->write_errno != 0 || has_commit_failed(c);
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct consume *c = ctx;
    char meter[TEXT_MAX];
    if (report->offsets_read != c->report.offsets_read) {
        c->advanced_ms = uv_now(&c->session.loop);
    }
    c->report = *report;
    if (flush_output(c) || report->finished || is_idle(c)) {
        stop(c);
    } else if (uv_now(&c->session.loop) < c->next_notice_ms) {
        return;
    } else if (c->query.follow) {
        const char *problem = first_problem(report);
        if (strcmp(problem, c->warned) != 0) {
            topic_print_notice(problem[0] == '\0' ? "all partitions are being read again"
                                                  : problem);
            text_format(c->warned, "%s", problem);
            c->next_notice_ms = uv_now(&c->session.loop) + WARNING_MS;
        }
    } else if (report->partitions > 0 && isatty(STDERR_FILENO)) {
        meter_with_percent(report->offsets_read, MAX(report->offsets_total, 1), 20, meter);
        text_add(meter, "  %s read, %s found%s", TEXT_SIZE(report->counts.bytes),
                 TEXT_COUNT(report->counts.matches),
                 report->problem_count > 0 ? ", with errors" : "");
        erase_progress(c);
        fputs(meter, stderr);
        c->progress_cells = text_cells(meter);
        c->next_notice_ms = uv_now(&c->session.loop) + PROGRESS_MS;
    }
}

void topic_print_gaps(const struct scanner *scanner, const struct scan_report *report)
{
    char text[TEXT_MAX];
    int gaps = 0;
    bool problem_printed = false;
    for (int i = 0; i < report->partitions; i++) {
        if (scanner_describe_gap(scanner, i, text) && gaps++ < MAX_GAP_LINES) {
            problem_printed = problem_printed || strcmp(text, report->problem) == 0;
            topic_print_notice(text);
        }
    }
    if (gaps > MAX_GAP_LINES) {
        PRINT_ERROR("%d more partitions were not read completely", gaps - MAX_GAP_LINES);
    }
    topic_print_notice(problem_printed ? "" : report->problem);
}

static void print_differences(const struct consume *c)
{
    int count = 0;
    FOR_EACH(record, c->compared, c->compared_count) {
        const char *difference = record_census_judge(&c->census, record->shape);
        if (difference != NULL && count++ < MAX_DIFFERENCE_LINES) {
            PRINT_ERROR("offset %" PRId64 " differs from its neighbours: %s", record->offset,
                        difference);
        }
    }
    if (count > MAX_DIFFERENCE_LINES) {
        PRINT_ERROR("%d more of the first %zu records differ", count - MAX_DIFFERENCE_LINES,
                    c->compared_count);
    }
}

static int print_statement(const struct consume *c)
{
    const struct scan_report *r = &c->report;
    char text[TEXT_MAX] = "";
    if (c->write_errno != 0) {
        text_add(text, "cannot write to standard output: %s", strerror(c->write_errno));
        topic_print_notice(c->write_errno == EPIPE ? "" : text);
        return 1;
    }
    bool incomplete = r->incomplete || (!r->caught_up && !c->limit_reached);
    bool has_omitted = c->query.committed_only && r->counts.aborted + r->counts.uncommitted > 0;
    if (is_tail(c->options) && !incomplete && !has_omitted && first_problem(r)[0] == '\0') {
        return 0;
    }
    if (c->output->topic != NULL) {
        text_add(text, "%s: ", c->output->topic);
    }
    text_add(text, "%s: ",
             incomplete         ? "INCOMPLETE"
             : r->finished      ? "complete"
             : c->limit_reached ? "stopped at --limit"
                                : "stopped");
    scan_report_summary(r, &c->query, text);
    text_add(text, "; ");
    if (c->query.partition != ANY_PARTITION) {
        text_add(text, "partition %d only, ", (int)c->query.partition);
    }
    query_describe(&c->query, text);
    topic_print_notice(text);
    if (r->counts.aborted + r->counts.uncommitted > 0) {
        PRINT_ERROR("%s aborted and %s uncommitted records were %s", TEXT_COUNT(r->counts.aborted),
                    TEXT_COUNT(r->counts.uncommitted),
                    c->query.committed_only ? "omitted" : "included");
    }
    for (int kind = 0; kind < SCAN_WARNING_COUNT; kind++) {
        topic_print_notice(r->warnings[kind]);
    }
    if (incomplete) {
        topic_print_gaps(c->scanner, r);
    }
    print_differences(c);
    return incomplete ? 1 : 0;
}

static int scan(struct consume *c)
{
#ifdef __GLIBC__
    /* Reuse the memory of Fetch responses, since page faults would cost more than the search. */
    mallopt(M_MMAP_THRESHOLD, 8 << 20);
    mallopt(M_TRIM_THRESHOLD, 24 << 20);
#endif
    session_catch_signal(&c->session, SIGINT);
    session_catch_signal(&c->session, SIGTERM);
    c->next_notice_ms = uv_now(&c->session.loop) + PROGRESS_MS;
    c->next_flush_ms = uv_now(&c->session.loop) + FLUSH_MS;
    c->next_commit_ms = uv_now(&c->session.loop) + COMMIT_MS;
    c->advanced_ms = uv_now(&c->session.loop);
    session_run(&c->session);
    session_release_signal(&c->session, SIGINT);
    session_release_signal(&c->session, SIGTERM);
    erase_progress(c);
    if (c->report.partitions == 0) {
        topic_print_notice(c->report.problem_count > 0 ? c->report.problem
                                                       : "interrupted: nothing was read");
        return 3;
    }
    record_output_flush(c->output);
    if (c->output->topic == NULL) {
        record_output_finish(c->output);
    }
    c->write_errno = fflush(stdout) != 0 ? errno : c->write_errno;
    commit(c);
    int status = print_statement(c);
    topic_print_notice(c->group.error.text);
    return has_commit_failed(c) ? 1 : status;
}

/* Reads o->words[0], and returns the exit status. If `label` is not NULL, it receives the topic's
 * name. `stops` becomes true if no other topic should be read. */
static int consume_topic(const struct options *o, struct record_output *output, char *label,
                         bool *stops)
{
    const struct record_options *given = o->own;
    static const struct scanner_events events = {on_record, on_progress};
    struct consume c = {.options = o, .given = given, .output = output};
    struct err_text error;
    int status = 2;
    session_open(&c.session, NULL, NULL);
    bool is_valid = build_query(o, &c.query, &error);
    bool has_marks = record_output_marks_transactions(output, given->jq != NULL);
    c.query.committed_only = given->committed || (!has_marks && !given->uncommitted);
    if (is_valid && given->group != NULL && !group_position_open(&c.group, o, &c.query)) {
        error = c.group.error;
        status = 3;
    } else if (is_valid) {
        uv_update_time(&c.session.loop);
        c.scanner =
            scanner_new(&c.session.loop, &o->target, &c.query, o->timeout_ms, &events, &c, &error);
    }
    if (label != NULL) {
        text_format(label, "%s", TEXT_SAFE(c.query.topic));
    }
    output->source_topic = c.query.topic;
    if (c.scanner == NULL) {
        topic_print_notice(error.text);
    } else {
        status = scan(&c);
    }
    *stops = !c.report.finished || c.limit_reached || c.write_errno != 0;
    scanner_free(c.scanner);
    group_position_close(&c.group);
    session_close(&c.session);
    query_free(&c.query);
    mem_free(c.compared);
    return status;
}

static bool is_pattern(const char *word)
{
    return strpbrk(word, "*?[") != NULL;
}

bool topic_consume_has_several(const struct options *o)
{
    return !is_tail(o) && (o->word_count > 1 || is_pattern(o->words[0]));
}

static bool parse_partition(const struct admin_metadata *metadata, const char *word,
                            char topic[TEXT_MAX], int32_t *partition)
{
    return admin_find_topic(metadata, word) == NULL &&
           text_parse_partition(word, topic, TEXT_MAX, partition);
}

/* Returns true if `word` names a partition of a topic that another argument selects, or one that an
 * earlier argument spells differently. */
static bool is_covered(const struct options *o, const struct admin_metadata *metadata,
                       const char *word)
{
    char topic[TEXT_MAX];
    int32_t partition;
    if (record_options_of(o)->partition != NULL ||
        !parse_partition(metadata, word, topic, &partition)) {
        return false;
    }
    for (int i = 0; o->words[i] != word; i++) {
        char other[TEXT_MAX];
        int32_t index;
        if (parse_partition(metadata, o->words[i], other, &index) && index == partition &&
            str_equal(other, topic)) {
            return true;
        }
    }
    const struct admin_topic *t = admin_find_topic(metadata, topic);
    return t != NULL && partition < t->partitions.count &&
           ARRAY_ANY(other, o->words, o->word_count,
                     t->is_internal ? str_equal(*other, topic) : fnmatch(*other, topic, 0) == 0);
}

/* Replaces each pattern by its topics. Returns false if one matches none. */
static bool select_topics(const struct options *o, const struct admin_metadata *metadata,
                          struct arena *arena, struct word_list *names)
{
    bool all_match = true;
    FOR_EACH(word, o->words, o->word_count) {
        int before = names->count;
        if (is_covered(o, metadata, *word)) {
            continue;
        }
        if (!is_pattern(*word)) {
            *PUSH_ITEM(arena, *names) = *word;
            continue;
        }
        FOR_EACH_ITEM(t, metadata->topics) {
            if (t->name[0] != '\0' && !t->is_internal && fnmatch(*word, t->name, 0) == 0) {
                *PUSH_ITEM(arena, *names) = arena_strdup(arena, t->name);
            }
        }
        if (names->count == before) {
            PRINT_ERROR("no topic matches %s; see barnabas topic list", TEXT_SAFE(*word));
            all_match = false;
        }
    }
    return all_match;
}

/* Lists each selected topic once, in order. Returns the exit status if that fails, or 0. */
static int list_topics(const struct options *o, struct arena *arena, struct word_list *names)
{
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    const struct admin_metadata *metadata = admin_list_topics(admin);
    if (admin.invalid_address != NULL) {
        topic_print_notice(admin.invalid_address);
        return 2;
    }
    if (metadata->result.error != ERR_NONE) {
        PRINT_ERROR("cannot list the topics: %s", TEXT_SAFE(metadata->result.message));
        return 3;
    }
    struct word_list all = {0};
    bool all_match = select_topics(o, metadata, arena, &all);
    ARRAY_SORT(all.items, all.count, str_compare_elements);
    FOR_EACH_ITEM(name, all) {
        if (name == all.items || !str_equal(name[-1], *name)) {
            *PUSH_ITEM(arena, *names) = *name;
        }
    }
    return all_match ? 0 : 3;
}

/* One topic is read at a time, so that connections and memory do not grow with their number. */
static int consume_each(const struct options *o, const struct word_list *names,
                        struct record_output *output)
{
    struct options one = *o;
    char label[TEXT_MAX];
    int started = 0;
    int failed = 0;
    output->topic = label;
    FOR_EACH(name, names->items, names->count) {
        output->topic_cells = MAX(output->topic_cells, (int)strlen(*name));
    }
    for (bool stops = false; started < names->count && !stops; started++) {
        one.words[0] = names->items[started];
        int status = consume_topic(&one, output, label, &stops);
        if (status == 2 && started == 0) {
            output->topic = NULL;
            return status;
        }
        failed += status != 0;
    }
    record_output_finish(output);
    output->topic = NULL;
    bool is_at_limit = output->count > 0 && output->count == record_options_of(&one)->limit;
    failed += is_at_limit ? 0 : names->count - started;
    if (failed > 0) {
        PRINT_ERROR("INCOMPLETE: %d of %d topics were not read completely", failed, names->count);
    }
    return failed > 0;
}

static int consume_all(const struct options *o, struct record_output *output)
{
    if (!topic_consume_has_several(o)) {
        return consume_topic(o, output, NULL, &(bool){false});
    }
    if (record_options_of(o)->follow) {
        PRINT_ERROR("--follow reads one topic; run one command for each");
        return 2;
    }
    LOCAL_ARENA(arena);
    struct word_list names = {0};
    int status = list_topics(o, &arena, &names);
    return status != 0 ? status : consume_each(o, &names, output);
}

static bool parse_columns(const struct options *o, struct record_columns *columns,
                          struct err_text *error)
{
    if (o->list.columns == NULL || str_equal(o->list.columns, "all")) {
        columns->count = 0;
        return true;
    }
    return record_columns_parse(o->list.columns, columns, error) &&
           (columns->count > 0 ||
            ERR_FAIL(error, false, "expected a list such as offset,value.total"));
}

/* Returns a message for the first option that would have no effect, or NULL. */
static const char *find_misplaced_option(const struct options *o, bool has_columns)
{
    const struct record_options *r = record_options_of(o);
    if (r->key_separator != NULL && (o->format != FORMAT_RAW || !has_columns)) {
        return "--key-separator requires --format raw and --columns, such as key,value";
    }
    if (r->uncommitted && r->committed) {
        return "--committed cannot be combined with --uncommitted";
    }
    if (r->idle_timeout_ms > 0 && !r->follow) {
        return "--idle-timeout requires --follow";
    }
    return o->confirm[0] != NULL && r->group == NULL ? "--confirm requires --as-group" : NULL;
}

int topic_consume_run(const struct options *o)
{
    struct record_columns columns;
    struct err_text error;
    if (!parse_columns(o, &columns, &error)) {
        PRINT_ERROR("--columns: %s", error.text);
        return 2;
    }
    const char *misplaced = find_misplaced_option(o, columns.count > 0);
    if (misplaced != NULL) {
        topic_print_notice(misplaced);
        return 2;
    }
    struct record_output output = {.to = stdout,
                                   .separator = text_or(record_options_of(o)->key_separator, "\t"),
                                   .format = o->format,
                                   .json_array = is_tail(o),
                                   .is_terminal = isatty(STDOUT_FILENO),
                                   .columns = columns.count > 0 ? &columns : NULL};
    if (!output.is_terminal) {
        /* The default of 4 KiB costs a system call for every ten small records. on_progress()
         * flushes the buffer before the scanner waits for more. */
        static char buffer[OUTPUT_BUFFER_BYTES];
        setvbuf(stdout, buffer, _IOFBF, sizeof buffer);
    }
    int status = consume_all(o, &output);
    /* A mistyped field would otherwise look like one that is always empty. */
    for (int i = 0; i < columns.count && output.count > 0; i++) {
        if (columns.items[i].kind >= RECORD_COLUMN_KEY_FIELD && !output.has_appeared[i]) {
            PRINT_ERROR("--columns: no record has %s", columns.items[i].name);
        }
    }
    return status;
}
