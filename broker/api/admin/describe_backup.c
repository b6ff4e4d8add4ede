/* DescribeBackup, a private API, lists what a key prefix of the object store can restore. */
#include "broker/api/handlers.h"
#include "broker/backup/catalog.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_backup.h"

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
        api_respond_error(request, KAFKA_INVALID_REQUEST, API_NO_OBJECT_STORE_MESSAGE);
    }
}
