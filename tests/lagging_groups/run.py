"""Stages one or two faults for each seed, judges the first screen of an open console, presses `*`, and follows the advice.

    python3 -m tests.lagging_groups.run --count 100 --jobs 12    # in tests/long.sh groups

Each seed stages one scenario beside 30 idle groups and a healthy one, and takes one to four minutes. Any 33
consecutive seeds have every scenario, and any 132 every combination with a client and a protocol. On a busy machine,
--slack extends the deadlines. The criteria are:

- UNNAMED: the screen did not name a failing application within two minutes after its usual pause, or dropped it
  again.
- WRONG: the first incident was not a staged cause, a harm was not below its cause, or an unrelated application was
  shown as a harm.
- MISSED: no `cluster check` gave a group the right diagnosis, or an estimate of the time left was off by more than a
  third.
- FAILED: an idle or healthy group was named, `*` did harm or did not fix a fault that has a safe remedy, or the
  advice failed. This is never tolerated.

The idle groups never had members, retention deletes nothing, and no fault affects the controller.
"""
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
import signal
import sys
import threading
import time
import traceback

from tests.lagging_groups import cluster_faults, faults, framework_faults, remedies
from tests.lagging_groups.cluster_faults import offsets_partition_of
from tests.lagging_groups.deployment import (CLIENTS, PROTOCOLS, Deployment, Group, Topic, consumers_command, diagnosis_of, group_problems,
                                             slow_disk_library, wait_until)
from tests.lagging_groups.screen import SIZES, Console
from tests.lagging_groups.stage import Missed, Stage, commands_of
from tests.support import resources
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster

SCREEN_DEADLINE_S, CHECK_DEADLINE_S = 120, 60
KEPT_S = 40  # The screen must keep naming an application for this long. It is also longer than the wait before `members left`.
STEADY_S = 10  # The incidents must be right in all samples of this period.
SCREEN_INTERVAL_S, CHECK_INTERVAL_S = 2, 5
IDLE_GROUPS = 30
# The percentage of the seeds that may miss each criterion. The docstring describes them.
TOLERATED = {'UNNAMED': 3, 'WRONG': 5, 'MISSED': 5, 'FAILED': 0}
# Node 1 is the controller, and leads the internal topics. The other nodes start only for a fault of the cluster.
SETTINGS = (*KAFKA_TIMEOUTS, 'auto.leader.rebalance.enable=false', 'offsets.topic.replication.factor=1',
            'offsets.topic.num.partitions=%d' % cluster_faults.OFFSETS_PARTITIONS,
            'transaction.state.log.num.partitions=1', 'transaction.state.log.replication.factor=1',
            'share.coordinator.state.topic.num.partitions=1', 'share.coordinator.state.topic.replication.factor=1')

# A single `cluster check` must name these within CHECK_DEADLINE_S.
TIMED_FAULTS = (faults.awaits_member, faults.keeps_rebalancing, faults.write_refused, faults.members_left, faults.idle, faults.stuck,
                faults.slow_member, faults.hot_partition, faults.too_few_consumers, faults.open_transaction,
                cluster_faults.partition_unavailable, faults.catching_up)
OTHER_FAULTS = (faults.crash_loop, faults.crash_loop_of_several, faults.periodic_job_missed, framework_faults.share_workers_died,
                framework_faults.share_discards, framework_faults.share_locks_expire, framework_faults.share_too_slow,
                framework_faults.streams_stopped, framework_faults.streams_stuck, framework_faults.streams_crash_loop,
                framework_faults.streams_restoring, cluster_faults.slow_disk_with_harms, cluster_faults.slow_leader,
                cluster_faults.hanging_transaction, cluster_faults.leaders_not_preferred, cluster_faults.leftover_throttle,
                faults.crash_loop_without_commit)
APPLICATION_FAULTS = (faults.crash_loop, faults.crash_loop_of_several, faults.slow_member, faults.too_few_consumers, faults.members_left,
                      framework_faults.share_discards, framework_faults.share_too_slow)
