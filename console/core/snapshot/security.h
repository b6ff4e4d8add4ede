/* SCRAM credentials, ACLs, quotas and policy rules in a snapshot, and the console's own identity.
 *
 * The four kinds of object share one representation, an entry with a unique name and a value, so
 * that they also share their polling, previews, change journal records and undo. */
#pragma once

#include "common/acl/acl.h"
#include "common/sasl/mechanism.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

#define SECURITY_USER_PREFIX "User:"
#define SECURITY_EVERYONE    "User:*"
#define SECURITY_ACL_VALUE   "present"

enum quota_entity { QUOTA_USER, QUOTA_CLIENT, QUOTA_IP, QUOTA_ENTITIES };

struct security_entry {
    enum security_kind kind;
    /* Identifies the entry in the syntax of security_names.h, as in "user alice SCRAM-SHA-512",
     * "acl allow User:alice Read topic:orders" or "quota user=alice producer_byte_rate". */
    const char *name;
    /* A credential's iteration count, a quota's limit, or SECURITY_ACL_VALUE. In a requested
     * change, NULL deletes the entry. */
    const char *value;
    const char *principal; /* Such as "User:alice". It is "" for a quota without a user. */
    /* Only the fields of the entry's kind are set. */
    enum sasl_mechanism mechanism;
    struct acl acl;
    const char *entity[QUOTA_ENTITIES]; /* An escaped name, "*" for the default, or NULL. */
    const char *quota;  /* Kafka's key, such as "producer_byte_rate", or a rule's name. */
    const char *prefix; /* Of a policy's topics; "" for all. */
    int64_t used;       /* The current amount of a policy's total, or MODEL_NONE. */
};

struct security_kind_info {
    const char *command; /* Also the first word of an entry's name. */
    const char *noun;
    enum model_part_id part;
    const char *read_operation; /* The operation on the cluster that listing requires. */
};
extern const struct security_kind_info security_kinds[SECURITY_KINDS];

/* The entries that belong to principals. */
enum { SECURITY_ENTRY_PARTS = 1u << MODEL_USERS | 1u << MODEL_ACLS | 1u << MODEL_QUOTAS };

/* Sorts entries by principal and then by resource, and removes duplicates. */
void security_sort(struct security_list *list);
/* Returns the entry of a sorted list that has the same name as `like`, or NULL. */
const struct security_entry *security_find(struct security_list list,
                                           const struct security_entry *like);
/* Returns the part of a sorted list that belongs to exactly this principal. */
struct security_list security_of_principal(struct security_list list, const char *principal);
/* Iterates over the principals that have entries, starting after "". Returns NULL at the end. */
const char *security_next_principal(const struct model *m, const char *after);
/* Returns the principal without its "User:" prefix. */
const char *security_user_name(const char *principal);

/* Says why the entries of a kind cannot be listed. Returns `out`, or NULL if nothing has failed. */
const char *security_unavailable(const struct model *m, enum security_kind kind,
                                 char out[TEXT_MAX]);
/* Says which of the categories in `parts` the ACLs hide from the console, wholly or possibly in
 * part. Returns `out`, or NULL if its rights are not known to be limited. */
const char *security_hidden(const struct model *m, unsigned parts, char out[TEXT_MAX]);

/* Returns the certificate that expires first, or NULL without TLS. */
const struct model_certificate *security_first_expiry(const struct model *m);
/* Appends text such as "the certificate of broker 2 expires in 9d". */
void security_describe_expiry(const struct model *m, const struct model_certificate *c,
                              char out[TEXT_MAX]);
