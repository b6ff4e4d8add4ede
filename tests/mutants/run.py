#!/usr/bin/env python3
"""Checks that the tests catch deliberate faults.

A mutant is caught if a test program or a simulator seed fails with it and passes without it. The programs of the build
directory are that control. Only the mutated files are compiled, and they are linked in a temporary directory.

A simulator mutant may need hundreds of seeds. If --sample or --seeds ends the search early, the mutant is "undecided",
which is neither a catch nor a failure. The exit status is 1 if a mutant survives its whole check or cannot be tested.

The seed to try first is in seed_hints.txt, whose lines are "NAME SEED CHECKER". Any change to the broker or the simulator can change
what a seed does, so a hint may be stale or missing. That only makes the search longer. --record finds the seeds again, and updates
the hints. It gives every mutant a few seeds before it gives any mutant many, and begins with the hint and the seeds that catch other
mutants. It keeps each result in the build directory for as long as the simulator's program is the same, so an interrupted search
continues where it stopped, and each seed runs only once without a mutant.

A scenario in tests/scenarios names its mutants on lines "Mutant: NAME", and must fail under each. Scenarios run before the mutant's own
check, and --scenarios runs nothing else.

NAME.mutant starts with the check that must fail, "# sim: OPTIONS" or "# test: PROGRAM...". The second line is a comment that
states the rule that the mutant breaks. A test mutant must have a line "# guards: WHAT", which repeats the first cell of a row in
tests/mutants/what-destroys-data.md. One or more edits follow: a line "--- PATH", then lines that start with " " (context),
"-" (removed) or "+" (added). An edit must match exactly one place. Matching ignores layout, comments and the text of strings, so
rewording does not break a mutant.
"""
import argparse
import collections
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import threading

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|'(?:\\.|[^'\\])+'|"(?:\\.|[^"\\]|"\s*")*\"""", re.DOTALL)
TOKEN = re.compile(r"""\w+|'(?:\\.|[^'\\])+'|\S""")
HINTS_FILE = 'tests/mutants/seed_hints.txt'
HINT = re.compile(r'^(\S+) (\d+) (.*)$', re.MULTILINE)
NAMED_MUTANT = re.compile(r'^Mutant: (\S+)$', re.MULTILINE)
SCENARIO_PROGRAM = 'test_scenarios'
GUARDS = re.compile(r'\n# guards: (.*)')
DESTRUCTIVE_OPERATIONS_PAGE = 'tests/mutants/what-destroys-data.md'
SEEDS = 1500
SAMPLE_SEEDS = 8
ROUND_SEEDS = [8, 64, 256]  # The limits of the first rounds of --record.
PROGRESS_FILE = 'mutant-seeds.jsonl'
HANG_SECONDS = 1800  # For one test program or one seed.
BUILD_LOCK = threading.Lock()  # Two ninja processes must not share a build directory.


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
    table = (root / DESTRUCTIVE_OPERATIONS_PAGE).read_text().partition('|---')[2].partition('\n\n')[0]
    return re.findall(r'^\| ([^|]+) \| [^|]+ \|', table, re.MULTILINE)


def scenarios_by_mutant(root):
    """Returns the paths of the scenarios that name each mutant. Those that name none are under None."""
    scenarios = {}
    for path in sorted(root.glob('tests/scenarios/*/*.txt')):
        for name in NAMED_MUTANT.findall(path.read_text()) or [None]:
            scenarios.setdefault(name, []).append(path)
    return scenarios


def scenario_errors(root):
    for name, paths in scenarios_by_mutant(root).items():
        if name is None:
            yield from (f'{path} needs a line "Mutant: NAME"' for path in paths)
        elif not (root / f'tests/mutants/{name}.mutant').exists():
            yield f'{paths[0]} names the mutant {name}, which does not exist'


class Mutant:
    def __init__(self, path):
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
        if not rows and not self.uses_simulator and self.name not in scenarios_by_mutant(root):
            raise MutantError('a test mutant needs a line "# guards: WHAT"; keep it only if it guards a row of "What destroys data"')
        for row in rows:
            if row not in destructive_operations(root):
                raise MutantError(f'{DESTRUCTIVE_OPERATIONS_PAGE} has no row "{row}"; update the mutant')

    def seeds_and_options(self):
        """Returns the seeds to search, and the simulator's other options."""
        parser = argparse.ArgumentParser(allow_abbrev=False)
        parser.add_argument('--seed', type=int, default=1)
        parser.add_argument('--count', type=int, default=SEEDS)
        search, options = parser.parse_known_args(self.words)
        return range(search.seed, search.seed + search.count), options


