/* Builds the DescribeQuorum response from the leader's replica state (KIP-595, KIP-836,
 * KIP-853). */
#include "broker/quorum/handlers/handlers.h"
#include "broker/quorum/state/peer_table.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_quorum.h"

typedef struct describe_quorum_response_partition described_partition;

static void fill_replica(struct describe_quorum_response_replica_state *replica, int16_t version,
                         int32_t id, const struct quorum_progress *progress)
{
    replica->replica_id = id;
    if (version >= 2) { /* DescribeQuorum version 2 added the directory ID. */
        replica->replica_directory_id = progress->directory_id;
    }
    replica->log_end_offset = progress->end_offset;
    replica->last_fetch_timestamp = progress->last_fetch_ms;
    replica->last_caught_up_timestamp = progress->last_caught_up_ms;
}

static void fill_voters(const struct quorum *quorum, int16_t version,
                        described_partition *partition, struct arena *arena)
{
    ITEMS_NEW_EXACT(arena, partition->current_voters, quorum->voter_count);
    int32_t n = 0;
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_peer *peer = &quorum->peers[i];
        struct quorum_progress progress = peer->progress;
        if (peer->voter.id == quorum->config.node_id) {
            int64_t now_ms = env_wall_ms(quorum->env);
            progress = (struct quorum_progress){.end_offset = log_end(quorum->log),
                                                .last_fetch_ms = now_ms,
                                                .last_caught_up_ms = now_ms,
                                                .directory_id = quorum->config.directory_id};
        } else if (!uuid_is_zero(&peer->voter.directory_id)) {
            progress.directory_id = peer->voter.directory_id;
        }
        fill_replica(&partition->current_voters.items[n++], version, peer->voter.id, &progress);
    }
}

static void fill_observers(const struct quorum *quorum, int16_t version,
                           described_partition *partition, struct arena *arena)
{
    int32_t count = quorum->leader.observer_count;
    ITEMS_NEW_EXACT(arena, partition->observers, count);
    for (int32_t i = 0; i < count; i++) {
        fill_replica(&partition->observers.items[i], version, quorum->leader.observers[i].id,
                     &quorum->leader.observers[i].progress);
    }
}

static void fill_nodes(const struct quorum *quorum, struct describe_quorum_response *response,
                       struct arena *arena)
{
    ITEMS_NEW_EXACT(arena, response->nodes, quorum->voter_count);
    int32_t n = 0;
    FOR_EACH_VOTER(quorum, i) {
        const struct quorum_voter *voter = &quorum->peers[i].voter;
        __typeof__(response->nodes.items) node = &response->nodes.items[n++];
        node->node_id = voter->id;
        if (voter->endpoint_count > 0) {
            ITEMS_NEW_EXACT(arena, node->listeners, voter->endpoint_count);
            for (int32_t k = 0; k < voter->endpoint_count; k++) {
                const struct quorum_endpoint *at = &voter->endpoints[k];
                node->listeners.items[k].name = wire_str(arena_strdup(arena, at->name));
                node->listeners.items[k].host = wire_str(arena_strdup(arena, at->host));
                node->listeners.items[k].port = at->port;
            }
            continue;
        }
        ITEMS_RESERVE_EXACT(arena, node->listeners, 1);
        /* A single-node cluster may have no controller listener. */
        node->listeners.count = quorum->config.listener[0] != '\0' ? 1 : 0;
        node->listeners.items[0].name = wire_str(arena_strdup(arena, quorum->config.listener));
        node->listeners.items[0].host = wire_str(arena_strdup(arena, voter->host));
        node->listeners.items[0].port = voter->port;
    }
}

void quorum_describe(struct quorum *quorum, int16_t version,
                     struct describe_quorum_response *response, struct arena *arena)
{
    ASSERT(version >= 0 && version <= wire_message_max(&wire_describe_quorum_response));
    wire_defaults(&wire_describe_quorum_response, response);
    struct describe_quorum_response_topic *topic = QUORUM_NEW_SINGLETON(response->topics, arena);
    described_partition *partition = QUORUM_NEW_SINGLETON(topic->partitions, arena);
    topic->topic_name = wire_str(QUORUM_TOPIC);
    partition->error_message = wire_str("");
    partition->leader_id = quorum->election.leader_id;
    partition->leader_epoch = quorum->election.epoch;
    partition->high_watermark = quorum->high_watermark;
    if (quorum->role != QUORUM_LEADER) {
        partition->error_code = KAFKA_NOT_LEADER_OR_FOLLOWER;
        partition->error_message = wire_str("this node is not the leader of the metadata quorum");
        return;
    }
    quorum_expire_observers(quorum);
    fill_voters(quorum, version, partition, arena);
    fill_observers(quorum, version, partition, arena);
    if (version >= 2) {
        fill_nodes(quorum, response, arena);
    }
}
