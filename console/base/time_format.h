/* Parses times typed by the operator and formats times for display. All values are Unix time in
 * milliseconds. */
#pragma once

#include "console/base/text_format.h"

#define TIME_FORMAT_USAGE "2h (ago), 14:30, yesterday, 2026-12-18T14:30"

/* A typed time may come from a host whose clock is this far ahead of the console's. */
enum { TIME_TOLERANCE_MS = 60000 };

/* Parses a time in one of these forms:
 * - "90s", "1h30m", "3d" or ISO 8601's "PT1H30M": that long before `now_ms`;
 * - "14:30[:05[.250]]": the most recent occurrence of that time of day;
 * - "yesterday": the beginning of that day, or with "yesterdayT14:30", that time on it;
 * - "2026-12-18[T14:30[:05[.250]]]", which may be in the future.
 * A comma may replace the decimal point, as in Kafka's log.
 * Times are local unless they end in Z or an offset such as +01:00, +0100 or +01. The form of
 * Kafka's tools, with a T and a fraction, is UTC, as it is there. Returns false if the text is
 * malformed or the time does not exist. */
bool time_parse(const char *word, int64_t now_ms, int64_t *at_ms);
/* For an offset, which is not negative, that lies beyond the log. If it could be a recent Unix time
 * in any unit, appends a clause with the text that time_parse() takes for it, and returns true. */
bool time_explain_unix_number(int64_t number, int64_t now_ms, char out[TEXT_MAX]);
/* Formats local time as "2026-12-18 14:30:05", or a placeholder if the time is unknown. */
char *time_format_local(int64_t at_ms, char out[TEXT_MAX]);
/* Formats local time as "14:30:05" on the day of `near_ms`, and otherwise as "12-18 14:30:05". */
char *time_format_near(int64_t at_ms, int64_t near_ms, char out[TEXT_MAX]);
/* Formats UTC as "2026-12-18T13:30:05.000", the form that Apache Kafka's tools accept. */
char *time_format_utc(int64_t at_ms, char out[TEXT_MAX]);
