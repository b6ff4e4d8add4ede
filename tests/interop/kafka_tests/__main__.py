"""Runs Apache Kafka's own integration tests against barnabasd processes.

A TEST is a suite (clients, streams, server, tools), Class, Class.method or Class.method#INVOCATION, and may contain wildcards. @FILE reads
arguments from a file. Without a TEST, all suites run. The data directories are created in $TMPDIR.

Exit status: 0 if no test failed, 1 if a test failed or a node crashed, 2 if the tests could not be run.

The classes in adapter/ replace Kafka's test kit, so each test gets the nodes and settings that it declares. Where a
test inspects a broker object, the adapter sends a request or reads the log directory. Deleted topics are not held,
and a metadata.version below 3.7-IV2 is raised. Tests on the older QuorumTestHarness construct brokers in the JVM, and
do not run. CI runs those in short.txt. The results and the logs of failed tests stay in build/kafka-tests.
"""
import argparse
import collections
import concurrent.futures
import fnmatch
import json
import os
import queue
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import zipfile
from pathlib import Path

from tests.support.downloads import cached, files_in, maven_jars
from tests.support.java import FAST_START, compiled
from tests.support.programs import BARNABASD, ROOT

HERE = Path(__file__).resolve().parent
# The Maven artifacts whose test jars hold each suite.
SUITES = {"clients": ["kafka-clients-integration-tests"], "streams": ["kafka-streams-integration-tests"],
          "server": ["kafka_2.13", "kafka-server", "kafka-storage"], "tools": ["kafka-tools"]}
OPENED_PACKAGES = ("io", "lang", "nio", "nio.file", "util", "util.concurrent", "util.regex", "util.stream", "text", "time")
# One of Mockito's own assertions fails in a JVM that has both inline and subclass mocks.
JAVA = ["java", "-ea", "-da:org.mockito...", "-Xmx2g", "-Xss4m", *FAST_START, "-XX:-PrintWarnings",
        *(f"--add-opens=java.base/java.{name}=ALL-UNNAMED" for name in OPENED_PACKAGES)]

# name: Class.method; unique_id: JUnit's id of the method.
Method = collections.namedtuple("Method", "suite name unique_id")


def give_up(message):
    print(f"kafka_tests: {message}", file=sys.stderr)
    sys.exit(2)


def matches(name, pattern):
    """Returns whether the pattern selects this test, its method or its class."""
    return any(fnmatch.fnmatchcase(part, pattern) for part in (name, name.partition("#")[0], name.partition(".")[0]))


def may_match(method, pattern):
    """Returns whether the pattern can select an invocation of the method."""
    return pattern == method.suite or matches(method.name, pattern.partition("#")[0])


def test_sources(jars, suite):
    """Yields the arguments with which Worker lists a suite. Of a jar with unit tests, only the tests that use Kafka's test kit count."""
    for artifact in SUITES[suite]:
        jar, = jars.glob(f"{artifact}-[0-9]*-test.jar")
        if artifact.endswith("-integration-tests"):
            yield jar
            continue
        with zipfile.ZipFile(jar) as archive:
            for entry in fnmatch.filter(archive.namelist(), "*Test.class"):
                code, name = archive.read(entry), entry.removesuffix(".class").replace("/", ".")
                if b"common/test/KafkaClusterTestKit" in code:
                    yield name
                elif b"common/test/ClusterInstance" in code:
                    yield f"@{name}"


def prepare():
    """Downloads the jars, compiles the Java sources and lists the tests, unless that is cached. Returns the class path entries."""
    jars = Path(maven_jars("kafka_tests"))

    def fill_runner(classes):
        shutil.copytree(HERE / "runner", classes, dirs_exist_ok=True)
        for path in Path(compiled(HERE / "runner", str(jars))).glob("*.class"):
            shutil.copy(path, classes)
        for suite in SUITES:
            with open(classes / f"{suite}.tests", "w") as out:
                subprocess.run([*JAVA, "-cp", f"{classes}:{jars}/*", "Worker", *test_sources(jars, suite)], stdout=out, check=True)

    runner = cached("kafka-test-runner", [str(jars), str(SUITES), *files_in(HERE / "runner")], fill_runner)
    return compiled(HERE / "adapter", str(jars)), runner, jars


