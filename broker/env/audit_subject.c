#include "broker/env/audit_subject.h"

#include "broker/env/audit.h"

char *audit_subject_find_address(char *subject)
{
    for (char *at = strstr(subject, " at "); at != nullptr; at = strstr(at + 1, " at ")) {
        char *address = at + strlen(" at ");
        size_t size = strcspn(address, " ");
        size_t digits = strspn(address, "0123456789abcdef.:");
        if ((digits == size || address[digits] == '%') && strcspn(address, ".:") < digits) {
            return address;
        }
    }
    return nullptr;
}

/* A name that imitates an address gets a question mark, as in "User:a at?10.0.0.1". */
void audit_subject_mask_addresses(char *principal)
{
    for (char *at = principal; (at = audit_subject_find_address(at)) != nullptr;) {
        at[-1] = '?';
    }
}

const char *audit_subject_format(struct arena *arena, const char *principal, const char *host,
                                 bool is_recovery_login)
{
    AUTO_FREE char *masked = mem_strdup(principal);
    audit_subject_mask_addresses(masked);
    return arena_printf(arena, "%s at %s%s", masked, host,
                        is_recovery_login ? " " AUDIT_RECOVERY_LOGIN : "");
}
