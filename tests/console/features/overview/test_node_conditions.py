"""A one-shot `cluster check` reports the conditions that brokers and dedicated controllers detect themselves."""
import contextlib
import json
import os
import shutil
import subprocess

import pytest

from tests.support.certificates import Authority
from tests.support.cluster import Cluster, free_ports, wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS


def new_cluster(count, *settings, **options):
    """Node 1 is a dedicated controller."""
    cluster = Cluster(count, *settings, controllers=1, **options)
    controller = cluster.broker(1)
    controller.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + controller.controller_address]
    cluster.bootstrap = cluster.broker(2).address
    return cluster


def causes(cluster, *options):
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, 'cluster', 'check', '--sample', '0', '--format', 'json', *options],
                          capture_output=True, text=True)
    return {cause['key']: cause for cause in json.loads(done.stdout)['causes']}


def await_cause(cluster, key):
    return wait_for(key, lambda: causes(cluster).get(key), seconds=120)


def test_the_certificate_of_a_controller(tmp_path, monkeypatch):
    cluster, authority = new_cluster(2), Authority()
    controller = cluster.broker(1)
    controller.settings += [controller.settings[-1] + ',SECURE://127.0.0.1:%d' % free_ports(1)[0], 'controller.listener.names=CONTROLLER,SECURE',
                            'listener.security.protocol.map=CONTROLLER:PLAINTEXT,SECURE:SSL', *authority.settings(authority.issue(days=3))]
    cause = await_cause(cluster.start(), 'certificate_expiring')
    assert (cause['severity'], cause['description'], cause['commands']) == ('warning', 'node 1 needs a new certificate', [])
    assert 'SECURE expires within 3 day' in cause['symptoms']
    assert 'certificate_expiring' not in causes(cluster, '--wait')
    monkeypatch.setenv('XDG_CONFIG_HOME', str(tmp_path))
    (tmp_path / 'barnabas').mkdir()
    (tmp_path / 'barnabas/console.ini').write_text('[late]\nbootstrap.servers = %s\ncertificate.warning.days = 1\n' % cluster.bootstrap)
    assert 'certificate_expiring' not in causes(cluster, '--context', 'late')


@pytest.mark.long
@pytest.mark.needs('prlimit')
def test_file_descriptors():
    cluster = new_cluster(2)
    cluster.broker(2).wrapper = ['prlimit', '--nofile=400:400']
    cluster.start().command('topic', 'create', 'orders', '150', '1')
    cluster.kcat('-P', '-t', 'orders', '-K:', data=b''.join(b'%d:x\n' % i for i in range(2000)))
    with contextlib.ExitStack() as stack:
        for _ in range(120):
            stack.enter_context(Conn(cluster.bootstrap)).leaders()
        assert await_cause(cluster, 'file_descriptors_low')['description'] == 'node 2 is low on file descriptors'
    wait_for('the end of the warning', lambda: 'file_descriptors_low' not in causes(cluster))


@pytest.mark.long
@pytest.mark.root
def test_the_disk_of_a_controller():
    cluster = new_cluster(2, disk_bytes=256 << 20).start()
    filler = os.path.join(cluster.broker(1).data, 'filler')
    with open(filler, 'wb') as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(filler).free - (10 << 20))
    assert await_cause(cluster, 'disk_space_low')['description'] == 'node 1 is low on disk space'
    os.remove(filler)
    wait_for('the end of the warning', lambda: 'disk_space_low' not in causes(cluster))
    cluster.broker(1).disk.fill()

    def warnings():
        return [cause['description'] for key, cause in causes(cluster).items() if key in ('disk_full', 'disk_space_low')]
    assert wait_for('a warning', warnings)[0].startswith('node 1 ')
    cluster.broker(1).disk.free()
    wait_for('the end of the warning', lambda: not warnings())


@pytest.mark.long
def test_a_leader_and_a_purge_that_wait_for_a_broker():
    cluster = new_cluster(3, 'leader.recovery.timeout.ms=600000', 'min.insync.replicas=1').start()
    for topic in 'orders', 'old':
        cluster.command('topic', 'create', topic, '1', '2')
        cluster.kcat('-P', '-t', topic, data=b'x\n')
    cluster.broker(3).stop()
    cluster.broker(2).stop()
    cluster.broker(2).start()
    cause = await_cause(cluster, 'leader_recovery_stalled')
    assert (cause['severity'], cause['description']) == ('critical', 'node 2 cannot lead yet')

    cluster.command('topic', 'delete', 'old', '--confirm', 'old')
    with pytest.raises(AssertionError, match='broker 3'):
        cluster.command('topic', 'purge', 'old', '--confirm', 'old', '--timeout', '5')
    cause = await_cause(cluster, 'purge_unfinished')
    assert (cause['severity'], cause['commands']) == ('notice', ['barnabas topic list --deleted'])
    cluster.broker(3).start()
    wait_for('their end', lambda: not {'leader_recovery_stalled', 'purge_unfinished'} & set(causes(cluster)))
