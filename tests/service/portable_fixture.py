"""Runs the tarball that `conf/build_packages.sh --portable` has written, in other root directories."""
import os
import platform
import re
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.support import resources
from tests.support.programs import ROOT
from tests.support.tmux_driver import Terminal

# The path has the characters that separate the entries of a library path.
TREE = '/home/a b:c;d'
ENTER = 'mount --rbind /dev "$0/dev" && mount --rbind /proc "$0/proc" && exec unshare --root "$0" --wd /home --setuid 1234 --setgid 1234 "$@"'


def find_package(suffix='tar.gz', architecture=platform.machine()):
    found = list(ROOT.glob('build/packages/barnabas-*%s.%s' % (architecture, suffix)))
    assert len(found) == 1, 'build/packages needs one %s for %s: run conf/build_packages.sh --portable' % (suffix, architecture)
    return found[0]


def unpack(folder, **which):
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(['tar', '-C', folder, '--strip-components=1', '-xf', find_package(**which)], check=True)
    return folder


def debian_archive(suite):
    script = '. tests/service/debian_tree.sh; begin_test systemd-container; make_archive "$@"; echo "$ARCHIVE"'
    packages = ['systemd', 'systemd-sysv', 'dbus', 'rpm'] if suite == 'bullseye' else []
    return subprocess.check_output(['bash', '-c', script, '-', suite, *packages, 'libnss-myhostname'], cwd=ROOT, text=True).splitlines()[-1]


def documented_commands(page, heading):
    """Returns the commands of the first `console` block of a section."""
    block = (ROOT / page).read_text().split('\n## %s\n' % heading)[1].split('```console\n')[1].split('```')[0]
    return [command.strip() for command in re.split(r'(?m)^\$ ', block.replace('\n> ', '\n'))[1:]]


class Root:
    """A Debian, or with the suite 'empty' nothing but /dev and /proc. A user without an account runs the programs through links."""

    def __init__(self, suite):
        self.suite, self.path, self.processes = suite, Path(tempfile.mkdtemp(prefix='barnabas-root.', dir='/var/tmp')), []
        resources.register(self)
        if suite != 'empty':
            subprocess.run(['tar', '-C', self.path, '-xf', debian_archive(suite)], check=True)
        for name in '.', 'dev', 'proc', 'home', 'links':
            (self.path / name).mkdir(exist_ok=True)
            (self.path / name).chmod(0o755)
        os.chown(self.path / 'home', 1234, 1234)
        unpack(self.path / TREE[1:])
        for name in 'barnabas', 'barnabasd':
            (self.path / 'links' / name).symlink_to('..%s/bin/%s' % (TREE, name))

    def write(self, name, text):
        path = self.path / name.lstrip('/')
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def command(self, line):
        return ['env', '-i', 'PATH=/links:/usr/bin:/bin', 'HOME=/home', 'LANG=en_US.UTF-8', 'TERM=screen-256color',
                'unshare', '--mount', 'sh', '-c', ENTER, str(self.path), *shlex.split(line)]

    def run(self, line, check=True):
        done = subprocess.run(self.command(line), input='', stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
        assert done.returncode == 0 or not check, done.stdout
        return done.stdout

    def start(self, line, **options):
        self.processes.append(subprocess.Popen(self.command(line), stdin=subprocess.DEVNULL, text=True, **options))
        return self.processes[-1]

    def terminal(self, line):
        return Terminal(shlex.join(self.command(line)))

    def close(self):
        resources.unregister(self)
        for process in self.processes:
            process.kill()
            process.wait()
        shutil.rmtree(self.path)
