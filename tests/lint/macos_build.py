"""Compiles and links the console and its test driver for macOS, on Debian. It cannot run them.

    python3 -m tests.lint.macos_build [arm64|x86_64]

The system's headers and the list of its symbols are those of macOS 14, which come with Zig. Debian's packages supply the headers
and the symbols of the libraries, in Homebrew's layout. The build is incremental, in build/macos-ARCH.
"""
import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

from tests.support.downloads import cached, run
from tests.support.programs import ROOT

ZIG = 'ziglang==0.13.0'
BREWFILE = ROOT / 'conf/Brewfile'
# The Debian packages of each formula, unless they are just libFORMULA-dev.
PACKAGES = {'cmake': '', 'ninja': '', 'pkgconf': '', 'protobuf': '', 'python@3.15': '',
            'curl': 'libcurl4-openssl-dev', 'expat': 'libexpat1-dev',
            'isa-l': 'libisal-dev', 'krb5': 'libkrb5-dev comerr-dev', 'libuv': 'libuv1-dev', 'openssl@3': 'libssl-dev',
            'uthash': 'uthash-dev', 'zlib': 'zlib1g-dev'}
WITHOUT_PKG_CONFIG = {'snappy'}


def output_of(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def create(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def fill_sdk(sdk):
    run(sys.executable, '-m', 'pip', 'download', '--no-deps', '--dest', sdk, ZIG)
    wheel, = sdk.glob('*.whl')
    with zipfile.ZipFile(wheel) as archive:
        for name in archive.namelist():
            if header := re.search(r'/any-macos-any/(.*\.h)$', name):
                create(sdk / 'usr/include' / header[1], archive.read(name))
        for name in 'System', 'm', 'dl', 'pthread', 'rt':  # Debian's pkg-config files name the last three.
            create(sdk / f'usr/lib/lib{name}.tbd', archive.read('ziglang/lib/libc/darwin/libSystem.tbd'))
    wheel.unlink()


def library_stub(library):
    """Returns the symbols of an ELF library in the text format that Apple's linker reads."""
    if not library.read_bytes().startswith(b'\x7fELF'):  # A linker script names the real file first.
        name = re.search(r'lib\w+\.so[.\d]*|$', library.read_text())[0] or 'libtinfo.so'
        library = Path(output_of('gcc', '-print-file-name=' + name).strip())
    symbols = set(re.findall(r'(?m)^\w+ [^A] (\w+)', output_of('nm', '-D', '--defined-only', library)))
    targets = 'targets: [arm64-macos, x86_64-macos]'
    return (f'--- !tapi-tbd\ntbd-version: 4\n{targets}\ninstall-name: /{library.name}.dylib\nexports:\n'
            f'  - {targets}\n    symbols: [{", ".join("_" + name for name in sorted(symbols))}]\n...\n')


def pkg_config_file(keg, module):
    return (f'Name: {module}\nDescription: {module}\nVersion: {output_of("pkg-config", "--modversion", module)}'
            f'Cflags: -I{keg}/include\nLibs: -L{keg}/lib {output_of("pkg-config", "--libs-only-l", module)}')


def fill_homebrew(prefix):
    for formula in re.findall(r'(?m)^brew "(.*)"', BREWFILE.read_text()):
        keg = prefix / 'opt' / formula
        for package in PACKAGES.get(formula, 'lib%s-dev' % formula.removeprefix('lib')).split():
            for path in map(Path, output_of('dpkg-query', '-L', package).splitlines()):
                if header := re.fullmatch(r'/usr/include/(?:\w+-linux-gnu/)?(.*\.h)', str(path)):
                    create(keg / 'include' / header[1], path.read_bytes())
                elif path.suffix == '.so':
                    create(keg / f'lib/{path.stem}.tbd', library_stub(path).encode())
                elif path.suffix == '.pc' and formula not in WITHOUT_PKG_CONFIG:
                    create(keg / 'lib/pkgconfig' / path.name, pkg_config_file(keg, path.stem).encode())


def name_clashes(sdk, build):
    """Apple's linker takes a function from the first library that has it, which may be the system's."""
    ours = output_of('llvm-nm-22', '--extern-only', '--defined-only', '--just-symbol-name', *build.rglob('*.a')).split()
    return sorted(set(ours) & set(re.findall(r'\b_\w+', (sdk / 'usr/lib/libSystem.tbd').read_text())))


def main(architecture='arm64'):
    sdk = cached('macos-sdk', [ZIG], fill_sdk)
    homebrew = cached('homebrew', [BREWFILE, Path(__file__)], fill_homebrew)
    build = ROOT / ('build/macos-' + architecture)
    cache = build / 'CMakeCache.txt'
    if cache.exists() and str(homebrew) not in cache.read_text():
        shutil.rmtree(build)
    settings = {'CMAKE_SYSTEM_NAME': 'Darwin', 'CMAKE_SYSTEM_VERSION': '23.0.0', 'CMAKE_SYSTEM_PROCESSOR': architecture,
                'CMAKE_OSX_SYSROOT': sdk, 'CMAKE_C_COMPILER': 'clang-22', 'CMAKE_C_COMPILER_TARGET': architecture + '-apple-macos13',
                'CMAKE_INSTALL_NAME_TOOL': 'llvm-install-name-tool-22', 'CMAKE_C_FLAGS_RELEASE': '-O0',
                'CMAKE_EXE_LINKER_FLAGS': '-fuse-ld=lld', 'HOMEBREW_PREFIX': homebrew, 'BARNABAS_TESTS': 'ON', 'BARNABAS_WERROR': 'ON',
                'BARNABAS_WITHOUT': 'backtrace'}  # Homebrew has no libbacktrace.
    without_host_libraries = 'env', 'PKG_CONFIG_PATH=', f'PKG_CONFIG_LIBDIR={sdk}'
    run(*without_host_libraries, 'cmake', '--preset', 'macos', '-B', build, *('-D%s=%s' % item for item in settings.items()), cwd=ROOT)
    status = subprocess.call([*without_host_libraries, 'cmake', '--build', build, '-t', 'barnabas', 'console_driver', '--', '--quiet', '-k0'])
    if status == 0 and (names := name_clashes(sdk, build)):
        return 'The system library of macOS also defines %s. Choose another name.' % ', '.join(names)
    return status


if __name__ == '__main__':
    sys.exit(main(*sys.argv[1:]))
