#!/usr/bin/env python3
"""Describes the Debian packages whose code is in a build. See "Bill of materials" in common/docs/installing.md.

    sbom.py check FILE.cdx.json       lists the packages for which apt knows a newer version, and then fails
    sbom.py embedded BUILD_DIRECTORY  prints the packages that are compiled into the programs, in the format of dpkg's database

There are two formats, because Syft ignores CycloneDX files when it scans a directory, but reads any lib/dpkg/status.
Both name each package's source, because Debian's advisories are about sources: those for libssl3 say "openssl".
"""
import json
import os
import re
import subprocess
import sys
import time
from collections import namedtuple
from pathlib import Path
from urllib.parse import quote

# Syft 1.44 finds every package in the unpacked tarball and in the image. In the .tar.gz file it finds them without the distribution,
# and in the .rpm file it finds only barnabas, although `rpm -qp --provides` lists the rest as bundled(NAME). In a whole host, the
# packages count as those of the host's distribution.
Package = namedtuple('Package', 'name version architecture source source_version')
PACKAGE_LISTS_MAX_AGE_DAYS = 7


def run(*command, **variables):
    return subprocess.check_output(command, text=True, env=dict(os.environ, LC_ALL='C', **variables)).strip()


def find_owner(path):
    """Returns NAME, NAME:ARCHITECTURE or None. dpkg knows a file either in /usr/lib or in /lib, which is a link to it."""
    names = str(path.resolve()), str(path.resolve()).removeprefix('/usr')
    output = subprocess.run(['dpkg-query', '--search', *names], capture_output=True, text=True).stdout
    return (owner := re.search(r'(?m)^(\S+): /', output)) and owner[1]


def find_package(path):
    return find_owner(path) or sys.exit('%s is in no Debian package, so its version and licence are unknown: install its package' % path)


def find_packaged_library(link):
    """Returns Debian's file for a library's link. ldconfig points the link at any newer file beside it, such as another GCC's libstdc++."""
    return next(filter(find_owner, (link, *sorted(link.parent.glob(link.name + '.*')))), link)


def read_compiler_command(build):
    """Returns the build's compiler, with the target of a cross build."""
    newest = max(build.glob('CMakeFiles/*/CMakeCCompiler.cmake'), key=os.path.getmtime)  # Each release of CMake leaves one.
    settings = dict(re.findall(r'set\((\w+) "(.*)"\)', newest.read_text()))
    return [settings['CMAKE_C_COMPILER'], *settings['CMAKE_C_COMPILER_ARG1'].split()]


def find_embedded_packages(build):
    """The programs contain parts of glibc, libbacktrace, the headers of uthash, and Protobuf's well-known types."""
    archives = [run(*read_compiler_command(build), '-print-file-name=libc.a')]
    archives += re.findall(r'(?m)^\w+:FILEPATH=(/.+\.a)$', (build / 'CMakeCache.txt').read_text())
    return {find_package(Path(file)) for file in (*archives, '/usr/include/uthash.h', '/usr/include/google/protobuf/descriptor.proto')}


def describe_packages(names):
    rows = run('dpkg-query', '-W', '-f', r'${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}\n', *names)
    return sorted({Package(*row.split()) for row in rows.splitlines()})


def read_distribution():
    """Returns, for example, ('debian', '12')."""
    return tuple(run('sh', '-c', '. /usr/lib/os-release && echo "$ID" "${VERSION_ID:-$VERSION_CODENAME}"').split())


def format_dpkg_status(packages):
    return ''.join('Package: {0.name}\nStatus: install ok installed\nArchitecture: {0.architecture}\n'
                   'Source: {0.source} ({0.source_version})\nVersion: {0.version}\n\n'.format(package) for package in packages)


def format_cyclonedx(packages, version):
    """The optional timestamp and serial number are left out, so that the file is reproducible."""
    system, release = read_distribution()
    libraries = []
    for package in packages:
        url = 'pkg:deb/%s/%s@%s?arch=%s&distro=%s-%s&upstream=%s' % (
            system, quote(package.name), quote(package.version), package.architecture, system, release,
            quote('%s@%s' % (package.source, package.source_version)))
        libraries.append({'bom-ref': url, 'type': 'library', 'name': package.name, 'version': package.version, 'purl': url})
    product = 'pkg:generic/barnabas@' + quote(version)
    return json.dumps({
        'bomFormat': 'CycloneDX', 'specVersion': '1.5', 'version': 1,
        'metadata': {'component': {'bom-ref': product, 'type': 'application', 'name': 'barnabas', 'version': version, 'purl': product,
                                   'licenses': [{'license': {'id': 'Apache-2.0'}}]}},
        'components': [{'bom-ref': system, 'type': 'operating-system', 'name': system, 'version': release}, *libraries],
        'dependencies': [{'ref': product, 'dependsOn': [library['bom-ref'] for library in libraries]}]}, indent=2) + '\n'


def is_older(version, other):
    return version != other and subprocess.run(['dpkg', '--compare-versions', version, 'lt', other]).returncode == 0


def find_problems(cyclonedx_text):
    """Returns a sentence for each package that is outdated, or whose newest version apt cannot know."""
    lists = [Path(name) for name in run('apt-get', 'indextargets', '--format', '$(FILENAME)', 'Created-By: Packages').splitlines()]
    if not lists or time.time() - lists[0].parent.stat().st_mtime > PACKAGE_LISTS_MAX_AGE_DAYS * 86400:
        return ["apt's package lists are missing or over %d days old, so the libraries were not checked" % PACKAGE_LISTS_MAX_AGE_DAYS]
    libraries = [item for item in json.loads(cyclonedx_text)['components'] if item['type'] == 'library']
    # Unlike the candidate of `apt-cache policy`, these versions include those that a pin holds back.
    names = ['%s:%s' % (item['name'], re.search(r'arch=(\w+)', item['purl'])[1]) for item in libraries]
    offers = [[field.strip() for field in line.split('|')] for line in run('apt-cache', 'madison', *names).splitlines() if line.endswith(' Packages')]
    problems = []
    for item in libraries:
        versions = {version for name, version, origin in offers if name.split(':')[0] == item['name'] and '-backports' not in origin}
        newer = sorted(version for version in versions if is_older(item['version'], version))
        if not versions:
            problems.append("%s %s is in none of apt's package lists" % (item['name'], item['version']))
        elif newer:
            problems.append('%s %s is outdated: apt has %s' % (item['name'], item['version'], ' and '.join(newer)))
    return problems


if __name__ == '__main__':
    if len(sys.argv) != 3 or sys.argv[1] not in ('check', 'embedded'):
        sys.exit(__doc__)
    if sys.argv[1] == 'embedded':
        print(format_dpkg_status(describe_packages(find_embedded_packages(Path(sys.argv[2])))), end='')
    elif found := find_problems(Path(sys.argv[2]).read_text()):
        sys.exit('\n'.join(found))
    else:
        print('apt knows no newer version of any library in', sys.argv[2])
