"""Tests the options and listings that are meant for scripts. test_container_tools.py uses them too."""
import json
import os
from unittest import mock

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support import kafka_client, vendor_kafka, vendors
from tests.support.cluster import Cluster, read, wait_for
from tests.support.downloads import confluent_kafka

pytestmark = pytest.mark.slow


class ScriptingTest(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1, 'offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=1', 'group.initial.rebalance.delay.ms=0',
                              'transaction.state.log.num.partitions=1', 'log.cleaner.backoff.ms=100').start()

    def names(self):
        return [row['topic'] for row in json.loads(self.barnabas('topic', 'list', '--names', '--format', 'json'))]

    def test_listings_as_json(self):
        self.create()
        self.assertIn(self.topic, self.names())
        node = self.servers.broker(1)
        for address in node.address, node.controller_address:
            cluster_id = json.loads(self.barnabas('cluster', 'describe', '--id', '--format', 'json', '-b', address))['cluster_id']
            self.assertIn('cluster.id=' + cluster_id, read(node.data + '/meta.properties').splitlines())
        row, = json.loads(self.barnabas('broker', 'list', '--apis', '--filter', 'key=3', '--format', 'json'))
        self.assertEqual((row['broker'], row['api'], row['min'], row['address']), (1, 'Metadata', 0, self.servers.bootstrap))

    def test_auto_create_respects_restrictions(self):
        self.consume(status=3)
        self.consume('--auto-create', '--read-only', status=3)
        self.produce('a', '--auto-create', '--dry-run', status=2)
        self.configure('protected = true')
        self.consume('--auto-create', status=3)
        self.assertIn('protected cluster', self.stderr)
        self.assertNotIn(self.topic, self.names())

    def test_group_continues(self):
        self.create(2)
        self.produce('a', 'b', 'c', 'd', '-p', '0')
        self.assertEqual(self.values('--as-group', 'billing', '--limit', '1'), ['a'])
        self.assertIn('as group billing', read(self.home + '/barnabas/audit.jsonl'))
        self.values('--as-group', 'billing', '--read-only', status=3)
        self.assertEqual(self.values('--as-group', 'billing', '--from', 'latest', '--limit', '1'), ['b'])
        self.delete_records(3)  # As in Kafka, --from replaces an offset that is outside the log.
        self.produce('e', '-p', '1')
        self.assertEqual(sorted(self.values('--as-group', 'billing')), ['d', 'e'])
        self.assertEqual(self.values('--as-group', 'billing'), [])

    def test_only_the_errors_of_the_topic_count(self):
        """A coordinator withholds the offsets of a topic that is being restored."""
        unstable_offset_commit = 88
        self.create()
        self.produce('a', 'b')
        withheld = ['restored']

        def withhold(_stand_in, _request, response, _node):
            partition = {'PartitionIndex': 0, 'CommittedOffset': -1, 'ErrorCode': unstable_offset_commit}
            response['Topics'] += [{'Name': name, 'Partitions': [partition]} for name in withheld]

        self.command[2] = vendor_kafka.StandIn(vendors.MSK, *self.servers.brokers).address
        with mock.patch.dict(vendor_kafka.REWRITES, OffsetFetch=withhold):
            self.assertEqual(self.values('--as-group', 'restoring', '--limit', '1'), ['a'])
            withheld.append(self.topic)
            self.assertEqual(self.values('--as-group', 'restoring', '--timeout', '2', status=3), [])
            self.assertIn('cannot read the offsets of group restoring', self.stderr)
        self.assertEqual(self.values('--as-group', 'restoring'), ['b'])

    def test_group_and_transactions(self):
        self.create()
        producer = confluent_kafka.Producer({'bootstrap.servers': self.servers.bootstrap, 'transactional.id': 'shop'})
        producer.init_transactions()

        def begin(*values):
            producer.begin_transaction()
            for value in values:
                producer.produce(self.topic, value)
            producer.flush()

        def consume(*options):
            return self.barnabas('topic', 'consume', self.topic, '--as-group', 'shipping', '--format', 'raw', *options).split()

        def committed():
            consumer = confluent_kafka.Consumer({'bootstrap.servers': self.servers.bootstrap, 'group.id': 'shipping'})
            self.addCleanup(consumer.close)
            return consumer.committed([confluent_kafka.TopicPartition(self.topic, 0)])[0].offset

        begin('a', 'b')
        producer.commit_transaction()
        begin('aborted', 'aborted')
        producer.abort_transaction()
        begin('c')  # Offset 6. It is written only after the markers of the earlier transactions, at 2 and 5.
        self.produce('d')
        self.assertEqual(consume('--limit', '1'), ['a'])
        self.assertEqual(consume(), ['b'])
        self.assertEqual(committed(), 6)
        producer.commit_transaction()
        self.assertEqual(consume('--follow', '--limit', '2'), ['c', 'd'])
        self.assertEqual(consume(), [])
        self.assertEqual(committed(), 9)

    def test_group_and_compaction(self):
        self.create(configs=[('cleanup.policy', 'compact'), ('segment.ms', '1'), ('min.cleanable.dirty.ratio', '0')])
        self.produce('a', '--key', 'first')
        self.assertEqual(self.values('--as-group', 'prices'), ['a'])
        for value in 'b', 'c':
            self.produce(value, '--key', 'second')
        self.produce('d', '--key', 'third')
        wait_for('the compaction', lambda: self.values() == ['a', 'c', 'd'])
        self.assertEqual(self.values('--as-group', 'prices', '--from', 'latest'), ['c', 'd'])

    def test_deleted_topic_leaves_no_offset(self):
        self.create()
        self.produce('a')
        follower = self.start('consume', '--as-group', 'audit', '--follow', '--auto-create', '--format', 'raw')
        self.assertEqual(follower.stdout.readline(), 'a\n')
        self.barnabas('topic', 'delete', self.topic, '--confirm', self.topic)
        self.create()
        self.produce('b', 'c')
        self.assertNotEqual(follower.wait(), 0)
        self.assertEqual(self.values('--as-group', 'audit'), ['b', 'c'])

    def test_removed_topic_ends_the_read(self):
        self.create()
        self.produce('a')
        follower = self.start('consume', '--as-group', 'archive', '--follow', '--auto-create', '--format', 'raw', '--timeout', '3600')
        self.assertEqual(follower.stdout.readline(), 'a\n')
        self.barnabas('topic', 'delete', self.topic, '--confirm', self.topic)
        self.assertEqual(follower.wait(), 1)
        self.assertNotIn(self.topic, self.names())

    def test_shared_state_directory(self):
        os.chmod(self.home, 0o1777)
        own = '%s/barnabas-%d' % (self.home, os.geteuid())
        self.barnabas('topic', 'create', self.topic)
        self.assertIn(self.topic, read(own + '/audit.jsonl'))
        if os.geteuid() == 0:
            os.chown(own, 1000, 1000)
            self.barnabas('topic', 'create', self.topic + '2', status=1)
            self.assertNotIn(self.topic + '2', self.names())

    def test_group_with_members(self):
        self.create()
        self.produce('a')
        with kafka_client.Conn(self.leader().address) as conn:
            wait_for('a member', lambda: conn.find_coordinator('busy')[0] == 0 and conn.call(
                'JoinGroup', 2, GroupId='busy', SessionTimeoutMs=300000, RebalanceTimeoutMs=300000, MemberId='', ProtocolType='consumer',
                Protocols=[dict(Name='range', Metadata=b'')])['ErrorCode'] == 0)
            self.values('--as-group', 'busy', status=1)
        self.assertIn('cannot commit the offsets of group busy', self.stderr)

    def test_options_without_effect(self):
        for arguments in ['--idle-timeout', '1'], ['--committed', '--uncommitted'], ['--confirm', 'prod']:
            self.consume(*arguments, status=2)
