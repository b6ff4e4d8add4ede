"""The clients of test_power_cuts.py. Each owns a topic or a group, and knows what the broker must still have.

step() makes some writes, and may be interrupted at any request. check() runs while no client writes. `counts` records
what the clients achieved, so that the test can tell whether it reached each mechanism.
"""
import random
import struct
import time

from tests.support import client_history
from tests.support.kafka_client import text
from tests.support.record_batch_builder import batch_of
from tests.support.retrying_client import GROUP, TRANSACTION, UNKNOWN_TOPIC_OR_PARTITION, Retry, one_topic, require_success

OFFSET_COMMIT, OFFSET_FETCH, INIT_PRODUCER_ID = 8, 9, 22
ADD_PARTITIONS_TO_TXN, ADD_OFFSETS_TO_TXN, END_TXN, TXN_OFFSET_COMMIT = 24, 25, 26, 28
TOPIC_ALREADY_EXISTS = 36
FILLER = random.Random(0).randbytes(1 << 20)
SMALL_SEGMENTS = ('internal.segment.bytes', '32768')


class RecordsLost(AssertionError):
    """Acknowledged records are missing."""


class Partition:
    """The client history of one partition. A record's value is NAME:NUMBER, a space, and filler."""

    def __init__(self, name, index):
        self.name, self.index = name, index
        self.next_number = self.next_sequence = 0
        self.keys = {}  # Maps the number of each record that may be in the log to its key.
        self.offsets = {}  # Maps the number of each record that was acknowledged or read to its offset.
        self.start = 0  # The records below this offset may have been deleted.
        self.pending = None  # The unacknowledged batch, and the numbers of its records.
        self.headers = []  # Of the batches that the last check read.

    def end(self):
        return max(self.offsets.values(), default=self.start - 1) + 1

    def prepare(self, keys, value_bytes, **producer):
        numbers = range(self.next_number, self.next_number + len(keys))
        values = [b'%s:%d ' % (self.name.encode(), number) + FILLER[number % 4096:number % 4096 + value_bytes] for number in numbers]
        self.pending = batch_of(values, keys=keys, base_sequence=self.next_sequence, **producer), numbers
        self.keys.update(zip(numbers, keys))
        self.next_number = numbers.stop
        self.next_sequence += len(keys) if producer else 0

    def acknowledge(self, base_offset):
        self.offsets.update((number, offset) for offset, number in enumerate(self.pending[1], base_offset))
        self.pending = None

    def forget(self, numbers):
        for number in numbers:
            del self.offsets[number], self.keys[number]

    def allow_deletion_below(self, start):
        self.start = max(self.start, start)
        self.forget([number for number, offset in self.offsets.items() if offset < start])

    def verify(self, batches, has_gaps):
        """Compares the log with the history. From then on, the log must also keep the unacknowledged records in it."""
        final = [(self.index, offset, value[:value.index(b' ')].decode()) for batch in batches if not batch.is_control
                 for offset, _, value in batch.records if offset >= self.start]
        lines = ['send %d %d' % (number, self.index) for number in self.keys]
        lines += ['ok %d %d %d 0' % (number, self.index, offset) for number, offset in self.offsets.items()]
        found = client_history.verify([client_history.Writer(self.name, lines)], {}, final)
        if has_gaps:
            found.pop('hole', None)
        if found:
            error_type = RecordsLost if {'lost-write', 'unseen'} & set(found) else AssertionError
            raise error_type('%s, read from offset %d:\n%s' % (self.name, self.start, client_history.explain(found)))
        self.offsets = {int(value.split(':')[1]): offset for _, offset, value in final}
        self.headers = [batch.header for batch in batches]


class Worker:
    def __init__(self, client, rng, counts):
        self.client, self.rng, self.counts = client, rng, counts

    def set_up(self):
        """Creates what the client needs."""


