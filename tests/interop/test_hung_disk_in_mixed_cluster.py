"""Freezes the disk of a Barnabas broker that shares its partitions with an Apache Kafka broker, under either kind of controller.

The broker leads one partition and follows the other. Both must be served again before Kafka's replica.lag.time.max.ms of 30 s.
"""
import contextlib
import time
import types

import pytest

from tests.interop.mixed_cluster import kafka_controller, kafka_node
from tests.support import disk_image_fixture
from tests.support.cluster import Broker, Cluster, wait_for
from tests.support.kafka_client import Conn
from tests.support.light_traffic import Traffic
from tests.support.software import CLUSTER_ID

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800), pytest.mark.root]

TOPIC = 'mixed'


def under_kafka():
    """Returns the address of the controller, and the Kafka broker."""
    apache = kafka_controller('broker,controller')
    return apache.controller_address, apache


def under_barnabas():
    cluster = Cluster(1, 'cluster.id=' + CLUSTER_ID).start()
    return cluster.broker(1).controller_address, kafka_node(3, 'broker', 'controller.quorum.voters=' + cluster.voters)


def isr_sizes(broker):
    with Conn(broker.address) as conn:
        return {len(isr) for _, isr in conn.partitions(TOPIC).values()}


@pytest.mark.parametrize('setup', [under_kafka, under_barnabas])
def test_writes_resume(setup, tools, cleanup):
    if reason := disk_image_fixture.why_unavailable('ext4'):
        pytest.skip(reason)
    disk = cleanup.enter_context(disk_image_fixture.DiskImage('ext4'))
    controller, apache = setup()
    cleanup.enter_context(contextlib.closing(apache)).start()
    ours = Broker('node.id=2', 'process.roles=broker', 'controller.listener.names=CONTROLLER', 'cluster.id=' + CLUSTER_ID,
                  'controller.quorum.voters=1@' + controller, data_dir=disk.path + '/data')
    cleanup.enter_context(contextlib.closing(ours)).start()
    tools('Created topic', 'TopicCommand', '--bootstrap-server', ours.address, '--create', '--topic', TOPIC,
          '--replica-assignment', '{0}:2,2:{0}'.format(apache.node_id))
    traffic = cleanup.enter_context(contextlib.closing(Traffic(types.SimpleNamespace(brokers=[apache, ours]), TOPIC, 2)))
    traffic.leader = lambda partition: traffic.views.get(apache.node_id, {}).get((TOPIC, partition), -1)
    wait_for('traffic', lambda: traffic.is_served_since(0) and isr_sizes(apache) == {2})
    with disk.frozen():
        start = time.monotonic()
        wait_for('writes resume', lambda: traffic.is_served_since(start + 1), 20)
        print('%s: writes resumed after %.1f s' % (setup.__name__, time.monotonic() - start), flush=True)
        wait_for('the hung broker redirects clients', lambda: 2 not in traffic.views[2].values(), 20)
    wait_for('the broker rejoins', lambda: isr_sizes(apache) == {2})
