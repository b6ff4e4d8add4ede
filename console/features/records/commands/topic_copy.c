/* Implements `topic copy`.
 *
 * Happy path: the scanner fixes the range of every partition. The command then reads a chunk of
 * committed records, checks and produces it, and saves a state file, until the ranges are empty. If
 * more follows the first chunk, a second scanner checks the next records before the first write.
 *
 * Failure modes: the scanner and the idempotent producer retry after a leader change. After any
 * other failure or a signal, the state file lists the records that were not acknowledged. After
 * SIGKILL it may also list up to MAX_UNSAVED_BYTES that were. */

#include <unistd.h>

#include "common/base/murmur2.h"
#include "common/base/token_bucket.h"
#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/client/config/connection_options.h"
#include "console/core/app/action_runner.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/poller/identify_contexts.h"
#include "console/core/text/meter.h"
#include "console/features/records/commands.h"
#include "console/features/records/commands/copy_state.h"
#include "console/features/records/commands/destination.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/commands/record_output.h"
#include "console/features/records/commands/schema_match.h"
#include "console/features/records/commands/write_guard.h"
#include "console/features/records/scan/key_scan.h"
#include "console/features/records/scan/record_producer.h"
#include "console/features/records/scan/topic_client.h"

enum { CHECKED_BYTES = 64 << 20, MAX_UNSAVED_BYTES = 8 << 20 };
enum { CHUNK_BYTES = 32 << 20, CHUNK_MS = 500, RATE_CHUNKS_PER_SECOND = 10 };
enum {
    LOG_PROGRESS_MS = 10000,
    SECOND_SIGNAL_MS = 1000,
    PREVIEW_RECORDS = 5,
    MAX_RANGE_LINES = 20
};

/* The records that have been read and not yet produced. */
struct chunk {
    struct message **records; /* With their partitions and offsets in the source. */
    size_t count;
    size_t capacity;
    size_t bytes;
    int64_t cost; /* In the unit of --rate. */
    bool is_full;
};

/* The scan of what follows the first chunk. */
struct precheck {
    struct scanner *scanner;
    struct scan_report report;
    struct destination destination; /* A copy, so that no record is counted twice. */
    int64_t selected;
    bool *has_record; /* For each range. */
};

struct copy {
    const struct options *options;
    const struct record_options *given;
    struct options to_options; /* With the destination's cluster and topic. */
    struct record_options to_records;
    struct query source;
    struct query to;
    struct session session;
    struct scanner *scanner;
    struct scan_report report;
    struct record_producer *producer;
    struct destination destination;
    struct schema_match *schemas; /* NULL unless the clusters have different registries. */
    struct copy_state state;
    struct partitioner_choice choice;
    struct precheck precheck;
    struct chunk chunk;
    struct record_output preview;
    int64_t selected;
    int64_t selected_bytes;
    struct token_bucket throttle;
    int64_t started_ms; /* Unix time. */
    uint64_t next_progress_ms;
    uint64_t interrupted_ms; /* When the first signal arrived, or 0. */
    bool is_sending;
    bool is_unreachable;
    struct err_text error; /* Why the copy stops, or "". */
};

static bool has_failed(const struct copy *c)
{
    return c->error.text[0] != '\0';
}

/* Keeps the first reason, and returns false. */
static bool fail(struct copy *c, const char *why)
{
    if (!has_failed(c)) {
        err_set(&c->error, "%s", TEXT_SAFE(why));
    }
    return false;
}

/* The records in flight finish, so that their outcome is known, unless the operator insists. */
static void on_signal(void *ctx, UNUSED int number)
{
    struct copy *c = ctx;
    uint64_t now_ms = uv_now(&c->session.loop);
    fail(c, "interrupted");
    c->interrupted_ms = c->interrupted_ms == 0 ? now_ms : c->interrupted_ms;
    c->is_sending = c->is_sending && now_ms < c->interrupted_ms + SECOND_SIGNAL_MS;
    session_stop(&c->session);
}

static void on_sent(void *ctx)
{
    struct copy *c = ctx;
    c->is_sending = false;
    session_stop(&c->session);
}

