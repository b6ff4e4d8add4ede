"""A mirror topic keeps what its source keeps, and applications meet the source's rules afterwards."""

import re
import socketserver
import threading
import time

import pytest

from tests.integration.mirror_fixture import EARLIEST, Console, Side
from tests.integration.test_mirror import Pair
from tests.support.cluster import wait_for
from tests.support.protocol_codec import Reader, find_api
from tests.support.record_batch_builder import batch_of
from tests.support.software import older_release

pytestmark = pytest.mark.needs('kcat')
slow = pytest.mark.slow

HOUR_MS = 3600000
INCIDENTS = 'incomplete', 'retrying'
EAGER_CLEANUP = 'log.retention.check.interval.ms=200', 'log.initial.task.delay.ms=0', 'log.cleaner.backoff.ms=200'
ACLS = (
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found=true',
)


@pytest.fixture(scope='module')
def pair(tmp_path_factory):
    tiering = 'remote.log.storage.system.enable=true', f'rsm.config.storage.root={tmp_path_factory.mktemp("store")}'
    return Pair(Side(1, *ACLS).start(), Side(1, *EAGER_CLEANUP, *tiering).start())


def batch_at(hours_from_now, keys):
    return batch_of([b'value'] * len(keys), keys=keys, timestamp_ms=int(time.time() * 1000) + hours_from_now * HOUR_MS)


def write_old_records(side, topic, keys):
    """Writes records that a retention of one hour removes at once."""
    side.requests.produce(topic, {0: batch_at(-2, keys)}, lambda *_: None)


def wait_for_retention(side, topic):
    """Returns once the side has applied the retention of all its topics."""
    side.create(topic, settings={'retention.ms': str(HOUR_MS)})
    for end in 1, 2:
        write_old_records(side, topic, [b'key'])
        wait_for('the retention', lambda end=end: side.requests.list_offset(topic, which=EARLIEST) == end)


def count_replicas(side, topic):
    return len(side.partitions(topic)[0]['replicas'])


@slow
def test_a_held_policy_removes_only_what_both_policies_would(pair):
    settings = {'retention.ms': str(HOUR_MS)}
    pair.source.create('held.compact', settings=settings)
    pair.source.create('held.delete', settings={'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0'})
    mirror = pair.run('held.*')
    pair.wait_for_records(mirror, 'held.compact', 'held.delete')
    pair.source.alter('held.compact', {'cleanup.policy': 'compact'})
    pair.wait_for_setting(mirror, 'held.compact', 'cleanup.policy', '')
    write_old_records(pair.source, 'held.compact', [b'%d' % number for number in range(100)])
    pair.wait_for_records(mirror, 'held.compact')
    mirror.stop()

    # This change and its records are both there when the next mirror starts.
    pair.source.alter('held.delete', {'cleanup.policy': 'delete'})
    for _ in range(20):
        write_old_records(pair.source, 'held.delete', [b'same'] * 5)
    mirror = pair.run('held.*')
    pair.wait_for_records(mirror, 'held.delete')
    assert pair.destination.topic_settings('held.delete')['cleanup.policy'] == ''
    wait_for_retention(pair.destination, 'witness.held')
    for topic in 'held.compact', 'held.delete':
        pair.wait_for_report(mirror, topic, 'following', f'barnabas topic alter {topic} cleanup.policy={topic[5:]}')
        pair.assert_equal(topic, 100)

    pair.destination.command('topic', 'alter', 'held.compact', 'cleanup.policy=compact', '--confirm', 'held.compact')
    mirror.until(
        'the notice ends', lambda: 'cleanup.policy' not in pair.destination.requests.reports()['held.compact', 0].text
    )
    pair.assert_equal('held.compact', 100)


@slow
def test_compaction_does_not_overtake_a_new_policy(pair):
    settings = {'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0', 'segment.ms': '1'}
    mirror = pair.start_copy('overtaken', settings=settings)
    pair.source.alter('overtaken', {'cleanup.policy': 'delete'})
    wait_for('the new policy', lambda: pair.source.topic_settings('overtaken')['cleanup.policy'] == 'delete')
    for _ in range(5):
        pair.source.requests.produce('overtaken', {0: batch_at(0, [b'same'] * 2)}, lambda *_: None)
        pair.wait_for_records(mirror, 'overtaken')
    pair.wait_for_setting(mirror, 'overtaken', 'cleanup.policy', '')
    pair.assert_equal('overtaken', 20)


