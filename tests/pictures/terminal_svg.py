"""Converts the output of `tmux capture-pane -e` to an SVG picture or animation.

Blocks and lines are drawn as shapes, as terminals draw them, so that they join up in any font.
"""
import itertools
import re
from collections import defaultdict, namedtuple
from xml.sax.saxutils import escape

WIDTH, HEIGHT, MARGIN = 9, 19, 12
FOREGROUND, BACKGROUND = '#dcdfe4', '#181a20'
DIM = '#9a9fa9'
LIGHT = {FOREGROUND: '#24292f', BACKGROUND: '#fafafa', DIM: '#666b73'}
ANSI = ['#000000', '#f0696e', '#8ccd78', '#ebc364', '#3465a4', '#c882e1', '#5ac3cd', '#e5e5e5']
BLOCKS = '▁▂▃▄▅▆▇█'
# Each path starts at the centre of its cell.
LINES = {'│': 'm0-9.5v19', '┤': 'h-4m4-9.5v19', '┴': 'v-9.5m-4.5 9.5h9', '╭': 'm0 9.5v-5q0-4.5 4.5-4.5', '╮': 'm0 9.5v-5q0-4.5-4.5-4.5',
         '╰': 'm0-9.5v5q0 4.5 4.5 4.5', '╯': 'm0-9.5v5q0 4.5-4.5 4.5', '┬': 'v9.5m-4.5-9.5h9', '├': 'h4.5m-4.5-9.5v19',
         '└': 'm0-9.5v9.5h4.5', '┘': 'm0-9.5v9.5h-4.5'}
BRAILLE_DOTS = [(2, 2), (2, 7), (2, 12), (6.5, 2), (6.5, 7), (6.5, 12), (2, 16.5), (6.5, 16.5)]  # In the order of their bits.
Style = namedtuple('Style', 'foreground background bold dim underline reverse',
                   defaults=(FOREGROUND, BACKGROUND, False, False, False, False))
SGR = {0: Style()._asdict(), 1: {'bold': True}, 2: {'dim': True}, 4: {'underline': True}, 7: {'reverse': True},
       39: {'foreground': FOREGROUND}, 49: {'background': BACKGROUND}}


