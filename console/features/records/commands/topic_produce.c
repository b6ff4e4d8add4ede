#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "common/base/text_file.h"
#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/core/app/action_runner.h"
#include "console/core/poller/session.h"
#include "console/features/records/commands.h"
#include "console/features/records/commands/destination.h"
#include "console/features/records/commands/input_format.h"
#include "console/features/records/commands/input_splitter.h"
#include "console/features/records/commands/record_input.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/commands/record_spool.h"
#include "console/features/records/commands/write_guard.h"
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/scan/key_scan.h"
#include "console/features/records/scan/record_producer.h"
#include "console/features/records/scan/topic_client.h"

enum { READ_BYTES = 1 << 20, MAX_LINE_BYTES = 64 << 20, MAX_PENDING = 20000 };
enum { MAX_QUEUED_BYTES = 24 << 20 };
/* Fewer keys that fit no hash may all be test records, or date from before the topic grew. */
enum { MIN_CONTRADICTING_KEYS = 20 };

struct produce {
    const struct options *options;
    const struct record_options *given;
    struct query destination;
    struct session session;
    struct record_producer *producer;
    struct record_decoder *schemas;
    struct partitioner_choice choice; /* Its text is empty until the choice has been made. */
    struct record_header headers[QUERY_MAX_TERMS];
    struct message *pending; /* The records point into the arguments or `parsed`. */
    size_t pending_count;
    size_t pending_capacity;
    int64_t accepted;
    int64_t completed;   /* The length of the prefix of the input that has been produced. */
    size_t queued_bytes; /* The memory of the chunks that the producer has. */
    bool is_waiting;     /* The loop runs until a chunk ends. */
    bool shows_progress;
    struct err_text input_error;

    bool has_format;
    bool is_json;
    struct destination topic;
    struct arena parsed;
    /* JSON and input with a schema are checked completely before any of it is produced. This is
     * NULL for other input, and after the check. */
    struct record_spool *spool;
    int64_t line_number;
};

/* Records that have been given to the producer. */
struct chunk {
    struct produce *produce;
    struct message *records;
    size_t count;
    int64_t preceding; /* The number of earlier records in the input. */
    struct arena arena;
    size_t bytes;
};

static volatile sig_atomic_t interrupted;

static void on_signal(int number)
{
    interrupted = number;
}

static bool has_failed(const struct produce *p)
{
    return p->input_error.text[0] != '\0' ||
           record_producer_result(p->producer)->error.text[0] != '\0';
}

static void show_progress(const struct produce *p)
{
    if (p->shows_progress) {
        fprintf(stderr, "%10" PRId64 " %s\r", p->spool != NULL ? p->line_number : p->completed,
                p->spool != NULL ? "checked" : "records");
    }
}

static void on_chunk_done(void *ctx)
{
    struct chunk *chunk = ctx;
    struct produce *p = chunk->produce;
    bool continues_prefix = p->completed == chunk->preceding;
    for (size_t i = 0; continues_prefix && i < chunk->count && chunk->records[i].offset >= 0; i++) {
        p->completed++;
    }
    p->queued_bytes -= chunk->bytes;
    arena_free(&chunk->arena);
    mem_free(chunk->records);
    mem_free(chunk);
    show_progress(p);
    if (p->is_waiting) {
        session_stop(&p->session);
    }
}

static void wait_for_chunks(struct produce *p, size_t queued_bytes_max)
{
    p->is_waiting = true;
    while (p->queued_bytes > queued_bytes_max) {
        session_run(&p->session);
    }
    p->is_waiting = false;
}

/* Gives the pending records to the producer, and waits only if it has too many. */
static void flush(struct produce *p)
{
    size_t bytes =
        sizeof(struct chunk) + p->parsed.used_bytes + p->pending_capacity * sizeof *p->pending;
    struct chunk *chunk = MEM_NEW(struct chunk, p, p->pending, p->pending_count,
                                  p->accepted - (int64_t)p->pending_count, p->parsed, bytes);
    p->pending = NULL;
    p->pending_count = p->pending_capacity = 0;
    p->parsed = (struct arena){};
    p->queued_bytes += bytes;
    record_producer_settings(p->producer)->partitioner = p->choice.partitioner;
    record_producer_send(p->producer, chunk->records, chunk->count, on_chunk_done, chunk);
    wait_for_chunks(p, MAX_QUEUED_BYTES);
}

