"""Runs the command blocks of the README and of the tour, in order, as one bash script that stops at the first failure.

A private network namespace makes the default ports available, and a PID namespace ends any leftover processes. The
script uses the binaries under test: cmake, package installation and tests/run.sh are replaced by stubs. A command
followed by "# prints TEXT" must print exactly TEXT.
"""
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from tests.support.programs import BARNABAS, BARNABASD, ROOT

pytestmark = pytest.mark.needs('kcat', 'unshare', 'ip')
UNSHARE = ['unshare', '--net', '--pid', '--kill-child', '--mount-proc'] + (['--map-root-user'] if os.geteuid() else [])


def readme_script():
    pages = (ROOT / 'README.md').read_text() + (ROOT / 'common/docs/tour.md').read_text()
    blocks = re.findall(r'^```sh\n(.*?)^```', pages, re.MULTILINE | re.DOTALL)
    script, checks = re.subn(r'(?m)^(.*?) +# prints (.*)$', r'output=$(\1); test "$output" = "\2"', ''.join(blocks))
    assert checks > 0, 'the pages have no command with a "# prints" comment'
    return script


def create_checkout(work):
    """Fills `work` with the parts of a built checkout that the README's commands use."""
    for folder in ('bin', 'conf', 'tests', 'build/dev/broker', 'build/dev/console'):
        (work / folder).mkdir(parents=True)
    for path in ('README.md', 'LICENSE', 'broker', 'conf/demo.sh', 'conf/demo'):
        (work / path).symlink_to(ROOT / path)
    for stub in ('bin/cmake', 'tests/run.sh'):
        (work / stub).symlink_to(shutil.which('true'))
    (work / 'conf/debian_packages.sh').write_text((ROOT / 'conf/debian_packages.sh').read_text() + 'packages_need() { :; }\n')
    (work / 'conf/toolchain.sh').write_text('toolchain_need() { :; }\n')  # The check would reject the stub of cmake.
    (work / 'build/dev/broker/barnabasd').symlink_to(BARNABASD)
    (work / 'build/dev/console/barnabas').symlink_to(BARNABAS)


@pytest.mark.slow
def test_readme_commands():
    probe = subprocess.run(UNSHARE + ['ip', 'link', 'set', 'lo', 'up'], capture_output=True, text=True)
    if probe.returncode != 0:
        pytest.skip('cannot create namespaces: ' + probe.stderr.strip())
    with tempfile.TemporaryDirectory(prefix='barnabas-readme.') as work:
        create_checkout(Path(work))
        env = dict(os.environ, PATH=work + '/bin:' + os.environ['PATH'], HOME=work, TMPDIR=work, XDG_STATE_HOME=work,
                   XDG_CONFIG_HOME=work)
        command = UNSHARE + ['bash', '-exo', 'pipefail', '-c', 'ip link set lo up\n' + readme_script()]
        subprocess.run(command, cwd=work, env=env, stdin=subprocess.DEVNULL, timeout=240, check=True)
