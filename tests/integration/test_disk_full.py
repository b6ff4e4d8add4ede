"""Fills and frees the disk under an idempotent acks=all producer. No acknowledged record may be lost or
duplicated, fetches must keep working, and writes must resume without a restart.

The disk is a small tmpfs in a private mount namespace. It stays full for FULL_SECONDS (default 2).
"""
import os
import subprocess
import tempfile
import time
import unittest

import pytest

from tests.support import kafka_client
from tests.support.cluster import KAFKA_TIMEOUTS, Broker, Cluster, LineCounter, read, wait_for
from tests.support.hosts import fill_file_system, need_namespaces
from tests.support.programs import BARNABAS, SEQUENCE_PRODUCER
from tests.support.variants import Variant

pytestmark = [pytest.mark.root, pytest.mark.needs('kcat', 'mount')]
DISK_BYTES = 64 << 20
PER_SECOND = 6000
PARTITIONS = 4
FULL_SECONDS = 2


class Disk:
    """Test mixin: a small file system with the broker's `data` directory and a `filler` file to use up space."""

    def mount(self, *args):
        need_namespaces()
        self.disk = tempfile.mkdtemp(prefix='barnabas-disk.')
        self.addCleanup(os.rmdir, self.disk)
        subprocess.run(['mount'] + list(args) + [self.disk], check=True)
        self.addCleanup(subprocess.run, ['umount', '-l', self.disk], check=True)
        self.filler = os.path.join(self.disk, 'filler')
        self.data = os.path.join(self.disk, 'data')

    def mount_tmpfs(self):
        self.mount('-t', 'tmpfs', '-o', 'size=%d' % DISK_BYTES, 'tmpfs')

    def fill(self, leave):
        fill_file_system(self.filler, leave)


