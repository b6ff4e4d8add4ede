/* What follower.c and tiered_follower.c share. Private to the replica module. */
#pragma once

#include "broker/replica/replica_internal.h"
#include "broker/tier/follower_state.h"

/* Special ListOffsets timestamps. */
enum { LATEST = -1, EARLIEST = -2, EARLIEST_LOCAL = -4, LATEST_TIERED = -5 };

/* The lookups that find where a follower has to continue. It does not fetch meanwhile. */
struct probe {
    struct replica *replica;
    struct rpc_call call;
    struct arena arena; /* The requests. */
    int64_t leader_end; /* The leader's log end offset; -1 until ListOffsets has returned it. */
    /* The remaining fields are for tiered_follower.c. */
    int64_t timestamp;          /* Of the current attempt. */
    int64_t fallback_timestamp; /* Of the attempt that follows if it fails, or 0. */
    int64_t start_offset;       /* The new log start offset. */
    bool is_optional;           /* The leader still has the records at the fetch offset. */
    struct follower_state_load *load;
    struct log_remote_state state;
};

typedef void follower_probe_done(struct rpc_call *call, const struct client_result *result);

struct probe *follower_probe_start(struct replica *replica);
void follower_probe_list_offset(struct probe *probe, int64_t timestamp, follower_probe_done *done);
/* Returns the partition's ListOffsets result, or NULL and the reason if there was an error. */
const struct list_offsets_response_partition *
follower_probe_listed_offset(const struct probe *probe, const struct client_result *result,
                             const char **reason);
/* Cancels and frees the probe, and lets the follower fetch again. */
void follower_probe_end(struct replica *replica);

/* Logs a fetch failure and delays the partition's next fetch with exponential backoff. */
void follower_back_off(struct replica *replica, const char *reason);

/* Starts a probe that restarts the log after a remote segment, if the Fetch response calls for one.
 * Returns false if the response is to be handled as usual. */
bool tiered_follower_intercept(struct replica *replica,
                               const struct fetch_response_partition *part);
