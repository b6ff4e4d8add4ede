/* The options of the commands that read, produce and copy records. */
#pragma once

#include "console/core/app/options.h"

/* Strings are NULL unless given. */
struct record_options {
    const char *from;
    const char *to;
    const char *partition;
    const char *key;
    const char *key_separator;
    const char *value;
    const char *jq;
    struct word_list headers;
    struct word_list texts;
    const char *input_format;
    const char *key_schema;
    const char *value_schema;
    const char *to_context;
    const char *resume;
    const char *partitioner;
    const char *group; /* --as-group */
    int64_t rate;      /* Records or bytes per second; 0 for no limit. */
    bool rate_is_bytes;
    bool keep_partitions;
    bool new_timestamps;
    bool no_decode;
    bool no_validate;
    bool allows_expiry;
    bool read_only;          /* --read-only itself, which also applies to --to-context. */
    int64_t limit;           /* 0 for no limit. */
    int64_t idle_timeout_ms; /* 0 for no limit. */
    bool follow;
    bool committed;
    bool uncommitted;
    bool tombstone;
};

/* The command.shared_parameters of these commands. */
extern const struct parameter record_options_parameters[];
/* For command.options: the options of the Protobuf settings. */
#define RECORD_PROTO_OPTIONS "proto-file proto-path key-message value-message"

static inline const struct record_options *record_options_of(const struct options *o)
{
    return o->own;
}
