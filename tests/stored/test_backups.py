"""The backup of every release restores into a new cluster, when only the object store is left.

Source: write_archives.py has the values.
"""

import json
import shutil
import tarfile

import pytest

from tests.stored.stored_node import ARCHIVES, StoredNode, numbered, unpack
from tests.support.cluster import wait_for

pytestmark = pytest.mark.needs('kcat')


def has_backup(archive):
    with tarfile.open(archive) as tar:
        return 'backup' in json.load(tar.extractfile('contents.json'))


@pytest.mark.parametrize(
    'archive',
    sorted(filter(has_backup, ARCHIVES.glob('broker-*-clean.*'))),
    ids=lambda path: path.name.removesuffix('.tar.xz'),
)
def test_a_backup_restores(archive, tmp_path):
    unpack(archive, tmp_path)
    shutil.rmtree(tmp_path / 'data')
    node = StoredNode(tmp_path, prefix='new/').start()
    has_rows = '0.10.0' not in archive.name  # That release backed up neither policies nor blocks.
    policies = '--policies' if has_rows else ''
    output = node.run(
        f'backup restore backed --source old/ --acls {policies} --confirm cluster remote.backup.target.ms=-1'
    )
    assert node.values('backed') == numbered('backed', 12)
    assert wait_for("the group's offsets", lambda: node.committed('archive')) == [5]
    assert 'User:reader' in node.run('acl list --format json')
    if has_rows:
        assert 'team-' in node.run('policy list --sample 0')
    else:
        assert 'may skip input' in ' '.join(output.split())
