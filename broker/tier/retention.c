/* Decides where a tiered log starts, and which remote segments are obsolete.
 *
 * Happy path: retention.ms and retention.bytes advance the leader's log start offset past whole
 * remote segments. A segment below that offset is obsolete, as is every segment of a topic that was
 * deleted or is no longer tiered (an orphan).
 *
 * Failure modes:
 * - A predecessor has deleted segments above this leader's log start offset, which moves past them.
 *   That needs a record of the deletion. A gap alone proves nothing, and reads of it fail.
 * - Segments of another lineage remain until they expire or the log start offset passes them, as in
 *   Kafka, because another unclean election may need them. A leader never judges later epochs.
 * - An unfinished copy may still be running on a replaced leader. It is deleted once that broker
 *   must have noticed, and other segments hold its records: if it finished just before the
 * deletion, replicas could otherwise rely on it.
 * - The last leader of an orphan may be down. The leader of its metadata partition also acts.
 *
 * Source: KIP-405, KIP-950; Kafka's RLMExpirationTask. */
#include "broker/log/log.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/internal_topics.h"
#include "broker/tier/backup.h"

/* How long a fenced broker is assumed to be paused, and able to continue an upload. */
enum { PAUSE_MAX_MS = 600000, RECOVERY_WARNING_INTERVAL_MS = 3600000 };

/* Returns the offset after the segment's last record in the replica's lineage, or -1 if the segment
 * has none at or above the log start offset. Where the log has lost its leader epochs, all segments
 * count. */
static int64_t useful_end(const struct tiered_partition *partition,
                          const struct remote_segment *segment)
{
    struct remote_lineage lineage = tier_lineage(partition);
    int64_t known_from =
        lineage.epochs->count > 0 ? lineage.epochs->entries[0].start_offset : lineage.end_offset;
    int64_t end = segment->end_offset < known_from ? segment->end_offset + 1
                                                   : remote_segment_valid_end(segment, lineage);
    return end > segment->start_offset && end > log_start(partition->log) ? end : -1;
}

/* Visits the finished segments that each add records to the replica's log, in offset order. */
struct segment_walk {
    const struct tiered_partition *partition;
    size_t next;
    const struct remote_segment *segment;
    int64_t end; /* The useful_end() of `segment`; -1 before the first. */
    /* Its size, or 0 if it overlaps the previous one, so that no record counts twice. */
    int64_t counted_bytes;
};

static bool walk_next(struct segment_walk *walk)
{
    const struct remote_log *remote = walk->partition->remote;
    while (walk->next < remote->segment_count) {
        const struct remote_segment *segment = remote->segments[walk->next++];
        int64_t end =
            segment->state == REMOTE_COPY_FINISHED ? useful_end(walk->partition, segment) : -1;
        if (end > walk->end) {
            bool is_whole = segment->start_offset >= walk->end && end > segment->end_offset;
            walk->counted_bytes = is_whole ? segment->size_bytes : 0;
            walk->segment = segment;
            walk->end = end;
            return true;
        }
    }
    return false;
}

void retention_summarize(struct tiered_partition *partition)
{
    struct remote_summary *summary = &partition->summary;
    struct segment_walk walk = {.partition = partition, .end = -1};
    summary->bytes = 0;
    summary->segments = 0;
    while (walk_next(&walk)) {
        summary->bytes += walk.segment->size_bytes;
        summary->segments++;
    }
    summary->end_offset = walk.end;
    summary->covered_end = remote_log_covered_end(partition->remote, tier_lineage(partition),
                                                  log_local_start(partition->log));
}

/* Returns the offset after the records that are known to have been deleted from remote storage.
 *
 * A gap between stored records is an error that an operator must look into, unless disabling can
 * explain it: a replica that was down at the time lacks the records between its own local log and
 * the leader's. */
static int64_t end_of_deleted_records(const struct tiered_partition *partition)
{
    bool skips_gaps = log_configuration(partition->log)->remote_delete_on_disable;
    int64_t deleted_end = remote_log_deleted_end(partition->remote, tier_lineage(partition));
    int64_t local_start = log_local_start(partition->log);
    int64_t result = 0;
    int64_t stored_end = -1;
    struct segment_walk walk = {.partition = partition, .end = -1};
    for (bool is_remote = true; is_remote; stored_end = walk.end) {
        is_remote = walk_next(&walk) && walk.segment->start_offset < local_start;
        int64_t gap_end = is_remote ? walk.segment->start_offset : local_start;
        if (stored_end < 0) {
            result = gap_end < deleted_end ? gap_end : deleted_end;
        } else if (skips_gaps && gap_end > stored_end && gap_end <= deleted_end) {
            result = gap_end;
        }
        skips_gaps &= !is_remote || walk.segment->is_recorded;
    }
    return result;
}

