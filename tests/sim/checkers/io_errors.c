/* A replica does not keep the error, so the linker passes its classification through this file. */
#include "tests/sim/checkers/io_errors.h"

#include "broker/replica/replica_internal.h"

__typeof__(replica_classify_failure) __real_replica_classify_failure,
    __wrap_replica_classify_failure;

static struct simulation *observed;

void io_errors_observe(struct simulation *run)
{
    observed = run;
}

enum replica_failure __wrap_replica_classify_failure(const struct replica *replica, enum err error)
{
    enum replica_failure failure = __real_replica_classify_failure(replica, error);
    if (observed != NULL && error == ERR_IO && failure != FAILURE_DIRECTORY) {
        report_violation(
            &observed->status,
            "broker %d gives up %s-%d after an I/O error, but keeps its directory online",
            replica->manager->config.broker_id, replica->topic, replica->key.partition);
    }
    return failure;
}
