"""Tests new_files.py with the project's configuration of the checkers, in a scratch repository."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support.programs import ROOT

pytestmark = pytest.mark.needs('git')
needs_checkers = pytest.mark.needs('clang-22', 'clang-format-22', 'clang-tidy-22', 'shellcheck')

CONFIGURATION = ('.clang-format', '.clang-tidy', '.gitignore', '.mypy.ini', '.ruff.toml', '.shellcheckrc')
CMAKE_LISTS = """cmake_minimum_required(VERSION 4.4)
project(scratch C)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
file(GLOB_RECURSE sources console/*.c tests/*.c)
add_library(scratch ${sources})
target_include_directories(scratch PRIVATE .)
"""
CLEAN_C = 'int twice(int n)\n{\n    return 2 * n;\n}\n'
UNTIDY_C = 'static inline int sign(int n)\n{\n    if (n < 0)\n        return -1;\n    return 1;\n}\n'
CLEAN_PYTHON = 'def twice(n: int) -> int:\n    return 2 * n\n'
UNTYPED_PYTHON = 'def twice(n):\n    return 2 * n\n'
UNQUOTED_SHELL = '#!/bin/sh\nls $1\n'


def faulty_functions(numbers):
    return ''.join(f'int older_{n}(int n) {{ if (n) return {n}; return 0; }}\n' for n in numbers)


# Every checker would object to these.
OLDER_FILES = {
    'console/older.c': faulty_functions(range(10)),
    'console/older.h': UNTIDY_C,
    'conf/older.py': 'import os\ndef older( n ): return n\n',
    'conf/older.sh': UNQUOTED_SHELL,
}


class Checkout:
    def __init__(self, root):
        self.root = root
        self.git('init', '--initial-branch=main')
        for name in (*CONFIGURATION, 'CMakePresets.json'):
            shutil.copy(ROOT / name, root)
        self.write({'CMakeLists.txt': CMAKE_LISTS, **OLDER_FILES})
        self.commit()
        self.base = self.git('rev-parse', 'HEAD').strip()

    def git(self, *arguments):
        identity = ('-c', 'user.name=Test', '-c', 'user.email=test@example.org')
        return subprocess.check_output(['git', *identity, *arguments], cwd=self.root, text=True)

    def write(self, files):
        """The text None deletes a file."""
        for name, text in files.items():
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if text is None:
                path.unlink()
            else:
                path.write_text(text)

    def commit(self):
        self.git('add', '--all')
        self.git('commit', '--message', 'A change')

    def check(self, *options, root=None):
        script = ROOT / 'tests/lint/new_files.py'
        return subprocess.run(
            [sys.executable, script, '--root', root or self.root, '--base', self.base, *options],
            env={**os.environ, 'XDG_CACHE_HOME': str(self.root / 'build/cache')},
            capture_output=True,
            text=True,
            check=False,
        )

    def verdict(self, *options):
        result = self.check(*options)
        print(result.stdout, result.stderr)
        return result.returncode, result.stdout.splitlines()[-1]

    def new_files(self):
        result = self.check('--list')
        assert result.returncode == 0, result.stderr
        return result.stdout.splitlines()


@pytest.fixture
def checkout(tmp_path):
    (tmp_path / 'checkout').mkdir()
    return Checkout(tmp_path / 'checkout')


@pytest.mark.slow
@needs_checkers
@pytest.mark.parametrize(
    ('checker', 'path', 'text'),
    [
        ('clang-format', 'console/new.c', CLEAN_C.replace('2 * n', '2*n')),
        ('clang-format', 'console/new.h', 'int  twice(int n);\n'),
        ('clang-tidy', 'console/new.c', 'int load(void)\n{\n    int *p = 0;\n    return *p;\n}\n'),
        ('clang-tidy', 'console/new.h', UNTIDY_C),
        ('clang-tidy', 'tests/test_new.c', UNTIDY_C),
        ('ruff check', 'tests/test_new.py', 'import os\n'),
        ('ruff format', 'tests/test_new.py', 'NUMBER = (1)\n'),
        ('mypy', 'conf/new.py', UNTYPED_PYTHON),
        ('mypy', 'conf/new.py', CLEAN_PYTHON.replace('2 * n', 'str(n)')),
        ('shellcheck', 'tests/new.sh', UNQUOTED_SHELL),
        ('shellcheck', 'conf/new.postinst', UNQUOTED_SHELL),
    ],
    ids=lambda value: 'text' if '\n' in value else value,
)
def test_a_fault_in_a_new_file_fails(checkout, checker, path, text):
    checkout.write({path: text})
    assert checkout.verdict() == (1, f'New files failed: {checker}')


@pytest.mark.slow
@needs_checkers
def test_clean_new_files_pass_although_they_use_older_ones(checkout):
    checkout.write(
        {
            'console/new.c': '#include "console/older.h"\n\n' + CLEAN_C,
            'console/new.h': '#pragma once\n\nstatic inline ' + CLEAN_C,
            'conf/new.py': 'from older import older\n\nolder(1)\n',
            'console/new.py': CLEAN_PYTHON,
            'tests/test_new.py': UNTYPED_PYTHON,
            'tests/new.sh': '#!/bin/sh\n. conf/older.sh\n',
        }
    )
    assert len(checkout.new_files()) == 6
    assert checkout.verdict() == (0, 'New files passed')


@pytest.mark.slow
@needs_checkers
def test_only_new_files_are_formatted(checkout):
    checkout.write({'console/new.c': CLEAN_C.replace('2 * n', '2*n'), 'tests/new.py': 'NUMBER = (1)\n'})
    assert checkout.verdict('--format') == (0, 'New files passed')
    assert (checkout.root / 'console/new.c').read_text() == CLEAN_C
    assert (checkout.root / 'tests/new.py').read_text() == 'NUMBER = 1\n'
    assert checkout.git('diff') == ''


def test_moved_split_and_edited_files_pass(checkout):
    checkout.write(
        {
            'console/older.c': faulty_functions([*range(6), *range(100, 120)]),
            'console/feature/part.c': '#include "console/feature/its/own/header.h"\n' + faulty_functions([6, 7, 50]),
            'console/feature/indented.c': faulty_functions([8, 9]).replace(' ', '  '),
            'conf/older.py': None,
            'console/moved.py': OLDER_FILES['conf/older.py'],
            'conf/older.sh': None,
            'tests/moved.sh': UNQUOTED_SHELL,
        }
    )
    assert checkout.verdict() == (0, 'New files passed')
    checkout.commit()
    assert checkout.verdict() == (0, 'New files passed')


def test_a_copy_and_a_mostly_new_file_are_new(checkout):
    checkout.write(
        {
            'conf/copy.py': OLDER_FILES['conf/older.py'],
            'console/older.c': faulty_functions(range(8)),
            'console/mixed.c': faulty_functions([8, 9, 50, 51, 52]),
            'console/repeated.c': faulty_functions([8] * 9 + [50, 51]),
        }
    )
    assert checkout.new_files() == ['conf/copy.py', 'console/mixed.c', 'console/repeated.c']


def test_committed_staged_and_untracked_files_are_new(checkout):
    checkout.write({'conf/committed.py': CLEAN_PYTHON, 'conf/deleted.py': CLEAN_PYTHON})
    checkout.commit()
    checkout.write({'conf/staged.py': CLEAN_PYTHON})
    checkout.git('add', 'conf/staged.py')
    checkout.write({'conf/deleted.py': None, 'conf/ignored.pyc': '', 'conf/untracked ü.py': CLEAN_PYTHON})
    assert checkout.new_files() == ['conf/committed.py', 'conf/staged.py', 'conf/untracked ü.py']


def test_a_shallow_clone_and_an_archive_fail(checkout, tmp_path):
    checkout.write({'conf/new.py': CLEAN_PYTHON})
    checkout.commit()
    clone = tmp_path / 'clone'
    checkout.git('clone', '--depth=1', checkout.root.as_uri(), clone)
    result = checkout.check(root=clone)
    assert result.returncode == 2
    assert f'this clone lacks commit {checkout.base}' in result.stderr
    shutil.rmtree(clone / '.git')
    result = checkout.check(root=clone)
    assert result.returncode == 2
    assert 'not a git checkout' in result.stderr
