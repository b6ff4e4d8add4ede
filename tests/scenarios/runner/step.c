#include "tests/scenarios/runner/step.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/str.h"

void step_fail(const struct step *step, const char *format, ...)
{
    char message[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    fail_msg("%s: %s: %s", step->place, step->name, message);
    abort();
}

struct step step_parse(const char *place, const char *line, struct arena *arena)
{
    char *position = NULL;
    const char *name = strtok_r(arena_strdup(arena, line), " ", &position);
    struct step step = {.place = place, .name = name != NULL ? name : ""};
    for (char *word = NULL; (word = strtok_r(NULL, " ", &position)) != NULL;) {
        if (step.word_count + step.option_count == STEP_ARGUMENTS_MAX) {
            step_fail(&step, "a step can have at most %d arguments", STEP_ARGUMENTS_MAX);
        }
        if (word[0] == '#') {
            step_fail(&step, "a step has no comments; write prose above it");
        }
        char *equals = strchr(word, '=');
        if (equals == NULL) {
            step.words[step.word_count++] = word;
        } else {
            *equals = '\0';
            if (step_option(&step, word, NULL) != NULL) {
                step_fail(&step, "the option \"%s\" is repeated", word);
            }
            step.options[step.option_count++] =
                (struct step_option){.key = word, .value = equals + 1};
        }
    }
    return step;
}

void step_check_distinct_words(const struct step *step)
{
    for (int i = 0; i < step->word_count; i++) {
        for (int k = 0; k < i; k++) {
            if (strcmp(step->words[i], step->words[k]) == 0) {
                step_fail(step, "\"%s\" is repeated", step->words[i]);
            }
        }
    }
}

const char *step_option(struct step *step, const char *key, const char *fallback)
{
    for (int i = 0; i < step->option_count; i++) {
        if (strcmp(step->options[i].key, key) == 0) {
            step->options[i].is_used = true;
            return step->options[i].value;
        }
    }
    return fallback;
}

int step_choice(const struct step *step, const char *text, const char *const *choices)
{
    for (int i = 0; choices[i] != NULL; i++) {
        if (strcmp(text, choices[i]) == 0) {
            return i;
        }
    }
    step_fail(step, "\"%s\" is not allowed here; write a word such as \"%s\"", text, choices[0]);
}

int64_t step_number(const struct step *step, const char *text)
{
    int64_t number = 0;
    if (!str_parse_unsigned(text, INT32_MAX, &number)) {
        step_fail(step, "\"%s\" is not a number", text);
    }
    return number;
}

int64_t step_duration_ms(const struct step *step, const char *text)
{
    char *unit = NULL;
    long number = strtol(text, &unit, 10);
    if (unit == text || number < 0 || (strcmp(unit, "ms") != 0 && strcmp(unit, "s") != 0)) {
        step_fail(step, "\"%s\" is not a duration such as 50ms or 10s", text);
    }
    enum { HOUR_MS = 3600 * 1000 };
    int64_t unit_ms = strcmp(unit, "s") == 0 ? 1000 : 1;
    if (number > HOUR_MS / unit_ms) {
        step_fail(step, "\"%s\" is longer than an hour; lower a timeout in \"cluster\" instead",
                  text);
    }
    return number * unit_ms;
}

struct node_ids step_ids(const struct step *step, const char *text)
{
    struct node_ids ids = {.count = 0};
    if (strcmp(text, "none") == 0) {
        return ids;
    }
    char copy[64];
    snprintf(copy, sizeof copy, "%s", text);
    for (char *rest = copy; rest != NULL;) {
        if (ids.count == STEP_IDS_MAX) {
            step_fail(step, "\"%s\" has more than %d node ids", text, STEP_IDS_MAX);
        }
        ids.items[ids.count++] = (int32_t)step_number(step, strsep(&rest, ","));
    }
    return ids;
}

const struct step_option *step_next_setting(struct step *step, int *position)
{
    while (*position < step->option_count) {
        struct step_option *option = &step->options[(*position)++];
        if (strchr(option->key, '.') != NULL) {
            option->is_used = true;
            return option;
        }
    }
    return NULL;
}

void step_check_options(const struct step *step)
{
    for (int i = 0; i < step->option_count; i++) {
        if (!step->options[i].is_used) {
            step_fail(step, "the option \"%s\" does not apply; see tests/scenarios/README.md",
                      step->options[i].key);
        }
    }
}
