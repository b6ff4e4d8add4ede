"""Real brokers and a real console report unusual traffic, as "Unusual traffic" in common/docs/console.md defines it.

The brokers have just started, so each topic's past is in its records' timestamps.
"""

import contextlib
import json
import os
import re
import struct
import subprocess
import threading
import time

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.kafka_client import text
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of

DAY_MS = 86_400_000


def start_cluster(*topics):
    cluster = Cluster(1, 'offsets.topic.num.partitions=1', 'group.initial.rebalance.delay.ms=0').start()
    with cluster.broker(1).connect() as conn:
        for topic in topics:
            assert conn.create_topic(topic, 1, 1, [('retention.ms', str(9 * DAY_MS))]) == 0
    return cluster


def fill_past(cluster, topic, days, client_id):
    """Writes a record for every five seconds of the last days."""
    now_ms = int(time.time() * 1000)
    with cluster.broker(1).connect(client_id=client_id) as conn:
        for first_ms in range(now_ms - days * DAY_MS, now_ms - 1, 3_600_000):
            records = batch_of([b'paid'] * 720, timestamp_ms=first_ms, step_ms=5000)
            assert conn.produce(topic, {0: records})[0][0] == 0


class Consumer:
    """The only member of a classic group."""

    def __init__(self, cluster, group, topic):
        self.conn = cluster.broker(1).connect(client_id=f'{group}-1')
        self.group, self.topic, self.commits = group, topic, True
        topics = struct.pack('>hi', 0, 1) + text(topic)

        def join():
            self.conn.find_coordinator(group)
            joined = self.conn.call(
                'JoinGroup',
                2,
                GroupId=group,
                SessionTimeoutMs=900_000,
                RebalanceTimeoutMs=1000,
                ProtocolType='consumer',
                Protocols=[{'Name': 'range', 'Metadata': topics + struct.pack('>i', 0)}],
            )
            return joined['ErrorCode'] == 0 and joined

        joined = wait_for(f'group {group}', join)
        self.identity = joined['GenerationId'], joined['MemberId']
        assignment = {'MemberId': self.identity[1], 'Assignment': topics + struct.pack('>iii', 1, 0, 0)}
        self.conn.call(
            'SyncGroup',
            0,
            GroupId=group,
            GenerationId=self.identity[0],
            MemberId=self.identity[1],
            Assignments=[assignment],
        )

    def commit(self, offset):
        assert self.conn.commit_offsets(self.group, self.topic, {0: offset}, *self.identity) == {0: 0}


@contextlib.contextmanager
def producing(cluster, client_id, topic, consumer=None, count=1, pause_s=0.2, timestamp_ms=None):
    """Produces until the block ends. The consumer commits each batch."""
    stop = threading.Event()

    def run():
        with cluster.broker(1).connect(client_id=client_id) as conn:
            while not stop.is_set():
                _, offset = conn.produce(topic, {0: batch_of([b'paid'] * count, timestamp_ms=timestamp_ms)})[0]
                if consumer:
                    consumer.commit(offset + count)
                stop.wait(pause_s)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def check(cluster, *options):
    """Returns the exit status of `cluster check`, its summary, and its causes about topics and groups by name."""
    done = subprocess.run(
        [BARNABAS, '-b', cluster.bootstrap, 'cluster', 'check', '--format', 'json', *options],
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
        env=dict(os.environ, XDG_STATE_HOME=cluster.root),
    )
    result = json.loads(done.stdout)
    symptoms = {c['key']: c['symptoms'] for c in result['causes']}
    causes = {c['topic'] or c['group']: {**c, 'symptoms': symptoms[c['key']]} for c in result['unusual']}
    return done.returncode, result['summary'], causes


def check_until(cluster, *names, seconds=120):
    def attempt():
        status, summary, causes = check(cluster)
        return status == 0 and set(causes) == set(names) and (summary, causes)

    return wait_for(f'reports about {names}', attempt, seconds, max_pause_s=10)


