/* Cells that the columns of a table fill. */
#include <stdio.h>

#include "console/model/model.h"
#include "console/term/table.h"

void cell_text(struct cell *c, const char *text)
{
    snprintf(c->text, sizeof c->text, "%s", text == NULL ? glyph(GLYPH_MISSING) : text);
    c->plain = false;
}

void cell_number(struct cell *c, int64_t number)
{
    text_number(number, c->text);
    c->number = number;
    c->numeric = true;
    c->plain = true;
    if (!model_known(number)) {
        c->style = STYLE_DIM;
    }
}

void cell_id(struct cell *c, int64_t id)
{
    cell_number(c, id);
    c->names = true;
    c->plain = false;
}

void cell_size(struct cell *c, int64_t bytes)
{
    cell_number(c, bytes);
    text_size(bytes, c->text);
}

void cell_rate(struct cell *c, int64_t rate_milli)
{
    cell_number(c, rate_milli);
    c->milli = true;
    text_rate(rate_milli, c->text);
}

void cell_about(struct cell *c, int64_t time_ms)
{
    char age[TEXT_MAX];
    cell_number(c, time_ms);
    if (model_known(time_ms)) {
        c->text[0] = '\0';
        text_add(c->text, "%s%s", time_ms == 0 ? "" : "~", text_age(time_ms, age));
    }
}
