#include "broker/setup/systemd_unit.h"

#include <unistd.h>

#include "broker/setup/host.h"
#include "common/base/portable_tree.h"

enum { START_POLL_MS = 100, START_POLLS = 100 };

/* Returns the value in the output of `systemctl show`, or "". */
static const char *find_property(struct arena *arena, const struct bytes *output, const char *name)
{
    const char *key = arena_printf(arena, "\n%s=", name);
    const char *line = strstr((const char *)output->data, key);
    const char *value = line != NULL ? line + strlen(key) : "";
    return arena_printf(arena, "%.*s", (int)strcspn(value, "\n"), value);
}

enum err systemd_unit_read(struct systemd_unit *out, struct err_text *text)
{
    static const char *const show[] = {
        "systemctl", "show", SYSTEMD_UNIT,
        "--property=LoadState,ActiveState,UnitFileState,NeedDaemonReload,MainPID,StatusText", NULL};
    LOCAL_ARENA(arena);
    LOCAL_BYTES(output);
    bytes_printf(&output, "\n");
    if (access("/run/systemd/system", F_OK) != 0 ||
        !host_run((struct host_command){.arguments = show}, &output)) {
        return ERR_FAIL(text, ERR_NOT_FOUND,
                        "systemd does not manage this host: to run the node in another way, use "
                        "--prefix PATH%.200s",
                        output.size > 1 ? (const char *)output.data : "");
    }
    const char *load_state = find_property(&arena, &output, "LoadState");
    bool can_install = portable_tree_root() != NULL && strcmp(load_state, "not-found") == 0;
    if (strcmp(load_state, "loaded") != 0 && !can_install) {
        return ERR_FAIL(text, ERR_NOT_FOUND,
                        "the unit " SYSTEMD_UNIT " is %s: install the package barnabasd or unmask "
                        "the unit, or use --prefix PATH",
                        load_state);
    }
    const char *state = find_property(&arena, &output, "ActiveState");
    bool is_stopped = strcmp(state, "inactive") == 0 || strcmp(state, "failed") == 0;
    *out = (struct systemd_unit){
        .state = is_stopped                         ? SYSTEMD_UNIT_STOPPED
                 : strcmp(state, "activating") == 0 ? SYSTEMD_UNIT_STARTING
                                                    : SYSTEMD_UNIT_RUNNING,
        .is_enabled = strcmp(find_property(&arena, &output, "UnitFileState"), "enabled") == 0,
        .needs_daemon_reload =
            strcmp(find_property(&arena, &output, "NeedDaemonReload"), "yes") == 0,
        .main_pid = (int)strtol(find_property(&arena, &output, "MainPID"), NULL, 10)};
    snprintf(out->status, sizeof out->status, "%s", find_property(&arena, &output, "StatusText"));
    return ERR_NONE;
}

enum err systemd_unit_control(const char *command, struct err_text *text)
{
    const char *arguments[] = {"systemctl", command,
                               strcmp(command, "daemon-reload") == 0 ? NULL : SYSTEMD_UNIT,
                               strcmp(command, "start") == 0 ? "--no-block" : NULL, NULL};
    LOCAL_BYTES(output);
    if (!host_run((struct host_command){.arguments = arguments}, &output)) {
        return ERR_FAIL(text, ERR_IO, "`systemctl %s` has failed: %s", command,
                        (const char *)output.data);
    }
    return ERR_NONE;
}

/* These are the states of broker/server/status.c that follow the opening of the ports. */
static bool has_started(const struct systemd_unit *unit)
{
    return unit->main_pid != 0 && unit->status[0] != '\0' && !starts_with(unit->status, "stop") &&
           !starts_with(unit->status, "starting: checking") &&
           !starts_with(unit->status, "starting: opening");
}

enum err systemd_unit_await_start(struct systemd_unit *unit, struct err_text *text)
{
    bool has_left_stopped = false;
    bool has_exited = false;
    for (int i = 0; i < START_POLLS && !has_exited && (i == 0 || !has_started(unit)); i++) {
        usleep(START_POLL_MS * 1000);
        RETURN_IF_ERROR(systemd_unit_read(unit, text));
        has_left_stopped |= unit->state != SYSTEMD_UNIT_STOPPED;
        has_exited = has_left_stopped &&
                     (unit->state == SYSTEMD_UNIT_STOPPED || starts_with(unit->status, "stopped"));
    }
    if (has_exited || (!has_left_stopped && unit->status[0] != '\0')) {
        return ERR_FAIL(text, ERR_CLOSED, "the node has exited (%s); see `journalctl -u barnabasd`",
                        unit->status);
    }
    return ERR_NONE;
}

/* Appends the name of the mount unit for the first `size` bytes of a path (systemd.unit(5)). */
static void append_mount_unit(struct bytes *out, const char *path, size_t size)
{
    for (size_t i = 1; i < size; i++) {
        if (isalnum((unsigned char)path[i]) || path[i] == '_' || (path[i] == '.' && i > 1)) {
            bytes_printf(out, "%c", path[i]);
        } else {
            bytes_printf(out, path[i] == '/' ? "-" : "\\x%02x", path[i]);
        }
    }
    bytes_printf(out, ".mount");
}

/* These are the directories of ProtectHome= (systemd.exec(5)). The service sees them only if
 * broker.ini named a path there at the last setup. */
static bool mentions_home(const char *text)
{
    static const char *const homes[] = {"/home", "/root", "/run/user"};
    return ARRAY_ANY(home, homes, ARRAY_LENGTH(homes), strstr(text, *home) != NULL);
}

void systemd_unit_format_drop_in(const char *const *dirs, size_t count, const char *config,
                                 struct bytes *out)
{
    LOCAL_BYTES(mounts);
    LOCAL_BYTES(paths);
    ASSERT(count > 0);
    FOR_EACH(dir, dirs, count) {
        /* Any parent may be the mount point, also one that is not mounted now. */
        for (size_t size = 1; size <= strlen(*dir); size++) {
            if (size > 1 && strchr("/", (*dir)[size]) != NULL) {
                bytes_printf(&mounts, " ");
                append_mount_unit(&mounts, *dir, size);
            }
        }
        bytes_printf(&paths, " -%s", *dir);
    }
    bytes_printf(&mounts, "%s", "");
    bytes_printf(out,
                 "# Written by `barnabasd setup`. Use `systemctl edit barnabasd` for your own "
                 "settings.\n"
                 "# The node waits for its disks, but starts without one that has failed.\n"
                 "[Unit]\nWants=%s\nAfter=%s\n\n[Service]\nReadWritePaths=%s\n",
                 (const char *)mounts.data + (mounts.size > 0),
                 (const char *)mounts.data + (mounts.size > 0), (const char *)paths.data + 1);
    bytes_printf(out, "NoExecPaths=%s\n", (const char *)paths.data + 1);
    if (!mentions_home((const char *)paths.data) && !mentions_home(config)) {
        bytes_printf(out, "ProtectHome=yes\n");
    }
}
