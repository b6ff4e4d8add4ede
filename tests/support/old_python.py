"""What the tests need of Python 3.11 and pytest 7, for the Python 3.10 and pytest 6.2 of Ubuntu 22.04."""
import contextlib
import sys
import unittest
from pathlib import Path

import pytest

IS_PYTEST_6 = pytest.__version__.startswith('6.')


def enter(manager, add_cleanup):
    stack = contextlib.ExitStack()
    add_cleanup(stack.close)
    return stack.enter_context(manager)


def extend_unittest():
    if sys.version_info < (3, 11):
        unittest.TestCase.enterContext = lambda self, manager: enter(manager, self.addCleanup)
        unittest.TestCase.enterClassContext = classmethod(lambda cls, manager: enter(manager, cls.addClassCleanup))


def add_note(error, note):
    """Without notes, the text appears in the failed test's output."""
    getattr(error, 'add_note', print)(note)


def path_of(node):
    return Path(node.fspath) if IS_PYTEST_6 else node.path


def path_argument(node):
    """Returns the argument of from_parent() that gives a new node the same file."""
    return {'fspath': node.fspath} if IS_PYTEST_6 else {'path': node.path}
