#pragma once

#include "tests/fuzz/handler_steps.h"

/* Adds another tenant's topics, records, groups, offsets, transactions, user, quota and
 * token. Returns a tenant who may use everything except those, the internal topics and the cluster.
 * The anonymous user must be a super user. */
struct tenant other_tenant_add(struct populated_broker *b);
