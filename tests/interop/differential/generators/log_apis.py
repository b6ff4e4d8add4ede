"""Generates requests that read partition logs, with and without fetch sessions (KIP-227), and that delete records."""
import collections

from .. import batch_codec
from ..broker_fixtures import TIMEOUT_MS
from ..scenario import Changes, family, generator
from .random_values import (HOUR_MS, INT32_MAX, INT64_MAX, create_topic, maybe_repeat, past_timestamp, pick_partitions, pick_topics,
                     topic_partitions)

FETCH_TOPIC_IDS_SINCE = 13
LATEST, EARLIEST, MAX_TIMESTAMP = -1, -2, -3


class LogState:
    def __init__(self, compressed):
        self.compressed = compressed
        self.codecs = range(batch_codec.ZSTD + 1) if compressed else [batch_codec.NONE]
        self.end_offsets = collections.Counter()  # Maps (topic id, partition) to the log end offset.
        self.misnumbered = set()  # The partitions that accepted a batch in which a record has a wrong offset delta.
        self.trimmed = set()  # The partitions for which a DeleteRecords request was sent.
        self.producers = []
        self.sessions = {}  # The open fetch sessions: {uses topic ids: (session id, next epoch)}.


@family
def logs(s):
    s.state = LogState(compressed=s.chance(0.7))
    options = {
        'compression.type': ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] if s.state.compressed else ['uncompressed'],
        'cleanup.policy': ['compact', 'compact,delete'],
        'message.timestamp.type': ['LogAppendTime'],
        'message.timestamp.before.max.ms': [str(50 * HOUR_MS)],
        'message.timestamp.after.max.ms': ['0', str(INT64_MAX)],
        'max.message.bytes': ['2000'],
        'min.insync.replicas': ['2'],
    }
    for suffix, partitions in ('a', 2), ('b', 1):
        create_topic(s, suffix, partitions, {name: s.choice(values) for name, values in options.items() if s.chance(0.3)})
    s.run_step('InitProducerId', s.pick_version('InitProducerId'))
    if s.is_sweep:
        pipeline_requests(s)
    return s.state


def pipeline_requests(s):
    """A ListOffsets sees the record that ended the wait of the Fetch before it, and the record of an acks=0 Produce."""
    def produce(acks):
        batch = batch_codec.new_batch([dict(Timestamp=past_timestamp(s), Key=b'k', Value=b'v', Headers=[])], batch_codec.NONE)
        return 'Produce', 9, dict(Acks=acks, TimeoutMs=TIMEOUT_MS, TopicData=[dict(Name=name, PartitionData=[dict(Records=[batch])])])

    create_topic(s, 'pipelined', 1)
    name = s.prefix + 'pipelined'
    waiting_fetch = 'Fetch', 12, dict(MaxWaitMs=TIMEOUT_MS, MinBytes=1, Topics=[dict(Topic=name, Partitions=[dict(PartitionMaxBytes=1 << 20)])])
    latest = 'ListOffsets', 7, dict(ReplicaId=-1, Topics=[dict(Name=name, Partitions=[dict(Timestamp=LATEST)])])
    s.send_pipelined(waiting_fetch, latest, meanwhile=lambda: s.request(*produce(acks=1)))
    s.send_pipelined(produce(acks=0), latest)
    s.state.end_offsets[next(topic.id for topic in s.topics if topic.name == name), 0] = 2


