/* Prints indexes and producer snapshots.
 *
 * The entries are printed as they are stored, even if the broker would reject the file. Each entry
 * of an offset or time index is also compared with the segment beside it. */
#include "broker/inspect/dump_internal.h"
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/format.h"
#include "broker/log/format/segment_checker.h"

enum {
    OFFSET_ENTRY_BYTES = 8,
    TIME_ENTRY_BYTES = 12,
    TXN_ENTRY_BYTES = 34,
    PRODUCER_HEADER_BYTES = 10,
    PRODUCER_ENTRY_BYTES = 46
};

static bool read_content(struct dump *dump, struct bytes *content)
{
    struct err_text text = {""};
    if (env_fs_read_file(dump->fs, dump->path, SNAPSHOT_LIMIT_BYTES, content, &text) != ERR_NONE) {
        dump_report(dump, INSPECT_FAILED, "%s", text.text);
        return false;
    }
    return true;
}

/* An offset or time index, and its segment. */
struct index_dump {
    struct dump *dump;
    struct bytes content;
    struct env_file *segment; /* NULL if it cannot be opened. */
    int64_t segment_size;
};

static void open_segment(struct index_dump *index)
{
    struct dump *dump = index->dump;
    LOCAL_BYTES(path);
    struct err_text text = {""};
    bytes_printf(&path, "%.*s.log", (int)(strrchr(dump->path, '.') - dump->path), dump->path);
    if (env_fs_open(dump->fs, (const char *)path.data, ENV_OPEN_READ, &index->segment, &text) !=
            ERR_NONE ||
        env_fs_size(dump->fs, index->segment, &index->segment_size, &text) != ERR_NONE) {
        dump_report(dump, INSPECT_FAILED, "cannot compare the index with its segment: %s",
                    text.text);
        RELEASE_AND_NULL(env_file_unref, index->segment);
        index->segment_size = INT64_MAX;
    }
}

static void print_offset_entries(struct index_dump *index)
{
    struct dump *dump = index->dump;
    struct wire_in in = wire_in_of(index->content.data, index->content.size);
    for (bool is_first = true; wire_in_left(&in) >= OFFSET_ENTRY_BYTES; is_first = false) {
        int64_t offset = dump->base_offset + wire_get_i32(&in);
        int32_t position = wire_get_i32(&in);
        if (offset == dump->base_offset && position == 0 && !is_first) {
            return; /* Kafka preallocates the file with zeros. */
        }
        if (!dump->options->verify_index_only) {
            printf("offset: %" PRId64 " position: %" PRId32 "\n", offset, position);
        }
        uint8_t header[BATCH_HEADER_BYTES];
        size_t size = 0;
        struct batch batch;
        if (index->segment == NULL || (offset == dump->base_offset && position == 0)) {
            continue;
        }
        if (position < 0 ||
            env_fs_read(dump->fs, index->segment, header, sizeof header, position, &size, NULL) !=
                ERR_NONE ||
            batch_parse_header(header, size, &batch, NULL) != ERR_NONE ||
            batch_last_offset(&batch) != offset) {
            dump_report(dump, INSPECT_REBUILDABLE,
                        "the segment has no batch at position %" PRId32
                        " that ends with offset %" PRId64,
                        position, offset);
        }
    }
}

/* Advances to the first intact batch that reaches `offset`. Returns false if there is none. */
static bool seek_batch(struct segment_checker *checker, struct scanned_batch *found, int64_t offset)
{
    while (found->batch.size == 0 || batch_last_offset(&found->batch) < offset) {
        enum err e = segment_checker_next(checker, found, NULL);
        if (e != ERR_NONE) {
            found->batch.size = 0;
        }
        if (e != ERR_NONE && e != ERR_CORRUPT) {
            return false;
        }
    }
    return true;
}

static void print_time_entries(struct index_dump *index)
{
    struct dump *dump = index->dump;
    struct wire_in in = wire_in_of(index->content.data, index->content.size);
    struct segment_context context = {.base_offset = dump->base_offset, .end_offset = INT64_MAX};
    struct segment_checker checker;
    struct scanned_batch found = {0};
    segment_checker_init(&checker, dump->fs, index->segment, 0, index->segment_size, &context);
    for (bool is_first = true; wire_in_left(&in) >= TIME_ENTRY_BYTES; is_first = false) {
        int64_t timestamp = wire_get_i64(&in);
        int64_t offset = dump->base_offset + wire_get_i32(&in);
        bool is_zero = offset == dump->base_offset && timestamp == 0;
        if (is_zero && !is_first) {
            break;
        }
        if (!dump->options->verify_index_only) {
            printf("timestamp: %" PRId64 " offset: %" PRId64 "\n", timestamp, offset);
        }
        if (index->segment != NULL && !is_zero &&
            (!seek_batch(&checker, &found, offset) || found.batch.base_offset > offset ||
             found.batch.max_timestamp != timestamp)) {
            dump_report(dump, INSPECT_REBUILDABLE,
                        "the segment has no batch at offset %" PRId64
                        " whose largest timestamp is %" PRId64,
                        offset, timestamp);
        }
    }
    segment_checker_free(&checker);
}

