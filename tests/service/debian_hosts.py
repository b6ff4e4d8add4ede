"""Blank Debian hosts: containers that boot systemd, each on its own host of a Network, and an operator's machine that reaches them."""
import contextlib
import fcntl
import os
import shutil
import signal
import subprocess
import tempfile
import unittest
import uuid
from pathlib import Path

from tests.support import resources
from tests.support.cluster import wait_for
from tests.support.hosts import Network
from tests.support.programs import ROOT

CANNOT_RUN = 77
PACKAGES = ROOT / 'build/packages'
# systemd_container.sh uses the same tree.
PREPARE = """
. tests/service/debian_tree.sh
begin_test systemd systemd-container
DEBFULLNAME='Package Test' DEBEMAIL=builder@example.org conf/build_packages.sh || exit 1
make_archive "$(. /etc/os-release && printf %s "$VERSION_CODENAME")" systemd systemd-sysv dbus $PACKAGES_RUN
echo "$ARCHIVE"
"""
# These stand in for the programs of the same name. The folder $HOSTS/NAME has a host's `tree` and the `pid` of its systemd.
STAND_INS = {
    'ssh': 'exec nsenter --all --target "$(cat "$HOSTS/$1/pid")" env -i HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin '
           'bash -c "cd && ${*:2}"',
    'scp': 'host=${!#}; exec cp -rp "${@:2:$#-2}" "$HOSTS/${host%:}/tree/root"',
}
SUDO = '[ "$1" != -u ] || exec runuser -u "$2" -- "${@:3}"; exec "$@"'
RUN_ID = os.environ.get('PYTEST_XDIST_TESTRUNUID') or uuid.uuid4().hex


def prepare():
    """Builds the packages once for all workers, and returns the path of a minimal Debian's archive. This needs the machine's own network."""
    (ROOT / 'build').mkdir(exist_ok=True)
    with open(ROOT / 'build/hosts-prepared', 'a+') as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        run_id, _, archive = file.read().partition(' ')
        if run_id != RUN_ID:
            archive = build_packages_and_archive()
            file.truncate(0)
            file.write('%s %s' % (RUN_ID, archive))
        return archive


