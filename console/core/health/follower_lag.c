#include "console/core/health/follower_lag.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/links.h"

static bool is_in_all_lag(const struct follower_sample *samples, size_t count, int32_t broker)
{
    return ARRAY_ALL(s, samples, count,
                     !s->is_slow || s->leader == broker || s->follower == broker);
}

static enum lag_source judge_pair(const struct follower_sample *samples, size_t count,
                                  int32_t leader, int32_t follower)
{
    bool leader_works =
        ARRAY_ANY(s, samples, count, s->leader == leader && s->follower != follower);
    if (ARRAY_ANY(s, samples, count, s->follower == follower && s->leader != leader)) {
        return leader_works ? LAG_LINK : LAG_LINK_OR_LEADER;
    }
    return leader_works ? LAG_LINK_OR_FOLLOWER : LAG_LINK_OR_EITHER;
}

struct lag_verdict follower_lag_judge(const struct follower_sample *samples, size_t count)
{
    const struct follower_sample *slow = ARRAY_FIND(s, samples, count, s->is_slow);
    if (slow == NULL) {
        return (struct lag_verdict){LAG_NONE, MODEL_NO_BROKER, MODEL_NO_BROKER};
    }
    int32_t id = is_in_all_lag(samples, count, slow->leader) ? slow->leader : slow->follower;
    if (!is_in_all_lag(samples, count, id)) {
        return (struct lag_verdict){LAG_SEVERAL, MODEL_NO_BROKER, MODEL_NO_BROKER};
    }
    if (id == slow->leader && is_in_all_lag(samples, count, slow->follower)) {
        return (struct lag_verdict){judge_pair(samples, count, id, slow->follower), id,
                                    slow->follower};
    }
    if (!ARRAY_ANY(s, samples, count, s->is_slow && s->leader == id)) {
        return (struct lag_verdict){LAG_FOLLOWER, MODEL_NO_BROKER, id};
    }
    return ARRAY_ANY(s, samples, count, s->is_slow && s->follower == id)
               ? (struct lag_verdict){LAG_BROKER, id, id}
               : (struct lag_verdict){LAG_LEADER, id, MODEL_NO_BROKER};
}

/* An idle partition proves nothing, and neither does a follower with a more basic fault. */
static bool is_evidence(const struct model *m, const struct model_partition *p,
                        const struct model_replica *r)
{
    const struct model_broker *b = model_find_broker(m, r->broker);
    bool keeps_up = p->rate_milli > 0 && model_replica_progress_of(r)->behind_ms == 0;
    return (r->is_slow || keeps_up) && r->in_sync && r->broker != p->leader &&
           model_broker_responds(m, r->broker) && !broker_is_slow(b, SLOW_RESPONSES) &&
           !broker_is_slow(b, SLOW_DISK);
}

static struct lag_verdict judge_cluster(const struct model *m)
{
    AUTO_FREE struct follower_sample *samples = NULL;
    size_t count = 0;
    size_t capacity = 0;
    bool has_lag = ARRAY_ANY(b, m->brokers, m->broker_count, broker_is_slow(b, SLOW_FOLLOWER));
    FOR_EACH(t, m->topics, has_lag ? m->topic_count : 0) {
        FOR_EACH(p, t->partitions, model_active_count(t)) {
            FOR_EACH(r, p->replicas, p->replica_count) {
                if (is_evidence(m, p, r)) {
                    *MEM_PUSH(samples, count, capacity) =
                        (struct follower_sample){p->leader, r->broker, r->is_slow};
                }
            }
        }
    }
    return follower_lag_judge(samples, count);
}

void follower_lag_advise(const struct model *m, struct model_cause *cause)
{
    static const char *const advice[] = {
        [LAG_FOLLOWER] = "lags behind several leaders; check its disk, network and fetch settings",
        [LAG_LEADER] = "leads all lagging partitions; check its load, disk reads and network",
        [LAG_BROKER] = "lags, and so do its followers; check its network and load",
        [LAG_LINK] = "; both work well with other brokers",
        [LAG_LINK_OR_FOLLOWER] = ", and the follower's disk and fetch settings",
        [LAG_LINK_OR_LEADER] = ", and the leader's load and disk reads",
        [LAG_LINK_OR_EITHER] = ", and the disks and load of both brokers"};
    struct lag_verdict v = judge_cluster(m);
    if (v.source >= LAG_LINK) {
        text_format(cause->remedy, "check the link from follower %d to leader %d%s",
                    (int)v.follower, (int)v.leader, advice[v.source]);
        cause_add_link(cause, &(struct model_link){.from = v.follower, .to = v.leader});
    } else if (v.source == LAG_SEVERAL) {
        text_format(cause->remedy, "the lag has no common follower, leader or link; check the "
                                   "cluster's load and network");
    } else if (v.source != LAG_NONE) {
        int32_t id = v.source == LAG_LEADER ? v.leader : v.follower;
        text_format(cause->remedy, "broker %d %s", (int)id, advice[v.source]);
        cause_add_broker(cause, id);
    }
}

void follower_lag_flag_links(struct model *draft)
{
    struct lag_verdict v = judge_cluster(draft);
    FOR_EACH(report, draft->link_reports, draft->link_report_count) {
        FOR_EACH_MUTABLE(link, report->working, report->working_count) {
            link->is_slow = v.source >= LAG_LINK && !link->is_controller &&
                            link->from == v.follower && link->to == v.leader;
        }
    }
}
