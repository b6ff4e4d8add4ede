"""Runs Barnabas, then Kafka, and then Barnabas again on one data directory. Each must load the share-group state that the other
wrote, after snapshots and pruning, and both programs must dump __share_group_state alike.
"""
import argparse
import glob
import subprocess
import sys
import time
import types

from tests.support.protocol_codec import load_apis

from .__main__ import add_common_arguments
from .broker_fixtures import CLUSTER_ID, TIMEOUT_MS, Connection, apache_kafka_fixture, cluster_fixture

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
        self.topic_id = cluster_fixture.wait_for('the topic', self.find_topic)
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
        return cluster_fixture.wait_for(api, attempt)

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


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    add_common_arguments(parser)
    arguments = parser.parse_args()
    apache_kafka_fixture.JARS, cluster_fixture.BARNABASD = arguments.jars, arguments.barnabasd
    apis = load_apis(arguments.jars)
    barnabas = cluster_fixture.Cluster(1, *SETTINGS, 'cluster.id=' + CLUSTER_ID).brokers[0]
    kafka = apache_kafka_fixture.ApacheBroker(*(one for one in barnabas.settings if not one.startswith('cluster.id')), data_dir=barnabas.data)
    kafka.port, kafka.starts = barnabas.port, 1  # The directory is already formatted.
    for turn, process in enumerate([barnabas, kafka, barnabas]):
        client = Client(apis, process.start())
        if turn == 0:
            client.call('InitializeShareGroupState', 0, StateEpoch=3, StartOffset=1)
        client.acknowledge(turn)
        process.stop()
    options = ['--share-group-state-decoder', '--files', ','.join(sorted(glob.glob(barnabas.data + '/__share_group_state-*/*.log')))]
    theirs, ours = (subprocess.run(command + options, check=True, capture_output=True).stdout for command in (
        apache_kafka_fixture.java('-Dfile.encoding=UTF-8', '-Dstdout.encoding=UTF-8', 'org.apache.kafka.tools.DumpLogSegments'),
        [arguments.barnabasd, 'dump-log']))
    for expected, actual in zip(theirs.splitlines(), ours.splitlines(), strict=True):
        assert expected == actual, 'Kafka dumps\n%s\nbut barnabasd dumps\n%s' % (expected, actual)
    print('both brokers load the state, and dump its %d records alike' % ours.count(b'payload: '))
    return 0


if __name__ == '__main__':
    sys.exit(main())
