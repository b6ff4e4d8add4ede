/* AlterReplicaLogDirs (KIP-113) selects the log directory of a replica.
 *
 * If the broker does not host the replica yet, it remembers the preferred directory and returns
 * REPLICA_NOT_AVAILABLE, as Kafka does; kafka-reassign-partitions sends this request before the
 * reassignment. An existing replica moves in the background (replica/dir_move.c). */
#include <limits.h>

#include "broker/api/handlers.h"
#include "broker/config/cordoned_dirs.h"
#include "broker/env/audit.h"
#include "broker/log/move/log_move.h"

/* Returns the log directory with this path, or NULL. */
static struct log_dir *find_dir(const struct api_context *api, struct wire_str path)
{
    for (int i = 0; i < api->dir_count; i++) {
        if (wire_str_is(path, log_dir_path(api->dirs[i]))) {
            return api->dirs[i];
        }
    }
    return NULL;
}

struct dir_changes {
    struct request *request;
    const char *requester;
    struct audit_batch audit;
};

static int16_t assign_dir(struct dir_changes *changes, struct log_dir *dir, struct wire_str name,
                          int32_t partition)
{
    struct api_context *api = changes->request->api;
    const struct image_topic *topic = api_topic(api->image, name, NULL);
    if (name.size > NAME_MAX ||
        !log_move_name_fits(wire_str_dup(&changes->request->arena, name), partition)) {
        return KAFKA_INVALID_TOPIC_EXCEPTION;
    }
    if (dir == NULL) {
        return KAFKA_LOG_DIR_NOT_FOUND;
    }
    if (log_dir_failed(dir)) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    struct replica *replica =
        topic != NULL ? replicas_find(api->replicas, &topic->id, partition) : NULL;
    /* Unlike in Kafka, a move out of a cordoned directory can be cancelled. */
    bool cancels =
        replica != NULL && replica_dir(replica) == dir && replica_future(replica).dir != NULL;
    if (!cancels && cordoned_dirs_contain(api->settings, log_dir_path(dir))) {
        return KAFKA_INVALID_REPLICA_ASSIGNMENT;
    }
    if (topic == NULL || partition < 0 || partition >= topic->partition_count) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    int16_t error = KAFKA_REPLICA_NOT_AVAILABLE;
    if (replica == NULL) {
        replicas_set_preferred_dir(api->replicas, &topic->id, partition, dir);
    } else {
        error = replica_move_to_dir(replica, dir);
    }
    if (replica == NULL || error == KAFKA_NONE) {
        audit_add(&changes->audit, changes->requester, "assigned %s-%d to the log directory %s",
                  topic->name, (int)partition, log_dir_path(dir));
    }
    return error;
}

void api_alter_replica_log_dirs(struct request *request)
{
    const struct alter_replica_log_dirs_request *body = request->body;
    struct alter_replica_log_dirs_response *response = api_response(request);
    int16_t denied = api_authorize(request, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME);
    denied = denied != KAFKA_NONE ? denied : api_admit_change(request);
    struct dir_changes changes = {.request = request, .requester = api_requester(request)};
    int32_t count = 0;
    for (int32_t i = 0; i < body->dirs.count; i++) {
        count += body->dirs.items[i].topics.count;
    }
    API_ARRAY(request, response->results, count);
    struct alter_replica_log_dirs_response_result *result = response->results.items;
    for (int32_t i = 0; i < body->dirs.count; i++) {
        struct log_dir *dir = find_dir(request->api, body->dirs.items[i].path);
        for (int32_t j = 0; j < body->dirs.items[i].topics.count; j++, result++) {
            const struct alter_replica_log_dirs_request_topic *requested =
                &body->dirs.items[i].topics.items[j];
            result->topic_name = requested->name;
            API_ARRAY(request, result->partitions, requested->partitions.count);
            for (int32_t k = 0; k < requested->partitions.count; k++) {
                int32_t partition = requested->partitions.items[k];
                result->partitions.items[k].partition_index = partition;
                result->partitions.items[k].error_code =
                    denied != KAFKA_NONE ? denied
                                         : assign_dir(&changes, dir, requested->name, partition);
            }
        }
    }
    audit_write(request->api->env, &changes.audit, true);
    request_respond(request, response);
}
