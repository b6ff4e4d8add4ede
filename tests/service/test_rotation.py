"""Replaces a live host and follows common/docs/credentials.md, on hosts with systemd and the Debian packages, under traffic."""
import itertools
import os
import subprocess
import threading

import pytest

from tests.service import debian_hosts
from tests.service.drill import PATIENCE_S, PAUSED, Drill
from tests.support import guide_steps
from tests.support.cluster import wait_for
from tests.support.downloads import confluent_kafka
from tests.support.stolen_files import StolenFiles, open_sessions

pytestmark = [pytest.mark.long, pytest.mark.drills, pytest.mark.root, pytest.mark.needs('kcat')]
AWAIT_HEALTH = 'barnabas cluster check --wait --timeout %d' % PATIENCE_S


class Writer(threading.Thread):
    """Writes ten records a second with the application's current files. Unlike the drill's clients, it must see no error."""
    keys = itertools.count()

    def __init__(self, drill):
        super().__init__(daemon=True)
        self.drill, self.stopping, self.reports = drill, threading.Event(), []
        settings = dict(line.split('=', 1) for line in (drill.site.root / 'shop.kcat').read_text().splitlines())
        self.producer = confluent_kafka.Producer({**settings, 'enable.idempotence': True, 'message.timeout.ms': 30000, 'log_level': 0})
        self.start()

    def run(self):
        while not self.stopping.wait(0.1):
            self.producer.produce('orders', b'', b'steady %d' % next(self.keys), on_delivery=lambda *report: self.reports.append(report))
            self.producer.poll(0)

    def stop_and_verify(self):
        assert self.is_alive()
        self.stopping.set()
        self.join()
        self.producer.flush()
        assert {str(error) for error, _ in self.reports} == {'None'}
        print('%d writes, the slowest in %.1f s' % (len(self.reports), max(record.latency() for _, record in self.reports)))
        self.drill.clients.acknowledged.update(('orders', record.partition(), record.key()) for _, record in self.reports)


def replace_live_host(drill, stolen):
    """host4 replaces host2, whose files are stolen before and after a renewal."""
    stolen.add(drill.hosts[2].tree / 'etc/barnabas')
    drill.follow(1, 2, runbook='Expired certificates')
    stolen.add(drill.hosts[2].tree / 'etc/barnabas')
    drill.shell('barnabas cluster init host4 --promote host4 --out prod')
    drill.follow(2, 3, runbook='Dead host')
    drill.shell('barnabas topic undelete held && ' + AWAIT_HEALTH)
    assert '--remove-host host2' in drill.shell("barnabas broker retire 2 --confirm 2 --exec 'ssh {host} sudo systemctl disable --now barnabasd'")
    assert 'host2 (node 2) can log in' in drill.shell('barnabas cluster check', status=1)
    drill.shell(guide_steps.block('credentials.md', 'Revocation', 1).replace('host4', 'host2'))
    drill.brokers = 1, 3, 4


def test_one_command_rotates_everything():
    """The command waits on its terminal while the application gets the new CA."""
    confluent_kafka.version()  # This downloads the client while the machine's network is reachable.
    drill = Drill(debian_hosts.prepare(), 'A credential has leaked')
    root = drill.site.root
    first_writer, stolen = Writer(drill), StolenFiles(root / 'prod', drill.hosts[2].tree / 'etc/barnabas')
    sessions = [session for host in drill.hosts.values() for session in open_sessions(root / 'prod', host.name, 9092)]
    pids = [host.unit_property('MainPID') for host in drill.hosts.values()]

    keyboard, terminal = os.openpty()
    with open(root / 'rotation.log', 'w') as log:
        command = subprocess.Popen(['bash', '-ec', guide_steps.block('credentials.md', 'Rotation', 1)], cwd=root, env=drill.site.environment,
                                   stdin=terminal, stdout=log, stderr=log)
    try:
        wait_for('the pause', lambda: command.poll() is not None or 'Type "clients"' in (root / 'rotation.log').read_text(), PATIENCE_S)
        assert 'unfinished rotation' in drill.shell('barnabas cluster check', status=1)
        drill.rotate(2)
        writer = Writer(drill)
        first_writer.stop_and_verify()
        drill.restart_clients()
        os.write(keyboard, b'clients\n')
        assert command.wait(PATIENCE_S) == 0
    finally:
        os.close(keyboard)
        os.close(terminal)
        command.kill()
        print((root / 'rotation.log').read_text())

    drill.restart_clients()
    assert not any('revoked' in host.run('journalctl -u barnabasd -p warning') for host in drill.hosts.values())
    assert pids == [host.unit_property('MainPID') for host in drill.hosts.values()]
    assert [stolen.open_ports(host.name, 9092) for host in drill.hosts.values()] == [set()] * 3
    for session in sessions:
        with pytest.raises(ConnectionError):
            session.receive(1)
    writer.stop_and_verify()
    drill.verify()


def test_a_host_is_replaced_and_another_fails_during_a_rotation():
    confluent_kafka.version()
    drill = Drill(debian_hosts.prepare(), 'A credential has leaked', spares=1)
    first_writer, stolen = Writer(drill), StolenFiles(drill.site.root / 'prod')
    replace_live_host(drill, stolen)
    pid = drill.hosts[1].unit_property('MainPID')

    assert 'needs a restart' not in drill.rotate(1, status=PAUSED)
    drill.rotate(2)
    writer = Writer(drill)
    first_writer.stop_and_verify()
    drill.restart_clients()

    drill.shell('barnabas cluster init --rotate all --confirm clients --out prod')
    drill.hosts[3].power_off(is_clean=False)
    assert 'only 1 of 3 hosts are set up' in drill.rotate(3, status=1)
    drill.restart_clients()
    drill.hosts[3].boot()
    drill.shell(AWAIT_HEALTH)

    assert len(stolen.open_ports('host1', 9092)) == 4
    assert 'is complete' in drill.rotate(3)
    assert drill.hosts[1].unit_property('MainPID') == pid
    assert [stolen.open_ports('host%d' % number, 9092) for number in drill.brokers] == [set()] * 3
    writer.stop_and_verify()
    drill.verify(has_held_topic=False)
