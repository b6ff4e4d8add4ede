"""A broker with default sizes in a cgroup of 128 MiB tiers to an S3 server and serves 1,000 clients, for RUN_SECONDS (600).

400 clients produce, 550 read recent records and commit offsets, and 50 replay from the store. They pause between requests,
but twice a minute all send at once. Every batch that is read is compared with the one that was acknowledged at its offset.
No connection may close.
"""
import collections
import os
import random
import resource
import struct
import tempfile
import threading
import time
import traceback

import pytest

from tests.support.cgroup_fixture import TIERING, LimitedBroker
from tests.support.cluster import wait_for
from tests.support.kafka_client import Conn, text
from tests.support.metrics_fixture import commit
from tests.support.record_batch_builder import batch_of
from tests.support.s3_server import S3Server

pytestmark = [pytest.mark.long, pytest.mark.memory, pytest.mark.root]
RUN_SECONDS = 600
MIB, OFFSET_COMMIT = 1 << 20, 8
COORDINATOR_NOT_AVAILABLE = 15  # The write took longer than offsets.commit.timeout.ms.
TOPIC, PARTITIONS, BURST_SECONDS, PAUSE_SECONDS = 'events', 16, 30, 20
CONTENT_AT = 16  # The broker changes the offset and the leader epoch before this position.
BATCHES = [batch_of([os.urandom(size)], is_gzip=i % 3 == 0) for i, size in enumerate([1000] * 10 + [20000] * 14 + [200000] * 6 + [900000] * 2)]
BY_CONTENT = {batch[CONTENT_AT:]: batch for batch in BATCHES}


def interleave(*steps):
    """Runs generators that yield after sending a request, so that their requests are in flight together."""
    while steps:
        steps = [step for step in steps if next(step, True) is None]


