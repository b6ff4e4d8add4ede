"""Apache Kafka versions of the Broker and Cluster fixtures, so that console tests can run against both brokers.

APACHE_KAFKA_JARS is the directory of the Kafka 4.x jars. Java 17 is required.
"""
import os
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'integration'))
import cluster_fixture

JARS = os.environ.get('APACHE_KAFKA_JARS', '')
CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw'
DEFAULTS = {'controller.listener.names': 'CONTROLLER', 'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
         'inter.broker.listener.name': 'PLAINTEXT', 'group.initial.rebalance.delay.ms': '0'}
# Tests favour a fast start. Benchmarks need Kafka's usual heap and collector, and the optimizing compiler.
JVM_OPTIONS = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
BENCHMARK_JVM_OPTIONS = ['-Xms1g', '-Xmx1g', '-XX:+UseG1GC', '-XX:-UseDynamicNumberOfCompilerThreads']


def java(*args):
    return ['java', *JVM_OPTIONS, '-cp', JARS + '/*'] + list(args)


class ApacheBroker(cluster_fixture.Broker):
    format_args = []  # Extra arguments for `kafka-storage format`.

    def arguments(self):
        path = os.path.join(self.root, 'server.properties')
        settings = dict(DEFAULTS, **dict(setting.split('=', 1) for setting in self.settings))
        settings['log.dirs'] = ','.join([self.data, *self.more_dirs])
        with open(path, 'w') as file:
            file.writelines('%s=%s\n' % pair for pair in settings.items())
        if self.starts == 1:
            subprocess.run(java('kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', path, *self.format_args), check=True,
                           capture_output=True)
        return java('kafka.Kafka', path)

    def wait_ready(self, seconds=180):
        end = time.monotonic() + seconds
        while 'Kafka Server started' not in self.out() + self.log():
            if self.process.poll() is not None or time.monotonic() > end:
                raise AssertionError('Apache Kafka did not start:\n' + (self.out() + self.log())[-4000:])
            time.sleep(0.1)


class ApacheCluster(cluster_fixture.Cluster):
    broker_type = ApacheBroker
