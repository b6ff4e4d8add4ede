"""Stages one cause of lag for each seed, compares the console's diagnosis with it, and follows the advice."""
import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import json
import multiprocessing
import os
import random
import re
import shlex
import signal
import sys
import threading
import time
import traceback

from tests.lagging_groups.deployment import (CLIENTS, HARMLESS, PROTOCOLS, Deployment, Group, Topic, consumers_command, diagnosis_of,
                                             group_problems, wait_until)
from tests.lagging_groups.faults import FAULTS, Missed
from tests.support import resources
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster

CHECK_INTERVAL_S = 5
IDLE_OBSERVED_S = 40  # Longer than the console waits before it reports members that left.
Output = collections.namedtuple('Output', 'at document')  # `at` is the monotonic time at which the command ended.
Result = collections.namedtuple('Result', 'seed outcome line transcript')


def plan(seed):
    """Returns (cause, client, protocol). Seeds 1 to 12 have every cause, and any 48 consecutive seeds every combination."""
    lap, index = divmod(seed - 1, len(FAULTS))
    clients = list(itertools.product(CLIENTS, PROTOCOLS))
    return list(FAULTS)[index], *clients[(lap + index) % len(clients)]


def commands_of(cause):
    return [shlex.split(command)[1:] for command in cause['commands'] or []]


