#include "common/libraries/libjose.h"

#include <dependencies.h>

static struct libjose table;
static const struct library_symbol symbols[] = {LIBJOSE_SYMBOLS(LIBRARY_SYMBOL){NULL, NULL}};

struct library library_jose = {JOSE_FILE_AND_PACKAGES, .symbols = symbols};

const struct libjose *libjose(void)
{
    library_require(&library_jose);
    return &table;
}
