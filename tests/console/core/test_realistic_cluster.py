"""On the realistic cluster, the console knows the whole cluster whichever view is open.

The expected values come from the workload, which knows what it wrote and committed. In the variant `kafka`, the
brokers are Apache Kafka.
"""
import re
import signal
import subprocess
import unittest

import pytest

from tests.support.cluster import EARLY_ACKS_ONE, parse_listing, view_command, wait_for
from tests.support.programs import BARNABAS
from tests.support.realistic_cluster_fixture import HOT_PARTITION, TOPICS, RealisticCluster, partitions_of
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import Terminal
from tests.support.variants import Variant
from tests.support.workload_fixture import Client

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux')]
SOFTWARE = THIS_BUILD
# None of these views shows a group or a partition.
VIEWS = {'9': 'quorum', '2': 'brokers', ':configs\r': 'configs', ':log-dirs\r': 'log-dirs'}

# Three JVMs with small heaps share the machine.
KAFKA_SETTINGS = 'log.cleaner.dedupe.buffer.size=8388608', 'controller.quorum.fetch.timeout.ms=20000'


def replay(view):
    """Returns the last snapshot that the running console has recorded."""
    done = subprocess.run([BARNABAS, '--replay', 'last', *view_command(view), '--format', 'json'], capture_output=True, timeout=60)
    return parse_listing(done.stdout) or []


class WholeCluster(unittest.TestCase):
    def open_view(self, key):
        self.terminal.keys(key)
        self.terminal.expect(r'^ ?barnabas +' + VIEWS[key])

    def group_off_screen(self):
        partition = (TOPICS[-2], 0)
        self.open_view('9')
        self.workload.append(*partition, 777)
        self.workload.add_group('never-shown', [partition], members=1, stuck=[partition])

        def lags():
            return [o['lag'] for g in replay('groups') if g['group'] == 'never-shown' for o in g['offsets'] or []]

        wait_for('playback has a lag of 777', lambda: lags() == [777])
        self.workload.append(*partition, 5)
        wait_for('playback has a lag of 782', lambda: lags() == [782])

    def new_topic(self):
        self.cluster.command('topic', 'create', 'added-later', '1', '3')
        self.workload.append('added-later', 0, 42)
        wait_for('playback has the new topic', lambda: [p['high_watermark'] for p in replay('partitions') if p['topic'] == 'added-later'] == [42])

    def traffic(self):
        def busiest():
            return max((p for p in replay('partitions') if p['topic'] in TOPICS), key=lambda p: p['rate_milli'] or 0)

        wait_for('the hot partition has the highest rate', lambda: (lambda p: (p['topic'], p['partition']))(busiest()) == HOT_PARTITION)
        if SOFTWARE.is_kafka:
            self.assertIsNone(busiest()['bytes_out_per_second'])
        else:
            wait_for('the leader reports bytes', lambda: all(busiest()['bytes_%s_per_second' % way] for way in ('in', 'out')))
        self.assertIsNotNone(replay('overview')['oldest_lag_age_ms'])

    def frozen_follower(self):
        # The quorum's leader keeps running, so that the freeze causes no election.
        frozen = next(b for b in self.cluster.brokers if b.node_id != replay('overview')['quorum_leader'])
        partition = next(key for key in reversed(partitions_of(TOPICS[-1])) if self.workload.leaders[key] != frozen.node_id)
        leader = self.workload.leaders[partition]
        healthy, = {1, 2, 3} - {leader, frozen.node_id}
        client = Client(self.workload, 'burst')
        self.addCleanup(client.disconnect)

        def worst():
            p = max(replay('partitions'), key=lambda p: max(r['lag'] or 0 for r in p['replicas']))
            return (p['topic'], p['partition']), {r['broker']: r['lag'] for r in p['replicas']}

        frozen.process.send_signal(signal.SIGSTOP)
        self.addCleanup(frozen.process.send_signal, signal.SIGCONT)
        for i, key in enumerate(VIEWS):
            self.open_view(key)
            self.assertTrue(client.produce(leader, {partition: batch_of([b'{}'] * 20000)}, acks=1))
            expected = partition, {leader: 0, healthy: 0, frozen.node_id: 20000 * (i + 1)}
            wait_for('view %s: %s' % (key, expected), lambda: worst() == expected)

        self.terminal.keys('4', ':sort follower lag', 'Enter')
        top_row = r'follower lag.*\n.*%s +%d +%d .*broker %d\b' % (re.escape(partition[0][-14:]), partition[1], leader, frozen.node_id)
        self.terminal.expect(top_row)

    def test_whole_cluster(self):
        # The frozen broker stays in the ISR, where only its lag can reveal it.
        self.cluster = RealisticCluster(3, EARLY_ACKS_ONE, 'replica.lag.time.max.ms=600000', 'broker.session.timeout.ms=600000',
                                        *KAFKA_SETTINGS if SOFTWARE.is_kafka else (), software=SOFTWARE)
        self.addCleanup(self.cluster.close)
        self.workload = self.cluster.start().workload
        self.terminal = Terminal('%s -b %s --interval 1' % (BARNABAS, self.cluster.bootstrap), 200, 50)
        self.addCleanup(self.terminal.close)
        self.group_off_screen()
        self.new_topic()
        self.traffic()
        self.frozen_follower()
        graph = replay('overview')['rate_history_milli']
        self.assertGreater(len(graph), len(VIEWS))
        # The graph rightly has a gap while no broker responds, as on a busy machine. These views must not cause one.
        self.assertLess(graph.count(None), len(graph) / 4)


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
