"""A crash logs the version, the build id and a stack, and the process dies by its signal (common/base/crash.h)."""
import ctypes
import fcntl
import os
import re
import signal
import subprocess

import pytest

from tests.support.cluster import Broker, read, wait_for
from tests.support.programs import BARNABASD, built

PROGRAM = built('tests/integration/crashing_program')
WITHOUT_SANITIZER_HANDLERS = {name: os.environ.get(name, '') + ':handle_segv=0:use_sigaltstack=0'
                              for name in ('ASAN_OPTIONS', 'TSAN_OPTIONS')}


def crash(*command, stderr=subprocess.PIPE):
    return subprocess.run(command, stderr=stderr, text=True, timeout=60, env={**os.environ, **WITHOUT_SANITIZER_HANDLERS})


@pytest.mark.parametrize('threads', '014')
@pytest.mark.parametrize('fault, number, text', [('assertion', signal.SIGABRT, r'bug: !str_equal.* misbehave\)(?s:.*) misbehave \('),
                                                 ('write', signal.SIGSEGV, r'fault address 0x1000(?s:.*) misbehave \(crashing_program.c:\d\d'),
                                                 ('overflow', signal.SIGSEGV, r'#63 \S+ recurse .*\nPlease')])
def test_each_fault_is_reported_once(fault, number, text, threads):
    done = crash(PROGRAM, fault, threads)
    assert done.returncode == -number
    assert done.stderr.count('crashed: ' + number.name) == 1 and re.search(text, done.stderr), done.stderr


@pytest.mark.parametrize('is_full', [False, pytest.param(True, marks=[pytest.mark.long, pytest.mark.kills])])
def test_a_closed_or_full_log_does_not_change_the_signal(is_full):
    reader, writer = (os.fdopen(fd, mode, 0) for fd, mode in zip(os.pipe(), ('rb', 'wb')))
    with reader, writer:
        writer.write(bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ))) if is_full else reader.close()
        assert crash(PROGRAM, 'assertion', '1', stderr=writer).returncode == -signal.SIGABRT


def test_the_offsets_of_a_stripped_program_can_be_resolved(tmp_path):
    """As "Crashes" in common/docs/service.md describes."""
    subprocess.run(['objcopy', '--only-keep-debug', PROGRAM, tmp_path / 'symbols'], check=True)
    subprocess.run(['strip', PROGRAM, '-o', tmp_path / 'stripped'], check=True)
    report = crash(tmp_path / 'stripped', 'write', '1').stderr
    assert 'misbehave' not in report
    offsets = re.findall(r'stripped\+(0x\w+)', report)
    assert 'misbehave at' in subprocess.check_output(['addr2line', '-fipe', tmp_path / 'symbols', *offsets], text=True, input='')


def test_the_broker_reports_a_signal():
    broker = Broker()
    broker.environment.update(WITHOUT_SANITIZER_HANDLERS)
    tasks = '/proc/%d/task/' % broker.start().process.pid
    # The kernel runs no handler for the fault of a thread that blocks the signal.
    for task in os.listdir(tasks):
        wait_for('thread %s accepts SIGSEGV' % task,
                 lambda: not int(re.search(r'SigBlk:\s+(\w+)', read(tasks + task + '/status'))[1], 16) >> (signal.SIGSEGV - 1) & 1)
    wait_for('the history', lambda: os.path.exists(broker.data + '/.barnabas-history'))
    # Another thread would take a signal for the whole process while the main one blocks all signals to start a thread.
    assert ctypes.CDLL(None).tgkill(broker.process.pid, broker.process.pid, signal.SIGSEGV) == 0
    assert broker.process.wait(60) == -signal.SIGSEGV
    version = subprocess.check_output([BARNABASD, '--version'], text=True).strip()
    build_id = re.search(r'Build ID: (\w+)', subprocess.check_output(['readelf', '-n', BARNABASD], text=True))[1]
    for text in version + ' crashed: SIGSEGV', 'build id ' + build_id, 'sent by process %d' % os.getpid(), ' main (main.c:':
        assert text in broker.log()
    frames = re.findall(r'^  #\d+ (\S+) (\S+) \(.*:(\d+)\)$', broker.log(), re.MULTILINE)
    logged = ' '.join(address if function == '?' else function + ':' + line for address, function, line in frames)
    with broker.start().connect() as conn:
        stored = re.search(r"node 1 crashed with SIGSEGV in version \S+ stack: ([^']*)", str(conn.call('DescribeHistory', 0)))[1]
    # The history keeps only the beginning of a deep stack (CRASH_SUMMARY_BYTES).
    assert logged.startswith(stored) and len(stored) >= min(len(logged), 350), (stored, logged)
    assert 'damaged' not in broker.log()
