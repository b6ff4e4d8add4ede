/* The simulator's command line: runs one simulation per seed and reports invariant violations. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/pipelining.h"
#include "tests/sim/faults/handover.h"
#include "tests/sim/simulation.h"
#include "tests/sim/faults/scripts.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#endif

struct arguments {
    uint64_t seed;
    uint64_t count;
    uint64_t max_events;
    uint64_t servers;
    const struct script *script;
    bool quorum;
    bool disk_loss;
    bool unsynced;
    bool verbose;
    bool twice;
    bool transactions;
    bool share_groups;
    bool tiering;
    bool mirrors;
    bool healing;
    bool handovers;
    bool evacuations;
    bool shared_entries;
    bool dir_moves;
    bool undelete;
    bool disaster;
    bool revert;
    bool copy;
    bool full_disks;
    bool full_follower;
    bool link_faults;
    bool hung_disk;
    bool producer_expiry;
    bool growth;
    bool group_resets;
    bool old_disks;
    bool epoch_jumps;
    bool clock_jumps;
    bool missing_disks;
    bool damage;
    bool end_at_loss;
    bool stop;
    bool phases;
    bool exemptions;
    /* If nonzero, inject only cluster-wide power failures, at least this many. */
    uint64_t blackouts;
    uint64_t acked; /* With --blackouts, the minimum number of acknowledged records. */
};

static char abort_message[64];

/* Prints the current seed when an assertion or sanitizer aborts the process. */
static void print_abort_message(void)
{
    ssize_t written = write(STDERR_FILENO, abort_message, strlen(abort_message));
    (void)written;
}

static volatile sig_atomic_t interrupted;

static void on_interrupt(int signum)
{
    (void)signum;
    interrupted = 1;
}

static void on_abort(int signum)
{
    (void)signum;
    print_abort_message();
}

static void print_line(void *ctx, const char *line)
{
    (void)ctx;
    puts(line);
}

static int usage(void)
{
    fputs("usage: sim [OPTION...]\n"
          "  --seed N       first seed (default 1)\n"
          "  --count N      number of seeds (default 1)\n"
          "  --verbose      print every event\n"
          "  --events N     stop each run after N events and skip the final checks\n"
          "  --twice        run each seed twice to check determinism\n"
          "  --servers N    cluster size (default: random): 1, 3 or 5 combined nodes, or\n"
          "                 brokers+controllers: 2 (1+1), 4 (3+1), 6 (3+3), 8 (5+3)\n"
          "  --quorum       run 3 or 5 controllers only, and fail newly elected leaders\n"
          "  --phases       print fault counts by cluster phase, and fail if a possible\n"
          "                 combination is missing (needs thousands of seeds)\n"
          "  --blackouts N  inject only cluster-wide power failures, and stop after N\n"
          "  --acked N      with --blackouts, also require N acknowledged records\n"
          "  --transactions run transactions with every seed (default: every third)\n"
          "  --share-groups run a share group with every seed (default: 3 of every 13)\n"
          "  --tiering      use tiered storage with every seed (default: 4 of every 17)\n"
          "  --mirrors      run mirrors with every seed (default: 10 of every 47)\n"
          "  --healing      provoke self-healing in 4 to 6 brokers; excludes --servers\n"
          "                 (default: 4 of every 23 seeds)\n"
          "  --handovers    aim most faults at handovers (default: some, in half of the clusters)\n"
          "  --shared-entries  let consoles compete for shared changes (default: 1 of every 11 "
          "seeds)\n"
          "  --evacuations  evacuate brokers and return their leaders (default: 6 of every 43 "
          "seeds)\n"
          "  --disaster     destroy the cluster, and restore it from the object store\n"
          "                 (default: 3 of every 29 seeds)\n"
          "  --revert       revert all nodes to snapshots, while the object store keeps its "
          "contents\n"
          "  --copy         start a copy of the cluster beside it, with the same object store\n"
          "  --full-disks   fill all disks during an outage of the object store\n"
          "                 (default: each in a further cluster with every 41st seed)\n"
          "  --disk-loss    wipe disks often (default: rarely, with about half of the seeds)\n"
          "  --unsynced     do not sync every write (default: every 19th seed)\n"
          "  --dir-moves    move replicas between log directories (default: every fifth seed)\n"
          "  --undelete     delete and undelete topics (default: 5 of every 31 seeds)\n"
          "  --full-follower fill one disk, and inject no other fault\n"
          "  --link-faults  break links between brokers, with default timeouts and no other fault\n"
          "  --growth       add brokers to a cluster that has no replication settings\n"
          "  --hung-disk    hang or slow disks, and inject no other fault\n"
          "  --producer-expiry  let producers expire while servers restart and replicas move\n"
          "                 (default: in a further cluster with every 41st seed)\n"
          "  --group-resets reset the offsets of a running group\n"
          "                 (default: in a further cluster with 4 of every 41 seeds)\n"
          "  --old-disks    restore old copies of brokers' disks (default: every seventh seed)\n"
          "  --damage       damage batches (default: about half of the seeds)\n"
          "  --end-at-loss  end a run at its first excused loss, and check what recovers without\n"
          "                 an operator (default: only after a loss in __remote_log_metadata)\n"
          "  --clock-jumps  make every third fault a jump of a wall clock\n"
          "  --missing-disks  boot servers without their disks (default: 7 of every 37 seeds)\n"
          "  --epoch-jumps  raise the quorum's epoch (default: every 11th seed of --quorum)\n"
          "  --script NAME  inject one sequence of faults/scripts.c in place of random faults\n"
          "  --stop         stop at the first failing seed\n"
          "  --exemptions   print every exemption of the checkers, with its count and reason\n",
          stderr);
    return 2;
}

