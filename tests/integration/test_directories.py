"""Two log directories a broker: one dies while the brokers run, is still dead when its broker starts again, and is
replaced by itself, well again; bytes rot in a file; nothing acknowledged is lost.

A directory dies by a library that is loaded before others (broken_disk.c): what is done to its files fails with EIO."""
import glob
import os
import shutil
import struct
import subprocess
import time
import unittest

import cluster
from admin import Conn, text
from cluster import Broker, Cluster

NUMBERS = os.environ.get('NUMBERS', 'build/debug/tests/integration/numbers')
BROKEN_DISK = os.environ.get('BROKEN_DISK_LIBRARY', 'build/debug/tests/integration/libbroken_disk.so')
NONE, UNKNOWN, STORAGE_ERROR = 0, -1, 56


class TwoDirs(Broker):
    def __init__(self, *settings):
        super().__init__(*settings)
        self.dirs = [os.path.join(self.root, name) for name in 'ab']
        self.broken = os.path.join(self.root, 'broken')
        self.settings.append('log.dirs=' + ','.join(self.dirs))

    def arguments(self):
        asan = os.environ.get('ASAN_OPTIONS', '') + ':verify_asan_link_order=0'
        return ['env', 'LD_PRELOAD=' + BROKEN_DISK, 'BROKEN_DISK=' + self.broken, 'ASAN_OPTIONS=' + asan] + super().arguments()

    def break_dir(self, number):
        with open(self.broken + '.new', 'w') as file:
            file.write(self.dirs[number])
        os.rename(self.broken + '.new', self.broken)

    def repair(self):
        os.unlink(self.broken)

    def holds(self, partition):
        """Which of its directories has it; None: neither."""
        found = [i for i in range(2) if os.path.isdir(os.path.join(self.dirs[i], partition))]
        assert len(found) < 2, 'both hold ' + partition
        return found[0] if found else None

    def aside(self, partition):
        return [path for directory in self.dirs for path in glob.glob(os.path.join(directory, partition + '.*-stray'))]

    def described(self):
        """The error codes that DescribeLogDirs has for the two."""
        with Conn(self.address) as conn:
            answer = conn.ask(35, 1, struct.pack('>i', -1))
            answer.take('i')

            def one_dir():
                error, path = answer.take('h'), answer.text()
                answer.array(lambda: (answer.text(), answer.array(lambda: answer.take('iqq?'))))
                return path, error
            found = dict(answer.array(one_dir))
        return [found[path] for path in self.dirs]

    def offline(self, topic):
        """{partition: (leader, replicas that Metadata calls offline)}"""
        with Conn(self.address) as conn:
            answer = conn.ask(3, 5, struct.pack('>i', 1) + text(topic) + struct.pack('>?', False))
            answer.take('i')
            answer.array(lambda: (answer.take('i'), answer.text(), answer.take('i'), answer.text()))
            answer.text(), answer.take('i')
            found = {}

            def partition():
                _, number, leader = answer.take('hii')
                answer.array(lambda: answer.take('i'))
                answer.array(lambda: answer.take('i'))
                found[number] = leader, answer.array(lambda: answer.take('i'))
            answer.array(lambda: (answer.take('h'), answer.text(), answer.take('?'), answer.array(partition)))
        return found


class TwoDirCluster(Cluster):
    broker_type = TwoDirs


def wait(what, reached, log, seconds=30):
    end = time.monotonic() + seconds
    while not reached():
        if time.monotonic() > end:
            raise AssertionError('not within %d s: %s\n%s' % (seconds, what, log()))
        time.sleep(0.05)


