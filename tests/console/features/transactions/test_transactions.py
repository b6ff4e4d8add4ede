"""Open and hanging transactions, and rebalances."""
import json
import threading

import pytest

from tests.console.incident_fixture import IncidentTest
from tests.support.cluster import Cluster
from tests.support.downloads import confluent_kafka
from tests.support.kafka_client import Conn
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.interop, pytest.mark.needs('kcat', 'tmux')]
SOFTWARE = THIS_BUILD
# Without partition verification (KIP-890), a batch outside any transaction starts a hanging one.
SETTINGS = ['transaction.partition.verification.enable=false', 'offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=3']
ONE_REPLICA = ['offsets.topic.replication.factor=1', 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1']
AUTHORIZER = ['authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'allow.everyone.if.no.acl.found=true']


class Transactions(IncidentTest):
    def producer(self, name):
        producer = confluent_kafka.Producer({'bootstrap.servers': self.cluster.bootstrap, 'transactional.id': name, 'transaction.timeout.ms': 600000, 'log_level': 0})
        producer.init_transactions(120)
        return producer

    def begin(self, producer, topic, count=1):
        producer.list_topics(topic)
        producer.begin_transaction()
        for _ in range(count):
            producer.produce(topic, b'value')
        producer.flush()
        return producer

    def write_stray_batch(self, topic, producer_id, epoch):
        batch = batch_of([b'stray'], transactional_producer=(producer_id, epoch))

        def accepts(broker):
            with Conn(broker.address) as conn:
                return conn.produce(topic, {0: batch}, TransactionalId='stray')[0][0] == 0
        self.cluster.until('a stray batch', lambda: any(map(accepts, self.cluster.brokers)))

    def describe(self, name):
        return json.loads(self.barnabas('--timeout', '60', '--sample', '0', 'transaction', 'describe', name, '--format', 'json').stdout)[0]

    def abort(self, name, *args, status=0):
        return self.barnabas('--timeout', '60', 'transaction', 'abort', name, *(args or ['--confirm', name]), status=status).stdout

    def committed_values(self, topic):
        return self.cluster.kcat('-C', '-e', '-t', topic, '-X', 'isolation.level=read_committed').split()

    def broker_logs(self):
        return ''.join(broker.log() for broker in self.cluster.brokers)

    def open_transaction(self):
        producer = self.producer('payments-1')
        for topic in 'marker', 'aborted', 'open':
            self.begin(producer, topic, 2).commit_transaction()
            self.commit('reads-' + topic, topic, 2)
        self.begin(producer, 'aborted', 3).abort_transaction()
        self.begin(producer, 'open', 3)
        self.expect_causes('notice', 'group reads-open is blocked by open transaction payments-1: open-0 at offset 2, lag 3')
        self.expect_on_screen('5', 'reads-open .* blocked by txn payments-1', r'reads-marker .* ok\b', r'reads-aborted .* ok\b')
        self.expect_on_screen(['5', 'g', 'Enter'], 'open +0 .* blocked by txn payments-1')
        self.expect_on_screen(['5', 'g', 'a', 'blocking', 'Enter'], 'state Ongoing, age .* timeout 10m', r'open-0 +open +\d +3 .* reads-open')
        self.expect_on_screen('4', 'open.* payments-1')
        for group, lag in ('reads-marker', 1), ('reads-aborted', 5):
            offset = self.cluster.console('group', group, '--timeout', '30')[0]['offsets'][0]
            self.assertEqual([offset[key] for key in ('progress', 'lag', 'consumable_lag', 'lag_ms')], ['ok', lag, 0, 0])

        self.assertIn('fences the producer instead', self.abort('payments-1', '--dry-run'))
        self.assertIn('Fenced the producer', self.abort('payments-1'))
        self.assertRaises(confluent_kafka.KafkaException, producer.commit_transaction)
        self.terminal.expect_gone('group reads-open is', 60)
        self.assertIn('no transaction is open', self.abort('payments-1', status=1))
        if not SOFTWARE.is_kafka:
            self.assertIn('User:ANONYMOUS at 127.0.0.1 fenced the producer of transactional id payments-1', self.broker_logs())
            self.assertNotIn('marker for producer', self.broker_logs())

    def hanging_transactions(self):
        self.write_stray_batch('stuck', 900000, 0)
        idle = self.producer('same-epoch')
        self.producer('restarted')
        for name in 'same-epoch', 'restarted':
            self.write_stray_batch('stuck', self.describe(name)['producer_id'], 0)
        restarted = self.begin(self.producer('restarted'), 'live')
        self.cluster.kcat('-P', '-t', 'stuck', data=b'later\n')
        self.expect_causes('warning', r'transaction producer:900000 is hanging: .* stuck-0 \(3 hanging transactions')
        self.assertEqual(self.committed_values('stuck'), [])

        self.assertIn('Aborted: wrote 1 abort marker.', self.abort('restarted'))
        restarted.commit_transaction()
        self.assertEqual(self.committed_values('live'), [b'value'])
        for name, outcome in ('same-epoch', 'fenced the producer and wrote'), ('producer:900000', 'wrote'):
            self.terminal.keys(':transaction describe ' + name, 'Enter')
            self.terminal.expect('stuck-0 +hanging', 60)
            self.terminal.keys('x')
            self.terminal.expect('abort marker for offset', 60)
            self.terminal.keys('y', name, 'Enter')
            self.terminal.expect('Aborted: %s 1 abort marker' % outcome, 60)
            self.terminal.keys('Escape')
            self.terminal.expect_gone('Abort transaction')
        self.assertRaises((confluent_kafka.KafkaException, SystemError), lambda: self.begin(idle, 'live').commit_transaction())
        self.assertEqual(self.committed_values('stuck'), [b'later'])
        if not SOFTWARE.is_kafka:
            self.assertIn('User:ANONYMOUS at 127.0.0.1 wrote an abort marker for producer 900000 (epoch 0) in stuck-0', self.broker_logs())

    def busy_producer(self):
        producer, stop, statuses = self.producer('busy'), threading.Event(), []

        def run():
            while not stop.is_set():
                self.begin(producer, 'live').commit_transaction()

        def has_enough_samples():
            statuses.extend(t['status'] for t in self.cluster.console('transactions', '--sample', '0') or [])
            return statuses.count('open') >= 10
        thread = threading.Thread(target=run)
        thread.start()
        try:
            self.cluster.until('open transactions', has_enough_samples)
        finally:
            stop.set()
            thread.join()
        self.assertFalse({'checking', 'hanging'} & set(statuses))

    def rebalance(self):
        def joins(broker, member):
            with Conn(broker.address) as conn:
                return conn.call('ConsumerGroupHeartbeat', 1, GroupId='modern', MemberId=member, RebalanceTimeoutMs=60000,
                                 SubscribedTopicNames=['shared'], TopicPartitions=[])['ErrorCode'] == 0

        def awaited_after_join(member):
            any(joins(broker, member) for broker in self.cluster.brokers)
            group, = self.cluster.console('group', 'modern', '--sample', '0') or [{}]
            return {m['member_id']: m['awaited'] for m in group.get('members') or []}
        self.change('topic', 'create', 'shared', '2', '3')  # The first member must have a partition to revoke.
        self.cluster.wait_in_sync('shared', 2)
        self.cluster.until('one member', lambda: awaited_after_join('silent') == {'silent': False})
        self.cluster.until('a rebalance', lambda: awaited_after_join('new') == {'silent': True, 'new': False})
        self.expect_on_screen('5', 'modern +Reconciling .* waits for tests@127.0.0.1')
        self.expect_on_screen([':group modern', 'Enter'], 'rebalance waits for tests@127.0.0.1 .*member silent', r'tests \(awaited\)')

    def test_transaction_hidden_by_an_acl_is_not_hanging(self):
        self.start(Cluster(1, *SETTINGS, *ONE_REPLICA, *AUTHORIZER, software=SOFTWARE))
        self.change('topic', 'create', 'open', '1', '1')
        self.begin(self.producer('payments-1'), 'open')
        self.write_stray_batch('open', 900000, 0)
        self.expect_output(['transaction', 'list', '--sample', '0'], 0, 'payments-1 +open +Ongoing', 'producer:900000 +checking')
        alias = 'producer:%d' % self.describe('payments-1')['producer_id']
        self.change('acl', 'create', 'alice', 'write', 'transactional-id:pay*', '--confirm', 'cluster')
        self.expect_output(['transaction', 'describe', alias], 0, 'ACLs may hide')
        self.assertIn('Cannot abort', self.abort(alias, status=1))

    def test_transactions(self):
        self.start(Cluster(3, *SETTINGS, software=SOFTWARE))
        for topic in 'marker', 'aborted', 'open', 'stuck', 'live':
            self.change('topic', 'create', topic, '1', '3')
        for case in self.open_transaction, self.hanging_transactions, self.busy_producer, self.rebalance:
            with self.subTest(case.__name__):
                self.terminal.keys('1')
                case()


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
