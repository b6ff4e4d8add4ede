#!/usr/bin/env python3
"""Checks that the tests catch deliberate faults. Each mutant is applied to a copy of the source tree.

    tests/mutants/run.py [--check] [NAME...]

--check only verifies that the mutants still apply. The exit status is 1 if one does not apply or is not caught.

NAME.mutant starts with the check that must fail, "# sim: OPTIONS" or "# test: PROGRAM...".
The second line is a comment that states the rule that the mutant breaks. One or more edits follow:
a line "--- PATH", then lines that start with " " (context), "-" (removed) or "+" (added). An edit must match exactly
one place. Matching ignores layout, comments and the text of strings, so rewording does not break a mutant.
"""
import argparse
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TOKEN = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])+'|(?:"(?:\\.|[^"\\])*"\s*)+|\w+|\S""", re.DOTALL)
SEEDS = 1500
TIMEOUT_SECONDS = 900


def tokenize(text):
    """Returns the C tokens of the text and their (start, end) positions."""
    matches = [match for match in TOKEN.finditer(text) if not match[0].startswith('/*')]
    return ['""' if match[0][0] == '"' else match[0] for match in matches], [match.span() for match in matches]


def find(source, fragment):
    """Returns the (start, end) of each occurrence of the fragment."""
    tokens, spans = tokenize(source)
    wanted = tokenize(fragment)[0]
    return [(spans[i][0], spans[i + len(wanted) - 1][1])
            for i in range(len(tokens)) if tokens[i:i + len(wanted)] == wanted]


def mutate(tree, mutant):
    """Returns the mutated text of each affected file, by path."""
    sources = {}
    for edit in mutant.read_text().split('\n--- ')[1:]:
        name, *lines = edit.splitlines()
        old, new = ('\n'.join(line[1:] for line in lines if line[:1] != other) for other in '+-')
        source = sources.get(tree / name) or (tree / name).read_text()
        places = find(source, old)
        if len(places) != 1:
            raise ValueError(f'an edit matches {len(places)} places in {name}; update the mutant')
        sources[tree / name] = source[:places[0][0]] + new + source[places[0][1]:]
    return sources


def first_failure(build, mutant):
    """Runs the mutant's checks. Returns a description of the first that fails, or None."""
    _, kind, *words = mutant.read_text().split('\n')[0].split()
    commands = [[word] for word in words]
    if kind == 'sim:':
        commands = [['sim', '--seed', '1', '--count', str(SEEDS), '--stop', *words]]
    for name, *arguments in commands:
        built = subprocess.run(['ninja', '-C', build, name], capture_output=True, text=True)
        if built.returncode != 0:
            raise ValueError(f'{name} does not build:\n{built.stdout[-2000:]}{built.stderr}')
        program = next(path for path in build.rglob(name) if path.is_file())
        result = subprocess.run([program, *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                errors='replace', timeout=TIMEOUT_SECONDS)
        if result.returncode != 0:
            line = re.search(r'.*(FAILED|[Aa]ssert).*', result.stdout)
            if line is None and result.returncode > 0:
                raise ValueError(f'{name} exited without reporting a failed check:\n{result.stdout[-2000:]}')
            return f'{name}: {line[0][:160] if line else f"signal {-result.returncode}"}'
    return None


def try_mutant(tree, mutant):
    mutated = mutate(tree, mutant)
    originals = {path: path.read_text() for path in mutated}
    try:
        for path, text in mutated.items():
            path.write_text(text)
        failure = first_failure(tree / 'build/release', mutant)
    finally:
        for path, text in originals.items():
            path.write_text(text)
    if failure is None:
        raise ValueError('no check caught it')
    print(f'{mutant.stem}: caught by {failure}', flush=True)


def count_failures(action, tree, mutants):
    failed = 0
    for mutant in mutants:
        try:
            action(tree, mutant)
        except (ValueError, OSError, subprocess.TimeoutExpired) as error:
            print(f'{mutant.stem}: ERROR: {error}', flush=True)
            failed += 1
    print(f'{len(mutants) - failed} passed, {failed} failed')
    return failed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--check', action='store_true')
    parser.add_argument('names', nargs='*')
    options = parser.parse_args()
    mutants = [HERE / f'{name}.mutant' for name in options.names] or sorted(HERE.glob('*.mutant'))
    if options.check:
        return count_failures(mutate, ROOT, mutants)
    with tempfile.TemporaryDirectory(prefix='barnabas-mutants.') as work:
        tree = pathlib.Path(work) / 'tree'
        shutil.copytree(ROOT, tree, ignore=shutil.ignore_patterns('.git', 'build'))
        subprocess.run(['cmake', '--preset', 'release', '-DBARNABAS_TESTS=ON', '-DBARNABAS_UNITY=OFF'], cwd=tree, check=True,
                       stdout=subprocess.DEVNULL)
        return count_failures(try_mutant, tree, mutants)


if __name__ == '__main__':
    sys.exit(1 if main() else 0)
