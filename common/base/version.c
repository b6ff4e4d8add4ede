#include "common/base/version.h"

const char *version_release(void)
{
    return BARNABAS_RELEASE;
}

/* barnabas and barnabasd replace this definition (see common/build_version.cmake). The libraries do
 * not depend on the commit, so a commit neither relinks the tests nor changes a simulated run. */
__attribute__((weak)) const char *version_string(void)
{
    return BARNABAS_RELEASE;
}
