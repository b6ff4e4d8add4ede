/* The last day of a topic or a group, for the JSON of other features' views. */
#pragma once

#include "console/core/views/view.h"

/* Adds the key `past` to `object`, if the brokers have reported the past of the view's group, or
 * else of its topic. */
void past_add_json(const struct view *v, struct json_t *object);
