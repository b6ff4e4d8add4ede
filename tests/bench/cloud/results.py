"""Stores the samples as they arrive, and formats them as a Markdown table."""
import dataclasses
import enum
import json
import statistics

from tests.bench.suite.report import format_median, format_ratios, markdown, paired_ratios

TITLES = {'baseline': 'Baseline', 'barnabas': 'Barnabas', 'barnabas-nosync': 'Barnabas, no syncs',
          'kafka': 'Kafka', 'kafka-autotuned': 'Kafka, autotuned', 'kafka-sync': 'Kafka, syncing'}
COLUMNS = ('Measure', 'File system', 'Unit', *TITLES.values(), 'Barnabas / baseline', 'Target',
           *('Barnabas / ' + title for system, title in TITLES.items() if system.startswith('kafka')))


@dataclasses.dataclass
class Figure:
    title: str
    unit: str
    target: float = None  # The worst acceptable ratio of Barnabas to the baseline.
    kafka_target: float = None  # The worst acceptable ratio of Barnabas to Kafka.
    more_is_better: bool = False


class Schedule(enum.Enum):
    """How the runs of a row are divided among clusters."""
    ALTERNATING = enum.auto()  # Barnabas and the baseline take turns, each time on a new cluster.
    ONE_CLUSTER = enum.auto()  # Each system, also Kafka, makes --pairs runs on one cluster.
    CONCURRENT = enum.auto()  # `measure` takes a list with the system of each run, and returns their samples.


@dataclasses.dataclass
class Row:
    measure: object
    figures: dict
    has_modelled_disks: bool = False
    is_default: bool = True
    schedule: Schedule = Schedule.ALTERNATING


def verdict(figure, ratio, target):
    if target is None:
        return ''
    bound, is_met = ('at least', ratio >= target) if figure.more_is_better else ('at most', ratio <= target)
    return '%s %g: %s' % (bound, target, 'met' if is_met else '**missed**')


def figure_cells(figure, file_system, values):
    """`values` is {system: the figure's value in each run}."""
    cells = {'Measure': figure.title, 'File system': file_system, 'Unit': figure.unit}
    cells.update((title, format_median(values[system])) for system, title in TITLES.items() if system in values)
    ours = values.get('barnabas')
    if ours and 'baseline' in values:
        cells['Barnabas / baseline'] = format_ratios(ours, values['baseline'])
        cells['Target'] = verdict(figure, statistics.median(paired_ratios(ours, values['baseline'])), figure.target)
    for system in values:
        if ours and system.startswith('kafka'):
            ratio = statistics.median(ours) / statistics.median(values[system])
            outcome = verdict(figure, ratio, figure.kafka_target)
            cells['Barnabas / ' + TITLES[system]] = '%#.3g (%s)' % (ratio, outcome) if outcome else '%#.3g' % ratio
    return cells


class Results:
    """A series holds the runs of one system in one row on one file system. With `keep`, stored series stay until they are replaced."""

    def __init__(self, rows, directory, keep):
        self.rows = rows
        directory.mkdir(parents=True, exist_ok=True)
        self.path = directory / 'results.json'
        # {row: {file system: {system: [sample]}}}
        self.series = json.loads(self.path.read_text()) if keep and self.path.exists() else {}
        self.replaced = set()

    def add(self, row, file_system, system, sample):
        systems = self.series.setdefault(row, {}).setdefault(file_system, {})
        if (row, system) not in self.replaced:
            self.replaced.add((row, system))
            systems[system] = []
        systems[system].append(sample)
        self.path.write_text(json.dumps(self.series, indent=1))
        self.path.with_suffix('.md').write_text(self.table())

    def table(self):
        lines = []
        for name, row in self.rows.items():
            for file_system, systems in self.series.get(name, {}).items():
                for key, figure in row.figures.items():
                    values = {system: [sample[key] for sample in samples] for system, samples in systems.items() if key in samples[0]}
                    if values:  # Kafka lacks the figures of an event loop.
                        lines.append(figure_cells(figure, file_system, values))
        columns = [column for column in COLUMNS if any(column in line for line in lines)]
        return markdown([{column: line.get(column, '') for column in columns} for line in lines]) if lines else ''
