#include "console/core/ui/action_panel.h"

#include <wchar.h>

#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/term/key_bindings.h"
#include "console/core/term/prompt.h"

struct lines {
    struct action_line *at;
    int count;
    int rows_at;
    const struct action_panel *panel;
};

static char *add_line(struct lines *l, const char *label, enum style style)
{
    ASSERT(l->count < ACTION_MAX_LINES);
    struct action_line *line = &l->at[l->count++];
    *line = (struct action_line){.label = label, .style = style};
    return line->text;
}

/* The title bar names the cluster. */
static void add_details(struct lines *l, const struct action_plan *plan)
{
    FOR_EACH(detail, plan->details, plan->detail_count) {
        if (!str_equal(detail->label, ACTION_CLUSTER_LABEL)) {
            text_add(add_line(l, detail->label, STYLE_NORMAL), "%s", detail->text);
        }
    }
}

static void add_consequences(struct lines *l, const struct action_plan *plan)
{
    enum style style = plan->confirm_name[0] != '\0' ? STYLE_WARNING : STYLE_NORMAL;
    FOR_EACH(line, plan->consequences, plan->consequence_count) {
        if (line->is_routine) {
            continue;
        }
        bool warns = str_equal(line->label, "warning") ||
                     (plan->skips_handover && str_equal(line->label, "method"));
        text_add(add_line(l, line->label, warns ? STYLE_WARNING : style), "%s%s", line->text,
                 plan->survey != NULL && line == plan->consequences ? " (counting...)" : "");
    }
}

static bool needs_name(const struct action *a)
{
    return a->plan.possible && (a->plan.confirm_name[0] != '\0' || a->protected_name != NULL);
}

/* Other users hardly ever lack a right, so their preview does not wait for the check. */
static bool is_checking_rights(const struct action *a)
{
    return rights_are_awaited(a) && a->plan.may_lack_rights;
}

static void add_preview(struct lines *l, const struct action *a)
{
    const struct action_panel *p = l->panel;
    if (is_checking_rights(a)) {
        text_add(add_line(l, "", STYLE_KEY), "Checking this user's rights. Esc cancels.");
        return;
    }
    if (a->replanned) {
        text_add(add_line(l, "", STYLE_WARNING),
                 "The cluster changed, so nothing was sent. Review the updated plan.");
    }
    add_consequences(l, &a->plan);
    add_details(l, &a->plan);
    if (a->plan.possible && copy_progress_applies(a)) {
        copy_progress_estimate(a, add_line(l, "duration", STYLE_NORMAL));
    }
    l->rows_at = l->count;
    if (a->plan.notice[0] != '\0') {
        text_add(add_line(l, "", STYLE_WARNING), "%s", a->plan.notice);
    }
    if (a->outdated) {
        text_add(add_line(l, "", STYLE_WARNING), "The cluster has changed since this preview.%s",
                 a->plan.possible ? " Press y to see the updated plan."
                                  : " Close it and try again.");
    }
    if (p->kafka_command[0] != '\0') {
        text_add(add_line(l, "Kafka CLI", STYLE_NORMAL), "%s", p->kafka_command);
    }
    if (p->note != NULL) {
        text_add(add_line(l, "", STYLE_NORMAL), "%s", p->note);
    }
    char *last = add_line(l, "", STYLE_KEY);
    if (!a->plan.possible && a->plan.pending) {
        text_add(last, "The preview is not ready yet. Esc cancels.");
    } else if (!a->plan.possible) {
        text_add(last, "Press %s to close. Nothing will be changed.",
                 a->spec.needs_password ? "Esc" : "any key");
    } else if (a->spec.needs_password && !needs_name(a)) {
        text_add(last, "Press y, then type the password. Esc cancels.");
    } else if (needs_name(a)) {
        text_add(last, "Press y, then type the name to confirm. Esc cancels.");
    } else {
        const char *hint = a->spec.ops->preview.confirm_hint;
        text_add(last, "%s   c: Kafka command   Any other key: cancel", text_or(hint, "y: apply"));
    }
}

