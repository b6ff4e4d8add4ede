/* Finds the topics whose traffic may be unusual, and learns what is usual for them.
 *
 * Every poll has the last minutes of all topics, which rule out nearly all of them. Only for the
 * rest does the poller read the stored week, and if that is too short, the time index. All three
 * steps fit into one poll, so a new console knows the result in its first frame. */
#pragma once

#include "console/features/traffic/facts.h"

/* The readers of one topic. */
struct topic_audience {
    bool has_live_group; /* A group that is not muted has a member for it, or keeps committing. */
    bool has_group;      /* Any group has an offset or a subscription. */
};

/* Returns an array with one entry for each topic, which the caller frees. */
struct topic_audience *suspects_find_audiences(const struct model *m);

struct silence {
    int64_t last_write_ms; /* 0 unless the topic has been silent for long enough to be judged. */
    int64_t observed_ms;   /* As for usual_judge_silence(). */
};

struct silence suspects_find_silence(const struct model *m, const struct model_topic *t);
/* Returns a zeroed struct unless the topic's rate may be a surge. */
struct surge suspects_find_surge(const struct model *m, const struct model_topic *t);
/* These return what is usual for the present silence or surge, or NULL if that is not known yet. */
const struct usual_silence *suspects_usual_silence(const struct model_topic *t,
                                                   const struct silence *silence);
const struct usual_rate *suspects_usual_rate(const struct model_topic *t);

/* Lists up to `capacity` topics whose stored week is needed, the most urgent first. */
int suspects_list(const struct model *m, struct model_topic **out, int capacity);
/* Learns what is usual from the stored weeks that have arrived. If one is too short, it plans a
 * lookup, for topics with up to `partition_budget` partitions in all. */
void suspects_plan_lookups(struct model *draft, int partition_budget);
/* Samples the topics without a stored past, and learns from the lookups that are done. */
void suspects_update(struct model *draft, const struct topic_audience *audiences);
/* Returns true if only the topic's newest timestamp can tell when it was last written. */
bool suspects_need_newest_record(const struct model *m, const struct model_topic *t);
