/* Data structures that record what clients produced, consumed and committed. Private to
 * client_history.c and offset_commits.c. */
#pragma once

#include "tests/sim/checkers/client_history.h"

/* Identifies the record at one log offset by its producer (`writer`) and record number. `writer` is
 * -1 until a Produce or Fetch response reveals which record is there. */
struct client_history_entry {
    int32_t writer;
    bool is_lost; /* No replica could read this offset; see client_history_lost. */
    int64_t number;
};

struct client_history_record {
    int64_t offset;   /* -1 until the record's offset is known. */
    int32_t attempts; /* Produce attempts that were not rejected. */
    int32_t copies;   /* Number of offsets at which the record was seen. */
    bool acked;
};

/* One producer's records in one partition. */
struct client_history_stream {
    struct client_history_record *numbers;
    size_t count; /* Records sent so far. */
    size_t capacity;
};

struct client_history_commit {
    uint64_t attempt;
    int64_t offset;
    int64_t sent_us;
    int64_t end_us;        /* Completion time; INT64_MAX while the commit may still take effect. */
    int64_t superseded_us; /* When a later commit was acknowledged, or INT64_MAX. */
    bool acked;
};

struct client_history_part {
    char name[80];
    struct client_history_entry *entries; /* The record seen at each offset, indexed by offset. */
    size_t count;
    size_t capacity;
    int64_t high;
    bool responds_early;
    bool has_loss;      /* See client_history_on_loss. */
    int64_t divergence; /* The offsets from this one on have been reused; INT64_MAX for none. */
    int32_t history_epoch; /* Only a leader of this epoch or a later one knows their records. */
    struct client_history_stream streams[CLIENT_HISTORY_WRITERS_MAX];
    struct client_history_commit *commits;
    size_t commit_count;
    size_t commit_capacity;
};

struct client_history {
    struct run_status *status;
    struct client_history_part parts[CLIENT_HISTORY_PARTS_MAX];
    int part_count;
    bool idempotent[CLIENT_HISTORY_WRITERS_MAX];
    bool has_acks_one[CLIENT_HISTORY_WRITERS_MAX];
    int writer_count;
    int64_t producer_ids[CLIENT_HISTORY_WRITERS_MAX * 2];
    int producer_id_count;
    uint64_t acked;
    uint64_t reads;
    uint64_t attempts;
};
