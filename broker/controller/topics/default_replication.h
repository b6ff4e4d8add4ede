/* The replication factor and the minimum ISR of a topic for which no operator has set them.
 *
 * Happy path: a new topic gets three replicas and a minimum of two. The minimum is an ordinary
 * topic config, so that Kafka and 0.13.0 apply it too, and a row (metadata/replication_defaults.h)
 * remembers that it is only a default. With fewer brokers, the topic gets one replica on each, and
 * no minimum. Self-healing adds the others as brokers join, and defaults_review.c then stores the
 * minimum.
 *
 * An operator's value takes the place of a default, also if it is set later. In order of
 * precedence, that is the topic's own value, the cluster-wide one, and a static setting of this
 * controller or of any broker. A default also stays within the topic's policies.
 *
 * Failure modes:
 * - A new controller has not heard the brokers' settings yet. It changes no existing topic until
 *   it has. A topic that it creates meanwhile may get three replicas although a broker's
 *   setting says otherwise.
 * - Other software has changed the topic's minimum. It then differs from the row, and stands.
 * - The table is full. A new topic still gets both defaults, but they never change.
 *
 * Event-loop thread only. */
#pragma once

#include "broker/controller/controller_internal.h"
#include "broker/metadata/replication_defaults.h"

struct create_topics_request_topic;

/* What operators have chosen for the whole cluster. */
struct replication_choices {
    struct configured_replication configured;
    bool has_cluster_min_isr; /* The cluster-wide min.insync.replicas is an operator's. */
    bool is_complete;         /* Every unfenced broker has reported its settings. */
};
struct replication_choices default_replication_find_choices(struct controller *controller);

/* Returns the factor that the topic gets if there are enough brokers. */
int32_t default_replication_find_factor(const struct controller *controller,
                                        const struct replication_choices *choices,
                                        const char *topic);
/* Returns the min.insync.replicas to store for a topic without a value of its own, or 0 for none.
 * `is_replicated` says that the topic has at least DEFAULT_REPLICATION_FACTOR replicas. */
int32_t default_replication_find_min_isr(const struct controller *controller,
                                         const struct replication_choices *choices,
                                         const char *topic, bool is_replicated);

/* Fills in the defaults of a new topic, in `arena`, and returns its row. The request may be
 * invalid, and then stays so. */
struct replication_defaults default_replication_apply(struct controller *controller,
                                                      const char *name,
                                                      struct create_topics_request_topic *topic,
                                                      struct arena *arena);
/* Adds the record that stores the row of a new topic, if the topic needs one. */
void default_replication_add_row(struct controller *controller, const char *name,
                                 const struct uuid *id, struct replication_defaults defaults,
                                 struct record_list *records);

/* An operator sets min.insync.replicas for a topic, or deletes it if `value` is NULL. Adds the
 * record that updates the row, and returns the value to store: a deletion restores the default. */
const char *default_replication_on_topic_min_isr(struct controller *controller, const char *name,
                                                 const char *value, struct arena *arena,
                                                 struct record_list *records);
/* An operator sets or deletes the cluster-wide min.insync.replicas. May add a record. */
void default_replication_on_cluster_min_isr(const struct controller *controller, bool is_set,
                                            struct record_list *records);
/* An operator's reassignment changes the factor of a partition. May add a record. */
void default_replication_on_factor(struct controller *controller, const struct image_topic *topic,
                                   int32_t factor, struct record_list *records);
