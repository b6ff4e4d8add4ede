"""Streams groups (KIP-1071).

The main group has at most two members, and the remaining one takes over at once when the other leaves. Otherwise the assignors
could choose among equally good results. Further groups join once with a random topology, whose internal topics are compared.
"""
from ..scenario import Changes, family, generator
from . import consumer_group_apis as consumers
from .group_apis import MAX_SESSION_TIMEOUT_MS, list_groups
from .random_values import create_topic, maybe_repeat, repetition

ROLES = ('ActiveTasks', 'StandbyTasks', 'WarmupTasks')
MISSING_INTERNAL_TOPICS = 3


class Group:
    def __init__(self, s):
        self.id = s.prefix + 'g'
        self.members = [consumers.Member('m0'), consumers.Member('m1', 'i1')]
        self.classic = consumers.Member('classic')
        self.described = {}
        repartition = dict(Name=s.prefix + 'b', Partitions=2)
        self.topology = dict(Epoch=1, Subtopologies=[
            dict(SubtopologyId='0', SourceTopics=[s.prefix + 'a'], RepartitionSinkTopics=[repartition['Name']]),
            dict(SubtopologyId='1', RepartitionSourceTopics=[repartition], StateChangelogTopics=[dict(Name=s.prefix + 'c')])])


@family
def streams(s):
    for name, partitions in ('a', 4), ('b', 2), ('c', 2):
        create_topic(s, name, partitions)
    return Group(s)


def refresh(s):
    described = s.probe('StreamsGroupDescribe', GroupIds=[s.state.id])['Groups'][0]
    s.state.described = {member['MemberId']: member for member in described['Members']}


def joining(topology):
    return dict(MemberEpoch=0, RebalanceTimeoutMs=MAX_SESSION_TIMEOUT_MS, Topology=topology, **dict.fromkeys(ROLES, []))


def join_with_random_topology(s):
    group_id = '%s%d' % (s.prefix, s.step)
    subtopologies, internal = [], []

    def internal_topic(**fields):
        internal.append('%s-%d' % (group_id, len(internal)))
        return dict(Name=internal[-1], TopicConfigs=s.pick([], [dict(Key='cleanup.policy', Value='compact')]), **fields)

    for index in range(s.pick(1, 2, 3)):
        sources = [s.prefix + name for name in s.usually(s.pick('a', 'b', 'ab', 'bc', '' if index else 'a'), 'az')]
        repartitions = [internal_topic(Partitions=s.pick(0, 0, 0, 2, 3)) for _ in range(s.pick(1, 2) if index else 0)]
        for topic in repartitions:
            s.choice(subtopologies)['RepartitionSinkTopics'].append(topic['Name'])
        joined = dict(SourceTopics=list(range(len(sources))), RepartitionSourceTopics=list(range(len(repartitions))))
        subtopologies.append(dict(
            SubtopologyId=str(index), SourceTopics=sources, RepartitionSinkTopics=[], RepartitionSourceTopics=repartitions,
            StateChangelogTopics=[internal_topic(Partitions=s.usually(0, 1)) for _ in range(s.pick(0, 1))],
            CopartitionGroups=[joined] if sources and s.chance(0.5) else []))
    subtopologies[0].update(s.usually({}, dict(SourceTopicRegex=['a.*']), dict(SourceTopics=['__consumer_offsets']), dict(SourceTopics=['a b'])))
    response = s.send(GroupId=group_id, MemberId='m', ProcessId='p', **joining(dict(Subtopologies=subtopologies)))
    if any(status['StatusCode'] == MISSING_INTERNAL_TOPICS for status in response['Status']):
        for node in s.nodes:
            node.wait('internal topics', lambda: node.topics().keys() >= set(internal))
        s.await_metadata()


def send_heartbeat(s, member, body):
    current = s.state.described.get(member.id, {}).get('Assignment')
    reports_other_tasks = body.get('ActiveTasks') is not None and current and any(
        {one['SubtopologyId']: sorted(one['Partitions']) for one in body.get(role) or []} !=
        {one['SubtopologyId']: sorted(one['Partitions']) for one in current[role]} for role in ROLES)
    response = s.send('other tasks' if reports_other_tasks else None, **body)
    if response['ErrorCode'] == 'NONE':
        member.epoch = response['MemberEpoch']
        if response['ActiveTasks'] is not None:
            member.assigned = [response[role] for role in ROLES]
    refresh(s)
    if member.id not in s.state.described:
        member.epoch = 0


