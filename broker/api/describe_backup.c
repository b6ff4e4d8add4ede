/* DescribeBackup, a private API, lists what a key prefix of the object store can restore. */
#include "broker/api/handlers.h"
#include "broker/tier/catalog.h"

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
        return;
    }
    struct describe_backup_response *response = api_response(request);
    response->error_code = tier != NULL ? KAFKA_THROTTLING_QUOTA_EXCEEDED : KAFKA_INVALID_REQUEST;
    response->error_message =
        wire_str(tier != NULL ? "the broker is busy describing other backups; try again"
                              : "the broker has no object store; set "
                                "remote.log.storage.system.enable and rsm.config.*");
    request_respond(request, response);
}
