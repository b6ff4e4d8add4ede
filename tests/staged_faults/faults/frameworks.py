"""The faults of share groups and of Kafka Streams applications. stage.py describes the form of a fault."""
from tests.staged_faults.applications import ShareGroup, StreamsGroup
from tests.staged_faults.deployment import wait_until
from tests.staged_faults.faults.consumers import crash_on_poison, members_left
from tests.staged_faults.stage import diagnosed

ONE_BY_ONE = {'max.poll.records': 1, 'share.acquire.mode': 'record_limit'}
STREAMS_COMMIT_INTERVAL_S, SHARE_LOCK_MS = 30, 30_000  # These are Kafka's defaults.


def share_workers_died(stage):
    is_killed = stage.choose('killed', 'closed') == 'killed'
    return members_left(stage, lambda _: stage.start(stage.random.randint(1, 2), kind=ShareGroup, restart_s=1 if is_killed else None))


def share_discards(stage):
    """A dependency is down, so the workers release each record until it reaches the delivery limit."""
    group = stage.start(stage.random.randint(1, 2), stage.random.randint(1, 2), stage.random.randint(2, 4), kind=ShareGroup)
    yield
    for member in group.members:
        member.set(release=1)
    yield diagnosed(group, 'discards records')
    for member in group.members:
        member.set(release=0)
    forget_lost_records(stage)
    assert stage.may_skip, 'no record was discarded'


def forget_lost_records(stage):
    """Waits until the group processes new records, and accepts the loss of the earlier ones that it has not processed."""
    group, ends = stage.group, list(stage.group.topic.produced)
    wait_until('the group processes new records', lambda: all(map(group.has_processed, group.topic.partitions, ends)))
    stage.may_skip = {(partition, sequence) for partition, sequence in group.skipped.copy() if sequence < ends[partition]}
    wait_until('the group finishes all new records', lambda: group.skipped <= stage.may_skip)


def share_locks_expire(stage):
    group = stage.start(stage.random.randint(1, 2), stage.random.randint(1, 2), kind=ShareGroup)
    yield
    for member in group.members:
        member.set(batch_ms=SHARE_LOCK_MS + stage.random.randint(3000, 10_000))
    yield diagnosed(group, 'locks expire')
    assert any(member.events['error'] for member in group.members), 'no acknowledgement came too late'
    for member in group.members:
        member.set(batch_ms=0)
    forget_lost_records(stage)


def share_too_slow(stage):
    members, member_rate = stage.random.randint(1, 2), stage.random.randint(6, 10)
    group = stage.start(members, 1, member_rate, kind=ShareGroup, **ONE_BY_ONE)
    yield
    for member in group.members:
        member.set(record_ms=1000 / (member_rate * stage.random.uniform(0.3, 0.6)))
    yield diagnosed(group, 'too few consumers', 'slow consumers', 'falls behind')
    assert not group.is_caught_up()
    for member in group.members:
        member.set(record_ms=0)
    stage.expect_recovery()


def start_streams(stage, members=None, **options):
    """Returns an application that has committed. Streams has its own variant of the KIP-848 protocol."""
    stage.protocol = 'streams' if stage.protocol == 'consumer' else stage.protocol
    group = stage.start(members or stage.random.randint(1, 2), stage.random.randint(1, 2), kind=StreamsGroup, **options)
    wait_until('the application commits', lambda: len(stage.deployment.committed_offsets(group.name)) == len(group.topic.partitions))
    return group


def streams_stopped(stage):
    return members_left(stage, start_streams)


def streams_stuck(stage):
    group = start_streams(stage, retry_ms=1000)
    yield
    stage.add_poison(stage.random.choice(group.topic.partitions))
    wait_until('the processor fails', lambda: any(member.events['retrying'] for member in group.members))
    yield diagnosed(group, 'stuck', usual_pause_s=STREAMS_COMMIT_INTERVAL_S)
    stage.skip_poison()
    stage.expect_recovery()


def streams_crash_loop(stage):
    start_streams(stage, 1, restart_s=stage.random.randint(10, 20), exit=stage.choose('close', 'kill'))
    yield from crash_on_poison(stage, usual_pause_s=STREAMS_COMMIT_INTERVAL_S)


def streams_restoring(stage):
    """An instance is replaced, and its successor has no local state. A delay for each record stands in for gigabytes of state."""
    group, records = start_streams(stage, 1), 40_000
    group.topic.burst(records / len(group.topic.partitions), 1000)
    group.wait_healthy()
    yield
    group.options['restore_ms'] = stage.random.randint(240, 400) * 1000 / records
    group.start(group.stop())
    yield diagnosed(group, 'restoring', usual_pause_s=STREAMS_COMMIT_INTERVAL_S)
    successor, = group.members
    assert successor.events['restoring'] and not group.is_caught_up()
    successor.set(restore_ms=0)
    stage.expect_recovery()
