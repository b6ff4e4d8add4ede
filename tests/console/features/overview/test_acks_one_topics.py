"""`cluster check` and the preview of a restart name the topics that would refuse their acks=1 writes during it."""

import json
import re

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.record_batch_builder import batch_of

NOTICE = 'would refuse acks=1 writes during a restart'


def create(cluster, topic, replicas, min_isr, acks):
    cluster.command('topic', 'create', topic, '1', str(replicas), f'min.insync.replicas={min_isr}')
    leader = cluster.wait_in_sync(topic, 1, replicas=replicas)[0]['leader']
    with cluster.broker(leader).connect() as conn:
        assert conn.produce(topic, {0: batch_of([b'click'])}, Acks=acks)[0][0] == 0


def notice(cluster):
    """Returns the line of the notice, or ''."""
    output = cluster.command('cluster', 'check', '--wait')
    return next((line for line in output.splitlines() if NOTICE in line), '')


def preview(cluster, *options):
    return cluster.command('cluster', 'restart', '--dry-run', '--allow-outage', *options)


def forced_election(cluster, topic):
    successor = cluster.partitions(topic)[0]['leader'] % 3 + 1
    return cluster.command('partition', 'elect', topic + '-0', '--to', str(successor), '--force', '--dry-run')


def follow(cluster, advice):
    cluster.command(*re.search(r'barnabas (?:-b \S+ )?(topic alter \S+ (?:--\S+ )?[^\s;]+)', advice)[1].split())


@pytest.mark.slow
def test_only_topics_that_need_every_replica_for_acks_one_are_named():
    cluster = Cluster(3, *KAFKA_TIMEOUTS).start()
    create(cluster, 'pair', replicas=2, min_isr=2, acks=1)
    create(cluster, 'triple', replicas=3, min_isr=3, acks=1)
    create(cluster, 'spare', replicas=3, min_isr=2, acks=1)
    create(cluster, 'single', replicas=1, min_isr=1, acks=1)
    create(cluster, 'careful', replicas=3, min_isr=3, acks=-1)

    assert 'topics pair, triple ' + NOTICE in notice(cluster)
    assert json.loads(preview(cluster, '--format', 'json'))['acks_one_topics'] == ['pair', 'triple']
    hosts = {replica['broker'] for replica in cluster.partitions('pair')[0]['replicas']}
    (other,) = {1, 2, 3} - hosts
    assert json.loads(preview(cluster, '--format', 'json', '--broker', str(other)))['acks_one_topics'] == ['triple']

    # The former leader still reports the topic.
    leader = cluster.partitions('triple')[0]['leader']
    cluster.command('partition', 'elect', 'triple-0', '--to', str(leader % 3 + 1))
    remedies = dict(re.findall(r'(?m)^  (\w+): (.*barnabas .*)', preview(cluster)))
    assert sorted(remedies) == ['pair', 'triple']
    for advice in remedies.values():
        follow(cluster, advice)
    cluster.wait_in_sync('pair', 1)
    cluster.until('the remedies end the notice', lambda: notice(cluster) == '')

    cluster.command('topic', 'alter', 'spare', 'min.insync.replicas=3')
    cluster.until('earlier writes count', lambda: 'topic spare ' + NOTICE in notice(cluster))
    assert 'loses the acks=0 records' in forced_election(cluster, 'spare')

    cluster.command('topic', 'alter', 'spare', 'acks.one.early.response=true')
    cluster.until('the early response ends the notice', lambda: notice(cluster) == '')
    cluster.until('the warning', lambda: 'loses the acks=1 records' in forced_election(cluster, 'spare'))

    cluster.command('topic', 'alter', 'spare', 'acks.one.early.response')
    cluster.until('the notice returns', lambda: 'topic spare ' + NOTICE in notice(cluster))
    cluster.command('cluster', 'alter', 'log.acks.one.early.response=true')
    cluster.until("the cluster's default ends the notice", lambda: notice(cluster) == '')
