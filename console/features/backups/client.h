/* The private APIs that only backups use, under the rules of console/client/admin/admin.h. */
#pragma once

#include "common/wire/messages/claim_prefix.h"
#include "common/wire/messages/purge_backup.h"
#include "common/wire/messages/restore_topic.h"
#include "console/client/admin/private_apis.h"

/* These two can validate. */
const struct admin_result *backups_restore_topic(struct admin admin,
                                                 struct restore_topic_request request);
const struct admin_result *backups_purge(struct admin admin, struct uuid topic_id,
                                         int64_t before_ms);
const struct admin_result *backups_take_over_topic(struct admin admin, const char *name);
/* Makes the cluster the owner of its key prefix, or with `forks` of a new one. */
const struct admin_result *backups_claim_prefix(struct admin admin, bool forks);