class DiskFull(Disk, unittest.TestCase):
    def setUp(self):
        self.mount_tmpfs()
        self.broker = Broker('num.partitions=%d' % PARTITIONS, 'log.segment.bytes=1048576', data_dir=self.data).start()

    def tearDown(self):
        self.broker.close()

    def acked(self):
        return [int(line) for line in read(self.acked_path).split('\n')[:-1]]

    def wait(self, description, reached, seconds=60):
        end = time.monotonic() + seconds
        while not reached():
            self.assertLess(time.monotonic(), end, description + '\n' + self.broker.log()[-3000:])
            self.assertIsNone(self.broker.process.poll(), self.broker.log()[-3000:])
            time.sleep(0.05)

    def stored(self):
        """Consumes the numbered records of topic `n`. Returns one list of numbers per partition, in offset order."""
        lists = [[] for _ in range(PARTITIONS)]
        for line in self.broker.kcat('-C', '-t', 'n', '-e', '-q', '-f', '%p %s\n').split(b'\n')[:-1]:
            partition, number = line.split()
            lists[int(partition)].append(int(number))
        return lists

    def expected_numbers(self, count):
        return [list(range(partition, count, PARTITIONS)) for partition in range(PARTITIONS)]

    def produce_one(self, topic, *args):
        return subprocess.run(['kcat', '-b', self.broker.address, '-P', '-t', topic, '-X', 'acks=all'] + list(args),
                              input='x', capture_output=True, text=True, errors='replace')

    def rejected(self, topic, *args):
        done = self.produce_one(topic, *args)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def check_acked_records(self, acked):
        stored = self.stored()
        for partition, numbers in enumerate(stored):
            self.assertEqual(numbers, list(range(partition, partition + PARTITIONS * len(numbers), PARTITIONS)))
        missing = set(acked) - {number for numbers in stored for number in numbers}
        self.assertFalse(missing, 'acknowledged records are missing')

    def stay_full(self):
        """Checks that a full disk acknowledges no new records and still serves the acknowledged ones."""
        time.sleep(2)
        stuck, stored = self.acked(), self.stored()
        end = time.monotonic() + FULL_SECONDS
        while time.monotonic() < end:
            self.check_acked_records(stuck)
            time.sleep(1)
        acked = self.acked()  # The producer may learn late of a record that was stored before the disk filled.
        self.assertEqual(set(acked).difference(*stored), set(), 'records were acknowledged on a full disk')
        return len(acked)

    @pytest.mark.slow
    def test_filled_and_freed(self):
        self.acked_path = os.path.join(self.broker.root, 'acked')
        for topic in ('old', 'probe'):
            self.broker.kcat('-P', '-t', topic, '-p', '0', data=b'kept\n')
        with open(self.acked_path, 'w') as out:
            producer = subprocess.Popen([SEQUENCE_PRODUCER, self.broker.address, 'n', '1000000000', str(PER_SECOND), str(PARTITIONS)],
                                        stdout=out, stderr=subprocess.PIPE)
        self.addCleanup(producer.kill)
        acked_count = LineCounter(self.acked_path, b'')
        for round_number in range(1, 3):
            before = acked_count()
            self.wait('records are acknowledged', lambda: acked_count() > before + 5000)
            self.fill(leave=100000)
            # The broker logs a full disk at most once a minute, so only a refused write shows that the rest is used up.
            self.wait('a write is refused', lambda: 'Disk error' in self.produce_one('probe', '-p', '0', '-X', 'retries=0').stderr)
            self.assertIn(self.data + ' is full', self.broker.log())
            stuck = self.stay_full()
            # "Disk error" is librdkafka's text for the retriable KAFKA_STORAGE_ERROR.
            self.assertIn('Disk error', self.rejected('old', '-p', '0', '-X', 'retries=0'))
            self.assertEqual(self.broker.kcat('-C', '-t', 'old', '-p', '0', '-e', '-q'), b'kept\n')
            # The metadata log is on the full disk too, so producing to a new topic must also fail.
            self.rejected('new%d' % round_number, '-X', 'message.timeout.ms=1500')
            self.assertIn(b'broker 1', self.broker.kcat('-L'))
            os.unlink(self.filler)
            freed = time.monotonic()
            self.wait('records are acknowledged again', lambda: acked_count() > stuck)
            print('round %d: %d records acknowledged before the disk filled; writes resumed %.1f s after space was freed' %
                  (round_number, stuck, time.monotonic() - freed))
            self.broker.kcat('-P', '-t', 'new%d' % round_number, '-X', 'acks=all', data=b'y\n')
        producer.terminate()
        _, stderr = producer.communicate(timeout=200)
        self.assertEqual(producer.returncode, 0, stderr.decode())
        count = len(self.acked())
        self.assertEqual(self.stored(), self.expected_numbers(count), 'records must be stored once and in order')
        self.assertNotIn('is offline', self.broker.log())
        self.assertEqual(self.broker.stop(), 0)
        self.broker.start()
        self.assertEqual(self.stored(), self.expected_numbers(count))

    def test_create_topic_on_a_full_disk(self):
        self.broker.kcat('-P', '-t', 'old', data=b'kept\n')
        self.fill(leave=0)
        rejected = subprocess.run(['kcat', '-b', self.broker.address, '-P', '-t', 'new', '-X', 'message.timeout.ms=2000'],
                                 input=b'x', capture_output=True)
        self.assertNotEqual(rejected.returncode, 0)
        self.assertEqual(self.broker.kcat('-C', '-t', 'old', '-e', '-q'), b'kept\n')
        os.unlink(self.filler)
        self.broker.kcat('-P', '-t', 'new', '-X', 'message.timeout.ms=60000', data=b'y\n')
        self.assertIn(b'y', self.broker.kcat('-C', '-t', 'new', '-e', '-q'))
        self.assertEqual(self.broker.stop(), 0)

    def test_stopped_and_started_full(self):
        # The removal of a journal would free enough space for the next start.
        self.assertEqual(self.broker.stop(), 0)
        self.broker.settings.append('log.journal.bytes=0')
        self.broker.start()
        lines = b''.join(b'%d\n' % i for i in range(20000))
        self.broker.kcat('-P', '-t', 'n', '-p', '0', '-X', 'acks=all', data=lines)
        self.fill(leave=0)
        self.broker.stop()
        self.broker.start(wait=False)
        self.wait('the blocked write is logged', lambda: 'cannot vote or become leader until quorum-state is written' in self.broker.log())
        os.unlink(self.filler)
        self.broker.wait_ready()
        self.assertEqual(self.stored()[0], list(range(20000)))
        self.broker.kcat('-P', '-t', 'n', '-p', '0', '-X', 'acks=all', data=b'20000\n')
        self.assertEqual(self.stored()[0], list(range(20001)))
        self.assertEqual(self.broker.stop(), 0)

    def test_deletion_frees_space(self):
        """Deleting a topic must free space even when the metadata log is on the full disk."""
        lines = (b'x' * 5000 + b'\n') * 2000
        self.broker.kcat('-P', '-t', 'old', data=lines)
        self.fill(leave=100000)
        subprocess.run(['kcat', '-b', self.broker.address, '-P', '-t', 'old', '-X', 'retries=0'], input=lines,
                       capture_output=True)
        self.assertIn(self.data + ' is full', self.broker.log())
        with kafka_client.Conn(self.broker.address) as conn:
            self.assertEqual(conn.delete_topic('old'), 0)
        self.broker.kcat('-P', '-t', 'new', '-X', 'acks=all', data=b'y\n')
        self.assertEqual(self.broker.kcat('-C', '-t', 'new', '-e', '-q'), b'y\n')

    def test_truncation_frees_the_active_segment(self):
        """In 0.10.0, a leader kept that segment until segment.ms had passed. A write that waits in it still keeps it (README)."""
        self.assertEqual(self.broker.stop(), 0)
        self.broker.settings += ['log.retention.check.interval.ms=200']
        self.broker.start()
        console = [BARNABAS, '-b', self.broker.address]
        subprocess.run([*console, 'topic', 'create', 'old', '1', '1', 'segment.bytes=1GB'], check=True)
        lines = (b'x' * 5000 + b'\n') * 2000
        self.broker.kcat('-P', '-t', 'old', data=lines)

        def accepts_write():
            return self.produce_one('live', '-X', 'retries=0', '-X', 'message.timeout.ms=5000').returncode == 0
        self.wait('the first write', accepts_write)
        self.fill(leave=2 << 20)  # This is within the space that is reserved for the metadata.
        self.wait('a full disk', lambda: not accepts_write() and self.data + ' is full' in self.broker.log())
        subprocess.run([*console, 'topic', 'truncate', 'old', '--confirm', 'old', '--timeout', '60'], check=True)
        self.wait('a write', accepts_write)