/* Samples the topic when the first record needs a hash. */
static void choose_partitioner(struct produce *p, const struct message *m)
{
    if (p->choice.text[0] == '\0' && m->partition == ANY_PARTITION && m->key.raw.size >= 0 &&
        record_producer_client(p->producer)->partition_count > 1) {
        struct key_scan *scan =
            destination_scan_keys(&p->session, p->options, p->destination.topic);
        p->choice = partitioner_choose(&scan->sample, NULL);
        if (p->choice.verdict == PARTITIONER_CONTRADICTED &&
            scan->sample.key_count >= MIN_CONTRADICTING_KEYS) {
            err_set(&p->input_error, "%.400s; choose with --partitioner, or name a partition",
                    TEXT_SAFE(p->choice.text));
        } else {
            destination_print_partitioner(p->options, &p->choice);
        }
        key_scan_free(scan);
    }
}

static bool has_schema(const struct record_options *r)
{
    return r->key_schema != NULL || r->value_schema != NULL;
}

static bool encode(struct produce *p, struct message *m, const char *schemas[MESSAGE_PART_COUNT],
                   struct err_text *error)
{
    enum err e = ERR_NONE;
    for (enum message_part part = 0; part < MESSAGE_PART_COUNT && e == ERR_NONE; part++) {
        while ((e = record_decoder_encode(p->schemas, m, part, schemas[part], clock_ms(),
                                          &p->parsed, error)) == ERR_BUSY) {
            if (interrupted) {
                return ERR_FAIL(error, false, "interrupted");
            }
            uv_sleep(RECORD_DECODER_POLL_MS);
            uv_run(&p->session.loop, UV_RUN_NOWAIT);
        }
    }
    return e == ERR_NONE;
}

static void accept_record(struct produce *p, const struct message *m)
{
    if (has_failed(p)) {
        return;
    }
    p->accepted += p->spool == NULL;
    if (p->options->dry_run) {
        p->completed++;
    } else if (p->spool != NULL) {
        record_spool_add(p->spool, m, &p->input_error);
    } else {
        *MEM_PUSH(p->pending, p->pending_count, p->pending_capacity) = *m;
    }
}

static void add_record(struct produce *p, struct wire_bytes line)
{
    const struct record_options *r = p->given;
    struct message m = {.partition = p->destination.partition,
                        .key.raw = message_text_bytes(r->key),
                        .value.raw = line,
                        .headers = p->headers,
                        .header_count = r->headers.count};
    struct err_text error;
    int64_t number = p->spool != NULL ? p->line_number : p->accepted + 1;
    /* A setting in console.ini is also meant for other commands. */
    const struct target *target = &p->options->target;
    bool has_protobuf_option =
        ARRAY_ANY(set, target->set, target->set_count, starts_with(set->name, "protobuf."));
    if (has_protobuf_option && !has_schema(r)) {
        err_set(&p->input_error, "the Protobuf options alone encode only the JSON of topic "
                                 "consume; add --value-schema or --key-schema");
        return;
    }
    if (r->key_separator != NULL) {
        const uint8_t *at =
            memmem(line.data, (size_t)line.size, r->key_separator, strlen(r->key_separator));
        if (at == NULL) {
            err_set(&p->input_error, "record %" PRId64 " does not contain the key separator",
                    number);
            return;
        }
        m.key.raw = (struct wire_bytes){line.data, (int32_t)(at - line.data)};
        at += strlen(r->key_separator);
        m.value.raw = (struct wire_bytes){at, (int32_t)(line.data + line.size - at)};
    }
    if (!encode(p, &m, (const char *[]){r->key_schema, r->value_schema}, &error)) {
        err_set(&p->input_error, "record %" PRId64 ": %s", number, TEXT_SAFE(error.text));
        return;
    }
    choose_partitioner(p, &m);
    accept_record(p, &m);
    if (p->pending_count == MAX_PENDING && p->has_format) { /* Arguments are all checked first. */
        flush(p);
    }
}

/* A blank line is an empty value, unless the options rule that out. */
static void add_line(struct produce *p, struct wire_bytes line)
{
    const struct record_options *r = p->given;
    bool is_blank = ARRAY_ALL(c, line.data, line.size, *c == ' ' || *c == '\t');
    bool lacks_separator = is_blank && r->key_separator != NULL &&
                           !bytes_contain(line, message_text_bytes(r->key_separator));
    if (!lacks_separator && !(is_blank && r->value_schema != NULL)) {
        add_record(p, line);
    }
}

static bool reads_json(const struct record_options *r)
{
    return r->input_format == NULL ? r->keep_partitions : strcmp(r->input_format, "json") == 0;
}

