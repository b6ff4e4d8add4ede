/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/text/acl_explanation.h"
#include "console/core/views/view.h"
#include "console/features/security/security_syntax.h"

extern const struct view_ops view_users, view_acls, view_limits, view_expiry;
extern const struct object_kind object_user, object_token, object_acl, object_quota, object_policy;

extern const struct view_section section_quotas, section_policies, section_tokens,
    section_certificates;
extern const struct view_extension security_in_all_views;

/* The members of view_ops that all views of the tab share. */
#define SECURITY_VIEW                                                                              \
    .join_command = security_view_command, .exit_status = security_exit_status, .head_rows = INT_MAX

/* Returns 3 if the list could not be read, 1 if the explained request is denied, and else 0. */
int security_exit_status(const struct view *v);