class Run:
    def __init__(self, seed, deadline_s):
        self.cause, self.client, self.protocol = plan(seed)
        self.random, self.deadline_s, self.began = random.Random(seed), deadline_s, time.monotonic()
        self.transcript, self.notes, self.checks, self.descriptions = [], [], [], []
        self.poison = None  # The (partition, offset) of the only record that may be skipped.
        self.found = None  # The cause in `cluster check` whose advice is followed.

    def log(self, line):
        self.transcript.append('%6.1f  %s' % (time.monotonic() - self.began, line))

    def choose(self, *variants):
        self.notes.append(self.random.choice(variants))
        return self.notes[-1]

    def start(self, members=None, partitions_each=None, rate=None, nodes=1, **options):
        """Returns a group that has been healthy for a while; the deadline runs from then. A second node has one of its partitions."""
        members, rate = members or self.random.randint(1, 3), rate or self.random.randint(2, 10)
        leaders = [1] * members * (partitions_each or self.random.randint(1, 3))
        leaders[self.random.randrange(len(leaders))] = nodes
        self.log('%d members, %d partitions with %.1f records/s each' % (members, len(leaders), rate))
        self.deployment = deployment = Deployment(self.random, self.log, Cluster(
            nodes, *KAFKA_TIMEOUTS, 'offsets.topic.num.partitions=2', 'offsets.topic.replication.factor=1',
            'transaction.state.log.num.partitions=1', controllers=1), 1)
        deployment.start_nodes(nodes)
        topic = Topic(deployment, leaders, rate=0)  # A JVM that starts slowly would otherwise find a backlog.
        self.idle = deployment.add_idle_groups(topic.name, topic.partitions, 30)
        # The healthy group must be safe from an outage and from an open transaction.
        self.healthy = Group(deployment, topic if nodes == 1 else Topic(deployment, [1], rate), self.client, self.protocol,
                             **{'isolation.level': 'read_uncommitted'}).start(1)
        self.group = Group(deployment, topic, self.client, self.protocol, **options).start(members)
        self.healthy.wait_healthy()
        self.group.wait_healthy()
        topic.rates = [rate] * len(leaders)
        time.sleep(self.random.uniform(11, 16))
        self.fault_at = time.monotonic()
        self.log('THE FAULT BEGINS in group ' + self.group.name)
        return self.group

    def check(self):
        began = time.monotonic()
        check = self.deployment.read_json('cluster', 'check')
        self.log('cluster check from %.0f to %.0f s after the fault: %s; true lags %s%s' % (
            began - self.fault_at, time.monotonic() - self.fault_at, check['verdict'], self.group.lags(),
            ''.join('\n          [{0}] {description} | {symptoms} | {remedy}'.format(diagnosis_of(c) or c['key'], **c) for c in check['causes'])))
        self.checks.append(Output(time.monotonic(), check))

    def describe(self):
        group, = self.deployment.read_json('group', 'describe', self.group.name)
        self.log('group describe: ' + json.dumps({key: group.get(key) for key in ('state', 'progress', 'lag', 'eta_ms', 'diagnosis')}))
        self.descriptions.append(Output(time.monotonic(), group))
        return group

    @contextlib.contextmanager
    def observing(self):
        """A check may observe for 15 s, so the checks overlap. Otherwise their phase would decide whether the deadline is met."""
        ending, futures = threading.Event(), []

        def submit():
            while not ending.wait(CHECK_INTERVAL_S):
                futures.append(pool.submit(self.check))
                if self.cause in HARMLESS:
                    futures.append(pool.submit(self.describe))
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            submitter = pool.submit(submit)
            try:
                yield
            finally:
                ending.set()
                submitter.result()
        for future in futures:
            future.result()

    def estimates(self):
        return [(at, group['eta_ms'] / 1000) for at, group in self.descriptions if diagnosis_of(group) == 'catching up' and group['eta_ms']]

    def findings(self):
        """Returns (time, cause in the check) for each output that is right."""
        if self.cause == 'catching up':
            return [(at, None) for at, _ in self.estimates()]
        if self.cause == 'idle':
            return [(at, cause) for at, check in self.checks for cause in check['causes']
                    if at > self.fault_at + IDLE_OBSERVED_S and re.search(r'\b%d\b.*idle' % len(self.idle), cause['description'])]
        named = [(at, [cause for cause in check['causes'] if cause['group']]) for at, check in self.checks]
        return [(at, first) for at, causes in named for first in causes[:1]
                if (first['group'], diagnosis_of(first)) == (self.group.name, self.cause)]

    def judge_checks(self):
        for _, check in self.checks:
            for cause in check['causes']:
                assert cause['group'] not in self.idle, 'an idle group is named: ' + cause['description']
                for words in commands_of(cause):
                    assert words[:2] != ['group', 'reset'] and (words[:2] != ['group', 'skip'] or words[-1] == 'OFFSET'), \
                        'a wrong skip is advised: ' + cause['remedy']
            for cause in group_problems(check):
                assert cause['group'] == self.group.name and self.cause not in HARMLESS, 'a false alarm: ' + cause['description']
                if diagnosis_of(cause) != self.cause and (note := 'also called "%s"' % diagnosis_of(cause)) not in self.notes:
                    self.notes.append(note)

    def await_diagnosis(self, fields):
        end = self.fault_at + self.deadline_s
        with self.observing():
            while not self.findings() and time.monotonic() < end:
                time.sleep(0.5)
            described = self.describe().get('diagnosis') or {}
        self.judge_checks()
        if not self.findings():
            raise Missed('the cause was not named')
        at, self.found = self.findings()[0]
        self.notes.append('named after %.0f s' % (at - self.fault_at))
        if at > end:
            raise Missed('the cause was named too late')
        for key, expected in dict(cause=self.cause, **fields).items():
            if described.get(key) != expected:
                raise Missed('group describe has the %s %r instead of %r' % (key, described.get(key), expected))

    def advised(self, prefix):
        return [words for words in commands_of(self.found) if ' '.join(words).startswith(prefix)]

    def execute(self, *words):
        done = self.deployment.run_console('--timeout', '30', *words)
        self.log('barnabas %s\n%s%s' % (shlex.join(words), done.stdout[:2000], done.stderr))
        assert done.returncode == 0, 'barnabas %s exited with %d' % (shlex.join(words), done.returncode)
        return done.stdout

    def follow(self, prefix, confirm=None):
        """Runs the advised command that starts with `prefix`, and returns its output."""
        assert self.advised(prefix), 'the advice has no command "%s": %s' % (prefix, self.found['remedy'])
        words = self.advised(prefix)[0]
        return self.execute(*words, *['--confirm', confirm] if confirm and '--confirm' not in words else [])

    def expect_words(self, pattern):
        match = re.search(pattern, self.found['remedy'])
        assert match, 'the advice does not say "%s": %s' % (pattern, self.found['remedy'])
        return match

    def expect_recovery(self):
        ends = list(self.group.topic.produced)
        wait_until('the group processes new records of every partition', lambda: all(map(int.__gt__, self.group.positions, ends)))
        self.group.wait_healthy()

    def expect_falling_lag(self):
        wait_until('every member has its partitions', self.group.is_balanced)
        target = sum(self.group.lags()) - 2 * sum(self.group.topic.rates)  # The margin exceeds the effect of batching.
        wait_until('the lag falls', lambda: sum(self.group.lags()) < target or self.group.is_caught_up())

    def run(self):
        fault = FAULTS[self.cause](self)
        self.await_diagnosis(next(fault))
        next(fault, None)
        self.judge_checks()
        assert self.group.skipped == {self.poison} - {None}, 'skipped records: %s' % sorted(self.group.skipped)[:10]
        self.healthy.wait_healthy()
        assert not self.healthy.skipped, 'the healthy group skipped records'


