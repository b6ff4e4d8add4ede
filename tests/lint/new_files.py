#!/usr/bin/env python3
"""Runs the usual checkers on new files. tests/run.sh --lint installs the checkers, and then runs this script.

C files get clang-format and clang-tidy, Python files ruff and, outside tests/, mypy, and shell scripts shellcheck.
The dot files in the root of the sources configure them.

A file is new if the base commit does not have its path, unless it was merely moved or split off: more than half of
its text is in lines that the base commit's files have since lost. So a copy is new, because its original lost nothing.
The comparison ignores white space, and the includes and imports, which a move changes. Uncommitted and untracked
files count too.

Exit status: 0 if all passed, 1 for a finding, and 2 if the history lacks the base commit.
"""

import argparse
import re
import subprocess
import sys
from pathlib import Path

import clang_tidy
from checks_baseline_history import git, why_no_history
from source_tree import Tree

BASE = '24054ce207869b56c636db25cb452006a2522474'  # Release 0.13.0.
PREAMBLE = re.compile(r'\s*(#!|#\s*(include|pragma)\b|import |from \S+ import )')


def comparable_lines(lines):
    return {''.join(line.split()) for line in lines if not PREAMBLE.match(line)}


def why_no_base(tree, base):
    if reason := why_no_history(tree):
        return reason
    if git(tree, 'cat-file', '-e', base + '^{commit}', check=False).returncode != 0:
        return f'this clone lacks commit {base}'
    return None


def find_new_files(tree, base):
    present = git(tree, 'ls-files', '-z', '--cached', '--others', '--exclude-standard').stdout.split('\0')
    older = git(tree, 'ls-tree', '-z', '-r', '--name-only', base).stdout.split('\0')
    patch = git(tree, 'diff-index', '--patch', '--unified=0', '--no-renames', '--diff-filter=DM', base).stdout
    lost = comparable_lines(line[1:] for line in patch.split('\n') if line.startswith('-'))

    def is_moved(path):
        lines = comparable_lines(tree.text(path).split('\n'))
        return sum(map(len, lines & lost)) > sum(map(len, lines - lost))

    return {path for path in set(present).intersection(tree.files).difference(older) if not is_moved(path)}


def run_checkers(tree, new_files, should_format):
    """Yields the name of each checker that has a finding. The slowest checker runs last."""
    root = Path(tree.root)
    c, python, shell = (
        sorted(new_files.intersection(paths)) for paths in (tree.c_files(), tree.python_files(), tree.shell_files())
    )
    runs = [
        ('clang-format', ['clang-format-22', *(['-i'] if should_format else ['--dry-run', '--Werror'])], c),
        ('ruff format', ['ruff', 'format', '--quiet', *([] if should_format else ['--diff'])], python),
        ('ruff check', ['ruff', 'check', '--quiet'], python),
        ('shellcheck', ['shellcheck'], shell),
        # mypy refuses two scripts of the same name in one run.
        *(('mypy', ['mypy', '--no-error-summary'], [path]) for path in python if not path.startswith('tests/')),
    ]
    print(f'New files: {len(c)} in C, {len(python)} in Python and {len(shell)} in shell', flush=True)
    for name, command, paths in runs:
        if paths and subprocess.run([*command, *paths], cwd=root, check=False).returncode != 0:
            yield name
    if c and not clang_tidy.check_files(root, [root / path for path in c], '.clang-tidy'):
        yield 'clang-tidy'


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--format', action='store_true', help='format the new files instead of checking their format')
    parser.add_argument('--list', action='store_true', help='only list the new files')
    parser.add_argument('--base', default=BASE, help='the base commit (default: release 0.13.0)')
    parser.add_argument('--root', default=clang_tidy.ROOT, type=Path, help='the checkout (default: this one)')
    args = parser.parse_args()
    tree = Tree(args.root.resolve())
    if reason := why_no_base(tree, args.base):
        print(f'Cannot tell which files are new, because {reason}.', file=sys.stderr)
        print('Use a clone with the whole history; "git fetch --unshallow" completes a shallow one.', file=sys.stderr)
        return 2
    new_files = find_new_files(tree, args.base)
    if args.list:
        sys.stdout.writelines(path + '\n' for path in sorted(new_files))
        return 0
    if failed := sorted(set(run_checkers(tree, new_files, args.format))):
        print(f'New files failed: {", ".join(failed)}')
        return 1
    print('New files passed')
    return 0


if __name__ == '__main__':
    sys.exit(main())
