"""What the status and the previews of a mirror say when the copy lacks something, and when it only seems to."""

import contextlib
import json
import select
import time

import pytest

from tests.console import socks_proxy
from tests.integration.mirror_fixture import EARLIEST, Console, Side
from tests.integration.test_mirror import POLICY_VIOLATION, Pair, delete_records
from tests.support import resources
from tests.support.record_batch_builder import batch_of
from tests.support.software import THIS_BUILD, older_release

pytestmark = [pytest.mark.needs('kcat'), pytest.mark.slow]

HOUR_MS = 3600000
LIST_OFFSETS = 2


def start_pair():
    """Only the destination applies the retention."""
    return Pair(
        Side(1, f'log.initial.task.delay.ms={HOUR_MS}').start(),
        Side(1, 'log.initial.task.delay.ms=0', 'log.retention.check.interval.ms=200').start(),
    )


@pytest.fixture(scope='module')
def pair():
    return start_pair()


def status_of(side, topic):
    (row,) = json.loads(side.command('mirror', 'list', topic, '--format', 'json'))
    return row['state'], row['message'] or ''


def wait_for_later_reports(pair, mirror, topic):
    """Returns the report after one whole pass of each of the mirror's jobs."""
    for _ in range(3):
        line = pair.destination.requests.reports()[topic, 0].line
        mirror.until('a later report', lambda line=line: pair.destination.requests.reports()[topic, 0].line != line)
    return pair.destination.requests.reports()[topic, 0]


def wait_for_start(pair, mirror, topic):
    return mirror.until(
        'the copy deletes records', lambda: pair.destination.requests.list_offset(topic, which=EARLIEST)
    )


def test_a_copy_that_starts_later_than_its_source_is_incomplete():
    pair = start_pair()
    destination = pair.destination
    mirror = pair.start_copy('cut')
    pair.wait_for_report(mirror, 'cut', 'following')
    delete_records(pair.source, 'cut', 2)
    delete_records(destination, 'cut', 6)
    lacks = 'partition 0 lacks the offsets 2 to 5, which the source still has'
    pair.wait_for_report(mirror, 'cut', 'incomplete', lacks)
    assert status_of(destination, 'cut')[0] == 'incomplete'
    assert 'the mirror of cut is incomplete: cut: ' + lacks in Console(
        '-b', destination.bootstrap, '--timeout', '30', 'cluster', 'check', '--sample', '0'
    ).finish(1)
    assert 'would be continued, but is incomplete: ' + lacks in pair.run('cut', '--dry-run').finish()
    assert 'may be missing from offset 10; lacks 2 to 5' in pair.mirror('failover', 'cut', '--dry-run').finish()
    assert lacks in pair.promote('cut', '--dry-run', status=1)
    assert lacks in pair.promote('cut', status=1)
    assert destination.try_write('cut') == POLICY_VIOLATION

    # A new mirror knows of the loss before it has compared anything.
    mirror.stop()
    line = destination.requests.reports()['cut', 0].line
    mirror = pair.run('cut')
    assert (
        mirror.until(
            'its first report', lambda: (report := destination.requests.reports()['cut', 0]).line != line and report
        ).state
        == 'incomplete'
    )

    with destination.brokers[0].connect() as conn:
        assert conn.delete_topic('cut') == 0
    pair.wait_for_report(mirror, 'cut', 'following')
    pair.promote('cut')
    pair.assert_equal('cut', 8)


def test_expired_records_are_missing_only_once_the_source_keeps_them():
    pair = start_pair()
    pair.source.create('aged', settings={'retention.ms': str(HOUR_MS)})
    pair.source.requests.produce(
        'aged', {0: batch_of([b'old'] * 5, timestamp_ms=int(time.time() * 1000) - 2 * HOUR_MS)}, lambda *_: None
    )
    mirror = pair.run('aged')
    pair.wait_for_records(mirror, 'aged')
    assert wait_for_start(pair, mirror, 'aged') == 5
    pair.source.write('aged', 5)
    pair.wait_for_report(mirror, 'aged', 'following')
    assert wait_for_later_reports(pair, mirror, 'aged').state == 'following'
    pair.promote('aged', '--dry-run')

    pair.source.alter('aged', {'retention.ms': str(3 * HOUR_MS)})
    pair.wait_for_report(mirror, 'aged', 'incomplete', 'lacks the offsets 0 to 4')
    delete_records(pair.source, 'aged', 5)
    pair.wait_for_report(mirror, 'aged', 'following')
    assert mirror.log().count('aged is incomplete') == 1


