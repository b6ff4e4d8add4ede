/* The event loop of the interactive console.
 *
 * Happy path: keys, signals, responses and timers update the UI. on_prepare then draws at most one
 * frame per loop iteration, and skips it while terminal output is backed up.
 * Failure modes: if the terminal disconnects, the console exits with status 1. On SIGTERM or SIGINT
 * it restores the terminal and exits. An unreachable cluster never blocks the keyboard. */
#include "console/core/app/interactive/interactive_main_loop.h"

#include <signal.h>

#include "console/base/clock.h"
#include "console/base/time_format.h"
#include "console/client/admin_client.h"
#include "console/core/app/command_table.h"
#include "console/core/app/interactive/console_options.h"
#include "console/core/app/interactive/export_table.h"
#include "console/core/app/interactive/multi_cluster_monitor.h"
#include "console/core/app/interactive/recording_playback.h"
#include "console/core/app/interactive/screen_tasks.h"
#include "console/core/app/poll_priorities.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/change_notices.h"
#include "console/core/executor/action_executor.h"
#include "console/core/poller/identify_contexts.h"
#include "console/core/poller/session.h"
#include "console/core/recording/recording.h"
#include "console/core/ui/commands.h"

enum { CLOCK_MS = 1000, REDRAW_RETRY_MS = 20 }; /* A large frame exceeds a terminal's buffer. */

enum { JOB_POLL_MS = 20 };
/* The first poll has no trends or verdicts until it ends. Only a slow one is shown before then. */
enum { LOADING_HIDDEN_MS = 500 };

struct app {
    struct session session;
    uv_poll_t keys;
    uv_timer_t clock;
    /* Redraws the screen later if the terminal was too slow to accept the last output. */
    uv_timer_t retry;
    uv_timer_t tick; /* With --replay, advances to the next recorded cluster snapshot. */
    uv_prepare_t prepare;
    struct screen *screen;
    struct ui ui;
    struct executor executor; /* Executes the current action. */
    struct task_host tasks;
    bool is_job_running;          /* ui.job has the terminal. */
    uv_timer_t input_delay;       /* Tells a lone Esc from the start of a sequence. */
    uv_timer_t job_poll;
    /* Monitors all configured clusters; NULL until the user first opens the cluster list. */
    struct multi_cluster_monitor *contexts;
    /* Saves poll results to disk for later playback; NULL if that is disabled. */
    struct recorder *recorder;
    struct playback playback;
    const struct app_driver *driver;
    const char *bootstrap; /* The bootstrap servers. */
    struct target target;
    struct change_notices notices;
    struct change_journal *journal;
    /* True once the console has checked for an interrupted admin action to resume. */
    bool resume_offered;
    /* True once the terminal's window title has been set. title_health is the cluster health that
     * it shows. */
    bool title_set;
    enum model_health title_health;
    /* With --sample, the first frame waits for a snapshot of this Unix time; otherwise it is 0. */
    int64_t first_frame_ms;
    /* Until then, as returned by uv_now(), the screen keeps saying that it is connecting. */
    uint64_t hidden_until_ms;
    int64_t from_ms; /* --from as a Unix time, or 0. */
    bool dirty;
    bool shutting_down;
    int status;
};

static void begin_shutdown(struct app *app, int status)
{
    if (app->shutting_down) {
        return;
    }
    app->shutting_down = true;
    executor_stop(&app->executor);
    app->status = status;
    session_stop(&app->session);
}

static void process_ui_output(struct app *app);

static void update_poll_scope(struct app *app)
{
    struct poll_scope scope = poll_scope_for_ui(&app->ui, screen_rows(app->screen));
    scope.standard_apis = app->target.standard_apis;
    scope.broken_links &= !scope.standard_apis;
    poll_set_scope(app->session.poll, &scope);
}

static void on_action_response(void *ctx, const struct action_response *response)
{
    struct app *app = ctx;
    app->ui.now_ms = clock_ms();
    ui_deliver_response(&app->ui, response);
    process_ui_output(app);
}

