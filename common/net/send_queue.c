/* The send queue of a connection: a ring of memory buffers and file ranges that are sent in order.
 * Consecutive buffers share one sendmsg. File ranges use sendfile, and are loaded into the page
 * cache first so that disk reads do not block the event loop.
 *
 * Under TLS, file ranges and small buffers pass through one staging buffer that all connections
 * share, so a connection that cannot send keeps no copy of their plaintext.
 *
 * The socket is polled for writability only after an incomplete write, so a typical response costs
 * one system call. */
#include <sys/uio.h>
#include <unistd.h>

#include "common/base/uninitialized.h"
#include "common/net/net_internal.h"

enum { IOVS = 256, MAX_IDLE_RING_CAPACITY = 64, TLS_RECORD_BYTES = 16 * 1024 };

static bool is_file(const struct net_piece *p)
{
    return p->release != NULL;
}

size_t net_piece_size(const struct net_piece *p)
{
    return is_file(p) ? p->size : p->bytes.size;
}

void net_piece_free(struct net_piece *p)
{
    if (is_file(p)) {
        p->release(p->owner);
    } else {
        slice_unref(p->bytes);
    }
}

static struct net_piece *piece_at(const struct net_conn *c, uint32_t i)
{
    ASSERT(i < c->out_count);
    return &c->out[(c->out_first + i) & (c->out_capacity - 1)];
}

static void drop_first(struct net_conn *c)
{
    net_piece_free(piece_at(c, 0));
    c->prefetched_until = -1;
    c->out_first = (c->out_first + 1) & (c->out_capacity - 1);
    c->out_count--;
}

static void append(struct net_conn *c, const struct net_piece *p)
{
    if (c->out_count == c->out_capacity) {
        ASSERT(c->out_capacity < UINT32_MAX / 2);
        uint32_t capacity = c->out_capacity ? c->out_capacity * 2 : 8;
        struct net_piece *grown = mem_array(capacity, sizeof *grown);
        for (uint32_t i = 0; i < c->out_count; i++) {
            grown[i] = *piece_at(c, i);
        }
        mem_free(c->out);
        c->out = grown;
        c->out_first = 0;
        c->out_capacity = capacity;
    }
    c->out_count++;
    *piece_at(c, c->out_count - 1) = *p;
    c->queued += net_piece_size(p);
}

void net_send(struct net_conn *c, const struct net_piece *pieces, int count)
{
    ASSERT(c->state != NET_DEAD && !c->closed_by_owner && count >= 0);
    for (int i = 0; i < count; i++) {
        struct net_piece p = pieces[i];
        ASSERT(!is_file(&p) || (p.fd >= 0 && p.at >= 0));
        if (net_piece_size(&p) == 0) {
            net_piece_free(&p);
        } else {
            append(c, &p);
        }
    }
    c->was_high = c->was_high || c->queued > NET_QUEUE_HIGH;
    if (c->state == NET_OPEN && c->out_count > 0 && !c->blocked) {
        net_schedule(c);
    }
}

size_t net_conn_queued(const struct net_conn *c)
{
    return c->queued;
}

void net_output_drop(struct net_conn *c)
{
    while (c->out_count > 0) {
        drop_first(c);
    }
    c->queued = 0;
    if (c->wait != NULL) {
        c->wait->conn = NULL;
        c->wait = NULL;
    }
    MEM_FREE_AND_NULL(c->out);
    c->out_capacity = 0;
}

/* Sends the in-memory buffers at the head of the send queue, stopping at the first file range. */
static ssize_t send_bytes(struct net_conn *c, size_t budget)
{
    UNINITIALIZED struct iovec iov[IOVS];
    struct msghdr msg = {.msg_iov = iov};
    size_t total = 0;
    uint32_t i = 0;
    for (; i < c->out_count && i < IOVS && total < budget && !is_file(piece_at(c, i)); i++) {
        const struct net_piece *p = piece_at(c, i);
        iov[i] =
            (struct iovec){.iov_base = (void *)(uintptr_t)p->bytes.data, .iov_len = p->bytes.size};
        total += p->bytes.size;
    }
    msg.msg_iovlen = (uint16_t)i; /* The field is signed on some systems. */
    /* If more output follows immediately, let the kernel put it in the same TCP segment. */
    return net_sys_send(c->socket->fd, &msg, i < c->out_count && total < budget);
}

/* Starts loading the next part of the first queued file range into the page cache, if necessary.
 * Returns true if sending must wait for that to finish. */
