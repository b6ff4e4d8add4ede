"""Goes through "Moving in" of common/docs/mirror.md with each row of the table of other Kafkas as the source.

No row has a login, so there are no rights to grant in step 1. tests/interop/test_mirror_sources.py has those.
"""

import time

import pytest

from tests.console.other_kafkas_fixture import OPEN_ACCESS, ROWS, Member, OtherKafka, run_console
from tests.integration.mirror_fixture import Console, Side
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.needs('kcat')

INVALID_TIMESTAMP = 32
YEAR_MS = 365 * 86400 * 1000
TOPICS = 'orders', 'prices'
# The values that Redpanda describes for a topic that was given them. Source: src/v/model/model.cc and
# src/v/kafka/server/handlers/configs/config_response_utils.cc of its repository.
REDPANDA_VALUES = {'compression.type': 'none', 'segment.ms': '-1', 'cleanup.policy': 'none'}


class Move:
    def __init__(self, name):
        self.source, self.destination = OtherKafka(name), Side(1, *OPEN_ACCESS).start()
        self.from_source = f'--source {self.source.address}'

    def run(self, line):
        done = run_console(self.destination.bootstrap, self.destination.root, line + ' --timeout 60')
        assert done.returncode == 0, f'barnabas {line}: status {done.returncode}\n{done.stdout}{done.stderr}'
        return done

    def list_states(self):
        return {row['topic']: row['state'] for row in self.destination.console('mirror list') or []}


def copy_access(move, path):
    """What cannot move is named, and does not keep the rest from moving."""
    source, vendor = move.source, move.source.vendor
    has_api = source.offers('DescribeAcls')
    exported = source.run('cluster export --only acls,quotas', status=0 if has_api and not vendor.quotas else 3)
    path.write_text(exported.stdout)
    move.run(f'cluster apply {path}')
    acls = {(row['principal'], row['resource']) for row in move.destination.console('acl list')}
    quotas = [(row['entity'], row['quota'], row['limit']) for row in move.destination.console('quota list')]
    assert acls == ({('User:shop', 'orders'), *vendor.acls} if has_api else set())
    assert quotas == ([({'user': 'shop'}, 'producer_byte_rate', 1e6)] if has_api else [])
    for entity, _, _ in vendor.quotas:
        assert f'client-id-prefix={entity["client-id-prefix"]}' in exported.stderr
    assert has_api or 'ACLs cannot be listed' in exported.stderr


def check_settings(move):
    """The copy keeps and accepts what the source does. A setting that the source does not describe limits nothing."""
    vendor = move.source.vendor
    described = vendor.defaults | vendor.inherited
    orders, prices = (move.destination.topic_settings(topic) for topic in TOPICS)
    if not move.source.name.startswith('redpanda'):
        for name in 'retention.ms', 'retention.bytes':
            assert orders[name] == described.get(name, '-1'), name
    assert int(orders['max.message.bytes']) >= int(described.get('max.message.bytes', 1 << 20))
    assert ('compact' in prices['cleanup.policy']) == move.source.offers('DescribeConfigs')
    if described.get('delete.retention.ms') == '-1':
        assert int(prices['delete.retention.ms']) > YEAR_MS
        assert orders['retention.ms'] == '-1' or 'delete' not in orders['cleanup.policy']
    in_two_hours = batch_of([b'early'], keys=[b'k'], timestamp_ms=int(time.time() + 7200) * 1000)
    is_limited = described.get('message.timestamp.after.max.ms') == '3600000'
    with move.destination.brokers[0].connect() as conn:
        assert conn.produce('prices', {0: in_two_hours})[0][0] == (INVALID_TIMESTAMP if is_limited else 0)


@pytest.mark.parametrize('name', ROWS)
def test_moving_in(name, tmp_path):
    move = Move(name)
    source, destination = move.source, move.destination
    if name.startswith('redpanda'):
        source.stand_in.topic_settings['orders'] = REDPANDA_VALUES
    consumer = Member(source.requests, 'billing')
    consumer.commit({('orders', 0): 3})

    preview = move.run(f'mirror run {move.from_source} --dry-run').text  # Step 2.
    assert all(topic in preview for topic in TOPICS)
    assert not destination.requests.partitions()

    mirror = Console('-b', destination.bootstrap, 'mirror', 'run', *move.from_source.split())  # Step 3.
    mirror.wait_log('up to date')

    copy_access(move, tmp_path / 'access.yaml')  # Step 4.

    mirror.until('every topic follows', lambda: move.list_states() == dict.fromkeys(TOPICS, 'following'))  # Step 5.
    mirror.until('the first offset arrives', lambda: destination.requests.offsets('billing') == {('orders', 0): 3})
    reasons = destination.console('cluster describe --sample 0')['reasons']
    assert not [reason for reason in reasons if 'mirror' in reason['key'] and reason['severity'] != 'notice']

    source.producer.send('orders', {0: [(b'k', b'last')]})  # Step 6.
    last_offsets = {('orders', 0): 11, ('orders', 1): 2}
    mirror.pause()  # The promotion must find the last offsets itself, also of a group that is no longer listed.
    consumer.commit(last_offsets)
    consumer.leave()

    move.run(f'mirror promote {move.from_source} * --dry-run')  # Step 7.
    move.run(f'mirror promote {move.from_source} * --confirm cluster')
    mirror.resume()

    assert destination.requests.offsets('billing') == last_offsets  # Step 8.
    for topic in TOPICS:
        assert destination.read(topic) == source.read(topic)
    assert destination.try_write('orders') == 0
    check_settings(move)

    source.producer.send('orders', {1: [(b'k', b'forgotten')]})  # Step 9.
    mirror.wait_log('orders-1 has been promoted, but')
    mirror.stop()
    assert not (source.stand_in and source.stand_in.faults)
