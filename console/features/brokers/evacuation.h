/* Evacuations that the controller runs (common/docs/leaders.md). An action stores or clears
 * the broker's mark, and then only watches the leaders move. */
#pragma once

#include "console/core/engine/action_ops.h"

/* Returns true if the cluster has such evacuations, and the spec's options allow one. Only a
 * reordering of replicas can be forced, or saved as a file of Kafka's tools. */
bool evacuation_is_possible(const struct action_spec *spec, const struct model *m);
/* Turns `spec` into an action that sends `operation`, which is HEALING_EVACUATE,
 * HEALING_EVACUATE_LEADERS_ONLY or HEALING_RETURN_LEADERS. */
void evacuation_select(struct action_spec *spec, enum healing_operation operation);
/* Makes the plan irreversible if the opposite of `request`, which sets or ends a broker's mark,
 * would not restore the mark that the broker has now. */
void evacuation_limit_undo(struct action_plan *plan, const struct model *m,
                           struct action_healing request);
/* The `undo` and `resume` operation of evacuations by either method. */
enum err evacuation_replay(struct action_spec *spec, struct err_text *text);
/* Writes the headline of an evacuation by either method. */
void evacuation_format_success(const struct action *a, char headline[TEXT_MAX]);
/* Adds a line with the addresses of the spec's brokers to the preview. */
void evacuation_describe_brokers(struct action_plan *plan, const struct action_spec *spec,
                                 const struct model *m, const char *label);
/* Returns how many partitions the spec's brokers lead, and appends that to `now`. */
int64_t evacuation_count_leaders(const struct action_spec *spec, const struct model *m,
                                 char now[TEXT_MAX]);
