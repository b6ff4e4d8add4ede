/* ui: the console without terminal, loop or network: keys and snapshots in, frames out.
 *
 * What the world should do is left in the fields `quit`, `refresh`, `repaint`, `paused`,
 * `interval_ms` and in the action's state for whoever drives it to look at after every call. Times
 * are handed in: `now_ms` before every call. */
#ifndef CONSOLE_UI_UI_H
#define CONSOLE_UI_UI_H

#include <stdbool.h>
#include <stdint.h>

#include "console/ui/action_panel.h"
#include "console/model/model.h"
#include "console/term/key_table.h"
#include "console/term/prompt.h"
#include "console/term/theme.h"
#include "console/ui/views/view.h"

struct screen;

enum {
    UI_MAX_DEPTH = 32,
    UI_MIN_ROWS = 15,
    UI_MIN_COLUMNS = 60,
    UI_MIN_INTERVAL_MS = 500,
    UI_MAX_INTERVAL_MS = 600000
};

/* What only who drives it can look up: what was written down. */
enum ui_ask {
    UI_ASK_NOTHING,
    UI_ASK_EVACUATE, /* ask_broker: restore it if it was evacuated, else ui_evacuate */
    UI_ASK_RESTORE,  /* ask_broker */
    UI_ASK_UNDO,     /* ask_id */
    UI_ASK_RESUME,
    UI_ASK_FORGET
};

struct ui {
    struct view *stack[UI_MAX_DEPTH]; /* the last one is on the screen */
    int depth;
    const struct model *model; /* a reference; NULL before the first */
    const struct model *past;  /* a reference; what the screens show instead, or NULL */
    int past_index;            /* which of past_count, from 1 */
    int past_count;
    enum messages_format format;
    const struct view_contexts *contexts; /* borrowed; NULL until somebody wants to see them */
    char switch_to[64];                   /* the context to go to, with `quit`; "" none */
    struct prompt prompt;
    struct action action;
    int64_t now_ms;                         /* wall time */
    char before_filter[TABLE_FILTER_BYTES]; /* to go back to when the prompt is cancelled */
    char message[512]; /* about the last thing the user did; goes with the next key ... */
    enum style message_style;
    int64_t message_kept_ms; /* ... from then on: who looks elsewhere has not seen it yet */
    char trouble[512];       /* why the cluster cannot be asked at present; "" = it can */
    const char *where;       /* the addresses it was started with; borrowed */
    char named[TEXT_MAX];    /* the clusters of console.ini, to choose another while this one does
                                not answer; "" */
    const char *context;     /* under which name of console.ini it was opened; NULL. Borrowed */
    bool read_only;          /* nothing may be changed */
    const char *command_config; /* as of an action. Borrowed */
    const char *protect; /* the cluster's name, to be typed for every change; NULL. Borrowed */
    bool hide_internal;
    bool bare; /* without the title line */
    bool paused;
    int interval_ms;
    bool quit;
    int last_key;
    bool told_of_more;  /* the last wish was to leave, and a change is still under way */
    bool refresh;       /* ask the cluster now */
    bool bell;          /* something has become worse; whoever rings sets it back */
    int step;           /* through time, by snapshots; for whoever has the tape, who sets it back */
    int minutes;        /* likewise */
    char at[32];        /* likewise: to when, as it was typed; "" */
    bool repaint;       /* send the whole screen again */
    bool asks_interval; /* the next key chooses */
    char *copy;         /* for the terminal's clipboard; whoever sends it frees it. NULL: nothing */
    char write_to[PROMPT_MAX_BYTES + 1]; /* a file for the rows; whoever writes it sets it back */
    enum ui_ask ask;
    int32_t ask_broker;
    char ask_id[ACTION_RECORD_ID_BYTES];
};

/* Opens the overview. `where` must live as long. */
void ui_init(struct ui *ui, const char *where, int interval_ms);
void ui_free(struct ui *ui);
void ui_key(struct ui *ui, int key, int screen_rows_count);
void ui_paste(struct ui *ui, int key);
/* Takes its own reference. */
void ui_show(struct ui *ui, const struct model *m);
/* Shows a recorded snapshot instead of the newest, number `index` of `count` from 1; NULL: the
 * newest again. Nothing can be changed meanwhile. Takes its own reference. */
void ui_show_past(struct ui *ui, const struct model *m, int index, int count);
/* Borrows them. */
void ui_show_contexts(struct ui *ui, const struct view_contexts *contexts);
/* What the screens show. NULL before the first snapshot. */
const struct model *ui_shown(const struct ui *ui);
/* Replaces the message line. */
void ui_say(struct ui *ui, enum style style, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* A round of questions ended: `why` the cluster cannot be asked at present, or "". */
void ui_set_trouble(struct ui *ui, const char *why);
/* The cluster's answer to the action that was under way. */
void ui_answered(struct ui *ui, const struct action_answer *answer);
/* Previews it. */
void ui_evacuate(struct ui *ui, int32_t broker);
/* Previews going on with what was written down, or taking it back. Takes the record over. */
void ui_replay(struct ui *ui, struct action_record *record, bool back);
/* What is asked while asks_interval is set. */
void ui_interval_text(const struct ui *ui, char out[TEXT_MAX]);
void ui_draw(struct ui *ui, struct screen *s, int64_t now_ms);
struct view *ui_view(const struct ui *ui);

/* The rows on the screen, or that will be: as many as one page. Returns the index after the last.
 */
size_t ui_visible(const struct ui *ui, int screen_rows_count, size_t *first);

#endif
