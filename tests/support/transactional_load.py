"""A transactional producer and a read_committed consumer group of librdkafka, which must not notice planned maintenance."""
import collections
import os
import subprocess

from tests.support.cluster import LineCounter, read
from tests.support.programs import TRANSACTION_PRODUCER

RECORDS = 5  # In each partition and transaction; see transaction_producer.c.
QUICK_RECONNECT = 'reconnect.backoff.max.ms=500'


class TransactionalLoad:
    """Each start() runs new clients with the cluster's current bootstrap servers, the same transactional id and the same group."""

    def __init__(self, cluster, topic, partitions):
        self.cluster, self.topic, self.partitions = cluster, topic, partitions
        self.written, self.consumed = (os.path.join(cluster.root, topic + suffix) for suffix in ('.written', '.consumed'))
        self.commits = LineCounter(self.written, b'committed ')
        self.processes = []

    def run(self, path, *command):
        with open(path, 'a') as out, open(path + '.stderr', 'a') as stderr:
            self.processes.append(subprocess.Popen(command, stdout=out, stderr=stderr, stdin=subprocess.DEVNULL))

    def start(self):
        settings = QUICK_RECONNECT, *self.cluster.client_settings
        self.run(self.written, TRANSACTION_PRODUCER, self.cluster.bootstrap, self.topic, str(self.partitions), *settings)
        self.run(self.consumed, 'kcat', '-E', '-u', '-b', self.cluster.bootstrap, '-f', '%p %s\n', '-X', 'auto.offset.reset=earliest',
                 '-X', 'isolation.level=read_committed', *('-X' + setting for setting in settings), '-G', self.topic + '-readers', self.topic)
        self.wait_more()

    def wait_more(self):
        target = self.commits() + 3

        def has_continued():
            assert self.processes[0].poll() is None, 'the producer has failed:\n' + read(self.written + '.stderr')[-3000:]
            return self.commits() >= target
        self.cluster.until('transactions continue', has_continued)

    def stop_and_verify(self):
        """The topic must have each committed record once and no other. The group may get a record again, but must miss none."""
        producer, consumer = self.processes
        producer.terminate()
        assert producer.wait(120) == 0, read(self.written + '.stderr')[-3000:]
        expected = collections.Counter('%d %s:%d' % (partition, line.split()[1], index)
                                       for line in read(self.written).splitlines() if line.startswith('committed ')
                                       for partition in range(self.partitions) for index in range(RECORDS))

        def missed_by_group():
            return expected - collections.Counter(read(self.consumed).splitlines())
        try:
            self.cluster.until('the group has every committed record', lambda: not missed_by_group())
        except AssertionError as error:
            state = 'is running' if consumer.poll() is None else 'has exited with status %d' % consumer.returncode
            raise AssertionError('%s\nkcat %s, and lacks %d of %d records. Its last messages:\n%s' % (
                error, state, len(missed_by_group()), len(expected), read(self.consumed + '.stderr')[-3000:])) from None
        consumer.terminate()
        consumer.wait(60)
        self.processes = []
        assert set(read(self.consumed).splitlines()) == set(expected), 'the group has received aborted records'
        stored = collections.Counter(self.cluster.kcat('-C', '-e', '-q', '-t', self.topic, '-f', '%p %s\n',
                                                       '-X', 'isolation.level=read_committed').decode().splitlines())
        assert stored == expected, 'missing: %s; unexpected: %s' % (expected - stored, stored - expected)

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()
