/* The topic id of a log that is being opened (partition.metadata, KIP-516). Worker threads only. */
#pragma once

#include "broker/log/load/survey.h"

/* Set the first three fields and zero the rest. The caller frees `content`. */
struct topic_id_file {
    struct uuid topic_id; /* the expected id, or zero */
    bool is_required;     /* Records without any trace of an id belong to another topic. */
    bool is_set_aside; /* The expected log is elsewhere, so even an empty one needs that trace. */
    bool lacks_copy;   /* Out: the commit point has replaced the file's checksummed copy. */
    /* The remaining fields are private. */
    enum checked_state state;
    struct bytes content;
    bool is_valid;
    bool has_data;
};

/* Reads the file, after survey_files. Returns ERR_STALE if the records may be another topic's. */
enum err topic_id_file_check(struct topic_id_file *file, const struct survey *survey,
                             const struct log_facts *facts);
/* Compares the remains of the file and its copy, which may be damaged, with a topic id. If there is
 * no trace of any id, *matches is !is_required. Only a failed read is an error. */
enum err topic_id_file_match(struct env_fs *fs, const char *log_path, const struct uuid *topic_id,
                             bool is_required, bool *matches, struct err_text *text);
/* Durably writes the file, if it is missing or damaged. `dir_path` is the log directory. */
enum err topic_id_file_repair(const struct topic_id_file *file, struct env_fs *fs,
                              const char *dir_path, const char *log_path,
                              struct rebuilt_files *rebuilt, struct err_text *text);
