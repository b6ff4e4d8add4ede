/* Questions and changes about ACLs, quotas, credentials and delegation tokens. The entries of a
 * change have no names, and follow the order of the request. See admin.h for the rules. */
#pragma once

#include "common/acl/acl.h"
#include "common/sasl/mechanism.h"
#include "console/client/admin/admin.h"

struct admin_acls {
    struct admin_result result;
    struct acl *items;
    int count;
};

const struct admin_acls *admin_list_acls(struct admin admin);
const struct admin_result *admin_create_acls(struct admin admin, const struct acl *acls, int count);
const struct admin_result *admin_delete_acls(struct admin admin, const struct acl *acls, int count);

/* Lists the IP addresses that have a quota of their own as named entries. */
const struct admin_result *admin_list_ip_quotas(struct admin admin);

/* One part of a quota's entity, such as its user. */
struct admin_entity {
    const char *type;
    const char *name; /* NULL for the default. */
};

struct admin_quota {
    const char *key;
    double value;
    bool is_removed;
};

/* Changes quotas of one entity, which has one entry. Can validate. */
const struct admin_result *admin_alter_quotas(struct admin admin, const struct admin_entity *entity,
                                              int entity_count, const struct admin_quota *quotas,
                                              int count);

struct admin_credential {
    const char *user;
    enum sasl_mechanism mechanism;
    int32_t iterations;
    struct slice salt;
    const uint8_t *salted_password; /* NULL deletes the credential. */
};

/* Sets or deletes one SCRAM credential (KIP-554). The salt and the salted password are not copied,
 * so that the caller can wipe them once the result is complete. */
const struct admin_result *admin_alter_credential(struct admin admin,
                                                  struct admin_credential credential);

struct admin_listed_token {
    const char *id;
    const char *owner; /* These two are names without their type. */
    const char *requester;
    struct wire_bytes hmac; /* The token's password. */
    const struct describe_delegation_token_response_token *response;
};

struct admin_tokens {
    struct admin_result result;
    struct admin_listed_token *items;
    int count;
};

/* Lists the tokens that the user may see (KIP-48). With `lists_none`, it only shows whether the
 * user may use tokens. */
const struct admin_tokens *admin_describe_tokens(struct admin admin, bool lists_none);
/* Returns NULL if the token is not listed. `id` may be NULL. */
const struct admin_listed_token *admin_find_token(const struct admin_tokens *tokens,
                                                  const char *id);

struct admin_token {
    struct admin_result result;
    const char *id;     /* Only of a new token. */
    int64_t expires_ms; /* Only of a renewed token. A Unix time that the broker may get wrong. */
};

/* The owner and the renewers are names of users. A NULL owner is the console's user. */
const struct admin_token *admin_create_token(struct admin admin, const char *owner,
                                             const char *const renewers[], int renewer_count,
                                             int64_t max_lifetime_ms);
const struct admin_token *admin_renew_token(struct admin admin, struct wire_bytes hmac,
                                            int64_t period_ms);
const struct admin_result *admin_expire_token(struct admin admin, struct wire_bytes hmac);
