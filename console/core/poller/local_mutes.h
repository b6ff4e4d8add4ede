/* The groups and topics whose problems the operator has silenced on this machine only, because the
 * cluster could not store that. They are kept by cluster id in muted-groups.json and
 * muted-topics.json in the state directory, which all consoles of one user share. */
#pragma once

#include "common/acl/acl.h"
#include "console/core/snapshot/model.h"

struct local_mutes;

struct local_mutes *local_mutes_new(void);
void local_mutes_free(struct local_mutes *mutes); /* Accepts NULL. */
/* Sets `muted` of each group and topic, from the snapshot's shared mutes and from the files, which
 * it reads again if they have changed. An invalid file mutes nothing, and draft->mute_error says
 * why. */
void local_mutes_apply(struct local_mutes *mutes, struct model *draft);

/* Mutes or unmutes an ACL_GROUP or an ACL_TOPIC, and sets *changed to false if it already was in
 * that state. On an error, the file is unchanged. */
enum err local_mutes_set(const char *cluster_id, enum acl_resource_type type, const char *name,
                         bool muted, bool *changed, struct err_text *text);
