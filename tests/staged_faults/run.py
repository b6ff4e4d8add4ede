"""Stages faults on real nodes with real clients, and judges the console. scenarios.py lists the suites and scenarios.

    python3 -m tests.staged_faults.run usual --count 100 --jobs 24   # 100 seeds of a suite
    python3 -m tests.staged_faults.run stuck slow-link-in-a-crowd    # one seed of each scenario
    python3 -m tests.staged_faults.run --seeds 517 --verbose         # repeats a seed, but not its timing
    python3 -m tests.staged_faults.run healthy-patterns --minutes 60
    python3 -m tests.staged_faults.run stuck-in-a-crowd --interactive

A seed starts its own cluster, and takes one to five minutes. judge.py has the criteria. A starved cluster has faults of
its own, so run a seed that failed under load again alone. Sites with their own hosts need root, and incidents nftables.
"""

import argparse
import collections
import itertools
import logging
import multiprocessing.connection
import os
import random
import shutil
import signal
import sys
import time
import traceback
from pathlib import Path

from tests.staged_faults import sites
from tests.staged_faults.applications import Group, Topic, consumers_command
from tests.staged_faults.deployment import wait_until
from tests.staged_faults.faults.brokers import offsets_partition_of
from tests.staged_faults.judge import Judge
from tests.staged_faults.scenarios import SCENARIOS, combine, plan
from tests.staged_faults.screen import SIZES
from tests.staged_faults.stage import Missed, Stage
from tests.support import resources
from tests.support.downloads import confluent_kafka
from tests.support.programs import BARNABAS, BUILD

# The percentage of the seeds that may miss a criterion, in the suites `groups` and `usual` only.
TOLERATED = {'UNNAMED': 3, 'WRONG': 5, 'MISSED': 5, 'FORGOTTEN': 5, 'FAILED': 0}
# A lap of incidents proves too little unless it has each of these.
EXERCISES = 'incidents in which clients failed', 'restarts', 'restarts refused', 'advised changes that were applied'
SEED_TIMEOUT_S, MAX_LOAD_PER_CORE, IDLE_GROUPS = 1200, 5, 30
START_PAUSE_S, BUSY_PAUSE_S = 4, 44
FORK = multiprocessing.get_context('fork')
log = logging.getLogger(__name__)


class Report:
    def __init__(self):
        self.notes, self.counts, self.missed = [], collections.Counter(), set()

    def miss(self, criterion, reason, evidence='', key=None):
        """Records a miss once. `key` identifies a reason whose numbers change."""
        if (key or reason) not in self.missed:
            self.missed.add(key or reason)
            self.counts[criterion] = 1
            self.notes.append(f'{criterion}: {reason}')
            log.error('%s (load average %.0f)\n%s', self.notes[-1], os.getloadavg()[0], evidence)

    def require(self, condition, rule, evidence):
        if not condition:
            self.miss('FAILED', rule, evidence)