static void add_copy_progress(struct lines *l, const struct action *a)
{
    const struct action_throttle *throttle = &a->throttle;
    struct action_progress t = action_progress(a);
    copy_progress_bytes(a, add_line(l, "copied", STYLE_NORMAL));
    text_add(add_line(l, "partitions", STYLE_NORMAL), "%d of %d done, %d copying", t.done,
             t.done + t.failed + t.left, a->moves.moving);
    char *rate = add_line(l, "throttle", STYLE_NORMAL);
    if (throttle->rate > 0) {
        text_add(rate, "%s/s per broker", TEXT_SIZE(throttle->rate));
    } else {
        text_add(rate, "%s", throttle->rate == MODEL_NONE ? "none" : "unknown");
    }
    text_add(rate, "%s", throttle->change_requested ? " (changing)" : "");
    l->rows_at = l->count;
    if (throttle->error[0] != '\0') {
        text_add(add_line(l, "", STYLE_WARNING), "%s", throttle->error);
    }
    if (a->moves.wait_reason[0] != '\0') {
        text_add(add_line(l, "", STYLE_WARNING), "Waiting: %s", a->moves.wait_reason);
    } else if (a->moves.paused_ms != 0) {
        text_add(add_line(l, "", STYLE_WARNING), "Paused: %s.", a->moves.pause_reason);
    }
    text_add(add_line(l, "", STYLE_KEY), "%s%sEsc: continue in background",
             a->plan.copies_data ? "t: throttle   " : "",
             a->plan.is_intent ? (a->stop ? "Cancelling.   " : "s: cancel the remaining moves   ")
             : a->stop         ? "Stopping after this batch.   "
             : a->moves.wait_reason[0] != '\0' ? "s: cancel its moves and stop   "
             : a->batch.to < a->plan.row_count ? "s: stop after this batch   "
                                               : "");
}

static void add_progress(struct lines *l, const struct action *a)
{
    struct action_progress t = action_progress(a);
    bool many = a->batch.from > 0 || !batch_is_last_request(a);
    if (a->is_in_long_step) {
        text_add(add_line(l, "waiting", STYLE_WARNING), "%s", a->moves.wait_reason);
        text_add(add_line(l, "", STYLE_KEY), "%s   Esc: continue in background",
                 a->stop ? "Stopping." : "s: stop");
        return;
    }
    if (a->plan.needs_verification || many) {
        enum { METER_CELLS = 24 };
        text_add(add_line(l, "done", STYLE_NORMAL), "%d of %d  %s", t.done,
                 t.done + t.failed + t.left, copy_progress_meter(a, METER_CELLS, TEXT_BUFFER));
    }
    text_add(add_line(l, "", STYLE_WARNING), "%s",
             a->state == ACTION_VERIFYING
                 ? "Request accepted. Waiting for the change to take effect."
                 : "Request sent. Waiting for the response.");
    if (a->moves.wait_reason[0] != '\0') {
        text_add(add_line(l, "", STYLE_WARNING), "Waiting: %s", a->moves.wait_reason);
    }
    if (a->stop) {
        text_add(add_line(l, "", STYLE_KEY),
                 "Stopping after this batch.   Esc: continue in background");
    } else if (many && !batch_is_last_request(a)) {
        text_add(add_line(l, "", STYLE_KEY),
                 "s: stop after this batch   Esc: continue in background");
    } else {
        text_add(add_line(l, "", STYLE_KEY),
                 "Esc: continue in background (does not cancel the request)");
    }
}

/* Adds lines to the panel that show the shell commands for resuming or undoing the action. */
static void add_journal_commands(struct lines *l, const struct action *a)
{
    bool changed = a->result == ACTION_DONE || a->result == ACTION_PARTIAL;
    if (a->entry_id[0] == '\0') {
        return;
    }
    if (action_resumable(a)) {
        text_add(add_line(l, "to finish", STYLE_NORMAL), "barnabas change continue %s",
                 a->entry_id);
    }
    if (changed && action_reversible(a)) {
        text_add(add_line(l, "to undo", STYLE_NORMAL), "press u, or: barnabas change undo %s",
                 a->entry_id);
    }
}

static void add_typing(struct lines *l, const struct action *a)
{
    const struct action_panel *p = l->panel;
    const char *name = action_required_name(a);
    if (a->plan.confirm_name[0] != '\0' && !action_reversible(a)) {
        text_add(add_line(l, "", STYLE_CRITICAL), "This cannot be undone.");
    }
    if (p->mistyped) {
        text_add(add_line(l, "", STYLE_WARNING), "The name does not match. Nothing was sent.");
    }
    text_add(add_line(l, "", STYLE_KEY), "Type %s and press Enter to confirm. Esc cancels.",
             TEXT_SAFE(name));
    text_add(add_line(l, "typed", STYLE_NORMAL), "%s_", TEXT_SAFE(p->typed));
}

static void add_password(struct lines *l)
{
    const struct action_panel *p = l->panel;
    bool repeats = p->password[0] != '\0';
    if (p->mistyped) {
        text_add(add_line(l, "", STYLE_WARNING),
                 "The passwords do not match, or are too long. Nothing was sent.");
    }
    text_add(add_line(l, "", STYLE_KEY), "%s the new password and press Enter. Esc cancels.",
             repeats ? "Repeat" : "Type");
    text_add(add_line(l, repeats ? "again" : "password", STYLE_NORMAL), "%s_",
             p->typed[0] == '\0' ? "" : "(hidden)");
}

