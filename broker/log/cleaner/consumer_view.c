#include "broker/log/cleaner/consumer_view.h"

#include "broker/log/state/segment.h"
#include "broker/log/format/batch_rewrite.h"
#include "common/wire/record_iterator.h"

/* Filtering needs a copy. It may be larger than other copies, so that a long run of retained
 * batches takes few requests. */
enum { FILTERED_COPY_FACTOR = 8 };

struct consumer_view consumer_view_of(const struct log *log, uint32_t copy_max_bytes)
{
    return (struct consumer_view){.enabled = true,
                                  .hidden = removal_hidden_set(log),
                                  .copy_max_bytes = copy_max_bytes > 0 ? (int64_t)copy_max_bytes *
                                                                             FILTERED_COPY_FACTOR
                                                                       : INT64_MAX};
}

bool consumer_view_hides(const struct consumer_view *view, const struct batch *batch,
                         const struct record *record)
{
    return expired_set_contains(view->hidden, batch) &&
           ((batch->attributes & BATCH_CONTROL) || record->value.size < 0);
}

bool consumer_view_extend(struct consumer_view *view, const struct batch *batch,
                          int64_t range_bytes, bool min_one_batch)
{
    bool needs_filter =
        view->needs_filter || (view->enabled && (batch_is_placeholder(batch) ||
                                                 expired_set_contains(view->hidden, batch)));
    if (needs_filter && range_bytes + batch->size > view->copy_max_bytes &&
        !(range_bytes == 0 && min_one_batch)) {
        return false;
    }
    view->needs_filter = needs_filter;
    return true;
}

struct record_filter {
    const struct consumer_view *view;
    const struct batch *batch;
};

static bool is_visible(void *ctx, const struct record *record)
{
    const struct record_filter *filter = ctx;
    return !consumer_view_hides(filter->view, filter->batch, record);
}

/* Returns 0 if the records cannot be parsed. */
static int32_t count_hidden(const struct consumer_view *view, const uint8_t *data,
                            const struct batch *batch, size_t *decompressed_bytes)
{
    struct record_iterator walk;
    struct record record;
    int32_t hidden = 0;
    if (!expired_set_contains(view->hidden, batch)) {
        return 0;
    }
    record_iterator_stream(&walk, data, batch, (struct record_stream_options){.keys = true});
    while (record_iterator_next(&walk, &record)) {
        hidden += consumer_view_hides(view, batch, &record);
    }
    record_iterator_free(&walk);
    *decompressed_bytes = (size_t)walk.decompressed_bytes;
    return walk.in.error == ERR_NONE ? hidden : 0;
}

static void append_visible(const struct consumer_view *view, const uint8_t *data,
                           const struct batch *batch, bool keep_header, struct bytes *out)
{
    struct record_filter filter = {view, batch};
    struct batch_rewrite how = {.codec = batch_codec(batch),
                                .delete_horizon_ms = batch->base_timestamp,
                                .max_bytes = INT32_MAX,
                                .keep = is_visible,
                                .ctx = &filter};
    int32_t hidden = count_hidden(view, data, batch, &how.size_hint);
    bool is_hidden = batch_is_placeholder(batch) || (hidden > 0 && hidden == batch->records_count);
    if (is_hidden && !keep_header) {
        return;
    }
    if (hidden == 0 || !batch_rewrite(data, batch, &how, out)) {
        bytes_append(out, data, batch->size);
    }
}

void consumer_view_filter(const struct consumer_view *view, struct buf **batches,
                          int64_t limit_offset)
{
    const struct buf *in = *batches;
    LOCAL_BYTES(out);
    struct batch batch;
    size_t at = 0;
    while (at < in->size && batch_parse(in->data + at, in->size - at, &batch, NULL) == ERR_NONE) {
        bool keep_header = out.size == 0 && batch_next_offset(&batch) >= limit_offset;
        append_visible(view, in->data + at, &batch, keep_header, &out);
        at += batch.size;
    }
    ASSERT(at == in->size);
    buf_unref(*batches);
    *batches = out.size > 0 ? buf_copy(out.data, out.size) : NULL;
}
