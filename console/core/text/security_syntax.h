/* The syntax of the user, acl, quota and policy commands. Their words are escaped as in
 * security_names.h. Results are allocated in `arena`. */
#pragma once

#include "common/acl/acl_groups.h"
#include "console/core/snapshot/security_names.h"

enum { SECURITY_LINE_BYTES = 1024 };

struct quota_info {
    const char *key;
    const char *alias;
    const char *unit; /* NULL for bytes per second. */
    const char *meaning;
    bool per_ip;
};
/* Looks up a quota by its key or alias. Returns NULL if it is unknown. */
const struct quota_info *quota_info_of(const char *name);
/* Returns the value of a quota's entry, from which strtod() restores the exact limit. */
const char *quota_value(struct arena *arena, double limit);
/* Appends the value of a quota's entry with its unit, as in "10 MB/s". */
void quota_format(const char *key, const char *value, char out[TEXT_MAX]);

/* Gives the numbers in a rule's value their units, as in "1h..7d". `policy alter` accepts that. */
const char *policy_format(struct arena *arena, const char *rule, const char *value);

/* Reverses security_name_entry(), leaving the value NULL. Returns false for a malformed name. */
bool security_parse_name(struct arena *arena, const char *name, struct security_entry *out);
/* Returns the command that deletes exactly this entry. */
const char *security_delete_command(struct arena *arena, const struct security_entry *e);

enum security_verb {
    SECURITY_LIST,
    SECURITY_SET, /* user create, acl create, acl create --deny, quota alter and policy alter */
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

/* Joins arguments into a line, escaping their spaces. Returns false and sets `text` if an argument
 * is empty or the line is too long. */
bool security_join(const char *const words[], int count, char line[SECURITY_LINE_BYTES],
                   struct err_text *text);
/* Parses a line such as "acl create alice read topic:orders". Returns false and sets `text`, which
 * may be NULL, if it is invalid. */
bool security_parse_command(struct arena *arena, const char *line, struct security_command *out,
                            struct err_text *text);
/* Returns true if one of the command's filters matches. Only a listing also selects the entries
 * that apply indirectly, through a prefix, a wildcard or a default. */
bool security_command_selects(const struct security_command *c, const struct security_entry *e);
