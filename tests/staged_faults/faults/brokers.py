"""The faults of brokers and of the cluster's state, with the harm that they do. stage.py describes the form of a fault."""
import functools
import os

from tests.staged_faults.applications import Group, ShareGroup, Topic
from tests.staged_faults.deployment import BROKER_RESOURCE, TOPIC_RESOURCE, wait_until
from tests.staged_faults.faults.frameworks import ONE_BY_ONE
from tests.staged_faults.stage import Finding
from tests.support.admin_requests import reassign, reassigning_topics
from tests.support.record_batch_builder import batch_of

OFFSETS_PARTITIONS = 2
TRANSACTION_KEY = 1


def offsets_partition_of(group):
    """Source: Kafka's GroupCoordinatorService.partitionFor, which uses String.hashCode."""
    hash_code = functools.reduce(lambda code, letter: (31 * code + ord(letter)) % 2 ** 32, group.name, 0)
    return min(hash_code, 2 ** 32 - hash_code) % OFFSETS_PARTITIONS


def move_replicas(deployment, keys, replicas):
    for topic, partition in keys:
        assert reassign(deployment, topic, {partition: replicas}) == (0, [0])
    wait_until('the replicas have moved', lambda: not reassigning_topics(deployment))


def start_replicated_topic(stage):
    """Starts all nodes, and a topic of which each leads some partitions. Returns it and the node that gets the fault."""
    stage.deployment.start_nodes()
    ids = [node.node_id for node in stage.deployment.nodes]
    return Topic(stage.deployment, ids * stage.random.randint(1, 2), stage.random.randint(2, 4), ids), stage.choose_node()


def stop(stage, node, **options):
    node.kill9() if stage.choose('killed', 'stopped') == 'killed' else node.stop()
    return Finding(r'broker %d (is down|is fenced|has (just )?stopped)' % node.node_id, unfit_broker=node.node_id, **options)


def restart(stage, node):
    node.stop()
    node.start()
    wait_until('the node is in sync', stage.deployment.is_in_sync)


def leads(stage, node):
    """Returns true if the node leads a partition that has another replica."""
    return any(leader == node.node_id and len(replicas) > 1 for leader, replicas, _ in stage.deployment.conn.metadata().values())


def slow_down(stage, node):
    """Returns the finding of the slow disk. Removing the link that SLOW_DISK names repairs it."""
    os.symlink(str(stage.random.randint(150, 250)), node.environment['SLOW_DISK'])
    return Finding(r'broker %d has a slow disk' % node.node_id, unfit_broker=node.node_id)


def partition_unavailable(stage):
    """A broker stops that has the only replica of one of the group's partitions."""
    members, (_, node) = stage.random.randint(1, 3), start_replicated_topic(stage)
    leaders = [1] * members * stage.random.randint(2, 3)
    partition = stage.random.randrange(len(leaders))
    leaders[partition] = node.node_id
    group = stage.start(members, leaders=leaders)
    yield
    blocked = Finding(group.name, group, ('partition unavailable',), dict(topic=group.topic.name, partition=partition))
    yield stop(stage, node, harms=[blocked])
    node.start()
    stage.expect_recovery()


def stopped_broker(stage):
    _, node = start_replicated_topic(stage)
    yield
    yield stop(stage, node, details=r'\b%d\b.*(down|refuse)' % node.node_id)
    node.start()
    wait_until('the node is in sync', stage.deployment.is_in_sync)


def slow_leader(stage):
    _, node = start_replicated_topic(stage)
    yield
    finding = slow_down(stage, node)
    finding.is_fixed = lambda: not leads(stage, node)
    yield finding
    os.remove(node.environment['SLOW_DISK'])


