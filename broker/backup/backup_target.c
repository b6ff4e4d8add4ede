/* Applies remote.backup.target.ms, and measures a partition's exposure: the age of its oldest
 * record that a restore would lack.
 *
 * Happy path: every replica rolls its log twice per target, which leaves half of the target for the
 * copy. Followers roll too, so that a new leader need not copy a large segment again.
 *
 * Failure modes: clients choose the timestamps of records, and clocks jump, so every replica
 * samples its log end offset on the monotonic clock. Only timestamps can show how old a record
 * already was when the broker started, or when a lagging follower fetched it.
 *
 * Known limit: after a broker starts, retention waits for up to an hour until the broker has
 * reached the backup, unless the disk is full. */
#include "broker/backup/backup_internal.h"
#include "broker/log/log.h"
#include "broker/metadata/restores.h"

enum { REVIEWS_PER_TARGET = 16, REVIEW_PAUSE_MIN_MS = 50 };
enum { FORCED_ROLLS_BURST = 16, FORCED_ROLLS_PER_TARGET = 4 };
enum { DELETION_GRACE_MS = 3600000 }; /* How far beyond its target a backup may delay deletions. */

/* Returns the first offset that a restore would lack. A replica that has not seen the description
 * assumes that the copied segments are described. */
static int64_t exposed_offset(const struct tiered_partition *partition)
{
    const struct exposure *exposure = &partition->backup->exposure;
    bool is_known =
        exposure->described_epoch == partition->ops->state(partition->replica).leader_epoch;
    int64_t end =
        MIN(partition->summary.end_offset, is_known ? exposure->described_end : INT64_MAX);
    return MAX(end, log_start(partition->log));
}

/* Removes one sample to make room. Its records then count as having arrived at the previous
 * sample's time, which can only overstate the exposure. Up to half of the samples are for records
 * that seem to be backed up, in case a new leader finds that they are not. */
static void drop_arrival(struct exposure *exposure, int64_t offset)
{
    struct arrival *all = exposure->arrivals;
    size_t index = 1;
    for (size_t i = 2; all[ARRIVALS_MAX / 2].offset > offset && i + 1 < ARRIVALS_MAX; i++) {
        if (all[i + 1].ms - all[i - 1].ms < all[index + 1].ms - all[index - 1].ms) {
            index = i;
        }
    }
    memmove(&all[index], &all[index + 1], (--exposure->count - index) * sizeof *all);
}

static void note_arrival(struct tiered_partition *partition, struct arrival arrival)
{
    struct exposure *exposure = &partition->backup->exposure;
    ASSERT(exposure->count > 0 && exposure->count <= ARRIVALS_MAX);
    if (description_of_leader(partition) == NULL &&
        arrival.offset < exposure->arrivals[exposure->count - 1].offset) {
        return; /* A follower may fetch the same records again after a truncation. */
    }
    while (exposure->count > 1 &&
           exposure->arrivals[exposure->count - 1].offset >= arrival.offset) {
        exposure->count--;
    }
    if (exposure->count == ARRIVALS_MAX) {
        drop_arrival(exposure, exposed_offset(partition));
    }
    exposure->arrivals[exposure->count++] = arrival;
}

void backup_target_attach(struct tiered_partition *partition)
{
    if (partition->backup == NULL) {
        partition->backup = mem_zalloc(sizeof *partition->backup);
    }
    struct exposure *exposure = &partition->backup->exposure;
    int64_t now_ms = env_now_ms(partition->tier->env);
    if (exposure->count == 0) { /* Enabling tiering attaches a backed-up replica again. */
        exposure->arrivals[exposure->count++].ms =
            MIN(now_ms, partition->ops->state(partition->replica).leading_since_ms);
    }
    note_arrival(partition, (struct arrival){log_end(partition->log), now_ms});
    exposure->described_epoch = -1;
}

