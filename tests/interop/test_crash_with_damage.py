"""Combines crashes with damage to a file or an object, on three nodes with transactions, compaction, a share group and tiering on S3.

One intact copy of every record always remains, so no record may be lost or repeated, and no aborted or deleted one may appear.
The variable SEED repeats the choice of faults; the contents of the files depend on timing.
"""
import collections
import contextlib
import glob
import itertools
import os
import random
import subprocess
import threading

import pytest

from tests.support.cluster import Cluster, LineCounter, read
from tests.support.damage_fixture import files_of
from tests.support.programs import TRANSACTION_PRODUCER
from tests.support.retrying_client import Client
from tests.support.s3_server import S3Server
from tests.support.share_consumer import ShareConsumer
from tests.support.variants import LONG_SEED

pytestmark = [pytest.mark.long, pytest.mark.damage, pytest.mark.needs('kcat')]

FILES = ['ledger-0/*.log', 'ledger-0/*.log', 'ledger-0/*.snapshot', 'ledger-0/*.txn*', 'ledger-0/*index', '*-0/leader-epoch-checkpoint',
         'table-0/*.log', '__transaction_state-0/*.log', '__share_group_state-0/*.log', '__remote_log_metadata-0/*.log', '*-offset-checkpoint']
OBJECTS = ['.log', '.log', '.indexes', '.rsm-manifest']
ROUNDS = 300
RECORDS_PER_TRANSACTION, ABORT_EVERY = 5, 3
KEYS, WRITES_PER_ROUND = 100, 60
SETTINGS = ['remote.log.storage.system.enable=true', 'remote.backup.interval.ms=2000',
            'remote.log.manager.task.interval.ms=200', 'remote.log.manager.task.retry.backoff.max.ms=1000',
            'log.retention.check.interval.ms=200', 'log.initial.task.delay.ms=0', 'log.cleaner.backoff.ms=200', 'log.scrubber.backoff.ms=1000',
            'log.segment.delete.delay.ms=0', 'min.insync.replicas=2',
            'log.flush.offset.checkpoint.interval.ms=5000',  # Otherwise the journal's replay would undo most damage to the internal topics.
            *(topic + '.num.partitions=1' for topic in
              ('offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic', 'rlmm.config.remote.log.metadata.topic'))]


def base_offset(path):
    return int(os.path.basename(path)[:20])


