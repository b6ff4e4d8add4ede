"""Measures the longest turn of the event loop that a large administrative request causes.

    [BARNABASD=PATH] python3 -m tests.bench.long_turns [COUNT]

Each request names COUNT (default 10,000) topics, partitions, ACLs or users. It goes to a node that forwards it to the other, which is
the active controller. A row shows, for each node, the histogram bucket of the longest turn in CPU time. The exit status is 1 if a turn
exceeds 50 ms or a request fails. The data is under $TMPDIR. Requests are encoded from the schemas in Kafka's client jar.
"""
import re
import struct
import sys
import time

from tests.bench.broker_helpers import wait_for
from tests.support.cluster import Cluster
from tests.support.kafka_client import Conn
from tests.support.metrics_fixture import Endpoint, commit
from tests.support.protocol_codec import load_apis

MAX_TURN_MS = 50


def requests(count):
    """Yields (description, API, version, body)."""
    names = ['company.department-%02d.team-%05d.application.orders.production.v1' % (i % 40, i) for i in range(count)]
    yield 'create topics', 'CreateTopics', 7, dict(TimeoutMs=60000, Topics=[
        dict(Name=name, NumPartitions=-1, ReplicationFactor=-1, Assignments=[dict(PartitionIndex=0, BrokerIds=[1, 2])]) for name in names])
    yield 'alter their configs', 'IncrementalAlterConfigs', 1, dict(Resources=[
        dict(ResourceType=2, ResourceName=name, Configs=[dict(Name=key, Value='86400000') for key in ('retention.ms', 'segment.ms')])
        for name in names])
    yield 'alter a default config', 'IncrementalAlterConfigs', 1, dict(Resources=[
        dict(ResourceType=4, ResourceName='', Configs=[dict(Name='log.retention.bytes', Value='1000000000')])])
    yield 'reassign partitions', 'AlterPartitionReassignments', 0, dict(Topics=[
        dict(Name=name, Partitions=[dict(PartitionIndex=0, Replicas=[2, 1])]) for name in names])
    yield 'elect leaders', 'ElectLeaders', 2, dict(TopicPartitions=None)
    yield 'add partitions', 'CreatePartitions', 3, dict(TimeoutMs=60000, Topics=[dict(Name=name, Count=2, Assignments=None) for name in names])
    offsets = [dict(Name=name, Partitions=[dict(PartitionIndex=0)]) for name in names]
    yield 'commit offsets', 'OffsetCommit', 8, dict(GroupId='group', GenerationIdOrMemberEpoch=-1, Topics=offsets[:count // 2])
    yield 'delete offsets', 'OffsetDelete', 0, dict(GroupId='group', Topics=offsets)
    yield 'delete topics', 'DeleteTopics', 5, dict(TimeoutMs=60000, TopicNames=names)
    yield 'create one wide topic', 'CreateTopics', 7, dict(TimeoutMs=60000, Topics=[dict(Name='wide', NumPartitions=count, ReplicationFactor=2)])
    yield 'delete it', 'DeleteTopics', 5, dict(TimeoutMs=60000, TopicNames=['wide'])
    for team in range(3):
        yield 'create ACLs', 'CreateAcls', 3, dict(Creations=[
            dict(ResourceType=2, ResourceName='%s-%d' % (name, team), ResourcePatternType=3, Principal='User:%d' % team, Host='*', Operation=3,
                 PermissionType=3) for name in names])
    yield 'delete ACLs', 'DeleteAcls', 3, dict(Filters=[dict(
        ResourceTypeFilter=1, ResourceNameFilter=None, PatternTypeFilter=1, PrincipalFilter='User:1', HostFilter=None, Operation=1, PermissionType=1)])
    yield 'set quotas', 'AlterClientQuotas', 1, dict(Entries=[
        dict(Entity=[dict(EntityType='user', EntityName=name)], Ops=[dict(Key='producer_byte_rate', Value=1e6)]) for name in names])
    yield 'create users', 'AlterUserScramCredentials', 0, dict(Upsertions=[
        dict(Name=name, Mechanism=1, Iterations=4096, Salt=b'salt', SaltedPassword=bytes(32)) for name in names])


def errors_in(value):
    if isinstance(value, list):
        return set().union(*map(errors_in, value))
    if isinstance(value, dict):
        return errors_in([item for key, item in value.items() if key != 'Configs']) | {value.get('ErrorCode', 0)} - {0}
    return set()


def turns_above(endpoint):
    """Returns {bucket bound in ms: the number of longer turns}."""
    buckets = {float(match[1]) * 1000: count for series, count in endpoint.scrape().items()
               if (match := re.fullmatch(r'barnabas_event_loop_turn_cpu_seconds_bucket\{le="(.*)"\}', series))}
    return {bound: max(buckets.values()) - count for bound, count in buckets.items()}


def wait_until_idle(nodes):
    """Waits until the nodes have finished the work that follows a response, such as opening logs."""
    def cpu_seconds():
        return sum(int(open('/proc/%d/schedstat' % node.process.pid).read().split()[0]) for node in nodes) / 1e9

    def is_idle():
        before = cpu_seconds()
        time.sleep(1)
        return cpu_seconds() - before < 0.05
    wait_for('the nodes to be idle', is_idle, 300)


def main():
    apis = load_apis()
    cluster = Cluster(2, 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:ANONYMOUS',
                      'offsets.topic.replication.factor=2', 'controller.quorum.fetch.timeout.ms=20000')
    endpoints = {node: Endpoint() for node in cluster.brokers}
    for node, endpoint in endpoints.items():
        node.settings.append(endpoint.setting)
    cluster.start()
    nodes = sorted(cluster.brokers, key=lambda node: 'is now the active controller' in node.log())
    with Conn(nodes[0].address) as conn:
        conn.create_topic('small', 1, 1)
        coordinator = cluster.brokers[wait_for('a coordinator', lambda: commit(conn, 'group', 'small', {0: 0})) - 1]
    print('%-24s %12s %12s' % ('longest turn, ms', 'forwarding', 'controller'))
    passed = True
    for description, name, version, body in requests(int(sys.argv[1]) if len(sys.argv) > 1 else 10000):
        frame = apis[name].encode_request(version, 1, 'long-turns', body)
        before = [turns_above(endpoints[node]) for node in nodes]
        with Conn((coordinator if name.startswith('Offset') else nodes[0]).address, 120) as conn:
            conn.sock.sendall(struct.pack('>i', len(frame)) + frame)
            errors = errors_in(apis[name].decode_response(version, 1, conn.receive(struct.unpack('>i', conn.receive(4))[0])))
        wait_until_idle(nodes)
        after = [turns_above(endpoints[node]) for node in nodes]
        bounds = [min(bound for bound in new if new[bound] == old[bound]) for old, new in zip(before, after)]
        print('%-24s %12s %12s  %s' % (description, *('<= %g' % bound for bound in bounds), 'FAILED: %s' % errors if errors else ''), flush=True)
        passed &= not errors
    longest = [endpoints[node].scrape()['barnabas_event_loop_longest_turn_cpu_seconds'] * 1000 for node in nodes]
    print('%-24s %12.1f %12.1f' % ('all', *longest))
    sys.exit(0 if passed and max(longest) <= MAX_TURN_MS else 1)


if __name__ == '__main__':
    main()
