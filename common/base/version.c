#include "common/base/version.h"

#include <stdlib.h>
#include <string.h>

bool version_is_obsolete(const char *version)
{
    /* The major version of RELEASE_OLDEST is 0, so the minor version decides. */
    return strncmp(version, "0.", 2) == 0 &&
           strtol(version + 2, NULL, 10) < strtol(&RELEASE_OLDEST[2], NULL, 10);
}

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
