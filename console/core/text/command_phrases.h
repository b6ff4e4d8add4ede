/* Recognises a command in other tools' words and in any order, such as `kafka-topics.sh --list`,
 * `get topics` or `group seek`.
 *
 * A typed word consists of *terms*, which hyphens, dots or underscores separate. Case and a final
 * "s" are ignored. A phrase must account for every term of the leading words, so `topic
 * delete-config` is not taken for `topic delete`. The words after those are arguments, unless the
 * first of them reverses the phrase, as in `broker maintenance off`. */
#pragma once

#include "console/core/text/command.h"

/* The meaning of the words that turn a phrase into its opposite. */
#define COMMAND_REVERSAL "cancel"

struct command_synonym {
    const char *words;   /* Separated by spaces. */
    const char *meaning; /* The term that they also match, or "" if they are ignored. */
};

struct command_phrase {
    /* Terms in any order, separated by spaces. "a|b" is either term, and a final "?" makes it
     * optional. */
    const char *terms;
    /* Command lines, separated by "; ". Those that this build lacks are left out. */
    const char *commands;
};

/* Both lists end with a zeroed element. The name of each command is a phrase too. */
struct command_vocabulary {
    const struct command_synonym *words;
    const struct command_phrase *phrases;
};

struct phrase_match {
    int term_count;          /* The typed terms that the phrase accounts for, or 0 without one. */
    char commands[TEXT_MAX]; /* Each in quotes, joined by " or ". */
};

/* Finds the phrase that accounts for the most terms. */
struct phrase_match command_phrases_match(const struct grammar *g, enum command_where where,
                                          const char *const words[], int count);
/* Returns the noun that `word` stands for, as "nodes" does for "broker", or NULL. */
const char *command_phrases_find_noun(const struct grammar *g, const char *word);
/* Returns true if `word` has a term such as "cancel" or "off". */
bool command_phrases_has_reversal(const char *word);
