/* Counts the worker threads of this process, identified by the "bnb-" name prefix. */
#ifndef TESTS_UNIT_OS_THREAD_COUNT_H
#define TESTS_UNIT_OS_THREAD_COUNT_H

int worker_threads(void);

#endif
