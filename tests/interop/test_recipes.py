"""The recipes of common/docs/recipes.md. The commands come from the guide, and the settings from Docker Compose's reading of the files.

No image is pulled. Kafka Connect runs from its jars. Karapace and Kafbat UI are in no package registry, so their tests check that
the logins work with other clients, and that the guide grants the rights with which the two were tried by hand.
"""
import collections
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.integration.test_setup import Site
from tests.interop.connect_fixture import Worker, await_value
from tests.support import downloads, guide_steps
from tests.support.programs import BARNABAS, ROOT

pytestmark = [pytest.mark.interop, pytest.mark.needs('kcat')]
RECIPES = ROOT / 'conf/container/recipes'
PORTS = {'registry': 8081, 'connect': 8083, 'ui': 8080}


def compose_program():
    return downloads.conda_program('docker-compose', 'docker-compose=5.5.1')


def read_project(*files):
    options = [word for name in files for word in ('-f', RECIPES / name)]
    return json.loads(subprocess.check_output([compose_program(), *options, 'config', '--format', 'json'],
                                              env=dict(os.environ, BOOTSTRAP='host1:9092', PASSWORD='secret')))


class Recipe:
    """A section of the guide, and a node of `cluster init` with the topic "orders". `name` is that of the service and of its user."""

    def __init__(self, root, name, heading):
        self.site, self.name, self.heading = Site(root), name, heading
        self.site.environment['PATH'] = '%s:%s' % (Path(BARNABAS).absolute().parent, os.environ['PATH'])
        self.site.create(1, nodes=[1])
        self.site.console('topic', 'create', 'orders')
        shutil.copy(RECIPES / (name + '-secure.yaml'), root)

    def run_step(self, number, replacements=()):
        script = guide_steps.block('recipes.md', self.heading, number).replace('barnabas ', 'barnabas --timeout 60 ')
        for old, new in replacements:
            assert old in script, script
            script = script.replace(old, new)
        return self.site.run('bash', '-ec', script)

    def read_service(self, number):
        """Runs the step that starts the service, without starting it. Returns its definition.

        The files that Compose would put into the container are written to the site's directory, and all paths lead there.
        """
        text = self.run_step(number, [('docker compose', compose_program()), ('up -d', 'config --format json')])
        for mount in json.loads(text)['services'][self.name]['configs']:
            text = text.replace(mount['target'], str(self.site.root / Path(mount['target']).name))
        project = json.loads(text)
        service = project['services'][self.name]
        for mount in service['configs']:
            config = project['configs'][mount['source']]
            Path(mount['target']).write_text(config.get('content') or Path(config['file']).read_text())
        return service

    def denials(self):
        return re.findall(r'User:%s at \S+ was denied (.*)' % self.name, self.site.nodes[1].log())

    def acls(self):
        """Returns {resource: its allowed operations, sorted and joined by commas}."""
        operations = collections.defaultdict(list)
        for acl in json.loads(self.site.console('acl', 'list', self.name, '--format', 'json')):
            assert acl['permission'] == 'allow'
            operations['%s:%s%s' % (acl['resource_type'], acl['resource'], '*' * (acl['pattern'] == 'prefixed'))].append(acl['operation'])
        return {resource: ','.join(sorted(names)) for resource, names in operations.items()}


def make_worker(properties):
    """Returns a worker with a recipe's settings, but on a free port, and with the tests' connectors on its class path."""
    worker = Worker('')
    worker.properties = properties
    worker.settings = ['listeners=' + worker.api.url, 'rest.advertised.host.name=127.0.0.1', 'plugin.discovery=service_load']
    return worker


def test_the_files_agree():
    development = read_project(*(name + '.yaml' for name in PORTS))['services']
    assert {port['host_ip'] for service in development.values() for port in service['ports']} == {'127.0.0.1'}
    assert {path.name for path in RECIPES.glob('*.yaml')} == {name + suffix for name in PORTS for suffix in ('.yaml', '-secure.yaml')}
    guide = (guide_steps.DOCS / 'recipes.md').read_text()
    for name, port in PORTS.items():
        service = read_project(name + '.yaml')['services'][name]
        secure, = read_project(name + '-secure.yaml')['services'].values()
        for key in 'image', 'command', 'ports', 'volumes':
            assert service.get(key) == secure.get(key), key
        assert [(entry['published'], entry['target']) for entry in service['ports']] == [(str(port), port)]
        version = service['image'].split(':')[1].removeprefix('v')
        assert re.search(r'(?m)^\| .* %s\b.*127.0.0.1:%d.*`%s.yaml`' % (version, port, name), guide)
    assert development['connect']['image'] == 'apache/kafka:' + downloads.kafka_version()