void backup_target_review(struct tiered_partition *partition)
{
    int64_t target_ms = partition->ops->state(partition->replica).settings->backup_target_ms;
    int64_t now_ms = env_now_ms(partition->tier->env);
    note_arrival(partition, (struct arrival){log_end(partition->log), now_ms});
    if (target_ms <= 0) {
        return;
    }
    if (partition->backup->roll_ms == 0 || now_ms - partition->backup->roll_ms >= target_ms / 2) {
        partition->backup->roll_ms = now_ms;
        log_roll(partition->log);
    }
    tiered_partition_wake_at(partition,
                             now_ms + MAX(target_ms / REVIEWS_PER_TARGET, REVIEW_PAUSE_MIN_MS));
}

struct backup_status backup_status(const struct tiered_partition *partition)
{
    const struct description_state *description = description_of_leader(partition);
    struct env *env = partition->tier->env;
    bool is_written = description != NULL && description->is_written;
    struct backup_status status = {.end_offset = is_written ? description->stored.end_offset : -1,
                                   .exposed_since_ms = env_now_ms(env)};
    status.is_exposed = log_end(partition->log) > MAX(status.end_offset, log_start(partition->log));
    int64_t offset = exposed_offset(partition);
    FOR_EACH(arrival, partition->backup->exposure.arrivals, partition->backup->exposure.count) {
        status.exposed_since_ms = arrival->offset <= offset ? arrival->ms : status.exposed_since_ms;
    }
    /* Until it has read the description, exposed_offset() assumes that all uploads are described.
     * If this leader can never write one, the exposure must still grow. */
    if (description != NULL && !is_written) {
        status.exposed_since_ms = MIN(status.exposed_since_ms, description->current_ms);
    }
    bool is_sampled = offset >= partition->overdue.attached_end &&
                      log_epoch_at(partition->log, offset) ==
                          partition->ops->state(partition->replica).leader_epoch;
    struct log_segment_info local;
    if (!is_sampled && offset < log_end(partition->log) &&
        log_find_segment(partition->log, offset, &local)) {
        int64_t age_ms =
            env_timestamp_ms(env) - MIN(local.first_timestamp_ms, env_timestamp_ms(env));
        status.exposed_since_ms = MIN(status.exposed_since_ms, env_now_ms(env) - age_ms);
    }
    return status;
}

/* A token bucket limits these rolls, because each adds a segment and a restore point. */
static void force_roll(struct tiered_partition *partition, int64_t target_ms)
{
    int64_t now_ms = env_now_ms(partition->tier->env);
    double rate = 1000.0 * FORCED_ROLLS_PER_TARGET / (double)MAX(target_ms, 1);
    token_bucket_set_rate(&partition->backup->forced_rolls, rate, FORCED_ROLLS_BURST, now_ms);
    if (partition->backup->forced_rolls.balance >= 1) {
        token_bucket_take(&partition->backup->forced_rolls, 1);
        log_roll(partition->log);
    }
}

bool backup_target_prepare_deletion(struct tiered_partition *partition, int64_t *offset)
{
    struct tier *tier = partition->tier;
    const char *topic = tiered_partition_topic(partition);
    const struct image_configs *configs =
        image_configs(tier->config.image, IMAGE_RESOURCE_TOPIC, topic);
    int64_t target_ms = partition->ops->state(partition->replica).settings->backup_target_ms;
    struct backup_status status = backup_status(partition);
    int64_t safe_offset = MAX(status.end_offset, log_start(partition->log));
    if (*offset <= safe_offset || target_ms <= 0 ||
        references_backup_history_ms(tier, configs) == 0 || log_disk_is_full(partition->log) ||
        env_now_ms(tier->env) - status.exposed_since_ms - DELETION_GRACE_MS > target_ms) {
        return false;
    }
    /* Kafka Streams repeats its request every 30 s. Each upload would add a segment. */
    const char *suffix = strrchr(topic, '-');
    if (suffix != NULL && strcmp(suffix, "-repartition") == 0) {
        *offset = safe_offset;
        return false;
    }
    struct log_segment_info last;
    if (log_describe_segment(partition->log, *offset - 1, &last) && last.later_segments == 0) {
        force_roll(partition, target_ms);
    }
    tiered_partition_wake(partition);
    return true;
}

