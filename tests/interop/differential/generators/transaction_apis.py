"""Generates transactions in both protocols (KIP-98, KIP-890), with outdated epochs, retries and operator aborts."""
import collections

from .. import batch_codec
from ..broker_fixtures import TIMEOUT_MS
from ..scenario import Changes, family, generator
from .log_apis import LogState
from .random_values import create_topic, past_timestamp, pick_partitions, pick_topics, topic_partitions

UNKNOWN_PRODUCER_ID = 1 << 40
TRANSACTION_TIMEOUT_MS = 900000


class Producer:
    def __init__(self, name):
        self.name, self.id, self.epoch = name, -1, -1
        self.unbumped_epoch = None  # The epoch of the last transaction that the original protocol ended.
        self.sequences = collections.Counter()  # Maps (epoch, topic id, partition) to the next sequence number.

    def update(self, response):
        if response.get('ErrorCode') == 'NONE' and 'ProducerId' in response:
            self.id, self.epoch = response['ProducerId'], response['ProducerEpoch']


@family
def transactions(s):
    s.state = LogState(compressed=False)
    create_topic(s, 'a', 2)
    create_topic(s, 'b', 1)
    s.state.producers = [Producer(s.prefix + name) for name in 'xy']
    for producer in s.state.producers:
        initialize(s, producer)
    s.request('OffsetCommit', 2, dict(GroupId=s.prefix + 'g', Topics=[dict(Name=s.prefix + 'b', Partitions=[{}])]))
    # Abort the open transactions, so that none times out during a later scenario.
    s.cleanups.append(lambda node: [node.init_transactions(producer.name) for producer in s.state.producers])
    return s.state


def initialize(s, producer):
    producer.update(s.request('InitProducerId', 5, dict(TransactionalId=producer.name, TransactionTimeoutMs=TRANSACTION_TIMEOUT_MS)))


def identity(s, producer):
    """Returns the fields that identify the producer, occasionally with a mistake."""
    fields = dict(TransactionalId=producer.name, ProducerId=producer.id, ProducerEpoch=producer.epoch)
    return {**fields, **s.usually({}, dict(TransactionalId=s.pick('', s.prefix + 'unknown')), dict(ProducerId=UNKNOWN_PRODUCER_ID),
                                  *(dict(ProducerEpoch=max(producer.epoch + delta, 0)) for delta in (-2, -1, 1)))}


@generator('InitProducerId', Changes.TRANSACTIONS, transactions=1.5)
def init_producer_id(s):
    producer = s.choice(s.state.producers)
    fields = s.pick({}, identity(s, producer), dict(ProducerId=producer.id, ProducerEpoch=producer.epoch - 1))
    response = s.send(**dict(fields, TransactionalId=producer.name), TransactionTimeoutMs=s.usually(TRANSACTION_TIMEOUT_MS, 0, 900001))
    producer.update(response)
    if response['ErrorCode'] == 'CONCURRENT_TRANSACTIONS' and s.chance(0.8):
        initialize(s, producer)


@generator('AddPartitionsToTxn', Changes.TRANSACTIONS, transactions=4)
def add_partitions(s):
    entries = s.some(lambda: dict(identity(s, s.choice(s.state.producers)), VerifyOnly=s.chance(0.4),
                                  Topics=topic_partitions(s, 'Name', 'Partitions')), key=lambda entry: entry['TransactionalId'])
    if not entries:
        return add_partitions(s)
    s.send(Transactions=entries, **{'V3AndBelow' + name: value for name, value in entries[0].items() if name != 'VerifyOnly'})


@generator('AddOffsetsToTxn', Changes.TRANSACTIONS, transactions=2)
def add_offsets(s):
    s.send(GroupId=s.prefix + 'g', **identity(s, s.choice(s.state.producers)))


@generator('EndTxn', Changes.TRANSACTIONS, transactions=4)
def end_txn(s):
    producer = s.choice(s.state.producers)
    fields = identity(s, producer)
    for _ in range(s.pick(1, 1, 2)):
        is_zombie = s.version >= 5 and fields['ProducerEpoch'] + 1 == producer.unbumped_epoch
        response = s.send('zombie' if is_zombie else None, Committed=s.chance(0.6), **fields)
        producer.update(response)
        if s.version < 5 and response['ErrorCode'] == 'NONE':
            producer.unbumped_epoch = fields['ProducerEpoch']
            if producer.unbumped_epoch > 0 and s.step >= 85:  # The difference ends the scenario.
                s.request('EndTxn', 5, dict(fields, ProducerEpoch=producer.unbumped_epoch - 1), 'zombie')


