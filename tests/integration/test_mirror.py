"""`barnabas mirror run` and `promote` between two Barnabas clusters.

Most tests share two nodes, and each has its own topics and its own mirror. To show that a mirror does not do something, a test waits
until the mirror has followed a later change.
"""
import shutil
import subprocess
import time

import pytest

from tests.integration.mirror_fixture import EARLIEST, Console, Producer, Side
from tests.support.cluster import wait_for
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.needs('kcat')
slow = pytest.mark.slow

POLICY_VIOLATION = 44
REPORT_INTERVAL_S = 5
TOPICS_PER_PASS = 200  # As in console/features/mirror/copy/topics.c.
INHERITED = 'log.retention.hours=1000', 'message.max.bytes=3000000', 'log.cleaner.delete.retention.ms=7200000'


class Pair:
    def __init__(self, source, destination):
        self.source, self.destination = source, destination

    def mirror(self, verb, *arguments):
        source = () if verb == 'failover' else ('--source', self.source.bootstrap)
        return Console('-b', self.destination.bootstrap, 'mirror', verb, *source, *arguments)

    def run(self, *arguments):
        return self.mirror('run', *arguments)

    def promote(self, topic, *options, status=0):
        return self.mirror('promote', topic, '--confirm', topic, *options).finish(status)

    def wait_for_records(self, mirror, *topics):
        ends = self.source.requests.ends(*topics)
        mirror.until('the destination has the ends %s' % ends, lambda: self.destination.requests.ends(*topics) == ends)

    def wait_for_offsets(self, mirror, group):
        offsets = self.source.requests.offsets(group)
        mirror.until('%s has the offsets %s' % (group, offsets), lambda: self.destination.requests.offsets(group) == offsets)

    def wait_for_report(self, mirror, topic, state, text=''):
        def find_report():
            report = self.destination.requests.reports().get((topic, 0))
            return report and report.state == state and text in report.text and report
        return mirror.until('the report of %s is "%s", with "%s"' % (topic, state, text), find_report)

    def wait_for_setting(self, mirror, topic, name, value):
        mirror.until('%s has %s=%s' % (topic, name, value), lambda: self.destination.topic_settings(topic).get(name) == value)

    def start_copy(self, *topics, settings=()):
        """Creates topics with ten records, and returns a mirror that has copied them."""
        for topic in topics:
            self.source.create(topic, settings=settings)
            self.source.write(topic, 10)
        mirror = self.run(*topics)
        self.wait_for_records(mirror, *topics)
        return mirror

    def assert_equal(self, topic, count):
        records = self.source.read(topic)
        assert len(records) == count
        assert self.destination.read(topic) == records


@pytest.fixture(scope='module')
def pair():
    return Pair(Side(1, *INHERITED).start(), Side(1).start())


def delete_records(side, topic, before):
    with side.brokers[0].connect() as conn:
        assert conn.delete_records(topic, 0, before) == 0


def test_records_and_offsets_are_copied_and_promoted(pair):
    source, destination = pair.source, pair.destination
    source.create('orders', 2)
    source.write('orders', 5)
    producer = Producer(source.requests, 'shop')
    for number, commits in enumerate([True, False, True, False]):
        producer.send('orders', {0: [(b'a', b'%d' % number)], 1: [(b'b', b'%d' % number)]}, headers={b'trace': b'1'}, is_gzip=number > 1)
        producer.end(commits)
    producer.wait_for_markers()
    source.requests.commit('billing', {('orders', 0): 3, ('orders', 1): 8})
    mirror = pair.run('orders')
    pair.wait_for_records(mirror, 'orders')
    pair.assert_equal('orders', 9)
    assert destination.try_write('orders') == POLICY_VIOLATION
    mirror.stop()

    source.write('orders', 2)
    source.requests.commit('billing', {('orders', 0): 14})
    pair.promote('orders')
    pair.assert_equal('orders', 11)
    assert {key: (row['CommittedOffset'], row['CommittedLeaderEpoch']) for key, row in destination.requests.offset_details('billing').items()} == {
        ('orders', 0): (14, -1), ('orders', 1): (8, -1)}
    wait_for('the topic is writable', lambda: destination.try_write('orders') == 0)
    assert destination.read('orders')[9][:2] == (0, 15)


