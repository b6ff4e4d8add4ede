"""Checks that the pages and headings exist which messages, alerts, units, comments and tests name.

A name is looked up beside the file, in the folders above it, and in the manual. A link in Markdown's syntax is part of
a generated page, and so must lead to the manual.
"""

import os
import re

from checks_markdown import MANUAL, anchors, headings
from source_tree import Finding, line_of

INSTALL_RULES = 'conf/CMakeLists.txt'
# These files name pages that tests create, or that are not ours.
UNCHECKED = {
    'tests/lint/exceptions.txt',
    'tests/lint/self_test.py',
    'tests/mutants/test_runner.py',
    'tests/test_run_script.py',
}

# Between two parts of a string literal, and between two lines of a comment.
LITERAL_BREAK = re.compile(r'(?<!\\)"[ \\]*\n\s*"')
COMMENT_BREAK = re.compile(r' *\n[ \t]*(?:\*(?!/)|#(?= ))? *')
VARIABLE_FOLDER = re.compile(r'\$\w+/')
QUOTED = r'\\?"(?P<heading>[^"\\]{1,80})\\?"'
PAGE = r'(?P<page>[\w./-]*\w\.md)\b'
NAME = re.compile(rf'(?P<link>\]\()?(?<![\w./-]){PAGE}(?:#(?P<anchor>[\w-]+))?')
SECTIONS = [
    re.compile(rf'{QUOTED} (?:in|of) {PAGE}'),
    re.compile(rf'(?<![\w./-]){PAGE}, {QUOTED}'),
    re.compile(rf'\bGUIDE\("{PAGE}",[ \\]+{QUOTED}'),
    re.compile(rf"\bguide_steps\.\w+\( ?'{PAGE}', '(?P<heading>[^']+)'"),
]


def join_lines(text):
    return COMMENT_BREAK.sub(' ', LITERAL_BREAK.sub('', text))


def list_generated_pages(tree):
    rules = tree.text(INSTALL_RULES) if INSTALL_RULES in tree.files else ''
    return {f'{MANUAL}/{name}' for name in re.findall(r'generate_file\((\S+\.md) ', rules)}


def list_candidates(path, name, is_link):
    if installed := re.search(r'share/doc/barnabasd?/(.*)', name):
        return [f'{MANUAL}/{installed[1]}']
    parts = [] if is_link else path.split('/')
    folders = ['/'.join(parts[:depth]) for depth in reversed(range(len(parts)))]
    return [os.path.normpath(os.path.join(folder, name.lstrip('/'))) for folder in [*folders, MANUAL]]


def find_problems(tree, path, pages):
    """Yields the name of a page, and what is wrong with a reference to it."""
    text = VARIABLE_FOLDER.sub('', join_lines(tree.text(path)))
    for pattern in NAME, *SECTIONS:
        for match in pattern.finditer(text):
            found = match.groupdict()
            name, anchor, heading = found['page'], found.get('anchor'), found.get('heading')
            targets = [page for page in list_candidates(path, name, found.get('link')) if page in pages]
            sources = [page for page in targets if page in tree.files]
            if not targets and pattern is NAME:
                yield name, f'the page {name} does not exist'
            elif sources and anchor and not any(anchor in anchors(tree, page) for page in sources):
                yield name, f'{sources[0]} has no heading #{anchor}'
            elif sources and heading and not any(heading in headings(tree, page) for page in sources):
                yield name, f'{sources[0]} has no heading "{heading}"'


def check_page_references(tree):
    pages = {*tree.markdown_files(), *list_generated_pages(tree)}
    for path in tree.files:
        if path in pages or path in UNCHECKED or '.md' not in tree.text(path) or '\0' in tree.text(path):
            continue
        for name, problem in dict.fromkeys(find_problems(tree, path, pages)):
            first = re.search(re.escape(name), tree.text(path))
            yield Finding('page', path, line_of(first) if first else 1, problem, 'correct the reference', name)


CHECKS = [check_page_references]
