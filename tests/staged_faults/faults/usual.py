"""The faults that only a comparison with the past reveals. stage.py describes the form of a fault."""

import time

from tests.staged_faults.applications import Writer
from tests.staged_faults.deployment import wait_until
from tests.staged_faults.patterns import DAY, log_uniform
from tests.staged_faults.stage import Finding, diagnosed

PATIENCE_S = 120  # A silence or a peak may last this long before the deadline begins.


def start(stage, client='librdkafka', **options):
    """Returns the steady topic of the site, and a group that reads it."""
    topic = stage.deployment.steady
    group = topic.start_reader(client, stage.protocol, **options)
    group.wait_healthy()
    stage.notes.append(f'{sum(topic.rates):.1f} records/s')
    return topic, group


def choose_writer(stage, topic):
    return topic.writer if stage.choose('usual writer', 'new writer') == 'usual writer' else Writer(topic)


def unusual(key, pattern, writer, usual_pause_s=PATIENCE_S):
    pattern = pattern.format(topic=writer.topic.name, target=writer.target)
    return Finding(pattern, key=key, topic=writer.topic, client=writer.name, is_dated=True, usual_pause_s=usual_pause_s)


def dead_writer(stage):
    topic, _ = start(stage)
    yield
    if stage.choose('disconnects', 'hangs') == 'hangs':
        topic.writer.factor = 0
    else:
        topic.writer.close()
    yield unusual('topic_quiet', '{topic} has gone quiet', topic.writer)
    topic.writer = Writer(topic, topic.writer.name)


def moved_writer(stage):
    """A new version of the writer has a wrong topic name, which the broker creates."""
    topic, _ = start(stage)
    yield
    topic.writer.factor = 0
    if stage.choose('restarted', 'reconfigured') == 'restarted':
        time.sleep(stage.random.uniform(1, 15))
        topic.writer.connect()
    topic.writer.target = stage.random.choice([topic.name + '_v2', topic.name.replace('-', '_'), topic.name[1:]])
    topic.writer.factor = 1
    yield unusual('writer_moved', 'moved to {target} .*{topic}', topic.writer)
    topic.writer.target = topic.name


def surging_writer(stage):
    topic, _ = start(stage)
    yield
    writer = choose_writer(stage, topic)
    writer.factor = log_uniform(stage.random, 12, 100)
    stage.notes.append(f'{writer.factor:.0f} times')
    yield unusual('rate_surge', '{topic} gets .* usual rate', writer)
    writer.factor = 1


def expired_records(stage):
    topic, _ = start(stage)
    yield
    writer, age_s = choose_writer(stage, topic), topic.retention_s + log_uniform(stage.random, DAY / 24, 400 * DAY)
    is_in_seconds = stage.choose('timestamps in seconds', 'old events') == 'timestamps in seconds'
    writer.clock = lambda: time.time() / 1000 if is_in_seconds else time.time() - age_s
    yield unusual('records_expired', '{topic} gets expired records', writer, 0)
    writer.clock = time.time


def rewound_consumer(stage):
    """The consumer needs at least a quarter of an hour to get back to its committed offset."""
    _, group = start(stage, stage.client, **{'enable.auto.commit': 'false'})
    stage.group, (member,) = group, group.members
    yield
    records = stage.random.choice([10**9, round(log_uniform(stage.random, 20_000, 200_000))])
    member.set(rewind=records, record_ms=stage.random.randint(45, 100))
    wait_until('the consumer jumps back', lambda: member.events['rewound'])
    yield diagnosed(group, 'jumped back', client=member.name, is_dated=True)
    assert not group.is_caught_up()
    group.start(group.stop())
    stage.expect_recovery()
