/* The metrics of groups and transactions. All committed offsets are read before any high watermark,
 * so that a consumer's progress during the scrape cannot hide lag. */
#include "broker/coordinator/share/persister.h"
#include "broker/coordinator/transaction/txn_scan.h"
#include "broker/metrics/samples.h"
#include "broker/server/scrape/scrape_internal.h"
#include "broker/share/share.h"

enum { STALLED_MS = 10 * 60 * 1000 }; /* As in the rule BarnabasGroupStalled. */

struct consumed_partition {
    struct consumed_partition *next;
    const struct watermark *end;
    int64_t offset;
};

/* One group's offsets for one topic. */
struct consumed_topic {
    struct consumed_topic *next;
    const struct labels *group;
    const struct labels *labels;
    struct consumed_partition *partitions;
    int64_t lag;
    int32_t stalled_count;
    bool has_unknown_lag;
};

struct share_progress {
    struct share_progress *next;
    const struct labels *labels;
    const struct watermark *end;
    int64_t start_offset;
    int32_t complete_count;
};

bool scrape_transactions(struct scrape *scrape)
{
    struct txn_scan *scan = &scrape->transactions;
    if (txn_scan_next(scrape->broker->transactions, scan)) {
        return true;
    }
    samples_add(scrape->samples, METRIC_TRANSACTIONAL_IDS, NULL, scan->id_count);
    samples_add(scrape->samples, METRIC_OPEN_TRANSACTIONS, NULL, scan->open_count);
    samples_add_real(scrape->samples, METRIC_OLDEST_TRANSACTION, NULL,
                     (double)scan->oldest_age_ms / 1000);
    return false;
}

static void add_share_progress(struct scrape *scrape, struct wire_str group_id,
                               const struct share_state *state)
{
    struct samples *out = scrape->samples;
    const struct image_topic *topic = image_topic_by_id(scrape->broker->image, &state->topic_id);
    bool is_known = state->start_offset >= 0 && state->delivery_complete_count >= 0;
    const struct watermark *end =
        is_known && topic != NULL && state->partition >= 0
            ? watermarks_request(&scrape->watermarks, topic, state->partition)
            : NULL;
    if (end == NULL) {
        return;
    }
    const struct labels *group =
        samples_label(out, NULL, "group", wire_str_dup(&out->arena, group_id));
    struct share_progress progress = {scrape->share_progress,
                                      samples_label(out, group, "topic", topic->name), end,
                                      state->start_offset, state->delivery_complete_count};
    scrape->share_progress = arena_dup(&out->arena, &progress, sizeof progress);
}

bool scrape_share_lag(struct scrape *scrape)
{
    const struct share_progress *progress = scrape->share_progress;
    if (progress == NULL) {
        return false;
    }
    int64_t span = progress->end->offset - progress->start_offset;
    int64_t lag = span > progress->complete_count ? span - progress->complete_count : 0;
    if (progress->end->offset >= 0 &&
        scrape_admit(scrape, SECTION_OFFSETS, progress->labels, 1, lag)) {
        samples_add_partition(scrape->samples, METRIC_SHARE_GROUP_LAG, progress->labels,
                              progress->end->partition, lag);
    }
    scrape->share_progress = progress->next;
    return true;
}

bool scrape_share_state(struct scrape *scrape)
{
    struct wire_str group_id;
    const struct share_state *state = NULL;
    if (share_coordinator_scan(scrape->broker->share_coordinator, &scrape->next_share_shard,
                               &group_id, &state)) {
        if (state != NULL) {
            add_share_progress(scrape, group_id, state);
        }
        return true;
    }
    struct share_coordinator_metrics metrics =
        share_coordinator_metrics(scrape->broker->share_coordinator);
    samples_add(scrape->samples, METRIC_SHARE_STATES, NULL, metrics.partition_count);
    samples_add(scrape->samples, METRIC_SHARE_STATE_UPDATES, NULL, metrics.update_count);
    samples_add(scrape->samples, METRIC_SHARE_STATE_SNAPSHOTS, NULL, metrics.snapshot_count);
    samples_add(scrape->samples, METRIC_SHARE_STATE_PRUNED, NULL, metrics.pruned_record_count);
    samples_add(scrape->samples, METRIC_SHARE_STATE_TIMEOUTS, NULL,
                persister_timeout_count(scrape->broker->persister));
    return false;
}

