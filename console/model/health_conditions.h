/* The table of health conditions. One row holds everything that the console knows about a
 * condition: its texts, how to detect it, how to describe it, and which view lists its objects. To
 * add a condition, add its id to enum model_reason_id and a row to health_conditions.c. */
#pragma once

#include "console/model/causes.h"

struct health_condition {
    const char *name;           /* Precedes a view's name in its title, as in "fenced brokers". */
    enum model_health severity; /* OK means that the condition is only a notice. */
    const char *what;           /* A plural label, such as "brokers fenced". */
    const char *cause;
    const char *advice;

    /* The view that lists the affected objects, or NULL. It shows only those that the predicates
     * below select, unless `unfiltered` is set. */
    const char *view;
    bool unfiltered;

    /* The condition holds if it affects any object. Each of these functions may be NULL.
     * of_partition is not called for a partition that is in sync and has its preferred leader. */
    bool (*of_partition)(const struct model_partition *p);
    bool (*of_topic)(const struct model_topic *t);
    bool (*of_broker)(const struct model_broker *b);
    bool (*of_dir)(const struct model_dir *d);
    bool (*of_group)(const struct model_group *g);
    bool (*of_voter)(const struct model *m, const struct model_voter *v);
    int64_t (*count)(const struct model *m); /* Counts affected objects of any other kind. */

    /* model_causes() reports the condition with `what`, `cause` and `advice`, unless one of the
     * following is set. */
    /* The condition is reported under the broker fault or the lost quorum that explains it. */
    bool is_symptom;
    /* Writes `what` and `symptoms` of the one cause, whose other fields are already set. */
    void (*describe)(const struct model *m, struct model_cause *out);
    /* Writes several causes and returns their number. MODEL_MAX_CAUSES must allow for them. */
    int (*describe_each)(const struct model *m, const struct model_reason *r,
                         struct model_cause *out);
};

const struct health_condition *health_condition_of(enum model_reason_id id);
