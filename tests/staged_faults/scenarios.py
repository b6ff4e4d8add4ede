"""The table of scenarios. A seed selects a row, a client library and a group protocol."""

import dataclasses
import itertools
from functools import partial

from tests.staged_faults import sites
from tests.staged_faults.applications import CLIENTS, PROTOCOLS
from tests.staged_faults.faults import brokers, consumers, frameworks, healthy, hosts, usual
from tests.staged_faults.probes import RECORD_BYTES


@dataclasses.dataclass(frozen=True)
class Scenario:
    """`faults` has lists of functions, and a run stages one of each list. The suite is a marker of tests/long.sh."""

    suite: str
    name: str
    site: object
    faults: list
    is_timed: bool = False  # A single `cluster check` must name the fault within a minute.
    needs_security: bool = False
    layouts: tuple = ('combined', 'combined', 'non-voter', 'one voter', 'dedicated')


def rows(suite, site, *faults, suffix='', **options):
    return [Scenario(suite, fault.__name__.replace('_', '-') + suffix, site, [[fault]], **options) for fault in faults]


def on_hosts(name, fault, needs_security=False, **arguments):
    return Scenario('incidents', name, sites.hosts, [[partial(fault, **arguments)]], needs_security=needs_security)


APPLICATIONS = [consumers.crash_loop, consumers.crash_loop_of_several, consumers.slow_member, consumers.members_left,
                consumers.too_few_consumers, frameworks.share_discards, frameworks.share_too_slow]  # fmt: skip
UNUSUAL = usual.dead_writer, usual.moved_writer, usual.surging_writer, usual.expired_records, usual.rewound_consumer
STORED, UPGRADED = partial(sites.with_past, is_stored=True), partial(sites.with_past, is_stored=False)
SCOPES = 'one way', 'pair', 'outgoing', 'incoming', 'both'

# fmt: off
SCENARIOS = [
    *rows('groups', sites.small, consumers.awaits_member, consumers.keeps_rebalancing, consumers.write_refused,
          consumers.members_left, consumers.idle, consumers.stuck, consumers.slow_member, consumers.hot_partition,
          consumers.too_few_consumers, consumers.open_transaction, consumers.catching_up, brokers.partition_unavailable,
          is_timed=True),
    *rows('groups', sites.small, consumers.crash_loop, consumers.crash_loop_of_several, consumers.periodic_job_missed,
          consumers.crash_loop_without_commit, frameworks.share_workers_died, frameworks.share_discards,
          frameworks.share_locks_expire, frameworks.share_too_slow, frameworks.streams_stopped,
          frameworks.streams_stuck, frameworks.streams_crash_loop, frameworks.streams_restoring, brokers.slow_leader,
          brokers.slow_disk_with_harms, brokers.hanging_transaction, brokers.leaders_not_preferred,
          brokers.leftover_throttle),
    # The application starts before the other nodes, so that it has no partition on them.
    Scenario('groups', 'beside-a-slow-disk', sites.small, [APPLICATIONS, [brokers.slow_leader]]),
    Scenario('groups', 'beside-a-stopped-broker', sites.small, [APPLICATIONS, [brokers.stopped_broker]]),
    Scenario('groups', 'beside-an-outage', sites.small, [APPLICATIONS, [brokers.partition_unavailable]]),
    Scenario('groups', 'two-applications', sites.small, [APPLICATIONS, APPLICATIONS]),

    *rows('usual', STORED, *UNUSUAL),
    *rows('usual', UPGRADED, *UNUSUAL, suffix='-after-upgrade'),

    *rows('crowded', sites.crowded, brokers.stopped_broker, hosts.pause, brokers.slow_link, brokers.slow_follower,
          hosts.full_disk, consumers.stuck, consumers.hot_partition, brokers.hanging_transaction, suffix='-in-a-crowd'),

    # Two of these are injected in this order and repaired in reverse, because the first need a working cluster.
    on_hosts('large-records', hosts.changed, command=f'topic alter orders max.message.bytes={RECORD_BYTES // 2}',
             undo='topic alter orders max.message.bytes', notice='reject.*orders|orders.*reject'),
    on_hosts('low-quota', hosts.changed, command='quota alter client=shop produce=10',
             undo='quota alter client=shop produce=1GB', notice='quota'),
    on_hosts('denied-writes', hosts.changed, True, command='acl create --deny app write topic:orders',
             undo='acl delete app --confirm app', notice='orders'),
    *rows('incidents', sites.hosts, hosts.client_password, hosts.node_password, needs_security=True),
    *rows('incidents', sites.hosts, hosts.connection_limit),
    *rows('incidents', sites.hosts, hosts.expired_certificate, hosts.wrong_certificate, needs_security=True),
    *rows('incidents', sites.hosts, hosts.unmounted_disk, hosts.full_disk, hosts.wrong_clock, hosts.wrong_name,
          hosts.delay, hosts.client_port, hosts.controllers_hidden),
    *rows('incidents', sites.hosts, hosts.followers_separated, layouts=('combined', 'non-voter', 'dedicated')),
    *rows('incidents', sites.hosts, hosts.non_voter_cut_off, layouts=('non-voter', 'one voter', 'dedicated')),
    *(on_hosts(f'{port.__name__} {scope}'.replace('_', '-').replace(' ', '-'), port, scope=scope)
      for port in (hosts.replication_port, hosts.controller_port) for scope in SCOPES),
    *rows('incidents', sites.hosts, hosts.pause, hosts.crash),

    *rows('healthy', sites.with_idle_topics, healthy.healthy_groups),
    *rows('healthy', sites.tiered_hosts, healthy.healthy_tiering),
    *rows('healthy', STORED, healthy.healthy_patterns),
    *rows('healthy', UPGRADED, healthy.healthy_patterns, suffix='-after-upgrade'),
]
# fmt: on


def plan(seed):
    """Returns (scenario, client, protocol). A lap of seeds has every scenario, and four laps every combination."""
    lap, index = divmod(seed, len(SCENARIOS))
    clients = list(itertools.product(CLIENTS, PROTOCOLS))
    return SCENARIOS[index], *clients[(lap + index) % len(clients)]


def combine(scenario, rng):
    """Returns the rows of a run. A quarter of the incidents have a second fault."""
    is_double = scenario.suite == 'incidents' and rng.random() < 0.25
    second = rng.choice([row for row in SCENARIOS if row.suite == 'incidents']) if is_double else scenario
    return [row for row in SCENARIOS if row is scenario or row is second]
