"""Mirrors between two clusters of three nodes, under traffic, while mirrors, nodes and links fail, and settings change.

Each round injects one or two faults, lets the traffic continue, ends the faults, and waits until the copy has passed them. A thread
checks throughout that no copied offset is ahead of the records, and that the destination has all that a `following` report promises.
At intervals, the traffic pauses and the clusters are compared.
"""
import collections
import contextlib
import itertools
import json
import random
import select
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.console import socks_proxy
from tests.integration.mirror_audit import Audit, OffsetHistory, describe_share_group, share_offsets
from tests.integration.mirror_fixture import Console, Producer, Requests, Side
from tests.support import resources
from tests.support.cluster import wait_for
from tests.support.retrying_client import Stopped, require_success
from tests.support.share_consumer import ShareConsumer
from tests.support.variants import LONG_SEED, Variant

pytestmark = [pytest.mark.needs('kcat'), pytest.mark.slow]

ROUNDS, SEED = 20, 1
ROUNDS_PER_COMPARISON = 20
ROUNDS_PER_REPORT = 4  # A round can be shorter than the interval of the reports.
DEGRADED_S = 8
HOUR_MS = 3600000
# The records of the topic `changing` are two hours old, and have unique keys. Each of these keeps them all, but a mixture does not.
CHANGING_SETTINGS = [{'cleanup.policy': policy, 'retention.ms': str(retention_ms)} for policy, retention_ms in (
    ('compact', HOUR_MS), ('delete', -1), ('delete', 24 * HOUR_MS), ('compact,delete', 48 * HOUR_MS), ('compact', 1000))]
PARTITIONS = 3
TOPICS = {'plain': {},
          'compacted': {'cleanup.policy': 'compact', 'segment.ms': '500', 'min.cleanable.dirty.ratio': '0.01'},
          'transactional': {},
          'changing': CHANGING_SETTINGS[0]}
GROUPS, SHARE_GROUP = ('readers', 'processors'), 'workers'
SETTINGS = ('log.cleaner.backoff.ms=200', 'log.initial.task.delay.ms=0', 'log.retention.check.interval.ms=500', 'min.insync.replicas=2',
            'default.replication.factor=3', 'share.coordinator.state.topic.num.partitions=1')

many_rounds = Variant('long', 'mirror', ROUNDS=200, SEED=LONG_SEED)


class Link(socks_proxy.Proxy):
    """The mirrors' route to one cluster. Its state is one of:

    open     Bytes pass.
    reset    Connections are closed.
    stalled  Bytes wait, so a request can arrive after its sender has been killed.
    one-way  Requests pass, but a response closes its connection, so the sender does not know the outcome.
    """

    def __init__(self):
        self.state = 'open'
        super().__init__({})
        resources.register(self)

    def serve(self, client):
        with contextlib.suppress(OSError, IndexError):  # A mirror can be killed during the handshake.
            super().serve(client)

    def forward(self, mirror, node):
        with contextlib.suppress(OSError):
            while self.state != 'reset':
                for sender in select.select([mirror, node], [], [], 0.05)[0]:
                    data = sender.recv(1 << 20)
                    while self.state == 'stalled':
                        time.sleep(0.01)
                    if not data or (self.state == 'one-way' and sender is node):
                        return
                    (node if sender is mirror else mirror).sendall(data)


