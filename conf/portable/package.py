#!/usr/bin/env -S python3 -B
"""Writes the tarball, the RPM and the bill of materials of a build on Debian. conf/build_packages.sh --portable runs it.

    SOURCE_DATE_EPOCH=SECONDS package.py BUILD_DIRECTORY VERSION OUTPUT_DIRECTORY

Every file gets that time, so that two builds of a commit are identical.
Both archives hold the portable tree. It is an installation whose programs have moved to lib/barnabas, beside their libraries,
and whose bin has launcher.c in their place.
"""
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

import sbom
from sbom import find_package, run

HERE = Path(__file__).resolve().parent
# The tree uses the host's name service, CA certificates and krb5.conf, but has no Kerberos plug-ins for PKINIT or KDC proxies. In a
# chroot without /dev and /proc, the programs start, but `barnabasd setup` and --jq fail.
PROGRAMS = ('barnabasd', 'barnabas')
CYCLONEDX_FILE = 'share/barnabas/barnabas.cdx.json'
# The host's name service modules may need these parts of glibc, which must be of the same release as libc.so.6.
GLIBC_PARTS = ('libanl.so.1', 'libdl.so.2', 'libm.so.6', 'libnsl.so.1', 'libnss_compat.so.2', 'libpthread.so.0', 'libresolv.so.2',
               'librt.so.1', 'libutil.so.1')


def copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


def write(target, text):
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_text(text)


class Tree:
    def __init__(self, root, triplet, compiler, embedded_packages):
        self.root, self.triplet, self.private = root, triplet, root / 'lib/barnabas'
        self.compiler, self.packages, self.libraries = compiler, set(embedded_packages), set()

    def add_library(self, name):
        if name not in self.libraries:
            self.libraries.add(name)
            source = sbom.find_packaged_library(Path('/usr/lib', self.triplet, name))
            package = find_package(source)
            if run('patchelf', '--print-rpath', source):
                sys.exit('%s has its own search path, and would load libraries of the host: build on Debian 12' % source)
            self.packages.add(package)
            copy(source, self.private / ('glibc' if package.startswith('libc6:') else '') / name)
            for needed in run('patchelf', '--print-needed', source).split():
                self.add_library(needed)

    def add_data(self, name):
        source = Path('/usr/lib', name) if Path('/usr/lib', name).exists() else Path('/usr/share', name)
        self.packages.add(find_package(source))
        copy(source, self.private / name)

    def add_program(self, name, optional_libraries):
        launcher = self.root / 'bin' / name
        loader = Path(run('patchelf', '--print-interpreter', launcher))
        for library in loader.name, *run('patchelf', '--print-needed', launcher).split(), *optional_libraries:
            self.add_library(library)
        # Unlike DT_RUNPATH, DT_RPATH also applies to the libraries' dependencies, and precedes LD_LIBRARY_PATH.
        run('patchelf', '--force-rpath', '--set-rpath', '$ORIGIN', launcher.rename(self.private / name))
        (self.private / 'glibc' / name).symlink_to(loader.name)
        run(*self.compiler, '-std=gnu23', '-O2', '-Wall', '-Wextra', '-static-pie', '-s', '-D_GNU_SOURCE', '-DHOST_LOADER="%s"' % loader,
            '-o', launcher, HERE / 'launcher.c')

    def add_licences(self):
        licences = self.root / 'share/licenses'
        shutil.copytree('/usr/share/common-licenses', licences / 'common-licenses')
        copy(HERE.parent / 'debian/copyright', licences / 'barnabas')
        for name in (package.split(':')[0] for package in self.packages):
            if not (source := Path('/usr/share/doc', name, 'copyright')).exists():
                sys.exit('the licence %s is missing: run `apt-get reinstall %s`' % (source, name))
            copy(source, licences / name)

    def add_bill_of_materials(self, version):
        packages = sbom.describe_packages(self.packages)
        compiler = run(*self.compiler, '--version').splitlines()[0]
        (self.root / 'COMPONENTS').write_text(
            '# This directory has files or compiled code of these Debian packages. Their licences are in share/licenses.\n'
            f'# The programs also contain parts of the runtime library of their compiler, {compiler}.\n'
            '# The columns are the package, its version, and its source for `apt-get source` or https://snapshot.debian.org.\n' +
            ''.join('{0.name}\t{0.version}\t{0.source}={0.source_version}\n'.format(package) for package in packages))
        write(self.root / CYCLONEDX_FILE, sbom.format_cyclonedx(packages, version))
        write(self.root / 'lib/dpkg/status', sbom.format_dpkg_status(packages))
        # From this file, a scanner learns which distribution's advisories apply.
        write(self.root / 'usr/lib/os-release', 'ID=%s\nVERSION_ID="%s"\n' % sbom.read_distribution())
        return packages


