"""The faults of consumer groups. stage.py describes the form of a fault."""
import math
import re
import time

from tests.staged_faults.applications import HOT_KEY, Group, Topic
from tests.staged_faults.deployment import TOPIC_RESOURCE, wait_until
from tests.staged_faults.stage import Finding, Missed, diagnosed
from tests.support.downloads import confluent_kafka as kafka


def awaits_member(stage):
    """A handler hangs, and the group is doubled. Every member must then give up a partition, so a KIP-848 group waits too."""
    group = stage.start(members=2, partitions_each=stage.random.choice([2, 4]))
    yield
    hung = stage.random.choice(group.members)
    hung.set(batch_ms=3600_000)
    wait_until('the handler hangs', lambda: hung.events['blocked'])
    group.start(2)
    yield diagnosed(group, 'awaits member', client=hung.name)
    assert not group.is_caught_up()
    if stage.protocol == 'classic':
        stage.follow('group remove-member')
        group.members.remove(hung)
    else:
        stage.expect_words('restart it')
        assert not stage.advised('group remove-member')
        group.start(group.stop([hung]))
    stage.expect_recovery()


def keeps_rebalancing(stage):
    crashes = stage.choose('poll interval', 'failing handler') == 'failing handler'
    interval_ms = stage.random.randint(6000, 8000)
    settings = {} if crashes else {'max.poll.interval.ms': interval_ms}
    if settings and (stage.client, stage.protocol) == ('librdkafka', 'classic'):
        settings['session.timeout.ms'] = interval_ms  # librdkafka rejects one above the poll interval.
    group = stage.start(**settings)
    yield
    faulty = stage.random.sample(group.members, 1 if stage.choose('one member', 'all members') == 'one member' else len(group.members))
    for member in faulty:
        member.set(**dict(crash=1) if crashes else dict(batch_ms=interval_ms + 2000))
    yield diagnosed(group, 'keeps rebalancing', client=faulty[0].name if len(faulty) == 1 else None)
    assert sum(member.events['error' if crashes else 'blocked'] for member in faulty) >= 2
    if not crashes:
        stage.expect_words(r'max\.poll\.')
    for member in faulty:
        member.set(crash=0, batch_ms=0)
    stage.expect_recovery()


def write_refused(stage):
    """A new version subscribes to many topics. A low limit stands in for the thousands of topics that exceed the default."""
    # A classic group has one record for all members, and a KIP-848 group one for each.
    one_member_fits = stage.protocol == 'classic' and stage.choose('large group', 'large member') == 'large group'
    group, conn = stage.start(members=3 if one_member_fits else None), stage.deployment.conn
    yield
    names = [stage.random.randbytes(100).hex() for _ in range(stage.random.randint(8, 12) * (1 if one_member_fits else 3))]
    assert not any(conn.create_topics(names, 1, 1).values())
    stage.deployment.set_config(TOPIC_RESOURCE, '__consumer_offsets', 'max.message.bytes', '4096')
    group.options['topics'] = ','.join([group.topic.name, *names])
    group.start(group.stop())
    yield diagnosed(group, 'write refused', is_fixed=lambda: group.is_balanced() and group.is_caught_up())
    assert stage.advised('topic alter __consumer_offsets')
    stage.expect_recovery()


def members_left(stage, start=None):
    group = start(stage) if start else stage.start()
    yield
    count = group.stop()
    yield diagnosed(group, 'members left')
    assert not group.is_caught_up()
    if not start:
        stage.expect_words(r'start')
    group.start(count)
    stage.expect_recovery()


def periodic_job_missed(stage):
    """A job has run often enough to be known as periodic, and then does not come back."""
    group, pause_s = Group(stage.deployment, Topic(stage.deployment, [1, 1], 0), stage.client, stage.protocol), stage.random.randint(20, 40)
    stage.group = group
    for number in range(3):
        time.sleep(pause_s if number else 0)
        group.run_once()
    yield
    group.topic.rates = [2, 2]
    yield diagnosed(group, 'members left', usual_pause_s=pause_s)
    group.run_once()


