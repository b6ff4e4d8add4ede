#!/usr/bin/env python3
"""Checks that the tests catch deliberate faults.

A mutant is caught if a test program or a simulator seed fails with it and passes without it. The programs of the build
directory are that control. Only the mutated files are compiled, and they are linked in a temporary directory.

A simulator mutant may need hundreds of seeds. If --sample or --seeds ends the search early, the mutant is "undecided",
which is neither a catch nor a failure. The exit status is 1 if a mutant survives its whole check or cannot be tested.

NAME.mutant starts with the check that must fail, "# sim: OPTIONS" or "# test: PROGRAM...". The second line is a comment that
states the rule that the mutant breaks. A simulator mutant may have a line "# caught: seed N by CHECKER", which names the seed
to try first. A test mutant must have a line "# guards: WHAT", which repeats the first cell of a row of "What destroys data"
in broker/ARCHITECTURE.md. One or more edits follow: a line "--- PATH", then lines that start with " " (context), "-" (removed)
or "+" (added). An edit must match exactly one place. Matching ignores layout, comments and the text of strings, so rewording
does not break a mutant.
"""
import argparse
import collections
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])+'|"(?:\\.|[^"\\]|"\s*")*\"""", re.DOTALL)
TOKEN = re.compile(r"""\w+|'(?:\\.|[^'\\])+'|\S""")
RECORD = re.compile(r'\n# caught: seed (\d+).*')
GUARDS = re.compile(r'\n# guards: (.*)')
SEEDS = 1500
SAMPLE_SEEDS = 8
HANG_SECONDS = 1800  # For one test program or one seed.


class MutantError(Exception):
    """The mutant cannot be tested, or has survived."""


@functools.cache
def blank(text):
    """Replaces comments and the text of strings with spaces, and keeps all positions."""
    def replacement(match):
        size = len(match[0])
        return {'/': ' ' * size, '"': '"'.ljust(size - 1) + '"', "'": match[0]}[match[0][0]]
    return COMMENT_OR_LITERAL.sub(replacement, text)


def find(source, fragment):
    """Yields the (start, end) of each occurrence of the fragment's C tokens."""
    code, wanted = blank(source), TOKEN.findall(blank(fragment))
    if not wanted:
        return
    for candidate in re.finditer(re.escape(wanted[0]), code):
        start = candidate.start()
        if start > 0 and re.match(r'\w\w', code[start - 1:start + 1]):
            continue
        tokens = TOKEN.finditer(code, start)
        if all((token := next(tokens, None)) and token[0] == text for text in wanted):
            yield start, token.end()


def replace_once(source, old, new, name):
    places = list(find(source, old))
    if len(places) != 1:
        raise MutantError(f'an edit matches {len(places)} places in {name}; update the mutant')
    start, end = places[0]
    return source[:start] + new + source[end:]


def destructive_operations(root):
    """Returns the first cell of each row of the table "What destroys data"."""
    section = (root / 'broker/ARCHITECTURE.md').read_text().partition('\n## What destroys data\n')[2].partition('\n## ')[0]
    return re.findall(r'^\| ([^|]+) \| [^|]+ \|', section.partition('|---')[2], re.MULTILINE)


class Mutant:
    def __init__(self, path):
        self.path = path
        self.name = path.stem
        self.header, *self.edits = path.read_text().split('\n--- ')
        check = re.match(r'# (sim:|test:(?= \w))(.*)', self.header)
        if check is None or not self.edits:
            raise MutantError('expected "# sim: OPTIONS" or "# test: PROGRAM...", and an edit')
        self.uses_simulator = check[1] == 'sim:'
        self.words = check[2].split()

    def sources(self, root):
        """Returns the mutated text of each affected file, by its path below `root`."""
        sources = {}
        for edit in self.edits:
            name, *lines = edit.splitlines()
            old, new = ('\n'.join(line[1:] for line in lines if line[:1] != other) for other in '+-')
            sources[name] = replace_once(sources.get(name) or (root / name).read_text(), old, new, name)
        return sources

    def check_guarded_row(self, root):
        rows = GUARDS.findall(self.header)
        if not rows and not self.uses_simulator:
            raise MutantError('a test mutant needs a line "# guards: WHAT"; keep it only if it guards a row of "What destroys data"')
        for row in rows:
            if row not in destructive_operations(root):
                raise MutantError(f'"What destroys data" in broker/ARCHITECTURE.md has no row "{row}"; update the mutant')

    def seeds_and_options(self):
        """Returns the seeds in the order in which to try them, and the simulator's other options."""
        parser = argparse.ArgumentParser(allow_abbrev=False)
        parser.add_argument('--seed', type=int, default=1)
        parser.add_argument('--count', type=int, default=SEEDS)
        search, options = parser.parse_known_args(self.words)
        seeds = [*map(int, RECORD.findall(self.header)), *range(search.seed, search.seed + search.count)]
        return list(dict.fromkeys(seeds)), options

    def record(self, seed, checker):
        header = f'{RECORD.sub("", self.header)}\n# caught: seed {seed} by {checker}'
        self.path.write_text('\n--- '.join([header, *self.edits]))


