#include "console/features/restart/restart_command.h"

#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/platform.h"
#include "console/base/clock.h"
#include "console/base/text_format.h"
#include "console/core/text/parameter.h"
#include "console/features/restart/restart_entry.h"

enum { LOCK_FD = 9, MAX_HOST_BYTES = 255, POLL_MS = 10 };

static const char host_placeholder[] = "{host}";
static const char id_placeholder[] = "{id}";

const char *restart_command_parse_timeout(void *member, const char *word)
{
    return parameter_read_seconds(word, 1, 86400, member) ? nullptr
                                                          : "a number of seconds from 1 to 86400";
}

enum err restart_command_check(const char *command, struct err_text *text)
{
    err_set(text, "--exec must name the node with {host} or {id}, as in --exec 'ssh {host} sudo "
                  "systemctl restart barnabasd'");
    return strstr(command, host_placeholder) != NULL || strstr(command, id_placeholder) != NULL
               ? ERR_NONE
               : ERR_INVALID;
}

bool restart_command_rejects(const char *command, const struct restart_node *node,
                             char why[TEXT_MAX])
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-";
    const char *host = node->host;
    if (command == NULL || strstr(command, host_placeholder) == NULL) {
        return false;
    }
    if (host == NULL || host[0] == '\0') {
        text_add(why, "the cluster does not report its host; use {id} in --exec");
        return true;
    }
    if (host[0] == '-' || host[strspn(host, allowed)] != '\0' || strlen(host) > MAX_HOST_BYTES) {
        text_add(why,
                 "its host \"%.100s\" is not a host name or an IP address; correct "
                 "advertised.listeners, or use {id} in --exec",
                 host);
        return true;
    }
    return false;
}

static bool skip_prefix(const char **at, const char *prefix)
{
    bool matches = starts_with(*at, prefix);
    *at += matches ? strlen(prefix) : 0;
    return matches;
}

void restart_command_text(const char *command, const struct restart_node *node, char out[TEXT_MAX])
{
    for (const char *at = command; *at != '\0';) {
        if (skip_prefix(&at, host_placeholder)) {
            text_add(out, "%s", node->host == NULL ? host_placeholder : node->host);
        } else if (skip_prefix(&at, id_placeholder)) {
            text_add(out, "%d", (int)node->id);
        } else {
            int length = 1 + (int)strcspn(at + 1, "{");
            text_add(out, "%.*s", length, at);
            at += length;
        }
    }
}

/* `quote` is the quotation mark that is open at this point of the script, or 0. */
static void add_reference(struct bytes *script, const char *variable, char quote)
{
    const char *mark = quote == '"' ? "" : "\"";
    const char *pause = quote == '\'' ? "'" : "";
    bytes_printf(script, "%s%s${%s}%s%s", pause, mark, variable, mark, pause);
}

static void build_script(const char *command, struct bytes *script)
{
    char quote = 0;
    for (const char *at = command; *at != '\0';) {
        if (skip_prefix(&at, host_placeholder)) {
            add_reference(script, "BARNABAS_HOST", quote);
        } else if (skip_prefix(&at, id_placeholder)) {
            add_reference(script, "BARNABAS_NODE_ID", quote);
        } else {
            size_t length = *at == '\\' && quote != '\'' && at[1] != '\0' ? 2 : 1;
            if (*at == quote) {
                quote = 0;
            } else if (quote == 0 && (*at == '"' || *at == '\'')) {
                quote = *at;
            }
            bytes_append(script, at, length);
            at += length;
        }
    }
    bytes_append(script, "", 1);
}

enum err restart_command_start(const char *command, const struct restart_node *node, int lock_fd,
                               pid_t *pid, struct err_text *text)
{
    /* The command itself does not get the lock, which a daemon that it starts would keep. */
    static char parent[] = "export BARNABAS_HOST=\"$2\" BARNABAS_NODE_ID=\"$3\"; (exec /bin/sh -c "
                           "-- \"$1\" 9>&-); exit $?";
    char shell[] = "/bin/sh";
    char option[] = "-c";
    char host[MAX_HOST_BYTES + 1];
    LOCAL_BYTES(script);
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t signals;
    build_script(command, &script);
    char *id = TEXT_FORMAT("%d", (int)node->id);
    snprintf(host, sizeof host, "%s", strstr(command, host_placeholder) == NULL ? "" : node->host);
    char *const arguments[] = {shell, option, parent, shell, (char *)script.data, host, id, NULL};
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, STDERR_FILENO, STDOUT_FILENO);
    platform_spawn_pass(&files, lock_fd, LOCK_FD);
    /* The console ignores SIGPIPE, and a child would inherit that. */
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &signals);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
    int error = posix_spawn(pid, shell, &files, &attributes, arguments, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    if (error != 0) {
        err_set(text, "cannot run %s: %s", shell, strerror(error));
        return err_from_errno(error);
    }
    return ERR_NONE;
}

static enum err await_exit(pid_t pid, int64_t timeout_ms, struct outage_hold *hold,
                           struct err_text *text)
{
    int64_t start_ms = clock_ms();
    int status = 0;
    pid_t ended;
    while ((ended = waitpid(pid, &status, WNOHANG)) == 0 && clock_ms() - start_ms < timeout_ms) {
        if (hold != NULL) {
            outage_hold_renew(hold);
        }
        uv_sleep(POLL_MS);
    }
    if (ended == 0) {
        kill(pid, SIGKILL); /* This is only the parent shell, which holds the lock. */
        waitpid(pid, NULL, 0);
        return ERR_FAIL(text, ERR_TIMEOUT,
                        "gave up waiting for the command of --exec after %s (--node-timeout); it "
                        "may still be running",
                        TEXT_AGE(timeout_ms));
    }
    if (ended == pid && WIFEXITED(status) && WEXITSTATUS(status) != 0) {
        return ERR_FAIL(text, ERR_IO, "the command of --exec has failed with exit status %d",
                        WEXITSTATUS(status));
    }
    return ended == pid && status == 0 ? ERR_NONE
                                       : ERR_FAIL(text, ERR_IO, "the command of --exec has failed");
}

enum err restart_command_run(const char *command, const struct restart_node *node,
                             const char *cluster_id, int64_t timeout_ms, struct outage_hold *hold,
                             struct err_text *text)
{
    int lock_fd = -1;
    pid_t pid = 0;
    enum err e = restart_entry_lock(cluster_id, RESTART_LOCK_COMMAND, &lock_fd, text);
    if (e == ERR_NONE) {
        e = restart_command_start(command, node, lock_fd, &pid, text);
        close(lock_fd);
    } else if (e == ERR_BUSY) {
        err_set(text, "the --exec of another barnabas process is still running for this cluster");
    }
    if (e != ERR_NONE) {
        err_wrap(text, "cannot run the command");
        return e;
    }
    return await_exit(pid, timeout_ms, hold, text);
}
