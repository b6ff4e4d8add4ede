/* One restart, pause, stop or resume of several connectors. */
#pragma once

#include "console/core/engine/action.h"

/* The `resolve` operation of those kinds. It changes the kind if the spec's marks, each of which is
 * [CLUSTER/]NAME, name several connectors or have a pattern. */
enum err connector_set_resolve(struct action_spec *spec, const struct model *m,
                               struct err_text *text);
