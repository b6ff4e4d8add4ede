"""Tests a three-broker cluster with third-party clients, Kafka's tools and Apache Kafka brokers."""
import concurrent.futures
import json
import os
import re
import subprocess
import time

import pytest

from tests.interop.mixed_cluster import (TRIMMED, Load, checkpoints, cluster_id_of, kafka_controller, kafka_errors, kafka_node, logs_of,
                                         stop_all, stop_and_check)
from tests.support.admin_requests import create
from tests.support.cluster import Broker, Cluster
from tests.support.downloads import INTEROP, go_command, node_command, python_command
from tests.support.java import java, java_client
from tests.support.programs import READ_LOG_FROM_KAFKA
from tests.support.software import CLUSTER_ID

pytestmark = pytest.mark.interop

# 'node' is left out: the retries of kafkajs 2.2.4 can lose messages when leadership moves, if a send() has several partitions.
# sarama 1.60.1 passes, but 1.45.2 sometimes reorders its retries and fails with OUT_OF_ORDER_SEQUENCE_NUMBER.
FAILOVER_CLIENTS = ['python', 'go', 'java']


def trim_metadata_log(servers):
    for i in range(10):
        assert create(servers.brokers[0], 'early%d' % i, 3, 2) == 0
    servers.until('metadata logs are trimmed', lambda: all('earlier records are covered by a snapshot' in b.log() for b in servers.brokers))


def replicas_of_quorum(output):
    """Parses the output of kafka-metadata-quorum describe --replication into a dict keyed by node id."""
    rows = {}
    for line in output.splitlines():
        fields = line.split()
        if len(fields) == 7 and fields[0].isdigit():
            rows[int(fields[0])] = dict(zip(('directory', 'end', 'lag', 'fetched', 'caught_up', 'status'), fields[1:]))
    return rows


def check_quorum(tools, where, servers, observers=()):
    """Checks that kafka-metadata-quorum lists every voter and observer with low lag and a recent fetch."""
    leader = servers.active_controller().node_id
    output = tools(r'LeaderId: +%d\b' % leader, 'MetadataQuorumCommand', *where, 'describe', '--status')
    for broker in servers.brokers:
        assert re.search(r'CurrentVoters:.*"id": *%d\b' % broker.node_id, output), output
    for observer in observers:
        assert re.search(r'CurrentObservers:.*"id": *%d\b' % observer, output), output
    assert int(re.search(r'MaxFollowerLag: +(-?\d+)', output).group(1)) in range(50), output
    output = tools('Leader', 'MetadataQuorumCommand', *where, 'describe', '--replication')
    rows = replicas_of_quorum(output)
    assert sorted(rows) == sorted([b.node_id for b in servers.brokers] + list(observers)), output
    directories = set()
    for node_id, row in rows.items():
        status = 'Leader' if node_id == leader else 'Observer' if node_id in observers else 'Follower'
        assert row['status'] == status, output
        assert int(row['end']) > 0 and int(row['lag']) in range(50), output
        for when in 'fetched', 'caught_up':
            assert abs(time.time() * 1000 - int(row[when])) < 10000, output
        directories.add(row['directory'])
    assert len(directories) == len(rows) and 'A' * 22 not in directories, output