def read_exclusions(methods):
    """Returns the reason for each pattern in exclusions.txt."""
    reasons, reason = {}, None
    for line in (HERE / "exclusions.txt").read_text().splitlines():
        if line.startswith(" "):
            reasons[line.strip()] = reason
        elif line and not line.startswith("#"):
            reason = line
    for pattern in reasons:
        if not any(may_match(method, pattern) for method in methods):
            give_up(f"the exclusion {pattern} matches no test; remove it from exclusions.txt")
    return reasons


class Results:
    """The latest result of each test, which is also appended to results.jsonl."""

    def __init__(self, directory, resume):
        self.lock = threading.Lock()
        self.tests, self.finished, self.costs = {}, set(), collections.defaultdict(collections.Counter)
        path = directory / "results.jsonl"
        if resume and path.exists():
            for line in path.read_text().splitlines():
                self.apply(json.loads(line))
        self.file = open(path, "a" if resume else "w", buffering=1)

    def apply(self, record):
        if "status" in record:
            self.tests[record["name"]] = record
        elif "forget" in record:
            self.tests.pop(record["forget"], None)
        else:
            self.finished.update(record["finished"])
            self.costs[record["class"]].update(wall=record["wall"], cpu=record["cpu"])

    def add(self, **record):
        with self.lock:
            self.apply(record)
            self.file.write(json.dumps(record) + "\n")

    def status(self, name):
        return self.tests.get(name, {}).get("status")


class Worker:
    """A JVM that runs runner/Worker.java, in a process group of its own with the nodes that it starts."""

    def __init__(self, command):
        self.temporary = tempfile.mkdtemp(prefix="barnabas-kafka-tests.")
        self.process = subprocess.Popen([*command, f"-Djava.io.tmpdir={self.temporary}", "Worker"], cwd=self.temporary, text=True,
                                        errors="replace", stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True)

    def send(self, *fields):
        try:
            print(*fields, sep="\t", file=self.process.stdin, flush=True)
        except BrokenPipeError:
            pass  # The next receive() reports it.

    def receive(self, timeout):
        """Returns the fields of the next message, or None if the JVM has exited or has been silent for `timeout` seconds."""
        timer = threading.Timer(timeout, self.kill)
        timer.start()
        try:
            for line in self.process.stdout:
                if line.count("\t") == 2:
                    return line.rstrip("\n").split("\t")
            return None
        finally:
            timer.cancel()

    def cpu_seconds(self):
        """Returns the CPU time of the JVM and of the nodes that have exited."""
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")

    def kill(self):
        if self.process.returncode is None:
            os.killpg(self.process.pid, signal.SIGKILL)

    def close(self):
        self.kill()
        self.process.wait()
        shutil.rmtree(self.temporary, ignore_errors=True)


