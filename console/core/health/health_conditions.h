/* The one definition of health. A row has a condition's severity, texts, detection, view and alert
 * rules. `cluster check` and the overview read the table, and conf/monitoring/alerts.yml and the
 * output of `barnabas --help=alerts` are generated from it.
 *
 * To add a condition, add a row to the `conditions` of its feature, a list that ends with {}. One
 * about Kafka's own objects that the core must name gets an id in enum model_reason_id and a row in
 * health_conditions.c instead. Then run test_console_conditions with REGENERATE=1, and test the
 * alert with a line in FAULTS of tests/integration/test_prometheus.py. */
#pragma once

#include "console/core/health/condition_causes.h"

/* A Prometheus alerting rule. It has the severity of its condition. */
struct health_alert {
    const char *name;     /* NULL if the entry is unused. */
    const char *duration; /* The rule's `for`, such as "5m", or NULL to fire at once. */
    const char *expr;     /* PromQL. */
    const char *summary;  /* One sentence, as a Prometheus template. */
    const char *runbook;  /* One paragraph of Markdown. Links are relative to common/docs. */
};

enum { HEALTH_MAX_ALERTS = 4 };

struct health_condition {
    /* A feature's condition ranks directly below the core's condition `after`. Of several there,
     * those with a lower `order` come first, and then they keep the order of their rows. */
    enum model_reason_id after;
    int order;

    const char *key; /* Identifies the condition in JSON, alerts and recordings. Never change it. */
    enum model_health severity; /* OK means that the condition is only a notice. */
    const char *what;           /* A plural label, such as "brokers fenced". */
    const char *cause;          /* The explanation. */
    const char *advice;         /* advice.h has the syntax of commands. */

    struct health_alert alerts[HEALTH_MAX_ALERTS];
    const char *no_alert; /* If there is no alert, a sentence that says why. */

    /* The view that lists the affected objects, or NULL. It shows only those that the predicates
     * below select, unless `unfiltered` is set. */
    const char *view;
    bool unfiltered;
    const char *name; /* Precedes the view's name in its title, as in "fenced brokers", or NULL. */

    /* If the affected objects count among the applications in the headline, the words that follow
     * their number, such as "gone quiet". Otherwise NULL. */
    const char *application;
    bool fails_applications; /* It is never harmless, so `cluster check --applications` fails. */

    /* The condition holds if a node reports its key, or if it affects any object. Each of these
     * functions may be NULL. of_partition is not called for a partition that is in sync and has its
     * preferred leader. */
    bool (*of_partition)(const struct model_partition *p);
    bool (*of_topic)(const struct model_topic *t);
    bool (*of_broker)(const struct model_broker *b);
    bool (*of_dir)(const struct model_dir *d);
    bool (*of_group)(const struct model_group *g);
    bool (*of_voter)(const struct model *m, const struct model_voter *v);
    int64_t (*count)(const struct model *m); /* Counts affected objects of any other kind. */
    int64_t (*count_of)(const struct model *m, enum model_reason_id id); /* For several rows. */

    /* model_causes() reports the condition with `what`, `cause` and `advice`, unless one of the
     * following is set. */
    /* The condition has no line. A broker fault or a lost quorum that explains it reports it. */
    bool is_symptom;
    /* Writes `what` and `symptoms` of the one cause, whose other fields are already set. */
    void (*describe)(const struct model *m, struct model_cause *out);
    /* Writes up to MODEL_MAX_CAUSES_EACH causes, the worst first, and returns their number. */
    int (*describe_each)(const struct model *m, const struct model_reason *r,
                         struct model_cause *out);
    bool describes_reports; /* describe_each also covers the nodes that report the condition. */
};

/* Defines the function `name`, which tests whether `condition` holds for `item`. */
#define DEFINE_TEST(name, type, item, condition)                                                   \
    static bool name(const struct type *item)                                                      \
    {                                                                                              \
        return condition;                                                                          \
    }                                                                                              \
    struct type

const struct health_condition *health_condition_of(enum model_reason_id id);
/* Returns the condition with this key, or MODEL_REASON_NONE. */
enum model_reason_id health_condition_find(const char *key);

/* Returns true if `report` is a current one of `c`, and adds to what the row's functions find. */
bool health_report_applies(const struct model *m, const struct health_report *report,
                           const struct health_condition *c);