@slow
def test_old_records_do_not_overtake_a_longer_retention(pair):
    pair.source.create('backfilled', settings={'retention.ms': str(HOUR_MS)})
    mirror = pair.run('backfilled')
    mirror.wait_log('up to date')
    pair.source.alter('backfilled', {'retention.ms': '-1'})
    wait_for('the new retention', lambda: pair.source.topic_settings('backfilled')['retention.ms'] == '-1')
    write_old_records(pair.source, 'backfilled', [b'a', b'b'])
    pair.wait_for_records(mirror, 'backfilled')
    wait_for_retention(pair.destination, 'witness.backfilled')
    pair.assert_equal('backfilled', 2)


@slow
def test_a_promotion_applies_the_sources_last_settings_except_the_chosen_ones(pair):
    pair.source.create('final')
    pair.source.write('final', 10)
    mirror = pair.run('final', '--config', 'retention.ms=1h')
    pair.wait_for_report(mirror, 'final', 'following')
    mirror.stop()
    pair.source.alter('final', {'max.message.bytes': '3000000', 'cleanup.policy': 'compact'})
    for options in ['--dry-run'], []:
        assert re.search(r'retention\.ms\D*3600000\D+604800000', pair.promote('final', *options))
    settings = pair.destination.topic_settings('final')
    assert [settings[name] for name in ('retention.ms', 'max.message.bytes', 'cleanup.policy')] == [
        '3600000',
        '3000000',
        '',
    ]


@slow
def test_a_refused_retention_is_an_incident_and_costs_no_record(pair):
    topics = 'refused.retention', 'refused.both', 'refused.size'
    mirror = pair.start_copy(*topics, settings={'retention.ms': str(HOUR_MS)})
    pair.destination.command('policy', 'alter', 'refused.retention', 'retention.ms=..1h')
    pair.destination.command('policy', 'alter', 'refused.both', 'retention.ms=..1h', 'cleanup.policy=delete')
    pair.destination.command('policy', 'alter', 'refused.size', 'max.message.bytes=..2000000')
    for topic in topics:
        pair.source.alter(topic, {'retention.ms': str(9 * HOUR_MS), 'max.message.bytes': '3000000'})
    mirror.wait_log('refused.retention is not mirrored completely: .*cleanup turned off.*retention.ms=32400000: POLICY')
    mirror.wait_log(
        'refused.both is not mirrored completely: the copy removes records that the source keeps.*retention.ms=32400000'
    )
    for topic in topics[:2]:
        mirror.until(
            'an incident', lambda topic=topic: pair.destination.requests.reports()[topic, 0].state in INCIDENTS
        )
    pair.wait_for_report(mirror, 'refused.size', 'following', 'refuses max.message.bytes=3000000')
    assert pair.destination.topic_settings('refused.size')['retention.ms'] == str(9 * HOUR_MS)
    assert 'removes records that the source keeps' in pair.promote('refused.both', status=1)
    previews = pair.promote(topics[0], '--dry-run', status=1), pair.run(topics[0], '--dry-run').finish(1)
    for preview in previews:
        assert 'refuses retention.ms=32400000: POLICY' in preview
        assert 'topic alter' not in preview  # That command would make the copy lose records.
    pair.promote('refused.size')

    pair.destination.command('policy', 'delete', 'refused.both')
    pair.wait_for_setting(mirror, 'refused.both', 'retention.ms', str(9 * HOUR_MS))
    pair.promote('refused.both')
    assert pair.destination.topic_settings('refused.retention')['cleanup.policy'] == ''


@slow
def test_a_preview_changes_no_setting(pair):
    pair.start_copy('previewed', settings={'retention.ms': str(HOUR_MS)}).stop()
    pair.source.alter('previewed', {'retention.ms': '-1'})
    assert 'retention.ms' not in pair.run('previewed', '--dry-run').finish()
    assert pair.destination.topic_settings('previewed')['retention.ms'] == str(HOUR_MS)


