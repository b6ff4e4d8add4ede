"""Stages each cause of lag, and follows the console's advice for it.

A fault is a generator that takes a Run. It starts the group, injects the fault, confirms the effect with the consumers, and yields the
fields that the diagnosis must have. Once the console has found the cause, it follows the advice and verifies the outcome.
"""
import math
import re
import time

from tests.lagging_groups.deployment import wait_until
from tests.support.record_batch_builder import batch_of

TOPIC_RESOURCE, TRANSACTION_KEY = 2, 1


class Missed(AssertionError):
    """The diagnosis or the estimate was wrong or late. Unlike other failures, a few of these are tolerated."""


def awaits_member(run):
    """A handler hangs, and the group is doubled. Every member must then give up a partition, so a KIP-848 group waits too."""
    group = run.start(members=2, partitions_each=run.random.choice([2, 4]))
    hung = run.random.choice(group.members)
    hung.set(batch_ms=3600_000)
    wait_until('the handler hangs', lambda: hung.events['blocked'])
    group.start(2)
    yield dict(client_id=hung.name)
    assert not group.is_caught_up()
    if run.protocol == 'classic':
        run.follow('group remove-member')
        group.members.remove(hung)
    else:
        run.expect_words('restart it')
        assert not run.advised('group remove-member')
        group.start(group.stop([hung]))
    run.expect_recovery()


def keeps_rebalancing(run):
    crashes = run.choose('poll interval', 'crash loop') == 'crash loop'
    interval_ms = run.random.randint(6000, 8000)
    settings = {} if crashes else {'max.poll.interval.ms': interval_ms}
    if settings and (run.client, run.protocol) == ('librdkafka', 'classic'):
        settings['session.timeout.ms'] = interval_ms  # librdkafka rejects one above the poll interval.
    group = run.start(**settings)
    faulty = run.random.sample(group.members, 1 if run.choose('one member', 'all members') == 'one member' else len(group.members))
    for member in faulty:
        member.set(**dict(crash=1) if crashes else dict(batch_ms=interval_ms + 2000))
    yield dict(client_id=faulty[0].name) if len(faulty) == 1 else {}
    assert sum(member.events['error' if crashes else 'blocked'] for member in faulty) >= 2
    if not crashes:
        run.expect_words(r'max\.poll\.')
    for member in faulty:
        member.set(crash=0, batch_ms=0)
    run.expect_recovery()


def write_refused(run):
    """A new version subscribes to many topics. A low limit stands in for the thousands of topics that exceed the default."""
    # A classic group has one record for all members, and a KIP-848 group one for each.
    one_member_fits = run.protocol == 'classic' and run.choose('large group', 'large member') == 'large group'
    group, conn = run.start(members=3 if one_member_fits else None), run.deployment.conn
    names = [run.random.randbytes(100).hex() for _ in range(run.random.randint(8, 12) * (1 if one_member_fits else 3))]
    assert not any(conn.create_topics(names, 1, 1).values())
    limit = dict(ResourceType=TOPIC_RESOURCE, ResourceName='__consumer_offsets', Configs=[dict(Name='max.message.bytes', Value='4096')])
    assert conn.call('IncrementalAlterConfigs', 0, Resources=[limit])['Responses'][0]['ErrorCode'] == 0
    group.options['topics'] = ','.join([group.topic.name, *names])
    group.start(group.stop())
    yield {}
    assert not any(member.partitions for member in group.members)
    run.follow('topic alter-config')
    run.expect_recovery()


def members_left(run):
    group = run.start()
    count = group.stop()
    yield {}
    run.expect_words(r'start')
    group.start(count)
    run.expect_recovery()


def idle(run):
    """A job assigns itself the partitions, and commits only when it ends. A group that had members would take an hour to be idle."""
    partitions = run.random.randint(2, 6)
    group = run.start(members=1, partitions_each=partitions, assign=partitions, **{'auto.commit.interval.ms': 3600_000})
    group.stop()
    run.idle.append(group.name)
    yield {}
    listing = run.follow('group list')
    assert all(name in listing for name in run.idle), 'the list lacks an idle group'


def stuck(run):
    """The handler retries a poison record for ever. With the defaults, only Java's classic consumer would not commit beyond it."""
    settings = {}
    if run.client == 'librdkafka':
        settings['enable.auto.offset.store'] = 'false'
    elif run.protocol == 'consumer':
        settings['enable.auto.commit'] = 'false'
    group = run.start(retry_ms=1000, **settings)
    topic, owner = group.topic, run.random.choice(group.members)
    partition = run.random.choice(owner.partitions)
    offset = topic.produce({partition: 1}, is_marked=True)[partition]
    run.poison = partition, offset
    wait_until('the handler fails', lambda: owner.events['retrying'])
    yield dict(client_id=owner.name, topic=topic.name, partition=partition)
    assert re.search(r'\b%d\b' % offset, run.follow('topic consume')), 'the advised command does not show the poison record'
    count = group.stop()
    assert run.advised('group skip'), 'the advice does not name the skip'
    run.execute(*(str(offset) if word == 'OFFSET' else word for word in run.advised('group skip')[0]), '--confirm', group.name)
    group.start(count)
    run.expect_recovery()


