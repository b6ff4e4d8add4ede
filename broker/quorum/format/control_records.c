/* Adds KRaft control records to record batches, for the log and for snapshots (KIP-595, KIP-853).
 */
#include "broker/quorum/format/format.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_set.h"

enum { LEADER_CHANGE_VERSION = 0, NONCE_TAG = 10000 };

void quorum_batch_add_control(struct batch_builder *batch, int64_t timestamp_ms,
                              enum control_type type, struct wire_out *value)
{
    LOCAL_WIRE_OUT(key);
    wire_put_i16(&key, 0);
    wire_put_i16(&key, (int16_t)type);
    batch_builder_add(batch, timestamp_ms,
                      (struct wire_bytes){key.bytes.data, (int32_t)key.bytes.size},
                      (struct wire_bytes){value->bytes.data, (int32_t)value->bytes.size}, NULL, 0);
    wire_out_free(value);
}

static void put_voter(struct wire_out *out, int32_t id)
{
    wire_put_i32(out, id);
    wire_put_uvarint(out, 0); /* no tagged fields */
}

void quorum_batch_add_leader_change(struct batch_builder *batch, int64_t timestamp_ms,
                                    const struct quorum *quorum)
{
    struct wire_out value = {0};
    wire_put_i16(&value, LEADER_CHANGE_VERSION);
    wire_put_i32(&value, quorum->config.node_id);
    wire_put_uvarint(&value, (uint64_t)quorum->voter_count + 1);
    uint64_t granted = 0;
    FOR_EACH_VOTER(quorum, i) {
        put_voter(&value, quorum->peers[i].voter.id);
        granted += quorum->peers[i].ballot == BALLOT_GRANTED;
    }
    ASSERT(2 * granted > (uint64_t)quorum->voter_count);
    wire_put_uvarint(&value, granted + 1);
    FOR_EACH_VOTER(quorum, i) {
        if (quorum->peers[i].ballot == BALLOT_GRANTED) {
            put_voter(&value, quorum->peers[i].voter.id);
        }
    }
    wire_put_uvarint(&value, 1); /* one tagged field; see leader_change_message.msg */
    wire_put_uvarint(&value, NONCE_TAG);
    wire_put_uvarint(&value, sizeof(int64_t));
    wire_put_i64(&value, (int64_t)env_random(quorum->env));
    quorum_batch_add_control(batch, timestamp_ms, CONTROL_LEADER_CHANGE, &value);
}

void quorum_batch_add_voters(struct batch_builder *batch, int64_t timestamp_ms, int16_t version,
                             const struct quorum_voter_set *voters)
{
    struct wire_out value = {0};
    if (version > 0) {
        quorum_put_version(&value, version);
        quorum_batch_add_control(batch, timestamp_ms, CONTROL_KRAFT_VERSION, &value);
    }
    quorum_put_voters(&value, voters);
    quorum_batch_add_control(batch, timestamp_ms, CONTROL_KRAFT_VOTERS, &value);
}
