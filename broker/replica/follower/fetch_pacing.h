/* Decides how many responses a pipelined fetcher asks for, and how often. The functions do no I/O.
 *
 * Frequent responses hide a long round trip or a slow sync. But every partition of every response
 * costs a write, so on a short round trip, many busy partitions are better fetched in few large
 * responses. Acknowledgements are never delayed, and each of them also asks for a response. */
#pragma once

#include "common/base/prelude.h"

/* Callers may read the fields. */
struct fetch_pacing {
    /* How many requests to keep in flight. The number grows with each response that has records, up
     * to one for each millisecond of the round trip, and shrinks to 1 with the empty responses. */
    int32_t wanted_requests;
    int32_t busy_partitions; /* A decaying maximum of the partitions with records per response. */
    /* The shortest round trip of this and the previous period, which excludes the time in queues.
     */
    int32_t round_trip_ms;
    int32_t period_round_trip_ms;
    int64_t period_end_ms;
};

struct paced_response {
    int64_t round_trip_ms; /* Without the wait at the leader. Any value is accepted. */
    int32_t written_count; /* The partitions with records. */
    bool is_empty;         /* The response has no partitions at all. */
};

struct fetch_pacing fetch_pacing_initial(void);
/* `requests_max` is replica.fetch.max.in.flight. */
void fetch_pacing_on_response(struct fetch_pacing *pacing, struct paced_response response,
                              int32_t requests_max, int64_t now_ms);
/* Returns how long after the previous request to send one that acknowledges nothing, while fewer
 * than wanted_requests are in flight. `is_writing` means that an acknowledgement will follow. */
int32_t fetch_pacing_interval_ms(const struct fetch_pacing *pacing, int32_t requests_in_flight,
                                 bool is_writing);
/* Returns how many small responses of one partition may be in flight, or 0 for any number. */
int32_t fetch_pacing_partition_responses(const struct fetch_pacing *pacing);