def test_tools(tools):
    servers = Cluster(3, 'default.replication.factor=3', 'min.insync.replicas=2', 'num.partitions=2').start()
    bootstrap = ['--bootstrap-server', servers.bootstrap]
    tools.until('(?s)(id: [123] .*){3}', 'BrokerApiVersionsCommand', *bootstrap)
    # Every broker must forward admin requests, and every controller must serve DescribeQuorum.
    for broker in servers.brokers:
        at, topic = ['--bootstrap-server', broker.address], 'made-%d' % broker.node_id
        for i in range(3):  # Repeat, because the admin client chooses which broker receives the request.
            tools('Created topic', 'TopicCommand', *at, '--create', '--topic', '%s-%d' % (topic, i), '--partitions', '3',
                  '--replication-factor', '3')
        tools(r'PartitionCount: 3\s+ReplicationFactor: 3.*min.insync.replicas=2', 'TopicCommand', *at, '--describe', '--topic', topic + '-0')
        tools('Produce', 'BrokerApiVersionsCommand', *at)
        check_quorum(tools, at, servers)
        check_quorum(tools, ['--bootstrap-controller', broker.controller_address], servers)
        tools('', 'TopicCommand', *at, '--delete', '--topic', topic + '-[12]')
    names = tools('made-1-0', 'TopicCommand', *bootstrap, '--list').split()
    assert sorted(n for n in names if n.startswith('made')) == ['made-1-0', 'made-2-0', 'made-3-0'], names
    tools("Topic 'made-1-0' already exists", 'TopicCommand', *bootstrap, '--create', '--topic', 'made-1-0', code=1)
    tools("reserved for the metadata log", 'TopicCommand', *bootstrap, '--create', '--topic', '__cluster_metadata', code=1)
    tools('replication factor of 4 cannot be reached', 'TopicCommand', *bootstrap, '--create', '--topic', 'four', '--replication-factor', '4', code=1)

    # Kill a broker. Its partitions get new leaders and are under-replicated until it restarts.
    whole = tools.until('', 'TopicCommand', *bootstrap, '--describe', '--under-replicated-partitions').strip()
    assert whole == '', whole
    victim = servers.active_controller()
    victim.kill9()
    under = tools.until(r'(?s)(Topic: made.*){9}', 'TopicCommand', *bootstrap, '--describe', '--under-replicated-partitions')
    assert not re.search(r'Leader: (%d|none)\b' % victim.node_id, under), under
    assert tools('', 'TopicCommand', *bootstrap, '--describe', '--unavailable-partitions').strip() == ''
    victim.start()
    tools.until(r'^\s*$', 'TopicCommand', *bootstrap, '--describe', '--under-replicated-partitions')

    # Elect preferred leaders for one partition, from a JSON file, and for all partitions.
    elect = ['LeaderElectionCommand', *bootstrap, '--election-type', 'preferred']
    moved = {}
    for topic, partition, leader, preferred in re.findall(r'Topic: (\S+)\s+Partition: (\d+)\s+Leader: (\d+)\s+Replicas: (\d+)',
                                                          tools('made', 'TopicCommand', *bootstrap, '--describe')):
        if leader != preferred:
            moved[(topic, int(partition))] = int(preferred)
    assert len(moved) == 3 and set(moved.values()) == {victim.node_id}, moved
    (topic, partition), (in_file, its_partition), last = sorted(moved)
    tools('Successfully completed leader election', *elect, '--topic', topic, '--partition', str(partition))
    tools('Valid replica already elected', *elect, '--topic', topic, '--partition', str(partition))
    path = os.path.join(servers.root, 'elect.json')
    with open(path, 'w') as file:
        json.dump({'partitions': [{'topic': in_file, 'partition': its_partition}]}, file)
    tools('Successfully completed leader election', *elect, '--path-to-json-file', path)
    tools('Successfully completed leader election.*%s-%d' % last, *elect, '--all-topic-partitions')
    for topic, partition in sorted(moved):
        tools(r'Topic: %s\s+Partition: %d\s+Leader: %d\b' % (topic, partition, victim.node_id), 'TopicCommand', *bootstrap,
              '--describe', '--topic', topic)
    tools('does not exist|UNKNOWN_TOPIC', *elect, '--topic', 'nowhere', '--partition', '0', code=1)
    check_other_tool_options(servers, tools)
    stop_all(servers)


