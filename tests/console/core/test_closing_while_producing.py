"""Tests what the interactive console says if it is closed before a confirmed record has been sent."""

import shlex
import signal

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal


def test_a_record_that_waits_for_its_sample_of_keys_is_reported(tmp_path):
    cluster = Cluster(1).start()
    broker = cluster.broker(1)
    cluster.command('topic', 'create', 'orders', '2', '1')
    errors = tmp_path / 'errors'
    terminal = Terminal(f'{shlex.join([BARNABAS, "-b", cluster.bootstrap])} 2>{shlex.quote(str(errors))}')
    terminal.await_data()
    terminal.keys('3')
    terminal.expect('orders')
    broker.process.send_signal(signal.SIGSTOP)
    try:
        terminal.keys(':produce orders key=k value', 'Enter')
        terminal.expect('Produce this record')
        terminal.keys('y')
        terminal.expect('producing to orders')
        terminal.quit()
    finally:
        broker.process.send_signal(signal.SIGCONT)
    assert 'closed before the record was produced' in errors.read_text()
