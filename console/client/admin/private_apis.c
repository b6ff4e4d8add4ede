#include "console/client/admin/private_apis.h"

#include "common/wire/messages/block_principal.h"
#include "console/client/admin/call.h"

const struct admin_result *admin_describe_statistics(struct admin admin, int32_t sections)
{
    struct describe_statistics_request body = {.sections = sections};
    return ADMIN_CALL(admin, describe_statistics, &body);
}

const struct admin_result *admin_alter_self_healing(struct admin admin,
                                                    struct alter_self_healing_request request)
{
    return ADMIN_CALL(admin, alter_self_healing, &request);
}

const struct admin_result *admin_alter_policies(struct admin admin,
                                                struct alter_policies_request request)
{
    return ADMIN_CALL(admin, alter_policies, &request);
}

const struct admin_result *admin_list_deleted_topics(struct admin admin,
                                                     struct list_deleted_topics_request request)
{
    return ADMIN_CALL(admin, list_deleted_topics, &request, .remedy = ADMIN_STORE_REMEDY);
}

const struct admin_result *admin_describe_backup(struct admin admin,
                                                 struct describe_backup_request request)
{
    return ADMIN_CALL(admin, describe_backup, &request, .reads_store = true,
                      .remedy = ADMIN_STORE_REMEDY);
}

const struct admin_result *admin_list_blocked_users(struct admin admin)
{
    struct list_blocked_principals_request body = {};
    return ADMIN_CALL(admin, list_blocked_principals, &body,
                      .remedy = "Apache Kafka cannot block users; use `acl create --deny`");
}

const struct admin_result *admin_block_user(struct admin admin, const char *principal,
                                            bool unblocks)
{
    struct block_principal_request body = {wire_str(principal), unblocks, admin.validate_only};
    return ADMIN_CALL(admin, block_principal, &body);
}

const struct admin_result *admin_describe_self_healing(struct admin admin)
{
    struct describe_self_healing_request body = {};
    return ADMIN_CALL(admin, describe_self_healing, &body);
}

const struct admin_result *admin_describe_policies(struct admin admin)
{
    struct describe_policies_request body = {};
    return ADMIN_CALL(admin, describe_policies, &body);
}

const struct admin_result *admin_describe_restores(struct admin admin)
{
    struct describe_restores_request body = {};
    return ADMIN_CALL(admin, describe_restores, &body);
}

const struct admin_result *admin_alter_deleted_topic(struct admin admin,
                                                     struct alter_deleted_topic_request request)
{
    request.validate_only = admin.validate_only;
    /* A broker that has only version 0 ignores the options. */
    return ADMIN_CALL(admin, alter_deleted_topic, &request, .min_version = 1);
}

const struct admin_result *admin_adopt_topic(struct admin admin, struct adopt_topic_request request)
{
    request.validate_only = admin.validate_only;
    return ADMIN_CALL(admin, adopt_topic, &request);
}

const struct admin_result *admin_reset_offsets(struct admin admin,
                                               struct reset_offsets_request request)
{
    request.validate_only = admin.validate_only;
    return ADMIN_CALL(admin, reset_offsets, &request,
                      .node = cluster_coordinator(wire_str_dup(admin.arena, request.group_id)));
}

const struct admin_result *admin_list_adoptable(struct admin admin, int32_t broker)
{
    struct list_adoptable_request body = {};
    return ADMIN_CALL(admin, list_adoptable, &body, .node = cluster_broker(broker),
                      .remedy = "Apache Kafka cannot adopt topics; upgrade that broker");
}

const struct admin_result *admin_inspect_stray(struct admin admin, int32_t broker,
                                               struct inspect_stray_request request)
{
    return ADMIN_CALL(admin, inspect_stray, &request, .node = cluster_broker(broker));
}

const struct admin_result *admin_describe_history(struct admin admin, int32_t broker,
                                                  struct describe_history_request request)
{
    return ADMIN_CALL(admin, describe_history, &request, .node = cluster_broker(broker));
}

const struct admin_result *admin_acknowledge_losses(struct admin admin, int32_t broker,
                                                    struct acknowledge_losses_request request)
{
    return ADMIN_CALL(admin, acknowledge_losses, &request, .node = cluster_broker(broker));
}

const struct admin_result *admin_skip_damage(struct admin admin, int32_t broker,
                                             struct skip_damage_request request)
{
    return ADMIN_CALL(admin, skip_damage, &request, .node = cluster_broker(broker));
}

const struct admin_result *admin_read_set_aside(struct admin admin, int32_t broker,
                                                struct read_set_aside_request request)
{
    return ADMIN_CALL(admin, read_set_aside, &request, .node = cluster_broker(broker));
}

const struct admin_result *admin_purge_set_aside(struct admin admin, int32_t broker,
                                                 struct purge_set_aside_request request)
{
    return ADMIN_CALL(admin, purge_set_aside, &request, .node = cluster_broker(broker));
}
