"""Admin operations that each open a connection of their own."""
import json

from tests.support.kafka_client import Conn


def connect_to_any(addresses):
    for address in addresses:
        try:
            return Conn(address, 30)
        except ConnectionRefusedError:
            continue
    raise AssertionError('no broker listens at ' + ', '.join(addresses))


def create(broker, name, replication_factor=1, partitions=1, timeout_ms=20000, configs=()):
    """Sends CreateTopics to the given broker and returns the error code."""
    with Conn(broker.address) as conn:
        errors = conn.create_topics([name], partitions, replication_factor, timeout_ms, configs)
    assert list(errors) == [name], errors
    return errors[name]


def metadata(broker):
    """Returns this broker's view of the cluster: (broker ids, {topic: replica lists})."""
    listing = json.loads(broker.kcat('-L', '-J'))
    topics = {t['topic']: [[r['id'] for r in p['replicas']] for p in t['partitions']] for t in listing['topics']}
    return sorted(b['id'] for b in listing['brokers']), topics


def reassign(servers, topic, targets):
    """Sends AlterPartitionReassignments. `targets` maps a partition to its new replicas, or to None to cancel.
    Returns (top-level error code, partition error codes).
    """
    partitions = [dict(PartitionIndex=partition, Replicas=replicas) for partition, replicas in targets.items()]
    with connect_to_any(servers.bootstrap.split(',')) as conn:
        response = conn.call('AlterPartitionReassignments', 0, TimeoutMs=30000, Topics=[dict(Name=topic, Partitions=partitions)])
    assert len(response['Responses']) == 1, response
    return response['ErrorCode'], [partition['ErrorCode'] for partition in response['Responses'][0]['Partitions']]


def reassigning_topics(servers):
    """Returns the number of topics in a ListPartitionReassignments response."""
    with connect_to_any(servers.bootstrap.split(',')[::-1]) as conn:
        response = conn.call('ListPartitionReassignments', 0, TimeoutMs=30000, Topics=None)
    assert (response['ErrorCode'], response['ErrorMessage']) == (0, None), response
    return len(response['Topics'])
