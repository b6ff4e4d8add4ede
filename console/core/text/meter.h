/* Horizontal meters as text, for tables, dialogs and command-line progress. */
#pragma once

#include "console/base/text_format.h"

enum { METER_MAX_CELLS = 100 };

/* The UTF-8 characters of a meter, which screen_put() colours. In ASCII they are '#' and '.'. */
#define METER_FILLED "\u25a0"
#define METER_EMPTY  "\u00b7"

/* Writes a meter that shows `value` out of `total` in `cells` cells (at most METER_MAX_CELLS), and
 * returns `out`. The meter is empty only if `value` is 0, and full only if it has reached `total`.
 * If either number is unavailable (see model_known), the meter is blank. */
char *meter_text(int64_t value, int64_t total, int cells, char out[TEXT_MAX]);
/* Like meter_text, followed by a percentage that takes five more cells: "####......  42%". */
char *meter_with_percent(int64_t value, int64_t total, int cells, char out[TEXT_MAX]);
