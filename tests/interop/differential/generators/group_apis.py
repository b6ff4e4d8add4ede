"""Classic consumer groups with dynamic and static members (KIP-345), and committed offsets.

Session and rebalance timeouts are far longer than a scenario, so only requests change a group.
"""
import struct

from ..broker_fixtures import GROUP_MAX_SIZE
from ..scenario import Changes, family, generator
from .random_values import INT64_MAX, create_topic, maybe_repeat, pick_partitions, pick_topics, repetition

MAX_SESSION_TIMEOUT_MS = 1800000


class Member:
    def __init__(self, member_id='', instance_id=None):
        self.id, self.instance_id = member_id, instance_id
        self.protocols = self.client_id = None
        self.is_waiting = False  # True while the member waits for a JoinGroup or SyncGroup response.


class Group:
    def __init__(self, group_id, protocol_type='consumer'):
        self.id, self.protocol_type = group_id, protocol_type
        self.state, self.generation, self.protocol = 'Dead', 0, None
        self.members = []  # The members in the order in which they joined, so the group leader is first.
        self.pending = []  # Members that received MEMBER_ID_REQUIRED and have not rejoined yet (KIP-394).
        self.former = []


@family
def groups(s):
    create_topic(s, 'a', 3)
    create_topic(s, 'b', 1)
    return [Group(s.prefix + 'g', s.pick('consumer', 'consumer', 'connect')), Group(s.prefix + s.pick('h', 'g\0h', 'é /', 'x' * 300))]


def pick_group(s):
    return s.usually(s.state[s.chance(0.2)], Group(s.prefix + 'missing'), Group(''))


def pick_group_ids(s):
    return maybe_repeat(s, s.some(lambda: pick_group(s).id))


def pick_member(s, group):
    """Picks a random member of `group`, or occasionally a non-member. Members with a request in flight are
    excluded, because a real client waits for each response.
    """
    stranger = s.pick(Member('stranger'), Member(), *group.former[-2:], *group.pending)
    idle = [member for member in group.members if not member.is_waiting]
    return s.usually(s.choice(idle), stranger) if idle else stranger


def identify(s, group, member):
    return dict(GroupId=group.id, MemberId=member.id, GroupInstanceId=s.usually(member.instance_id, None, 'i1', 'unknown'))


def pick_generation(s, group):
    return s.usually(group.generation, group.generation - 1, group.generation + 1, -1)


def discard_unused_group(s, group):
    """Deletes `group` from Kafka if it has no offsets and never had a member. Barnabas drops such a group by
    itself, and both brokers must have the same groups.
    """
    kafka, barnabas = s.nodes
    if barnabas.call('DescribeGroups', 0, Groups=[group.id])['Groups'][0]['GroupState'] == 'Dead':
        described = kafka.call('DescribeGroups', 0, Groups=[group.id])['Groups'][0]
        if (described['GroupState'], described['ProtocolType']) == ('Empty', '') and not kafka.call(
                'OffsetFetch', 2, GroupId=group.id, Topics=None)['Topics']:
            kafka.call('DeleteGroups', 0, GroupsNames=[group.id])


def refresh(s, group, joining=None):
    """Updates the test's model of `group` with DescribeGroups. A new member id is assigned to the member
    `joining`.
    """
    discard_unused_group(s, group)
    described = s.probe('DescribeGroups', Groups=[group.id])['Groups'][0]
    group.state = described['GroupState']
    current = {member['MemberId']: member['GroupInstanceId'] for member in described['Members']}
    gone = [member for member in group.members if member.id not in current]
    for member_id in current.keys() - {member.id for member in group.members}:
        joining.id, joining.instance_id = member_id, current[member_id]
        # Keep the members in join order. A restarted static member keeps the position of its previous member id.
        group.members.insert(group.members.index(gone[0]) if gone else len(group.members), joining)
    group.former += gone
    group.members = [member for member in group.members if member.id in current]
    group.pending = [member for member in group.pending if member.id not in current]


