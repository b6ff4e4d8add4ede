"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import json
import re
import subprocess
from pathlib import Path

from tests.support.programs import BARNABASD, CONSOLE_DRIVER

HOSTILE = '=1+1, "two"\x1b[2J\nlines'


def use_masks(transcript):
    transcript.environment['SUDO_USER'] = 'ana'
    transcript.masks += [
        (r'\b(?=\d*[a-f]|\d{10}\b)[0-9a-f]{10}\b', '<note>'),
        (r'RunId=\d+', 'RunId=#'),
        (r'Version=\d+', 'Version=#'),
        (r'expires \d{4}-\d\d-\d\d', 'expires <date>'),
    ]


def change_machine(transcript, login):
    transcript.environment |= {'SUDO_USER': login, 'XDG_STATE_HOME': str(transcript.folder / login)}


def list_notes(transcript):
    return json.loads(transcript.attempt('note list --format json').stdout)


def is_muted(transcript, noun, name):
    rows = json.loads(transcript.attempt(f'{noun} list --format json').stdout)
    return next(row['muted'] for row in rows if row[noun] == name)


def test_notes_on_kafka(transcript):
    use_masks(transcript)
    transcript.use_mock()
    transcript.run('note add cluster hello', 'note list', 'note delete 1', 'topic mute orders', 'topic mute nothing')
    assert is_muted(transcript, 'topic', 'orders')
    transcript.run('topic unmute orders --format json')
    assert not is_muted(transcript, 'topic', 'orders')


def test_notes_and_mutes(transcript):
    use_masks(transcript)
    transcript.use_node_with_login()
    transcript.prepare('topic create orders 1 1')
    transcript.wait_until('group reset billing earliest orders', 'billing')
    transcript.take_changes()
    transcript.run(
        'group mute billing',
        'topic mute orders --format json',
        'note add group=billing the fix ships at 09:00',
        'note add broker=1 "a new disk arrives on Monday" --format json',
        'note add cluster quiet night',
        'note add topic=nothing text',
        'note add billing text',
        'note add cluster " "',
        f'note add cluster {"x" * 281}',
    )
    transcript.prepare(f"note add topic=orders '{HOSTILE}'")
    assert list_notes(transcript)[0]['text'] == HOSTILE

    change_machine(transcript, 'ben')
    transcript.show('note list')
    transcript.run('note list group=billing', 'group mute billing', 'group unmute billing --read-only')
    for line, expected in {
        'group describe billing': 'muted by ana@127.0.0.1 as User:ann at <time>\nnote by ana@',
        'topic describe orders': ': =1+1, "two"?[2J?lines\n',
        'broker describe 1': ': a new disk arrives on Monday\n',
        'cluster describe': ': quiet night\n',
    }.items():
        assert expected in transcript.mask(transcript.attempt(line).stdout), line
    assert is_muted(transcript, 'group', 'billing')
    transcript.run('group unmute billing', 'topic unmute orders', 'note delete ' + list_notes(transcript)[0]['id'])
    transcript.run('note delete 0123', 'group mute billing --read-only')
    assert is_muted(transcript, 'group', 'billing')
    change_machine(transcript, 'ana')
    assert not is_muted(transcript, 'group', 'billing')

    logs = list(Path(transcript.cluster.broker(1).root).rglob('__cluster_metadata-0/*.log'))
    dump = subprocess.check_output([BARNABASD, 'dump-log', '--cluster-metadata-decoder', *logs], text=True)
    assert f'"resourceName":"-1100","name":"{list_notes(transcript)[0]["id"]}"' in dump


def test_a_note_beside_its_problem(transcript):
    use_masks(transcript)
    transcript.use_mock(shared_entries=True, lagging=[{'broker': 3, 'records': 5000, 'out_of_sync': True}])
    transcript.prepare('note add broker=3 its disk is being replaced', 'note add broker=2 unrelated')
    for output in transcript.attempt('cluster check').stdout, *transcript.capture([['keys 1']]):
        assert re.search(r'broker 3(.*\n){1,5}. +note by ana@127.0.0.1 at .*: its disk is being', output), output
        assert 'unrelated' not in output


def test_a_redacted_recording_has_no_notes(transcript):
    use_masks(transcript)
    transcript.use_mock(shared_entries=True)
    transcript.prepare('note add group=billing confidential')
    transcript.write('script', 'keys 5\n')
    for options, is_shown in ([], True), (['--redact'], False):
        transcript.environment['XDG_STATE_HOME'] = str(transcript.folder / str(is_shown))
        assert transcript.execute(['--script', 'script', *options], program=CONSOLE_DRIVER).returncode == 0
        (note,) = json.loads(transcript.execute(['note', 'list', '--replay', 'last', '--format', 'json']).stdout)
        assert [note['text'] == 'confidential', note['login'] == 'ana', note['object_name'] == 'billing'] == [
            is_shown
        ] * 3


def test_a_viewer_mutes_only_for_itself(transcript):
    use_masks(transcript)
    transcript.use_node_with_login(
        'listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule '
        'required username="ann" password="secret" user_ann="secret" user_vera="secret";'
    )
    transcript.prepare('topic create orders 1 1', 'topic create private 1 1', 'acl create vera describe topic:orders')
    transcript.prepare('topic mute private', 'note add topic=orders for everybody')
    transcript.configure({'sasl.jaas.config': transcript.settings['sasl.jaas.config'].replace('ann', 'vera')})
    transcript.run('topic mute orders', 'note add topic=orders mine', 'note list')
    transcript.run('note delete ' + list_notes(transcript)[0]['id'])
    assert is_muted(transcript, 'topic', 'orders')


def test_notes_on_screen(transcript):
    use_masks(transcript)
    transcript.use_nodes(1)
    transcript.prepare('topic create orders 1 1', 'note add cluster quiet night')
    for group in 'billing', 'fraud':
        transcript.wait_until(f'group reset {group} earliest orders', group)
    screens = transcript.capture(
        [
            ['keys 1'],
            ['keys 5', 'type /billing', 'keys Enter #', "type it's fixed at  09:00", 'keys Enter'],
            ['keys Enter'],
            ['keys Esc Esc Ctrl+A a', 'type mute its', 'keys Enter'],
            ['type :notes', 'keys Enter'],
        ]
    )
    assert re.search(r'note +ana@127.0.0.1: quiet night', screens.pop(0))
    assert 'added note' in screens[0]
    assert ": it's fixed at  09:00" in screens[1]
    assert '2 groups are muted for all operators' in screens[2]
    assert [entry['kind'] for entry in list_notes(transcript)] == ['mute', 'mute', 'note', 'note']
    assert 'quiet night' in screens[3]
    transcript.take_changes()
