/* The rules for trusting a wall clock, and the times that env.h derives from them. */
#include "broker/env/trusted_clock.h"

#include "broker/env/env.h"

/* The trusted time follows small steps of the wall clock at 1 % of the elapsed time. Regular
 * corrections therefore never add up to a jump, but a quick series of steps does. */
enum { SLEW_DIVISOR = 100 };

bool clock_times_agree(int64_t a_ms, int64_t b_ms)
{
    return a_ms - b_ms <= CLOCK_TOLERANCE_MS && b_ms - a_ms <= CLOCK_TOLERANCE_MS;
}

int64_t clock_steady_ms(const struct env *env)
{
    return env->now_ms + env->suspended_ms;
}

struct trusted_clock trusted_clock_start(int64_t steady_ms, int64_t wall_ms,
                                         enum clock_state stored_state, int64_t stored_ms)
{
    /* A later time proves nothing, because the node may have been switched off for that long. */
    bool is_behind = wall_ms < stored_ms - CLOCK_TOLERANCE_MS;
    enum clock_state state = clock_is_in_doubt(stored_state) ? stored_state
                             : is_behind                     ? CLOCK_JUMPED
                                                             : CLOCK_STARTING;
    return (struct trusted_clock){.state = state,
                                  .trusted_offset_ms = stored_ms - steady_ms,
                                  .expected_offset_ms =
                                      (state == CLOCK_STARTING ? wall_ms : stored_ms) - steady_ms,
                                  .is_lagging = true,
                                  .wall_offset_ms = wall_ms - steady_ms};
}

/* How the reports relate to one clock. A witness is a node whose clock has not jumped. */
struct tally {
    int64_t offset_ms;
    size_t supporters;
    size_t witnesses_for;
    size_t witnesses_against;
};

static struct tally count_votes(const struct clock_report *reports, size_t count, int64_t offset_ms)
{
    struct tally tally = {.offset_ms = offset_ms};
    FOR_EACH(report, reports, count) {
        if (clock_times_agree(report->offset_ms, offset_ms)) {
            tally.supporters++;
            tally.witnesses_for += report->state != CLOCK_JUMPED;
        } else {
            tally.witnesses_against += report->state != CLOCK_JUMPED;
        }
    }
    return tally;
}

struct clock_comparison trusted_clock_compare(const struct clock_report *reports, size_t count,
                                              bool is_complete)
{
    struct tally witnessed = {0};
    struct tally largest = {0};
    for (size_t i = 0; i < count && largest.supporters < count; i++) {
        struct tally tally = count_votes(reports, count, reports[i].offset_ms);
        if (tally.witnesses_for > witnessed.witnesses_for ||
            (tally.witnesses_for == witnessed.witnesses_for &&
             tally.supporters > witnessed.supporters)) {
            witnessed = tally;
        }
        largest = tally.supporters > largest.supporters ? tally : largest;
    }
    if (witnessed.witnesses_for > 0 && witnessed.supporters > MAX(witnessed.witnesses_against, 1)) {
        return (struct clock_comparison){CLOCK_VOTE_MAJORITY, witnessed.offset_ms};
    }
    /* The clocks were stepped together. A silent node might be the one with the right time. */
    if (is_complete && largest.supporters == count && count > 1) {
        return (struct clock_comparison){CLOCK_VOTE_MAJORITY, largest.offset_ms};
    }
    return (struct clock_comparison){
        witnessed.witnesses_against > 0 ? CLOCK_VOTE_SPLIT : CLOCK_VOTE_NONE, 0};
}

static struct trusted_clock anchored(enum clock_state state, int64_t offset_ms)
{
    return (struct trusted_clock){
        .state = state, .trusted_offset_ms = offset_ms, .expected_offset_ms = offset_ms};
}

