#include "broker/api/fetch/fetch_reader.h"

#include "broker/api/handlers.h"
#include "broker/log/cleaner/removal.h"
#include "broker/log/dir/dir_account.h"
#include "broker/log/read/range_check.h"
#include "broker/log/state/batch_cache.h"
#include "broker/log/trim/tiering.h"
#include "broker/memory/budget.h"
#include "common/wire/kafka_constants.h"
#include "common/wire/kafka_error.h"

/* Sending records with zero-copy keeps their segment file open and takes several system calls.
 * Small reads are therefore copied instead: up to COPY_MAX_BYTES per read and COPIED_MAX_BYTES per
 * response. */
enum { COPY_MAX_BYTES = BATCH_CACHE_READ_MAX_BYTES, COPIED_MAX_BYTES = 4 << 20 };

/* Under TLS, records that a job has checked stay in memory while responses use less than this part
 * of their limits. Slow clients then get file ranges long before they would be delayed or closed.
 * Beyond CHECKED_MAX_BYTES, buffers are not reused, and new pages cost more than a second read. */
enum { CHECKED_LIMIT_DIVISOR = 4, CHECKED_MAX_BYTES = 64 << 20 };

/* Kafka's replica id for tools that compare replicas. They see the log as a follower does. */

static void add_aborted(void *ctx, int64_t producer_id, int64_t first_offset)
{
    __typeof__(&((struct fetch_result *)0)->out.aborted_transactions) list = ctx;
    __typeof__(&list->items[0]) out = &list->items[list->count++];
    out->producer_id = producer_id;
    out->first_offset = first_offset;
}

/* Lists the aborted transactions in the range, whose records a read_committed consumer skips. */
static void list_aborted_transactions(struct fetch_part *part, const struct fetch_reader *reader)
{
    struct request *request = reader->request;
    int64_t from = part->requested.fetch_offset;
    if (reader->read.needs_aborted) {
        API_ARRAY(request, part->result->out.aborted_transactions,
                  replica_read_each_aborted(&reader->read, reader->log, from, NULL, NULL));
        part->result->out.aborted_transactions.count = 0;
        (void)replica_read_each_aborted(&reader->read, reader->log, from, add_aborted,
                                        &part->result->out.aborted_transactions);
    }
}

/* A client waits for a repair as for new records. Without an intact copy it gets CORRUPT_MESSAGE,
 * as it does from Kafka for a batch that Kafka notices to be invalid. */
static void apply_damage(const struct fetch_reader *reader, struct fetch_part *part)
{
    const struct log_read *read = &reader->read.log;
    if (fetch_is_repair(reader->request) && read->damage_end_offset >= 0) {
        fetch_part_fail(part, KAFKA_CORRUPT_MESSAGE);
    } else if (read->error != ERR_BUSY) {
        fetch_part_fail(part, read->error == ERR_CORRUPT ? KAFKA_CORRUPT_MESSAGE
                                                         : KAFKA_KAFKA_STORAGE_ERROR);
    }
    if (read->damage_end_offset >= 0 &&
        (fetch_is_repair(reader->request) || fetch_replica_id(reader->request) >= 0)) {
        part->result->out.damage_end_offset = read->damage_end_offset;
    }
}

/* The reader has logged the cause. A follower refers the consumer to the leader, which may have
 * replaced the segment since the follower last read the metadata. */
static enum kafka_error remote_read_error(const struct replica *replica, enum err error)
{
    if (error == ERR_IO && replica_check(replica, -1, true) != KAFKA_NONE) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return error == ERR_CORRUPT ? KAFKA_CORRUPT_MESSAGE : KAFKA_UNKNOWN_SERVER_ERROR;
}

/* A new replica needs to know whether the rest of the log fits on its disk. */
static int64_t uncopied_bytes(const struct fetch_reader *reader)
{
    const struct log_read *read = &reader->read.log;
    bool is_behind = read->size > 0 && read->next_offset < read->limit_offset;
    return is_behind && fetch_replica_id(reader->request) >= 0
               ? dir_account_bytes_from(reader->log, read->next_offset)
               : 0;
}

