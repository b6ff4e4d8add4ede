"""The clusters on which faults are staged. A site is a function that starts one for a run, with its healthy traffic."""

import itertools
import logging
import shutil
import time

from tests.staged_faults import past, patterns
from tests.staged_faults.deployment import Deployment, wait_until
from tests.staged_faults.faults.brokers import OFFSETS_PARTITIONS, move_replicas
from tests.staged_faults.on_call import Operator
from tests.staged_faults.probes import Clients
from tests.support import resources
from tests.support.cluster import ANY_DISK_USAGE, EARLY_ACKS_ONE, KAFKA_TIMEOUTS
from tests.support.programs import DISK_FAILURE_INJECTOR
from tests.support.realistic_cluster_fixture import EVENTS
from tests.support.workload_fixture import Workload

DISK_BYTES = 512 << 20
# The replicas of each active topic of the crowded site. Brokers 1 and 4 share a rack, and so do 2 and 5.
ASSIGNMENT = [1, 2, 3], [2, 3, 4], [3, 4, 5], [4, 5, 3], [5, 1, 3]


def deploy(run, layout, *settings, **options):
    run.deployment = Deployment(run.random, layout, *settings, **options)
    for node in run.deployment.nodes:
        node.log_dir = run.folder / f'node{node.node_id}'
        node.log_dir.mkdir()
    return run.deployment


def small(run):
    """Node 1 is the controller, and leads the internal topics. Three more start only for a fault of the cluster."""
    cluster = deploy(
        run, 'small', *KAFKA_TIMEOUTS, 'auto.leader.rebalance.enable=false', 'offsets.topic.replication.factor=1',
        f'offsets.topic.num.partitions={OFFSETS_PARTITIONS}',
        'transaction.state.log.num.partitions=1', 'transaction.state.log.replication.factor=1',
        'share.coordinator.state.topic.num.partitions=1', 'share.coordinator.state.topic.replication.factor=1',
    )  # fmt: skip
    last = cluster.nodes[-1]
    last.preload, last.environment = [DISK_FAILURE_INJECTOR], {'SLOW_DISK': last.root + '/disk-delay-ms'}
    cluster.start_nodes(1)
    wait_until('there is a group coordinator', lambda: cluster.conn.find_coordinator('any')[0] == 0)


def replicate_internal_topics(cluster):
    """Once a small cluster has grown, the console rightly warns about internal topics with one replica."""
    partitions = cluster.conn.metadata().items() if cluster.nodes[-1].is_running() else ()
    keys = [key for key, (_, replicas, _) in partitions if key[0].startswith('__') and len(replicas) == 1]
    move_replicas(cluster, keys, [1, 2, 3])


def with_past(run, is_stored):
    """Has eight days of a topic `steady`, which is for the fault, and of healthy topics with other patterns."""
    small(run)
    cluster, rng, now = run.deployment, run.random, int(time.time())
    cluster.start_nodes(rng.choice([1, 1, None]))
    drawn = (patterns.draw(rng, 'steady', now, 0) for _ in itertools.count())
    # At a lower rate, a silence of some minutes can be chance.
    cluster.steady = past.PatternTopic(cluster, next(pattern for pattern in drawn if 0.3 < pattern.rate(now) < 3))
    neighbours, horizon_s = (20, run.options.minutes * 60) if run.scenario.suite == 'healthy' else (5, 120)
    kinds = (rng.sample(list(patterns.KINDS), len(patterns.KINDS)) * 2)[:neighbours]
    topics = [past.PatternTopic(cluster, patterns.draw(rng, kind, now, horizon_s)) for kind in kinds]
    past.create(cluster, [cluster.steady, *topics], is_stored)
    unread, late = rng.sample(topics, 2)
    delay_s = rng.uniform(0, 0.9) * late.retention_s
    late.writer.clock = lambda: time.time() - delay_s
    for kind, topic in zip(kinds, topics, strict=True):
        logging.getLogger(__name__).info(
            '%s is healthy: %s, %s%s',
            topic.name,
            kind,
            topic.pattern,
            {unread: ', unread', late: ', late'}.get(topic, ''),
        )
        run.judge.healthy += [topic.name, topic.writer.name]
        if topic is not unread:
            run.judge.healthy.append(topic.start_reader('librdkafka', run.protocol).name)


def with_idle_topics(run):
    """Three nodes have 300 idle topics, half of which have an idle group."""
    cluster = deploy(run, 'combined', 'default.replication.factor=3')
    cluster.start_nodes()
    topics = [cluster.new_name() for _ in range(300)]
    assert not any(cluster.conn.create_topics(topics, 1, 3).values())
    for topic in topics[:150]:
        run.judge.idle += cluster.add_idle_groups(topic, [0], 1, end_offset=0)


