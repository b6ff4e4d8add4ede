"""Parses every console command that a message, a script or a document advises with the console's own parser.

A command is what follows the word "barnabas", or stands in backquotes and starts with a noun. Its noun, its verb and
the names of its options must stand in the source: one that is assembled from pieces fails the test.
"""

import functools
import re
import subprocess
from dataclasses import dataclass

import pytest

from tests.console.command_rows import noun_rows
from tests.support.programs import CONSOLE_DRIVER, ROOT

NOUNS = frozenset(re.findall(r'\{"([a-z-]+)", "', noun_rows()))
C_TOKEN = re.compile(
    r"""/\*.*?\*/ | //[^\n]* | '(?:\\.|[^'\\])*'  # Comments and characters may contain quotes.
    | ((?: "(?:\\.|[^"\\\n])*" (?:\s|\\\n)* (?:[A-Z][A-Za-z0-9_]*\s*(?="))* )+)  # Literals, with macros between them.
    """,
    re.DOTALL | re.VERBOSE,
)
MENTION = re.compile(
    r"""(?: (?P<quote>[`"'(]) | (?P<lead>:\ |^\ *|&&\ |\$\ ) | (?<![\w@.-]) ) barnabas\ (?!barnabas)
    | (?P<bare>(?<![^\s(|*])`):?  # An opening backquote, and the colon of the console's prompt.
    """,
    re.MULTILINE | re.VERBOSE,
)
PLACEHOLDER = '\N{HORIZONTAL ELLIPSIS}'
# These strings advise nothing, or take the whole name from the table of commands.
NOT_ADVICE = {
    'broker/log/format/checked_file.c': ['barnabas copy, crc '],
    'console/core/recording/file_format.h': ['barnabas tape13\\n'],
    'console/features/bundle/bundle_parts.c': ['barnabas --format %s %s'],
    'common/base/credentials_summary.h': ['barnabas '],
    'console/core/app/action_steps.c': [': barnabas '],
    'console/core/app/help_text.c': [
        'Usage: barnabas %s',
        '   or: barnabas %s %s\\n',
        '\\nExample:\\n  barnabas %.*s %s\\n',
        'Usage: barnabas %s VERB [ARGUMENTS] [OPTIONS]\\n\\n',
        '\\nFor options and an example, see barnabas %s VERB --help.\\n',
    ],
    'console/core/app/options.c': ['--%s does not apply to %s; see barnabas %s --help'],
    'console/base/advice.c': ['barnabas ', ': barnabas ', '`barnabas '],
    'console/main.c': ['barnabas %s\\n'],
    'console/core/snapshot/groups/group_diagnosis.c': ['barnabas '],
    'console/core/ui/command_line.c': ['barnabas ', 'run this command in a shell: barnabas %s'],
    'console/core/ui/menu.c': ['the command would be too long; run barnabas %s in a shell'],
    'console/features/clients/feature.c': ['barnabas '],
    'console/core/ui/status_bars.c': ['barnabas %s'],
}
# These states and formats in the documents only look like commands.
NOT_COMMANDS = {'topic missing', 'partition unavailable', 'topic partition offset', 'copy, crc XXXXXXXX'}


@dataclass(frozen=True)
class Command:
    words: tuple
    is_whole: bool  # The text gives all of its arguments.


def read_c_strings(source):
    """Yields each string. Adjacent literals are joined, and a macro between them becomes a conversion."""
    for token in C_TOKEN.finditer(source):
        if token[1]:
            parts = re.findall(r'"((?:\\.|[^"\\])*)"|(\w+)', token[1])
            yield ''.join('d' if macro.startswith('PRI') else '%s' if macro else text for text, macro in parts)


def replace_c_syntax(string):
    string = (
        string.replace('\\n', '\n').replace('\\"', '"').replace('$(date +%%s000)', '1').replace('$(date +%s000)', '1')
    )
    return re.sub(r'%[-0-9.*]*(?:ll|l|z)?[a-z]', PLACEHOLDER, string)


def split_words(line):
    """Returns the words of the first command in a line of shell or of prose."""
    words = []
    for word in re.findall(r"""(?:'[^']*'|"[^"]*"|[^\s'";])+|[;'"]""", line):
        if word in {';', "'", '"', '|', '&&', '||'} or word.startswith(('#', '<', '>', '2>')):
            break
        words.append(re.sub("""['"]""", '', word))
    return words


