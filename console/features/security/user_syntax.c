/* Parses the arguments of the commands for users.
 *
 * A user's new password is asked for, or is the first line of standard input or of
 * --new-password-file. One that starts with "# ", or starts or ends with a space, must be typed. A
 * new password and a deleted credential cannot be undone, unlike other changes of users, ACLs and
 * quotas. */
#include "console/features/security/user_syntax.h"

#include "common/sasl/scram.h"
#include "console/features/security/syntax.h"

/* A stray argument may be a password, so the error does not repeat it. */
static bool parse_user(const struct security_parser *p)
{
    struct security_entry e = {0};
    bool named[SASL_MECHANISMS] = {false};
    bool any_named = false;
    long iterations = p->command->verb == SECURITY_SET ? SCRAM_MIN_ITERATIONS : 0;
    for (int i = 1; i < p->count; i++) {
        char *number = syntax_value_of(p->words[i], "iterations", '=');
        bool is_256 = strcasecmp(p->words[i], "SCRAM-SHA-256") == 0;
        if (number != NULL && p->command->verb != SECURITY_DELETE) {
            iterations = strtol(number, &number, 10);
            if (*number != '\0' || iterations < SCRAM_MIN_ITERATIONS ||
                iterations > SCRAM_MAX_ITERATIONS) {
                return syntax_reject(p, "iterations", "expected a number from 4096 to 16384");
            }
        } else if (is_256 || strcasecmp(p->words[i], "SCRAM-SHA-512") == 0) {
            any_named = named[is_256 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512] = true;
        } else {
            return syntax_reject(p, "a password is never an argument",
                                 "expected scram-sha-256 or scram-sha-512");
        }
    }
    if (p->count > 0) {
        e.principal = arena_printf(p->arena, SECURITY_USER_PREFIX "%s",
                                   security_unescape(p->arena, security_user_name(p->words[0])));
    }
    e.value = iterations == 0 ? NULL : arena_printf(p->arena, "%ld", iterations);
    for (e.mechanism = SASL_SCRAM_SHA_256; e.mechanism <= SASL_SCRAM_SHA_512; e.mechanism++) {
        if (named[e.mechanism] || !any_named) {
            syntax_add_entry(p, e);
        }
    }
    return true;
}

static bool selects_user(UNUSED const struct security_command *c,
                         const struct security_entry *filter, const struct security_entry *e)
{
    return filter->mechanism == e->mechanism &&
           (filter->principal == NULL || strcmp(filter->principal, e->principal) == 0);
}

const struct security_syntax user_syntax = {parse_user, selects_user};
