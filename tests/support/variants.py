"""Runs the tests of a file again with other values of its constants. pytest cannot parametrize unittest classes by itself.

    KILLS = 3
    ...
    many_kills = Variant('long', 'restarts', KILLS=50)

adds the tests FILE::many_kills::CLASS::TEST. The constants are replaced while those tests and their fixtures run, so code that
runs on import, such as a decorator or a default argument, must not read them. For plain test functions, prefer
pytest.mark.parametrize.
"""
import os
import time

# The seed of the long suites. The report of a failed test shows it.
LONG_SEED = int(os.environ.get('SEED') or time.time())


class Variant:
    def __init__(self, *suites, only=(), **constants):
        """`suites` are marker names, which replace those that select the original tests. `only` lists 'CLASS' or 'CLASS.TEST'."""
        self.suites, self.only, self.constants = suites, only, constants
