"""A drill for each runbook of common/docs/runbooks.md, on hosts with systemd and the Debian packages, under traffic."""
import re
import shutil
import subprocess
import time
from pathlib import Path

import pytest

from tests.service import debian_hosts
from tests.service.drill import NO_DEFAULT_BACKUP, PATIENCE_S, PAUSED, PROVISION, TOPICS, Drill
from tests.support import guide_steps
from tests.support.cluster import wait_for
from tests.support.downloads import confluent_kafka
from tests.support.hosts import Clock
from tests.support.programs import CLOCK_SHIFTER
from tests.support.stolen_files import StolenFiles, log_in

pytestmark = [pytest.mark.long, pytest.mark.drills, pytest.mark.root, pytest.mark.needs('kcat')]
DAY_S = 86400


@pytest.fixture(scope='module')
def archive():
    confluent_kafka.version()  # This downloads the client while the machine's network is reachable.
    return debian_hosts.prepare()


def count_voter_removals(drill):
    return sum(host.run('journalctl -u barnabasd').count('is being removed from the voter set')
               for host in drill.hosts.values() if host.process.poll() is None)


def stop_duplicate(drill, host):
    drill.runbook = 'Duplicate node'
    drill.expect_in_journal(host, 'node.id 2 is in use')
    wait_for('the end of the duplicate', lambda: host.unit_property('ActiveState') == 'failed')
    drill.follow(1, names={'host4': host.name})


def test_dead_host_that_returns_after_its_replacement(archive):
    drill = Drill(archive, 'Dead host', spares=1)
    drill.hosts[2].power_off(is_clean=False)
    drill.expect_advice('is down')
    drill.wait_for_clients()
    drill.follow(1, 2, 3)
    drill.hosts[2].boot()
    stop_duplicate(drill, drill.hosts[2])
    drill.set_up_hosts()
    assert count_voter_removals(drill) == 1
    drill.verify()


def test_dead_host_without_a_successor(archive):
    drill = Drill(archive, 'Dead host', brokers=4)
    drill.hosts[4].power_off(is_clean=False)
    drill.site.network.isolate(4, range(4))
    drill.expect_advice('not responding')
    drill.follow(5, names={'2': '4'})  # The subsection's step is the fifth of the runbook.
    drill.set_up_hosts()
    drill.shell('barnabas topic undelete held && barnabas broker drain 4')
    assert 'kept' in drill.shell('barnabas topic consume held')
    drill.verify(has_held_topic=False)


def test_empty_broker(archive):
    drill = Drill(archive, 'Empty broker', brokers=4, settings=['self.healing.rebuild.delay.ms=20000'])

    def count_replicas():
        return next(row['replicas'] for row in drill.view('broker list') if row['broker'] == 4)
    before = count_replicas()
    drill.hosts[4].power_off(is_clean=False)
    wait_for('the rebuild', lambda: count_replicas() == 0, PATIENCE_S, max_pause_s=5)
    drill.hosts[4].boot()
    drill.expect_advice('has no replicas')
    drill.follow(1)
    assert count_replicas() >= before // 2
    wait_for('the end of the old copies', lambda: drill.hosts[4].run('find /srv -name "*-stray"') == '', PATIENCE_S, max_pause_s=5)
    drill.verify()


def test_duplicate_node_from_a_copy_of_the_disks(archive):
    drill = Drill(archive, 'Duplicate node', spares=1)
    original, clone = drill.hosts[2], drill.hosts[4]
    for host in original, clone:
        host.power_off()
    shutil.rmtree(clone.tree)
    subprocess.run(['cp', '-a', original.tree, clone.tree], check=True)
    for number in drill.disk_numbers:
        subprocess.run(['cp', '-aT', drill.disks['host2', number].path, drill.disks['host4', number].path], check=True)
    original.boot()
    drill.shell('barnabas cluster check --wait --timeout 5m')
    clone.boot()
    stop_duplicate(drill, clone)
    assert (count_voter_removals(drill), original.unit_property('NRestarts')) == (0, '0')
    drill.verify()


