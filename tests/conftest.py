"""The fixtures, options and markers of the Python tests, and the cleanup that lets test files share a process."""
import ast
import contextlib
import fcntl
import operator
import os
import resource
import shutil
import signal
import sys
import tempfile
import threading
import time
import types
import unittest
from pathlib import Path

import pytest
from xdist.scheduler import LoadFileScheduling

from tests.summary import DEFERRED
from tests.support import resources
from tests.support.cluster import ALWAYS_OFFLOAD, CLOSED_LOGS, DEFAULT_SETTINGS, KAFKA_TIMEOUTS, Broker, Cluster, open_logs
from tests.support.programs import BARNABASD, is_sanitized, need
from tests.support.tmux_driver import STATE
from tests.support.variants import Variant

# The markers that do not select a suite.
KEPT_BY_VARIANTS = {'root', 'needs', 'network_threads', 'not_in_variants', 'unsanitized', 'parametrize', 'skip', 'skipif', 'usefixtures', 'xfail'}
STARTED = time.monotonic()

# Compiling the test files takes several seconds, which every worker would repeat without a cache.
sys.dont_write_bytecode = False


@pytest.fixture
def broker():
    """A running node with the default settings."""
    return Broker().start()


@pytest.fixture
def cluster():
    """Three running nodes, whose leaders do not move when the machine is busy."""
    return Cluster(3, *KAFKA_TIMEOUTS).start()


@pytest.fixture
def cleanup():
    """An ExitStack that is closed after the test."""
    with contextlib.ExitStack() as stack:
        yield stack


def pytest_addoption(parser):
    parser.addini('first_files', 'the files that start first', type='args')
    parser.addini('split_files', 'the files whose tests may run in different workers', type='args')
    parser.addoption('--network-threads', type=int, metavar='COUNT', help='the default of the marker network_threads')
    parser.addoption('--setting', action='append', default=[], metavar='KEY=VALUE', help='a default for the settings of all nodes')
    parser.addoption('--start-within', type=int, metavar='SECONDS',
                     help='run the files in the order given, and defer the tests that have not started by then')
    parser.addoption('--constant', action='append', default=[], metavar='NAME=VALUE',
                     help='replace a constant of the test files with a Python literal, such as KILLS=50')


def pytest_configure():
    if threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGTERM, signal.default_int_handler)  # The cleanup then runs, as it does after Ctrl-C.


def constant_options(config):
    return {name: ast.literal_eval(value) for name, value in (option.split('=', 1) for option in config.getoption('constant'))}


class Scheduling(LoadFileScheduling):
    """Gives each worker whole files, because their tests share clusters, or single tests of the `split_files`."""

    def _split_scope(self, nodeid):
        file = super()._split_scope(nodeid)
        return nodeid if Path(file).stem in self.config.getini('split_files') else file


def pytest_xdist_make_scheduler(config, log):
    return Scheduling(config, log) if config.getoption('dist') == 'loadfile' else None


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report(collector):
    """Lets one worker compile a file, and the others wait for the cached result."""
    with contextlib.ExitStack() as stack:
        if isinstance(collector, pytest.Module) and collector.path.is_file():
            fcntl.flock(stack.enter_context(open(collector.path)), fcntl.LOCK_EX)
        yield


class VariantModule(pytest.Module):
    """A second collection of a file. It is a sibling of the first, so that their module fixtures never overlap."""

    def __init__(self, *, original, variant, **options):
        super().__init__(**options)
        self.original, self.variant = original, variant

    def _getobj(self):
        # pytest reads the fixtures of each object only once, so the variant needs a module and classes of its own.
        module = types.ModuleType(self.original.__name__)
        for name, value in vars(self.original).items():
            if is_test_class(value):
                setattr(module, name, type(name, (value,), {'__module__': value.__module__}))
            elif not isinstance(value, Variant):
                setattr(module, name, value)
        return module


def is_test_class(value):
    return isinstance(value, type) and issubclass(value, unittest.TestCase)


@pytest.hookimpl(tryfirst=True)
def pytest_pycollect_makeitem(collector, name, obj):
    if is_test_class(obj) and obj.__module__ != collector.module.__name__:
        return []  # The file that defines the class runs it.
    if not isinstance(obj, Variant):
        return None
    for path in *obj.only, *obj.constants:
        operator.attrgetter(path)(collector.module)  # A misspelt name must fail even if the variant does not run.
    node = VariantModule.from_parent(collector.parent, nodeid='%s::%s' % (collector.nodeid, name),
                                     original=collector.module, variant=obj, path=collector.path)
    node.name = name
    return node


