/* Keeps ACLs for Group:NAME, and the setting that gives clients their groups, apart from nodes that
 * cannot enforce them. Apache Kafka stores such an ACL but matches no client with it. With
 * "Allow User:*" and "Deny Group:contractors", a contractor could read from any such broker. */
#pragma once

#include "broker/controller/controller.h"

/* Returns 0 if every node enforces groups, and otherwise POLICY_VIOLATION. `subject` begins the
 * message. */
enum kafka_error user_groups_check_nodes(const struct controller *controller, const char *subject,
                                         struct err_text *text);
/* Returns 0 if the broker may register, and otherwise UNSUPPORTED_VERSION. */
enum kafka_error user_groups_check_broker(const struct image *image, bool is_kafka,
                                          struct err_text *text);
/* Returns true if a client's request creates an ACL for a group or sets the claim. A Kafka
 * controller would accept it, so it must not be forwarded to one. */
bool user_groups_are_requested(const struct api_call *call);
