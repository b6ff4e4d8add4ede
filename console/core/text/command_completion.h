/* Lists the words that can come next in a command, for Tab completion at the console's prompt and
 * in the shell. The candidates follow from the placeholders in the command table's synopses. */
#pragma once

#include "console/core/snapshot/model.h"
#include "console/core/text/command.h"

struct completion {
    const char *prefix; /* The part of the word that has been typed. */
    const struct grammar *grammar;
    enum command_where where;
    /* Returns the snapshot that supplies names, or NULL. It is called only if names are needed,
     * with the placeholder's `shell_parts`. */
    const struct model *(*get_model)(void *ctx, unsigned parts);
    /* Receives each candidate that starts with `prefix`, possibly twice. At the prompt it may need
     * quotes. `word` is valid only during the call. */
    void (*add)(void *ctx, const char *word);
    void *ctx;
};

/* Gives the candidates for a word in capitals of a synopsis. */
struct placeholder {
    const char *names;   /* Separated by spaces. NULL ends a table. */
    const char *choices; /* Fixed words or other placeholders, separated by |. NULL for `offer`. */
    void (*offer)(const struct completion *c, const struct model *m);
    /* The parts of a snapshot that are polled for `offer`: by a shell, besides the metadata and the
     * groups, and by the console, while the prompt has a command with this first argument. */
    unsigned shell_parts;
    unsigned prompt_parts;
};

/* Returns the placeholder of the core or of a feature, or NULL. */
const struct placeholder *completion_find_placeholder(const char *name);

/* Offers the candidates for the word that follows the `count` complete `words`. */
void completion_offer_next(const struct completion *c, const char *const words[], int count);
/* Offers the candidates for the first placeholder in `synopsis`, such as "TOPIC" or "ID|last". */
void completion_offer_argument(const struct completion *c, const char *synopsis);
/* Offers one word. A word that a shell would interpret is skipped, because any client can choose a
 * group's name. */
void completion_offer(const struct completion *c, const char *word);
/* Like completion_offer(), but the prompt takes any name, because it quotes what it inserts. */
void completion_offer_name(const struct completion *c, const char *name);
/* Offers the options that select a form of `command`, unless it is a form itself. */
void completion_offer_forms(const struct completion *c, const struct command *command);
