/* Kafka's rule for topic names. Source: its class org.apache.kafka.common.internals.Topic. */
#pragma once

#include "common/wire/wire.h"

enum { TOPIC_NAME_MAX_BYTES = 249 };

/* Returns true for ASCII letters, digits, '.', '_' and '-'. */
bool topic_name_allows_character(char c);
/* Returns true if the name has 1 to TOPIC_NAME_MAX_BYTES such characters. */
bool topic_name_has_legal_form(struct wire_str name);
/* Also refuses "." and "..". If `text` is not NULL, it receives the reason for a refusal. */
bool topic_name_valid(struct wire_str name, struct err_text *text);
