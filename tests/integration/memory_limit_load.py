"""A broker with default sizes in a cgroup of 128 MiB tiers to an S3 server and serves 1,000 clients, for RUN_SECONDS (600).

400 clients produce, 550 read recent records and commit offsets, and 50 replay from the store. They pause between requests,
but twice a minute all send at once. Every batch that is read is compared with the one that was acknowledged at its offset.
No connection may close. Further arguments are broker settings.
"""
import collections
import os
import random
import resource
import struct
import sys
import threading
import time
import traceback
from pathlib import Path

from cgroup_fixture import TIERING, LimitedBroker
from cluster_fixture import wait_for
from kafka_client import Conn
from metrics_fixture import commit
from record_batch_builder import batch_of

sys.path.append(str(Path(__file__).resolve().parents[1] / 'interop'))
from s3_server import S3Server

RUN_SECONDS = int(os.environ.get('RUN_SECONDS', 600))
MIB = 1 << 20
TOPIC, PARTITIONS, BURST_SECONDS, PAUSE_SECONDS = 'events', 16, 30, 20
CONTENT_AT = 16  # The broker changes the offset and the leader epoch before this position.
BATCHES = [batch_of([os.urandom(size)], is_gzip=i % 3 == 0) for i, size in enumerate([1000] * 10 + [20000] * 14 + [200000] * 6 + [900000] * 2)]
BY_CONTENT = {batch[CONTENT_AT:]: batch for batch in BATCHES}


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

    def read(self, kind, conn, partition, offset):
        """Returns the next offset."""
        data = wait_for('offset %d of partition %d' % (offset, partition), lambda: conn.fetch(TOPIC, partition, offset, MIB), 300)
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
        assert at > 0, 'no whole batch'
        return offset

    def produce(self, conn, partition):
        batch = random.choice(BATCHES)
        error, offset = conn.produce(TOPIC, {partition: batch})[partition]
        assert error == 0, 'Produce error %d' % error
        self.note('produced', partition, offset, batch)

    def consume(self, conn, partition):
        offset = self.read('consumed', conn, partition, len(self.batches[partition]) - 2)
        wait_for('a commit', lambda: commit(conn, conn.client_id, TOPIC, {partition: offset}))

    def replay(self, conn, partition):
        end = self.local_start(partition)
        offset = random.randrange(end)
        end = min(end, offset + 20)
        while offset < end:
            offset = self.read('replayed', conn, partition, offset)

    def run_client(self, number, step):
        try:
            with Conn(self.broker.address, 300, client_id='client-%d' % number) as conn:
                step(conn, number % PARTITIONS)
                while not self.stopped.wait(min(random.uniform(0, 2 * PAUSE_SECONDS), -time.monotonic() % BURST_SECONDS)):
                    step(conn, number % PARTITIONS)
        except Exception:
            self.failures.append(traceback.format_exc())
            self.stopped.set()

    def progress(self):
        with self.lock:
            return {**{kind + ' MiB': self.totals[kind] // MIB for kind in ('produced', 'consumed', 'replayed')},
                    'records only in the store': sum(map(self.local_start, range(PARTITIONS)))}

    def run(self, conn):
        assert conn.create_topic(TOPIC, PARTITIONS, 1, [('remote.storage.enable', 'true'), ('segment.bytes', str(10 * MIB)),
                                                        ('local.retention.bytes', '1'), ('file.delete.delay.ms', '0')]) == 0
        wait_for('leaders', lambda: list(conn.leaders(TOPIC).values()) == [1] * PARTITIONS)
        for partition in range(PARTITIONS):
            while sum(map(len, self.batches[partition].values())) < (11 + partition / 2) * MIB:
                self.produce(conn, partition)
        wait_for('a remote segment of each partition', lambda: all(map(self.local_start, range(PARTITIONS))), 300)
        wait_for('the offsets topic', lambda: commit(conn, 'first', TOPIC, {0: 0}))
        clients = [threading.Thread(target=self.run_client, args=client, daemon=True)
                   for client in enumerate([self.produce] * 400 + [self.consume] * 550 + [self.replay] * 50)]
        for client in clients:
            client.start()
        for minute in range(max(RUN_SECONDS // 60, 1)):
            before = self.progress()
            assert not self.stopped.wait(60), self.failures[0]
            after = self.progress()
            print('minute %d: %s, peak %.1f MiB' % (minute + 1, after, self.broker.peak_resident_mib()), flush=True)
            assert all(after[kind] >= before[kind] + 30 for kind in after), 'too little progress since %s' % before
        self.stopped.set()
        for client in clients:
            client.join()
        assert not self.failures, self.failures[0]

    def verify(self, conn):
        for partition, batches in enumerate(self.batches):
            offset = 0
            while offset < len(batches):
                offset = self.read('verified', conn, partition, offset)
        assert self.totals['verified'] == self.totals['produced'], self.totals
        print('verified %d MiB; peak resident memory %.1f MiB' % (self.totals['verified'] // MIB, self.broker.peak_resident_mib()))


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with S3Server() as s3:
        broker = LimitedBroker(128 * MIB, *TIERING, *map('='.join, s3.settings().items()), *sys.argv[1:]).start()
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


if __name__ == '__main__':
    main()
