/* Happy path: the last index entry leads to the end of the log, and the newest producer snapshot to
 * the open transactions, so little is read. Only a transaction log is read in full.
 *
 * Failure modes: a torn write beyond the recovery point is ignored. Other damage is skipped and
 * reported. */
#include "broker/log/read/inspect_stray.h"

#include "broker/log/format/index_file.h"
#include "broker/log/format/segment_checker.h"
#include "broker/log/log_internal.h"
#include "broker/log/set_aside/set_aside.h"
#include "common/wire/record_iterator.h"
#include "common/wire/adoption.h"
#include "common/wire/messages/transaction_log_key.h"
#include "common/wire/messages/transaction_log_value.h"
#include "common/wire/reflection.h"

enum { BATCH_BYTES_MAX = 64 << 20, TRANSACTIONAL_ID_BYTES_MAX = 200 };

struct stray_inspection {
    struct task task;
    struct arena arena;
    const char *path;
    int64_t recovery_point; /* The records below this offset were durable; -1 if unknown. */
    struct inspect_stray_request request;
    struct inspect_stray_response *response;
    struct offset_list segments;
    struct offset_list snapshots;
    struct producers producers;
    bool follows_damage;
    _Atomic bool is_cancelled;
    inspect_stray_fn *done;
    void *ctx;
};

static bool decode_versioned(struct wire_bytes bytes, const struct wire_message *schema, void *out,
                             struct arena *arena)
{
    struct wire_in in = wire_in_of(bytes.data, (size_t)MAX(bytes.size, 0));
    int16_t version = wire_get_i16(&in);
    return version >= 0 && version <= wire_message_max(schema) &&
           wire_decode(schema, version, &in, out, arena) == ERR_NONE;
}

DEFINE_ORDER(by_producer, struct inspect_stray_request_transaction,
             COMPARE(a->producer_id, b->producer_id))

static void apply_state_record(struct stray_inspection *self, const struct record *record)
{
    LOCAL_ARENA(arena);
    struct transaction_log_key key;
    struct transaction_log_value value;
    if (!decode_versioned(record->key, &wire_transaction_log_key, &key, &arena) ||
        !decode_versioned(record->value, &wire_transaction_log_value, &value, &arena)) {
        self->response->is_damaged = true;
        return;
    }
    const struct inspect_stray_request_transaction *all = self->request.transactions.items;
    int32_t count = self->request.transactions.count;
    struct inspect_stray_request_transaction wanted = {.producer_id = value.producer_id};
    const struct inspect_stray_request_transaction *open =
        ARRAY_SEARCH(&wanted, all, count, by_producer);
    if (open == NULL) {
        return;
    }
    while (open > all && open[-1].producer_id == value.producer_id) {
        open--;
    }
    key.transactional_id.size = MIN(key.transactional_id.size, TRANSACTIONAL_ID_BYTES_MAX);
    for (; open < all + count && open->producer_id == value.producer_id; open++) {
        struct inspect_stray_response_outcome *out = &self->response->outcomes.items[open - all];
        out->outcome =
            (int8_t)adoption_update_outcome((enum adoption_outcome)out->outcome, open, &value);
        if (out->transactional_id.data == NULL) {
            out->transactional_id = wire_str(wire_str_dup(&self->arena, key.transactional_id));
        }
    }
}

static enum err apply_batch(struct stray_inspection *self, const struct scanned_batch *found)
{
    self->response->last_epoch = found->batch.partition_leader_epoch;
    self->response->end_offset = batch_next_offset(&found->batch);
    self->response->is_damaged |= self->follows_damage;
    if (self->request.transactions.count == 0) {
        return ERR_NONE;
    }
    struct record_iterator records;
    struct record record;
    RETURN_IF_ERROR(record_iterator_init(&records, found->bytes, found->batch.size, BATCH_BYTES_MAX,
                                         &self->task.text));
    while (record_iterator_next(&records, &record)) {
        if (record.value.size >= 0) {
            apply_state_record(self, &record);
        }
    }
    record_iterator_free(&records);
    return ERR_NONE;
}

static enum err read_segment(struct stray_inspection *self, struct env_fs *fs, int64_t base_offset,
                             bool only_tail)
{
    struct err_text *text = &self->task.text;
    LOCAL_FILE(file);
    int64_t size = 0;
    RETURN_IF_ERROR(
        segment_open_file(fs, self->path, base_offset, ".log", ENV_OPEN_READ, &file, text));
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, text));
    struct index_search search = {.fs = fs,
                                  .log_path = self->path,
                                  .base_offset = base_offset,
                                  .file = file,
                                  .file_size = size};
    struct segment_context context = {
        .log_path = self->path, .base_offset = base_offset, .end_offset = INT64_MAX};
    struct segment_checker checker;
    segment_checker_init(&checker, fs, file, only_tail ? index_file_floor(&search, INT64_MAX) : 0,
                         size, &context);
    enum err e = ERR_NONE;
    while (e == ERR_NONE || e == ERR_CORRUPT) {
        struct scanned_batch found;
        e = self->is_cancelled ? ERR_CANCELLED : segment_checker_next(&checker, &found, text);
        e = e == ERR_NONE ? apply_batch(self, &found) : e;
        self->follows_damage = e == ERR_CORRUPT || (e != ERR_NONE && self->follows_damage);
    }
    segment_checker_free(&checker);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err find_end(struct stray_inspection *self, struct env_fs *fs)
{
    struct inspect_stray_response *response = self->response;
    for (size_t i = self->segments.count; i > 0 && response->last_epoch < 0; i--) {
        RETURN_IF_ERROR(read_segment(self, fs, self->segments.items[i - 1], true));
        self->follows_damage = false;
        if (response->last_epoch < 0) { /* The last indexed batch may be the torn one. */
            RETURN_IF_ERROR(read_segment(self, fs, self->segments.items[i - 1], false));
            self->follows_damage = false;
        }
    }
    response->end_offset =
        MAX(response->end_offset, self->segments.items[self->segments.count - 1]);
    return ERR_NONE;
}

