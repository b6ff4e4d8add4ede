/* Happy path: the change journal records the old process's identity, the command runs, a different
 * process responds, and it catches up.
 *
 * Failure modes: a wait that exceeds the plan's timeout or a failed command ends the run, and no
 * other node is touched. So do SIGINT and SIGTERM. The console never kills a command, because that
 * could leave its node stopped. If the console dies, the next run restarts the node again unless it
 * can prove that the process is a new one. */
#include "console/features/restart/restart_steps.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "console/core/change_journal/change_journal.h"
#include "console/core/health/voters.h"
#include "console/core/prediction/outage.h"
#include "console/features/restart/node_watch.h"
#include "console/features/restart/restart_command.h"
#include "console/features/restart/restart_entry.h"

enum {
    REPORT_DELAY_MS = 2000,  /* Shorter waits are not reported, nor are faster changes. */
    REPORT_REPEAT_MS = 30000 /* An unchanged reason is repeated this often. */
};

struct node_wait {
    struct restart_run *run;
    struct restart_node *node;
    struct node_watch *watch;
    const struct node_observation *seen;
    int64_t since_ms; /* The timeout counts from this monotonic time. */
    int64_t reported_ms;
    char reported[TEXT_MAX];
    bool is_command_unfinished; /* The command has started, and has not succeeded. */
};

static volatile sig_atomic_t received_signal;

static void on_signal(int number)
{
    received_signal = number;
}

/* An action resets these handlers when it ends. A second signal ends the console at once. */
static void catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal,
                               .sa_flags = (int)(SA_RESTART | SA_RESETHAND)};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

