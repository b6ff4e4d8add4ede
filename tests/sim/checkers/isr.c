/* ISR invariants: each partition's committed metadata is consistent, and every ISR member has
 * durably stored all committed records.
 *
 * A server that has lost a disk, a segment file or unsynced writes is exempt until it has caught
 * up. */
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/replica_state_internal.h"
#include "tests/support/image_visitors.h"

static bool contains(struct image_ids ids, int32_t id)
{
    int32_t i = 0;
    while (i < ids.count && ids.ids[i] != id) {
        i++;
    }
    return i < ids.count;
}

static bool is_subset(struct image_ids some, struct image_ids all)
{
    int32_t i = 0;
    while (i < some.count && contains(all, some.ids[i])) {
        i++;
    }
    return i == some.count;
}

static bool check_topic(void *ctx, const struct image_topic *topic)
{
    struct run_status *status = ctx;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *p = topic->partitions[i];
        if (!is_subset(p->isr, p->replicas) || !is_subset(p->elr, p->replicas) ||
            (p->leader >= 0 && !contains(p->isr, p->leader))) {
            report_violation(status,
                             "%s-%d (%d replicas, leader %d, ISR size %d): the leader is outside "
                             "the ISR, or an ISR or ELR member is not a replica",
                             topic->name, i, p->replicas.count, p->leader, p->isr.count);
        }
    }
    return !status->failed;
}

void isr_check_metadata(const struct image *image, struct run_status *status)
{
    image_each_topic(image, check_topic, status);
}

void isr_record_durable_end(struct isr_checker *s, const struct server *server, int tracked,
                            int64_t durable)
{
    s->durable[server->id - 1][tracked] = durable;
}

static bool has_lost_data(struct isr_checker *s, const struct simulation *run, int at)
{
    uint64_t failures = sim_disk_failed(run->servers[at].node) + run->servers[at].data_losses;
    if (failures > s->failures[at] || run->wiped == &run->servers[at]) {
        s->failures[at] = failures;
        s->lost_data[at] = true;
    }
    return s->lost_data[at];
}

void isr_check_durability(struct isr_checker *s, struct simulation *run, const struct image *image,
                          const struct tracked_log *logs, int log_count)
{
    bool lacks[SERVERS_MAX] = {false};
    for (int i = 1; i < log_count; i++) {
        const struct image_topic *topic = image_topic_by_name(image, logs[i].topic);
        if (topic == NULL || logs[i].partition >= topic->partition_count) {
            continue;
        }
        /* An eligible leader replica joins the ISR by its election, and copies only afterwards. */
        struct image_ids elr = topic->partitions[logs[i].partition]->elr;
        for (int32_t k = 0; k < elr.count; k++) {
            int at = elr.ids[k] - 1;
            bool lack = s->durable[at][i] < logs[i].high;
            lacks[at] = lacks[at] || lack;
            s->lost_segment[at][i] =
                lack && (s->lost_segment[at][i] || faults_has_lost_segment(&run->servers[at], i));
        }
        struct image_ids isr = topic->partitions[logs[i].partition]->isr;
        for (int32_t k = 0; k < isr.count; k++) {
            int at = isr.ids[k] - 1;
            bool lack = s->durable[at][i] < logs[i].high;
            lacks[at] = lacks[at] || lack;
            /* elections.c checks the winner of an unclean election. */
            s->lost_data[at] |= lack && faults_explain_loss(run, i) &&
                                topic->partitions[logs[i].partition]->recovery == IMAGE_RECOVERING;
            /* The last commits to a removed file leave no trace after a power loss. The other
             * checkers demand that the server copies them before it leads. */
            s->lost_segment[at][i] =
                lack && (s->lost_segment[at][i] || faults_has_lost_segment(&run->servers[at], i));
            if (lack && !exempt(EXEMPT_ISR_LOST_SEGMENT, s->lost_segment[at][i]) &&
                !exempt(EXEMPT_ISR_LOST_DATA, has_lost_data(s, run, at))) {
                report_violation(&run->status,
                                 "server %d is in the ISR of %s, but its durable end offset %lld "
                                 "is below the high watermark %lld",
                                 at + 1, logs[i].name, (long long)s->durable[at][i],
                                 (long long)logs[i].high);
            }
        }
    }
    for (int at = 0; at < run->server_count; at++) {
        s->lost_data[at] = s->lost_data[at] && (lacks[at] || !run->servers[at].ready);
    }
}
