"""Freezes the only disk of one of three nodes, on ext4 and on XFS. tests/long.sh runs this; it needs root.

The other nodes must take over, and the node must keep answering, return by itself, and give up its shutdown.
tests/bench/failover/faults.py measures the times.
"""
import contextlib
import signal
import time

import pytest

from tests.support import disk_image_fixture
from tests.support.cluster import Cluster, wait_for
from tests.support.kafka_client import Conn
from tests.support.light_traffic import Traffic
from tests.support.metrics_fixture import Endpoint

pytestmark = [pytest.mark.long, pytest.mark.full, pytest.mark.root]
TOPIC, NODES = 'traffic', 3


def isr_sizes(broker):
    with Conn(broker.address) as conn:
        return {len(isr) for _, isr in conn.partitions(TOPIC).values()}


def await_failover(observer, traffic):
    wait_for('the hung node leaves every ISR', lambda: isr_sizes(observer) == {NODES - 1}, 20)
    now = time.monotonic()
    wait_for('writes resume', lambda: traffic.is_served_since(now), 10)


@pytest.mark.parametrize('file_system', disk_image_fixture.MKFS)
def test_hung_disk(file_system, cleanup):
    if reason := disk_image_fixture.why_unavailable(file_system):
        pytest.skip(reason)
    disk = cleanup.enter_context(disk_image_fixture.DiskImage(file_system))
    cluster = cleanup.enter_context(contextlib.closing(Cluster(NODES, 'min.insync.replicas=2')))
    victim, observer = cluster.brokers[:2]
    endpoint = Endpoint()
    victim.settings.append(endpoint.setting)
    victim.data, victim.log_dir = disk.path + '/data', disk.path
    with Conn(cluster.start().brokers[0].address) as conn:
        assert conn.create_topic(TOPIC, NODES, NODES) == 0
    traffic = cleanup.enter_context(contextlib.closing(Traffic(cluster, TOPIC, NODES)))
    wait_for('traffic', lambda: traffic.is_served_since(0))

    with disk.frozen():
        await_failover(observer, traffic)
        assert 'barnabas_log_dir_hung{path="%s"} 1' % victim.data in endpoint.get('/metrics')[1]
        wait_for('the hung node redirects clients', lambda: victim.node_id not in traffic.views[victim.node_id].values(), 10)
    victim.wait_log('log directory %s is hung: one ' % victim.data)
    wait_for('the node rejoins', lambda: isr_sizes(observer) == {NODES})

    assert victim.stop() == 0
    victim.log_dir = victim.root
    victim.start()
    wait_for('the restarted node rejoins', lambda: isr_sizes(observer) == {NODES})
    with disk.frozen():
        victim.process.send_signal(signal.SIGTERM)
        victim.wait_log('cannot close log directory')
        await_failover(observer, traffic)
    assert victim.process.wait(30) == 1
    victim.start()
    wait_for('the node recovers its logs and rejoins', lambda: isr_sizes(observer) == {NODES})
