"""Runs Java programs with Apache Kafka's jars: its command-line tools, the tests' own classes and Apicurio Registry."""
import contextlib
import re
import subprocess
import tempfile
import time
from pathlib import Path

from tests.support import downloads

FAST_START = ('-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData')
# Tests favour a fast start. Benchmarks need Kafka's usual heap and collector, and the optimizing compiler.
JVM_OPTIONS = ('-Xmx256m', *FAST_START, '-Dorg.slf4j.simpleLogger.showDateTime=true', '-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS')
BENCHMARK_JVM_OPTIONS = ('-Xms1g', '-Xmx1g', '-XX:+UseG1GC', '-XX:-UseDynamicNumberOfCompilerThreads')


def compiled(folder, jars=None):
    """Returns the directory of the classes of the Java sources under `folder`, compiled against `jars` (default: Kafka's)."""
    sources, jars = sorted(Path(folder).rglob('*.java')), jars or downloads.kafka_jars()

    def fill(classes):
        downloads.run('javac', *('-J' + option for option in FAST_START), '-proc:none', '-cp', jars + '/*', '-d', classes, *sources)
    return str(downloads.cached('classes', [jars, *sources], fill))


def java(*arguments, options=JVM_OPTIONS, class_path=(), log_level='info', jars=None):
    """Returns the command line of a JVM with `jars` (default: Kafka's), followed by the entries of `class_path`."""
    downloads.need('java')
    return ['java', *options, '-Dorg.slf4j.simpleLogger.defaultLogLevel=' + log_level,
            '-cp', ':'.join([(jars or downloads.kafka_jars()) + '/*', *map(str, class_path)]), *map(str, arguments)]


def java_client(*arguments, log_level='off'):
    """Like java(), with the classes of tests/interop/java."""
    return java(*arguments, class_path=[compiled(downloads.INTEROP / 'java')], log_level=log_level)


class Tools(contextlib.AbstractContextManager):
    """Kafka's command line tools, in one JVM."""

    def __init__(self, *jvm_options):
        self.process = subprocess.Popen(java_client(*jvm_options, 'Tools'), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def call(self, name, *args):
        """Runs a tool and returns (exit code, output)."""
        name = name if name.startswith('kafka.') else 'org.apache.kafka.tools.' + name
        self.process.stdin.write('\t'.join([name, *args]) + '\n')
        self.process.stdin.flush()
        output = []
        for line in self.process.stdout:
            if line.startswith('=== exit '):
                return int(line.split()[2]), ''.join(output)
            output.append(line)
        raise AssertionError('the tools JVM exited: ' + ''.join(output))

    def __call__(self, expected, name, *args, code=0):
        """Runs a tool, checks its exit code and that its output matches `expected`, and returns the output."""
        got, output = self.call(name, *args)
        assert got == code and re.search(expected, output), '%s %s: exit %d, wanted %d and "%s":\n%s' % (
            name, ' '.join(args), got, code, expected, output)
        return output

    def until(self, expected, name, *args, seconds=30):
        end = time.monotonic() + seconds
        while True:
            output = self.call(name, *args)[1]
            if re.search(expected, output):
                return output
            assert time.monotonic() < end, '%s %s: no "%s" within %d s:\n%s' % (name, ' '.join(args), expected, seconds, output)
            time.sleep(0.3)

    def close(self):
        with self.process:
            try:
                self.process.stdin.close()
                assert self.process.wait(60) == 0
            finally:
                self.process.kill()

    def __exit__(self, *_):
        self.close()


@contextlib.contextmanager
def apicurio():
    """Runs Apicurio Registry, and yields the URL of its Confluent API."""
    command = ['java', '-Xmx512m', *FAST_START, '-Dquarkus.http.host=127.0.0.1', '-Dquarkus.http.port=0', '-jar', downloads.apicurio_jar()]
    with tempfile.NamedTemporaryFile(prefix='barnabas-test.') as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            end = time.monotonic() + 400
            while True:
                output = Path(log.name).read_text()
                listening = re.search(r'Listening on: (http://[0-9.:]+)', output)
                if listening and 'Using In Memory' in output:
                    break
                assert process.poll() is None and time.monotonic() < end, 'Apicurio Registry did not start:\n' + output[-4000:]
                time.sleep(0.5)
            yield listening[1] + '/apis/ccompat/v6'
        finally:
            process.kill()
