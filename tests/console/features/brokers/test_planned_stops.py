"""Tests that the hand-over tells planned stops from failures, which depends on the wording of audit lines."""

import json

import pytest

from tests.support.cluster import ANY_DISK_USAGE, KAFKA_TIMEOUTS, Cluster


@pytest.mark.slow
def test_only_an_unplanned_stop_is_a_failure():
    cluster = Cluster(4, ANY_DISK_USAGE, *KAFKA_TIMEOUTS, controllers=1).start()
    cluster.command('topic', 'create', 't', '4', '3')
    cluster.wait_in_sync('t', 4, replicas=3)

    def await_event(text):
        cluster.until(text, lambda: any(text in event['description'] for event in cluster.console('events')))

    def failures():
        rows = json.loads(cluster.command('cluster', 'describe', '--handover', '--format', 'json'))
        return [row for row in rows if row['kind'] == 'incident']

    cluster.command('broker', 'evacuate', '2')
    cluster.broker(2).stop()
    cluster.broker(2).start()
    cluster.wait_in_sync('t', 4, replicas=3)
    cluster.command('broker', 'return-leaders', '2')

    cluster.command('broker', 'drain', '4')
    await_event('finished the drain of broker 4')
    cluster.broker(4).stop()
    await_event('broker 4 was fenced')
    cluster.command('broker', 'unregister', '4', '--confirm', '4')
    await_event('unregistered broker 4')
    assert 'not recovered yet' not in cluster.command('cluster', 'describe', '--events')
    assert failures() == []

    cluster.broker(3).kill9()
    await_event('broker 3 was fenced')
    cluster.broker(3).start()
    cluster.wait_in_sync('t', 4, replicas=3)
    assert len(failures()) == 1
