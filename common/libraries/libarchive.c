#include "common/libraries/libarchive.h"

#include <dependencies.h>

static struct libarchive table;
static const struct library_symbol symbols[] = {LIBARCHIVE_SYMBOLS(LIBRARY_SYMBOL){NULL, NULL}};

struct library library_archive = {ARCHIVE_FILE_AND_PACKAGES, .symbols = symbols};

const struct libarchive *libarchive(void)
{
    library_require(&library_archive);
    return &table;
}
