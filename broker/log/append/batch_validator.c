/* Validates the record batches of Produce requests.
 *
 * Happy path: one streaming pass over the records finds nothing to correct, and the batch is
 * appended from the request buffer as it arrived.
 *
 * Failure modes: a batch is accepted or rejected as a whole. A batch that cannot be parsed gets one
 * error; a missing key or a timestamp out of range is also reported for each record. */
#include "broker/log/append/batch_validator.h"

#include "broker/log/format/batch_rewrite.h"
#include "common/wire/decompress.h"
#include "common/wire/kafka_error.h"
#include "common/wire/mirror.h"
#include "common/wire/record_iterator.h"
#include "common/wire/record_scan.h"

/* Constants for estimating the CPU cost of validating a batch. One unit of cost is the work of
 * decompressing one byte of gzip. */
enum { UNCOMPRESSED_BYTES_PER_COST = 16, DECOMPRESSOR_SETUP_COST = 2048 };

/* The limit on a batch's decompressed size. The default is the largest possible uncompressed batch,
 * and bounds how long one batch can occupy a worker thread. */
static size_t decompressed_batch_max_bytes = INT32_MAX;

void batch_validator_limit_decompression(size_t max_bytes)
{
    decompressed_batch_max_bytes = max_bytes;
}

static void reject(struct validation_result *result, enum kafka_error error, const char *message)
{
    result->error = error;
    result->message = message;
}

static void reject_record(struct validation_result *result, int32_t index, enum kafka_error error,
                          const char *message)
{
    /* As in Kafka, INVALID_TIMESTAMP takes precedence over the errors of other records. */
    if (result->error != KAFKA_INVALID_TIMESTAMP) {
        reject(result, error, message);
    }
    if (result->record_error_count < VALIDATION_RECORD_ERRORS_MAX) {
        *MEM_PUSH(result->record_errors, result->record_error_count,
                  result->record_error_capacity) = (struct record_error){index, message};
    }
}

/* Returns an error message for the producer, or NULL if the record's timestamp is acceptable. */
static const char *timestamp_problem(const struct batch *batch, int64_t timestamp,
                                     const struct log_config *config, int64_t now_ms)
{
    if (config->log_append_time || timestamp == -1) {
        return batch->attributes & BATCH_LOG_APPEND_TIME
                   ? "the batch has the timestamp type LogAppendTime; producers must use CreateTime"
                   : NULL;
    }
    if (timestamp < now_ms &&
        (uint64_t)now_ms - (uint64_t)timestamp > (uint64_t)config->timestamp_before_max_ms) {
        return "a record's timestamp is older than the topic's message.timestamp.before.max.ms "
               "allows; check the producer's clock or raise the limit";
    }
    if (timestamp > now_ms &&
        (uint64_t)timestamp - (uint64_t)now_ms > (uint64_t)config->timestamp_after_max_ms) {
        return "a record's timestamp is further in the future than the topic's "
               "message.timestamp.after.max.ms allows; check the producer's clock and that "
               "timestamps are in milliseconds";
    }
    return NULL;
}

static void check_header(const uint8_t *data, const struct batch *batch,
                         const struct log_config *config, struct validation_result *result)
{
    if (batch->base_offset != 0) {
        reject(result, KAFKA_INVALID_RECORD, "the base offset of a produced batch must be 0");
    } else if (batch->size > (uint32_t)config->max_message_bytes) {
        reject(result, KAFKA_MESSAGE_TOO_LARGE,
               "the batch is larger than the topic's max.message.bytes; send smaller batches or "
               "raise the limit");
    } else if (!batch_crc_ok(data, batch)) {
        reject(result, KAFKA_CORRUPT_MESSAGE, "the batch does not match its checksum");
    } else {
        result->error = batch_check_produced(batch, &result->message);
    }
}

static void add_timestamp(struct batch_summary *summary, int64_t timestamp)
{
    if (timestamp < summary->min_timestamp && timestamp != -1) {
        summary->min_timestamp = timestamp;
    }
    summary->max_timestamp = MAX(summary->max_timestamp, timestamp);
}

