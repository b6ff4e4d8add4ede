"""Puts three real nodes into one incident after another. The live overview and `barnabas cluster check` must both give the
severity and name the cause, and both must clear after the repair.

The full disk is a tmpfs in a private mount namespace.
"""
import contextlib
import os
import signal
import subprocess
import threading
import time

import pytest

from tests.console.incident_fixture import IncidentTest
from tests.integration.test_disk_full import Disk
from tests.integration.test_log_dir_failure import TwoDirCluster
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABASD
from tests.support.workload_fixture import Workload

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.needs('tmux', 'kcat')]
ONLY = []  # To select incidents: --constant "ONLY=['disk_low']"
API_VERSIONS = 18
BROKER_RESOURCE = 4


# Each generator causes an incident, yields for the common checks, makes its own checks, and repairs the cluster.
def min_isr_raised(t):
    t.expect_output(['broker', 'check', '2'], 0, '^ok +broker 2 is safe to restart')
    t.barnabas('broker', 'check', '9', status=3)
    t.change('topic', 'alter', 'orders', 'min.insync.replicas=3')
    t.expect_output(['broker', 'check', '2'], 2, '3 partitions would fall below min.insync.replicas')
    t.expect_on_screen('2', 'no: 3 at min ISR')
    t.cluster.broker(2).stop()
    yield
    t.cluster.broker(2).start()
    t.change('topic', 'alter', 'orders', 'min.insync.replicas=2')


def broker_killed(t):
    t.cluster.broker(2).kill9()
    yield
    t.barnabas('broker', 'check', '1', status=2)
    t.cluster.broker(2).start()


def broker_hung(t):
    t.cluster.broker(1).process.send_signal(signal.SIGSTOP)
    yield
    t.cluster.broker(1).process.send_signal(signal.SIGCONT)


def start_workload(t):
    workload = Workload({node.node_id: node.address for node in t.cluster.brokers})
    t.addCleanup(workload.close)
    return workload


def broker_mostly_frozen(t):
    # The active controller would lose its role, which is another incident.
    node = t.cluster.broker(1 if t.cluster.console('quorum')['leader'] == 2 else 2)
    stop = threading.Event()
    t.addCleanup(stop.set)

    def freeze():
        while not stop.wait(0.15):
            node.process.send_signal(signal.SIGSTOP)
            stop.wait(2)
            node.process.send_signal(signal.SIGCONT)
    freezer = threading.Thread(target=freeze)
    freezer.start()
    yield
    t.assertNotRegex(t.terminal.screen(), 'unknown +.*no response yet')
    t.expect_on_screen('2', r'^ +%d .* slow .* \d\.\d s' % node.node_id)
    stop.set()
    freezer.join()


def follower_slow_in_isr(t):
    node = t.cluster.broker(1)
    node.stop()
    node.settings[:0] = ['replica.fetch.min.bytes=1000000', 'replica.fetch.wait.max.ms=3000']
    node.start()
    workload = start_workload(t)
    t.change('topic', 'alter', 'orders', 'acks.one.early.response=true')
    workload.add_producer('shop', {('orders', partition): 20 for partition in range(3)}, acks=1, interval_s=0.2)
    yield
    t.expect_output(['cluster', 'check', '--standard-apis'], 1, 'broker 1 is a slow follower')
    version = subprocess.check_output([BARNABASD, '--version'], text=True).split()[1]
    brokers = t.cluster.console('brokers', '--sample', '2')
    t.assertEqual({broker['version'] for broker in brokers}, {version})
    t.assertGreater(sum(broker['bytes_in_per_second'] for broker in brokers), 0)
    workload.close()
    t.change('topic', 'alter', 'orders', 'acks.one.early.response=false')
    node.stop()
    del node.settings[:2]
    node.start()


def only_replica_lost(t):
    t.change('topic', 'create', 'single', '3', '1')
    t.cluster.broker(3).stop()
    yield
    t.cluster.broker(3).start()
    t.change('topic', 'delete', 'single', '--confirm', 'single')


def quorum_lost(t):
    t.commit('waiting', 'letters', 3)
    t.expect_on_screen('5', 'waiting +Stable')
    # A follower is the harder case: it keeps naming the dead leader.
    survivor = t.cluster.broker(2 if t.cluster.console('quorum')['leader'] == 1 else 1)
    others = [node for node in t.cluster.brokers if node is not survivor]
    t.assertEqual(t.barnabas('quorum', 'describe', address=survivor.controller_address).stderr, '')
    for node in others:
        node.kill9()
    yield
    t.terminal.expect(r'[├└] \d+ groups? (is|are) blocked by this outage', 60)
    t.expect_on_screen('9', 'no controller', '3 +voter, unreachable')
    t.expect_on_screen('2', 'no: no controller')
    t.expect_on_screen('3', r'^orders .* (leader silent|no controller|under|offline)')
    listed = t.barnabas('topic', 'list', '--timeout', '20', status=3)
    t.assertNotRegex(listed.stdout, r' ok\b')
    t.assertIn('no controller: leaders and ISRs may be out of date', listed.stderr)
    t.expect_output(['cluster', 'check'], 3, '^unknown .*controller . cannot be reached .*refused', address=survivor.controller_address)
    for node in others:
        node.start()