static bool has_key_or_headers(const struct record_options *r)
{
    return r->key != NULL || r->key_separator != NULL || r->headers.count > 0;
}

static void add_json_record(struct produce *p, struct wire_bytes line)
{
    struct message m = {0};
    struct err_text error;
    const char *schemas[] = {p->given->key_schema, p->given->value_schema};
    enum err e = record_input_parse(line, &p->parsed, &m, schemas, &error);
    /* Before encoding, only a field that is to keep its own schema has `decoded`. */
    bool was_decoded = m.key.decoded.size > 0 || m.value.decoded.size > 0;
    if (e == ERR_NONE && !encode(p, &m, schemas, &error)) {
        if (was_decoded && !interrupted) {
            struct err_text cause = error;
            err_set(&error, "%.410s; to copy the record unchanged, use topic consume --no-decode",
                    cause.text);
        }
        e = ERR_INVALID;
    }
    if (!p->given->keep_partitions) {
        m.partition = p->destination.partition;
    } else if (e == ERR_NONE && m.partition == ANY_PARTITION) {
        e = ERR_FAIL(&error, ERR_INVALID, "--keep-partitions requires the field \"partition\"");
    }
    if (e == ERR_NONE) {
        choose_partitioner(p, &m);
    }
    if (e == ERR_INVALID || (e == ERR_NONE && !destination_accepts(&p->topic, &m, &error))) {
        err_set(&p->input_error, "line %" PRId64 ": %s", p->line_number, TEXT_SAFE(error.text));
    } else if (e == ERR_NONE) {
        accept_record(p, &m);
    }
}

/* Sets p->input_error if it returns INPUT_FORMAT_DOUBTFUL. */
static enum input_format find_format(struct produce *p, struct wire_bytes head, bool is_whole)
{
    const struct record_options *r = p->given;
    if (reads_json(r) || r->input_format != NULL) {
        bool is_text = reads_json(r) || r->value_schema != NULL;
        return is_text && input_format_is_utf16(head, &p->input_error) ? INPUT_FORMAT_DOUBTFUL
               : reads_json(r)                                         ? INPUT_FORMAT_EXPORT
                                                                       : INPUT_FORMAT_LINES;
    }
    enum input_format format = input_format_detect(head, is_whole, &p->input_error);
    if (format == INPUT_FORMAT_EXPORT && has_key_or_headers(r)) {
        return ERR_FAIL(&p->input_error, INPUT_FORMAT_DOUBTFUL,
                        "the input is the JSON of topic consume, whose records have their own keys "
                        "and headers; omit --key, --key-separator and --header, or add "
                        "--input-format lines to produce each line as a value");
    }
    if (format == INPUT_FORMAT_EXPORT) {
        PRINT_ERROR("the input is the JSON of topic consume, so its records are restored once it "
                    "ends; --input-format lines produces each line as a value instead");
    }
    return format;
}

/* Decides between JSON and plain lines once the input allows it, and drops a byte order mark. */
static void choose_format(struct produce *p, struct bytes *input, bool is_whole)
{
    size_t mark_size = text_file_mark_size(input->data, input->size);
    struct wire_bytes head = {input->data + mark_size, (int32_t)(input->size - mark_size)};
    enum input_format format = find_format(p, head, is_whole);
    if (format == INPUT_FORMAT_UNDECIDED || format == INPUT_FORMAT_DOUBTFUL) {
        return;
    }
    input->size -= mark_size;
    memmove(input->data, head.data, input->size);
    p->is_json = format == INPUT_FORMAT_EXPORT;
    if (p->is_json) {
        destination_init(&p->topic, &p->session, p->options, p->producer, p->destination.partition,
                         clock_ms());
    }
    if (p->is_json || has_schema(p->given)) {
        p->spool = record_spool_new(&p->input_error);
    }
    p->has_format = true;
}

static void release_records(struct produce *p)
{
    if (p->pending_count > 0) {
        flush(p);
    }
    arena_free(&p->parsed);
}

/* Produces and removes the complete items. */
static void produce_items(struct produce *p, struct input_splitter *input, bool is_whole)
{
    input->is_json = p->is_json;
    for (struct wire_bytes item; !has_failed(p) && input_splitter_next(input, is_whole, &item);) {
        p->line_number = input->item_line;
        if (p->spool == NULL && item.size > 0) { /* The record outlives the input buffer. */
            item.data = arena_dup(&p->parsed, item.data, (size_t)item.size);
        }
        (p->is_json ? add_json_record : add_line)(p, item);
        if (p->spool != NULL) {
            arena_free(&p->parsed);
        }
    }
    release_records(p);
    input_splitter_discard(input);
}

