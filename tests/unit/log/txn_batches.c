#include "tests/unit/log/txn_batches.h"

#include "common/base/assert.h"
#include "common/wire/batch.h"

enum err txn_append(struct log *log, int64_t producer_id, enum txn_kind kind, int64_t time_ms)
{
    static const uint8_t marker_value[] = {0, 0, 0, 0, 0, 7};
    uint8_t marker_key[] = {0, 0, 0, kind == TXN_ABORT ? CONTROL_ABORT : CONTROL_COMMIT};
    bool marker = kind == TXN_COMMIT || kind == TXN_ABORT;
    struct batch_builder b;
    struct bytes out = {0};
    int64_t next = 0;
    batch_builder_init(&b);
    b.base_offset = log_assigned_end(log);
    b.leader_epoch = log_last_epoch(log) > 1 ? log_last_epoch(log) : 1;
    b.producer_id = producer_id;
    b.producer_epoch = 0;
    b.base_sequence = marker ? -1 : (int32_t)b.base_offset;
    b.flags = kind == TXN_NONE ? 0 : BATCH_TRANSACTIONAL | (marker ? BATCH_CONTROL : 0);
    batch_builder_add(&b, time_ms, (struct wire_bytes){marker_key, sizeof marker_key},
                      (struct wire_bytes){marker_value, sizeof marker_value}, NULL, 0);
    enum err e = batch_build(&b, &out, NULL);
    ASSERT(e == ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    e = log_append_as_follower(log, buf, 0, buf->size, &next, NULL);
    buf_unref(buf);
    bytes_free(&out);
    batch_builder_free(&b);
    return e;
}