static void add_deliveries(struct scrape *scrape, const struct delivery_group *group,
                           int64_t now_ms)
{
    struct samples *out = scrape->samples;
    const int64_t *totals = group->totals;
    const struct labels *labels = samples_label(out, NULL, "group", group->id);
    /* The alerts need the series of the groups that fail. */
    int64_t failures =
        totals[DELIVERY_REJECTED] + totals[DELIVERY_EXPIRED] + totals[DELIVERY_DISCARDED];
    if (!scrape_admit(scrape, failures > 0 ? SECTION_GROUP_ALERTS : SECTION_GROUPS, labels,
                      DELIVERY_EVENTS + 1, failures > 0 ? failures : totals[DELIVERY_STARTED])) {
        return;
    }
    for (enum delivery_event event = 0; event < DELIVERY_EVENTS; event++) {
        samples_add(out, METRIC_SHARE_GROUP_RECORDS,
                    samples_label(out, labels, "event", delivery_event_name(event)), totals[event]);
    }
    int64_t oldest_ms = now_ms;
    for (const struct delivery_entry *e = group->entries; e != NULL; e = e->hh.next) {
        oldest_ms =
            e->backlog.delivered_ms != 0 ? MIN(oldest_ms, e->backlog.delivered_ms) : oldest_ms;
        out->work++;
    }
    samples_add_real(out, METRIC_SHARE_GROUP_OLDEST, labels, (double)(now_ms - oldest_ms) / 1000);
}

bool scrape_share_deliveries(struct scrape *scrape)
{
    const struct change_table *slots = &shares_deliveries(scrape->broker->api.shares)->group_slots;
    int64_t now_ms = env_now_ms(scrape->broker->env);
    if (scrape->next_delivery_slot == 0) {
        scrape->deliveries_began_ms = now_ms;
    }
    if (scrape->next_delivery_slot >= slots->count) {
        return false;
    }
    const struct delivery_group *group = change_table_at(slots, scrape->next_delivery_slot++);
    /* A group that was dropped and created again between two steps must not appear twice. */
    if (group != NULL && group->created_ms < scrape->deliveries_began_ms) {
        add_deliveries(scrape, group, now_ms);
    }
    return true;
}

static void on_confirmation_done(struct offset_confirmation_round *round)
{
    struct scrape *scrape = CONTAINER_OF(round, struct scrape, confirmation);
    scrape->awaits_confirmation = false;
    env_post(scrape->broker->env, &scrape->resume);
}

bool scrape_confirmation(struct scrape *scrape)
{
    scrape->confirmation.done = on_confirmation_done;
    scrape->awaits_confirmation = !offset_confirmation_begin_round(
        &scrape->confirmation, scrape->broker->groups, &scrape->samples->arena);
    return false;
}

/* The share coordinator, and not this one, has the offsets of a share group. */
static void mark_if_unconfirmed(struct scrape *scrape, const struct group_scan *group)
{
    if (offset_confirmation_covers(&scrape->confirmation, group->offsets_partition) ||
        strcmp(group->type, "share") == 0) {
        return;
    }
    scrape->totals[METRIC_UNCONFIRMED_GROUPS]++;
    if (scrape_admit(scrape, SECTION_GROUPS, scrape->groups.labels, 1, 1 + group->member_count)) {
        samples_add(scrape->samples, METRIC_GROUP_UNCONFIRMED, scrape->groups.labels, 1);
    }
}

static void add_group(struct scrape *scrape, const struct group_scan *group)
{
    scrape->groups.labels = samples_label(scrape->samples, NULL, "consumergroup", group->group_id);
    if (scrape_admit(scrape, SECTION_GROUPS, scrape->groups.labels, 1, 1 + group->member_count)) {
        samples_add(scrape->samples, METRIC_GROUP_MEMBERS, scrape->groups.labels,
                    group->member_count);
    }
    if (group->rebalance_count > 0 &&
        scrape_admit(scrape, SECTION_GROUPS, scrape->groups.labels, 1, group->rebalance_count)) {
        samples_add(scrape->samples, METRIC_GROUP_REBALANCES, scrape->groups.labels,
                    group->rebalance_count);
    }
    if (strcmp(group->type, "classic") != 0) {
        scrape->totals[METRIC_CONSUMER_GROUPS] += strcmp(group->type, "consumer") == 0;
        scrape->totals[METRIC_SHARE_GROUPS] += strcmp(group->type, "share") == 0;
        scrape->totals[METRIC_STREAMS_GROUPS] += strcmp(group->type, "streams") == 0;
        scrape->totals[METRIC_STREAMS_GROUPS_NOT_READY] += strcmp(group->state, "NotReady") == 0;
        scrape->samples->work += group->member_count; /* Its state is derived from all members. */
        return;
    }
    scrape->totals[METRIC_CLASSIC_GROUPS]++;
    scrape->totals[METRIC_GROUPS_EMPTY] += strcmp(group->state, "Empty") == 0;
    scrape->totals[METRIC_GROUPS_PREPARING] += strcmp(group->state, "PreparingRebalance") == 0;
    scrape->totals[METRIC_GROUPS_COMPLETING] += strcmp(group->state, "CompletingRebalance") == 0;
    scrape->totals[METRIC_GROUPS_STABLE] += strcmp(group->state, "Stable") == 0;
}