@slow
def test_refused_partitions_do_not_keep_a_longer_retention_out(pair):
    pair.start_copy('narrow').stop()
    pair.destination.command('policy', 'alter', 'narrow', 'partitions=1..1')
    pair.source.command('topic', 'alter', 'narrow', '--partitions', '2', '--confirm', 'narrow')
    pair.source.alter('narrow', {'retention.ms': '-1'})
    pair.run('narrow').wait_log('cannot add partitions')
    assert pair.destination.topic_settings('narrow')['retention.ms'] == '-1'


@slow
def test_tiering_is_chosen_only_for_the_topics_that_can_have_it(pair):
    pair.source.create('tiered.plain')
    pair.source.create('tiered.short', settings={'retention.ms': str(HOUR_MS)})
    pair.source.create('tiered.compacted', settings={'cleanup.policy': 'compact'})
    arguments = 'tiered.*', '--config', 'remote.storage.enable=true', '--config', 'local.retention.ms=6h'
    mirror = pair.run(*arguments)
    pair.wait_for_records(mirror, 'tiered.plain', 'tiered.short', 'tiered.compacted')
    mirror.stop()
    for topic, expected in (
        ('tiered.plain', ('true', str(6 * HOUR_MS))),
        ('tiered.short', ('true', '-2')),
        ('tiered.compacted', ('false', str(6 * HOUR_MS))),
    ):
        settings = pair.destination.topic_settings(topic)
        assert (settings['remote.storage.enable'], settings['local.retention.ms']) == expected

    pair.source.alter('tiered.short', {'cleanup.policy': 'compact'})
    write_old_records(pair.source, 'tiered.short', [b'a', b'b'])
    mirror = pair.run(*arguments)
    pair.wait_for_report(mirror, 'tiered.short', 'following', 'the copy is tiered, and cannot be compacted')
    pair.wait_for_records(mirror, 'tiered.short')
    wait_for_retention(pair.destination, 'witness.tiered')
    pair.assert_equal('tiered.short', 2)


