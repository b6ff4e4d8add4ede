"""No acknowledged record is lost when the power fails, on ext4 and on XFS. Needs root and loop devices.

Each node has its own image. A power cut kills the broker, shuts the file system down without flushing its log, and
mounts the image again. The clients of power_cut_workload.py write until then, and check their data after the restart.

  CUTS           rounds on one node, each with one or more power cuts (default: one round of each short scenario)
  CLUSTER_CUTS   rounds on three nodes (default: none)
  SEED           chooses the scenarios and the writes, but not their timing

After a failure, the brokers' logs and images are kept in a directory that the error names.
"""
import collections
import contextlib
import functools
import glob
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.integration import power_cut_workload as workload
from tests.support import disk_image_fixture, resources
from tests.support.cluster import Broker, Cluster, wait_for
from tests.support.metrics_fixture import Endpoint
from tests.support.retrying_client import Client, Stopped, split_batches
from tests.support.variants import LONG_SEED, Variant

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.needs('prlimit')]
CUTS = CLUSTER_CUTS = 0
FILE_SYSTEMS = ['ext4', 'xfs']
SEED = 1
JOURNAL = '.barnabas-journal'
OPEN_FILES = 192  # The file cache gets half, which is less than the partitions of WideProducer.
SETTINGS = ('auto.create.topics.enable=false', 'log.retention.check.interval.ms=100',
            'log.cleaner.backoff.ms=50', 'log.cleaner.dedupe.buffer.size=1048576', 'log.segment.delete.delay.ms=50',
            'deleted.topic.retention.ms=2000',
            'offsets.topic.num.partitions=2', 'transaction.state.log.num.partitions=1', 'offsets.topic.segment.bytes=1048576')
CLUSTER_SETTINGS = ('min.insync.replicas=2', 'broker.session.timeout.ms=1500', 'broker.heartbeat.interval.ms=200',
                    'controller.quorum.fetch.timeout.ms=1000', 'controller.quorum.election.timeout.ms=300',
                    'controller.quorum.election.backoff.max.ms=200', 'replica.fetch.backoff.ms=50', 'replica.fetch.wait.max.ms=100')
# Each start takes one value of each. The second interval also limits the time between the journal's checkpoints.
VARYING_SETTINGS = {'replica.high.watermark.checkpoint.interval.ms': (100, 5000, 60000, 60000), 'log.flush.offset.checkpoint.interval.ms': (200, 5000, 60000),
                    'log.journal.bytes': (64 << 10, 1 << 20, 1 << 20, 32 << 20), 'internal.log.checkpoint.bytes': (64, 1024, 1 << 20)}
# A power cut leaves incomplete writes, but never damage or a journal that does not match the segments.
DAMAGE_REPORT = re.compile(r'.*\b(damaged|corrupt|did not replay).*')
REPLAY_REPORT = re.compile(r'restored \d+ bytes .* from the write-ahead journal')


def setUpModule():
    for reason in filter(None, map(disk_image_fixture.why_unavailable, FILE_SYSTEMS)):
        pytest.skip(reason)
    if 'TMPDIR' not in os.environ and os.path.isdir('/dev/shm') and shutil.disk_usage('/dev/shm').free > 2 << 30:
        tempfile.tempdir = '/dev/shm'  # The images need not be durable, and a fast disk allows more writes per round.
    resources.on_close(functools.partial(sys.setswitchinterval, sys.getswitchinterval()))
    sys.setswitchinterval(0.0005)  # Otherwise a client that builds a large request delays the others by 5 ms.


class Node(Broker):
    def __init__(self, *settings):
        self.metrics, self.rng = Endpoint(), random.Random('%d %s' % (SEED, settings[0]))
        super().__init__(self.metrics.setting, *settings)

    def arguments(self):
        varying = [word for key, values in VARYING_SETTINGS.items() for word in ('--set', '%s=%d' % (key, self.rng.choice(values)))]
        return ['prlimit', '--nofile=%d' % OPEN_FILES, *super().arguments(), *varying]

    def cut_power(self):
        """The signal comes first, because no acknowledgement may rest on a sync that overlaps the shutdown. The shutdown does
        not wait for the process to end, so it still interrupts the system calls that are in progress.
        """
        self.image.cut_power(before=lambda: self.is_running() and self.process.kill())

    def journal_laps(self):
        """Returns the bytes that this process has committed to its journal, divided by the size of the file."""
        written = sum(value for series, value in self.metrics.scrape().items() if series.startswith('barnabas_journal_written_bytes_total'))
        return written and written / os.path.getsize(os.path.join(self.data, JOURNAL))

    def batch_headers(self, topic, partition):
        headers = []
        for path in sorted(glob.glob('%s/%s-%d/*.log' % (self.data, topic, partition))):
            with contextlib.suppress(FileNotFoundError), open(path, 'rb') as file:  # Retention may delete it.
                headers += [batch[:21] for batch in split_batches(file.read())]
        return headers