class Load:
    def __init__(self, broker):
        self.broker = broker
        self.batches = [{} for _ in range(PARTITIONS)]  # {offset: batch}; each batch has one record.
        self.totals = collections.Counter()
        self.lock = threading.Lock()
        self.stopped = threading.Event()
        self.failures = []

    def note(self, kind, partition, offset, batch):
        with self.lock:
            assert self.batches[partition].setdefault(offset, batch) is batch, 'wrong record at %d of partition %d' % (offset, partition)
            self.totals[kind] += len(batch)

    def local_start(self, partition):
        return min(int(name[:-4]) for name in os.listdir('%s/%s-%d' % (self.broker.data, TOPIC, partition)) if name.endswith('.log'))

    def read(self, kind, conn, partition, offset, end):
        deadline = time.monotonic() + 300
        while offset < end:
            assert time.monotonic() < deadline, 'no record at %d of partition %d' % (offset, partition)
            yield conn.send_fetch(TOPIC, partition, offset, MIB)
            offset = self.check(kind, partition, offset, conn.fetch_response())

    def check(self, kind, partition, offset, data):
        """Returns the next offset."""
        at = 0
        while at + 12 <= len(data):
            base_offset, size = struct.unpack_from('>qi', data, at)
            if at + 12 + size > len(data):
                break
            assert base_offset == offset, 'offset %d instead of %d' % (base_offset, offset)
            batch = BY_CONTENT.get(data[at + CONTENT_AT:at + 12 + size])
            assert batch, 'damaged record at %d of partition %d' % (offset, partition)
            self.note(kind, partition, offset, batch)
            at, offset = at + 12 + size, offset + 1
        return offset

    def produce(self, conn, partition):
        batch = random.choice(BATCHES)
        yield conn.send_produce(TOPIC, {partition: batch}, 300000)
        error, offset = conn.produce_response()[partition]
        assert error == 0, 'Produce error %d' % error
        self.note('produced', partition, offset, batch)

    def consume(self, conn, partition):
        end = len(self.batches[partition])
        yield from self.read('consumed', conn, partition, end - 1, end)
        yield conn.send(OFFSET_COMMIT, 2, text(conn.client_id) + struct.pack('>ihqi', -1, 0, -1, 1) + text(TOPIC) +
                        struct.pack('>iiqh', 1, partition, end, 0))
        error, = struct.unpack('>h', conn.response().data[-2:])
        assert error in (0, COORDINATOR_NOT_AVAILABLE), 'OffsetCommit error %d' % error
        self.totals['late commits' if error else 'commits'] += 1

    def replay(self, conn, partition):
        end = self.local_start(partition)
        offset = random.randrange(end)
        yield from self.read('replayed', conn, partition, offset, min(end, offset + 20))

    def run_clients(self, step, count):
        try:
            conns = [Conn(self.broker.address, 300, client_id='%s-%d' % (step.__name__, i)) for i in range(count)]
            burst_at = 0
            while not self.stopped.wait(1):
                chosen = random.sample(range(count), count // PAUSE_SECONDS)
                if time.monotonic() >= burst_at:
                    chosen, burst_at = range(count), (time.monotonic() // BURST_SECONDS + 1) * BURST_SECONDS
                interleave(*(step(conns[i], i % PARTITIONS) for i in chosen))
        except Exception:
            self.failures.append(traceback.format_exc())
            self.stopped.set()

    def progress(self):
        with self.lock:
            return {**{kind + ' MiB': self.totals[kind] // MIB for kind in ('produced', 'consumed', 'replayed')},
                    'commits': self.totals['commits'], 'records only in the store': sum(map(self.local_start, range(PARTITIONS)))}

    def run(self, conn):
        assert conn.create_topic(TOPIC, PARTITIONS, 1, [('remote.storage.enable', 'true'), ('segment.bytes', str(10 * MIB)),
                                                        ('local.retention.bytes', '1'), ('file.delete.delay.ms', '0')]) == 0
        wait_for('leaders', lambda: list(conn.leaders(TOPIC).values()) == [1] * PARTITIONS)
        for partition in range(PARTITIONS):
            while sum(map(len, self.batches[partition].values())) < (11 + partition / 2) * MIB:
                interleave(*(self.produce(conn, partition) for _ in range(10)))
        wait_for('a remote segment of each partition', lambda: all(map(self.local_start, range(PARTITIONS))), 300)
        wait_for('the offsets topic', lambda: commit(conn, 'first', TOPIC, {0: 0}))
        clients = [threading.Thread(target=self.run_clients, args=client, daemon=True)
                   for client in ((self.produce, 400), (self.consume, 550), (self.replay, 50))]
        for client in clients:
            client.start()
        for minute in range(max(RUN_SECONDS // 60, 1)):
            before = self.progress()
            assert not self.stopped.wait(60), self.failures[0]
            after = self.progress()
            print('minute %d: %s, peak %.1f MiB' % (minute + 1, after, self.broker.peak_resident_mib()), flush=True)
            assert all(after[kind] > before[kind] for kind in after), 'no progress since %s' % before
        self.stopped.set()
        for client in clients:
            client.join()
        assert not self.failures, self.failures[0]
        assert self.totals['late commits'] <= self.totals['commits'] / 10, self.totals
        assert min(self.progress().values()) >= RUN_SECONDS / 2, 'too little work: %s' % self.progress()

    def verify(self, conn):
        for partition, batches in enumerate(self.batches):
            interleave(self.read('verified', conn, partition, 0, len(batches)))
        assert self.totals['verified'] == self.totals['produced'], self.totals
        print('verified %d MiB; peak resident memory %.1f MiB' % (self.totals['verified'] // MIB, self.broker.peak_resident_mib()))


def test_load_within_the_limit():
    tempfile.tempdir = '/var/tmp'  # /tmp is often in memory.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with S3Server() as s3:
        broker = LimitedBroker(128 * MIB, *TIERING, *map('='.join, s3.settings().items())).start()
        load = Load(broker)
        try:
            for phase in load.run, load.verify:
                with Conn(broker.address) as conn:
                    phase(conn)
            assert broker.stop() == 0
        except Exception:
            load.stopped.set()
            print("%s\nthe broker's exit status: %s" % (broker.log()[-4000:], broker.process.poll()))
            raise
