"""Collects paired samples, and formats the results as Markdown tables."""
import statistics
import sys
import time

FLOOR_MARGIN = 1.25
START = time.monotonic()


def progress(message):
    print('[%4.0f s] %s' % (time.monotonic() - START, message), file=sys.stderr, flush=True)


def alternate(measure, cases, rounds):
    """Returns a list of samples for each case. The order of the cases is reversed in every other round, and then rotated.

    A case that always ran second of three took 14 % more CPU time for large writes, whichever program it was.
    """
    samples = [[] for _ in cases]
    for number in range(rounds):
        for position in range(len(cases))[::-1 if number % 2 else 1]:
            index = (position + number // 2) % len(cases)
            samples[index].append(measure(cases[index]))
    return samples


def paired_ratios(numerators, denominators):
    return [numerator / denominator for numerator, denominator in zip(numerators, denominators)]


def ratio_row(title, unit, limit, samples, reference):
    return dict(kind='ratio', title=title, unit=unit, limit=limit, samples=samples, reference=reference,
                ratio=statistics.median(paired_ratios(samples, reference)))


def curve_row(title, x_label, curves):
    """`curves` is {label: {x: y}}."""
    return dict(kind='curve', title=title, x_label=x_label, curves={label: list(curve.items()) for label, curve in curves.items()})


def format_median(samples):
    value = statistics.median(samples)
    return f'{value:,.0f}' if value >= 100 else f'{value:#.3g}'


def format_ratios(numerators, denominators):
    """Returns the median of the paired ratios, and their quartiles, which show how much of a difference is noise."""
    ratios = sorted(paired_ratios(numerators, denominators))
    return '%.2f (%.2f to %.2f)' % (statistics.median(ratios), ratios[len(ratios) // 4], ratios[-1 - len(ratios) // 4])


def markdown(rows):
    """Each row is {column: text}, and may lack columns."""
    header = list(dict.fromkeys(column for row in sorted(rows, key=len, reverse=True) for column in row))
    lines = [header, ['---'] * len(header), *([row.get(column, '') for column in header] for row in rows)]
    return ''.join('| %s |\n' % ' | '.join(cells) for cells in lines)


def verdict(target, is_met, floor_ratio):
    return '%g: %s' % (target, 'met' if is_met else 'near the floor' if floor_ratio <= FLOOR_MARGIN else 'missed')


def comparison_cells(row):
    samples = row['samples']
    cells = {'Workload': row['title'], 'File system': row['file_system'], 'Unit': row['unit'], **{name: format_median(values) for name, values in samples.items()}}
    floor_ratio = statistics.median(paired_ratios(samples['Barnabas'], samples['Floor']))
    cells['Barnabas / floor'] = '%.2f' % floor_ratio
    if 'Baseline' in samples:
        cells['Barnabas / baseline'] = format_ratios(samples['Barnabas'], samples['Baseline'])
    if 'Baseline' in samples and row['baseline_target']:
        limit = 1 / row['baseline_target']
        cells['At most'] = verdict(limit, statistics.median(paired_ratios(samples['Barnabas'], samples['Baseline'])) <= limit, floor_ratio)
    if 'Kafka' in samples:
        ratios = paired_ratios(samples['Kafka'], samples['Barnabas'])
        ratio = statistics.median(ratios)
        cells['Kafka / Barnabas'] = '%.2f (%.1f to %.1f)' % (ratio, min(ratios), max(ratios))
        cells['Target'] = '' if row['target'] is None else verdict(row['target'], ratio >= row['target'], floor_ratio)
    return cells


def ratio_cells(row):
    return {'Measurement': row['title'], 'File system': row['file_system'], 'Unit': row['unit'], 'Cost': format_median(row['samples']),
            'Reference': format_median(row['reference']), 'Ratio': '%.2f' % row['ratio'],
            'At most': '' if row['limit'] is None else '%g: %s' % (row['limit'], 'met' if row['ratio'] <= row['limit'] else 'missed')}


def tables(rows):
    groups = [[cells(row) for row in rows if row['kind'] == kind] for kind, cells in (('comparison', comparison_cells), ('ratio', ratio_cells))]
    return '\n'.join(markdown(group) for group in groups if group)