static bool parse_number(const char *text, uint64_t *out)
{
    char *end = NULL;
    *out = text != NULL ? strtoull(text, &end, 10) : 0;
    return text != NULL && end != text && *end == '\0';
}

/* Returns the field of an option that takes no value, or NULL. */
static bool *find_flag(struct arguments *a, const char *option)
{
    const struct {
        const char *option;
        bool *field;
    } flags[] = {
        {"--verbose", &a->verbose},
        {"--disk-loss", &a->disk_loss},
        {"--unsynced", &a->unsynced},
        {"--quorum", &a->quorum},
        {"--twice", &a->twice},
        {"--dir-moves", &a->dir_moves},
        {"--undelete", &a->undelete},
        {"--link-faults", &a->link_faults},
        {"--full-follower", &a->full_follower},
        {"--hung-disk", &a->hung_disk},
        {"--producer-expiry", &a->producer_expiry},
        {"--group-resets", &a->group_resets},
        {"--growth", &a->growth},
        {"--transactions", &a->transactions},
        {"--damage", &a->damage},
        {"--end-at-loss", &a->end_at_loss},
        {"--clock-jumps", &a->clock_jumps},
        {"--missing-disks", &a->missing_disks},
        {"--epoch-jumps", &a->epoch_jumps},
        {"--share-groups", &a->share_groups},
        {"--tiering", &a->tiering},
        {"--mirrors", &a->mirrors},
        {"--healing", &a->healing},
        {"--handovers", &a->handovers},
        {"--shared-entries", &a->shared_entries},
        {"--evacuations", &a->evacuations},
        {"--old-disks", &a->old_disks},
        {"--disaster", &a->disaster},
        {"--revert", &a->revert},
        {"--copy", &a->copy},
        {"--full-disks", &a->full_disks},
        {"--stop", &a->stop},
        {"--phases", &a->phases},
        {"--exemptions", &a->exemptions},
    };
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        if (strcmp(option, flags[i].option) == 0) {
            return flags[i].field;
        }
    }
    return NULL;
}

