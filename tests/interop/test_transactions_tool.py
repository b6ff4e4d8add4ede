#!/usr/bin/env python3
"""Runs every command of kafka-transactions (KIP-664) on an open transaction and a hanging one. run.sh sets the environment."""
import time

from confluent_kafka import Producer

from tests.interop.differential.batch_codec import encode_batch, new_batch
from tests.interop.exactly_once import SETTINGS, TIMEOUT_S, InspectedCluster
from tests.interop.three_broker_compatibility import Tools, stop_all

TRANSACTIONAL = 0x10
HANGING_PRODUCER = 987654


def main():
    # Verification would reject the batch that starts the hanging transaction.
    cluster = InspectedCluster(3, *SETTINGS, 'transaction.partition.verification.enable=false').start()
    tools = Tools()
    command, partition = ['TransactionsCommand', '--bootstrap-server', cluster.bootstrap], ['--topic', 't', '--partition', '0']
    with cluster.connect() as conn:
        assert conn.create_topic('t', 1, 3) == 0
    an_hour_ago = int(time.time() - 3600) * 1000
    producer = Producer({'bootstrap.servers': cluster.bootstrap, 'transactional.id': 'open', 'transaction.timeout.ms': 600000, 'log_level': 2})
    producer.init_transactions(TIMEOUT_S)
    producer.begin_transaction()
    producer.produce('t', '0', timestamp=an_hour_ago)
    assert producer.flush(TIMEOUT_S) == 0
    batch = new_batch([dict(Timestamp=an_hour_ago, Key=None, Value=b'1', Headers=[])], 0)
    batch.update(Attributes=TRANSACTIONAL, ProducerId=HANGING_PRODUCER, ProducerEpoch=0, BaseSequence=0)
    cluster.call(cluster.leader('t'), 'Produce', 9, TransactionalId='hanging', Acks=-1, TimeoutMs=TIMEOUT_S * 1000,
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
    tools.close()
    stop_all(cluster)
    print('OK')


if __name__ == '__main__':
    main()
