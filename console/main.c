/* Entry point of barnabas, the operator console. */
#include <errno.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif
#include <uv.h>

#include "common/base/crash.h"
#include "common/base/portable_tree.h"
#include "common/base/version.h"
#include "common/kerberos/kerberos.h"
#include "common/net/tls_host.h"
#include "common/secrets/secrets.h"
#include "console/base/text_format.h"
#include "console/client/config/cluster_context.h"
#include "console/client/config/connection_options.h"
#include "console/core/app/command_table.h"
#include "console/core/app/commands.h"
#include "console/core/app/interactive/console_options.h"
#include "console/core/app/interactive/interactive_main_loop.h"
#include "console/core/app/options.h"
#include "console/core/app/output/list_options.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/poller/identify_contexts.h"
#include "console/core/term/host_data.h"
#include "console/core/text/secret_text.h"

/* Prints an error and returns the exit status for invalid usage. That status is normally 2, but for
 * a check 2 means "critical", so "unknown" is returned instead. */
static int report_usage_error(const char *message, bool check)
{
    PRINT_ERROR("%s", message);
    return check ? CHECK_UNKNOWN : 2;
}

/* With --watch, repeats the function until it reports invalid usage or the output fails. */
static int run_function(const struct options *o)
{
    for (;;) {
        list_options_begin_output(o);
        int status = o->command->run(o);
        if (!o->list.watches || status == 2 || fflush(stdout) != 0 || ferror(stdout)) {
            return status;
        }
        uv_sleep((unsigned)o->interval_ms);
    }
}

static int dispatch(struct options *o, char next[APP_NEXT_BYTES])
{
    const struct command *c = o->command;
    return c->opens_console  ? app_run(o, next)
           : c->run != NULL  ? run_function(o)
           : c->view != NULL ? print_view_run(o)
                             : run_action(o);
}

/* Commands that do not connect to a cluster must not prompt for a password. */
static bool needs_cluster(const struct options *o)
{
    return o->replay == NULL && o->command->access != COMMAND_LOCAL;
}

static bool may_change_cluster(const struct options *o)
{
    const struct command *c = o->command;
    return needs_cluster(o) && !o->target.read_only && !o->dry_run &&
           (c->opens_console || command_is_action(c) || c->access == COMMAND_WRITES);
}

/* Runs the console against one cluster and returns the exit status. If the user chose to switch
 * clusters, `next` receives that cluster's name in console.ini. */
static int run(struct options *o, char next[APP_NEXT_BYTES])
{
    struct context context;
    struct err_text text;
    int status = 0;
    enum err e = context_apply(&o->target, &context, &text);
    if (e == ERR_NONE && needs_cluster(o)) {
        e = connection_options_new(context.settings, &o->target.connection, &text);
        /* An ignored property is often the cause. */
        if (e != ERR_NONE && o->target.notice[0] != '\0') {
            report_usage_error(o->target.notice, options_is_check(o));
        }
    }
    /* The screens show the cluster before any change, but a shell command would just make it. */
    if (e == ERR_NONE && o->target.is_ambiguous && may_change_cluster(o) &&
        !o->command->opens_console) {
        e = ERR_FAIL(&text, ERR_INVALID,
                     "console.ini has several contexts and no [default], so nothing was changed: "
                     "choose the cluster with -c NAME or -b %s, or add a section [default]",
                     o->target.bootstrap);
    }
    if (e == ERR_NONE && may_change_cluster(o)) {
        identify_contexts(&o->target, &context);
    }
    if (e != ERR_NONE) {
        status = report_usage_error(text.text, options_is_check(o));
    } else {
        if (o->target.notice[0] != '\0' && !o->command->opens_console) {
            report_usage_error(o->target.notice, options_is_check(o));
        }
        status = dispatch(o, next);
    }
    connection_options_free(o->target.connection);
    context_free(&context);
    return status;
}

/* Each refresh frees one snapshot and allocates another, in blocks of up to 1 MiB. glibc keeps
 * those for reuse, to avoid page faults, and returns larger buffers to the system (mallopt(3)). */
static void configure_allocator(void)
{
#ifdef __GLIBC__
    mallopt(M_MMAP_THRESHOLD, (1 << 20) + 4096);
    mallopt(M_TRIM_THRESHOLD, 256 << 20);
#endif
}

/* Any KEY=VALUE may be a password, even with an unknown KEY, so the process list shows no value. */
static size_t public_argument_size(const char *argument)
{
    LOCAL_ARENA(arena);
    size_t size = 0;
    const char *masked = secret_text_mask(&arena, "", argument);
    /* USER:PASSWORD@HOST may lack a scheme. */
    size_t limit = strcspn(argument, strchr(argument, '@') != NULL ? "=:" : "=");
    while (size <= limit && argument[size] != '\0' && argument[size] == masked[size]) {
        size++;
    }
    return size;
}

int main(int argc, char **argv)
{
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text text;
    crash_install("barnabas");
    portable_tree_init(argv[0]);
    tls_host_init();
    if (!secrets_exclude_from_core_dumps()) {
        PRINT_ERROR("cannot keep secrets out of core dumps: %s", strerror(errno));
    }
    argv = secrets_hide_arguments(argc, argv, public_argument_size);
    configure_allocator();
    kerberos_apply_java_options();
    host_data_init();
    text_init();
    if (argc == 3 && strcmp(argv[1], SHELL_COMPLETION_ARGUMENT) == 0) {
        return shell_completion_print_candidates(argv[2]);
    }
    if (options_parse(argc, argv, &arena, &o, &text) != ERR_NONE) {
        return report_usage_error(text.text, options_is_check(&o));
    }
    if (o.help) {
        return help_run(&o);
    }
    if (o.version) {
        printf("barnabas %s\n", version_string());
        return 0;
    }
    if (o.command->access == COMMAND_STANDALONE) {
        return o.command->run(&o);
    }
    char next[APP_NEXT_BYTES] = "";
    /* These options stay in effect when the user switches to another cluster. */
    const struct target kept = {.read_only = o.target.read_only,
                                .standard_apis = o.target.standard_apis};
    int status = run(&o, next);
    while (next[0] != '\0') {
        char name[APP_NEXT_BYTES];
        struct console_options *shown = console_options_of(&o);
        shown->from = NULL;
        shown->theme_is_set = shown->mouse_is_set = true;
        struct options other = {.command = &command_table_default,
                                .own = shown,
                                .target = kept,
                                .no_recording = o.no_recording,
                                .timeout_ms = o.timeout_ms,
                                .interval_ms = o.interval_ms};
        other.target.context = name;
        memcpy(name, next, sizeof name);
        next[0] = '\0';
        status = run(&other, next);
    }
    return status;
}
