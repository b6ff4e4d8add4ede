#include "console/core/engine/copy_progress.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/replication_throttle.h"
#include "console/core/text/meter.h"

enum {
    ASSUMED_BYTES_PER_S = 50 << 20,
    BATCH_OVERHEAD_S = 1,
    /* Kafka enforces a throttle over 11 s, so a shorter measurement shows only a burst. */
    MIN_MEASURED_MS = 11000
};

bool copy_progress_applies(const struct action *a)
{
    return (a->plan.copies_data || action_copies_locally(a)) && a->plan.needs_verification;
}

static void measure_row(struct action_row *row, const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    int64_t size_bytes = row->size_bytes - row->skipped_bytes;
    int64_t copied = 0;
    for (int i = 0; p != NULL && i < p->replica_count && size_bytes > 0; i++) {
        const struct model_replica *r = &p->replicas[i];
        if (action_row_adds(row, r->broker)) {
            bool whole = r->in_sync || r->size_bytes > size_bytes;
            copied = model_sum(copied, whole ? size_bytes : r->size_bytes);
        }
    }
    row->copied_bytes = MAX(copied, row->copied_bytes);
}

int32_t copy_progress_find_dead_destination(const struct action_row *row, const struct model *m)
{
    for (int i = 0; i < row->to_replicas.count && !row->is_reverted && !row->cancel_first; i++) {
        int32_t id = row->to_replicas.ids[i];
        if (action_row_adds(row, id) && !model_broker_is_alive(m, id)) {
            return id;
        }
    }
    return MODEL_NO_BROKER;
}

/* A reassignment waits indefinitely for a destination that is down, so the operator must be told.
 */
static void check_destinations(struct action *a, const struct action_row *row,
                               const struct model *m)
{
    int32_t id = copy_progress_find_dead_destination(row, m);
    if (id != MODEL_NO_BROKER) {
        text_format(a->moves.wait_reason,
                    "broker %d is down or fenced; bring it back, or stop this change and run: "
                    "barnabas change undo %s",
                    (int)id, a->entry_id[0] == '\0' ? "last" : a->entry_id);
    }
}

/* One direction of a broker's replication traffic during a batch. */
struct channel {
    double bytes_per_s;
    double bytes;
};

static void add_traffic(struct channel *channels, const struct model *m, int64_t broker,
                        enum throttle_side side, double bytes)
{
    const struct model_broker *b = model_find_broker(m, (int32_t)broker);
    if (b != NULL) {
        channels[(b - m->brokers) * THROTTLE_SIDES + side].bytes += bytes;
    }
}

/* Returns the seconds that the batch's slowest channel needs, and empties the channels. */
static double end_batch(struct channel *channels, int count)
{
    double longest = 0;
    for (int i = 0; i < count; i++) {
        double seconds = channels[i].bytes / channels[i].bytes_per_s;
        longest = MAX(seconds, longest);
        channels[i].bytes = 0;
    }
    return longest + BATCH_OVERHEAD_S;
}

/* Predicts the remaining seconds. Brokers copy in parallel, each within its own throttle. */
static double predict_seconds(const struct action *a, const struct model *m)
{
    int count = m->broker_count * THROTTLE_SIDES;
    struct channel *channels = mem_array((size_t)count + 1, sizeof *channels);
    int64_t assumed = MAX(a->throttle.rate, ASSUMED_BYTES_PER_S);
    double seconds = 0;
    int rows = 0;
    for (int i = 0; i < count; i++) {
        int64_t rate = throttle_rate_of(m, m->brokers[i / THROTTLE_SIDES].id,
                                        (enum throttle_side)(i % THROTTLE_SIDES));
        rate = a->plan.is_intent ? a->throttle.rate : rate;
        channels[i].bytes_per_s = (double)(rate > 0 ? rate : assumed);
    }
    for (int i = a->batch.from; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        for (int k = 0; k < row->to_replicas.count; k++) {
            if (action_row_adds(row, row->to_replicas.ids[k])) {
                double left = (double)(action_row_copy_bytes(row) - row->copied_bytes) /
                              action_row_copies(row);
                add_traffic(channels, m, row->before, THROTTLE_LEADER, left);
                add_traffic(channels, m, row->to_replicas.ids[k], THROTTLE_FOLLOWER, left);
            }
        }
        rows += action_row_changes(&a->plan, row);
        if (rows == ACTION_BATCH_COPIES || (rows > 0 && i == a->plan.row_count - 1)) {
            seconds += end_batch(channels, count);
            rows = 0;
        }
    }
    mem_free(channels);
    return seconds;
}

