#include "broker/metrics/metric_table.h"

#define METRIC_DEF(id, ...) [id] = {.name = __VA_ARGS__},
const struct metric_def metric_table[METRICS] = {METRIC_TABLE(METRIC_DEF)};
