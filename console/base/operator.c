#include "console/base/operator.h"

#include <pwd.h>
#include <sys/random.h>
#include <unistd.h>

char *operator_user(char out[TEXT_MAX])
{
    const struct passwd *entry = getpwuid(getuid());
    return entry != nullptr ? text_format(out, "%s", entry->pw_name)
                            : text_format(out, "uid %u", (unsigned)getuid());
}

char *operator_login(char out[TEXT_MAX])
{
    const char *person = text_or(getenv("SUDO_USER"), "");
    return text_format(out, "%.64s", person[0] != '\0' ? person : operator_user(TEXT_BUFFER));
}

int64_t operator_new_run_id()
{
    uint64_t number = 0;
    int failed = getentropy(&number, sizeof number);
    ASSERT(failed == 0);
    return (int64_t)(number >> 1U | 1U);
}