class Build:
    """A directory that CMake has configured for Ninja, from the sources in `root`."""

    def __init__(self, root, directory):
        self.root = root
        self.directory = directory.resolve()

    def run(self, *command):
        result = subprocess.run(command, cwd=self.directory, capture_output=True, text=True)
        if result.returncode != 0:
            raise MutantError(f'{command[0]} failed in {self.directory}:\n{(result.stdout + result.stderr)[-2000:]}')
        return result.stdout

    def absolute(self, path):
        return os.path.realpath(self.directory / path)

    @functools.cached_property
    def compile_commands(self):
        """The source file and the compiler's command line, by object file."""
        entries = json.loads((self.directory / 'compile_commands.json').read_text())
        return {re.search(r' -o (\S+)', entry['command'])[1]: (entry['file'], entry['command']) for entry in entries}

    @functools.cache
    def control(self, target):
        """Brings a program up to date. Returns its path, its link command, and its objects, including those in libraries."""
        self.run('ninja', target)
        commands = self.run('ninja', '-t', 'commands', target)
        link = shlex.split(next(part for part in commands.splitlines()[-1].split(' && ') if ' -o ' in part))
        link = [word for word in link if not word.startswith('-Wl,--dependency-file')]
        program = self.directory / link[link.index('-o') + 1]
        # A test is a symbolic link to the program of its module, which selects the test by that name.
        return program.with_name(target), link, re.findall(r' -o (\S+\.o) ', commands)

    def dependents(self, objects, name):
        """Returns the objects that are compiled from a source file or include a header."""
        if name.endswith('.c'):
            inputs = {obj: self.compile_commands[obj][:1] for obj in objects}
        else:
            listings = self.run('ninja', '-t', 'deps', *objects).strip().split('\n\n')
            inputs = {obj: listing.split('\n    ')[1:] for obj, listing in zip(objects, listings)}
        wanted = (self.root / name).resolve()
        return [obj for obj, paths in inputs.items()
                if any(path.endswith(wanted.name) and self.absolute(path) == str(wanted) for path in paths)]

    def mutate(self, target, sources, work):
        """Links a program with mutated sources in the directory `work`. Returns the paths of that program and its control."""
        control, link, objects = self.control(target)
        replaced = set()
        for name, text in sources.items():
            (work / name).parent.mkdir(parents=True, exist_ok=True)
            (work / name).write_text(text)
            dependents = self.dependents(objects, name)
            if not dependents:
                raise MutantError(f'{control} is not built from {self.root / name}; check the mutant and --build')
            replaced.update(dependents)
        mutated = [self.compile(obj, work) for obj in sorted(replaced)]
        # The linker takes no member from a static library if an earlier object has defined its symbols.
        linker, *arguments = [word for word in link if word not in replaced]
        arguments[arguments.index('-o') + 1] = work / target
        self.run(linker, *mutated, *arguments)
        return work / target, control

    def compile(self, obj, work):
        source, command = self.compile_commands[obj]
        words = shlex.split(command)
        output = words[words.index('-o') + 1] = work / obj.replace('/', '_')
        mutated = work / os.path.relpath(self.absolute(source), self.root)
        if mutated.exists():
            words[words.index('-c') + 1] = mutated
        # A mutant may leave a variable unused, but a call without a declaration could crash and count as a catch.
        self.run(*words, '-Wno-error', '-Werror=implicit-function-declaration', '-iquote', work)
        return output


def failure_of(program, arguments, work):
    """Runs a program. Returns None if it passes, or else the line that reports its failure."""
    result = subprocess.run([program, *arguments], cwd=work, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                            errors='replace', timeout=HANG_SECONDS)
    if result.returncode == 0:
        return None
    line = re.search(r'^.*(FAILED|[Aa]ssert|barnabas: bug:).*', result.stdout, re.MULTILINE)
    if line is None and result.returncode > 0:
        raise MutantError(f'{program} exited without reporting a failed check:\n{result.stdout[-2000:]}')
    return line[0] if line else f'signal {-result.returncode}'


def checker_of(failure):
    """Returns the source file of the checker or assertion that the simulator's failure names."""
    match = re.search(r'(\w+\.[ch])(\]|:\d+, \w+\))$', failure)
    return match[1] if match else 'a crash'