class SeedHints:
    """The seed that last caught each simulator mutant, and the checker that failed."""

    def __init__(self, root):
        self.path = root / HINTS_FILE
        self.lock = threading.Lock()
        text = self.path.read_text() if self.path.exists() else ''
        self.catches = {name: (int(seed), checker) for name, seed, checker in HINT.findall(text)}

    def seeds(self, name):
        return [self.catches[name][0]] if name in self.catches else []

    def record(self, name, seed, checker):
        """Writes the file, without the hints of mutants that no longer exist."""
        with self.lock:
            self.catches[name] = seed, checker
            self.path.write_text(''.join(f'{name} {seed} {checker}\n' for name, (seed, checker) in sorted(self.catches.items())
                                         if self.path.with_name(f'{name}.mutant').exists()))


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
        # A test is a symbolic link to the program of its module, which selects the test by that name. Ninja may list the
        # commands of other dependencies after the one that links that program.
        for command in re.split(r'\n| && ', self.run('ninja', '-t', 'commands', target)):
            output = re.search(r' -o (\S+)', command)
            path = output and (self.directory / output[1]).with_name(target)
            if output and self.absolute(path) == self.absolute(output[1]):
                link = [word for word in shlex.split(command) if not word.startswith('-Wl,--dependency-file')]
                return path, link, re.findall(r' -o (\S+\.o) ', self.run('ninja', '-t', 'commands', output[1]))
        raise MutantError(f'no command in {self.directory} links the program {target}; check the mutant and --build')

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
    if -result.returncode in (signal.SIGINT, signal.SIGTERM, signal.SIGKILL):
        raise MutantError(f'{program} was stopped by signal {-result.returncode}')
    line = re.search(r'^.*(FAILED|[Aa]ssert|barnabas: bug:).*', result.stdout, re.MULTILINE)
    if line is None and result.returncode > 0:
        raise MutantError(f'{program} exited without reporting a failed check:\n{result.stdout[-2000:]}')
    return line[0] if line else f'signal {-result.returncode}'


def checker_of(failure):
    """Returns the source file of the checker or assertion that the simulator's failure names."""
    match = re.search(r'(\w+\.[ch])(\]|:\d+, \w+\))$', failure)
    return match[1] if match else 'a crash'


def is_catch(mutant, failure, control_failure, command):
    """Returns true if the mutated program has failed, and its control passes. `control_failure` runs that control."""
    if failure is not None and (unrelated := control_failure()):
        print(f'{mutant.name}: WARNING: {shlex.join(command)} fails without the mutant: {unrelated}\n', end='', flush=True)
        return False
    return failure is not None


def try_tests(mutant, build, work):
    for target in mutant.words:
        with BUILD_LOCK:
            mutated, control = build.mutate(target, mutant.sources(build.root), work)
        failure = failure_of(mutated, [], work)
        if is_catch(mutant, failure, lambda: failure_of(control, [], work), [target]):
            return 'caught', f'by {target}: {failure[:200]}'
    raise MutantError('no test caught it')


def try_scenarios(mutant, paths, build, work):
    with BUILD_LOCK:
        mutated, control = build.mutate(SCENARIO_PROGRAM, mutant.sources(build.root), work)
    for path in paths:
        failure = failure_of(mutated, [path], work)
        if not is_catch(mutant, failure, lambda path=path: failure_of(control, [path], work), [SCENARIO_PROGRAM, str(path)]):
            raise MutantError(f'{path} names it, but does not catch it')
    return 'caught', 'by ' + ', '.join(f'{path.parent.name}/{path.name}' for path in paths)


class SeedSearch:
    """Runs simulator seeds, each at most once with the same edits. With `is_kept`, the results outlast the process."""

    def __init__(self, build, is_kept):
        self.build = build
        self.is_kept = is_kept
        self.path = build.directory / PROGRESS_FILE
        self.hints = SeedHints(build.root)
        self.control = None
        self.failures = {}
        self.catches = collections.defaultdict(collections.Counter)  # By the simulator's options, how often each seed has caught.

    def prepare(self):
        """Builds the control, and discards the results of any other program."""
        self.control = self.build.control('sim')[0]
        header = hashlib.sha256(self.control.read_bytes()).hexdigest()
        # The last item is empty, or a line whose write was interrupted.
        lines = self.path.read_text().split('\n')[:-1] if self.is_kept and self.path.exists() else []
        lines = lines if lines[:1] == [header] else [header]
        self.failures = dict(map(json.loads, lines[1:]))
        if self.is_kept:
            self.path.write_text('\n'.join([*lines, '']))

    def failure(self, edits, program, arguments, work):
        """Like failure_of. The function `program` is called only if the result is not known."""
        key = shlex.join([hashlib.sha256('\n'.join(edits).encode()).hexdigest()[:16], *arguments])
        if key not in self.failures:
            self.failures[key] = failure_of(program(), arguments, work)
            if self.is_kept:
                with self.path.open('a') as file:
                    file.write(json.dumps([key, self.failures[key]]) + '\n')
        return self.failures[key]

    def try_seeds(self, mutant, work, limit):
        @functools.cache
        def mutated():
            with BUILD_LOCK:
                return self.build.mutate('sim', mutant.sources(self.build.root), work)[0]

        with BUILD_LOCK:
            if self.control is None:
                self.prepare()
        seeds, mode = mutant.seeds_and_options()
        hinted = self.hints.seeds(mutant.name)
        catches = self.catches[tuple(mode)]
        seeds = list(dict.fromkeys([*hinted, *sorted(seeds, key=lambda seed: -catches[seed])]))
        tried = seeds[:limit]
        for seed in tried:
            arguments = [*mode, '--seed', str(seed)]
            failure = self.failure(mutant.edits, mutated, arguments, work)
            if is_catch(mutant, failure, lambda: self.failure([], lambda: self.control, arguments, work), ['sim', *arguments]):
                catches[seed] += 1
                if self.is_kept:
                    self.hints.record(mutant.name, seed, checker_of(failure))
                return 'caught', f'by {checker_of(failure)} in sim {shlex.join(arguments)}: {failure[:200]}'
        if len(tried) == len(seeds):
            raise MutantError(f'none of {len(seeds)} seeds caught it')
        stale = ', including its hint' if hinted else ''
        return 'undecided', f'after {len(tried)} of {len(seeds)} seeds{stale}; to finish, run tests/mutants/run.py --record {mutant.name}'