@pytest.mark.slow
@pytest.mark.parametrize('options', [(), ('--standard-apis',)])
def test_a_dead_writer_shows_in_the_data_flow(options):
    cluster = start_cluster('payments', 'clicks')
    fill_past(cluster, 'payments', 1, 'payment-gw')
    fill_past(cluster, 'clicks', 1, 'web')
    terminal = cluster.terminal(*options, columns=80, rows=24)
    with producing(cluster, 'web', 'clicks', Consumer(cluster, 'stats', 'clicks')):
        with producing(cluster, 'payment-gw', 'payments', Consumer(cluster, 'billing', 'payments')):
            terminal.expect(r'/s .*payments.* billing')
        terminal.expect(('' if options else 'payment-gw .*') + r'payments .*billing .*quiet \d+[sm]', 240)
    assert not re.search('clicks.*(quiet|usual)', terminal.screen())


@pytest.mark.slow
def test_expired_records_and_a_jump_back_fail_the_applications():
    cluster = start_cluster('meters', 'orders')
    consumer = Consumer(cluster, 'fraud', 'orders')
    with cluster.broker(1).connect() as conn:
        for _ in range(10):
            conn.produce('orders', {0: batch_of([b'order'] * 100)})
    consumer.conn.fetch('orders', 0, 800, 1)
    consumer.commit(900)
    time.sleep(0.1)  # The jump must be later than the commit.
    consumer.conn.fetch('orders', 0, 0, 1)
    with producing(cluster, 'meter-gw', 'meters', timestamp_ms=int(time.time())):
        summary, causes = check_until(cluster, 'meters', 'fraud')
    assert summary.endswith('applications: 1 re-reading, 1 writing expired records')
    assert (causes['meters']['key'], causes['meters']['client_id']) == ('records_expired', 'meter-gw')
    assert 'the timestamps are in seconds' in causes['meters']['symptoms']
    assert (causes['fraud']['key'], causes['fraud']['client_id']) == ('group_behind', 'fraud-1')
    assert 'position 100, committed 900' in causes['fraud']['symptoms']
    assert 'expired write' in cluster.command('client', 'list', '--failures')
    consumer.commit(1000)
    check_until(cluster, 'meters')
    assert check(cluster, '--applications')[0] == 1
    cluster.command('topic', 'mute', 'meters')
    check_until(cluster)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_new_console_names_a_silence_a_move_and_a_surge():
    cluster = start_cluster('payments', 'clicks', 'clicks_v2', 'orders', 'logs')
    writers = {'payments': 'payment-gw', 'clicks': 'web', 'orders': 'shop', 'logs': 'agent'}
    readers = {topic: Consumer(cluster, f'{topic}-reader', topic) for topic in writers}
    for topic, writer in writers.items():
        fill_past(cluster, topic, 8, writer)
    with contextlib.ExitStack() as healthy:
        for topic, writer in writers.items():
            healthy.enter_context(producing(cluster, writer, topic, readers[topic], pause_s=5))
        time.sleep(20)  # The brokers see some usual traffic.
    began_ms = time.time() * 1000
    with (
        producing(cluster, 'web', 'clicks_v2', pause_s=5),
        producing(cluster, 'crawler', 'orders', readers['orders'], count=10, pause_s=1),
        producing(cluster, 'agent', 'logs', readers['logs'], pause_s=5),
    ):
        summary, causes = check_until(cluster, 'payments', 'clicks_v2', 'orders', seconds=400)
        status = check(cluster, '--applications')[0]
        terminal = cluster.terminal(columns=80, rows=24)
        terminal.expect('applications: 1 writing unread, 1 gone quiet, 1 surging', 180)
        screen = terminal.screen()
        taller = cluster.terminal(columns=80, rows=40)  # The four topics' rows do not fit below three problems.
        taller.expect(r'web .* clicks .*writer left')
        taller.expect(r'Enter topic\b')
        taller.expect(r'payment-gw .* payments .*quiet \d+m')
    assert summary.endswith('applications: 1 writing unread, 1 gone quiet, 1 surging')
    assert status == 0
    assert {name: (c['key'], c['client_id']) for name, c in causes.items()} == {
        'payments': ('topic_quiet', 'payment-gw'),
        'clicks_v2': ('writer_moved', 'web'),
        'orders': ('rate_surge', 'crawler'),
    }
    assert all(abs(c['since_ms'] - began_ms) < 120_000 for c in causes.values())
    for line in (
        r'web moved to clicks_v2 at \d[\d -]+:\d\d',
        r'payments has gone quiet: payment-gw last wrote at \d',
        r'orders gets \d+x its usual rate: from crawler since \d',
    ):
        assert re.search(line, screen), screen
