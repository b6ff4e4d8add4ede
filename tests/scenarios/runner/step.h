/* One step of a scenario, such as "produce a b broker=1 acks=1". It has a name, plain words, and
 * options of the form KEY=VALUE. An option whose key contains a dot is a broker or topic setting.
 *
 * Every function fails the test, with the file and line of the step, on a missing or malformed
 * argument. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"

enum { STEP_ARGUMENTS_MAX = 24, STEP_IDS_MAX = 8 };

struct step_option {
    const char *key;
    const char *value;
    bool is_used;
};

struct step {
    const char *place; /* FILE:LINE */
    const char *name;
    const char *words[STEP_ARGUMENTS_MAX];
    int word_count;
    struct step_option options[STEP_ARGUMENTS_MAX];
    int option_count;
};

struct node_ids {
    int32_t items[STEP_IDS_MAX];
    int32_t count;
};

/* The step's strings are allocated from `arena`. */
struct step step_parse(const char *place, const char *line, struct arena *arena);
_Noreturn void step_fail(const struct step *step, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Returns the option's value, or `fallback`, which may be NULL. */
const char *step_option(struct step *step, const char *key, const char *fallback);
/* Returns the index in `choices`, which ends with NULL, of `text`. */
int step_choice(const struct step *step, const char *text, const char *const *choices);
int64_t step_number(const struct step *step, const char *text);
/* Parses a duration such as "50ms" or "10s". */
int64_t step_duration_ms(const struct step *step, const char *text);
/* Parses a list such as "1,2,3", or "none". */
struct node_ids step_ids(const struct step *step, const char *text);
/* Returns the next setting at or after *position, which it advances, or NULL. */
const struct step_option *step_next_setting(struct step *step, int *position);
/* Fails if a word is repeated, as in "cut 1 1". */
void step_check_distinct_words(const struct step *step);
/* Fails if no call has asked for one of the options, so that a misspelled one is not ignored. */
void step_check_options(const struct step *step);
