"""Producers and consumer groups that run as threads of the calling process, and keep running through broker failures.

They speak the Kafka protocol directly, so that hundreds of partitions and dozens of clients need little CPU.
"""
import collections
import contextlib
import itertools
import random
import selectors
import struct
import threading
import time

from tests.support.kafka_client import Conn, text
from tests.support.record_batch_builder import batch_of

PRODUCE, FETCH, OFFSET_COMMIT, FIND_COORDINATOR, JOIN_GROUP, HEARTBEAT, SYNC_GROUP, API_VERSIONS = 0, 1, 8, 10, 11, 12, 14, 18
ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS, MEMBER_ID_REQUIRED = 22, 25, 27, 79
SOFTWARE_NAME, SOFTWARE_VERSION = 'workload-fixture', '1.0'
TIMEOUT_S = 15


def sized(data):
    return struct.pack('>i', len(data)) + data


def array(items):
    return struct.pack('>i', len(items)) + b''.join(items)


def by_topic(fields):
    """Encodes {(topic, partition): bytes} as an array of topics, each with an array of partitions."""
    topics = collections.defaultdict(list)
    for (topic, partition), data in fields.items():
        topics[topic].append(struct.pack('>i', partition) + data)
    return array([text(topic) + array(partitions) for topic, partitions in topics.items()])


def read_by_topic(response, read):
    """The inverse of by_topic(). `read` reads the fields that follow the partition number."""
    topics = response.array(lambda: (response.text(), response.array(lambda: (response.take('i'), read()))))
    return {(topic, partition): value for topic, partitions in topics for partition, value in partitions}


def readable(sockets, timeout_s):
    with selectors.PollSelector() as selector:
        for sock in sockets:
            selector.register(sock, selectors.EVENT_READ)
        return [key.fileobj for key, _ in selector.select(timeout_s)]


class Client:
    """The connections of one client id. Each connection must be used by one thread at a time."""

    def __init__(self, workload, client_id):
        self.workload, self.client_id, self.connections = workload, client_id, {}

    def connection(self, node):
        if node not in self.connections:
            self.connections[node] = Conn(self.workload.addresses[node], TIMEOUT_S, client_id=self.client_id)
            software = b''.join(bytes([len(word) + 1]) + word.encode() for word in (SOFTWARE_NAME, SOFTWARE_VERSION))
            self.connections[node].request(API_VERSIONS, 3, b'\0' + software + b'\0')
        return self.connections[node]

    def request(self, node, key, version, body):
        try:
            return self.connection(node).request(key, version, body)
        except OSError:
            self.disconnect(node)
            raise

    def disconnect(self, *nodes):
        for node in nodes or list(self.connections):
            if connection := self.connections.pop(node, None):
                connection.sock.close()

    def produce(self, node, batches, acks=-1):
        """Sends {(topic, partition): batch}. Returns whether all batches were appended."""
        body = struct.pack('>hhi', -1, acks, 5000) + by_topic({key: sized(batch) for key, batch in batches.items()})
        response = self.request(node, PRODUCE, 3, body)
        results = read_by_topic(response, lambda: response.take('hqq'))
        for key, (error, offset, _) in results.items():
            if not error:
                count, = struct.unpack_from('>i', batches[key], 57)
                self.workload.end_offsets[key] = max(self.workload.end_offsets[key], offset + count)
        return not any(error for error, _, _ in results.values())

    def fetch(self, node, positions):
        """Fetches from {(topic, partition): offset} without waiting. Returns the offsets after the complete batches."""
        def next_offset():
            error, _, _ = response.take('hqq')
            response.array(lambda: response.take('qq'))
            size = max(response.take('i'), 0)
            at, end, offset = response.at, response.at + size, 0
            while at + 27 <= end:
                base, length, last_delta = struct.unpack_from('>qi11xi', response.data, at)
                at += 12 + length
                offset = base + last_delta + 1 if at <= end else offset
            response.at = end
            if error:
                self.workload.leaders_are_stale.set()
            return offset

        partitions = by_topic({key: struct.pack('>qi', offset, 32768) for key, offset in positions.items()})
        response = self.request(node, FETCH, 4, struct.pack('>iiiib', -1, 0, 0, 1 << 20, 0) + partitions)
        response.take('i')
        return read_by_topic(response, next_offset)


