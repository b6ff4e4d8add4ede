"""Tests how aborted and uncommitted records are shown."""
import json

import pytest

from tests.console.records_fixture import RecordsTest
from tests.support.cluster import Cluster, wait_for
from tests.support.downloads import confluent_kafka
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = pytest.mark.interop
SOFTWARE = THIS_BUILD


class Transactions(RecordsTest):
    @classmethod
    def setUpClass(cls):
        cls.servers = Cluster(1, 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1',
                              'transaction.state.log.num.partitions=1', software=SOFTWARE).start()
        cls.addClassCleanup(cls.servers.close)

    def producer(self, name):
        producer = confluent_kafka.Producer({'bootstrap.servers': self.servers.bootstrap, 'transactional.id': self.topic + name,
                             'transaction.timeout.ms': 600000, 'log_level': 0})
        producer.init_transactions(120)
        return producer

    def begin(self, producer, *values):
        producer.begin_transaction()
        for value in values:
            producer.produce(self.topic, value)
        self.assertEqual(producer.flush(60), 0)
        return producer

    def wait_for_end(self, offset):
        wait_for('the marker', lambda: json.loads(
            self.barnabas('topic', 'tail', self.topic, str(offset), '--format', 'json')))

    def test_outcomes(self):
        self.create()
        first, second = self.producer('1'), self.producer('2')
        self.begin(first, 'a').commit_transaction()
        self.begin(first, 'b').abort_transaction()
        self.begin(first, 'c').commit_transaction()
        self.begin(first, 'd')
        self.begin(second, 'e').abort_transaction()
        self.begin(second, 'f').commit_transaction()
        self.produce('g')
        self.wait_for_end(11)
        expected = dict(a='committed', b='aborted', c='committed', d='uncommitted', e='aborted', f='committed', g=None)
        self.assertEqual({r['value']: r['transaction'] for r in self.consume()}, expected)
        self.assertEqual(self.barnabas('topic', 'consume', self.topic, '--format', 'raw').split(), list('acfg'))
        self.assertIn('2 aborted and 1 uncommitted records were omitted', self.stderr)
        for count in range(1, 9):
            self.assertEqual(self.values('--from', '-%d' % count), list('abcdefg')[-count:])
            self.assertEqual(self.values('--from', '-%d' % count, '--committed'), list('acfg')[-count:])
        self.assertEqual([r['value'] for r in json.loads(self.barnabas('topic', 'tail', self.topic, '-5', '--format', 'json'))], list('cdefg'))
        self.assertEqual(self.values('--from', '-3', '--committed', '--follow', '--limit', '1'), ['c'])
        for text in self.screens(':topic tail ' + self.topic)[0], self.barnabas('topic', 'tail', self.topic):
            self.assertRegex(text, r'(?s)  a\n.*\[aborted\] b\n.*abort marker.*  c\n.*\[uncommitted\] d\n')
        tail = self.start('consume', '--follow', '--from', 'earliest', '--format', 'raw', '--limit', '5')
        self.assertEqual(tail.stdout.readline(), 'a\n')
        first.commit_transaction()
        self.assertEqual(tail.stdout.read().split(), list('cdfg'))

    def test_markers_in_later_fetches_behind_an_open_transaction(self):
        self.create()
        still_open, other = self.begin(self.producer('1'), 'open'), self.producer('2')
        for end in other.commit_transaction, other.commit_transaction, other.abort_transaction, other.commit_transaction:
            self.begin(other, *['x' * 200000] * 8)
            end()
        self.wait_for_end(36)
        outcomes = ['committed'] * 16 + ['aborted'] * 8 + ['committed'] * 8
        self.assertEqual([r['transaction'] for r in self.consume()], ['uncommitted'] + outcomes)
        self.assertEqual([r['transaction'] for r in self.consume('--from', '1', '--to', '19')], outcomes[:17])
        self.assertEqual([r['offset'] for r in self.consume('--from', '-9', '--committed')], [17, *range(28, 36)])
        still_open.abort_transaction()

    def test_aborted_transaction_spans_fetches(self):
        self.create()
        self.begin(self.producer('1'), *['x' * 100000] * 30).abort_transaction()
        self.wait_for_end(30)
        self.assertEqual([r['transaction'] for r in self.consume('--from', '3')], ['aborted'] * 27)


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
