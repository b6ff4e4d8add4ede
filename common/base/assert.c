#include "common/base/assert.h"

#include "common/base/crash.h"
#include "common/base/prelude.h"

_Noreturn void base_assert_failed(const char *what, const char *file, int line,
                                  const char *function)
{
    char message[1000];
    snprintf(message, sizeof message, "bug: %.700s (%s:%d, %s)", what, file, line, function);
    /* The report prints it after the console has restored the terminal, and cannot block. */
    if (!crash_set_message(message)) {
        fprintf(stderr, "barnabas: %s\n", message);
    }
    abort();
}
