"""Runs each client and Kafka's tools against one broker. The last tests stop it, and check the files that all of them wrote."""
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.interop.mixed_cluster import stop_and_check
from tests.support.cluster import Broker
from tests.support.downloads import INTEROP, go_command, node_command, python_command
from tests.support.java import java, java_client
from tests.support.programs import BARNABASD, SEQUENCE_PRODUCER, WRITE_LOG_FOR_KAFKA

pytestmark = [pytest.mark.interop, pytest.mark.needs('kcat')]

# Each program takes the broker's address, and exits with 0 if its checks pass.
CLIENTS = {'confluent-kafka-python': lambda: python_command(INTEROP / 'python/check_confluent_kafka.py'),
           'kafka-python': lambda: python_command(INTEROP / 'python/check_kafka_python.py'),
           'kafkajs': lambda: node_command('client.js'),
           'franz-go': lambda: go_command('interop'),
           'sarama': lambda: go_command('sarama'),
           'java': lambda: java_client('Interop')}
NUMBERS = [b'%d\n' % number for number in range(1, 5001)]


@pytest.fixture(scope='module')
def broker():
    node = Broker('log.retention.check.interval.ms=1000', 'group.initial.rebalance.delay.ms=200').start()
    yield node
    stop_and_check(node)


@pytest.fixture(scope='module')
def kcat_group(broker):
    """Fills the topic interop-kcat, and returns what the group group-kcat has read from it."""
    broker.kcat('-P', '-t', 'interop-kcat', '-X', 'enable.idempotence=true', '-z', 'lz4', data=b''.join(NUMBERS))
    return broker.kcat('-X', 'auto.offset.reset=earliest', '-c', '5000', '-G', 'group-kcat', 'interop-kcat')


@pytest.fixture(scope='module')
def kcat_transactions(broker):
    """Returns a topic with two transactions. kcat commits at the end of its input."""
    for records in b'1\n2\n', b'3\n':
        broker.kcat('-P', '-t', 'transactions-kcat', '-m', '30', '-X', 'transactional.id=kcat', data=records)
    return 'transactions-kcat'


def test_kcat(broker, kcat_group):
    for received in broker.kcat('-C', '-t', 'interop-kcat', '-e', '-q', '-o', 'beginning'), kcat_group:
        assert sorted(received.splitlines(keepends=True), key=int) == NUMBERS


def test_kcat_transactions(broker, kcat_transactions):
    assert broker.kcat('-C', '-t', kcat_transactions, '-c', '3', '-f', '%o:%s ') == b'0:1 1:2 3:3 '  # Offset 2 is a commit marker.


def test_librdkafka(broker):
    subprocess.run([SEQUENCE_PRODUCER, broker.address, 'interop-librdkafka', '20000', '0'], stdout=subprocess.DEVNULL, check=True)
    assert broker.kcat('-C', '-t', 'interop-librdkafka', '-e', '-q', '-o', 'beginning') == b''.join(b'%d\n' % n for n in range(20000))


@pytest.mark.parametrize('client', CLIENTS)
def test_client(broker, client):
    subprocess.run([*CLIENTS[client](), broker.address], check=True, timeout=300)


@pytest.mark.usefixtures('kcat_group')
def test_tools(broker, tools):
    def tool(expected, name, arguments, code=0):
        return tools('(?m)' + expected, name, '--bootstrap-server', broker.address, *arguments.split(), code=code)

    topic, groups = 'interop-tools', 'consumer.group.ConsumerGroupCommand'
    entity = '--entity-type topics --entity-name ' + topic
    tool('Created topic', 'TopicCommand', f'--create --topic {topic} --partitions 3 --config retention.ms=1000000')
    tool('', 'TopicCommand', f'--alter --topic {topic} --partitions 4')
    tool('PartitionCount: 4.*retention.ms=1000000', 'TopicCommand', f'--describe --topic {topic}')
    tool('Completed updating', 'ConfigCommand', f'{entity} --alter --add-config flush.messages=1000')
    tool('flush.messages=1000', 'ConfigCommand', f'{entity} --describe')
    tool('Invalid value abc for configuration flush.ms: the value is not a number', 'ConfigCommand', f'{entity} --alter --add-config flush.ms=abc', code=1)
    tool(f'^{topic}:3:0', 'GetOffsetShell', f'--topic {topic}')
    tool('LeaderId: +1', 'MetadataQuorumCommand', 'describe --status')
    tool('Leader', 'MetadataQuorumCommand', 'describe --replication')
    tool(r'Produce\(0\): 0 to 13 \[usable: 13\]', 'BrokerApiVersionsCommand', '')
    tool('metadata.version.*FinalizedVersionLevel: 4.4-IV2', 'FeatureCommand', 'describe')
    tool(f'"partition":"{topic}-3"', 'LogDirsCommand', '--describe')
    tool('group-kcat +interop-kcat +0 +5000 +5000 +0', groups, '--describe --group group-kcat')
    tool('interop-kcat +0 +0', groups, '--reset-offsets --group group-kcat --topic interop-kcat --to-earliest --execute')
    tool('', 'TopicCommand', f'--delete --topic {topic}')
    assert topic not in tool('^interop-kcat', 'TopicCommand', '--list')


