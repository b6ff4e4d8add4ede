/* Lists a log's producers over several callbacks. Event-loop thread only. */
#pragma once

#include "broker/log/log.h"

struct producer_list;

/* Returns the producers as they are now, in ID order, and sets *count to their number. The list
 * may outlive the log. The caller frees it. */
struct producer_list *producer_list_new(const struct log *log, size_t *count);
/* Must be called at most `count` times. */
struct log_producer producer_list_next(struct producer_list *list);
void producer_list_free(struct producer_list *list); /* Accepts NULL. */
