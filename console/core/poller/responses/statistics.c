#include "console/core/poller/responses/statistics.h"

#include "common/wire/kafka_error.h"
#include "common/wire/statistics.h"
#include "console/core/feature.h"
#include "console/core/poller/responses/numbers.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/poller/responses/tiering.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"

/* Adds the replica's growth to the totals that DescribeLogDirs last reported. */
static void read_size(const struct statistics_page *page, struct model_replica *r,
                      const struct describe_statistics_response_partition *from)
{
    struct model_broker *b = page->broker;
    r->dir_number = (uint8_t)((uint16_t)from->log_dir < BROKER_MAX_DIRS ? from->log_dir + 1 : 0);
    if (from->size_bytes < 0) {
        return;
    }
    if (model_known(r->size_bytes) && b->size_bytes >= 0) {
        int64_t growth = from->size_bytes - r->size_bytes;
        b->size_bytes = model_or_unknown(model_sum(b->size_bytes, growth));
        if (from->log_dir >= 0 && from->log_dir < b->dir_count) {
            struct model_dir *d = &b->dirs[from->log_dir];
            d->size_bytes = d->size_bytes < 0 ? d->size_bytes
                                              : model_or_unknown(model_sum(d->size_bytes, growth));
        }
    }
    r->size_bytes = from->size_bytes;
}

static void read_follower(const struct statistics_page *page, const struct model_partition *p,
                          struct model_replica *r,
                          const struct describe_statistics_response_follower *from)
{
    /* The leader knows nothing of a follower that has not fetched in this leader epoch, except that
     * an ISR member has reached the high watermark. */
    r->reported = from->log_end_offset >= 0 || from->is_in_sync;
    if (r->reported) {
        r->end_is_lower_bound = from->log_end_offset < 0;
        r->end_offset = r->end_is_lower_bound ? p->high_watermark : from->log_end_offset;
        r->sampled_ms = page->now_ms;
    }
    bool lags =
        r->reported && from->behind_since_ms >= 0 && from->behind_since_ms <= page->uptime_ms;
    int64_t lag_ms = lags ? page->uptime_ms - from->behind_since_ms : 0;
    if (lags || r->progress != NULL) {
        model_set_replica_progress(page->draft, r)->caught_up_ms =
            lags && lag_ms < page->now_ms ? page->now_ms - lag_ms : 0;
    }
}

static void read_facts(const struct statistics_page *page, struct model_partition *p,
                       const struct describe_statistics_response_partition *from)
{
    p->needs_attention = false;
    FEATURES_EACH(polling, polling) {
        if (polling->read_partition != NULL) {
            polling->read_partition(page, p, from);
        }
    }
}

static bool read_partition(const struct statistics_page *page, struct model_partition *p,
                           const struct describe_statistics_response_partition *from)
{
    int32_t broker = page->broker->id;
    struct model_replica *own = p == NULL ? NULL : model_find_replica(p, broker);
    if (own == NULL) {
        return false;
    }
    read_size(page, own, from);
    bool superseded = p->leader != broker && from->leader_epoch < p->leader_epoch;
    if (!from->is_leader || superseded || from->error_code != KAFKA_NONE ||
        from->high_watermark < 0 || from->log_end_offset < 0) {
        p->reporter = p->reporter == broker ? MODEL_NO_BROKER : p->reporter;
        return true;
    }
    p->reporter = broker;
    p->log_start_offset = model_or_unknown(from->log_start_offset);
    p->high_watermark = from->high_watermark;
    p->stable_offset = model_or_unknown(from->last_stable_offset);
    p->bytes_in = model_or_unknown(from->bytes_in);
    p->bytes_out = model_or_unknown(from->bytes_out);
    apply_remote_log(page->draft, p, from->remote_log, page->uptime_ms, page->now_ms);
    read_facts(page, p, from);
    p->sampled_ms = own->sampled_ms = page->now_ms;
    for (int i = 0; i < p->replica_count; i++) {
        p->replicas[i].reported = &p->replicas[i] == own;
    }
    own->end_offset = from->log_end_offset;
    own->end_is_lower_bound = false;
    bool complete = true;
    for (int32_t i = 0; i < from->followers.count; i++) {
        struct model_replica *r = model_find_replica(p, from->followers.items[i].broker_id);
        if (r != NULL && r != own) {
            read_follower(page, p, r, &from->followers.items[i]);
        }
        complete = complete && r != NULL;
    }
    return complete;
}

bool apply_partition_statistics(struct model *draft, struct model_broker *broker,
                                const struct describe_statistics_response *r, int64_t now_ms)
{
    const struct statistics_page page = {draft, broker, r->uptime_ms, now_ms};
    LOCAL_ARENA(scratch);
    bool complete = true;
    FOR_EACH_ITEM(from, r->topics) {
        struct model_topic *t = model_change_topic(draft, wire_str_dup(&scratch, from->name));
        if (t == NULL || !uuid_equal(&t->id, &from->topic_id)) {
            complete = false;
            continue;
        }
        FOR_EACH_ITEM(p, from->partitions) {
            complete = read_partition(&page, model_partition_of(t, p->partition), p) && complete;
        }
    }
    return complete;
}

