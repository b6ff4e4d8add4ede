#include "broker/setup/setup.h"

#include <libgen.h>
#include <signal.h>
#include <unistd.h>

#include "broker/config/metrics_config.h"
#include "broker/config/remote_storage_config.h"
#include "broker/setup/setup_internal.h"
#include "common/base/node_files.h"
#include "common/base/portable_tree.h"

enum { OPEN_FILES_WANTED = 16384 };

static enum broker_exit choose_prefix(struct setup *setup)
{
    struct arena *arena = &setup->arena;
    const char *dir = protected_path_resolve(arena, setup->options->prefix);
    if (dir[0] != '/' || dir[strspn(dir, NODE_PATH_CHARACTERS)] != '\0') {
        return SETUP_FAIL(setup, BROKER_EXIT_USAGE,
                          "--prefix %s: the path may have only letters, digits and /._-+@", dir);
    }
    if (strcmp(dir, protected_path_resolve(arena, setup->options->source)) == 0) {
        return SETUP_FAIL(setup, BROKER_EXIT_USAGE,
                          "--prefix %s is the node's directory itself: choose another one", dir);
    }
    setup->user = file_access_own(0);
    setup->config_dir = dir;
    setup->default_data_dir = arena_printf(arena, "%s/data", dir);
    setup->state_path = arena_printf(arena, "%s/log-dirs", dir);
    return BROKER_EXIT_OK;
}

static enum broker_exit choose_paths(struct setup *setup)
{
    const char *root = portable_tree_root();
    setup->program =
        root != NULL ? arena_printf(&setup->arena, "%s/bin/barnabasd", root) : "/proc/self/exe";
    setup->is_service = setup->options->prefix == NULL;
    if (!setup->is_service) {
        return choose_prefix(setup);
    }
    setup->config_dir = NODE_CONFIG_DIR;
    setup->default_data_dir = NODE_DATA_DIR;
    setup->state_path = SYSTEMD_UNIT_STATE_FILE;
    if (geteuid() != 0) {
        return SETUP_FAIL(setup, BROKER_EXIT_REFUSED,
                          "only root can install the service: use sudo, or --prefix PATH");
    }
    if (systemd_unit_read(&setup->unit, &setup->error) != ERR_NONE) {
        return BROKER_EXIT_REFUSED;
    }
    setup->is_running = setup->unit.state == SYSTEMD_UNIT_RUNNING;
    return BROKER_EXIT_OK;
}

static enum broker_exit check_name(struct setup *setup)
{
    struct err_text why;
    if (setup->options->skips_host_check || host_has_name(setup->host, &why)) {
        return BROKER_EXIT_OK;
    }
    return SETUP_FAIL(setup, BROKER_EXIT_REFUSED,
                      "%.400s. Behind NAT, or to prepare a container, add --no-host-check",
                      why.text);
}

static enum err check_ports(struct setup *setup)
{
    FOR_EACH_ITEM(listener, setup->settings->listeners) {
        RETURN_IF_ERROR(host_check_port(listener, &setup->error));
    }
    struct endpoint metrics = {.name = METRICS_LISTENER};
    const char *address = settings_string(setup->settings->values, "metrics.listener");
    return host_port_parse(address, metrics.host, &metrics.port)
               ? host_check_port(&metrics, &setup->error)
               : ERR_NONE;
}

static enum broker_exit check_ports_and_limits(struct setup *setup)
{
    if (setup->is_running || setup->options->skips_host_check) {
        return BROKER_EXIT_OK;
    }
    enum err e = check_ports(setup);
    if (e != ERR_NONE) {
        return exit_code_for(e);
    }
    if (!setup->is_service && host_open_files_max() < OPEN_FILES_WANTED) {
        SETUP_WARN("the node can open only %" PRId64 " files, which limits its partitions and "
                   "clients: raise `ulimit -Hn` to %d or more",
                   host_open_files_max(), OPEN_FILES_WANTED);
    }
    return BROKER_EXIT_OK;
}

