/* What is shown of an action, in words. */
#include <string.h>

#include "common/base/assert.h"
#include "console/actions/action_ops.h"
#include "console/actions/journal_entry.h"

struct lines {
    struct action_line *at;
    int count;
    int rows_at;
};

static char *add_line(struct lines *l, const char *label, enum style style)
{
    ASSERT(l->count < ACTION_MAX_LINES);
    struct action_line *line = &l->at[l->count++];
    line->label = label;
    line->style = style;
    line->optional = false;
    line->one_line = false;
    line->text[0] = '\0';
    return line->text;
}

static void add_objects(struct lines *l, const struct action_plan *plan)
{
    for (int i = 0; i < plan->object_count; i++) {
        ASSERT(l->count < ACTION_MAX_LINES);
        l->at[l->count++] = plan->objects[i];
    }
}

static void add_preview(struct lines *l, const struct action *a)
{
    bool unseen = a->rows_seen < action_row_count(a);
    if (a->anew) {
        text_add(add_line(l, "", STYLE_WARNING),
                 "It changed after you were asked. Nothing was sent; this is how it stands now.");
    }
    add_objects(l, &a->plan);
    l->rows_at = l->count;
    if (a->plan.verdict[0] != '\0') {
        text_add(add_line(l, "", STYLE_WARNING), "%s", a->plan.verdict);
    }
    if (a->outdated) {
        text_add(add_line(l, "", STYLE_WARNING), "The cluster has changed since this was shown.%s",
                 a->plan.possible ? " y shows it anew before anything is sent."
                                  : " Close it, and ask again.");
    }
    if (a->plan.possible) {
        action_kafka(a, add_line(l, "in Kafka", STYLE_DIM));
        l->at[l->count - 1].optional = true;
    }
    char *last = add_line(l, "", STYLE_KEY);
    if (!a->plan.possible) {
        text_add(last, "Any key closes. Nothing will be changed.");
    } else if (unseen && a->early) {
        text_add(last, "y does not count yet: only %d of %d rows were shown. End, then y.",
                 a->rows_seen, action_row_count(a));
    } else if (unseen) {
        text_add(last, "PgDn shows more; y counts after the last. Other keys close.");
    } else {
        text_add(last, "%s%s. Any other key, even Enter, changes nothing.",
                 action_kind_of(a)->agree,
                 a->plan.type_name[0] == '\0' ? "" : ", once its name was typed");
    }
}

static void add_progress(struct lines *l, const struct action *a)
{
    struct action_tally t = action_tally(a);
    bool many = a->batch.from > 0 || !stage_is_last(a);
    if (a->plan.follows || many) {
        text_add(add_line(l, "done", STYLE_NORMAL), "%d of %d", t.done, t.done + t.failed + t.left);
    }
    text_add(add_line(l, "", STYLE_WARNING), "%s",
             a->state == ACTION_SETTLING ? "Agreed. Waiting until the cluster shows it."
                                         : "Sent. Waiting for the cluster's answer.");
    if (a->stop) {
        text_add(add_line(l, "", STYLE_KEY), "It stops after these. Esc goes on meanwhile.");
    } else if (many && !stage_is_last(a)) {
        text_add(add_line(l, "", STYLE_KEY), "s stops after these. Esc goes on meanwhile.");
    } else {
        text_add(add_line(l, "", STYLE_KEY), "Esc goes on meanwhile; it cannot be called back.");
    }
}

/* Under what it was written down, and what can be made of it. */
static void add_record(struct lines *l, const struct action *a)
{
    bool changed = a->result == ACTION_DONE || a->result == ACTION_PARTLY;
    if (a->record_id[0] == '\0') {
        return;
    }
    if ((a->result == ACTION_PARTLY || a->result == ACTION_UNKNOWN) && a->plan.follows) {
        text_add(add_line(l, "to resume", STYLE_NORMAL), "barnabas resume %s", a->record_id);
    }
    if (changed && action_reversible(a)) {
        text_add(add_line(l, "to undo", STYLE_NORMAL), "barnabas undo %s", a->record_id);
    }
}

