"""A cluster with many partitions, and ways to observe it that leave the CPU to the brokers."""
import collections
import contextlib
import glob
import os
import re
import struct
import time
import urllib.request

from tests.bench.broker_helpers import BENCHMARK_KAFKA
from tests.bench.suite.systems import process_cpu_s, thread_cpu_s
from tests.support.cluster import Cluster, read
from tests.support.kafka_client import Conn, text
from tests.support.metrics_fixture import Endpoint
from tests.support.record_batch_builder import batch
from tests.support.software import Barnabas
from tests.support.workload_fixture import array, by_topic, read_by_topic, sized

TOPIC_PARTITIONS, TOPICS_PER_CHANGE, TOPICS_PER_QUERY, PARTITIONS_PER_PRODUCE = 100, 10, 100, 1000
PRODUCE, METADATA, ELECT_LEADERS = 0, 3, 43
REQUEST_TIMED_OUT, TOPIC_ALREADY_EXISTS = 7, 36
CONTROLLERS, POLL_S = 3, 0.01
PROBE_TOPIC = 'probe'
RECORD = sized(batch(1, 100))

# Patterns for a partition's leader, replicas and ISR in a Metadata v4 response. Matching is 50 times cheaper than decoding.
ANY_LIST = rb'\0\0\0(?:\x01.{4}|\x02.{8}|\x03.{12})'
IN_SYNC = rb'\0...(?:(?:\0\0\0\x03.{12}){2}|(?:\0\0\0\x01.{4}){2})'
LED_BY_PREFERRED = rb'(?P<leader>\0...)(?=.{4}(?P=leader))' + 2 * ANY_LIST


def led_by_other_than(node):
    return rb'\0\0\0[^\x%02x]' % node.node_id + 2 * ANY_LIST


def chunks(items, size):
    return [items[first:first + size] for first in range(0, len(items), size)]


