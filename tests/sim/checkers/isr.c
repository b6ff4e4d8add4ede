/* Who is in sync: that the committed metadata makes sense of every partition, and that whoever it
 * says is in sync has on its disk what anybody ever took for committed.
 *
 * Topics here are durable ones. A server whose disk failed, was lost or damaged is believed again
 * when it has everything. */
#include "tests/sim/checkers/replica_state_internal.h"

static bool has(struct image_ids ids, int32_t id)
{
    int32_t i = 0;
    while (i < ids.count && ids.ids[i] != id) {
        i++;
    }
    return i < ids.count;
}

static bool among(struct image_ids some, struct image_ids all)
{
    int32_t i = 0;
    while (i < some.count && has(all, some.ids[i])) {
        i++;
    }
    return i == some.count;
}

static bool check_topic(void *ctx, const struct image_topic *topic)
{
    struct verdict *verdict = ctx;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_partition *p = topic->partitions[i];
        if (!among(p->isr, p->replicas) || !among(p->elr, p->replicas) ||
            (p->leader >= 0 && !has(p->isr, p->leader))) {
            verdict_fail(verdict,
                         "in sync: %s-%d has %d replicas, leader %d and %d in sync, and not all of "
                         "these are among those",
                         topic->name, i, p->replicas.count, p->leader, p->isr.count);
        }
    }
    return !verdict->failed;
}

void in_sync_sound(const struct image *image, struct verdict *verdict)
{
    image_each_topic(image, check_topic, verdict);
}

void in_sync_note(struct in_sync *s, const struct server *server, int trail, int64_t durable)
{
    s->durable[server->id - 1][trail] = durable;
}

static bool excused(struct in_sync *s, const struct universe *u, int at)
{
    uint64_t failures = sim_disk_failed(u->servers[at].node);
    if (failures > s->failures[at] || u->wiped == &u->servers[at]) {
        s->failures[at] = failures;
        s->unsound[at] = true;
    }
    return s->unsound[at];
}

void in_sync_check(struct in_sync *s, struct universe *u, const struct image *image,
                   const struct trail *trails, int trail_count)
{
    bool lacks[SERVERS_MAX] = {false};
    for (int i = 1; i < trail_count; i++) {
        const struct image_topic *topic = image_topic_by_name(image, trails[i].topic);
        if (topic == NULL || trails[i].partition >= topic->partition_count) {
            continue;
        }
        struct image_ids isr = topic->partitions[trails[i].partition]->isr;
        for (int32_t k = 0; k < isr.count; k++) {
            int at = isr.ids[k] - 1;
            bool lack = s->durable[at][i] < trails[i].high;
            lacks[at] = lacks[at] || lack;
            if (lack && !excused(s, u, at)) {
                verdict_fail(
                    &u->verdict,
                    "in sync: server %d is so in %s and has %lld on its disk, and %lld was "
                    "committed",
                    at + 1, trails[i].name, (long long)s->durable[at][i],
                    (long long)trails[i].high);
            }
        }
    }
    for (int at = 0; at < u->server_count; at++) {
        s->unsound[at] = s->unsound[at] && (lacks[at] || !u->servers[at].ready);
    }
}
