/* Private declarations of verify. */
#pragma once

#include "broker/inspect/inspect.h"
#include "broker/log/format/checked_file.h"
#include "broker/log/format/commit_point.h"

/* A segment that existed at the last clean shutdown. */
struct listed_segment {
    char *partition; /* the name of its directory */
    struct manifest_entry entry;
};

/* The check of one log directory. */
struct verify {
    struct env *env;
    struct env_fs *fs;
    const char *path;
    bool clean; /* The node was shut down cleanly. */
    struct offset_checkpoint high_watermarks;
    struct offset_checkpoint recovery_points;
    struct commit_points commit_points;
    struct offset_checkpoint log_starts;
    struct offset_checkpoint first_dirty_offsets;
    struct listed_segment *manifest; /* sorted by partition and base offset */
    size_t manifest_count;
    size_t manifest_capacity;
    /* Progress and results. */
    int64_t total_bytes;
    int64_t checked_bytes;
    int64_t next_progress_us;
    int64_t findings[INSPECT_FAILED + 1]; /* indexed by enum inspect_status */
    int64_t unknown_ranges;
};

/* A file in the log directory, or in one of its partition directories. */
struct verify_file {
    const char *partition; /* NULL for the top level */
    const char *name;      /* NULL for the whole partition */
};

/* The sorted names of a directory's files and subdirectories. */
struct listing {
    struct arena arena;
    const char **names;
    size_t count;
    size_t capacity;
};

/* verify_report.c */

/* Prints a finding of the kind `status`. A NULL `remedy` selects the usual one for that kind. */
void verify_report(struct verify *v, enum inspect_status status, struct verify_file file,
                   const char *remedy, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Prints what the files alone cannot settle. That does not affect the exit status. */
void verify_note_unknown(struct verify *v, struct verify_file file, const char *remedy,
                         const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Counts bytes of segments as checked, and prints the progress every few seconds. */
void verify_progress(struct verify *v, int64_t bytes);
/* Prints the totals, and returns the worst kind of finding. */
enum inspect_status verify_summarize(const struct verify *v);

/* verify_files.c. These functions report their own failures. */

/* The caller frees the result. */
char *verify_path(const struct verify *v, struct verify_file file);
/* Lists the subdirectories of the top level, or the files of a partition. */
bool verify_list(struct verify *v, const char *partition, struct listing *out);
void listing_free(struct listing *listing);
/* Returns NULL if the file cannot be opened. */
struct env_file *verify_open(struct verify *v, struct verify_file file, int64_t *size);

/* One of Kafka's small text files (checked_file.h). */
struct text_file {
    /* Parses the content into `out`. */
    enum err (*parse)(const void *data, size_t size, void *out, struct err_text *text);
    void *out;
    /* The remedy if no version is usable. NULL means that the node rebuilds the file. */
    const char *remedy;
};

/* Returns the file's state, or CHECKED_LOST if it could not be read or parsed. */
enum checked_state verify_text_file(struct verify *v, struct verify_file file,
                                    struct text_file kind);

/* verify_dir.c */

/* Returns a partition's offset in one of the offset checkpoints of struct verify, or -1. */
int64_t verify_checkpointed_offset(const struct offset_checkpoint *checkpoint,
                                   const char *partition);

/* verify_metadata.c */

extern const char verify_metadata_remedy[];

void verify_bootstrap_checkpoint(struct verify *v);
/* Returns the end offset of the newest snapshot, or 0. */
int64_t verify_metadata_files(struct verify *v, const char *partition, const struct listing *files);

/* verify_partition.c */

void verify_partition(struct verify *v, const char *name);