static bool parse(int argc, char **argv, struct arguments *a)
{
    *a = (struct arguments){.seed = 1, .count = 1};
    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : NULL;
        uint64_t *number = NULL;
        bool *flag = find_flag(a, argv[i]);
        if (flag != NULL) {
            *flag = true;
            continue;
        }
        if (strcmp(argv[i], "--script") == 0 && value != NULL && script_find(value) != NULL) {
            a->script = script_find(argv[++i]);
            a->servers = (uint64_t)a->script->servers;
            continue;
        }
        number = strcmp(argv[i], "--seed") == 0        ? &a->seed
                 : strcmp(argv[i], "--count") == 0     ? &a->count
                 : strcmp(argv[i], "--events") == 0    ? &a->max_events
                 : strcmp(argv[i], "--servers") == 0   ? &a->servers
                 : strcmp(argv[i], "--blackouts") == 0 ? &a->blackouts
                 : strcmp(argv[i], "--acked") == 0     ? &a->acked
                                                       : NULL;
        if (number == NULL || !parse_number(value, number)) {
            return false;
        }
        i++;
    }
    if (a->healing && (a->servers > 0 || a->quorum || a->blackouts > 0 || a->full_follower ||
                       a->link_faults || a->hung_disk)) {
        return false;
    }
    if (a->disaster && (a->healing || a->mirrors || a->quorum || a->blackouts > 0 ||
                        a->full_follower || a->link_faults || a->hung_disk)) {
        return false;
    }
    if (a->revert + a->copy + a->full_disks > 1) {
        return false;
    }
    bool valid_quorum_size = a->servers == 0 || a->servers == 3 || a->servers == 5;
    return a->servers <= 8 && a->servers != 7 && (!a->quorum || valid_quorum_size);
}

static void print_tiering(const struct tiering_stats *t)
{
    printf("; %" PRIu64 " runs with tiered storage: %" PRIu64 " segments copied, %" PRIu64
           " deleted, %" PRIu64 " diverged, %" PRIu64 " unfinished copies deleted, %" PRIu64
           " uploads aborted, %" PRIu64 " downloads, %" PRIu64 " followers rebuilt, %" PRIu64
           " store faults with %" PRIu64 " errors, %" PRIu64 " late requests, %" PRIu64
           " objects damaged, %" PRIu64 " reported as lost",
           t->runs, t->copied, t->deleted, t->diverged, t->abandoned, t->aborted_uploads,
           t->downloads, t->rebuilt_followers, t->store_faults, t->store_errors, t->late_requests,
           t->damaged_objects, t->restored_objects);
    printf("; restore points: %" PRIu64 " records, %" PRIu64 " deleted from their log, %" PRIu64
           " lost by it, %" PRIu64 " purges, %" PRIu64 " restores",
           t->reported_records, t->replaced_records, t->lost_records, t->purges,
           t->earlier_restores);
    printf("; %" PRIu64 " reverts with %" PRIu64 " lost topics and losses in %" PRIu64
           " partitions; %" PRIu64 " disks full after an outage of the store, %" PRIu64
           " times all",
           t->reverts, t->reverted_topics, t->reverted_partitions, t->full_disks, t->full_clusters);
    printf("; %" PRIu64 " copies of a cluster: %" PRIu64 " reported a lost lease, %" PRIu64
           " stored objects after a fork; %" PRIu64 " claims after a revert",
           t->copies, t->refused_copies, t->forked_copies, t->claims);
}

static const char *const healing_stat_names[] = {
#define X(name, text) text,
    HEALING_STAT_TABLE(X)
#undef X
};

static const char *const disaster_stat_names[] = {
#define X(name, text) text,
    DISASTER_STAT_TABLE(X)
#undef X
};

/* Returns false if a situation of the self-healing scenario never occurred. */
static bool report_healing_coverage(const struct run_stats *t)
{
    bool is_covered = true;
    for (int i = 0; t->healing[HEALING_STAT_RUNS] > 0 && i < HEALING_STATS; i++) {
        if (t->healing[i] == 0) {
            printf("self-healing situation not covered: %s\n", healing_stat_names[i]);
            is_covered = false;
        }
    }
    return is_covered;
}

