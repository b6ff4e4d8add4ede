/* The rules for trusting a wall clock, and the times that env.h derives from them.
 *
 * A period of one day that counted from the start of the process would never end on a cluster
 * that is restarted every night. A long period therefore counts from a stored time. The expiry
 * time counts a downtime of up to an hour at once, and a longer one only after the nodes have
 * run for clock.trust.delay.ms, which gives absent peers and clients that long to return.
 *
 * These periods continue after a restart, a failover or a coordinator's load:
 * - The retention of records, offsets, transactional ids, tokens, held topics, set-aside data
 *   and restore points, log.cleaner.replica.timeout.ms and transaction timeouts count from a
 *   Unix time that is stored with the data. Producers expire by the log's append times.
 * - segment.ms of an idle log, and the retention of segments with missing or future timestamps,
 *   count from the file's modification time. delete.retention.ms counts from the batch's delete
 *   horizon. A copy of the file begins these again once.
 * - self.healing.rebuild.delay.ms and clock.trust.delay.ms count running time, which is saved in
 *   steps. A broker with a failed directory gets the whole rebuild delay after its own restart,
 *   because its disk may have been replaced.
 *
 * These begin again:
 * - Sessions, follower lag, and the waits for other replicas in a recovery, a repair or an
 *   unclean election, because nobody could reach the new process earlier.
 * - Periods of at most an hour, such as the intervals of expiry checks and metadata snapshots.
 *   Those must not be set above the time between restarts.
 * - The wait of a segment that is dated far ahead, or whose node's wall clock is far ahead of
 *   the trusted time. It expires only when one run of the broker has seen it unchanged for
 *   retention.ms. */
#include "broker/env/trusted_clock.h"

#include "broker/env/env.h"

/* The trusted time follows small steps of the wall clock at 1 % of the elapsed time. Regular
 * corrections therefore never add up to a jump, but a quick series of steps does. */
enum { SLEW_DIVISOR = 100 };

/* A node that has never had a trusted time counts from 0, and stores that. */
#define KNOWN_TIME_MIN_MS (INT64_C(365) * 86400000)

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
    return (struct trusted_clock){
        .proven = {.is_known = stored_ms >= KNOWN_TIME_MIN_MS, .offset_ms = stored_ms - steady_ms},
        .state = state,
        .trusted_offset_ms = stored_ms - steady_ms,
        .expected_offset_ms = (state == CLOCK_STARTING ? wall_ms : stored_ms) - steady_ms,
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

static struct clock_comparison find_majority(const struct clock_report *reports, size_t count)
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
        return (struct clock_comparison){.vote = CLOCK_VOTE_MAJORITY,
                                         .offset_ms = witnessed.offset_ms};
    }
    /* The clocks were stepped together. If that was wrong, the proven time protects the data. */
    if (count > 0 && largest.supporters == count && largest.witnesses_for == 0) {
        return (struct clock_comparison){.vote = CLOCK_VOTE_MAJORITY,
                                         .offset_ms = largest.offset_ms};
    }
    return (struct clock_comparison){.vote = witnessed.witnesses_against > 0 ? CLOCK_VOTE_SPLIT
                                                                             : CLOCK_VOTE_NONE};
}

struct clock_comparison trusted_clock_compare(const struct clock_report *reports, size_t count)
{
    struct clock_comparison comparison = find_majority(reports, count);
    FOR_EACH(report, reports, count) {
        if (report->has_proven &&
            (!comparison.has_proven || report->proven_offset_ms > comparison.proven_offset_ms)) {
            comparison.has_proven = true;
            comparison.proven_offset_ms = report->proven_offset_ms;
        }
    }
    return comparison;
}

