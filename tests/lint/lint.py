#!/usr/bin/env python3
"""Checks the source tree against the project's coding rules.

With an up-to-date build BUILD of ROOT, module dependencies and call cycles are checked too. Each finding is printed as "file:line:
problem: remedy". The exit status is 1 if any finding is not advisory. To suppress a finding, list it in
tests/lint/exceptions.txt.

--lower-baselines first records the functions and call cycles that have shrunk. It never adds or raises an entry, and
a baseline that is higher than in an earlier commit is an error.
"""

import argparse
import gc
import re
import sys

import checks_audit
import checks_baseline_history
import checks_complexity
import checks_determinism
import checks_features
import checks_python
import checks_headers
import checks_layering
import checks_markdown
import checks_page_references
import checks_settings
import checks_source_style
import checks_terms
from source_tree import Finding, Tree

EXCEPTIONS = "tests/lint/exceptions.txt"
ADVISORY = {"file-length", "history"}
SUPPRESSIBLE = {"term", "file-length", "function-length", "call", "columns", "setting", "setting-name", "sys-path", "page", "commit"}


class Exceptions:
    def __init__(self, tree):
        self.rows = {}
        self.findings = []
        if EXCEPTIONS not in tree.files:
            return
        for number, line in tree.lines(EXCEPTIONS):
            if not line.strip() or line.startswith("#"):
                continue
            match = re.match(r"(\S+) ([^\s:]+)(?: ([^\s:]+))?: (\S+ \S+ .*\.)$", line)
            if not match or match.group(1) not in SUPPRESSIBLE:
                self.findings.append(Finding(
                    "exception", EXCEPTIONS, number, "expected 'RULE PATH [NAME]: A reason.'",
                    "rules are " + ", ".join(sorted(SUPPRESSIBLE))))
                continue
            self.rows[match.group(1, 2, 3)] = [number, False]

    def suppresses(self, finding):
        for name in (finding.name or None, None):
            row = self.rows.get((finding.rule, finding.path, name))
            if row is not None:
                row[1] = True
                return True
        return False

    def unused(self):
        for (rule, path, name), (number, used) in self.rows.items():
            if not used:
                yield Finding("exception", EXCEPTIONS, number,
                              f"{rule} {path}{' ' + name if name else ''} is no longer needed",
                              "remove the line")


def run(root, build=None):
    tree = Tree(root, build)
    checks = (checks_source_style.CHECKS + checks_python.CHECKS + checks_layering.CHECKS
              + checks_settings.CHECKS + checks_markdown.CHECKS + checks_page_references.CHECKS
              + checks_complexity.CHECKS + checks_determinism.CHECKS + checks_headers.CHECKS
              + checks_baseline_history.CHECKS + checks_terms.CHECKS + checks_audit.CHECKS
              + checks_features.CHECKS)
    if build:
        checks = checks + checks_layering.MODULE_CHECKS + checks_complexity.MODULE_CHECKS
    exceptions = Exceptions(tree)
    findings = list(exceptions.findings)
    for check in checks:
        findings.extend(f for f in check(tree) if not exceptions.suppresses(f))
    findings.extend(exceptions.unused())
    return findings


def lower_baselines(root, build):
    tree = Tree(root, build)
    if not tree.modules or tree.unbuilt_modules():
        sys.exit("lint: --lower-baselines needs a build directory in which all modules are built")
    checks_complexity.lower_baselines(tree)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--lower-baselines", action="store_true")
    parser.add_argument("root", metavar="ROOT")
    parser.add_argument("build", metavar="BUILD", nargs="?")
    args = parser.parse_args()
    gc.disable()  # The checks make no reference cycles, and searching the syntax trees for them is slow.
    if args.lower_baselines:
        lower_baselines(args.root, args.build)
    findings = run(args.root, args.build)
    for finding in findings:
        print(f"{finding} (advisory)" if finding.rule in ADVISORY else finding)
    errors = sum(finding.rule not in ADVISORY for finding in findings)
    print(f"lint: {errors} errors")
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
