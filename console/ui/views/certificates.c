/* The certificates view: when the TLS certificates of the brokers and of the console expire. */
#include "console/model/time_format.h"
#include "console/ui/views/view.h"

static void holder_value(const struct row *row, struct cell *c)
{
    if (row->id.number == MODEL_NO_BROKER) {
        cell_text(c, "this console");
    } else {
        text_add(c->text, "broker %d", (int)row->id.number);
    }
}

static void subject_value(const struct row *row, struct cell *c)
{
    const struct model_certificate *certificate = row->item;
    text_add(c->text, "%s%s", certificate->subject, certificate->is_issuer ? " (its CA)" : "");
}

static void expiry_value(const struct row *row, struct cell *c)
{
    const struct model_certificate *certificate = row->item;
    char time[TEXT_MAX];
    text_add(c->text, "%.16s", time_format_utc(certificate->expires_ms, time));
}

static void left_value(const struct row *row, struct cell *c)
{
    const struct model_certificate *certificate = row->item;
    cell_number(c, certificate->expires_ms - model_now_ms(row->owner));
    text_age(c->number > 0 ? c->number : 0, c->text);
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_certificate *certificate = row->item;
    bool expired = certificate->expires_ms <= model_now_ms(row->owner);
    cell_text(c, expired ? "expired" : certificate->expiring ? "expiring" : "ok");
    c->style = expired ? STYLE_CRITICAL : certificate->expiring ? STYLE_WARNING : STYLE_GOOD;
}

static const struct column columns[] = {
    {"used by", 12, 0, TEXT_LEFT, 0, holder_value},
    {"issued to", 20, 64, TEXT_LEFT, 0, subject_value},
    {"expires (UTC)", 16, 0, TEXT_LEFT, 1, expiry_value},
    {"left", 5, 0, TEXT_RIGHT, 0, left_value},
    {"state", 8, 0, TEXT_LEFT, 0, state_value},
};

static void load(struct view *v)
{
    for (int i = 0; i < v->model->security.certificate_count; i++) {
        const struct model_certificate *c = &v->model->security.certificates[i];
        table_add(&v->table, (struct row){{c->subject, c->broker}, c, v->model});
    }
}

static bool header_line(const struct view *v, int index, struct cell *line)
{
    cell_text(line, "the console has made no TLS connection to a broker");
    return index == 0 && v->table.row_count == 0;
}

const struct view_ops view_certificates = {
    .name = "certificates",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    /* Polling the log directories connects to every broker. */
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
    .load = load,
    .head = header_line,
};