class FullDiskInCluster(Disk, unittest.TestCase):
    @pytest.mark.slow
    def test_follower_leaves_isr_and_moves_to_another_disk(self):
        """The lag limit is an hour, so only the detection of the full disk lets the producer continue."""
        self.mount_tmpfs()
        servers = Cluster(2, *KAFKA_TIMEOUTS, 'replica.lag.time.max.ms=3600000')
        self.addCleanup(servers.close)
        leader, follower = servers.brokers
        follower.more_dirs = [self.data]
        servers.start()
        lines = (b'x' * 999 + b'\n') * 1000
        conn, admin = self.enterContext(kafka_client.Conn(leader.address)), self.enterContext(kafka_client.Conn(follower.address))
        self.assertEqual(conn.create_topic('n', 2, 2), 0)
        partition = next(number for number, row in servers.wait_in_sync('n', 2).items() if row['leader'] == 1)

        def produce():
            leader.kcat('-P', '-t', 'n', '-p', str(partition), '-X', 'acks=all', '-X', 'enable.idempotence=true', data=lines)

        def move(path):
            self.assertEqual(admin.move_replica('n', partition, path), 0)

        def await_isr(size):
            wait_for('an ISR of %d' % size, lambda: len(conn.in_sync('n', partition)) == size)

        move(self.data)
        produce()
        wait_for('the move', lambda: os.path.isdir('%s/n-%d' % (self.data, partition)))
        for remedy in (lambda: os.unlink(self.filler), lambda: move(follower.data)):
            self.fill(leave=0)
            produce()
            await_isr(1)
            produce()
            remedy()
            await_isr(2)
        self.assertEqual(leader.log().count('broker 2 has a full disk'), 2)

        # A move that does not fit is abandoned before it fills the destination.
        os.unlink(self.filler)
        wait_for('the removal of the old files', lambda: not any(name.endswith('-delete') for name in os.listdir(self.data)))
        self.fill(leave=8 << 20)
        wait_for('an accepted move', lambda: admin.move_replica('n', partition, self.data) == 0)
        follower.wait_log('cannot move from')
        produce()
        segments = []
        for broker in servers.brokers:
            with open('%s/n-%d/%020d.log' % (broker.data, partition, 0), 'rb') as file:
                segments.append(file.read())
        self.assertTrue(segments[0] == segments[1] and len(segments[0]) > 6 * len(lines))


long = Variant('long', 'full', FULL_SECONDS=60)
