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