/* Adds a run of records to the summary, or returns false if they must be checked one by one. */
static bool accept_run(const struct batch *batch, const struct record_run *run,
                       const struct log_config *config, int64_t now_ms,
                       struct batch_summary *summary)
{
    int64_t oldest, newest;
    if (__builtin_add_overflow(batch->base_timestamp, run->min_timestamp_delta, &oldest) ||
        __builtin_add_overflow(batch->base_timestamp, run->max_timestamp_delta, &newest) ||
        oldest < 0 || (config->compacted && run->has_null_key) ||
        timestamp_problem(batch, oldest, config, now_ms) != NULL ||
        timestamp_problem(batch, newest, config, now_ms) != NULL) {
        return false;
    }
    add_timestamp(summary, oldest);
    add_timestamp(summary, newest);
    summary->has_uncompactable_key |= run->has_null_key;
    return true;
}

/* Checks the key and timestamp of every record, and reports invalid records in `result`. Returns an
 * error only if the records cannot be decoded within the size limits. */
static enum err check_records(const uint8_t *data, const struct batch *batch,
                              const struct log_config *config, int64_t now_ms, size_t budget,
                              struct batch_summary *summary, struct validation_result *result)
{
    /* Ignore a LogAppendTime flag set by the producer, so that the iterator returns each record's
     * own timestamp. The flag is also cleared in the stored batch. */
    struct batch as_stored = *batch;
    as_stored.attributes &= (uint16_t)~BATCH_LOG_APPEND_TIME;
    struct record_iterator walk;
    struct record record;
    record_iterator_stream(
        &walk, data, &as_stored,
        (struct record_stream_options){.max_record_bytes = config->max_decompressed_message_bytes,
                                       .budget_bytes = budget,
                                       .any_offsets = true});
    bool scans = true;
    for (int32_t index = 0; record_iterator_next(&walk, &record); index++) {
        const char *problem = timestamp_problem(batch, record.timestamp, config, now_ms);
        if (config->compacted && record.key.size < 0) {
            reject_record(result, index, KAFKA_INVALID_RECORD,
                          "a record of a compacted topic must have a key");
        } else if (config->compacted && record.key.size > RECORD_KEY_BYTES_MAX) {
            reject_record(result, index, KAFKA_INVALID_RECORD,
                          "a key in a compacted topic must not exceed 64 MiB");
        } else if (problem != NULL) {
            reject_record(result, index, KAFKA_INVALID_TIMESTAMP, problem);
        }
        summary->has_uncompactable_key |= (uint32_t)record.key.size > RECORD_KEY_BYTES_MAX;
        add_timestamp(summary, record.timestamp);
        summary->needs_rewrite |= record.offset != index;
        struct record_run run = scans ? record_iterator_scan(&walk) : (struct record_run){0};
        if (run.count > 0 && accept_run(batch, &run, config, now_ms, summary)) {
            record_iterator_skip_run(&walk, &run);
            index += run.count;
        } else if (run.count > 0) {
            scans = false; /* Scanning the run again after each record would take quadratic time. */
        }
    }
    /* If no record has a timestamp but the header has a base timestamp, rewrite the batch to clear
     * it. The log would otherwise assume that the header's maximum timestamp is missing, and would
     * decompress the batch to look for it. */
    summary->needs_rewrite |= summary->max_timestamp < 0 && batch->base_timestamp >= 0;
    summary->decompressed_bytes = (size_t)walk.decompressed_bytes;
    record_iterator_free(&walk);
    return walk.in.error;
}

