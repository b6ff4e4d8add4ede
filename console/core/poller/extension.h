/* The state of the poller, and the functions with which the core and the features send the requests
 * of a poll (responses/polling.h). */
#pragma once

#include <uv.h>

#include "common/base/list.h"
#include "common/client/conn.h"
#include "console/core/poller/poll_rotation.h"
#include "console/core/poller/poller.h"
#include "console/core/poller/responses/client_tracker.h"
#include "console/core/poller/responses/credentials_health.h"
#include "console/core/poller/responses/delivery_tracker.h"
#include "console/core/poller/responses/history.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/poller/responses/transaction_scan.h"

struct transaction_poll {
    struct transaction_scan scan;
    bool any_open; /* The scan's first step found an open transaction. */
    size_t cursor; /* The index of the partition at which the next sweep starts. */
    uint64_t next_sweep_ms;
};

/* The partitions that this poll samples with ListOffsets (poll_offsets.c). */
struct offset_sampling {
    uint8_t *marks;      /* One for each partition of the draft, in order. */
    size_t *first_marks; /* The index of each topic's first mark. */
    struct rotation all;
    struct rotation active;
};

/* What DescribeStatistics has told the poller (poll_statistics.c). */
struct statistics_poll {
    struct statistics_source *sources; /* One for each live broker. */
    size_t source_count;
    size_t source_capacity;
    /* Each has one bit per enum model_part_id: the categories for which every live broker reports
     * changes, and those with a change that no request has been sent for. */
    unsigned watched_parts;
    unsigned changed_parts;
    struct client_tracker clients;
    struct delivery_tracker deliveries;
    bool groups_confirmed; /* Every live broker has reported its groups in this poll. */
    bool reads_samples;    /* See poll_read_recent_samples(). */
    struct recent_samples *samples; /* From that call until the first complete poll, or NULL. */
};

enum { REFUSABLE_APIS = 4 };

/* Whether the cluster forbids one kind of request (poll_refusals.c). Times are from uv_now(). */
struct refusal {
    bool has_succeeded;
    enum kafka_error code;
    const char *cause;
    uint64_t first_ms;
    uint64_t retry_ms;
    struct admin_client *client; /* For this kind alone, once it may have closed a connection. */
};

struct poll {
    struct services *services; /* NULL until a scope asks for them. */
    uv_loop_t *loop;
    uv_timer_t round_timer;
    uv_timer_t stage_timer;
    uv_timer_t probe_timer;
    int open_handles; /* Timers not yet closed. The last close callback frees the poller. */
    struct admin_client *client;
    const struct connection_options *connection; /* May be NULL. */
    const struct poll_events *events;
    void *ctx;
    struct poll_scope scope;
    /* The data that the UI has requested; replaces `scope` when the next poll starts. */
    struct poll_scope next_scope;
    int survey_polls; /* The polls that the current survey has waited for the services. */
    bool has_next_scope;
    int64_t interval_ms;
    int64_t stage_ms;
    int64_t request_ms;
    int64_t allowance_ms; /* See poll_allowance_ms(). */
    bool paused;
    bool on_demand;
    uint64_t hurried_round; /* The last poll before the hurried ones, or 0. */
    bool refresh_requested; /* poll_now() was called since the last poll began. */
    bool reads_all_topics;  /* See poll_read_all_topics(). */
    bool is_refresh;        /* This poll was triggered by poll_now(). */
    bool metadata_retried;  /* Metadata was requested a second time in this poll. */
    int failed_rounds;      /* Consecutive polls in which no broker returned metadata. */
    /* Ids of slow brokers, whose responses the poller currently does not wait for. */
    int32_t *late;
    size_t late_count;
    size_t late_capacity;
    uint64_t round_began_ms; /* When the current poll started, as returned by uv_now(). */
    int64_t period_ms;       /* The time between the starts of the last two polls. */
    /* The number of requests that this poll has sent to each broker, for rate limiting. */
    struct poll_sent {
        int32_t broker;
        int64_t count;
    } *sent_to;
    size_t sent_to_count;
    uint64_t round;
    /* Holds what lasts until the next poll starts: sent_to, the marks, listed and the errors. */
    struct arena round_arena;
    enum stage stage;
    /* The number of responses still needed before the poll moves to its next stage. */
    int outstanding;
    struct list calls;  /* All requests in flight, including those of earlier polls. */
    struct list probes; /* One for each broker; see poll_probes.c. */
    struct model *draft;
    struct trends *trends;
    poll_annotate_fn *annotate; /* May be NULL. */
    void *annotate_ctx;
    struct local_mutes *muted;
    struct offset_sampling sampling;
    struct rotation group_rotation;
    struct statistics_poll statistics;
    struct history_poll history;
    struct past_poll *past; /* NULL until a scope asks for it. */
    struct group_listing listing;
    struct transaction_poll transactions;
    struct refusal refusals[REFUSABLE_APIS];
    uint64_t suspect_round; /* The last poll whose requests could close a shared connection. */
    uint64_t listing_round; /* The last poll that sent ListGroups, and its start. */
    uint64_t groups_listed_ms;
    int32_t *listed; /* Brokers that responded to ListGroups in this poll. */
    size_t listed_count;
    int64_t groups_sent_ms; /* When this poll requested committed offsets, as Unix time. */
    int32_t forwarder;      /* The node that receives requests for the controller, or ANY_BROKER. */
    /* The voters that are not brokers, from the latest broker section of DescribeStatistics, which
     * needs no quorum. poll_call_new() accepts them as `broker`; see cluster_node(). */
    int32_t controller_only_ids[16];
    int controller_only_count;
    struct newest_credentials newest_credentials;
    uint64_t metadata_sent_ms;
    bool skipped_metadata;   /* This poll did so because the brokers had reported no change. */
    uint64_t metadata_round; /* The last poll that received Metadata. */
    uint64_t configs_read_ms;
    uint64_t log_dirs_read_ms;
    uint64_t set_aside_round; /* The last poll in which a feature needed the set-aside items. */
    uint64_t log_dirs_round; /* The last poll that requested the sizes of all replicas. */
    uint64_t settings_read_ms;
    uint64_t links_first_asked_ms;
    uint64_t probed_ms; /* When expiring certificates were last read again. */
    /* The first error of the current poll for each category of data. `error` is NULL without one,
     * and read_ms is unused. */
    struct model_part failures[MODEL_PART_COUNT];
    char round_error[512];      /* Why this poll could not read metadata, or "". */
};

