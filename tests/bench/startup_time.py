"""Measures the time from starting barnabasd to its first Metadata response, and its idle memory.

    python3 -m tests.bench.startup_time [BARNABASD [RUNS]]      default build/release/broker/barnabasd, 20 runs

Each run starts the broker on an empty directory ("new") and then on the same directory ("reused"). RSS is
sampled two seconds after the response.
"""
import os
import shutil
import socket
import statistics
import struct
import sys
import tempfile
import time

from tests.support.cluster import Broker
from tests.support.programs import BARNABASD
from tests.support.software import Barnabas


def metadata(port):
    """Sends a Metadata v1 request. Returns True if the response lists one broker."""
    try:
        with socket.create_connection(('127.0.0.1', port), 5) as sock:
            body = struct.pack('>hhihi', 3, 1, 1, -1, -1)
            sock.sendall(struct.pack('>i', len(body)) + body)
            size = sock.recv(4)
            if len(size) < 4:
                return False
            response = b''
            while len(response) < struct.unpack('>i', size)[0]:
                response += sock.recv(65536)
            return struct.unpack_from('>ii', response) == (1, 1)
    except ConnectionError:
        return False


def measure_start(binary, data):
    node = Broker(software=Barnabas(binary), data_dir=data)
    begin = time.perf_counter()
    process = node.start(wait=False).process
    try:
        while not metadata(node.port):
            if process.poll() is not None or time.perf_counter() - begin > 30:
                sys.exit('barnabasd did not start')
            time.sleep(0.0005)
        took_ms = (time.perf_counter() - begin) * 1000
        time.sleep(2)
        with open('/proc/%d/status' % process.pid) as status:
            rss_kb = next(int(line.split()[1]) for line in status if line.startswith('VmRSS'))
        with open('/proc/%d/stat' % process.pid) as stat:
            fields = stat.read().rsplit(')', 1)[1].split()
        cpu_ms = (int(fields[11]) + int(fields[12])) * 1000 / os.sysconf('SC_CLK_TCK')
    finally:
        code = node.stop(30)
        node.close()
    if code != 0:
        sys.exit('barnabasd exited with status %d' % code)
    return took_ms, rss_kb / 1024, cpu_ms


def main():
    binary = sys.argv[1] if len(sys.argv) > 1 else BARNABASD
    runs = int(sys.argv[2]) if len(sys.argv) > 2 else 20
    rows = {'new': [], 'reused': []}
    for _ in range(runs):
        root = tempfile.mkdtemp(prefix='barnabas-bench.')
        for kind in ('new', 'reused'):
            rows[kind].append(measure_start(binary, os.path.join(root, 'data')))
        shutil.rmtree(root)
    print('%s, %d runs, binary %.1f MB' % (binary, runs, os.path.getsize(binary) / 1e6))
    print('%-6s %28s %18s %12s' % ('', 'first Metadata ms (min med max)', 'idle RSS MiB (max)', 'CPU ms (med)'))
    for kind, samples in rows.items():
        times = [f[0] for f in samples]
        print('%-6s %10.1f %10.1f %10.1f %18.1f %12.0f' % (
            kind, min(times), statistics.median(times), max(times), max(f[1] for f in samples),
            statistics.median(f[2] for f in samples)))


main()
