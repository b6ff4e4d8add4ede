/* `cluster init`: writes the cluster's directory and its context, and prints what to do next.
 * With --exec, it also does that: it sets up the hosts, once for each stage of a rotation.
 *
 * Failure modes: the directory and the nodes hold all state, so the same command continues after a
 * failure or an interruption. */
#include "common/base/guides.h"
#include "common/base/node_files.h"
#include "common/base/runbooks.h"
#include "console/base/advice.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/options.h"
#include "console/features/provision/backup_url.h"
#include "console/features/provision/cluster_dir.h"
#include "console/features/provision/cluster_rollout.h"
#include "console/features/provision/cluster_rotation.h"
#include "console/features/provision/commands.h"
#include "console/features/provision/helm_release.h"
#include "console/features/restart/restart.h"

enum { CONTEXT_NAME_MAX = 48 }; /* The console of 0.13.0 shortens longer section names. */

static enum err name_context(const struct options *o, struct cluster_dir *dir,
                             struct file_context *context, struct err_text *text)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    const char *name = text_or(init_options_of(o)->context_name, strrchr(dir->path, '/') + 1);
    if (name[0] == '\0' || name[strspn(name, allowed)] != '\0' || strlen(name) > CONTEXT_NAME_MAX) {
        return ERR_FAIL(
            text, ERR_INVALID,
            "\"%.100s\" cannot name a context: give --name up to %d letters, digits and ._-", name,
            CONTEXT_NAME_MAX);
    }
    if (strpbrk(dir->path, ";\\\r\n") != NULL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--out: a settings file cannot refer to %s, because of a semicolon,"
                        " backslash or line break",
                        dir->path);
    }
    snprintf(context->name, sizeof context->name, "%s", name);
    context->command_config = arena_printf(&dir->arena, "%s/" CLUSTER_DIR_ADMIN_FILE, dir->path);
    return context_find_for_file(context, init_options_of(o)->context_name != NULL, text);
}

static bool has_changed_file(const struct cluster_dir *dir, const struct layout_node *node,
                             const char *suffix)
{
    return ARRAY_ANY(file, dir->files, dir->file_count,
                     file->is_changed && (node == NULL || file->node_id == node->id) &&
                         ends_with(file->path, suffix));
}

static const char *describe_change(const struct cluster_dir *dir, const struct layout_node *node)
{
    bool has_settings = has_changed_file(dir, node, "/" NODE_FILE_CONFIG);
    bool has_certificate = has_changed_file(dir, node, NODE_FILE_KEYSTORE) ||
                           has_changed_file(dir, node, NODE_FILE_PEER_KEYSTORE) ||
                           has_changed_file(dir, node, NODE_FILE_TRUSTSTORE);
    const struct credentials *before = &dir->before.credentials;
    const struct credentials *after = &dir->after.credentials;
    const char *list = before->version != after->version         ? "new stage"
                       : before->crl_number != after->crl_number ? "new revocation list"
                                                                 : "new list of hosts";
    return node->is_new                                 ? "new"
           : has_settings && has_certificate            ? "new settings and certificates"
           : has_settings                               ? "new settings"
           : has_certificate                            ? "new certificates"
           : has_changed_file(dir, node, NODE_FILE_CRL) ? list
                                                        : "unchanged";
}

static void print_nodes(const struct cluster_dir *dir)
{
    const struct cluster_layout *layout = &dir->after;
    int host_cells = (int)strlen("host");
    int rack_cells = (int)strlen("rack");
    FOR_EACH(node, layout->nodes, layout->node_count) {
        host_cells = MAX(host_cells, (int)strlen(node->host));
        rack_cells = MAX(rack_cells, (int)strlen(node->rack));
    }
    printf("%4s  %-*s  %-17s  %-*s  files\n", "node", host_cells, "host", "roles", rack_cells,
           "rack");
    FOR_EACH(node, layout->nodes, layout->node_count) {
        const char *roles = !node->is_broker      ? "controller"
                            : node->is_controller ? "broker,controller"
                                                  : "broker";
        printf("%4d  %-*s  %-17s  %-*s  %s\n", node->id, host_cells, node->host, roles, rack_cells,
               node->rack[0] != '\0' ? node->rack : "-", describe_change(dir, node));
    }
}

