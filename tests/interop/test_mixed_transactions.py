"""Runs transactions on three Barnabas brokers, and then with an Apache Kafka broker in each coordinator role.

librdkafka uses the original protocol, and Kafka's Java producer uses transaction.version 2. The coordinators move while a
transaction is open, so each kind of broker loads the other's records.
"""
import re
import time

import pytest

from tests.interop.mixed_cluster import KAFKA_ID, kafka_node, move_leader, stop_all
from tests.support.cluster import Cluster
from tests.support.downloads import confluent_kafka
from tests.support.software import CLUSTER_ID

pytestmark = pytest.mark.interop

TIMEOUT_S = 60
SETTINGS = ['offsets.topic.num.partitions=1', 'transaction.state.log.num.partitions=1']


class Workload:
    def __init__(self, bootstrap):
        # librdkafka 2.12.1 keeps a cached group coordinator that has left the metadata. send_offsets_to_transaction then waits,
        # without a timeout, until any connection opens or closes (librdkafka issue 5511). Closing idle connections ends that wait.
        self.producer = confluent_kafka.Producer({'bootstrap.servers': bootstrap, 'transactional.id': 'rdkafka', 'log_level': 2,
                                                  'connections.max.idle.ms': 10000})
        self.consumer = confluent_kafka.Consumer({'bootstrap.servers': bootstrap, 'group.id': 'g', 'enable.auto.commit': False, 'log_level': 2})
        self.producer.init_transactions(TIMEOUT_S)
        self.consumer.assign([confluent_kafka.TopicPartition('t', partition, 0) for partition in range(3)])
        self.number = 0

    def transact(self, commit, while_open=lambda: None):
        self.number += 1
        self.producer.begin_transaction()
        for partition in range(3):
            self.producer.produce('t', str(self.number), partition=partition)
        self.producer.send_offsets_to_transaction([confluent_kafka.TopicPartition('t', 0, self.number)], self.consumer.consumer_group_metadata(), TIMEOUT_S)
        assert self.producer.flush(TIMEOUT_S) == 0
        while_open()
        (self.producer.commit_transaction if commit else self.producer.abort_transaction)(TIMEOUT_S)

    def read(self, count):
        values, deadline = [], time.monotonic() + TIMEOUT_S
        while len(values) < count:
            assert time.monotonic() < deadline, 'read %d of %d records' % (len(values), count)
            message = self.consumer.poll(1)
            if message is not None and not message.error():
                values.append(message.value())
        return values

    def committed_offset(self):
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                return self.consumer.committed([confluent_kafka.TopicPartition('t', 0)], TIMEOUT_S)[0].offset
            except confluent_kafka.KafkaException as error:
                if error.args[0].code() != confluent_kafka.KafkaError.NOT_COORDINATOR or time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def check(self, while_open=lambda: None):
        """Commits one transaction between two aborted ones, and checks that only its records and offset are visible."""
        self.transact(False)
        self.transact(True, while_open)
        self.transact(False)
        assert self.read(3) == [b'%d' % (self.number - 1)] * 3
        assert self.committed_offset() == self.number - 1


def test_coordinators_of_either_kind(tools):
    servers = Cluster(3, 'cluster.id=' + CLUSTER_ID, *SETTINGS).start()
    at = ['--bootstrap-server', servers.bootstrap]

    def move(topic, leader):
        move_leader(tools, at, topic, leader)

    def restart(broker):
        broker.kill9()
        broker.start()

    tools.until('Created topic', 'TopicCommand', *at, '--create', '--topic', 't', '--partitions', '3', '--replication-factor', '3')
    workload = Workload(servers.bootstrap)
    for broker in servers.brokers:
        print('Killing broker %d during a transaction' % broker.node_id, flush=True)
        workload.check(lambda: restart(broker))
    apache = kafka_node(KAFKA_ID, 'broker', *SETTINGS, 'controller.quorum.voters=' + servers.voters).start()
    move('t', KAFKA_ID)
    for transactions, groups in (2, KAFKA_ID), (KAFKA_ID, 3), (1, 2):
        print('Transaction coordinator %d, group coordinator %d' % (transactions, groups), flush=True)
        workload.check(lambda: (move('__transaction_state', transactions), move('__consumer_offsets', groups)))
        tools('60 records sent', 'ProducerPerformance', *at, '--topic', 't', '--num-records', '60', '--record-size', '20000',
              '--throughput', '100', '--transactional-id', 'java', '--transaction-duration-ms', '30')
        assert {len(value) for value in workload.read(60)} == {20000}
        tools.until(r'java\s+%d\s+\d+\s+CompleteCommit' % transactions, 'TransactionsCommand', *at, 'list')
    workload.check()
    workload.consumer.close()
    # Kafka logs an error whenever a replica is reassigned to it, and for the batches in flight behind one that must be retried.
    errors = [text for text in re.findall(r'.*\] ERROR .*\n.*', apache.log()) if not re.search('was missing. Creating|OutOfOrderSequence', text)]
    assert not errors, errors[:10]
    apache.stop()
    stop_all(servers)
