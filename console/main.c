/* barnabas: the operator console. */
#include <locale.h>
#ifdef __GLIBC__
#include <malloc.h>
#endif
#include <stdio.h>
#include <string.h>

#include "console/app/app.h"
#include "console/app/health_check.h"
#include "console/app/print_snapshot.h"
#include "console/app/options.h"
#include "console/app/run_action.h"
#include "console/cluster/config/context.h"
#include "console/cluster/config/connection_options.h"
#include "console/model/text.h"

static int help(const struct options *o)
{
    struct bytes page = {0};
    if (!o->man) {
        options_help(stdout);
        return 0;
    }
    options_man(&page);
    fwrite(page.data, 1, page.size, stdout);
    bytes_free(&page);
    return fflush(stdout) == 0 ? 0 : 1;
}

/* Of --check 2 is "critical", and what was typed wrong says nothing of the cluster. */
static int complain(const char *what, bool check)
{
    fprintf(stderr, "barnabas: %s\n", what);
    return check ? CHECK_UNKNOWN : 2;
}

/* Whatever else was typed, and could not be read. */
static bool asks_check(int argc, char **argv)
{
    bool any = false;
    for (int i = 1; i < argc; i++) {
        any = any || strcmp(argv[i], "--check") == 0 || strcmp(argv[i], "--wait-healthy") == 0;
    }
    return any;
}

/* What does not go together, in words, lest one of it be passed over; NULL: all does. */
static const char *clash_of(const struct options *o)
{
    bool acts = o->command != COMMAND_NONE;
    if ((o->mock != NULL || o->script != NULL) && (acts || o->check || o->once)) {
        return "--mock and --script show the console: they go with no command, --once or --check";
    }
    if (o->check && acts) {
        return "--check and --wait-healthy go with no command; --dry-run says what it would change";
    }
    if (o->check && (o->once || o->replay != NULL)) {
        return "--check and --wait-healthy judge how it is now: they go with neither --once nor "
               "--replay";
    }
    if (o->replay != NULL && acts) {
        return "--replay shows what was: it goes with no command";
    }
    if (o->format == FORMAT_CSV && !o->once && !(o->command == COMMAND_RESET && o->dry_run)) {
        return "--format csv goes with --once, and with reset-offsets --dry-run";
    }
    return NULL;
}

static int act(struct options *o, char next[APP_NEXT_BYTES])
{
    if (o->command != COMMAND_NONE) {
        return perform_run(o);
    }
    if (o->check) {
        return check_run(o);
    }
    return o->once ? once_run(o) : app_run(o, next);
}

/* Nobody is asked, so no password is either. */
static bool needs_cluster(const struct options *o)
{
    return o->mock == NULL && o->replay == NULL && o->command != COMMAND_PLANS &&
           o->command != COMMAND_FORGET;
}

/* `next` gets the context to go on with, or "". */
static int run(struct options *o, char next[APP_NEXT_BYTES])
{
    struct context context;
    struct err_text text;
    int status = 0;
    enum err e = context_apply(&o->target, &context, &text);
    if (e == ERR_NONE && needs_cluster(o)) {
        e = way_new(context.settings, &o->target.way, &text);
    }
    if (e != ERR_NONE) {
        status = complain(text.text, o->check);
    } else {
        if (o->target.notice[0] != '\0' && (o->once || o->check || o->command != COMMAND_NONE)) {
            complain(o->target.notice, o->check);
        }
        const char *clash = clash_of(o);
        status = clash == NULL ? act(o, next) : complain(clash, o->check);
    }
    way_free(o->target.way);
    context_free(&context);
    return status;
}

/* Snapshots of a large cluster are megabytes, and come and go whole: their blocks go back to the
 * system at once. By itself glibc would keep them, with gaps between (mallopt(3)). */
static void keep_no_freed_memory(void)
{
#ifdef __GLIBC__
    mallopt(M_MMAP_THRESHOLD, 128 << 10);
#endif
}

int main(int argc, char **argv)
{
    struct options o;
    struct err_text text;
    keep_no_freed_memory();
    setlocale(LC_ALL, "");
    setlocale(LC_NUMERIC, "C"); /* JSON and numbers read alike everywhere */
    text_init();
    if (options_parse(argc, argv, &o, &text) != ERR_NONE) {
        return complain(text.text, asks_check(argc, argv));
    }
    if (o.help) {
        return help(&o);
    }
    if (o.version) {
        printf("barnabas %s\n", BARNABAS_VERSION);
        return 0;
    }
    char next[APP_NEXT_BYTES] = "";
    bool read_only = o.target.read_only; /* wherever they go */
    int status = run(&o, next);
    while (next[0] != '\0') {
        char name[APP_NEXT_BYTES];
        struct options other = {.target = {.context = name, .read_only = read_only},
                                .no_history = o.no_history,
                                .redact = o.redact,
                                .timeout_ms = o.timeout_ms,
                                .interval_ms = o.interval_ms};
        memcpy(name, next, sizeof name);
        next[0] = '\0';
        status = run(&other, next);
    }
    return status;
}
