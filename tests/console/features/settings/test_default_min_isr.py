"""Previews, undo and exports tell the truth about the default minimum ISR of three unconfigured nodes."""

import concurrent.futures
import json
import os
import re
import subprocess

import pytest

from tests.support.admin_requests import reassign
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.programs import BARNABAS

pytestmark = pytest.mark.slow
MIN_ISR = 'min.insync.replicas'
BROKER_RESOURCE = 4
CLUSTER_SOURCE = 3
DIFFERS = 4  # The exit status of a dry run that finds differences from a file.


@pytest.fixture
def cluster():
    cluster = Cluster(3, *KAFKA_TIMEOUTS).start()
    create(cluster, 'orders', '1')
    return cluster


def create(cluster, topic, *arguments):
    cluster.command('topic', 'create', topic, *arguments)
    cluster.until(topic + ' on every broker', lambda: all(describe(cluster, node, 2, topic) for node in (1, 2, 3)))


def describe(cluster, node, resource_type, name):
    """Returns the minimum and its source, as a standard client gets them, or None."""
    resource = {'ResourceType': resource_type, 'ResourceName': name, 'ConfigurationKeys': [MIN_ISR]}
    with cluster.broker(node).connect() as conn:
        configs = conn.call('DescribeConfigs', 2, Resources=[resource])['Results'][0]['Configs']
    return (int(configs[0]['Value']), configs[0]['ConfigSource']) if configs else None


def wait_min_isr(cluster, value, *topics):
    cluster.until(
        f'a minimum of {value}',
        lambda: all(describe(cluster, node, 2, topic)[0] == value for node in (1, 2, 3) for topic in topics),
    )


def preview(cluster, command):
    done = subprocess.run(
        [BARNABAS, '-b', cluster.bootstrap, '--timeout', '30', *command.split(), '--dry-run'],
        check=False,
        capture_output=True,
        text=True,
        timeout=120,
        env=dict(os.environ, XDG_STATE_HOME=cluster.root),
    )
    assert done.returncode == (DIFFERS if command.startswith('cluster apply') else 0), done.stdout + done.stderr
    return ' '.join(done.stdout.split())


def test_a_cluster_minimum_can_be_undone_and_deleted(cluster):
    assert 'min ISR 3: writes will fail' in preview(cluster, f'cluster alter {MIN_ISR}=3')
    assert 'gets 1, also those with three replicas' in cluster.command('cluster', 'alter', MIN_ISR + '=1')
    wait_min_isr(cluster, 1, 'orders')
    assert 'Nothing to do' in preview(cluster, f'cluster alter {MIN_ISR}=1')
    assert 'get the default minimum of 2' in cluster.command('change', 'undo', 'last')
    wait_min_isr(cluster, 2, 'orders')

    cluster.command('cluster', 'alter', MIN_ISR + '=3')
    create(cluster, 'later', '1')
    create(cluster, 'pair', '1', '2')
    wait_min_isr(cluster, 3, 'orders', 'later')
    cluster.command('cluster', 'alter', MIN_ISR)
    wait_min_isr(cluster, 2, 'orders', 'later')
    wait_min_isr(cluster, 1, 'pair')
    assert describe(cluster, 1, BROKER_RESOURCE, '') == (1, CLUSTER_SOURCE)


def test_a_file_tells_a_chosen_minimum_from_the_controllers(cluster, tmp_path):
    def export_defaults():
        return json.loads(cluster.command('cluster', 'export', '--format', 'json'))['defaults']

    assert export_defaults() == {}
    assert re.search(r'(?m)^min.insync.replicas +1 +default ', cluster.command('cluster', 'describe', '--config'))
    assert describe(cluster, 1, BROKER_RESOURCE, '1') == (1, CLUSTER_SOURCE)
    path = tmp_path / 'cluster.yaml'
    path.write_text('defaults: {min.insync.replicas: 1}')
    cluster.command('cluster', 'apply', str(path))
    wait_min_isr(cluster, 1, 'orders')
    assert export_defaults() == {MIN_ISR: '1'}
    path.write_text('defaults: {}')
    cluster.command('cluster', 'apply', str(path), '--prune', '--confirm', 'cluster')
    wait_min_isr(cluster, 2, 'orders')
    assert export_defaults() == {}


def test_previews_predict_the_minimum_of_a_topic(cluster, tmp_path):
    create(cluster, 'own', '1', '3', MIN_ISR + '=3')
    create(cluster, 'pair', '1', '2', MIN_ISR + '=2')
    create(cluster, 'single', '1', '1')
    assert '3 -> 2 (inherited)' in preview(cluster, 'topic alter own ' + MIN_ISR)
    assert '2 -> 1 (inherited)' in preview(cluster, 'topic alter pair ' + MIN_ISR)

    path = tmp_path / 'cluster.yaml'
    path.write_text('topics: [{name: orders, partitions: 1, replication_factor: 2}]')
    for command in (
        'topic alter orders --replication-factor 2',
        'partition reassign orders-0 1,2',
        f'cluster apply {path}',
    ):
        lowered = preview(cluster, command)
        assert 'falls to 1' in lowered and 'writes will fail' not in lowered
    raised = preview(cluster, 'topic alter single --replication-factor 3')
    assert 'min ISR 2' in raised and 'rises to 2' in raised
    assert 'min ISR 3: writes will fail' in preview(cluster, 'topic alter own --replication-factor 2')


def test_previews_warn_of_the_early_response(cluster, tmp_path):
    warning = 'a failover can lose acknowledged acks=1 records'
    setting = 'acks.one.early.response'
    path = tmp_path / 'cluster.yaml'
    path.write_text('topics: [{name: orders, configs: {acks.one.early.response: true}}]')
    for command in (
        f'topic alter orders {setting}=true',
        f'topic create clicks {setting}=true',
        f'cluster alter log.{setting}=true',
        f'broker alter 1 log.{setting}=true',
        f'cluster apply {path}',
    ):
        assert warning in preview(cluster, command), command
    assert warning not in preview(cluster, f'topic alter orders {setting}=false')
    with pytest.raises(AssertionError, match='for brokers it is log.' + setting):
        preview(cluster, f'cluster alter {setting}=true')


@pytest.mark.needs('kcat')
@pytest.mark.parametrize('target', [[1, 2], [1, 2, 3]])
def test_a_higher_factor_takes_over_a_growth_in_progress(cluster, tmp_path, target):
    def replicas():
        with cluster.broker(1).connect() as conn:
            return conn.metadata('grown')['grown', 0][1]

    create(cluster, 'grown', '1', '1', 'leader.replication.throttled.replicas=*')
    cluster.command('partition', 'reassign', 'grown-0', '1')
    (tmp_path / 'record').write_bytes(os.urandom(900_000))
    cluster.kcat('-P', '-t', 'grown', *[str(tmp_path / 'record')] * 8)
    cluster.command('broker', 'alter', '1', 'leader.replication.throttled.rate=1024')
    assert reassign(cluster, 'grown', {0: target}) == (0, [0])
    cluster.until('the growth', lambda: replicas() == target)

    command = 'topic alter grown --replication-factor 3'
    assert 'grown-0 1 -> 1,2,3;' in preview(cluster, command)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        altered = pool.submit(cluster.command, *command.split())
        cluster.until('three replicas', lambda: len(replicas()) == 3)
        cluster.command('broker', 'alter', '1', 'leader.replication.throttled.rate=1000000000')
        altered.result()
    cluster.wait_in_sync('grown', 1, 3)
