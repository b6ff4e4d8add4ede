"""Tests what the console shows on the destination of a mirror. broker/test_mirror_reports.c covers the states that take minutes."""
import csv
import json
import subprocess

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support.cluster import Cluster, wait_for
from tests.support.metrics_fixture import Endpoint
from tests.support.record_batch_builder import batch

REPORTS = 'barnabas-mirror'


class Destination(RecordsTest):
    """A destination, with functions by which a test can act as the mirror."""

    def setUp(self):
        self.endpoint = Endpoint()
        self.servers = Cluster(1, 'offsets.topic.num.partitions=1', self.endpoint.setting).start()
        self.addCleanup(self.servers.close)
        super().setUp()
        self.conn = self.enterContext(self.servers.brokers[0].connect())
        wait_for('the coordinator', lambda: self.conn.find_coordinator(REPORTS)[0] == 0)

    def topic_id(self, topic):
        return self.conn.call('Metadata', 12, Topics=[dict(Name=topic)])['Topics'][0]['TopicId']

    def create_mirror(self, topic, partitions=1):
        self.assertEqual(self.conn.create_topic(topic, partitions, 1, [('mirror.source', 'west/AAAAAAAAAAAAAAAAAAAAAQ')]), 0)
        wait_for('the topic', lambda: (topic, 0) in self.conn.leaders())

    def append(self, topic, count):
        data = dict(TopicId=self.topic_id(topic), PartitionData=[dict(Index=0, Records=batch(count, 10), Mirror=dict(SourceStartOffset=0))])
        wait_for('the append', lambda: self.conn.call('Produce', 13, Acks=-1, TimeoutMs=30000, TopicData=[data])
                 ['Responses'][0]['PartitionResponses'][0]['ErrorCode'] == 0)

    def commit(self, group, topic, partition, offset, metadata=''):
        topics = [dict(TopicId=self.topic_id(topic),
                       Partitions=[dict(PartitionIndex=partition, CommittedOffset=offset, CommittedMetadata=metadata)])]
        wait_for('the commit', lambda: self.conn.call('OffsetCommit', 10, GroupId=group, GenerationIdOrMemberEpoch=-1, Topics=topics,
                                                      Mirror=dict(SampleAgeMs=0))['Topics'][0]['Partitions'][0]['ErrorCode'] == 0)

    def report(self, topic, partition, state, copied=0, end=0, lag_ms=0, first=0, text=''):
        self.commit(REPORTS, topic, partition, -1, '%s copied=%d epoch=0 end=%d seen=0 lag=%d first=%d;%s' % (state, copied, end, lag_ms, first, text))

    def listing(self, *args):
        return json.loads(self.barnabas(*args, '--format', 'json'))


