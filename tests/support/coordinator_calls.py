"""Requests to the group and transaction coordinators, which follow them through failovers."""
import re
import threading

from tests.support.cluster import wait_for
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import GROUP, TRANSACTION, Client, require_success

UNSTABLE_OFFSET_COMMIT = 88


def connect(*nodes):
    return Client({node.node_id: node.address for node in nodes}, threading.Event(), threading.Event())


def call_coordinator(client, key_type, key, api, version, **fields):
    def attempt():
        error, node_id = client.conn().find_coordinator(key, key_type)
        require_success(error)
        response = client.conn(node_id).call(api, version, **fields)
        for code in re.findall(r"ErrorCode': (-?\d+)", str(response)):
            require_success(int(code), UNSTABLE_OFFSET_COMMIT)
        return response
    return client.retry(attempt)


def offset_rows(topic, offset):
    return [dict(Name=topic, Partitions=[dict(PartitionIndex=0, CommittedOffset=offset)])]


def commit(client, group, topic, offset):
    call_coordinator(client, GROUP, group, 'OffsetCommit', 7, GroupId=group, Topics=offset_rows(topic, offset))


def committed(client, group, topic):
    response = call_coordinator(client, GROUP, group, 'OffsetFetch', 7, GroupId=group, RequireStable=True,
                                Topics=[dict(Name=topic, PartitionIndexes=[0])])
    return response['Topics'][0]['Partitions'][0]['CommittedOffset']


class Transaction:
    """Writes its name to partition 0 of the topics, and commits `offset` of the first one for the group of the same name."""

    def __init__(self, client, name, topics, offset):
        self.client, self.name, self.producer = client, name, {}
        given = self.call('InitProducerId', 1, TransactionTimeoutMs=900000)
        self.producer = {key: given[key] for key in ('ProducerId', 'ProducerEpoch')}
        call_coordinator(client, TRANSACTION, name, 'AddPartitionsToTxn', 1, V3AndBelowTransactionalId=name,
                         V3AndBelowTopics=[dict(Name=topic, Partitions=[0]) for topic in topics],
                         **{'V3AndBelow' + key: value for key, value in self.producer.items()})
        for topic in topics:
            client.produce(topic, {0: batch_of([name.encode()], tuple(self.producer.values()))}, lambda *_: None, name)
        self.call('AddOffsetsToTxn', 1, GroupId=name)
        call_coordinator(client, GROUP, name, 'TxnOffsetCommit', 1, TransactionalId=name, GroupId=name,
                         Topics=offset_rows(topics[0], offset), **self.producer)

    def call(self, api, version, **fields):
        return call_coordinator(self.client, TRANSACTION, self.name, api, version, TransactionalId=self.name, **self.producer, **fields)

    def state(self):
        response = call_coordinator(self.client, TRANSACTION, self.name, 'DescribeTransactions', 0, TransactionalIds=[self.name])
        return response['TransactionStates'][0]['TransactionState']

    def end(self, commits, version=1):
        """Returns once the markers are written. Version 5 raises the producer's epoch (KIP-890)."""
        self.call('EndTxn', version, Committed=commits)
        wait_for(f'transaction {self.name} completes', lambda: self.state().startswith('Complete'))
