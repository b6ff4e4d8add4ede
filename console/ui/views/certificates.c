/* The certificates view: when the TLS certificates of the brokers and of the console expire. */
#include "console/term/column.h"
#include "console/ui/views/security.h"

static void holder_value(const struct row *row, struct cell *c)
{
    if (row->id.number == MODEL_NO_BROKER) {
        cell_text(c, "this console");
    } else {
        text_add(c->text, "broker %d", (int)row->id.number);
    }
}

DEFINE_CELL(mark_issuer, struct model_certificate,
            text_add(c->text, "%s", it->is_issuer ? " (its CA)" : ""))

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_certificate *certificate = row->item;
    bool expired = certificate->expires_ms <= model_now_ms(row->owner);
    cell_text(c, expired ? "expired" : certificate->expiring ? "expiring" : "ok");
    c->style = expired ? STYLE_CRITICAL : certificate->expiring ? STYLE_WARNING : STYLE_GOOD;
}

static const struct column columns[] = {
    {"used by", 12, 0, TEXT_LEFT, 0, .value = holder_value},
    {FIELD(certificate, "subject"), 20, 64, TEXT_LEFT, 0, mark_issuer},
    {FIELD(certificate, "expires_ms"), 16, 0, TEXT_LEFT, 1},
    {FIELD(certificate, "left_ms"), 5, 0, TEXT_RIGHT, 0},
    {"state", 8, 0, TEXT_LEFT, 0, .value = state_value},
};

static void load(struct view *v)
{
    FOR_EACH(c, v->model->security.certificates, v->model->security.certificate_count) {
        table_add(&v->table, (struct row){{c->subject, c->broker}, c, v->model});
    }
}

static void header_line(const struct view *v, struct view_head *h)
{
    if (v->table.row_count == 0) {
        view_head_text(h, STYLE_NORMAL, "the console has made no TLS connection to a broker");
    }
}

const struct view_ops view_certificates = {
    .name = "certificates",
    SECURITY_VIEW,
    .fields = &certificate_fields,
    VIEW_COLUMNS(columns),
    /* Polling the log directories connects to every broker. */
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
    .load = load,
    .head = header_line,
};
