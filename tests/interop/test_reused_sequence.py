"""Checks that real producers cannot commit a batch that reuses the sequence number of an aborted one, and that they recover.

librdkafka 2.12 reuses a sequence number if it aborts while a stored batch awaits its retry. To get that state without a race, the
test writes the aborted batch itself, with the producer's id and epoch. Apache Kafka 4.4.0 lets both producers commit without the record.
"""
import subprocess

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.downloads import INTEROP, python_command
from tests.support.java import java_client
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD

pytestmark = [pytest.mark.interop, pytest.mark.needs('kcat')]

PRODUCERS = {'java': lambda address: java_client('LineTransactions', address),
             'librdkafka': lambda address: python_command(INTEROP / 'python/line_transactions.py', address)}


def write_aborted_batch(conn):
    state = conn.call('DescribeTransactions', 0, TransactionalIds=['lines'])['TransactionStates'][0]
    producer_id, epoch = state['ProducerId'], state['ProducerEpoch']
    added = conn.call('AddPartitionsToTxn', 3, V3AndBelowTransactionalId='lines', V3AndBelowProducerId=producer_id,
                      V3AndBelowProducerEpoch=epoch, V3AndBelowTopics=[dict(Name='lines', Partitions=[0])])
    assert added['ResultsByTopicV3AndBelow'][0]['ResultsByPartition'][0]['PartitionErrorCode'] == 0
    assert conn.produce('lines', {0: batch_of([b'aborted'], (producer_id, epoch))}, TransactionalId='lines') == {0: (0, 0)}
    assert conn.call('EndTxn', 3, TransactionalId='lines', ProducerId=producer_id, ProducerEpoch=epoch, Committed=False)['ErrorCode'] == 0
    wait_for('the abort', lambda: conn.call('DescribeTransactions', 0, TransactionalIds=['lines'])[
        'TransactionStates'][0]['TransactionState'] == 'CompleteAbort')


@pytest.mark.parametrize('client', PRODUCERS)
@pytest.mark.parametrize('software, outcomes', [pytest.param(THIS_BUILD, ['aborted', 'committed'], id='barnabas'),
                                                pytest.param(KAFKA, ['committed', 'committed'], id='kafka', marks=pytest.mark.long)])
def test_a_reused_sequence_number(client, software, outcomes):
    settings = ('transaction.state.log.%s=1' % name for name in ('num.partitions', 'replication.factor', 'min.isr'))
    node = Cluster(1, *settings, software=software).broker(1)
    with node.start().connect() as conn:
        assert conn.create_topic('lines', 1, 1) == 0
        with subprocess.Popen(PRODUCERS[client](node.address), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as producer:
            assert producer.stdout.readline() == 'ready\n'
            write_aborted_batch(conn)
            assert producer.communicate('first\nsecond\n')[0].split() == outcomes
    assert node.kcat('-C', '-t', 'lines', '-c', '1', '-X', 'isolation.level=read_committed') == b'second\n'