static bool send_records(struct copy *c, struct message *messages, size_t count)
{
    const struct produce_result *result = record_producer_result(c->producer);
    record_producer_send(c->producer, messages, count, on_sent, c);
    for (c->is_sending = true; c->is_sending;) {
        session_run(&c->session);
    }
    c->is_unreachable = result->timed_out;
    return result->error.text[0] == '\0' ? !has_failed(c) : fail(c, result->error.text);
}

static struct record_position position_of(const struct copy *c, const struct message *m)
{
    return (struct record_position){m->partition - MAX(c->source.partition, 0), m->offset};
}

/* The records without a key of one partition stay together, which keeps them in order. */
static struct message outgoing_record(const struct copy *c, struct message m)
{
    if (c->choice.partitioner != PARTITIONER_KEEP) {
        m.partition = c->to.partition == ANY_PARTITION && m.key.raw.size < 0
                          ? m.partition % c->destination.client->partition_count
                          : c->to.partition;
    }
    m.offset = -1;
    return m;
}

static bool has_reached_limit(const struct copy *c)
{
    return c->selected > 0 && c->selected == c->given->limit;
}

static bool is_selected(const struct copy *c, const struct message *m)
{
    return !m->is_marker && !copy_state_contains(&c->state, position_of(c, m));
}

/* Fails the copy unless the destination accepts the record. */
static bool check_record(struct copy *c, struct destination *d, const struct message *m)
{
    struct message outgoing = outgoing_record(c, *m);
    struct err_text error;
    if (has_failed(c)) {
        return false;
    }
    if (destination_accepts(d, &outgoing, &error) &&
        (c->schemas == NULL || schema_match_check(c->schemas, m, &error))) {
        return true;
    }
    err_wrap(&error, "%s-%d, offset %" PRId64, c->source.topic, (int)m->partition, m->offset);
    return fail(c, error.text);
}

static void on_record(void *ctx, const struct message *m)
{
    struct copy *c = ctx;
    struct chunk *chunk = &c->chunk;
    const struct record_options *r = c->given;
    if (!is_selected(c, m)) {
        return;
    }
    if (m->projection.size > 0) {
        fail(c, "records are copied unchanged, so --jq must only filter them, as select(...) does");
    } else if (c->state.is_undecided && m->key.raw.size >= 0) {
        fail(c, TEXT_FORMAT("a record has a key, but %.400s; choose with --partitioner",
                            c->choice.text));
    } else if (check_record(c, &c->destination, m) && c->preview.to != NULL &&
               c->selected < PREVIEW_RECORDS) {
        record_output_print(&c->preview, m);
    }
    *MEM_PUSH(chunk->records, chunk->count, chunk->capacity) = message_copy(m);
    chunk->bytes += message_bytes(m);
    chunk->cost += r->rate_is_bytes ? message_payload_bytes(m) : 1;
    c->selected++;
    c->selected_bytes += message_payload_bytes(m);
    chunk->is_full =
        chunk->bytes >= CHUNK_BYTES || has_failed(c) || has_reached_limit(c) ||
        (r->rate > 0 && !c->options->dry_run && chunk->cost >= r->rate / RATE_CHUNKS_PER_SECOND);
    if (chunk->is_full) {
        scanner_set_paused(c->scanner, true);
    }
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct copy *c = ctx;
    c->report = *report;
    if (report->finished || c->chunk.is_full) {
        session_stop(&c->session);
    }
}

static void read_chunk(struct copy *c)
{
    scanner_set_paused(c->scanner, false);
    session_set_deadline(&c->session, CHUNK_MS);
    session_run(&c->session);
    session_clear_deadline(&c->session);
    scanner_set_paused(c->scanner, true);
}

/* Unused time is not saved up, so no burst follows a stall. */
static void wait_for_rate(struct copy *c)
{
    double rate = (double)(c->given->rate > 0 ? c->given->rate : INT64_MAX);
    token_bucket_set_rate(&c->throttle, rate, 0, (int64_t)uv_now(&c->session.loop));
    while (!has_failed(c) &&
           token_bucket_charge(&c->throttle, 0, (int64_t)uv_now(&c->session.loop)) > 0) {
        session_set_deadline(&c->session, token_bucket_wait_ms(&c->throttle, 0));
        session_run(&c->session);
    }
    token_bucket_take(&c->throttle, (double)c->chunk.cost);
}