static bool may_keep_checked(const struct request *request, int64_t bytes)
{
    if (!request->context.uses_tls) {
        return false;
    }
    struct memory_usage usage = memory_budget_usage(request->api->env, MEMORY_RESPONSES);
    int64_t own_bytes = memory_account_bytes(request->context.account, MEMORY_RESPONSES) +
                        memory_account_bytes(request->context.account, MEMORY_DELAYED_REQUESTS);
    int64_t delayed_bytes = memory_budget_usage(request->api->env, MEMORY_DELAYED_REQUESTS).bytes;
    return own_bytes + bytes <= usage.share_bytes / CHECKED_LIMIT_DIVISOR &&
           usage.bytes + delayed_bytes + bytes <= usage.limit_bytes / CHECKED_LIMIT_DIVISOR &&
           usage.bytes + bytes <= CHECKED_MAX_BYTES;
}

static void charge_checked(struct fetch_reader *reader, int64_t change_bytes)
{
    memory_charge_set(&reader->checked, reader->request->context.account, MEMORY_RESPONSES,
                      reader->checked.bytes + change_bytes);
}

static void count_copy(struct fetch_reader *reader)
{
    const struct log_read *read = &reader->read.log;
    int64_t bytes = read->bytes != NULL && !reader->read.is_remote ? read->size : 0;
    if (read->keep_checked && bytes > read->copy_max_bytes) {
        charge_checked(reader, bytes);
    } else {
        reader->copied_bytes += bytes;
    }
}

static void count_toward_min_bytes(struct fetch_reader *reader, struct fetch_result *result)
{
    const struct log_read *read = &reader->read.log;
    bool has_records = reader->counted_bytes > 0 || read->size > 0;
    bool hit_limit =
        has_records && read->next_offset < read->limit_offset && read->size < read->max_bytes;
    int64_t bytes = hit_limit ? read->max_bytes : read->size;
    result->counted_offset = read->next_offset;
    result->counted_bytes += bytes;
    reader->counted_bytes += bytes;
    reader->is_behind |= has_records && read->more_segments;
}

static void take_records(struct fetch_reader *reader, struct fetch_part *part)
{
    const struct log_read *read = &reader->read.log;
    struct fetch_result *result = part->result;
    ASSERT((read->size > 0) == (read->file != NULL || read->bytes != NULL));
    result->range = (struct api_range){read->file, read->bytes, read->at, read->size,
                                       log_read_validation(read, reader->started_ms)};
    result->record_count = read->next_offset - part->progress.next_offset;
    reader->bytes += read->size;
    count_copy(reader);
    list_aborted_transactions(part, reader);
    result->out.remaining_bytes = uncopied_bytes(reader);
    if (result->out.clean_offset > 0) { /* A compaction may have run during the read. */
        result->out.removed_offset = log_removed_offset(reader->log);
    }
}

static void apply_read_error(struct fetch_reader *reader, struct fetch_part *part)
{
    const struct log_read *read = &reader->read.log;
    if (read->error == ERR_OUT_OF_RANGE) {
        fetch_part_fail(part, KAFKA_OFFSET_OUT_OF_RANGE);
    } else if (reader->read.is_remote && read->error == ERR_BUSY) {
        reader->awaits_remote = true;
    } else if (reader->read.is_remote && read->error != ERR_CANCELLED) {
        fetch_part_fail(part, remote_read_error(part->replica, read->error));
    } else if (read->damage_end_offset >= 0 || read->error == ERR_BUSY) {
        apply_damage(reader, part);
    } else if (read->error == ERR_CANCELLED) {
        /* The log was deleted or truncated during the read, so make the client retry. */
        fetch_part_fail(part, KAFKA_NOT_LEADER_OR_FOLLOWER);
    } else {
        env_warn(reader->request->api->env, "cannot read records for a Fetch request: %s (%s)",
                 read->text.text, err_name(read->error));
        fetch_part_fail(part, KAFKA_KAFKA_STORAGE_ERROR);
    }
}

static void apply_read_result(struct fetch_reader *reader)
{
    const struct log_read *read = &reader->read.log;
    struct fetch_part *part = reader->part;
    reader->part = NULL;
    if (read->error != ERR_NONE) {
        apply_read_error(reader, part);
        return;
    }
    count_toward_min_bytes(reader, part->result);
    if (read->size_only) {
        env_file_unref(read->file);
        buf_unref(read->bytes);
    } else {
        take_records(reader, part);
    }
}

static void on_read(struct replica_read *read)
{
    struct fetch_reader *reader = CONTAINER_OF(read, struct fetch_reader, read);
    if (read->log.keep_checked) {
        charge_checked(reader, -(int64_t)read->log.max_bytes);
    }
    apply_read_result(reader);
    reader->done(reader);
}