static enum err read_producers(struct stray_inspection *self, struct env_fs *fs)
{
    struct err_text *text = &self->task.text;
    int64_t start_offset = self->segments.items[0];
    int64_t end_offset = self->response->end_offset;
    int64_t snapshot = -1;
    RETURN_IF_ERROR(segment_list_offsets(fs, self->path, SEGMENT_SNAPSHOT, &self->snapshots, text));
    for (size_t i = self->snapshots.count; i > 0 && snapshot < 0; i--) {
        int64_t offset = self->snapshots.items[i - 1];
        if (offset >= start_offset && offset <= end_offset &&
            producers_read_snapshot(&self->producers, fs, self->path, offset, NULL) == ERR_NONE) {
            snapshot = offset;
        } else { /* An older snapshot only lengthens the replay. */
            producers_free(&self->producers);
        }
    }
    return producers_rebuild(&self->producers, fs, self->path, snapshot, NULL, self->segments.items,
                             self->segments.count, false, start_offset, start_offset, end_offset,
                             NULL, text);
}

static void report_producers(struct stray_inspection *self)
{
    struct inspect_stray_response *response = self->response;
    struct producer_iterator iterator = {0};
    const struct producer *producer = NULL;
    response->is_damaged |= self->producers.damage.found;
    ITEMS_RESERVE(&self->arena, response->open_transactions, self->producers.open.count);
    while ((producer = producer_table_next(&self->producers.table, &iterator)) != NULL) {
        if (producer->id < ADOPTION_PRODUCER_ID_MAX) {
            response->next_producer_id = producer->id + 1;
        }
        if (producer->txn_first_offset >= 0) {
            ASSERT((size_t)response->open_transactions.count < self->producers.open.count);
            response->open_transactions.items[response->open_transactions.count++] =
                (struct inspect_stray_response_transaction){producer->id, producer->epoch,
                                                            producer->txn_first_offset,
                                                            producer->last_timestamp};
        }
    }
}

static enum err inspect(struct stray_inspection *self, struct env_fs *fs)
{
    RETURN_IF_ERROR(
        segment_list_offsets(fs, self->path, SEGMENT_RECORDS, &self->segments, &self->task.text));
    if (self->request.transactions.count > 0) {
        FOR_EACH_ITEM(base_offset, self->segments) {
            self->response->end_offset = *base_offset;
            RETURN_IF_ERROR(read_segment(self, fs, *base_offset, false));
        }
    } else if (self->segments.count > 0) {
        RETURN_IF_ERROR(find_end(self, fs));
        RETURN_IF_ERROR(read_producers(self, fs));
        report_producers(self);
    }
    self->response->is_damaged |= self->response->end_offset < self->recovery_point;
    return ERR_NONE;
}

static void inspection_run(struct task *task, struct env_fs *fs)
{
    task->error = inspect(CONTAINER_OF(task, struct stray_inspection, task), fs);
}

static void inspection_finished(struct task *task)
{
    struct stray_inspection *self = CONTAINER_OF(task, struct stray_inspection, task);
    if (self->is_cancelled) {
        return;
    }
    if (task->error != ERR_NONE) {
        self->response->error_code = KAFKA_KAFKA_STORAGE_ERROR;
        self->response->error_message = wire_str(arena_printf(
            &self->arena, "cannot read %s (%s); repair it, or move it away and restart the broker",
            self->path, task->text.text));
    }
    self->done(self->ctx, self->response, self->arena);
    self->arena = (struct arena){0};
}

static void inspection_release(struct task *task)
{
    struct stray_inspection *self = CONTAINER_OF(task, struct stray_inspection, task);
    producers_free(&self->producers);
    mem_free(self->segments.items);
    mem_free(self->snapshots.items);
    arena_free(&self->arena);
}

struct stray_inspection *inspect_stray_start(struct log_dir *dir,
                                             const struct set_aside_item *stray,
                                             const struct inspect_stray_request *request,
                                             inspect_stray_fn *done, void *ctx)
{
    static const struct task_ops ops = {inspection_run, inspection_finished, inspection_release};
    struct stray_inspection *self = task_new(sizeof *self, dir, NULL, &ops);
    self->path = arena_strdup(&self->arena, stray->path);
    self->recovery_point = stray->recovery_point;
    self->done = done;
    self->ctx = ctx;
    wire_value_copy(wire_value_of(&wire_inspect_stray_request, 0, &self->request),
                    wire_value_view(&wire_inspect_stray_request, 0, request), &self->arena);
    self->response = arena_alloc(&self->arena, sizeof *self->response);
    *self->response =
        (struct inspect_stray_response){.error_message = WIRE_STR_NULL, .last_epoch = -1};
    ITEMS_NEW(&self->arena, self->response->outcomes, request->transactions.count);
    task_submit(&self->task, dir->bulk_queue);
    return self;
}

void inspect_stray_cancel(struct stray_inspection *inspection)
{
    inspection->is_cancelled = true;
}
