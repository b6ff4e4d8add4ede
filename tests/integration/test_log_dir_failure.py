"""JBOD tests with two log directories per broker. Directory failure, repair and segment corruption must not lose
acknowledged records.

disk_failure_injector.c simulates the failure by returning EIO or by hanging.
"""
import concurrent.futures
import glob
import os
import re
import shutil
import subprocess
import time
import unittest

import pytest

from tests.support import record_batch_builder
from tests.support.cluster import Broker, Cluster, read, wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import DISK_FAILURE_INJECTOR, SEQUENCE_PRODUCER

NONE, UNKNOWN, STORAGE_ERROR = 0, -1, 56


class TwoDirs(Broker):
    def __init__(self, *settings):
        super().__init__(*settings)
        self.dirs = [os.path.join(self.root, name) for name in 'ab']
        self.broken = os.path.join(self.root, 'broken')
        self.settings.append('log.dirs=' + ','.join(self.dirs))
        self.preload.append(DISK_FAILURE_INJECTOR)
        self.environment['BROKEN_DISK'] = self.broken

    def break_dir(self, number):
        with open(self.broken + '.new', 'w') as file:
            file.write(self.dirs[number])
        os.rename(self.broken + '.new', self.broken)

    def repair(self):
        os.unlink(self.broken)

    def dir_index(self, partition):
        """Returns the index of the log directory that contains the partition, or None."""
        found = [i for i in range(2) if os.path.isdir(os.path.join(self.dirs[i], partition))]
        assert len(found) < 2, 'both log directories contain ' + partition
        return found[0] if found else None

    def stray_dirs(self, partition):
        return [path for directory in self.dirs for path in glob.glob(os.path.join(directory, partition + '.*-stray'))]

    def log_dir_errors(self):
        """Returns the DescribeLogDirs error code of each log directory."""
        with Conn(self.address) as conn:
            found = {row['LogDir']: row['ErrorCode'] for row in conn.call('DescribeLogDirs', 1, Topics=None)['Results']}
        return [found[path] for path in self.dirs]

    def offline(self, topic):
        """Returns {partition: (leader, offline replicas)} from a Metadata response."""
        with Conn(self.address) as conn:
            response = conn.call('Metadata', 5, Topics=[dict(Name=topic)], AllowAutoTopicCreation=False)
        return {row['PartitionIndex']: (row['LeaderId'], row['OfflineReplicas']) for row in response['Topics'][0]['Partitions']}


class TwoDirCluster(Cluster):
    broker_type = TwoDirs


def wait(description, reached, log, seconds=30):
    end = time.monotonic() + seconds
    while not reached():
        if time.monotonic() > end:
            raise AssertionError('timed out after %d s waiting for: %s\n%s' % (seconds, description, log()))
        time.sleep(0.05)