@generator('Produce', Changes.TRANSACTIONS, transactions=9)
def produce(s):
    producer, topic = s.choice(s.state.producers), s.choice(s.topics)
    fields = identity(s, producer)
    name = s.usually(fields.pop('TransactionalId'), producer.name, None)
    epoch = fields['ProducerEpoch'] = min(fields['ProducerEpoch'], producer.epoch)

    def batch(partition, flags):
        record = dict(Timestamp=past_timestamp(s), Key=None, Value=b'value', Headers=[])
        sequence = producer.sequences[epoch, topic.id, partition]
        return dict(batch_codec.new_batch([record], flags), **fields, BaseSequence=sequence)

    def send(partitions, flags, case=None):
        return s.send(case, TransactionalId=name, Acks=-1, TimeoutMs=TIMEOUT_MS, TopicData=[
            dict(Name=topic.name, TopicId=topic.id, PartitionData=[dict(Index=i, Records=[batch(i, flags)]) for i in partitions])])

    response = send(pick_partitions(s, topic), batch_codec.TRANSACTIONAL)
    for result in (result for entry in response.get('Responses', []) for result in entry['PartitionResponses']):
        if result['ErrorCode'] == 'NONE':
            producer.sequences[epoch, topic.id, result['Index']] += 1
            s.state.end_offsets[topic.id, result['Index']] = result['BaseOffset'] + 1
            if s.chance(0.05):
                send([result['Index']], 0)  # A non-transactional batch inside the transaction is rejected.
        elif result['ErrorCode'] in ('TRANSACTION_ABORTABLE', 'INVALID_TXN_STATE') and s.step >= 85:  # The difference ends the scenario.
            for _ in range(2):
                plain = send([result['Index']], 0, 'after failed verification')['Responses'][0]['PartitionResponses'][0]
                producer.sequences[epoch, topic.id, result['Index']] += plain['ErrorCode'] == 'NONE'


@generator('TxnOffsetCommit', Changes.TRANSACTIONS, transactions=4)
def txn_offset_commit(s):
    group, generation = s.usually(('g', -1), ('g', 1), ('unknown', 1))
    s.send(GroupId=s.prefix + group, GenerationIdOrMemberEpoch=generation, **identity(s, s.choice(s.state.producers)), Topics=[
        dict(Name=topic.name, TopicId=topic.id, Partitions=[
            dict(PartitionIndex=i, CommittedOffset=s.step, CommittedMetadata=s.usually('note', None, 'x' * 5000))
            for i in pick_partitions(s, topic)]) for topic in pick_topics(s)])


@generator('OffsetCommit', Changes.GROUPS, transactions=1)
def offset_commit(s):
    topic = s.choice(s.topics)
    s.send(GroupId=s.prefix + 'g', Topics=[dict(Name=topic.name, TopicId=topic.id, Partitions=[dict(CommittedOffset=s.step)])])


@generator('OffsetFetch', transactions=3)
def offset_fetch(s):
    topics = [dict(Name=topic.name, PartitionIndexes=[0, 1], **(dict(TopicId=topic.id) if s.version >= 10 else {})) for topic in s.topics]
    group = dict(GroupId=s.prefix + 'g', Topics=None if s.version >= 2 and s.chance(0.4) else topics)
    s.send(Groups=[group], RequireStable=s.chance(0.7), **group)


@generator('WriteTxnMarkers', Changes.TRANSACTIONS, transactions=1)
def write_txn_markers(s):
    producer = s.choice(s.state.producers)
    s.send(Markers=[dict(ProducerId=producer.id, ProducerEpoch=max(producer.epoch - s.pick(0, 0, 1), 0), TransactionResult=False,
                         CoordinatorEpoch=s.pick(0, 0, -1), TransactionVersion=s.pick(0, 2),
                         Topics=[dict(Name=topic.name, PartitionIndexes=pick_partitions(s, topic) or [0]) for topic in pick_topics(s) or s.topics])])


@generator('DescribeTransactions', transactions=3)
def describe_transactions(s):
    s.send(TransactionalIds=s.some(lambda: identity(s, s.choice(s.state.producers))['TransactionalId']))


@generator('ListTransactions', transactions=1.5)
def list_transactions(s):
    s.send(StateFilters=s.pick([], s.sample(['Empty', 'Ongoing', 'CompleteCommit', 'CompleteAbort', 'Dead', 'ongoing'], 3)),
           ProducerIdFilters=s.pick([], [s.choice(s.state.producers).id, UNKNOWN_PRODUCER_ID]), DurationFilter=s.pick(-1, 0, 10 ** 7),
           TransactionalIdPattern=s.pick(None, '', '.*x', 'x', r'(?i)TRANS\w+-[xy]', '(?=x)'))