/* Saves what remains. `outgoing` is the chunk, as the producer has left it. */
static void save_state(struct copy *c, const struct message *outgoing, size_t unsaved_count)
{
    struct copy_state *k = &c->state;
    struct err_text error;
    size_t count = c->chunk.count;
    for (int i = 0; i < c->report.partitions; i++) {
        k->ranges[i] = scanner_unread_range(c->scanner, i);
    }
    for (size_t i = 0; i < count; i++) {
        struct record_position p = position_of(c, c->chunk.records[i]);
        if (outgoing[i].offset < 0) {
            k->ranges[p.index].next = MIN(k->ranges[p.index].next, p.offset);
        } else if (p.offset >= k->ranges[p.index].next) {
            *MEM_PUSH(k->copied, k->copied_count, k->copied_capacity) = p;
        }
    }
    if (!copy_state_save(k, &c->source, &error)) {
        err_set(&c->error, "%s; continuing may repeat %zu records", error.text, unsaved_count);
    }
}

/* Produces the chunk unless the copy has failed. */
static void write_chunk(struct copy *c)
{
    size_t count = c->chunk.count;
    AUTO_FREE struct message *outgoing = mem_alloc((count + 1) * sizeof *outgoing);
    for (size_t i = 0; i < count; i++) {
        outgoing[i] = outgoing_record(c, *c->chunk.records[i]);
    }
    wait_for_rate(c);
    size_t end = 0;
    do {
        size_t start = end;
        for (int64_t bytes = 0; end < count; end++) {
            bytes += message_payload_bytes(&outgoing[end]);
            if (bytes > MAX_UNSAVED_BYTES && end > start) {
                break;
            }
        }
        if (end > start && !has_failed(c)) {
            send_records(c, outgoing + start, end - start);
        }
        save_state(c, outgoing, end - start);
    } while (end < count && !has_failed(c));
}

static void show_progress(struct copy *c)
{
    char text[TEXT_MAX];
    bool is_terminal = isatty(STDERR_FILENO);
    if (has_failed(c) || (!is_terminal && uv_now(&c->session.loop) < c->next_progress_ms)) {
        return;
    }
    c->next_progress_ms = uv_now(&c->session.loop) + LOG_PROGRESS_MS;
    meter_with_percent(c->report.offsets_read, MAX(c->report.offsets_total, 1), 20, text);
    fprintf(stderr, "%s  %s %s%-10s%c", text, TEXT_COUNT(c->selected),
            c->options->dry_run ? "found" : "copied",
            c->report.problem_count > 0 ? ", retrying" : "", is_terminal ? '\r' : '\n');
}

static bool start_scan(struct copy *c)
{
    static const struct scanner_events events = {on_record, on_progress};
    scanner_free(c->scanner);
    c->report = (struct scan_report){0};
    c->scanner = scanner_new(&c->session.loop, &c->options->target, &c->source,
                             c->options->timeout_ms, &events, c, &c->error);
    return c->scanner != NULL;
}

static bool has_checked_limit(const struct copy *c)
{
    return c->precheck.selected > 0 && c->precheck.selected == c->given->limit;
}

static void on_checked_record(void *ctx, const struct message *m)
{
    struct copy *c = ctx;
    if (is_selected(c, m) && !has_checked_limit(c)) {
        c->precheck.selected++;
        c->precheck.has_record[position_of(c, m).index] = true;
        check_record(c, &c->precheck.destination, m);
    }
}

/* Reading a large source twice would double the copy's cost, and exceed --rate. The oldest records
 * of a partition normally come first, so the first selected one stands for the rest. */
static bool has_checked_enough(const struct copy *c)
{
    const struct scan_report *report = &c->precheck.report;
    if (report->finished || has_failed(c) || has_checked_limit(c)) {
        return true;
    }
    if (report->counts.bytes < CHECKED_BYTES) {
        return false;
    }
    for (int i = 0; i < report->partitions && destination_limits_age(&c->destination); i++) {
        struct offset_range unread = scanner_unread_range(c->precheck.scanner, i);
        if (!c->precheck.has_record[i] && unread.next < unread.end) {
            return false;
        }
    }
    return true;
}

static void on_check_progress(void *ctx, const struct scan_report *report)
{
    struct copy *c = ctx;
    c->precheck.report = *report;
    if (has_checked_enough(c)) {
        session_stop(&c->session);
    }
}

