/* The production implementation of broker/env: event loop, clock, worker threads, files, sockets,
 * signals and systemd notification.
 *
 * Call all of these functions from one thread. Typical use:
 *
 *     struct logger trace = os_logger(LOGGER_INFO);
 *     struct os *os = os_open(&trace, &text);
 *     ... start the broker on os_env(os) ...
 *     os_on_signal(os, on_signal, broker);
 *     int code = os_run(os);      (returns after os_stop)
 *     ... free the broker ...
 *     os_free(os); */
#pragma once

#include "broker/env/env.h"

struct os;

/* Returns a logger that writes to standard error or the systemd journal; see log_output.h. */
struct logger os_logger(enum logger_level level);
/* Returns this host's fully qualified name as a static string. The first call may wait for DNS. */
const char *os_host_name(void);

/* Creates the event loop, raises the open file limit to the hard limit and ignores SIGPIPE. Threads
 * start on demand. The logger must stay valid until os_free(). On failure, returns NULL and sets
 * `text`. */
struct os *os_open(struct logger *logger, struct err_text *text);
/* Keeps `bytes` of freed buffers for reuse, at most the initial 32 MiB, and twice that in malloc.
 */
void os_set_free_buffer_limit(struct os *os, size_t bytes);
/* Makes every sync succeed without a system call, for data that need not outlive the process. Call
 * this before any file is opened. */
void os_disable_syncs(struct os *os);
/* Backs the heap with huge pages whenever the process is busy from now on (huge_pages.h). */
void os_use_huge_pages(struct os *os);
struct env *os_env(struct os *os);
/* Returns the blocking file API, for use before and after os_run(). */
struct env_fs *os_fs(struct os *os);

/* See net_refresh_host() and net_is_resolving(). os_free() waits for lookups. */
void os_refresh_host(struct os *os, const char *host);
bool os_is_resolving(const struct os *os);

/* Delivers SIGTERM, SIGINT and SIGHUP to `signalled` on the event loop.
 * Call this at most once; without it, signals keep their default actions. */
void os_on_signal(struct os *os, void (*signalled)(void *ctx, int signum), void *ctx);
/* Blocks or unblocks SIGHUP in the calling thread. Without a handler, the signal would end the
 * process, which systemd counts as a clean exit and does not restart. */
void os_block_sighup(bool is_blocked);

/* Runs the event loop until os_stop() has been called and all submitted jobs have completed,
 * including their `done` callbacks. Returns the code passed to os_stop(). */
int os_run(struct os *os);

/* Stops the event loop. After the current iteration, only job completions are delivered. Listeners
 * and connections close, with up to a second to flush queued output. env_listen() then returns
 * ERR_CANCELLED and env_connect() never completes. May be called repeatedly, and before os_run().
 */
void os_stop(struct os *os, int code);

/* Reads a file or pipe that consists of one line into `line`, without the line ending. Blocks.
 * Returns ERR_INVALID if it has more lines or does not fit. `text` never quotes the contents. */
enum err os_read_line(const char *path, char *line, size_t capacity, struct err_text *text);

/* Estimates the percentage of the limit on file descriptors that is in use, in constant time. */
int os_open_files_percent(const struct os *os);
/* Returns the CPU time of the event loop's thread since its start, and sets `core_wait_us` to the
 * time for which it was ready to run but had no core, or to 0 if the kernel does not count that. */
int64_t os_main_thread_cpu_us(const struct os *os, int64_t *core_wait_us);
/* Returns the TLS listener whose certificate chain expires first and sets `expires_ms` to that Unix
 * time, or returns NULL if none is near its expiry. The name is valid until the event loop
 * continues. */
const char *os_tls_first_expiry(const struct os *os, int64_t *expires_ms);
/* Returns why a listener keeps its previous stores, or NULL. The text is valid for as long. */
const char *os_tls_first_refusal(const struct os *os);
struct net_tls;
/* Creates or replaces a TLS context that belongs to no listener, and takes ownership of `tls`. Such
 * a context is only for env_tls_start(): it is neither reloaded nor monitored. */
void os_tls_set_trial_context(struct os *os, const char *name, struct net_tls *tls);

/* Returns true if systemd awaits the messages of os_notify(). */
bool os_has_service_manager(void);
/* Sends a state such as "READY=1" with sd_notify(). Does nothing outside systemd. */
void os_notify(struct os *os, const char *state);
/* Sends RELOADING=1, with the timestamp that Type=notify-reload requires. */
void os_notify_reloading(struct os *os);
/* Returns the unit's WatchdogSec=, or 0 if systemd expects no "WATCHDOG=1" from this process. */
int64_t os_watchdog_timeout_ms(void);

/* Joins the worker threads and frees `os`. If os_run() was never called, pending jobs complete
 * first. All files, listeners and job queues must already be closed. */
void os_free(struct os *os);
