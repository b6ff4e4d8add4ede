/* Checks the dead-letter topic that a change gives a share group (KIP-1191). Brokers accept a topic
 * that they cannot use, and then drop the records that the group rejects. */
#pragma once

#include "console/features/settings/config_list.h"

/* Asks for the settings that the check needs. */
void dead_letter_setting_poll_scope(const struct config_list *list, struct poll_scope *scope);
/* Returns false, with the plan's notice set, if the topic is unusable or its settings have not
 * arrived. Settings that this user may not read only add a note. */
bool dead_letter_setting_check(const struct config_list *list, const struct model *m,
                               struct action_plan *plan);
