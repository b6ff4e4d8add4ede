/* What the kinds for users, ACLs, quotas and policy rules share; see alter_security.c. */
#pragma once

#include "console/core/engine/action_ops.h"
#include "console/features/security/alter_security.h"
#include "console/features/security/security_syntax.h"

/* What differs between the plans for the kinds of entry. */
struct security_planner {
    enum security_kind kind;
    const struct action_ops *ops;
    /* Appends the title of a command. `e` is its first entry. */
    void (*title)(struct action_plan *plan, enum security_verb verb,
                  const struct security_entry *e);
    /* Adds warnings, and requires a typed confirmation where that is warranted. */
    void (*review)(struct action_plan *plan, const struct model *m);
};

struct security_spec {
    const struct security_planner *planner;
    struct word_list words;
    struct security_command command; /* Has no entries for an undo. */
};

extern const struct security_planner alter_users_planner;
extern const struct security_planner alter_acls_planner;
extern const struct security_planner alter_quotas_planner;
extern const struct security_planner alter_policies_planner;

static inline enum security_kind alter_security_kind(const struct action_spec *spec)
{
    return ((const struct security_spec *)spec->data)->planner->kind;
}

static inline const struct security_entry *alter_security_entry(const struct action_row *row)
{
    return row->data;
}

extern const struct parameter alter_security_parameters[];
/* Reads the arguments of the command with this verb, and sets the kind. */
enum err alter_security_parse(struct action_spec *spec, const struct security_planner *planner,
                              enum security_verb verb, struct err_text *text);
/* Defines action_SYMBOL, the table of such a command. */
#define ALTER_SECURITY_COMMAND(symbol, planner, verb, right)                                       \
    static enum err parse_##symbol(struct action_spec *spec, struct err_text *text)                \
    {                                                                                              \
        return alter_security_parse(spec, &(planner), verb, text);                                 \
    }                                                                                              \
    const struct action_ops action_##symbol = {.data_size = sizeof(struct security_spec),          \
                                               .parameters = alter_security_parameters,            \
                                               .parse = parse_##symbol,                            \
                                               .rights.on_cluster = (right)}

/* Returns true if the row is skipped, and then appends why. */
bool alter_security_format_skipped(const struct action_row *row, char out[TEXT_MAX]);
/* Adds a sentence to the notice, unless it is there already. */
void alter_security_warn(struct action_plan *plan, const char *sentence);
/* Adds the title. Returns false, and sets the notice, if the snapshot lacks the kind's entries. */
bool alter_security_begin(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m);
/* Adds the rows of the command or of the undo, and states the verdict. */
void alter_security_add_rows(struct action_plan *plan, const struct action_spec *spec,
                             const struct model *m);

/* Operations of struct action_ops. */
bool alter_security_is_fresh(const struct action_spec *spec, const struct model *m,
                             int64_t since_ms, char why[TEXT_MAX]);
bool alter_security_plan(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, struct err_text *text);
void alter_security_send(struct admin_request *r, const struct action *a);
bool alter_security_verify(const struct action *a, const struct model *m, char now[TEXT_MAX]);
const char *alter_security_advice(enum kafka_error code);

/* The change journal has one name for all four kinds; see alter_security_entries.c. */
#define ALTER_SECURITY_OPS                                                                         \
    .name = "security", .data_size = sizeof(struct security_spec),                                 \
    .reads.is_fresh = alter_security_is_fresh, .send = alter_security_send,                        \
    .verify = alter_security_verify, .outcome.failed = "The change failed",                        \
    .outcome.api = "changing users, ACLs or quotas", .outcome.advice = alter_security_advice,      \
    .replay.undo = action_replan
