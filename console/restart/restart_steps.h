/* The steps of a rolling restart that watch the cluster and the node. Each blocks until its step is
 * complete, and reports progress on stderr. On failure it returns false and sets run->error. */
#pragma once

#include <sys/types.h>

#include "console/actions/journal/journal.h"
#include "console/cluster/config/cluster_context.h"
#include "console/restart/restart_plan.h"

/* Keeps a rolling restart in the change journal (journal.h), so that it can be resumed: one note
 * has the plan, and one follows for each change of a node's state.
 *
 * Two lock files for each cluster are in the same directory. The console holds one for the whole
 * run. The operator's command holds the other, and may outlive the console. */

#define RESTART_JOURNAL_KIND "restart"

enum restart_lock { RESTART_LOCK_RUN, RESTART_LOCK_COMMAND };

/* Each function that returns an error sets `text`. */

/* The lock lasts until *fd and its copies are closed. Returns ERR_BUSY if it is held elsewhere. */
enum err restart_journal_lock(const char *cluster_id, enum restart_lock lock, int *fd,
                              struct err_text *text);
/* Appends the whole plan, which replaces any earlier one. A procedure must be open in `l`. */
enum err restart_journal_write_plan(struct journal *l, const struct restart_plan *plan,
                                    struct err_text *text);
enum err restart_journal_write_node(struct journal *l, const struct restart_node *node,
                                    struct err_text *text);
/* Fills the zeroed `plan` from the entry's notes. Returns ERR_CORRUPT if they have no plan. */
enum err restart_journal_read(const struct journal_entry *entry, struct restart_plan *plan,
                              struct err_text *text);

struct restart_run {
    struct restart_plan plan;
    const struct target *target;
    int64_t request_ms;
    struct journal *journal;   /* It has the restart open as a procedure. */
    int lock_fd;               /* RESTART_LOCK_RUN, or -1. */
    int32_t active_controller; /* As of the latest poll. */
    char error[TEXT_MAX];      /* Unsanitized. */
};

/* Prints a line such as "[2/5] broker 3: ..." to stderr, and sanitizes it. */
void restart_report(const struct restart_run *run, const struct restart_node *node,
                    const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Sets the node's step, and syncs its state to the journal. */
bool restart_record(struct restart_run *run, struct restart_node *node, enum restart_step step);

/* Waits until the node can stop without an outage. */
bool restart_wait_until_safe(struct restart_run *run, struct restart_node *node);
/* Waits for that again, runs the command or asks the operator, and waits for the new process. The
 * node is then in RESTART_REJOINING. */
bool restart_replace_process(struct restart_run *run, struct restart_node *node);
/* Continues with a node that an earlier run left in RESTART_RESTARTING or RESTART_FAILED. It ends
 * in RESTART_REJOINING, or in RESTART_EVACUATING if the old process may still be running. */
bool restart_recover(struct restart_run *run, struct restart_node *node);
/* Waits until the node is back in its ISRs and the quorum. */
bool restart_wait_until_rejoined(struct restart_run *run, struct restart_node *node);

/* Polls the cluster, and watches the process of one node through a connection of its own.
 *
 * A watch has its own event loop, which runs only inside node_watch_next(). Requests time out while
 * it does not run, so free the watch before other long work.
 *
 * Barnabas brokers identify their process in DescribeStatistics. Apache Kafka and dedicated
 * controllers do not, so there the end of a process shows only as a closed connection. */

struct node_watch;

/* Valid until the next call of node_watch_next(). Texts are unsanitized. */
struct node_observation {
    /* The result of a poll that began after the previous observation, or NULL if it failed. */
    const struct model *model;
    const char *poll_error; /* Empty if the poll succeeded. */
    bool is_denied;         /* Authentication failed at every broker. */
    bool is_probed;         /* The node has responded or failed at least once. */
    bool responds;
    const char *node_error; /* Why the node does not respond, or empty. */
    bool has_incarnation;
    int64_t incarnation;
    const char *version; /* Empty if unknown. */
    bool was_closed;     /* The node has closed or refused a connection. */
    bool was_refused;    /* Nothing was listening at its address. */
};

/* `node` may be NULL. It and `target` must outlive the watch. Returns ERR_INVALID, and sets `text`,
 * if the bootstrap addresses are malformed. */
enum err node_watch_new(const struct target *target, const struct restart_node *node,
                        int64_t request_ms, struct node_watch **out, struct err_text *text);
void node_watch_free(struct node_watch *w);
/* Blocks until the next poll has ended, which takes at least POLL_MIN_GAP_MS after the first. */
const struct node_observation *node_watch_next(struct node_watch *w);
/* Clears was_closed and was_refused. */
void node_watch_forget_closes(struct node_watch *w);

/* Runs the operator's command, such as `ssh {host} systemctl restart barnabasd`, for one node.
 *
 * The cluster chooses a node's host name, so that name is never part of the text that the shell
 * parses. {host} and {id} become quoted references to environment variables. A command such as ssh
 * may still pass its arguments to another shell or take them as options, so a name with unusual
 * characters is refused as well. */

/* Returns ERR_INVALID, and sets `text`, if `command` would be the same for every node. */
enum err restart_command_check(const char *command, struct err_text *text);
/* Returns true, and appends the reason to `why`, if the node's host name cannot be passed on. */
bool restart_command_rejects(const char *command, const struct restart_node *node,
                             char why[TEXT_MAX]);
/* Appends the command with the node's values, for display only. */
void restart_command_text(const char *command, const struct restart_node *node, char out[TEXT_MAX]);

/* Starts the command in /bin/sh. It shares the console's standard input and terminal, and writes to
 * its standard error. A parent shell keeps `lock_fd` open for exactly as long as the command runs,
 * even if the console is killed. The caller reaps *pid, which exits with the command's status. */
enum err restart_command_start(const char *command, const struct restart_node *node, int lock_fd,
                               pid_t *pid, struct err_text *text);
