"""The files of Kafka's tools: reassignment, election and delete-records JSON, and the offsets CSV.

The formats are those of Kafka 4.4.0; tests/interop/test_console_files.py exchanges them with its tools.
"""
import json
import os
import pathlib
import subprocess
import unittest

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = pytest.mark.needs('kcat')
SOFTWARE = THIS_BUILD


def entry(topic, partition, **members):
    return dict(topic=topic, partition=partition, **members)


class Fixture(unittest.TestCase):
    """Three brokers with two log directories each."""

    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(3, *KAFKA_TIMEOUTS, 'auto.leader.rebalance.enable=false', 'offsets.topic.num.partitions=2',
                              'min.insync.replicas=1', 'share.coordinator.state.topic.num.partitions=1', software=SOFTWARE)
        cls.addClassCleanup(cls.servers.close)
        for broker in cls.servers.brokers:
            broker.more_dirs = [broker.data + '2']
        cls.servers.start()

    def attempt(self, *args):
        done = subprocess.run([BARNABAS, '-b', self.servers.bootstrap, '--timeout', '60', *args], timeout=300,
                              capture_output=True, text=True, env=dict(os.environ, XDG_STATE_HOME=self.servers.root))
        self.assertNotIn('Sanitizer', done.stderr)
        return done

    def console(self, *args, status=0):
        done = self.attempt(*args)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout if status == 0 else done.stdout + done.stderr

    def path(self, name):
        return os.path.join(self.servers.root, name)

    def read(self, name):
        return pathlib.Path(self.path(name)).read_text()

    def file(self, contents, name='input'):
        """Writes text, or a list of entries from line 2 on, and returns the @FILE argument."""
        if not isinstance(contents, str):
            contents = '{"version": 1, "partitions": [\n%s]}' % ',\n'.join(map(json.dumps, contents))
        pathlib.Path(self.path(name)).write_text(contents)
        return '@' + self.path(name)

    def create(self, topic, *assignment, records=b''):
        self.console('topic', 'create', topic, str(len(assignment)), '1')
        self.expect(lambda: [len(view) for view in self.views(topic)], [len(assignment)] * 3)
        self.console('partition', 'reassign', self.file([entry(topic, i, replicas=ids) for i, ids in enumerate(assignment)]))
        self.expect_replicas(topic, *assignment)
        for partition in range(len(assignment) if records else 0):
            self.servers.kcat('-P', '-t', topic, '-p', str(partition), '-Xenable.idempotence=true', data=records)

    def views(self, topic):
        """Returns the topic's partitions as each broker describes them."""
        listings = [json.loads(self.servers.kcat('-b', broker.address, '-L', '-J')) for broker in self.servers.brokers]
        return [sorted((p for t in listing['topics'] if t['topic'] == topic for p in t['partitions']), key=lambda p: p['partition'])
                for listing in listings]

    def expect(self, read, wanted):
        try:
            self.servers.until(str(wanted), lambda: read() == wanted)
        except AssertionError:
            self.assertEqual(read(), wanted)

    def expect_replicas(self, topic, *wanted):
        self.expect(lambda: [[[r['id'] for r in p['replicas']] for p in view] for view in self.views(topic)], [list(wanted)] * 3)
        self.expect(lambda: [[len(p['isrs']) for p in view] for view in self.views(topic)], [list(map(len, wanted))] * 3)

    def expect_leaders(self, topic, *wanted):
        self.expect(lambda: [[p['leader'] for p in view] for view in self.views(topic)], [list(wanted)] * 3)

    def expect_start(self, partition, wanted):
        self.expect(lambda: int(self.servers.kcat('-Q', '-t', partition + ':-2').split()[-1]), wanted)

    def expect_offsets(self, group, wanted):
        self.expect(lambda: self.attempt('group', 'reset', group, 'current', '--dry-run', '--format', 'csv').stdout, wanted)

    def dirs(self, broker, partition, holding=True):
        paths = [self.servers.broker(broker).data, *self.servers.broker(broker).more_dirs]
        return [path for path in paths if os.path.isdir(os.path.join(path, partition)) == holding]


