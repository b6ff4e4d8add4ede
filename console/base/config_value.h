/* The units of Kafka configs, which their names identify, and their values in readable form. */
#pragma once

#include "console/base/text_format.h"

enum config_unit { CONFIG_UNIT_NONE, CONFIG_UNIT_MS, CONFIG_UNIT_BYTES };

enum config_unit config_value_unit(const char *name);
/* Formats the value of the config `name` without rounding, as "14d", "1h30m" or "10GiB", which
 * units.h parses back to the same number. Returns false, leaving `out` empty, if the config has no
 * unit or the number has no simpler form. */
bool config_value_format(const char *name, int64_t value, char out[TEXT_MAX]);
/* Converts the value of a config in hours, minutes or seconds to milliseconds, saturating. Returns
 * any other value as it is. */
int64_t config_value_scale(const char *name, int64_t value);
/* Formats a value for a sentence, rounded: "10 minutes", "1.5 GiB" or "unlimited". A value without
 * a unit is only sanitized, and NULL is "the default". Returns `out`. */
char *config_value_describe(const char *name, const char *value, char out[TEXT_MAX]);
/* Returns the non-negative integer that is the whole of `text`, or -1. `text` may be NULL. */
int64_t config_value_number(const char *text);
/* Compares a value as it was sent with one that a broker reports; either may be NULL. Kafka's
 * ConfigDef.convertToString() reports 0.50 as 0.5, TRUE as true, and a list without spaces. */
bool config_value_equal(const char *a, const char *b);
/* Also ignores the order and repetition of a list's items, which matter in no topic config. */
bool config_value_is_equivalent(const char *a, const char *b);
