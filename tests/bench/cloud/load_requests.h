/* The requests that bench_load sends, and what it learns from their responses. */
#pragma once

#include "common/wire/batch.h"

/* What all clients of a load share. */
struct load_workload {
    const char *topic;
    int records; /* per batch */
    int record_bytes;
    int max_batches;    /* per Produce request */
    int stops_at_end;   /* If not 0, a consumer finishes at the high watermark. */
    int rewinds_at_end; /* If not 0, a consumer returns from there to offset 0. */
    int max_wait_ms;    /* of a Fetch request */
    int min_bytes;      /* of a Fetch request */
    int uses_session;   /* If not 0, Fetch requests are incremental (KIP-227). */
    struct batch header;
    struct bytes batches; /* `max_batches` copies of one batch */
};

struct load_partition {
    int32_t index;
    int64_t position; /* the next sequence number, the fetch offset or the committed offset */
    bool has_moved;   /* The fetch session does not have this position yet. */
};

/* The protocol state of one client. */
struct load_session {
    struct load_workload *workload;
    const struct load_api *api; /* of the next request, and of those in flight */
    char group[64];
    int64_t producer_id;
    int32_t epoch; /* of the producer, the fetch session or the share session */
    int32_t fetch_session_id;
    /* The offsets [first_acquired, first_acquired + acquired_count) await their acknowledgement. */
    int64_t first_acquired;
    int64_t acquired_count;
    struct load_partition *partitions;
    int partition_count;
    int next_partition;
    bool is_finished;
};

struct load_api {
    const char *name;
    int16_t key;
    int16_t version;
    /* Fills in a request that holds the schema's defaults. Only Produce uses `batches`. */
    void (*build)(struct load_session *session, int batches, void *request, struct arena *arena);
    /* Adds the produced or consumed bytes to *bytes. Returns the response's first error. */
    enum kafka_error (*read)(struct load_session *session, const void *response, int64_t *bytes);
};

/* Returns the API with that name in load.c's usage, or else NULL. */
const struct load_api *load_find_api(const char *name);
/* Sets `header` and `batches` from the other fields. */
void load_prepare_batches(struct load_workload *workload);
