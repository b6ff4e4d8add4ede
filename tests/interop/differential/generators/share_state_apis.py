"""Generates the requests that brokers send to the share coordinator (KIP-932), with outdated epochs and overlapping batches."""
from ..broker_fixtures import SHARE_KEY
from ..normalize_ids import UNKNOWN_UUID
from ..scenario import Changes, family, generator
from .random_values import create_topic


@family
def share_state(s):
    create_topic(s, 'a', 2)
    create_topic(s, 'b', 1)
    s.request('InitializeShareGroupState', 0, dict(GroupId=s.prefix + 'g', Topics=[
        dict(TopicId=topic.id, Partitions=[dict(Partition=0, StartOffset=-1)]) for topic in s.topics]))


def send(s, make_fields=dict):
    def make_topic():
        partitions = s.some(lambda: dict(make_fields(), Partition=s.usually(s.pick(0, 0, 1), -1, 2)), key=lambda one: one['Partition'])
        return dict(TopicId=s.usually(s.choice(s.topics).id, UNKNOWN_UUID), Partitions=partitions)
    s.send(GroupId=s.usually(s.prefix + 'g', s.prefix + 'a:b', ''), Topics=s.some(make_topic, key=lambda one: one['TopicId']))


def pick_epoch(s):
    """Returns a leader epoch that rises during the scenario, or now and then an older one."""
    return s.usually(s.step // 20, s.step // 20 - 1, -1)


def pick_batch(s):
    first = s.step // 4 + s.randrange(20)
    return dict(FirstOffset=first, LastOffset=first + s.randrange(6), DeliveryState=s.pick(0, 2, 3, 4), DeliveryCount=s.pick(0, 1, 1, 2))


@generator('InitializeShareGroupState', Changes.LOGS, share_state=1)
def initialize_share_group_state(s):
    # No state epoch is used twice, because Barnabas may take the second request for a delayed copy.
    send(s, lambda: dict(StateEpoch=s.usually(2 * s.step, 2 * s.step - 41), StartOffset=s.randrange(-1, 10)))


@generator('WriteShareGroupState', Changes.LOGS, share_state=8)
def write_share_group_state(s):
    send(s, lambda: dict(StateEpoch=s.usually(2 * s.step, s.step, -1), LeaderEpoch=pick_epoch(s), StartOffset=s.usually(s.step // 4 + s.randrange(3), -1, 0),
                         DeliveryCompleteCount=s.randrange(-1, 5), StateBatches=[pick_batch(s) for _ in range(s.randrange(6))]))


@generator('ReadShareGroupState', Changes.LOGS, share_state=5)
def read_share_group_state(s):
    send(s, lambda: dict(LeaderEpoch=pick_epoch(s)))


@generator('ReadShareGroupStateSummary', share_state=3)
def read_share_group_state_summary(s):
    send(s, lambda: dict(LeaderEpoch=pick_epoch(s)))


@generator('DeleteShareGroupState', Changes.LOGS, share_state=0.4)
def delete_share_group_state(s):
    send(s)


@generator('FindCoordinator', share_state=1)
def find_share_coordinator(s):
    topic_id = SHARE_KEY.split(':')[1]
    keys = s.some(lambda: ':'.join([s.usually(s.pick('g', 'a:b'), '', ' '), s.usually(topic_id, 'topic', ''), s.usually('0', '-1', '+07', 'x')]))
    s.send(Key=SHARE_KEY, KeyType=2 if s.version > 0 else 0, CoordinatorKeys=keys)
