"""Tests `mirror failover`, and how the console's other commands treat mirror topics. The test itself acts as the mirror."""
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support.cluster import Cluster, wait_for
from tests.support.record_batch_builder import batch

SOURCE = 'source-cluster/AAAAAAAAAAAAAAAAAAAAAQ'
POLICY_VIOLATION = 44
HOUR_MS = 3600000


class MirrorTest(RecordsTest):
    def create_mirror(self, name, partitions=1, replicas=1, configs=()):
        with self.servers.brokers[0].connect() as conn:
            self.assertEqual(conn.create_topic(name, partitions, replicas, [('mirror.source', SOURCE), *configs]), 0)
        for broker in self.servers.brokers:
            with broker.connect() as conn:
                wait_for('the topic', lambda: (name, 0) in conn.leaders())

    def connect_to_leader(self, topic, partition):
        with self.servers.brokers[0].connect() as conn:
            return self.servers.broker(conn.leaders(topic)[topic, partition]).connect()

    def append(self, topic, partition, offset, count):
        """Appends as a mirror does, and returns the error code."""
        records = offset.to_bytes(8, 'big') + batch(count, 10)[8:]
        with self.connect_to_leader(topic, partition) as conn:
            topic_id = conn.call('Metadata', 12, Topics=[dict(Name=topic)])['Topics'][0]['TopicId']
            data = dict(TopicId=topic_id, PartitionData=[dict(Index=partition, Records=records, Mirror=dict(SourceStartOffset=0))])
            return conn.call('Produce', 13, Acks=-1, TimeoutMs=30000, TopicData=[data])['Responses'][0]['PartitionResponses'][0]['ErrorCode']

    def write(self, topic, partition=0):
        """Appends as a producer does, and returns the error code and the offset."""
        with self.connect_to_leader(topic, partition) as conn:
            return conn.produce(topic, {partition: batch(1, 10)})[partition]

    def report(self, topic, partition, copied, source_end):
        """Commits a report that a mirror made two hours ago, an hour after it last saw the source."""
        text = 'retrying copied=%d epoch=0 end=%d seen=%d lag=0 first=0 time=%d;' % (
            copied, source_end, HOUR_MS, time.time() * 1000 - 2 * HOUR_MS)
        topics = [dict(Name=topic, Partitions=[dict(PartitionIndex=partition, CommittedOffset=-1, CommittedMetadata=text)])]

        def commit():
            with self.servers.brokers[0].connect() as conn:
                error, node = conn.find_coordinator('barnabas-mirror')
            if error != 0:
                return False
            with self.servers.broker(node).connect() as conn:
                response = conn.call('OffsetCommit', 2, GroupId='barnabas-mirror', GenerationIdOrMemberEpoch=-1, Topics=topics)
                return response['Topics'][0]['Partitions'][0]['ErrorCode'] == 0
        wait_for('the commit of a report', commit)

    def fail_over(self, *args, **options):
        return self.barnabas('mirror', 'failover', *args, **options)


