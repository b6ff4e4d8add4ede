"""Compares the transaction and group coordinators of Barnabas and Apache Kafka.

    python3 -m tests.bench.coordinators cpu [CLIENTS [PAIRS [WARM_UP_OPERATIONS]]]
    python3 -m tests.bench.coordinators load [OFFSETS [PAIRS]]
    python3 -m tests.bench.coordinators reads [PAIRS]

`cpu` measures one broker's CPU time per operation, without fsync and with an fsync before each acknowledgement. Each client
(16 by default) has its own connection, partition and group, and one request in flight. A transaction writes one 100-byte
record with transaction.version 2, and an offset commit covers one partition. Kafka's JIT compiler threads are not counted.

`load` moves one partition of __consumer_offsets back and forth between two brokers, and reads the load times from their logs.
Each group has 10 topics of 10 partitions. The first two loads of each broker are a warm-up. The memory figure is the growth of
Barnabas's resident set during a first load.

`reads` compares this build with release 0.12.0, whose reads with `require_stable` did not ask the followers. It measures the time
and the CPU time of an offset commit, an OffsetFetch and a stable one, on three nodes with default settings, for 1 and for 16 clients.

The brokers take turns, and the figures are medians. BARNABASD selects the binary. Use an idle machine.

The targets are a third of Kafka's CPU time, and 200 bytes per loaded offset.
"""
import concurrent.futures
import itertools
import os
import re
import select
import struct
import sys
import time

from tests.bench.broker_helpers import BENCHMARK_KAFKA, cpu_us, report, wait_for
from tests.support.cluster import Cluster, read
from tests.support.downloads import crc32c
from tests.support.kafka_client import Conn, text
from tests.support.record_batch_builder import batch
from tests.support.software import THIS_BUILD, older_release

PRODUCE, OFFSET_COMMIT, OFFSET_FETCH, FIND_COORDINATOR, INIT_PRODUCER_ID, END_TXN, ALTER_REASSIGNMENTS = 0, 8, 9, 10, 22, 26, 45
NOT_ENOUGH_REPLICAS, CONCURRENT_TRANSACTIONS = 19, 51
NEVER = 2 ** 63 - 1
SETTINGS = ['log.flush.interval.messages=%d' % NEVER, 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1',
            'min.insync.replicas=1', 'offsets.commit.timeout.ms=60000']
ROUND_SECONDS = 1.5
# A client alternates between several ids, so that it rarely has to wait for the markers of its previous transaction.
IDS_PER_CLIENT = 4
RECORD = batch(1, 100)[61:]


def compact(value):
    return bytes([len(value) + 1]) + value.encode()


def frame(key, version, body):
    return struct.pack('>ihhih', len(body) + 10, key, version, 1, 0) + body


def commit_request(group, topics, partitions):
    offsets = struct.pack('>i', len(partitions)) + b''.join(struct.pack('>iqih', index, 1, 0, 0) for index in partitions)
    return text(group) + struct.pack('>ihhi', -1, 0, -1, len(topics)) + b''.join(text(topic) + offsets for topic in topics)


def try_commit(conn, request):
    response = conn.request(OFFSET_COMMIT, 7, request)
    response.take('i')
    return not any(response.array(lambda: response.text() and any(response.array(lambda: response.take('ih')[1]))))


def find_coordinator(conn, key_type):
    wait_for('a coordinator', lambda: conn.request(FIND_COORDINATOR, 1, text('key') + bytes([key_type])).take('ih')[1] == 0)