@slow
def test_more_topics_than_one_pass_takes_are_mirrored():
    pair = Pair(Side(1).start(), Side(1).start())
    topics = ['many.%d' % number for number in range(TOPICS_PER_PASS + 1)]
    with pair.source.brokers[0].connect() as conn:
        assert not any(conn.create_topic(topic, 1, 1) for topic in topics)
    wait_for('the topics', lambda: len(pair.source.requests.partitions(*topics)) == len(topics))
    pair.run().wait_log('up to date with %d topics' % len(topics))


@slow
def test_new_topics_and_partitions_are_followed(pair):
    pair.source.create('new.first')
    mirror = pair.run('new.*', '--exclude', '*.private')
    pair.wait_for_records(mirror, 'new.first')
    for topic in 'new.private', 'newer', 'new.second':
        pair.source.create(topic)
        pair.source.write(topic, 3)
    with pair.source.brokers[0].connect() as conn:
        assert conn.call('CreatePartitions', 1, Topics=[dict(Name='new.first', Count=3, Assignments=None)], TimeoutMs=30000)['Results'][0]['ErrorCode'] == 0
    pair.source.write('new.first', 4, partition=2)
    pair.wait_for_records(mirror, 'new.first', 'new.second')
    pair.assert_equal('new.first', 4)
    pair.assert_equal('new.second', 3)
    assert not pair.destination.requests.partitions('new.private', 'newer')


@slow
def test_partitions_that_the_destination_refuses_are_a_failure(pair):
    mirror = pair.start_copy('narrow')
    pair.destination.command('policy', 'alter', 'narrow', 'partitions=1..1')
    pair.source.command('topic', 'alter', 'narrow', '--partitions', '2', '--confirm', 'narrow')
    pair.wait_for_report(mirror, 'narrow', 'retrying', 'cannot add partitions')
    pair.destination.command('policy', 'delete', 'narrow')
    pair.wait_for_report(mirror, 'narrow', 'following')
    assert len(pair.destination.requests.partitions('narrow')) == 2


@slow
def test_effective_settings_are_copied_and_the_others_are_named(pair):
    pair.source.create('settings', settings={'cleanup.policy': 'compact,delete', 'segment.bytes': '2000000', 'min.insync.replicas': '3',
                                             'remote.log.copy.disable': 'true', 'retention.bytes': '5000000'})
    mirror = pair.run('settings', '--config', 'retention.bytes=9000000')
    pair.wait_for_records(mirror, 'settings')
    expected = {'cleanup.policy': 'compact,delete', 'segment.bytes': '2000000', 'retention.ms': '3600000000', 'max.message.bytes': '3000000',
                'delete.retention.ms': '7200000', 'retention.bytes': '9000000', 'min.insync.replicas': '1', 'remote.log.copy.disable': 'false'}
    copied = pair.destination.topic_settings('settings')
    assert {name: copied[name] for name in expected} == expected
    for name in 'min.insync.replicas', 'remote.log.copy.disable':
        mirror.wait_log(name)


@slow
def test_a_setting_that_would_remove_records_awaits_confirmation(pair):
    changes = {'held.time': ('retention.ms', '3600000'), 'held.size': ('retention.bytes', '1000000'), 'held.policy': ('cleanup.policy', 'compact')}
    mirror = pair.start_copy(*changes)
    kept = {topic: pair.destination.topic_settings(topic)[name] for topic, (name, _) in changes.items()} | {'held.policy': ''}
    for topic, change in changes.items():
        pair.source.alter(topic, dict([change, ('max.message.bytes', '4000000')]))
    for topic, (name, _) in changes.items():
        pair.wait_for_setting(mirror, topic, 'max.message.bytes', '4000000')
        pair.wait_for_report(mirror, topic, 'following', name)
        assert pair.destination.topic_settings(topic)[name] == kept[topic]

    pair.destination.command('topic', 'alter', 'held.time', 'retention.ms=3600000', '--confirm', 'held.time')
    mirror.until('the notice ends', lambda: pair.destination.requests.reports()['held.time', 0].text == '')
    assert pair.destination.topic_settings('held.time')['retention.ms'] == '3600000'