def xterm_colour(number):
    if number < 16:
        return ANSI[number % 8]
    if number >= 232:
        return '#' + '%02x' % (8 + 10 * (number - 232)) * 3
    return '#' + ''.join('%02x' % (0, 95, 135, 175, 215, 255)[(number - 16) // step % 6] for step in (36, 6, 1))


def apply_sgr(style, parameters):
    codes = (int(code or 0) for code in parameters.split(';'))
    for code in codes:
        if code in SGR:
            style = style._replace(**SGR[code])
        elif 30 <= code <= 48:
            number = (next(codes), next(codes))[1] if code % 10 == 8 else code % 10
            style = style._replace(**{'foreground' if code < 40 else 'background': xterm_colour(number)})
        else:
            raise ValueError('unsupported SGR code %d' % code)
    return style


def is_braille(character):
    return '\u2800' <= character <= '\u28ff'


def draw_run(x, y, text, style):
    """Yields the SVG elements for text that has a single style."""
    ink, paper = (style.background, style.foreground) if style.reverse else (style.foreground, style.background)
    ink = DIM if style.dim else ink
    if paper != BACKGROUND:
        yield f'<rect x="{x}" y="{y}" width="{len(text) * WIDTH}" height="{HEIGHT}" fill="{paper}"/>'
    for shape, characters in itertools.groupby(text, lambda c: c if c in BLOCKS + '─ ' or c in LINES or is_braille(c) else None):
        word = ''.join(characters)
        width = len(word) * WIDTH
        if shape is None:
            more = ' font-weight="bold"' * style.bold + ' text-decoration="underline"' * style.underline
            yield f'<text x="{x}" y="{y + 14}" textLength="{width}" fill="{ink}"{more}>{escape(word)}</text>'
        elif shape in BLOCKS:
            height = HEIGHT * (BLOCKS.index(shape) + 1) // 8
            yield f'<rect x="{x}" y="{y + HEIGHT - height}" width="{width}" height="{height}" fill="{ink}"/>'
        elif is_braille(shape):
            dots = ''.join(f'M{left + dx} {y + dy}h0' for left in range(x, x + width, WIDTH)
                           for bit, (dx, dy) in enumerate(BRAILLE_DOTS) if ord(shape) >> bit & 1)
            yield f'<path d="{dots}" stroke="{ink}" stroke-width="3" stroke-linecap="round"/>'
        elif shape == '─':
            yield f'<path d="M{x} {y + HEIGHT / 2}h{width}" stroke="{ink}"/>'
        elif shape in LINES:
            for left in range(x, x + width, WIDTH):
                yield f'<path d="M{left + WIDTH / 2} {y + HEIGHT / 2}{LINES[shape]}" stroke="{ink}"/>'
        x += width


def elements_of(capture):
    """Yields the SVG elements of a screen. Every character of `capture` must be one cell wide."""
    style = Style()
    for row, line in enumerate(capture.splitlines()):
        x = MARGIN
        for index, part in enumerate(re.split(r'\x1b\[([\d;]*)m', line)):
            if index % 2:
                style = apply_sgr(style, part)
            elif part:
                yield from draw_run(x, MARGIN + row * HEIGHT, part, style)
                x += len(part) * WIDTH


def size_of(columns, rows):
    return columns * WIDTH + 2 * MARGIN, rows * HEIGHT + 2 * MARGIN


def document(columns, rows, body):
    width, height = size_of(columns, rows)
    return '\n'.join([f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" '
                      'font-family="DejaVu Sans Mono, Menlo, Consolas, monospace" font-size="14.95" fill="none">',
                      '<style>rect { shape-rendering: crispEdges }</style>',
                      f'<rect width="{width}" height="{height}" rx="8" fill="{BACKGROUND}"/>', *body, '</svg>\n'])


def render(capture, columns, rows, light=False):
    """Returns the SVG document of one screen. For a `light` terminal, capture a console that has COLORFGBG='0;15'."""
    picture = document(columns, rows, [''.join(elements_of(capture))])
    return re.sub(r'(?<==")#\w{6}', lambda colour: LIGHT.get(colour[0], colour[0]), picture) if light else picture


def animate(frames, columns, rows):
    """Returns an SVG document that plays [(capture, seconds)] in a loop.

    An element is stored once, however many frames show it. A viewer without animation shows the first frame.
    """
    shown_in = defaultdict(set)
    for number, (capture, _) in enumerate(frames):
        for element in elements_of(capture):
            shown_in[element].add(number)
    # Rectangles come first, because they include the backgrounds of text.
    groups = defaultdict(list)
    for element, numbers in shown_in.items():
        groups[not element.startswith('<rect'), tuple(sorted(numbers))].append(element)
    *starts, total = [0, *itertools.accumulate(seconds for _, seconds in frames)]
    body = []
    for (_, numbers), elements in sorted(groups.items()):
        changes = [n for n in range(len(frames)) if n == 0 or (n in numbers) != (n - 1 in numbers)]
        values = ['inline' if n in numbers else 'none' for n in changes]
        times = ';'.join('%.3g' % (starts[n] / total) for n in changes)
        animation = f'<animate attributeName="display" values="{";".join(values)}" keyTimes="{times}" dur="{total:g}s" ' \
                    'calcMode="discrete" repeatCount="indefinite"/>'
        body.append(f'<g display="{values[0]}">{animation if len(changes) > 1 else ""}{"".join(elements)}</g>')
    return document(columns, rows, body)


def contact_sheet(pictures, columns, rows, per_row):
    """Returns an SVG document that shows {title: SVG document} in a grid. All pictures have the same size."""
    width, height = (size + 2 * MARGIN for size in size_of(columns, rows))
    body = ''.join(f'<g transform="translate({i % per_row * width} {i // per_row * height})"><text x="{MARGIN}" y="17">{escape(title)}</text>'
                   f'<g transform="translate({MARGIN} {2 * MARGIN})">{picture}</g></g>' for i, (title, picture) in enumerate(pictures.items()))
    return f'<svg xmlns="http://www.w3.org/2000/svg" width="{per_row * width}" height="{-(-len(pictures) // per_row) * height}" ' \
           f'font-size="15"><rect width="100%" height="100%" fill="white"/>{body}</svg>\n'