class Client:
    """Each workload is a generator for one operation, which yields requests and receives their responses."""

    def __init__(self, address, index, has_producers=True):
        self.conn, self.index = Conn(address), index
        find_coordinator(self.conn, 0)
        if has_producers:
            find_coordinator(self.conn, 1)
        commit = commit_request('group-%d' % index, ['t'], [index])
        wait_for('an offset commit', lambda: try_commit(self.conn, commit))
        self.commit = frame(OFFSET_COMMIT, 7, commit)
        names = ['producer-%d-%d' % (index, i) for i in range(IDS_PER_CLIENT if has_producers else 0)]
        self.producers = {compact(name): wait_for('a producer id', lambda: self.init_producer(name)) for name in names}
        self.names = itertools.cycle(list(self.producers))
        self.conn.sock.settimeout(None)

    def init_producer(self, name):
        """Returns the encoded producer id and epoch, or None."""
        response = self.conn.request(INIT_PRODUCER_ID, 1, text(name) + struct.pack('>i', 600000))
        return response.take('10s') if response.take('ih')[1] == 0 else None

    def offset_commit(self):
        response = yield self.commit
        assert response.endswith(b'\0\0'), response

    def offset_fetch(self, require_stable=False):
        topics = b'\2' + compact('t') + struct.pack('>BiB', 2, self.index, 0)
        response = yield frame(OFFSET_FETCH, 7, b'\0' + compact('group-%d' % self.index) + topics + bytes([require_stable, 0]))
        assert response.endswith(bytes(7)), response  # The partition's and the group's error codes, and their tagged fields.

    def stable_offset_fetch(self):
        return self.offset_fetch(require_stable=True)

    def transaction(self):
        name, now = next(self.names), int(time.time() * 1000)
        body = struct.pack('>hiqq10sii', 0x10, 0, now, now, self.producers[name], 0, 1) + RECORD
        batch = struct.pack('>qiibI', 0, 9 + len(body), -1, 2, crc32c.crc32c(body)) + body
        size = len(batch) + 1
        produce = frame(PRODUCE, 12, b'\0' + name + struct.pack(
            '>hi4siBB', -1, 60000, b'\2\2t\2', self.index, size & 0x7f | 0x80, size >> 7) + batch + b'\0\0\0')
        # A broker reports a slow previous transaction with either of these errors.
        while (error := struct.unpack_from('>h', (yield produce), 17)[0]) != 0:
            assert error in (CONCURRENT_TRANSACTIONS, NOT_ENOUGH_REPLICAS), 'Produce failed with error %d' % error
        response = yield frame(END_TXN, 5, b'\0' + name + self.producers[name] + b'\1\0')
        error, self.producers[name] = struct.unpack_from('>h10s', response, 13)
        assert error == 0, 'EndTxn failed with error %d' % error


WORKLOADS = Client.transaction, Client.offset_commit


def run_clients(clients, workload, seconds):
    """Returns the number of completed operations."""
    count, deadline = 0, time.monotonic() + seconds

    def repeat(client):
        nonlocal count
        while time.monotonic() < deadline:
            yield from workload(client)
            count += 1

    running = {client.conn.sock.fileno(): repeat(client) for client in clients}
    with select.epoll() as poll:
        for fd, requests in running.items():
            poll.register(fd, select.EPOLLIN)
            os.write(fd, next(requests))
        while running:
            for fd, _ in poll.poll(60) or sys.exit('the broker did not respond within 60 s'):
                response = os.read(fd, 400)
                assert len(response) == 4 + int.from_bytes(response[:4], 'big'), 'incomplete response'
                try:
                    os.write(fd, running[fd].send(response))
                except StopIteration:
                    del running[fd]
    return count


def measure_cpu(broker, clients, workload):
    before = cpu_us(broker)
    count = run_clients(clients, workload, ROUND_SECONDS)
    return (cpu_us(broker) - before) / count


def warm_up(broker, clients, operations):
    """The JIT compiler acts on call counts, so the warm-up is a number of operations. Their cost should have stopped falling."""
    done = dict.fromkeys(WORKLOADS, 0)
    while done[workload := min(done, key=done.get)] < operations:
        before, count = cpu_us(broker), run_clients(clients, workload, 3)
        done[workload] += count
        print('warming up Kafka: %s %d of %d, %.0f us each' % (
            workload.__name__, done[workload], operations, (cpu_us(broker) - before) / count), file=sys.stderr)


def start_clients(broker, count):
    with Conn(broker.address) as conn:
        assert conn.create_topic('t', count, 1) == 0
    return [Client(broker.address, index) for index in range(count)]


def compare_cpu(client_count=16, pairs=5, warm_up_operations=150000):
    clusters = [Cluster(1, *SETTINGS, 'offsets.topic.replication.factor=1', software=kind).start() for kind in (BENCHMARK_KAFKA, THIS_BUILD)]
    sides = [(cluster.broker(1), start_clients(cluster.broker(1), client_count)) for cluster in clusters]
    warm_up(*sides[0], warm_up_operations)
    for label, interval in ('no fsync', NEVER), ('fsync', 1):
        for _, clients in sides:
            assert clients[0].conn.set_broker_config('', 'log.flush.interval.messages', str(interval)) == 0
        for workload in WORKLOADS:
            rounds = [[measure_cpu(*side, workload) for side in sides] for _ in range(1 + pairs)]
            report('%s, %s' % (workload.__name__.replace('_', ' '), label), 'us', rounds[1:])
    for cluster in clusters:
        cluster.close()


def coordinator_and_follower(cluster):
    with Conn(cluster.broker(1).address) as conn:
        find_coordinator(conn, 0)
        leader = conn.leaders('__consumer_offsets')['__consumer_offsets', 0]
    return cluster.broker(leader), cluster.broker(3 - leader)


