"""Tests a command that reads a group while its first member changes it from classic to KIP-848."""

import contextlib
import json
import select
import socket
import struct

import pytest

from tests.console import socks_proxy
from tests.support.cluster import Cluster

pytestmark = pytest.mark.slow
DESCRIBE_GROUPS = 15


class InterruptingProxy(socks_proxy.Proxy):
    """Calls `interrupt` before it forwards the first DescribeGroups request."""

    def __init__(self, interrupt):
        self.interrupt = interrupt
        super().__init__({})

    def forward(self, client, broker):
        with contextlib.suppress(OSError):
            while True:
                source = select.select([client, broker], [], [])[0][0]
                if not (size := source.recv(4, socket.MSG_WAITALL)):
                    return
                frame = source.recv(int.from_bytes(size), socket.MSG_WAITALL)
                if source is client and struct.unpack_from('>h', frame)[0] == DESCRIBE_GROUPS and self.interrupt:
                    self.interrupt()
                    self.interrupt = None
                (broker if source is client else client).sendall(size + frame)


@pytest.fixture(scope='module')
def node():
    cluster = Cluster(1, 'offsets.topic.num.partitions=1').start()
    cluster.command('topic', 'create', 'orders', '1', '1')
    return cluster


@pytest.mark.parametrize('apis', [[], ['--standard-apis']])
def test_describe_repeats_its_poll(node, apis):
    name = f'billing-{len(apis)}'
    node.command('group', 'reset', name, 'earliest', 'orders')

    def join():
        with node.brokers[0].connect() as conn:
            member = {'GroupId': name, 'MemberId': 'first', 'MemberEpoch': 0, 'RebalanceTimeoutMs': 60000}
            conn.call('ConsumerGroupHeartbeat', 1, **member, SubscribedTopicNames=['orders'], TopicPartitions=[])

    with contextlib.closing(InterruptingProxy(join)) as proxy:
        options = '--socks5', proxy.address, '--sample', '0', '--format', 'json', *apis
        (group,) = json.loads(node.command('group', 'describe', name, *options))
    assert group['type'] == 'consumer'
    assert [member['member_id'] for member in group['members']] == ['first']