class Run:
    def __init__(self, options, command, exclusions, results):
        self.options, self.command, self.exclusions, self.results = options, command, exclusions, results
        self.batches, self.batch_count, self.batches_done = queue.SimpleQueue(), 0, 0
        self.workers, self.interrupted, self.crashed = set(), False, False

    def exclusion(self, name):
        return next((reason for pattern, reason in self.exclusions.items() if matches(name, pattern)), None)

    def report(self, status, name, message="", seconds=0.0):
        self.results.add(name=name, status=status, message=message, seconds=round(seconds, 1))
        if status == "failed" or (status == "passed" and not self.options.quiet):
            label = "FAILED" if status == "failed" else "ok"
            print(f"[{self.batches_done}/{self.batch_count}] {label:6} {seconds:5.1f} s  {name}  {message[:300]}".rstrip() + "\n", end="", flush=True)

    def is_due(self, method):
        if self.options.failed and any(self.results.status(name) == "failed" and (matches(name, method.name) or matches(method.name, name))
                                       for name in self.results.tests):
            return True
        return method.name not in self.results.finished and (self.options.resume or not self.options.failed)

    def plan(self, methods):
        """Queues the methods in batches. The tests of a Streams class share a cluster; any other test has its own."""
        self.batches_done = 0
        batches = collections.defaultdict(list)
        for method in methods:
            reason = self.exclusion(method.name)
            if reason:
                for name in [name for name in self.results.tests if matches(name, method.name)]:
                    self.results.add(forget=name)
                self.report("excluded", method.name, reason)
            elif self.is_due(method):
                batches[method.name if method.suite != "streams" else method.name.partition(".")[0]].append(method)
        # The largest batches start first, so that the JVMs finish at about the same time.
        for batch in sorted(batches.items(), key=lambda batch: -len(batch[1])):
            self.batches.put(batch)
        self.batch_count = len(batches)

    def is_selected(self, suite, name, description):
        return (any(pattern == suite or matches(name, pattern) for pattern in self.options.tests) and
                re.search(self.options.variant, description) is not None)

    def admit(self, name):
        if self.exclusion(name):
            self.report("excluded", name, self.exclusion(name))
            return False
        return self.results.status(name) != "passed" and (self.options.failed or self.results.status(name) != "failed")

    def run_batch(self, worker, title, methods):
        """Returns whether the JVM can run another batch."""
        logs = self.options.output / title
        shutil.rmtree(logs, ignore_errors=True)
        logs.mkdir()
        # A failure outside a test, such as in the class's setup, has the name of the class or method.
        for name in {title, *(method.name for method in methods)}:
            if self.options.failed and self.results.status(name) == "failed":
                self.results.add(forget=name)
        start = test_start = time.monotonic()
        cpu_before, current, clean, complete = worker.cpu_seconds(), title, True, True
        worker.send(logs, *(method.unique_id for method in methods))
        while (message := worker.receive(self.options.timeout)) and message[0] != "done":
            kind, name, text = message
            if kind == "ask":
                current, test_start = name, time.monotonic()
                selected = self.is_selected(methods[0].suite, name, text)
                complete &= selected
                worker.send("yes" if selected and self.admit(name) else "no")
            else:
                self.report(kind, name if matches(name, title) else title, text, time.monotonic() - test_start)
                clean &= kind != "failed"
        if self.interrupted:
            return False
        if message is None:
            self.report("failed", current, f"the JVM exited, or the test took more than {self.options.timeout} s")
        if (logs / "crashed").exists():
            self.report("failed", title, (logs / "crashed").read_text())
            self.crashed = True
        elif clean and message:
            shutil.rmtree(logs)
        self.results.add(**{"class": title.partition(".")[0]}, finished=[method.name for method in methods if message and complete],
                         wall=round(time.monotonic() - start, 1), cpu=round(worker.cpu_seconds() - cpu_before, 1))
        self.batches_done += 1
        return not logs.exists() or (message is not None and message[1] == "idle")

    def work(self):
        """Runs batches until none is left. A JVM is replaced if a failed test leaves threads or nodes running."""
        while not self.interrupted and not self.batches.empty():
            worker = Worker(self.command)
            self.workers.add(worker)
            try:
                while not self.interrupted and self.run_batch(worker, *self.batches.get_nowait()):
                    pass
            except queue.Empty:
                pass
            finally:
                self.workers.remove(worker)
                worker.close()

    def interrupt(self, *_):
        self.interrupted = True
        for worker in list(self.workers):
            worker.kill()

    def execute(self, methods):
        self.plan(methods)
        signal.signal(signal.SIGINT, self.interrupt)
        signal.signal(signal.SIGTERM, self.interrupt)
        with concurrent.futures.ThreadPoolExecutor(self.options.jobs) as pool:
            for future in [pool.submit(self.work) for _ in range(min(self.options.jobs, self.batch_count))]:
                future.result()

    def retry(self, methods):
        """Runs the failed tests once more, one at a time, and names those that pass now. A crash is never retried."""
        failed = [name for name in self.results.tests if self.results.status(name) == "failed"]
        if not failed or self.crashed or self.interrupted:
            return
        print(f"Running {len(failed)} failed test(s) again", flush=True)
        # A test that passes has its logs removed, but only those of the first attempt can explain its failure.
        kept = self.options.output / "first-attempt"
        shutil.rmtree(kept, ignore_errors=True)
        for logs in list(self.options.output.glob("*/tests.log")):
            shutil.copytree(logs.parent, kept / logs.parent.name)
        self.options.failed, self.options.resume, self.options.jobs = True, False, 1
        self.execute(methods)
        for name in failed:
            if self.results.status(name) != "failed":
                print(f"passed at the second attempt: {name}; the logs of the first are in {kept}")


def summarize(results, methods, output):
    """Prints the counts of each suite, and writes those of each class with its wall and CPU time. Returns the total counts."""
    suite_of = {method.name.partition(".")[0]: method.suite for method in methods}
    counts = collections.defaultdict(collections.Counter)
    for name, record in sorted(results.tests.items()):
        test_class = name.partition(".")[0]
        for group in (test_class, suite_of[test_class], "total"):
            counts[group][record["status"]] += 1
            counts[group]["waived"] += record["message"].startswith("waived ")
        if record["status"] == "failed":
            print(f"FAILED {name}: {record['message'][:200]}")

    def line(group):
        classes = [name for name, suite in suite_of.items() if group in (name, suite)]
        wall, cpu = (sum(results.costs[name][kind] for name in classes) for kind in ("wall", "cpu"))
        count = counts[group]
        return (f"{group}: {count['passed']} passed ({count['waived']} with a waiver), {count['failed']} failed, {count['excluded']} excluded, "
                f"{count['disabled']} disabled by Kafka; {wall:.0f} s in tests, {cpu:.0f} s of CPU time")

    (output / "classes.txt").write_text("".join(line(name) + "\n" for name in sorted(suite_of) if name in counts))
    print(*(line(suite) for suite in SUITES if suite in counts), sep="\n")
    return counts["total"]