/* Returns true if a take-over was requested, and has not been failing for as long as the target. */
static bool expects_take_over(const struct tiered_partition *partition, int64_t target_ms)
{
    LOCAL_ARENA(arena);
    const struct tier *tier = partition->tier;
    const struct log_config *config = log_configuration(partition->log);
    const restored_topic *row =
        restores_get_topic(tier->config.image, &partition->key.topic_id, &arena);
    struct tier_failure failure = tiered_partition_status(partition).failure;
    return row != NULL && row->is_taking_over && config->tiered && !config->remote_copy_disabled &&
           partition->damage.count == 0 &&
           (failure.message == NULL || env_now_ms(tier->env) - failure.since_ms < target_ms);
}

/* A restore point with an expired borrowed segment would need the source for the whole backup
 * history. Such a segment therefore expires either before the first point, or after its take-over.
 */
static int64_t adjust_limit_for_borrowed(const struct tiered_partition *partition,
                                         int64_t target_ms, int64_t limit)
{
    const struct description_state *description = description_of_leader(partition);
    const struct remote_log *remote = partition->remote;
    if (!remote->may_borrow || description == NULL) {
        return limit;
    }
    bool may_have_point = !description->is_loaded || description->is_in_doubt ||
                          description->content.partition_count > 0;
    FOR_EACH(segment, remote->segments, remote->segment_count) {
        if (!borrowing_is_borrowed(remote, *segment)) {
            continue;
        }
        if (may_have_point) {
            return expects_take_over(partition, target_ms) ? MIN(limit, (*segment)->start_offset)
                                                           : limit;
        }
        limit = MAX(limit, remote_segment_valid_end(*segment, tier_lineage(partition)));
    }
    return limit;
}

/* Returns true while retention must wait for the first comparison with the backup. The broker may
 * have started from a snapshot, and the backup may end at offset 199 with records of the lost
 * branch. The leader can find that out only while its own log still has offset 199. Damage can
 * prevent the write that ends the wait, so a damaged log does not wait. */
static bool awaits_comparison(const struct tiered_partition *partition, int64_t target_ms)
{
    const struct description_state *description = description_of_leader(partition);
    if (env_now_ms(partition->tier->env) - partition->start.attached_ms >= DELETION_GRACE_MS ||
        log_disk_is_full(partition->log) || log_damage_count(partition->log) > 0 ||
        partition->damage.count > 0) {
        return false;
    }
    if (description == NULL || !description->is_loaded) {
        return target_ms > 0 || partition->tier->backup->ownership.watch.state > WATCH_CLEAR;
    }
    return description->may_have_loss ||
           (target_ms > 0 && !description->is_written && description->stored.count > 0);
}

/* An outage of the store must not fill the disk, so the wait ends with the target. */
int64_t backup_target_retention_limit(const struct tiered_partition *partition,
                                      int64_t high_watermark)
{
    const struct tier *tier = partition->tier;
    const struct image_configs *configs =
        image_configs(tier->config.image, IMAGE_RESOURCE_TOPIC, tiered_partition_topic(partition));
    int64_t target_ms = partition->ops->state(partition->replica).settings->backup_target_ms;
    if (awaits_comparison(partition, target_ms)) {
        return MIN(high_watermark, log_start(partition->log));
    }
    if (target_ms <= 0 || references_backup_history_ms(tier, configs) == 0 ||
        log_disk_is_full(partition->log)) {
        return high_watermark;
    }
    struct backup_status status = backup_status(partition);
    bool waits = env_now_ms(tier->env) - status.exposed_since_ms < target_ms;
    int64_t limit =
        adjust_limit_for_borrowed(partition, target_ms, waits ? status.end_offset : high_watermark);
    return MIN(high_watermark, MAX(limit, log_start(partition->log)));
}
