/* The next step in removing a node from the cluster. Each step changes the snapshot so that the
 * advice moves on, until the cluster is healthy. The functions append to `out`; see advice.h. */
#pragma once

#include "common/base/prelude.h"
#include "console/base/text_format.h"

struct model;
struct model_broker;

/* For the brokers that are down, of which `b` is one. */
void broker_advice_add_for_down(const struct model *m, const struct model_broker *b,
                                char out[TEXT_MAX]);
/* For a running broker without replicas, which is either new or drained. */
void broker_advice_add_for_empty(const struct model_broker *b, char out[TEXT_MAX]);
/* For the first voter that does not respond. */
void broker_advice_add_for_voter(const struct model *m, char out[TEXT_MAX]);
