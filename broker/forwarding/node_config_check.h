/* Checks the TLS stores, the SASL mechanisms and the sizes that an AlterConfigs or
 * IncrementalAlterConfigs request proposes for this node, before the controller stores the change
 * (KIP-226). Only this node can read its files and knows its memory limit. */
#pragma once

#include "broker/api/api.h"
#include "broker/env/tls.h"

/* Returns NULL if the request changes no such setting of this node, or if its client may not do
 * so. Otherwise calls `done` from a later event-loop callback, and then frees the result. */
struct node_config_check *node_config_check_start(struct request *request, env_tls_checked done,
                                                  void *ctx);
/* Prevents the call to `done`. */
void node_config_check_cancel(struct node_config_check *check);