static int64_t slew(int64_t offset_ms, int64_t target_ms, int64_t elapsed_ms)
{
    int64_t limit_ms = elapsed_ms / SLEW_DIVISOR;
    return offset_ms + MAX(-limit_ms, MIN(target_ms - offset_ms, limit_ms));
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
    return anchored(CLOCK_TRUSTED,
                    slew(clock.trusted_offset_ms, facts->wall_offset_ms, facts->elapsed_ms));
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

/* Returns the time that needs no wait. All values are offsets. */
static int64_t find_proven_offset(const struct trusted_clock *before, int64_t trusted_ms,
                                  const struct clock_facts *facts)
{
    const struct proven_clock *proven = &before->proven;
    const struct clock_comparison *peers = &facts->peers;
    if (facts->is_confirmed && clock_times_agree(trusted_ms, facts->wall_offset_ms)) {
        return trusted_ms;
    }
    if (!proven->is_known) { /* A new node shares the others' wait, also after a leap back. */
        /* A time that no node has proven must not be later than this node's own clock. */
        bool is_ahead = trusted_ms > facts->wall_offset_ms + CLOCK_TOLERANCE_MS;
        int64_t own_ms = is_ahead ? facts->wall_offset_ms : trusted_ms;
        return peers->has_proven ? peers->proven_offset_ms : own_ms;
    }
    int64_t peers_ms = MIN(peers->proven_offset_ms, trusted_ms);
    int64_t offset_ms = proven->offset_ms;
    int64_t downtime_ms = trusted_ms - offset_ms - proven->pending_ms;
    if (before->is_lagging && downtime_ms > 0 && downtime_ms <= CLOCK_SHORT_DOWNTIME_MS) {
        offset_ms += downtime_ms;
    }
    return peers->has_proven && peers_ms > offset_ms + CLOCK_TOLERANCE_MS ? peers_ms : offset_ms;
}

/* A further leap waits until the pending one is accepted, so a node that is stopped every night
 * still makes progress. */
static struct proven_clock prove(const struct trusted_clock *before, int64_t trusted_ms,
                                 const struct clock_facts *facts)
{
    struct proven_clock proven = before->proven;
    /* Nodes whose clocks have all leapt back, say from 2027 to 2022, report no proven time, but
     * still stamp data with 2027. A new node whose own clock says 2027 must not prove 2022, or its
     * data would expire once their clocks are corrected. It waits for a peer's proven time. */
    if (!proven.is_known && !facts->peers.has_proven &&
        trusted_ms < facts->wall_offset_ms - CLOCK_TOLERANCE_MS) {
        return proven;
    }
    proven.offset_ms = find_proven_offset(before, trusted_ms, facts);
    proven.is_known = true;
    int64_t leap_ms = trusted_ms - proven.offset_ms;
    if (clock_times_agree(trusted_ms, proven.offset_ms)) {
        return (struct proven_clock){
            .is_known = true, .offset_ms = slew(proven.offset_ms, trusted_ms, facts->elapsed_ms)};
    }
    proven.has_jump |= (!before->is_lagging || before->state == CLOCK_JUMPED) &&
                       !clock_times_agree(trusted_ms, before->trusted_offset_ms);
    if (proven.pending_ms == 0 || (proven.pending_ms > 0) != (leap_ms > 0)) {
        proven.pending_ms = leap_ms;
        proven.lasted_ms = 0;
    } else {
        proven.pending_ms =
            leap_ms > 0 ? MIN(proven.pending_ms, leap_ms) : MAX(proven.pending_ms, leap_ms);
        proven.lasted_ms += facts->elapsed_ms;
    }
    if (proven.lasted_ms >= facts->delay_ms) {
        proven.offset_ms += proven.pending_ms;
        proven.pending_ms = proven.lasted_ms = 0;
    }
    return proven;
}

struct trusted_clock trusted_clock_judge(struct trusted_clock clock,
                                         const struct clock_facts *facts)
{
    struct trusted_clock before = clock;
    clock = consult(observe(clock, facts), facts);
    clock.lag = before.lag;
    clock.has_majority = facts->peers.vote == CLOCK_VOTE_MAJORITY;
    clock.wall_offset_ms = facts->wall_offset_ms;
    bool has_time = clock.state == CLOCK_TRUSTED || clock.has_majority || facts->is_confirmed ||
                    (before.is_lagging && !clock.is_lagging);
    clock.proven = has_time ? prove(&before, clock.trusted_offset_ms, facts) : before.proven;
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

int64_t clock_unproven_ms(const struct env *env)
{
    const struct trusted_clock *clock = env->trusted_clock;
    if (clock == NULL || !clock->proven.is_known ||
        clock_times_agree(clock->trusted_offset_ms, clock->proven.offset_ms)) {
        return 0;
    }
    return clock->trusted_offset_ms - clock->proven.offset_ms;
}

static bool has_majority(const struct env *env)
{
    return env->trusted_clock != NULL && env->trusted_clock->has_majority;
}

/* A jump may be the correction of a clock that was wrong when the node came to trust it. */
int64_t env_expiry_ms(const struct env *env)
{
    int64_t trusted_ms = clock_trusted_ms(env) - MAX(clock_unproven_ms(env), 0);
    return has_majority(env) ? trusted_ms : MIN(env->wall_ms, trusted_ms);
}

int64_t env_retention_start_ms(const struct env *env)
{
    bool ignores_wall_clock = has_majority(env) && env->trusted_clock->proven.is_known;
    int64_t time_ms = ignores_wall_clock ? env_timestamp_ms(env) : env_latest_ms(env);
    return MAX(time_ms, clock_trusted_ms(env) - clock_unproven_ms(env));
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
    return MAX(MAX(env->wall_ms, env_timestamp_ms(env)),
               clock_trusted_ms(env) - clock_unproven_ms(env));
}

struct wall_clock_lag clock_measure_lag(const struct env *env)
{
    struct wall_clock_lag lag = env->trusted_clock->lag;
    int64_t now_ms = env_retention_start_ms(env);
    if (now_ms - env->wall_ms > CLOCK_TOLERANCE_MS) {
        return (struct wall_clock_lag){now_ms, MAX(lag.max_ms, now_ms - env->wall_ms)};
    }
    /* A time in the future was wrong itself, and would delay retention until then. */
    bool is_in_future =
        env->trusted_clock->state == CLOCK_TRUSTED && lag.until_ms > now_ms + CLOCK_TOLERANCE_MS;
    lag.until_ms = is_in_future ? now_ms : lag.until_ms;
    return lag;
}

/* Suppose that the wall clock was five years behind until 1 March 2027. A file of February 2022 may
 * then be from February 2027. A file of 2025 is from 1 March 2027 at the latest. */
int64_t clock_file_time_ms(const struct env *env, int64_t modified_ms)
{
    int64_t time_ms = modified_ms + MAX(env_retention_start_ms(env) - env->wall_ms, 0);
    const struct trusted_clock *clock = env->trusted_clock;
    return clock != NULL ? MAX(time_ms, MIN(modified_ms + clock->lag.max_ms, clock->lag.until_ms))
                         : time_ms;
}

bool env_clock_is_unchecked(const struct env *env)
{
    return env->trusted_clock != NULL && env->trusted_clock->state == CLOCK_STARTING;
}