/* Refuses the copy before its first write, rather than at the chunk that has a bad record. What
 * this scan cannot read is left for the copy to report. */
static bool check_further_records(struct copy *c)
{
    static const struct scanner_events events = {on_checked_record, on_check_progress};
    if (has_failed(c) || c->report.finished || has_reached_limit(c)) {
        return !has_failed(c);
    }
    AUTO_FREE bool *has_record = mem_array((size_t)c->state.range_count, sizeof *has_record);
    AUTO_FREE struct offset_range *unread = mem_array((size_t)c->state.range_count, sizeof *unread);
    for (int i = 0; i < c->state.range_count; i++) {
        unread[i] =
            c->report.partitions > 0 ? scanner_unread_range(c->scanner, i) : c->state.ranges[i];
    }
    for (size_t i = 0; i < c->chunk.count; i++) {
        has_record[position_of(c, c->chunk.records[i]).index] = true;
    }
    struct query further = c->source;
    further.ranges = unread;
    further.is_continued = true; /* Only the copy itself waits for an open transaction. */
    c->precheck =
        (struct precheck){.scanner = scanner_new(&c->session.loop, &c->options->target, &further,
                                                 c->options->timeout_ms, &events, c, &c->error),
                          .destination = c->destination,
                          .selected = c->selected,
                          .has_record = has_record};
    while (!has_checked_enough(c)) {
        session_run(&c->session);
    }
    scanner_free(c->precheck.scanner);
    c->precheck = (struct precheck){0};
    return !has_failed(c);
}

static void free_chunk(struct chunk *chunk)
{
    for (size_t i = 0; i < chunk->count; i++) {
        mem_free(chunk->records[i]);
    }
    mem_free(chunk->records);
    *chunk = (struct chunk){0};
}

/* The first chunk has been read. */
static void copy_records(struct copy *c)
{
    c->next_progress_ms = uv_now(&c->session.loop) + LOG_PROGRESS_MS;
    for (;;) {
        if (!c->options->dry_run) {
            write_chunk(c);
        }
        free_chunk(&c->chunk);
        show_progress(c);
        if (has_failed(c) || c->report.finished || has_reached_limit(c)) {
            break;
        }
        read_chunk(c);
    }
    if (isatty(STDERR_FILENO)) {
        fprintf(stderr, "%70s\r", "");
    }
    for (int kind = 0; kind < SCAN_WARNING_COUNT; kind++) {
        topic_print_notice(c->report.warnings[kind]);
    }
    if (c->report.problem_count > (has_failed(c) ? 0 : 1)) {
        topic_print_gaps(c->scanner, &c->report);
    }
    if (c->report.incomplete) {
        fail(c, c->report.problem_count > 0 ? c->report.problem
                                            : "the search could not evaluate some records");
    }
}

static uint32_t compute_identity(const struct copy *c)
{
    const struct record_options *r = c->given;
    const char *const options[] = {c->source.topic, c->to.topic, r->from, r->to, r->jq};
    LOCAL_BYTES(all);
    bytes_append(&all, &scanner_client(c->scanner)->topic_id, sizeof(struct uuid));
    bytes_append(&all, &c->destination.client->topic_id, sizeof(struct uuid));
    bytes_printf(&all, "%d %d %d", (int)c->source.partition, (int)c->to.partition,
                 r->keep_partitions);
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        bytes_printf(&all, "\n%s", options[i] == NULL ? "" : options[i]);
    }
    for (int i = 0; i < c->source.term_count; i++) {
        bytes_printf(&all, "\n%d%s", (int)c->source.terms[i].kind, c->source.terms[i].source);
    }
    return (uint32_t)murmur2(all.data, all.size);
}

/* Fixes every range before the first record is produced. A consumer that fails again, and appends
 * to the dead-letter topic, therefore cannot make the copy read its own records. */