@slow
def test_the_rate_limit_holds_back_the_first_copy_and_with_it_the_offsets(pair):
    source, destination = pair.source, pair.destination
    mirror = pair.start_copy('limit.input')
    pair.wait_for_report(mirror, 'limit.input', 'following')
    mirror.stop()
    source.create('limit.output')
    for _ in range(40):
        source.write('limit.output', 1, size=500000)
    source.requests.commit('limited', {('limit.input', 0): 10})

    # At this rate, the first copy would take hours.
    mirror = pair.run('limit.*', '--throttle', '1KB')
    pair.wait_for_report(mirror, 'limit.output', 'first-copy')
    for _ in range(10):
        source.write('limit.input', 1, size=500000)
    pair.wait_for_records(mirror, 'limit.input')
    mirror.until('a later report', lambda: destination.requests.reports()['limit.input', 0].copied_end == 20)
    assert destination.requests.list_offset('limit.output') < 40
    assert destination.requests.offsets('limited') == {}
    mirror.stop()

    mirror = pair.run('limit.*')
    pair.wait_for_offsets(mirror, 'limited')
    assert destination.requests.list_offset('limit.output') == 40


@slow
def test_batches_that_expand_too_much_for_one_append_are_split(pair):
    # The destination decompresses an eighth of its memory for one append, and the source has 24 MB.
    small = Pair(pair.source, Side(1, 'node.memory.max.bytes=%d' % (64 << 20)).start())
    pair.source.create('zeros')
    batch = batch_of([bytes(2000000)], is_gzip=True)
    for _ in range(12):
        pair.source.requests.produce('zeros', {0: batch}, lambda *_: None)
    mirror = small.run('zeros')
    mirror.until('the copy ends or stops', lambda: small.destination.requests.ends('zeros') == {('zeros', 0): 12} or 'stopped' in mirror.log())
    assert 'stopped' not in mirror.log()


@slow
def test_the_destinations_own_offsets_are_kept(pair):
    mirror = pair.start_copy('own.first', 'own.second')
    first, second = ('own.first', 0), ('own.second', 0)
    pair.source.requests.commit('owner', {first: 2, second: 2})
    pair.wait_for_offsets(mirror, 'owner')
    pair.destination.requests.commit('owner', {first: 4})
    pair.source.requests.commit('owner', {first: 7, second: 7})
    mirror.until('the other offset', lambda: pair.destination.requests.offsets('owner')[second] == 7)
    assert pair.destination.requests.offsets('owner')[first] == 4
    pair.wait_for_report(mirror, 'own.first', 'following', 'group owner has committed on this cluster')

    pair.destination.command('group', 'delete', 'owner', '--confirm', 'owner')
    pair.wait_for_offsets(mirror, 'owner')
    mirror.until('the notice ends', lambda: pair.destination.requests.reports()[first].text == '')


@slow
def test_only_repartition_topics_follow_the_log_start(pair):
    topics = 'trimmed', 'app-counts-repartition'
    mirror = pair.start_copy(*topics, settings={'retention.ms': '-1'})
    for topic in topics:
        delete_records(pair.source, topic, 6)
    mirror.until('the new log start', lambda: pair.destination.requests.list_offset(topics[1], which=EARLIEST) == 6)
    assert len(pair.destination.read('trimmed')) == 10


@slow
def test_the_first_copy_begins_at_the_log_start(pair):
    pair.source.create('late')
    for _ in range(3):
        pair.source.write('late', 10)
    delete_records(pair.source, 'late', 15)  # This is within a batch.
    mirror = pair.run('late')
    pair.wait_for_records(mirror, 'late')
    assert pair.destination.requests.list_offset('late', which=EARLIEST) == 15
    pair.assert_equal('late', 15)
    assert 'expired' not in mirror.log()


