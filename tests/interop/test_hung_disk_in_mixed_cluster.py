#!/usr/bin/env python3
"""Freezes the disk of a Barnabas broker that shares its partitions with an Apache Kafka broker, under either kind of controller.

The broker leads one partition and follows the other. Both must be served again before Kafka's replica.lag.time.max.ms of 30 s.
This needs root, and the same environment variables as three_broker_compatibility.py.
"""
import contextlib
import time
import types

from tests.interop.three_broker_compatibility import Apache, Broker, Cluster, Tools, cluster_fixture
from tests.support import disk_image_fixture
from tests.support.kafka_client import Conn
from tests.support.light_traffic import Traffic

CLUSTER_ID, TOPIC = 'MkU3OEVBNTcwNTJENDM2Qg', 'mixed'
wait_for = cluster_fixture.wait_for


def under_kafka(tools, cleanup):
    """Returns the address of the controller, and the Kafka broker."""
    address = '127.0.0.1:%d' % cluster_fixture.free_ports(1)[0]
    return address, Apache(1, CLUSTER_ID, tools, 'process.roles=broker,controller', 'listeners=LISTENER,CONTROLLER://' + address,
                           'controller.quorum.voters=1@' + address)


def under_barnabas(tools, cleanup):
    cluster = cleanup.enter_context(contextlib.closing(Cluster(1, 'cluster.id=' + CLUSTER_ID))).start()
    address = cluster.broker(1).controller_address
    return address, Apache(3, CLUSTER_ID, tools, 'process.roles=broker', 'listeners=LISTENER', 'controller.quorum.voters=1@' + address)


def isr_sizes(broker):
    with Conn(broker.address) as conn:
        return {len(isr) for _, isr in conn.partitions(TOPIC).values()}


def check(setup, tools, cleanup):
    disk = cleanup.enter_context(disk_image_fixture.DiskImage('ext4'))
    controller, apache = setup(tools, cleanup)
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


def main():
    if reason := disk_image_fixture.why_unavailable('ext4'):
        print('SKIPPED: ' + reason)
        return
    with contextlib.closing(Tools()) as tools:
        for setup in (under_kafka, under_barnabas):
            with contextlib.ExitStack() as cleanup:
                check(setup, tools, cleanup)


if __name__ == '__main__':
    main()
