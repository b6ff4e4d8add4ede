/* The state behind set_aside.h. Private to the log module. */
#pragma once

#include "broker/env/env.h"
#include "broker/log/set_aside/set_aside.h"

/* FORMAT.md describes these files of a partition directory. */
#define UNDELETED_FILE  ".barnabas-undeleted"
#define KEPT_FILE       ".barnabas-kept"
#define TOPIC_NAME_FILE ".barnabas-topic"

enum { NUMBER_FILE_BYTES_MAX = 64 }; /* of the first two */

/* The reclaimable held logs of one owner in one log directory. */
struct set_aside_owner {
    struct list items; /* oldest first */
    int64_t bytes;
    UT_hash_handle hh;
    char name[];
};

struct dir_set_aside {
    struct set_aside_item *items;      /* a hash table by name, oldest first */
    struct set_aside_item *returnable; /* a hash table by key */
    struct set_aside_item *next_to_review;
    struct set_aside_totals totals;
    struct set_aside_reviewer reviewer;
    int erasing_count; /* the running jobs */

    struct list to_survey;
    struct list surveyed; /* least recently measured first */
    bool is_surveying;
    int unmeasured_count; /* the new items, and the jobs that will add some */

    struct list redundant;          /* the reclaimable strays */
    struct set_aside_owner *owners; /* a hash table by name */
    uint64_t volume_id;             /* See env_fs_volume_id(). */
    bool is_measuring_space;
    bool must_erase; /* A write on the volume has failed, whatever the measurement shows. */
    int64_t wanted_bytes;
};

void set_aside_init(struct log_dir *dir);
void set_aside_free(struct log_dir *dir);
/* Returns true if the directory may start jobs. */
bool set_aside_is_active(const struct log_dir *dir);
/* Lists an unmeasured item. The caller completes its fields and calls survey_request(). */
struct set_aside_item *set_aside_add(struct log_dir *dir, const char *path,
                                     enum set_aside_kind kind, const char *topic,
                                     int32_t partition);
void set_aside_resize(struct log_dir *dir, struct set_aside_item *item, int64_t bytes);
/* Keeps log_open() from taking the item back. */
void set_aside_prevent_return(struct log_dir *dir, struct set_aside_item *item);
/* Frees an item whose files are gone or in use again. One that is being erased is freed later. */
void set_aside_forget(struct log_dir *dir, struct set_aside_item *item);
void set_aside_review(struct log_dir *dir, struct set_aside_item *item);
void set_aside_audit_erasure(struct log_dir *dir, const struct set_aside_item *item,
                             const char *cause);
void set_aside_retry_erasure(struct log_dir *dir, struct set_aside_item *item);

/* Measures the item after the jobs that are already in the directory's bulk queue. */
void survey_request(struct log_dir *dir, struct set_aside_item *item);

/* Returns the decimal number in a file's first line: -1 if the file is missing, INT64_MAX if it is
 * unreadable. Worker threads only. */
int64_t survey_read_number(struct env_fs *fs, const char *dir_path, const char *name);
