/* Bit masks for the authorized-operations fields of responses (KIP-430). Each resource type has a
 * mask of the operations that apply to it. */
#pragma once

#include "common/base/prelude.h"

enum kafka_operation {
    KAFKA_READ = 1 << 3,
    KAFKA_WRITE = 1 << 4,
    KAFKA_CREATE = 1 << 5,
    KAFKA_DELETE = 1 << 6,
    KAFKA_ALTER = 1 << 7,
    KAFKA_DESCRIBE = 1 << 8,
    KAFKA_CLUSTER_ACTION = 1 << 9,
    KAFKA_DESCRIBE_CONFIGS = 1 << 10,
    KAFKA_ALTER_CONFIGS = 1 << 11,
    KAFKA_IDEMPOTENT_WRITE = 1 << 12,
    KAFKA_TOPIC_OPERATIONS = KAFKA_READ | KAFKA_WRITE | KAFKA_CREATE | KAFKA_DELETE | KAFKA_ALTER |
                             KAFKA_DESCRIBE | KAFKA_DESCRIBE_CONFIGS | KAFKA_ALTER_CONFIGS,
    KAFKA_GROUP_OPERATIONS =
        KAFKA_READ | KAFKA_DELETE | KAFKA_DESCRIBE | KAFKA_DESCRIBE_CONFIGS | KAFKA_ALTER_CONFIGS,
    KAFKA_CLUSTER_OPERATIONS = KAFKA_CREATE | KAFKA_ALTER | KAFKA_DESCRIBE | KAFKA_CLUSTER_ACTION |
                               KAFKA_DESCRIBE_CONFIGS | KAFKA_ALTER_CONFIGS |
                               KAFKA_IDEMPOTENT_WRITE,
};

/* Returns the value of an authorized-operations field. INT32_MIN means "not requested". */
static inline int32_t kafka_operations(bool requested, int32_t all)
{
    return requested ? all : INT32_MIN;
}
