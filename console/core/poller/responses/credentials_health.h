/* Derives from a node's numbers whether it accepts credentials that should have ended: those of a
 * retired host, or those that a rotation replaces (common/docs/credentials.md).
 *
 * The nodes report all that this needs. The cluster's directory, if the console's client file is in
 * it, adds the changes that no host has received yet. */
#pragma once

#include "common/base/credentials_summary.h"
#include "common/wire/messages/describe_statistics.h"

struct model;

/* The newest files that any node currently reports. Start with a zeroed struct. */
struct newest_credentials {
    int32_t node;
    double crl_number;
    double version;
};

/* Updates `newest`, and adds the node's conditions to those that apply_node_conditions() has just
 * set. Without the directory, `directory` is zeroed and `directory_crl_number` is 0. */
void credentials_health_apply(struct model *draft, int32_t node,
                              const struct describe_statistics_response_broker *r,
                              struct newest_credentials *newest,
                              const struct credentials_summary *directory,
                              int64_t directory_crl_number, int64_t now_ms);