@pytest.mark.parametrize('disks', [1, 2])
def test_missing_disk(archive, disks):
    drill = Drill(archive, 'Missing disk', disks=disks)
    host = drill.hosts[2]
    fstab = host.tree / 'etc/fstab'
    correct = fstab.read_text()
    for is_lost in False, True:
        host.power_off(is_clean=not is_lost)
        fstab.write_text(correct.replace('/mnt/disk1 /srv/1 none bind,', '/dev/null /srv/1 ext4 '))
        host.boot()
        if disks == 1:
            drill.expect_in_journal(host, 'has no meta.properties')
        else:
            drill.expect_advice('has a failed log directory')
        drill.wait_for_clients()
        assert host.run('find /srv/1 -type f') == ''
        if is_lost:
            drill.erase_disk(host, 1)
        fstab.write_text(correct)
        drill.follow(2 if is_lost else 1, 3)
    drill.verify()


@pytest.mark.parametrize('disks, numbers', [(2, [2]), (1, [1, 2, 3])], ids=['one_host', 'all_hosts_with_their_metadata'])
def test_full_disk(archive, disks, numbers):
    drill = Drill(archive, 'Full disk', disks=disks)

    def take_reserved_space():
        for host in drill.hosts.values():
            host.run('cat /dev/zero >>/srv/1/other', status=1)
        return 'cannot vote' in drill.shell('barnabas cluster check', status=None)
    drill.shell('barnabas topic create logs 6')
    drill.shell('for n in {0..5}; do head -c 15M /dev/zero | base64 -w 100000 | kcat -F prod/admin.kcat -P -t logs -p $n; done')
    for number in numbers:
        drill.hosts[number].run('fallocate -l 8M /srv/1/other')
        drill.disks['host%d' % number, 1].fill()
    drill.expect_advice('full disk')
    if len(numbers) > 1:
        wait_for('the loss of the quorum', take_reserved_space, PATIENCE_S, 5)
        for number in numbers:
            drill.hosts[number].run('rm /srv/1/other')
        wait_for('the quorum', lambda: not re.search('no controller|fenced|outdated', drill.shell('barnabas cluster check', status=None)), 90, 5)
    drill.follow(1, 3, names={'TOPIC': 'logs'})
    for number in numbers:
        wait_for('the space', lambda: drill.hosts[number].run('find /srv/1/barnabas/logs-* -size +10M', status=None) == '', PATIENCE_S, 2)
    wait_for('full ISRs', lambda: 'partition' not in re.sub('notice.*', '', drill.shell('barnabas cluster check', status=None)), PATIENCE_S, 5)
    drill.wait_for_clients()
    for number in numbers:
        drill.disks['host%d' % number, 1].free()
    drill.follow(4)
    assert {host.unit_property('NRestarts') for host in drill.hosts.values()} == {'0'}
    drill.verify(has_held_topic=len(numbers) == 1)


@pytest.mark.parametrize('brokers', [3, 4])
def test_lost_quorum(archive, brokers):
    drill = Drill(archive, 'Lost quorum', brokers=brokers)
    names = {' host4': ''} if brokers == 3 else {}
    drill.lose_hosts(2, 3)
    drill.expect_advice('no controller')
    assert 'Partition ' not in drill.follow(1, 2, 3, 4, 5, names=names)
    drill.replace_host(2)
    drill.replace_host(3)
    drill.set_up_hosts()
    drill.follow(7)
    drill.verify()


@pytest.mark.parametrize('controllers', [1, 3])
def test_lost_quorum_without_any_controller(archive, controllers):
    drill = Drill(archive, 'Lost quorum', controllers=controllers)
    first, *others = lost = range(4, 4 + controllers)
    names = {'host1': 'host4', 'host4': 'host1 host2 host3', '2,3': ','.join(map(str, lost))}
    drill.lose_hosts(*lost)
    drill.expect_advice('no controller')
    drill.replace_host(first)
    drill.follow(1, 2, 3, 4, 5, names=names)
    for number in others:
        drill.replace_host(number)
    drill.set_up_hosts()
    drill.follow(7, names=names)
    drill.verify()