static bool resolve_ranges(struct copy *c)
{
    struct copy_state *k = &c->state;
    const char *resume = c->given->resume;
    if (resume != NULL && (!copy_state_load(k, resume, &c->source, &c->error) || !start_scan(c))) {
        return false;
    }
    /* A resumed copy needs only the topic's id. */
    while (!has_failed(c) && !c->report.finished && (resume == NULL || c->report.partitions == 0)) {
        read_chunk(c);
    }
    if (has_failed(c) || c->report.partitions == 0 || (resume == NULL && c->report.incomplete)) {
        return fail(c, c->report.problem);
    }
    if (resume != NULL) {
        return k->identity == compute_identity(c) ||
               fail(c,
                    "the state file belongs to a copy with other topics, partitions or conditions");
    }
    k->identity = compute_identity(c);
    k->ranges = mem_alloc((size_t)c->report.partitions * sizeof *k->ranges);
    for (; k->range_count < c->report.partitions; k->range_count++) {
        k->ranges[k->range_count] = scanner_unread_range(c->scanner, k->range_count);
    }
    return true;
}

static bool open_destination(struct copy *c)
{
    const struct options *to = &c->to_options;
    if (write_guard_allows(to, NULL, &c->error)) {
        c->producer = record_producer_new(&c->session.loop, &to->target, c->to.topic,
                                          to->timeout_ms, &c->error);
    }
    if (c->producer == NULL || !send_records(c, NULL, 0) ||
        !write_guard_allows(to, record_producer_client(c->producer)->cluster_id, &c->error)) {
        return false;
    }
    destination_init(&c->destination, &c->session, to, c->producer, c->to.partition, c->started_ms);
    if (!c->given->no_validate) {
        c->schemas = schema_match_new(
            (struct schema_match_side){c->options->target.settings, c->source.topic},
            (struct schema_match_side){to->target.settings, c->to.topic}, to->timeout_ms);
    }
    return true;
}

/* A resumed copy keeps its first choice, or it would split keys between two partitions. */
static bool choose_partitioner(struct copy *c)
{
    const struct record_options *r = c->given;
    bool source_has_keys = false;
    if (r->resume != NULL && !r->keep_partitions && !c->state.is_undecided) {
        const char *name = partitioner_name(c->state.partitioner);
        if (r->partitioner != NULL && c->choice.partitioner != c->state.partitioner) {
            return fail(
                c, TEXT_FORMAT("the copy began with the partitioner %s; omit --partitioner", name));
        }
        c->choice.partitioner = c->state.partitioner;
        text_format(c->choice.text, "partitioner: %s, as in the state file", name);
    } else if (c->choice.text[0] == '\0' && c->to.partition == ANY_PARTITION &&
               c->destination.client->partition_count > 1) {
        struct key_scan *to = destination_scan_keys(&c->session, &c->to_options, c->to.topic);
        struct key_scan *from = destination_scan_keys(&c->session, c->options, c->source.topic);
        c->choice = partitioner_choose(&to->sample, &from->sample);
        source_has_keys = from->sample.key_count > 0;
        key_scan_free(to);
        key_scan_free(from);
    }
    c->state.is_undecided = c->choice.verdict == PARTITIONER_CONTRADICTED;
    if (!c->state.is_undecided) {
        destination_print_partitioner(c->options, &c->choice);
    } else if (source_has_keys) { /* Otherwise on_record() stops at the first key. */
        return fail(c, TEXT_FORMAT("%.400s; choose with --partitioner or --keep-partitions",
                                   c->choice.text));
    }
    c->state.partitioner = c->choice.partitioner;
    record_producer_settings(c->producer)->partitioner = c->choice.partitioner;
    return !has_failed(c);
}

static void read_first_chunk(struct copy *c)
{
    c->source.only_resolves_ranges = false;
    c->source.ranges = c->state.ranges;
    c->source.range_count = c->state.range_count;
    if (c->given->resume == NULL) {
        scanner_read_ranges(c->scanner);
        c->report.finished = false;
    } else if (!start_scan(c)) {
        return;
    }
    read_chunk(c);
}

/* Makes the checks that need both topics, reads the first chunk, and creates the state file. */
static bool begin_copy(struct copy *c)
{
    const struct options *o = c->options;
    const struct topic_client *from = scanner_client(c->scanner);
    const struct topic_client *to = c->destination.client;
    const char *confirmed = o->confirm[o->confirm[1] != NULL];
    if (c->given->keep_partitions && c->state.range_count > to->partition_count) {
        return ERR_FAIL(&c->error, false, "--keep-partitions requires %d partitions, but %s has %d",
                        c->state.range_count, to->topic, (int)to->partition_count);
    }
    if (o->dry_run) {
        read_first_chunk(c);
        return true;
    }
    if (strcmp(from->cluster_id, to->cluster_id) == 0 &&
        uuid_equal(&from->topic_id, &to->topic_id) && strcmp(from->topic, to->topic) == 0 &&
        (confirmed == NULL || strcmp(confirmed, to->topic) != 0)) {
        return ERR_FAIL(
            &c->error, false,
            "copying a topic into itself duplicates its records, and requires --confirm %s",
            to->topic);
    }
    text_format(record_producer_settings(c->producer)->source, "%s of cluster %s", from->topic,
                from->cluster_id);
    read_first_chunk(c);
    if (!check_further_records(c) || !copy_state_save(&c->state, &c->source, &c->error)) {
        return false;
    }
    PRINT_ERROR("copying; the state file for --continue is %s", c->state.path);
    return true;
}

