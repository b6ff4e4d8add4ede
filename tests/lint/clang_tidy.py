#!/usr/bin/env python3
"""Runs clang's warnings and the checks of older_files.clang-tidy on the given C files, or on the whole product.

new_files.py uses this module to run the larger set of checks in .clang-tidy.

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
BUILD = 'build/clang'
PASSED = Path(os.environ.get('XDG_CACHE_HOME') or Path.home() / '.cache') / 'barnabas-clang-tidy'


def digest_inputs(root, command, configuration):
    """Returns a digest that is the same in every checkout, or None if the file cannot be preprocessed."""
    words = shlex.split(command)
    words[words.index('-o') + 1] = '-'
    source = subprocess.run([*words, '-E', '-frewrite-includes', '-w'], cwd=root / BUILD, capture_output=True)
    if source.returncode != 0:
        return None
    return hashlib.sha256((configuration + command.encode() + source.stdout).replace(bytes(root), b'')).hexdigest()


def check_files(root, paths, config_file):
    """Prints the findings in the absolute `paths`, and returns True if there are none.

    For a header, or a file that this build leaves out, clang-tidy takes the compiler options of a neighbour.
    """
    def output_of(*command):
        return subprocess.check_output(command, cwd=root)

    def check(path):
        digest = path in commands and digest_inputs(root, commands[path], configuration)
        if digest and (PASSED / digest).exists():
            return True
        result = subprocess.run([*clang_tidy, path], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if result.returncode != 0:
            print(result.stdout, flush=True)
        elif digest:
            (PASSED / digest).touch()
        return result.returncode == 0

    clang_tidy = ['clang-tidy-22', '-p', root / BUILD, '--quiet', '--config-file', root / config_file]
    output_of('cmake', '--preset', 'clang')
    subprocess.run(['ninja', '-C', BUILD, '--quiet', 'codegen'], cwd=root, check=True)
    entries = json.loads((root / BUILD / 'compile_commands.json').read_text())
    commands = {Path(entry['file']).resolve(): entry['command'] for entry in entries}
    configuration = output_of(*clang_tidy, '--version') + output_of(*clang_tidy, '--dump-config')
    PASSED.mkdir(parents=True, exist_ok=True)
    with concurrent.futures.ThreadPoolExecutor(os.process_cpu_count()) as pool:
        failed = list(pool.map(check, paths)).count(False)
    print(f'clang-tidy: findings in {failed} of {len(paths)} files', flush=True)
    return failed == 0


def main(names):
    paths = [Path(name).resolve() for name in names]
    paths = paths or [path for folder in ('broker', 'common', 'console') for path in (ROOT / folder).rglob('*.c')]
    return 0 if check_files(ROOT, paths, 'tests/lint/older_files.clang-tidy') else 1


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