class Traffic:
    """Writes to the source in steps, and records what it may contain.

    records   {topic: {(partition, offset): (key, value)}} for the committed records.
    required  {(group, topic, partition, offset): {(topic, partition): end}}: every offset that a group may have, with the ends of the
              committed records that were written before it.
    """

    def __init__(self, source, seed):
        self.requests, self.random, self.numbers = resources.register(Requests(source)), random.Random(seed), itertools.count()
        self.plain, self.transactional = Producer(self.requests), Producer(self.requests, 'processor')
        self.records, self.required, self.ends = collections.defaultdict(dict), {}, {}
        self.steps, self.lock, self.is_paused = 0, threading.Lock(), False
        self.history, self.commits = OffsetHistory(), None  # The latter says how the open transaction will end.

    def write(self, producer, topic, is_kept=True):
        def record():
            number = next(self.numbers)
            return b'key%d' % (number if topic == 'changing' else self.random.randrange(50)), b'%d' % number
        records = {partition: [record() for _ in range(self.random.randint(1, 4))]
                   for partition in self.random.sample(range(PARTITIONS), self.random.randint(1, PARTITIONS))}
        offsets = producer.send(topic, records, is_gzip=self.random.random() < 0.5, headers={b'step': b'%d' % self.steps},
                                timestamp_ms=int(time.time() * 1000) - (2 * HOUR_MS if topic == 'changing' else 0))
        for partition, base in offsets.items() if is_kept else ():
            self.records[topic].update({(partition, base + i): (key.decode(), value.decode()) for i, (key, value) in enumerate(records[partition])})
            self.ends[topic, partition] = base + len(records[partition])

    def allow_offsets(self, group, offsets):
        for key, offset in offsets.items():
            self.required.setdefault((group, *key, offset), dict(self.ends))

    def end_transaction(self):
        if self.commits is not None:
            self.transactional.end(self.commits)
        self.commits = None

    def step(self):
        """The transaction stays open until the next step, so that a mirror nearly always finds its offsets pending."""
        self.end_transaction()
        commits = self.random.random() < 0.7
        self.write(self.plain, 'changing')
        self.write(self.plain, 'plain')
        self.write(self.plain, 'compacted')
        self.allow_offsets('readers', self.ends)
        self.requests.commit('readers', self.ends)
        for _ in range(self.random.randint(1, 2)):
            self.write(self.transactional, 'transactional', commits)
        consumed = {key: end for key, end in self.ends.items() if key[0] == 'plain'}
        if commits:
            self.allow_offsets('processors', consumed)
        self.transactional.send_offsets('processors', consumed)
        self.commits = commits
        for group in GROUPS:
            self.history.add(group, self.requests.offsets(group))
        self.steps += 1

    @contextlib.contextmanager
    def pause(self):
        with self.lock:
            self.end_transaction()
            self.is_paused = True
            yield
            self.is_paused = False

    def run(self):
        with contextlib.suppress(Stopped):
            while not self.requests.stopping.wait(0.03):
                with self.lock:
                    self.step()


class Worker:
    """A member of the share group, which accepts the records of one partition."""

    def __init__(self, source, history):
        self.requests, self.history, self.lock = resources.register(Requests(source)), history, threading.Lock()
        self.consumer = ShareConsumer(self.requests, SHARE_GROUP, 'plain', 0)

    def accept_records(self):
        self.requests.close()  # This ends the share session.
        self.consumer.fetch(1, self.consumer.fetch(0, []))

    def run(self):
        with contextlib.suppress(Stopped):
            while not self.requests.stopping.wait(0.1):
                with self.lock:
                    self.requests.retry(self.accept_records)
                    self.history.add(SHARE_GROUP, share_offsets(self.requests, SHARE_GROUP))


