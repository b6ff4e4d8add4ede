#include "tests/console/driver/headless_screen.h"

#include <curses.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

#include "common/base/assert.h"
#include "console/base/text_format.h"

static char style_code(const cchar_t *cell)
{
    static const char codes[STYLE_COUNT] = {[STYLE_DIM] = '.',
                                            [STYLE_TITLE] = 't',
                                            [STYLE_HEADING] = 't',
                                            [STYLE_GOOD] = 'g',
                                            [STYLE_NOTICE] = 'n',
                                            [STYLE_WARNING] = 'w',
                                            [STYLE_CRITICAL] = 'c',
                                            [STYLE_KEY] = 'k',
                                            [STYLE_SELECTED] = '#',
                                            [STYLE_SELECTED_NOTICE] = 'N',
                                            [STYLE_SELECTED_WARNING] = 'W',
                                            [STYLE_SELECTED_CRITICAL] = 'C',
                                            [STYLE_BANNER] = '=',
                                            [STYLE_CRITICAL_BANNER] = '!'};
    wchar_t wide[CCHARW_MAX + 1];
    attr_t a = 0;
    short pair = 0;
    getcchar(cell, wide, &a, &pair, NULL);
    if (pair > 0 && codes[pair - 1] != '\0') {
        return codes[pair - 1];
    }
    if ((a & A_REVERSE) != 0) {
        return (a & (A_BOLD | A_UNDERLINE)) != 0 ? '%' : '#';
    }
    return (a & A_UNDERLINE) != 0 ? '_' : (a & A_DIM) != 0 ? '.' : (a & A_BOLD) != 0 ? 'b' : ' ';
}

static void print_trimmed(FILE *to, const char *line, size_t size)
{
    while (size > 0 && line[size - 1] == ' ') {
        size--;
    }
    fprintf(to, "%.*s\n", (int)size, line);
}

static void dump(FILE *to, bool with_styles)
{
    for (int row = 0; row < getmaxy(stdscr); row++) {
        char line[4 * TEXT_MAX] = "";
        char marks[TEXT_MAX] = "";
        size_t at = 0;
        int mark_count = 0;
        bool plain = true;
        for (int column = 0; column < getmaxx(stdscr); column++) {
            cchar_t cell;
            wchar_t wide[CCHARW_MAX + 1] = {0};
            attr_t attributes = 0;
            short pair = 0;
            char bytes[MB_LEN_MAX * CCHARW_MAX + 1] = "";
            mvwin_wch(stdscr, row, column, &cell);
            getcchar(&cell, wide, &attributes, &pair, NULL);
            if (mark_count < TEXT_MAX) {
                marks[mark_count] = style_code(&cell);
                plain = plain && marks[mark_count] == ' ';
                mark_count++;
            }
            size_t size = wcstombs(bytes, wide, sizeof bytes - 1);
            if (size == (size_t)-1 || at + size >= sizeof line) {
                continue;
            }
            memcpy(line + at, bytes, size);
            at += size;
            column += wide[0] != 0 && wcwidth(wide[0]) == 2;
        }
        print_trimmed(to, line, at);
        if (with_styles && !plain) {
            print_trimmed(to, marks, (size_t)mark_count);
        }
    }
}

void screen_dump(struct screen *s, FILE *to)
{
    ASSERT(s != NULL);
    dump(to, false);
}

void screen_dump_styles(struct screen *s, FILE *to)
{
    ASSERT(s != NULL);
    dump(to, true);
}

void screen_resize_headless(struct screen *s, int rows, int columns)
{
    ASSERT(s != NULL);
    resizeterm(rows, columns);
}
