"""The recorded behaviour of this folder's commands; see tests/console/transcript.py."""

import re
import subprocess

import pytest

from tests.console.transcript import SCREENS
from tests.support.programs import BARNABAS


def read_commands(section):
    """Returns the name and the synopsis of each command and form in a section of the manual page."""
    manual = subprocess.check_output([BARNABAS, '--help=man'], text=True).replace('\\-', '-')
    entries = re.findall(r'(?m)^\.B (.*)', manual.partition(f'\n.SH {section}\n')[2].partition('\n.SH ')[0])
    words = r'[a-z-]+(?: [a-z][a-z-]+(?= |$))?' if section == 'COMMANDS' else r'[a-z-]+'
    return {' '.join(re.findall(rf'^{words}|(?<= )--[a-z-]+', entry)): entry for entry in entries}


def test_every_command_has_a_recording():
    paths = [path for path in SCREENS.parent.glob('**/recorded/*.txt') if not path.name.startswith('usage')]
    lines = [line.split()[1:] for path in paths for line in path.read_text().splitlines() if line.startswith('$ ')]
    commands = [*read_commands('COMMANDS'), *(':' + name for name in read_commands('INTERACTIVE COMMANDS'))]
    assert len(commands) > 100

    def find_command(words):
        """The form with an option wins over the plain command."""
        fitting = [
            name
            for name in commands
            if words[: len(name.partition(' --')[0].split())] == name.partition(' --')[0].split()
            and set(name.split()) <= set(words)
        ]
        return max(fitting, key=len, default=None)

    missing = set(commands) - set(map(find_command, lines))
    assert not missing, 'add these commands to a test_*_recorded.py'


def test_general_help(transcript):
    transcript.use_mock()
    transcript.run(
        '--help',
        'help options',
        'help completion',
        'completion bash',
        'completion zsh',
        'completion fish',
        'help nothing',
        'help topic create',
        '--help=man',
    )
    transcript.run(
        'topics',
        'topc list',
        'topic',
        'topic lst',
        'list topics',
        'topic list --nothing',
        'topic list --format xml',
        'topic list --timeout',
        'topic list --timeout x',
        'topic list --dry-run',
        'topic list -c nothing',
        'topic list --command-config missing',
        'topic list --names --deleted',
        'topic list --follow',
        '--theme pink',
        '--interval 0',
        '--format json',
        'search x',
        'cluster replay missing',
        '',
    )
    transcript.complete(
        '',
        'to',
        '-',
        '--theme ',
        'help ',
        'topic list --format ',
        'topic list -c ',
        'topic list --sort ',
        'topic consume orders --from ',
        'topic produce orders --partitioner ',
    )


@pytest.mark.parametrize('initials', ['a-b', 'c', 'd-p', 'q-s', 't-z'])
def test_usage(transcript, initials):
    """Records each command's help, its options in Tab completion, and its errors for too few or too many arguments."""
    transcript.use_mock()
    commands = {name: entry for name, entry in read_commands('COMMANDS').items() if re.match(f'[{initials}]', name)}
    for noun in dict.fromkeys(name.split()[0] for name in commands):
        transcript.run(noun + ' --help')
        transcript.complete(noun + ' ')
    described = set()

    def shorten(option):
        is_repeated = option[0] in described
        described.add(option[0])
        return f'  {option[1]} ...\n' if is_repeated else option[0]

    for name, entry in commands.items():
        done = transcript.execute([*name.split(), '--help'])
        done.stdout = re.sub(r'(?m)^ +(?:-\w, )?(--[\w-]+).*\n(?: {20,}.*\n)*', shorten, done.stdout)
        transcript.add(name + ' --help', done)
        transcript.complete(name + ' --')
        if re.search(r' [A-Z@]', re.sub(r'\[.*\]', '', entry)):
            transcript.run(name)
        if '...' not in entry:
            transcript.run(name + ' 1 2 3 4 5 6')


MOCK = '--mock', str(SCREENS / 'cluster.json')


def test_menus(transcript):
    """The golden screens show these views themselves."""
    views = (
        'overview',
        'brokers',
        'topics',
        'partitions',
        'groups',
        'quorum',
        'events',
        'reassignments',
        'clients',
        'configs',
        'log-dirs',
        'leaders',
        'changes',
        'transactions',
        'contexts',
    )
    details = (
        'topic describe orders --flow',
        'topic describe orders --config',
        'partition describe orders-0',
        'broker describe 2',
        'broker describe 2 --config',
        'group describe billing',
        'group describe billing --members',
        'cluster what-if --broker 1',
        'topic tail orders-0 -3',
    )
    transcript.show_screens(
        [step for view in (*views, *details) for step in (':' + view, 'a', 'Esc')], *MOCK, skipped={'Esc'}
    )


def test_prompt(transcript):
    steps = [
        ':topics',
        ':internal',
        ':sort partitions',
        ':sort colour',
        ':write topics.csv',
        ':open',
        ':theme light',
        ':theme pink',
        ':mouse off',
        ':refresh 5',
        ':refresh --pause',
        ':refresh --pause',
        ':at 20m',
        ':help topic',
        ':topic tail orders-0 -3',
        ':from 100',
        ':columns offset,key',
        ':open --schema',
        'Esc',
        ':search key=1',
        ':republish payments',
        'Esc',
        ':produce orders key=k paid',
        ':confirm castle',
        'Esc',
        ':topic consume orders --key 1 --limit 1',
        ':topic copy orders payments',
        ':cluster describe --events --from 1h --broker 3',
        ':group mute audit',
        ':group unmute audit',
        ':topic create new -p 2 -r 1 --config retention.ms=1d',
        'Esc',
        ':topic alter orders --partitions 9',
        'Esc',
        ':cluster balance-leaders --by traffic',
        'Esc',
        ':partitions',
        ':partition elect --to 2',
        'Esc',
        ':partition reassign orders-0 2,1,3 --throttle 1MB',
        ':partition reassign orders-0 2,1,3',
        'Esc',
        ':brokers',
        ':broker evacuate',
        'Esc',
        ':group reset audit latest',
        'y',
        'Esc',
        ':change undo last',
        'Esc',
        ':topic list --format json',
        ':topic creat x',
        ':topic create',
        ':cluster restart',
        ':cluster export',
        ':nothing',
        ':quit now',
    ]
    transcript.show_screens(steps, *MOCK, skipped={'Esc'})
