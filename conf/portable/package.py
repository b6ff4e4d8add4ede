#!/usr/bin/env python3
"""Writes the tarball and the RPM of a build on Debian. conf/build_packages.sh --portable runs it.

    package.py BUILD_DIRECTORY VERSION OUTPUT_DIRECTORY

Both hold the portable tree. It is an installation whose programs have moved to lib/barnabas, beside their libraries, and whose bin
has launcher.c in their place.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
PROGRAMS = ('barnabasd', 'barnabas')
# The host's name service modules may need these parts of glibc, which must be of the same release as libc.so.6.
GLIBC_PARTS = ('libanl.so.1', 'libdl.so.2', 'libm.so.6', 'libnsl.so.1', 'libnss_compat.so.2', 'libpthread.so.0', 'libresolv.so.2',
               'librt.so.1', 'libutil.so.1')


def run(*command, **variables):
    return subprocess.check_output(command, text=True, env=dict(os.environ, LC_ALL='C', **variables)).strip()


def find_package(path):
    """dpkg knows a file either in /usr/lib or in /lib, which is a link to it."""
    names = str(path.resolve()), str(path.resolve()).removeprefix('/usr')
    output = subprocess.run(['dpkg-query', '--search', *names], capture_output=True, text=True).stdout
    if not (owner := re.search(r'(?m)^(\S+): /', output)):
        sys.exit('%s is in no Debian package, so its version and licence are unknown: install its package' % path)
    return owner[1]


def copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


class Tree:
    def __init__(self, root, triplet):
        self.root, self.triplet, self.private = root, triplet, root / 'lib/barnabas'
        self.packages, self.libraries = {'uthash-dev'}, set()  # uthash consists of headers.

    def add_library(self, name):
        if name not in self.libraries:
            self.libraries.add(name)
            source = Path('/usr/lib', self.triplet, name)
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
        run(self.triplet + '-gcc', '-O2', '-Wall', '-Wextra', '-static-pie', '-s', '-D_GNU_SOURCE', '-DHOST_LOADER="%s"' % loader,
            '-o', launcher, HERE / 'launcher.c')

    def add_licences(self):
        licences = self.root / 'share/licenses'
        shutil.copytree('/usr/share/common-licenses', licences / 'common-licenses')
        copy(HERE.parent / 'debian/copyright', licences / 'barnabas')
        for name in (package.split(':')[0] for package in self.packages):
            if not (source := Path('/usr/share/doc', name, 'copyright')).exists():
                sys.exit('the licence %s is missing: run `apt-get reinstall %s`' % (source, name))
            copy(source, licences / name)
        rows = run('dpkg-query', '-W', '-f', r'${Package}\t${Version}\t${source:Package}=${source:Version}\n', *sorted(self.packages))
        (self.root / 'COMPONENTS').write_text(
            '# This directory has unchanged files of these Debian packages. Their licences are in share/licenses.\n'
            '# The columns are the package, its version, and its source for `apt-get source` or https://snapshot.debian.org.\n%s\n' % rows)


def make_tree(build, staging, architecture, version):
    run('cmake', '--install', build, '--prefix', '/opt/barnabas', DESTDIR=staging)
    tree = Tree(Path(staging, 'opt/barnabas'), architecture + '-linux-gnu')
    for name in PROGRAMS:
        tree.add_program(name, (build / ('optional-libraries-%s.txt' % name)).read_text().split())
    for name in *GLIBC_PARTS, 'ossl-modules/legacy.so':
        tree.add_library(name)
    for name in 'locale/C.utf8/LC_CTYPE', *('terminfo/%s/%s' % (terminal[0], terminal) for terminal in (
            'linux', 'screen', 'screen-256color', 'tmux-256color', 'vt100', 'xterm', 'xterm-256color')):
        tree.add_data(name)
    tree.add_licences()
    copy(HERE / 'install', tree.root / 'libexec/barnabasd/install')
    for name in 'README.md', 'CHANGELOG.md', 'LICENSE':
        text = (HERE.parents[1] / name).read_bytes()
        for source, installed in (b'](broker/docs/', b'](share/doc/barnabasd/'), (b'](console/docs/', b'](share/doc/barnabas/'):
            text = text.replace(source, installed)
        (tree.root / name).write_bytes(text)
    (tree.root / 'VERSION').write_text(version + '\n')
    run('chmod', '-R', 'u+w,go=rX', tree.root)
    return tree.root


def main(build, version, output):
    architecture = re.search(r'CMAKE_SYSTEM_PROCESSOR "(\w+)"', next(build.glob('CMakeFiles/*/CMakeSystem.cmake')).read_text())[1]
    name = 'barnabas-%s-linux-%s' % (version.split('+')[0], architecture)
    level = os.environ.get('GZIP_LEVEL', '9')
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as staging:
        root = make_tree(build, staging, architecture, version).rename(Path(staging, name))
        for older in *output.glob('barnabas-*-%s.tar.gz' % architecture), *output.glob('barnabas-*.%s.rpm' % architecture):
            older.unlink()
        run('tar', '--sort=name', '--owner=root:0', '--group=root:0', '-I', 'gzip -n' + level, '-C', staging, '-cf', output / (name + '.tar.gz'), name)
        macros = {'_topdir': staging, '_rpmdir': output, '_binary_payload': 'w%s.gzdio' % level, 'tree': root, 'tree_version': version}
        run('rpmbuild', '-bb', '--quiet', '--target', architecture + '-linux', *('--define=%s %s' % pair for pair in macros.items()), HERE / 'barnabas.spec')
    print('Wrote', *sorted(output.glob('barnabas-*%s.*' % architecture)), sep='\n  ')


if __name__ == '__main__':
    main(Path(sys.argv[1]), sys.argv[2], Path(sys.argv[3]).resolve())
