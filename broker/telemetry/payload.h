/* Decodes the payload of PushTelemetry (KIP-714), an OTLP MetricsData message, with protobuf-c. The
 * functions may run on any thread. */
#pragma once

#include "broker/metrics/client_table.h"
#include "common/base/config.h"
#include "common/wire/compress.h"

enum { TELEMETRY_POINTS_MAX = 2000, TELEMETRY_KEY_BYTES = 640 };

/* The fields of a point's key. The last has all other attributes, as "name=value,...". */
enum telemetry_field {
    TELEMETRY_NAME,
    TELEMETRY_TOPIC,
    TELEMETRY_PARTITION,
    TELEMETRY_NODE,
    TELEMETRY_ATTRIBUTES,
    TELEMETRY_FIELDS
};

struct telemetry_point {
    /* Printable ASCII fields, each followed by a tab, in less than TELEMETRY_KEY_BYTES. */
    const char *key;
    double value; /* Finite. */
    bool is_counter;
    bool is_delta; /* The value is the change since the previous push. */
};

struct telemetry_payload {
    struct arena arena;             /* Holds the points. The caller frees it. */
    struct telemetry_point *points; /* Sorted by key, without repetitions. */
    size_t count;
    /* Points beyond TELEMETRY_POINTS_MAX or with an unusable key, and metrics that are neither
     * gauges nor sums. */
    int64_t dropped;
    struct client_report report; /* Without times. */
};

/* Fills the zeroed `out` with the points whose name starts with one of `prefixes`, or all if there
 * is a "*". Returns ERR_TOO_LARGE if the data expands to more than `limit_bytes`, or needs over 16
 * times that to decode, and ERR_CORRUPT if it is malformed. */
enum err telemetry_payload_decode(enum batch_codec codec, struct wire_bytes data,
                                  size_t limit_bytes, struct setting_list prefixes,
                                  struct telemetry_payload *out);