def pick_protocols(s):
    topic = (s.prefix + s.pick('a', 'b')).encode()
    subscription = struct.pack('>hih', 0, 1, len(topic)) + topic + struct.pack('>i', -1)
    # All members list the assignment protocols in the same order, because the coordinator may break a tie either
    # way.
    names = s.usually(s.pick(['range'], ['range', 'sticky']), ['sticky'], ['range\0x'], [])
    return [dict(Name=name, Metadata=subscription) for name in names]


def join(s, group, member):
    def on_response(response):
        member.is_waiting = False
        if response['ErrorCode'] == 'MEMBER_ID_REQUIRED':
            group.pending.append(Member(response['MemberId']))
        elif response['ErrorCode'] in ('UNKNOWN_MEMBER_ID', 'GROUP_MAX_SIZE_REACHED') and member in group.pending:
            group.pending.remove(member)
        elif response['ErrorCode'] == 'NONE':
            group.generation, group.protocol = response['GenerationId'], response['ProtocolName']

    if group.state == 'PreparingRebalance' and len(group.members) >= GROUP_MAX_SIZE and member not in group.members:
        # Kafka and Barnabas admit different members to a full group during a rebalance (see
        # common/docs/compatibility.md), so join with an invalid group id instead.
        group = Group('')
    if len(group.pending) >= GROUP_MAX_SIZE and not member.id:
        group = Group('')  # Only Barnabas limits the number of pending member ids.
    if not member.protocols or s.chance(0.2):
        member.protocols = pick_protocols(s)
    body = dict(identify(s, group, member), SessionTimeoutMs=MAX_SESSION_TIMEOUT_MS, RebalanceTimeoutMs=MAX_SESSION_TIMEOUT_MS,
                ProtocolType=group.protocol_type, Protocols=member.protocols, Reason=s.pick(None, 'test'))
    body.update(s.usually({}, dict(SessionTimeoutMs=s.pick(5999, MAX_SESSION_TIMEOUT_MS + 1)), dict(ProtocolType=s.pick('', 'other'))))
    if member not in group.members:
        replaces = body['GroupInstanceId'] and any(other.instance_id == body['GroupInstanceId'] for other in group.members)
        member.client_id = 'restarted' if replaces else s.usually('client', '', 'a\0b')
    member.is_waiting = True
    s.send_delayed(on_response, client_id=member.client_id, **body)
    refresh(s, group, member)


@generator('JoinGroup', Changes.GROUPS, groups=6)
def join_group(s):
    group = pick_group(s)
    if group not in s.state:
        join(s, group, Member('stranger'))
    elif not group.members or s.chance(0.4):
        join(s, group, Member(instance_id=s.pick(None, None, None, 'i1', 'i2', 'i1\0x')))
    else:
        join(s, group, pick_member(s, group))
    # Usually the other members rejoin too, as real consumers do. Otherwise the following requests test a group
    # that is still rebalancing.
    if s.chance(0.75):
        for member in group.pending + group.members:
            if member in group.pending or group.state == 'PreparingRebalance' and not member.is_waiting:
                join(s, group, member)


@generator('SyncGroup', Changes.GROUPS, groups=8)
def sync_group(s):
    def on_response(_):
        member.is_waiting = False

    group = pick_group(s)
    member = pick_member(s, group)
    member.is_waiting = True
    s.send_delayed(on_response, **identify(s, group, member), GenerationId=pick_generation(s, group),
                   ProtocolType=s.usually(group.protocol_type, None, 'other'), ProtocolName=s.usually(group.protocol, None, 'other'),
                   Assignments=[dict(MemberId=s.usually(other.id, 'stranger'), Assignment=s.randbytes(s.pick(0, 4, 4))) for other in group.members])
    refresh(s, group)


@generator('Heartbeat', groups=4)
def heartbeat(s):
    group = pick_group(s)
    s.send(**identify(s, group, pick_member(s, group)), GenerationId=pick_generation(s, group))


