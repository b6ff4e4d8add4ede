/* Connects the online replicas of tiered topics to the tier module (KIP-405). */
#include "broker/metadata/remote_data.h"
#include "broker/replica/replica_internal.h"

const char replica_tiering_disabled_message[] =
    "the topic is tiered, but this broker lacks remote.log.storage.system.enable=true, so it "
    "neither "
    "reads remote records nor applies retention; add the tiered storage settings and restart it";

int64_t replica_final_upload_offset(const struct replica *replica)
{
    return remote_data_final_upload_offset(replica->manager->image, &replica->key.topic_id);
}

static struct tiered_replica_state get_state(void *ctx)
{
    const struct replica *replica = ctx;
    const struct replica_manager *manager = replica->manager;
    bool has_session = env_now_ms(manager->env) < manager->isolation.expires_ms;
    return (struct tiered_replica_state){
        .settings = &replica->settings->log.topic,
        .leader_epoch = replica->leader_epoch,
        .is_leader = replica->role == REPLICA_LEADER && !replica_is_isolated(replica) &&
                     !replica_is_restoring(replica),
        .has_session = has_session,
        .high_watermark = replica->high_watermark,
        .leading_since_ms = replica->role == REPLICA_LEADER ? replica->epoch_start_ms : INT64_MAX};
}

static void advance_start(void *ctx, int64_t start_offset)
{
    struct replica *replica = ctx;
    log_advance_start(replica->log, start_offset);
    replica_clamp_high_watermark(replica);
    env_post(replica->manager->env, &replica->advance_post);
}

static void mark_changed(void *ctx)
{
    replica_mark_changed(ctx);
}

bool tiering_is_wanted(const struct replica *replica)
{
    return replica->settings->log.tiered || replica->settings->log.backup_target_ms > 0;
}

void tiering_update(struct replica *replica)
{
    static const struct tiered_replica_ops ops = {get_state, advance_start, mark_changed};
    struct tier *tier = replica->manager->config.tier;
    bool is_tiered = replica->state == REPLICA_ONLINE && replica->settings->log.tiered;
    bool is_wanted = replica->state == REPLICA_ONLINE && tiering_is_wanted(replica);
    if (replica->remote != NULL && (!is_wanted || is_tiered != (replica->tiered != NULL))) {
        tiered_partition_detach(replica->remote);
        replica->remote = NULL;
        replica_mark_changed(replica);
    }
    if (tier == NULL) {
        if (is_tiered) {
            replica_log_line(replica, LOGGER_WARN, "%s-%d: %s", replica->topic,
                             replica->key.partition, replica_tiering_disabled_message);
        }
    } else if (replica->remote != NULL) {
        tiered_partition_wake(replica->remote);
        replica_mark_changed(replica);
    } else if (is_wanted) {
        replica->remote =
            tiered_partition_attach(tier, replica->topic, &replica->key.topic_id,
                                    replica->key.partition, replica->log, &ops, replica);
    }
    replica->tiered = is_tiered ? replica->remote : NULL;
}

struct tiered_partition *replica_tiered(const struct replica *replica)
{
    return replica->tiered;
}

struct tiered_partition *replica_remote(const struct replica *replica)
{
    return replica->remote;
}

const struct log_config *replica_log_config(const struct replica *replica)
{
    return &replica->settings->log;
}
