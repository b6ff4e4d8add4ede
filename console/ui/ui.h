/* The console's user interface as a state machine: it takes keys and snapshots and draws frames. It
 * has no event loop and does no network or file I/O.
 *
 * The application sets `now_ms` before each call. Afterwards it acts on the output fields, such as
 * `quit`, `refresh`, `paused`, `interval_ms` and the state of `action`. */
#ifndef CONSOLE_UI_UI_H
#define CONSOLE_UI_UI_H

#include <stdbool.h>
#include <stdint.h>

#include "console/ui/action_panel.h"
#include "console/model/model.h"
#include "console/term/key_bindings.h"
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

/* Operations that need the action journal, which the application reads on behalf of the UI. */
enum ui_lookup {
    UI_LOOKUP_NOTHING,
    UI_LOOKUP_EVACUATE, /* Restore the broker if it is evacuated; otherwise call ui_evacuate. */
    UI_LOOKUP_RESTORE,  /* Restore the evacuated broker. */
    UI_LOOKUP_UNDO,     /* Undo, resume and forget apply to the entry in lookup_id. */
    UI_LOOKUP_RESUME,
    UI_LOOKUP_FORGET
};

struct ui {
    struct view *stack[UI_MAX_DEPTH]; /* Open views; the last one is visible. */
    int depth;
    const struct model *model;    /* Reference to the latest snapshot; NULL until one arrives. */
    const struct model *recorded; /* Reference to the snapshot being played back; NULL when live. */
    int past_index;               /* Position in the recording, from 1 to past_count. */
    int past_count;
    enum record_page_format format;
    const struct view_contexts *contexts; /* Borrowed; NULL until the contexts view opens. */
    char switch_to[64]; /* With `quit`: the context to switch to, or "" to exit. */
    struct prompt prompt;
    struct action action;
    int64_t now_ms;                        /* Current Unix time. */
    char saved_filter[TABLE_FILTER_BYTES]; /* The filter to restore if the prompt is cancelled. */
    char message[512]; /* Text of the message line; the next key press clears it. */
    enum style message_style;
    int64_t message_expiry_ms; /* Key presses before this time do not clear the message. */
    char poll_error[512];      /* Why the last poll failed, or "" if it succeeded. */
    const char *bootstrap;     /* The bootstrap servers; borrowed. */
    /* Context names from console.ini, suggested while the cluster is unreachable. */
    char context_names[TEXT_MAX];
    const char *context;        /* The current context's name, or NULL; borrowed. */
    bool read_only;             /* Changes to the cluster are rejected. */
    const char *command_config; /* The --command-config path, or NULL; borrowed. */
    /* For a protected cluster, the name that confirms each change; otherwise NULL. Borrowed. */
    const char *protected_name;
    bool hide_internal;
    bool hide_title; /* The title line is hidden. */
    bool paused;
    int interval_ms;
    bool quit;
    int last_key;
    bool quit_warned; /* The user tried to quit and was warned that a change is in progress. */
    bool refresh;     /* Output: poll the cluster now. */
    bool bell;        /* Output: ring the bell. The application clears this. */
    int step;         /* Output: snapshots to step in the recording; negative is backwards. */
    int minutes;      /* Output: minutes to step in the recording. */
    char at[32];      /* Output: the time typed after :at, or "". */
    bool repaint;     /* Repaint the whole screen with the next frame. */
    bool interval_menu_open; /* The next key selects a refresh interval. */
    char *copy;              /* Output: clipboard text, or NULL. The application frees it. */
    char write_to[PROMPT_MAX_BYTES + 1]; /* Output: the file to export the rows to, or "". */
    enum ui_lookup lookup;
    int32_t lookup_broker;
    char lookup_id[ACTION_ENTRY_ID_BYTES];
};

/* Initializes the UI on the overview. `bootstrap` must outlive the UI. */
void ui_init(struct ui *ui, const char *bootstrap, int interval_ms);
void ui_free(struct ui *ui);
void ui_key(struct ui *ui, int key, int screen_rows_count);
void ui_paste(struct ui *ui, int key);
/* Installs the latest snapshot. The UI takes its own reference. */
void ui_show(struct ui *ui, const struct model *m);
/* Shows recorded snapshot `index` (from 1) of `count`, or returns to live data if `m` is NULL.
 * Changes to the cluster are rejected during playback. The UI takes its own reference. */
void ui_show_recorded(struct ui *ui, const struct model *m, int index, int count);
/* Sets the rows of the contexts view. `contexts` is borrowed. */
void ui_show_contexts(struct ui *ui, const struct view_contexts *contexts);
/* Returns the displayed snapshot, live or recorded, or NULL if there is none yet. */
const struct model *ui_displayed_model(const struct ui *ui);
/* Replaces the message line. */
void ui_set_message(struct ui *ui, enum style style, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Reports the end of a poll. `why` is the error message, or "" on success. */
void ui_set_poll_error(struct ui *ui, const char *why);
/* Delivers the cluster's response to the action in progress. */
void ui_deliver_response(struct ui *ui, const struct action_response *response);
/* Opens the preview for evacuating a broker's leaders. */
void ui_evacuate(struct ui *ui, int32_t broker);
/* Opens the preview for resuming or undoing a journal entry. Takes ownership of the entry. */
void ui_resume_or_undo(struct ui *ui, struct journal_entry *record, bool undo);
/* Appends the menu of refresh intervals to `out`. */
void ui_interval_text(const struct ui *ui, char out[TEXT_MAX]);
void ui_draw(struct ui *ui, struct screen *s, int64_t now_ms);
struct view *ui_view(const struct ui *ui);

/* Computes the range of table rows that the next frame will show. Stores the first index in *first
 * and returns the index after the last. */
size_t ui_visible_rows(const struct ui *ui, int screen_rows_count, size_t *first);

#endif
