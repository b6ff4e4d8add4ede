"""The console on each row of the table of other Kafkas. A row's tests share its cluster."""

import json
import re
import time

import pytest

from tests.console.other_kafkas_fixture import ROWS, Member, OtherKafka


def start(name, **changes):
    """The group `billing` is running, with a lag of 7."""
    kafka = OtherKafka(name, **changes)
    kafka.member = Member(kafka.requests, 'billing')
    kafka.member.commit({('orders', 0): 3, ('orders', 1): 4})
    return kafka


@pytest.fixture(scope='module', params=ROWS)
def kafka(request):
    return start(request.param)


def read_json(kafka, line):
    return json.loads(kafka.run(line + ' --format json').stdout)


def test_lag(kafka):
    assert re.search('orders 0 3 10 7 .* orders 1 4 4 0 ', kafka.run('group describe billing --sample 0').text)
    assert re.search(r'billing Stable \S+ range \d 1 7 ', kafka.run('group list --sample 0').text)


def test_topics_and_brokers(kafka):
    topics = {row['topic']: row for row in read_json(kafka, 'topic list --sample 0')}
    assert topics['orders']['replication_factor'] == (len(kafka.brokers) if kafka.vendor.lists_replicas else None)
    partitions = read_json(kafka, 'partition list orders --sample 0')
    assert [row['high_watermark'] for row in partitions] == [10, 4]
    assert sum(row['leaders'] for row in read_json(kafka, 'broker list --sample 0')) >= 3


def test_health_names_what_it_cannot_check(kafka):
    done = kafka.run('cluster check --sample 0', status=None)
    text = done.text
    assert done.returncode in {0, 1}, text
    assert not re.search('OffsetFetch|Metadata|ListOffsets|NOT_CONTROLLER|did not return|has no replicas', text), text
    for api in 'DescribeLogDirs', 'DescribeQuorum', 'ListPartitionReassignments':
        assert text.count(api) == int(not kafka.offers(api)), text


def test_an_unknown_group(kafka):
    text = kafka.run('group describe nobody --sample 0', status=3).text
    assert 'group nobody: not found' in text
    assert 'incomplete' not in text


def test_records(kafka):
    assert [f'order-{n}' for n in range(10)] == re.findall(r'order-\d', kafka.run('topic consume orders-0').stdout)
    kafka.create('notes', 1)
    if kafka.offers('InitProducerId'):
        kafka.run('topic produce notes one two')
        assert kafka.requests.ends('notes') == {('notes', 0): 2}
    else:
        assert 'InitProducerId: not supported' in kafka.run('topic produce notes one', status=1).text


def test_topic_changes(kafka):
    kafka.run('topic create returns 1 1')
    changes = {
        'CreatePartitions': 'alter returns --partitions 2 --confirm returns',
        'IncrementalAlterConfigs': 'alter returns max.message.bytes=2000000',
        'DeleteTopics': 'delete returns --confirm returns',
    }
    for api, line in changes.items():
        assert ('Done: ' in kafka.run('topic ' + line, status=None).text) == kafka.offers(api), line


def test_a_stopped_group(kafka):
    """Event Hubs does not list it."""
    kafka.requests.commit('stopped', {('orders', 0): 5})
    assert 'orders 0 5 10 5 ' in kafka.run('group describe stopped --sample 0').text
    kafka.run('group reset stopped earliest --confirm stopped')
    assert kafka.requests.offsets('stopped') == {('orders', 0): 0}
    if kafka.offers('InitProducerId'):
        kafka.run('group skip stopped orders-0 1 --confirm stopped')
        assert kafka.requests.offsets('stopped') == {('orders', 0): 2}


def test_rebalancing_needs_the_sizes(kafka):
    done = kafka.run('cluster rebalance --dry-run', status=None)
    assert ('Cannot balance' in done.text) != kafka.offers('DescribeLogDirs'), done.text


def test_apply_changes_and_prunes(kafka, tmp_path):
    """A quota that no file can list is not pruned."""
    lines = ['topics: []', 'prefix: old']
    if kafka.offers('DescribeAcls'):
        lines = ['acls: [{principal: "User:app", resource: "topic:old", operations: [Read]}]', *lines]
    (tmp_path / 'old.yaml').write_text('\n'.join(lines))
    kafka.create('old', 1)
    can_plan = kafka.offers('DescribeConfigs')
    kafka.run(f'cluster apply {tmp_path}/old.yaml --prune --confirm cluster', status=0 if can_plan else 1)
    assert ('old' not in kafka.run('topic list --names').stdout.split()) == can_plan
    if kafka.offers('DescribeAcls'):
        assert 'app allow Read topic:old' in kafka.run('acl list').text
        (tmp_path / 'quotas.yaml').write_text('quotas: [{user: shop, limits: {producer_byte_rate: 1000000}}]')
        assert 'Nothing to do' in kafka.run(f'cluster apply {tmp_path}/quotas.yaml --prune --confirm cluster').text


def test_quotas_that_kafka_lacks_are_listed_and_left_out_of_an_export():
    quotas = (
        ({'user': 'shop', 'client-id-prefix': 'night-'}, 'producer_byte_rate', 5e5),
        ({'user': 'shop'}, 'leader_rate', 7.0),
    )
    kafka = start('redpanda-24.3', quotas=quotas, followers_list_offsets=True)
    assert 'orders 0 3 10 7 ' in kafka.run('group describe billing --sample 0').text
    assert 'user=shop client-id-prefix=night- produce 0.5 MB/s' in kafka.run('quota list').text
    assert quotas[0][0] in [row['entity'] for row in read_json(kafka, 'quota list')]
    exported = kafka.run('cluster export --only acls,quotas --format json', status=3)
    assert 'RedpandaRole:auditors' in exported.stderr
    assert json.loads(exported.stdout)['quotas'] == [{'user': 'shop', 'limits': {'producer_byte_rate': '1000000'}}]
    assert json.loads(exported.stdout)['incomplete'] == [
        'quota user=shop client-id-prefix=night- producer_byte_rate=500000 is left out: Kafka has no such entity',
        'quota user=shop leader_rate=7 is left out: Kafka has no such limit',
    ]


def test_a_leader_without_replicas_is_asked():
    assert 'orders 0 3 10 7 ' in start('event-hubs').run('group describe billing --sample 0').text


@pytest.mark.slow
def test_many_groups_on_a_broker_that_takes_one_for_each_request():
    kafka = OtherKafka('msk-serverless')
    for number in range(120):
        kafka.requests.commit(f'group-{number}', {('orders', 0): number % 10, ('orders', 1): 4})
    lags = {row['group']: row['lag'] for row in read_json(kafka, 'group list --sample 0')}
    assert lags == {f'group-{number}': 10 - number % 10 for number in range(120)}


@pytest.mark.slow
@pytest.mark.parametrize(
    ('api', 'line', 'expected'),
    [
        ('Fetch', 'topic consume orders-0', 'complete: 10 records'),
        ('Fetch', 'topic copy orders prices', 'Copied 14 records'),
        ('InitProducerId', 'topic produce orders-1 one two', 'Produced 2 records'),
        ('ListGroups', 'group describe billing --sample 0', 'orders 0 3 10 7 '),
    ],
)
def test_a_throttle_is_waited_out(api, line, expected):
    """The throttle outlasts the default timeout, and the retries after it."""
    throttle_s = 12
    kafka = start('msk')
    kafka.stand_in.throttles[api] = throttle_s * 1000
    started = time.monotonic()
    done = kafka.run(line, timeout='')
    assert expected in done.text
    assert 'incomplete' not in done.text.lower()
    assert time.monotonic() - started > throttle_s
