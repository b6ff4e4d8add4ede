"""Turns samples into tables of ratios against the targets, and into a plot of the cost per partition."""
import collections
import importlib.util
import json
import os
import statistics

from tests.bench.suite.report import format_median, markdown, progress

SYSTEMS = ('Kafka', 'Baseline', 'Barnabas')
SAMPLES_FILE = 'samples.jsonl'
GROWTH_REFERENCE_SIZE, MAX_GROWTH = 30_000, 1.5

# At `size` partitions, the ratio to the baseline should be at most `max_ratio`. `max_value` applies at every size.
Measure = collections.namedtuple('Measure', 'row key title size max_ratio max_value', defaults=(None, None, None))
MEASURES = [
    Measure('create', 'total_cpu_s', 'Creation: CPU s', 100_000, 0.2),
    Measure('create', 'rss_mb', 'Creation: RSS afterwards, MB', 100_000, 0.12),
    Measure('create', 'p99_ms', "Creation: another producer's p99, ms", 100_000, 0.02),
    Measure('failover', 'time_s', 'Failover: s until all have leaders', 100_000, 0.4),
    Measure('failover', 'cpu_s', 'Failover: CPU s until then', 100_000, 0.5),
    Measure('failover', 'total_cpu_s', 'Failover: CPU s in all'),
    Measure('failover', 'p99_ms', "Failover: another producer's p99, ms"),
    Measure('failover', 'turn_ms', 'Failover: longest turn, ms', max_value=50),
    Measure('restart', 'time_s', 'Restart: s until the ISRs are full'),
    Measure('restart', 'total_cpu_s', 'Restart: CPU s'),
    Measure('restart', 'rss_mb', 'Restart: RSS afterwards, MB'),
    Measure('restart', 'turn_ms', 'Restart: longest turn, ms', max_value=50),
    Measure('shutdown', 'total_cpu_s', 'Shutdown: CPU s'),
    Measure('shutdown', 'p99_ms', "Shutdown: another producer's p99, ms", 100_000, 0.2),
    Measure('shutdown', 'turn_ms', 'Shutdown: longest turn, ms', max_value=50),
    Measure('shutdown', 'incomplete', 'Shutdown: share of runs that did not complete', max_value=0),
    Measure('first-write', 'total_cpu_s', 'First record to each partition: CPU s', 30_000, 0.6),
    Measure('recovery', 'time_s', 'Recovery: s until the active logs are in sync', 30_000, 0.2),
    Measure('recovery', 'total_time_s', 'Recovery: s until all logs are in sync'),
    Measure('recovery-alone', 'time_s', 'Recovery of a single node: s until the active logs accept records', 30_000, 0.2),
    Measure('controller', 'time_s', 'Controller crash: s until 30 nodes know the new one', 10_000, 0.3),
    Measure('console', 'refresh_ms', 'Console: CPU ms per refresh', 100_000, 0.3),
    Measure('scrape', 'size_mb', 'One scrape, MB', max_value=5),
    Measure('old-data', 'fresh_s_per_gb', 'Consuming fresh data: CPU s/GB'),
    Measure('old-data', 'old_s_per_gb', 'Consuming old data: CPU s/GB'),
    Measure('old-data', 'old_to_fresh', 'Consuming old data, against fresh data', max_value=1.25),
]
PLOTS = [('create', 'total_cpu_s', 'Creation, CPU µs', 1e6), ('create', 'rss_mb', 'Memory of a node, KB', 1e3),
         ('first-write', 'total_cpu_s', 'First record, CPU µs', 1e6), ('failover', 'total_cpu_s', 'Failover, CPU µs', 1e6),
         ('restart', 'total_cpu_s', 'Restart, CPU µs', 1e6), ('shutdown', 'total_cpu_s', 'Controlled shutdown, CPU µs', 1e6)]


def collect(samples, row, key):
    """Returns {(size, percent written, file system): {system: the median of its runs}}, ordered by size."""
    runs = collections.defaultdict(lambda: collections.defaultdict(list))
    for sample in samples:
        if sample['row'] == row and key in sample['values']:
            runs[sample['size'], sample['written'], sample['file_system']][sample['system']].append(sample['values'][key])
    average = statistics.mean if key == 'incomplete' else statistics.median  # A median would hide a rare failure.
    return {case: {system: average(values) for system, values in runs[case].items()} for case in sorted(runs)}


def verdict(value, limit):
    return '%g: %s' % (limit, 'met' if value <= limit else 'missed')