def find_commands(text):
    for match in MENTION.finditer(text):
        opening = match['quote'] or match['bare']
        end = {'(': r'\)', None: r'[`\n]|,\s' if match['lead'] == ': ' else r'[`\n]'}.get(opening, opening)
        line = re.split(end, text[match.end() :], maxsplit=1)[0]
        is_delimited = bool(opening) or match['lead'] is not None
        words = split_words(line if is_delimited else re.split(r'[,.]\s|\.$|\)', line)[0])
        first, second = (*words, '', '')[:2]
        if match['bare']:
            is_command = (first in NOUNS and second[:1].isalpha()) or (first == PLACEHOLDER and second.isalpha())
        else:
            is_command = (
                first in NOUNS
                or first.startswith(PLACEHOLDER)
                or match.end() == len(text)
                or (is_delimited and re.match('-*[a-z]', first))
            )
        if is_command and line not in NOT_COMMANDS:
            if not is_delimited:  # Prose may follow.
                words = words[:2] + [word for word in words[2:3] if word.startswith('--')]
            yield Command(tuple(words), is_whole=is_delimited and match.end() + len(line) < len(text))


@functools.cache
def parse(*words):
    return subprocess.run(
        [CONSOLE_DRIVER, '--parse-only', *words], capture_output=True, text=True, timeout=60, check=False
    ).stderr.strip()


def find_fault(command):
    words = list(command.words)
    names = [
        word.partition('=')[0]
        for i, word in enumerate(words)
        if word.startswith('-') or (i < 2 and not words[0].startswith('-'))
    ]
    if not words or any(PLACEHOLDER in name.rstrip(PLACEHOLDER) or name.strip('-') == PLACEHOLDER for name in names):
        return 'its name or an option is assembled from pieces'
    words = [word.rstrip(PLACEHOLDER) or word for word in words]
    error = parse('--help', *words)
    # The text may omit an option's value, or have a placeholder for it.
    while option := re.search(r'(--[a-z-]+) (needs a value|.*: expected)', error):
        if option[1] not in words:
            break
        at = words.index(option[1])
        if option[2] != 'needs a value' and not re.search(f'[A-Z${PLACEHOLDER}]', words[at + 1]):
            break
        del words[at : at + 2]
        error = parse('--help', *words)
    has_arguments = any(not word.startswith('-') for word in words[2:])
    if not error and command.is_whole and has_arguments and PLACEHOLDER not in ''.join(command.words):
        error = parse(*words)
        return error if 'usage: ' in error else ''
    return error


def find_faults(text):
    return [f'{" ".join(command.words)}: {fault}' for command in find_commands(text) if (fault := find_fault(command))]


def list_files(*patterns):
    return sorted(
        path
        for folder in ('broker', 'common', 'conf', 'console')
        for pattern in patterns
        for path in (ROOT / folder).rglob(pattern)
    )


def test_messages():
    faults, skipped = [], {}
    for path in list_files('*.c', '*.h'):
        name = str(path.relative_to(ROOT))
        for string in read_c_strings(path.read_text()):
            if string in NOT_ADVICE.get(name, ()):
                skipped.setdefault(name, set()).add(string)
            else:
                faults += [f'{name}: {fault}' for fault in find_faults(replace_c_syntax(string))]
    assert not faults, '\n'.join(faults)
    assert skipped == {name: set(strings) for name, strings in NOT_ADVICE.items()}


def test_scripts_and_documents():
    paths = {
        ROOT / 'README.md',
        ROOT / '.github/EXTENDING.md',
        ROOT / 'tests/mutants/what-destroys-data.md',
        *list_files('*.md'),
        *(path for path in (ROOT / 'conf').rglob('*') if path.is_file() and path.suffix != '.c'),
    }
    faults = [
        f'{path.relative_to(ROOT)}: {fault}'
        for path in sorted(paths)
        for fault in find_faults(re.sub(r' *\\\n *', ' ', path.read_text(errors='replace')))
    ]
    assert not faults, '\n'.join(faults)


@pytest.mark.parametrize(
    ('source', 'fault'),
    [
        ('"run `barnabas change resume %s`"', 'unknown command'),
        ('"use `cluster "\n "upgrade-feature`"', 'unknown command'),
        ('"see: barnabas topics-list"', 'unknown command'),
        ('"then use barnabas topic grow to fix it"', 'unknown command'),
        ('"run `barnabas topic list --%s`"', 'assembled'),
        ('"run `barnabas cluster %s-feature %s=%d`"', 'assembled'),
        ('"run `cluster alter --%s-feature`"', 'assembled'),
        ('"run `barnabas cluster " VERB "`"', 'assembled'),
        ('"see `%s list`"', 'assembled'),
        ('"run: barnabas %s"', 'assembled'),
        ('"run: barnabas ", "topic grow"', 'assembled'),
        ('"run `barnabas topic delete %s --at %s`"', 'does not apply'),
        ('"run `barnabas broker drain 1 2`"', 'usage: '),
    ],
)
def test_a_wrong_command_is_found(source, fault):
    (found,) = (found for string in read_c_strings(source) for found in find_faults(replace_c_syntax(string)))
    assert fault in found