def commit_offsets(cluster, count):
    topics = ['orders-topic-%d' % i for i in range(10)]
    address, threads = coordinator_and_follower(cluster)[0].address, 16

    def commit_groups(first):
        with Conn(address) as conn:
            for group in range(first, count // 100, threads):
                wait_for('an offset commit', lambda: try_commit(conn, commit_request('consumer-group-%d' % group, topics, range(10))))

    with Conn(address) as conn:
        assert not any(conn.create_topics(topics, 10, 1).values())
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        list(pool.map(commit_groups, range(threads)))


def move_coordinator(cluster, offsets):
    """Returns the new coordinator's load time in milliseconds, and the growth of its resident set in bytes."""
    old, new = coordinator_and_follower(cluster)

    def resident_bytes():
        return 1024 * int(re.search(r'RssAnon:\s+(\d+)', read('/proc/%d/status' % new.process.pid))[1])

    log_size, before = len(new.log()), resident_bytes()
    with Conn(new.address) as conn:
        conn.request(ALTER_REASSIGNMENTS, 0, struct.pack('>xiB', 60000, 2) + compact('__consumer_offsets') +
                     struct.pack('>BiBii3x', 2, 0, 3, new.node_id, old.node_id))
        assert conn.elect_preferred() == 0
    loaded = wait_for('the load', lambda: re.search(
        r'(?:Finished loading of metadata from|loaded) __consumer_offsets-0 .*?in (\d+) ?ms.*(?:Loaded|records:) (\d+)', new.log()[log_size:]))
    assert int(loaded[2]) >= offsets, loaded[0]
    wait_for('the new coordinator', lambda: coordinator_and_follower(cluster)[0] is new)
    return int(loaded[1]), resident_bytes() - before


def compare_load(offsets=1000000, pairs=5):
    clusters = [Cluster(2, *SETTINGS, 'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=2', software=kind).start()
                for kind in (BENCHMARK_KAFKA, THIS_BUILD)]
    for cluster in clusters:
        print('committing %d offsets' % offsets, file=sys.stderr)
        commit_offsets(cluster, offsets)
    rounds = [[move_coordinator(cluster, offsets) for cluster in clusters] for _ in range(4 + pairs)]
    report('load %d offsets' % offsets, 'ms', [(theirs[0], ours[0]) for theirs, ours in rounds[4:]])
    print('Barnabas uses %.0f bytes per offset' % (rounds[0][1][1] / offsets))
    for cluster in clusters:
        cluster.close()


def start_replicated_clients(cluster, count):
    with Conn(cluster.broker(1).address) as conn:
        assert conn.create_topic('t', count, 3) == 0
        find_coordinator(conn, 0)
        leaders = conn.leaders('__consumer_offsets')
    return [Client(cluster.broker(leaders['__consumer_offsets', 0]).address, index, has_producers=False) for index in range(count)]


def measure_operation(cluster, clients, workload):
    """Returns the mean time of an operation and the CPU time that it costs all nodes, in microseconds."""
    before_us, started = sum(map(cpu_us, cluster.brokers)), time.monotonic()
    count = run_clients(clients, workload, ROUND_SECONDS)
    return 1e6 * (time.monotonic() - started) * len(clients) / count, (sum(map(cpu_us, cluster.brokers)) - before_us) / count


def compare_reads(pairs=5):
    clusters = [Cluster(3, 'offsets.topic.num.partitions=1', software=kind).start() for kind in (older_release(), THIS_BUILD)]
    sides = [(cluster, start_replicated_clients(cluster, 16)) for cluster in clusters]
    for count, workload in itertools.product((1, 16), (Client.offset_commit, Client.offset_fetch, Client.stable_offset_fetch)):
        rounds = [[measure_operation(cluster, clients[:count], workload) for cluster, clients in sides] for _ in range(1 + pairs)]
        for index, figure in enumerate(('time', 'CPU')):
            report('%2d x %-19s %-4s' % (count, workload.__name__.replace('_', ' '), figure), 'us',
                   [(old[index], new[index]) for old, new in rounds[1:]], names=('0.12.0', 'this build'))
    for cluster in clusters:
        cluster.close()


if __name__ == '__main__':
    COMPARISONS = {'cpu': compare_cpu, 'load': compare_load, 'reads': compare_reads}
    if len(sys.argv) < 2 or sys.argv[1] not in COMPARISONS:
        sys.exit(__doc__)
    COMPARISONS[sys.argv[1]](*map(int, sys.argv[2:]))