static bool start_prefetch(struct net_conn *c)
{
    const struct net_piece *p = piece_at(c, 0);
    uint64_t now_ms = uv_now(c->net->loop);
    if (c->prefetch_finished) {
        /* Counting from now guarantees progress, however slow the event loop is. */
        c->prefetch_finished = false;
        c->prefetched_ms = now_ms;
    }
    bool in_window = p->at < c->prefetched_until;
    if (p->prefetch == NULL || (in_window && now_ms - c->prefetched_ms < NET_PREFETCH_VALID_MS)) {
        return false;
    }
    if (!in_window) {
        c->prefetched_until = p->at + (p->size < NET_PREFETCH_BYTES ? p->size : NET_PREFETCH_BYTES);
    }
    c->prefetched_ms = now_ms;
    size_t window = (size_t)(c->prefetched_until - p->at);
    struct net_wait *wait = MEM_NEW(struct net_wait, .loop = c->net->loop, .conn = c);
    if (!p->prefetch(p->owner, p->at, window, wait)) {
        mem_free(wait);
        return false;
    }
    c->wait = wait;
    return true;
}

uv_loop_t *net_wait_loop(const struct net_wait *wait)
{
    return wait->loop;
}

void net_wait_set_error(struct net_wait *wait, enum err reason, const char *why)
{
    ASSERT(reason != ERR_NONE && wait->why == NULL);
    wait->error = reason;
    wait->why = mem_strdup(why);
}

void net_prefetch_done(struct net_wait *wait)
{
    struct net_conn *c = wait->conn;
    if (c != NULL) {
        ASSERT(c->wait == wait);
        c->wait = NULL;
        c->prefetch_finished = true;
        if (wait->error != ERR_NONE) {
            net_conn_fail(c, wait->error, wait->why);
        } else {
            net_schedule(c);
        }
    }
    mem_free(wait->why);
    mem_free(wait);
}

/* Returns how much of the first queued file range is in the page cache, up to `limit` bytes. */
static size_t cached_size(const struct net_conn *c, size_t limit)
{
    const struct net_piece *p = piece_at(c, 0);
    size_t size = p->size < limit ? p->size : limit;
    if (p->prefetch != NULL && (int64_t)size > c->prefetched_until - p->at) {
        size = (size_t)(c->prefetched_until - p->at);
    }
    return size;
}

static ssize_t send_range(struct net_conn *c, size_t budget)
{
    const struct net_piece *p = piece_at(c, 0);
    return net_sys_send_range(c->socket->fd, p->fd, p->at, cached_size(c, budget));
}

/* Copying such a buffer costs less than a write of its own. */
static bool is_small_buffer(const struct net_piece *p)
{
    return !is_file(p) && p->bytes.size < NET_STAGING_BYTES / 2;
}

/* Points `out` to the start of the queue: a part of one file range or large buffer, or the small
 * buffers before the next such piece. Returns the size, or -1 with errno set. */
static ssize_t stage_output(const struct net_conn *c, const uint8_t **out)
{
    const struct net_piece *first = piece_at(c, 0);
    if (!is_file(first) && (!is_small_buffer(first) || c->out_count == 1)) {
        *out = first->bytes.data;
        return (ssize_t)MIN(first->bytes.size, NET_STAGING_BYTES);
    }
    if (c->net->staging == NULL) {
        c->net->staging = mem_alloc(NET_STAGING_BYTES);
    }
    uint8_t *staging = c->net->staging;
    *out = staging;
    if (is_file(first)) {
        return pread(first->fd, staging, cached_size(c, NET_STAGING_BYTES), first->at);
    }
    size_t total = 0;
    for (uint32_t i = 0;
         i < c->out_count && total < NET_STAGING_BYTES && is_small_buffer(piece_at(c, i)); i++) {
        struct slice bytes = piece_at(c, i)->bytes;
        size_t size = MIN(bytes.size, NET_STAGING_BYTES - total);
        memcpy(staging + total, bytes.data, size);
        total += size;
    }
    return (ssize_t)total;
}

/* Sends the start of the queue over TLS. After EAGAIN, the next call stages at least the same bytes
 * again, as OpenSSL requires. */
static ssize_t send_encrypted(struct net_conn *c, struct err_text *why)
{
    const uint8_t *data = NULL;
    ssize_t staged = stage_output(c, &data);
    for (ssize_t sent = 0; sent < staged;) {
        ssize_t n = c->stream->ops->write(c->stream, data + sent, (size_t)(staged - sent), why);
        if (n <= 0) {
            errno = n == 0 ? EPIPE : errno;
            return sent > 0 && errno == EAGAIN ? sent : -1;
        }
        sent += n;
    }
    return staged;
}

