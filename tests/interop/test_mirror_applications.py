"""Applications with state move from Apache Kafka to Barnabas by `barnabas mirror promote`, and their output stays exact.

Each application emits the running sums of the numbers in the topic `input`, by last digit. That topic has aborted transactions too.
The application stops while input arrives, so a part of its work is left for the destination. After `mirror failover`, it may repeat work instead.
"""
import collections
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.interop.mirror_fixture import (DELETE, DESTINATION_RIGHTS, SOURCE_RIGHTS, TOPIC, Mirror, Process, Producer, group_offsets, log_starts,
                                          new_node, set_configs, stable_ends, start_secured, stored_records)
from tests.interop.mixed_cluster import call, stop_and_check
from tests.interop.test_exactly_once import PARTITIONS, SETTINGS, check_running_sums, flink_command
from tests.support.cluster import read, wait_for
from tests.support.coordinator_calls import connect
from tests.support.java import java_client
from tests.support.programs import BARNABAS
from tests.support.share_consumer import ShareConsumer
from tests.support.software import KAFKA, THIS_BUILD

pytestmark = pytest.mark.interop

GROUP_CONFIG = 32
SHORT_SESSIONS = [setting for setting in SETTINGS if setting.startswith('group.')]


class Input:
    """Writes consecutive numbers to the cluster that the last call of connect() named."""

    def __init__(self):
        self.count = 0

    def connect(self, node):
        self.producer = Producer(node, collections.defaultdict(list), 'input')

    def write(self):
        """Commits 30 numbers, and aborts them once more."""
        for is_committed in True, False:
            for partition in range(PARTITIONS):
                numbers = range(self.count + partition, self.count + 30, PARTITIONS)
                self.producer.send('input', partition, [(int(time.time() * 1000), None, b'%d' % number, []) for number in numbers])
            self.producer.end_transaction(is_committed)
        self.count += 30


def output_of(node, topic='sums'):
    lines = node.kcat('-C', '-e', '-q', '-t', topic, '-f', '%k,%s\n', '-X', 'isolation.level=read_committed').decode().split()
    return [(None, key, int(value)) for key, value in (line.split(',') for line in lines)]


@pytest.fixture
def mirror():
    source = start_secured(new_node(KAFKA, *SHORT_SESSIONS), SOURCE_RIGHTS)
    with source.connect() as conn:
        assert not any(conn.create_topics(['input', 'sums'], PARTITIONS, 1).values())
    rights = {**DESTINATION_RIGHTS, TOPIC: (*DESTINATION_RIGHTS[TOPIC], DELETE)}  # For the repartition topic.
    return Mirror(source, start_secured(new_node(THIS_BUILD, *SHORT_SESSIONS), rights))


def move(mirror, numbers, *topics):
    """Promotes the topics of a stopped application, with unprocessed input."""
    numbers.write()
    mirror.promote(*topics)
    assert output_of(mirror.destination) and len(output_of(mirror.source)) < numbers.count
    mirror.source.kill9()
    numbers.connect(mirror.destination)
    numbers.write()


def check_output(mirror, numbers, application, stop):
    application.wait('all output', lambda: len(output_of(mirror.destination)) >= numbers.count)
    stop(application)
    check_running_sums(output_of(mirror.destination), numbers.count)
    assert mirror.stop() == 0, mirror.log()
    stop_and_check(mirror.destination)


@pytest.mark.parametrize('protocol', ['classic', pytest.param('streams', marks=pytest.mark.long)])
def test_streams_application_moves(mirror, protocol):
    def start(name, node):
        return Process(name, node.root, java_client('ExactlyOnceStreams', node.address, 'sums', protocol, 'state.dir=%s' % state, 'replication.factor=1',
                                                    'repartition.purge.interval.ms=500', log_level='warn'))

    def stop(application):
        assert application.stop() == 143, application.log()

    state, numbers = Path(mirror.source.root, 'state'), Input()
    numbers.connect(mirror.source)
    application = start('before', mirror.source)
    numbers.write()
    application.wait('output', lambda: bool(output_of(mirror.source)))
    changelog, repartition = sorted({topic for topic, _ in stable_ends(mirror.source) if topic.startswith('sums-')})
    assert changelog.endswith('-changelog') and repartition.endswith('-repartition')
    application.wait('the mirror to follow the purges of ' + repartition,
                     lambda: numbers.write() or min(log_starts(mirror.destination, repartition).values(), default=0) > 0)
    numbers.write()
    stop(application)
    # Kafka Streams does not leave a classic group when it closes, so the group is active until the session has expired.
    wait_for('an empty group', lambda: all(group['GroupState'] == 'Empty' for group in call(mirror.source, 'ListGroups', 4)['Groups']))
    move(mirror, numbers, 'input', 'sums', changelog, repartition)
    assert group_offsets(mirror.destination, 'sums').keys() == {(topic, partition) for topic in ('input', repartition) for partition in range(PARTITIONS)}

    # One task continues from its local state and its changelog offset. The others restore their state from the changelog.
    for task in '1_0', '1_1':
        shutil.rmtree(state / 'sums' / task)
    assert (state / 'sums/1_2').is_dir()
    check_output(mirror, numbers, start('after', mirror.destination), stop)


