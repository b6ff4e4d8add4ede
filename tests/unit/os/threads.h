/* Counts the worker threads of this process, identified by the "bnb-" name prefix. */
#ifndef TESTS_UNIT_OS_THREADS_H
#define TESTS_UNIT_OS_THREADS_H

int worker_threads(void);

#endif