def pick_offset(s, topic, partition):
    end = s.state.end_offsets[topic.id, partition]
    return s.usually(s.pick(end, s.randint(0, end), s.randint(end // 2, end)), 0, end + 1, -1, -2, INT64_MAX)


def pick_leader_epoch(s):
    return s.usually(s.pick(-1, 0), 1, -2)


def fetch_partition(s, topic, partition, in_session):
    # Use a large PartitionMaxBytes within a fetch session. Only the first partition served may exceed its limit
    # (KIP-74), and the two brokers may serve a session's partitions in different orders.
    limit = 1 << 20 if in_session else s.usually(1 << 20, 0, 1, INT32_MAX)
    # Use small random byte limits only without compression. The size of a recompressed batch depends on the
    # compression library, so the two brokers could return different numbers of batches.
    if not in_session and not s.state.compressed and s.chance(0.6):
        limit = s.randrange(600)
    return dict(Partition=partition, FetchOffset=pick_offset(s, topic, partition), CurrentLeaderEpoch=pick_leader_epoch(s),
                LastFetchedEpoch=s.usually(-1, 0, 1), PartitionMaxBytes=limit)


@generator('Fetch', Changes.LOGS, logs=12, transactions=4)
def fetch(s):
    uses_ids = s.version >= FETCH_TOPIC_IDS_SINCE
    session, epoch = 0, -1
    if s.version >= 7 and s.chance(0.7):
        session, epoch = s.state.sessions.get(s.usually(uses_ids, uses_ids, not uses_ids), (0, 0))
        session, epoch = s.usually((session, epoch), (session, epoch + 1), (session, 0), (session, -1), (12345, 1))
    topics = [] if epoch > 0 and s.chance(0.4) else pick_topics(s)
    forgotten = pick_topics(s) if epoch > 0 and s.chance(0.2) else []
    response = s.send(
        'topic deleted' if epoch > 0 and s.deleted_topics else 'wrong offset delta' if s.state.misnumbered else None,
        MaxWaitMs=s.usually(0, 5, -1), MinBytes=s.usually(1, 0, INT32_MAX), MaxBytes=INT32_MAX if epoch > 0 else s.usually(INT32_MAX, 0, 1),
        IsolationLevel=s.pick(0, 1), SessionId=session, SessionEpoch=epoch, RackId=s.usually('', 'rack'),
        Topics=[dict(Topic=topic.name, TopicId=topic.id, Partitions=[fetch_partition(s, topic, i, epoch >= 0) for i in pick_partitions(s, topic)])
                for topic in topics],
        ForgottenTopicsData=[dict(Topic=topic.name, TopicId=topic.id, Partitions=pick_partitions(s, topic)) for topic in forgotten])
    if response.get('SessionId'):
        s.state.sessions[uses_ids] = response['SessionId'], epoch + 1
    elif response.get('ErrorCode') == 'FETCH_SESSION_ID_NOT_FOUND':
        s.state.sessions.pop(uses_ids, None)


@generator('ListOffsets', logs=6, transactions=2)
def list_offsets(s):
    def partition(index):
        timestamp = s.usually(s.pick(LATEST, EARLIEST, MAX_TIMESTAMP, past_timestamp(s), past_timestamp(s)), -4, -5, -6, -7, 0, INT64_MAX)
        return dict(PartitionIndex=index, CurrentLeaderEpoch=pick_leader_epoch(s), Timestamp=timestamp)

    queries = {topic: [partition(i) for i in maybe_repeat(s, pick_partitions(s, topic))] for topic in pick_topics(s)}
    timestamps = {(topic.id, query['PartitionIndex']): query['Timestamp'] for topic in queries for query in queries[topic]}
    case = None
    if any(timestamps.get(key) == MAX_TIMESTAMP for key in s.state.trimmed):
        case = 'max timestamp after DeleteRecords'
    elif s.state.misnumbered & timestamps.keys():
        case = 'wrong offset delta'
    s.send(case, ReplicaId=s.usually(-1, -2), IsolationLevel=s.pick(0, 1), TimeoutMs=TIMEOUT_MS,
           Topics=[dict(Name=topic.name, Partitions=partitions) for topic, partitions in queries.items()])


@generator('DeleteRecords', Changes.LOGS, logs=1)
def delete_records(s):
    def partition(topic, index):
        s.state.trimmed.add((topic.id, index))
        return dict(PartitionIndex=index, Offset=pick_offset(s, topic, index))

    s.send(TimeoutMs=TIMEOUT_MS, Topics=[
        dict(Name=topic.name, Partitions=[partition(topic, i) for i in pick_partitions(s, topic)]) for topic in pick_topics(s)])


@generator('OffsetForLeaderEpoch', logs=1)
def offset_for_leader_epoch(s):
    s.send(ReplicaId=s.pick(-1, -2), Topics=[dict(Topic=topic.name, Partitions=[
        dict(Partition=i, CurrentLeaderEpoch=pick_leader_epoch(s), LeaderEpoch=s.pick(0, 0, -1, 1)) for i in pick_partitions(s, topic)])
        for topic in pick_topics(s)])


@generator('DescribeProducers', logs=1.5, transactions=2)
def describe_producers(s):
    s.send(Topics=topic_partitions(s, 'Name', 'PartitionIndexes'))
