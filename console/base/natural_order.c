#include "console/base/natural_order.h"

#include "common/base/prelude.h"

int natural_order_compare(const char *a, const char *b)
{
    for (;;) {
        size_t a_digits = strspn(a, "0123456789");
        size_t b_digits = strspn(b, "0123456789");
        size_t size = MAX(a_digits, 1);
        int order = a_digits > 0 && b_digits > 0 && a_digits != b_digits
                        ? COMPARE(a_digits, b_digits)
                        : strncmp(a, b, size);
        if (order != 0 || *a == '\0') {
            return order;
        }
        a += size;
        b += size;
    }
}