def test_connect_for_development(cluster):
    properties = read_project('connect.yaml')['configs']['worker']['content']
    for node in cluster.brokers:
        properties = properties.replace('node-%d:9092' % node.node_id, node.address)
    worker = make_worker(properties).start()
    cluster.command('topic', 'create', 'orders', '1', '3')
    worker.api.create('table', 'shop.TableSource', topic='orders', rows='3')
    worker.api.create('archive', 'shop.ArchiveSink', topics='orders')
    await_value(lambda: worker.archived('archive'), [0, 1, 2])


def test_connect_on_a_secured_cluster(tmp_path):
    recipe = Recipe(tmp_path, 'connect', 'Kafka Connect')
    recipe.run_step(1)
    service = recipe.read_service(2)
    properties = Path(service['command'][1]).read_text()
    assert 'plugin.path=%s\n' % service['volumes'][0]['target'] in properties
    worker = make_worker(properties).start()
    recipe.run_step(3)
    (tmp_path / 'archive.properties').write_text('name=archive\nconnector.class=shop.ArchiveSink\ntopics=orders\n')
    recipe.run_step(4, [('http://127.0.0.1:8083', worker.api.url)])
    worker.api.create('table', 'shop.TableSource', topic='orders', rows='3')
    await_value(lambda: worker.archived('archive'), [0, 1, 2])

    # After a restart, the worker checks its topics, and both connectors continue at their offsets.
    worker.stop()
    worker.start()
    worker.api.call('PATCH', '/connectors/table/config', {'rows': '4'})
    await_value(lambda: worker.archived('archive'), [0, 1, 2, 3])

    worker.api.stop('archive')
    assert worker.api.offsets('archive') == [{'kafka_offset': 4}]
    worker.api.call('DELETE', '/connectors/archive/offsets')
    assert worker.api.offsets('archive') == []
    assert recipe.denials() == []

    # The check above can fail: the guide's rights end at the topic that it names.
    recipe.site.console('topic', 'create', 'payroll')
    worker.api.create('intruder', 'shop.TableSource', topic='payroll')
    await_value(lambda: any('Topic:payroll' in denial for denial in recipe.denials()), True)
    assert 'Topic:payroll' in recipe.site.console('cluster', 'describe', '--events', '--user', 'connect')


def test_the_login_and_the_rights_of_karapace(tmp_path):
    """kcat stands in for Karapace, which also uses librdkafka."""
    recipe = Recipe(tmp_path, 'registry', 'A schema registry')
    recipe.run_step(1)
    # Karapace 6.2.0 ran with these rights, and was denied nothing. Try it again before you change them or its version.
    assert recipe.acls() == {'Topic:_schemas': 'Create,Describe,Read,Write', 'Group:schema-registry': 'Read',
                             'Group:karapace-autogenerated-*': 'Read'}
    service = recipe.read_service(2)
    assert service['image'].endswith(':6.2.0')
    variables = {'bootstrap.servers': 'BOOTSTRAP_URI', 'security.protocol': 'SECURITY_PROTOCOL', 'ssl.ca.location': 'SSL_CAFILE',
                 'sasl.mechanism': 'SASL_MECHANISM', 'sasl.username': 'SASL_PLAIN_USERNAME', 'sasl.password': 'SASL_PLAIN_PASSWORD'}
    kcat = ['kcat', *('-X%s=%s' % (key, service['environment']['KARAPACE_' + name]) for key, name in variables.items())]
    recipe.site.console('topic', 'create', '_schemas')
    recipe.site.run(*kcat, '-P', '-t', '_schemas', data='schema\n')
    assert recipe.site.run(*kcat, '-G', 'karapace-autogenerated-1', '-o', 'beginning', '-c', '1', '_schemas') == 'schema\n'
    assert recipe.denials() == []


def test_the_login_and_the_rights_of_kafbat_ui(tmp_path, tools):
    """Kafka's tools stand in for the UI, which passes these variables to the same Java client."""
    recipe = Recipe(tmp_path, 'ui', 'A web UI')
    recipe.run_step(1)
    recipe.run_step(2)
    # Kafbat UI 1.5.0 ran with these rights, and was denied nothing. Try it again before you change them or its version.
    view = 'Describe,DescribeConfigs'
    assert recipe.acls() == {'Cluster:kafka-cluster': view, 'Topic:*': view, 'Group:*': view, 'TransactionalId:*': 'Describe',
                             'Topic:orders': 'Read'}
    service = recipe.read_service(3)
    assert service['image'].endswith(':v1.5.0')
    prefix, properties = 'KAFKA_CLUSTERS_0_PROPERTIES_', tmp_path / 'java.properties'
    properties.write_text(''.join('%s=%s\n' % (name.removeprefix(prefix).lower().replace('_', '.'), value)
                                  for name, value in service['environment'].items() if name.startswith(prefix)))
    options = '--bootstrap-server', service['environment']['KAFKA_CLUSTERS_0_BOOTSTRAPSERVERS'], '--command-config', str(properties)
    tools('Topic: orders', 'TopicCommand', *options, '--describe')
    tools('LeaderId: +1', 'MetadataQuorumCommand', *options, 'describe', '--status')
    assert recipe.denials() == []