@pytest.mark.parametrize('controllers', [0, 1])
def test_lost_metadata(archive, controllers):
    drill = Drill(archive, 'Lost metadata', controllers=controllers)
    wait_for('a remote segment', lambda: list(Path(drill.store.path).glob('barnabas/payments*/*/*.log')), PATIENCE_S)
    drill.lose_hosts(*drill.hosts, keeps_data_disks=True)
    for host in drill.hosts.values():
        drill.follow(2, runbook='Dead host', names={'host4': host.name})
    if controllers == 0:
        drill.expect_in_journal(drill.hosts[1], '__cluster_metadata-0')
        drill.follow(2, 3)
        drill.follow(1, runbook='Locked-out administrator')
    for host in drill.hosts.values():
        wait_for('the start of the node', lambda: host.unit_property('ActiveState') == 'active', PATIENCE_S)
    drill.expect_advice('unexplained data')
    drill.follow(5, 6)
    drill.shell('barnabas backup restore payments --as payments-older --no-groups')
    drill.shell(NO_DEFAULT_BACKUP)
    for topic, configs in TOPICS.items():
        drill.shell('barnabas topic alter {0} {1} --confirm {0}'.format(topic, configs))
    drill.shell(PROVISION + ' --reuse-password')
    assert 'billing' in drill.shell('barnabas group list')
    drill.restart_clients()
    drill.follow(8)
    drill.verify(has_held_topic=False)


def test_wrong_clock(archive):
    drill = Drill(archive, 'Wrong clock')

    def is_expiry_delayed():
        return 'delays expiry' in drill.shell('barnabas cluster check', status=None)
    drill.hosts[2].clock.set_offset(30 * DAY_S)  # This is beyond the retention, the hold and the backup's history.
    drill.expect_advice('in doubt')
    drill.hosts[2].run('systemctl restart barnabasd')
    drill.shell('barnabas partition elect')
    time.sleep(45)  # The first retention check follows a start by 30 seconds.
    drill.expect_advice('in doubt')
    drill.follow(1)
    drill.hosts[2].clock.set_offset(0)
    drill.shell('barnabas cluster check --wait --timeout 2m')

    for host in drill.hosts.values():
        host.clock.set_offset(-1800)
    time.sleep(10)
    drill.shell('barnabas cluster check --wait --timeout 2m')
    # Clocks that merely return to the former time need no confirmation, so the nodes first accept the wrong one.
    drill.shell('barnabas cluster alter clock.confirmed.time.ms=$(date -d "-30 min" +%s000)')
    wait_for('the wrong time', lambda: not is_expiry_delayed(), max_pause_s=5)
    drill.hosts[3].power_off()
    for host in drill.hosts.values():
        host.clock.set_offset(0)
    wait_for('the delay of expiry', is_expiry_delayed, max_pause_s=5)
    time.sleep(20)
    assert is_expiry_delayed()
    drill.follow(2)
    wait_for('the end of the delay', lambda: not is_expiry_delayed(), max_pause_s=5)
    drill.hosts[3].boot()
    drill.verify()


def test_wrong_retention(archive):
    drill = Drill(archive, 'Wrong retention')

    def read(topic):
        lines = drill.site.run('kcat', '-F', 'prod/admin.kcat', '-C', '-t', topic, '-e', '-q', '-f', r'%p %k\n').splitlines()
        return {('orders', int(partition), key.encode()) for partition, key in map(str.split, lines)}
    drill.shell('barnabas topic alter orders retention.ms=7 --confirm orders')
    for _ in range(2):
        before = wait_for('some records', lambda: read('orders'))
        wait_for('the retention', lambda: not before & read('orders'), PATIENCE_S, max_pause_s=2)
    assert drill.check_advice(drill.shell('barnabas change undo last --dry-run'))
    drill.follow(1)
    points = re.findall(r'(?m)^orders +(\d+) +(\S+) +(\d+) +(\d+)', drill.follow(2))
    last_times = {(partition, start): at for partition, at, start, end in points if start != end}
    for number, at in enumerate(sorted(set(last_times.values()))):
        drill.follow(3, names={'2026-12-18T14:30:00.000Z': at, 'orders-before': 'copy%d' % number})
        drill.clients.acknowledged -= read('copy%d' % number)
    drill.verify()


