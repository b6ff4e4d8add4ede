"""Flips random bits in all kinds of files of three nodes under traffic, and then restarts each node.

No client may see an error or a wrong record, and the replicas must end up equal. A batch is never damaged on every replica.
FLIPS sets the number of flips. SEED repeats the choice of nodes and kinds of files; their contents depend on timing.
"""
import collections
import glob
import itertools
import os
import random
import subprocess
import threading
import time
import unittest

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, LineCounter, read, wait_for
from tests.support.damage_fixture import Paused, batches_of, contents_of, files_of, flip, read_file, use_a_real_disk
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABASD, CLIENT_HISTORY_PRODUCER, TRANSACTION_PRODUCER
from tests.support.variants import LONG_SEED, Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat')]
FLIPS = 42  # Each kind of file once on each node.
SEED = 1
PARTITIONS = 2
TOPICS = 'plain', 'ledger'
REPLICATED = ['%s-%d' % (topic, partition) for topic in TOPICS for partition in range(PARTITIONS)] + ['__consumer_offsets-0', '__transaction_state-0']
METADATA = '__cluster_metadata-0/0*.[lc]*'  # Segments and snapshots.
# Paths within a log directory. One round of flips visits each row once.
KINDS = ['plain-?/*.log', 'ledger-?/*.log', 'ledger-?/*.log', '__[ct][or]*-0/*.log', METADATA,
         '[pl]*-?/*.index', '[pl]*-?/*.timeindex', 'ledger-?/*.txnindex', '[pl]*-?/*.snapshot', '*-?/leader-epoch-checkpoint',
         '*-?/partition.metadata', '*-offset-checkpoint', 'ledger-?/*.txnsum', 'meta.properties']
CONSUMER = ['-q', '-X', 'check.crcs=true', '-X', 'isolation.level=read_committed', '-X', 'auto.offset.reset=error', '-f', '%t %p %o %T %s\n']
Record = collections.namedtuple('Record', 'offset timestamp value')


def setUpModule():
    use_a_real_disk()


def parse_records(output):
    """Returns {(topic, partition): records}."""
    records = collections.defaultdict(list)
    for line in output.splitlines():
        topic, partition, offset, timestamp, value = line.split()
        records[topic, int(partition)].append(Record(int(offset), int(timestamp), value))
    return records


def previous_marker_offset(record):
    """Returns the offset before the first record of this record's transaction, whose values are "N:0", "N:1" and so on."""
    return record.offset - int(record.value.split(':')[1]) - 1


class Flipper:
    def __init__(self, cluster):
        self.cluster = cluster
        self.random = random.Random(SEED)
        self.batches = collections.defaultdict(list)  # By path. Each batch is parsed before it can be damaged.
        self.damaged = collections.defaultdict(set)  # The nodes, by partition and base offset.
        self.history = []
        self.backoffs_ms = itertools.count(15000)  # A repeated value would write no record.

    def known_batches(self, path):
        try:
            data = read_file(path)
        except FileNotFoundError:  # A running node is replacing its metadata log.
            return []
        known = self.batches[path]
        while known and known[-1].position + known[-1].size > len(data):
            known.pop()
        known += batches_of(data, known[-1].position + known[-1].size if known else 0)
        return known

    def choose_in_segment(self, broker, path):
        """Returns a position in a batch that every replica has and that stays intact on one of them, or None."""
        partition = os.path.basename(os.path.dirname(path))
        common_end = min(max((batch.next_offset for segment in files_of(node, partition)[-2:] for batch in self.known_batches(segment)), default=0)
                         for node in self.cluster.brokers)
        allowed = [batch for batch in self.known_batches(path)
                   if batch.next_offset <= common_end and len(self.damaged[partition, batch.offset] | {broker}) < len(self.cluster.brokers)]
        if not allowed:
            return None
        batch = self.random.choice(allowed)
        self.damaged[partition, batch.offset].add(broker)
        # Half of the flips hit the header, part of which the CRC does not cover.
        return batch.position + self.random.randrange(self.random.choice([61, batch.size]))

    def try_flip(self, broker, kind):
        if kind == METADATA:  # A repair replaces the log with a snapshot, so the log needs new records.
            with Conn(broker.address) as conn:
                conn.set_broker_config('', 'log.cleaner.backoff.ms', str(next(self.backoffs_ms)))
        with Paused(broker):
            paths = [path for path in sorted(glob.glob(os.path.join(broker.data, kind))) if os.path.getsize(path) > 0]
            if not paths:
                return False
            path = self.random.choice(paths)
            position = self.choose_in_segment(broker, path) if path.endswith('.log') else self.random.randrange(os.path.getsize(path))
            if position is None:
                return False
            bit = self.random.randrange(8)
            flip(path, position, bit)
        self.history.append('node %d %s byte %d bit %d' % (broker.node_id, os.path.relpath(path, broker.data), position, bit))
        return True

    def run(self):
        targets = list(itertools.product(self.cluster.brokers, KINDS))
        self.random.shuffle(targets)
        for broker, kind in itertools.islice(itertools.cycle(targets), FLIPS):
            wait_for('a file like %s on node %d' % (kind, broker.node_id), lambda: self.try_flip(broker, kind))
            time.sleep(0.2)


