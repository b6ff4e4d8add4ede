"""A cluster from `cluster init` on blank hosts, with applications, and an operator who follows common/docs/runbooks.md."""
import json
import re
import shutil
import time
import types
from pathlib import Path

from tests.console.incident_fixture import advised_commands
from tests.staged_faults.probes import Clients
from tests.service.debian_hosts import Site
from tests.support import guide_steps
from tests.support.cluster import wait_for
from tests.support.hosts import Clock, SmallDisk
from tests.support.programs import CLOCK_SHIFTER

PAGE = 'runbooks.md'
DISK_BYTES = 512 << 20
PATIENCE_S = 240
PAUSED = 3  # The exit status of a rotation that waits for the clients.
# Apart from the store, these settings only shorten periods of five minutes or more.
SETTINGS = ('remote.log.storage.system.enable=true', 'rsm.config.storage.root=/mnt/store/barnabas', 'remote.backup.target.min.ms=10000',
            'log.retention.check.interval.ms=5000')
TOPICS = {'orders': 'remote.backup.target.ms=1m', 'profiles': 'cleanup.policy=compact segment.ms=20s',
          'payments': 'remote.storage.enable=true segment.ms=20s'}
NO_DEFAULT_BACKUP = 'barnabas cluster alter remote.backup.target.ms=-1 --confirm cluster'  # Only one topic needs a backup.
PROVISION = 'barnabas user provision shop %s group=billing group=audit transactional-id=checkout' % ' '.join(
    'write={0} read={0}'.format(topic) for topic in TOPICS)
SHIFTED_CLOCK = '[Service]\nEnvironment=LD_PRELOAD=/opt/libclock_shifter.so CLOCK_OFFSET_FILE=/opt/clock\n'


def replace_all(text, replacements):
    """Replaces all keys at once, so that two names can be swapped."""
    return re.sub('|'.join(map(re.escape, replacements)), lambda found: replacements[found[0]], text) if replacements else text