def catch(mutant, programs, arguments, work):
    """Returns the failure of the mutated program if its control passes with the same arguments, or else None."""
    mutated, control = programs
    failure = failure_of(mutated, arguments, work)
    if failure is not None and (unrelated := failure_of(control, arguments, work)):
        print(f'{mutant.name}: WARNING: {shlex.join([control.name, *arguments])} fails without the mutant: {unrelated}', flush=True)
        return None
    return failure


def try_tests(mutant, build, work):
    for target in mutant.words:
        if failure := catch(mutant, build.mutate(target, mutant.sources(build.root), work), [], work):
            return 'caught', f'by {target}: {failure[:200]}'
    raise MutantError('no test caught it')


def try_seeds(mutant, build, work, options):
    programs = build.mutate('sim', mutant.sources(build.root), work)
    seeds, mode = mutant.seeds_and_options()
    tried = seeds[:options.seeds]
    for seed in tried:
        arguments = [*mode, '--seed', str(seed)]
        if failure := catch(mutant, programs, arguments, work):
            if options.record:
                mutant.record(seed, checker_of(failure))
            return 'caught', f'by {checker_of(failure)} in sim {shlex.join(arguments)}: {failure[:200]}'
    if tried == seeds:
        raise MutantError(f'none of {len(seeds)} seeds caught it')
    stale = ', including the recorded one' if RECORD.search(mutant.header) else ''
    return 'undecided', f'after {len(tried)} of {len(seeds)} seeds{stale}; to finish, run tests/mutants/run.py --record {mutant.name}'


def judge(path, build, options):
    """Returns the mutant's outcome, and the details to print or None."""
    try:
        mutant = Mutant(path)
        if options.check:
            mutant.sources(build.root)
            mutant.check_guarded_row(build.root)
            return 'applied', None
        with tempfile.TemporaryDirectory(prefix='barnabas-mutant.') as directory:
            work = pathlib.Path(directory)
            return try_seeds(mutant, build, work, options) if mutant.uses_simulator else try_tests(mutant, build, work)
    except (MutantError, OSError, subprocess.TimeoutExpired) as error:
        return 'failed', f'with ERROR: {error}'


def revision(root):
    """Returns the commit, or outside a Git checkout a digest of the broker's sources."""
    if (root / '.git').exists():
        return subprocess.check_output(['git', 'rev-parse', 'HEAD'], cwd=root, text=True).strip()
    return hashlib.sha256(b''.join(path.read_bytes() for path in sorted(root.glob('broker/**/*.c')))).hexdigest()


def sample(paths, count, key):
    """Returns `count` mutants. Each has the same chance with every key, so it does not matter which commits CI tests."""
    return sorted(sorted(paths, key=lambda path: hashlib.sha256(f'{key} {path.stem}'.encode()).digest())[:count])


def positive(text):
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse_options(arguments):
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--check', action='store_true', help='only verify that the mutants still apply, and name existing rows')
    parser.add_argument('--build', type=pathlib.Path, metavar='DIR',
                        help='a build directory with tests (default: configure and use build/release)')
    parser.add_argument('--sample', type=positive, metavar='N', help='run N mutants, which the current commit selects')
    parser.add_argument('--seeds', type=positive, metavar='N',
                        help=f'try at most N seeds per mutant (default: all, or {SAMPLE_SEEDS} with --sample)')
    parser.add_argument('--record', action='store_true', help="write each catching seed to the mutant's file")
    parser.add_argument('names', nargs='*', metavar='NAME')
    options = parser.parse_args(arguments)
    if options.check and (options.build or options.sample or options.seeds or options.record):
        parser.error('--check takes no other option')
    if options.sample and not options.seeds:
        options.seeds = SAMPLE_SEEDS
    return options


def main(arguments, root=ROOT):
    options = parse_options(arguments)
    folder = root / 'tests/mutants'
    paths = [folder / f'{name}.mutant' for name in options.names] or sorted(folder.glob('*.mutant'))
    build = Build(root, options.build or root / 'build/release')
    if not options.check and not options.build:
        subprocess.run(['cmake', '--preset', 'release', '-DBARNABAS_TESTS=ON'], cwd=root, check=True, stdout=subprocess.DEVNULL)
    if options.sample:
        paths = sample(paths, options.sample, revision(root))
        print(f'To repeat this sample: tests/mutants/run.py --seeds {options.seeds}', *(path.stem for path in paths), flush=True)
    counts = collections.Counter()
    for path in paths:
        outcome, details = judge(path, build, options)
        counts[outcome] += 1
        if details:
            print(f'{path.stem}: {outcome} {details}', flush=True)
    outcomes = ['applied', 'failed'] if options.check else ['caught', 'undecided', 'failed']
    print(', '.join(f'{counts[outcome]} {outcome}' for outcome in outcomes))
    return 1 if counts['failed'] else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
