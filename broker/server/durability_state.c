/* What a crash of this broker may cost: nothing, where all it acknowledges is synced before.
 *
 * Happy path: registered -> every topic we hold has flush.messages 1 -> each log directory is
 * marked with our broker epoch -> killed, or without power, the next life tells the controller that
 * epoch, as it does after a clean stop, and what we hold stays eligible to lead (KIP-966).
 *
 * What ends it: a topic that is to be synced less often. It goes on being synced at once until the
 * marks are off the disk; from then on this life is one that may lose something. */
#include "broker/server/server_internal.h"
#include "common/base/assert.h"

static void on_unmarked(void *ctx, enum err error)
{
    struct broker *broker = ctx;
    struct synced *self = &broker->synced;
    ASSERT(self->waiting > 0);
    self->marked_still = self->marked_still || error == ERR_NO_SPACE; /* else it has failed */
    if (--self->waiting > 0 || self->marked_still || broker->phase >= BROKER_STOPPING) {
        return;
    }
    self->marked = false;
    replicas_reconfigure(broker->replicas);
}

static void unmark(struct broker *broker)
{
    struct synced *self = &broker->synced;
    self->marked_still = false;
    for (int i = 0; i < broker->dir_count; i++) {
        if (!log_dir_failed(broker->dirs[i])) {
            self->waiting++;
            log_dir_unmark_synced(broker->dirs[i], on_unmarked, broker);
        }
    }
}

int64_t node_flush_messages(struct broker *broker, int64_t wanted)
{
    struct synced *self = &broker->synced;
    if (wanted == 1) {
        return 1;
    }
    self->broken = true;
    if (self->marked && self->waiting == 0 && broker->phase < BROKER_STOPPING) {
        unmark(broker);
    }
    return self->marked ? 1 : wanted;
}

void node_synced_begin(struct broker *broker)
{
    struct synced *self = &broker->synced;
    ASSERT(broker->registration.broker_epoch >= 0);
    if (self->broken) {
        return;
    }
    self->marked = true;
    for (int i = 0; i < broker->dir_count; i++) {
        if (!log_dir_failed(broker->dirs[i])) {
            log_dir_mark_synced(broker->dirs[i], broker->registration.broker_epoch);
        }
    }
}
