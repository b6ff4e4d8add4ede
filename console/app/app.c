/* The console live.
 *
 * Everything happens on one loop: keys, signals, answers, a clock. Drawing is done once per turn of
 * the loop at most, after whatever happened (on_prepare), and left out while the terminal is
 * behind. Failure modes: the terminal goes away (poll error, read error, SIGHUP): leave at once,
 * status 1; SIGTERM, SIGINT: leave, terminal restored; a cluster that does not answer: keys work
 * all the same. */
#include "console/app/app.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "console/app/context_monitor.h"
#include "console/mock/mock.h"
#include "console/model/clock.h"
#include "console/actions/requests/executor.h"
#include "console/cluster/admin_client.h"
#include "console/cluster/poller.h"
#include "console/app/record_loader.h"
#include "console/app/journal_lookup.h"
#include "console/app/playback.h"
#include "console/term/screen.h"
#include "console/app/script.h"
#include "console/app/export.h"
#include "console/ui/ui.h"
#include "console/app/poll_scope.h"

enum { CLOCK_MS = 1000, BEHIND_MS = 250, SIGNAL_COUNT = 6 };

/* Of scripts. Answers are waited for however busy the machine is: none is to be late. */
enum {
    SCRIPT_ROWS = 24,
    SCRIPT_COLUMNS = 80,
    SCRIPT_STAGE_MS = 30000,
    SCRIPT_PATIENCE_MS = 120000
};
static const int64_t script_begins_ms = 1767225600000; /* on a mock: 2026-01-01, 00:00 UTC */

struct app {
    uv_loop_t loop;
    uv_poll_t keys;
    uv_timer_t clock;
    uv_timer_t retry; /* draws again when the terminal was behind */
    uv_timer_t tick;  /* of a replay: the next snapshot */
    uv_prepare_t prepare;
    uv_signal_t signals[SIGNAL_COUNT];
    struct screen *screen;
    struct poll *poll;
    struct ui ui;
    struct asker *ask;     /* of the action. A broker answers a connection's requests in order: what
                              takes long must not make the samples old */
    struct executor order; /* what is under way */
    struct reader reader;
    struct contexts *contexts; /* NULL until somebody wants to see them */
    struct recorder *recorder; /* NULL: nothing is recorded */
    struct rewind rewind;
    struct mock *mock;
    struct script *script; /* presses the keys; NULL: a terminal does */
    uv_timer_t patience;   /* with its steps */
    struct err_text blame; /* why it failed */
    char mock_bootstrap[MOCK_BOOTSTRAP_BYTES];
    const char *where; /* who is asked first */
    struct journal *ledger;
    bool offered; /* what was cut off earlier, once the cluster was known */
    bool told;    /* the terminal's title is ours, and says told_verdict */
    enum model_verdict told_verdict;
    bool dirty;
    bool leaving;
    int status;
};

