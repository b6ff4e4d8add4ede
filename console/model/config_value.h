/* The units of Kafka configs, which their names identify, and their values in readable form. */
#ifndef CONSOLE_MODEL_CONFIG_VALUE_H
#define CONSOLE_MODEL_CONFIG_VALUE_H

#include "console/model/text_format.h"

enum config_unit { CONFIG_UNIT_NONE, CONFIG_UNIT_MS, CONFIG_UNIT_BYTES };

enum config_unit config_value_unit(const char *name);
/* Formats the value of the config `name` without rounding, as "14d", "1h30m" or "10GiB", which
 * units.h parses back to the same number. Returns false, leaving `out` empty, if the config has no
 * unit or the number has no simpler form. */
bool config_value_format(const char *name, int64_t value, char out[TEXT_MAX]);
/* Returns the non-negative integer that is the whole of `text`, or -1. `text` may be NULL. */
int64_t config_value_number(const char *text);

#endif
