/* Runs the operator's command, such as `ssh {host} systemctl restart barnabasd`, for one node.
 *
 * The cluster chooses a node's host name, so that name is never part of the text that the shell
 * parses. {host} and {id} become quoted references to environment variables. A command such as ssh
 * may still pass its arguments to another shell or take them as options, so a name with unusual
 * characters is refused as well. */
#pragma once

#include <sys/types.h>

#include "console/features/restart/outage_hold.h"
#include "console/features/restart/restart_plan.h"

/* Parses --node-timeout into an int64_t of milliseconds; see parameter.parse. */
const char *restart_command_parse_timeout(void *member, const char *word);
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
/* Runs the command to its end, under the cluster's RESTART_LOCK_COMMAND. Returns ERR_BUSY while the
 * command of an earlier console still runs, ERR_IO if this one fails, and ERR_TIMEOUT if it
 * outlasts `timeout_ms`; it then keeps running without the lock. Sets `text`. Meanwhile it renews
 * `hold`, which may be NULL. */
enum err restart_command_run(const char *command, const struct restart_node *node,
                             const char *cluster_id, int64_t timeout_ms, struct outage_hold *hold,
                             struct err_text *text);
