/* The query of `topic undelete --strays`: finds the strays on all brokers, the best one of each
 * partition, and the outcomes of its open transactions. Everything lies in the query's arena. */
#pragma once

#include "common/wire/adoption.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action.h"
#include "console/core/engine/action_query.h"
#include "console/core/text/parameter.h"

enum stray_role {
    STRAY_ROLE_TOPIC,
    STRAY_ROLE_GROUPS,       /* adopted with the first topics */
    STRAY_ROLE_TRANSACTIONS, /* only read */
    STRAY_ROLE_REMOTE        /* the metadata of remote segments, which is not used */
};

/* The data of `topic undelete --strays`. */
struct stray_selection {
    struct word_list names; /* names, patterns and topic ids */
    bool allows_loss;
    bool skips_groups;
};

static inline const struct stray_selection *stray_selection_of(const struct action_spec *spec)
{
    return spec->data;
}

struct surveyed_replica {
    struct list_adoptable_response_stray is;
    const char *name;
    int32_t broker;
    bool is_due; /* The current step has yet to inspect it. */
};

struct stray_partition {
    struct surveyed_replica *copies;
    struct inspect_stray_response *logs; /* one for each copy; filled if the topic is selected */
    int count;
    int leader; /* an index in both arrays */
};

struct stray_topic {
    const struct surveyed_replica *first;
    enum stray_role role;
    bool is_selected;
    bool is_ambiguous; /* Another selected topic has the name. */
    struct {
        struct stray_partition *items; /* those that have a stray, in ascending order */
        int count;
    } partitions;
};

struct stray_transaction {
    const struct surveyed_replica *copy;
    struct inspect_stray_response_transaction is;
    enum adoption_outcome outcome;
    const char *transactional_id; /* NULL if unknown */
};

struct stray_broker {
    int32_t id;
    const struct list_adoptable_response *listing; /* NULL if the broker is down */
    int position;                                  /* private: an index in `copies` */
};

struct stray_survey {
    bool is_measured; /* If false, only `brokers` is filled, and the query must be repeated. */
    bool has_damaged_outcomes;
    struct {
        struct stray_broker *items;
        int count;
    } brokers;
    struct {
        struct stray_topic *items; /* by role, and then by name */
        int count;
    } topics;
    struct {
        struct stray_transaction *items; /* of the selected topics, by producer id */
        int count;
    } transactions;
    /* The remaining fields are private. */
    struct {
        struct surveyed_replica *items;
        int count;
    } copies;
    struct inspect_stray_response *logs;
    struct inspect_stray_request request;
    int busy_brokers;
    int due_count; /* These two count the copies of the current step. */
    int inspected_count;
};

/* An action_ops.reads.query for a spec whose data is a struct stray_names. */
void stray_survey_query(struct action_query *q, const struct action_spec *spec,
                        const struct model *m);
/* Returns true if `word` is the topic's id, or a pattern that matches its name. */
bool stray_survey_matches(const struct stray_topic *topic, const char *word);
