"""Tests the way back after backups, restores, a held deleted topic and an undeleted one, with policies stored.

The node goes back to Apache Kafka with Aiven's plug-in. It serves and extends every topic, and then comes forward again.
"""
import json
import struct
import subprocess
import threading
from pathlib import Path

import pytest

from tests.interop.differential.tiered_fixture import Store, local_segments
from tests.interop.mixed_cluster import SwitchedNode
from tests.support.backup_fixture import ADD_PARTITIONS_TO_TXN, Transaction
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, free_ports
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS
from tests.support.retrying_client import Client, one_topic
from tests.support.software import THIS_BUILD, Kafka

pytestmark = [pytest.mark.long, pytest.mark.interop, pytest.mark.timeout(3600)]

RECORDS = 20
TIMEOUT_S = 300
POLICY_VIOLATION = 44
# An older barnabasd does not know these settings.
NEW_SETTINGS = ['remote.backup.target.min.ms=100', 'remote.backup.interval.ms=200']
TARGET = ('remote.backup.target.ms', '1000')
TOPICS = {'tiered': [TARGET, ('remote.storage.enable', 'true'), ('local.retention.ms', '1')],
          'table': [TARGET, ('cleanup.policy', 'compact')],
          'held': [], 'undeleted': [('deleted.topic.retention.ms', '3600000')]}
TENANT_LISTENER = ['listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,TENANT:SASL_PLAINTEXT',
                   'sasl.enabled.mechanisms=PLAIN', 'listener.name.tenant.plain.sasl.jaas.config='
                   'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";']
TENANT_LOGIN = ['-Xsecurity.protocol=SASL_PLAINTEXT', '-Xsasl.mechanism=PLAIN', '-Xsasl.username=alice', '-Xsasl.password=secret']


class BackedUpCluster(Cluster):
    broker_type = SwitchedNode
    console_options = ('--timeout', '60')

    def __init__(self, *settings):
        super().__init__(1, *KAFKA_TIMEOUTS, 'log.cleaner.dedupe.buffer.size=2097152', 'log.segment.delete.delay.ms=100',
                         'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1', 'group.initial.rebalance.delay.ms=0',
                         *('transaction.state.log.%s=1' % name for name in ('num.partitions', 'replication.factor', 'min.isr')),
                         *settings)
        self.node, = self.brokers
        self.tenant_address = '127.0.0.1:%d' % free_ports(1)[0]
        self.common_settings = [setting + (',TENANT://' + self.tenant_address) * setting.startswith('listeners=')
                                for setting in self.node.settings] + TENANT_LISTENER
        self.records, self.end_offsets = {}, {}
        self.run(THIS_BUILD)

    def run(self, software):
        self.node.software = software
        self.node.settings = self.common_settings + NEW_SETTINGS * (software == THIS_BUILD)
        self.node.start()
        self.client = Client({self.node.node_id: self.node.address}, threading.Event(), threading.Event())

    def stop(self):
        self.client.close()
        self.node.check_log()
        assert self.node.stop(TIMEOUT_S) in (0, 143), self.node.log()[-5000:]

    def write(self, topic):
        """Each record's key is its offset."""
        known = self.records.setdefault(topic, [])
        new = [b'%d:%s' % (self.end_offsets.get(topic, 0) + i, topic.encode()) for i in range(RECORDS)]
        self.kcat('-P', '-t', topic, '-K:', '-Xenable.idempotence=true', data=b'\n'.join(new))
        known += new
        self.end_offsets[topic] = self.end_offsets.get(topic, 0) + RECORDS

    def check_records(self):
        for topic, expected in self.records.items():
            received = self.kcat('-C', '-t', topic, '-e', '-q', '-f', '%o:%s\n').split()
            assert received == expected, (topic, received)
        assert b'"held"' not in self.kcat('-L')

    def check_tenant(self, value):
        """The coordinators' records for an authenticated principal have a header that names their owner."""
        tenant = ['-b', self.tenant_address, *TENANT_LOGIN]
        self.kcat(*tenant, '-P', '-t', 'tenant', '-m60', '-Xtransactional.id=tenant', data=value)
        received = self.kcat(*tenant, '-q', '-c', '1', '-Xauto.offset.reset=earliest', '-G', 'tenant', 'tenant')
        assert received.split() == [value], received

    def restore(self, topic, name):
        def is_backed_up():
            done = subprocess.run([BARNABAS, '-b', self.bootstrap, 'backup', 'list', topic, '--format', 'json'], capture_output=True)
            return done.returncode == 0 and b'"end_offset":%d,' % len(self.records[topic]) in done.stdout.replace(b' ', b'')
        self.until('%s is backed up' % topic, is_backed_up)
        self.command('backup', 'restore', topic, '--as', name)
        self.records[name] = list(self.records[topic])
        self.end_offsets[name] = self.end_offsets[topic] + 1  # A marker resets the source's producers.

    def console_result(self, *words):
        return subprocess.run([BARNABAS, '-b', self.bootstrap, *self.console_options, *words], capture_output=True, text=True)

    def create_error(self, topic, partitions):
        with Conn(self.bootstrap) as conn:
            return conn.create_topic(topic, partitions, 1, [])

    def held_directories(self):
        return list(Path(self.node.data).glob('held-0*'))