static void print_setup_commands(const struct cluster_dir *dir, const char *given_path)
{
    const struct cluster_layout *layout = &dir->after;
    const char *heading =
        ARRAY_ANY(node, layout->nodes, layout->node_count, node->is_new)
            ? "\nInstall barnabasd on each new host, from a package or with the tarball's\n"
              "libexec/barnabasd/install, and run:\n"
            : "\nSet up these hosts:\n";
    int path_size = (int)strlen(given_path) - (int)ends_with(given_path, "/");
    FOR_EACH(node, layout->nodes, layout->node_count) {
        if (has_changed_file(dir, node, "")) {
            bool is_v6 = strchr(node->host, ':') != NULL;
            const char *source = TEXT_FORMAT("%s%.*s/%s", is_v6 && given_path[0] != '/' ? "./" : "",
                                             path_size, given_path, node->host);
            LOCAL_BYTES(quoted);
            advice_quote(&quoted, source);
            printf("%s  scp -rp %.*s %s%s%s: && ssh %s 'sudo barnabasd setup %s && rm -r %s'\n",
                   heading, (int)quoted.size, (const char *)quoted.data, is_v6 ? "[" : "",
                   node->host, is_v6 ? "]" : "", node->host, node->host, node->host);
            heading = "";
        }
    }
}

static void print_helm_commands(const struct cluster_dir *dir, const char *given_path)
{
    struct helm_release release = helm_release_of(&dir->after);
    LOCAL_BYTES(path);
    advice_quote(&path, given_path);
    printf("\nSet up the pods; kubernetes.md describes the chart and its image:\n"
           "  kubectl apply --server-side -f %.*s/" HELM_SECRET_FILE "\n"
           "  helm upgrade --install %s conf/helm/barnabas -n %s -f %.*s/" HELM_VALUES_FILE " %s\n",
           (int)path.size, (const char *)path.data, release.name, release.namespace_name,
           (int)path.size, (const char *)path.data,
           dir->before.cluster_id == NULL ? "--set image=IMAGE" : "--reset-then-reuse-values");
    printf("  kubectl -n %s rollout status statefulset/%s\n", release.namespace_name, release.name);
}

static void print_next_steps(const struct cluster_dir *dir, const char *context)
{
    const struct cluster_layout *layout = &dir->after;
    int brokers = cluster_layout_count_brokers(layout);
    bool is_new = dir->before.cluster_id == NULL;
    printf("\n%s:\n  barnabas -c %s cluster check --wait --timeout 5m\n",
           is_new ? "The cluster starts when all of its controllers run. Then" : "Then", context);
    if (!is_new && layout->credentials.crl_number != dir->before.credentials.crl_number) {
        printf(
            "  barnabas -c %s cluster check    # without --wait, it names a node with old files\n",
            context);
    }
    if (is_new) {
        printf("  barnabas -c %s user provision NAME write=TOPIC read=TOPIC\n", context);
    }
    FOR_EACH(node, layout->nodes, layout->node_count) {
        if (!is_new && node->is_broker && node->id >= dir->before.next_node_id) {
            printf("  barnabas -c %s broker fill %d\n", context, node->id);
        }
    }
    if (!is_new && brokers >= LAYOUT_FULL_REPLICATION &&
        cluster_layout_count_brokers(&dir->before) < LAYOUT_FULL_REPLICATION) {
        printf("  barnabas -c %s healing describe    # shows the replicas that topics still lack\n",
               context);
        printf("  barnabas -c %s topic alter TOPIC --replication-factor 3    # for each topic that "
               "chose fewer, or is older than 0.14.0\n",
               context);
        printf("  barnabas -c %s cluster alter min.insync.replicas=2\n", context);
    }
    if (is_new) {
        printf("\nKeep %s secret, and back it up: it has the passwords and the key of the nodes' "
               "CA.\n",
               TEXT_SAFE(dir->path));
    }
}

static void print_ports(const struct options *o, const struct cluster_layout *layout)
{
    if (ARRAY_ANY(node, layout->nodes, layout->node_count, node->is_new)) {
        printf("\nOpen TCP port %d for clients, and %d and %d between the nodes.\n",
               layout->port + LAYOUT_CLIENTS, layout->port + LAYOUT_CONTROLLER,
               layout->port + LAYOUT_BROKERS);
    }
    if (init_options_of(o)->layout.external_addresses != NULL) {
        LOCAL_ARENA(arena);
        printf("\nOutside clients use bootstrap.servers=%s\nEach address must lead to port %d of "
               "its own host.\n",
               cluster_layout_addresses(layout, LAYOUT_EXTERNAL, &arena),
               layout->port + LAYOUT_EXTERNAL);
    }
}

