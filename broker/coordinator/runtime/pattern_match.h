/* Matches a client's regular expression against a list of names, on a worker thread.
 *
 * The caller adds only names that the client may see. Otherwise the duration of the match would
 * tell the client something about the others. A pattern that exceeds its CPU time is remembered for
 * its principal, and is then rejected without any work. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"
#include "common/base/logger_limit.h"

enum { PATTERN_FAILURES_MAX = 64, PATTERN_FAILURE_MS = 60000 };

/* The owner initializes this with pattern_matcher_of(). */
struct pattern_matcher {
    struct env *env;
    /* A match may use this much CPU time, and as much again for every 25,000 names. */
    int64_t cpu_max_us;
    struct logger_limit warning;
    struct {
        uint64_t key;
        int64_t until_ms;
    } failures[PATTERN_FAILURES_MAX];
};

struct pattern_matcher pattern_matcher_of(struct env *env);

struct pattern_name {
    struct wire_str text;
    bool matches;
};

struct pattern_match {
    struct wire_str pattern;
    struct pattern_name *names; /* In the order in which they were added. */
    size_t count;
    /* Empty on success. Otherwise it completes the sentence "The pattern ...". */
    char failure[256];
    /* Private. */
    size_t capacity;
    struct arena arena;
    struct regex *regex;
    size_t next;
    int64_t cpu_left_us;
    bool timed_out;
};

/* Returns NULL, or the reason why the call's principal may not use the pattern at present, in the
 * form of pattern_match.failure. */
const char *pattern_matcher_check(const struct pattern_matcher *matcher,
                                  const struct coordinator_call *call, struct wire_str pattern);
/* These copy the pattern and the name. */
struct pattern_match *pattern_match_new(struct wire_str pattern);
void pattern_match_add(struct pattern_match *match, struct wire_str name);
void pattern_match_free(struct pattern_match *match); /* Accepts NULL. */
/* Takes ownership of `match`, and frees it after `done`. That runs in a later turn, unless the call
 * is cancelled first. */
void pattern_match_start(struct pattern_matcher *matcher, struct coordinator_call *call,
                         struct pattern_match *match,
                         void (*done)(struct coordinator_call *call,
                                      const struct pattern_match *match));
