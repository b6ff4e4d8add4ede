/* What the actions on deleted topics share with those that remove a broker. */
#pragma once

#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/text/shared_options.h"

struct list_deleted_topics_response;
struct list_deleted_topics_response_topic;

/* A query operation whose result is the response of ListDeletedTopics. If the spec has a broker,
 * the response counts the partitions that its removal would strand, and a failure gives NULL. */
void held_topics_query(struct action_query *q, const struct action_spec *spec,
                       const struct model *m);
/* After that query, appends sentences about the held topics that need spec->broker. Returns false,
 * and appends nothing, if there is none or if the kind has no query. */
bool held_topics_warn_stranded(const struct action_spec *spec, char out[TEXT_MAX]);
/* Does the same for a response to a request whose leaving_broker_id was `broker`. */
bool held_topics_explain_stranded(const struct list_deleted_topics_response *held, int32_t broker,
                                  char out[TEXT_MAX]);

/* Appends the text of a topic's row, and returns `out`. */
char *held_topics_describe(const struct list_deleted_topics_response_topic *t, char out[TEXT_MAX]);
void held_topics_format_row(const struct action_row *row, char out[TEXT_MAX]);
/* Sends `request` for the topic of each row in turn. */
void held_topics_send(struct admin_request *r, struct alter_deleted_topic_request request);

#define OPTION_ALLOW_LOSS                                                                          \
    "allow-loss", 0, nullptr, "continue even if replicas are lost", .position = 710
