"""What a node runs. Assign another value to a stopped node's `software` to upgrade or migrate it."""
import dataclasses
import fcntl
import glob
import os
import subprocess

from tests.support.java import JVM_OPTIONS, java
from tests.support.programs import BARNABASD, ROOT

CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw'
KAFKA_DEFAULTS = ('controller.listener.names=CONTROLLER', 'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
                  'inter.broker.listener.name=PLAINTEXT', 'group.initial.rebalance.delay.ms=0')


@dataclasses.dataclass(frozen=True)
class Barnabas:
    program: str = BARNABASD
    is_kafka = False
    start_timeout_s, poll_interval_s = 60, 0.01

    def command(self, node):
        if node.config_file:
            return [str(self.program), '--config', str(node.config_file)]
        command = [str(self.program), '--data-dir', ','.join([node.data, *node.more_dirs])]
        for setting in 'listeners=PLAINTEXT://' + node.address, *node.settings:
            command += ['--set', setting]
        return command

    def format_command(self, node):
        return [*self.command(node), 'format']

    def needs_format(self, node):
        return bool(node.format_args)

    def is_ready(self, node):
        return 'address' in node.out()


@dataclasses.dataclass(frozen=True)
class Kafka:
    """Apache Kafka 4.x, which needs Java 17."""
    jvm_options: tuple = JVM_OPTIONS
    class_path: tuple = ()  # Entries in addition to the jars.
    defaults: tuple = KAFKA_DEFAULTS  # A node's settings override these.
    is_kafka = True
    start_timeout_s, poll_interval_s = 180, 0.1

    def java(self, *args):
        """Returns the command that runs a class or a source file with Kafka's jars."""
        return java(*args, options=self.jvm_options, class_path=self.class_path)

    def write_properties(self, node):
        """Returns the path of the node's server.properties."""
        if node.config_file:
            return str(node.config_file)
        lines = [*self.defaults, 'listeners=PLAINTEXT://' + node.address, 'log.dirs=' + ','.join([node.data, *node.more_dirs]),
                 *node.settings]
        with open(os.path.join(node.root, 'server.properties'), 'w') as file:
            file.writelines('%s=%s\n' % pair for pair in dict(line.split('=', 1) for line in lines).items())
        return file.name

    def command(self, node):
        return self.java('kafka.Kafka', self.write_properties(node))

    def format_command(self, node):
        return self.java('kafka.tools.StorageTool', 'format', '--config', self.write_properties(node))

    def needs_format(self, node):
        return True

    def is_ready(self, node):
        return 'Kafka Server started' in node.out() + node.log()


THIS_BUILD, KAFKA = Barnabas(), Kafka()


def older_release(name=None, targets=('barnabasd',)):
    """Returns the software for a barnabasd program, or for a commit, which is built in build/upgrade. The default is $UPGRADE_FROM."""
    name = name or os.environ.get('UPGRADE_FROM') or '24054ce20'
    if os.path.isfile(name):
        return Barnabas(os.path.abspath(name))
    commit = subprocess.run(['git', 'rev-parse', '-q', '--verify', name + '^{commit}'], cwd=ROOT, stdout=subprocess.PIPE, text=True)
    if commit.returncode != 0:
        raise ValueError('%s is neither a program nor a commit of this repository; set UPGRADE_FROM to one' % name)
    source = ROOT / 'build/upgrade' / commit.stdout.strip()
    source.mkdir(parents=True, exist_ok=True)
    with open(source / 'lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run(['tar', '-x'], input=subprocess.check_output(['git', 'archive', source.name], cwd=ROOT), cwd=source, check=True)
        # Release 0.11.0 requires libbacktrace, which comes with Debian's GCC, but not with conda-forge's.
        gcc_folders = ';'.join(glob.glob('/usr/lib/gcc/*/*'))
        subprocess.run(['cmake', '--preset', 'release', '-DCMAKE_PREFIX_PATH=' + gcc_folders], cwd=source, check=True)
        subprocess.run(['cmake', '--build', 'build/release', '--target', *targets], cwd=source, check=True)
    return Barnabas(str(source / 'build/release/broker/barnabasd'))
