"""Shell commands take their rates and statuses from the broker's recent samples, and do not watch the cluster."""

import json

import pytest

from tests.support.cluster import Cluster
from tests.support.metrics_fixture import Endpoint
from tests.support.steady_traffic import RECORDS_PER_S, steady_traffic

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat')]


class Node:
    def __init__(self):
        self.endpoint = Endpoint()
        self.cluster = Cluster(1, self.endpoint.setting, 'group.initial.rebalance.delay.ms=0').start()

    def count_requests(self, command):
        """Returns the command's output, and the number of its Metadata requests."""

        def total():
            return sum(
                n for series, n in self.endpoint.scrape().items() if 'requests_total{request="Metadata"' in series
            )

        before = total()
        return self.cluster.command(*command.split()), total() - before

    def run(self, command):
        """Returns the output and the number of polls. Each further poll sends one Metadata request."""
        _, of_one_poll = self.count_requests('topic list --sample 0')
        output, count = self.count_requests(command)
        return output, count - of_one_poll + 1

    def rows(self, command):
        return json.loads(self.cluster.command(*command.split(), '--format', 'json'))


@pytest.fixture(scope='module')
def node():
    node = Node()
    with steady_traffic(node.cluster, 'orders', 'readers'):
        yield node


@pytest.mark.parametrize(
    ('command', 'text', 'polls'),
    [
        ('group list --format json', '"progress": "ok"', 1),
        ('group describe readers', ' ok', 1),
        ('group check readers', 'keeping up', 1),
        ('cluster check', 'ok ', 2),
        ('cluster describe', 'ok', 2),
    ],
)
def test_a_command_does_not_sample(node, command, text, polls):
    """On a busy machine, a node that has really paused is watched for longer, so this waits for a calm moment."""

    def answers_at_once():
        output, count = node.run(command)
        return text in output and count <= polls

    node.cluster.until(f'`{command}` ends after {polls} polls', answers_at_once, 120)


def test_one_poll_has_the_rates(node):
    def has_rates():
        (topic,) = node.rows('topic list orders --sample 0')
        (group,) = node.rows('group list --sample 0')
        (broker,) = node.rows('broker list --sample 0')
        clients = node.rows('client list --sample 0')['clients']
        written = max(client['per_second']['bytes_in'] or 0 for client in clients)
        rates = topic['bytes_in_per_second'], group['rate_milli'], written, broker['bytes_in_per_second']
        # A record has 1 kB, so all four have the same scale.
        return all(RECORDS_PER_S * 250 < (rate or 0) < RECORDS_PER_S * 1500 for rate in rates)

    node.cluster.until('the rates of a topic, a group, a client and a broker', has_rates, 120)


def test_kafka_apis_still_need_samples(node):
    assert all(t['bytes_in_per_second'] is None for t in node.rows('topic list orders --sample 0 --standard-apis'))
    output, polls = node.run('cluster check --standard-apis')
    assert output.startswith('ok ') and polls > 2
