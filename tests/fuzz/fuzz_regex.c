/* Compiles the input as a client's regular expression, and matches a topic name against it. */
#include <stdint.h>

#include "common/regex/regex.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char topic[] = "orders-eu.1";
    struct regex *regex = regex_compile((const char *)data, size, NULL, 0);
    if (regex != NULL) {
        regex_matches(regex, topic, sizeof topic - 1);
    }
    regex_free(regex);
    return 0;
}
