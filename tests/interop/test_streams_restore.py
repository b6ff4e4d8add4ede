"""A Kafka Streams application with state loses its cluster at random moments, and continues in one that is restored from MinIO.

Each restored cluster is the source of the next. Every restored input must reach the output and the state, at least once.
"""
import contextlib
import itertools
import random
import subprocess
import tempfile
import time
import unittest

import pytest

from tests.support.backup_fixture import BackupCluster
from tests.support.java import java_client
from tests.support.record_batch_builder import batch_of
from tests.support.s3_server import S3Server
from tests.support.variants import LONG_SEED

pytestmark = [pytest.mark.long, pytest.mark.disaster, pytest.mark.needs('kcat', 'java', 'javac', 'mvn')]
CUTS = 20
REPARTITION = 'app-sets-repartition'
TOPICS = ['input', 'output', REPARTITION, 'app-sets-changelog']


def values(cluster, topic):
    return [record.value for partition in (0, 1) for record in cluster.read(topic, partition)]


def unprocessed(cluster, inputs):
    """Returns the inputs that lack an output, or that the last emitted state lacks."""
    outputs = [value.split('/') for value in values(cluster, 'output')]
    emitted = {int(number) for number, _ in outputs}
    sets = {int(number) % 10: int(bits, 16) for number, bits in outputs}
    return [n for n in inputs if n not in emitted or not sets[n % 10] >> n // 10 & 1]


@contextlib.contextmanager
def application(cluster, guarantee):
    with tempfile.TemporaryDirectory() as state, subprocess.Popen(
            java_client('RestoredStreams', cluster.bootstrap, state, guarantee, log_level='error')) as process:
        try:
            yield
        finally:
            process.kill()


class StreamsRestore(unittest.TestCase):
    def produce(self, cluster, count):
        numbers = list(itertools.islice(self.numbers, count))
        for number in numbers:
            cluster.client.produce('input', {self.random.randrange(2): batch_of([b'%d' % number], keys=[b'key'])}, lambda *_: None, None)
            time.sleep(0.05)
        return numbers

    def test_no_restored_input_is_left_unprocessed(self):
        self.random, self.numbers = random.Random(LONG_SEED), itertools.count()
        store = self.enterContext(S3Server('minio')).settings()
        lost_outputs = resumed = purged = 0
        for cut in range(CUTS + 1):
            cluster = BackupCluster(self, 3, store, 'cluster-%d/' % cut, 'remote.backup.interval.ms=250')
            if cut == 0:
                cluster.run('topic create input 2 3 remote.backup.target.ms=1000')
                cluster.run('topic create output 2 3 remote.backup.target.ms=5000')
            else:
                print(cluster.run("backup restore '*' --source cluster-%d/" % (cut - 1)))
            inputs = [int(value) for value in values(cluster, 'input')]
            lacking = len(unprocessed(cluster, inputs))
            repeated = len(inputs) - sum(max(cluster.committed('app', 'input', partition), 0) for partition in (0, 1))
            print('cut %d: %d inputs, %d without a result, about %d to repeat' % (cut, len(inputs), lacking, repeated))
            lost_outputs += lacking > 0
            resumed += repeated < len(inputs)
            purged += cut > 0 and all(record.offset > 0 for record in cluster.read(REPARTITION))
            with application(cluster, self.random.choice(['exactly_once_v2', 'exactly_once_v2', 'at_least_once'])):
                inputs += self.produce(cluster, 10)  # Each digit's state is emitted again.
                cluster.until('the results of all inputs', lambda: time.sleep(1) or not unprocessed(cluster, inputs), seconds=180)
                cluster.wait_backed_up(*TOPICS)
                self.produce(cluster, self.random.randrange(20, 140))
                for broker in cluster.brokers:
                    broker.process.kill()
            cluster.close()
        # Otherwise the cuts were harmless, or the application merely started from the beginning.
        self.assertGreater(min(lost_outputs, resumed, purged), CUTS // 4, (lost_outputs, resumed, purged))
