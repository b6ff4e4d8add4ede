/* The linker passes the calls through this file. */
#include "tests/sim/checkers/fetch_paths.h"

#include "tests/broker/fetch_path_oracle.h"

static struct simulation *observed;

void fetch_paths_observe(struct simulation *run)
{
    observed = run;
}

bool __wrap_fetch_check_partition(struct fetch_checker *checker, struct fetch_part *part)
{
    struct fetch_comparison result = fetch_compare_paths(checker, part);
    if (observed != NULL && result.difference != NULL) {
        report_violation(&observed->status,
                         "server %d checks partition %d of a Fetch from replica %d at offset "
                         "%" PRId64 " on the short path, and the full path differs in %s",
                         checker->request->api->broker_id, part->requested.partition,
                         fetch_replica_id(checker->request), part->requested.fetch_offset,
                         result.difference);
    }
    return result.is_readable;
}