class Drill:
    """Sets up the brokers, then the dedicated controllers, and leaves the spare hosts blank. hostN runs node N.

    Each host has `disks` data disks, which its /etc/fstab mounts at /srv/1 and so on, and a `clock` for its node.
    With two disks, the metadata is on the system disk.
    """

    def __init__(self, archive, runbook, brokers=3, controllers=0, spares=0, disks=2, settings=()):
        self.runbook, self.disk_numbers = runbook, range(1, disks + 1)
        self.store = SmallDisk(DISK_BYTES)
        Path(self.store.path).chmod(0o755)
        Path(self.store.path, 'barnabas').mkdir()
        Path(self.store.path, 'barnabas').chmod(0o777)
        self.disks = {}  # By the host's name and the disk's number.
        self.site = Site(archive, brokers + controllers + spares, self.equip)
        self.hosts = self.site.hosts
        names = [host.name for host in self.hosts.values()][:brokers + controllers]
        self.site.run('barnabas', 'cluster', 'init', *names[:brokers], '--out', 'prod',
                      '--data-dirs', ','.join('/srv/%d/barnabas' % number for number in self.disk_numbers),
                      *(['--controllers', ','.join(names[brokers:])] if controllers else []),
                      *('--config=' + setting for setting in (*SETTINGS, *settings)))
        for name in names:
            self.site.shell(guide_steps.block('setup.md', 'Three hosts', 2).replace('host1', name))
        self.site.shell('barnabas cluster check --wait --timeout 5m')
        self.site.shell(NO_DEFAULT_BACKUP)
        for topic, configs in {**TOPICS, 'held': ''}.items():
            self.site.shell('barnabas topic create %s %d %s' % (topic, brokers, configs))
        self.site.shell('barnabas topic produce held kept && barnabas topic delete held --confirm held')
        self.site.shell(PROVISION)
        self.brokers, self.voters = range(1, brokers + 1), controllers or 3
        self.clients = self.start_clients()
        self.wait_for_clients()

    def equip(self, host):
        host.mounts['/mnt/store'] = self.store.path
        with open(host.tree / 'etc/fstab', 'w') as fstab:
            for number in self.disk_numbers:
                if (host.name, number) not in self.disks:
                    self.disks[host.name, number] = SmallDisk(DISK_BYTES)
                host.mounts['/mnt/disk%d' % number] = path = self.disks[host.name, number].path
                Path(path).chmod(0o755)
                fstab.write('/mnt/disk{0} /srv/{0} none bind,nofail\n'.format(number))
        host.clock = Clock(host.tree / 'opt')
        shutil.copy(CLOCK_SHIFTER, host.tree / 'opt')
        drop_ins = host.tree / 'etc/systemd/system/barnabasd.service.d'
        drop_ins.mkdir()
        (drop_ins / 'clock.conf').write_text(SHIFTED_CLOCK)

    def start_clients(self):
        def settings_of(name):
            return re.findall(r'(?m)^\w.*=.*', (self.site.root / name).read_text())
        return Clients(types.SimpleNamespace(
            broker_nodes=[types.SimpleNamespace(node_id=number) for number in self.brokers], bootstrap='',  # The files have the servers.
            client_settings=settings_of('shop.kcat'), admin_settings=settings_of('prod/admin.kcat')))

    def restart_clients(self):
        former = self.clients
        former.close()
        self.clients = self.start_clients()
        self.clients.numbers = former.numbers
        self.clients.acknowledged |= former.acknowledged

    def erase_disk(self, host, number):
        shutil.rmtree(Path(self.disks[host.name, number].path, 'barnabas'), ignore_errors=True)

    def lose_hosts(self, *numbers, keeps_data_disks=False):
        """Cuts the power of the hosts, and boots them with a blank system."""
        hosts = [self.hosts[number] for number in numbers]
        for host in hosts:
            host.power_off(is_clean=False)
        for host in hosts:
            for number in [] if keeps_data_disks else self.disk_numbers:
                self.erase_disk(host, number)
            host.reinstall()
            host.boot()

    def shell(self, line, **options):
        """Runs a command of the operator, and adds it to the test's report."""
        print(time.strftime('%T $'), line.strip(), flush=True)
        output = self.site.shell(line, **options)
        print(output, flush=True)
        return output

    def view(self, command):
        return json.loads(self.site.shell('barnabas %s --format json' % command))

    def follow(self, *steps, names=None, runbook=None, **options):
        """Runs steps of the runbook, with `names` in place of its examples, and returns their output."""
        names = {'--timeout 1h': '--timeout %d' % PATIENCE_S, **(names or {})}
        return ''.join(self.shell(replace_all(guide_steps.block(PAGE, runbook or self.runbook, step), names), **options) for step in steps)

    def replace_host(self, number):
        name = self.hosts[number].name
        return self.follow(1, 2, runbook='Dead host', names={'init host4': 'init', 'host2': name, 'host4': name})

    def set_up_hosts(self):
        """Gives every host of the cluster its current files."""
        nodes = json.loads((self.site.root / 'prod/cluster.json').read_text())['nodes']
        return self.follow(4, runbook='Dead host', names={'host1 host3': ' '.join(node['host'] for node in nodes)})

    def rotate(self, step, **options):
        """Runs a step of the guide's rotation."""
        return self.shell(guide_steps.block('credentials.md', 'Rotation', step), **options)

    def check_advice(self, output):
        """Returns whether `output` names the runbook. It must then advise no command that the runbook lacks, except to look at something."""
        if '"%s" in %s' % (self.runbook, PAGE) not in ' '.join(output.split()):
            return False
        for command in advised_commands(re.sub('(?m)^notice.*', '', output)):
            name = ' '.join(command.split()[:3])
            assert re.search(' (list|describe|check)', name) or name in guide_steps.section(PAGE, self.runbook), output
        return True

    def expect_advice(self, symptom, command='barnabas cluster check --sample 0'):
        """Waits until the command shows the symptom, as the page's table quotes it, and names the runbook."""
        assert re.search(r'`%s`.*\| \[%s\]' % (re.escape(symptom), self.runbook), (guide_steps.DOCS / PAGE).read_text())

        def is_advised():
            output = self.shell(command, status=None)
            return symptom in output and self.check_advice(output)
        wait_for('the advice "%s"' % self.runbook, is_advised, 90, max_pause_s=5)

    def expect_in_journal(self, host, symptom):
        self.expect_advice(symptom, 'ssh %s journalctl -b -u barnabasd -p warning -n 8 -o cat' % host.name)

    def wait_for_clients(self):
        started = time.monotonic()
        try:
            wait_for('every operation of the clients', lambda: self.clients.succeeded(started) == set(self.clients.successes), PATIENCE_S)
        except AssertionError as error:
            error.add_note('failing: %s' % sorted(self.clients.failed(started)))
            raise

    def verify(self, has_held_topic=True):
        """Checks that the cluster is healthy, has every acknowledged record, and tolerates the loss of host1."""
        self.wait_for_clients()
        wait_for('a healthy cluster', lambda: self.shell('barnabas cluster check', status=None).startswith('ok'), PATIENCE_S, max_pause_s=10)
        assert len(self.view('quorum describe')['voters']) == self.voters
        if has_held_topic:
            self.shell('barnabas topic undelete held && barnabas cluster check --wait --timeout 2m')
            assert 'kept' in self.shell('barnabas topic consume held')
        self.hosts[1].power_off(is_clean=False)
        self.wait_for_clients()
        missing = self.clients.missing_records()
        assert self.clients.acknowledged and not missing, 'lost records: %s' % missing
