#!/usr/bin/env python3
"""Runs clang's warnings and the checks in .clang-tidy on the given C files, or on the whole product.

A file that has passed is not checked again until it, a header that it includes, its compiler options, the checks or
clang-tidy change. To forget those results, remove ~/.cache/barnabas-clang-tidy.
"""
import concurrent.futures
import hashlib
import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / 'build/clang'
PASSED = Path(os.environ.get('XDG_CACHE_HOME') or Path.home() / '.cache') / 'barnabas-clang-tidy'
CLANG_TIDY = ['clang-tidy-22', '-p', BUILD, '--quiet', '--checks=clang-diagnostic-*']


def output_of(*command):
    return subprocess.check_output(command, cwd=ROOT)


def digest_inputs(command, configuration):
    """Returns a digest that is the same in every checkout, or None if the file cannot be preprocessed."""
    words = shlex.split(command)
    words[words.index('-o') + 1] = '-'
    source = subprocess.run([*words, '-E', '-frewrite-includes', '-w'], cwd=BUILD, capture_output=True)
    if source.returncode != 0:
        return None
    return hashlib.sha256((configuration + command.encode() + source.stdout).replace(bytes(ROOT), b'')).hexdigest()


def check(path, command, configuration):
    """Prints the file's findings, and returns True if it has none. `command` is None if this build leaves the file out."""
    digest = command and digest_inputs(command, configuration)
    if digest and (PASSED / digest).exists():
        return True
    result = subprocess.run([*CLANG_TIDY, path], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode != 0:
        print(result.stdout, flush=True)
    elif digest:
        (PASSED / digest).touch()
    return result.returncode == 0


def main(names):
    paths = [Path(name).resolve() for name in names]
    paths = paths or [path for folder in ('broker', 'common', 'console') for path in (ROOT / folder).rglob('*.c')]
    output_of('cmake', '--preset', 'clang')
    output_of('ninja', '-C', BUILD, 'generated/common/wire/messages.c', 'generated/broker/telemetry/otlp.pb-c.h')
    commands = {Path(entry['file']).resolve(): entry['command'] for entry in json.loads((BUILD / 'compile_commands.json').read_text())}
    configuration = output_of(*CLANG_TIDY, '--version') + output_of(*CLANG_TIDY, '--dump-config')
    PASSED.mkdir(parents=True, exist_ok=True)
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        failed = list(pool.map(lambda path: check(path, commands.get(path), configuration), paths)).count(False)
    print(f'clang-tidy: findings in {failed} of {len(paths)} files')
    return 1 if failed else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