def slow_disk_with_harms(stage):
    """A slow disk delays a producer beyond its timeout, and a group that waits for the commit of each record.

    If the broker has restarted, its leaders must stay away. Otherwise they must move away.
    """
    meters, node = start_replicated_topic(stage)
    has_restarted = stage.choose('restarted', 'leading') == 'restarted'
    kind, options = ((ShareGroup, ONE_BY_ONE) if stage.choose('share group', 'synchronous commits') == 'share group' else
                     (Group, {'enable.auto.commit': 'false', **({'max.poll.records': 1} if stage.client == 'java' else {})}))
    group = stage.start(stage.random.randint(1, 2), 1, stage.random.randint(8, 12), kind, nodes=sorted(meters.nodes), **options)
    state = ('__share_group_state', 0) if kind is ShareGroup else ('__consumer_offsets', offsets_partition_of(group))
    move_replicas(stage.deployment, [state], [1, 2, node.node_id])
    yield
    if has_restarted:
        restart(stage, node)
    meters.writer.connect(**{'request.timeout.ms': 100, 'statistics.interval.ms': 1000})
    finding = slow_down(stage, node)
    finding.harms = [Finding(group.name, group), Finding(meters.writer.name + r'|tim(e|ed|es|ing) out')]
    if has_restarted:
        finding.harms.append(Finding(r'leaders? (not preferred|stays? away)'))
    else:
        finding.is_fixed = lambda: not leads(stage, node)
    yield finding
    assert not group.is_caught_up(), 'the group is not behind'
    assert meters.writer.retries > 0, 'no write has timed out'
    os.remove(node.environment['SLOW_DISK'])
    stage.expect_recovery()


def slow_link(stage):
    """Neither end is a voter, so the delay affects only replication. Broker 4 follows no active partition of broker 5."""
    yield
    stage.deployment.network.set_link(4, 5, delay_ms=1000)
    yield Finding(r'\b5\b.*(lags|slow follower)', details=r'link\s+from\s+follower\s+5\s+to\s+leader\s+4')
    stage.deployment.network.set_link(4, 5)


def slow_follower(stage):
    node = stage.deployment.broker(4)
    yield
    node.settings += ['replica.fetch.min.bytes=10000000', 'replica.fetch.wait.max.ms=3700']
    stage.deployment.restart(node)
    yield Finding(r'\b4\b.*(lags|slow follower)', details=r'broker\s+4\s+lags\s+behind\s+several\s+leaders')
    del node.settings[-2:]
    restart(stage, node)


def leaders_not_preferred(stage):
    topic, node = start_replicated_topic(stage)
    yield
    restart(stage, node)
    preferred = {(topic.name, partition): leader for partition, leader in enumerate(topic.leaders)}
    yield Finding(r'leaders? not preferred|broker %d leads no' % node.node_id,
                  is_fixed=lambda: stage.deployment.conn.leaders(topic.name) == preferred)


def leftover_throttle(stage):
    """kafka-reassign-partitions sets a throttle, and removes it only if it runs again with --verify."""
    deployment, (topic, _) = stage.deployment, start_replicated_topic(stage)
    configs = [(TOPIC_RESOURCE, topic.name, side + '.replication.throttled.replicas', '0:1,0:2') for side in ('leader', 'follower')]
    configs += [(BROKER_RESOURCE, '1', side + '.replication.throttled.rate', '1000000') for side in ('leader', 'follower')]
    yield
    for config in configs:
        deployment.set_config(*config)
    yield Finding('throttle', is_fixed=lambda: not any(deployment.read_config(*config[:3]) == config[3] for config in configs))


def hanging_transaction(stage):
    """A late write has opened a transaction that no coordinator knows (KIP-664)."""
    stage.deployment.set_config(BROKER_RESOURCE, '', 'transaction.partition.verification.enable', 'false')
    group, conn = stage.start(**{'isolation.level': 'read_committed'}), stage.deployment.conn
    wait_until('there is a transaction coordinator', lambda: conn.find_coordinator('gone', TRANSACTION_KEY)[0] == 0)
    topic, partition, producer_id = group.topic.name, stage.random.choice(group.topic.partitions), stage.random.randint(900_000, 999_999)
    yield
    assert conn.produce(topic, {partition: batch_of([bytes(5)], (producer_id, 0))}, TransactionalId='gone')[partition][0] == 0
    yield Finding(r'%d is hanging' % producer_id, harms=[Finding(group.name, group, ('open transaction',))], is_fixed=group.is_caught_up,
                  details=topic.rpartition('.')[2])
    stage.expect_recovery()