class ThreeBrokers(unittest.TestCase):
    PER_SECOND = 2000

    def setUp(self):
        self.cluster = TwoDirCluster(3, 'min.insync.replicas=1', 'broker.session.timeout.ms=4000',
                                     'log.flush.offset.checkpoint.interval.ms=2000').start()

    def tearDown(self):
        self.cluster.close()

    def stored(self):
        return [int(line) for line in self.cluster.kcat('-C', '-t', 'n', '-e', '-q').split()]

    def acked(self):
        return len(read(self.acked_path).split('\n')) - 1

    @pytest.mark.slow
    def test_directory_failure_and_corruption(self):
        c = self.cluster
        with Conn(c.brokers[0].address) as conn:
            self.assertEqual(conn.create_topic('n', 1, 3), 0)
            self.assertEqual(conn.create_topic('m', 2, 3), 0)
        c.kcat('-P', '-t', 'm', '-p', '0', data=b'zero\n')
        c.kcat('-P', '-t', 'm', '-p', '1', data=b'one\n')
        self.acked_path = os.path.join(c.root, 'acked')
        with open(self.acked_path, 'w') as out:
            producer = subprocess.Popen([SEQUENCE_PRODUCER, c.bootstrap, 'n', '1000000000', str(self.PER_SECOND)], stdout=out,
                                        stderr=subprocess.PIPE)
        self.addCleanup(producer.kill)
        wait('records are acknowledged', lambda: self.acked() > 2000, c.logs)
        with Conn(c.brokers[0].address) as conn:
            victim = c.broker(conn.leaders('n')['n', 0])
        other = c.broker(victim.node_id % 3 + 1)
        dead = victim.dir_index('n-0')
        if dead == 0:
            self.skipTest('the partition shares its directory with the metadata log')
        victim.break_dir(dead)
        began = time.monotonic()
        wait('another broker becomes leader', lambda: other.offline('n')[0][0] not in (-1, victim.node_id), c.logs)
        print('leadership moved %.2f s after the directory failed' % (time.monotonic() - began))
        wait_for('the replica is offline', lambda: victim.node_id in other.offline('n')[0][1])
        before = self.acked()
        wait('records are acknowledged again', lambda: self.acked() > before + 2000, c.logs)
        self.assertIsNone(victim.process.poll())
        self.assertEqual(victim.log_dir_errors()[dead], STORAGE_ERROR)
        self.assertEqual(victim.log_dir_errors()[1 - dead], NONE)
        for number in range(2):  # Only the replicas in the failed directory are offline.
            gone = victim.dir_index('m-%d' % number) == dead
            self.assertEqual(victim.node_id in other.offline('m')[number][1], gone)
        victim.kill9()
        victim.start()  # The broker must start although one of its log directories is still failing.
        self.assertIn('is offline', victim.log())
        self.assertIn(victim.node_id, other.offline('n')[0][1])
        self.assertEqual(victim.log_dir_errors()[dead], STORAGE_ERROR)
        victim.repair()
        self.assertEqual(victim.stop(), 0)
        victim.start()
        c.wait_in_sync('n', 1)
        self.assertEqual(victim.log_dir_errors(), [NONE, NONE])
        self.assertEqual(victim.dir_index('n-0'), dead)
        self.check_corruption_recovery(victim)
        producer.terminate()
        _, stderr = producer.communicate(timeout=200)
        self.assertEqual(producer.returncode, 0, stderr.decode())
        self.assertEqual(self.stored(), list(range(self.acked())), 'records must be stored once and in order')
        c.wait_in_sync('n', 1)
        c.wait_in_sync('m', 2)

    def check_corruption_recovery(self, victim):
        """Corrupts a flushed segment and checks that the broker repairs it without discarding the replica."""
        # Above the recovery point, the journal's replay could undo the damage.
        checkpoint = os.path.join(victim.dirs[victim.dir_index('n-0')], 'recovery-point-offset-checkpoint')
        wait_for('a recovery point beyond the damage',
                 lambda: os.path.exists(checkpoint) and re.search(r'(?m)^n 0 \d{4,}$', read(checkpoint)))
        victim.kill9()
        directory = os.path.join(victim.dirs[victim.dir_index('n-0')], 'n-0')
        with open(os.path.join(directory, '%020d.log' % 0), 'r+b') as file:
            file.seek(5000)
            byte = file.read(1)
            file.seek(5000)
            file.write(bytes([byte[0] ^ 0x10]))
        victim.start()
        self.cluster.wait_in_sync('n', 1)
        wait_for('the repair', lambda: 'repaired the offsets' in victim.log())
        self.assertEqual(victim.stray_dirs('n-0'), [])
        self.assertIsNotNone(victim.dir_index('n-0'))


