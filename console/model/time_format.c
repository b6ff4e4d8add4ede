#include "console/model/time_format.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "console/model/model.h"

enum { DAY_S = 86400, MAX_AGO = 100000 };

static bool parse_relative(const char *word, int64_t now_ms, int64_t *at_ms)
{
    static const struct {
        const char *unit;
        int64_t ms;
    } units[] = {{"s", 1000}, {"m", 60000}, {"h", 3600000}, {"d", INT64_C(86400000)}};
    char *end = NULL;
    long long n = strtoll(word, &end, 10);
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (word[0] >= '0' && word[0] <= '9' && n <= MAX_AGO && strcmp(end, units[i].unit) == 0) {
            *at_ms = now_ms - n * units[i].ms;
            return true;
        }
    }
    return false;
}

/* Parses the optional time zone suffix. Returns false if it is malformed. */
static bool parse_zone(const char *rest, bool *local, int *utc_offset_s)
{
    int hours = 0;
    int minutes = 0;
    char end = '\0';
    *local = rest[0] == '\0';
    *utc_offset_s = 0;
    if (*local || strcmp(rest, "Z") == 0) {
        return true;
    }
    if ((rest[0] != '+' && rest[0] != '-') || strlen(rest) != 6 ||
        sscanf(rest + 1, "%2d:%2d%c", &hours, &minutes, &end) != 2) {
        return false;
    }
    *utc_offset_s = (rest[0] == '-' ? -1 : 1) * (hours * 3600 + minutes * 60);
    return true;
}

/* Parses "14:30" or "14:30:05". Returns the remaining text, or NULL if the time is malformed. */
static const char *parse_time_of_day(const char *word, struct tm *tm)
{
    int used = 0;
    tm->tm_sec = 0;
    if (sscanf(word, "%2d:%2d%n", &tm->tm_hour, &tm->tm_min, &used) != 2) {
        return NULL;
    }
    word += used;
    if (word[0] == ':' && sscanf(word, ":%2d%n", &tm->tm_sec, &used) == 1) {
        word += used;
    }
    bool valid = tm->tm_hour >= 0 && tm->tm_hour < 24 && tm->tm_min >= 0 && tm->tm_min < 60 &&
                 tm->tm_sec >= 0 && tm->tm_sec < 60;
    return valid ? word : NULL;
}

/* Parses a date prefix such as "2026-12-18T". Returns its length, or 0 if there is no valid
 * date. */
static int parse_date(const char *word, struct tm *tm)
{
    int used = 0;
    struct tm read = *tm;
    if (sscanf(word, "%4d-%2d-%2d%*1[T ]%n", &read.tm_year, &read.tm_mon, &read.tm_mday, &used) !=
            3 ||
        used == 0 || read.tm_mon < 1 || read.tm_mon > 12 || read.tm_mday < 1 || read.tm_mday > 31) {
        return 0;
    }
    read.tm_year -= 1900;
    read.tm_mon--;
    *tm = read;
    return used;
}

bool time_parse(const char *word, int64_t now_ms, int64_t *at_ms)
{
    time_t now = (time_t)(now_ms / 1000);
    struct tm tm;
    bool local = true;
    int utc_offset_s = 0;
    if (parse_relative(word, now_ms, at_ms)) {
        return true;
    }
    if (localtime_r(&now, &tm) == NULL) {
        return false;
    }
    int date = parse_date(word, &tm);
    const char *rest = parse_time_of_day(word + date, &tm);
    if (rest == NULL || !parse_zone(rest, &local, &utc_offset_s)) {
        return false;
    }
    tm.tm_isdst = -1;
    time_t at = local ? mktime(&tm) : timegm(&tm) - utc_offset_s;
    if (date == 0 && at > now) {
        at -= DAY_S;
    }
    *at_ms = (int64_t)at * 1000;
    return at >= 0 && at <= now;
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