def case_cells(measure, size, written, file_system):
    return {'Measure': measure.title, 'Partitions': f'{size:,}' + (f', {written} % written' if written else ''), 'File system': file_system}


def comparison_rows(samples):
    for measure in MEASURES:
        for case, costs in collect(samples, measure.row, measure.key).items():
            cells = case_cells(measure, *case) | {system: format_median([costs[system]]) if system in costs else '' for system in SYSTEMS}
            cells |= {'Barnabas / baseline': '', 'At most': ''}
            if 'Barnabas' in costs and costs.get('Baseline'):
                ratio = costs['Barnabas'] / costs['Baseline']
                cells['Barnabas / baseline'] = '%.3g' % ratio
                if case[0] == measure.size:
                    cells['At most'] = 'ratio ' + verdict(ratio, measure.max_ratio)
            if 'Barnabas' in costs and measure.max_value is not None:
                cells['At most'] = verdict(costs['Barnabas'], measure.max_value)
            yield cells


def growth_rows(samples):
    for measure in (measure for measure in MEASURES if measure.key in ('total_cpu_s', 'rss_mb')):
        per_partition = {case: costs['Barnabas'] / case[0] for case, costs in collect(samples, measure.row, measure.key).items() if 'Barnabas' in costs}
        for case, cost in per_partition.items():
            if case[0] > GROWTH_REFERENCE_SIZE and (reference := per_partition.get((GROWTH_REFERENCE_SIZE, *case[1:]))):
                yield case_cells(measure, *case) | {f'Per partition, against {GROWTH_REFERENCE_SIZE:,}': '%.2f' % (cost / reference),
                                                    'At most': verdict(cost / reference, MAX_GROWTH)}


def tables(samples):
    parts = [markdown(rows) for rows in (list(comparison_rows(samples)), list(growth_rows(samples))) if rows]
    return '\n'.join(parts + ['{system} failed in {row} at {size:,} partitions: {error}\n'.format(**sample) for sample in samples if sample['error']])


def plot(samples, path):
    from tests.bench.suite import plots  # Only the plot needs matplotlib.
    plots.matplotlib.rcParams.update({'svg.fonttype': 'none', 'svg.hashsalt': 'fixed', 'font.size': 9})
    page, lines = plots.figure.Figure(figsize=(10, 5.6), layout='constrained'), {}
    for axes, (row, key, title, factor) in zip(page.subplots(2, 3, sharex=True).flat, PLOTS):
        curves = collections.defaultdict(list)
        for (size, written, file_system), costs in collect(samples, row, key).items():
            for system, cost in costs.items():
                curves[system, written, file_system].append((size, cost / size * factor))
        for (system, written, file_system), points in curves.items():
            label = '%s (%s%s)' % (system, file_system, ', %d %% written' % written if written else '')
            style = plots.STYLES.get(system, dict(color='#777777', marker='^'))
            lines[label], = axes.loglog(*zip(*points), markersize=4, linestyle=':' if written else '-', **style)
        if costs := [cost for points in curves.values() for _, cost in points]:
            axes.set_ylim(min(costs) / 3, max(costs) * 3)
            axes.yaxis.set_major_locator(plots.ticker.LogLocator(subs=(1, 3)))
        axes.set_title(title + ' per partition', fontsize=9)
    for axes in page.axes:
        axes.set_xticks(sorted({sample['size'] for sample in samples if sample['row'] == 'create'}))
        axes.xaxis.set_major_formatter(plots.ticker.EngFormatter(sep=''))
        axes.yaxis.set_major_formatter(plots.PLAIN_NUMBERS)
        axes.minorticks_off()
        axes.grid(alpha=0.3)
    page.supxlabel('partitions, with three replicas on three nodes', fontsize=9)
    page.legend(lines.values(), lines, loc='lower center', bbox_to_anchor=(0.5, 1), ncol=4, frameon=False)
    page.savefig(path, bbox_inches='tight', metadata={'Date': None, 'Creator': None})


def update(directory):
    """Writes the tables and the plot for all the samples in `directory`, and returns the tables."""
    with open(os.path.join(directory, SAMPLES_FILE), 'a+') as file:
        file.seek(0)
        samples = [json.loads(line) for line in file]
    markdown_text = tables(samples)
    with open(os.path.join(directory, 'results.md'), 'w') as file:
        file.write(markdown_text)
    if len(collect(samples, 'create', 'total_cpu_s')) > 1:
        if importlib.util.find_spec('matplotlib'):
            plot(samples, os.path.join(directory, 'cost_per_partition.svg'))
        else:
            progress('skipped the plot, because this Python has no matplotlib')
    return markdown_text