def crowded(run):
    """Five brokers in three racks have 250 topics with long names, and six more groups. The screen is 80x24."""
    cluster = deploy(
        run, 'large', *KAFKA_TIMEOUTS, ANY_DISK_USAGE, EARLY_ACKS_ONE, 'min.insync.replicas=2',
        'log.index.size.max.bytes=65536', 'transaction.state.log.num.partitions=1',
        own_hosts=True, large_frames=True, disk_bytes=DISK_BYTES,
    )  # fmt: skip
    cluster.followers, cluster.topic_prefix, run.size = (1, 2, 3), 'prod.eu.commerce.checkout.', (80, 24)
    for node, rack in zip(cluster.nodes, 'abcab', strict=True):
        node.settings.append('broker.rack=eu-central-1' + rack)
    cluster.start_nodes()
    wait_until('all brokers are unfenced', lambda: len(cluster.conn.call('Metadata', 4)['Brokers']) == 5)
    regions = 'prod.eu', 'prod.us', 'prod.apac', 'staging.eu', 'test.eu'
    names = [
        f'{region}.{domain}.{event}.v2' for region in regions for domain in EVENTS for event in EVENTS[domain].split()
    ]
    active = names[0:30:5]
    # The groups' commits avoid brokers 4 and 5, so that a fault looks the same in every run.
    cluster.assign_topic('__consumer_offsets', ASSIGNMENT[:1], [('cleanup.policy', 'compact')])
    assert not any(cluster.conn.create_topics([name for name in names[:250] if name not in active], 1, 3).values())
    workload, rates = resources.register(Workload({node.node_id: node.address for node in cluster.nodes})), {}
    for rank, name in enumerate(active, 1):
        cluster.assign_topic(name, ASSIGNMENT)
        partitions = [(name, number) for number in range(len(ASSIGNMENT))]
        rates |= dict.fromkeys(partitions, 20 / rank)
        run.judge.exposed.append(workload.add_group(cluster.new_name(), partitions, max_rate=70).name)
    workload.add_producer('storefront', rates, acks=1)
    wait_until('every group has committed', lambda: all(group.committed for group in workload.groups.values()))


def start_probes(run, burst=1, orders='', payments='', **options):
    cluster = run.deployment
    cluster.start_nodes()
    cluster.create_topic('orders', orders)
    cluster.create_topic('payments', payments)
    cluster.create_topic('profiles', 'cleanup.policy=compact segment.ms=20000')
    run.operator = Operator(cluster, Clients(cluster, burst), run.report, **options)


def hosts(run):
    """A cluster as an operator deploys it: separate hosts, advertised names and default timeouts. It has probes."""
    rng = run.random
    layout = rng.choice(
        [name for name in run.scenarios[0].layouts if all(name in row.layouts for row in run.scenarios)]
    )
    is_secure = rng.random() < 0.15 or any(row.needs_security for row in run.scenarios)
    cluster = deploy(
        run, layout, 'offsets.topic.num.partitions=4', 'transaction.state.log.num.partitions=4', is_secure=is_secure,
        shares_listener=rng.random() < 0.3, own_hosts=True, own_clock=True, disk_bytes=DISK_BYTES,
    )  # fmt: skip
    start_probes(run, knows_one_address=rng.random() < 0.3)
    run.operator.require_health('the start')
    # The active controller comes first, so that a seed picks the same roles whichever node was elected.
    leader = cluster.active_controller()
    for role in 'nodes', 'voter_nodes', 'broker_nodes':
        setattr(cluster, role, sorted(getattr(cluster, role), key=lambda node: node is not leader))
    run.report.notes.append(f'{layout}{", secure" * is_secure}, controller {leader.node_id}')


def tiered_hosts(run):
    """Secure hosts whose probes write to an object store too."""
    store = run.folder / 'store'
    store.mkdir()
    resources.on_close(lambda: shutil.rmtree(store))
    run.report.notes.append(run.random.choice(run.scenario.layouts))
    cluster = deploy(
        run, run.report.notes[-1], 'remote.log.storage.system.enable=true', f'rsm.config.storage.root={store}',
        'rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
        'remote.backup.target.min.ms=60000', is_secure=True, own_hosts=True,
    )  # fmt: skip
    cluster.store, tiered = store, 'remote.storage.enable=true '
    start_probes(
        run, 50, tiered + 'segment.bytes=2000000 local.retention.ms=30000', tiered + 'remote.backup.target.ms=60000'
    )
    cluster.change('cluster alter remote.backup.target.ms=-1 --confirm cluster')  # The other topics need no backup.
    run.operator.require_success(set(run.operator.clients.successes), 'clients fail without a fault', 'the start', 60)