/* Returns an error message for the producer, or NULL if every consumer can decode the batch. */
static const char *encoding_problem(const uint8_t *data, const struct batch *batch, enum err parsed)
{
    if (parsed == ERR_BUSY) {
        return "the batch is larger after decompression than 2 GiB, or than an eighth of a small "
               "broker's memory; send smaller batches";
    }
    if (parsed == ERR_TOO_LARGE) {
        return "a record is larger after decompression than the topic's "
               "max.decompressed.message.bytes; send smaller records or raise the limit";
    }
    if (parsed != ERR_NONE) {
        return "the batch's records cannot be decoded, or their number differs from the batch "
               "header; this is a fault in the producer's client library";
    }
    if (!compression_is_portable(batch_codec(batch), data + BATCH_HEADER_BYTES,
                                 batch->size - BATCH_HEADER_BYTES)) {
        return "the batch uses a compression option that Java consumers cannot read, such as "
               "linked lz4 blocks; use another codec or client library";
    }
    return NULL;
}

static enum batch_codec target_codec(const struct batch *batch, const struct log_config *config)
{
    return config->recompress ? config->codec : batch_codec(batch);
}

static void rewrite(const uint8_t *data, const struct batch *batch, const struct log_config *config,
                    const struct batch_summary *summary, struct validation_result *result)
{
    struct batch_rewrite how = {.codec = target_codec(batch, config),
                                .level = config->compression_level,
                                .size_hint = summary->decompressed_bytes,
                                .delete_horizon_ms = -1,
                                .renumber = true,
                                .max_bytes = config->max_message_bytes};
    LOCAL_BYTES(out);
    bool fits = batch_rewrite(data, batch, &how, &out);
    if (!fits && how.codec == BATCH_GZIP && how.level == COMPRESSION_FAST_GZIP_LEVEL) {
        how.level = COMPRESSION_DEFAULT_LEVEL; /* A batch that fits on Kafka must fit here. */
        fits = batch_rewrite(data, batch, &how, &out);
        result->cost += summary->decompressed_bytes;
    }
    if (fits) {
        result->rewritten = buf_copy(out.data, out.size);
    } else {
        reject(
            result, KAFKA_MESSAGE_TOO_LARGE,
            "the batch is larger than max.message.bytes or socket.request.max.bytes after "
            "conversion to the topic's compression.type; send smaller batches or raise the limit");
    }
    result->cost += summary->decompressed_bytes;
}

/* Returns how many decompressed bytes cost as little as uncompressed ones. lz4 and snappy are that
 * fast, but the discount is limited so that tiny requests cannot cause a lot of work. */
static size_t cheap_bytes(const struct batch *batch)
{
    bool is_fast = batch_codec(batch) == BATCH_LZ4 || batch_codec(batch) == BATCH_SNAPPY;
    return is_fast ? (size_t)batch->size * UNCOMPRESSED_BYTES_PER_COST : 0;
}

static size_t decompression_cost(const struct batch *batch, size_t bytes)
{
    size_t cheap = bytes < cheap_bytes(batch) ? bytes : cheap_bytes(batch);
    return cheap / UNCOMPRESSED_BYTES_PER_COST + (bytes - cheap);
}

/* The inverse of decompression_cost(). */
static size_t affordable_bytes(const struct batch *batch, size_t budget)
{
    size_t cheap_cost = decompression_cost(batch, cheap_bytes(batch));
    return budget <= cheap_cost ? budget * UNCOMPRESSED_BYTES_PER_COST
                                : cheap_bytes(batch) + (budget - cheap_cost);
}

/* Estimates the CPU cost of validation, assuming that gzip and zstd data expands eightfold. */
static size_t estimate_cost(const struct batch *batch)
{
    bool compressed = batch_codec(batch) != BATCH_NONE;
    size_t size = batch->size;
    return (compressed ? DECOMPRESSOR_SETUP_COST : 0) +
           (compressed && cheap_bytes(batch) == 0 ? 8 * size : size / UNCOMPRESSED_BYTES_PER_COST);
}

