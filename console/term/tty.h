/* tty: the terminal as a device: its modes, bytes to it, and how it is put back.
 *
 * It is opened anew (/dev/tty, twice), so that nothing done to these descriptors shows on those
 * that the shell shares with us. Nothing here waits for a terminal that does not read, except at
 * the very end, and then for half a second: what it does not take is kept. What curses draws goes
 * to a paper, a file in memory, and from there to the terminal. Whatever way the process ends, the
 * modes are put back: tty_close on the ordinary ways, a handler of its own on every signal that
 * ends a process. One exists at a time. */
#ifndef CONSOLE_TERM_TTY_H
#define CONSOLE_TERM_TTY_H

#include <stdbool.h>
#include <stdio.h>

struct tty;

/* NULL with errno: there is none. */
struct tty *tty_open(void);
/* For curses: to read keys from, and to draw on. */
FILE *tty_in(const struct tty *t);
FILE *tty_paper(const struct tty *t);
/* Keys come one by one, unseen. After newterm; `off` is what a crash sends to leave curses' screen.
 */
void tty_begin(struct tty *t, const char *off);
/* Sends what was drawn. */
void tty_send(struct tty *t);
/* The terminal has not yet taken all of it. */
bool tty_is_behind(struct tty *t);
/* Beside what curses draws; `text` must be one that moves nothing on the screen. */
void tty_put(struct tty *t, const char *text);
bool tty_size(const struct tty *t, int *rows, int *columns);
/* It is of a kind that keeps a title and a clipboard, and tells what is pasted. */
bool tty_is_rich(void);
/* Puts the modes back, after endwin; and takes them again. */
void tty_pause(struct tty *t);
void tty_go_on(struct tty *t);
void tty_close(struct tty *t); /* NULL is allowed */

#endif
