#include "broker/replica/follower/fetch_pacing.h"

enum { PERIOD_MS = 1000, ROUND_TRIP_MAX_MS = 10000 };
enum { INTERVAL_PER_PARTITION_MS = 2, BUSY_PARTITIONS_MAX = 25, MANY_PARTITIONS = 8 };
/* One request is for the next high watermark, and one for the next records. */
enum { UNPACED_REQUESTS = 2 };

struct fetch_pacing fetch_pacing_initial(void)
{
    return (struct fetch_pacing){.wanted_requests = 1,
                                 .round_trip_ms = ROUND_TRIP_MAX_MS,
                                 .period_round_trip_ms = ROUND_TRIP_MAX_MS};
}

static void measure_round_trip(struct fetch_pacing *pacing, int64_t sample_ms, int64_t now_ms)
{
    if (now_ms >= pacing->period_end_ms) {
        pacing->round_trip_ms = pacing->period_round_trip_ms;
        pacing->period_round_trip_ms = ROUND_TRIP_MAX_MS;
        pacing->period_end_ms = now_ms + PERIOD_MS;
    }
    pacing->period_round_trip_ms = (int32_t)MIN(pacing->period_round_trip_ms, MAX(sample_ms, 0));
    pacing->round_trip_ms = MIN(pacing->round_trip_ms, pacing->period_round_trip_ms);
}

static int32_t responses_per_round_trip(const struct fetch_pacing *pacing)
{
    return 1 + pacing->round_trip_ms;
}

void fetch_pacing_on_response(struct fetch_pacing *pacing, struct paced_response response,
                              int32_t requests_max, int64_t now_ms)
{
    ASSERT(requests_max > 0 && response.written_count >= 0);
    measure_round_trip(pacing, response.round_trip_ms, now_ms);
    pacing->busy_partitions =
        MAX(pacing->busy_partitions - 1, MIN(response.written_count, BUSY_PARTITIONS_MAX));
    if (response.written_count > 0) {
        int32_t limit = MIN(requests_max, responses_per_round_trip(pacing));
        pacing->wanted_requests = MIN(pacing->wanted_requests + 1, limit);
    } else if (response.is_empty) {
        pacing->wanted_requests = MAX(pacing->wanted_requests - 1, 1);
    }
}

int32_t fetch_pacing_interval_ms(const struct fetch_pacing *pacing, int32_t requests_in_flight,
                                 bool is_writing)
{
    if (requests_in_flight < UNPACED_REQUESTS && !is_writing) {
        return 0;
    }
    return INTERVAL_PER_PARTITION_MS *
           MAX(pacing->busy_partitions / responses_per_round_trip(pacing), 1);
}

int32_t fetch_pacing_partition_responses(const struct fetch_pacing *pacing)
{
    return pacing->busy_partitions >= MANY_PARTITIONS ? responses_per_round_trip(pacing) : 0;
}