@slow
def test_a_promoted_topic_accepts_what_the_sources_defaults_accept(pair):
    strict = Pair(
        pair.source,
        Side(1, 'log.message.timestamp.after.max.ms=1000', 'log.message.timestamp.before.max.ms=1000').start(),
    )
    strict.start_copy('early').stop()
    strict.promote('early')
    wait_for('the topic is writable', lambda: strict.destination.try_write('early') == 0)
    for side in strict.source, strict.destination:
        with side.brokers[0].connect() as conn:
            batches = [
                batch_of([b'value'], timestamp_ms=int(time.time() * 1000) + ahead_ms)
                for ahead_ms in (-HOUR_MS, HOUR_MS // 2, 9 * HOUR_MS)
            ]
            assert [conn.produce('early', {0: batch})[0][0] == 0 for batch in batches] == [True, True, False]


@slow
def test_a_copy_gets_the_sources_replicas_or_the_default():
    source = Side(3, controllers=1).start()
    source.create('three')
    with source.brokers[0].connect() as conn:
        assert conn.create_topic('one', 1, 1) == 0
    source.wait_in_sync('one', 1, replicas=1)
    pair = Pair(
        source, Side(3, 'default.replication.factor=2', 'offsets.topic.replication.factor=1', controllers=1).start()
    )
    pair.run('one').wait_log('one: created with 1 partition and 2 replicas')
    # A broker that is down must not cost the copy a replica for good.
    assert pair.destination.brokers[2].stop() == 0
    pair.run('three').wait_log('three: created with 1 partition and 3 replicas')
    assert [count_replicas(pair.destination, topic) for topic in ('one', 'three')] == [2, 3]

    source.create('chosen')
    pair.run('chosen', '--replication-factor', '1').wait_log('chosen: created with 1 partition and 1 replica')
    pair.run('chosen').wait_log('the copy has 1 replica, and its source has 3')
    small = Pair(source, Side(1, 'default.replication.factor=3').start()).run('one', 'three')
    for topic in 'one', 'three':
        small.wait_log(topic + ': created with 1 partition and 1 replica')


@pytest.mark.long
@pytest.mark.upgrade
def test_a_controller_of_the_previous_release_gives_a_copy_the_sources_replicas():
    """That controller refuses a number above that of its brokers, instead of lowering it."""
    source = Side(3, controllers=1).start()
    for topic, replicas in ('one', 1), ('two', 2), ('three', 3):
        with source.brokers[0].connect() as conn:
            wait_for('the brokers', lambda: len(conn.call('Metadata', 4, Topics=[])['Brokers']) == 3)
            assert conn.create_topic(topic, 1, replicas) == 0
        source.wait_in_sync(topic, 1, replicas=replicas)
    destination = Side(2, 'default.replication.factor=1', 'offsets.topic.replication.factor=1', controllers=1)
    destination.brokers[0].software = older_release()
    pair = Pair(source, destination.start())
    pair.run().wait_log('up to date with 3 topics')
    assert [count_replicas(destination, topic) for topic in ('one', 'two', 'three')] == [1, 2, 2]


def test_exclusions_are_shell_patterns(pair):
    for topic in 'select.orders', 'select.tmp', 'select.private':
        pair.source.create(topic)
    preview = pair.run('select.*', '--dry-run', '--exclude', 'select.tmp, *.private, other.*').finish()
    assert 'would mirror 1 topic' in preview
    assert preview.count('matches no topic') == preview.count('--exclude other.* matches no topic') == 1
    for expression in 'select.tmp|select.private', r'.*\.private':
        assert 'Regular expressions do not work' in pair.run('--dry-run', '--exclude', expression).finish(2)
        assert 'Regular expressions do not work' in pair.run('--dry-run', expression).finish(2)


def test_a_topic_that_only_a_regular_expression_excludes_is_not_copied(pair):
    pair.source.create('payroll_2026')
    preview = pair.run('payroll*', '--dry-run', '--exclude', 'payroll.*').finish(1)
    assert re.search(r"payroll_2026 cannot be mirrored: .*'payroll\*' to leave .*'payroll\[\.\]\*' to copy", preview)
    assert 'would mirror 1 topic' in pair.run('payroll*', '--dry-run', '--exclude', 'payroll[.]*').finish()
    # The exclusion now works as a shell pattern.
    pair.source.create('payroll.private')
    preview = pair.run('payroll*', '--dry-run', '--exclude', 'payroll.*').finish()
    assert 'warning: topic payroll_2026 is selected, because --exclude payroll.*' in preview


@slow
def test_settings_that_the_source_refuses_to_describe_are_reported(pair):
    pair.start_copy('secret.old').stop()
    pair.source.create('secret.new')
    for topic in 'secret.old', 'secret.new':
        pair.source.command('acl', 'create', 'ANONYMOUS', 'read', 'topic:' + topic)
    assert (
        pair.run('secret.*', '--dry-run').finish(1).count('cannot be mirrored: cannot read its settings on the source')
        == 2
    )
    mirror = pair.run('secret.*')
    pair.wait_for_report(mirror, 'secret.old', 'retrying', 'grant the mirror DescribeConfigs')


class ListingSource(socketserver.StreamRequestHandler):
    """Lists one topic, and closes the connection at any other request."""

    def handle(self):
        apis = {api.key: api for api in map(find_api, ('ApiVersions', 'Metadata'))}
        while frame := self.rfile.read(int.from_bytes(self.rfile.read(4))):
            reader = Reader(frame)
            api, version = apis.get(reader.number('int16')), reader.number('int16')
            if api is None:
                return
            offered = [
                {'ApiKey': key, 'MinVersion': 0, 'MaxVersion': 4} for key in (*apis, find_api('DescribeConfigs').key)
            ]
            broker = {'NodeId': 0, 'Host': '127.0.0.1', 'Port': self.server.server_address[1]}
            topic = {'Name': 'unread', 'Partitions': [{'PartitionIndex': 0, 'LeaderId': 0}]}
            fields = (
                {'ApiKeys': offered}
                if api.name == 'ApiVersions'
                else {'Brokers': [broker], 'ClusterId': 'listing', 'Topics': [topic]}
            )
            response = frame[4:8] + api.response.encode(fields, version)
            self.wfile.write(len(response).to_bytes(4) + response)


@slow
def test_a_source_that_keeps_failing_to_describe_settings_is_reported(pair, cleanup):
    server = cleanup.enter_context(socketserver.ThreadingTCPServer(('127.0.0.1', 0), ListingSource))
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    cleanup.callback(server.shutdown)
    source = f'127.0.0.1:{server.server_address[1]}'
    preview = Console(
        '-b', pair.destination.bootstrap, '--timeout', '100', 'mirror', 'run', '--source', source, '--dry-run'
    )
    assert 'unread cannot be mirrored: cannot read its settings on the source' in preview.finish(1)
