/* BlockPrincipal and ListBlockedPrincipals.
 *
 * Happy path: a block is a row of STORED_BLOCKED_PRINCIPALS ->
 * each node closes the principal's connections when it applies the row -> its next ping says so.
 *
 * Failure modes: blocking a node's principal would break the cluster, perhaps beyond an unblock.
 * Pings therefore name the sender's principals. They are stored in STORED_NODE_PRINCIPALS, so that
 * a later controller also protects a node that is down. */
#include "broker/config/broker_config.h"
#include "broker/controller/controller_internal.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/block_principal.h"
#include "common/wire/messages/list_blocked_principals.h"
#include "common/wire/messages/ping.h"
#include "common/wire/messages/stored_values.h"

/* A report expires, because the node may since have been replaced with other software. */
enum { REPORT_LIFETIME_MS = 3000, PRINCIPAL_MAX_BYTES = 4096, PING_PRINCIPALS_MAX = 2 };
enum { PRUNED_PRINCIPALS_MAX = 100 }; /* in one batch */

struct node_report {
    int32_t node_id;
    int64_t blocks_offset;
    int64_t received_ms;
};

static int32_t voter_id_at(const struct controller *controller, int32_t index)
{
    const struct controller_writer *quorum = &controller->writer;
    return quorum->voter_at != NULL ? quorum->voter_at(quorum->ctx, index) : -1;
}

static bool is_registered_node(const struct image *image, int32_t id)
{
    return image_broker(image, id) != NULL || image_controller(image, id) != NULL;
}

static struct node_report *report_of(const struct controller *controller, int32_t id)
{
    int at = FIND_INDEX(i, (int)controller->report_count, controller->reports[i].node_id == id);
    return at >= 0 ? &controller->reports[at] : NULL;
}

static void store_node_principal(const struct controller *controller, int32_t id, int index,
                                 struct wire_str principal, struct record_list *records)
{
    const struct broker_settings *settings = controller->config.settings;
    struct stored_key key = stored_key_of_node_slot(id, index);
    struct stored_text value = {principal};
    /* Every controller has this principal itself, so a cluster without security needs no rows. */
    bool is_implied = settings->controller_channel.protocol == SECURITY_PLAINTEXT &&
                      wire_str_is(principal, "User:ANONYMOUS");
    bool has_room = stored_table_room(controller->image, STORED_NODE_PRINCIPALS) > records->count;
    if (id >= 0 && principal.size > 0 && principal.size <= PRINCIPAL_MAX_BYTES &&
        (stored_table_has(controller->image, STORED_NODE_PRINCIPALS, key.text)
             ? !stored_table_holds(controller->image, STORED_NODE_PRINCIPALS, key.text, &value)
             : has_room && !is_implied)) {
        stored_table_put(records, STORED_NODE_PRINCIPALS, key.text, &value);
    }
}

void controller_node_reported(struct controller *controller, const struct ping_request *ping,
                              const char *sender)
{
    if (controller->epoch == -1 || controller->resigned) {
        return;
    }
    struct node_report *report = report_of(controller, ping->node_id);
    if (report == NULL && is_registered_node(controller->image, ping->node_id)) {
        report =
            MEM_PUSH(controller->reports, controller->report_count, controller->report_capacity);
    }
    if (report != NULL) {
        *report =
            (struct node_report){ping->node_id, ping->blocks_offset, env_now_ms(controller->env)};
    }
    struct record_list records = {0};
    for (int i = 0; i < MIN(ping->principals.count, PING_PRINCIPALS_MAX); i++) {
        store_node_principal(controller, ping->node_id, i, ping->principals.items[i], &records);
    }
    store_node_principal(controller, ping->node_id, PING_PRINCIPALS_MAX, wire_str(sender),
                         &records);
    /* Only a full table is pruned, because a node that has yet to register stores its rows again.
     */
    if (stored_table_room(controller->image, STORED_NODE_PRINCIPALS) == 0) {
        FOR_EACH_ROW(row, controller->image, STORED_NODE_PRINCIPALS, "") {
            if (!is_registered_node(controller->image, row->parts.node_id)) {
                stored_table_delete(&records, STORED_NODE_PRINCIPALS, row->key);
            }
            if (records.count >= PRUNED_PRINCIPALS_MAX) {
                break;
            }
        }
    }
    if (records.count > 0 && !controller_is_busy(controller)) {
        (void)controller_append(controller, &records, true); /* The next ping tries again. */
    }
    record_list_free(&records);
}

/* Returns the id of a node that logs in as `principal`, or -1. */
static int32_t find_node_of(const struct controller *controller, const char *principal)
{
    struct ping_request self = {0};
    if (controller->writer.describe_self != NULL) {
        controller->writer.describe_self(controller->writer.ctx, &self);
    }
    if (ARRAY_ANY(own, self.principals.items, self.principals.count,
                  wire_str_is(*own, principal))) {
        return self.node_id;
    }
    FOR_EACH_ROW(row, controller->image, STORED_NODE_PRINCIPALS, "") {
        if (is_registered_node(controller->image, row->parts.node_id) &&
            stored_table_holds(controller->image, STORED_NODE_PRINCIPALS, row->key,
                               &(struct stored_text){wire_str(principal)})) {
            return row->parts.node_id;
        }
    }
    return -1;
}