class SingleBroker(unittest.TestCase):
    def setUp(self):
        self.broker = TwoDirs('num.partitions=1').start()

    def tearDown(self):
        self.broker.close()

    def read(self, topic):
        return self.broker.kcat('-C', '-t', topic, '-e', '-q')

    def rejected(self, topic):
        done = subprocess.run(['kcat', '-b', self.broker.address, '-P', '-t', topic, '-X', 'message.timeout.ms=1000'],
                              input=b'x\n', capture_output=True)
        return done.returncode != 0

    def test_healthy_directory_stays_online(self):
        b = self.broker
        with Conn(b.address) as conn:
            for topic in ('one', 'two'):
                self.assertEqual(conn.create_topic(topic, 1, 1), 0)
        for topic in ('one', 'two'):
            b.kcat('-P', '-t', topic, '-X', 'acks=all', data=b'kept\n')
        lost, served = ('one', 'two') if b.dir_index('one-0') == 1 else ('two', 'one')
        self.assertEqual((b.dir_index(lost + '-0'), b.dir_index(served + '-0')), (1, 0))
        b.break_dir(1)
        self.assertTrue(self.rejected(lost))
        for run_number in range(2):
            wait('the partition is offline', lambda: b.offline(lost)[0] == (-1, [1]), b.log)
            self.assertTrue(self.rejected(lost))
            self.assertEqual(b.log_dir_errors(), [NONE, STORAGE_ERROR])
            b.kcat('-P', '-t', served, '-X', 'acks=all', data=b'more\n')
            self.assertEqual(self.read(served), b'kept\n' + b'more\n' * (run_number + 1))
            with Conn(b.address) as conn:
                self.assertEqual(conn.create_topic('new%d' % run_number, 1, 1), 0)
            wait('a new partition uses the healthy directory', lambda: b.offline('new%d' % run_number)[0] == (1, []), b.log)
            self.assertEqual(b.stop(), 0)
            if run_number == 0:
                b.start()
        b.repair()
        b.start()
        wait('the partition is online', lambda: b.offline(lost)[0] == (1, []), b.log)
        self.assertEqual(self.read(lost), b'kept\n')
        b.kcat('-P', '-t', lost, '-X', 'acks=all', data=b'more\n')
        self.assertEqual(self.read(lost), b'kept\nmore\n')
        self.assertEqual(b.log_dir_errors(), [NONE, NONE])

    def test_unassigned_partition_becomes_stray(self):
        b = self.broker
        with Conn(b.address) as conn:
            self.assertEqual(conn.create_topic('kept', 1, 1), 0)
        b.kcat('-P', '-t', 'kept', '-X', 'acks=all', data=b'kept\n')
        self.assertEqual(b.stop(), 0)
        stray = os.path.join(b.dirs[0], 'unheard-of-0')
        os.mkdir(stray)
        with open(os.path.join(stray, 'partition.metadata'), 'w') as file:
            file.write('version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAABkA\n')
        shutil.copy(os.path.join(stray, 'partition.metadata'), os.path.join(stray, '%020d.log' % 0))
        b.start()
        wait('the directory is renamed to -stray', lambda: not os.path.exists(stray), b.log)
        self.assertEqual(len(b.stray_dirs('unheard-of-0')), 1)
        self.assertEqual(sorted(os.listdir(b.stray_dirs('unheard-of-0')[0])), ['%020d.log' % 0, 'partition.metadata'])
        wait('the reason is logged',
             lambda: 'unheard-of-0: the cluster metadata does not assign' in b.log(), b.log)
        self.assertEqual(b.stop(), 0)
        b.start()
        self.assertEqual(len(b.stray_dirs('unheard-of-0')), 1)
        self.assertEqual(self.read('kept'), b'kept\n')


class HangingDirs(TwoDirs):
    def __init__(self, *settings):
        super().__init__(*settings)
        self.environment['BROKEN_DISK_HANGS'] = '1'

    def thread_count(self, name):
        return [read(path) for path in glob.glob('/proc/%d/task/*/comm' % self.process.pid)].count(name + '\n')


