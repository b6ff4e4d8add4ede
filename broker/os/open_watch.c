/* Watches files with inotify(7).
 *
 * Happy path: inotify is asked to report the file's next open(). The kernel then grants a write
 * lease, which proves that the file has no other handle or mapping yet (fcntl(2)). The lease is
 * returned at once, because it would delay other programs. The first event ends the watch.
 *
 * Failure modes: without inotify or leases, at a limit, or on another file system than ext4 and
 * XFS, the file stays unwatched. A program that opens the file with O_NONBLOCK in the microseconds
 * of the lease gets EWOULDBLOCK.
 *
 * Known limit: on a running node, GNU tar very rarely fails to open a segment, with "Resource
 * temporarily unavailable", because a watch is beginning. Run it again. cp and rsync are not
 * affected. */
#include "broker/os/open_watch.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/inotify.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "broker/os/block_statistics.h"
#include "broker/os/os_internal.h"
#include "common/base/uninitialized.h"

enum { TRY_INTERVAL_MS = 1000, EVENTS_PER_READ = 64 };

enum {
    /* A load may begin at the start of a large folio. */
    FOLIO_MAX_BYTES = 2 << 20,
    /* Readahead begins within one window of a read, and loads about one window, which a larger
     * read raises to its own size (mm/readahead.c of Linux 6.1 to 6.18). This doubles that. */
    READAHEAD_WINDOWS = 4
};

void open_watches_init(struct open_watches *watches)
{
    *watches = (struct open_watches){.inotify_fd = -1};
    pthread_mutex_init(&watches->lock, NULL);
}

void open_watches_fini(struct open_watches *watches)
{
    ASSERT(watches->count == 0);
    if (watches->inotify_fd >= 0) {
        close(watches->inotify_fd);
    }
    mem_free(watches->active);
    pthread_mutex_destroy(&watches->lock);
}

void open_watch_init(struct open_watch *watch)
{
    *watch = (struct open_watch){.id = -1};
}

bool open_watch_may_be_active(const struct open_watch *watch)
{
    return atomic_load(&watch->is_active);
}

/* Does nothing if no watch has the id. The caller holds the lock. */
static void remove_watch(struct open_watches *watches, int id)
{
    struct open_watch **found =
        ARRAY_FIND(item, watches->active, watches->count, (*item)->id == id);
    if (found != NULL) {
        (void)inotify_rm_watch(watches->inotify_fd, id); /* An event may have removed it. */
        MEM_FREE_AND_NULL((*found)->loads);
        (*found)->load_count = 0;
        atomic_store(&(*found)->is_active, false);
        *found = watches->active[--watches->count];
    }
}

/* Ends the watches that have an event, or all if events may be lost. The caller holds the lock. */
static void read_events(struct open_watches *watches)
{
    /* The events of a watch on a file have no name, so all have the same size. */
    UNINITIALIZED uint8_t events[EVENTS_PER_READ * sizeof(struct inotify_event)];
    bool has_lost_events = false;
    ssize_t size;
    while ((size = read(watches->inotify_fd, events, sizeof events)) > 0) {
        for (size_t at = 0; at < (size_t)size; at += sizeof(struct inotify_event)) {
            struct inotify_event event;
            memcpy(&event, events + at, sizeof event);
            ASSERT(event.len == 0);
            has_lost_events |= (event.mask & IN_Q_OVERFLOW) != 0;
            remove_watch(watches, event.wd);
        }
    }
    has_lost_events |= size == 0 || errno != EAGAIN;
    while (has_lost_events && watches->count > 0) {
        remove_watch(watches, watches->active[0]->id);
    }
}

/* Other file systems can be reached without an event, as NFS from another host and overlayfs
 * through its upper directory, or they read the disk on threads of their own. page_cache.c needs
 * the calling thread to be charged for such reads, and the kernel to count them. */
static bool is_supported(int fd)
{
    struct statfs volume;
    return fstatfs(fd, &volume) == 0 &&
           (volume.f_type == EXT4_SUPER_MAGIC || volume.f_type == XFS_SUPER_MAGIC) &&
           access("/proc/self/io", F_OK) == 0;
}

/* GNU tar very rarely fails to open a segment during this lease, with "Resource temporarily
 * unavailable", and must be run again. cp and rsync are not affected. */
