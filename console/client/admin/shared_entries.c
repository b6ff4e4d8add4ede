#include "console/client/admin/shared_entries.h"

#include "console/client/admin/call.h"

static const char remedy[] = "Apache Kafka and Barnabas 0.13.0 store no changes, mutes or notes";

static const struct admin_result *alter(struct admin admin,
                                        struct alter_shared_entry_request request)
{
    request.timeout_ms = (int32_t)MIN(admin.timeout_ms, ADMIN_TIMEOUT_MS);
    return ADMIN_CALL(admin, alter_shared_entry, &request, .remedy = remedy);
}

const struct admin_result *admin_write_shared_entry(struct admin admin,
                                                    struct alter_shared_entry_request request)
{
    request.operation = SHARED_WRITE;
    return alter(admin, request);
}

const struct admin_result *admin_renew_shared_entry(struct admin admin, const char *id,
                                                    int64_t run_id)
{
    return alter(admin, (struct alter_shared_entry_request){
                            .operation = SHARED_RENEW, .id = wire_str(id), .run_id = run_id});
}

const struct admin_result *admin_delete_shared_entry(struct admin admin, const char *id,
                                                     int64_t expected_version)
{
    return alter(admin, (struct alter_shared_entry_request){.operation = SHARED_DELETE,
                                                            .id = wire_str(id),
                                                            .expected_version = expected_version});
}

static const struct admin_result *list(struct admin admin, int32_t kinds, const char *id)
{
    struct list_shared_entries_request request = {
        .kinds = kinds, .id = wire_str(id), .known_version = -1};
    return ADMIN_CALL(admin, list_shared_entries, &request, .remedy = remedy);
}

const struct admin_result *admin_list_shared_entries(struct admin admin, int32_t kinds)
{
    return list(admin, kinds, nullptr);
}

const struct admin_result *admin_read_shared_entry(struct admin admin, const char *id)
{
    return list(admin, 0, id);
}

bool admin_lacks_shared_entries(const struct admin_result *result)
{
    return result->error == ERR_UNSUPPORTED || result->code == KAFKA_UNSUPPORTED_VERSION;
}