/* The unit cannot create a directory outside its ReadWritePaths. */
static enum broker_exit check_store_dir(struct setup *setup)
{
    struct remote_storage_config config = remote_storage_config_get(setup->settings);
    if (!setup->is_service || !(setup->settings->roles & BROKER_ROLE_BROKER) ||
        config.store.kind != OBJECT_STORE_DIRECTORY || config.store.root == NULL) {
        return BROKER_EXIT_OK;
    }
    const char *dir = protected_path_resolve(&setup->arena, config.store.root);
    if (config.store.root[0] != '/' || dir[strspn(dir, NODE_PATH_CHARACTERS)] != '\0') {
        return SETUP_FAIL(
            setup, BROKER_EXIT_USAGE,
            "rsm.config.storage.root=%s: use an absolute path of letters, digits and /._-+@",
            config.store.root);
    }
    if (access(dir, F_OK) != 0) {
        SETUP_WARN("rsm.config.storage.root: cannot access %s (%s): mount it, or create it for the "
                   "user " SYSTEMD_UNIT_USER ", and restart the node",
                   dir, strerror(errno));
    }
    setup->store_dir = dir;
    return BROKER_EXIT_OK;
}

/* Does for the tarball what a package manager has done for a package. */
static enum broker_exit install_portable_tree(struct setup *setup)
{
    if (!setup->is_service || portable_tree_root() == NULL) {
        return BROKER_EXIT_OK;
    }
    const char *arguments[] = {
        arena_printf(&setup->arena, "%s/libexec/barnabasd/install", portable_tree_root()), NULL};
    LOCAL_BYTES(output);
    if (!host_run((struct host_command){.arguments = arguments}, &output)) {
        return SETUP_FAIL(setup, BROKER_EXIT_REFUSED, "cannot install the programs: %s",
                          (const char *)output.data);
    }
    if (output.size > 0) {
        puts((const char *)output.data);
        setup->is_changed = true;
        setup->restart_reason = "its program has changed";
    }
    setup->program = "/opt/barnabas/bin/barnabasd";
    return BROKER_EXIT_OK;
}

static enum broker_exit find_user(struct setup *setup)
{
    if (setup->is_service && !host_find_user(SYSTEMD_UNIT_USER, &setup->user)) {
        return SETUP_FAIL(setup, BROKER_EXIT_REFUSED,
                          "the user " SYSTEMD_UNIT_USER " does not exist: run `systemd-sysusers`");
    }
    return BROKER_EXIT_OK;
}

/* systemd keeps restarting a node that lacks its disk. It must not do so during the format. */
static enum broker_exit end_restarts(struct setup *setup)
{
    if (setup->is_service && setup->unit.state == SYSTEMD_UNIT_STARTING && !setup->is_running) {
        setup->unit.state = SYSTEMD_UNIT_STOPPED;
        return systemd_unit_control("stop", &setup->error) == ERR_NONE ? BROKER_EXIT_OK
                                                                       : BROKER_EXIT_FAILED;
    }
    return BROKER_EXIT_OK;
}

static enum err configure_unit(struct setup *setup)
{
    const char **paths = arena_array(&setup->arena, setup->dir_count + 1, sizeof *paths);
    size_t count = 0;
    FOR_EACH(dir, setup->dirs, setup->dir_count) {
        paths[count++] = protected_path_resolve(&setup->arena, dir->facts.path);
    }
    if (setup->store_dir != NULL) {
        paths[count++] = setup->store_dir;
    }
    LOCAL_BYTES(drop_in);
    bool is_changed = false;
    systemd_unit_format_drop_in(paths, count, setup->files[SETUP_CONFIG].contents, &drop_in);
    RETURN_IF_ERROR(file_make_directory(dirname(arena_strdup(&setup->arena, SYSTEMD_UNIT_DROP_IN)),
                                        file_access_own(0755), &setup->error));
    RETURN_IF_ERROR(file_update(SYSTEMD_UNIT_DROP_IN, (const char *)drop_in.data,
                                file_access_own(0644), &is_changed, &setup->error));
    if (is_changed) {
        puts("installed " SYSTEMD_UNIT_DROP_IN);
        setup->is_changed = true;
        setup->restart_reason = "its unit has changed";
    }
    if (is_changed || setup->unit.needs_daemon_reload) {
        RETURN_IF_ERROR(systemd_unit_control("daemon-reload", &setup->error));
    }
    if (!setup->unit.is_enabled) {
        RETURN_IF_ERROR(systemd_unit_control("enable", &setup->error));
        puts("enabled " SYSTEMD_UNIT);
        setup->is_changed = true;
    }
    return ERR_NONE;
}

