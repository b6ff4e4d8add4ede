#include "console/client/admin/admin.h"

#include <uv.h>

#include "console/client/admin_client.h"
#include "console/client/config/cluster_context.h"

/* What admin_open() allocates. */
struct own_loop {
    uv_loop_t loop;
    struct arena arena;
    struct err_text error;
};

struct admin admin_open(const struct target *target, int64_t timeout_ms)
{
    struct own_loop *own = mem_zalloc(sizeof *own);
    struct admin admin = {.arena = &own->arena, .timeout_ms = timeout_ms};
    uv_loop_init(&own->loop);
    if (admin_client_new(&own->loop, target->bootstrap, target->connection, &admin.client,
                         &own->error) != ERR_NONE) {
        admin.invalid_address = own->error.text;
    } else if (target->read_only) {
        admin_client_set_read_only(admin.client);
    }
    return admin;
}

void admin_close(struct admin *admin)
{
    struct own_loop *own = CONTAINER_OF(admin->arena, struct own_loop, arena);
    admin_client_free(admin->client);
    uv_run(&own->loop, UV_RUN_DEFAULT);
    uv_loop_close(&own->loop);
    arena_free(&own->arena);
    mem_free(own);
}

struct admin admin_at(struct admin admin, struct cluster_target node)
{
    admin.is_routed = true;
    admin.node = node;
    return admin;
}

bool admin_failed(const struct admin_result *result)
{
    return result->error != ERR_NONE || result->code != KAFKA_NONE;
}

const char *admin_why(const struct admin_result *result)
{
    return result->message[0] != '\0' ? result->message : kafka_error_name(result->code);
}

bool admin_check(const struct admin_result *result, struct err_text *text)
{
    if (result->error == ERR_UNSUPPORTED && result->remedy != nullptr) {
        err_set(text, "%s; %s", result->message, result->remedy);
    } else if (result->error != ERR_NONE) {
        err_set(text, "%s", result->message);
    } else if (result->code != KAFKA_NONE) {
        err_set(text, "%s: %s", result->message[0] != '\0' ? result->message : result->api->name,
                kafka_error_name(result->code));
    }
    return !admin_failed(result);
}

bool admin_may_recover(struct admin admin, const struct admin_result *result)
{
    if (result->error == ERR_NONE || result->code != KAFKA_NONE) {
        return kafka_error_retriable(admin_first_failure(result).code);
    }
    return result->error != ERR_UNSUPPORTED && admin.invalid_address == nullptr &&
           !admin_client_auth_failed(admin.client);
}

struct admin_entry admin_entry_at(const struct admin_result *result, int index)
{
    struct admin_entry whole = {"", -1, result->code, result->message, -1, -1, ""};
    if (result->error != ERR_NONE && result->code == KAFKA_NONE) {
        whole.code = KAFKA_REQUEST_TIMED_OUT;
    } else if (result->code == KAFKA_NONE && result->has_entries) {
        whole.code = KAFKA_UNKNOWN_SERVER_ERROR;
        whole.message = "the response omits a result";
        return index < result->entries.count ? result->entries.items[index] : whole;
    }
    return whole;
}

struct admin_entry admin_first_failure(const struct admin_result *result)
{
    int failed = FIND_INDEX(i, result->entries.count, result->entries.items[i].code != KAFKA_NONE);
    return admin_entry_at(result, MAX(failed, 0));
}
