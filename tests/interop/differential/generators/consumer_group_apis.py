"""Groups of the consumer protocol (KIP-848), with static and classic members.

Members request the range assignor, because the result of Kafka's uniform one depends on the random topic ids. Regular expressions
are only validated here, because Kafka resolves them in the background.
"""
import struct

from ..scenario import Changes, family, generator
from .group_apis import MAX_SESSION_TIMEOUT_MS, list_groups
from .random_values import create_topic, maybe_repeat, pick_partitions, pick_topics, repetition


class Member:
    def __init__(self, member_id, instance_id=None):
        self.id, self.instance_id = member_id, instance_id
        self.epoch, self.assigned = 0, []


class Group:
    def __init__(self, group_id):
        self.id = group_id
        self.members = [Member('m0'), Member('m1'), Member('m2', 'i2'), Member('m3', 'i3')]
        self.classic = Member('classic')
        self.described = {}  # The members in the last ConsumerGroupDescribe response, by id.


@family
def consumers(s):
    create_topic(s, 'a', 5)
    create_topic(s, 'b', 2)
    return Group(s.prefix + 'g')


def refresh(s):
    described = s.probe('ConsumerGroupDescribe', GroupIds=[s.state.id])['Groups'][0]
    s.state.described = {member['MemberId']: member for member in described['Members']}


def pick_subscription(s, member):
    # No member joins without topics, because Kafka may then put partitions in its target (corner-cases.md).
    return [s.prefix + name for name in s.usually(s.pick('a', 'a', 'ab', 'b'), '' if member.epoch else 'z', 'aa', 'az')]


def pick_epoch(s, member):
    return member.epoch + s.pick(0, 0, 0, -1, -2, 1)


@generator('ConsumerGroupHeartbeat', Changes.GROUPS, consumers=30)
def consumer_group_heartbeat(s):
    member = s.choice(s.state.members)
    if member.epoch == -2:
        member.id, member.epoch = member.id + 'x', 0
    body = dict(GroupId=s.state.id, MemberId=member.id, InstanceId=member.instance_id, MemberEpoch=member.epoch)
    if member.epoch == 0 or s.chance(0.15):
        body.update(RebalanceTimeoutMs=MAX_SESSION_TIMEOUT_MS, SubscribedTopicNames=pick_subscription(s, member), ServerAssignor='range',
                    RackId=s.pick(None, 'rack'))
    body.update(TopicPartitions=[] if member.epoch == 0 else s.pick(member.assigned, member.assigned, None))
    if member.epoch > 0 and s.chance(0.15):
        body.update(MemberEpoch=s.pick(-1, -2, member.epoch + 1, max(1, member.epoch - 1)))
    body.update(s.usually({}, dict(GroupId=s.pick('', ' ')), dict(MemberId=s.pick('', 'stranger'), MemberEpoch=1), dict(MemberEpoch=-3),
                          dict(InstanceId=s.pick('', 'i2', 'unknown'), MemberEpoch=max(1, member.epoch)), dict(RackId=''),
                          dict(ServerAssignor='other'), dict(RebalanceTimeoutMs=-1), dict(TopicPartitions=None),
                          dict(SubscribedTopicNames=None), dict(SubscribedTopicRegex=s.pick('', '(', '(?=a)'))))
    response = s.send(**body)
    if response['ErrorCode'] == 'NONE':
        member.epoch = response['MemberEpoch']
        if response['Assignment']:
            member.assigned = response['Assignment']['TopicPartitions']
    refresh(s)
    if member.id not in s.state.described:
        member.epoch = 0


@generator('ConsumerGroupDescribe', consumers=2)
def consumer_group_describe(s):
    group_ids = maybe_repeat(s, s.some(lambda: s.pick(s.state.id, s.state.id, s.prefix + 'missing', '')))
    s.send(repetition(group_ids), GroupIds=group_ids, IncludeAuthorizedOperations=s.chance(0.5))


@generator('JoinGroup', Changes.GROUPS, consumers=3)
def join_group(s):
    topic = (s.prefix + 'b').encode()
    owned = s.pick([], [0, 1]) if s.state.classic.id in s.state.described else []
    name = struct.pack('>ih', 1, len(topic)) + topic
    subscription = struct.pack('>h', 1) + name + struct.pack('>i', -1) + name + struct.pack('>%di' % (1 + len(owned)), len(owned), *owned)
    # The groups family covers joins to a classic group. Version 0 has no rebalance timeout, and Kafka then expires the member at once.
    response = s.send(GroupId=s.state.id if s.state.described and s.version > 0 else '', MemberId=s.state.classic.id,
                      SessionTimeoutMs=MAX_SESSION_TIMEOUT_MS, RebalanceTimeoutMs=MAX_SESSION_TIMEOUT_MS,
                      ProtocolType=s.usually('consumer', 'other'), Protocols=[dict(Name='range', Metadata=subscription)])
    if response['ErrorCode'] == 'NONE':
        s.state.classic.epoch = response['GenerationId']
    refresh(s)


@generator('SyncGroup', consumers=2)
@generator('Heartbeat', consumers=2)
def sync_or_heartbeat(s):
    member = s.usually(s.state.classic, *s.state.members)
    protocol = dict(ProtocolType='consumer', ProtocolName=s.usually('range', 'other')) if s.api == 'SyncGroup' else {}
    s.send(GroupId=s.state.id, MemberId=member.id, GenerationId=s.usually(member.epoch, member.epoch + 1), **protocol)


@generator('LeaveGroup', Changes.GROUPS, consumers=1)
def leave_group(s):
    members = s.sample(s.state.members + [s.state.classic], s.pick(1, 2))
    s.send(GroupId=s.state.id, MemberId=members[0].id, Members=[
        dict(MemberId=s.pick(member.id, member.id, '', 'stranger'), GroupInstanceId=member.instance_id) for member in members])
    refresh(s)


@generator('OffsetCommit', Changes.GROUPS, consumers=8)
def offset_commit(s):
    member = s.pick(s.state.classic, Member(''), *s.state.members)
    s.send(GroupId=s.state.id, MemberId=member.id, GenerationIdOrMemberEpoch=pick_epoch(s, member), Topics=[
        dict(Name=topic.name, TopicId=topic.id, Partitions=[dict(PartitionIndex=s.randrange(topic.partitions), CommittedOffset=s.step)])
        for topic in s.sample(s.topics, s.pick(1, 1, 2))])


@generator('OffsetFetch', consumers=3)
def offset_fetch(s):
    member = s.pick(s.state.classic, Member(None), Member(''), *s.state.members)
    s.send(GroupId=s.state.id, Groups=[dict(GroupId=s.state.id, MemberId=member.id, MemberEpoch=pick_epoch(s, member), Topics=None)])


@generator('OffsetDelete', Changes.GROUPS, consumers=1)
def offset_delete(s):
    s.send(GroupId=s.state.id, Topics=[
        dict(Name=topic.name, Partitions=[dict(PartitionIndex=i) for i in pick_partitions(s, topic)]) for topic in pick_topics(s)])


@generator('DescribeGroups', consumers=0.5)
def describe_groups(s):
    s.send(Groups=[s.state.id])


@generator('DeleteGroups', Changes.GROUPS, consumers=0.5)
def delete_groups(s):
    s.send(GroupsNames=[s.state.id])


generator('ListGroups', consumers=1)(list_groups)