static enum err start_unit(struct setup *setup)
{
    RETURN_IF_ERROR(configure_unit(setup));
    if (setup->unit.state == SYSTEMD_UNIT_STOPPED) {
        setup->is_changed = true;
        RETURN_IF_ERROR(systemd_unit_control("start", &setup->error));
        RETURN_IF_ERROR(systemd_unit_await_start(&setup->unit, &setup->error));
        printf("started " SYSTEMD_UNIT " (%s)\n",
               setup->unit.status[0] != '\0' ? setup->unit.status : "waiting for its mounts");
    } else if (setup->needs_reload && setup->unit.main_pid > 0) {
        /* `systemctl reload` would wait for a start that an expired certificate prevents. */
        if (kill(setup->unit.main_pid, SIGHUP) != 0) {
            return SETUP_FAIL(setup, ERR_IO, "cannot reload " SYSTEMD_UNIT ": %s", strerror(errno));
        }
        puts("reloaded " SYSTEMD_UNIT);
    }
    return ERR_NONE;
}

static enum broker_exit start_node(struct setup *setup)
{
    if (setup->is_service) {
        return start_unit(setup) == ERR_NONE ? BROKER_EXIT_OK : BROKER_EXIT_FAILED;
    }
    if (!setup->is_running) {
        printf("start the node with: %s --config %s\n",
               portable_tree_root() != NULL ? setup->program : "barnabasd",
               setup->files[SETUP_CONFIG].path);
    } else if (setup->needs_reload) {
        puts("send SIGHUP to the running node, so that it reads the new files at once");
    }
    return BROKER_EXIT_OK;
}

static enum broker_exit report_result(struct setup *setup)
{
    if (setup->is_running && setup->restart_reason != NULL) {
        printf("the node needs a restart, because %s: when all hosts are set up, run `barnabas "
               "cluster restart`\n",
               setup->restart_reason);
    }
    printf("%s is node %d of cluster %s%s\n", setup->host, setup->settings->node_id,
           setup->settings->cluster_id, setup->is_changed ? "" : "; nothing was changed");
    fflush(stdout);
    FOR_EACH(dir, setup->dirs, setup->dir_count) {
        if (dir->verdict == DIR_MISSING) {
            fprintf(stderr, "barnabasd: %s\n", dir->why.text);
        }
    }
    size_t missing_count = data_dirs_count(setup, DIR_MISSING);
    return missing_count == 0
               ? BROKER_EXIT_OK
               : SETUP_FAIL(setup, BROKER_EXIT_FAILED,
                            "the node is set up, but %zu of its log directories stay offline",
                            missing_count);
}

enum broker_exit setup_run(struct env_fs *fs, const struct setup_options *options)
{
    typedef enum broker_exit step_fn(struct setup * setup);
    static step_fn *const checks[] = {choose_paths,          node_config_load,      check_name,
                                      data_dirs_check,       node_config_check_age, check_store_dir,
                                      check_ports_and_limits};
    static step_fn *const changes[] = {install_portable_tree, find_user,        end_restarts,
                                       node_config_install,   data_dirs_format, start_node,
                                       report_result};
    struct setup setup = {.options = options, .fs = fs};
    enum broker_exit code = BROKER_EXIT_OK;
    for (size_t i = 0; code == BROKER_EXIT_OK && i < ARRAY_LENGTH(checks); i++) {
        code = checks[i](&setup);
    }
    const char *outcome = code != BROKER_EXIT_OK ? "nothing was changed: " : "";
    for (size_t i = 0; code == BROKER_EXIT_OK && i < ARRAY_LENGTH(changes); i++) {
        code = changes[i](&setup);
        fflush(stdout);
    }
    if (code != BROKER_EXIT_OK) {
        fprintf(stderr, "barnabasd: %s%s\n", outcome, setup.error.text);
    }
    broker_settings_free(setup.settings);
    arena_free(&setup.arena);
    return code;
}
