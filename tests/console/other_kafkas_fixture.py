"""The table of other Kafkas: Apache Kafka 2.8 and 3.9 themselves, and a stand-in for each vendor."""

import dataclasses
import os
import subprocess

import pytest

from tests.integration.mirror_fixture import Producer, Requests, Side, offset_rows
from tests.interop.mirror_fixture import KAFKA_2_8, KAFKA_3_9, new_node, new_zookeeper_peer
from tests.support import resources
from tests.support.cluster import KAFKA_TIMEOUTS, wait_for
from tests.support.coordinator_calls import call_coordinator
from tests.support.programs import BARNABAS
from tests.support.retrying_client import GROUP
from tests.support.secure_cluster_fixture import AUTHORIZER
from tests.support.vendor_kafka import ALLOW, LITERAL, READ, TOPIC, StandIn
from tests.support.vendors import (
    KAFKA_2_8_SETTINGS,
    KAFKA_2_8_VERSIONS,
    KAFKA_3_9_SETTINGS,
    KAFKA_3_9_VERSIONS,
    VENDORS,
    Vendor,
)

OPEN_ACCESS = (AUTHORIZER, 'super.users=User:ANONYMOUS')
APACHE = {
    'kafka-2.8': Vendor(KAFKA_2_8_VERSIONS, KAFKA_2_8_SETTINGS),
    'kafka-3.9': Vendor(KAFKA_3_9_VERSIONS, KAFKA_3_9_SETTINGS),
}
ROWS = [
    *(pytest.param(name, marks=pytest.mark.slow) for name in VENDORS),
    *(pytest.param(name, marks=[pytest.mark.long, pytest.mark.interop]) for name in APACHE),
]


def start_apache(name):
    """With ZooKeeper, only one broker accepts the requests for the controller, so that cluster has two."""
    if name == 'kafka-3.9':
        return [new_node(KAFKA_3_9, *OPEN_ACCESS).start()]
    first = new_node(KAFKA_2_8, *OPEN_ACCESS, 'authorizer.class.name=kafka.security.authorizer.AclAuthorizer')
    # The first to start is the controller, and comes last in the bootstrap list.
    return [first.start(), new_zookeeper_peer(first, 2).start()][::-1]


def run_console(address, folder, line):
    """Returns the CompletedProcess. Its `text` has both outputs, with single blanks between the words."""
    done = subprocess.run(
        [BARNABAS, '-b', address, *line.split()],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=300,
        env=dict(os.environ, XDG_STATE_HOME=folder, XDG_CONFIG_HOME=folder),
        check=False,
    )
    done.text = ' '.join((done.stdout + done.stderr).split())
    return done


class OtherKafka:
    """The console uses `address`. `requests` goes to the nodes themselves.

    `orders` has 10 records in partition 0, and 4 in partition 1. `prices` is compacted.
    """

    def __init__(self, name, **changes):
        """`changes` replace fields of the vendor's row."""
        self.name, self.vendor = name, dataclasses.replace((APACHE | VENDORS)[name], **changes)
        if name in APACHE:
            self.brokers, self.stand_in = start_apache(name), None
            self.address = ','.join(node.address for node in self.brokers)
        else:
            count = 1 if self.vendor.followers_list_offsets else 2
            self.brokers = Side(count, *OPEN_ACCESS, *KAFKA_TIMEOUTS).start().brokers
            self.stand_in = StandIn(self.vendor, *self.brokers)
            self.address = self.stand_in.address
        self.requests = resources.register(Requests(self))
        self.create('orders', 2)
        self.create('prices', 1, {'cleanup.policy': 'compact'})
        self.producer = Producer(self.requests)
        self.producer.send('orders', {0: [(b'k', b'order-%d' % n) for n in range(10)], 1: [(b'k', b'other')] * 4})
        self.producer.send('prices', {0: [(b'tea', b'3'), (b'milk', b'1'), (b'tea', b'4')]})
        self.grant_access()

    def offers(self, api):
        return api in self.vendor.versions and api not in self.vendor.refusals

    def call(self, api, version, **fields):
        """The last broker is the controller, if that matters."""
        with self.brokers[-1].connect() as conn:
            return conn.call(api, version, **fields)

    def create(self, topic, partitions, settings=()):
        with self.brokers[-1].connect() as conn:
            wait_for('the brokers', lambda: len(conn.call('Metadata', 4, Topics=[])['Brokers']) == len(self.brokers))
            assert conn.create_topic(topic, partitions, len(self.brokers), dict(settings).items()) == 0

        def is_known(node):
            with node.connect() as conn:
                return sum(leader >= 0 for leader in conn.leaders(topic).values()) == partitions

        wait_for('the leaders of ' + topic, lambda: all(map(is_known, self.brokers)))

    def read(self, topic):
        """Returns what Side.read() does, from the nodes themselves."""
        return Side.read(self.brokers[0], topic)

    def grant_access(self):
        acl = {
            'ResourceType': TOPIC,
            'ResourceName': 'orders',
            'ResourcePatternType': LITERAL,
            'Host': '*',
            'Operation': READ,
        }
        quota = {
            'Entity': [{'EntityType': 'user', 'EntityName': 'shop'}],
            'Ops': [{'Key': 'producer_byte_rate', 'Value': 1e6}],
        }
        assert (
            self.call('CreateAcls', 1, Creations=[acl | {'Principal': 'User:shop', 'PermissionType': ALLOW}])[
                'Results'
            ][0]['ErrorCode']
            == 0
        )
        assert self.call('AlterClientQuotas', 0, Entries=[quota])['Entries'][0]['ErrorCode'] == 0

    def run(self, line, status=0, timeout='--timeout 60'):
        """Runs a console command, and returns the result of run_console(). `status` may be None."""
        done = run_console(self.address, self.brokers[0].root, f'{line} {timeout}')
        assert status in {None, done.returncode}, (
            f'barnabas {line}: status {done.returncode}\n{done.stdout}{done.stderr}'
        )
        assert not (self.stand_in and self.stand_in.faults), self.stand_in.faults
        return done


class Member:
    """The only member of a consumer group. Its session outlasts the test."""

    def __init__(self, requests, group):
        self.requests, self.group = requests, group
        subscription = b'\0\0' + b'\0\0\0\1\0\6orders' + b'\xff' * 4
        assignment = b'\0\0' + b'\0\0\0\1\0\6orders' + b'\0\0\0\2\0\0\0\0\0\0\0\1' + b'\xff' * 4
        protocols = [{'Name': 'range', 'Metadata': subscription}]
        joined = self.call(
            'JoinGroup',
            3,
            SessionTimeoutMs=1800000,
            RebalanceTimeoutMs=60000,
            ProtocolType='consumer',
            Protocols=protocols,
        )
        self.member_id, self.generation = joined['MemberId'], joined['GenerationId']
        assignments = [{'MemberId': self.member_id, 'Assignment': assignment}]
        self.call('SyncGroup', 1, GenerationId=self.generation, MemberId=self.member_id, Assignments=assignments)

    def call(self, api, version, **fields):
        return call_coordinator(self.requests, GROUP, self.group, api, version, GroupId=self.group, **fields)

    def commit(self, offsets):
        self.call(
            'OffsetCommit',
            7,
            GenerationIdOrMemberEpoch=self.generation,
            MemberId=self.member_id,
            Topics=offset_rows(offsets),
        )

    def leave(self):
        self.call('LeaveGroup', 1, MemberId=self.member_id)
