/* The syntax of the user, acl, quota and policy commands. Their words are escaped as in
 * security_names.h. Results are allocated in `arena`. */
#pragma once

#include "common/acl/acl_groups.h"
#include "console/core/snapshot/security_names.h"

/* Reverses security_name_entry(), leaving the value NULL. Returns false for a malformed name. */
bool security_parse_name(struct arena *arena, const char *name, struct security_entry *out);
/* Returns the command that deletes exactly this entry. */
const char *security_delete_command(struct arena *arena, const struct security_entry *e);

enum security_verb {
    SECURITY_LIST,
    SECURITY_SET,  /* user create, acl create, quota alter and policy alter */
    SECURITY_DENY, /* acl create --deny, whose parsed command has SECURITY_SET */
    SECURITY_PASSWORD,
    SECURITY_DELETE,
    SECURITY_EXPLAIN
};

struct security_command {
    enum security_kind kind;
    enum security_verb verb;
    /* For SECURITY_SET, the entries to write. Otherwise they are unnamed filters, in which NULL and
     * ACL_ANY match everything. There is at least one. */
    struct security_list entries;
    const struct acl_groups *groups; /* The user's groups in `acl check` and `acl list`, or NULL. */
};

/* These return false if the command is invalid, and set `text`, which may be NULL. */
/* Parses the arguments that follow NOUN VERB. */
bool security_parse_arguments(struct arena *arena, enum security_kind kind, enum security_verb verb,
                              const char *const words[], int count, struct security_command *out,
                              struct err_text *text);
/* Parses a line such as "acl create alice read topic:orders". */
bool security_parse_command(struct arena *arena, const char *line, struct security_command *out,
                            struct err_text *text);
/* Checks a listing or `acl check`, with its noun and verb, and writes its line, for the title and
 * the filter of a view. */
bool security_view_command(const char *const words[], int count, char line[SECURITY_LINE_BYTES],
                           struct err_text *text);

/* Returns true if one of the command's filters matches. Only a listing also selects the entries
 * that apply indirectly, through a prefix, a wildcard or a default. */
bool security_command_selects(const struct security_command *c, const struct security_entry *e);
