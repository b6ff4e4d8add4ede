"""`barnabas mirror` copies the offsets of every kind of group, but never before the records that they depend on."""

import collections
import contextlib
import re
import struct
import threading
import time

import pytest

from tests.console import socks_proxy
from tests.integration.mirror_fixture import EARLIEST, Console, Producer, Requests, Side
from tests.integration.test_mirror import POLICY_VIOLATION, Pair, delete_records
from tests.support import resources
from tests.support.coordinator_calls import call_coordinator
from tests.support.protocol_codec import find_api
from tests.support.retrying_client import GROUP
from tests.support.share_consumer import ShareConsumer
from tests.support.software import older_release

slow = pytest.mark.slow

OFFSET_FETCH, LIST_GROUPS, API_VERSIONS = 9, 16, 18
SHARE = ('share.coordinator.state.topic.num.partitions=1',)
AUTHORIZER = (
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
)


@pytest.fixture(scope='module')
def pair():
    return Pair(Side(1, *SHARE, *AUTHORIZER).start(), Side(1, *SHARE).start())


class SourceProxy(socks_proxy.Proxy):
    """Counts a mirror's requests to its source. It can hide groups, and the later versions of OffsetFetch."""

    def __init__(self, pair, offset_fetch_version=10):
        self.counts, self.hidden, self.offset_fetch_version = collections.Counter(), set(), offset_fetch_version
        super().__init__({})
        resources.register(self)
        self.pair = pair

    def mirror(self, verb, *arguments):
        contexts = f'[old]\nbootstrap.servers = {self.pair.source.bootstrap}\nsocks5 = {self.address}\n'
        return Console(
            '-b', self.pair.destination.bootstrap, 'mirror', verb, '--source', 'old', *arguments, contexts=contexts
        )

    def forward(self, client, broker):
        requests = {}

        def forward_requests():
            with contextlib.suppress(OSError), client.makefile('rb') as frames:
                while size := frames.read(4):
                    frame = frames.read(int.from_bytes(size))
                    requests[frame[4:8]] = key, _ = struct.unpack_from('>hh', frame)
                    self.counts[key] += 1
                    broker.sendall(size + frame)
                broker.shutdown(2)

        threading.Thread(target=forward_requests, daemon=True).start()
        with contextlib.suppress(OSError), broker.makefile('rb') as frames:
            while size := frames.read(4):
                frame = frames.read(int.from_bytes(size))
                frame = self.edit(*requests.pop(frame[:4]), frame)
                client.sendall(len(frame).to_bytes(4) + frame)

    def edit(self, key, version, frame):
        if key == API_VERSIONS:
            return frame.replace(
                struct.pack('>hhh', OFFSET_FETCH, 1, 10),
                struct.pack('>hhh', OFFSET_FETCH, 1, self.offset_fetch_version),
            )
        if key == LIST_GROUPS:
            api = find_api('ListGroups')
            body = api.decode_response(version, int.from_bytes(frame[:4]), frame)
            body['Groups'] = [group for group in body['Groups'] if group['GroupId'] not in self.hidden]
            return frame[:5] + api.response.encode(body, version)
        return frame

    def count_samples(self, mirror, samples):
        """Returns the requests of that many samples, by API key."""
        first = self.counts[LIST_GROUPS]
        mirror.until('the next sample', lambda: self.counts[LIST_GROUPS] > first)
        before = self.counts.copy()
        mirror.until('more samples', lambda: self.counts[LIST_GROUPS] >= before[LIST_GROUPS] + samples, 120)
        return self.counts - before


def set_start_offset(side, group, topic, offset):
    topics = [{'TopicName': topic, 'Partitions': [{'PartitionIndex': 0, 'StartOffset': offset}]}]
    call_coordinator(side.requests, GROUP, group, 'AlterShareGroupOffsets', 0, GroupId=group, Topics=topics)