static bool is_only_handle(int fd)
{
    /* An open() during the lease sends a signal. Unlike SIGIO, SIGURG is ignored by default. */
    return fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
           fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

/* The caller holds the lock. */
static void add_watch(struct open_watches *watches, struct open_watch *watch, int fd)
{
    if (watches->inotify_fd < 0) {
        watches->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    }
    if (watches->inotify_fd < 0 || watches->count == OPEN_WATCHES_MAX) {
        return;
    }
    char path[32]; /* The file's own name may belong to another file by now. */
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int id = inotify_add_watch(watches->inotify_fd, path, IN_OPEN | IN_ONESHOT);
    if (id < 0) {
        return;
    }
    /* In the other order, a program that opened the file in between would go unnoticed. */
    if (!is_only_handle(fd)) {
        (void)inotify_rm_watch(watches->inotify_fd, id);
        return;
    }
    watch->id = id;
    *MEM_PUSH(watches->active, watches->count, watches->capacity) = watch;
    watch->since_ms = os_monotonic_us() / 1000;
    atomic_store(&watch->is_active, true);
}

/* Reads the pending events first. The caller holds the lock. */
static bool is_active(struct open_watches *watches, const struct open_watch *watch)
{
    if (open_watch_may_be_active(watch)) {
        read_events(watches);
    }
    return open_watch_may_be_active(watch);
}

/* Returns -1 if the window is unknown. */
static int64_t readahead_bytes_of(int fd)
{
    struct stat st;
    return fstat(fd, &st) == 0 ? block_statistics_readahead_bytes(st.st_dev) : -1;
}

void open_watch_start(struct open_watches *watches, struct open_watch *watch, int fd)
{
    int64_t now_ms = os_monotonic_us() / 1000;
    if (now_ms < atomic_load(&watch->next_try_ms)) {
        return;
    }
    atomic_store(&watch->next_try_ms, now_ms + TRY_INTERVAL_MS);
    pthread_mutex_lock(&watches->lock);
    bool can_start = !is_active(watches, watch) && watches->count < OPEN_WATCHES_MAX;
    pthread_mutex_unlock(&watches->lock);
    if (!can_start) {
        return;
    }
    if (!is_supported(fd)) {
        atomic_store(&watch->next_try_ms, INT64_MAX);
        return;
    }
    int64_t readahead_bytes = readahead_bytes_of(fd);
    pthread_mutex_lock(&watches->lock);
    if (!open_watch_may_be_active(watch)) {
        /* A handle keeps the window with which it was opened, also if the disk's is lowered. */
        watch->readahead_bytes = readahead_bytes < 0 || watch->readahead_bytes < 0
                                     ? -1
                                     : MAX(readahead_bytes, watch->readahead_bytes);
        add_watch(watches, watch, fd);
    }
    pthread_mutex_unlock(&watches->lock);
}

/* Returns the bytes between two loads, which is at most 0 if they touch. */
static int64_t distance_bytes(const struct open_watch_load *a, const struct open_watch_load *b)
{
    return MAX(a->from, b->from) - MIN(a->until, b->until);
}

/* Extends the nearest load if it touches the new one, or if the array is full. */
static void add_load(struct open_watch *watch, struct open_watch_load load)
{
    if (watch->loads == NULL) {
        watch->loads = mem_array(OPEN_WATCH_LOADS_MAX, sizeof *watch->loads);
    }
    struct open_watch_load *nearest = NULL;
    FOR_EACH_MUTABLE(other, watch->loads, watch->load_count) {
        if (nearest == NULL || distance_bytes(other, &load) < distance_bytes(nearest, &load)) {
            nearest = other;
        }
    }
    if (nearest == NULL ||
        (distance_bytes(nearest, &load) > 0 && watch->load_count < OPEN_WATCH_LOADS_MAX)) {
        watch->loads[watch->load_count++] = load;
        return;
    }
    *nearest = (struct open_watch_load){MIN(nearest->from, load.from),
                                        MAX(nearest->until, load.until), load.ended_ms};
}

void open_watch_report_load(struct open_watches *watches, struct open_watch *watch, int64_t from,
                            int64_t until)
{
    ASSERT(from >= 0 && from <= until);
    pthread_mutex_lock(&watches->lock);
    if (open_watch_may_be_active(watch)) {
        bool is_bounded = watch->readahead_bytes >= 0 && until < INT64_MAX;
        add_load(watch,
                 (struct open_watch_load){
                     .from = MAX(from - FOLIO_MAX_BYTES, 0),
                     .until = is_bounded ? until + READAHEAD_WINDOWS *
                                                       MAX(watch->readahead_bytes, until - from)
                                         : INT64_MAX,
                     .ended_ms = os_monotonic_us() / 1000});
    }
    pthread_mutex_unlock(&watches->lock);
}

bool open_watch_is_unchanged(struct open_watches *watches, struct open_watch *watch, int64_t from,
                             int64_t until, int64_t since_ms)
{
    pthread_mutex_lock(&watches->lock);
    bool is_unchanged =
        is_active(watches, watch) && watch->since_ms < since_ms &&
        !ARRAY_ANY(load, watch->loads, watch->load_count,
                   load->ended_ms >= since_ms && load->from < until && from < load->until);
    pthread_mutex_unlock(&watches->lock);
    return is_unchanged;
}

void open_watch_end(struct open_watches *watches, struct open_watch *watch)
{
    if (open_watch_may_be_active(watch)) {
        pthread_mutex_lock(&watches->lock);
        remove_watch(watches, watch->id);
        pthread_mutex_unlock(&watches->lock);
    }
}
