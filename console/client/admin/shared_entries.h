/* The changes, mutes and notes that consoles share through the cluster. The schemas in
 * common/wire/schema describe the requests, responses and errors. See admin.h for the rules.
 *
 * Another console wrote an entry, so everything in it is untrusted except what the broker sets: the
 * principals, hosts and times, and that the writers had the operations on the objects. */
#pragma once

#include "common/wire/messages/alter_shared_entry.h"
#include "common/wire/messages/list_shared_entries.h"
#include "common/wire/shared_entries.h"
#include "console/client/admin/admin.h"

/* These three return an alter_shared_entry_response. The first sets request.operation. */
const struct admin_result *admin_write_shared_entry(struct admin admin,
                                                    struct alter_shared_entry_request request);
/* The holder of a lease calls this every SHARED_RENEWAL_MS. It writes no metadata. */
const struct admin_result *admin_renew_shared_entry(struct admin admin, const char *id,
                                                    int64_t run_id);
const struct admin_result *admin_delete_shared_entry(struct admin admin, const char *id,
                                                     int64_t expected_version);

/* These two return a list_shared_entries_response. `kinds` has one bit for each enum shared_kind.
 */
const struct admin_result *admin_list_shared_entries(struct admin admin, int32_t kinds);
/* Lists one entry with all its objects and its body, or none if it is missing or hidden. */
const struct admin_result *admin_read_shared_entry(struct admin admin, const char *id);

/* Returns true if the request failed because a node runs Apache Kafka or 0.13.0. */
bool admin_lacks_shared_entries(const struct admin_result *result);
