"""Starts a cluster on modelled hardware, runs loads on it, and reads the CPU time of its threads."""
import concurrent.futures
import contextlib
import dataclasses
import glob
import json
import os
import random
import time
import types

from tests.bench.broker_helpers import wait_for
from tests.bench.cloud.hardware import ModelledDisk, Program
from tests.bench.suite.report import progress
from tests.bench.suite.systems import process_cpu_s, thread_cpu_s
from tests.support import resources
from tests.support.cluster import Broker, Cluster, read

WARM_UP_ROUND_S = 3
WARM_COMPILER_SHARE = 0.1  # A JVM is warm once its compilers take less than this share of its CPU time.


@dataclasses.dataclass
class System:
    software: object
    settings: tuple
    syncs: bool  # Whether it syncs each write before it acknowledges it.
    file_system: str  # For modelled disks.
    max_warm_up_s: float  # For each workload of a JVM.
    scale: float = 1  # Multiplies the sizes in the rows of `secured` and `capacity`.

    def scaled(self, count):
        return max(1, round(count * self.scale))


@dataclasses.dataclass
class Topic:
    name: str
    led_by: dict  # {node: the partitions that it leads}

    def assign(self, clients, partitions_each=None):
        """Yields a leader and some of its partitions for each client. By default they are all of them, in random order."""
        leaders, order = list(self.led_by.items()), random.Random(1)
        for client in range(clients):
            node, led = leaders[client % len(leaders)]
            if partitions_each:
                first = client // len(leaders) * partitions_each
                yield node, [led[index % len(led)] for index in range(first, first + partitions_each)]
            else:
                yield node, order.sample(led, len(led))


class Load(Program):
    """Connected clients, which send requests during Testbed.run(). load.c describes the options."""

    def __init__(self, api, topic, clients, **options):
        """Each client is (address, group, producer id, {partition: position})."""
        super().__init__('bench_load', api, topic.name, 'client_count=%d' % len(clients), *('%s=%d' % pair for pair in options.items()))
        # A coordinator returns retriable errors when it is overloaded.
        self.may_fail = api in ('commit', 'transact')
        for address, group, producer_id, positions in clients:
            self.send(*address.split(':'), group, producer_id, len(positions), *('%d %d' % pair for pair in positions.items()))
        self.receive()

    def result(self):
        result = types.SimpleNamespace(**json.loads(self.receive()))
        assert self.may_fail or not result.errors, '%d requests failed, the last with error code %d' % (result.errors, result.last_error)
        result.mb_per_s = result.bytes / result.seconds / 1e6
        return result

    def close(self):
        self.process.kill()  # A round may still be running.
        super().close()


class CpuTimes:
    """The CPU seconds of a node so far. `threads` and `compilers` are by thread id. `total` leaves out the JIT compilers."""

    def __init__(self, node):
        self.threads, self.compilers = {}, {}
        for task in glob.glob('/proc/%d/task/*' % node.process.pid):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has exited.
                kind = self.compilers if 'CompilerThre' in read(task + '/comm') else self.threads
                kind[int(os.path.basename(task))] = thread_cpu_s(task)
        self.loop = self.threads[node.process.pid]  # Barnabas runs its event loop on the main thread.
        self.compiling = sum(self.compilers.values())
        self.total = process_cpu_s(node.process.pid) - self.compiling

    def busiest_since(self, earlier):
        return max(seconds - earlier.threads.get(task, 0) for task, seconds in self.threads.items())


