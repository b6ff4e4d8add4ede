/* The files of the activity store, in the metadata directory; see broker/log/FORMAT.md. */
#pragma once

#include "broker/history/activity_store.h"

struct env_fs;

/* The number of the file follows. */
#define ACTIVITY_FILE_PREFIX ".barnabas-activity-"

/* Returns how many files the store needs, which is at least 1. */
int32_t activity_file_count(const struct activity_store *store);
/* A file is its header, followed by the records of its slots. The newest header of all files
 * is valid. `is_stopped` says that all other files are up to date. */
void activity_file_encode_header(const struct activity_store *store, int64_t now_ms,
                                 int64_t clock_skew_ms, bool is_stopped, struct bytes *out);
void activity_file_encode_slot(const struct activity_store *store, int32_t slot, int64_t now_ms,
                               struct bytes *out);

/* What the files had. */
struct activity_load {
    size_t max_bytes;                /* In. */
    struct activity_store *store;    /* The caller frees it. NULL if no file had anything. */
    struct activity_coverage header; /* The newest, without its gaps; zero if none is intact. */
    int32_t file_count;
    size_t damaged_bytes;
    struct err_text read_error; /* Empty unless a file is missing or could not be read. */
};

/* Returns the name of a file, which the caller frees. */
char *activity_file_name(int32_t file);
/* Adds the intact records of one file. */
void activity_file_decode(struct activity_load *load, int32_t file, const struct bytes *content);
/* Marks what is lost, after the last file. */
void activity_file_finish(struct activity_load *load);
/* Does both for the files in `dir`. It blocks, and cannot fail. */
void activity_file_load(struct activity_load *load, struct env_fs *fs, const char *dir);