static void on_read(void *ctx)
{
    process_ui_output(ctx);
}

/* Polls the health of all clusters in console.ini, but only while the cluster list is on screen. */
static void update_context_monitor(struct app *app)
{
    bool visible = ui_view(&app->ui)->ops->source == SOURCE_CONTEXTS;
    if (visible && app->contexts == NULL) {
        app->contexts = multi_cluster_monitor_new(&app->session.loop, on_read, app);
    }
    if (app->contexts != NULL) {
        multi_cluster_monitor_pause(app->contexts, !visible);
        ui_show_contexts(&app->ui, multi_cluster_monitor_rows(app->contexts));
    }
}

static void schedule_replay(struct app *app);

static void keep_sharing(struct app *app)
{
    change_journal_keep_alive(app->journal);
    const char *notice = change_journal_take_notice(app->journal, TEXT_BUFFER);
    if (notice != NULL) {
        UI_WARN(&app->ui, "%s", notice);
    }
}

static void process_ui_output(struct app *app)
{
    /* During shutdown, send no more requests, but still write a finished action's result to the
     * change journal. */
    if (app->shutting_down) {
        if (app->journal != NULL) {
            change_journal_write_outcome(app->journal, &app->ui.action);
        }
        return;
    }
    app->dirty = true;
    playback_update(&app->playback, &app->ui);
    export_run_pending(&app->ui, app->screen);
    if (app->ui.quit) {
        begin_shutdown(app, 0);
    }
    if (app->playback.replay) {
        schedule_replay(app);
        return;
    }
    update_poll_scope(app);
    executor_advance(&app->executor);
    keep_sharing(app);
    screen_tasks_update(&app->tasks);
    update_context_monitor(app);
    poll_set_interval(app->session.poll, app->ui.interval_ms);
    poll_set_paused(app->session.poll, app->ui.paused);
    if (app->ui.refresh) {
        app->ui.refresh = false;
        poll_now(app->session.poll);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct app *app = timer->data;
    app->ui.now_ms = clock_ms();
    app->ui.step = 1;
    process_ui_output(app);
}

/* With --replay, starts the timer that shows the next recorded cluster snapshot, using the delay
 * between the original polls. */
static void schedule_replay(struct app *app)
{
    int64_t gap_ms = playback_gap_ms(&app->playback);
    app->ui.refresh = false;
    if (app->ui.paused || gap_ms < 0) {
        uv_timer_stop(&app->tick);
    } else {
        /* Loading the recording may have taken longer than the gap. */
        uv_update_time(app->tick.loop);
        uv_timer_start(&app->tick, on_tick, (uint64_t)gap_ms, 0);
    }
}

/* `cluster_id` is NULL until a broker has responded. A restriction is never lifted. */
static void apply_restrictions(struct app *app, const char *cluster_id)
{
    app->target = target_for_cluster(&app->target, cluster_id);
    app->ui.context = app->target.context;
    app->ui.context_style = style_of_context(app->target.colour);
    app->ui.read_only = app->target.read_only;
    app->ui.protected_name = app->target.is_protected ? app->target.context : NULL;
    if (app->target.read_only && app->session.client != NULL) {
        admin_client_set_read_only(app->session.client);
        app->executor.host.is_read_only = true;
    }
}

static void on_snapshot(void *ctx, const struct model *m)
{
    struct app *app = ctx;
    if (app->ui.model == NULL || app->ui.model->cluster_id == NULL) {
        identify_contexts_remember(&app->target, m->cluster_id);
    }
    apply_restrictions(app, m->cluster_id);
    app->ui.now_ms = clock_ms();
    app->first_frame_ms = m->taken_ms >= app->first_frame_ms ? 0 : app->first_frame_ms;
    bool is_first_part = app->ui.model == NULL && m->loading && app->ui.has_terminal;
    app->hidden_until_ms = is_first_part ? uv_now(&app->session.loop) + LOADING_HIDDEN_MS : 0;
    change_journal_observe(app->journal, m);
    ui_show(&app->ui, m);
    /* Record any finished admin action in the change journal first. Otherwise the check below would
     * mistake it for an interrupted action. */
    process_ui_output(app);
    app->resume_offered = app->resume_offered || action_dialog_offer_resume(&app->ui);
}

static void on_poll_ended(void *ctx, const char *why)
{
    struct app *app = ctx;
    app->ui.now_ms = clock_ms();
    app->first_frame_ms = why[0] != '\0' ? 0 : app->first_frame_ms;
    ui_set_poll_error(&app->ui, why);
    process_ui_output(app);
}

static void on_keys(uv_poll_t *handle, int status, int events);

static void on_input_delay(uv_timer_t *timer)
{
    struct app *app = timer->data;
    on_keys(&app->keys, 0, 0);
}

static void on_job_poll(uv_timer_t *timer)
{
    struct app *app = timer->data;
    app->ui.now_ms = clock_ms();
    if (app->shutting_down || !app->ui.job->poll(app->ui.job, &app->tasks)) {
        return;
    }
    RELEASE_AND_NULL(app->ui.job->free, app->ui.job);
    app->is_job_running = false;
    uv_timer_stop(timer);
    uv_poll_start(&app->keys, UV_READABLE | UV_DISCONNECT, on_keys);
    screen_resume(app->screen);
    screen_resized(app->screen);
    app->title_set = false;
    process_ui_output(app);
}

static void start_job(struct app *app)
{
    uv_poll_stop(&app->keys);
    screen_suspend(app->screen);
    app->is_job_running = true;
    uv_timer_start(&app->job_poll, on_job_poll, 0, JOB_POLL_MS);
}

static void on_keys(uv_poll_t *handle, int status, int events)
{
    struct app *app = handle->data;
    if (status < 0 || (events & UV_DISCONNECT) != 0) {
        begin_shutdown(app, 1);
        return;
    }
    uv_timer_stop(&app->input_delay);
    while (app->ui.job == NULL) { /* Later keys are meant for the job's program. */
        int key = 0;
        struct mouse_event mouse;
        enum screen_input got = screen_next_input(app->screen, &key, &mouse);
        if (got == SCREEN_GONE) {
            begin_shutdown(app, 1);
            return;
        }
        if (got == SCREEN_EMPTY) {
            int delay_ms = screen_input_delay_ms(app->screen);
            if (delay_ms >= 0) {
                uv_timer_start(&app->input_delay, on_input_delay, (uint64_t)delay_ms, 0);
            }
            break;
        }
        app->ui.now_ms = clock_ms();
        app->first_frame_ms = 0;
        app->hidden_until_ms = 0;
        if (got == SCREEN_PASTED) {
            ui_paste(&app->ui, key);
        } else if (got == SCREEN_MOUSE) {
            ui_mouse(&app->ui, app->screen, mouse);
        } else {
            ui_key(&app->ui, key, screen_rows(app->screen));
        }
    }
    process_ui_output(app);
    if (app->ui.job != NULL && !app->shutting_down) {
        start_job(app);
    }
}

static void stop_process(struct app *app)
{
    session_release_signal(&app->session, SIGTSTP);
    raise(SIGTSTP);
    session_catch_signal(&app->session, SIGTSTP);
}

/* Handles Ctrl+Z: restores the terminal and raises SIGTSTP with its default action. */
static void suspend(struct app *app)
{
    if (app->driver->next_input != NULL) {
        return;
    }
    screen_suspend(app->screen);
    stop_process(app);
    screen_resume(app->screen);
    app->title_set = false;
    app->dirty = true;
}

static void on_signal(void *ctx, int number)
{
    struct app *app = ctx;
    /* The terminal's signals also reach the job's program, which handles them. */
    if (app->is_job_running && number != SIGHUP && number != SIGTERM) {
        if (number == SIGTSTP) {
            stop_process(app);
        } else if (number == SIGINT) {
            app->ui.job->interrupt(app->ui.job);
        }
        return;
    }
    switch (number) {
    case SIGWINCH:
        screen_resized(app->screen);
        app->dirty = true;
        break;
    case SIGTSTP:
        suspend(app);
        break;
    case SIGCONT:
        app->ui.repaint = true;
        app->dirty = true;
        break;
    case SIGINT:
        app->ui.now_ms = clock_ms();
        ui_key(&app->ui, KEY_CTRL('c'), screen_rows(app->screen));
        process_ui_output(app);
        break;
    case SIGHUP:
        begin_shutdown(app, 1);
        break;
    default:
        begin_shutdown(app, 128 + number);
        break;
    }
}

/* Saves the latest poll result to disk for later playback. This runs from a timer, because
 * compressing a large result right after decoding it would delay keyboard input. */
static void record_snapshot(struct app *app)
{
    struct err_text text = {""};
    if (app->recorder != NULL && app->ui.model != NULL &&
        recorder_add(app->recorder, app->ui.model, &text) != ERR_NONE) {
        UI_WARN(&app->ui, "%s", text.text);
    }
}

static void on_clock(uv_timer_t *timer)
{
    struct app *app = timer->data;
    app->dirty = true; /* Redraw to update the displayed age of the data. */
    record_snapshot(app);
    if (app->journal != NULL) {
        keep_sharing(app);
    }
}

/* Shows the cluster's health in the window title, and rings the bell if the UI requested it. */
static void update_title_and_bell(struct app *app)
{
    const struct model *m = app->ui.model;
    enum model_health health = m == NULL ? MODEL_HEALTH_UNKNOWN : model_evaluate_health(m);
    const char *cluster = app->ui.context != NULL              ? app->ui.context
                          : m == NULL || m->cluster_id == NULL ? app->bootstrap
                                                               : m->cluster_id;
    if (health != app->title_health || !app->title_set) {
        char *title =
            TEXT_FORMAT("barnabas: %s, %s", model_health_name(health), TEXT_SAFE(cluster));
        screen_title(app->screen, title);
        app->title_health = health;
        app->title_set = true;
    }
    if (app->ui.bell) {
        app->ui.bell = false;
        screen_bell(app->screen);
    }
}

static bool is_idle(const struct app *app)
{
    enum action_state state = app->ui.action.state;
    return app->session.poll == NULL ||
           (poll_is_idle(app->session.poll) && screen_tasks_are_idle(&app->tasks) &&
            app->executor.rights.pending_count == 0 && !change_journal_is_writing(app->journal) &&
            (state < ACTION_CHECKING || state == ACTION_OUTCOME));
}

static void read_driver_input(struct app *app)
{
    enum app_input input = APP_INPUT_GIVEN;
    while (input == APP_INPUT_GIVEN && !app->shutting_down && is_idle(app)) {
        input = app->driver->next_input(&app->ui, app->screen);
        if (input == APP_INPUT_GIVEN) {
            process_ui_output(app);
            ui_draw(&app->ui, app->screen, clock_ms());
        } else if (input == APP_INPUT_ENDED) {
            begin_shutdown(app, 0);
        }
    }
}

static void on_prepare(uv_prepare_t *handle)
{
    struct app *app = handle->data;
    if (!app->dirty || app->shutting_down || app->is_job_running || app->first_frame_ms != 0) {
        return;
    }
    if (screen_has_pending_output(app->screen) || uv_now(handle->loop) < app->hidden_until_ms) {
        uv_timer_start(&app->retry, on_clock, REDRAW_RETRY_MS, 0);
        return;
    }
    app->dirty = false;
    update_title_and_bell(app);
    ui_draw(&app->ui, app->screen, clock_ms());
    if (screen_has_pending_output(app->screen)) {
        uv_timer_start(&app->retry, on_clock, REDRAW_RETRY_MS, 0);
    }
    if (app->driver->next_input != NULL) {
        read_driver_input(app);
    }
}

static void start_handles(struct app *app)
{
    static const int numbers[] = {SIGWINCH, SIGCONT, SIGINT, SIGHUP, SIGTERM, SIGTSTP};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        session_catch_signal(&app->session, numbers[i]);
    }
    uv_timer_init(&app->session.loop, &app->clock);
    uv_timer_init(&app->session.loop, &app->retry);
    uv_timer_init(&app->session.loop, &app->tick);
    uv_prepare_init(&app->session.loop, &app->prepare);
    app->clock.data = app;
    app->retry.data = app;
    app->tick.data = app;
    app->prepare.data = app;
    uv_timer_start(&app->clock, on_clock, CLOCK_MS, CLOCK_MS);
    uv_prepare_start(&app->prepare, on_prepare);
    if (app->driver->next_input != NULL) {
        return;
    }
    app->ui.has_terminal = true;
    uv_timer_init(&app->session.loop, &app->job_poll);
    app->job_poll.data = app;
    uv_timer_init(&app->session.loop, &app->input_delay);
    app->input_delay.data = app;
    uv_poll_init(&app->session.loop, &app->keys, screen_fd(app->screen));
    app->keys.data = app;
    uv_poll_start(&app->keys, UV_READABLE | UV_DISCONNECT, on_keys);
}

