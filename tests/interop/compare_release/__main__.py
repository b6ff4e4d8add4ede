"""Compares Barnabas's schemas, API versions, error codes, settings and feature levels with those of a release of Apache Kafka.

    python3 -m tests.interop.compare_release VERSION

VERSION is a release on Maven Central from 4.0.0 on. The command needs Maven, a JDK and a configured build in $BARNABAS_BUILD
(default build/dev), in which it builds what it needs unless --no-build is given. It prints "KIND NAME ASPECT: details" for each
difference that intended.txt does not list. The exit status is 0 if there is none, 1 if there are some, and 2 after an error.
"""
import argparse
import re
import subprocess
import sys
import unittest
from pathlib import Path

from tests.interop.compare_release import schemas
from tests.support import downloads, java
from tests.support.programs import BARNABASD, BUILD, PRINT_TABLES

FOLDER = Path(__file__).parent


def rows_of(*command):
    return [line.split('\t') for line in subprocess.check_output(command, text=True).splitlines()]


def table_of(*command):
    return {(kind, name): dict(pair.split('=', 1) for pair in pairs) for kind, name, *pairs in rows_of(*command)}


def compare_tables(ours, kafkas):
    """Yields (kind, name, aspect, details) for two tables of the form {(kind, name): {aspect: value}}."""
    for kind, name in ours.keys() | kafkas.keys():
        our, kafka, parent = ours.get((kind, name)), kafkas.get((kind, name)), (kind, name.rpartition('.')[0])
        if our is not None and kafka is not None:
            yield from ((kind, name, aspect, 'Barnabas %s, Kafka %s' % (our.get(aspect), kafka.get(aspect)))
                        for aspect in our.keys() | kafka.keys() if our.get(aspect) != kafka.get(aspect))
        elif (parent in ours) == (parent in kafkas):  # The line about a missing struct stands for its fields.
            details = ', '.join('%s %s' % pair for pair in (our or kafka).items() if pair[1] is not None and pair[0] != 'fields')
            is_message = kind == 'schema' and '.' not in name
            aspect = 'extra' if our else 'missing-' + kafka['versions'] if is_message else 'missing'
            yield kind, name, aspect, 'only in %s (%s)' % ('Barnabas' if our else 'Kafka', details)


def differences(version):
    """Returns {(kind, name, aspect): details}."""
    try:
        jars = downloads.kafka_jars(version)
    except RuntimeError as error:
        cause = re.search(r'\[ERROR\] (.*)', str(error))
        raise RuntimeError('Maven cannot download Apache Kafka %s. Check that this release exists and that Maven Central is reachable.\n%s'
                           % (version, cause[1] if cause else error)) from None
    jvm = java.java(jars=jars, class_path=[java.compiled(FOLDER, jars)], log_level='off')
    rows = [*compare_tables(schemas.own_table(), schemas.kafka_table(jars)),
            *compare_tables(table_of(PRINT_TABLES), table_of(*jvm, 'KafkaTables')), *rows_of(*jvm, 'SettingsTable', BARNABASD)]
    return {(kind, name, aspect): details for kind, name, aspect, details in rows}


def read_intended():
    """Yields (kind, name, aspect) for the entries of intended.txt."""
    has_reason = False
    for number, line in enumerate((FOLDER / 'intended.txt').read_text().splitlines(), 1):
        if not line.startswith(' '):
            has_reason = line.endswith('.') and not line.startswith('#')
        elif has_reason and (entry := re.fullmatch(r' +(\S+) (\S+): (.+)', line)):
            yield from ((entry[1], name, entry[2]) for name in entry[3].split())
        else:
            raise RuntimeError('intended.txt:%d: expected "KIND ASPECT: NAME..." below a sentence that gives the reason' % number)


def release_number(version):
    parts = re.fullmatch(r'(\d+)\.(\d+)\.(\d+)(?:-\w+)?', version)
    if not parts or int(parts[1]) < 4:
        raise RuntimeError('cannot compare with "%s": give a release from 4.0.0 on, such as %s' % (version, downloads.kafka_version()))
    return [int(part) for part in parts.groups()]


def main():
    parser = argparse.ArgumentParser('compare_release', description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--no-build', action='store_true', help='use the programs as they are, without building them first')
    parser.add_argument('version', metavar='VERSION', help='a release of Apache Kafka, such as 4.4.0')
    args = parser.parse_args()
    is_older = release_number(args.version) < release_number(downloads.kafka_version())
    if not args.no_build:
        downloads.run('cmake', '--build', BUILD, '--target', 'barnabasd', 'print_tables')
    found, intended = differences(args.version), set(read_intended())
    report = {key: details for key, details in found.items() if key not in intended}
    if not is_older:  # An older release may lack the subject of an entry.
        report.update(dict.fromkeys(intended - found.keys(), 'listed in intended.txt, but not found'))
    for key in sorted(report):
        print('%s: %s' % (' '.join(key), report[key]))
    print('%d differences from Apache Kafka %s, besides %d intended ones' % (len(report), args.version, len(intended & found.keys())))
    return 1 if report else 0


if __name__ == '__main__':
    try:
        sys.exit(main())
    except (RuntimeError, OSError, subprocess.CalledProcessError, unittest.SkipTest) as problem:
        print('compare_release: %s' % problem, file=sys.stderr)
        sys.exit(2)
