/* The console's user interface as a state machine: it takes key presses and polled cluster state,
 * and draws the screen. It has no event loop and does no I/O, but actions read the change journal.
 *
 * The application sets `now_ms` before each call. Afterwards it acts on the output fields, such as
 * `quit`, `refresh`, `paused`, `interval_ms` and the state of `action`. */
#pragma once

#include "console/core/term/prompt.h"
#include "console/core/text/command.h"
#include "console/core/ui/action_panel.h"
#include "console/core/views/view.h"

struct screen;
struct task_host;

enum {
    UI_MAX_DEPTH = 32,
    UI_MAX_KEPT_VIEWS = 32,
    UI_MAX_STATES = 16,
    /* Copied text is sent to the terminal in base64, and xterm accepts only about 100 kB. */
    UI_MAX_COPY_BYTES = 48 << 10,
    UI_RESULT_DISPLAY_MS = 5000,
    UI_MIN_ROWS = 15,
    UI_MIN_COLUMNS = 60,
    UI_MIN_INTERVAL_MS = 500,
    UI_MAX_INTERVAL_MS = 600000
};

/* A feature's dialog in place of the detail pane. It has the keyboard until it clears ui.picker. */
struct picker {
    void (*handle_key)(struct ui *ui, int key);
    int (*draw)(struct ui *ui, struct screen *s, struct area body); /* Returns the rows used. */
    const struct view_hint *hints; /* For the bottom line. Default: those of a list of choices. */
};

/* Work that needs the terminal for another program, while the event loop keeps running. */
struct terminal_job {
    /* Returns true once the job has ended. The application calls it every few milliseconds. */
    bool (*poll)(struct terminal_job *job, const struct task_host *host);
    void (*interrupt)(struct terminal_job *job); /* Handles Ctrl+C. */
    void (*free)(struct terminal_job *job);
};

/* Data that a feature keeps for as long as the UI exists; see ui_state(). */
struct ui_state_type {
    size_t size;
    void (*release)(void *state); /* Frees what the data refers to. May be NULL. */
};

struct menu {
    bool open;
    char filter[32];                   /* Padded with zero bytes. */
    const struct row_action *selected; /* NULL if no entry passes the filter. */
    int top;                           /* The first entry, and their number, in the last frame. */
    int page_rows;
};

/* The user's preferences, which outlast a switch to another cluster. */
struct ui_display {
    enum theme_id theme;
    bool no_mouse;
};

struct ui {
    const struct grammar *grammar; /* The commands of the prompt; borrowed. */
    /* The cluster-wide views opened so far. They live until ui_free(), so that they keep their
     * cursor, filter and sort order. The stack borrows these views and owns all others. */
    struct view *screens[UI_MAX_KEPT_VIEWS];
    struct view *stack[UI_MAX_DEPTH]; /* Open views; the last one is visible. */
    int depth;
    /* The latest polled cluster state (reference-counted); NULL before the first poll. */
    const struct model *model;
    /* The past cluster state on screen during playback; NULL while showing live data. */
    const struct model *recorded;
    int past_index; /* Position in the recording, from 1 to past_count. */
    int past_count;
    struct {
        const struct ui_state_type *type;
        void *data;
    } states[UI_MAX_STATES];
    /* The health of each configured cluster (not owned); NULL until the cluster list is opened. */
    const struct view_contexts *contexts;
    /* When `quit` is set, the name of the cluster to connect to next, or "" to exit the program. */
    char switch_to[64];
    char worst_cause[TEXT_MAX]; /* Why the displayed cluster is unhealthy, or "". Sanitized. */
    int problem_count;          /* The number of its causes that are warnings or critical. */
    int notice_count;
    char symptoms[TEXT_MAX]; /* From model_describe_symptoms(). */
    struct ui_display display;
    /* True if no input has arrived since the last frame, so that its click targets are valid. */
    bool frame_is_current;
    int64_t opened_by_click_ms;
    /* The name of the object that the last action has created, until the cursor is on it; or "". */
    char created[TEXT_MAX];
    int64_t created_ms;
    unsigned created_by; /* The preview_id of that action, which sets the name only once. */
    bool sort_picker_open;
    int sort_choice; /* The sort picker's cursor: a column, or column_count for the default order.
                      */
    struct prompt prompt;
    struct menu menu;
    const struct picker *picker; /* NULL unless one is open. */
    struct action action;
    struct action_panel panel;
    struct change_journal *journal; /* Actions look up earlier ones; borrowed. May be NULL. */
    int64_t now_ms;                 /* Current Unix time. */
    char saved_filter[TABLE_FILTER_BYTES]; /* The filter to restore if the prompt is cancelled. */
    char message[512]; /* Text of the message line; the next key press clears it. */
    enum style message_style;
    int64_t message_expiry_ms; /* Key presses before this time do not clear the message. */
    char poll_error[512];      /* Why the last poll failed, or "" if it succeeded. */
    const char *bootstrap;     /* The bootstrap servers; borrowed. */
    /* The names of the clusters in console.ini, suggested as alternatives if connecting fails. */
    char context_names[TEXT_MAX];
    const char *context; /* The name of the current cluster in console.ini, or NULL. Not owned. */
    enum style context_style;    /* Of the title bar. */
    bool read_only;              /* Changes to the cluster are rejected. */
    const struct target *target; /* The connection options as they were given; borrowed. */
    const char *command_config;  /* The --command-config path, or NULL; borrowed. */
    /* If console.ini marks the cluster as protected, the cluster name that the user must type to
     * confirm each change; otherwise NULL. Not owned. */
    const char *protected_name;
    bool hide_internal;
    bool hide_title; /* The title line and the tab bar are hidden. */
    bool hide_details;
    bool paused;
    int interval_ms;
    bool quit;
    int last_key;
    bool quit_warned; /* The user tried to quit and was warned that a change is in progress. */
    bool refresh;     /* Asks the application to poll the cluster immediately. */
    bool bell;        /* Asks the application to ring the terminal bell and clear this flag. */
    /* A request to step through the recording by this many polls (negative is
     * backwards). */
    int step;
    /* Asks the application to move playback by this many minutes (negative is backwards). */
    int minutes;
    /* The time that playback should jump to, as typed in the ":at TIME" command, or "". */
    char at[32];
    bool repaint;            /* Repaint the whole screen with the next frame. */
    bool interval_menu_open; /* The next key selects a refresh interval. */
    char *copy; /* Text that the application should copy to the clipboard and then free, or NULL. */
    /* The file to which the application should export the current table, or "". */
    char write_to[PROMPT_MAX_BYTES + 1];
    bool has_terminal;        /* The application can run a terminal_job. */
    struct terminal_job *job; /* One that it should run and then free, or NULL. */
};

