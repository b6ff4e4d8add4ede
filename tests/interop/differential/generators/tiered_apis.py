"""Generates requests for tiered topics (KIP-405): reads of logs that are mostly remote, and the configs of such topics."""
from .. import batch_codec
from ..broker_fixtures import TIMEOUT_MS
from ..scenario import Changes, family, generator
from ..tiered_fixture import local_segments
from .config_apis import DELETE, SET, TOPIC, pick_configs
from .log_apis import LogState, pick_leader_epoch, pick_offset
from .random_values import HOUR_MS, INT32_MAX, INT64_MAX, START_MS, create_topic, pick_topic
from .transaction_apis import Producer, initialize

TIERED_CONFIGS = {
    'remote.storage.enable': (['true', 'true', 'false'], ['TRUE', 'yes']),
    'remote.log.copy.disable': (['true', 'false'], [1]),
    'remote.log.delete.on.disable': (['true', 'false'], [1]),
    'local.retention.ms': ([-2, -1, 1000, 5000], [-3, 0, INT64_MAX]),
    'local.retention.bytes': ([-2, -1, 1000, 5000], [-3, 0, INT64_MAX]),
    'retention.ms': ([-1, 1000, 5000], [0]),
    'retention.bytes': ([-1, 1000, 5000], [0]),
    'remote.copy.lag.ms': ([-1, 0, 1000, 5000], [-2, INT64_MAX]),
    'remote.copy.lag.bytes': ([-1, 0, 1000, 5000], [-2, INT64_MAX]),
    'cleanup.policy': (['delete', 'delete', 'compact'], ['compact,delete']),
}


@family
def tiered_configs(s):
    create_topic(s, 'a', 1, {'remote.storage.enable': 'true'})
    create_topic(s, 'b', 1)


@generator('CreateTopics', Changes.METADATA, tiered_configs=3)
def create_topics(s):
    configs = {config['Name']: config for config in [dict(Name='remote.storage.enable', Value='true'), *pick_configs(s, TIERED_CONFIGS)]}
    s.send(ValidateOnly=True, Topics=[dict(Name=s.prefix + 'new', NumPartitions=1, ReplicationFactor=1, Configs=list(configs.values()))])


def topic_resource(s, **fields):
    return [dict(ResourceType=TOPIC, ResourceName=pick_topic(s).name, **fields)]


@generator('IncrementalAlterConfigs', Changes.METADATA, tiered_configs=8)
def incremental_alter_configs(s):
    configs = [dict(config, ConfigOperation=s.pick(SET, SET, DELETE)) for config in pick_configs(s, TIERED_CONFIGS)]
    s.send(ValidateOnly=s.chance(0.5), Resources=topic_resource(s, Configs=configs))


@generator('AlterConfigs', Changes.METADATA, tiered_configs=2)
def alter_configs(s):
    s.send(ValidateOnly=s.chance(0.5), Resources=topic_resource(s, Configs=pick_configs(s, TIERED_CONFIGS)))


@generator('DescribeConfigs', tiered_configs=1)
def describe_configs(s):
    s.send(IncludeSynonyms=True, Resources=topic_resource(s, ConfigurationKeys=list(TIERED_CONFIGS)))


@family
def tiered_logs(s):
    """Partition 0 gets several segments of interleaved transactions, partition 1 a single record, and partition 2 nothing."""
    s.state = LogState(compressed=False)
    configs = {'remote.storage.enable': 'true', 'internal.segment.bytes': '1024', 'index.interval.bytes': s.pick('1', '300', '4096'),
               'retention.ms': '-1', 'local.retention.bytes': '1', 'message.timestamp.after.max.ms': str(INT64_MAX)}
    s.request('CreateTopics', 7, dict(Topics=[dict(Name=s.prefix + 'a', NumPartitions=3, ReplicationFactor=1, Configs=[
        dict(Name=name, Value=value) for name, value in configs.items()])]))
    s.state.producers = [Producer(s.prefix + name) for name in 'xy']
    s.state.starts = [0] * 3
    for producer in s.state.producers:
        initialize(s, producer)
    append(s, 1, None)
    write_and_tier(s, 30)
    return s.state


def timestamp(s, offset):
    """Timestamps roughly ascend. They are in the future, or else every lookup by time would end at the first transaction marker."""
    return START_MS + 100 * HOUR_MS + offset + s.randrange(20)


