"""Reads the numbered steps of a page in common/docs, so that tests run the commands that operators read."""
import re
import shlex
import textwrap
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / 'common/docs'


def section(page, heading):
    return (DOCS / page).read_text().split('\n## %s\n' % heading)[1].split('\n## ')[0]


def block(page, heading, number):
    """Returns the code block of a step."""
    step = re.split(r'(?m)^\d+\. ', section(page, heading))[number]
    return textwrap.dedent(re.search(r'(?s)```\w+\n(.*?) *```', step)[1])


def commands(page, heading, number, replacements):
    """Returns the commands of a step as lists of words, without sudo."""
    text = re.sub(r'sudo (-u \w+ )?|\\\n', '', block(page, heading, number))
    for old, new in replacements.items():
        text = text.replace(old, new)
    return [shlex.split(line) for line in text.splitlines()]
