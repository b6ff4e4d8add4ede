/* The fields of the list of blocked users. See rows.h for the notation. */
#include "console/features/security/blocked_user_fields.h"

#include "console/client/admin/private_apis.h"
#include "console/core/snapshot/fields/rows.h"

/* clang-format off */
#define OWNER struct list_blocked_principals_response_principal
GETTER(get_blocked_name, wire_str_dup(at->arena, it->name))
GETTER(get_blocked_by, wire_str_dup(at->arena, it->blocked_by))
struct field_table blocked_user_fields = TABLE(
    {DERIVED(get_blocked_name), OUTPUT("principal", PRINCIPAL, "principal", "The blocked user")},
    {DERIVED(get_blocked_by), OUTPUT("blocked_by", PRINCIPAL, "blocked by", "A principal")},
    {MEMBER(blocked_ms), OUTPUT("blocked_ms", TIME, "blocked (UTC)", "When it was blocked")},
);
#undef OWNER
/* clang-format on */