static bool has_expired(const struct tiered_partition *partition,
                        const struct remote_segment *segment)
{
    const struct log_config *config = log_configuration(partition->log);
    int64_t now_ms = env_expiry_ms(partition->tier->env);
    return config->cleanup_delete && config->retention_ms >= 0 && config->retention_ms < now_ms &&
           segment->max_timestamp_ms < now_ms - config->retention_ms;
}

/* Returns by how much the remote and the local segments together exceed retention.bytes. */
static int64_t excess_bytes(const struct tiered_partition *partition)
{
    const struct log_config *config = log_configuration(partition->log);
    if (!config->cleanup_delete || config->retention_bytes < 0) {
        return 0;
    }
    int64_t bytes = 0;
    struct segment_walk walk = {.partition = partition, .end = -1};
    while (walk_next(&walk)) {
        bytes += walk.counted_bytes;
    }
    struct log_segment_info local;
    if (log_describe_segment(partition->log, walk.end, &local)) {
        bytes += local.later_bytes + (local.base_offset >= walk.end ? local.bytes : 0);
    }
    return bytes - config->retention_bytes;
}

void tiered_partition_skip_deleted(struct tiered_partition *partition)
{
    if (partition->is_synced && remote_log_is_loaded(partition->remote)) {
        partition->ops->advance_start(partition->replica, end_of_deleted_records(partition));
    }
}

int64_t retention_start_offset(const struct tiered_partition *partition)
{
    int64_t start = log_start(partition->log);
    int64_t deleted_end = end_of_deleted_records(partition);
    if (deleted_end > start) {
        tier_log_line(partition, LOGGER_INFO,
                      "offsets %lld to %lld have been deleted, so the log starts after them",
                      (long long)start, (long long)deleted_end - 1);
        start = deleted_end;
    }
    int64_t unexpired = start;
    int64_t high_watermark = partition->ops->state(partition->replica).high_watermark;
    int64_t local_start = log_local_start(partition->log);
    int64_t excess = excess_bytes(partition);
    struct segment_walk walk = {.partition = partition, .end = -1};
    while (walk_next(&walk) && walk.end <= high_watermark) {
        bool skips_local_records =
            walk.segment->start_offset > unexpired && walk.segment->start_offset > local_start;
        bool exceeds_size = excess > 0 && excess >= walk.counted_bytes;
        if (skips_local_records || !(exceeds_size || has_expired(partition, walk.segment))) {
            break;
        }
        excess -= walk.counted_bytes;
        unexpired = walk.end > unexpired ? walk.end : unexpired;
    }
    /* Expired records need no copy, so an outage of the store does not keep them (KAFKA-19952). */
    if (unexpired >= local_start) {
        unexpired = MAX(unexpired, log_expired_end(partition->log, high_watermark));
    }
    if (unexpired > start) {
        tier_log_line(partition, LOGGER_INFO,
                      "retention advances the log start offset from %lld to %lld", (long long)start,
                      (long long)unexpired);
    }
    return unexpired;
}

bool retention_config_equals(const struct tier *tier, const char *name, const char *text,
                             bool wanted)
{
    const struct setting_def *def = settings_table_find(tier->config.settings->topic_table, name);
    struct setting_value value;
    return setting_parse(def, text != NULL ? text : "false", &value, NULL) == ERR_NONE &&
           value.flag == wanted;
}

bool retention_is_backed_up(const struct tier *tier, const struct image_configs *configs)
{
    const char *name = "remote.storage.enable";
    const char *target = image_configs_value(configs, "remote.backup.target.ms");
    return (target != NULL && strtoll(target, NULL, 10) > 0) ||
           !retention_config_equals(tier, name, image_configs_value(configs, name), false);
}

bool retention_is_orphan_in(const struct tier *tier, const struct image *image,
                            const struct uuid *topic_id)
{
    const struct image_topic *topic = image_topic_by_id(image, topic_id);
    if (topic == NULL) {
        return !held_topic_exists(image, topic_id);
    }
    const char *name = "remote.log.delete.on.disable";
    const struct image_configs *configs = image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name);
    return !retention_is_backed_up(tier, configs) &&
           retention_config_equals(tier, name, image_configs_value(configs, name), true);
}

bool retention_is_orphan(const struct tier *tier, const struct remote_log *log)
{
    return retention_is_orphan_in(tier, tier->config.image, &log->topic_id);
}

bool retention_owns_orphan(const struct tiered_partition *partition)
{
    struct tier *tier = partition->tier;
    const struct remote_log *remote = partition->remote;
    if (partition->log != NULL || remote->segment_count == 0 || !remote_log_is_loaded(remote) ||
        !(partition->was_leader || remote_log_leads_metadata(remote)) ||
        !retention_is_orphan(tier, remote)) {
        return false;
    }
    /* Controllers that were formatted again have lost the metadata topic together with this one. */
    if (tier_mode_saw_removal(partition->mode) ||
        (remote_log_is_complete(remote) && !tier->config.was_quorum_recovered(tier->config.ctx))) {
        return true;
    }
    if (logger_limit_is_first(&tier->recovery_warning, env_now_ms(tier->env),
                              RECOVERY_WARNING_INTERVAL_MS)) {
        tier_log_line(
            partition, LOGGER_WARN,
            "topic id %s has %zu remote segments, but no tiered topic has that id. They "
            "are kept, because the metadata quorum was once recovered or " REMOTE_LOG_METADATA_TOPIC
            " has lost records. If the topic was deleted, delete its objects by hand",
            UUID_TEXT(&remote->topic_id), remote->segment_count);
    }
    return false;
}

