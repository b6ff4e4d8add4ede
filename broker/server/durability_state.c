/* Maintains the durability marker, which records that a crash cannot lose acknowledged records.
 *
 * Happy path: the broker registers -> all of its topics have flush.messages=1 -> each log directory
 * gets a marker with the broker epoch. After a crash or power loss the broker reports that epoch,
 * as after a clean shutdown, so its replicas remain eligible leaders (KIP-966).
 *
 * A copy of the directory has the marker too, so it only keeps a replica eligible. The replica
 * still compares its log with the others before it leads (replica/leader_recovery.c).
 *
 * If a topic is configured to sync less often, the markers are removed until the next restart. That
 * topic keeps syncing every write until the removal is durable. */
#include "broker/replica/statistics.h"
#include "broker/server/server_internal.h"

static void on_marker_removed(void *ctx, enum err error)
{
    struct broker *broker = ctx;
    struct durability_state *self = &broker->durability;
    ASSERT(self->waiting > 0);
    /* If a full disk prevented the removal of the durability marker file, the broker must keep
     * fsyncing every write. Other errors need no handling here, because they take the log directory
     * offline. */
    self->removal_failed = self->removal_failed || error == ERR_NO_SPACE;
    if (--self->waiting > 0 || self->removal_failed || broker->phase >= BROKER_STOPPING) {
        return;
    }
    self->marked = false;
    replicas_reconfigure(broker->replicas);
}

static void remove_markers(struct broker *broker)
{
    struct durability_state *self = &broker->durability;
    self->removal_failed = false;
    for (int i = 0; i < broker->dir_count; i++) {
        if (!log_dir_failed(broker->dirs[i])) {
            self->waiting++;
            log_dir_unmark_synced(broker->dirs[i], on_marker_removed, broker);
        }
    }
}

int64_t durability_flush_messages(struct broker *broker, int64_t wanted)
{
    struct durability_state *self = &broker->durability;
    if (wanted == 1) {
        return 1;
    }
    self->allows_unsynced = true;
    if (self->marked && self->waiting == 0 && broker->phase < BROKER_STOPPING) {
        remove_markers(broker);
    }
    return self->marked ? 1 : wanted;
}

static void note_stray(void *ctx, const char *topic, int32_t partition UNUSED,
                       const struct uuid *topic_id)
{
    struct broker *broker = ctx;
    broker->durability.withholds_epoch |=
        strcmp(topic, QUORUM_TOPIC) != 0 && image_topic_by_id(broker->image, topic_id) == NULL;
}

void durability_check_strays(struct broker *broker)
{
    for (int i = 0; i < broker->dir_count && replicas_count(broker->replicas) == 0; i++) {
        if (!log_dir_failed(broker->dirs[i]) && broker->found[i].intact_broker_epoch < 0) {
            log_dir_each_unopened(broker->dirs[i], note_stray, broker);
        }
    }
}

void durability_write_markers(struct broker *broker)
{
    struct durability_state *self = &broker->durability;
    ASSERT(broker->registration.broker_epoch >= 0);
    /* With such a default, the first topic removes the marker, but an earlier backup would keep it.
     */
    if (self->allows_unsynced || self->withholds_epoch ||
        settings_long(broker->settings->values, "log.flush.interval.messages") != 1) {
        return;
    }
    self->marked = true;
    for (int i = 0; i < broker->dir_count; i++) {
        if (!log_dir_failed(broker->dirs[i])) {
            log_dir_mark_synced(broker->dirs[i], broker->registration.broker_epoch);
        }
    }
}
