/* The fields of the leader map. See rows.h for the notation. */
#include "console/core/snapshot/fields/rows.h"
#include "console/core/snapshot/leader_map.h"
#include "console/features/partitions/screens.h"

/* clang-format off */
#define OWNER struct pair_totals
GETTER(get_follower, it->pair.follower == MODEL_NO_BROKER ? MODEL_NONE : it->pair.follower)
GETTER(get_pair_state, leader_map_state_name(it->state))
GETTER(get_pair_bytes, it->bytes_in)
GETTER(get_pair_lag, it->lag_records)
GETTER(get_pair_lag_ms, it->lag_ms)
struct field_table pair_fields = TABLE(
    {MEMBER(pair.leader), OUTPUT("leader", ID, "leader", "The broker that leads the partitions")},
    {DERIVED(get_follower), OUTPUT("follower", ID, "follower",
        "The broker that follows them; `null` for all partitions and followers of the leader")},
    {DERIVED(get_pair_state), OUTPUT("state", TEXT, "state", "Of the follower, or else of the "
        "leader: `ok`, `copying`, `overloaded`, `slow disk`, `slow`, `out of sync`, `link broken`, "
        "`no answer` or `down`")},
    {MEMBER(partitions), OUTPUT("partitions", COUNT, "partitions", "The number of partitions")},
    {DERIVED(get_pair_bytes), OUTPUT("bytes_in_per_second", BYTE_RATE, "bytes in",
        "Their traffic from producers, which is an estimate on Apache Kafka")},
    {DERIVED(get_pair_lag), OUTPUT("lag", COUNT, "lag",
        "The most records that one replica lacks, unless a reassignment is adding it")},
    {DERIVED(get_pair_lag_ms), OUTPUT("lag_ms", ESTIMATE, "time lag", "The longest time lag")},
    {MEMBER(slow), OUTPUT("slow", COUNT, "slow", "Replicas that lag within the ISR")},
    {MEMBER(out_of_sync), OUTPUT("out_of_sync", COUNT, "out of sync", "Replicas outside the ISR")},
    {MEMBER(copying), JSON("copying", COUNT, "Replicas that a reassignment is adding")},
);
#undef OWNER
/* clang-format on */
