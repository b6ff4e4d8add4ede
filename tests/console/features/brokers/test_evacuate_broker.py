"""Broker maintenance with the console: evacuating and restoring leaders, draining, and resuming interrupted
actions.
"""
import json
import os
import signal
import subprocess
import threading
import unittest

import pytest

from tests.console import socks_proxy
from tests.integration import test_dropped_responses
from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import STATE, Terminal
from tests.support.variants import Variant

pytestmark = pytest.mark.needs('tmux', 'kcat')
SOFTWARE = THIS_BUILD
TOPIC = 'aa-orders'
# Each broker leads 60 partitions. The console moves 50 leaders at a time, so an evacuation takes two steps.
PARTITIONS = 180
SETTINGS = ['num.partitions=%d' % PARTITIONS, 'default.replication.factor=3', 'offsets.topic.replication.factor=3',
            'min.insync.replicas=2', 'auto.leader.rebalance.enable=false', 'group.initial.rebalance.delay.ms=0',
            *KAFKA_TIMEOUTS]
ALTER_PARTITION_REASSIGNMENTS = 45


class Load:
    """Produces numbered records with acks=all until end() is called."""

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap
        self.written = 0
        self.done = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        # kcat exits with an error if a record is not delivered within two minutes.
        self.process = subprocess.Popen(['kcat', '-b', self.bootstrap, '-P', '-t', TOPIC, '-X', 'acks=all', '-X', 'linger.ms=0',
                                         '-X', 'message.timeout.ms=120000'], stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        while not self.done.wait(0.01):
            self.process.stdin.write(b'%d\n' % self.written)
            self.process.stdin.flush()
            self.written += 1

    def end(self):
        """Stops the producer and returns the record count. Raises if any delivery failed."""
        self.done.set()
        self.thread.join()
        errors = self.process.communicate(timeout=150)[1]
        if self.process.returncode != 0:
            raise AssertionError('kcat: %s' % errors.decode())
        return self.written


class FirstBatchProxy(socks_proxy.Proxy):
    """Withholds every reassignment request but the first, so that an action stays in its second batch."""

    def __init__(self):
        self.reassignments = 0
        self.closed = threading.Event()
        super().__init__({})

    def forward(self, client, broker):
        forward_frames = test_dropped_responses.Proxy.forward
        responses = threading.Thread(target=forward_frames, args=(broker, client, lambda frame: True), daemon=True)
        responses.start()
        forward_frames(client, broker, self.passes)
        responses.join()

    def passes(self, request):
        if int.from_bytes(request[:2], 'big') != ALTER_PARTITION_REASSIGNMENTS:
            return True
        self.reassignments += 1
        return self.reassignments == 1 or not self.closed.wait()

    def close(self):
        self.closed.set()
        super().close()


class Maintenance(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(3, ANY_DISK_USAGE, *SETTINGS, software=SOFTWARE).start()
        cls.servers.kcat('-P', '-t', TOPIC, data=b'first\n')
        cls.servers.wait_in_sync(TOPIC, PARTITIONS)

    @classmethod
    def tearDownClass(cls):
        cls.servers.close()

    def barnabas(self, *args):
        done = subprocess.run([BARNABAS, '-b', self.servers.bootstrap, *args], capture_output=True, text=True)
        return done.returncode, done.stdout + done.stderr

    def assignments(self):
        """Returns {partition: (replicas, leader)}."""
        return {number: ([r['broker'] for r in row['replicas']], row['leader'])
                for number, row in self.servers.partitions(TOPIC).items()}

    def leaders(self):
        counts = {}
        for _, leader in self.assignments().values():
            counts[leader] = counts.get(leader, 0) + 1
        return counts

    def expect(self, read, expected):
        """`read` may ask a broker that learns of a change later than the broker that the command asked."""
        self.servers.until('the state %s' % (expected,), lambda: read() == expected)

    def confirm(self, terminal, prompt):
        """The console offers to confirm a long plan only after its last row has been shown."""
        if terminal.expect('^rows 1 to |' + prompt)[0].startswith('rows'):
            terminal.keys('End')
        terminal.expect(prompt)
        terminal.keys('y')

    def audit(self):
        with open(os.path.join(STATE.name, 'barnabas', 'audit.jsonl')) as file:
            return [json.loads(line) for line in file]

    @pytest.mark.slow
    def test_a_broker_is_restarted_under_load(self):
        before = self.assignments()
        load = Load(self.servers.bootstrap)
        try:
            status, text = self.barnabas('broker', 'evacuate', '1', '--dry-run')
            self.assertIn('60 to reorder, 60 to change leader, 0 skipped; no data is copied' if SOFTWARE is KAFKA
                          else '60 to change leader, 0 skipped; no replica is changed', text)
            self.assertEqual((status, self.assignments()), (0, before))
            status, text = self.barnabas('broker', 'evacuate', '1')
            self.assertRegex(text, 'Evacuated: 60 partitions')
            self.assertRegex(text, 'Current state: broker 1 leads 0 partitions')
            self.assertEqual(status, 0)
            self.expect(self.leaders, {2: 90, 3: 90})
            for number, (replicas, _) in self.assignments().items():
                self.assertEqual(set(replicas), set(before[number][0]))
            self.servers.broker(1).stop()
            self.servers.wait_in_sync(TOPIC, PARTITIONS, replicas=2)
            status, text = self.barnabas('broker', 'return-leaders', '1', '--dry-run')
            self.assertRegex(text, 'the target leader is not in the ISR' if SOFTWARE is KAFKA else 'skipped: the broker is down')
            self.servers.broker(1).start()
            self.servers.wait_in_sync(TOPIC, PARTITIONS)
            status, text = self.barnabas('broker', 'return-leaders', '1')
            self.assertRegex(text, 'Undone: 60 partitions' if SOFTWARE is KAFKA else 'Restored: 60 partitions')
            self.assertEqual(status, 0)
            self.expect(self.assignments, before)
        finally:
            written = load.end()
        read = self.servers.kcat('-C', '-t', TOPIC, '-e', '-o', 'beginning').split()
        numbers = [int(n) for n in read if n != b'first']
        self.assertEqual(set(numbers), set(range(written)))
        status, text = self.barnabas('broker', 'return-leaders', '1')
        self.assertRegex(text, 'No active evacuation of broker 1 is recorded' if SOFTWARE is KAFKA else 'the broker is not evacuated')
        self.assertEqual((status, self.assignments()), (0, before))
        lines = self.audit()
        self.assertEqual({line['event'] for line in lines}, {'request', 'response'})
        self.assertEqual({line['result'] for line in lines if line['event'] == 'response'}, {'done'})

    @pytest.mark.slow
    def test_the_terminal_is_lost_in_the_middle(self):
        before = self.assignments()
        # With only Kafka's APIs, the console reorders the replicas itself.
        command = '%s -b %s --interval 0.5 --standard-apis' % (BARNABAS, self.servers.bootstrap)
        proxy = FirstBatchProxy()
        self.addCleanup(proxy.close)
        terminal = Terminal('%s --socks5 %s' % (command, proxy.address))
        terminal.await_data()
        terminal.keys('2')
        terminal.expect(r'^ *1 +(\S+ +)?up ')
        terminal.keys('g', 'a', 'evacuate', 'Enter')
        terminal.expect('^Evacuate the leaders of broker 1$')
        self.confirm(terminal, '^y: evacuate')
        terminal.expect('^done +50 of 60')
        wait_for('the request of the second batch', lambda: proxy.reassignments == 2)
        terminal.close()  # Simulates a dropped SSH connection.
        self.servers.until('the console releases its plan lock', lambda: len(self.plans_locked()) == 0)
        self.expect(lambda: self.leaders().get(1), 10)

        terminal = Terminal(command)
        self.addCleanup(terminal.close)
        terminal.expect('^Interrupted action: Evacuate the leaders of broker 1$')
        terminal.expect('^r: finish')
        terminal.keys('r')
        terminal.expect('^Continue: Evacuate the leaders of broker 1$')
        self.confirm(terminal, '^y: apply')
        terminal.expect('^Completed: ')
        self.expect(self.leaders, {2: 90, 3: 90})
        terminal.keys('Enter')
        terminal.keys('2')
        terminal.expect(r'^ *1 +(\S+ +)?evacuated +none +0 ')
        terminal.keys('g', 'a', 'return', 'Enter')
        terminal.expect('^Undo: Evacuate the leaders of broker 1$')
        self.confirm(terminal, '^y: apply')
        terminal.expect('^Undone: 60 partitions')
        self.expect(self.assignments, before)

    def test_write_protection(self):
        before = self.assignments()
        status, text = self.barnabas('broker', 'evacuate', '1', '--read-only')
        self.assertRegex(text, 'this console is read-only')
        self.assertEqual(status, 1)
        folder = os.path.join(STATE.name, 'config', 'barnabas')
        os.makedirs(folder)
        with open(os.path.join(folder, 'console.ini'), 'w') as file:
            file.write('[prod]\nbootstrap.servers = %s\nprotected = true\n' % self.servers.bootstrap)
        for args, wanted in (((), 1), (('--confirm', 'test'), 1), (('--confirm', 'prod'), 0)):
            self.assertEqual(self.assignments(), before)
            # Without -c, the console connects to the only cluster that console.ini defines.
            done = subprocess.run([BARNABAS, 'partition', 'elect', *args], capture_output=True, text=True)
            # The exit code is 0 if no partition needs an election.
            self.assertIn(done.returncode, (wanted, 0), done.stderr)
            done = subprocess.run([BARNABAS, '-c', 'prod', 'broker', 'evacuate', '2', *args], capture_output=True, text=True)
            self.assertEqual(done.returncode, wanted, done.stdout + done.stderr)
            if wanted == 1:
                self.assertRegex(done.stderr, 'nothing was changed: this action requires --confirm prod')
        self.expect(lambda: self.leaders().get(2), None)
        self.done('change', 'undo', 'last', '--confirm', 'prod')
        self.expect(self.assignments, before)

    def done(self, *args):
        status, text = self.barnabas(*args, '--format', 'json')
        self.assertEqual(status, 0, text)
        return json.JSONDecoder().raw_decode(text)[0]  # Progress lines may follow.

    @pytest.mark.slow
    def test_topics_settings_groups_and_leaders(self):
        self.assertEqual(self.done('topic', 'create', 'shop', '2', '3')['current_state'], '2 partitions')
        status, text = self.barnabas('topic', 'alter', 'shop', '--partitions', '3')
        self.assertRegex(text, 'this action requires --confirm shop')
        self.assertEqual((status, len(self.servers.partitions('shop'))), (1, 2))
        self.done('topic', 'alter', 'shop', '--partitions', '3', '--confirm', 'shop')
        self.servers.wait_in_sync('shop', 3)
        changed = self.done('topic', 'alter', 'shop', 'retention.ms=600000', '--confirm', 'shop')
        self.assertEqual(changed['current_state'], 'retention.ms = 600000')
        self.assertEqual(changed['changes'], [{'name': 'retention.ms', 'old': None, 'new': '600000', 'skip_reason': None}])
        # The undo removes the topic's retention.ms override. It needs --confirm because the inherited retention
        # is unknown and may be shorter, which would delete records.
        self.assertEqual(self.done('change', 'undo', changed['id'], '--confirm', 'shop')['current_state'], 'retention.ms = not set')
        self.assertRegex(self.done('cluster', 'throttle', '20MB')['current_state'], '^3 brokers and 0 topics')
        self.assertRegex(self.done('cluster', 'throttle', 'off')['current_state'], '^0 brokers and 0 topics')
        row = self.servers.partitions('shop')[0]
        replicas = [r['broker'] for r in row['replicas']]
        led = self.done('partition', 'elect', 'shop:0', '--to', str(replicas[2]))
        self.expect(lambda: self.servers.partitions('shop')[0]['leader'], replicas[2])
        self.done('change', 'undo', led['id'])
        self.expect(lambda: self.servers.partitions('shop')[0]['leader'], replicas[0])
        fewer = self.done('topic', 'alter', 'shop', '--replication-factor', '2', '--confirm', 'shop')
        self.servers.wait_in_sync('shop', 3, replicas=2)
        self.expect(lambda: self.servers.partitions('shop')[0]['leader'], replicas[0])
        self.done('change', 'undo', fewer['id'])
        self.servers.wait_in_sync('shop', 3)
        self.servers.kcat('-P', '-t', 'shop', data=b'x\n')
        self.servers.kcat('-G', 'clerks', '-X', 'auto.offset.reset=earliest', '-c', '1', 'shop')
        self.servers.until('a group without members',
                           lambda: [g for g in self.servers.console('groups', '--sample', '0') if g['group'] == 'clerks' and g['members'] == []])
        self.done('group', 'delete', 'clerks', '--confirm', 'clerks')
        self.done('topic', 'delete', 'shop', '--confirm', 'shop')
        self.expect(lambda: self.servers.partitions('shop'), {})

    @pytest.mark.slow
    def test_a_broker_is_drained(self):
        """Moves all replicas off broker 1 under a replication throttle, and follows the progress on the screen.
        Partitions that have a replica on every broker cannot move.
        """
        self.done('topic', 'create', 'carts', '6', '2')
        self.servers.wait_in_sync('carts', 6, replicas=2)
        for number in range(6):  # Fill every partition, because an empty one would move instantly.
            self.servers.kcat('-P', '-t', 'carts', '-p', str(number), data=b'\n'.join([b'x' * 999] * 3000))
        before = {number: [r['broker'] for r in row['replicas']] for number, row in self.servers.partitions('carts').items()}
        leaving = sum(1 in replicas for replicas in before.values())
        self.assertGreater(leaving, 0)
        self.done('cluster', 'throttle', '100KiB')  # At this rate the drain would take a minute; the test raises it later.
        terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, self.servers.bootstrap))
        self.addCleanup(terminal.close)
        terminal.await_data()
        terminal.keys('9', 'Tab')
        terminal.expect('^barnabas reassignments')
        # The controller would refuse to drain only some partitions, so the console runs the plan.
        drain = subprocess.Popen([BARNABAS, '-b', self.servers.bootstrap, 'broker', 'drain', '1', '--standard-apis', '--format', 'json'],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        try:
            terminal.expect('^copying; throttled to 100.0 KiB/s')
            terminal.expect(r'^carts +\d ')
        except AssertionError as error:
            drain.send_signal(signal.SIGINT)  # On SIGINT the command prints its progress.
            raise AssertionError('%s\ndrain output:\n%s%s' % (error, *drain.communicate(timeout=30))) from None
        self.done('cluster', 'throttle', '100MB')
        drained = json.loads(drain.communicate(timeout=100)[0])
        self.assertEqual((drain.returncode, drained['result'], drained['done']), (1, 'refused', leaving), drained)
        self.assertRegex(drained['message'], '^Partly done')
        for change in drained['changes']:  # Each new leader must be one of the new replicas.
            self.assertIn(change['after'], change['replicas_after'] + [None], change)
        terminal.expect('no reassignments in progress')
        terminal.expect_gone('^throttled topics')
        for number, row in self.servers.partitions('carts').items():
            replicas = [r['broker'] for r in row['replicas']]
            self.assertEqual((1 in replicas, len(replicas), all(r['in_sync'] for r in row['replicas'])), (False, 2, True), row)
            self.assertIn(row['leader'], (2, 3))
        self.assertEqual(len(self.servers.kcat('-C', '-t', 'carts', '-e', '-o', 'beginning').split()), 18000)
        self.done('cluster', 'throttle', 'off')
        self.done('topic', 'delete', 'carts', '--confirm', 'carts')

    def plans_locked(self):
        status, text = self.barnabas('change', 'list')
        self.assertEqual(status, 0)
        return [line for line in text.splitlines() if ': running' in line]


kafka = Variant('long', 'manual', SOFTWARE=KAFKA)
