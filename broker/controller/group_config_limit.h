/* Applies LIMIT_GROUP_CONFIGS to one request. A group need not exist to have configs, so nothing
 * else limits their total.
 *
 * Config records name no owner. Instead, STORED_GROUP_CONFIG_RESERVE has the bytes that each
 * principal has taken from the reserve, in decimal, so that neither a restart nor a failover renews
 * an allowance. The rows are deleted once the configs fit without the reserve. */
#pragma once

#include "broker/controller/controller_internal.h"
#include "broker/memory/shared_limits.h"

/* Zeroed at the start of a request. */
struct group_config_limit {
    const char *principal;
    struct shared_limit_use use; /* It includes the request's changes so far. */
    int64_t stored_bytes;        /* The value of the principal's row. */
};

/* Counts a change of one group's configs by `bytes`, which may be negative. Returns 0, or
 * POLICY_VIOLATION with a message in `text`. */
enum kafka_error group_config_limit_admit(struct group_config_limit *self,
                                          const struct controller *controller,
                                          const struct api_call *call, int64_t bytes,
                                          struct err_text *text);
/* Adds the records that store the counted changes. A second call adds none. */
void group_config_limit_store(struct group_config_limit *self, const struct image *image,
                              struct record_list *records);
