/* A mock cluster that serves the Kafka protocol on the loopback interface.
 *
 * It is used by tests that need a very large or misbehaving cluster. Elections,
 * reassignments and offset commits take effect immediately, in memory.
 *
 * The cluster is described by a JSON object:
 * - cluster_id: a string (default "mock").
 * - brokers: a count, or an array of {id, rack, fenced, dead}. A dead broker has no listener.
 * - topics: an array of {name, count, partitions, replicas, min_insync, rate, end, start, error}. A
 *   %d in `name` runs from 0 to count - 1. `rate` is in records per second per partition, and `end`
 *   is the initial log end offset.
 * - groups: an array of {name, count, topic, members, lag, state, type, error}. `lag` is in
 *   records, and `type` is "classic" or "consumer".
 * - lagging: an array of {broker, records, out_of_sync, back_after_ms, growing}. The broker's
 *   followers lag by `records`. With `out_of_sync` they leave the ISR, until `back_after_ms` if
 *   set. With `growing` they stop replicating.
 * - shared_entries: true to store the changes, mutes and notes of consoles, as Barnabas does. A
 *   lease lapses after `lease_ms`.
 * - faults: an array of {api, broker, delay_ms, error, mute, cut, garbage, absent}. `api` (a name)
 *   and `broker` select requests and default to all. `error` returns that Kafka error code, `mute`
 *   drops the response, `cut` closes the connection, `garbage` corrupts the response, and `absent`
 *   omits the API from ApiVersions. `broker_configs` selects only DescribeConfigs for a broker. */
#pragma once

#include <stdint.h>
#include <stdio.h>

#include "common/base/err.h"

struct uv_loop_s;
struct mock;

enum { MOCK_BOOTSTRAP_BYTES = 64 };

/* Starts brokers on consecutive ports of 127.0.0.1 from `first_port`, or on ephemeral ports if it
 * is 0. Writes the first live broker's address to `bootstrap`. */
enum err mock_start(struct uv_loop_s *loop, const char *path, uint16_t first_port,
                    struct mock **out, char bootstrap[MOCK_BOOTSTRAP_BYTES], struct err_text *text);
/* Stops the mock. The loop must run afterwards to close the handles. Accepts NULL. */
void mock_free(struct mock *m);
/* Prints the request count of each API that was used, one per line, such as "Metadata 12". */
void mock_print_counts(const struct mock *m, FILE *to);
