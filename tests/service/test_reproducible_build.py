"""Builds the last commit twice, which takes about ten CPU minutes. CMAKE_BUILD_PARALLEL_LEVEL limits the jobs of each build."""
import hashlib
import os
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

import pytest

from tests.support.programs import ROOT

pytestmark = [pytest.mark.long, pytest.mark.portable, pytest.mark.root, pytest.mark.needs('micromamba')]


def start_build(home, user, umask, zone, locale, *options):
    """Returns the process. Its compiler cache is in `home`, and is therefore empty. It also installs its own tools there."""
    source = home / 'barnabas'
    subprocess.run(['git', 'clone', '--quiet', '--depth=1', ROOT.as_uri(), source], umask=umask, check=True)
    shutil.copy(shutil.which('micromamba'), home)
    subprocess.run(['chown', '-R', '%d:%d' % (user, user), home], check=True)
    variables = {'PATH': f'/usr/bin:/bin:/usr/sbin:/sbin:{home}', 'HOME': str(home), 'TZ': zone, 'LANG': locale, 'GZIP_LEVEL': '1',
                 'CMAKE_BUILD_PARALLEL_LEVEL': os.environ.get('CMAKE_BUILD_PARALLEL_LEVEL', '')}
    with open(home / 'log', 'w') as log:
        return subprocess.Popen([source / 'conf/build_packages.sh', '--portable', *options], cwd=source, env=variables, umask=umask,
                                user=user, group=user, extra_groups=[], stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def describe_packages(home):
    """The members of the tarball are included, so that a failure names the file that differs."""
    files = sorted((home / 'barnabas/build/packages').iterdir())
    assert sorted(file.suffix for file in files) == ['.gz', '.json', '.rpm']
    with tarfile.open(next(file for file in files if file.suffix == '.gz')) as tarball:
        members = {member.name: (member.get_info(), member.isfile() and hashlib.sha256(tarball.extractfile(member).read()).hexdigest())
                   for member in tarball}
    return {**members, **{file.name: hashlib.sha256(file.read_bytes()).hexdigest() for file in files}}


def test_two_builds_of_a_commit_are_identical():
    work = Path(tempfile.mkdtemp(prefix='barnabas-builds.', dir='/var/tmp'))
    work.chmod(0o755)
    homes = work / 'a', work / 'a-longer/path'
    for home in homes:
        home.mkdir(parents=True)
    # The two time zones never have the same date.
    builds = [start_build(homes[0], 0, 0o077, 'WEST+12', 'C', '-DBARNABAS_CCACHE=OFF'), start_build(homes[1], 65534, 0o002, 'EAST-14', 'C.UTF-8')]
    for status, home in zip([build.wait() for build in builds], homes):
        assert status == 0, (home / 'log').read_text()[-4000:]
    first, second = map(describe_packages, homes)
    assert first == second, 'both builds were kept in %s' % work
    shutil.rmtree(work)
