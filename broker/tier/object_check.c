/* Checks the objects of one remote segment.
 *
 * Happy path: the manifest gives the sizes of the other objects and their checksums in the store.
 * The small indexes are read too, because nothing else confirms the manifest's entries for them.
 *
 * Failure modes: a store that fails proves nothing about the segment. */
#include "broker/log/log.h"
#include "broker/tier/tier_internal.h"

enum { BLOCK_BYTES = 4 << 20 };

struct object_check {
    struct env_task task;
    struct tier *tier;
    struct remote_segment *segment;
    struct remote_location location;
    enum check_depth depth;
    int32_t max_message_bytes;
    object_check_done *done;
    void *ctx;
    bool was_rewritten;
    bool was_read;
    enum err error;
    struct err_text text;
};

enum err object_scan_next(struct object_scan *scan, struct slice *batches, struct err_text *text)
{
    const struct remote_segment *segment = scan->segment;
    struct bytes *data = &scan->data;
    enum err e = scan->manifest != NULL
                     ? ERR_NONE
                     : remote_objects_read_manifest(scan->call, &scan->location,
                                                    segment->size_bytes, &scan->manifest, text);
    if (e == ERR_NOT_FOUND || e == ERR_CORRUPT) {
        scan->manifest =
            remote_objects_assume_manifest(scan->call, &scan->location, segment->size_bytes);
    }
    if (scan->manifest == NULL) {
        return e;
    }
    if (scan->downloaded_bytes == 0) {
        scan->cursor = scan_cursor_at_start(segment, segment->start_offset);
    } else {
        size_t rest = (size_t)(scan->downloaded_bytes - scan->cursor.position);
        memmove(data->data, data->data + data->size - rest, rest);
        data->size = rest;
    }
    int32_t unit = remote_manifest_alignment(scan->manifest);
    int32_t block_bytes = MAX(BLOCK_BYTES / unit, 1) * unit;
    int32_t size = MIN(block_bytes, segment->size_bytes - scan->downloaded_bytes);
    RETURN_IF_ERROR(remote_objects_read_log(scan->call, &scan->location, scan->manifest,
                                            scan->downloaded_bytes, size, data, text));
    scan->downloaded_bytes += size;
    struct batch_scan block = {.segment = segment,
                               .max_batch_bytes =
                                   MAX(SCAN_BATCH_MAX_BYTES, scan->max_message_bytes),
                               .timestamp_ms = -1,
                               .cursor = scan->cursor};
    e = batch_scan_run(&block, data->data, data->size, text);
    scan->cursor = block.cursor;
    *batches = (struct slice){NULL, data->data + block.batches_at, block.batches_bytes};
    return e;
}

void object_scan_free(struct object_scan *scan)
{
    remote_manifest_free(scan->manifest);
    bytes_free(&scan->data);
}

static enum err read_indexes(struct object_check *check, const struct remote_call *call,
                             const struct remote_manifest *manifest, enum remote_index first,
                             enum remote_index last)
{
    enum err e = ERR_NONE;
    for (enum remote_index i = first; e == ERR_NONE && i <= last; i++) {
        LOCAL_BYTES(index);
        e = remote_objects_read_index(call, &check->location, manifest, i, &index, &check->text);
    }
    return e;
}

static enum err check_manifest_and_state(struct object_check *check, struct remote_call *call,
                                         const struct remote_location *at,
                                         struct remote_manifest **manifest, bool *lacks_checksum,
                                         struct err_text *text)
{
    RETURN_IF_ERROR(
        remote_objects_read_manifest(call, at, check->segment->size_bytes, manifest, text));
    RETURN_IF_ERROR(
        remote_objects_check(call, at, *manifest, &check->was_rewritten, lacks_checksum, text));
    return read_indexes(check, call, *manifest, REMOTE_INDEX_PRODUCER_SNAPSHOT,
                        REMOTE_INDEX_TRANSACTION);
}

static void check_run(void *ctx, struct env_fs *fs)
{
    struct object_check *check = ctx;
    struct remote_call call = {{.store = check->tier->store, .fs = fs}, &check->tier->storage};
    const struct remote_location *at = &check->location;
    struct err_text *text = &check->text;
    struct remote_manifest *manifest = NULL;
    bool lacks_checksum = false;
    enum err e = check_manifest_and_state(check, &call, at, &manifest, &lacks_checksum, text);
    bool reads = check->depth == CHECK_CONTENT ||
                 (check->depth >= CHECK_UNCONFIRMED && lacks_checksum) ||
                 (check->depth >= CHECK_REWRITTEN && check->was_rewritten);
    if (e == ERR_NONE && reads) {
        check->was_read = true;
        e = read_indexes(check, &call, manifest, REMOTE_INDEX_OFFSET, REMOTE_INDEX_TIME);
    }
    struct object_scan scan = {.call = &call,
                               .segment = check->segment,
                               .location = *at,
                               .max_message_bytes = check->max_message_bytes,
                               .manifest = manifest};
    while (e == ERR_NONE && check->was_read && scan.downloaded_bytes < check->segment->size_bytes) {
        e = object_scan_next(&scan, &(struct slice){0}, text);
    }
    object_scan_free(&scan);
    check->error = e;
}

static void check_finished(void *ctx)
{
    struct object_check *check = ctx;
    enum err e = check->error;
    bool is_damage = e == ERR_NOT_FOUND || e == ERR_CORRUPT || e == ERR_UNSUPPORTED;
    if (is_damage) {
        remote_damage_record(check->tier, &check->location,
                             check->was_read ? REMOTE_CORRUPT : REMOTE_MISSING, check->text.text);
    } else if (e != ERR_NONE) {
        tier_note_store_error(check->tier);
    } else if (check->was_rewritten && !check->was_read) {
        remote_damage_record(check->tier, &check->location, REMOTE_SUSPECT, NULL);
    } else if (check->was_read || check->segment->presence == REMOTE_MISSING) {
        remote_damage_record(check->tier, &check->location, REMOTE_PRESENT, NULL);
    }
    check->done(check->ctx, e, is_damage, &check->text);
}

static void check_release(void *ctx)
{
    mem_free(((struct object_check *)ctx)->segment);
}

void object_check_start(const struct tiered_partition *partition,
                        const struct remote_segment *segment, enum check_depth depth,
                        object_check_done *done, void *ctx)
{
    static const struct env_task_ops ops = {check_run, check_finished, check_release};
    struct tier *tier = partition->tier;
    struct object_check *check = env_task_new(sizeof *check, &tier->tasks, &ops);
    check->tier = tier;
    check->segment = remote_segment_clone(segment);
    check->location = tier_locate(partition->remote, check->segment);
    check->max_message_bytes = log_configuration(partition->log)->max_message_bytes;
    check->depth = depth;
    check->done = done;
    check->ctx = ctx;
    tier_submit(tier, ENV_WORKER_REMOTE_DELETE, &check->task);
}
