/* Keeps written batches in memory until their commit has written them to the journal.
 *
 * A batch stays in the request or fetch response that brought it. The journal may be the last user
 * of that buffer, so it charges the whole buffer to its memory, once for all batches. A batch whose
 * buffer does not fit is copied. */
#include "broker/log/log_internal.h"
#include "common/base/arena.h"

/* Shares of journal.memory_bytes. The rest is for the running commit's entry headers and blocks. */
enum { SHARED_BUFFERS_PERCENT = 35, BATCHES_PERCENT = 70 };

struct journal_buffer {
    const struct buf *buf;
    int64_t charged_bytes;
    size_t batch_count;
    UT_hash_handle hh;
};

/* Clients do not choose addresses, so this table needs no keyed hash function. */
static unsigned hash_address(const struct buf *buf)
{
    return (unsigned)((uintptr_t)buf * UINT64_C(0x9e3779b97f4a7c15) >> 32);
}

static int64_t buffer_bytes(const struct buf *buf)
{
    const struct arena *annotation = buf->annotation;
    return (int64_t)(sizeof(struct journal_buffer) + sizeof *buf + buf->capacity +
                     (annotation != NULL ? annotation->used_bytes : 0));
}

static bool fits(const struct journal *journal, int64_t bytes, int percent)
{
    return (journal->charged_bytes + bytes) * 100 <= journal->memory_bytes * percent;
}

static struct journal_buffer *charge_buffer(struct journal *journal, struct pending_batch *pending)
{
    if (!fits(journal, buffer_bytes(pending->buf), SHARED_BUFFERS_PERCENT)) {
        struct buf *copy = buf_copy(pending->buf->data + pending->at, pending->batch.size);
        buf_unref(pending->buf);
        pending->buf = copy;
        pending->at = 0;
    }
    struct journal_buffer *buffer = MEM_NEW(struct journal_buffer, .buf = pending->buf,
                                            .charged_bytes = buffer_bytes(pending->buf));
    HASH_ADD_BYHASHVALUE(hh, journal->buffers, buf, sizeof(void *), hash_address(buffer->buf),
                         buffer);
    journal->charged_bytes += buffer->charged_bytes;
    return buffer;
}

bool journal_batches_take(struct log_dir *dir, struct list *to, struct list *from)
{
    struct journal *journal = &dir->journal;
    LIST_FOREACH_ENTRY(pending, from, struct pending_batch, node) {
        if (!fits(journal, pending->batch.size, BATCHES_PERCENT)) {
            return false;
        }
        struct journal_buffer *buffer;
        HASH_FIND_BYHASHVALUE(hh, journal->buffers, &pending->buf, sizeof(void *),
                              hash_address(pending->buf), buffer);
        pending->charge = buffer != NULL ? buffer : charge_buffer(journal, pending);
        pending->charge->batch_count++;
        pending->segment = NULL;
        journal->charged_bytes += (int64_t)sizeof *pending;
        dir->appends.unwritten_bytes -= (int64_t)pending->batch.size;
        list_remove(&pending->node);
        list_push(to, &pending->node);
    }
    return true;
}

void journal_batches_free(struct journal *journal, struct list *batches)
{
    LIST_FOREACH_ENTRY(pending, batches, struct pending_batch, node) {
        struct journal_buffer *buffer = pending->charge;
        if (--buffer->batch_count == 0) {
            journal->charged_bytes -= buffer->charged_bytes;
            HASH_DEL(journal->buffers, buffer);
            mem_free(buffer);
        }
        journal->charged_bytes -= (int64_t)sizeof *pending;
        buf_unref(pending->buf);
        mem_free(pending);
    }
    list_init(batches);
    ASSERT((journal->buffers == NULL) == (journal->charged_bytes == 0));
}