class OneBroker(MirrorTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1, 'offsets.topic.num.partitions=1').start()
        cls.addClassCleanup(cls.servers.close)

    def test_failover_of_one_topic(self):
        self.create_mirror('orders', 2)
        self.assertEqual(self.append('orders', 0, 0, 5), 0)
        self.report('orders', 0, 3, 4)
        self.assertIn("orders-0  may be missing from offset 5; source's end unknown\n", self.fail_over('orders', '--dry-run'))
        self.report('orders', 0, 3, 9)

        preview = self.fail_over('orders', '--dry-run')
        self.assertRegex(preview, "orders-0  may be missing from offset 5; source's end 9, seen 3h[ 0m]* ago")
        self.assertIn("orders-1  may be missing from offset 0; source's end unknown\n", preview)
        for warning in 'cannot be undone', 'last offsets that were copied', 'transactions may be partial', 'The broker validated':
            self.assertIn(warning, preview)
        self.fail_over('orders', status=1)
        self.assertIn('requires --confirm orders', self.stderr)
        self.assertEqual(self.write('orders')[0], POLICY_VIOLATION)

        outcome = self.fail_over('orders', '--confirm', 'orders').partition('Done: ')[2]
        self.assertIn('orders-0  may be missing from offset 5;', outcome)
        self.assertEqual(self.append('orders', 0, 5, 1), POLICY_VIOLATION)
        self.assertEqual(self.write('orders'), (0, 5))
        self.assertIn('Nothing to do', self.fail_over('orders', '--confirm', 'orders'))
        self.assertIn('mirror of ' + SOURCE, self.barnabas('change', 'describe', 'last'))
        self.barnabas('change', 'undo', 'last', status=1)
        self.assertIn('cannot become a mirror topic again', self.stderr)

    @pytest.mark.slow
    def test_selection(self):
        self.create()
        for name in 'select-a', 'select-b', 'listed-a', 'listed-b':
            self.create_mirror(name)
        self.report('select-a', 0, 0, 7)
        for words, error in ((self.topic, 'is not a mirror topic'), ('listed-a,absent', 'topic absent does not exist'),
                             (self.topic + '*', 'no mirror topic matches')):
            self.fail_over(words, '--confirm', 'cluster', status=1)
            self.assertIn(error, self.stderr)

        result = json.loads(self.fail_over('select*', 'listed-a,select-a', '--confirm', 'cluster', '--format', 'json'))
        self.assertEqual([(row['topic'], row['end_offset'], row['source_end_offset']) for row in result['changes']],
                         [('listed-a', 0, None), ('select-a', 0, 7), ('select-b', 0, None)])
        self.assertGreaterEqual(result['changes'][1]['source_end_age_ms'], 3 * HOUR_MS)
        self.assertEqual([self.write(name)[0] for name in ('select-b', 'listed-a', 'listed-b')], [0, 0, POLICY_VIOLATION])

    def test_topic_alter_does_not_promote(self):
        self.create_mirror('altered')
        for topic in 'altered', 'alter*':
            self.barnabas('topic', 'alter', topic, 'mirror.source', '--confirm', topic, status=1)
            self.assertRegex(self.stderr, 'barnabas mirror promote.*barnabas mirror failover')
        self.barnabas('topic', 'alter', 'altered', 'segment.ms=1d')
        self.assertEqual(self.write('altered')[0], POLICY_VIOLATION)

    def test_export_and_apply_leave_the_source_alone(self):
        self.create_mirror('declared', configs=[('segment.ms', '60000'), ('deleted.topic.retention.ms', '0')])
        exported = json.loads(self.barnabas('cluster', 'export', '--prefix', 'declared', '--format', 'json'))
        self.assertEqual(exported['topics'][0]['configs'], {'segment.ms': '60000', 'deleted.topic.retention.ms': '0'})

        def apply(configs, **options):
            exported['topics'][0]['configs'] = configs
            return self.barnabas('cluster', 'apply', '-', '--prune', '--confirm', 'cluster', data=json.dumps(exported).encode(), **options)
        self.assertIn('Nothing to do', apply(exported['topics'][0]['configs']))
        self.assertRegex(apply({}), '(?s)deleted.topic.retention.ms.*segment.ms')
        for value in None, SOURCE:
            apply({'mirror.source': value}, status=2)
            self.assertIn('can neither set nor remove mirror.source', self.stderr)
        self.assertEqual(self.write('declared')[0], POLICY_VIOLATION)

    @pytest.mark.slow
    def test_the_migration_check_names_mirror_topics(self):
        for name in 'unpromoted', 'promoted':
            self.create_mirror(name)
        self.fail_over('promoted', '--confirm', 'promoted')
        report = self.barnabas('cluster', 'check', '--migration', status=2)
        self.assertRegex(report, '(?s)no mirror topics.*barnabas mirror promote')
        self.assertIn('topic unpromoted', report)
        self.assertNotIn('topic promoted', report)