def test_a_size_limit_explains_only_a_copy_of_that_size():
    pair = start_pair()
    pair.source.create('sized', settings={'retention.bytes': '1500000'})  # Its only segment stays.
    for _ in range(8):
        pair.source.write('sized', 1, size=600000)
    mirror = pair.run('sized', '--config', f'segment.bytes={1 << 20}')
    pair.wait_for_records(mirror, 'sized')
    wait_for_start(pair, mirror, 'sized')
    pair.wait_for_report(mirror, 'sized', 'following')
    assert wait_for_later_reports(pair, mirror, 'sized').state == 'following'
    assert 'incomplete' not in mirror.log() and pair.source.requests.list_offset('sized', which=EARLIEST) == 0

    pair.source.write('sized', 1)
    pair.wait_for_records(mirror, 'sized')
    delete_records(pair.destination, 'sized', 8)
    pair.wait_for_report(mirror, 'sized', 'incomplete', 'lacks the offsets 0 to 7')


def test_an_override_and_a_moved_group_are_differences_but_no_faults(pair):
    source, destination = pair.source, pair.destination
    source.create('chosen', settings={'min.insync.replicas': '2'})
    source.requests.produce(
        'chosen', {0: batch_of([b'old'] * 5, timestamp_ms=int(time.time() * 1000) - 2 * HOUR_MS)}, lambda *_: None
    )
    source.requests.commit('moved', {('chosen', 0): 2})
    override = '--config', f'retention.ms={HOUR_MS}'
    differences = (
        "chosen: retention.ms is 3600000 by the mirror's options (source: 604800000)",
        'chosen: min.insync.replicas is 1 (source: 2)',
    )
    preview = pair.run('chosen', *override, '--dry-run').finish()
    assert 'would be created with 1 partition and 1 replica' in preview and all(text in preview for text in differences)

    mirror = pair.run('chosen', *override)
    pair.wait_for_offsets(mirror, 'moved')
    wait_for_start(pair, mirror, 'chosen')
    destination.requests.commit('moved', {('chosen', 0): 5})
    pair.wait_for_report(mirror, 'chosen', 'following')
    assert wait_for_later_reports(pair, mirror, 'chosen').state == 'following'
    mirror.stop()
    assert 'min.insync.replicas=1 (source: 2)' in pair.mirror('failover', 'chosen', '--dry-run').finish()
    assert differences[0] in pair.promote('chosen', '--dry-run')
    output = pair.promote('chosen')
    assert all(text in output for text in (*differences, 'chosen: group moved keeps the offsets that it has committed'))
    assert destination.topic_settings('chosen')['retention.ms'] == str(HOUR_MS)


def test_the_status_names_the_partition_that_holds_the_groups():
    pair = start_pair()
    source, destination = pair.source, pair.destination
    mirror = pair.start_copy('input', 'output')
    source.requests.commit('transformer', {('input', 0): 3})
    pair.wait_for_offsets(mirror, 'transformer')
    with source.brokers[0].connect() as conn:
        assert conn.delete_topic('output') == 0
    source.create('output')
    source.write('output', 20)
    source.requests.commit('transformer', {('input', 0): 10})
    pair.wait_for_report(mirror, 'input', 'incomplete')
    state, message = status_of(destination, 'input')
    assert state == 'incomplete' and all(text in message for text in ('transformer', 'output-0', 'mirror failover'))
    assert 'output-0' in Console(
        '-b', destination.bootstrap, '--timeout', '30', 'cluster', 'check', '--sample', '0'
    ).finish(1)
    assert 'incomplete input lacks' in pair.mirror('failover', 'input', '--dry-run').finish()

    destination.command('mirror', 'failover', 'output', '--confirm', 'output')
    pair.wait_for_offsets(mirror, 'transformer')
    pair.wait_for_report(mirror, 'input', 'following')


