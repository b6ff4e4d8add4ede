"""Clusters with an object store, transactions and committed offsets, for the tests of restores and undeletes."""
import collections
import json
import os
import re
import shlex
import struct
import subprocess
import threading
import time

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.kafka_client import text
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import GROUP, TRANSACTION, Client, one_topic

OFFSET_COMMIT, OFFSET_FETCH, INIT_PRODUCER_ID, ADD_PARTITIONS_TO_TXN, END_TXN = 8, 9, 22, 24, 26
TARGET = 'remote.backup.target.ms=1000'
TIERED = 'remote.storage.enable=true local.retention.ms=1 ' + TARGET
Record = collections.namedtuple('Record', 'offset timestamp_ms key value')


class BackupCluster(Cluster):
    def __init__(self, test, count, store, prefix, *settings, **options):
        """`store` is the settings that select the object store. The cluster starts at once, and ends with the test."""
        super().__init__(count, *KAFKA_TIMEOUTS, *map('='.join, store.items()), 'rsm.config.key.prefix=' + prefix,
                         'remote.log.storage.system.enable=true', 'remote.log.manager.task.interval.ms=200',
                         'remote.backup.interval.ms=500', 'remote.backup.target.min.ms=1', 'log.retention.check.interval.ms=500',
                         'log.initial.task.delay.ms=0', 'log.cleaner.backoff.ms=200', 'auto.create.topics.enable=false',
                         'rlmm.config.remote.log.metadata.topic.num.partitions=2', 'offsets.topic.num.partitions=3',
                         'transaction.state.log.num.partitions=1', 'group.initial.rebalance.delay.ms=0', *settings, **options)
        self.client = Client({b.node_id: b.address for b in self.brokers}, threading.Event(), threading.Event())
        test.addCleanup(self.close)
        test.addCleanup(self.client.close)
        self.start()

    def attempt(self, line):
        return subprocess.run([BARNABAS, '-b', self.bootstrap, '--timeout', '30', '--sample', '0', *shlex.split(line)],
                              capture_output=True, text=True, timeout=120, env=dict(os.environ, XDG_STATE_HOME=self.root))

    def run(self, line, status=0):
        """Returns both outputs of a console command."""
        done = self.attempt(line)
        assert done.returncode == status, '%s: status %d\n%s%s\n%s' % (line, done.returncode, done.stdout, done.stderr, self.logs())
        return done.stdout + done.stderr

    def rows(self, line):
        """Returns a listing, which may be incomplete."""
        return json.loads(self.attempt(line + ' --format json').stdout or '[]')

    def status(self, topic):
        return next((row for row in self.rows('backup describe') if row['topic'] == topic), {})

    def wait_backed_up(self, *topics):
        self.until('no exposure of %s' % (topics,), lambda: set(topics) <= {
            row['topic'] for row in self.rows('backup describe') if row['exposure_ms'] == 0 and 'lower_bounds' not in row})

    def wait_for_checkpoint(self):
        """Waits until a backup checkpoint has the current offsets. A round that begins eight intervals after the last one writes it."""
        for pause_s in 0, 0, 4, 0, 0:
            time.sleep(pause_s)
            old = self.described_at()
            self.until('the next description', lambda: self.described_at() != old)

    def described_at(self):
        return re.findall(r'described at [-0-9: ]+', self.attempt('backup list').stdout)

    def write(self, topic, partition, label, count=10, transaction=None):
        batch = batch_of([b'%s-%d' % (label.encode(), i) for i in range(count)], transaction and transaction.producer,
                         keys=[b'key-%d' % i for i in range(count)])
        self.client.produce(topic, {partition: batch}, lambda *_: None, transaction and transaction.name)

    def read(self, topic, partition=0):
        """Returns what a read_committed consumer sees."""
        out = self.kcat('-C', '-t', topic, '-p', str(partition), '-e', '-q', '-Z', '-X', 'isolation.level=read_committed',
                        '-X', 'check.crcs=true', '-X', 'fetch.wait.max.ms=10', '-f', '%o %T %k %s\n', seconds=60)
        return [Record(int(offset), int(time), key, value) for offset, time, key, value in map(str.split, out.decode().splitlines())]

    def commit(self, group, topic, partition, offset):
        body = text(group) + struct.pack('>ihq', -1, 0, -1) + one_topic(topic, [struct.pack('>iqh', partition, offset, 0)])
        self.client.call_coordinator(GROUP, group, OFFSET_COMMIT, 2, body)

    def committed(self, group, topic, partition=0):
        data = self.client.call_coordinator(GROUP, group, OFFSET_FETCH, 2, text(group) + one_topic(topic, [struct.pack('>i', partition)]))
        return struct.unpack_from('>q', data, len(text(topic)) + 12)[0]


class Transaction:
    """Writes one batch to each (topic, partition), with values that start with the transactional id."""

    def __init__(self, cluster, name, partitions):
        self.cluster, self.name = cluster, name
        self.producer = struct.unpack_from('>qh', self.call(INIT_PRODUCER_ID, struct.pack('>i', 600000), 4), 6)
        for topic, partition in partitions:
            self.call(ADD_PARTITIONS_TO_TXN, struct.pack('>qh', *self.producer) + one_topic(topic, [struct.pack('>i', partition)]))
            cluster.write(topic, partition, name, transaction=self)

    def call(self, api_key, fields, error_at=-2):
        return self.cluster.client.call_coordinator(TRANSACTION, self.name, api_key, 0, text(self.name) + fields, error_at)

    def end(self, commits):
        self.call(END_TXN, struct.pack('>qh?', *self.producer, commits))
