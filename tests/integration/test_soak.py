"""Soak test: hours of mixed load on three brokers, with faults injected in random order. tests/long.sh soak runs it.

The faults and client history checks are those of test_network_faults.py, except that broker 1 is never killed. soak_features.py
and soak_recovery.py add the other features and their checks. Broker 1's resident and allocated memory (heap_usage_reporter.c) may grow by at most
1 MiB. Its open file count must be stable, and no broker may log an ERROR.

Broker 1 has a small memory plan, because by default its history and its free buffers take hours to reach their limits. A leak
raises the lowest level too, so the test compares the minimum of the second quarter of the run with that of the last. The logs and
caches need a quarter of an hour to reach their limits, so a run of under an hour does not judge the memory or the open files.
"""
import itertools
import os
import random
import re
import shutil
import statistics
import threading
import time
import traceback
from pathlib import Path
from unittest import mock

import pytest

from tests.integration import soak_features, soak_recovery, test_network_faults as faults
from tests.support import client_history
from tests.support.cluster import Cluster, read
from tests.support.downloads import kafka_jars
from tests.support.programs import HEAP_USAGE_REPORTER, ROOT
from tests.support.record_batch_builder import crc32c
from tests.support.variants import LONG_SEED

pytestmark = [pytest.mark.long, pytest.mark.soak, pytest.mark.root, pytest.mark.needs('kcat', 'openssl', 'java', 'javac')]
SOAK_S = int(os.environ.get('SOAK_SECONDS', '7200'))
LOGS = ROOT / 'build/soak-logs'
SAMPLE_S = 5
JUDGED_RUN_S = 3600
MAX_GROWTH_KIB = 1024
MEMORY_PLAN_BYTES = 128 << 20
NAME_HASHES = 16384  # STORED_NAME_HASHES
USED_NAME_HASHES = 128
# Disable glibc's per-thread caches: they count as allocated memory and keep growing for hours.
NO_CACHES = 'glibc.malloc.tcache_count=0'
# Each segment and leader epoch costs memory. Short retention and frequent metadata snapshots keep their number
# constant.
SETTINGS = ('log.segment.bytes=1048576', 'log.retention.bytes=2097152', 'log.retention.check.interval.ms=30000',
            'internal.metadata.log.segment.bytes=262144', 'metadata.max.retention.bytes=1048576',
            'metadata.log.max.snapshot.interval.ms=300000')


