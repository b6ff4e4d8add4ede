"""The absolute paths of the built programs. BARNABAS_BUILD is the build directory; BARNABASD and BARNABAS override those two."""
import os
import shutil
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get('BARNABAS_BUILD') or ROOT / 'build/dev').absolute()


def built(path):
    return str(BUILD / path)


BARNABASD = os.path.abspath(os.environ.get('BARNABASD') or built('broker/barnabasd'))
BARNABAS = os.path.abspath(os.environ.get('BARNABAS') or built('console/barnabas'))
CONSOLE_DRIVER = built('tests/console/console_driver')  # The console with --mock and --script.
MOCK_CLUSTER = built('tests/support/mock_cluster')
GENERATE_TLS_FILES = built('tests/support/generate_tls_files')
PRINT_TABLES = built('tests/support/print_tables')
WRITE_ACTIVITY = built('tests/support/write_activity')
SEQUENCE_PRODUCER = built('tests/integration/sequence_producer')
CLIENT_HISTORY_PRODUCER = built('tests/integration/client_history_producer')
TRANSACTION_PRODUCER = built('tests/integration/transaction_producer')
NETWORK_FAULT_INJECTOR = built('tests/integration/network_fault_injector')
CLOCK_SHIFTER = built('tests/integration/libclock_shifter.so')
DISK_FAILURE_INJECTOR = built('tests/integration/libdisk_failure_injector.so')
HEAP_USAGE_REPORTER = built('tests/integration/libheap_usage_reporter.so')
OBJECT_STORE_TEST = built('tests/unit/os/test_object_store')
WRITE_LOG_FOR_KAFKA = built('tests/unit/log/write_log_for_kafka')
READ_LOG_FROM_KAFKA = built('tests/unit/log/read_log_from_kafka')
MACOS_IMITATION = built('tests/console/libmacos_imitation.so')
NAME_SERVER_STUB = built('tests/integration/libname_server_stub.so')


def need(*programs):
    """Skips the running test unless all programs are on the PATH. The marker `needs` calls this."""
    missing = [name for name in programs if shutil.which(name) is None]
    if missing:
        raise unittest.SkipTest('needs ' + ', '.join(missing))


def is_sanitized(program):
    return any(name in Path(program).read_bytes() for name in (b'__asan_init', b'__tsan_init'))