static void print_metrics_and_backup(const struct options *o, const struct cluster_dir *dir,
                                     const char *context)
{
    const struct cluster_layout *layout = &dir->after;
    bool is_new = dir->before.cluster_id == NULL;
    if (ARRAY_ANY(file, dir->files, dir->file_count,
                  file->is_changed && file->contents != NULL &&
                      ends_with(file->path, "/" CLUSTER_DIR_SCRAPE_FILE))) {
        printf("\nGive Prometheus %s/" CLUSTER_DIR_SCRAPE_FILE
               " and ca.pem, and let it reach the targets in that file.\n",
               TEXT_SAFE(dir->path));
    }
    if (is_new && cluster_layout_setting(layout, BACKUP_URL_ENABLE_KEY) == NULL) {
        puts("\nThe cluster has no backup: add one with --backup URL.");
    } else if (!is_new && init_options_of(o)->layout.backup_url != NULL) {
        printf("\nIf the cluster has already run, restart its nodes, and then start the backups:\n"
               "  barnabas -c %s cluster alter remote.backup.target.ms=15m --confirm cluster\n",
               context);
    }
}

static void print_dir_warnings(const struct cluster_dir *dir)
{
    AUTO_FREE char *lines = str_from_bytes(
        dir->warnings.size > 0 ? (const char *)dir->warnings.data : "", dir->warnings.size);
    for (char *rest = lines; rest != NULL && *rest != '\0';) {
        PRINT_ERROR("warning: %s", TEXT_SAFE(strsep(&rest, "\n")));
    }
}

static void print_warnings(const struct options *o, const struct cluster_dir *dir,
                           const struct file_context *context)
{
    const struct cluster_layout *layout = &dir->after;
    print_dir_warnings(dir);
    if (dir->before.node_count != layout->node_count &&
        MIN(cluster_layout_count_brokers(layout), cluster_layout_count_controllers(layout)) <
            LAYOUT_FULL_REPLICATION) {
        PRINT_ERROR("warning: with fewer than three brokers or controllers, the failure of one "
                    "host can stop the cluster");
    }
    if (!layout->credentials.requires_certificates) {
        PRINT_ERROR("warning: every host that this cluster has ever had is a super user until "
                    "--rotate all is complete; see " GUIDE_SHARED_PASSWORD);
    } else if (init_options_of(o)->command == NULL && dir->before.cluster_id != NULL &&
               layout->credentials.stage == dir->before.credentials.stage &&
               layout->credentials.crl_number != dir->before.credentials.crl_number) {
        PRINT_ERROR("warning: each node accepts the revoked certificates until its host is set up "
                    "again; if they were stolen, see " RUNBOOK_LEAK);
    }
    if (context->former_default[0] != '\0') {
        PRINT_ERROR("warning: console.ini now has several contexts, so open %s with -c %s",
                    TEXT_SAFE(context->former_default), TEXT_SAFE(context->former_default));
    }
}

static void print_layout(const struct options *o, const struct cluster_dir *dir,
                         const struct file_context *context)
{
    bool is_changed =
        has_changed_file(dir, NULL, "") || !context->exists || init_options_of(o)->command != NULL;
    printf("Cluster %s, context %s%s\n\n", dir->after.cluster_id, context->name,
           is_changed ? "" : "; nothing was changed");
    print_nodes(dir);
    print_ports(o, &dir->after);
}

static bool has_changed_hosts(const struct cluster_dir *dir)
{
    return ARRAY_ANY(node, dir->after.nodes, dir->after.node_count,
                     has_changed_file(dir, node, "")) ||
           has_changed_file(dir, NULL, "/" HELM_SECRET_FILE);
}

static void print_manual_steps(const struct options *o, const struct cluster_dir *dir,
                               const char *context)
{
    if (has_changed_hosts(dir)) {
        if (dir->after.is_on_kubernetes) {
            print_helm_commands(dir, init_options_of(o)->out_dir);
        } else {
            print_setup_commands(dir, init_options_of(o)->out_dir);
        }
        print_next_steps(dir, context);
        print_metrics_and_backup(o, dir, context);
    }
    cluster_rotation_print(o, dir);
}

static bool is_confirmed(const struct options *o, const char *word)
{
    return ARRAY_ANY(given, o->confirm, OPTIONS_MAX_CONFIRM, str_equal(*given, word));
}