class Nodes(Cluster):
    broker_type = Node


class Experiment(contextlib.ExitStack):
    """A cluster on images, and its clients. A scenario is a method that starts and ends with all nodes running."""

    def __init__(self, file_system, node_count, *settings, kinds=None):
        super().__init__()
        self.file_system, self.rng, self.counts = file_system, random.Random('%d %s' % (SEED, file_system)), collections.Counter()
        self.cluster = Nodes(node_count, *SETTINGS, *(CLUSTER_SETTINGS if node_count > 1 else ()), *settings)
        self.nodes, self.stopping, self.failing = self.cluster.brokers, threading.Event(), threading.Event()
        self.logs_with_replay = set()
        kinds = kinds or [workload.WideProducer, workload.BulkProducer, workload.CompactedProducer, workload.RecreatingProducer,
                          workload.TransactionalProducer, workload.OffsetCommitter] + [workload.DivergingProducer] * (node_count > 1)
        self.workers = {kind: kind(self.new_client(), random.Random(self.rng.random()), self.counts) for kind in kinds}

    def new_client(self):
        return Client({node.node_id: node.address for node in self.nodes}, self.stopping, self.failing)

    def run(self, scenarios):
        for node in self.nodes:
            node.image = self.enter_context(disk_image_fixture.DiskImage(self.file_system))
            node.data = node.image.path + '/data'
        self.callback(self.cluster.close)
        started = time.monotonic()
        self.start()
        for worker in self.workers.values():
            self.callback(worker.client.close)
            worker.set_up()
        for self.round, self.scenario in enumerate(scenarios, 1):
            self.scenario(self)
            self.check()
        print('\n%s, %d node(s), seed %d, %.0f s: %s' % (self.file_system, len(self.nodes), SEED, time.monotonic() - started,
                                                      ', '.join('%s %d' % item for item in sorted(self.counts.items()))), file=sys.stderr)

    @contextlib.contextmanager
    def keeping_evidence(self):
        try:
            yield
        except Exception as error:
            directory = tempfile.mkdtemp(prefix='barnabas-power-cut.', dir=os.environ.get('TMPDIR', '/var/tmp'))
            for node in (node for node in self.nodes if node.starts > 0):
                node.kill9()
                node.image.unmount()
                shutil.copytree(node.root, '%s/node-%d' % (directory, node.node_id))
                subprocess.run(['cp', '--sparse=always', node.image.file, '%s/node-%d/image' % (directory, node.node_id)], check=True)
            where = 'round %d (%s)' % (self.round, self.scenario.__name__) if hasattr(self, 'round') else 'the setup'
            raise AssertionError('%s failed on %s with seed %d. The logs and images are in %s\n%s' % (
                where, self.file_system, SEED, directory, self.cluster.logs())) from error

    def start(self, nodes=None):
        started = time.monotonic()
        for node in nodes or self.nodes:
            node.start(wait=False)
        for node in nodes or self.nodes:
            node.wait_ready()
        self.failing.clear()
        self.start_seconds = time.monotonic() - started

    def cut_power(self, nodes=None):
        nodes = nodes or self.nodes
        self.check_logs(nodes)
        self.failing.set()
        with ThreadPoolExecutor() as pool:  # A shutdown takes long enough for the other nodes to react.
            list(pool.map(Node.cut_power, nodes))
        for node in nodes:
            node.kill9()
        for node in nodes:
            node.image.unmount()
            node.image.mount()
        self.counts['power cuts'] += 1

    @contextlib.contextmanager
    def load(self, kinds=None):
        """Runs the clients, and enters the block once each has made progress. The block must stop the nodes or leave
        them able to respond.
        """
        def work(worker):
            with contextlib.suppress(Stopped):
                while True:
                    worker.step()
                    progressed.add(worker)

        # A large write makes a round bypass the journal, and a few clients make smaller rounds than all.
        self.workers[workload.BulkProducer].large_share = 0 if kinds else self.rng.choice((0, 0.02, 0.3))
        kinds = kinds or self.rng.sample(list(self.workers), self.rng.choice((2, len(self.workers))) if CUTS else len(self.workers))
        progressed = set()
        with ThreadPoolExecutor(len(kinds)) as pool:
            futures = [pool.submit(work, self.workers[kind]) for kind in kinds]
            self.has_failed_client = lambda: any(future.done() for future in futures)
            try:
                # RecreatingProducer waits for nodes that are down.
                wait_for('the clients', lambda: self.has_failed_client() or all(
                    self.workers[kind] in progressed for kind in kinds if kind is not workload.RecreatingProducer))
                time.sleep(self.rng.uniform(0, 0.4))
                yield
            finally:
                self.stopping.set()
        self.stopping.clear()
        for future in futures:
            future.result()

    def check(self):
        for worker in self.workers.values():
            worker.client.close()
            worker.check()
        assert all(node.is_running() for node in self.nodes), 'a node has exited'
        self.check_logs(self.nodes)
        if len(self.nodes) > 1:
            self.check_replicas()

    def check_logs(self, nodes):
        """Reads what the nodes have logged since their last start. It must precede the I/O errors of a power cut."""
        for node in nodes:
            log = node.log()
            report = DAMAGE_REPORT.search(log)
            assert not report, 'node %d: %s' % (node.node_id, report[0])
            if REPLAY_REPORT.search(log):
                self.logs_with_replay.add(node.log_path)
        self.counts['replays'] = len(self.logs_with_replay)

    def check_replicas(self):
        """Each node's files must end up with the batches that the leader served, from the node's own first batch on."""
        def has_batches(node, topic, partition):
            stored = node.batch_headers(topic, partition.index)
            if not partition.headers or not stored:
                return not partition.headers
            first = max(stored[0][:8], partition.headers[0][:8])
            expected = [header for header in partition.headers if header[:8] >= first]
            return [header for header in stored if header[:8] >= first][:len(expected)] == expected

        for worker in (worker for worker in self.workers.values() if getattr(worker, 'has_equal_replicas', False)):
            for partition in worker.partitions:
                for node in self.nodes:
                    wait_for('node %d has the batches of %s' % (node.node_id, partition.name), lambda: has_batches(node, worker.topic, partition))

    def cut_under_load(self):
        with self.load():
            self.cut_power()
        self.start()

    def cut_after_one_write(self):
        for worker in self.workers.values():
            worker.write(worker.partitions, 100)
        self.cut_power()
        self.start()

    def cut_after_journal_wraps(self):
        laps = self.rng.uniform(1, 2.2)
        with self.load([workload.BulkProducer, self.rng.choice([kind for kind in self.workers if kind is not workload.BulkProducer])]):
            wait_for('the journal to wrap', lambda: self.has_failed_client() or self.nodes[0].journal_laps() > laps, 300)
            self.counts['journal wraps'] += 1
            self.cut_power()
        self.start()

    def start_and_cut(self):
        """Cuts at a random time of the start, or soon after the replay has removed the journal."""
        for node in self.nodes:
            node.start(wait=False)
        if self.rng.random() < 0.5:
            time.sleep(self.rng.uniform(0, self.start_seconds))
        else:
            deadline = time.monotonic() + self.start_seconds
            while os.path.exists(os.path.join(self.nodes[0].data, JOURNAL)) and time.monotonic() < deadline:
                time.sleep(0.0002)
            time.sleep(self.rng.uniform(0, self.start_seconds / 20))
        self.cut_power()

    def cut_during_recovery(self):
        with self.load():
            self.cut_power()
        for _ in range(self.rng.randint(1, 2)):
            self.start_and_cut()
        self.start()

    def kill_under_load(self):
        with self.load():
            for node in self.nodes:
                node.kill9()

    def kill_then_cut_during_recovery(self):
        """After kill -9, recovery finds data in the page cache that the disk does not have."""
        self.kill_under_load()
        self.start_and_cut()
        self.start()

    def kill_then_cut_after_recovery(self):
        self.kill_under_load()
        self.start()
        if self.rng.random() < 0.5:
            self.workers[workload.WideProducer].check()  # What a consumer has read must survive too.
        self.cut_power()
        self.start()

    def kill_then_cut_under_load(self):
        self.kill_under_load()
        self.start()
        self.cut_under_load()

    def cut_during_or_after_clean_stop(self):
        node, = self.nodes
        with self.load():
            self.failing.set()
            if self.rng.random() < 0.5:
                assert node.stop() == 0, 'the clean stop failed'
                assert JOURNAL not in os.listdir(node.data), 'the journal remains after a clean stop'
            else:
                node.process.terminate()
                time.sleep(self.rng.uniform(0, 0.1))
            self.cut_power()
        self.start()

    def cut_after_leader_changes(self):
        with self.load():
            node = self.rng.choice(self.nodes)
            self.cut_power([node])
            self.start([node])
            time.sleep(self.rng.uniform(0, 0.5))
            self.elect_preferred_leaders()
            time.sleep(self.rng.uniform(0, 0.2))
            self.cut_power()
        self.start()

    def elect_preferred_leaders(self):
        with contextlib.closing(self.new_client()) as client:
            client.retry(lambda: client.conn().elect_preferred())

    def cut_after_truncation(self):
        """A leader keeps records that its followers lack, returns as a follower, truncates, and gets other records.

        The leader is frozen and not killed, because a restart would empty its journal before the truncation.
        """
        diverging = self.workers[workload.DivergingProducer]
        diverging.client.close()
        for _ in range(3):  # The first writes prepare the logs for the journal.
            diverging.write(diverging.partitions, 100)
        old_leader = self.cluster.broker(diverging.client.leader(diverging.topic, self.rng.randrange(diverging.partition_count)))
        others = [node for node in self.nodes if node is not old_leader]
        for node in others:
            node.process.kill()
        with contextlib.suppress(OSError):  # A leader disconnects its clients once it has been alone for two seconds.
            diverging.write_unreplicated(old_leader.node_id)
        old_leader.process.send_signal(signal.SIGSTOP)
        self.cut_power(others)
        self.start(others)
        with diverging.client.avoiding(old_leader.node_id):
            diverging.write(diverging.partitions, 100)
        before = [old_leader.batch_headers(diverging.topic, index) for index in range(diverging.partition_count)]
        old_leader.process.send_signal(signal.SIGCONT)
        with self.load([workload.DivergingProducer]):  # The other clients would cause checkpoints of the journal.
            wait_for('the old leader has the records of the new one', lambda: all(
                set(old_leader.batch_headers(diverging.topic, index)) - set(headers) for index, headers in enumerate(before)))
            self.counts['truncations'] += sum(headers[-1] not in old_leader.batch_headers(diverging.topic, index) for index, headers in enumerate(before) if headers)
            self.cut_power()
        self.start()