# A scenario has one fault from each list. The application starts before the other nodes, so that it has no partition on them.
SCENARIOS = {**{fault.__name__.replace('_', ' '): [[fault]] for fault in TIMED_FAULTS + OTHER_FAULTS},
             'beside a slow disk': [APPLICATION_FAULTS, [cluster_faults.slow_leader]],
             'beside a stopped broker': [APPLICATION_FAULTS, [cluster_faults.stopped_broker]],
             'beside an outage': [APPLICATION_FAULTS, [cluster_faults.partition_unavailable]],
             'two applications': [APPLICATION_FAULTS, APPLICATION_FAULTS]}

Output = collections.namedtuple('Output', 'at document')  # `at` is the monotonic time at which the command ended.
Result = collections.namedtuple('Result', 'seed misses line transcript')


def plan(seed):
    """Returns (scenario, client, protocol). One lap of consecutive seeds has every scenario, and four laps every combination."""
    lap, index = divmod(seed - 1, len(SCENARIOS))
    clients = list(itertools.product(CLIENTS, PROTOCOLS))
    return list(SCENARIOS)[index], *clients[(lap + index) % len(clients)]


class Run:
    def __init__(self, seed, slack_s):
        self.scenario, self.client, self.protocol = plan(seed)
        self.random, self.slack_s, self.began = random.Random(seed), slack_s, time.monotonic()
        self.faults = [self.random.choice(choices) for choices in SCENARIOS[self.scenario]]
        self.size = self.random.choice(SIZES)
        self.is_timed = len(self.faults) == 1 and self.faults[0] in TIMED_FAULTS
        self.transcript, self.checks, self.descriptions, self.screens = [], [], [], []
        self.notes = ['%dx%d' % self.size, *(fault.__name__ for fault in self.faults if len(self.faults) > 1)]
        self.misses = set()
        self.incidents = []  # The Finding of each fault.

    def log(self, line):
        self.transcript.append('%6.1f  %s' % (time.monotonic() - self.began, line))

    def miss(self, criterion, reason):
        self.misses.add(criterion)
        self.notes.append('%s: %s' % (criterion, reason))

    @property
    def findings(self):
        return [finding for incident in self.incidents for finding in (incident, *incident.harms)]

    @property
    def failing(self):
        return [finding for finding in self.findings if finding.is_failing_application]

    def deadline_of(self, finding):
        return self.fault_at + finding.usual_pause_s + SCREEN_DEADLINE_S + self.slack_s

    def deploy(self):
        cluster = Cluster(len(cluster_faults.NODES), *SETTINGS, controllers=1)
        last = cluster.brokers[-1]
        last.preload, last.environment = [slow_disk_library()], dict(SLOW_DISK=last.root + '/disk-delay-ms')
        self.deployment = deployment = Deployment(self.random, self.log, cluster, 1)
        self.console = Console(deployment, *self.size)
        self.stages = [Stage(self, self.client, self.protocol) for _ in self.faults]
        generators = [fault(stage) for fault, stage in zip(self.faults, self.stages)]
        for generator in generators:
            next(generator)
        if last.is_running():
            cluster_faults.replicate_internal_topics(deployment)
        self.add_bystanders(self.stages[0].group)
        time.sleep(self.random.uniform(11, 16))
        return generators

    def add_bystanders(self, first):
        """Adds idle groups and a healthy one. They share the topic of the first application, unless a fault of the cluster reaches it."""
        topic = first.topic if first and first.topic.nodes == {1} and any(first.topic.rates) else Topic(self.deployment, [1], 3)
        self.idle = self.deployment.add_idle_groups(topic.name, topic.partitions, IDLE_GROUPS)
        client = first.client if first and not first.restart_s else 'librdkafka'  # This needs no further JVM.
        candidates = (Group(self.deployment, topic, client, self.protocol, **{'isolation.level': 'read_uncommitted'}) for _ in itertools.count())
        # A slow disk may delay the commits of the first application.
        self.healthy = next(group for group in candidates if not first or offsets_partition_of(group) != offsets_partition_of(first))
        self.healthy.start(1).wait_healthy()

    def check(self):
        began = time.monotonic()
        check = self.deployment.read_json('cluster', 'check', *['--applications'] if len(self.faults) > 1 else [])
        self.log('cluster check from %.0f to %.0f s after the fault: %s%s' % (
            began - self.fault_at, time.monotonic() - self.fault_at, check['verdict'],
            ''.join('\n          [%s] %s | %s | %s | caused by %s | action %s' % (
                diagnosis_of(cause) or cause['key'], *map(cause.get, ('description', 'symptoms', 'remedy', 'caused_by', 'action')))
                for cause in check['causes'] if diagnosis_of(cause) != 'idle' or self.scenario == 'idle')))
        self.checks.append(Output(time.monotonic(), check))

    def describe(self, name):
        group, = self.deployment.read_json('group', 'describe', name)
        self.log('group describe: ' + json.dumps({key: group.get(key) for key in ('state', 'progress', 'lag', 'eta_ms', 'diagnosis')}))
        self.descriptions.append(Output(time.monotonic(), group))
        return group

    def look(self):
        screen = self.console.look()
        if not self.screens or screen.outline != self.screens[-1].outline:
            self.log('the screen %.0f s after the fault, with the true lags %s: %s' % (
                screen.at - self.fault_at, [stage.group.lags() for stage in self.stages if stage.group], screen))
        self.screens.append(screen)

    @contextlib.contextmanager
    def observing(self):
        """A check may observe for 15 s, so timed checks overlap. Otherwise their phase would decide whether the deadline is met."""
        ending, futures = threading.Event(), []

        def submit():
            while not ending.wait(CHECK_INTERVAL_S if self.is_timed else 3 * CHECK_INTERVAL_S):
                futures.append(pool.submit(self.check))
                if self.is_timed and not self.failing:
                    futures.append(pool.submit(self.describe, self.stages[0].group.name))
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

    def reports_of(self, finding):
        """Returns (time, cause in the check) for each output of a command that gives a group the right diagnosis."""
        if finding.diagnoses == ('catching up',):
            may_lack_time = (self.client, self.protocol) == ('java', 'consumer')  # Its commits are a varying part of a batch ahead.
            return [(at, None) for at, group in self.descriptions if diagnosis_of(group) == 'catching up' and (group['eta_ms'] or may_lack_time)]
        if finding.diagnoses == ('idle',):
            return [(at, cause) for at, check in self.checks for cause in check['causes']
                    if at > self.fault_at + KEPT_S and re.search(r'\b%d\b.*idle' % len(self.idle), cause['description'])]
        return [(at, cause) for at, check in self.checks for cause in check['causes']
                if cause['group'] == finding.group.name and (diagnosis_of(cause) in finding.diagnoses or not finding.diagnoses)]

    def named_at(self, finding):
        return next((screen.at for screen in self.screens if screen.lines_about(finding.group.name)), None)

    def wrong_incident(self, screen):
        """Returns what is wrong with the causes on a screen and with their harms, or None."""
        expected = [incident for incident in self.incidents if incident.pattern]
        if expected and not any(line.says(incident.pattern) for line in screen.incidents[:1] for incident in expected):
            return 'the first incident is not "%s"' % '" or "'.join(incident.pattern for incident in expected)
        for incident in expected:
            cause = next((line for line in screen.incidents if line.says(incident.pattern)), None)
            if not cause:
                return '"%s" is no incident of its own' % incident.pattern
            for harm in incident.harms:
                lines = [line for line in screen.lines if line is not cause and line.says(harm.pattern)]
                if any(line.cause is not cause for line in lines) or not (lines or screen.omits_lines):
                    return '"%s" is not below its cause' % harm.pattern
        return None

    def wrong_incidents(self):
        return [reason for screen in self.screens if screen.at > self.screens[-1].at - STEADY_S and (reason := self.wrong_incident(screen))]

    def has_seen_enough(self):
        now = time.monotonic()
        for finding in self.failing:
            named_at = self.named_at(finding)
            if now < (named_at + KEPT_S + SCREEN_INTERVAL_S if named_at else self.deadline_of(finding)):
                return False
        if now > max(map(self.deadline_of, self.findings)):
            return True
        is_reported = all(self.reports_of(finding) for finding in self.findings if finding.group)
        return now > self.fault_at + KEPT_S and is_reported and not self.wrong_incidents()

    def judge_names(self):
        for finding in self.failing:
            name, named_at = finding.group.name, self.named_at(finding)
            if not named_at:
                self.miss('UNNAMED', name + ' was never named')
                continue
            self.notes.append('on the screen after %.0f s' % (named_at - self.fault_at))
            later = [screen for screen in self.screens if screen.at >= named_at]
            if named_at > self.deadline_of(finding):
                self.miss('UNNAMED', name + ' was named too late')
            elif gaps := [screen for screen in later if not screen.lines_about(name)]:
                self.miss('UNNAMED', '%d of %d later samples lack %s' % (len(gaps), len(later), name))
            elif quiet := [screen for screen in later if not screen.reports_applications]:
                self.miss('UNNAMED', 'the headline was "%s" in %d samples' % (quiet[0].headline, len(quiet)))
        others = {*self.idle, self.healthy.name, *(finding.group.name for finding in self.findings if finding.group and finding not in self.failing)}
        for screen in self.screens:
            if wrong := [line.text for name in others for line in screen.lines_about(name)]:
                return self.miss('FAILED', 'a false alarm on the screen: ' + wrong[0])
            if screen.reports_applications and not self.failing:
                return self.miss('FAILED', 'a false alarm in the headline: ' + screen.headline)

    def judge_incidents(self):
        if reasons := self.wrong_incidents():
            return self.miss('WRONG', reasons[-1])
        for incident in self.incidents:
            if incident.group and any(line.cause for screen in self.screens for line in screen.lines_about(incident.group.name)):
                return self.miss('WRONG', incident.group.name + ' was shown as the harm of an unrelated fault')

    def judge_offset(self, finding):
        """The screen may have cut the line, so the text of a check counts too."""
        group, committed = finding.group, self.deployment.committed_offsets(finding.group.name)
        texts = [line.text for line in self.screens[-1].lines_about(group.name)] + [cause['symptoms'] for _, cause in self.reports_of(finding)[-1:]]
        if not any(re.search(r'%s-%d\b[^;,]*\b%d\b' % (*key, offset), text) for key, offset in committed.items() for text in texts):
            self.miss('WRONG', 'the line of %s has no partition with its committed offset' % group.name)

    def judge_reports(self, stage, finding):
        reports = self.reports_of(finding)
        if not reports:
            return self.miss('MISSED', 'no check gave %s the right diagnosis' % finding.group.name)
        # Later advice knows more. A skip, for example, is advised only once the member cannot have been killed.
        at, stage.found = reports[0][0], reports[-1][1]
        self.notes.append('in a check after %.0f s' % (at - self.fault_at))
        if not self.is_timed:
            return
        if at > self.fault_at + CHECK_DEADLINE_S + self.slack_s:
            return self.miss('MISSED', 'the check named the cause too late')
        # A backlog may be gone before a further command ends, so the last one of the observation counts.
        is_temporary = finding.diagnoses == ('catching up',)
        described = (self.descriptions[-1].document if is_temporary else self.describe(finding.group.name)).get('diagnosis') or {}
        for key, expected in dict(cause=finding.diagnoses[0], **finding.fields).items():
            if described.get(key) != expected:
                return self.miss('MISSED', 'group describe has the %s %r instead of %r' % (key, described.get(key), expected))

    def judge_checks(self):
        failing = [finding.group.name for finding in self.failing]
        poisons = {(stage.group.name, '%s:%d' % (stage.group.topic.name, stage.poison[0])): stage.poison[1] for stage in self.stages if stage.poison}
        for _, check in self.checks:
            for cause in check['causes']:
                assert cause['group'] not in self.idle, 'an idle group is named: ' + cause['description']
                for words in commands_of(cause):
                    is_skip = words[:2] == ['group', 'skip']
                    last = poisons.get(tuple(words[2:4]), -1)
                    is_right = is_skip and (words[4] == 'OFFSET' or int(words[4]) <= last)  # The operator chooses for the placeholder.
                    assert is_right or not (is_skip or words[:2] == ['group', 'reset']), 'a wrong skip is advised: ' + cause['remedy']
            for cause in group_problems(check):
                assert cause['group'] in failing, 'a false alarm in a check: ' + cause['description']

    def press_remedies(self):
        before = remedies.State.read(self.deployment)
        assert not any(incident.is_fixed() for incident in self.incidents if incident.is_fixed), 'a fault has ended without a remedy'
        offering = remedies.press_on_every_line(self.console, self.log)
        self.notes.extend('* acted on "%s"' % text.partition(':')[0] for text in offering)
        remedies.assert_no_harm(self.deployment, before, [incident.unfit_broker for incident in self.incidents], self.idle)
        for incident in self.incidents:
            if incident.is_fixed:
                assert offering, '* offered no remedy'
                wait_until('* has fixed "%s"' % incident.pattern, incident.is_fixed)

    def run(self):
        generators = self.deploy()
        self.fault_at = time.monotonic()
        self.log('THE FAULT BEGINS')
        self.incidents = [next(generator) for generator in generators]
        with self.observing():
            while not self.screens or not self.has_seen_enough():
                time.sleep(SCREEN_INTERVAL_S)
                self.look()
        self.log('the last sample: %s' % self.screens[-1])
        self.judge_names()
        self.judge_incidents()
        for stage, incident in zip(self.stages, self.incidents):
            for finding in incident, *incident.harms:
                if finding.group:
                    self.judge_reports(stage, finding)
                if finding.names_stalled_offset:
                    self.judge_offset(finding)
        self.judge_checks()
        self.press_remedies()
        for generator in reversed(generators):
            next(generator, None)
        self.judge_checks()
        for stage in self.stages:
            if stage.group:
                wait_until('%s has skipped no record' % stage.group.name, lambda: stage.group.skipped <= stage.may_skip, 45)
        self.healthy.wait_healthy()
        assert not self.healthy.skipped, 'the healthy group skipped records'


