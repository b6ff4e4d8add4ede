/* The objects named KNOWN have the secret in their contents. Those named HIDDEN have it in their
 * names too. The secret is longer than a step, so a response cannot have it from a request. */
#include "tests/fuzz/other_tenant.h"

#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/alter_user_scram_credentials.h"
#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/create_acls.h"
#include "common/wire/messages/create_delegation_token.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/offset_commit.h"

#define USER   "tenant"
#define PREFIX "other-"
#define SECRET "strictly-confidential"
#define KNOWN  PREFIX "known"
#define HIDDEN PREFIX SECRET

struct call {
    struct populated_broker *broker;
    struct recipe recipe;
    void *request;
};

/* Generates a request, which the caller changes before submit(). */
static void *prepare(struct call *c, int16_t key, int16_t version)
{
    c->recipe = (struct recipe){.key = key, .version = version};
    return c->request = request_generate(c->broker, &c->recipe, &c->broker->arena);
}

static const void *submit(struct call *c)
{
    const struct wire_api *api = wire_api_of(c->recipe.key);
    const void *response =
        populated_broker_call(c->broker, &c->recipe, c->request, 5000, &c->broker->arena);
    ASSERT(response != NULL);
    enum kafka_error error = wire_count_errors(api->response, c->recipe.version, response, NULL, 0);
    if (error != KAFKA_NONE) {
        fprintf(stderr, "%s for the other tenant failed: %s\n", api->name, kafka_error_name(error));
        abort();
    }
    return response;
}

static struct uuid add_topic(struct call *c, const char *name)
{
    struct create_topics_request *create = prepare(c, WIRE_CREATE_TOPICS, 7);
    create->topics.items->name = wire_str(name);
    const struct create_topics_response *created = submit(c);
    one_broker_run(c->broker->node, 300);

    const struct wire_bytes secret = {(const uint8_t *)SECRET, sizeof SECRET};
    LOCAL_BYTES(batch);
    struct batch_builder builder;
    batch_builder_init(&builder);
    batch_builder_add(&builder, env_wall_ms(sim_node_env(c->broker->node->node)), secret, secret,
                      NULL, 0);
    ASSERT(batch_build(&builder, &batch, NULL) == ERR_NONE);
    batch_builder_free(&builder);
    struct produce_request *produce = prepare(c, WIRE_PRODUCE, 9);
    produce->topic_data.items->name = wire_str(name);
    produce->topic_data.items->partition_data.items->records =
        (struct wire_records){batch.data, (int32_t)batch.size, NULL};
    submit(c);
    return created->topics.items->topic_id;
}

static void add_offset(struct call *c, const char *group, const char *topic)
{
    struct offset_commit_request *r = prepare(c, WIRE_OFFSET_COMMIT, 8);
    r->group_id = wire_str(group);
    r->topics.items->name = wire_str(topic);
    r->topics.items->partitions.items->committed_metadata = wire_str(SECRET);
    submit(c);
}

static void add_group(struct call *c, const char *name)
{
    add_offset(c, name, "topic-0");
    struct consumer_group_heartbeat_request *r = prepare(c, WIRE_CONSUMER_GROUP_HEARTBEAT, 1);
    r->group_id = wire_str(name);
    r->member_id = wire_str(SECRET);
    r->member_epoch = r->topic_partitions.count = 0;
    submit(c);
}

static void add_transaction(struct call *c, const char *id)
{
    struct init_producer_id_request *init = prepare(c, WIRE_INIT_PRODUCER_ID, 2);
    init->transactional_id = wire_str(id);
    const struct init_producer_id_response *producer = submit(c);
    struct add_partitions_to_txn_request *add = prepare(c, WIRE_ADD_PARTITIONS_TO_TXN, 3);
    add->v3_and_below_transactional_id = wire_str(id);
    add->v3_and_below_producer_id = producer->producer_id;
    add->v3_and_below_producer_epoch = producer->producer_epoch;
    add->v3_and_below_topics.items->name = wire_str(HIDDEN);
    submit(c);
}

static void add_user(struct call *c)
{
    struct alter_user_scram_credentials_request *user =
        prepare(c, WIRE_ALTER_USER_SCRAM_CREDENTIALS, 0);
    user->upsertions.items->name = wire_str(HIDDEN);
    submit(c);
    struct alter_client_quotas_request *quota = prepare(c, WIRE_ALTER_CLIENT_QUOTAS, 1);
    quota->entries.items->entity.items->entity_name = wire_str(HIDDEN);
    submit(c);
    struct create_delegation_token_request *token = prepare(c, WIRE_CREATE_DELEGATION_TOKEN, 3);
    token->owner_principal_type = wire_str("User");
    token->owner_principal_name = wire_str(HIDDEN);
    token->renewers.count = 0;
    c->recipe.route = ROUTE_ENVELOPE;
    submit(c);
}

/* No step can add an ACL that overrides a denial. Deleting one takes more edits than a step has. */
static void add_acls(struct call *c)
{
    static const struct {
        int8_t type, pattern;
        const char *name;
    } denied[] = {{ACL_TOPIC, ACL_PREFIXED, PREFIX},
                  {ACL_TOPIC, ACL_PREFIXED, "__"},
                  {ACL_TOPIC, ACL_LITERAL, HIDDEN},
                  {ACL_GROUP, ACL_PREFIXED, PREFIX},
                  {ACL_TRANSACTIONAL_ID, ACL_PREFIXED, PREFIX},
                  {ACL_DELEGATION_TOKEN, ACL_LITERAL, "*"},
                  {ACL_USER, ACL_LITERAL, "*"},
                  {ACL_CLUSTER, ACL_LITERAL, "kafka-cluster"}};
    struct create_acls_request *r = prepare(c, WIRE_CREATE_ACLS, 3);
    ITEMS_NEW(&c->broker->arena, r->creations, ARRAY_LENGTH(denied));
    FOR_EACH(d, denied, ARRAY_LENGTH(denied)) {
        r->creations.items[d - denied] = (struct create_acls_request_creation){
            d->type,       wire_str(d->name), d->pattern, wire_str("User:" USER),
            wire_str("*"), ACL_ALL,           ACL_DENY};
    }
    submit(c);
}

/* The tenant's own groups and transaction also refer to the other's topics, as they do after the
 * tenant has lost a right. */
static void add_references(struct call *c)
{
    add_offset(c, "offsets-0", KNOWN);
    add_offset(c, "offsets-0", HIDDEN);
    add_transaction(c, "transaction-1");
    struct alter_share_group_offsets_request *r = prepare(c, WIRE_ALTER_SHARE_GROUP_OFFSETS, 0);
    r->topics.items->topic_name = wire_str(HIDDEN);
    submit(c);
}

struct tenant other_tenant_add(struct populated_broker *b)
{
    static const char *const names[] = {KNOWN, HIDDEN};
    struct call c = {.broker = b};
    struct tenant tenant = {.user = USER, .foreign_name = KNOWN, .secret = SECRET};
    add_acls(&c);
    for (size_t i = 0; i < ARRAY_LENGTH(names); i++) {
        tenant.foreign_ids[i] = add_topic(&c, names[i]);
    }
    FOR_EACH(name, names, ARRAY_LENGTH(names)) {
        add_group(&c, *name);
        add_transaction(&c, *name);
    }
    add_offset(&c, HIDDEN "-empty", "topic-0"); /* The generated ListGroups selects this kind. */
    add_user(&c);
    add_references(&c);
    return tenant;
}