def make_tree(build, staging, architecture, version):
    run('cmake', '--install', build, '--prefix', '/opt/barnabas', DESTDIR=staging)
    tree = Tree(Path(staging, 'opt/barnabas'), architecture + '-linux-gnu', sbom.read_compiler_command(build),
                sbom.find_embedded_packages(build))
    for name in PROGRAMS:
        tree.add_program(name, (build / ('optional-libraries-%s.txt' % name)).read_text().split())
    for name in *GLIBC_PARTS, 'ossl-modules/legacy.so':
        tree.add_library(name)
    for name in 'locale/C.utf8/LC_CTYPE', *('terminfo/%s/%s' % (terminal[0], terminal) for terminal in (
            'linux', 'screen', 'screen-256color', 'tmux-256color', 'vt100', 'xterm', 'xterm-256color')):
        tree.add_data(name)
    tree.add_licences()
    packages = tree.add_bill_of_materials(version)
    copy(HERE / 'install', tree.root / 'libexec/barnabasd/install')
    for name in 'README.md', 'CHANGELOG.md', 'LICENSE':
        text = (HERE.parents[1] / name).read_bytes().replace(b'](common/docs/', b'](share/doc/barnabas/')
        (tree.root / name).write_bytes(re.sub(rb'\[([^]]+)]\(((?:tests|\.github)/[^)#]+)[^)]*\)', rb'\1 (`\2` in the sources)', text))
    (tree.root / 'VERSION').write_text(version + '\n')
    run('chmod', '-R', 'u+w,go=rX,a-s', tree.root)
    return tree.root, packages


def format_bundled(packages):
    """Follows Fedora's guidelines for bundled libraries, which name the upstream project and its version."""
    projects = {(package.source, re.sub(r'^\d+:|-[^-]*$', '', package.source_version).replace('-', '_')) for package in packages}
    return ', '.join('bundled(%s) = %s' % project for project in sorted(projects))


def main(build, version, output):
    architecture = re.search(r'CMAKE_SYSTEM_PROCESSOR "(\w+)"', next(build.glob('CMakeFiles/*/CMakeSystem.cmake')).read_text())[1]
    name = 'barnabas-%s-linux-%s' % (version.split('+')[0], architecture)
    level = os.environ.get('GZIP_LEVEL', '9')
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as staging:
        root, packages = make_tree(build, staging, architecture, version)
        root = root.rename(Path(staging, name))
        for older in output.glob('barnabas-*[-.]%s.*' % architecture):
            older.unlink()
        shutil.copy(root / CYCLONEDX_FILE, output / (name + '.cdx.json'))
        run('tar', '--format=gnu', '--sort=name', '--owner=root:0', '--group=root:0', '--mtime=@' + os.environ['SOURCE_DATE_EPOCH'],
            '-I', 'gzip -n' + level, '-C', staging, '-cf', output / (name + '.tar.gz'), name)
        # rpmbuild only lowers file times to SOURCE_DATE_EPOCH, and an installed document has the time of its source.
        run('find', root, '-exec', 'touch', '--no-dereference', '{}', '+')
        macros = {'_topdir': staging, '_rpmdir': output, '_binary_payload': 'w%s.gzdio' % level, 'tree': root, 'tree_version': version,
                  'tree_bundled': format_bundled(packages)}
        run('rpmbuild', '-bb', '--quiet', '--target', architecture + '-linux', *('--define=%s %s' % pair for pair in macros.items()), HERE / 'barnabas.spec')
    print('Wrote', *sorted(output.glob('barnabas-*%s.*' % architecture)), sep='\n  ', flush=True)
    if problems := sbom.find_problems((output / (name + '.cdx.json')).read_text()):
        print('Warning: these files may lack security fixes. Run `apt-get update && apt-get upgrade`, delete %s, and build again.' % build,
              *problems, sep='\n  ', file=sys.stderr)


if __name__ == '__main__':
    main(Path(sys.argv[1]), sys.argv[2], Path(sys.argv[3]).resolve())
