/* The fields of the list of blocked users. See rows.h for the notation. */
#include "console/features/security/blocked_user_fields.h"

#include "console/client/admin/private_apis.h"
#include "console/core/snapshot/fields/rows.h"

/* clang-format off */
#define OWNER struct list_blocked_principals_response_principal
struct field_table blocked_user_fields = TABLE(
    {MEMBER(name.data), OUTPUT("principal", PRINCIPAL, "principal", "The blocked user")},
    {MEMBER(blocked_by.data), OUTPUT("blocked_by", PRINCIPAL, "blocked by", "A principal")},
    {MEMBER(blocked_ms), OUTPUT("blocked_ms", TIME, "blocked (UTC)", "When it was blocked")},
);
#undef OWNER
/* clang-format on */
