/* The APIs of broker/backup: DescribeBackup, RestoreTopic, ClaimPrefix, DescribeRestores. */
#include "broker/api/handlers.h"
#include "broker/backup/backup.h"
#include "broker/backup/catalog.h"
#include "broker/backup/claim.h"
#include "broker/backup/restore/restore.h"
#include "broker/env/audit.h"
#include "broker/metadata/restores.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_restores.h"
#include "common/wire/messages/restore_topic.h"
#include "common/wire/reflection.h"

static const char no_store_message[] =
    "the broker has no object store; set remote.log.storage.system.enable and rsm.config.*";

int64_t api_exposure_ms(const struct api_context *api, const struct replica *leader)
{
    struct backup_status status = backup_report(leader).status;
    return status.is_exposed ? env_now_ms(api->env) - status.exposed_since_ms : 0;
}

bool api_upload_before_deletion(const struct replica *leader, int64_t *offset)
{
    ASSERT(replica_check(leader, -1, true) == KAFKA_NONE && *offset >= 0);
    struct tiered_partition *partition = replica_remote(leader);
    return partition != NULL && backup_target_prepare_deletion(partition, offset);
}

static void on_backup_described(void *ctx, const struct describe_backup_response *response,
                                struct arena arena)
{
    struct request *request = ctx;
    request->adopted_arena = arena;
    request_respond(request, response);
}

static void cancel_backup_query(struct request *request)
{
    catalog_cancel(request->state);
}

void api_describe_backup(struct request *request)
{
    struct tier *tier = request->api->tier;
    request->state =
        tier != NULL ? catalog_start(tier, request->body, on_backup_described, request) : NULL;
    if (request->state != NULL) {
        request->cancel = cancel_backup_query;
    } else if (tier != NULL) {
        api_respond_error(request, KAFKA_THROTTLING_QUOTA_EXCEEDED,
                          "the broker is busy describing other backups; try again");
    } else {
        api_respond_error(request, KAFKA_INVALID_REQUEST, no_store_message);
    }
}

static void audit_change(struct request *request, const char *change, enum kafka_error error)
{
    if (change != NULL) {
        struct audit_batch audit = {0};
        audit_add(&audit, api_requester(request), "%s", change);
        audit_write(request->api->env, &audit, error == KAFKA_NONE);
    }
}

/* Delays a request whose `state` has been started, and otherwise refuses it. */
static void await_change(struct request *request, void (*cancel)(struct request *request),
                         const char *busy_message)
{
    if (request->state != NULL) {
        request->cancel = cancel;
        request->must_finish = true;
    } else if (request->api->tier != NULL) {
        api_respond_error(request, KAFKA_THROTTLING_QUOTA_EXCEEDED, busy_message);
    } else {
        api_respond_error(request, KAFKA_INVALID_REQUEST, no_store_message);
    }
}

static void on_restore_request_done(void *ctx, const void *response, const char *change)
{
    audit_change(ctx, change, ((const struct restore_topic_response *)response)->error_code);
    request_respond(ctx, response);
}

static void cancel_restore_request(struct request *request)
{
    restore_request_cancel(request->state);
}

void api_restore_topic(struct request *request)
{
    struct tier *tier = request->api->tier;
    request->state =
        tier != NULL ? restore_request_start(tier, request->body, on_restore_request_done, request)
                     : NULL;
    await_change(request, cancel_restore_request,
                 "the broker is busy with other restores; try again");
}

static void on_claim_done(void *ctx, const struct claim_prefix_response *response,
                          const char *change)
{
    audit_change(ctx, change, response->error_code);
    request_respond(ctx, response);
}

static void cancel_claim(struct request *request)
{
    claim_cancel(request->state);
}

void api_claim_prefix(struct request *request)
{
    struct tier *tier = request->api->tier;
    request->state = tier != NULL ? claim_start(tier, request->body, on_claim_done, request) : NULL;
    await_change(request, cancel_claim, "another claim or fork is in progress; try again");
}

/* Replaces the request's body, because a worker sees nothing else and cannot authorize. */
struct restore_listing {
    struct describe_restores_request body;
    struct uuid *items;
    size_t count;
};

static void list_restores(struct request *request, void *message)
{
    const struct restore_listing *listing = request->body;
    struct describe_restores_response *response = message;
    const struct image *image = request_image(request);
    struct arena *arena = &request->arena;
    struct wire_value topics =
        wire_value_field(wire_value_of(&wire_describe_restores_response, 0, response), "topics");
    FOR_EACH_ITEM(id, *listing) {
        const restored_topic *topic = restores_get_topic(image, id, arena);
        if (topic == NULL) {
            continue;
        }
        struct describe_restores_response_topic *out = API_APPEND(request, response->topics);
        *out = (struct describe_restores_response_topic){0};
        ITEMS_NEW(arena, out->partitions, topic->partition_count);
        struct wire_value entry = wire_value_item(topics, response->topics.count - 1);
        wire_value_copy(entry, wire_value_view(&wire_stored_restore, 0, topic), arena);
        for (int32_t i = 0; i < topic->partition_count; i++) {
            restored_partition progress = restores_get_partition(image, id, i, arena);
            wire_value_copy(wire_value_item(wire_value_field(entry, "partitions"), i),
                            wire_value_view(&wire_stored_restore_progress, 0, &progress), arena);
        }
    }
}

/* The row and its messages also name the source. */
static bool may_describe_restore(const struct request *request, const struct stored_row *row)
{
    LOCAL_ARENA(arena);
    restored_topic topic;
    return stored_row_read(row, &arena, &topic) &&
           api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic.name) &&
           api_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, topic.source_name);
}

void api_describe_restores(struct request *request)
{
    const struct image *image = request_image(request);
    struct restore_listing *listing = arena_alloc(&request->arena, sizeof *listing);
    listing->body = *(const struct describe_restores_request *)request->body;
    const struct uuid *wanted = &listing->body.topic_id;
    bool sees_all = api_is_allowed(request, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME);
    ITEMS_RESERVE(&request->arena, *listing, stored_table_count(image, STORED_RESTORES));
    FOR_EACH_ROW(row, image, STORED_RESTORES, "") {
        if ((uuid_is_zero(wanted) || uuid_equal(&row->parts.topic_id, wanted)) &&
            (sees_all || may_describe_restore(request, row))) {
            listing->items[listing->count++] = row->parts.topic_id;
        }
    }
    request->body = listing;
    request_respond_from_image(request,
                               stored_table_count(request->api->image, STORED_RESTORED_PARTITIONS),
                               list_restores);
}
