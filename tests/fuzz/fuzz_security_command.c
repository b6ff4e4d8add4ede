/* Fuzzes the console's user, acl and quota commands. Undo depends on every entry that a command can
 * create having a name that parses back to the same entry. */
#include <string.h>

#include "common/base/assert.h"
#include "console/features/security/security_syntax.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {0};
    struct security_command c;
    struct security_entry parsed;
    const char *line = size == 0 ? "" : arena_printf(&arena, "%.*s", (int)size, (const char *)data);
    security_parse_name(&arena, line, &parsed);
    if (security_parse_command(&arena, line, &c, NULL) && c.verb == SECURITY_SET) {
        for (int i = 0; i < c.entries.count; i++) {
            bool valid = security_parse_name(&arena, c.entries.items[i].name, &parsed);
            ASSERT(valid && strcmp(parsed.principal, c.entries.items[i].principal) == 0);
        }
    }
    arena_free(&arena);
    return 0;
}