static void print_summary(const struct run_stats *t, uint64_t failures)
{
    printf("%" PRIu64 " seeds, %" PRIu64 " failed, %" PRIu64
           " ended before the final checks (%.1f %%), %" PRIu64 " with an excused loss, %" PRIu64
           " with irreparable damage undone by the simulator; ",
           t->seeds, failures, t->early_seeds,
           100.0 * (double)t->early_seeds / (double)MAX(t->seeds, 1), t->excused_seeds,
           t->undone_seeds);
    printf("%llu multi-node runs, %llu quorum elections, %llu partition "
           "leaders, %llu metadata snapshots, %llu fetched snapshots, %llu preferred elections, "
           "%llu unclean elections by the operator, %llu reassignments, %llu voter changes of "
           "%llu requested; %llu events, %llu server starts, %llu records acknowledged, %llu "
           "reads, %llu reads from followers, %llu timestamp lookups, %llu full rereads, %llu "
           "commits, %llu rebalances, %llu topics, %llu damaged batches repaired; faults:",
           (unsigned long long)t->clusters, (unsigned long long)t->elections,
           (unsigned long long)t->leader_changes, (unsigned long long)t->snapshots,
           (unsigned long long)t->fetched_snapshots, (unsigned long long)t->preferred,
           (unsigned long long)t->unclean, (unsigned long long)t->reassignments,
           (unsigned long long)t->voter_changes, (unsigned long long)t->voter_requests,
           (unsigned long long)t->events, (unsigned long long)t->starts,
           (unsigned long long)t->acked, (unsigned long long)t->reads,
           (unsigned long long)t->follower_reads, (unsigned long long)t->offsets_by_time,
           (unsigned long long)t->audits, (unsigned long long)t->commits,
           (unsigned long long)t->rebalances, (unsigned long long)t->topics,
           (unsigned long long)t->flips_found);
    printf(" reported-losses %llu", (unsigned long long)t->reported_losses);
    printf(" metadata-damage %llu", (unsigned long long)t->metadata_damage);
    for (int i = 0; i < FAULTS; i++) {
        printf(" %s %llu", fault_name((enum fault)i), (unsigned long long)t->faults[i]);
    }
    printf("; %llu restored copies", (unsigned long long)t->old_disks);
    printf("; %llu elections with an unavoidable loss", (unsigned long long)t->lossy_elections);
    printf("; %llu log directory moves", (unsigned long long)t->dir_moves);
    printf("; %llu boots without a disk, %llu quorums of empty controllers",
           (unsigned long long)t->boots_without_disk, (unsigned long long)t->false_quorums);
    printf("; %llu undeletes", (unsigned long long)t->undeletes);
    printf("; %" PRIu64 " group resets", t->group_resets);
    printf("; %llu confirmed purges", (unsigned long long)t->confirmed_purges);
    printf("; %llu deliveries to share groups, %llu acknowledged",
           (unsigned long long)t->share_deliveries, (unsigned long long)t->share_acks);
    printf("; with pipelined responses in flight: %" PRIu64 " leader changes, %" PRIu64
           " truncations, %" PRIu64 " power failures, %" PRIu64 " full windows",
           t->pipelining.leader_changes, t->pipelining.truncations, t->pipelining.power_failures,
           t->pipelining.full_windows);
    printf("; mirrors: %" PRIu64 " appends, %" PRIu64 " commits, %" PRIu64
           " refused for an own offset, %" PRIu64 " promoted topics written",
           t->mirrored_appends, t->mirrored_commits, t->protected_offsets, t->written_promotions);
    printf(", %" PRIu64 " start offsets, %" PRIu64 " refused for a moved group, %" PRIu64 " silent",
           t->mirrored_start_offsets, t->protected_start_offsets, t->silent_mirrors);
    handover_print_counts();
    print_tiering(&t->tiering);
    printf("; disasters:");
    for (int i = 0; i < DISASTER_STATS; i++) {
        printf(" %s %" PRIu64, disaster_stat_names[i], t->disasters[i]);
    }
    printf("; self-healing:");
    for (int i = 0; i < HEALING_STATS; i++) {
        printf(" %s %" PRIu64, healing_stat_names[i], t->healing[i]);
    }
    printf("; %llu transactions, %llu acknowledged as committed, %llu fenced producers\n",
           (unsigned long long)t->txns, (unsigned long long)t->txn_commits,
           (unsigned long long)t->txn_fenced);
}

