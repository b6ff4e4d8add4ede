"""The console reads what release 0.13.0 has written.

release_0.13.0/cluster.tape is its recording of three nodes with backups, a mirror topic, connectors and an open
transaction. changes.jsonl has one file of its change journal after another, each for another kind of change.
"""

import json
import re
from pathlib import Path

RELEASE = Path(__file__).with_name('release_0.13.0')
VIEWS = (
    'cluster describe', 'cluster describe --events', 'cluster describe --links', 'cluster describe --leaders',
    'broker list', 'broker list --dirs', 'topic list', 'topic describe orders --flow', 'partition list',
    'group list', 'group describe shipping', 'group describe app --tasks', 'client list', 'transaction list',
    'user list', 'connector list',
    'connector describe broken', 'backup describe', 'mirror list', 'healing describe', 'set-aside list',
    'quorum describe',
)  # fmt: skip


def test_old_change_journal(transcript):
    for entry in re.split(r'(?m)^(?=\{"plan":)', (RELEASE / 'changes.jsonl').read_text())[1:]:
        header = json.loads(entry.partition('\n')[0])
        transcript.write(f'.local/state/barnabas/plans/{header["plan"]}.jsonl', entry)
        transcript.run('change describe ' + header['plan'])
    transcript.run('change list --format json')


def test_old_recording(transcript):
    transcript.masks.clear()
    (transcript.folder / 'tape').symlink_to(RELEASE / 'cluster.tape')
    for view in VIEWS:
        transcript.run(f'{view} --replay tape', f'{view} --replay tape --format json')


def test_old_recording_on_screen(transcript):
    """The mock cannot show these screens, because it has only Kafka's APIs."""
    steps = [step for view in VIEWS for step in (':' + view, 'a', 'Esc')]
    last = ' '.join(']' * 29)  # The recording has 30 snapshots.
    options = 'cluster', 'replay', str(RELEASE / 'cluster.tape')
    transcript.show_screens([last, *steps], *options, skipped={last, 'Esc'})
    transcript.lines = [re.sub(r'.*PLAYBACK .*', 'PLAYBACK', line) for line in transcript.lines]  # It has an age.
