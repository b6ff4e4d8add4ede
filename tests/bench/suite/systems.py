"""Starts the systems that the suite compares, creates topics on them, and reads their CPU time."""
import atexit
import contextlib
import functools
import glob
import itertools
import mmap
import os
import socket
import struct
import subprocess
import tempfile
import time

from tests.bench.broker_helpers import BENCHMARK_KAFKA, wait_for
from tests.support import software
from tests.support.cluster import Cluster, free_ports, read
from tests.support.downloads import kafka_jars
from tests.support.kafka_client import Conn, text
from tests.support.programs import built
from tests.support.record_batch_builder import batch

PROGRAMS = built('tests/bench/suite')
# The values of flush.messages. With OWN_DEFAULT, Barnabas and the floor sync every write and Kafka does not.
NEVER, ALWAYS, OWN_DEFAULT = str(2 ** 63 - 1), '1', None
TOPIC_NUMBERS = itertools.count()


def process_cpu_s(pid):
    """Reads the clock that clock_getcpuclockid(pid) returns on Linux. It includes threads that have exited."""
    return time.clock_gettime(~pid << 3 | 2)


def thread_cpu_s(task_directory):
    return int(read(task_directory + '/schedstat').split()[0]) / 1e9


def warm_free_memory(size):
    """Touches and frees `size` bytes, except for one page in every 2 MiB. The result holds those pages until it is closed.

    A virtual machine may return free 2 MiB blocks to its host. Their next use then costs up to three times as much as
    the work being measured, in some runs and not in others.
    """
    block, page = 2 << 20, mmap.PAGESIZE
    memory = mmap.mmap(-1, (size // block + 1) * block, flags=mmap.MAP_PRIVATE)
    memory.madvise(mmap.MADV_NOHUGEPAGE)
    memory[::page] = bytes(len(memory) // page)
    for start in range(0, len(memory), block):
        memory.madvise(mmap.MADV_DONTNEED, start + page, block - page)
    return memory


def run_client(address, mode, topic, partitions, count, record_bytes, *settings):
    """Runs bench_client and returns the latencies that it prints, sorted, in microseconds."""
    command = [PROGRAMS + '/bench_client', mode, topic, partitions, count, record_bytes,
               'bootstrap.servers=' + address, 'socket.nagle.disable=true', *settings]
    return sorted(map(float, subprocess.check_output(list(map(str, command)), timeout=600).split()))


def run_bare_client(address, topic, partitions, count, record_bytes):
    """Like bench_client's mode `rounds`, with the same requests. It encodes them in advance and has no threads, so it
    adds only its system calls to the latency.
    """
    record, latencies = batch(1, record_bytes), []
    header = struct.pack('>hhihhhii', 0, 3, 1, -1, -1, -1, 30000, 1) + text(topic)
    frames = [header + struct.pack('>iii', 1, index, len(record)) + record for index in range(partitions)]
    frames = [struct.pack('>i', len(frame)) + frame for frame in frames]
    response = struct.Struct('>%dxh20x' % (20 + len(text(topic))))  # Only the error code is read.
    with Conn(address) as conn:
        conn.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        conn.sock.settimeout(None)  # Python implements a timeout with a further system call.
        conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack('ll', 60, 0))
        for _ in range(count):
            start_ns = time.perf_counter_ns()
            for frame in frames:
                conn.sock.sendall(frame)
            responses = conn.sock.recv(response.size * partitions, socket.MSG_WAITALL)
            latencies.append((time.perf_counter_ns() - start_ns) / 1000)
            assert list(response.iter_unpack(responses)) == [(0,)] * partitions, 'a record was not acknowledged'
    return sorted(latencies)


@functools.cache
def java_producer():
    process = subprocess.Popen(['java', '-XX:+UseSerialGC', '-Xms700m', '-Xmn500m', '-XX:+AlwaysPreTouch', '-XX:TieredStopAtLevel=1',
                                '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
                                '-cp', kafka_jars() + '/*', os.path.dirname(__file__) + '/RateProducer.java'],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    atexit.register(process.kill)
    return process


def run_java_client(address, topic, count, record_bytes, rate):
    """Runs RateProducer.java once and returns the latencies, sorted, in microseconds."""
    print(address, topic, count, record_bytes, rate, file=java_producer().stdin, flush=True)
    latencies = sorted(map(float, java_producer().stdout.readline().split()))
    assert len(latencies) == count, 'the Java producer failed'
    return latencies


class BrokerCluster:
    """A running cluster, in which every topic has a replica on every node. Use it as a context manager."""
    SETTINGS = ('log.segment.delete.delay.ms=100', 'log.initial.task.delay.ms=0', 'auto.create.topics.enable=false')

    def __init__(self, cluster):
        self.cluster, self.nodes, self.address = cluster.start(), cluster.brokers, cluster.brokers[0].address

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.cluster.close()

    def cpu_s(self):
        return sum(process_cpu_s(node.process.pid) for node in self.nodes)

    def directories(self, topic):
        return [path for node in self.nodes for path in glob.glob('%s/%s-*' % (node.data, topic))]

    def create_topic(self, conn, name, partitions, flush):
        """Returns the Kafka error code. Node 1 is always the leader, so that each JVM stays warm for its role."""
        replicas = struct.pack('>%di' % (1 + len(self.nodes)), len(self.nodes), *(node.node_id for node in self.nodes))
        body = struct.pack('>i', 1) + text(name) + struct.pack('>ihi', -1, -1, partitions)
        body += b''.join(struct.pack('>i', index) + replicas for index in range(partitions))
        body += struct.pack('>i', 1) + text('flush.messages') + text(flush) if flush else struct.pack('>i', 0)
        response = conn.request(19, 4, body + struct.pack('>i?', 30000, False))
        response.take('ii'), response.text()
        return response.take('h')

    @contextlib.contextmanager
    def topic(self, partitions, flush):
        """Yields the name of a temporary topic, once each of its partitions has committed a record."""
        name, record = 't%d' % next(TOPIC_NUMBERS), batch(1, 10)
        with Conn(self.address) as conn:
            wait_for('topic creation', lambda: self.create_topic(conn, name, partitions, flush) == 0)
            for index in range(partitions):
                wait_for('the first record', lambda: conn.produce(name, {index: record})[index][0] == 0)
            yield name
            conn.set_broker_config('', 'deleted.topic.retention.ms', '0')  # Builds without the setting reject it.
            assert conn.delete_topic(name) == 0
        wait_for('topic deletion', lambda: not self.directories(name))


class Barnabas(BrokerCluster):
    def __init__(self, binary, nodes=1, *settings, extra_dirs=0):
        cluster = Cluster(nodes, *self.SETTINGS, *settings, software=software.Barnabas(binary))
        for node in cluster.brokers:
            node.more_dirs = ['%s-%d' % (node.data, i) for i in range(extra_dirs)]
        super().__init__(cluster)


class Kafka(BrokerCluster):
    def __init__(self, nodes, *settings):
        super().__init__(Cluster(nodes, *self.SETTINGS, *settings, software=BENCHMARK_KAFKA))
        self.compilers = [task for node in self.nodes for task in glob.glob('/proc/%d/task/*' % node.process.pid)
                          if 'CompilerThre' in read(task + '/comm')]

    def cpu_s(self):
        """Leaves out the JIT compiler's threads, which are idle in a broker that has run for days."""
        return super().cpu_s() - sum(map(thread_cpu_s, self.compilers))


class Floor(contextlib.nullcontext):
    """Has the interface of BrokerCluster, and runs new bench_floor processes for each topic."""

    def __init__(self, nodes):
        super().__init__(self)
        self.node_count, self.processes, self.address = nodes, [], None

    def cpu_s(self):
        return sum(process_cpu_s(process.pid) for process in self.processes)

    @contextlib.contextmanager
    def topic(self, partitions, flush):
        *followers, leader = map(str, free_ports(self.node_count))
        self.address, self.processes = '127.0.0.1:' + leader, []
        with tempfile.TemporaryDirectory(prefix='barnabas-floor.') as directory, contextlib.ExitStack() as stack:
            for port in followers + [leader]:
                process = stack.enter_context(subprocess.Popen(
                    [PROGRAMS + '/bench_floor', directory, port, str(partitions), 'nosync' if flush == NEVER else 'sync',
                     *(followers if port == leader else ())], stdout=subprocess.PIPE))
                stack.callback(process.kill)
                process.stdout.read()
                self.processes.append(process)
            yield 'floor'