class OneOfThree(unittest.TestCase):
    COUNT = 20000
    PER_SECOND = 4000

    def setUp(self):
        self.cluster = TwoDirCluster(3, 'min.insync.replicas=1', 'broker.session.timeout.ms=4000').start()

    def tearDown(self):
        self.cluster.close()

    def stored(self):
        return [int(line) for line in self.cluster.kcat('-C', '-t', 'n', '-e', '-q').split()]

    def acked(self):
        return len(cluster.read(self.acked_path).split('\n')) - 1

    def test_a_directory_dies_and_bytes_rot(self):
        c = self.cluster
        with Conn(c.brokers[0].address) as conn:
            self.assertEqual(conn.create_topic('n', 1, 3), 0)
            self.assertEqual(conn.create_topic('m', 2, 3), 0)
        c.kcat('-P', '-t', 'm', '-p', '0', data=b'zero\n')
        c.kcat('-P', '-t', 'm', '-p', '1', data=b'one\n')
        self.acked_path = os.path.join(c.root, 'acked')
        with open(self.acked_path, 'w') as out:
            producer = subprocess.Popen([NUMBERS, c.bootstrap, 'n', str(self.COUNT), str(self.PER_SECOND)], stdout=out,
                                        stderr=subprocess.PIPE)
        wait('numbers are acknowledged', lambda: self.acked() > 2000, c.logs)
        with Conn(c.brokers[0].address) as conn:
            victim = c.broker(conn.leaders('n')['n', 0])
        other = c.broker(victim.node_id % 3 + 1)
        dead = victim.holds('n-0')
        if dead == 0:
            self.skipTest('it lies with the metadata log, without which there is no broker')
        victim.break_dir(dead)
        began = time.monotonic()
        wait('another leads', lambda: other.offline('n')[0][0] not in (-1, victim.node_id), c.logs)
        print('another led %.2f s after the directory had died' % (time.monotonic() - began))
        self.assertIn(victim.node_id, other.offline('n')[0][1])
        before = self.acked()
        wait('numbers are acknowledged again', lambda: self.acked() > before + 2000, c.logs)
        self.assertIsNone(victim.process.poll())
        self.assertEqual(victim.described()[dead], STORAGE_ERROR)
        self.assertEqual(victim.described()[1 - dead], NONE)
        for number in range(2):  # of m, what lies in the other directory is in sync as before
            gone = victim.holds('m-%d' % number) == dead
            self.assertEqual(victim.node_id in other.offline('m')[number][1], gone)
        victim.kill9()
        victim.start()  # with the directory as it is
        self.assertIn('is offline', victim.log())
        self.assertIn(victim.node_id, other.offline('n')[0][1])
        self.assertEqual(victim.described()[dead], STORAGE_ERROR)
        victim.repair()
        self.assertEqual(victim.stop(), 0)
        victim.start()
        c.wait_in_sync('n', 1)
        self.assertEqual(victim.described(), [NONE, NONE])
        self.assertEqual(victim.holds('n-0'), dead)
        self.rot(victim)
        _, said = producer.communicate(timeout=200)
        self.assertEqual(producer.returncode, 0, said.decode())
        self.assertEqual(self.stored(), list(range(self.COUNT)), 'every number once and in order')
        c.wait_in_sync('n', 1)
        c.wait_in_sync('m', 2)

    def rot(self, victim):
        """What was acknowledged and flushed is damaged on one: it fetches it again from the others."""
        time.sleep(6)  # high watermarks are written down
        victim.kill9()
        directory = os.path.join(victim.dirs[victim.holds('n-0')], 'n-0')
        with open(os.path.join(directory, '%020d.log' % 0), 'r+b') as file:
            file.seek(5000)
            byte = file.read(1)
            file.seek(5000)
            file.write(bytes([byte[0] ^ 0x10]))
        victim.start()
        self.cluster.wait_in_sync('n', 1)
        self.assertEqual(len(victim.aside('n-0')), 1, victim.log()[-3000:])
        self.assertIn('directory was renamed to', victim.log())
        self.assertIsNotNone(victim.holds('n-0'))


class Alone(unittest.TestCase):
    def setUp(self):
        self.broker = TwoDirs('num.partitions=1').start()

    def tearDown(self):
        self.broker.close()

    def read(self, topic):
        return self.broker.kcat('-C', '-t', topic, '-e', '-q')

    def refused(self, topic):
        done = subprocess.run(['kcat', '-b', self.broker.address, '-P', '-t', topic, '-X', 'message.timeout.ms=1000'],
                              input=b'x\n', capture_output=True)
        return done.returncode != 0

    def test_the_other_goes_on(self):
        b = self.broker
        with Conn(b.address) as conn:
            for topic in ('one', 'two'):
                self.assertEqual(conn.create_topic(topic, 1, 1), 0)
        for topic in ('one', 'two'):
            b.kcat('-P', '-t', topic, '-X', 'acks=all', data=b'kept\n')
        lost, served = ('one', 'two') if b.holds('one-0') == 1 else ('two', 'one')
        self.assertEqual((b.holds(lost + '-0'), b.holds(served + '-0')), (1, 0))
        b.break_dir(1)
        self.assertTrue(self.refused(lost))
        for life in range(2):
            wait('it is led by nobody', lambda: b.offline(lost)[0] == (-1, [1]), b.log)
            self.assertTrue(self.refused(lost))
            self.assertEqual(b.described(), [NONE, STORAGE_ERROR])
            b.kcat('-P', '-t', served, '-X', 'acks=all', data=b'more\n')
            self.assertEqual(self.read(served), b'kept\n' + b'more\n' * (life + 1))
            with Conn(b.address) as conn:
                self.assertEqual(conn.create_topic('new%d' % life, 1, 1), 0)
            wait('a new one goes to what is left', lambda: b.offline('new%d' % life)[0] == (1, []), b.log)
            self.assertEqual(b.stop(), 0)
            if life == 0:
                b.start()
        b.repair()
        b.start()
        wait('it is led again', lambda: b.offline(lost)[0] == (1, []), b.log)
        self.assertEqual(self.read(lost), b'kept\n')
        b.kcat('-P', '-t', lost, '-X', 'acks=all', data=b'more\n')
        self.assertEqual(self.read(lost), b'kept\nmore\n')
        self.assertEqual(b.described(), [NONE, NONE])

    def test_what_metadata_does_not_list(self):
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
        wait('it is set aside', lambda: not os.path.exists(stray), b.log)
        self.assertEqual(len(b.aside('unheard-of-0')), 1)
        self.assertEqual(sorted(os.listdir(b.aside('unheard-of-0')[0])), ['%020d.log' % 0, 'partition.metadata'])
        wait('it says why', lambda: 'unheard-of-0: the metadata does not assign it' in b.log(), b.log)
        self.assertEqual(b.stop(), 0)
        b.start()
        self.assertEqual(len(b.aside('unheard-of-0')), 1)
        self.assertEqual(self.read('kept'), b'kept\n')


if __name__ == '__main__':
    unittest.main()