def added_numbers(sums, earlier=()):
    """Returns the numbers by which the running `sums` have risen. They continue from the last of `earlier`."""
    last, added = {key: value for _, key, value in earlier}, set()
    for _, key, value in sums:
        added.add(value - last.get(key, 0))
        last[key] = value
    return added


def test_streams_application_skips_no_input_after_a_failover_under_load(mirror):
    def start(name, node):
        return Process(name, node.root, java_client('ExactlyOnceStreams', node.address, 'sums', 'classic', 'state.dir=%s/state' % node.root,
                                                    'replication.factor=1', 'repartition.purge.interval.ms=500', log_level='warn'))

    def write_until_the_source_fails():
        while True:
            numbers.write()

    source, destination, numbers = mirror.source, mirror.destination, Input()
    numbers.connect(source)
    application = start('before', source)
    with ThreadPoolExecutor(1) as pool:
        try:
            load = pool.submit(write_until_the_source_fails)
            application.wait('output', lambda: bool(output_of(source)))
            changelog, repartition = sorted({topic for topic, _ in stable_ends(source) if topic.startswith('sums-')})
            # The purges follow the offsets, so those keep arriving although a transaction is nearly always open.
            for _ in range(3):
                start_offset = min(log_starts(destination, repartition).values(), default=0)
                application.wait('newer offsets', lambda: min(log_starts(destination, repartition).values(), default=0) > start_offset)
            assert not load.done(), load.exception()
        finally:
            source.kill9()
    application.close()
    failover = Process('failover', destination.root, [BARNABAS, '-b', destination.address, 'mirror', 'failover', '*', '--confirm', 'cluster'])
    assert failover.process.wait(180) == 0, failover.log()

    offsets = group_offsets(destination, 'sums')
    assert all(offsets['input', partition] > 0 for partition in range(PARTITIONS))
    copied_output, copied_state = output_of(destination), output_of(destination, changelog)
    numbers.connect(destination)
    numbers.write()
    inputs = {int(record.value) for partition in range(PARTITIONS) for record in stored_records(destination, 'input', partition)}
    assert len(inputs) > 100

    def skipped():
        copied_counts, new_output = collections.Counter(key for _, key, _ in copied_output), []
        for record in output_of(destination):
            copied_counts[record[1]] -= 1
            new_output += [record] if copied_counts[record[1]] < 0 else []
        # The copy of the changelog can end before or after that of the output, and the sums continue from the changelog.
        in_output = added_numbers(copied_output) | added_numbers(new_output, copied_state)
        return sorted(inputs - (in_output & added_numbers(output_of(destination, changelog))))
    start('after', destination).wait('every input in the output and in the state', skipped, [])


def test_share_group_moves(mirror):
    """Apache Kafka stores a start offset late: it has none for an unread partition, and 0 for one whose first records are all accepted."""
    def start_offsets(node):
        group, = call(node, 'DescribeShareGroupOffsets', 0, Groups=[dict(GroupId='workers', Topics=None)])['Groups']
        return {row['PartitionIndex']: row['StartOffset'] for topic in group['Topics'] for row in topic['Partitions']}

    def produce(node, count):
        Producer(node, collections.defaultdict(list)).send('input', 0, [(int(time.time() * 1000), None, b'job', [])] * count)

    set_configs(mirror.source, 'workers', {'share.auto.offset.reset': 'earliest'}, resource_type=GROUP_CONFIG)
    produce(mirror.source, 5)
    worker = ShareConsumer(connect(mirror.source), 'workers', 'input', 0)
    mirror.wait('accepted records', lambda: worker.poll({-1}) or worker.accepted, set(range(5)))
    worker.client.close()
    assert call(mirror.source, 'ShareGroupHeartbeat', 1, GroupId='workers', MemberId='member-0', MemberEpoch=-1)['ErrorCode'] == 0
    assert start_offsets(mirror.source) == {0: 0, 1: -1, 2: -1}
    mirror.wait('the start offsets', lambda: start_offsets(mirror.destination), {0: 5, 1: -1, 2: -1})
    mirror.promote('input', 'sums')
    produce(mirror.destination, 3)
    worker = ShareConsumer(connect(mirror.destination), 'workers', 'input', 0)
    assert worker.poll({5, 6, 7}) and worker.received == {5, 6, 7}


@pytest.mark.long
def test_flink_job_moves_from_its_savepoint(mirror):
    def stop(job):
        job.process.stdin.close()
        assert job.process.wait(300) == 0, job.log()

    numbers = Input()
    numbers.connect(mirror.source)
    job = Process('before', mirror.source.root, flink_command('SavepointFlink', mirror.source.address, 'sums'))
    job.wait('output', lambda: numbers.write() or len(output_of(mirror.source)) > 100)
    numbers.write()
    stop(job)
    move(mirror, numbers, 'input', 'sums')
    command = flink_command('SavepointFlink', mirror.destination.address, 'sums', read(job.out_path).strip())
    check_output(mirror, numbers, Process('after', mirror.destination.root, command), stop)
