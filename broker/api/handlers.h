/* Private to the api module: shared helpers, and the handlers that api_table.c lists. */
#pragma once

#include "broker/api/large_request.h"
#include "broker/metadata/internal_topics.h"

/* Gives an array field `n` zeroed items from the request's arena. */
#define API_ARRAY(request, field, n)                                                               \
    ((field).count = (int32_t)(n),                                                                 \
     (field).items = arena_array(&(request)->arena, (size_t)(n), sizeof *(field).items))

/* Like API_ARRAY, but the array starts empty, and has capacity for `n` items. */
#define API_RESERVE(request, field, n) (API_ARRAY(request, field, n), (field).count = 0)

/* Copies a list of broker ids from the metadata image into an array field of the response. */
#define API_COPY_IDS(request, field, from)                                                         \
    ((field).count = (from).count,                                                                 \
     (field).items =                                                                               \
         arena_dup(&(request)->arena, (from).ids, (size_t)(from).count * sizeof(int32_t)))

/* Allocates a response from the request's arena and sets the schema's default values. */
void *api_response(struct request *request);
/* Returns a response that rejects the whole request. */
void *api_rejection(struct request *request, enum kafka_error error, const char *message);
/* Responds with an error, as wire_value_reject() describes. `message` is copied, and may be NULL.
 */
void api_respond_error(struct request *request, enum kafka_error error, const char *message);

/* Returns the local replica of a partition. `topic` is NULL for an unknown topic. On failure,
 * returns NULL and sets *error to UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID (if `by_id`) or
 * NOT_LEADER_OR_FOLLOWER. */
struct replica *api_replica(struct request *request, const struct image_topic *topic, bool by_id,
                            int32_t partition, enum kafka_error *error);
/* Returns a broker's endpoint on the request's listener, or NULL if it has none or is fenced. */
const struct image_endpoint *api_endpoint(const struct request *request, int32_t broker_id);
/* Lists the replicas whose broker is unreachable or whose directory is offline, in the request's
 * arena. Returns their number. */
int32_t api_offline_replicas(struct request *request, const struct image_partition *partition,
                             int32_t **ids);

/* The current leader to include in an error response (KIP-951). It is {-1, -1} if the leader is
 * unknown or the error does not redirect the client. */
struct api_leader {
    int32_t id;
    int32_t epoch;
};
struct api_leader api_leader_hint(const struct request *request, const struct uuid *topic_id,
                                  int32_t partition, enum kafka_error error);
/* Adds a hinted leader to a response's node_endpoints, unless it is listed or not reachable. */
#define API_ADD_LEADER_ENDPOINT(request, nodes, id)                                                \
    do {                                                                                           \
        const struct image_endpoint *at_ = api_endpoint(request, id);                              \
        if (at_ != NULL &&                                                                         \
            !ARRAY_ANY(node, (nodes).items, (nodes).count, node->node_id == (id))) {               \
            const char *rack_ = image_broker((request)->api->image, id)->rack;                     \
            *API_APPEND(request, nodes) =                                                          \
                (__typeof__(*(nodes).items)){id, wire_str(at_->host), at_->port, wire_str(rack_)}; \
        }                                                                                          \
    } while (0)

static inline bool api_topic_internal(const char *name)
{
    return internal_topic_by_name(name) != NULL;
}
/* Starts creating a topic with the broker's defaults. The caller has authorized the creation. */
void api_create_topic(struct request *request, const char *name);

/* A set of pointers for detecting duplicates in a request. Start with NULL and finish with
 * api_seen_free(). api_seen() adds a pointer and returns true if it was already present. */
struct api_seen;
bool api_seen(struct request *request, struct api_seen **set, const void *what);
/* Like api_seen, for a set of byte strings. The set borrows `key` until it is freed. */
bool api_seen_key(struct request *request, struct api_seen **set, const void *key, size_t size);
void api_seen_free(struct api_seen **set);

/* The BROKER_LOGGER config resource type, which controls this node's log level. */
enum { API_BROKER_LOGGER = 8 };
#define API_ROOT_LOGGER "root"
/* Returns true if the resource name is this node's id. */
bool api_is_this_node(const struct request *request, struct wire_str name);

/* The maximum number of bytes of client input that an error message quotes, so that the message
 * fits in a Kafka protocol string. */
enum { API_SHOWN_MAX = 1024 };

