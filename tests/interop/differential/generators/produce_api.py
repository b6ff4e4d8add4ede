"""Generates Produce and InitProducerId requests: valid batches, idempotent sequences, and malformed batches such
as faulty clients send.
"""
import time

from .. import batch_codec
from ..broker_fixtures import TIMEOUT_MS
from ..scenario import Changes, generator
from .random_values import HOUR_MS, INT32_MAX, START_MS, past_timestamp, pick_partition, pick_partitions, pick_topic, pick_topics

# Maps the name of a client error to a function that introduces that error into a valid record batch.
MISTAKES = {
    'unset max timestamp': lambda s, batch: batch.update(MaxTimestamp=-1),
    'wrong max timestamp': lambda s, batch: batch.update(MaxTimestamp=past_timestamp(s) + s.pick(-100, 100)),
    'wrong record count': lambda s, batch: batch.update(RecordCount=batch['RecordCount'] + s.pick(-1, 1)),
    'negative field': lambda s, batch: batch.update({s.pick('BaseOffset', 'RecordCount', 'LastOffsetDelta'): -1}),
    'wrong last offset delta': lambda s, batch: batch.update(LastOffsetDelta=s.pick(0, batch['RecordCount'])),
    'missing record': lambda s, batch: batch['Entries'].pop(),
    'extra record': lambda s, batch: batch['Entries'].append(dict(batch['Entries'][-1], OffsetDelta=batch['RecordCount'])),
    'wrong offset delta': lambda s, batch: batch['Entries'][-1].update(OffsetDelta=s.pick(0, batch['RecordCount'])),
    'base offset': lambda s, batch: batch.update(BaseOffset=5),
    'leader epoch': lambda s, batch: batch.update(PartitionLeaderEpoch=s.pick(0, 5)),
    'wrong checksum': lambda s, batch: batch.update(CrcValid=False),
    'undecodable': lambda s, batch: batch.update(Payload=b'\x02plain text instead of records'),
    'control batch': lambda s, batch: batch.update(Attributes=batch['Attributes'] | batch_codec.CONTROL),
    'log append time flag': lambda s, batch: batch.update(
        Attributes=batch['Attributes'] | batch_codec.LOG_APPEND_TIME, BaseTimestamp=batch['MaxTimestamp'],
        Entries=[dict(record, Timestamp=batch['MaxTimestamp']) for record in batch['Entries']]),
    'no sequence': lambda s, batch: batch.update(BaseSequence=-1),
}


class Producer:
    def __init__(self, producer_id):
        self.id, self.epoch = producer_id, 0
        self.accepted = {}  # Maps (topic id, partition) to the batches that this producer has appended.


def new_record(s):
    record = dict(Timestamp=past_timestamp(s), Key=s.pick(b'k1', b'k2', b'', b'\0\xff'), Value=s.pick(b'value', b'v' * 100, b'', None),
                  Headers=s.pick([], [], [(b'h', b'1')], [(b'', None), (b'h\0', b''), (b'h\0', b'2')]))
    record.update(s.usually({}, dict(Key=None), dict(Key=None), dict(Value=s.randbytes(3000)), dict(Timestamp=s.pick(-1, 0)),
                            dict(Timestamp=START_MS + s.pick(-100, 100) * HOUR_MS)))
    return record


def new_batch(s, topic, partition, producer):
    batch = batch_codec.new_batch([new_record(s) for _ in range(s.pick(1, 1, 2, 3, 6))], s.choice(s.state.codecs))
    batch['Xerial'] = s.chance(0.5)
    if producer:
        accepted = producer.accepted.get((topic.id, partition), [])
        # Resend one of the last seven batches. Brokers recognize only the last five as duplicates.
        if accepted and s.chance(0.15):
            retry = s.choice(accepted[-7:])
            return dict(retry, Entries=[dict(record) for record in retry['Entries']])
        if accepted and accepted[-1]['ProducerEpoch'] == producer.epoch:
            sequence = accepted[-1]['BaseSequence'] + accepted[-1]['RecordCount']
        else:
            sequence = s.usually(0, INT32_MAX - 1)
        batch.update(ProducerId=producer.id, ProducerEpoch=s.usually(producer.epoch, max(producer.epoch - 1, 0)),
                     BaseSequence=s.usually(sequence, sequence + 1, sequence - 1, 0) & INT32_MAX)
    return batch


