/* Commands in advice, which an operator can paste into a shell or the `:` prompt.
 *
 * A command either follows ": " and ends at a semicolon or with the text, or stands in backquotes.
 * It starts with "barnabas", so that a shell command can add its connection options.
 * The source has its name and options whole in one string, where test_advised_commands.py finds
 * them. */
#pragma once

#include "console/base/text_format.h"

/* Appends `word`, quoted for bash if necessary. Control characters and bytes outside ASCII are
 * escaped, so the word is safe to display and still names the same object. */
void advice_quote(struct bytes *out, const char *word);
/* Quotes the name of an object, and puts "--" before one that looks like an option; the command's
 * options must come before it. Returns `out`, which is full if the name is too long. */
char *advice_name(const char *name, char out[TEXT_MAX]);
#define ADVICE_NAME(name) advice_name(name, TEXT_BUFFER)
/* Quotes a name that follows the name `earlier`, after whose "--" another would be an argument. */
#define ADVICE_NAME_AFTER(earlier, name)                                                           \
    (ADVICE_NAME(name) + ((earlier)[0] == '-' && (name)[0] == '-' ? strlen("-- ") : 0))

/* Appends printf-style text that contains a command, or nothing if it does not fit. A command that
 * is cut short could name another object. */
void advice_add(char out[TEXT_MAX], const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The kinds of remedy that are right without any condition that only the operator can check. Each
 * has preconditions, which console/core/text/cause_actions.c checks. No kind may skip, mute or
 * delete anything. */
enum advice_action_kind {
    ADVICE_NO_ACTION,
    ADVICE_ELECT, /* The proposer has ranked the preferred leaders. */
    ADVICE_TRANSFER_LEADERS,
    ADVICE_BALANCE_TRAFFIC,
    ADVICE_REMOVE_THROTTLE,
    ADVICE_ADD_REPLICAS,
    ADVICE_ALTER_CONFIG,
    ADVICE_ABORT_HANGING,
    ADVICE_ACTION_KINDS
};

/* The one command that the remedy key offers for a problem. */
struct advice_action {
    enum advice_action_kind kind;
    int32_t broker;         /* For ADVICE_TRANSFER_LEADERS, the broker that gives them up. */
    size_t text_start;      /* The remedy's text names the command from this byte on. */
    char command[TEXT_MAX]; /* Without "barnabas", and with quoted names. */
};

/* Sets *action, and ends `remedy` with `purpose`, such as "end it with", and the command, which
 * starts with "barnabas". Does nothing if they do not fit. */
void advice_propose(struct advice_action *action, char remedy[TEXT_MAX],
                    enum advice_action_kind kind, const char *purpose, const char *command);
/* Clears *action, and removes from `remedy` what advice_propose() has added. */
void advice_withdraw(struct advice_action *action, char remedy[TEXT_MAX]);

/* Returns the first command in `text` and sets `size` to its length, or returns NULL. */
const char *advice_find_command(const char *text, size_t *size);
/* Prints sanitized `text`, and adds `options`, such as " -b host:9092", to each command in it. */
void advice_print(const char *text, const char *options, FILE *to);
