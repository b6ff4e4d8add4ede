#include "console/client/admin/partitions.h"

#include "common/wire/kafka_constants.h"
#include "common/wire/messages/alter_partition_reassignments.h"
#include "common/wire/messages/alter_replica_log_dirs.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/list_offsets.h"
#include "common/wire/messages/write_txn_markers.h"
#include "console/client/admin/call.h"

const struct admin_result *admin_list_offsets(struct admin admin, int32_t broker,
                                              struct admin_partitions partitions,
                                              enum admin_log_position position)
{
    struct list_offsets_request body = {
        .replica_id = position == ADMIN_REPLICA_END ? REPLICA_ID_DEBUGGING : REPLICA_ID_CONSUMER};
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, name, p->topic);
        *PUSH_ITEM(admin.arena, topic->partitions) = (struct list_offsets_request_partition){
            .partition_index = p->partition,
            .current_leader_epoch = -1,
            .timestamp = position == ADMIN_LOG_START ? TIMESTAMP_EARLIEST : TIMESTAMP_LATEST};
    }
    return ADMIN_CALL(admin, list_offsets, &body, .node = cluster_broker(broker),
                      .entries = "topics.partitions");
}

static void read_logs(struct admin_result *result, struct arena *arena)
{
    const struct fetch_response *from = result->response;
    FOR_EACH_ITEM(t, from->responses) {
        FOR_EACH_ITEM(p, t->partitions) {
            *PUSH_ITEM(arena, *(struct admin_logs *)result) = (struct admin_log){
                t->topic.data,       p->partition_index, p->error_code,
                p->log_start_offset, p->high_watermark,  p->diverging_epoch.end_offset,
                p->records};
        }
    }
}

static const struct admin_logs *fetch(struct admin admin, int32_t broker,
                                      struct admin_partitions partitions, int32_t replica_id)
{
    enum { BY_ID = 13 };
    WIRE_MESSAGE(fetch_request, body);
    body.replica_id = replica_id;
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, topic, p->topic);
        struct fetch_request_partition *to = PUSH_ITEM(admin.arena, topic->partitions);
        wire_struct_defaults(&wire_struct_fetch_request_partition, to);
        to->partition = p->partition;
        to->fetch_offset = p->offset;
        to->last_fetched_epoch = p->epoch;
        /* The first batch is returned whatever its size. */
        to->partition_max_bytes = replica_id == REPLICA_ID_CONSUMER ? 1 : 0;
    }
    return ADMIN_CALL(admin, fetch, &body, .node = cluster_broker(broker), .below_version = BY_ID,
                      ADMIN_READS(admin_logs, read_logs));
}

const struct admin_logs *admin_read_batch(struct admin admin, int32_t leader,
                                          struct admin_partition partition)
{
    partition.epoch = -1;
    return fetch(admin, leader, (struct admin_partitions){&partition, 1}, REPLICA_ID_CONSUMER);
}

const struct admin_logs *admin_compare_epochs(struct admin admin, int32_t broker,
                                              struct admin_partitions partitions)
{
    return fetch(admin, broker, partitions, REPLICA_ID_DEBUGGING);
}

const struct admin_result *admin_delete_records(struct admin admin, int32_t leader,
                                                struct admin_partitions partitions)
{
    struct delete_records_request body = {.timeout_ms = ADMIN_TIMEOUT_MS};
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, name, p->topic);
        *PUSH_ITEM(admin.arena, topic->partitions) =
            (struct delete_records_request_partition){p->partition, p->offset};
    }
    return ADMIN_CALL(admin, delete_records, &body, .node = cluster_broker(leader),
                      .entries = "topics.partitions");
}

const struct admin_result *admin_reassign(struct admin admin, struct admin_partitions partitions)
{
    WIRE_MESSAGE(alter_partition_reassignments_request, body);
    body.timeout_ms = ADMIN_TIMEOUT_MS;
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, name, p->topic);
        auto to = PUSH_ITEM(admin.arena, topic->partitions);
        to->partition_index = p->partition;
        to->replicas.items =
            arena_dup(admin.arena, p->replicas, (size_t)p->replica_count * sizeof *p->replicas);
        to->replicas.count = p->replica_count > 0 ? p->replica_count : -1;
    }
    return ADMIN_CALL(admin, alter_partition_reassignments, &body,
                      .entries = "responses.partitions");
}

const struct admin_result *admin_move_replicas(struct admin admin, int32_t broker,
                                               struct admin_partitions partitions)
{
    struct alter_replica_log_dirs_request body = {};
    FOR_EACH_ITEM(p, partitions) {
        /* Directories are keys in Kafka's request, so each must appear only once. */
        auto dir =
            ARRAY_FIND(each, body.dirs.items, body.dirs.count, wire_str_is(each->path, p->dir));
        if (dir == nullptr) {
            dir = PUSH_ITEM(admin.arena, body.dirs);
            dir->path = wire_str(p->dir);
        }
        auto topic = ADMIN_TOPIC(admin.arena, dir->topics, name, p->topic);
        *PUSH_ITEM(admin.arena, topic->partitions) = p->partition;
    }
    return ADMIN_CALL(admin, alter_replica_log_dirs, &body, .node = cluster_broker(broker),
                      .entries = "results.partitions");
}

const struct admin_result *admin_elect_leaders(struct admin admin,
                                               struct admin_partitions partitions,
                                               struct admin_election election)
{
    enum { PREFERRED = 0, UNCLEAN = 1 };
    struct elect_leaders_request body = {.election_type = election.is_unclean ? UNCLEAN : PREFERRED,
                                         .timeout_ms = ADMIN_TIMEOUT_MS + election.extra_ms,
                                         .skips_handover = election.skips_handover};
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topic_partitions, topic, p->topic);
        *PUSH_ITEM(admin.arena, topic->partitions) = p->partition;
    }
    admin.timeout_ms += election.extra_ms;
    /* Version 0 has only preferred elections. */
    return ADMIN_CALL(admin, elect_leaders, &body, .min_version = election.is_unclean ? 1 : 0,
                      .entries = "replica_election_results.partition_result");
}

const struct admin_result *admin_abort_transaction(struct admin admin, int32_t leader,
                                                   struct admin_partition partition,
                                                   struct admin_transaction transaction)
{
    struct write_txn_markers_request_topic topic = {.name = wire_str(partition.topic),
                                                    .partition_indexes = {&partition.partition, 1}};
    struct write_txn_markers_request_marker marker = {.producer_id = transaction.producer_id,
                                                      .producer_epoch = transaction.producer_epoch,
                                                      .transaction_result = false,
                                                      .topics = {&topic, 1},
                                                      .coordinator_epoch =
                                                          transaction.coordinator_epoch};
    struct write_txn_markers_request body = {.markers = {&marker, 1}};
    return ADMIN_CALL(admin, write_txn_markers, &body, .node = cluster_broker(leader),
                      .below_version = 2, .entries = "markers.topics.partitions");
}

const struct admin_result *admin_fence_producer(struct admin admin, int32_t coordinator,
                                                const char *transactional_id,
                                                int32_t transaction_timeout_ms)
{
    struct init_producer_id_request body = {.transactional_id = wire_str(transactional_id),
                                            .transaction_timeout_ms = transaction_timeout_ms,
                                            .producer_id = -1,
                                            .producer_epoch = -1};
    return ADMIN_CALL(admin, init_producer_id, &body, .node = cluster_broker(coordinator),
                      .below_version = 5);
}