def shuffled_rounds(scenarios, count):
    rng = random.Random(SEED)
    return [scenario for _ in range(count) for scenario in rng.sample(scenarios, len(scenarios))][:count]


class PowerCuts(unittest.TestCase):
    def run_rounds(self, file_systems, node_count, scenarios, must_reach):
        for file_system in file_systems:
            with self.subTest(file_system), Experiment(file_system, node_count) as experiment, experiment.keeping_evidence():
                experiment.run(scenarios)
                self.assertEqual([name for name in must_reach if not experiment.counts[name]], [], 'the workload never reached these')

    def test_one_node(self):
        short = [Experiment.cut_under_load, Experiment.cut_during_recovery, Experiment.kill_then_cut_after_recovery]
        more = [Experiment.cut_under_load, Experiment.cut_under_load, Experiment.cut_after_journal_wraps, Experiment.kill_then_cut_under_load,
                Experiment.kill_then_cut_during_recovery, Experiment.cut_during_or_after_clean_stop]
        mechanisms = ('large writes', 'retention', 'compaction', 'DeleteRecords', 'recreations', 'commits', 'aborts', 'offset commits',
                      'journal wraps', 'replays')
        self.run_rounds(FILE_SYSTEMS, 1, shuffled_rounds(short + more, CUTS) or short, mechanisms if CUTS >= 50 else ())

    @pytest.mark.only_in_variants('needs CLUSTER_CUTS')
    def test_three_nodes(self):
        scenarios = [Experiment.cut_after_truncation, Experiment.cut_after_truncation, Experiment.cut_after_leader_changes, Experiment.cut_under_load,
                     Experiment.cut_during_recovery, Experiment.kill_then_cut_under_load]
        self.run_rounds(FILE_SYSTEMS, 3, shuffled_rounds(scenarios, CLUSTER_CUTS), ['truncations', 'replays'] if CLUSTER_CUTS >= 12 else ())

    def test_records_are_lost_without_syncing(self):
        """The control, which shows that a power cut discards unsynced data and that the check notices it.

        It has one plain producer, because the other clients would report the loss in other ways first. A round loses
        nothing only if the kernel happens to write the data back before the cut, and then the next round follows.
        """
        never_sync = 'log.flush.interval.messages=%d' % (2 ** 63 - 1)
        for file_system in FILE_SYSTEMS:
            with self.subTest(file_system), Experiment(file_system, 1, never_sync, kinds=[workload.PlainProducer]) as experiment:
                with self.assertRaises(workload.RecordsLost):
                    experiment.run([Experiment.cut_after_one_write] * 20)


long = Variant('long', 'power_cuts', CUTS=100, CLUSTER_CUTS=30, SEED=LONG_SEED)
