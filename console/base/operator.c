#include "console/base/operator.h"

#include <pwd.h>
#include <sys/random.h>
#include <unistd.h>

char *operator_user(char out[TEXT_MAX])
{
    static char name[TEXT_MAX]; /* A lookup may ask a directory server. */
    const struct passwd *entry = name[0] == '\0' ? getpwuid(getuid()) : nullptr;
    if (name[0] == '\0') {
        text_format(name, "%s",
                    entry != nullptr ? entry->pw_name : TEXT_FORMAT("uid %u", (unsigned)getuid()));
    }
    return text_format(out, "%s", name);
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
