/* Upgrades kraft.version from 0 to 1 (KIP-853, Kafka's KRaftVersionUpgrade). The leader writes the
 * static voters to the log, with the directory IDs and listeners that they reported. */
#include "broker/quorum/leader/leader.h"
#include "broker/quorum/state/voter_set.h"
#include "common/wire/kafka_error.h"

void quorum_upgrade_begin(struct quorum *quorum)
{
    ASSERT(quorum->role == QUORUM_LEADER);
    quorum_upgrade_end(quorum);
    if (quorum_kraft_version(quorum) > 0) {
        return;
    }
    struct quorum_voter self;
    quorum_voter_self(quorum, &self);
    quorum->leader.reported_voters = mem_zalloc(sizeof *quorum->leader.reported_voters);
    *quorum->leader.reported_voters = *quorum_voters(quorum);
    quorum_set_remove(quorum->leader.reported_voters, self.id);
    (void)quorum_set_add(quorum->leader.reported_voters, &self);
}

static enum kafka_error validate_upgrade(const struct quorum *quorum, int16_t level,
                                         struct err_text *text)
{
    if (level < QUORUM_KRAFT_VERSION_MIN || level > QUORUM_KRAFT_VERSION_MAX) {
        return ERR_FAIL(text, KAFKA_INVALID_UPDATE_VERSION,
                        "this version of Barnabas supports kraft.version %d to %d",
                        QUORUM_KRAFT_VERSION_MIN, QUORUM_KRAFT_VERSION_MAX);
    }
    if (level < quorum_kraft_version(quorum)) {
        return ERR_FAIL(text, KAFKA_INVALID_UPDATE_VERSION, "kraft.version cannot be downgraded");
    }
    FOR_EACH(voter, quorum->leader.reported_voters->voters, quorum->leader.reported_voters->count) {
        if (uuid_is_zero(&voter->directory_id) || voter->endpoint_count == 0) {
            return ERR_FAIL(text, KAFKA_INVALID_UPDATE_VERSION,
                            "voter %" PRId32
                            " has not reported its directory ID and listeners; check that "
                            "it is running and supports kraft.version 1",
                            voter->id);
        }
        if (level < voter->min_version || level > voter->max_version) {
            return ERR_FAIL(text, KAFKA_INVALID_UPDATE_VERSION,
                            "voter %" PRId32 " does not support the requested kraft.version",
                            voter->id);
        }
    }
    return KAFKA_NONE;
}

enum kafka_error quorum_upgrade(struct quorum *quorum, int32_t epoch, int16_t level,
                                bool validate_only, struct err_text *text)
{
    if (quorum->role != QUORUM_LEADER || quorum->election.epoch != epoch) {
        return ERR_FAIL(text, KAFKA_NOT_CONTROLLER,
                        "node %" PRId32 " is not the leader of epoch %" PRId32,
                        quorum->config.node_id, epoch);
    }
    if (level == quorum_kraft_version(quorum)) {
        return KAFKA_NONE;
    }
    ASSERT(quorum->leader.reported_voters != NULL || quorum_kraft_version(quorum) > 0);
    enum kafka_error error = validate_upgrade(quorum, level, text);
    if (error != KAFKA_NONE || validate_only) {
        return error;
    }
    int64_t offset = -1;
    env_info(quorum->env, "quorum: upgrading kraft.version from 0 to %d", level);
    return quorum_append_voters(quorum, level, quorum->leader.reported_voters, &offset)
               ? KAFKA_NONE
               : KAFKA_UNKNOWN_SERVER_ERROR;
}
