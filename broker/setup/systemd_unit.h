/* Configures and starts barnabasd.service for `barnabasd setup`. All calls block. */
#pragma once

#include "common/base/prelude.h"

#define SYSTEMD_UNIT            "barnabasd.service"
#define SYSTEMD_UNIT_USER       "barnabas"
#define SYSTEMD_UNIT_STATE_FILE "/var/lib/barnabas-service/broker/log-dirs"
#define SYSTEMD_UNIT_DROP_IN    "/etc/systemd/system/" SYSTEMD_UNIT ".d/setup.conf"

enum systemd_unit_state {
    SYSTEMD_UNIT_STOPPED,
    SYSTEMD_UNIT_STARTING, /* This includes the delay before a restart. */
    SYSTEMD_UNIT_RUNNING   /* This includes a shutdown. */
};

struct systemd_unit {
    enum systemd_unit_state state;
    bool is_enabled;
    bool needs_daemon_reload;
    int main_pid;     /* or 0 */
    char status[300]; /* the node's last STATUS= */
};

/* Returns ERR_NOT_FOUND if systemd does not run, or does not have the unit. A unit that the
 * portable tree has yet to install is stopped. */
enum err systemd_unit_read(struct systemd_unit *out, struct err_text *text);
/* Runs `systemctl COMMAND` for the unit. "start" returns before the node is ready. */
enum err systemd_unit_control(const char *command, struct err_text *text);
/* Waits briefly until a starting node has opened its files and ports, and updates `unit`. Returns
 * ERR_CLOSED if the node has exited instead. */
enum err systemd_unit_await_start(struct systemd_unit *unit, struct err_text *text);
/* Appends the drop-in file for these absolute paths, which consist of NODE_PATH_CHARACTERS. It
 * hides the home directories, unless a path or the text `config` of broker.ini mentions one. */
void systemd_unit_format_drop_in(const char *const *dirs, size_t count, const char *config,
                                 struct bytes *out);
