"""Draws latency.svg and scale.svg beside a results file. Usage: plots.py RESULTS_JSON"""
import json
import os
import statistics
import sys

import matplotlib
from matplotlib import figure, ticker

STYLES = {'Kafka': dict(color='#d55e00', marker='s'), 'Barnabas': dict(color='#0072b2', marker='o'),
          'Floor': dict(color='#777777', linestyle='--')}
PLAIN_NUMBERS = ticker.StrMethodFormatter('{x:,g}')


def draw_latency(axes, row):
    positions = [100 / (100 - percent) for percent in row['percentiles']]
    for name, runs in row['samples'].items():
        axes.loglog(positions, [statistics.median(values) / 1000 for values in zip(*runs)], label=name, markersize=4, **STYLES.get(name, {}))
    axes.set_xticks(positions, ['%g' % percent for percent in row['percentiles']])
    axes.yaxis.set_major_locator(ticker.LogLocator(subs=(1, 3)))
    axes.yaxis.set_major_formatter(PLAIN_NUMBERS)
    axes.set(xlabel='percentile', ylabel='produce latency, ms')


def draw_curve(axes, row):
    for label, points in row['curves'].items():
        axes.semilogx(*zip(*points), label=label, marker='o', markersize=4)
    axes.xaxis.set_major_formatter(PLAIN_NUMBERS)
    axes.set(xlabel=row['x_label'], ylim=(0, axes.get_ylim()[1] * 1.2))


def save(rows, draw, path):
    if not rows:
        return
    page = figure.Figure(figsize=(4.5 * len(rows), 3.2), layout='constrained')
    for axes, row in zip(page.subplots(1, len(rows), squeeze=False)[0], rows):
        draw(axes, row)
        axes.set_title('%s\n(%s)' % (row['title'], row['file_system']))
        axes.minorticks_off()
        axes.grid(alpha=0.3)
        axes.legend(frameon=False)
    page.savefig(path, metadata={'Date': None, 'Creator': None})


if __name__ == '__main__':
    matplotlib.rcParams.update({'svg.fonttype': 'none', 'svg.hashsalt': 'fixed', 'font.size': 9})
    with open(sys.argv[1]) as file:
        results = json.load(file)['rows']
    for kind, function, name in (('latency', draw_latency, 'latency.svg'), ('curve', draw_curve, 'scale.svg')):
        save([row for row in results if row['kind'] == kind], function, os.path.join(os.path.dirname(sys.argv[1]), name))