static void add_checking(struct lines *l, const struct action *a)
{
    char *text = add_line(l, "", STYLE_WARNING);
    text_add(text, "Checking the plan against the current cluster state.");
    if (a->late) {
        text_add(text, " Waiting for a response from %s.", action_awaited_node(a));
    }
    text_add(add_line(l, "", STYLE_KEY), "Press any key to cancel.");
}

static void add_outcome(struct lines *l, const struct action *a)
{
    bool watched = a->result != ACTION_REJECTED && a->result != ACTION_NOT_SENT;
    text_add(add_line(l, "", a->result == ACTION_DONE ? STYLE_GOOD : STYLE_WARNING), "%s",
             a->headline);
    l->rows_at = l->count;
    if (a->advice[0] != '\0') {
        text_add(add_line(l, "", STYLE_NORMAL), "%s", a->advice);
    }
    if (watched) {
        text_add(add_line(l, text_or(a->spec.ops->outcome.state_label, "now"), STYLE_NORMAL), "%s",
                 a->observed[0] == '\0' ? "verifying..." : a->observed);
    }
    add_journal_commands(l, a);
    text_add(add_line(l, "", STYLE_KEY), "Press any key to %s.",
             a->result == ACTION_DONE && a->series_number < a->series_count
                 ? "preview the next marked row"
                 : "close");
}

int action_panel_lines(const struct action_panel *p, const struct action *a,
                       struct action_line lines[ACTION_MAX_LINES], int *rows_at)
{
    struct lines l = {.at = lines, .panel = p};
    ASSERT(a->state != ACTION_CLOSED);
    text_add(add_line(&l, "", STYLE_TITLE), "%s%s", a->plan.title,
             a->series_count == 0
                 ? ""
                 : TEXT_FORMAT(" (marked row %d of %d)", a->series_number, a->series_count));
    if (a->state == ACTION_PREVIEW) {
        add_preview(&l, a);
    } else if (a->state == ACTION_OUTCOME) {
        add_outcome(&l, a);
    } else if (action_is_running(a) && copy_progress_applies(a)) {
        add_copy_progress(&l, a);
    } else {
        if (a->state == ACTION_TYPING) {
            add_consequences(&l, &a->plan);
        }
        add_details(&l, &a->plan);
        if (a->state == ACTION_RESUME_PROMPT) {
            text_add(add_line(&l, "", STYLE_WARNING),
                     "This action did not finish and may be partly applied.");
            text_add(add_line(&l, "", STYLE_KEY), "r: finish   %sc: forget   Any other key: later",
                     a->spec.entry->reversible ? "u: undo   " : "");
        } else if (a->state == ACTION_TYPING) {
            add_typing(&l, a);
        } else if (a->state == ACTION_PASSWORD) {
            add_password(&l);
        } else if (a->state == ACTION_CHECKING) {
            add_checking(&l, a);
        } else {
            add_progress(&l, a);
        }
    }
    *rows_at = l.rows_at;
    return l.count;
}

int action_row_count(const struct action *a)
{
    bool has_preview = a->state == ACTION_PREVIEW && !is_checking_rights(a);
    return has_preview || action_lists_results(a) ? action_listed_count(a) : 0;
}

static bool close_action(struct action_panel *p, struct action *a)
{
    explicit_bzero(p, sizeof *p);
    action_close(a);
    return false;
}

bool action_panel_update(struct action_panel *p, struct action *a)
{
    if (p->preview_id != a->preview_id && a->state != ACTION_CLOSED) {
        explicit_bzero(p, sizeof *p);
        p->preview_id = a->preview_id;
    }
    return p->hidden && a->state == ACTION_OUTCOME && !close_action(p, a);
}

bool action_panel_is_open(const struct action_panel *p, const struct action *a)
{
    return a->state != ACTION_CLOSED && !p->hidden;
}

/* If `key` is a navigation key, scrolls the list of planned changes and returns true. */
static bool scroll(struct action_panel *p, const struct action *a, int key)
{
    int page = MAX(p->page, 1);
    int last = action_row_count(a) - page;
    enum input input = keys_lookup(key);
    const int steps[] = {
        [INPUT_DOWN] = 1,        [INPUT_UP] = -1,          [INPUT_PAGE_DOWN] = page,
        [INPUT_PAGE_UP] = -page, [INPUT_FIRST] = -INT_MAX, [INPUT_LAST] = action_row_count(a)};
    if ((size_t)input >= ARRAY_LENGTH(steps) || steps[input] == 0) {
        return false;
    }
    p->row_top = MAX(MIN(p->row_top + steps[input], last), 0);
    return true;
}

