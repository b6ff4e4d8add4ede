"""Runs random operations on a broker whose small disk is often full.

The test produces, deletes and recreates topics, fills and frees the disk, and restarts the broker, with
retention and compaction active. The topic `kept` must retain every acknowledged record, and no log or directory
may go offline.

It runs on tmpfs and on a loop-mounted ext4 image, in a private mount namespace.
"""
import os
import random
import subprocess
import tempfile
import time
import unittest

import pytest

from tests.integration import test_disk_full as full
from tests.support import kafka_client, record_batch_builder
from tests.support.cluster import Broker
from tests.support.variants import LONG_SEED

pytestmark = [pytest.mark.long, pytest.mark.full, pytest.mark.root, pytest.mark.needs('kcat', 'mount', 'mkfs.ext4')]
SECONDS = 600
SEED = LONG_SEED
RECOVERY_S = 25  # Time allowed for a request to succeed after disk space is freed.
UNKNOWN_TOPIC = 3
TOPIC_EXISTS = 36
TOPICS = {'cut': (('retention.bytes', '2097152'),), 'plain': (),
          'compacted': (('cleanup.policy', 'compact'), ('min.cleanable.dirty.ratio', '0.01'))}
SETTINGS = ('log.segment.bytes=1048576', 'log.retention.check.interval.ms=1000', 'log.cleaner.backoff.ms=500',
            'log.segment.delete.delay.ms=1000')


class RandomOperations(full.Disk, unittest.TestCase):
    def begin(self):
        self.random = random.Random(SEED)
        self.broker = Broker(*SETTINGS, data_dir=self.data).start()
        self.addCleanup(self.broker.close)
        self.acked = {}
        self.written = 0
        self.retry(lambda conn: conn.create_topic('kept', 1, 1))
        for name in TOPICS:
            self.create(name)

    def retry(self, request):
        """Retries a request until it succeeds, or until its error shows that an earlier attempt succeeded."""
        end = time.monotonic() + RECOVERY_S
        response = None
        while response not in (0, UNKNOWN_TOPIC, TOPIC_EXISTS):
            self.assertLess(time.monotonic(), end, '%s\n%s' % (response, self.broker.log()[-3000:]))
            try:
                with kafka_client.Conn(self.broker.address, RECOVERY_S) as conn:
                    response = request(conn)
            except OSError as error:
                response = error
            time.sleep(0.05)

    def create(self, name):
        self.retry(lambda conn: conn.create_topic(name, 3, 1, TOPICS[name]))

    def write_kept(self, conn):
        values = [b'%d' % (self.written + i) for i in range(5)]
        self.written += len(values)
        error, offset = conn.produce('kept', {0: record_batch_builder.batch_of(values)}, timeout_ms=3000)[0]
        if error == 0:
            self.acked.update((offset + i, value) for i, value in enumerate(values))
        return error

    def read_kept(self):
        lines = self.broker.kcat('-C', '-t', 'kept', '-e', '-q', '-f', '%o %s\n').split(b'\n')[:-1]
        stored = {int(offset): value for offset, value in (line.split() for line in lines)}
        lost = [offset for offset, value in self.acked.items() if stored.get(offset) != value]
        self.assertEqual(lost, [], 'acknowledged records are missing')


    def produce_kept(self):
        with kafka_client.Conn(self.broker.address) as conn:
            for _ in range(self.random.randrange(1, 30)):
                self.write_kept(conn)

    def write(self):
        name = self.random.choice(list(TOPICS))
        lines = b''.join(b'%d|%s\n' % (self.random.randrange(50), b'x' * self.random.randrange(100, 4000))
                         for _ in range(self.random.randrange(100, 2500)))
        subprocess.run(['kcat', '-b', self.broker.address, '-P', '-t', name, '-K', '|', '-X', 'message.timeout.ms=1500'],
                       input=lines, capture_output=True, timeout=60)  # A full disk may reject the records.

    def fill_up(self):
        self.free_space()
        self.fill(leave=self.random.choice((0, 0, 4096, 50000, 1000000)))

    def free_space(self):
        if os.path.exists(self.filler):
            os.unlink(self.filler)

    def delete(self):
        name = self.random.choice(list(TOPICS))
        with kafka_client.Conn(self.broker.address) as conn:
            conn.delete_topic(name, 8000)
        if self.random.random() < 0.7:
            self.free_space()
            self.create(name)

    def restart(self):
        if self.random.random() < 0.6:
            self.broker.kill9()
        else:
            free = os.statvfs(self.disk)  # On a full disk, shutdown may fail with exit code 1.
            disk_is_full = free.f_bavail * free.f_frsize < 4 << 20
            self.assertIn(self.broker.stop(), (0, 1) if disk_is_full else (0,), self.broker.log()[-3000:])
        if self.random.random() < 0.5:
            self.free_space()
        self.broker.start(wait=False)
        time.sleep(self.random.random() * 2)
        self.free_space()
        self.broker.wait_ready()
        self.read_kept()

    def run_scenario(self):
        self.begin()
        steps = (self.produce_kept,) * 35 + (self.write,) * 25 + (self.fill_up,) * 10 + (self.free_space,) * 10 + (
            self.delete,) * 10 + (self.restart,) * 10
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            self.random.choice(steps)()
            self.assertIsNone(self.broker.process.poll(), self.broker.log()[-3000:])
            for message in ('is offline', 'stays offline'):
                self.assertNotIn(message, self.broker.log())
        self.free_space()
        for name in TOPICS:
            self.retry(lambda conn: conn.delete_topic(name))
        self.retry(self.write_kept)
        self.read_kept()
        print('seed %d: %d records acknowledged of %d, %d starts' % (SEED, len(self.acked), self.written,
                                                                    self.broker.starts))

    def test_tmpfs(self):
        self.mount_tmpfs()
        self.run_scenario()

    def test_ext4(self):
        image = tempfile.NamedTemporaryFile(prefix='barnabas-disk.')
        self.addCleanup(image.close)
        image.truncate(full.DISK_BYTES)
        subprocess.run(['mkfs.ext4', '-q', image.name], check=True)
        self.mount('-o', 'loop', image.name)
        self.run_scenario()
