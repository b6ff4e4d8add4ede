/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_ops view_users, view_acls, view_limits, view_expiry;
extern const struct object_kind object_user, object_token, object_acl, object_quota, object_policy;

extern const struct view_section section_quotas, section_policies, section_tokens,
    section_certificates;
extern const struct view_extension security_in_all_views;