/* Keeps the requests moving until the input has more, or no record is left to produce. libuv could
 * watch the input only by making it non-blocking, which affects the other programs that share it.
 */
static void wait_for_input(struct produce *p, int fd)
{
    struct pollfd input = {.fd = fd, .events = POLLIN};
    do {
        uv_run(&p->session.loop, UV_RUN_NOWAIT);
    } while (p->queued_bytes > 0 && !has_failed(p) && poll(&input, 1, 1) == 0);
}

/* Appends the data of one read(), and returns its size. Returns -1 after setting the error. */
static ssize_t read_more(struct produce *p, int fd, struct bytes *buffer)
{
    size_t kept = buffer->size;
    if (kept > MAX_LINE_BYTES) {
        return ERR_FAIL(&p->input_error, -1, "standard input: a %s exceeds 64 MiB",
                        p->is_json ? "JSON object" : "line");
    }
    ssize_t size = interrupted ? -1 : read(fd, bytes_extend(buffer, READ_BYTES), READ_BYTES);
    if (size < 0) {
        return ERR_FAIL(&p->input_error, -1, "standard input: %s",
                        interrupted ? "interrupted" : strerror(errno));
    }
    buffer->size = kept + (size_t)size;
    return size;
}

static void produce_file(struct produce *p, int fd)
{
    struct input_splitter input = {0};
    struct bytes *buffer = &input.buffer;
    bool is_typed = isatty(fd);
    p->shows_progress = isatty(STDERR_FILENO) && !is_typed;
    if (is_typed) {
        fprintf(stderr, "Type one record per line. Press Ctrl+D to finish.\n");
    }
    for (ssize_t size = 1; size > 0 && !has_failed(p) && (size = read_more(p, fd, buffer)) >= 0;) {
        const uint8_t *added = buffer->data + buffer->size - size;
        if (!p->has_format && (size == 0 || memchr(added, '\n', (size_t)size) != NULL)) {
            choose_format(p, buffer, size == 0);
        }
        if (p->has_format) {
            produce_items(p, &input, size == 0);
        }
        if (is_typed) {
            wait_for_chunks(p, 0);
        }
        wait_for_input(p, fd);
        if (p->spool != NULL || p->options->dry_run) {
            show_progress(p);
        }
    }
    bytes_free(buffer);
}

/* A Ctrl+C that also ends the writer of a pipe can look like the end of the input. */
static void produce_spooled(struct produce *p, struct record_spool *spool)
{
    struct message m;
    while (!has_failed(p) &&
           record_spool_read(spool, &p->parsed, &m, &p->input_error) == ERR_NONE) {
        err_set(interrupted ? &p->input_error : NULL, "standard input: interrupted");
        accept_record(p, &m);
        if (p->parsed.used_bytes >= READ_BYTES) {
            release_records(p);
            uv_run(&p->session.loop, UV_RUN_NOWAIT);
        }
    }
}

static void produce_input(struct produce *p)
{
    produce_file(p, STDIN_FILENO);
    struct record_spool *spool = p->spool;
    p->spool = NULL;
    if (spool != NULL && !has_failed(p) && !p->options->dry_run &&
        record_spool_rewind(spool, &p->input_error)) {
        produce_spooled(p, spool);
    }
    record_spool_free(spool);
}

static void produce_all(struct produce *p)
{
    const struct options *o = p->options;
    /* The first signal lets the records that have been read finish, so that their outcome is known.
     */
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
    flush(p); /* Check that the topic exists before the user starts typing. */
    wait_for_chunks(p, 0);
    if (has_failed(p) ||
        !write_guard_allows(o, record_producer_client(p->producer)->cluster_id, &p->input_error)) {
        return;
    }
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    for (int i = 0; i < p->given->headers.count; i++) {
        p->headers[i] = message_parse_header(p->given->headers.items[i]);
    }
    if (p->given->tombstone || p->given->value != NULL) {
        add_record(p, message_text_bytes(p->given->value));
    } else if (o->word_count == 1) {
        produce_input(p);
    }
    for (int i = 1; i < o->word_count && !has_failed(p); i++) {
        add_record(p, message_text_bytes(o->words[i]));
    }
    if (p->pending_count > 0 && !has_failed(p)) {
        flush(p);
    }
    wait_for_chunks(p, 0);
}