class RandomDamage(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, 'offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1', 'group.initial.rebalance.delay.ms=0',
                               'log.flush.offset.checkpoint.interval.ms=2000', 'log.scrubber.backoff.ms=3000', *KAFKA_TIMEOUTS)
        self.addCleanup(self.cluster.close)
        self.cluster.start()
        for topic in TOPICS:
            self.cluster.command('topic', 'create', topic, str(PARTITIONS), '3', 'min.insync.replicas=2', 'internal.segment.bytes=8192',
                                 'index.interval.bytes=256')
            self.cluster.wait_in_sync(topic, PARTITIONS)
        self.flipper = Flipper(self.cluster)
        self.clients = {}
        self.cold_reads = []
        self.cold_error = None
        self.stopping = threading.Event()

    def path(self, name):
        return os.path.join(self.cluster.root, name)

    def start_client(self, name, *command):
        with open(self.path(name), 'w') as out, open(self.path(name + '.err'), 'w') as errors:
            self.clients[name] = self.enterContext(subprocess.Popen(command, stdout=out, stderr=errors, stdin=subprocess.DEVNULL))
        self.addCleanup(self.clients[name].kill)

    def stop_client(self, name):
        self.clients[name].terminate()
        self.assertEqual(self.clients[name].wait(150), 0, '%s: %s' % (name, read(self.path(name + '.err'))[-2000:]))
        return read(self.path(name))

    def read_topic(self, topic):
        # librdkafka reports the end only after an empty response, which a waiting Fetch never gets under traffic.
        settings = ['-Xfetch.wait.max.ms=1', '-Xfetch.message.max.bytes=4000']
        return parse_records(self.cluster.kcat('-C', '-t', topic, '-o', 'beginning', '-e', *settings, *CONSUMER).decode())

    def check_time_lookups(self, topic, records, choice):
        """A lookup may return a marker or an aborted record, so the test compares the next committed record."""
        times = {partition: choice(rows).timestamp for (_, partition), rows in records.items()}
        output = self.cluster.kcat('-Q', '-m', '60', *['-t%s:%d:%d' % (topic, *pair) for pair in times.items()]).decode()
        found = {int(words[1].strip('[]')): int(words[3]) for words in map(str.split, output.splitlines())}
        for partition, timestamp in times.items():
            rows = records[topic, partition]
            expected = next(row for row in rows if row.timestamp >= timestamp)
            if topic == 'ledger' and found[partition] == previous_marker_offset(expected):
                continue  # EndTxn returns before the marker is written, so the next transaction's records can be older than it.
            self.assertEqual(next((row for row in rows if row.offset >= found[partition] >= 0), None), expected,
                             '%s-%d at time %d: found offset %d' % (topic, partition, timestamp, found[partition]))

    def read_repeatedly(self):
        choice = random.Random(SEED).choice
        try:
            while not self.stopping.wait(0.2):
                for topic in TOPICS:
                    self.cold_reads.append(self.read_topic(topic))
                    self.check_time_lookups(topic, self.cold_reads[-1], choice)
        except (AssertionError, subprocess.TimeoutExpired) as error:
            self.cold_error = error

    def run_traffic(self):
        """Damages and restarts the nodes under traffic, and returns the values that consumers must see."""
        bootstrap = self.cluster.bootstrap
        self.start_client('plain', CLIENT_HISTORY_PRODUCER, bootstrap, 'plain', str(PARTITIONS), '200', 'p', 'enable.idempotence=true', 'linger.ms=20')
        self.start_client('ledger', TRANSACTION_PRODUCER, bootstrap, 'ledger', str(PARTITIONS))
        # Without -E, kcat exits once it has lost a connection to every broker, even if they were restarted one at a time.
        self.start_client('group', 'kcat', '-b', bootstrap, '-E', '-u', *CONSUMER, '-X', 'auto.offset.reset=earliest', '-X', 'auto.commit.interval.ms=200',
                          '-G', 'readers', *TOPICS)
        committed, consumed = LineCounter(self.path('ledger'), b'committed'), LineCounter(self.path('group'), b'')
        wait_for('closed segments', lambda: committed() > 30 and consumed() > 0 and contents_of(self.cluster.broker(1), '__consumer_offsets-0'))
        reader = threading.Thread(target=self.read_repeatedly)
        reader.start()
        try:
            self.flipper.run()
        finally:
            self.stopping.set()
            reader.join()
        if self.cold_error:
            raise self.cold_error
        self.assertGreater(len(self.cold_reads), 0)
        for broker in self.cluster.brokers:
            for node in self.cluster.brokers:
                self.assertIsNone(node.process.poll(), node.log()[-4000:])
            self.assertEqual(broker.stop(), 0, broker.log())
            broker.start()
            self.cluster.command('cluster', 'check', '--wait', '--timeout', '100')

        expected = collections.defaultdict(list)
        for words in map(str.split, self.stop_client('plain').splitlines()):
            self.assertIn(words[0], ('send', 'ok'), words)
            if words[0] == 'ok':
                expected['plain', int(words[2])].append('p:' + words[1])
        for outcome, number in map(str.split, self.stop_client('ledger').splitlines()):
            for partition in range(PARTITIONS if outcome == 'committed' else 0):
                expected['ledger', partition] += ['%s:%d' % (number, i) for i in range(5)]
        return expected

    def check_consumers(self, expected):
        final = {key: rows for topic in TOPICS for key, rows in self.read_topic(topic).items()}
        for key, values in expected.items():
            self.assertEqual([row.value for row in final[key]], values, key)
        for records in self.cold_reads:
            for key, rows in records.items():
                self.assertEqual(rows, final[key][:len(rows)], key)
        wait_for('the group to catch up', lambda: self.clients['group'].poll() is not None or all(
            '%s %d %d ' % (*key, rows[-1].offset) in read(self.path('group')) for key, rows in final.items()))
        # A group may read a record again after its coordinator has moved.
        for key, rows in parse_records(self.stop_client('group')).items():
            self.assertEqual(sorted(set(rows)), final[key], key)
        self.assertNotRegex(read(self.path('group.err')), '(?i)crc|corrupt|bad message|invalid')
        return final

    def check_every_replica_serves(self, final):
        choice = random.Random(SEED).choice
        for broker in self.cluster.brokers:
            for topic in TOPICS:
                for partition in range(PARTITIONS):
                    self.cluster.command('partition', 'elect', '%s-%d' % (topic, partition), '--to', str(broker.node_id))
                records = self.read_topic(topic)
                for partition in range(PARTITIONS):
                    self.assertEqual(records[topic, partition], final[topic, partition], (broker.node_id, topic, partition))
                for _ in range(3):
                    self.check_time_lookups(topic, records, choice)

    def check_files(self):
        for partition in REPLICATED:
            self.cluster.until('equal replicas of ' + partition, lambda: len({contents_of(broker, partition) for broker in self.cluster.brokers}) == 1)
        self.assertEqual(self.cluster.console('damage'), [])
        for broker in self.cluster.brokers:
            broker.process.terminate()
        for broker in self.cluster.brokers:
            self.assertEqual(broker.process.wait(60), 0)
            self.assertEqual(glob.glob(broker.data + '/[pl]*-stray'), [], 'a replica was discarded')
            verify = subprocess.run([BARNABASD, 'verify', broker.data], capture_output=True, text=True, timeout=120)
            self.assertEqual(verify.returncode, 0, verify.stdout + verify.stderr)

    def test_flips_under_traffic(self):
        try:
            self.check_every_replica_serves(self.check_consumers(self.run_traffic()))
            self.check_files()
        except AssertionError:
            print('SEED=%d, after these flips:\n%s' % (SEED, '\n'.join(self.flipper.history)))
            raise


long = Variant('long', 'damage', FLIPS=200, SEED=LONG_SEED)