static enum theme_palette palette(void)
{
    const char *no_color = getenv("NO_COLOR");
    return no_color != NULL && no_color[0] != '\0' ? THEME_MONO : THEME_COLOR;
}

/* Creates the poller and the admin client, unless --replay makes them unnecessary. */
static enum err open_cluster(struct app *app, const struct options *o, struct err_text *text)
{
    app->bootstrap = o->target.bootstrap;
    if (o->replay != NULL) {
        return ERR_NONE;
    }
    int64_t timeout_ms = app->driver->timeout_ms;
    enum err e =
        session_start_poller(&app->session, &o->target, timeout_ms > 0 ? timeout_ms : POLL_STAGE_MS,
                             timeout_ms > 0 ? timeout_ms : POLL_REQUEST_MS, text);
    if (e == ERR_NONE) {
        if (app->driver->polls_on_demand) {
            poll_on_demand(app->session.poll);
        } else {
            poll_read_recent_samples(app->session.poll);
        }
        e = session_connect(&app->session, &o->target, text);
        /* This cannot fail, because the poller accepted the same bootstrap addresses. */
        ASSERT(e == ERR_NONE);
        app->journal = change_journal_new();
        if (!o->target.standard_apis) {
            change_journal_begin_sharing(app->journal, app->session.client);
        }
        poll_set_annotator(app->session.poll, change_notices_apply, &app->notices);
        executor_init(&app->executor, app->journal, app->session.client, &app->ui.action,
                      on_action_response, app);
        app->executor.on_rights = on_read;
        app->executor.host =
            (struct action_host){&app->session.loop, &o->target, o->target.read_only, 0};
        app->tasks = (struct task_host){&app->ui,   &app->session.loop,
                                        &o->target, timeout_ms > 0 ? timeout_ms : o->timeout_ms,
                                        on_read,    .ctx = app};
        screen_tasks_start(&app->tasks);
        if (app->playback.folder != NULL && !o->no_recording) {
            app->recorder = recorder_new(app->playback.folder, console_options_of(o)->redacts);
        }
    }
    return e;
}

