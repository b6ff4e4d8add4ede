/* Connects a node to the HTTP endpoint that metrics.listener configures, and authenticates the
 * requests for its metrics. */
#pragma once

#include "common/base/prelude.h"

struct broker;
struct broker_settings;
struct os;
struct monitoring;

/* Stores the result in *out, or NULL if no endpoint is configured. *broker is read only once the
 * event loop runs. Returns the errors of metrics_endpoint_open(), and sets `text`. */
enum err monitoring_start(struct os *os, const struct broker_settings *settings,
                          struct broker **broker, struct monitoring **out, struct err_text *text);
/* Call this after broker_free(). Accepts NULL. */
void monitoring_stop(struct monitoring *monitoring);
