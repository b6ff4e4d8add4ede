"""Damages chosen batches and indexes of real brokers, and checks clients, metrics and the console.

Without an intact copy, Apache Kafka 4.4.0 fails only the read of the damaged batch, and serves writes and later reads.
"""
import base64
import json
import os
import shutil
import struct
import subprocess
import unittest

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, read, wait_for
from tests.support.damage_fixture import batches_of, contents_of, files_of, flip, read_file, use_a_real_disk
from tests.support.kafka_client import Conn
from tests.support.metrics_fixture import Endpoint
from tests.support.programs import BARNABAS, CONSOLE_DRIVER
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.needs('kcat')
CORRUPT_MESSAGE, OFFSET_OUT_OF_RANGE, INCONSISTENT_TOPIC_ID = 2, 1, 103
SKIP_DAMAGE, DESCRIBE_STATISTICS = 20000, 20001
RELAY = 20029
POLICIES = {20014, 20015}
BLOCKS = {20016, 20017}
SET_ASIDE = {20019, 20020, 20021}
SELF_HEALING = {20003, 20004}
ADOPTION = {20023, 20024, 20025}
RESET_OFFSETS = 20030
DESCRIBE_LINKS = 20026
HISTORY = {20027, 20028}
SHARED_ENTRIES = {20033, 20034}
BACKUPS = {*range(20005, 20012), 20013, 20018}
TOPIC = 'orders-with-a-long-name.' * 8
PARTITION = TOPIC + '-0'
BATCHES, PER_BATCH = 60, 10
VALUES = [b'%0199d' % number for number in range(BATCHES * PER_BATCH)]


def setUpModule():
    use_a_real_disk()


class DamageTest(unittest.TestCase):
    def start(self, nodes):
        """Writes several segments to every node, and stops the nodes."""
        self.cluster = Cluster(nodes, *KAFKA_TIMEOUTS)
        self.addCleanup(self.cluster.close)
        self.endpoints = {broker: Endpoint() for broker in self.cluster.brokers}
        for broker, endpoint in self.endpoints.items():
            broker.settings.append(endpoint.setting)
        self.cluster.start()
        self.cluster.command('topic', 'create', TOPIC, '1', str(nodes), 'internal.segment.bytes=50000')
        self.cluster.wait_in_sync(TOPIC, 1)
        self.values = []
        for first in range(0, len(VALUES), PER_BATCH):
            self.produce(VALUES[first:first + PER_BATCH])
        self.original = contents_of(self.leader(), PARTITION)
        for broker in self.cluster.brokers:
            broker.process.terminate()
        for broker in self.cluster.brokers:
            self.assertEqual(broker.process.wait(60), 0)

    def restart(self):
        self.cluster.start().wait_in_sync(TOPIC, 1)

    def leader(self):
        running = next(broker for broker in self.cluster.brokers if broker.process.poll() is None)
        with Conn(running.address) as conn:
            return self.cluster.broker(wait_for('a leader', lambda: max(conn.leaders(TOPIC).get((TOPIC, 0), 0), 0)))

    def produce(self, values):
        def attempt():
            with Conn(self.leader().address) as conn:
                error, offset = conn.produce(TOPIC, {0: batch_of(values)})[0]
            self.assertIn((error, offset), [(0, len(self.values)), (3, -1), (6, -1)])
            return error == 0
        wait_for('a write', attempt)
        self.values += values

    def consume(self, offset):
        return self.cluster.kcat('-C', '-t', TOPIC, '-p', '0', '-o', str(offset), '-e', '-q', '-X', 'check.crcs=true').split()

    def fetch_error(self, offset):
        with Conn(self.leader().address) as conn:
            conn.send_fetch(TOPIC, 0, offset, 1000)
            return conn.call_response('Fetch', 4)['Responses'][0]['Partitions'][0]['ErrorCode']

    def damage(self, broker, offset):
        """Flips a bit in the records of the batch that starts at `offset`."""
        path = [path for path in files_of(broker, PARTITION) if int(os.path.basename(path)[:20]) <= offset][-1]
        flip(path, next(batch for batch in batches_of(read_file(path)) if batch.offset == offset).position + 100)

    def barnabas(self, *args, status=0, program=BARNABAS):
        done = subprocess.run([program, '-b', self.cluster.bootstrap, *args], capture_output=True, text=True, timeout=120,
                              env=dict(os.environ, XDG_STATE_HOME=self.cluster.root))
        self.assertEqual(done.returncode, status, done.stdout + done.stderr + self.cluster.logs())
        return done.stdout + done.stderr

    def skip(self, *args, status=0):
        return self.barnabas('partition', 'skip-damage', TOPIC + '-0', *args, status=status)

    def wait_for_ranges(self, expected):
        def ranges():
            done = subprocess.run([BARNABAS, '-b', self.cluster.bootstrap, 'partition', 'list', '--damage', '--format', 'json'],
                                  capture_output=True, timeout=60)
            return [(row['broker'], row['first_offset'], row['next_offset'], row['state']) for row in json.loads(done.stdout or '[]')
                    if row['state'] is not None]
        self.cluster.until('the damaged ranges %s' % expected, lambda: ranges() == expected)

    def totals(self, name):
        return [row['damage'][name] for row in self.cluster.console('log-dirs')]