void fetch_reader_init(struct fetch_reader *reader, struct request *request,
                       void (*done)(struct fetch_reader *reader))
{
    reader->request = request;
    reader->done = done;
    reader->read.requester =
        (struct remote_requester){request->client, request->context.account, request->client};
    reader->read.needs_aborted = fetch_reads_committed(request);
    reader->read.done = on_read;
}

/* Returns the reader's log_read, with the inputs that a read and a count have in common. */
static struct log_read *prepare_read(struct fetch_reader *reader, const struct fetch_part *part,
                                     int64_t offset, int64_t max_bytes)
{
    ASSERT(reader->part == NULL && part->result->range.size == 0);
    struct log_read *read = &reader->read.log;
    memset(read, 0, offsetof(struct log_read, text) + 1); /* Most of the struct is this text. */
    read->offset = offset;
    read->limit_offset = part->result->limit_offset;
    read->max_bytes = (uint32_t)MAX(max_bytes, 0);
    /* The first batch may exceed the size limits (KIP-74). */
    read->min_one_batch = reader->counted_bytes == 0;
    int32_t replica_id = fetch_replica_id(reader->request);
    read->for_consumer = replica_id < 0 && replica_id != REPLICA_ID_DEBUGGING;
    return read;
}

static bool start_read(struct fetch_reader *reader, struct fetch_part *part)
{
    reader->part = part;
    reader->log = replica_log(part->replica);
    reader->started_ms = env_now_ms(reader->request->api->env);
    if (replica_read(part->replica, &reader->read)) {
        apply_read_result(reader);
        return true;
    }
    if (reader->read.log.keep_checked) {
        charge_checked(reader, reader->read.log.max_bytes);
    }
    return false;
}

bool fetch_reader_read(struct fetch_reader *reader, struct fetch_part *part, int64_t max_bytes)
{
    ASSERT(part->result->counted_bytes == 0);
    struct log_read *read = prepare_read(reader, part, part->progress.next_offset,
                                         MIN(part->requested.partition_max_bytes, max_bytes));
    int64_t copies = COPIED_MAX_BYTES - reader->copied_bytes;
    read->copy_max_bytes = (uint32_t)MAX(MIN(copies, COPY_MAX_BYTES), 1);
    if (reader->request->local != NULL) {
        read->want_bytes = true; /* There is no connection to send a file range to. */
        read->copy_max_bytes = 0;
    }
    read->recheck = part->result->follower.repeated;
    read->keep_checked = may_keep_checked(reader->request, read->max_bytes);
    return start_read(reader, part);
}

/* Returns true unless one local segment holds all the partition's readable records. */
static bool is_in_earlier_segment(const struct fetch_part *part)
{
    const struct log *log = replica_log(part->replica);
    int64_t offset = part->progress.next_offset;
    struct log_segment_info segment;
    return offset < log_local_start(log) || (log_find_segment(log, offset, &segment) &&
                                             segment.end_offset < part->result->limit_offset);
}

bool fetch_reader_count(struct fetch_reader *reader, struct fetch_part *part, int64_t max_bytes)
{
    /* Waiting cannot enlarge a read that stops at the end of its segment. Remote records must not
     * be counted at all: the remote reader returns a download or an error only once. */
    if (is_in_earlier_segment(part)) {
        reader->is_behind = true;
        return true;
    }
    const struct fetch_result *result = part->result;
    int64_t offset = MAX(result->counted_offset, part->progress.next_offset);
    int64_t wanted = MIN(part->requested.partition_max_bytes - result->counted_bytes, max_bytes);
    if (offset >= result->limit_offset || (wanted <= 0 && reader->counted_bytes > 0)) {
        return true;
    }
    prepare_read(reader, part, offset, wanted)->size_only = true;
    return start_read(reader, part);
}

void fetch_reader_forget_records(struct fetch_reader *reader)
{
    memory_charge_release(&reader->checked);
    reader->bytes = 0;
    reader->copied_bytes = 0;
}

void fetch_reader_reset(struct fetch_reader *reader)
{
    if (reader->part != NULL) {
        log_read_cancel(&reader->read.log);
        reader->part = NULL;
    }
    fetch_reader_forget_records(reader);
    reader->counted_bytes = 0;
    reader->is_behind = false;
    reader->awaits_remote = false;
}
