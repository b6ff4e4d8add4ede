/* What `mirror run` and `mirror promote` share: their options, and a mirror on a session. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/poller/session.h"
#include "console/features/mirror/copy/mirror.h"

#define MIRROR_COMMAND_OWN_SOURCE                                                                  \
    "--source is the destination itself; select the destination with -b or -c"

struct mirror_command {
    const struct options *options;
    const struct mirror_command_options *given;
    struct session session;
    struct mirror *mirror;
    struct mirror_status status; /* As of the last mirror_command_wait(). */
    int sample_count;            /* The samples that have ended. */
    bool is_interrupted;         /* By SIGINT or SIGTERM. */

    /* Private. */
    struct context source_context;
    struct target source;
    struct arena arena;
    struct arena status_arena;
};

/* Starts a mirror that does not write yet, and waits until it knows both clusters' topics. Unless
 * `waits_for_ever`, that takes at most the timeout.
 *
 * Returns RUN_ACTION_DONE, or another status of action_runner.h with the reason in `text`. The
 * caller must call mirror_command_close() in either case. */
int mirror_command_open(struct mirror_command *c, const struct options *o, bool is_for_promotion,
                        bool waits_for_ever, struct err_text *text);
void mirror_command_close(struct mirror_command *c);
/* Runs the mirror for a moment, or until a sample ends, and updates c->status. */
void mirror_command_wait(struct mirror_command *c);
/* Waits until the topics' findings are complete. Returns false, with the reason in `text`, if that
 * takes longer than the timeout. */
bool mirror_command_await_comparison(struct mirror_command *c, struct err_text *text);
/* Lists everything that behaves differently on the destination, with the topics that it concerns.
 */
void mirror_command_print_differences(const struct mirror_command *c);
/* Returns the first of the command's names and patterns that matches no topic, or NULL. */
const char *mirror_command_find_unmatched(const struct mirror_command *c);
/* Returns how long a command waits for a cluster that makes no progress. */
int64_t mirror_command_timeout_ms(const struct options *o);