void restart_report(const struct restart_run *run, const struct restart_node *node,
                    const char *format, ...)
{
    char text[TEXT_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    fprintf(stderr, "[%d/%d] %s %d: %s\n",
            restart_plan_count_done(&run->plan) + (node->step != RESTART_DONE),
            run->plan.node_count, restart_node_role(node), (int)node->id, TEXT_SAFE(text));
}

bool restart_record(struct restart_run *run, struct restart_node *node, enum restart_step step)
{
    struct err_text text;
    node->step = step;
    if (restart_entry_write_node(run->journal, node, &text) != ERR_NONE ||
        restart_entry_share(run->journal, &run->plan, &text) != ERR_NONE) {
        text_add(run->error, "%s%s", run->error[0] == '\0' ? "" : "; ", text.text);
        return false;
    }
    return true;
}

/* Takes the next observation. Returns false if the run cannot go on. */
static bool observe(struct node_wait *w)
{
    struct restart_run *run = w->run;
    w->seen = node_watch_next(w->watch);
    const struct model *m = w->seen->model;
    if (received_signal != 0) {
        text_add(run->error, "interrupted%s",
                 w->is_command_unfinished
                     ? " while the command was running, so the node may be down"
                     : "");
    } else if (w->seen->is_denied) {
        text_add(run->error, "%s", w->seen->poll_error);
    } else if (m != NULL && m->cluster_id != NULL &&
               strcmp(m->cluster_id, run->plan.cluster_id) != 0) {
        text_add(run->error, "the bootstrap address now points to cluster %.60s, not %.60s",
                 m->cluster_id, run->plan.cluster_id);
    } else if (m == NULL || w->node->step == RESTART_PENDING ||
               outage_hold_adopt(run->hold, m, run->error)) {
        run->active_controller = m == NULL ? run->active_controller : m->quorum.leader;
        outage_hold_renew(run->hold);
        return true;
    }
    return false;
}

/* Reports why the wait goes on. Returns false if it has timed out. */
static bool keep_waiting(struct node_wait *w, const char *goal, const char *why)
{
    int64_t quiet_ms = node_watch_now_ms() - w->reported_ms;
    if (node_watch_now_ms() - w->since_ms > w->run->plan.timeout_ms) {
        text_add(w->run->error, "gave up waiting %s after %s (--node-timeout): %s", goal,
                 TEXT_AGE(w->run->plan.timeout_ms), why);
        return false;
    }
    if (quiet_ms >= (strcmp(why, w->reported) == 0 ? REPORT_REPEAT_MS : REPORT_DELAY_MS)) {
        restart_report(w->run, w->node, "waiting %s: %s", goal, why);
        snprintf(w->reported, sizeof w->reported, "%s", why);
        w->reported_ms = node_watch_now_ms();
    }
    return true;
}

static bool run_step(struct restart_run *run, struct restart_node *node,
                     bool (*step)(struct node_wait *))
{
    struct err_text text;
    struct node_wait w = {.run = run,
                          .node = node,
                          .since_ms = node_watch_now_ms(),
                          .reported_ms = node_watch_now_ms()};
    if (node_watch_new(run->target, node, run->request_ms, &w.watch, &text) != ERR_NONE) {
        text_add(run->error, "%s", text.text);
        return false;
    }
    catch_signals();
    bool is_complete = step(&w);
    node_watch_free(w.watch);
    return is_complete;
}

static bool await_safety(struct node_wait *w)
{
    while (observe(w)) {
        char why[TEXT_MAX] = "";
        const struct node_observation *seen = w->seen;
        if (seen->model == NULL) {
            text_add(why, "%s", seen->poll_error);
        } else if (restart_must_wait(&w->run->plan, w->node, seen->model, why) ||
                   (!w->run->plan.allows_outage &&
                    outage_prevents_rejoin(seen->model, w->node->id, why))) {
            if (w->node->step == RESTART_PENDING) {
                outage_hold_withdraw(w->run->hold);
            }
        } else if (!seen->is_probed || (w->node->is_broker && !seen->responds)) {
            text_add(why, "it does not respond. %s", seen->node_error);
        } else {
            enum hold_result result = outage_hold_acquire(w->run->hold, seen->model, why);
            if (result != HOLD_WAITING) {
                text_add(w->run->error, "%s", result == HOLD_FAILED ? why : "");
                return result == HOLD_GRANTED;
            }
        }
        if (!keep_waiting(w, "until it is safe to stop", why)) {
            break;
        }
    }
    return false;
}

bool restart_wait_until_safe(struct restart_run *run, struct restart_node *node)
{
    return run_step(run, node, await_safety);
}

static bool is_dependable_voter(const struct model *m, int32_t node)
{
    const struct model_voter *v = m == NULL ? NULL : model_find_voter(m, node);
    return v != NULL && model_voter_is_dependable(m, v);
}

static bool is_listed_as_down(const struct restart_node *node, const struct model *m)
{
    return node->is_broker ? !model_broker_is_alive(m, node->id)
                           : !is_dependable_voter(m, node->id);
}

/* A closed connection alone could be a network fault. It has to suffice for a controller, which can
 * be back before anything else notices. */
static bool shows_stop(const struct restart_node *node, const struct node_observation *seen)
{
    bool is_down = seen->model != NULL && is_listed_as_down(node, seen->model);
    return node->is_unverified
               ? is_down
               : seen->was_closed && (!node->is_broker || seen->was_refused || is_down);
}

static bool shows_new_process(const struct restart_node *node, const struct node_observation *seen)
{
    if (node->is_unverified) {
        return node->has_stopped && is_dependable_voter(seen->model, node->id);
    }
    return seen->responds &&
           (node->has_incarnation && seen->has_incarnation ? seen->incarnation != node->incarnation
                                                           : node->has_stopped);
}

/* Like observe(), and records the end of the old process, which a later run could not see. */
static bool observe_process(struct node_wait *w)
{
    if (!observe(w)) {
        return false;
    }
    if (w->node->has_stopped || !shows_stop(w->node, w->seen)) {
        return true;
    }
    w->node->has_stopped = true;
    return restart_record(w->run, w->node, w->node->step);
}

static const char *copy_version(const struct node_wait *w)
{
    const char *version = w->seen->version;
    return version[0] == '\0' ? NULL : arena_strdup(&w->run->plan.arena, version);
}

static bool accept_new_process(struct node_wait *w)
{
    struct restart_node *node = w->node;
    node->new_version = copy_version(w);
    node->is_unverified = node->is_unverified && !node->has_stopped;
    char *text = TEXT_FORMAT(node->is_unverified
                                 ? "the command succeeded, but the restart cannot be verified"
                                 : "restarted");
    if (node->new_version != NULL) {
        text_add(text, "; version %s", node->new_version);
    }
    if (node->new_version != NULL && node->old_version != NULL) {
        bool is_same = strcmp(node->old_version, node->new_version) == 0;
        text_add(text, " (%s%s)", is_same ? "unchanged" : "was ", is_same ? "" : node->old_version);
    }
    restart_report(w->run, node, "%s", text);
    return restart_record(w->run, node, RESTART_REJOINING);
}

/* The operator may take hours, and the cluster can change meanwhile. */
static void explain_operator_wait(const struct node_wait *w, char why[TEXT_MAX])
{
    char danger[TEXT_MAX] = "";
    const struct model *m = w->seen->model;
    if (m != NULL && !is_listed_as_down(w->node, m) &&
        restart_must_wait(&w->run->plan, w->node, m, danger)) {
        text_add(why, "if you have not begun, do not restart it now: %s", danger);
    } else {
        text_add(why, "the operator has not restarted it yet");
    }
}

static bool await_new_process(struct node_wait *w)
{
    const struct restart_node *node = w->node;
    bool has_command = w->run->plan.command != NULL;
    w->since_ms = node_watch_now_ms();
    while (!shows_new_process(node, w->seen)) {
        char why[TEXT_MAX] = "";
        if (node->has_stopped) {
            text_add(why, "it has stopped, and has not returned. %s", w->seen->node_error);
        } else if (!has_command) {
            explain_operator_wait(w, why);
            w->since_ms = node_watch_now_ms();
        } else if (w->seen->responds) {
            text_add(why, "the command succeeded, but the old process is still running; check that "
                          "the command restarts this node and no other");
        } else {
            text_add(why, "it does not respond. %s", w->seen->node_error);
        }
        if (!keep_waiting(w, "for the new process", why) || !observe_process(w)) {
            return false;
        }
    }
    return accept_new_process(w);
}

/* Returns the command's lock, or -1. A command from a run that was killed may still hold it. */
static int await_command_lock(struct node_wait *w)
{
    struct err_text text;
    int fd = -1;
    enum err e;
    while ((e = restart_entry_lock(w->run->plan.cluster_id, RESTART_LOCK_COMMAND, &fd, &text)) ==
           ERR_BUSY) {
        if (!keep_waiting(w, "for the command",
                          "an earlier run started it, and it has not ended") ||
            !(w->node->step == RESTART_EVACUATING ? observe(w) : observe_process(w))) {
            return -1;
        }
    }
    if (e != ERR_NONE) {
        text_add(w->run->error, "%s", text.text);
    }
    return fd;
}

static void extend_timeout_on_progress(struct node_wait *w, int *fewest_lagging)
{
    int lagging = restart_count_lagging(w->seen->model, w->node->id);
    /* A count of 0 may still describe the old process, and would hide all later progress. */
    if (lagging > 0 && lagging < *fewest_lagging) {
        *fewest_lagging = lagging;
        w->since_ms = node_watch_now_ms();
    }
}

static bool await_command(struct node_wait *w, pid_t pid)
{
    int fewest_lagging = INT_MAX;
    int status = 0;
    pid_t ended;
    char *why = TEXT_FORMAT("it is still running, as process %d", (int)pid);
    w->is_command_unfinished = true;
    w->since_ms = node_watch_now_ms();
    do {
        if (!observe_process(w)) {
            return false;
        }
        /* `systemctl restart` returns only when the node has caught up. */
        if (w->seen->model != NULL && shows_new_process(w->node, w->seen)) {
            extend_timeout_on_progress(w, &fewest_lagging);
        }
    } while ((ended = waitpid(pid, &status, WNOHANG)) == 0 &&
             keep_waiting(w, "for the command", why));
    if (ended < 0) {
        text_add(w->run->error, "the command's exit status is unknown");
    } else if (ended > 0 && WIFSIGNALED(status)) {
        text_add(w->run->error, "the command was ended by signal %d", WTERMSIG(status));
    } else if (ended > 0 && WEXITSTATUS(status) != 0) {
        text_add(w->run->error, "the command failed with exit status %d", WEXITSTATUS(status));
    }
    w->is_command_unfinished = w->run->error[0] != '\0';
    return w->run->error[0] == '\0';
}

static bool run_command(struct node_wait *w, int lock_fd)
{
    struct restart_run *run = w->run;
    struct err_text text;
    char shown[TEXT_MAX] = "";
    pid_t pid = 0;
    if (restart_command_rejects(run->plan.command, w->node, run->error)) {
        return false;
    }
    restart_command_text(run->plan.command, w->node, shown);
    restart_report(run, w->node, "running: %s", shown);
    if (change_journal_audit_step(run->journal, shown, NULL, &text) != ERR_NONE ||
        restart_command_start(run->plan.command, w->node, lock_fd, &pid, &text) != ERR_NONE) {
        text_add(run->error, "%s", text.text);
        return false;
    }
    bool succeeded = await_command(w, pid);
    if (change_journal_audit_step(run->journal, shown, succeeded ? "done" : run->error, &text) !=
        ERR_NONE) {
        restart_report(run, w->node, "%s", text.text);
    }
    return succeeded;
}

static bool start_process(struct node_wait *w, int lock_fd)
{
    struct restart_node *node = w->node;
    if (!restart_record(w->run, node, RESTART_RESTARTING)) {
        return false;
    }
    if (w->run->plan.command == NULL) {
        restart_report(w->run, node, "restart it now, on %s%s", text_or(node->host, "its host"),
                       node->is_unverified
                           ? ", and leave it stopped for five seconds, so that the quorum notices"
                           : "");
        return await_new_process(w);
    }
    if (!run_command(w, lock_fd)) {
        return false;
    }
    return node->is_unverified && !node->has_stopped ? accept_new_process(w) : await_new_process(w);
}

/* Calls `step` with the command's lock. A failure after the change journal says RESTART_RESTARTING
 * is recorded, so that the next run knows that it has to repeat the command. */
static bool run_with_lock(struct node_wait *w, bool (*step)(struct node_wait *w, int lock_fd))
{
    int lock_fd = await_command_lock(w);
    if (lock_fd < 0) {
        return false;
    }
    bool is_complete = step(w, lock_fd);
    close(lock_fd);
    /* The terminal sends Ctrl+C to the command too. No other interruption affects the node. */
    bool has_failed =
        received_signal == 0 || (received_signal == SIGINT && w->is_command_unfinished);
    if (!is_complete && has_failed && w->node->step == RESTART_RESTARTING) {
        restart_record(w->run, w->node, RESTART_FAILED);
    }
    return is_complete;
}

static bool replace_locked(struct node_wait *w, int lock_fd)
{
    struct restart_node *node = w->node;
    if (!await_safety(w)) {
        return false;
    }
    node->has_incarnation = w->seen->has_incarnation;
    node->incarnation = w->seen->incarnation;
    node->has_stopped = false;
    node->old_version = copy_version(w);
    node->is_unverified = !w->seen->responds;
    if (node->is_unverified) {
        restart_report(w->run, node, "only the quorum can show its restart: %s",
                       w->seen->node_error);
    }
    node_watch_forget_closes(w->watch);
    return start_process(w, lock_fd);
}

static bool replace_process(struct node_wait *w)
{
    return run_with_lock(w, replace_locked);
}

bool restart_replace_process(struct restart_run *run, struct restart_node *node)
{
    return run_step(run, node, replace_process);
}

static bool recover_locked(struct node_wait *w, int lock_fd)
{
    struct restart_node *node = w->node;
    do {
        if (!observe_process(w)) {
            return false;
        }
    } while (!w->seen->is_probed);
    if (shows_new_process(node, w->seen)) {
        return accept_new_process(w);
    }
    if (node->is_unverified ? !node->has_stopped : w->seen->responds || !node->has_stopped) {
        restart_report(w->run, node, "nothing shows that it has restarted");
        return restart_record(w->run, node, RESTART_EVACUATING);
    }
    /* After an interruption, the node is probably just starting. After a failure, the command is
     * repeated without a safety check, so the cluster must agree that the node is down. If the
     * cluster cannot be read, the node's port must be closed. */
    bool repeats =
        node->step == RESTART_FAILED &&
        (w->seen->model == NULL ? w->seen->was_refused : is_listed_as_down(node, w->seen->model));
    return repeats ? start_process(w, lock_fd) : await_new_process(w);
}

static bool recover(struct node_wait *w)
{
    return run_with_lock(w, recover_locked);
}

bool restart_recover(struct restart_run *run, struct restart_node *node)
{
    return run_step(run, node, recover);
}

static bool await_rejoin(struct node_wait *w)
{
    static const char goal[] = "for it to catch up";
    int fewest_lagging = INT_MAX;
    /* The first poll may still describe the old process, so it only provides a time to compare. */
    do {
        if (!observe(w) ||
            (w->seen->model == NULL && !keep_waiting(w, goal, w->seen->poll_error))) {
            return false;
        }
    } while (w->seen->model == NULL);
    const struct model_voter *v = model_find_voter(w->seen->model, w->node->id);
    int64_t fetch_ms = v == NULL ? MODEL_UNKNOWN : v->last_fetch_ms;
    while (observe(w)) {
        char why[TEXT_MAX] = "";
        const struct model *m = w->seen->model;
        if (m == NULL) {
            text_add(why, "%s", w->seen->poll_error);
        } else if (!restart_is_rejoining(w->node, m, fetch_ms, why)) {
            return true;
        } else if (restart_count_lagging(m, w->node->id) < fewest_lagging) {
            fewest_lagging = restart_count_lagging(m, w->node->id);
            w->since_ms = node_watch_now_ms();
        }
        if (!keep_waiting(w, goal, why)) {
            break;
        }
    }
    return false;
}

bool restart_wait_until_rejoined(struct restart_run *run, struct restart_node *node)
{
    return run_step(run, node, await_rejoin);
}
