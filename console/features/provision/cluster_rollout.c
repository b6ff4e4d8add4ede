#include "console/features/provision/cluster_rollout.h"

#include <unistd.h>

#include "common/base/runbooks.h"
#include "console/features/provision/cluster_rotation.h"
#include "console/features/provision/commands.h"
#include "console/features/restart/restart.h"

static int64_t node_timeout_ms(const struct options *o)
{
    return init_options_of(o)->timeout_ms != 0 ? init_options_of(o)->timeout_ms
                                               : DEFAULT_NODE_TIMEOUT_MS;
}

static bool set_up_host(const struct options *o, const struct cluster_layout *layout,
                        const struct layout_node *node)
{
    const struct restart_node target = {.id = node->id, .host = node->host};
    struct err_text text;
    char shown[TEXT_MAX] = "";
    restart_command_text(init_options_of(o)->command, &target, shown);
    printf("Host %zu of %zu: %s\n", (size_t)(node - layout->nodes) + 1, layout->node_count,
           TEXT_SAFE(shown));
    fflush(stdout);
    enum err e = restart_command_run(init_options_of(o)->command, &target, layout->cluster_id,
                                     node_timeout_ms(o), NULL, &text);
    if (e != ERR_NONE) {
        PRINT_ERROR("%s (node %d): %s", node->host, node->id, TEXT_SAFE(text.text));
    }
    return e == ERR_NONE;
}

/* A host that is down must not keep a revocation from the others. But a rotation stops at its first
 * failure: `barnabasd setup` refuses a stage that the host has from another copy of the directory,
 * so of two operators who start at once, only one gets past the first host. */
static enum err set_up_hosts(const struct options *o, const struct cluster_layout *layout,
                             struct err_text *text)
{
    size_t done_count = 0;
    FOR_EACH(node, layout->nodes, layout->node_count) {
        if (set_up_host(o, layout, node)) {
            done_count++;
        } else if (init_options_of(o)->layout.rotated != NULL) {
            break;
        }
    }
    err_set(text, "only %zu of %zu hosts are set up", done_count, layout->node_count);
    return done_count == layout->node_count ? ERR_NONE : ERR_IO;
}

/* The wait is for the current revocation list. New certificates come with a new list, so it covers
 * them, but not other settings. --node-timeout limits each run of the command, and that wait. */
enum err cluster_rollout_run(const struct options *o, struct cluster_dir *dir,
                             const struct file_context *context)
{
    enum rotation_stage stage = dir->after.credentials.stage;
    struct err_text text;
    putchar('\n');
    if (init_options_of(o)->layout.rotated != NULL) {
        printf("Rotation, stage %d of 3: %s.\n", (int)stage, cluster_rotation_describe(stage));
    } else if (dir->resumes_rollout) {
        puts("An earlier run of this command has written the files, and this one finishes it.");
    }
    enum err e = set_up_hosts(o, &dir->after, &text);
    e = e == ERR_NONE ? cluster_rotation_await(dir, context, node_timeout_ms(o), &text) : e;
    e = e == ERR_NONE ? cluster_dir_end_rollout(dir, &text) : e;
    if (e == ERR_NONE) {
        printf("Every node uses %s.\n", init_options_of(o)->layout.rotated != NULL
                                            ? "this stage"
                                            : "the current revocation list");
    } else if (e == ERR_STALE) {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
    } else {
        PRINT_ERROR("unfinished: %s. A node without its files accepts the same credentials as "
                    "before. Correct the cause above, and repeat the command",
                    TEXT_SAFE(text.text));
    }
    fflush(stdout);
    return e;
}

bool cluster_rollout_ask_for_clients(const struct cluster_dir *dir)
{
    printf("\nFrom stage 2, a client cannot connect unless it trusts both CAs of %s/ca.pem.\n"
           "Give that file to Prometheus. Update each application's files with `barnabas user "
           "provision NAME`, and restart it.\n",
           TEXT_SAFE(dir->path));
    if (credentials_are_recovered(&dir->after.credentials)) {
        puts("First set the administrator's new password, as in " RUNBOOK_LOST_DIRECTORY ".");
    }
    char answer[32] = "";
    if (isatty(STDIN_FILENO)) {
        printf("Type \"clients\" when that is done, or anything else to pause: ");
        fflush(stdout);
        if (fgets(answer, sizeof answer, stdin) != NULL && strcmp(answer, "clients\n") == 0) {
            return true;
        }
    }
    fflush(stdout);
    PRINT_ERROR("the rotation is paused, and the old credentials still log in: when the clients "
                "are ready, repeat the command with --confirm clients");
    return false;
}