enum { ANY_BROKER = -1, CALL_ERROR_BYTES = 600 };

/* A request in flight. The struct and the request body both live in `arena`. */
struct call {
    struct list link;
    struct arena arena;
    struct poll *poll;
    uint64_t round;
    enum stage stage;
    int64_t sent_ms;     /* When the request was sent, as Unix time. */
    int32_t broker;      /* The broker that is responsible for the response, or ANY_BROKER. */
    int32_t destination; /* The same as `broker`, unless a broker only forwards the request. */
    /* True if the poll waits for the response; false if the broker is known to be slow. */
    bool awaited;
    enum offset_kind kind;     /* Which offset a ListOffsets request reads. */
    const char *const *groups; /* NULL-terminated group ids in the request, or NULL. */
    int64_t at_ms;             /* The timestamp of an offset-for-time lookup. */
    const struct wire_api *api;
    void *request;       /* The request body. */
    int16_t max_version; /* The highest API version to use; unlimited by default. */
    int16_t min_version;
    int repeats;
    bool is_replaced; /* ApiVersions was sent instead. */
    bool is_isolated; /* It was sent with refusal.client. */
    enum model_part_id part;
    /* True to ignore a failure of this request, since older brokers may lack the API. */
    bool optional;
    /* Stores the response's data in the cluster snapshot that is being built. */
    void (*handler)(struct call *c, const void *response);
    /* Runs in place of `handler` if the request fails. May be NULL. */
    void (*failed)(struct call *c, enum err error);
};

/* Creates a request whose body has default values. The caller fills in c->request and must then
 * call poll_call_send(). The poller frees the request when it completes. */
struct call *poll_call_new(struct poll *p, int32_t broker, int16_t api_key, enum model_part_id part,
                           void (*handler)(struct call *c, const void *response));
void poll_call_send(struct call *c, int16_t min_version);
/* Returns true if request `c` belongs to the current stage of the current poll. Returns false if
 * the poller has moved on without its response. */
bool poll_call_is_current(const struct call *c);
/* Restarts the timeout of the current stage, because a response in several pages is arriving. */
void poll_extend_stage(struct poll *p);
/* If the response to `c` carried an error, saves that error until the end of the poll. Otherwise a
 * successful response from another broker would overwrite it. */
void poll_keep_error(const struct call *c);
/* Returns true if a request to `broker` from an earlier poll is still in flight. */
bool poll_has_overdue_call(const struct poll *p, int32_t broker);
/* Returns true if `broker` is live and has no such request. */
bool poll_can_call(const struct poll *p, int32_t broker);
bool poll_part_in_scope(const struct poll *p, enum model_part_id part);
/* Fills newest_record of the topics that `is_wanted` selects, or of all if it is NULL. It belongs
 * to the last stage, which follows the high watermarks. */
typedef bool poll_topic_test(const struct model *m, const struct model_topic *t);
void poll_request_newest_records(struct poll *p, poll_topic_test *is_wanted);

/* Records the status of a listing of security entries. Returns true if its `count` entries should
 * then be added. */
bool poll_begin_security_listing(struct call *c, enum security_kind kind,
                                 enum kafka_error error_code, size_t count);
void poll_add_security_entry(struct model *m, struct security_entry e);