static const struct unfinished_copy *find_unfinished(const struct tiered_partition *partition,
                                                     const struct uuid *id)
{
    return ARRAY_FIND(item, partition->unfinished, partition->unfinished_count,
                      uuid_equal(&item->id, id));
}

/* A broker that is not fenced learns of a leader change within moments, and ends its upload. */
static bool may_be_paused(const struct tier *tier, const struct remote_segment *segment)
{
    const struct image_broker *uploader = image_broker(tier->config.image, segment->broker_id);
    return uploader != NULL && uploader->fenced &&
           segment->event_timestamp_ms > env_expiry_ms(tier->env) - PAUSE_MAX_MS &&
           segment->event_timestamp_ms < env_latest_ms(tier->env) + PAUSE_MAX_MS;
}

/* Another broker may be copying records again because it has found their segments damaged. Its copy
 * is not redundant until this broker has read those. */
static void suspect_other_copies(const struct tiered_partition *partition,
                                 const struct remote_segment *copy)
{
    const struct remote_log *remote = partition->remote;
    for (size_t i = 0;
         i < remote->segment_count && remote->segments[i]->start_offset <= copy->end_offset; i++) {
        const struct remote_segment *segment = remote->segments[i];
        if (segment->state == REMOTE_COPY_FINISHED && segment->presence == REMOTE_PRESENT &&
            segment->end_offset >= copy->start_offset) {
            remote_log_set_presence(remote, &segment->id, REMOTE_SUSPECT);
        }
    }
}

void retention_track_unfinished(struct tiered_partition *partition)
{
    const struct remote_log *remote = partition->remote;
    int64_t now_ms = env_now_ms(partition->tier->env);
    struct unfinished_copy found[TIER_BATCH_SEGMENTS];
    size_t count = 0;
    for (size_t i = 0; i < remote->segment_count && count < TIER_BATCH_SEGMENTS; i++) {
        const struct remote_segment *segment = remote->segments[i];
        if (segment->state == REMOTE_COPY_STARTED && !copy_is_running(partition, &segment->id) &&
            !may_be_paused(partition->tier, segment)) {
            const struct unfinished_copy *known = find_unfinished(partition, &segment->id);
            if (known == NULL && segment->broker_id != partition->tier->config.settings->node_id) {
                suspect_other_copies(partition, segment);
            }
            found[count++] = known != NULL ? *known : (struct unfinished_copy){segment->id, now_ms};
        }
    }
    mem_free(partition->unfinished);
    partition->unfinished = count > 0 ? mem_dup(found, count * sizeof found[0]) : NULL;
    partition->unfinished_count = count;
}

bool retention_is_obsolete(const struct tiered_partition *partition,
                           const struct remote_segment *segment)
{
    if (segment->state == REMOTE_DELETE_STARTED) {
        return true;
    }
    bool may_still_finish = true;
    if (segment->state == REMOTE_COPY_STARTED) {
        const struct unfinished_copy *copy = find_unfinished(partition, &segment->id);

        if (copy == NULL || env_now_ms(partition->tier->env) - copy->since_ms < TIER_TRANSIT_MS) {
            return false;
        }
        /* A COPY_SEGMENT_FINISHED whose write timed out may yet be committed, and local retention
         * would then act on it. Only the commit of a later record rules that out. */
        may_still_finish = segment->broker_id != partition->tier->config.settings->node_id ||
                           partition->committed_write_ms - copy->since_ms < TIER_TRANSIT_MS;
    }
    if (partition->log == NULL) {
        return true;
    }
    if (segment->epochs[segment->epoch_count - 1].epoch > partition->synced_epoch) {
        return false;
    }
    int64_t start = log_start(partition->log);
    if (segment->state == REMOTE_COPY_FINISHED && chain_protects(partition, segment)) {
        return false;
    }
    if (segment->state == REMOTE_COPY_FINISHED) {
        return segment->end_offset < start || chain_is_outdated_copy(partition, segment) ||
               take_over_has_copied(partition->remote, segment) ||
               (has_expired(partition, segment) && useful_end(partition, segment) < 0);
    }
    /* The local log counts if no other copy is going to be made, or if this one cannot finish
     * any more. Failed attempts must not pile up. */
    bool counts_local =
        log_configuration(partition->log)->remote_copy_disabled || !may_still_finish;
    return remote_segment_is_redundant(partition->remote, segment, tier_lineage(partition), start,
                                       counts_local ? log_local_start(partition->log) : INT64_MAX);
}