@slow
def test_a_deleted_or_recreated_topic_keeps_its_copy(pair):
    topics = 'deleted', 'recreated'
    mirror = pair.start_copy(*topics, 'input')
    copies = list(map(pair.destination.read, topics))
    mirror.pause()
    with pair.source.brokers[0].connect() as conn:
        assert list(map(conn.delete_topic, topics)) == [0, 0]
    pair.source.create('recreated')
    for _ in range(2):
        pair.source.write('recreated', 10)
    pair.source.requests.commit('transformer', {('input', 0): 10})
    mirror.resume()
    for topic in topics:
        pair.wait_for_report(mirror, topic, 'stopped', 'deleted')
    assert list(map(pair.destination.read, topics)) == copies
    # The group's output may be in the new topic. Two samples fit between two reports.
    pair.source.write('input', 1)
    mirror.until('a later report', lambda: pair.destination.requests.reports()['input', 0].copied_end == 11)
    assert not pair.destination.requests.offsets('transformer')

    with pair.destination.brokers[0].connect() as conn:
        assert conn.delete_topic('recreated') == 0
    pair.wait_for_offsets(mirror, 'transformer')
    pair.assert_equal('recreated', 20)


def check_divergence(destination, source, rewind):
    """Calls rewind(write_tail), which must call write_tail() and then make the source lose those records."""
    pair = Pair(source, destination)
    topics = [topic for topic, _ in source.requests.partitions() if not topic.startswith('__')]
    changed = [topic for topic in topics if not topic.endswith('.intact')]
    mirrors = {state: pair.run('*.%s.*' % state) for state in ('running', 'stopped')}

    def mirror_of(topic):
        return mirrors[topic.split('.')[1]]

    def write(topic):
        if topic.endswith('.aborted'):  # The copy then ends with a gap, which has no records to compare.
            source.write(topic, 8)
            producer = Producer(source.requests, topic)
            producer.send(topic, {0: [(b'key', b'value')]})
            producer.end(False)
            producer.wait_for_markers()
        else:
            source.write(topic, 10)

    def write_tail():
        for topic in changed:
            write(topic)
        for topic in topics:
            pair.wait_for_records(mirror_of(topic), topic)
        mirrors['stopped'].stop()
        mirrors['running'].pause()  # Otherwise it would see every log before it has grown again.
    for topic in topics:
        source.write(topic, 10)
    rewind(write_tail)
    copies = list(map(destination.read, changed))
    assert set(map(len, copies)) == {18, 20}
    for topic in topics:
        assert source.requests.list_offset(topic) == 10
        for _ in range(0 if topic.endswith('.truncated') else 2):
            write(topic)
    mirrors['running'].resume()
    mirrors['stopped'] = pair.run('*.stopped.*')
    for topic in changed:
        assert 'mirror failover' in pair.wait_for_report(mirror_of(topic), topic, 'stopped').text
    for topic in set(topics) - set(changed):
        pair.wait_for_records(mirror_of(topic), topic)
        pair.assert_equal(topic, 30)
    assert list(map(destination.read, changed)) == copies

    pair.promote(changed[0], status=1)
    pair.mirror('failover', changed[0], '--confirm', changed[0]).finish()
    wait_for('the topic is writable', lambda: destination.try_write(changed[0]) == 0)


def diverging_topics(prefix):
    return ['%s.%s.%s' % (prefix, state, kind) for state in ('running', 'stopped') for kind in ('truncated', 'rewritten', 'aborted', 'intact')]


@slow
def test_a_source_that_is_restored_from_an_older_copy_stops_its_partitions(pair):
    """Both histories follow a start from the same files, so even their leader epochs are equal."""
    source = Side(1).start()
    node = source.brokers[0]
    for topic in diverging_topics('restored'):
        source.create(topic)

    def rewind(write_tail):
        assert node.stop() == 0
        shutil.copytree(node.data, node.root + '/copy')
        node.start()
        write_tail()
        assert node.stop() == 0
        node.data = node.root + '/copy'
        node.start()
    check_divergence(pair.destination, source, rewind)


