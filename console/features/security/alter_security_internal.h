/* What the kinds for users, ACLs, quotas and policy rules share; see alter_security.c. */
#pragma once

#include "console/core/engine/action_ops.h"
#include "console/core/text/security_syntax.h"
#include "console/features/security/alter_security.h"

struct security_spec {
    enum security_kind kind;
    char command[SECURITY_LINE_BYTES]; /* In the syntax of security_syntax.h; empty for an undo. */
};

/* What differs between the plans for the kinds of entry. */
struct security_planner {
    const struct action_ops *ops;
    /* Appends the title of a command. `e` is its first entry. */
    void (*title)(struct action_plan *plan, enum security_verb verb,
                  const struct security_entry *e);
    /* Appends what a row that is not skipped changes. */
    void (*row)(const struct action_row *row, char out[TEXT_MAX]);
    /* Adds warnings, and requires a typed confirmation where that is warranted. */
    void (*review)(struct action_plan *plan, const struct model *m);
};

extern const struct security_planner alter_security_users;
extern const struct security_planner alter_security_acls;
extern const struct security_planner alter_security_quotas;
extern const struct security_planner alter_security_policies;

static inline enum security_kind alter_security_kind(const struct action_spec *spec)
{
    return ((const struct security_spec *)spec->data)->kind;
}

static inline const struct security_entry *alter_security_entry(const struct action_row *row)
{
    return row->data;
}

/* Reads the arguments of the command with this verb of security_syntax.c, and sets the kind. */
enum err alter_security_parse(struct action_spec *spec, enum security_kind kind, const char *verb,
                              struct err_text *text);
/* Defines action_SYMBOL, the table of such a command. */
#define ALTER_SECURITY_COMMAND(symbol, kind, verb)                                                 \
    static enum err parse_##symbol(struct action_spec *spec, struct err_text *text)                \
    {                                                                                              \
        return alter_security_parse(spec, kind, verb, text);                                       \
    }                                                                                              \
    const struct action_ops action_##symbol = {.parse = parse_##symbol}

/* Adds a sentence to the notice, unless it is there already. */
void alter_security_warn(struct action_plan *plan, const char *sentence);
/* Returns false, and sets the notice, if the snapshot lacks the entries of the spec's kind. */
bool alter_security_has_entries(struct action_plan *plan, const struct action_spec *spec,
                                const struct model *m);
/* Adds the title, and parses the spec's command into `c`, which stays empty for an undo. Returns
 * false, with an error in `text`, if the command is invalid. */
bool alter_security_begin(struct action_plan *plan, const struct action_spec *spec,
                          struct security_command *c, struct err_text *text);
/* Adds the rows of `c` or of the undo, and states the verdict. */
void alter_security_add_rows(struct action_plan *plan, const struct action_spec *spec,
                             struct security_command *c, const struct model *m);

/* Operations of struct action_ops. */
bool alter_security_is_fresh(const struct action_spec *spec, const struct model *m,
                             int64_t since_ms, char why[TEXT_MAX]);
bool alter_security_plan(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text);
void alter_security_send(struct admin_request *r, const struct action *a);
bool alter_security_verify(const struct action *a, const struct model *m, char now[TEXT_MAX]);
const char *alter_security_advice(enum kafka_error code);
enum err alter_security_undo(struct action_spec *spec, struct err_text *text);

#define ALTER_SECURITY_OPS                                                                         \
    .name = "security", .data_size = sizeof(struct security_spec),                                 \
    .reads.is_fresh = alter_security_is_fresh, .preview.row = alter_security_format_row,           \
    .send = alter_security_send, .verify = alter_security_verify,                                  \
    .outcome.failed = "The change failed", .outcome.api = "changing users, ACLs or quotas",        \
    .outcome.advice = alter_security_advice,                                                       \
    .replay.lasting_effect = "what clients were allowed or denied in the meantime",                \
    .replay.undo = alter_security_undo
