/* The objects that an action applies to: the partition or topic that its command names, or the rows
 * in spec->marks, which the operator has marked or --filter has selected (marked.h). */
#pragma once

#include "console/core/engine/action.h"

struct selection {
    /* Each partition once, in the order of the snapshot. A topic stands for all of its own. */
    const struct model_partition **partitions;
    int partition_count;
    const struct model_topic **topics; /* The topics of those partitions. */
    int topic_count;
};

/* Resolves the selection in `arena`. spec->topic may also be a pattern such as "app-*". Returns
 * false, with an error in `text`, if an object does not exist or nothing is selected. */
bool selection_resolve(const struct action_spec *spec, const struct model *m, struct arena *arena,
                       struct selection *out, struct err_text *text);
/* Returns true if the spec has marks or a pattern, instead of one name. */
bool selection_is_many(const struct action_spec *spec);
/* For a command that has always read "orders-3" as a partition: does so if the partition exists,
 * even if a topic has that name. */
void selection_prefer_partition(struct action_spec *spec, const struct model *m);
/* Returns `out` with a phrase such as "topic orders", "3 topics" or "12 partitions". */
char *selection_describe(const struct selection *s, char out[TEXT_MAX]);
/* Likewise, for an action that changes the whole topics. */
char *selection_describe_topics(const struct selection *s, char out[TEXT_MAX]);

/* A command for several brokers, as in `broker drain 3,4`, has them in spec->marks, and its
 * spec->broker is MODEL_NO_BROKER. These functions treat one broker and several alike. */
enum { SELECTION_MAX_BROKERS = ACTION_MAX_REPLICAS };

/* Reads an argument such as "3" or "3,4". */
enum err selection_parse_brokers(struct action_spec *spec, const char *word, struct err_text *text);
void selection_set_brokers(struct action_spec *spec, struct action_brokers brokers);
/* A spec without any broker has the one id MODEL_NO_BROKER, as a goal for the whole cluster has. */
struct action_brokers selection_brokers(const struct action_spec *spec,
                                        int32_t ids[SELECTION_MAX_BROKERS]);
/* The result lasts until the end of the enclosing block. */
#define SELECTED_BROKERS(spec) selection_brokers(spec, (int32_t[SELECTION_MAX_BROKERS]){})
bool selection_has_several_brokers(const struct action_spec *spec);
bool selection_has_broker(const struct action_spec *spec, int32_t broker);
/* Returns false, with an error in `text`, if one of the brokers does not exist. */
bool selection_check_brokers(const struct action_spec *spec, const struct model *m,
                             struct err_text *text);
/* These return `out` with "3" or "3,4", and with "broker 3" or "brokers 3,4". */
char *selection_spell_brokers(const struct action_spec *spec, char out[TEXT_MAX]);
char *selection_describe_brokers(const struct action_spec *spec, char out[TEXT_MAX]);
