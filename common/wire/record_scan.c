#include "common/wire/record_scan.h"

#include "common/wire/record_iterator.h"
#include "common/wire/short_record.h"

struct record_run record_iterator_scan(const struct record_iterator *w)
{
    struct record_run run = {.min_timestamp_delta = INT32_MAX, .max_timestamp_delta = INT32_MIN};
    const uint8_t *next = w->in.at;
    int64_t max_size = w->options.max_record_bytes > 0 ? w->options.max_record_bytes : INT32_MAX;
    int64_t index = w->batch.records_count - w->left;
    if (w->in.end - next < SHORT_RECORD_MARGIN_BYTES) {
        return run;
    }
    const uint8_t *limit = w->in.end - SHORT_RECORD_MARGIN_BYTES;
    for (; index < w->batch.records_count; index++) {
        struct short_record record;
        if (!short_record_parse(next, limit, max_size, &record) || record.offset_delta != index) {
            break;
        }
        int32_t delta = record.timestamp_delta;
        run.has_null_key |= record.key_size < 0;
        run.min_timestamp_delta = delta < run.min_timestamp_delta ? delta : run.min_timestamp_delta;
        run.max_timestamp_delta = delta > run.max_timestamp_delta ? delta : run.max_timestamp_delta;
        next = record.end;
    }
    run.count = (int32_t)(index - (w->batch.records_count - w->left));
    run.size = (size_t)(next - w->in.at);
    return run;
}

void record_iterator_skip_run(struct record_iterator *w, const struct record_run *run)
{
    w->left -= run->count;
    w->in.at += run->size;
    w->record_end += run->size;
}
