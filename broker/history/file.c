#include "broker/history/file.h"

#include "broker/log/format/format.h"
#include "broker/log/log.h"
#include "common/base/crc32c.h"

/* No text contains the byte 0xFF, so a reader that skips damage takes none for a record. */
enum { MAGIC_EVENT = 0x48FF4500, MAGIC_STATE = 0x48FF5300 };
enum { HEADER_BYTES = 12, FILE_BYTES_MAX = 32 << 20 };

/* Below this limit, a counter from the file cannot overflow. */
#define COUNTER_MAX (UINT64_C(1) << 60)

void history_file_put_record(struct bytes *out, int32_t magic, const struct wire_message *type,
                             const void *value)
{
    LOCAL_WIRE_OUT(header);
    LOCAL_WIRE_OUT(body);
    if (wire_encode(type, 0, value, &body) != ERR_NONE) {
        return; /* Only a name that the protocol cannot carry either causes this. */
    }
    wire_put_i32(&header, magic);
    wire_put_i32(&header, (int32_t)body.bytes.size);
    wire_put_i32(&header, (int32_t)crc32c(body.bytes.data, body.bytes.size));
    bytes_append(out, header.bytes.data, HEADER_BYTES);
    bytes_append(out, body.bytes.data, body.bytes.size);
}

void history_file_encode(const struct event_store *store, int64_t after_sequence,
                         const struct history_stored_state *state, struct bytes *out)
{
    const struct event_entry *written = event_store_previous(store, NULL);
    while (written != NULL && written->event.sequence > after_sequence) {
        written = event_store_previous(store, written);
    }
    for (struct list *node = written != NULL ? written->in_store.next : store->entries.next;
         node != &store->entries; node = node->next) {
        history_file_put_record(out, MAGIC_EVENT, &wire_history_stored_event,
                                &CONTAINER_OF(node, struct event_entry, in_store)->event);
    }
    struct principal_gaps gaps = store->gaps;
    struct history_stored_state with_gaps = *state;
    with_gaps.all_gaps_until_ms = gaps.all_until_ms;
    with_gaps.gaps.items = gaps.items;
    with_gaps.gaps.count = gaps.count;
    history_file_put_record(out, MAGIC_STATE, &wire_history_stored_state, &with_gaps);
}

static bool get_event(struct wire_in in, struct event_store *store,
                      struct history_stored_state *state)
{
    LOCAL_ARENA(arena);
    struct history_stored_event event;
    if (wire_decode(&wire_history_stored_event, 0, &in, &event, &arena) != ERR_NONE ||
        event.sequence <= store->last_sequence || (uint64_t)event.sequence > COUNTER_MAX ||
        (uint64_t)event.loss > COUNTER_MAX || (uint64_t)event.count > COUNTER_MAX) {
        return false;
    }
    event_store_add(store, &event);
    state->last_loss = MAX(state->last_loss, event.loss); /* The next state may be damaged. */
    return true;
}

static bool get_state(struct wire_in in, struct event_store *store,
                      struct history_stored_state *state)
{
    LOCAL_ARENA(arena);
    struct history_stored_state found;
    if (wire_decode(&wire_history_stored_state, 0, &in, &found, &arena) != ERR_NONE ||
        (uint64_t)found.last_loss > COUNTER_MAX ||
        (uint64_t)found.acknowledged_loss > (uint64_t)found.last_loss) {
        return false;
    }
    store->gaps.all_until_ms = MAX(store->gaps.all_until_ms, found.all_gaps_until_ms);
    FOR_EACH_ITEM(gap, found.gaps) {
        principal_gaps_add(&store->gaps, gap->principal_hash, gap->until_ms);
    }
    *state = found;
    state->gaps.items = NULL; /* They are in the arena. */
    state->gaps.count = 0;
    return true;
}

size_t history_file_scan(const struct bytes *content, const struct history_record_reader *reader,
                         size_t *torn_bytes)
{
    size_t damaged_bytes = 0;
    size_t intact_end = 0;
    for (size_t at = 0; at + HEADER_BYTES <= content->size;) {
        struct wire_in in = wire_in_of(content->data + at, content->size - at);
        int32_t magic = wire_get_i32(&in);
        size_t size = wire_get_u32(&in);
        uint32_t crc = wire_get_u32(&in);
        bool is_intact = (magic == reader->magics[0] || magic == reader->magics[1]) &&
                         size <= wire_in_left(&in) && crc == crc32c(in.at, size);
        if (is_intact && reader->take(reader->ctx, magic, wire_in_of(in.at, size))) {
            damaged_bytes += at - intact_end;
            at += HEADER_BYTES + size;
            intact_end = at;
        } else {
            at++;
        }
    }
    *torn_bytes = content->size - intact_end;
    return damaged_bytes;
}

struct decoded_history {
    struct event_store *store;
    struct history_stored_state *state;
};

static bool take_record(void *ctx, int32_t magic, struct wire_in body)
{
    const struct decoded_history *to = ctx;
    return magic == MAGIC_EVENT ? get_event(body, to->store, to->state)
                                : get_state(body, to->store, to->state);
}

size_t history_file_decode(const struct bytes *content, struct event_store *store,
                           struct history_stored_state *state)
{
    struct history_record_reader reader = {
        {MAGIC_EVENT, MAGIC_STATE}, take_record, &(struct decoded_history){store, state}};
    size_t torn_bytes = 0;
    size_t damaged_bytes = history_file_scan(content, &reader, &torn_bytes);
    store->dropped_until_ms = MAX(store->dropped_until_ms, state->dropped_until_ms);
    return torn_bytes < content->size ? damaged_bytes : content->size;
}

enum err history_file_read(struct history_file *file, struct env_fs *fs)
{
    AUTO_FREE char *path = path_join(file->dir, file->name);
    return env_fs_read_file(fs, path, FILE_BYTES_MAX, &file->content, &file->text);
}

enum err history_file_write(struct history_file *file, struct env_fs *fs)
{
    struct err_text *text = &file->text;
    struct env_iov iov = {.data = file->content.data, .size = file->content.size};
    int64_t free_bytes = 0;
    int64_t total_bytes = 0;
    RETURN_IF_ERROR(env_fs_space(fs, file->dir, &free_bytes, &total_bytes, text));
    if (free_bytes - (int64_t)iov.size < log_reserved_bytes(total_bytes) / 4 * 3) {
        return ERR_FAIL(text, ERR_NO_SPACE, "the disk of %s is full", file->dir);
    }
    AUTO_FREE char *path = path_join(file->dir, file->name);
    LOCAL_FILE(handle);
    if (file->position == 0) {
        /* The disk may have been unmounted since the node started. */
        AUTO_FREE char *meta_path = path_join(file->dir, "meta.properties");
        RETURN_IF_ERROR(env_fs_open(fs, meta_path, ENV_OPEN_READ, &handle, text));
        return env_fs_replace(fs, path, iov.data, iov.size, text);
    }
    RETURN_IF_ERROR(env_fs_open(fs, path, ENV_OPEN_WRITE, &handle, text));
    RETURN_IF_ERROR(env_fs_write(fs, handle, &iov, 1, file->position, text));
    return file->must_sync ? env_fs_sync_data(fs, handle, text) : ERR_NONE;
}