@generator('LeaveGroup', Changes.GROUPS, groups=2.5)
def leave_group(s):
    group = pick_group(s)
    members = s.some(lambda: s.usually(pick_member(s, group), Member('stranger'), *group.members), key=lambda member: member.id)
    # The leader of a group of three or more never leaves, because Kafka's choice of the next leader depends on
    # random member ids and could not be compared.
    staying = group.members[:1] if len(group.members) > 2 else []
    staying += [member for member in group.members if member.is_waiting and group.state == 'CompletingRebalance']
    members = [member for member in members if all((member.instance_id or member.id) != (other.instance_id or other.id) for other in staying)]
    s.send(GroupId=group.id, MemberId=members[0].id if members else 'stranger', Members=[
        dict(MemberId=s.usually(member.id, '', 'stranger'), GroupInstanceId=s.usually(member.instance_id, None, 'unknown'),
             Reason=s.pick(None, 'test')) for member in maybe_repeat(s, members)])
    refresh(s, group)


@generator('OffsetCommit', Changes.GROUPS, groups=7)
def offset_commit(s):
    def partition(index):
        # A recreated topic can begin in any leader epoch below 10, and a lower one can be refused (compatibility.md).
        return dict(PartitionIndex=index, CommittedOffset=s.usually(s.randrange(100), -1, -2, INT64_MAX), CommittedLeaderEpoch=s.pick(-1, 10, 15, -2),
                    CommittedMetadata=s.usually(s.pick('', None, 'text', 'a\0b'), 'x' * 4096, 'x' * 4097, 'é' * 4096, '\U0001f600' * 2049))

    group = pick_group(s)
    committer = dict(GroupId=group.id)
    if s.chance(0.9 if group.members else 0.2):
        committer = dict(identify(s, group, pick_member(s, group)), GenerationIdOrMemberEpoch=pick_generation(s, group))
    s.send(**committer, RetentionTimeMs=s.pick(-1, 86400000), Topics=[
        dict(Name=topic.name, TopicId=topic.id, Partitions=[partition(i) for i in pick_partitions(s, topic)]) for topic in pick_topics(s)])
    discard_unused_group(s, group)


@generator('OffsetFetch', groups=5)
def offset_fetch(s):
    def topics(with_ids):
        if s.version >= 2 and s.chance(0.3):
            return None
        return [dict(Name=topic.name, PartitionIndexes=pick_partitions(s, topic), **(dict(TopicId=topic.id) if with_ids else {}))
                for topic in pick_topics(s)]

    if s.version < 8:
        s.send(GroupId=pick_group(s).id, Topics=topics(False), RequireStable=s.chance(0.5))
    else:
        group_ids = pick_group_ids(s)
        s.send(repetition(group_ids), RequireStable=s.chance(0.5), Groups=[
            dict(GroupId=group_id, MemberId=s.usually(None, 'stranger'), MemberEpoch=s.usually(-1, 3), Topics=topics(True))
            for group_id in group_ids])


@generator('OffsetDelete', Changes.GROUPS, groups=2)
def offset_delete(s):
    group = pick_group(s)
    changed = group.state == 'PreparingRebalance' or any(member.client_id == 'restarted' for member in group.members)
    s.send('members changed' if changed else None, GroupId=group.id, Topics=[
        dict(Name=topic.name, Partitions=[dict(PartitionIndex=i) for i in pick_partitions(s, topic)]) for topic in pick_topics(s)])


@generator('DescribeGroups', groups=2)
def describe_groups(s):
    group_ids = pick_group_ids(s)
    s.send(repetition(group_ids), Groups=group_ids, IncludeAuthorizedOperations=s.chance(0.5))


@generator('ListGroups', groups=1.5)
def list_groups(s):
    states = s.some(lambda: s.pick('Stable', 'Empty', 'PreparingRebalance', 'CompletingRebalance', 'stable', ' EMPTY ', 'unknown', 'Stable\0x'))
    s.send(StatesFilter=s.pick([], states), TypesFilter=s.pick([], s.some(lambda: s.pick('classic', 'Classic', 'consumer', 'other'))))


@generator('DeleteGroups', Changes.GROUPS, groups=1.5)
def delete_groups(s):
    # Never delete the group whose id is the empty string, because all scenarios share it.
    s.send(GroupsNames=[group_id for group_id in pick_group_ids(s) if group_id])


@generator('FindCoordinator', groups=1)
def find_coordinator(s):
    key_type = 0 if s.version == 0 or s.chance(0.8) else s.pick(1, 2)
    s.send(Key=pick_group(s).id, KeyType=key_type, CoordinatorKeys=pick_group_ids(s))
