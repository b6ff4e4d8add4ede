/* Passes requests to a coordinator, and relays the response. */
#include <fnmatch.h>

#include "broker/api/handlers.h"
#include "broker/coordinator/group/group.h"
#include "broker/coordinator/share/share_coordinator.h"
#include "broker/coordinator/transaction/transaction.h"
#include "common/base/cpu_cache.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/init_producer_id.h"

static void on_done(struct coordinator_call *call)
{
    struct request *request = call->ctx;
    cpu_cache_load(request, sizeof *request);
    if (call->resume != NULL) { /* The call has needed more than one turn. */
        request_mark_large(request);
    }
    request->is_change = call->is_change;
    request_respond(request, call->response);
}

static void on_cancel(struct request *request)
{
    coordinator_call_cancel(request->state);
}

static bool may_describe_topic(struct coordinator_call *call, struct wire_str topic)
{
    return api_is_allowed(call->ctx, ACL_DESCRIBE, ACL_TOPIC, topic);
}

static bool may_describe_transaction(struct coordinator_call *call, struct wire_str id)
{
    return api_is_allowed(call->ctx, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, id);
}

struct coordinator_call *api_coordinator_call(struct request *request)
{
    struct coordinator_call *call = arena_alloc(&request->arena, sizeof *call);
    call->api_key = request->header.api_key;
    call->api_version = request->header.api_version;
    call->request = request->body;
    call->response = api_response(request);
    call->arena = &request->arena;
    call->client_id = request->header.client_id;
    call->client_host = request->context.peer.host;
    call->client_port = request->context.peer.port;
    call->connected_ms = request->context.connected_ms;
    call->principal = request->context.principal->text;
    call->is_recovery_login = request->context.is_recovery_login;
    const struct principal_groups *groups = request->context.principal->groups;
    call->groups_since_ms = groups != NULL ? groups->login_ms : 0;
    call->client = request->client;
    call->account = request->context.account;
    call->may_describe_topic = may_describe_topic;
    call->may_describe_transaction = may_describe_transaction;
    call->done = on_done;
    call->ctx = request;
    request->state = call;
    request->cancel = on_cancel;
    return call;
}

void api_group_call(struct request *request)
{
    groups_submit(request->api->groups, api_coordinator_call(request));
}

void api_group_deletion_call(struct request *request)
{
    request->must_finish = true;
    api_group_call(request);
}

static enum kafka_error authorize_described_topic(struct coordinator_call *call,
                                                  struct wire_str topic)
{
    return api_authorize(call->ctx, ACL_DESCRIBE, ACL_TOPIC, topic);
}

/* The coordinator authorizes the topics of a group as it reads them, which it does in slices. */
void api_group_call_with_topics(struct request *request)
{
    struct coordinator_call *call = api_coordinator_call(request);
    call->authorize_topic = authorize_described_topic;
    groups_submit(request->api->groups, call);
}

static enum kafka_error authorize_read_topic(struct coordinator_call *call, struct wire_str topic)
{
    return api_authorize(call->ctx, ACL_READ, ACL_TOPIC, topic);
}

/* A reset is atomic, so one denied topic rejects the whole request. */
void api_reset_offsets(struct request *request)
{
    struct coordinator_call *call = api_coordinator_call(request);
    call->authorize_topic = authorize_read_topic;
    groups_submit(request->api->groups, call);
}

static bool may_describe_group(struct coordinator_call *call, struct wire_str id)
{
    return api_is_allowed(call->ctx, ACL_DESCRIBE, ACL_GROUP, id);
}

/* The coordinator authorizes each group as it lists them, which it does in slices. */
void api_list_groups(struct request *request)
{
    struct coordinator_call *call = api_coordinator_call(request);
    if (!api_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME)) {
        call->may_describe_group = may_describe_group;
    }
    groups_submit(request->api->groups, call);
}

void api_share_state_call(struct request *request)
{
    share_coordinator_submit(request->api->share_coordinator, api_coordinator_call(request));
}

void api_transaction_call(struct request *request)
{
    transactions_submit(request->api->transactions, api_coordinator_call(request));
}

/* Coordinators and operators send the same request. Only a client that has a broker's rights is
 * believed when it uses the client id of a Barnabas or Apache Kafka coordinator. */
static bool is_from_coordinator(struct request *request)
{
    const char *id = wire_str_dup(&request->arena, request->header.client_id);
    return id != NULL &&
           (strcmp(id, "barnabasd") == 0 || fnmatch("broker-*-txn-marker-sender", id, 0) == 0) &&
           api_is_allowed(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

void api_write_txn_markers(struct request *request)
{
    struct coordinator_call *call = api_coordinator_call(request);
    if (is_from_coordinator(request)) {
        call->principal = NULL; /* A coordinator's markers are not audited. */
    }
    transactions_submit(request->api->transactions, call);
}

void api_init_producer_id(struct request *request)
{
    const struct init_producer_id_request *body = request->body;
    enum kafka_error denied =
        body->transactional_id.size >= 0
            ? api_authorize(request, ACL_WRITE, ACL_TRANSACTIONAL_ID, body->transactional_id)
            : api_authorize_idempotence(request);
    if (denied != KAFKA_NONE) {
        request_respond(request,
                        &(struct init_producer_id_response){.error_code = denied,
                                                            .producer_id = -1,
                                                            .producer_epoch = -1,
                                                            .ongoing_txn_producer_id = -1,
                                                            .ongoing_txn_producer_epoch = -1});
    } else {
        api_transaction_call(request);
    }
}

static enum kafka_error authorize_added_topic(struct coordinator_call *call, struct wire_str topic)
{
    return api_topic_internal(wire_str_dup(call->arena, topic))
               ? KAFKA_TOPIC_AUTHORIZATION_FAILED
               : api_authorize(call->ctx, ACL_WRITE, ACL_TOPIC, topic);
}

/* Producers send versions up to 3, and brokers the later ones. */
void api_add_partitions_to_txn(struct request *request)
{
    const struct add_partitions_to_txn_request *body = request->body;
    struct coordinator_call *call = api_coordinator_call(request);
    struct add_partitions_to_txn_response *response = call->response;
    if (request->header.api_version >= 4) {
        response->error_code =
            api_authorize(request, ACL_CLUSTER_ACTION, ACL_CLUSTER, ACL_CLUSTER_NAME);
    } else {
        call->rejection = api_authorize(request, ACL_WRITE, ACL_TRANSACTIONAL_ID,
                                        body->v3_and_below_transactional_id);
        call->authorize_topic = authorize_added_topic;
    }
    if (response->error_code != KAFKA_NONE) {
        request_respond(request, response);
    } else {
        transactions_submit(request->api->transactions, call);
    }
}
