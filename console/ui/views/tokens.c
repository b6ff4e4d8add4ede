/* The tokens view: the delegation tokens that the console's user may see. */
#include "console/model/security.h"
#include "console/model/time_format.h"
#include "console/ui/views/view.h"

static const struct model_token *token_of(const struct row *row)
{
    return row->item;
}

static void id_value(const struct row *row, struct cell *c)
{
    cell_text(c, token_of(row)->id);
}

static void owner_value(const struct row *row, struct cell *c)
{
    cell_text(c, security_user_name(token_of(row)->owner));
}

static void requester_value(const struct row *row, struct cell *c)
{
    const char *requester = token_of(row)->requester;
    cell_text(c, requester != NULL ? security_user_name(requester) : NULL);
}

static void renewers_value(const struct row *row, struct cell *c)
{
    const char *renewers = token_of(row)->renewers;
    cell_text(c, renewers[0] != '\0' ? renewers : "none");
    c->style = renewers[0] != '\0' ? STYLE_NORMAL : STYLE_DIM;
}

static void show_time_left(const struct row *row, int64_t at_ms, struct cell *c)
{
    cell_number(c, at_ms - model_now_ms(row->owner));
    if (c->number > 0) {
        text_age(c->number, c->text);
    } else {
        c->text[0] = '\0';
        text_add(c->text, "expired");
        c->style = STYLE_DIM;
    }
}

static void left_value(const struct row *row, struct cell *c)
{
    show_time_left(row, token_of(row)->expires_ms, c);
}

static void renewable_value(const struct row *row, struct cell *c)
{
    const struct model_token *token = token_of(row);
    show_time_left(row, token->expires_ms > model_now_ms(row->owner) ? token->max_ms : 0, c);
}

static void issued_value(const struct row *row, struct cell *c)
{
    char time[TEXT_MAX];
    text_add(c->text, "%.16s", time_format_utc(token_of(row)->issued_ms, time));
}

static const struct column columns[] = {
    {"token id", 22, 0, TEXT_LEFT, 0, id_value},
    {"owner", 8, 48, TEXT_NAME, 0, owner_value},
    {"left", 7, 0, TEXT_RIGHT, 0, left_value},
    {"renewable", 9, 0, TEXT_RIGHT, 1, renewable_value},
    {"renewers", 12, 70, TEXT_LEFT, 2, renewers_value},
    {"created by", 10, 48, TEXT_NAME, 3, requester_value},
    {"created (UTC)", 16, 0, TEXT_LEFT, 4, issued_value},
};

static void load(struct view *v)
{
    for (int i = 0; i < v->model->security.token_count; i++) {
        const struct model_token *token = &v->model->security.tokens[i];
        table_add(&v->table, (struct row){{token->id, 0}, token, v->model});
    }
}

static bool header_line(const struct view *v, int index, struct cell *line)
{
    const char *error = v->model->parts[MODEL_TOKENS].error;
    if (index > 0 || error == NULL) {
        return false;
    }
    text_add(line->text, "tokens cannot be listed: %s", error);
    line->style = STYLE_WARNING;
    return true;
}

const struct view_ops view_tokens = {
    .name = "tokens",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_TOKENS,
    .rows_from = MODEL_TOKENS,
    .deletes = true,
    .add_command = "token create ",
    .load = load,
    .head = header_line,
};