/* Initializes the UI with the first view open. The arguments must outlive the UI. */
void ui_init(struct ui *ui, const struct grammar *grammar, const char *bootstrap, int interval_ms);
void ui_free(struct ui *ui);
/* Returns the UI's data of this type, which starts zeroed. */
void *ui_state(struct ui *ui, const struct ui_state_type *type);
void ui_key(struct ui *ui, int key, int screen_rows_count);
void ui_paste(struct ui *ui, int key);
/* Handles a mouse event at a position of the frame that was last drawn on `s`. */
void ui_mouse(struct ui *ui, const struct screen *s, struct mouse_event event);
/* Updates the UI with newly polled cluster state. The UI takes its own reference to `m`. */
void ui_show(struct ui *ui, const struct model *m);
/* Shows the past cluster state `m`, which is number `index` (from 1) of `count` in a recording. If
 * `m` is NULL, returns to live data. Admin actions are disabled during playback. The UI takes its
 * own reference to `m`. */
void ui_show_recorded(struct ui *ui, const struct model *m, int index, int count);
/* Supplies the per-cluster health shown in the cluster list. The caller still owns `contexts`. */
void ui_show_contexts(struct ui *ui, const struct view_contexts *contexts);
/* Returns the cluster state that is on screen, live or played back, or NULL if there is none
 * yet. */
const struct model *ui_displayed_model(const struct ui *ui);
/* Sets the printf-style message that is shown at the bottom of the screen. */
void ui_set_message(struct ui *ui, enum style style, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Reports the end of a poll. `why` is the error message, or "" on success. */
void ui_set_poll_error(struct ui *ui, const char *why);
/* Delivers the cluster's response to the action in progress. */
void ui_deliver_response(struct ui *ui, const struct action_response *response);
/* Appends the menu of refresh intervals to `out`. */
void ui_interval_text(const struct ui *ui, char out[TEXT_MAX]);
void ui_draw(struct ui *ui, struct screen *s, int64_t now_ms);
struct view *ui_view(const struct ui *ui);

/* Computes the range of table rows that the next frame will show. Stores the first index in *first
 * and returns the index after the last. */
size_t ui_visible_rows(const struct ui *ui, int screen_rows_count, size_t *first);

/* Short forms of ui_set_message() for its two usual styles. */
#define UI_INFORM(ui, ...) ui_set_message(ui, STYLE_NORMAL, __VA_ARGS__)
#define UI_WARN(ui, ...)   ui_set_message(ui, STYLE_WARNING, __VA_ARGS__)
/* Returns the parts of the model, one bit each, that the open prompt needs for its choices. */
unsigned ui_prompt_parts(const struct ui *ui);
