/* Decides how well the words typed at the `:` prompt match a name. Case is ignored. */
#pragma once

#include "console/base/text_format.h"

enum { NAME_QUERY_MAX_WORDS = 8 }; /* A longer query matches only as a prefix. */

/* From best to worst. The last four apply to each word, in any order, and the worst word counts. */
enum name_match {
    NAME_MATCH_EXACT,
    NAME_MATCH_PREFIX,
    NAME_MATCH_WORD, /* It starts a word of the name. */
    NAME_MATCH_SUBSTRING,
    NAME_MATCH_HELP, /* It starts a word of the help text. */
    NAME_MATCH_NONE
};

struct name_query {
    const char *text;
    const char *words[NAME_QUERY_MAX_WORDS + 1];
    int count;
};

/* Splits `text` at its spaces. The result borrows `text` and memory of `arena`. */
struct name_query name_match_parse(struct arena *arena, const char *text);
enum name_match name_match_rank(const struct name_query *q, const char *name, const char *help);

struct model;

/* These write an ending for the error about an unknown name, such as "; did you mean orders?", or
 * "" if no name contains `typed` or is within two edits of it. */
char *name_match_suggest_topic(const struct model *m, const char *typed, char out[TEXT_MAX]);
char *name_match_suggest_group(const struct model *m, const char *typed, char out[TEXT_MAX]);
