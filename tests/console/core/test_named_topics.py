"""Tests that a shell command reads only the topic that it names, where that is enough."""

import json
from unittest import mock

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support import vendor_kafka, vendors
from tests.support.cluster import Cluster

pytestmark = pytest.mark.slow
AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'


class NamedTopics(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1, AUTHORIZER, 'super.users=User:ANONYMOUS').start()
        with cls.servers.broker(1).connect() as connection:
            connection.create_topics(['orders', 'payments'], 1, 1)

    def topics_read(self, *words, status=0):
        """Returns the names in all Metadata responses that the command gets."""
        names = set()

        def note(_stand_in, _request, response, _node):
            names.update(topic['Name'] for topic in response['Topics'])

        self.command[2] = vendor_kafka.StandIn(vendors.MSK, *self.servers.brokers).address
        with mock.patch.dict(vendor_kafka.REWRITES, Metadata=note):
            self.barnabas(*words, status=status)
        return names

    def test_changes_of_one_topic(self):
        assert self.topics_read('topic', 'create', 'new', '1', '1') == {'new'}
        assert self.topics_read('topic', 'alter', 'new', 'segment.ms=86400000') == {'new'}
        assert self.topics_read('topic', 'create', 'new', status=1) == {'new'}

    def test_changes_without_a_topic(self):
        assert self.topics_read('acl', 'create', 'billing', 'read', 'topic:orders') == set()

    def test_pattern_reads_all(self):
        assert self.topics_read('topic', 'alter', 'pay*', 'segment.ms=86400000', '--dry-run') >= {'orders', 'payments'}

    def test_survey_reads_all(self):
        assert self.topics_read('topic', 'delete', 'orders', '--dry-run') >= {'orders', 'payments'}

    def test_misspelled_name_gets_a_suggestion(self):
        for line, status in ('delete odrers', 1), ('alter odrers segment.ms=1d', 1), ('describe odrers', 3):
            self.topics_read('topic', *line.split(), status=status)
            assert 'did you mean orders?' in self.stderr

    def test_description(self):
        self.barnabas('topic', 'produce', 'orders', 'a', 'b')
        (partition,) = json.loads(self.barnabas('topic', 'describe', 'orders', '--format', 'json'))
        assert (partition['high_watermark'], partition['state']) == (2, 'ok')
        assert partition['replicas'][0]['size_bytes'] > 0
        assert self.topics_read('topic', 'describe', 'orders') == {'orders'}

    def test_statistics_of_one_topic(self):
        with self.servers.broker(1).connect() as connection:
            response = connection.call('DescribeStatistics', 0, Sections=2, Cursor=b'', OnlyTopic='orders')
        assert [topic['Name'] for topic in response['Topics']] == ['orders']


class HiddenTopic(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1, AUTHORIZER, 'allow.everyone.if.no.acl.found=true').start()

    def test_hidden_topic(self):
        self.create()
        self.barnabas('acl', 'create', 'billing', 'describe', f'topic:{self.topic}', 'cluster', '--confirm', 'cluster')
        self.barnabas('topic', 'delete', self.topic, '--confirm', self.topic, status=1)
        assert 'does not exist, or ACLs hide it from this user' in self.stderr