bool apply_log_dir_statistics(struct model *draft, struct model_broker *broker,
                              const struct describe_statistics_response_broker *from,
                              int64_t *damage_events)
{
    bool same = from->log_dirs.count == broker->dir_count;
    *damage_events = 0;
    for (int32_t i = 0; i < from->log_dirs.count; i++) {
        const struct describe_statistics_response_log_dir *dir = &from->log_dirs.items[i];
        struct model_dir *d = same ? &broker->dirs[i] : NULL;
        *damage_events = model_sum(*damage_events, dir->damage_events);
        same = d != NULL && wire_str_is(dir->path, d->path) && d->cordoned == dir->is_cordoned &&
               (d->error == NULL) == (dir->error_code == KAFKA_NONE) &&
               (d->integrity == NULL || d->integrity->range_count == 0);
        if (same && d->error == NULL) {
            same = d->total_bytes == model_or_unknown(dir->total_bytes) && d->future == 0;
            d->usable_bytes = model_or_unknown(dir->usable_bytes);
            apply_dir_numbers(draft, d, dir->numbers);
        }
    }
    if (same) {
        model_broker_sum_disks(broker);
    }
    return same;
}

static void confirm_partition(struct model_partition *p, int64_t now_ms)
{
    p->sampled_ms = now_ms;
    for (int i = 0; i < p->replica_count; i++) {
        p->replicas[i].sampled_ms = p->replicas[i].reported ? now_ms : p->replicas[i].sampled_ms;
    }
}

void confirm_partitions(struct model *draft)
{
    int64_t oldest_ms = INT64_MAX;
    FOR_EACH(b, draft->brokers, draft->broker_count) {
        oldest_ms = b->alive || b->leaders > 0 ? MIN(oldest_ms, b->confirmed_ms) : oldest_ms;
    }
    bool is_complete = oldest_ms != 0 && oldest_ms != INT64_MAX;
    if (!is_complete) {
        model_unshare_topics(draft);
    }
    draft->confirmed_ms = is_complete ? oldest_ms : 0;
    FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
        FOR_EACH_MUTABLE(p, t->partitions, model_topic_is_shared(t) ? 0 : t->partition_count) {
            const struct model_broker *b = model_find_broker(draft, p->reporter);
            if (b != NULL && b->confirmed_ms != 0) {
                confirm_partition(p, b->confirmed_ms);
            } else {
                t->is_idle = false;
            }
        }
    }
    for (int i = 0; i < draft->broker_count; i++) {
        draft->brokers[i].confirmed_ms = 0;
    }
}

void confirm_statistics(struct model *draft, int32_t broker, int32_t sections, int64_t now_ms)
{
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        if (g->reporter == broker && g->offsets_state == MODEL_READ &&
            !group_type_of(g)->has_share_state) {
            g->offsets_read_ms = now_ms;
            g->members_read_ms = model_group_is_current(g) ? now_ms : g->members_read_ms;
        }
    }
    if ((sections & STATISTICS_PARTITIONS) != 0) {
        apply_part_status(draft, MODEL_OFFSETS, "", KAFKA_NONE, now_ms);
    }
    if ((sections & STATISTICS_GROUPS) != 0) {
        apply_part_status(draft, MODEL_MEMBERS, "", KAFKA_NONE, now_ms);
    }
}

DEFINE_ORDER(by_number, int32_t, COMPARE(*a, *b));

void apply_offset_confirmation(struct model *draft, int32_t broker, const int32_t *partitions,
                               size_t count)
{
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        if (g->reporter == broker && g->offsets_state == MODEL_READ &&
            !group_type_of(g)->has_share_state) {
            g->offsets_unconfirmed = count == 0 || bsearch(&g->offsets_partition, partitions, count,
                                                           sizeof *partitions, by_number) == NULL;
        }
    }
}

void apply_acks_one_topics(struct model *draft,
                           const struct describe_statistics_response_broker *from, int64_t now_ms)
{
    FOR_EACH_ITEM(name, from->acks_one_topics) {
        struct model_topic *t = untrusted_find_topic(draft, *name);
        if (t != NULL) {
            t->acks_one_read_ms = now_ms;
        }
    }
}

void forget_statistics(struct model *draft, int32_t broker, int32_t sections)
{
    if ((sections & STATISTICS_PARTITIONS) != 0) {
        model_unshare_topics(draft);
        FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
            FOR_EACH_MUTABLE(p, t->partitions, t->partition_count) {
                if (p->reporter == broker) {
                    p->reporter = MODEL_NO_BROKER;
                    t->is_idle = false;
                }
            }
        }
    }
    for (int i = 0; (sections & STATISTICS_GROUPS) != 0 && i < draft->group_count; i++) {
        struct model_group *g = &draft->groups[i];
        g->reporter = g->reporter == broker ? MODEL_NO_BROKER : g->reporter;
    }
}
