#include <dependencies.h>

#include "common/libraries/libraries.h"

#if HAVE_MICROHTTPD
#include "common/libraries/libmicrohttpd.h"

static struct libmicrohttpd table;
static const struct library_symbol symbols[] = {LIBMICROHTTPD_SYMBOLS(LIBRARY_SYMBOL){NULL, NULL}};

struct library library_microhttpd = {MICROHTTPD_FILE_AND_PACKAGES, .symbols = symbols};

const struct libmicrohttpd *libmicrohttpd(void)
{
    library_require(&library_microhttpd);
    return &table;
}
#else
struct library library_microhttpd = {MICROHTTPD_FILE_AND_PACKAGES, .symbols = NULL};
#endif
