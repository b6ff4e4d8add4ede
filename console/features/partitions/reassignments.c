/* The reassignments view: progress, copy rate and estimated time left for each moving partition. */

#include "console/core/app/output/listing.h"
#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/storage/tiering.h"
#include "console/core/term/column.h"
#include "console/core/text/meter.h"
#include "console/core/views/view.h"
#include "console/features/partitions/screens.h"
#include "console/core/engine/replication_throttle.h"

enum { METER_CELLS = 10 };

/* Combined progress of the replicas being added, relative to the leader. It owns their row. */
struct progress {
    int64_t copied_bytes;
    int64_t total_bytes;
    int64_t rate;           /* The combined copy rate of the new replicas, in bytes per second. */
    struct field_value lag; /* Total lag in records. */
    struct field_value lag_ms; /* Largest time lag of any new replica. */
    bool lacks_size; /* A new replica was not read, so copied_bytes and rate are lower bounds. */
};

/* Returns the bytes that a new replica copies in all. The leader of a tiered partition keeps
 * copying and deleting segments, so its sizes say little once the replica has started. */
static int64_t total_bytes_of(const struct model *m, const struct model_partition *p,
                              const struct model_replica *r)
{
    int64_t left = tiering_applies(p) && r->size_bytes > 0
                       ? tiering_bytes_of_offsets(p, model_lag_of(p, r).records)
                       : MODEL_UNKNOWN;
    return model_known(left) ? model_sum(r->size_bytes, left)
                             : tiering_bytes_to_copy(m, p, r->broker);
}

static struct progress progress_of(const struct model *m, const struct model_partition *p)
{
    struct progress sum = {MODEL_UNKNOWN,
                           MODEL_UNKNOWN,
                           MODEL_UNKNOWN,
                           value_number(MODEL_NONE),
                           value_number(MODEL_NONE),
                           false};
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (!r->adding) {
            continue;
        }
        value_add(&sum.lag, value_sampled_at(model_lag_of(p, r).records, m, r->sampled_ms));
        const struct model_replica_progress *pace = model_replica_progress_of(r);
        sum.rate = model_sum(sum.rate, pace->size_rate);
        value_raise(&sum.lag_ms, value_number(pace->lag_ms));
        sum.lacks_size = sum.lacks_size || r->size_bytes == MODEL_UNKNOWN ||
                         !model_broker_responds(m, r->broker);
        int64_t total_bytes = total_bytes_of(m, p, r);
        if (model_known(total_bytes)) {
            sum.total_bytes = model_sum(sum.total_bytes, total_bytes);
            sum.copied_bytes = model_sum(sum.copied_bytes, r->size_bytes);
        }
    }
    return sum;
}

static void meter_value(const struct row *row, struct cell *c)
{
    const struct progress *p = row->owner;
    meter_with_percent(p->copied_bytes, p->total_bytes, METER_CELLS, c->text);
}

static void copied_value(const struct row *row, struct cell *c)
{
    const struct progress *p = row->owner;
    cell_value(c, UNIT_BYTES, value_sum(p->copied_bytes, !p->lacks_size));
}

static void rate_value(const struct row *row, struct cell *c)
{
    const struct progress *p = row->owner;
    cell_value(c, UNIT_BYTE_RATE, value_sum(p->rate, !p->lacks_size));
}

DEFINE_CELL(lag_value, void, cell_value(c, UNIT_COUNT, ((const struct progress *)row->owner)->lag))
DEFINE_CELL(time_lag_value, void,
            cell_value(c, UNIT_ESTIMATE, ((const struct progress *)row->owner)->lag_ms))

static void eta_value(const struct row *row, struct cell *c)
{
    const struct progress *p = row->owner;
    bool known = !p->lacks_size && model_known(p->total_bytes) && model_known(p->copied_bytes) &&
                 model_known(p->rate);
    int64_t left = known ? p->total_bytes - p->copied_bytes : 0;
    if (known && left > 0 && p->rate > 0) {
        cell_estimate(c, model_from_double((double)left / (double)p->rate * 1000));
    } else {
        cell_estimate(c, known && left <= 0 ? 0 : MODEL_UNKNOWN);
    }
}