def run_seed(task):
    seed, slack_s = task
    run, cpu_s = Run(seed, slack_s), sum(os.times()[:4])
    with resources.scope():
        try:
            run.run()
        except Exception as error:
            run.miss('MISSED' if isinstance(error, Missed) else 'FAILED', str(error).partition('\n')[0] or repr(error))
            run.log('load average %.0f\n%s' % (os.getloadavg()[0], traceback.format_exc()))
    line = 'seed %3d  %-7s  %-23s  %-10s  %-8s  %3.0f s, CPU %4.1f s  %s' % (
        seed, ','.join(sorted(run.misses)) or 'ok', *plan(seed), time.monotonic() - run.began, sum(os.times()[:4]) - cpu_s, '; '.join(run.notes))
    return Result(seed, run.misses, line, run.transcript)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('seeds', type=int, nargs='*', help='these seeds, instead of --seed and --count')
    parser.add_argument('--seed', type=int, default=1, help='the first seed')
    parser.add_argument('--count', type=int, default=100)
    parser.add_argument('--scenario', action='append', choices=SCENARIOS, help='only the seeds with this scenario; may be repeated')
    parser.add_argument('--jobs', type=int, default=12)
    parser.add_argument('--slack', type=int, default=0, help='the seconds that are added to each deadline, for a busy machine')
    parser.add_argument('--verbose', action='store_true', help='also print the transcripts of the seeds that pass')
    options = parser.parse_args()
    seeds = [seed for seed in options.seeds or range(options.seed, options.seed + options.count) if plan(seed)[0] in (options.scenario or SCENARIOS)]
    if not seeds:
        parser.error('none of these seeds has such a scenario; raise --count')
    for client in CLIENTS:
        consumers_command(client)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The workers inherit this, and then stop their nodes and clients.
    tally = collections.defaultdict(collections.Counter)
    with multiprocessing.get_context('fork').Pool(min(options.jobs, len(seeds))) as pool:
        for result in pool.imap_unordered(run_seed, [(seed, options.slack) for seed in seeds]):
            tally[plan(result.seed)[0]].update(result.misses or ['ok'])
            print(result.line, *result.transcript if options.verbose or result.misses else [], sep='\n', flush=True)
        pool.close()
        pool.join()
    total = sum(tally.values(), collections.Counter())
    for name, counts in *sorted(tally.items()), ('total of %d' % len(seeds), total):
        print('%-23s  %3d ok, %s' % (name, counts['ok'], ', '.join('%d %s' % (counts[key], key.lower()) for key in TOLERATED)))
    return any(total[key] > len(seeds) * percent // 100 for key, percent in TOLERATED.items())


if __name__ == '__main__':
    sys.exit(main())