class Testbed:
    """A running cluster, in which a topic has a replica on every node by default. It is closed with the enclosing resources.scope().

    modelled_disks  Gives each node a ModelledDisk instead of a directory in $TMPDIR.
    links           ProxyLinks or PacketLinks, which put `round_trip_ms` between the nodes, but not between them and the clients.
    """

    def __init__(self, system, count, *settings, modelled_disks=False, links=None, round_trip_ms=0):
        self.system, self.is_kafka, self.topic_count = system, system.software.is_kafka, 0
        self.disks = [ModelledDisk(system.file_system) for _ in range(count) if modelled_disks]
        cluster = Cluster(count, 'offsets.topic.replication.factor=%d' % count, 'min.insync.replicas=%d' % min(count, 2), *settings,
                          *system.settings, software=system.software, **(links.CLUSTER_OPTIONS if links else {}))
        resources.on_close(self.set_disk_limits)  # A slow disk would delay the cleanup.
        self.nodes = cluster.brokers
        for node, disk in zip(self.nodes, self.disks):
            node.data = disk.path + '/data'
        if links:
            self.links = links(cluster)
            self.links.set_round_trip(round_trip_ms)
        self.configure_nodes()
        if self.is_kafka:
            with concurrent.futures.ThreadPoolExecutor() as pool:
                list(pool.map(Broker.format, self.nodes))
        cluster.start()
        self.connect_admin()

    def configure_nodes(self):
        """A subclass may change the settings of the nodes here, before they start."""

    def connect_admin(self):
        self.admin = resources.register(contextlib.ExitStack()).enter_context(self.nodes[0].connect())
        wait_for('all brokers', lambda: len(self.admin.call('Metadata', 4, Topics=[])['Brokers']) == len(self.nodes))

    def set_disk_limits(self, **limits):
        for disk in self.disks:
            disk.set_limits(**limits)

    def create_topic(self, partitions, leaders=1, replicas=None, configs=()):
        """The first `leaders` nodes take turns to lead the partitions."""
        topic = Topic('t%d' % self.topic_count, {self.nodes[i]: range(i, partitions, leaders) for i in range(leaders)})
        self.topic_count += 1
        ids = [node.node_id for node in self.nodes[:replicas]]
        configs = [dict(Name=key, Value=value) for key, value in configs]
        assignments = [dict(PartitionIndex=i, BrokerIds=ids[i % leaders:] + ids[:i % leaders]) for i in range(partitions)]
        response = self.admin.call('CreateTopics', 4, TimeoutMs=30000,
                                   Topics=[dict(Name=topic.name, NumPartitions=-1, ReplicationFactor=-1, Assignments=assignments, Configs=configs)])
        assert response['Topics'][0]['ErrorCode'] == 0, response
        wait_for('the leaders of ' + topic.name, lambda: set(self.end_offsets(topic).values()) == {0}, seconds=180)
        return topic

    def delete_topic(self, topic):
        response = self.admin.call('DeleteTopics', 3, TopicNames=[topic.name], TimeoutMs=30000)
        assert response['Responses'][0]['ErrorCode'] == 0, response

    def end_offsets(self, topic):
        """Returns {partition: offset}, with -1 where the leader is not ready."""
        offsets = {}
        for node, led in topic.led_by.items():
            with node.connect() as conn:
                partitions = [dict(PartitionIndex=index, Timestamp=-1) for index in led]
                response = conn.call('ListOffsets', 1, ReplicaId=-1, Topics=[dict(Name=topic.name, Partitions=partitions)])
            offsets.update((row['PartitionIndex'], row['Offset']) for row in response['Topics'][0]['Partitions'])
        return offsets

    def call_until_success(self, api, version, **fields):
        def attempt():
            response = self.admin.call(api, version, **fields)
            return response['ErrorCode'] == 0 and response
        return wait_for('a successful ' + api, attempt)

    def load(self, api, topic, clients, **options):
        """Each client is (node, group, producer id, {partition: position})."""
        return Load(api, topic, [(node.address, *rest) for node, *rest in clients], **options)

    def producers(self, topic, count, partitions_each=None, **options):
        clients = []
        for node, partitions in topic.assign(count, partitions_each):
            producer_id = self.call_until_success('InitProducerId', 1, TransactionalId=None)['ProducerId']
            clients.append((node, '-', producer_id, dict.fromkeys(partitions, 0)))
        return self.load('produce', topic, clients, **options)

    def consumers(self, topic, count, partitions_each, **options):
        """The consumers start at offset 0."""
        clients = [(node, '-', -1, dict.fromkeys(partitions, 0)) for node, partitions in topic.assign(count, partitions_each)]
        return self.load('fetch', topic, clients, **options)

    def committers(self, topic, count, partitions_each):
        """Each client commits offsets for a group of its own."""
        clients = []
        for number, (_, partitions) in enumerate(topic.assign(count, partitions_each)):
            group = '%s-%d' % (topic.name, number)
            coordinator = self.nodes[self.call_until_success('FindCoordinator', 1, Key=group)['NodeId'] - 1]
            with coordinator.connect() as conn:
                wait_for('a loaded coordinator', lambda: conn.commit_offsets(group, topic.name, {partitions[0]: 0}) == {partitions[0]: 0})
            clients.append((coordinator, group, -1, dict.fromkeys(partitions, 0)))
        return self.load('commit', topic, clients)

    def run(self, seconds, *loads):
        """Runs the loads together. Returns the first one's result, with CPU seconds that are summed over the nodes."""
        before = list(map(CpuTimes, self.nodes))
        for load in loads:
            load.send(seconds)
        result, *_ = [load.result() for load in loads]
        times = list(zip(before, map(CpuTimes, self.nodes)))
        result.busiest_cpu_s = sum(end.busiest_since(start) for start, end in times)
        result.loop_cpu_s = sum(end.loop - start.loop for start, end in times)
        result.total_cpu_s = sum(end.total - start.total for start, end in times)
        result.compiler_cpu_s = sum(end.compiling - start.compiling for start, end in times)
        return result

    def set_compiler_priority(self, nice):
        for node in self.nodes:
            for thread_id in CpuTimes(node).compilers:
                with contextlib.suppress(PermissionError):  # Without root, the warm-up is only slower.
                    os.setpriority(os.PRIO_PROCESS, thread_id, nice)

    def warm_up_jvm(self, *loads):
        """Runs the loads on Kafka until its compilers are nearly idle, or until the time for that is up."""
        if not self.is_kafka:
            return
        start, requests, nice = time.monotonic(), 0, os.nice(0)
        self.set_compiler_priority(nice - 10)  # Dozens of busy threads would leave the compilers little time.
        while True:
            result = self.run(WARM_UP_ROUND_S, *loads)
            requests += result.requests
            share, elapsed_s = result.compiler_cpu_s / (result.compiler_cpu_s + result.total_cpu_s), time.monotonic() - start
            if share < WARM_COMPILER_SHARE or elapsed_s >= self.system.max_warm_up_s:
                break
        self.set_compiler_priority(nice)
        progress(f'  warmed up with {requests:,} requests in {elapsed_s:.0f} s; the compilers still took {share:.0%} of the CPU time')

    def wait_for_idle_disks(self):
        """Waits for the end of one-time work, such as preparing a journal."""
        def is_idle():
            before = sum(disk.count('written_bytes') for disk in self.disks)
            time.sleep(1)
            return sum(disk.count('written_bytes') for disk in self.disks) - before < 512 << 10
        wait_for('idle disks', is_idle)

    def evict(self, topic, tail_bytes):
        """Drops all but the last `tail_bytes` of each of the topic's segments from the page cache."""
        for node in self.nodes:
            for path in glob.glob('%s/%s-*/*.log' % (node.data, topic.name)):
                with open(path, 'rb') as segment:
                    os.fdatasync(segment)
                    os.posix_fadvise(segment.fileno(), 0, os.path.getsize(path) - tail_bytes, os.POSIX_FADV_DONTNEED)
