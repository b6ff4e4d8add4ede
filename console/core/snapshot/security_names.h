/* The names of security entries, such as "acl allow User:alice Read topic:orders".
 *
 * In any name, %XX stands for the byte with that hexadecimal value. This makes every name one word,
 * and distinguishes a literal asterisk from a prefix or a default. Results are allocated in
 * `arena`. */
#pragma once

#include "console/core/snapshot/security.h"

enum { SECURITY_LINE_BYTES = 1024 }; /* For a command that has such names. */

struct quota_entity_info {
    const char *word;     /* In commands. */
    const char *type;     /* In requests (KIP-546). */
    const char *cli_type; /* In kafka-configs.sh. */
};

extern const struct quota_entity_info quota_entities[QUOTA_ENTITIES];

const char *security_escape(struct arena *arena, const char *name);
const char *security_unescape(struct arena *arena, const char *word);
/* Escapes spaces, control characters and the characters in `special`. */
const char *security_escape_only(struct arena *arena, const char *name, const char *special);
/* Returns the word for a resource type, which is also the option of kafka-acls.sh. */
const char *security_resource_type_word(int type);
/* Returns "allow", "deny" or "unknown". */
const char *security_permission_word(int type);
/* Formats a resource pattern, as in "topic:orders", "group:billing-*" or "cluster". */
const char *security_resource_word(struct arena *arena, const struct acl *acl);
/* Returns the value of a quota's entry, from which strtod() restores the exact limit. */
const char *security_quota_value(struct arena *arena, double limit);
/* Sets the part of e->entity that has this type in requests. A NULL name is the default. */
void security_set_entity(struct arena *arena, struct security_entry *e, const char *type,
                         const char *name);
/* Derives e->name from the fields of the entry's kind, and e->principal for an ACL or a quota. */
void security_name_entry(struct arena *arena, struct security_entry *e);