def idle(stage):
    """A job assigns itself the partitions, and commits only when it ends. A group that had members would take an hour to be idle."""
    partitions = stage.random.randint(2, 6)
    group = stage.start(members=1, partitions_each=partitions, assign=partitions, **{'auto.commit.interval.ms': 3600_000})
    yield
    group.stop()
    stage.run.judge.idle.append(group.name)
    yield Finding(None, group, ('idle',))
    assert 'barnabas group list' in stage.advice['advice'], 'the advice does not lead to the list'
    listing = stage.execute('group', 'list').stdout
    assert all(name in listing for name in stage.run.judge.idle), 'the list lacks an idle group'


def stuck(stage):
    """The handler retries a poison record for ever. With the defaults, only Java's classic consumer would not commit beyond it."""
    settings = {}
    if stage.client == 'librdkafka':
        settings['enable.auto.offset.store'] = 'false'
    elif stage.protocol == 'consumer':
        settings['enable.auto.commit'] = 'false'
    group = stage.start(retry_ms=1000, **settings)
    yield
    topic, owner = group.topic, stage.random.choice(group.members)
    stage.add_poison(stage.random.choice(owner.partitions))
    partition, offset = stage.poison
    wait_until('the handler fails', lambda: owner.events['retrying'])
    yield diagnosed(group, 'stuck', client=owner.name, partition=partition, details=r'%s-%d\s+at\s+offset\s+\d+' % (topic.name[-4:], partition))
    assert re.search(r'\b%d\b' % offset, stage.follow('topic consume')), 'the advised command does not show the poison record'
    stage.skip_poison()
    stage.expect_recovery()


def crash_on_poison(stage, usual_pause_s=0):
    """The rest of a fault whose group consists of services. A crash can hold back all partitions, so the console may name any of them."""
    group = stage.group
    yield
    stage.add_poison(stage.random.choice(group.topic.partitions))
    wait_until('a process exits', lambda: any(member.events['exited'] for member in group.members))
    yield diagnosed(group, 'keeps rebalancing', 'stuck', usual_pause_s=usual_pause_s, names_stalled_offset=True)
    wait_until('a second process exits', lambda: sum(member.events['exited'] for member in group.members) >= 2)
    assert not group.has_processed(*stage.poison)
    # A killed member stays until its session expires, and so does an instance of Streams that closes.
    stage.skip_poison(is_often_empty=type(group) is Group and len(group.members) == 1 and group.options['exit'] == 'close')
    stage.expect_recovery()


def crash_loop(stage, members=1):
    """With its default settings, a consumer would commit the poison record when it closes."""
    settings = {'enable.auto.offset.store' if stage.client == 'librdkafka' else 'enable.auto.commit': 'false'}
    shortest_s = 8 if stage.client == 'java' else 2  # Each start of a JVM takes seconds of CPU time.
    stage.start(members, restart_s=stage.random.randint(shortest_s, 20), exit=stage.choose('close', 'kill'), **settings)
    stage.notes.append('pause %d s' % stage.group.restart_s)
    yield from crash_on_poison(stage)


def crash_loop_of_several(stage):
    return crash_loop(stage, 2 if stage.client == 'java' else stage.random.randint(2, 4))


def crash_loop_without_commit(stage):
    """A new application fails on the first record of an idle partition. It either has no other partition, or keeps committing one."""
    commits_another = stage.client == 'java' and stage.choose('commits another', 'no commit') == 'commits another'
    topic = Topic(stage.deployment, [1] * (1 + commits_another), 0)
    bad = topic.partitions[-1]
    group = stage.group = Group(stage.deployment, topic, stage.client, stage.protocol, restart_s=stage.random.randint(12, 15),
                                exit=stage.choose('close', 'kill'), commit_each=1, **{'enable.auto.commit': 'false'})
    group.positions[bad] = topic.produced[bad]
    assert stage.deployment.conn.delete_records(topic.name, bad, topic.produced[bad]) == 0
    yield
    stage.add_poison(bad)
    topic.rates = [2] * bad + [0]
    group.start(1)
    wait_until('a process exits', lambda: group.members[0].events['exited'])
    yield diagnosed(group, 'keeps rebalancing', 'stuck')
    assert set(stage.deployment.committed_offsets(group.name)) == {(topic.name, number) for number in range(bad)}
    wait_until('the diagnosis names the partition',
               lambda: (stage.deployment.read_json('group describe ' + group.name)[0]['diagnosis'] or {}).get('partition') == bad)
    stage.skip_poison(is_often_empty=group.options['exit'] == 'close')
    topic.rates[bad] = 2
    stage.expect_recovery()