def apply_variant(item):
    """Gives a test the markers of its variant, if it has one. Returns False if the variant leaves the test out."""
    module = item.getparent(VariantModule)
    if module is None:
        return not item.get_closest_marker('only_in_variants')
    if item.get_closest_marker('not_in_variants'):
        return False
    for node in {module, item.parent, item}:
        node.own_markers[:] = [marker for marker in node.own_markers if marker.name in KEPT_BY_VARIANTS]
    for suite in module.variant.suites:
        item.add_marker(suite)
    only = module.variant.only
    return not only or item.parent.name in only or '%s.%s' % (item.parent.name, item.name) in only


def assign_default_suite(config, items):
    """tests/long.sh selects tests by their suite, so it would never run a long test without one."""
    suites = {line.partition(':')[0] for line in config.getini('markers') if line.endswith(': a suite of tests/long.sh')}
    for item in items:
        names = {marker.name for marker in item.iter_markers()}
        if 'long' in names and not names & {'manual', 'interop', *suites}:
            item.add_marker('other')


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    items[:] = filter(apply_variant, items)
    assign_default_suite(config, items)
    if config.getoption('start_within') is None:
        ranks = {name: rank for rank, name in enumerate(config.getini('first_files'))}
        items.sort(key=lambda item: ranks.get(item.path.stem, len(ranks)))
    unsanitized = [item for item in items if item.get_closest_marker('unsanitized')]
    if unsanitized and os.path.exists(BARNABASD) and is_sanitized(BARNABASD):
        config.hook.pytest_deselected(items=unsanitized)
        items[:] = [item for item in items if item not in unsanitized]
    for item in items:
        if item.get_closest_marker('long') and not item.get_closest_marker('timeout'):
            item.add_marker(pytest.mark.timeout(0))
        if item.get_closest_marker('root') and os.geteuid() != 0:
            item.add_marker(pytest.mark.skip(reason='needs root'))
    for name in constant_options(config):
        if not any(hasattr(item.module, name) for item in items):
            raise pytest.UsageError('--constant: none of the test files defines ' + name)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if (seconds := item.config.getoption('start_within')) is not None and time.monotonic() - STARTED >= seconds:
        pytest.skip(DEFERRED)
    CLOSED_LOGS.clear()
    for marker in item.iter_markers('needs'):
        need(*marker.args)


@pytest.fixture(scope='module', autouse=True)
def isolated_file(request):
    """Applies a file's constants and settings, and afterwards restores the state of the process and of the console."""
    module, constants = request.module, {}
    if isinstance(request.node, VariantModule):
        module, constants = request.node.original, dict(request.node.variant.constants)
    constants.update((name, value) for name, value in constant_options(request.config).items() if hasattr(module, name))
    marker = request.node.get_closest_marker('network_threads')
    threads = marker.args[0] if marker else request.config.getoption('network_threads')
    DEFAULT_SETTINGS[:] = [] if threads is None else ['num.network.threads=%d' % threads, ALWAYS_OFFLOAD]
    DEFAULT_SETTINGS.extend(request.config.getoption('setting'))
    environment, umask, open_files = dict(os.environ), os.umask(0o022), resource.getrlimit(resource.RLIMIT_NOFILE)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(tempfile, 'tempdir', tempfile.tempdir)
        for name, value in constants.items():
            patch.setattr(module, name, value)
        yield
    os.umask(umask)
    resource.setrlimit(resource.RLIMIT_NOFILE, open_files)
    os.environ.clear()
    os.environ.update(environment)
    shutil.rmtree(STATE.name)
    os.mkdir(STATE.name, 0o700)


@contextlib.contextmanager
def owning_new_resources(owner):
    """Closes the resources that the block opens when `owner`, a test or a fixture, has run its own teardown."""
    earlier, owned = set(resources.OPEN), []
    owner.addfinalizer(lambda: resources.close_all(owned))
    yield
    owned += [resource for resource in resources.OPEN if resource not in earlier]


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef):
    with owning_new_resources(fixturedef):
        yield


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_call(item):
    with owning_new_resources(item):
        yield


def is_deferred(report):
    return report.skipped and not hasattr(report, 'wasxfail') and report.longrepr[2] == 'Skipped: ' + DEFERRED


def pytest_report_teststatus(report):
    return (DEFERRED, 'd', 'DEFERRED') if is_deferred(report) else None


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    report = (yield).get_result()
    if report.skipped and os.environ.get('CI') == 'true' and not hasattr(report, 'wasxfail') and not is_deferred(report):
        report.outcome, report.longrepr = 'failed', 'With CI=true, no test may be skipped. %s' % report.longrepr[2]
    elif report.failed:
        report.sections += [*CLOSED_LOGS, *open_logs()]
        if module := item.getparent(VariantModule):
            report.sections.append(('constants of the variant', repr(module.variant.constants)))