def pick_batches(s, producer, may_err):
    """Builds the data of a Produce request. Returns (name of the injected error or None, {topic: {partition:
    batches}}).
    """
    if not may_err or s.chance(0.75):
        return None, {topic: {i: [new_batch(s, topic, i, producer)] for i in pick_partitions(s, topic)} for topic in pick_topics(s)}
    topic = pick_topic(s)
    partition = pick_partition(s, topic)
    batch = new_batch(s, topic, partition, producer)
    case = s.pick(*MISTAKES, 'unset max timestamp', 'not one batch')
    if case == 'not one batch':
        return case, {topic: {partition: s.pick([], [batch, batch])}}
    MISTAKES[case](s, batch)
    return case, {topic: {partition: [batch]}}


def record_result(s, producer, topic, records, result):
    key = topic.id, result['Index']
    if result['ErrorCode'] == 'NONE' and result['BaseOffset'] >= s.state.end_offsets[key]:
        s.state.end_offsets[key] = result['BaseOffset'] + records[0]['RecordCount']
        if records[0]['Entries'][-1]['OffsetDelta'] != records[0]['LastOffsetDelta']:
            s.state.misnumbered.add(key)
            # This batch was sent with a deliberately wrong offset delta. Correct the saved copy, which may be
            # resent later.
            records[0]['Entries'][-1] = dict(records[0]['Entries'][-1], OffsetDelta=records[0]['LastOffsetDelta'])
        if producer:
            producer.accepted.setdefault(key, []).append(records[0])


@generator('Produce', Changes.LOGS, logs=16)
def produce(s):
    acks = s.usually(s.pick(-1, 1), 0, 0, 2, -2)
    producer = s.choice(s.state.producers) if acks != 0 and s.state.producers and s.chance(0.5) else None
    if producer and s.chance(0.05):
        producer.epoch += 1
    case, data = pick_batches(s, producer, may_err=acks != 0 and not s.is_sweep)
    body = dict(Acks=acks, TimeoutMs=TIMEOUT_MS, TopicData=[
        dict(Name=topic.name, TopicId=topic.id, PartitionData=[dict(Index=i, Records=records) for i, records in partitions.items()])
        for topic, partitions in data.items()])
    if acks == 0:
        s.send_unacknowledged(case, **body)
        kafka, barnabas = s.nodes
        barnabas.wait("Kafka's high watermarks after acks=0", lambda: barnabas.high_watermarks() == kafka.high_watermarks())
    else:
        for entry in s.send(case, **body).get('Responses', []):
            topic = next(topic for topic in data if topic.name == entry.get('Name') or topic.id == entry.get('TopicId'))
            for result in entry['PartitionResponses']:
                record_result(s, producer, topic, data[topic][result['Index']], result)
    # Keep appends in different milliseconds. If two batches got the same LogAppendTime on only one broker, the
    # brokers would disagree on which batch has the largest timestamp.
    time.sleep(0.002)


@generator('InitProducerId', Changes.LOGS, logs=0.7)
def init_producer_id(s):
    producer_id, epoch = s.pick((-1, -1), *((producer.id, producer.epoch) for producer in s.state.producers))
    response = s.send(TransactionalId=s.usually(None, ''), TransactionTimeoutMs=s.pick(60000, -1, INT32_MAX),
                      ProducerId=producer_id, ProducerEpoch=s.usually(epoch, -1, 0))
    if response['ErrorCode'] == 'NONE':
        s.state.producers.append(Producer(response['ProducerId']))
