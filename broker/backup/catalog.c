#include "broker/backup/catalog.h"

#include "broker/backup/backup_internal.h"
#include "broker/backup/format/backup_catalog.h"
#include "broker/backup/format/backup_settings.h"
#include "common/wire/reflection.h"

enum { CATALOG_QUERIES_MAX = 2 }; /* They share their threads with the consumers' remote reads. */

struct catalog_query {
    struct env_task task;
    const struct tier *tier;
    struct arena arena;
    struct backup_settings settings;
    int64_t now_ms;
    struct describe_backup_request request;
    struct describe_backup_response *response;
    _Atomic bool cancelled;
    catalog_done *done;
    void *ctx;
};

static void run_query(void *task, struct env_fs *fs)
{
    struct catalog_query *query = task;
    struct remote_call call = {{query->tier->store, fs, .cancelled = &query->cancelled},
                               &query->tier->storage};
    query->response = arena_alloc(&query->arena, sizeof *query->response);
    backup_describe(&call, &query->settings, query->now_ms, &query->request, query->response,
                    &query->arena);
    FOR_EACH_MUTABLE(cluster, query->response->clusters.items, query->response->clusters.count) {
        cluster->is_own = wire_str_is(cluster->cluster_id, query->tier->backup->cluster_id);
    }
}

static void finish_query(void *task)
{
    struct catalog_query *query = task;
    const struct lease *lease = &query->tier->backup->lease;
    if (!query->cancelled) {
        if (store_lease_is_lost(lease->status)) {
            query->response->lease = STORE_LEASE_LOST;
        } else if (lease->is_holder && lease_is_held(query->tier)) {
            query->response->lease = STORE_LEASE_HELD;
        }
        query->done(query->ctx, query->response, query->arena);
        query->arena = (struct arena){0};
    }
}

static void release_query(void *task)
{
    arena_free(&((struct catalog_query *)task)->arena);
}

struct catalog_query *catalog_start(struct tier *tier,
                                    const struct describe_backup_request *request,
                                    catalog_done *done, void *ctx)
{
    static const struct env_task_ops ops = {run_query, finish_query, release_query};
    int running_count = 0;
    LIST_FOREACH(node, &tier->tasks) {
        running_count += CONTAINER_OF(node, struct env_task, node)->ops == &ops;
    }
    if (tier->is_stopping || running_count >= CATALOG_QUERIES_MAX) {
        return NULL;
    }
    struct catalog_query *query = env_task_new(sizeof *query, &tier->tasks, &ops);
    query->tier = tier;
    query->settings = backup_settings_copy(tier->config.settings, &query->arena);
    query->now_ms = env_timestamp_ms(tier->env);
    query->done = done;
    query->ctx = ctx;
    wire_value_copy(wire_value_of(&wire_describe_backup_request, 0, &query->request),
                    wire_value_view(&wire_describe_backup_request, 0, request), &query->arena);
    if (query->request.key_prefix.size < 0) {
        query->request.key_prefix = wire_str(tier->own_prefix);
    }
    tier_submit(tier, ENV_WORKER_REMOTE_READ, &query->task);
    return query;
}

void catalog_cancel(struct catalog_query *query)
{
    query->cancelled = true;
}
