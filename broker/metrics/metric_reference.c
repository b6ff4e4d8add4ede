#include "broker/metrics/metric_reference.h"

#include "broker/metrics/metric_table.h"

void metric_reference_append(struct bytes *to)
{
    bytes_printf(to, "# Metrics\n\n"
                     "[Monitoring](monitoring.md) explains how to collect these metrics.\n\n"
                     "As in Kafka, each traffic counter also has a series without `topic`, which "
                     "is the broker's total.\n"
                     "Select `topic=\"\"` or `topic!=\"\"` before summing.\n");
    for (const struct metric_def *def = metric_table; def < metric_table + METRICS; def++) {
        if (def->section != nullptr) {
            bytes_printf(to, "\n## %s\n\n| Name | Type | Labels | Meaning |\n|---|---|---|---|\n",
                         def->section);
        }
        if (def->readers != METRIC_FOR_API) {
            bytes_printf(to, "| `%s` | %s | %s | %s |\n", def->name, def->type, def->labels,
                         def->help);
        }
    }
}
