/* Proves that a range of a file has been neither loaded from the disk nor changed by others.
 *
 * Another process has to open a file before it can change its bytes or load its pages, and that
 * ends the watch. This process reports its own loads. All functions are thread-safe. */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "common/base/prelude.h"

/* Each watch takes about 1 KiB in the kernel. Linux allows a user at least 8,192. */
enum { OPEN_WATCHES_MAX = 4096 };

enum { OPEN_WATCH_LOADS_MAX = 8 };

/* The file positions [from, until), of which any page may have been loaded up to a time. */
struct open_watch_load {
    int64_t from;
    int64_t until;
    int64_t ended_ms; /* monotonic */
};

/* The state of one file handle. It must not move between open_watch_init() and open_watch_end().
 * The lock of the watches guards the fields that are not atomic. */
struct open_watch {
    atomic_bool is_active;
    _Atomic int64_t next_try_ms; /* Until then, open_watch_start() does nothing. */
    int id;                      /* inotify's watch descriptor */
    int load_count;
    int64_t since_ms;              /* monotonic */
    int64_t readahead_bytes;       /* the disk's window, or -1 */
    struct open_watch_load *loads; /* NULL, or an array of OPEN_WATCH_LOADS_MAX */
};

struct open_watches {
    pthread_mutex_t lock;
    int inotify_fd; /* -1 until a watch needs it */
    struct open_watch **active;
    size_t count;
    size_t capacity;
};

void open_watches_init(struct open_watches *watches);
void open_watches_fini(struct open_watches *watches);

void open_watch_init(struct open_watch *watch);
/* Starts to watch the file of `fd`, unless it is watched already. That silently fails while the
 * file has another handle, and where the system cannot give the proof. The function may block. It
 * makes system calls at most once a second for each watch. */
void open_watch_start(struct open_watches *watches, struct open_watch *watch, int fd);
/* Returns false if there is certainly no watch. It makes no system call. */
bool open_watch_may_be_active(const struct open_watch *watch);
/* Reports that a read of the positions [from, until) has just loaded pages from the disk. The watch
 * adds the positions that the kernel may have read ahead. */
void open_watch_report_load(struct open_watches *watches, struct open_watch *watch, int64_t from,
                            int64_t until);
/* Returns true if the watch began before the monotonic time `since_ms`, no open() of the file has
 * returned since, and no reported load since then has reached the positions [from, until). It does
 * not wait for a disk. */
bool open_watch_is_unchanged(struct open_watches *watches, struct open_watch *watch, int64_t from,
                             int64_t until, int64_t since_ms);
/* Call this before the handle is closed. */
void open_watch_end(struct open_watches *watches, struct open_watch *watch);