static int report(const struct produce *p)
{
    const struct produce_result *r = record_producer_result(p->producer);
    const char *error = r->error.text[0] != '\0' ? r->error.text : p->input_error.text;
    if (p->options->format == FORMAT_JSON) {
        json_auto_t *object =
            json_pack("{sI sI sI so so so}", "produced", (json_int_t)r->produced, "unknown",
                      (json_int_t)r->unknown, "input_completed", (json_int_t)p->completed,
                      "partition", r->produced > 0 ? json_integer(r->partition) : json_null(),
                      "offset", r->produced > 0 ? json_integer(r->offset) : json_null(), "error",
                      json_text_encode(has_failed(p) ? error : NULL));
        json_dumpf(object, stdout, JSON_ENSURE_ASCII);
        putchar('\n');
    } else if (has_failed(p)) {
        PRINT_ERROR("%s%s%s", record_producer_describe(p->producer, TEXT_BUFFER),
                    p->input_error.text[0] != '\0' ? "; " : "", p->input_error.text);
        if (r->produced > 0) {
            PRINT_ERROR("record %" PRId64 " of the input is the first that was not acknowledged",
                        p->completed + 1);
        }
    } else if (p->options->dry_run) {
        printf("Dry run: %" PRId64 " record%s would be produced to %s\n", p->completed,
               p->completed == 1 ? "" : "s", p->destination.topic);
    } else {
        puts(record_producer_describe(p->producer, TEXT_BUFFER));
    }
    return r->unknown > 0 || r->timed_out ? RUN_ACTION_UNKNOWN
           : has_failed(p)                ? RUN_ACTION_FAILED
                                          : RUN_ACTION_DONE;
}

/* Returns RUN_ACTION_DONE if the command may run. Otherwise sets `error`. */
static int check_options(const struct options *o, int32_t partition, struct err_text *error)
{
    const struct record_options *r = record_options_of(o);
    if (!reads_json(r) && r->input_format != NULL && strcmp(r->input_format, "lines") != 0) {
        err_set(error, "--input-format %.80s: expected lines or json", r->input_format);
        return RUN_ACTION_USAGE;
    }
    if (reads_json(r) && (o->word_count > 1 || r->value != NULL || has_key_or_headers(r))) {
        return ERR_FAIL(error, RUN_ACTION_USAGE,
                        "--input-format json and --keep-partitions take keys, values and headers "
                        "only from standard input, as in < FILE");
    }
    if (r->keep_partitions && (!reads_json(r) || partition != ANY_PARTITION)) {
        err_set(error, "--keep-partitions requires --input-format json and no partition");
        return RUN_ACTION_USAGE;
    }
    if (r->key != NULL && r->key_separator != NULL) {
        return ERR_FAIL(error, RUN_ACTION_USAGE, "--key cannot be combined with --key-separator");
    }
    if (o->target.auto_creates && o->dry_run) {
        return ERR_FAIL(error, RUN_ACTION_USAGE, "--auto-create cannot be combined with --dry-run");
    }
    if (r->tombstone && (r->key == NULL || r->value != NULL || o->word_count > 1)) {
        return ERR_FAIL(error, RUN_ACTION_USAGE, "--tombstone requires --key and no value");
    }
    if (!write_guard_allows(o, NULL, error)) {
        err_wrap(error, "nothing was produced");
        return RUN_ACTION_FAILED;
    }
    return RUN_ACTION_DONE;
}

int topic_produce_run(const struct options *o)
{
    struct produce p = {.options = o, .given = record_options_of(o)};
    struct err_text error;
    session_open(&p.session, NULL, NULL);
    bool is_valid =
        topic_parse_operand(o, &p.destination, &error) &&
        destination_parse_partitioner(p.given, p.destination.partition, &p.choice, &error);
    int status = is_valid ? check_options(o, p.destination.partition, &error) : RUN_ACTION_USAGE;
    if (status == RUN_ACTION_DONE) {
        p.producer = record_producer_new(&p.session.loop, &o->target, p.destination.topic,
                                         o->timeout_ms, &error);
        status = RUN_ACTION_USAGE;
    }
    if (p.producer == NULL) {
        PRINT_ERROR("%s", error.text);
    } else {
        p.schemas = record_decoder_new(o->target.settings, p.destination.topic, o->timeout_ms);
        if (p.given->no_validate) {
            record_decoder_skip_validation(p.schemas);
        }
        produce_all(&p);
        status = report(&p);
        if (status != RUN_ACTION_DONE) {
            record_producer_settings(p.producer)->is_partial = true;
        }
    }
    record_producer_free(p.producer);
    session_close(&p.session);
    record_decoder_free(p.schemas);
    arena_free(&p.parsed);
    mem_free(p.pending);
    query_free(&p.destination);
    return status;
}
