/* The handler of AdoptTopic, in the form that request_dispatch.c expects. */
#pragma once

#include "broker/controller/controller_internal.h"

void adopt_topic_handle(struct controller *controller, struct api_call *call,
                        struct record_list *records);
void adopt_topic_reject(struct api_call *call, enum kafka_error error, const char *message);
/* Adds the removal of some of the stored transactions whose topics are neither live nor held. */
void adopt_topic_prune(const struct image *image, struct record_list *records);