bool validate_batch(uint8_t *data, size_t size, const struct log_config *config, int64_t now_ms,
                    size_t budget, struct validation_result *result)
{
    struct batch batch;
    enum err error = batch_parse(data, size, &batch, NULL);
    ASSERT(error == ERR_NONE && batch.size == size);
    bool compressed = batch_codec(&batch) != BATCH_NONE;
    bool recompress = target_codec(&batch, config) != batch_codec(&batch);
    bool may_rewrite = budget == VALIDATION_UNLIMITED;
    /* If the estimate exceeds `budget`, give up before decompressing anything, so that the caller
     * can retry on a worker thread. */
    size_t cost = estimate_cost(&batch);
    *result = (struct validation_result){0};
    if (cost >= budget || (recompress && !may_rewrite)) {
        return false;
    }
    result->cost = cost;
    check_header(data, &batch, config, result);
    if (result->error != KAFKA_NONE) {
        return true;
    }
    struct batch_summary summary = {.min_timestamp = INT64_MAX, .max_timestamp = -1};
    error = check_records(data, &batch, config, now_ms,
                          may_rewrite ? decompressed_batch_max_bytes
                                      : affordable_bytes(&batch, budget - cost),
                          &summary, result);
    if (!may_rewrite && (error == ERR_BUSY || summary.needs_rewrite)) {
        validation_result_free(result);
        return false;
    }
    result->cost += compressed ? decompression_cost(&batch, summary.decompressed_bytes) : 0;
    result->summary = summary;
    const char *problem = encoding_problem(data, &batch, error);
    if (problem != NULL) {
        result->record_error_count = 0;
        reject(result, KAFKA_INVALID_RECORD, problem);
    }
    if (result->error != KAFKA_NONE) {
        return true;
    }
    struct batch corrected = batch;
    corrected.attributes &= (uint16_t)~BATCH_LOG_APPEND_TIME;
    corrected.max_timestamp = summary.max_timestamp;
    if (recompress || summary.needs_rewrite) {
        rewrite(data, &corrected, config, &summary, result);
    } else if (corrected.attributes != batch.attributes ||
               corrected.max_timestamp != batch.max_timestamp) {
        batch_write_header(data, &corrected);
    }
    return true;
}

void validation_result_free(struct validation_result *result)
{
    buf_unref(result->rewritten);
    mem_free(result->record_errors);
    *result = (struct validation_result){0};
}

bool summarize_batch(uint8_t *data, size_t size, size_t *budget, struct batch_summary *summary)
{
    /* With LogAppendTime, any timestamp is valid. A batch with that flag is rejected unchanged. */
    static const struct log_config permissive = {.max_message_bytes = INT32_MAX,
                                                 .log_append_time = true};
    struct batch batch;
    struct validation_result result;
    ASSERT(*budget != VALIDATION_UNLIMITED);
    if (batch_parse(data, size, &batch, NULL) != ERR_NONE || batch.size != size ||
        !validate_batch(data, size, &permissive, 0, *budget, &result)) {
        return false;
    }
    bool is_valid = result.error == KAFKA_NONE;
    *budget -= result.cost < *budget ? result.cost : *budget;
    *summary = result.summary;
    validation_result_free(&result);
    return is_valid;
}

bool batch_summary_is_acceptable(const uint8_t *data, size_t size,
                                 const struct batch_summary *summary,
                                 const struct log_config *config, int64_t now_ms)
{
    struct batch batch;
    enum err error = batch_parse(data, size, &batch, NULL);
    ASSERT(error == ERR_NONE);
    int64_t oldest = summary->min_timestamp != INT64_MAX ? summary->min_timestamp : -1;
    return batch.size <= (uint32_t)config->max_message_bytes &&
           summary->decompressed_bytes <= (size_t)config->max_decompressed_message_bytes &&
           target_codec(&batch, config) == batch_codec(&batch) &&
           !(config->compacted && summary->has_uncompactable_key) &&
           timestamp_problem(&batch, oldest, config, now_ms) == NULL &&
           timestamp_problem(&batch, summary->max_timestamp, config, now_ms) == NULL;
}

