/* The feature levels that `kafka-storage.sh format` chose for a new cluster. Kafka 4.4.0 writes
 * them to the metadata snapshot at offset 0; earlier releases write bootstrap.checkpoint. */
#pragma once

#include "common/base/prelude.h"

struct broker;
struct env_fs;

struct bootstrap_records {
    char path[1100];
    struct image *image; /* The caller frees the image. */
    enum err error;      /* ERR_NOT_FOUND if the directory has no bootstrap records */
    struct err_text text;
};

/* Reads the bootstrap records of log directory `dir` into the zero-initialized `out`. This blocks,
 * so call it from a worker job. */
void bootstrap_read(struct env_fs *fs, const char *dir, struct bootstrap_records *out);

/* Sets a new cluster's feature levels and users (broker->bootstrap) from the
 * bootstrap records, or to the defaults if there are none. Stops the node and returns false if the
 * records are unreadable or unsupported.
 *
 * Pass superseded=true if the metadata log already has feature levels. Unreadable or unsupported
 * bootstrap records are then ignored. */
bool bootstrap_apply(struct broker *broker, const struct bootstrap_records *records,
                     bool superseded);
