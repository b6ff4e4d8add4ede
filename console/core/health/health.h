/* Evaluates the health of a cluster and lists its problems ("reasons" in the code), such as offline
 * partitions or fenced brokers.
 *
 * Each problem is a predicate on a partition, topic, broker, log directory, group or voter (see
 * health_conditions.h). The same predicate produces the count on the overview screen and filters
 * the detail screen, so the two agree. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* The categories of data that must be polled to evaluate the cluster's health. */
enum {
    MODEL_HEALTH_PARTS =
        1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_QUORUM | 1u << MODEL_LOG_DIRS
};

/* Returns the condition that follows `id` in the order of severity, including those of features, or
 * MODEL_REASON_NONE after the last. */
enum model_reason_id health_next(enum model_reason_id id);
bool health_precedes(enum model_reason_id a, enum model_reason_id b);
#define HEALTH_EACH(id)                                                                            \
    for (enum model_reason_id id = MODEL_REASON_UNREACHABLE; id != MODEL_REASON_NONE;              \
         id = health_next(id))

/* Returns the severity of the worst health condition: OK if there is none, and UNKNOWN if the
 * data that could reveal one is missing. */
enum model_health model_evaluate_health(const struct model *m);
/* Returns true if the ACLs hide some of that data from this user. Waiting will not reveal it. */
bool model_health_is_denied(const struct model *m);
/* Does what model_evaluate_health() does, as if the conditions from `ignored` on did not hold. */
enum model_health model_evaluate_health_without(const struct model *m,
                                                enum model_reason_id ignored);

/* One health condition, with the text shown to the operator. */
struct model_reason {
    enum model_reason_id id;
    /* OK means that the condition is only informational; UNKNOWN means that data could not be
     * fetched. */
    enum model_health severity;
    int64_t count;    /* The number of affected objects, or 0 if not applicable. */
    int64_t since_ms; /* When the console first saw the condition, or 0 if that is unknown. */
    /* A label such as "partitions offline". It is valid until the model is freed. */
    const char *what;
    char named[64];     /* A label with broker ids, such as "broker 3 missing", or "". */
    const char *cause;  /* The likely cause, or "". */
    const char *advice; /* The suggested remedy, or "". */
};
enum { MODEL_MAX_REASONS = MODEL_REASON_COUNT + MODEL_PART_COUNT };
/* Fills `out` with the current health conditions, most severe first, and returns their number. */
int model_reasons(const struct model *m, struct model_reason out[MODEL_MAX_REASONS]);
/* Formats a condition, such as "partitions offline: 12", and returns `out`. */
char *model_reason_text(const struct model_reason *r, char *out, size_t size);
/* Counts the groups that have a symptom and are not muted, and the objects of the conditions that
 * have an `application`, as in "applications: 2 stuck, 1 gone quiet". The snapshot must be frozen.
 * Returns `out`, which is "" if there are none, or the cluster is unreachable. */
char *model_describe_symptoms(const struct model *m, char out[TEXT_MAX]);
/* Returns a short name such as "offline" or "fenced", or "" for MODEL_REASON_NONE. */
const char *model_reason_name(enum model_reason_id id);
/* Each predicate tests whether a health condition affects an object. MODEL_REASON_NONE matches
 * every object. */
bool model_reason_of_partition(enum model_reason_id id, const struct model_partition *p);
bool model_reason_of_topic(enum model_reason_id id, const struct model_topic *t);
bool model_reason_of_broker(enum model_reason_id id, const struct model_broker *b);
bool model_reason_of_dir(enum model_reason_id id, const struct model_dir *d);
bool model_reason_of_group(enum model_reason_id id, const struct model_group *g);
bool model_reason_of_voter(enum model_reason_id id, const struct model *m,
                           const struct model_voter *v);

/* Caches the health condition counts so that redraws are cheap. Called by model_freeze(). */
void model_count_reasons(struct model *draft);