/* Returns an error message, or NULL if a mirror may append a batch with this header. */
static const char *mirrored_header_problem(const uint8_t *data, const struct batch *batch)
{
    if (batch->producer_id != -1 || batch->producer_epoch != -1 || batch->base_sequence != -1 ||
        (batch->attributes & BATCH_TRANSACTIONAL)) {
        return "a mirrored batch must have no producer and no transaction";
    }
    if ((batch->attributes & BATCH_CONTROL) && !mirror_is_marker(data, batch)) {
        return "a mirror may write no other control batch than its marker";
    }
    if (batch_codec(batch) > BATCH_ZSTD) {
        return "unknown compression type";
    }
    return NULL;
}

/* Decodes all records within `limit_bytes`, and adds their size to *decompressed_bytes. */
static enum err check_mirrored_records(const uint8_t *data, const struct batch *batch,
                                       size_t limit_bytes, size_t *decompressed_bytes)
{
    struct record_iterator walk;
    struct record record;
    int64_t previous_offset = -1;
    bool is_ordered = true;
    record_iterator_stream(&walk, data, batch,
                           (struct record_stream_options){.budget_bytes = MAX(limit_bytes, 1)});
    while (record_iterator_next(&walk, &record)) {
        is_ordered &= record.offset > previous_offset;
        previous_offset = record.offset;
    }
    *decompressed_bytes += (size_t)walk.decompressed_bytes;
    record_iterator_free(&walk);
    return walk.in.error == ERR_NONE && !is_ordered ? ERR_CORRUPT : walk.in.error;
}

bool validate_mirrored_batches(const uint8_t *data, size_t size, size_t budget,
                               struct validation_result *result)
{
    *result = (struct validation_result){0};
    size_t *total_bytes = &result->summary.decompressed_bytes;
    struct batch batch;
    int64_t first_offset = -1;
    int64_t next_offset = -1;
    for (size_t at = 0; at < size && result->error == KAFKA_NONE; at += batch.size) {
        if (batch_parse(data + at, size - at, &batch, NULL) != ERR_NONE) {
            reject(result, KAFKA_INVALID_RECORD, "the records are not whole batches in format 2");
            break;
        }
        result->cost += estimate_cost(&batch);
        if (result->cost >= budget) {
            return false;
        }
        first_offset = at == 0 ? batch.base_offset : first_offset;
        const char *problem = mirrored_header_problem(data + at, &batch);
        if (!batch_crc_ok(data + at, &batch)) {
            reject(result, KAFKA_CORRUPT_MESSAGE, "the batch does not match its checksum");
        } else if ((at > 0 && batch.base_offset != next_offset) ||
                   batch_next_offset(&batch) - first_offset > MIRROR_APPEND_OFFSETS_MAX) {
            reject(result, KAFKA_INVALID_RECORD,
                   "a mirror's batches must have consecutive offsets, fewer than 2^31 in all");
        } else if (problem == NULL) {
            /* The limit on one batch applies to the whole append, so that it bounds a job. */
            size_t before = *total_bytes;
            size_t limit_bytes =
                budget == VALIDATION_UNLIMITED
                    ? decompressed_batch_max_bytes - MIN(before, decompressed_batch_max_bytes)
                    : affordable_bytes(&batch, budget - result->cost);
            enum err error = check_mirrored_records(data + at, &batch, limit_bytes, total_bytes);
            if (error == ERR_BUSY && budget != VALIDATION_UNLIMITED) {
                return false;
            }
            result->cost += batch_codec(&batch) != BATCH_NONE
                                ? decompression_cost(&batch, *total_bytes - before)
                                : 0;
            if (error == ERR_BUSY && before > 0) {
                reject(
                    result, MIRROR_ERROR_TOO_MANY_BATCHES,
                    "the mirror's batches are too large after decompression; send fewer at once");
            }
            problem = error != ERR_NONE ? encoding_problem(data + at, &batch, error) : NULL;
        }
        if (result->error == KAFKA_NONE && problem != NULL) {
            reject(result, KAFKA_INVALID_RECORD, problem);
        }
        next_offset = batch_next_offset(&batch);
    }
    return true;
}