/* Returns false if an invariant was violated or two runs of the seed differ. */
static bool run_seed(const struct arguments *a, uint64_t seed, struct run_stats *stats)
{
    struct simulation_result result;
    struct simulation_options options = {
        .seed = seed, .max_events = a->max_events, .servers = a->servers, .quorum = a->quorum};
    options.script = a->script;
    options.blackouts = a->blackouts > 0;
    options.sink = a->verbose ? print_line : NULL;
    options.transactions = a->transactions;
    options.share_groups = a->share_groups;
    options.tiering = a->tiering;
    options.mirrors = a->mirrors;
    options.healing = a->healing;
    options.handovers = a->handovers;
    options.shared_entries = a->shared_entries;
    options.evacuations = a->evacuations;
    options.damage = a->damage;
    options.end_at_loss = a->end_at_loss;
    options.disaster = a->disaster;
    options.scenario =
        a->revert ? SCENARIO_REVERT : (a->full_disks ? SCENARIO_FULL_DISKS : SCENARIO_NONE);
    options.scenario = a->copy ? SCENARIO_COPY : options.scenario;
    options.clock_jumps = a->clock_jumps;
    options.epoch_jumps = a->epoch_jumps;
    options.missing_disks = a->missing_disks;
    options.old_disks = a->old_disks;
    options.disk_loss = a->disk_loss;
    options.unsynced = a->unsynced;
    options.dir_moves = a->dir_moves;
    options.undelete = a->undelete;
    options.full_follower = a->full_follower;
    options.link_faults = a->link_faults;
    options.hung_disk = a->hung_disk;
    options.group_resets = a->group_resets;
    options.growth = a->growth;
    options.producer_expiry = a->producer_expiry;
    snprintf(abort_message, sizeof abort_message, "seed %llu FAILED: the simulator aborted\n",
             (unsigned long long)seed);
    simulation_run(&options, stats, &result);
    if (result.failed) {
        printf("seed %llu FAILED %s [%s]\n", (unsigned long long)seed, result.why, result.checker);
    } else if (result.has_ended_early) {
        printf("seed %llu ended before the final checks\n", (unsigned long long)seed);
    }
    if (a->twice) {
        struct simulation_result again;
        /* Allocate some memory so that the second run gets different heap addresses. Its events
         * must still be identical. */
        void *shift = malloc(100000 + seed % 1000);
        simulation_run(&options, stats, &again);
        free(shift);
        if (again.hash != result.hash || again.events != result.events) {
            printf("seed %llu FAILED two runs differ: %llu events and hash %016llx, %llu events "
                   "and hash %016llx\n",
                   (unsigned long long)seed, (unsigned long long)result.events,
                   (unsigned long long)result.hash, (unsigned long long)again.events,
                   (unsigned long long)again.hash);
            return false;
        }
    }
    if (a->count == 1) {
        printf("seed %llu: %llu events, hash %016llx\n", (unsigned long long)seed,
               (unsigned long long)result.events, (unsigned long long)result.hash);
    }
    fflush(stdout);
    return !result.failed;
}

int main(int argc, char **argv)
{
    struct arguments a;
    struct run_stats stats = {0};
    uint64_t failures = 0;
    if (!parse(argc, argv, &a)) {
        return usage();
    }
    signal(SIGABRT, on_abort);
    signal(SIGINT, on_interrupt); /* Ctrl-C finishes the current seed and prints the summary. */
#ifdef __SANITIZE_ADDRESS__
    __sanitizer_set_death_callback(print_abort_message);
#endif
    bool enough = false;
    for (uint64_t i = 0; i < a.count && !enough && !interrupted && !(a.stop && failures > 0); i++) {
        failures += !run_seed(&a, a.seed + i, &stats);
        enough = a.blackouts > 0 && stats.faults[FAULT_BLACKOUT] >= a.blackouts &&
                 stats.acked >= a.acked;
    }
    abort_message[0] = '\0';
    if (a.exemptions) {
        exemptions_print_table();
    } else {
        exemptions_print_counts();
    }
    print_summary(&stats, failures);
    bool met = !a.phases || (phase_report(&stats) && report_healing_coverage(&stats) &&
                             pipelining_report_coverage(&stats.pipelining));
    met &= !a.phases || handover_report_coverage();
    return failures > 0 || !met || (a.blackouts > 0 && !enough) ? 1 : 0;
}
