"""The node that writes and opens the archives. No setting lets its data expire, so an archive does not age."""

import json
import os
import shlex
import subprocess
import tarfile
from pathlib import Path

from tests.support.cluster import Broker, free_ports
from tests.support.programs import BARNABAS

ARCHIVES = Path(__file__).with_name('archives')
CENTURY_MS = 100 * 365 * 86400000
PASSWORD = 'example'
SETTINGS = (
    'log.retention.ms=-1',
    'offsets.retention.minutes=52560000',
    f'deleted.topic.retention.ms={CENTURY_MS}',
    'offsets.topic.num.partitions=1',
    'transaction.state.log.num.partitions=1',
    'inter.broker.listener.name=PLAINTEXT',
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms=SCRAM-SHA-256',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
)
STORE_SETTINGS = (
    'remote.log.storage.system.enable=true',
    'remote.backup.target.min.ms=1000',
    'rlmm.config.remote.log.metadata.topic.num.partitions=1',
    'rlmm.config.remote.log.metadata.topic.replication.factor=1',
    'rlmm.config.remote.log.metadata.topic.min.isr=1',
)


def unpack(archive, folder):
    with tarfile.open(archive) as tar:
        tar.extractall(folder, filter='data')


def numbered(name, *bounds):
    return [f'{name}-{number}' for number in range(*bounds)]


class StoredNode(Broker):
    """Runs on `folder`/data. With a key prefix, its object store is `folder`/store."""

    def __init__(self, folder, *settings, prefix=None, own_clock=False):
        super().__init__(*SETTINGS, *settings, own_clock=own_clock, data_dir=str(folder / 'data'))
        self.home = Path(self.root)  # The console's working directory, and that of its own files.
        self.sasl_address = f'127.0.0.1:{free_ports(1)[0]}'
        listeners = f'PLAINTEXT://{self.address},SASL_PLAINTEXT://{self.sasl_address}'
        self.settings += [
            f'listeners={listeners},CONTROLLER://{self.controller_address}',
            f'advertised.listeners={listeners}',
            f'controller.quorum.voters=1@{self.controller_address}',
        ]
        if prefix:
            self.settings += [
                *STORE_SETTINGS,
                f'rsm.config.storage.root={folder}/store',
                f'rsm.config.key.prefix={prefix}',
            ]

    def console_environment(self):
        return dict(os.environ, XDG_STATE_HOME=str(self.home / 'state'), XDG_CONFIG_HOME=str(self.home / 'config'))

    def console_command(self, line, is_online=True):
        connection = ['-b', self.address, '--timeout', '60'] if is_online else []
        return self.on_host([BARNABAS, *connection, *shlex.split(line)])

    def run(self, line, is_online=True, data=''):
        """Returns the output of a console command, which must succeed."""
        done = subprocess.run(
            self.console_command(line, is_online),
            input=data,
            capture_output=True,
            text=True,
            timeout=120,
            cwd=self.home,
            env=self.console_environment(),
            check=False,
        )
        assert done.returncode == 0, f'barnabas {line}: status {done.returncode}\n{done.stdout}{done.stderr}'
        return done.stdout

    def rows(self, line):
        return json.loads(self.run(line + ' --format json'))

    def values(self, topic, *options):
        """Returns the committed values that a real client reads, without tombstones."""
        return self.kcat('-C', '-t', topic, '-e', '-q', '-Xcheck.crcs=true', *options).decode().split()

    def values_as(self, user, topic):
        login = (
            'security.protocol=SASL_PLAINTEXT',
            'sasl.mechanism=SCRAM-SHA-256',
            f'sasl.username={user}',
            f'sasl.password={PASSWORD}',
        )
        return self.values(topic, '-b', self.sasl_address, *('-X' + setting for setting in login))

    def committed(self, group):
        """Returns the group's offsets, or [] while its coordinator is loading."""
        with self.connect() as conn:
            conn.find_coordinator(group)
            response = conn.call('OffsetFetch', 5, GroupId=group, Topics=None)
        return [partition['CommittedOffset'] for topic in response['Topics'] for partition in topic['Partitions']]

    def config(self, resource_type, name):
        """Returns the values of a resource's settings. The type is 2 for a topic, and 4 for a broker."""
        with self.connect() as conn:
            resource = {'ResourceType': resource_type, 'ResourceName': name, 'ConfigurationKeys': None}
            result = conn.call('DescribeConfigs', 4, Resources=[resource])['Results'][0]
        return {config['Name']: config['Value'] for config in result['Configs']}