@pytest.fixture(scope='module')
def logs(broker, kcat_group, kcat_transactions):
    """Stops the broker. Returns a folder with its directory `data`, and two logs from write_log_for_kafka in `written`."""
    stop_and_check(broker)
    for name, options in ('plain', []), ('compacted', ['compacted']):
        folder = Path(broker.root, 'written', name)
        folder.mkdir(parents=True)
        subprocess.run([WRITE_LOG_FOR_KAFKA, folder, *options], check=True)
    return Path(broker.root)


def find_files(folder, *patterns):
    paths = []
    for pattern in patterns:
        matching = sorted(map(str, folder.glob(pattern)))
        assert matching, 'no file matches ' + pattern
        paths += matching
    return paths


def kafka_dump(options, files, stderr=subprocess.STDOUT):
    command = java('-Dfile.encoding=UTF-8', '-Dstdout.encoding=UTF-8', 'org.apache.kafka.tools.DumpLogSegments', *options,
                   '--files', ','.join(files), log_level='off')
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=stderr)
    assert done.returncode == 0, done.stdout[-2000:]
    return done.stdout


def matching_lines(pattern, output):
    return list(filter(re.compile(pattern).search, output.splitlines()))


def test_kafka_validates_the_partitions(logs):
    files = find_files(logs, *('data/interop-*/*.' + suffix for suffix in ('log', 'index', 'timeindex', 'snapshot')),
                       'data/__consumer_offsets-*/*.log', 'written/*/topic-3/0*')
    output = kafka_dump(['--deep-iteration', '--index-sanity-check'], filter(os.path.getsize, files))
    assert not matching_lines(b'isvalid: false|[Mm]ismatch|corrupt|Found (timestamp|invalid)|Exception|Error', output)
    assert b'isvalid: true' in output


def test_kafka_decodes_the_metadata_log(logs):
    output = kafka_dump(['--cluster-metadata-decoder'], find_files(logs, 'data/__cluster_metadata-0/*.log'))
    assert not matching_lines(b'isvalid: false|Exception|Error|UNKNOWN', output)
    for record in b'LeaderChange', b'FEATURE_LEVEL_RECORD', b'REGISTER_BROKER_RECORD', b'TOPIC_RECORD', b'PARTITION_RECORD':
        assert record in output


DUMPED_FILES = {
    'print-data-log': ['written/*/topic-3/0*.' + suffix for suffix in ('log', 'index', 'timeindex', 'txnindex', 'snapshot')],
    'cluster-metadata-decoder': ['data/__cluster_metadata-0/*.log'],
    'offsets-decoder': ['data/__consumer_offsets-*/*.log'],
    'transaction-log-decoder': ['data/__transaction_state-*/*.log']}


@pytest.mark.parametrize('option', DUMPED_FILES)
def test_dump_log_prints_the_same(logs, option):
    files = find_files(logs, *DUMPED_FILES[option])
    theirs = kafka_dump(['--' + option], files, stderr=None)
    ours = subprocess.check_output([BARNABASD, 'dump-log', '--' + option, '--files', ','.join(files)])
    ours = re.sub(rb',"(knownDeletionOffset|nonce|birthMs)":-?\d+', b'', ours)  # Kafka cannot decode these private tagged fields.
    ours = re.sub(rb'key: {"type":"20000".*', b'', ours)  # Nor can it decode a group's subscription.
    theirs = re.sub(rb'key: Unknown record type 20000 .*', b'', theirs)
    for our_line, their_line in zip(ours.split(b'\n'), theirs.split(b'\n'), strict=True):
        assert our_line == their_line


def test_verify(logs):
    subprocess.run([BARNABASD, 'verify', logs / 'data'], check=True)