/* The `decide` and `edit` functions of struct access_check; see access_rules.c. */
enum kafka_error access_describe_producers(struct request *request, void *element);
enum kafka_error access_describe_config(struct request *request, void *element);
enum kafka_error access_replace_config(struct request *request, void *element);
enum kafka_error access_alter_config(struct request *request, void *element);
/* The `needs_alter` of the requests that act as a mirror (common/wire/mirror.h). */
bool access_creates_mirror(const struct request *request, const void *element);
bool access_alters_mirror(const struct request *request, const void *element);
bool access_commits_as_mirror(const struct request *request, const void *element);
bool access_resets_as_mirror(const struct request *request, const void *element);
enum kafka_error access_delete_topic_name(struct request *request, void *element);
enum kafka_error access_delete_topic(struct request *request, void *element);
void access_hide_topic_configs(struct request *request, void *message);
void access_hide_deleted_topics(struct request *request, void *message);
void access_group_operations(struct request *request, void *message);

void api_api_versions(struct request *request);
void api_metadata(struct request *request);
void api_describe_cluster(struct request *request);
void api_describe_topic_partitions(struct request *request);
void api_controller_call(struct request *request);
/* Like api_controller_call(), but `then` (may be NULL) can edit the response before it is sent. */
void api_controller_call_then(struct request *request,
                              void (*then)(struct request *request, void *response));
void api_incremental_alter_configs(struct request *request);
/* Returns a call that responds to the request when it is done, and is cancelled with it. */
struct coordinator_call *api_coordinator_call(struct request *request);
void api_group_call(struct request *request);
void api_group_deletion_call(struct request *request);
void api_group_call_with_topics(struct request *request);
void api_streams_group_heartbeat(struct request *request);
void api_reset_offsets(struct request *request);
void api_list_groups(struct request *request);
void api_authenticate(struct request *request);
void api_relay(struct request *request);
void api_ping(struct request *request);
void api_describe_links(struct request *request);
void api_describe_user_scram_credentials(struct request *request);
void api_change_delegation_token(struct request *request);
void api_describe_delegation_token(struct request *request);
void api_describe_acls(struct request *request);
void api_find_coordinator(struct request *request);
void api_produce(struct request *request);
void api_fetch(struct request *request);
void api_share_fetch(struct request *request);
void api_share_acknowledge(struct request *request);
void api_list_offsets(struct request *request);
void api_delete_records(struct request *request);
void api_offset_for_leader_epoch(struct request *request);
void api_share_state_call(struct request *request);
void api_transaction_call(struct request *request);
void api_write_txn_markers(struct request *request);
void api_init_producer_id(struct request *request);
void api_add_partitions_to_txn(struct request *request);
void api_txn_offset_commit(struct request *request);
void api_describe_configs(struct request *request);
void api_list_config_resources(struct request *request);
void api_get_telemetry_subscriptions(struct request *request);
void api_push_telemetry(struct request *request);
void api_alter_replica_log_dirs(struct request *request);
void api_alter_configs(struct request *request);
/* Responds to IncrementalAlterConfigs and returns true if it has an invalid cordoned.log.dirs. */
bool api_reject_invalid_cordon(struct request *request);
/* Returns true if cordoned.log.dirs or a drain cordons the directory. */
bool api_dir_is_cordoned(const struct api_context *api, const struct log_dir *dir);
void api_describe_client_quotas(struct request *request);
void api_describe_log_dirs(struct request *request);
void api_describe_set_aside(struct request *request);
void api_read_set_aside(struct request *request);
void api_purge_set_aside(struct request *request);
void api_describe_statistics(struct request *request);
/* Returns the age of the oldest record of an online leader that its backup lacks, or 0. */
int64_t api_exposure_ms(const struct api_context *api, const struct replica *leader);
/* Calls backup_target_prepare_deletion() with a checked offset. False without a backup. */
bool api_upload_before_deletion(const struct replica *leader, int64_t *offset);
void api_describe_backup(struct request *request);
void api_restore_topic(struct request *request);
void api_claim_prefix(struct request *request);
void api_describe_restores(struct request *request);
void api_skip_damage(struct request *request);
void api_block_principal(struct request *request);
void api_free_pending_skips(struct api_context *api); /* Part of api_free_orphans(). */
void api_describe_producers(struct request *request);
void api_describe_quorum(struct request *request);
void api_voter_call(struct request *request);
void api_quorum_call(struct request *request);
void api_envelope(struct request *request);
/* Completes a forwarded request with an error for the Envelope, and no embedded response. */
void api_reject_envelope(struct request *request, enum kafka_error error);

/* Sends the frame in `out`, and frees `out`. If `invalid_field` is not NULL, it names the field
 * that could not be encoded, and the connection is closed instead, unless it is a broker's that
 * forwarded the request. */
void request_send_encoded(struct request *request, struct wire_out *out, const char *invalid_field);
/* Writes a frame with a size prefix of 0, and returns NULL or the name of an invalid field. It
 * reads only the request's headers, so it may run on a worker. */
const char *request_encode_frame(const struct request *request, const void *response,
                                 struct wire_out *out);
/* Does the part of request_free() that must wait while a worker reads the request. */
void request_free_memory(struct request *request);