class HungDisk(unittest.TestCase):
    def test_other_directory_keeps_writing_and_reading(self):
        b = HangingDirs('log.dir.hang.timeout.ms=0').start()
        self.addCleanup(b.close)
        batch = record_batch_builder.batch(1, 100)

        def produce(partition):
            with Conn(b.address) as conn:
                return conn.produce('t', {partition: batch})[partition]

        def fetch(partition):
            with Conn(b.address) as conn:
                return len(conn.fetch('t', partition, 0, len(batch)))

        with Conn(b.address) as conn:
            self.assertEqual(conn.create_topic('t', 12, 1), 0)
        # The restart leaves no batch positions in memory, so that every read needs a disk thread.
        for offset in range(2):
            for partition in range(12):
                wait('the partition accepts records', lambda: produce(partition) == (NONE, offset), b.log)
            if offset == 0:
                self.assertEqual(b.stop(), 0)
                b.start()
        healthy, hung = ([p for p in range(12) if b.dir_index('t-%d' % p) == i] for i in range(2))
        self.assertEqual(len(hung), 6)
        b.break_dir(1)
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            writes = [pool.submit(produce, p) for p in hung]
            reads = [pool.submit(fetch, p) for p in hung]
            wait('the read threads hang', lambda: b.thread_count('bnb-read-1') + b.thread_count('bnb-cached-1') >= 2, b.log)
            self.assertEqual([(produce(p), fetch(p)) for p in healthy], [((NONE, 2), len(batch))] * 6)
            self.assertFalse(any(future.done() for future in writes + reads))
            b.repair()
            self.assertEqual([future.result() for future in writes + reads], [(NONE, 2)] * 6 + [len(batch)] * 6)
        self.assertEqual(b.stop(), 0)

    def test_number_of_io_threads(self):
        b = HangingDirs('num.io.threads=1', 'log.dir.hang.timeout.ms=0').start()
        self.addCleanup(b.close)
        batch = record_batch_builder.batch(1, 100)

        def fetch(partition):
            with Conn(b.address) as conn:
                return len(conn.fetch('t', partition, 0, len(batch)))

        with Conn(b.address) as conn, concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(conn.create_topic('t', 2, 1), 0)
            for p in range(2):
                wait('the partition accepts records', lambda: conn.produce('t', {p: batch})[p] == (NONE, 0), b.log)
            partition = next(p for p in range(2) if b.dir_index('t-%d' % p) == 1)
            wait('reads need a job', lambda: fetch(partition) and b.thread_count('bnb-cached-1') == 1, b.log)
            b.break_dir(1)
            reads = [pool.submit(fetch, partition) for _ in range(4)]
            self.assertFalse(concurrent.futures.wait(reads, timeout=0.3).done)
            self.assertEqual(b.thread_count('bnb-cached-1'), 1)
            self.assertEqual(conn.set_broker_config('', 'num.io.threads', '2'), 0)
            wait('a waiting read gets a second thread', lambda: b.thread_count('bnb-cached-1') == 2, b.log)
            b.repair()
            self.assertEqual([future.result() for future in reads], [len(batch)] * 4)

    def test_number_of_recovery_threads(self):
        b = HangingDirs('num.recovery.threads.per.data.dir=1').start()
        self.addCleanup(b.close)
        with Conn(b.address) as conn:
            self.assertEqual(conn.create_topic('t', 24, 1, [('segment.ms', '1')]), 0)

            def produce_to_all():
                results = conn.produce('t', dict.fromkeys(range(24), record_batch_builder.batch(1, 100)))
                return all(error == NONE for error, _ in results.values())

            for _ in range(3):
                wait('the partitions accept records', produce_to_all, b.log)
            self.assertEqual(b.thread_count('bnb-bulk-1'), 1)
            self.assertEqual(conn.set_broker_config('', 'num.recovery.threads.per.data.dir', '2'), 0)
            wait('segment rolls start a second thread', lambda: produce_to_all() and b.thread_count('bnb-bulk-1') == 2, b.log)