class Run:
    """One seed. The probes' `operator` judges it if the site has one, and otherwise `judge` watches the screen."""

    def __init__(self, seed, options):
        self.scenario, self.client, self.protocol = plan(seed)
        self.options, self.folder, self.random = options, options.output.absolute() / str(seed), random.Random(seed)
        self.scenarios, self.size = combine(self.scenario, self.random), self.random.choice(SIZES)
        self.report, self.operator, self.stages = Report(), None, []
        self.judge = Judge(self)
        if self.judge.is_strict:
            self.size = 200, 60  # No line may be left out.
        self.report.notes += [row.name for row in self.scenarios if row is not self.scenario]
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        handlers = logging.StreamHandler(), logging.FileHandler(self.folder / 'transcript')
        handlers[0].setLevel(logging.DEBUG if options.verbose else logging.WARNING)
        logging.basicConfig(level=logging.DEBUG, format=f'%(asctime)s seed {seed}: %(message)s', handlers=handlers)

    def prepare(self, scenario):
        """Starts what the faults of a scenario need while the cluster is healthy, and returns their stages."""
        stages = [Stage(self, self.random.choice(choices)) for choices in scenario.faults]
        self.report.notes += [stage.name for stage in stages if len(stages) > 1]
        if self.deployment.layout == 'small':
            sites.replicate_internal_topics(self.deployment)
        self.stages += stages
        return stages

    def add_bystanders(self, first):
        """Adds idle groups and a healthy one. They share the first group's topic unless a fault reaches it."""
        cluster = self.deployment
        is_shared = first and type(first.topic) is Topic and first.topic.nodes <= {1, *cluster.followers}
        topic = first.topic if is_shared and any(first.topic.rates) else Topic(cluster, [1], 3)
        self.judge.idle += cluster.add_idle_groups(topic.name, topic.partitions, IDLE_GROUPS)
        client = first.client if first and not first.restart_s else 'librdkafka'  # This needs no further JVM.
        options = {'isolation.level': 'read_uncommitted'}
        groups = (Group(cluster, topic, client, self.protocol, **options) for _ in itertools.count())
        # A slow disk may delay the commits of the first application.
        group = next(g for g in groups if not first or offsets_partition_of(g) != offsets_partition_of(first))
        self.judge.healthy.append(group.name)
        group.start(1).wait_healthy()
        return group

    def run(self):
        self.scenario.site(self)
        for scenario in self.scenarios:
            self.prepare(scenario)
        if not self.operator:
            bystander = self.add_bystanders(self.stages[0].group)
            self.report.notes.append('{}x{}'.format(*self.size))
            self.judge.open_console()
        log.info('THE FAULT BEGINS')
        self.judge.fault_at = time.monotonic()  # A healthy run sets this again before its control.
        findings = [stage.inject() for stage in self.stages]
        if not self.operator:
            self.judge.judge(findings)
        elif self.scenario.suite != 'healthy':
            self.operator.handle(findings)
        log.info('THE REPAIR BEGINS')
        for stage in reversed(self.stages):
            stage.repair()
        if self.operator:
            return self.operator.verify_repair()
        for stage in self.stages:
            if stage.group:
                wait_until('the group has skipped no record', lambda s=stage: s.group.skipped <= s.may_skip, 45)
        bystander.wait_healthy()
        assert not bystander.skipped, 'the healthy group skipped records'

    def interact(self):
        """Stages and ends the scenarios of this site on request, until the input ends."""
        self.scenario.site(self)
        rows, staged = {row.name: row for row in SCENARIOS if row.suite == self.scenario.suite}, {}
        prefix = ['nsenter', '--net', '--mount', '--target', os.getpid()] if self.deployment.network else []
        print(*prefix, BARNABAS, '-b', self.deployment.bootstrap, *self.deployment.console_options)
        print('Type "stage NAME" or "end NAME". The names are:', *rows, flush=True)
        for line in itertools.chain(['stage ' + self.scenario.name], sys.stdin):
            verb, _, name = line.strip().partition(' ')
            if verb == 'stage' and name in rows.keys() - staged.keys():
                staged[name] = self.prepare(rows[name])
                self.judge.incidents += [stage.inject() for stage in staged[name]]
            elif verb == 'end' and name in staged:
                for stage in reversed(staged.pop(name)):
                    self.judge.end(stage)
            else:
                print('That is not "stage NAME" for a scenario that is not staged, or "end NAME" for one that is.')
            print('staged:', ', '.join(staged) or 'nothing', flush=True)


def run_seed(seed, options, pipe):
    """Runs in a process of its own, because a site may change the namespaces. Sends the seed's counts."""
    run, began = Run(seed, options), time.monotonic()
    signal.alarm(SEED_TIMEOUT_S + 10 * options.slack + 60 * options.minutes * (run.scenario.suite == 'healthy'))
    with resources.scope():
        try:
            run.run()
        except (Exception, SystemExit) as error:  # noqa: BLE001
            reason = str(error).partition('\n')[0] or repr(error)
            run.report.miss('MISSED' if isinstance(error, Missed) else 'FAILED', reason, traceback.format_exc())
    counts, cpu_s = run.report.counts, round(sum(os.times()[:4]))
    verdict = ','.join(criterion for criterion in TOLERATED if counts[criterion]) or 'ok'
    row = f'seed {seed:4}  {verdict:9}  {run.scenario.name:30}  {run.client:10}  {run.protocol:8}'
    notes = '; '.join(map(str, run.report.notes))
    print(f'{row}  {time.monotonic() - began:3.0f} s, CPU {cpu_s:2} s  {notes}', flush=True)
    if verdict == 'ok' and not options.keep:
        shutil.rmtree(run.folder)
    pipe.send(counts + collections.Counter({'seeds': 1, 'ok': verdict == 'ok', 'CPU seconds': cpu_s}))


