#include "broker/history/activity_file.h"

#include "broker/history/file.h"

enum { MAGIC_HEADER = 0x41FF4800, MAGIC_RECORD = 0x41FF5200 };
enum { ALL_SERIES = (1 << ACTIVITY_SERIES_COUNT) - 1 };

int32_t activity_file_count(const struct activity_store *store)
{
    return (MAX(activity_store_slot_count(store) - 1, 0) / ACTIVITY_FILE_SLOTS) + 1;
}

char *activity_file_name(int32_t file)
{
    char name[sizeof ACTIVITY_FILE_PREFIX + sizeof "-2147483648"];
    snprintf(name, sizeof name, ACTIVITY_FILE_PREFIX "%d", file);
    return mem_strdup(name);
}

void activity_file_encode_header(const struct activity_store *store, int64_t now_ms,
                                 int64_t clock_skew_ms, bool is_stopped, struct bytes *out)
{
    struct activity_coverage header = activity_store_coverage(store, now_ms);
    header.clock_skew_ms = clock_skew_ms;
    header.saved_until_ms = is_stopped ? header.now_ms : header.saved_until_ms;
    header.is_stopped = is_stopped;
    header.file_count = activity_file_count(store);
    history_file_put_record(out, MAGIC_HEADER, &wire_activity_coverage, &header);
}

void activity_file_encode_slot(const struct activity_store *store, int32_t slot, int64_t now_ms,
                               struct bytes *out)
{
    LOCAL_ARENA(arena);
    struct activity_record record;
    if (activity_store_describe(store, slot, ALL_SERIES, now_ms, &arena, &record)) {
        history_file_put_record(out, MAGIC_RECORD, &wire_activity_record, &record);
    }
}

struct file_reader {
    struct activity_load *load;
    int32_t file;
};

static void take_header(struct activity_load *load, const struct activity_coverage *header)
{
    load->file_count = MAX(load->file_count, MIN(header->file_count, ACTIVITY_FILES_MAX));
    if (header->now_ms > load->header.now_ms ||
        (header->now_ms == load->header.now_ms && header->is_stopped)) {
        activity_store_restore_coverage(load->store, header);
        load->header = (struct activity_coverage){
            .now_ms = activity_clamp(header->now_ms),
            .saved_until_ms = activity_clamp(header->saved_until_ms),
            .clock_skew_ms =
                MAX(-ACTIVITY_VALUE_MAX, MIN(header->clock_skew_ms, ACTIVITY_VALUE_MAX)),
            .is_stopped = header->is_stopped,
            .broker_epoch = header->broker_epoch};
    }
}

static bool take_record(void *ctx, int32_t magic, struct wire_in body)
{
    const struct file_reader *reader = ctx;
    struct activity_load *load = reader->load;
    LOCAL_ARENA(arena);
    struct activity_coverage header;
    struct activity_record record;
    enum err error = magic == MAGIC_HEADER
                         ? wire_decode(&wire_activity_coverage, 0, &body, &header, &arena)
                         : wire_decode(&wire_activity_record, 0, &body, &record, &arena);
    if (error != ERR_NONE) {
        return false;
    }
    load->store = load->store != nullptr ? load->store : activity_store_new(load->max_bytes, 0);
    if (magic == MAGIC_HEADER) {
        take_header(load, &header);
    } else {
        activity_store_restore(load->store, &record, reader->file);
    }
    return true;
}

void activity_file_decode(struct activity_load *load, int32_t file, const struct bytes *content)
{
    struct history_record_reader reader = {
        {MAGIC_HEADER, MAGIC_RECORD}, take_record, &(struct file_reader){load, file}};
    size_t torn_bytes = 0;
    load->damaged_bytes += history_file_scan(content, &reader, &torn_bytes);
    load->damaged_bytes += torn_bytes; /* A file is replaced atomically. */
    load->file_count = MAX(load->file_count, file + 1);
}

void activity_file_finish(struct activity_load *load)
{
    if (load->store == nullptr) {
        return;
    }
    int64_t now_ms = activity_store_coverage(load->store, 0).now_ms;
    if (load->header.now_ms == 0) {
        struct activity_coverage unknown = {.begins_ms = now_ms, .saved_until_ms = now_ms};
        activity_store_restore_coverage(load->store, &unknown);
    }
    if (load->damaged_bytes > 0 || load->read_error.text[0] != '\0') {
        activity_store_mark_dropped(load->store);
    }
}

/* File 1 is tried even without file 0, whose header would have named it. */
void activity_file_load(struct activity_load *load, struct env_fs *fs, const char *dir)
{
    AUTO_FREE char *dir_copy = mem_strdup(dir);
    struct err_text problem = {""};
    for (int32_t file = 0; file < ACTIVITY_FILES_MAX; file++) {
        AUTO_FREE char *name = activity_file_name(file);
        struct history_file in = {.dir = dir_copy, .name = name};
        enum err error = history_file_read(&in, fs);
        if (error == ERR_NOT_FOUND && file >= MAX(load->file_count, 1)) {
            break;
        }
        problem = error != ERR_NONE ? in.text : problem;
        if (error != ERR_NOT_FOUND) {
            activity_file_decode(load, file, &in.content);
        }
        bytes_free(&in.content);
    }
    load->read_error = load->file_count > 0 ? problem : load->read_error;
    activity_file_finish(load);
}