class Producer(Worker):
    """An idempotent producer. It repeats an unacknowledged batch after a restart, which must not duplicate it."""
    topic, partition_count, configs = None, 1, ()
    has_gaps = False
    has_equal_replicas = True

    def set_up(self):
        self.incarnation = 0
        self.reset_history()
        self.create_topic()

        def init_producer_id():
            response = self.client.conn().call('InitProducerId', 1, TransactionalId=None, TransactionTimeoutMs=60000)
            require_success(response['ErrorCode'])
            return [response['ProducerId'], response['ProducerEpoch']]
        self.producer = dict(idempotent_producer=self.client.retry(init_producer_id))

    def reset_history(self):
        self.incarnation += 1
        self.partitions = [Partition('%s.%d-%d' % (self.topic, self.incarnation, index), index) for index in range(self.partition_count)]

    def create_topic(self):
        self.client.retry(lambda: require_success(
            self.client.conn().create_topic(self.topic, self.partition_count, len(self.client.addresses), self.configs), TOPIC_ALREADY_EXISTS))

    def choose_key(self):
        return b'k'

    def write(self, partitions, value_bytes, transactional_id=None):
        def on_ack(index, base_offset):
            self.counts['records'] += len(self.partitions[index].pending[1])
            self.partitions[index].acknowledge(base_offset)

        for partition in partitions:
            if not partition.pending:
                count = self.rng.randint(1, 3)
                partition.prepare([self.choose_key() for _ in range(count)], value_bytes // count, **self.producer)
        self.client.produce(self.topic, {partition.index: partition.pending[0] for partition in partitions}, on_ack, transactional_id)

    def read(self, partition):
        """With replicas, a new leader's high watermark may start below the acknowledged records."""
        deadline = time.monotonic() + (30 if len(self.client.addresses) > 1 else 0)
        while True:
            batches, aborted = self.client.read(self.topic, partition.index, partition.start)
            end = max((record[0] + 1 for batch in batches for record in batch.records), default=partition.start)
            if end >= partition.end() or time.monotonic() >= deadline:
                return batches, aborted
            time.sleep(0.02)

    def account_for_cleanup(self, partition, batches):
        """Removes from the history the records that the broker was allowed to remove."""

    def check(self):
        for partition in self.partitions:
            batches, _ = self.read(partition)
            self.account_for_cleanup(partition, batches)
            partition.verify(batches, self.has_gaps)


class PlainProducer(Producer):
    """Writes only when a scenario calls write(), to a topic from which nothing is deleted."""
    topic, partition_count = 'plain', 1


class WideProducer(Producer):
    """Makes small writes to one, a few or all partitions, and calls DeleteRecords."""
    topic, partition_count, configs = 'wide', 110, (SMALL_SEGMENTS,)

    def step(self):
        # Most writes go to the same partitions, because a log's first write after a start bypasses the journal.
        among, count = self.rng.choice([(8, 1)] * 6 + [(8, 3)] * 4 + [(24, 16)] * 3 + [(self.partition_count, 16), (self.partition_count,) * 2])
        chosen = self.rng.sample(self.partitions[:among], count)
        self.write(chosen, self.rng.choice((10, 300, 1500)))
        if len(chosen[0].offsets) > 20:
            self.delete_records(chosen[0], chosen[0].end() - self.rng.choice((0, 1, 10)))

    def delete_records(self, partition, offset):
        def attempt():
            conn = self.client.conn(self.client.leader(self.topic, partition.index))
            require_success(conn.delete_records(self.topic, partition.index, offset))
        partition.allow_deletion_below(offset)
        self.client.retry(attempt)
        self.counts['DeleteRecords'] += 1


class BulkProducer(Producer):
    """Mixes medium and large writes, which roll segments and make retention delete them."""
    RETENTION_BYTES, LARGE_BYTES, MEDIUM_BYTES = 3 << 20, 700_000, 60_000
    topic, partition_count, configs = 'bulk', 2, (('segment.bytes', str(2 << 20)), ('retention.bytes', str(RETENTION_BYTES)))
    large_share = 0

    def step(self):
        is_large = self.rng.random() < self.large_share
        self.write([self.rng.choice(self.partitions)], self.LARGE_BYTES if is_large else self.rng.randint(self.MEDIUM_BYTES // 2, self.MEDIUM_BYTES))
        self.counts['large writes'] += is_large

    def account_for_cleanup(self, partition, batches):
        # Retention may have counted one batch that was not yet durable.
        if sum(batch.size for batch in batches) >= self.RETENTION_BYTES - self.LARGE_BYTES - 1000:
            self.counts['retention'] += batches[0].records[0][0] > partition.start
            partition.allow_deletion_below(batches[0].records[0][0])


class CompactedProducer(Producer):
    topic, partition_count = 'compacted', 2
    configs = (('cleanup.policy', 'compact'), ('min.cleanable.dirty.ratio', '0.01'), SMALL_SEGMENTS)
    has_gaps, has_equal_replicas = True, False

    def choose_key(self):
        return b'%d' % int(self.rng.expovariate(0.1))  # Rare keys stay in old segments.

    def step(self):
        self.write([self.rng.choice(self.partitions)], 3000)

    def account_for_cleanup(self, partition, batches):
        stored = {offset: key for batch in batches for offset, key, _ in batch.records}
        latest = {key: offset for offset, key in stored.items()}
        removed = [number for number, offset in partition.offsets.items() if offset not in stored and latest.get(partition.keys[number], -1) > offset]
        for number in removed:  # The keys stay, because another replica may have compacted less.
            del partition.offsets[number]
        self.counts['compaction'] += bool(removed)

    def check(self):
        super().check()
        for partition in self.partitions if len(self.client.addresses) == 1 else ():
            kept = {*partition.offsets, *(partition.pending[1] if partition.pending else ())}
            partition.keys = {number: partition.keys[number] for number in kept}  # A compacted record must not return.


class RecreatingProducer(Producer):
    """Deletes its topic and creates it again. No record of an earlier topic may appear in the new one."""
    topic, partition_count = 'recreated', 3
    has_equal_replicas = False
    state = 'exists'

    def is_listed(self, node_id):
        return bool(self.client.conn(node_id).leaders(self.topic))

    def delete_topic(self):
        """Also waits for every node, since a Produce request of this version names no topic ID."""
        require_success(self.client.conn().delete_topic(self.topic), UNKNOWN_TOPIC_OR_PARTITION)
        if any(map(self.is_listed, self.client.addresses)):
            raise Retry('a node still lists the deleted topic')

    def step(self):
        if self.state == 'exists' and self.rng.random() < 0.03:
            self.state = 'deleting'
        if self.state == 'deleting':
            self.client.retry(self.delete_topic)
            self.reset_history()
            self.state = 'creating'
        if self.state == 'creating':
            self.create_topic()
            self.counts['recreations'] += 1
            self.state = 'exists'
        self.write(self.rng.sample(self.partitions, self.rng.randint(1, 3)), 200)

    def check(self):
        if self.state == 'creating':
            self.create_topic()
        if self.state != 'deleting':
            super().check()


def offset_entry(offset):
    return one_topic(WideProducer.topic, [struct.pack('>iq', 0, offset) + text('')])


def fetch_offset(client, group):
    body = text(group) + one_topic(WideProducer.topic, [struct.pack('>i', 0)])
    return struct.unpack_from('>q', client.call_coordinator(GROUP, group, OFFSET_FETCH, 2, body), -14)[0]


class OffsetCommitter(Worker):
    sent = acknowledged = -1

    def step(self):
        self.sent += 1
        self.client.call_coordinator(GROUP, 'plain', OFFSET_COMMIT, 2, text('plain') + struct.pack('>ihq', -1, 0, -1) + offset_entry(self.sent))
        self.acknowledged = self.sent
        self.counts['offset commits'] += 1

    def check(self):
        offset = fetch_offset(self.client, 'plain')
        if not self.acknowledged <= offset <= self.sent:
            raise RecordsLost('the committed offset is %d, but %d was acknowledged and %d was sent' % (offset, self.acknowledged, self.sent))
        self.acknowledged = offset


class TransactionalProducer(Producer):
    """Each transaction writes its number as the key to both partitions, and commits it as a group's offset."""
    topic, partition_count, configs = 'transactional', 2, (SMALL_SEGMENTS,)
    has_gaps = True
    ID = 'transactional'

    def set_up(self):
        super().set_up()
        self.number, self.committed, self.undecided = -1, set(), None
        self.start_epoch()

    def call(self, api_key, body, **options):
        return self.client.call_coordinator(TRANSACTION, self.ID, api_key, 1, text(self.ID) + body, **options)

    def start_epoch(self):
        """Aborts the open transaction, or completes the one that has ended."""
        self.id_and_epoch = self.call(INIT_PRODUCER_ID, struct.pack('>i', 600_000), error_at=4)[6:]
        self.producer = dict(transactional_producer=struct.unpack('>qh', self.id_and_epoch))
        for partition in self.partitions:
            partition.pending, partition.next_sequence = None, 0
        self.is_interrupted = False

    def choose_key(self):
        return b'%d' % self.number

    def step(self):
        if self.is_interrupted:
            self.check()
        self.is_interrupted = True
        self.number += 1
        self.call(ADD_PARTITIONS_TO_TXN, self.id_and_epoch + one_topic(self.topic, [struct.pack('>i', 0), struct.pack('>i', 1)]))
        self.write(self.partitions, 500, self.ID)
        self.call(ADD_OFFSETS_TO_TXN, self.id_and_epoch + text(self.ID))
        self.client.call_coordinator(GROUP, self.ID, TXN_OFFSET_COMMIT, 1, 2 * text(self.ID) + self.id_and_epoch + offset_entry(self.number))
        commits = self.rng.random() < 0.7
        self.undecided = self.number if commits else None
        self.call(END_TXN, self.id_and_epoch + struct.pack('>?', commits))
        self.committed |= {self.number} if commits else set()
        self.undecided, self.is_interrupted = None, False
        self.counts['commits' if commits else 'aborts'] += 1

    @staticmethod
    def visible_transactions(batches, aborted):
        """Filters like a read_committed consumer."""
        visible, is_aborted = set(), False
        for batch in batches:
            offset, key, _ = batch.records[0]
            is_aborted = not batch.is_control and (is_aborted or (batch.producer_id, offset) in aborted)
            if not batch.is_control and not is_aborted:
                visible.add(int(key))
        return visible

    def check(self):
        self.start_epoch()
        offset = fetch_offset(self.client, self.ID)
        if offset == self.undecided:
            self.committed.add(offset)
        self.undecided = None
        assert offset == max(self.committed, default=-1), 'the offset of transaction %d is committed, but the last commit was %d' % (
            offset, max(self.committed, default=-1))
        for partition in self.partitions:
            batches, aborted = self.read(partition)
            partition.verify(batches, self.has_gaps)
            visible = self.visible_transactions(batches, aborted)
            assert visible == self.committed, '%s: the committed transactions %s are hidden, and the aborted ones %s are visible' % (
                partition.name, sorted(self.committed - visible), sorted(visible - self.committed))


class DivergingProducer(Producer):
    """Can leave records on a leader that the other replicas never get."""
    topic, partition_count, configs = 'diverging', 6, (('acks.one.early.response', 'true'),)

    def step(self):
        self.write([self.rng.choice(self.partitions)], 100)

    def write_unreplicated(self, node_id):
        """Writes with acks=1 to the partitions that the node leads. The records may survive or not."""
        for partition in (partition for partition in self.partitions if not partition.pending):
            partition.prepare([b'k'] * 50, 400)
            batch, partition.pending = partition.pending[0], None
            self.client.conn(node_id).produce(self.topic, {partition.index: batch}, Acks=1)
