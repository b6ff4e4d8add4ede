/* Collects a node's metrics. Event loop only.
 *
 * Gauges are not stored. A scrape copies them from the modules into a snapshot, a few hundred
 * items per event-loop iteration. The HTTP thread (broker/os/metrics_http.c) formats that
 * snapshot, and never reads broker state. */
#pragma once

#include "broker/metrics/samples.h"
#include "common/wire/wire.h"

struct broker;
struct env_post;
struct request;

/* Adds the node's metrics to `samples` over several event-loop iterations, and then posts `done`.
 * The caller keeps both alive until then. If a scrape is in progress, this one waits; only one may.
 */
void scrape_start(struct broker *broker, struct samples *samples, struct env_post *done);
/* Ends the scrape in progress, if there is one, with the samples that it has so far. */
void scrape_finish(struct broker *broker);
/* Implements api_context.render_numbers. request->api->ctx is the struct broker. */
struct wire_bytes scrape_render_numbers(struct request *request, int dir_index);
struct scrape_history;
void scrape_history_free(struct scrape_history *history); /* Accepts NULL. */