class OneReplica(DamageTest):
    def check_private_api(self):
        def advertised(software):
            response = conn.call('ApiVersions', 3, ClientSoftwareName=software, ClientSoftwareVersion='1')
            return {api['ApiKey'] for api in response['ApiKeys']}

        def skip_error(topic_id, first_offset, next_offset):
            name = bytes([len(TOPIC) + 1 & 127 | 128, len(TOPIC) + 1 >> 7]) + TOPIC.encode()
            return conn.request(SKIP_DAMAGE, 0, b'\0' + name + topic_id + struct.pack('>iqq?b', 0, first_offset, next_offset, True, 0)).take('bih')[2]

        with Conn(self.leader().address) as conn:
            self.assertEqual(advertised(b'barnabas') - advertised(b'librdkafka'), {RELAY, DESCRIBE_LINKS, SKIP_DAMAGE, DESCRIBE_STATISTICS, RESET_OFFSETS} | POLICIES | SET_ASIDE | BLOCKS | SELF_HEALING | BACKUPS | HISTORY | ADOPTION | SHARED_ENTRIES)
            with open(files_of(self.leader(), PARTITION, 'partition.metadata')[0]) as file:
                topic_id = base64.urlsafe_b64decode(file.read().split()[-1] + '==')
            self.assertEqual(skip_error(bytes(16), 100, 110), INCONSISTENT_TOPIC_ID)
            for offsets in (100, 120), (90, 110), (101, 110), (0, 10), (-1, 2 ** 63 - 1):
                self.assertEqual(skip_error(topic_id, *offsets), OFFSET_OUT_OF_RANGE)

    def check_keys(self):
        script = os.path.join(self.cluster.root, 'script')
        with open(script, 'w') as file:
            file.write('keys 9 Tab Tab Tab Tab\nsave-screen {0}.dirs\nkeys a d a m Enter\nsave-screen {0}.list\nkeys j Ctrl+D\nsave-screen {0}.preview\n'.format(script))
        self.barnabas('--no-recording', '--script', script, program=CONSOLE_DRIVER)
        self.assertRegex(read(script + '.dirs'), r'(?m)^ +1 .* damaged *$')
        self.assertRegex(read(script + '.list'), r' 100 .*no intact copy.*\n.* 300 .*no intact copy')
        self.assertIn('offsets 300-309: at most 10 records', read(script + '.preview'))

    def test_damaged_batches_are_reported_and_skipped(self):
        self.start(1)
        broker = self.cluster.broker(1)
        for offset in 100, 300:
            self.damage(broker, offset)
        self.restart()
        for offset in 100, 105, 300:
            wait_for('CORRUPT_MESSAGE', lambda offset=offset: self.fetch_error(offset) == CORRUPT_MESSAGE)
        self.produce([b'new'])
        self.assertEqual(self.fetch_error(90), 0)
        self.assertEqual(self.consume(310), self.values[310:])

        with Conn(broker.address) as conn:  # No level of detail omits the damaged ranges.
            self.assertEqual(conn.set_broker_config('', 'metrics.detail', 'minimal'), 0)
        health = self.barnabas('cluster', 'check', status=2)
        self.assertIn(PARTITION + ' is damaged at offsets 100-109 on broker 1: no replica has an intact copy', health)
        self.assertIn('barnabas partition skip-damage %s-0 300' % TOPIC, health)
        metrics = self.endpoints[broker].scrape()
        self.assertEqual(metrics['barnabas_damaged_ranges{state="no_copy"}'], 2)
        self.assertEqual(metrics['barnabas_damaged_range_bytes{topic="%s",state="no_copy",first_offset="100",last_offset="109",partition="0"}' % TOPIC],
                         batches_of(self.original)[10].size)

        self.check_private_api()
        self.check_keys()
        self.assertIn('Add an offset', self.skip('--confirm', PARTITION, status=1))
        self.assertIn('no running replica reports damage at this offset', self.skip('110', '--confirm', PARTITION, status=1))
        self.assertIn('offsets 100-109: at most 10 records', self.skip('105', '--dry-run'))
        self.assertEqual(json.loads(self.skip('105', '--dry-run', '--format', 'json'))['consequences']['records'], 10)
        self.assertIn('requires --confirm', self.skip('105', status=1))
        self.assertEqual(self.fetch_error(100), CORRUPT_MESSAGE)
        self.assertIn('Skipped offsets 100-109', self.skip('105', '--confirm', PARTITION))
        self.assertIn('Skipped offsets 300-309', self.skip('--confirm', PARTITION))
        self.assertIn('cannot be undone', self.barnabas('change', 'undo', 'last', status=1))
        self.assertRegex(broker.log(), 'User:ANONYMOUS at .* asked to skip the damaged offsets 100 to 109 of %s: done' % PARTITION)
        self.assertEqual(len(files_of(broker, PARTITION, '*.skipped')), 2)
        self.assertEqual(self.totals('skipped'), [2])
        self.assertEqual(self.endpoints[broker].scrape()['kafka_network_requestmetrics_errors_total{request="SkipDamage",error="NONE"}'], 2)

        broker.kill9()
        self.restart()
        self.assertEqual(self.consume(0), self.values[:100] + self.values[110:300] + self.values[310:])
        self.wait_for_ranges([])

    def test_segment_is_restored_from_a_backup(self):
        self.start(1)
        broker = self.cluster.broker(1)
        segment = files_of(broker, PARTITION)[0]
        backup = shutil.copy(segment, self.cluster.root)
        self.damage(broker, 100)
        self.restart()
        wait_for('CORRUPT_MESSAGE', lambda: self.fetch_error(100) == CORRUPT_MESSAGE)
        self.assertIn(segment, self.barnabas('partition', 'list', '--damage'))
        self.assertEqual(broker.stop(), 0)
        shutil.copy(backup, segment)
        self.restart()
        self.assertEqual(self.consume(0), self.values)

    def test_damaged_index_is_rebuilt(self):
        self.start(1)
        broker = self.cluster.broker(1)
        index = files_of(broker, PARTITION, '*.index')[0]
        offset = struct.unpack_from('>i', read_file(index), 8)[0]
        flip(index, 15, 3)  # The position of the second entry.
        self.restart()
        self.assertEqual(self.consume(offset + 1), self.values[offset + 1:])
        self.cluster.until('the rebuilt index', lambda: self.totals('rebuilt_files') != [0])
        self.assertEqual(self.totals('found'), [0])
        self.assertEqual(contents_of(broker, PARTITION), self.original)