class Files(Fixture):
    @pytest.mark.slow
    def test_reassignment_and_election(self):
        self.create('orders', [1], [1])
        wanted = self.file([entry('orders', 1, replicas=[2, 1], log_dirs=['any', 'any']), entry('orders', 0, replicas=[2])], 'wanted')
        self.assertIn('orders-0  has the replicas 1 instead of 2', self.console('partition', 'reassign', wanted, 'verify', status=1))
        self.assertIn('wanted:2: orders-1: the replication factor would change',
                      self.console('partition', 'reassign', wanted, '--disallow-replication-factor-change', status=1))
        self.console('partition', 'reassign', wanted, '--dry-run', '--save-rollback', self.path('back'))
        self.console('partition', 'reassign', wanted)
        self.expect_replicas('orders', [2], [2, 1])
        self.assertIn('earlier rollback', self.console('partition', 'reassign', wanted, '--save-rollback', self.path('back'), status=1))
        self.console('partition', 'elect', self.file([entry('orders', 1)]))
        self.expect_leaders('orders', 2, 2)
        self.assertIn('Nothing to do', self.console('partition', 'elect', '--unclean', self.file([entry('orders', 1)])))
        self.console('partition', 'reassign', '@' + self.path('back'), '--confirm', 'cluster')
        self.expect_replicas('orders', [1], [1])
        for bad, reason in [(entry('orders', 1, replicas=[9]), 'orders-1: broker 9 does not exist'),
                            (entry('orders', 2, replicas=[1]), 'orders-2: the partition does not exist'),
                            (entry('orders', 1, replicas=[1], log_dirs=['/x']), 'orders-1: broker 1 has no log directory /x')]:
            file = self.file([entry('orders', 0, replicas=[3]), bad])
            self.assertIn('input:3: ' + reason, self.console('partition', 'reassign', file, status=1))
        self.console('partition', 'reassign', self.file('{"topics":[{"topic":"orders"}]}'), '2,3', '--dry-run', '--save-plan', self.path('plan'))
        self.assertEqual(sorted(p['replicas'] for p in json.loads(self.read('plan'))['partitions']), [[2], [3]])
        self.expect_replicas('orders', [1], [1])

    @pytest.mark.long
    @pytest.mark.interop
    def test_log_dirs_throttles_and_undo(self):
        self.create('disks', [1, 2], records=b'x\n')

        def locations():
            return [self.dirs(broker, 'disks-0') for broker in (1, 2, 3)]
        self.expect(lambda: list(map(len, locations())), [1, 1, 0])
        before = locations()
        paths = [self.dirs(broker, 'disks-0', holding=False)[-1] for broker in (1, 3)]
        file = self.file([entry('disks', 0, replicas=[1, 3], log_dirs=paths)])
        change = json.loads(self.console('partition', 'reassign', file, '--throttle', '50000000', '--format', 'json',
                                         '--replica-alter-log-dirs-throttle', '60MB'))
        self.expect(locations, [paths[:1], [], paths[1:]])
        self.expect_replicas('disks', [1, 3])

        def rates():
            settings = self.console('broker', 'describe', '--config', '1', '--format', 'json')
            return ['"%d"' % rate in settings for rate in (50000000, 60000000)]
        self.expect(rates, [True, True])
        self.console('partition', 'reassign', file, 'verify')
        self.expect(rates, [False, False])
        self.console('broker', 'alter', '1', 'replica.alter.log.dirs.io.max.bytes.per.second=60000000')
        self.expect(rates, [False, True])
        self.console('cluster', 'throttle', 'off')
        self.expect(rates, [False, False])
        self.console('change', 'undo', change['id'])
        self.expect(locations, before)

    @pytest.mark.slow
    def test_cancellation_removes_throttles(self):
        """As in ReassignPartitionsCommand.cancelAssignment, but not while another move needs them."""
        self.create('slow', [1], [1], records=(b'x' * 999 + b'\n') * 30000)
        moves = [entry('slow', i, replicas=[2]) for i in (0, 1)]

        def throttled():
            return self.console('cluster', 'throttle', 'off', '--dry-run').count('-> not throttled')
        self.console('partition', 'reassign', self.file(moves), '--no-wait', '--throttle', '1000')
        self.assertIn('throttles stay', self.console('partition', 'reassign', self.file(moves[:1]), 'cancel'))
        self.expect(lambda: [len(view[0]['replicas']) for view in self.views('slow')], [1] * 3)
        self.expect(throttled, 4)
        cancel = 'partition', 'reassign', self.file(moves), 'cancel'
        self.assertRegex(self.console(*cancel, '--preserve-throttles', '--dry-run', '--kafka-command'), '(?s)reassign again\n.*Kafka CLI .*--cancel --preserve-throttles')
        self.assertIn('throttles are removed', self.console(*cancel))
        self.expect(throttled, 0)
        self.expect_replicas('slow', [1], [1])

    @pytest.mark.slow
    def test_offsets_and_deletion(self):
        for topic in 'ab':
            self.create(topic, [1], records=b'x\n' * 10)
        first = 'g1,a,0,1\ng1,b,0,2\n"g2,""x""",a,0,3\n'
        self.console('group', 'reset', self.file(first))
        self.expect_offsets('g*', first)
        self.console('group', 'reset', '*', 'latest')
        self.expect_offsets('g2,"x"', 'a,0,10\n')
        self.console('change', 'undo', 'last')
        self.assertIn('input:2: partition c-0 does not exist', self.console('group', 'reset', self.file('g1,a,0,5\ng3,c,0,5'), status=1))
        self.assertIn('no column for the group', self.console('group', 'reset', self.file('a,0,5'), status=1))
        self.console('group', 'reset', 'g1', self.file('g1,b,0,7\ng3,c,0,5'))
        self.expect_offsets('*', first.replace('b,0,2', 'b,0,7'))

        beyond = self.file([entry('a', 0, offset=9), entry('b', 0, offset=11)])
        self.assertIn('input:3: b-0', self.console('topic', 'truncate', beyond, '--confirm', 'cluster', status=1))
        file = self.file([entry('a', 0, offset=4), entry('b', 0, offset=-1)])
        self.assertIn('requires --confirm cluster', self.console('topic', 'truncate', file, status=1))
        self.console('topic', 'truncate', file, '--confirm', 'cluster')
        self.expect_start('a:0', 4)
        self.expect_start('b:0', 10)


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
