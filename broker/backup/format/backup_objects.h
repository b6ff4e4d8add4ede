/* Writes and reads the descriptions from which a cluster can be restored. broker/log/FORMAT.md
 * describes the keys, and common/wire/schema/backup_description.msg the content.
 *
 * The functions that take a call block, so only jobs may call them. They return the errors of
 * broker/env/object_store.h, and `text` names the object. A denied read gives the result of
 * object_store_resolve_denial(). Results are allocated from `arena`. */
#pragma once

#include "common/wire/backup.h"
#include "common/wire/messages/backup_description.h"
#include "common/wire/messages/describe_backup.h"

struct remote_call;
struct stored_lease;

#define BACKUP_FOLDER       "barnabas.backup/"
#define BACKUP_OWNER_KEY    BACKUP_FOLDER "owner.marker"
#define BACKUP_LEASE_SUFFIX ".lease-"

enum { BACKUP_OBJECT_MAX_BYTES = 64 << 20, BACKUP_TOPIC_MAX_BYTES = 249 };

/* Identifies a description, and borrows its strings. With a zero topic id and partition, the
 * description is a struct backup_cluster, and otherwise a struct backup_partition. */
struct backup_location {
    const char *key_prefix;
    const char *cluster_id;
    struct uuid topic_id;
    int32_t partition;
};

/* A group of a description has committed offsets, or the start offsets of a share group. */
struct backup_group_offsets {
    const struct backup_cluster_offset *items;
    int32_t count;
    bool is_share_group;
};

static inline struct backup_group_offsets backup_offsets_of(const struct backup_cluster_group *g)
{
    return g->start_offsets.count > 0
               ? (struct backup_group_offsets){g->start_offsets.items, g->start_offsets.count, true}
               : (struct backup_group_offsets){g->offsets.items, g->offsets.count, false};
}

enum backup_level { BACKUP_OF_PREFIX, BACKUP_OF_CLUSTER, BACKUP_OF_TOPIC, BACKUP_OF_DESCRIPTION };

/* Returns the folder with the description's versions, or one above it, with a final slash. */
char *backup_folder(const struct backup_location *location, enum backup_level level,
                    struct arena *arena);

/* Reverted metadata uses leader epochs and offsets again. The backup therefore continues in
 * its next branch. Returns the epoch of a writer's versions, which sort after those of all
 * earlier branches. */
int64_t backup_branch_epoch(int32_t branch, int64_t writer_epoch);

/* The state that a writer keeps between its puts of one description, also failed ones. A new
 * writer sets `epoch` and `writer_id`, and zeroes the rest. */
struct backup_cursor {
    /* Above that of any other broker which wrote the description before: backup_branch_epoch() of
     * the leader epoch, or of the metadata offset at which this broker became the writer. */
    int64_t epoch;
    int64_t writer_id; /* Tells the cursors of one epoch apart. 0 skips the check for ERR_STALE. */
    int64_t sequence;
    int32_t slot;
    int64_t unread_epoch; /* The versions of lower epochs were never read, and are not deleted. */
    bool is_settled; /* The last put succeeded, and the versions of earlier writers are deleted. */
};

/* Encodes and stores a new version with one put, and never overwrites the newest one. The first
 * call, and the one after a failure, also lists the folder and deletes older versions, unless
 * listing is denied; the next call then tries again, and until one succeeds a version from an
 * earlier cursor of the same epoch can hide the new one. Returns ERR_IN_USE if it lists a higher
 * epoch. Reads the slot first, and returns ERR_STALE if this cursor has already written later
 * versions, as after a revert to a snapshot of the memory. Returns ERR_TOO_LARGE above
 * BACKUP_OBJECT_MAX_BYTES, and ERR_INVALID for a description that backup_read() would reject. */
enum err backup_write(const struct remote_call *call, const struct backup_location *location,
                      struct backup_cursor *cursor, const void *description, struct err_text *text);
/* Returns the key of the cursor's last write, which must have succeeded. Does not block. */
char *backup_written_key(const struct backup_location *location, const struct backup_cursor *cursor,
                         struct arena *arena);
/* Makes the next write delete all earlier versions. Does not block. */
void backup_replace_versions(struct backup_cursor *cursor);
/* Deletes the versions and archives up to `max_epoch`. Returns ERR_ACCESS if listing is denied. */
enum err backup_delete(const struct remote_call *call, const struct backup_location *location,
                       int64_t max_epoch, struct err_text *text);

/* Start with a zeroed struct. The strings are in the arena, and end in a NUL. */
struct backup_problems {
    struct describe_backup_response_problem items[BACKUP_MAX_PROBLEMS];
    int32_t count;
    int32_t total_count; /* Including those that did not fit. */
};