static const struct column columns[] = {
    {FIELD(reassignment, "topic"), 12, 0, TEXT_NAME, 0},
    {FIELD(reassignment, "partition"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(reassignment, "adding"), 6, 16, TEXT_LEFT, 0},
    {FIELD(reassignment, "removing"), 8, 16, TEXT_LEFT, 0},
    {"progress", METER_CELLS + 5, 0, TEXT_LEFT, 1, .value = meter_value},
    {"copied", 9, 0, TEXT_RIGHT, 4, .value = copied_value},
    {"size", 9, 0, TEXT_RIGHT, 2, .item = view_row_owner, SHOW(progress, total_bytes, BYTES)},
    {"rate", 9, 0, TEXT_RIGHT, 3, .value = rate_value},
    {"ETA", 5, 0, TEXT_RIGHT, 0, .value = eta_value},
    {"records left", 12, 0, TEXT_RIGHT, 5, .value = lag_value},
    {"behind", 6, 0, TEXT_RIGHT, 6, .value = time_lag_value},
};

static void load(struct view *v)
{
    FOR_EACH(t, v->model->topics, v->model->topic_count) {
        FOR_EACH(p, t->partitions, t->partition_count) {
            if (model_is_reassigning(p)) {
                struct progress *progress = arena_alloc(&v->arena, sizeof *progress);
                *progress = progress_of(v->model, p);
                table_add(&v->table, (struct row){{t->name, p->partition}, p, progress});
            }
        }
    }
}

/* Appends the brokers' replication throttles: "; throttled to 20.0 MiB/s on broker 1, 2, 3". */
static void add_throttles(const struct model *m, char out[TEXT_MAX])
{
    int64_t previous = MODEL_NONE;
    FOR_EACH(b, m->brokers, m->broker_count) {
        int64_t rate = throttle_rate_of(m, b->id, THROTTLE_LEADER);
        if (model_known(rate) && rate == previous) {
            text_add(out, ", %d", (int)b->id);
        } else if (model_known(rate)) {
            text_add(out, "; throttled to %s/s on broker %d", TEXT_SIZE(rate), (int)b->id);
            previous = rate;
        }
    }
}

static void header_line(const struct view *v, struct view_head *h)
{
    int topics = ARRAY_SUM(int, topic, v->model->topics, v->model->topic_count, topic->throttled);
    enum style style = topics > 0 && v->table.row_count == 0 ? STYLE_WARNING : STYLE_NORMAL;
    char *line = view_head_line(h, style);
    bool known = v->model->parts[MODEL_REASSIGNMENTS].state == MODEL_READ;
    text_add(line, "%s",
             v->table.row_count > 0 ? "copying"
             : known                ? "no reassignments in progress"
                                    : "reassignment status is unknown");
    add_throttles(v->model, line);
    if (model_count_healing(v->model) > 0) {
        text_add(line, "; see also the Healing tab");
    }
    /* Put the warning about throttled topics on its own line, so that it fits a narrow terminal. */
    if (topics > 0) {
        HEAD_LINE(h, style, "throttled topics: %s%s", TEXT_COUNT(topics),
                  v->table.row_count > 0 ? "; change the rate with :cluster throttle RATE"
                                         : "; remove with :cluster throttle off");
    }
}

const struct view_ops view_reassignments = {
    .name = "reassignments",
    .position = 80,
    .is_kept = true,
    .rows = &object_partition,
    .fields = &reassignment_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS | 1u << MODEL_LOG_DIRS |
             1u << MODEL_CONFIGS | 1u << MODEL_SETTINGS | 1u << MODEL_REASSIGNMENTS,
    .rows_from = MODEL_REASSIGNMENTS,
    .load = load,
    .opens = "partitions",
    .head = header_line,
    LISTING(.needs = NEEDS_LIVE_BROKERS, .polls_broker_settings = true),
};
