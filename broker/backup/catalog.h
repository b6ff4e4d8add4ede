/* Answers DescribeBackup requests in jobs. Event-loop thread only. */
#pragma once

#include "common/wire/messages/describe_backup.h"

struct tier;

/* The callee owns `arena`, which holds the response. */
typedef void catalog_done(void *ctx, const struct describe_backup_response *response,
                          struct arena arena);

/* Copies the request and calls `done` later. Returns NULL instead if the tier is stopping, or if
 * too many queries are running, including cancelled ones. */
struct catalog_query *catalog_start(struct tier *tier,
                                    const struct describe_backup_request *request,
                                    catalog_done *done, void *ctx);
/* Stops a query whose `done` has not run, and never will. Call it before tier_free(). */
void catalog_cancel(struct catalog_query *query);