def heartbeat_of(s, member):
    return dict(GroupId=s.state.id, MemberId=member.id, InstanceId=member.instance_id, MemberEpoch=member.epoch, EndpointInformationEpoch=-1)


@generator('StreamsGroupHeartbeat', Changes.GROUPS, streams=30)
def streams_group_heartbeat(s):
    if s.chance(0.1):
        return join_with_random_topology(s)
    member = s.choice(s.state.members)
    if member.epoch == -2:
        member.id, member.epoch = member.id + 'x', 0
    body = heartbeat_of(s, member)
    if member.epoch == 0:
        body.update(joining(s.state.topology), ProcessId=member.id[:2], RackId=s.pick(None, 'rack'), ClientTags=[dict(Key='zone', Value='a')],
                    UserEndpoint=dict(Host='host', Port=8080) if member.instance_id else None)
    else:
        offsets = [dict(SubtopologyId='1', Partition=0, Offset=s.step)]
        body.update(s.pick({}, *[dict(zip(ROLES, member.assigned))] * 3), ShutdownApplication=s.chance(0.02))
        body.update(s.usually({}, dict(TaskEndOffsets=offsets), dict(TaskOffsets=offsets * 2)))
        if s.chance(0.15):
            body.update(MemberEpoch=s.pick(-1, -2, member.epoch + 1, max(1, member.epoch - 1)))
    changed_topology = dict(s.state.topology, Epoch=s.pick(0, 2)) if s.state.described else None
    stranger = dict(MemberEpoch=-1, Topology=None, ShutdownApplication=True) if s.step % 2 else dict(MemberEpoch=1)
    body.update(s.usually({}, dict(GroupId=s.pick('', ' ')), dict(MemberId=s.pick('', 'stranger'), **stranger), dict(MemberEpoch=-3),
                          dict(InstanceId=s.pick('', 'unknown'), MemberEpoch=max(1, member.epoch)), dict(RackId=''),
                          dict(RebalanceTimeoutMs=-1), dict(StandbyTasks=None), dict(Topology=changed_topology),
                          dict(zip(ROLES, ([dict(SubtopologyId=s.pick('1', '7'), Partitions=[2])], [], [])))))
    send_heartbeat(s, member, body)
    others = [other for other in s.state.members if other is not member and other.epoch != 0]
    if member.id not in s.state.described and others:
        if others[0].epoch == -2:
            send_heartbeat(s, others[0], heartbeat_of(s, others[0]) | dict(MemberEpoch=-1))
        else:
            send_heartbeat(s, others[0], heartbeat_of(s, others[0]) | dict(zip(ROLES, others[0].assigned)))


@generator('StreamsGroupDescribe', streams=2)
def streams_group_describe(s):
    group_ids = maybe_repeat(s, s.some(lambda: s.pick(s.state.id, s.state.id, s.prefix + 'missing', '')))
    s.send(repetition(group_ids), GroupIds=group_ids, IncludeAuthorizedOperations=s.chance(0.5), IncludeTopologyDescription=s.chance(0.5))


@generator('StreamsGroupTopologyDescriptionUpdate', Changes.GROUPS, streams=1)
def streams_group_topology_description_update(s):
    source = dict(Name='source', NodeType=s.usually(1, 0, 4), SourceTopics=[s.prefix + 'a'], Successors=['step'])
    step = dict(Name='step', NodeType=2, Stores=['store'])
    s.send(GroupId=s.usually(s.state.id, '', s.prefix + 'missing'), MemberId=s.usually(s.choice(s.state.members).id, ''),
           TopologyEpoch=s.usually(1, 0), TopologyDescription=dict(
               Subtopologies=[dict(SubtopologyId='0', Nodes=[source, step, dict(Name='sink', NodeType=3, SinkTopic='out')])],
               GlobalStores=s.pick([], [dict(Source=s.usually(source, step), Processor=step)])))


generator('DeleteGroups', Changes.GROUPS, streams=0.5)(consumers.delete_groups)
generator('OffsetCommit', Changes.GROUPS, streams=6)(consumers.offset_commit)
generator('OffsetFetch', streams=2)(consumers.offset_fetch)
generator('OffsetDelete', Changes.GROUPS, streams=1)(consumers.offset_delete)
generator('DescribeGroups', streams=0.5)(consumers.describe_groups)
generator('ListGroups', streams=1)(list_groups)