def test_a_low_high_watermark_is_no_divergence(pair):
    """Two of three crashed replicas return with all records, but cannot raise their checkpoints' high watermark."""
    source = Side(3, f'replica.high.watermark.checkpoint.interval.ms={HOUR_MS}').start()
    source.create('lagging', settings={'min.insync.replicas': '3'})
    source.wait_in_sync('lagging', 1)
    source.write('lagging', 100)
    lagging = Pair(source, pair.destination)
    mirror = lagging.run('lagging')
    lagging.wait_for_records(mirror, 'lagging')
    for node in source.brokers:
        node.kill9()
    late, *others = source.brokers
    for node in others:
        node.start(wait=False)
    mirror.until(
        'a report of the high watermark',
        lambda: 'stopped' in mirror.log() or 'high watermark is' in status_of(pair.destination, 'lagging')[1],
        120,
    )
    assert status_of(pair.destination, 'lagging')[0] == 'retrying'

    late.start()
    lagging.wait_for_report(mirror, 'lagging', 'following')
    assert 'stopped' not in mirror.log()


class DroppingProxy(socks_proxy.Proxy):
    """Closes a connection instead of passing on a request with the API key `dropped`."""

    def __init__(self):
        self.dropped = None
        super().__init__({})
        resources.register(self)

    def forward(self, client, node):
        pending = b''
        with contextlib.suppress(OSError):
            while True:
                for sender in select.select([client, node], [], [])[0]:
                    if not (data := sender.recv(1 << 20)):
                        return
                    if sender is node:
                        client.sendall(data)
                    pending += data if sender is client else b''
                    while len(pending) >= (size := 4 + int.from_bytes(pending[:4])):
                        if int.from_bytes(pending[4:6]) == self.dropped:
                            return
                        node.sendall(pending[:size])
                        pending = pending[size:]


def test_a_request_that_keeps_failing_is_reported(pair):
    """Without the source's answer, a later start of the copy is neither a loss nor fine."""
    pair.start_copy('unanswered').stop()
    proxy = DroppingProxy()
    proxy.dropped = LIST_OFFSETS
    delete_records(pair.destination, 'unanswered', 3)
    options = {'contexts': f'[source]\nbootstrap.servers = {pair.source.bootstrap}\nsocks5 = {proxy.address}\n'}
    arguments = '-b', pair.destination.bootstrap, 'mirror', 'run', '--source', 'source', 'unanswered'
    mirror = Console(*arguments, **options)
    assert 'could not be compared' in Console(*arguments, '--dry-run', '--timeout', '15', **options).finish(3)
    pair.wait_for_report(mirror, 'unanswered', 'retrying', 'ListOffsets requests to the source keep failing')
    proxy.dropped = None
    pair.wait_for_report(mirror, 'unanswered', 'incomplete', 'lacks the offsets 0 to 2')


def test_records_above_the_destinations_request_limit_are_named(pair):
    small = Pair(pair.source, Side(1, 'socket.request.max.bytes=1500000').start())
    pair.source.create('large', settings={'max.message.bytes': '3000000'})
    for size in 600000, 600000, 600000, 600000, 2000000:
        pair.source.write('large', 1, size=size)
    mirror = small.run('large')
    small.wait_for_report(mirror, 'large', 'retrying', 'socket.request.max.bytes')
    assert small.destination.requests.list_offset('large') == 4


@pytest.mark.long
@pytest.mark.upgrade
def test_a_destination_with_brokers_of_the_previous_release(pair):
    destination = Side(2, 'offsets.topic.replication.factor=2', controllers=1, software=older_release()).start()
    mixed = Pair(pair.source, destination)
    pair.source.create('mixed', 20)
    pair.source.write('mixed', 10)
    mirror = mixed.run('mixed')
    mixed.wait_for_report(mirror, 'mixed', 'following')
    with destination.broker(destination.requests.leader('mixed', 0)).connect() as conn:
        assert conn.delete_records('mixed', 0, 3) == 0
    mixed.wait_for_report(mirror, 'mixed', 'incomplete')
    state, message = status_of(destination, 'mixed')
    assert state == 'retrying' and 'lacks the offsets 0 to 2' in message

    def count_stored_reports():
        before = sum(destination.requests.ends('__consumer_offsets').values())
        wait_for_later_reports(mixed, mirror, 'mixed')
        return sum(destination.requests.ends('__consumer_offsets').values()) - before

    for node in destination.brokers:
        assert count_stored_reports() >= 40  # An old coordinator needs every report.
        assert node.stop() == 0
        node.software = THIS_BUILD
        node.start()
        destination.wait_in_sync('__consumer_offsets', 3)
        mixed.wait_for_records(mirror, 'mixed')
    wait_for_later_reports(mixed, mirror, 'mixed')
    assert count_stored_reports() < 20
    assert status_of(destination, 'mixed')[0] == 'incomplete'
