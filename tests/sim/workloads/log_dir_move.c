/* Workload that moves replicas between log directories and cancels moves while faults are injected.
 *
 * The other checkers verify the records. This file checks that every move ends, leaves no files
 * behind and reaches the metadata. */
#include <stdio.h>
#include <string.h>

#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "common/wire/messages/alter_replica_log_dirs.h"
#include "tests/sim/simulation.h"
#include "tests/support/replica_access.h"

enum { TIMEOUT_MS = 1000, THINK_MS = 800, MOVES_MAX = 8, MOVE_PERCENT = 30, CANCEL_PERCENT = 15 };
enum { RECOVERY_BYTES_PER_SECOND = 500000 };

struct dir_move_workload {
    struct actor actor;
    struct call *call;     /* The request in flight, or NULL. */
    struct server *server; /* The server that is being visited. */
    char unfinished[256];  /* What the last check found, or "" if all moves have ended. */
};

static void on_response(struct call *call, const struct client_result *result)
{
    struct dir_move_workload *w = call->ctx;
    const struct alter_replica_log_dirs_response *response = result->response;
    w->call = NULL;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->results.count; i++) {
        int16_t error = response->results.items[i].partitions.items[0].error_code;
        w->actor.simulation->stats->dir_moves += error == KAFKA_NONE;
        if (error != KAFKA_NONE && !kafka_error_retriable(error)) {
            report_violation(&w->actor.simulation->status, "AlterReplicaLogDirs failed with %s",
                             kafka_error_name(error));
        }
    }
}

static void maybe_add_move(void *ctx, struct replica *replica)
{
    struct dir_move_workload *w = ctx;
    struct alter_replica_log_dirs_request *body = w->call->body;
    struct arena *arena = &w->call->arena;
    struct log_dir **dirs = w->server->broker->dirs;
    bool cancels = replica_future(replica).dir != NULL;
    if (body->dirs.count == MOVES_MAX ||
        !random_chance(w->actor.simulation, cancels ? CANCEL_PERCENT : MOVE_PERCENT)) {
        return;
    }
    int32_t partition = replica_partition(replica);
    struct alter_replica_log_dirs_request_topic topic = {
        .name = wire_str(arena_strdup(arena, replica_topic(replica))),
        .partitions = {arena_dup(arena, &partition, sizeof partition), 1}};
    const char *path = log_dir_path(dirs[(replica_dir(replica) == dirs[0]) != cancels]);
    body->dirs.items[body->dirs.count++] = (struct alter_replica_log_dirs_request_dir){
        .path = wire_str(arena_strdup(arena, path)),
        .topics = {arena_dup(arena, &topic, sizeof topic), 1}};
}

static bool is_serving(const struct server *server)
{
    return server->broker != NULL && server->ready && !server->stopping &&
           server->broker->phase == BROKER_RUNNING;
}

static void request_moves(struct dir_move_workload *w)
{
    struct simulation *run = w->actor.simulation;
    w->server = &run->servers[random_below(run, run->broker_count)];
    if (!is_serving(w->server) || w->server->broker->dir_count < 2) {
        return;
    }
    w->call = call_new(w->actor.client, WIRE_ALTER_REPLICA_LOG_DIRS, 2, on_response, w);
    struct alter_replica_log_dirs_request *body = w->call->body;
    body->dirs.items = arena_array(&w->call->arena, MOVES_MAX, sizeof *body->dirs.items);
    replicas_each(w->server->broker->replicas, maybe_add_move, w);
    call_send(w->call, cluster_broker(w->server->id), TIMEOUT_MS, sim_now_us(run->sim));
}

static void check_replica(void *ctx, struct replica *replica)
{
    struct dir_move_workload *w = ctx;
    const struct image_partition *partition = image_partition_of(
        w->server->broker->image, replica_topic_id(replica), replica_partition(replica));
    int index = 0;
    while (partition->replicas.ids[index] != w->server->id) {
        index++;
    }
    const struct uuid *assigned = &partition->directories[index];
    if (replica_log(replica) != NULL && (replica_future(replica).dir != NULL ||
                                         !uuid_equal(assigned, log_dir_id(replica_dir(replica))))) {
        snprintf(w->unfinished, sizeof w->unfinished,
                 "%s-%d on server %d is moving or is not in its assigned directory",
                 replica_topic(replica), replica_partition(replica), w->server->id);
    }
}

static void check_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct dir_move_workload *w = ctx;
    (void)data;
    (void)size;
    bool is_lost = server_is_absent(w->server) ||
                   (w->server->disk.has_lost_dir && strstr(path, SERVER_SECOND_DIR) == path);
    if (!is_lost && strstr(path, "-future/") != NULL) {
        snprintf(w->unfinished, sizeof w->unfinished, "server %d still has %s", w->server->id,
                 path);
    }
}

static void step(struct actor *actor)
{
    struct dir_move_workload *w = CONTAINER_OF(actor, struct dir_move_workload, actor);
    struct simulation *run = actor->simulation;
    actor_within(actor, THINK_MS);
    if (w->call != NULL) {
        return;
    }
    if (!run->recovering) {
        request_moves(w);
        return;
    }
    w->unfinished[0] = '\0';
    for (int i = 0; i < run->broker_count; i++) {
        w->server = &run->servers[i];
        sim_disk_walk(w->server->node, "/data", check_file, w);
        if (is_serving(w->server)) {
            /* At the lowest rates, correct moves can outlast the liveness deadline. */
            token_bucket_set_rate(&w->server->broker->replicas->moves.throttle,
                                  RECOVERY_BYTES_PER_SECOND, RECOVERY_BYTES_PER_SECOND,
                                  env_now_ms(w->server->broker->env));
            replicas_each(w->server->broker->replicas, check_replica, w);
        }
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct dir_move_workload, actor)->unfinished[0] == '\0';
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "%s", CONTAINER_OF(actor, struct dir_move_workload, actor)->unfinished);
}

static void workload_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct dir_move_workload, actor));
}

struct actor *dir_move_workload_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = workload_free};
    struct dir_move_workload *w = mem_zalloc(sizeof *w);
    snprintf(w->unfinished, sizeof w->unfinished, "a move is being requested");
    actor_init(&w->actor, &ops, run, "dir-move");
    return &w->actor;
}

const char *server_replica_dir(const struct server *server, const struct replica *replica)
{
    char path[320];
    struct log_dir **dirs = server->broker->dirs;
    const struct log_dir *dir = replica_dir(replica);
    if (server->simulation->dir_moves) {
        snprintf(path, sizeof path, "%s/%s-%d", log_dir_path(dir), replica_topic(replica),
                 replica_partition(replica));
        dir = sim_disk_exists(server->node, path) ? dir : dirs[dir == dirs[0]];
    }
    return log_dir_path(dir);
}
