"""Drains and spreads a broker of a four-node cluster under traffic, with and without a throttle.

ROUNDS is the number of alternating drains and spreads (use --constant ROUNDS=20 before a release).
"""
import json
import os
import re
import shlex
import signal
import subprocess
import time
import unittest

import pytest

from tests.console.features.brokers.test_evacuate_broker import TOPIC, Load
from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Cluster
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import Terminal
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux', 'kcat')]
SOFTWARE = THIS_BUILD
ROUNDS = 2
PARTITIONS = {TOPIC: 14, 'payments': 7, 'empty': 5}
FILLER = b'x' * 999


class Reassignment(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Small fetches let a throttle take hold before the small partitions have been copied.
        cls.servers = Cluster(4, 'min.insync.replicas=2', 'replica.fetch.max.bytes=32768', ANY_DISK_USAGE,
                              *KAFKA_TIMEOUTS, software=SOFTWARE).start()
        cls.addClassCleanup(cls.servers.close)
        cls.command = [BARNABAS, '-b', cls.servers.bootstrap]
        for topic, count in PARTITIONS.items():
            subprocess.run(cls.command + ['topic', 'create', topic, str(count), '3'], check=True, stdout=subprocess.DEVNULL)
            cls.servers.wait_in_sync(topic, count, replicas=3)
            for number in range(count if topic != 'empty' else 0):
                cls.servers.kcat('-P', '-t', topic, '-p', str(number), '-X', 'batch.num.messages=16', data=b'\n'.join([FILLER] * 500))

    def run_json(self, *args, status=0):
        done = subprocess.run(self.command + [*args, '--format', 'json'], capture_output=True, text=True, timeout=240)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return json.loads(done.stdout)

    def bytes_per_broker(self):
        """Returns the sizes of the brokers' log files, without replicas that await deletion."""
        return [sum(file.stat().st_size for replica in os.scandir(broker.data)
                    if replica.name.rpartition('-')[0] in PARTITIONS
                    for file in os.scandir(replica) if file.name.endswith('.log')) for broker in self.servers.brokers]

    def throttled_topics(self):
        return [change['name'] for change in self.run_json('cluster', 'throttle', 'off', '--dry-run')['changes'] if change['name'] in PARTITIONS]

    def test_a_failure_before_the_plan_prints_json(self):
        self.assertEqual(self.run_json('change', 'list')[-1]['status'], 'done')
        created = self.run_json('change', 'list')[-1]['id']
        self.assertIn('cannot be undone', self.run_json('change', 'undo', created, '--dry-run', status=1)['message'])

    def test_alternating_drains_and_spreads(self):
        load = Load(self.servers.bootstrap)
        try:
            for number in range(ROUNDS):
                verb, broker = ('drain', 'fill')[number % 2], number // 2 % 4 + 1
                started = time.monotonic()
                moved = self.run_json('broker', verb, str(broker))['done']
                seconds = time.monotonic() - started
                self.assertGreater(moved, 10)  # More than one batch.
                self.servers.until('a second plan is empty', lambda: not self.run_json('broker', verb, str(broker), '--dry-run')['changes'])
                sizes = self.bytes_per_broker()
                if verb == 'drain':
                    self.assertEqual(sizes.pop(broker - 1), 0)
                deviation = max(abs(size * len(sizes) / sum(sizes) - 1) for size in sizes)
                print('%s %d: %d partitions in %.1f s; bytes within %.1f %% of the mean' % (verb, broker, moved, seconds, 100 * deviation), flush=True)
                self.assertLessEqual(deviation, 0.15, sizes)
        finally:
            written = load.end()
        read = self.servers.kcat('-C', '-t', TOPIC, '-e', '-o', 'beginning').split()
        self.assertEqual({int(value) for value in read if value != FILLER}, set(range(written)))
        self.assertEqual(read.count(FILLER), 500 * PARTITIONS[TOPIC])

    def test_configs_list_brokers_in_order(self):
        self.assertIn('1: 1, 2: 2, 3: 3, 4: 4', subprocess.check_output(self.command + ['cluster', 'describe', '--config', '--timeout', '60'], text=True))

    def test_throttled_replicas_set_by_hand_are_kept(self):
        self.run_json('topic', 'alter', 'empty', 'leader.replication.throttled.replicas=*', 'follower.replication.throttled.replicas=4:1')
        self.run_json('cluster', 'throttle', '50MiB')
        self.addCleanup(self.run_json, 'cluster', 'throttle', 'off')
        self.run_json('partition', 'reassign', 'empty-0', '1,2,3,4')
        describe = self.command + ['topic', 'describe', 'empty']
        self.servers.until('both lists are extended or kept', lambda: re.search(
            r'follower\S*=0:\d,4:1\s+leader\S*=\*', subprocess.check_output(describe, text=True)))

    def test_throttled_drain_is_interrupted_resumed_and_undone(self):
        self.command = self.command + ['--standard-apis']  # The console runs the plan itself, as on Apache Kafka.
        self.run_json('cluster', 'throttle', '20KiB')
        self.assertEqual(self.throttled_topics(), [])
        drain = subprocess.Popen(self.command + ['broker', 'drain', '4'], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(drain.kill)
        self.servers.until('replicas are moving', lambda: self.servers.console('reassignments'))
        self.assertIn(TOPIC, self.throttled_topics())
        drain.send_signal(signal.SIGINT)
        preview, progress = drain.communicate(timeout=60)
        self.assertRegex(preview, r'About \d+ min at the current throttle of 20.0 KiB/s')
        self.assertRegex(progress, r'^barnabas: 0 of \d+ done, 0 B of .*, ETA \d+ min\n')
        resume = shlex.split(re.search('^To continue: barnabas (.*)', preview, re.MULTILINE)[1])
        subprocess.run([BARNABAS, *resume, '--dry-run'], check=True, stdout=subprocess.DEVNULL)

        terminal = Terminal(shlex.join(self.command), 80, 24)
        self.addCleanup(terminal.close)
        terminal.expect('^r: finish')
        terminal.keys('r')
        terminal.expect(r'^4 +■+·* \d.* ·+ 0 B +\d+ -> 0 ')
        terminal.keys('End')
        terminal.expect('^y: apply')
        terminal.keys('y')
        terminal.expect(r'^partitions .* [1-9]\d* copying')
        terminal.keys('t', '50MiB', 'Enter')
        terminal.expect('^Completed: ', 90)
        self.servers.until('the throttled replicas are removed', lambda: self.throttled_topics() == [])
        self.assertEqual(self.bytes_per_broker()[3], 0)
        self.assertRegex(self.run_json('change', 'undo', resume[2])['current_state'], '^Verified')
        self.run_json('cluster', 'throttle', 'off')


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
