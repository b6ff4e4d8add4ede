/* Reads the record batches of a set-aside item on a worker thread. Event loop only. */
#pragma once

#include "broker/log/set_aside/set_aside.h"

struct item_read;

struct item_page {
    enum err error; /* If this is set, only `text` is valid. */
    struct err_text text;
    struct bytes batches;  /* Intact batches: at most 1 MiB, or a single batch. */
    int64_t damaged_bytes; /* The size of the damaged range that follows them, or 0. */
    int64_t segment;       /* Where the next page begins, or -1 after the last page. */
    int64_t position;
};

/* `page` is valid only during the call. */
typedef void item_read_fn(void *ctx, const struct item_page *page);

/* Reads one page of an item other than a journal, from byte `position` of the first segment whose
 * base offset is at least `segment`. A file is one segment. `item` is not used after the call.
 * `done` runs once, later. Returns NULL instead if the directory has too many such reads. */
struct item_read *item_read_start(struct log_dir *dir, const struct set_aside_item *item,
                                  int64_t segment, int64_t position, item_read_fn *done, void *ctx);
/* Prevents the call of `done`, which must not have begun. */
void item_read_cancel(struct item_read *read);
