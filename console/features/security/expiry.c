/* The expiry view: the TLS certificates of the brokers and of the console, and the delegation
 * tokens that the console's user may see. */
#include "console/base/time_format.h"
#include "console/core/app/output/listing.h"
#include "console/core/term/column.h"
#include "console/features/security/facts.h"
#include "console/features/security/screens.h"

/* The number in the id of a token's row. A certificate's is its broker, or MODEL_NO_BROKER. */
enum { TOKEN_ROW = MODEL_NO_BROKER - 1 };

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

static const struct column certificate_columns[] = {
    {"used by", 12, 0, TEXT_LEFT, 0, .value = holder_value},
    {FIELD(certificate, "subject"), 20, 64, TEXT_LEFT, 0, mark_issuer},
    {FIELD(certificate, "expires_ms"), 16, 0, TEXT_LEFT, 1},
    {FIELD(certificate, "left_ms"), 5, 0, TEXT_RIGHT, 0},
    {"state", 8, 0, TEXT_LEFT, 0, .value = state_value},
};

static void renewers_value(const struct row *row, struct cell *c)
{
    const char *renewers = ((const struct model_token *)row->item)->renewers;
    cell_text(c, renewers[0] != '\0' ? renewers : "none");
    c->style = renewers[0] != '\0' ? STYLE_NORMAL : STYLE_DIM;
}

static void mark_expired(UNUSED const struct row *row, struct cell *c)
{
    if (c->number <= 0) {
        snprintf(c->text, sizeof c->text, "expired");
        c->style = STYLE_DIM;
    }
}

static const struct column token_columns[] = {
    {FIELD(token, "id"), 22, 0, TEXT_LEFT, 0},
    {FIELD(token, "owner"), 8, 48, TEXT_NAME, 0},
    {FIELD(token, "left_ms"), 7, 0, TEXT_RIGHT, 0, mark_expired},
    {FIELD(token, "renewable_ms"), 9, 0, TEXT_RIGHT, 1, mark_expired},
    {FIELD(token, "renewers"), 12, 70, TEXT_LEFT, 2, renewers_value},
    {FIELD(token, "requester"), 10, 48, TEXT_NAME, 3},
    {FIELD(token, "issued_ms"), 16, 0, TEXT_LEFT, 4},
};

static bool is_token(const struct row *row)
{
    return row->id.number == TOKEN_ROW;
}

static int64_t expires_ms_of(const struct row *row)
{
    return is_token(row) ? ((const struct model_token *)row->item)->expires_ms
                         : ((const struct model_certificate *)row->item)->expires_ms;
}

DEFINE_CELL(kind_value, void, cell_text(c, is_token(row) ? "token" : "certificate"))

static void name_value(const struct row *row, struct cell *c)
{
    view_show_name(row, c);
    if (!is_token(row)) {
        mark_issuer(row, c);
    }
}

static void user_value(const struct row *row, struct cell *c)
{
    if (is_token(row)) {
        cell_text(c, ((const struct model_token *)row->item)->owner);
    } else {
        holder_value(row, c);
    }
}

static void left_value(const struct row *row, struct cell *c)
{
    cell_value(c, UNIT_DURATION,
               value_number(MAX(expires_ms_of(row) - model_now_ms(row->owner), 0)));
}

static void expires_value(const struct row *row, struct cell *c)
{
    text_add(c->text, "%.16s", time_format_local(expires_ms_of(row), TEXT_BUFFER));
}

static void either_state_value(const struct row *row, struct cell *c)
{
    if (!is_token(row)) {
        state_value(row, c);
    } else if (expires_ms_of(row) <= model_now_ms(row->owner)) {
        cell_styled(c, STYLE_DIM, "expired");
    } else {
        cell_styled(c, STYLE_GOOD, "ok");
    }
}

static void renewal_value(const struct row *row, struct cell *c)
{
    const struct model_token *t = is_token(row) ? row->item : NULL;
    if (t != NULL && t->max_ms > model_now_ms(row->owner)) {
        text_add(c->text, "for %s%s%s", TEXT_AGE(t->max_ms - model_now_ms(row->owner)),
                 t->renewers[0] != '\0' ? ", also by " : "", t->renewers);
    }
}

static const struct column columns[] = {
    {"kind", 11, 0, TEXT_LEFT, 1, .value = kind_value},
    {"name", 22, 64, TEXT_LEFT, 0, .value = name_value},
    {"used by", 12, 48, TEXT_NAME, 0, .value = user_value},
    {"expires", 16, 0, TEXT_LEFT, 2, .value = expires_value},
    {"left", 5, 0, TEXT_RIGHT, 0, .value = left_value},
    {"state", 8, 0, TEXT_LEFT, 0, .value = either_state_value},
    {"renewable", 9, 70, TEXT_LEFT, 3, .value = renewal_value},
};

static void load(struct view *v)
{
    const struct model_security *s = &v->model->security;
    /* Certificates and tokens have no JSON in common. */
    v->table.exports_columns |= v->scope.section == NULL;
    FOR_EACH(c, s->certificates,
             view_shows_section(v, &section_certificates) ? s->certificate_count : 0) {
        table_add(&v->table, (struct row){{c->subject, c->broker}, c, v->model});
    }
    const struct security_facts *facts = security_facts_of(v->model);
    FOR_EACH(t, facts->tokens, view_shows_section(v, &section_tokens) ? facts->token_count : 0) {
        table_add(&v->table, (struct row){{t->id, TOKEN_ROW}, t, v->model});
    }
}

/* No action applies to a certificate, but a token can be created from its row too. */
static void identify_row(struct object *o)
{
    o->name = is_token(o->row) ? o->name : NULL;
}

static void add_head(const struct view *v, struct view_head *h)
{
    const char *error = v->model->parts[MODEL_TOKENS].error;
    if (view_shows_section(v, &section_certificates) && v->model->security.certificate_count == 0) {
        view_head_text(h, STYLE_NORMAL, "the console has made no TLS connection to a broker");
    }
    if (view_shows_section(v, &section_tokens) && error != NULL) {
        HEAD_LINE(h, v->scope.section != NULL ? STYLE_WARNING : STYLE_DIM,
                  "tokens cannot be listed: %s", error);
    }
}

enum {
    /* Polling the log directories connects to every broker. */
    CERTIFICATE_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
    TOKEN_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_TOKENS
};

const struct view_section section_certificates = {
    "certificates",
    NULL,
    VIEW_COLUMNS(certificate_columns),
    .fields = &certificate_fields,
    .parts = CERTIFICATE_PARTS,
    .needs = NEEDS_ALL_BROKERS,
};
const struct view_section section_tokens = {"tokens",
                                            &object_token,
                                            VIEW_COLUMNS(token_columns),
                                            .fields = &token_fields,
                                            .parts = TOKEN_PARTS,
                                            .rows_from = MODEL_TOKENS};

const struct view_ops view_expiry = {
    .name = "expiry",
    .position = 140,
    .is_kept = true,
    .rows = &object_token,
    .identify_row = identify_row,
    SECURITY_VIEW,
    VIEW_COLUMNS(columns),
    .parts = CERTIFICATE_PARTS,
    .optional_parts = TOKEN_PARTS,
    .load = load,
    .head = add_head,
    LISTING(.needs = NEEDS_ALL_BROKERS),
};
