"""Collects paired samples, and formats the results as Markdown tables."""
import statistics
import sys
import time

FLOOR_MARGIN = 1.25
START = time.monotonic()


def progress(message):
    print('[%4.0f s] %s' % (time.monotonic() - START, message), file=sys.stderr, flush=True)


def alternate(measure, cases, rounds):
    """Returns a list of samples for each case. The order of the cases is reversed in every other round."""
    samples = [[] for _ in cases]
    for number in range(rounds):
        for index in range(len(cases))[::-1 if number % 2 else 1]:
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


def markdown(header, rows):
    return ''.join('| %s |\n' % ' | '.join(cells) for cells in [header, ['---'] * len(header), *rows])


def comparison_cells(row):
    samples = row['samples']
    cells = {'Workload': row['title'], 'Unit': row['unit'], **{name: format_median(values) for name, values in samples.items()}}
    floor_ratio = statistics.median(paired_ratios(samples['Barnabas'], samples['Floor']))
    cells['Barnabas / floor'] = '%.2f' % floor_ratio
    if 'Baseline' in samples:
        cells['Barnabas / baseline'] = format_ratios(samples['Barnabas'], samples['Baseline'])
    if 'Kafka' in samples:
        ratios = paired_ratios(samples['Kafka'], samples['Barnabas'])
        ratio = statistics.median(ratios)
        cells['Kafka / Barnabas'] = '%.2f (%.1f to %.1f)' % (ratio, min(ratios), max(ratios))
        cells['Target'] = '' if row['target'] is None else '%g: %s' % (
            row['target'], 'met' if ratio >= row['target'] else 'near the floor' if floor_ratio <= FLOOR_MARGIN else 'missed')
    return cells


def ratio_cells(row):
    return {'Measurement': row['title'], 'Unit': row['unit'], 'Cost': format_median(row['samples']),
            'Reference': format_median(row['reference']), 'Ratio': '%.2f' % row['ratio'],
            'At most': '%g: %s' % (row['limit'], 'met' if row['ratio'] <= row['limit'] else 'missed')}


def tables(rows):
    groups = [[cells(row) for row in rows if row['kind'] == kind] for kind, cells in (('comparison', comparison_cells), ('ratio', ratio_cells))]
    return '\n'.join(markdown(list(group[0]), [cells.values() for cells in group]) for group in groups if group)
