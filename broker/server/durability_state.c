/* Maintains the durability file, and tells the controller which replicas a restart left intact.
 *
 * Happy path: the broker registers -> each log directory gets a file with the broker epoch. After
 * a crash or power loss the broker reports that epoch, as after a clean shutdown, so its replicas
 * remain eligible leaders (KIP-966).
 *
 * A topic whose flush.messages is above 1 keeps syncing every write until all files list it. It
 * stays listed until the next restart, at which only its replicas lose their eligibility.
 *
 * A copy of the directory has the file too, so it only keeps a replica eligible. The replica
 * still compares its log with the others before it leads (replica/partition/leader_recovery.c). */
#include "broker/replica/statistics.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/broker_registration.h"

/* With more such topics, the files are removed. */
enum { UNSYNCED_TOPICS_MAX = 1000 };

static size_t add_topic(struct topic_id_list *list, const struct uuid *topic_id)
{
    int64_t index = FIND_INDEX(i, (int64_t)list->count, uuid_equal(&list->items[i], topic_id));
    if (index < 0 && list->count <= UNSYNCED_TOPICS_MAX) {
        *MEM_PUSH(list->items, list->count, list->capacity) = *topic_id;
    }
    return index >= 0 ? (size_t)index : list->count - 1;
}

static void write_files(struct broker *broker);

static void on_file_written(void *ctx, enum err error)
{
    struct broker *broker = ctx;
    struct durability_state *self = &broker->durability;
    ASSERT(self->waiting > 0);
    /* Other errors need no handling here, because they take the log directory offline. */
    self->write_failed |= error == ERR_NO_SPACE;
    if (--self->waiting > 0 || self->write_failed || broker->phase >= BROKER_STOPPING) {
        return;
    }
    if (self->listed_count < self->writing_count) {
        self->listed_count = self->writing_count;
        replicas_reconfigure(broker->replicas);
    }
    if (self->waiting == 0 && self->listed_count < self->unsynced.count) {
        write_files(broker);
    }
}

static void write_files(struct broker *broker)
{
    struct durability_state *self = &broker->durability;
    struct durability_file file = {
        .broker_epoch = self->unsynced.count <= UNSYNCED_TOPICS_MAX ? self->marked_epoch : -1,
        .unsynced_topics = self->unsynced.items,
        .unsynced_count = self->unsynced.count};
    if (self->waiting == 0) {
        self->write_failed = false;
        self->writing_count = self->unsynced.count;
    }
    for (int i = 0; i < broker->dir_count; i++) {
        if (!log_dir_failed(broker->dirs[i])) {
            self->waiting++;
            log_dir_write_durability(broker->dirs[i], &file, on_file_written, broker);
        }
    }
}

void durability_write_files(struct broker *broker)
{
    struct durability_state *self = &broker->durability;
    ASSERT(broker->registration.broker_epoch >= 0);
    /* With an unsynced default, a copy from before the first topic would stay eligible for all of
     * them. That is worth the risk only for a topic that asks to be synced. */
    if (self->withholds_epoch ||
        (settings_long(broker->settings->values, "log.flush.interval.messages") != 1 &&
         !self->has_synced_topic)) {
        return;
    }
    if (!self->is_marked) {
        self->listed_count = self->unsynced.count; /* No file of this run has omitted them. */
    }
    self->is_marked = true;
    self->marked_epoch = broker->registration.broker_epoch;
    write_files(broker);
}

int64_t durability_flush_messages(struct broker *broker, const struct uuid *topic_id,
                                  int64_t wanted)
{
    struct durability_state *self = &broker->durability;
    bool may_write = self->waiting == 0 && broker->phase < BROKER_STOPPING;
    if (wanted == 1) {
        enum registration_phase phase = broker->registration.phase;
        self->has_synced_topic = true;
        if (!self->is_marked && may_write &&
            (phase == REGISTRATION_FENCED || phase == REGISTRATION_LIVE)) {
            durability_write_files(broker);
        }
        return 1;
    }
    if (add_topic(&self->unsynced, topic_id) < self->listed_count || !self->is_marked) {
        return wanted;
    }
    if (may_write) {
        write_files(broker);
    }
    return 1;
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
        const struct durability_file *intact = &broker->found[i].intact;
        if (!log_dir_failed(broker->dirs[i]) &&
            (intact->broker_epoch < 0 || intact->unsynced_count > 0)) {
            log_dir_each_unopened(broker->dirs[i], note_stray, broker);
        }
    }
}

/* Returns the broker epoch that every log directory with data confirms, or -1. */
static int64_t intact_epoch(const struct broker *broker)
{
    int64_t epoch = -1;
    FOR_EACH(found, broker->found, broker->dir_count) {
        epoch = found->error == ERR_NONE ? MAX(epoch, found->intact.broker_epoch) : epoch;
    }
    return ARRAY_ALL(found, broker->found, broker->dir_count,
                     found->error != ERR_NONE || found->is_empty ||
                         found->intact.broker_epoch == epoch)
               ? epoch
               : -1;
}

void durability_describe_restart(const struct broker *broker,
                                 struct broker_registration_request *request, struct arena *arena)
{
    int64_t epoch = intact_epoch(broker);
    size_t topic_count = 0;
    FOR_EACH(found, broker->found, broker->dir_count) {
        topic_count += found->intact.unsynced_count;
    }
    request->previous_broker_epoch = topic_count == 0 ? epoch : -1;
    request->intact_broker_epoch = epoch;
    ITEMS_RESERVE(arena, request->intact_log_dirs, broker->dir_count);
    ITEMS_RESERVE(arena, request->unsynced_topics, topic_count);
    for (int i = 0; i < broker->dir_count && epoch >= 0; i++) {
        const struct log_dir_open_result *found = &broker->found[i];
        if (found->error != ERR_NONE || found->intact.broker_epoch != epoch) {
            request->previous_broker_epoch = -1;
            continue;
        }
        /* The metadata may still name this directory for a log that has moved to another. */
        if (!found->has_remnants) {
            request->intact_log_dirs.items[request->intact_log_dirs.count++] =
                *log_dir_id(broker->dirs[i]);
        }
        FOR_EACH(topic_id, found->intact.unsynced_topics, found->intact.unsynced_count) {
            request->unsynced_topics.items[request->unsynced_topics.count++] = *topic_id;
        }
    }
}