def start_offsets(side, group):
    response = call_coordinator(
        side.requests, GROUP, group, 'DescribeShareGroupOffsets', 0, Groups=[{'GroupId': group, 'Topics': None}]
    )
    return {topic['TopicName']: topic['Partitions'][0]['StartOffset'] for topic in response['Groups'][0]['Topics']}


def stop_copy(pair, mirror, topic):
    """The source gets another topic of that name, with records that the mirror does not copy."""
    mirror.pause()
    with pair.source.brokers[0].connect() as conn:
        assert conn.delete_topic(topic) == 0
    pair.source.create(topic)
    pair.source.write(topic, 3)
    mirror.resume()
    pair.wait_for_report(mirror, topic, 'stopped')


@slow
def test_a_group_that_always_has_an_open_transaction_arrives(pair):
    mirror = pair.start_copy('eos.orders', 'eos.invoices')
    key, producer = ('eos.orders', 0), Producer(pair.source.requests, 'eos')
    mirror.pause()
    for offset in 3, 6:
        producer.send_offsets('eos', {key: offset})
        producer.end(True)
        producer.wait_for_markers()
        producer.send_offsets('eos', {key: offset + 1})
        mirror.resume()
        mirror.until(
            'the last committed offset', lambda offset=offset: pair.destination.requests.offsets('eos') == {key: offset}
        )
        mirror.pause()
    assert 'group eos has offsets of eos.orders in an open transaction' in pair.promote('eos.orders', status=1)
    producer.end(False)


@slow
def test_offsets_arrive_while_the_output_always_has_an_open_transaction(pair):
    """No sample's end is ever reached while that sample is the latest."""
    mirror = pair.start_copy('overlap.in', 'overlap.out')
    producers = collections.deque(Producer(pair.source.requests, f'overlap{number}') for number in range(2))
    producers[0].send('overlap.out', {0: [(b'k', b'v')]})
    pair.source.requests.commit('overlap', {('overlap.in', 0): 4})

    def step():
        producers[1].send('overlap.out', {0: [(b'k', b'v')]})
        time.sleep(2)
        producers[0].end(True)
        producers[0].wait_for_markers()
        producers.rotate()
        return pair.destination.requests.offsets('overlap')

    assert mirror.until('the offset', step, 120) == {('overlap.in', 0): 4}
    producers[0].end(True)


@slow
def test_a_group_waits_only_for_the_topics_that_its_users_may_read_or_write(pair):
    source, destination = pair.source, pair.destination
    for user, topic in ('billing', 'acl.invoices'), ('shipping', 'acl.parcels'):
        source.command('acl', 'create', user, 'read', f'group:acl.{user}')
        source.command('acl', 'create', user, 'write', f'topic:{topic}')
    mirror = pair.start_copy('acl.orders', 'acl.invoices', 'acl.parcels')
    stop_copy(pair, mirror, 'acl.invoices')
    orders = 'acl.orders', 0
    for group in 'acl.billing', 'acl.unknown':
        source.requests.commit(group, {orders: 5})
    for offset in 5, 6:
        source.requests.commit('acl.shipping', {orders: offset})
        pair.wait_for_offsets(mirror, 'acl.shipping')

    # An operator cuts the producer off, which does not bring its records to the destination.
    source.command('acl', 'delete', 'billing', 'write', 'topic:acl.invoices', '--confirm', 'cluster')
    source.command('acl', 'create', 'auditor', 'read', 'topic:acl.invoices')
    mirror.until('the text of the wait', lambda: 'barnabas mirror failover acl.invoices' in mirror.log(), 120)
    mirror.until(
        'the status',
        lambda: (
            'wait for acl.invoices-0, which has stopped (one of 2 groups' in str(destination.console('mirror list'))
        ),
    )
    assert not destination.requests.offsets('acl.billing') and not destination.requests.offsets('acl.unknown')

    pair.mirror('failover', 'acl.invoices', '--confirm', 'acl.invoices').finish()
    for group in 'acl.billing', 'acl.unknown':
        pair.wait_for_offsets(mirror, group)


