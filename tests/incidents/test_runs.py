"""Runs the incidents for tests/long.sh, and tests how they read the console's output."""
import os
import subprocess
import sys

import pytest

from tests.incidents.checks import advised_commands, explains_failures, nodes_called_down, was_refused
from tests.incidents.deployment import Output
from tests.incidents.faults import Fault
from tests.support.programs import BUILD, ROOT
from tests.support.variants import LONG_SEED


@pytest.mark.long
@pytest.mark.root
@pytest.mark.parametrize('option, variable, default', [
    pytest.param('--count', 'INCIDENTS', '150', marks=pytest.mark.incidents, id='incidents'),
    pytest.param('--healthy', 'HEALTHY_SECONDS', '3600', marks=pytest.mark.healthy, id='healthy')])
def test_verdicts(option, variable, default, capfd):
    with capfd.disabled():
        subprocess.run([sys.executable, '-B', '-m', 'tests.incidents.run', '--seed', str(LONG_SEED), option, os.environ.get(variable) or default],
                       cwd=ROOT, env=dict(os.environ, BARNABAS_BUILD=str(BUILD)), check=True)


def test_commands_are_found_in_advice():
    text = 'see `barnabas set-aside list`; if it is gone: barnabas broker drain 3 -b a:1; or wait\nrun: barnabas partition elect\n'
    assert advised_commands(text) == [('see ', 'set-aside list'), (' if it is gone', 'broker drain 3 -b a:1'), ('run', 'partition elect')]


def test_nodes_that_are_called_down_are_found():
    assert nodes_called_down('brokers 1, 2 are down: 9 partitions; broker 3 is fenced; node 4 is down') == {1, 2, 4}


def test_only_a_notice_about_the_mistake_excuses_ok():
    output = Output(0, 'ok        cluster x\nnotice    a quota starves a client\n', '', 0, 0)
    assert [explains_failures(output, [Fault('', notice)]) for notice in ('quota', 'login', None)] == [True, False, False]


def test_only_a_connection_limit_explains_a_refused_console():
    output = Output(3, 'Unknown if node 2 fails: broker 6 may become a leader, but does not respond to this console.\n', '', 0, 0)
    assert [was_refused(output, [Fault('', limited_broker=broker)]) for broker in (6, 2, None)] == [True, False, False]