class Scenario:
    def __init__(self, cluster, s3, cleanup):
        self.cluster, self.s3, self.random = cluster, s3, random.Random(LONG_SEED)
        for command in ('topic create ledger 1 3 remote.storage.enable=true internal.segment.bytes=2048 index.interval.bytes=256',
                        'topic create table 1 3 cleanup.policy=compact internal.segment.bytes=1024 min.cleanable.dirty.ratio=0.01 delete.retention.ms=2000',
                        'group alter workers share.auto.offset.reset=earliest share.isolation.level=read_committed'):
            cluster.command(*command.split())
        self.outcomes = os.path.join(cluster.root, 'outcomes')
        with open(self.outcomes, 'w') as out:
            self.producer = cleanup.enter_context(subprocess.Popen(
                [TRANSACTION_PRODUCER, cluster.bootstrap, 'ledger', '1', 'log_level=2', 'reconnect.backoff.max.ms=500'], stdout=out))
        cleanup.callback(self.producer.kill)
        self.committed = LineCounter(self.outcomes, b'committed')
        client = Client({broker.node_id: broker.address for broker in cluster.brokers}, threading.Event(), threading.Event())
        self.worker = ShareConsumer(client, 'workers', 'ledger', 0)
        self.ledger, self.table, self.writes, self.last_copy = [], {}, 0, None
        self.recent_starts = collections.deque([0], maxlen=3)

    def read(self, topic, offset, fields, isolation='read_committed'):
        output = self.cluster.kcat('-C', '-e', '-q', '-Z', '-t', topic, '-o', str(offset), '-f', fields + '\n', '-Xfetch.wait.max.ms=1',
                                   '-Xcheck.crcs=true', '-Xauto.offset.reset=error', '-Xisolation.level=' + isolation, seconds=600)
        return [line.split() for line in output.decode().splitlines()]

    def write_table(self):
        # Compaction keeps an empty batch for each idempotent producer, and librdkafka 2.0 fails after ten responses that hold only those.
        rows = [(str(self.random.randrange(KEYS)), self.random.choice(['', str(self.writes + i)])) for i in range(WRITES_PER_ROUND)]
        self.cluster.kcat('-P', '-Z', '-K:', '-t', 'table', '-Xmax.in.flight=1', '-Xbatch.num.messages=3',
                          data=''.join('%s:%s\n' % row for row in rows).encode())
        self.writes += len(rows)
        self.table.update(rows)

    def check_table(self):
        rows = self.read('table', 'beginning', '%k %s')
        wrong = {pair for pair in dict(rows).items() if pair[1] != 'NULL'} ^ {pair for pair in self.table.items() if pair[1]}
        assert not wrong, 'keys with the wrong last value: %s' % sorted(wrong)
        return len(rows)

    def check_ledger(self, first):
        """Reads from the committed record number `first` on. Returns True if every acknowledged transaction was visible."""
        acknowledged = self.committed() * RECORDS_PER_TRANSACTION
        rows = [(int(offset), value) for offset, value in self.read('ledger', self.ledger[first][0] if first else 0, '%o %s')]
        expected = ('%d:%d' % (n, i) for n in itertools.count() if n % ABORT_EVERY for i in range(RECORDS_PER_TRANSACTION))
        for row, value in zip(rows, itertools.islice(expected, first, None)):
            assert row[1] == value, 'offset %d has %s instead of %s' % (*row, value)
        assert all(old == new for old, new in zip(self.ledger[first:], rows)), 'records have moved to other offsets'
        self.ledger[first:first + len(rows)] = rows
        return first + len(rows) >= acknowledged

    def check_clients(self, first):
        self.cluster.until('all committed transactions are visible', lambda: self.check_ledger(first))
        self.recent_starts.append(len(self.ledger) - 1)
        self.cluster.until('the share group receives every record', lambda: self.worker.poll({offset for offset, _ in self.ledger}))
        self.check_table()

    def local_starts(self):
        return [base_offset(files[0]) if (files := files_of(broker, 'ledger-0')) else 0 for broker in self.cluster.brokers]

    def set_local_retention(self, value):
        self.cluster.command('topic', 'alter', 'ledger', 'local.retention.bytes=%d' % value)

    def await_new_copy(self):
        """Returns the key, without its suffix, of a new remote segment that the replicas keep locally."""
        self.set_local_retention(-2)
        newest = max(base_offset(path) for broker in self.cluster.brokers for path in files_of(broker, 'ledger-0'))

        def find():
            assert self.producer.poll() is None, 'the transactional producer has failed'
            return [key for key in self.s3.keys(self.last_copy) if key.endswith('.rsm-manifest') and base_offset(key) > newest]
        return self.cluster.until('a segment is copied', find)[0].removesuffix('.rsm-manifest')

    def damaged(self, data):
        """Returns a description and the new content, which is None for a deletion."""
        at = self.random.randrange(len(data))
        return self.random.choice([('deleted', None), ('cut at %d' % at, data[:at]),
                                   ('zeroed at %d' % at, data[:at] + bytes(len(data[at:at + 512])) + data[at + 512:]),
                                   ('flipped at %d' % at, data[:at] + bytes([data[at] ^ 1 << self.random.randrange(8)]) + data[at + 1:])])

    def damage_object(self, key):
        how, data = self.damaged(self.s3.request('GET', key)[1])
        status, body = self.s3.request('DELETE', key) if data is None else self.s3.request('PUT', key, body=data)
        assert status in (200, 204), body
        return '%s %s' % (key, how)

    def damage_files(self, broker, pattern):
        paths = [path for path in sorted(glob.glob(os.path.join(broker.data, pattern))) if os.path.getsize(path) > 0]
        assert paths, 'node %d has no file like %s' % (broker.node_id, pattern)
        done = []
        # Only the loss of all snapshots makes a broker need the remote ones.
        for path in paths if pattern.endswith('.snapshot') else [self.random.choice([paths[0], self.random.choice(paths)])]:
            with open(path, 'r+b') as file:
                how, data = self.damaged(file.read())
                file.seek(0)
                file.truncate(file.write(data or b''))
            if data is None:
                os.remove(path)
            done.append('%s %s' % (os.path.relpath(path, broker.data), how))
        return ', '.join(done)

    def run_round(self, number, target):
        self.write_table()
        stem = self.last_copy = self.await_new_copy()
        victims = self.random.sample(self.cluster.brokers, self.random.choice([1, 1, 2, 3]))
        for broker in victims:
            broker.kill9()
        fault = self.damage_object(stem + target) if target in OBJECTS else self.damage_files(victims[0], target)
        print('round %d: killed %s; %s' % (number, [broker.node_id for broker in victims], fault), flush=True)
        for broker in victims:
            broker.start(wait=False)
        for broker in victims:
            broker.wait_ready()
        self.cluster.command('cluster', 'check', '--wait', '--timeout', '100')
        for partition in 'ledger-0', 'table-0':  # The damaged node serves the reads.
            self.cluster.command('partition', 'elect', partition, '--to', str(victims[0].node_id))
        self.check_clients(self.recent_starts[0])
        self.set_local_retention(1)
        self.cluster.until('the local copies are deleted', lambda: min(self.local_starts()) > base_offset(stem))

    def run(self):
        self.write_table()
        self.cluster.until('transactions commit', lambda: self.committed() > 20)
        self.check_clients(0)
        targets = self.random.sample(FILES + OBJECTS, len(FILES + OBJECTS))
        for number, target in zip(range(ROUNDS), itertools.cycle(targets)):
            self.run_round(number + 1, target)
        self.producer.terminate()
        assert self.producer.wait(150) == 0, read(self.outcomes)[-200:]
        self.check_clients(0)
        assert len(self.ledger) == self.committed() * RECORDS_PER_TRANSACTION
        aborted = {int(offset) for offset, in self.read('ledger', 0, '%o', 'read_uncommitted')} - dict(self.ledger).keys()
        assert aborted and not aborted & self.worker.received, 'the share group has received aborted records'
        assert self.worker.accepted and self.check_table() < self.writes, 'nothing was accepted, or nothing was compacted'
        self.cluster.command('cluster', 'check', '--wait', '--timeout', '100')
        print('%d rounds, %d committed and %d aborted records' % (ROUNDS, len(self.ledger), len(aborted)))


def test_crashes_with_damage():
    print('SEED=%d' % LONG_SEED)
    with S3Server() as s3, contextlib.ExitStack() as cleanup:
        cluster = Cluster(3, *('%s=%s' % pair for pair in s3.settings().items()), *SETTINGS)
        cleanup.callback(cluster.close)
        Scenario(cluster.start(), s3, cleanup).run()