/* Returns true if the error is about an object and not the store. *kind is then its problem. */
bool backup_classify_error(enum err e, int8_t *kind);
/* Adds a problem, with copies of the strings. It is about a description if the offsets are -1. */
void backup_add_problem(struct backup_problems *problems,
                        struct describe_backup_response_problem problem, const char *key,
                        const char *message, struct arena *arena);

/* Reads the newest intact version, usually with one listing and two gets. Its names, counts and
 * offsets are validated. Adds the damaged and foreign versions that may be newer to `problems`.
 * Returns ERR_NOT_FOUND if there is no version, and ERR_CORRUPT if none is intact. */
enum err backup_read(const struct remote_call *call, const struct backup_location *location,
                     void *description, struct backup_problems *problems, struct arena *arena,
                     struct err_text *text);

struct backup_names {
    const char **items;
    int32_t count;
};

/* Returns the highest branch of the versions among `names`, or 0. Does not block. */
int32_t backup_last_branch(const struct backup_names *names);

/* Like backup_read(), but also sets `names` to those in the folder, even without a version. */
enum err backup_read_and_list(const struct remote_call *call,
                              const struct backup_location *location, void *description,
                              struct backup_names *names, struct backup_problems *problems,
                              struct arena *arena, struct err_text *text);

/* An archive is a partition's former description, under a name that is never used for other points.
 * `epoch` is its writer's. These five functions do not block. */
char *backup_archive_name(int32_t epoch, int32_t generation, int64_t time_ms, struct arena *arena);
char *backup_archive_key(const struct backup_location *location, struct wire_str name,
                         struct arena *arena);
bool backup_names_archive(const struct backup_partition *description, const char *name);
/* These return the writer's epoch, or -1 for the name of another kind of object. */
int64_t backup_archive_epoch(const char *name);
int64_t backup_version_epoch(const char *name);
/* Stores a result of backup_history_advance() with one put. */
enum err backup_write_archive(const struct remote_call *call,
                              const struct backup_location *location,
                              const struct backup_partition *archive, struct err_text *text);
/* Takes one get. Returns ERR_NOT_FOUND, ERR_CORRUPT or ERR_UNSUPPORTED if the object is unusable.
 */
enum err backup_read_archive(const struct remote_call *call, const struct backup_location *location,
                             struct wire_str name, struct backup_partition *archive,
                             struct arena *arena, struct err_text *text);
/* Deletes the archives that `stored`, which has just replaced `old`, no longer names. With `lists`,
 * also those that interrupted writers of the same branch have left, unless listing is denied. */
enum err backup_delete_archives(const struct remote_call *call,
                                const struct backup_location *location,
                                const struct backup_partition *old,
                                const struct backup_partition *stored, bool lists,
                                struct err_text *text);
/* Makes a description that could be encoded point only into `arena`. Does not block. */
void backup_copy_description(struct backup_partition *description, struct arena *arena);

/* These store and read a description under a key of its own, with one request. The read returns
 * ERR_NOT_FOUND, ERR_CORRUPT or ERR_UNSUPPORTED if the object is unusable. */
enum err backup_write_copy(const struct remote_call *call, const struct backup_location *location,
                           const char *key, const void *description, struct err_text *text);
enum err backup_read_copy(const struct remote_call *call, const struct backup_location *location,
                          const char *key, void *description, struct arena *arena,
                          struct err_text *text);

/* The owner object of a prefix takes one request, unless the read is denied. The read returns
 * ERR_NOT_FOUND if there is none, ERR_CORRUPT if it is damaged, and ERR_UNSUPPORTED if it is
 * foreign. */
enum err backup_read_owner(const struct remote_call *call, const char *key_prefix,
                           struct backup_owner *owner, struct arena *arena, struct err_text *text);
enum err backup_write_owner(const struct remote_call *call, const char *key_prefix,
                            const struct backup_owner *owner, struct err_text *text);

/* The lease (broker/metadata/store_lease.h) has two objects, because a put that fails may destroy
 * its object. A token goes to the copy `sequence` modulo 2, so the other still has its predecessor.
 * Each call takes one request. The errors of the read are those of backup_read_owner(). */
char *backup_lease_key(const struct backup_location *location, int copy, struct arena *arena);
enum err backup_read_lease(const struct remote_call *call, const struct backup_location *location,
                           int copy, struct stored_lease *lease, struct arena *arena,
                           struct err_text *text);
enum err backup_write_lease(const struct remote_call *call, const struct backup_location *location,
                            const struct stored_lease *lease, struct err_text *text);

/* Decodes and validates an object that should hold a `type`. The results also point into `object`.
 * Returns ERR_CORRUPT or ERR_UNSUPPORTED. */
enum err backup_decode(struct slice object, const struct wire_message *type,
                       struct backup_header *header, void *description, struct arena *arena);
