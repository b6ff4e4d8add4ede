/* The form in which the cluster stores a change (common/wire/schema/alter_shared_entry.msg).
 *
 * The body has the lines of the change's file up to `planned`, compressed with zstd. Only its
 * author can replace it. The summary is the first of those lines with the change's status, and is
 * rewritten by the console that continues, undoes or forgets the change. Both have only the members
 * that shared_change.c lists, so a new member of the file stays on its machine.
 *
 * Whatever is read is untrusted. These functions do no I/O. */
#pragma once

#include <jansson.h>

#include "console/client/admin/shared_entries.h"
#include "console/core/engine/change_entry.h"
#include "console/core/snapshot/shared_entries.h"

enum {
    SHARED_CHANGE_MAX_BODY_BYTES = 512 << 10,
    SHARED_CHANGE_MAX_OBJECTS = 5000,
    /* These bound what a body can make a console allocate. */
    SHARED_CHANGE_MAX_TEXT_BYTES = 16 << 20,
    SHARED_CHANGE_MAX_LINE_BYTES = 256 << 10,
    SHARED_CHANGE_MAX_ROWS = 100000
};

struct shared_change {
    json_t *summary;
    struct bytes body;
    struct arena arena;
    struct checked_object *objects; /* Sorted. */
    int object_count;
};

/* Encodes the change whose file starts with `head`. `a` has the rows, and is NULL for a procedure.
 * `has_moves` says that they are no longer a forecast. Release the result with
 * shared_change_free().
 */
struct shared_change shared_change_encode(const json_t *head, const struct action *a,
                                          bool has_moves);
void shared_change_free(struct shared_change *change);

/* Records in the summary how long this console has worked on the change. */
void shared_change_set_duration(struct shared_change *change, bool is_first_run, int64_t run_ms);

/* An id is printed in commands, so it has only harmless characters, and is no word such as "last".
 */
bool shared_change_is_id(const char *id);
/* Returns a remote entry without rows, or NULL if `from` is not a change that this console can
 * read. `principal` is the console's own, or NULL. */
struct change_entry *shared_change_read_summary(const struct shared_entry *from,
                                                const char *principal);
/* Returns the entry with its plan. If the body is unusable, stored.withheld says so instead. */
struct change_entry *shared_change_read(const struct list_shared_entries_response_entry *from,
                                        const char *principal);

/* The time in which one console has worked on a change, on the controller's clock. */
struct shared_run {
    const struct shared_writer *writer;
    int64_t from_ms;
    int64_t until_ms; /* INT64_MAX while it holds the lease. */
};

struct shared_change_outline {
    struct shared_run runs[2]; /* The first and the last, which may be the same. */
    char first_row[TEXT_MAX];  /* What a title such as "Alter configs" leaves out, or empty. */
};

/* The result borrows from `from`. Returns false if that is no change that this console can read. */
bool shared_change_read_outline(const struct shared_entry *from, struct shared_change_outline *out);

/* Returns the name of the writer's principal or, if there was no login, the stated login name. */
const char *shared_change_name_briefly(const struct shared_writer *writer);
/* Returns true if the writer has this console's principal and login name. */
bool shared_change_is_own(const struct shared_writer *writer, const char *principal);
/* Adds to an entry of this machine what the cluster knows of it, such as a colleague's undo. */
void shared_change_merge(struct change_entry *local, const struct change_entry *remote);