def check_other_tool_options(servers, tools):
    """Covers the remaining options of Kafka's tools."""
    at, controllers = ['--bootstrap-server', servers.bootstrap], ['--bootstrap-controller', servers.brokers[0].controller_address]
    topic = 'made-1-0'
    tools(r'^\s*$', 'TopicCommand', *at, '--create', '--topic', topic, '--if-not-exists')
    tools(r'^\s*$', 'TopicCommand', *at, '--delete', '--topic', 'nowhere', '--if-exists')
    tools(r'^\s*$', 'TopicCommand', *at, '--alter', '--topic', topic, '--partitions', '4', '--replica-assignment', '1:2:3,1:2:3,1:2:3,3:1:2')
    tools(r'Partition: 3\s+Leader: 3\s+Replicas: 3,1,2\s+Isr: 3,1,2\s+Elr:\s+LastKnownElr:\s*$', 'TopicCommand', *at, '--describe', '--topic', topic)
    for option in ('--under-min-isr-partitions', '--at-min-isr-partitions', '--unavailable-partitions'):
        tools(r'^\s*$', 'TopicCommand', *at, '--describe', option)
    tools('does not exist', 'TopicCommand', *at, '--describe', '--topic-id', 'AAAAAAAAAAAAAAAAAAAAAQ', code=1)
    tools(topic, 'TopicCommand', *at, '--list', '--exclude-internal')

    for where in at, controllers:
        tools('Cluster ID: ', 'ClusterTool', 'cluster-id', *where)
        tools(r'Feature: eligible.leader.replicas.version.*FinalizedVersionLevel: 1\b', 'FeatureCommand', *where, 'describe')
        tools('min.insync.replicas=2', 'ConfigCommand', *where, '--describe', '--entity-type', 'brokers', '--entity-name', '1', '--all')
        tools('No partition reassignments found', 'reassign.ReassignPartitionsCommand', *where, '--list')
    tools(r'(?s)(\d +127.0.0.1 .*unfenced +broker.*){3}', 'ClusterTool', 'list-endpoints', *at, '--include-fenced-brokers')
    tools(r'(?s)(\d +127.0.0.1 .*controller.*){3}', 'ClusterTool', 'list-endpoints', *controllers)
    tools('metadata.version=33', 'FeatureCommand', *at, 'version-mapping', '--release-version', '4.4-IV2')
    tools('requires:', 'FeatureCommand', *at, 'feature-dependencies', '--feature', 'eligible.leader.replicas.version=1')
    features = ['FeatureCommand', *at]
    tools('can be downgraded to 0', *features, 'downgrade', '--feature', 'eligible.leader.replicas.version=0', '--dry-run')
    tools('was disabled', *features, 'disable', '--feature', 'eligible.leader.replicas.version')
    tools('FinalizedVersionLevel: 0', *features, 'describe')
    tools('was upgraded to 1', *features, 'upgrade', '--feature', 'eligible.leader.replicas.version=1')

    # With eligible leader replicas enabled, min.insync.replicas cannot be set per broker (KIP-966).
    configs = ['ConfigCommand', *at, '--alter', '--entity-type', 'brokers']
    tools('min.insync.replicas cannot be changed for a single broker', *configs, '--entity-name', '1', '--add-config', 'min.insync.replicas=1', code=1)
    tools('cannot be removed', *configs, '--entity-default', '--delete-config', 'min.insync.replicas', code=1)
    tools('Completed updating', *configs, '--entity-default', '--add-config', 'min.insync.replicas=2')

    subprocess.run(['kcat', '-P', '-b', servers.bootstrap, '-t', topic, '-p', '3'], input=b'a\nb\n', check=True)
    offsets = ['GetOffsetShell', *at, '--topic-partitions', topic + ':3']
    for time_, offset in (('latest', 2), ('earliest', 0), ('max-timestamp', '[01]'), ('earliest-local', 0), ('0', 0), ('-1', 2)):
        tools(r'^%s:3:%s\s*$' % (topic, offset), *offsets, '--time', time_)
    tools(r'^(%s:\d:\d\s+){4}$' % topic, 'GetOffsetShell', *at, '--topic', topic, '--exclude-internal-topics')
    tools(r'"broker":1.*"partition":"%s-0"' % topic, 'LogDirsCommand', *at, '--describe', '--broker-list', '1', '--topic-list', topic)
    tools('do not exist', 'LogDirsCommand', *at, '--describe', '--broker-list', '9', code=1)
    unclean = ['LeaderElectionCommand', *at, '--election-type', 'unclean']
    tools(r'^\s*$', *unclean, '--all-topic-partitions')
    tools('Valid replica already elected', *unclean, '--topic', topic, '--partition', '3')


def failover_command(client):
    return {'java': lambda: java_client('FailoverClient', log_level='error'),
            'python': lambda: python_command(INTEROP / 'python/failover_client.py'),
            'go': lambda: go_command('failover_client'),
            'node': lambda: node_command('failover_client.js')}[client]()