class ThreeReplicas(DamageTest):
    def read_from_each_broker(self, expected):
        for broker in self.cluster.brokers:
            self.cluster.command('partition', 'elect', PARTITION, '--to', str(broker.node_id))
            self.assertEqual(self.consume(0), expected)

    @pytest.mark.slow
    def test_each_replica_is_damaged_in_another_batch(self):
        self.start(3)
        for broker in self.cluster.brokers:
            self.damage(broker, 100 * broker.node_id)
        self.restart()
        self.read_from_each_broker(self.values)
        self.assertEqual(self.totals('repaired'), [1, 1, 1])
        self.assertEqual(self.totals('repaired_bytes'), [batches_of(self.original)[0].size] * 3)
        for broker in self.cluster.brokers:
            self.assertEqual(contents_of(broker, PARTITION), self.original)
            self.assertEqual([name for name in os.listdir(broker.data) if name.endswith('-stray')], [])

    @pytest.mark.slow
    def test_every_replica_is_damaged_in_one_batch(self):
        self.start(3)
        for broker in self.cluster.brokers:
            self.damage(broker, 100)
        self.restart()
        wait_for('CORRUPT_MESSAGE', lambda: self.fetch_error(100) == CORRUPT_MESSAGE)
        self.wait_for_ranges([(node, 100, 110, 'no intact copy') for node in (1, 2, 3)])
        self.assertIn('offsets 100-109 on brokers 1, 2, 3', self.barnabas('cluster', 'check', status=2))
        self.produce([b'new'])

        self.assertEqual(self.cluster.broker(3).stop(), 0)
        self.wait_for_ranges([(node, 100, 110, 'source unavailable') for node in (1, 2)])
        self.assertIn('Offline broker 3 may have an intact copy', self.skip('--dry-run'))
        self.assertIn('no running replica reports damage there', self.skip('--confirm', PARTITION))
        self.cluster.broker(3).start()
        self.cluster.wait_in_sync(TOPIC, 1)
        self.read_from_each_broker(self.values[:100] + self.values[110:])
        self.assertEqual(len({contents_of(broker, PARTITION) for broker in self.cluster.brokers}), 1)
