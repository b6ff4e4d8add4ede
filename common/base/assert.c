#include "common/base/assert.h"

#include "common/base/prelude.h"

_Noreturn void base_assert_failed(const char *what, const char *file, int line,
                                  const char *function)
{
    fprintf(stderr, "barnabas: bug: %s (%s:%d, %s)\n", what, file, line, function);
    abort();
}
