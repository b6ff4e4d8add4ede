"""Replaces a live host and follows broker/docs/credentials.md, on hosts with systemd and the Debian packages, under traffic."""
import itertools
import threading

import pytest

from tests.service import debian_hosts
from tests.service.drill import PATIENCE_S, Drill
from tests.support import guide_steps
from tests.support.downloads import confluent_kafka
from tests.support.stolen_files import StolenFiles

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
    drill.shell("barnabas broker retire 2 --confirm 2 --exec 'ssh {host} sudo systemctl disable --now barnabasd'")
    drill.shell('barnabas cluster init --remove-host host2 --confirm host2 --out prod')
    drill.set_up_hosts()
    drill.brokers = 1, 3, 4


def test_a_host_is_replaced_and_everything_is_rotated():
    def follow(step, hosts='host1 host3 host4', **options):
        return drill.shell(guide_steps.block('credentials.md', 'Rotation', step).replace('host1 host2 host3', hosts), **options)
    confluent_kafka.version()  # This downloads the client while the machine's network is reachable.
    drill = Drill(debian_hosts.prepare(), 'A credential has leaked', spares=1)
    first_writer, stolen = Writer(drill), StolenFiles(drill.site.root / 'prod')
    replace_live_host(drill, stolen)
    pid = drill.hosts[1].unit_property('MainPID')

    assert 'needs a restart' not in follow(1)
    follow(2)
    writer = Writer(drill)
    first_writer.stop_and_verify()
    drill.restart_clients()

    follow(3, hosts='')
    drill.hosts[3].power_off(is_clean=False)
    drill.follow(4, runbook='Dead host', names={'host3': 'host4'})
    drill.restart_clients()
    assert 'host3 (node 3) does not report' in follow(4, status=1)
    drill.hosts[3].boot()
    drill.shell(AWAIT_HEALTH)
    assert 'host3 (node 3) does not use its current files' in follow(4, status=1)
    drill.set_up_hosts()

    assert len(stolen.open_ports('host1', 9092)) == 4
    follow(4)
    assert 'is complete' in follow(5)
    assert drill.hosts[1].unit_property('MainPID') == pid
    assert [stolen.open_ports('host%d' % number, 9092) for number in drill.brokers] == [set()] * 3
    writer.stop_and_verify()
    drill.verify(has_held_topic=False)
