"""Runs healthy groups through deployments and bursts. Neither `cluster check` nor an open console may report a problem of a group."""
import argparse
import collections
import concurrent.futures
import itertools
import json
import os
import random
import re
import signal
import subprocess
import sys
import threading
import time

from tests.lagging_groups.deployment import CLIENTS, HARMLESS, PROTOCOLS, Deployment, Group, Topic, group_problems, wait_until
from tests.support import resources
from tests.support.programs import BARNABAS

PARTITIONS, RECORD_MS = 4, 10


class Soak:
    def __init__(self, seed):
        self.began, self.random, self.ending = time.monotonic(), random.Random(seed), threading.Event()
        self.counts, self.alarms, self.recent = collections.Counter(), [], collections.deque(maxlen=20)
        self.control, self.control_seen_by = None, set()
        self.deployment = deployment = Deployment(self.random, lambda line: self.recent.append(self.stamped(line)))
        self.topic = Topic(deployment, [1] * PARTITIONS, 3)
        self.idle, self.groups = deployment.add_idle_groups(self.topic), []
        for (client, protocol), commit_s in zip(itertools.product(CLIENTS, PROTOCOLS), (30, 60, 60, 30)):
            self.add_group(client, protocol, 2)
            self.add_group(client, protocol, 1, **{'auto.commit.interval.ms': commit_s * 1000})
        for client in CLIENTS:
            self.add_group(client, 'classic', 1, assign=PARTITIONS)
        self.terminal = deployment.cluster.terminal(columns=200, rows=60)
        self.terminal.expect('1 broker')

    def stamped(self, line):
        return '%6.0f s  %s' % (time.monotonic() - self.began, line)

    def say(self, line):
        print(self.stamped(line), flush=True)

    def add_group(self, client, protocol, members, **options):
        self.groups.append(Group(self.deployment, self.topic, client, protocol, record_ms=RECORD_MS, **options).start(members))
        self.say('group %s: %d x %s, %s %s' % (self.groups[-1].name, members, client, protocol, options or ''))

    def report(self, watcher, text):
        if self.control and self.control.name in text:
            self.control_seen_by.add(watcher)
        elif (watcher, text) not in self.alarms:
            self.alarms.append((watcher, text))
            self.say('FALSE ALARM in %s: %s' % (watcher, text))

    def read_check(self):
        check = self.deployment.read_json('cluster', 'check')
        self.counts['checks with the verdict ' + check['verdict']] += 1
        for cause in check['causes']:
            if cause in group_problems(check) or cause['group'] in self.idle:
                self.report('the check', json.dumps(cause))
            elif cause['severity'] in ('warning', 'critical'):
                self.say('not about a group: ' + cause['description'])

    def read_screen(self):
        screen = self.terminal.screen()
        assert screen, 'the console has exited'
        self.counts['screens'] += 1
        for line in re.findall(r'^\W*(?:notice|warning|critical) +(.*\bgroups?\b.*)', screen, re.MULTILINE):
            if not any(word in line for word in HARMLESS):
                self.report('the overview', line.split('  ')[0])

    def read_events(self):
        """The recorded events include a problem that came and went between two looks at the screen."""
        for event in json.loads(subprocess.check_output([BARNABAS, 'cluster', 'list-events', '--replay', 'last', '--format', 'json'])):
            if event['object'].startswith('group ') and event['severity'] != 'ok':
                at = time.strftime('%T', time.gmtime(event['at_ms'] / 1000))
                self.report('the events', '%s %s: %s' % (at, event['object'], event['description']))

    def repeat(self, read, pause_s):
        while not self.ending.wait(pause_s):
            read()

    def deploy_rolling(self, group):
        starts_first = self.random.random() < 0.5 and 'assign' not in group.options
        self.say('rolling deployment of %s, which %s a member first' % (group.name, 'starts' if starts_first else 'stops'))
        for member in list(group.members):
            steps = [lambda: group.stop([member]), lambda: group.start(1)]
            for step in reversed(steps) if starts_first else steps:
                step()
                time.sleep(self.random.uniform(2, 8))

    def deploy_at_once(self, group):
        pause_s = self.random.randint(3, 20)
        self.say('all consumers of %s stop for %d s' % (group.name, pause_s))
        count = group.stop()
        time.sleep(pause_s)
        group.start(count)

    def burst(self, _):
        work_s = self.random.randint(4, 20)
        self.say('a burst that takes one consumer %d s' % work_s)
        self.topic.burst(work_s * 1000 / RECORD_MS / PARTITIONS)

    def disturb(self, seconds):
        end = time.monotonic() + seconds
        # The lengths are coprime, so each group has each kind of deployment.
        steps = zip(itertools.cycle([self.deploy_rolling, self.deploy_at_once, self.burst]),
                    itertools.cycle(self.random.sample(self.groups, len(self.groups))))
        for step, target in steps:
            for group in self.groups:
                group.wait_healthy()
                assert not group.skipped, 'group %s skipped records' % group.name
            if time.monotonic() > end:
                return
            time.sleep(self.random.uniform(2, 20))
            step(target)
            self.counts[step.__name__] += 1

    def run(self, seconds):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            watchers = [pool.submit(self.repeat, *row) for row in ((self.read_check, 5), (self.read_screen, 2), (self.read_events, 300))]
            try:
                self.disturb(seconds)
                self.read_events()
                self.control = self.groups[0]
                self.say('as a control, the consumers of %s stop for good' % self.control.name)
                self.control.stop()
                wait_until('the check and the overview report the control', lambda: {'the check', 'the overview'} <= self.control_seen_by)
            except AssertionError:
                print(*list(self.recent), self.terminal.screen(), sep='\n')
                raise
            finally:
                self.ending.set()
                for watcher in watchers:
                    watcher.result()
        self.terminal.quit()
        self.read_events()
        assert 'the events' in self.control_seen_by, 'the recorded events do not report the control'


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--minutes', type=float, default=60)
    parser.add_argument('--seed', type=int, default=1)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with resources.scope():
        soak = Soak(options.seed)
        soak.run(options.minutes * 60)
    soak.say('%d false alarms; %s; %.0f s of CPU time' % (len(soak.alarms), dict(soak.counts), sum(os.times()[:4])))
    return bool(soak.alarms)


if __name__ == '__main__':
    sys.exit(main())