static bool preview_key(struct action_panel *p, struct action *a, int key, int64_t now_ms)
{
    int rows = action_row_count(a);
    if (rows > 0 && scroll(p, a, key)) {
        return true;
    }
    /* The operator may start to type a name or password too early. If that closed the dialog, the
     * remaining letters would act as keys in the view behind it. */
    bool ignores_key = is_checking_rights(a) ||
                       ((needs_name(a) || a->spec.needs_password) && (key != 'y' || !p->drawn));
    if (ignores_key && key != KEY_CODE_ESCAPE && key != KEY_CTRL('c')) {
        return true;
    }
    if (key != 'y' || !p->drawn || !a->plan.possible) {
        return close_action(p, a);
    }
    action_confirm(a, now_ms);
    return true;
}

static bool outcome_key(struct action_panel *p, struct action *a, int key)
{
    return (action_row_count(a) > 0 && scroll(p, a, key)) || close_action(p, a);
}

static bool typing_key(struct action_panel *p, struct action *a, int key, int64_t now_ms)
{
    struct prompt prompt = {0};
    prompt_open(&prompt, ' ', p->typed, NULL, NULL);
    enum prompt_event event = prompt_key(&prompt, key);
    prompt_free(&prompt);
    if (event == PROMPT_ACCEPTED) {
        p->mistyped = !action_submit_name(a, prompt.text, now_ms);
        p->typed[0] = '\0';
    } else if (event == PROMPT_EDITED) {
        snprintf(p->typed, sizeof p->typed, "%s", prompt.text);
    }
    return event != PROMPT_CANCELLED || close_action(p, a);
}

/* Accepts the typed text as the new password or as its repetition. */
static void submit_password(struct action_panel *p, struct action *a, int64_t now_ms)
{
    bool repeated = p->password[0] != '\0';
    p->mistyped = p->password_invalid || (repeated && strcmp(p->password, p->typed) != 0);
    p->password_invalid = false;
    if (repeated && !p->mistyped) {
        action_submit_password(a, p->password, now_ms);
    }
    explicit_bzero(p->password, sizeof p->password);
    if (!repeated && !p->mistyped) {
        memcpy(p->password, p->typed, sizeof p->password);
    }
    explicit_bzero(p->typed, sizeof p->typed);
}

/* The line editor is not used, because it keeps copies of its text. */
static bool password_key(struct action_panel *p, struct action *a, int key, int64_t now_ms)
{
    size_t size = strlen(p->typed);
    if (key == KEY_CODE_ESCAPE || key == KEY_CTRL('c')) {
        return close_action(p, a);
    }
    if (key == KEY_CODE_ENTER) {
        submit_password(p, a, now_ms);
    } else if (key == KEY_CODE_BACKSPACE || key == KEY_CTRL('h')) {
        while (size > 0 && (p->typed[--size] & 0xc0) == 0x80) {
        }
        p->typed[size] = '\0';
    } else if (key == KEY_CTRL('u')) {
        p->typed[0] = '\0';
    } else if (key >= ' ' && key < KEY_CODE_FIRST_NAMED) {
        int added = snprintf(p->typed + size, ACTION_PASSWORD_BYTES - size, "%lc", (wint_t)key);
        p->password_invalid |= added < 0 || size + (size_t)added >= ACTION_PASSWORD_BYTES;
    }
    return true;
}

bool action_panel_key(struct action_panel *p, struct action *a, int key, int64_t now_ms)
{
    ASSERT(action_panel_is_open(p, a));
    switch (a->state) {
    case ACTION_PREVIEW:
        return preview_key(p, a, key, now_ms);
    case ACTION_TYPING:
        return typing_key(p, a, key, now_ms);
    case ACTION_PASSWORD:
        return password_key(p, a, key, now_ms);
    case ACTION_CHECKING:
        /* The operator has confirmed, but nothing has been sent yet. Ignore a second `y`; any other
         * key cancels the action. */
        return key == 'y' ? true : close_action(p, a);
    case ACTION_READY:
    case ACTION_IN_FLIGHT:
    case ACTION_VERIFYING:
        a->stop = a->stop || (key == 's' && (a->plan.is_intent || !batch_is_last_request(a) ||
                                             a->moves.wait_reason[0] != '\0'));
        p->hidden = key == KEY_CODE_ESCAPE || key == ':' || key == 'q' || key == KEY_CTRL('c');
        return !p->hidden;
    case ACTION_OUTCOME:
        return outcome_key(p, a, key);
    case ACTION_RESUME_PROMPT:
    case ACTION_CLOSED:
        break;
    }
    return close_action(p, a);
}

void action_panel_mark_drawn(struct action_panel *p, const struct action *a, bool whole, int rows)
{
    int count = action_row_count(a);
    p->drawn = whole && !is_checking_rights(a);
    if (!whole || count == 0) {
        return;
    }
    int last = count > rows ? count - rows : 0;
    p->page = rows;
    /* Clamp the scroll position, in case the terminal was enlarged. */
    p->row_top = MIN(p->row_top, last);
}
