"""Tests that a change from the shell reads only the topic that it names, where that is enough."""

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
        assert self.topics_read('topic', 'alter', 'new', '--partitions', '2', '--confirm', 'new') >= {'new'}
        assert self.topics_read('topic', 'create', 'new', status=1) == {'new'}

    def test_changes_without_a_topic(self):
        assert self.topics_read('acl', 'create', 'billing', 'read', 'topic:orders') == set()

    def test_pattern_reads_all(self):
        assert self.topics_read('topic', 'alter', 'pay*', 'segment.ms=86400000', '--dry-run') >= {'orders', 'payments'}

    def test_misspelled_name_gets_a_suggestion(self):
        self.topics_read('topic', 'delete', 'odrers', status=1)
        assert 'did you mean orders?' in self.stderr