static void add_offset(struct scrape *scrape, const struct group_scan *scan)
{
    struct samples *out = scrape->samples;
    struct group_position *at = &scrape->groups;
    /* The group runs on the mirror's source, whose alerts cover its lag. */
    if (scan->is_mirrored) {
        scrape->totals[METRIC_OFFSETS]++;
        return;
    }
    const struct watermark *end =
        watermarks_request(&scrape->watermarks, scan->topic, scan->partition);
    if (end == NULL) {
        return;
    }
    struct consumed_topic *topic = at->consumed;
    if (topic == NULL || topic->group != at->labels ||
        topic->partitions->end->topic != end->topic) {
        topic = arena_alloc(&out->arena, sizeof *topic);
        topic->next = at->consumed;
        topic->group = at->labels;
        topic->labels = samples_label(out, at->labels, "topic", scan->topic->name);
        at->consumed = topic;
    }
    struct consumed_partition partition = {topic->partitions, end, scan->offset};
    topic->partitions = arena_dup(&out->arena, &partition, sizeof partition);
    scrape->totals[METRIC_OFFSETS]++;
}

bool scrape_groups(struct scrape *scrape)
{
    struct group_scan *scan = &scrape->groups.scan;
    enum group_scan_step step = group_scan_next(scrape->broker->groups, scan);
    if (step == GROUP_SCAN_GROUP) {
        add_group(scrape, scan);
        mark_if_unconfirmed(scrape, scan);
    } else if (step == GROUP_SCAN_OFFSET) {
        add_offset(scrape, scan);
    }
    return step != GROUP_SCAN_END;
}

bool scrape_group_lag(struct scrape *scrape)
{
    struct consumed_topic *topic = scrape->groups.consumed;
    if (topic == NULL) {
        samples_add(scrape->samples, METRIC_GROUP_REFUSED_WRITES, NULL,
                    group_scan_refused_writes(scrape->broker->groups));
        scrape_add_totals(scrape, METRIC_UNKNOWN_LAGS, METRIC_OFFSETS);
        return false;
    }
    const struct consumed_partition *partition = topic->partitions;
    const struct watermark *end = partition->end;
    int64_t lag = end->offset > partition->offset ? end->offset - partition->offset : 0;
    if (scrape_admit(scrape, SECTION_OFFSETS, topic->labels, 2, lag)) {
        samples_add_partition(scrape->samples, METRIC_GROUP_OFFSET, topic->labels, end->partition,
                              partition->offset);
        if (end->offset >= 0) {
            samples_add_partition(scrape->samples, METRIC_GROUP_LAG, topic->labels, end->partition,
                                  lag);
        }
    }
    struct stall stall =
        scrape_track_stall(scrape, topic->labels, end->partition, partition->offset, end->offset);
    int64_t window_start_ms = env_now_ms(scrape->broker->env) - STALLED_MS;
    topic->stalled_count += stall.since_ms <= window_start_ms && stall.grown_ms > window_start_ms;
    topic->lag += lag;
    topic->has_unknown_lag |= end->offset < 0;
    scrape->totals[METRIC_UNKNOWN_LAGS] += end->offset < 0;
    topic->partitions = partition->next;
    if (topic->partitions == NULL) {
        scrape_add_alert(scrape, SECTION_GROUP_ALERTS, METRIC_GROUP_STALLED, topic->labels, -1,
                         topic->stalled_count);
        if (!topic->has_unknown_lag &&
            scrape_admit(scrape, SECTION_GROUPS, topic->labels, 1, topic->lag | 1)) {
            samples_add(scrape->samples, METRIC_GROUP_LAG_SUM, topic->labels, topic->lag);
        }
        scrape->groups.consumed = topic->next;
    }
    return true;
}