/* Judges a clock by what this node alone has observed. */
static struct trusted_clock observe(struct trusted_clock clock, const struct clock_facts *facts)
{
    if (clock.state == CLOCK_DISAGREES) {
        /* This clock counts as a witness, but only until it jumps. */
        bool has_jumped = !clock_times_agree(facts->wall_offset_ms, clock.wall_offset_ms);
        clock.state = has_jumped ? CLOCK_JUMPED : CLOCK_DISAGREES;
        return clock;
    }
    if (!clock_times_agree(facts->wall_offset_ms, clock.expected_offset_ms)) {
        clock.state = CLOCK_JUMPED;
        return clock;
    }
    if (clock.is_lagging) {
        clock.state = CLOCK_STARTING;
        return clock;
    }
    int64_t limit_ms = facts->elapsed_ms / SLEW_DIVISOR;
    int64_t step_ms = facts->wall_offset_ms - clock.trusted_offset_ms;
    return anchored(CLOCK_TRUSTED,
                    clock.trusted_offset_ms + MAX(-limit_ms, MIN(step_ms, limit_ms)));
}

/* Judges a clock by the other nodes and the operator. */
static struct trusted_clock consult(struct trusted_clock clock, const struct clock_facts *facts)
{
    if (facts->peers.vote == CLOCK_VOTE_MAJORITY) {
        if (clock_times_agree(facts->wall_offset_ms, facts->peers.offset_ms)) {
            return anchored(CLOCK_TRUSTED, facts->wall_offset_ms);
        }
        return anchored(clock.state == CLOCK_JUMPED ? CLOCK_JUMPED : CLOCK_DISAGREES,
                        facts->peers.offset_ms);
    }
    bool is_split = facts->peers.vote == CLOCK_VOTE_SPLIT;
    if (facts->is_confirmed || (clock.state == CLOCK_STARTING && facts->has_waited && !is_split)) {
        clock = anchored(CLOCK_TRUSTED, facts->wall_offset_ms);
    }
    if (is_split && clock.state != CLOCK_JUMPED) {
        clock.state = CLOCK_DISAGREES;
    }
    return clock;
}

struct trusted_clock trusted_clock_judge(struct trusted_clock clock,
                                         const struct clock_facts *facts)
{
    clock = consult(observe(clock, facts), facts);
    clock.has_majority = facts->peers.vote == CLOCK_VOTE_MAJORITY;
    clock.wall_offset_ms = facts->wall_offset_ms;
    return clock;
}

int64_t clock_trusted_ms(const struct env *env)
{
    const struct trusted_clock *clock = env->trusted_clock;
    if (clock == NULL) {
        return env->wall_ms;
    }
    /* The comparison catches a jump that has happened since the last decision. */
    int64_t trusted_ms = clock_steady_ms(env) + clock->trusted_offset_ms;
    bool is_trusted = clock->state == CLOCK_TRUSTED && clock_times_agree(env->wall_ms, trusted_ms);
    return is_trusted ? env->wall_ms : trusted_ms;
}

static bool has_majority(const struct env *env)
{
    return env->trusted_clock != NULL && env->trusted_clock->has_majority;
}

/* A jump may be the correction of a clock that was wrong when the node came to trust it. */
int64_t env_expiry_ms(const struct env *env)
{
    int64_t trusted_ms = clock_trusted_ms(env);
    return has_majority(env) ? trusted_ms : MIN(env->wall_ms, trusted_ms);
}

int64_t env_retention_start_ms(const struct env *env)
{
    return has_majority(env) ? env_timestamp_ms(env) : env_latest_ms(env);
}

int64_t env_timestamp_ms(const struct env *env)
{
    const struct trusted_clock *clock = env->trusted_clock;
    if (clock == NULL || !clock->is_lagging) {
        return clock_trusted_ms(env);
    }
    int64_t offset_ms = MAX(clock->trusted_offset_ms, clock->expected_offset_ms);
    return MAX(env->wall_ms, clock_steady_ms(env) + offset_ms);
}

int64_t env_latest_ms(const struct env *env)
{
    return MAX(env->wall_ms, env_timestamp_ms(env));
}

bool env_clock_is_unchecked(const struct env *env)
{
    return env->trusted_clock != NULL && env->trusted_clock->state == CLOCK_STARTING;
}