class Watcher:
    """Checks the destination's committed offsets and the mirrors' reports."""

    def __init__(self, destination, traffic):
        self.requests, self.traffic, self.seen = resources.register(Requests(destination)), traffic, set()
        self.audit, self.highest = Audit(self.requests, traffic.history, {'compacted'}), collections.Counter()
        self.unchecked = None  # Reports that wait for the end of the traffic's step, which records what it has written.

    def note_offsets(self, group, offsets):
        """With two mirrors, a delayed commit can set an offset back for a moment. That only repeats records."""
        for key, offset in offsets.items():
            self.highest[group, key] = max(self.highest[group, key], offset)
        return offsets

    def check(self):
        reports = self.requests.reports()
        stopped = {key: report.line for key, report in reports.items() if report.state == 'stopped'}
        assert not stopped
        self.note_offsets(SHARE_GROUP, share_offsets(self.requests, SHARE_GROUP))
        for group in GROUPS:
            offsets = {(group, *key, offset) for key, offset in self.note_offsets(group, self.requests.offsets(group)).items()} - self.seen
            ends = self.requests.ends(*TOPICS) if offsets else {}
            for offset in offsets:
                assert offset in self.traffic.required, 'the source has never committed %s' % (offset,)
                missing = {key: (ends.get(key), end) for key, end in self.traffic.required[offset].items() if ends.get(key, 0) < end}
                assert not missing, 'the offset %s is ahead of these (copied, required) ends: %s' % (offset, missing)
            self.seen |= offsets
        self.unchecked = self.unchecked or (reports, dict(self.highest), self.traffic.steps)
        reports, offsets, steps = self.unchecked
        if self.traffic.steps > steps or self.traffic.is_paused:
            self.audit.check(reports, self.traffic.records, offsets)
            self.unchecked = None

    def run(self):
        with contextlib.suppress(Stopped):
            while not self.requests.stopping.wait(0.1):
                self.check()


def alter(side, topic, settings):
    def attempt():
        resource = dict(ResourceType=2, ResourceName=topic, Configs=[dict(Name=name, Value=value) for name, value in settings.items()])
        require_success(side.requests.conn().call('IncrementalAlterConfigs', 0, Resources=[resource])['Responses'][0]['ErrorCode'])
    side.requests.retry(attempt)


def delete_records(side, topic, partition, before):
    side.requests.retry(lambda: require_success(side.requests.conn(side.requests.leader(topic, partition)).delete_records(topic, partition, before)))


def latest_by_key(records):
    return {(record.partition, record.key): record for record in records}


