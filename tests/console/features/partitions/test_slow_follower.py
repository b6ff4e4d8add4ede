"""A follower that lags within the ISR, on the screen and in the listings."""
import contextlib

import pytest

from tests.support.cluster import EARLY_ACKS_ONE, KAFKA_TIMEOUTS, Cluster
from tests.support.workload_fixture import Workload


@pytest.mark.slow
@pytest.mark.needs('tmux')
def test_a_slow_follower_makes_problem_rows():
    cluster = Cluster(3, *KAFKA_TIMEOUTS, EARLY_ACKS_ONE)
    cluster.broker(3).settings += ['replica.fetch.min.bytes=50000000', 'replica.fetch.wait.max.ms=12000']
    cluster.start()
    cluster.command('topic', 'create', 'clicks', '3', '3')
    led_by = {row['leader']: row['partition'] for row in cluster.wait_in_sync('clicks', 3).values()}

    def states(view, *options):
        return [row['state'] for row in cluster.console(view, *options)]

    with contextlib.closing(Workload({node.node_id: node.address for node in cluster.brokers})) as workload:
        workload.add_producer('shop', {('clicks', led_by[1]): 20}, acks=1, interval_s=0.2)
        terminal = cluster.terminal(columns=132, rows=24)
        terminal.expect('link from follower 3 to leader 1')
        terminal.keys('4', '!')
        terminal.expect(r'(?s)problems only.*clicks +%d .*slow-follower' % led_by[1])
        terminal.expect_gone(r'clicks +%d ' % led_by[2])
        terminal.keys('2', '!')
        terminal.expect(r' 3 .* lagging')

        # A listing that begins just after a fetch sees no lag.
        expected = ['slow-follower' if partition == led_by[1] else 'ok' for partition in range(3)]
        cluster.until('the partition is slow', lambda: states('partition list') == expected)
        cluster.until('the topic is slow', lambda: states('topic list', '--standard-apis') == ['slow-follower'])
        cluster.until('the link is slow', lambda: states('cluster describe --links').count('slow') == 1)
        for options in [], ['--standard-apis']:
            cluster.until('one cell of the leader map is slow', lambda: [(1, 3)] == [
                (row['leader'], row['follower']) for row in cluster.console('cluster describe --leaders', *options) if row['state'] == 'slow'])
        terminal.keys('6')
        terminal.expect('Broker 3 lags behind leader 1 on 1 of 1 partition')
        terminal.keys('[')
        terminal.expect('(?si)playback.*Broker 3 lags behind leader 1')
        terminal.keys('Escape')
        terminal.expect('showing live data')

        workload.add_producer('till', {('clicks', led_by[2]): 20}, acks=1, interval_s=0.2)
        terminal.keys('1')
        terminal.expect('broker 3 lags behind several leaders')

        assert 'Moved 1 leader off broker 1' in cluster.command('broker', 'evacuate', '--no-maintenance', '1', '3')
        assert cluster.partitions('clicks')[led_by[1]]['leader'] == 2
        cluster.command('change', 'undo', 'last')
        assert cluster.partitions('clicks')[led_by[1]]['leader'] == 1
