"""The console reads the files of every release's console.

An archive has one node's data directory, and a folder for each release whose console worked on it.
Source: write_archives.py.
"""

import tarfile

import pytest

from tests.stored.stored_node import ARCHIVES, StoredNode, unpack

pytestmark = pytest.mark.needs('kcat')
# Recordings are readable from 0.9.0 on. These builds also had neither `topic copy` nor `cluster init`.
FIRST_BUILDS = {'e036bfd', '048d64cc'}


def list_releases():
    for archive in sorted(ARCHIVES.glob('console-*')):
        with tarfile.open(archive) as tar:
            folders = {name.split('/')[0] for name in tar.getnames()}
        for release in sorted(folders - {'data'}):
            yield pytest.param(archive, release, id=release)


def check_change_journal(node, release):
    topic = 't-' + release
    change = min(node.home.glob('state/barnabas/plans/*.jsonl')).stem
    assert topic in next(line for line in node.run('change list', is_online=False).splitlines() if change in line)
    assert node.config(2, topic)['max.message.bytes'] == '22222'
    node.run(f'change undo {change} --confirm {topic}')
    assert node.config(2, topic)['max.message.bytes'] == '11111'


def check_recording(node):
    recording = min(node.home.glob('state/barnabas/history/*/*.tape'))
    assert 'source' in node.run(f'topic list --replay {recording}', is_online=False)


def check_copy(node, release):
    (state,) = node.home.glob('state/barnabas/copies/*.json')
    node.run(f'topic copy source copy-{release} --continue {state}')
    assert node.values('copy-' + release) == [str(number) for number in range(1, 41)]


def check_cluster_directory(node):
    """A renewal changes only the certificate, so that a node needs no restart and still works with the others."""
    host = node.home / 'prod/127.0.0.1'
    before = {name: (host / name).read_text() for name in ('broker.ini', 'ca.pem', 'node.pem')}
    node.run('cluster init --renew --out prod', is_online=False)
    assert [name for name, text in before.items() if (host / name).read_text() != text] == ['node.pem']


@pytest.mark.parametrize(('archive', 'release'), list(list_releases()))
def test_the_files_of_a_console_open(archive, release, tmp_path):
    unpack(archive, tmp_path)
    node = StoredNode(tmp_path).start()
    node.home = tmp_path / release
    check_change_journal(node, release)
    if release not in FIRST_BUILDS:
        check_recording(node)
    if release not in {*FIRST_BUILDS, '0.9.0'}:
        check_copy(node, release)
    if release not in {*FIRST_BUILDS, '0.9.0', '0.10.0'}:
        check_cluster_directory(node)