@slow
def test_an_unclean_election_on_the_source_stops_its_partitions(pair):
    single = 'offsets.topic.replication.factor=1', 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1'
    source = Side(3, 'min.insync.replicas=1', *single, controllers=1)
    controller, leader, follower = source.brokers
    controller.start()
    Producer(source.requests, 'first')  # This places the transaction log on the node that stays.
    leader.start(), follower.start()
    topics = diverging_topics('unclean')
    with controller.connect() as conn:
        rows = [dict(Name=topic, NumPartitions=-1, ReplicationFactor=-1, Assignments=[dict(PartitionIndex=0, BrokerIds=[2, 3])]) for topic in topics]
        assert {row['ErrorCode'] for row in conn.call('CreateTopics', 4, Topics=rows, TimeoutMs=30000)['Topics']} == {0}
    source.wait_in_sync(topics[-1], 1, replicas=2)

    def elect():
        with controller.connect() as conn:
            conn.call('ElectLeaders', 1, ElectionType=1, TopicPartitions=[dict(Topic=topic, Partitions=[0]) for topic in topics], TimeoutMs=30000)
            return set(conn.leaders(*topics).values()) == {follower.node_id}

    def rewind(write_tail):
        assert follower.stop() == 0
        write_tail()
        leader.kill9()
        follower.start()
        wait_for('the unclean election', elect)
    check_divergence(pair.destination, source, rewind)


@slow
def test_records_that_expired_before_they_were_copied_are_reported(pair):
    pair.start_copy('expired').stop()
    for _ in range(2):
        pair.source.write('expired', 10)
    delete_records(pair.source, 'expired', 20)
    mirror = pair.run('expired')
    pair.wait_for_records(mirror, 'expired')
    assert '10 to 19' in pair.wait_for_report(mirror, 'expired', 'following', 'before they were copied').text
    assert [record.offset for record in pair.destination.read('expired')] == [*range(10), *range(20, 30)]


@slow
def test_being_behind_for_longer_than_tombstones_last_is_reported(pair):
    topics = 'tombstones.long', 'tombstones.short'
    mirror = pair.start_copy(*topics, settings={'cleanup.policy': 'compact'})
    for topic in topics:
        pair.wait_for_report(mirror, topic, 'following')
    mirror.stop()
    for side in pair.source, pair.destination:
        side.alter('tombstones.short', {'delete.retention.ms': '1'})
    for topic in topics:
        pair.source.write(topic, 10)
    time.sleep(REPORT_INTERVAL_S)  # A mirror knows its lag only to within this time.
    mirror = pair.run(*topics)
    mirror.wait_log('tombstones.short.*delete.retention.ms')
    pair.wait_for_records(mirror, *topics)
    assert not [line for line in mirror.log().splitlines() if 'tombstones.long' in line and 'delete.retention.ms' in line]
    mirror.until('a report of the end', lambda: pair.destination.requests.reports()['tombstones.short', 0].copied_end == 20)
    assert 'may have keys that the source has deleted' in pair.promote('tombstones.short', '--dry-run')


@slow
def test_an_ordinary_topic_and_another_sources_mirror_are_refused(pair):
    other = Pair(Side(1).start(), pair.destination)
    other.start_copy('taken.mirrored').stop()
    pair.destination.create('taken.ordinary')
    pair.destination.write('taken.ordinary', 10)
    topics = 'taken.mirrored', 'taken.ordinary'
    before = [(pair.destination.read(topic), pair.destination.topic_settings(topic)) for topic in topics]
    for topic in *topics, 'taken.not':
        pair.source.create(topic)
        for _ in range(2):
            pair.source.write(topic, 10)
    mirror = pair.run('taken.*')
    for topic in topics:
        mirror.wait_log(topic)
        pair.promote(topic, status=1)
    pair.wait_for_records(mirror, 'taken.not')
    pair.wait_for_report(mirror, 'taken.not', 'retrying', ', like 1 more, is not mirrored')
    assert [(pair.destination.read(topic), pair.destination.topic_settings(topic)) for topic in topics] == before