/* Applies the checks of the index's structure that the broker makes when it loads the file. */
static bool is_well_formed(struct index_dump *index, bool has_times)
{
    struct segment_index decoded = {0};
    struct bytes none = {0};
    struct err_text text = {""};
    enum err e = index_decode(&decoded, has_times ? &none : &index->content,
                              has_times ? &index->content : &none, index->dump->base_offset,
                              index->segment_size, &text);
    index_free(&decoded);
    if (e != ERR_NONE) {
        dump_report(index->dump, INSPECT_REBUILDABLE, "%s", text.text);
    }
    return e == ERR_NONE;
}

static void print_index(struct dump *dump, bool has_times)
{
    struct index_dump index = {.dump = dump};
    if (!read_content(dump, &index.content)) {
        bytes_free(&index.content);
        return;
    }
    open_segment(&index);
    bool is_sane = is_well_formed(&index, has_times);
    if (index.content.size == 0 && !has_times) {
        printf("%s is empty.\n", dump->path);
    } else if (!dump->options->index_sanity_check) {
        (has_times ? print_time_entries : print_offset_entries)(&index);
    } else if (is_sane) {
        printf("%s passed sanity check.\n", dump->path);
    }
    env_file_unref(index.segment);
    bytes_free(&index.content);
}

void dump_offset_index(struct dump *dump)
{
    print_index(dump, false);
}

void dump_time_index(struct dump *dump)
{
    print_index(dump, true);
}

void dump_txn_index(struct dump *dump)
{
    LOCAL_BYTES(content);
    struct txns decoded = {0};
    struct err_text text = {""};
    if (read_content(dump, &content)) {
        struct wire_in in = wire_in_of(content.data, content.size);
        while (wire_in_left(&in) >= TXN_ENTRY_BYTES) {
            printf("version: %d", wire_get_i16(&in));
            printf(" producerId: %" PRId64, wire_get_i64(&in));
            printf(" firstOffset: %" PRId64, wire_get_i64(&in));
            printf(" lastOffset: %" PRId64, wire_get_i64(&in));
            printf(" lastStableOffset: %" PRId64 "\n", wire_get_i64(&in));
        }
        if (txns_decode(content.data, content.size, 0, &decoded, &text) != ERR_NONE) {
            dump_report(dump, INSPECT_REBUILDABLE, "%s", text.text);
        }
    }
    txns_free(&decoded);
}

static void print_producer(struct wire_in *in)
{
    printf("producerId: %" PRId64, wire_get_i64(in));
    printf(" producerEpoch: %d", wire_get_i16(in));
    int32_t last_sequence = wire_get_i32(in);
    int64_t last_offset = wire_get_i64(in);
    int32_t offset_delta = wire_get_i32(in);
    int64_t timestamp = wire_get_i64(in);
    printf(" coordinatorEpoch: %" PRId32, wire_get_i32(in));
    int64_t txn_first_offset = wire_get_i64(in);
    if (txn_first_offset >= 0) {
        printf(" currentTxnFirstOffset: OptionalLong[%" PRId64 "]", txn_first_offset);
    } else {
        printf(" currentTxnFirstOffset: OptionalLong.empty");
    }
    printf(" lastTimestamp: %" PRId64, timestamp);
    if (last_offset >= 0) {
        printf(" firstSequence: %" PRId64 " lastSequence: %" PRId32 " lastOffset: %" PRId64
               " offsetDelta: %" PRId32 " timestamp: %" PRId64,
               ((int64_t)last_sequence - offset_delta) & INT32_MAX, last_sequence, last_offset,
               offset_delta, timestamp);
    }
    printf("\n");
}

void dump_producer_snapshot(struct dump *dump)
{
    LOCAL_BYTES(content);
    struct producers decoded = {0};
    struct err_text text = {""};
    if (read_content(dump, &content)) {
        struct wire_in in = wire_in_of(content.data, content.size);
        wire_get_raw(&in, PRODUCER_HEADER_BYTES);
        while (in.error == ERR_NONE && wire_in_left(&in) >= PRODUCER_ENTRY_BYTES) {
            print_producer(&in);
        }
        if (producers_restore(&decoded, content.data, content.size, &text) != ERR_NONE) {
            dump_report(dump, INSPECT_REBUILDABLE, "%s", text.text);
        }
    }
    producers_free(&decoded);
}
