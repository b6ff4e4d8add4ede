/* The controller's part of undoing a topic's deletion. The rows are in metadata/held_topics.h. */
#pragma once

#include "broker/controller/topics/restore_points.h"
#include "common/wire/messages/broker_heartbeat.h"

/* The rows that one request has added, and the number of topics that it has yet to delete. */
struct hold_budget {
    size_t topics;
    size_t parts;
    struct restore_points_budget points;
    int32_t remaining;
};

/* Returns POLICY_VIOLATION, and sets `text`, if the topic's restore points cannot be kept. */
enum kafka_error deleted_topics_check(const struct controller *controller,
                                      const struct api_call *call, const struct image_topic *topic,
                                      struct hold_budget *budget, const struct record_list *records,
                                      struct err_text *text);
/* Adds the records and the audit line that delete a checked topic. Returns true if its data is
 * held. */
bool deleted_topics_add(struct controller *controller, const struct api_call *call,
                        const struct image_topic *topic, struct hold_budget *budget,
                        struct record_list *records);
/* Purges topics if the tables are nearly full, and starts the timer that purges expired ones. */
void deleted_topics_review(struct controller *controller);
/* Does the same after a request. If that deleted topics, it first ends the holds beyond its
 * principal's share of the memory. */
void deleted_topics_on_appended(struct controller *controller, const struct api_call *call);
void deleted_topics_on_heartbeat(const struct controller *controller,
                                 const struct broker_heartbeat_request *request,
                                 struct record_list *records);
/* Adds the record that keeps the broker's held replicas out of the ELR after an undelete. */
void deleted_topics_on_unclean_restart(const struct image *image, int32_t broker_id,
                                       struct record_list *records);

HANDLERS(list_deleted_topics);
HANDLERS(alter_deleted_topic);
