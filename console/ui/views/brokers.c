#include <stdio.h>

#include "console/model/broker_status.h"
#include "console/ui/views/view.h"
#include "console/model/freshness.h"
#include "console/model/outage.h"

static void id_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_id(c, b->id);
}

static void address_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_text(c, NULL);
    if (b->host != NULL) {
        snprintf(c->text, sizeof c->text, "%.255s:%d", b->host, (int)b->port);
    }
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    const struct model *m = row->owner;
    /* If no broker responds, a last known state of "up" cannot be trusted. */
    const char *state = b->alive && m->unreachable_ms != 0 ? "no answer" : model_broker_state(b);
    cell_text(c, !b->idle ? state : b->replicas > 0 ? "evacuated" : "empty");
    c->style = b->idle || (model_broker_responds(m, b->id) && broker_is_slow(b, SLOW_RESPONSES))
                   ? STYLE_WARNING
               : model_broker_responds(m, b->id) ? STYLE_GOOD
                                                 : STYLE_CRITICAL;
}

static void rack_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_text(c, b->rack == NULL ? glyph(GLYPH_NONE) : b->rack);
    c->style = b->rack == NULL ? STYLE_DIM : STYLE_NORMAL;
}

static void leaders_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_number(c, b->leaders);
}

/* Shows how far the broker's leader count is from an even share, such as "+50%". */
static void skew_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    const struct model *m = row->owner;
    int64_t leaders = 0;
    int64_t up = 0;
    for (int i = 0; i < m->broker_count; i++) {
        leaders += m->brokers[i].leaders;
        up += m->brokers[i].alive;
    }
    if (!b->alive || leaders == 0) {
        cell_number(c, MODEL_NONE);
        return;
    }
    int64_t percent = (b->leaders * up * 100 + leaders / 2) / leaders - 100;
    cell_number(c, percent);
    snprintf(c->text, sizeof c->text, "%+d%%", (int)percent);
}

/* Shows the disk usage of each log directory, such as "45%, 93%". */
static void dirs_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    for (int i = 0; i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        int64_t used = model_dir_used_percent(d);
        char number[TEXT_MAX];
        text_add(c->text, "%s%s%s", i == 0 ? "" : ", ",
                 d->error != NULL ? "failed" : text_number(used, number),
                 d->error == NULL && model_known(used) ? "%" : "");
        c->number = used > c->number ? used : c->number;
        if (d->error != NULL || model_reason_of_dir(MODEL_REASON_DIR_FULL, d)) {
            c->style = STYLE_WARNING;
        }
    }
    c->numeric = true;
    if (b->dir_count == 0) {
        cell_number(c, MODEL_UNKNOWN);
    }
}

static void replicas_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_number(c, b->replicas);
}

static void out_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_number(c, b->out_of_sync);
    c->style = b->out_of_sync > 0 ? STYLE_WARNING : STYLE_NORMAL;
}

static void size_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_size(c, b->size_bytes);
    view_add_age(c, b->dirs_read_ms, row->owner);
}

static void free_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_size(c, b->usable_bytes);
    view_add_age(c, b->dirs_read_ms, row->owner);
}

/* Shows whether the broker can restart without making partitions or the quorum unavailable. */
static void restart_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    const struct model *m = row->owner;
    char age[TEXT_MAX];
    c->number = b->stop.loses_quorum
                    ? INT64_MAX
                    : (b->stop.offline + b->stop.unclean) * 1000000 + b->stop.unwritable;
    c->numeric = true;
    c->style = STYLE_WARNING;
    /* The broker is not registered, so there is nothing to restart. */
    if (!b->alive && !b->fenced) {
        cell_text(c, glyph(GLYPH_NONE));
        c->style = STYLE_DIM;
    } else if (m->unreachable_ms != 0) {
        cell_text(c, NULL);
    } else if (b->alive && b->unresponsive_since_ms != 0) {
        text_add(c->text, "no reply for %s",
                 text_age(model_now_ms(m) - b->unresponsive_since_ms, age));
    } else {
        struct outage_verdict restart = outage_judge_broker(m, b);
        cell_text(c, restart.brief);
        c->style = restart.safety == OUTAGE_UNSAFE ? STYLE_CRITICAL
                   : restart.safety == OUTAGE_SAFE && !model_is_stale(m, restart.read_ms)
                       ? STYLE_NORMAL
                       : STYLE_WARNING;
    }
}

/* Returns the status, or one with unknown values if the broker's last report is out of date. */
static const struct broker_status *current_status(const struct row *row)
{
    const struct model_broker *b = row->item;
    return broker_status_of(model_broker_responds(row->owner, b->id) ? b
                                                                     : &(struct model_broker){0});
}

