#include "console/base/time_format.h"

#include <time.h>

#include "common/base/iso_duration.h"
#include "console/base/sentinels.h"
#include "console/base/units.h"

/* Reads a number of `min_digits` to `max_digits` digits that is at most `max`, and advances. */
static bool read_number(const char **text, int min_digits, int max_digits, int max, int *out)
{
    int count = 0;
    for (*out = 0; count < max_digits && isdigit((unsigned char)**text); count++) {
        *out = *out * 10 + *(*text)++ - '0';
    }
    return count >= min_digits && *out <= max;
}

static bool skip(const char **text, char c)
{
    bool found = **text == c;
    *text += found;
    return found;
}

struct typed_time {
    struct tm tm;
    int ms;
    bool has_decimal_point;
    bool has_zone;
    int utc_offset_s;
};

/* Parses "", "Z", "+01", "+0100" or "+01:00". */
static bool parse_zone(const char *text, struct typed_time *t)
{
    int hours = 0;
    int minutes = 0;
    int sign = text[0] == '-' ? -1 : 1;
    t->has_zone = text[0] != '\0';
    if (!t->has_zone || strcmp(text, "Z") == 0) {
        return true;
    }
    if (!(skip(&text, '+') || skip(&text, '-')) || !read_number(&text, 2, 2, 23, &hours) ||
        ((skip(&text, ':') || *text != '\0') && !read_number(&text, 2, 2, 59, &minutes))) {
        return false;
    }
    t->utc_offset_s = sign * (hours * 3600 + minutes * 60);
    return *text == '\0';
}

/* Parses "14:30[:05[.250]]" and the zone that follows it. */
static bool parse_time_of_day(const char *text, struct typed_time *t)
{
    if (!read_number(&text, 1, 2, 23, &t->tm.tm_hour) || !skip(&text, ':') ||
        !read_number(&text, 2, 2, 59, &t->tm.tm_min)) {
        return false;
    }
    if (!skip(&text, ':')) {
        return parse_zone(text, t);
    }
    if (!read_number(&text, 2, 2, 59, &t->tm.tm_sec)) {
        return false;
    }
    t->has_decimal_point = skip(&text, '.');
    bool has_fraction = t->has_decimal_point || skip(&text, ',');
    size_t digits = has_fraction ? strspn(text, "0123456789") : 0;
    for (size_t i = 0; i < 3; i++) {
        t->ms = t->ms * 10 + (i < digits ? text[i] - '0' : 0);
    }
    return (digits > 0 || !has_fraction) && parse_zone(text + digits, t);
}

/* Parses "2026-12-18", and the time of day if one follows. */
static bool parse_date(const char *text, struct typed_time *t)
{
    if (!read_number(&text, 4, 4, 9999, &t->tm.tm_year) || !skip(&text, '-') ||
        !read_number(&text, 1, 2, 12, &t->tm.tm_mon) || !skip(&text, '-') ||
        !read_number(&text, 1, 2, 31, &t->tm.tm_mday)) {
        return false;
    }
    t->tm.tm_year -= 1900;
    t->tm.tm_mon--;
    bool is_iso = *text == 'T';
    if (*text != '\0' && (!(is_iso || *text == ' ') || !parse_time_of_day(text + 1, t))) {
        return false;
    }
    /* Kafka's tools require this form and read it as UTC (Utils.getDateTime). Log4j writes a
     * comma instead, and local time. */
    t->has_zone = t->has_zone || (is_iso && t->has_decimal_point);
    return true;
}

/* Returns false for a time that does not exist, such as February 30 or the hour that daylight
 * saving time skips, which the C library would silently move. */
static bool to_unix_ms(const struct typed_time *t, int64_t *at_ms)
{
    struct tm tm = t->tm;
    tm.tm_isdst = -1;
    time_t at = t->has_zone ? timegm(&tm) - t->utc_offset_s : mktime(&tm);
    *at_ms = (int64_t)at * 1000 + t->ms;
    return at >= 0 && tm.tm_mon == t->tm.tm_mon && tm.tm_mday == t->tm.tm_mday &&
           tm.tm_hour == t->tm.tm_hour && tm.tm_min == t->tm.tm_min;
}

