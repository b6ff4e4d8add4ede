#include "console/app/health_check.h"

#include "console/app/print_view_once.h"
#include "console/model/text_format.h"
#include "console/app/json_output.h"

enum { RECHECK_TIMEOUT_MS = 1500, RECHECK_INTERVAL_MS = 250 };

/* Returns the cluster's health for --check. If some data could not be fetched, it might hide a
 * problem, so the result is "unknown" unless a critical problem was already found. */
static enum model_health evaluate_health(const struct model *m)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    enum model_health health = model_evaluate_health(m);
    int count = model_reasons(m, reasons);
    bool unread = count > 0 && reasons[count - 1].severity == MODEL_HEALTH_UNKNOWN;
    return unread && health != MODEL_HEALTH_CRITICAL ? MODEL_HEALTH_UNKNOWN : health;
}

/* Returns the --check exit status that corresponds to the cluster's health. */
static int status_of(const struct model *m)
{
    switch (evaluate_health(m)) {
    case MODEL_HEALTH_OK:
        return CHECK_OK;
    case MODEL_HEALTH_WARNING:
        return CHECK_WARNING;
    case MODEL_HEALTH_CRITICAL:
        return CHECK_CRITICAL;
    case MODEL_HEALTH_UNKNOWN:
        break;
    }
    return CHECK_UNKNOWN;
}

static void print_check(const struct model *m, enum output_format format, FILE *to)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    char text[TEXT_MAX];
    char safe[TEXT_MAX];
    int count = model_reasons(m, reasons);
    if (format == FORMAT_JSON) {
        json_print_check(m, evaluate_health(m), to);
        return;
    }
    fprintf(to, "%-8s  cluster %s\n", model_health_name(evaluate_health(m)),
            m->cluster_id == NULL ? glyph(GLYPH_MISSING) : text_sanitize(m->cluster_id, safe));
    for (int i = 0; i < count; i++) {
        const struct model_reason *r = &reasons[i];
        fprintf(to, "%-8s  %s", model_severity_name(r->severity),
                text_sanitize(model_reason_text(r, text, sizeof text), safe));
        fprintf(to, "%s%s", r->cause[0] == '\0' ? "" : "; ", r->cause);
        fprintf(to, "%s%s\n", r->advice[0] == '\0' ? "" : ": ", r->advice);
    }
}

static bool is_healthy(const struct model *m)
{
    return status_of(m) == CHECK_OK;
}

static int fetch_snapshot(const struct options *o, bool (*is_sufficient)(const struct model *m),
                          const struct model **m, char why[ONCE_ERROR_BYTES])
{
    struct poll_scope scope = {.everything = true, .parts = MODEL_HEALTH_PARTS};
    return poll_snapshot_once(o, &scope, is_sufficient, m, why);
}

/* Polls again briefly to avoid a false alarm. A healthy cluster can look degraded or unknown during
 * a leader election or just after a reassignment. */
static void recheck(const struct options *o, const struct model **m)
{
    struct options brief = *o;
    const struct model *later = NULL;
    char why[ONCE_ERROR_BYTES];
    brief.timeout_ms = RECHECK_TIMEOUT_MS;
    brief.interval_ms = RECHECK_INTERVAL_MS;
    bool received = fetch_snapshot(&brief, is_healthy, &later, why) == 0 && later != NULL;
    if (received && (is_healthy(later) ||
                     (status_of(*m) == CHECK_UNKNOWN && status_of(later) != CHECK_UNKNOWN))) {
        const struct model *first = *m;
        *m = later;
        later = first;
    }
    model_unref(later);
}

int health_check_run(const struct options *o)
{
    const struct model *m = NULL;
    char why[ONCE_ERROR_BYTES];
    if (fetch_snapshot(o, o->wait_healthy ? is_healthy : NULL, &m, why) != 0) {
        return CHECK_UNKNOWN;
    }
    if (m != NULL && !o->wait_healthy && !is_healthy(m)) {
        recheck(o, &m);
    }
    if (m == NULL) {
        fprintf(stderr, "barnabas: %s\n", why);
        return CHECK_UNKNOWN;
    }
    int status = status_of(m);
    print_check(m, o->format, stdout);
    model_unref(m);
    return fflush(stdout) == 0 ? status : CHECK_UNKNOWN;
}
