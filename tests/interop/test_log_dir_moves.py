"""Moves a replica between log directories with kafka-reassign-partitions, and passes unfinished moves from Barnabas to
Apache Kafka and back on the same files. Both brokers must also respond alike to moves and to cordoned.log.dirs.
"""
import glob
import json
import os
import types

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.kafka_client import Conn
from tests.support.software import CLUSTER_ID, KAFKA, THIS_BUILD

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

THROTTLE, CORDONED = 'replica.alter.log.dirs.io.max.bytes.per.second', 'cordoned.log.dirs'
RECORDS = b''.join(b'%0999d\n' % number for number in range(12000))
SET, DELETE, APPEND, SUBTRACT = range(4)


class Node:
    """One node with two log directories, which runs either broker."""

    def __init__(self):
        self.servers = Cluster(1, 'log.segment.bytes=1048576', 'cluster.id=' + CLUSTER_ID)
        self.process = self.servers.broker(1)
        self.dirs = [self.process.data, self.process.data + '2']
        self.process.more_dirs = self.dirs[1:]
        self.process.start()

    def restart_as(self, software):
        self.process.stop()
        self.process.software = software
        self.process.start()

    def call(self, api, version, port=None, **body):
        with Conn('127.0.0.1:%d' % (port or self.process.port)) as conn:
            return conn.call(api, version, **body)

    def configure(self, key, value, operation=SET, broker='1', port=None):
        resource = dict(ResourceType=4, ResourceName=broker, Configs=[dict(Name=key, ConfigOperation=operation, Value=value)])
        return self.call('IncrementalAlterConfigs', 1, port, Resources=[resource])['Responses'][0]['ErrorCode']

    def throttle(self, rate):
        assert self.configure(THROTTLE, str(rate)) == 0
        resource = dict(ResourceType=4, ResourceName='1', ConfigurationKeys=[THROTTLE])
        wait_for('the throttle', lambda: str(rate) in [config['Value'] for config in self.call(
            'DescribeConfigs', 1, Resources=[resource])['Results'][0]['Configs']])

    def move(self, index, topic='moved'):
        response = self.call('AlterReplicaLogDirs', 2, Dirs=[dict(Path=self.dirs[index], Topics=[dict(Name=topic, Partitions=[0])])])
        return response['Results'][0]['Partitions'][0]['ErrorCode']

    def describe(self, topic='moved'):
        """Returns the cordon flag and the replica's entry, or None, for each directory."""
        results = sorted(self.call('DescribeLogDirs', 5, Topics=[dict(Topic=topic, Partitions=[0])])['Results'], key=lambda result: result['LogDir'])
        return [types.SimpleNamespace(cordoned=result['IsCordoned'], replica=next(
            (partition for entry in result['Topics'] for partition in entry['Partitions']), None)) for result in results]

    def await_in(self, index):
        wait_for('the replica is only in directory %d' % index, lambda: not self.describe()[1 - index].replica and
                 not glob.glob(self.process.root + '/*/*-future') and os.path.isdir(self.dirs[index] + '/moved-0'))
        assert self.servers.kcat('-C', '-t', 'moved', '-e', '-q') == RECORDS

    def create(self, topic):
        return self.call('CreateTopics', 7, Topics=[dict(Name=topic, NumPartitions=1, ReplicationFactor=1)])['Topics'][0]['ErrorCode']


