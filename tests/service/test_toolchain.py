"""conf/toolchain.sh, with stand-ins for the tools and for micromamba, so that nothing is downloaded."""

import shutil
import subprocess

import pytest

from tests.support.programs import ROOT

# It records its last argument, the package, and installs a Python. With a file "offline", it fails halfway.
MICROMAMBA = """
while [ $# -gt 1 ]; do [ "$1" != -p ] || prefix=$2; shift; done
echo "$1" >>"$HOME/installed"
mkdir -p "$prefix/bin" && [ ! -e "$HOME/offline" ] || exit 1
printf '#!/bin/sh\\necho Python 3.15.1\\n' >"$prefix/bin/python3"
chmod +x "$prefix/bin/python3"
"""


class Host:
    """A home directory and a PATH that has the required tools, in their oldest supported versions."""

    def __init__(self, home):
        self.home, self.bin = home, home / 'bin'
        self.bin.mkdir()
        for name in 'bash', 'cat', 'chmod', 'dirname', 'flock', 'ln', 'mkdir', 'mktemp', 'nproc', 'rm', 'sort', 'touch':
            (self.bin / name).symlink_to(shutil.which(name))
        self.add_compiler('-D__GNUC__=16')
        self.add('cmake', 'echo cmake version 4.4.0')
        self.add('python3', 'echo Python 3.15.0')

    def add(self, name, script):
        (self.bin / name).write_text(f'#!/bin/sh\n{script}\n')
        (self.bin / name).chmod(0o755)

    def add_compiler(self, macros):
        self.add('cc', f'exec {shutil.which("cc")} -undef -U__GNUC__ -U__clang_major__ {macros} "$@"')

    def run(self, script='. conf/toolchain.sh; toolchain_need && python3'):
        environment = {'HOME': str(self.home), 'PATH': str(self.bin)}
        return subprocess.run(
            ['bash', '-c', script], cwd=ROOT, env=environment, capture_output=True, text=True, check=False
        )


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path)


@pytest.mark.parametrize('macros', ['-D__GNUC__=16', '-D__GNUC__=4 -D__clang_major__=22'])
@pytest.mark.parametrize('cmake', ['4.4.0', '4.10.1', '5.0.0'])
def test_tools_that_are_new_enough_are_kept(host, macros, cmake):
    host.add_compiler(macros)
    host.add('cmake', f'echo cmake version {cmake}')
    host.add('micromamba', MICROMAMBA)
    done = host.run()
    assert (done.returncode, done.stdout, done.stderr) == (0, 'Python 3.15.0\n', '')


@pytest.mark.parametrize('script', ['conf/demo.sh', 'conf/build_packages.sh', 'tests/run.sh'])
def test_a_script_names_the_missing_tools_before_it_installs_packages(host, script):
    host.add_compiler('-D__GNUC__=15')
    host.add('python3', 'echo Python 3.9.2')
    (host.bin / 'cmake').unlink()
    done = host.run(script)
    assert done.returncode == 2
    assert 'missing or too old: gcc 16, cmake 4.4, python 3.15.\nPut micromamba on PATH' in done.stderr
    assert 'apt' not in done.stderr


def test_simultaneous_runs_install_only_the_missing_tool_once(host):
    host.add('python3', 'echo Python 3.14.8')
    host.add('micromamba', MICROMAMBA)
    assert (
        host.run('. conf/toolchain.sh; for _ in 1 2 3; do toolchain_need && python3 & done; wait').stdout
        == 3 * 'Python 3.15.1\n'
    )
    assert (host.home / 'installed').read_text() == 'python=3.15\n'
    (host.bin / 'micromamba').unlink()
    assert host.run().stdout == 'Python 3.15.1\n'


def test_a_failed_installation_is_repeated(host):
    host.add('python3', 'echo Python 3.14.8')
    host.add('micromamba', MICROMAMBA)
    (host.home / 'offline').touch()
    done = host.run()
    assert done.returncode == 2
    assert 'micromamba could not install python 3.15' in done.stderr
    (host.home / 'offline').unlink()
    assert host.run().stdout == 'Python 3.15.1\n'
