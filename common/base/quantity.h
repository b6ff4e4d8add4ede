/* Counts and sizes in messages for operators. */
#pragma once

#include <stdint.h>

/* The two arguments of a format such as "%d partition%s". It evaluates `count` twice. */
#define QUANTITY(count) (count), (count) == 1 ? "" : "s"

struct quantity_text {
    char text[32];
};

/* Formats a size as "1023 B" or "4.2 GiB". */
struct quantity_text quantity_size(int64_t bytes);
