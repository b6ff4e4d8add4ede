#include "console/core/text/name_match.h"

#include "common/base/config.h"
#include "console/core/snapshot/model.h"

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

static void suggest_if_nearer(const char *typed, const char *name, size_t *best_edits,
                              char out[TEXT_MAX])
{
    bool is_part = strcasestr(name, typed) != NULL;
    size_t edits = is_part ? strlen(name) - strlen(typed) : setting_name_distance(typed, name);
    if (edits < *best_edits && (is_part || edits <= MIN(strlen(typed) / 3, (size_t)2)) &&
        !str_equal(name, typed)) {
        *best_edits = edits;
        text_format(out, "; did you mean %s?", TEXT_SAFE(name));
    }
}

char *name_match_suggest_topic(const struct model *m, const char *typed, char out[TEXT_MAX])
{
    size_t edits = SIZE_MAX;
    if (strpbrk(typed, "*?[") != NULL) {
        return text_format(out, "; for a pattern, use `topic list`");
    }
    out[0] = '\0';
    FOR_EACH(t, m->topics, m->topic_count) {
        suggest_if_nearer(typed, t->name, &edits, out);
    }
    return out;
}

char *name_match_suggest_group(const struct model *m, const char *typed, char out[TEXT_MAX])
{
    size_t edits = SIZE_MAX;
    out[0] = '\0';
    FOR_EACH(g, m->groups, m->group_count) {
        suggest_if_nearer(typed, g->group, &edits, out);
    }
    return out;
}