def test_expired_certificates(archive):
    drill = Drill(archive, 'Expired certificates')
    clock = Clock(drill.site.root)
    # The CA must be valid at the time at which the certificates are issued.
    clock.set_offset(-731 * DAY_S)
    shifted = 'LD_PRELOAD=%s CLOCK_OFFSET_FILE=%s ' % (CLOCK_SHIFTER, clock.file)
    drill.shell(shifted + 'openssl x509 -in prod/ca.pem -signkey prod/ca.key -days 2000 -out ca.pem && cp ca.pem prod && cp ca.pem prod/peer-ca.pem')
    clock.set_offset(45 - 730 * DAY_S)  # A certificate lasts two years.
    drill.shell(shifted + 'barnabas cluster init --renew --out prod')
    drill.follow(2)
    drill.expect_advice('expires')
    drill.expect_advice('expired')
    drill.hosts[3].power_off(is_clean=False)
    drill.hosts[3].boot()
    wait_for('the start of the node', lambda: 'expired' in drill.hosts[3].run('journalctl -b -u barnabasd'))
    pids = [drill.hosts[number].unit_property('MainPID') for number in (1, 2)]
    drill.follow(1, 2)
    assert pids == [drill.hosts[number].unit_property('MainPID') for number in (1, 2)]
    drill.verify()


def test_locked_out_administrator(archive):
    drill = Drill(archive, 'Locked-out administrator')
    for mistake, step in ('delete', 1), ('alter', 1), ('block', 2):
        drill.shell('barnabas --command-config prod/node.properties user %s admin --confirm admin' % mistake, data='forgotten password\n')
        drill.expect_advice('authentication failed for user admin')
        drill.follow(step, names={'create': mistake} if mistake == 'alter' else {})
        wait_for('the login', lambda: 'orders' in drill.shell('barnabas topic list', status=None))
    drill.verify()


def test_lost_cluster_directory(archive):
    drill = Drill(archive, 'Lost cluster directory')
    stolen = StolenFiles(drill.site.root / 'prod', drill.hosts[2].tree / 'etc/barnabas')
    pids = [host.unit_property('MainPID') for host in drill.hosts.values()]
    shutil.rmtree(drill.site.root / 'prod')
    drill.expect_advice('has no cluster to change', 'barnabas cluster init --renew --out prod')
    drill.follow(1)
    assert 'needs a restart' not in drill.follow(2, status=PAUSED)
    drill.follow(3)
    drill.restart_clients()
    assert 'is complete' in drill.follow(4, 5)
    drill.restart_clients()
    assert [stolen.open_ports(host.name, 9092) for host in drill.hosts.values()] == [set()] * 3
    drill.follow(1, 2, runbook='Expired certificates')
    assert pids == [host.unit_property('MainPID') for host in drill.hosts.values()]
    drill.verify()


def test_leaked_credentials(archive):
    drill = Drill(archive, 'A credential has leaked')
    root = drill.site.root
    logins = [('host1', 9092, user, re.search('sasl.password=(.*)', (root / file).read_text())[1], None, 'SCRAM-SHA-512')
              for user, file in (('shop', 'shop.kcat'), ('admin', 'prod/admin.kcat'))]
    stolen = StolenFiles(root / 'prod', drill.hosts[2].tree / 'etc/barnabas')
    for step, login in enumerate(logins, 1):
        session = log_in(*login)
        drill.follow(step)
        with pytest.raises(ConnectionError):
            session.receive(1)
        assert not log_in(*login)
        drill.restart_clients()
    drill.rotate(1, status=PAUSED)
    drill.rotate(2)
    drill.restart_clients()
    drill.rotate(3)
    drill.restart_clients()
    drill.follow(5, 6)
    assert stolen.open_ports('host1', 9092) == set()
    drill.verify()