void copy_progress_update(struct action *a, const struct model *m)
{
    const double limit = 1e15; /* Keeps the conversions to integers in range. */
    struct action_moves *c = &a->moves;
    bool moves_dirs = action_copies_locally(a);
    if (moves_dirs) {
        a->throttle.rate = a->spec.ops->local_copy_rate(&a->spec, m);
    }
    c->total_bytes = c->copied_bytes = 0;
    c->wait_reason[0] = '\0';
    for (int i = 0; i < a->plan.row_count; i++) {
        struct action_row *row = &a->plan.rows[i];
        if (row->state == ACTION_ROW_DONE) {
            row->copied_bytes = action_row_copy_bytes(row);
        } else if (i >= a->batch.from && i < a->batch.to) {
            measure_row(row, m);
            check_destinations(a, row, m);
        }
        c->total_bytes = model_sum(c->total_bytes, action_row_copy_bytes(row));
        c->copied_bytes = model_sum(c->copied_bytes, row->copied_bytes);
    }
    if (a->sent_count == 0 || c->wait_reason[0] != '\0' ||
        c->baseline_throttle != a->throttle.rate) {
        c->baseline_ms = m->taken_ms;
        c->baseline_bytes = c->copied_bytes;
        c->baseline_throttle = a->throttle.rate;
    }
    int64_t elapsed_ms = m->taken_ms - c->baseline_ms;
    int64_t dir_rate = a->throttle.rate > 0 ? a->throttle.rate : ASSUMED_BYTES_PER_S;
    double seconds = moves_dirs ? (double)(c->total_bytes - c->copied_bytes) / (double)dir_rate
                                : predict_seconds(a, m);
    c->bytes_per_s = MODEL_UNKNOWN;
    if (elapsed_ms >= MIN_MEASURED_MS) {
        c->bytes_per_s = model_from_double((double)(c->copied_bytes - c->baseline_bytes) * 1000 /
                                           (double)elapsed_ms);
    }
    if (c->bytes_per_s > 0 && c->copied_bytes < c->total_bytes) {
        seconds = (double)(c->total_bytes - c->copied_bytes) / (double)c->bytes_per_s;
    }
    c->eta_ms = (int64_t)((seconds < limit ? seconds : limit) * 1000);
}

static void add_duration(char out[TEXT_MAX], int64_t ms)
{
    long long minutes = (ms + 30000) / 60000;
    if (ms < 90000) {
        text_add(out, "%d s", (int)((ms + 999) / 1000));
    } else if (minutes < 90) {
        text_add(out, "%lld min", minutes);
    } else {
        text_add(out, "%lld h %lld min", minutes / 60, minutes % 60);
    }
}

char *copy_progress_estimate(const struct action *a, char out[TEXT_MAX])
{
    if (a->plan.is_intent && a->plan.row_count == 0) {
        return text_format(out, "The cluster continues if the console exits.");
    }
    text_format(out, "About ");
    add_duration(out, a->moves.eta_ms);
    if (a->throttle.rate > 0) {
        text_add(out, " at the current throttle of %s/s.", TEXT_SIZE(a->throttle.rate));
    } else {
        text_add(out, " if each broker copies %d MiB/s; %s.", ASSUMED_BYTES_PER_S >> 20,
                 a->throttle.rate == MODEL_NONE ? "no throttle is set" : "the throttle is unknown");
    }
    text_add(out, " %s",
             action_copies_locally(a) ? "The broker continues if the console exits."
             : a->plan.is_intent      ? "The cluster continues if the console exits."
                                      : "Keep the console open until it finishes.");
    return out;
}

char *copy_progress_meter(const struct action *a, int cells, char out[TEXT_MAX])
{
    /* Each partition counts as one more byte, so that the meter is not full before the end. */
    struct action_progress t = action_progress(a);
    return meter_with_percent(model_sum(a->moves.copied_bytes, t.done),
                              model_sum(a->moves.total_bytes, t.done + t.failed + t.left), cells,
                              out);
}

char *copy_progress_bytes(const struct action *a, char out[TEXT_MAX])
{
    text_size(a->moves.copied_bytes, out);
    text_add(out, " of %s, ", TEXT_SIZE(a->moves.total_bytes));
    if (a->moves.wait_reason[0] != '\0') {
        text_add(out, "ETA unknown");
        return out;
    }
    if (model_known(a->moves.bytes_per_s)) {
        text_add(out, "%s/s, ", TEXT_SIZE(a->moves.bytes_per_s));
    }
    text_add(out, "ETA ");
    add_duration(out, a->moves.eta_ms);
    return out;
}
