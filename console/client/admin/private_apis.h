/* The private APIs of Barnabas that the console always needs. Their schemas were written for the
 * console, so a request and a result's `response` are the generated structs, which
 * common/wire/schema describes. See admin.h for the rules. */
#pragma once

#include "common/wire/messages/acknowledge_losses.h"
#include "common/wire/messages/adopt_topic.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/alter_self_healing.h"
#include "common/wire/messages/describe_backup.h"
#include "common/wire/messages/describe_history.h"
#include "common/wire/messages/describe_policies.h"
#include "common/wire/messages/describe_restores.h"
#include "common/wire/messages/describe_self_healing.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/messages/inspect_stray.h"
#include "common/wire/messages/list_adoptable.h"
#include "common/wire/messages/list_blocked_principals.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/purge_set_aside.h"
#include "common/wire/messages/read_set_aside.h"
#include "common/wire/messages/reset_offsets.h"
#include "common/wire/messages/skip_damage.h"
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

const struct admin_result *admin_describe_self_healing(struct admin admin);
const struct admin_result *admin_describe_policies(struct admin admin);
const struct admin_result *admin_describe_restores(struct admin admin);
/* These two can validate. */
const struct admin_result *admin_alter_deleted_topic(struct admin admin,
                                                     struct alter_deleted_topic_request request);
const struct admin_result *admin_adopt_topic(struct admin admin,
                                             struct adopt_topic_request request);
/* Goes to the group's coordinator. Can validate. */
const struct admin_result *admin_reset_offsets(struct admin admin,
                                               struct reset_offsets_request request);

/* These concern one broker's own logs. */
const struct admin_result *admin_list_adoptable(struct admin admin, int32_t broker);
const struct admin_result *admin_inspect_stray(struct admin admin, int32_t broker,
                                               struct inspect_stray_request request);
const struct admin_result *admin_describe_history(struct admin admin, int32_t broker,
                                                  struct describe_history_request request);
const struct admin_result *admin_acknowledge_losses(struct admin admin, int32_t broker,
                                                    struct acknowledge_losses_request request);
const struct admin_result *admin_skip_damage(struct admin admin, int32_t broker,
                                             struct skip_damage_request request);
const struct admin_result *admin_read_set_aside(struct admin admin, int32_t broker,
                                                struct read_set_aside_request request);
const struct admin_result *admin_purge_set_aside(struct admin admin, int32_t broker,
                                                 struct purge_set_aside_request request);