def start_loaded(run, members, partitions_each, load):
    """Starts a group that is busy for the fraction `load` of the time. Returns it and a member's capacity in records per second."""
    capacity = run.random.randint(60, 100)
    return run.start(members, partitions_each, capacity * load / partitions_each, record_ms=1000 / capacity), capacity


def slow_member(run):
    partitions_each, member_rate = run.random.randint(1, 3), run.random.randint(80, 110)
    group = run.start(3, partitions_each, member_rate / partitions_each, record_ms=2)
    slow = run.random.choice(group.members)
    slow.set(record_ms=1000 / (member_rate * run.random.uniform(0.4, 0.6)))
    yield dict(client_id=slow.name)
    assert sum(group.lags()[number] for number in slow.partitions) > sum(group.lags()) / 2
    group.start(group.stop([slow]))
    run.expect_recovery()


def hot_partition(run):
    group, capacity = start_loaded(run, run.random.randint(3, 4), run.random.randint(1, 2), load=0.15)
    topic = group.topic
    hot = run.random.choice(topic.partitions)
    topic.rates[hot] = capacity * run.random.uniform(1.5, 2)
    yield dict(topic=topic.name, partition=hot)
    assert group.lags()[hot] > sum(group.lags()) / 2
    run.expect_words(r'\bkey')
    run.follow('topic consume')
    topic.rates = [sum(topic.rates) / len(topic.rates)] * len(topic.rates)
    run.expect_falling_lag()


def too_few_consumers(run):
    partitions_each = run.random.choice([4, 6])
    group, capacity = start_loaded(run, run.random.randint(1, 2), partitions_each, load=0.3)
    partitions, rate = len(group.topic.partitions), capacity * run.random.uniform(1.4, 2.2) / partitions_each
    group.topic.rates = [rate] * partitions
    yield {}
    advised = int(run.expect_words(r'at least (\d+) consumers')[1])
    needed = math.ceil(partitions / (capacity // rate))  # A partition cannot be shared.
    run.notes.append('%d consumers advised, %d needed' % (advised, needed))
    assert len(group.members) < advised <= partitions, '%d consumers cannot help' % advised
    group.start(advised - len(group.members))
    run.expect_falling_lag()


def open_transaction(run):
    """A producer with a timeout of 15 minutes dies in a transaction."""
    group, conn, name = run.start(**{'isolation.level': 'read_committed'}), run.deployment.conn, run.deployment.new_name()
    topic, partition, producer = group.topic.name, run.random.choice(group.topic.partitions), {}

    def has_producer_id():
        conn.find_coordinator(name, TRANSACTION_KEY)
        producer.update(conn.call('InitProducerId', 1, TransactionalId=name, TransactionTimeoutMs=900_000))
        return producer['ErrorCode'] == 0
    wait_until('the producer has an id', has_producer_id)
    identity = producer['ProducerId'], producer['ProducerEpoch']
    conn.call('AddPartitionsToTxn', 1, V3AndBelowTransactionalId=name, V3AndBelowProducerId=identity[0],
              V3AndBelowProducerEpoch=identity[1], V3AndBelowTopics=[dict(Name=topic, Partitions=[partition])])
    assert conn.produce(topic, {partition: batch_of([bytes(5)], identity)}, TransactionalId=name)[partition][0] == 0
    yield dict(topic=topic, partition=partition)
    assert not group.is_caught_up()
    run.follow('transaction abort', confirm=name)
    run.expect_recovery()


def partition_unavailable(run):
    group = run.start(nodes=2, partitions_each=run.random.randint(2, 3))
    node = run.deployment.cluster.broker(2)
    with group.topic.lock:  # No write is in doubt.
        node.kill9() if run.choose('killed', 'stopped') == 'killed' else node.stop()
    yield dict(topic=group.topic.name, partition=group.topic.leaders.index(2))
    with group.topic.lock:
        node.start()
    run.expect_recovery()


def catching_up(run):
    """A burst leaves a backlog. Every estimate counts until the last 30 s, in which the commit interval blurs the truth."""
    partitions_each, load = run.random.randint(1, 3), run.random.uniform(0.2, 0.5)
    group, capacity = start_loaded(run, run.random.randint(1, 2), partitions_each, load)
    group.topic.burst(run.random.randint(90, 110) * capacity * (1 - load) / partitions_each)
    yield {}
    with run.observing():
        wait_until('the group has caught up', group.is_caught_up, 300)
        end = time.monotonic()
    ratios = [eta_s / (end - at) for index, (at, eta_s) in enumerate(run.estimates()) if index == 0 or end - at >= 30]
    run.notes.append('%d estimates from %.2f to %.2f of the truth' % (len(ratios), min(ratios), max(ratios)))
    if any(abs(ratio - 1) > 1 / 3 for ratio in ratios):
        raise Missed('the estimates, divided by the truth, are ' + ' '.join('%.2f' % ratio for ratio in ratios))


FAULTS = {fault.__name__.replace('_', ' '): fault for fault in (
    awaits_member, keeps_rebalancing, write_refused, members_left, idle, stuck, slow_member, hot_partition, too_few_consumers,
    open_transaction, partition_unavailable, catching_up)}
