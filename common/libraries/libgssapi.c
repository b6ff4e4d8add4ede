#include "common/libraries/libgssapi.h"

#include <dependencies.h>

static struct libgssapi table;
static const struct library_symbol symbols[] = {LIBGSSAPI_SYMBOLS(LIBRARY_SYMBOL){NULL, NULL}};

struct library library_gssapi = {GSSAPI_FILE_AND_PACKAGES, .symbols = symbols};

const struct libgssapi *libgssapi(void)
{
    library_require(&library_gssapi);
    return &table;
}
