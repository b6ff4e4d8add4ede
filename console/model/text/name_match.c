#include "console/model/text/name_match.h"

struct name_query name_match_parse(struct arena *arena, const char *text)
{
    struct name_query q = {.text = text + strspn(text, " ")};
    char *rest = NULL;
    for (char *word = strtok_r(arena_strdup(arena, text), " ", &rest);
         word != NULL && q.count <= NAME_QUERY_MAX_WORDS; word = strtok_r(NULL, " ", &rest)) {
        q.words[q.count++] = word;
    }
    return q;
}

static enum name_match find_word(const char *text, const char *word)
{
    enum name_match match = NAME_MATCH_NONE;
    for (const char *at = text; (at = strcasestr(at, word)) != NULL; at++) {
        if (at == text || !isalnum((unsigned char)at[-1])) {
            return NAME_MATCH_WORD;
        }
        match = NAME_MATCH_SUBSTRING;
        /* No word starts within this one, however often it repeats the match. */
        while (isalnum((unsigned char)at[0]) && isalnum((unsigned char)at[1])) {
            at++;
        }
    }
    return match;
}

enum name_match name_match_rank(const struct name_query *q, const char *name, const char *help)
{
    size_t size = strlen(q->text);
    if (strncasecmp(name, q->text, size) == 0) {
        return name[size] == '\0' ? NAME_MATCH_EXACT : NAME_MATCH_PREFIX;
    }
    enum name_match worst = q->count > NAME_QUERY_MAX_WORDS ? NAME_MATCH_NONE : NAME_MATCH_WORD;
    for (int i = 0; i < q->count && worst != NAME_MATCH_NONE; i++) {
        enum name_match match = find_word(name, q->words[i]);
        if (match == NAME_MATCH_NONE && find_word(help, q->words[i]) == NAME_MATCH_WORD) {
            match = NAME_MATCH_HELP;
        }
        worst = MAX(worst, match);
    }
    return worst;
}
