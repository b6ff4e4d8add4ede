#include "broker/replica/statistics.h"

#include "broker/replica/replica_internal.h"

struct replica_statistics replica_statistics(const struct replica *replica)
{
    struct replica_statistics out = {.is_offline = replica->state == REPLICA_FAILED,
                                     .is_leader =
                                         replica->state == REPLICA_ONLINE && replica->leading,
                                     .compaction_waits = compaction_is_waiting(replica),
                                     .min_isr = replica_min_isr(replica)};
    out.conflict_offset = replica->following != NULL ? replica->following->conflict_offset : -1;
    out.is_recovering = replica->recovery != NULL && !replica->leading;
    for (int32_t i = 0; out.is_leader && i < replica->followers.count; i++) {
        int64_t end = replica->followers.items[i].end;
        int64_t lag = log_end(replica->log) - (end >= 0 ? end : replica->epoch_start);
        out.follower_lag = lag > out.follower_lag ? lag : out.follower_lag;
    }
    return out;
}
