/* The table of tiered partitions, and the operations on one that every other file may use. */
#include "broker/log/log.h"
#include "broker/tier/tier_internal.h"

_Static_assert(sizeof(struct tiered_key) == sizeof(struct uuid) + sizeof(int32_t),
               "a hash key must have no padding");

struct tiered_partition *tier_find_partition(const struct tier *tier, const struct uuid *topic_id,
                                             int32_t partition)
{
    struct tiered_key key = {*topic_id, partition};
    return HASH_GET(tier->by_key, &key, sizeof key);
}

static void on_timer(struct env_timer *timer)
{
    tiered_partition_wake(CONTAINER_OF(timer, struct tiered_partition, timer));
}

struct tiered_partition *tier_get_partition(struct tier *tier, const char *topic,
                                            const struct uuid *topic_id, int32_t partition)
{
    struct tiered_partition *tiered = tier_find_partition(tier, topic_id, partition);
    if (tiered == NULL) {
        tiered = mem_zalloc(sizeof *tiered);
        tiered->key = (struct tiered_key){*topic_id, partition};
        tiered->tier = tier;
        tiered->remote = remote_log_open(tier->metadata, topic, topic_id, partition);
        tiered->timer.fire = on_timer;
        list_init(&tiered->review_node);
        HASH_ADD(hh, tier->by_key, key, sizeof tiered->key, tiered);
    }
    return tiered;
}

const char *tiered_partition_topic(const struct tiered_partition *partition)
{
    const struct image_topic *topic =
        image_topic_by_id(partition->tier->config.image, &partition->key.topic_id);
    return topic != NULL ? topic->name : partition->remote->topic;
}

void tiered_partition_set_mode(struct tiered_partition *partition, enum tier_mode mode)
{
    ASSERT(tier_mode_may_change(partition->mode, mode));
    ASSERT(tier_mode_has_replica(mode) == (partition->log != NULL));
    partition->mode = mode;
    if (tier_mode_has_replica(mode) && mode != TIER_MODE_ATTACHED) {
        partition->reviewed_mode = mode;
    }
}

void tiered_partition_wake(struct tiered_partition *partition)
{
    struct tier *tier = partition->tier;
    if (!tier->is_stopping && list_empty(&partition->review_node)) {
        list_push(&tier->reviews, &partition->review_node);
        env_post(tier->env, &tier->review_post);
    }
}

void tiered_partition_wake_at(struct tiered_partition *partition, int64_t due_ms)
{
    if (!env_timer_armed(&partition->timer) || due_ms < partition->timer_due_ms) {
        partition->timer_due_ms = due_ms;
        env_timer_set(partition->tier->env, &partition->timer, due_ms);
    }
}

void tiered_partition_fail(struct tiered_partition *partition, struct backoff *backoff,
                           const struct err_text *text)
{
    struct tier *tier = partition->tier;
    if (tier->is_stopping) {
        return;
    }
    bool is_first = logger_limit_is_first(&tier->failure_warning, env_now_ms(tier->env),
                                          TIER_WARNING_INTERVAL_MS);
    tier_log_line(partition, is_first ? LOGGER_WARN : LOGGER_DEBUG, "%s; retrying", text->text);
    tier_back_off(tier, backoff, text->text);
    if (partition->log != NULL) {
        partition->ops->status_changed(partition->replica);
    }
    tiered_partition_wake(partition);
}

struct remote_lineage tier_lineage(const struct tiered_partition *partition)
{
    return (struct remote_lineage){log_leader_epochs(partition->log), log_end(partition->log)};
}

bool tiered_partition_leads(const struct tiered_partition *partition)
{
    if (partition->log == NULL || !remote_log_is_loaded(partition->remote)) {
        return false;
    }
    struct tiered_replica_state state = partition->ops->state(partition->replica);
    return state.is_leader && state.leader_epoch == partition->synced_epoch;
}

bool tiered_partition_may_delete(const struct tiered_partition *partition)
{
    return tiered_partition_leads(partition) &&
           partition->ops->state(partition->replica).has_session;
}

bool tiered_partition_is_discarding(const struct tiered_partition *partition)
{
    return env_now_ms(partition->tier->env) < partition->discard.until_ms;
}

struct remote_location tier_locate(const struct remote_log *log,
                                   const struct remote_segment *segment)
{
    struct remote_location location = {.topic = log->topic,
                                       .topic_id = log->topic_id,
                                       .partition = log->partition,
                                       .may_borrow = log->may_borrow,
                                       .segment_id = segment->id,
                                       .start_offset = segment->start_offset};
    if (segment->custom_metadata.size > 0) {
        location.custom_metadata.data = segment->custom_metadata.data;
        location.custom_metadata.size = (size_t)segment->custom_metadata.size;
    }
    return location;
}
