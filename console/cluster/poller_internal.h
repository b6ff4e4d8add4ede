/* What poller.c (rounds, timers, snapshots) and poll_stages.c (questions and answers) share. */
#ifndef CONSOLE_CLUSTER_POLLER_INTERNAL_H
#define CONSOLE_CLUSTER_POLLER_INTERNAL_H

#include <uv.h>

#include "common/base/arena.h"
#include "common/base/list.h"
#include "console/model/trends.h"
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
    int open_handles; /* of the two timers; the last close frees */
    struct asker *ask;
    const struct poll_events *events;
    void *ctx;
    struct poll_want want;
    struct poll_want next_want; /* taken over when a round starts */
    bool has_next_want;
    int64_t interval_ms;
    int64_t stage_ms;
    int64_t request_ms;
    bool paused;
    bool on_demand;
    bool again;         /* poll_now was called since the last round began */
    bool eager;         /* this round answers a poll_now */
    bool asked_another; /* Metadata was asked a second time in this round */
    int silent_rounds;  /* in a row, in which nobody has told of the cluster */
    int32_t *late;      /* brokers that let a stage run out of time */
    size_t late_count;
    size_t late_capacity;
    uint64_t round_began_ms; /* loop time */
    int64_t sent;            /* requests since then */
    struct poll_sent {       /* ... by broker; ANY_BROKER: to one of them */
        int32_t broker;
        int64_t count;
    } * sent_to;
    size_t sent_to_count;
    size_t sent_to_capacity;
    uint64_t round;
    enum stage stage;
    int outstanding;   /* calls of this round and stage that are waited for */
    struct list calls; /* every call without answer, of whatever round */
    struct model *draft;
    struct history *history;
    size_t partition_turn; /* where the rotation through all partitions goes on */
    size_t group_turn;
    size_t group_turn_end; /* this round asks about groups [turn, end), modulo their number */
    struct learn_listing listing;
    int32_t *listed; /* brokers that answered ListGroups in this round */
    size_t listed_count;
    size_t listed_capacity;
    uint64_t cluster_asked_ms;
    uint64_t configs_read_ms;
    uint64_t log_dirs_read_ms;
    uint64_t settings_read_ms;
    char *failing[MODEL_PART_COUNT]; /* what went wrong in this round */
    unsigned refused;                /* 1u << part: for the lack of a right */
    char trouble[512];               /* why the cluster could not be asked in this round */
};

enum { ANY_BROKER = -1, CALL_BLAME_BYTES = 600 };

/* One request on its way. Its memory, and the request's, is its arena. */
struct call {
    struct list link;
    struct arena arena;
    struct poll *poll;
    uint64_t round;
    enum stage stage;
    int64_t asked_ms;          /* wall time */
    int32_t broker;            /* ANY_BROKER = whichever answers */
    bool waited;               /* the stage does not end before it, or its time */
    enum learn_offset kind;    /* of ListOffsets */
    const char *const *groups; /* that it asks about, NULL-terminated; or NULL */
    int64_t at_ms;             /* that it asks about */
    const void *request;       /* where the answer is read beside it; or NULL */
    const char *what;          /* the API's name */
    enum model_part_id part;
    bool optional; /* its failure is not worth a word: older brokers do not serve it */
    /* Reads the response into the draft. */
    void (*learn)(struct call *c, const void *response);
};

/* Asks what the stage asks. poll->outstanding counts it. */
void poll_stage_begin(struct poll *p, enum stage stage);

/* When it is time (poll_configs.c). */
void poll_ask_configs(struct poll *p);
void poll_ask_settings(struct poll *p);
void poll_ask_log_dirs(struct poll *p);
/* Of the screens' finer points (poll_details.c): who may lead without being in the ISR, of the wanted
 * partitions; how much of each moving replica has come; the record that a wanted group reads next,
 * where nothing else tells how late that is. */
void poll_ask_eligible(struct poll *p);
void poll_ask_moving(struct poll *p);
void poll_ask_records(struct poll *p);

struct call *poll_call_new(struct poll *p, int32_t broker, const char *what,
                           enum model_part_id part,
                           void (*learn)(struct call *c, const void *response));
void poll_call_send(struct call *c, int16_t api_key, int16_t min_version, int16_t max_version,
                    const void *request);
/* In the place of brokers: who they are (KIP-919). */
void poll_ask_controllers(struct poll *p);
/* They answered in this round. */
bool poll_controllers_told(const struct poll *p);
/* After an answer was learnt that is one of several to one question: what it refuses is not made up
 * for by what the others tell. */
void poll_keep_refusal(const struct call *c);
/* Brokers that keep others waiting (poll_timeouts.c): those that have not answered this stage's calls are
 * late from now on, until they answer one. */
void poll_note_late(struct poll *p);
void poll_forget_late(struct poll *p, int32_t broker);
bool poll_is_late(const struct poll *p, int32_t broker);
/* It has not yet answered a call of an earlier round. */
bool poll_owes(const struct poll *p, int32_t broker);
/* Who was asked what, and why there is no answer. */
void poll_call_blame(const struct call *c, const char *why, char out[CALL_BLAME_BYTES]);
/* A call of an earlier round has failed. What was known before it is no proof of how things are,
 * unless another call has brought the same since. */
void poll_note_unanswered(const struct call *c, const char *why);
bool poll_wants(const struct poll *p, enum model_part_id part);

#endif
