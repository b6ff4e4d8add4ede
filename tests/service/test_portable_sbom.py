"""What Syft finds, with its default catalogers, in the tarball, the RPM and the image. installing.md has these results in a table."""
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.service.portable_fixture import find_package, unpack
from tests.support.downloads import conda_program
from tests.support.programs import BUILD, ROOT

pytestmark = [pytest.mark.long, pytest.mark.portable]
EMBEDDED = {'libc6-dev', 'libgcc-12-dev', 'libprotobuf-dev', 'uthash-dev'}


def output(*command):
    return subprocess.check_output(command, text=True, env=dict(os.environ, SYFT_CHECK_FOR_APP_UPDATE='false'))


def syft(*arguments):
    return json.loads(output(conda_program('syft', 'syft=1.44.0'), *arguments, '-o', 'syft-json'))


def debian_packages(report):
    """Returns {name: (version, source, source version)}. Syft also reports libsystemd a second time, from its ELF note."""
    return {item['name']: (item['version'], item['metadata']['source'], item['metadata']['sourceVersion'])
            for item in report['artifacts'] if item['foundBy'] == 'dpkg-db-cataloger'}


def check_identities(report):
    assert (report['distro']['id'], report['distro']['versionID'].split('.')[0]) == ('debian', '12')
    urls = [item['purl'] for item in report['artifacts'] if item['type'] == 'deb' and item['foundBy'] != 'elf-binary-package-cataloger']
    assert urls and all('distro=debian-12' in url for url in urls)
    assert 'barnabas' in {item['name'] for item in report['artifacts']}


def find_original(library):
    """Returns the host's file with the same bytes. The link of that name may point at a newer file, such as another GCC's libstdc++."""
    candidates = Path('/usr/lib').glob('%s-linux-gnu/**/%s*' % (os.uname().machine, library.name))
    return next(path.resolve() for path in candidates if path.read_bytes() == library.read_bytes())


@pytest.fixture(scope='module')
def tree(tmp_path_factory):
    return unpack(tmp_path_factory.mktemp('tree'))


@pytest.fixture(scope='module')
def bundled(tree):
    """Asks the host's dpkg for the owner of each library in the tarball, so that the expected list does not come from the tarball."""
    libraries = [path for path in (tree / 'lib/barnabas').rglob('*.so*') if not path.is_symlink()]
    originals = list(map(find_original, libraries))
    owners = re.findall(r'(?m)^(\S+): /', output('dpkg-query', '--search', *('*' + str(path).removeprefix('/usr') for path in originals)))
    rows = output('dpkg-query', '-W', '-f', r'${Package} ${Version} ${source:Package} ${source:Version}\n', *owners, *EMBEDDED, 'libc-bin', 'ncurses-base')
    packages = {name: tuple(rest) for name, *rest in map(str.split, rows.splitlines())}
    assert packages['libssl3'][1] == 'openssl' and len(packages) > 50
    return packages


def test_the_unpacked_tarball_and_the_archive(tree, bundled):
    report = syft(tree)
    assert debian_packages(report) == bundled
    check_identities(report)
    assert debian_packages(syft(find_package())) == bundled


def test_the_cyclonedx_file(tree, bundled):
    published = find_package('cdx.json')
    assert published.read_bytes() == (tree / 'share/barnabas/barnabas.cdx.json').read_bytes()
    report = syft('convert', published)
    check_identities(report)
    found = {item['name']: item for item in report['artifacts'] if item['type'] == 'deb'}
    assert {name: item['version'] for name, item in found.items()} == {name: row[0] for name, row in bundled.items()}
    assert 'upstream=openssl%40' in found['libssl3']['purl']


def test_the_rpm(tmp_path, bundled):
    rpm = find_package('rpm')
    assert [item['name'] for item in syft(rpm)['artifacts']] == ['barnabas']
    provided = dict(re.findall(r'(?m)^bundled\((.+)\) = (.+)', output('rpm', '-qp', '--provides', rpm)))
    assert set(provided) == {source for _, source, _ in bundled.values()}
    assert bundled['libssl3'][2].startswith(provided['openssl'] + '-')
    subprocess.run(['bash', '-o', 'pipefail', '-c', 'rpm2archive - <"$0" | tar -xz', rpm], cwd=tmp_path, check=True)
    report = syft(tmp_path / 'opt/barnabas')
    assert debian_packages(report) == bundled
    check_identities(report)


@pytest.mark.root
def test_the_image(tmp_path):
    script = '. tests/service/image_build.sh; prepare_image_from "$0" "$1/stage" && save_image "$1/image.tar"'
    subprocess.run(['bash', '-c', script, BUILD, tmp_path], cwd=ROOT, check=True)
    report = syft(tmp_path / 'image.tar')
    installed = set(output('bash', '-c', '. "$0/conf/debian_packages.sh"; echo $PACKAGES_RUN', ROOT).split())
    assert set(debian_packages(report)) >= installed | EMBEDDED
    assert all(version for version, _, _ in debian_packages(report).values())
    check_identities(report)


def test_outdated_libraries_are_named(tmp_path):
    """The test has its own package list, so it does not depend on what Debian offers today."""
    (tmp_path / 'lists/partial').mkdir(parents=True)
    (tmp_path / 'sources.list').write_text('deb [trusted=yes] copy:%s ./\n' % tmp_path)
    (tmp_path / 'Packages').write_text('Package: libssl3\nVersion: 3.0.10-1\nArchitecture: all\nFilename: libssl3.deb\nSize: 1\n')
    (tmp_path / 'apt.conf').write_text('Dir::Etc "{0}"; Dir::State::Lists "{0}/lists"; Dir::Cache "{0}"; APT::Sandbox::User "root";\n'.format(tmp_path))
    environment = dict(os.environ, APT_CONFIG=str(tmp_path / 'apt.conf'))

    def check(name, version):
        library = {'type': 'library', 'name': name, 'version': version, 'purl': 'pkg:deb/debian/%s@%s?arch=all' % (name, version)}
        (tmp_path / 'cdx.json').write_text(json.dumps({'components': [library]}))
        done = subprocess.run([sys.executable, ROOT / 'conf/portable/sbom.py', 'check', tmp_path / 'cdx.json'], env=environment, capture_output=True, text=True)
        assert done.returncode in (0, 1)
        return done.stderr if done.returncode else None
    assert 'were not checked' in check('libssl3', '3.0.10-1')
    subprocess.run(['apt-get', '-qq', 'update'], env=environment, check=True)
    assert check('libssl3', '3.0.10-1') is None and check('libssl3', '3.0.11-1') is None
    assert 'libssl3 3.0.9-1 is outdated: apt has 3.0.10-1' in check('libssl3', '3.0.9-1')
    assert 'is in none of' in check('libcurl4', '1')
    os.utime(tmp_path / 'lists', (0, 0))
    assert 'were not checked' in check('libssl3', '3.0.10-1')
