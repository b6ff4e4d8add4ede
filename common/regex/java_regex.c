#include "common/regex/java_regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum { MATCH_STEPS_MAX = 100000, MATCH_HEAP_MAX_KIB = 4096 };

struct java_regex {
    pcre2_code *code;
    pcre2_match_context *limits;
};

static enum err describe_error(int code, struct err_text *text)
{
    PCRE2_UCHAR message[200] = "";
    pcre2_get_error_message(code, message, sizeof message);
    return ERR_FAIL(text, ERR_INVALID, "%s", (const char *)message);
}

struct java_regex *java_regex_compile(const char *pattern, size_t size, struct err_text *text)
{
    int error = 0;
    PCRE2_SIZE offset = 0;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, size, PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C,
                                     &error, &offset, NULL);
    if (code == NULL) {
        describe_error(error, text);
        return NULL;
    }
    struct java_regex *regex = mem_alloc(sizeof *regex);
    *regex = (struct java_regex){code, pcre2_match_context_create(NULL)};
    ASSERT(regex->limits != NULL);
    pcre2_set_match_limit(regex->limits, MATCH_STEPS_MAX);
    pcre2_set_heap_limit(regex->limits, MATCH_HEAP_MAX_KIB);
    return regex;
}

void java_regex_free(struct java_regex *regex)
{
    if (regex != NULL) {
        pcre2_code_free(regex->code);
        pcre2_match_context_free(regex->limits);
        mem_free(regex);
    }
}

enum err java_regex_match(const struct java_regex *regex, const char *name, struct err_text *text)
{
    pcre2_match_data *match = pcre2_match_data_create_from_pattern(regex->code, NULL);
    int code = pcre2_match(regex->code, (PCRE2_SPTR)name, PCRE2_ZERO_TERMINATED, 0,
                           PCRE2_ANCHORED | PCRE2_ENDANCHORED, match, regex->limits);
    pcre2_match_data_free(match);
    return code >= 0                     ? ERR_NONE
           : code == PCRE2_ERROR_NOMATCH ? ERR_NOT_FOUND
                                         : describe_error(code, text);
}

/* Translates a replacement to PCRE2's syntax. A reference takes as many digits as still name a
 * group. What Java rejects becomes a reference that PCRE2 rejects, unless `is_lenient`. */
static void translate_replacement(const struct java_regex *regex, const char *at, bool is_lenient,
                                  struct bytes *out)
{
    uint32_t groups = 0;
    pcre2_pattern_info(regex->code, PCRE2_INFO_CAPTURECOUNT, &groups);
    bytes_printf(out, "%s", "");
    for (; *at != '\0'; at++) {
        if (at[0] == '$' && isdigit((unsigned char)at[1]) && at[1] - '0' <= (int)groups) {
            int group = 0;
            while (isdigit((unsigned char)at[1]) && group * 10 + (at[1] - '0') <= (int)groups) {
                group = group * 10 + (*++at - '0');
            }
            bytes_printf(out, "${%d}", group);
        } else if (at[0] == '$' && at[1] == '{') {
            bytes_printf(out, "$");
        } else if (!is_lenient && (at[0] == '$' || (at[0] == '\\' && at[1] == '\0'))) {
            bytes_printf(out, "${}");
        } else {
            at += at[0] == '\\' && at[1] != '\0';
            bytes_printf(out, "%s%c", *at == '$' ? "$" : "", *at);
        }
    }
}

static enum err substitute(const struct java_regex *regex, const void *replacement,
                           uint32_t options, char name[JAVA_REGEX_NAME_BYTES],
                           struct err_text *text)
{
    PCRE2_UCHAR result[JAVA_REGEX_NAME_BYTES];
    PCRE2_SIZE size = sizeof result;
    int code = pcre2_substitute(regex->code, (PCRE2_SPTR)name, PCRE2_ZERO_TERMINATED, 0,
                                options | PCRE2_SUBSTITUTE_UNSET_EMPTY, NULL, regex->limits,
                                replacement, PCRE2_ZERO_TERMINATED, result, &size);
    if (code < 0) {
        return describe_error(code, text);
    }
    memcpy(name, result, size + 1);
    return ERR_NONE;
}

enum err java_regex_replace(const struct java_regex *regex, const char *replacement, int flags,
                            char name[JAVA_REGEX_NAME_BYTES], struct err_text *text)
{
    LOCAL_BYTES(translated);
    translate_replacement(regex, replacement, flags & JAVA_REGEX_LENIENT, &translated);
    return substitute(regex, translated.data,
                      flags & JAVA_REGEX_EVERY_MATCH ? PCRE2_SUBSTITUTE_GLOBAL : 0, name, text);
}

enum err java_regex_change_case(char letter, char name[JAVA_REGEX_NAME_BYTES],
                                struct err_text *text)
{
    static const char whole_name[] = "(?s).+";
    if (letter != 'L' && letter != 'U') {
        return ERR_NONE;
    }
    struct java_regex *regex = java_regex_compile(whole_name, strlen(whole_name), NULL);
    ASSERT(regex != NULL);
    enum err error =
        substitute(regex, letter == 'L' ? "\\L$0" : "\\U$0", PCRE2_SUBSTITUTE_EXTENDED, name, text);
    java_regex_free(regex);
    return error;
}