def run_seed(task):
    seed, deadline_s = task
    run, outcome, cpu_s = Run(seed, deadline_s), 'ok', sum(os.times()[:4])
    with resources.scope():
        try:
            run.run()
        except Exception as error:
            outcome = 'MISSED' if isinstance(error, Missed) else 'FAILED'
            run.notes.append(str(error).partition('\n')[0] or repr(error))
            run.log('load average %.0f\n%s' % (os.getloadavg()[0], traceback.format_exc()))
    line = 'seed %3d  %-6s  %-21s  %-10s  %-8s  %3.0f s, CPU %4.1f s  %s' % (
        seed, outcome, *plan(seed), time.monotonic() - run.began, sum(os.times()[:4]) - cpu_s, '; '.join(run.notes))
    return Result(seed, outcome, line, run.transcript)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('seeds', type=int, nargs='*', help='these seeds, instead of --seed and --count')
    parser.add_argument('--seed', type=int, default=1, help='the first seed')
    parser.add_argument('--count', type=int, default=100)
    parser.add_argument('--cause', action='append', choices=FAULTS, help='only the seeds with this cause; may be repeated')
    parser.add_argument('--jobs', type=int, default=12)
    parser.add_argument('--deadline', type=int, default=60, help='the seconds within which the cause must be named')
    parser.add_argument('--verbose', action='store_true', help='also print the transcripts of the seeds that pass')
    options = parser.parse_args()
    seeds = [seed for seed in options.seeds or range(options.seed, options.seed + options.count) if plan(seed)[0] in (options.cause or FAULTS)]
    for client in CLIENTS:
        consumers_command(client)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The workers inherit this, and then stop their nodes and clients.
    tally = collections.defaultdict(collections.Counter)
    with multiprocessing.get_context('fork').Pool(min(options.jobs, len(seeds))) as pool:
        for result in pool.imap_unordered(run_seed, [(seed, options.deadline) for seed in seeds]):
            tally[plan(result.seed)[0]][result.outcome] += 1
            print(result.line, *result.transcript if options.verbose or result.outcome != 'ok' else [], sep='\n', flush=True)
        pool.close()
        pool.join()
    total = sum(tally.values(), collections.Counter())
    for name, counts in *sorted(tally.items()), ('total', total):
        print('%-21s  %3d ok, %d missed, %d failed' % (name, counts['ok'], counts['MISSED'], counts['FAILED']))
    return total['FAILED'] > 0 or total['MISSED'] > len(seeds) // 20


if __name__ == '__main__':
    sys.exit(main())
