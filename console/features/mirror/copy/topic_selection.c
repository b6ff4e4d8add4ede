#include "console/features/mirror/copy/topic_selection.h"

#include <fnmatch.h>

#include "common/wire/topic_name.h"

/* Returns true if the pattern has only the characters of topic names, and wildcards. */
static bool has_shell_syntax(const char *pattern)
{
    int depth = 0; /* A class such as [[:digit:]] has two levels. */
    for (const char *at = pattern; *at != '\0' && depth >= 0; at++) {
        depth += (*at == '[') - (*at == ']');
        if (!topic_name_allows_character(*at) && strchr(depth > 0 ? "[]!^:" : "]*?", *at) == NULL) {
            return false;
        }
    }
    return depth == 0;
}

/* MirrorMaker's lists have regular expressions. "shop.*" is a usual pattern too, but ".*-internal"
 * and "tmp-.*" are not meant to match only names with a dot in that place. */
static bool is_regular_expression(const char *pattern)
{
    return starts_with(pattern, ".*") || strstr(pattern, "-.*") != NULL ||
           strstr(pattern, "_.*") != NULL;
}

#define SYNTAX_ADVICE                                                                              \
    "Regular expressions do not work; write * for any text, and [.] for a dot before it"

enum err mirror_selection_check_patterns(const char *const *patterns, int pattern_count,
                                         struct err_text *text)
{
    FOR_EACH(pattern, patterns, pattern_count) {
        if (!has_shell_syntax(*pattern) || is_regular_expression(*pattern)) {
            return ERR_FAIL(text, ERR_INVALID,
                            "topic %.200s: expected names or shell patterns, each as a word of its "
                            "own, as in orders 'shop.*'. " SYNTAX_ADVICE,
                            *pattern);
        }
    }
    return ERR_NONE;
}

/* Returns the pattern with `replacement` for each ".*". */
static const char *replace_dot_star(const char *pattern, const char *replacement,
                                    struct arena *arena)
{
    LOCAL_BYTES(text);
    for (const char *at = strstr(pattern, ".*"); at != NULL; at = strstr(pattern, ".*")) {
        bytes_printf(&text, "%.*s%s", (int)(at - pattern), pattern, replacement);
        pattern = at + strlen(".*");
    }
    bytes_printf(&text, "%s", pattern);
    return arena_strdup(arena, (const char *)text.data);
}

bool mirror_selection_is_ambiguous(const char *exclusion, const char *name, struct err_text *advice)
{
    LOCAL_ARENA(arena);
    const char *as_expression = replace_dot_star(exclusion, "*", &arena);
    if (fnmatch(exclusion, name, 0) == 0 || fnmatch(as_expression, name, 0) != 0) {
        return false;
    }
    err_set(advice,
            "--exclude %.80s would match it only as a regular expression; write '%.80s' to leave "
            "the topic out, or '%.80s' to copy it",
            exclusion, as_expression, replace_dot_star(exclusion, "[.]*", &arena));
    return true;
}

enum err mirror_selection_parse_exclusions(const char *list, struct arena *arena,
                                           struct mirror_patterns *out, struct err_text *text)
{
    *out = (struct mirror_patterns){0};
    for (char *rest = arena_strdup_or_null(arena, list); rest != NULL;) {
        /* No topic has a blank in its name. */
        char *pattern = strsep(&rest, ", \t\r\n");
        if (!has_shell_syntax(pattern) || is_regular_expression(pattern)) {
            return ERR_FAIL(text, ERR_INVALID,
                            "--exclude %.200s: expected topic names or shell patterns, separated "
                            "by commas, as in 'tmp,*.private'. " SYNTAX_ADVICE,
                            pattern);
        }
        if (pattern[0] != '\0') {
            *PUSH_ITEM(arena, *out) = pattern;
        }
    }
    return ERR_NONE;
}

/* Brokers keep their own state in topics that begin with two underscores, and vendors flag few of
 * theirs as internal. Such a topic is copied only if its exact name is given. */
bool mirror_selection_includes(const char *const *patterns, int pattern_count,
                               const struct mirror_patterns *exclusions, const char *name)
{
    bool is_excluded =
        ARRAY_ANY(pattern, exclusions->items, exclusions->count, fnmatch(*pattern, name, 0) == 0);
    if (is_excluded) {
        return false;
    }
    if (starts_with(name, "__") || starts_with(name, "_confluent") ||
        starts_with(name, "_redpanda")) {
        /* ksqlDB is an application, whose topics have the same prefix. */
        if (!starts_with(name, "_confluent-ksql-")) {
            return ARRAY_ANY(pattern, patterns, pattern_count, strcmp(*pattern, name) == 0);
        }
    }
    return pattern_count == 0 ||
           ARRAY_ANY(pattern, patterns, pattern_count, fnmatch(*pattern, name, 0) == 0);
}
