#include "broker/history/metadata_events.h"

#include "broker/history/summary.h"
#include "broker/metadata/partitions_by_broker.h"
#include "common/base/hash.h"

struct pending_event {
    UT_hash_handle hh;
    struct pending_key {
        enum history_kind kind;
        int32_t node_id;
    } key;
    struct event_summary summary;
};

struct metadata_events {
    struct image_observer observer;
    struct node_history *history;
    const bool *has_caught_up;
    struct uuid incarnation_id;
    int64_t earlier_broker_epoch;
    struct pending_event *pending; /* Those of the current batch. */
    char lagging_topic[256];       /* Where the last search found a replica outside the ISR. */
};

/* The text is "broker N VERB", and with a suffix "broker N VERB COUNT partitionsSUFFIX". */
static const struct {
    const char *verb;
    const char *suffix;
} texts[HISTORY_KINDS] = {
    [HISTORY_BROKER_SHUTTING_DOWN] = {"began a controlled shutdown", NULL},
    [HISTORY_BROKER_FENCED] = {"was fenced", NULL},
    [HISTORY_BROKER_UNFENCED] = {"was unfenced", NULL},
    [HISTORY_LEADERS_MOVED] = {"was replaced as the leader of", ""},
    [HISTORY_PARTITIONS_OFFLINE] = {"left", " without a leader"},
    [HISTORY_PARTITIONS_ONLINE] = {"became the leader of", " that had none"},
    [HISTORY_ISR_SHRANK] = {"left the ISR of", ""},
    [HISTORY_ISR_EXPANDED] = {"joined the ISR of", ""},
    [HISTORY_IN_SYNC] = {"is in sync again", NULL},
    [HISTORY_REPLICAS_REPLACED] = {"had all its out-of-sync replicas reassigned", NULL},
    [HISTORY_UNCLEAN_ELECTION] = {"won an unclean election of",
                                  "; acknowledged records may be lost"}};

static void note(struct image_observer *observer, enum history_kind kind, int32_t node_id,
                 const char *topic, int32_t partition)
{
    struct metadata_events *self = CONTAINER_OF(observer, struct metadata_events, observer);
    struct pending_key key = {kind, node_id};
    struct pending_event *pending = HASH_GET(self->pending, &key, sizeof key);
    if (pending == NULL) {
        pending = MEM_NEW(struct pending_event, .key = key);
        HASH_ADD(hh, self->pending, key, sizeof key, pending);
    }
    event_summary_add(&pending->summary, topic, partition, 1);
}

static void note_registration(struct image_observer *observer, const struct image_broker *broker)
{
    struct metadata_events *self = CONTAINER_OF(observer, struct metadata_events, observer);
    if (broker != NULL && broker->id == self->history->node_id &&
        !uuid_equal(&broker->incarnation_id, &self->incarnation_id)) {
        self->earlier_broker_epoch = MAX(self->earlier_broker_epoch, broker->epoch);
    }
}

int64_t metadata_events_earlier_broker_epoch(struct image_observer *observer)
{
    return CONTAINER_OF(observer, struct metadata_events, observer)->earlier_broker_epoch;
}

static void on_broker(struct image_observer *observer, const struct image_broker *before,
                      const struct image_broker *after)
{
    note_registration(observer, before);
    if (before->fenced != after->fenced) {
        note(observer, after->fenced ? HISTORY_BROKER_FENCED : HISTORY_BROKER_UNFENCED, after->id,
             NULL, -1);
    } else if (!before->in_controlled_shutdown && after->in_controlled_shutdown) {
        note(observer, HISTORY_BROKER_SHUTTING_DOWN, after->id, NULL, -1);
    }
}

/* This includes the election of a last known leader that may have lost records (KIP-966). */
static bool is_unclean_election(const struct image_partition *before,
                                const struct image_partition *after)
{
    return after->clean_since_epoch != before->clean_since_epoch ||
           (after->leader >= 0 && after->recovery == IMAGE_RECOVERING &&
            !ids_contain(before->isr, after->leader) && !ids_contain(before->elr, after->leader));
}

static bool is_out_of_sync(const struct image_partition *partition, int32_t id)
{
    return partition->isr.count < partition->replicas.count &&
           ids_contain(partition->replicas, id) && !ids_contain(partition->isr, id) &&
           !ids_contain(partition->adding, id);
}

static void on_partition(struct image_observer *observer, const char *topic,
                         const struct image_partition *before, const struct image_partition *after)
{
    int32_t index = after->partition;
    if (is_unclean_election(before, after)) {
        note(observer, HISTORY_UNCLEAN_ELECTION,
             after->leader >= 0 ? after->leader : after->isr.ids[0], topic, index);
    }
    if (before->leader < 0 && after->leader >= 0) {
        note(observer, HISTORY_PARTITIONS_ONLINE, after->leader, topic, index);
    } else if (before->leader != after->leader) {
        note(observer, after->leader < 0 ? HISTORY_PARTITIONS_OFFLINE : HISTORY_LEADERS_MOVED,
             before->leader, topic, index);
    }
    FOR_EACH(id, after->replicas.ids, after->replicas.count) {
        bool is_member = ids_contain(after->isr, *id);
        /* The new replica of a reassignment has never been out of sync. */
        if (is_member != ids_contain(before->isr, *id) && !ids_contain(before->adding, *id)) {
            note(observer, is_member ? HISTORY_ISR_EXPANDED : HISTORY_ISR_SHRANK, *id, topic,
                 index);
        }
    }
    FOR_EACH(id, before->replicas.ids, before->replicas.count) {
        if (is_out_of_sync(before, *id) && !ids_contain(after->replicas, *id)) {
            note(observer, HISTORY_REPLICAS_REPLACED, *id, NULL, -1);
        }
    }
}

