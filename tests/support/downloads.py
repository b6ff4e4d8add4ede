"""Installs the third-party software of the tests, the benchmarks and the demo on first use.

    python3 -m tests.support.downloads kafka|apicurio    installs it, and prints its path

The cache is BARNABAS_INTEROP_CACHE, by default ~/.cache/barnabas-interop. An entry is named after a hash of its inputs and never
changes, so parallel tests and several checkouts can share it. A missing toolchain skips the test; a failed download fails it.
"""
import fcntl
import functools
import hashlib
import importlib
import os
import shutil
import subprocess
import sys
import unittest
from pathlib import Path
from xml.etree import ElementTree

from tests.support.programs import ROOT, need

INTEROP = ROOT / 'tests/interop'
CACHE = Path(os.environ.get('BARNABAS_INTEROP_CACHE') or
             Path(os.environ.get('XDG_CACHE_HOME') or Path.home() / '.cache', 'barnabas-interop')).absolute()
PYTHON_CLIENTS = ('confluent-kafka==2.16.2', 'kafka-python==3.0.13', 'cramjam==2.16.0', 'crc32c==2.9.post0')
APICURIO = 'io.apicurio:apicurio-registry-app:2.3.1.Final:tar.gz:all'


def run(*command, cwd=None):
    """Runs an installation step. Its output is shown only if it fails."""
    need(command[0])
    done = subprocess.run(command, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        raise RuntimeError('%s exited with %d:\n%s' % (' '.join(map(str, command)), done.returncode, done.stdout[-4000:]))


def cached(name, inputs, fill):
    """Returns the Path of a cache entry, after calling fill(empty folder) if it is missing or incomplete.

    `inputs` lists everything that the contents depend on: strings, and the Paths of files.
    """
    digest = hashlib.sha256(b'\0'.join(part.read_bytes() if isinstance(part, Path) else part.encode() for part in inputs))
    folder = CACHE / ('%s-%s' % (name, digest.hexdigest()[:16]))
    CACHE.mkdir(parents=True, exist_ok=True)
    with open('%s.lock' % folder, 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / '.complete').exists():
            print('Preparing %s' % folder, file=sys.stderr, flush=True)
            if folder.exists():
                shutil.rmtree(folder)
            folder.mkdir()
            fill(folder)
            (folder / '.complete').touch()
    return folder


def files_in(folder):
    return sorted(path for path in folder.rglob('*') if path.is_file())


def run_maven(folder, *arguments):
    # Maven does not lock its local repository.
    with open(CACHE / 'maven.lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        run('mvn', '-q', '-B', *arguments, '-DoutputDirectory=.', cwd=folder)


@functools.cache
def maven_jars(name, *options):
    """Returns the directory of the jars that tests/interop/NAME/pom.xml lists, given these options of Maven."""
    pom = INTEROP / name / 'pom.xml'

    def fill(folder):
        shutil.copy(pom, folder)
        run_maven(folder, 'dependency:copy-dependencies', *options)
    return str(cached(name + '-jars', [pom, *options], fill))


def kafka_version():
    """Returns the release of Apache Kafka that Barnabas follows, such as '4.4.0'."""
    return ElementTree.parse(INTEROP / 'java/pom.xml').findtext('properties/kafka.version')


def kafka_jars(version=None):
    """Returns the directory of the jars of Apache Kafka's broker, clients and tools. The default version is kafka_version()."""
    return maven_jars('java') if version in (None, kafka_version()) else maven_jars('java', '-Dkafka.version=' + version)


def mirror_maker_jars():
    """Returns the directory of the jars of MirrorMaker 2, whose main class is org.apache.kafka.connect.mirror.MirrorMaker."""
    return maven_jars('mirror_maker')


def apicurio_jar():
    """Returns the executable jar of Apicurio Registry."""
    def fill(folder):
        run_maven(folder, 'dependency:copy', '-Dartifact=' + APICURIO)
        archive, = folder.glob('*.tar.gz')
        run('tar', 'xzf', archive, cwd=folder)
        archive.unlink()
    jar, = cached('apicurio', [APICURIO], fill).glob('*-runner.jar')
    return str(jar)


@functools.cache
def python_packages(requirements):
    """Returns a directory with a tuple of PyPI packages, for this interpreter."""
    def fill(folder):
        run(sys.executable, '-m', 'pip', 'install', '--quiet', '--target', folder, *requirements)
    return str(cached('python', [sys.implementation.cache_tag, *requirements], fill))


def python_command(*arguments, requirements=PYTHON_CLIENTS):
    """Returns the command line of an interpreter that can import the packages."""
    return ['env', 'PYTHONPATH=' + python_packages(requirements), sys.executable, '-B', *map(str, arguments)]


class LazyModule:
    """A module from PyPI that is installed and imported at the first use of an attribute, so that collecting tests downloads nothing."""

    def __init__(self, name, requirements=PYTHON_CLIENTS):
        self._name, self._requirements = name, requirements

    def __getattr__(self, attribute):
        if attribute.startswith('_'):  # pytest inspects every global of a test module.
            raise AttributeError(attribute)
        folder = python_packages(self._requirements)
        if folder not in sys.path:
            sys.path.insert(0, folder)
        value = getattr(importlib.import_module(self._name), attribute)
        setattr(self, attribute, value)
        return value


confluent_kafka = LazyModule('confluent_kafka')
cramjam = LazyModule('cramjam')
crc32c = LazyModule('crc32c')


def go_command(program, module=INTEROP / 'go'):
    """Returns the command line of a program of a Go module."""
    def fill(folder):
        shutil.copytree(module, folder, dirs_exist_ok=True)
        run('go', 'build', '-mod=mod', '-buildvcs=false', '-o', 'bin/', './...', cwd=folder)
    return [str(cached('go', files_in(module), fill) / 'bin' / program)]


def node_command(script, package=INTEROP / 'node'):
    """Returns the command line of a script in a folder with a package.json."""
    def fill(folder):
        shutil.copytree(package, folder, dirs_exist_ok=True)
        run('npm', 'install', '--no-audit', '--no-fund', cwd=folder)
    need('node')
    return ['node', str(cached('node', files_in(package), fill) / script)]


def npm_program(program, package):
    """Returns the path of a program of an npm package, which is given as NAME@VERSION."""
    def fill(folder):
        run('npm', 'install', '--prefix', folder, '--ignore-scripts', '--no-audit', '--no-fund', package)
    need('node')
    return str(cached(program, [package], fill) / 'node_modules/.bin' / program)


def conda_program(program, package):
    """Returns the path of a program of a conda-forge package, which is given as NAME=VERSION."""
    def fill(folder):
        run('micromamba', 'create', '-q', '-y', '-p', folder / 'prefix', '-c', 'conda-forge', '--override-channels', package)
    return str(cached(program, [package], fill) / 'prefix/bin' / program)


if __name__ == '__main__':
    if sys.argv[1:] not in (['kafka'], ['apicurio']):
        sys.exit(__doc__)
    try:
        print(kafka_jars() if sys.argv[1] == 'kafka' else apicurio_jar())
    except (RuntimeError, unittest.SkipTest) as error:
        sys.exit(str(error))