class LargeCluster(contextlib.AbstractContextManager):
    """Nodes of the barnabasd `binary`, or of Apache Kafka if that is None. The first three are also controllers."""

    def __init__(self, binary, node_count, timeout_s, *settings):
        self.fixture = Cluster(node_count, 'auto.create.topics.enable=false', 'auto.leader.rebalance.enable=false', *settings,
                               controllers=CONTROLLERS, software=Barnabas(binary) if binary else BENCHMARK_KAFKA)
        self.nodes, self.is_kafka, self.timeout_s = self.fixture.brokers, not binary, timeout_s
        self.replicas, self.topics, self.live, self.leaders = min(node_count, 3), [], [], {}
        self.cpu_s_by_pid, self.compiler_cpu_s_by_task = {}, {}
        self.endpoints = {node: Endpoint() for node in self.nodes if binary}
        for node, endpoint in self.endpoints.items():
            node.settings.append(endpoint.setting)

    def __exit__(self, *_):
        for node in self.live:  # Otherwise the others would fail over while one node's data is being removed.
            node.process.kill()
        self.fixture.close()

    def connect(self, node=None):
        return Conn((node or self.live[0]).address, self.timeout_s)

    def wait_for(self, description, condition, interval_s=POLL_S):
        end = time.monotonic() + self.timeout_s
        while not condition():
            for node in self.live:
                assert node.process.poll() is None, 'node %d exited with status %d' % (node.node_id, node.process.returncode)
            if time.monotonic() > end:
                raise TimeoutError('timed out after %d s waiting for %s' % (self.timeout_s, description))
            time.sleep(interval_s)

    def start_stopped_nodes(self):
        stopped = [node.start(wait=False) for node in self.nodes if node not in self.live]
        self.live += stopped
        return stopped

    def start(self):
        for node in self.start_stopped_nodes():
            node.wait_ready(self.timeout_s)
        with self.connect() as conn:
            self.wait_for('all brokers', lambda: conn.request(METADATA, 4, bytes(5)).take('ii')[1] == len(self.nodes))
            assert conn.create_topic(PROBE_TOPIC, self.replicas, self.replicas) == 0
        self.write([(PROBE_TOPIC, index) for index in range(self.replicas)])

    def kill(self, node):
        self.cpu_s()
        self.live.remove(node)
        node.kill9()

    def controller(self):
        with self.connect() as conn:
            leader, _ = conn.quorum_leader()
        assert leader > 0, 'the quorum has no leader'
        return self.fixture.broker(leader)

    def standby_controller(self):
        return self.nodes[self.controller().node_id % CONTROLLERS]

    def cpu_s(self):
        """Returns the CPU time of all nodes so far, without JIT compilers. Call it before reaping a node's process."""
        for pid in (node.process.pid for node in self.nodes if node.process.returncode is None):
            self.cpu_s_by_pid[pid] = process_cpu_s(pid)
            for task in glob.glob('/proc/%d/task/*' % pid) if self.is_kafka else ():
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has exited.
                    if 'CompilerThre' in read(task + '/comm'):
                        self.compiler_cpu_s_by_task[task] = thread_cpu_s(task)
        return sum(self.cpu_s_by_pid.values()) - sum(self.compiler_cpu_s_by_task.values())

    def largest_rss_mb(self):
        return max(int(read('/proc/%d/statm' % node.process.pid).split()[1]) for node in self.live) * os.sysconf('SC_PAGESIZE') / 1e6

    def wait_until_quiet(self):
        """Waits for the work that follows an event. The limits allow for heartbeats, the scrubber and a light producer.

        That producer alone can keep Kafka above the limit, so Kafka also counts as quiet once its load has stopped falling."""
        loads = []
        window_s, max_cores = (1, 0.6) if self.is_kafka else (0.4, 0.15 + 0.02 * len(self.nodes))

        def is_quiet():
            before = self.cpu_s()
            time.sleep(window_s)
            loads.append((self.cpu_s() - before) / window_s)
            return loads[-1] < max_cores or self.is_kafka and len(loads) > 2 and min(loads[-2:]) > 0.9 * min(loads[:-2])
        self.wait_for('the nodes to become quiet', is_quiet)

    def scrape(self, node):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open('http://%s/metrics' % self.endpoints[node].address, timeout=self.timeout_s) as response:
            return response.read()

    def topics_not_in_state(self, conn, topics, state, partitions=TOPIC_PARTITIONS):
        """Returns the topics in which any of the first `partitions` does not match the pattern `state`."""
        pattern = re.compile(rb'(scale-\d{5})\0.{4}(?:\0\0.{4}%s){%d}' % (state, partitions), re.DOTALL)
        matching = set()
        for names in chunks(topics, TOPICS_PER_QUERY):
            response = conn.request(METADATA, 4, array([text(name) for name in names]) + b'\0')
            matching.update(match[1].decode() for match in pattern.finditer(response.data))
        return [name for name in topics if name not in matching]

    def wait_for_state(self, description, state, nodes, partitions=TOPIC_PARTITIONS):
        """Waits until each of `nodes` has reported `state` for all topics. It polls three, and reads the others once those match."""
        def is_reached():
            sample = list({pending[0], pending[len(pending) // 2], pending[-1]})
            if not self.topics_not_in_state(conn, sample, state, partitions):
                pending[:] = self.topics_not_in_state(conn, pending, state, partitions)
            return not pending

        for node in nodes:
            pending = list(self.topics)
            with self.connect(node) as conn:
                self.wait_for(description, is_reached)

    def create_topics(self, partitions):
        self.topics = ['scale-%05d' % number for number in range(partitions // TOPIC_PARTITIONS)]
        with self.connect() as conn:
            for names in chunks(self.topics, TOPICS_PER_CHANGE):
                errors = set(conn.create_topics(names, TOPIC_PARTITIONS, self.replicas, 1000 * self.timeout_s).values())
                # A broker that forwards the request a second time finds the topics of the first attempt.
                assert errors <= {0, REQUEST_TIMED_OUT, TOPIC_ALREADY_EXISTS}, 'CreateTopics returned the errors %s' % errors
        self.wait_for_state('the new partitions', IN_SYNC, self.live)

    def restore(self):
        """Returns the cluster to its state after creation: all nodes run, are in sync, and lead their share."""
        def elect_preferred():
            pending = self.topics_not_in_state(conn, self.topics, LED_BY_PREFERRED)
            for names in chunks(pending, TOPICS_PER_CHANGE):
                entries = [text(name) + indexes for name in names + [PROBE_TOPIC]]
                conn.request(ELECT_LEADERS, 1, b'\0' + array(entries) + struct.pack('>i', 1000 * self.timeout_s))
            return not pending

        indexes = array([struct.pack('>i', index) for index in range(TOPIC_PARTITIONS)])
        self.start_stopped_nodes()
        self.wait_for_state('full ISRs', IN_SYNC, self.live[:1])
        with self.connect() as conn:
            self.wait_for('the preferred leaders', elect_preferred, 0.3)
        self.wait_until_quiet()

    def partitions(self, percent=100):
        """Returns (topic, index) for the first `percent` of each topic's partitions."""
        return [(topic, index) for topic in self.topics for index in range(TOPIC_PARTITIONS * percent // 100)]

    def find_leaders(self, partitions):
        with self.connect() as conn:
            for names in chunks(sorted({topic for topic, _ in partitions}), TOPICS_PER_QUERY):
                self.leaders.update(conn.leaders(*names))

    def try_write(self, partitions):
        """Sends a record to each partition's last known leader, with acks=all. Returns the partitions that did not take it."""
        batches, written = collections.defaultdict(dict), set()
        for key in partitions:
            batches[self.leaders.get(key) if len(self.nodes) > 1 else 1][key] = RECORD
        with contextlib.ExitStack() as stack, contextlib.suppress(ConnectionError):
            conns = {node.node_id: stack.enter_context(self.connect(node)) for node in self.live if node.node_id in batches}
            for node_id, conn in conns.items():
                conn.send(PRODUCE, 3, struct.pack('>hhi', -1, -1, 1000 * self.timeout_s) + by_topic(batches[node_id]))
            for response in map(Conn.response, conns.values()):
                written.update(key for key, error in read_by_topic(response, lambda: response.take('h16x')).items() if not error)
        return [key for key in partitions if key not in written]

    def write(self, partitions):
        """Writes a record to each partition, and retries after errors."""
        def is_written():
            pending[:] = self.try_write(pending)
            if pending and len(self.nodes) > 1:
                self.find_leaders(pending)
            return not pending

        for pending in chunks(partitions, PARTITIONS_PER_PRODUCE):
            self.wait_for('acknowledgements', is_written, 5 * POLL_S)
