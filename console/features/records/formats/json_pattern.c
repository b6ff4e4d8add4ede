#include "console/features/records/formats/json_pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum { MAX_PATTERN_BYTES = 16 << 10, MAX_HEAP_KIB = 64 << 10 };

/* PCRE2's own limit counts steps from one starting position, so it does not bound the time. With
 * PCRE2_AUTO_CALLOUT, this runs before each item of the pattern. */
static int check_limit(UNUSED pcre2_callout_block *block, void *limit)
{
    return cpu_limit_allows(limit) ? 0 : PCRE2_ERROR_MATCHLIMIT;
}

static pcre2_code *compile(const char *pattern, size_t size, int *result)
{
    PCRE2_SIZE offset = 0;
    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    ASSERT(context != NULL);
    pcre2_set_max_pattern_length(context, MAX_PATTERN_BYTES);
    pcre2_set_newline(context, PCRE2_NEWLINE_ANYCRLF);
    pcre2_set_compile_extra_options(context, PCRE2_EXTRA_ALT_BSUX);
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, size,
                                     PCRE2_UTF | PCRE2_AUTO_CALLOUT | PCRE2_NEVER_BACKSLASH_C |
                                         PCRE2_DOLLAR_ENDONLY | PCRE2_ALLOW_EMPTY_CLASS |
                                         PCRE2_MATCH_UNSET_BACKREF,
                                     result, &offset, context);
    pcre2_compile_context_free(context);
    return code;
}

static int search(const pcre2_code *code, const char *text, size_t size, struct cpu_limit *limit)
{
    pcre2_match_context *context = pcre2_match_context_create(NULL);
    pcre2_match_data *match = pcre2_match_data_create(1, NULL);
    ASSERT(context != NULL && match != NULL);
    pcre2_set_heap_limit(context, MAX_HEAP_KIB);
    pcre2_set_callout(context, check_limit, limit);
    int result = pcre2_match(code, (PCRE2_SPTR)text, size, 0, 0, match, context);
    pcre2_match_data_free(match);
    pcre2_match_context_free(context);
    return result;
}

enum err json_pattern_search(const char *pattern, size_t pattern_size, const char *text,
                             size_t size, struct cpu_limit *limit, struct err_text *error)
{
    int result = 0;
    pcre2_code *code = compile(pattern, pattern_size, &result);
    if (code != NULL) {
        result = search(code, text, size, limit);
        pcre2_code_free(code);
        if (result >= PCRE2_ERROR_NOMATCH) {
            return result >= 0 ? ERR_NONE : ERR_NOT_FOUND;
        }
    }
    PCRE2_UCHAR message[200] = "";
    pcre2_get_error_message(result, message, sizeof message);
    return ERR_FAIL(error, ERR_UNSUPPORTED, "the pattern %.80s cannot be used: %s", pattern,
                    (const char *)message);
}