def build_packages_and_archive():
    done = subprocess.run(['bash', '-c', PREPARE], cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode == CANNOT_RUN:
        raise unittest.SkipTest(done.stdout[-1000:])
    assert done.returncode == 0, done.stdout[-5000:]
    return done.stdout.splitlines()[-1]


def write_script(path, line):
    path.write_text('#!/bin/bash\n%s\n' % line)
    path.chmod(0o755)


def own_cgroups():
    """Returns this process's folders in the hierarchies that systemd uses."""
    unified = Path('/sys/fs/cgroup/unified') if Path('/sys/fs/cgroup/unified').is_dir() else Path('/sys/fs/cgroup')
    roots = {'name=systemd': Path('/sys/fs/cgroup/systemd'), '': unified}
    lines = [line.split(':', 2) for line in Path('/proc/self/cgroup').read_text().splitlines()]
    return [roots[controllers] / path.lstrip('/') for _, controllers, path in lines if controllers in roots]


class DebianHost:
    def __init__(self, site, name, namespace):
        self.site, self.name, self.namespace, self.process = site, name, namespace, None
        self.folder = site.root / 'hosts' / name
        self.tree = self.folder / 'tree'
        self.cgroups = [parent / ('barnabas-%d-%s' % (os.getpid(), name)) for parent in own_cgroups()]
        self.mounts = {}  # Maps a path in the container to a folder that each boot mounts there.
        self.reinstall()

    def reinstall(self):
        shutil.rmtree(self.tree, ignore_errors=True)
        self.tree.mkdir(parents=True)
        subprocess.run(['tar', '-C', self.tree, '-xf', self.site.archive], check=True)
        (self.tree / 'etc/hostname').write_text(self.name + '\n')
        (self.tree / 'var/log/journal').mkdir(exist_ok=True)
        shutil.copy(self.site.network.hosts_file, self.tree / 'etc/hosts')
        write_script(self.tree / 'usr/local/bin/sudo', SUDO)
        self.site.equip(self)

    def boot(self):
        """Returns when systemd accepts commands, which may be before the units have started."""
        for cgroup in self.cgroups:
            cgroup.mkdir()
        enter = ''.join('echo $$ >%s/cgroup.procs && ' % cgroup for cgroup in self.cgroups)
        with open(self.folder / 'console', 'w') as console:
            self.process = subprocess.Popen(
                ['sh', '-c', enter + 'exec "$@"', '-', 'systemd-nspawn', '--boot', '--register=no', '--keep-unit',
                 '--system-call-filter=cachestat', '--network-namespace-path=/proc/%d/ns/net' % self.namespace.process.pid,
                 '--machine=' + self.cgroups[0].name, '--directory=%s' % self.tree,
                 *('--bind=%s:%s' % (folder, path) for path, folder in self.mounts.items())],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        wait_for('%s boots' % self.name, self.has_booted)

    def has_booted(self):
        assert self.process.poll() is None, (self.folder / 'console').read_text()
        for pid in Path('/proc/{0}/task/{0}/children'.format(self.process.pid)).read_text().split():
            with contextlib.suppress(OSError):
                if Path('/proc', pid, 'root/run/systemd/private').exists() and Path('/proc', pid, 'comm').read_text() == 'systemd\n':
                    (self.folder / 'pid').write_text(pid)
                    return True
        return False

    def power_off(self, is_clean=True):
        if self.process is not None and self.process.poll() is None:
            if is_clean:
                self.process.terminate()
            else:
                os.kill(int((self.folder / 'pid').read_text()), signal.SIGKILL)
            self.process.wait(180)
        for cgroup in self.cgroups:
            for folder, _, _ in os.walk(cgroup, topdown=False):
                os.rmdir(folder)

    def run(self, line, status=0):
        return self.site.run('ssh', self.name, line, status=status)

    def unit_property(self, name):
        return self.run('systemctl show -P %s barnabasd' % name).strip()


class Site:
    """`hosts` has the running hosts host1, host2 and so on. The operator's folder is `root`, with the packages in build/packages.

    `equip` is called with each host after its installation, and before it boots.
    """

    def __init__(self, archive, count, equip=lambda host: None):
        self.archive, self.equip, self.hosts = archive, equip, {}
        self.root = Path(tempfile.mkdtemp(prefix='barnabas-hosts.', dir='/var/tmp'))  # /tmp may be mounted without devices.
        self.network = Network(count, large_frames=True)
        resources.register(self)
        with open(self.network.hosts_file, 'a') as file:
            file.writelines('%s host%d\n' % (host.ip_address, number) for number, host in self.network.hosts.items())
        self.use_packages()
        for name, line in STAND_INS.items():
            write_script(self.root / 'usr/bin' / name, line)
        self.environment = dict(os.environ, HOSTS=str(self.root / 'hosts'), PATH='%s/usr/bin:%s' % (self.root, os.environ['PATH']),
                                XDG_CONFIG_HOME=str(self.root / 'config'), XDG_STATE_HOME=str(self.root / 'state'))
        for number, namespace in self.network.hosts.items():
            self.hosts[number] = DebianHost(self, 'host%d' % number, namespace)
            self.hosts[number].boot()

    def use_packages(self):
        """Gives the operator the packages, and installs their console."""
        shutil.copytree(PACKAGES, self.root / 'build/packages')
        subprocess.run(['dpkg-deb', '--extract', *self.root.glob('build/packages/barnabas_*.deb'), self.root], check=True)

    def run(self, *command, status=0, data=''):
        """Returns the output, with the errors unless `status` is 0. A `status` of None accepts any exit status."""
        done = subprocess.run(command, cwd=self.root, env=self.environment, input=data, capture_output=True, text=True, timeout=600)
        assert status in (None, done.returncode), '%s\n%s%s' % (command, done.stdout, done.stderr)
        return done.stdout + (done.stderr if status != 0 else '')

    def shell(self, line, **options):
        return self.run('bash', '-o', 'pipefail', '-ec', line, **options)

    def close(self):
        resources.unregister(self)
        for host in self.hosts.values():
            host.power_off(is_clean=False)
            journal = subprocess.run(['journalctl', '-D', host.tree / 'var/log/journal', '-u', 'barnabasd', '-n', '25'], capture_output=True)
            print('journal of %s:\n%s' % (host.name, journal.stdout.decode(errors='replace')))
        self.network.close()
        shutil.rmtree(self.root)
