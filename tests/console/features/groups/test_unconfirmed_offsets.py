"""The console and the metrics while a coordinator cannot confirm its leadership, and changes that need its offsets."""

import csv
import os
import signal
import subprocess

import pytest

from tests.support import coordinator_calls
from tests.support.cluster import Cluster
from tests.support.metrics_fixture import Endpoint
from tests.support.programs import BARNABAS

# A frozen follower stays in the ISR for the whole test, and could commit alone if it were the successor.
SETTINGS = (
    'offsets.topic.num.partitions=1',
    'offsets.topic.replication.factor=3',
    'min.insync.replicas=1',
    'broker.session.timeout.ms=600000',
    'replica.lag.time.max.ms=600000',
)
MARK = 'barnabas_consumergroup_offsets_unconfirmed{consumergroup="billing"}'
OFFSET = 'kafka_consumergroup_current_offset{consumergroup="billing",topic="orders",partition="0"}'

pytestmark = pytest.mark.slow


class Billing:
    """Three nodes, and the group `billing` at offset 3 of the five records of `orders`, which its coordinator leads."""

    def __init__(self):
        self.cluster = Cluster(3, *SETTINGS)
        endpoints = {node.node_id: Endpoint() for node in self.cluster.brokers}
        for node in self.cluster.brokers:
            node.settings.append(endpoints[node.node_id].setting)
        self.cluster.start()
        self.cluster.command('topic', 'create', 'orders', '1', '3')
        self.cluster.wait_in_sync('orders', 1)
        self.cluster.kcat('-P', '-t', 'orders', data=b'a\nb\nc\nd\ne\n')
        coordinator_calls.commit(coordinator_calls.connect(*self.cluster.brokers), 'billing', 'orders', 3)
        leader = self.cluster.wait_in_sync('__consumer_offsets', 1)[0]['leader']
        if self.cluster.partitions('orders')[0]['leader'] != leader:
            self.cluster.command('partition', 'elect', 'orders-0', '--to', str(leader))
        self.coordinator = self.cluster.broker(leader)
        self.followers = [node for node in self.cluster.brokers if node is not self.coordinator]
        self.endpoint = endpoints[leader]
        self.cluster.bootstrap = self.coordinator.address

    def group(self, *options):
        """Returns the committed offset and the mark, or None if the console has not read them."""
        rows = self.cluster.console('group list', *options)
        if not rows or not rows[0]['offsets']:
            return None
        return rows[0]['offsets'][0]['committed'], rows[0]['offsets_unconfirmed']

    def run(self, *args):
        return subprocess.run(
            [BARNABAS, '-b', self.cluster.bootstrap, *args],
            capture_output=True,
            text=True,
            timeout=120,
            env=dict(os.environ, XDG_STATE_HOME=self.cluster.root),
            check=False,
        )


def test_offsets_are_shown_with_a_mark_and_nothing_acts_on_them():
    billing = Billing()
    cluster = billing.cluster
    cluster.command('group', 'reset', 'billing', '2', 'orders')
    cluster.until('confirmed offsets', lambda: billing.group() == (2, False))
    cluster.until('a scrape without the mark', lambda: MARK not in billing.endpoint.scrape())

    billing.followers[0].process.send_signal(signal.SIGSTOP)
    for options in [], ['--standard-apis']:
        cluster.until('marked offsets', lambda options=options: billing.group(*options) == (2, True))
    for command in ['group', 'list'], ['group', 'describe', 'billing'], ['group', 'check', 'billing', '--sample', '0']:
        cluster.until(f'the mark in {command}', lambda command=command: 'unconfirmed' in billing.run(*command).stdout)
    (row,) = csv.DictReader(billing.run('group', 'describe', 'billing', '--format', 'csv').stdout.splitlines())
    assert (row['committed'], row['unconfirmed']) == ('2', 'true')
    samples = billing.endpoint.scrape()
    assert (samples[OFFSET], samples[MARK], samples['barnabas_consumergroup_unconfirmed_groups']) == (2, 1, 1)

    for command in (
        ['group', 'reset', 'billing', 'earliest'],
        ['group', 'skip', 'billing', 'orders-0', '2'],
        ['group', 'delete', 'billing', '--confirm', 'billing'],
        ['change', 'undo', 'last'],
    ):
        cluster.until(f'a wait in {command}', lambda command=command: waits_in_vain(billing, command))
    consumed = billing.run('topic', 'consume', 'orders', '--as-group', 'billing', '--timeout', '2')
    assert (consumed.returncode != 0, consumed.stdout) == (True, '')
    assert 'cannot read the offsets of group billing' in consumed.stderr

    billing.followers[0].process.send_signal(signal.SIGCONT)
    cluster.until('confirmed offsets', lambda: billing.group() == (2, False))
    cluster.command('change', 'undo', 'last')
    cluster.until('the undone offset', lambda: billing.group() == (3, False))
    cluster.until('a scrape without the mark', lambda: MARK not in billing.endpoint.scrape())


def waits_in_vain(billing, command):
    """A busy machine may use up the timeout before the console has read the group."""
    done = billing.run(*command, '--timeout', '4')
    assert done.returncode != 0, done.stdout
    return 'The offsets of group billing are unconfirmed' in done.stderr


@pytest.mark.needs('tmux')
def test_the_screens_keep_the_offsets_of_an_isolated_coordinator():
    billing = Billing()
    terminal = billing.cluster.terminal(columns=132, rows=30)
    terminal.await_data()
    terminal.keys(':group list', 'Enter')
    terminal.expect('billing')
    terminal.expect_gone('unconfirmed')
    for node in billing.followers:
        node.kill9()
    terminal.expect(r'billing .* unconfirmed')
    terminal.keys('Enter')
    terminal.expect(r'(?s)offsets are unconfirmed.*orders +0 .*\b3\b')
    billing.cluster.until('marked offsets', lambda: billing.group() == (3, True))
    for node in billing.followers:
        node.start(wait=False)
    terminal.expect_gone('unconfirmed')
