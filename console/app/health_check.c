#include "console/app/health_check.h"

#include "console/app/print_snapshot.h"
#include "console/model/text.h"
#include "console/app/json_output.h"

enum { SECOND_LOOK_MS = 1500, SECOND_LOOK_EVERY_MS = 250 };

/* Nobody looks on: what was not read might be worse than what was. */
static enum model_verdict verdict_of(const struct model *m)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    enum model_verdict verdict = model_judge(m);
    int count = model_reasons(m, reasons);
    bool unread = count > 0 && reasons[count - 1].severity == MODEL_VERDICT_UNKNOWN;
    return unread && verdict != MODEL_VERDICT_CRITICAL ? MODEL_VERDICT_UNKNOWN : verdict;
}

/* What a snapshot amounts to. What could not be read makes everything but CHECK_CRITICAL unknown.
 */
static int status_of(const struct model *m)
{
    switch (verdict_of(m)) {
    case MODEL_VERDICT_OK:
        return CHECK_OK;
    case MODEL_VERDICT_WARNING:
        return CHECK_WARNING;
    case MODEL_VERDICT_CRITICAL:
        return CHECK_CRITICAL;
    case MODEL_VERDICT_UNKNOWN:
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
        json_print_check(m, verdict_of(m), to);
        return;
    }
    fprintf(to, "%-8s  cluster %s\n", model_verdict_name(verdict_of(m)),
            m->cluster_id == NULL ? glyph(GLYPH_MISSING) : text_safe(m->cluster_id, safe));
    for (int i = 0; i < count; i++) {
        const struct model_reason *r = &reasons[i];
        fprintf(to, "%-8s  %s", model_severity_name(r->severity),
                text_safe(model_reason_text(r, text, sizeof text), safe));
        fprintf(to, "%s%s", r->cause[0] == '\0' ? "" : "; ", r->cause);
        fprintf(to, "%s%s\n", r->advice[0] == '\0' ? "" : ": ", r->advice);
    }
}

static bool healthy(const struct model *m)
{
    return status_of(m) == CHECK_OK;
}

static int ask(const struct options *o, bool (*enough)(const struct model *m),
               const struct model **m, char why[ONCE_WHY_BYTES])
{
    struct poll_want want = {.everything = true, .parts = MODEL_VERDICT_PARTS};
    return once_ask(o, &want, enough, m, why);
}

/* In the middle of an election, or where a replica has just been moved, a healthy cluster looks
 * ill, and one whose quorum has no leader yet cannot be judged: what counts is what is still so a
 * moment later. */
static void look_again(const struct options *o, const struct model **m)
{
    struct options brief = *o;
    const struct model *later = NULL;
    char why[ONCE_WHY_BYTES];
    brief.timeout_ms = SECOND_LOOK_MS;
    brief.interval_ms = SECOND_LOOK_EVERY_MS;
    bool told = ask(&brief, healthy, &later, why) == 0 && later != NULL;
    if (told &&
        (healthy(later) || (status_of(*m) == CHECK_UNKNOWN && status_of(later) != CHECK_UNKNOWN))) {
        const struct model *first = *m;
        *m = later;
        later = first;
    }
    model_unref(later);
}

int check_run(const struct options *o)
{
    const struct model *m = NULL;
    char why[ONCE_WHY_BYTES];
    if (ask(o, o->wait_healthy ? healthy : NULL, &m, why) != 0) {
        return CHECK_UNKNOWN;
    }
    if (m != NULL && !o->wait_healthy && !healthy(m)) {
        look_again(o, &m);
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
