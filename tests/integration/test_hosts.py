"""Checks with real nodes that each can have its own network namespace, host name, clock and disk."""
import os
import socket
import time

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Broker, Cluster, wait_for
from tests.support.hosts import CLIENTS
from tests.support.record_batch_builder import batch

pytestmark = pytest.mark.needs('kcat')
DAY_S = 86400


@pytest.mark.root
def test_nodes_replicate_through_their_host_names():
    cluster = Cluster(2, *KAFKA_TIMEOUTS, controllers=1, own_hosts=True)
    # A node that listens on every interface advertises the name of its host.
    cluster.broker(1).settings.append('listeners=PLAINTEXT://:9092,CONTROLLER://:9093')
    cluster.broker(2).settings += ['listeners=PLAINTEXT://:9092', 'controller.quorum.voters=1@node1.test:9093']
    with cluster.start().broker(2).connect() as conn:
        wait_for('both names', lambda: {row['Host'] for row in conn.call('Metadata', 12)['Brokers']} == {'node1.test', 'node2.test'})
        assert conn.create_topic('t', 1, 2, [('min.insync.replicas', '2')]) == 0
    cluster.kcat('-P', '-t', 't', data=b'replicated\n')
    assert cluster.kcat('-C', '-t', 't', '-e') == b'replicated\n'


@pytest.mark.root
def test_a_node_is_reached_only_through_the_switch():
    def machine():
        return socket.gethostname(), socket.if_nameindex(), os.stat('/etc/hosts').st_ino
    before = machine()
    cluster = Cluster(1, 'listeners=PLAINTEXT://:9092,CONTROLLER://:9093', own_hosts=True).start()
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(('localhost', 9092))
    with cluster.broker(1).connect(seconds=60) as conn:
        cluster.network.isolate(1, [CLIENTS])
        with pytest.raises(TimeoutError):
            cluster.broker(1).connect(seconds=0.3)
        cluster.network.heal()
        assert conn.call('ApiVersions', 3, ClientSoftwareName='test', ClientSoftwareVersion='1')['ErrorCode'] == 0
    cluster.close()
    assert machine() == before


def test_the_clock_of_a_running_node_changes():
    node = Broker(own_clock=True).start()
    with node.connect() as conn:
        for days in 0, 3, -2:
            node.clock.set_offset(days * DAY_S)
            quorum = conn.call('DescribeQuorum', 1, Topics=[{'TopicName': '__cluster_metadata', 'Partitions': [{'PartitionIndex': 0}]}])
            now_ms = quorum['Topics'][0]['Partitions'][0]['CurrentVoters'][0]['LastCaughtUpTimestamp']
            assert round((now_ms / 1000 - time.time()) / DAY_S) == days
    assert node.stop() == 0


@pytest.mark.root
def test_a_disk_is_filled_unmounted_and_mounted_again():
    node = Broker(disk_bytes=64 << 20).start()
    node.kcat('-P', '-t', 't', data=b'kept\n')
    records = batch(1, 20000)
    with node.connect() as conn:
        node.disk.fill()
        wait_for('a write fails', lambda: conn.produce('t', {0: records}, timeout_ms=500)[0][0] != 0)
        node.disk.free()
        wait_for('a write succeeds', lambda: conn.produce('t', {0: records})[0][0] == 0)
    assert node.stop() == 0
    node.disk.unmount()
    assert os.listdir(node.data) == []
    node.disk.mount()
    assert node.start().kcat('-C', '-t', 't', '-c', '1') == b'kept\n'