/* Prints the offsets that remain and the command that copies them. Returns false if none remain. */
static bool print_remainder(const struct copy *c)
{
    const struct copy_state *k = &c->state;
    int count = 0;
    for (int i = 0; i < k->range_count; i++) {
        if (k->ranges[i].next < k->ranges[i].end && count++ < MAX_RANGE_LINES) {
            PRINT_ERROR("%s-%d: stopped at offset %" PRId64 " of %" PRId64, c->source.topic,
                        i + MAX(c->source.partition, 0), k->ranges[i].next, k->ranges[i].end);
        }
    }
    if (count == 0) {
        return false;
    }
    topic_print_notice(
        k->copied_count > 0 ? "some later records were copied too; --continue skips them" : "");
    LOCAL_BYTES(command);
    for (int i = 0; i < c->options->argc; i++) {
        kafka_command_option(&command, "", c->options->argv[i]);
    }
    if (c->given->resume == NULL) {
        kafka_command_option(&command, "--continue", k->path);
    }
    PRINT_ERROR("to copy the rest, in %d partition%s, run:\n %.*s", count, text_plural(count),
                (int)command.size, (const char *)command.data);
    return true;
}

static void print_summary(const struct copy *c, const struct produce_result *r)
{
    const struct options *o = c->options;
    int64_t count = o->dry_run ? c->selected : r->produced;
    char *what = TEXT_FORMAT("%s record%s", TEXT_COUNT(count), text_plural(count));
    if (count == c->selected) {
        text_add(what, " (%s)", TEXT_SIZE(c->selected_bytes));
    }
    text_add(what, " from %s to %s", o->words[0], o->words[1]);
    if (c->given->to_context != NULL) {
        text_add(what, " in %s", c->given->to_context);
    }
    if (has_failed(c) && (o->dry_run || count + r->unknown == 0)) {
        PRINT_ERROR("nothing was copied: %s", c->error.text);
        return;
    }
    if (has_failed(c)) {
        PRINT_ERROR("INCOMPLETE: copied %s: %s", what, c->error.text);
    } else if (o->dry_run) {
        printf("Dry run: would copy %s. To copy, omit --dry-run; a copy cannot be undone.\n", what);
    } else {
        printf("Copied %s. The original records remain.\n", what);
    }
    fflush(stdout);
    if (r->unknown > 0) {
        PRINT_ERROR("%s more may have been written, and would be repeated", TEXT_COUNT(r->unknown));
    }
    if (c->report.counts.aborted > 0) {
        PRINT_ERROR("aborted records that were omitted: %s", TEXT_COUNT(c->report.counts.aborted));
    }
}

static void print_json(const struct copy *c, const struct produce_result *r, bool has_rest)
{
    json_auto_t *object =
        json_pack("{sI sI sI sI sI so so so}", "selected", (json_int_t)c->selected, "copied",
                  (json_int_t)r->produced, "unknown", (json_int_t)r->unknown, "aborted",
                  (json_int_t)c->report.counts.aborted, "expired",
                  (json_int_t)c->destination.expired, "partitioner",
                  json_text_encode(c->choice.text[0] == '\0' || c->state.is_undecided
                                       ? NULL
                                       : partitioner_name(c->choice.partitioner)),
                  "state_file", json_text_encode(has_rest ? c->state.path : NULL), "error",
                  json_text_encode(has_failed(c) ? c->error.text : NULL));
    json_text_print(object, stdout);
}

