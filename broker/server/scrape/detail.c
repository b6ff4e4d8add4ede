/* Bounds the size of a scrape (metrics.detail).
 *
 * Happy path: each section has a budget. An object is admitted if it leaves room for the heavier
 * objects that the previous scrape saw, so one pass suffices. Prometheus has no samples of omitted
 * series, so the broker itself follows the offsets that do not advance.
 * Failure modes: the first scrape admits objects in the order of its pass. Alerts beyond their
 * budget are summed up in one series. A restart forgets how long an offset has been stalled. */
#include "broker/replica/statistics.h"
#include "broker/server/scrape/scrape.h"
#include "broker/server/scrape/scrape_internal.h"

enum {
    FULL_DETAIL_REPLICAS = 10000,
    LINE_BYTES = 100, /* The most that a line needs besides the labels of its object. */
    RANKS = 64,       /* The weights of one rank have the same number of binary digits. */
    STALL_BUCKETS = 1 << 18
};

/* Together they leave 1 MB of 5 MB for the node's own series and the damaged ranges. */
static const int64_t budget_bytes[SECTIONS] = {[SECTION_TOPICS] = 1200000,
                                               [SECTION_PARTITIONS] = 600000,
                                               [SECTION_GROUPS] = 600000,
                                               [SECTION_OFFSETS] = 500000,
                                               [SECTION_CLIENTS] = 500000,
                                               [SECTION_GROUP_ALERTS] = 300000,
                                               [SECTION_TRANSACTION_ALERTS] = 150000,
                                               [SECTION_TIERING_ALERTS] = 150000};

/* What one scrape passes on to the next. It has at most one stall per leader and group offset. */
struct scrape_history {
    struct arena arena;
    int64_t wanted_bytes[SECTIONS][RANKS];
    struct stall *stalls[STALL_BUCKETS];
};

void scrape_history_free(struct scrape_history *history)
{
    if (history != NULL) {
        arena_free(&history->arena);
        mem_free(history);
    }
}

/* Besides the totals, `reduced` has topics, groups, clients, offsets with lag, and partitions that
 * are under-replicated, lag or have an open transaction. `minimal` has only stalled groups, hanging
 * transactions and topics whose tiering fails. */
void scrape_choose_detail(struct scrape *scrape)
{
    struct broker *broker = scrape->broker;
    const char *level = settings_string(broker->settings->values, "metrics.detail");
    bool is_large = broker->publishing && broker->phase < BROKER_STOPPING &&
                    replicas_count(broker->replicas) > FULL_DETAIL_REPLICAS;
    bool is_full = strcasecmp(level, "auto") == 0 ? !is_large : strcasecmp(level, "full") == 0;
    if (!is_full && scrape->history == NULL) {
        scrape->is_minimal = strcasecmp(level, "minimal") == 0;
        scrape->history = mem_zalloc(sizeof *scrape->history);
    }
}

bool scrape_admit(struct scrape *scrape, enum scrape_section section, const struct labels *labels,
                  int series_count, int64_t weight)
{
    if (scrape->history == NULL) {
        return true;
    }
    if (weight <= 0 || (scrape->is_minimal && section < SECTION_GROUP_ALERTS)) {
        return false;
    }
    const struct scrape_history *previous = scrape->broker->scrape_history;
    int64_t *wanted = scrape->history->wanted_bytes[section];
    int64_t bytes = series_count * (LINE_BYTES + labels->text_bytes);
    int64_t needed = scrape->used_bytes[section] + bytes;
    int rank = RANKS - __builtin_clzll((uint64_t)weight);
    wanted[rank] += bytes;
    while (previous != NULL && ++rank < RANKS) {
        needed += MAX(previous->wanted_bytes[section][rank] - wanted[rank], 0);
    }
    bool fits = needed <= budget_bytes[section];
    scrape->used_bytes[section] += fits ? bytes : 0;
    scrape->totals[METRIC_SCRAPE_OMITTED] += !fits;
    return fits;
}

void scrape_add_alert(struct scrape *scrape, enum scrape_section section, enum metric metric,
                      const struct labels *labels, int32_t partition, int64_t count)
{
    if (count > 0 && scrape_admit(scrape, section, labels, 1, 1)) {
        samples_add_partition(scrape->samples, metric, labels, partition, count);
    } else {
        scrape->unnamed_alerts[metric] += count;
    }
}

struct stall scrape_track_stall(struct scrape *scrape, const struct labels *labels,
                                int32_t partition, int64_t offset, int64_t end_offset)
{
    int64_t now_ms = env_now_ms(scrape->broker->env);
    struct stall stall = {NULL, labels->hash + (uint64_t)partition, offset, end_offset, now_ms, -1};
    if (scrape->history == NULL || (end_offset >= 0 && end_offset <= offset)) {
        return stall;
    }
    const struct scrape_history *previous = scrape->broker->scrape_history;
    size_t bucket = stall.key % STALL_BUCKETS;
    const struct stall *old = previous != NULL ? previous->stalls[bucket] : NULL;
    for (; old != NULL && old->key != stall.key; old = old->next) {
        scrape->samples->work++;
    }
    if (old != NULL && old->offset == offset && old->end_offset >= 0) {
        stall.since_ms = old->since_ms;
        stall.grown_ms = end_offset > old->end_offset ? now_ms : old->grown_ms;
        stall.end_offset = end_offset >= 0 ? end_offset : old->end_offset;
    }
    stall.next = scrape->history->stalls[bucket];
    scrape->history->stalls[bucket] = arena_dup(&scrape->history->arena, &stall, sizeof stall);
    return stall;
}
