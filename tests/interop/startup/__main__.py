"""Compares what starts Apache Kafka and Barnabas, and which clients they admit. See harness.py."""
import argparse
import fnmatch
import importlib
import os
import pkgutil
import sys
import tempfile
import textwrap
from pathlib import Path

from tests.support.programs import BARNABASD

from . import harness, inputs


def compare(context, case, name, options):
    """Prints the outcome of one input, and returns whether it passed."""
    kafka = None if options.without_kafka else harness.run_kafka(context, case)
    if options.only_kafka:
        print(f"{name}: Kafka {kafka}\n{textwrap.indent(kafka.output, '    ')}".rstrip(), flush=True)
        return True
    problems = list(harness.find_problems(context, case, kafka))
    reason = case.refusal.reason if case.refusal else case.tolerance
    print(f"FAILED  {name}" if problems else f"differs {name}: {reason}" if reason else f"same    {name}", flush=True)
    for problem in problems:
        print(textwrap.indent(problem.rstrip(), "    "), flush=True)
    return not problems


def main(argv):
    parser = argparse.ArgumentParser(prog="tests.interop.startup", description=__doc__)
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="MODULE[/INPUT]", help="may contain wildcards")
    group = parser.add_mutually_exclusive_group()
    group.add_argument("--without-kafka", action="store_true", help="rely on the verdict that each input declares")
    group.add_argument("--only-kafka", action="store_true", help="only print Kafka's verdicts and errors")
    parser.add_argument("--java-log", default=os.devnull, metavar="FILE", help="where Kafka's log goes")
    options = parser.parse_args(argv)
    patterns = [pattern if "/" in pattern else pattern + "/*" for pattern in options.patterns]
    results = []
    with tempfile.TemporaryDirectory(prefix="barnabas-startup.") as work, open(options.java_log, "w") as log:
        java = harness.Java(log)
        try:
            for module in pkgutil.iter_modules(inputs.__path__):
                if not any(fnmatch.fnmatch(module.name, pattern.split("/")[0]) for pattern in patterns):
                    continue
                context = harness.Context(Path(work, module.name), java, log, BARNABASD)
                context.folder.mkdir()
                for case in importlib.import_module(f"{inputs.__name__}.{module.name}").generate(context):
                    name = f"{module.name}/{case.name}"
                    if any(fnmatch.fnmatch(name, pattern) for pattern in patterns):
                        results.append(compare(context, case, name, options))
        finally:
            java.close()
    print(f"{len(results)} inputs, {results.count(False)} failed")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