/* A new copy asks the source for its ranges while it asks the destination. */
static bool prepare_copy(struct copy *c)
{
    c->source.only_resolves_ranges = true;
    return (c->given->resume != NULL || start_scan(c)) && open_destination(c) &&
           resolve_ranges(c) && choose_partitioner(c) && begin_copy(c);
}

static int run_copy(struct copy *c)
{
    const struct options *o = c->options;
    session_catch_signal(&c->session, SIGINT);
    session_catch_signal(&c->session, SIGTERM);
    if (signal(SIGHUP, SIG_IGN) != SIG_IGN) { /* Under nohup, the copy continues. */
        session_catch_signal(&c->session, SIGHUP);
    }
    bool has_begun = prepare_copy(c);
    if (has_begun) {
        copy_records(c);
    }
    struct produce_result r =
        has_begun ? *record_producer_result(c->producer) : (struct produce_result){0};
    if (o->format != FORMAT_JSON) {
        print_summary(c, &r);
    }
    bool has_rest = has_begun && !o->dry_run && print_remainder(c);
    if (has_begun && !o->dry_run && !has_rest) {
        unlink(c->state.path);
    }
    if (has_begun && has_failed(c)) {
        record_producer_settings(c->producer)->is_partial = true;
    }
    if (o->format == FORMAT_JSON) {
        print_json(c, &r, has_rest);
    }
    return r.unknown > 0 || c->is_unreachable ? RUN_ACTION_UNKNOWN
           : has_failed(c)                    ? RUN_ACTION_FAILED
                                              : RUN_ACTION_DONE;
}

static bool parse_arguments(struct copy *c, struct err_text *error)
{
    const struct record_options *r = c->given;
    c->to_options.words[0] = c->options->words[1];
    c->to_records = *r;
    c->to_records.partition = NULL;
    c->to_options.own = &c->to_records;
    if (!topic_parse_operand(c->options, &c->source, error) ||
        !topic_parse_operand(&c->to_options, &c->to, error) ||
        !destination_parse_partitioner(r, c->to.partition, &c->choice, error) ||
        !topic_consume_add_conditions(r, &c->source, error) ||
        (r->jq != NULL && !query_set(&c->source, "jq", r->jq, 0, error))) {
        return false;
    }
    c->source.committed_only = true;
    c->source.skips_decoding = r->jq == NULL && c->source.term_count == r->headers.count;
    err_set(error, "--keep-partitions cannot be combined with a destination partition");
    return !r->keep_partitions || c->to.partition == ANY_PARTITION;
}

/* No connection option of the source applies, so its credentials never reach the other cluster. */
static bool load_context(struct options *to, struct context *context, struct err_text *error)
{
    to->target = (struct target){.context = record_options_of(to)->to_context,
                                 .read_only = record_options_of(to)->read_only};
    if (context_apply(&to->target, context, error) != ERR_NONE ||
        connection_options_new(context->settings, &to->target.connection, error) != ERR_NONE) {
        return false;
    }
    if (!to->dry_run) {
        identify_contexts(&to->target, context);
    }
    topic_print_notice(to->target.notice);
    return true;
}

enum err topic_copy_prepare(struct options *o, UNUSED struct err_text *text)
{
    ((struct record_options *)o->own)->read_only = o->target.read_only;
    return ERR_NONE;
}

int topic_copy_run(const struct options *o)
{
    struct copy c = {.options = o,
                     .given = record_options_of(o),
                     .to_options = *o,
                     .started_ms = clock_ms(),
                     .preview.to = o->dry_run && o->format == FORMAT_TABLE ? stdout : NULL};
    struct context context;
    struct err_text error;
    bool has_context = c.given->to_context != NULL;
    int status = RUN_ACTION_USAGE;
    if ((has_context && !load_context(&c.to_options, &context, &error)) ||
        !parse_arguments(&c, &error)) {
        topic_print_notice(error.text);
    } else {
        session_open(&c.session, &(struct session_events){.signal = on_signal}, &c);
        status = run_copy(&c);
        free_chunk(&c.chunk);
        scanner_free(c.scanner);
        schema_match_free(c.schemas);
        record_producer_free(c.producer);
        session_close(&c.session);
    }
    if (has_context) {
        connection_options_free(c.to_options.target.connection);
        context_free(&context);
    }
    record_output_finish(&c.preview);
    copy_state_free(&c.state);
    query_free(&c.source);
    query_free(&c.to);
    return status;
}
