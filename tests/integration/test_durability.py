"""Records round-trip unchanged through kcat, and acknowledged records survive kill -9 exactly once and in order."""
import os
import random
import subprocess
import time
import unittest

import pytest

from tests.support.cluster import Broker, read
from tests.support.programs import SEQUENCE_PRODUCER
from tests.support.variants import Variant

pytestmark = [pytest.mark.threads, pytest.mark.network_threads(0), pytest.mark.needs('kcat')]
KILLS = 10
COUNT = 90000


class RoundTrip(unittest.TestCase):
    """Each test has its own topics on a shared broker."""

    @classmethod
    def setUpClass(cls):
        cls.broker = Broker('num.partitions=1').start()

    @classmethod
    def tearDownClass(cls):
        assert cls.broker.stop() == 0, cls.broker.log()[-3000:]

    def test_200000_lines_idempotent(self):
        lines = b''.join(b'line %d of the text\n' % i for i in range(200000))
        self.broker.kcat('-P', '-t', 'text', '-X', 'enable.idempotence=true', data=lines)
        self.assertEqual(self.broker.kcat('-C', '-t', 'text', '-e', '-q'), lines)

    def test_every_codec(self):
        lines = b''.join(b'line %d\n' % i for i in range(2000))
        for codec in ('none', 'gzip', 'snappy', 'lz4', 'zstd'):
            self.broker.kcat('-P', '-t', codec, '-z', codec, data=lines)
            self.assertEqual(self.broker.kcat('-C', '-t', codec, '-e', '-q'), lines, codec)

    def test_acks(self):
        for acks in ('0', '1', 'all'):
            topic = 'acks-' + acks
            self.broker.kcat('-P', '-t', topic, '-X', 'acks=' + acks, data=b'a\nb\nc\n')
            end = time.monotonic() + 20
            while self.broker.kcat('-C', '-t', topic, '-e', '-q') != b'a\nb\nc\n':
                self.assertLess(time.monotonic(), end)

    def test_offsets_by_time(self):
        self.broker.kcat('-P', '-t', 'times', data=b'one\n')
        time.sleep(0.05)
        middle = int(time.time() * 1000)
        self.broker.kcat('-P', '-t', 'times', data=b'two\n')
        self.assertEqual(self.broker.kcat('-Q', '-t', 'times:0:%d' % middle).split()[-1], b'1')
        self.assertEqual(self.broker.kcat('-Q', '-t', 'times:0:-2').split()[-1], b'0')
        self.assertEqual(self.broker.kcat('-Q', '-t', 'times:0:-1').split()[-1], b'2')

    def test_data_survives_a_restart(self):
        self.broker.kcat('-P', '-t', 'kept', data=b'x\ny\n')
        self.assertEqual(self.broker.stop(), 0)
        self.broker.start()
        self.assertEqual(self.broker.kcat('-C', '-t', 'kept', '-e', '-q'), b'x\ny\n')


class Kill9(unittest.TestCase):
    def test_acknowledged_survives(self):
        rng = random.Random(7)
        broker = Broker('num.partitions=1').start()
        acked_path = os.path.join(broker.root, 'acked')
        with open(acked_path, 'w') as out:
            producer = subprocess.Popen([SEQUENCE_PRODUCER, broker.address, 'n', str(COUNT), '15000'], stdout=out,
                                        stderr=subprocess.PIPE)
        for _ in range(KILLS):
            time.sleep(0.2 + rng.random() * 0.5)
            broker.kill9()
            broker.start()
        _, stderr = producer.communicate(timeout=200)
        self.assertEqual(producer.returncode, 0, stderr.decode())
        acked = [int(line) for line in read(acked_path).split()]
        self.assertEqual(len(acked), COUNT)
        stored = [int(line) for line in broker.kcat('-C', '-t', 'n', '-e', '-q').split()]
        self.assertEqual(stored, list(range(COUNT)), 'records must be stored once and in order')
        self.assertEqual(broker.stop(), 0)
        broker.close()


long = Variant('long', 'kills', only=['Kill9'], KILLS=50, COUNT=400000)
