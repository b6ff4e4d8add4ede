"""Random lives of a broker whose disk is small, and often full. By hand, or as tests/long.sh full:

    LIFE_SECONDS=60 SEED=7 full_lives.py

Topics are written, deleted and made again, cut off by retention and compacted; the disk fills up and is freed; the broker
is killed and stopped, full or not. All the while the topic `kept`, which nothing deletes, has every record that was
acknowledged, and no log and no directory is given up. In the end there is room, and everything works.

Once on a tmpfs and once on ext4 in a file, in a mount namespace of the test's own."""
import os
import random
import subprocess
import tempfile
import time
import unittest

import admin
import cluster
import records
import test_disk_full as full
from cluster import Broker

SECONDS = float(os.environ.get('LIFE_SECONDS', 60))
SEED = int(os.environ.get('SEED', random.randrange(1 << 30)))
ROOM_S = 25  # until what was refused for want of room is done, once there is some
GONE = 3  # UNKNOWN_TOPIC_OR_PARTITION
MADE = 36  # TOPIC_ALREADY_EXISTS
TOPICS = {'cut': (('retention.bytes', '2097152'),), 'plain': (),
          'compacted': (('cleanup.policy', 'compact'), ('min.cleanable.dirty.ratio', '0.01'))}
SETTINGS = ('log.segment.bytes=1048576', 'log.retention.check.interval.ms=1000', 'log.cleaner.backoff.ms=500',
            'log.segment.delete.delay.ms=1000')


class Lives(full.Disk, unittest.TestCase):
    def begin(self):
        self.random = random.Random(SEED)
        self.broker = Broker(*SETTINGS, data_dir=self.data).start()
        self.addCleanup(self.broker.close)
        self.acked = {}
        self.written = 0
        self.insist(lambda conn: conn.create_topic('kept', 1, 1))
        for name in TOPICS:
            self.make(name)

    def insist(self, ask):
        """Asks until it is done: an answer that was lost may have been carried out."""
        end = time.monotonic() + ROOM_S
        answer = None
        while answer not in (0, GONE, MADE):
            self.assertLess(time.monotonic(), end, '%s\n%s' % (answer, self.broker.log()[-3000:]))
            try:
                with admin.Conn(self.broker.address, ROOM_S) as conn:
                    answer = ask(conn)
            except OSError as error:
                answer = error
            time.sleep(0.05)

    def make(self, name):
        self.insist(lambda conn: conn.create_topic(name, 3, 1, TOPICS[name]))

    def write_kept(self, conn):
        values = [b'%d' % (self.written + i) for i in range(5)]
        self.written += len(values)
        error, offset = conn.produce('kept', {0: records.batch_of(values)}, timeout_ms=3000)[0]
        if error == 0:
            self.acked.update((offset + i, value) for i, value in enumerate(values))
        return error

    def read_kept(self):
        lines = self.broker.kcat('-C', '-t', 'kept', '-e', '-q', '-f', '%o %s\n').split(b'\n')[:-1]
        there = {int(offset): value for offset, value in (line.split() for line in lines)}
        lost = [offset for offset, value in self.acked.items() if there.get(offset) != value]
        self.assertEqual(lost, [], 'acknowledged, and not there')

    # ---- what may happen ----

    def keep(self):
        with admin.Conn(self.broker.address) as conn:
            for _ in range(self.random.randrange(1, 30)):
                self.write_kept(conn)

    def write(self):
        name = self.random.choice(list(TOPICS))
        lines = b''.join(b'%d|%s\n' % (self.random.randrange(50), b'x' * self.random.randrange(100, 4000))
                         for _ in range(self.random.randrange(100, 2500)))
        subprocess.run(['kcat', '-b', self.broker.address, '-P', '-t', name, '-K', '|', '-X', 'message.timeout.ms=1500'],
                       input=lines, capture_output=True, timeout=60)  # it may be refused

    def fill_up(self):
        self.make_room()
        self.fill(leave=self.random.choice((0, 0, 4096, 50000, 1000000)))

    def make_room(self):
        if os.path.exists(self.filler):
            os.unlink(self.filler)

    def delete(self):
        name = self.random.choice(list(TOPICS))
        with admin.Conn(self.broker.address) as conn:
            conn.delete_topic(name, 8000)
        if self.random.random() < 0.7:
            self.make_room()
            self.make(name)

    def restart(self):
        if self.random.random() < 0.6:
            self.broker.kill9()
        else:
            free = os.statvfs(self.disk)  # without room it says that it could not end as it should
            no_room = free.f_bavail * free.f_frsize < 4 << 20
            self.assertIn(self.broker.stop(), (0, 1) if no_room else (0,), self.broker.log()[-3000:])
        if self.random.random() < 0.5:
            self.make_room()
        self.broker.start(wait=False)
        time.sleep(self.random.random() * 2)
        self.make_room()
        self.broker.wait_ready()
        self.read_kept()

    def live(self):
        self.begin()
        steps = (self.keep,) * 35 + (self.write,) * 25 + (self.fill_up,) * 10 + (self.make_room,) * 10 + (
            self.delete,) * 10 + (self.restart,) * 10
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            self.random.choice(steps)()
            self.assertIsNone(self.broker.process.poll(), self.broker.log()[-3000:])
            for words in ('is offline', 'stays offline'):
                self.assertNotIn(words, self.broker.log())
        self.make_room()
        for name in TOPICS:
            self.insist(lambda conn: conn.delete_topic(name))
        self.insist(self.write_kept)
        self.read_kept()
        print('seed %d: %d records acknowledged of %d, %d starts' % (SEED, len(self.acked), self.written,
                                                                    self.broker.starts))

    def test_tmpfs(self):
        self.mount_tmpfs()
        self.live()

    def test_ext4(self):
        image = tempfile.NamedTemporaryFile(prefix='barnabas-disk.')
        self.addCleanup(image.close)
        image.truncate(full.DISK_BYTES)
        subprocess.run(['mkfs.ext4', '-q', image.name], check=True)
        self.mount('-o', 'loop', image.name)
        self.live()


if __name__ == '__main__':
    cluster.need('kcat', 'unshare', 'mount', 'mkfs.ext4')
    full.in_namespace()
    unittest.main()