@pytest.mark.slow
class SlicedUpdate(MirrorTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1, 'metadata.slice.max.items=1').start()
        cls.addClassCleanup(cls.servers.close)

    def test_a_leader_that_omits_the_setting_accepts_producers(self):
        """`mirror failover` relies on this, although the broker updates one replica in each turn of its loop."""
        self.create_mirror('wide', 500)
        resource = dict(ResourceType=2, ResourceName='wide')
        batches = {partition: batch(1, 10) for partition in (0, 250, 499)}
        with self.servers.broker(1).connect() as admin, self.servers.broker(1).connect() as conn:
            wait_for('the replicas', lambda: {error for error, _ in conn.produce('wide', batches).values()} == {POLICY_VIOLATION})
            admin.send_call('IncrementalAlterConfigs', 1, Resources=[dict(resource, Configs=[dict(Name='mirror.source', ConfigOperation=1)])])
            described = dict(Resources=[dict(resource, ConfigurationKeys=['mirror.source'])])
            wait_for('the promotion', lambda: not conn.call('DescribeConfigs', 2, **described)['Results'][0]['Configs'][0]['Value'],
                     max_pause_s=0)
            self.assertEqual(set(conn.produce('wide', batches).values()), {(0, 0)})


@pytest.mark.slow
class ThreeBrokers(MirrorTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(3, 'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=3').start()
        cls.addClassCleanup(cls.servers.close)

    def test_the_result_has_the_ends_at_which_a_running_mirror_stopped(self):
        self.create_mirror('busy', 3, 3)
        ends = [0, 0, 0]
        with ThreadPoolExecutor(1) as pool:
            failover = pool.submit(self.fail_over, 'busy', '--confirm', 'busy', '--format', 'json')
            while not failover.done():
                for partition in range(3):
                    ends[partition] += self.append('busy', partition, ends[partition], 1) == 0
        self.assertEqual([self.write('busy', partition) for partition in range(3)], [(0, end) for end in ends])
        # The one append that may have been in flight was not committed yet, so it counts as missing.
        shortfalls = [end - row['end_offset'] for end, row in zip(ends, json.loads(failover.result())['changes'])]
        self.assertIn(sorted(shortfalls), ([0, 0, 0], [0, 0, 1]))

    @pytest.mark.needs('tmux')
    def test_the_interactive_console_lists_the_result(self):
        self.create_mirror('shown', 2)
        self.assertEqual(self.append('shown', 1, 0, 3), 0)
        terminal = self.servers.terminal()
        self.addCleanup(terminal.close)
        terminal.await_data()
        terminal.keys(':mirror failover shown', 'Enter')
        terminal.expect('shown-1 +may be missing from offset 3')
        terminal.keys('y')
        terminal.expect('[Tt]ype ')
        terminal.keys('shown', 'Enter')
        terminal.expect('(?s)Done: .*shown-1 +may be missing from offset 3')

    def test_a_partition_without_a_leader_does_not_prevent_it(self):
        self.create_mirror('offline', 3)
        with self.servers.brokers[0].connect() as conn:
            partition = next(key[1] for key, leader in conn.leaders('offline').items() if leader == 3)
        self.assertEqual(self.append('offline', partition, 0, 4), 0)
        self.report('offline', partition, 4, 6)
        self.servers.broker(3).stop()
        try:
            outcome = self.fail_over('offline', '--confirm', 'offline').partition('Done: ')[2]
        finally:
            self.servers.broker(3).start()
        self.assertIn('1 partition will accept producers once a leader is available', outcome)
        self.assertIn('offline-%d  may be missing from offset 4 (no leader; as the mirror reported)' % partition, outcome)
        self.servers.wait_in_sync('offline', 3, 1)
        self.assertEqual(self.write('offline', partition), (0, 4))
