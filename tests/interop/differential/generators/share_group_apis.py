"""Share groups in the group coordinator (KIP-932): members, offsets and deletion.

The simple assignor may choose among equally good results, so no two members subscribe to the same topic. Both brokers initialize
partitions in the background, so each heartbeat that may start this is followed by a wait.
"""
from ..scenario import Changes, family, generator
from .group_apis import list_groups
from .random_values import create_topic, pick_partitions, pick_topics


class Group:
    def __init__(self, group_id):
        self.id = group_id
        self.epochs = {'a': 0, 'b': 0}  # A member subscribes to the topic that has its name.


@family
def share_groups(s):
    create_topic(s, 'a', 3)
    create_topic(s, 'b', 2)
    s.request('OffsetCommit', 2, dict(GroupId=s.prefix + 'other', Topics=[dict(Name=s.prefix + 'a', Partitions=[dict(CommittedOffset=1)])]))
    return Group(s.prefix + 'g')


def pick_group(s):
    return s.usually(s.state.id, s.prefix + 'missing', s.prefix + 'other', '')


def await_initialization(s):
    members = s.probe('ShareGroupDescribe', GroupIds=[s.state.id])['Groups'][0]['Members']
    subscribed = {name for member in members for name in member['SubscribedTopicNames']}
    wanted = {(topic.name, i) for topic in s.topics if topic.name in subscribed for i in range(topic.partitions)}
    for node in s.nodes:
        def is_initialized():
            topics = node.call('DescribeShareGroupOffsets', 0, Groups=[dict(GroupId=s.state.id, Topics=None)])['Groups'][0]['Topics']
            return wanted <= {(topic['TopicName'], one['PartitionIndex']) for topic in topics for one in topic['Partitions']}
        node.wait('share partitions', is_initialized)
    for name in s.state.epochs.keys() - {member['MemberId'] for member in members}:
        s.state.epochs[name] = 0


@generator('ShareGroupHeartbeat', Changes.GROUPS, share_groups=10)
def share_group_heartbeat(s):
    name = s.pick('a', 'a', 'b')
    epoch = s.state.epochs[name]
    body = dict(GroupId=s.state.id, MemberId=name, MemberEpoch=epoch)
    if epoch == 0 or s.chance(0.2):
        body.update(SubscribedTopicNames=[s.prefix + topic for topic in s.pick(name, name, name * 2, name + 'z')], RackId=s.pick(None, 'rack'))
    if epoch > 0 and s.chance(0.25):
        body.update(MemberEpoch=s.pick(-1, epoch + 1, max(1, epoch - 1)))
    body.update(s.usually({}, dict(GroupId=s.pick('', ' ', s.prefix + 'other')), dict(MemberId=s.pick('', 'stranger', 'x' * 37), MemberEpoch=1),
                          dict(MemberEpoch=-2), dict(RackId=''), dict(SubscribedTopicNames=s.pick(None, []), MemberEpoch=0)))
    response = s.send(**body)
    if response['ErrorCode'] == 'NONE':
        s.state.epochs[name] = response['MemberEpoch']
    await_initialization(s)


@generator('ShareGroupDescribe', share_groups=2)
def share_group_describe(s):
    s.send(GroupIds=s.some(lambda: pick_group(s)), IncludeAuthorizedOperations=s.chance(0.5))


@generator('DescribeShareGroupOffsets', share_groups=5)
def describe_share_group_offsets(s):
    # For a partition that does not exist, Kafka retries until the test's request times out.
    topics = [dict(TopicName=topic.name, Partitions=[i for i in pick_partitions(s, topic) if 0 <= i < topic.partitions] or [0])
              for topic in pick_topics(s)]
    s.send(Groups=[dict(GroupId=pick_group(s) or s.state.id, Topics=s.pick(None, topics))])


def usually_empty_group(s):
    for name, epoch in s.state.epochs.items():
        if epoch > 0 and s.chance(0.8):
            s.request('ShareGroupHeartbeat', 1, dict(GroupId=s.state.id, MemberId=name, MemberEpoch=-1))
            s.state.epochs[name] = 0


@generator('AlterShareGroupOffsets', Changes.GROUPS, share_groups=3)
def alter_share_group_offsets(s):
    usually_empty_group(s)
    s.send(GroupId=pick_group(s), Topics=[dict(TopicName=topic.name, Partitions=[
        dict(PartitionIndex=i, StartOffset=s.pick(0, 0, 5)) for i in [i for i in pick_partitions(s, topic) if i >= 0] or [0]]) for topic in pick_topics(s)])
    for node in s.nodes:  # Kafka responds before it has recorded the partitions as initialized.
        node.await_groups()


@generator('DeleteShareGroupOffsets', Changes.GROUPS, share_groups=2)
def delete_share_group_offsets(s):
    usually_empty_group(s)
    s.send(GroupId=pick_group(s), Topics=[dict(TopicName=topic.name) for topic in pick_topics(s)])


@generator('DeleteGroups', Changes.GROUPS, share_groups=1)
def delete_groups(s):
    usually_empty_group(s)
    s.send(GroupsNames=[s.state.id])


@generator('OffsetFetch', share_groups=0.5)
def offset_fetch(s):
    s.send(GroupId=s.state.id, Topics=[], Groups=[dict(GroupId=s.state.id, Topics=None)])


@generator('OffsetDelete', Changes.GROUPS, share_groups=0.5)
def offset_delete(s):
    s.send(GroupId=s.state.id, Topics=[])


generator('ListGroups', share_groups=1)(list_groups)