@slow
def test_an_offset_waits_for_the_copy_of_its_own_partition(pair):
    source = pair.source
    source.command('acl', 'create', 'reader', 'read', 'group:input.late', 'group:input.prompt')
    source.command('acl', 'create', 'writer', 'read', 'group:input.writer')
    source.command('acl', 'create', 'writer', 'write', 'topic:input.blocked')
    pair.start_copy('input.blocked', 'input.free').stop()
    producer = Producer(source.requests, 'input')
    producer.send('input.blocked', {0: [(b'k', b'v')]})
    source.requests.commit('input.late', {('input.blocked', 0): 11})
    for group in 'input.writer', 'input.prompt':
        source.requests.commit(group, {('input.free', 0): 1})
    started = time.monotonic()
    mirror = pair.run('input.*')
    pair.wait_for_offsets(mirror, 'input.prompt')
    assert time.monotonic() - started >= 15, 'the ACLs released a group from a partition that was only briefly late'
    source.requests.commit('input.prompt', {('input.free', 0): 2})
    pair.wait_for_offsets(mirror, 'input.prompt')
    assert not pair.destination.requests.offsets('input.late')
    producer.end(True)
    pair.wait_for_offsets(mirror, 'input.late')


@slow
@pytest.mark.parametrize('writer', ['split-out', None], ids=['another_user', 'super_user'])
def test_a_group_waits_for_output_that_its_own_user_does_not_write(pair, writer):
    source, name = pair.source, writer or 'super'
    orders, invoices, key = f'{name}.orders', f'{name}.invoices', (f'{name}.orders', 0)
    source.command('acl', 'create', f'{name}-in', 'read', f'group:{name}', f'topic:{orders}')
    source.command('acl', 'create', 'auditor', 'read', f'topic:{invoices}')
    if writer:
        source.command('acl', 'create', writer, 'write', f'topic:{invoices}')
    mirror = pair.start_copy(orders, invoices)
    stop_copy(pair, mirror, invoices)
    source.requests.commit(name, {key: 5})
    mirror.until(
        'the status, or the offset',
        lambda: pair.destination.requests.offsets(name) or f'group {name} wait for {invoices}-0' in mirror.log(),
        120,
    )
    assert not pair.destination.requests.offsets(name)


@slow
def test_a_group_that_the_source_no_longer_lists_arrives(pair):
    proxy, key = SourceProxy(pair), ('unlisted', 0)
    pair.start_copy('unlisted').stop()
    pair.source.requests.commit('unlisted', {key: 3})
    mirror = proxy.mirror('run', 'unlisted')
    pair.wait_for_offsets(mirror, 'unlisted')
    proxy.hidden.add('unlisted')
    proxy.count_samples(mirror, 1)
    pair.source.requests.commit('unlisted', {key: 5})
    pair.wait_for_offsets(mirror, 'unlisted')
    mirror.stop()

    pair.source.requests.commit('unlisted', {key: 10})
    pair.destination.requests.commit('only-here', {key: 1})
    assert '1 group' in proxy.mirror('promote', 'unlisted', '--confirm', 'unlisted').finish()
    assert pair.destination.requests.offsets('unlisted') == {key: 10}
    assert pair.destination.requests.offsets('only-here') == {key: 1}


@slow
def test_offsets_that_the_destination_has_lost_are_committed_again(pair):
    mirror = pair.start_copy('lost')
    pair.source.requests.commit('lost', {('lost', 0): 3})
    pair.wait_for_offsets(mirror, 'lost')
    pair.destination.command('group', 'delete', 'lost', '--confirm', 'lost')
    mirror.until('the offset', lambda: pair.destination.requests.offsets('lost'), 120)