class Reports(Destination):
    def test_lists_and_health(self):
        self.assertEqual(self.listing('mirror', 'list'), [])
        self.assertEqual(self.conn.create_topic('local', 1, 1), 0)
        self.create_mirror('orders', 2)
        self.append('orders', 100)
        self.commit('billing', 'orders', 0, 40)
        self.report('orders', 0, 'following', 100, 112, 1500, text='retention.ms is held')
        self.report('orders', 1, 'following')
        mirror, = self.listing('mirror', 'list')
        expected = dict(topic='orders', source_cluster_id='west', state='following', lag_records=12, message='retention.ms is held')
        self.assertEqual({key: mirror[key] for key in expected}, expected)
        self.assertGreaterEqual(mirror['lag_ms'], 1500)
        row, = csv.DictReader(self.barnabas('mirror', 'list', '--format', 'csv').splitlines())
        self.assertEqual((row['topic'], row['lag_records']), ('orders', '12'))
        self.assertIn('mirror of cluster west: following, lag 12 records, time lag ', self.barnabas('topic', 'describe', 'orders'))
        self.assertIn('retention.ms is held', self.barnabas('cluster', 'check', '--sample', '0'))
        self.barnabas('mirror', 'list', '--standard-apis', status=3)

        # The group of the reports is neither listed nor a reader.
        self.assertEqual([(group['group'], group['diagnosis']['cause']) for group in self.listing('group', 'list')], [('billing', 'mirrored')])
        flow = self.barnabas('topic', 'describe', 'orders', '--flow')
        self.assertRegex(flow, 'billing .* mirrored')
        self.assertNotIn(REPORTS, flow)

        self.report('orders', 1, 'stopped', text='the source was truncated\x1b[2J; delete the topic')
        self.assertIn('the mirror of orders has stopped: orders-1: the source was truncated', self.barnabas('cluster', 'check', '--sample', '0', status=1))
        self.assertRegex(self.barnabas('mirror', 'list'), r'orders +west +stopped \(1 of 2\) .* partition 1: the source was truncated[^\x1b]*; delete')
        self.assertNotEqual(self.conn.produce('orders', {0: batch(1, 10)})[0][0], 0)
        self.assertRegex(self.barnabas('client', 'list', '--failures', '--format', 'csv'), 'orders.*POLICY_VIOLATION.*read-only mirror')
        listed, page = self.screens(':mirror list', 'Enter')
        self.assertRegex(listed, r'orders +west +stopped')
        self.assertRegex(listed, r'(?m)^\W*partition 1: the source was truncated.*; delete the topic')
        self.assertNotIn('local', listed)
        self.assertIn('mirror of cluster west: stopped (1 of 2)', page)

        self.barnabas('mirror', 'failover', 'orders', '--confirm', 'orders')
        wait_for('the promotion', lambda: self.listing('mirror', 'list') == [])
        self.assertNotEqual(self.listing('group', 'list')[0]['diagnosis']['cause'], 'mirrored')


@pytest.mark.slow
class RealMirror(Destination):
    def expect_state(self, state):
        wait_for(state, lambda: self.endpoint.scrape().get('barnabas_mirror_topics{state="%s"}' % state) == 2, 180, max_pause_s=1)
        self.assertEqual([(mirror['topic'], mirror['state']) for mirror in self.listing('mirror', 'list')], [('a', state), ('b', state)])

    def test_a_killed_mirror_is_one_incident(self):
        source = Cluster(1, 'offsets.topic.num.partitions=1').start()
        self.addCleanup(source.close)
        with source.brokers[0].connect() as conn:
            for topic in 'ab':
                self.assertEqual(conn.create_topic(topic, 2, 1), 0)
                wait_for('the records', lambda: conn.produce(topic, {0: batch(100, 10)})[0][0] == 0)
            wait_for('the coordinator', lambda: conn.find_coordinator('billing')[0] == 0)
            wait_for('the commit', lambda: conn.call('OffsetCommit', 2, GroupId='billing', GenerationIdOrMemberEpoch=-1, Topics=[
                dict(Name='a', Partitions=[dict(PartitionIndex=0, CommittedOffset=40)])])['Topics'][0]['Partitions'][0]['ErrorCode'] == 0)

        def start_mirror():
            process = self.enterContext(subprocess.Popen(self.command + ['mirror', 'run', '--source', source.bootstrap], env=self.env))
            self.addCleanup(process.kill)
            return process
        mirror = start_mirror()
        self.expect_state('following')
        self.assertEqual(self.endpoint.scrape()['barnabas_mirror_lag_records{topic="a"}'], 0)
        wait_for('the group', lambda: self.listing('group', 'list'))
        self.assertEqual([(group['group'], group['diagnosis']['cause']) for group in self.listing('group', 'list')], [('billing', 'mirrored')])
        self.assertNotIn('mirror', self.barnabas('cluster', 'check', '--sample', '0'))

        mirror.kill()
        self.expect_state('silent')
        lines = [line for line in self.barnabas('cluster', 'check', '--sample', '0', status=1).splitlines() if 'mirror' in line]
        self.assertEqual(len(lines), 1, lines)
        self.assertRegex(lines[0], r'the mirror of 2 topics is silent: no report for \w+; a failover would lose up to \w+ of records; start')
        start_mirror()
        self.expect_state('following')
