"""Measures what one busy tenant costs a light client of the same broker.

    python3 -m tests.bench.isolation [--broker BARNABASD] [--seconds SECONDS] [--set NAME=VALUE]... [ROW...]

Each row starts a broker with SASL, a small memory budget and otherwise the default settings, so every write is synced. User
"light" produces 125 small records per second with acks=all, consumes them, and commits its offset. A record's latency runs from
the time at which it is due until both its acknowledgement and the Fetch response have reached the client's sockets, by the kernel's
timestamps. It leaves out the time in which the client itself waits for a core: the tenant and the broker keep two cores busy, and
the baseline only one, so on a small machine the ratio would otherwise measure the kernel's time slices.

The light client runs for SECONDS (default 8) beside a process that only uses the CPU, and then for as long beside user "tenant",
which sends ordinary requests as fast as it can. A real tenant has a host of its own, so both processes stay off the event loop's core.
Otherwise the kernel sometimes runs the tenant and the loop on one core for seconds, and the loop then waits for the tenant's time slices.

The exit status is 1 if a row misses a target, if a request of the light client fails, or if the tenant did not do its work.
The longest turn is that of the broker's whole life, including the creation of the row's topics. The data is under $TMPDIR
(default /var/tmp). Requests are encoded from the schemas in Kafka's client jar.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import dataclasses
import gc
import itertools
import os
import re
import resource
import selectors
import socket
import struct
import subprocess
import sys
import time
import typing

from tests.bench import broker_helpers as helpers
from tests.bench.broker_helpers import wait_for
from tests.support.cluster import read
from tests.support.kafka_client import text
from tests.support.metrics_fixture import Endpoint
from tests.support.programs import BARNABASD
from tests.support.protocol_codec import load_apis
from tests.support.record_batch_builder import batch, batch_of
from tests.support.sasl_clients import PLAIN_MODULE, SaslConn

MAX_P99_RATIO, MAX_TURN_MS, RSS_MARGIN_MB = 3, 50, 100
BUDGET_MB, SHARE_MB = 256, 128
RECORDS_PER_SECOND, RECORDS_PER_COMMIT = 125, 25
LONGEST_TURN = 'barnabas_event_loop_longest_turn_cpu_seconds'
SETTINGS = (
    'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT', 'inter.broker.listener.name=PLAINTEXT', 'sasl.enabled.mechanisms=PLAIN',
    'sasl.mechanism.inter.broker.protocol=PLAIN', 'group.initial.rebalance.delay.ms=0',
    'listener.name.plaintext.plain.sasl.jaas.config=%s username="admin" password="admin" user_admin="admin" user_light="light" '
    'user_tenant="tenant";' % PLAIN_MODULE, 'client.memory.max.bytes=%d' % (BUDGET_MB * 10 ** 6),
    'client.memory.max.bytes.per.principal=%d' % (SHARE_MB * 10 ** 6))
# Kafka's error codes. The tenant may be refused with those of REFUSALS once it has used up its share of the memory.
COORDINATOR_LOAD_IN_PROGRESS, INVALID_COMMIT_OFFSET_SIZE, THROTTLING_QUOTA_EXCEEDED = 14, 28, 89
REFUSALS = {COORDINATOR_LOAD_IN_PROGRESS, INVALID_COMMIT_OFFSET_SIZE, THROTTLING_QUOTA_EXCEEDED}
WIDE_TOPIC, WIDE_PARTITIONS = 'wide', 100
MANY_TOPICS = ['company.department-%02d.team-%03d.application.%s.production.v1' % (i % 40, i, ('orders', 'events')[i % 2]) for i in range(1000)]
# In a request template, these stand for the request's number and for that number divided by 200.
SERIAL, BLOCK = '<serial>', '<block.>'
SO_TIMESTAMPNS = 35  # Linux. Python does not define it.
APIS = {}


def log_in(address, user):
    conn = SaslConn(address, 'PLAIN')
    conn.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    conn.authenticate(('\0%s\0%s' % (user, user)).encode())
    return conn


class Request:
    """A request that is encoded once, because encoding in Python is slower than the broker."""

    def __init__(self, name, version, **body):
        self.api, self.version = APIS[name], version
        frame = self.api.encode_request(version, 1, 'isolation', body)
        self.frame = struct.pack('>i', len(frame)) + frame

    def numbered(self, number):
        return self.frame.replace(SERIAL.encode(), b'%08d' % number).replace(BLOCK.encode(), b'%08d' % (number // 200))

    def decode(self, frame):
        return self.api.decode_response(self.version, 1, frame)

    def send(self, conn, number=0):
        conn.sock.sendall(self.numbered(number))

    def call(self, conn, number=0):
        self.send(conn, number)
        return self.decode(receive(conn))


def receive(conn):
    return conn.receive(struct.unpack('>i', conn.receive(4))[0])


def errors_in(value):
    """Returns the set of error codes, other than 0, anywhere in a decoded response."""
    if isinstance(value, list):
        return set().union(*map(errors_in, value))
    if isinstance(value, dict):
        return errors_in([item for item in value.values() if isinstance(item, (list, dict))]) | {value.get('ErrorCode', 0)} - {0}
    return set()


def offset_commit(group, topic, partitions, metadata=''):
    offsets = [dict(PartitionIndex=i, CommittedOffset=1, CommittedMetadata=metadata) for i in range(partitions)]
    return Request('OffsetCommit', 8, GroupId=group, GenerationIdOrMemberEpoch=-1, Topics=[dict(Name=topic, Partitions=offsets)])


def fetch(topics, offset=0, **fields):
    """`topics` is {name: partition count}."""
    return Request('Fetch', 12, MaxBytes=1 << 20, **fields, Topics=[
        dict(Topic=name, Partitions=[dict(Partition=i, FetchOffset=offset, PartitionMaxBytes=1 << 20) for i in range(count)])
        for name, count in topics.items()])


def consumer_join(group, **subscription):
    return Request('ConsumerGroupHeartbeat', 1, GroupId=group, MemberId='member-' + SERIAL, MemberEpoch=0, RebalanceTimeoutMs=300000,
                   TopicPartitions=[], **subscription)


def init_transactional():
    return Request('InitProducerId', 4, TransactionalId='application-' + SERIAL, TransactionTimeoutMs=60000, ProducerId=-1, ProducerEpoch=-1)


class ProduceAsNewProducer(Request):
    """The first record of a new idempotent producer, for each of 20 partitions."""

    def __init__(self):
        self.batch = self.batch_of(0)
        super().__init__('Produce', 9, TransactionalId=None, Acks=-1, TimeoutMs=30000, TopicData=[
            dict(Name=WIDE_TOPIC, PartitionData=[dict(Index=i, Records=self.batch) for i in range(20)])])

    def batch_of(self, number):
        return batch_of([b'record'], idempotent_producer=(10 ** 6 + number, 0))

    def numbered(self, number):
        return self.frame.replace(self.batch, self.batch_of(number))


def classic_join():
    subscription = struct.pack('>hi', 0, 200) + b''.join(map(text, MANY_TOPICS[:200])) + struct.pack('>i', -1)
    return Request('JoinGroup', 5, GroupId='group-' + SERIAL, SessionTimeoutMs=45000, RebalanceTimeoutMs=300000, GroupInstanceId='instance',
                   ProtocolType='consumer', Protocols=[dict(Name=name, Metadata=subscription) for name in ('range', 'cooperative-sticky')])


def listings():
    return [Request('ListGroups', 5), Request('Metadata', 12, Topics=None), Request('ListTransactions', 1),
            Request('DescribeGroups', 5, Groups=['group-%08d' % i for i in range(2000)]),
            Request('OffsetFetch', 8, Groups=[dict(GroupId='group-%08d' % i, Topics=None) for i in range(2000)]),
            Request('DescribeConfigs', 4, Resources=[dict(ResourceType=2, ResourceName=name, ConfigurationKeys=None) for name in MANY_TOPICS])]


@dataclasses.dataclass
class Tenant:
    requests: typing.Callable  # Returns the requests, which the tenant sends in turn.
    connections: int = 16
    in_flight: int = 8  # Per connection.
    min_rate: int = 200  # With fewer responses per second, the tenant does not count as busy.
    many_topics: bool = False
    stored: int = 0  # The number of groups, and of transactional ids, that the tenant creates beforehand.
    # The broker closes a connection if the user's unread responses exceed its share. Whether they do depends on how fast
    # the tenant reads. With this, it reconnects, as a real client would, and the unanswered requests count as refused.
    has_large_responses: bool = False
    has_worked: typing.Callable = lambda response: True  # Some response without an error must satisfy this.


ROWS = {
    'groups': Tenant(lambda: [offset_commit('group-' + SERIAL, WIDE_TOPIC, WIDE_PARTITIONS, 'm' * 100)]),
    'producers': Tenant(lambda: [ProduceAsNewProducer()]),
    'transactions': Tenant(lambda: [init_transactional()], connections=100),
    'members': Tenant(lambda: [consumer_join('group-' + BLOCK, SubscribedTopicNames=[WIDE_TOPIC] + MANY_TOPICS[:200])],
                      connections=100, many_topics=True, has_worked=lambda response: response['MemberEpoch'] > 0),
    'classic-members': Tenant(lambda: [classic_join()], has_worked=lambda response: response['Members']),
    'patterns': Tenant(lambda: [consumer_join('group-' + SERIAL, SubscribedTopicRegex=r'.*\.team-[0-9]*7\..*\.(orders|events)\..*|audit-' + SERIAL)],
                       min_rate=20, many_topics=True, has_worked=lambda response: response['MemberEpoch'] > 0),
    'sessions': Tenant(lambda: [fetch(dict.fromkeys(MANY_TOPICS, 1) | {WIDE_TOPIC: WIDE_PARTITIONS}, SessionEpoch=0)],
                       min_rate=20, many_topics=True, has_worked=lambda response: response['SessionId'] != 0),
    'connections': Tenant(lambda: [Request('Metadata', 12, Topics=[dict(Name=WIDE_TOPIC)])], connections=500, min_rate=1000),
    'listings': Tenant(listings, in_flight=2, min_rate=10, many_topics=True, stored=20000, has_large_responses=True,
                       has_worked=lambda response: len(response.get('Groups', ())) >= 20000),
}


class Pipeline:
    """A non-blocking connection of the tenant."""

    def __init__(self, address):
        self.sock = log_in(address, 'tenant').sock
        self.sock.setblocking(False)
        self.unsent, self.received, self.requests = bytearray(), bytearray(), collections.deque()

    def add(self, request, number):
        self.requests.append(request)
        self.unsent += request.numbered(number)

    def flush(self):
        try:
            del self.unsent[:self.sock.send(self.unsent)]
        except BlockingIOError:
            pass

    def responses(self):
        """Reads once, and yields (request, response frame) for each response that is complete."""
        data = self.sock.recv(1 << 18)
        if not data:
            raise ConnectionError('the broker closed a connection')
        self.received += data
        while len(self.received) >= 4 and len(self.received) >= (end := 4 + int.from_bytes(self.received[:4], 'big')):
            yield self.requests.popleft(), self.received[4:end]
            del self.received[:end]


def run_tenant(name, address, start, end):
    """Keeps the broker busy between two monotonic times. Returns (responses per second, share refused, problem or None)."""
    tenant = ROWS[name]
    requests, numbers, selector = tenant.requests(), itertools.count(), selectors.DefaultSelector()
    for _ in range(tenant.connections):
        pipeline = Pipeline(address)
        selector.register(pipeline.sock, selectors.EVENT_READ | selectors.EVENT_WRITE, pipeline)
    if time.monotonic() > start:
        return 0, 0, 'the tenant started late'
    # Decoding would slow the tenant down, so it keeps a sample for later: each request's first response, and four per second.
    samples, sampled, count, last_response = [], set(), 0, start
    next_sample, unanswered = start, 0
    while (now := time.monotonic()) < end:
        for key, events in selector.select(0.1):
            pipeline = key.data
            try:
                responses = list(pipeline.responses()) if events & selectors.EVENT_READ else ()
            except ConnectionError:
                if not tenant.has_large_responses:
                    raise
                unanswered += len(pipeline.requests)
                selector.unregister(pipeline.sock)
                pipeline.sock.close()
                pipeline, responses = Pipeline(address), ()
                selector.register(pipeline.sock, selectors.EVENT_READ, pipeline)
            for request, frame in responses:
                count, last_response = count + (now >= start), now
                if request not in sampled or now >= next_sample:
                    sampled.add(request)
                    samples.append((request, frame))
                    next_sample = now + (0.25 if len(frame) < 100000 else 2)
            while len(pipeline.requests) < tenant.in_flight:
                number = next(numbers)
                pipeline.add(requests[number % len(requests)], number)
            with contextlib.suppress(ConnectionError):  # The next read reports it.
                pipeline.flush()
            selector.modify(pipeline.sock, selectors.EVENT_READ | (selectors.EVENT_WRITE if pipeline.unsent else 0), pipeline)
    for key in list(selector.get_map().values()):
        key.data.sock.close()
    time.sleep(0.2)  # Lets the light client finish.
    rate, responses = count / (end - start), [request.decode(frame) for request, frame in samples]
    errors = [errors_in(response) for response in responses]
    refused = (count * sum(map(bool, errors)) / max(len(errors), 1) + unanswered) / max(count + unanswered, 1)
    if unexpected := set().union(*errors) - REFUSALS:
        return rate, refused, 'the tenant got error codes %s' % sorted(unexpected)
    if rate < tenant.min_rate or last_response < end - 1 or len(sampled) < len(requests):
        return rate, refused, 'the tenant was not served'
    worked = any(not error and tenant.has_worked(response) for response, error in zip(responses, errors))
    return rate, refused, None if worked else 'no request of the tenant succeeded'


def run_hog(end):
    while time.monotonic() < end:
        pass


def arrival_time(conn):
    """Waits for a response, and returns the Unix time at which the kernel received it. It stays unread."""
    _, messages, _, _ = conn.sock.recvmsg(1 << 16, socket.CMSG_SPACE(struct.calcsize('ll')), socket.MSG_PEEK)
    if not messages:
        raise ConnectionError('the broker closed a connection, or the kernel gave no timestamp')
    seconds, nanoseconds = struct.unpack('ll', messages[0][2])
    return seconds + nanoseconds / 1e9


class LightClient:
    def __init__(self, address):
        self.producer, self.consumer, self.committer = (log_in(address, 'light') for _ in range(3))
        for conn in self.producer, self.consumer:
            conn.sock.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.offset, self.answered = 0, 0  # The second is the time at which the last round trip ended.
        self.commit = offset_commit('light-' + SERIAL, 'light', 1)

    def round_trip(self, due_times):
        """Takes the records that are due from the queue, or waits for the first. Returns their latencies in seconds."""
        request = fetch({'light': 1}, self.offset, MaxWaitMs=30000, MinBytes=1, SessionEpoch=-1)
        request.send(self.consumer)
        if (early := due_times[0] - time.monotonic()) > 0:
            time.sleep(early)
        taken = [due_times.popleft()]
        while due_times and due_times[0] <= time.monotonic():  # A producer that has fallen behind sends a batch.
            taken.append(due_times.popleft())
        records = batch(len(taken), 100)
        sent, previous = time.time(), self.answered
        self.producer.send_produce('light', {0: records}, 30000)
        duration = max(arrival_time(self.producer), arrival_time(self.consumer)) - sent
        self.answered = time.monotonic() - (time.time() - sent) + duration
        result, frame = self.producer.produce_response()[0], receive(self.consumer)
        if result != (0, self.offset) or not request.decode(frame)['Responses'][0]['Partitions'][0]['Records'].endswith(records[-100:]):
            raise RuntimeError('the light client lost record %d; Produce returned error code %d' % (self.offset, result[0]))
        self.offset += len(taken)
        return [max(previous - due, 0) + duration for due in taken]  # A record may also have waited for the previous round trip.

    def p99_ms(self, start, end):
        """Each commit is for a new group, which shows that the broker still has memory for this user."""
        due_times = collections.deque(start + i / RECORDS_PER_SECOND for i in range(int((end - start) * RECORDS_PER_SECOND)))
        latencies, commits = [], 0
        while due_times:
            latencies += self.round_trip(due_times)
            if len(latencies) >= commits * RECORDS_PER_COMMIT:
                self.commit.send(self.committer, self.offset)
                commits += 1
        if errors := errors_in([self.commit.decode(receive(self.committer)) for _ in range(commits)]):
            raise RuntimeError('commits of the light client failed with error codes %s' % sorted(errors))
        return sorted(latencies)[len(latencies) * 99 // 100] * 1000


def prepare(address, tenant):
    with log_in(address, 'admin') as conn:
        errors = [conn.create_topic('light', 1, 1), conn.create_topic(WIDE_TOPIC, WIDE_PARTITIONS, 1)]
        topics = MANY_TOPICS if tenant.many_topics else []
        for i in range(0, len(topics), 50):
            errors += conn.create_topics(topics[i:i + 50], 1, 1).values()
        if any(errors):
            raise RuntimeError('cannot create the topics: error codes %s' % sorted(set(errors) - {0}))
        for key_type in 0, 1:
            wait_for('a coordinator', lambda: not errors_in(Request('FindCoordinator', 3, Key='key', KeyType=key_type).call(conn)))
        for request in (fetch(dict.fromkeys(topics + ['light'], 1) | {WIDE_TOPIC: WIDE_PARTITIONS}, SessionEpoch=-1),
                        Request('OffsetFetch', 8, Groups=[dict(GroupId=str(i), Topics=None) for i in range(1000)]),
                        Request('ListTransactions', 1)):
            wait_for('the partitions to load', lambda: not errors_in(request.call(conn)))
        wait_for('a producer id', lambda: not errors_in(init_transactional().call(conn, 10 ** 8 - 1)))
    conns = [log_in(address, 'tenant') for _ in range(100 if tenant.stored else 0)]
    for request in offset_commit('group-' + SERIAL, WIDE_TOPIC, 10), init_transactional():
        for first in range(0, tenant.stored, 100):
            for i, conn in enumerate(conns):
                request.send(conn, first + i)
            if errors := errors_in([request.decode(receive(conn)) for conn in conns]):
                raise RuntimeError('%s failed with error codes %s' % (request.api.name, sorted(errors)))
    for conn in conns:
        conn.sock.close()


def measure(name, options, budget_mb, pool):
    """Prints a row, and returns whether it meets the targets."""
    endpoint = Endpoint()
    with helpers.broker(options.broker, *SETTINGS, endpoint.setting, *options.set) as (process, address, _):
        prepare(address, ROWS[name])
        cores = sorted(os.sched_getaffinity(0))
        os.sched_setaffinity(process.pid, cores[:1])  # Only the main thread, which runs the event loop.
        pool.submit(os.sched_setaffinity, 0, cores[-1:]).result()
        light = LightClient(address)
        start = time.monotonic() + 0.5
        hog = pool.submit(run_hog, start + options.seconds)
        baseline_ms = light.p99_ms(start, start + options.seconds)
        hog.result()
        start = time.monotonic() + 1 + ROWS[name].connections / 250
        tenant = pool.submit(run_tenant, name, address, start, start + options.seconds)
        p99_ms = light.p99_ms(start, start + options.seconds)
        rate, refused, problem = tenant.result()
        rss_mb = int(re.search(r'VmHWM:\s*(\d+)', read('/proc/%d/status' % process.pid))[1]) * 1024 / 1e6
        turn_ms = endpoint.scrape()[LONGEST_TURN] * 1000
    missed = [what for what, is_missed in (('p99', p99_ms > MAX_P99_RATIO * baseline_ms), ('turn', turn_ms > MAX_TURN_MS),
                                           ('RSS', rss_mb > budget_mb + RSS_MARGIN_MB)) if is_missed]
    if baseline_ms > MAX_TURN_MS:
        problem = problem or 'the machine or its disk is too busy for the ratio to mean anything'
    result = 'FAILED: ' + problem if problem else 'MISSED: ' + ', '.join(missed) if missed else 'ok'
    print('%-16s %8.2f %8.2f %6.2f %8.1f %7.0f %11.0f %6.0f %%  %s' % (
        name, baseline_ms, p99_ms, p99_ms / baseline_ms, turn_ms, rss_mb, rate, refused * 100, result), flush=True)
    return result == 'ok'


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--broker', default=BARNABASD, type=os.path.abspath)
    parser.add_argument('--seconds', default=8, type=float)
    parser.add_argument('--set', default=[], action='append', metavar='NAME=VALUE', help='a setting of the broker')
    parser.add_argument('rows', nargs='*', metavar='ROW', help=', '.join(ROWS))
    options = parser.parse_args()
    if unknown := set(options.rows) - set(ROWS):
        parser.error('no row is named %s; the rows are %s' % (', '.join(sorted(unknown)), ', '.join(ROWS)))
    APIS.update(load_apis())
    resource.setrlimit(resource.RLIMIT_NOFILE, resource.getrlimit(resource.RLIMIT_NOFILE)[1:] * 2)
    gc.freeze()  # Otherwise the collector's passes over the schemas would appear as latency.
    os.chdir(os.environ.get('TMPDIR', '/var/tmp'))
    print('file system:', *subprocess.check_output(['df', '--output=fstype,source', '.'], text=True).split()[2:])
    settings = dict(setting.split('=', 1) for setting in (*SETTINGS, *options.set))
    budget_mb, share_mb = (int(settings['client.memory.max.bytes' + suffix]) / 1e6 for suffix in ('', '.per.principal'))
    print('cores: %d; memory budget: %d MB, and %d MB per principal' % (len(os.sched_getaffinity(0)), budget_mb, share_mb))
    print('%-16s %17s %6s %8s %7s %20s' % ('', 'p99 ms, beside', '', 'longest', 'peak', 'tenant'))
    print('%-16s %8s %8s %6s %8s %7s %11s %8s' % ('', 'CPU hog', 'tenant', 'ratio', 'turn ms', 'RSS MB', 'requests/s', 'refused'))
    print('%-16s %17s %6.2f %8.1f %7d' % ('at most', '', MAX_P99_RATIO, MAX_TURN_MS, budget_mb + RSS_MARGIN_MB), flush=True)
    passed = True
    for name in options.rows or ROWS:
        try:
            with concurrent.futures.ProcessPoolExecutor(1) as pool:
                passed &= measure(name, options, budget_mb, pool)
        except (OSError, RuntimeError) as error:
            print('%-16s FAILED: %s' % (name, error), flush=True)
            passed = False
    sys.exit(0 if passed else 1)


if __name__ == '__main__':
    main()
