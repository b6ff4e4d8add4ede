"""Generates Metadata requests and requests for the topic admin APIs."""
from tests.support.protocol_codec import ZERO_UUID

from ..broker_fixtures import NODE_ID, TIMEOUT_MS
from ..scenario import Changes, family, generator
from .config_apis import TOPIC_CONFIGS, pick_configs
from .random_values import (INT32_MAX, create_topic, invalid_topic_name, maybe_repeat, pick_partitions, pick_topic, pick_topics,
                            topic_partitions)


@family
def admin(s):
    create_topic(s, 'a', 3)
    create_topic(s, 'c.d', 1)


def pick_replicas(s):
    return [NODE_ID] if s.chance(0.8) else s.pick([], [NODE_ID, NODE_ID], [7], [NODE_ID, 7], [-1])


def new_topic(s):
    name = s.usually(s.prefix + s.pick('a', 'b', 'c.d', 'c_d', 'E', 'e', 'f', 'g'), invalid_topic_name(s), s.prefix.ljust(249, 'x'),
                     '__cluster_metadata')
    topic = dict(Name=name, NumPartitions=s.usually(s.pick(-1, 1, 2, 3), 0, -2), ReplicationFactor=s.usually(s.pick(-1, 1), 0, 2, -2),
                 Configs=pick_configs(s, TOPIC_CONFIGS) if s.family == 'configs' else [])
    if s.chance(0.25):
        topic.update(NumPartitions=s.usually(-1, 1), ReplicationFactor=s.usually(-1, 1), Assignments=[
            dict(PartitionIndex=i, BrokerIds=pick_replicas(s)) for i in s.usually(s.pick([0], [0, 1], [1, 0]), [1], [0, 2], [0, 0], [-1])])
    return topic


@generator('CreateTopics', Changes.METADATA, admin=8, configs=2, groups=0.3)
def create_topics(s):
    topics = s.some(lambda: new_topic(s), key=lambda topic: topic['Name'].replace('.', '_'))
    s.send(Topics=maybe_repeat(s, topics), ValidateOnly=s.chance(0.3))


@generator('DeleteTopics', Changes.METADATA, admin=3, groups=0.2, logs=0.1)
def delete_topics(s):
    def reference(topic):
        return s.usually(s.pick(dict(Name=topic.name), dict(TopicId=topic.id)), dict(Name=topic.name, TopicId=topic.id), {})

    topics = maybe_repeat(s, pick_topics(s))
    s.send(TopicNames=[topic.name for topic in topics], Topics=[reference(topic) for topic in topics], TimeoutMs=TIMEOUT_MS)
    if not s.topics:
        # Requests for logs carry leader epochs, which a recreated topic does not start at 0 (corner-cases.md), and a group starts
        # at a recreated topic's beginning (compatibility.md). The other families reuse names.
        create_topic(s, 'a%d' % len(s.deleted_topics) if s.family in ('logs', 'groups') else 'a', 2)


@generator('CreatePartitions', Changes.METADATA, admin=4, logs=0.2)
def create_partitions(s):
    def grow(topic):
        added = s.pick(1, 1, 1, 2, 0, -1)
        return dict(Name=topic.name, Count=s.usually(topic.partitions + added, 0, -1),
                    Assignments=s.pick(None, [dict(BrokerIds=pick_replicas(s)) for _ in range(s.usually(added, 0, 3))]))

    s.send(Topics=maybe_repeat(s, [grow(topic) for topic in pick_topics(s)]), TimeoutMs=TIMEOUT_MS, ValidateOnly=s.chance(0.4))


@generator('Metadata', admin=8)
def metadata(s):
    by_id = s.version >= 10 and s.chance(0.3)
    auto_create = not by_id and (s.version < 4 or s.chance(0.3))
    topics = maybe_repeat(s, pick_topics(s))
    # The test waits for auto-created topics to appear. Skip the names c.d and c_d, which collide with each other
    # and so might never be created.
    if auto_create:
        topics = [topic for topic in topics if topic in s.topics or not topic.name.endswith(('c.d', 'c_d'))]
    entries = [dict(TopicId=topic.id, Name=s.pick(None, '')) if by_id else dict(TopicId=ZERO_UUID, Name=topic.name) for topic in topics]
    response = s.send(Topics=None if s.version > 0 and s.chance(0.15) else entries, AllowAutoTopicCreation=auto_create,
                      IncludeClusterAuthorizedOperations=s.chance(0.5), IncludeTopicAuthorizedOperations=s.chance(0.5))
    created = {topic['Name'] for topic in response.get('Topics', []) if topic['ErrorCode'] == 'UNKNOWN_TOPIC_OR_PARTITION'}
    if auto_create and created:
        for node in s.nodes:
            node.wait('automatic topic creation', lambda: created <= node.topics().keys())
        s.await_metadata()


@generator('DescribeTopicPartitions', admin=5)
def describe_topic_partitions(s):
    topics = s.pick([], pick_topics(s), maybe_repeat(s, pick_topics(s)))
    first = s.usually(s.choice(topics), pick_topic(s)) if topics else pick_topic(s)
    s.send(None if all(topic.name for topic in topics) else 'empty name',
           Topics=[dict(Name=topic.name) for topic in topics], ResponsePartitionLimit=s.usually(s.pick(1, 2, 3, 2000), 0, -1, INT32_MAX),
           Cursor=s.pick(None, dict(TopicName=first.name, PartitionIndex=s.usually(s.pick(0, 1), -1, 100))))


@generator('ElectLeaders', admin=2)
def elect_leaders(s):
    s.send(ElectionType=s.usually(s.pick(0, 1), 2), TopicPartitions=s.usually(topic_partitions(s, 'Topic', 'Partitions'), None))


@generator('AlterPartitionReassignments', Changes.METADATA, admin=2)
def alter_partition_reassignments(s):
    s.send(AllowReplicationFactorChange=s.chance(0.5), Topics=[
        dict(Name=topic.name, Partitions=[dict(PartitionIndex=i, Replicas=s.usually(pick_replicas(s), None)) for i in pick_partitions(s, topic)])
        for topic in pick_topics(s)])


@generator('ListPartitionReassignments', admin=1)
def list_partition_reassignments(s):
    s.send(Topics=s.pick(None, topic_partitions(s, 'Name', 'PartitionIndexes')))