static void add_typing(struct lines *l, const struct action *a)
{
    char safe[TEXT_MAX];
    const char *name = action_asked_name(a);
    if (a->plan.type_name[0] != '\0') {
        text_add(add_line(l, "", STYLE_CRITICAL), "This cannot be taken back.");
    }
    if (a->mistyped) {
        text_add(add_line(l, "", STYLE_WARNING), "That was another name. Nothing was sent.");
    }
    text_add(add_line(l, "", STYLE_KEY), "Type %s, and Enter, to agree. Esc changes nothing.",
             text_safe(name, safe));
    text_add(add_line(l, "typed", STYLE_NORMAL), "%s_", text_safe(a->prompt.text, safe));
}

const char *action_asked(const struct action *a)
{
    const struct action_kind *kind = action_kind_of(a);
    return kind->fresh == action_moves_fresh   ? "the active controller"
           : kind->fresh == action_group_fresh ? "the group's coordinator"
                                               : "all brokers";
}

static void add_checking(struct lines *l, const struct action *a)
{
    char *text = add_line(l, "", STYLE_WARNING);
    text_add(text, "Reading the cluster once more before it is sent.");
    if (a->late) {
        text_add(text, " Waiting for an answer from %s.", action_asked(a));
    }
    text_add(add_line(l, "", STYLE_KEY), "Any key calls it off.");
}

static void add_outcome(struct lines *l, const struct action *a)
{
    bool watched = a->result != ACTION_REFUSED && a->result != ACTION_NOT_SENT;
    text_add(add_line(l, "", a->result == ACTION_DONE ? STYLE_GOOD : STYLE_WARNING), "%s",
             a->headline);
    if (a->advice[0] != '\0') {
        text_add(add_line(l, "", STYLE_NORMAL), "%s", a->advice);
    }
    if (watched) {
        text_add(add_line(l, action_kind_of(a)->watch, STYLE_NORMAL), "%s",
                 a->now[0] == '\0' ? "asking the cluster" : a->now);
    }
    add_record(l, a);
    text_add(add_line(l, "", STYLE_KEY), "Any key closes.");
}

int action_lines(const struct action *a, struct action_line lines[ACTION_MAX_LINES], int *rows_at)
{
    struct lines l = {.at = lines};
    ASSERT(a->state != ACTION_CLOSED);
    text_add(add_line(&l, "", STYLE_TITLE), "%s", a->plan.title);
    switch (a->state) {
    case ACTION_OFFER:
        add_objects(&l, &a->plan);
        text_add(add_line(&l, "", STYLE_WARNING),
                 "It was cut off, by a lost terminal or an error. A part of it may be done.");
        text_add(add_line(&l, "", STYLE_KEY),
                 "r goes on with it, %sc leaves it as it stands. Any other key decides later.",
                 a->wish.record->reversible ? "b takes it back, " : "");
        break;
    case ACTION_PREVIEW:
        add_preview(&l, a);
        break;
    case ACTION_TYPING:
        add_objects(&l, &a->plan);
        add_typing(&l, a);
        break;
    case ACTION_CHECKING:
        add_objects(&l, &a->plan);
        add_checking(&l, a);
        break;
    case ACTION_READY:
    case ACTION_UNDER_WAY:
    case ACTION_SETTLING:
        add_objects(&l, &a->plan);
        add_progress(&l, a);
        break;
    case ACTION_OUTCOME:
        add_outcome(&l, a);
        break;
    case ACTION_CLOSED:
        break;
    }
    *rows_at = l.rows_at;
    return l.count;
}

bool action_has_rows(const struct action *a)
{
    return action_kind_of(a)->row != NULL;
}

int action_row_count(const struct action *a)
{
    return a->state == ACTION_PREVIEW && action_has_rows(a) ? a->plan.row_count : 0;
}

char *action_row_text(const struct action *a, int row, char out[TEXT_MAX])
{
    char safe[TEXT_MAX];
    ASSERT(row >= 0 && row < a->plan.row_count && action_kind_of(a)->row != NULL);
    const struct action_row *r = &a->plan.rows[row];
    out[0] = '\0';
    text_add(out, "%s", text_safe(r->topic, safe));
    if (r->partition >= 0) {
        text_add(out, "-%d", (int)r->partition);
    }
    text_add(out, "  ");
    action_kind_of(a)->row(r, out);
    return out;
}
