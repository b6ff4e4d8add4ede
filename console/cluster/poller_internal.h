/* State shared by the round scheduler (poller.c) and the files that build its requests. */
#ifndef CONSOLE_CLUSTER_POLLER_INTERNAL_H
#define CONSOLE_CLUSTER_POLLER_INTERNAL_H

#include <uv.h>

#include "common/base/arena.h"
#include "common/base/list.h"
#include "console/model/rate_and_lag_trends.h"
#include "console/cluster/responses/list_offsets_builder.h"
#include "console/cluster/responses/responses.h"
#include "console/cluster/admin_client.h"
#include "console/cluster/poller.h"

enum stage {
    STAGE_IDLE,
    STAGE_CLUSTER,
    STAGE_FOLLOWERS,
    STAGE_LEADERS,
    STAGE_GROUP_ENDS,
    STAGE_COUNT
};

struct poll {
    uv_loop_t *loop;
    uv_timer_t round_timer;
    uv_timer_t stage_timer;
    int open_handles; /* Timers not yet closed. The last close callback frees the poller. */
    struct admin_client *client;
    const struct poll_events *events;
    void *ctx;
    struct poll_scope scope;
    struct poll_scope next_scope; /* Becomes the scope when the next round starts. */
    bool has_next_scope;
    int64_t interval_ms;
    int64_t stage_ms;
    int64_t request_ms;
    bool paused;
    bool on_demand;
    bool refresh_requested; /* poll_now() was called since the last round began. */
    bool is_refresh;        /* This round was triggered by poll_now(). */
    bool metadata_retried;  /* Metadata was requested a second time in this round. */
    int failed_rounds;      /* Consecutive rounds in which no broker returned metadata. */
    int32_t *late;          /* Brokers that missed a stage deadline. */
    size_t late_count;
    size_t late_capacity;
    uint64_t round_began_ms; /* Event-loop time. */
    int64_t sent;            /* Requests sent in this round. */
    struct poll_sent {       /* Requests sent in this round, per broker or ANY_BROKER. */
        int32_t broker;
        int64_t count;
    } * sent_to;
    size_t sent_to_count;
    size_t sent_to_capacity;
    uint64_t round;
    enum stage stage;
    int outstanding;   /* Requests that the current stage is waiting for. */
    struct list calls; /* All requests in flight, including those of earlier rounds. */
    struct model *draft;
    struct trends *trends;
    size_t partition_cursor; /* Where the background rotation through partitions resumes. */
    size_t group_cursor;
    size_t group_cursor_end; /* Exclusive end of this round's slice of groups. */
    struct group_listing listing;
    int32_t *listed; /* Brokers that responded to ListGroups in this round. */
    size_t listed_count;
    size_t listed_capacity;
    uint64_t metadata_sent_ms;
    uint64_t configs_read_ms;
    uint64_t log_dirs_read_ms;
    uint64_t settings_read_ms;
    char *part_errors[MODEL_PART_COUNT]; /* This round's first error for each part, or NULL. */
    unsigned denied_parts;               /* A bit mask of the parts that failed authorization. */
    char round_error[512];               /* Why this round could not read metadata, or "". */
};

enum { ANY_BROKER = -1, CALL_ERROR_BYTES = 600 };

/* A request in flight. The struct and the request body both live in `arena`. */
struct call {
    struct list link;
    struct arena arena;
    struct poll *poll;
    uint64_t round;
    enum stage stage;
    int64_t sent_ms;           /* Unix time. */
    int32_t broker;            /* The destination broker id, or ANY_BROKER. */
    bool awaited;              /* The stage waits for this response until its deadline. */
    enum offset_kind kind;     /* Which offset a ListOffsets request reads. */
    const char *const *groups; /* NULL-terminated group ids in the request, or NULL. */
    int64_t at_ms;             /* The timestamp of an offset-for-time lookup. */
    const struct wire_api *api;
    void *request;       /* The request body. */
    int16_t max_version; /* The highest API version to use; unlimited by default. */
    enum model_part_id part;
    bool optional; /* Ignore failures, since older brokers may lack the API. */
    /* Applies the response to the draft. */
    void (*handler)(struct call *c, const void *response);
};

/* Sends the stage's requests and counts them in p->outstanding. */
void poll_stage_begin(struct poll *p, enum stage stage);

/* Each function sends its requests only if a refresh is due (poll_configs.c). */
void poll_request_configs(struct poll *p);
void poll_request_settings(struct poll *p);
void poll_request_log_dirs(struct poll *p);
/* Optional requests (poll_partition_details.c) for eligible leader replicas, the sizes of replicas
 * being reassigned, and the records at a group's committed offsets. */
void poll_request_eligible(struct poll *p);
void poll_request_reassignment_sizes(struct poll *p);
void poll_request_records(struct poll *p);

/* Creates a call whose request body has default values. The caller fills in c->request and must
 * then call poll_call_send(). The poller frees the call when it completes. */
struct call *poll_call_new(struct poll *p, int32_t broker, int16_t api_key, enum model_part_id part,
                           void (*handler)(struct call *c, const void *response));
void poll_call_send(struct call *c, int16_t min_version);
/* Returns true if the stage that sent the request is still running. */
bool poll_call_is_current(const struct call *c);
/* Sends DescribeCluster instead of Metadata when bootstrapped from controllers (KIP-919). */
void poll_request_controllers(struct poll *p);

/* Preserves an error in the response just applied, so that successful responses to the round's
 * other requests do not hide it. */
void poll_keep_error(const struct call *c);
/* Returns true if a request to `broker` from an earlier round is still in flight. */
bool poll_has_overdue_call(const struct poll *p, int32_t broker);
bool poll_part_in_scope(const struct poll *p, enum model_part_id part);

#endif
