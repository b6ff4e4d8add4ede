/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* alter_acls.c */
extern const struct action_ops action_acl_allow;
extern const struct action_ops action_acl_deny;
extern const struct action_ops action_acl_delete;

/* alter_policies.c */
extern const struct action_ops action_policy_set;
extern const struct action_ops action_policy_delete;

/* alter_quotas.c */
extern const struct action_ops action_quota_set;
extern const struct action_ops action_quota_delete;

/* alter_users.c */
extern const struct action_ops action_user_create;
extern const struct action_ops action_user_set_password;
extern const struct action_ops action_user_delete;

/* token_create.c */
extern const struct action_ops action_token_create;

/* token_expire.c */
extern const struct action_ops action_token_expire;

/* token_renew.c */
extern const struct action_ops action_token_renew;

/* user_block.c */
extern const struct action_ops action_user_block;
extern const struct action_ops action_user_unblock;

/* alter_security_entries.c */
extern const struct action_ops action_security;
