/* Entry point of barnabas, the operator console. */
#include <errno.h>
#include <locale.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif
#include <stdio.h>
#include <string.h>

#include "common/base/version.h"
#include "common/secrets/secrets.h"
#include "console/app/interactive_main_loop.h"
#include "console/app/health_check.h"
#include "console/app/migration_check.h"
#include "console/app/mute_group.h"
#include "console/app/print_view_once.h"
#include "console/app/options.h"
#include "console/app/run_action.h"
#include "console/app/help_text.h"
#include "console/app/shell_completion.h"
#include "console/app/topic_consume.h"
#include "console/app/topic_produce.h"
#include "console/cluster/config/cluster_context.h"
#include "console/cluster/config/connection_options.h"
#include "console/cluster/identify_contexts.h"
#include "console/model/text_format.h"

static int print_help(const struct options *o)
{
    struct bytes page = {0};
    if (!o->man) {
        help_print(o, stdout);
        return 0;
    }
    help_append_manual(&page);
    fwrite(page.data, 1, page.size, stdout);
    bytes_free(&page);
    return fflush(stdout) == 0 ? 0 : 1;
}

/* Prints an error and returns the exit status for invalid usage. That status is normally 2, but for
 * --check 2 means "critical", so "unknown" is returned instead. */
static int report_usage_error(const char *message, bool check)
{
    fprintf(stderr, "barnabas: %s\n", message);
    return check ? CHECK_UNKNOWN : 2;
}

/* Returns true if the arguments request a check, even if they are otherwise invalid. */
static bool has_check_option(int argc, char **argv)
{
    bool any = false;
    for (int i = 1; i < argc; i++) {
        any = any || strcmp(argv[i], "--check") == 0 || strcmp(argv[i], "--wait-healthy") == 0 ||
              strcmp(argv[i], "migration-check") == 0;
    }
    return any;
}

/* Returns an error message if the options conflict, otherwise NULL. */
static const char *find_option_conflict(const struct options *o)
{
    bool has_command = o->command != COMMAND_NONE;
    if ((o->mock != NULL || o->script != NULL) && (has_command || o->check || o->once)) {
        return "--mock and --script cannot be combined with a command, --once or --check";
    }
    if (o->check && has_command) {
        return "--check and --wait-healthy cannot be combined with a command; use --dry-run to "
               "preview it";
    }
    if (o->check && (o->once || o->replay != NULL)) {
        return "--check and --wait-healthy cannot be combined with --once or --replay";
    }
    if (o->replay != NULL && has_command) {
        return "--replay cannot be combined with a command";
    }
    if (o->format == FORMAT_RAW && o->command != COMMAND_TOPIC_CONSUME) {
        return "--format raw requires topic consume";
    }
    if (o->format == FORMAT_CSV && o->command != COMMAND_TOPIC_CONSUME && !o->once &&
        !(o->command == COMMAND_RESET && o->dry_run)) {
        return "--format csv requires --once, topic consume or reset-offsets --dry-run";
    }
    return NULL;
}

static int dispatch(struct options *o, char next[APP_NEXT_BYTES])
{
    if (o->command == COMMAND_TOPIC_CONSUME || (o->once && o->view == VIEW_MESSAGES)) {
        return topic_consume_run(o);
    }
    if (o->command == COMMAND_MIGRATION_CHECK) {
        return migration_check_run(o);
    }
    if (o->command == COMMAND_TOPIC_PRODUCE) {
        return topic_produce_run(o);
    }
    if (o->command == COMMAND_MUTE || o->command == COMMAND_UNMUTE) {
        return mute_group_run(o);
    }
    if (o->command != COMMAND_NONE) {
        return run_action(o);
    }
    if (o->check) {
        return health_check_run(o);
    }
    return o->once ? print_snapshot_run(o) : app_run(o, next);
}

/* Modes that do not connect to a cluster must not prompt for a password. */
static bool needs_cluster(const struct options *o)
{
    return o->mock == NULL && o->replay == NULL && o->command != COMMAND_PLANS &&
           o->command != COMMAND_FORGET;
}

static bool may_change_cluster(const struct options *o)
{
    return needs_cluster(o) && !o->target.read_only && !o->once && !o->check && !o->dry_run &&
           o->command != COMMAND_TOPIC_CONSUME && o->command != COMMAND_MIGRATION_CHECK;
}

/* Runs the console against one cluster and returns the exit status. If the user chose to switch
 * clusters, `next` receives that cluster's name in console.ini. */
static int run(struct options *o, char next[APP_NEXT_BYTES])
{
    struct context context;
    struct err_text text;
    int status = 0;
    bool is_check = o->check || o->command == COMMAND_MIGRATION_CHECK;
    enum err e = context_apply(&o->target, &context, &text);
    if (e == ERR_NONE && needs_cluster(o)) {
        e = connection_options_new(context.settings, &o->target.connection, &text);
    }
    if (e == ERR_NONE && may_change_cluster(o)) {
        identify_contexts(&o->target, &context);
    }
    if (e != ERR_NONE) {
        status = report_usage_error(text.text, is_check);
    } else {
        if (o->target.notice[0] != '\0' && (o->once || o->check || o->command != COMMAND_NONE)) {
            report_usage_error(o->target.notice, o->check);
        }
        const char *conflict = find_option_conflict(o);
        status = conflict == NULL ? dispatch(o, next) : report_usage_error(conflict, is_check);
    }
    connection_options_free(o->target.connection);
    context_free(&context);
    return status;
}

/* Snapshots of a large cluster take megabytes and are freed all at once. A fixed mmap threshold
 * makes glibc return that memory to the system instead of fragmenting the heap (mallopt(3)). */
static void configure_allocator(void)
{
#ifdef __GLIBC__
    mallopt(M_MMAP_THRESHOLD, 128 << 10);
#endif
}

int main(int argc, char **argv)
{
    struct options o;
    struct err_text text;
    if (!secrets_exclude_from_core_dumps()) {
        fprintf(stderr, "barnabas: cannot keep secrets out of core dumps: %s\n", strerror(errno));
    }
    configure_allocator();
    setlocale(LC_ALL, "");
    setlocale(LC_NUMERIC, "C"); /* Number formats must not depend on the locale. */
    text_init();
    if (argc == 3 && strcmp(argv[1], SHELL_COMPLETION_ARGUMENT) == 0) {
        return shell_completion_print_candidates(argv[2]);
    }
    if (options_parse(argc, argv, &o, &text) != ERR_NONE) {
        return report_usage_error(text.text, has_check_option(argc, argv));
    }
    if (o.help) {
        return print_help(&o);
    }
    if (o.command == COMMAND_COMPLETION) {
        return shell_completion_print_script(o.words[0]);
    }
    if (o.version) {
        printf("barnabas %s\n", version_string());
        return 0;
    }
    char next[APP_NEXT_BYTES] = "";
    /* These options stay in effect when the user switches to another cluster. */
    const struct target kept = {.read_only = o.target.read_only,
                                .standard_apis = o.target.standard_apis};
    int status = run(&o, next);
    while (next[0] != '\0') {
        char name[APP_NEXT_BYTES];
        struct options other = {.target = kept,
                                .no_history = o.no_history,
                                .redact = o.redact,
                                .timeout_ms = o.timeout_ms,
                                .interval_ms = o.interval_ms,
                                .display = o.display,
                                .theme_is_set = true,
                                .mouse_is_set = true};
        other.target.context = name;
        memcpy(name, next, sizeof name);
        next[0] = '\0';
        status = run(&other, next);
        o.display = other.display;
    }
    return status;
}
