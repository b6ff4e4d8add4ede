/* The terminal device: its modes, non-blocking output, and restoring it on exit.
 *
 * /dev/tty is opened separately, so that O_NONBLOCK does not affect descriptors shared with the
 * shell. Curses writes to an anonymous file whose contents are then queued for the terminal. Only
 * tty_pause and tty_close wait for output, and they give up after 500 ms without progress.
 * tty_close restores the terminal on a normal exit, and a signal handler does so on a fatal signal.
 * Only one tty may exist at a time. */
#pragma once

#include "common/base/prelude.h"

struct tty;

/* Opens the controlling terminal. Returns NULL and sets errno on failure. */
struct tty *tty_open(void);
/* The input and output streams to pass to newterm. The tty owns both. */
FILE *tty_in(const struct tty *t);
FILE *tty_output_buffer(const struct tty *t);
/* Disables line buffering and echo. Call it after newterm. `off` is the escape sequence that the
 * crash handler sends to leave curses mode. */
void tty_begin(struct tty *t, const char *off);
/* Queues the pending curses output and writes as much as possible without blocking. */
void tty_send(struct tty *t);
/* Tries to write the queued output. Returns true if some remains. */
bool tty_has_pending_output(struct tty *t);
/* Sends an escape sequence, bypassing curses. It must not move the cursor or draw anything. */
void tty_put(struct tty *t, const char *text);
bool tty_size(const struct tty *t, int *rows, int *columns);
/* Returns true if $TERM is known to support window titles, the clipboard and bracketed paste. */
bool tty_has_xterm_extensions(void);
/* Restores the original terminal modes; call it after endwin. tty_resume reverses this. */
void tty_pause(struct tty *t);
void tty_resume(struct tty *t);
void tty_close(struct tty *t); /* Accepts NULL. */