def append(s, partition, producer):
    topic = s.topics[0]
    records = [dict(Timestamp=timestamp(s, s.state.end_offsets[topic.id, partition]), Key=None, Value=b'v' * s.randrange(150), Headers=[])
               for _ in range(s.pick(1, 1, 3))]
    batch = batch_codec.new_batch(records, batch_codec.TRANSACTIONAL if producer else batch_codec.NONE)
    if producer:
        batch.update(ProducerId=producer.id, ProducerEpoch=producer.epoch, BaseSequence=producer.sequences[producer.epoch])
        producer.sequences[producer.epoch] += len(records)
    s.request('Produce', 12, dict(TransactionalId=producer and producer.name, Acks=-1, TimeoutMs=TIMEOUT_MS, TopicData=[
        dict(Name=topic.name, PartitionData=[dict(Index=partition, Records=[batch])])]))
    s.state.end_offsets[topic.id, partition] += len(records)


def end_transaction(s, producer):
    if producer.sequences[producer.epoch] > 0:
        producer.update(s.request('EndTxn', 5, dict(TransactionalId=producer.name, ProducerId=producer.id, ProducerEpoch=producer.epoch,
                                                    Committed=s.chance(0.4))))
        s.state.end_offsets[s.topics[0].id, 0] += 1


def write_and_tier(s, batches):
    """Appends to partition 0, and waits until both brokers have only its active segment on disk."""
    for _ in range(batches):
        producer = s.pick(None, *s.state.producers)
        append(s, 0, producer)
        if producer and s.chance(0.25):
            end_transaction(s, producer)
    for producer in s.state.producers:
        end_transaction(s, producer)
    for node in s.nodes:
        node.wait('uploads', lambda: len(local_segments(node.process, s.topics[0].name, 0)) == 1)


def pick_partition(s):
    return s.usually(0, 1, 2)


@generator('Fetch', tiered_logs=12)
def fetch(s):
    # A request names one partition, because a broker need not wait for remote records if it has local ones to return.
    topic, partition = s.topics[0], pick_partition(s)
    end = s.state.end_offsets[topic.id, partition]
    offset = s.randint(0, end) if s.chance(0.8) else pick_offset(s, topic, partition)
    max_bytes, partition_max_bytes = s.usually(INT32_MAX, 0, 1, 400), s.pick(1 << 20, s.randrange(900))
    last_epoch = s.usually(-1, 0, 1)
    case = 'tiered, unknown last epoch' if last_epoch > 0 else 'tiered, limit of 0 bytes' if 0 in (max_bytes, partition_max_bytes) else None
    s.send(case, MaxWaitMs=0, MinBytes=s.pick(0, 1, INT32_MAX), MaxBytes=max_bytes, IsolationLevel=s.pick(0, 1), SessionEpoch=-1,
           Topics=[dict(Topic=topic.name, TopicId=topic.id, Partitions=[dict(
               Partition=partition, FetchOffset=offset, CurrentLeaderEpoch=pick_leader_epoch(s), LastFetchedEpoch=last_epoch,
               PartitionMaxBytes=partition_max_bytes)])])


@generator('ListOffsets', tiered_logs=10)
def list_offsets(s):
    topic = s.topics[0]
    queries = [dict(PartitionIndex=i, CurrentLeaderEpoch=pick_leader_epoch(s), Timestamp=s.pick(
        s.randint(-6, 0), timestamp(s, s.randint(0, s.state.end_offsets[topic.id, i])))) for i in s.pick([0], [0], [0, 1, 2])]
    trimmed = s.state.starts[0] > 0 and queries[0]['Timestamp'] == -3
    s.send('max timestamp after DeleteRecords' if trimmed else None, ReplicaId=s.usually(-1, -2), IsolationLevel=s.pick(0, 1),
           TimeoutMs=TIMEOUT_MS, Topics=[dict(Name=topic.name, Partitions=queries)])


@generator('DeleteRecords', Changes.LOGS, tiered_logs=0.5)
def delete_records(s):
    # The last record stays. Otherwise the time of the next retention check would decide where the next segment begins.
    topic = s.topics[0]
    s.state.starts[0] = min(s.state.starts[0] + s.randrange(15), s.state.end_offsets[topic.id, 0] - 1)
    s.send(TimeoutMs=TIMEOUT_MS, Topics=[dict(Name=topic.name, Partitions=[dict(PartitionIndex=0, Offset=s.state.starts[0])])])
    if s.chance(0.5):
        write_and_tier(s, 8)


@generator('OffsetForLeaderEpoch', tiered_logs=0.5)
def offset_for_leader_epoch(s):
    s.send(ReplicaId=-1, Topics=[dict(Topic=s.topics[0].name, Partitions=[dict(Partition=pick_partition(s), LeaderEpoch=s.pick(0, -1, 1))])])