@slow
def test_a_cluster_is_refused_as_its_own_source_even_if_its_first_topic_comes_later(pair):
    itself = Pair(pair.destination, pair.destination)
    mirror = itself.run('itself.*')
    mirror.wait_log('mirroring from')
    pair.destination.create('itself.late')
    for process in mirror, itself.run('itself.*'):
        assert '--source is the destination itself' in process.finish(2)


@slow
def test_a_topic_that_was_promoted_from_another_source_is_refused(pair):
    other = Pair(Side(1).start(), pair.destination)
    other.start_copy('returned').stop()
    other.promote('returned')
    pair.source.create('returned')
    pair.source.write('returned', 10)
    assert 'has an ordinary topic of this name' in pair.run('returned', '--dry-run').finish(1)
    assert 'has an ordinary topic of this name' in pair.promote('returned', status=1)
    assert 'had been promoted earlier' in other.promote('returned')


@slow
def test_promote_is_refused_while_the_end_moves(pair):
    pair.start_copy('moving').stop()
    promotion = pair.mirror('promote', 'moving', '--confirm', 'moving')
    wait_for('the command ends', lambda: pair.source.write('moving', 1) or promotion.process.poll() is not None, max_pause_s=0.02)
    assert 'moving-0' in promotion.finish(1)
    assert pair.destination.try_write('moving') == POLICY_VIOLATION


@slow
def test_promote_is_refused_during_a_transaction(pair):
    pair.start_copy('open').stop()
    producer = Producer(pair.source.requests, 'unfinished')
    producer.send('open', {0: [(b'key', b'last')]})
    assert 'transaction' in pair.promote('open', status=1)
    assert pair.destination.try_write('open') == POLICY_VIOLATION
    producer.end(True)
    producer.wait_for_markers()
    pair.promote('open')
    pair.assert_equal('open', 11)


@slow
def test_promote_is_refused_while_a_group_is_active(pair, cleanup):
    pair.start_copy('consumed').stop()
    pair.source.requests.commit('active', {('consumed', 0): 3})
    consumer = cleanup.enter_context(subprocess.Popen(['kcat', '-b', pair.source.bootstrap, '-u', '-q', '-G', 'active', 'consumed'], stdout=subprocess.PIPE))
    cleanup.callback(consumer.kill)
    for _ in range(7):
        assert consumer.stdout.readline()
    assert 'group active' in pair.promote('consumed', status=1)
    assert pair.destination.try_write('consumed') == POLICY_VIOLATION
    consumer.terminate()
    consumer.wait(60)
    pair.promote('consumed')
    assert pair.destination.requests.offsets('active') == {('consumed', 0): 10}


@slow
def test_a_promoted_topic_is_left_alone_and_later_writes_are_reported(pair):
    source, destination = pair.source, pair.destination
    mirror = pair.start_copy('switch.done', 'switch.waiting')
    source.requests.commit('switched', {('switch.done', 0): 5})
    assert 'switch.done' in pair.mirror('promote', 'switch.done', '--dry-run').finish()
    assert destination.try_write('switch.done') == POLICY_VIOLATION
    pair.promote('switch.done')

    for number in 1, 2:
        if number == 2:  # This mirror starts after the promotion.
            mirror.stop()
            mirror = pair.run('switch.*')
        size = str(4000000 + number)
        for topic in 'switch.done', 'switch.waiting':
            source.write(topic, 10)
            source.alter(topic, {'max.message.bytes': size})
        source.requests.commit('switched', {('switch.done', 0): 10 + number, ('switch.waiting', 0): 10 + number})
        mirror.wait_log('switch.done-0 has been promoted, but .* to %d;' % (10 + 10 * number))
        mirror.until('the other offset', lambda: destination.requests.offsets('switched').get(('switch.waiting', 0)) == 10 + number)
        pair.wait_for_setting(mirror, 'switch.waiting', 'max.message.bytes', size)
        assert destination.requests.list_offset('switch.done') == 10
        assert destination.requests.offsets('switched')['switch.done', 0] == 5
        assert destination.topic_settings('switch.done')['max.message.bytes'] == '3000000'
    assert destination.try_write('switch.done') == 0