static void traffic_value(const struct row *row, struct cell *c, enum broker_traffic kind)
{
    const struct broker_status *s = current_status(row);
    char size[TEXT_MAX];
    cell_size(c, s->bytes_per_s[kind]);
    if (model_known(c->number)) {
        c->text[0] = '\0';
        text_add(c->text, "%s%s/s", s->read_ms == 0 && c->number > 0 ? "~" : "",
                 text_size(c->number, size));
    }
}

static void bytes_in_value(const struct row *row, struct cell *c)
{
    traffic_value(row, c, TRAFFIC_IN);
}

static void bytes_out_value(const struct row *row, struct cell *c)
{
    traffic_value(row, c, TRAFFIC_OUT);
}

static void response_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    int64_t response_us =
        model_broker_responds(row->owner, b->id) ? broker_response_us(b) : MODEL_UNKNOWN;
    cell_rate(c, response_us); /* CSV output is in milliseconds. */
    broker_latency_text(response_us, c->text);
    c->style = broker_is_slow(b, SLOW_RESPONSES) ? STYLE_WARNING : c->style;
}

static void version_value(const struct row *row, struct cell *c)
{
    cell_text(c, broker_status_of(row->item)->version);
}

static void uptime_value(const struct row *row, struct cell *c)
{
    cell_number(c, model_age_ms(row->owner, current_status(row)->started_ms));
    if (model_known(c->number)) {
        text_age(c->number, c->text);
    }
}

/* Counts the settings that await a restart. */
static void pending_value(const struct row *row, struct cell *c)
{
    cell_number(c, current_status(row)->restart_count);
    c->style = c->number > 0 ? STYLE_WARNING : c->style;
}

static const struct column columns[] = {
    {"broker", 6, 0, TEXT_RIGHT, 0, id_value},
    {"address", 14, 0, TEXT_LEFT, 7, address_value},
    {"state", 9, 0, TEXT_LEFT, 0, state_value},
    {"rack", 4, 16, TEXT_LEFT, 8, rack_value},
    {"leaders", 7, 0, TEXT_RIGHT, 0, leaders_value},
    {"skew", 5, 0, TEXT_RIGHT, 9, skew_value},
    {"replicas", 8, 0, TEXT_RIGHT, 8, replicas_value},
    {"out of sync", 11, 0, TEXT_RIGHT, 1, out_value},
    {"restart?", 16, 0, TEXT_LEFT, 0, restart_value},
    {"bytes in", 8, 0, TEXT_RIGHT, 2, bytes_in_value},
    {"bytes out", 9, 0, TEXT_RIGHT, 3, bytes_out_value},
    {"response", 8, 0, TEXT_RIGHT, 1, response_value},
    {"size", 9, 0, TEXT_RIGHT, 9, size_value},
    {"disk free", 9, 0, TEXT_RIGHT, 8, free_value},
    {"disks used", 10, 40, TEXT_LEFT, 5, dirs_value},
    {"version", 7, 24, TEXT_LEFT, 5, version_value},
    {"uptime", 6, 0, TEXT_RIGHT, 6, uptime_value},
    {"pending", 7, 0, TEXT_RIGHT, 6, pending_value},
};

static void load(struct view *v)
{
    for (int i = 0; i < v->model->broker_count; i++) {
        const struct model_broker *b = &v->model->brokers[i];
        if (model_reason_of_broker(v->scope.reason, b)) {
            table_add(&v->table, (struct row){{"", b->id}, b, v->model});
        }
    }
}

static bool has_problem(const struct row *row)
{
    const struct model_broker *b = row->item;
    for (enum broker_slowness kind = 0; kind < SLOWNESS_KINDS; kind++) {
        if (broker_is_slow(b, kind)) {
            return true;
        }
    }
    return !b->alive || b->unresponsive_since_ms != 0 || b->out_of_sync > 0 || b->idle ||
           broker_full_dir(b) != NULL || broker_status_of(b)->hung_dir != NULL ||
           broker_status_of(b)->restart_count > 0;
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    (void)v;
    const struct model_broker *b = row->item;
    to->id = VIEW_PARTITIONS;
    to->broker = b->id;
    return true;
}

const struct view_ops view_brokers = {
    .name = "brokers",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_LOG_DIRS | 1u << MODEL_QUORUM,
    .elects = VIEW_ELECTS_BROKER,
    .has_settings = true,
    .deletes = true,
    .load = load,
    .has_problem = has_problem,
    .open = open_row,
};
