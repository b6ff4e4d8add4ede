/* The private APIs of Barnabas that several features use. Their schemas were written for the
 * console, so a request and a result's `response` are the generated structs, which
 * common/wire/schema describes. See admin.h for the rules. */
#pragma once

#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/alter_self_healing.h"
#include "common/wire/messages/describe_backup.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/list_blocked_principals.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "console/client/admin/admin.h"

#define ADMIN_STORE_REMEDY "Apache Kafka cannot restore or undelete topics"

/* `sections` has flags such as STATISTICS_BROKER. Choose the node with admin_at(). */
const struct admin_result *admin_describe_statistics(struct admin admin, int32_t sections);
/* These two take validate_only from the request. */
const struct admin_result *admin_alter_self_healing(struct admin admin,
                                                    struct alter_self_healing_request request);
const struct admin_result *admin_alter_policies(struct admin admin,
                                                struct alter_policies_request request);
const struct admin_result *admin_list_deleted_topics(struct admin admin,
                                                     struct list_deleted_topics_request request);
/* Reads one page of what the object store holds. */
const struct admin_result *admin_describe_backup(struct admin admin,
                                                 struct describe_backup_request request);
const struct admin_result *admin_list_blocked_users(struct admin admin);
/* Can validate. */
const struct admin_result *admin_block_user(struct admin admin, const char *principal,
                                            bool unblocks);