@slow
def test_a_write_that_the_mirror_fetches_before_it_learns_of_the_switch_is_reported(pair):
    mirror = pair.start_copy('stray')
    pair.wait_for_report(mirror, 'stray', 'following')
    pair.mirror('failover', 'stray', '--confirm', 'stray').finish()
    pair.source.write('stray', 10)
    mirror.wait_log('stray-0 has been promoted, but .* from offset 10 to 20;')


@slow
def test_promote_does_not_vouch_for_a_topic_that_was_failed_over(pair):
    mirror = pair.start_copy('hasty')
    mirror.until('a report with offsets', lambda: 'within the last minute' in pair.mirror('failover', 'hasty', '--dry-run').finish())
    mirror.until('a report of the end', lambda: pair.destination.requests.reports()['hasty', 0].copied_end == 10)
    mirror.stop()
    pair.mirror('failover', 'hasty', '--confirm', 'hasty').finish()
    assert 'had been promoted earlier' in pair.promote('hasty')
    pair.source.write('hasty', 40)
    assert 'up to 40 offsets that it lacks' in pair.promote('hasty', status=1)


@slow
def test_a_promoted_topic_that_is_deleted_is_copied_again_only_after_a_restart(pair):
    mirror = pair.start_copy('drilled')
    pair.mirror('failover', 'drilled', '--confirm', 'drilled').finish()
    mirror.wait_log('drilled has been promoted')
    with pair.destination.brokers[0].connect() as conn:
        assert conn.delete_topic('drilled') == 0
    mirror.wait_log('drilled is not mirrored: .*restart the mirror')
    mirror.stop()
    pair.wait_for_records(pair.run('drilled'), 'drilled')


def test_a_preview_lets_the_destination_validate_the_topics(pair):
    pair.source.create('previewed')
    assert 'would be created' in pair.run('previewed', '--dry-run').finish()
    assert 'nonsense' in pair.run('previewed', '--dry-run', '--config', 'nonsense=1').finish(1)
    assert 'INVALID_REPLICATION_FACTOR' in pair.run('previewed', '--dry-run', '-r', '3').finish(1)
    assert not pair.destination.requests.partitions('previewed')


@slow
def test_groups_that_cannot_be_read_or_committed_are_reported():
    acls = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'allow.everyone.if.no.acl.found=true'
    pair = Pair(Side(1, *acls).start(), Side(1, *acls).start())
    mirror = pair.start_copy('guarded')
    # An ACL for another user closes the group to everybody else.
    pair.destination.command('acl', 'create', 'other', 'read', 'group:closed')
    pair.source.requests.commit('closed', {('guarded', 0): 3})
    pair.wait_for_report(mirror, 'guarded', 'incomplete', 'group closed: cannot commit')

    pair.source.command('acl', 'create', 'other', 'read', 'group:closed')
    pair.wait_for_report(mirror, 'guarded', 'incomplete', 'grant Describe')
    assert 'group closed' in pair.promote('guarded', status=1)
    assert pair.destination.try_write('guarded') == POLICY_VIOLATION


@slow
def test_the_source_is_left_unchanged():
    pair = Pair(Side(1, 'auto.create.topics.enable=true').start(), Side(1).start())
    source = pair.source
    source.create('kept', 2)
    source.write('kept', 10)
    source.requests.commit('keepers', {('kept', 0): 5})

    def describe():
        with source.brokers[0].connect() as conn:
            return source.requests.ends(), source.topic_settings('kept'), conn.call('ListGroups', 4)['Groups']
    before = describe()
    assert ('__consumer_offsets', 0) in before[0]
    for patterns in ('kept', 'missing'), ():
        mirror = pair.run(*patterns)
        pair.wait_for_offsets(mirror, 'keepers')
        mirror.wait_log('up to date')
        mirror.stop()
    pair.promote('kept')
    assert describe() == before
    assert {topic for topic, _ in pair.destination.requests.reports()} == {'kept'}