class Usage(threading.Thread):
    """Periodically samples the memory use and open files of a process."""

    def __init__(self, pid, heap):
        super().__init__(daemon=True)
        self.pid = pid
        self.heap = heap
        self.stopping = threading.Event()
        self.rows = []  # Samples of (resident KiB, other open files, allocated KiB, open segments).

    def files(self):
        folder = '/proc/%d/fd' % self.pid
        files = []
        for name in os.listdir(folder):
            try:
                files.append(os.readlink(os.path.join(folder, name)))
            except FileNotFoundError:
                pass  # The file was closed after the directory was listed.
        return len(files), sum(file.endswith('.log') for file in files)

    def run(self):
        while not self.stopping.wait(SAMPLE_S):
            files, segments = self.files()
            report = read(self.heap)
            resident = int(re.match(r'resident (\d+) KiB', report).group(1))
            self.rows.append((resident, files - segments, self.allocated(report), segments))

    @staticmethod
    def allocated(report):
        """Returns the allocated KiB, from the totals at the end of the malloc_info() output."""
        whole = report.split('</heap>')[-1]
        size = {kind: int(re.search(r'%s" (?:count="\d+" )?size="(\d+)"' % kind, whole).group(1))
                for kind in ('fast', 'rest', 'mmap', 'current')}
        return (size['current'] + size['mmap'] - size['fast'] - size['rest']) / 1024

    def by_quarter(self, column, statistic):
        """Returns a statistic of sample field `column` in each quarter of the run."""
        ends = [len(self.rows) * i // 4 for i in range(5)]
        return [statistic(row[column] for row in self.rows[a:b]) for a, b in zip(ends, ends[1:])]

    def end(self):
        self.stopping.set()
        self.join()


class TopicChurn(faults.TopicCreator):
    """Deletes every topic that it creates, so that the metadata size stays constant.

    The table `name-epochs` keeps a row for the hash of each deleted name, and would take many hours to fill. The names therefore
    share a few hashes. No name is used twice, because that would hide a leak for each name.
    """

    def run(self):
        names = (name for name in map('p-{}'.format, itertools.count()) if crc32c(name.encode()) % NAME_HASHES < USED_NAME_HASHES)
        while not self.stopping.wait(1):
            name = next(names)
            self.requested += 1
            self.retry(lambda conn: conn.create_topic(name, 1, 3, timeout_ms=2000, configs=[('deleted.topic.retention.ms', '30000')]), 36)
            self.retry(self.delete_listed, 0)

    @staticmethod
    def delete_listed(conn):
        """A creation that has timed out can take effect much later."""
        for topic, _ in conn.leaders():
            if topic.startswith('p-'):
                conn.delete_topic(topic, timeout_ms=2000)
        return 0


class Soak(faults.Namespaces):
    test_faults = None

    def setUp(self):
        kafka_jars()  # The hosts cannot download them.
        print('seed', LONG_SEED)
        # The rate is low because the client history checker keeps every record in memory.
        self.enterContext(mock.patch.multiple(faults, PER_SECOND=60, **faults.long.constants))
        self.servers = Cluster(3, 'min.insync.replicas=2', *SETTINGS, *soak_recovery.SETTINGS, own_hosts=True)
        self.network = self.servers.network
        self.addCleanup(self.servers.close)
        self.addCleanup(self.save_logs)
        secured = soak_features.configure(self.servers)
        first = self.servers.broker(1)
        self.heap = os.path.join(first.root, 'heap')
        first.settings.append('node.memory.max.bytes=%d' % MEMORY_PLAN_BYTES)
        first.preload.append(HEAP_USAGE_REPORTER)
        first.environment.update(HEAP_USE=self.heap, GLIBC_TUNABLES=NO_CACHES)
        self.servers.start()
        with faults.Conn(self.servers.brokers[0].address) as conn:
            self.assertEqual(conn.create_topic('h', faults.PARTITIONS, 3), 0)
        self.servers.wait_in_sync('h', faults.PARTITIONS)
        self.ended_writers = {}
        self.writers = {'a': self.write('a', 'enable.idempotence=true'),
                        'b': self.write('b', 'enable.idempotence=true', 'compression.codec=lz4'),
                        'c': self.write('c', 'message.timeout.ms=3000', 'socket.timeout.ms=3000', 'retries=0')}
        self.wait_more('every producer makes progress')
        self.creator = TopicChurn([broker.address for broker in self.servers.brokers])
        self.creator.start()
        self.addCleanup(self.creator.stopping.set)
        self.readers = {'r0': self.read('r0')}
        for i in range(2):
            self.run_client(['kcat', '-b', self.servers.bootstrap, '-G', 'soak', '-q', '-f', '', 'h'], 'g%d' % i, faults.signal.SIGTERM)
        self.features = soak_features.Features(self, secured)
        self.recovery = soak_recovery.Recovery(self.features)

    def save_logs(self):
        shutil.rmtree(LOGS, ignore_errors=True)
        os.makedirs(LOGS)
        for broker in self.servers.brokers:
            Path(LOGS, 'broker-%d.log' % broker.node_id).write_text(self.whole_log(broker))
        print("the brokers' logs are in", LOGS)

    @staticmethod
    def whole_log(broker):
        return ''.join(read(os.path.join(broker.root, 'log.%d' % run)) for run in range(1, broker.starts + 1))

    def leader_and_controller(self):
        return [broker for broker in super().leader_and_controller() if broker.node_id != 1] or [self.servers.broker(2)]

    def kill(self, brokers, description):
        brokers = [broker for broker in brokers if broker.node_id != 1]
        if not brokers:
            return super().kill([self.servers.broker(random.choice((2, 3)))], 'another broker in place of ' + description)
        return super().kill(brokers, description + ' (except broker 1)')

    def read_all(self):
        stored = super().read_all()
        start = {partition: offset for partition, offset, _ in reversed(stored)}
        seen = client_history.parse_reads(self.readers['r0'].lines())
        return [row for row in seen if row[1] < start[row[0]]] + stored

    def errors(self):
        """Returns the ERROR lines of all brokers, across restarts."""
        return ['broker %d: %s' % (broker.node_id, line) for broker in self.servers.brokers
                for line in re.findall(r'(?m)^\S+Z ERROR .*', self.whole_log(broker))]

    def check_usage(self, usage):
        # Most other files are sockets. Their minimum shows only whether a sample fell into a fault that had closed many.
        measures = {'lowest resident KiB': min, 'median of other open files': statistics.median,
                    'lowest allocated KiB': min, 'lowest open segments': min}
        resident, files, allocated, segments = levels = [usage.by_quarter(*measure) for measure in enumerate(measures.values())]
        for name, values in zip(measures, levels):
            print('broker 1, %s in each quarter: %s' % (name, ' '.join('%d' % value for value in values)))
        if SOAK_S < JUDGED_RUN_S:
            print('memory and open files were NOT JUDGED, because the run was shorter than %d s' % JUDGED_RUN_S)
            return
        self.assertLessEqual(resident[3] - resident[1], MAX_GROWTH_KIB, 'growth of resident memory')
        self.assertLessEqual(allocated[3] - allocated[1], MAX_GROWTH_KIB, 'growth of allocated memory')
        self.assertLessEqual(files[3] - files[1], 12, 'growth of open files other than segments')
        self.assertLessEqual(segments[3], segments[1] * 1.25 + 12, 'open segments')
        print('memory is flat')

    def test_soak(self):
        usage = Usage(self.servers.broker(1).process.pid, self.heap)
        usage.start()
        random.seed(faults.SEED)
        end = time.monotonic() + SOAK_S
        injected = 0
        while time.monotonic() < end:
            for fault in random.sample(self.ALL, len(self.ALL)):
                if time.monotonic() >= end:
                    break
                self.recovery.delete_or_undelete()
                self.inject(fault)
                self.features.wait_more(fault.__name__)
                # Broker 1 is never killed, so it would otherwise come to lead everything, and its memory would grow with that.
                self.creator.retry(lambda conn: conn.elect_preferred(2000), 0)
                injected += 1
                time.sleep(random.random() * 10)
            self.recovery.rehearse_restore()
            print('%d s left; broker 1 has %d resident KiB, %d other open files, %d allocated KiB and %d open segments' %
                  (max(0, end - time.monotonic()), *usage.rows[-1]), flush=True)
        usage.end()
        self.creator.end()
        print('%d faults in %d s, %d topics created and deleted' % (injected, SOAK_S, self.creator.requested))
        features = self.features
        checks = {'memory': lambda: self.check_usage(usage), 'stop': features.stop_producers, 'client histories': self.verify,
                  'transactions': features.check_transactions, 'streams': features.check_streams,
                  'share group': lambda: features.check_share_group(self.read_all()), 'compaction': features.check_compaction,
                  'tiering': features.check_tiering, 'monitoring': features.check_monitoring,
                  'self-healing': self.recovery.check_self_healing, 'undelete': self.recovery.check_undelete,
                  'backups': self.recovery.check_backups, 'restores': self.recovery.check_rehearsed_restores,
                  'logs': lambda: self.assertFalse(self.errors()[:20])}
        failed = []
        for name, check in checks.items():
            try:
                check()
            except Exception:  # One failure must not hide the other results of a long run.
                traceback.print_exc()
                failed.append(name)
        self.assertEqual(failed, [], 'these checks have failed')
