"""The data directories and the tiered objects of every release open whole.

Source: each archive's contents.json lists what its release could store, and write_archives.py has the values.
"""

import json
import re
import time

import pytest

from tests.stored.stored_node import ARCHIVES, StoredNode, numbered, unpack
from tests.support.cluster import wait_for

pytestmark = pytest.mark.needs('kcat')


def check_records(node):
    assert node.values('plain') == numbered('plain', 2, 12)
    assert node.config(2, 'plain')['max.message.bytes'] == '123456'


def check_journal(node):
    assert node.values('recent') == numbered('recent', 3)


def check_compacted(node):
    assert node.values('compact')[-3:] == ['compact-10', 'compact-11', 'compact-13']


def check_transactions(node):
    assert node.values('txn') == numbered('committed', 2)


def check_offsets(node):
    assert wait_for("the group's offsets", lambda: node.committed('billing')) == [7]


def check_defaults(node):
    assert float(node.config(4, '1')['log.cleaner.io.max.bytes.per.second']) == 7654321


def check_acls(node):
    assert 'User:reader' in node.run('acl list --format json')


def check_users(node):
    assert node.values_as('reader', 'plain') == numbered('plain', 2, 12)


def check_tiered(node):
    assert node.values('tiered') == numbered('tiered', 12)


def check_held(node):
    node.run('topic undelete held')
    assert node.values('held') == numbered('held', 3)


def check_policy(node):
    assert 'team-' in node.run('policy list --sample 0')


def check_block(node):
    assert 'User:blocked' in node.run('user list --blocked --format json')


def check_note(node):
    assert 'remembered' in node.run('note list')


def check_mute(node):
    assert [row['object_name'] for row in node.rows('note list') if row['kind'] == 'mute'] == ['billing']


def check_shared_change(node):
    """This console has no journal, so the plan comes from the cluster."""
    (change,) = (row['id'] for row in node.rows('change list') if row['action'] == 'Alter configs of topic altered')
    node.run(f'change undo {change} --confirm altered')
    assert node.config(2, 'altered')['max.message.bytes'] == '11111'


def check_past(node):
    check_offsets(node)
    topic = node.rows('topic describe --flow plain')['past']
    assert topic['total_records'] == 12
    assert [(writer['client_id'], writer['records']) for writer in topic['writers']] == [('tests', 12)]
    assert re.search(r'peak lag (>=)?10 ', node.run('group describe recovered'))


def check_backup(node):
    node.run('backup restore backed --as copy remote.backup.target.ms=-1')
    assert node.values('copy') == numbered('backed', 12)


CHECKS = {
    'records': check_records,
    'journal': check_journal,
    'compacted': check_compacted,
    'transactions': check_transactions,
    'offsets': check_offsets,
    'defaults': check_defaults,
    'acls': check_acls,
    'users': check_users,
    'tiered': check_tiered,
    'held': check_held,
    'policy': check_policy,
    'block': check_block,
    'note': check_note,
    'mute': check_mute,
    'shared change': check_shared_change,
    'backup': check_backup,
    'past': check_past,
}
EXPIRING = {'note', 'mute', 'shared change', 'past'}  # No setting keeps these for more than 90 days.


def start_soon_after_writing(archive, folder):
    """The clocks of the node and of its console show 50 minutes after the archive was written."""
    unpack(archive, folder)
    node = StoredNode(folder, prefix='old/', own_clock=True)
    node.clock.set_offset((folder / 'contents.json').stat().st_mtime + 3000 - time.time())
    return node.start()


@pytest.mark.parametrize(
    'archive', sorted(ARCHIVES.glob('broker-*')), ids=lambda path: path.name.removesuffix('.tar.xz')
)
def test_a_directory_opens_whole(archive, tmp_path):
    unpack(archive, tmp_path)
    contents = json.loads((tmp_path / 'contents.json').read_text())
    node = StoredNode(tmp_path, prefix='old/' if 'tiered' in contents else None).start()
    assert 'is malformed' not in node.log()
    node.kill9()  # The second start reads what the first has converted.
    node.start()
    for name in sorted({'journal', *contents} - EXPIRING):
        CHECKS[name](node)
    if expiring := EXPIRING.intersection(contents):
        node = start_soon_after_writing(archive, tmp_path / 'soon')
        for name in sorted(expiring):
            CHECKS[name](node)