def judge(path, search, options, limit):
    """Returns the mutant's outcome, and the details to print or None. It tries at most `limit` seeds, or all for None."""
    try:
        mutant = Mutant(path)
        if options.check:
            mutant.sources(search.build.root)
            mutant.check_guarded_row(search.build.root)
            return 'applied', None
        with tempfile.TemporaryDirectory(prefix='barnabas-mutant.') as directory:
            work = pathlib.Path(directory)
            if scenarios := scenarios_by_mutant(search.build.root).get(mutant.name):
                result = try_scenarios(mutant, scenarios, search.build, work)
                if options.scenarios or mutant.words == [SCENARIO_PROGRAM]:
                    return result
            return search.try_seeds(mutant, work, limit) if mutant.uses_simulator else try_tests(mutant, search.build, work)
    except (MutantError, OSError, subprocess.TimeoutExpired) as error:
        return 'failed', f'with ERROR: {error}'


def judge_all(paths, search, options):
    """Prints each mutant's result as soon as it is final, and returns the outcomes."""
    limits = [limit for limit in ROUND_SEEDS if options.record and limit < (options.seeds or SEEDS)] + [options.seeds]
    outcomes = {}
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for limit in limits:
            for path, (outcome, details) in zip(paths, pool.map(lambda path, limit=limit: judge(path, search, options, limit), paths)):
                outcomes[path] = outcome
                if details and (outcome != 'undecided' or limit == options.seeds):
                    print(f'{path.stem}: {outcome} {details}\n', end='', flush=True)  # One write, because threads print too.
            paths = [path for path in paths if outcomes[path] == 'undecided']
            if paths and limit != options.seeds:
                print(f'{len(paths)} mutants need more than {limit} seeds', flush=True)
    return outcomes.values()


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
    parser.add_argument('--record', action='store_true', help=f"find the simulator mutants' seeds, and write them to {HINTS_FILE}")
    parser.add_argument('--scenarios', action='store_true', help='run only the scenarios, under the mutants that they name')
    parser.add_argument('--jobs', type=positive, default=1, metavar='N', help='test N mutants at a time (default: 1)')
    parser.add_argument('names', nargs='*', metavar='NAME')
    options = parser.parse_args(arguments)
    if options.check and (options.build or options.sample or options.seeds or options.record or options.scenarios):
        parser.error('--check takes no other option')
    if options.sample and not options.seeds:
        options.seeds = SAMPLE_SEEDS
    return options


def main(arguments, root=ROOT):
    options = parse_options(arguments)
    folder = root / 'tests/mutants'
    paths = [folder / f'{name}.mutant' for name in options.names] or sorted(folder.glob('*.mutant'))
    if options.record and not options.names:
        paths = [path for path in paths if path.read_text().startswith('# sim:')]
    if errors := list(scenario_errors(root)):
        print(*errors, sep='\n')
        return 1
    if options.scenarios:
        paths = [path for path in paths if path.stem in scenarios_by_mutant(root)]
    build = Build(root, options.build or root / 'build/release')
    if not options.check and not options.build:
        subprocess.run(['cmake', '--preset', 'release', '-DBARNABAS_TESTS=ON'], cwd=root, check=True, stdout=subprocess.DEVNULL)
    if options.sample:
        paths = sample(paths, options.sample, revision(root))
        print(f'To repeat this sample: tests/mutants/run.py --seeds {options.seeds}', *(path.stem for path in paths), flush=True)
    counts = collections.Counter(judge_all(paths, SeedSearch(build, options.record), options))
    outcomes = ['applied', 'failed'] if options.check else ['caught', 'undecided', 'failed']
    print(', '.join(f'{counts[outcome]} {outcome}' for outcome in outcomes))
    return 1 if counts['failed'] else 0


if __name__ == '__main__':
    sys.exit(main(sys.argv[1:]))