static enum kafka_error check_block(const struct controller *controller, const char *principal,
                                    struct err_text *why)
{
    if (strncmp(principal, "User:", 5) != 0 || principal[5] == '\0' ||
        strcmp(principal, "User:*") == 0 || strlen(principal) > PRINCIPAL_MAX_BYTES) {
        return ERR_FAIL(why, KAFKA_INVALID_REQUEST,
                        "expected one principal as User:NAME, of at most %d bytes",
                        PRINCIPAL_MAX_BYTES);
    }
    int32_t id = mixed_cluster_find_kafka_node(controller);
    if (id >= 0) {
        return ERR_FAIL(why, KAFKA_UNSUPPORTED_VERSION,
                        "node %d runs Apache Kafka, and would ignore a block; "
                        "use ACLs that deny the user everything",
                        (int)id);
    }
    id = find_node_of(controller, principal);
    if (id >= 0) {
        return ERR_FAIL(
            why, KAFKA_POLICY_VIOLATION,
            "node %d connects to other nodes as %.200s; give it other credentials first", (int)id,
            principal);
    }
    if (stored_table_room(controller->image, STORED_BLOCKED_PRINCIPALS) == 0) {
        return ERR_FAIL(why, KAFKA_POLICY_VIOLATION,
                        "too many principals are blocked; unblock those without valid credentials");
    }
    return KAFKA_NONE;
}

void block_principal_handle(struct controller *controller, struct api_call *call,
                            struct record_list *records)
{
    const struct block_principal_request *request = call->request;
    const char *principal = wire_str_dup(call->arena, request->principal);
    bool is_blocked = stored_table_has(controller->image, STORED_BLOCKED_PRINCIPALS, principal);
    struct err_text why;
    enum kafka_error error =
        is_blocked || request->unblock ? KAFKA_NONE : check_block(controller, principal, &why);
    if (error != KAFKA_NONE) {
        block_principal_reject(call, error, arena_strdup(call->arena, why.text));
    } else if (is_blocked == request->unblock && !request->validate_only) {
        const char *caller = call->client_principal;
        struct stored_block block = {
            env_timestamp_ms(controller->env),
            wire_str(caller != NULL && strlen(caller) <= PRINCIPAL_MAX_BYTES ? caller : "")};
        int64_t offset = controller->writer.next_offset(controller->writer.ctx);
        if (is_blocked) {
            stored_table_delete(records, STORED_BLOCKED_PRINCIPALS, principal);
        } else {
            stored_table_put(records, STORED_BLOCKED_PRINCIPALS, principal, &block);
        }
        stored_table_put_number(records, STORED_CLUSTER, STORED_KEY_BLOCKS_OFFSET, offset);
        controller_audit(controller, call, "%sblocked %s", is_blocked ? "un" : "", principal);
    }
}

DEFINE_REJECT(block_principal)

/* This node needs no report, because it responds only after it has applied what it has listed. */
static void list_if_unconfirmed(const struct controller *controller,
                                struct list_blocked_principals_response *response, int32_t id)
{
    const struct node_report *report = report_of(controller, id);
    int64_t offset = stored_table_blocks_offset(controller->image);
    if (offset >= 0 && id != controller->config.node_id &&
        (report == NULL || report->blocks_offset != offset ||
         env_now_ms(controller->env) - report->received_ms > REPORT_LIFETIME_MS)) {
        response->unconfirmed_nodes.items[response->unconfirmed_nodes.count++] = id;
    }
}

void list_blocked_principals_handle(struct controller *controller, struct api_call *call,
                                    struct record_list *records UNUSED)
{
    const struct image *image = controller->image;
    struct list_blocked_principals_response *response = call->response;
    int32_t voter_count = 0;
    while (voter_id_at(controller, voter_count) >= 0) {
        voter_count++;
    }
    ITEMS_RESERVE(call->arena, response->principals,
                  stored_table_count(image, STORED_BLOCKED_PRINCIPALS));
    ITEMS_RESERVE(call->arena, response->unconfirmed_nodes,
                  image_broker_count(image) + (size_t)voter_count);
    FOR_EACH_ROW_OF_ANY_STATUS(row, image, STORED_BLOCKED_PRINCIPALS) {
        struct stored_block block = {-1, wire_str("")}; /* An unreadable row still blocks. */
        (void)stored_row_read(row, call->arena, &block);
        response->principals.items[response->principals.count++] =
            (struct list_blocked_principals_response_principal){
                wire_str(arena_strdup(call->arena, row->key)), block.blocked_by, block.blocked_ms};
    }
    FOR_EACH_BROKER(broker, image) {
        list_if_unconfirmed(controller, response, broker->id);
    }
    for (int32_t i = 0; i < voter_count; i++) {
        if (image_broker(image, voter_id_at(controller, i)) == NULL) {
            list_if_unconfirmed(controller, response, voter_id_at(controller, i));
        }
    }
}

DEFINE_REJECT(list_blocked_principals)
