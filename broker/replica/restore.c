/* Connects the leaders of restored topics to broker/tier/restore. */
#include "broker/metadata/restores.h"
#include "broker/replica/follower_tracking.h"
#include "broker/replica/leader_recovery.h"
#include "broker/tier/restore/restore.h"

static void on_restored_log_changed(void *ctx, bool is_complete)
{
    struct replica *replica = ctx;
    replica->high_watermark = MAX(replica->high_watermark, log_local_start(replica->log));
    replica_clamp_high_watermark(replica);
    replica_mark_changed(replica);
    if (is_complete) {
        replica->is_loading = false;
        replica_begin_leading(replica);
    }
}

/* The high watermark proves nothing here, because it starts after the borrowed segments. */
static bool is_restored_log_replicated(void *ctx)
{
    const struct replica *replica = ctx;
    return replica->leading && replica->isr.count >= replica_min_isr(replica) &&
           followers_min_end(replica) >= log_assigned_end(replica->log);
}

static void on_restored_topic_opened(void *ctx)
{
    tiering_update(ctx);
}

bool replica_is_restoring(const struct replica *replica)
{
    return replica->restore != NULL &&
           restores_is_pending(replica->manager->image, &replica->key.topic_id);
}

bool replica_start_restore(struct replica *replica)
{
    const struct replica_manager *manager = replica->manager;
    struct restore_target target = {replica->key.topic_id,
                                    replica->key.partition,
                                    replica->leader_epoch,
                                    replica->log,
                                    replica,
                                    on_restored_log_changed,
                                    is_restored_log_replicated,
                                    on_restored_topic_opened};
    if (manager->config.tier != NULL && replica->restore == NULL) {
        replica->restore =
            partition_restore_start(manager->config.tier, &target, &replica->is_loading);
    } else if (manager->config.tier == NULL &&
               restores_is_pending(manager->image, &target.topic_id)) {
        replica->is_loading = true;
        replica_log_line(replica, LOGGER_ERROR,
                         "%s-%d cannot be restored, because this broker lacks "
                         "remote.log.storage.system.enable=true; add the tiered storage settings",
                         replica->topic, target.partition);
    }
    if (replica->is_loading) {
        leader_recovery_end(replica); /* The object store has what a late replica could offer. */
    }
    return replica->is_loading;
}

void replica_stop_restore(struct replica *replica)
{
    partition_restore_stop(replica->restore);
    replica->restore = NULL;
    replica->is_loading = false;
}
