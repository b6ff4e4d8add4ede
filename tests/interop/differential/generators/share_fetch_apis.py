"""Share consumers on the partition leader (KIP-932). The group's state is initialized directly, so no member has to join.

Kafka fetches while it stores a request's acknowledgements, and releases a closed session's records in the background. A request
that releases records therefore fetches none, and a member acknowledges everything before it closes its session. Kafka narrows
deliveries differently if neighbouring records have different delivery counts, so only members that release all that they hold
go beyond the third delivery.
"""
from ..batch_codec import new_batch
from ..broker_fixtures import TIMEOUT_MS
from ..normalize_ids import UNKNOWN_UUID
from ..scenario import Changes, family, generator
from .random_values import create_topic, past_timestamp

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)


class Member:
    def __init__(self, member_id, is_uniform):
        self.id, self.is_uniform, self.epoch = member_id, is_uniform, 0
        self.held = {}  # The delivery count of each offset.


@family
def share_fetch(s):
    create_topic(s, 'a', 1)
    is_uniform = s.chance(0.4)
    members = [Member('m%d' % i, is_uniform) for i in range(4)]
    s.request('InitializeShareGroupState', 0, dict(GroupId=s.prefix + 'g', Topics=[
        dict(TopicId=s.topics[0].id, Partitions=[dict(Partition=0, StartOffset=0)])]))
    s.api, s.version = 'Produce', s.advertised['Produce'][-1]
    produce(s)
    s.api, s.version = 'ShareFetch', 2
    # The first member waits for the share partition to load, and its idle session keeps it loaded.
    send(s, members[0], 0, [], MaxWaitMs=TIMEOUT_MS, MinBytes=1, MaxRecords=1, BatchSize=1)
    send(s, members[0], 1, batches_of(s, members[0].held, [RELEASE]))
    s.cleanups.append(lambda node: [node.call('ShareAcknowledge', 2, GroupId=s.prefix + 'g', MemberId=member.id, ShareSessionEpoch=-1)
                                    for member in members])
    return members[1:]


@generator('Produce', Changes.LOGS, share_fetch=3)
def produce(s):
    records = [dict(Timestamp=past_timestamp(s), Key=None, Value=b'v', Headers=[]) for _ in range(s.pick(1, 2, 5, 12))]
    s.send(Acks=-1, TimeoutMs=TIMEOUT_MS, TopicData=[
        dict(Name=s.topics[0].name, TopicId=s.topics[0].id, PartitionData=[dict(Index=0, Records=[new_batch(records, 0)])])])


def batches_of(s, offsets, types):
    """Returns acknowledgement batches for the offsets, each with one type for all its offsets or one for each."""
    runs = []
    for offset in sorted(offsets):
        if runs and runs[-1][-1] == offset - 1 and s.chance(0.9):
            runs[-1].append(offset)
        else:
            runs.append([offset])
    return [dict(FirstOffset=run[0], LastOffset=run[-1], AcknowledgeTypes=s.choices(types, k=s.pick(1, len(run)))) for run in runs]


def pick_batches(s, member, types):
    offsets = s.pick(member.held, member.held, [offset for offset in sorted(member.held) if s.chance(0.7)])
    if member.is_uniform:
        offsets, types = member.held, [RELEASE] if RELEASE in types else types
    elif 3 in member.held.values():
        types = [ACCEPT if one == RELEASE else one for one in types]
    first = s.randrange(40)
    mistake = dict(FirstOffset=first, LastOffset=first + s.pick(0, 1, -1, 1000),
                   AcknowledgeTypes=s.pick([ACCEPT], [ACCEPT], [], [ACCEPT] * 3, [5], [-1], [RENEW]))
    return s.usually(batches_of(s, offsets, types), [mistake])


def send(s, member, epoch, batches, **fields):
    topics = [dict(TopicId=s.topics[0].id, Partitions=[dict(PartitionIndex=0, AcknowledgementBatches=batches)])]
    case = 'not held' if any(batch['FirstOffset'] not in member.held for batch in batches) else None
    response = s.send(case, **dict(GroupId=s.prefix + 'g', MemberId=member.id, ShareSessionEpoch=epoch, Topics=topics) | fields)
    if response['ErrorCode'] != 'NONE':
        return
    member.epoch = epoch + 1
    results = [one for topic in response['Responses'] for one in topic['Partitions']]
    if all(one.get('AcknowledgeErrorCode', one['ErrorCode']) == 'NONE' for one in results) and 'Topics' not in fields:
        for batch in batches:
            types = batch['AcknowledgeTypes']
            for i, offset in enumerate(range(batch['FirstOffset'], batch['LastOffset'] + 1)):
                if types[i % len(types)] != RENEW:
                    member.held.pop(offset, None)
    for acquired in (each for one in results for each in one.get('AcquiredRecords', [])):
        member.held |= dict.fromkeys(range(acquired['FirstOffset'], acquired['LastOffset'] + 1), acquired['DeliveryCount'])


@generator('ShareAcknowledge', Changes.LOGS, share_fetch=5)
@generator('ShareFetch', Changes.LOGS, share_fetch=12)
def fetch_or_acknowledge(s):
    member = s.choice(s.state)
    is_fetch = s.api == 'ShareFetch'
    limits = dict(MaxBytes=0, MaxRecords=0) if is_fetch else {}
    if s.chance(0.05):
        send(s, member, -1, batches_of(s, member.held, [ACCEPT]), **limits)
    elif s.chance(0.1):
        unknown = [dict(TopicId=s.pick(UNKNOWN_UUID, s.topics[0].id), Partitions=[
            dict(PartitionIndex=s.pick(1, -1), AcknowledgementBatches=batches_of(s, [0], [ACCEPT]))])]
        forgotten = dict(ForgottenTopicsData=[dict(TopicId=unknown[0]['TopicId'], Partitions=[1, -1])]) if is_fetch else {}
        send(s, member, member.epoch, batches_of(s, [] if is_fetch else [0], [5]), **limits | s.pick(
            dict(GroupId=None), dict(MemberId=s.pick(None, '', 'x' * 37)), dict(ShareSessionEpoch=s.pick(-2, member.epoch + 1)),
            dict(Topics=unknown, **forgotten) if member.epoch else {}))
    elif not is_fetch or s.chance(0.3):
        renews = s.version >= 2 and s.chance(0.2)
        types = s.pick([RELEASE], [RELEASE], [GAP, ACCEPT, RELEASE, REJECT]) + [RENEW] * renews
        send(s, member, member.epoch, pick_batches(s, member, types), IsRenewAck=renews, **limits)
    else:
        batches = pick_batches(s, member, [ACCEPT, REJECT]) if s.chance(0.3) else []
        send(s, member, member.epoch, batches, MaxRecords=s.pick(1, 3, 10, 500), BatchSize=s.pick(1, 4, 500),
             ShareAcquireMode=0 if member.is_uniform else s.pick(0, 1), IsRenewAck=s.usually(False, True))
