"""Uses each feature of the console that depends on common/base/platform.h. This file must also run on macOS.

On macOS, set BARNABAS_CLUSTER=HOST:PORT. On Linux, macos_imitation.c makes the console take its fallbacks.
"""
import contextlib
import json
import os
import shlex
import shutil
import subprocess
import sys
import tarfile
import uuid

import pytest

from tests.support.cluster import Broker
from tests.support.programs import BARNABAS, MACOS_IMITATION
from tests.support.schema_registry_fixture import Registry, reference
from tests.support.tmux_driver import Terminal

pytestmark = pytest.mark.slow


@pytest.fixture(scope='module')
def bootstrap():
    return os.environ.get('BARNABAS_CLUSTER') or Broker().start().address


@pytest.fixture
def program(tmp_path):
    if sys.platform != 'linux':
        return [BARNABAS]
    protoc = tmp_path / 'protoc'  # The console passes no environment to it.
    protoc.write_text(f'#!/bin/sh\nLD_PRELOAD={MACOS_IMITATION} exec {shutil.which("protoc")} "$@"\n')
    protoc.chmod(0o755)
    return ['env', 'LD_PRELOAD=' + MACOS_IMITATION, f'PATH={tmp_path}:{os.environ["PATH"]}', 'no_proxy=*',
            'ASAN_OPTIONS=verify_asan_link_order=0', BARNABAS]


@pytest.fixture
def console(program, bootstrap):
    def run(*arguments, data=''):
        done = subprocess.run([*program, '-b', bootstrap, '--timeout', '30', *arguments], input=data, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
        return done
    return run


@pytest.fixture
def topic(console):
    name = 'platform-' + uuid.uuid4().hex[:8]
    console('topic', 'create', name, '1', '1')
    return name


def test_cluster_init(program, tmp_path):
    subprocess.run([*program, 'cluster', 'init', 'host1', 'host2', 'host3', '--out', tmp_path / 'prod'], check=True)
    assert all(any((tmp_path / 'prod').rglob(f'host{number}*')) for number in (1, 2, 3))


def test_jq_with_records_that_exceed_the_socket_buffers(console, topic):
    value = json.dumps({'text': 'voilà' * 80000})
    console('topic', 'produce', topic, data=(value + '\n') * 4)
    assert console('topic', 'consume', topic, '--from', '0', '--jq', '.value.text').stdout.count('voilà') == 4 * 80000


def test_protoc_reads_schemas_from_descriptors(console, topic, cleanup):
    registry = cleanup.enter_context(contextlib.closing(Registry()))
    city = registry.add('city', 'syntax = "proto3"; message City { string name = 1; }', 'PROTOBUF')
    registry.add(topic + '-value', 'syntax = "proto3"; import "city.proto"; import "google/protobuf/timestamp.proto"; '
                 'message Trip { City to = 1; google.protobuf.Timestamp at = 2; }', 'PROTOBUF', [reference('city.proto', city)])
    value = '{"to":{"name":"Oslo"},"at":"1814-05-17T12:00:00.000Z"}'
    console('topic', 'produce', topic, '--schema-registry', registry.url, '--value-schema', 'latest', value)
    assert value in console('topic', 'consume', topic, '--from', '0', '--schema-registry', registry.url).stdout


def test_the_children_of_a_bundle_reach_the_cluster(console, topic, tmp_path):
    console('cluster', 'bundle', tmp_path / 'bundle.tar.gz')
    with tarfile.open(tmp_path / 'bundle.tar.gz') as bundle:
        assert any(topic.encode() in bundle.extractfile(member).read() for member in bundle)


def test_the_editor_gets_the_terminal(program, bootstrap, console, topic, tmp_path):
    console('topic', 'produce', topic, 'first')
    editor = tmp_path / 'editor'
    editor.write_text('echo editing; read value; printf "{}\\n---\\n%s-edited\\n" "$value" >"$1"')
    terminal = Terminal(shlex.join([f'VISUAL=sh {editor}', *program, '-b', bootstrap]))
    terminal.await_data()
    terminal.keys('3')
    terminal.expect(topic)
    terminal.keys(':topic consume ' + topic, 'Enter')
    terminal.expect('first')
    terminal.keys('p')
    terminal.expect('editing')
    terminal.keys('second', 'Enter')
    terminal.expect('second-edited')


@pytest.mark.root
@pytest.mark.needs('unshare', 'kcat')
def test_jq_without_devices(broker):
    broker.kcat('-P', '-t', 'orders', data=b'{"total": 42}\n')
    done = subprocess.run(['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs none /dev && exec "$@"', 'sh', BARNABAS, '-b', broker.address,
                           'topic', 'consume', 'orders', '--from', '0', '--jq', '.value.total * 1001'], capture_output=True, text=True)
    assert done.returncode == 0 and '42042' in done.stdout, done.stderr
