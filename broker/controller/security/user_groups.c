#include "broker/controller/security/user_groups.h"

#include "broker/config/sasl_config.h"
#include "broker/controller/controller_internal.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/security_entries.h"
#include "common/acl/acl_groups.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/incremental_alter_configs.h"

/* Apache Kafka matches no client with a group. While any node runs it, ACLs for groups cannot be
 * created, and the claim cannot be set dynamically. While the active controller runs it, brokers
 * refuse to forward the requests of a user with groups. */
enum kafka_error user_groups_check_nodes(const struct controller *controller, const char *subject,
                                         struct err_text *text)
{
    int32_t kafka_id = mixed_cluster_find_kafka_node(controller);
    if (kafka_id >= 0) {
        return ERR_FAIL(text, KAFKA_POLICY_VIOLATION,
                        "%.200s needs Barnabas on every node, but node %d runs Apache Kafka, which "
                        "ignores groups; upgrade that node, or unregister it if it "
                        "is gone",
                        subject, kafka_id);
    }
    return KAFKA_NONE;
}

enum kafka_error user_groups_check_broker(const struct image *image, bool is_kafka,
                                          struct err_text *text)
{
    /* While a Kafka broker is registered, no client has groups. The ACLs are then from before the
     * upgrade, and must not keep that broker from restarting. */
    if (!is_kafka || release_level_find_kafka_broker(image) >= 0) {
        return KAFKA_NONE;
    }
    FOR_EACH_ENTRY(entry, image, IMAGE_ACL) {
        if (starts_with(entry->acl.principal, ACL_GROUP_PREFIX)) {
            return ERR_FAIL(text, KAFKA_UNSUPPORTED_VERSION,
                            "the broker runs Apache Kafka, and would ignore "
                            "the ACLs of %.200s; upgrade it, or delete all ACLs for groups and "
                            "remove " SASL_GROUPS_CLAIM_SETTING,
                            entry->acl.principal);
        }
    }
    return KAFKA_NONE;
}

static bool sets_claim(struct arena *arena, struct wire_str name, struct wire_str value)
{
    return value.size > 0 && ends_with(wire_str_dup(arena, name), SASL_GROUPS_CLAIM_SETTING);
}

/* The two APIs have the same fields, but in distinct types. */
#define SETS_CLAIM(arena, request)                                                                 \
    ARRAY_ANY(resource, (request)->resources.items, (request)->resources.count,                    \
              ARRAY_ANY(config, resource->configs.items, resource->configs.count,                  \
                        sets_claim(arena, config->name, config->value)))

bool user_groups_are_requested(const struct api_call *call)
{
    LOCAL_ARENA(arena);
    if (call->api_key == WIRE_CREATE_ACLS) {
        const struct create_acls_request *request = call->request;
        return ARRAY_ANY(acl, request->creations.items, request->creations.count,
                         starts_with(wire_str_dup(&arena, acl->principal), ACL_GROUP_PREFIX));
    }
    if (call->api_key == WIRE_ALTER_CONFIGS) {
        return SETS_CLAIM(&arena, (const struct alter_configs_request *)call->request);
    }
    return call->api_key == WIRE_INCREMENTAL_ALTER_CONFIGS &&
           SETS_CLAIM(&arena, (const struct incremental_alter_configs_request *)call->request);
}