static bool changes_layout(const struct options *o)
{
    const struct init_options *given = o->own;
    const struct layout_request *l = &given->layout;
    const char *values[] = {l->controllers,   l->racks,         l->external_addresses,
                            l->data_dirs,     l->replaced_host, l->removed_host,
                            l->promoted_host, l->backup_url,    given->certificates};
    return o->word_count > 0 || given->configs.count > 0 || given->renews ||
           ARRAY_ANY(value, values, ARRAY_LENGTH(values), *value != NULL);
}

static enum err check_recovery_and_exec(struct options *o, struct err_text *text)
{
    const struct init_options *given = o->own;
    if (given->recovered_from != NULL && (given->layout.rotated != NULL || changes_layout(o))) {
        return ERR_FAIL(
            text, ERR_INVALID,
            "--recover takes the hosts and their settings from their files, and rotates "
            "all credentials: make other changes with a separate command");
    }
    if (given->recovered_from != NULL) {
        ((struct init_options *)o->own)->layout.rotated = "all";
    }
    if (given->command == NULL) {
        err_set(text, "--node-timeout applies only with --exec");
        return given->timeout_ms == 0 ? ERR_NONE : ERR_INVALID;
    }
    if (restart_command_check(given->command, NULL) != ERR_NONE) {
        return ERR_FAIL(
            text, ERR_INVALID,
            "--exec must name the node with {host} or {id}, as in --exec 'scp -rp "
            "prod/{host} {host}: && ssh {host} \"sudo barnabasd setup {host} && rm -r {host}\"'");
    }
    return ERR_NONE;
}

enum err cluster_init_prepare(struct options *o, struct err_text *text)
{
    const struct init_options *given = o->own;
    const char *removed = given->layout.removed_host;
    if (given->out_dir == NULL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "cluster init needs --out DIR, the directory for the cluster's files and "
                        "secrets");
    }
    if (given->layout.rotated != NULL &&
        (o->word_count > 0 || removed != NULL || given->layout.replaced_host != NULL ||
         given->layout.controllers != NULL)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--rotate applies to the whole cluster: add, replace or remove hosts with "
                        "a separate command");
    }
    if (removed != NULL && !is_confirmed(o, removed)) {
        return ERR_FAIL(
            text, ERR_INVALID,
            "--remove-host revokes the certificates and the id of %.100s for good: run `barnabas "
            "broker retire` first, and then add --confirm %.100s",
            removed, removed);
    }
    return check_recovery_and_exec(o, text);
}

struct init {
    const struct options *options;
    struct cluster_dir_request request;
    bool are_clients_ready;
    /* These two are of the latest change of the directory. */
    struct cluster_dir dir;
    struct file_context context;
};

static int exit_status_of(enum err e)
{
    return e == ERR_NONE      ? RUN_ACTION_DONE
           : e == ERR_INVALID ? RUN_ACTION_USAGE
                              : RUN_ACTION_FAILED;
}

static enum err recover_directory(const struct init *init)
{
    const struct options *o = init->options;
    struct cluster_dir dir = {0};
    struct err_text text;
    enum err e = cluster_dir_recover(&dir, &init->request, init_options_of(o)->recovered_from,
                                     is_confirmed(o, "missing"), &text);
    if (e == ERR_NONE) {
        print_dir_warnings(&dir);
    } else {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
    }
    cluster_dir_free(&dir);
    return e;
}

static enum err check_rollout(const struct init *init, struct err_text *text)
{
    if (init->dir.after.is_on_kubernetes) {
        return ERR_FAIL(
            text, ERR_INVALID,
            "--exec sets up hosts, but Kubernetes sets up the pods: omit it, and follow "
            "\"Applying a change\" in kubernetes.md for each stage");
    }
    if (init->dir.before.cluster_id != NULL &&
        !init->dir.before.credentials.requires_certificates) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--exec works only after this cluster's first rotation, which needs "
                        "restarts: omit it, and see " GUIDE_SHARED_PASSWORD);
    }
    /* Otherwise one command too many would replace the CA again, and without the pause. */
    if (init->are_clients_ready && init->dir.before.credentials.stage == ROTATION_NONE) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--confirm clients continues a paused rotation, but none is in progress. "
                        "To start a new one, omit that option");
    }
    return ERR_NONE;
}

