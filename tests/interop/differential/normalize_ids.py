"""Replaces the values that each broker chooses for itself (ids, ports, paths, times) with placeholders, called
aliases, so that the responses of Kafka and Barnabas can be compared.

The request generators and the comparison see only aliases. Ids are numbered in the order in which they first
appear in a broker's responses, so a broker that reuses an id, or returns the wrong one, still shows a
difference.
"""
import collections
import os
import re
import time
import uuid

from tests.support.protocol_codec import ZERO_UUID

from .batch_codec import TRANSACTIONAL, decode_batches, encode_batch

UNKNOWN_UUID = uuid.UUID(int=0xbad << 64 | 0xbad)
MEMBER_ID = re.compile(r'(.*)-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}', re.DOTALL)
MESSAGE_FIELDS = {'ErrorMessage', 'AcknowledgeErrorMessage', 'BatchIndexErrorMessage', 'Documentation', 'StatusDetail'}
# These response fields depend on the machine, the compression library or the contents of the metadata log, so only
# the sign of their values is compared.
MEASURED_FIELDS = {'DescribeLogDirs': {'TotalBytes', 'UsableBytes', 'PartitionSize'}, 'ApiVersions': {'FinalizedFeaturesEpoch'},
                   'DescribeQuorum': {'HighWatermark', 'LogEndOffset', 'LeaderEpoch'}}

with open(os.path.join(os.path.dirname(__file__), '../../../common/wire/kafka_error.h')) as header:
    ERROR_NAMES = {int(code): name for name, code in re.findall(r'X\((\w+), (-?\d+)', header.read())}


class Alias(str):
    """A placeholder for a value, such as a topic id, that is expected to differ between Kafka and Barnabas."""


LOG_DIR = Alias('<log dir>')
BROKER_TIME = Alias('<broker time>')


def has_share_result(partition):
    """A broker may omit a partition that has neither records nor an error."""
    return partition['ErrorCode'] or partition.get('AcknowledgeErrorCode') or partition.get('AcquiredRecords')


class Aliases:
    def __init__(self, node):
        self.started_ms = node.started_ms
        self.locations = {node.process.data: LOG_DIR, str(node.process.port): '<port>', str(node.controller_port): '<controller port>'}
        self.values = {LOG_DIR: node.process.data}
        self.aliases = {}
        self.counts = collections.Counter()

    def resolve(self, value, name=None):
        """Returns the request `value` with each placeholder replaced by this broker's real value, and its record
        batches encoded.
        """
        if isinstance(value, dict):
            return {key: self.resolve(item, key) for key, item in value.items()}
        if isinstance(value, list):
            items = [self.resolve(item) for item in value]
            return b''.join(map(encode_batch, items)) if name == 'Records' else items
        return self.values[value] if isinstance(value, Alias) else value

    def normalize(self, api, struct):
        """Prepares the response `struct` for comparison: replaces broker-specific values with placeholders and
        error codes with names, decodes the record batches, and drops the error messages.
        """
        if api in ('ShareFetch', 'ShareAcknowledge') and 'Partitions' in struct:
            struct = dict(struct, Partitions=list(filter(has_share_result, struct['Partitions'])))
        return {name: self._normalize_field(api, struct, name, value) for name, value in struct.items() if name not in MESSAGE_FIELDS}

    def _alias(self, kind, value, label=''):
        if (kind, value) not in self.aliases:
            self.counts[kind, label] += 1
            alias = Alias('<%s %s#%d>' % (kind, label, self.counts[kind, label]))
            self.aliases[kind, value], self.values[alias] = alias, value
        return self.aliases[kind, value]

    def _normalize_field(self, api, struct, name, value):
        if name == 'AbortedTransactions' and value:
            # Kafka may also list transactions that begin after the returned records. A consumer ignores the list if no batch
            # is transactional, and Barnabas then does not download it from remote storage.
            batches = decode_batches(struct['Records'])
            last = batches[-1]['BaseOffset'] if any(batch['Attributes'] & TRANSACTIONAL for batch in batches) else -1
            value = sorted((txn for txn in value if txn['FirstOffset'] <= last), key=lambda txn: txn['FirstOffset'])
        if name == 'AbortedTransactions' and not struct['Records']:
            # When a Fetch returns no records, Kafka sends either a null or an empty AbortedTransactions. Treat
            # them as equal.
            value = value or None
        if value is None:
            return None
        if name == 'Records':
            value = decode_batches(value)
        if name == 'Records' and api == 'ShareFetch':  # Kafka also sends the batches between the acquired ones.
            value = [batch for batch in value if any(
                batch['BaseOffset'] <= one['LastOffset'] and one['FirstOffset'] <= batch['BaseOffset'] + batch['LastOffsetDelta']
                for one in struct['AcquiredRecords'])]
        if api.startswith(('ConsumerGroup', 'ShareGroup')) and name in ('Partitions', 'SubscribedTopicNames'):
            value = sorted(value)
        if api.startswith('StreamsGroup') and name == 'Partitions' and isinstance(value, list):
            value = sorted(value)
        if name == 'TransactionStates':  # Producer ids must get their aliases in the same order on both brokers.
            value = sorted(value, key=lambda state: state['TransactionalId'])
        if api == 'DescribeTransactions' and name == 'Partitions':
            value = [dict(Partition=index) for index in value]  # The order is arbitrary.
        if isinstance(value, dict):
            return self.normalize(api, value)
        if isinstance(value, list):
            return [self.normalize(api, item) if isinstance(item, dict) else item for item in value]
        if name.endswith('ErrorCode'):
            return ERROR_NAMES.get(value, value)
        if api == 'AlterShareGroupOffsets' and name == 'TopicId' and any(
                ERROR_NAMES[partition['ErrorCode']] == 'TOPIC_AUTHORIZATION_FAILED' for partition in struct['Partitions']):
            return ZERO_UUID  # Only Kafka reveals the id (corner-cases.md).
        if isinstance(value, uuid.UUID) and value not in (ZERO_UUID, UNKNOWN_UUID):
            return self._alias('id', value, struct.get('Name'))
        if name in ('MemberId', 'Leader') and (match := MEMBER_ID.fullmatch(value)):
            return self._alias('member', value, match[1])
        if name == 'ProducerId' and value >= 0:
            return self._alias('producer', value)
        if name == 'SessionId' and value != 0:
            return self._alias('session', value)
        if name.endswith(('Timestamp', 'AppendTimeMs', 'StartTimeMs')) and self.started_ms <= value <= time.time() * 1000 + 1000:
            return BROKER_TIME
        if name in MEASURED_FIELDS.get(api, ()) and value > 0:
            return '<positive>'
        if name in ('Port', 'LogDir'):
            return self.locations.get(str(value), value)
        return value
