/* `set-aside consume`: prints the records of one item as `topic consume` does.
 *
 * Only the item's own markers tell the outcome of a transaction, so a second cursor reads ahead for
 * them. A record whose marker is not in the item is "uncommitted". */
#include "console/features/records/commands/set_aside_consume.h"

#include <unistd.h>
#include <uv.h>

#include "console/base/clock.h"
#include "console/client/admin/private_apis.h"
#include "console/client/admin_client.h"
#include "console/core/poller/session.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/commands/record_output.h"
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/scan/batch_reader.h"

struct item_cursor {
    struct read_set_aside_request request; /* For the next page. */
    int64_t page_count;
    struct arena arena; /* Holds `batches`. */
    struct wire_records batches;
    int64_t damaged_bytes;
};

struct item_consumer {
    const struct options *options;
    const struct set_aside_entry *item;
    struct admin admin;
    struct item_cursor current;
    struct item_cursor ahead;
    struct marker_index markers;
    struct record_decoder *decoder;
    struct record_output output;
    int64_t counts[MESSAGE_UNCOMMITTED + 1]; /* By status. */
    bool omits_dirty;
    bool has_undecoded;
    bool is_incomplete;
    bool is_stopped;
};

static void report_gap(struct item_consumer *c, const char *text)
{
    PRINT_ERROR("%s", TEXT_SAFE(text));
    c->is_incomplete = true;
}

/* Returns false after the last page, and after an error. */
static bool read_page(struct item_consumer *c, struct item_cursor *at)
{
    if (at->request.segment < 0 || c->is_stopped) {
        return false;
    }
    struct admin admin = c->admin;
    admin.arena = &at->arena;
    arena_free(admin.arena);
    const struct admin_result *result = admin_read_set_aside(admin, c->item->broker, at->request);
    const struct read_set_aside_response *page = result->response;
    at->batches = (struct wire_records){page->batches.data, page->batches.size, NULL};
    if (admin_failed(result)) {
        report_gap(
            c,
            TEXT_FORMAT("%s: %s",
                        result->error != ERR_NONE ? "ReadSetAside" : kafka_error_name(result->code),
                        result->message[0] != '\0'
                            ? result->message
                            : "reading an item needs Alter on the cluster and Read on the topic"));
        c->is_stopped = true;
        return false;
    }
    at->damaged_bytes = page->damaged_bytes;
    at->request.segment = page->next_segment;
    at->request.position = page->next_position;
    at->page_count++;
    return true;
}

static void find_markers(struct item_consumer *c)
{
    struct wire_records batches = c->current.batches;
    struct batch first;
    struct batch open;
    if (batch_parse(batches.data, (size_t)batches.size, &first, NULL) != ERR_NONE) {
        return;
    }
    if (c->ahead.page_count < c->current.page_count) {
        c->ahead.request = c->current.request;
        c->ahead.page_count = c->current.page_count;
    }
    marker_index_add(&c->markers, batches, first.base_offset);
    while (marker_index_find_unresolved(&c->markers, batches, INT64_MAX, &open) &&
           read_page(c, &c->ahead)) {
        marker_index_add(&c->markers, c->ahead.batches, first.base_offset);
    }
}

static void decode_field(struct item_consumer *c, struct message *m, enum message_part part)
{
    struct err_text text;
    enum err error;
    while ((error = record_decoder_decode(c->decoder, m, part, clock_ms(), &text)) == ERR_BUSY) {
        uv_sleep(RECORD_DECODER_POLL_MS);
    }
    if (error != ERR_NONE && !c->has_undecoded) {
        c->has_undecoded = true;
        PRINT_ERROR("some records are not decoded: %s", TEXT_SAFE(text.text));
    }
}

static void print_record(struct item_consumer *c, struct message *m)
{
    c->counts[m->status]++;
    if (c->omits_dirty && message_is_dirty(m)) {
        return;
    }
    if (!record_options_of(c->options)->no_decode) {
        decode_field(c, m, MESSAGE_KEY);
        decode_field(c, m, MESSAGE_VALUE);
    }
    record_output_print(&c->output, m);
    c->is_stopped = c->output.count == record_options_of(c->options)->limit || ferror(stdout);
}

static void print_page(struct item_consumer *c)
{
    struct fetch_response_partition data = {.partition_index = (int32_t)c->item->partition,
                                            .records = c->current.batches};
    struct batch_reader reader;
    struct message m;
    struct err_text error;
    enum batch_read read = BATCH_READ_AGAIN;
    batch_reader_init(&reader, &data, 0, INT64_MAX);
    batch_reader_add_markers(&reader, &c->markers);
    while (!c->is_stopped && read != BATCH_READ_END && read != BATCH_READ_FAILED) {
        read = batch_reader_next(&reader, &m, &error);
        if (read == BATCH_READ_RECORD && !m.is_marker) {
            print_record(c, &m);
        } else if (read == BATCH_READ_SKIPPED || read == BATCH_READ_FAILED) {
            report_gap(c, error.text);
        }
    }
    if (!c->is_stopped && c->current.damaged_bytes > 0) {
        report_gap(c,
                   TEXT_FORMAT("%s damaged bytes were skipped after %s printed records",
                               TEXT_COUNT(c->current.damaged_bytes), TEXT_COUNT(c->output.count)));
    }
    batch_reader_free(&reader);
}

static void print_item(struct item_consumer *c)
{
    admin_client_set_max_response(c->admin.client, BATCH_READER_MAX_BYTES);
    while (read_page(c, &c->current)) {
        find_markers(c);
        print_page(c);
    }
    record_output_finish(&c->output);
    if (fflush(stdout) != 0 || ferror(stdout)) {
        report_gap(c, "cannot write to standard output");
    }
    PRINT_ERROR("%s: %s record%s of item %s",
                c->is_incomplete ? "INCOMPLETE"
                : c->is_stopped  ? "stopped at --limit"
                                 : "complete",
                TEXT_COUNT(c->output.count), text_plural(c->output.count), c->item->id);
    if (c->counts[MESSAGE_ABORTED] + c->counts[MESSAGE_UNCOMMITTED] > 0) {
        PRINT_ERROR("%s aborted records, and %s whose outcome is not in the item, were %s",
                    TEXT_COUNT(c->counts[MESSAGE_ABORTED]),
                    TEXT_COUNT(c->counts[MESSAGE_UNCOMMITTED]),
                    c->omits_dirty ? "omitted" : "included");
    }
}

int set_aside_consume(const struct options *o, const struct set_aside_entry *item)
{
    LOCAL_ADMIN(admin, &o->target, o->has_timeout ? o->timeout_ms : ADMIN_STORE_TIMEOUT_MS);
    struct item_consumer c = {
        .admin = admin,
        .options = o,
        .item = item,
        .current.request = {wire_str(item->topic), wire_str(item->log_dir), wire_str(item->name), 0,
                            0},
        .decoder = record_decoder_new(o->target.settings, item->topic, o->timeout_ms),
        .output = {.to = stdout, .format = o->format, .is_terminal = isatty(STDOUT_FILENO)},
        .omits_dirty = record_options_of(o)->committed || o->format == FORMAT_RAW};
    if (admin.invalid_address == NULL) {
        print_item(&c);
    } else {
        report_gap(&c, admin.invalid_address);
    }
    record_decoder_free(c.decoder);
    marker_index_free(&c.markers);
    arena_free(&c.current.arena);
    arena_free(&c.ahead.arena);
    return c.is_incomplete ? 1 : 0;
}
