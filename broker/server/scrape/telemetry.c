/* The metrics that clients have sent to this broker (KIP-714). */
#include "broker/metrics/samples.h"
#include "broker/server/scrape/scrape_internal.h"
#include "broker/telemetry/telemetry.h"

static void add_point(struct scrape *scrape, const struct labels *labels,
                      const struct telemetry_point *point)
{
    static const char *const NAMES[TELEMETRY_FIELDS] = {"name", "topic", "partition", "node_id",
                                                        "attributes"};
    struct samples *out = scrape->samples;
    char key[TELEMETRY_KEY_BYTES];
    char *rest = key;
    memcpy(key, point->key, strlen(point->key) + 1);
    for (int i = 0; i < TELEMETRY_FIELDS; i++) {
        const char *value = strsep(&rest, "\t");
        labels = value[0] != '\0' ? samples_label(out, labels, NAMES[i], value) : labels;
    }
    if (scrape_admit(scrape, SECTION_CLIENTS, labels, 1, 1)) {
        samples_add_real(out, point->is_counter ? METRIC_TELEMETRY_COUNTER : METRIC_TELEMETRY_GAUGE,
                         labels, point->value);
    }
}

bool scrape_telemetry_totals(struct scrape *scrape)
{
    struct telemetry *telemetry = scrape->broker->api.telemetry;
    struct telemetry_totals totals = telemetry_totals(telemetry);
    samples_add(scrape->samples, METRIC_TELEMETRY_INSTANCES, NULL, totals.instances);
    samples_add(scrape->samples, METRIC_TELEMETRY_PUSHES, NULL, totals.pushes);
    samples_add(scrape->samples, METRIC_TELEMETRY_REJECTED, NULL, totals.rejected_pushes);
    samples_add(scrape->samples, METRIC_TELEMETRY_DROPPED, NULL, totals.dropped_points);
    telemetry_scan_begin(telemetry);
    return false;
}

bool scrape_telemetry(struct scrape *scrape)
{
    const struct telemetry_values *values = telemetry_scan_next(scrape->broker->api.telemetry);
    if (values == NULL || values->count == 0) {
        return values != NULL;
    }
    struct samples *out = scrape->samples;
    const struct labels *labels = samples_label(out, NULL, "user", values->user);
    labels = samples_label(out, labels, "host", values->host);
    labels = samples_label(out, labels, "client_id", values->client_id);
    labels = samples_label(out, labels, "client_instance_id", UUID_TEXT(&values->instance_id));
    for (size_t i = 0; i < values->count; i++) {
        add_point(scrape, labels, &values->points[i]);
    }
    return true;
}
