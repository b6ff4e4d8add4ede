#include "console/features/backups/client.h"

#include "common/wire/messages/take_over_topic.h"
#include "console/client/admin/call.h"

const struct admin_result *backups_restore_topic(struct admin admin,
                                                 struct restore_topic_request request)
{
    request.validate_only = admin.validate_only;
    /* A broker that has only version 0 ignores the options. */
    return ADMIN_CALL(admin, restore_topic, &request, .min_version = 1, .reads_store = true);
}

const struct admin_result *backups_purge(struct admin admin, struct uuid topic_id,
                                         int64_t before_ms)
{
    struct purge_backup_request body = {topic_id, before_ms, admin.validate_only};
    return ADMIN_CALL(admin, purge_backup, &body,
                      .remedy = "Apache Kafka cannot purge backups; upgrade every node");
}

const struct admin_result *backups_take_over_topic(struct admin admin, const char *name)
{
    struct take_over_topic_request body = {wire_str(name)};
    return ADMIN_CALL(admin, take_over_topic, &body);
}

const struct admin_result *backups_claim_prefix(struct admin admin, bool forks)
{
    struct claim_prefix_request body = {.forks = forks};
    return ADMIN_CALL(admin, claim_prefix, &body, .below_version = forks ? 0 : 1,
                      .reads_store = true);
}