/* Applies the request to the directory, which stays locked, and prints any error. */
static enum err change_directory(struct init *init, const char *refusal)
{
    struct cluster_dir *dir = &init->dir;
    struct file_context *context = &init->context;
    struct err_text text;
    cluster_dir_free(dir);
    *dir = (struct cluster_dir){0};
    *context = (struct file_context){0};
    enum err e = cluster_dir_prepare(dir, &init->request, &text);
    e = e == ERR_NONE ? name_context(init->options, dir, context, &text) : e;
    if (dir->was_interrupted && !init->request.rolls_out) {
        PRINT_ERROR("warning: an earlier command was interrupted, and its files are now complete: "
                    "%s",
                    dir->before.is_on_kubernetes ? "apply the Secret, and upgrade the Helm release"
                                                 : "run `barnabasd setup` on every host");
    }
    e = e == ERR_NONE && init->request.rolls_out ? check_rollout(init, &text) : e;
    e = e == ERR_NONE ? cluster_rotation_admit(dir, context, init->are_clients_ready, &text) : e;
    if (e != ERR_NONE) {
        PRINT_ERROR("%s: %s", refusal, TEXT_SAFE(text.text));
    } else if ((e = cluster_dir_write(dir, &text)) != ERR_NONE) {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
    }
    return e;
}

static enum err add_context_and_report(struct init *init)
{
    const struct options *o = init->options;
    struct err_text text;
    enum err e = init->context.exists ? ERR_NONE : context_add_for_file(&init->context, &text);
    print_layout(o, &init->dir, &init->context);
    if (!init->request.rolls_out) {
        print_manual_steps(o, &init->dir, init->context.name);
    }
    fflush(stdout);
    print_warnings(o, &init->dir, &init->context);
    if (e != ERR_NONE) {
        PRINT_ERROR("the context was not added: %s; use --command-config %s instead of -c",
                    TEXT_SAFE(text.text), TEXT_SAFE(init->context.command_config));
    }
    return e;
}

/* Sets up the hosts with the files that have been written, and with those of any further stages. */
static int roll_out(struct init *init)
{
    const struct options *o = init->options;
    struct cluster_dir *dir = &init->dir;
    if (init_options_of(o)->layout.rotated == NULL) {
        enum err e = cluster_rollout_run(o, dir, &init->context);
        if (e == ERR_NONE) {
            print_next_steps(dir, init->context.name);
            print_metrics_and_backup(o, dir, init->context.name);
            cluster_rotation_print(o, dir);
        }
        return e == ERR_NONE ? RUN_ACTION_DONE : RUN_ACTION_FAILED;
    }
    init->request =
        (struct cluster_dir_request){.path = init_options_of(o)->out_dir,
                                     .layout.rotated = init_options_of(o)->layout.rotated,
                                     .rolls_out = true};
    while (dir->after.credentials.stage != ROTATION_NONE) {
        if (cluster_rollout_run(o, dir, &init->context) != ERR_NONE) {
            return RUN_ACTION_FAILED;
        }
        if (cluster_rotation_awaits_clients(&dir->after) && !init->are_clients_ready &&
            !(init->are_clients_ready = cluster_rollout_ask_for_clients(dir))) {
            return RUN_ACTION_UNKNOWN;
        }
        if (change_directory(init, "the rotation has stopped; repeat the command") != ERR_NONE) {
            return RUN_ACTION_FAILED;
        }
    }
    cluster_rotation_print(o, dir);
    fflush(stdout);
    print_dir_warnings(dir);
    return RUN_ACTION_DONE;
}

int cluster_init_run(const struct options *o)
{
    const struct init_options *given = o->own;
    struct init init = {.options = o,
                        .request = {.path = given->out_dir,
                                    .layout = given->layout,
                                    .certificates = given->certificates,
                                    .renews = given->renews,
                                    .rolls_out = given->command != NULL},
                        .are_clients_ready = is_confirmed(o, "clients")};
    struct layout_request *layout = &init.request.layout;
    layout->hosts = o->words;
    layout->host_count = o->word_count;
    layout->settings = given->configs.items;
    layout->setting_count = given->configs.count;
    layout->has_own_ca = given->certificates == NULL;
    /* Some hosts may lack the files of the current stage, so --exec begins with those. */
    layout->keeps_stage = init.request.rolls_out || given->recovered_from != NULL;
    enum err e = given->recovered_from != NULL ? recover_directory(&init) : ERR_NONE;
    e = e == ERR_NONE
            ? change_directory(&init, given->recovered_from != NULL ? "the recovery is unfinished"
                                                                    : "nothing was changed")
            : e;
    e = e == ERR_NONE ? add_context_and_report(&init) : e;
    int status = e == ERR_NONE && init.request.rolls_out ? roll_out(&init) : exit_status_of(e);
    cluster_dir_free(&init.dir);
    return fflush(stdout) != 0 && status == RUN_ACTION_DONE ? RUN_ACTION_FAILED : status;
}
