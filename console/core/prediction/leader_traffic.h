/* Presents a snapshot's rates to the planner (common/placement/traffic_balance.h). */
#pragma once

#include "common/placement/traffic_balance.h"
#include "console/core/prediction/leader_choice.h"

struct leader_traffic {
    /* The partitions with traffic, in the snapshot's order. Brokers are indexes into m->brokers. */
    struct traffic_cluster cluster;
    const struct model_partition **sources; /* For each of those partitions. */
    int64_t *loads;                         /* For each broker, in bytes per second. */
    enum leader_rank *drawbacks; /* For each broker, why it was passed over, if it was. */
    int64_t total;
    int64_t peak;
    /* Some leader does not count bytes, so all rates leave out the traffic to consumers. */
    bool is_estimate;
    const struct model_partition *unmeasured; /* An online partition without a rate, or NULL. */
};

/* Ranks a candidate. Apache Kafka stores no evacuation, so a broker that only follows counts as
 * evacuated there. */
enum leader_rank leader_traffic_rank(const struct model *m, const struct model_partition *p,
                                     const struct model_replica *r);
/* The result is allocated in `arena` and points into `m`. */
struct leader_traffic leader_traffic_of(const struct model *m, struct arena *arena);
/* Updates the brokers' overloaded_since_ms and overload_percent. It makes one attempt of the
 * planner, so call it once per rate window and not in every poll. */
void leader_traffic_flag_overloads(struct model *draft);
