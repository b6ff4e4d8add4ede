/* A match is a series of short jobs, so that it shares the workers with other clients' jobs. */
#include "broker/coordinator/runtime/pattern_match.h"

#include "broker/env/client_job.h"
#include "common/regex/regex.h"

enum {
    CPU_MAX_US = 500000,
    NAMES_PER_CPU_MAX = 25000,
    JOB_US = 5000,
    /* Reading the CPU clock costs more than most matches do, so it is read after this time. */
    CHECK_US = 200,
    WARNING_INTERVAL_MS = 10000
};

static const char TOO_SLOW[] = "takes too long to match; simplify it";

struct pattern_matcher pattern_matcher_of(struct env *env)
{
    return (struct pattern_matcher){.env = env, .cpu_max_us = CPU_MAX_US};
}

static uint64_t failure_key(const struct coordinator_call *call, struct wire_str pattern)
{
    uint64_t parts[2] = {hash_bytes(call->principal, strlen(call->principal)),
                         hash_bytes(pattern.data, (size_t)pattern.size)};
    return hash_bytes(parts, sizeof parts);
}

const char *pattern_matcher_check(const struct pattern_matcher *matcher,
                                  const struct coordinator_call *call, struct wire_str pattern)
{
    uint64_t key = failure_key(call, pattern);
    size_t slot = key % PATTERN_FAILURES_MAX;
    bool failed = matcher->failures[slot].key == key &&
                  env_now_ms(matcher->env) < matcher->failures[slot].until_ms;
    return failed ? TOO_SLOW : NULL;
}

static void remember_failure(struct pattern_matcher *matcher, const struct coordinator_call *call,
                             const struct pattern_match *match)
{
    uint64_t key = failure_key(call, match->pattern);
    int64_t now_ms = env_now_ms(matcher->env);
    matcher->failures[key % PATTERN_FAILURES_MAX].key = key;
    matcher->failures[key % PATTERN_FAILURES_MAX].until_ms = now_ms + PATTERN_FAILURE_MS;
    if (logger_limit_is_first(&matcher->warning, now_ms, WARNING_INTERVAL_MS)) {
        env_warn(matcher->env,
                 "rejected a regular expression from %s at %s, because matching it against %zu "
                 "names takes too long; the client must simplify it",
                 call->principal, call->client_host, match->count);
    }
}

struct pattern_match *pattern_match_new(struct wire_str pattern)
{
    struct pattern_match *match = mem_zalloc(sizeof *match);
    match->pattern = (struct wire_str){wire_str_dup(&match->arena, pattern), pattern.size};
    return match;
}

void pattern_match_add(struct pattern_match *match, struct wire_str name)
{
    *MEM_PUSH(match->names, match->count, match->capacity) =
        (struct pattern_name){.text = {wire_str_dup(&match->arena, name), name.size}};
}

void pattern_match_free(struct pattern_match *match)
{
    if (match != NULL) {
        regex_free(match->regex);
        mem_free(match->names);
        arena_free(&match->arena);
        mem_free(match);
    }
}

struct match_job {
    struct client_job base;
    struct env *env;
    struct pattern_match *match; /* NULL once the next job has taken it over. */
    /* The worker does not use the remaining fields. */
    struct pattern_matcher *matcher;
    struct coordinator_call *call;
    void (*done)(struct coordinator_call *call, const struct pattern_match *match);
};

static bool is_finished(const struct pattern_match *match)
{
    return match->failure[0] != '\0' || match->next == match->count;
}

static void compile(struct pattern_match *match)
{
    char reason[200];
    match->regex =
        regex_compile(match->pattern.data, (size_t)match->pattern.size, reason, sizeof reason);
    if (match->regex == NULL) {
        snprintf(match->failure, sizeof match->failure, "is not a valid RE2 regular expression: %s",
                 reason);
    }
}

static void match_next_name(struct pattern_match *match)
{
    struct pattern_name *name = &match->names[match->next++];
    if (name->text.size > REGEX_TEXT_MAX_BYTES) {
        snprintf(match->failure, sizeof match->failure,
                 "cannot be matched against a name of more than %d bytes", REGEX_TEXT_MAX_BYTES);
    } else {
        name->matches = regex_matches(match->regex, name->text.data, (size_t)name->text.size);
    }
}

static void run_job(void *self)
{
    struct match_job *job = self;
    struct pattern_match *match = job->match;
    int64_t start_us = env_thread_cpu_us(job->env);
    int64_t used_us = 0;
    if (match->regex == NULL) {
        compile(match);
    }
    while (!is_finished(match) && used_us < JOB_US) {
        if (used_us >= match->cpu_left_us) {
            match->timed_out = true;
            snprintf(match->failure, sizeof match->failure, "%s", TOO_SLOW);
            return;
        }
        int64_t check_at_us = env_stopwatch_us(job->env) + CHECK_US;
        do {
            match_next_name(match);
        } while (!is_finished(match) && env_stopwatch_us(job->env) < check_at_us);
        used_us = env_thread_cpu_us(job->env) - start_us;
    }
    match->cpu_left_us -= used_us;
}

static void submit(const struct match_job *from);

static void finish_job(void *self)
{
    struct match_job *job = self;
    if (!is_finished(job->match)) {
        submit(job);
        job->match = NULL;
        return;
    }
    if (job->match->timed_out) {
        remember_failure(job->matcher, job->call, job->match);
    }
    job->done(job->call, job->match);
}

static void release_job(void *self)
{
    pattern_match_free(((struct match_job *)self)->match);
}

static void submit(const struct match_job *from)
{
    static const struct client_job_ops ops = {"a regular expression", run_job, finish_job,
                                              release_job};
    struct match_job *job = client_job_new(sizeof *job, &ops);
    job->env = from->matcher->env;
    job->match = from->match;
    job->matcher = from->matcher;
    job->call = from->call;
    job->done = from->done;
    coordinator_call_submit_job(job->call, job->env, &job->base);
}

void pattern_match_start(struct pattern_matcher *matcher, struct coordinator_call *call,
                         struct pattern_match *match,
                         void (*done)(struct coordinator_call *call,
                                      const struct pattern_match *match))
{
    match->cpu_left_us =
        matcher->cpu_max_us + matcher->cpu_max_us * (int64_t)match->count / NAMES_PER_CPU_MAX;
    submit(&(struct match_job){.match = match, .matcher = matcher, .call = call, .done = done});
}
