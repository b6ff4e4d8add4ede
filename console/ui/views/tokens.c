/* The tokens view: the delegation tokens that the console's user may see. */
#include "console/term/column.h"
#include "console/ui/views/security.h"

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

static const struct column columns[] = {
    {FIELD(token, "id"), 22, 0, TEXT_LEFT, 0},
    {FIELD(token, "owner"), 8, 48, TEXT_NAME, 0},
    {FIELD(token, "left_ms"), 7, 0, TEXT_RIGHT, 0, mark_expired},
    {FIELD(token, "renewable_ms"), 9, 0, TEXT_RIGHT, 1, mark_expired},
    {FIELD(token, "renewers"), 12, 70, TEXT_LEFT, 2, renewers_value},
    {FIELD(token, "requester"), 10, 48, TEXT_NAME, 3},
    {FIELD(token, "issued_ms"), 16, 0, TEXT_LEFT, 4},
};

static void load(struct view *v)
{
    FOR_EACH(token, v->model->security.tokens, v->model->security.token_count) {
        table_add(&v->table, (struct row){{token->id, 0}, token, v->model});
    }
}

static void header_line(const struct view *v, struct view_head *h)
{
    const char *error = v->model->parts[MODEL_TOKENS].error;
    if (error != NULL) {
        HEAD_LINE(h, STYLE_WARNING, "tokens cannot be listed: %s", error);
    }
}

const struct view_ops view_tokens = {
    .name = "tokens",
    .rows = OBJECT_TOKEN,
    SECURITY_VIEW,
    .fields = &token_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_TOKENS,
    .rows_from = MODEL_TOKENS,
    .load = load,
    .head = header_line,
};
