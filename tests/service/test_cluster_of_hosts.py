"""Follows common/docs/setup.md on blank hosts with systemd and the Debian packages."""
import itertools
import json
import ssl

import pytest

from tests.service import debian_hosts
from tests.support import guide_steps
from tests.support.cluster import wait_for
from tests.support.java import java

pytestmark = [pytest.mark.long, pytest.mark.hosts, pytest.mark.root, pytest.mark.needs('kcat', 'java')]
PAGE, HEADING = 'setup.md', 'Three hosts'


@pytest.fixture(scope='module')
def archive():
    java()  # This downloads Kafka while the machine's network is reachable.
    return debian_hosts.prepare()


def step(number, host='host1'):
    return guide_steps.block(PAGE, HEADING, number).replace('host1', host).splitlines()


def set_up(site, host):
    return ''.join(site.shell(line) for line in step(2, host))


class Orders:
    """The topic `orders`, as the user `shop` sees it."""

    def __init__(self, site):
        self.site, self.records = site, []

    def write_and_verify(self):
        self.site.shell(step(3)[0])
        self.records.append(str(len(self.records)))
        self.site.run('kcat', '-F', 'shop.kcat', '-P', '-t', 'orders', '-Xenable.idempotence=true', data=self.records[-1])
        assert self.site.run('kcat', '-F', 'shop.kcat', '-C', '-t', 'orders', '-e', '-q').split() == self.records

    def in_sync(self):
        rows = json.loads(self.site.shell('barnabas partition list orders --format json'))
        return {replica['broker'] for row in rows for replica in row['replicas'] if replica['in_sync']}


def test_three_hosts(archive):
    site = debian_hosts.Site(archive, 3)
    hosts, orders = site.hosts, Orders(site)
    commands = [*step(1), *step(2, 'host3'), *step(2, 'host1'), *step(2, 'host2'), *step(3)]
    assert len(commands) <= 10
    for line in commands[1:]:  # The site already has the console.
        site.shell(line)
    site.shell('barnabas topic create orders')
    orders.write_and_verify()
    assert site.run(*java('org.apache.kafka.tools.consumer.ConsoleConsumer', '--bootstrap-server', 'host1:9092', '--command-config',
                          'shop.properties', '--group', 'shop', '--topic', 'orders', '--from-beginning', '--max-messages', '1')) == '0\n'
    assert 'min.insync.replicas=2' in site.run(*java('org.apache.kafka.tools.TopicCommand', '--bootstrap-server', 'host2:9092',
                                                     '--command-config', 'prod/admin.properties', '--describe', '--topic', 'orders'))

    pids = [host.unit_property('MainPID') for host in hosts.values()]
    assert 'nothing was changed' in set_up(site, 'host1')
    certificate = ssl.get_server_certificate(('host1', 9092))
    site.shell('barnabas cluster init --renew --out prod')
    assert all('reloaded' in set_up(site, host.name) for host in hosts.values())
    wait_for('the new certificate', lambda: ssl.get_server_certificate(('host1', 9092)) != certificate)
    assert [(host.unit_property('MainPID'), host.unit_property('NRestarts')) for host in hosts.values()] == [(pid, '0') for pid in pids]

    for number, host in hosts.items():
        host.run('systemctl restart barnabasd')
        assert number in orders.in_sync()
    for action in 'stop', 'start':
        for host in hosts.values():
            host.run('timeout 100 systemctl %s barnabasd' % action)
    orders.write_and_verify()

    for round_number, order in enumerate(itertools.permutations(hosts.values())):
        for host in hosts.values():
            host.power_off(is_clean=round_number % 2 == 0)
        for host in order:
            host.boot()
            wait_for('the node runs', lambda: host.unit_property('StatusText') != '')
        orders.write_and_verify()

    hosts[2].power_off(is_clean=False)
    hosts[2].reinstall()
    hosts[2].boot()
    site.shell('barnabas cluster init --replace-host host2 --out prod')
    set_up(site, 'host2')
    orders.write_and_verify()
    hosts[1].power_off(is_clean=False)
    assert site.run('kcat', '-F', 'shop.kcat', '-P', '-t', 'orders', data='last') == ''


def test_disks_of_a_host(archive):
    site = debian_hosts.Site(archive, 1)
    host = site.hosts[1]
    host.run('mkdir -p /srv/1 /srv/2 /var/disk1 /var/disk2 && for n in 1 2; do echo "/var/disk$n /srv/$n none bind,nofail"; done >/etc/fstab')
    site.shell('barnabas cluster init host1 --data-dirs /srv/1/barnabas,/srv/2/barnabas --out prod')
    site.shell(step(2)[0])
    assert 'run `mount /srv/1`' in site.shell(step(2)[1], status=1)
    host.run('systemctl daemon-reload && mount -a && barnabasd setup host1')
    site.shell(step(3)[0])
    site.shell('barnabas topic create orders 2')
    assert host.unit_property('ProtectHome') == 'yes'
    assert 'noexec' in host.run('findmnt --task %s --output OPTIONS /srv/1/barnabas' % host.unit_property('MainPID'))

    host.power_off()
    (host.tree / 'etc/fstab').write_text('/var/disk1 /srv/1 none bind,nofail\n/dev/null /srv/2 ext4 nofail\n')
    host.boot()
    wait_for('a start without the second disk', lambda: host.unit_property('ActiveState') == 'active')
    assert '/srv/2/barnabas' in site.shell('barnabas cluster check', status=2)
    assert 'stay offline' in host.run('barnabasd setup host1', status=1)
    assert not (host.tree / 'srv/2/barnabas/meta.properties').exists()


def test_a_host_that_was_started_too_early(archive):
    site = debian_hosts.Site(archive, 1)
    host = site.hosts[1]
    site.shell('barnabas cluster init host1 --out prod')
    site.shell(step(2)[0])
    host.run('apt install -y ./barnabasd_*.deb && systemctl enable --now barnabasd')
    assert 'as after a start with the default settings' in host.run('barnabasd setup host1', status=3)
    host.run('systemctl stop barnabasd && mv /var/lib/barnabas/broker /var/lib/barnabas/former')
    host.run('barnabasd setup host1 --new-disk /var/lib/barnabas/broker')
    site.shell(step(3)[0])
