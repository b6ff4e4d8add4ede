/* Writes the values of Avro's logical types as JSON. Source: the Apache Avro 1.12 specification.
 *
 *   decimal, big-decimal   19.90, a number with all its digits
 *   uuid                   "550e8400-e29b-41d4-a716-446655440000"
 *   date, time-*           "2024-02-29", "13:45:00.250"
 *   timestamp-*            "2024-02-29T13:45:00.250Z"; local-timestamp-* has no Z
 *   duration               {"months":1,"days":2,"milliseconds":3}
 *
 * The functions append to `out`. They append nothing and return false if the type is plain or the
 * value is not valid for it; the caller then shows the underlying value. */
#pragma once

#include "common/wire/wire.h"
#include "console/features/records/formats/avro_schema.h"

#define AVRO_UUID_EXAMPLE "a UUID such as \"550e8400-e29b-41d4-a716-446655440000\""

bool avro_logical_add_integer(const struct avro_type *type, int64_t value, struct bytes *out);
bool avro_logical_add_bytes(const struct avro_type *type, struct wire_bytes value,
                            struct bytes *out);

/* Appends a date, a time or a timestamp, given as Unix seconds and a fraction of `digits` digits.
 * Returns false, and appends nothing, if the year does not fit an int. */
bool avro_logical_add_time(enum avro_logical logical, int64_t seconds, int64_t fraction, int digits,
                           struct bytes *out);

/* These return false, and say what was expected, if an underlying value breaks its logical type.
 *
 * A date or a timestamp must also lie in the years 1 to 9999. Avro allows more, but Python's
 * readers do not, and such a number usually has the wrong unit, as 20240229 has for a date. */
bool avro_logical_check_integer(const struct avro_type *type, int64_t value,
                                struct err_text *error);
bool avro_logical_check_bytes(const struct avro_type *type, struct wire_bytes value,
                              struct err_text *error);

/* Returns true for the text form of RFC 4122, in either case. */
bool avro_logical_is_uuid(struct wire_bytes text);
/* Returns 1,000 for a time in milliseconds, and so on. `type` must be an int or a long. */
int64_t avro_logical_units_per_second(const struct avro_type *type);
/* Removes the leading bytes of a two's-complement number that only repeat its sign. */
struct wire_bytes avro_logical_trim_decimal(struct wire_bytes unscaled);