/* Finds the most recent day on which the time of day has passed. */
static bool to_latest_occurrence(struct typed_time *t, int64_t now_ms, int64_t *at_ms)
{
    time_t now = (time_t)(now_ms / 1000) + t->utc_offset_s;
    struct tm day;
    if ((t->has_zone ? gmtime_r(&now, &day) : localtime_r(&now, &day)) == NULL) {
        return false;
    }
    for (int days_ago = 0; days_ago <= 1; days_ago++) {
        day.tm_mday -= days_ago;
        timegm(&day); /* Carries into the month and the year. */
        t->tm.tm_year = day.tm_year;
        t->tm.tm_mon = day.tm_mon;
        t->tm.tm_mday = day.tm_mday;
        bool exists = to_unix_ms(t, at_ms);
        if (*at_ms <= now_ms) {
            return exists;
        }
    }
    return false;
}

/* Replaces the word with its date, which leaves the time of day to parse_date(). */
static bool parse_yesterday(const char *rest, int64_t now_ms, struct typed_time *t)
{
    time_t now = (time_t)(now_ms / 1000);
    struct tm day;
    if (localtime_r(&now, &day) == NULL) {
        return false;
    }
    day.tm_mday--;
    timegm(&day); /* Carries into the month and the year. */
    return (*rest == '\0' || *rest == 'T' || *rest == ' ') &&
           parse_date(TEXT_FORMAT("%04d-%02d-%02d%s%s", day.tm_year + 1900, day.tm_mon + 1,
                                  day.tm_mday, *rest != '\0' ? " " : "",
                                  *rest != '\0' ? rest + 1 : ""),
                      t);
}

bool time_parse(const char *word, int64_t now_ms, int64_t *at_ms)
{
    struct typed_time t = {0};
    int64_t ago_ms = 0;
    if (text_parse_duration(word, &ago_ms) || iso_duration_parse(word, &ago_ms)) {
        /* ListOffsets gives negative timestamps other meanings, such as "latest". */
        *at_ms = ago_ms < now_ms ? now_ms - ago_ms : 0;
        return true;
    }
    if (starts_with(word, "yesterday")) {
        return parse_yesterday(word + strlen("yesterday"), now_ms, &t) && to_unix_ms(&t, at_ms);
    }
    if (strspn(word, "0123456789") == strlen("2026")) {
        return parse_date(word, &t) && to_unix_ms(&t, at_ms);
    }
    return parse_time_of_day(word, &t) && to_latest_occurrence(&t, now_ms, at_ms);
}

bool time_explain_unix_number(int64_t number, int64_t now_ms, char out[TEXT_MAX])
{
    /* Round numbers such as 1000000000 and 9999999999, which stand for "no limit", lie outside. */
    const int64_t year_2010_ms = INT64_C(1262304000000);
    const int64_t year_ms = INT64_C(366) * 86400000;
    int64_t at_ms = number < year_2010_ms ? number * 1000 : number;
    while (at_ms / 1000 >= year_2010_ms) { /* Microseconds or nanoseconds. */
        at_ms /= 1000;
    }
    if (at_ms < year_2010_ms || at_ms > now_ms + year_ms) {
        return false;
    }
    text_add(out, "; if it is a Unix time, write %sZ", time_format_utc(at_ms, TEXT_BUFFER));
    return true;
}

char *time_format_local(int64_t at_ms, char out[TEXT_MAX])
{
    time_t seconds = (time_t)(at_ms / 1000);
    struct tm tm;
    if (!model_known(at_ms) || localtime_r(&seconds, &tm) == NULL) {
        return text_number(at_ms, out);
    }
    strftime(out, TEXT_MAX, "%Y-%m-%d %H:%M:%S", &tm);
    return out;
}

char *time_format_utc(int64_t at_ms, char out[TEXT_MAX])
{
    time_t seconds = (time_t)(at_ms / 1000);
    struct tm tm;
    if (!model_known(at_ms) || gmtime_r(&seconds, &tm) == NULL) {
        return text_number(at_ms, out);
    }
    strftime(out, TEXT_MAX, "%Y-%m-%dT%H:%M:%S", &tm);
    text_add(out, ".%03d", (int)(at_ms % 1000));
    return out;
}

char *time_format_near(int64_t at_ms, int64_t near_ms, char out[TEXT_MAX])
{
    const char *full = time_format_local(at_ms, TEXT_BUFFER);
    size_t date_size = strcspn(full, " ");
    bool is_same_day = strncmp(full, time_format_local(near_ms, TEXT_BUFFER), date_size) == 0;
    size_t skipped = is_same_day ? date_size + 1 : strlen("2026-");
    return text_format(out, "%s", full[date_size] == '\0' ? full : full + skipped);
}