class Producer:
    """Writes keyed JSON records. A record that cannot be written is dropped.

    rates     {(topic, partition): records per second}. A test may assign a new dictionary at any time.
    hot_keys  {(topic, partition): key}: four of five records in that partition have that key.
    """

    def __init__(self, workload, client_id, rates, hot_keys=None, acks=-1, interval_s=0.5):
        self.workload, self.client = workload, Client(workload, client_id)
        self.rates, self.hot_keys, self.acks = rates, hot_keys or {}, acks
        # One thread for each broker, so that a frozen broker does not delay the others.
        for node in workload.addresses:
            workload.repeat(interval_s, lambda elapsed_s, node=node: self.send(node, elapsed_s))

    def batch(self, partition, count):
        hot_key = self.hot_keys.get(partition)
        keys = [(hot_key if hot_key and random.random() < 0.8 else 'customer-%d' % random.randrange(10000, 99999)).encode()
                for _ in range(count)]
        return batch_of([b'{"customer":"%s","order":%d,"amount":%.2f,"currency":"EUR"}' %
                         (key, random.randrange(10 ** 6), random.uniform(1, 500)) for key in keys], keys=keys)

    def send(self, node, elapsed_s):
        counts = {key: int(rate * min(elapsed_s, 5) + random.random())
                  for key, rate in self.rates.items() if self.workload.leaders.get(key) == node}
        batches = {key: self.batch(key, count) for key, count in counts.items() if count}
        if batches and not self.client.produce(node, batches, self.acks):
            self.workload.leaders_are_stale.set()


class Group:
    """A classic consumer group whose members fetch and commit. Their client ids are NAME-1, NAME-2 and so on.

    A test may change these attributes at any time:
    max_rate           records per second that the group reads from each partition, or None for no limit
    stuck              the set of (topic, partition) on which the group makes no progress
    commit_interval_s  seconds between commits
    """

    def __init__(self, workload, name, partitions, members=2, max_rate=None, stuck=(), commit_interval_s=2):
        self.workload, self.name = workload, name
        self.max_rate, self.stuck, self.commit_interval_s = max_rate, set(stuck), commit_interval_s
        self.members = [Client(workload, '%s-%d' % (name, i + 1)) for i in range(members)]
        self.member_ids = [''] * members
        self.assignments = [partitions[i::members] for i in range(members)]
        self.positions = dict.fromkeys(partitions, 0)
        self.fetched = dict(self.positions)  # A slow group processes these records before it fetches more.
        self.committed = {}
        self.coordinator = self.generation = None
        self.next_commit = 0
        workload.repeat(1, self.poll)

    def lag(self):
        return sum(self.workload.end_offsets[key] - self.committed.get(key, 0) for key in self.positions)

    def find_coordinator(self):
        node = random.choice(list(self.workload.addresses))
        error, node = self.members[0].request(node, FIND_COORDINATOR, 0, text(self.name)).take('hi')
        self.coordinator = None if error else node

    @contextlib.contextmanager
    def coordinator_connections(self):
        try:
            yield [member.connection(self.coordinator) for member in self.members]
        except OSError:
            for member in self.members:
                member.disconnect(self.coordinator)
            self.coordinator = None
            raise

    def request_from_all(self, key, version, body_of):
        """Sends every member's request before it reads a response, because the coordinator waits for all members."""
        with self.coordinator_connections() as connections:
            for i, connection in enumerate(connections):
                connection.send(key, version, body_of(i))
            return [connection.response() for connection in connections]

    def accept(self, errors):
        """Returns whether all members succeeded. Otherwise the next poll rejoins or looks for the coordinator."""
        for i, error in enumerate(errors):
            if error == UNKNOWN_MEMBER_ID:
                self.member_ids[i] = ''
            if error in (ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS, MEMBER_ID_REQUIRED):
                self.generation = None
            elif error:
                self.coordinator = None
        return not any(errors)

    def identity(self, i):
        return text(self.name) + struct.pack('>i', self.generation) + text(self.member_ids[i])

    def join_all(self):
        """Returns each member's error and generation. A member that is answered while the others wait joins again, as a real
        consumer would after its next heartbeat, because the coordinator may be waiting for that member."""
        subscription = b'\0\0' + array([text(topic) for topic in sorted({topic for topic, _ in self.positions})]) + sized(b'')
        results, waiting, deadline = {}, {}, time.monotonic() + TIMEOUT_S
        with self.coordinator_connections() as connections:
            while waiting or not results:
                if time.monotonic() > deadline:
                    raise TimeoutError('group %s did not finish its rebalance' % self.name)
                for i in set(range(len(connections))) - set(waiting.values()):
                    connections[i].send(JOIN_GROUP, 4, text(self.name) + struct.pack('>ii', 120000, 10000) + text(self.member_ids[i]) +
                                        text('consumer') + array([text('roundrobin') + sized(subscription)]))
                    waiting[connections[i].sock] = i
                while waiting and (ready := readable(waiting, 1)):
                    i = waiting.pop(ready[0])
                    response = connections[i].response()
                    results[i] = response.take('ihi')[1:]
                    member_id = [response.text() for _ in range(3)][-1]
                    self.member_ids[i] = '' if results[i][0] == UNKNOWN_MEMBER_ID else member_id or self.member_ids[i]
        return [results[i] for i in range(len(self.members))]

    def join(self):
        errors, generations = zip(*self.join_all())
        if not self.accept(errors) or len(set(generations)) > 1:
            return
        self.generation = generations[0]
        # Every member sends the assignments. The coordinator uses only the group leader's.
        assignments = array([text(member_id) + sized(b'\0\0' + by_topic(dict.fromkeys(partitions, b'')) + sized(b''))
                             for member_id, partitions in zip(self.member_ids, self.assignments)])
        if not self.accept([r.take('h') for r in self.request_from_all(SYNC_GROUP, 0, lambda i: self.identity(i) + assignments)]):
            self.generation = None

    def consume(self, member, partitions, elapsed_s):
        by_leader = collections.defaultdict(dict)
        active = [key for key in partitions if key not in self.stuck]
        for key in active:
            if self.positions[key] == self.fetched[key] < self.workload.end_offsets[key]:
                by_leader[self.workload.leaders.get(key, -1)][key] = self.positions[key]
        by_leader.pop(-1, None)
        for node, positions in by_leader.items():
            try:
                for key, offset in member.fetch(node, positions).items():
                    self.fetched[key] = max(positions[key], offset)
            except OSError:
                self.workload.leaders_are_stale.set()
        for key in active:
            allowed = self.fetched[key] if self.max_rate is None else int(self.max_rate * elapsed_s + random.random())
            self.positions[key] = min(self.fetched[key], self.positions[key] + allowed)

    def commit(self):
        responses = self.request_from_all(OFFSET_COMMIT, 2, lambda i: self.identity(i) + struct.pack('>q', -1) + by_topic(
            {key: struct.pack('>q', self.positions[key]) + text('') for key in self.assignments[i]}))
        if self.accept([max(read_by_topic(r, lambda r=r: r.take('h')).values(), default=0) for r in responses]):
            self.committed = dict(self.positions)
            self.next_commit = time.monotonic() + self.commit_interval_s - 0.5

    def poll(self, elapsed_s):
        if self.coordinator is None:
            self.find_coordinator()
        if self.coordinator is not None and self.generation is None:
            self.join()
        if self.coordinator is None or self.generation is None:
            return
        for member, partitions in zip(self.members, self.assignments):
            self.consume(member, partitions, elapsed_s)
        # A commit also counts as a heartbeat.
        if time.monotonic() >= self.next_commit:
            self.commit()
        elif self.commit_interval_s > 60:
            self.accept([r.take('h') for r in self.request_from_all(HEARTBEAT, 0, self.identity)])