static void close_cluster(struct app *app)
{
    recorder_free(app->recorder);
    if (app->session.poll != NULL) {
        executor_free(&app->executor);
        screen_tasks_stop(&app->tasks);
        change_notices_free(&app->notices);
        change_journal_free(app->journal);
    }
}

static void load_context_names(struct ui *ui)
{
    char names[CONTEXT_MONITOR_MAX][CONTEXT_NAME_BYTES];
    int count = context_names(names, CONTEXT_MONITOR_MAX);
    for (int i = 0; i < count; i++) {
        text_add(ui->context_names, "%s%s", i == 0 ? "" : ", ", names[i]);
    }
}

static void run(struct app *app, struct options *o, const char *notice, char next[APP_NEXT_BYTES])
{
    struct err_text text = {""};
    ui_init(&app->ui, command_table(), app->bootstrap, (int)o->interval_ms);
    app->ui.journal = app->journal;
    load_context_names(&app->ui);
    app->target = o->target;
    apply_restrictions(app, NULL);
    app->ui.display = console_options_of(o)->display;
    app->ui.target = &o->target;
    ui_view(&app->ui)->scope.events.from_ms = app->from_ms;
    app->ui.command_config = o->target.command_config;
    if (o->replay != NULL &&
        playback_replay(&app->playback, o->replay, &app->ui, &text) != ERR_NONE) {
        app->shutting_down = true;
        app->status = 2;
    } else {
        UI_WARN(&app->ui, "%s", notice[0] != '\0' ? notice : o->target.notice);
        start_handles(app);
        process_ui_output(app);
        session_run(&app->session);
        if (app->driver->next_input == NULL) {
            uv_close((uv_handle_t *)&app->keys, NULL);
        }
        uv_run(&app->session.loop, UV_RUN_NOWAIT);
        if (app->journal != NULL) {
            change_journal_end_sharing(app->journal);
        }
        /* Save the final poll result, which the periodic timer may not have saved yet. */
        record_snapshot(app);
    }
    ASSERT(app->shutting_down);
    snprintf(next, APP_NEXT_BYTES, "%s", app->ui.switch_to);
    console_options_of(o)->display = app->ui.display;
    if (app->ui.job != NULL) {
        RELEASE_AND_NULL(app->ui.job->free, app->ui.job);
    }
    screen_close(app->screen);
    if (text.text[0] != '\0') {
        PRINT_ERROR("%s", text.text);
    }
}