def parse_options():
    parser = argparse.ArgumentParser(prog="python3 -m tests.interop.kafka_tests", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter, fromfile_prefix_chars="@")
    parser.convert_arg_line_to_args = lambda line: [] if line.startswith("#") else line.split()
    parser.add_argument("tests", nargs="*", metavar="TEST", default=list(SUITES))
    parser.add_argument("--barnabasd", type=Path, default=BARNABASD,
                        help="the program to test (default: %(default)s)")
    parser.add_argument("--kafka", action="store_true", help="test the Kafka broker of the test jars instead, without exclusions")
    parser.add_argument("--without", metavar="TEST", action="append", default=[], help="leave out a class or method; may be repeated")
    parser.add_argument("--variant", metavar="REGEX", default="", help="run only invocations whose parameters match, such as Isolated")
    parser.add_argument("-j", "--jobs", type=int, default=4 * len(os.sched_getaffinity(0)), help="JVMs to run at once (default: four per core)")
    parser.add_argument("--output", type=Path, default=ROOT / "build/kafka-tests", help="directory for the results and the logs of failed tests")
    parser.add_argument("--resume", action="store_true", help="keep the results in that directory, and run the tests that have none")
    parser.add_argument("--failed", action="store_true", help="keep the results in that directory, and run the failed tests again")
    parser.add_argument("--retry", action="store_true", help="give failed tests a second attempt, since some assume an idle machine")
    parser.add_argument("--timeout", type=int, default=900, metavar="SECONDS", help="time limit of one test (default: 900)")
    parser.add_argument("--list", action="store_true", help="print the selected methods")
    parser.add_argument("--quiet", action="store_true", help="do not print the tests that pass")
    options = parser.parse_args()
    options.output, options.barnabasd = options.output.resolve(), options.barnabasd.resolve()
    return options


def main():
    options = parse_options()
    try:
        adapter, runner, jars = prepare()
    except (RuntimeError, unittest.SkipTest) as error:
        give_up(f"cannot prepare Kafka's tests: {error}")
    methods = [Method(suite, *line.split("\t")) for suite in SUITES
               for line in (runner / f"{suite}.tests").read_text().splitlines() if "\t[engine:" in line]
    exclusions = {} if options.kafka else read_exclusions(methods)
    for pattern in options.tests:
        if not any(may_match(method, pattern) for method in methods):
            give_up(f"{pattern} matches no test; --list prints the names")
    selected = [method for method in methods if any(may_match(method, pattern) for pattern in options.tests) and
                not any(matches(method.name, pattern) for pattern in options.without)]
    if options.list:
        print(*(method.name for method in selected), sep="\n")
        return 0
    if not options.kafka and not os.access(options.barnabasd, os.X_OK):
        give_up(f"{options.barnabasd} is not a program; build it, or use --barnabasd")

    class_path = f"{runner}:{jars}/*" if options.kafka else f"{adapter}:{runner}:{jars}/*"
    options.output.mkdir(parents=True, exist_ok=True)
    results = Results(options.output, options.resume or options.failed)
    command = [*JAVA, f"-Dbarnabasd={options.barnabasd}", f"-Dbarnabas.waivers={HERE / 'waivers.txt'}", "-cp", class_path]
    run = Run(options, command, exclusions, results)
    run.execute(selected)
    if options.retry:
        run.retry(selected)
    for pattern in exclusions:
        ran_fully = [method for method in selected if may_match(method, pattern) and method.name in results.finished]
        if ran_fully and not any(matches(name, pattern) for name in results.tests):
            give_up(f"the exclusion {pattern} matches no invocation; remove it from exclusions.txt")
    total = summarize(results, methods, options.output)
    print(f"The results and the logs of failed tests are in {options.output}")
    if run.interrupted:
        give_up("interrupted; --resume continues the run")
    if not total:
        give_up("no test was selected")
    return 1 if total["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
