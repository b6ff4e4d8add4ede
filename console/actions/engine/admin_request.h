/* Builds and sends Kafka admin requests for console actions, and summarizes each response in a
 * struct action_response.
 *
 * The caller owns the struct admin_request and keeps it at the same address until the `done`
 * callback runs. `done` runs once, asynchronously, unless the client is freed first. */
#ifndef CONSOLE_ACTIONS_ENGINE_ADMIN_REQUEST_H
#define CONSOLE_ACTIONS_ENGINE_ADMIN_REQUEST_H

#include "common/wire/kafka_error.h"
#include "common/wire/messages.h"
#include "console/actions/engine/action.h"
#include "console/cluster/admin_client.h"

enum {
    ADMIN_TIMEOUT_MS = 10000,
    /* The client waits longer than the broker, so that it receives the broker's timeout error. */
    ADMIN_CLIENT_TIMEOUT_MS = ADMIN_TIMEOUT_MS + 2000
};

typedef void admin_request_done_fn(void *ctx, const struct action_response *response);

struct admin_request {
    struct arena arena; /* Holds the request body. */
    enum action_id id;
    const struct action_plan *plan;
    struct action_batch batch;
    /* One flag per planned change, set if that change failed. NULL if the response has no
     * per-partition results. */
    bool *failed;
    int partition_count; /* The number of partitions in the request. */
    int result_count;    /* The number of partitions found in the response. */
    /* For a throttle change, the number of IncrementalAlterConfigs requests still in flight. */
    int pending;
    /* For a throttle change, true if at least one of its requests was sent to a broker. */
    bool any_sent;
    struct action_response result;
    struct err_text message;
    void (*read_response)(struct admin_request *r, const void *body);
    admin_request_done_fn *done;
    void *ctx;
};

/* Sends AlterPartitionReassignments (KIP-455) through any broker. `plan` must stay valid until the
 * `done` callback runs. */
void admin_send_reassignments(struct admin_request *r, struct admin_client *a,
                              const struct action_plan *plan, struct action_batch batch,
                              admin_request_done_fn *done, void *ctx);
/* Sends ElectLeaders (KIP-460) through any broker. `plan` must stay valid until the `done` callback
 * runs. */
void admin_send_elections(struct admin_request *r, struct admin_client *a,
                          const struct action_plan *plan, struct action_batch batch,
                          admin_request_done_fn *done, void *ctx);
/* Sends OffsetCommit (KIP-122) or OffsetDelete (KIP-496) to the coordinator of an inactive group.
 * Copies what it needs from `plan`. */
void admin_send_offsets(struct admin_request *r, struct admin_client *a, const char *group,
                        const struct action_plan *plan, admin_request_done_fn *done, void *ctx);
/* Sends CreateTopics, CreatePartitions, DeleteTopics, IncrementalAlterConfigs (KIP-339),
 * DeleteGroups or UnregisterBroker. Copies what it needs from its arguments. */
void admin_send_resource_change(struct admin_request *o, struct admin_client *a,
                                const struct action_spec *spec, const struct action_plan *plan,
                                admin_request_done_fn *done, void *ctx);
/* Sends the changes of an ACTION_SECURITY, whose plan must stay valid until `done` runs. Only
 * quotas can be validated without being applied. */
void admin_send_security(struct admin_request *r, struct admin_client *client,
                         const struct action *a, bool validate_only, admin_request_done_fn *done,
                         void *ctx);
/* Sends InitProducerId and WriteTxnMarkers (KIP-664). `plan` must stay valid until `done` runs. */
void admin_send_abort(struct admin_request *r, struct admin_client *client,
                      const struct action_plan *plan, admin_request_done_fn *done, void *ctx);
/* Sends AlterReplicaLogDirs (KIP-113). The action's plan must stay valid until `done` runs. */
void admin_send_dir_moves(struct admin_request *r, struct admin_client *client,
                          const struct action *a, admin_request_done_fn *done, void *ctx);
/* Sends barnabasd's SkipDamage. `plan` must stay valid until `done` runs. */
void admin_send_skip_damage(struct admin_request *r, struct admin_client *client,
                            const struct action_plan *plan, admin_request_done_fn *done, void *ctx);
/* Frees the memory of an unfinished request. Does nothing if the request has already completed. */
void admin_request_free(struct admin_request *r);

/* Wraps the Kafka request `body` for sending. When the response arrives, r->read_response parses it
 * and r->done reports the result. */
struct client_request admin_request_prepare(struct admin_request *r, int16_t api_key,
                                            const void *body);
/* Sets the Kafka error code and message that the action will report. */
void admin_request_set_error(struct admin_request *r, int16_t code, struct wire_str message);
/* Records one partition's result. Partitions that were not requested are ignored. */
void admin_request_add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                              int16_t code, struct wire_str message);
/* Passes r->result to r->done and releases the request's memory. */
void admin_request_complete(struct admin_request *r);

#endif
