/* Prepares each window of a queued file range for sendfile or TLS.
 *
 * Happy path: the window has stayed in the page cache since it was validated, and is sent at once.
 * Otherwise a job reads and checks it again, so that neither the disk blocks the connection's
 * thread nor unchecked bytes reach the peer. The window is then sent without another test, which
 * guarantees progress.
 *
 * Failure modes: if the check fails, the connection is closed, because the start of the response
 * has already been sent. */
#include "broker/os/os_internal.h"

/* The connection does not use a range while the range's job runs, except to release it. */
struct os_file_range {
    _Atomic int refs;
    struct env_send_part part; /* holds a reference to the file */
    /* The window that the last job has checked or is checking, and when that job was submitted. */
    int64_t window_at;
    int64_t window_end;
    int64_t rechecked_ms;
    struct env_job job;
    bool missed_cache;
    int64_t blocks_before; /* for os_readahead_check_end() */
    struct net_wait *wait;
};

static void range_unref(void *owner)
{
    struct os_file_range *range = owner;
    if (atomic_fetch_sub(&range->refs, 1) == 1) {
        env_file_unref(range->part.file);
        mem_free(range);
    }
}

static enum err load_window(struct os_file_range *range, struct env_fs *fs, struct err_text *text)
{
    size_t size = (size_t)(range->window_end - range->window_at);
    AUTO_FREE uint8_t *unused = mem_alloc(size);
    return env_fs_read(fs, range->part.file, unused, size, range->window_at, &size, text);
}

static void recheck_run(struct env_job *job, struct env_fs *fs)
{
    struct os_file_range *range = CONTAINER_OF(job, struct os_file_range, job);
    struct env_send_part *part = &range->part;
    struct err_text text = {{0}};
    enum err e =
        part->validation.recheck != NULL
            ? part->validation.recheck(fs, part, range->window_at, range->window_end, &text)
            : load_window(range, fs, &text);
    range->missed_cache = env_fs_missed_cache(fs);
    if (e != ERR_NONE && !range->missed_cache) {
        err_wrap(&text, "cannot send from %s", os_file_path(part->file));
        net_wait_set_error(range->wait, e, text.text);
    }
}

static void recheck_done(struct env_job *job)
{
    struct os_file_range *range = CONTAINER_OF(job, struct os_file_range, job);
    if (range->missed_cache) {
        os_file_job_submit(os_of_file(range->part.file), range->part.file, ENV_WORKER_READ, job);
        return;
    }
    os_prefetch_done(os_of_file(range->part.file), range->wait);
    range_unref(range);
}

bool os_file_range_needs_job(struct os_file_range *range, int64_t at, size_t size,
                             struct net_wait *wait)
{
    const struct env_send_part *part = &range->part;
    int64_t end = at + (int64_t)size;
    int64_t since_ms = end <= range->window_end ? range->rechecked_ms : part->validation.time_ms;
    if (os_file_stayed_cached(part->file, at, size, since_ms)) {
        return false;
    }
    atomic_fetch_add(&range->refs, 1);
    range->window_at = at;
    range->window_end = end;
    range->rechecked_ms = os_monotonic_us() / 1000;
    range->wait = wait;
    return true;
}

void os_file_range_submit_job(struct os_file_range *range)
{
    range->job = (struct env_job){.run = recheck_run, .done = recheck_done};
    os_file_job_submit(os_of_file(range->part.file), range->part.file, ENV_WORKER_CACHED_READ,
                       &range->job);
}

static bool prefetch(void *range, int64_t at, size_t size, struct net_wait *wait)
{
    if (!os_file_range_needs_job(range, at, size, wait)) {
        return false;
    }
    os_file_range_submit_job(range);
    return true;
}

static void around_read(void *owner, bool is_before)
{
    struct os_file_range *range = owner;
    if (is_before) {
        range->blocks_before = os_readahead_check_begin(range->part.file);
    } else {
        os_readahead_check_end(range->part.file, range->part.at, range->part.size,
                               range->blocks_before);
    }
}

struct net_piece os_net_piece(const struct env_send_part *p)
{
    if (p->file == NULL) {
        return (struct net_piece){.bytes = p->bytes, .fd = -1};
    }
    struct os_file_range *range = mem_zalloc(sizeof *range);
    atomic_init(&range->refs, 1);
    range->part = *p;
    return (struct net_piece){.fd = os_file_fd(p->file),
                              .size = p->size,
                              .at = p->at,
                              .release = range_unref,
                              .owner = range,
                              .prefetch = prefetch,
                              .around_read = around_read};
}