def disk_low(t):
    t.fill(leave=5 << 20)
    yield
    os.unlink(t.filler)


def disk_full(t):
    t.fill(leave=0)
    t.terminal.expect('broker 3 (has a full disk|is fenced; its disk is full)', 60)
    topics = []

    def is_fenced():
        """The broker is fenced once it cannot extend its metadata log. It may have freed some space meanwhile."""
        with open(t.filler, 'ab', buffering=0) as file, contextlib.suppress(OSError):
            while file.write(bytes(4096)):
                pass
        if len(topics) < 5:
            topics.append('large-%d' % len(topics))
            t.barnabas('topic', 'create', topics[-1], '40', '2', status=None)
        time.sleep(1)
        return t.cluster.console('brokers')[2]['state'] == 'fenced'
    t.cluster.until('broker 3 is fenced', is_fenced, 60)
    yield
    os.unlink(t.filler)
    for topic in topics:
        t.barnabas('topic', 'delete', topic, '--confirm', topic, status=None)


def log_dir_failed(t):
    node = t.cluster.broker(2)
    t.change('topic', 'create', 'wide', '12', '3')
    node.break_dir(1)
    # The broker notices the failure when it writes, so the keys cover the partitions of both directories.
    t.cluster.kcat('-P', '-t', 'wide', '-K:', data=b''.join(b'%d:x\n' % key for key in range(100)))
    yield
    node.kill9()
    node.repair()
    node.start()
    t.change('topic', 'delete', 'wide', '--confirm', 'wide')


def follower_lagging(t):
    t.change('topic', 'alter', 'orders', 'follower.replication.throttled.replicas=0:2')
    with Conn(t.cluster.broker(2).address) as conn:
        conn.set_broker_config('2', 'follower.replication.throttled.rate', '1000')
    t.cluster.broker(2).stop()
    t.cluster.kcat('-P', '-t', 'orders', '-p', '0', data=(b'x' * 999 + b'\n') * 5000)
    t.cluster.broker(2).start()
    yield
    t.change('cluster', 'throttle', 'off')


def broker_evacuated(t):
    t.change('broker', 'evacuate', '2')
    yield
    t.expect_on_screen('2', ' 2 .* maintenance')
    t.change('broker', 'return-leaders', '2')


def commit_beyond_end(t):
    t.commit('ahead', 'letters', 100, join=False)
    t.assertIn('beyond end', t.barnabas('group', 'describe', 'ahead', '--timeout', '30').stdout)
    yield
    t.commit('ahead', 'letters', 3, join=False)


def consumer_stuck(t):
    """Also checks that a group which commits rarely is not stalled."""
    workload = start_workload(t)
    t.change('topic', 'create', 'clicks', '1', '3')
    workload.add_producer('web', {('clicks', 0): 20})
    workload.add_group('streams', [('clicks', 0)], members=1, commit_interval_s=15)
    t.commit('stuck', 'letters', 1, join=False)
    t.commit('stuck', 'letters', 2)
    t.expect_on_screen('5', 'streams')
    t.expect_output(['group', 'check', 'streams'], 0, '^ok +group streams is keeping up')
    # Only one record waits, so the documented limit for a stall is 100 seconds, which is longer than the fixture waits.
    t.terminal.expect('group stuck is stalled', 100 + 5)
    yield
    t.assertNotIn('streams', t.barnabas('cluster', 'check', '--sample', '2').stdout)
    t.terminal.expect_gone('group streams (is|may)', 0)
    t.terminal.keys(':group streams', 'Enter')
    t.terminal.expect(r'commits every 1\ds', 60)
    t.terminal.keys(':group stuck', 'Enter', 'a', 'mute', 'Enter')
    t.expect_on_screen('5', 'stuck .* muted: stalled')
    t.terminal.expect_gone('group stuck is stalled')
    t.assertTrue(t.cluster.console('group', 'stuck', '--sample', '0')[0]['muted'])
    t.change('group', 'mute', '--off', 'stuck')
    t.terminal.expect('group stuck is stalled')
    t.commit('stuck', 'letters', 3)
    workload.close()
    t.change('topic', 'delete', 'clicks', '--confirm', 'clicks')


