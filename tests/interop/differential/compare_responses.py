"""Compares two normalized responses field by field."""
import collections
import itertools

# The fields that identify an array element. Elements are paired by these, because Kafka fills most arrays in hash order.
KEY_FIELDS = ('ApiKey', 'Name', 'Topic', 'TopicName', 'TopicId', 'Partition', 'PartitionIndex', 'PartitionId', 'Index', 'GroupId',
              'MemberId', 'ProducerId', 'ResourceType', 'ResourceName', 'Key', 'Feature', 'EntityType', 'TransactionalId',
              'PatternType', 'Principal', 'Host', 'Operation', 'PermissionType', 'User', 'Mechanism', 'SubtopologyId', 'StatusCode')
ORDERED_ARRAYS = ('.Records', '.Records.Entries', '.Synonyms', '.RecordErrors', 'DescribeTopicPartitions.Topics',
                  'DescribeTopicPartitions.Topics.Partitions')
# A difference in one of these response arrays is reported with the element's name, such as the config name.
NAMED_ARRAYS = ('.Configs', '.ApiKeys', 'Features')
ABSENT = 'absent'


class Difference(collections.namedtuple('Difference', 'path kafka barnabas')):
    def __str__(self):
        return '%s: %s / %s' % (self.path, summarize(self.kafka), summarize(self.barnabas))


def summarize(value):
    if isinstance(value, dict):
        return 'present' if value.get('ErrorCode', 'NONE') == 'NONE' else str(value['ErrorCode'])
    if isinstance(value, list) and value and isinstance(value[0], dict):
        return 'present'
    if value is None:
        return 'null'
    return (value if isinstance(value, str) and value and value.isprintable() else repr(value))[:80]


def group_by_key(elements):
    """Groups the elements of a response array by their KEY_FIELDS and returns {key: elements}. Entries for the
    same topic are merged, because a broker may split a topic's partitions over several entries.
    """
    groups = {}
    for element in elements:
        key = tuple(element[name] for name in KEY_FIELDS if name in element)
        key += (frozenset(tuple(part.values()) for part in element['Entity']),) if 'Entity' in element else ()
        rest = [name for name in element if name not in KEY_FIELDS]
        if len(rest) != 1 or not rest[0].startswith(('Partition', 'ResultsByPartition')):
            groups.setdefault(key, []).append(element)
        elif partitions := element[rest[0]]:
            groups.setdefault(key, [{**element, rest[0]: []}])[0][rest[0]] += partitions
    # Kafka returns DeleteTopics results in random order, and two can name the same topic, so sort those by error
    # code.
    if elements and 'TopicId' in elements[0]:
        for group in groups.values():
            group.sort(key=lambda element: str(element.get('ErrorCode')))
    return groups


def compare(path, kafka, barnabas):
    """Yields a Difference for each field in which the two responses differ. If two structs have different error
    codes or connection failures, their other fields are not compared.
    """
    if kafka == barnabas:
        return
    if isinstance(kafka, dict) and isinstance(barnabas, dict):
        outcome = [name for name in ('Failure', 'ErrorCode') if kafka.get(name) != barnabas.get(name)]
        for name in outcome[:1] or kafka:
            yield from compare(path + '.' + name, kafka.get(name, ABSENT), barnabas.get(name, ABSENT))
    elif isinstance(kafka, list) and isinstance(barnabas, list) and isinstance((kafka + barnabas)[0], dict):
        left, right = ({(): side} if path.endswith(ORDERED_ARRAYS) else group_by_key(side) for side in (kafka, barnabas))
        for key in {**left, **right}:
            element_path = '%s(%s)' % (path, key[0]) if path.endswith(NAMED_ARRAYS) else path
            for pair in itertools.zip_longest(left.get(key, []), right.get(key, []), fillvalue=ABSENT):
                yield from compare(element_path, *pair)
    else:
        yield Difference(path, kafka, barnabas)


def outcomes(value):
    """Returns the names of all error codes (including NONE) and connection failures in the response `value`."""
    if isinstance(value, list):
        return set().union(*map(outcomes, value))
    if not isinstance(value, dict):
        return set()
    return {value[name] for name in ('Failure', 'ErrorCode', 'PartitionErrorCode') if name in value} | outcomes(
        [item for name, item in value.items() if isinstance(item, list) and name not in ('Records', 'Configs')])