static ssize_t send_first_pieces(struct net_conn *c, size_t budget, struct err_text *why)
{
    const struct net_piece *first = piece_at(c, 0);
    if (first->around_read != NULL) {
        first->around_read(first->owner, true);
    }
    ssize_t n = c->stream != NULL ? send_encrypted(c, why)
                : is_file(first)  ? send_range(c, budget)
                                  : send_bytes(c, budget);
    if (first->around_read != NULL) {
        first->around_read(first->owner, false);
    }
    return n;
}

static void consume_output(struct net_conn *c, size_t size)
{
    ASSERT(size <= c->queued);
    c->queued -= size;
    if (!c->closed_by_owner && c->events->dequeued != NULL) {
        c->events->dequeued(c->ctx, size);
    }
    while (size > 0) {
        struct net_piece *p = piece_at(c, 0);
        size_t left = net_piece_size(p);
        if (size >= left) {
            size -= left;
            drop_first(c);
        } else if (is_file(p)) {
            p->at += (int64_t)size;
            p->size -= (uint32_t)size;
            size = 0;
        } else {
            p->bytes.data += size;
            p->bytes.size -= size;
            size = 0;
        }
    }
}

static void output_failed(struct net_conn *c, bool range, int errnum)
{
    char why[160];
    bool file_fault = range && errnum != EPIPE && errnum != ECONNRESET && errnum != ETIMEDOUT;
    snprintf(why, sizeof why, file_fault ? "cannot send from file: %s" : "connection lost: %s",
             strerror(errnum));
    net_conn_fail(c, err_from_errno(errnum), why);
}

static void fail_short_file(struct net_conn *c)
{
    const struct net_piece *p = piece_at(c, 0);
    char why[160];
    snprintf(
        why, sizeof why,
        "cannot send file range: unexpected end of file at byte %lld, with %lu bytes left to send",
        (long long)p->at, (unsigned long)p->size);
    net_conn_fail(c, ERR_TRUNCATED, why);
}

static void after_flush(struct net_conn *c)
{
    if (c->queued > 0) {
        return;
    }
    ASSERT(c->out_count == 0);
    if (c->out_capacity > MAX_IDLE_RING_CAPACITY) {
        net_output_drop(c);
    }
    if (c->was_high) {
        c->was_high = false;
        if (!c->closed_by_owner && c->events->drained != NULL) {
            c->net->notified = true;
            c->events->drained(c->ctx, c);
        }
    }
}

static bool fits_one_record(const struct net_conn *c)
{
    bool fits = c->queued <= TLS_RECORD_BYTES;
    for (uint32_t i = 0; fits && c->out_count > 1 && i < c->out_count; i++) {
        fits = is_small_buffer(piece_at(c, i));
    }
    return fits;
}

void net_output_flush(struct net_conn *c)
{
    ASSERT(c->state == NET_OPEN && c->socket != NULL);
    size_t budget = NET_ROUND_OUT_BYTES;
    size_t before = c->queued;
    /* TLS may take several writes, and a partial TCP segment for each would be expensive. */
    bool cork = c->stream != NULL && !fits_one_record(c);
    if (cork) {
        net_sys_cork(c->socket->fd, true);
    }
    while (c->out_count > 0 && budget > 0 && c->wait == NULL) {
        bool range = is_file(piece_at(c, 0));
        if (range && start_prefetch(c)) {
            break;
        }
        struct err_text why;
        why.text[0] = '\0';
        ssize_t n = send_first_pieces(c, budget, &why);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0 && errno == EAGAIN) {
            break;
        }
        if (n < 0 && why.text[0] != '\0') {
            net_conn_fail(c, ERR_ACCESS, why.text);
            return;
        }
        if (n < 0) {
            output_failed(c, range, errno);
            return;
        }
        if (n == 0) {
            fail_short_file(c);
            return;
        }
        consume_output(c, (size_t)n);
        budget -= (size_t)n < budget ? (size_t)n : budget;
    }
    if (cork) {
        net_sys_cork(c->socket->fd, false);
    }
    c->blocked = c->out_count > 0 && c->wait == NULL;
    if (c->closed_by_owner && c->queued < before && !c->net->draining) {
        net_deadline_set(c->net, &c->deadline, NET_FLUSH_MS);
    }
    after_flush(c);
}