def start_loaded(stage, members, partitions_each, load):
    """Starts a group that is busy for the fraction `load` of the time. Returns it and a member's capacity in records per second."""
    capacity = stage.random.randint(60, 100)
    return stage.start(members, partitions_each, capacity * load / partitions_each, record_ms=1000 / capacity), capacity


def slow_member(stage):
    partitions_each, member_rate = stage.random.randint(1, 3), stage.random.randint(80, 110)
    group = stage.start(3, partitions_each, member_rate / partitions_each, record_ms=2)
    yield
    slow = stage.random.choice(group.members)
    slow.set(record_ms=1000 / (member_rate * stage.random.uniform(0.4, 0.6)))
    yield diagnosed(group, 'slow member', client=slow.name)
    assert sum(group.lags()[number] for number in slow.partitions) > sum(group.lags()) / 2
    group.start(group.stop([slow]))
    stage.expect_recovery()


def hot_partition(stage):
    group, capacity = start_loaded(stage, stage.random.randint(3, 4), stage.random.randint(1, 2), load=0.15)
    yield
    topic = group.topic
    hot = topic.hot = stage.random.choice(topic.partitions)
    topic.rates[hot] = capacity * stage.random.uniform(1.5, 2)
    yield diagnosed(group, 'hot partition', partition=hot, details=HOT_KEY)
    assert group.lags()[hot] > sum(group.lags()) / 2
    stage.expect_words(r'\bkey')
    stage.follow('partition describe')
    topic.rates = [sum(topic.rates) / len(topic.rates)] * len(topic.rates)
    stage.expect_falling_lag()


def too_few_consumers(stage):
    partitions_each = stage.random.choice([4, 6])
    group, capacity = start_loaded(stage, stage.random.randint(1, 2), partitions_each, load=0.3)
    yield
    partitions, rate = len(group.topic.partitions), capacity * stage.random.uniform(1.4, 2.2) / partitions_each
    group.topic.rates = [rate] * partitions
    yield diagnosed(group, 'too few consumers')
    advised = int(stage.expect_words(r'at least (\d+) consumers')[1])
    needed = math.ceil(partitions / (capacity // rate))  # A partition cannot be shared.
    stage.notes.append('%d consumers advised, %d needed' % (advised, needed))
    assert len(group.members) < advised <= partitions, '%d consumers cannot help' % advised
    group.start(advised - len(group.members))
    stage.expect_falling_lag()


def open_transaction(stage):
    """A producer with a timeout of 15 minutes dies in a transaction."""
    group, name = stage.start(**{'isolation.level': 'read_committed'}), stage.deployment.new_name()
    producer = kafka.Producer({'bootstrap.servers': stage.deployment.bootstrap, 'transactional.id': name, 'transaction.timeout.ms': 900_000,
                               'log_level': 0})
    producer.init_transactions(120)
    yield
    partition = stage.random.choice(group.topic.partitions)
    producer.begin_transaction()
    producer.produce(group.topic.name, bytes(5), partition=partition)
    assert producer.flush(120) == 0
    del producer
    yield diagnosed(group, 'open transaction', partition=partition)
    assert not group.is_caught_up(), '* aborted a transaction whose producer could still commit it'
    stage.follow('transaction abort', confirm=name)
    stage.expect_recovery()


def catching_up(stage):
    """A burst leaves a backlog. Every estimate counts until the last 30 s, in which the commit interval blurs the truth."""
    partitions_each, load = stage.random.randint(1, 3), stage.random.uniform(0.2, 0.5)
    group, capacity = start_loaded(stage, stage.random.randint(1, 2), partitions_each, load)
    yield
    group.topic.burst(stage.random.randint(90, 110) * capacity * (1 - load) / partitions_each)
    yield diagnosed(group, 'catching up')
    with stage.run.judge.observing():
        wait_until('the group has caught up', group.is_caught_up, 300)
        end = time.monotonic()
    ratios = [eta_s / (end - at) for index, (at, eta_s) in enumerate(stage.run.judge.estimates()) if index == 0 or end - at >= 30]
    if not ratios:
        raise Missed('no command gave the time left')
    stage.notes.append('%d estimates from %.2f to %.2f of the truth' % (len(ratios), min(ratios), max(ratios)))
    if any(abs(ratio - 1) > 1 / 3 for ratio in ratios):
        raise Missed('the estimates, divided by the truth, are ' + ' '.join('%.2f' % ratio for ratio in ratios))