class Drill:
    def __init__(self, cleanup):
        self.random = random.Random(SEED)
        self.sides = {name: Side(3, *SETTINGS).start() for name in ('source', 'destination')}
        self.source, self.destination = self.sides.values()
        self.links = {name: Link() for name in self.sides}
        for topic, settings in TOPICS.items():
            self.source.create(topic, PARTITIONS, settings)
        self.traffic = Traffic(self.source, SEED)
        self.watcher = Watcher(self.destination, self.traffic)
        self.worker = Worker(self.source, self.traffic.history)
        self.mirror = self.start_mirror()
        self.settings = TOPICS['changing']
        self.round, self.further_mirrors = 0, {}  # The keys are their last rounds.
        pool = cleanup.enter_context(ThreadPoolExecutor())
        self.threads = [pool.submit(worker.run) for worker in (self.traffic, self.watcher, self.worker)]
        for worker in self.traffic, self.watcher, self.worker:
            cleanup.callback(worker.requests.stopping.set)

    def start_mirror(self):
        contexts = ''.join('[%s]\nbootstrap.servers = %s\nsocks5 = %s\n' % (name, side.bootstrap, self.links[name].address)
                           for name, side in self.sides.items())
        return Console('-c', 'destination', 'mirror', 'run', '--source', 'source', contexts=contexts)

    def check_threads(self):
        for thread in self.threads:
            assert not thread.done(), thread.result()

    def until(self, description, condition):
        return self.mirror.until(description, lambda: self.check_threads() or condition(), 120)

    def wait_for_traffic(self):
        steps = self.traffic.steps + self.random.randint(1, 4)
        wait_for('the traffic', lambda: self.check_threads() or self.traffic.steps >= steps, 120)

    def wait_for_copy(self):
        wanted = dict(self.traffic.ends)

        def has_passed():
            ends = self.destination.requests.ends(*TOPICS)
            return all(ends.get(key, 0) >= end for key, end in wanted.items())
        self.until('the destination reaches %s' % wanted, has_passed)

    def wait_for_audit(self):
        count = self.watcher.audit.report_count + len(TOPICS) * PARTITIONS
        self.until('further reports are following', lambda: self.watcher.audit.report_count >= count)

    def wait_in_sync(self, name):
        self.until('the replicas of the %s are in sync' % name,
                   lambda: all(len(isr) == 3 for _, isr in self.sides[name].requests.partitions().values()))

    def wait_for_state(self, topic, state):
        def has_state():
            rows = json.loads(self.destination.command('mirror', 'list', topic, '--format', 'json'))
            return {row['state'] for row in rows} == {state}
        self.until('%s is %s' % (topic, state), has_state)

    @contextlib.contextmanager
    def kill_mirror(self):
        assert self.mirror.process.poll() is None, self.mirror.log()
        self.mirror.close()
        self.mirror = self.start_mirror()
        yield

    @contextlib.contextmanager
    def pause_mirror(self):
        """A second mirror takes over, and the first then continues from an outdated position."""
        paused, self.mirror = self.mirror, self.start_mirror()
        paused.pause()
        self.wait_for_traffic()
        self.wait_for_copy()
        paused.resume()
        yield
        assert self.mirror.process.poll() is None, self.mirror.log()
        self.mirror.close()
        self.mirror = paused

    @contextlib.contextmanager
    def run_two_mirrors(self):
        """A round can be shorter than a mirror's start, so the second mirror also runs in the next three."""
        self.further_mirrors[self.round + 3] = self.start_mirror()
        yield

    @contextlib.contextmanager
    def kill_node(self, name, role):
        side = self.sides[name]
        self.wait_in_sync(name)
        if role == 'controller':
            node_id = self.until('a controller', lambda: max(side.requests.retry(lambda: side.requests.conn().quorum_leader())[0], 0))
        else:
            node_id = self.random.choice([leader for leader, _ in side.requests.partitions(*TOPICS).values()])
        node = side.broker(node_id)
        assert node.is_running(), node.log()
        node.kill9()
        yield
        node.start()

    @contextlib.contextmanager
    def cut_link(self, name, state):
        self.links[name].state = state
        yield
        self.links[name].state = 'open'

    @contextlib.contextmanager
    def degrade_source(self):
        """After a crash of all nodes, two cannot raise the high watermarks of their checkpoints, which are below the copy's ends."""
        self.wait_in_sync('source')
        alter(self.source, 'plain', {'min.insync.replicas': '3'})
        for node in self.source.brokers:
            node.kill9()
        late, *others = self.random.sample(self.source.brokers, 3)
        for node in others:
            node.start(wait=False)
        for node in others:
            node.wait_ready()
        time.sleep(DEGRADED_S)
        late.start()
        alter(self.source, 'plain', {'min.insync.replicas': '2'})
        yield

    @contextlib.contextmanager
    def change_settings(self):
        """First confirms the previous change, as an operator would, so that the copy has something to lose."""
        alter(self.destination, 'changing', self.settings)
        self.settings = self.random.choice([settings for settings in CHANGING_SETTINGS if settings != self.settings])
        alter(self.source, 'changing', self.settings)
        yield

    @contextlib.contextmanager
    def damage_copy(self):
        """The copy loses its first record, and is complete again once the source has deleted that too."""
        key, audit = ('plain', 1), self.watcher.audit
        start = audit.starts[key] + 1
        self.until('the record is copied', lambda: self.destination.requests.list_offset(*key) >= start)
        audit.damaged.add(key)
        delete_records(self.destination, *key, start)
        self.wait_for_state('plain', 'incomplete')
        delete_records(self.source, *key, start)
        del self.traffic.records['plain'][key[1], start - 1]
        audit.starts[key] = start
        audit.damaged.clear()
        yield

    def plan_rounds(self):
        """Yields lists of (fault, arguments...). Each fault leads one round before any leads a second."""
        of_mirrors = [(self.kill_mirror,), (self.pause_mirror,), (self.run_two_mirrors,)]
        of_nodes = [(self.kill_node, name, role) for name in self.sides for role in ('leader', 'controller')]
        while True:
            of_links = [(self.cut_link, self.random.choice(list(self.sides)), state) for state in ('reset', 'stalled')]
            of_links.append((self.cut_link, 'destination', 'one-way'))
            faults = of_mirrors + of_nodes + of_links + [(self.degrade_source,), (self.damage_copy,), (self.change_settings,), (self.change_settings,)]
            for fault in self.random.sample(faults, len(faults)):
                if self.random.random() < 0.5:
                    yield [fault]
                elif fault in of_mirrors:
                    yield [fault, self.random.choice(of_nodes + of_links)]
                else:
                    yield [fault, (self.kill_mirror,)]

    def run_round(self, faults):
        self.round += 1
        with contextlib.ExitStack() as stack:
            for fault, *arguments in faults:
                stack.enter_context(fault(*arguments))
                self.wait_for_traffic()
        self.wait_for_copy()
        if self.round % ROUNDS_PER_REPORT == 0:
            self.wait_for_audit()
        if further := self.further_mirrors.pop(self.round, None):
            assert further.process.poll() is None, further.log()
            further.close()

    def has_start_offsets(self):
        """A share group without lag starts at the end, even if the source has stored an earlier start offset."""
        ends, described = self.source.requests.ends(*TOPICS), describe_share_group(self.source.requests, SHARE_GROUP)
        copied = share_offsets(self.destination.requests, SHARE_GROUP)
        return copied == {key: ends[key] if lag == 0 else start for key, (start, lag) in described.items()}

    def compare(self):
        source, destination = self.source.requests, self.destination.requests
        with self.traffic.pause(), self.worker.lock:
            self.traffic.transactional.wait_for_markers()
            self.until('equal ends', lambda: destination.ends(*TOPICS) == source.ends(*TOPICS))
            for topic in TOPICS:
                original, copy = self.source.read(topic), self.destination.read(topic)
                found = {(record.partition, record.offset): (record.key, record.value) for record in copy}
                assert len(found) == len(copy)
                if topic == 'compacted':  # Each cluster compacts in its own time.
                    assert latest_by_key(copy) == latest_by_key(original)
                    assert found.items() <= self.traffic.records[topic].items()
                else:
                    assert copy == original
                    assert found == self.traffic.records[topic]
            self.until('equal offsets', lambda: all(destination.offsets(group) == source.offsets(group) for group in GROUPS))
            self.until('equal start offsets', self.has_start_offsets)
            self.until('every partition is following', lambda: {key: (report.state, report.copied_end) for key, report in destination.reports().items()}
                       == {key: ('following', end) for key, end in source.ends(*TOPICS).items()})
            self.wait_for_state('*', 'following')
            self.wait_for_audit()


def test_faults_lose_and_duplicate_nothing(cleanup):
    drill = Drill(cleanup)
    drill.wait_for_traffic()
    drill.wait_for_copy()
    for number, faults in zip(range(1, ROUNDS + 1), drill.plan_rounds()):
        print(time.strftime('%T'), 'round', number, [(fault.__name__, *arguments) for fault, *arguments in faults], flush=True)
        drill.run_round(faults)
        if number % ROUNDS_PER_COMPARISON == 0 or number == ROUNDS:
            drill.compare()
    drill.watcher.requests.stopping.set()
    drill.threads[1].result()
    drill.watcher.requests.stopping.clear()
    drill.watcher.check()
    assert all(node.is_running() for side in drill.sides.values() for node in side.brokers)
    assert {offset[0] for offset in drill.watcher.seen} == set(GROUPS)
    assert len(drill.source.read('compacted')) < len(drill.traffic.records['compacted']), 'the source has compacted nothing'
    assert drill.watcher.highest[SHARE_GROUP, ('plain', 0)] > 0
    print('%d records, %d copied offsets and %d reports were checked' % (
        sum(map(len, drill.traffic.records.values())), len(drill.watcher.seen), drill.watcher.audit.report_count))
    drill.mirror.stop()