def observe_cordons(node, name):
    """Returns the broker's responses to changes of cordoned.log.dirs. The replica must be in the first directory."""
    first, second = node.dirs
    controller = node.process.controller_port

    def await_flags(*flags):
        wait_for('the cordons %s' % (flags,), lambda: tuple(entry.cordoned for entry in node.describe()) == flags)

    def await_placement(error):
        topic = dict(Name='unplaced', NumPartitions=1, ReplicationFactor=1)
        wait_for('CreateTopics error %d' % error, lambda: node.call('CreateTopics', 7, Topics=[topic], ValidateOnly=True)['Topics'][0]['ErrorCode'] == error)

    seen = {value: node.configure(CORDONED, value) for value in ('/missing', '*,' + first, first + ',')}
    seen['cluster-wide'] = node.configure(CORDONED, first, broker='')
    seen['other broker'] = node.configure(CORDONED, first, broker='2')
    seen['set at the controller'] = node.configure(CORDONED, second, port=controller)
    seen['set'] = node.configure(CORDONED, second)
    await_flags(False, True)
    seen['moves'] = node.move(1), node.move(1, 'unknown'), node.move(0)
    seen['create'] = node.create(name)
    wait_for('the new replica in the uncordoned directory', lambda: node.describe(name)[0].replica)
    seen['append'] = node.configure(CORDONED, first, APPEND)
    await_flags(True, True)
    await_placement(38)  # INVALID_REPLICATION_FACTOR
    seen['assign by hand'] = node.call('CreateTopics', 7, Topics=[dict(
        Name=name + '2', NumPartitions=-1, ReplicationFactor=-1, Assignments=[dict(PartitionIndex=0, BrokerIds=[1])])])['Topics'][0]['ErrorCode']
    kept = node.call('AlterPartitionReassignments', 0, Topics=[dict(Name=name, Partitions=[dict(PartitionIndex=0, Replicas=[1])])])
    assert kept['Responses'][0]['Partitions'][0]['ErrorCode'] == (0 if name == 'ours' else 39), kept  # An intended difference.
    seen['stay in a cordoned directory'] = node.move(0)
    seen['subtract at the controller'] = node.configure(CORDONED, second, SUBTRACT, port=controller)
    await_flags(True, False)
    seen['all'] = node.configure(CORDONED, '*')
    await_flags(True, True)
    seen['delete'] = node.configure(CORDONED, None, DELETE)
    await_flags(False, False)
    await_placement(0)
    return seen


def leave_move_unfinished(node, index):
    """Starts a move, and all but stops it after more than a segment."""
    node.throttle(2000000)
    assert node.move(index) == 0
    wait_for('a partial copy', lambda: node.describe()[index].replica['PartitionSize'] > 1500000)
    node.throttle(1000)
    future = node.describe()[index].replica
    assert future['IsFutureKey'] and 0 < future['OffsetLag'] < 11000, future


def finish_move(node, index):
    wait_for('the future replica', lambda: (node.describe()[index].replica or {}).get('IsFutureKey'))
    node.throttle(10 ** 9)
    node.await_in(index)


def check_tool(node, tools):
    path = os.path.join(node.process.root, 'plan.json')
    with open(path, 'w') as file:
        json.dump({'version': 1, 'partitions': [{'topic': 'moved', 'partition': 0, 'replicas': [1], 'log_dirs': [node.dirs[1]]}]}, file)
    reassign = ['reassign.ReassignPartitionsCommand', '--bootstrap-server', node.servers.bootstrap, '--reassignment-json-file', path]
    tools('Successfully started moving log directory', *reassign, '--execute', '--replica-alter-log-dirs-throttle', '1000')
    tools('replica moved-0-1 is still in progress', *reassign, '--verify')
    tools('', *reassign, '--cancel')
    node.await_in(0)
    tools('Successfully started moving log directory', *reassign, '--execute')
    tools.until('replica moved-0-1 completed successfully', *reassign, '--verify')
    node.await_in(1)


def test_each_broker_finishes_the_moves_of_the_other(tools):
    node = Node()
    assert node.create('moved') == 0
    node.servers.kcat('-P', '-t', 'moved', '-X', 'batch.num.messages=100', '-X', 'enable.idempotence=true', data=RECORDS)
    assert node.move(0) == 0
    node.await_in(0)
    ours = observe_cordons(node, 'ours')
    check_tool(node, tools)
    leave_move_unfinished(node, 0)
    node.restart_as(KAFKA)
    finish_move(node, 0)
    theirs = observe_cordons(node, 'theirs')
    leave_move_unfinished(node, 1)
    node.restart_as(THIS_BUILD)
    finish_move(node, 1)
    assert ours == theirs, {key: (theirs[key], ours[key]) for key in ours if ours[key] != theirs[key]}
    assert node.process.stop() == 0
    node.servers.close()