static bool lags_from(struct metadata_events *self, const struct image *image, int32_t id,
                      const char *first_topic)
{
    FOR_EACH_TOPIC_FROM(topic, image, first_topic) {
        if (ARRAY_ANY(p, topic->partitions, topic->partition_count,
                      *p != NULL && is_out_of_sync(*p, id))) {
            snprintf(self->lagging_topic, sizeof self->lagging_topic, "%s", topic->name);
            return true;
        }
    }
    return false;
}

/* The search resumes, so that a broker's return does not scan all topics per batch. */
static bool lags(struct metadata_events *self, const struct image *image, int32_t id)
{
    return lags_from(self, image, id, self->lagging_topic) || lags_from(self, image, id, "");
}

/* Returns true if the image is newer than this process's registration. A broker with a new disk can
 * win an unclean election before it has caught up. If the other brokers are down, only it can
 * report the loss, and no operator can have acknowledged that yet. */
static bool is_registered(const struct metadata_events *self, const struct image *image)
{
    const struct image_broker *broker = image_broker(image, self->history->node_id);
    return broker != NULL && uuid_equal(&broker->incarnation_id, &self->incarnation_id);
}

static void record(struct metadata_events *self, struct pending_event *pending,
                   const struct image *image)
{
    struct node_history *history = self->history;
    struct pending_key key = pending->key;
    struct history_stored_event *event = event_summary_finish(&pending->summary);
    LOCAL_BYTES(text);
    bytes_printf(&text, "broker %d %s", key.node_id, texts[key.kind].verb);
    if (texts[key.kind].suffix != NULL) {
        bytes_printf(&text, " %" PRId64 " partition%s%s", event->count,
                     event->count == 1 ? "" : "s", texts[key.kind].suffix);
        event->object_type = HISTORY_OBJECT_TOPIC;
    }
    event->time_ms = image_timestamp_ms(image);
    event->kind = (int16_t)key.kind;
    event->source = (int32_t)key.kind;
    event->key = image_offset(image);
    event->node_id = key.node_id;
    event->text = wire_str((const char *)text.data);
    /* A broker that was down does not repeat what the operator has acknowledged on the others. */
    bool is_witness =
        *self->has_caught_up ||
        (key.node_id == history->node_id && (history->is_continued || is_registered(self, image)));
    node_history_add(history, event, key.kind == HISTORY_UNCLEAN_ELECTION && is_witness);
}

static void discard_pending(struct metadata_events *self)
{
    HASH_FOREACH(pending, self->pending) {
        HASH_DEL(self->pending, pending);
        event_summary_clear(&pending->summary);
        mem_free(pending);
    }
}

/* A node that returns adds the changes that it has missed, with their original times, unless it has
 * to load a snapshot. */
static bool is_new(const struct metadata_events *self, const struct image *image)
{
    const struct history_stored_state *state = &self->history->state;
    bool is_later = image_epoch(image) != state->metadata_epoch
                        ? image_epoch(image) > state->metadata_epoch
                        : image_offset(image) > state->metadata_offset;
    /* The epochs and offsets begin again after the loss of the cluster's metadata. */
    return is_later ||
           (*self->has_caught_up && image_timestamp_ms(image) >= self->history->started_ms);
}

static void on_batch_end(struct image_observer *observer, const struct image *image)
{
    struct metadata_events *self = CONTAINER_OF(observer, struct metadata_events, observer);
    if (is_new(self, image)) {
        self->history->state.metadata_offset = image_offset(image);
        self->history->state.metadata_epoch = image_epoch(image);
        HASH_FOREACH(pending, self->pending) {
            int32_t id = pending->key.node_id;
            if (pending->key.kind == HISTORY_ISR_EXPANDED && !lags(self, image, id)) {
                note(observer, HISTORY_IN_SYNC, id, NULL, -1);
            }
        }
        HASH_FOREACH(pending, self->pending) {
            if (pending->key.kind != HISTORY_REPLICAS_REPLACED ||
                !lags(self, image, pending->key.node_id)) {
                record(self, pending, image);
            }
        }
    }
    discard_pending(self);
}

void metadata_events_on_snapshot(struct image_observer *observer, const struct image *image)
{
    int32_t id = CONTAINER_OF(observer, struct metadata_events, observer)->history->node_id;
    note_registration(observer, image_broker(image, id));
    FOR_EACH_IN_SET(scan, image, IMAGE_IN_ISR, id) {
        if (scan.partition->recovery == IMAGE_RECOVERING) {
            note(observer, HISTORY_UNCLEAN_ELECTION, id, scan.topic->name,
                 scan.partition->partition);
        }
    }
    on_batch_end(observer, image);
}

struct image_observer *metadata_events_new(struct node_history *history, const bool *has_caught_up,
                                           struct uuid incarnation_id)
{
    struct metadata_events *self =
        MEM_NEW(struct metadata_events, .history = history, .has_caught_up = has_caught_up,
                .incarnation_id = incarnation_id, .earlier_broker_epoch = -1);
    self->observer = (struct image_observer){on_partition, on_broker, on_batch_end};
    return &self->observer;
}

void metadata_events_free(struct image_observer *observer)
{
    if (observer != NULL) {
        struct metadata_events *self = CONTAINER_OF(observer, struct metadata_events, observer);
        discard_pending(self);
        mem_free(self);
    }
}
