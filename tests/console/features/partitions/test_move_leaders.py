"""Moves chosen leaders on real nodes, from the screen and from a shell, and follows the keys of a broker's row."""

import collections
import contextlib
import itertools
import re
import threading

import pytest

from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Cluster
from tests.support.record_batch_builder import batch_of

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux', 'kcat')]
SETTINGS = 'min.insync.replicas=2', ANY_DISK_USAGE, *KAFKA_TIMEOUTS


def create(cluster, topic, assignments):
    rows = [{'PartitionIndex': index, 'BrokerIds': ids} for index, ids in enumerate(assignments)]
    with cluster.broker(1).connect() as conn:
        request = {'Name': topic, 'NumPartitions': -1, 'ReplicationFactor': -1, 'Assignments': rows}
        conn.call('CreateTopics', 4, Topics=[request], TimeoutMs=60000)
    cluster.wait_in_sync(topic, len(rows), replicas=len(assignments[0]), seconds=180)


def striped(count):
    return [[(index + k) % 3 + 1 for k in range(3)] for index in range(count)]


def layout(cluster, topic):
    """Returns each partition's leader and replicas."""
    with cluster.broker(1).connect() as conn:
        return [value[:2] for _, value in sorted(conn.metadata(topic).items())]


def leader_counts(cluster, topic):
    return collections.Counter(leader for leader, _ in layout(cluster, topic))


class Writer(threading.Thread):
    """Writes to every partition without idempotence, in turn with acks=1 and acks=all.

    It sends a record again after any error, as a client would, so a needless error shows as a duplicate.
    """

    def __init__(self, cluster, topic):
        super().__init__()
        self.cluster, self.topic = cluster, topic
        self.acknowledged = []
        self.is_stopped = False
        self.has_ended_well = False

    def run(self):
        with contextlib.ExitStack() as stack:
            conns = {node.node_id: stack.enter_context(node.connect()) for node in self.cluster.brokers}
            for number in itertools.takewhile(lambda _: not self.is_stopped, itertools.count()):
                self.write_round(conns, number)
        self.has_ended_well = True

    def write_round(self, conns, number):
        unsent = None
        while unsent != {}:
            leaders = [leader for leader, _ in layout(self.cluster, self.topic)]
            unsent = unsent or {index: b'%d:%d' % (index, number) for index in range(len(leaders))}
            for broker, conn in conns.items():
                batches = {index: batch_of([value]) for index, value in unsent.items() if leaders[index] == broker}
                results = conn.produce(self.topic, batches, Acks=(1, -1)[number % 2]) if batches else {}
                self.acknowledged += [unsent.pop(index) for index, (error, _) in results.items() if error == 0]


@contextlib.contextmanager
def traffic(cluster, topic):
    writer = Writer(cluster, topic)
    writer.start()
    try:
        cluster.until('the first records', lambda: writer.acknowledged)
        yield writer
    finally:
        writer.is_stopped = True
        writer.join()
    assert writer.has_ended_well


def test_500_marked_leaders_move_with_three_keys_and_lose_nothing():
    cluster = Cluster(3, *SETTINGS, 'leader.imbalance.check.interval.seconds=1').start()
    create(cluster, 'orders', [[1, 2, 3], [3, 1, 2]] * 250)
    create(cluster, 'other', striped(3))
    before = layout(cluster, 'orders')
    terminal = cluster.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys('4', '/', 'orders', 'Enter')
    terminal.expect('500 of 503')
    terminal.keys('C-a')
    terminal.expect('500 marked')
    with traffic(cluster, 'orders') as writer:
        terminal.keys('L')
        terminal.expect('which broker')
        terminal.keys('2')
        terminal.expect('500 to change')
        terminal.expect('leaders before')
        terminal.keys('y')
        terminal.expect(r'Moved 500 leaders\.', seconds=300)
        written = len(writer.acknowledged)
        cluster.until('further writes', lambda: len(writer.acknowledged) > written + 1000)
        cluster.until('broker 1 knows', lambda: all(pair[0] == pair[1][0] == 2 for pair in layout(cluster, 'orders')))
        assert leader_counts(cluster, 'other') == {1: 1, 2: 1, 3: 1}

        terminal.keys('Escape')
        terminal.expect_gone('Moved 500')
        terminal.keys('u')
        terminal.expect('y: apply')
        terminal.keys('y')
        terminal.expect('Undone: 500 partitions', seconds=300)
    cluster.until('the former layout', lambda: layout(cluster, 'orders') == before)
    stored = cluster.kcat('-C', '-t', 'orders', '-e', seconds=300).split()
    assert sorted(stored) == sorted(writer.acknowledged)