static void close_handle(uv_handle_t *handle, void *unused)
{
    (void)unused;
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

static void leave(struct app *app, int status)
{
    if (app->leaving) {
        return;
    }
    app->leaving = true;
    order_end(&app->order);
    app->status = status;
    uv_stop(&app->loop);
}

static void follow_ui(struct app *app);

/* ---- what the cluster is asked ------------------------------------------------------------------
 */

static void tell_want(struct app *app)
{
    struct poll_want want = wants_of(&app->ui, screen_rows(app->screen));
    poll_set_want(app->poll, &want);
}

static void on_answer(void *ctx, const struct action_answer *answer)
{
    struct app *app = ctx;
    app->ui.now_ms = clock_ms();
    ui_answered(&app->ui, answer);
    follow_ui(app);
}

static void on_read(void *ctx)
{
    follow_ui(ctx);
}

/* Other clusters are asked while they are looked at. */
static void follow_contexts(struct app *app)
{
    bool looked_at = ui_view(&app->ui)->id == VIEW_CONTEXTS;
    if (looked_at && app->contexts == NULL) {
        app->contexts = contexts_new(&app->loop, on_read, app);
    }
    if (app->contexts != NULL) {
        contexts_pause(app->contexts, !looked_at);
        ui_show_contexts(&app->ui, contexts_shown(app->contexts));
    }
}

static void follow_replay(struct app *app);

static void follow_ui(struct app *app)
{
    if (app->leaving) { /* what comes in meanwhile sends nothing more, but may be the end */
        if (app->ledger != NULL) {
            ledger_follow(app->ledger, &app->ui.action);
        }
        return;
    }
    app->dirty = true;
    rewind_follow(&app->rewind, &app->ui);
    take_follow(&app->ui, app->screen);
    if (app->ui.quit) {
        leave(app, 0);
    }
    if (app->rewind.replay) {
        follow_replay(app);
        return;
    }
    recall_follow(&app->ui, app->ledger);
    tell_want(app);
    order_follow(&app->order);
    reader_follow(&app->reader);
    follow_contexts(app);
    poll_set_interval(app->poll, app->ui.interval_ms);
    poll_set_paused(app->poll, app->ui.paused);
    if (app->ui.refresh) {
        app->ui.refresh = false;
        poll_now(app->poll);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct app *app = timer->data;
    app->ui.now_ms = clock_ms();
    app->ui.step = 1;
    follow_ui(app);
}

/* Plays on as it was recorded, from wherever it has been stepped to. */
static void follow_replay(struct app *app)
{
    int64_t gap_ms = rewind_gap_ms(&app->rewind);
    app->ui.refresh = false;
    if (app->ui.paused || gap_ms < 0) {
        uv_timer_stop(&app->tick);
    } else {
        uv_timer_start(&app->tick, on_tick, (uint64_t)gap_ms, 0);
    }
}

static void updated(void *ctx, const struct model *m)
{
    struct app *app = ctx;
    app->ui.now_ms = clock_ms();
    ui_show(&app->ui, m);
    follow_ui(app); /* writes the end of what this has ended, before something else is offered */
    app->offered = app->offered || recall_offer(&app->ui, app->ledger);
}

static void ended(void *ctx, const char *why)
{
    struct app *app = ctx;
    app->ui.now_ms = clock_ms();
    ui_set_trouble(&app->ui, why);
    reader_tick(&app->reader);
    follow_ui(app);
}

/* ---- the terminal -------------------------------------------------------------------------------
 */

static void on_keys(uv_poll_t *handle, int status, int events)
{
    struct app *app = handle->data;
    (void)events;
    if (status < 0) {
        leave(app, 1);
        return;
    }
    for (;;) {
        int key = 0;
        enum screen_input got = screen_next_key(app->screen, &key);
        if (got == SCREEN_GONE) {
            leave(app, 1);
            return;
        }
        if (got == SCREEN_EMPTY) {
            break;
        }
        app->ui.now_ms = clock_ms();
        if (got == SCREEN_PASTED) {
            ui_paste(&app->ui, key);
        } else {
            ui_key(&app->ui, key, screen_rows(app->screen));
        }
    }
    follow_ui(app);
}

static void on_signal(uv_signal_t *handle, int number);

/* Ctrl-Z: as the system stops whoever does not look, if there is a shell to stop for. */
static void stop(struct app *app, uv_signal_t *handle)
{
    if (app->script != NULL) {
        return;
    }
    screen_leave(app->screen);
    uv_signal_stop(handle);
    raise(SIGTSTP);
    uv_signal_start(handle, on_signal, SIGTSTP);
    screen_return(app->screen);
    app->told = false;
    app->dirty = true;
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct app *app = handle->data;
    switch (number) {
    case SIGWINCH:
        screen_resized(app->screen);
        app->dirty = true;
        break;
    case SIGTSTP:
        stop(app, handle);
        break;
    case SIGCONT:
        app->ui.repaint = true;
        app->dirty = true;
        break;
    case SIGINT:
        app->ui.now_ms = clock_ms();
        ui_key(&app->ui, KEY_CTRL('c'), screen_rows(app->screen));
        follow_ui(app);
        break;
    case SIGHUP:
        leave(app, 1);
        break;
    default:
        leave(app, 128 + number);
        break;
    }
}

/* By the clock, not in the turn that brought the snapshot: packing a large one takes as long as
 * learning it, and keys wait for either. */
static void record(struct app *app)
{
    struct err_text text = {""};
    if (app->recorder != NULL && app->ui.model != NULL &&
        recorder_add(app->recorder, app->ui.model, &text) != ERR_NONE) {
        ui_say(&app->ui, STYLE_WARNING, "%s", text.text);
    }
}

static void on_clock(uv_timer_t *timer)
{
    struct app *app = timer->data;
    app->dirty = true; /* the age of the data */
    record(app);
}

/* What can be noticed while one looks elsewhere: a title with the verdict, and a bell when it gets
 * worse. */
static void tell_terminal(struct app *app)
{
    char title[TEXT_MAX] = "";
    char safe[TEXT_MAX];
    const struct model *m = app->ui.model;
    enum model_verdict verdict = m == NULL ? MODEL_VERDICT_UNKNOWN : model_judge(m);
    const char *cluster = app->ui.context != NULL              ? app->ui.context
                          : m == NULL || m->cluster_id == NULL ? app->where
                                                               : m->cluster_id;
    if (verdict != app->told_verdict || !app->told) {
        text_add(title, "barnabas: %s, %s", model_verdict_name(verdict), text_safe(cluster, safe));
        screen_title(app->screen, title);
        app->told_verdict = verdict;
        app->told = true;
    }
    if (app->ui.bell) {
        app->ui.bell = false;
        screen_bell(app->screen);
    }
}

/* ---- a script in the place of a terminal --------------------------------------------------------
 */

static bool is_quiet(const struct app *app)
{
    enum action_state state = app->ui.action.state;
    return app->poll == NULL || (poll_is_quiet(app->poll) && reader_is_quiet(&app->reader) &&
                                 (state < ACTION_CHECKING || state == ACTION_OUTCOME));
}

static void on_patience(uv_timer_t *timer)
{
    struct app *app = timer->data;
    script_blame(app->script, "the cluster leaves a question open for minutes", &app->blame);
    leave(app, 1);
}

static void follow_script(struct app *app)
{
    while (!app->leaving && is_quiet(app)) {
        uv_timer_start(&app->patience, on_patience, SCRIPT_PATIENCE_MS, 0);
        switch (script_step(app->script, &app->ui, app->screen, &app->blame)) {
        case SCRIPT_GOES_ON:
            follow_ui(app);
            ui_draw(&app->ui, app->screen, clock_ms());
            break;
        case SCRIPT_WAITS:
            return;
        case SCRIPT_ENDED:
            leave(app, 0);
            break;
        case SCRIPT_FAILED:
            screen_dump(app->screen, stderr);
            leave(app, 1);
            break;
        }
    }
}

static void on_prepare(uv_prepare_t *handle)
{
    struct app *app = handle->data;
    if (!app->dirty || app->leaving) {
        return;
    }
    if (screen_is_behind(app->screen)) {
        uv_timer_start(&app->retry, on_clock, BEHIND_MS, 0);
        return;
    }
    app->dirty = false;
    tell_terminal(app);
    ui_draw(&app->ui, app->screen, clock_ms());
    if (screen_is_behind(app->screen)) {
        uv_timer_start(&app->retry, on_clock, BEHIND_MS, 0);
    }
    if (app->script != NULL) {
        follow_script(app);
    }
}

static void start_handles(struct app *app)
{
    static const int numbers[SIGNAL_COUNT] = {SIGWINCH, SIGCONT, SIGINT, SIGHUP, SIGTERM, SIGTSTP};
    for (int i = 0; i < SIGNAL_COUNT; i++) {
        uv_signal_init(&app->loop, &app->signals[i]);
        app->signals[i].data = app;
        uv_signal_start(&app->signals[i], on_signal, numbers[i]);
    }
    uv_timer_init(&app->loop, &app->clock);
    uv_timer_init(&app->loop, &app->retry);
    uv_timer_init(&app->loop, &app->tick);
    uv_prepare_init(&app->loop, &app->prepare);
    app->clock.data = app;
    app->retry.data = app;
    app->tick.data = app;
    app->prepare.data = app;
    uv_timer_start(&app->clock, on_clock, CLOCK_MS, CLOCK_MS);
    uv_prepare_start(&app->prepare, on_prepare);
    if (app->script != NULL) {
        uv_timer_init(&app->loop, &app->patience);
        app->patience.data = app;
        return;
    }
    uv_poll_init(&app->loop, &app->keys, screen_fd(app->screen));
    app->keys.data = app;
    uv_poll_start(&app->keys, UV_READABLE | UV_DISCONNECT, on_keys);
}

static enum theme_palette palette(void)
{
    const char *no_color = getenv("NO_COLOR");
    return no_color != NULL && no_color[0] != '\0' ? THEME_MONO : THEME_COLOR;
}

/* What asks the cluster, and the cluster itself where it is a mock; a replay has neither. */
static enum err open_cluster(struct app *app, const struct options *o, struct err_text *text)
{
    static const struct poll_events events = {updated, ended};
    struct way *way = o->mock == NULL ? o->target.way : NULL;
    app->where = o->target.bootstrap;
    if (o->replay != NULL) {
        return ERR_NONE;
    }
    if (o->mock != NULL) {
        if (o->script != NULL) {
            clock_hold(script_begins_ms);
        }
        enum err wrong = mock_start(&app->loop, o->mock, 0, &app->mock, app->mock_bootstrap, text);
        if (wrong != ERR_NONE) {
            return wrong;
        }
        app->where = app->mock_bootstrap;
    }
    bool patient = o->script != NULL;
    enum err e =
        poll_new(&app->loop, app->where, way, patient ? SCRIPT_STAGE_MS : POLL_STAGE_MS,
                 patient ? SCRIPT_STAGE_MS : POLL_REQUEST_MS, &events, app, &app->poll, text);
    if (e == ERR_NONE) {
        if (clock_is_held()) {
            poll_on_demand(app->poll);
        }
        e = asker_new(&app->loop, app->where, way, &app->ask, text);
        ASSERT(e == ERR_NONE); /* the addresses were read just now */
        if (o->target.read_only) {
            asker_set_read_only(app->ask);
        }
        app->ledger = journal_new();
        order_init(&app->order, app->ledger, app->ask, &app->ui.action, on_answer, app);
        reader_init(&app->reader, &app->ui, app->ask, on_read, app);
        if (app->rewind.folder != NULL && !o->no_history && o->mock == NULL) {
            app->recorder = recorder_new(app->rewind.folder, o->redact);
        }
    }
    return e;
}

static void close_cluster(struct app *app)
{
    recorder_free(app->recorder);
    mock_free(app->mock);
    if (app->poll != NULL) {
        poll_free(app->poll);
        asker_free(app->ask);
        order_free(&app->order);
        reader_free(&app->reader);
        journal_free(app->ledger);
    }
}

static void name_clusters(struct ui *ui)
{
    char names[CONTEXTS_MOST][CONTEXT_NAME_BYTES];
    int count = context_names(names, CONTEXTS_MOST);
    for (int i = 0; i < count; i++) {
        text_add(ui->named, "%s%s", i == 0 ? "" : ", ", names[i]);
    }
}

static void run(struct app *app, const struct options *o, const char *notice,
                char next[APP_NEXT_BYTES])
{
    struct err_text text = {""};
    ui_init(&app->ui, app->where, (int)o->interval_ms);
    name_clusters(&app->ui);
    app->ui.context = o->target.context;
    app->ui.read_only = o->target.read_only;
    app->ui.command_config = o->target.command_config;
    app->ui.protect = o->target.is_protected ? o->target.context : NULL;
    if (o->replay != NULL && rewind_replay(&app->rewind, o->replay, &app->ui, &text) != ERR_NONE) {
        app->leaving = true;
        app->status = 2;
    } else {
        ui_say(&app->ui, STYLE_WARNING, "%s", notice[0] != '\0' ? notice : o->target.notice);
        start_handles(app);
        follow_ui(app);
        uv_run(&app->loop, UV_RUN_DEFAULT);
        if (app->script == NULL) {
            uv_close((uv_handle_t *)&app->keys, NULL);
        }
        uv_run(&app->loop, UV_RUN_NOWAIT);
        record(app); /* what came since the last second */
    }
    ASSERT(app->leaving);
    snprintf(next, APP_NEXT_BYTES, "%s", app->ui.switch_to);
    screen_close(app->screen);
    ui_free(&app->ui);
    if (text.text[0] != '\0') {
        fprintf(stderr, "barnabas: %s\n", text.text);
    }
}

/* The terminal, or what a script has instead. */
static enum err open_screen(struct app *app, const struct options *o, struct err_text *notice,
                            struct err_text *text)
{
    err_set(notice, "%s", "");
    if (o->script == NULL) {
        return screen_open(palette(), &app->screen, notice, text);
    }
    enum err e = script_open(o->script, &app->script, text);
    if (e == ERR_NONE) {
        app->screen = screen_open_nowhere(palette(), SCRIPT_ROWS, SCRIPT_COLUMNS);
    }
    return e;
}

int app_run(const struct options *o, char next[APP_NEXT_BYTES])
{
    struct app app;
    struct err_text notice;
    struct err_text text;
    memset(&app, 0, sizeof app);
    uv_loop_init(&app.loop);
    char *folder = rewind_folder();
    rewind_init(&app.rewind, folder);
    mem_free(folder);
    if (open_cluster(&app, o, &text) != ERR_NONE ||
        open_screen(&app, o, &notice, &text) != ERR_NONE) {
        fprintf(stderr, "barnabas: %s\n", text.text);
        app.status = 2;
    } else {
        run(&app, o, notice.text, next);
    }
    if (app.blame.text[0] != '\0') {
        fprintf(stderr, "barnabas: %s\n", app.blame.text);
    }
    script_free(app.script);
    close_cluster(&app);
    contexts_stop(app.contexts);
    rewind_free(&app.rewind);
    uv_walk(&app.loop, close_handle, NULL);
    uv_run(&app.loop, UV_RUN_DEFAULT);
    uv_loop_close(&app.loop);
    contexts_free(app.contexts);
    return app.status;
}