def consumer_gone(t):
    t.cluster.kcat('-P', '-t', 'orders', '-p', '0', data=b'read\n')
    t.cluster.kcat('-G', 'gone', '-Xauto.offset.reset=earliest', '-e', 'orders')
    stop = threading.Event()
    t.addCleanup(stop.set)

    def produce():
        while not stop.wait(0.3):
            t.cluster.kcat('-P', '-t', 'orders', '-p', '0', data=b'unread\n')
    producer = threading.Thread(target=produce)
    producer.start()
    yield
    stop.set()
    producer.join()
    t.change('group', 'delete', 'gone', '--confirm', 'gone')


def unread_records_deleted(t):
    t.commit('late', 'letters', 0)
    with Conn(t.cluster.broker(t.cluster.partitions('letters')[0]['leader']).address) as conn:
        conn.delete_records('letters', 0, 2)
    yield
    t.expect_output(['group', 'check', 'late'], 1, '^warning +group late lost')
    offset = t.cluster.console('group', 'late', '--sample', '0')[0]['offsets'][0]
    t.assertEqual((offset['lag'], offset['consumable_lag']), (3, 1))
    t.commit('late', 'letters', 3)
    t.expect_output(['group', 'check', 'late'], 0)


def client_flooding(t):
    stop = threading.Event()
    t.addCleanup(stop.set)

    def send(client_id, burst):
        with Conn(t.cluster.broker(1).address, client_id=client_id) as conn:
            while not stop.wait(0.05):
                for _ in range(burst):
                    conn.send(API_VERSIONS, 0, b'')
                for _ in range(burst):
                    conn.response()
    clients = [threading.Thread(target=send, args=args) for args in (('crawler', 400), ('shop', 1))]
    for client in clients:
        client.start()
    yield
    t.expect_on_screen([':clients', 'Enter'], 'crawler .* flooding')
    stop.set()
    for client in clients:
        client.join()


INCIDENTS = [
    (broker_evacuated, 'notice', 'broker 2 leads no replicated partitions'),
    (commit_beyond_end, 'notice', 'group ahead has committed beyond the log end: letters-0 at offset 100, log end 3'),
    (consumer_stuck, 'notice', 'group stuck is stalled: letters-0 at offset 2, lag 1'),
    (consumer_gone, 'notice', r'group gone has lost its consumers: its last member, rdkafka@127.0.0.1, left .* lag \d+'),
    (unread_records_deleted, 'notice', 'group late lost unread records to deletion'),
    (client_flooding, 'notice', r'client crawler \(ANONYMOUS at 127.0.0.1\) floods broker 1: \S+ requests/s'),
    (broker_killed, 'warning', r'broker 2 is down: \d+ partitions under-replicated'),
    (broker_hung, 'warning', 'broker 1 is (fenced and )?not responding'),
    (follower_lagging, 'warning', 'broker 2 has lagging replicas: 1 partition under-replicated'),
    (broker_mostly_frozen, 'warning', r'broker \d was unresponsive for [\d.]+ s of the last 20 s'),
    (disk_low, 'warning', 'broker 3 is low on disk space'),
    (follower_slow_in_isr, 'warning', r'broker 1 is a slow follower: still in the ISR, but up to [\d.]+ s behind in orders'),
    (disk_full, 'warning', 'broker 3 is fenced; its disk is full'),
    (log_dir_failed, 'warning', 'broker 2 has a failed log directory'),
    (min_isr_raised, 'critical', 'broker 2 is down: 3 partitions under min ISR'),
    (only_replica_lost, 'critical', 'broker 3 is down: 1 partition offline'),
    (quorum_lost, 'critical', 'no controller: 2 of 3 voters unreachable'),
]


class Incidents(Disk, IncidentTest):
    @pytest.mark.long
    @pytest.mark.incidents
    def test_incidents(self):
        self.mount_tmpfs()
        cluster = TwoDirCluster(3, 'offsets.topic.num.partitions=3', 'group.initial.rebalance.delay.ms=0',
                                'broker.heartbeat.interval.ms=500', 'broker.session.timeout.ms=4000')
        cluster.broker(3).settings[-1] = 'log.dirs=' + self.data
        self.start(cluster)
        self.change('topic', 'create', 'orders', '3', '3')
        self.change('topic', 'create', 'letters', '1', '3')
        cluster.kcat('-P', '-t', 'letters', data=b'a\nb\nc\n')
        for incident, severity, cause in INCIDENTS:
            if ONLY and incident.__name__ not in ONLY:
                continue
            print(incident.__name__, flush=True)
            with contextlib.contextmanager(incident)(self):
                self.expect_causes(severity, cause)
            self.change('cluster', 'check', '--wait')
            self.terminal.expect_gone(cause + '|(Describe|List)[A-Z][a-z]+', 20)  # Request errors must clear too.