def run_seeds(options):
    """Yields (seed, counts). The starts are spread out, because starved clusters have outages that no seed staged."""
    waiting, running, started_at = list(options.seeds), {}, 0
    while waiting or running:
        pause_s = BUSY_PAUSE_S if os.getloadavg()[0] >= MAX_LOAD_PER_CORE * os.cpu_count() else START_PAUSE_S
        if waiting and len(running) < options.jobs and (not running or time.monotonic() > started_at + pause_s):
            seed, started_at, (reader, writer) = waiting.pop(0), time.monotonic(), FORK.Pipe(duplex=False)
            running[reader] = seed, FORK.Process(target=run_seed, args=(seed, options, writer), daemon=True)
            running[reader][1].start()
            writer.close()
        for reader in multiprocessing.connection.wait(running, 1):
            seed, worker = running.pop(reader)
            worker.join()
            try:
                yield seed, reader.recv()
            except EOFError:
                print(f'seed {seed:4}  FAILED     its process ended with the status {worker.exitcode}', flush=True)
                yield seed, collections.Counter(seeds=1, FAILED=1)


def summarize(results):
    """Prints the counts of each scenario and suite, and returns what has failed."""
    scenarios, suites = (collections.defaultdict(collections.Counter) for _ in range(2))
    columns, failures = ('seeds', 'ok', *TOLERATED), []
    for seed, counts in results:
        scenarios[plan(seed)[0].name].update(counts)
        suites[plan(seed)[0].suite].update(counts)
    for name, counts in *sorted(scenarios.items()), *suites.items():
        print(f'{name:30}', *(f'{counts[key]:3} {key.lower()}' for key in columns))
    for suite, counts in suites.items():
        print(f'{suite}:', ', '.join(f'{count} {key}' for key, count in sorted(counts.items()) if key not in columns))
        seeds = counts['seeds'] if suite in ('groups', 'usual') else 0
        failures += [f'{suite} {key}' for key, percent in TOLERATED.items() if counts[key] > seeds * percent // 100]
        if suite == 'incidents' and counts['seeds'] >= sum(row.suite == suite for row in SCENARIOS):
            failures += [f'no {key}' for key in EXERCISES if not counts[key]]
    return failures


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add, names = parser.add_argument, sorted({name for row in SCENARIOS for name in (row.suite, row.name)})
    add('names', nargs='*', choices=names, metavar='NAME', help='only the seeds of these suites and scenarios')
    add('--seed', type=int, default=0, help='the first seed')
    add('--count', type=int, help='the number of seeds (default: one for each selected scenario)')
    add('--seeds', type=int, nargs='+', help='exactly these seeds')
    add('--jobs', type=int, default=12, help='the most clusters that run at once; fewer on a busy machine')
    add('--slack', type=int, default=0, help='the seconds that are added to each deadline, for a busy machine')
    add('--minutes', type=int, default=60, help='the length of a healthy run')
    add('--output', type=Path, default=BUILD / 'staged-faults', help='the folder for the logs of failed seeds')
    add('--keep', action='store_true', help='also keep the logs of the seeds that pass')
    add('--verbose', action='store_true', help='print the transcripts')
    add('--interactive', action='store_true', help='keep the cluster of the first seed up, and stage faults on request')
    options = parser.parse_args()
    selected = [row for row in SCENARIOS if {row.suite, row.name} & set(options.names)]
    seeds = (seed for seed in itertools.count(options.seed) if not selected or plan(seed)[0] in selected)
    options.seeds = options.seeds or list(itertools.islice(seeds, options.count or len(selected) or 1))
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGALRM:  # A worker then stops its nodes and clients.
        signal.signal(number, lambda number, _: sys.exit('the run was ended by ' + signal.Signals(number).name))
    # These install and compile the clients while the network is still reachable.
    confluent_kafka.libversion()
    if any(plan(seed)[0].suite != 'incidents' for seed in options.seeds):
        consumers_command('java')
    if options.interactive:
        return Run(options.seeds[0], options).interact()
    random.Random(0).shuffle(options.seeds)  # The costly scenarios are adjacent.
    if failures := summarize(run_seeds(options)):
        return f'Failed: {", ".join(failures)}. The transcripts and logs are in {options.output}'


if __name__ == '__main__':
    sys.exit(main())
