"""Runs every command of kafka-transactions (KIP-664) on an open transaction and a hanging one."""
import time

import pytest

from tests.interop.differential.batch_codec import encode_batch, new_batch
from tests.interop.mixed_cluster import call, stop_all
from tests.interop.test_exactly_once import SETTINGS, TIMEOUT_S, InspectedCluster
from tests.support.downloads import confluent_kafka

pytestmark = pytest.mark.interop

TRANSACTIONAL = 0x10
HANGING_PRODUCER = 987654


def test_open_and_hanging_transactions(tools):
    # Verification would reject the batch that starts the hanging transaction.
    cluster = InspectedCluster(3, *SETTINGS, 'transaction.partition.verification.enable=false').start()
    command, partition = ['TransactionsCommand', '--bootstrap-server', cluster.bootstrap], ['--topic', 't', '--partition', '0']
    with cluster.connect() as conn:
        assert conn.create_topic('t', 1, 3) == 0
    an_hour_ago = int(time.time() - 3600) * 1000
    producer = confluent_kafka.Producer({'bootstrap.servers': cluster.bootstrap, 'transactional.id': 'open', 'transaction.timeout.ms': 600000, 'log_level': 2})
    producer.init_transactions(TIMEOUT_S)
    producer.begin_transaction()
    producer.produce('t', '0', timestamp=an_hour_ago)
    assert producer.flush(TIMEOUT_S) == 0
    batch = new_batch([dict(Timestamp=an_hour_ago, Key=None, Value=b'1', Headers=[])], 0)
    batch.update(Attributes=TRANSACTIONAL, ProducerId=HANGING_PRODUCER, ProducerEpoch=0, BaseSequence=0)
    call(cluster.leader('t'), 'Produce', 9, TransactionalId='hanging', Acks=-1, TimeoutMs=TIMEOUT_S * 1000,
         TopicData=[dict(Name='t', PartitionData=[dict(Records=encode_batch(batch))])])
    cluster.kcat('-P', '-t', 't', data=b'2\n')

    tools(r'open\s+%d\s+\d+\s+Ongoing' % cluster.leader('__transaction_state').node_id, *command, 'list', '--transactional-id-pattern', 'o.*')
    tools(r'TransactionState\s*$', *command, 'list', '--duration-filter', '3600000')
    tools(r'open\s.*Ongoing\s+600000\s.*t-0', *command, 'describe', '--transactional-id', 'open')
    tools(r'%d\s.*%d\s+1\s' % (HANGING_PRODUCER, an_hour_ago), *command, 'describe-producers', *partition)
    tools(r'\(min\)\s+t\s+0\s+%d\s.*\s*$' % HANGING_PRODUCER, *command, 'find-hanging', '--broker-id', str(cluster.leader('t').node_id))
    tools('', *command, 'forceTerminateTransaction', '--transactionalId', 'open')
    assert cluster.records('t') == []
    tools('', *command, 'abort', *partition, '--start-offset', '1')
    tools(r'\(min\)\s*$', *command, 'find-hanging', *partition)
    assert cluster.records('t') == [(0, '', 2)]
    stop_all(cluster)