class Workload:
    """The producers and groups of one cluster. `addresses` is {node id: "host:port"}.

    leaders      {(topic, partition): node id or -1}, refreshed after errors
    end_offsets  {(topic, partition): the offset after the last record that this workload wrote}
    producers    {client id: Producer}
    groups       {name: Group}
    """

    def __init__(self, addresses):
        self.addresses, self.leaders, self.end_offsets = addresses, {}, collections.defaultdict(int)
        self.producers, self.groups, self.threads = {}, {}, []
        self.stopped, self.leaders_are_stale = threading.Event(), threading.Event()
        self.leaders_are_stale.set()
        self.metadata_nodes = itertools.cycle(addresses)
        self.repeat(0.5, lambda _: self.refresh_leaders())

    def add_producer(self, client_id, rates, **options):
        self.producers[client_id] = Producer(self, client_id, rates, **options)
        self.leaders_are_stale.set()
        return self.producers[client_id]

    def add_group(self, name, partitions, **options):
        self.groups[name] = Group(self, name, partitions, **options)
        return self.groups[name]

    def append(self, topic, partition, count):
        """Appends `count` small records at once, and returns when they are replicated."""
        key, client = (topic, partition), Client(self, 'backfill')
        full_batch, deadline = batch_of([b'{}'] * 1000), time.monotonic() + 120
        while count > 0:
            assert time.monotonic() < deadline, 'cannot append to %s-%d' % key
            node = self.leaders.get(key, -1)
            if node >= 0 and client.produce(node, {key: full_batch if count >= 1000 else batch_of([b'{}'] * count)}):
                count -= 1000
            else:
                self.leaders_are_stale.set()
                time.sleep(0.2)
        client.disconnect()

    def refresh_leaders(self):
        if not self.leaders_are_stale.is_set():
            return
        self.leaders_are_stale.clear()
        with Conn(self.addresses[next(self.metadata_nodes)], 2) as conn:
            self.leaders = conn.leaders()
        wanted = [key for producer in list(self.producers.values()) for key in producer.rates]
        if any(self.leaders.get(key, -1) < 0 for key in wanted):
            self.leaders_are_stale.set()

    def repeat(self, interval_s, step):
        """Calls step(seconds since its previous call) on a new thread until close()."""
        def run():
            previous = time.monotonic()
            while not self.stopped.wait(max(previous + interval_s - time.monotonic(), 0.01)):
                now = time.monotonic()
                try:
                    step(now - previous)
                except OSError:
                    self.leaders_are_stale.set()
                previous = now
        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def close(self):
        self.stopped.set()
        for thread in self.threads:
            thread.join()
        for producer in self.producers.values():
            producer.client.disconnect()
        for group in self.groups.values():
            for member in group.members:
                member.disconnect()
