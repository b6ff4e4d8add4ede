/* Reads the JSON files of Kafka's ReassignPartitionsCommand, LeaderElectionCommand and
 * DeleteRecordsCommand. As there, unknown members are ignored and "version" is optional. */
#pragma once

#include "console/core/engine/action.h"

enum json_file_type {
    JSON_FILE_TOPICS,
    JSON_FILE_ELECTION,
    JSON_FILE_REASSIGNMENT,
    JSON_FILE_OFFSETS
};

struct json_file_entry {
    int line;
    const char *topic;
    int32_t partition; /* -1 in JSON_FILE_TOPICS. */
    int64_t offset;    /* -1 stands for the high watermark. */
    struct action_brokers replicas;
    const char **log_dirs; /* One for each replica; an element is NULL for "any". */
};

struct json_file {
    const char *path;
    struct json_file_entry *entries; /* Sorted by topic and partition, without duplicates. */
    int count;
    bool names_dirs; /* Some log directory is not "any". */
};

/* Reads a file or a pipe into `arena`. Returns ERR_INVALID with "PATH:LINE: REASON" in `text`. */
enum err json_file_read(const char *path, enum json_file_type type, struct arena *arena,
                        struct json_file *out, struct err_text *text);
/* Returns false and sets `text` if the cluster lacks one of the file's topics or partitions. */
bool json_file_check(const struct json_file *f, const struct model *m, struct err_text *text);
/* Prepends the entry's line and name to the reason in `text`. Returns false. */
bool json_file_reject(const struct json_file *f, const struct json_file_entry *e,
                      struct err_text *text);
