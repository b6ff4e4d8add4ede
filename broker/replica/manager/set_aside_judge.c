/* A directory is erased only on positive evidence, because the metadata may be empty or an old
 * copy.
 *
 * A held log needs the end of its hold. A stray needs the deletion of its topic, or a full ISR
 * whose leader has shown that it has the stray's committed records. After an unclean election the
 * leader may lack them, and the stray then stays for as long as discarded records do. */
#include "broker/replica/manager/set_aside_judge.h"

#include "broker/metadata/image.h"

/* How long a held log is kept if the metadata log cannot be compared with its mark. */
enum { INCOMPARABLE_HOLD_MS = 7 * 24 * 3600 * 1000 };

static struct set_aside_verdict keep(enum set_aside_step step, const char *reason)
{
    return (struct set_aside_verdict){SET_ASIDE_KEPT, step, reason, -1};
}

static struct set_aside_verdict unexplained(enum set_aside_step step, const char *reason)
{
    return (struct set_aside_verdict){SET_ASIDE_UNEXPLAINED, step, reason, -1};
}

static struct set_aside_verdict erase(const char *reason)
{
    return (struct set_aside_verdict){SET_ASIDE_RECLAIMABLE, SET_ASIDE_STEP_ERASE, reason, -1};
}

static struct set_aside_verdict expire_after(const struct set_aside_facts *facts,
                                             enum set_aside_state state, int64_t from_ms,
                                             int64_t period_ms, const char *reason)
{
    int64_t expires_ms = period_ms < INT64_MAX - from_ms ? from_ms + period_ms : -1;
    bool has_expired = expires_ms >= 0 && facts->now_ms >= expires_ms;
    return (struct set_aside_verdict){
        state, has_expired ? SET_ASIDE_STEP_ERASE : SET_ASIDE_STEP_NONE, reason, expires_ms};
}

/* A deleted topic yields to a lack of space even if the metadata does not know it. */
static struct set_aside_verdict judge_held_log(const struct set_aside_facts *facts)
{
    const struct set_aside_item *item = facts->item;
    if (facts->is_held) {
        return (struct set_aside_verdict){SET_ASIDE_RECLAIMABLE, SET_ASIDE_STEP_NONE,
                                          "the topic was deleted", facts->hold_expires_ms};
    }
    struct set_aside_verdict doubt = {SET_ASIDE_RECLAIMABLE, SET_ASIDE_STEP_WARN,
                                      "the metadata does not show the topic's deletion", -1};
    if (facts->relation == MARK_CONTRADICTED) {
        return doubt;
    }
    doubt.expires_ms = item->since_ms + INCOMPARABLE_HOLD_MS;
    bool has_expired = facts->now_ms >= doubt.expires_ms;
    bool has_ended = facts->relation == MARK_PASSED || item->evidence.was_explained || has_expired;
    return has_ended ? erase("the hold has ended") : doubt;
}

static struct set_aside_verdict judge_stray_of_absent_topic(const struct set_aside_facts *facts)
{
    if (!facts->is_held) {
        return facts->item->evidence.was_explained
                   ? erase("the topic was deleted")
                   : unexplained(SET_ASIDE_STEP_WARN, "the metadata has no topic with this id");
    }
    if (facts->item->content.undeleted_offset >= facts->deleted_offset) {
        return unexplained(SET_ASIDE_STEP_WARN, "the metadata does not show the topic's undelete");
    }
    return (struct set_aside_verdict){SET_ASIDE_KEPT, SET_ASIDE_STEP_NONE,
                                      "the topic was deleted, and is held", facts->hold_expires_ms};
}

static struct set_aside_verdict judge_stray_of_live_topic(const struct set_aside_facts *facts)
{
    const struct set_aside_item *item = facts->item;
    const struct image_partition *partition = facts->partition;
    if (partition == NULL || item->last_epoch > partition->leader_epoch) {
        return unexplained(SET_ASIDE_STEP_DISTRUST, "the replica is newer than the metadata");
    }
    if (!facts->has_session) {
        return keep(SET_ASIDE_STEP_NONE, "the broker cannot reach the controller");
    }
    if (partition->leader < 0 || partition->isr.count < partition->replicas.count) {
        return keep(SET_ASIDE_STEP_NONE, "the partition is not fully in sync");
    }
    bool has_missed_unclean_election =
        item->content.min_end_offset > 0 && MAX(item->last_epoch, 0) < partition->clean_since_epoch;
    if (has_missed_unclean_election && facts->was_adopted) {
        return unexplained(SET_ASIDE_STEP_WARN, "the topic was adopted without this replica");
    }
    bool is_redundant = !has_missed_unclean_election && !item->content.has_discarded_files;
    if (is_redundant && item->evidence.confirmed_epoch != partition->partition_epoch) {
        return keep(SET_ASIDE_STEP_ASK_LEADER, "the leader has not confirmed its records yet");
    }
    const char *reason = is_redundant ? "the in-sync replicas have its records"
                                      : "it may have records that an unclean election discarded";
    if (is_redundant && item->kind == SET_ASIDE_UNASSIGNED) {
        return expire_after(facts, SET_ASIDE_RECLAIMABLE, item->evidence.confirmed_ms,
                            facts->delete_delay_ms, reason);
    }
    /* An operator may want to examine a log that had to be replaced. */
    if (item->kept_ms < 0) {
        return keep(SET_ASIDE_STEP_START_RETENTION, reason);
    }
    return expire_after(facts, is_redundant ? SET_ASIDE_RECLAIMABLE : SET_ASIDE_KEPT, item->kept_ms,
                        facts->retention_ms, reason);
}

struct set_aside_verdict set_aside_judge(const struct set_aside_facts *facts)
{
    const struct set_aside_item *item = facts->item;
    ASSERT(set_aside_is_directory(item) && item->state != SET_ASIDE_ERASING);
    if (facts->is_in_use || (item->may_return && facts->is_assigned_here && !facts->has_log_here)) {
        return keep(SET_ASIDE_STEP_NONE, "the replica is assigned to this broker again");
    }
    if (facts->is_purged) {
        return (struct set_aside_verdict){SET_ASIDE_RECLAIMABLE, SET_ASIDE_STEP_ERASE,
                                          "its topic was purged", -1};
    }
    if (item->kind == SET_ASIDE_HELD) {
        return judge_held_log(facts);
    }
    if (item->may_return && facts->has_log_here) {
        return keep(SET_ASIDE_STEP_ABANDON, "the broker has another copy of the replica");
    }
    if (!item->is_measured) {
        return (struct set_aside_verdict){SET_ASIDE_UNCHECKED, SET_ASIDE_STEP_NONE,
                                          "it has not been read yet", -1};
    }
    if (item->content.file_count < 0 || uuid_is_zero(&item->topic_id)) {
        return unexplained(SET_ASIDE_STEP_WARN, "its topic id or its files cannot be read");
    }
    if (item->evidence.is_contradicted) {
        return unexplained(SET_ASIDE_STEP_WARN, "it has records that the cluster does not know");
    }
    return facts->is_live ? judge_stray_of_live_topic(facts) : judge_stray_of_absent_topic(facts);
}