@pytest.mark.parametrize('from_snapshot', [False, True], ids=['log', 'snapshot'])
def test_go_back_and_forward(from_snapshot):
    cluster = BackedUpCluster(*Store().settings, *['metadata.log.max.record.bytes.between.snapshots=1'] * from_snapshot)
    with Conn(cluster.bootstrap) as conn:
        for topic, configs in TOPICS.items():
            assert conn.create_topic(topic, 1, 1, configs) == 0
            cluster.write(topic)
        transaction = Transaction(cluster, 'with-held-marker', [])
        transaction.call(ADD_PARTITIONS_TO_TXN, struct.pack('>qh', *transaction.producer) + one_topic('held', [struct.pack('>i', 0)]))
        assert conn.delete_topic('held') == 0 and conn.delete_topic('undeleted') == 0
    transaction.end(True)
    del cluster.records['held']
    cluster.command('policy', 'alter', 'team.', 'total.partitions=1', r'name=team\.[a-z]+')
    cluster.command('policy', 'alter', '*', 'unclean.leader.election.enable=not:true')
    assert cluster.create_error('team.wide', 2) == POLICY_VIOLATION
    cluster.command('topic', 'undelete', 'undeleted')
    cluster.restore('table', 'downloaded')
    cluster.restore('tiered', 'taken-over')
    cluster.command('backup', 'claim', '--borrowed', 'taken-over')
    for topic in 'tiered', 'taken-over':
        cluster.until('%s has no local records' % topic, lambda: local_segments(cluster.node, topic, 0)[0] >= RECORDS)
    cluster.check_records()
    cluster.command('topic', 'create', 'tenant', '1', '1')
    cluster.check_tenant(b'before')
    cluster.until('the snapshot is as intended', lambda: (b'taken-over' in cluster.node.snapshot()) == from_snapshot)
    cluster.stop()
    assert cluster.held_directories()
    for topic in '__consumer_offsets', '__transaction_state':
        assert any(b'owner' in path.read_bytes() for path in Path(cluster.node.data).glob(topic + '-0/*.log')), topic

    cluster.run(Kafka(defaults=()))
    transaction.end(True)  # This retry succeeds only if the record with the held marker was loaded.
    for topic in cluster.records:
        cluster.write(topic)
    cluster.check_records()
    cluster.check_tenant(b'back')
    listing = cluster.console_result('policy', 'list')
    assert listing.returncode == 3 and 'policies are off' in listing.stdout + listing.stderr, listing
    assert cluster.console_result('cluster', 'export').returncode == 0
    assert cluster.create_error('team.wide', 2) == 0
    cluster.until('the held data is erased', lambda: not cluster.held_directories(), TIMEOUT_S)
    cluster.stop()

    cluster.run(THIS_BUILD)
    # Kafka's snapshots omit the topic configs that it does not know.
    cluster.command('topic', 'alter', 'table', 'remote.backup.target.ms=900')
    cluster.restore('table', 'after-coming-forward')
    cluster.check_tenant(b'forward')
    rules = json.loads(cluster.console_result('policy', 'list', '--format', 'json').stdout)
    assert [rule['used'] for rule in rules] == [None, None, 2], rules
    assert cluster.create_error('team.next', 1) == POLICY_VIOLATION
    cluster.check_records()
    cluster.stop()
    cluster.close()