/* Applies --from and --sample. Call it before the screen is opened, because it may print. */
static enum err prepare_first_frame(struct app *app, struct options *o, struct err_text *text)
{
    if (console_options_of(o)->from != NULL &&
        !time_parse(console_options_of(o)->from, clock_ms(), &app->from_ms)) {
        return ERR_FAIL(text, ERR_INVALID, "--from expects a time: " TIME_FORMAT_USAGE);
    }
    if (!o->has_default_sample && o->sample_ms > 0 && o->replay == NULL && isatty(STDERR_FILENO)) {
        fprintf(stderr, "Measuring the traffic for %s; press any key to skip this.\n",
                TEXT_AGE(o->sample_ms));
        app->first_frame_ms = clock_ms() + o->sample_ms;
    }
    return ERR_NONE;
}

static enum err open_screen(struct app *app, struct err_text *notice, struct err_text *text)
{
    err_set(notice, "%s", "");
    if (app->driver->next_input == NULL) {
        return screen_open(palette(), &app->screen, notice, text);
    }
    app->screen = screen_open_headless(palette(), app->driver->rows, app->driver->columns);
    return ERR_NONE;
}

int app_run(struct options *o, char next[APP_NEXT_BYTES])
{
    return app_run_with_driver(o, &(struct app_driver){0}, next);
}

int app_run_with_driver(struct options *o, const struct app_driver *driver,
                        char next[APP_NEXT_BYTES])
{
    static const struct session_events events = {on_snapshot, on_poll_ended, .signal = on_signal};
    struct app app = {.driver = driver};
    struct err_text notice;
    struct err_text text;
    session_open(&app.session, &events, &app);
    app.playback.folder = playback_folder();
    if (console_options_load_display(o->own, &text) != ERR_NONE ||
        prepare_first_frame(&app, o, &text) != ERR_NONE ||
        (driver->start != NULL && driver->start(&app.session.loop, o, &text) != ERR_NONE) ||
        open_cluster(&app, o, &text) != ERR_NONE || open_screen(&app, &notice, &text) != ERR_NONE) {
        PRINT_ERROR("%s", text.text);
        app.status = 2;
    } else {
        run(&app, o, notice.text, next);
    }
    if (driver->stop != NULL) {
        driver->stop();
    }
    close_cluster(&app);
    ui_free(&app.ui);
    multi_cluster_monitor_stop(app.contexts);
    playback_free(&app.playback);
    session_close(&app.session);
    screen_tasks_free(&app.tasks);
    multi_cluster_monitor_free(app.contexts);
    return app.status;
}
