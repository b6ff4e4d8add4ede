/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_ops view_clients, view_client, view_client_failures;

/* Returns the JSON of the clients in the view's scope. */
struct json_t *clients_json(const struct view *v);
