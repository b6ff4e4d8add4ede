"""Runs Barnabas, then Kafka, and then Barnabas again on one data directory. Each must load the share-group state that the other
wrote, after snapshots and pruning, and both programs must dump __share_group_state alike.
"""
import glob
import subprocess
import time
import types

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.java import java
from tests.support.programs import BARNABASD
from tests.support.protocol_codec import load_apis
from tests.support.software import KAFKA, THIS_BUILD

from .broker_fixtures import TIMEOUT_MS, Connection

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

GROUP = 'a:gr\u00fcppe'
PARTITIONS = 4
WRITES = 7
SETTINGS = ['share.coordinator.%s' % setting for setting in (
    'state.topic.num.partitions=3', 'state.topic.replication.factor=1', 'state.topic.min.isr=1', 'state.topic.prune.interval.ms=200',
    'snapshot.update.records.per.snapshot=2')]


class Client:
    def __init__(self, apis, process):
        self.connection = Connection(types.SimpleNamespace(apis=apis, process=process))
        self.send('CreateTopics', 7, Topics=[dict(Name='t', NumPartitions=PARTITIONS, ReplicationFactor=1)], TimeoutMs=TIMEOUT_MS)
        self.topic_id = wait_for('the topic', self.find_topic)
        self.send('FindCoordinator', 6, KeyType=2, CoordinatorKeys=['g:AAAAAAAAAAAAAAAAAAAAAQ:0'])

    def send(self, api, version, **body):
        self.connection.send(api, version, body)
        return self.connection.receive()

    def find_topic(self):
        topic = self.send('Metadata', 12, Topics=[dict(Name='t')], AllowAutoTopicCreation=False)['Topics'][0]
        return topic['ErrorCode'] == 0 and topic['TopicId']

    def call(self, api, version, **fields):
        """Sends the fields for every partition, until the coordinator has loaded them all. Returns the results."""
        def attempt():
            topic = dict(TopicId=self.topic_id, Partitions=[dict(fields, Partition=i) for i in range(PARTITIONS)])
            results = self.send(api, version, GroupId=GROUP, Topics=[topic])['Results'][0]['Partitions']
            return all(result['ErrorCode'] == 0 for result in results) and results
        return wait_for(api, attempt)

    def acknowledge(self, turn):
        """Checks the writes of the earlier turns, and adds more. Every second offset is acknowledged, and the first is passed."""
        expected = [dict(FirstOffset=2 * i, LastOffset=2 * i, DeliveryState=2, DeliveryCount=1) for i in range(WRITES * (turn + 1))]
        for result in self.call('ReadShareGroupState', 0, LeaderEpoch=turn):
            assert (result['StateEpoch'], result['StartOffset'], result['StateBatches']) == (3, 1, expected[1:WRITES * turn]), result
        for result in self.call('ReadShareGroupStateSummary', 1):
            assert (result['LeaderEpoch'], result['DeliveryCompleteCount']) == (turn, turn), result
        for batch in expected[WRITES * turn:]:
            self.call('WriteShareGroupState', 1, StateEpoch=3, LeaderEpoch=turn, StartOffset=1, DeliveryCompleteCount=turn + 1,
                      StateBatches=[batch])
        time.sleep(0.5)  # The test is stronger if the log gets pruned, but it does not depend on that.


def test_brokers_take_turns():
    node, = Cluster(1, *SETTINGS).brokers
    for turn, software in enumerate([THIS_BUILD, KAFKA, THIS_BUILD]):
        node.software = software
        client = Client(load_apis(), node.start())
        if turn == 0:
            client.call('InitializeShareGroupState', 0, StateEpoch=3, StartOffset=1)
        client.acknowledge(turn)
        node.stop()
    options = ['--share-group-state-decoder', '--files', ','.join(sorted(glob.glob(node.data + '/__share_group_state-*/*.log')))]
    theirs, ours = (subprocess.run(command + options, check=True, capture_output=True).stdout for command in (
        java('-Dfile.encoding=UTF-8', '-Dstdout.encoding=UTF-8', 'org.apache.kafka.tools.DumpLogSegments'),
        [BARNABASD, 'dump-log']))
    for expected, actual in zip(theirs.splitlines(), ours.splitlines(), strict=True):
        assert expected == actual, 'Kafka dumps\n%s\nbut barnabasd dumps\n%s' % (expected, actual)