@pytest.mark.long
def test_failover(tools, cleanup):
    clients = {client: failover_command(client) for client in FAILOVER_CLIENTS}
    count, per_second = 5000, 500
    servers = Cluster(3, 'default.replication.factor=3', 'min.insync.replicas=2', 'offsets.topic.replication.factor=3',
                      'offsets.topic.num.partitions=3', 'group.initial.rebalance.delay.ms=200').start()
    for client in clients:
        tools('Created topic', 'TopicCommand', '--bootstrap-server', servers.bootstrap, '--create', '--topic', client,
              '--partitions', '3')
    running = []
    for client, command in clients.items():
        process = cleanup.enter_context(subprocess.Popen([*command, servers.bootstrap, client, 'group-' + client, str(count), str(per_second)],
                                                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        cleanup.callback(process.kill)
        running.append((client, process))

    time.sleep(3)
    victim = servers.active_controller()
    victim.kill9()
    time.sleep(3)
    victim.start()
    for client, process in running:
        output = process.communicate(timeout=120)[0]
        print(client, output.splitlines()[-1] if output else '')
        assert process.returncode == 0, '%s: %s\n%s' % (client, output, servers.logs())
    for client in clients:
        servers.wait_in_sync(client, 3)
        for partition in range(3):
            read = servers.kcat('-C', '-t', client, '-p', str(partition), '-o', 'beginning', '-e', '-q').split()
            assert read == [b'%d' % n for n in range(partition, count, 3)], '%s-%d: %d records' % (client, partition, len(read))
        output = tools('GROUP', 'consumer.group.ConsumerGroupCommand', '--bootstrap-server', servers.bootstrap, '--describe', '--group',
                     'group-' + client)
        ends = re.findall(r'^group-%s +%s +\d +(\d+) +(\d+) +0 ' % (client, client), output, re.M)
        assert len(ends) == 3 and sum(int(committed) for committed, _ in ends) == count, output
    stop_all(servers)


def first_segment(data, topic, partition):
    return os.path.join(data, '%s-%d' % (topic, partition), '%020d.log' % 0)


def kafka_segment(node, topic, partition):
    """Returns the path of the partition's first segment, in whichever log directory has it."""
    return next(filter(os.path.exists, (first_segment(data, topic, partition) for data in (node.data, *node.more_dirs))))


def check_same(paths):
    assert len({open(path, 'rb').read() for path in paths}) == 1, 'segments differ: ' + ' '.join(paths)


def group_in(partition, partitions):
    """Returns a group id that Java's String.hashCode maps to the given __consumer_offsets partition."""
    number = 0
    while True:
        name, value = 'group-%d' % number, 0
        for char in name:
            value = (31 * value + ord(char)) & 0xffffffff
        if (value & 0x7fffffff) % partitions == partition:
            return name
        number += 1


def check_groups(tools, bootstrap, topic, count, coordinator):
    """Consumes and commits with one group per __consumer_offsets partition. The broker `coordinator` must be the
    coordinator of at least one of these groups.
    """
    at = ['--bootstrap-server', bootstrap]
    members = [(group_in(partition, 4), partition) for partition in range(4)]
    running = [subprocess.Popen(['kcat', '-b', bootstrap, '-X', 'auto.offset.reset=earliest', '-q', '-c', str(count), '-G', group, topic],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for group, _ in members]
    with concurrent.futures.ThreadPoolExecutor(len(running)) as pool:
        for process, (read, output) in zip(running, pool.map(lambda process: process.communicate(timeout=60), running)):
            assert process.returncode == 0 and sorted(int(n) for n in read.split()) == list(range(count)), output
    output = tools('', 'TopicCommand', *at, '--describe', '--topic', '__consumer_offsets')
    leaders = dict(re.findall(r'Partition: (\d+)\s+Leader: (\d+)', output))
    assert coordinator in leaders.values(), output
    for group, partition in members:
        output = tools('', 'consumer.group.ConsumerGroupCommand', *at, '--describe', '--group', group)
        committed = re.findall(r'^%s +%s +\d +(\d+) +\d+ +0 ' % (group, topic), output, re.M)
        assert sum(int(n) for n in committed) == count, 'group of broker %s: %s' % (leaders[str(partition)], output)


def test_kafka_joins_barnabas(tools):
    servers = Cluster(3, 'default.replication.factor=3', 'min.insync.replicas=2', 'offsets.topic.replication.factor=3',
                      'offsets.topic.num.partitions=4', 'group.initial.rebalance.delay.ms=200', *TRIMMED).start()
    trim_metadata_log(servers)
    apache = kafka_node(4, 'broker', 'min.insync.replicas=2', 'controller.quorum.voters=' + servers.voters, 'offsets.topic.replication.factor=3')
    apache.cluster_id = cluster_id_of(servers.brokers[0])
    apache.start()
    at = ['--bootstrap-server', servers.bootstrap]
    tools.until(r'id: 4 ', 'BrokerApiVersionsCommand', *at)
    check_quorum(tools, at, servers, observers=[4])
    fetched = [name for name in checkpoints(apache.data) if not name.startswith('0' * 20)]
    assert fetched and fetched[0][:20] + '.log' in os.listdir(os.path.join(apache.data, '__cluster_metadata-0')), fetched
    read = subprocess.run(java(log_level='off') + ['org.apache.kafka.tools.DumpLogSegments', '--cluster-metadata-decoder', '--files', os.path.join(
        servers.brokers[0].data, '__cluster_metadata-0', checkpoints(servers.brokers[0].data)[-1])], capture_output=True, text=True)
    for word in ('SnapshotHeader', 'FEATURE_LEVEL_RECORD', 'REGISTER_BROKER_RECORD', 'REGISTER_CONTROLLER_RECORD', 'TOPIC_RECORD',
                 'PARTITION_RECORD', 'SnapshotFooter'):
        assert word in read.stdout, read.stdout[-2000:] + read.stderr[-2000:]
    # The Kafka broker follows one partition and leads the other. It forwards CreateTopics in an Envelope.
    tools('Created topic', 'TopicCommand', '--bootstrap-server', apache.address, '--create', '--topic', 'mixed', '--replica-assignment',
          '1:4:2,4:2:3')
    isr = r'(?s)Partition: 0\s+Leader: %s\s.*Isr: (1,4,2|1,2,4|2,1,4|2,4,1|4,1,2|4,2,1)\s.*Partition: 1\s+Leader: %s\s.*Isr: (4,2,3|4,3,2|2,3,4|2,4,3|3,2,4|3,4,2)\s'
    describe = ['TopicCommand', *at, '--describe', '--topic', 'mixed']
    tools.until(isr % (1, 4), *describe)
    load = Load(servers.bootstrap, 'mixed')
    time.sleep(1)
    apache.kill9()
    tools.until(r'(?s)Partition: 1\s+Leader: [23]\s.*Isr: (2,3|3,2)\s', *describe)
    apache.start()
    tools.until(isr % (1, '[23]'), *describe)
    tools('mixed-1', 'LeaderElectionCommand', *at, '--election-type', 'preferred', '--topic', 'mixed', '--partition', '1')
    tools.until(isr % (1, 4), *describe)
    servers.broker(1).kill9()
    tools.until(r'Partition: 0\s+Leader: [24]\s', *describe)
    servers.broker(1).start()
    tools.until(isr % ('[24]', '[234]'), *describe)
    count = load.end()
    for partition, replicas in enumerate(([1, 4, 2], [4, 2, 3])):
        check_same([kafka_segment(apache, 'mixed', partition) if n == 4 else first_segment(servers.broker(n).data, 'mixed', partition)
                    for n in replicas])
    check_groups(tools, servers.bootstrap, 'mixed', count, '4')
    assert not kafka_errors(apache), kafka_errors(apache)[:10]
    assert any('broker 4 assigned log directories to' in output for broker in servers.brokers for output in logs_of(broker))
    assert apache.stop() in (0, 143), apache.log()[-3000:]
    check_log_import(apache, 'mixed', (0, 1), count)
    stop_all(servers)


def check_log_import(apache, topic, partitions, count):
    """Checks that Barnabas opens Kafka's cleanly closed logs without recovery and finds every record."""
    found = 0
    for partition in partitions:
        data = os.path.dirname(os.path.dirname(kafka_segment(apache, topic, partition)))
        output = subprocess.run([READ_LOG_FROM_KAFKA, data, topic, str(partition)], capture_output=True, text=True)
        assert output.returncode == 0, output.stderr
        start, end, records, recovered, cut = [int(word) for word in output.stdout.split()]
        assert (start, end, recovered, cut) == (0, records, 0, 0), output.stdout
        found += records
    assert found == count, '%d records of %d' % (found, count)


def check_new_topics(apache, ours, prefix):
    """Creates topics of which each broker leads one partition, and checks that an acks=all write reaches the other."""
    for topic in ('%s-%d' % (prefix, i) for i in range(8)):
        time.sleep(0.7)  # Idle followers return to long polls.
        assert create(ours, topic, 2, 2) == 0
        end = time.monotonic() + 60
        while 'Created log for partition %s-' % topic not in apache.log():  # kcat fails on outdated metadata.
            assert time.monotonic() < end, 'Apache Kafka did not create ' + topic
            time.sleep(0.05)
        for partition in range(2):
            subprocess.run(['kcat', '-b', ours.address, '-P', '-t', topic, '-p', str(partition)], input=b'x', timeout=25, check=True)
            check_same([kafka_segment(apache, topic, partition), first_segment(ours.data, topic, partition)])


def test_barnabas_joins_kafka(tools):
    """Adds a Barnabas broker to a cluster with an Apache Kafka controller."""
    apache = kafka_controller('broker,controller', 'offsets.topic.replication.factor=2', 'broker.session.timeout.ms=4000').start()
    controller = apache.controller_address
    ours = Broker('node.id=2', 'process.roles=broker', 'controller.listener.names=CONTROLLER', 'cluster.id=' + CLUSTER_ID,
                  'controller.quorum.voters=1@' + controller, 'group.initial.rebalance.delay.ms=200', 'offsets.topic.num.partitions=4',
                  'offsets.topic.replication.factor=2').start()
    at = ['--bootstrap-server', ours.address]
    tools('Created topic', 'TopicCommand', *at, '--create', '--topic', 'mixed', '--replica-assignment', '1:2,2:1')
    isr = r'(?s)Partition: 0\s+Leader: %s\s.*Isr: (1,2|2,1)\s.*Partition: 1\s+Leader: %s\s.*Isr: (1,2|2,1)\s'
    describe = ['TopicCommand', '--bootstrap-server', apache.address, '--describe', '--topic', 'mixed']
    tools.until(isr % (1, 2), *describe)
    rows = replicas_of_quorum(tools('Leader', 'MetadataQuorumCommand', *at, 'describe', '--replication'))
    assert rows[2]['status'] == 'Observer' and int(rows[2]['lag']) in range(50), rows
    check_new_topics(apache, ours, 'idle')
    assert 'Possible duplicate request' in apache.log(), 'the follower has superseded no delayed fetch'
    load = Load(apache.address + ',' + ours.address, 'mixed')
    check_new_topics(apache, ours, 'busy')
    assert ours.stop() == 0
    tools.until(r'(?s)Partition: 0\s+Leader: 1\s.*Isr: 1\s.*Partition: 1\s+Leader: 1\s.*Isr: 1\s', *describe)
    ours.start()
    tools.until(isr % (1, 1), *describe)
    tools('mixed-1', 'LeaderElectionCommand', *at, '--election-type', 'preferred', '--all-topic-partitions')
    tools.until(isr % (1, 2), *describe)
    ours.kill9()
    ours.start()
    tools.until(isr % (1, '[12]'), *describe)
    count = load.end()
    for partition in range(2):
        check_same([kafka_segment(apache, 'mixed', partition), first_segment(ours.data, 'mixed', partition)])
    check_groups(tools, ours.address, 'mixed', count, '2')
    assert not kafka_errors(apache), kafka_errors(apache)[:10]
    # Registration is rejected until the killed broker's session expires, which may precede a slow restart. The retries must back off.
    assert ours.log().count('DUPLICATE_BROKER_REGISTRATION') < 30, ours.log()
    stop_and_check(ours)
    assert apache.stop() in (0, 143), apache.log()[-3000:]
