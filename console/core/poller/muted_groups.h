/* The groups whose problems the operator has silenced. They are kept by cluster id in
 * muted-groups.json in the state directory, which all consoles of one user share. */
#pragma once

#include "console/core/snapshot/model.h"

struct muted_groups;

struct muted_groups *muted_groups_new(void);
void muted_groups_free(struct muted_groups *list); /* Accepts NULL. */
/* Sets `muted` of each group, after reading the file again if it has changed. If the file is
 * invalid, no group is muted and draft->mute_error says why. */
void muted_groups_apply(struct muted_groups *list, struct model *draft);

/* Mutes or unmutes a group, and sets *changed to false if it already was in that state. On an
 * error, the file is unchanged. */
enum err muted_groups_set(const char *cluster_id, const char *group, bool muted, bool *changed,
                          struct err_text *text);
