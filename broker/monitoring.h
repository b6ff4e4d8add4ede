/* Connects a node to the HTTP endpoint that metrics.listener configures. */
#ifndef BROKER_MONITORING_H
#define BROKER_MONITORING_H

#include "broker/os/metrics_endpoint.h"
#include "broker/server/broker.h"

/* Stores the endpoint in *out, or NULL if none is configured. *broker is read only once the event
 * loop runs. Close the endpoint after broker_free(). On failure, returns false and sets `text`. */
bool monitoring_start(struct os *os, const struct broker_settings *settings, struct broker **broker,
                      struct metrics_endpoint **out, struct err_text *text);

#endif