def test_the_shell_selects_by_topic_pattern_and_filter():
    cluster = Cluster(3, *SETTINGS).start()
    for topic in 'app-a', 'app-b':
        create(cluster, topic, striped(6))

    def expect(topic, counts):
        cluster.until(f'the leaders {counts} of {topic}', lambda: leader_counts(cluster, topic) == counts)

    output = cluster.command('partition', 'elect', 'app-a', '--to', '3')
    assert not re.search('^(method|undo) ', output, re.MULTILINE), output
    expect('app-a', {3: 6})
    cluster.command('partition', 'move-leader', '--filter', 'app-b leader=1', '--to', '2')
    expect('app-b', {2: 4, 3: 2})
    cluster.command('partition', 'move-leader', 'app-*', '--off', '2,3')
    expect('app-a', {1: 6})
    expect('app-b', {1: 6})
    cluster.command('partition', 'move-leader', 'app-a', '--spread')
    expect('app-a', {1: 2, 2: 2, 3: 2})

    cluster.command('topic', 'alter', '--filter', 'app-', '--partitions', '8', '--confirm', 'cluster')
    cluster.wait_in_sync('app-a', 8)
    cluster.wait_in_sync('app-b', 8)
    cluster.command('topic', 'alter', '--filter', 'app-', '--replication-factor', '2', '--confirm', 'cluster')
    cluster.wait_in_sync('app-b', 8, replicas=2)
    for partition in '0', '1':
        cluster.kcat('-P', '-t', 'app-a', '-p', partition, data=partition.encode())
    cluster.command('topic', 'truncate', '--filter', 'app-a part=0', '--confirm', 'app-a')
    assert cluster.kcat('-C', '-t', 'app-a', '-e').split() == [b'1']


def press_and_confirm(terminal, key, preview, outcome):
    terminal.keys(key)
    terminal.expect(preview + r'(?s:.*)y: ')
    terminal.keys('y')
    terminal.expect(outcome, seconds=180)


def test_the_leader_key_evacuates_returns_and_fills():
    cluster = Cluster(4, *SETTINGS).start()
    create(cluster, 'orders', striped(48))
    before = layout(cluster, 'orders')
    terminal = cluster.terminal(columns=80, rows=24)
    terminal.await_data()
    terminal.keys('2')
    terminal.expect('L evacuate')
    terminal.keys('Space', 'Space')
    terminal.expect('2 marked')
    evacuation = r'Evacuate the leaders of brokers 1,2(?s:.*)broker 3 gets 32 leaders'
    press_and_confirm(terminal, 'L', evacuation, 'press u(?s:.*)key to close')
    cluster.until('only broker 3 leads', lambda: leader_counts(cluster, 'orders') == {3: 48})
    press_and_confirm(terminal, 'u', 'Undo: ', 'Undone: 32 partitions(?s:.*)key to close')
    cluster.until('the former layout', lambda: layout(cluster, 'orders') == before)
    terminal.keys('Escape')
    terminal.expect('L evacuate')
    press_and_confirm(terminal, 'L', evacuation, 'key to close')
    cluster.until('only broker 3 leads', lambda: leader_counts(cluster, 'orders') == {3: 48})

    terminal.keys('Escape')
    terminal.expect('L return leaders')
    assert 'e elect' not in terminal.screen()
    press_and_confirm(terminal, 'L', 'Return the leaders of brokers 1,2', 'key to close')
    cluster.until('the former layout', lambda: layout(cluster, 'orders') == before)

    terminal.keys('Escape')
    terminal.expect('L evacuate')
    terminal.keys('U', 'G')
    terminal.expect('L fill')
    press_and_confirm(terminal, 'L', 'even share of replicas to broker 4', 'key to close')
    cluster.until('broker 4 has its share of the leaders', lambda: leader_counts(cluster, 'orders')[4] >= 12)
    changed = [now[0] for then, now in zip(before, layout(cluster, 'orders'), strict=True) if then[0] != now[0]]
    assert set(changed) == {4}
    assert len(changed) <= 13