@slow
@pytest.mark.parametrize('offset_fetch_version', [10, 7])
def test_idle_groups_cost_the_source_few_requests(offset_fetch_version):
    pair = Pair(Side(1).start(), Side(1).start())
    proxy = SourceProxy(pair, offset_fetch_version)
    pair.start_copy('idle').stop()
    groups = [f'idle{number}' for number in range(500)]
    for group in groups:
        pair.source.requests.commit(group, {('idle', 0): 3})
    mirror = proxy.mirror('run')
    mirror.until('all offsets', lambda: all(map(pair.destination.requests.offsets, reversed(groups))))
    if offset_fetch_version >= 8:
        assert proxy.count_samples(mirror, 3)[OFFSET_FETCH] <= 2 * 4
    else:
        mirror.until('samples without the idle groups', lambda: proxy.count_samples(mirror, 3)[OFFSET_FETCH] == 0, 120)
    pair.source.requests.commit(groups[0], {('idle', 0): 4})
    pair.wait_for_offsets(mirror, groups[0])


@slow
def test_a_repartition_topic_keeps_what_its_application_may_need(pair):
    topic = 'purge-counts-repartition'
    mirror = pair.start_copy(topic, settings={'retention.ms': '-1'})
    pair.source.requests.commit('purge', {(topic, 0): 4})
    pair.source.requests.commit('abandoned', {(topic, 0): 1})
    # The application has committed offset 8, but the marker has yet to reach its coordinator.
    delete_records(pair.source, topic, 8)
    mirror.until('a trim', lambda: pair.destination.requests.list_offset(topic, which=EARLIEST) > 0)
    assert pair.destination.requests.list_offset(topic, which=EARLIEST) == 4
    pair.source.requests.commit('purge', {(topic, 0): 8})
    mirror.until('the next trim', lambda: pair.destination.requests.list_offset(topic, which=EARLIEST) == 8)


@slow
def test_a_share_group_finishes_its_records_on_the_destination(pair):
    mirror = pair.start_copy('jobs')
    for offset in 6, 2:
        set_start_offset(pair.source, 'workers', 'jobs', offset)
        mirror.until(
            'the start offset', lambda offset=offset: start_offsets(pair.destination, 'workers') == {'jobs': offset}
        )
    assert re.search(r'workers .* mirrored', pair.destination.command('group', 'list'))
    mirror.stop()
    set_start_offset(pair.source, 'workers', 'jobs', 4)
    assert '1 group' in pair.promote('jobs')
    assert re.search(r'workers .* idle', pair.destination.command('group', 'list'))
    worker = ShareConsumer(resources.register(Requests(pair.destination)), 'workers', 'jobs', 0)
    assert worker.poll(set(range(4, 10))) and min(worker.received) == 4


@slow
def test_promote_is_refused_while_a_share_group_is_active_or_cannot_be_copied(pair):
    pair.start_copy('tasks', 'chores').stop()
    set_start_offset(pair.source, 'busy', 'tasks', 0)
    ShareConsumer(resources.register(Requests(pair.source)), 'busy', 'tasks', 0)
    assert 'group busy has offsets in tasks, and is active' in pair.promote('tasks', status=1)

    set_start_offset(pair.source, 'clash', 'chores', 0)
    pair.destination.requests.commit('clash', {('chores', 0): 1})
    assert 'group clash: cannot commit' in pair.promote('chores', status=1)
    assert pair.destination.try_write('chores') == POLICY_VIOLATION
    pair.destination.command('group', 'delete', 'clash', '--confirm', 'clash')
    pair.promote('chores')
    assert start_offsets(pair.destination, 'clash') == {'chores': 0}


@pytest.mark.long
@pytest.mark.upgrade
def test_a_destination_of_the_previous_release_gets_no_unguarded_start_offset(pair):
    old = Pair(pair.source, Side(1, *SHARE, software=older_release()).start())
    old.start_copy('early').stop()
    set_start_offset(old.source, 'early', 'early', 4)
    assert 'release 0.13.0' in old.promote('early', status=1)
    assert not start_offsets(old.destination, 'early')
